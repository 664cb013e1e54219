//! Upgrades from the releases before the newest one. Only the release gate runs these, because each needs a build.

use crate::upgrade::upgrade_from;

#[test]
fn from_0_1_0() {
    upgrade_from("0.1.0");
}

#[test]
fn from_0_2_0() {
    upgrade_from("0.2.0");
}

#[test]
fn from_0_3_0() {
    upgrade_from("0.3.0");
}

#[test]
fn from_0_4_0() {
    upgrade_from("0.4.0");
}
