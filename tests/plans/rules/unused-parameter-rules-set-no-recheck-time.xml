<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="e96"/>
      <cluster_property_set id="e108" score="10">
        <rule id="e100" boolean-op="and">
          <rule id="e101" boolean-op="and">
            <date_expression id="e102" operation="in_range" start="2026-04-04" end="2026-06-08"/>
            <date_expression id="e103" operation="lt" end="20260525T202625Z"/>
            <date_expression id="e104" operation="date_spec">
              <date_spec id="e105" hours="0-22" weekdays="5-5"/>
            </date_expression>
          </rule>
          <date_expression id="e106" operation="in_range" start="20260525T202625Z">
            <duration id="e107" days="2"/>
          </date_expression>
        </rule>
      </cluster_property_set>
    </crm_config>
    <nodes/>
    <resources>
      <primitive id="app71" class="lsb" type="exim">
        <instance_attributes id="e79" score="1">
          <rule id="e72" boolean-op="and">
            <rule id="e73" boolean-op="and">
              <date_expression id="e74" operation="lt" end="2026-05-31T23:45:05+02:00"/>
              <expression id="e75" attribute="undef" operation="eq" value="1"/>
              <date_expression id="e76" operation="in_range" start="2026-145">
                <duration id="e77" days="2"/>
              </date_expression>
            </rule>
            <date_expression id="e78" operation="in_range" end="2026-05-31T23:45:05+02:00"/>
          </rule>
          <nvpair id="e81" name="port" value="x"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
