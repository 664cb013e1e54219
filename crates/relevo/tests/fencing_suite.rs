//! Runs upstream's fencing tests against Relevo's Corosync, fencer and `stonith_admin`. The runner uses its own namespaces.

use std::process::Command;

use serde_json::Value;

/// A test program from Pacemaker's build tree, which Debian does not package. The suite allows its two tests to be skipped.
const HELPER: &str = "cts-fence-helper";

#[test]
fn all_tests_that_use_stonith_admin_pass() {
    let Some(suite) = test_support::upstream_data("pacemaker-fencing-suite/tests.json") else { return };
    let Some(schema) = test_support::upstream_data("pacemaker-cli-suite/schemas/api/api-result.rng") else {
        return;
    };
    let runner = test_support::suites("daemonsuite.py");
    if !test_support::has_upstream(&["python3", "xmllint", "/etc/corosync"])
        || !test_support::has_root()
        || !test_support::has_namespaces()
    {
        return;
    }
    let tests: Vec<Value> = serde_json::from_slice(&std::fs::read(&suite).unwrap()).unwrap();
    let tests = tests.iter().filter(|test| test["commands"][0]["argv"][0] != HELPER);
    let names: Vec<&str> = tests.map(|test| test["name"].as_str().unwrap()).collect();

    let programs = crate::common::directory("fencing-suite");
    std::fs::create_dir(&programs).unwrap();
    for name in ["corosync", "pacemaker-fenced", "stonith_admin"] {
        std::os::unix::fs::symlink(crate::common::PROGRAM, programs.join(name)).unwrap();
    }
    let output = Command::new("python3")
        .env("API_SCHEMA", schema)
        .args([&runner, &suite, &programs])
        .arg("-v")
        .args(&names)
        .output();
    std::fs::remove_dir_all(&programs).unwrap();
    let output = output.unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert_eq!(String::from_utf8_lossy(&output.stdout), format!("{0}/{0}\n", names.len()), "{errors}");
}
