<?xml version="1.0" encoding="UTF-8"?>
<!-- Schema 3.10 to 4.0: drops nagios, upstart and rkt resources, and their constraints.
     Their history stays, so the libraries still see where they are active. -->
<xsl:stylesheet version="1.0" xmlns:xsl="http://www.w3.org/1999/XSL/Transform">
  <xsl:import href="upgrade-copy.xsl"/>

  <xsl:variable name="all" select="/cib/configuration/resources//*"/>
  <xsl:variable name="old"
      select="$all[self::primitive or self::template]
                  [normalize-space(@class) = 'nagios' or normalize-space(@class) = 'upstart']/@id"/>
  <xsl:variable name="agents" select="$old|$all[self::primitive][@template = $old or ../rkt]/@id"/>
  <xsl:variable name="dropped"
      select="$agents|$all[rkt]/@id
              |$all[self::group or self::clone][not(.//primitive[not(@id = $agents)])]/@id"/>

  <xsl:template match="template|primitive|group|clone|bundle|resource_ref|obj_ref">
    <xsl:if test="not(@id = $dropped)"><xsl:call-template name="keep"/></xsl:if>
  </xsl:template>

  <xsl:template match="resource_set|tag">
    <xsl:if test="@id-ref or *[not(@id = $dropped)]"><xsl:call-template name="keep"/></xsl:if>
  </xsl:template>

  <xsl:template match="constraints/*">
    <xsl:if test="not((@rsc|@with-rsc|@first|@then) = $dropped)
                  and (not(resource_set) or resource_set[@id-ref or *[not(@id = $dropped)]])">
      <xsl:call-template name="keep"/>
    </xsl:if>
  </xsl:template>
</xsl:stylesheet>
