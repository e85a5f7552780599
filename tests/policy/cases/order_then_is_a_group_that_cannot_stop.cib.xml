<!-- Pacemaker stops r1 beneath the blocked group, although it does not do so beneath a blocked primitive. -->
<cib admin_epoch="0" epoch="6" num_updates="24" crm_feature_set="3.16.1" validate-with="pacemaker-3.9" have-quorum="1" dc-uuid="1" execution-date="1795248000">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-stonith-enabled" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1"/>
      <node id="2" uname="node2"/>
    </nodes>
    <resources>
      <primitive id="r1" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="r1-meta">
          <nvpair id="r1-meta-target-role" name="target-role" value="Stopped"/>
        </meta_attributes>
      </primitive>
      <group id="g">
        <primitive id="r7" class="ocf" provider="pacemaker" type="Dummy"/>
      </group>
    </resources>
    <constraints>
      <rsc_order id="o2" first="r1" then="g"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="r1" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="r1_last_0" operation_key="r1_start_0" operation="start" interval="0" call-id="10" rc-code="0" op-status="0" transition-key="19:1:0:5aba61cc-0000-0000-0000-000000000000" transition-magic="0:0;19:1:0:5aba61cc-0000-0000-0000-000000000000" on_node="node1" last-rc-change="1795240010" exec-time="20" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" crm_feature_set="3.16.1"/>
          </lrm_resource>
          <lrm_resource id="r7" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="r7_last_0" operation_key="r7_stop_0" operation="stop" interval="0" call-id="10" rc-code="1" op-status="4" transition-key="19:1:0:5aba61cc-0000-0000-0000-000000000000" transition-magic="4:1;19:1:0:5aba61cc-0000-0000-0000-000000000000" on_node="node1" last-rc-change="1795240010" exec-time="20" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" crm_feature_set="3.16.1"/>
            <lrm_rsc_op id="r7_last_failure_0" operation_key="r7_stop_0" operation="stop" interval="0" call-id="10" rc-code="1" op-status="4" transition-key="19:1:0:5aba61cc-0000-0000-0000-000000000000" transition-magic="4:1;19:1:0:5aba61cc-0000-0000-0000-000000000000" on_node="node1" last-rc-change="1795240010" exec-time="20" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" crm_feature_set="3.16.1"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="node2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources/>
      </lrm>
    </node_state>
  </status>
</cib>
