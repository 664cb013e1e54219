//! Finds the features that the kernel lacks for the connections of virtual IPs.

use connections::support::{self, Feature};
use xml::Document;

use super::{Check, failed};

pub(super) fn missing_features(cib: &Document) -> Vec<Check> {
    let all = cib_model::vip::all(cib);
    if all.is_empty() {
        return Vec::new();
    }

    // Only root can make the test, and a container may forbid it even then. That says nothing about the kernel.
    let Ok(mut missing) = support::missing() else { return Vec::new() };
    if all.iter().all(|vip| vip.handover_ms().is_none()) {
        missing.retain(|(feature, _)| *feature != Feature::Handover);
    }

    let check = |(feature, error): (Feature, sys::Errno)| {
        failed(
            format!("{}: {error}", feature.consequence()),
            format!("use a kernel with {}", feature.requirement()),
        )
    };
    missing.into_iter().map(check).collect()
}
