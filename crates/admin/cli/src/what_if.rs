//! The questions to the scheduler: `relevo why`, `what-if` and `failover-time`.

use std::time::Duration;

use base::ExitCode;
use simulate::what_if::{Scenario, failover, live_quorum};
use tools::session::query_cib;

use crate::definition::{Command, Form, JSON, Opt};
use crate::{Call, Exit};

/// The most recorded outages that are shown.
const OUTAGES_MAX: usize = 10;
/// `relevo why` also answers while the DC hangs.
const DC_ANSWER_WAIT: Duration = Duration::from_secs(1);

const XML_FILE: Opt =
    Opt::value("xml-file", "FILE", "Use this CIB instead of the live one (- for standard input)").short('x');
const NODE_DOWN: Opt = Opt::value("node-down", "NODE", "Simulate a power failure of the node");
const FAIL: Opt = Opt::value("fail", "RESOURCE", "Simulate a failure of the resource's next monitor");
const STANDBY: Opt = Opt::value("standby", "NODE", "Simulate pcs node standby NODE");

pub(crate) const WHY: Command = Command {
    name: "why",
    about: "Explain the placement of resources",
    forms: &[Form {
        usage: "[RESOURCE]",
        about: Some(""),
        examples: &["vip"],
        options: &[XML_FILE, JSON],
        run: why,
    }],
    notes: || WHY_NOTES.into(),
};

const WHY_NOTES: &str = "\
Without a resource, shows one line per resource and the fencing status. With a resource, shows its score on every node,
the constraints and events that contributed to it, and the commands that would change the outcome.";

pub(crate) const WHAT_IF: Command = Command {
    name: "what-if",
    about: "Simulate a failure or a change",
    forms: &[Form {
        usage: "[COMMAND…]",
        about: Some("The cluster is not affected"),
        examples: &["--node-down web1", "-- pcs resource disable web"],
        options: &[NODE_DOWN, FAIL, STANDBY, XML_FILE, JSON],
        run: what_if,
    }],
    notes: || WHAT_IF_NOTES.into(),
};

const WHAT_IF_NOTES: &str = "\
Options may be repeated. COMMAND is a pcs command, written after the options and '--'. It is applied first, to a
copy of the CIB. With a CIB file, each node has one vote.";

pub(crate) const FAILOVER_TIME: Command = Command {
    name: "failover-time",
    about: "Show the worst-case downtime when a node fails",
    forms: &[Form {
        usage: "[NODE…]",
        about: Some(""),
        examples: &["web1"],
        options: &[XML_FILE, JSON],
        run: failover_time,
    }],
    notes: || FAILOVER_TIME_NOTES.into(),
};

const FAILOVER_TIME_NOTES: &str = "\
Without NODE, all cluster nodes are shown. Remote and guest nodes are shown only by name.

The worst case assumes that every action runs until its timeout. To shorten a timeout:
  pcs resource update web op start timeout=20s";

fn why(call: &Call) -> Exit {
    const CLIENT: &str = "relevo why";
    let fence_history = || {
        let overview =
            pacemaker_client::overview(CLIENT, &pacemaker_client::Place::chosen(None).ok()?).ok()?;
        snapshot::secrets::masked_history(
            status::fencing::known(overview.fence_history(CLIENT)),
            &overview.cib,
        )
    };
    let dc_wait = || {
        let place = pacemaker_client::Place::chosen(None).ok().filter(|place| place.path().is_none())?;
        let mut controller = pacemaker_client::Controller::open(CLIENT, &place).ok()?;
        controller.limit(DC_ANSWER_WAIT);
        controller.ping(None).ok()?.wait
    };

    let args = simulate::why::Args {
        resource: call.operands.first().cloned(),
        health: Some(simulate::why::LiveHealth {
            of: snapshot::live::diagnosed_health,
            lines: wording::block::why_lines,
        }),
        mask: snapshot::secrets::masked,
        file: call.parsed(XML_FILE)?,
        json: call.is_json(),
    };
    Ok(ExitCode(simulate::why::main(args, &|| query_cib(CLIENT), fence_history, dc_wait)))
}

fn what_if(call: &Call) -> Exit {
    let commands = match call.operands.split_first() {
        Some((program, words)) if program == "pcs" && !words.is_empty() => vec![words.to_vec()],
        Some((program, _)) => {
            let example = "pcs resource disable web";
            return Err(
                format!("expected a pcs command after --, such as '{example}', not '{program}'").into()
            );
        }
        None if call.has(NODE_DOWN) || call.has(FAIL) || call.has(STANDBY) => Vec::new(),
        None => {
            let choices = "--node-down NODE, --fail RESOURCE, --standby NODE or -- pcs COMMAND…";
            return Err(format!("specify what to simulate: {choices}").into());
        }
    };

    let args = simulate::what_if::Args {
        scenario: Scenario { lost: call.values(NODE_DOWN), failed: call.values(FAIL), ..Scenario::default() },
        standby: call.values(STANDBY),
        commands,
        file: call.parsed(XML_FILE)?,
        json: call.is_json(),
    };
    let programs = simulate::what_if::Programs {
        live: &|| query_cib("relevo what-if"),
        keeps_quorum: &live_quorum,
        pcs: &pcs::simulate,
    };
    Ok(ExitCode(simulate::what_if::main(args, &programs)))
}

fn failover_time(call: &Call) -> Exit {
    let args =
        failover::Args { nodes: call.operands.clone(), file: call.parsed(XML_FILE)?, json: call.is_json() };
    let facts = failover::Facts {
        live: &|| query_cib("relevo failover-time"),
        keeps_quorum: &live_quorum,
        detection: &|| corosync_client::Detection::read().ok().flatten(),
        outages: &outages,
        device_vote_ms: &|| Some(snapshot::live::ring()?.device?.vote_ms()),
    };
    Ok(ExitCode(failover::main(args, &facts)))
}

/// For each recorded loss of a node, the resource that was down longest; oldest first.
fn outages() -> Vec<failover::Outage> {
    let mut formatter = event_log::Formatter::default();
    let mut found: Vec<failover::Outage> = Vec::new();
    // The resources of the last lost node that have not been recovered yet.
    let mut missing: Vec<String> = Vec::new();
    for entry in snapshot::log_files::entries().unwrap_or_default() {
        let effect = formatter.track(&entry);
        match &entry.event {
            event_log::Event::Lost { node, .. } if !effect.missing.is_empty() => {
                missing = effect.missing;
                let at = crate::events::time(entry.at_ms);
                found.push(failover::Outage { node: node.clone(), at, resource: String::new(), away_ms: 0 });
            }
            event_log::Event::Operation { resource, .. } => {
                let away_ms = effect.away_ms.and_then(|ms| u64::try_from(ms).ok());
                let place = missing.iter().position(|id| id == resource);
                if let (Some(away_ms), Some(place), Some(outage)) = (away_ms, place, found.last_mut()) {
                    missing.swap_remove(place);
                    if away_ms >= outage.away_ms {
                        (outage.resource, outage.away_ms) = (resource.clone(), away_ms);
                    }
                }
            }
            _ => {}
        }
    }
    found.retain(|outage| !outage.resource.is_empty());
    found.split_off(found.len().saturating_sub(OUTAGES_MAX))
}
