<cib epoch="7" num_updates="0" admin_epoch="0" validate-with="pacemaker-3.9" crm_feature_set="3.16.0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="first"><nvpair id="first-mm" name="maintenance-mode" value="false"/><nvpair id="first-x" name="own" value="1"/></cluster_property_set>
      <cluster_property_set id="cib-bootstrap-options"><nvpair id="opt-se" name="stonith-enabled" value="false"/><nvpair id="opt-mm" name="maintenance-mode" value="false"/></cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1" description="left"><instance_attributes id="n1-a" score="5"><nvpair id="n1-a-rack" name="rack" value="1"/></instance_attributes><instance_attributes id="n1-b"><nvpair id="n1-b-rack" name="rack" value="2"/><nvpair id="n1-b-standby" name="standby" value="on"/></instance_attributes><utilization id="n1-u"><nvpair id="n1-u-cpu" name="cpu" value="2"/></utilization><utilization id="n1-v"><nvpair id="n1-v-ram" name="ram" value="3"/></utilization></node>
      <node id="2" uname="n2" type="member"><instance_attributes id="n2-a"/></node>
    </nodes>
    <resources>
      <template id="T" class="ocf" provider="pcsmock" type="params"><instance_attributes id="T-i"><nvpair id="T-i-m" name="mandatory" value="t"/></instance_attributes></template>
      <primitive id="A" class="ocf" provider="pcsmock" type="params">
        <meta_attributes id="A-m1" score="2"><nvpair id="A-m1-t" name="target-role" value="Stopped"/><nvpair id="A-m1-p" name="priority" value="1"/></meta_attributes>
        <instance_attributes id="A-i1"><rule id="A-i1-r" score="0"><expression id="A-i1-e" attribute="#uname" operation="eq" value="n1"/></rule><nvpair id="A-i1-m" name="mandatory" value="one"/></instance_attributes>
        <instance_attributes id="A-i2"><nvpair id="A-i2-m" name="mandatory" value="two"/><nvpair id="A-i2-o" name="optional" value=""/></instance_attributes>
        <meta_attributes id="A-m2"><nvpair id="A-m2-t" name="target-role" value="Started"/><nvpair id="A-m2-m" name="is-managed" value="false"/></meta_attributes>
        <operations id="A-ops"><op id="A-mon" name="monitor" interval="1min" enabled="false"><meta_attributes id="A-mon-m"><nvpair id="A-mon-m-t" name="timeout" value="9"/></meta_attributes></op><op id="A-mon2" name="monitor" interval="10" description="a b"/><op id="A-stop" name="stop" interval="0" on-fail="block"/></operations>
        <utilization id="A-u1"><nvpair id="A-u1-c" name="cpu" value="1"/></utilization><utilization id="A-u2"><nvpair id="A-u2-c" name="ram" value="2"/></utilization>
      </primitive>
      <primitive id="B" class="ocf" provider="pcsmock" type="minimal"><meta_attributes id="B-meta_attributes"/><operations/></primitive>
      <group id="G" description="a group"><meta_attributes id="G-m"><nvpair id="G-m-t" name="target-role" value="stopped"/></meta_attributes><instance_attributes id="G-i"><nvpair id="G-i-x" name="x" value="y"/></instance_attributes><primitive id="G1" class="ocf" provider="pcsmock" type="minimal"/></group>
      <master id="M"><meta_attributes id="M-m"><nvpair id="M-m-max" name="master-max" value="1"/><nvpair id="M-m-t" name="target-role" value="Master"/></meta_attributes><primitive id="M1" class="ocf" provider="pcsmock" type="stateful"><operations><op id="M1-a" name="monitor" interval="5s" role="Master"/><op id="M1-b" name="monitor" interval="6s" role="Slave"/></operations></primitive></master>
      <master id="MG"><group id="MGG"><primitive id="MG1" class="ocf" provider="pcsmock" type="stateful"/></group></master>
      <clone id="C" description="unique"><group id="CG"><primitive id="C1" class="ocf" provider="pcsmock" type="unique"><instance_attributes id="C1-i"><nvpair id="C1-i-s" name="state" value="s"/></instance_attributes></primitive><primitive id="C2" class="ocf" provider="pcsmock" type="minimal"><meta_attributes id="C2-m"><nvpair id="C2-m-t" name="target-role" value="Stopped"/></meta_attributes></primitive></group><meta_attributes id="C-m"><nvpair id="C-m-u" name="globally-unique" value="true"/><nvpair id="C-m-m" name="is-managed" value="no"/><nvpair id="C-m-t" name="target-role" value="Stopped"/></meta_attributes></clone>
      <group id="SG"><primitive id="S1" class="stonith" type="fence_pcsmock_minimal"/><primitive id="S2" class="stonith" type="fence_pcsmock_unfencing"><meta_attributes id="S2-m"><nvpair id="S2-m-p" name="provides" value="unfencing"/></meta_attributes></primitive></group>
      <clone id="SC"><primitive id="S3" class="stonith" type="fence_pcsmock_minimal"/></clone>
      <bundle id="U" description="box"><meta_attributes id="U-m"><nvpair id="U-m-x" name="priority" value="1"/></meta_attributes><docker image="i" masters="1" replicas="2"/><network control-port="1234"><port-mapping id="U-p" port="80"/></network><primitive id="U1" class="ocf" provider="pcsmock" type="stateful"/></bundle>
      <bundle id="V"><docker image="i"/></bundle>
      <primitive id="far" class="ocf" provider="pacemaker" type="remote"><meta_attributes id="far-m"><nvpair id="far-m-m" name="maintenance" value="true"/></meta_attributes></primitive>
    </resources>
    <constraints>
      <rsc_location id="cli-prefer-A" rsc="A" role="Started" node="n1" score="INFINITY"/>
      <rsc_location id="cli-ban-M-on-n2" rsc="M" role="Master" node="n2" score="-INFINITY"/>
      <rsc_location id="l-two" rsc="B"><rule id="l-two-1" score-attribute="rack"><expression id="l-two-1e" attribute="rack" operation="defined"/></rule><rule id="l-two-2" score="-5" role="Master"><expression id="l-two-2e" attribute="rack" operation="gt" type="number" value="1.5"/><date_expression id="l-two-2d" operation="in_range" start="2020-01-01"><duration id="l-two-2u" years="100"/></date_expression></rule></rsc_location>
      <rsc_location id="l-tag" rsc="t1" node="n2" score="+INFINITY"/>
      <rsc_location id="l-in" rsc="C1" node="n2" score="0"/>
      <rsc_location id="l-ref" rsc="G"><rule id-ref="l-two-2"/></rsc_location>
      <rsc_location id="l-tm" rsc="T" node="n2" score="3"/>
      <rsc_colocation id="c1" rsc="G1" with-rsc="M" with-rsc-role="Master" rsc-role="Started" score="-10" node-attribute="rack" influence="false"/>
      <rsc_colocation id="c2" rsc="B" with-rsc="t2" score="5"/>
      <rsc_colocation id="c3"><resource_set id="c3-s" ordering="group" score="4"><resource_ref id="t1"/><resource_ref id="U"/></resource_set></rsc_colocation>
      <rsc_order id="o1" first="A" then="G" score="0" symmetrical="0"/>
      <rsc_order id="o2" first="MG" first-action="promote" then="U1" require-all="false"/>
      <rsc_order id="o3" kind="Serialize"><resource_set id="o3-s"><resource_ref id="G1"/></resource_set><resource_set id="o3-t" kind="Optional"><resource_ref id="B"/><resource_ref id="SG"/></resource_set></rsc_order>
      <rsc_ticket id="k1" rsc="M" rsc-role="Master" ticket="T1"/>
    </constraints>
    <tags><tag id="t1"><obj_ref id="A"/><obj_ref id="G1"/></tag><tag id="t2"><obj_ref id="MGG"/></tag><tag id="t3"><obj_ref id="S1"/><obj_ref id="C"/><obj_ref id="c1"/></tag></tags>
    <fencing-topology><fencing-level id="f1" index="1" target="n1" devices="S1"/><fencing-level id="f2" index="2" target="n1" devices="S2,S3"/></fencing-topology>
    <op_defaults/>
    <acls><acl_role id="r1"><acl_permission id="r1-a" kind="read" reference="G"/><acl_permission id="r1-c" kind="write" reference="o1" description="d"/><acl_permission id="r1-d" kind="read" object-type="primitive" attribute="id"/><acl_permission id="r1-e" kind="read" reference="t2"/><acl_permission id="r1-f" kind="read" reference="C"/><acl_permission id="r1-g" kind="read" reference="f1"/><acl_permission id="r1-h" kind="read" reference="al"/></acl_role><acl_role id="r2"/><acl_target id="u1" name="u one"><role id="r1"/></acl_target><acl_target id="B"/><acl_group id="g1"><role id="r1"/><role id="r2"/></acl_group></acls>
    <alerts><alert id="al" path="/a b"><instance_attributes id="al-i1"><nvpair id="al-i1-a" name="a" value="1"/></instance_attributes><instance_attributes id="al-i2"><nvpair id="al-i2-a" name="a" value="2"/></instance_attributes><recipient id="al-r" value="v"><meta_attributes id="al-r-m"><nvpair id="al-r-m-t" name="timeout" value="1"/></meta_attributes></recipient></alert></alerts>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><transient_attributes id="1"><instance_attributes id="status-1"><nvpair id="status-1-fc" name="fail-count-B#monitor_10000" value="2"/><nvpair id="status-1-lf" name="last-failure-B#monitor_10000" value="1500000000"/><nvpair id="status-1-fd" name="fail-count-C1:0#start_0" value="INFINITY"/><nvpair id="status-1-lg" name="last-failure-C1:0#start_0" value="1500000000"/></instance_attributes></transient_attributes></node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="2"><lrm_resources><lrm_resource id="B" class="ocf" provider="pcsmock" type="minimal"><lrm_rsc_op id="B_last_0" operation_key="B_start_0" operation="start" call-id="3" rc-code="0" op-status="0" interval="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" crm_feature_set="3.16.0"/></lrm_resource></lrm_resources></lrm></node_state>
  </status>
</cib>
