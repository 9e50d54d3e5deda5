<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="e108">
        <nvpair id="e110" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="4" uname="node4"/>
    </nodes>
    <resources>
      <clone id="cl-52">
        <meta_attributes id="e53">
          <nvpair id="e54" name="promotable" value="true"/>
        </meta_attributes>
        <group id="grp55">
          <meta_attributes id="e56">
            <nvpair id="e57" name="failure-timeout" value="60"/>
          </meta_attributes>
          <primitive id="web58" class="ocf" provider="linbit" type="drbd">
            <operations>
              <op id="e59" name="monitor" interval="5s" timeout="30"/>
              <op id="e60" name="start" interval="0s" timeout="20s"/>
            </operations>
          </primitive>
        </group>
      </clone>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="4" uname="node4" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="4">
        <instance_attributes id="e154">
          <nvpair id="e158" name="master-web58" value="5"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="4">
        <lrm_resources>
          <lrm_resource id="web58" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="web58_last_0" operation_key="web58_start_0" operation="start" crm_feature_set="3.20.5" transition-key="168:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;168:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node4" call-id="168" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="web58_last_failure_0" operation_key="web58_monitor_5000" operation="monitor" crm_feature_set="3.20.5" transition-key="169:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="2:1;169:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node4" call-id="169" rc-code="1" op-status="2" interval="5000" last-rc-change="1779997770"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
