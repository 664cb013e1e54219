<cib crm_feature_set="3.20.0" validate-with="pacemaker-4.0" epoch="8" num_updates="0" admin_epoch="1" have-quorum="true" cib-last-written="x" update-origin="a" dc-uuid="1">
<configuration>
<crm_config>
<cluster_property_set id="opts" score="10">
<rule id="or0" boolean-op="or" score="INFINITY">
<date_expression id="d0" operation="in_range" start="2005-01-01" end="2006-01-01">
<duration id="du0" hours="1"/>
</date_expression>
<expression id="e0" attribute="#uname" operation="eq" value="n1"/>
</rule>
<nvpair id="o1" name="stonith-enabled" value="true"/>
<nvpair id="o2" name="stonith-action" value="off"/>
</cluster_property_set>
<cluster_property_set id="opts2">
<nvpair id-ref="o1"/>
</cluster_property_set>
</crm_config>
<rsc_defaults>
<meta_attributes id="rd">
<nvpair id="rd1" name="resource-stickiness" value="1"/>
<rule id="rdr">
<rsc_expression id="rdre" class="ocf" provider="heartbeat" type="Dummy"/>
</rule>
</meta_attributes>
</rsc_defaults>
<op_defaults>
<meta_attributes id="od">
<rule id="odr" boolean-op="and">
<op_expression id="ode" name="monitor" interval="10s"/>
<rule id="odr2">
<date_expression id="d1" operation="date_spec">
<date_spec id="ds1" hours="9-16" weekdays="1-5"/>
</date_expression>
</rule>
</rule>
<nvpair id="od1" name="timeout" value="30s"/>
</meta_attributes>
</op_defaults>
<nodes>
<node id="1" uname="n1" type="member">
<instance_attributes id="n1a">
<nvpair id="n1a1" name="standby" value="off"/>
</instance_attributes>
<utilization id="n1u">
<nvpair id="n1u1" name="cpu" value="4"/>
</utilization>
</node>
<node id="2" uname="n2" type="remote" description="x" score="5"/>
</nodes>
<resources>
<template id="t1" class="ocf" provider="heartbeat" type="Dummy" description="t">
<operations>
<op id="t1m" name="monitor" interval="10s"/>
</operations>
</template>
<primitive id="p1" class="ocf" provider="heartbeat" type="Dummy">
<instance_attributes id="p1a" score="3">
<rule id="p1r" score-attribute="foo">
<expression id="p1e" attribute="x" operation="gt" type="integer" value="3" value-source="literal"/>
</rule>
<nvpair id="p1a1" name="a" value="b"/>
</instance_attributes>
<meta_attributes id="p1m">
<nvpair id="p1m1" name="target-role" value="Started"/>
</meta_attributes>
<utilization id="p1u">
<nvpair id="p1u1" name="cpu" value="1"/>
</utilization>
<operations id="p1ops">
<op id="p1op" name="monitor" interval="10s" timeout="20s" start-delay="0" enabled="true" record-pending="false" role="Started" on-fail="restart">
<meta_attributes id="p1opm">
<nvpair id="p1opm1" name="x" value="y"/>
</meta_attributes>
<instance_attributes id="p1opi">
<nvpair id="p1opi1" name="x" value="y"/>
</instance_attributes>
</op>
<op id="p1op2" name="start" interval="0" interval-origin="2005-01-01"/>
</operations>
</primitive>
<primitive id="p2" template="t1">
<meta_attributes id-ref="p1m"/>
<operations id-ref="p1ops"/>
</primitive>
<primitive id="p3" class="stonith" type="fence_x"/>
<group id="g1" description="g">
<meta_attributes id="g1m">
<nvpair id="g1m1" name="ordered" value="1"/>
</meta_attributes>
<primitive id="p4" class="systemd" type="x"/>
<primitive id="p5" class="lsb" type="x"/>
</group>
<clone id="c1">
<meta_attributes id="c1m">
<nvpair id="c1m1" name="interleave" value="true"/>
</meta_attributes>
<primitive id="p6" class="service" type="y"/>
</clone>
<clone id="c2">
<group id="g2">
<primitive id="p7" class="heartbeat" type="y"/>
</group>
</clone>
<bundle id="b1">
<meta_attributes id="b1m"/>
<docker image="i" replicas="2" replicas-per-host="1" promoted-max="1" run-command="x" network="n" options="o"/>
<network ip-range-start="10.0.0.1" control-port="3121" host-interface="eth0" host-netmask="24" add-host="true">
<port-mapping id="pm1" port="80" internal-port="8080"/>
<port-mapping id="pm2" range="100-200"/>
</network>
<storage>
<storage-mapping id="sm1" source-dir="/a" target-dir="/b" options="rw"/>
<storage-mapping id="sm2" source-dir-root="/a" target-dir="/c"/>
</storage>
<primitive id="p8" class="ocf" provider="pacemaker" type="Stateful"/>
</bundle>
<bundle id="b2">
<podman image="i"/>
</bundle>
</resources>
<constraints>
<rsc_location id="l1" rsc="p1" node="n1" score="100" role="Started" resource-discovery="exclusive"/>
<rsc_location id="l2" rsc-pattern="p.*" node="n1" score="-INFINITY"/>
<rsc_location id="l3" rsc="p2">
<rule id="l3r" score="-100" role="Promoted" boolean-op="or">
<expression id="l3e" attribute="a" operation="defined"/>
<rule id-ref="p1r"/>
</rule>
</rsc_location>
<rsc_location id="l4" node="n2" score="3">
<resource_set id="l4s" role="Stopped">
<resource_ref id="p1"/>
</resource_set>
<resource_set id-ref="l4s"/>
</rsc_location>
<rsc_location id="l5">
<resource_set id="l5s">
<resource_ref id="p1"/>
</resource_set>
<rule id="l5r" score="1">
<date_expression id="l5d" operation="gt" start="2001-01-01"/>
<date_expression id="l5d2" operation="lt" end="2001-01-01"/>
</rule>
</rsc_location>
<rsc_colocation id="co1" rsc="p1" with-rsc="p2" score="10" influence="true" node-attribute="rack" rsc-role="Started" with-rsc-role="Master"/>
<rsc_colocation id="co2" score="INFINITY">
<resource_set id="co2s" sequential="false" score="3">
<resource_ref id="p4"/>
<resource_ref id="g1"/>
</resource_set>
<resource_set id="co2t" sequential="true" ordering="group">
<resource_ref id="c1"/>
</resource_set>
</rsc_colocation>
<rsc_order id="or1" first="p1" then="p2" first-action="start" then-action="promote" kind="Optional" symmetrical="true" require-all="false"/>
<rsc_order id="or2" score="10">
<resource_set id="or2s" require-all="true" action="start" kind="Serialize" ordering="listed">
<resource_ref id="p4"/>
</resource_set>
<resource_set id="or2t">
<resource_ref id="p5"/>
</resource_set>
</rsc_order>
<rsc_ticket id="ti1" rsc="p1" rsc-role="Started" ticket="T" loss-policy="fence"/>
<rsc_ticket id="ti2" ticket="T">
<resource_set id="ti2s" role="Slave">
<resource_ref id="p4"/>
</resource_set>
</rsc_ticket>
</constraints>
<fencing-topology>
<fencing-level id="f1" target="n1" index="1" devices="p3,x"/>
<fencing-level id="f2" target-pattern="n.*" index="2" devices="p3"/>
<fencing-level id="f3" target-attribute="a" target-value="b" index="9" devices="p3"/>
</fencing-topology>
<acls>
<acl_role id="ro" description="d">
<acl_permission id="ap1" kind="read" xpath="/cib"/>
<acl_permission id="ap2" kind="write" reference="p1" description="q"/>
<acl_permission id="ap3" kind="deny" object-type="nvpair" attribute="value"/>
</acl_role>
<acl_target id="joe" name="joe">
<role id="ro"/>
</acl_target>
<acl_group id="grp">
<role id="ro"/>
</acl_group>
</acls>
<tags>
<tag id="tg">
<obj_ref id="p1"/>
<obj_ref id="zzz"/>
</tag>
</tags>
<alerts>
<alert id="al" path="/x" description="d">
<meta_attributes id="alm">
<nvpair id="alm1" name="timeout" value="1"/>
</meta_attributes>
<select>
<select_nodes/>
<select_fencing/>
<select_resources/>
<select_attributes>
<attribute id="ala" name="s"/>
</select_attributes>
</select>
<instance_attributes id="ali"/>
<recipient id="rec" value="x" description="y">
<instance_attributes id="reci"/>
<meta_attributes id="recm"/>
</recipient>
</alert>
</alerts>
</configuration>
<status>
<node_state id="1" foo="bar">
<x id="p1"/>text</node_state>
</status>
</cib>
