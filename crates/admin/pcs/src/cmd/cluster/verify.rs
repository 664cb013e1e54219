//! `pcs cluster verify`: what the manager has against the configuration, and what pcs has.

use std::process::Command;

use admin::resource::bundle;
use admin::{Report, Reports, program};
use xml::Document;

use crate::context::Context;
use crate::report::{Failure, Outcome};

const TOOL: &str = "crm_verify";
/// How often `--full` gives the tool its option `-V`.
const FULL_VERBOSITY: usize = 2;

pub(super) fn verify(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    let doc = context.load()?;
    let root = doc.root();
    if context.store.place().is_live() && doc.attr(root, "epoch").is_none() {
        return Err(Failure::error(
            "The access rules show only a part of the configuration to this user, and a part cannot be checked\n\
             Hint: as root: pcs cluster verify",
        ));
    }
    let mut issues = Reports::default();
    let complaint = complaint(context, &doc)?;
    issues.0.extend(complaint.map(|text| Report::new(format!("invalid cib:\n{text}"))));
    issues.0.extend(admin::fencing::level::verify(&doc).0);
    issues.0.extend(bundle::all_unsupported(&doc).map(Report::new));
    context.settle(issues)
}

/// What the manager has against the configuration. Where it is that of another package, its own tool knows that best.
fn complaint(context: &Context<'_>, doc: &Document) -> Result<Option<String>, Failure> {
    const MORE: &str = "\n\n\nUse --full for more details.";
    if let Err(faults) = cib::schema::validate(doc) {
        return Ok(Some(faults.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")));
    }
    let is_full = context.options.has("--full");
    let verbosity = if is_full { FULL_VERBOSITY } else { 0 };
    if !program::is_foreign(TOOL) {
        let found = admin::verify::of_conforming(doc, verbosity);
        return Ok(found.verdict().map(|verdict| match is_full {
            true => format!("{}\n{verdict}", found.lines.join("\n")),
            false => format!("{verdict}{MORE}"),
        }));
    }
    let mut command = Command::new(TOOL);
    command.args(std::iter::repeat_n("-V", verbosity)).arg("--live-check");
    context.store.place().hand_on(&mut command);
    let output = program::output(&mut command).map_err(|e| Failure::Error(format!("{TOOL}: {e}")))?;
    // The tool names its own option for more.
    let text = String::from_utf8_lossy(&output.stderr);
    let (advice, lines): (Vec<&str>, Vec<&str>) =
        text.trim().lines().partition(|line| line.contains("-V") && line.contains("more detail"));
    let more = if advice.is_empty() || is_full { "" } else { MORE };
    Ok((!output.status.success()).then(|| format!("{}{more}", lines.join("\n"))))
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
