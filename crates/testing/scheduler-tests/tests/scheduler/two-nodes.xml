<cib validate-with="none" have-quorum="1" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="options"><nvpair id="strategy" name="placement-strategy" value="default"/></cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1">
        <instance_attributes id="n1-values"><nvpair id="n1-db" name="master-db" value="20"/></instance_attributes>
        <utilization id="n1-capacity"><nvpair id="n1-cpu" name="cpu" value="1"/></utilization>
      </node>
      <node id="2" uname="n2">
        <instance_attributes id="n2-values"><nvpair id="n2-db" name="master-db" value="10"/></instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="fence" class="stonith" type="fence_dummy"/>
      <primitive id="a" class="ocf" provider="pacemaker" type="Dummy">
        <instance_attributes id="a-values"><nvpair id="a-fake" name="fake" value="first-value"/></instance_attributes>
        <utilization id="a-needs"><nvpair id="a-cpu" name="cpu" value="2"/></utilization>
        <operations><op id="a-monitor" name="monitor" interval="10s"/></operations>
      </primitive>
      <primitive id="b" class="ocf" provider="pacemaker" type="Dummy"/>
      <clone id="c">
        <meta_attributes id="c-meta">
          <nvpair id="c-promotable" name="promotable" value="true"/>
          <nvpair id="c-notify" name="notify" value="true"/>
          <nvpair id="c-max" name="clone-max" value="2"/>
          <nvpair id="c-promoted" name="promoted-max" value="1"/>
        </meta_attributes>
        <primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone>
    </resources>
    <constraints>
      <rsc_location id="a-n1" rsc="a" node="n1" score="100"/>
      <rsc_location id="b-n2" rsc="b" node="n2" score="100"/>
      <rsc_location id="b-later" rsc="b">
        <rule id="later" score="1"><date_expression id="date" operation="gt" start="2035-01-01"/></rule>
      </rsc_location>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>
