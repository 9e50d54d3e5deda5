<cib validate-with="pacemaker-1.2" admin_epoch="0" epoch="7" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="o0" name="stonith-enabled" value="false"/>
        <nvpair id="o1" name="default-resource-stickiness" value="50"/>
        <nvpair id="o2" name="is-managed-default" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes><node id="1" uname="old1" type="normal"/></nodes>
    <resources>
      <master id="mirror-ms">
        <meta_attributes id="mirror-meta"><nvpair id="mirror-max" name="master-max" value="1"/></meta_attributes>
        <primitive id="mirror" class="ocf" provider="pacemaker" type="Stateful">
          <operations><op id="mirror-monitor" name="monitor" interval="9s" role="Master"/></operations>
        </primitive>
      </master>
      <primitive id="files" class="lsb" type="nfs"/>
    </resources>
    <constraints>
      <rsc_colocation id="files-with-mirror" rsc="files" with-rsc="mirror-ms" with-rsc-role="Master" score="INFINITY"/>
      <rsc_order id="mirror-first" first="mirror-ms" first-action="promote" then="files" then-action="start" score="INFINITY"/>
    </constraints>
    <acls>
      <acl_role id="watcher"><read id="watcher-all" xpath="/cib"/><deny id="watcher-files" ref="files"/></acl_role>
      <acl_user id="monitor"><role_ref id="watcher"/></acl_user>
    </acls>
  </configuration>
  <status/>
</cib>
