<?xml version="1.0" encoding="UTF-8"?>
<!-- Schema 3.10 to 4.0: rewrites the constructs that have a replacement. -->
<xsl:stylesheet version="1.0" xmlns:xsl="http://www.w3.org/1999/XSL/Transform">
  <xsl:import href="upgrade-copy.xsl"/>

  <!-- One nvpair of each name counts: the first after the last #default, or else that #default. -->
  <xsl:template match="nvpair">
    <xsl:variable name="before" select="preceding-sibling::nvpair[@name = current()/@name][1]"/>
    <xsl:variable name="after" select="following-sibling::nvpair[@name = current()/@name]"/>
    <xsl:if test="@value = '#default' and not($after)
                  or not((.|$after)/@value = '#default' or $before/@value != '#default')">
      <xsl:copy-of select="."/>
    </xsl:if>
  </xsl:template>

  <xsl:template match="master">
    <clone>
      <xsl:copy-of select="@*"/>
      <meta_attributes id="_promotable.{generate-id()}" score="INFINITY">
        <nvpair id="_promotable.{generate-id()}.pair" name="promotable" value="true"/>
      </meta_attributes>
      <xsl:apply-templates/>
    </clone>
  </xsl:template>

  <xsl:template match="@masters">
    <xsl:attribute name="promoted-max"><xsl:value-of select="."/></xsl:attribute>
  </xsl:template>

  <xsl:template match="node/@type[normalize-space() = 'ping']">
    <xsl:attribute name="type">member</xsl:attribute>
  </xsl:template>

  <xsl:template match="constraints">
    <xsl:copy>
      <xsl:apply-templates/>
      <xsl:for-each select="../nodes/node[@type = 'ping']">
        <rsc_location id="_ping.{generate-id()}" rsc-pattern=".*" node="{@uname}" score="-INFINITY"
            resource-discovery="never"/>
      </xsl:for-each>
    </xsl:copy>
  </xsl:template>

  <!-- One constraint for each rule. The first keeps the id. -->
  <xsl:template match="rsc_location">
    <xsl:copy><xsl:copy-of select="@*|resource_set|rule[1]|lifetime"/></xsl:copy>
    <xsl:for-each select="rule[position() > 1]">
      <xsl:variable name="id" select="concat('_rule.', generate-id())"/>
      <rsc_location id="{$id}">
        <xsl:copy-of select="../@*[name() != 'id']"/>
        <xsl:apply-templates select="../resource_set|.|../lifetime" mode="duplicate">
          <xsl:with-param name="prefix" select="$id"/>
        </xsl:apply-templates>
      </rsc_location>
    </xsl:for-each>
  </xsl:template>
</xsl:stylesheet>
