//! The checks of the virtual IPs on one node, named by what they test.

use base::{Text, text};
use cib_model::resource::Resource;
use cib_model::vip::{Level, LinkCause, Part, VirtualIp};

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
    /// Its result names its target.
    pub is_failing_program: bool,
    /// The id of the hook whose failure a link check reports.
    pub failed_hook: Option<String>,
    pub state: CheckState,
    /// The state in words, or the reason of a failure.
    pub result: Text,
    pub failing_since_ms: Option<u64>,
}

/// Each check once, the worst first.
pub(crate) fn on_node(vips: &[VirtualIp<'_>], node: &str) -> Vec<Check> {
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
            let failed_hook = vip.parts(Part::Hook).next().filter(|_| found.cause == Some(LinkCause::Gain));
            let target =
                if failed_hook.is_some() { Some("--on-gain".into()) } else { target(check.resource) };
            checks.push(Check {
                id: found.check.into(),
                is_network: check.tests_link() && found.cause.is_none(),
                is_failing_program: found.level == Some(Level::Failed)
                    && found.reason.is_some()
                    && runs_program(check.resource),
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

fn runs_program(check: Resource<'_>) -> bool {
    let is_url = |text: &str| text.split(' ').next().is_some_and(|word| word.contains("://"));
    check.parameter("command").is_some() || check.parameter("check").is_some_and(|text| !is_url(text))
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
