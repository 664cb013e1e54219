//! `crm_resource --digests`: the digests by which the cluster detects that a resource's parameters have changed since its
//! start.

use base::{ExitCode, Task};
use scheduler::Variant;
use scheduler::digest::Digested;
use xml::{Document, Element};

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
    let mut cluster = session::cluster(&doc);
    let rsc = unpacked(&cluster, id)?;
    let node = cluster.find_node(name).ok_or_else(|| unknown_node(name))?;
    let name = &cluster.node_name(node).to_string();
    let found = &cluster.rscs[rsc];
    if found.variant != Variant::Primitive {
        // Groups and clones have no options of their own.
        return Err(session::failed(ExitCode::UNIMPLEMENTED));
    }
    let ids = [found.history_id.as_ref(), Some(&found.id), Some(&found.xml_id)];
    let ids: Vec<&str> = ids.into_iter().flatten().map(|id| &**id).collect();
    let op = reference_operation(&doc, name, &ids);
    let of_op = |attribute: &str| op.and_then(|op| op.attr(attribute));
    let (task, interval) = (of_op("operation").unwrap_or("start"), of_op("interval").unwrap_or("0"));
    let interval = given.iter().find(|(name, _)| name == "CRM_meta_interval").map_or(interval, |(_, ms)| ms);
    let digests = cluster.digests(rsc, node, op.map(|op| op.id()), &given);
    let all = [
        ("all", "all parameters", Some(digests.all)),
        ("nonprivate", "non-private parameters", Some(digests.open)),
        ("nonreloadable", "non-reloadable parameters", digests.restart),
    ];
    let all: Vec<(&str, &str, Digested)> =
        all.into_iter().filter_map(|(kind, text, digest)| Some((kind, text, digest?))).collect();
    answer(
        || all.iter().map(|(_, text, digest)| format!("{} ({text})\n", digest.digest)).collect(),
        |answer, root| {
            let interval = format!("{interval}ms");
            let about = [("resource", id), ("node", name), ("task", task), ("interval", &interval)];
            let place = answer.append_with(root, "digests", &about);
            for (kind, _, digest) in &all {
                let entry = answer.append_with(place, "digest", &[("type", kind), ("hash", &digest.digest)]);
                let list = answer.append(entry, "parameters");
                for (name, value) in &digest.parameters {
                    answer.set_attr(list, name, value);
                }
            }
        },
    );
    Ok(())
}

/// The operation in a node's history that best reflects the parameters with which the resource runs there.
fn reference_operation<'d>(doc: &'d Document, node: &str, ids: &[&str]) -> Option<Element<'d>> {
    let states = doc.root_element().child("status")?.children_named("node_state");
    let state = states.into_iter().find(|state| state.attr("uname") == Some(node))?;
    let entries = state.path(&["lrm", "lrm_resources"])?.children_named("lrm_resource");
    let entry = entries.into_iter().find(|entry| entry.attr("id").is_some_and(|id| ids.contains(&id)))?;
    entry.children_named("lrm_rsc_op").max_by_key(|op| {
        let number = |name: &str| op.attr(name).and_then(|text| text.parse::<i64>().ok()).unwrap_or(0);
        let is_recurring = number("interval") > 0;
        let shows_start = matches!(
            op.attr("operation").map(Task::from),
            Some(Task::Monitor | Task::Start | Task::Promote | Task::MigrateFrom)
        );
        let is_failure = op.attr("id").is_some_and(|id| id.ends_with("_last_failure_0"));
        let has_restart = op.attr("op-restart-digest").is_some();
        (shows_start && !is_recurring, is_recurring, !is_failure, has_restart, number("call-id"))
    })
}
