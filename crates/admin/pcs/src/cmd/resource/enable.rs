//! `pcs resource enable`, `disable`, `safe-disable`, `manage` and `unmanage`.

use admin::report::quoted_list;
use admin::resource::{self, DisableReport, Enable, Manage, Tolerance};

use super::deprecated_wait;
use crate::context::Context;
use crate::report::{Failure, Outcome};

fn ids(words: &[String], verb: &str) -> Result<Vec<String>, Failure> {
    if words.is_empty() {
        return Err(Failure::usage(format!("You must specify resource(s) to {verb}")));
    }
    Ok(words.to_vec())
}

pub(crate) fn enable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let request = Enable { ids: ids(words, "enable")?, wait: deprecated_wait(context)? };
    Ok(resource::enable(&mut context.env(), &request)?)
}

pub(crate) fn disable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let request = Enable { ids: ids(words, "disable")?, wait: deprecated_wait(context)? };
    Ok(resource::disable(&mut context.env(), &request)?)
}

pub(crate) fn manage(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let request = Manage { ids: ids(words, "manage")?, with_monitors: context.options.has("--monitor") };
    Ok(resource::manage(&mut context.env(), &request)?)
}

pub(crate) fn unmanage(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let request = Manage { ids: ids(words, "unmanage")?, with_monitors: context.options.has("--monitor") };
    Ok(resource::unmanage(&mut context.env(), &request)?)
}

/// `pcs resource disable` with its options.
pub(super) fn disable_with_options(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let has = |name: &str| context.options.has(name);
    let mode = (has("--simulate"), has("--safe") || has("--no-strict"));
    let single: Vec<&str> = ["-f", "--simulate", "--wait"].into_iter().filter(|name| has(name)).collect();
    if single.len() > 1 {
        return Err(Failure::usage(format!("Only one of {} can be used", quoted_list(single))));
    }
    let exclusive = [("--simulate", ["--safe"].as_slice()), ("--safe", &["-f"]), ("--no-strict", &["-f"])];
    for (one, others) in exclusive {
        let clashing: Vec<&&str> = others.iter().filter(|other| has(other)).collect();
        if has(one) && !clashing.is_empty() {
            return Err(Failure::usage(format!("'{one}' cannot be used with {}", quoted_list(clashing))));
        }
    }
    match mode {
        (true, _) => simulate(context, words),
        (false, true) => disable_safe(context, words),
        (false, false) => disable(context, words),
    }
}

/// `pcs resource safe-disable`: as `disable --safe`.
pub(super) fn safe_disable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if context.force() {
        let others: Vec<&str> =
            ["--no-strict", "--simulate"].into_iter().filter(|name| context.options.has(name)).collect();
        if !others.is_empty() {
            return Err(Failure::usage(format!("'--force' cannot be used with {}", quoted_list(others))));
        }
        context.warn("'--force' skips the check that disabling affects no other resource");
        return disable(context, words);
    }
    if context.options.has("--simulate") { simulate(context, words) } else { disable_safe(context, words) }
}

fn tolerance(context: &Context<'_>) -> Tolerance {
    if context.options.has("--no-strict") { Tolerance::Moves } else { Tolerance::Nothing }
}

fn simulate(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let tolerance = tolerance(context);
    let simulation = resource::simulate_disable(&mut context.env(), &ids(words, "disable")?, tolerance)?;
    if context.options.has("--brief") {
        context.lines(&simulation.affected);
    } else {
        context.output(simulation.text);
    }
    Ok(())
}

fn disable_safe(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (ids, tolerance) = (ids(words, "disable")?, tolerance(context));
    context.need_live()?;
    let request = Enable { ids, wait: deprecated_wait(context)? };
    let mut result = resource::disable_safe(&mut context.env(), &request, tolerance);
    if let Err(admin::Error::Invalid(reports)) = &mut result
        && context.options.has("--brief")
    {
        reports.retain(|report| !matches!(report.kind(), Some(DisableReport::Simulation { .. })));
    }
    Ok(result?)
}
