<cib crm_feature_set="3.2.0" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="0" execution-date="1780000000" dc-uuid="0e52938a-0000-4000-8000-000000000003">
  <configuration>
    <crm_config>
      <cluster_property_set id="e132">
        <nvpair id="e136" name="symmetric-cluster" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="636ab4f2-0000-4000-8000-000000000000" uname="n-01"/>
    </nodes>
    <resources>
      <clone id="c58">
        <group id="grp64">
          <meta_attributes id="e65">
            <nvpair id="e66" name="failure-timeout" value="1h"/>
          </meta_attributes>
          <primitive id="R_69" class="service" type="cron">
            <operations>
              <op id="e72" name="monitor" interval="120s"/>
              <op id="e75" name="monitor" interval="361s" timeout="30"/>
              <op id="e76" name="start" interval="0s" timeout="40s"/>
              <op id="e77" name="stop" interval="0s" timeout="40s"/>
              <op id="e78" name="reload-agent" interval="0s" timeout="40s"/>
            </operations>
          </primitive>
        </group>
      </clone>
      <primitive id="st-126" class="stonith" type="fence_xvm">
        <instance_attributes id="e127">
          <nvpair id="e128" name="pcmk_host_list" value="n-01 n-02 n-03 n-04"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="636ab4f2-0000-4000-8000-000000000000" uname="n-01" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="636ab4f2-0000-4000-8000-000000000000"/>
      <lrm id="636ab4f2-0000-4000-8000-000000000000">
        <lrm_resources>
          <lrm_resource id="R_69" type="cron" class="service">
            <lrm_rsc_op id="R_69_last_0" operation_key="R_69_start_0" operation="start" crm_feature_set="3.2.0" transition-key="199:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;199:1:0:0c0de000-0000-4000-8000-000000000001" on_node="n-01" call-id="199" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="R_69_monitor_361000" operation_key="R_69_monitor_361000" operation="monitor" crm_feature_set="3.2.0" transition-key="200:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;200:1:0:0c0de000-0000-4000-8000-000000000001" on_node="n-01" call-id="200" rc-code="0" op-status="0" interval="361000" last-rc-change="1779980000" op-digest="02a5bcf940fc8d3239701acb11438d6a"/>
            <lrm_rsc_op id="R_69_last_failure_0" operation_key="R_69_monitor_120000" operation="monitor" crm_feature_set="3.2.0" transition-key="201:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="2:7;201:1:0:0c0de000-0000-4000-8000-000000000001" on_node="n-01" call-id="201" rc-code="7" op-status="2" interval="120000" last-rc-change="1779995552"/>
          </lrm_resource>
          <lrm_resource id="st-126" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="st-126_last_0" operation_key="st-126_monitor_0" operation="monitor" crm_feature_set="3.2.0" transition-key="212:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;212:1:7:0c0de000-0000-4000-8000-000000000001" on_node="n-01" call-id="212" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="95f385378f455e25da8c93941c20b790"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
