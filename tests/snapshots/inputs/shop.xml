<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="20" num_updates="40" admin_epoch="0" have-quorum="1" dc-uuid="1" execution-date="1700000600">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="o-stonith" name="stonith-enabled" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="alpha"/>
      <node id="2" uname="beta"/>
      <node id="3" uname="gamma"/>
    </nodes>
    <resources>
      <primitive id="fence" class="stonith" type="fence_xvm">
        <operations><op id="fence-monitor" name="monitor" interval="60s"/></operations>
      </primitive>
      <clone id="db-clone">
        <meta_attributes id="db-clone-meta">
          <nvpair id="db-clone-promotable" name="promotable" value="true"/>
          <nvpair id="db-clone-max" name="clone-max" value="2"/>
        </meta_attributes>
        <primitive id="db" class="ocf" provider="pacemaker" type="Stateful">
          <operations>
            <op id="db-monitor-p" name="monitor" interval="10s" role="Promoted"/>
            <op id="db-monitor-u" name="monitor" interval="11s" role="Unpromoted"/>
          </operations>
        </primitive>
      </clone>
      <primitive id="vip" class="ocf" provider="pacemaker" type="Dummy">
        <operations><op id="vip-monitor" name="monitor" interval="10s"/></operations>
      </primitive>
      <primitive id="web" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="web-meta">
          <nvpair id="web-threshold" name="migration-threshold" value="3"/>
        </meta_attributes>
        <operations><op id="web-monitor" name="monitor" interval="10s"/></operations>
      </primitive>
      <primitive id="backup" class="ocf" provider="pacemaker" type="Dummy">
        <operations><op id="backup-monitor" name="monitor" interval="10s"/></operations>
      </primitive>
      <primitive id="report" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="report-meta">
          <nvpair id="report-role" name="target-role" value="Stopped"/>
        </meta_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="web-on-alpha" rsc="web" node="alpha" score="100"/>
      <rsc_location id="web-not-on-gamma" rsc="web" node="gamma" score="-50"/>
      <rsc_location id="db-not-on-gamma" rsc="db-clone" node="gamma" score="-INFINITY"/>
      <rsc_location id="cli-ban-backup-on-alpha" rsc="backup" role="Started" node="alpha" score="-INFINITY"/>
      <rsc_location id="backup-not-on-beta" rsc="backup" node="beta" score="-INFINITY"/>
      <rsc_colocation id="vip-with-db" rsc="vip" with-rsc="db-clone" with-rsc-role="Promoted" score="INFINITY"/>
      <rsc_order id="db-then-vip" first="db-clone" first-action="promote" then="vip" then-action="start" kind="Mandatory"/>
      <rsc_order id="vip-then-web" first="vip" then="web" kind="Optional"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="defaults">
        <nvpair id="defaults-stickiness" name="resource-stickiness" value="10"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status>
    <node_state id="1" uname="alpha" in_ccm="true" crmd="online" join="member" expected="member" crm-debug-origin="example">
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-0" name="master-db" value="10"/>
          <nvpair id="status-1-1" name="fail-count-web#monitor_10000" value="3"/>
          <nvpair id="status-1-2" name="last-failure-web#monitor_10000" value="1700000500"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="fence" class="stonith" type="fence_xvm">
            <lrm_rsc_op id="fence_last_0" operation_key="fence_start_0" operation="start" crm_feature_set="3.16.1" transition-key="5:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;5:1:0:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="5" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="fence_monitor_60000" operation_key="fence_monitor_60000" operation="monitor" crm_feature_set="3.16.1" transition-key="6:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;6:1:0:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="6" rc-code="0" op-status="0" interval="60000" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="db_last_0" operation_key="db_promote_0" operation="promote" crm_feature_set="3.16.1" transition-key="12:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;12:1:0:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="12" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="db_monitor_10000" operation_key="db_monitor_10000" operation="monitor" crm_feature_set="3.16.1" transition-key="13:1:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;13:1:8:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="13" rc-code="8" op-status="0" interval="10000" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="vip" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vip_last_0" operation_key="vip_start_0" operation="start" crm_feature_set="3.16.1" transition-key="20:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;20:1:0:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="20" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="vip_monitor_10000" operation_key="vip_monitor_10000" operation="monitor" crm_feature_set="3.16.1" transition-key="21:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;21:1:0:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="21" rc-code="0" op-status="0" interval="10000" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="web_last_0" operation_key="web_start_0" operation="start" crm_feature_set="3.16.1" transition-key="14:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;14:1:0:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="14" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="web_last_failure_0" operation_key="web_monitor_10000" operation="monitor" crm_feature_set="3.16.1" transition-key="15:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;15:1:0:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="15" rc-code="7" op-status="0" interval="10000" last-rc-change="1700000500" exec-time="0" queue-time="0" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="backup" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="backup_last_0" operation_key="backup_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="8:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;8:1:7:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="8" rc-code="7" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="report" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="report_last_0" operation_key="report_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="9:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;9:1:7:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="9" rc-code="7" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="beta" in_ccm="true" crmd="online" join="member" expected="member" crm-debug-origin="example">
      <transient_attributes id="2">
        <instance_attributes id="status-2">
          <nvpair id="status-2-0" name="master-db" value="5"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="fence" class="stonith" type="fence_xvm">
            <lrm_rsc_op id="fence_last_0" operation_key="fence_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="5:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;5:1:7:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="5" rc-code="7" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" crm_feature_set="3.16.1" transition-key="12:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;12:1:0:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="12" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="db_monitor_11000" operation_key="db_monitor_11000" operation="monitor" crm_feature_set="3.16.1" transition-key="13:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;13:1:0:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="13" rc-code="0" op-status="0" interval="11000" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="vip" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vip_last_0" operation_key="vip_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="6:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;6:1:7:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="6" rc-code="7" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="web_last_0" operation_key="web_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="7:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;7:1:7:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="7" rc-code="7" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="backup" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="backup_last_0" operation_key="backup_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="8:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;8:1:7:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="8" rc-code="7" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="report" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="report_last_0" operation_key="report_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="9:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;9:1:7:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="9" rc-code="7" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="3" uname="gamma" in_ccm="true" crmd="online" join="member" expected="member" crm-debug-origin="example">
      <transient_attributes id="3">
        <instance_attributes id="status-3">
        </instance_attributes>
      </transient_attributes>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="fence" class="stonith" type="fence_xvm">
            <lrm_rsc_op id="fence_last_0" operation_key="fence_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="5:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;5:1:7:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="5" rc-code="7" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="db_last_0" operation_key="db_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="10:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;10:1:7:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="10" rc-code="7" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="vip" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vip_last_0" operation_key="vip_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="6:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;6:1:7:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="6" rc-code="7" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="web_last_0" operation_key="web_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="7:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;7:1:7:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="7" rc-code="7" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="backup" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="backup_last_0" operation_key="backup_start_0" operation="start" crm_feature_set="3.16.1" transition-key="8:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;8:1:0:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="8" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="backup_monitor_10000" operation_key="backup_monitor_10000" operation="monitor" crm_feature_set="3.16.1" transition-key="9:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;9:1:0:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="9" rc-code="0" op-status="0" interval="10000" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="report" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="report_last_0" operation_key="report_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="9:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;9:1:7:0c0de000-0000-4000-8000-000000000001" exit-reason="" call-id="9" rc-code="7" op-status="0" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
