<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="4">
  <configuration>
    <crm_config>
      <cluster_property_set id="e143"/>
      <cluster_property_set id="e151" score="1">
        <rule id="e146" boolean-op="and">
          <date_expression id="e147" operation="date_spec">
            <date_spec id="e148" hours="6-" years="2027-"/>
          </date_expression>
          <date_expression id="e149" operation="lt" end="2026-04-04"/>
          <date_expression id="e150" operation="lt" end="2026-04-04"/>
        </rule>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node8"/>
    </nodes>
    <resources>
      <primitive id="fs95" class="ocf" provider="heartbeat" type="VirtualDomain">
        <instance_attributes id="e96">
          <nvpair id="e97" name="state" value="177"/>
        </instance_attributes>
        <instance_attributes id="e101" score="10">
          <rule id="e98" boolean-op="and">
            <date_expression id="e99" operation="gt" start="2026-05-31T23:45:05+02:00"/>
            <date_expression id="e100" operation="in_range" start="20260525T202625Z" end="2026-193"/>
          </rule>
          <nvpair id="e103" name="port" value="x"/>
        </instance_attributes>
      </primitive>
      <template id="tmpl112" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="node8" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="1"/>
      <lrm id="1">
        <lrm_resources/>
      </lrm>
    </node_state>
    <tickets/>
  </status>
</cib>
