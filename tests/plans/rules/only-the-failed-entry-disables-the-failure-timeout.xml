<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="74b936ca-0000-4000-8000-000000000001">
  <configuration>
    <crm_config>
      <cluster_property_set id="e65">
        <nvpair id="e69" name="have-watchdog" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="49436d34-0000-4000-8000-000000000000" uname="node1"/>
      <node id="76d46268-0000-4000-8000-000000000004" uname="node5"/>
    </nodes>
    <resources>
      <bundle id="bundle19">
        <meta_attributes id="e20">
          <nvpair id="e21" name="failure-timeout" value="PT5M"/>
        </meta_attributes>
        <docker image="img:1" replicas="4"/>
        <network ip-range-start="192.168.21.8"/>
        <storage>
          <storage-mapping id="e22" source-dir="/srv/www" target-dir="/var/www"/>
        </storage>
        <primitive id="db_23" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="e24">
            <nvpair id="e25" name="fake" value="112"/>
            <nvpair id="e26" name="passwd" value="175"/>
          </instance_attributes>
          <operations>
            <op id="e27" name="monitor" interval="20s" timeout="120s" on-fail="block"/>
          </operations>
        </primitive>
      </bundle>
      <primitive id="R_42" class="ocf" provider="heartbeat" type="VirtualDomain">
        <instance_attributes id="e43">
          <nvpair id="e44" name="fake" value="110"/>
          <nvpair id="e45" name="port" value="49"/>
        </instance_attributes>
        <meta_attributes id="e46">
          <nvpair id="e47" name="remote-node" value="guest41"/>
        </meta_attributes>
      </primitive>
      <clone id="c58">
        <group id="grp61">
          <primitive id="mail62" class="lsb" type="exim"/>
        </group>
      </clone>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="76d46268-0000-4000-8000-000000000004" uname="node5" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="76d46268-0000-4000-8000-000000000004"/>
      <lrm id="76d46268-0000-4000-8000-000000000004">
        <lrm_resources>
          <lrm_resource id="bundle19-docker-2" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-docker-2_last_0" operation_key="bundle19-docker-2_start_0" operation="start" crm_feature_set="3.20.5" transition-key="79:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;79:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="79" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="fcf0d8c60382cf126b50cd7b1fc23311"/>
            <lrm_rsc_op id="bundle19-docker-2_monitor_60000" operation_key="bundle19-docker-2_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="80:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;80:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="80" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="eca16bbdf5d169b4cc6729d503e13b39"/>
          </lrm_resource>
          <lrm_resource id="bundle19-ip-192.168.21.10" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-ip-192.168.21.10_last_0" operation_key="bundle19-ip-192.168.21.10_start_0" operation="start" crm_feature_set="3.20.5" transition-key="81:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;81:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="81" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="c71bd3d35df35d261d8559bdc1f8e8df"/>
            <lrm_rsc_op id="bundle19-ip-192.168.21.10_monitor_60000" operation_key="bundle19-ip-192.168.21.10_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="82:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;82:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="82" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="3590912c3814055e2f263f4ee09340d0"/>
          </lrm_resource>
          <lrm_resource id="bundle19-2" type="remote" class="ocf" provider="pacemaker" container="bundle19-docker-2">
            <lrm_rsc_op id="bundle19-2_last_0" operation_key="bundle19-2_start_0" operation="start" crm_feature_set="3.20.5" transition-key="83:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;83:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="83" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="9a201c8e200bfbb6c94faedfc252716f"/>
            <lrm_rsc_op id="bundle19-2_monitor_30000" operation_key="bundle19-2_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="84:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;84:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="84" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="de28b0e7390852887bae90ddb3ed8ce4"/>
          </lrm_resource>
          <lrm_resource id="bundle19-docker-0" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-docker-0_last_0" operation_key="bundle19-docker-0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="85:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;85:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="85" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="20d934367c2ef8cd597fbd7e886d32a8"/>
          </lrm_resource>
          <lrm_resource id="bundle19-ip-192.168.21.8" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-ip-192.168.21.8_last_0" operation_key="bundle19-ip-192.168.21.8_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="86:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;86:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="86" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="2a6cef008f71fa44242cd1608d37a81d"/>
          </lrm_resource>
          <lrm_resource id="bundle19-docker-1" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-docker-1_last_0" operation_key="bundle19-docker-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="88:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;88:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="88" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="70483bf2717aa3b8085f4cd5a4e51f1c"/>
          </lrm_resource>
          <lrm_resource id="bundle19-ip-192.168.21.9" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-ip-192.168.21.9_last_0" operation_key="bundle19-ip-192.168.21.9_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="89:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;89:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="89" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="10f4a008b153041cbd8f70146d0ec2e9"/>
          </lrm_resource>
          <lrm_resource id="bundle19-1" type="remote" class="ocf" provider="pacemaker" container="bundle19-docker-1">
            <lrm_rsc_op id="bundle19-1_last_0" operation_key="bundle19-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="90:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;90:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="90" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="8245f32967a9e08a32a9389f07657e52"/>
          </lrm_resource>
          <lrm_resource id="bundle19-docker-3" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-docker-3_last_0" operation_key="bundle19-docker-3_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="91:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;91:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="91" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="6139c1d19116b7df8944145d86c8e525"/>
          </lrm_resource>
          <lrm_resource id="bundle19-ip-192.168.21.11" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-ip-192.168.21.11_last_0" operation_key="bundle19-ip-192.168.21.11_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="92:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;92:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="92" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="c7308e52d7ed9839ea80c35bcd1e6993"/>
          </lrm_resource>
          <lrm_resource id="bundle19-3" type="remote" class="ocf" provider="pacemaker" container="bundle19-docker-3">
            <lrm_rsc_op id="bundle19-3_last_0" operation_key="bundle19-3_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="93:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;93:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="93" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="522e1c6199d979015c752c0385dc9b6e"/>
          </lrm_resource>
          <lrm_resource id="R_42" type="VirtualDomain" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="R_42_last_0" operation_key="R_42_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="105:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;105:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="105" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="7b059d50cd80af6f8447301e5a48be1c"/>
          </lrm_resource>
          <lrm_resource id="mail62:4" type="exim" class="lsb">
            <lrm_rsc_op id="mail62:4_last_0" operation_key="mail62:4_start_0" operation="start" crm_feature_set="3.20.5" transition-key="107:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;107:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="107" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="guest41" type="remote" class="ocf" provider="pacemaker" container="R_42">
            <lrm_rsc_op id="guest41_last_0" operation_key="guest41_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="108:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;108:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node5" call-id="108" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="49436d34-0000-4000-8000-000000000000" uname="node1" in_ccm="1779997000" crmd="1779997000" join="member" expected="down">
      <transient_attributes id="49436d34-0000-4000-8000-000000000000"/>
      <lrm id="49436d34-0000-4000-8000-000000000000">
        <lrm_resources>
          <lrm_resource id="R_42" type="VirtualDomain" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="R_42_last_0" operation_key="R_42_start_0" operation="start" crm_feature_set="3.20.5" transition-key="113:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;113:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="113" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="7b059d50cd80af6f8447301e5a48be1c"/>
            <lrm_rsc_op id="R_42_monitor_30000" operation_key="R_42_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="114:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;114:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="114" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="2c72f0c9b056d894af8c46c935d3dcf8"/>
          </lrm_resource>
          <lrm_resource id="guest41" type="remote" class="ocf" provider="pacemaker" container="R_42">
            <lrm_rsc_op id="guest41_last_0" operation_key="guest41_start_0" operation="start" crm_feature_set="3.20.5" transition-key="115:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;115:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="115" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="bundle19-docker-3" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-docker-3_last_0" operation_key="bundle19-docker-3_start_0" operation="start" crm_feature_set="3.20.5" transition-key="121:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;121:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="121" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="6139c1d19116b7df8944145d86c8e525"/>
          </lrm_resource>
          <lrm_resource id="bundle19-ip-192.168.21.11" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-ip-192.168.21.11_last_0" operation_key="bundle19-ip-192.168.21.11_start_0" operation="start" crm_feature_set="3.20.5" transition-key="122:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;122:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="122" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="c7308e52d7ed9839ea80c35bcd1e6993"/>
            <lrm_rsc_op id="bundle19-ip-192.168.21.11_monitor_60000" operation_key="bundle19-ip-192.168.21.11_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="123:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;123:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="123" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="9fd284b05b37fba2d40e396745c4d618"/>
          </lrm_resource>
          <lrm_resource id="bundle19-3" type="remote" class="ocf" provider="pacemaker" container="bundle19-docker-3">
            <lrm_rsc_op id="bundle19-3_last_0" operation_key="bundle19-3_start_0" operation="start" crm_feature_set="3.20.5" transition-key="124:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;124:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="124" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="522e1c6199d979015c752c0385dc9b6e"/>
            <lrm_rsc_op id="bundle19-3_monitor_30000" operation_key="bundle19-3_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="125:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;125:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="125" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="029a7d7d6a83706cab39fb85eab8f811"/>
          </lrm_resource>
          <lrm_resource id="bundle19-docker-0" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-docker-0_last_0" operation_key="bundle19-docker-0_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="126:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;126:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="126" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="20d934367c2ef8cd597fbd7e886d32a8"/>
          </lrm_resource>
          <lrm_resource id="bundle19-ip-192.168.21.8" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-ip-192.168.21.8_last_0" operation_key="bundle19-ip-192.168.21.8_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="127:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;127:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="127" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="2a6cef008f71fa44242cd1608d37a81d"/>
          </lrm_resource>
          <lrm_resource id="bundle19-docker-1" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-docker-1_last_0" operation_key="bundle19-docker-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="129:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;129:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="129" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="70483bf2717aa3b8085f4cd5a4e51f1c"/>
          </lrm_resource>
          <lrm_resource id="bundle19-ip-192.168.21.9" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-ip-192.168.21.9_last_0" operation_key="bundle19-ip-192.168.21.9_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="130:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;130:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="130" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="10f4a008b153041cbd8f70146d0ec2e9"/>
          </lrm_resource>
          <lrm_resource id="bundle19-1" type="remote" class="ocf" provider="pacemaker" container="bundle19-docker-1">
            <lrm_rsc_op id="bundle19-1_last_0" operation_key="bundle19-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="131:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;131:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="131" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="8245f32967a9e08a32a9389f07657e52"/>
          </lrm_resource>
          <lrm_resource id="bundle19-docker-2" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-docker-2_last_0" operation_key="bundle19-docker-2_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="132:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;132:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="132" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="fcf0d8c60382cf126b50cd7b1fc23311"/>
          </lrm_resource>
          <lrm_resource id="bundle19-ip-192.168.21.10" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle19-ip-192.168.21.10_last_0" operation_key="bundle19-ip-192.168.21.10_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="133:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;133:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="133" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="c71bd3d35df35d261d8559bdc1f8e8df"/>
          </lrm_resource>
          <lrm_resource id="bundle19-2" type="remote" class="ocf" provider="pacemaker" container="bundle19-docker-2">
            <lrm_rsc_op id="bundle19-2_last_0" operation_key="bundle19-2_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="134:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;134:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="134" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="9a201c8e200bfbb6c94faedfc252716f"/>
          </lrm_resource>
          <lrm_resource id="mail62:0" type="exim" class="lsb">
            <lrm_rsc_op id="mail62:0_last_0" operation_key="mail62:0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="150:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;150:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="150" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="mail62:0_monitor_120000" operation_key="mail62:0_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="151:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;151:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="151" rc-code="0" op-status="0" interval="120000" last-rc-change="1779980000" op-digest="0e121d086272acfe9236910e5fe2e8cd"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="bundle19-2" uname="bundle19-2" remote_node="true" in_ccm="true">
      <transient_attributes id="bundle19-2">
        <instance_attributes id="e226">
          <nvpair id="e227" name="fail-count-db_23#monitor_20000" value="INFINITY"/>
          <nvpair id="e228" name="last-failure-db_23#monitor_20000" value="1779998889"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="bundle19-2">
        <lrm_resources>
          <lrm_resource id="db_23" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_23_last_0" operation_key="db_23_start_0" operation="start" crm_feature_set="3.20.5" transition-key="229:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;229:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle19-2" call-id="229" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="bba49a1e73a954c8718e186fe842992a"/>
            <lrm_rsc_op id="db_23_monitor_20000" operation_key="db_23_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="230:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;230:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle19-2" call-id="230" rc-code="0" op-status="0" interval="20000" last-rc-change="1779980000" op-digest="cdcd658584ca64ad0837c271ab232de3"/>
            <lrm_rsc_op id="db_23_last_failure_0" operation_key="db_23_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="231:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:6;231:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle19-2" call-id="231" rc-code="6" op-status="0" interval="20000" last-rc-change="1779998889"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="guest41" uname="guest41" remote_node="true" in_ccm="true" node_fenced="0">
      <transient_attributes id="guest41"/>
      <lrm id="guest41">
        <lrm_resources>
          <lrm_resource id="mail62:5" type="exim" class="lsb">
            <lrm_rsc_op id="mail62:5_last_0" operation_key="mail62:5_start_0" operation="start" crm_feature_set="3.20.5" transition-key="243:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;243:1:0:0c0de000-0000-4000-8000-000000000001" on_node="guest41" call-id="243" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="mail62:5_monitor_120000" operation_key="mail62:5_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="244:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;244:1:0:0c0de000-0000-4000-8000-000000000001" on_node="guest41" call-id="244" rc-code="0" op-status="0" interval="120000" last-rc-change="1779980000" op-digest="0e121d086272acfe9236910e5fe2e8cd"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="bundle19-1" uname="bundle19-1" remote_node="true" in_ccm="false" node_fenced="0"/>
    <node_state id="bundle19-3" uname="bundle19-3" remote_node="true" in_ccm="true">
      <transient_attributes id="bundle19-3"/>
      <lrm id="bundle19-3">
        <lrm_resources>
          <lrm_resource id="db_23" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_23_last_0" operation_key="db_23_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="246:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;246:1:7:0c0de000-0000-4000-8000-000000000001" on_node="bundle19-3" call-id="246" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="bba49a1e73a954c8718e186fe842992a"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
