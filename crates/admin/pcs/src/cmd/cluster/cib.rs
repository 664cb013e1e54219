//! Commands for the CIB as a whole: `pcs cluster cib`, `cib-push`, `cib-upgrade`, `edit` and `verify`.

use std::path::Path;
use std::process::Command;

use admin::cluster::cib::{self, Scope};
use xml::Document;

use crate::context::Context;
use crate::report::{Failure, Outcome};

fn scope(context: &Context<'_>, given: Option<&str>) -> Result<Option<Scope>, Failure> {
    match (given, context.options.has("--config")) {
        (Some(_), true) => Err(Failure::USAGE),
        (Some(name), false) => Ok(Some(Scope::parse(name)?)),
        (None, is_configuration) => Ok(is_configuration.then_some(Scope::CONFIGURATION)),
    }
}

fn text(context: &mut Context<'_>, given: Option<&str>) -> Result<String, Failure> {
    let scope = scope(context, given)?;
    Ok(cib::export(&mut context.env(), scope)?)
}

pub(super) fn show(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let mut file = None;
    let mut given = None;
    for word in words {
        match word.split_once('=') {
            Some(("scope", value)) if given.is_none() => given = Some(value),
            None if file.is_none() => file = Some(word),
            _ => return Err(Failure::USAGE),
        }
    }
    let text = self::text(context, given)?;
    match file {
        None => context.output(text.trim_end()),
        Some(path) => {
            let is_new = !std::path::Path::new(path).exists();
            admin::files::rewrite(path.as_ref(), text.as_bytes()).map_err(|e| {
                if is_new {
                    // A partial file could later be mistaken for a complete configuration.
                    let _ = admin::files::remove(path.as_ref());
                }
                Failure::Error(format!("Unable to write to file '{path}', {e}"))
            })?;
        }
    }
    Ok(())
}

fn read(path: &str) -> Result<Document, Failure> {
    if std::fs::metadata(path).is_ok_and(|file| file.is_file() && file.len() == 0) {
        return Err(Failure::error("unable to parse new cib: no element found: line 1, column 0"));
    }
    pacemaker_client::read_document(path.as_ref())
        .map_err(|error| Failure::Error(format!("unable to parse new cib: {error}")))
}

pub(super) fn push(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (mut file, mut given, mut against) = (None, None, None);
    for word in words {
        match word.split_once('=') {
            Some(("scope", value)) if given.is_none() => given = Some(value),
            Some(("diff-against", value)) if against.is_none() => against = Some(value.to_string()),
            None if file.is_none() => file = Some(word),
            _ => return Err(Failure::USAGE),
        }
    }
    let Some(path) = file else { return Err(Failure::USAGE) };
    let is_whole = context.options.has("--config");
    match (given, &against) {
        (Some(_), Some(_)) => return Err(Failure::USAGE),
        (Some(_), None) if is_whole => return Err(Failure::error("Cannot use both scope and --config")),
        (None, Some(_)) if is_whole => return Err(Failure::error("Cannot use both scope and diff-against")),
        _ => {}
    }
    let scope = scope(context, given)?;
    let wait = context.wait_limit()?;
    let new = read(path)?;
    match against {
        Some(original) => cib::push_difference(&mut context.env(), &read(&original)?, &new, wait)?,
        None => cib::push(&mut context.env(), &new, scope, wait)?,
    }
    Ok(())
}

pub(super) fn upgrade(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    Ok(cib::upgrade(&mut context.env())?)
}

pub(super) fn verify(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    let verbose = context.options.has("--full");
    Ok(admin::cluster::verify(&mut context.env(), verbose)?)
}

/// Opens the configuration in an editor and pushes the changes.
#[allow(clippy::disallowed_methods, reason = "the file is this command's own, also in a dry run")]
pub(super) fn edit(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let editor = std::env::var("EDITOR").ok().filter(|editor| !editor.trim().is_empty());
    let editor = editor.ok_or_else(|| Failure::error("$EDITOR environment variable is not set"))?;
    let scope = match words {
        [] => None,
        [word] => Some(word.strip_prefix("scope=").ok_or(Failure::USAGE)?),
        _ => return Err(Failure::USAGE),
    };
    let before = text(context, scope)?;
    let path = std::env::temp_dir().join(format!("cib-{}-{}.pcs", std::process::id(), sys::clock::now_s()));
    let fault = |error: std::io::Error| Failure::Error(format!("{}: {error}", path.display()));
    admin::files::write_scratch(&path, before.as_bytes()).map_err(fault)?;
    let result = edited(context, &editor, &path, &before, words);
    if result.is_ok() {
        let _ = std::fs::remove_file(&path);
        return Ok(());
    }
    // Keep the file, so that the user need not repeat the edits.
    context.info(format!("Your changes are in {0}. To try again: pcs cluster cib-push {0}", path.display()));
    result
}

#[allow(clippy::disallowed_methods, reason = "a dry run needs the user's changes too")]
fn edited(context: &mut Context<'_>, editor: &str, path: &Path, before: &str, words: &[String]) -> Outcome {
    // The variable may include options.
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
    push(context, &[&[file], words].concat())
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use crate::report::Failure;
    use crate::testing::{cib, run};

    /// The texts are those of pcs 0.12.
    #[test]
    fn levels_and_bundles_are_checked_as_well() {
        let levels = "<constraints/><fencing-topology>\
            <fencing-level id='l' index='1' target='gone' devices='lost'/></fencing-topology>";
        let text =
            cib("<bundle id='B'><rkt image='i'/></bundle>").to_text().replace("<constraints/>", levels);
        let Err(Failure::Issues(found)) = run(&Document::parse(&text).unwrap(), "cluster verify") else {
            panic!("nothing was found")
        };
        let found: Vec<String> = found.iter().map(|issue| issue.to_string()).collect();
        let found: Vec<&str> = found.iter().map(String::as_str).collect();
        let expected = [
            "Stonith resource(s) 'lost' do not exist",
            "Node 'gone' does not appear to exist in configuration",
            "Bundle 'B' uses unsupported container type. Supported container types are: 'docker', 'podman'",
        ];
        assert!(found.ends_with(&expected), "{found:?}");
    }
}
