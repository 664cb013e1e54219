//! The configuration as a graph in Graphviz's dot language: nodes, resources, groups, and the constraints between them.

use std::collections::{BTreeMap, HashMap};
use std::fmt::Write as _;

use xml::{Document, Element};

use crate::{Kind, Object, objects};

/// The styles that apply unless the user's file changes them, in the format of that file. The sections are crmsh's: `.` is
/// the whole graph, `*` everything in it, and the others are kinds of objects.
pub const DEFAULT_STYLES: &str = "\
[.]\ncompound = true\n
[*]\nfontname = Helvetica\nfontsize = 11\n
[node]\nshape = box\nstyle = bold\ncolor = darkgreen\n
[primitive]\nshape = box\nstyle = rounded,filled\ncolor = gray60\nfillcolor = gray92\n
[rsc_template]\nshape = box\nstyle = rounded,dashed\ncolor = gray60\n
[class:stonith]\nstyle = dashed\n
[group]\ncolor = steelblue\nlabelloc = b\nlabeljust = r\n
[bundle]\nshape = box3d\ncolor = steelblue\n
[clone]\ncolor = purple\n
[ms]\ncolor = darkorange\n
[location]\nstyle = dashed\ndir = none\n
[colocation]\nstyle = dotted\narrowhead = dot\nconstraint = false\n
[template:edge]\nstyle = dotted\ncolor = gray60\narrowhead = open\n";

struct Graph<'a> {
    out: String,
    styles: HashMap<&'a str, BTreeMap<&'a str, &'a str>>,
    by_id: HashMap<&'a str, Object<'a>>,
}

/// The graph of a configuration. `styles` has the format of [`DEFAULT_STYLES`], and overrides them.
pub fn dot(doc: &Document, styles: &str) -> String {
    let all = objects(doc);
    let by_id =
        all.iter().filter(|object| object.kind != Kind::Node).map(|object| (object.id(), *object)).collect();
    let mut graph = Graph { out: String::from("digraph G {\n"), styles: HashMap::new(), by_id };
    let mut section = "";
    for line in
        DEFAULT_STYLES.lines().chain(styles.lines()).map(str::trim).filter(|line| !line.starts_with('#'))
    {
        if let Some(name) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            section = name;
        } else if let Some((name, value)) = line.split_once('=') {
            graph.styles.entry(section).or_default().insert(name.trim(), value.trim());
        }
    }
    graph.statement("graph", &["."], "");
    all.iter().filter(|object| object.container().is_none()).for_each(|object| graph.object(*object));
    graph.out + "}\n"
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

/// A remote node has the name of its resource, so nodes get a prefix that no id can have.
fn node_vertex(name: &str) -> String {
    format!("node {name}")
}

impl<'a> Graph<'a> {
    fn statement(&mut self, subject: &str, styles: &[&str], label: &str) {
        let sections = ["*"].iter().chain(styles).filter_map(|style| self.styles.get(style));
        let mut attributes: BTreeMap<&str, &str> =
            sections.flatten().map(|(name, value)| (*name, *value)).collect();
        attributes.insert("label", label);
        let list: Vec<String> =
            attributes.iter().map(|(name, value)| format!("{}={}", quoted(name), quoted(value))).collect();
        let _ = writeln!(self.out, "\t{subject} [{}];", list.join(", "));
    }

    fn edge(&mut self, from: &str, to: &str, style: &str, label: &str) {
        self.statement(&format!("{} -> {}", quoted(from), quoted(to)), &[style], label);
    }

    fn object(&mut self, object: Object<'a>) {
        let (element, keyword) = (object.element, object.kind.keyword());
        let clone =
            object.container().filter(|outer| outer.kind != Kind::Group).map(|outer| outer.kind.keyword());
        let title =
            clone.map_or_else(|| object.name().to_string(), |outer| format!("{outer}:{}", object.id()));
        match object.kind {
            Kind::Node => self.statement(&quoted(&node_vertex(object.name())), &[keyword], &title),
            Kind::Primitive | Kind::Template => {
                let template = element.attr("template").and_then(|id| self.by_id.get(id)).copied();
                let [class, agent] = ["class", "type"]
                    .map(|name| template.unwrap_or(object).element.attr(name).unwrap_or_default());
                let styles = [keyword, &format!("class:{class}"), clone.unwrap_or_default()];
                self.statement(&quoted(object.id()), &styles, &format!("{title}\n{agent}"));
                template
                    .iter()
                    .for_each(|template| self.edge(object.id(), template.id(), "template:edge", ""));
            }
            Kind::Group => {
                let _ = writeln!(self.out, "\tsubgraph {} {{", quoted(&format!("cluster_{}", object.id())));
                self.statement("graph", &[keyword, clone.unwrap_or_default()], &title);
                object.members().for_each(|member| self.object(member));
                object
                    .members()
                    .zip(object.members().skip(1))
                    .for_each(|(a, b)| self.edge(a.id(), b.id(), "order", ""));
                self.out.push_str("\t}\n");
            }
            Kind::Bundle if object.members().next().is_none() => {
                self.statement(&quoted(object.id()), &[keyword], &title)
            }
            Kind::Bundle | Kind::Clone | Kind::Master => {
                object.members().for_each(|member| self.object(member))
            }
            Kind::Location => {
                for (node, score) in preferences(element) {
                    for resource in object.constrained() {
                        self.edge(
                            &node_vertex(node),
                            self.vertex(resource, false),
                            keyword,
                            &score.replace("INFINITY", "inf"),
                        );
                    }
                }
            }
            Kind::Order | Kind::Colocation => {
                let strength = element
                    .attr("kind")
                    .or(element.attr("score"))
                    .filter(|text| !["Mandatory", "INFINITY"].contains(text));
                for (from, to) in relations(object) {
                    let (from, to) = (self.vertex(from, object.kind == Kind::Order), self.vertex(to, false));
                    self.edge(from, to, keyword, &strength.unwrap_or_default().replace("INFINITY", "inf"));
                }
            }
            _ => {}
        }
    }

    /// The primitive that stands for a resource: its first or its last one.
    fn vertex(&self, id: &'a str, last: bool) -> &'a str {
        let inner = |outer: &Object<'a>| if last { outer.members().last() } else { outer.members().next() };
        std::iter::successors(self.by_id.get(id).copied(), inner).last().map_or(id, Object::id)
    }
}

/// The nodes that a location constraint names directly or in a rule of one expression, with their scores.
fn preferences(location: Element<'_>) -> impl Iterator<Item = (&str, &str)> {
    let in_rules =
        location.children_named("rule").filter(|rule| rule.children().count() == 1).filter_map(|rule| {
            let expression = rule.child("expression")?;
            let names_node =
                expression.attr("attribute") == Some("#uname") && expression.attr("operation") == Some("eq");
            expression.attr("value").zip(rule.attr("score")).filter(|_| names_node)
        });
    location.attr("node").zip(location.attr("score")).into_iter().chain(in_rules)
}

/// The pairs of resources that a constraint relates: first and then, or dependent and primary.
fn relations(constraint: Object<'_>) -> Vec<(&str, &str)> {
    // Each step has the resources that are not related among themselves.
    let mut steps: Vec<Vec<&str>> = Vec::new();
    for set in constraint.element.children_named("resource_set") {
        let mut members: Vec<&str> = set.children().filter_map(|member| member.attr("id")).collect();
        if constraint.kind == Kind::Colocation {
            members.reverse();
        }
        if set.attr("sequential").and_then(base::parse_bool) == Some(false) {
            steps.push(members);
        } else {
            steps.extend(members.into_iter().map(|member| vec![member]));
        }
    }
    if steps.is_empty() {
        steps.extend(constraint.constrained().map(|resource| vec![resource]));
    }
    let pairs = steps.iter().zip(steps.iter().skip(1));
    pairs.flat_map(|(from, to)| from.iter().flat_map(|from| to.iter().map(|to| (*from, *to)))).collect()
}
