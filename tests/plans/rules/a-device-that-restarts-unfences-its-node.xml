<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="2">
  <configuration>
    <crm_config>
      <cluster_property_set id="e77"/>
      <cluster_property_set id="e87" score="10">
        <rule id="e83" boolean-op="and">
          <date_expression id="e84" operation="in_range" start="2026-05-31T23:45:05+02:00" end="2026-06-08"/>
          <date_expression id="e85" operation="gt" start="2026-145"/>
          <date_expression id="e86" operation="lt" end="2026-145"/>
        </rule>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="alpha"/>
    </nodes>
    <resources>
      <clone id="Fencing64-clone">
        <primitive id="Fencing64" class="stonith" type="fence_xvm">
          <instance_attributes id="e65">
            <nvpair id="e66" name="pcmk_host_list" value="alpha Beta gamma delta"/>
          </instance_attributes>
          <meta_attributes id="e67">
            <nvpair id="e68" name="provides" value="unfencing"/>
          </meta_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="alpha" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1"/>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="Fencing64" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="Fencing64_last_0" operation_key="Fencing64_start_0" operation="start" crm_feature_set="3.20.5" transition-key="131:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;131:1:0:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="131" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-force-restart=" port " op-digest="234cea89b51420bbe5479213806d578a" op-restart-digest="0ede95ab5d14c30fb6cdde28a10b5eea"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
