//! Generated commands on generated configurations: whatever a command does not name is unchanged.

use std::collections::{BTreeMap, BTreeSet};

use crm_lang::change::{self, Additions, Changed, Method, Notice};
use crm_lang::{Environment, Error, script};
use proptest::test_runner::{Config, RngSeed, TestRunner};
use xml::{Document, Element};

use super::{configuration, generate};

/// The elements that a statement of their own describes, wherever they are.
const RESOURCES: &[&str] = &["primitive", "group", "clone", "master", "bundle"];

/// A command, and what it may change.
#[derive(Debug)]
struct Command {
    line: String,
    /// Ids or node names.
    objects: Vec<String>,
    /// If given, only the pairs with this name may change in those objects, and other things may only be added.
    pair: Option<&'static str>,
}

/// Each element's own attributes, by the object that it is part of and its path within that. It shares no code with the crate.
fn facts(doc: &Document) -> BTreeMap<(String, String), String> {
    fn add(element: Element<'_>, object: &str, path: &str, all: &mut BTreeMap<(String, String), String>) {
        let mut attributes: Vec<_> = element.attrs().collect();
        attributes.sort_unstable();
        all.insert((object.into(), path.into()), format!("{attributes:?}"));
        for (at, child) in element.children().enumerate() {
            match child.attr("id") {
                Some(id) if RESOURCES.contains(&child.name()) => add(child, id, "", all),
                id => {
                    let name = child.attr("name").unwrap_or_default();
                    add(
                        child,
                        object,
                        &format!("{path}/{}[{name}]", id.map_or(at.to_string(), str::to_string)),
                        all,
                    );
                }
            }
        }
    }
    let mut all = BTreeMap::new();
    for section in configuration(doc).children() {
        for object in section.children() {
            let name = object.attr("uname").or(object.attr("id")).or(object.attr("id-ref"));
            add(object, name.unwrap_or_default(), "", &mut all);
        }
    }
    all
}

fn command(doc: &Document, number: usize, choices: &[u8]) -> Command {
    let pick = |choice: u8, names: &[&str]| {
        let all = configuration(doc).descendants().filter(|element| names.contains(&element.name()));
        let ids: Vec<&str> = all.filter_map(|element| element.attr("id")).collect();
        ids.get(usize::from(choice) % ids.len().max(1)).unwrap_or(&"none").to_string()
    };
    let (one, other, new) =
        (pick(choices[1], RESOURCES), pick(choices[2], &["primitive"]), format!("new{number}"));
    let sets = |name: &str| {
        let section = configuration(doc).child(name).into_iter().flat_map(Element::children);
        section.filter_map(|set| set.attr("id")).map(str::to_string).collect()
    };
    let (line, objects, pair) = match choices[0] % 13 {
        0 => ("node n1 attributes a=2".into(), vec!["n1".into()], Some("a")),
        1 => ("node n2.example.com utilization b=2".into(), vec!["n2.example.com".into()], Some("b")),
        2 => ("property a=2".into(), sets("crm_config"), Some("a")),
        3 => ("op_defaults b=2".into(), sets("op_defaults"), Some("b")),
        4 => (format!("monitor {other} 77s"), vec![other], Some("monitor")),
        5 => (format!("delete {one}"), vec![one], None),
        6 => (format!("location {new} {one} 5: n1"), vec![], None),
        7 => (format!("order {new} {one} {other}"), vec![], None),
        8 => (format!("tag {new} {one}"), vec![], None),
        9 => (format!("group {new} {other}"), vec![], None),
        10 => (format!("ms {new} {one} meta a=1"), vec![], None),
        11 => (format!("primitive {one} Dummy"), vec![one], None),
        _ => (format!("primitive {new} Dummy params a=1 a=2 op monitor"), vec![], None),
    };
    Command { line, objects, pair }
}

fn check(before: &Document, changed: &Changed, command: &Command) {
    // The user is told about each object that changes along with those named.
    let noticed = changed.notices.iter().map(|(Notice::Deleted { id, .. } | Notice::Updated { id, .. })| id);
    let noticed: BTreeSet<&String> = noticed.collect();
    let after = facts(&changed.doc);
    for (key @ (object, path), attributes) in &facts(before) {
        let is_named = command.objects.contains(object)
            && command.pair.is_none_or(|name| path.ends_with(&format!("[{name}]")));
        assert!(
            is_named || noticed.contains(object) || after.get(key) == Some(attributes),
            "{command:?} changes {key:?} from {attributes} to {:?}\n{}",
            after.get(key),
            before.to_pretty()
        );
    }
}

fn apply(doc: &Document, line: &str, as_file: bool) -> Result<Changed, Error> {
    if as_file {
        change::load(doc, line, Method::Update, &Environment::default())
    } else {
        change::command(doc, &script::split(line)?, &Environment::default())
    }
}

/// Runs a test on configurations, each with the choices for twelve commands.
fn for_each_case(test: impl Fn(Document, std::slice::Chunks<'_, u8>)) {
    let config = Config {
        cases: 150,
        rng_seed: RngSeed::Fixed(2),
        failure_persistence: None,
        max_shrink_iters: 0,
        ..Config::default()
    };
    let choices = proptest::collection::vec(proptest::num::u8::ANY, 1500);
    let result = TestRunner::new(config).run(&choices, |choices| {
        test(generate::configuration(&choices[48..]), choices[..48].chunks(4));
        Ok(())
    });
    assert!(result.is_ok());
}

#[test]
fn a_command_changes_only_what_it_names() {
    let accepted = std::cell::Cell::new(0);
    for_each_case(|mut doc, commands| {
        for (number, choices) in commands.enumerate() {
            let command = command(&doc, number, choices);
            if let Ok(changed) = apply(&doc, &command.line, choices[3] % 2 == 0) {
                check(&doc, &changed, &command);
                doc = changed.doc;
                accepted.set(accepted.get() + 1);
            }
        }
    });
    assert!(accepted.get() > 1000, "only {} commands were accepted", accepted.get());
}

#[test]
fn additions_in_place_give_the_result_of_a_command() {
    let added = std::cell::Cell::new(0);
    for_each_case(|mut doc, commands| {
        let mut index = None;
        for (number, choices) in commands.enumerate() {
            let line = command(&doc, number, choices).line;
            let (before, expected) = (doc.to_text(), apply(&doc, &line, false));
            let additions = index.take().unwrap_or_else(|| Additions::to(&doc));
            if let Some((next, _)) =
                additions.add(&mut doc, &script::split(&line).unwrap(), &Environment::default())
            {
                let expected = expected.unwrap();
                assert_eq!((doc.to_text(), Vec::new()), (expected.doc.to_text(), expected.notices), "{line}");
                index = Some(next);
                added.set(added.get() + 1);
            } else {
                assert_eq!(doc.to_text(), before, "{line}");
                doc = expected.map_or(doc, |changed| changed.doc);
            }
        }
    });
    assert!(added.get() > 400, "only {} objects were added in place", added.get());
}
