//! `crm_resource --digests`: the digests by which the cluster detects that a resource's parameters have changed since its
//! start.

use base::{ExitCode, Task};
use cib_model::status::Record;
use cib_model::text::Table;
use scheduler::config::Kind;
use scheduler::digest::{self, ParameterSet};
use xml::Document;

use super::query::load;
use super::{node_option, pairs, unknown_node, unpacked};
use crate::options::Parsed;
use crate::output::answer;
use crate::{err, session};

pub(super) fn show(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let Some(name) = node_option(parsed) else {
        err("crm_resource: Must supply a node name with -N");
        return Err(ExitCode::USAGE);
    };
    let given = pairs(parsed.words.iter().map(String::as_str))?;
    let doc = load(parsed)?;
    let cluster = session::cluster(&doc);
    let rsc = unpacked(&cluster, id)?;
    let node = cluster.config.node_named(name).ok_or_else(|| unknown_node(name))?;
    let name = &cluster.node_name(node).to_string();
    let found = cluster.resource(rsc);
    if found.kind() != Kind::Primitive {
        // Groups and clones have no options of their own.
        return Err(session::failed(ExitCode::UNIMPLEMENTED));
    }
    let op = reference_operation(&doc, name, &[cluster.history_name(rsc), &found.id, found.configured_id()]);
    let task = op.and_then(Record::task).unwrap_or(Task::Start);
    let overrides: Table = given.into_iter().collect();
    let interval = overrides
        .get("CRM_meta_interval")
        .map_or(op.map_or(0, Record::interval_ms).to_string(), str::to_string);
    let digests = digest::of_operation(&cluster, rsc, node, op, overrides);
    let all = [
        ("all", "all parameters", Some(digests.full)),
        ("nonprivate", "non-private parameters", Some(digests.public)),
        ("nonreloadable", "non-reloadable parameters", digests.restart),
    ];
    let all: Vec<(&str, &str, ParameterSet)> =
        all.into_iter().filter_map(|(kind, text, digest)| Some((kind, text, digest?))).collect();
    answer(
        || all.iter().map(|(_, text, digest)| format!("{} ({text})\n", digest.digest())).collect(),
        |answer, root| {
            let interval = format!("{interval}ms");
            let about = [("resource", id), ("node", name), ("task", task.as_str()), ("interval", &interval)];
            let place = answer.append_with(root, "digests", &about);
            for (kind, _, digest) in &all {
                let entry =
                    answer.append_with(place, "digest", &[("type", kind), ("hash", &digest.digest())]);
                let list = answer.append(entry, "parameters");
                for (name, value) in digest.iter() {
                    answer.set_attr(list, name, value);
                }
            }
        },
    );
    Ok(())
}

/// The operation in a node's history that best reflects the parameters with which the resource runs there.
fn reference_operation<'d>(doc: &'d Document, node: &str, ids: &[&str]) -> Option<Record<'d>> {
    let mut histories = cib_model::status::node_named(doc, node)?.histories();
    let history = histories.find(|history| history.id().is_some_and(|id| ids.contains(&id)))?;
    history.records().max_by_key(|op| {
        let is_recurring = op.interval_ms() > 0;
        let shows_start =
            matches!(op.task(), Some(Task::Monitor | Task::Start | Task::Promote | Task::MigrateFrom));
        (
            shows_start && !is_recurring,
            is_recurring,
            !op.is_last_failure(),
            op.restart_digest().is_some(),
            op.call_id(),
        )
    })
}
