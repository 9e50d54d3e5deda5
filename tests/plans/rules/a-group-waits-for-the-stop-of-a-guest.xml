<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="e75">
        <nvpair id="e80" name="have-watchdog" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="2" uname="node2"/>
      <node id="3" uname="node3"/>
    </nodes>
    <resources>
      <primitive id="web34" class="ocf" provider="heartbeat" type="VirtualDomain">
        <meta_attributes id="e35">
          <nvpair id="e36" name="remote-node" value="guest33"/>
        </meta_attributes>
      </primitive>
      <group id="grp45">
        <primitive id="ip-48" class="ocf" provider="pacemaker" type="Dummy">
          <instance_attributes id="e49">
            <nvpair id="e50" name="fake" value="1"/>
          </instance_attributes>
        </primitive>
      </group>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="3" uname="node3" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="3"/>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="ip-48" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="ip-48_last_0" operation_key="ip-48_start_0" operation="start" crm_feature_set="3.20.5" transition-key="85:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;85:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node3" call-id="85" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="2b1b5ccbabbdb96f3f7edb41b0775563"/>
            <lrm_rsc_op id="ip-48_monitor_120000" operation_key="ip-48_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="86:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;86:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node3" call-id="86" rc-code="0" op-status="0" interval="120000" last-rc-change="1779980000" op-digest="b771aad30f0d5ab86dcd6b4a3bc837f8"/>
          </lrm_resource>
          <lrm_resource id="web34" type="VirtualDomain" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web34_last_0" operation_key="web34_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="95:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;95:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node3" call-id="95" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="guest33" type="remote" class="ocf" provider="pacemaker" container="web34">
            <lrm_rsc_op id="guest33_last_0" operation_key="guest33_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="99:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;99:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node3" call-id="99" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="node2" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2">
        <instance_attributes id="e119">
          <nvpair id="e123" name="fail-count-web34#start_0" value="INFINITY"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="ip-48" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="ip-48_last_0" operation_key="ip-48_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="125:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;125:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="125" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="2b1b5ccbabbdb96f3f7edb41b0775563"/>
          </lrm_resource>
          <lrm_resource id="web34" type="VirtualDomain" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web34_last_0" operation_key="web34_start_0" operation="start" crm_feature_set="3.20.5" transition-key="137:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:1;137:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="137" rc-code="1" op-status="0" interval="0" last-rc-change="1779996476"/>
            <lrm_rsc_op id="web34_last_failure_0" operation_key="web34_start_0" operation="start" crm_feature_set="3.20.5" transition-key="138:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:1;138:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="138" rc-code="1" op-status="0" interval="0" last-rc-change="1779996476"/>
          </lrm_resource>
          <lrm_resource id="guest33" type="remote" class="ocf" provider="pacemaker" container="web34">
            <lrm_rsc_op id="guest33_last_0" operation_key="guest33_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="145:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;145:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="145" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="guest33" uname="guest33" remote_node="true" in_ccm="false" node_fenced="0"/>
  </status>
</cib>
