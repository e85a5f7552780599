<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1" execution-date="1700000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="o-stonith-enabled" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1"/>
      <node id="2" uname="node2"/>
    </nodes>
    <resources>
      <clone id="m">
        <meta_attributes id="mm">
          <nvpair id="mpromotable" name="promotable" value="true"/>
        </meta_attributes>
        <primitive id="s" class="ocf" provider="pacemaker" type="Stateful">
          <operations>
            <op id="s-mm" name="monitor" interval="11s" role="Promoted" on-fail="demote"/>
          </operations>
        </primitive>
      </clone>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-0" name="master-s" value="10"/>
          <nvpair id="status-1-1" name="fail-count-s#monitor_11000" value="1"/>
          <nvpair id="status-1-2" name="last-failure-s#monitor_11000" value="1699999000"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="s" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="s_last_0" operation_key="s_promote_0" operation="promote" crm_feature_set="3.16.1" transition-key="10:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;10:1:0:00000000-0000-0000-0000-000000000000" call-id="10" rc-code="0" op-status="0" interval="0" last-rc-change="1699999000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="s_monitor_11000" operation_key="s_monitor_11000" operation="monitor" crm_feature_set="3.16.1" transition-key="11:1:8:00000000-0000-0000-0000-000000000000" transition-magic="4:1;11:1:8:00000000-0000-0000-0000-000000000000" call-id="11" rc-code="1" op-status="4" interval="11000" last-rc-change="1699999000" exec-time="0" queue-time="0" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
            <lrm_rsc_op id="s_last_failure_0" operation_key="s_monitor_11000" operation="monitor" crm_feature_set="3.16.1" transition-key="11:1:8:00000000-0000-0000-0000-000000000000" transition-magic="4:1;11:1:8:00000000-0000-0000-0000-000000000000" call-id="11" rc-code="1" op-status="4" interval="11000" last-rc-change="1699999000" exec-time="0" queue-time="0" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="node2" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2">
        <instance_attributes id="status-2">
          <nvpair id="status-2-0" name="master-s" value="5"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="s" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="s_last_0" operation_key="s_start_0" operation="start" crm_feature_set="3.16.1" transition-key="10:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;10:1:0:00000000-0000-0000-0000-000000000000" call-id="10" rc-code="0" op-status="0" interval="0" last-rc-change="1699999000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
