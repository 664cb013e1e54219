//! The output of `relevo what-if`.

use std::path::PathBuf;

use base::ExitCode;
use base::iso8601::Zone;
use scheduler::ClusterState;
use serde_json::{Value, json};

use super::pcs_command::PcsSimulation;
use super::{
    Doubt, Error, Kind, LiveQuorum, Outlook, Scenario, Trial, Unknown, keeps_quorum, node_named, text,
};
use crate::Live;
use crate::query::{self, Failure};
use crate::why::Reason;

/// Makes a dry run of a pcs command on the simulated cluster.
pub type Pcs<'a> = &'a dyn Fn(&mut Trial, &[String]) -> Result<(), Error>;

/// The parts of the product that this command needs.
pub struct Programs<'a> {
    /// The configuration of the running cluster.
    pub live: Live<'a>,
    pub keeps_quorum: LiveQuorum<'a>,
    pub pcs: Pcs<'a>,
}

/// What is asked. Without a `file`, the question is about the running cluster.
pub struct Args {
    pub scenario: Scenario,
    pub standby: Vec<String>,
    pub commands: Vec<Vec<String>>,
    pub file: Option<PathBuf>,
    pub json: bool,
}

/// Runs `relevo what-if` with these arguments and returns the exit status.
pub fn main(args: Args, programs: &Programs<'_>) -> i32 {
    query::print("relevo what-if", run(args, programs))
}

fn run(mut args: Args, programs: &Programs<'_>) -> Result<String, Failure> {
    let wrong = |error: Error| Failure(ExitCode::DATAERR, error.to_string());
    let (now_s, zone) = (sys::clock::now_s(), Zone::Local(sys::clock::utc_offset_s));
    let cib = query::load(args.file.as_deref(), programs.live)?;
    let trial = Trial::new(cib, now_s, zone).map_err(wrong)?;
    let as_it_is = trial.cluster();
    for name in args.standby.iter().rev() {
        let node = node_named(&as_it_is, name).map_err(wrong)?;
        args.commands.insert(0, ["node", "standby", node].map(str::to_string).to_vec());
    }
    let live = args.file.is_none().then_some(programs.keeps_quorum);
    let keeps_quorum = &|cluster: &ClusterState, lost: &[String]| keeps_quorum(cluster, lost, live);
    let mut simulation = PcsSimulation { pcs: programs.pcs, keeps_quorum, trial, lost: Vec::new() };
    for command in &args.commands {
        simulation.play(command).map_err(wrong)?;
    }
    args.scenario.lost.extend(simulation.lost);
    let outlook = simulation.trial.finish_with_loss(args.scenario, live).map_err(wrong)?;
    let shown =
        |words: &[String]| words.iter().map(|word| base::shown_argument(word)).collect::<Vec<_>>().join(" ");
    let commands: Vec<String> = args.commands.iter().map(|words| format!("pcs {}", shown(words))).collect();
    Ok(if args.json { json_of(&outlook) } else { text::answer(&commands, &outlook) })
}

fn json_of(outlook: &Outlook) -> String {
    let Outlook { scenario, found, protection, left_running, untied, deleted_constraints, .. } = outlook;
    let changes = found.changes.iter().map(|change| {
        json!({
            "resource": change.resource,
            "change": name(change.kind),
            "from": change.from,
            "to": change.to,
            "text": change.to_string(),
            "obstacle": change.obstacle.as_ref().map(Reason::to_json),
        })
    });
    let answer = json!({
        "nodes_lost": scenario.lost,
        "resources_failed": scenario.failed,
        "quorum": scenario.lost.is_empty() || scenario.keeps_quorum,
        "fenced": found.fenced,
        "protection": protection.as_ref().map(ToString::to_string),
        "changes": changes.collect::<Vec<Value>>(),
        "left_running": left_running.iter().map(|(id, node)| json!({ "resource": id, "node": node })).collect::<Value>(),
        "untied": untied.iter().map(|it| json!({ "text": it.text().to_string(), "fix": it.command() })).collect::<Value>(),
        "detours": found.detours.iter().map(|(id, node)| json!({ "resource": id, "node": node })).collect::<Value>(),
        "deleted_constraints": deleted_constraints,
        "ordering_loop": found.ordering_loop,
        "unknown": found.doubts.iter().map(doubt_json).collect::<Value>(),
        "settled": found.is_settled,
    });
    format!("{answer:#}\n")
}

fn doubt_json(doubt: &Doubt) -> Value {
    let (kind, subject) = match &doubt.cause {
        Unknown::Check { check, .. } => ("check", check),
        Unknown::Restart { resource } => ("restart", resource),
        Unknown::TestedService { service } => ("tested_service", service),
        Unknown::Attribute { name } => ("attribute", name),
        Unknown::PromotionScores { resource } => ("promotion_scores", resource),
    };
    json!({ "kind": kind, "subject": subject, "resources": doubt.resources, "text": doubt.text().to_string() })
}

fn name(kind: Kind) -> &'static str {
    match kind {
        Kind::Start => "start",
        Kind::Stop => "stop",
        Kind::Move => "move",
        Kind::Restart => "restart",
        Kind::Reload => "reload",
        Kind::Promote => "promote",
        Kind::Demote => "demote",
        Kind::Nowhere => "nowhere",
        Kind::Stalled => "stalled",
        Kind::Unrecovered => "unrecovered",
    }
}
