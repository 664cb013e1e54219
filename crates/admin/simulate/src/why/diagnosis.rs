//! What lies behind a stopped resource: the origins of its exclusions, their repair, and the missing colocations.

use scheduler::{Schedule, Settings};
use serde_json::{Value, json};
use status::Remedy;

use super::repair::{Repair, Repairs};
use super::trace::{Origin, Tracer};
use super::{Answer, rehearsal};
use crate::ties::{self, Untied};

/// It is empty for a resource that has a node.
#[derive(Debug, Default)]
pub(super) struct Diagnosis {
    pub origins: Vec<Origin>,
    pub repair: Option<Repair>,
    pub untied: Vec<Untied>,
}

/// One diagnosis for each answer.
pub(super) fn diagnose(schedule: &Schedule, settings: &Settings, answers: &[Answer]) -> Vec<Diagnosis> {
    let config = &schedule.state.config;
    let tracer = Tracer::new(schedule);
    let untied = ties::untied(config, &schedule.constraints);
    let mut repairs = Repairs::new(schedule, settings, &untied);

    let mut all = Vec::new();
    for answer in answers {
        let stopped = config.resource_with_id(&answer.resource).filter(|_| answer.wanted_on.is_none());
        // An orphan is meant to stop.
        let Some(primitive) = stopped.filter(|primitive| !config.resources[*primitive].is_orphan) else {
            all.push(Diagnosis::default());
            continue;
        };

        let origins = tracer.origins(primitive);
        let repair = repairs.of(&answer.resource, &origins);
        let hidden = if let Repair::Unknown { remaining, .. } = &repair { remaining.as_slice() } else { &[] };
        let is_separated =
            |pair: &&Untied| origins.iter().chain(hidden).any(|it| pair.explains(&it.reason.kind));
        let untied = untied.iter().filter(is_separated).cloned().collect();
        all.push(Diagnosis { origins, repair: Some(repair), untied });
    }
    all
}

/// The commands that only show more about the origins.
pub(super) fn further_reading(origins: &[Origin]) -> Vec<Remedy> {
    let mut all = Vec::new();
    for remedy in origins.iter().filter_map(|origin| origin.reason.remedy.as_ref()) {
        if !rehearsal::covers(remedy) && !all.contains(remedy) {
            all.push(remedy.clone());
        }
    }
    all
}

/// What to do if the fencing for which a resource waits does not succeed.
pub(super) fn fencing_advice(answer: &Answer) -> Vec<Remedy> {
    let mut advice = super::text::fixes(answer);
    advice.retain(|it| matches!(it, Remedy::FenceNode(_) | Remedy::ConfirmUnclean(_) | Remedy::ShowMembers));
    advice
}

impl Diagnosis {
    /// Adds its fields to the JSON object of an answer. `fixes` then has only the suggestions that the text has.
    pub fn extend_json(&self, answer: &Answer, object: &mut Value) {
        let origins = self.origins.iter().map(|origin| {
            let resource = Some(&origin.resource).filter(|id| !id.is_empty());
            json!({ "resource": resource, "text": origin.to_string(), "reason": origin.reason.to_json() })
        });
        object["root_causes"] = origins.collect();

        let (certainty, fixes) = match &self.repair {
            None => return,
            Some(Repair::Needless) => ("needless", fencing_advice(answer)),
            Some(Repair::Enough(alternatives)) => ("enough", alternatives.concat()),
            Some(Repair::Uncertain(steps)) => ("uncertain", steps.clone()),
            Some(Repair::Unknown { tried, remaining }) => {
                ("unknown", [tried.clone(), further_reading(remaining)].concat())
            }
        };
        object["remedy"] = json!(certainty);
        object["fixes"] = fixes.iter().map(ToString::to_string).collect();
    }
}
