<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="e106">
        <nvpair id="e108" name="stonith-enabled" value="false"/>
        <nvpair id="e110" name="stop-orphan-resources" value="false"/>
        <nvpair id="e112" name="placement-strategy" value="balanced"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="3" uname="host3.example" type="member"/>
    </nodes>
    <resources>
      <clone id="cl-64">
        <meta_attributes id="e65">
          <nvpair id="e68" name="clone-node-max" value="2"/>
        </meta_attributes>
        <group id="grp69">
          <primitive id="Lock70" class="ocf" provider="heartbeat" type="IPaddr2">
            <instance_attributes id="e71">
              <nvpair id="e72" name="fake" value="146"/>
              <nvpair id="e73" name="passwd" value="112"/>
            </instance_attributes>
          </primitive>
          <primitive id="mail94" class="ocf" provider="custom" type="app">
            <instance_attributes id="e95">
              <nvpair id="e96" name="fake" value="89"/>
            </instance_attributes>
            <utilization id="e97">
              <nvpair id="e98" name="cpu" value="2"/>
            </utilization>
          </primitive>
        </group>
      </clone>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="3" uname="host3.example" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="3">
        <instance_attributes id="e230">
          <nvpair id="e234" name="fail-count-mail94:4#monitor_10000" value="INFINITY"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="Lock70:0" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="Lock70:0_last_0" operation_key="Lock70:0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="259:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;259:5:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="259" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="7683e7fd1dfba5839d930b26ba05904b"/>
            <lrm_rsc_op id="Lock70:0_monitor_20000" operation_key="Lock70:0_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="260:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;260:7:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="260" rc-code="0" op-status="0" interval="20000" last-rc-change="1779997500" op-digest="c8927273eea2778a96baa8d178893b35" op-secure-params=" passwd " op-secure-digest="4651d7d7bda51d4a646e63d7929ccd79"/>
          </lrm_resource>
          <lrm_resource id="mail94:0" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="mail94:0_last_0" operation_key="mail94:0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="263:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;263:5:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="263" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="94085dd64ca14225faa6ca8ba98d27e5"/>
            <lrm_rsc_op id="mail94:0_monitor_120000" operation_key="mail94:0_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="264:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;264:7:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="264" rc-code="0" op-status="0" interval="120000" last-rc-change="1779992000" op-digest="0158007c5efecb8308ee1ad6b660abe6"/>
          </lrm_resource>
          <lrm_resource id="Lock70:1" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="Lock70:1_last_0" operation_key="Lock70:1_start_0" operation="start" crm_feature_set="3.20.5" transition-key="265:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;265:3:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="265" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="7683e7fd1dfba5839d930b26ba05904b"/>
            <lrm_rsc_op id="Lock70:1_monitor_20000" operation_key="Lock70:1_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="266:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;266:8:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="266" rc-code="0" op-status="0" interval="20000" last-rc-change="1779980000" op-digest="c8927273eea2778a96baa8d178893b35"/>
          </lrm_resource>
          <lrm_resource id="mail94:1" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="mail94:1_last_0" operation_key="mail94:1_start_0" operation="start" crm_feature_set="3.20.5" transition-key="269:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;269:2:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="269" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="94085dd64ca14225faa6ca8ba98d27e5"/>
            <lrm_rsc_op id="mail94:1_monitor_120000" operation_key="mail94:1_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="270:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;270:8:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="270" rc-code="0" op-status="0" interval="120000" last-rc-change="1779992000" op-digest="0158007c5efecb8308ee1ad6b660abe6"/>
          </lrm_resource>
          <lrm_resource id="Lock70:2" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="Lock70:2_last_0" operation_key="Lock70:2_start_0" operation="start" crm_feature_set="3.20.5" transition-key="271:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;271:4:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="271" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="7683e7fd1dfba5839d930b26ba05904b"/>
            <lrm_rsc_op id="Lock70:2_monitor_20000" operation_key="Lock70:2_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="272:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;272:2:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="272" rc-code="0" op-status="0" interval="20000" last-rc-change="1779980000" op-digest="c8927273eea2778a96baa8d178893b35"/>
          </lrm_resource>
          <lrm_resource id="mail94:2" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="mail94:2_last_0" operation_key="mail94:2_start_0" operation="start" crm_feature_set="3.20.5" transition-key="275:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;275:8:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="275" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="94085dd64ca14225faa6ca8ba98d27e5"/>
            <lrm_rsc_op id="mail94:2_monitor_120000" operation_key="mail94:2_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="276:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;276:3:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="276" rc-code="0" op-status="0" interval="120000" last-rc-change="1779910000" op-digest="0158007c5efecb8308ee1ad6b660abe6"/>
          </lrm_resource>
          <lrm_resource id="Lock70:4" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="Lock70:4_last_0" operation_key="Lock70:4_start_0" operation="start" crm_feature_set="3.20.5" transition-key="277:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;277:5:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="277" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="7683e7fd1dfba5839d930b26ba05904b"/>
            <lrm_rsc_op id="Lock70:4_monitor_20000" operation_key="Lock70:4_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="278:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;278:3:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="278" rc-code="0" op-status="0" interval="20000" last-rc-change="1779992000" op-digest="c8927273eea2778a96baa8d178893b35" op-secure-params=" passwd " op-secure-digest="4651d7d7bda51d4a646e63d7929ccd79"/>
          </lrm_resource>
          <lrm_resource id="mail94:4" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="mail94:4_last_0" operation_key="mail94:4_start_0" operation="start" crm_feature_set="3.20.5" transition-key="281:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;281:2:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="281" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="94085dd64ca14225faa6ca8ba98d27e5"/>
            <lrm_rsc_op id="mail94:4_last_failure_0" operation_key="mail94:4_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="282:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:2;282:4:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="282" rc-code="2" op-status="0" interval="10000" last-rc-change="1779997532"/>
          </lrm_resource>
          <lrm_resource id="Lock70:6" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="Lock70:6_last_0" operation_key="Lock70:6_start_0" operation="start" crm_feature_set="3.20.5" transition-key="283:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;283:5:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="283" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="7683e7fd1dfba5839d930b26ba05904b" op-secure-params=" passwd " op-secure-digest="4651d7d7bda51d4a646e63d7929ccd79"/>
            <lrm_rsc_op id="Lock70:6_monitor_20000" operation_key="Lock70:6_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="284:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;284:4:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="284" rc-code="0" op-status="0" interval="20000" last-rc-change="1779980000" op-digest="c8927273eea2778a96baa8d178893b35"/>
          </lrm_resource>
          <lrm_resource id="mail94:6" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="mail94:6_last_0" operation_key="mail94:6_start_0" operation="start" crm_feature_set="3.20.5" transition-key="287:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;287:1:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="287" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="94085dd64ca14225faa6ca8ba98d27e5"/>
            <lrm_rsc_op id="mail94:6_monitor_120000" operation_key="mail94:6_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="288:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;288:2:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="288" rc-code="0" op-status="0" interval="120000" last-rc-change="1779910000" op-digest="0158007c5efecb8308ee1ad6b660abe6"/>
          </lrm_resource>
          <lrm_resource id="Lock70:3" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="Lock70:3_last_0" operation_key="Lock70:3_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="289:4:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;289:4:7:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="289" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="7683e7fd1dfba5839d930b26ba05904b"/>
          </lrm_resource>
          <lrm_resource id="mail94:3" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="mail94:3_last_0" operation_key="mail94:3_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="291:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;291:1:7:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="291" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="94085dd64ca14225faa6ca8ba98d27e5"/>
            <lrm_rsc_op id="mail94:3_monitor_47000" operation_key="mail94:3_monitor_47000" operation="monitor" crm_feature_set="3.20.5" transition-key="292:4:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;292:4:7:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="292" rc-code="7" op-status="0" interval="47000" last-rc-change="1779992000" op-digest="5506f254ba4b5e2b4e7cdf491ff25f6f"/>
          </lrm_resource>
          <lrm_resource id="Lock70:5" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="Lock70:5_last_0" operation_key="Lock70:5_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="293:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;293:5:7:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="293" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="7683e7fd1dfba5839d930b26ba05904b"/>
          </lrm_resource>
          <lrm_resource id="mail94:5" type="app" class="ocf" provider="custom">
            <lrm_rsc_op id="mail94:5_last_0" operation_key="mail94:5_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="295:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;295:5:0:0c0de000-0000-4000-8000-000000000001" on_node="host3.example" call-id="295" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="94085dd64ca14225faa6ca8ba98d27e5"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
