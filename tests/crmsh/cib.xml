<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2">
        <instance_attributes id="n2-instance_attributes">
          <nvpair id="n2-instance_attributes-room" name="room" value="r2"/>
        </instance_attributes>
        <utilization id="n2-utilization">
          <nvpair id="n2-utilization-cpu" name="cpu" value="4"/>
        </utilization>
      </node>
      <node id="3" uname="n3">
        <instance_attributes id="n3-instance_attributes">
          <nvpair id="n3-instance_attributes-standby" name="standby" value="on"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <template id="tp" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="a" class="ocf" provider="pacemaker" type="Dummy">
        <instance_attributes id="a-instance_attributes">
          <nvpair id="a-instance_attributes-fake" name="fake" value="1"/>
          <nvpair id="a-instance_attributes-passwd" name="passwd" value="word"/>
        </instance_attributes>
        <meta_attributes id="a-meta_attributes">
          <nvpair id="a-meta_attributes-target-role" name="target-role" value="Started"/>
        </meta_attributes>
        <utilization id="a-utilization">
          <nvpair id="a-utilization-cpu" name="cpu" value="1"/>
        </utilization>
        <operations id="a-ops">
          <op id="a-monitor-10s" name="monitor" interval="10s" timeout="20s"/>
        </operations>
      </primitive>
      <primitive id="b" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="c" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="d" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="e" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="f1" class="stonith" type="null">
        <instance_attributes id="f1-instance_attributes">
          <nvpair id="f1-instance_attributes-hostlist" name="hostlist" value="n1 n2"/>
        </instance_attributes>
      </primitive>
      <primitive id="f2" class="stonith" type="null">
        <instance_attributes id="f2-instance_attributes">
          <nvpair id="f2-instance_attributes-hostlist" name="hostlist" value="n1 n2"/>
        </instance_attributes>
      </primitive>
      <group id="g">
        <primitive id="g1" class="ocf" provider="pacemaker" type="Dummy">
          <meta_attributes id="g1-meta_attributes">
            <nvpair id="g1-meta_attributes-target-role" name="target-role" value="Started"/>
          </meta_attributes>
        </primitive>
        <primitive id="g2" class="ocf" provider="pacemaker" type="Dummy"/>
      </group>
      <clone id="cl">
        <primitive id="k" class="ocf" provider="pacemaker" type="Dummy"/>
      </clone>
      <clone id="pr">
        <meta_attributes id="pr-meta_attributes">
          <nvpair id="pr-meta_attributes-promotable" name="promotable" value="true"/>
        </meta_attributes>
        <primitive id="s" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone>
    </resources>
    <constraints>
      <rsc_location id="l" rsc="b" score="10" node="n2"/>
      <rsc_order id="o" kind="Optional" first="b" then="c"/>
    </constraints>
    <tags>
      <tag id="t">
        <obj_ref id="b"/>
        <obj_ref id="c"/>
      </tag>
    </tags>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-0" name="fail-count-a#monitor_10000" value="2"/>
          <nvpair id="status-1-1" name="last-failure-a#monitor_10000" value="1700000000"/>
          <nvpair id="status-1-2" name="fail-count-b#start_0" value="1"/>
          <nvpair id="status-1-3" name="fail-count-b#monitor_20000" value="3"/>
          <nvpair id="status-1-4" name="ping" value="100"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="a" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="a_last_0" operation_key="a_start_0" operation="start" crm_feature_set="3.16.1" transition-key="1:1:0:00000000-0000-4000-8000-000000000001" transition-magic="0:0;1:1:0:00000000-0000-4000-8000-000000000001" call-id="1" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>
