<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="0" execution-date="1780000000" dc-uuid="2">
  <configuration>
    <crm_config>
      <cluster_property_set id="e68">
        <nvpair id="e70" name="stonith-enabled" value="false"/>
        <nvpair id="e72" name="shutdown-lock" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="2" uname="n-02"/>
      <node id="3" uname="n-03"/>
    </nodes>
    <resources>
      <primitive id="web43" class="lsb" type="exim">
        <instance_attributes id="e51" score="-5">
          <rule id="e44" boolean-op="or">
            <rule id="e45" boolean-op="or">
              <expression id="e46" attribute="rack" operation="not_defined"/>
              <expression id="e47" attribute="#uname" operation="not_defined"/>
              <expression id="e48" attribute="undef" operation="eq" value="1"/>
            </rule>
            <expression id="e49" attribute="pingd" operation="ne" value="100"/>
            <expression id="e50" attribute="#is_dc" operation="eq" value="true"/>
          </rule>
          <nvpair id="e53" name="port" value="x"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="2" uname="n-02" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="web43" type="exim" class="lsb">
            <lrm_rsc_op id="web43_last_0" operation_key="web43_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="117:7:7:0c0de000-0000-4000-8000-000000000001" transition-magic="0:5;117:7:7:0c0de000-0000-4000-8000-000000000001" on_node="n-02" call-id="117" rc-code="5" op-status="0" interval="0" last-rc-change="1779999655"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="3" uname="n-03" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="3"/>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="web43" type="exim" class="lsb" shutdown-lock="1779998500">
            <lrm_rsc_op id="web43_last_0" operation_key="web43_start_0" operation="start" crm_feature_set="3.20.5" transition-key="126:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:0;126:4:0:0c0de000-0000-4000-8000-000000000001" on_node="n-03" call-id="126" rc-code="0" op-status="0" interval="0" last-rc-change="1779992000" op-digest="72a450474f0c77c1cf8ffcc96bd417da"/>
            <lrm_rsc_op id="web43_monitor_30000" operation_key="web43_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="127:4:0:0c0de000-0000-4000-8000-000000000001" transition-magic="0:190;127:4:0:0c0de000-0000-4000-8000-000000000001" on_node="n-03" call-id="127" rc-code="190" op-status="0" interval="30000" last-rc-change="1779992000" op-digest="d63f33c239aa3b7ec4a73b406b79045a"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
