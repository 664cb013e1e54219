//! The output of `relevo why`.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use base::ExitCode;
use base::iso8601::Zone;
use cib_model::text::clone_strip;
use cib_model::vip::{self, Part};
use health::{Health, Verdict};
use scheduler::{Schedule, Settings};
use serde_json::{Value, json};
use status::fencing::Known;
use xml::Document;

use super::diagnosis::{Diagnosis, diagnose};
use super::{
    Answer, Outlook, Progress, Reason, ReasonKind, Roots, Step, explain, explain_all, obstacles, text,
};
use crate::Live;
use crate::query::{self, Failure};

/// What is asked. Without a `file`, the question is about the running cluster.
pub struct Args {
    pub resource: Option<String>,
    pub file: Option<PathBuf>,
    pub json: bool,
    pub health: Option<LiveHealth>,
    /// Removes secrets from what agents have written into the CIB.
    pub mask: fn(Arc<Document>) -> Arc<Document>,
}

/// The diagnosis of the running cluster.
#[derive(Clone, Copy)]
pub struct LiveHealth {
    pub of: fn(&Schedule) -> Health,
    /// The lines about the whole cluster, or about the resources with these ids, the first of which contains the others.
    pub lines: fn(&Health, &[&str]) -> String,
}

/// Runs `relevo why` with these arguments and returns the exit status. `dc_wait` says what holds up the live scheduler.
pub fn main(
    args: Args,
    live: Live<'_>,
    fence_history: fn() -> Known,
    dc_wait: fn() -> Option<String>,
) -> i32 {
    query::print("relevo why", run(&args, live, fence_history, dc_wait))
}

const NO_DC: &str = "No DC has been elected yet, so all nodes are shown as offline, including those that have started. \
    Next: pcs status\n";

fn run(
    args: &Args,
    live: Live<'_>,
    fence_history: fn() -> Known,
    dc_wait: fn() -> Option<String>,
) -> Result<String, Failure> {
    let cib = (args.mask)(query::load(args.file.as_deref(), live)?.into());
    let options = Settings {
        now_s: sys::clock::now_s(),
        zone: Zone::Local(sys::clock::utc_offset_s),
        sanitized: args.file.is_some(),
        ..Settings::default()
    };
    let schedule =
        scheduler::schedule(cib, &options).map_err(|error| Failure(ExitCode::DATAERR, error.to_string()))?;
    let has_no_dc = args.file.is_none() && schedule.state.config.cib.root_element().attr("dc-uuid").is_none();
    let mut note = if args.file.is_some() || args.json {
        String::new()
    } else if has_no_dc && schedule.state.observed.nodes.iter().all(|node| !node.online) {
        NO_DC.to_string()
    } else {
        dc_wait()
            .map(|wait| format!("{wait}. What follows may change when that wait ends.\n"))
            .unwrap_or_default()
    };

    let live = args.health.filter(|_| args.file.is_none());
    let health = live.map(|it| (it.of)(&schedule));

    // A failed promotion interrupts the transition, and the next one may try the same node again.
    for (id, _) in health.iter().flat_map(Health::pending_promotions) {
        note += &format!(
            "{id} has no promoted instance. If a promotion fails, the actions below may not happen.\n"
        );
    }

    let cib = &schedule.state.config.cib;
    let resource = args.resource.as_deref().map(|name| vip::resource_id(cib, name));
    let ids = resource.map(|id| with_members(&schedule, id)).unwrap_or_default();
    let health_text =
        live.zip(health.as_ref()).map(|(it, health)| (it.lines)(health, &ids)).unwrap_or_default();

    // The scheduler of a node without contact takes the other nodes for offline, and would advise repairing them.
    let is_unseen = |id: &str| {
        let service = health.as_ref().and_then(|it| it.primitives.get(id));
        service.is_some_and(|it| it.place.verdict() == Verdict::NotKnown)
    };

    match resource {
        Some(id) if !args.json && is_unseen(id) => Ok(note + &not_known(id) + &health_text),
        Some(id) => {
            let answers = explain(&schedule, id).ok_or_else(|| unknown(&schedule, id))?;
            let diagnoses = diagnose(&schedule, &options, &answers);
            Ok(if args.json {
                json_of(cib, answers, &diagnoses, health.as_ref())
            } else {
                note + &displaced(&schedule, Some(id)) + &long(&schedule, &answers, &diagnoses) + &health_text
            })
        }
        None => {
            let answers = explain_all(&schedule);
            let fencing = if args.file.is_none() { fence_history() } else { None };
            let protection =
                status::protection::observed(&schedule.state, &fencing).map(|found| format!("{found}\n"));
            Ok(if args.json {
                json_of(cib, answers, &[], health.as_ref())
            } else {
                let is_hidden =
                    |id: &str| health.as_ref().is_some_and(|it| it.hides(id.split(':').next().unwrap_or(id)));
                let (unseen, answers): (Vec<_>, Vec<_>) = answers
                    .filter(|it| !is_hidden(&it.resource))
                    .partition(|it| is_unseen(clone_strip(&it.resource)));
                let unseen =
                    BTreeSet::from_iter(unseen.iter().map(|it| not_known(clone_strip(&it.resource))));
                note + &String::from_iter(unseen)
                    + &short(&schedule, answers.into_iter())
                    + &health_text
                    + &protection.unwrap_or_default()
            })
        }
    }
}

fn not_known(id: &str) -> String {
    format!("The state of {id} is not known from here.\n")
}

fn with_members<'a>(schedule: &'a Schedule, id: &'a str) -> Vec<&'a str> {
    let state = &schedule.state;
    let members = state.find(id).into_iter().flat_map(|it| state.config.subtree(it));
    std::iter::once(id).chain(members.map(|it| state.resource(it).configured_id().as_str())).collect()
}

fn unknown(schedule: &Schedule, id: &str) -> Failure {
    let near = base::nearest(id, schedule.state.config.resources.iter().map(|resource| resource.id.as_str()));
    let hint = match near {
        Some(near) => format!(" (did you mean '{near}'?)"),
        None => String::from(" (relevo why lists them all)"),
    };
    Failure(ExitCode::NOSUCH, format!("resource '{id}' does not exist{hint}"))
}

/// If no address of a virtual IP has its id, the answer for the first one gets it.
fn with_service_id(answer: &Answer, virtual_ips: &[vip::VirtualIp<'_>]) -> Answer {
    let mut shown = answer.clone();
    let lacks_own_id = |vip: &&vip::VirtualIp<'_>| vip.parts(Part::Address).all(|it| it.id() != vip.id);
    if let Some(vip) = virtual_ips.iter().find(|vip| vip.leader.id() == answer.resource).filter(lacks_own_id)
    {
        shown.resource = vip.id.into();
    }
    shown
}

fn long(schedule: &Schedule, answers: &[Answer], diagnoses: &[Diagnosis]) -> String {
    let virtual_ips = vip::all(&schedule.state.config.cib);
    let one = |(answer, diagnosis)| {
        let obstacle = obstacles::of_answer(schedule, answer);
        text::answer(&with_service_id(answer, &virtual_ips), obstacle.as_ref(), diagnosis)
    };
    answers.iter().zip(diagnoses).map(one).collect::<Vec<_>>().join("\n")
}

fn short(schedule: &Schedule, answers: impl Iterator<Item = Answer>) -> String {
    let (mut out, mut roots) = (String::new(), Roots::new(schedule));
    let virtual_ips = vip::all(&schedule.state.config.cib);
    for answer in answers {
        out.push_str(&text::headline(&with_service_id(&answer, &virtual_ips)));
        out.push('\n');
        let idle = obstacles::of_answer(schedule, &answer);
        let of_action = answer.action_reasons().first().copied();
        let main = answer.reasons.first().or(idle.as_ref()).or(of_action);
        if let Some(reason) = main {
            // The root cause has a line of its own.
            match roots.of(reason).filter(|root| root.resource != answer.resource) {
                Some(root) => {
                    out += &format!("  Reason: depends on {}, which {}\n", root.resource, root.problem())
                }
                None => out += &line("Reason", reason),
            }
        }
        if let Some(blocker) = of_action.filter(|_| answer.outlook == Outlook::Waiting && of_action != main) {
            out += &line("Reason", blocker);
        }
        if answer.wanted_on.is_some() {
            for ban in failure_bans(&answer).filter(|ban| Some(ban) != main) {
                out += &line("Banned", &ban);
            }
        }
    }
    out + &displaced(schedule, None)
}

fn line(label: &str, reason: &Reason) -> String {
    let next = reason.remedy.as_ref().map(|fix| format!(". Next: {fix}")).unwrap_or_default();
    format!("  {label}: {reason}{next}\n")
}

/// The resource's own failures that keep it from returning to a node.
fn failure_bans(answer: &Answer) -> impl Iterator<Item = Reason> {
    answer.nodes.iter().filter(|place| !place.chosen).filter_map(|place| {
        let step = place.steps.iter().find(|step| matches!(step.reason.kind, ReasonKind::Failure { .. }))?;
        Some(step.reason.clone().on_node(&place.node))
    })
}

/// One line for each displaced resource, or only for the one that contains `id`.
fn displaced(schedule: &Schedule, id: Option<&str>) -> String {
    let cluster = &schedule.state;
    let top = id.and_then(|id| cluster.find(id)).map(|rsc| &cluster.resource(cluster.config.top(rsc)).id);
    let meant = super::displaced(schedule).filter(|one| top.is_none_or(|top| **top == *one.resource));

    // The parts of a virtual IP follow its address, so their colocation explains nothing.
    let helpers = vip::helpers(&cluster.config.cib);
    let is_circular = |reason: &ReasonKind| matches!(reason, ReasonKind::Dependent { resource, .. } if helpers.contains(resource));
    meant
        .filter(|one| !is_circular(&one.reason))
        .map(|one| format!("{one}. Next: {}\n", one.remedy))
        .collect()
}

/// `diagnoses` is empty, or has one for each answer.
fn json_of(
    cib: &Document,
    answers: impl IntoIterator<Item = Answer>,
    diagnoses: &[Diagnosis],
    health: Option<&Health>,
) -> String {
    let virtual_ips = vip::all(cib);
    let one = |(position, answer): (usize, Answer)| {
        let mut value = answer_json(&answer);
        let owner =
            virtual_ips.iter().find(|vip| vip.parts(Part::Address).any(|it| it.id() == answer.resource));
        value["virtual_ip"] = json!(owner.map(|vip| vip.id));
        if let Some(diagnosis) = diagnoses.get(position) {
            diagnosis.extend_json(&answer, &mut value);
        }
        if let Some(health) = health {
            let id = answer.resource.split(':').next().unwrap_or_default();
            value["health"] = json!(health.services.get(id));
            value["problems"] = json!(health.problems_of(id).collect::<Vec<_>>());
        }
        value
    };
    let all: Vec<Value> = answers.into_iter().enumerate().map(one).collect();
    format!("{:#}\n", Value::Array(all))
}

fn steps_json(steps: &[Step]) -> Value {
    let one = |step: &Step| {
        let origin = step.origin.as_ref().map(Reason::to_json);
        json!({ "from": step.from, "to": step.to, "reason": step.reason.to_json(), "origin": origin })
    };
    steps.iter().map(one).collect()
}

fn answer_json(answer: &Answer) -> Value {
    let actions = answer.actions.iter().map(|action| {
        json!({
            "task": action.task.to_string(),
            "node": action.node,
            "reason": action.cause.to_json(),
            "blocked_by": action.blocked_by.as_ref().map(Reason::to_json),
        })
    });
    let promotion = answer.promotion.as_ref().map(|candidacy| {
        json!({
            "node": candidacy.node,
            "chosen": candidacy.chosen,
            "score": candidacy.score,
            "steps": steps_json(&candidacy.steps),
            "reason": candidacy.reason.to_json(),
        })
    });
    let places = answer.nodes.iter().map(|place| {
        json!({
            "node": place.node,
            "chosen": place.chosen,
            "unusable": place.unusable.as_ref().map(Reason::to_json),
            "score": place.score,
            "steps": steps_json(&place.steps),
        })
    });
    json!({
        "resource": answer.resource,
        "agent": answer.agent,
        "active_on": answer.active_on,
        "role": answer.role,
        "progress": answer.progress.as_ref().map(Progress::to_json),
        "wanted_on": answer.wanted_on,
        "wanted_role": answer.wanted_role,
        "summary": text::headline(answer),
        "reasons": answer.reasons.iter().map(Reason::to_json).collect::<Vec<_>>(),
        "nodes": places.collect::<Vec<_>>(),
        "actions": actions.collect::<Vec<_>>(),
        "promotion": promotion,
        // Scripts may read this field of release 0.2.0.
        "limit": null,
        "fixes": text::fixes(answer).iter().map(ToString::to_string).collect::<Vec<_>>(),
    })
}
