<?xml version="1.0" encoding="UTF-8"?>
<!-- Repairs references to elements that an earlier step dropped: each makes a CIB invalid. -->
<xsl:stylesheet version="1.0" xmlns:xsl="http://www.w3.org/1999/XSL/Transform">
  <xsl:import href="upgrade-copy.xsl"/>

  <xsl:key name="defined" use="normalize-space(@id)"
      match="configuration//*[@id][not(self::resource_ref or self::obj_ref or self::role
                                       or self::node or self::acl_target)]"/>
  <xsl:key name="uses" use="normalize-space()"
      match="@id-ref|@template|@rsc|@with-rsc|@first|@then|resource_ref/@id|obj_ref/@id|role/@id"/>

  <xsl:template match="acl_permission/@reference">
    <xsl:choose>
      <xsl:when test="key('defined', normalize-space())"><xsl:copy/></xsl:when>
      <xsl:otherwise><xsl:attribute name="xpath">/*[false()]</xsl:attribute></xsl:otherwise>
    </xsl:choose>
  </xsl:template>

  <!-- The schemas let a reference name any element. An empty set has no other effect.
       Since schema 3.3, the id of an obj_ref is any text. -->
  <xsl:template match="crm_config">
    <xsl:variable name="tags" select="../tags[/cib/@validate-with = 'pacemaker-3.0']"/>
    <xsl:copy>
      <xsl:copy-of select="node()"/>
      <xsl:for-each select="(../*[not(self::tags)]|$tags)//@*[key('uses', normalize-space())]
                            [not(key('defined', normalize-space()))]">
        <xsl:variable name="uses" select="key('uses', normalize-space())[$tags or not(parent::obj_ref)]"/>
        <xsl:if test="generate-id() = generate-id($uses)"><cluster_property_set id="{.}"/></xsl:if>
      </xsl:for-each>
    </xsl:copy>
  </xsl:template>
</xsl:stylesheet>
