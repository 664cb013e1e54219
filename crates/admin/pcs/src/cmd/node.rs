//! `pcs node`: standby, maintenance, attributes.

use admin::node::{self, Mode, NodeReport, Nodes, SetMode};
use cib_model::Pairs;

use super::node_config;
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};
use crate::router::Command;
use crate::words;

const SWITCH: &[&str] = &["-f", "--wait", "--all"];

pub const COMMANDS: &[Command] = &[
    Command {
        path: "node attribute",
        synopsis: "[[<node>] [--name <name>] | (--output-format text|cmd|json) | <node> <name>=<value> ...]",
        about: "Show the attributes of all nodes, of one node, or one attribute of all nodes; or \
                set attributes of a node. An empty value removes an attribute.",
        options: &["-f", "--force", "--name", "--output-format"],
        run: attribute,
    },
    Command {
        path: "node maintenance",
        synopsis: "[--all | <node>...] [--wait[=n]]",
        about: "Put nodes in maintenance mode (default: the local node): the cluster does not start, stop or \
            monitor resources there. With --wait, wait up to n seconds for the cluster to settle.",
        options: SWITCH,
        run: |c, w| set_mode(c, w, Mode::Maintenance, true),
    },
    Command {
        path: "node unmaintenance",
        synopsis: "[--all | <node>...] [--wait[=n]]",
        about: "Take nodes out of maintenance mode (default: the local node).",
        options: SWITCH,
        run: |c, w| set_mode(c, w, Mode::Maintenance, false),
    },
    Command {
        path: "node standby",
        synopsis: "[--all | <node>...] [--wait[=n]]",
        about: "Put nodes in standby (default: the local node): their resources move to other nodes. With \
            --wait, wait up to n seconds for the cluster to settle.",
        options: SWITCH,
        run: |c, w| set_mode(c, w, Mode::Standby, true),
    },
    Command {
        path: "node unstandby",
        synopsis: "[--all | <node>...] [--wait[=n]]",
        about: "Take nodes out of standby (default: the local node).",
        options: SWITCH,
        run: |c, w| set_mode(c, w, Mode::Standby, false),
    },
    Command {
        path: "node utilization",
        synopsis: "[[<node>] [--name <name>] | (--output-format text|cmd|json) | <node> <name>=<value> ...]",
        about: "Show or set the capacity of nodes (see placement-strategy). An empty value removes an attribute.",
        options: &["-f", "--name", "--output-format"],
        run: utilization,
    },
];

fn set_mode(context: &mut Context<'_>, words: &[String], mode: Mode, enabled: bool) -> Outcome {
    let nodes = match (context.options.has("--all"), words) {
        (true, []) => Nodes::All,
        (true, _) => return Err(Failure::usage("Cannot specify both --all and a list of nodes.")),
        (false, []) if context.options.file().is_some() => {
            return Err(Failure::error("Node(s) must be specified if -f is used"));
        }
        (false, []) => Nodes::Local,
        (false, _) => Nodes::Named(words.to_vec()),
    };
    let wait = context.wait_limit()?;
    Ok(node::set_mode(&mut context.env(), &SetMode { mode, enabled, nodes, wait })?)
}

/// Exit status when an attribute to remove does not exist.
const NO_ATTRIBUTE: i32 = 2;

/// The node and the pairs to set, or `None` if the command only shows them.
fn assignment<'a>(context: &Context<'_>, words: &'a [String]) -> Result<Option<(&'a str, Pairs)>, Failure> {
    match words {
        [] | [_] => Ok(None),
        _ if context.options.has("--name") || context.options.has("--output-format") => Err(Failure::USAGE),
        [node, pairs @ ..] => Ok(Some((node, words::pairs(pairs)?))),
    }
}

fn attribute(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let Some((name, pairs)) = assignment(context, words)? else {
        return node_config::show(context, words, "instance_attributes");
    };
    let outcome = node::set_attributes(&mut context.env(), name, &pairs);
    match outcome {
        Err(admin::Error::Failed(report))
            if matches!(report.kind(), Some(NodeReport::NoSuchAttribute { .. })) =>
        {
            context.message(Message::Error(report.to_string()));
            Err(Failure::Exit(NO_ATTRIBUTE))
        }
        other => Ok(other?),
    }
}

fn utilization(context: &mut Context<'_>, words: &[String]) -> Outcome {
    match assignment(context, words) {
        Ok(Some((name, pairs))) => Ok(node::set_utilization(&mut context.env(), name, &pairs)?),
        Ok(None) => node_config::show(context, words, "utilization"),
        Err(usage @ Failure::Usage { message: None, .. }) => Err(usage),
        // Upstream warns before it parses the pairs.
        Err(malformed) => {
            let doc = context.load()?;
            node::warn_if_utilization_unused(&mut context.env(), &doc);
            Err(malformed)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, run};

    #[test]
    fn standby_and_back() {
        let (doc, _) = run(&cib(""), "node standby nodo2.example.com").unwrap();
        let is_standby = |doc: &xml::Document| cib_model::nodes::all(doc).nth(1).unwrap().flag("standby");
        assert!(is_standby(&doc));
        assert!(doc.to_text().contains(
            "<instance_attributes id=\"nodes-2\"><nvpair id=\"nodes-2-standby\" name=\"standby\" value=\"on\"/>"
        ));
        let (doc, _) = run(&doc, "node unstandby --all").unwrap();
        assert!(!is_standby(&doc));
    }

    #[test]
    fn unknown_nodes_are_refused() {
        assert_eq!(run(&cib(""), "node standby nodo9").unwrap_err(), Failure::Exit(1));
        assert_eq!(run(&cib(""), "node attribute nodo9 a=b").unwrap_err(), Failure::Exit(1));
    }

    #[test]
    fn attributes_are_shown() {
        let (doc, _) = run(&cib(""), "node attribute NODO1.example.com b=2 a=1").unwrap();
        let (_, messages) = run(&doc, "node attribute").unwrap();
        let text = "Node: nodo1.example.com\n  Attributes: nodes-1\n    a=1\n    b=2";
        assert_eq!(messages, [Message::Output(text.into())]);
    }
}
