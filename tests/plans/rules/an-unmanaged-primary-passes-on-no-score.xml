<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="1769657d-0000-4000-8000-000000000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="e82"/>
    </crm_config>
    <nodes>
      <node id="615afbf5-0000-4000-8000-000000000001" uname="host9.example"/>
    </nodes>
    <resources>
      <primitive id="ip-1" class="service" type="cron"/>
      <clone id="c53">
        <meta_attributes id="e54">
          <nvpair id="e56" name="promotable" value="true"/>
        </meta_attributes>
        <primitive id="R_59" class="ocf" provider="pacemaker" type="Stateful">
          <instance_attributes id="e60">
            <nvpair id="e61" name="passwd" value="114"/>
          </instance_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints>
      <rsc_colocation id="e99" score="INFINITY">
        <resource_set id="e100">
          <resource_ref id="ip-1"/>
        </resource_set>
        <resource_set id="e101" sequential="true" role="Promoted">
          <resource_ref id="c53"/>
        </resource_set>
      </rsc_colocation>
    </constraints>
  </configuration>
  <status>
    <node_state id="615afbf5-0000-4000-8000-000000000001" uname="host9.example" in_ccm="1779910000" crmd="1779910000" join="member" expected="member">
      <transient_attributes id="615afbf5-0000-4000-8000-000000000001"/>
      <lrm id="615afbf5-0000-4000-8000-000000000001">
        <lrm_resources>
          <lrm_resource id="ip-1" type="cron" class="service">
            <lrm_rsc_op id="ip-1_last_0" operation_key="ip-1_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="165:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;165:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host9.example" call-id="165" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="R_59" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_59_last_0" operation_key="R_59_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="182:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;182:1:7:0c0de000-0000-4000-8000-000000000001" on_node="host9.example" call-id="182" rc-code="8" op-status="0" interval="0" last-rc-change="1779980000" op-digest="9c28effde7a7a03bc4e0bb6544f66252"/>
            <lrm_rsc_op id="R_59_monitor_123000" operation_key="R_59_monitor_123000" operation="monitor" crm_feature_set="3.20.5" transition-key="183:1:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;183:1:8:0c0de000-0000-4000-8000-000000000001" on_node="host9.example" call-id="183" rc-code="8" op-status="0" interval="123000" last-rc-change="1779980000" op-digest="5ae9244d6e651cf231c73ab0898b3b6b"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
