<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="0" execution-date="1780000000" dc-uuid="28d82c8d-0000-4000-8000-000000000003">
  <configuration>
    <crm_config>
      <cluster_property_set id="e76">
        <nvpair id="e78" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="70d52a74-0000-4000-8000-000000000001" uname="host9.example"/>
      <node id="150c0b8f-0000-4000-8000-000000000004" uname="host12.example"/>
      <node id="bundle61-2" uname="bundle61-2" type="remote"/>
    </nodes>
    <resources>
      <bundle id="bundle61">
        <podman image="img:1" replicas="3"/>
        <network control-port="3200"/>
        <primitive id="web65" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="e66">
            <nvpair id="e67" name="fake" value="165"/>
          </instance_attributes>
        </primitive>
      </bundle>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="150c0b8f-0000-4000-8000-000000000004" uname="host12.example" in_ccm="1779910000" crmd="1779910000" join="member" expected="member">
      <transient_attributes id="150c0b8f-0000-4000-8000-000000000004"/>
      <lrm id="150c0b8f-0000-4000-8000-000000000004">
        <lrm_resources>
          <lrm_resource id="bundle61-podman-0" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle61-podman-0_last_0" operation_key="bundle61-podman-0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="155:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;155:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host12.example" call-id="155" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="97cf2316e2b64b5718f36b50a896b661"/>
            <lrm_rsc_op id="bundle61-podman-0_monitor_60000" operation_key="bundle61-podman-0_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="156:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;156:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host12.example" call-id="156" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="f9e4651b944aae80172f25906bb7968b"/>
          </lrm_resource>
          <lrm_resource id="bundle61-0" type="remote" class="ocf" provider="pacemaker" container="bundle61-podman-0">
            <lrm_rsc_op id="bundle61-0_last_0" operation_key="bundle61-0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="157:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;157:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host12.example" call-id="157" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="15f4bb198718189ffeef0e2634dc604f"/>
            <lrm_rsc_op id="bundle61-0_monitor_30000" operation_key="bundle61-0_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="158:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;158:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host12.example" call-id="158" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="ec3132d5e81b8a56aba25aeadfa036e4"/>
          </lrm_resource>
          <lrm_resource id="bundle61-podman-1" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle61-podman-1_last_0" operation_key="bundle61-podman-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="159:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;159:1:7:0c0de000-0000-4000-8000-000000000001" on_node="host12.example" call-id="159" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="9275a81826ba32a79d37610da02dc54e"/>
          </lrm_resource>
          <lrm_resource id="bundle61-podman-2" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle61-podman-2_last_0" operation_key="bundle61-podman-2_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="161:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;161:1:7:0c0de000-0000-4000-8000-000000000001" on_node="host12.example" call-id="161" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="61a1a194a90c8e2510190a5b67217a3b"/>
          </lrm_resource>
          <lrm_resource id="bundle61-2" type="remote" class="ocf" provider="pacemaker" container="bundle61-podman-2">
            <lrm_rsc_op id="bundle61-2_last_0" operation_key="bundle61-2_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="162:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;162:1:7:0c0de000-0000-4000-8000-000000000001" on_node="host12.example" call-id="162" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="15f4bb198718189ffeef0e2634dc604f"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="70d52a74-0000-4000-8000-000000000001" uname="host9.example" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="70d52a74-0000-4000-8000-000000000001"/>
      <lrm id="70d52a74-0000-4000-8000-000000000001">
        <lrm_resources>
          <lrm_resource id="bundle61-podman-2" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle61-podman-2_last_0" operation_key="bundle61-podman-2_start_0" operation="start" crm_feature_set="3.20.5" transition-key="209:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;209:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host9.example" call-id="209" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="61a1a194a90c8e2510190a5b67217a3b"/>
            <lrm_rsc_op id="bundle61-podman-2_monitor_60000" operation_key="bundle61-podman-2_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="210:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;210:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host9.example" call-id="210" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="31b0c64417b849953efda2d7cb9d0c1d"/>
          </lrm_resource>
          <lrm_resource id="bundle61-2" type="remote" class="ocf" provider="pacemaker" container="bundle61-podman-2">
            <lrm_rsc_op id="bundle61-2_last_0" operation_key="bundle61-2_start_0" operation="start" crm_feature_set="3.20.5" transition-key="211:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;211:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host9.example" call-id="211" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="68935312b51a0a7a9b40296767b38e41"/>
            <lrm_rsc_op id="bundle61-2_monitor_30000" operation_key="bundle61-2_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="212:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;212:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host9.example" call-id="212" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="41e6643775f4a41a69d9faaf8230b6e3"/>
          </lrm_resource>
          <lrm_resource id="bundle61-podman-0" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle61-podman-0_last_0" operation_key="bundle61-podman-0_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="213:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;213:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host9.example" call-id="213" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="97cf2316e2b64b5718f36b50a896b661"/>
          </lrm_resource>
          <lrm_resource id="bundle61-podman-1" type="podman" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle61-podman-1_last_0" operation_key="bundle61-podman-1_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="214:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;214:1:7:0c0de000-0000-4000-8000-000000000001" on_node="host9.example" call-id="214" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="9275a81826ba32a79d37610da02dc54e"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="bundle61-2" uname="bundle61-2" remote_node="true" in_ccm="true">
      <transient_attributes id="bundle61-2"/>
      <lrm id="bundle61-2">
        <lrm_resources>
          <lrm_resource id="web65" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web65_last_0" operation_key="web65_start_0" operation="start" crm_feature_set="3.20.5" transition-key="221:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;221:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle61-2" call-id="221" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="35fa14ceb7eea3f0f465383e650cb927"/>
            <lrm_rsc_op id="web65_monitor_120000" operation_key="web65_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="222:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;222:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle61-2" call-id="222" rc-code="0" op-status="0" interval="120000" last-rc-change="1779980000" op-digest="1eddf5ffb99971c0d54af5adfb6f4b95"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="bundle61-0" uname="bundle61-0" remote_node="true" in_ccm="true">
      <transient_attributes id="bundle61-0"/>
      <lrm id="bundle61-0">
        <lrm_resources>
          <lrm_resource id="web65" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web65_last_0" operation_key="web65_start_0" operation="start" crm_feature_set="3.20.5" transition-key="251:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;251:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle61-0" call-id="251" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="35fa14ceb7eea3f0f465383e650cb927"/>
            <lrm_rsc_op id="web65_monitor_120000" operation_key="web65_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="252:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;252:1:0:0c0de000-0000-4000-8000-000000000001" on_node="bundle61-0" call-id="252" rc-code="0" op-status="0" interval="120000" last-rc-change="1779980000" op-digest="1eddf5ffb99971c0d54af5adfb6f4b95"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="A" granted="false" last-granted="1779996000" standby="false"/>
      <ticket_state id="B" granted="true" last-granted="1779996000" standby="false"/>
    </tickets>
  </status>
</cib>
