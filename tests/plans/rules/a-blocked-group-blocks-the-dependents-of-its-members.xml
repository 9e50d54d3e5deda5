<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="e91">
        <nvpair id="e93" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="2" uname="host2.example"/>
      <node id="1" uname="host1.example"/>
    </nodes>
    <resources>
      <group id="grp14">
        <primitive id="db_52" class="ocf" provider="custom" type="app">
          <instance_attributes id="e53">
            <nvpair id="e54" name="fake" value="21"/>
            <nvpair id="e55" name="passwd" value="34"/>
            <nvpair id="e56" name="port" value="121"/>
          </instance_attributes>
        </primitive>
        <primitive id="mail60" class="service" type="cron">
          <instance_attributes id="e65" score="10">
            <rule id="e61" boolean-op="or">
              <expression id="e62" attribute="pingd" operation="defined"/>
              <expression id="e63" attribute="version" operation="gt" value="2.0" type="version"/>
              <expression id="e64" attribute="pingd" operation="lt" value="100"/>
            </rule>
            <nvpair id="e67" name="port" value="x"/>
          </instance_attributes>
        </primitive>
      </group>
      <primitive id="app84" class="ocf" provider="pacemaker" type="Dummy">
        <instance_attributes id="e85">
          <nvpair id="e86" name="fake" value="144"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation id="e96" score="INFINITY" rsc="app84" with-rsc="mail60"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="2" uname="host2.example" in_ccm="1779997000" crmd="1779997000" join="member" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="db_52" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="db_52_monitor_10000" operation_key="db_52_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="134:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;134:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="134" rc-code="0" op-status="0" interval="10000" last-rc-change="1779980000" op-digest="ba46faedb496cd70036e30251a10947e" op-secure-params=" passwd " op-secure-digest="11a823f667fd26449da9527875511ac8"/>
            <lrm_rsc_op id="db_52_last_0" operation_key="db_52_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="135:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="4:1;135:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="135" rc-code="1" op-status="4" interval="0" last-rc-change="1779998605"/>
            <lrm_rsc_op id="db_52_last_failure_0" operation_key="db_52_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="136:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="4:1;136:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="136" rc-code="1" op-status="4" interval="0" last-rc-change="1779998605"/>
          </lrm_resource>
          <lrm_resource id="mail60" type="cron" class="service">
            <lrm_rsc_op id="mail60_last_0" operation_key="mail60_start_0" operation="start" crm_feature_set="3.20.5" transition-key="137:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;137:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="137" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="app84" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app84_last_0" operation_key="app84_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="139:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;139:1:7:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="139" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="c1ffffa6e6f09c39c1d91aa7fed4b59f"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="1" uname="host1.example" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1"/>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="db_52" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="db_52_last_0" operation_key="db_52_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="150:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;150:1:7:0c0de000-0000-4000-8000-000000000001" on_node="host1.example" call-id="150" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="a82d2ce2e0789b196a3b52f1f4c28022"/>
          </lrm_resource>
          <lrm_resource id="mail60" type="cron" class="service">
            <lrm_rsc_op id="mail60_monitor_47000" operation_key="mail60_monitor_47000" operation="monitor" crm_feature_set="3.20.5" transition-key="151:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;151:1:7:0c0de000-0000-4000-8000-000000000001" on_node="host1.example" call-id="151" rc-code="7" op-status="0" interval="47000" last-rc-change="1779980000" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
            <lrm_rsc_op id="mail60_last_0" operation_key="mail60_start_0" operation="start" crm_feature_set="3.20.5" transition-key="152:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="2:1;152:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host1.example" call-id="152" rc-code="1" op-status="2" interval="0" last-rc-change="1779994732"/>
            <lrm_rsc_op id="mail60_last_failure_0" operation_key="mail60_start_0" operation="start" crm_feature_set="3.20.5" transition-key="153:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="2:1;153:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host1.example" call-id="153" rc-code="1" op-status="2" interval="0" last-rc-change="1779994732"/>
          </lrm_resource>
          <lrm_resource id="app84" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app84_last_0" operation_key="app84_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="157:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;157:1:7:0c0de000-0000-4000-8000-000000000001" on_node="host1.example" call-id="157" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="c1ffffa6e6f09c39c1d91aa7fed4b59f"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
