//! Commands that are delegated to another tool, whose output goes straight to the user.

use std::process::Command;

use pacemaker_client::{Controller, Place};
use status::Whereabouts;

use crate::Error;
use crate::fence_lint;
use crate::resource::find;
use crate::shell::unpack;
use crate::shell::{CLIENT, Shell, info, say};

/// Commands of the form `VERB OWNER set|delete|show NAME [VALUE]`.
struct Attributes {
    level: &'static str,
    verb: &'static str,
    program: &'static str,
    /// Options that precede all others.
    kind: &'static [&'static str],
    owner: &'static str,
    /// The options that precede the name for `set`, `delete` and `show`, and the option that precedes a value.
    set: &'static [&'static str],
    delete: &'static [&'static str],
    show: &'static [&'static str],
    value: &'static str,
}

const fn of_resource(verb: &'static str, kind: &'static [&'static str]) -> Attributes {
    Attributes {
        level: "resource",
        verb,
        program: "crm_resource",
        kind,
        owner: "--resource",
        set: &["--set-parameter"],
        delete: &["--delete-parameter"],
        show: &["--get-parameter"],
        value: "--parameter-value",
    }
}

const fn of_node(verb: &'static str, kind: &'static [&'static str]) -> Attributes {
    Attributes {
        level: "node",
        verb,
        program: "crm_attribute",
        kind,
        owner: "--node",
        set: &["--name"],
        delete: &["--delete", "--name"],
        show: &["--query", "--name"],
        value: "--update",
    }
}

const ATTRIBUTES: &[Attributes] = &[
    of_resource("param", &[]),
    of_resource("meta", &["--meta"]),
    of_resource("utilization", &["--utilization"]),
    of_node("attribute", &["--type", "nodes"]),
    of_node("utilization", &["--type", "nodes", "--utilization"]),
    of_node("status-attr", &["--type", "status"]),
];

impl Attributes {
    fn find(level: &str, verb: &str) -> Option<&'static Attributes> {
        ATTRIBUTES.iter().find(|all| all.level == level && all.verb == verb)
    }

    fn options<'a>(&'a self, words: &'a [String]) -> Result<Vec<&'a str>, Error> {
        let usage = || {
            let owner = if self.level == "node" { "node" } else { "rsc" };
            Error::usage(self.verb, format!("<{owner}> set <name> <value>, or delete <name>, or show <name>"))
        };
        let [owner, action, name, value @ ..] = words else { return Err(usage()) };
        let (lead, count): (&[&str], usize) = match action.as_str() {
            "set" => (self.set, 1),
            "delete" => (self.delete, 0),
            "show" | "get" => (self.show, 0),
            _ => return Err(usage()),
        };
        if value.len() != count {
            return Err(usage());
        }
        let mut options = [self.kind, &[self.owner, owner], lead, &[name.as_str()]].concat();
        value.iter().for_each(|value| options.extend([self.value, value]));
        Ok(options)
    }
}

/// A command that runs one of Relevo's own tools, even if another program of that name is installed.
pub(crate) fn tool(name: &str) -> Command {
    let mut command = Command::new(sys::child::own_program());
    command.arg(name);
    command
}

impl Shell {
    /// Runs one of the cluster's tools on the same configuration, with its output passed through.
    pub(crate) fn run(&self, program: &str, arguments: &[&str]) -> Result<(), Error> {
        let mut command = tool(program);
        self.place.hand_on(&mut command);
        let status = command.args(arguments).status().map_err(|e| Error::at(program, e))?;
        if status.success() {
            return Ok(());
        }
        Err(Error::Program { program: program.into(), status: status.code().unwrap_or(1) })
    }

    /// Sets, deletes or shows an attribute, if this is such a command.
    pub(crate) fn attributes(&self, level: &str, verb: &str, words: &[String]) -> Option<Result<(), Error>> {
        let all = Attributes::find(level, verb)?;
        Some(all.options(words).and_then(|options| {
            let is_change = all.verb == "param" && words.get(1).is_some_and(|action| action == "set");
            let before = if is_change && self.place.is_live() { Some(self.load()?.1) } else { None };
            self.run(all.program, &options)?;
            if let Some(before) = before {
                fence_lint::check(&before, &self.load()?.1);
            }
            Ok(())
        }))
    }

    pub(crate) fn cleanup(&self, verb: &str, words: &[String]) -> Result<(), Error> {
        let meant = self.place.must_be_live("only the running cluster has results to forget");
        meant?;
        let (words, force) = match words.split_last() {
            Some((last, rest)) if last == "force" => (rest, true),
            _ => (words, false),
        };
        let action = format!("--{verb}");
        let mut options = vec![action.as_str()];
        match words {
            [] => {}
            [id] => options.extend(["--resource", id]),
            [id, node] => options.extend(["--resource", id, "--node", node]),
            [_, _, more, ..] => {
                return Err(Error::syntax(format!("[<rsc>] [<node>] [force], and no '{more}'")));
            }
        }
        if force {
            options.push("--force");
        }
        self.run("crm_resource", &options)
    }

    /// Marks a resource as failed on the named node, or else where it runs.
    pub(crate) fn fail(&self, words: &[String]) -> Result<(), Error> {
        let (id, node) = match words {
            [id] => (id, None),
            [id, node] => (id, Some(node.clone())),
            _ => return Err(Error::usage("fail", "<rsc> [<node>]")),
        };
        let node = match node {
            Some(node) => node,
            None => {
                let doc = self.load()?.1;
                find(&doc, id)?;
                let places = Whereabouts::of(&unpack(&doc), id);
                let meant = places.meant().map(str::to_string);
                meant
                    .ok_or_else(|| Error::invalid(format!("{id} runs on no node, or on several: name one")))?
            }
        };
        self.run("crm_resource", &["--fail", "--resource", id, "--node", &node])
    }

    pub(crate) fn operations(&self, words: &[String]) -> Result<(), Error> {
        let mut options = vec!["--list-operations"];
        for (option, word) in ["--resource", "--node"].into_iter().zip(words) {
            options.extend([option, word]);
        }
        self.run("crm_resource", &options)
    }

    /// `failcount <rsc> show|delete <node>`, `failcount <rsc> set <node> 0 [<operation> [<interval>]]`
    pub(crate) fn fail_count(&self, words: &[String]) -> Result<(), Error> {
        let usage = || {
            Error::usage("failcount", "<rsc> show|delete <node>, or set <node> 0 [<operation>] [<interval>]")
        };
        let [id, action, node, rest @ ..] = words else { return Err(usage()) };
        let mut options = vec!["--resource", id.as_str(), "--node", node];
        match (action.as_str(), rest) {
            ("show" | "get", []) => options.push("--query"),
            ("delete", []) => options.push("--delete"),
            ("set", [value, of @ ..]) if of.len() <= 2 => {
                if value != "0" {
                    return Err(Error::invalid(format!(
                        "a fail count can only be reset: 'crm resource fail {id} {node}' lets the resource fail"
                    )));
                }
                options.push("--delete");
                for (option, word) in ["--operation", "--interval"].into_iter().zip(of) {
                    options.extend([option, word]);
                }
            }
            _ => return Err(usage()),
        }
        self.run("crm_failcount", &options)
    }

    pub(crate) fn secret(&self, words: &[String]) -> Result<(), Error> {
        let usage = || {
            Error::usage("secret", "<rsc> set <param> <value>, or stash|unstash|delete|show|check <param>")
        };
        let (id, action, rest) = match words {
            [id, action, param] if action != "set" => (id, action, vec![param.as_str()]),
            [id, action, param, value] if action == "set" => (id, action, vec![param.as_str(), value]),
            _ => return Err(usage()),
        };
        let action = match action.as_str() {
            "show" => "get",
            "set" | "get" | "stash" | "unstash" | "delete" | "check" => action,
            _ => return Err(usage()),
        };
        self.run("cibsecret", &[&[action, id.as_str()], rest.as_slice()].concat())
    }

    /// Removes a node that has permanently left the cluster.
    pub(crate) fn delete_node(&self, words: &[String]) -> Result<(), Error> {
        let [node] = words else { return Err(Error::usage("delete", "<node>")) };
        self.place.must_be_live("a node leaves the running cluster")?;
        self.run("crm_node", &["--force", "--remove", node])?;
        info(&format!("node {node} deleted"));
        Ok(())
    }

    /// Prints the host names of nodes.
    pub(crate) fn servers(&self, words: &[String]) -> Result<(), Error> {
        let doc = self.load()?.1;
        let all: Vec<&str> =
            cib_model::nodes::elements(&doc).into_iter().filter_map(|node| node.attr("uname")).collect();
        if let Some(word) = words.iter().find(|word| !all.contains(&word.as_str())) {
            return Err(Error::not_found("node", word));
        }
        let is_selected = |name: &&&str| words.is_empty() || words.iter().any(|word| word == **name);
        all.iter().filter(is_selected).for_each(|name| say(name));
        Ok(())
    }

    /// `maintenance on|off [<rsc>]`, `maintenance action <rsc> <action>`
    pub(crate) fn maintenance(&mut self, verb: &str, words: &[String]) -> Option<Result<(), Error>> {
        let value = match verb {
            "on" => "true",
            "off" => "false",
            "action" => return Some(self.maintenance_action(words)),
            _ => return None,
        };
        Some(match words {
            [] => self.run("crm_attribute", &["--name", "maintenance-mode", "--update", value]),
            [id] => {
                let set = ["--set-parameter", "maintenance", "--parameter-value", value];
                self.run("crm_resource", &[&["--resource", id, "--meta"], set.as_slice()].concat())
            }
            _ => Err(Error::usage(verb, "[<rsc>]")),
        })
    }

    /// Runs an agent action outside the cluster's control. The resource must be unmanaged.
    fn maintenance_action(&self, words: &[String]) -> Result<(), Error> {
        let [id, action] = words else { return Err(Error::usage("action", "<rsc> <action>")) };
        let option = match action.as_str() {
            "start" | "stop" | "promote" | "demote" => format!("--force-{action}"),
            "monitor" => "--force-check".to_string(),
            "validate-all" => "--validate".to_string(),
            _ => {
                return Err(Error::invalid(format!(
                    "{action}: use start, stop, monitor, promote, demote or validate-all"
                )));
            }
        };
        let doc = self.load()?.1;
        find(&doc, id)?;
        let cluster = unpack(&doc);
        let is_managed =
            cluster.find_rsc(id).is_some_and(|rsc| cluster.rscs[rsc].is(scheduler::ResourceFlags::MANAGED));
        if is_managed && !self.force && !matches!(action.as_str(), "monitor" | "validate-all") {
            return Err(Error::invalid(format!(
                "{id} is not in maintenance mode: 'crm maintenance on {id}' comes first"
            )));
        }
        self.run("crm_resource", &["--resource", id, &option])
    }

    /// `site ticket grant|revoke|standby|activate|show|time|delete <ticket>`
    pub(crate) fn site(&self, verb: &str, words: &[String]) -> Option<Result<(), Error>> {
        let usage = || Error::usage("ticket", "grant|revoke|standby|activate|show|time|delete <ticket>");
        let [action, ticket] = words else { return (verb == "ticket").then(|| Err(usage())) };
        let mut options = vec!["--ticket", ticket.as_str()];
        options.extend(match action.as_str() {
            _ if verb != "ticket" => return None,
            "grant" => ["--grant"].as_slice(),
            "revoke" => &["--revoke"],
            "standby" => &["--standby"],
            "activate" => &["--activate"],
            "show" => &["--get-attr", "granted"],
            "time" => &["--get-attr", "last-granted"],
            "delete" => &["--delete-attr", "granted"],
            _ => return Some(Err(usage())),
        });
        if self.force {
            options.push("--force");
        }
        Some(self.run("crm_ticket", &options))
    }

    /// Waits until the controller on this node answers.
    pub(crate) fn wait_for_startup(&self, words: &[String]) -> Result<(), Error> {
        let limit = words.first().map_or(Some(10), |text| text.parse::<u64>().ok());
        let limit_s = limit.ok_or_else(|| Error::usage("wait_for_startup", "[<seconds>]"))?;
        let end = std::time::Instant::now() + std::time::Duration::from_secs(limit_s);
        while Controller::open(CLIENT, &Place::Live).and_then(|mut c| c.node_info(None)).is_err() {
            if std::time::Instant::now() >= end {
                return Err(Error::invalid("Timed out waiting for cluster"));
            }
            std::thread::sleep(std::time::Duration::from_millis(200));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attributes_become_options() {
        let options = |level: &str, line: &str| {
            let words: Vec<String> = line.split(' ').map(str::to_string).collect();
            let all = Attributes::find(level, &words[0]).unwrap();
            all.options(&words[1..]).ok().map(|options| format!("{} {}", all.program, options.join(" ")))
        };
        for (level, line, want) in [
            (
                "resource",
                "meta A set priority 5",
                "crm_resource --meta --resource A --set-parameter priority --parameter-value 5",
            ),
            ("resource", "param A delete ip", "crm_resource --resource A --delete-parameter ip"),
            ("node", "attribute n1 show x", "crm_attribute --type nodes --node n1 --query --name x"),
            ("node", "status-attr n1 set x 1", "crm_attribute --type status --node n1 --name x --update 1"),
        ] {
            assert_eq!(options(level, line).as_deref(), Some(want));
        }
        for wrong in ["meta A", "meta A set priority", "meta A show priority 5", "meta A change priority 5"] {
            assert!(options("resource", wrong).is_none(), "{wrong}");
        }
    }
}
