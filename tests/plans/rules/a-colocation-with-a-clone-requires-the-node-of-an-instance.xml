<cib execution-date="1780000000" crm_feature_set="3.16.1" validate-with="pacemaker-3.8" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="c">
        <nvpair id="c-s" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1">
        <instance_attributes id="i1">
          <nvpair id="v1" name="rack" value="a"/>
        </instance_attributes>
      </node>
      <node id="2" uname="n2">
        <instance_attributes id="i2">
          <nvpair id="v2" name="rack" value="a"/>
        </instance_attributes>
      </node>
      <node id="3" uname="n3">
        <instance_attributes id="i3">
          <nvpair id="v3" name="rack" value="b"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <clone id="c0x">
        <meta_attributes id="m">
          <nvpair id="m1" name="clone-max" value="1"/>
        </meta_attributes>
        <primitive id="r0" class="ocf" provider="pacemaker" type="Dummy"/>
      </clone>
      <primitive id="r1" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints>
      <rsc_colocation id="c0" rsc="r1" with-rsc="c0x" score="INFINITY" node-attribute="rack"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>
