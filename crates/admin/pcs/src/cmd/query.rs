//! `pcs status query resource`, which answers a question about a resource. The exit status 2 means no.

use admin::report::quoted_list;
use xml::{Document, Element};

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::{groups, joined};

pub const COMMANDS: &[Command] = &[Command {
    path: "status query resource",
    synopsis: "<resource id> <question> [--quiet]",
    about: "Answer a question about a resource: exists; is-stonith; is-type primitive|group|clone|bundle [unique] \
            [promotable]; is-state <state> [on-node <node>] [members all|any|none] [instances all|any|none]; is-in-group \
            [<group id>]; is-in-clone [<clone id>]; is-in-bundle [<bundle id>]; get-type; get-nodes; get-members; \
            get-index-in-group. The exit status is 2 when the answer is no.",
    options: &["--quiet", "-f"],
    run: query,
}];

/// A resource, clone instance or group member in the status document.
struct Entry<'a> {
    id: &'a str,
    instance: Option<&'a str>,
    kind: &'static str,
    element: Element<'a>,
    parent: Option<&'a str>,
    /// For a resource in a bundle, its container, which is what runs on a cluster node.
    container: Option<Element<'a>>,
}

/// Splits `A:0` into `A` and `0`.
fn split(id: &str) -> (&str, Option<&str>) {
    match id.rsplit_once(':') {
        Some((id, instance)) => (id, Some(instance)),
        None => (id, None),
    }
}

fn entry<'a>(element: Element<'a>, parent: Option<&'a str>) -> Entry<'a> {
    let (id, instance) = split(element.attr("id").unwrap_or_default());
    let kind = match element.name() {
        "group" => "group",
        "clone" => "clone",
        "bundle" => "bundle",
        _ => "primitive",
    };
    Entry { id, instance, kind, element, parent, container: None }
}

/// The user's resource in a replica of a bundle, and the replica's container.
fn replica<'a>(bundle: Element<'a>, replica: Element<'a>) -> (Option<Element<'a>>, Option<Element<'a>>) {
    let id = bundle.attr("id").unwrap_or_default();
    let program = format!("ocf:heartbeat:{}", bundle.attr("type").unwrap_or_default());
    let has_agent = |resource: &Element<'_>, agent: &str| resource.attr("resource_agent") == Some(agent);
    let is_own = |resource: &Element<'_>| {
        let rest = resource.attr("id").and_then(|name| name.strip_prefix(id)).unwrap_or_default();
        rest.starts_with('-')
            && (has_agent(resource, &program)
                || has_agent(resource, "ocf:pacemaker:remote")
                || has_agent(resource, "ocf:heartbeat:IPaddr2") && rest.starts_with("-ip-"))
    };
    let container = replica.children_named("resource").find(|resource| has_agent(resource, &program));
    (replica.children_named("resource").find(|resource| !is_own(resource)), container)
}

/// A resource, followed by its members if it is a group.
fn with_members<'a>(element: Element<'a>, parent: Option<&'a str>) -> Vec<Entry<'a>> {
    let own = entry(element, parent);
    let id = own.id;
    let is_group = own.kind == "group";
    let members = element.children_named("resource").filter(|_| is_group);
    [own].into_iter().chain(members.map(|member| entry(member, Some(id)))).collect()
}

fn entries(state: &Document) -> Vec<Entry<'_>> {
    let mut all = Vec::new();
    for top in state.root_element().child("resources").into_iter().flat_map(|all| all.children()) {
        all.extend(with_members(top, None));
        let id = top.attr("id");
        match top.name() {
            "clone" => all.extend(top.children().flat_map(|instance| with_members(instance, id))),
            "bundle" => {
                for (member, container) in top.children_named("replica").map(|own| replica(top, own)) {
                    all.extend(member.map(|member| Entry { container, ..entry(member, id) }));
                }
            }
            _ => {}
        }
    }
    all
}

/// A query about one resource.
struct Query<'a> {
    all: &'a [Entry<'a>],
    word: &'a str,
    own: &'a Entry<'a>,
}

fn query(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [word, question, rest @ ..] = words else { return Err(Failure::USAGE) };
    if word.is_empty() {
        return Err(Failure::USAGE);
    }
    let wanted = Question::parse(question, rest)?;
    let state = admin::status::xml(&context.env())?;
    let all = entries(&state);
    let (id, instance) = split(word);
    let own = all.iter().find(|e| e.id == id && (instance.is_none() || e.instance == instance));
    if matches!(wanted, Question::Exists) {
        return answer(context, own.is_some(), None);
    }
    let own = own.ok_or_else(|| Failure::usage(format!("Resource '{word}' does not exist")))?;
    let query = Query { all: &all, word, own };
    match wanted {
        Question::Exists => Ok(()),
        Question::Stonith => {
            let agent = own.element.attr("resource_agent").unwrap_or_default();
            answer(context, agent.starts_with("stonith:"), None)
        }
        Question::Type { kind, unique, promotable } => {
            let has = |wanted: bool, name: &str| !wanted || own.element.attr(name) == Some("true");
            answer(context, own.kind == kind && has(unique, "unique") && has(promotable, "multi_state"), None)
        }
        Question::In { kind, id } => {
            let found = query.container(kind)?;
            answer(context, found.is_some_and(|found| id.is_none_or(|id| id == found)), found)
        }
        Question::State(test) => {
            let is_so = query.is_state(&test)?;
            answer(context, is_so, None)
        }
        Question::Get(what) => {
            let text = query.get(what)?;
            context.output(text);
            Ok(())
        }
    }
}

/// Prints the answer unless `--quiet` is given. A negative answer has its own exit status.
fn answer(context: &mut Context<'_>, yes: bool, container: Option<&str>) -> Outcome {
    if !context.options.has("--quiet") {
        context.output(if yes { "True" } else { "False" });
        if let Some(id) = container {
            context.output(id);
        }
    }
    if yes { Ok(()) } else { Err(Failure::Exit(2)) }
}

/// A question.
enum Question<'a> {
    Exists,
    Stonith,
    Type { kind: &'a str, unique: bool, promotable: bool },
    In { kind: &'static str, id: Option<&'a str> },
    State(Test<'a>),
    Get(&'a str),
}

const KINDS: &[&str] = &["bundle", "clone", "group", "primitive"];

fn invalid(what: &str, value: &str, allowed: &[&str]) -> Failure {
    Failure::usage(format!("'{value}' is not a valid {what} value, use {}", quoted_list(allowed)))
}

impl<'a> Question<'a> {
    fn parse(question: &'a str, rest: &'a [String]) -> Result<Question<'a>, Failure> {
        let container = |kind| match rest {
            [] => Ok(Question::In { kind, id: None }),
            [id] => Ok(Question::In { kind, id: Some(id) }),
            _ => Err(Failure::USAGE),
        };
        match question {
            "is-in-group" => container("group"),
            "is-in-clone" => container("clone"),
            "is-in-bundle" => container("bundle"),
            "is-type" => Self::parse_type(rest),
            "is-state" => Test::parse(rest).map(Question::State),
            _ if !rest.is_empty() => Err(Failure::USAGE),
            "exists" => Ok(Question::Exists),
            "is-stonith" => Ok(Question::Stonith),
            "get-type" | "get-nodes" | "get-members" | "get-index-in-group" => Ok(Question::Get(question)),
            _ => Err(Failure::USAGE),
        }
    }

    fn parse_type(rest: &'a [String]) -> Result<Question<'a>, Failure> {
        let [kind, also @ ..] = rest else { return Err(Failure::USAGE) };
        let has = |word: &str| also.iter().any(|given| given == word);
        if also.iter().any(|word| word != "unique" && word != "promotable") || also.len() > 2 {
            return Err(Failure::USAGE);
        }
        let known = KINDS.iter().copied().find(|known| known.eq_ignore_ascii_case(kind));
        let kind = known.ok_or_else(|| invalid("resource type", kind, KINDS))?;
        let (unique, promotable) = (has("unique"), has("promotable"));
        if unique && !matches!(kind, "clone" | "bundle") {
            return Err(Failure::usage(format!("type '{kind}' cannot be unique")));
        }
        if promotable && kind != "clone" {
            return Err(Failure::usage(format!("type '{kind}' cannot be promotable")));
        }
        Ok(Question::Type { kind, unique, promotable })
    }
}

/// How many members or instances must fulfil a condition.
#[derive(Clone, Copy)]
enum Quantifier {
    All,
    Any,
    None,
}

impl Quantifier {
    fn of(self, mut results: impl Iterator<Item = bool>) -> bool {
        match self {
            Quantifier::All => results.all(|yes| yes),
            Quantifier::Any => results.any(|yes| yes),
            Quantifier::None => !results.any(|yes| yes),
        }
    }
}

/// An attribute and its value; `None` matches any value.
type StateAttribute = (&'static str, Option<&'static str>);

/// States by name, with the attributes that show them.
const STATES: &[(&str, &[StateAttribute])] = &[
    ("active", &[("active", Some("true"))]),
    ("blocked", &[("blocked", Some("true"))]),
    ("demoting", &[("role", Some("Demoting"))]),
    ("disabled", &[("disabled", Some("true"))]),
    ("enabled", &[("disabled", Some("false"))]),
    ("failed", &[("failed", Some("true"))]),
    ("failure_ignored", &[("failure_ignored", Some("true"))]),
    ("locked_to", &[("locked_to", None)]),
    ("maintenance", &[("maintenance", Some("true"))]),
    ("managed", &[("managed", Some("true"))]),
    ("migrating", &[("role", Some("Migrating"))]),
    ("monitoring", &[("pending", Some("Monitoring"))]),
    ("orphaned", &[("orphaned", Some("true"))]),
    (
        "pending",
        &[
            ("role", Some("Starting")),
            ("role", Some("Stopping")),
            ("role", Some("Migrating")),
            ("role", Some("Promoting")),
            ("role", Some("Demoting")),
            ("pending", Some("Monitoring")),
        ],
    ),
    ("promoted", &[("role", Some("Promoted"))]),
    ("promoting", &[("role", Some("Promoting"))]),
    ("started", &[("role", Some("Started"))]),
    ("starting", &[("role", Some("Starting"))]),
    ("stopped", &[("role", Some("Stopped"))]),
    ("stopping", &[("role", Some("Stopping"))]),
    ("unmanaged", &[("managed", Some("false"))]),
    ("unpromoted", &[("role", Some("Unpromoted"))]),
];

/// The attributes that groups, clones and bundles have themselves. Others are looked up in their members.
const OWN_OF_GROUP: &[&str] = &["disabled", "maintenance", "managed"];
const OWN_OF_CLONE: &[&str] = &["disabled", "failed", "failure_ignored", "maintenance", "managed"];
const OWN_OF_BUNDLE: &[&str] = &["failed", "maintenance", "managed"];

/// The state that a query tests for.
struct Test<'a> {
    conditions: Vec<(&'static str, Option<&'a str>)>,
    node: Option<&'a str>,
    members: Option<Quantifier>,
    instances: Option<Quantifier>,
}

impl<'a> Test<'a> {
    fn parse(words: &'a [String]) -> Result<Test<'a>, Failure> {
        let (state, found) = groups(words, &["on-node", "members", "instances"]);
        let one = |keyword: &str| -> Result<Option<&str>, Failure> {
            let times = found.iter().filter(|(known, _)| *known == keyword).count();
            match (times, joined(&found, keyword).as_slice()) {
                (0, _) => Ok(None),
                (1, [word]) => Ok(Some(*word)),
                _ => Err(Failure::USAGE),
            }
        };
        let share = |keyword: &str| match one(keyword)? {
            None => Ok(None),
            Some(word) if word.eq_ignore_ascii_case("all") => Ok(Some(Quantifier::All)),
            Some(word) if word.eq_ignore_ascii_case("any") => Ok(Some(Quantifier::Any)),
            Some(word) if word.eq_ignore_ascii_case("none") => Ok(Some(Quantifier::None)),
            Some(other) => Err(invalid(keyword, other, &["all", "any", "none"])),
        };
        let (name, value) = match state.as_slice() {
            [name] => (*name, None),
            [name, value] if name.eq_ignore_ascii_case("locked_to") => (*name, Some(*value)),
            _ => return Err(Failure::USAGE),
        };
        let known = STATES.iter().find(|(known, _)| known.eq_ignore_ascii_case(name));
        let names: Vec<&str> = STATES.iter().map(|(known, _)| *known).collect();
        let (_, conditions) = known.ok_or_else(|| invalid("state", name, &names))?;
        let conditions = conditions.iter().map(|(attribute, own)| (*attribute, value.or(*own))).collect();
        Ok(Test {
            conditions,
            node: one("on-node")?,
            members: share("members")?,
            instances: share("instances")?,
        })
    }
}

type Condition<'a> = (&'static str, Option<&'a str>);

fn fulfils(element: Element<'_>, (attribute, value): Condition<'_>) -> bool {
    // A primitive has a target role instead of the attribute `disabled`.
    if attribute == "disabled" && element.name() == "resource" {
        let is_stopped = element.attr("target_role").is_some_and(|role| role.eq_ignore_ascii_case("Stopped"));
        return is_stopped == (value == Some("true"));
    }
    element.attr(attribute).is_some_and(|own| value.is_none_or(|value| own == value))
}

fn nodes(element: Element<'_>) -> impl Iterator<Item = &str> {
    element.children_named("node").filter_map(|node| node.attr("name"))
}

fn is_orphaned(element: Element<'_>) -> bool {
    match element.name() {
        "group" => element.children_named("resource").all(is_orphaned),
        _ => element.attr("orphaned") == Some("true"),
    }
}

impl Test<'_> {
    fn primitive(
        &self,
        element: Element<'_>,
        container: Option<Element<'_>>,
        condition: Condition<'_>,
    ) -> bool {
        let is_there =
            self.node.is_none_or(|node| nodes(container.unwrap_or(element)).any(|name| name == node));
        is_there && fulfils(element, condition)
    }

    fn group(&self, element: Element<'_>, condition: Condition<'_>) -> bool {
        if OWN_OF_GROUP.contains(&condition.0) && self.members.is_none() && self.node.is_none() {
            return fulfils(element, condition);
        }
        let mut members = element.children_named("resource").peekable();
        members.peek().is_some()
            && self
                .members
                .unwrap_or(Quantifier::All)
                .of(members.map(|own| self.primitive(own, None, condition)))
    }

    fn instance(
        &self,
        element: Element<'_>,
        container: Option<Element<'_>>,
        condition: Condition<'_>,
    ) -> bool {
        match element.name() {
            "group" => self.group(element, condition),
            _ => self.primitive(element, container, condition),
        }
    }

    /// Tests a clone or bundle through its instances.
    fn whole(&self, element: Element<'_>, condition: Condition<'_>) -> bool {
        let is_bundle = element.name() == "bundle";
        let own = if is_bundle { OWN_OF_BUNDLE } else { OWN_OF_CLONE };
        if own.contains(&condition.0) && self.instances.is_none() && self.node.is_none() {
            return fulfils(element, condition);
        }
        let instances: Vec<(Element<'_>, Option<Element<'_>>)> = if is_bundle {
            let found = element.children_named("replica").map(|own| replica(element, own));
            found.filter_map(|(member, container)| Some((member.or(container)?, container))).collect()
        } else {
            element.children().filter(|own| !is_orphaned(*own)).map(|own| (own, None)).collect()
        };
        let results = instances.iter().map(|(own, container)| self.instance(*own, *container, condition));
        !instances.is_empty() && self.instances.unwrap_or(Quantifier::Any).of(results)
    }
}

impl<'a> Query<'a> {
    fn wrong_type(&self, expected: &[&str]) -> Failure {
        Failure::usage(format!(
            "Resource '{}' has unexpected type '{}'. This command works only for resources of type {}",
            self.word,
            self.own.kind,
            quoted_list(expected)
        ))
    }

    fn find(&self, id: &str) -> Option<&'a Entry<'a>> {
        self.all.iter().find(|entry| entry.id == id)
    }

    /// The direct parent of a resource, if it is of this kind.
    fn outer(&self, entry: &'a Entry<'a>, kind: &str) -> Option<&'a Entry<'a>> {
        entry.parent.and_then(|id| self.find(id)).filter(|outer| outer.kind == kind)
    }

    fn container(&self, kind: &str) -> Result<Option<&'a str>, Failure> {
        let allowed: &[&str] = if kind == "clone" { &["group", "primitive"] } else { &["primitive"] };
        if !allowed.contains(&self.own.kind) {
            return Err(self.wrong_type(allowed));
        }
        let inner =
            if kind == "clone" { self.outer(self.own, "group").unwrap_or(self.own) } else { self.own };
        Ok(self.outer(inner, kind).map(|outer| outer.id))
    }

    fn is_state(&self, test: &Test<'_>) -> Result<bool, Failure> {
        let own = self.own;
        let is_whole = matches!(own.kind, "clone" | "bundle");
        let in_clone = !is_whole && self.container("clone")?.is_some();
        let has_bundle = self.all.iter().any(|entry| entry.kind == "bundle");
        if has_bundle && (in_clone || own.kind == "clone") {
            return Err(Failure::usage(
                "The state of a clone cannot be queried in a cluster that has bundles",
            ));
        }
        let of_groups = own.element.children().any(|inner| inner.name() == "group");
        if test.members.is_some() && own.kind != "group" && !(own.kind == "clone" && of_groups) {
            return Err(Failure::usage(
                "'members' quantifier can be used only on group resources or group instances of cloned groups",
            ));
        }
        let in_bundle = own.kind == "primitive" && self.outer(own, "bundle").is_some();
        let is_one = split(self.word).1.is_some();
        if test.instances.is_some() && (is_one || !(is_whole || in_clone || in_bundle)) {
            return Err(Failure::usage(
                "'instances' applies only to a clone, a bundle, or one of their instances or replicas",
            ));
        }
        if is_whole {
            return Ok(test.conditions.iter().any(|condition| test.whole(own.element, *condition)));
        }
        let is_meant = |entry: &&Entry<'_>| {
            entry.id == own.id
                && (!is_one || entry.instance == own.instance)
                && !(in_clone && is_orphaned(entry.element))
        };
        let found: Vec<&Entry<'_>> = self.all.iter().filter(is_meant).collect();
        let share = test.instances.unwrap_or(Quantifier::Any);
        Ok(test.conditions.iter().any(|condition| {
            share.of(found.iter().map(|entry| test.instance(entry.element, entry.container, *condition)))
        }))
    }

    fn get(&self, what: &str) -> Result<String, Failure> {
        let own = self.own;
        match what {
            "get-type" => {
                let flag = |name: &str, word: &'static str| {
                    (own.element.attr(name) == Some("true")).then_some(word).into_iter()
                };
                let unique = flag("unique", "unique");
                let all = [own.kind].into_iter().chain(unique).chain(flag("multi_state", "promotable"));
                Ok(all.collect::<Vec<_>>().join(" "))
            }
            "get-members" => {
                if own.kind == "primitive" {
                    return Err(self.wrong_type(&["bundle", "clone", "group"]));
                }
                let inside = self.all.iter().filter(|entry| entry.parent == Some(own.id));
                let mut ids: Vec<&str> = Vec::new();
                for entry in inside.filter(|entry| own.kind != "clone" || !is_orphaned(entry.element)) {
                    if !ids.contains(&entry.id) {
                        ids.push(entry.id);
                    }
                }
                Ok(ids.join("\n"))
            }
            "get-index-in-group" => {
                if own.kind != "primitive" {
                    return Err(self.wrong_type(&["primitive"]));
                }
                let group = self
                    .outer(own, "group")
                    .ok_or_else(|| Failure::usage(format!("Resource '{}' is not in a group", self.word)))?;
                let members = group.element.children_named("resource");
                let at = members.filter_map(|member| member.attr("id")).position(|id| split(id).0 == own.id);
                Ok(at.unwrap_or_default().to_string())
            }
            _ => Ok(self.nodes().join("\n")),
        }
    }

    /// Nodes on which it runs, once for each instance.
    fn nodes(&self) -> Vec<&'a str> {
        let is_one = split(self.word).1.is_some();
        let is_meant =
            |entry: &&Entry<'_>| entry.id == self.own.id && (!is_one || entry.instance == self.own.instance);
        let mut all: Vec<&str> = self.all.iter().filter(is_meant).flat_map(|entry| on_nodes(entry)).collect();
        all.sort_unstable();
        all
    }
}

fn on_nodes<'a>(entry: &Entry<'a>) -> Vec<&'a str> {
    let of_group = |group: Element<'a>| {
        let mut all: Vec<&str> = group.children_named("resource").flat_map(nodes).collect();
        all.sort_unstable();
        all.dedup();
        all
    };
    let element = entry.element;
    match entry.kind {
        "primitive" => nodes(entry.container.unwrap_or(element)).collect(),
        "group" => of_group(element),
        "clone" => {
            let instances = element.children().filter(|own| !is_orphaned(*own));
            let each = |own: Element<'a>| match own.name() {
                "group" => of_group(own),
                _ => nodes(own).collect(),
            };
            instances.flat_map(each).collect()
        }
        _ => {
            let replicas = element.children_named("replica").map(|own| replica(element, own));
            replicas.filter_map(|(member, container)| container.or(member)).flat_map(nodes).collect()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instance_counts_by_its_members() {
        let state = Document::parse(
            "<pacemaker-result><resources><clone id='C' multi_state='true'>\
             <group id='G:0'><resource id='A' role='Started'><node name='n1'/></resource>\
             <resource id='B' role='Stopped' target_role='stopped'/></group></clone></resources></pacemaker-result>",
        )
        .unwrap();
        let all = entries(&state);
        let query =
            |word: &'static str| Query { all: &all, word, own: all.iter().find(|e| e.id == word).unwrap() };
        let is = |id: &'static str, words: &str| {
            let words: Vec<String> = words.split(' ').map(str::to_string).collect();
            query(id).is_state(&Test::parse(&words).unwrap())
        };
        assert_eq!(is("C", "started"), Ok(false));
        assert_eq!(is("C", "started members any"), Ok(true));
        assert_eq!(is("A", "started on-node n1"), Ok(true));
        assert!(is("A", "started members any").is_err());
        // Pacemaker accepts a role in lower case, and other tools write it that way.
        assert_eq!((is("B", "disabled"), is("B", "enabled")), (Ok(true), Ok(false)));
        assert_eq!(is("C", "started members ANY"), Ok(true));
        assert_eq!(query("B").container("clone"), Ok(Some("C")));
        assert_eq!(query("C").get("get-type"), Ok("clone promotable".into()));
        assert_eq!(query("B").get("get-index-in-group"), Ok("1".into()));
    }
}
