<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="0" execution-date="1780000000" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="e176"/>
      <cluster_property_set id="e196" score="1">
        <rule id="e187" boolean-op="and">
          <date_expression id="e188" operation="gt" start="2026-145"/>
          <date_expression id="e189" operation="gt" start="2026-05-31T23:45:05+02:00"/>
          <rule id="e190" boolean-op="or">
            <rule id="e191" boolean-op="and">
              <date_expression id="e192" operation="in_range" end="20260525T202625Z"/>
              <date_expression id="e193" operation="lt" end="20260525T202625Z"/>
              <date_expression id="e194" operation="in_range" start="20260525T202625Z" end="2026-06-08"/>
            </rule>
            <date_expression id="e195" operation="gt" start="2026-04-04"/>
          </rule>
        </rule>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="alpha"/>
      <node id="2" uname="Beta"/>
    </nodes>
    <resources>
      <primitive id="Lock57" class="ocf" provider="pacemaker" type="Dummy">
        <operations>
          <op id="e61" name="monitor" interval="47s" timeout="20s" role="Stopped"/>
          <op id="e62" name="stop" interval="0s"/>
        </operations>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="alpha" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1"/>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="Lock57" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="Lock57_last_0" operation_key="Lock57_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="309:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:1;309:3:7:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="309" rc-code="1" op-status="0" interval="0" last-rc-change="1779999676"/>
            <lrm_rsc_op id="Lock57_last_failure_0" operation_key="Lock57_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="310:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:1;310:5:7:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="310" rc-code="1" op-status="0" interval="0" last-rc-change="1779999676"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="Beta" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="Lock57" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="Lock57_last_0" operation_key="Lock57_start_0" operation="start" crm_feature_set="3.20.5" transition-key="354:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;354:3:0:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="354" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="Lock57_last_failure_0" operation_key="Lock57_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="355:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="4:9;355:4:0:0c0de000-0000-4000-8000-000000000001" on_node="Beta" call-id="355" rc-code="9" op-status="4" interval="10000" last-rc-change="1779994324"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
