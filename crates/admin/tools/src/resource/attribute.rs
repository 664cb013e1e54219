//! Options, meta attributes and properties of a resource.

use base::ExitCode;
use cib::Operation;
use pacemaker_client::{Change, Cib};
use xml::{Document, Element, NodeId};

use super::{KINDS, find, find_configured};
use crate::err;
use crate::options::Parsed;
use crate::output::{answer, info};
use crate::session;

/// Which kind of set the options speak of.
fn kind(parsed: &Parsed) -> &'static str {
    if parsed.has("meta") {
        "meta_attributes"
    } else if parsed.has("utilization") {
        "utilization"
    } else {
        "instance_attributes"
    }
}

/// The primitive in a clone takes the options; meta attributes stay with the clone.
fn owner(doc: &Document, node: NodeId, kind: &str) -> NodeId {
    if kind != "meta_attributes"
        && matches!(doc.name(node), "clone" | "master")
        && let Some(inner) = doc.child(node, "primitive")
    {
        return inner;
    }
    node
}

/// The value that a resource's own configuration gives to a parameter, without inheritance or rules.
pub(crate) fn parameter<'d>(doc: &'d Document, node: NodeId, name: &str) -> Option<&'d str> {
    let kind = "instance_attributes";
    let sets = doc.element(owner(doc, node, kind)).children_named(kind);
    sets.flat_map(Element::children).find(|pair| pair.attr("name") == Some(name))?.attr("value")
}

fn failed(error: &pacemaker_client::Error) -> ExitCode {
    err(&format!("crm_resource: {error}"));
    session::failed(error.exit())
}

fn save(cib: &mut Cib, before: &Document, after: &Document) -> Result<(), ExitCode> {
    cib.apply(before, after).map_err(|error| failed(&error))
}

/// Puts a resource in the place of what it was.
fn replace(cib: &mut Cib, before: &Document, after: &Document, node: NodeId) -> Result<(), ExitCode> {
    if after.is_same(node, before, node) {
        return count(cib, 1).map_err(|error| failed(&error));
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

/// Counts changes that the reference makes one by one where ours are one, or none. On files only: a running cluster
/// would look at each of them anew.
pub(super) fn count(cib: &mut Cib, steps: usize) -> Result<(), pacemaker_client::Error> {
    for _ in 0..if cib.is_live() { 0 } else { steps } {
        cib.change(&Change { operation: Operation::Bump, section: None, input: None, options: 0 })?;
    }
    Ok(())
}

/// What is looked for below a resource.
struct Wanted<'a> {
    kind: &'static str,
    name: &'a str,
    set: Option<&'a str>,
    pair: Option<&'a str>,
    force: bool,
}

impl<'a> Wanted<'a> {
    fn new(parsed: &'a Parsed, name: &'a str) -> Wanted<'a> {
        let (set, pair) = (parsed.value("set-name"), parsed.value("nvpair"));
        Wanted { kind: kind(parsed), name, set, pair, force: parsed.has("force") }
    }

    /// Pairs of this name in the sets of a resource and of what is in it.
    fn below<'d>(&self, doc: &'d Document, owner: NodeId, kind: Option<&str>) -> Vec<Element<'d>> {
        let fits = |pair: &Element<'d>| {
            pair.name() == "nvpair"
                && pair.attr("name") == Some(self.name)
                && self.pair.is_none_or(|id| pair.attr("id") == Some(id))
        };
        let sets = doc.element(owner).children().filter(|set| {
            kind.is_none_or(|kind| set.name() == kind && self.set.is_none_or(|id| set.attr("id") == Some(id)))
        });
        sets.flat_map(Element::descendants).filter(fits).collect()
    }

    fn own<'d>(&self, doc: &'d Document, owner: NodeId) -> Vec<Element<'d>> {
        self.below(doc, owner, Some(self.kind))
    }

    /// Says so when several resources of a family have the attribute.
    fn tell_several(&self, doc: &Document, node: NodeId) {
        let mut top = node;
        while let Some(parent) = doc.parent(top).filter(|parent| KINDS.contains(&doc.name(*parent))) {
            top = parent;
        }
        let all = self.below(doc, top, None);
        if self.pair.is_some() || self.force || all.len() < 2 {
            return;
        }
        info(&format!("Multiple attributes match name={}", self.name));
        for pair in all {
            let text = |name: &str| pair.attr(name).unwrap_or_default();
            info(&format!("  Value: {} \t(id={})", text("value"), text("id")));
        }
        info("");
    }

    /// The resources whose attribute is meant: a clone and what it runs share theirs, and a group passes its own on.
    fn owners(&self, doc: &Document, node: NodeId, verb: &str) -> Vec<NodeId> {
        let id = |node: NodeId| doc.attr(node, "id").unwrap_or_default();
        let is_clone = |node: NodeId| matches!(doc.name(node), "clone" | "master");
        if self.force {
            return vec![node];
        }
        if let Some(clone) = doc.parent(node).filter(|parent| is_clone(*parent)) {
            if !self.own(doc, node).is_empty() {
                return vec![node];
            }
            info(&format!(
                "Performing {verb} of '{}' on '{}', the parent of '{}'",
                self.name,
                id(clone),
                id(node)
            ));
            return vec![clone];
        }
        if is_clone(node) {
            let child = doc.child(node, "primitive").filter(|child| !self.own(doc, *child).is_empty());
            if let Some(child) = child {
                info(&format!(
                    "A value for '{}' already exists in child '{}', performing {verb} on that instead of '{}'",
                    self.name,
                    id(child),
                    id(node)
                ));
            }
            return vec![child.unwrap_or(node)];
        }
        let inner = doc.element(node).descendants().filter(|e| e.id() != node && KINDS.contains(&e.name()));
        let mut all: Vec<NodeId> =
            inner.map(Element::id).filter(|inner| !self.own(doc, *inner).is_empty()).collect();
        all.push(node);
        if self.set.is_some() || self.pair.is_some() { all.split_off(all.len() - 1) } else { all }
    }
}

/// An attribute that was set.
struct Done {
    owner: NodeId,
    set: String,
    pair: String,
    is_new: bool,
}

pub(crate) fn set(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let name = parsed.value("set-parameter").unwrap_or_default();
    let Some(value) = parsed.value("parameter-value") else {
        err("crm_resource: You need to supply a value with the -v option");
        return Err(session::failed(ExitCode::USAGE));
    };
    let (mut cib, before) = session::load_cib("crm_resource")?;
    session::tell_faults(&before);
    let node = find_configured(&before, id)?;
    let mut after = before.clone();
    if parsed.has("element") {
        after.set_attr(node, name, value);
        replace(&mut cib, &before, &after, node)?;
        info(&format!("Set attribute: name={name} value={value}"));
        return Ok(());
    }
    let wanted = Wanted::new(parsed, name);
    wanted.tell_several(&before, node);
    let mut owners = if wanted.kind == "instance_attributes" {
        refuse_double(&before, node, &wanted)?;
        vec![owner(&before, node, wanted.kind)]
    } else {
        wanted.owners(&before, node, "update")
    };
    if parsed.has("recursive") && wanted.kind == "meta_attributes" {
        followers(&before, &mut owners);
    }
    let mut done = Vec::new();
    for owner in owners {
        done.push(put(&mut after, owner, &wanted, value)?);
    }
    save(&mut cib, &before, &after)?;
    count(&mut cib, done.len().saturating_sub(1)).map_err(|error| failed(&error))?;
    let text = || done.iter().map(|done| done.text(&after, name, value)).collect();
    answer(text, |answer, root| {
        let list = answer.append(root, "resource-settings");
        for Done { owner, set, pair, .. } in &done {
            let id = after.attr(*owner, "id").unwrap_or_default();
            let resource = answer.append_with(list, after.name(*owner), &[("id", id)]);
            let set = answer.append_with(resource, wanted.kind, &[("id", set)]);
            answer.append_with(set, "nvpair", &[("id", pair), ("value", value), ("name", name)]);
        }
    });
    Ok(())
}

impl Done {
    fn text(&self, doc: &Document, name: &str, value: &str) -> String {
        let set = if self.is_new { format!(" set={}", self.set) } else { String::new() };
        let owner = doc.attr(self.owner, "id").unwrap_or_default();
        format!("Set '{owner}' option: id={}{set} name={name} value={value}\n", self.pair)
    }
}

/// An option for the agent should not have the name of a meta attribute that is set.
fn refuse_double(doc: &Document, node: NodeId, wanted: &Wanted<'_>) -> Result<(), ExitCode> {
    let found = wanted.below(doc, node, Some("meta_attributes"));
    let Some(found) = found.first().filter(|_| !wanted.force) else { return Ok(()) };
    let (id, pair) = (doc.attr(node, "id").unwrap_or_default(), found.attr("id").unwrap_or_default());
    err(&format!(
        "WARNING: There is already a meta attribute for '{id}' called '{}' (id={pair})",
        wanted.name
    ));
    err(&format!("         Delete '{pair}' first or use the force option to override"));
    Err(session::failed(ExitCode::MULTIPLE))
}

/// Adds the resources that are tied to the last one and follow it, and theirs.
fn followers(doc: &Document, owners: &mut Vec<NodeId>) {
    let Some(leader) = owners.last().and_then(|leader| doc.attr(*leader, "id")) else { return };
    let top = doc.root_element().path(&["configuration", "constraints"]);
    let ties = top.into_iter().flat_map(|top| top.children_named("rsc_colocation"));
    let ties = ties.filter(|tie| tie.attr("with-rsc") == Some(leader) && is_positive(tie.attr("score")));
    let mut names: Vec<&str> = ties.filter_map(|tie| tie.attr("rsc")).collect();
    names.sort_unstable();
    for follower in names.into_iter().filter_map(|name| find(doc, name).ok()) {
        if !owners.contains(&follower) {
            owners.push(follower);
            followers(doc, owners);
        }
    }
}

fn is_positive(score: Option<&str>) -> bool {
    score.is_some_and(|score| !score.starts_with('-') && !score.trim_start_matches(['+', '0']).is_empty())
}

fn put(doc: &mut Document, owner: NodeId, wanted: &Wanted<'_>, value: &str) -> Result<Done, ExitCode> {
    let found: Vec<NodeId> = wanted.own(doc, owner).into_iter().map(Element::id).collect();
    let id = |doc: &Document, node: NodeId| doc.attr(node, "id").unwrap_or_default().to_string();
    match found.as_slice() {
        [] => {}
        [pair] => {
            doc.set_attr(*pair, "value", value);
            let set = doc.parent(*pair).map(|set| id(doc, set)).unwrap_or_default();
            return Ok(Done { owner, set, pair: id(doc, *pair), is_new: false });
        }
        _ => return Err(session::failed(ExitCode::MULTIPLE)),
    }
    let default = format!("{}-{}", id(doc, owner), wanted.kind);
    let set_id = wanted.set.map_or(default, str::to_string);
    let existing = doc.element(owner).children_named(wanted.kind).find(|set| set.attr("id") == Some(&set_id));
    let set = match existing.map(Element::id) {
        Some(set) => set,
        None => doc.append_with(owner, wanted.kind, &[("id", &set_id)]),
    };
    let pair = wanted.pair.map_or(format!("{set_id}-{}", wanted.name), str::to_string);
    doc.append_with(set, "nvpair", &[("id", &pair), ("name", wanted.name), ("value", value)]);
    Ok(Done { owner, set: set_id, pair, is_new: true })
}

pub(crate) fn delete(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let name = parsed.value("delete-parameter").unwrap_or_default();
    let (mut cib, before) = session::load_cib("crm_resource")?;
    session::tell_faults(&before);
    let node = find_configured(&before, id)?;
    let mut after = before.clone();
    let wanted = Wanted::new(parsed, name);
    wanted.tell_several(&before, node);
    if parsed.has("element") {
        after.remove_attr(node, name);
        replace(&mut cib, &before, &after, node)?;
        info(&format!("Deleted attribute: {name}"));
        return Ok(());
    }
    let owners = match wanted.kind {
        "meta_attributes" => wanted.owners(&before, node, "delete"),
        kind => vec![owner(&before, node, kind)],
    };
    let mut told = Vec::new();
    for owner in owners {
        let found = wanted.own(&before, owner);
        let Some(pair) = found.first() else { continue };
        if found.len() > 1 {
            return Err(session::failed(ExitCode::MULTIPLE));
        }
        after.remove(pair.id());
        let set = wanted.set.map(|set| format!(" set={set}")).unwrap_or_default();
        let owner = before.attr(owner, "id").unwrap_or_default();
        told.push(format!(
            "Deleted '{owner}' option: id={}{set} name={name}",
            pair.attr("id").unwrap_or_default()
        ));
    }
    // Nothing to delete is success.
    if !told.is_empty() {
        save(&mut cib, &before, &after)?;
        count(&mut cib, told.len() - 1).map_err(|error| failed(&error))?;
    }
    told.iter().for_each(|line| info(line));
    Ok(())
}

pub(super) fn set_property(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let name = parsed.value("set-property").unwrap_or_default();
    let Some(value) = parsed.value("parameter-value") else {
        err("crm_resource: You need to supply a value with the -v option");
        return Err(session::failed(ExitCode::USAGE));
    };
    let (mut cib, before) = session::load_cib("crm_resource")?;
    session::tell_faults(&before);
    let node = find_configured(&before, id)?;
    let mut after = before.clone();
    after.set_attr(node, name, value);
    save(&mut cib, &before, &after)
}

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
