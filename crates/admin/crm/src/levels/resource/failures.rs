//! Failures and fail counts of resources.

use admin::resource::{self, Checks, Cleaned, Cleanup, HistoryReport, OperationFilter, Selection};
use admin::{Force, ForceFlag, Report};
use status::Whereabouts;
use xml::Document;

use super::{ResourceError, expand, find, without_empty_node};
use crate::Error;
use crate::levels::node::{known_name, transient_attributes};
use crate::output::say;
use crate::shell::{Shell, unpack};

/// What is forgotten.
#[derive(Debug, Clone, Copy)]
pub(super) enum Cleaning {
    Failures,
    History,
}

/// `cleanup` and `refresh`.
pub(super) fn clean(shell: &Shell, cleaning: Cleaning, words: &[String]) -> Result<(), Error> {
    let mut words = without_empty_node(words);
    let strict = words.pop_if(|last| last == "force").is_some();
    let (ids, node) = match words.as_slice() {
        [] => return forget(shell, cleaning, Selection::default()),
        [_] => (&words[..1], None),
        [_, node] => (&words[..1], Some(known_name(&shell.load()?.1, node)?)),
        _ => return Err(Error::BadArguments),
    };
    for id in expand(shell, ids)? {
        forget(
            shell,
            cleaning,
            Selection { id: Some(id), node: node.clone(), strict, resolve_instances: true },
        )?;
    }
    Ok(())
}

pub(in crate::levels) fn clean_up_node(shell: &Shell, node: &str) -> Result<(), Error> {
    let node = Some(known_name(&shell.load()?.1, node)?);
    forget(shell, Cleaning::Failures, Selection { node, ..Selection::default() })
}

/// Prints what `crm_resource` does, because crmsh passes its output on.
fn forget(shell: &Shell, cleaning: Cleaning, selection: Selection) -> Result<(), Error> {
    shell.place.must_be_live("only the running cluster has an operation history")?;
    let (cleaned, reports): (Cleaned, _) = shell.operate(|env| match cleaning {
        Cleaning::Failures => {
            let operation = OperationFilter::default();
            resource::cleanup(
                env,
                &Cleanup { selection: selection.clone(), operation, include_healthy: true },
            )
        }
        Cleaning::History => {
            // Unlike pcs, crmsh does not limit the number of probes.
            env.force = Force::flags([ForceFlag::Force]);
            resource::refresh(env, &selection)
        }
    })?;
    reports.iter().filter_map(Report::kind::<HistoryReport>).for_each(|report| say(&report.to_string()));
    if let Some(id) = &selection.id {
        let cluster = unpack(&shell.load()?.1);
        if let Some(rsc) = cluster.find(id) {
            let checks = Checks::of(
                &cluster,
                rsc,
                selection.node.as_ref().and_then(|name| cluster.config.node_named(name)),
            );
            let top = cluster.resource(cluster.config.outermost(rsc)).display_id();
            checks.text(top).iter().for_each(|line| say(&format!("  * {line}")));
        }
    }
    cleaned.reply_lines().for_each(|line| say(&line));
    Ok(())
}

/// Marks a resource as failed on the named node, or else where it runs.
pub(super) fn fail(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (id, node) = words.split_first().ok_or(Error::BadArguments)?;
    let doc = shell.load()?.1;
    find(&doc, id)?;
    let places = Whereabouts::of(&unpack(&doc), id);
    let node = node.first().map(String::as_str).or(places.meant());
    let node = node.ok_or_else(|| ResourceError::NoSingleNode(id.clone()))?;
    shell.run("crm_resource", &["--fail", "--resource", id, "--node", node])
}

pub(super) fn fail_count(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let [id, action, node, rest @ ..] = words else { return Err(Error::BadArguments) };
    let doc = shell.load()?.1;
    let node = &known_name(&doc, node)?;
    // A deleted resource may still have a fail count.
    let is_counted =
        |name: &str| name.strip_prefix("fail-count-").and_then(|rest| rest.split('#').next()) == Some(id);
    if !transient_attributes(&doc, node).any(|(name, _)| is_counted(name)) {
        find(&doc, id.split(':').next().unwrap_or(id))?;
    }
    match (action.as_str(), rest) {
        ("show" | "get", []) => shell.run("crm_failcount", &["--resource", id, "--node", node, "--query"]),
        ("delete", []) => reset(shell, id, node, &[]),
        ("set", [zero, operation @ ..]) if zero == "0" => reset(shell, id, node, operation),
        ("set", [value, operation @ ..]) => {
            if value != "INFINITY" && value.parse::<u32>().is_err() {
                return Err(ResourceError::BadFailCount(value.clone()).into());
            }
            let name = attribute_name(&doc, id, node, operation)?;
            shell.run(
                "crm_attribute",
                &["--type", "status", "--node", node, "--name", &name, "--update", value],
            )
        }
        _ => Err(Error::BadArguments),
    }
}

/// Resets the fail counts of a resource on a node, or only that of `<operation> [<interval>]`.
fn reset(shell: &Shell, id: &str, node: &str, operation: &[String]) -> Result<(), Error> {
    if !shell.place.is_live() {
        let mut options = vec!["--resource", id, "--node", node, "--delete"];
        for (option, word) in ["--operation", "--interval"].into_iter().zip(operation) {
            options.extend([option, word]);
        }
        return shell.run("crm_failcount", &options);
    }
    shell.operate(|env| {
        let selection =
            Selection { id: Some(id.into()), node: Some(node.into()), strict: true, resolve_instances: true };
        let given = OperationFilter { name: operation.first().cloned(), interval: operation.get(1).cloned() };
        let mut filters = vec![given.clone()];
        // As in crmsh, an operation without an interval stands for all of its intervals.
        if let [_] = operation {
            let counts = resource::fail_counts(env, Some(id), Some(node), &given)?;
            let counts = counts.iter().filter(|found| found.count > 0 && found.interval_ms > 0);
            filters.extend(counts.map(|found| OperationFilter {
                interval: Some(format!("{}ms", found.interval_ms)),
                ..given.clone()
            }));
        }
        for operation in filters {
            resource::cleanup(
                env,
                &Cleanup { selection: selection.clone(), operation, include_healthy: true },
            )?;
        }
        Ok(())
    })?;
    say(&format!("Cleaned up {id} on {node}"));
    Ok(())
}

/// The node attribute with the fail count of an operation. Its name and interval may be omitted if only one count matches.
fn attribute_name(doc: &Document, id: &str, node: &str, operation: &[String]) -> Result<String, Error> {
    let prefix = match operation {
        [name, interval] => {
            let interval_ms = base::parse_interval_ms(interval).ok_or(Error::BadArguments)?;
            return Ok(format!("fail-count-{id}#{name}_{interval_ms}"));
        }
        [name] => format!("fail-count-{id}#{name}_"),
        _ => format!("fail-count-{id}#"),
    };
    let mut names =
        transient_attributes(doc, node).map(|(name, _)| name).filter(|name| name.starts_with(&prefix));
    match (names.next(), names.next()) {
        (Some(name), None) => Ok(name.into()),
        _ => Err(ResourceError::UnclearOperation { id: id.into(), node: node.into() }.into()),
    }
}
