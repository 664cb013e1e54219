<cib epoch="12" num_updates="3" admin_epoch="1" validate-with="pacemaker-3.9" crm_feature_set="3.16.0" cib-last-written="Thu Aug 23 16:49:17 2012" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="shop"/>
        <nvpair id="cib-bootstrap-options-placement-strategy" name="placement-strategy" value="balanced"/>
      </cluster_property_set>
      <cluster_property_set id="night" score="100">
        <rule id="night-rule" boolean-op="and" score="INFINITY">
          <date_expression id="night-rule-expr" operation="date_spec">
            <date_spec id="night-rule-expr-datespec" hours="20-23"/>
          </date_expression>
        </rule>
        <nvpair id="night-s" name="stonith-enabled" value="false"/>
        <nvpair id="night-batch-limit" name="batch-limit" value="50"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="alfa">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-site" name="site" value="north"/>
          <nvpair id="nodes-1-standby" name="standby" value="off"/>
        </instance_attributes>
        <utilization id="nodes-1-utilization">
          <nvpair id="nodes-1-utilization-cpu" name="cpu" value="8"/>
          <nvpair id="nodes-1-utilization-ram" name="ram" value="1024"/>
        </utilization>
      </node>
      <node id="2" uname="bravo">
        <instance_attributes id="nodes-2">
          <nvpair id="nodes-2-site" name="site" value="south side"/>
        </instance_attributes>
      </node>
      <node id="3" uname="charlie"/>
      <node id="gw" uname="gw" type="remote"/>
    </nodes>
    <resources>
      <template id="tmpl" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="tmpl-meta">
          <nvpair id="tmpl-meta-p" name="priority" value="3"/>
        </meta_attributes>
        <operations>
          <op id="tmpl-mon" name="monitor" interval="11s"/>
        </operations>
      </template>
      <primitive id="web" class="ocf" provider="pacemaker" type="Dummy" description="the web server">
        <instance_attributes id="web-instance_attributes">
          <nvpair id="web-instance_attributes-mandatory" name="mandatory" value="a b"/>
          <nvpair id="web-instance_attributes-optional" name="optional" value="say &quot;hi&quot;"/>
        </instance_attributes>
        <operations>
          <op id="web-monitor-interval-10s" name="monitor" interval="10s" timeout="20s" on-fail="restart">
            <instance_attributes id="web-mon-ia">
              <nvpair id="web-mon-ocl" name="OCF_CHECK_LEVEL" value="10"/>
            </instance_attributes>
          </op>
          <op id="web-start-interval-0s" name="start" interval="0s" timeout="90"/>
        </operations>
        <meta_attributes id="web-meta_attributes">
          <rule id="web-meta-rule" score="10">
            <expression id="web-meta-rule-e" attribute="site" operation="eq" value="north"/>
          </rule>
          <nvpair id="web-meta_attributes-is-managed" name="is-managed" value="true"/>
        </meta_attributes>
        <utilization id="web-utilization">
          <nvpair id="web-utilization-cpu" name="cpu" value="2"/>
        </utilization>
      </primitive>
      <group id="front">
        <primitive id="front-ip" class="ocf" provider="pacemaker" type="Dummy">
          <operations>
            <op id="front-ip-monitor-interval-10s" name="monitor" interval="10s" timeout="20s"/>
          </operations>
        </primitive>
        <primitive id="front-fs" class="ocf" provider="pacemaker" type="Dummy">
          <meta_attributes id="front-fs-meta_attributes">
            <nvpair id="front-fs-meta_attributes-target-role" name="target-role" value="Stopped"/>
          </meta_attributes>
        </primitive>
        <primitive id="front-app" class="systemd" type="app"/>
        <meta_attributes id="front-meta_attributes">
          <nvpair id="front-meta_attributes-is-managed" name="is-managed" value="false"/>
        </meta_attributes>
      </group>
      <clone id="ping-clone">
        <primitive id="ping" class="ocf" provider="pacemaker" type="Dummy"/>
        <meta_attributes id="ping-clone-meta_attributes">
          <nvpair id="ping-clone-meta_attributes-interleave" name="interleave" value="true"/>
        </meta_attributes>
      </clone>
      <clone id="db-clone">
        <meta_attributes id="db-clone-meta_attributes">
          <nvpair id="db-clone-meta_attributes-promotable" name="promotable" value="true"/>
          <nvpair id="db-clone-meta_attributes-promoted-max" name="promoted-max" value="1"/>
        </meta_attributes>
        <primitive id="db" class="ocf" provider="pacemaker" type="Stateful">
          <operations>
            <op id="db-monitor-interval-10s" name="monitor" interval="10s" role="Promoted" timeout="20s"/>
            <op id="db-monitor-interval-11s" name="monitor" interval="11s" role="Unpromoted" timeout="20s"/>
          </operations>
        </primitive>
      </clone>
      <clone id="stor-clone">
        <group id="stor">
          <primitive id="stor-dlm" class="ocf" provider="pacemaker" type="Dummy"/>
          <primitive id="stor-lvm" class="ocf" provider="pacemaker" type="Dummy"/>
        </group>
      </clone>
      <clone id="old-master">
        <primitive id="oldms" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone>
      <bundle id="box">
        <podman image="example/box:1" replicas="3" promoted-max="1" options="-e A=b"/>
        <network ip-range-start="10.0.0.10" control-port="3121" host-interface="eth0" host-netmask="24">
          <port-mapping id="box-port-map-80" port="80"/>
          <port-mapping id="box-port-map-r" range="100-200"/>
        </network>
        <storage>
          <storage-mapping id="box-storage-map" source-dir="/srv/a" target-dir="/a" options="rw"/>
          <storage-mapping id="box-storage-map-1" source-dir-root="/srv/b" target-dir="/b"/>
        </storage>
        <primitive id="inbox" class="ocf" provider="pacemaker" type="Stateful"/>
      </bundle>
      <bundle id="emptybox">
        <docker image="example/empty"/>
        <meta_attributes id="emptybox-meta_attributes">
          <nvpair id="emptybox-meta_attributes-target-role" name="target-role" value="Stopped"/>
        </meta_attributes>
      </bundle>
      <primitive id="vm" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="vm-meta_attributes">
          <nvpair id="vm-meta_attributes-remote-node" name="remote-node" value="guest1"/>
        </meta_attributes>
      </primitive>
      <primitive id="gw" class="ocf" provider="pacemaker" type="remote">
        <instance_attributes id="gw-instance_attributes">
          <nvpair id="gw-instance_attributes-server" name="server" value="10.1.1.1"/>
        </instance_attributes>
      </primitive>
      <primitive id="F1" class="stonith" type="fence_ipmilan">
        <instance_attributes id="F1-instance_attributes">
          <nvpair id="F1-ia-ip" name="ip" value="10.2.2.2"/>
          <nvpair id="F1-ia-u" name="username" value="root"/>
          <nvpair id="F1-ia-hl" name="pcmk_host_list" value="alfa,bravo"/>
        </instance_attributes>
        <operations>
          <op id="F1-monitor-interval-60s" name="monitor" interval="60s"/>
        </operations>
      </primitive>
      <primitive id="F2" class="stonith" type="fence_xvm"/>
    </resources>
    <constraints>
      <rsc_location id="loc-web" rsc="web" node="alfa" score="100"/>
      <rsc_location id="loc-pat" rsc-pattern="front.*" node="bravo" score="-INFINITY" resource-discovery="never"/>
      <rsc_location id="loc-rule" rsc="db-clone">
        <rule id="loc-rule-r" role="Promoted" score="50" boolean-op="or">
          <expression id="loc-rule-r-e" attribute="site" operation="eq" value="north"/>
          <rule id="loc-rule-rr" boolean-op="and">
            <expression id="loc-rule-rr-e" attribute="#uname" operation="ne" value="bravo"/>
            <date_expression id="loc-rule-rr-d" operation="gt" start="2100-01-01"/>
          </rule>
        </rule>
      </rsc_location>
      <rsc_location id="loc-old" rsc="ping-clone">
        <rule id="loc-old-r" score="-INFINITY">
          <date_expression id="loc-old-r-e" operation="lt" end="2010-01-01"/>
        </rule>
      </rsc_location>
      <rsc_location id="loc-set" node="charlie" score="5">
        <resource_set id="loc-set-0">
          <resource_ref id="web"/>
          <resource_ref id="front"/>
        </resource_set>
      </rsc_location>
      <rsc_location id="a-role" rsc="db-clone" role="Promoted" node="alfa" score="0" resource-discovery="always"/>
      <rsc_location id="cli-ban" rsc="web" role="Started" node="alfa" score="-5"/>
      <rsc_location id="a-pat" rsc-pattern="x.*">
        <rule id="a-pat-r" score-attribute="p">
          <date_expression id="a-pat-e" operation="date_spec">
            <date_spec id="a-pat-s" years="2020-2100"/>
          </date_expression>
        </rule>
      </rsc_location>
      <rsc_location id="loc-later" rsc="web">
        <rule id="loc-later-r" score="1">
          <date_expression id="loc-later-e" operation="gt" start="2100-01-01"/>
        </rule>
      </rsc_location>
      <rsc_location id="z-db" rsc="db" node="bravo" score="1"/>
      <rsc_colocation id="col-1" rsc="front" with-rsc="db-clone" with-rsc-role="Promoted" score="INFINITY"/>
      <rsc_colocation id="col-set" score="200">
        <resource_set id="col-set-0" sequential="false">
          <resource_ref id="web"/>
          <resource_ref id="front"/>
        </resource_set>
        <resource_set id="col-set-1" role="Promoted">
          <resource_ref id="db-clone"/>
        </resource_set>
      </rsc_colocation>
      <rsc_order id="ord-1" first="db-clone" first-action="promote" then="front" then-action="start" kind="Optional"/>
      <rsc_order id="ord-set" symmetrical="false" kind="Mandatory">
        <resource_set id="ord-set-0" require-all="false" action="start">
          <resource_ref id="ping-clone"/>
          <resource_ref id="stor-clone"/>
        </resource_set>
        <resource_set id="ord-set-1">
          <resource_ref id="web"/>
        </resource_set>
      </rsc_order>
      <rsc_ticket id="tic-1" rsc="web" ticket="T1" loss-policy="stop"/>
      <rsc_ticket id="tic-set" ticket="T2" loss-policy="fence">
        <resource_set id="tic-set-0" role="Promoted">
          <resource_ref id="db-clone"/>
        </resource_set>
      </rsc_ticket>
    </constraints>
    <fencing-topology>
      <fencing-level id="fl-alfa-1" index="1" target="alfa" devices="F1,F2"/>
      <fencing-level id="fl-p" index="2" target-pattern="b.*" devices="F1"/>
      <fencing-level id="fl-a" index="1" target-attribute="site" target-value="north" devices="F2"/>
      <fencing-level id="l5" index="3" target="aa" devices="F1"/>
      <fencing-level id="l6" index="1" target-attribute="zz" target-value="a" devices="F1"/>
    </fencing-topology>
    <op_defaults>
      <meta_attributes id="op_defaults-meta_attributes">
        <rule id="od-r" boolean-op="and">
          <rsc_expression id="od-r-r" class="ocf" type="minimal"/>
          <op_expression id="od-r-o" name="monitor" interval="10s"/>
        </rule>
        <nvpair id="od-t" name="timeout" value="33s"/>
      </meta_attributes>
    </op_defaults>
    <rsc_defaults>
      <meta_attributes id="past">
        <rule id="past-r" score="1">
          <date_expression id="past-e" operation="lt" end="2010-01-01"/>
        </rule>
        <nvpair id="past-p" name="priority" value="1 2"/>
      </meta_attributes>
      <meta_attributes id="later">
        <rule id="later-r" score="1">
          <date_expression id="later-e" operation="gt" start="2100-01-01"/>
        </rule>
        <nvpair id="later-p" name="priority" value="2"/>
      </meta_attributes>
      <meta_attributes id="build-resource-defaults">
        <nvpair id="build-resource-stickiness" name="resource-stickiness" value="1"/>
      </meta_attributes>
      <meta_attributes id="rd2" score="9">
        <rule id="rd2-r">
          <rsc_expression id="rd2-e" class="stonith"/>
        </rule>
        <nvpair id="rd2-p" name="priority" value="9"/>
      </meta_attributes>
    </rsc_defaults>
    <acls>
      <acl_role id="look" description="see all">
        <acl_permission id="look-read" kind="read" xpath="/cib"/>
      </acl_role>
      <acl_role id="op1">
        <acl_permission id="op1-write" kind="write" reference="web"/>
        <acl_permission id="op1-deny" kind="deny" object-type="nodes"/>
      </acl_role>
      <acl_target id="ann">
        <role id="look"/>
        <role id="op1"/>
      </acl_target>
      <acl_group id="staff">
        <role id="look"/>
      </acl_group>
    </acls>
    <tags>
      <tag id="blue">
        <obj_ref id="web"/>
        <obj_ref id="front"/>
      </tag>
      <tag id="red">
        <obj_ref id="db-clone"/>
      </tag>
    </tags>
    <alerts>
      <alert id="mail" path="/usr/bin/mail" description="by mail">
        <select>
          <select_nodes/>
          <select_attributes>
            <attribute id="mail-s" name="site"/>
          </select_attributes>
        </select>
        <instance_attributes id="mail-ia">
          <nvpair id="mail-z" name="z" value="a b"/>
          <nvpair id="mail-ia-debug" name="debug" value="1"/>
        </instance_attributes>
        <meta_attributes id="mail-ma">
          <nvpair id="mail-ma-t" name="timeout" value="15s"/>
        </meta_attributes>
        <recipient id="mail-r" value="root@x">
          <meta_attributes id="rm">
            <nvpair id="rm1" name="timeout" value="1"/>
          </meta_attributes>
          <instance_attributes id="ri">
            <nvpair id="ri1" name="o" value="1"/>
          </instance_attributes>
        </recipient>
        <recipient id="mail-r2" value="two words" description="b"/>
      </alert>
      <alert id="bare" path="/b"/>
    </alerts>
  </configuration>
  <status>
    <node_state id="1" uname="alfa" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-f" name="fail-count-web#monitor_10000" value="2"/>
          <nvpair id="status-1-l" name="last-failure-web#monitor_10000" value="1700000000"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
  </status>
</cib>
