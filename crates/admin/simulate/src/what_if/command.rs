//! The command line of `relevo what-if`.

use std::ffi::OsString;
use std::path::PathBuf;

use base::ExitCode;
use cib_model::iso8601::Zone;
use lexopt::{Arg, Parser, ValueExt};
use scheduler::Cluster;
use serde_json::{Value, json};
use xml::Document;

use super::rehearsal::Rehearsal;
use super::{Kind, Outlook, Supposed, Trial, node_named, text};
use crate::Live;
use crate::question::{self, Failure};
use crate::why::Reason;

const HELP: &str = "\
relevo what-if - what the cluster would do; nothing is changed

Usage: relevo what-if [options] [-- pcs COMMAND…]

  --node-down=NODE      The node loses its power
  --fail=RESOURCE       The resource's next monitor fails
  --standby=NODE        As after: pcs node standby NODE
  -x, --xml-file=FILE   Take this CIB instead of the running cluster's (- for standard input)
  --output-as=FORMAT    text (default) or json
  -?, --help            Show this help

Each option may be given several times; commands are carried out on a copy first. With a CIB of a file each node has one vote.

Examples:
  relevo what-if --node-down nodo1
  relevo what-if -- pcs resource disable web
";

/// Carries out a command of pcs on a copy of a CIB.
pub type Pcs<'a> = &'a dyn Fn(&Document, &[String]) -> Result<Document, String>;

/// What else of the program this one needs.
pub struct Programs<'a> {
    /// The configuration of the running cluster.
    pub live: Live<'a>,
    /// Whether the others have quorum when the nodes with these ids are lost; nothing when the engine does not answer.
    pub keeps_quorum: &'a dyn Fn(&[u32]) -> Option<bool>,
    pub pcs: Pcs<'a>,
}

#[derive(Default)]
struct Args {
    supposed: Supposed,
    standby: Vec<String>,
    commands: Vec<Vec<String>>,
    file: Option<PathBuf>,
    json: bool,
    help: bool,
}

/// Runs `relevo what-if` with these words; returns the exit status.
pub fn main(words: Vec<OsString>, programs: &Programs<'_>) -> i32 {
    question::print("relevo what-if", parse(words).and_then(|args| run(args, programs)))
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
            "node-down" => args.supposed.lost.push(word),
            "fail" => args.supposed.failed.push(word),
            "standby" => args.standby.push(word),
            "output-as" => args.json = question::is_json(&word)?,
            _ => return Err(usage(Arg::Long(&option).unexpected())),
        }
    }
    let command: Vec<String> = command.iter().map(|word| word.to_string_lossy().into_owned()).collect();
    match command.split_first() {
        None => {}
        Some((program, words)) if program == "pcs" && !words.is_empty() => args.commands.push(words.to_vec()),
        Some((program, _)) => {
            let text = format!(
                "after -- comes a command of pcs, such as 'pcs resource disable web', not '{program}'"
            );
            return Err(Failure(ExitCode::USAGE, text));
        }
    }
    let is_empty = args.commands.is_empty()
        && args.standby.is_empty()
        && args.supposed.lost.is_empty()
        && args.supposed.failed.is_empty();
    if is_empty && !args.help {
        let text = "say what happens: --node-down NODE, --fail RESOURCE, --standby NODE or -- pcs COMMAND… \
                    (relevo what-if --help)";
        return Err(Failure(ExitCode::USAGE, text.into()));
    }
    Ok(args)
}

fn run(mut args: Args, programs: &Programs<'_>) -> Result<String, Failure> {
    if args.help {
        return Ok(HELP.to_string());
    }
    let wrong = |text: String| Failure(ExitCode::DATAERR, text);
    let (now_s, zone) = (sys::clock::now_s(), Zone::Local(sys::clock::utc_offset_s));
    let cib = question::load(args.file.as_deref(), programs.live)?;
    let trial = Trial::new(cib, now_s, zone).map_err(wrong)?;
    let as_it_is = trial.cluster();
    for name in args.standby.iter().rev() {
        let node = node_named(&as_it_is, name).map_err(wrong)?;
        args.commands.insert(0, ["node", "standby", node].map(str::to_string).to_vec());
    }
    let engine = args.file.is_none().then_some(programs);
    let keeps_quorum = &|cluster: &Cluster, lost: &[String]| keeps_quorum(cluster, lost, engine);
    let mut rehearsal = Rehearsal { pcs: programs.pcs, keeps_quorum, trial, lost: Vec::new() };
    for command in &args.commands {
        rehearsal.play(command).map_err(wrong)?;
    }
    args.supposed.lost.extend(rehearsal.lost);
    scheduler::check_input(rehearsal.trial.cib()).map_err(|error| wrong(error.to_string()))?;
    let cluster = rehearsal.trial.cluster();
    for name in &mut args.supposed.lost {
        *name = node_named(&cluster, name).map_err(wrong)?.to_string();
    }
    args.supposed.keeps_quorum = keeps_quorum(&cluster, &args.supposed.lost);
    let outlook = rehearsal.trial.finish(args.supposed).map_err(wrong)?;
    let shown =
        |words: &[String]| words.iter().map(|word| base::shown_argument(word)).collect::<Vec<_>>().join(" ");
    let commands: Vec<String> = args.commands.iter().map(|words| format!("pcs {}", shown(words))).collect();
    Ok(if args.json { json_of(&outlook) } else { text::answer(&commands, &outlook) })
}

/// The engine of this cluster knows the votes. Of a file only the nodes can be counted, each with one vote.
fn keeps_quorum(cluster: &Cluster, lost: &[String], engine: Option<&Programs<'_>>) -> bool {
    let full = || cluster.nodes.iter().filter(|node| !node.is_remote);
    let is_lost = |name: &str| lost.iter().any(|lost| lost.eq_ignore_ascii_case(name));
    if let Some(programs) = engine {
        let ids = full().filter(|node| is_lost(&node.name)).filter_map(|node| node.id.parse().ok());
        if let Some(answer) = (programs.keeps_quorum)(&ids.collect::<Vec<u32>>()) {
            return answer;
        }
    }
    let (all, left) = (full().count(), full().filter(|node| node.online && !is_lost(&node.name)).count());
    left * 2 > all || (all == 2 && left == 1)
}

fn json_of(Outlook { supposed, found, protection, left_running }: &Outlook) -> String {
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
        "nodes_lost": supposed.lost,
        "resources_failed": supposed.failed,
        "quorum": supposed.lost.is_empty() || supposed.keeps_quorum,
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
