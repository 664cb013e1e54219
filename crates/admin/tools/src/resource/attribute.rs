//! Setting and deleting the parameters, meta attributes, utilization and XML attributes of a resource.

use admin::client_store::{ClientFailure, ClientStore};
use admin::resource::attribute::{self, Attribute, AttributeReport, Edited};
use admin::{Env, Report};
use base::ExitCode;
use cib::Operation;
use cib_model::nvset::{self, SetKind};
use pacemaker_client::{Change, Cib};
use xml::{Document, NodeId};

use super::{find_configured, open, other_failure};
use crate::options::Parsed;
use crate::output::{answer, info};
use crate::{err, session};

/// The value that a resource's own configuration gives to a parameter, without inheritance or rules.
pub(crate) fn parameter<'d>(doc: &'d Document, node: NodeId, name: &str) -> Option<&'d str> {
    let owner = attribute::parameter_owner(doc.element(node));
    nvset::own_pairs(owner, SetKind::Instance).find(|pair| pair.is_named(name))?.value()
}

fn failed(error: &pacemaker_client::Error) -> ExitCode {
    err(&format!("crm_resource: {error}"));
    session::failed(error.exit())
}

/// Replaces a resource's element in the CIB.
fn replace(cib: &mut Cib, before: &Document, after: &Document, node: NodeId) -> Result<(), ExitCode> {
    if after.is_same(node, before, node) {
        return bump_epoch(cib, 1).map_err(|error| failed(&error));
    }
    let resource = after.extract(node);
    let change = Change {
        operation: Operation::Replace,
        section: Some("resources"),
        input: Some(&resource),
        options: 0,
    };
    cib.change(&change).map(|_| ()).map_err(|error| failed(&error))
}

/// Raises the epoch for the updates that upstream makes separately where Relevo makes one or none. This applies only to
/// files, because a running cluster would schedule again for each.
pub(super) fn bump_epoch(cib: &mut Cib, steps: usize) -> Result<(), pacemaker_client::Error> {
    for _ in 0..if cib.is_live() { 0 } else { steps } {
        cib.change(&Change { operation: Operation::Bump, section: None, input: None, options: 0 })?;
    }
    Ok(())
}

fn value(parsed: &Parsed) -> Result<&str, ExitCode> {
    parsed.value("parameter-value").ok_or_else(|| {
        err("crm_resource: You need to supply a value with the -v option");
        session::failed(ExitCode::USAGE)
    })
}

/// Reads the CIB and finds the resource in it.
fn load(id: &str) -> Result<(ClientStore, Document, NodeId), ExitCode> {
    let (store, doc) = open()?;
    session::log_errors(&doc);
    let node = find_configured(&doc, id)?;
    Ok((store, doc, node))
}

/// The attribute that the options name. Prints a notice if it is defined more than once.
fn select(parsed: &Parsed, doc: &Document, node: NodeId, name: &str) -> Attribute {
    let kinds = [("meta", SetKind::Meta), ("utilization", SetKind::Utilization)];
    let attribute = Attribute {
        resource: doc.attr(node, "id").unwrap_or_default().into(),
        kind: kinds
            .into_iter()
            .find(|(option, _)| parsed.has(option))
            .map_or(SetKind::Instance, |(_, kind)| kind),
        name: name.into(),
        set_id: parsed.value("set-name").map(str::to_string),
        pair_id: parsed.value("nvpair").map(str::to_string),
        exact: parsed.has("force"),
    };
    if let Some(notice) = attribute.several_matches(doc) {
        notice.to_string().lines().chain([""]).for_each(info);
    }
    attribute
}

fn edit(
    store: &mut ClientStore,
    operation: impl FnOnce(&mut Env<'_>) -> Result<Vec<Edited>, admin::Error>,
) -> Result<Vec<Edited>, ExitCode> {
    let (edited, reports) = store.run(operation).map_err(not_edited)?;
    reports.iter().filter_map(Report::kind::<AttributeReport>).for_each(|notice| info(&notice.to_string()));
    bump_epoch(&mut store.cib, edited.len().saturating_sub(1)).map_err(|error| failed(&error))?;
    Ok(edited)
}

fn not_edited(failure: ClientFailure) -> ExitCode {
    match &failure {
        ClientFailure::Cib(error) => return failed(error),
        ClientFailure::Report(report) => match report.kind() {
            Some(AttributeReport::ShadowsMeta { pair_id, .. }) => {
                err(&format!("WARNING: {report}"));
                err(&format!("         Delete '{pair_id}' first or use the force option to override"));
            }
            Some(AttributeReport::Ambiguous { .. }) => {}
            _ => return other_failure(failure),
        },
    }
    session::failed(ExitCode::MULTIPLE)
}

pub(crate) fn set(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let (name, value) = (parsed.value("set-parameter").unwrap_or_default(), value(parsed)?);
    let (mut store, before, node) = load(id)?;
    if parsed.has("element") {
        let mut after = before.clone();
        after.set_attr(node, name, value);
        replace(&mut store.cib, &before, &after, node)?;
        info(&format!("Set attribute: name={name} value={value}"));
        return Ok(());
    }
    let selected = select(parsed, &before, node, name);
    let edited = edit(&mut store, |env| attribute::set(env, &selected, value, parsed.has("recursive")))?;
    let line = |edited: &Edited| edited.set_line(name, value) + "\n";
    answer(
        || edited.iter().map(line).collect(),
        |answer, root| {
            let list = answer.append(root, "resource-settings");
            for Edited { resource, element, set_id, pair_id, .. } in &edited {
                let resource = answer.append_with(list, element, &[("id", resource)]);
                let set = answer.append_with(resource, selected.kind.element(), &[("id", set_id)]);
                answer.append_with(set, "nvpair", &[("id", pair_id), ("value", value), ("name", name)]);
            }
        },
    );
    Ok(())
}

pub(crate) fn delete(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let name = parsed.value("delete-parameter").unwrap_or_default();
    let (mut store, before, node) = load(id)?;
    let selected = select(parsed, &before, node, name);
    if parsed.has("element") {
        let mut after = before.clone();
        after.remove_attr(node, name);
        replace(&mut store.cib, &before, &after, node)?;
        info(&format!("Deleted attribute: {name}"));
        return Ok(());
    }
    for edited in edit(&mut store, |env| attribute::delete(env, &selected))? {
        info(&edited.deleted_line(&selected));
    }
    Ok(())
}

pub(super) fn set_property(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let (name, value) = (parsed.value("set-property").unwrap_or_default(), value(parsed)?);
    let (mut store, before, node) = load(id)?;
    let mut after = before.clone();
    after.set_attr(node, name, value);
    store.cib.apply(&before, &after).map_err(|error| failed(&error))
}

/// Deletes only the element, as upstream does. References to the resource are not removed.
pub(super) fn delete_resource(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let Some(kind) = parsed.value("resource-type") else {
        err("crm_resource: You need to specify a resource type with -t");
        return Err(session::failed(ExitCode::USAGE));
    };
    let mut cib = crate::open_cib("crm_resource").map_err(|error| {
        err(&format!("crm_resource: Could not connect to the CIB: {error}"));
        session::failed(error.exit())
    })?;
    let mut object = Document::new(kind);
    let root = object.root();
    object.set_attr(root, "id", id);
    let change =
        Change { operation: Operation::Delete, section: Some("resources"), input: Some(&object), options: 0 };
    cib.change(&change).map(|_| ()).map_err(|error| {
        err(&format!("crm_resource: {error}"));
        session::failed(error.exit())
    })
}
