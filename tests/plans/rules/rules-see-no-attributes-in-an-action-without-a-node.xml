<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="e90">
        <nvpair id="e93" name="have-watchdog" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1"/>
    </nodes>
    <resources>
      <clone id="cl-27">
        <meta_attributes id="e28">
          <nvpair id="e30" name="notify" value="true"/>
        </meta_attributes>
        <primitive id="fs33" class="ocf" provider="pacemaker" type="Dummy">
          <instance_attributes id="e34">
            <nvpair id="e35" name="fake" value="40"/>
          </instance_attributes>
          <instance_attributes id="e36">
            <nvpair id="e37" name="fake" value="2"/>
          </instance_attributes>
          <instance_attributes id="e41" score="-5">
            <rule id="e38" boolean-op="or">
              <expression id="e39" attribute="cpu" operation="not_defined"/>
              <expression id="e40" attribute="#uname" operation="lte" value="node3"/>
            </rule>
            <nvpair id="e43" name="port" value="x"/>
          </instance_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="node1" in_ccm="1779997000" crmd="1779997000" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="e171">
          <nvpair id="e174" name="terminate" value="1"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="fs33" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="fs33_last_0" operation_key="fs33_start_0" operation="start" crm_feature_set="3.20.5" transition-key="180:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;180:6:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="180" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="386187e5cb9b13ff668f7f0aa00d7d4b"/>
            <lrm_rsc_op id="fs33_monitor_30000" operation_key="fs33_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="181:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;181:2:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="181" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="b11531690cce9a0dcaa4acb99e14d56e"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
