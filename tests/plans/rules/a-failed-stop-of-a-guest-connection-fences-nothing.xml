<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="e94">
        <nvpair id="e96" name="fencing-enabled" value="false"/>
        <nvpair id="e98" name="node-health-strategy" value="only-green"/>
      </cluster_property_set>
      <cluster_property_set id="e105" score="-5">
        <rule id="e101" boolean-op="or">
          <date_expression id="e102" operation="in_range" start="20260525T202625Z">
            <duration id="e103" days="52"/>
          </date_expression>
          <date_expression id="e104" operation="gt" start="2026-145"/>
        </rule>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="2" uname="node2">
        <instance_attributes id="e111">
          <nvpair id="e112" name="#health-disk" value="yellow"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="app53" class="ocf" provider="heartbeat" type="VirtualDomain">
        <meta_attributes id="e54">
          <nvpair id="e55" name="remote-node" value="guest52"/>
        </meta_attributes>
      </primitive>
    </resources>
    <constraints/>
    <tags>
      <tag id="tag92">
        <obj_ref id="app53"/>
      </tag>
    </tags>
  </configuration>
  <status>
    <node_state id="guest52" uname="guest52" remote_node="true" in_ccm="true">
      <transient_attributes id="guest52"/>
      <lrm id="guest52">
        <lrm_resources/>
      </lrm>
    </node_state>
    <node_state id="2" uname="node2" in_ccm="1779910000" crmd="1779910000" join="member" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="app53" type="VirtualDomain" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="app53_last_0" operation_key="app53_start_0" operation="start" crm_feature_set="3.20.5" transition-key="267:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;267:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="267" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="app53_monitor_5000" operation_key="app53_monitor_5000" operation="monitor" crm_feature_set="3.20.5" transition-key="268:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;268:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="268" rc-code="0" op-status="0" interval="5000" last-rc-change="1779980000" op-digest="c2a712efd2293923763d9f0b4c6bad17"/>
          </lrm_resource>
          <lrm_resource id="guest52" type="remote" class="ocf" provider="pacemaker" container="app53">
            <lrm_rsc_op id="guest52_monitor_30000" operation_key="guest52_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="269:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;269:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="269" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="02a5bcf940fc8d3239701acb11438d6a"/>
            <lrm_rsc_op id="guest52_last_0" operation_key="guest52_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="270:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="4:1;270:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="270" rc-code="1" op-status="4" interval="0" last-rc-change="1779995270"/>
            <lrm_rsc_op id="guest52_last_failure_0" operation_key="guest52_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="271:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="4:1;271:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="271" rc-code="1" op-status="4" interval="0" last-rc-change="1779995270"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
