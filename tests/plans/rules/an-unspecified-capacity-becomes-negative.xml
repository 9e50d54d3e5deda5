<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="4">
  <configuration>
    <crm_config>
      <cluster_property_set id="e141">
        <nvpair id="e144" name="placement-strategy" value="balanced"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="2" uname="host2.example"/>
      <node id="3" uname="host3.example" type="member">
        <utilization id="e152">
          <nvpair id="e154" name="mem" value="2048"/>
        </utilization>
      </node>
    </nodes>
    <resources>
      <clone id="cl-1">
        <meta_attributes id="e2">
          <nvpair id="e6" name="is-managed" value="false"/>
        </meta_attributes>
        <primitive id="svc-7" class="ocf" provider="pacemaker" type="Stateful">
          <instance_attributes id="e8">
            <nvpair id="e9" name="fake" value="144"/>
            <nvpair id="e10" name="passwd" value="5"/>
            <nvpair id="e11" name="state" value="114"/>
          </instance_attributes>
          <utilization id="e14">
            <nvpair id="e16" name="mem" value="8192"/>
          </utilization>
        </primitive>
      </clone>
      <bundle id="bundle108">
        <docker image="img:1" replicas="1"/>
        <storage>
          <storage-mapping id="e111" source-dir-root="/srv/www" target-dir="/var/www"/>
        </storage>
      </bundle>
      <primitive id="st-135" class="stonith" type="fence_xvm">
        <instance_attributes id="e136">
          <nvpair id="e137" name="pcmk_host_list" value="host1.example host2.example host3.example host4.example"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="3" uname="host3.example" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="3"/>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="svc-7" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="svc-7_last_0" operation_key="svc-7_start_0" operation="start" crm_feature_set="3.16.2" transition-key="187:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;187:5:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="187" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="6d35380e72dfa1d6f4f614d0ac1870ad"/>
          </lrm_resource>
          <lrm_resource id="bundle108-docker-0" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle108-docker-0_last_0" operation_key="bundle108-docker-0_stop_0" operation="stop" crm_feature_set="3.16.2" transition-key="197:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;197:8:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="197" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="d084e72eea3afea2e8e2b724e3ed8c66"/>
          </lrm_resource>
          <lrm_resource id="st-135" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="st-135_last_0" operation_key="st-135_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="200:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;200:6:7:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="200" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="4ce827b203276790d3643bd5f168dfe8"/>
            <lrm_rsc_op id="st-135_last_failure_0" operation_key="st-135_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="201:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;201:1:7:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="201" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="4ce827b203276790d3643bd5f168dfe8"/>
            <lrm_rsc_op id="st-135_monitor_60000" operation_key="st-135_monitor_60000" operation="monitor" crm_feature_set="3.16.2" transition-key="202:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;202:4:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="202" rc-code="0" op-status="0" interval="60000" last-rc-change="1779910000" op-digest="321078426bcdb798382dfeb0c4389c81"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="host2.example" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="svc-7" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="svc-7_last_0" operation_key="svc-7_promote_0" operation="promote" crm_feature_set="3.16.2" transition-key="221:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;221:2:0:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="221" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="6d35380e72dfa1d6f4f614d0ac1870ad" op-secure-params=" passwd " op-secure-digest="bd08438741e0d5a37cb4f1459083303a"/>
            <lrm_rsc_op id="svc-7_monitor_8000" operation_key="svc-7_monitor_8000" operation="monitor" crm_feature_set="3.16.2" transition-key="222:6:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;222:6:8:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="222" rc-code="8" op-status="0" interval="8000" last-rc-change="1779910000" op-digest="dd93ccfba536b9406891f76c801b1223"/>
          </lrm_resource>
          <lrm_resource id="bundle108-docker-0" type="docker" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="bundle108-docker-0_last_0" operation_key="bundle108-docker-0_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="232:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;232:3:7:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="232" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="d084e72eea3afea2e8e2b724e3ed8c66"/>
          </lrm_resource>
          <lrm_resource id="st-135" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="st-135_last_0" operation_key="st-135_monitor_0" operation="monitor" crm_feature_set="3.16.2" transition-key="236:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;236:8:7:0c0de000-0000-4000-8000-000000000001" on_node="host2.example" call-id="236" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="4ce827b203276790d3643bd5f168dfe8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="A" granted="true" last-granted="1779996000" standby="true"/>
      <ticket_state id="B" granted="true" last-granted="1779996000" standby="false"/>
    </tickets>
  </status>
</cib>
