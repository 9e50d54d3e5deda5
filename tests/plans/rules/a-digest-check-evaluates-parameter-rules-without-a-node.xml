<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="695d431e-0000-4000-8000-000000000001">
  <configuration>
    <crm_config>
      <cluster_property_set id="e46"/>
      <cluster_property_set id="e56" score="10">
        <rule id="e52" boolean-op="or">
          <date_expression id="e53" operation="date_spec">
            <date_spec id="e54" hours="0-22" minutes="0-30"/>
          </date_expression>
          <date_expression id="e55" operation="gt" start="2026-05-31T23:45:05+02:00"/>
        </rule>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="19d349aa-0000-4000-8000-000000000004" uname="node12"/>
    </nodes>
    <resources>
      <clone id="c1">
        <primitive id="db_5" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="e6">
            <nvpair id="e7" name="port" value="85"/>
          </instance_attributes>
          <instance_attributes id="e12" score="-5">
            <rule id="e8" boolean-op="or">
              <rule id="e9" boolean-op="or">
                <expression id="e10" attribute="#kind" operation="eq" value="cluster"/>
              </rule>
              <date_expression id="e11" operation="gt" start="2026-05-31T23:45:05+02:00"/>
            </rule>
            <nvpair id="e14" name="port" value="x"/>
          </instance_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="19d349aa-0000-4000-8000-000000000004" uname="node12" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="19d349aa-0000-4000-8000-000000000004"/>
      <lrm id="19d349aa-0000-4000-8000-000000000004">
        <lrm_resources>
          <lrm_resource id="db_5:4" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_5:4_last_0" operation_key="db_5:4_start_0" operation="start" crm_feature_set="3.20.5" transition-key="112:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;112:3:0:0c0de000-0000-4000-8000-000000000001" on_node="node12" call-id="112" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="0b697180fb434c4e7d3245ea5cec368d"/>
            <lrm_rsc_op id="db_5:4_monitor_20000" operation_key="db_5:4_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="113:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;113:3:0:0c0de000-0000-4000-8000-000000000001" on_node="node12" call-id="113" rc-code="0" op-status="0" interval="20000" last-rc-change="1779980000" op-digest="20788651fe5007685093c1bc149db200"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="A" granted="false" last-granted="1779996000" standby="false"/>
      <ticket_state id="B" granted="true" last-granted="1779996000" standby="false"/>
    </tickets>
  </status>
</cib>
