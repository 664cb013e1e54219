//! `show` followed by `load` gives an equivalent configuration: for Pacemaker's scheduler suite, and for generated ones.

mod generate;

mod side_effects;

use std::collections::BTreeSet;

use crate::common::{edit, load, show};
use crm_lang::change::Method;
use crm_lang::render::{self, Format, Layout};
use proptest::test_runner::{Config, RngSeed, TestRunner};
use xml::{Document, Element};

fn configuration(doc: &Document) -> Element<'_> {
    doc.root_element().child("configuration").unwrap()
}

/// A description of each top-level object that leaves out only what has no effect. It shares no code with the crate.
fn meaning(doc: &Document) -> Vec<String> {
    fn describe(element: Element<'_>, is_top: bool, referenced: &BTreeSet<&str>) -> String {
        const NAMED: &[&str] =
            &["primitive", "group", "resource_ref", "obj_ref", "role", "port-mapping", "storage-mapping"];
        const DEFAULTS: &[&str] = &["boolean-op=and", "type=member", "sequential=true", "require-all=true"];
        let keeps_id = |id: &str| is_top || NAMED.contains(&element.name()) || referenced.contains(id);
        let attributes = element.attrs().filter(|(name, value)| *name != "id" || keeps_id(value));
        let attributes: BTreeSet<String> = attributes
            .map(|(name, value)| {
                format!("{name}={}", value.replace("Unpromoted", "Slave").replace("Promoted", "Master"))
            })
            .filter(|pair| element.name() == "rsc_order" || !DEFAULTS.contains(&pair.as_str()))
            .filter(|pair| {
                pair != "type=string"
                    || element.attr("operation").is_some_and(|name| name.starts_with(['l', 'g']))
            })
            .collect();
        let mut children: Vec<Element<'_>> = element.children().collect();
        children.sort_by_key(|child| child.name());
        let mut children: Vec<String> =
            children.into_iter().map(|child| describe(child, false, referenced)).collect();
        if element.name() == "fencing-topology" {
            children.sort();
        }
        format!("<{} {attributes:?} {}>", element.name(), children.concat())
    }
    let targets = configuration(doc)
        .descendants()
        .filter_map(|element| element.attr("id-ref").or(element.attr("reference")));
    let referenced = targets.collect();
    let mut all = Vec::new();
    for section in configuration(doc).children() {
        let objects =
            if section.name() == "fencing-topology" { vec![section] } else { section.children().collect() };
        all.extend(
            objects
                .into_iter()
                .map(|object| format!("{} {}", section.name(), describe(object, true, &referenced))),
        );
    }
    all.sort();
    all
}

fn check(original: &Document) -> Result<(), String> {
    let mut empty = Document::parse(
        "<cib><configuration><crm_config/><nodes/><resources/><constraints/></configuration></cib>",
    )
    .unwrap();
    original.attrs(original.root()).for_each(|(name, value)| empty.set_attr(empty.root(), name, value));
    let text = show(original);
    let format = Format { layout: Layout::OneLine, sorted: false };
    let one_line = render::statements(original, &crm_lang::objects(original), &Default::default(), format);
    for text in [&text, one_line.as_str()] {
        let mut loaded = empty.clone();
        load(&mut loaded, text, Method::Update).map_err(|error| format!("{error}\n{text}"))?;
        let (before, after) = (meaning(original), meaning(&loaded));
        if before != after {
            return Err(format!(
                "{:#?}\n{text}",
                before.iter().zip(&after).find(|(before, after)| before != after)
            ));
        }
        cib::schema::validate(&loaded).map_err(|faults| format!("{faults:?}\n{text}"))?;
    }
    // In the configuration that it came from, the text changes nothing at all.
    for method in [Some(Method::Update), Some(Method::Replace), None] {
        let mut same = original.clone();
        match method {
            Some(method) => load(&mut same, &text, method),
            None => edit(&mut same, &[], &text),
        }
        .map_err(|error| format!("{method:?}: {error}\n{text}"))?;
        if !same.is_same(same.root(), original, original.root()) {
            return Err(format!(
                "{method:?} changes {:?}\n{text}",
                crm_lang::compare::differing(original, &same)
            ));
        }
    }
    check_export(original)
}

/// Applying an export changes nothing.
fn check_export(original: &Document) -> Result<(), String> {
    let text = crate::declared::export(original);
    for prunes in [false, true] {
        let applied =
            crate::declared::apply(original, &text, prunes).map_err(|error| format!("{error}\n{text}"))?;
        if !applied.doc.is_same(applied.doc.root(), original, original.root()) {
            return Err(format!("the export changes {:?}\n{text}", applied.differences));
        }
    }
    Ok(())
}

#[test]
fn every_valid_input_of_the_scheduler_suite() {
    let Some(suite) = test_support::upstream_data(test_support::SCHEDULER_SUITE) else { return };
    let (mut checked, mut failures) = (0, Vec::new());
    for entry in std::fs::read_dir(suite.join("xml")).unwrap() {
        let path = entry.unwrap().path();
        let mut doc = Document::parse_bytes(&std::fs::read(&path).unwrap()).unwrap();
        if let Some(status) = doc.child(doc.root(), "status") {
            doc.remove(status);
        }
        if cib::schema::validate(&doc).is_ok() {
            checked += 1;
            failures.extend(check(&doc).err().map(|error| format!("{}: {error:.1500}", path.display())));
        }
    }
    assert!(failures.is_empty(), "{} of {checked} fail:\n{}", failures.len(), failures.join("\n"));
    assert!(checked > 800, "only {checked} inputs are valid");
}

#[test]
fn generated_configurations() {
    let config =
        Config { cases: 300, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() };
    let choices = proptest::collection::vec(proptest::num::u8::ANY, 1500);
    let result = TestRunner::new(config).run(&choices, |choices| {
        let doc = generate::configuration(&choices);
        assert_eq!(cib::schema::validate(&doc), Ok(()), "{}", doc.to_pretty());
        check(&doc).map_err(proptest::test_runner::TestCaseError::fail)
    });
    if let Err(error) = result {
        panic!("{error}");
    }
}
