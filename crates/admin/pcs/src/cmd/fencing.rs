//! `pcs stonith fence`, `confirm` and `history`: what the fencer does at once.

use admin::{daemon_calls, dry_run};
use cib_model::iso8601::Zone;
use pacemaker_client::{Error, HistoryOf};
use status::fencing::FenceHistory;

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "stonith fence",
        synopsis: "<node> [--off]",
        about: "Reboot a node by its fence devices; with --off switch it off.",
        options: &["--off"],
        run: fence,
    },
    Command {
        path: "stonith confirm",
        synopsis: "<node> [--yes]",
        about: "Tell the cluster that a node is off, because you have looked. If it is not, its resources run twice and \
                data may be damaged. With --yes without a question.",
        options: &["--yes", "--force"],
        run: confirm,
    },
    Command {
        path: "stonith history show",
        synopsis: "[<node>]",
        about: "Show what was fenced: of one node, or of all.",
        options: &[],
        run: history,
    },
    Command {
        path: "stonith history cleanup",
        synopsis: "[<node>]",
        about: "Forget what was fenced: of one node, or of all.",
        options: &[],
        run: cleanup,
    },
    Command {
        path: "stonith history update",
        synopsis: "",
        about: "Let all nodes exchange what they know of fencing.",
        options: &[],
        run: update,
    },
];

fn reason(error: &Error) -> String {
    match error {
        Error::NotConnected => {
            format!("Could not connect to fencer: {error}; is the cluster running on this node? (pcs status)")
        }
        other => other.explained(),
    }
}

fn fence(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [node] = words else {
        return Err(Failure::error("must specify one (and only one) node to fence"));
    };
    context.need_live()?;
    let action = if context.options.has("--off") { "off" } else { "reboot" };
    if dry_run::is_on()
        && !status::can_be_fenced(&scheduler::Cluster::unpack(&context.load()?, &Default::default()), node)
    {
        return Err(Failure::Error(format!("unable to fence '{node}'\nNo fence device is there for it")));
    }
    daemon_calls::fence(node, action)
        .map_err(|error| Failure::Error(format!("unable to fence '{node}'\n{}", reason(&error))))?;
    context.info(format!("Node: {node} fenced"));
    Ok(())
}

fn confirm(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [node] = words else {
        return Err(Failure::error("must specify one (and only one) node to confirm fenced"));
    };
    context.need_live()?;
    let risk = format!(
        "If node '{node}' is not powered off or it does have access to shared resources, data corruption and/or \
         cluster failure may occur"
    );
    if !context.confirm(&risk)? {
        return Ok(());
    }
    confirm_off(node)?;
    context.output(format!("Node: {node} confirmed fenced"));
    Ok(())
}

/// Tells the fencer that a person vouches for a node being off.
pub(super) fn confirm_off(node: &str) -> Outcome {
    daemon_calls::confirm_fenced(node).map_err(|error| {
        Failure::Error(format!("unable to confirm fencing of node '{node}'\n{}", reason(&error)))
    })
}

/// The node that the words name, or all.
fn of(words: &[String], broadcast: bool) -> Result<HistoryOf<'_>, Failure> {
    match words {
        [] => Ok(HistoryOf { broadcast, ..HistoryOf::default() }),
        [node] => Ok(HistoryOf { target: Some(node), broadcast, ..HistoryOf::default() }),
        _ => Err(Failure::USAGE),
    }
}

fn ask(of: HistoryOf<'_>, what: &str) -> Result<FenceHistory, Failure> {
    daemon_calls::fencing_history(of)
        .map(|answer| FenceHistory::read(&answer))
        .map_err(|error| Failure::Error(format!("Unable to {what} fence history: {}", reason(&error))))
}

fn history(context: &mut Context<'_>, words: &[String]) -> Outcome {
    context.need_live()?;
    let lines = ask(of(words, false)?, "show")?.lines(true, Zone::Local(sys::clock::utc_offset_s));
    context.lines(&lines);
    Ok(())
}

fn update(context: &mut Context<'_>, _: &[String]) -> Outcome {
    context.need_live()?;
    let history = ask(of(&[], true)?, "update")?;
    context.info("gather fencing-history from all nodes");
    context.info(history.lines(false, Zone::Local(sys::clock::utc_offset_s)).join("\n"));
    Ok(())
}

fn cleanup(context: &mut Context<'_>, words: &[String]) -> Outcome {
    context.need_live()?;
    let of = of(words, false)?;
    daemon_calls::forget_fencing(of)
        .map_err(|error| Failure::Error(format!("Unable to cleanup fence history: {}", reason(&error))))?;
    context.info(format!("cleaning up fencing-history for node {}", of.target.unwrap_or("*")));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, run};

    #[test]
    fn nodes_are_not_fenced_from_a_file() {
        for line in
            ["stonith fence n1", "stonith confirm n1 --yes", "stonith history", "stonith history cleanup"]
        {
            assert!(matches!(run(&cib(""), line), Err(Failure::Issues(_))), "{line}");
        }
        let said = run(&cib(""), "stonith fence").unwrap_err();
        assert_eq!(said, Failure::error("must specify one (and only one) node to fence"));
    }
}
