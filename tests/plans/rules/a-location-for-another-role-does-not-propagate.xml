<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="e127"/>
    </crm_config>
    <nodes>
      <node id="4" uname="node11" score="-5"/>
      <node id="3" uname="node10" score="100"/>
    </nodes>
    <resources>
      <template id="tmpl1" class="lsb" type="exim"/>
      <group id="grp48">
        <primitive id="Lock58" class="ocf" provider="custom" type="app"/>
      </group>
      <group id="grp68">
        <primitive id="ip-76" class="systemd" type="httpd"/>
        <primitive id="db_82" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="e83">
            <nvpair id="e84" name="fake" value="73"/>
            <nvpair id="e85" name="state" value="7"/>
          </instance_attributes>
        </primitive>
      </group>
    </resources>
    <constraints>
      <rsc_location id="e135" rsc="grp68" role="Unpromoted">
        <rule id="e136" boolean-op="or" score="-100" role="Promoted">
          <rule id="e137" boolean-op="or">
            <expression id="e138" attribute="#uname" operation="ne" value="node10"/>
          </rule>
          <expression id="e139" attribute="cpu" operation="eq" value="6" type="integer"/>
        </rule>
      </rsc_location>
      <rsc_colocation id="e149" score="INFINITY" rsc="db_82" with-rsc="Lock58"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="3" uname="node10" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="3"/>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="Lock58" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="Lock58_last_0" operation_key="Lock58_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="168:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;168:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="168" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-76" type="httpd" class="systemd">
            <lrm_rsc_op id="ip-76_last_0" operation_key="ip-76_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="171:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;171:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="171" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="db_82" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_82_last_0" operation_key="db_82_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="172:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;172:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="172" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="cdc96f23902efad187c51dc91449359c"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="4" uname="node11" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="4"/>
      <lrm id="4">
        <lrm_resources>
          <lrm_resource id="Lock58" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="Lock58_last_0" operation_key="Lock58_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="271:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;271:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="271" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-76" type="httpd" class="systemd">
            <lrm_rsc_op id="ip-76_last_0" operation_key="ip-76_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="274:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;274:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="274" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="db_82" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_82_last_0" operation_key="db_82_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="275:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;275:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="275" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="cdc96f23902efad187c51dc91449359c"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
