<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="4">
  <configuration>
    <crm_config>
      <cluster_property_set id="e81">
        <nvpair id="e84" name="symmetric-cluster" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="4" uname="delta"/>
      <node id="2" uname="Beta"/>
      <node id="1" uname="alpha"/>
      <node id="5" uname="Epsilon"/>
      <node id="3" uname="gamma"/>
    </nodes>
    <resources>
      <clone id="c10">
        <meta_attributes id="e11">
          <nvpair id="e12" name="clone-node-max" value="2"/>
          <nvpair id="e13" name="maintenance" value="true"/>
        </meta_attributes>
        <primitive id="ip-14" class="ocf" provider="heartbeat" type="IPaddr2"/>
      </clone>
    </resources>
    <constraints>
      <rsc_location id="e123" rsc="c10" node="Beta" score="100"/>
      <rsc_location id="e124" rsc="c10" node="delta" score="10"/>
      <rsc_location id="e125" rsc="c10" node="Epsilon" score="0"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="5" uname="Epsilon" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="5"/>
      <lrm id="5">
        <lrm_resources>
          <lrm_resource id="ip-14:3" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:3_last_0" operation_key="ip-14:3_start_0" operation="start" crm_feature_set="3.20.5" transition-key="134:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;134:8:0:0c0de000-0000-4000-8000-000000000001" on_node="Epsilon" call-id="134" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="ip-14:3_monitor_60000" operation_key="ip-14:3_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="135:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;135:6:0:0c0de000-0000-4000-8000-000000000001" on_node="Epsilon" call-id="135" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="02a5bcf940fc8d3239701acb11438d6a"/>
          </lrm_resource>
          <lrm_resource id="ip-14:0" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:0_last_0" operation_key="ip-14:0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="136:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;136:5:7:0c0de000-0000-4000-8000-000000000001" on_node="Epsilon" call-id="136" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-14:1" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:1_last_0" operation_key="ip-14:1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="137:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;137:8:7:0c0de000-0000-4000-8000-000000000001" on_node="Epsilon" call-id="137" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-14:2" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:2_last_0" operation_key="ip-14:2_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="138:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;138:6:7:0c0de000-0000-4000-8000-000000000001" on_node="Epsilon" call-id="138" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-14:4" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:4_last_0" operation_key="ip-14:4_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="139:2:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;139:2:7:0c0de000-0000-4000-8000-000000000001" on_node="Epsilon" call-id="139" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="1" uname="alpha" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="1"/>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="ip-14:1" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:1_last_0" operation_key="ip-14:1_start_0" operation="start" crm_feature_set="3.20.5" transition-key="148:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;148:6:0:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="148" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="ip-14:1_monitor_60000" operation_key="ip-14:1_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="149:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;149:6:0:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="149" rc-code="0" op-status="0" interval="60000" last-rc-change="1779910000" op-digest="02a5bcf940fc8d3239701acb11438d6a"/>
          </lrm_resource>
          <lrm_resource id="ip-14:0" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:0_last_0" operation_key="ip-14:0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="150:2:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;150:2:7:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="150" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-14:3" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:3_last_0" operation_key="ip-14:3_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="151:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;151:5:7:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="151" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-14:4" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:4_last_0" operation_key="ip-14:4_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="152:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;152:1:7:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="152" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="4" uname="delta" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="4"/>
      <lrm id="4">
        <lrm_resources>
          <lrm_resource id="ip-14:0" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:0_last_0" operation_key="ip-14:0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="156:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;156:6:0:0c0de000-0000-4000-8000-000000000001" on_node="delta" call-id="156" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="ip-14:0_monitor_60000" operation_key="ip-14:0_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="157:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;157:3:0:0c0de000-0000-4000-8000-000000000001" on_node="delta" call-id="157" rc-code="0" op-status="0" interval="60000" last-rc-change="1779910000" op-digest="02a5bcf940fc8d3239701acb11438d6a"/>
          </lrm_resource>
          <lrm_resource id="ip-14:1" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:1_last_0" operation_key="ip-14:1_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="158:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;158:6:0:0c0de000-0000-4000-8000-000000000001" on_node="delta" call-id="158" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-14:3" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:3_last_0" operation_key="ip-14:3_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="159:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;159:4:0:0c0de000-0000-4000-8000-000000000001" on_node="delta" call-id="159" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-14:4" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:4_last_0" operation_key="ip-14:4_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="160:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;160:4:0:0c0de000-0000-4000-8000-000000000001" on_node="delta" call-id="160" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="Beta" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="ip-14:2" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:2_last_0" operation_key="ip-14:2_start_0" operation="start" crm_feature_set="3.20.5" transition-key="166:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;166:8:0:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="166" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="ip-14:2_monitor_60000" operation_key="ip-14:2_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="167:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;167:1:0:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="167" rc-code="0" op-status="0" interval="60000" last-rc-change="1779992000" op-digest="02a5bcf940fc8d3239701acb11438d6a"/>
          </lrm_resource>
          <lrm_resource id="ip-14:4" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:4_last_0" operation_key="ip-14:4_start_0" operation="start" crm_feature_set="3.20.5" transition-key="168:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;168:6:0:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="168" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="ip-14:4_monitor_60000" operation_key="ip-14:4_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="169:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;169:6:0:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="169" rc-code="0" op-status="0" interval="60000" last-rc-change="1779910000" op-digest="02a5bcf940fc8d3239701acb11438d6a"/>
          </lrm_resource>
          <lrm_resource id="ip-14:0" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:0_last_0" operation_key="ip-14:0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="170:7:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;170:7:7:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="170" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-14:1" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:1_last_0" operation_key="ip-14:1_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="171:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;171:3:0:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="171" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-14:3" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:3_last_0" operation_key="ip-14:3_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="172:2:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;172:2:7:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="172" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="3" uname="gamma" in_ccm="1779997000" crmd="1779997000" join="member" expected="member">
      <transient_attributes id="3"/>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="ip-14:0" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:0_last_0" operation_key="ip-14:0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="180:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;180:8:7:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="180" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-14:1" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:1_last_0" operation_key="ip-14:1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="181:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;181:5:7:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="181" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-14:3" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="ip-14:3_last_0" operation_key="ip-14:3_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="182:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;182:8:7:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="182" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
