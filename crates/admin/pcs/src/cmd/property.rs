//! `pcs property`: options of the cluster as a whole.

use std::collections::BTreeSet;

use admin::export::{Json, sets};
use admin::report::quoted_list;
use admin::rule::Dates;
use admin::values::{is_boolean, seconds};
use admin::{Report, Reports, export};
use cib_model::find::section;
use cib_model::{id, nvset};
use pacemaker_client::properties::{Kind, PROPERTIES, Property, Use};
use xml::{Document, Element, NodeId};

use super::{puppet, sbd};
use crate::context::Context;
use crate::format::Format;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words;

pub const COMMANDS: &[Command] = &[
    CONFIG,
    Command {
        path: "property defaults",
        synopsis: "[<property>...] [--full]",
        about: "Show what counts for properties that are not set.",
        options: &["--full"],
        run: defaults,
    },
    Command {
        path: "property describe",
        synopsis: "[<property>...] [--output-format text|json] [--full]",
        about: "Say what properties are for, what values they take, and what counts when they are not set. With --full \
                also those for experts.",
        options: &["--full", "--output-format"],
        run: describe,
    },
    Command {
        path: "property get_cluster_properties_definition",
        synopsis: "",
        about: "Older spelling of 'pcs property describe --output-format=json'.",
        options: &[],
        run: definition,
    },
    Command {
        path: "property set",
        synopsis: "<property>=[<value>] ... [--force]",
        about: "Set properties. An empty value takes the property out of the configuration. \
                Unknown properties and values need --force.",
        options: &["-f", "--force"],
        run: set,
    },
    Command {
        path: "property unset",
        synopsis: "<property> ... [--force]",
        about: "Take properties out of the configuration.",
        options: &["-f", "--force"],
        run: unset,
    },
    CONFIG.formerly("property list"),
    CONFIG.formerly("property show"),
];

const CONFIG: Command = Command {
    path: "property config",
    synopsis: "[<property>... | --all | --defaults | --output-format=text|cmd|json]",
    about: "Show the properties that are set. With --all, show also those at their default \
            value; with --defaults, show the default values only.",
    options: &["-f", "--all", "--defaults", "--output-format"],
    run: config,
};

/// The set that holds the properties.
const SET: &str = "cib-bootstrap-options";

const EXCLUSIVE: [&str; 3] = ["--all", "--defaults", "--output-format"];

fn config(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let given: Vec<&str> = EXCLUSIVE.into_iter().filter(|name| context.options.has(name)).collect();
    if !words.is_empty() && !given.is_empty() {
        let list = quoted_list(EXCLUSIVE);
        return Err(Failure::usage(format!("cannot specify properties when using {list}")));
    }
    if given.len() > 1 {
        return Err(Failure::usage(format!("Only one of {} can be used", quoted_list(given))));
    }
    let format = Format::of(context)?;
    if context.options.has("--defaults") {
        context.deprecated(
            "Option --defaults is deprecated and will be removed. Please use command 'pcs property defaults' instead.",
        );
        return defaults(context, words);
    }
    let doc = context.load()?;
    let set = first_set(&doc);
    let shown = match format {
        Format::Text if !words.is_empty() || context.options.has("--all") => {
            with_defaults(set, words).join("\n")
        }
        Format::Text if puppet::reads(context) => puppet::properties(set).join("\n"),
        Format::Text => lines(&doc).join("\n"),
        Format::Json => Json::map([("nvsets", Json::list(set.map(sets::json)))]).to_string(),
        Format::Cmd => {
            let pairs = set.map(nvset::in_order).unwrap_or_default().into_iter();
            let is_own = |(name, _): &(&str, &str)| !Property::find(name).is_some_and(Property::is_read_only);
            let options: Vec<String> =
                pairs.filter(is_own).map(|pair| format!("  {}", export::pairs([pair]))).collect();
            let head = ["pcs property set --force --".to_string()];
            if options.is_empty() { String::new() } else { export::command(&[&head[..], &options].concat()) }
        }
    };
    if !shown.is_empty() {
        context.output(shown);
    }
    Ok(())
}

fn defaults(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let missing: Vec<&String> =
        words.iter().filter(|word| !known_defaults().any(|property| property.name == *word)).collect();
    if !missing.is_empty() {
        let noun = if missing.len() == 1 { "property" } else { "properties" };
        return Err(Failure::usage(format!("No default value for {noun}: {}", quoted_list(missing))));
    }
    let with_advanced = context.options.has("--full") || context.options.has("--defaults");
    let is_wanted = |property: &&Property| match words {
        [] => with_advanced || !property.is_advanced(),
        _ => words.iter().any(|word| word == property.name),
    };
    let wanted = known_defaults().filter(is_wanted);
    let lines: Vec<String> = wanted.map(|property| sets::show(property.name, property.default)).collect();
    context.lines(&lines);
    Ok(())
}

fn known_defaults() -> impl Iterator<Item = &'static Property> {
    PROPERTIES.iter().filter(|property| !property.default.is_empty() && !property.is_hidden())
}

/// Properties as people read about them.
fn described(property: &Property) -> Vec<String> {
    let mut head = property.name.to_string();
    match (property.whose, property.today()) {
        (_, Some(today)) => head.push_str(&format!(" (deprecated by {today})")),
        (Use::Deprecated, None) => head.push_str(" (deprecated)"),
        _ => {}
    }
    if property.is_advanced() {
        head.push_str(" (advanced use only)");
    }
    let values = match property.choices() {
        Some(choices) => format!("  Allowed values: {}", quoted_list(choices)),
        None => format!("  Type: {}", property.kind_name()),
    };
    let mut lines = vec![head, format!("  Description: {}", property.about), values];
    if !property.default.is_empty() {
        lines.push(format!("  Default: {}", property.default));
    }
    lines
}

fn describe(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let format = Format::of(context)?;
    if format == Format::Cmd {
        return Err(Failure::usage(
            "Unsupported value 'cmd' for option '--output-format', use 'json', 'text'",
        ));
    }
    if format == Format::Json {
        if !words.is_empty() {
            return Err(Failure::usage("property filtering is not supported with --output-format=json"));
        }
        let all = PROPERTIES.iter().filter(|property| !property.is_hidden());
        let read_only = all.clone().filter(|property| property.is_read_only());
        let shown = Json::map([
            ("properties_metadata", Json::list(all.map(metadata))),
            ("readonly_properties", Json::list(read_only.map(|property| property.name.into()))),
        ]);
        context.output(shown.to_string());
        return Ok(());
    }
    let is_known = |word: &&String| Property::find(word).is_some_and(|property| !property.is_hidden());
    let missing: Vec<&String> = words.iter().filter(|word| !is_known(word)).collect();
    if !missing.is_empty() {
        let noun = if missing.len() == 1 { "property" } else { "properties" };
        return Err(Failure::usage(format!("No description for {noun}: {}", quoted_list(missing))));
    }
    let is_wanted = |property: &&Property| match words {
        [] => context.options.has("--full") || !property.is_advanced(),
        _ => words.iter().any(|word| word == property.name),
    };
    let wanted = PROPERTIES.iter().filter(|property| !property.is_hidden()).filter(is_wanted);
    let lines: Vec<String> = wanted.flat_map(described).collect();
    context.lines(&lines);
    Ok(())
}

/// A property for programs.
fn metadata(property: &Property) -> Json {
    let today = property.today();
    Json::map([
        ("name", property.name.into()),
        ("shortdesc", property.about.into()),
        ("longdesc", property.about.into()),
        ("type", property.kind_name().into()),
        ("default", Some(property.default).filter(|text| !text.is_empty()).into()),
        (
            "enum_values",
            property.choices().map_or(Json::Null, |all| Json::list(all.into_iter().map(Json::from))),
        ),
        ("required", Json::Bool(false)),
        ("advanced", Json::Bool(property.is_advanced())),
        ("deprecated", Json::Bool(today.is_some() || property.whose == Use::Deprecated)),
        ("deprecated_by", Json::list(today.into_iter().map(Json::from))),
        ("deprecated_desc", Json::Null),
        ("unique_group", Json::Null),
        ("reloadable", Json::Bool(false)),
    ])
}

fn definition(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let entry = |property: &Property| {
        let mut kind = property.kind_name();
        if kind == "select" {
            kind = "enum";
        }
        let mut members = vec![
            ("name".to_string(), Json::from(property.name)),
            ("shortdesc".to_string(), property.about.into()),
            ("longdesc".to_string(), property.about.into()),
            ("type".to_string(), kind.into()),
            ("default".to_string(), property.default.into()),
            ("advanced".to_string(), Json::Bool(property.is_advanced())),
            ("readable_name".to_string(), property.name.into()),
            ("source".to_string(), "cluster-options".into()),
        ];
        members.extend(
            property.choices().map(|all| ("enum".to_string(), Json::list(all.into_iter().map(Json::from)))),
        );
        (property.name.to_string(), Json::map(members))
    };
    let all = PROPERTIES.iter().filter(|property| !property.is_hidden());
    context.output(Json::map(all.map(entry)).to_string());
    Ok(())
}

fn first_set(doc: &Document) -> Option<Element<'_>> {
    doc.root_element().path(&["configuration", "crm_config"])?.child("cluster_property_set")
}

/// The properties that are set.
pub fn lines(doc: &Document) -> Vec<String> {
    first_set(doc)
        .map(|set| sets::lines(set, "Cluster Properties", false, None, Dates::AsWritten))
        .unwrap_or_default()
}

/// Properties with their values or their defaults: all, or those of these names.
fn with_defaults(set: Option<Element<'_>>, wanted: &[String]) -> Vec<String> {
    let own = set.map(nvset::in_order).unwrap_or_default();
    let mut all: Vec<(&str, String)> =
        own.iter().map(|(name, value)| (*name, sets::show(name, value))).collect();
    let open = known_defaults().filter(|property| !own.iter().any(|(known, _)| *known == property.name));
    all.extend(open.map(|property| {
        (property.name, format!("{} (default)", sets::show(property.name, property.default)))
    }));
    all.retain(|(name, _)| wanted.is_empty() || wanted.iter().any(|word| word == name));
    all.sort();
    let id = set.and_then(|set| set.attr("id")).map(|id| format!(" {id}")).unwrap_or_default();
    let head = [format!("Cluster Properties:{id}")];
    head.into_iter().chain(all.into_iter().map(|(_, line)| format!("  {line}"))).collect()
}

/// The set to change: the first, or a new one.
fn property_set(doc: &mut Document) -> Result<NodeId, Failure> {
    let config = section(doc, "crm_config");
    if let Some(set) = doc.child(config, "cluster_property_set") {
        return Ok(set);
    }
    if id::exists(doc, SET) {
        return Err(Failure::issue(Report::new(format!(
            "Cannot create default cluster_property_set element, ID '{SET}' already exists. Find \
             elements with the ID and remove them from cluster configuration."
        ))));
    }
    Ok(doc.append_with(config, "cluster_property_set", &[("id", SET)]))
}

fn set(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    let pairs = words::pairs(words)?;
    let list: Vec<(&str, &str)> = pairs.iter().collect();
    apply(context, &list)
}

fn unset(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    if !context.force() {
        words::unique(words)?;
    }
    let names: BTreeSet<&str> = words.iter().map(String::as_str).collect();
    let list: Vec<(&str, &str)> = names.into_iter().map(|n| (n, "")).collect();
    apply(context, &list)
}

pub(super) fn apply(context: &mut Context<'_>, pairs: &[(&str, &str)]) -> Outcome {
    context.change(|context, doc| {
        let set = property_set(doc)?;
        let set_id = doc.attr(set, "id").unwrap_or(SET).to_string();
        let present = nvset::pairs(doc.element(set));
        let mut issues = check(pairs, &present, &set_id);
        let is_changed = |name: &str, value: &str| !value.is_empty() || present.iter().any(|(known, _)| known == name);
        let is_time = |name: &str| Property::find(name).is_some_and(|found| matches!(found.kind, Kind::Watchdog));
        let times = pairs.iter().filter(|(name, value)| is_time(name) && is_changed(name, value));
        issues.0.extend(times.filter_map(|(_, value)| against_sbd(context, value)));
        // Which of the names is used makes no difference to the nodes.
        let switches = pairs.iter().filter(|(name, _)| matches!(*name, "fencing-enabled" | "stonith-enabled"));
        for (name, value) in switches.filter(|(_, value)| is_boolean(value) && !base::is_true(value)) {
            issues.push(Report::warning(format!(
                "Setting property {name} to {value} leaves the cluster with no enabled means to fence nodes, resulting in \
                 the cluster not being able to recover from certain failure conditions"
            )));
        }
        if pairs.iter().any(|(name, _)| *name == "cluster-name") {
            issues.push(Report::new("This command cannot be used for renaming a cluster, use 'pcs cluster rename'"));
        }
        context.settle(issues)?;
        pairs.iter().for_each(|(name, value)| nvset::set_brief_pair(doc, set, name, value));
        Ok(())
    })
}

/// What SBD has against a time for the watchdog. A negative one stands for a time that is long enough.
fn against_sbd(context: &Context<'_>, value: &str) -> Option<Report> {
    let is_negative = value.strip_prefix('-').and_then(seconds).is_some_and(|seconds| seconds > 0);
    let long_enough = u32::MAX.to_string();
    sbd::local::against_watchdog_timeout(context, if is_negative { &long_enough } else { value })
}

fn check(pairs: &[(&str, &str)], present: &[(String, String)], set_id: &str) -> Reports {
    let changeable =
        pairs.iter().filter_map(|(name, _)| Property::find(name)).filter(|found| !found.is_read_only());
    let mut issues = Reports(changeable.filter_map(deprecated).collect());
    let absent: Vec<&str> = pairs
        .iter()
        .filter(|(name, value)| value.is_empty() && !present.iter().any(|(n, _)| n == name))
        .map(|(name, _)| *name)
        .collect();
    if !absent.is_empty() {
        let (noun, they) = match absent.len() {
            1 => ("property", "it is"),
            _ => ("properties", "they are"),
        };
        let list = quoted_list(&absent);
        let text = format!("Cannot remove {noun} {list}, {they} not present in property set '{set_id}'");
        let first = absent.first().copied().unwrap_or_default();
        issues.push(Report::forceable(text).meant(first, present.iter().map(|(n, _)| n.as_str())));
    }
    let (mut unknown, mut banned): (Vec<&str>, Vec<&str>) = (Vec::new(), Vec::new());
    for (name, value) in pairs {
        match Property::find(name) {
            Some(property) if property.is_read_only() => banned.push(name),
            None if !value.is_empty() => unknown.push(name),
            _ => {}
        }
    }
    issues.0.extend(invalid(&unknown));
    issues.0.extend(invalid(&banned).map(|issue| Report { forceable: false, ..issue }));
    for (name, value) in pairs.iter().filter(|(_, value)| !value.is_empty()) {
        if let Some(property) = Property::find(name).filter(|property| !property.is_read_only()) {
            issues.0.extend(check_value(name, value, property));
        }
    }
    issues
}

fn invalid(names: &[&str]) -> Option<Report> {
    let settable = PROPERTIES.iter().filter(|property| !property.is_read_only() && !property.is_hidden());
    admin::report::common::invalid_options(names, settable.map(|property| property.name), "cluster property")
}

fn deprecated(property: &Property) -> Option<Report> {
    let hint = match (property.whose, property.today()) {
        (_, Some(today)) => format!(", use '{today}' instead"),
        (Use::Deprecated, None) => String::new(),
        _ => return None,
    };
    Some(Report::warning(format!(
        "cluster property option '{}' is deprecated and might be removed in a future release, therefore it should not \
         be used{hint}",
        property.name
    )))
}

fn check_value(name: &str, value: &str, property: &Property) -> Option<Report> {
    let wrong =
        |hint: &str| Some(Report::forceable(format!("'{value}' is not a valid {name} value, use {hint}")));
    let interval = "time interval (e.g. 1, 2s, 3m, 4h, ...)";
    match property.kind {
        Kind::Boolean if !is_boolean(value) => {
            wrong("a pacemaker boolean value: '0', '1', 'false', 'n', 'no', 'off', 'on', 'true', 'y', 'yes'")
        }
        Kind::Integer | Kind::Score if !admin::values::is_score(value) => {
            wrong("an integer or INFINITY or -INFINITY")
        }
        Kind::Number if !is_positive(value) => wrong("a positive integer or INFINITY"),
        Kind::Percentage if !is_percentage(value) => {
            wrong("a non-negative integer followed by '%' (e.g. 0%, 50%, 200%, ...)")
        }
        Kind::Time if seconds(value).is_none() && !is_duration(value) => {
            wrong("time interval (e.g. 1, 2s, 3m, 4h, PT1H2M3S, ...)")
        }
        // Negative values mean twice the watchdog's own time.
        Kind::Watchdog if seconds(value.strip_prefix('-').unwrap_or(value)).is_none() => {
            wrong(interval).map(|issue| Report { forceable: false, ..issue })
        }
        Kind::OneOf(allowed) if !allowed.contains(&value) => {
            wrong(&quoted_list(property.choices().unwrap_or_default()))
                .map(|issue| issue.meant(value, allowed.iter().copied()))
        }
        _ => None,
    }
}

fn is_positive(value: &str) -> bool {
    matches!(value, "INFINITY" | "+INFINITY") || admin::check::number(value).is_some_and(|number| number > 0)
}

fn is_duration(value: &str) -> bool {
    value.starts_with('P') && base::parse_interval_ms(value).is_some()
}

fn is_percentage(value: &str) -> bool {
    value.strip_suffix('%').is_some_and(|n| !n.is_empty() && n.chars().all(|c| c.is_ascii_digit()))
}

/// Value of one property as configured.
pub fn value<'a>(doc: &'a Document, name: &str) -> Option<&'a str> {
    doc.root_element()
        .path(&["configuration", "crm_config"])?
        .children()
        .filter(|e: &Element<'_>| e.name() == "cluster_property_set")
        .flat_map(Element::children)
        .find(|p| p.name() == "nvpair" && p.attr("name") == Some(name))
        .and_then(|p| p.attr("value"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, run};

    #[test]
    fn set_change_and_remove() {
        let (doc, _) = run(&cib(""), "property set stonith-enabled=false no-quorum-policy=ignore").unwrap();
        assert_eq!(value(&doc, "stonith-enabled"), Some("false"));
        let (doc, _) = run(&doc, "property set stonith-enabled=").unwrap();
        assert_eq!(value(&doc, "stonith-enabled"), None);
        assert_eq!(value(&doc, "no-quorum-policy"), Some("ignore"));
    }

    #[test]
    fn wrong_names_and_values_change_nothing() {
        for line in [
            "property set stonith-enabeld=false",
            "property set stonith-enabled=maybe",
            "property set batch-limit=abc",
            "property set cluster-delay=1x",
            "property set have-watchdog=true --force",
            "property set cluster-ipc-limit=0",
            "property unset nope",
            "property set no-quorum-policy=perhaps",
        ] {
            assert!(matches!(run(&cib(""), line), Err(Failure::Issues(_))), "{line}");
        }
    }

    #[test]
    fn a_property_that_is_there_twice_goes_altogether() {
        let pair = |id: &str| format!("<nvpair id='{id}' name='maintenance-mode' value='true'/>");
        let set = format!("options\">{}{}</cluster_property_set>", pair("a"), pair("b"));
        let doc = Document::parse(&cib("").to_text().replace("options\"/>", &set)).unwrap();
        assert_eq!(value(&doc, "maintenance-mode"), Some("true"));
        let (doc, _) = run(&doc, "property unset maintenance-mode").unwrap();
        assert_eq!(value(&doc, "maintenance-mode"), None);
    }

    #[test]
    fn only_a_no_switches_fencing_off() {
        let warns = |value: &str| {
            let (_, said) = run(&cib(""), &format!("property set fencing-enabled={value} --force")).unwrap();
            format!("{said:?}").contains("no enabled means to fence")
        };
        assert!(warns("off") && !warns("maybe"));
    }

    #[test]
    fn a_negative_time_for_the_watchdog_needs_sbd_as_any_other_does() {
        let refusal =
            |time: &str| run(&cib(""), &format!("property set fencing-watchdog-timeout={time}")).err();
        assert_eq!(refusal("-1"), refusal("1h"));
    }
}
