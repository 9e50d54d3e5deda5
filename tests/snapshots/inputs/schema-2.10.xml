<cib validate-with="pacemaker-2.10" admin_epoch="0" epoch="7" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="o0" name="stonith_enabled" value="true"/>
        <nvpair id="o1" name="default-action-timeout" value="45s"/>
        <nvpair id="o2" name="default_resource_stickiness" value="20"/>
        <nvpair id="o3" name="cluster_recheck_interval" value="5min"/>
        <nvpair id="o4" name="notification-agent" value="/bin/true"/>
      </cluster_property_set>
    </crm_config>
    <nodes><node id="1" uname="old1" type="normal"/></nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_apc">
        <instance_attributes id="power-params">
          <nvpair id="power-argument" name="pcmk_arg_map" value="nodename:plug"/>
          <nvpair id="power-off" name="pcmk_off_cmd" value="disable"/>
        </instance_attributes>
      </primitive>
      <primitive id="mail" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="mail-meta">
          <nvpair id="mail-isolation" name="isolation" value="true"/>
          <nvpair id="mail-failures" name="resource-failure-stickiness" value="-INFINITY"/>
        </meta_attributes>
        <operations>
          <op id="mail-start" name="start" interval="0" requires="quorum"/>
          <op id="mail-monitor" name="monitor" interval="20s">
            <instance_attributes id="mail-monitor-params"><nvpair id="mail-timeout" name="timeout" value="33s"/></instance_attributes>
          </op>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation id="apart" rsc="mail" with-rsc="power" score-attribute="weight"/>
    </constraints>
  </configuration>
  <status/>
</cib>
