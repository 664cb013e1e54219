//! The tools name two primaries that no colocation ties together, and their advice works.

use std::path::Path;
use std::process::Command;

use crate::common::PROGRAM;

/// A pair on which `site`, `vip` and `fs` are to start. `site` needs the two others.
const CIB: &str = "\
<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0' have-quorum='1' dc-uuid='1'>
<configuration>
  <crm_config><cluster_property_set id='o'><nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>
  <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>
  <resources>
    <primitive id='fs' class='ocf' provider='pacemaker' type='Dummy'/>
    <primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'/>
    <primitive id='site' class='ocf' provider='pacemaker' type='Dummy'/>
  </resources>
  <constraints>
    <rsc_colocation id='a' rsc='site' with-rsc='vip' score='INFINITY'/>
    <rsc_colocation id='b' rsc='site' with-rsc='fs' score='INFINITY'/>
    <rsc_location id='c' rsc='site' node='n1' score='50'/>
  </constraints>
  <rsc_defaults><meta_attributes id='d'><nvpair id='e' name='resource-stickiness' value='100'/></meta_attributes></rsc_defaults>
</configuration>
<status>
  <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'/>
  <node_state id='2' uname='n2' in_ccm='true' crmd='online' join='member' expected='member'/>
</status>
</cib>";

const ADVICE: &str = "pcs constraint colocation add vip with fs";

/// Both output streams of a command that must succeed. `FILE` stands for the CIB.
fn run(file: &Path, command: &str) -> String {
    let words = command.split(' ').map(|word| if word == "FILE" { file.as_os_str() } else { word.as_ref() });
    let output = Command::new(PROGRAM).args(words).env("CIB_file", file).output().unwrap();

    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.success(), "{command}: {text}");
    text
}

#[test]
fn untied_primaries_are_named_until_the_advice_is_followed() {
    let file = tempfile::NamedTempFile::new().unwrap().into_temp_path();
    std::fs::write(&file, CIB).unwrap();
    run(&file, "crm_simulate -x FILE -S -O FILE");

    let checks = ["doctor --resources", "crm_verify -V -x FILE"];
    for check in checks {
        assert!(run(&file, check).contains(ADVICE), "{check}");
    }
    assert_eq!(run(&file, "crm_verify -x FILE"), "");

    // The check before an upgrade shows a move that has not taken effect yet.
    run(&file, "crm_resource --move --resource vip --node n2");
    let preview = run(&file, "doctor --resources");
    assert!(preview.contains("vip moves from n1 to n2") && preview.contains("site stops on n1"), "{preview}");

    run(&file, &ADVICE.replace("pcs", "pcs -f FILE"));
    for check in checks {
        assert!(!run(&file, check).contains("colocation"), "{check}");
    }
    assert!(run(&file, "why -x FILE site").contains("will move to n2"));
}
