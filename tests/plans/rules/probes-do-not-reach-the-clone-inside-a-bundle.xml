<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="e94">
        <nvpair id="e97" name="placement-strategy" value="balanced"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node8"/>
      <node id="2" uname="node9"/>
    </nodes>
    <resources>
      <group id="grp1">
        <primitive id="web15" class="systemd" type="httpd"/>
        <primitive id="app21" class="ocf" provider="heartbeat" type="apache">
          <instance_attributes id="e22">
            <nvpair id="e23" name="fake" value="49"/>
            <nvpair id="e24" name="passwd" value="37"/>
            <nvpair id="e25" name="port" value="79"/>
          </instance_attributes>
        </primitive>
      </group>
      <bundle id="bundle30">
        <docker image="img:1" replicas="2"/>
        <network control-port="3200"/>
        <storage>
          <storage-mapping id="e33" source-dir="/srv/www" target-dir="/var/www"/>
        </storage>
        <primitive id="mail34" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="e35">
            <nvpair id="e36" name="passwd" value="173"/>
          </instance_attributes>
          <utilization id="e37">
            <nvpair id="e38" name="cpu" value="4"/>
          </utilization>
        </primitive>
      </bundle>
      <clone id="Fencing88-clone">
        <primitive id="Fencing88" class="stonith" type="fence_xvm">
          <instance_attributes id="e89">
            <nvpair id="e90" name="pcmk_delay_max" value="5s"/>
            <nvpair id="e91" name="pcmk_host_list" value="node8 node9 node10"/>
          </instance_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints>
      <rsc_order id="e131" first="app21" then="bundle30"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="2" uname="node9" in_ccm="true" crmd="online" join="pending" expected="member"/>
    <node_state id="1" uname="node8" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1"/>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="web15" type="httpd" class="systemd">
            <lrm_rsc_op id="web15_last_0" operation_key="web15_start_0" operation="start" crm_feature_set="3.20.5" transition-key="140:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;140:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="140" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="app21" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="app21_last_0" operation_key="app21_start_0" operation="start" crm_feature_set="3.20.5" transition-key="141:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;141:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="141" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="9f574a39becc649c1f22f5d1716a70d3"/>
            <lrm_rsc_op id="app21_monitor_120000" operation_key="app21_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="142:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;142:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="142" rc-code="0" op-status="0" interval="120000" last-rc-change="1779980000" op-digest="932daf456f47239119ace67b9a25342c" op-secure-params=" passwd " op-secure-digest="8e5a2056fe5e83656d8c1e8488998be0"/>
          </lrm_resource>
          <lrm_resource id="bundle30-docker-0" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle30-docker-0_last_0" operation_key="bundle30-docker-0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="143:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;143:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="143" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="b0b624f429be1d611779cbf5edb03138"/>
            <lrm_rsc_op id="bundle30-docker-0_monitor_60000" operation_key="bundle30-docker-0_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="144:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;144:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="144" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="422532191e735ac03fa1df9e57ea09ab"/>
          </lrm_resource>
          <lrm_resource id="bundle30-0" type="remote" class="ocf" provider="pacemaker" container="bundle30-docker-0">
            <lrm_rsc_op id="bundle30-0_last_0" operation_key="bundle30-0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="145:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;145:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="145" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="ef513262c210eea3c41e377fa54c4f5f"/>
            <lrm_rsc_op id="bundle30-0_monitor_30000" operation_key="bundle30-0_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="146:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;146:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="146" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="b5d2cde9246b86dca06366218d65e424"/>
          </lrm_resource>
          <lrm_resource id="bundle30-docker-1" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle30-docker-1_last_0" operation_key="bundle30-docker-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="147:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;147:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="147" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="77993dd4ccbfde13bdc9031b2559a65b"/>
          </lrm_resource>
          <lrm_resource id="Fencing88" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="Fencing88_last_0" operation_key="Fencing88_start_0" operation="start" crm_feature_set="3.20.5" transition-key="161:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;161:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="161" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="0c6d4e50696400bbfee689a6fdd54f78"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="bundle30-0" uname="bundle30-0" remote_node="true" in_ccm="true" node_fenced="0">
      <transient_attributes id="bundle30-0"/>
      <lrm id="bundle30-0">
        <lrm_resources>
          <lrm_resource id="mail34" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="mail34_last_0" operation_key="mail34_start_0" operation="start" crm_feature_set="3.20.5" transition-key="179:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;179:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle30-0" call-id="179" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="5bf4792e5ee22f048099415b84b62aec"/>
            <lrm_rsc_op id="mail34_monitor_30000" operation_key="mail34_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="180:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;180:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle30-0" call-id="180" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="efc8eb9ed3069d441cd2bac280d2a8dc" op-secure-params=" passwd " op-secure-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
