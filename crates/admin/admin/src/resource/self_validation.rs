//! Validation of a resource's parameters by its own agent.

use std::collections::BTreeMap;

use crate::agent::{Library, Metadata};
use crate::{Env, Report, Reports, reports};

reports! {
    pub enum SelfValidationReport {
        OnByDefault = AgentSelfValidationAutoOnWithWarnings(
            "Validating resource options using the resource agent itself gives only warnings by default. To treat them as \
             errors, add --agent-validation."
        ),
        Output { result: String } = AgentSelfValidationResult("Validation result from agent:{}", indented(result)),
        AlreadyMisconfigured { result: String } = AgentSelfValidationSkippedUpdatedResourceMisconfigured(
            "The resource was misconfigured before the update, therefore agent self-validation will not be run for the \
             updated configuration. Validation output of the original configuration:{}",
            indented(result)
        ),
    }
}

/// Instance attributes by name.
pub(super) type Options = BTreeMap<String, String>;

/// Runs the agent's `validate-all` action, if it has one. A failure is an error if `enforce` is set, and otherwise a
/// warning. An update does not fail if the agent already rejects the options `before` it.
pub fn validate(
    env: &Env<'_>,
    metadata: &Metadata,
    resource: &str,
    before: Option<&Options>,
    after: &Options,
    enforce: bool,
) -> Reports {
    let can_tell = metadata.exists
        && matches!(metadata.name.class.as_str(), "ocf" | "stonith")
        && metadata.has_action("validate-all");
    if !can_tell {
        return Reports::default();
    }
    let library = Library::new(&env.paths.agents);
    let ask = |options| library.validate(&metadata.name, resource, options);
    // Agents are slow, so both validations run in parallel.
    #[allow(clippy::disallowed_methods, reason = "the thread only asks an agent what it thinks of options")]
    let (earlier, now) = std::thread::scope(|scope| {
        let earlier = before.map(|before| scope.spawn(move || ask(before)));
        let now = ask(after);
        (earlier.and_then(|earlier| earlier.join().ok()), now)
    });
    if let Some(earlier) = earlier.filter(|earlier| !earlier.passed && !now.passed) {
        return Reports(vec![Report::warning(SelfValidationReport::AlreadyMisconfigured {
            result: earlier.output,
        })]);
    }
    if now.passed && now.output.is_empty() {
        return Reports::default();
    }
    let output = SelfValidationReport::Output { result: now.output };
    let report = if enforce && !now.passed { Report::forceable(output) } else { Report::warning(output) };
    let notice = (!enforce).then(|| Report::warning(SelfValidationReport::OnByDefault));
    Reports(notice.into_iter().chain([report]).collect())
}

fn indented(text: &str) -> String {
    text.lines().map(|line| format!("\n  {line}")).collect()
}
