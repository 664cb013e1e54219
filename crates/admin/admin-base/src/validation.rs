//! The values that Pacemaker accepts for cluster properties, meta attributes, defaults and operation options.
//!
//! The schema allows any text for most of them, and Pacemaker silently uses the default in place of a value that it cannot
//! read. [`Env::change`](crate::Env::change) and the crm shell therefore check each value that a change introduces.

use std::collections::HashSet;

use cib_model::nvset::{NvPair, NvSet, SetKind};
use cib_model::properties::{Kind, Property};
use cib_model::role;
use cib_model::secrets::{FREE_TEXT_ATTRIBUTES, Secrets};
use xml::{Document, Element};

use crate::report::{common, quoted_list};
use crate::values::{is_boolean, is_score};
use crate::{Report, Reports, reports};

reports! {
    pub enum ValueReport {
        NoValue { option_name: String } =
            InvalidOptionValue("'{option_name}' has no value; a value follows its name after '=', without spaces"),
        Placeholder { option_name: String } =
            InvalidOptionValue("The value of {option_name} has a placeholder in place of a secret; enter the real value"),
    }
}

/// What `crm configure show` prints for a secret. Other displays print more of the same character.
const SHOWN_PLACEHOLDER: &str = "******";
/// What Pacemaker's `crm_report` writes for a secret. A real password may contain it.
pub const REPORT_PLACEHOLDER: &str = "****";

/// The values of the operation option `on-fail`.
pub const ON_FAIL: &[&str] =
    &["block", "demote", "fence", "ignore", "restart", "restart-container", "standby", "stop"];

/// A problem with the agent, parameters or options of an object.
#[derive(Debug)]
pub struct Finding {
    pub object: String,
    pub text: String,
    pub is_error: bool,
}

/// What an option belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    Property,
    /// A meta attribute of a resource, or a resource default.
    Resource,
    /// An option of an operation, or an operation default.
    Operation,
}

impl Scope {
    /// The type of an option; `None` if Pacemaker does not use it, or takes any text.
    fn kind(self, name: &str) -> Option<Kind> {
        let kind = match self {
            Scope::Property => Property::find(name)?.kind,
            Scope::Resource => match name {
                "allow-migrate"
                | "allow-unhealthy-nodes"
                | "collocated"
                | "critical"
                | "globally-unique"
                | "interleave"
                | "is-managed"
                | "maintenance"
                | "notify"
                | "ordered"
                | "promotable"
                | "remote-allow-migrate" => Kind::Boolean,
                "migration-threshold" | "priority" | "resource-stickiness" => Kind::Score,
                "clone-max" | "clone-min" | "clone-node-max" | "master-max" | "master-node-max"
                | "promoted-max" | "promoted-node-max" => Kind::Integer,
                "failure-timeout" | "remote-connect-timeout" => Kind::Time,
                "remote-port" => Kind::Port,
                "multiple-active" => Kind::OneOf(&["block", "stop_only", "stop_start", "stop_unexpected"]),
                "requires" => Kind::OneOf(&["fencing", "nothing", "quorum", "unfencing"]),
                "target-role" => Kind::OneOf(role::ALL),
                _ => return None,
            },
            Scope::Operation => match name {
                "enabled" | "record-pending" => Kind::Boolean,
                "interval" | "start-delay" | "timeout" => Kind::Time,
                "on-fail" => Kind::OneOf(ON_FAIL),
                "role" => Kind::OneOf(role::ALL),
                _ => return None,
            },
        };
        Some(kind).filter(|kind| !matches!(kind, Kind::Text | Kind::Version))
    }

    fn of(set: NvSet<'_>) -> Option<Scope> {
        match (set.kind(), set.element().parent()?.name()) {
            (SetKind::ClusterProperties, _) => Some(Scope::Property),
            (SetKind::Meta, "op" | "op_defaults") => Some(Scope::Operation),
            (SetKind::Meta, "alert" | "recipient") => None,
            (SetKind::Meta, _) => Some(Scope::Resource),
            _ => None,
        }
    }
}

/// The error for a value that Pacemaker would not use. All but an invalid watchdog timeout can be forced, because fencing
/// depends on that one.
pub fn check(scope: Scope, name: &str, value: Option<&str>) -> Option<Report> {
    let kind = scope.kind(name)?;
    let Some(value) = value.filter(|value| !value.is_empty()) else {
        return Some(Report::forceable(ValueReport::NoValue { option_name: name.into() }));
    };
    // Pacemaker treats this as if the pair were absent, and the second word as the default of these meta attributes.
    let has_default_word = scope == Scope::Resource
        && matches!(name, "target-role" | "is-managed" | "resource-stickiness" | "allow-migrate");
    if value.eq_ignore_ascii_case("#default") || (has_default_word && value.eq_ignore_ascii_case("default")) {
        return None;
    }
    let invalid = |allowed: &str| common::invalid_value(name, value, allowed).forceable_if(true);
    let is_number = is_score(&value.trim().to_ascii_uppercase());
    let is_time = |text: &str| base::scheduler_interval_ms(text).is_some_and(|ms| ms >= 0);
    Some(match kind {
        Kind::Boolean if !is_boolean(value) => invalid(
            "a pacemaker boolean value: '0', '1', 'false', 'n', 'no', 'off', 'on', 'true', 'y', 'yes'",
        ),
        Kind::Score if matches!(value, "red" | "yellow" | "green") => return None,
        Kind::Integer | Kind::Score if !is_number => invalid("an integer or INFINITY or -INFINITY"),
        Kind::Number if !is_positive(value) => invalid("a positive integer or INFINITY"),
        Kind::Percentage if !is_percentage(value) => {
            invalid("a non-negative integer followed by '%' (e.g. 0%, 50%, 200%, ...)")
        }
        Kind::Port if !crate::check::is_port(value) => invalid("a port number (1..65535)"),
        Kind::Time if !is_time(value) => invalid("time interval (e.g. 1, 2s, 3m, 4h, PT1H2M3S, ...)"),
        // A negative value means twice the timeout of the watchdog itself.
        Kind::Watchdog if base::parse_ms(value).is_none() => {
            invalid("time interval (e.g. 1, 2s, 3m, 4h, ...)").forceable_if(false)
        }
        Kind::OneOf(allowed) if !allowed.iter().any(|word| word.eq_ignore_ascii_case(value)) => {
            let current = allowed.iter().filter(|word| !["poweroff", "Master", "Slave"].contains(word));
            invalid(&quoted_list(current)).meant(value, allowed.iter().copied())
        }
        _ => return None,
    })
}

fn is_positive(value: &str) -> bool {
    matches!(value, "INFINITY" | "+INFINITY") || crate::check::number(value).is_some_and(|number| number > 0)
}

fn is_percentage(value: &str) -> bool {
    value.strip_suffix('%').is_some_and(|n| !n.is_empty() && n.chars().all(|c| c.is_ascii_digit()))
}

/// The errors in the values of one element, if it is a set of options, an operation or a masked secret.
pub fn check_element(element: Element<'_>) -> Vec<Report> {
    if let Some(report) = check_placeholder(element, &Secrets::default()) {
        return vec![report];
    }
    if element.name() == "op" {
        return element
            .attrs()
            .filter_map(|(name, value)| check(Scope::Operation, name, Some(value)))
            .collect();
    }
    let Some((set, scope)) = NvSet::of(element).and_then(|set| Some((set, Scope::of(set)?))) else {
        return Vec::new();
    };
    // A pair without an id refers to another one, which is checked where it is defined.
    let own = set.pairs().filter(|pair| pair.id().is_some());
    own.filter_map(|pair: NvPair<'_>| check(scope, pair.name()?, pair.value())).collect()
}

/// The error for a value that was copied from a plan or from other masked output.
fn check_placeholder(element: Element<'_>, secrets: &Secrets) -> Option<Report> {
    let name = element.attr("name").unwrap_or(element.name());
    let is_placeholder = |text: &str| text.starts_with(REPORT_PLACEHOLDER) && text.bytes().all(|c| c == b'*');
    // The whole URL of a recipient is masked, after which nothing shows that it was one.
    let is_secret = || element.name() == "recipient" || secrets.has_secret_value(element);
    let is_whole = element.attr("value").is_some_and(is_placeholder) && is_secret();

    let has_masked_part = |value: &str| {
        let mut parts = base::embedded_secrets(value).into_iter();
        base::has_placeholder(name, value, SHOWN_PLACEHOLDER)
            || parts.any(|secret| value[secret].starts_with(REPORT_PLACEHOLDER))
    };
    let mut values = FREE_TEXT_ATTRIBUTES.into_iter().filter_map(|attribute| element.attr(attribute));
    let is_masked = is_whole || values.any(has_masked_part);
    is_masked.then(|| Report::forceable(ValueReport::Placeholder { option_name: name.into() }))
}

/// The errors for the masked secrets that a configuration from a file would store. They cannot be forced, because a user who
/// forces something else in the file would lose the secrets.
pub fn masked_secrets(before: &Document, after: &Document) -> Reports {
    fn all<'d>(doc: &'d Document, secrets: &Secrets) -> Vec<(String, Report)> {
        let elements = doc.root_element().child("configuration").into_iter().flat_map(Element::descendants);
        let with_path = |element: Element<'d>| {
            check_placeholder(element, secrets).map(|report| (doc.xpath_of(element.id()), report))
        };
        elements.filter_map(with_path).collect()
    }

    let secrets = Secrets::of(before);
    let known: HashSet<String> = all(before, &secrets).into_iter().map(|(path, _)| path).collect();
    let new = all(after, &secrets).into_iter().filter(|(path, _)| !known.contains(path));
    Reports(new.map(|(_, report)| report.forceable_if(false)).collect())
}

/// The errors in the values that `after` has and `before` did not have. Cluster properties are left out, because
/// `property::set` has reported them.
pub fn introduced(before: &Document, after: &Document) -> Vec<Report> {
    fn all(doc: &Document) -> impl Iterator<Item = (Option<&str>, Report)> {
        let sections = doc.root_element().child("configuration").into_iter().flat_map(Element::children);
        let elements =
            sections.filter(|section| section.name() != "crm_config").flat_map(Element::descendants);
        elements.flat_map(|element| {
            check_element(element).into_iter().map(move |found| (element.attr("id"), found))
        })
    }
    let mut found: Vec<_> = all(after).collect();
    if !found.is_empty() {
        let known: HashSet<_> = all(before).map(|(id, report)| (id, report.to_string())).collect();
        found.retain(|(id, report)| !known.contains(&(*id, report.to_string())));
    }
    found.into_iter().map(|(_, report)| report).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_placeholder_of_any_display_is_refused() {
        for (name, value, errors) in [
            ("password", "******", 1),
            ("password", base::HIDDEN_VALUE, 1),
            ("options", "password=******,vers=3.1", 1),
            ("password", "****", 1),
            ("options", "password=****,vers=3.1", 1),
            ("password", "a****b", 0),
            ("banner", "******", 0),
        ] {
            let pair = Document::parse(&format!("<nvpair id='p' name='{name}' value='{value}'/>")).unwrap();
            assert_eq!(check_element(pair.root_element()).len(), errors, "{name}={value}");
        }
    }

    /// The types are those of Pacemaker Explained.
    #[test]
    fn values_are_judged_as_pacemaker_reads_them() {
        for (scope, name, valid, invalid) in [
            (Scope::Property, "maintenance-mode", "On", "ture"),
            (Scope::Property, "stonith-timeout", "5 Minutes", "abc"),
            (Scope::Property, "no-quorum-policy", "Ignore", "ignor"),
            (Scope::Property, "stonith-watchdog-timeout", "-1", "x"),
            (Scope::Resource, "target-role", "stopped", "Stoped"),
            (Scope::Resource, "target-role", "#default", ""),
            (Scope::Resource, "resource-stickiness", "-infinity", "10o"),
            (Scope::Resource, "failure-timeout", "PT1M", "1 day"),
            (Scope::Resource, "clone-max", "2", "two"),
            (Scope::Operation, "on-fail", "FENCE", "reboot"),
        ] {
            assert_eq!(check(scope, name, Some(valid)), None, "{name}");
            assert!(
                check(scope, name, Some(invalid)).is_some() && check(scope, name, None).is_some(),
                "{name}"
            );
        }
        assert_eq!(check(Scope::Resource, "owner", None), None);
    }
}
