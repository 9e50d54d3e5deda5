<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="2">
  <configuration>
    <crm_config>
      <cluster_property_set id="e66"/>
      <cluster_property_set id="e75" score="3">
        <rule id="e72" boolean-op="or">
          <date_expression id="e73" operation="gt" start="2026-04-04"/>
          <date_expression id="e74" operation="in_range" end="2026-05-31T23:45:05+02:00"/>
        </rule>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="2" uname="Beta">
        <instance_attributes id="e82">
          <nvpair id="e83" name="maintenance" value="true"/>
        </instance_attributes>
      </node>
      <node id="3" uname="gamma"/>
    </nodes>
    <resources>
      <bundle id="bundle13">
        <podman image="img:1" replicas="3" replicas-per-host="2" promoted-max="1"/>
        <network ip-range-start="192.168.16.8" host-interface="eth0" host-netmask="24">
          <port-mapping id="e17" port="80"/>
        </network>
        <primitive id="R_18" class="ocf" provider="pacemaker" type="Stateful">
          <instance_attributes id="e22" score="10">
            <rule id="e19" boolean-op="and">
              <date_expression id="e20" operation="in_range" end="20260525T202625Z"/>
              <expression id="e21" attribute="rack" operation="ne" value="r3"/>
            </rule>
            <nvpair id="e24" name="port" value="x"/>
          </instance_attributes>
          <meta_attributes id="e25">
            <nvpair id="e26" name="priority" value="-5"/>
          </meta_attributes>
        </primitive>
      </bundle>
      <primitive id="Fencing62" class="stonith" type="fence_xvm">
        <instance_attributes id="e63">
          <nvpair id="e64" name="pcmk_host_list" value="alpha Beta gamma"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="bundle13-0" uname="bundle13-0" remote_node="true" in_ccm="true">
      <transient_attributes id="bundle13-0"/>
      <lrm id="bundle13-0">
        <lrm_resources>
          <lrm_resource id="R_18:0" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_18:0_last_0" operation_key="R_18:0_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="115:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;115:1:7:0c0de000-0000-4000-8000-000000000001" on_node="bundle13-0" call-id="115" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="3" uname="gamma" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="3"/>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="bundle13-podman-1" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle13-podman-1_last_0" operation_key="bundle13-podman-1_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="120:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;120:1:7:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="120" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="11722b1cb9bc2f58b62122397f4dd384"/>
            <lrm_rsc_op id="bundle13-podman-1_last_failure_0" operation_key="bundle13-podman-1_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="121:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;121:1:7:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="121" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="11722b1cb9bc2f58b62122397f4dd384"/>
            <lrm_rsc_op id="bundle13-podman-1_monitor_60000" operation_key="bundle13-podman-1_monitor_60000" operation="monitor" crm_feature_set="3.16.2" transition-key="122:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;122:1:0:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="122" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="224218a3a00eee24d9533db25fd53f09"/>
          </lrm_resource>
          <lrm_resource id="bundle13-ip-192.168.16.9" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle13-ip-192.168.16.9_last_0" operation_key="bundle13-ip-192.168.16.9_start_0" operation="start" crm_feature_set="3.16.2" transition-key="123:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;123:1:0:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="123" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-force-restart=" port " op-digest="eb2dd4993e0e591348fb502d7bbf9798" op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="bundle13-ip-192.168.16.9_monitor_60000" operation_key="bundle13-ip-192.168.16.9_monitor_60000" operation="monitor" crm_feature_set="3.16.2" transition-key="124:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;124:1:0:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="124" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="657b0cd36b30d334cee892d7b314f144"/>
          </lrm_resource>
          <lrm_resource id="bundle13-1" type="remote" class="ocf" provider="pacemaker" container="bundle13-podman-1">
            <lrm_rsc_op id="bundle13-1_last_0" operation_key="bundle13-1_start_0" operation="start" crm_feature_set="3.16.2" transition-key="125:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;125:1:0:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="125" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="e1c0ea5a3b65af4fab02c9ea20a7d5fd"/>
            <lrm_rsc_op id="bundle13-1_monitor_30000" operation_key="bundle13-1_monitor_30000" operation="monitor" crm_feature_set="3.16.2" transition-key="126:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;126:1:0:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="126" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="bef12c48638d6733d64b1b4eee3faf74"/>
          </lrm_resource>
          <lrm_resource id="bundle13-podman-0" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle13-podman-0_last_0" operation_key="bundle13-podman-0_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="127:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;127:1:7:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="127" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="bb654809284df5cdcbf5d0aa8455a840"/>
          </lrm_resource>
          <lrm_resource id="bundle13-ip-192.168.16.8" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle13-ip-192.168.16.8_last_0" operation_key="bundle13-ip-192.168.16.8_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="128:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;128:1:7:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="128" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f9f517f883ca7c402e6f0ff351486a40"/>
          </lrm_resource>
          <lrm_resource id="bundle13-0" type="remote" class="ocf" provider="pacemaker" container="bundle13-podman-0">
            <lrm_rsc_op id="bundle13-0_last_0" operation_key="bundle13-0_stop_0" operation="stop" crm_feature_set="3.16.2" transition-key="129:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;129:1:0:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="129" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="9bcb0cdd0df1963a38441665edd6f857"/>
          </lrm_resource>
          <lrm_resource id="bundle13-podman-2" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle13-podman-2_last_0" operation_key="bundle13-podman-2_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="130:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;130:1:7:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="130" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="7608ca93c8471e0d074345dbdc14628a"/>
          </lrm_resource>
          <lrm_resource id="bundle13-ip-192.168.16.10" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle13-ip-192.168.16.10_last_0" operation_key="bundle13-ip-192.168.16.10_stop_0" operation="stop" crm_feature_set="3.16.2" transition-key="131:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;131:1:0:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="131" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="6df26e8dc2140838828322c65f8e4668"/>
          </lrm_resource>
          <lrm_resource id="Fencing62" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="Fencing62_last_0" operation_key="Fencing62_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="139:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;139:1:7:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="139" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="275027ad4a3636a7ce83e7a09d9e4722"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="bundle13-1" uname="bundle13-1" remote_node="true" in_ccm="true" node_fenced="0">
      <transient_attributes id="bundle13-1"/>
      <lrm id="bundle13-1">
        <lrm_resources>
          <lrm_resource id="R_18:1" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_18:1_last_0" operation_key="R_18:1_start_0" operation="start" crm_feature_set="3.16.2" transition-key="160:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;160:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle13-1" call-id="160" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="R_18:1_monitor_10000" operation_key="R_18:1_monitor_10000" operation="monitor" crm_feature_set="3.16.2" transition-key="161:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;161:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle13-1" call-id="161" rc-code="0" op-status="0" interval="10000" last-rc-change="1779980000" op-digest="02a5bcf940fc8d3239701acb11438d6a"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="Beta" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="bundle13-podman-0" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle13-podman-0_last_0" operation_key="bundle13-podman-0_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="166:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;166:1:7:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="166" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-force-restart=" port " op-digest="bb654809284df5cdcbf5d0aa8455a840" op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="bundle13-podman-0_last_failure_0" operation_key="bundle13-podman-0_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="167:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;167:1:7:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="167" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="bb654809284df5cdcbf5d0aa8455a840"/>
            <lrm_rsc_op id="bundle13-podman-0_monitor_60000" operation_key="bundle13-podman-0_monitor_60000" operation="monitor" crm_feature_set="3.16.2" transition-key="168:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;168:1:0:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="168" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="c7000dbb19868df34e1878b85be1ecf1"/>
          </lrm_resource>
          <lrm_resource id="bundle13-ip-192.168.16.8" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle13-ip-192.168.16.8_last_0" operation_key="bundle13-ip-192.168.16.8_start_0" operation="start" crm_feature_set="3.16.2" transition-key="169:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;169:1:0:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="169" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f9f517f883ca7c402e6f0ff351486a40"/>
          </lrm_resource>
          <lrm_resource id="bundle13-0" type="remote" class="ocf" provider="pacemaker" container="bundle13-podman-0">
            <lrm_rsc_op id="bundle13-0_last_0" operation_key="bundle13-0_start_0" operation="start" crm_feature_set="3.16.2" transition-key="170:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;170:1:0:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="170" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="9bcb0cdd0df1963a38441665edd6f857"/>
            <lrm_rsc_op id="bundle13-0_monitor_30000" operation_key="bundle13-0_monitor_30000" operation="monitor" crm_feature_set="3.16.2" transition-key="171:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;171:1:0:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="171" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="72d4aaaa133854e22089f032c198a0c9"/>
          </lrm_resource>
          <lrm_resource id="bundle13-podman-1" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle13-podman-1_last_0" operation_key="bundle13-podman-1_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="172:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;172:1:7:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="172" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="11722b1cb9bc2f58b62122397f4dd384"/>
          </lrm_resource>
          <lrm_resource id="bundle13-podman-2" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle13-podman-2_last_0" operation_key="bundle13-podman-2_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="173:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;173:1:7:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="173" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="12ff1b6f09e1ce7aa0fe483a7d9c74c2"/>
          </lrm_resource>
          <lrm_resource id="bundle13-2" type="remote" class="ocf" provider="pacemaker" container="bundle13-podman-2">
            <lrm_rsc_op id="bundle13-2_last_0" operation_key="bundle13-2_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="174:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;174:1:7:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="174" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="05ce35f2078b2a60d3d1d4cac7cb018e"/>
          </lrm_resource>
          <lrm_resource id="Fencing62" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="Fencing62_last_0" operation_key="Fencing62_start_0" operation="start" crm_feature_set="3.16.2" transition-key="181:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;181:1:0:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="181" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="275027ad4a3636a7ce83e7a09d9e4722"/>
            <lrm_rsc_op id="Fencing62_monitor_60000" operation_key="Fencing62_monitor_60000" operation="monitor" crm_feature_set="3.16.2" transition-key="182:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;182:1:0:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="182" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="8c2bdbde7d0e3b31d4fa1e8c04e1ccca"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="bundle13-2" uname="bundle13-2" remote_node="true" in_ccm="true">
      <transient_attributes id="bundle13-2"/>
      <lrm id="bundle13-2">
        <lrm_resources>
          <lrm_resource id="R_18:2" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_18:2_last_0" operation_key="R_18:2_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="185:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;185:1:7:0c0de000-0000-4000-8000-000000000001" on_node="bundle13-2" call-id="185" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="A" granted="true" last-granted="1779996000" standby="false"/>
      <ticket_state id="B" granted="false" last-granted="1779996000" standby="false"/>
    </tickets>
  </status>
</cib>
