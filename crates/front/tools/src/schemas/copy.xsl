<?xml version="1.0" encoding="UTF-8"?>
<!-- Copies a CIB. The other stylesheets import this one, and override what they change. -->
<xsl:stylesheet version="1.0" xmlns:xsl="http://www.w3.org/1999/XSL/Transform">
  <xsl:template match="@*|node()" name="keep">
    <xsl:copy><xsl:apply-templates select="@*|node()"/></xsl:copy>
  </xsl:template>

  <xsl:template match="/cib/status"><xsl:copy-of select="."/></xsl:template>

  <!-- A second copy of an element. The prefix keeps its ids unique. -->
  <xsl:template match="*" mode="duplicate">
    <xsl:param name="prefix"/>
    <xsl:copy>
      <xsl:copy-of select="@*"/>
      <xsl:if test="@id and not(self::resource_ref)">
        <xsl:attribute name="id">
          <xsl:value-of select="concat($prefix, '-', normalize-space(@id))"/>
        </xsl:attribute>
      </xsl:if>
      <xsl:apply-templates select="*" mode="duplicate">
        <xsl:with-param name="prefix" select="$prefix"/>
      </xsl:apply-templates>
    </xsl:copy>
  </xsl:template>
</xsl:stylesheet>
