<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="e161">
        <nvpair id="e162" name="cluster-name" value="mixed"/>
        <nvpair id="e163" name="fencing-enabled" value="false"/>
        <nvpair id="e164" name="fencing-timeout" value="30s"/>
        <nvpair id="e165" name="concurrent-fencing" value="false"/>
        <nvpair id="e166" name="startup-fencing" value="true"/>
        <nvpair id="e167" name="shutdown-lock" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="3" uname="node10"/>
      <node id="1" uname="node8">
        <instance_attributes id="e168">
          <nvpair id="e169" name="maintenance" value="true"/>
        </instance_attributes>
      </node>
      <node id="2" uname="node9" score="-1000">
        <instance_attributes id="e170">
          <nvpair id="e171" name="maintenance" value="true"/>
        </instance_attributes>
      </node>
      <node id="4" uname="node11"/>
    </nodes>
    <resources>
      <group id="grp1">
        <primitive id="svc-2" class="ocf" provider="pacemaker" type="Dummy">
          <instance_attributes id="e3">
            <nvpair id="e4" name="state" value="183"/>
          </instance_attributes>
          <meta_attributes id="e5">
            <nvpair id="e6" name="allow-migrate" value="true"/>
          </meta_attributes>
          <operations>
            <op id="e7" name="monitor" interval="10s" timeout="40s"/>
          </operations>
        </primitive>
      </group>
      <clone id="cl-8">
        <meta_attributes id="e9">
          <nvpair id="e10" name="notify" value="true"/>
          <nvpair id="e11" name="promotable" value="true"/>
          <nvpair id="e12" name="promoted-max" value="3"/>
          <nvpair id="e13" name="is-managed" value="false"/>
        </meta_attributes>
        <primitive id="svc-14" class="ocf" provider="linbit" type="drbd">
          <instance_attributes id="e15">
            <nvpair id="e16" name="passwd" value="57"/>
          </instance_attributes>
          <meta_attributes id="e17">
            <nvpair id="e18" name="critical" value="false"/>
          </meta_attributes>
          <operations>
            <op id="e19" name="monitor" interval="5s" role="Unpromoted"/>
            <op id="e20" name="monitor" interval="8s" timeout="120s" role="Promoted">
              <instance_attributes id="e21">
                <nvpair id="e22" name="OCF_CHECK_LEVEL" value="10"/>
              </instance_attributes>
            </op>
            <op id="e23" name="start" interval="0s" timeout="30" enabled="false"/>
            <op id="e24" name="stop" interval="0s" timeout="40s"/>
          </operations>
        </primitive>
      </clone>
      <group id="grp25">
        <meta_attributes id="e26">
          <nvpair id="e27" name="is-managed" value="false"/>
          <nvpair id="e28" name="priority" value="1"/>
        </meta_attributes>
        <primitive id="fs29" class="service" type="cron">
          <meta_attributes id="e30">
            <nvpair id="e31" name="allow-migrate" value="true"/>
          </meta_attributes>
          <operations>
            <op id="e32" name="monitor" interval="60s" timeout="120s">
              <instance_attributes id="e33">
                <nvpair id="e34" name="fake" value="6"/>
              </instance_attributes>
            </op>
            <op id="e35" name="monitor" interval="181s" timeout="20s">
              <meta_attributes id="e36">
                <nvpair id="e37" name="timeout" value="25s"/>
              </meta_attributes>
            </op>
            <op id="e38" name="stop" interval="0s" timeout="20s">
              <meta_attributes id="e39">
                <nvpair id="e40" name="timeout" value="25s"/>
              </meta_attributes>
            </op>
          </operations>
        </primitive>
      </group>
      <group id="grp41">
        <primitive id="ip-42" class="lsb" type="exim">
          <meta_attributes id="e43">
            <nvpair id="e44" name="priority" value="0"/>
          </meta_attributes>
          <operations>
            <op id="e45" name="monitor" interval="91s" timeout="20s"/>
            <op id="e46" name="stop" interval="0s" timeout="120s" interval-origin="2026-01-01T02:00:07Z"/>
          </operations>
        </primitive>
        <primitive id="mail47" class="lsb" type="exim">
          <meta_attributes id="e48">
            <nvpair id="e49" name="allow-migrate" value="true"/>
            <nvpair id="e50" name="critical" value="false"/>
          </meta_attributes>
          <operations>
            <op id="e51" name="stop" interval="0s" timeout="30" interval-origin="2026-01-01T02:00:07Z"/>
          </operations>
        </primitive>
        <primitive id="svc-52" class="service" type="cron">
          <operations>
            <op id="e53" name="monitor" interval="30s" timeout="20s"/>
            <op id="e54" name="start" interval="0s" timeout="40s"/>
            <op id="e55" name="stop" interval="0s" timeout="20s"/>
          </operations>
        </primitive>
        <primitive id="svc-56" class="ocf" provider="heartbeat" type="apache">
          <instance_attributes id="e57">
            <nvpair id="e58" name="port" value="16"/>
            <nvpair id="e59" name="state" value="100"/>
          </instance_attributes>
          <meta_attributes id="e60">
            <nvpair id="e61" name="allow-migrate" value="true"/>
            <nvpair id="e62" name="priority" value="10"/>
            <nvpair id="e63" name="critical" value="true"/>
          </meta_attributes>
          <operations>
            <op id="e64" name="monitor" interval="60s" timeout="20s"/>
          </operations>
        </primitive>
      </group>
      <group id="grp65">
        <meta_attributes id="e66">
          <nvpair id="e67" name="critical" value="false"/>
        </meta_attributes>
        <primitive id="app68" class="ocf" provider="pacemaker" type="Dummy">
          <meta_attributes id="e69">
            <nvpair id="e70" name="allow-migrate" value="true"/>
          </meta_attributes>
          <operations>
            <op id="e71" name="start" interval="0s" timeout="20s">
              <instance_attributes id="e72">
                <nvpair id="e73" name="OCF_CHECK_LEVEL" value="20"/>
              </instance_attributes>
            </op>
            <op id="e74" name="stop" interval="0s" timeout="20s" interval-origin="2026-01-01T02:00:07Z">
              <instance_attributes id="e75">
                <nvpair id="e76" name="fake" value="18"/>
              </instance_attributes>
            </op>
          </operations>
        </primitive>
        <primitive id="db_77" class="ocf" provider="heartbeat" type="apache">
          <meta_attributes id="e78">
            <nvpair id="e79" name="allow-migrate" value="true"/>
            <nvpair id="e80" name="is-managed" value="false"/>
          </meta_attributes>
          <operations/>
        </primitive>
        <primitive id="db_81" class="lsb" type="exim">
          <meta_attributes id="e82">
            <nvpair id="e83" name="allow-migrate" value="true"/>
            <nvpair id="e84" name="is-managed" value="false"/>
            <nvpair id="e85" name="critical" value="false"/>
          </meta_attributes>
          <operations>
            <op id="e86" name="monitor" interval="60s" timeout="40s" enabled="false"/>
            <op id="e87" name="start" interval="0s"/>
          </operations>
        </primitive>
        <primitive id="Lock88" class="lsb" type="exim">
          <meta_attributes id="e89">
            <nvpair id="e90" name="is-managed" value="false"/>
          </meta_attributes>
          <operations>
            <op id="e91" name="monitor" interval="30s" timeout="120s"/>
            <op id="e92" name="start" interval="0s" timeout="120s">
              <instance_attributes id="e93">
                <nvpair id="e94" name="OCF_CHECK_LEVEL" value="0"/>
              </instance_attributes>
            </op>
            <op id="e95" name="stop" interval="0s" timeout="40s"/>
          </operations>
        </primitive>
      </group>
      <primitive id="db_96" class="systemd" type="httpd">
        <meta_attributes id="e97">
          <nvpair id="e98" name="critical" value="false"/>
        </meta_attributes>
        <operations>
          <op id="e99" name="monitor" interval="20s" enabled="true"/>
        </operations>
      </primitive>
      <clone id="c100">
        <meta_attributes id="e101">
          <nvpair id="e102" name="promotable" value="true"/>
        </meta_attributes>
        <group id="grp103">
          <primitive id="fs104" class="ocf" provider="linbit" type="drbd">
            <instance_attributes id="e105">
              <nvpair id="e106" name="fake" value="25"/>
              <nvpair id="e107" name="state" value="162"/>
            </instance_attributes>
            <operations>
              <op id="e108" name="monitor" interval="60s" timeout="40s" role="Unpromoted" interval-origin="2026-01-01T02:00:07Z"/>
              <op id="e109" name="monitor" interval="63s" timeout="20s" role="Promoted"/>
              <op id="e110" name="start" interval="0s" timeout="30"/>
            </operations>
          </primitive>
          <primitive id="R_111" class="ocf" provider="pacemaker" type="Stateful">
            <instance_attributes id="e112">
              <nvpair id="e113" name="state" value="177"/>
            </instance_attributes>
            <meta_attributes id="e114">
              <nvpair id="e115" name="critical" value="false"/>
            </meta_attributes>
            <operations>
              <op id="e116" name="monitor" interval="5s" timeout="40s" role="Unpromoted"/>
              <op id="e117" name="monitor" interval="8s" timeout="120s" role="Promoted">
                <instance_attributes id="e118">
                  <nvpair id="e119" name="OCF_CHECK_LEVEL" value="20"/>
                </instance_attributes>
              </op>
              <op id="e120" name="stop" interval="0s" timeout="40s" enabled="false">
                <instance_attributes id="e121">
                  <nvpair id="e122" name="fake" value="6"/>
                </instance_attributes>
              </op>
              <op id="e123" name="monitor" interval="0s" timeout="120s"/>
              <op id="e124" name="promote" interval="0s" timeout="30" enabled="true">
                <instance_attributes id="e125">
                  <nvpair id="e126" name="OCF_CHECK_LEVEL" value="10"/>
                </instance_attributes>
              </op>
            </operations>
          </primitive>
        </group>
      </clone>
      <primitive id="web128" class="ocf" provider="heartbeat" type="VirtualDomain">
        <instance_attributes id="e129">
          <nvpair id="e130" name="passwd" value="162"/>
        </instance_attributes>
        <meta_attributes id="e131">
          <nvpair id="e132" name="remote-node" value="guest127"/>
          <nvpair id="e133" name="is-managed" value="false"/>
          <nvpair id="e134" name="priority" value="100"/>
        </meta_attributes>
        <operations>
          <op id="e135" name="monitor" interval="20s" timeout="20s"/>
          <op id="e136" name="start" interval="0s" timeout="40s" enabled="true" start-delay="1min"/>
          <op id="e137" name="stop" interval="0s" timeout="20s">
            <instance_attributes id="e138">
              <nvpair id="e139" name="OCF_CHECK_LEVEL" value="0"/>
            </instance_attributes>
            <meta_attributes id="e140">
              <nvpair id="e141" name="timeout" value="25s"/>
            </meta_attributes>
          </op>
        </operations>
      </primitive>
      <clone id="cl-142">
        <meta_attributes id="e143">
          <nvpair id="e144" name="notify" value="true"/>
          <nvpair id="e145" name="promotable" value="true"/>
          <nvpair id="e146" name="promoted-max" value="2"/>
          <nvpair id="e147" name="priority" value="0"/>
        </meta_attributes>
        <group id="grp148">
          <primitive id="mail149" class="ocf" provider="linbit" type="drbd">
            <instance_attributes id="e150">
              <nvpair id="e151" name="passwd" value="14"/>
            </instance_attributes>
            <meta_attributes id="e152">
              <nvpair id="e153" name="critical" value="true"/>
            </meta_attributes>
            <operations>
              <op id="e154" name="start" interval="0s" timeout="20s" start-delay="5s"/>
              <op id="e155" name="promote" interval="0s" timeout="40s" enabled="false"/>
            </operations>
          </primitive>
          <primitive id="R_156" class="ocf" provider="pacemaker" type="Stateful">
            <operations>
              <op id="e157" name="monitor" interval="123s" timeout="40s" role="Promoted">
                <instance_attributes id="e158">
                  <nvpair id="e159" name="fake" value="18"/>
                </instance_attributes>
              </op>
              <op id="e160" name="monitor" interval="0s" timeout="120s"/>
            </operations>
          </primitive>
        </group>
      </clone>
    </resources>
    <constraints>
      <rsc_colocation id="e174" score="10" rsc="web128" with-rsc="grp65"/>
      <rsc_colocation id="e176" score="1000" rsc="web128" with-rsc="db_96"/>
      <rsc_colocation id="e175" score="0" rsc="cl-142" rsc-role="Promoted" with-rsc="cl-8" with-rsc-role="Unpromoted"/>
      <rsc_colocation id="e173" score="INFINITY" rsc="db_96" with-rsc="grp25"/>
      <rsc_location id="e172" rsc="grp41" node="node9" score="100"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="node8" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="e177">
          <nvpair id="e178" name="master-mail149" value="10"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="web128" type="VirtualDomain" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web128_last_0" operation_key="web128_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="179:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;179:8:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="179" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="1445790c91c7ed8f6169ea14bb5d340b" op-secure-params=" passwd " op-secure-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="fs29" type="cron" class="service">
            <lrm_rsc_op id="fs29_last_0" operation_key="fs29_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="180:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;180:3:7:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="180" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="svc-2" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="svc-2_last_0" operation_key="svc-2_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="181:2:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;181:2:7:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="181" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="09d3add8446a6926d62104f1690e7936"/>
          </lrm_resource>
          <lrm_resource id="svc-14" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="svc-14_last_0" operation_key="svc-14_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="182:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;182:3:7:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="182" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="3dee41495e4c038a2790d33b728482dc"/>
          </lrm_resource>
          <lrm_resource id="ip-42" type="exim" class="lsb">
            <lrm_rsc_op id="ip-42_last_0" operation_key="ip-42_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="183:2:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;183:2:7:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="183" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="mail47" type="exim" class="lsb">
            <lrm_rsc_op id="mail47_last_0" operation_key="mail47_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="184:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;184:2:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="184" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="svc-52" type="cron" class="service">
            <lrm_rsc_op id="svc-52_last_0" operation_key="svc-52_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="185:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;185:5:7:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="185" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="svc-56" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="svc-56_last_0" operation_key="svc-56_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="186:2:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;186:2:7:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="186" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="fd55decf521edbf899e3e4010a62ae01"/>
          </lrm_resource>
          <lrm_resource id="app68" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app68_last_0" operation_key="app68_start_0" operation="start" crm_feature_set="3.20.5" transition-key="187:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;187:5:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="187" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="eba4976b1bdbf9c7a66bf0f8d5fefa7a"/>
          </lrm_resource>
          <lrm_resource id="db_77" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_77_last_0" operation_key="db_77_start_0" operation="start" crm_feature_set="3.20.5" transition-key="188:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;188:7:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="188" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="db_81" type="exim" class="lsb">
            <lrm_rsc_op id="db_81_last_0" operation_key="db_81_start_0" operation="start" crm_feature_set="3.20.5" transition-key="189:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;189:8:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="189" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="db_81_monitor_60000" operation_key="db_81_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="190:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;190:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="190" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="c2a712efd2293923763d9f0b4c6bad17"/>
          </lrm_resource>
          <lrm_resource id="Lock88" type="exim" class="lsb">
            <lrm_rsc_op id="Lock88_last_0" operation_key="Lock88_start_0" operation="start" crm_feature_set="3.20.5" transition-key="191:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;191:8:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="191" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="ff7600afc7589cd581000ad92754a02d"/>
            <lrm_rsc_op id="Lock88_monitor_30000" operation_key="Lock88_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="192:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;192:5:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="192" rc-code="0" op-status="0" interval="30000" last-rc-change="1779997500" op-digest="0e121d086272acfe9236910e5fe2e8cd"/>
          </lrm_resource>
          <lrm_resource id="db_96" type="httpd" class="systemd">
            <lrm_rsc_op id="db_96_last_0" operation_key="db_96_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="193:4:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;193:4:7:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="193" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="fs104" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="fs104_last_0" operation_key="fs104_start_0" operation="start" crm_feature_set="3.20.5" transition-key="194:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;194:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="194" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="e9a17382497601816bffe74afa956087"/>
            <lrm_rsc_op id="fs104_monitor_60000" operation_key="fs104_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="195:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;195:8:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="195" rc-code="0" op-status="0" interval="60000" last-rc-change="1779992000" op-digest="0fdec2fd8f9f37cfc779406a4ba5a1a5"/>
          </lrm_resource>
          <lrm_resource id="R_111" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_111_last_0" operation_key="R_111_start_0" operation="start" crm_feature_set="3.20.5" transition-key="196:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;196:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="196" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="529c380cb85b46234739972f583e8822"/>
            <lrm_rsc_op id="R_111_monitor_5000" operation_key="R_111_monitor_5000" operation="monitor" crm_feature_set="3.20.5" transition-key="197:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;197:4:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="197" rc-code="0" op-status="0" interval="5000" last-rc-change="1779980000" op-digest="54fb225ac964a3b96c1e9675e53f05b8"/>
          </lrm_resource>
          <lrm_resource id="mail149" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="mail149_last_0" operation_key="mail149_start_0" operation="start" crm_feature_set="3.20.5" transition-key="198:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;198:3:0:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="198" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="d6c443e0a5f6b79eceab60e6403d6eec"/>
          </lrm_resource>
          <lrm_resource id="R_156" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_156_last_0" operation_key="R_156_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="199:7:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;199:7:7:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="199" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="guest127" type="remote" class="ocf" provider="pacemaker" container="web128">
            <lrm_rsc_op id="guest127_last_0" operation_key="guest127_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="200:7:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;200:7:7:0c0de000-0000-4000-8000-000000000001" on_node="node8" call-id="200" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="guest127" uname="guest127" remote_node="true" in_ccm="true" node_fenced="0">
      <transient_attributes id="guest127">
        <instance_attributes id="e201">
          <nvpair id="e202" name="master-fs104" value="10"/>
          <nvpair id="e203" name="master-mail149" value="10"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="guest127">
        <lrm_resources>
          <lrm_resource id="fs29" type="cron" class="service">
            <lrm_rsc_op id="fs29_last_0" operation_key="fs29_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="204:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;204:8:7:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="204" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="svc-2" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="svc-2_last_0" operation_key="svc-2_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="205:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;205:6:7:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="205" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="09d3add8446a6926d62104f1690e7936"/>
          </lrm_resource>
          <lrm_resource id="svc-14" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="svc-14_last_0" operation_key="svc-14_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="206:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;206:1:7:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="206" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="3dee41495e4c038a2790d33b728482dc" op-secure-params=" passwd " op-secure-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip-42" type="exim" class="lsb">
            <lrm_rsc_op id="ip-42_last_0" operation_key="ip-42_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="207:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;207:8:7:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="207" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="mail47" type="exim" class="lsb">
            <lrm_rsc_op id="mail47_last_0" operation_key="mail47_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="208:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;208:1:0:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="208" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="svc-52" type="cron" class="service">
            <lrm_rsc_op id="svc-52_last_0" operation_key="svc-52_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="209:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;209:6:7:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="209" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="svc-56" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="svc-56_last_0" operation_key="svc-56_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="210:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;210:6:0:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="210" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="fd55decf521edbf899e3e4010a62ae01"/>
          </lrm_resource>
          <lrm_resource id="app68" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app68_last_0" operation_key="app68_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="211:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;211:1:7:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="211" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="eba4976b1bdbf9c7a66bf0f8d5fefa7a"/>
          </lrm_resource>
          <lrm_resource id="db_77" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_77_last_0" operation_key="db_77_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="212:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;212:4:0:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="212" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="db_81" type="exim" class="lsb">
            <lrm_rsc_op id="db_81_last_0" operation_key="db_81_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="213:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;213:8:7:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="213" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="Lock88" type="exim" class="lsb">
            <lrm_rsc_op id="Lock88_last_0" operation_key="Lock88_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="214:7:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;214:7:7:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="214" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="ff7600afc7589cd581000ad92754a02d"/>
          </lrm_resource>
          <lrm_resource id="db_96" type="httpd" class="systemd">
            <lrm_rsc_op id="db_96_last_0" operation_key="db_96_start_0" operation="start" crm_feature_set="3.20.5" transition-key="215:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;215:1:0:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="215" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="db_96_monitor_20000" operation_key="db_96_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="216:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;216:4:0:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="216" rc-code="0" op-status="0" interval="20000" last-rc-change="1779910000" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="fs104" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="fs104_last_0" operation_key="fs104_promote_0" operation="promote" crm_feature_set="3.20.5" transition-key="217:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;217:5:0:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="217" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="e9a17382497601816bffe74afa956087"/>
            <lrm_rsc_op id="fs104_monitor_63000" operation_key="fs104_monitor_63000" operation="monitor" crm_feature_set="3.20.5" transition-key="218:4:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;218:4:8:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="218" rc-code="8" op-status="0" interval="63000" last-rc-change="1779980000" op-digest="1b691fd19830f0b36a1e5d63f0926cc2"/>
          </lrm_resource>
          <lrm_resource id="R_111" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_111_last_0" operation_key="R_111_promote_0" operation="promote" crm_feature_set="3.20.5" transition-key="219:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;219:4:0:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="219" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="529c380cb85b46234739972f583e8822"/>
            <lrm_rsc_op id="R_111_monitor_8000" operation_key="R_111_monitor_8000" operation="monitor" crm_feature_set="3.20.5" transition-key="220:7:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;220:7:8:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="220" rc-code="8" op-status="0" interval="8000" last-rc-change="1779910000" op-digest="9429502fab6818b3fdc66ba63c3cc625"/>
          </lrm_resource>
          <lrm_resource id="mail149" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="mail149_last_0" operation_key="mail149_start_0" operation="start" crm_feature_set="3.20.5" transition-key="221:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;221:6:0:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="221" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="d6c443e0a5f6b79eceab60e6403d6eec"/>
          </lrm_resource>
          <lrm_resource id="R_156" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_156_last_0" operation_key="R_156_start_0" operation="start" crm_feature_set="3.20.5" transition-key="222:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;222:5:0:0c0de000-0000-4000-8000-000000000001" on_node="guest127" call-id="222" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="4" uname="node11" in_ccm="0" crmd="0" join="down" expected="member">
      <transient_attributes id="4">
        <instance_attributes id="e223">
          <nvpair id="e224" name="master-fs104" value="5"/>
          <nvpair id="e225" name="master-mail149" value="10"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="4">
        <lrm_resources>
          <lrm_resource id="web128" type="VirtualDomain" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web128_last_0" operation_key="web128_start_0" operation="start" crm_feature_set="3.20.5" transition-key="226:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;226:2:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="226" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="1445790c91c7ed8f6169ea14bb5d340b"/>
            <lrm_rsc_op id="web128_monitor_20000" operation_key="web128_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="227:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;227:7:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="227" rc-code="0" op-status="0" interval="20000" last-rc-change="1779997500" op-digest="c6e7af16af2862d53a7e64e61cf16bc1"/>
          </lrm_resource>
          <lrm_resource id="guest127" type="remote" class="ocf" provider="pacemaker" container="web128">
            <lrm_rsc_op id="guest127_last_0" operation_key="guest127_start_0" operation="start" crm_feature_set="3.20.5" transition-key="228:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;228:6:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="228" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000"/>
          </lrm_resource>
          <lrm_resource id="fs29" type="cron" class="service">
            <lrm_rsc_op id="fs29_last_0" operation_key="fs29_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="229:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;229:3:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="229" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="svc-2" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="svc-2_last_0" operation_key="svc-2_migrate_from_0" operation="migrate_from" crm_feature_set="3.20.5" transition-key="230:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;230:7:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="230" rc-code="0" op-status="0" interval="0" last-rc-change="1779999994" migrate_source="node9" migrate_target="node11" op-digest="09d3add8446a6926d62104f1690e7936"/>
          </lrm_resource>
          <lrm_resource id="svc-14" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="svc-14_last_0" operation_key="svc-14_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="231:7:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;231:7:7:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="231" rc-code="8" op-status="0" interval="0" last-rc-change="1779997500" op-digest="3dee41495e4c038a2790d33b728482dc"/>
            <lrm_rsc_op id="svc-14_monitor_8000" operation_key="svc-14_monitor_8000" operation="monitor" crm_feature_set="3.20.5" transition-key="232:8:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;232:8:8:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="232" rc-code="8" op-status="0" interval="8000" last-rc-change="1779997500" op-digest="981282938bbea0fc72e84b48e29dbe8c"/>
          </lrm_resource>
          <lrm_resource id="ip-42" type="exim" class="lsb">
            <lrm_rsc_op id="ip-42_last_0" operation_key="ip-42_start_0" operation="start" crm_feature_set="3.20.5" transition-key="233:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;233:2:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="233" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="ip-42_monitor_91000" operation_key="ip-42_monitor_91000" operation="monitor" crm_feature_set="3.20.5" transition-key="234:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;234:8:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="234" rc-code="0" op-status="0" interval="91000" last-rc-change="1779980000" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="mail47" type="exim" class="lsb">
            <lrm_rsc_op id="mail47_last_0" operation_key="mail47_start_0" operation="start" crm_feature_set="3.20.5" transition-key="235:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;235:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="235" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="svc-52" type="cron" class="service">
            <lrm_rsc_op id="svc-52_last_0" operation_key="svc-52_start_0" operation="start" crm_feature_set="3.20.5" transition-key="236:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;236:3:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="236" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="svc-52_monitor_30000" operation_key="svc-52_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="237:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;237:2:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="237" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="svc-56" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="svc-56_last_0" operation_key="svc-56_start_0" operation="start" crm_feature_set="3.20.5" transition-key="238:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;238:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="238" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="fd55decf521edbf899e3e4010a62ae01"/>
            <lrm_rsc_op id="svc-56_monitor_60000" operation_key="svc-56_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="239:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;239:3:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="239" rc-code="0" op-status="0" interval="60000" last-rc-change="1779992000" op-digest="13a4b47d46bfabc6d37aa87e479c8a3b"/>
          </lrm_resource>
          <lrm_resource id="app68" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app68_last_0" operation_key="app68_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="240:2:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;240:2:7:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="240" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="eba4976b1bdbf9c7a66bf0f8d5fefa7a"/>
          </lrm_resource>
          <lrm_resource id="db_77" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_77_last_0" operation_key="db_77_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="241:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;241:5:7:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="241" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="db_81" type="exim" class="lsb">
            <lrm_rsc_op id="db_81_last_0" operation_key="db_81_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="242:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;242:6:7:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="242" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="Lock88" type="exim" class="lsb">
            <lrm_rsc_op id="Lock88_last_0" operation_key="Lock88_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="243:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;243:8:7:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="243" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="ff7600afc7589cd581000ad92754a02d"/>
          </lrm_resource>
          <lrm_resource id="db_96" type="httpd" class="systemd">
            <lrm_rsc_op id="db_96_last_0" operation_key="db_96_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="244:7:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;244:7:7:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="244" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="fs104" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="fs104_last_0" operation_key="fs104_promote_0" operation="promote" crm_feature_set="3.20.5" transition-key="245:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;245:6:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="245" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="e9a17382497601816bffe74afa956087"/>
          </lrm_resource>
          <lrm_resource id="R_111" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_111_last_0" operation_key="R_111_promote_0" operation="promote" crm_feature_set="3.20.5" transition-key="246:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;246:4:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="246" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="529c380cb85b46234739972f583e8822"/>
            <lrm_rsc_op id="R_111_monitor_8000" operation_key="R_111_monitor_8000" operation="monitor" crm_feature_set="3.20.5" transition-key="247:7:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;247:7:8:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="247" rc-code="8" op-status="0" interval="8000" last-rc-change="1779980000" op-digest="9429502fab6818b3fdc66ba63c3cc625"/>
          </lrm_resource>
          <lrm_resource id="mail149" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="mail149_last_0" operation_key="mail149_demote_0" operation="demote" crm_feature_set="3.20.5" transition-key="248:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;248:2:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="248" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="d6c443e0a5f6b79eceab60e6403d6eec" op-secure-params=" passwd " op-secure-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="R_156" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_156_last_0" operation_key="R_156_start_0" operation="start" crm_feature_set="3.20.5" transition-key="249:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;249:2:0:0c0de000-0000-4000-8000-000000000001" on_node="node11" call-id="249" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="3" uname="node10" in_ccm="1779910000" crmd="1779910000" join="member" expected="member">
      <transient_attributes id="3">
        <instance_attributes id="e250">
          <nvpair id="e251" name="master-svc-14" value="5"/>
          <nvpair id="e252" name="master-fs104" value="10"/>
          <nvpair id="e253" name="master-mail149" value="5"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="web128" type="VirtualDomain" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web128_last_0" operation_key="web128_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="254:4:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;254:4:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="254" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="1445790c91c7ed8f6169ea14bb5d340b"/>
          </lrm_resource>
          <lrm_resource id="fs29" type="cron" class="service">
            <lrm_rsc_op id="fs29_monitor_60000" operation_key="fs29_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="255:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;255:4:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="255" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="4b416062f5ec3d1a2db5806fc8f2cabc"/>
            <lrm_rsc_op id="fs29_monitor_181000" operation_key="fs29_monitor_181000" operation="monitor" crm_feature_set="3.20.5" transition-key="256:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;256:6:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="256" rc-code="0" op-status="0" interval="181000" last-rc-change="1779980000" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
            <lrm_rsc_op id="fs29_last_0" operation_key="fs29_migrate_to_0" operation="migrate_to" crm_feature_set="3.20.5" transition-key="257:9:0:0c0de000-0000-4000-8000-000000000001" transition-magic="-1:193;257:9:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="-1" rc-code="193" op-status="-1" interval="0" last-rc-change="1779999992" migrate_source="node10" migrate_target="guest127"/>
          </lrm_resource>
          <lrm_resource id="svc-2" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="svc-2_last_0" operation_key="svc-2_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="258:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;258:8:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="258" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="09d3add8446a6926d62104f1690e7936"/>
          </lrm_resource>
          <lrm_resource id="svc-14" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="svc-14_last_0" operation_key="svc-14_start_0" operation="start" crm_feature_set="3.20.5" transition-key="259:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;259:8:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="259" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="3dee41495e4c038a2790d33b728482dc"/>
            <lrm_rsc_op id="svc-14_monitor_5000" operation_key="svc-14_monitor_5000" operation="monitor" crm_feature_set="3.20.5" transition-key="260:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;260:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="260" rc-code="0" op-status="0" interval="5000" last-rc-change="1779910000" op-digest="730e27eda2b062425e589bd20164bc03"/>
          </lrm_resource>
          <lrm_resource id="ip-42" type="exim" class="lsb">
            <lrm_rsc_op id="ip-42_last_0" operation_key="ip-42_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="261:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;261:7:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="261" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="mail47" type="exim" class="lsb">
            <lrm_rsc_op id="mail47_last_0" operation_key="mail47_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="262:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;262:8:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="262" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="svc-52" type="cron" class="service">
            <lrm_rsc_op id="svc-52_last_0" operation_key="svc-52_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="263:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;263:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="263" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="svc-56" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="svc-56_last_0" operation_key="svc-56_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="264:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;264:6:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="264" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="fd55decf521edbf899e3e4010a62ae01"/>
          </lrm_resource>
          <lrm_resource id="app68" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app68_last_0" operation_key="app68_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="265:2:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;265:2:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="265" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="eba4976b1bdbf9c7a66bf0f8d5fefa7a"/>
          </lrm_resource>
          <lrm_resource id="db_77" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_77_last_0" operation_key="db_77_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="266:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;266:3:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="266" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="db_81" type="exim" class="lsb">
            <lrm_rsc_op id="db_81_last_0" operation_key="db_81_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="267:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;267:8:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="267" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="Lock88" type="exim" class="lsb">
            <lrm_rsc_op id="Lock88_last_0" operation_key="Lock88_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="268:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;268:3:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="268" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="ff7600afc7589cd581000ad92754a02d"/>
          </lrm_resource>
          <lrm_resource id="db_96" type="httpd" class="systemd">
            <lrm_rsc_op id="db_96_last_0" operation_key="db_96_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="269:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;269:6:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="269" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="fs104" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="fs104_last_0" operation_key="fs104_start_0" operation="start" crm_feature_set="3.20.5" transition-key="270:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;270:2:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="270" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="e9a17382497601816bffe74afa956087"/>
            <lrm_rsc_op id="fs104_monitor_60000" operation_key="fs104_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="271:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;271:4:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="271" rc-code="0" op-status="0" interval="60000" last-rc-change="1779997500" op-digest="0fdec2fd8f9f37cfc779406a4ba5a1a5"/>
          </lrm_resource>
          <lrm_resource id="R_111" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_111_last_0" operation_key="R_111_start_0" operation="start" crm_feature_set="3.20.5" transition-key="272:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;272:5:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="272" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="529c380cb85b46234739972f583e8822"/>
            <lrm_rsc_op id="R_111_monitor_5000" operation_key="R_111_monitor_5000" operation="monitor" crm_feature_set="3.20.5" transition-key="273:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;273:8:0:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="273" rc-code="0" op-status="0" interval="5000" last-rc-change="1779992000" op-digest="54fb225ac964a3b96c1e9675e53f05b8"/>
          </lrm_resource>
          <lrm_resource id="mail149" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="mail149_last_0" operation_key="mail149_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="274:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;274:5:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="274" rc-code="8" op-status="0" interval="0" last-rc-change="1779992000" op-digest="d6c443e0a5f6b79eceab60e6403d6eec"/>
          </lrm_resource>
          <lrm_resource id="R_156" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_156_last_0" operation_key="R_156_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="275:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;275:5:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="275" rc-code="8" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="R_156_monitor_123000" operation_key="R_156_monitor_123000" operation="monitor" crm_feature_set="3.20.5" transition-key="276:8:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;276:8:8:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="276" rc-code="8" op-status="0" interval="123000" last-rc-change="1779992000" op-digest="78a84d65ca7345743e514d5abcb63166"/>
          </lrm_resource>
          <lrm_resource id="guest127" type="remote" class="ocf" provider="pacemaker" container="web128">
            <lrm_rsc_op id="guest127_last_0" operation_key="guest127_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="277:4:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;277:4:7:0c0de000-0000-4000-8000-000000000001" on_node="node10" call-id="277" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="node9" in_ccm="0" crmd="0" join="member" expected="member">
      <transient_attributes id="2">
        <instance_attributes id="e278">
          <nvpair id="e279" name="master-svc-14" value="5"/>
          <nvpair id="e280" name="master-fs104" value="1000"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="web128" type="VirtualDomain" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web128_last_0" operation_key="web128_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="281:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;281:5:7:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="281" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="1445790c91c7ed8f6169ea14bb5d340b"/>
          </lrm_resource>
          <lrm_resource id="fs29" type="cron" class="service">
            <lrm_rsc_op id="fs29_last_0" operation_key="fs29_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="282:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;282:5:0:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="282" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="svc-2" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="svc-2_monitor_10000" operation_key="svc-2_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="283:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;283:4:0:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="283" rc-code="0" op-status="0" interval="10000" last-rc-change="1779997500" op-digest="14f921a9287f2b1490f55436f6a73d7a"/>
            <lrm_rsc_op id="svc-2_last_0" operation_key="svc-2_migrate_to_0" operation="migrate_to" crm_feature_set="3.20.5" transition-key="284:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;284:7:0:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="284" rc-code="0" op-status="0" interval="0" last-rc-change="1779999992" migrate_source="node9" migrate_target="node11"/>
          </lrm_resource>
          <lrm_resource id="svc-14" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="svc-14_last_0" operation_key="svc-14_promote_0" operation="promote" crm_feature_set="3.20.5" transition-key="285:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;285:8:0:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="285" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="3dee41495e4c038a2790d33b728482dc"/>
            <lrm_rsc_op id="svc-14_monitor_8000" operation_key="svc-14_monitor_8000" operation="monitor" crm_feature_set="3.20.5" transition-key="286:2:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;286:2:8:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="286" rc-code="8" op-status="0" interval="8000" last-rc-change="1779992000" op-digest="981282938bbea0fc72e84b48e29dbe8c" op-secure-params=" passwd " op-secure-digest="215f701c325523aacead2c3c4b16808f"/>
          </lrm_resource>
          <lrm_resource id="ip-42" type="exim" class="lsb">
            <lrm_rsc_op id="ip-42_last_0" operation_key="ip-42_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="287:4:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;287:4:7:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="287" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="mail47" type="exim" class="lsb">
            <lrm_rsc_op id="mail47_last_0" operation_key="mail47_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="288:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;288:5:7:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="288" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="svc-52" type="cron" class="service">
            <lrm_rsc_op id="svc-52_last_0" operation_key="svc-52_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="289:7:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;289:7:7:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="289" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="svc-56" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="svc-56_last_0" operation_key="svc-56_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="290:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;290:5:7:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="290" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="fd55decf521edbf899e3e4010a62ae01"/>
          </lrm_resource>
          <lrm_resource id="app68" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app68_last_0" operation_key="app68_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="291:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;291:1:7:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="291" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="eba4976b1bdbf9c7a66bf0f8d5fefa7a"/>
          </lrm_resource>
          <lrm_resource id="db_77" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_77_last_0" operation_key="db_77_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="292:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;292:3:7:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="292" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="db_81" type="exim" class="lsb">
            <lrm_rsc_op id="db_81_last_0" operation_key="db_81_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="293:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;293:6:7:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="293" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="Lock88" type="exim" class="lsb">
            <lrm_rsc_op id="Lock88_last_0" operation_key="Lock88_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="294:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;294:5:7:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="294" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="ff7600afc7589cd581000ad92754a02d"/>
          </lrm_resource>
          <lrm_resource id="db_96" type="httpd" class="systemd">
            <lrm_rsc_op id="db_96_last_0" operation_key="db_96_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="295:4:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;295:4:7:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="295" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="fs104" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="fs104_last_0" operation_key="fs104_demote_0" operation="demote" crm_feature_set="3.20.5" transition-key="296:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;296:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="296" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="e9a17382497601816bffe74afa956087"/>
            <lrm_rsc_op id="fs104_monitor_60000" operation_key="fs104_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="297:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;297:1:0:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="297" rc-code="0" op-status="0" interval="60000" last-rc-change="1779980000" op-digest="0fdec2fd8f9f37cfc779406a4ba5a1a5"/>
          </lrm_resource>
          <lrm_resource id="R_111" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_111_last_0" operation_key="R_111_start_0" operation="start" crm_feature_set="3.20.5" transition-key="298:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;298:6:0:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="298" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="529c380cb85b46234739972f583e8822"/>
            <lrm_rsc_op id="R_111_monitor_5000" operation_key="R_111_monitor_5000" operation="monitor" crm_feature_set="3.20.5" transition-key="299:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;299:7:0:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="299" rc-code="0" op-status="0" interval="5000" last-rc-change="1779980000" op-digest="54fb225ac964a3b96c1e9675e53f05b8"/>
          </lrm_resource>
          <lrm_resource id="mail149" type="drbd" class="ocf" provider="linbit">
            <lrm_rsc_op id="mail149_last_0" operation_key="mail149_promote_0" operation="promote" crm_feature_set="3.20.5" transition-key="300:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;300:4:0:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="300" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="d6c443e0a5f6b79eceab60e6403d6eec"/>
          </lrm_resource>
          <lrm_resource id="R_156" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="R_156_last_0" operation_key="R_156_promote_0" operation="promote" crm_feature_set="3.20.5" transition-key="301:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;301:6:0:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="301" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="guest127" type="remote" class="ocf" provider="pacemaker" container="web128">
            <lrm_rsc_op id="guest127_last_0" operation_key="guest127_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="302:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;302:8:7:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="302" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
