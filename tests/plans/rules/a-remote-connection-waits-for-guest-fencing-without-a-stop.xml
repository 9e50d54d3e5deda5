<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="e32"/>
    </crm_config>
    <nodes>
      <node id="4" uname="host4.example"/>
      <node id="remote12" uname="remote12" type="remote"/>
      <node id="bundle16-2" uname="bundle16-2" type="remote"/>
    </nodes>
    <resources>
      <primitive id="remote12" class="ocf" provider="pacemaker" type="remote">
        <instance_attributes id="e13">
          <nvpair id="e14" name="reconnect_interval" value="60"/>
        </instance_attributes>
      </primitive>
      <bundle id="bundle16">
        <docker image="img:1" replicas="3"/>
        <network control-port="3200"/>
        <storage>
          <storage-mapping id="e17" source-dir="/srv/www" target-dir="/var/www"/>
        </storage>
        <primitive id="ip-18" class="ocf" provider="custom" type="app">
          <instance_attributes id="e19">
            <nvpair id="e20" name="fake" value="151"/>
          </instance_attributes>
          <instance_attributes id="e21">
            <nvpair id="e22" name="fake" value="2"/>
          </instance_attributes>
        </primitive>
      </bundle>
      <primitive id="st-29" class="stonith" type="fence_xvm">
        <instance_attributes id="e30">
          <nvpair id="e31" name="pcmk_delay_max" value="5s"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="4" uname="host4.example" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="4"/>
      <lrm id="4">
        <lrm_resources>
          <lrm_resource id="remote12" type="remote" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="remote12_last_0" operation_key="remote12_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="122:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;122:6:7:0c0de000-0000-4000-8000-000000000001" on_node="host4.example" call-id="122" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="a48beba1b11f09d6b1c15da8db5bb0a2"/>
          </lrm_resource>
          <lrm_resource id="bundle16-docker-1" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle16-docker-1_last_0" operation_key="bundle16-docker-1_start_0" operation="start" crm_feature_set="3.20.5" transition-key="123:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;123:6:0:0c0de000-0000-4000-8000-000000000001" on_node="host4.example" call-id="123" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="bbf8faead13c4d066dbd7b25399840da"/>
            <lrm_rsc_op id="bundle16-docker-1_monitor_60000" operation_key="bundle16-docker-1_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="124:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;124:8:0:0c0de000-0000-4000-8000-000000000001" on_node="host4.example" call-id="124" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="8ab1654289bf166daaaae0fecd19d8d0"/>
          </lrm_resource>
          <lrm_resource id="bundle16-docker-0" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle16-docker-0_last_0" operation_key="bundle16-docker-0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="127:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;127:3:7:0c0de000-0000-4000-8000-000000000001" on_node="host4.example" call-id="127" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="5549adcd30ba8b116b3ef597a0c6990b"/>
          </lrm_resource>
          <lrm_resource id="bundle16-docker-2" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle16-docker-2_last_0" operation_key="bundle16-docker-2_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="128:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;128:3:7:0c0de000-0000-4000-8000-000000000001" on_node="host4.example" call-id="128" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="bdd128ecdbe4cb799e083b13cc9118ff"/>
          </lrm_resource>
          <lrm_resource id="st-29" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="st-29_last_0" operation_key="st-29_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="130:7:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;130:7:7:0c0de000-0000-4000-8000-000000000001" on_node="host4.example" call-id="130" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="86e2422efb227dfe2e826d3d313e54a3"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="remote12" uname="remote12" remote_node="true" in_ccm="true">
      <transient_attributes id="remote12"/>
      <lrm id="remote12">
        <lrm_resources/>
      </lrm>
    </node_state>
    <node_state id="bundle16-2" uname="bundle16-2" remote_node="true" in_ccm="true">
      <transient_attributes id="bundle16-2"/>
      <lrm id="bundle16-2">
        <lrm_resources>
          <lrm_resource id="ip-18" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="ip-18_last_0" operation_key="ip-18_start_0" operation="start" crm_feature_set="3.20.5" transition-key="207:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;207:2:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle16-2" call-id="207" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="18970f7e0b7b6fdde8333ad0a77807ff"/>
            <lrm_rsc_op id="ip-18_monitor_120000" operation_key="ip-18_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="208:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;208:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle16-2" call-id="208" rc-code="0" op-status="0" interval="120000" last-rc-change="1779997500" op-digest="7845ae0ea0e95a40043a1dbe8a1c325a"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
