//! Runs upstream's fencing tests against Relevo's Corosync, fencer and `stonith_admin`. The shared directory holds them as
//! data, with a runner that uses its own namespaces.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod common;

use std::process::Command;

use serde_json::Value;

/// A test program from Pacemaker's build tree, which Debian does not package. The suite allows its two tests to be skipped.
const HELPER: &str = "cts-fence-helper";

#[test]
fn all_tests_that_use_stonith_admin_pass() {
    let Some(suite) = test_support::upstream_data("pacemaker-fencing-suite/tests.json") else { return };
    let Some(runner) = test_support::upstream_data("tools/daemonsuite.py") else { return };
    let probe = Command::new("unshare").args(["--mount", "python3", "--version"]).output();
    if !probe.is_ok_and(|output| output.status.success()) {
        test_support::skip!("the runner of Pacemaker's fencing tests needs root and python3");
        return;
    }
    let tests: Vec<Value> = serde_json::from_slice(&std::fs::read(&suite).unwrap()).unwrap();
    let tests = tests.iter().filter(|test| test["commands"][0]["argv"][0] != HELPER);
    let names: Vec<&str> = tests.map(|test| test["name"].as_str().unwrap()).collect();

    let programs = common::directory("fencing-suite");
    std::fs::create_dir(&programs).unwrap();
    for name in ["corosync", "pacemaker-fenced", "stonith_admin"] {
        std::os::unix::fs::symlink(common::PROGRAM, programs.join(name)).unwrap();
    }
    let output = Command::new("python3").args([&runner, &suite, &programs]).arg("-v").args(&names).output();
    std::fs::remove_dir_all(&programs).unwrap();
    let output = output.unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert_eq!(String::from_utf8_lossy(&output.stdout), format!("{0}/{0}\n", names.len()), "{errors}");
}
