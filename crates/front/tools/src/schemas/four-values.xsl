<?xml version="1.0" encoding="UTF-8"?>
<!-- Schema 3.10 to 4.0: renames or drops options. References are already expanded. -->
<xsl:stylesheet version="1.0" xmlns:xsl="http://www.w3.org/1999/XSL/Transform">
  <xsl:import href="upgrade-copy.xsl"/>

  <xsl:template match="cib/@validate-with">
    <xsl:attribute name="validate-with">pacemaker-4.0</xsl:attribute>
  </xsl:template>

  <xsl:template match="nvpair[not(@value)]" priority="1"/>
  <xsl:template match="date_spec/@moon|fencing-level[translate(@index, '+', '') > 9]"/>

  <xsl:template match="cluster_property_set/nvpair">
    <xsl:choose>
      <xsl:when test="@name = 'remove-after-stop'"/>
      <xsl:when test="@name = 'crmd-finalization-timeout' or @name = 'crmd-integration-timeout'">
        <nvpair id="{@id}" name="join-{substring-after(@name, '-')}" value="{@value}"/>
      </xsl:when>
      <xsl:when test="@name = 'crmd-transition-delay'">
        <nvpair id="{@id}" name="transition-delay" value="{@value}"/>
      </xsl:when>
      <xsl:when test="@name = 'stonith-action' and @value = 'poweroff'">
        <nvpair id="{@id}" name="{@name}" value="off"/>
      </xsl:when>
      <xsl:otherwise><xsl:copy-of select="."/></xsl:otherwise>
    </xsl:choose>
  </xsl:template>

  <xsl:template match="meta_attributes/nvpair">
    <xsl:choose>
      <xsl:when test="(@name = 'can_fail' or @name = 'role_after_failure')
                      and (ancestor::op or ancestor::op_defaults)"/>
      <xsl:when test="@name = 'restart-type' and (ancestor::resources or ancestor::rsc_defaults)"/>
      <xsl:otherwise><xsl:copy-of select="."/></xsl:otherwise>
    </xsl:choose>
  </xsl:template>
</xsl:stylesheet>
