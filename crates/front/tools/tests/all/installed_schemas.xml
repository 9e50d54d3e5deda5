<!-- Constructs that a later schema rejects. Each case is added to a cluster's configuration. -->
<cases>
  <case id="two-rules">
    <resources><primitive id="t" class="lsb" type="x"/></resources>
    <constraints>
      <rsc_location id="t-l" rsc="t">
        <rule id="t-1" score="100"><expression id="t-1e" attribute="x" operation="defined"/></rule>
        <rule id="t-2" score="-INFINITY"><expression id="t-2e" attribute="y" operation="not_defined"/></rule>
      </rsc_location>
      <rsc_location id="t-m">
        <resource_set id="t-s"><resource_ref id="t"/></resource_set>
        <rule id-ref="t-1"/><rule id-ref="t-1"/>
      </rsc_location>
    </constraints>
  </case>
  <case id="master">
    <resources>
      <master id="m">
        <meta_attributes id="m-m"><nvpair id="m-r" name="restart-type" value="restart"/></meta_attributes>
        <primitive id="active" class="ocf" provider="pacemaker" type="Stateful"/>
      </master>
    </resources>
  </case>
  <case id="values">
    <crm_config>
      <cluster_property_set id="v">
        <nvpair id="v-0" name="no-quorum-policy"/>
        <nvpair id="v-1" name="no-quorum-policy" value="stop"/>
        <nvpair id="v-2" name="no-quorum-policy" value="#default"/>
        <nvpair id-ref="v-3" name="no-quorum-policy"/>
        <nvpair id="v-3" name="remove-after-stop" value="ignore"/>
        <nvpair id="v-4" name="stonith-action" value="poweroff"/>
        <nvpair id="v-5" name="crmd-transition-delay" value="1"/>
        <nvpair id="v-6" name="crmd-integration-timeout" value="9"/>
        <nvpair id="v-7" name="crmd-finalization-timeout" value="9"/>
        <nvpair id-ref="v-0"/>
      </cluster_property_set>
    </crm_config>
    <resources><primitive id="v-p" class="lsb" type="x"/></resources>
    <op_defaults>
      <meta_attributes id="v-o"><nvpair id="v-8" name="can_fail" value="0"/></meta_attributes>
    </op_defaults>
    <fencing-topology><fencing-level id="v-f" target="a" index="+10" devices="v-p"/></fencing-topology>
  </case>
  <case id="requires">
    <resources>
      <primitive id="q" class="lsb" type="x">
        <operations id="q-o">
          <op id="q-1" name="start" interval="0" requires="nothing"/>
          <op id="q-2" name="monitor" interval="9" requires="fencing">
            <instance_attributes id="q-i"><nvpair id="q-t" name="timeout" value="5"/></instance_attributes>
            <meta_attributes id="q-m">
              <nvpair id="q-r" name="requires" value="quorum"/>
              <nvpair id="q-f" name="role_after_failure" value="Stopped"/>
            </meta_attributes>
          </op>
        </operations>
      </primitive>
    </resources>
  </case>
  <case id="old-names">
    <crm_config>
      <cluster_property_set id="o">
        <nvpair id="o-1" name="no_quorum_policy" value="ignore"/>
        <nvpair id="o-2" name="cluster-infrastructure" value="cman"/>
        <nvpair id="o-3" name="expected-quorum-votes" value="2"/>
        <nvpair id="o-4" name="default-action-timeout" value="30"/>
        <nvpair id="o-5" name="transition_idle_timeout" value="30"/>
      </cluster_property_set>
    </crm_config>
    <nodes><node id="91" uname="normal" type="normal"/></nodes>
    <resources>
      <primitive id="o-p" class="lsb" type="x">
        <meta_attributes id="o-m"><nvpair id="o-6" name="isolation" value="x"/></meta_attributes>
      </primitive>
      <primitive id="o-q" class="lsb" type="x">
        <instance_attributes id="o-i">
          <nvpair id="o-7" name="pcmk_off_cmd" value="x"/>
          <nvpair id="o-8" name="pcmk_arg_map" value="port:x"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints><rsc_colocation id="o-c" rsc="o-p" with-rsc="o-q" score-attribute="x"/></constraints>
  </case>
  <case id="unmanaged">
    <crm_config>
      <cluster_property_set id="u"><nvpair id="u-1" name="is_managed_default" value="false"/></cluster_property_set>
    </crm_config>
    <resources><primitive id="u-p" class="lsb" type="x"/></resources>
  </case>
  <case id="old-name-and-new-syntax">
    <crm_config>
      <cluster_property_set id="n"><nvpair id="n-1" name="dc_deadtime" value="9"/></cluster_property_set>
    </crm_config>
    <acls><acl_target id="n-t" name="x"/></acls>
  </case>
  <case id="ping">
    <nodes><node id="92" uname="ping" type="ping"/></nodes>
  </case>
  <case id="lifetimes">
    <resources><primitive id="l-p" class="lsb" type="x"/><primitive id="l-q" class="lsb" type="x"/></resources>
    <constraints>
      <rsc_order id="l-o" first="l-p" then="l-q">
        <lifetime>
          <rule id="l-r" score="0">
            <date_expression id="l-d" operation="date_spec"><date_spec id="l-s" moon="1"/></date_expression>
          </rule>
        </lifetime>
      </rsc_order>
      <rsc_location id="l-l" rsc="l-p" node="a" score="1"><lifetime><rule id-ref="l-r"/></lifetime></rsc_location>
    </constraints>
  </case>
  <case id="old-classes">
    <resources>
      <template id="c-t" class="upstart" type="x">
        <meta_attributes id="c-m"><nvpair id="c-n" name="target-role" value="Stopped"/></meta_attributes>
      </template>
      <clone id="c-c"><group id="c-g"><primitive id="c-p" template="c-t"/></group></clone>
      <group id="c-h">
        <primitive id="active" class="nagios" type="x"/>
        <primitive id="c-q" class="lsb" type="x"><meta_attributes id-ref="c-m"/></primitive>
      </group>
    </resources>
    <constraints>
      <rsc_order id="c-o" first="c-c" then="c-h"/>
      <rsc_order id="c-u">
        <resource_set id="c-s"><resource_ref id="c-c"/></resource_set>
        <resource_set id="c-v"><resource_ref id="active"/><resource_ref id="c-q"/></resource_set>
      </rsc_order>
    </constraints>
    <acls><acl_role id="c-r"><acl_permission id="c-a" kind="read" reference="c-p"/></acl_role></acls>
  </case>
  <case id="bundles">
    <resources>
      <bundle id="b-r"><rkt image="x"/></bundle>
      <bundle id="b-d"><docker image="x" masters="2"/></bundle>
    </resources>
  </case>
  <case id="old-acls">
    <acls>
      <acl_role id="a-r"><read id="a-1" xpath="/cib" attribute="epoch"/><deny id="a-2" tag="op"/></acl_role>
      <acl_user id="a-u"><role_ref id="a-r"/></acl_user>
      <acl_user id="a-v"><write id="a-3" ref="a-r"/></acl_user>
    </acls>
  </case>
  <case id="references-to-dropped-elements">
    <crm_config>
      <cluster_property_set id="d">
        <nvpair id="d-1" name="notification-agent" value="x"/>
        <nvpair id="d-2" name="x"/>
      </cluster_property_set>
    </crm_config>
    <constraints><rsc_order id="d-o" first="d-2" then="d-2"/></constraints>
    <tags><tag id="d-t"><obj_ref id="d-1"/></tag></tags>
  </case>
  <case id="values-that-libxml2-rejects">
    <resources><primitive id="µ²" class="lsb" type="x"/></resources>
    <constraints>
      <rsc_location id="x-1" rsc="µ²" node="a" score="999999999999999999999999999999"/>
      <rsc_location id="x-2" rsc="µ²" node="a" score="5&#160;"/>
    </constraints>
  </case>
</cases>
