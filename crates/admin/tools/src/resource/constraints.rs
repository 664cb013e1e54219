//! `crm_resource --constraints` and `--stack`: the location and colocation constraints of a resource.

use base::{ExitCode, Role, Score};
use cib_model::resource::{Kind, Resource};
use scheduler::ClusterState;
use xml::{Document, Element, NodeId};

use super::{find, query};
use crate::options::Parsed;
use crate::output::answer;
use crate::session;

/// The two directions of a colocation, seen from one resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Side {
    /// The resources that are colocated with it.
    Dependents,
    /// The resources that it is colocated with.
    Primaries,
}

impl Side {
    /// The attributes that name the resource itself and the other one.
    fn ends(self) -> (&'static str, &'static str) {
        match self {
            Side::Dependents => ("with-rsc", "rsc"),
            Side::Primaries => ("rsc", "with-rsc"),
        }
    }
}

struct View<'a> {
    doc: &'a Document,
    /// With its constraints unpacked, so that rules, patterns and sets are resolved to nodes.
    cluster: &'a ClusterState,
    constraints: &'a scheduler::constraints::Constraints,
    /// `--stack`: also show the constraints of those resources, recursively.
    is_recursive: bool,
}

/// An entry of the output, for both text and XML.
enum Found<'a> {
    Location { rsc: &'a str, id: &'a str, node: &'a str, score: Score },
    Colocation { constraint: Element<'a> },
}

pub(super) fn run(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let doc = query::load(parsed)?;
    let node = find(&doc, id)?;
    let whole = if parsed.has("force") {
        node
    } else {
        Resource::at(&doc, node).map_or(node, |found| found.outermost().node())
    };
    let id = if whole == node { id } else { doc.attr(whole, "id").unwrap_or_default() };
    let cluster = session::cluster(&doc);
    let constraints = scheduler::constraints::read(&cluster);
    let view = View {
        doc: &doc,
        cluster: &cluster,
        constraints: &constraints,
        is_recursive: parsed.has("stack") || parsed.has("recursive"),
    };
    let (mut lines, mut found) = (Vec::new(), Vec::new());
    view.locations(id, 0, &mut lines, &mut found);
    for side in [Side::Dependents, Side::Primaries] {
        view.colocations(id, side, 0, &mut Vec::new(), &mut lines, &mut found);
    }
    let text = || lines.iter().map(|line| format!("{line}\n")).collect();
    answer(text, |answer, root| {
        let list = answer.append(root, "constraints");
        found.iter().for_each(|one| write(answer, list, one));
    });
    Ok(())
}

/// The role, unless it is `Started`.
fn role<'a>(constraint: Element<'a>, name: &str) -> Option<&'a str> {
    let text = constraint.attr(name)?;
    match Role::parse(text) {
        Some(Role::Started) => None,
        Some(role @ (Role::Promoted | Role::Unpromoted)) => Some(role.as_str()),
        _ => Some(text),
    }
}

fn score(constraint: Element<'_>) -> &str {
    constraint.attr("score").unwrap_or("0")
}

fn write(answer: &mut Document, list: NodeId, found: &Found<'_>) {
    match found {
        Found::Location { rsc, id, node, score } => {
            let attributes = [("node", *node), ("rsc", *rsc), ("id", *id), ("score", &score.to_string())];
            answer.append_with(list, "rsc_location", &attributes);
        }
        Found::Colocation { constraint } => {
            let text = |name: &str| constraint.attr(name).unwrap_or_default();
            let attributes = [
                ("id", text("id")),
                ("rsc", text("rsc")),
                ("with-rsc", text("with-rsc")),
                ("score", score(*constraint)),
                ("node-attribute", constraint.attr("node-attribute").unwrap_or("#uname")),
            ];
            let made = answer.append_with(list, "rsc_colocation", &attributes);
            for name in ["rsc-role", "with-rsc-role"] {
                if let Some(role) = role(*constraint, name) {
                    answer.set_attr(made, name, role);
                }
            }
        }
    }
}

fn title(depth: usize, text: &str) -> String {
    if depth == 0 { format!("{text}:") } else { format!("{}* {text}:", "    ".repeat(depth)) }
}

fn item(depth: usize, text: &str) -> String {
    format!("{}  * {text}", "    ".repeat(depth))
}

impl<'a> View<'a> {
    fn of_kind(&self, kind: &'a str) -> impl Iterator<Item = Element<'a>> {
        let top = self.doc.root_element().path(&["configuration", "constraints"]);
        top.into_iter().flat_map(move |top| top.children_named(kind))
    }

    fn locations(&self, id: &str, depth: usize, lines: &mut Vec<String>, found: &mut Vec<Found<'a>>) {
        let cluster = self.cluster;
        let Some(resource) = cluster.find(id) else { return };
        let mut is_first = true;
        // Upstream lists the last constraint first, and the last node of a rule.
        for location in
            self.constraints.locations.iter().rev().filter(|location| location.resource == resource)
        {
            for node in cluster.config.node_order.iter().rev() {
                let Some(score) = location.scores.get(*node) else { continue };
                if std::mem::take(&mut is_first) {
                    lines.push(title(depth, "Locations"));
                }
                let (rsc, id, node) =
                    (&*cluster.resource(resource).id, &*location.id, cluster.node_name(*node));

                lines.push(item(depth, &format!("Node {node} (score={score}, id={id}, rsc={rsc})")));
                found.push(Found::Location { rsc, id, node, score });
            }
        }
    }

    /// The sort key: bundles, clones, groups and then primitives, each by id.
    fn rank(&self, id: &'a str) -> (u8, &'a str) {
        let place = match Resource::find(self.doc, id).map(Resource::kind) {
            Some(Kind::Bundle) => 0,
            Some(Kind::Clone) => 1,
            Some(Kind::Group) => 2,
            _ => 3,
        };
        (place, id)
    }

    fn colocations(
        &self,
        id: &str,
        side: Side,
        depth: usize,
        seen: &mut Vec<String>,
        lines: &mut Vec<String>,
        found: &mut Vec<Found<'a>>,
    ) {
        if seen.iter().any(|known| known == id) {
            return;
        }
        seen.push(id.to_string());
        let (own, other) = side.ends();
        let mut all: Vec<(&str, Element<'a>)> = self
            .of_kind("rsc_colocation")
            .filter(|constraint| constraint.attr(own) == Some(id))
            .filter_map(|constraint| Some((constraint.attr(other)?, constraint)))
            .collect();
        all.sort_by_key(|(peer, _)| self.rank(peer));
        if !all.is_empty() {
            lines.push(title(
                depth,
                &match side {
                    Side::Dependents => format!("Resources colocated with {id}"),
                    Side::Primaries => format!("Resources {id} is colocated with"),
                },
            ));
        }
        for (peer, constraint) in all {
            found.push(Found::Colocation { constraint });
            let own_id = constraint.attr("id").unwrap_or_default();
            if seen.iter().any(|known| known == peer) {
                lines.push(item(depth, &format!("{peer} (id={own_id} - loop)")));
                continue;
            }
            let needs = if side == Side::Dependents { "needs" } else { "with" };
            let role = role(constraint, "with-rsc-role").filter(|role| *role != "Stopped");
            let role = role.map(|role| format!("{needs} role={role}, ")).unwrap_or_default();
            lines.push(item(depth, &format!("{peer} (score={}, {role}id={own_id})", score(constraint))));
            self.locations(peer, depth + 1, lines, found);
            if self.is_recursive {
                self.colocations(peer, side, depth + 1, seen, lines, found);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test says what it expects by panicking")]
    use super::*;

    #[test]
    fn a_colocation_loop_is_listed_once() {
        let cib = Document::parse(
            "<cib><configuration><nodes><node id='1' uname='n'/></nodes><resources>\
             <primitive id='a' class='lsb' type='a'/><primitive id='b' class='lsb' type='b'/></resources>\
             <constraints><rsc_colocation id='ab' rsc='a' with-rsc='b' score='5'/>\
             <rsc_colocation id='ba' rsc='b' with-rsc='a' with-rsc-role='Promoted' score='INFINITY'/>\
             <rsc_location id='l' rsc='b' node='n' score='1'/></constraints></configuration></cib>",
        )
        .unwrap();
        let cluster = session::cluster(&cib);
        let constraints = scheduler::constraints::read(&cluster);
        let view = View { doc: &cib, cluster: &cluster, constraints: &constraints, is_recursive: true };
        let (mut lines, mut found) = (Vec::new(), Vec::new());
        view.colocations("a", Side::Primaries, 0, &mut Vec::new(), &mut lines, &mut found);
        assert_eq!(
            lines,
            [
                "Resources a is colocated with:",
                "  * b (score=5, id=ab)",
                "    * Locations:",
                "      * Node n (score=1, id=l, rsc=b)",
                "    * Resources b is colocated with:",
                "      * a (id=ba - loop)",
            ]
        );
        assert_eq!(found.len(), 3);
    }
}
