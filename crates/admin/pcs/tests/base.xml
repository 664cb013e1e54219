<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="19" num_updates="0" admin_epoch="0" cib-last-written="Sun Nov 22 14:17:26 2026" update-origin="nodo1.example.com" update-client="cibadmin" update-user="root" have-quorum="1" dc-uuid="2">
  <configuration>
    <crm_config><cluster_property_set id="cib-bootstrap-options"/></crm_config>
    <nodes><node id="1" uname="nodo1.example.com"/><node id="2" uname="nodo2.example.com"/></nodes>
    <resources>
      <primitive id="A" class="ocf" type="Dummy" provider="pacemaker"/>
      <primitive id="B" class="ocf" type="Dummy" provider="pacemaker"/>
      <group id="G"><primitive id="C" class="ocf" type="Dummy" provider="pacemaker"/><primitive id="D" class="ocf" type="Dummy" provider="pacemaker"/></group>
      <clone id="S-clone"><primitive id="S" class="ocf" type="Stateful" provider="pacemaker"/><meta_attributes id="S-clone-meta_attributes"><nvpair id="S-clone-meta_attributes-promotable" name="promotable" value="true"/></meta_attributes></clone>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
