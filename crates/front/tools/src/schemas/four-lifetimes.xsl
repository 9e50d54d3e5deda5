<?xml version="1.0" encoding="UTF-8"?>
<!-- Schema 3.10 to 4.0: a location's lifetime becomes part of its rule. Others are dropped. -->
<xsl:stylesheet version="1.0" xmlns:xsl="http://www.w3.org/1999/XSL/Transform">
  <xsl:import href="upgrade-copy.xsl"/>

  <xsl:template match="lifetime"/>

  <xsl:template match="rsc_location[lifetime]">
    <xsl:variable name="id" select="concat('_lifetime.', generate-id())"/>
    <xsl:copy>
      <xsl:copy-of select="@*[name() != 'node' and name() != 'score']|resource_set"/>
      <rule id="{$id}" boolean-op="and">
        <xsl:copy-of select="rule"/>
        <xsl:if test="@node">
          <rule id="{$id}.node" score="{@score}">
            <expression id="{$id}.name" attribute="#uname" operation="eq" value="{@node}"/>
          </rule>
        </xsl:if>
        <rule id="{$id}.any" boolean-op="or"><xsl:copy-of select="lifetime/rule"/></rule>
      </rule>
    </xsl:copy>
  </xsl:template>
</xsl:stylesheet>
