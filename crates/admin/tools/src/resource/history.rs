//! `crm_resource --cleanup`, `--refresh` and `--fail`.

use admin::client_store::ClientFailure;
use admin::resource::{self, Cleaned, Cleanup, HistoryReport, OperationFilter, Selection};
use admin::{Env, Force, ForceFlag};
use base::ExitCode;
use cib_model::resource::Resource;
use pacemaker_client::{Place, connected_remote_nodes, histories, online_nodes};
use xml::Document;

use super::{
    connection, find_configured, named_node, not_connected, open, other_failure, unknown_resource, unpacked,
    why,
};
use crate::options::Parsed;
use crate::output::info;
use crate::{err, out, session};

fn operation(parsed: &Parsed) -> Result<OperationFilter, ExitCode> {
    let (name, interval) = (parsed.value("operation"), parsed.value("interval"));
    match interval {
        Some(text) if base::parse_interval_ms(text).is_none() => {
            err(&format!(
                "crm_resource: '{text}' is not a valid interval: use for example 10s, 500ms or 2min"
            ));
        }
        Some(_) if name.is_none() => err("crm_resource: --interval requires --operation"),
        _ => {
            return Ok(OperationFilter {
                name: name.map(str::to_string),
                interval: interval.map(str::to_string),
            });
        }
    }
    Err(ExitCode::USAGE)
}

pub(super) fn cleanup(parsed: &Parsed) -> Result<(), ExitCode> {
    let operation = operation(parsed)?;
    run(parsed, "clean-up", |env, selection| {
        resource::cleanup(env, &Cleanup { selection, operation, include_healthy: true })
    })
}

pub(super) fn refresh(parsed: &Parsed) -> Result<(), ExitCode> {
    run(parsed, "refresh", |env, selection| {
        // Unlike pcs, crm_resource does not limit the number of probes.
        env.force = Force::flags([ForceFlag::Force]);
        resource::refresh(env, &selection)
    })
}

fn run(
    parsed: &Parsed,
    what: &str,
    operation: impl FnOnce(&mut Env<'_>, Selection) -> Result<Cleaned, admin::Error>,
) -> Result<(), ExitCode> {
    let id = parsed.value("resource");
    if let Some((variable, _)) = Place::chosen(None).map_err(connection)?.variable() {
        let of = id.map_or("all nodes".into(), |id| format!("resource {id}"));
        out(&format!("Dry run: skipping {what} of {of} due to {variable}"));
        return Ok(());
    }
    let (mut store, doc) = open()?;
    let cluster = session::cluster(&doc);
    let node = named_node(&cluster, parsed)?;
    let selection = Selection {
        id: id.map(str::to_string),
        node: node.clone(),
        strict: parsed.has("force"),
        resolve_instances: true,
    };
    let (cleaned, reports) = store.run(|env| operation(env, selection)).map_err(not_cleaned)?;
    for report in &reports {
        if let Some(HistoryReport::CleanedUp { .. } | HistoryReport::CleanedUpAll { .. }) = report.kind() {
            out(&report.to_string());
        }
    }
    if let Some(id) = id {
        if cleaned.selected == 0 {
            print_no_history(&doc, id, node.as_deref());
        }
        if !parsed.has("quiet") {
            why::print_checks(&cluster, unpacked(&cluster, id)?, node.as_deref());
        }
    }
    cleaned.reply_lines().for_each(|line| out(&line));
    Ok(())
}

fn not_cleaned(failure: ClientFailure) -> ExitCode {
    let ClientFailure::Report(report) = &failure else { return other_failure(failure) };
    match report.kind() {
        Some(HistoryReport::NothingToCleanUp { resource } | HistoryReport::NothingToRefresh { resource }) => {
            unknown_resource(resource)
        }
        Some(HistoryReport::RequestFailed { details, exit_status, .. }) => {
            not_connected(details, ExitCode(*exit_status))
        }
        _ => other_failure(failure),
    }
}

fn print_no_history(doc: &Document, id: &str, node: Option<&str>) {
    match node.filter(|node| {
        !online_nodes(doc).iter().any(|online| online == node) && !connected_remote_nodes(doc).contains(node)
    }) {
        Some(node) => info(&format!(
            "{node} is offline: the fail counts of {id} were reset, and it will be probed when the node rejoins"
        )),
        None => info(&format!("{} has any history for {id}", node.unwrap_or("No node"))),
    }
}

pub(super) fn fail(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let (_, doc) = session::load_cib("crm_resource")?;
    let cluster = session::cluster(&doc);
    let Some(node) = &named_node(&cluster, parsed)? else {
        err("crm_resource: Must supply a node with -N");
        return Err(session::failed(ExitCode::USAGE));
    };
    let primitives =
        Resource::at(&doc, find_configured(&doc, id)?).into_iter().flat_map(Resource::primitives);
    let ids: Vec<String> = primitives.map(|primitive| primitive.id().to_string()).collect();
    if let [_, _, ..] = ids.as_slice() {
        err(&format!("crm_resource: Specify which member of {id} to fail: {}", ids.join(", ")));
        return Err(session::failed(ExitCode::INVALID_PARAM));
    }
    let found = histories(&doc, Some(&ids), Some(node));
    let Some(history) = found.iter().find(|history| !history.is_away) else {
        err(&format!("crm_resource: Resource '{id}' is not known on {node}"));
        return Err(session::failed(ExitCode::NOSUCH));
    };
    let mut controller = session::controller("crm_resource").map_err(connection)?;
    controller.fail(node, &history.resource).map_err(connection)
}
