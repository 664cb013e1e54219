//! The `node` level.

use cib_model::nodes;
use cib_model::nvset::{self, SetKind};
use pacemaker_client::{Controller, Place};

use crate::Error;
use crate::shell::{CLIENT, Shell, info, say, unpack};

impl Shell {
    pub(crate) fn node(&mut self, verb: &str, words: &[String]) -> Option<Result<(), Error>> {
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
    fn nodes(&self, verb: &str, words: &[String]) -> Result<Vec<String>, Error> {
        let doc = self.load()?.1;
        let names = match words {
            [] => vec![local_node()?],
            [all] if all == "--all" => nodes::elements(&doc)
                .into_iter()
                .filter_map(|node| node.attr("uname"))
                .map(str::to_string)
                .collect(),
            names => names.to_vec(),
        };
        match names.iter().find(|name| nodes::by_name(&doc, name).is_none()) {
            Some(name) => Err(Error::invalid(format!("node.{verb}: Node \"{name}\" is not a cluster node"))),
            None => Ok(names),
        }
    }

    /// Sets a permanent attribute of nodes, in one change.
    fn set_nodes(&self, nodes: &[String], name: &str, value: &str) -> Result<(), Error> {
        self.store()?.run(|env| admin::node::enforce_attribute(env, nodes, name, value))?;
        Ok(())
    }

    /// `standby [<node>...|--all] [reboot|forever]` and `online [<node>...|--all]`
    fn standby(&self, verb: &str, words: &[String]) -> Result<(), Error> {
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
                self.end_transient_standby(node)?;
            }
            info(&format!("{verb} node {node}"));
        }
        Ok(())
    }

    /// Ends a standby whose lifetime is `reboot`.
    fn end_transient_standby(&self, node: &str) -> Result<(), Error> {
        let doc = self.load()?.1;
        let states =
            doc.root_element().child("status").into_iter().flat_map(|all| all.children_named("node_state"));
        let own = states.into_iter().find(|state| state.attr("uname") == Some(node));
        let mut pairs = own
            .and_then(|state| state.child("transient_attributes"))
            .into_iter()
            .flat_map(nvset::pairs_below);
        let is_set = pairs
            .any(|pair| pair.is_named("standby") && !matches!(pair.value(), Some("off" | "false") | None));
        if !is_set {
            return Ok(());
        }
        self.run("crm_standby", &["--node", node, "--delete", "--lifetime", "reboot"])
    }

    fn node_list(&self, only: Option<&String>) -> Result<(), Error> {
        let doc = self.load()?.1;
        let cluster = unpack(&doc);
        let mut any = false;
        for node in nodes::elements(&doc) {
            let name = node.attr("uname").unwrap_or_default();
            if only.is_some_and(|o| o != name) {
                continue;
            }
            any = true;
            let kind = node.attr("type").unwrap_or("member");
            let online = cluster.find_node(name).is_some_and(|n| cluster.nodes[n].online);
            let state = if online { "" } else { "(offline)" };
            say(&format!("{name}({}): {kind}{state}", node.attr("id").unwrap_or_default()));
            let pairs = nvset::own_pairs(node, SetKind::Instance).filter_map(|pair| pair.entry());
            let pairs: Vec<String> = pairs.map(|(name, value)| format!("{name}={value}")).collect();
            if !pairs.is_empty() {
                say(&format!("\t{}", pairs.join(" ")));
            }
        }
        match only {
            Some(name) if !any => Err(Error::not_found("node", name)),
            _ => Ok(()),
        }
    }
}

fn local_node() -> Result<String, pacemaker_client::Error> {
    let info = Controller::open(CLIENT, &Place::Live)?.node_info(None)?;
    info.name.ok_or_else(|| pacemaker_client::Error::Protocol("the local node has no name yet".into()))
}
