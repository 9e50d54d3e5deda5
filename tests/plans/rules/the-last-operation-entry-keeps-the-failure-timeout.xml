<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="e101"/>
      <cluster_property_set id="e111" score="10">
        <rule id="e109" boolean-op="or">
          <date_expression id="e110" operation="lt" end="2026-05-31T23:45:05+02:00"/>
        </rule>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1"/>
    </nodes>
    <resources>
      <clone id="cl-27">
        <group id="grp32">
          <primitive id="Lock33" class="ocf" provider="custom" type="app">
            <instance_attributes id="e34">
              <nvpair id="e35" name="fake" value="80"/>
              <nvpair id="e36" name="passwd" value="184"/>
            </instance_attributes>
            <meta_attributes id="e37">
              <nvpair id="e38" name="maintenance" value="true"/>
            </meta_attributes>
          </primitive>
        </group>
      </clone>
      <primitive id="mail46" class="ocf" provider="heartbeat" type="VirtualDomain">
        <instance_attributes id="e47">
          <nvpair id="e48" name="fake" value="49"/>
          <nvpair id="e49" name="passwd" value="142"/>
        </instance_attributes>
        <meta_attributes id="e50">
          <nvpair id="e51" name="remote-node" value="guest45"/>
        </meta_attributes>
      </primitive>
      <primitive id="svc-56" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="e57">
          <nvpair id="e58" name="passwd" value="123"/>
        </instance_attributes>
        <meta_attributes id="e59">
          <nvpair id="e60" name="failure-timeout" value="10min"/>
        </meta_attributes>
        <operations>
          <op id="e61" name="monitor" interval="20s" timeout="120s" record-pending="false"/>
          <op id="e62" name="start" interval="0s" timeout="20s" on-fail="block"/>
        </operations>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="guest45" uname="guest45" remote_node="true" in_ccm="true">
      <transient_attributes id="guest45"/>
      <lrm id="guest45">
        <lrm_resources>
          <lrm_resource id="Lock33" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="Lock33_last_0" operation_key="Lock33_start_0" operation="start" crm_feature_set="3.20.5" transition-key="197:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;197:4:0:0c0de000-0000-4000-8000-000000000001" on_node="guest45" call-id="197" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="034cc006f5919423e06a36738ff72829"/>
            <lrm_rsc_op id="Lock33_monitor_120000" operation_key="Lock33_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="198:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;198:2:0:0c0de000-0000-4000-8000-000000000001" on_node="guest45" call-id="198" rc-code="0" op-status="0" interval="120000" last-rc-change="1779910000" op-digest="184821f600a3cd921eaf2e35200f343d"/>
          </lrm_resource>
          <lrm_resource id="svc-56" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="svc-56_last_0" operation_key="svc-56_start_0" operation="start" crm_feature_set="3.20.5" transition-key="199:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;199:3:0:0c0de000-0000-4000-8000-000000000001" on_node="guest45" call-id="199" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="ac9fbb9345801e497da0b8e4f6fde99b"/>
            <lrm_rsc_op id="svc-56_monitor_20000" operation_key="svc-56_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="200:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;200:3:0:0c0de000-0000-4000-8000-000000000001" on_node="guest45" call-id="200" rc-code="0" op-status="0" interval="20000" last-rc-change="1779910000" op-digest="ab4544fe5fdb814aa21dea833f0a99e1"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="e213">
          <nvpair id="e216" name="fail-count-svc-56#start_0" value="2"/>
          <nvpair id="e217" name="last-failure-svc-56#start_0" value="1779994681"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="mail46" type="VirtualDomain" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="mail46_last_0" operation_key="mail46_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="218:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;218:8:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="218" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="90e5ebbc4144ad5a6a113b9bd68d4c96"/>
            <lrm_rsc_op id="mail46_last_failure_0" operation_key="mail46_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="219:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;219:3:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="219" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="90e5ebbc4144ad5a6a113b9bd68d4c96" op-secure-params=" passwd " op-secure-digest="d9e0828e476404439d1efefd2e9c1e5d"/>
            <lrm_rsc_op id="mail46_monitor_5000" operation_key="mail46_monitor_5000" operation="monitor" crm_feature_set="3.20.5" transition-key="220:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;220:7:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="220" rc-code="0" op-status="0" interval="5000" last-rc-change="1779910000" op-digest="535b84c5cd40d36ccd365fa82bff9ccd"/>
          </lrm_resource>
          <lrm_resource id="guest45" type="remote" class="ocf" provider="pacemaker" container="mail46">
            <lrm_rsc_op id="guest45_last_0" operation_key="guest45_start_0" operation="start" crm_feature_set="3.20.5" transition-key="221:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;221:4:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="221" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="guest45_monitor_30000" operation_key="guest45_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="222:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;222:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="222" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="02a5bcf940fc8d3239701acb11438d6a"/>
          </lrm_resource>
          <lrm_resource id="Lock33" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="Lock33_last_0" operation_key="Lock33_start_0" operation="start" crm_feature_set="3.20.5" transition-key="232:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;232:3:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="232" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="034cc006f5919423e06a36738ff72829"/>
            <lrm_rsc_op id="Lock33_monitor_120000" operation_key="Lock33_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="233:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;233:7:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="233" rc-code="0" op-status="0" interval="120000" last-rc-change="1779997500" op-digest="184821f600a3cd921eaf2e35200f343d"/>
          </lrm_resource>
          <lrm_resource id="svc-56" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="svc-56_last_0" operation_key="svc-56_start_0" operation="start" crm_feature_set="3.20.5" transition-key="234:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:5;234:5:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="234" rc-code="5" op-status="0" interval="0" last-rc-change="1779994681"/>
            <lrm_rsc_op id="svc-56_last_failure_0" operation_key="svc-56_start_0" operation="start" crm_feature_set="3.20.5" transition-key="235:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:5;235:2:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="235" rc-code="5" op-status="0" interval="0" last-rc-change="1779994681"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
