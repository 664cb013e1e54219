//! With `RELEVO_PCS_DIALECT=0.11`, the common listings equal those of the installed pcs 0.11.

use std::path::Path;
use std::process::Command;

use crate::common::PROGRAM;

const UPSTREAM: &str = "/usr/sbin/pcs";
const CIB: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/commands/listings.xml");

/// The listings that have a text of their own if there is nothing to list.
const ALSO_WHEN_EMPTY: &[&str] = &[
    "acl",
    "alert",
    "config",
    "constraint",
    "constraint location config nodes",
    "constraint ref web db",
    "node utilization",
    "property",
    "property config maintenance-mode",
    "resource",
    "resource defaults",
    "stonith",
    "tag",
];

const OTHERS: &[&str] = &[
    "constraint --full --all",
    "constraint location config resources db-clone regexp%front.* --full",
    "node attribute",
    "property show stonith-enabled",
    "resource config",
    "resource defaults config --all --full",
    "resource failcount show",
    "resource group list",
    "resource op defaults",
    "resource utilization",
    "status nodes",
    "stonith config",
    "stonith level",
];

fn has_pcs_0_11() -> bool {
    if !test_support::has_upstream(&[UPSTREAM]) {
        return false;
    }
    let version = Command::new(UPSTREAM).arg("--version").output().unwrap();
    let is_0_11 = version.stdout.starts_with(b"0.11.");
    if !is_0_11 {
        test_support::skip!("the installed pcs is not version 0.11");
    }
    is_0_11
}

fn compare(file: &Path, listings: &[&str]) {
    let answer = |mut command: Command, listing: &str| {
        let output = command.arg("-f").arg(file).args(listing.split(' ')).output().unwrap();
        assert!(output.status.success(), "{listing}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    };

    let mut differences = Vec::new();
    for listing in listings {
        let mut relevo = Command::new(PROGRAM);
        relevo.arg("pcs").env("RELEVO_PCS_DIALECT", "0.11");
        let ours = answer(relevo, listing);
        let theirs = answer(Command::new(UPSTREAM), listing);
        if ours != theirs {
            differences.push(format!("pcs {listing}\n--- Relevo\n{ours}--- upstream\n{theirs}"));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn the_main_listings_of_a_configuration_match() {
    if has_pcs_0_11() {
        compare(CIB.as_ref(), ALSO_WHEN_EMPTY);
    }
}

#[test]
fn the_other_listings_of_a_configuration_match() {
    if has_pcs_0_11() {
        compare(CIB.as_ref(), OTHERS);
    }
}

#[test]
fn the_listings_of_an_empty_configuration_match() {
    if has_pcs_0_11() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut empty = cib::empty_cib();
        empty.set_attr(empty.root(), "validate-with", "pacemaker-3.9");
        empty.remove_attr(empty.root(), "crm_feature_set");
        std::fs::write(&file, empty.to_pretty()).unwrap();
        compare(file.path(), ALSO_WHEN_EMPTY);
    }
}

#[test]
fn the_check_before_a_migration_names_the_dialect() {
    if has_pcs_0_11() {
        let output =
            Command::new(PROGRAM).args(["doctor", "--resources"]).env("CIB_file", CIB).output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(output.status.success() && text.contains("RELEVO_PCS_DIALECT=0.11"), "{text}");
    }
}
