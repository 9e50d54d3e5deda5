<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="2">
  <configuration>
    <crm_config>
      <cluster_property_set id="e166"/>
    </crm_config>
    <nodes>
      <node id="3" uname="host3.example"/>
    </nodes>
    <resources>
      <clone id="cl-1">
        <meta_attributes id="e2">
          <nvpair id="e3" name="promotable" value="true"/>
          <nvpair id="e4" name="maintenance" value="true"/>
        </meta_attributes>
        <group id="grp6">
          <primitive id="Lock7" class="ocf" provider="linbit" type="drbd"/>
          <primitive id="db_20" class="ocf" provider="linbit" type="drbd">
            <instance_attributes id="e21">
              <nvpair id="e22" name="passwd" value="74"/>
            </instance_attributes>
          </primitive>
        </group>
      </clone>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="3" uname="host3.example" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="3">
        <instance_attributes id="e229">
          <nvpair id="e233" name="fail-count-db_20#promote_0" value="INFINITY"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="Lock7" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="Lock7_last_0" operation_key="Lock7_demote_0" operation="demote" crm_feature_set="3.20.5" transition-key="235:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;235:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="235" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="Lock7_monitor_120000" operation_key="Lock7_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="236:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;236:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="236" rc-code="0" op-status="0" interval="120000" last-rc-change="1779980000" op-digest="c2a712efd2293923763d9f0b4c6bad17"/>
          </lrm_resource>
          <lrm_resource id="db_20" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="db_20_monitor_20000" operation_key="db_20_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="237:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;237:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="237" rc-code="0" op-status="0" interval="20000" last-rc-change="1779980000" op-digest="a4e1c14b0c6111800b3f07bbf5cfb14c"/>
            <lrm_rsc_op id="db_20_last_0" operation_key="db_20_promote_0" operation="promote" crm_feature_set="3.20.5" transition-key="238:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="4:1;238:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="238" rc-code="1" op-status="4" interval="0" last-rc-change="1779993340"/>
            <lrm_rsc_op id="db_20_last_failure_0" operation_key="db_20_promote_0" operation="promote" crm_feature_set="3.20.5" transition-key="239:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="4:1;239:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="239" rc-code="1" op-status="4" interval="0" last-rc-change="1779993340"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="A" granted="false" last-granted="1779996000" standby="false"/>
    </tickets>
  </status>
</cib>
