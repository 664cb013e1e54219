//! The part of a definition that Corosync needs: the nodes, the key and the fast timeout.

use admin::cluster::Plan;
use corosync_conf::{MAX_LINKS, RING_DIGEST, Section, address_key};

use super::print::nodes_of;
use super::{Definition, Node};
use crate::{fast, pairs};

/// The [`Definition::ring`] from which a corosync.conf was derived, if it was.
pub fn ring_of(conf: &Section) -> Option<&str> {
    conf.value_in(RING_DIGEST.0, RING_DIGEST.1)
}

impl Node {
    /// Whether corosync.conf has this node with this id, at whatever address.
    pub fn is_in(&self, conf: &Section) -> bool {
        conf.nodes().any(|node| node.name() == Some(&self.name) && node.id() == Some(&self.id.to_string()))
    }
}

impl Definition {
    fn is_fast(&self) -> bool {
        self.virtual_ips.iter().any(|request| request.is_fast)
    }

    /// A digest of what [`Definition::conf`] derives, and of the key. The name is left out, because only a restart changes it.
    pub fn ring(&self) -> String {
        let nodes =
            self.nodes.iter().map(|Node { name, id, addresses }| format!("{name} {id} {addresses:?}\n"));
        self.key.digest(&format!("{}fast {}", String::from_iter(nodes), self.is_fast()))
    }

    pub fn has_nodes_of(&self, conf: &Section) -> bool {
        nodes_of(conf).is_ok_and(|nodes| nodes == self.nodes)
    }

    /// corosync.conf for this definition. It keeps those settings of the `present` one for which the file has no key.
    pub fn conf(&self, present: Option<&Section>) -> Section {
        let mut conf = present.cloned().unwrap_or_else(new_conf);
        conf.merge_repeated();
        conf.ensure("totem").set("cluster_name", &self.name);

        let list = conf.ensure("nodelist");
        let earlier = std::mem::take(&mut list.sections);
        for node in &self.nodes {
            let kept = earlier.iter().find(|section| section.value("name") == Some(&node.name));
            let mut section = kept.cloned().unwrap_or_else(|| Section::new("node"));
            for link in 0..MAX_LINKS {
                section.set(
                    &address_key(link),
                    &node.addresses.get(link).map(ToString::to_string).unwrap_or_default(),
                );
            }
            section.set("name", &node.name);
            section.set("nodeid", &node.id.to_string());
            list.sections.push(section);
        }
        conf.update_two_node();

        let links = Vec::from_iter(conf.links().iter().map(ToString::to_string));
        let is_used = |interface: &Section| links.iter().any(|link| link == interface.link_number());
        conf.ensure("totem").sections.retain(|section| section.name != "interface" || is_used(section));

        fast::set(&mut conf, self.is_fast());
        conf.ensure(RING_DIGEST.0).set(RING_DIGEST.1, &self.ring());
        conf
    }
}

/// What `relevo vip add` writes for a new cluster, without its nodes. It has no log file, which only the package `corosync`
/// would rotate.
fn new_conf() -> Section {
    let crypto = pairs(&[("cipher", "aes256"), ("hash", "sha256")]);
    let plan = Plan { crypto, is_for_virtual_ips: true, ..Plan::default() };
    let mut conf = Section::parse_lossy(&plan.text(None));

    let logging = conf.ensure("logging");
    logging.set("to_logfile", "no");
    logging.set("logfile", "");
    conf
}
