<?xml version="1.0" encoding="UTF-8"?>
<!-- Replaces each id-ref with a copy, because later steps may change or drop the original. -->
<xsl:stylesheet version="1.0" xmlns:xsl="http://www.w3.org/1999/XSL/Transform">
  <xsl:import href="upgrade-copy.xsl"/>

  <xsl:key name="original" match="configuration//*[@id]" use="concat(name(), ' ', @id)"/>

  <xsl:template match="*[@id-ref]">
    <xsl:apply-templates select="." mode="duplicate">
      <xsl:with-param name="prefix" select="'_copy'"/>
    </xsl:apply-templates>
  </xsl:template>

  <!-- The prefix lists the references that led here, so it also shows a cycle. -->
  <xsl:template match="*[@id-ref]" mode="duplicate">
    <xsl:param name="prefix"/>
    <xsl:variable name="original" select="key('original', concat(name(), ' ', @id-ref))"/>
    <xsl:variable name="step" select="concat('.', generate-id(), '.')"/>
    <xsl:choose>
      <xsl:when test="self::nvpair">
        <xsl:if test="$original">
          <nvpair id="{$prefix}{$step}">
            <xsl:copy-of select="$original/@name|$original/@value"/>
            <xsl:copy-of select="@name"/>
          </nvpair>
        </xsl:if>
      </xsl:when>
      <xsl:when test="$original and not(contains($prefix, $step))">
        <xsl:apply-templates select="$original" mode="duplicate">
          <xsl:with-param name="prefix" select="concat($prefix, $step)"/>
        </xsl:apply-templates>
      </xsl:when>
      <xsl:otherwise><xsl:copy><xsl:copy-of select="@id-ref"/></xsl:copy></xsl:otherwise>
    </xsl:choose>
  </xsl:template>
</xsl:stylesheet>
