<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="2">
  <configuration>
    <crm_config>
      <cluster_property_set id="e94">
        <nvpair id="e97" name="placement-strategy" value="minimal"/>
      </cluster_property_set>
      <cluster_property_set id="e103" score="-5">
        <rule id="e100" boolean-op="or">
          <date_expression id="e101" operation="gt" start="2026-04-04"/>
          <date_expression id="e102" operation="in_range" end="2026-04-04"/>
        </rule>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="5" uname="node12">
        <utilization id="e116">
          <nvpair id="e117" name="cpu" value="12"/>
          <nvpair id="e118" name="mem" value="25088"/>
        </utilization>
      </node>
      <node id="2" uname="node9">
        <utilization id="e119">
          <nvpair id="e120" name="cpu" value="11"/>
          <nvpair id="e121" name="mem" value="32256"/>
        </utilization>
      </node>
    </nodes>
    <resources>
      <group id="grp1">
        <primitive id="fs7" class="ocf" provider="pacemaker" type="Dummy">
          <instance_attributes id="e8">
            <nvpair id="e9" name="fake" value="110"/>
            <nvpair id="e10" name="passwd" value="102"/>
          </instance_attributes>
          <utilization id="e11">
            <nvpair id="e12" name="cpu" value="4"/>
          </utilization>
        </primitive>
      </group>
      <primitive id="web23" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="e24">
          <nvpair id="e25" name="state" value="186"/>
        </instance_attributes>
      </primitive>
      <group id="grp51">
        <primitive id="ip-52" class="ocf" provider="pacemaker" type="Dummy">
          <instance_attributes id="e53">
            <nvpair id="e54" name="port" value="9"/>
          </instance_attributes>
          <utilization id="e55">
            <nvpair id="e56" name="cpu" value="5"/>
          </utilization>
        </primitive>
        <primitive id="ip-68" class="ocf" provider="heartbeat" type="apache">
          <instance_attributes id="e69">
            <nvpair id="e70" name="fake" value="29"/>
          </instance_attributes>
          <utilization id="e73">
            <nvpair id="e74" name="cpu" value="5"/>
          </utilization>
        </primitive>
      </group>
      <clone id="st-87-clone">
        <primitive id="st-87" class="stonith" type="fence_xvm">
          <instance_attributes id="e88">
            <nvpair id="e89" name="pcmk_delay_max" value="5s"/>
            <nvpair id="e90" name="pcmk_host_list" value="node8 node9 node10 node11 node12"/>
          </instance_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints>
      <rsc_colocation id="e122" score="INFINITY" rsc="grp51" with-rsc="grp1"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="2" uname="node9" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="web23" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web23_last_0" operation_key="web23_start_0" operation="start" crm_feature_set="3.20.5" transition-key="146:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;146:7:0:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="146" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="70c9c690595448eec92f82fbe6896347"/>
            <lrm_rsc_op id="web23_monitor_10000" operation_key="web23_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="147:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;147:2:0:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="147" rc-code="0" op-status="0" interval="10000" last-rc-change="1779992000" op-digest="19a0ee23ead9f7355e9e1a68363bbbc4"/>
          </lrm_resource>
          <lrm_resource id="ip-68" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-68_last_0" operation_key="ip-68_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="149:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;149:5:7:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="149" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="49844daeb4ab20158dfa68a5915a967d"/>
          </lrm_resource>
          <lrm_resource id="st-87" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="st-87_last_0" operation_key="st-87_start_0" operation="start" crm_feature_set="3.20.5" transition-key="150:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;150:4:0:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="150" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="d8fb40788ce5d026c1e5c5c350a47b4a"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="5" uname="node12" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="5"/>
      <lrm id="5">
        <lrm_resources>
          <lrm_resource id="fs7" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="fs7_last_0" operation_key="fs7_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="185:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;185:3:7:0c0de000-0000-4000-8000-000000000001" on_node="node12" call-id="185" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="ff4769a2bbb7411250a391b83a59ca9f"/>
          </lrm_resource>
          <lrm_resource id="web23" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web23_last_0" operation_key="web23_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="187:2:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;187:2:7:0c0de000-0000-4000-8000-000000000001" on_node="node12" call-id="187" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="70c9c690595448eec92f82fbe6896347"/>
          </lrm_resource>
          <lrm_resource id="ip-52" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="ip-52_last_0" operation_key="ip-52_start_0" operation="start" crm_feature_set="3.20.5" transition-key="189:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;189:7:0:0c0de000-0000-4000-8000-000000000001" on_node="node12" call-id="189" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="761a17b4e443b17b87504f4005ef9471"/>
          </lrm_resource>
          <lrm_resource id="ip-68" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-68_last_0" operation_key="ip-68_start_0" operation="start" crm_feature_set="3.20.5" transition-key="192:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;192:4:0:0c0de000-0000-4000-8000-000000000001" on_node="node12" call-id="192" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="49844daeb4ab20158dfa68a5915a967d"/>
            <lrm_rsc_op id="ip-68_monitor_10000" operation_key="ip-68_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="193:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;193:7:0:0c0de000-0000-4000-8000-000000000001" on_node="node12" call-id="193" rc-code="0" op-status="0" interval="10000" last-rc-change="1779980000" op-digest="284066510fa440a66214fd94e7443a17"/>
          </lrm_resource>
          <lrm_resource id="st-87" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="st-87_last_0" operation_key="st-87_start_0" operation="start" crm_feature_set="3.20.5" transition-key="197:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;197:5:0:0c0de000-0000-4000-8000-000000000001" on_node="node12" call-id="197" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="d8fb40788ce5d026c1e5c5c350a47b4a"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
