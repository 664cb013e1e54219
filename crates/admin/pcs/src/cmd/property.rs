//! `pcs property`.

use std::collections::{BTreeMap, BTreeSet};

use admin::export::{self, sets};
use admin::property;
use admin::report::quoted_list;
use admin::rule::Dates;
use cib_model::properties::{Property, Use, first_set};
use cib_model::{Pairs, nvset};
use xml::{Document, Element};

use super::text_v011;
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
        about: "Show the default values of properties.",
        options: &["--full"],
        run: defaults,
    },
    Command {
        path: "property describe",
        synopsis: "[<property>...] [--output-format text|json] [--full]",
        about: "Show the description, allowed values and default of properties. --full includes advanced properties.",
        options: &["--full", "--output-format"],
        run: describe,
    },
    Command {
        path: "property get_cluster_properties_definition",
        synopsis: "",
        about: "Deprecated alias of 'pcs property describe --output-format=json'.",
        options: &[],
        run: definition,
    },
    Command {
        path: "property set",
        synopsis: "<property>=[<value>] ... [--force]",
        about: "Set properties. An empty value removes a property. Unknown properties and values require --force.",
        options: &["-f", "--force"],
        run: set,
    },
    Command {
        path: "property unset",
        synopsis: "<property> ... [--force]",
        about: "Remove properties from the configuration.",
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
    if format == Format::Text && context.is_v011() {
        return config_v011(context, words);
    }
    if context.options.has("--defaults") {
        context.deprecated("Option --defaults is deprecated. Run 'pcs property defaults'.");
        return defaults(context, words);
    }
    let doc = context.load()?;
    let set = first_set(&doc);
    let shown = match format {
        Format::Text if !words.is_empty() || context.options.has("--all") => {
            with_defaults(set, words).join("\n")
        }
        Format::Text => lines(&doc).join("\n"),
        Format::Json => export::json_line(&property::config(&doc)),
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

fn config_v011(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let only_defaults = context.options.has("--defaults");
    let mut shown = BTreeMap::new();
    if only_defaults || context.options.has("--all") || !words.is_empty() {
        shown.extend(known_defaults().map(|property| (property.name, property.default)));
    }

    let doc = if only_defaults { None } else { Some(context.load()?) };
    shown.extend(doc.iter().flat_map(text_v011::configured_properties));
    shown.retain(|name, _| words.is_empty() || words.iter().any(|word| word == name));
    context.lines(&text_v011::properties(&shown));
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
    property::visible().filter(|property| !property.default.is_empty())
}

/// The description of a property.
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
        context.output(export::json_line(&property::metadata()));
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
    let wanted = property::visible().filter(is_wanted);
    let lines: Vec<String> = wanted.flat_map(described).collect();
    context.lines(&lines);
    Ok(())
}

fn definition(context: &mut Context<'_>, _: &[String]) -> Outcome {
    context.output(export::json_line(&property::definitions()));
    Ok(())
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

fn set(context: &mut Context<'_>, words: &[String]) -> Outcome {
    Ok(property::set(&mut context.env(), &words::pairs(words::required(words)?)?)?)
}

fn unset(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    if !context.force() {
        words::unique(words)?;
    }
    let names: BTreeSet<&str> = words.iter().map(String::as_str).collect();
    let pairs = Pairs(names.into_iter().map(|name| (name.to_string(), String::new())).collect());
    Ok(property::set(&mut context.env(), &pairs)?)
}

#[cfg(test)]
mod tests {
    use cib_model::properties::configured as value;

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
    fn all_copies_of_a_property_are_removed() {
        let pair = |id: &str| format!("<nvpair id='{id}' name='maintenance-mode' value='true'/>");
        let set = format!("options\">{}{}</cluster_property_set>", pair("a"), pair("b"));
        let doc = Document::parse(&cib("").to_text().replace("options\"/>", &set)).unwrap();
        assert_eq!(value(&doc, "maintenance-mode"), Some("true"));
        let (doc, _) = run(&doc, "property unset maintenance-mode").unwrap();
        assert_eq!(value(&doc, "maintenance-mode"), None);
    }

    #[test]
    fn only_a_false_value_disables_fencing() {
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

    #[test]
    fn either_name_of_a_renamed_property_changes_both() {
        let both = |doc: &Document| {
            ["fencing-enabled", "stonith-enabled"].map(|name| value(doc, name).map(String::from))
        };
        let (doc, _) = run(&cib(""), "property set fencing-enabled=false").unwrap();
        assert_eq!(both(&doc), [Some("false".into()), None]);
        let (doc, _) = run(&doc, "property set stonith-enabled=true").unwrap();
        assert_eq!(both(&doc), [Some("true".into()), Some("true".into())]);
        let (doc, _) = run(&doc, "property unset fencing-enabled").unwrap();
        assert_eq!(both(&doc), [None, None]);
    }
}
