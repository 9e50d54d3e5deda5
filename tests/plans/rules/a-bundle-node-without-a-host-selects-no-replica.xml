<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="40856d10-0000-4000-8000-000000000002">
  <configuration>
    <crm_config>
      <cluster_property_set id="e81"/>
    </crm_config>
    <nodes>
      <node id="78c2b5d6-0000-4000-8000-000000000001" uname="node2" score="-1000"/>
    </nodes>
    <resources>
      <clone id="cl-1">
        <group id="grp8">
          <primitive id="R_22" class="ocf" provider="linbit" type="drbd">
            <instance_attributes id="e23">
              <nvpair id="e24" name="port" value="27"/>
            </instance_attributes>
          </primitive>
        </group>
      </clone>
      <primitive id="mail54" class="ocf" provider="heartbeat" type="apache">
        <instance_attributes id="e55">
          <nvpair id="e56" name="state" value="47"/>
        </instance_attributes>
      </primitive>
      <bundle id="bundle64">
        <podman image="img:1" replicas="2"/>
        <network control-port="3200"/>
        <storage>
          <storage-mapping id="e70" source-dir="/srv/www" target-dir="/var/www"/>
        </storage>
        <primitive id="mail71" class="ocf" provider="heartbeat" type="IPaddr2"/>
      </bundle>
    </resources>
    <constraints>
      <rsc_colocation id="e88" score="INFINITY">
        <resource_set id="e89" sequential="false">
          <resource_ref id="cl-1"/>
        </resource_set>
        <resource_set id="e90">
          <resource_ref id="mail54"/>
          <resource_ref id="bundle64"/>
        </resource_set>
      </rsc_colocation>
      <rsc_location id="e103" rsc="cl-1" node="bundle64-1" score="100"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="bundle64-1" uname="bundle64-1" remote_node="true" in_ccm="false" node_fenced="0"/>
    <node_state id="bundle64-0" uname="bundle64-0" remote_node="true" in_ccm="true" node_fenced="0">
      <transient_attributes id="bundle64-0"/>
      <lrm id="bundle64-0">
        <lrm_resources>
          <lrm_resource id="mail71" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="mail71_last_0" operation_key="mail71_start_0" operation="start" crm_feature_set="3.20.5" transition-key="125:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;125:4:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle64-0" call-id="125" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="mail71_monitor_5000" operation_key="mail71_monitor_5000" operation="monitor" crm_feature_set="3.20.5" transition-key="126:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;126:5:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle64-0" call-id="126" rc-code="0" op-status="0" interval="5000" last-rc-change="1779992000" op-digest="0e121d086272acfe9236910e5fe2e8cd"/>
          </lrm_resource>
          <lrm_resource id="gone1" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="gone1_last_0" operation_key="gone1_start_0" operation="start" crm_feature_set="3.20.5" transition-key="127:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;127:4:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle64-0" call-id="127" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000"/>
            <lrm_rsc_op id="gone1_monitor_10000" operation_key="gone1_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="128:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;128:6:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle64-0" call-id="128" rc-code="0" op-status="0" interval="10000" last-rc-change="1779980000"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="78c2b5d6-0000-4000-8000-000000000001" uname="node2" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="78c2b5d6-0000-4000-8000-000000000001"/>
      <lrm id="78c2b5d6-0000-4000-8000-000000000001">
        <lrm_resources>
          <lrm_resource id="bundle64-podman-0" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle64-podman-0_last_0" operation_key="bundle64-podman-0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="131:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;131:5:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="131" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="48dc78fd91f9ec403b7593c5cc01c7a0"/>
          </lrm_resource>
          <lrm_resource id="bundle64-0" type="remote" class="ocf" provider="pacemaker" container="bundle64-podman-0">
            <lrm_rsc_op id="bundle64-0_last_0" operation_key="bundle64-0_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="132:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;132:5:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="132" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="180a68db484004cf9e3a606d61be4336"/>
          </lrm_resource>
          <lrm_resource id="bundle64-podman-1" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle64-podman-1_last_0" operation_key="bundle64-podman-1_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="133:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;133:5:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="133" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="e50f27dc4544581e0e61fc8d8560c7c6"/>
          </lrm_resource>
          <lrm_resource id="bundle64-1" type="remote" class="ocf" provider="pacemaker" container="bundle64-podman-1">
            <lrm_rsc_op id="bundle64-1_last_0" operation_key="bundle64-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="134:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;134:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="134" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="180a68db484004cf9e3a606d61be4336"/>
          </lrm_resource>
          <lrm_resource id="R_22" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="R_22_last_0" operation_key="R_22_start_0" operation="start" crm_feature_set="3.20.5" transition-key="136:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;136:4:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="136" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-force-restart=" port " op-digest="fd0396a182fca99bf766f9f0e989d0bf" op-restart-digest="157d631fe685bb6709f9d58207db3de9"/>
            <lrm_rsc_op id="R_22_monitor_20000" operation_key="R_22_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="137:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;137:3:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="137" rc-code="0" op-status="0" interval="20000" last-rc-change="1779992000" op-digest="92c926e2cc4527af240153557cc4bc87"/>
          </lrm_resource>
          <lrm_resource id="mail54" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="mail54_last_0" operation_key="mail54_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="140:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;140:6:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="140" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="eb4e6cfb1a57b27f3f71dc1574e766c2"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
