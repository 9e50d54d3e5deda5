<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="1" admin_epoch="0" have-quorum="0" execution-date="1780000000" dc-uuid="0175a2ca-0000-4000-8000-000000000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="e62"/>
    </crm_config>
    <nodes>
      <node id="0175a2ca-0000-4000-8000-000000000000" uname="host8.example"/>
    </nodes>
    <resources>
      <template id="tmpl1" class="service" type="cron"/>
      <primitive id="web29" class="ocf" provider="heartbeat" type="VirtualDomain">
        <instance_attributes id="e30">
          <nvpair id="e31" name="fake" value="0"/>
          <nvpair id="e32" name="port" value="177"/>
          <nvpair id="e33" name="state" value="31"/>
        </instance_attributes>
        <meta_attributes id="e34">
          <nvpair id="e35" name="remote-node" value="guest28"/>
          <nvpair id="e39" name="failure-timeout" value="1h"/>
        </meta_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="0175a2ca-0000-4000-8000-000000000000" uname="host8.example" in_ccm="1779910000" crmd="1779910000" join="member" expected="member">
      <transient_attributes id="0175a2ca-0000-4000-8000-000000000000">
        <instance_attributes id="e118">
          <nvpair id="e120" name="fail-count-guest28#monitor_30000" value="1"/>
          <nvpair id="e121" name="last-failure-guest28#monitor_30000" value="1779996909"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="0175a2ca-0000-4000-8000-000000000000">
        <lrm_resources>
          <lrm_resource id="web29" type="VirtualDomain" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web29_last_0" operation_key="web29_start_0" operation="start" crm_feature_set="3.16.2" transition-key="122:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;122:3:0:0c0de000-0000-4000-8000-000000000001" on_node="host8.example" call-id="122" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="cd91c8d578121b649fccc75c264e2978"/>
            <lrm_rsc_op id="web29_monitor_120000" operation_key="web29_monitor_120000" operation="monitor" crm_feature_set="3.16.2" transition-key="123:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;123:6:0:0c0de000-0000-4000-8000-000000000001" on_node="host8.example" call-id="123" rc-code="0" op-status="0" interval="120000" last-rc-change="1779997500" op-digest="c048364bf3a708b8264e689f5a6d5137"/>
          </lrm_resource>
          <lrm_resource id="guest28" type="remote" class="ocf" provider="pacemaker" container="web29">
            <lrm_rsc_op id="guest28_last_0" operation_key="guest28_start_0" operation="start" crm_feature_set="3.16.2" transition-key="124:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;124:8:0:0c0de000-0000-4000-8000-000000000001" on_node="host8.example" call-id="124" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="d2676e48e1179e1f8fe823956e26c20b"/>
            <lrm_rsc_op id="guest28_monitor_30000" operation_key="guest28_monitor_30000" operation="monitor" crm_feature_set="3.16.2" transition-key="125:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;125:4:0:0c0de000-0000-4000-8000-000000000001" on_node="host8.example" call-id="125" rc-code="0" op-status="0" interval="30000" last-rc-change="1779992000" op-digest="f1c3227dae6b2f107854ba46ed29b465"/>
            <lrm_rsc_op id="guest28_last_failure_0" operation_key="guest28_monitor_30000" operation="monitor" crm_feature_set="3.16.2" transition-key="126:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;126:6:0:0c0de000-0000-4000-8000-000000000001" on_node="host8.example" call-id="126" rc-code="8" op-status="0" interval="30000" last-rc-change="1779996909"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="guest28" uname="guest28" remote_node="true" in_ccm="true" node_fenced="0">
      <transient_attributes id="guest28"/>
      <lrm id="guest28">
        <lrm_resources/>
      </lrm>
    </node_state>
  </status>
</cib>
