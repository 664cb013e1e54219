<?xml version="1.0"?>
<resource-agent name="{name}" version="1">
  <version>{version}</version>
  <longdesc lang="en">Records its calls.</longdesc>
  <shortdesc lang="en">Records its calls</shortdesc>
  <parameters>
    <parameter name="fixed" unique="1"><shortdesc lang="en">A change needs a restart</shortdesc><content type="string"/></parameter>
    <parameter name="soft" reloadable="1"><shortdesc lang="en">A change needs a reload</shortdesc><content type="string"/></parameter>
    <parameter name="score" reloadable="1"><shortdesc lang="en">Promotion score</shortdesc><content type="string"/></parameter>
  </parameters>
  <actions>
    <action name="start" timeout="20s"/>
    <action name="stop" timeout="20s"/>
    <action name="monitor" timeout="20s"/>
    <action name="promote" timeout="20s"/>
    <action name="demote" timeout="20s"/>
    <action name="notify" timeout="20s"/>
    <action name="migrate_to" timeout="20s"/>
    <action name="migrate_from" timeout="20s"/>
    <action name="meta-data" timeout="20s"/>
    <action name="{reload}" timeout="20s"/>
  </actions>
</resource-agent>
