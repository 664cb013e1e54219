//! Keeps the CIB's node entries in step with Corosync when node ids or names change, for example after `corosync.conf`
//! was rewritten or a saved configuration was loaded into a new cluster.

use base::NodeId;
use cib::{Operation, options};
use xml::{Document, Element};

use crate::core::{Controller, Env};

/// The id and name of each cluster node in `<nodes>` or `<status>`. Remote nodes have no numeric id.
fn entries<'a>(section: Option<Element<'a>>) -> Vec<(NodeId, &'a str)> {
    let is_remote = |entry: &Element<'_>| {
        entry.attr("type") == Some("remote") || entry.attr("remote_node") == Some("true")
    };
    let entries = section.into_iter().flat_map(Element::children).filter(|entry| !is_remote(entry));
    entries.filter_map(|entry| Some((entry.attr("id")?.parse().ok()?, entry.attr("uname")?))).collect()
}

impl Controller {
    /// Corosync's nodes. A running node outranks the node list, which may be older.
    fn current_nodes(&self) -> Vec<(NodeId, String)> {
        let mut nodes: Vec<(NodeId, String)> =
            self.peers.running().map(|peer| (peer.id, peer.name.clone())).collect();
        for (id, name) in &self.config.nodes {
            if !nodes.iter().any(|(known_id, known)| known_id == id || known.eq_ignore_ascii_case(name)) {
                nodes.push((*id, name.clone()));
            }
        }
        nodes.retain(|(_, name)| !name.is_empty());
        nodes
    }

    /// Replaces entries that have a node's name under another id, and renames those that have its id under another
    /// name. Returns whether there were any.
    pub(crate) fn reconcile_nodes(&mut self, env: &Env<'_>) -> bool {
        let root = env.cib.root_element();
        let (configured, states) =
            (entries(root.path(&["configuration", "nodes"])), entries(root.child("status")));
        let current = self.current_nodes();
        let has_other_id = |(id, name): &&(NodeId, &str)| {
            let is_current = current.iter().any(|(own, known)| own == id && known.eq_ignore_ascii_case(name));
            !is_current && current.iter().any(|(_, known)| known.eq_ignore_ascii_case(name))
        };
        let mut has_changed = false;
        for (path, section) in
            [("/cib/configuration/nodes/node", &configured), ("/cib/status/node_state", &states)]
        {
            // A quote would change the meaning of the XPath, and no host name has one.
            for (id, name) in section.iter().filter(has_other_id).filter(|(_, name)| !name.contains('\'')) {
                let xpath = format!("{path}[@id='{id}'][@uname='{name}']");
                self.log(&format!("Node {name} no longer has the id {id}: deleting {xpath}"));
                self.change_cib(Operation::Delete, Some(&xpath), options::XPATH | options::MULTIPLE, None);
                has_changed = true;
            }
        }
        for (id, name) in &current {
            let is_renamed = |(old_id, old): &&(NodeId, &str)| old_id == id && old != name;
            let is_renumbered =
                |(old_id, old): &&(NodeId, &str)| old_id != id && old.eq_ignore_ascii_case(name);
            if configured.iter().any(|entry| is_renamed(&entry) || is_renumbered(&entry)) {
                self.enter_node(*id, name);
                has_changed = true;
            }
            if states.iter().any(|state| is_renamed(&state) && !has_other_id(&state)) {
                let mut state = Document::new("node_state");
                let top = state.root();
                state.set_attr(top, "id", &id.to_string());
                state.set_attr(top, "uname", name);
                self.change_cib(Operation::Modify, Some("status"), 0, Some(state));
                has_changed = true;
            }
        }
        has_changed
    }
}
