//! `pcs cluster edit` and `pcs cluster report`: programs of the system with the cluster's data.

use std::path::Path;
use std::process::Command;

use super::files::{cib_push, scope_text};
use crate::context::Context;
use crate::report::{Failure, Outcome};

/// Opens the configuration in an editor and takes over what was changed.
#[allow(clippy::disallowed_methods, reason = "the file is this command's own, also in a dry run")]
pub(super) fn edit(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let editor = std::env::var("EDITOR").ok().filter(|editor| !editor.trim().is_empty());
    let editor = editor.ok_or_else(|| Failure::error("$EDITOR environment variable is not set"))?;
    let scope = match words {
        [] => None,
        [word] => Some(word.strip_prefix("scope=").ok_or(Failure::USAGE)?),
        _ => return Err(Failure::USAGE),
    };
    let before = scope_text(context, scope)?;
    let path = std::env::temp_dir().join(format!("cib-{}-{}.pcs", std::process::id(), sys::clock::now_s()));
    let fault = |error: std::io::Error| Failure::Error(format!("{}: {error}", path.display()));
    admin::files::write_scratch(&path, before.as_bytes()).map_err(fault)?;
    let result = edited(context, &editor, &path, &before, words);
    if result.is_ok() {
        let _ = std::fs::remove_file(&path);
        return Ok(());
    }
    // Nobody likes to type it all again.
    context.info(format!("Your changes are in {0}. To try again: pcs cluster cib-push {0}", path.display()));
    result
}

#[allow(clippy::disallowed_methods, reason = "a dry run needs the user's changes too")]
fn edited(context: &mut Context<'_>, editor: &str, path: &Path, before: &str, words: &[String]) -> Outcome {
    // The variable may have options in it.
    let mut parts = editor.split_whitespace();
    let program = parts.next().unwrap_or(editor);
    Command::new(program)
        .args(parts)
        .arg(path)
        .status()
        .map_err(|_| Failure::Error(format!("unable to open file with $EDITOR: {editor}")))?;
    let after = std::fs::read_to_string(path).map_err(|error| Failure::Error(error.to_string()))?;
    if after == before {
        context.info("CIB not updated, no changes detected");
        return Ok(());
    }
    let file = path.to_string_lossy().into_owned();
    cib_push(context, &[&[file], words].concat())
}

/// Lets Pacemaker's collector gather logs and configurations of all nodes.
pub(super) fn report(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name] = words else { return Err(Failure::USAGE) };
    let target = format!("{name}.tar.bz2");
    if Path::new(&target).exists() {
        if !context.options.has("--overwrite") && !context.force() {
            return Err(Failure::Error(format!("{target} already exists, use --overwrite to overwrite")));
        }
        if context.force() {
            context.deprecated(
                "Using --force to confirm this action is deprecated and might be removed in a future release, use \
                 --overwrite instead",
            );
        }
        admin::files::remove(target.as_ref())
            .map_err(|error| Failure::Error(format!("Unable to remove {target}: {error}")))?;
    }
    let day_ago = || {
        let now = sys::clock::local_now();
        now.checked_sub(jiff::Span::new().days(1)).unwrap_or(now).strftime("%Y-%m-%d %H:%M").to_string()
    };
    let mut command = Command::new("crm_report");
    command.arg("-f").arg(context.options.value("--from").map_or_else(day_ago, str::to_string));
    if let Some(end) = context.options.value("--to") {
        command.args(["-t", end]);
    }
    let output = admin::program::output(command.arg(name)).map_err(|error| {
        Failure::Error(format!(
            "crm_report: {error}; it collects the report and comes with Pacemaker's command line tools \
             (pacemaker-cli-utils)"
        ))
    })?;
    let text = [output.stdout, output.stderr].concat();
    let text = String::from_utf8_lossy(&text);
    if output.status.success() {
        context.info(text.trim_end());
        return Ok(());
    }
    if text.contains("Cannot determine nodes") {
        return Err(Failure::error("cluster is not configured on this node"));
    }
    Err(Failure::Error(text.trim_end().to_string()))
}
