//! Completes parsed definitions with what only the configuration knows, and pairs them with the objects that they replace.

use std::collections::{HashMap, HashSet};

use cib_model::nvset::{self, NvPair, NvSet, SetKind};
use cib_model::resource::Resource;
use cib_model::role;
use xml::{Document, Element, NodeId};

use super::{Method, retain};
use crate::compare::{form, holds_role, inner_form};
use crate::declared::references;
use crate::object::{comments, node_names};
use crate::parse::{self, Definition, Notation};
use crate::{Environment, Error, Key, Kind, Object, secrets};

/// The properties that the cluster maintains.
pub(crate) const CLUSTER_PROPERTIES: &[&str] =
    &["dc-version", "cluster-infrastructure", "cluster-name", "have-watchdog", "last-lrm-refresh"];

pub(super) struct Plan<'d> {
    pub new: Definition,
    pub old: Option<Object<'d>>,
}

impl Plan<'_> {
    /// Whether the definition describes the existing object. Inner ids count only if the definition gives them.
    pub fn is_unchanged(&self) -> bool {
        self.old.is_some_and(|old| is_equivalent(&self.new, old))
    }
}

pub(super) fn is_equivalent(new: &Definition, old: Object<'_>) -> bool {
    let given: HashSet<&str> = new.object().parts().filter_map(|part| part.attr("id")).collect();
    let is_given = |id: &str| given.contains(id);
    form(new.xml.root_element(), &is_given) == form(old.element, &is_given)
}

/// One plan for each object that is defined.
pub(super) fn plans<'d>(
    doc: &'d Document,
    existing: &[Object<'d>],
    mut definitions: Vec<Definition>,
    method: Method<'_>,
    environment: &Environment,
) -> Result<Vec<Plan<'d>>, Error> {
    let index: HashMap<Key<'d>, Object<'d>> = existing.iter().map(|object| (object.key(), *object)).collect();
    let nodes: Vec<Object<'d>> =
        existing.iter().copied().filter(|object| object.kind == Kind::Node).collect();
    let defined_nodes =
        definitions.iter().filter(|new| new.kind == Kind::Node).map(|new| new.object().name().to_string());
    let mut names: Vec<String> =
        node_names(doc).into_iter().map(str::to_string).chain(defined_nodes).collect();
    names.sort_unstable();
    names.dedup();
    // crmsh replaces a node only if the statement gives its id.
    let lacks_id: Vec<bool> = definitions.iter().map(|new| new.object().id().is_empty()).collect();
    for new in &mut definitions {
        match new.kind {
            Kind::Node => identify_node(new, &nodes),
            Kind::Topology if !new.is_xml() => {
                parse::apply_to_all_nodes(&mut new.xml, &Vec::from_iter(names.iter().map(String::as_str)))
            }
            _ if matches!(method, Method::Declare { .. }) && is_anonymous_policy(new) => {
                return Err(Error::AnonymousSet.at(new.line));
            }
            _ => identify_set(new, existing, method),
        }
    }
    let mut positions = HashMap::new();
    let mut plans: Vec<Plan<'d>> = Vec::new();
    for (given, lacks_id) in definitions.iter().zip(lacks_id) {
        let key = given.object().key();
        let (mut new, old) = (given.clone(), index.get(&key).copied());
        let at_line = |error: Error| error.at(given.line);
        references::refuse_unresolved(&new).map_err(at_line)?;
        secrets::restore(&mut new, old).map_err(at_line)?;
        adapt_to_schema(&mut new, doc, old);
        let position = *positions.entry(key).or_insert(plans.len());
        let is_partial = lacks_id && new.kind == Kind::Node && !new.is_xml();
        match plans.get_mut(position) {
            Some(earlier) if is_partial => merge(&mut earlier.new, &new),
            Some(earlier) => combine(earlier, new).map_err(at_line)?,
            None => plans.push(Plan { new: merged(new, old, method, is_partial), old }),
        }
    }
    if environment.has_cluster && matches!(method, Method::Replace | Method::Push) {
        keep_cluster_properties(&mut plans, index.get(&Key::Id(cib_model::FIRST_SET)).copied());
    }
    if let Method::Declare { prunes } = method {
        retain::complete(doc, existing, &mut plans, prunes);
    }
    Ok(plans)
}

/// Gives a node the id that it has in this cluster. The id in a text from another cluster does not count.
fn identify_node(new: &mut Definition, nodes: &[Object<'_>]) {
    let (id, name) = (new.object().id(), new.object().name());
    let namesake = nodes.iter().filter(|node| node.name() == name).min_by_key(|node| node.id() != id);
    let id = namesake.map_or(if id.is_empty() { name } else { id }, |node| node.id()).to_string();
    new.xml.set_attr(new.xml.root(), "id", &id);
}

fn is_unconditional(set: Element<'_>) -> bool {
    set.attr("id-ref").is_none() && set.child("rule").is_none()
}

/// Whether this is a set with a rule or score and without an id, which becomes a new set each time that it is loaded.
fn is_anonymous_policy(new: &Definition) -> bool {
    let set = new.xml.root_element();
    let is_policy = !is_unconditional(set) || set.attr("score").is_some();
    new.kind.default_set().is_some() && new.object().id().is_empty() && is_policy
}

/// Gives properties or defaults without an id that of the set which they are meant for.
fn identify_set(new: &mut Definition, existing: &[Object<'_>], method: Method<'_>) {
    let Some(default) = new.kind.default_set().filter(|_| new.object().id().is_empty()) else { return };
    let sets = || existing.iter().filter(|set| set.kind == new.kind);
    let is_plain = is_unconditional(new.xml.root_element()) && new.xml.root_element().attr("score").is_none();
    let adds = matches!(method, Method::Create | Method::Update | Method::Declare { .. });
    let mut plain_sets = sets().filter(|set| is_unconditional(set.element));
    let id = if is_plain
        && adds
        && let Some(first) = plain_sets.next()
    {
        // A value in another set could override the new one.
        let names: Vec<&str> =
            new.xml.root_element().children().filter_map(|pair| pair.attr("name")).collect();
        let has_option =
            |set: NvSet<'_>| set.rule().is_none() && names.iter().any(|name| set.pair(name).is_some());
        let owner = first.element.parent().filter(|_| new.kind != Kind::Property);
        let deciding = owner
            .and_then(|owner| nvset::ranked(owner, SetKind::Meta).into_iter().find(|set| has_option(*set)));
        let usual = || plain_sets.find(|set| set.id() == default).unwrap_or(first).id();
        deciding.and_then(NvSet::id).unwrap_or_else(usual).to_string()
    } else if is_plain && !adds {
        default.to_string()
    } else {
        // A rule or score must not come to apply to the options that are already there.
        let base = if is_plain { default.into() } else { format!("{default}-{}", new.line.unwrap_or(0)) };
        cib_model::id::first_free(&base, |id| adds && sets().any(|set| set.id() == id))
    };
    new.xml.set_attr(new.xml.root(), "id", &id);
}

/// Spells roles as the schema requires, and turns `ms` into a promotable clone where it has to be one.
pub(super) fn adapt_to_schema(new: &mut Definition, doc: &Document, old: Option<Object<'_>>) {
    if new.is_xml() {
        return;
    }
    if role::schema_at_least(doc, (0, 0)) && !role::new_names(doc) {
        let roles = new.object().parts().flat_map(|part| {
            let roles = part.attrs().filter(move |(name, _)| holds_role(part, name));
            roles.map(move |(name, value)| {
                (part.id(), name.to_string(), role::for_cib(value, false).to_string())
            })
        });
        for (element, name, value) in roles.collect::<Vec<_>>() {
            new.xml.set_attr(element, &name, &value);
        }
    }
    let is_promotable_clone = old.is_some_and(|old| {
        old.kind == Kind::Clone && Resource::of(old.element).is_some_and(Resource::is_promotable)
    });
    if new.kind == Kind::Master && (is_promotable_clone || role::schema_at_least(doc, (4, 0))) {
        let root = new.xml.root();
        new.kind = Kind::Clone;
        new.xml.rename(root, new.kind.element());
        if nvset::value(new.xml.root_element(), SetKind::Meta, "promotable").is_none() {
            let set = plain_set(&mut new.xml, root, SetKind::Meta);
            new.xml.append_with(set, NvPair::ELEMENT, &[("name", "promotable"), ("value", "true")]);
        }
    }
}

/// The first set of a kind that applies unconditionally. It is created if there is none.
pub(super) fn plain_set(xml: &mut Document, owner: NodeId, kind: SetKind) -> NodeId {
    let found =
        nvset::sets(xml.element(owner), kind).find(|set| is_unconditional(set.element())).map(NvSet::node);
    found.unwrap_or_else(|| xml.append(owner, kind.element()))
}

/// Handles a second definition of one object.
fn combine(earlier: &mut Plan<'_>, later: Definition) -> Result<(), Error> {
    if later.kind.default_set().is_some() && later.kind == earlier.new.kind {
        merge(&mut earlier.new, &later);
        return Ok(());
    }
    // A container that is shown as XML repeats its members, and either copy may have been edited.
    let (own, inner) = match (earlier.new.notation, later.notation) {
        (Notation::XmlMember, _) => (&later, &earlier.new),
        (_, Notation::XmlMember) => (&earlier.new, &later),
        _ => return Err(Error::DefinedTwice(later.object().name().into())),
    };
    let is_unedited = |copy: &Definition| earlier.old.is_some_and(|old| is_equivalent(copy, old));
    let chosen = if is_equivalent(own, inner.object()) || is_unedited(own) {
        inner
    } else if is_unedited(inner) {
        own
    } else {
        return Err(Error::DefinedTwice(later.object().name().into()));
    };
    earlier.new = chosen.clone();
    Ok(())
}

/// The whole new definition of an object to which a statement only adds. `is_partial` is for a node statement without an id.
fn merged(new: Definition, old: Option<Object<'_>>, method: Method<'_>, is_partial: bool) -> Definition {
    let is_set = new.kind.default_set().is_some();
    let adds = match method {
        Method::Create => is_set || new.kind == Kind::Node,
        Method::Update | Method::Push => is_partial || (is_set && !new.is_xml()),
        Method::Replace => is_partial,
        // The user sees the whole node, and removes an attribute by deleting it from the text.
        Method::Edit(_) | Method::Declare { .. } => false,
    };
    match old.filter(|old| adds && old.kind == new.kind && !is_equivalent(&new, *old)) {
        Some(old) => {
            let mut whole = Definition { notation: new.notation, line: new.line, ..Definition::of(old) };
            merge(&mut whole, &new);
            whole
        }
        None => new,
    }
}

fn merge(whole: &mut Definition, addition: &Definition) {
    let (root, given) = (whole.xml.root(), addition.xml.root_element());
    if whole.kind != Kind::Node {
        return merge_set(&mut whole.xml, root, given);
    }
    given.attrs().for_each(|(name, value)| whole.xml.set_attr(root, name, value));
    for set in given.children().filter_map(NvSet::of) {
        let namesake = set.id().and_then(|id| whole.xml.find_id(root, id)).filter(|found| *found != root);
        let is_plain = set.element().attrs().next().is_none() && set.rule().is_none();
        let is_same = |old: NvSet<'_>| inner_form(old.element()) == inner_form(set.element());
        let target = match namesake {
            Some(namesake) => namesake,
            None if is_plain => {
                merge_plain_set(&mut whole.xml, root, set);
                continue;
            }
            None if set.id().is_none() && nvset::sets(whole.xml.root_element(), set.kind()).any(is_same) => {
                continue;
            }
            None => whole.xml.append(root, set.kind().element()),
        };
        merge_set(&mut whole.xml, target, set.element());
    }
}

/// Changes each pair in the unconditional sets that have it, and adds the other pairs to the first such set.
fn merge_plain_set(xml: &mut Document, owner: NodeId, given: NvSet<'_>) {
    for pair in given.pairs() {
        let has_it = |set: &NvSet<'_>| {
            is_unconditional(set.element()) && pair.name().is_some_and(|name| set.pair(name).is_some())
        };
        let mut targets: Vec<NodeId> =
            nvset::sets(xml.element(owner), given.kind()).filter(has_it).map(NvSet::node).collect();
        if targets.is_empty() {
            targets.push(plain_set(xml, owner, given.kind()));
        }
        targets.into_iter().for_each(|set| merge_child(xml, set, pair.element()));
    }
}

fn merge_set(xml: &mut Document, set: NodeId, given: Element<'_>) {
    given.attrs().for_each(|(name, value)| xml.set_attr(set, name, value));
    for comment in comments(given) {
        let text = |comment: &str| comment.trim().trim_start_matches('#').trim().to_string();
        if !comments(xml.element(set)).any(|present| text(present) == text(comment)) {
            xml.append_comment(set, comment);
        }
    }
    given.children().for_each(|child| merge_child(xml, set, child));
}

/// Puts a pair or a rule into a set, in place of its counterpart if there is one.
fn merge_child(xml: &mut Document, set: NodeId, child: Element<'_>) {
    let is_counterpart = |other: &Element<'_>| {
        let identity =
            |element: Element<'_>| element.attr("name").or(element.attr("id-ref")).map(str::to_string);
        other.name() == child.name() && (child.name() == "rule" || identity(*other) == identity(child))
    };
    let counterparts: Vec<NodeId> =
        xml.element(set).children().filter(is_counterpart).map(Element::id).collect();
    if counterparts.is_empty() {
        xml.import(set, child.document(), child.id());
    }
    for counterpart in counterparts {
        let id = xml.attr(counterpart, "id").map(str::to_string);
        xml.overwrite(counterpart, child.document(), child.id());
        if let Some(id) = id.filter(|_| child.attr("id").or(child.attr("id-ref")).is_none()) {
            xml.set_attr(counterpart, "id", &id);
        }
    }
}

/// Adds the properties that the cluster maintains to the plans, unless they define them.
fn keep_cluster_properties<'d>(plans: &mut Vec<Plan<'d>>, old: Option<Object<'d>>) {
    let Some(old) = old else { return };
    let is_maintained =
        |pair: &Element<'_>| pair.attr("name").is_some_and(|name| CLUSTER_PROPERTIES.contains(&name));
    for pair in old.element.children().filter(is_maintained) {
        if !plans.iter().any(|plan| plan.new.object().key() == old.key()) {
            let mut new = Definition::of(old);
            while let Some(child) = new.xml.first_child(new.xml.root()) {
                new.xml.remove(child);
            }
            plans.push(Plan { new, old: Some(old) });
        }
        for plan in plans.iter_mut().filter(|plan| plan.old.is_some_and(|object| object.key() == old.key())) {
            if !plan.new.xml.root_element().children().any(|given| given.attr("name") == pair.attr("name")) {
                plan.new.xml.import(plan.new.xml.root(), pair.document(), pair.id());
            }
        }
    }
}
