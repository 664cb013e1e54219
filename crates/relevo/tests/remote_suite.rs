//! The whole acceptance suite for remote nodes, guest nodes and bundles, also with upstream at either end. It needs podman.

use crate::common::remote_suite;

const SCENARIOS: usize = 23;

#[test]
fn with_relevo_at_both_ends() {
    remote_suite("remote-suite", &[], SCENARIOS);
}

#[test]
fn with_upstream_on_the_remote_side() {
    remote_suite("remote-suite", &["--remoted", "upstream"], SCENARIOS);
}

#[test]
fn with_upstream_on_the_cluster_nodes() {
    remote_suite("remote-suite", &["--stack", "upstream"], SCENARIOS);
}
