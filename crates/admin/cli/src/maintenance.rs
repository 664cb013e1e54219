//! `relevo drain` and `relevo rolling`: the command lines of [`procedures::maintenance`].

use admin::{Env, Error};
use base::ExitCode;
use event_log::history::duration;
use pcs::standalone;
use procedures::maintenance::{self, DRAIN_TIMEOUT_S, Drain, Plan, Record, Request, Restart, Summary, Turn};
use serde_json::json;

use crate::definition::{Command, Form, JSON, Opt, YES};
use crate::{Call, Exit, UsageError, out, out_json};

const STEP_TIMEOUT_S: u64 = 1800;
const SETTLE_S: u64 = 10;

const UNDO: Opt = Opt::flag("undo", "Return the node to service");
const DRY_RUN: Opt = Opt::flag("dry-run", "Only make the checks and show what would move");
const ALLOW_STOP: Opt =
    Opt::value("allow-stop", "RESOURCE", "Accept that this resource has no other node; may be repeated");
const ALLOW_UNPROMOTABLE: Opt =
    Opt::value("allow-unpromotable", "RESOURCE", "Accept replicas with a negative promotion score");
const DRAIN_TIMEOUT: Opt = Opt::single("timeout", "TIME", "How long to wait (default: 10min)");
const RUN: Opt = Opt::single("run", "COMMAND", "Run this shell command as root on each node");
const REBOOT: Opt = Opt::flag("reboot", "Reboot each node, after the command");
const RESTART: Opt =
    Opt::flag("restart", "Restart Corosync and Pacemaker in maintenance mode; nothing moves");
const ACCEPT_CHANGES: Opt =
    Opt::flag("accept-changes", "End maintenance mode despite the changes that the run has shown");
const ACCEPT_SCORES: Opt =
    Opt::flag("accept-scores", "Go on although a replica's promotion score is lower than before the run");
const SSH_USER: Opt = Opt::single("ssh-user", "USER", "Log in as this user and use sudo (default: root)");
const TIMEOUT: Opt = Opt::single("timeout", "TIME", "The limit of each step (default: 30min)");
const SETTLE: Opt =
    Opt::single("settle", "TIME", "How long the cluster must be healthy after each node (default: 10s)");

pub(crate) const DRAIN: Command = Command {
    name: "drain",
    about: "Put a node in standby, if its services can run elsewhere",
    forms: &[Form {
        usage: "NODE",
        about: Some(""),
        examples: &["web1", "web1 --undo"],
        options: &[UNDO, DRY_RUN, ALLOW_STOP, DRAIN_TIMEOUT],
        run: drain,
    }],
    notes: || {
        "Puts the node into standby, and returns when its services work on other nodes. It changes nothing\n\
         if a service would have nowhere healthy to run, and undoes a drain that takes a service down.\n\
         --undo first probes the node for services that were started outside the cluster."
            .into()
    },
};

pub(crate) const ROLLING: Command = Command {
    name: "rolling",
    about: "Update or reboot all nodes, one at a time",
    forms: &[
        Form {
            usage: "",
            about: Some("Begin a run"),
            examples: &["--run 'apt-get -y upgrade' --reboot"],
            options: &[
                RUN,
                REBOOT,
                RESTART,
                ALLOW_STOP,
                ALLOW_UNPROMOTABLE,
                SSH_USER,
                TIMEOUT,
                SETTLE,
                DRY_RUN,
                YES,
            ],
            run: start,
        },
        Form {
            usage: "status",
            about: Some("Show the progress of an unfinished run"),
            examples: &["status"],
            options: &[JSON],
            run: status,
        },
        Form {
            usage: "resume",
            about: Some("Continue a run; repeat its --reboot or --restart, and repeat or correct its --run"),
            examples: &["resume --run 'apt-get -y upgrade' --reboot"],
            options: &[
                RUN,
                REBOOT,
                RESTART,
                ACCEPT_CHANGES,
                ACCEPT_SCORES,
                ALLOW_STOP,
                ALLOW_UNPROMOTABLE,
                SSH_USER,
                TIMEOUT,
                SETTLE,
                YES,
            ],
            run: resume,
        },
        Form {
            usage: "abandon",
            about: Some("Forget a run, and leave the nodes as they are"),
            examples: &["abandon"],
            options: &[],
            run: abandon,
        },
        Form {
            usage: "after-boot ID",
            about: None,
            examples: &[],
            options: &[TIMEOUT, SETTLE],
            run: after_boot,
        },
        Form { usage: "answer QUESTION", about: None, examples: &[], options: &[], run: answer },
    ],
    notes: || {
        "Drains each node, runs the command, returns the node to service, and waits until the cluster is\n\
         healthy. It stops at the first failure. Other nodes are reached with your SSH login. This node\n\
         reboots last. A rebooted node returns to service by itself."
            .into()
    },
};

fn as_root(
    name: &'static str,
    call: &Call,
    operation: impl FnOnce(&mut Env<'_>) -> Result<(), Error>,
) -> Exit {
    Ok(ExitCode(standalone::run(name, call.has(YES), |context| {
        if !call.has(DRY_RUN) {
            standalone::require_root()?;
        }
        Ok(operation(&mut context.env())?)
    })))
}

fn timeout(call: &Call, option: Opt, default_s: u64) -> Result<u64, UsageError> {
    match call.seconds(option)? {
        Some(0) => Err("--timeout must be at least one second".into()),
        given => Ok(given.unwrap_or(default_s)),
    }
}

fn drain(call: &Call) -> Exit {
    let request = Drain {
        node: call.operand().into(),
        may_stop: call.values(ALLOW_STOP),
        timeout_s: timeout(call, DRAIN_TIMEOUT, DRAIN_TIMEOUT_S)?,
        is_dry_run: call.has(DRY_RUN),
    };
    if !call.has(UNDO) {
        return as_root("relevo drain", call, |env| maintenance::drain(env, &request));
    }

    if !request.may_stop.is_empty() {
        return Err("--undo cannot be combined with --allow-stop".into());
    }
    let undo = |env: &mut Env<'_>| maintenance::undo_drain(env, &request.node, request.timeout_s);
    as_root("relevo drain", call, |env| {
        if request.is_dry_run { crate::preview::print(env, undo) } else { undo(env) }
    })
}

fn read(call: &Call) -> Result<Request, UsageError> {
    // An option such as --dry-run must not be taken for a forgotten value.
    for option in [RUN, SSH_USER] {
        if call.value(option).is_some_and(|value| value.trim().is_empty() || value.starts_with('-')) {
            return Err(format!("--{} takes a value", option.long).into());
        }
    }

    Ok(Request {
        command: call.value(RUN),
        restart: match (call.has(REBOOT), call.has(RESTART)) {
            (true, true) => return Err("--reboot and --restart cannot be combined".into()),
            (true, false) => Restart::Host,
            (false, true) => Restart::Services,
            (false, false) => Restart::Nothing,
        },
        may_stop: call.values(ALLOW_STOP),
        unpromotable: call.values(ALLOW_UNPROMOTABLE),
        ssh_user: call.value(SSH_USER),
        timeout_s: timeout(call, TIMEOUT, STEP_TIMEOUT_S)?,
        settle_s: call.seconds(SETTLE)?.unwrap_or(SETTLE_S),
        accepts_changes: call.has(ACCEPT_CHANGES),
        accepts_scores: call.has(ACCEPT_SCORES),
    })
}

fn start(call: &Call) -> Exit {
    let request = read(call)?;
    as_root("relevo rolling", call, |env| {
        // Work on the hosts can interrupt their network, which is when both would be fenced.
        if let Some(warning) = env.load().ok().as_ref().and_then(crate::warnings::fence_race) {
            sys::errln!("{warning}");
        }

        let plan = maintenance::plan(env, &request)?;
        print_plan(&plan, &request);
        if call.has(DRY_RUN) { Ok(()) } else { maintenance::start(env, &request, &plan, &print_summary) }
    })
}

fn resume(call: &Call) -> Exit {
    let request = read(call)?;
    as_root("relevo rolling", call, |env| maintenance::resume(env, &request, &print_summary))
}

fn abandon(call: &Call) -> Exit {
    as_root("relevo rolling", call, maintenance::abandon)
}

fn after_boot(call: &Call) -> Exit {
    let request = read(call)?;
    let run_id = call.operand().parse()?;
    as_root("relevo rolling", call, |env| maintenance::after_boot(env, &request, run_id, &print_summary))
}

fn answer(call: &Call) -> Exit {
    let question = serde_json::from_str(call.operand())?;
    as_root("relevo rolling", call, |env| {
        sys::outln!("{}", json!(maintenance::inquiry::answer(env, &question)?));
        Ok(())
    })
}

/// Why no process is carrying out the run, if none is.
fn stop_reason(record: &Record) -> Option<&str> {
    let is_interrupted = maintenance::is_active() == Some(false);
    record.failure.as_deref().or(is_interrupted.then_some("its process has ended or its node is rebooting"))
}

fn status(call: &Call) -> Exit {
    Ok(crate::operation::run("relevo rolling", |env| {
        let record = Record::read(&env.load()?)?;
        if call.is_json() {
            let run = record.map(|it| {
                json!({
                    "started_ms": it.started_ms,
                    "done": it.done,
                    "pending": it.pending,
                    "step": it.step,
                    "stopped": stop_reason(&it),
                })
            });
            out_json(json!({ "run": run }));
        } else if let Some(record) = record {
            print_progress(&record);
        } else {
            out("No rolling run is in progress.");
        }
        Ok(())
    }))
}

fn print_progress(record: &Record) {
    let reason = stop_reason(record);
    sys::outln!("A rolling run began at {} and has not finished.", crate::events::time(record.started_ms));
    for node in &record.done {
        sys::outln!("  {node}: done");
    }
    if let Some((current, waiting)) = record.pending.split_first() {
        let mark = if reason.is_some() { " (stopped)" } else { "" };
        sys::outln!("  {current}: {}{mark}", record.step);
        for node in waiting {
            sys::outln!("  {node}: not begun");
        }
    }

    if let Some(reason) = reason {
        sys::outln!("It has stopped: {reason}");
        sys::outln!(
            "'relevo rolling resume' with the run's options continues it, and 'relevo rolling abandon' forgets it."
        );
    }
}

fn print_plan(plan: &Plan, request: &Request) {
    let run = request
        .command
        .as_ref()
        .map(|command| format!("run {}, ", base::shell::quote(&base::shown_argument(command))))
        .unwrap_or_default();
    let steps = match request.restart {
        Restart::Nothing => format!("drain, {run}return to service"),
        Restart::Host => format!("drain, {run}reboot, return to service"),
        Restart::Services => {
            format!("begin maintenance mode, {run}restart the cluster's services, end maintenance mode")
        }
    };
    sys::outln!("For each node: {steps}.");

    for (index, Turn { node, on_drain, on_return }) in plan.itinerary.turns.iter().enumerate() {
        sys::outln!("{}. {node}", index + 1);
        if plan.returning.as_ref() == Some(node) {
            sys::outln!("     is in standby, and returns to service because the services have no other node");
        } else if plan.drained.contains(node) {
            sys::outln!("     is in standby, and stays so");
        }
        for change in on_drain {
            sys::outln!("     {change}");
        }
        for change in on_return {
            sys::outln!("     {change}, after the node's return");
        }
    }

    for doubt in &plan.itinerary.doubts {
        sys::outln!("{}", doubt.text());
    }
    if !plan.itinerary.interruptions.is_empty() {
        sys::outln!("Planned interruptions:");
    }
    for (service, count) in &plan.itinerary.interruptions {
        sys::outln!("  {service}: {count}");
    }
}

fn print_summary(summary: &Summary) {
    let count = summary.done.len() + summary.pending.len();
    sys::outln!("{} of {count} nodes done in {}.", summary.done.len(), duration(summary.duration_ms));

    for service in &summary.services {
        let downtime = match service.outages {
            0 if summary.was_unmonitored => {
                "downtime unknown, because nothing is monitored in maintenance mode".into()
            }
            0 => "no downtime".into(),
            1 => format!("down for {}", duration(service.down_ms)),
            outages => format!("down for {} in {outages} interruptions", duration(service.down_ms)),
        };
        let unknown = (service.unknown_ms > 0)
            .then(|| format!(" ({} not observed by this node)", duration(service.unknown_ms)));
        sys::outln!("  {}: {downtime}{}", service.resource, unknown.unwrap_or_default());
    }
}
