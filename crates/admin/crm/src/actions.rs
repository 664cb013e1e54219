//! What the commands of the resource, node, cluster, ra and corosync levels do.

use std::process::Command;

use cib_model::iso8601::Zone;
use pacemaker_client::placement::{self, Placement};
use pacemaker_client::{Controller, Error, Place};
use scheduler::{Cluster, Options};
use status::Whereabouts;
use xml::{Document, NodeId};

use crate::shell::{CLIENT, Shell, info, say};
use crate::{meta, render};

/// One of the cluster's programs: that of this very program, whatever else is installed.
pub(crate) fn tool(name: &str) -> Command {
    let mut command = Command::new(sys::child::own_program());
    command.arg(name);
    command
}

impl Shell {
    /// Runs one of the cluster's tools on the same configuration, with its output passed through.
    pub(crate) fn run(&self, program: &str, arguments: &[&str]) -> Result<(), String> {
        let mut command = tool(program);
        self.place.hand_on(&mut command);
        let status = command.args(arguments).status().map_err(|e| format!("{program}: {e}"))?;
        if status.success() {
            return Ok(());
        }
        Err(format!("{program} left with status {}", status.code().unwrap_or(1)))
    }

    pub(crate) fn resource(&mut self, verb: &str, words: &[String]) -> Option<Result<(), String>> {
        Some(match verb {
            "status" | "list" | "show" | "locate" if words.is_empty() => self.resource_list(),
            "status" | "list" | "show" | "locate" => words.iter().try_for_each(|id| self.resource_place(id)),
            "start" | "stop" | "promote" | "demote" => self.roles(verb, words),
            "manage" | "unmanage" => {
                let value = if verb == "manage" { "true" } else { "false" };
                self.set_meta(words, "is-managed", value)
            }
            "maintenance" => {
                let value = match words.get(1).map(String::as_str) {
                    None | Some("on" | "true" | "yes") => "true",
                    Some("off" | "false" | "no") => "false",
                    Some(other) => {
                        return Some(Err(format!("bad syntax: maintenance is on or off, not '{other}'")));
                    }
                };
                self.set_meta(words.get(..1).unwrap_or_default(), "maintenance", value)
            }
            "move" | "migrate" | "ban" => self.place(verb, words),
            "clear" | "unmove" | "unmigrate" | "unban" => match words.first() {
                Some(id) => self.clear(id, words.get(1)),
                None => Err(format!("syntax in {verb}: {verb} <rsc> [<node>]")),
            },
            "cleanup" => self.cleanup(verb, words),
            "refresh" | "reprobe" => self.cleanup("refresh", words),
            "restart" => self.restart(words),
            "wait" => self.run("crm_resource", &["--wait"]),
            "constraints" => match words {
                [id] => self.run("crm_resource", &["--constraints", "--resource", id]),
                _ => Err("syntax in constraints: constraints <rsc>".into()),
            },
            "fail" => self.fail(words),
            "failcount" => self.fail_count(words),
            "operations" => self.operations(words),
            "scores" => self.run("crm_simulate", &["--show-scores", "--show-utilization", "--live-check"]),
            "secret" => self.secret(words),
            "trace" | "untrace" => self.trace(verb, words),
            _ => return None,
        })
    }

    fn resource_list(&self) -> Result<(), String> {
        self.run("crm_resource", &["--list"])
    }

    fn resource_place(&self, id: &str) -> Result<(), String> {
        let doc = self.load()?.1;
        find(&doc, id)?;
        self.run("crm_resource", &["--locate", "--resource", id])
    }

    fn roles(&self, verb: &str, ids: &[String]) -> Result<(), String> {
        if let ("promote" | "demote", [id]) = (verb, ids) {
            let doc = self.load()?.1;
            if !is_promotable(&doc, find(&doc, id)?) {
                return Err(format!("{id} is not a promotable resource"));
            }
        }
        let role = match verb {
            "start" => "Started",
            "stop" => "Stopped",
            "promote" => "Promoted",
            _ => "Unpromoted",
        };
        self.set_meta(ids, "target-role", role)
    }

    fn place(&self, verb: &str, words: &[String]) -> Result<(), String> {
        let usage = || format!("syntax in {verb}: {verb} <rsc> [<node>] [<lifetime>] [force]");
        let rest: Vec<&String> = words.iter().filter(|w| *w != "force" && *w != "--force").collect();
        let is_lifetime = |word: &str| {
            end_of(word).is_some() && self.load().is_ok_and(|(_, doc)| known_node(&doc, word).is_err())
        };
        let (id, node, lifetime) = match rest.as_slice() {
            [id] => (*id, None, None),
            [id, second] if is_lifetime(second) => (*id, None, Some(*second)),
            [id, node] => (*id, Some(*node), None),
            [id, node, lifetime] => (*id, Some(*node), Some(*lifetime)),
            _ => return Err(usage()),
        };
        if verb != "ban" && node.is_none() && !self.force && rest.len() == words.len() {
            return Err(format!(
                "No target node: name one, or add 'force' to ban {id} from the node where it runs now"
            ));
        }
        let end = match lifetime {
            None => None,
            Some(text) => Some(end_of(text).ok_or_else(|| format!("'{text}' is not a duration"))?),
        };
        let mut made = String::new();
        self.change(|doc| {
            find(doc, id)?;
            let target = match node {
                Some(node) => known_node(doc, node)?,
                None => active_on(doc, id)?,
            };
            let request = Placement { resource: id, node: &target, role: None, until: end.as_deref() };
            if verb == "ban" || node.is_none() {
                placement::ban(doc, &request);
            } else {
                placement::bring(doc, &request);
            }
            made = target;
            Ok(())
        })?;
        if verb == "ban" {
            info(&format!("Ban constraint created for {id} on {made}"));
        } else {
            let way = if node.is_some() { "to" } else { "away from" };
            info(&format!("Move constraint created for {id} {way} {made}"));
        }
        info(&format!("Use `crm resource clear {id}` to remove this constraint"));
        Ok(())
    }

    fn clear(&self, id: &str, node: Option<&String>) -> Result<(), String> {
        self.change(|doc| {
            find(doc, id)?;
            placement::clear(doc, id, node.map(String::as_str));
            Ok(())
        })?;
        info(&format!("Removed migration constraints for {id}"));
        Ok(())
    }

    fn restart(&self, ids: &[String]) -> Result<(), String> {
        for id in ids {
            info(&format!("ordering {id} to stop"));
            self.set_meta(std::slice::from_ref(id), "target-role", "Stopped")?;
            self.run("crm_resource", &["--wait"])?;
            info(&format!("ordering {id} to start"));
            self.set_meta(std::slice::from_ref(id), "target-role", "Started")?;
        }
        Ok(())
    }

    pub(crate) fn node(&mut self, verb: &str, words: &[String]) -> Option<Result<(), String>> {
        Some(match verb {
            "standby" | "online" => self.standby(verb, words),
            "maintenance" => {
                self.nodes(verb, words).and_then(|nodes| self.set_nodes(&nodes, "maintenance", "true"))
            }
            "ready" => {
                self.nodes(verb, words).and_then(|nodes| self.set_nodes(&nodes, "maintenance", "false"))
            }
            "show" | "list" | "status" => self.node_list(words.first()),
            "fence" => self.fence_node(words),
            "clearstate" => self.clear_state(words),
            "delete" => self.delete_node(words),
            "server" => self.servers(words),
            _ => return None,
        })
    }

    /// The nodes that a command names: those listed, all with `--all`, or else the local one.
    fn nodes(&self, verb: &str, words: &[String]) -> Result<Vec<String>, String> {
        let doc = self.load()?.1;
        let names = match words {
            [] => vec![local_node().map_err(|error| error.to_string())?],
            [all] if all == "--all" => {
                let nodes = doc.root_element().path(&["configuration", "nodes"]);
                let nodes = nodes.into_iter().flat_map(|nodes| nodes.children_named("node"));
                nodes.filter_map(|node| node.attr("uname")).map(str::to_string).collect()
            }
            names => names.to_vec(),
        };
        match names.iter().find(|name| node_element(&doc, name).is_none()) {
            Some(name) => Err(format!("node.{verb}: Node \"{name}\" is not a cluster node")),
            None => Ok(names),
        }
    }

    /// Sets a permanent attribute of nodes, in one change.
    fn set_nodes(&self, nodes: &[String], name: &str, value: &str) -> Result<(), String> {
        self.change(|doc| {
            for node in nodes {
                let element = node_element(doc, node).ok_or_else(|| format!("Not our node: {node}"))?;
                let set_id = format!("nodes-{}", doc.attr(element, "id").unwrap_or_default());
                meta::set(doc, element, "instance_attributes", &set_id, name, value);
            }
            Ok(())
        })
    }

    /// `standby [<node>...|--all] [reboot|forever]` and `online [<node>...|--all]`
    fn standby(&self, verb: &str, words: &[String]) -> Result<(), String> {
        let (lifetime, names) = match words.split_last() {
            Some((last, rest)) if matches!(last.as_str(), "reboot" | "forever") => (last.as_str(), rest),
            _ => ("forever", words),
        };
        let nodes = self.nodes(verb, names)?;
        let is_transient = verb == "standby" && lifetime == "reboot";
        if !is_transient {
            self.set_nodes(&nodes, "standby", if verb == "standby" { "on" } else { "off" })?;
        }
        for node in &nodes {
            if is_transient {
                self.run("crm_standby", &["--node", node, "--update", "on", "--lifetime", "reboot"])?;
            } else {
                self.end_short_standby(node)?;
            }
            info(&format!("{verb} node {node}"));
        }
        Ok(())
    }

    /// Ends a standby that would hold until the node restarts.
    fn end_short_standby(&self, node: &str) -> Result<(), String> {
        let doc = self.load()?.1;
        let states =
            doc.root_element().child("status").into_iter().flat_map(|all| all.children_named("node_state"));
        let own = states.into_iter().find(|state| state.attr("uname") == Some(node));
        let sets = own
            .and_then(|state| state.child("transient_attributes"))
            .into_iter()
            .flat_map(|all| all.children());
        let is_set = sets.flat_map(|set| set.children()).any(|pair| {
            pair.attr("name") == Some("standby")
                && !matches!(pair.attr("value"), Some("off" | "false") | None)
        });
        if !is_set {
            return Ok(());
        }
        self.run("crm_standby", &["--node", node, "--delete", "--lifetime", "reboot"])
    }

    fn node_list(&self, only: Option<&String>) -> Result<(), String> {
        let doc = self.load()?.1;
        let cluster = unpack(&doc);
        let nodes = doc.root_element().path(&["configuration", "nodes"]);
        let mut any = false;
        for node in nodes.into_iter().flat_map(|n| n.children_named("node")) {
            let name = node.attr("uname").unwrap_or_default();
            if only.is_some_and(|o| o != name) {
                continue;
            }
            any = true;
            let kind = node.attr("type").unwrap_or("member");
            let online = cluster.find_node(name).is_some_and(|n| cluster.nodes[n].online);
            let state = if online { "" } else { "(offline)" };
            say(&format!("{name}({}): {kind}{state}", node.attr("id").unwrap_or_default()));
            let pairs: Vec<String> = node
                .children_named("instance_attributes")
                .flat_map(|s| s.children())
                .filter_map(|p| Some(format!("{}={}", p.attr("name")?, p.attr("value")?)))
                .collect();
            if !pairs.is_empty() {
                say(&format!("\t{}", pairs.join(" ")));
            }
        }
        match only {
            Some(name) if !any => Err(format!("node {name} does not exist")),
            _ => Ok(()),
        }
    }
}

pub(crate) fn scheduler_options() -> Options {
    let zone = Zone::Local(sys::clock::utc_offset_s);
    Options { now_s: sys::clock::now_s(), zone, ..Options::default() }
}

pub(crate) fn unpack(doc: &Document) -> Cluster {
    Cluster::unpack(doc, &scheduler_options())
}

fn local_node() -> Result<String, Error> {
    let info = Controller::open(CLIENT, &Place::Live)?.node_info(None)?;
    info.name.ok_or_else(|| Error::Protocol("the local node has no name yet".into()))
}

fn end_of(text: &str) -> Option<String> {
    placement::end_of_lifetime(text, jiff::Timestamp::now().as_second())
}

pub(crate) fn find(doc: &Document, id: &str) -> Result<NodeId, String> {
    render::objects(doc)
        .into_iter()
        .find(|o| {
            o.attr("id") == Some(id)
                && matches!(o.name(), "primitive" | "group" | "clone" | "master" | "bundle")
        })
        .map(|o| o.id())
        .ok_or_else(|| format!("resource {id} does not exist"))
}

/// The configured name of a node, which may be typed in another case.
fn known_node(doc: &Document, name: &str) -> Result<String, String> {
    let cluster = unpack(doc);
    let node = cluster.find_node(name).ok_or_else(|| format!("Not our node: {name}"))?;
    Ok(cluster.node_name(node).to_string())
}

fn node_element(doc: &Document, name: &str) -> Option<NodeId> {
    let nodes = doc.root_element().path(&["configuration", "nodes"])?;
    nodes.children().find(|n| n.attr("uname") == Some(name)).map(|n| n.id())
}

fn active_on(doc: &Document, id: &str) -> Result<String, String> {
    let places = Whereabouts::of(&unpack(doc), id);
    places.meant().map(str::to_string).ok_or_else(|| match places.active.as_slice() {
        [] => format!("resource {id} does not run: name the node"),
        many => format!("resource {id} is active on several nodes ({}): name the node", many.join(", ")),
    })
}

pub(crate) fn is_promotable(doc: &Document, node: NodeId) -> bool {
    let metas = doc.element(node).children_named("meta_attributes").flat_map(|set| set.children());
    let mut metas = metas.filter(|pair| pair.attr("name") == Some("promotable"));
    doc.name(node) == "master" || metas.any(|pair| pair.attr("value").is_some_and(|value| value != "false"))
}

impl Shell {
    pub(crate) fn cluster(&self, verb: &str, words: &[String]) -> Option<Result<(), String>> {
        let all: Vec<&str> = words.iter().map(String::as_str).collect();
        match verb {
            "status" => Some(self.run("pcs", &["cluster", "status"])),
            "start" | "stop" | "enable" | "disable" => {
                Some(self.run("pcs", &[["cluster", verb].as_slice(), all.as_slice()].concat()))
            }
            "wait_for_startup" => Some(self.wait_for_startup(words)),
            "restart" => Some(
                self.run("pcs", &["cluster", "stop"]).and_then(|()| self.run("pcs", &["cluster", "start"])),
            ),
            _ => None,
        }
    }

    pub(crate) fn ra(&self, verb: &str, words: &[String]) -> Option<Result<(), String>> {
        let first = words.first().map_or("", String::as_str);
        let agents = words.join(":");
        match verb {
            "classes" => Some(agent_classes()),
            "providers" => Some(self.run("crm_resource", &["--list-ocf-alternatives", first])),
            "list" => Some(self.run("crm_resource", &["--list-agents", &agents])),
            "info" | "meta" => Some(self.run("pcs", &["resource", "describe", first])),
            _ => None,
        }
    }

    pub(crate) fn corosync(&self, verb: &str) -> Option<Result<(), String>> {
        match verb {
            "status" => Some(self.run("corosync-quorumtool", &["-s"])),
            "show" => Some(self.run("pcs", &["cluster", "corosync"])),
            "reload" => Some(self.run("corosync-cfgtool", &["-R"])),
            _ => None,
        }
    }
}

/// Prints the classes of agents, with the providers of OCF agents.
fn agent_classes() -> Result<(), String> {
    let list = |option: &str| {
        let output =
            tool("crm_resource").arg(option).output().map_err(|error| format!("crm_resource: {error}"))?;
        let mut names: Vec<String> =
            String::from_utf8_lossy(&output.stdout).split_whitespace().map(str::to_string).collect();
        names.sort();
        Ok::<_, String>(names)
    };
    for class in list("--list-standards")? {
        match class.as_str() {
            "ocf" => say(&format!("ocf / {}", list("--list-ocf-providers")?.join(" "))),
            _ => say(&class),
        }
    }
    Ok(())
}
