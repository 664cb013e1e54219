//! Constraints.

use xml::Document;

use super::words::{Parsed, Words, labelled_score, one_of, score};
use super::{Notation, ROLES, resource_sets, rules, set};
use crate::Problem;

const ACTIONS: &[&str] = &["start", "stop", "promote", "demote"];
const ORDER_KINDS: &[&str] = &["Mandatory", "Optional", "Serialize"];
const DISCOVERY: &[&str] = &["always", "never", "exclusive"];
const LOSS_POLICIES: &[&str] = &["stop", "demote", "fence", "freeze"];

/// The word that makes a set of so few resources that they would otherwise be a plain constraint.
pub(crate) const EXPLICIT_SET: &str = "_rsc_set_";

/// How a kind of constraint lists its resources.
pub(super) struct Grammar {
    /// The attributes for the resources of a constraint without sets.
    plain: &'static [&'static str],
    /// The attribute that follows a resource after a colon, and its values.
    pub suffix: (&'static str, &'static [&'static str]),
    /// The constraint's own options, which end the list.
    options: &'static [&'static str],
}

const LOCATION: Grammar = Grammar { plain: &[], suffix: ("role", ROLES), options: &[] };
const COLOCATION: Grammar = Grammar {
    plain: &["rsc", "with-rsc"],
    suffix: ("role", ROLES),
    options: &["node-attribute", "influence"],
};
const ORDER: Grammar =
    Grammar { plain: &["first", "then"], suffix: ("action", ACTIONS), options: &["symmetrical"] };
const TICKET: Grammar = Grammar { plain: &["rsc"], suffix: ("role", ROLES), options: &["loss-policy"] };

/// `<id> {<resource> | /<pattern>/ | { <sets> }} [role=<role>] [resource-discovery=<mode>] {<score>: <node> | rule ...}`
pub(super) fn location(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    fn options(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
        while let Some((name, value)) =
            words.option_of(&["role", "$role", "resource-discovery", "$resource-discovery"])
        {
            let name = name.trim_start_matches('$');
            set(xml, name, words.valid_choice(value, if name == "role" { ROLES } else { DISCOVERY })?);
        }
        Ok(())
    }
    set(xml, "id", words.id()?);
    if let Some(pattern) = words.take(|word| word.strip_prefix('/')?.strip_suffix('/')) {
        set(xml, "rsc-pattern", pattern);
    } else if words.eat("{") {
        resources(words, xml, &LOCATION)?;
        words.require("'}'", |word| (word == "}").then_some(()))?;
    } else {
        set(xml, "rsc", words.reference("a resource, /<pattern>/ or { <resources> }")?);
    }
    options(words, xml)?;
    if words.peek().is_some_and(|word| word.eq_ignore_ascii_case("rule")) {
        return rules::rules(words, xml, xml.root());
    }
    set(xml, "score", &words.require("'<score>: <node>' or a rule", labelled_score)?);
    set(
        xml,
        "node",
        words.require("a node", |word| (!word.is_empty() && !word.contains('=')).then_some(word))?,
    );
    options(words, xml)
}

/// `<id> <score>: <resources> [node-attribute=<name>]`
pub(super) fn colocation(words: &mut Words<'_>, xml: &mut Document) -> Parsed<Notation> {
    set(xml, "id", words.id()?);
    set(xml, "score", &words.require("a score such as inf: or 100:", labelled_score)?);
    let notation = resources(words, xml, &COLOCATION)?;
    while let Some((name, value)) = words.option_of(COLOCATION.options) {
        set(xml, name, value);
    }
    Ok(notation)
}

/// `<id> [<kind>:] <resources> [symmetrical=<boolean>]`
pub(super) fn order(words: &mut Words<'_>, xml: &mut Document) -> Parsed<Notation> {
    set(xml, "id", words.id()?);
    if let Some(label) = words.take(|word| word.strip_suffix(':')) {
        // Orders once had scores.
        let kind = match score(label).as_deref() {
            Some("0") => "Optional",
            Some(_) => "Mandatory",
            None => words.valid_choice(label, ORDER_KINDS)?,
        };
        set(xml, "kind", kind);
    }
    let notation = resources(words, xml, &ORDER)?;
    if let Some(value) = words.option("symmetrical") {
        set(xml, "symmetrical", &words.valid_boolean(value)?.to_string());
    }
    Ok(notation)
}

/// `<id> <ticket>: <resources> [loss-policy=<policy>]`
pub(super) fn ticket(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    set(xml, "id", words.id()?);
    set(
        xml,
        "ticket",
        words.require("<ticket>:", |word| word.strip_suffix(':').filter(|name| !name.is_empty()))?,
    );
    resources(words, xml, &TICKET)?;
    if let Some(value) = words.option("loss-policy") {
        set(xml, "loss-policy", words.valid_choice(value, LOSS_POLICIES)?);
    }
    Ok(())
}

/// Parses the resources of a constraint, as attributes if they are few enough and otherwise as sets.
fn resources(words: &mut Words<'_>, xml: &mut Document, grammar: &Grammar) -> Parsed<Notation> {
    let ends = |word: &str| {
        word == "}" || word.split_once('=').is_some_and(|(name, _)| one_of(name, grammar.options).is_some())
    };
    let listed = words.rest().iter().take_while(|word| !ends(word));
    let is_plain =
        listed.clone().all(|word| word != EXPLICIT_SET && !word.contains(['(', ')', '[', ']', '=']));
    let count = listed.count();
    if is_plain && count == grammar.plain.len() && count > 0 {
        for name in grammar.plain {
            let word = words.any("a resource")?;
            let (id, suffix) = member(words, word, grammar)?;
            set(xml, name, id);
            suffix.iter().for_each(|value| set(xml, &format!("{name}-{}", grammar.suffix.0), value));
        }
        return Ok(Notation::Words);
    }
    resource_sets::append(words, count, grammar, xml)?;
    if xml.child(xml.root(), "resource_set").is_none() {
        return Err(words.error(Problem::Expected("a resource")));
    }
    Ok(if is_plain && count == 1 { Notation::LoneResource } else { Notation::Words })
}

/// Splits `<resource>[:<role or action>]`, which is part of the previous word.
pub(super) fn member<'w>(
    words: &Words<'w>,
    text: &'w str,
    grammar: &Grammar,
) -> Parsed<(&'w str, Option<&'static str>)> {
    match text.split_once(':') {
        Some((id, suffix)) => Ok((words.valid_id(id)?, Some(words.valid_choice(suffix, grammar.suffix.1)?))),
        None => Ok((words.valid_id(text)?, None)),
    }
}
