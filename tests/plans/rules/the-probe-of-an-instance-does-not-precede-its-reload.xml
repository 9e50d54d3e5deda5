<cib crm_feature_set="3.2.0" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="5">
  <configuration>
    <crm_config>
      <cluster_property_set id="e66">
        <nvpair id="e70" name="have-watchdog" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="alpha"/>
      <node id="5" uname="Epsilon"/>
    </nodes>
    <resources>
      <clone id="cl-43">
        <primitive id="web47" class="ocf" provider="heartbeat" type="IPaddr2"/>
      </clone>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="5" uname="Epsilon" in_ccm="true" crmd="online" join="down" expected="down"/>
    <node_state id="1" uname="alpha" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1"/>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="web47" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="web47_last_0" operation_key="web47_start_0" operation="start" crm_feature_set="3.2.0" transition-key="90:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;90:1:0:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="90" rc-code="0" op-status="0" interval="0" last-rc-change="1779980000" op-force-restart=" port " op-digest="0556a203982bd6feb223091a538b271b" op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="web47_monitor_5000" operation_key="web47_monitor_5000" operation="monitor" crm_feature_set="3.2.0" transition-key="91:1:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:190;91:1:0:0c0de000-0000-4000-8000-000000000001" on_node="alpha" call-id="91" rc-code="190" op-status="0" interval="5000" last-rc-change="1779980000" op-digest="02a5bcf940fc8d3239701acb11438d6a"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
