//! Why a clone instance is not promoted. Most promotion scores are not in the score trail, because the scheduler sums them
//! per instance rather than per node.

use scheduler::{Cluster, PlaceFlags, Role};
use status::Remedy;

use super::displacement::Placed;
use super::{Reason, ReasonKind, causes, collect, reasons};

/// What forbids the promotion of an instance, or else the largest score against it or for the promoted `rival`.
pub(super) fn cause(cluster: &Cluster, own: Placed, rival: Option<Placed>) -> Option<Reason> {
    let mut members = Vec::new();
    collect(cluster, own.0, &mut members);
    if let Some(whole) = members.iter().find_map(|member| reasons(cluster, *member).into_iter().next()) {
        return Some(whole);
    }
    let against = weights(cluster, own).into_iter().map(|(weight, reason)| (-weight, reason));
    let holding = rival.into_iter().flat_map(|rival| weights(cluster, rival));
    let all = holding.chain(against).chain([of_agent(cluster, own, rival)]);
    all.filter(|(weight, _)| *weight > 0).max_by_key(|(weight, _)| *weight).map(|(_, reason)| reason)
}

/// The promotion score that agents have set; a group has the sum.
fn score(cluster: &Cluster, (instance, node): Placed) -> Option<i64> {
    let mut members = Vec::new();
    collect(cluster, instance, &mut members);
    let of = |member: &_| {
        let rsc = &cluster.rscs[*member];
        let attribute = |id| cluster.node_attr(node, &format!("master-{id}"), None, PlaceFlags::ASSIGNED);
        cluster.parse_score(&attribute(&rsc.id).or_else(|| attribute(&rsc.xml_id))?).map(i64::from)
    };
    members.iter().filter_map(of).reduce(|sum, score| sum + score)
}

/// The weight of the agent's promotion scores against an instance. The agent knows which copy of the data is newest.
fn of_agent(cluster: &Cluster, own: Placed, rival: Option<Placed>) -> (i64, Reason) {
    // Without a score the scheduler counts -1.
    let counted = |score: Option<i64>| score.unwrap_or(-1);
    let (here, there) = (score(cluster, own), rival.and_then(|rival| score(cluster, rival)));
    let kind = match (here, there) {
        (None, _) => ReasonKind::NoPromotionScore,
        (Some(own), Some(rival)) if own >= 0 => ReasonKind::LowerPromotionScore { own, rival },
        (Some(score), _) => ReasonKind::PromotionRefused { score },
    };
    (
        counted(there).max(0) - counted(here),
        Reason::new("promotion score", kind, Some(Remedy::ShowPromotionScores)),
    )
}

/// What constraints add to the promotion of an instance on its node.
fn weights(cluster: &Cluster, (instance, node): Placed) -> Vec<(i64, Reason)> {
    let clone = cluster.top_of(instance, false);
    let mut found = Vec::new();
    let locations = cluster.locations.iter().filter(|location| location.role_filter == Role::Promoted);
    for location in locations.filter(|location| cluster.top_of(location.rsc, false) == clone) {
        let reason = || causes::of_location(cluster, &location.id, clone, node);
        let here = location.nodes.iter().filter(|(own, _)| *own == node);
        found.extend(here.map(|(_, slot)| (i64::from(slot.score), reason())));
    }
    let colocations = cluster.colocations.iter().filter(|one| one.dependent_role == Role::Promoted);
    for colocation in colocations.filter(|one| one.dependent == clone) {
        let is_there = |rsc: &_| {
            let has_role =
                colocation.primary_role != Role::Promoted || cluster.role_of(*rsc, false) == Role::Promoted;
            has_role && cluster.places(*rsc, PlaceFlags::ASSIGNED).contains(&node)
        };
        let primary = &cluster.rscs[colocation.primary];
        let is_beside = match cluster.is_clone(colocation.primary) {
            true => primary.children.iter().any(is_there),
            false => is_there(&colocation.primary),
        };
        let weight = match is_beside {
            true => colocation.score,
            false if colocation.score >= base::INFINITY => -base::INFINITY,
            false => 0,
        };
        found.push((i64::from(weight), causes::of_colocation(cluster, colocation, clone)));
    }
    // Tickets, constraints without a role, and the preferences of resources colocated with the promoted instance.
    let steps = cluster.steps_of(clone).filter(|step| step.node == node);
    for step in steps.filter(|step| &*step.cause != "promotion score" && causes::explains(&step.cause)) {
        let gain = i64::from(step.to.unwrap_or(0)) - i64::from(step.from.unwrap_or(0));
        found.push((gain, causes::of_step(cluster, step)));
    }
    found
}
