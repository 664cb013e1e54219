//! What runs where, according to the operation history in the CIB.

use std::collections::BTreeMap;

use base::OcfExit;
use cib_model::status::{self, Activity, NodeState, Presence};
use serde::{Deserialize, Serialize};
use xml::Document;

/// The most resources that one entry lists, to keep its line short. The formatter still knows any others that it saw start.
const LISTED_MAX: usize = 200;

/// Where a resource is active.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Active {
    pub nodes: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub promoted: Vec<String>,
}

impl Active {
    /// Where the instances of a primitive are active, on the nodes that are members.
    #[must_use]
    pub fn of(cib: &Document, primitive: &str) -> Active {
        let mut found = Active::default();
        for state in status::nodes(cib).filter(|state| state.controller() != Presence::Absent) {
            let name = state.name().unwrap_or_default();
            if let Some((_, is_promoted)) = active_among(state, |id| id == primitive).next() {
                found.nodes.push(name.to_string());
                found.promoted.extend(is_promoted.then(|| name.to_string()));
            }
        }
        found
    }
}

/// The resources that are active on `node`, by id. The event log alone does not know those that were started before it
/// begins.
#[must_use]
pub fn active_on(cib: &Document, node: &str) -> BTreeMap<String, Active> {
    let of_node = status::nodes(cib).filter(|state| state.name() == Some(node)).flat_map(active);
    let mut found: BTreeMap<String, Active> =
        of_node.take(LISTED_MAX).map(|(id, _)| (id.to_string(), Active::default())).collect();
    for state in status::nodes(cib) {
        let name = state.name().unwrap_or_default();
        // The history of a node that has left remains until it is fenced or rejoins.
        if name != node && state.controller() == Presence::Absent {
            continue;
        }
        for (id, is_promoted) in active(state) {
            let Some(resource) = found.get_mut(id) else { continue };
            resource.nodes.push(name.to_string());
            resource.promoted.extend(is_promoted.then(|| name.to_string()));
        }
    }
    found
}

/// The resources whose last completed operation left them active, and whether they are promoted.
fn active(state: NodeState<'_>) -> impl Iterator<Item = (&str, bool)> {
    active_among(state, |_| true)
}

fn active_among(state: NodeState<'_>, select: impl Fn(&str) -> bool) -> impl Iterator<Item = (&str, bool)> {
    state.histories().filter(move |history| history.id().is_some_and(&select)).filter_map(|history| {
        let last =
            history.records().filter(|record| !record.is_pending()).max_by_key(|record| record.call_id())?;
        let is_promoted = match last.activity() {
            Some(Activity::Started) => false,
            Some(Activity::Promoted) => true,
            // The list names the services that a node provided, which excludes those that it failed to stop.
            Some(Activity::Stopped | Activity::StopFailed | Activity::Failed | Activity::Pending) => {
                return None;
            }
            // A reload, for example.
            None => found_promoted(last.exit()?)?,
        };
        Some((history.id()?, is_promoted))
    })
}

/// Whether a monitor with this exit status found the resource promoted; `None` if it did not find it running.
pub(crate) fn found_promoted(exit: OcfExit) -> Option<bool> {
    match exit.effective().0 {
        0 => Some(false),
        8 => Some(true),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_completed_operation_counts() {
        let resource = |id: &str, operations: &[(&str, i32, i32)]| {
            let records = operations.iter().zip(1..).map(|((name, status, code), call)| {
                format!(
                    "<lrm_rsc_op operation='{name}' op-status='{status}' rc-code='{code}' call-id='{call}'/>"
                )
            });
            format!("<lrm_resource id='{id}'>{}</lrm_resource>", records.collect::<String>())
        };
        let state = |node: &str, resources: &[String]| {
            format!(
                "<node_state uname='{node}'><lrm><lrm_resources>{}</lrm_resources></lrm></node_state>",
                resources.concat()
            )
        };
        let first = [
            resource("db", &[("monitor", 0, 8)]),
            resource("vip", &[("start", 0, 0), ("stop", -1, 193)]),
            resource("stopped", &[("monitor", 0, 0), ("stop", 0, 0)]),
            resource("probed", &[("monitor", 0, 7)]),
        ];
        let second = [resource("db", &[("start", 0, 0)]), resource("web", &[("start", 0, 0)])];
        let cib = format!("<cib><status>{}{}</status></cib>", state("n1", &first), state("n2", &second));
        let found = serde_json::to_string(&active_on(&Document::parse(&cib).unwrap(), "n1")).unwrap();
        assert_eq!(found, r#"{"db":{"nodes":["n1","n2"],"promoted":["n1"]},"vip":{"nodes":["n1"]}}"#);
    }
}
