//! What somebody should do something about, one line each, with the command that mends it.

use scheduler::{Cluster, Decision};
use serde::Serialize;
use status::fencing::Known;

use crate::{Kind, Picture, State};

/// Resources that are named for not being where they are preferred: a node that is away may displace hundreds.
const DISPLACED_MAX: usize = 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Weight {
    /// Services are down, or nothing would take them over.
    Serious,
    Notice,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Warning {
    /// A word for programs, which stays the same.
    pub code: &'static str,
    pub weight: Weight,
    /// What it is about: a resource, a node, or nothing.
    pub about: String,
    pub text: String,
    pub fix: Option<String>,
}

impl Warning {
    /// What stands in a status beside what runs and what does not, and why.
    pub fn is_for_status(&self) -> bool {
        matches!(
            self.code,
            "agent-missing"
                | "boot"
                | "clocks"
                | "displaced"
                | "last-vote"
                | "network"
                | "no-quorum"
                | "no-survivor"
                | "short-timeout"
        )
    }
}

pub(crate) fn warning(
    code: &'static str,
    weight: Weight,
    about: &str,
    text: String,
    fix: Option<String>,
) -> Warning {
    Warning { code, weight, about: about.to_string(), text, fix }
}

pub(crate) fn all(picture: &Picture, cluster: &Cluster, fencing: &Known) -> Vec<Warning> {
    let mut found = Vec::new();
    if picture.votes.is_some_and(|votes| votes.waits_for_all) {
        let text = "Nothing starts until all nodes have been seen once (wait_for_all)".to_string();
        let fix = "pcs quorum unblock   (only when those that are missing are powered off for certain)";
        found.push(warning("no-quorum", Weight::Serious, "", text, Some(fix.into())));
    } else if !picture.has_quorum {
        let text = "This part of the cluster has no quorum: services that need one are stopped".to_string();
        found.push(warning("no-quorum", Weight::Serious, "", text, Some("corosync-quorumtool".into())));
    }
    // The line about protection is the first of the notices, if something is lacking; the others are about lost nodes.
    let lacking = picture.protection.as_ref().filter(|protection| protection.next.is_some());
    if let Some(protection) = lacking {
        let weight = if cluster.config.fencing_enabled { Weight::Serious } else { Weight::Notice };
        found.push(warning("protection", weight, "", protection.text.clone(), protection.next.clone()));
    }
    let waits = status::notices(cluster, || fencing.clone()).into_iter().skip(usize::from(lacking.is_some()));
    for wait in waits {
        let (text, fix) = match wait.rsplit_once(": pcs stonith confirm") {
            Some((text, node)) => {
                let text = text.trim_end_matches(". If you have seen that it is off").to_string();
                (text, Some(format!("pcs stonith confirm{node}   (only when you have seen that it is off)")))
            }
            None => (wait.clone(), None),
        };
        let node = text.split_whitespace().next().unwrap_or_default().to_string();
        found.push(warning("fencing", Weight::Serious, &node, text, fix));
    }
    if picture.is_maintenance {
        let text = "Maintenance mode: the cluster starts, stops and watches nothing".to_string();
        let fix = "pcs property set maintenance-mode=false".to_string();
        found.push(warning("maintenance-mode", Weight::Notice, "", text, Some(fix)));
    }
    if cluster.config.stop_all {
        let text = "All resources are to be stopped (stop-all-resources)".to_string();
        let fix = "pcs property set stop-all-resources=false".to_string();
        found.push(warning("stop-all-resources", Weight::Serious, "", text, Some(fix)));
    }
    found.extend(cluster.nodes.iter().filter_map(|node| clock(cluster, node)));
    found.extend(cluster.nodes.iter().filter_map(network));
    for unserved in status::unserved(&cluster.doc) {
        found.push(warning("unserved", Weight::Serious, "", unserved.to_string(), None));
    }
    for constraint in picture.constraints.iter().filter(|constraint| constraint.is_left_over) {
        let Kind::Location { resource, node, .. } = &constraint.kind else { continue };
        let node = node.clone().unwrap_or_else(|| "its node".into());
        let text = if constraint.is_against() && matches!(resource.word.as_str(), "Promoted" | "Master") {
            format!("{} is not promoted on {node}, because of a move or ban by hand", resource.id)
        } else if constraint.is_against() {
            format!("{} is kept off {node} by a move or ban by hand", resource.id)
        } else {
            format!("{} is held on {node} by a move by hand", resource.id)
        };
        let fix = format!("pcs resource clear {}", resource.id);
        found.push(warning("left-over", Weight::Notice, &resource.id, text, Some(fix)));
    }
    for (resource, _) in picture.primitives() {
        if resource.state == State::Blocked {
            let text = format!("{} is blocked after a failure: the cluster leaves it as it is", resource.id);
            let fix = format!("pcs resource cleanup {}", resource.id);
            found.push(warning("blocked", Weight::Serious, &resource.id, text, Some(fix)));
        }
    }
    found
}

/// Whether the scheduler has to be asked: not if everything runs on the node that a constraint names for it.
pub(crate) fn may_be_displaced(picture: &Picture) -> bool {
    let is_second = |place: &crate::Place| place.role == "Unpromoted";
    picture.resources.iter().any(|one| !one.places.is_empty() && one.places.iter().all(is_second))
        || picture.constraints.iter().filter(|rule| !rule.is_against()).any(|rule| match &rule.kind {
            Kind::Location { resource, node: Some(node), .. } => picture
                .resource(&resource.id)
                .is_none_or(|one| one.places.iter().all(|place| place.node != *node || is_second(place))),
            Kind::Location { .. } => true,
            Kind::Sets { of, .. } => of == "location",
            _ => false,
        })
}

/// What runs elsewhere than it is preferred.
pub(crate) fn displaced(decision: &Decision) -> Vec<Warning> {
    let all = simulate::why::displaced(decision).take(DISPLACED_MAX);
    all.map(|one| warning("displaced", Weight::Notice, &one.resource, one.text, Some(one.fix))).collect()
}

/// A node that comes back after a power cut, and its cluster does not.
pub(crate) fn boot(node: &str) -> Warning {
    let text = format!("The cluster does not start when {node} boots");
    warning("boot", Weight::Notice, node, text, Some("pcs cluster enable --all".into()))
}

/// A node's clock that is not that of the DC.
fn clock(cluster: &Cluster, node: &scheduler::Node) -> Option<Warning> {
    let ahead_s = node.attr(base::CLOCK_ATTRIBUTE)?.parse::<i64>().ok().filter(|_| node.online)?;
    let (name, dc) = (&node.name, cluster.node_name(cluster.dc?));
    let way = if ahead_s > 0 { "ahead of" } else { "behind" };
    let far = ahead_s.unsigned_abs();
    let text = format!(
        "The clock of {name} is {far} s {way} that of {dc}: rules and the expiry of failures go by the latter"
    );
    Some(warning("clocks", Weight::Notice, name, text, Some("timedatectl set-ntp true (on both)".into())))
}

/// A node whose network manager will take floating addresses away.
fn network(node: &scheduler::Node) -> Option<Warning> {
    let file = node.attr(base::NETWORK_ATTRIBUTE).filter(|_| node.online)?;
    let name = &node.name;
    let text = format!(
        "systemd-networkd on {name} takes floating addresses away whenever it sets their interface up anew"
    );
    // Somebody will type it as it stands.
    let is_plain = file.chars().all(|c| c.is_ascii_alphanumeric() || "-_.@:".contains(c));
    let fix = is_plain.then(|| sys::networkd::remedy(file));
    Some(warning("network", Weight::Notice, name, text, fix))
}
