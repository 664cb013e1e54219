use std::path::{Path, PathBuf};

use super::*;
use crate::scratch::Scratch;

fn cib_file(directory: &Path, name: &str) -> PathBuf {
    let text = "<cib validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0'><configuration>\
                <crm_config/><nodes><node id='1' uname='n1'/></nodes><resources/><constraints/></configuration><status/></cib>";
    std::fs::write(directory.join(name), text).unwrap();
    directory.join(name)
}

fn script(shell: &mut Shell, text: &str) -> Result<(), Error> {
    shell.run_script(Input::Text(std::io::Cursor::new(text.into())))
}

#[test]
fn a_script_changes_a_file() {
    if !test_support::has_upstream(&["/usr/lib/ocf/resource.d/pacemaker/Dummy"]) {
        return;
    }
    let directory = Scratch::new().unwrap();
    let path = cib_file(directory.path(), "cib.xml");
    let mut shell = Shell::new(false, Place::File(path.clone()));
    let text = "configure\nprimitive A ocf:pacemaker:Dummy \\\n op monitor interval=10s\ncommit\nup\n\
                resource stop A\nnode standby n1\n";
    script(&mut shell, text).unwrap();
    let saved = std::fs::read_to_string(&path).unwrap();
    assert!(
        saved.contains("value=\"Stopped\"") && saved.contains("name=\"standby\" value=\"on\""),
        "{saved}"
    );
    for wrong in [
        "configure erase A",
        "configure primitive B ocf:pacemaker:Dummy params fake=<<EOF\nquit\nEOF",
        "configure\nproperty maintenance-mode=true\ncd ../nowhere",
        "resource promote A",
        "resource maintenance A maybe",
        "resource clear A n1 n2",
        "resource cleanup A n9",
        "resource stop B",
        "node ready n1 n2",
        "node standby n1 soon",
        "node standby n9",
        "node attribute n1 set a 1 2",
        "status everything",
        "verify A",
        "nonsense",
    ] {
        assert!(script(&mut shell, &format!("{wrong}\n")).is_err(), "{wrong}");
    }
    assert_eq!(std::fs::read_to_string(&path).unwrap(), saved, "a refused command changes nothing");
}

#[test]
fn changes_stay_with_the_configuration_that_they_were_made_to() {
    let directory = Scratch::new().unwrap();
    let [first, second] = ["first", "second"].map(|name| cib_file(directory.path(), name));
    let mut shell = Shell::new(false, Place::File(first.clone()));
    script(&mut shell, "configure property maintenance-mode=true\n").unwrap();
    // Changes that are pending at the end of a script are committed to the CIB that they were made on.
    script(&mut shell, "configure\nproperty stop-all-resources=true\n").unwrap();
    shell.place = Place::File(second.clone());
    script(&mut shell, "up\n").unwrap();
    let has = |path: &Path, what: &str| std::fs::read_to_string(path).unwrap().contains(what);
    assert!(has(&first, "maintenance-mode") && has(&first, "stop-all-resources"));
    assert!(!has(&second, "maintenance-mode") && !has(&second, "stop-all-resources"));
}

#[test]
fn levels_are_navigated_like_directories() {
    let mut shell = Shell::new(false, Place::File("/nonexistent".into()));
    for (line, expected) in [
        ("configure", "configure"),
        ("ra", "configure ra"),
        ("cd ../../resource", "resource"),
        ("cd", ""),
        ("cd ..", ""),
        ("cd configure/ra", "configure ra"),
        ("cd /node", "node"),
        ("end", ""),
        ("configure ra ls", ""),
    ] {
        shell.execute(&split(line).unwrap()).unwrap();
        assert_eq!(shell.level_names().join(" "), expected, "{line}");
    }
    assert!(shell.execute(&split("configure nonsense").unwrap()).is_err());
    assert_eq!(shell.levels.len(), 1);
}

#[test]
fn the_skill_level_restricts_commands() {
    let mut shell = Shell::new(false, Place::File("/nonexistent".into()));
    shell.settings.set_for_session("core.skill_level", "operator").unwrap();
    assert!(
        matches!(script(&mut shell, "resource move A n1\n"), Err(Error::In { error, .. }) if matches!(*error, Error::SkillLevel { .. }))
    );
}
