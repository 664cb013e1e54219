//! The checks of the virtual IPs on one node, named by what they test.

use base::{Text, text};
use cib_model::resource::Resource;
use cib_model::vip::{Impairment, Level, Part, VirtualIp, impairment_attribute};
use scheduler::observed::NodeState;

/// Later variants are worse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CheckState {
    Passing,
    /// It tests for a role, such as primary, that the node does not have.
    OtherRole,
    Uncertain,
    Failing,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Check {
    /// The id of its resource.
    pub id: String,
    /// A URL, a program, a unit, a gateway or the network.
    pub target: Text,
    /// It tests the interfaces of the node, not a service.
    pub is_network: bool,
    /// The id of the hook whose failure a link check reports.
    pub failed_hook: Option<String>,
    pub state: CheckState,
    /// The state in words, or the reason of a failure.
    pub result: Text,
    pub failing_since_ms: Option<u64>,
}

/// Each check once, the worst first.
pub(crate) fn on_node(vips: &[VirtualIp<'_>], node: &str, observed: &NodeState) -> Vec<Check> {
    let mut checks = Vec::new();
    for vip in vips {
        for (check, found) in vip.checks.iter().zip(vip.results(node)) {
            let reason = found.reason.map_or_else(|| text!("failing", "falla"), Text::from);
            let (state, result) = match (found.level, found.warning) {
                (Some(Level::Failed), _) if check.tests_role() => (CheckState::OtherRole, reason),
                (Some(Level::Failed), _) => (CheckState::Failing, reason),
                (_, Some(warning)) => (CheckState::Uncertain, warning.into()),
                (Some(Level::Healthy), _) => (CheckState::Passing, text!("passing", "correcta")),
                (Some(Level::Uncertain), _) => (CheckState::Uncertain, text!("changing", "cambiando")),
                (None, _) => (CheckState::Uncertain, text!("no result", "sin resultado")),
            };

            let failing_since_ms = found.failing_since_ms.filter(|_| state == CheckState::Failing);
            let rank =
                observed.attribute(&impairment_attribute(found.check)).and_then(|rank| rank.parse().ok());
            // The first failures are only a warning, which has no rank.
            let has_failed_gain = rank == Some(Impairment::GainFails as u8)
                || (state == CheckState::Uncertain && event_log::health::has_failed_gain(&found));
            let failed_hook = vip.parts(Part::Hook).next().filter(|_| has_failed_gain);
            let target =
                if failed_hook.is_some() { Some("--on-gain".into()) } else { target(check.resource) };
            checks.push(Check {
                id: found.check.into(),
                is_network: target.is_none(),
                failed_hook: failed_hook.map(|it| it.id().into()),
                target: target.unwrap_or_else(|| text!("network", "red")),
                state,
                result,
                failing_since_ms,
            });
        }
    }

    checks.sort_by(|one, other| other.state.cmp(&one.state).then(one.id.cmp(&other.id)));
    checks.dedup_by(|one, other| one.id == other.id);
    checks
}

fn target(check: Resource<'_>) -> Option<Text> {
    if let Some(gateway) = check.parameter("host_list") {
        return Some(format!("ping {gateway}").into());
    }

    // The arguments of a program and the query of a URL may be secret.
    let tested = ["check", "command", "unit"].into_iter().find_map(|name| check.parameter(name));
    let tested = base::hide_embedded_secrets(tested?, base::HIDDEN_VALUE);
    tested.split([' ', '?']).next().map(Text::from)
}
