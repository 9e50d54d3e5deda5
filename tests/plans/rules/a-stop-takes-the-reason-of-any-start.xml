<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="5e80fcf1-0000-4000-8000-000000000002">
  <configuration>
    <crm_config>
      <cluster_property_set id="e106">
        <nvpair id="e113" name="have-watchdog" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="470e8ad6-0000-4000-8000-000000000000" uname="alpha"/>
      <node id="5e80fcf1-0000-4000-8000-000000000002" uname="gamma"/>
    </nodes>
    <resources>
      <clone id="cl-42">
        <primitive id="mail47" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone>
      <clone id="cl-54">
        <meta_attributes id="e55">
          <nvpair id="e57" name="interleave" value="true"/>
        </meta_attributes>
        <primitive id="app61" class="ocf" provider="pacemaker" type="Dummy">
          <instance_attributes id="e62">
            <nvpair id="e63" name="fake" value="30"/>
          </instance_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints>
      <rsc_ticket id="e122" ticket="A" loss-policy="freeze" rsc-role="Promoted" rsc="cl-42"/>
      <rsc_order id="e117" first="cl-42" then="cl-54"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="5e80fcf1-0000-4000-8000-000000000002" uname="gamma" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="5e80fcf1-0000-4000-8000-000000000002"/>
      <lrm id="5e80fcf1-0000-4000-8000-000000000002">
        <lrm_resources>
          <lrm_resource id="mail47" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="mail47_last_0" operation_key="mail47_promote_0" operation="promote" crm_feature_set="3.20.5" transition-key="151:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;151:1:0:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="151" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="mail47_monitor_5000" operation_key="mail47_monitor_5000" operation="monitor" crm_feature_set="3.20.5" transition-key="152:1:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;152:1:8:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="152" rc-code="8" op-status="0" interval="5000" last-rc-change="1779980000" op-digest="0e121d086272acfe9236910e5fe2e8cd"/>
            <lrm_rsc_op id="mail47_monitor_8000" operation_key="mail47_monitor_8000" operation="monitor" crm_feature_set="3.20.5" transition-key="153:1:8:0c0de000-0000-4000-8000-000000000001" transition-magic="0:8;153:1:8:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="153" rc-code="8" op-status="0" interval="8000" last-rc-change="1779980000" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="app61:1" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app61:1_last_0" operation_key="app61:1_start_0" operation="start" crm_feature_set="3.20.5" transition-key="154:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;154:1:0:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="154" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="83e38a8b743e57d26395e619a1762d2d"/>
            <lrm_rsc_op id="app61:1_monitor_30000" operation_key="app61:1_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="155:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;155:1:0:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="155" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="061508d32bc20e07809a87680e236ed7"/>
          </lrm_resource>
          <lrm_resource id="app61:0" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app61:0_last_0" operation_key="app61:0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="156:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;156:1:7:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="156" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="83e38a8b743e57d26395e619a1762d2d"/>
          </lrm_resource>
          <lrm_resource id="app61:2" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app61:2_last_0" operation_key="app61:2_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="157:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;157:1:7:0c0de000-0000-4000-8000-000000000001" on_node="gamma" call-id="157" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="83e38a8b743e57d26395e619a1762d2d"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="470e8ad6-0000-4000-8000-000000000000" uname="alpha" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="470e8ad6-0000-4000-8000-000000000000"/>
      <lrm id="470e8ad6-0000-4000-8000-000000000000">
        <lrm_resources>
          <lrm_resource id="mail47" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="mail47_last_0" operation_key="mail47_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="183:1:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:7;183:1:7:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="183" rc-code="7" op-status="0" interval="0" last-rc-change="1779980000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="app61:0" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app61:0_last_0" operation_key="app61:0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="184:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;184:1:0:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="184" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="83e38a8b743e57d26395e619a1762d2d"/>
            <lrm_rsc_op id="app61:0_monitor_30000" operation_key="app61:0_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="185:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;185:1:0:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="185" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="061508d32bc20e07809a87680e236ed7"/>
          </lrm_resource>
          <lrm_resource id="app61:2" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app61:2_last_0" operation_key="app61:2_start_0" operation="start" crm_feature_set="3.20.5" transition-key="186:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;186:1:0:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="186" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="83e38a8b743e57d26395e619a1762d2d"/>
            <lrm_rsc_op id="app61:2_monitor_30000" operation_key="app61:2_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="187:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;187:1:0:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="187" rc-code="0" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="061508d32bc20e07809a87680e236ed7"/>
          </lrm_resource>
          <lrm_resource id="app61:3" type="Dummy" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app61:3_last_0" operation_key="app61:3_start_0" operation="start" crm_feature_set="3.20.5" transition-key="188:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;188:1:0:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="188" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-digest="83e38a8b743e57d26395e619a1762d2d"/>
            <lrm_rsc_op id="app61:3_monitor_30000" operation_key="app61:3_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="189:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:190;189:1:0:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="189" rc-code="190" op-status="0" interval="30000" last-rc-change="1779980000" op-digest="061508d32bc20e07809a87680e236ed7"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <tickets/>
  </status>
</cib>
