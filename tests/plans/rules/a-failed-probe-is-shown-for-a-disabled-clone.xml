<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="0" execution-date="1780000000" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="e62"/>
    </crm_config>
    <nodes>
      <node id="2" uname="node9"/>
    </nodes>
    <resources>
      <clone id="c30">
        <primitive id="app35" class="ocf" provider="pacemaker" type="Stateful">
          <meta_attributes id="e36">
            <nvpair id="e37" name="target-role" value="Stopped"/>
          </meta_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="2" uname="node9" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="app35" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="app35_last_0" operation_key="app35_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="96:4:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:5;96:4:7:0c0de000-0000-4000-8000-000000000001" on_node="node9" call-id="96" rc-code="5" op-status="0" interval="0" last-rc-change="1779996823"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="A" granted="false" last-granted="1779996000" standby="false"/>
    </tickets>
  </status>
</cib>
