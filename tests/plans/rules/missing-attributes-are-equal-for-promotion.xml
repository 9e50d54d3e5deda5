<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="0" execution-date="1780000000" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="e100">
        <nvpair id="e104" name="symmetric-cluster" value="false"/>
      </cluster_property_set>
      <cluster_property_set id="e108" score="3">
        <rule id="e106" boolean-op="and">
          <date_expression id="e107" operation="in_range" start="20260525T202625Z" end="2026-193"/>
        </rule>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="3" uname="node10"/>
      <node id="bundle48-1" uname="bundle48-1" type="remote"/>
    </nodes>
    <resources>
      <primitive id="R_1" class="ocf" provider="pacemaker" type="Dummy">
        <instance_attributes id="e2">
          <nvpair id="e3" name="port" value="89"/>
        </instance_attributes>
      </primitive>
      <clone id="c37">
        <primitive id="svc-41" class="ocf" provider="heartbeat" type="IPaddr2"/>
      </clone>
      <bundle id="bundle48">
        <podman image="img:1" replicas="4" promoted-max="2"/>
        <network ip-range-start="192.168.50.8" host-interface="eth0" host-netmask="24">
          <port-mapping id="e51" port="80"/>
        </network>
        <primitive id="ip-52" class="ocf" provider="pacemaker" type="Stateful">
          <instance_attributes id="e53">
            <nvpair id="e54" name="fake" value="118"/>
          </instance_attributes>
        </primitive>
      </bundle>
      <primitive id="Fencing97" class="stonith" type="fence_xvm"/>
    </resources>
    <constraints>
      <rsc_colocation id="e168" score="10" rsc="bundle48" rsc-role="Promoted" with-rsc="R_1"/>
      <rsc_colocation id="e167" score="200" rsc="c37" with-rsc="R_1"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="bundle48-2" uname="bundle48-2" remote_node="true" in_ccm="true" node_fenced="0">
      <transient_attributes id="bundle48-2"/>
      <lrm id="bundle48-2">
        <lrm_resources>
          <lrm_resource id="ip-52" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="ip-52_last_0" operation_key="ip-52_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="209:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;209:1:7:0c0de000-0000-4000-8000-000000000001" on_node="bundle48-2" call-id="209" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="9f12f16a19a4356f7457866b6f1600dd"/>
          </lrm_resource>
          <lrm_resource id="gone0" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="gone0_last_0" operation_key="gone0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="210:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;210:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle48-2" call-id="210" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000"/>
            <lrm_rsc_op id="gone0_monitor_10000" operation_key="gone0_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="211:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;211:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle48-2" call-id="211" rc-code="0" op-status="0" interval="10000" last-rc-change="1779980000"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="bundle48-1" uname="bundle48-1" remote_node="true" in_ccm="true">
      <transient_attributes id="bundle48-1"/>
      <lrm id="bundle48-1">
        <lrm_resources>
          <lrm_resource id="ip-52" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="ip-52_monitor_10000" operation_key="ip-52_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="276:1:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;276:1:8:0c0de000-0000-4000-8000-000000000001" on_node="bundle48-1" call-id="276" rc-code="8" op-status="0" interval="10000" last-rc-change="1779980000" op-digest="2b8458d9730431a69c850c85ea4a8816"/>
            <lrm_rsc_op id="ip-52_monitor_13000" operation_key="ip-52_monitor_13000" operation="monitor" crm_feature_set="3.20.5" transition-key="277:1:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;277:1:8:0c0de000-0000-4000-8000-000000000001" on_node="bundle48-1" call-id="277" rc-code="8" op-status="0" interval="13000" last-rc-change="1779980000" op-digest="ca1b197d0ced24397dce50434d3983e8"/>
            <lrm_rsc_op id="ip-52_last_0" operation_key="ip-52_demote_0" operation="demote" crm_feature_set="3.20.5" transition-key="278:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="4:9;278:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle48-1" call-id="278" rc-code="9" op-status="4" interval="0" last-rc-change="1779997673"/>
            <lrm_rsc_op id="ip-52_last_failure_0" operation_key="ip-52_demote_0" operation="demote" crm_feature_set="3.20.5" transition-key="279:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="4:9;279:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle48-1" call-id="279" rc-code="9" op-status="4" interval="0" last-rc-change="1779997673"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="3" uname="node10" in_ccm="1779997000" crmd="1779997000" join="member" expected="member">
      <transient_attributes id="3"/>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="R_1" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_1_last_0" operation_key="R_1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="282:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;282:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="282" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="5a7ece788ec893dc6da11fc5315d3d57"/>
          </lrm_resource>
          <lrm_resource id="svc-41" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="svc-41_last_0" operation_key="svc-41_start_0" operation="start" crm_feature_set="3.20.5" transition-key="287:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;287:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="287" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="svc-41_monitor_30000" operation_key="svc-41_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="288:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;288:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="288" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="bundle48-podman-2" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle48-podman-2_last_0" operation_key="bundle48-podman-2_start_0" operation="start" crm_feature_set="3.20.5" transition-key="289:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;289:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="289" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="8990aa4cd2495851e8fe0d77e9d0cc1c"/>
            <lrm_rsc_op id="bundle48-podman-2_monitor_60000" operation_key="bundle48-podman-2_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="290:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;290:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="290" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="87a5b031b569625b288476dfba2ef1a0"/>
          </lrm_resource>
          <lrm_resource id="bundle48-ip-192.168.50.10" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle48-ip-192.168.50.10_last_0" operation_key="bundle48-ip-192.168.50.10_start_0" operation="start" crm_feature_set="3.20.5" transition-key="291:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;291:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="291" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="8f2ec47cdd26269f2c4c8002462d1e81"/>
          </lrm_resource>
          <lrm_resource id="bundle48-2" type="remote" class="ocf" provider="pacemaker" container="bundle48-podman-2">
            <lrm_rsc_op id="bundle48-2_last_0" operation_key="bundle48-2_start_0" operation="start" crm_feature_set="3.20.5" transition-key="292:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;292:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="292" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="0e0ce709929f0d70f5b7c1d8abfb0583"/>
            <lrm_rsc_op id="bundle48-2_monitor_30000" operation_key="bundle48-2_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="293:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;293:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="293" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="9d0ced85f05282591302b227cb6583b6"/>
          </lrm_resource>
          <lrm_resource id="bundle48-podman-0" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle48-podman-0_last_0" operation_key="bundle48-podman-0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="294:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;294:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="294" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="7be60135b811242d05c2bb5a4084b0ba"/>
          </lrm_resource>
          <lrm_resource id="bundle48-ip-192.168.50.8" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle48-ip-192.168.50.8_last_0" operation_key="bundle48-ip-192.168.50.8_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="295:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;295:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="295" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="9d69d7dffce0bad2c82f84e136398981"/>
          </lrm_resource>
          <lrm_resource id="bundle48-podman-1" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle48-podman-1_last_0" operation_key="bundle48-podman-1_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="297:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;297:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="297" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="a88195ce2b150480355b1a8cc4ef0db8"/>
          </lrm_resource>
          <lrm_resource id="bundle48-ip-192.168.50.9" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle48-ip-192.168.50.9_last_0" operation_key="bundle48-ip-192.168.50.9_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="298:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;298:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="298" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="8903f45b351ec8f473cc57f43db17ccc"/>
          </lrm_resource>
          <lrm_resource id="bundle48-1" type="remote" class="ocf" provider="pacemaker" container="bundle48-podman-1">
            <lrm_rsc_op id="bundle48-1_last_0" operation_key="bundle48-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="299:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;299:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="299" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="d7e569b82051172469ebba39165dc4a5"/>
          </lrm_resource>
          <lrm_resource id="bundle48-podman-3" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle48-podman-3_last_0" operation_key="bundle48-podman-3_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="300:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;300:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="300" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="2cb9d8e169c4738541e7af3531f310ab"/>
          </lrm_resource>
          <lrm_resource id="bundle48-ip-192.168.50.11" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle48-ip-192.168.50.11_last_0" operation_key="bundle48-ip-192.168.50.11_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="301:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;301:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="301" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="1889f027f43ec88c1c2679d2c81fb4c6"/>
          </lrm_resource>
          <lrm_resource id="Fencing97" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="Fencing97_last_0" operation_key="Fencing97_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="308:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;308:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="308" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
