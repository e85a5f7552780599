<cib admin_epoch="0" epoch="1" num_updates="1" crm_feature_set="3.16.1" validate-with="pacemaker-3.9" have-quorum="1" dc-uuid="1" execution-date="1795248000">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-stonith-enabled" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1"/>
    </nodes>
    <resources>
      <primitive id="a" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="a-meta">
          <nvpair id="a-meta-failure-timeout" name="failure-timeout" value="60"/>
        </meta_attributes>
        <operations>
          <op id="a-op0" name="monitor" interval="10s"/>
        </operations>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="st1">
          <nvpair id="st1-fail-count-a#monitor_10000" name="fail-count-a#monitor_10000" value="1"/>
          <nvpair id="st1-last-failure-a#monitor_10000" name="last-failure-a#monitor_10000" value="1795247400"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="a" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="a_last_0" operation_key="a_start_0" operation="start" interval="0" call-id="10" rc-code="0" op-status="0" transition-key="1:1:0:5aba61cc-0000-0000-0000-000000000000" transition-magic="0:0;1:1:0:5aba61cc-0000-0000-0000-000000000000" last-rc-change="1795244400" exec-time="9" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="a_last_failure_0" operation_key="a_monitor_10000" operation="monitor" interval="10000" call-id="11" rc-code="7" op-status="4" transition-key="1:1:0:5aba61cc-0000-0000-0000-000000000000" transition-magic="4:7;1:1:0:5aba61cc-0000-0000-0000-000000000000" last-rc-change="1795247400" exec-time="9" queue-time="0" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
