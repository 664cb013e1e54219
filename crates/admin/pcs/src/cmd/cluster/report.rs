//! `pcs cluster report`.

use std::path::Path;

use crate::context::Context;
use crate::report::{Failure, Outcome};

/// Runs `crm_report`, which collects the logs and configurations of all nodes.
pub(super) fn report(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name] = words else { return Err(Failure::USAGE) };
    let target = format!("{name}.tar.bz2");
    if Path::new(&target).exists() {
        if !context.options.has("--overwrite") && !context.force() {
            return Err(Failure::Error(format!("{target} already exists, use --overwrite to overwrite")));
        }
        if context.force() {
            context.deprecated("Using --force to confirm this action is deprecated; write --overwrite");
        }
        admin::files::remove(target.as_ref())
            .map_err(|error| Failure::Error(format!("Unable to remove {target}: {error}")))?;
    }
    let day_ago = || {
        let now = sys::clock::local_now();
        now.checked_sub(jiff::Span::new().days(1)).unwrap_or(now).strftime("%Y-%m-%d %H:%M").to_string()
    };
    let mut command = sys::Spawn::new("crm_report");
    command = command.arg("-f").arg(context.options.value("--from").map_or_else(day_ago, str::to_string));
    if let Some(end) = context.options.value("--to") {
        command = command.args(["-t", end]);
    }
    let output = admin::program::output(command.arg(name)).map_err(|error| {
        Failure::Error(format!(
            "crm_report: {error}; it collects the report and comes with Pacemaker's command line tools \
             (pacemaker-cli-utils)"
        ))
    })?;
    let text = [output.stdout, output.stderr].concat();
    if output.code == 0 {
        context.info(text.trim_end());
        return Ok(());
    }
    if text.contains("Cannot determine nodes") {
        return Err(Failure::error("cluster is not configured on this node"));
    }
    Err(Failure::Error(text.trim_end().to_string()))
}
