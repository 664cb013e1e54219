//! `pcs config`: shows the whole configuration.

use admin::cluster::conf;
use admin::defaults::Section;
use admin::rule::Dates;
use cib_model::nodes;
use xml::Document;

use super::{alert_config, constraint, defaults, level_config, property, quorum, resource, tag, text_v011};
use crate::context::Context;
use crate::dialect::Dialect;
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
        about: "Set the expected votes of the live cluster until Corosync restarts.",
        options: &[],
        run: quorum::expected_votes,
    },
];

fn show(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    let doc = resource::config::shown(context)?;
    let mut lines = vec![format!("Cluster Name: {}", cluster_name(context, &doc))];
    lines.extend(node_lines(context, &doc));
    let parts = cib_lines(&doc, context.options.dialect);
    lines.extend((!parts.is_empty()).then(String::new));
    lines.extend(parts);
    if context.store.is_live() && !context.options.has("--corosync_conf") {
        // A user who cannot read these files still sees the rest.
        lines.extend(super::cluster::uidgid::lines(&context.paths).unwrap_or_default());
    }
    if has_corosync_conf(context) {
        let conf = conf::find(&context.paths).unwrap_or_else(|error| {
            context.warn(format!("The nodes and the quorum options are not shown: {error}"));
            None
        });
        let quorum: Vec<String> =
            conf.iter().flat_map(|conf| quorum::lines(conf, context.options.dialect)).collect();
        if !quorum.is_empty() {
            lines.extend([String::new(), "Quorum:".into()]);
            lines.extend(quorum.iter().map(|line| format!("  {line}")));
        }
    }
    context.lines(&lines);
    Ok(())
}

/// Whether corosync.conf belongs to the CIB that is shown. A CIB file may come from another cluster, but
/// pcs 0.11 disregards that.
fn has_corosync_conf(context: &Context<'_>) -> bool {
    context.store.is_live() || context.options.has("--corosync_conf") || context.is_v011()
}

/// The name in corosync.conf takes precedence, because the property is only a copy that may be stale.
pub(super) fn cluster_name(context: &Context<'_>, doc: &Document) -> String {
    let engine =
        conf::find(&context.paths).ok().flatten().and_then(|conf| conf.cluster_name().map(str::to_string));
    let copy = cib_model::properties::configured(doc, "cluster-name").map(str::to_string);
    if has_corosync_conf(context) { engine.or(copy) } else { copy.or(engine) }.unwrap_or_default()
}

/// The whole configuration in a CIB.
pub(super) fn cib_lines(doc: &Document, dialect: Dialect) -> Vec<String> {
    if dialect.is_v011() {
        return text_v011::cib_lines(doc);
    }

    let mut lines = Vec::new();
    for (title, part) in parts(doc).into_iter().filter(|(_, part)| !part.is_empty()) {
        lines.extend((!lines.is_empty()).then(String::new));
        lines.extend((!title.is_empty()).then(|| title.to_string()));
        lines.extend(part);
    }
    lines
}

/// The nodes that Corosync and Pacemaker are configured with.
pub(super) fn node_lines(context: &Context<'_>, doc: &Document) -> Vec<String> {
    let engine = conf::members(&context.paths).unwrap_or_default();
    let mut lines = Vec::new();
    for (title, names) in [("Corosync Nodes:", engine), ("Pacemaker Nodes:", nodes::members(doc))] {
        lines.push(title.into());
        lines.extend((!names.is_empty()).then(|| format!(" {}", names.join(" "))));
    }
    lines
}

/// The sections of the configuration, each with its title.
fn parts(doc: &Document) -> [(&'static str, Vec<String>); 9] {
    let below = |lines: Vec<String>| lines.into_iter().map(|line| format!("  {line}")).collect();
    let defaults = |section| below(defaults::lines(doc, section, true, true, Dates::AsWritten));
    [
        ("Resources:", below(resource::config::config_lines(doc, false, Dialect::V012))),
        ("Stonith Devices:", below(resource::config::config_lines(doc, true, Dialect::V012))),
        ("Fencing Levels:", level_config::indented_lines(doc, Dialect::V012)),
        ("", constraint::show::all_lines(doc)),
        ("Alerts:", below(alert_config::lines(doc))),
        ("Resources Defaults:", defaults(Section::Resources)),
        ("Operations Defaults:", defaults(Section::Operations)),
        ("", property::lines(doc)),
        ("Tags:", tag::lines(doc).into_iter().map(|line| format!(" {line}")).collect()),
    ]
}

#[cfg(test)]
mod tests {
    use admin::Paths;
    use admin::store::MemoryStore;

    use crate::context::Context;
    use crate::report::{Kept, Message};
    use crate::testing::{cib, run};

    /// As pcs 0.12.3 does it.
    #[test]
    fn remote_nodes_are_not_listed_as_members() {
        let doc = cib("<primitive id='far' class='ocf' provider='pacemaker' type='remote'/>").to_text();
        let doc = doc.replace("</nodes>", "<node id='far' uname='far' type='remote'/></nodes>");
        let (_, said) = run(&xml::Document::parse(&doc).unwrap(), "config").unwrap();
        let Some(Message::Output(text)) = said.first() else { panic!("{said:?}") };
        assert!(text.contains("Pacemaker Nodes:\n nodo1.example.com nodo2.example.com\n"), "{text}");
    }

    /// As in pcs 0.12.3, only the listings of constraints and of defaults evaluate dates.
    #[test]
    fn expired_rules_are_shown_as_configured() {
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

    #[test]
    fn corosync_files_are_included() {
        let scratch = tempfile::tempdir().unwrap();
        let folder = scratch.path().to_owned();
        let conf = folder.join("corosync.conf");
        std::fs::write(&conf, "totem {\n cluster_name: new\n}\nquorum {\n wait_for_all: 1\n}\n").unwrap();
        let (doc, _) = run(&cib(""), "property set batch-limit=1").unwrap();
        let text = doc.to_text().replace("name=\"batch-limit\"", "name=\"cluster-name\"");
        let mut said = Kept::default();
        let words = ["--corosync_conf".to_string(), conf.display().to_string()];
        let mut context = Context {
            options: crate::options::split(&words, &mut said).unwrap().0,
            paths: Paths { corosync_conf: conf, ..Paths::default() },
            store: Box::new(MemoryStore(xml::Document::parse(&text).unwrap())),
            sink: &mut said,
            command: "",
        };
        super::show(&mut context, &[]).unwrap();
        drop(context);
        let [Message::Output(text)] = said.0.as_slice() else { panic!("{said:?}") };
        assert!(text.starts_with("Cluster Name: new\n") && text.ends_with("wait_for_all: 1"), "{text}");
    }
}
