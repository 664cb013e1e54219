//! `pcs quorum`: how the votes are counted, in corosync.conf. Its device is in [`device`].

pub(crate) mod device;

use admin::check::{Check, Force};
use admin::model::quorum_state::QuorumState;
use admin::report::quoted_list;
use admin::{Report, Reports};
use cib_model::Pairs;
use corosync_conf::Section;

use crate::cmd::cluster::push::{When, push};
use crate::cmd::qdevice::member::device;
use crate::cmd::sbd;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::pairs;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "quorum config",
        synopsis: "",
        about: "Show the quorum options.",
        options: &[],
        run: |c, _| {
            let lines = lines(&read(c)?);
            c.lines(&lines);
            Ok(())
        },
    },
    Command {
        path: "quorum update",
        synopsis: "[auto_tie_breaker=[0|1]] [last_man_standing=[0|1]] [last_man_standing_window=[<time in ms>]] \
                   [wait_for_all=[0|1]]",
        about: "Change quorum options in corosync.conf; an empty value removes one. The cluster has to be stopped.",
        options: &["--force", "--skip-offline"],
        run: update,
    },
    Command {
        path: "quorum unblock",
        synopsis: "[--yes]",
        about: "Stop waiting for the nodes that were not there when the cluster started (wait_for_all). They count as \
                fenced: if one of them runs, its resources run twice and data may be damaged.",
        options: &["--force", "--yes"],
        run: unblock,
    },
];

const OPTIONS: &[&str] =
    &["auto_tie_breaker", "last_man_standing", "last_man_standing_window", "wait_for_all"];
/// What a quorum device takes the place of.
const WITHOUT_DEVICE: &[&str] = &["auto_tie_breaker", "last_man_standing", "last_man_standing_window"];

/// The engine's settings on this node, or in the file that the options name.
pub(crate) fn read(context: &Context<'_>) -> Result<Section, Failure> {
    let path = &context.paths.corosync_conf;
    let text = admin::files::read_text(path).map_err(|error| {
        let reason = admin::files::reason(&error, path);
        Failure::Error(format!("Unable to read Corosync configuration '{}': {reason}", path.display()))
    })?;
    let unreadable = |error| Failure::issue(Report::new(format!("Unable to parse corosync config: {error}")));
    let mut conf = Section::parse(&text).map_err(unreadable)?;
    conf.merge_repeated();
    Ok(conf)
}

/// Changes the file that the options name, or that of all nodes of this cluster. Where this node knows no other, only its
/// own is changed, and only while the cluster is stopped: the nodes would disagree.
pub(super) fn change(
    context: &mut Context<'_>,
    change: impl FnOnce(&mut Context<'_>, &mut Section) -> Result<When, Failure>,
) -> Outcome {
    let mut conf = read(context)?;
    let when = change(context, &mut conf)?;
    conf.prune();
    if context.options.value("--corosync_conf").is_none() {
        if push(context, &conf, when)? {
            return Ok(());
        }
        let is_running = corosync_client::VoteQuorum::open().is_ok();
        if is_running {
            return Err(Failure::error(
                "The cluster is running on this node, and its nodes must agree about this: stop it (pcs cluster stop \
                 --all), try again, distribute the file (pcs cluster sync), and start it (pcs cluster start --all)",
            ));
        }
        context.info(
            "Changed on this node only: distribute it with 'pcs cluster sync' before the cluster is started",
        );
    }
    save(context, &conf)
}

/// What follows from a change of the quorum.
fn settle(conf: &mut Section) {
    update_two_node(conf);
    conf.prune();
}

/// Writes this node's file, or the one that the options name.
pub(super) fn save(context: &Context<'_>, conf: &Section) -> Outcome {
    let path = &context.paths.corosync_conf;
    admin::files::rewrite(path, conf.checked_text().map_err(|e| Failure::Error(e.to_string()))?.as_bytes())
        .map_err(|e| {
            Failure::Error(format!("Unable to write Corosync configuration '{}': {e}", path.display()))
        })
}

/// Two nodes are a special case unless something else decides between them.
pub(super) fn update_two_node(conf: &mut Section) {
    let nodes = conf.all("nodelist").flat_map(|list| list.all("node")).count();
    let by_tie_breaker =
        conf.all("quorum").filter_map(|quorum| quorum.value("auto_tie_breaker")).last() == Some("1");
    let special = nodes == 2 && !by_tie_breaker && device(conf).is_none();
    if special || conf.all("quorum").next().is_some() {
        conf.ensure("quorum").set("two_node", if special { "1" } else { "" });
    }
}

/// `Options:` and `Device:` with what is set.
pub(super) fn lines(conf: &Section) -> Vec<String> {
    let mut lines = Vec::new();
    let quorum = conf.all("quorum").last();
    let options = OPTIONS.iter().filter_map(|name| Some(format!("  {name}: {}", quorum?.value(name)?)));
    let options: Vec<String> = options.collect();
    if !options.is_empty() {
        lines.push("Options:".to_string());
        lines.extend(options);
    }
    if let Some(device) = device(conf) {
        let sorted = |section: &Section, pad: &str| -> Vec<String> {
            let mut all: Vec<(&str, &str)> =
                section.attributes().filter(|(name, _)| *name != "model").collect();
            all.sort_unstable();
            all.iter().map(|(name, value)| format!("{pad}{name}: {value}")).collect()
        };
        let model = device.value("model").unwrap_or_default();
        lines.push("Device:".to_string());
        lines.extend(sorted(device, "  "));
        lines.push(format!("  Model: {model}"));
        lines.extend(device.all(model).flat_map(|section| sorted(section, "    ")));
        let heuristics: Vec<String> =
            device.all("heuristics").flat_map(|section| sorted(section, "    ")).collect();
        if !heuristics.is_empty() {
            lines.push("  Heuristics:".to_string());
            lines.extend(heuristics);
        }
    }
    lines
}

fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    let given = pairs(words)?;
    change(context, |context, conf| {
        let mut issues = Reports::default();
        check_options(&given, Some(conf), &mut issues);
        context.settle(issues)?;
        let quorum = conf.ensure("quorum");
        let broke_ties = quorum.value("auto_tie_breaker") == Some("1");
        given.sorted().into_iter().for_each(|(name, value)| quorum.set(name, value));
        update_two_node(conf);
        if broke_ties && context.options.value("--corosync_conf").is_none() {
            let mut issues = Reports::default();
            sbd::check_quorum(context, conf, &mut issues);
            context.settle(issues)?;
        }
        Ok(When::Stopped)
    })
}

/// Checks quorum options: changes of `conf`, where an empty value removes one, or those of a new cluster.
pub(super) fn check_options(given: &Pairs, conf: Option<&Section>, issues: &mut Reports) {
    let mut check = Check::new(given, "quorum", issues);
    check.names(OPTIONS, Force::No);
    let mut check = check.removable_if(conf.is_some());
    for name in ["auto_tie_breaker", "last_man_standing"] {
        check.choice(name, &["0", "1"], Force::No);
    }
    check.positive("last_man_standing_window");
    check.choice("wait_for_all", &["0", "1"], Force::No);
    let unfit: Vec<&str> =
        given.iter().map(|(name, _)| name).filter(|n| WITHOUT_DEVICE.contains(n)).collect();
    if !unfit.is_empty() && conf.and_then(device).is_some() {
        issues.push(Report::new(format!(
            "These options cannot be set when the cluster uses a quorum device: {}",
            quoted_list(unfit)
        )));
    }
    let current = conf.and_then(|conf| conf.all("quorum").last());
    let last_man =
        given.value("last_man_standing").or_else(|| current?.value("last_man_standing")).unwrap_or("0");
    let window = given.value("last_man_standing_window").unwrap_or_default();
    if !matches!(window, "" | "0") && matches!(last_man, "" | "0") {
        issues.push(Report::new(
            "If quorum option 'last_man_standing_window' is enabled, quorum option 'last_man_standing' must be enabled as \
             well",
        ));
    }
}

fn unblock(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    context.need_live()?;
    let unreachable = |_| Failure::error("unable to check quorum status");
    let mut map = corosync_client::Cmap::open().map_err(unreachable)?;
    let waits = map.find("runtime.votequorum.wait_for_all_status").map_err(unreachable)?;
    if waits.and_then(|value| value.as_u64()) != Some(1) {
        return Err(Failure::error("cluster is not waiting for nodes to establish quorum"));
    }
    let state = QuorumState::here()
        .unwrap_or_default()
        .ok_or_else(|| Failure::error("unable to check quorum status"))?;
    let all = super::cluster::services::members(context)?;
    let absent: Vec<String> = all.into_iter().filter(|name| !state.has(name)).collect();
    if absent.is_empty() {
        return Err(Failure::error("no unjoined nodes found"));
    }
    let risk = format!(
        "If node(s) {} are not powered off or they do have access to shared resources, data corruption and/or cluster \
         failure may occur",
        quoted_list(&absent)
    );
    if !context.confirm(&risk)? {
        return Ok(());
    }
    absent.iter().try_for_each(|node| admin::fencing::confirm_off(node))?;
    admin::daemon_calls::stop_waiting_for_all(&mut map)
        .map_err(|error| Failure::Error(format!("unable to cancel waiting for nodes: {error}")))?;
    context.info("Quorum unblocked");
    context.info("Waiting for nodes canceled");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_nodes_are_special_without_a_device() {
        let nodes = "nodelist {\n node {\n nodeid: 1\n }\n node {\n nodeid: 2\n }\n}\n";
        let mut conf = Section::parse(nodes).unwrap();
        update_two_node(&mut conf);
        assert!(conf.text().contains("two_node: 1"));
        conf.ensure("quorum").ensure("device").set("model", "net");
        update_two_node(&mut conf);
        assert!(!conf.text().contains("two_node"));
        assert_eq!(lines(&conf), ["Device:", "  Model: net"]);
    }
}
