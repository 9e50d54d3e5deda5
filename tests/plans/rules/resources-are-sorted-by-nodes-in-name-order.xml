<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="e103">
        <nvpair id="e106" name="placement-strategy" value="balanced"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n-01">
        <utilization id="e110">
          <nvpair id="e112" name="disk" value="5"/>
        </utilization>
      </node>
      <node id="2" uname="n-02">
        <utilization id="e116">
          <nvpair id="e117" name="mem" value="32256"/>
        </utilization>
      </node>
      <node id="4" uname="n-04">
        <utilization id="e127">
          <nvpair id="e128" name="cpu" value="11"/>
          <nvpair id="e129" name="mem" value="25088"/>
        </utilization>
      </node>
    </nodes>
    <resources>
      <primitive id="db_1" class="systemd" type="httpd"/>
      <primitive id="R_67" class="service" type="cron"/>
      <primitive id="web71" class="ocf" provider="heartbeat" type="apache">
        <instance_attributes id="e72">
          <nvpair id="e73" name="passwd" value="158"/>
          <nvpair id="e74" name="state" value="54"/>
        </instance_attributes>
        <operations>
          <op id="e78" name="monitor" interval="10s" timeout="120s" on-fail="stop"/>
          <op id="e79" name="stop" interval="0s" timeout="20s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="e134" node="n-01" score="-INFINITY">
        <resource_set id="e135">
          <resource_ref id="db_1"/>
        </resource_set>
        <resource_set id="e136">
          <resource_ref id="web71"/>
        </resource_set>
      </rsc_location>
    </constraints>
  </configuration>
  <status>
    <node_state id="2" uname="n-02" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="db_1" type="httpd" class="systemd" shutdown-lock="1779998500">
            <lrm_rsc_op id="db_1_last_0" operation_key="db_1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="144:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;144:1:7:0c0de000-0000-4000-8000-000000000001" on_node="n-02" call-id="144" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="R_67" type="cron" class="service">
            <lrm_rsc_op id="R_67_last_0" operation_key="R_67_start_0" operation="start" crm_feature_set="3.20.5" transition-key="165:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;165:1:0:0c0de000-0000-4000-8000-000000000001" on_node="n-02" call-id="165" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="web71" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web71_last_0" operation_key="web71_start_0" operation="start" crm_feature_set="3.20.5" transition-key="166:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;166:1:0:0c0de000-0000-4000-8000-000000000001" on_node="n-02" call-id="166" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="a67dcaec772758e0e70051bd988e26ab" op-secure-params=" passwd " op-secure-digest="d66f68ae0865f4577195faac5688c6de"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="4" uname="n-04" in_ccm="1779910000" crmd="1779910000" join="member" expected="member">
      <transient_attributes id="4">
        <instance_attributes id="e171">
          <nvpair id="e174" name="fail-count-R_67#monitor_10000" value="INFINITY"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="4">
        <lrm_resources>
          <lrm_resource id="db_1" type="httpd" class="systemd">
            <lrm_rsc_op id="db_1_last_0" operation_key="db_1_start_0" operation="start" crm_feature_set="3.20.5" transition-key="176:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;176:1:0:0c0de000-0000-4000-8000-000000000001" on_node="n-04" call-id="176" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="db_1_monitor_120000" operation_key="db_1_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="177:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;177:1:0:0c0de000-0000-4000-8000-000000000001" on_node="n-04" call-id="177" rc-code="0" op-status="0" interval="120000" last-rc-change="1779980000" op-digest="0e121d086272acfe9236910e5fe2e8cd"/>
            <lrm_rsc_op id="db_1_monitor_361000" operation_key="db_1_monitor_361000" operation="monitor" crm_feature_set="3.20.5" transition-key="178:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;178:1:0:0c0de000-0000-4000-8000-000000000001" on_node="n-04" call-id="178" rc-code="0" op-status="0" interval="361000" last-rc-change="1779980000" op-digest="0e121d086272acfe9236910e5fe2e8cd"/>
          </lrm_resource>
          <lrm_resource id="R_67" type="cron" class="service">
            <lrm_rsc_op id="R_67_last_0" operation_key="R_67_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="197:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;197:1:7:0c0de000-0000-4000-8000-000000000001" on_node="n-04" call-id="197" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="web71" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web71_last_0" operation_key="web71_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="198:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;198:1:7:0c0de000-0000-4000-8000-000000000001" on_node="n-04" call-id="198" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="a67dcaec772758e0e70051bd988e26ab"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="1" uname="n-01" in_ccm="1779997000" crmd="1779997000" join="member" expected="member">
      <transient_attributes id="1"/>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="db_1" type="httpd" class="systemd">
            <lrm_rsc_op id="db_1_last_0" operation_key="db_1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="234:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:1;234:1:7:0c0de000-0000-4000-8000-000000000001" on_node="n-01" call-id="234" rc-code="1" op-status="0" interval="0" last-rc-change="1779996508"/>
            <lrm_rsc_op id="db_1_last_failure_0" operation_key="db_1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="235:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:1;235:1:7:0c0de000-0000-4000-8000-000000000001" on_node="n-01" call-id="235" rc-code="1" op-status="0" interval="0" last-rc-change="1779996508"/>
          </lrm_resource>
          <lrm_resource id="R_67" type="cron" class="service">
            <lrm_rsc_op id="R_67_last_0" operation_key="R_67_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="253:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;253:1:7:0c0de000-0000-4000-8000-000000000001" on_node="n-01" call-id="253" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="web71" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web71_last_0" operation_key="web71_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="254:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;254:1:7:0c0de000-0000-4000-8000-000000000001" on_node="n-01" call-id="254" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="a67dcaec772758e0e70051bd988e26ab"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
