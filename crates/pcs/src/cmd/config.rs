//! `pcs config`, and what else is only ever shown.

use xml::Document;

use super::{alert_config, constraint, defaults, level_config, property, quorum, resource, tag};
use crate::context::Context;
use crate::model::rule::Dates;
use crate::model::{conf, nodes};
use crate::report::{Failure, Outcome};
use crate::router::Command;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "config show",
        synopsis: "[--show-secrets]",
        about: "Show the whole configuration.",
        options: &["-f", "--show-secrets"],
        run: show,
    },
    Command {
        path: "quorum expected-votes",
        synopsis: "<votes>",
        about: "Tell the engine of this cluster how many votes to expect, until it is restarted.",
        options: &[],
        run: expected_votes,
    },
];

fn show(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    let doc = resource::config::shown(context)?;
    let mut lines = cib_lines(context, &doc);
    if context.store.is_live() {
        let text = std::fs::read_to_string(&context.paths.corosync_conf).unwrap_or_default();
        let quorum: Vec<String> = conf::Section::parse(&text).iter().flat_map(quorum::lines).collect();
        if !quorum.is_empty() {
            lines.extend([String::new(), "Quorum:".into()]);
            lines.extend(quorum.iter().map(|line| format!("  {line}")));
        }
    }
    context.lines(&lines);
    Ok(())
}

/// A whole configuration of the manager.
pub(super) fn cib_lines(context: &Context<'_>, doc: &Document) -> Vec<String> {
    let mut lines = Vec::new();
    let name = property::value(doc, "cluster-name")
        .map(str::to_string)
        .or_else(|| nodes::conf_totem(&context.paths.corosync_conf, "cluster_name"))
        .unwrap_or_default();
    lines.push(format!("Cluster Name: {name}"));
    lines.extend(node_lines(context, doc));
    for (title, part) in parts(doc) {
        if !part.is_empty() {
            lines.push(String::new());
            lines.extend((!title.is_empty()).then(|| title.to_string()));
            lines.extend(part);
        }
    }
    lines
}

/// The nodes that the engine and the manager are configured with.
pub(super) fn node_lines(context: &Context<'_>, doc: &Document) -> Vec<String> {
    let engine = nodes::in_corosync_conf(&context.paths.corosync_conf).unwrap_or_default();
    let mut lines = Vec::new();
    for (title, names) in [("Corosync Nodes:", engine), ("Pacemaker Nodes:", nodes::members(doc))] {
        lines.push(title.into());
        lines.extend((!names.is_empty()).then(|| format!(" {}", names.join(" "))));
    }
    lines
}

/// Everything in the cluster's configuration: a title, and the lines under it.
fn parts(doc: &Document) -> [(&'static str, Vec<String>); 9] {
    let below = |lines: Vec<String>| lines.into_iter().map(|line| format!("  {line}")).collect();
    let defaults = |section: &str| below(defaults::lines(doc, section, true, true, Dates::AsWritten));
    [
        ("Resources:", below(resource::config::config_lines(doc, false))),
        ("Stonith Devices:", below(resource::config::config_lines(doc, true))),
        ("Fencing Levels:", below(level_config::lines(doc))),
        ("", constraint::show::all_lines(doc)),
        ("Alerts:", below(alert_config::lines(doc))),
        ("Resources Defaults:", defaults("rsc_defaults")),
        ("Operations Defaults:", defaults("op_defaults")),
        ("", property::lines(doc)),
        ("Tags:", tag::lines(doc).into_iter().map(|line| format!(" {line}")).collect()),
    ]
}

fn expected_votes(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [votes] = words else { return Err(Failure::USAGE) };
    let number: u32 = votes.parse().ok().filter(|n| *n > 0).ok_or_else(|| {
        Failure::issue(crate::report::Issue::new(format!(
            "'{votes}' is not a valid expected votes value, use a positive integer"
        )))
    })?;
    context.need_live()?;
    crate::orders::expect_votes(number)
        .map_err(|e| Failure::Error(format!("Unable to set expected votes in corosync: {e}")))
}

#[cfg(test)]
mod tests {
    use crate::report::Message;
    use crate::testing::{cib, run};

    /// As pcs 0.12.3 does it.
    #[test]
    fn nodes_that_resources_connect_are_no_members() {
        let doc = cib("<primitive id='far' class='ocf' provider='pacemaker' type='remote'/>").to_text();
        let doc = doc.replace("</nodes>", "<node id='far' uname='far' type='remote'/></nodes>");
        let (_, said) = run(&xml::Document::parse(&doc).unwrap(), "config").unwrap();
        let Some(Message::Output(text)) = said.first() else { panic!("{said:?}") };
        assert!(text.contains("Pacemaker Nodes:\n nodo1.example.com nodo2.example.com\n"), "{text}");
    }

    /// As pcs 0.12.3 does it: only the lists of constraints and of defaults look at the clock.
    #[test]
    fn what_has_expired_is_shown_as_it_is_written() {
        let text = cib("<primitive id='A' class='ocf' provider='pacemaker' type='Dummy'/>").to_text();
        let rule = "<rule id='r' score='1'><date_expression id='e' operation='lt' end='2010-01-01'/></rule>";
        let constraint =
            format!("<constraints><rsc_location id='l' rsc='A'>{rule}</rsc_location></constraints>");
        let text = text.replace("<constraints/>", &constraint);
        let doc = xml::Document::parse(&text).unwrap();
        let shown = |line: &str| match run(&doc, line).unwrap().1.first() {
            Some(Message::Output(text)) => text.clone(),
            other => panic!("{other:?}"),
        };
        assert!(shown("config").contains("Rule: score=1 (id: r)"), "{}", shown("config"));
        assert!(shown("constraint config --all").contains("Rule (expired): score=1"));
    }
}
