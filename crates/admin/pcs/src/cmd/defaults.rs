//! `pcs resource defaults` and `pcs resource op defaults`.

use admin::defaults::{self, NewSet, Section, is_expired};
use admin::export::{self, sets};
use admin::rule::{self, Dates};
use cib_model::nvset;
use xml::{Document, Element};

use super::text_v011;
use crate::context::Context;
use crate::dialect::Dialect;
use crate::format::Format;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::{self, groups, joined};

const OPTIONS: &[&str] = &["-f", "--force", "--full", "--all", "--no-expire-check", "--output-format"];

pub const COMMANDS: &[Command] = &[
    Command {
        path: "resource defaults config",
        synopsis: "[--all | --no-expire-check] [--full] [--output-format=text|cmd|json]",
        about: "Show default values of resource meta attributes.",
        options: OPTIONS,
        run: |c, w| config(c, w, Section::Resources),
    },
    Command {
        path: "resource defaults",
        synopsis: "<name>=<value>...",
        about: "Deprecated alias of 'pcs resource defaults update'.",
        options: OPTIONS,
        run: |c, w| legacy_update(c, w, Section::Resources),
    },
    Command {
        path: "resource defaults update",
        synopsis: "<name>=<value>...",
        about: "Set default values for resources; an empty value removes one.",
        options: OPTIONS,
        run: |c, w| update(c, w, Section::Resources),
    },
    Command {
        path: "resource defaults set create",
        synopsis: "[<set options>] [meta [<name>=<value>]...] [rule [<expression>]]",
        about: "Add a set of default values, which may depend on a rule.",
        options: OPTIONS,
        run: |c, w| create(c, w, Section::Resources),
    },
    Command {
        path: "resource defaults set delete",
        synopsis: "[<set id>]...",
        about: "Remove sets of default values.",
        options: OPTIONS,
        run: |c, w| delete(c, w, Section::Resources),
    },
    Command {
        path: "resource defaults set remove",
        synopsis: "[<set id>]...",
        about: "Same as 'pcs resource defaults set delete'.",
        options: OPTIONS,
        run: |c, w| delete(c, w, Section::Resources),
    },
    Command {
        path: "resource defaults set update",
        synopsis: "<set id> [meta [<name>=<value>]...]",
        about: "Change default values in a set; an empty value removes one.",
        options: OPTIONS,
        run: |c, w| update_set(c, w, Section::Resources),
    },
    Command {
        path: "resource op defaults config",
        synopsis: "[--all | --no-expire-check] [--full] [--output-format=text|cmd|json]",
        about: "Show default values of operations.",
        options: OPTIONS,
        run: |c, w| config(c, w, Section::Operations),
    },
    Command {
        path: "resource op defaults",
        synopsis: "<name>=<value>...",
        about: "Deprecated alias of 'pcs resource op defaults update'.",
        options: OPTIONS,
        run: |c, w| legacy_update(c, w, Section::Operations),
    },
    Command {
        path: "resource op defaults update",
        synopsis: "<name>=<value>...",
        about: "Set default values for operations; an empty value removes one.",
        options: OPTIONS,
        run: |c, w| update(c, w, Section::Operations),
    },
    Command {
        path: "resource op defaults set create",
        synopsis: "[<set options>] [meta [<name>=<value>]...] [rule [<expression>]]",
        about: "Add a set of default values, which may depend on a rule.",
        options: OPTIONS,
        run: |c, w| create(c, w, Section::Operations),
    },
    Command {
        path: "resource op defaults set delete",
        synopsis: "[<set id>]...",
        about: "Remove sets of default values.",
        options: OPTIONS,
        run: |c, w| delete(c, w, Section::Operations),
    },
    Command {
        path: "resource op defaults set remove",
        synopsis: "[<set id>]...",
        about: "Same as 'pcs resource op defaults set delete'.",
        options: OPTIONS,
        run: |c, w| delete(c, w, Section::Operations),
    },
    Command {
        path: "resource op defaults set update",
        synopsis: "<set id> [meta [<name>=<value>]...]",
        about: "Change default values in a set; an empty value removes one.",
        options: OPTIONS,
        run: |c, w| update_set(c, w, Section::Operations),
    },
];

/// The defaults of one section as lines.
pub fn lines(doc: &Document, section: Section, full: bool, with_expired: bool, dates: Dates) -> Vec<String> {
    let shown = section.sets(doc).filter(|set| with_expired || !is_expired(*set));
    shown.flat_map(|set| sets::lines(set, "Meta Attrs", full, None, dates)).collect()
}

fn config(context: &mut Context<'_>, words: &[String], section: Section) -> Outcome {
    if let Some(word) = words.first() {
        return Err(Failure::usage(format!("'{word}' is neither a name=value pair nor a command")));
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
        Format::Text => match context.options.dialect {
            Dialect::Puppet => text_v011::puppet_defaults(&doc, section).join("\n"),
            Dialect::V011 => text_v011::defaults(&doc, section, full, with_expired, dates).join("\n"),
            Dialect::V012 => lines(&doc, section, full, with_expired, dates).join("\n"),
        },
        Format::Json => export::json_line(&defaults::config(&doc, section, with_expired, dates)),
        Format::Cmd => commands(&doc, section, with_expired),
    };
    if !shown.is_empty() {
        context.output(shown);
    }
    Ok(())
}

fn commands(doc: &Document, section: Section, with_expired: bool) -> String {
    let words = section.command();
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
    let shown = section.sets(doc).filter(|set| with_expired || !is_expired(*set));
    export::commands(&shown.map(one).collect::<Vec<_>>())
}

/// The deprecated `pcs resource [op] defaults <name>=<value>...`.
fn legacy_update(context: &mut Context<'_>, words: &[String], section: Section) -> Outcome {
    // `set` is not a default here, but an incomplete `defaults set` command.
    if let Some((_, rest)) = words.split_first().filter(|(first, _)| *first == "set") {
        let place = if section == Section::Operations { "op defaults" } else { "defaults" };
        let end = if rest.is_empty() { "" } else { " " };
        context.error_text(&crate::router::usage("resource", Some(&format!("{place} set{end}"))));
        return Err(Failure::Exit(1));
    }
    context.deprecated(format!(
        "This command is deprecated and will be removed. Its replacement is 'pcs {} defaults update'.",
        section.command()
    ));
    update(context, words, section)
}

fn update(context: &mut Context<'_>, words: &[String], section: Section) -> Outcome {
    Ok(defaults::update(&mut context.env(), section, &words::pairs(words::required(words)?)?)?)
}

fn create(context: &mut Context<'_>, words: &[String], section: Section) -> Outcome {
    let (first, rest) = groups(words, &["meta", "rule"]);
    words::each_once(&rest)?;
    let meta = words::pairs(&joined(&rest, "meta"))?;
    let options = words::pairs(&first)?;
    let rule = joined(&rest, "rule");
    let rule = (!rule.is_empty()).then(|| super::rule_text(context, &rule));
    Ok(defaults::create_set(&mut context.env(), section, &NewSet { options, meta, rule })?)
}

fn update_set(context: &mut Context<'_>, words: &[String], section: Section) -> Outcome {
    let [id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let (first, rest) = groups(rest, &["meta"]);
    if !first.is_empty() {
        return Err(Failure::USAGE);
    }
    words::each_once(&rest)?;
    Ok(defaults::update_set(&mut context.env(), section, id, &words::pairs(&joined(&rest, "meta"))?)?)
}

fn delete(context: &mut Context<'_>, words: &[String], section: Section) -> Outcome {
    Ok(defaults::delete_sets(&mut context.env(), section, words)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, run};

    #[test]
    fn update_and_show() {
        let (doc, messages) = run(&cib(""), "resource op defaults update timeout=20s").unwrap();
        assert_eq!(
            messages,
            [crate::report::Message::Warning(defaults::DefaultsReport::CanBeOverridden.to_string())]
        );
        assert_eq!(
            lines(&doc, Section::Operations, false, false, Dates::Judged),
            ["Meta Attrs: op_defaults-meta_attributes", "  timeout=20s"]
        );
        assert_eq!(lines(&doc, Section::Resources, false, false, Dates::Judged), Vec::<String>::new());
        let set = "resource op defaults set";
        let (doc, _) =
            run(&doc, &format!("{set} update op_defaults-meta_attributes meta timeout=9s a=b")).unwrap();
        assert!(
            lines(&doc, Section::Operations, false, false, Dates::Judged)
                .contains(&"  timeout=9s".to_string())
        );
        assert!(run(&doc, &format!("{set} update nope meta a=b")).is_err());
        assert!(run(&doc, &format!("{set} update op_defaults-meta_attributes meta a=b meta c=d")).is_err());
        assert!(run(&doc, &format!("{set} remove op_defaults-meta_attributes")).is_ok());
    }
}
