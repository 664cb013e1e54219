//! `pcs stonith fence`, `confirm` and `history`.

use admin::fencing::{self};
use base::FenceAction;
use base::iso8601::Zone;

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "stonith fence",
        synopsis: "<node> [--off]",
        about: "Fence a node: reboot it, or with --off power it off.",
        options: &["--off"],
        run: fence,
    },
    Command {
        path: "stonith confirm",
        synopsis: "<node> [--yes]",
        about: "Confirm that a node is powered off, after you have verified it. If it is still running, its \
            resources run on two nodes and data may be corrupted. --yes skips the confirmation prompt.",
        options: &["--yes", "--force"],
        run: confirm,
    },
    Command {
        path: "stonith history show",
        synopsis: "[<node>]",
        about: "Show the fencing history of one node or of all nodes.",
        options: &[],
        run: history,
    },
    Command {
        path: "stonith history cleanup",
        synopsis: "[<node>]",
        about: "Clear the fencing history of one node or of all nodes.",
        options: &[],
        run: cleanup,
    },
    Command {
        path: "stonith history update",
        synopsis: "",
        about: "Synchronize the fencing history between all nodes.",
        options: &[],
        run: update,
    },
];

fn fence(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [node] = words else {
        return Err(Failure::error("must specify one (and only one) node to fence"));
    };
    let action = if context.options.has("--off") { FenceAction::Off } else { FenceAction::Reboot };
    Ok(fencing::fence(&mut context.env(), node, action)?)
}

fn confirm(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [node] = words else {
        return Err(Failure::error("must specify one (and only one) node to confirm fenced"));
    };
    if fencing::confirm(&mut context.env(), node)? {
        context.output(format!("Node: {node} confirmed fenced"));
    }
    Ok(())
}

/// The named node, or `None` for all nodes.
fn target(words: &[String]) -> Result<Option<&str>, Failure> {
    match words {
        [] => Ok(None),
        [node] => Ok(Some(node)),
        _ => Err(Failure::USAGE),
    }
}

fn history(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let history = fencing::history(&mut context.env(), target(words)?)?;
    context.lines(&history.lines(true, Zone::Local(sys::clock::utc_offset_s)));
    Ok(())
}

fn update(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let history = fencing::update_history(&mut context.env())?;
    context.info("gather fencing-history from all nodes");
    context.info(history.lines(false, Zone::Local(sys::clock::utc_offset_s)).join("\n"));
    Ok(())
}

fn cleanup(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let target = target(words)?;
    fencing::clean_up_history(&mut context.env(), target)?;
    context.info(format!("cleaning up fencing-history for node {}", target.unwrap_or("*")));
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
