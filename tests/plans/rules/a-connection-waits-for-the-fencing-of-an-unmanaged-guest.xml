<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="e49"/>
    </crm_config>
    <nodes>
      <node id="2" uname="host2.example"/>
      <node id="3" uname="host3.example"/>
    </nodes>
    <resources>
      <primitive id="app25" class="ocf" provider="heartbeat" type="VirtualDomain">
        <meta_attributes id="e26">
          <nvpair id="e27" name="remote-node" value="guest24"/>
          <nvpair id="e28" name="is-managed" value="false"/>
        </meta_attributes>
      </primitive>
      <primitive id="remote31" class="ocf" provider="pacemaker" type="remote"/>
      <primitive id="Fencing48" class="stonith" type="fence_xvm"/>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="guest24" uname="guest24" remote_node="true" in_ccm="true" node_fenced="0">
      <transient_attributes id="guest24"/>
      <lrm id="guest24">
        <lrm_resources/>
      </lrm>
    </node_state>
    <node_state id="remote31" uname="remote31" remote_node="true" in_ccm="true" node_fenced="0">
      <transient_attributes id="remote31"/>
      <lrm id="remote31">
        <lrm_resources/>
      </lrm>
    </node_state>
    <node_state id="2" uname="host2.example" in_ccm="0" crmd="0" join="down" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="app25" type="VirtualDomain" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="app25_last_failure_0" operation_key="app25_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="90:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:1;90:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="90" rc-code="1" op-status="0" interval="10000" last-rc-change="1779996020" op-digest="c2a712efd2293923763d9f0b4c6bad17"/>
            <lrm_rsc_op id="app25_last_0" operation_key="app25_start_0" operation="start" crm_feature_set="3.20.5" transition-key="91:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;91:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="91" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="app25_monitor_10000" operation_key="app25_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="92:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;92:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="92" rc-code="0" op-status="0" interval="10000" last-rc-change="1779980000" op-digest="c2a712efd2293923763d9f0b4c6bad17"/>
          </lrm_resource>
          <lrm_resource id="guest24" type="remote" class="ocf" provider="pacemaker" container="app25">
            <lrm_rsc_op id="guest24_last_0" operation_key="guest24_start_0" operation="start" crm_feature_set="3.20.5" transition-key="93:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;93:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="93" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="guest24_monitor_30000" operation_key="guest24_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="94:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;94:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="94" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="02a5bcf940fc8d3239701acb11438d6a"/>
          </lrm_resource>
          <lrm_resource id="Fencing48" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="Fencing48_last_0" operation_key="Fencing48_start_0" operation="start" crm_feature_set="3.20.5" transition-key="101:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;101:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="101" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="3" uname="host3.example" in_ccm="1779910000" crmd="1779910000" join="member" expected="member">
      <transient_attributes id="3"/>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="remote31" type="remote" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="remote31_last_0" operation_key="remote31_start_0" operation="start" crm_feature_set="3.20.5" transition-key="109:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;109:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="109" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="remote31_monitor_20000" operation_key="remote31_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="110:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;110:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="110" rc-code="0" op-status="0" interval="20000" last-rc-change="1779980000" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="app25" type="VirtualDomain" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="app25_last_0" operation_key="app25_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="115:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;115:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="115" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="Fencing48" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="Fencing48_last_0" operation_key="Fencing48_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="121:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;121:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="121" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
