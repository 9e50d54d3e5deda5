<cib crm_feature_set="3.20.5" validate-with="none" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="fencing" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="alpha"/>
      <node id="2" uname="beta"/>
    </nodes>
    <resources>
      <primitive id="loose" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="loose-meta">
          <nvpair id="loose-priority" name="priority" value="10"/>
          <nvpair id="loose-stickiness" name="resource-stickiness" value="0"/>
        </meta_attributes>
      </primitive>
      <primitive id="loose-rival" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="sticky" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="sticky-meta">
          <nvpair id="sticky-priority" name="priority" value="10"/>
          <nvpair id="sticky-stickiness" name="resource-stickiness" value="INFINITY"/>
        </meta_attributes>
      </primitive>
      <primitive id="sticky-rival" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints>
      <rsc_location id="loose-home" rsc="loose" node="alpha" score="100"/>
      <rsc_location id="loose-rival-ban" rsc="loose-rival" node="beta" score="-INFINITY"/>
      <rsc_colocation id="loose-apart" rsc="loose-rival" with-rsc="loose" score="-INFINITY"/>
      <rsc_location id="sticky-home" rsc="sticky" node="alpha" score="100"/>
      <rsc_location id="sticky-rival-ban" rsc="sticky-rival" node="beta" score="-INFINITY"/>
      <rsc_colocation id="sticky-apart" rsc="sticky-rival" with-rsc="sticky" score="-INFINITY"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="alpha" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="2" uname="beta" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>
