//! Draws a part of the graph as SVG. Boxes and labels are links.

use std::collections::{BTreeMap, BTreeSet};

use cib_model::constraint::Kind;
use cib_model::role;
use maud::{Html, html};
use snapshot::{Collection, Resource};

use super::layout::{Point, Shape, Size, layout};
use super::{Edge, Part, subtree};
use crate::components::resource_link;
use crate::language::say;
use crate::{Language, Running, View, phrases};

/// The width of an average character, in pixels, of a name and of a detail.
const NAME_CHAR: u32 = 8;
const DETAIL_CHAR: u32 = 7;
const NAME_CHARS_MAX: usize = 32;
const BOX_WIDTH_MIN: u32 = 210;
const BOX_HEIGHT: u32 = 46;
const HEADER_HEIGHT: u32 = 44;
const PADDING: u32 = 6;
const LINE_HEIGHT: u32 = 15;
/// Drawings of up to these widths are still legible when they are scaled to fit the screen. Wider ones scroll.
const PHONE_WIDTH_MAX: f64 = 520.0;
const DESKTOP_WIDTH_MAX: f64 = 1_600.0;
const CORNER_RADIUS: f64 = 20.0;
/// The most members that a box lists.
const MEMBERS_MAX: usize = 12;
/// The most members that all boxes of a drawing list together.
const EXPANDED_MAX: usize = 24;

fn count(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

fn shortened(text: &str, chars_max: usize) -> String {
    match text.chars().count() > chars_max {
        true => text.chars().take(chars_max.saturating_sub(1)).chain(['…']).collect(),
        false => text.into(),
    }
}

/// A top-level resource, and the members that its box lists.
struct Node<'a> {
    top: &'a Resource,
    members: Vec<&'a Resource>,
}

impl Node<'_> {
    fn size(&self) -> Size {
        let longest =
            self.members.iter().chain([&self.top]).map(|one| one.id.chars().count()).max().unwrap_or(0);
        let width = (count(longest.min(NAME_CHARS_MAX)) * NAME_CHAR + 48).max(BOX_WIDTH_MIN);
        match self.members.len() {
            0 => (width, BOX_HEIGHT),
            members => {
                let more = if members > MEMBERS_MAX { LINE_HEIGHT + PADDING } else { 0 };
                (
                    width + 2 * PADDING,
                    HEADER_HEIGHT + count(members.min(MEMBERS_MAX)) * (BOX_HEIGHT + PADDING) + more,
                )
            }
        }
    }
}

/// In a large drawing, only the resource in focus lists its members.
fn nodes<'a>(part: &Part<'a>, focus: &str) -> Vec<Node<'a>> {
    let members =
        |top| subtree(top).into_iter().skip(1).filter(|one| one.collection == Collection::None).collect();
    let mut all: Vec<Node<'a>> = part.resources().map(|top| Node { top, members: members(top) }).collect();
    if all.len() > 1 && all.iter().map(|node| node.members.len()).sum::<usize>() > EXPANDED_MAX {
        all.iter_mut()
            .filter(|node| subtree(node.top).iter().all(|one| one.id != focus))
            .for_each(|node| node.members.clear());
    }
    all
}

/// The constraints between two boxes. They share one line, and each has its own label on it.
struct Link<'a> {
    ends: (usize, usize),
    labels: Vec<(&'a Edge<'a>, Vec<String>)>,
}

impl Link<'_> {
    fn size(&self) -> Size {
        let longest = self
            .labels
            .iter()
            .flat_map(|(_, lines)| lines)
            .map(|line| line.chars().count())
            .max()
            .unwrap_or(0);
        (count(longest) * DETAIL_CHAR + 10, self.labels.iter().map(|(_, lines)| label_height(lines)).sum())
    }

    fn class(&self) -> String {
        let kinds: BTreeSet<&str> = self.labels.iter().map(|(edge, _)| edge_class(edge)).collect();
        kinds.into_iter().fold("edge".into(), |all, kind| all + " " + kind)
    }
}

fn label_height(lines: &[String]) -> u32 {
    count(lines.len()) * LINE_HEIGHT + 6
}

fn links<'a>(l: Language, running: &Running, part: &'a Part<'a>) -> Vec<Link<'a>> {
    let index = |top| part.resources.partition_point(|(own, _)| *own < top);
    let mut all: BTreeMap<(usize, usize), Vec<_>> = BTreeMap::new();
    for edge in &part.edges {
        all.entry((index(edge.from.top), index(edge.to.top)))
            .or_default()
            .push((edge, label(l, running, edge)));
    }
    all.into_iter().map(|(ends, labels)| Link { ends, labels }).collect()
}

/// `focus` is the id of a resource to highlight.
pub(crate) fn render(l: Language, running: &Running, part: &Part<'_>, focus: &str) -> Html {
    let (nodes, links) = (nodes(part, focus), links(l, running, part));
    let shape = Shape {
        boxes: nodes.iter().map(Node::size).collect(),
        edges: links.iter().map(|link| (link.ends.0, link.ends.1, link.size())).collect(),
    };
    let Some(layout) = layout(&shape) else { return too_large(l, part) };
    let (width, height) = (layout.size.0.ceil(), layout.size.1.ceil());
    let first = part.resources().next().map_or("", |first| &first.id);
    html! {
        svg.graph.fit[width <= PHONE_WIDTH_MAX].fit-desktop[width <= DESKTOP_WIDTH_MAX] width=(width) height=(height) viewBox={ "0 0 " (width) " " (height) } role="group"
            aria-label=(say!(l, "Dependencies of {first}", "Dependencias de {first}")) {
            // The lines come first, so that none covers a label.
            @for (link, (points, _)) in links.iter().zip(&layout.edges) { path class=(link.class()) d=(curve(points)) {} }
            @for (node, (x, y)) in nodes.iter().zip(&layout.boxes) {
                g transform={ "translate(" (x.round()) " " (y.round()) ")" } { (top_level(l, node, focus)) }
            }
            @for (link, (_, centre)) in links.iter().zip(&layout.edges) { (labels(l, running, link, *centre)) }
        }
    }
}

fn labels(l: Language, running: &Running, link: &Link<'_>, (x, y): Point) -> Html {
    let (width, height) = link.size();
    let tops = link
        .labels
        .iter()
        .scan(0, |next, (_, lines)| Some(std::mem::replace(next, *next + label_height(lines))));
    html! {
        g transform={ "translate(" (x.round()) " " ((y - f64::from(height) / 2.0).round()) ")" } {
            @for ((edge, lines), top) in link.labels.iter().zip(tops) {
                @let id = edge.constraint.id();
                a class={ "label " (edge_class(edge)) } href=(View::Constraint(id.into()).address()) {
                    title { (id) @if let Some(constraint) = running.snapshot.constraints.iter().find(|one| one.id == id) { ": " (phrases::constraint(l, constraint)) } }
                    rect x={ "-" (width / 2) } y=(top) width=(width) height=(label_height(lines)) rx="4" {}
                    @for (row, line) in lines.iter().enumerate() { text y=(top + count(row + 1) * LINE_HEIGHT - 1) { (line) } }
                }
            }
        }
    }
}

fn too_large(l: Language, part: &Part<'_>) -> Html {
    html! {
        div {
            p { (l.say(
                "These resources have too many dependencies for one drawing. Open a resource to see its neighbours.",
                "Estos recursos tienen demasiadas dependencias para un solo gráfico. Abra un recurso para ver sus vecinos.",
            )) }
            p { @for resource in part.resources() { (resource_link(&resource.id)) " " } }
        }
    }
}

fn top_level(l: Language, node: &Node<'_>, focus: &str) -> Html {
    let (Node { top, members }, (width, height)) = (node, node.size());
    if members.is_empty() {
        return primitive(l, top, (0, 0), width, focus);
    }
    let (tone, state) = phrases::overall_state(l, top);
    let is_focus = subtree(top).iter().any(|one| one.id == focus && one.collection != Collection::None);
    html! {
        a class={ "set " (tone.class()) @if is_focus { " focus" } } href=(View::Resource(top.id.clone()).address()) {
            title { (top.id) ": " (phrases::kind(l, top)) ", " (state) }
            rect width=(width) height=(height) rx="10" {}
            text.name x="12" y="19" { (shortened(&top.id, NAME_CHARS_MAX)) }
            text x="12" y="35" { (phrases::kind(l, top)) }
            @if members.len() > MEMBERS_MAX { text x="12" y=(height - 9) { "+" (members.len() - MEMBERS_MAX) } }
        }
        @for (row, member) in members.iter().take(MEMBERS_MAX).enumerate() {
            (primitive(l, member, (PADDING, HEADER_HEIGHT + count(row) * (BOX_HEIGHT + PADDING)), width - 2 * PADDING, focus))
        }
    }
}

fn primitive(l: Language, resource: &Resource, (x, y): (u32, u32), width: u32, focus: &str) -> Html {
    let (tone, state) = phrases::overall_state(l, resource);
    let promoted: Vec<_> = resource.places.iter().filter(|place| place.is_promoted()).collect();
    let host = |node: &str| node.split('.').next().unwrap_or_default().to_string();
    let detail = match (&promoted[..], &resource.places[..]) {
        ([place], all) if resource.state == snapshot::State::Running => {
            let others = if all.len() > 1 { format!(" +{}", all.len() - 1) } else { String::new() };
            format!("{} · {}{others}", l.say("Promoted", "Promovido"), host(&place.node))
        }
        (_, []) => state.to_string(),
        (_, [place]) => format!("{state} · {}", host(&place.node)),
        (_, all) => format!("{state} · {} {}", all.len(), l.say("nodes", "nodos")),
    };
    let detail = match (resource.collection, resource.members.len()) {
        (Collection::Group, members) => {
            format!("{state} · {}", say!(l, "group of {members}", "grupo de {members}"))
        }
        _ => detail,
    };
    let nodes: Vec<&str> = resource.places.iter().map(|place| place.node.as_str()).collect();
    html! {
        a class={ "box " (tone.class()) @if resource.id == focus { " focus" } } href=(View::Resource(resource.id.clone()).address()) {
            title { (resource.id) " (" (phrases::kind(l, resource)) "): " (state) " " (nodes.join(", ")) }
            rect x=(x) y=(y) width=(width) height=(BOX_HEIGHT) rx="7" {}
            text.mark x=(x + 10) y=(y + 18) { (tone.symbol()) }
            text.name x=(x + 26) y=(y + 19) { (shortened(&resource.id, NAME_CHARS_MAX)) }
            text x=(x + 26) y=(y + 36) { (shortened(&detail, ((width - 28) / DETAIL_CHAR) as usize)) }
        }
    }
}

fn edge_class(edge: &Edge<'_>) -> &'static str {
    match edge.constraint.kind() {
        Kind::Order => "order",
        _ if edge.constraint.attr("score").is_some_and(|score| score.starts_with('-')) => "apart",
        _ => "colocation",
    }
}

/// The kind of constraint, and whatever differs from a mandatory one between whole resources.
fn label(l: Language, running: &Running, edge: &Edge<'_>) -> Vec<String> {
    let Edge { constraint, from, to } = edge;
    let mut lines = Vec::new();
    if constraint.kind() == Kind::Order {
        lines.push(l.say("order", "orden").to_string());
        lines.extend(constraint.attr("kind").filter(|kind| *kind != "Mandatory").map(str::to_string));
        let first = from.word.unwrap_or("start");
        let then = to.word.unwrap_or(if constraint.has_sets() { "start" } else { first });
        lines.extend(([first, then] != ["start"; 2]).then(|| format!("{first} → {then}")));
    } else {
        lines.push(l.say("colocation", "colocación").to_string());
        lines.extend(
            constraint
                .attr("score")
                .filter(|score| score.trim_start_matches('+') != "INFINITY")
                .map(str::to_string),
        );
        let [primary, dependent] =
            [from, to].map(|end| end.word.map(role::primary).filter(|role| *role != "Started"));
        let with = primary.map(|role| say!(l, "with {role}", "con {role}"));
        lines.extend(dependent.map(str::to_string).into_iter().chain(with));
    }
    if [from, to].iter().any(|end| running.snapshot.resources[end.top].id != end.id) {
        lines.push(format!("{} → {}", shortened(from.id, 14), shortened(to.id, 14)));
    }
    lines.iter().map(|line| shortened(line, NAME_CHARS_MAX)).collect()
}

/// A path through the points, with rounded corners.
fn curve(points: &[Point]) -> String {
    let text = |(x, y): Point| format!("{x:.0} {y:.0}");
    let towards = |corner: Point, other: Point| {
        let (dx, dy) = (other.0 - corner.0, other.1 - corner.1);
        let share = (CORNER_RADIUS / dx.hypot(dy)).min(0.5);
        (corner.0 + dx * share, corner.1 + dy * share)
    };
    let (Some(first), Some(last)) = (points.first(), points.last()) else { return String::new() };
    let corners = points.windows(3).map(|near| {
        format!(
            " L{} Q{} {}",
            text(towards(near[1], near[0])),
            text(near[1]),
            text(towards(near[1], near[2]))
        )
    });
    format!("M{}{} L{}", text(*first), corners.collect::<String>(), text(*last))
}

/// Explains the lines, and defines their arrowheads for all drawings of the page.
pub(crate) fn legend(l: Language) -> Html {
    let items = [
        ("edge order", l.say("Order: starts after", "Orden: se inicia después")),
        (
            "edge colocation",
            l.say("Colocation: runs on the same node", "Colocación: se ejecuta en el mismo nodo"),
        ),
        ("edge colocation order", l.say("Both", "Ambas")),
        (
            "edge apart",
            l.say(
                "Negative colocation: runs on another node",
                "Colocación negativa: se ejecuta en otro nodo",
            ),
        ),
    ];
    html! {
        svg.defs aria-hidden="true" { defs {
            @for id in ["order", "colocation", "apart"] {
                marker id={ "arrow-" (id) } viewBox="0 0 8 8" refX="8" refY="4" markerWidth="9" markerHeight="9" markerUnits="userSpaceOnUse" orient="auto" {
                    path d="M0 0 8 4 0 8z" {}
                }
            }
        } }
        ul.legend {
            @for (class, text) in items {
                li { svg.graph width="36" height="12" aria-hidden="true" { path class=(class) d="M0 6 35 6" {} } (text) }
            }
            li { (l.say("Arrows point to the dependent resource.", "Las flechas apuntan al recurso dependiente.")) }
        }
    }
}
