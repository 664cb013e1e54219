<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="SRV-A">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-site" name="site" value="north"/>
        </instance_attributes>
      </node>
      <node id="2" uname="SRV-B"/>
    </nodes>
    <resources>
      <template id="base" class="ocf" provider="pacemaker" type="Dummy">
        <instance_attributes id="base-params">
          <nvpair id="base-params-fake" name="fake" value="from-template"/>
        </instance_attributes>
        <meta_attributes id="base-meta">
          <nvpair id="base-meta-priority" name="priority" value="7"/>
        </meta_attributes>
        <utilization id="base-use">
          <nvpair id="base-use-cpu" name="cpu" value="3"/>
        </utilization>
      </template>
      <primitive id="derived" template="base"/>
      <clone id="db-clone">
        <meta_attributes id="db-clone-meta">
          <nvpair id="db-clone-meta-promotable" name="promotable" value="true"/>
          <nvpair id="db-clone-meta-notify" name="notify" value="true"/>
        </meta_attributes>
        <primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone>
      <group id="web">
        <meta_attributes id="web-meta">
          <nvpair id="web-meta-target-role" name="target-role" value="Started"/>
        </meta_attributes>
        <instance_attributes id="web-params">
          <nvpair id="web-params-fake" name="fake" value="from-group"/>
        </instance_attributes>
        <primitive id="ip" class="ocf" provider="pacemaker" type="Dummy"/>
        <primitive id="httpd" class="ocf" provider="pacemaker" type="Dummy"/>
      </group>
      <primitive id="vm" class="ocf" provider="pacemaker" type="Dummy">
        <instance_attributes id="vm-expired" score="3">
          <rule id="vm-expired-rule" score="0">
            <date_expression id="vm-expired-date" operation="lt" end="2001-01-01"/>
          </rule>
          <nvpair id="vm-expired-fake" name="fake" value="expired"/>
        </instance_attributes>
        <instance_attributes id="vm-local" score="2">
          <rule id="vm-local-rule" score="0">
            <expression id="vm-local-node" attribute="#uname" operation="eq" value="SRV-A"/>
          </rule>
          <nvpair id="vm-local-state" name="state" value="on-a"/>
        </instance_attributes>
        <instance_attributes id="vm-params" score="1">
          <nvpair id="vm-params-fake" name="fake" value="current"/>
          <nvpair id="vm-params-state" name="state" value="elsewhere"/>
        </instance_attributes>
        <utilization id="vm-use">
          <nvpair id="vm-use-cpu" name="cpu" value="2"/>
        </utilization>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="vm-anywhere" rsc="vm">
        <rule id="vm-anywhere-rule" score="50">
          <expression id="vm-anywhere-node" attribute="#uname" operation="defined"/>
        </rule>
      </rsc_location>
      <rsc_location id="vm-prefers" rsc="vm" node="SRV-A" score="INFINITY"/>
      <rsc_location id="drbd-fence-by-handler-r0-db-clone" rsc="db-clone">
        <rule id="drbd-fence-by-handler-r0-rule-db-clone" role="Master" score="-INFINITY">
          <expression id="drbd-fence-by-handler-r0-expr-db-clone" attribute="#uname" operation="ne" value="SRV-A"/>
        </rule>
      </rsc_location>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc-options">
        <nvpair id="rsc-options-resource-stickiness" name="resource-stickiness" value="10"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status>
    <node_state id="1" uname="SRV-A" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-master-db" name="master-db" value="10"/>
          <nvpair id="status-1-rmq-node-attr" name="rmq-node-attr" value="rabbit@a"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="db_last_0" operation_key="db_promote_0" operation="promote" crm_feature_set="3.16.1" transition-key="1:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;1:1:0:00000000-0000-0000-0000-000000000000" call-id="1" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="5" queue-time="0"/>
          </lrm_resource>
          <lrm_resource id="vm" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vm_last_0" operation_key="vm_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;2:1:0:00000000-0000-0000-0000-000000000000" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="5" queue-time="0"/>
            <lrm_rsc_op id="vm_monitor_10000" operation_key="vm_monitor_10000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;3:1:0:00000000-0000-0000-0000-000000000000" call-id="3" rc-code="0" op-status="0" interval="10000" last-rc-change="1700000000" exec-time="5" queue-time="0"/>
          </lrm_resource>
          <lrm_resource id="ip" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="ip_last_0" operation_key="ip_stop_0" operation="stop" crm_feature_set="3.16.1" transition-key="4:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;4:1:0:00000000-0000-0000-0000-000000000000" call-id="4" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="5" queue-time="0"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="SRV-B" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2">
        <instance_attributes id="status-2">
          <nvpair id="status-2-master-db" name="master-db" value="5"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" crm_feature_set="3.16.1" transition-key="5:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;5:1:0:00000000-0000-0000-0000-000000000000" call-id="5" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="5" queue-time="0"/>
          </lrm_resource>
          <lrm_resource id="ip" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="ip_last_0" operation_key="ip_start_0" operation="start" crm_feature_set="3.16.1" transition-key="6:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;6:1:0:00000000-0000-0000-0000-000000000000" call-id="6" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="5" queue-time="0"/>
          </lrm_resource>
          <lrm_resource id="httpd" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="httpd_last_0" operation_key="httpd_start_0" operation="start" crm_feature_set="3.16.1" transition-key="7:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;7:1:0:00000000-0000-0000-0000-000000000000" call-id="7" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="5" queue-time="0"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
