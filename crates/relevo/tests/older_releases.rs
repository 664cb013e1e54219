//! Upgrades stopped clusters of the releases before the newest one. Only the release gate runs these, because each needs a build.

use crate::upgrade::upgrade_stopped_cluster;

#[test]
fn from_0_1_0() {
    upgrade_stopped_cluster("0.1.0");
}

#[test]
fn from_0_2_0() {
    upgrade_stopped_cluster("0.2.0");
}

#[test]
fn from_0_3_0() {
    upgrade_stopped_cluster("0.3.0");
}

#[test]
fn from_0_4_0() {
    upgrade_stopped_cluster("0.4.0");
}
