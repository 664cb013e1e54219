//! The check that a change leaves the cluster a way to fence nodes.

use cib_model::resource::Resource;
use xml::Document;

use crate::{Env, Report, Reports, reports};

reports! {
    pub enum FencingReport {
        NoMeansLeft = NoStonithMeansWouldBeLeft(
            "Requested action leaves the cluster with no enabled means to fence nodes, so it cannot safely recover the \
             resources of a node that stops responding"
        ),
    }
}

/// Agents that only decide or wait, and cannot fence a node by themselves.
const HELPER_AGENTS: &[&str] = &["fence_heuristics_ping", "fence_kdump", "fence_sbd", "fence_watchdog"];

fn can_fence(resource: &Resource<'_>) -> bool {
    resource.is_fence_device()
        && !HELPER_AGENTS.contains(&resource.agent().kind.as_str())
        && !resource.is_disabled()
}

/// The report for removing or disabling `going`, if these include the last working fence device and SBD is not active.
pub fn fencing_left(env: &mut Env<'_>, doc: &Document, going: &[Resource<'_>]) -> Option<Report> {
    let is_going = |device: Resource<'_>| going.iter().any(|other| other.node() == device.node());
    let is_last = going.iter().any(can_fence) && Resource::all(doc).filter(can_fence).all(is_going);
    // A CIB file has no nodes that could be asked about SBD.
    (is_last && !(env.store.is_live() && crate::sbd::is_active(env)))
        .then(|| Report::forceable(FencingReport::NoMeansLeft))
}

/// The report for disabling SBD, if there is no working fence device.
pub fn fencing_left_without_sbd(doc: &Document) -> Reports {
    let has_device = Resource::all(doc).any(|resource| can_fence(&resource));
    Reports((!has_device).then(|| Report::forceable(FencingReport::NoMeansLeft)).into_iter().collect())
}
