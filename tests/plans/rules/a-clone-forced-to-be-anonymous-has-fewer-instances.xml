<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="1" admin_epoch="0" have-quorum="0" execution-date="1780000000" dc-uuid="2">
  <configuration>
    <crm_config>
      <cluster_property_set id="e92">
        <nvpair id="e95" name="no-quorum-policy" value="ignore"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="2" uname="Beta"/>
    </nodes>
    <resources>
      <clone id="cl-20">
        <meta_attributes id="e21">
          <nvpair id="e22" name="clone-max" value="5"/>
          <nvpair id="e24" name="clone-node-max" value="2"/>
        </meta_attributes>
        <group id="grp27">
          <primitive id="app38" class="service" type="cron"/>
        </group>
      </clone>
      <primitive id="Fencing87" class="stonith" type="fence_xvm">
        <instance_attributes id="e88">
          <nvpair id="e89" name="pcmk_delay_max" value="5s"/>
          <nvpair id="e90" name="pcmk_host_list" value="alpha Beta gamma delta"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="2" uname="Beta" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="2"/>
      <lrm id="2">
        <lrm_resources/>
      </lrm>
    </node_state>
  </status>
</cib>
