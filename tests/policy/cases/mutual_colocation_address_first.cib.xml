<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.1" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-s" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes>
      <node id="1" uname="node1"><instance_attributes id="n1"><nvpair id="s1" name="master-db" value="10"/></instance_attributes></node>
      <node id="2" uname="node2"><instance_attributes id="n2"><nvpair id="s2" name="master-db" value="20"/></instance_attributes></node>
    </nodes>
    <resources>
      <primitive id="vip" class="ocf" provider="pacemaker" type="Dummy"/>
      <clone id="dbs"><meta_attributes id="m"><nvpair id="m-p" name="promotable" value="true"/></meta_attributes>
        <primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/></clone>
    </resources>
    <constraints>
      <rsc_colocation id="one" rsc="vip" with-rsc="dbs" score="INFINITY" rsc-role="Started" with-rsc-role="Promoted"/>
      <rsc_colocation id="other" rsc="dbs" with-rsc="vip" score="INFINITY" rsc-role="Promoted" with-rsc-role="Started"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="2" uname="node2" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>
