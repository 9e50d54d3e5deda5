<?xml version="1.0" encoding="UTF-8"?>
<!-- Schema 2.10 to 3.0: renames, moves or drops old options. References are already expanded.
     Moved options go into new sets with the lowest score, so that existing values win. -->
<xsl:stylesheet version="1.0" xmlns:xsl="http://www.w3.org/1999/XSL/Transform">
  <xsl:import href="upgrade-copy.xsl"/>

  <xsl:template match="cib/@validate-with">
    <xsl:attribute name="validate-with">pacemaker-3.0</xsl:attribute>
  </xsl:template>

  <xsl:template match="node/@type[normalize-space() = 'normal']">
    <xsl:attribute name="type">member</xsl:attribute>
  </xsl:template>

  <xsl:template match="op/@requires|rsc_colocation/@score-attribute|@score-attribute-mangle"/>

  <!-- A new set for one nvpair, with the rule of its old set. -->
  <xsl:template match="nvpair|@requires" mode="move">
    <xsl:param name="name" select="@name"/>
    <xsl:param name="value" select="@value"/>
    <xsl:variable name="id" select="concat('_moved.', generate-id())"/>
    <xsl:if test="$value">
      <meta_attributes id="{$id}" score="-INFINITY">
        <xsl:apply-templates select="../rule" mode="duplicate">
          <xsl:with-param name="prefix" select="$id"/>
        </xsl:apply-templates>
        <nvpair id="{$id}.pair" name="{$name}" value="{$value}"/>
      </meta_attributes>
    </xsl:if>
  </xsl:template>

  <!-- Cluster options -->

  <xsl:key name="option" match="cluster_property_set/nvpair" use="translate(@name, '_', '-')"/>

  <xsl:template match="cluster_property_set/nvpair">
    <xsl:variable name="name" select="translate(@name, '_', '-')"/>
    <xsl:variable name="word" select="concat(' ', $name, ' ')"/>
    <xsl:choose>
      <xsl:when test="$name = 'cluster-infrastructure' and not(@value = 'corosync')"/>
      <xsl:when test="contains(' default-action-timeout default-migration-threshold
          default-resource-failure-stickiness default-resource-stickiness expected-quorum-votes
          is-managed-default notification-agent notification-recipient ', $word)"/>
      <xsl:when test="contains(' cluster-recheck-interval dc-deadtime election-timeout
          no-quorum-policy remove-after-stop shutdown-escalation startup-fencing stonith-action
          stonith-enabled stop-orphan-actions stop-orphan-resources symmetric-cluster ', $word)
          and not(contains(@name, '-'))">
        <nvpair name="{$name}"><xsl:copy-of select="@id|@value"/></nvpair>
      </xsl:when>
      <xsl:when test="@name = 'transition_idle_timeout'">
        <nvpair name="cluster-delay"><xsl:copy-of select="@id|@value"/></nvpair>
      </xsl:when>
      <xsl:otherwise><xsl:copy-of select="."/></xsl:otherwise>
    </xsl:choose>
  </xsl:template>

  <xsl:template match="configuration">
    <xsl:copy>
      <xsl:apply-templates select="node()[not(self::op_defaults or self::rsc_defaults)]"/>
      <op_defaults>
        <xsl:copy-of select="op_defaults/node()"/>
        <xsl:apply-templates select="key('option', 'default-action-timeout')" mode="move">
          <xsl:with-param name="name" select="'timeout'"/>
        </xsl:apply-templates>
      </op_defaults>
      <rsc_defaults>
        <xsl:copy-of select="rsc_defaults/node()"/>
        <xsl:apply-templates select="key('option', 'default-resource-stickiness')" mode="move">
          <xsl:with-param name="name" select="'resource-stickiness'"/>
        </xsl:apply-templates>
        <xsl:apply-templates select="key('option', 'is-managed-default')" mode="move">
          <xsl:with-param name="name" select="'is-managed'"/>
        </xsl:apply-templates>
        <xsl:apply-templates mode="move"
            select="key('option', 'default-resource-failure-stickiness')[@value = '-INFINITY']">
          <xsl:with-param name="name" select="'migration-threshold'"/>
          <xsl:with-param name="value" select="1"/>
        </xsl:apply-templates>
      </rsc_defaults>
    </xsl:copy>
  </xsl:template>

  <!-- Resources -->

  <xsl:template match="primitive/instance_attributes/nvpair|template/instance_attributes/nvpair">
    <xsl:choose>
      <xsl:when test="@name = 'pcmk_list_cmd' or @name = 'pcmk_monitor_cmd' or @name = 'pcmk_off_cmd'
          or @name = 'pcmk_on_cmd' or @name = 'pcmk_reboot_cmd' or @name = 'pcmk_status_cmd'">
        <nvpair name="{substring-before(@name, '_cmd')}_action"><xsl:copy-of select="@id|@value"/></nvpair>
      </xsl:when>
      <xsl:when test="@name != 'pcmk_arg_map'"><xsl:copy-of select="."/></xsl:when>
      <xsl:when test="starts-with(@value, 'port:') and not(contains(@value, ','))">
        <nvpair id="{@id}" name="pcmk_host_argument" value="{substring-after(@value, ':')}"/>
      </xsl:when>
    </xsl:choose>
  </xsl:template>

  <xsl:template match="primitive/meta_attributes/nvpair|template/meta_attributes/nvpair">
    <xsl:choose>
      <xsl:when test="@name = 'isolation' or @name = 'isolation-host'
          or @name = 'isolation-instance' or @name = 'isolation-wrapper'">
        <nvpair id="{@id}" name="target-role" value="Stopped"/>
      </xsl:when>
      <xsl:when test="translate(@name, '_', '-') != 'resource-failure-stickiness'">
        <xsl:copy-of select="."/>
      </xsl:when>
      <xsl:when test="@value = '-INFINITY'">
        <nvpair id="{@id}" name="migration-threshold" value="1"/>
      </xsl:when>
    </xsl:choose>
  </xsl:template>

  <xsl:template match="primitive|template">
    <xsl:variable name="starts" select="operations/op[@name = 'start' or @name = 'promote']"/>
    <xsl:variable name="requires" select="$starts[@requires][last()]/@requires"/>
    <xsl:copy>
      <xsl:apply-templates select="@*|node()"/>
      <xsl:apply-templates select="$requires" mode="move">
        <xsl:with-param name="name" select="'requires'"/>
        <xsl:with-param name="value" select="$requires"/>
      </xsl:apply-templates>
      <xsl:apply-templates select="$starts/*/nvpair[@name = 'requires']" mode="move"/>
    </xsl:copy>
  </xsl:template>

  <xsl:template match="op">
    <xsl:variable name="options" select="instance_attributes/nvpair[@name = 'interval-origin'
        or @name = 'start-delay' or @name = 'enabled' or @name = 'on-fail'
        or @name = 'record-pending' or @name = 'role' or @name = 'timeout']"/>
    <xsl:copy>
      <xsl:apply-templates select="@*"/>
      <xsl:for-each select="*">
        <xsl:copy>
          <xsl:copy-of select="@*|*[not(@name = 'requires' or @id = $options/@id)]"/>
        </xsl:copy>
      </xsl:for-each>
      <xsl:apply-templates select="$options" mode="move"/>
    </xsl:copy>
  </xsl:template>
</xsl:stylesheet>
