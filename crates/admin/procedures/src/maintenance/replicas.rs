//! Whether replicas have caught up. An agent tells the cluster only through its promotion scores.

use std::collections::{BTreeMap, BTreeSet};

use base::Score;
use cib_model::resource::Resource;
use cib_model::text::interval_ms;
use serde::{Deserialize, Serialize};
use xml::{Document, Element};

use super::Obstacle;
use super::view::View;

/// The agents whose positive scores do not tell how far a replica is behind. `redis` gives the same healthy replica 102 after a
/// probe and 2 after a start.
const UNRANKED_AGENTS: [&str; 1] = ["ocf:heartbeat:redis"];

/// The positive promotion scores of each promotable primitive, highest first. Which node has which score changes with the
/// primary.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Replicas(BTreeMap<String, Vec<i32>>);

impl Replicas {
    pub fn of(view: &View) -> Replicas {
        let mut all: BTreeMap<String, Vec<i32>> = BTreeMap::new();
        for (resource, _, score) in scores(view).into_iter().filter(|(.., score)| *score > Score::ZERO) {
            all.entry(resource.into()).or_default().push(score.value());
        }

        for scores in all.values_mut() {
            scores.sort_unstable_by(|a, b| b.cmp(a));
        }
        Replicas(all)
    }

    /// There must be as many promotable instances as before.
    pub fn require_as_many_as(&self, former: &Replicas) -> Result<(), Obstacle> {
        match former.0.iter().find(|(resource, before)| self.scores_of(resource).len() < before.len()) {
            Some((resource, _)) => Err(Obstacle::Lagging { resource: resource.clone() }),
            None => Ok(()),
        }
    }

    /// Each former score must be matched by one of at least half its size. Agents rank equally good replicas by small
    /// differences, and mark an outdated one with a negative or much lower score.
    pub fn require_as_good_as(&self, former: &Replicas, cib: &Document) -> Result<(), Obstacle> {
        for (resource, before) in &former.0 {
            let agent = Resource::find(cib, resource).map(|it| it.agent().to_string());
            if agent.is_some_and(|agent| UNRANKED_AGENTS.contains(&agent.as_str())) {
                continue;
            }

            // The primary's own score says nothing about replication.
            let mut replicas = self.scores_of(resource).iter().zip(before).skip(1);
            if let Some((&present, &former)) = replicas.find(|(now, before)| **now < *before / 2) {
                return Err(Obstacle::LowerScore { resource: resource.clone(), former, present });
            }
        }
        Ok(())
    }

    /// Expects no more than the `present` scores. A replica that has none is still expected to get its former one.
    pub fn lower_to(&mut self, present: &Replicas) {
        for (resource, scores) in &mut self.0 {
            for (score, now) in scores.iter_mut().zip(present.scores_of(resource)) {
                *score = (*score).min(*now);
            }
            scores.sort_unstable_by(|a, b| b.cmp(a));
        }
    }

    fn scores_of(&self, resource: &str) -> &[i32] {
        self.0.get(resource).map_or(&[], Vec::as_slice)
    }
}

/// The id, the node and the promotion score of each active instance that has one.
fn scores(view: &View) -> Vec<(&str, &str, Score)> {
    let mut found = Vec::new();
    for (resource, own) in view.state.resources().filter(|(it, _)| it.is_primitive()) {
        let id = resource.configured_id();
        for index in own.active_on.iter() {
            let node = view.state.node_state(*index);
            let text = node
                .attribute(&format!("master-{}", resource.id))
                .or(node.attribute(&format!("master-{id}")));
            if let Some(score) = text.and_then(|text| text.parse().ok()) {
                found.push((id.as_str(), view.state.node_name(*index), score));
            }
        }
    }
    found
}

/// A run that began with a broken replica would take that for the normal state, and stop the only one that works.
pub(super) fn require_none_broken(view: &View, excused: &BTreeSet<String>) -> Result<(), Obstacle> {
    match scores(view).into_iter().find(|(id, _, score)| *score < Score::ZERO && !excused.contains(*id)) {
        Some((resource, node, _)) => {
            Err(Obstacle::BrokenReplica { resource: resource.into(), node: node.into() })
        }
        None => Ok(()),
    }
}

/// For how many seconds after a node's return its promotion scores may still be those from before its drain. An agent such as
/// PAF stores them permanently, and corrects them in the primary's next monitor.
pub(super) fn staleness_s(cib: &Document) -> u64 {
    let nodes = cib.root_element().path(&["configuration", "nodes"]);
    let names = nodes.into_iter().flat_map(Element::descendants).filter_map(|it| it.attr("name"));
    let resources = names.filter_map(|name| Resource::find(cib, name.strip_prefix("master-")?));

    let shortest_interval_ms = |resource: Resource<'_>| {
        let monitors = resource.operations().filter(|it| it.is_monitor() && it.is_enabled());
        let of_primary = monitors.filter(|it| matches!(it.role(), Some("Promoted" | "Master")));
        of_primary.map(|it| interval_ms(it.interval())).min()
    };
    resources.filter_map(shortest_interval_ms).max().map_or(0, |ms| u64::from(ms).div_ceil(1000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_permanent_score_is_stale_until_the_next_monitor_of_the_primary() {
        let with = |attribute: &str| {
            let cib = format!(
                "<cib><configuration><nodes><node><instance_attributes><nvpair name='{attribute}'/></instance_attributes>\
                 </node></nodes><resources><primitive id='db'><operations><op name='monitor' interval='5s'/>\
                 <op name='monitor' interval='15s' role='Promoted'/></operations></primitive></resources></configuration></cib>"
            );
            staleness_s(&Document::parse(&cib).unwrap())
        };
        assert_eq!(with("master-db"), 15);
        assert_eq!(with("rack"), 0);
    }

    fn of(scores: &[i32]) -> Replicas {
        Replicas([("db".to_string(), scores.to_vec())].into())
    }

    fn with_agent(provider: &str, kind: &str) -> Document {
        let resource = format!("<primitive id='db' class='ocf' provider='{provider}' type='{kind}'/>");
        Document::parse(&format!(
            "<cib><configuration><resources>{resource}</resources></configuration></cib>"
        ))
        .unwrap()
    }

    #[test]
    fn a_missing_or_much_lower_score_is_a_lagging_replica() {
        let drbd = with_agent("linbit", "drbd");
        assert!(of(&[1001, 1000, 990]).require_as_good_as(&of(&[1001, 1000, 1000]), &drbd).is_ok());
        assert!(of(&[1001, 1000]).require_as_many_as(&of(&[1001, 1000, 990])).is_err());
        assert!(of(&[10000, 10]).require_as_good_as(&of(&[10000, 10000]), &drbd).is_err());
    }

    #[test]
    fn the_size_of_a_score_of_redis_is_ignored() {
        let compare = |cib| of(&[1000, 2]).require_as_good_as(&of(&[1000, 102]), &cib);
        assert!(compare(with_agent("heartbeat", "redis")).is_ok());
        assert!(compare(with_agent("site", "app")).is_err());
    }

    #[test]
    fn accepted_scores_do_not_excuse_a_missing_replica() {
        let mut expected = of(&[1000, 102, 102]);
        expected.lower_to(&of(&[1000, 2]));
        assert_eq!(expected, of(&[1000, 102, 2]));
        assert!(of(&[1000, 2]).require_as_many_as(&expected).is_err());
    }
}
