//! The dependency graph: top-level resources, and the order and colocation constraints between them.

mod layers;
mod layout;
mod svg;

use std::collections::{BTreeSet, HashMap};

use cib_model::constraint::{self, Constraint, Kind, ResourceSet};
use cib_model::find;
use snapshot::Resource;

pub(crate) use svg::{legend, render};

use crate::{Filter, Language, Running};

/// The most edges of the whole graph. A constraint between two sets has one for each pair.
const EDGES_MAX: usize = 20_000;

/// One end of an edge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct End<'a> {
    /// The index of the top-level resource.
    top: usize,
    /// The resource that the constraint names, which may be a member.
    id: &'a str,
    /// The action or role, if one is given.
    word: Option<&'a str>,
}

/// `to` depends on `from`: it starts after it, or is placed with it.
#[derive(Debug, Clone, Copy)]
struct Edge<'a> {
    constraint: Constraint<'a>,
    from: End<'a>,
    to: End<'a>,
}

pub(crate) struct Graph<'a> {
    running: &'a Running,
    edges: Vec<Edge<'a>>,
}

/// Resources that are drawn together.
pub(crate) struct Part<'a> {
    /// Each with its index among the top-level resources, in ascending order.
    resources: Vec<(usize, &'a Resource)>,
    edges: Vec<Edge<'a>>,
}

impl<'a> Part<'a> {
    pub(crate) fn resources(&self) -> impl Iterator<Item = &'a Resource> {
        self.resources.iter().map(|(_, resource)| *resource)
    }

    pub(crate) fn has_edges(&self) -> bool {
        !self.edges.is_empty()
    }
}

/// Computes and caches the layouts of the whole graph. That can take a second, so a server calls this on another thread
/// before it renders the view.
pub fn prepare_graph(language: Language, running: &Running, filter: &Filter) {
    for part in Graph::new(running).components().iter().filter(|part| part.has_edges()) {
        render(language, running, part, &filter.text);
    }
}

/// A resource and all its members.
pub(crate) fn subtree(resource: &Resource) -> Vec<&Resource> {
    [resource].into_iter().chain(resource.members.iter().flat_map(subtree)).collect()
}

impl<'a> Graph<'a> {
    /// Constraints within one group or clone get no edge, nor do those that name a helper or a resource which ACLs hide.
    pub(crate) fn new(running: &'a Running) -> Graph<'a> {
        let tops =
            running.snapshot.resources.iter().enumerate().filter(|(_, it)| !running.snapshot.is_helper(it));
        let top_of: HashMap<&str, usize> = tops
            .flat_map(|(index, top)| subtree(top).into_iter().map(move |one| (one.id.as_str(), index)))
            .collect();
        let ends = |(id, word): Named<'a>| -> Vec<End<'a>> {
            let ids = if top_of.contains_key(id) { vec![id] } else { referenced(running, id) };
            ids.into_iter().filter_map(|id| Some(End { top: *top_of.get(id)?, id, word })).collect()
        };
        let mut edges = Vec::new();
        for constraint in constraint::all(&running.cib) {
            for (from, to) in dependencies(constraint) {
                let (from, to) = (ends(from), ends(to));
                let all = from
                    .iter()
                    .flat_map(|from| to.iter().map(|to| Edge { constraint, from: *from, to: *to }));
                edges.extend(all.filter(|edge| edge.from.top != edge.to.top).take(EDGES_MAX - edges.len()));
            }
        }
        Graph { running, edges }
    }

    /// The connected components, in configuration order.
    pub(crate) fn components(&self) -> Vec<Part<'a>> {
        let resources = &self.running.snapshot.resources;
        // Each resource points to an earlier one of its component, and the first one to itself.
        let mut links: Vec<usize> = (0..resources.len()).collect();
        let first = |links: &[usize], mut index: usize| {
            while links[index] != index {
                index = links[index];
            }
            index
        };
        for edge in &self.edges {
            let (one, other) = (first(&links, edge.from.top), first(&links, edge.to.top));
            links[one.max(other)] = one.min(other);
        }
        let mut parts: Vec<Part<'a>> =
            resources.iter().map(|_| Part { resources: Vec::new(), edges: Vec::new() }).collect();
        resources.iter().enumerate().for_each(|entry| parts[first(&links, entry.0)].resources.push(entry));
        self.edges.iter().for_each(|edge| parts[first(&links, edge.from.top)].edges.push(*edge));
        parts.retain(|part| part.resources().any(|it| !self.running.snapshot.is_helper(it)));
        parts
    }

    /// The top-level resource that contains `id`, with up to `limit` of its direct neighbours. Also returns how many
    /// neighbours are omitted.
    pub(crate) fn around(&self, id: &str, limit: usize) -> Option<(Part<'a>, usize)> {
        let resources = &self.running.snapshot.resources;
        let own = resources.iter().position(|top| subtree(top).iter().any(|one| one.id == id))?;
        let touching =
            self.edges.iter().map(|edge| [edge.from.top, edge.to.top]).filter(|ends| ends.contains(&own));
        let neighbours: BTreeSet<usize> = touching.flatten().filter(|top| *top != own).collect();
        let shown: BTreeSet<usize> = neighbours.iter().copied().take(limit).chain([own]).collect();
        let edges =
            self.edges.iter().filter(|edge| shown.contains(&edge.from.top) && shown.contains(&edge.to.top));
        let part = Part {
            resources: shown.iter().map(|top| (*top, &resources[*top])).collect(),
            edges: edges.copied().collect(),
        };
        Some((part, neighbours.len().saturating_sub(limit)))
    }
}

/// The resources of a tag or a template.
fn referenced<'a>(running: &'a Running, id: &str) -> Vec<&'a str> {
    let cib = &*running.cib;
    let tagged =
        find::resource_or_tagged(cib, id).unwrap_or_default().into_iter().map(|node| cib.element(node));
    let derived = find::all(cib).into_iter().filter(|resource| resource.attr("template") == Some(id));
    tagged.chain(derived).filter_map(|resource| resource.attr("id")).collect()
}

/// An id, and its action or role.
type Named<'a> = (&'a str, Option<&'a str>);

/// The pairs of a prerequisite and its dependent. (Pacemaker Explained, "Resource Sets".)
fn dependencies(constraint: Constraint<'_>) -> Vec<(Named<'_>, Named<'_>)> {
    let named = |id, word| Some((constraint.attr(id)?, constraint.attr(word)));
    let (word, plain) = match constraint.kind() {
        Kind::Order => ("action", named("first", "first-action").zip(named("then", "then-action"))),
        Kind::Colocation => ("role", named("with-rsc", "with-rsc-role").zip(named("rsc", "rsc-role"))),
        Kind::Location | Kind::Ticket => return Vec::new(),
    };
    let is_sequential =
        |set: ResourceSet<'_>| set.attr("sequential").and_then(base::parse_bool).unwrap_or(true);
    let sets = constraint
        .sets()
        .map(|set| (set.members().map(|id| (id, set.attr(word))).collect(), is_sequential(set)));
    let mut sets: Vec<(Vec<Named<'_>>, bool)> = sets.collect();
    // The members of a colocation set depend on earlier members, but the set as a whole depends on the next set.
    if constraint.kind() == Kind::Colocation {
        sets.reverse();
    }
    let mut all: Vec<_> = plain.into_iter().collect();
    let mut previous: &[Named<'_>] = &[];
    for (members, is_sequential) in &sets {
        let count = if *is_sequential { members.len().min(1) } else { members.len() };
        let between = previous.iter().flat_map(|from| members[..count].iter().map(|to| (*from, *to)));
        all.extend(between.take(EDGES_MAX.saturating_sub(all.len())));
        all.extend(members.windows(2).filter(|_| *is_sequential).map(|pair| (pair[0], pair[1])));
        previous = &members[members.len() - count..];
    }
    all
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use snapshot::{Outside, Snapshot};

    use super::*;

    fn running(constraints: &str) -> Running {
        let primitive =
            |id: &str| format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'/>");
        let text = format!(
            "<cib><configuration><crm_config/><nodes/><resources>{}<group id='g'>{}</group></resources><constraints>{constraints}\
             </constraints><tags><tag id='t'><obj_ref id='c'/><obj_ref id='d'/></tag></tags></configuration><status/></cib>",
            ["a", "b", "c", "d"].map(primitive).concat(),
            ["g1", "g2"].map(primitive).concat()
        );
        let cib = Arc::new(xml::Document::parse(&text).unwrap());
        Running { snapshot: Snapshot::new(&cib, &Outside::default()).unwrap(), cib }
    }

    fn edges(constraints: &str) -> String {
        let running = running(constraints);
        Graph::new(&running)
            .edges
            .iter()
            .map(|edge| format!("{}>{}", edge.from.id, edge.to.id))
            .collect::<Vec<_>>()
            .join(" ")
    }

    fn set(members: &str, sequential: bool) -> String {
        let refs: String = members.chars().map(|id| format!("<resource_ref id='{id}'/>")).collect();
        format!("<resource_set id='s{members}' sequential='{sequential}'>{refs}</resource_set>")
    }

    #[test]
    fn edges_lead_from_the_prerequisite_to_the_dependent() {
        assert_eq!(
            edges(
                "<rsc_order id='o' first='a' then='g2'/><rsc_colocation id='k' rsc='b' with-rsc='a' score='1'/>"
            ),
            "a>g2 a>b"
        );
        assert_eq!(edges("<rsc_order id='o' first='a' then='t'/>"), "a>c a>d");
        assert_eq!(
            edges("<rsc_order id='o' first='g1' then='g2'/><rsc_order id='p' first='a' then='hidden'/>"),
            ""
        );
        assert_eq!(
            edges(&format!("<rsc_order id='o'>{}{}</rsc_order>", set("ab", false), set("cd", true))),
            "a>c b>c c>d"
        );
        let colocation = format!(
            "<rsc_colocation id='k' score='1'>{}{}</rsc_colocation>",
            set("ab", true),
            set("cd", true)
        );
        assert_eq!(edges(&colocation), "c>d d>a a>b");
    }

    #[test]
    fn components_and_neighbours() {
        let running =
            running("<rsc_order id='o' first='c' then='g1'/><rsc_order id='p' first='a' then='c'/>");
        let graph = Graph::new(&running);
        let ids = |part: &Part<'_>| part.resources().map(|one| one.id.as_str()).collect::<String>();
        assert_eq!(graph.components().iter().map(ids).collect::<Vec<_>>(), ["acg", "b", "d"]);
        let around = |id, limit| graph.around(id, limit).map(|(part, omitted)| (ids(&part), omitted));
        assert_eq!(
            [around("g2", 9), around("c", 1), around("x", 9)],
            [Some(("cg".into(), 0)), Some(("ac".into(), 1)), None]
        );
    }
}
