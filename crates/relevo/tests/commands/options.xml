<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="name" name="cluster-name" value="old"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1">
        <instance_attributes id="nodes-1">
          <nvpair id="n1-standby" name="standby" value="off"/>
          <nvpair id="n1-maintenance" name="maintenance" value="off"/>
          <nvpair id="n1-site" name="site" value="old"/>
          <nvpair id="n1-score" name="master-S" value="1"/>
        </instance_attributes>
      </node>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3">
        <instance_attributes id="nodes-3">
          <nvpair id="n3-standby" name="standby" value="on"/>
          <nvpair id="n3-maintenance" name="maintenance" value="true"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="A" class="ocf" provider="pacemaker" type="Dummy">
        <instance_attributes id="A-parameters">
          <nvpair id="A-fake" name="fake" value="old"/>
        </instance_attributes>
        <operations>
          <op id="A-monitor" name="monitor" interval="10s"/>
        </operations>
      </primitive>
      <primitive id="B" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="B-meta">
          <nvpair id="B-maintenance" name="maintenance" value="true"/>
        </meta_attributes>
        <operations>
          <op id="B-monitor" name="monitor" interval="10s" enabled="false"/>
          <op id="B-slow" name="monitor" interval="20s" role="Stopped"/>
        </operations>
      </primitive>
      <primitive id="Absent" class="ocf" provider="none" type="None"/>
      <group id="G">
        <primitive id="G1" class="ocf" provider="pacemaker" type="Dummy"/>
        <primitive id="G2" class="ocf" provider="pacemaker" type="Dummy"/>
      </group>
      <clone id="S-clone">
        <meta_attributes id="S-clone-meta">
          <nvpair id="S-clone-promotable" name="promotable" value="true"/>
        </meta_attributes>
        <primitive id="S" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone>
      <bundle id="Box">
        <docker image="old"/>
      </bundle>
      <primitive id="F" class="stonith" type="fence_none">
        <operations>
          <op id="F-monitor" name="monitor" interval="60s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="cli-prefer-B" rsc="B" role="Started" node="n2" score="INFINITY"/>
      <rsc_location id="cli-ban-B-on-n1" rsc="B" role="Started" node="n1" score="-INFINITY"/>
      <rsc_location id="cli-ban-S-clone-on-n2" rsc="S-clone" role="Started">
        <rule id="expired" score="-INFINITY">
          <date_expression id="expired-end" operation="lt" end="2010-01-01"/>
        </rule>
      </rsc_location>
      <rsc_colocation id="B-with-A" rsc="B" with-rsc="A" score="INFINITY"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="defaults">
        <nvpair id="defaults-priority" name="priority" value="1"/>
      </meta_attributes>
    </rsc_defaults>
    <op_defaults>
      <meta_attributes id="op-defaults">
        <nvpair id="op-defaults-timeout" name="timeout" value="20s"/>
      </meta_attributes>
    </op_defaults>
    <acls>
      <acl_role id="reader"/>
      <acl_target id="ana">
        <role id="reader"/>
      </acl_target>
    </acls>
    <tags>
      <tag id="T">
        <obj_ref id="G1"/>
        <obj_ref id="G2"/>
      </tag>
    </tags>
    <alerts>
      <alert id="mail" path="/bin/true">
        <recipient id="first" value="a"/>
        <recipient id="second" value="b"/>
      </alert>
    </alerts>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="A" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="A_last_0" operation="start" call-id="1" rc-code="0" op-status="0" interval="0" transition-key="1:1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/>
    <tickets>
      <ticket_state id="site" granted="true" standby="true" note="old"/>
    </tickets>
  </status>
</cib>
