//! What happens to real clusters: failures, lost nodes and changes by an administrator, applied to realistic CIBs.
//!
//! Every change leaves a CIB that a cluster could have written, so the inputs need no schema validation, which would take most
//! of the time of a comparison.

mod configuration;
mod editor;
mod partitions;
mod status;

use xml::Document;

use super::config::NOW_S;
use super::dice::Dice;
use super::evolve::{Events, elements, values};
use crate::simulator::portable;
use editor::Editor;
pub use partitions::split;

/// The size of the largest input, in XML nodes. The reference is slow on larger ones.
const MOST_NODES: usize = 325;

/// Inputs with less history than this describe a cluster in which little can fail.
const FEWEST_RECORDS: usize = 4;

/// How many mutations are tried in one step. Many do not apply to a given cluster.
const ATTEMPTS: usize = 30;

/// Changes the CIB, or returns `None` if it has nothing to apply the change to.
type Mutation = fn(&mut Editor<'_>) -> Option<()>;

/// Small clusters with operation history, in a form that every Pacemaker 3.0 reads.
#[derive(Debug)]
pub struct Clusters(Vec<(String, Document)>);

impl Clusters {
    pub fn new(mut inputs: Vec<(String, Document)>) -> Clusters {
        inputs.retain(|(_, cib)| {
            cib.len() <= MOST_NODES && elements(cib, "lrm_rsc_op").len() >= FEWEST_RECORDS
        });
        Clusters(inputs.into_iter().filter_map(|(name, cib)| Some((name, portable(cib)?))).collect())
    }

    /// The cluster of a seed, with its name.
    pub fn get(&self, seed: u64) -> Option<(String, Document)> {
        self.0.get(Dice::new(seed).roll(self.0.len())).cloned()
    }
}

/// Applies one to five mutations, and chooses the actions that fail in the resulting transition.
pub fn happen(cib: &mut Document, dice: &mut Dice) -> Events {
    age_records(cib);
    replace_real_times(cib);
    let weighted = status::MUTATIONS.iter().chain(configuration::MUTATIONS);
    let mutations: Vec<Mutation> =
        weighted.flat_map(|(weight, mutation)| std::iter::repeat_n(*mutation, *weight)).collect();

    let mut left = dice.between(1, 5);
    for _ in 0..ATTEMPTS {
        let mutation = mutations[dice.roll(mutations.len())];
        if left > 0 && mutation(&mut Editor { cib, dice }).is_some() {
            left -= 1;
        }
    }

    let mut events = Events::default();
    if dice.chance(50) {
        let task =
            dice.pick(&["start", "start", "stop", "stop", "promote", "demote", "migrate_to", "migrate_from"]);
        for resource in dice.some(&values(cib, "primitive", "id"), 2) {
            for node in values(cib, "node_state", "uname") {
                events.op_fail.push(format!("{resource}_{task}_0@{node}=1"));
            }
        }
    }
    events
}

/// Moves the results of earlier steps into the past, so that a recovery is not older than the failure that has caused it.
fn age_records(cib: &mut Document) {
    const STEP_S: i64 = 200;
    for record in elements(cib, "lrm_rsc_op") {
        let time_s = cib.attr(record, "last-rc-change").and_then(|text| text.parse::<i64>().ok());
        if let Some(time_s) = time_s.filter(|time_s| (NOW_S - 10 * STEP_S..=NOW_S).contains(time_s)) {
            cib.set_attr(record, "last-rc-change", &(time_s - STEP_S).to_string());
        }
    }
}

/// A simulated execution records the time of the clock, which would make the next input differ from run to run.
fn replace_real_times(cib: &mut Document) {
    // Only their times order the results of one recurring operation.
    let time_s =
        |record: xml::Element<'_>| record.attr("last-rc-change").and_then(|text| text.parse::<i64>().ok());
    let mut superseded = elements(cib, "lrm_rsc_op");
    superseded.retain(|record| {
        let record = cib.element(*record);
        let mut others = record.parent().into_iter().flat_map(xml::Element::children);
        time_s(record) > Some(NOW_S)
            && others.any(|other| {
                other.attr("call-id") == record.attr("call-id") && time_s(other) > time_s(record)
            })
    });
    // The same holds for a failed migration and the later results on its target.
    let all = || cib.root_element().descendants();
    for departure in all().filter(|record| {
        record.attr("operation") == Some("migrate_to") && record.attr("rc-code") == Some("1")
    }) {
        let is_on_target = |other: &xml::Element<'_>| {
            let [own, theirs] =
                [departure, *other].map(|record| record.parent().and_then(|history| history.attr("id")));
            own == theirs && other.attr("on_node") == departure.attr("migrate_target")
        };
        if time_s(departure) > Some(NOW_S)
            && all().filter(is_on_target).any(|other| time_s(other) > time_s(departure))
        {
            superseded.push(departure.id());
        }
    }
    for record in superseded {
        cib.set_attr(record, "last-rc-change", &(NOW_S - 101).to_string());
    }

    for (element, name) in [("lrm_rsc_op", "last-rc-change"), ("nvpair", "value")] {
        for id in elements(cib, element) {
            if cib.attr(id, name).and_then(|value| value.parse().ok()) > Some(NOW_S) {
                cib.set_attr(id, name, &(NOW_S - 100).to_string());
            }
        }
    }
}
