<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="2">
  <configuration>
    <crm_config>
      <cluster_property_set id="e91"/>
    </crm_config>
    <nodes>
      <node id="1" uname="node1" type="member"/>
    </nodes>
    <resources>
      <group id="grp1">
        <primitive id="ip-14" class="service" type="cron"/>
      </group>
    </resources>
    <constraints>
      <rsc_location id="e142" rsc="grp1" resource-discovery="exclusive">
        <rule id="e143" boolean-op="and" score="-100">
          <expression id="e144" attribute="undef" operation="eq" value="1"/>
          <expression id="e145" attribute="#uname" operation="eq" value="guest56"/>
          <expression id="e146" attribute="#is_dc" operation="defined"/>
        </rule>
      </rsc_location>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="node1" in_ccm="1779910000" crmd="1779910000" join="member" expected="member">
      <transient_attributes id="1"/>
      <lrm id="1">
        <lrm_resources/>
      </lrm>
    </node_state>
  </status>
</cib>
