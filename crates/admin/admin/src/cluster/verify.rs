//! Checking the whole configuration: what `crm_verify` finds, and further checks of fencing levels and bundles.

use xml::Document;

use crate::{Env, Error, Report, Reports, program, reports};

const TOOL: &str = "crm_verify";
/// The number of `-V` options for a verbose check.
const VERBOSITY: usize = 2;

reports! {
    enum VerifyReport {
        PartialCib = Other("ACLs hide part of the configuration from this user, so it cannot be checked"),
        RunAsRoot = Other("Hint: run pcs cluster verify as root"),
        Invalid { report: String, can_be_more_verbose: bool } =
            InvalidCibContent("invalid cib:\n{report}{}", if *can_be_more_verbose { "\n\n\nUse --full for more details." } else { "" }),
    }
}

/// # Errors
/// Everything that is wrong with the configuration.
pub fn verify(env: &mut Env<'_>, verbose: bool) -> Result<(), Error> {
    let doc = env.load()?;
    if env.store.is_live() && doc.attr(doc.root(), "epoch").is_none() {
        return Err(env.fail([Report::new(VerifyReport::PartialCib), Report::info(VerifyReport::RunAsRoot)]));
    }
    let mut issues = Reports(pacemaker_findings(env, &doc, verbose)?.map(Report::new).into_iter().collect());
    issues.extend(crate::fencing::level::verify(&doc).0);
    issues.extend(crate::resource::bundle::all_unsupported(&doc).map(Report::new));
    env.settle(issues)
}

/// If upstream's Pacemaker is installed, its own tool knows best what it accepts.
fn pacemaker_findings(env: &Env<'_>, doc: &Document, verbose: bool) -> Result<Option<VerifyReport>, Error> {
    if let Err(errors) = cib::schema::validate(doc) {
        let report = errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n");
        return Ok(Some(VerifyReport::Invalid { report, can_be_more_verbose: false }));
    }
    let verbosity = if verbose { VERBOSITY } else { 0 };
    if !program::is_foreign(TOOL) {
        let found = crate::verify::of_conforming(doc, verbosity);
        return Ok(found.verdict().map(|verdict| {
            let report =
                if verbose { format!("{}\n{verdict}", found.lines.join("\n")) } else { verdict.to_string() };
            VerifyReport::Invalid { report, can_be_more_verbose: !verbose }
        }));
    }
    let mut command = sys::Spawn::new(TOOL).args(std::iter::repeat_n("-V", verbosity)).arg("--live-check");
    for (name, value) in env.store.place().environment() {
        command = match value {
            Some(value) => command.env(name, value),
            None => command.without_env(name),
        };
    }
    let output = program::output(command).map_err(|error| program::failed(TOOL, &error))?;
    // The tool's advice names its own option.
    let text = output.stderr;
    let (advice, lines): (Vec<&str>, Vec<&str>) =
        text.trim().lines().partition(|line| line.contains("-V") && line.contains("more detail"));
    let can_be_more_verbose = !advice.is_empty() && !verbose;
    Ok((output.code != 0).then(|| VerifyReport::Invalid { report: lines.join("\n"), can_be_more_verbose }))
}
