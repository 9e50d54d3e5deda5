<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="e101">
        <nvpair id="e104" name="placement-strategy" value="balanced"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n-08">
        <utilization id="e109">
          <nvpair id="e110" name="cpu" value="11"/>
        </utilization>
      </node>
      <node id="2" uname="n-09">
        <utilization id="e114">
          <nvpair id="e115" name="cpu" value="3"/>
          <nvpair id="e116" name="mem" value="25088"/>
        </utilization>
      </node>
      <node id="3" uname="n-10">
        <utilization id="e121">
          <nvpair id="e122" name="cpu" value="7"/>
        </utilization>
      </node>
      <node id="4" uname="n-11"/>
    </nodes>
    <resources>
      <primitive id="mail10" class="ocf" provider="pacemaker" type="Dummy">
        <instance_attributes id="e11">
          <nvpair id="e12" name="fake" value="1"/>
        </instance_attributes>
        <utilization id="e13">
          <nvpair id="e14" name="cpu" value="5"/>
        </utilization>
      </primitive>
      <group id="grp23">
        <primitive id="db_24" class="lsb" type="exim">
          <utilization id="e25">
            <nvpair id="e26" name="cpu" value="3"/>
          </utilization>
        </primitive>
      </group>
      <group id="grp30">
        <primitive id="app31" class="systemd" type="httpd">
          <instance_attributes id="e32">
            <nvpair id="e33" name="fake" value="2"/>
          </instance_attributes>
          <utilization id="e34">
            <nvpair id="e35" name="cpu" value="3"/>
          </utilization>
        </primitive>
        <primitive id="db_38" class="ocf" provider="heartbeat" type="apache">
          <instance_attributes id="e39">
            <nvpair id="e40" name="passwd" value="96"/>
          </instance_attributes>
          <instance_attributes id="e41">
            <nvpair id="e42" name="fake" value="2"/>
          </instance_attributes>
          <utilization id="e43">
            <nvpair id="e44" name="cpu" value="5"/>
          </utilization>
        </primitive>
      </group>
      <group id="grp52">
        <primitive id="web53" class="service" type="cron">
          <utilization id="e54">
            <nvpair id="e55" name="cpu" value="3"/>
          </utilization>
        </primitive>
      </group>
      <primitive id="Fencing96" class="stonith" type="fence_xvm">
        <instance_attributes id="e97">
          <nvpair id="e98" name="pcmk_reboot_action" value="off"/>
          <nvpair id="e99" name="pcmk_host_list" value="n-08 n-09 n-10 n-11"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="e131" rsc-pattern="!Lock" node="n-08" score="50"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="2" uname="n-09" in_ccm="1779910000" crmd="1779910000" join="member" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="mail10" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="mail10_last_0" operation_key="mail10_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="140:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;140:7:0:0c0de000-0000-4000-8000-000000000001" on_node="n-09" call-id="140" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="2b1b5ccbabbdb96f3f7edb41b0775563"/>
          </lrm_resource>
          <lrm_resource id="db_24" type="exim" class="lsb">
            <lrm_rsc_op id="db_24_last_0" operation_key="db_24_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="142:2:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;142:2:7:0c0de000-0000-4000-8000-000000000001" on_node="n-09" call-id="142" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="db_24_monitor_47000" operation_key="db_24_monitor_47000" operation="monitor" crm_feature_set="3.20.5" transition-key="143:7:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;143:7:7:0c0de000-0000-4000-8000-000000000001" on_node="n-09" call-id="143" rc-code="7" op-status="0" interval="47000" last-rc-change="1779992000" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="app31" type="httpd" class="systemd">
            <lrm_rsc_op id="app31_last_0" operation_key="app31_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="144:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;144:3:7:0c0de000-0000-4000-8000-000000000001" on_node="n-09" call-id="144" rc-code="7" op-status="0" interval="0" last-rc-change="1779992000" op-digest="18970f7e0b7b6fdde8333ad0a77807ff"/>
          </lrm_resource>
          <lrm_resource id="db_38" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_38_last_0" operation_key="db_38_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="145:3:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;145:3:7:0c0de000-0000-4000-8000-000000000001" on_node="n-09" call-id="145" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="e107cd2b6abefe41971cefb0d48066f4" op-secure-params=" passwd " op-secure-digest="18970f7e0b7b6fdde8333ad0a77807ff"/>
          </lrm_resource>
          <lrm_resource id="Fencing96" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="Fencing96_last_0" operation_key="Fencing96_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="153:7:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;153:7:7:0c0de000-0000-4000-8000-000000000001" on_node="n-09" call-id="153" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="c52bb7589be04dee39df226d5da7b3a8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="4" uname="n-11" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="4"/>
      <lrm id="4">
        <lrm_resources>
          <lrm_resource id="mail10" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="mail10_last_0" operation_key="mail10_start_0" operation="start" crm_feature_set="3.20.5" transition-key="158:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;158:5:0:0c0de000-0000-4000-8000-000000000001" on_node="n-11" call-id="158" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="2b1b5ccbabbdb96f3f7edb41b0775563"/>
            <lrm_rsc_op id="mail10_monitor_30000" operation_key="mail10_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="159:8:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;159:8:0:0c0de000-0000-4000-8000-000000000001" on_node="n-11" call-id="159" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="b771aad30f0d5ab86dcd6b4a3bc837f8"/>
          </lrm_resource>
          <lrm_resource id="app31" type="httpd" class="systemd">
            <lrm_rsc_op id="app31_last_0" operation_key="app31_start_0" operation="start" crm_feature_set="3.20.5" transition-key="160:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;160:1:0:0c0de000-0000-4000-8000-000000000001" on_node="n-11" call-id="160" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="18970f7e0b7b6fdde8333ad0a77807ff"/>
            <lrm_rsc_op id="app31_monitor_30000" operation_key="app31_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="161:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;161:5:0:0c0de000-0000-4000-8000-000000000001" on_node="n-11" call-id="161" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="0a43cb91747892ee23133a716920e2c9"/>
          </lrm_resource>
          <lrm_resource id="db_38" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_38_last_0" operation_key="db_38_start_0" operation="start" crm_feature_set="3.20.5" transition-key="162:5:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;162:5:0:0c0de000-0000-4000-8000-000000000001" on_node="n-11" call-id="162" rc-code="0" op-status="0" interval="0" last-rc-change="1779910000" op-digest="e107cd2b6abefe41971cefb0d48066f4" op-secure-params=" passwd " op-secure-digest="18970f7e0b7b6fdde8333ad0a77807ff"/>
            <lrm_rsc_op id="db_38_monitor_120000" operation_key="db_38_monitor_120000" operation="monitor" crm_feature_set="3.20.5" transition-key="163:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;163:2:0:0c0de000-0000-4000-8000-000000000001" on_node="n-11" call-id="163" rc-code="0" op-status="0" interval="120000" last-rc-change="1779910000" op-digest="5df3a4859054e347caedc9a3a17be1d5"/>
          </lrm_resource>
          <lrm_resource id="web53" type="cron" class="service">
            <lrm_rsc_op id="web53_last_0" operation_key="web53_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="166:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;166:5:7:0c0de000-0000-4000-8000-000000000001" on_node="n-11" call-id="166" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="1" uname="n-08" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="1"/>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="mail10" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="mail10_last_0" operation_key="mail10_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="180:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;180:6:7:0c0de000-0000-4000-8000-000000000001" on_node="n-08" call-id="180" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="2b1b5ccbabbdb96f3f7edb41b0775563"/>
          </lrm_resource>
          <lrm_resource id="db_24" type="exim" class="lsb">
            <lrm_rsc_op id="db_24_last_0" operation_key="db_24_start_0" operation="start" crm_feature_set="3.20.5" transition-key="182:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;182:7:0:0c0de000-0000-4000-8000-000000000001" on_node="n-08" call-id="182" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="db_24_monitor_10000" operation_key="db_24_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="183:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;183:2:0:0c0de000-0000-4000-8000-000000000001" on_node="n-08" call-id="183" rc-code="0" op-status="0" interval="10000" last-rc-change="1779997500" op-digest="0e121d086272acfe9236910e5fe2e8cd"/>
          </lrm_resource>
          <lrm_resource id="db_38" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_38_last_0" operation_key="db_38_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="184:5:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;184:5:7:0c0de000-0000-4000-8000-000000000001" on_node="n-08" call-id="184" rc-code="7" op-status="0" interval="0" last-rc-change="1779910000" op-digest="e107cd2b6abefe41971cefb0d48066f4"/>
          </lrm_resource>
          <lrm_resource id="web53" type="cron" class="service">
            <lrm_rsc_op id="web53_last_0" operation_key="web53_start_0" operation="start" crm_feature_set="3.20.5" transition-key="185:6:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;185:6:0:0c0de000-0000-4000-8000-000000000001" on_node="n-08" call-id="185" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="Fencing96" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="Fencing96_last_0" operation_key="Fencing96_start_0" operation="start" crm_feature_set="3.20.5" transition-key="193:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;193:7:0:0c0de000-0000-4000-8000-000000000001" on_node="n-08" call-id="193" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="c52bb7589be04dee39df226d5da7b3a8"/>
            <lrm_rsc_op id="Fencing96_monitor_60000" operation_key="Fencing96_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="194:2:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;194:2:0:0c0de000-0000-4000-8000-000000000001" on_node="n-08" call-id="194" rc-code="0" op-status="0" interval="60000" last-rc-change="1779992000" op-digest="b98b4553c79040c42bc3f38af6b7dfca"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="3" uname="n-10" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="3"/>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="mail10" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="mail10_last_0" operation_key="mail10_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="197:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;197:6:7:0c0de000-0000-4000-8000-000000000001" on_node="n-10" call-id="197" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="2b1b5ccbabbdb96f3f7edb41b0775563"/>
          </lrm_resource>
          <lrm_resource id="db_24" type="exim" class="lsb">
            <lrm_rsc_op id="db_24_last_0" operation_key="db_24_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="199:8:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;199:8:7:0c0de000-0000-4000-8000-000000000001" on_node="n-10" call-id="199" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="app31" type="httpd" class="systemd">
            <lrm_rsc_op id="app31_last_0" operation_key="app31_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="200:6:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;200:6:7:0c0de000-0000-4000-8000-000000000001" on_node="n-10" call-id="200" rc-code="7" op-status="0" interval="0" last-rc-change="1779997500" op-digest="18970f7e0b7b6fdde8333ad0a77807ff"/>
          </lrm_resource>
          <lrm_resource id="db_38" type="apache" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="db_38_last_0" operation_key="db_38_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="201:7:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;201:7:0:0c0de000-0000-4000-8000-000000000001" on_node="n-10" call-id="201" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="e107cd2b6abefe41971cefb0d48066f4" op-secure-params=" passwd " op-secure-digest="18970f7e0b7b6fdde8333ad0a77807ff"/>
          </lrm_resource>
          <lrm_resource id="web53" type="cron" class="service">
            <lrm_rsc_op id="web53_last_0" operation_key="web53_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="203:3:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;203:3:0:0c0de000-0000-4000-8000-000000000001" on_node="n-10" call-id="203" rc-code="0" op-status="0" interval="0" last-rc-change="1779997500" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="Fencing96" type="fence_xvm" class="stonith">
            <lrm_rsc_op id="Fencing96_last_0" operation_key="Fencing96_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="208:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;208:1:7:0c0de000-0000-4000-8000-000000000001" on_node="n-10" call-id="208" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="c52bb7589be04dee39df226d5da7b3a8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
