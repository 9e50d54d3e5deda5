<cib validate-with="pacemaker-3.10" admin_epoch="0" epoch="7" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="o0" name="stonith-action" value="poweroff"/>
        <nvpair id="o1" name="crmd-transition-delay" value="2s"/>
        <nvpair id="o2" name="remove-after-stop" value="true"/>
        <nvpair id="o3" name="crmd-integration-timeout" value="4min"/>
      </cluster_property_set>
    </crm_config>
    <nodes><node id="1" uname="old1"/><node id="2" uname="witness" type="ping"/></nodes>
    <resources>
      <master id="mirror-ms">
        <meta_attributes id="mirror-meta"><nvpair id="mirror-max" name="master-node-max" value="1"/></meta_attributes>
        <primitive id="mirror" class="ocf" provider="pacemaker" type="Stateful">
          <operations>
            <op id="mirror-monitor" name="monitor" interval="9s" role="Slave">
              <meta_attributes id="mirror-monitor-meta"><nvpair id="mirror-can-fail" name="can_fail" value="true"/></meta_attributes>
            </op>
          </operations>
        </primitive>
      </master>
      <primitive id="job" class="upstart" type="job"/>
      <primitive id="mail" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="mail-meta">
          <nvpair id="mail-restart" name="restart-type" value="restart"/>
          <nvpair id="mail-role" name="target-role" value="Stopped"/>
          <nvpair id="mail-role-again" name="target-role" value="Started"/>
        </meta_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_order id="job-first" first="job" then="mail"/>
      <rsc_location id="two-rules" rsc="mirror-ms">
        <rule id="by-name" score="10" role="Master"><expression id="name" attribute="#uname" operation="eq" value="old1"/></rule>
        <rule id="by-date" score="5"><date_expression id="date" operation="date_spec"><date_spec id="moon" moon="3" hours="2"/></date_expression></rule>
      </rsc_location>
    </constraints>
  </configuration>
  <status/>
</cib>
