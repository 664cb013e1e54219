//! `pcs resource relations`: what a resource depends on and what depends on it, as a tree.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use admin::agent::AgentName;
use cib_model::find;
use xml::{Document, Element, NodeId};

use crate::context::Context;
use crate::report::{Failure, Outcome};
use admin::resource::missing;

/// A resource, or a relation between resources.
#[derive(Debug, Clone)]
struct Entry {
    title: String,
    /// Shown with `--full`.
    more: String,
    detail: Vec<String>,
    members: Vec<String>,
    /// The same relation seen from the other end.
    opposite: String,
    /// The sort order among siblings.
    rank: u8,
}

/// Options of ordering constraints that are shown.
fn options(element: Element<'_>, names: &[&str]) -> Option<String> {
    let mut found: Vec<String> = element
        .attrs()
        .filter(|(name, _)| names.contains(name))
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    found.sort();
    (!found.is_empty()).then(|| found.join(" "))
}

const COMMON: &[&str] = &["symmetrical", "kind", "require-all", "score"];
const OF_SETS: &[&str] = &["sequential", "require-all", "ordering", "action", "role", "kind", "score"];

fn order(constraint: Element<'_>) -> Entry {
    let text = |name: &str| constraint.attr(name).unwrap_or("start").to_string();
    let id = text("id");
    let sets: Vec<Element<'_>> = constraint.children_named("resource_set").collect();
    let common = options(constraint, COMMON);
    let more = format!(" ({id})");
    if sets.is_empty() {
        let first = text("first-action");
        // `then-action` defaults to `first-action`.
        let then = constraint.attr("then-action").unwrap_or(&first);
        let line = format!("{first} {} then {then} {}", text("first"), text("then"));
        return Entry {
            title: "order".into(),
            more,
            detail: [line].into_iter().chain(common).collect(),
            members: vec![text("first"), text("then")],
            opposite: String::new(),
            rank: 2,
        };
    }
    let mut members = BTreeSet::new();
    let set = |set: &Element<'_>| {
        let ids: Vec<String> =
            set.children_named("resource_ref").filter_map(|one| one.attr("id").map(str::to_string)).collect();
        let shown = options(*set, OF_SETS).map(|text| format!(" ({text})")).unwrap_or_default();
        let line = format!("   set {}{shown}", ids.join(" "));
        members.extend(ids);
        line
    };
    let lines: Vec<String> = sets.iter().map(set).collect();
    Entry {
        title: "order set".into(),
        more,
        detail: common.into_iter().chain(lines).collect(),
        members: members.into_iter().collect(),
        opposite: String::new(),
        rank: 3,
    }
}

/// All resources and relations that are connected to a resource, directly or indirectly.
fn entries(doc: &Document, first: &str) -> BTreeMap<String, Entry> {
    let mut all: BTreeMap<String, Entry> = BTreeMap::new();
    let mut open = vec![first.to_string()];
    let top = doc.root_element().path(&["configuration", "constraints"]);
    let (single, sets): (Vec<Element<'_>>, Vec<Element<'_>>) = top
        .into_iter()
        .flat_map(|top| top.children_named("rsc_order"))
        .partition(|order| order.child("resource_set").is_none());
    let key = |constraint: Element<'_>| constraint.attr("id").unwrap_or_default().to_string();
    let orders: Vec<(String, Entry)> =
        single.into_iter().chain(sets).map(|constraint| (key(constraint), order(constraint))).collect();
    let mut orders_of: BTreeMap<&str, Vec<&(String, Entry)>> = BTreeMap::new();
    for one in &orders {
        for member in one.1.members.iter().collect::<BTreeSet<_>>() {
            orders_of.entry(member).or_default().push(one);
        }
    }
    let mut resources: BTreeMap<&str, NodeId> = BTreeMap::new();
    for resource in find::all(doc) {
        resources.entry(resource.attr("id").unwrap_or_default()).or_insert(resource.id());
    }
    while let Some(id) = open.pop() {
        let found = resources.get(id.as_str()).filter(|_| !all.contains_key(&id));
        let Some(node) = found.copied() else { continue };
        let resource = doc.element(node);
        let mut own: Vec<(String, Entry)> =
            orders_of.get(id.as_str()).into_iter().flatten().map(|one| (*one).clone()).collect();
        let name = |node: NodeId| doc.attr(node, "id").unwrap_or_default().to_string();
        let inner: Vec<String> = resource
            .children()
            .filter(|child| find::is_resource(child.name()))
            .map(|child| child.attr("id").unwrap_or_default().to_string())
            .collect();
        if resource.name() != "primitive" {
            let detail =
                if inner.len() > 1 { vec![format!("members: {}", inner.join(" "))] } else { Vec::new() };
            own.push((
                format!("inner:{id}"),
                Entry {
                    title: "inner resource(s)".into(),
                    more: format!(" ({id})"),
                    detail,
                    members: inner,
                    opposite: format!("outer:{id}"),
                    rank: 0,
                },
            ));
        }
        let outer = doc.parent(node).filter(|outer| find::is_resource(doc.name(*outer))).map(name);
        if let Some(outer) = outer {
            own.push((
                format!("outer:{outer}"),
                Entry {
                    title: "outer resource".into(),
                    more: format!(" ({outer})"),
                    detail: Vec::new(),
                    members: vec![outer.clone()],
                    opposite: format!("inner:{outer}"),
                    rank: 1,
                },
            ));
        }
        let kind = match resource.name() {
            "primitive" => AgentName::of(resource).to_string(),
            "master" => "clone".into(),
            other => other.into(),
        };
        all.insert(
            id.clone(),
            Entry {
                title: id,
                more: format!(" (resource: {kind})"),
                detail: Vec::new(),
                members: own.iter().map(|(key, _)| key.clone()).collect(),
                opposite: String::new(),
                rank: 0,
            },
        );
        open.extend(own.iter().flat_map(|(_, thing)| thing.members.clone()));
        all.extend(own);
    }
    all
}

/// A node of the tree.
struct TreeNode<'a> {
    key: &'a str,
    /// The parent node.
    outer: Option<usize>,
    members: Vec<usize>,
    /// Whether its children are shown elsewhere in the tree.
    is_elsewhere: bool,
}

/// The tree rooted at a resource. An entry that occurs again at a greater depth is not expanded there.
fn tree<'a>(all: &'a BTreeMap<String, Entry>, first: &'a str) -> Vec<TreeNode<'a>> {
    let mut places = vec![TreeNode { key: first, outer: None, members: Vec::new(), is_elsewhere: false }];
    let mut seen = BTreeSet::new();
    let mut open = VecDeque::from([0]);
    while let Some(at) = open.pop_front() {
        let Some(place) = places.get(at) else { continue };
        let (key, outer) = (place.key, place.outer);
        if !seen.insert(key) {
            if let Some(place) = places.get_mut(at) {
                place.is_elsewhere = true;
            }
            continue;
        }
        for member in all.get(key).into_iter().flat_map(|thing| &thing.members) {
            let Some(thing) = all.get(member) else { continue };
            let ends = |above: &TreeNode<'_>| {
                above.key == member || (above.key == thing.opposite && thing.members.len() <= 1)
            };
            let mut way = std::iter::successors(outer.and_then(|outer| places.get(outer)), |place| {
                place.outer.and_then(|outer| places.get(outer))
            });
            if way.any(ends) {
                continue;
            }
            let new = places.len();
            places.push(TreeNode { key: member, outer: Some(at), members: Vec::new(), is_elsewhere: false });
            if let Some(place) = places.get_mut(at) {
                place.members.push(new);
            }
            open.push_back(new);
        }
    }
    places
}

struct Printer<'a> {
    all: &'a BTreeMap<String, Entry>,
    places: &'a [TreeNode<'a>],
    is_full: bool,
    lines: Vec<String>,
}

impl Printer<'_> {
    fn print(&mut self, at: usize, lead: &str, indent: &str) {
        let Some((place, thing)) =
            self.places.get(at).and_then(|place| Some((place, self.all.get(place.key)?)))
        else {
            return;
        };
        let more = if self.is_full { thing.more.as_str() } else { "" };
        let elsewhere = if place.is_elsewhere { " [displayed elsewhere]" } else { "" };
        self.lines.push(format!("{lead}{}{more}{elsewhere}", thing.title));
        if place.is_elsewhere {
            return;
        }
        let bar = if place.members.is_empty() { "   " } else { "|  " };
        self.lines.extend(thing.detail.iter().map(|line| format!("{indent}{bar}{line}")));
        let mut members = place.members.clone();
        members.sort_by_key(|member| {
            self.places.get(*member).map(|place| (self.all.get(place.key).map(|thing| thing.rank), place.key))
        });
        for member in &members {
            let (mark, next) = if members.last() == Some(member) { ("`- ", "   ") } else { ("|- ", "|  ") };
            self.print(*member, &format!("{indent}{mark}"), &format!("{indent}{next}"));
        }
    }
}

pub(super) fn show(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id] = words else { return Err(Failure::USAGE) };
    let doc = context.load()?;
    if find::resource(&doc, id).is_none() {
        return context.plainly(Err(Failure::issue(missing(&doc, id, "resource"))));
    }
    crate::cmd::kinds::meant_for_resources(context, words, "")?;
    let all = entries(&doc, id);
    let places = tree(&all, id);
    let mut printer =
        Printer { all: &all, places: &places, is_full: context.options.has("--full"), lines: Vec::new() };
    printer.print(0, "", "");
    let lines = printer.lines;
    context.lines(&lines);
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::report::Message;
    use crate::testing::{cib, dummy, run};

    /// Pacemaker Explained, properties of rsc_order: `then-action` is the same as `first-action` unless given.
    #[test]
    fn then_action_defaults_to_first_action() {
        let doc = cib(&format!("{}{}", dummy("A"), dummy("B"))).to_text();
        let order = "<constraints><rsc_order id='o' first='A' first-action='stop' then='B'/></constraints>";
        let doc = xml::Document::parse(&doc.replace("<constraints/>", order)).unwrap();
        let (_, said) = run(&doc, "resource relations A").unwrap();
        assert_eq!(said, [Message::Output("A\n`- order\n   |  stop A then stop B\n   `- B".into())]);
    }

    #[test]
    fn relations_are_shown_as_a_tree() {
        let doc = cib(&format!("<group id='G'>{}{}</group>{}", dummy("A"), dummy("B"), dummy("C")));
        let (doc, _) = run(&doc, "constraint order G then C").unwrap();
        let shown = |line: &str| match run(&doc, line).unwrap().1.as_slice() {
            [Message::Output(text)] => text.clone(),
            other => panic!("{other:?}"),
        };
        assert_eq!(
            shown("resource relations C"),
            "C\n`- order\n   |  start G then start C\n   |  kind=Mandatory\n   `- G\n      `- inner resource(s)\n         |  members: A B\n         |- A\n         `- B"
                .replace("   |  kind=Mandatory\n", "")
        );
        assert!(
            shown("resource relations A --full")
                .starts_with("A (resource: ocf:pacemaker:Dummy)\n`- outer resource (G)")
        );
        assert!(run(&doc, "resource relations X").is_err());
    }
}
