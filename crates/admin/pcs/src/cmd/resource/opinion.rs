//! What an agent itself thinks of the options that a resource gets.

use std::collections::BTreeMap;

use admin::agent::{Library, Metadata};
use admin::{Report, Reports};

use crate::context::Context;

/// Instance attributes by name.
pub(super) type Options = BTreeMap<String, String>;

const BY_DEFAULT: &str = "Validating resource options using the resource agent itself is enabled by default and produces \
                          warnings. In a future version, this might be changed to errors. Specify --agent-validation to \
                          switch to the future behavior.";

/// Asks the agent, if it can tell. What it has against the options is a warning, and an error with `--agent-validation`. It is
/// not asked about a change of options that it did not like `before`.
pub(super) fn ask(
    context: &Context<'_>,
    metadata: &Metadata,
    resource: &str,
    before: Option<&Options>,
    after: &Options,
) -> Reports {
    let can_tell = metadata.exists
        && matches!(metadata.name.class.as_str(), "ocf" | "stonith")
        && metadata.actions.iter().any(|action| action.name == "validate-all");
    if !can_tell {
        return Reports::default();
    }
    let library = Library::new(&context.paths.agents);
    let ask = |options| library.validate(&metadata.name, resource, options);
    // Agents take their time, so both questions are asked at once.
    #[allow(clippy::disallowed_methods, reason = "the thread only asks an agent what it thinks of options")]
    let (earlier, now) = std::thread::scope(|scope| {
        let earlier = before.map(|before| scope.spawn(move || ask(before)));
        let now = ask(after);
        (earlier.and_then(|earlier| earlier.join().ok()), now)
    });
    if let Some(Err(text)) = earlier {
        return Reports(vec![Report::warning(format!(
            "The resource was misconfigured before the update, therefore agent self-validation will not be run for the \
             updated configuration. Validation output of the original configuration:{}",
            indented(&text)
        ))]);
    }
    let is_asked_for = context.options.has("--agent-validation");
    let result = |text: &str, hint: &str| format!("Validation result from agent{hint}:{}", indented(text));
    let issue = match now {
        Ok(text) if text.is_empty() => return Reports::default(),
        Err(text) if is_asked_for && !context.force() => {
            Report::new(result(&text, " (use --force to override)"))
        }
        Ok(text) | Err(text) => Report::warning(result(&text, "")),
    };
    let note = (!is_asked_for).then(|| Report::warning(BY_DEFAULT));
    Reports(note.into_iter().chain([issue]).collect())
}

fn indented(text: &str) -> String {
    text.lines().map(|line| format!("\n  {line}")).collect()
}
