<?xml version="1.0" encoding="UTF-8"?>
<!-- Schema 1.3 to 2.0: the new syntax of access control. -->
<xsl:stylesheet version="1.0" xmlns:xsl="http://www.w3.org/1999/XSL/Transform">
  <xsl:import href="upgrade-copy.xsl"/>

  <xsl:template match="cib/@validate-with">
    <xsl:attribute name="validate-with">pacemaker-2.0</xsl:attribute>
  </xsl:template>

  <xsl:template match="read|write|deny">
    <acl_permission id="{@id}" kind="{name()}">
      <xsl:choose>
        <!-- The name of a user is no longer an id that a reference may name. -->
        <xsl:when test="@ref = ../../acl_user/@id">
          <xsl:attribute name="xpath">//acl_target[@id='<xsl:value-of select="@ref"/>']</xsl:attribute>
        </xsl:when>
        <xsl:when test="@ref">
          <xsl:attribute name="reference"><xsl:value-of select="@ref"/></xsl:attribute>
        </xsl:when>
        <xsl:when test="@tag">
          <xsl:attribute name="object-type"><xsl:value-of select="@tag"/></xsl:attribute>
          <xsl:copy-of select="@attribute"/>
        </xsl:when>
        <xsl:otherwise>
          <xsl:attribute name="xpath">
            <xsl:value-of select="@xpath"/>
            <xsl:if test="@attribute">[@<xsl:value-of select="@attribute"/>]</xsl:if>
          </xsl:attribute>
        </xsl:otherwise>
      </xsl:choose>
    </acl_permission>
  </xsl:template>

  <xsl:template match="acl_user">
    <acl_target id="{@id}">
      <xsl:for-each select="role_ref"><role id="{@id}"/></xsl:for-each>
      <xsl:if test="read|write|deny"><role id="{@id}"/></xsl:if>
    </acl_target>
    <!-- The role takes over the id, which other elements may refer to. -->
    <acl_role id="{@id}"><xsl:apply-templates select="read|write|deny"/></acl_role>
  </xsl:template>
</xsl:stylesheet>
