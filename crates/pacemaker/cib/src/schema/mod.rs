//! Validates a configuration against its schema.
//!
//! The rules are tables ([`table`]) of definitions ([`model::Definition`]): an element's required and optional attributes
//! and children, their combinations, and the permitted values ([`datatypes`]). They distinguish the 3.x and 4.0 series. A
//! CIB with an older schema is validated after [`crate::upgrade`]; one with `validate-with="none"` is not validated. Ids
//! must be unique and references must resolve. The status section is never validated.

mod check;
mod datatypes;
mod model;
mod since;
mod table;

use std::fmt;

use base::CibError;
use xml::Document;

use crate::upgrade::{self, Goal};

use model::Line;
pub use since::refuse_newer_words;

/// Maximum number of errors reported for one document.
pub const MAX_FAULTS: usize = 20;

/// A validation error.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// Path of the element.
    pub place: String,
    pub message: String,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.place, self.message)
    }
}

/// Which rules apply to a document.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Rules {
    Unchecked,
    Older,
    Of(Line),
}

/// The schema series, each with its highest minor version.
const NEWEST_OF_LINE: [(u32, u32); 5] = [(0, 9), (1, 3), (2, 10), (3, 10), (4, 0)];

fn rules_of(schema: &str) -> Option<Rules> {
    if schema == "none" {
        return Some(Rules::Unchecked);
    }
    if matches!(schema, "pacemaker-next" | "transitional-0.6") {
        return Some(Rules::Older);
    }
    let version = schema.strip_prefix("pacemaker-")?;
    let (major, minor) = version.split_once('.')?;
    let (major, minor) = (major.parse::<u32>().ok()?, minor.parse::<u32>().ok()?);
    if !NEWEST_OF_LINE.iter().any(|(line, newest)| *line == major && minor <= *newest) {
        return None;
    }
    Some(match major {
        0..=2 => Rules::Older,
        3 => Rules::Of(Line::Three),
        _ => Rules::Of(Line::Four),
    })
}

/// Whether `validate-with` may have this value.
pub fn is_known(schema: &str) -> bool {
    rules_of(schema).is_some()
}

/// Checks a document against the schema that it names.
///
/// # Errors
/// Up to [`MAX_FAULTS`] errors, in document order; dangling references come last.
pub fn validate(cib: &Document) -> Result<(), Vec<Fault>> {
    let rules = declared(cib)?;
    // Older series have their own syntax, so validate the upgraded document.
    let faults = match rules {
        Rules::Unchecked => Vec::new(),
        Rules::Older => {
            let mut today = cib.clone();
            upgrade::transform(&mut today, Goal::V3);
            check::check(&today, Line::Three, &table::CIB)
        }
        Rules::Of(line) => check::check(cib, line, &table::CIB),
    };
    if faults.is_empty() { Ok(()) } else { Err(faults) }
}

/// Validates a document against its declared schema, or else a later series: an upgrade may start from any schema that fits
/// (upstream does this before a scheduler run).
///
/// # Errors
/// The faults that [`validate`] finds.
pub fn validate_upgradable(cib: &Document) -> Result<(), Vec<Fault>> {
    let faults = match validate(cib) {
        Ok(()) => return Ok(()),
        Err(faults) => faults,
    };
    let later: &[Line] = match declared(cib)? {
        Rules::Unchecked | Rules::Of(Line::Four) => &[],
        Rules::Of(Line::Three) => &[Line::Four],
        Rules::Older => &[Line::Three, Line::Four],
    };
    if later.iter().any(|line| check::check(cib, *line, &table::CIB).is_empty()) {
        Ok(())
    } else {
        Err(faults)
    }
}

fn declared(cib: &Document) -> Result<Rules, Vec<Fault>> {
    let schema = cib.root_element().attr("validate-with").unwrap_or(base::CURRENT_SCHEMA);
    rules_of(schema).ok_or_else(|| {
        let feature_set = cib.root_element().attr("crm_feature_set").unwrap_or("unknown");
        let message = format!(
            "validate-with='{schema}' is not a supported schema (the configuration has feature set \
             {feature_set}); the newest supported schemas are pacemaker-4.0 and pacemaker-3.10"
        );
        vec![Fault { place: "/cib".into(), message }]
    })
}

/// Upgrades a document to the newest schema used for storage; older series are transformed ([`crate::upgrade`]).
///
/// # Errors
/// [`CibError::SchemaUnchanged`] if it is already current, [`CibError::TransformFailed`] if its schema is unknown,
/// [`CibError::SchemaValidation`] if the result is invalid.
pub fn upgrade(cib: &mut Document) -> Result<(), CibError> {
    let root = cib.root();
    let schema = cib.attr(root, "validate-with").unwrap_or("").to_string();
    // A document from a newer Pacemaker is left unchanged; there is no downgrade.
    if number_of(&schema) >= number_of(base::CURRENT_SCHEMA) {
        return Err(CibError::SchemaUnchanged);
    }
    if rules_of(&schema).is_none() {
        return Err(CibError::TransformFailed);
    }
    let mut upgraded = cib.clone();
    upgrade::transform(&mut upgraded, Goal::V3);
    upgraded.set_attr(root, "validate-with", base::CURRENT_SCHEMA);
    validate(&upgraded).map_err(|_| CibError::SchemaValidation)?;
    *cib = upgraded;
    Ok(())
}

/// `pacemaker-3.10` is newer than `pacemaker-3.9`.
fn number_of(schema: &str) -> Option<(u32, u32)> {
    let (major, minor) = schema.strip_prefix("pacemaker-")?.split_once('.')?;
    Some((major.parse().ok()?, minor.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(resources: &str) -> Result<(), Vec<Fault>> {
        let text = format!(
            "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config/><nodes/>\
             <resources>{resources}</resources><constraints/></configuration></cib>"
        );
        validate(&Document::parse(&text).unwrap())
    }

    #[test]
    fn errors_give_the_position() {
        let faults = check(
            "<primitive id='p' class='lsb' type='x'><operations><op id='o' name='m'/></operations></primitive>",
        );
        let faults = faults.unwrap_err();
        assert_eq!(faults.len(), 1);
        assert_eq!(
            faults[0].to_string(),
            "/cib/configuration/resources/primitive[@id='p']/operations/op[@id='o']: <op> needs the attribute 'interval'"
        );
    }

    #[test]
    fn references_may_repeat_ids_and_definitions_may_not() {
        let reference = "<primitive id='p' class='lsb' type='x'><meta_attributes id='m'/></primitive>\
            <primitive id='q' class='lsb' type='x'><meta_attributes id-ref='m'/></primitive>\
            <primitive id='r' class='lsb' type='x'><meta_attributes id-ref='m'/></primitive>";
        assert_eq!(check(reference), Ok(()));
        let faults = check(&reference.replace("id='m'", "id='n'")).unwrap_err();
        assert_eq!(faults.len(), 2);
        assert_eq!(
            faults[0].to_string(),
            "/cib/configuration/resources/primitive[@id='q']/meta_attributes: id-ref='m' refers to an id that does not exist"
        );
        let twice = check(&reference.replace("id='q'", "id='p'")).unwrap_err();
        assert_eq!(twice[0].message, "the id 'p' is used twice");
    }

    #[test]
    fn errors_list_valid_values() {
        let message = |resources: &str| check(resources).unwrap_err()[0].message.clone();
        assert_eq!(message("<primitive id='p'/>"), "<primitive> needs the attribute 'template'");
        assert_eq!(message("<group id='g'/>"), "<group> needs <primitive> inside");
        assert_eq!(message("<clone id='c'/>"), "<clone> needs <primitive> or <group> inside");
        assert_eq!(
            message("<primitive id='p' class='lsb' provider='x' type='y'/>"),
            "<primitive> has no attribute 'provider' beside class='lsb'"
        );
        assert_eq!(
            message("<primitive id='p' class='bad' type='y'/>"),
            "'bad' is not a valid value for 'class': expected one of ocf, lsb, heartbeat, stonith, service, systemd, upstart, nagios"
        );
        assert_eq!(
            message("<bundle id='b'><docker image='i'/><podman image='i'/></bundle>"),
            "<bundle> may have only one <docker>, <podman> or <rkt> inside"
        );
        assert_eq!(
            message("<primitive id='p' class='lsb' type='y'>text</primitive>"),
            "text is not expected in <primitive>"
        );
    }

    #[test]
    fn no_attribute_and_no_child_belongs_to_two_groups() {
        let mut seen = Vec::new();
        let mut next = vec![&table::CIB];
        while let Some(definition) = next.pop() {
            if seen.iter().any(|it| std::ptr::eq(*it, definition)) {
                continue;
            }
            seen.push(definition);
            let mut owner = std::collections::HashMap::new();
            for (group, shapes) in definition.groups.iter().enumerate() {
                let shapes = shapes.iter();
                let names =
                    shapes.clone().flat_map(|shape| shape.attributes).map(|it| format!("@{}", it.name));
                let inner = || shapes.clone().flat_map(|shape| shape.parts).flat_map(|part| part.elements);
                next.extend(inner());
                for name in names.chain(inner().map(|it| it.name.to_string())) {
                    assert_eq!(
                        *owner.entry(name.clone()).or_insert(group),
                        group,
                        "{}: {name}",
                        definition.name
                    );
                }
            }
        }
        assert!(seen.len() > 70, "{} definitions", seen.len());
    }

    /// Every configuration in the shared suite that declares a 3.x schema passes validation.
    #[test]
    fn shared_configurations_conform() {
        let Some(dir) = test_support::upstream_data(test_support::SCHEDULER_SUITE) else { return };
        let files = std::fs::read_dir(dir.join("xml")).unwrap();
        let mut wrong = Vec::new();
        for file in files {
            let path = file.unwrap().path();
            let Ok(cib) = Document::parse(&std::fs::read_to_string(&path).unwrap()) else { continue };
            if let Err(faults) = validate(&cib) {
                wrong.push(format!("{}: {}", path.display(), faults[0]));
            }
        }
        assert!(wrong.is_empty(), "{} files:\n{}", wrong.len(), wrong.join("\n"));
    }

    #[test]
    fn a_newer_configuration_is_not_made_older() {
        for (schema, expected) in [
            ("pacemaker-4.0", Err(CibError::SchemaUnchanged)),
            ("pacemaker-3.10", Err(CibError::SchemaUnchanged)),
            (base::CURRENT_SCHEMA, Err(CibError::SchemaUnchanged)),
            ("pacemaker-3.8", Ok(())),
            ("rubbish", Err(CibError::TransformFailed)),
        ] {
            let mut cib = crate::empty_cib();
            let root = cib.root();
            cib.set_attr(root, "validate-with", schema);
            assert_eq!(upgrade(&mut cib), expected, "{schema}");
            let after = if expected.is_ok() { base::CURRENT_SCHEMA } else { schema };
            assert_eq!(cib.attr(root, "validate-with"), Some(after));
        }
    }
}
