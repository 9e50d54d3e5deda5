<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="1" admin_epoch="0" have-quorum="1" execution-date="1780000000" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="e78"/>
    </crm_config>
    <nodes>
      <node id="4" uname="n-04"/>
      <node id="bundle1-0" uname="bundle1-0" type="remote"/>
    </nodes>
    <resources>
      <bundle id="bundle1">
        <docker image="img:1" promoted-max="1" replicas="4"/>
        <network ip-range-start="192.168.3.8" host-interface="eth0" host-netmask="24">
          <port-mapping id="e4" port="80"/>
        </network>
        <storage>
          <storage-mapping id="e5" source-dir-root="/srv/www" target-dir="/var/www"/>
        </storage>
        <primitive id="web6" class="ocf" provider="pacemaker" type="Stateful">
          <instance_attributes id="e7">
            <nvpair id="e8" name="fake" value="134"/>
            <nvpair id="e9" name="state" value="134"/>
          </instance_attributes>
        </primitive>
      </bundle>
      <primitive id="app38" class="service" type="cron"/>
      <bundle id="bundle43">
        <podman image="img:1" replicas="1"/>
        <storage>
          <storage-mapping id="e46" source-dir-root="/srv/www" target-dir="/var/www"/>
        </storage>
      </bundle>
      <bundle id="bundle57">
        <meta_attributes id="e58">
          <nvpair id="e59" name="container-attribute-target" value="host"/>
        </meta_attributes>
        <podman image="img:1" replicas="1"/>
        <storage>
          <storage-mapping id="e60" source-dir-root="/srv/www" target-dir="/var/www"/>
        </storage>
      </bundle>
      <primitive id="Fencing71" class="stonith" type="fence_xvm">
        <instance_attributes id="e72">
          <nvpair id="e73" name="pcmk_host_list" value="n-01 n-02 n-03 n-04"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation id="e88" score="10" rsc="bundle43" with-rsc="app38"/>
      <rsc_colocation id="e89" score="200">
        <resource_set id="e90">
          <resource_ref id="app38"/>
        </resource_set>
        <resource_set id="e91" sequential="true" score="INFINITY">
          <resource_ref id="bundle43"/>
          <resource_ref id="bundle57"/>
        </resource_set>
      </rsc_colocation>
      <rsc_location id="e104" rsc="bundle1" node="n-04" score="0"/>
      <rsc_location id="e133" rsc="app38" node="n-04" score="10"/>
      <rsc_location id="e149" rsc="bundle57" node="bundle1-0" score="10"/>
    </constraints>
    <tags>
      <tag id="tag76">
        <obj_ref id="bundle57"/>
      </tag>
      <tag id="tag77">
        <obj_ref id="app38"/>
        <obj_ref id="bundle43"/>
      </tag>
    </tags>
  </configuration>
  <status>
    <node_state id="4" uname="n-04" in_ccm="1779999970" crmd="1779999970" join="member" expected="member">
      <transient_attributes id="4"/>
      <lrm id="4">
        <lrm_resources/>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="A" granted="true" last-granted="1779996000" standby="false"/>
      <ticket_state id="B" granted="false" last-granted="1779996000" standby="false"/>
    </tickets>
  </status>
</cib>
