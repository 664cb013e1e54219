<resources>
  <clone id="hello-clone">
    <primitive id="hello" class="systemd" type="hello">
      <meta_attributes id="hello-meta_attributes">
        <nvpair id="hello-meta_attributes-failure-timeout" name="failure-timeout" value="60s"/>
        <nvpair id="hello-meta_attributes-requires" name="requires" value="nothing"/>
      </meta_attributes>
      <operations>
        <op id="hello-monitor" name="monitor" interval="10s" timeout="100s"/>
        <op id="hello-start" name="start" interval="0s" timeout="100s"/>
        <op id="hello-stop" name="stop" interval="0s" timeout="100s"/>
      </operations>
    </primitive>
  </clone>
  <clone id="vip-link-clone">
    <primitive id="vip-link" class="ocf" provider="relevo" type="healthcheck">
      <instance_attributes id="vip-link-instance_attributes">
        <nvpair id="vip-link-instance_attributes-announce" name="announce" value="172.31.0.100"/>
        <nvpair id="vip-link-instance_attributes-fall" name="fall" value="2"/>
        <nvpair id="vip-link-instance_attributes-interval_ms" name="interval_ms" value="2500"/>
        <nvpair id="vip-link-instance_attributes-network" name="network" value="172.31.0.100"/>
        <nvpair id="vip-link-instance_attributes-rise" name="rise" value="2"/>
        <nvpair id="vip-link-instance_attributes-trust_first" name="trust_first" value="true"/>
      </instance_attributes>
      <meta_attributes id="vip-link-meta_attributes">
        <nvpair id="vip-link-meta_attributes-failure-timeout" name="failure-timeout" value="60s"/>
        <nvpair id="vip-link-meta_attributes-relevo-vip" name="relevo-vip" value="vip"/>
        <nvpair id="vip-link-meta_attributes-requires" name="requires" value="nothing"/>
      </meta_attributes>
      <operations>
        <op id="vip-link-monitor" name="monitor" interval="10s"/>
      </operations>
    </primitive>
  </clone>
  <clone id="vip-check-clone">
    <primitive id="vip-check" class="ocf" provider="relevo" type="healthcheck">
      <instance_attributes id="vip-check-instance_attributes">
        <nvpair id="vip-check-instance_attributes-check" name="check" value="http://localhost/"/>
        <nvpair id="vip-check-instance_attributes-fall" name="fall" value="3"/>
        <nvpair id="vip-check-instance_attributes-interval_ms" name="interval_ms" value="250"/>
        <nvpair id="vip-check-instance_attributes-rise" name="rise" value="9"/>
        <nvpair id="vip-check-instance_attributes-trust_first" name="trust_first" value="true"/>
        <nvpair id="vip-check-instance_attributes-unit" name="unit" value="hello"/>
      </instance_attributes>
      <meta_attributes id="vip-check-meta_attributes">
        <nvpair id="vip-check-meta_attributes-failure-timeout" name="failure-timeout" value="60s"/>
        <nvpair id="vip-check-meta_attributes-relevo-vip" name="relevo-vip" value="vip"/>
        <nvpair id="vip-check-meta_attributes-requires" name="requires" value="nothing"/>
      </meta_attributes>
      <operations>
        <op id="vip-check-monitor" name="monitor" interval="10s"/>
      </operations>
    </primitive>
  </clone>
  <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
    <instance_attributes id="vip-instance_attributes">
      <nvpair id="vip-instance_attributes-cidr_netmask" name="cidr_netmask" value="16"/>
      <nvpair id="vip-instance_attributes-ip" name="ip" value="172.31.0.100"/>
    </instance_attributes>
    <meta_attributes id="vip-meta_attributes">
      <nvpair id="vip-meta_attributes-failure-timeout" name="failure-timeout" value="10s"/>
      <nvpair id="vip-meta_attributes-relevo-vip" name="relevo-vip" value="vip"/>
      <nvpair id="vip-meta_attributes-requires" name="requires" value="nothing"/>
      <nvpair id="vip-meta_attributes-resource-stickiness" name="resource-stickiness" value="800"/>
    </meta_attributes>
    <operations>
      <op id="vip-monitor" name="monitor" interval="10s"/>
    </operations>
  </primitive>
  <primitive id="vip-follows-check" class="ocf" provider="pacemaker" type="Dummy">
    <meta_attributes id="vip-follows-check-meta_attributes">
      <nvpair id="vip-follows-check-meta_attributes-failure-timeout" name="failure-timeout" value="10s"/>
      <nvpair id="vip-follows-check-meta_attributes-relevo-vip" name="relevo-vip" value="vip"/>
      <nvpair id="vip-follows-check-meta_attributes-requires" name="requires" value="nothing"/>
      <nvpair id="vip-follows-check-meta_attributes-resource-stickiness" name="resource-stickiness" value="800"/>
    </meta_attributes>
    <operations>
      <op id="vip-follows-check-monitor" name="monitor" interval="10s"/>
    </operations>
  </primitive>
  <primitive id="vip-follows-unit" class="ocf" provider="pacemaker" type="Dummy">
    <meta_attributes id="vip-follows-unit-meta_attributes">
      <nvpair id="vip-follows-unit-meta_attributes-failure-timeout" name="failure-timeout" value="10s"/>
      <nvpair id="vip-follows-unit-meta_attributes-relevo-vip" name="relevo-vip" value="vip"/>
      <nvpair id="vip-follows-unit-meta_attributes-requires" name="requires" value="nothing"/>
      <nvpair id="vip-follows-unit-meta_attributes-resource-stickiness" name="resource-stickiness" value="800"/>
    </meta_attributes>
    <operations>
      <op id="vip-follows-unit-monitor" name="monitor" interval="10s"/>
    </operations>
  </primitive>
</resources>
<constraints>
  <rsc_order id="relevo-stop-vip-hello-clone" first="vip" first-action="stop" then="hello-clone" then-action="stop" kind="Optional" symmetrical="false"/>
  <rsc_order id="relevo-start-vip-link-clone-vip" first="vip-link-clone" first-action="start" then="vip" then-action="start" kind="Optional" symmetrical="false"/>
  <rsc_location id="relevo-vip.link-failed" rsc="vip">
    <rule id="relevo-vip.link-failed-rule" boolean-op="and" score="-INFINITY">
      <expression id="relevo-vip.link-failed-rule-expr" attribute="vip-link" operation="eq" value="0"/>
    </rule>
  </rsc_location>
  <rsc_location id="relevo-vip.link-unproven" rsc="vip">
    <rule id="relevo-vip.link-unproven-rule" boolean-op="or" score="-1">
      <expression id="relevo-vip.link-unproven-rule-expr" attribute="vip-link" operation="not_defined"/>
      <expression id="relevo-vip.link-unproven-rule-expr-1" attribute="vip-link" operation="eq" value="700"/>
    </rule>
  </rsc_location>
  <rsc_colocation id="relevo-vip-follows-check-together" rsc="vip-follows-check" with-rsc="vip" score="INFINITY"/>
  <rsc_colocation id="relevo-vip-follows-unit-together" rsc="vip-follows-unit" with-rsc="vip" score="INFINITY"/>
  <rsc_location id="relevo-vip.unit-failed" rsc="vip-follows-unit">
    <rule id="relevo-vip.unit-failed-rule" boolean-op="and" score="-INFINITY">
      <expression id="relevo-vip.unit-failed-rule-expr" attribute="vip-check" operation="eq" value="0"/>
      <expression id="relevo-vip.unit-failed-rule-expr-1" attribute="vip-check-unit" operation="defined"/>
    </rule>
  </rsc_location>
  <rsc_location id="relevo-vip.check-failed" rsc="vip-follows-check">
    <rule id="relevo-vip.check-failed-rule" boolean-op="and" score="-INFINITY">
      <expression id="relevo-vip.check-failed-rule-expr" attribute="vip-check" operation="eq" value="0"/>
    </rule>
  </rsc_location>
  <rsc_location id="relevo-vip.check-unproven" rsc="vip-follows-check">
    <rule id="relevo-vip.check-unproven-rule" boolean-op="or" score="-1">
      <expression id="relevo-vip.check-unproven-rule-expr" attribute="vip-check" operation="not_defined"/>
      <expression id="relevo-vip.check-unproven-rule-expr-1" attribute="vip-check" operation="eq" value="700"/>
    </rule>
  </rsc_location>
</constraints>
