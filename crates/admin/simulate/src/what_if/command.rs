//! The command line of `relevo what-if`.

use std::ffi::OsString;
use std::path::PathBuf;

use base::ExitCode;
use base::iso8601::Zone;
use lexopt::{Arg, Parser, ValueExt};
use scheduler::ClusterState;
use serde_json::{Value, json};
use xml::Document;

use super::pcs_command::PcsSimulation;
use super::{Error, Kind, LiveQuorum, Outlook, Scenario, Trial, keeps_quorum, node_named, text};
use crate::Live;
use crate::query::{self, Failure};
use crate::why::Reason;

const HELP: &str = "relevo what-if - simulate a failure or a change without affecting the cluster

Usage: relevo what-if [options] [-- pcs COMMAND…]

  --node-down=NODE      Simulate a power failure of the node
  --fail=RESOURCE       Simulate a failure of the resource's next monitor
  --standby=NODE        Simulate pcs node standby NODE
  -x, --xml-file=FILE   Use this CIB instead of the live one (- for standard input)
  --output-as=FORMAT    text (default) or json
  -?, --help            Show this help

Settings may be repeated. A pcs command is applied first, to a copy of the CIB. With a CIB file, each node has one vote.

Examples:
  relevo what-if --node-down nodo1
  relevo what-if -- pcs resource disable web
";

/// Carries out a command of pcs on a copy of a CIB.
pub type Pcs<'a> = &'a dyn Fn(&Document, &[String]) -> Result<Document, Error>;

/// The parts of the product that this command needs.
pub struct Programs<'a> {
    /// The configuration of the running cluster.
    pub live: Live<'a>,
    pub keeps_quorum: LiveQuorum<'a>,
    pub pcs: Pcs<'a>,
}

#[derive(Default)]
struct Args {
    scenario: Scenario,
    standby: Vec<String>,
    commands: Vec<Vec<String>>,
    file: Option<PathBuf>,
    json: bool,
    help: bool,
}

/// Runs `relevo what-if` with these arguments and returns the exit status.
pub fn main(words: Vec<OsString>, programs: &Programs<'_>) -> i32 {
    query::print("relevo what-if", parse(words).and_then(|args| run(args, programs)))
}

fn parse(words: Vec<OsString>) -> Result<Args, Failure> {
    let usage = |error: lexopt::Error| Failure(ExitCode::USAGE, format!("{error} (relevo what-if --help)"));
    let mut args = Args::default();
    let (own, command) = match words.iter().position(|word| word == "--") {
        Some(at) => (words[..at].to_vec(), words[at + 1..].to_vec()),
        None => (words, Vec::new()),
    };
    let mut parser = Parser::from_args(own);
    while let Some(arg) = parser.next().map_err(usage)? {
        if let Arg::Short('?' | 'h') | Arg::Long("help") = arg {
            args.help = true;
            continue;
        }
        let option = match arg {
            Arg::Short('x') => "xml-file".to_string(),
            Arg::Long(name) => name.to_string(),
            other => return Err(usage(other.unexpected())),
        };
        let word = parser.value().and_then(ValueExt::string).map_err(usage)?;
        match option.as_str() {
            "xml-file" => args.file = Some(word.into()),
            "node-down" => args.scenario.lost.push(word),
            "fail" => args.scenario.failed.push(word),
            "standby" => args.standby.push(word),
            "output-as" => args.json = query::is_json(&word)?,
            _ => return Err(usage(Arg::Long(&option).unexpected())),
        }
    }
    let command: Vec<String> = command.iter().map(|word| word.to_string_lossy().into_owned()).collect();
    match command.split_first() {
        None => {}
        Some((program, words)) if program == "pcs" && !words.is_empty() => args.commands.push(words.to_vec()),
        Some((program, _)) => {
            let text = format!(
                "expected a pcs command after --, such as 'pcs resource disable web', not '{program}'"
            );
            return Err(Failure(ExitCode::USAGE, text));
        }
    }
    let is_empty = args.commands.is_empty()
        && args.standby.is_empty()
        && args.scenario.lost.is_empty()
        && args.scenario.failed.is_empty();
    if is_empty && !args.help {
        let text = "specify what to simulate: --node-down NODE, --fail RESOURCE, --standby NODE or -- pcs \
            COMMAND… (relevo what-if --help)";
        return Err(Failure(ExitCode::USAGE, text.into()));
    }
    Ok(args)
}

fn run(mut args: Args, programs: &Programs<'_>) -> Result<String, Failure> {
    if args.help {
        return Ok(HELP.to_string());
    }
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

fn json_of(Outlook { scenario, found, protection, left_running }: &Outlook) -> String {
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
        "settled": found.is_settled,
    });
    format!("{answer:#}\n")
}

fn name(kind: Kind) -> &'static str {
    match kind {
        Kind::Start => "start",
        Kind::Stop => "stop",
        Kind::Move => "move",
        Kind::Restart => "restart",
        Kind::Promote => "promote",
        Kind::Demote => "demote",
        Kind::Nowhere => "nowhere",
    }
}
