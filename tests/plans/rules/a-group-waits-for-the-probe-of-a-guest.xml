<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="4">
  <configuration>
    <crm_config>
      <cluster_property_set id="e101">
        <nvpair id="e103" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="5" uname="Epsilon"/>
    </nodes>
    <resources>
      <primitive id="mail4" class="ocf" provider="heartbeat" type="VirtualDomain">
        <instance_attributes id="e5">
          <nvpair id="e6" name="state" value="90"/>
        </instance_attributes>
        <meta_attributes id="e7">
          <nvpair id="e8" name="remote-node" value="guest3"/>
        </meta_attributes>
      </primitive>
      <group id="grp78">
        <primitive id="app81" class="ocf" provider="pacemaker" type="Dummy">
          <instance_attributes id="e82">
            <nvpair id="e83" name="state" value="99"/>
          </instance_attributes>
        </primitive>
      </group>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="5" uname="Epsilon" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="5"/>
      <lrm id="5">
        <lrm_resources/>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="A" granted="true" last-granted="1779996000" standby="true"/>
      <ticket_state id="B" granted="true" last-granted="1779996000" standby="false"/>
    </tickets>
  </status>
</cib>
