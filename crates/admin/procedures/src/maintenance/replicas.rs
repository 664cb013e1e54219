//! Whether replicas have caught up. An agent tells the cluster only through its promotion scores.

use std::collections::{BTreeMap, BTreeSet};

use base::Score;
use cib_model::resource::Resource;
use cib_model::text::interval_ms;
use serde::{Deserialize, Serialize};
use xml::{Document, Element};

use super::Obstacle;
use super::view::View;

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

    /// Each former score must be matched by one of at least half its size. Agents rank equally good replicas by small
    /// differences, and mark an outdated one with a negative or much lower score.
    pub fn require_recovery_of(&self, former: &Replicas) -> Result<(), Obstacle> {
        for (resource, before) in &former.0 {
            let now = self.0.get(resource).map_or(&[][..], Vec::as_slice);
            // The primary's own score says nothing about replication.
            let is_lower = now.iter().zip(before).skip(1).any(|(now, before)| *now < before / 2);
            if now.len() < before.len() || is_lower {
                return Err(Obstacle::Lagging { resource: resource.clone() });
            }
        }
        Ok(())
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

    #[test]
    fn a_missing_or_much_lower_score_is_a_lagging_replica() {
        let of = |scores: &[i32]| Replicas([("db".to_string(), scores.to_vec())].into());
        assert!(of(&[1001, 1000, 990]).require_recovery_of(&of(&[1001, 1000, 1000])).is_ok());
        assert!(of(&[1001, 1000]).require_recovery_of(&of(&[1001, 1000, 990])).is_err());
        assert!(of(&[10000, 10]).require_recovery_of(&of(&[10000, 10000])).is_err());
    }
}
