<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="e107">
        <nvpair id="e111" name="priority-fencing-delay" value="1min"/>
        <nvpair id="e114" name="node-pending-timeout" value="60s"/>
      </cluster_property_set>
      <cluster_property_set id="e118" score="10">
        <rule id="e115" boolean-op="and">
          <date_expression id="e116" operation="in_range" start="2026-05-31T23:45:05+02:00">
            <duration id="e117" days="2"/>
          </date_expression>
        </rule>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="3" uname="node10"/>
    </nodes>
    <resources>
      <primitive id="Fencing103" class="stonith" type="fence_xvm"/>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="3" uname="node10" in_ccm="1779910000" crmd="0" join="down" expected="down"/>
  </status>
</cib>
