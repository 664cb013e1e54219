//! `pcs resource defaults`, `pcs resource op defaults`: values for what resources leave open.

use admin::check::{Check, Force};
use admin::export::{Json, sets};
use admin::model::schema;
use admin::rule::{Allowed, Dates};
use admin::{Report, Reports, export, rule};
use cib_model::find::section;
use cib_model::{Pairs, id, nvset};
use xml::{Document, Element};

use super::puppet;
use crate::context::Context;
use crate::format::Format;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words;
use crate::words::{groups, joined};

const OPTIONS: &[&str] = &["-f", "--force", "--full", "--all", "--no-expire-check", "--output-format"];

/// What a set has besides its values and its rule.
const SET_OPTIONS: &[&str] = &["id", "score"];

pub const COMMANDS: &[Command] = &[
    Command {
        path: "resource defaults config",
        synopsis: "[--all | --no-expire-check] [--full] [--output-format=text|cmd|json]",
        about: "Show default values of resource meta attributes.",
        options: OPTIONS,
        run: |c, w| config(c, w, "rsc_defaults"),
    },
    Command {
        path: "resource defaults",
        synopsis: "<name>=<value>...",
        about: "Older spelling of 'pcs resource defaults update'.",
        options: OPTIONS,
        run: |c, w| older(c, w, "rsc_defaults", "pcs resource defaults update"),
    },
    Command {
        path: "resource defaults update",
        synopsis: "<name>=<value>...",
        about: "Set default values for resources; an empty value removes one.",
        options: OPTIONS,
        run: |c, w| update(c, w, "rsc_defaults"),
    },
    Command {
        path: "resource defaults set create",
        synopsis: "[<set options>] [meta [<name>=<value>]...] [rule [<expression>]]",
        about: "Add a set of default values, which may depend on a rule.",
        options: OPTIONS,
        run: |c, w| create(c, w, "rsc_defaults"),
    },
    Command {
        path: "resource defaults set delete",
        synopsis: "[<set id>]...",
        about: "Remove sets of default values.",
        options: OPTIONS,
        run: |c, w| delete(c, w, "rsc_defaults"),
    },
    Command {
        path: "resource defaults set remove",
        synopsis: "[<set id>]...",
        about: "Same as 'pcs resource defaults set delete'.",
        options: OPTIONS,
        run: |c, w| delete(c, w, "rsc_defaults"),
    },
    Command {
        path: "resource defaults set update",
        synopsis: "<set id> [meta [<name>=<value>]...]",
        about: "Change default values in a set; an empty value removes one.",
        options: OPTIONS,
        run: |c, w| update_set(c, w, "rsc_defaults"),
    },
    Command {
        path: "resource op defaults config",
        synopsis: "[--all | --no-expire-check] [--full] [--output-format=text|cmd|json]",
        about: "Show default values of operations.",
        options: OPTIONS,
        run: |c, w| config(c, w, "op_defaults"),
    },
    Command {
        path: "resource op defaults",
        synopsis: "<name>=<value>...",
        about: "Older spelling of 'pcs resource op defaults update'.",
        options: OPTIONS,
        run: |c, w| older(c, w, "op_defaults", "pcs resource op defaults update"),
    },
    Command {
        path: "resource op defaults update",
        synopsis: "<name>=<value>...",
        about: "Set default values for operations; an empty value removes one.",
        options: OPTIONS,
        run: |c, w| update(c, w, "op_defaults"),
    },
    Command {
        path: "resource op defaults set create",
        synopsis: "[<set options>] [meta [<name>=<value>]...] [rule [<expression>]]",
        about: "Add a set of default values, which may depend on a rule.",
        options: OPTIONS,
        run: |c, w| create(c, w, "op_defaults"),
    },
    Command {
        path: "resource op defaults set delete",
        synopsis: "[<set id>]...",
        about: "Remove sets of default values.",
        options: OPTIONS,
        run: |c, w| delete(c, w, "op_defaults"),
    },
    Command {
        path: "resource op defaults set remove",
        synopsis: "[<set id>]...",
        about: "Same as 'pcs resource op defaults set delete'.",
        options: OPTIONS,
        run: |c, w| delete(c, w, "op_defaults"),
    },
    Command {
        path: "resource op defaults set update",
        synopsis: "<set id> [meta [<name>=<value>]...]",
        about: "Change default values in a set; an empty value removes one.",
        options: OPTIONS,
        run: |c, w| update_set(c, w, "op_defaults"),
    },
];

const OVERRIDDEN: &str =
    "Defaults do not apply to resources which override them with their own defined values";

fn sets<'a>(doc: &'a Document, section: &'a str) -> Vec<Element<'a>> {
    doc.root_element()
        .path(&["configuration", section])
        .map(|s| s.children_named("meta_attributes").collect())
        .unwrap_or_default()
}

fn is_expired(set: Element<'_>) -> bool {
    set.child("rule").is_some_and(|rule| Dates::Judged.effect(rule) == rule::Effect::Expired)
}

/// The defaults of one section as lines.
pub fn lines(doc: &Document, section: &str, full: bool, with_expired: bool, dates: Dates) -> Vec<String> {
    let shown = sets(doc, section).into_iter().filter(|set| with_expired || !is_expired(*set));
    shown.flat_map(|set| sets::lines(set, "Meta Attrs", full, None, dates)).collect()
}

fn config(context: &mut Context<'_>, words: &[String], section: &str) -> Outcome {
    if let Some(word) = words.first() {
        return Err(Failure::usage(format!("'{word}' is no default and no command")));
    }
    let format = Format::of(context)?;
    let (full, all) = (context.options.has("--full"), context.options.has("--all"));
    if all && context.options.has("--no-expire-check") {
        return Err(Failure::usage("Only one of '--all', '--no-expire-check' can be used"));
    }
    let name = match format {
        Format::Text => "text",
        Format::Json => "json",
        Format::Cmd => "cmd",
    };
    if full && format != Format::Text {
        return Err(Failure::usage(format!(
            "option '--full' is not compatible with '{name}' output format."
        )));
    }
    let dates = if context.options.has("--no-expire-check") { Dates::AsWritten } else { Dates::Judged };
    let with_expired = all || dates == Dates::AsWritten;
    let doc = context.load()?;
    let shown = match format {
        Format::Text if puppet::reads(context) => puppet::defaults(&doc, section).join("\n"),
        Format::Text => lines(&doc, section, full, with_expired, dates).join("\n"),
        Format::Json => json(&doc, section, with_expired, dates).to_string(),
        Format::Cmd => commands(&doc, section, with_expired),
    };
    if !shown.is_empty() {
        context.output(shown);
    }
    Ok(())
}

fn json(doc: &Document, section: &str, with_expired: bool, dates: Dates) -> Json {
    let owner = doc.root_element().path(&["configuration", section]);
    let list = |kind: &str| {
        let all = owner.into_iter().flat_map(|owner| owner.children_named(kind));
        Json::list(all.filter(|set| with_expired || !is_expired(*set)).map(|set| sets::json_with(set, dates)))
    };
    Json::map([
        ("instance_attributes", list("instance_attributes")),
        ("meta_attributes", list("meta_attributes")),
    ])
}

fn commands(doc: &Document, section: &str, with_expired: bool) -> String {
    let words = if section == "op_defaults" { "resource op" } else { "resource" };
    let one = |set: Element<'_>| {
        let mut options: Vec<(&str, &str)> = set.attrs().collect();
        options.sort_unstable();
        let mut lines = vec![format!("pcs -- {words} defaults set create {}", export::pairs(options))];
        let pairs = nvset::in_order(set);
        if !pairs.is_empty() {
            lines.push(format!("  meta {}", export::pairs(pairs)));
        }
        lines.extend(set.child("rule").map(|rule| format!("  rule {}", export::word(&rule::string(rule)))));
        export::command(&lines)
    };
    let shown = sets(doc, section).into_iter().filter(|set| with_expired || !is_expired(*set));
    export::commands(&shown.map(one).collect::<Vec<_>>())
}

/// That nobody checks the names of these values, or which of them have no effect. Rules about agents hold for
/// primitives only, whose attributes are known.
fn doubt(section: &str, is_about_agents: bool, pairs: &Pairs) -> Option<Report> {
    if section != "rsc_defaults" || pairs.is_empty() {
        return None;
    }
    let unchecked =
        || Some("Meta attributes of bundle / clone / group / resource are not validated".to_string());
    let unknown = || admin::resource::unknown_meta(admin::resource::MetaScope::Defaults, pairs);
    if is_about_agents { unknown() } else { unchecked().map(Report::warning) }
}

fn warn_of_names(context: &mut Context<'_>, section: &str, rule: Option<Element<'_>>, pairs: &Pairs) {
    if let Some(doubt) = doubt(section, rule.is_some_and(is_about_agents), pairs) {
        context.message((&doubt).into());
    }
}

fn is_about_agents(rule: Element<'_>) -> bool {
    rule.children()
        .all(|part| part.name() == "rsc_expression" || (part.name() == "rule" && is_about_agents(part)))
}

fn older(context: &mut Context<'_>, words: &[String], section: &str, newer: &str) -> Outcome {
    // It is no value, but the beginning of other commands.
    if let Some((_, rest)) = words.split_first().filter(|(first, _)| *first == "set") {
        let place = newer.trim_start_matches("pcs resource ").trim_end_matches("update");
        let end = if rest.is_empty() { "" } else { " " };
        context.error_text(&crate::router::usage("resource", Some(&format!("{place}set{end}"))));
        return Err(Failure::Exit(1));
    }
    context
        .deprecated(format!("This command is deprecated and will be removed. Please use '{newer}' instead."));
    update(context, words, section)
}

fn update(context: &mut Context<'_>, words: &[String], section_name: &str) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    let pairs = words::pairs(words)?;
    context.change(|context, doc| {
        let ids: Vec<String> =
            sets(doc, section_name).iter().map(|s| s.attr("id").unwrap_or_default().to_string()).collect();
        if ids.len() > 1 {
            let command = if section_name == "op_defaults" { "resource op" } else { "resource" };
            return Err(Failure::issue(Report::new(format!(
                "Several options sets exist, please use the 'pcs {command} defaults set update' command and \
                 specify an option set ID"
            ))));
        }
        let rule = sets(doc, section_name).first().and_then(|set| set.child("rule"));
        context.warn(OVERRIDDEN);
        if ids.is_empty() && pairs.iter().all(|(_, value)| value.is_empty()) {
            return Ok(());
        }
        warn_of_names(context, section_name, rule, &pairs);
        let owner = section(doc, section_name);
        let set = match doc.child(owner, "meta_attributes") {
            Some(set) => set,
            None => nvset::append(doc, owner, "meta_attributes", &[]),
        };
        for (name, value) in pairs.iter() {
            nvset::set_brief_pair(doc, set, name, value);
        }
        Ok(())
    })
}

fn create(context: &mut Context<'_>, words: &[String], section_name: &str) -> Outcome {
    let (first, rest) = groups(words, &["meta", "rule"]);
    words::each_once(&rest)?;
    let meta = words::pairs(&joined(&rest, "meta"))?;
    let options = words::pairs(&first)?;
    let rule_words: Vec<String> = joined(&rest, "rule").into_iter().map(str::to_string).collect();
    let is_operations = section_name == "op_defaults";
    let allowed = Allowed { attributes: is_operations, resources: true, operations: is_operations };
    context.change(|context, doc| {
        let mut condition = None;
        let mut issues = Reports::default();
        let mut check = Check::new(&options, "", &mut issues);
        check.names(SET_OPTIONS, Force::Yes);
        if let Some(given) = options.value("id") {
            issues.0.extend(id::faults_of_new(doc, "id", given).into_iter().map(Report::new));
        }
        if let Some(wrong) = options.value("score").filter(|score| !admin::values::is_score(score)) {
            issues
                .push(Report::new(format!("invalid score '{wrong}', use integer or INFINITY or -INFINITY")));
        }
        if !rule_words.is_empty() {
            condition = super::read_rule(context, &rule_words, allowed, &mut issues);
            schema::require(&mut context.env(), doc, schema::RULES, schema::UPGRADED)?;
        }
        let is_about_agents = condition.as_ref().is_some_and(rule::Condition::is_about_agents);
        issues.0.extend(doubt(section_name, is_about_agents, &meta));
        context.settle(issues)?;
        let owner = section(doc, section_name);
        let set_id = match options.value("id") {
            Some(given) => given.to_string(),
            None => id::unique(doc, &format!("{section_name}-meta_attributes")),
        };
        let set = doc.append_with(owner, "meta_attributes", &[("id", &set_id)]);
        for (name, value) in options.iter().filter(|(_, value)| !value.is_empty()) {
            doc.set_attr(set, name, value);
        }
        if let Some(condition) = &condition {
            rule::build(doc, set, None, &[], condition);
        }
        context.warn(OVERRIDDEN);
        for (name, value) in meta.iter() {
            nvset::set_brief_pair(doc, set, name, value);
        }
        Ok(())
    })
}

fn update_set(context: &mut Context<'_>, words: &[String], section_name: &str) -> Outcome {
    let [wanted, rest @ ..] = words else { return Err(Failure::USAGE) };
    let (first, rest) = groups(rest, &["meta"]);
    if !first.is_empty() {
        return Err(Failure::USAGE);
    }
    words::each_once(&rest)?;
    let pairs = words::pairs(&joined(&rest, "meta"))?;
    context.change(|context, doc| {
        let found = sets(doc, section_name).iter().find(|s| s.attr("id") == Some(wanted)).map(|s| s.id());
        let set = found.ok_or_else(|| Failure::issue(no_set(doc, section_name, wanted)))?;
        warn_of_names(context, section_name, doc.element(set).child("rule"), &pairs);
        context.warn(OVERRIDDEN);
        pairs.iter().for_each(|(name, value)| nvset::set_brief_pair(doc, set, name, value));
        Ok(())
    })
}

fn no_set(doc: &Document, section_name: &str, set: &str) -> Report {
    let elsewhere = id::find(doc, set).map(|found| found.name());
    Report::new(match elsewhere.filter(|name| matches!(*name, "meta_attributes" | "instance_attributes")) {
        Some(kind) => format!("{kind} '{set}' exists but does not belong to '{section_name}'"),
        None if elsewhere.is_some() => format!("'{set}' is not an options set"),
        None => format!("options set '{set}' does not exist"),
    })
}

fn delete(context: &mut Context<'_>, words: &[String], section_name: &str) -> Outcome {
    context.change(|context, doc| {
        let owner = section(doc, section_name);
        let mut issues = Reports::default();
        let mut found = Vec::new();
        for wanted in words {
            match doc.child_elements(owner).into_iter().find(|s| doc.attr(*s, "id") == Some(wanted)) {
                Some(set) => found.push(set),
                None => issues.push(no_set(doc, section_name, wanted)),
            }
        }
        context.settle(issues)?;
        found.sort_unstable();
        found.dedup();
        found.into_iter().for_each(|set| doc.remove(set));
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, run};

    #[test]
    fn update_and_show() {
        let (doc, messages) = run(&cib(""), "resource op defaults update timeout=20s").unwrap();
        assert_eq!(messages, [crate::report::Message::Warning(OVERRIDDEN.into())]);
        assert_eq!(
            lines(&doc, "op_defaults", false, false, Dates::Judged),
            ["Meta Attrs: op_defaults-meta_attributes", "  timeout=20s"]
        );
        assert_eq!(lines(&doc, "rsc_defaults", false, false, Dates::Judged), Vec::<String>::new());
        let set = "resource op defaults set";
        let (doc, _) =
            run(&doc, &format!("{set} update op_defaults-meta_attributes meta timeout=9s a=b")).unwrap();
        assert!(
            lines(&doc, "op_defaults", false, false, Dates::Judged).contains(&"  timeout=9s".to_string())
        );
        assert!(run(&doc, &format!("{set} update nope meta a=b")).is_err());
        assert!(run(&doc, &format!("{set} update op_defaults-meta_attributes meta a=b meta c=d")).is_err());
        assert!(run(&doc, &format!("{set} remove op_defaults-meta_attributes")).is_ok());
    }
}
