//! Resources that run, and stay, on another node than the one that their location constraints prefer.

use std::collections::BTreeMap;

use scheduler::{Cluster, Decision, NodeIx, RscIx, Variant};

use super::{Answer, Reason, Step, answer, causes, collect};

/// A primitive or a group that is not where it is preferred.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Displaced {
    pub resource: String,
    /// A whole sentence without its end.
    pub text: String,
    pub fix: String,
}

/// What the constraints give to each node.
type Wishes = BTreeMap<NodeIx, i64>;

/// All of them. A clone has no one place where it should be.
pub fn displaced(decision: &Decision) -> impl Iterator<Item = Displaced> {
    let cluster = &decision.cluster;
    let mut all: BTreeMap<RscIx, Wishes> = BTreeMap::new();
    for location in cluster.locations.iter().filter(|location| !causes::is_own(&location.id)) {
        let top = cluster.top_of(location.rsc, true);
        if matches!(cluster.rscs[top].variant, Variant::Primitive | Variant::Group) {
            for (node, slot) in location.nodes.iter().filter(|(_, slot)| slot.score > 0) {
                *all.entry(top).or_default().entry(*node).or_default() += i64::from(slot.score);
            }
        }
    }
    all.into_iter().filter_map(|(top, wishes)| one(cluster, top, &wishes))
}

fn one(cluster: &Cluster, top: RscIx, wishes: &Wishes) -> Option<Displaced> {
    let mut members = Vec::new();
    collect(cluster, top, &mut members);
    let first = &cluster.rscs[*members.first()?];
    let here = first.assigned.filter(|node| first.active_nodes.contains(node))?;
    let (best, wish) = wishes.iter().max_by_key(|(_, wish)| **wish)?;
    if wishes.get(&here) == Some(wish) {
        return None;
    }
    let (resource, here, best) =
        (cluster.rscs[top].id.to_string(), cluster.node_name(here), cluster.node_name(*best));
    let answers: Vec<Answer> = members.iter().map(|member| answer(cluster, *member)).collect();
    let (why, fix) = cause(&answers, here, best)
        .map_or_else(|| ("other scores weigh more".to_string(), None), |found| (found.text, found.fix));
    Some(Displaced {
        text: format!("{resource} runs on {here}, not on its preferred {best}: {why}"),
        fix: fix.unwrap_or_else(|| format!("relevo why {resource}")),
        resource,
    })
}

/// What is wrong with the preferred node, or else what weighs most against it or for the other one.
fn cause(answers: &[Answer], here: &str, best: &str) -> Option<Reason> {
    let places = || answers.iter().flat_map(|answer| &answer.nodes);
    if let Some(away) = places().filter(|place| place.node == best).find_map(|place| place.unusable.clone()) {
        return Some(Reason { text: format!("that node is {}", away.text), ..away });
    }
    if let Some(whole) = answers.first()?.reasons.first() {
        return Some(whole.clone());
    }
    let gain = |step: &Step| i64::from(step.to.unwrap_or(0)) - i64::from(step.from.unwrap_or(0));
    let against = places()
        .filter(|place| place.node == best)
        .flat_map(|place| &place.steps)
        .map(|step| (-gain(step), step));
    let holding = places()
        .filter(|place| place.node == here)
        .flat_map(|place| &place.steps)
        .map(|step| (gain(step), step));
    // That members of a group follow each other explains nothing.
    let told =
        holding.chain(against).filter(|(weight, step)| *weight > 0 && !step.reason.cause.starts_with('#'));
    let reason = told.max_by_key(|(weight, _)| *weight)?.1.reason.clone();
    Some(match reason.cause.as_str() {
        "stickiness" => Reason { text: "resource-stickiness holds it where it is".into(), ..reason },
        _ => reason,
    })
}
