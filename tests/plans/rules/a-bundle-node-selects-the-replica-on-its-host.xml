<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="e56">
        <nvpair id="e59" name="symmetric-cluster" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="2" uname="node2"/>
      <node id="1" uname="node1"/>
      <node id="bundle6-1" uname="bundle6-1" type="remote"/>
    </nodes>
    <resources>
      <bundle id="bundle6">
        <docker image="img:1" replicas="2"/>
        <network control-port="3200"/>
        <storage>
          <storage-mapping id="e11" source-dir="/srv/www" target-dir="/var/www"/>
        </storage>
        <primitive id="svc-12" class="ocf" provider="custom" type="app">
          <instance_attributes id="e13">
            <nvpair id="e14" name="fake" value="58"/>
          </instance_attributes>
        </primitive>
      </bundle>
      <bundle id="bundle24">
        <podman image="img:1" replicas="4"/>
        <network ip-range-start="192.168.26.8" host-interface="eth0" host-netmask="24">
          <port-mapping id="e27" port="80"/>
        </network>
        <storage>
          <storage-mapping id="e28" source-dir-root="/srv/www" target-dir="/var/www"/>
        </storage>
      </bundle>
      <primitive id="st-52" class="stonith" type="fence_xvm">
        <instance_attributes id="e53">
          <nvpair id="e54" name="pcmk_host_list" value="node1 node2 node3"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation id="e61" score="INFINITY">
        <resource_set id="e62">
          <resource_ref id="bundle6"/>
          <resource_ref id="bundle24"/>
        </resource_set>
      </rsc_colocation>
      <rsc_location id="e79" rsc="bundle6" node="bundle6-0" score="100"/>
      <rsc_location id="e84" rsc="bundle24" node="bundle6-1" score="10"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="bundle6-1" uname="bundle6-1" remote_node="true" in_ccm="true">
      <transient_attributes id="bundle6-1"/>
      <lrm id="bundle6-1">
        <lrm_resources>
          <lrm_resource id="svc-12" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="svc-12_last_0" operation_key="svc-12_start_0" operation="start" crm_feature_set="3.20.5" transition-key="90:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;90:8:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle6-1" call-id="90" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="aeb4625118132d80b2643db6519c9fad"/>
            <lrm_rsc_op id="svc-12_monitor_30000" operation_key="svc-12_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="91:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;91:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle6-1" call-id="91" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="10a8bcde8843e5d35ed840e3c7de5f4d"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="1" uname="node1" in_ccm="1779910000" crmd="1779910000" join="member" expected="member">
      <transient_attributes id="1"/>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="bundle6-docker-0" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle6-docker-0_last_failure_0" operation_key="bundle6-docker-0_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="100:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:6;100:7:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="100" rc-code="6" op-status="0" interval="60000" last-rc-change="1779999050"/>
            <lrm_rsc_op id="bundle6-docker-0_last_0" operation_key="bundle6-docker-0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="101:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;101:3:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="101" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="799befa0cfec57dbcb43f1af3423ab04"/>
            <lrm_rsc_op id="bundle6-docker-0_monitor_60000" operation_key="bundle6-docker-0_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="102:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;102:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="102" rc-code="0" op-status="0" interval="60000" last-rc-change="1779992000" op-digest="a7b7d3c07f3393dfc726913eea2e3c0a"/>
          </lrm_resource>
          <lrm_resource id="bundle6-0" type="remote" class="ocf" provider="pacemaker" container="bundle6-docker-0">
            <lrm_rsc_op id="bundle6-0_last_0" operation_key="bundle6-0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="103:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;103:5:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="103" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="4b4450921da478a80e915adbf2fbb1e5"/>
            <lrm_rsc_op id="bundle6-0_monitor_30000" operation_key="bundle6-0_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="104:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;104:6:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="104" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="7bc4c8ad6ae0095a153fbc9375350f6b"/>
          </lrm_resource>
          <lrm_resource id="bundle6-docker-1" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle6-docker-1_last_0" operation_key="bundle6-docker-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="105:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;105:8:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="105" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="e27427d622f53bf138cb9d3433d17497"/>
          </lrm_resource>
          <lrm_resource id="bundle6-1" type="remote" class="ocf" provider="pacemaker" container="bundle6-docker-1">
            <lrm_rsc_op id="bundle6-1_last_0" operation_key="bundle6-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="106:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;106:8:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="106" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="48d2d15a71fceefc42b039b2504a8e6f"/>
          </lrm_resource>
          <lrm_resource id="bundle24-podman-2" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-podman-2_last_0" operation_key="bundle24-podman-2_start_0" operation="start" crm_feature_set="3.20.5" transition-key="110:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;110:8:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="110" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="615ede02def2c40944e9efe3758ebfc0"/>
          </lrm_resource>
          <lrm_resource id="bundle24-podman-0" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-podman-0_last_0" operation_key="bundle24-podman-0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="111:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;111:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="111" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="e83f2635f9a45f3121fe0dc9d9ac5498"/>
          </lrm_resource>
          <lrm_resource id="bundle24-ip-192.168.26.8" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-ip-192.168.26.8_last_0" operation_key="bundle24-ip-192.168.26.8_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="112:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;112:5:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="112" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="30452acaa1a15f82765009a6027b4aae"/>
          </lrm_resource>
          <lrm_resource id="bundle24-podman-1" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-podman-1_last_0" operation_key="bundle24-podman-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="113:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;113:5:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="113" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="e2c6fe25b8785c952492f2b3d4bbcd56"/>
          </lrm_resource>
          <lrm_resource id="bundle24-ip-192.168.26.9" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-ip-192.168.26.9_last_0" operation_key="bundle24-ip-192.168.26.9_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="114:7:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;114:7:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="114" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="28944493ad35f4c34c21df9901cd1f84"/>
          </lrm_resource>
          <lrm_resource id="bundle24-ip-192.168.26.10" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-ip-192.168.26.10_last_0" operation_key="bundle24-ip-192.168.26.10_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="115:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;115:3:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="115" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="28c6e1a812d67e46a331211c49ea1770"/>
          </lrm_resource>
          <lrm_resource id="bundle24-podman-3" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-podman-3_last_0" operation_key="bundle24-podman-3_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="116:2:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;116:2:7:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="116" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="48e0a0d3634cbc9bc12c2b5911fdab56"/>
          </lrm_resource>
          <lrm_resource id="bundle24-ip-192.168.26.11" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-ip-192.168.26.11_last_0" operation_key="bundle24-ip-192.168.26.11_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="117:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;117:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="117" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="0fa4458a5c521c1be3c46ccdeea9b56f"/>
          </lrm_resource>
          <lrm_resource id="st-52" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="st-52_last_failure_0" operation_key="st-52_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="122:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="4:7;122:4:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="122" rc-code="7" op-status="4" interval="60000" last-rc-change="1779993152"/>
            <lrm_rsc_op id="st-52_last_0" operation_key="st-52_start_0" operation="start" crm_feature_set="3.20.5" transition-key="123:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;123:2:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="123" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f551693977f94a4fa8883fb70e439592"/>
            <lrm_rsc_op id="st-52_monitor_60000" operation_key="st-52_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="124:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;124:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node1" call-id="124" rc-code="0" op-status="0" interval="60000" last-rc-change="1779992000" op-digest="2ac79f5c1fa159101efcae3b600353a2"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="bundle6-0" uname="bundle6-0" remote_node="true" in_ccm="true" node_fenced="0">
      <transient_attributes id="bundle6-0"/>
      <lrm id="bundle6-0">
        <lrm_resources>
          <lrm_resource id="svc-12" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="svc-12_last_0" operation_key="svc-12_start_0" operation="start" crm_feature_set="3.20.5" transition-key="126:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;126:5:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle6-0" call-id="126" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="aeb4625118132d80b2643db6519c9fad"/>
            <lrm_rsc_op id="svc-12_monitor_30000" operation_key="svc-12_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="127:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;127:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle6-0" call-id="127" rc-code="0" op-status="0" interval="30000" last-rc-change="1779997500" op-digest="10a8bcde8843e5d35ed840e3c7de5f4d"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="node2" in_ccm="1779910000" crmd="1779910000" join="member" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="bundle6-docker-0" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle6-docker-0_last_0" operation_key="bundle6-docker-0_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="133:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;133:6:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="133" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="799befa0cfec57dbcb43f1af3423ab04"/>
          </lrm_resource>
          <lrm_resource id="bundle6-0" type="remote" class="ocf" provider="pacemaker" container="bundle6-docker-0">
            <lrm_rsc_op id="bundle6-0_last_0" operation_key="bundle6-0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="134:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;134:8:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="134" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="180a68db484004cf9e3a606d61be4336"/>
          </lrm_resource>
          <lrm_resource id="bundle6-docker-1" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle6-docker-1_last_0" operation_key="bundle6-docker-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="135:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;135:6:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="135" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="e27427d622f53bf138cb9d3433d17497"/>
          </lrm_resource>
          <lrm_resource id="bundle6-1" type="remote" class="ocf" provider="pacemaker" container="bundle6-docker-1">
            <lrm_rsc_op id="bundle6-1_last_0" operation_key="bundle6-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="136:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;136:8:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="136" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="180a68db484004cf9e3a606d61be4336"/>
          </lrm_resource>
          <lrm_resource id="bundle24-podman-1" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-podman-1_last_0" operation_key="bundle24-podman-1_start_0" operation="start" crm_feature_set="3.20.5" transition-key="138:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;138:6:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="138" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="e2c6fe25b8785c952492f2b3d4bbcd56"/>
            <lrm_rsc_op id="bundle24-podman-1_monitor_60000" operation_key="bundle24-podman-1_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="139:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;139:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="139" rc-code="0" op-status="0" interval="60000" last-rc-change="1779997500" op-digest="5d84f4cd428349860dddb07e9322c9cf"/>
          </lrm_resource>
          <lrm_resource id="bundle24-ip-192.168.26.9" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-ip-192.168.26.9_last_0" operation_key="bundle24-ip-192.168.26.9_start_0" operation="start" crm_feature_set="3.20.5" transition-key="140:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;140:7:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="140" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="28944493ad35f4c34c21df9901cd1f84"/>
            <lrm_rsc_op id="bundle24-ip-192.168.26.9_monitor_60000" operation_key="bundle24-ip-192.168.26.9_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="141:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;141:4:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="141" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="528ca2d223bbce312d14ac989e06f719"/>
          </lrm_resource>
          <lrm_resource id="bundle24-podman-0" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-podman-0_last_0" operation_key="bundle24-podman-0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="142:4:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;142:4:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="142" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="e83f2635f9a45f3121fe0dc9d9ac5498"/>
          </lrm_resource>
          <lrm_resource id="bundle24-ip-192.168.26.8" type="Former" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-ip-192.168.26.8_last_0" operation_key="bundle24-ip-192.168.26.8_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="143:2:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;143:2:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="143" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="30452acaa1a15f82765009a6027b4aae"/>
          </lrm_resource>
          <lrm_resource id="bundle24-podman-2" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-podman-2_last_0" operation_key="bundle24-podman-2_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="144:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;144:8:0:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="144" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="615ede02def2c40944e9efe3758ebfc0"/>
          </lrm_resource>
          <lrm_resource id="bundle24-ip-192.168.26.10" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-ip-192.168.26.10_last_0" operation_key="bundle24-ip-192.168.26.10_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="145:2:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;145:2:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="145" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="28c6e1a812d67e46a331211c49ea1770"/>
          </lrm_resource>
          <lrm_resource id="bundle24-podman-3" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-podman-3_last_0" operation_key="bundle24-podman-3_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="146:4:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;146:4:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="146" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="48e0a0d3634cbc9bc12c2b5911fdab56"/>
          </lrm_resource>
          <lrm_resource id="bundle24-ip-192.168.26.11" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle24-ip-192.168.26.11_last_0" operation_key="bundle24-ip-192.168.26.11_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="147:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;147:5:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="147" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="0fa4458a5c521c1be3c46ccdeea9b56f"/>
          </lrm_resource>
          <lrm_resource id="st-52" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="st-52_last_0" operation_key="st-52_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="153:7:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;153:7:7:0c0de000-0000-4000-8000-000000000001" on_node="node2" call-id="153" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f551693977f94a4fa8883fb70e439592"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
