<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="2">
  <configuration>
    <crm_config>
      <cluster_property_set id="e40"/>
      <cluster_property_set id="e46" score="10">
        <rule id="e44" boolean-op="or">
          <date_expression id="e45" operation="lt" end="2026-145"/>
        </rule>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="4" uname="delta"/>
    </nodes>
    <resources>
      <bundle id="bundle25">
        <podman image="img:1" replicas="1" promoted-max="1"/>
        <network control-port="3200"/>
        <primitive id="R_26" class="ocf" provider="pacemaker" type="Stateful">
          <instance_attributes id="e27">
            <nvpair id="e28" name="passwd" value="15"/>
            <nvpair id="e29" name="port" value="120"/>
          </instance_attributes>
        </primitive>
      </bundle>
      <primitive id="st-39" class="stonith" type="fence_xvm"/>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="bundle25-0" uname="bundle25-0" remote_node="true" in_ccm="true" node_fenced="0">
      <transient_attributes id="bundle25-0"/>
      <lrm id="bundle25-0">
        <lrm_resources>
          <lrm_resource id="R_26" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_26_last_0" operation_key="R_26_promote_0" operation="promote" crm_feature_set="3.20.5" transition-key="76:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;76:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle25-0" call-id="76" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="e821905528784b220464fa72bb55fda6"/>
            <lrm_rsc_op id="R_26_monitor_8000" operation_key="R_26_monitor_8000" operation="monitor" crm_feature_set="3.20.5" transition-key="77:1:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;77:1:8:0c0de000-0000-4000-8000-000000000001" on_node="bundle25-0" call-id="77" rc-code="8" op-status="0" interval="8000" last-rc-change="1779980000" op-digest="a83cc988dfe0d2c414726c14167908f7" op-secure-params=" passwd " op-secure-digest="08992700376ad307e3c2389130b53405"/>
          </lrm_resource>
          <lrm_resource id="gone3" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="gone3_last_0" operation_key="gone3_start_0" operation="start" crm_feature_set="3.20.5" transition-key="78:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;78:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle25-0" call-id="78" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000"/>
            <lrm_rsc_op id="gone3_monitor_10000" operation_key="gone3_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="79:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;79:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle25-0" call-id="79" rc-code="0" op-status="0" interval="10000" last-rc-change="1779980000"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="4" uname="delta" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="4">
        <instance_attributes id="e102">
          <nvpair id="e103" name="standby" value="on"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="4">
        <lrm_resources>
          <lrm_resource id="bundle25-podman-0" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle25-podman-0_last_0" operation_key="bundle25-podman-0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="110:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;110:1:7:0c0de000-0000-4000-8000-000000000001" on_node="delta" call-id="110" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="920a2299ce658fc18be8053b45225884"/>
          </lrm_resource>
          <lrm_resource id="bundle25-0" type="remote" class="ocf" provider="pacemaker" container="bundle25-podman-0">
            <lrm_rsc_op id="bundle25-0_last_0" operation_key="bundle25-0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="111:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:1;111:1:0:0c0de000-0000-4000-8000-000000000001" on_node="delta" call-id="111" rc-code="1" op-status="0" interval="0" last-rc-change="1779995409" op-digest="0c5e4b6e1dc338a54e62527ef5c42d83"/>
            <lrm_rsc_op id="bundle25-0_last_failure_0" operation_key="bundle25-0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="112:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:1;112:1:0:0c0de000-0000-4000-8000-000000000001" on_node="delta" call-id="112" rc-code="1" op-status="0" interval="0" last-rc-change="1779995409" op-digest="0c5e4b6e1dc338a54e62527ef5c42d83"/>
          </lrm_resource>
          <lrm_resource id="st-39" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="st-39_last_0" operation_key="st-39_start_0" operation="start" crm_feature_set="3.20.5" transition-key="114:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;114:1:0:0c0de000-0000-4000-8000-000000000001" on_node="delta" call-id="114" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
