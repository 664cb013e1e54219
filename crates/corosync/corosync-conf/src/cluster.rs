//! A typed view of a whole file: nodes, links and quorum.

use crate::Section;

/// Links are numbered from 0 to `MAX_LINKS - 1`.
pub const MAX_LINKS: usize = 8;

/// The attribute that holds a node's address on a link.
pub fn address_key(link: impl std::fmt::Display) -> String {
    format!("ring{link}_addr")
}

/// A `node` section.
#[derive(Debug, Clone, Copy)]
pub struct Node<'a>(pub &'a Section);

impl<'a> Node<'a> {
    pub fn name(self) -> Option<&'a str> {
        self.0.value("name")
    }

    /// The name, or for a node without one its address on link 0.
    pub fn label(self) -> Option<&'a str> {
        self.name().or_else(|| self.address(0))
    }

    pub fn id(self) -> Option<&'a str> {
        self.0.value("nodeid")
    }

    /// Its quorum votes; 1 by default.
    pub fn votes(self) -> u32 {
        self.0.value("quorum_votes").and_then(|votes| votes.parse().ok()).unwrap_or(1)
    }

    pub fn address(self, link: usize) -> Option<&'a str> {
        self.0.value(&address_key(link))
    }

    /// Link numbers with the node's addresses, in ascending order.
    pub fn addresses(self) -> impl Iterator<Item = (usize, &'a str)> {
        (0..MAX_LINKS).filter_map(move |link| Some((link, self.address(link)?)))
    }
}

impl Section {
    pub fn nodes(&self) -> impl Iterator<Item = Node<'_>> {
        self.all("nodelist").flat_map(|list| list.all("node")).map(Node)
    }

    pub fn nodes_mut(&mut self) -> impl Iterator<Item = &mut Section> {
        let lists = self.sections.iter_mut().filter(|list| list.name == "nodelist");
        lists.flat_map(|list| &mut list.sections).filter(|node| node.name == "node")
    }

    /// The names of the nodes that have one.
    pub fn node_names(&self) -> impl Iterator<Item = &str> {
        self.nodes().filter_map(Node::name)
    }

    /// The [label](Node::label) of each node.
    pub fn node_labels(&self) -> Vec<String> {
        self.nodes().filter_map(Node::label).map(str::to_string).collect()
    }

    /// The numbers of the links on which any node has an address.
    pub fn links(&self) -> Vec<usize> {
        (0..MAX_LINKS).filter(|link| self.nodes().any(|node| node.address(*link).is_some())).collect()
    }

    /// The link that an `interface` section configures.
    pub fn link_number(&self) -> &str {
        self.value("linknumber").unwrap_or("0")
    }

    /// The effective value of an attribute in the subsections with this name, which may be repeated.
    pub fn value_in(&self, section: &str, name: &str) -> Option<&str> {
        self.sections.iter().rev().filter(|inner| inner.name == section).find_map(|inner| inner.value(name))
    }

    pub fn cluster_name(&self) -> Option<&str> {
        self.value_in("totem", "cluster_name")
    }

    pub fn transport(&self) -> &str {
        self.value_in("totem", "transport").unwrap_or("knet")
    }

    /// Whether the nodes authenticate their packets. Only knet can, and `secauth: on` implies a hash.
    pub fn is_authenticated(&self) -> bool {
        let has_hash = match self.value_in("totem", "crypto_hash") {
            Some(hash) => hash != "none",
            None => self.value_in("totem", "secauth") == Some("on"),
        };
        has_hash && self.transport() == "knet"
    }

    pub fn quorum_device(&self) -> Option<&Section> {
        let devices = self.all("quorum").flat_map(|quorum| quorum.all("device"));
        devices.filter(|device| device.value("model").is_some()).last()
    }

    pub fn has_auto_tie_breaker(&self) -> bool {
        self.value_in("quorum", "auto_tie_breaker") == Some("1")
    }

    /// Sets `two_node` for two nodes with neither a tie breaker nor a quorum device, and removes it otherwise.
    pub fn update_two_node(&mut self) {
        let is_two_node =
            self.nodes().count() == 2 && !self.has_auto_tie_breaker() && self.quorum_device().is_none();
        if is_two_node || self.all("quorum").next().is_some() {
            self.ensure("quorum").set("two_node", if is_two_node { "1" } else { "" });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODES: &str = "nodelist {\n node {\n  ring0_addr: 1.2.3.4\n  name: a\n }\n node {\n ring0_addr: fe80::1\n ring2_addr: b\n }\n}\n";

    #[test]
    fn a_node_without_a_name_is_labelled_with_its_address() {
        let conf = Section::parse(NODES).unwrap();
        assert_eq!(conf.node_labels(), ["a", "fe80::1"]);
        assert_eq!(conf.node_names().collect::<Vec<_>>(), ["a"]);
        assert_eq!(conf.links(), [0, 2]);
    }

    /// The rules are those of corosync.conf(5).
    #[test]
    fn only_knet_with_a_hash_is_authenticated() {
        for (totem, expected) in [
            ("", false),
            ("crypto_hash: none", false),
            ("crypto_hash: sha256", true),
            ("secauth: on", true),
            ("secauth: on\ncrypto_hash: none", false),
            ("transport: udpu", false),
        ] {
            let conf = Section::parse(&format!("totem {{\n{totem}\n}}\n")).unwrap();
            assert_eq!(conf.is_authenticated(), expected, "{totem}");
        }
    }

    #[test]
    fn a_quorum_device_replaces_two_node() {
        let mut conf = Section::parse(NODES).unwrap();
        conf.update_two_node();
        assert_eq!(conf.value_in("quorum", "two_node"), Some("1"));
        conf.ensure("quorum").ensure("device").set("model", "net");
        conf.update_two_node();
        assert_eq!(conf.value_in("quorum", "two_node"), None);
    }
}
