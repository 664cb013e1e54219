//! The facts that `expect` lines can check, and their actual values.

use std::collections::BTreeSet;

use base::iso8601::{Moment, Zone};
use base::{NodeId, Score};
use cib_model::ClusterOptions;

use crate::cluster::Cluster;
use crate::cluster::configuration::name;
use crate::cluster::promotable::promoted;

/// Scenario options have no rules, so any time will do.
const ANY_TIME: Moment = Moment { epoch_s: 0, zone: Zone::Fixed(0) };

/// The fact that an `expect` line checks.
#[derive(Debug, Clone)]
pub(super) enum Fact {
    /// Where a resource runs.
    Place(String),
    /// Which nodes have this cluster option in their copies of the CIB.
    Option {
        name: String,
        value: String,
    },
    /// Where the promoted instance of a clone runs.
    Promoted(String),
    /// The calls of a resource's agent on a node.
    Calls(String, NodeId),
    /// Which nodes have this transient attribute.
    Attribute(String),
    /// Whether all nodes ask for the short token timeout.
    Timeouts,
    Fenced,
    Quorum,
    /// Whether the cluster reports clock skew between nodes.
    Clocks,
    /// The fail counts of all resources on all nodes, added up.
    Failures,
    Started,
    Stopped,
    Confirmed,
}

impl Cluster {
    /// The actual value of a fact, in scenario syntax.
    pub(super) fn fact(&mut self, fact: &Fact) -> String {
        match fact {
            Fact::Place(resource) => {
                let hosts = self.hosts.values().filter(|host| host.active.contains(resource));
                format!("{resource} {}", places(hosts.map(|host| host.id)))
            }
            Fact::Promoted(resource) => {
                let hosts = self.hosts.values().filter(|host| host.active.contains(&promoted(resource)));
                format!("promoted {resource} {}", places(hosts.map(|host| host.id)))
            }
            Fact::Calls(resource, id) => {
                let calls =
                    self.script.as_mut().and_then(|script| script.calls.remove(&(resource.clone(), *id)));
                list(&format!("calls {resource} on {}", name(*id)), calls.unwrap_or_default(), "nothing")
            }
            Fact::Attribute(attribute) => {
                let copies = self.hosts.values().filter_map(|host| host.pacemaker.as_ref());
                let ids: BTreeSet<NodeId> =
                    copies.flat_map(|pacemaker| nodes_with(pacemaker.copy(), attribute)).collect();
                format!("attribute {attribute} {}", places(ids.into_iter()))
            }
            Fact::Option { name: option, value } => {
                let has = |host: &&crate::cluster::Host| {
                    let cib = host.pacemaker.as_ref().map(pacemaker_core::Pacemaker::copy);
                    cib.is_some_and(|cib| ClusterOptions::of(cib, ANY_TIME).get(option) == Some(value))
                };
                let hosts = self.hosts.values().filter(has).map(|host| host.id);
                format!("{option}={value} {}", places(hosts))
            }
            Fact::Quorum => {
                let nodes = self.ring.nodes.values().filter(|node| !self.ring.paused.contains_key(&node.id));
                let quorate = nodes.filter(|node| node.is_settled() && node.core.engine.is_quorate());
                list("quorum", quorate.map(|node| name(node.id)), "nobody")
            }
            Fact::Timeouts => {
                let mut daemons = self.hosts.values().filter_map(|host| host.pacemaker.as_ref());
                let is_short = daemons.all(pacemaker_core::Pacemaker::wants_short_timeouts);
                format!("timeouts {}", if is_short { "short" } else { "default" })
            }
            Fact::Clocks => {
                let mut copies = self.hosts.values().filter_map(|host| host.pacemaker.as_ref());
                let differ = copies.any(|pacemaker| has_clocks_that_differ(pacemaker.copy()));
                format!("clocks {}", if differ { "differ" } else { "equal" })
            }
            Fact::Failures => {
                let copies = self.hosts.values().filter_map(|host| host.pacemaker.as_ref());
                format!(
                    "failures {}",
                    copies.map(|pacemaker| failures(pacemaker.copy())).max().unwrap_or_default()
                )
            }
            Fact::Fenced | Fact::Started | Fact::Stopped | Fact::Confirmed => {
                let Some(script) = &mut self.script else { return String::new() };
                match fact {
                    Fact::Started => list("started", std::mem::take(&mut script.started), "nothing"),
                    Fact::Stopped => list("stopped", std::mem::take(&mut script.stopped), "nothing"),
                    Fact::Confirmed => list("confirmed", std::mem::take(&mut script.confirmed), "nothing"),
                    _ => list("fenced", script.fenced.iter().copied().map(name), "nobody"),
                }
            }
        }
    }
}

/// Whether any node's clock is reported to differ from the DC's.
fn has_clocks_that_differ(cib: &xml::Document) -> bool {
    let mut pairs = cib.root_element().descendants();
    pairs.any(|pair| pair.attr("name") == Some(base::CLOCK_ATTRIBUTE))
}

fn nodes_with(cib: &xml::Document, attribute: &str) -> Vec<NodeId> {
    let states = cib.root_element().child("status").into_iter().flat_map(|status| status.children());
    let states = states.filter(|state| state.descendants().any(|pair| pair.attr("name") == Some(attribute)));
    states.filter_map(|state| state.attr("id")?.parse().ok()).collect()
}

fn failures(cib: &xml::Document) -> Score {
    let pairs = cib.root_element().descendants();
    let counts = pairs.filter(|pair| pair.attr("name").is_some_and(|name| name.starts_with("fail-count-")));
    counts
        .filter_map(|pair| pair.attr("value")?.parse::<Score>().ok())
        .fold(Score::ZERO, |sum, count| sum + count)
}

fn places(ids: impl Iterator<Item = NodeId>) -> String {
    match list("on", ids.map(name), "") {
        none if none == "on " => "nowhere".into(),
        places => places,
    }
}

fn list(what: &str, items: impl IntoIterator<Item = String>, none: &str) -> String {
    let items: Vec<String> = items.into_iter().collect();
    format!("{what} {}", if items.is_empty() { none.to_string() } else { items.join(" ") })
}
