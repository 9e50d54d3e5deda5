<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="11d4181b-0000-4000-8000-000000000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="e54">
        <nvpair id="e56" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="11d4181b-0000-4000-8000-000000000000" uname="node1"/>
    </nodes>
    <resources>
      <bundle id="bundle11">
        <podman image="img:1" replicas="1"/>
        <network ip-range-start="192.168.13.8" host-interface="eth0" host-netmask="24">
          <port-mapping id="e14" port="80"/>
        </network>
        <primitive id="web15" class="ocf" provider="pacemaker" type="Dummy">
          <instance_attributes id="e16">
            <nvpair id="e17" name="fake" value="193"/>
            <nvpair id="e18" name="passwd" value="27"/>
          </instance_attributes>
        </primitive>
      </bundle>
      <clone id="cl-27">
        <primitive id="mail32" class="ocf" provider="pacemaker" type="Stateful">
          <instance_attributes id="e33">
            <nvpair id="e34" name="fake" value="41"/>
            <nvpair id="e35" name="passwd" value="198"/>
          </instance_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints>
      <rsc_colocation id="e68" score="100">
        <resource_set id="e69">
          <resource_ref id="bundle11"/>
          <resource_ref id="cl-27"/>
        </resource_set>
      </rsc_colocation>
    </constraints>
  </configuration>
  <status>
    <node_state id="11d4181b-0000-4000-8000-000000000000" uname="node1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="11d4181b-0000-4000-8000-000000000000"/>
      <lrm id="11d4181b-0000-4000-8000-000000000000">
        <lrm_resources>
          <lrm_resource id="bundle11-podman-0" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle11-podman-0_last_0" operation_key="bundle11-podman-0_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="94:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="2:1;94:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="94" rc-code="1" op-status="2" interval="0" last-rc-change="1779996865"/>
            <lrm_rsc_op id="bundle11-podman-0_last_failure_0" operation_key="bundle11-podman-0_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="95:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="2:1;95:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="95" rc-code="1" op-status="2" interval="0" last-rc-change="1779996865"/>
          </lrm_resource>
          <lrm_resource id="bundle11-ip-192.168.13.8" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle11-ip-192.168.13.8_monitor_60000" operation_key="bundle11-ip-192.168.13.8_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="96:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;96:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="96" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="8d3f1521baed367485c71e1d3dfeb2b9"/>
            <lrm_rsc_op id="bundle11-ip-192.168.13.8_last_0" operation_key="bundle11-ip-192.168.13.8_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="97:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="4:1;97:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="97" rc-code="1" op-status="4" interval="0" last-rc-change="1779996023"/>
            <lrm_rsc_op id="bundle11-ip-192.168.13.8_last_failure_0" operation_key="bundle11-ip-192.168.13.8_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="98:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="4:1;98:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="98" rc-code="1" op-status="4" interval="0" last-rc-change="1779996023"/>
          </lrm_resource>
          <lrm_resource id="bundle11-0" type="remote" class="ocf" provider="pacemaker" container="bundle11-podman-0">
            <lrm_rsc_op id="bundle11-0_monitor_30000" operation_key="bundle11-0_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="99:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;99:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="99" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="0ede367f8dcf162ed422c9dc1ea42edf"/>
            <lrm_rsc_op id="bundle11-0_last_0" operation_key="bundle11-0_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="100:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:2;100:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="100" rc-code="2" op-status="0" interval="0" last-rc-change="1779995294"/>
            <lrm_rsc_op id="bundle11-0_last_failure_0" operation_key="bundle11-0_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="101:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:2;101:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="101" rc-code="2" op-status="0" interval="0" last-rc-change="1779995294"/>
          </lrm_resource>
          <lrm_resource id="mail32" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="mail32_last_0" operation_key="mail32_promote_0" operation="promote" crm_feature_set="3.20.5" transition-key="102:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;102:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="102" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="8bf6e579d3906abca63fa5bfca93a2d6" op-secure-params=" passwd " op-secure-digest="2be4e3028499c0976c61eb93c4237f4d"/>
            <lrm_rsc_op id="mail32_monitor_8000" operation_key="mail32_monitor_8000" operation="monitor" crm_feature_set="3.20.5" transition-key="103:1:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;103:1:8:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="103" rc-code="8" op-status="0" interval="8000" last-rc-change="1779980000" op-digest="d3be929f7ba05a83fd000af53f3442fb" op-secure-params=" passwd " op-secure-digest="2be4e3028499c0976c61eb93c4237f4d"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="bundle11-0" uname="bundle11-0" remote_node="true" in_ccm="true" node_fenced="0">
      <transient_attributes id="bundle11-0"/>
      <lrm id="bundle11-0">
        <lrm_resources>
          <lrm_resource id="web15" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="web15_monitor_20000" operation_key="web15_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="108:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;108:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle11-0" call-id="108" rc-code="0" op-status="0" interval="20000" last-rc-change="1779980000" op-digest="39033b04120ab2117252959d67291cde"/>
            <lrm_rsc_op id="web15_last_0" operation_key="web15_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="109:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="2:2;109:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle11-0" call-id="109" rc-code="2" op-status="2" interval="0" last-rc-change="1779997148"/>
            <lrm_rsc_op id="web15_last_failure_0" operation_key="web15_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="110:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="2:2;110:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle11-0" call-id="110" rc-code="2" op-status="2" interval="0" last-rc-change="1779997148"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
