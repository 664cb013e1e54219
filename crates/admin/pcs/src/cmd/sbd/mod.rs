//! `pcs stonith sbd`: nodes that reset themselves by a watchdog, or are told to over shared disks. What is done on this
//! host alone is in [`local`].

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

pub(super) mod local;

use admin::check::{Check, Force, number};
use admin::remote::{Body, Host};
use admin::report::quoted_list;
use admin::sbd::config as sbd;
use admin::{Report, Reports};
use cib_model::Pairs;
use corosync_conf::Section;

use super::cluster::push::{self, Nameless, Skip};
use super::cluster::setup::remote_text;
use super::cluster::spread::spread;
use super::host::{call_all, timeout};
use super::qdevice::member::device;
use super::quorum;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::pairs;
use admin::resource::fencing_left_without_sbd;

const ENABLE: &[&str] = &["--force", "--no-watchdog-validation", "--skip-offline"];

pub const COMMANDS: &[Command] = &[
    Command {
        path: "stonith sbd enable",
        synopsis: "[watchdog=<path>[@<node>]]... [device=<path>[@<node>]]... [<SBD option>=<value>]... \
                   [--no-watchdog-validation]",
        about: "Let SBD watch all nodes after the next start of the cluster. Options: SBD_WATCHDOG_TIMEOUT (5 s), \
                SBD_DELAY_START, SBD_STARTMODE, SBD_TIMEOUT_ACTION. The usual watchdog is /dev/watchdog. WARNING: the check \
                whether it is there may restart a node whose watchdog cannot be closed; --no-watchdog-validation leaves it out.",
        options: ENABLE,
        run: enable,
    },
    Command {
        path: "stonith sbd disable",
        synopsis: "[--skip-offline]",
        about: "Do without SBD after the next start of the cluster.",
        options: &["--force", "--skip-offline"],
        run: disable,
    },
    Command {
        path: "stonith sbd status",
        synopsis: "[--full]",
        about: "Show on which nodes SBD is installed, enabled and running, and the messages on this node's disks.",
        options: &["--full"],
        run: status,
    },
    Command {
        path: "stonith sbd config",
        synopsis: "",
        about: "Show the settings of SBD on all nodes.",
        options: &[],
        run: config,
    },
    Command {
        path: "stonith sbd device setup",
        synopsis: "device=<path> [device=<path>]... [watchdog-timeout=<integer>] [allocate-timeout=<integer>] \
                   [loop-timeout=<integer>] [msgwait-timeout=<integer>]",
        about: "Prepare disks for SBD. WARNING: what is on them is lost.",
        options: &["--force", "--yes"],
        run: local::set_up_device,
    },
    Command {
        path: "stonith sbd device message",
        synopsis: "<device path> <node> <message type>",
        about: "Write a message for a node to a disk: test, reset, off, crashdump, exit or clear.",
        options: &[],
        run: local::send,
    },
    Command {
        path: "stonith sbd watchdog list",
        synopsis: "",
        about: "Show the watchdogs of this node. WARNING: it may restart a node whose watchdog cannot be closed.",
        options: &[],
        run: local::list,
    },
    Command {
        path: "stonith sbd watchdog test",
        synopsis: "[<watchdog path>]",
        about: "Let a watchdog restart this node at once, without any shutdown.",
        options: &["--force", "--yes"],
        run: local::test,
    },
    Command {
        path: "stonith sbd watchdog list_json",
        synopsis: "",
        about: "The same as JSON; the node daemon calls it.",
        options: &[],
        run: local::list_as_json,
    },
    Command {
        path: "stonith sbd local_config",
        synopsis: "[set]",
        about: "Show this node's settings of SBD, or take them from standard input; the node daemon calls it.",
        options: &[],
        run: local::file,
    },
    Command {
        path: "stonith sbd local_config_in_json",
        synopsis: "",
        about: "The same as JSON; the node daemon calls it.",
        options: &[],
        run: local::as_json,
    },
];

/// What a user may set, and what follows from other words.
const OPTIONS: &[&str] = &["SBD_DELAY_START", "SBD_STARTMODE", "SBD_TIMEOUT_ACTION", "SBD_WATCHDOG_TIMEOUT"];
const TAKEN: &[&str] = &["SBD_DEVICE", "SBD_OPTS", "SBD_PACEMAKER", "SBD_WATCHDOG_DEV"];
const DEVICES_MAX: usize = 3;
const TIE_BREAKER: &str = "auto_tie_breaker quorum option will be enabled to make SBD fencing effective. Cluster has to be \
                           offline to be able to make this change.";
const RESTART: &str = "Cluster restart is required in order to apply these changes.";
/// Nobody has seen the two together: the daemon resets whom it does not understand.
const UNTRIED: &str = "SBD's daemon has not been tried with Relevo's manager yet, and resets a node that it takes for \
                       unhealthy. Start the cluster where that does no harm";

/// Watchdogs and disks: for all nodes, and for single ones.
#[derive(Debug, Default, PartialEq, Eq)]
struct Wanted {
    watchdog: Option<String>,
    watchdogs: BTreeMap<String, String>,
    devices: Vec<String>,
    devices_of: BTreeMap<String, Vec<String>>,
    options: Pairs,
}

impl Wanted {
    fn parse(words: &[String]) -> Result<Wanted, Failure> {
        let mut wanted = Wanted::default();
        let mut rest = Vec::new();
        for word in words {
            let (name, value) = word.split_once('=').unwrap_or((word, ""));
            let (value, node) =
                value.rsplit_once('@').map_or((value, None), |(value, node)| (value, Some(node)));
            let value = value.to_string();
            match (name, node) {
                ("watchdog", None) if wanted.watchdog.is_some() => {
                    return Err(Failure::usage("Multiple watchdog definitions."));
                }
                ("watchdog", None) => wanted.watchdog = Some(value),
                ("watchdog", Some(node)) => {
                    if wanted.watchdogs.insert(node.into(), value).is_some() {
                        return Err(Failure::usage(format!(
                            "Multiple watchdog definitions for node '{node}'"
                        )));
                    }
                }
                ("device", None) => wanted.devices.push(value),
                ("device", Some(node)) => wanted.devices_of.entry(node.into()).or_default().push(value),
                _ => rest.push(word),
            }
        }
        for (name, value) in pairs(&rest)?.iter() {
            wanted.options.set(&name.to_uppercase(), value);
        }
        Ok(wanted)
    }

    fn has_devices(&self) -> bool {
        !self.devices.is_empty() || !self.devices_of.is_empty()
    }

    fn watchdog(&self, node: &str) -> &str {
        let own = self.watchdogs.get(node).or(self.watchdog.as_ref());
        own.map_or(sbd::WATCHDOG, String::as_str)
    }

    fn devices(&self, node: &str) -> &[String] {
        self.devices_of.get(node).unwrap_or(&self.devices)
    }

    /// What is wrong for these nodes.
    fn check(&self, nodes: &[&str], issues: &mut Reports) {
        let named: BTreeSet<&String> = self.watchdogs.keys().chain(self.devices_of.keys()).collect();
        for name in named.into_iter().filter(|name| !nodes.contains(&name.as_str())) {
            let text = format!("Node '{name}' does not appear to exist in configuration");
            issues.push(Report::new(text).meant(name, nodes.iter().copied()));
        }
        for node in nodes {
            if self.watchdog(node).is_empty() {
                issues.push(Report::new("Watchdog path '' is invalid."));
            }
            if self.has_devices() {
                check_devices(
                    node,
                    self.devices(node),
                    &format!("No SBD device specified for node '{node}'"),
                    issues,
                );
            }
        }
        let (taken, own): (Vec<_>, Vec<_>) =
            self.options.0.iter().cloned().partition(|(n, _)| TAKEN.contains(&n.as_str()));
        Check::new(&Pairs(taken), "", issues).names(OPTIONS, Force::No);
        let own = Pairs(own);
        let mut check = Check::new(&own, "", issues);
        check.names(OPTIONS, Force::Yes);
        // SBD takes 1 for yes.
        let is_delay = |value: &str| matches!(value, "yes" | "no") || number(value).is_some_and(|s| s > 1);
        check.value("SBD_DELAY_START", "'yes', 'no' or an integer greater than 1", Force::Yes, is_delay);
        check.choice("SBD_STARTMODE", &["always", "clean"], Force::Yes);
        check.not_negative("SBD_WATCHDOG_TIMEOUT");
        let actions = timeout_actions();
        let actions: Vec<&str> = actions.iter().map(String::as_str).collect();
        check.choice("SBD_TIMEOUT_ACTION", &actions, Force::Yes);
    }
}

/// Whether to write out what is in memory, and how to end, in either order.
fn timeout_actions() -> Vec<String> {
    let (first, second) = (["flush", "noflush"], ["crashdump", "off", "reboot"]);
    let alone = first.iter().chain(&second).map(ToString::to_string);
    let both =
        first.iter().flat_map(|a| second.iter().flat_map(move |b| [format!("{a},{b}"), format!("{b},{a}")]));
    alone.chain(both).collect()
}

/// What is wrong with the disks of a node; `missing` is said when there are none.
fn check_devices(node: &str, devices: &[String], missing: &str, issues: &mut Reports) {
    if devices.is_empty() {
        issues.push(Report::new(missing.to_string()));
    }
    if devices.len() > DEVICES_MAX {
        issues.push(Report::new(format!(
            "At most {DEVICES_MAX} SBD devices can be specified for a node, {} specified for node '{node}'",
            quoted_list(devices)
        )));
    }
    for device in devices.iter().filter(|device| !device.starts_with('/')) {
        issues.push(Report::new(format!("Device path '{device}' on node '{node}' is not absolute")));
    }
}

/// Whether a split into halves would leave nobody who may go on: then SBD ends all nodes.
fn lacks_tie_breaker(conf: &Section) -> bool {
    let breaks = conf.all("quorum").filter_map(|quorum| quorum.value("auto_tie_breaker")).last() == Some("1");
    let nodes = conf.all("nodelist").flat_map(|list| list.all("node")).count();
    !breaks && device(conf).is_none() && nodes.is_multiple_of(2)
}

/// The same for a cluster that uses SBD already, as this node has it. With shared disks it needs no tie breaker.
fn lacks_it_here(context: &Context<'_>, conf: &Section) -> bool {
    lacks_tie_breaker(conf) && local::is_enabled() && sbd::devices(&local::settings(context)).is_empty()
}

/// Whether somebody who changes the quorum takes away what SBD needs.
pub(super) fn check_quorum(context: &Context<'_>, conf: &Section, issues: &mut Reports) {
    if lacks_it_here(context, conf) {
        issues
            .push(Report::forceable("Unable to disable auto_tie_breaker, SBD fencing would have no effect"));
    }
}

/// Adds the tie breaker that SBD needs to a changed configuration. True: the cluster must be stopped for it.
pub(super) fn add_tie_breaker(context: &mut Context<'_>, conf: &mut Section) -> bool {
    let lacks = lacks_it_here(context, conf);
    if lacks {
        context.warn(TIE_BREAKER);
        conf.ensure("quorum").set("auto_tie_breaker", "1");
        quorum::update_two_node(conf);
    }
    lacks
}

/// A call's form.
fn form<const N: usize>(fields: [(&str, String); N]) -> Body {
    Body::Form(fields.map(|(name, value)| (name.to_string(), value)).to_vec())
}

/// Asks hosts whether SBD could work there, with the watchdog and the disks of each.
fn check_hosts(context: &mut Context<'_>, hosts: &[Host], wanted: &Wanted, issues: &mut Reports) -> Outcome {
    let skips = context.options.has("--no-watchdog-validation");
    if skips {
        context.warn("Not validating the watchdog");
    }
    context.info("Running SBD pre-enabling checks...");
    let body = |host: &Host| {
        // To ask for it may restart the host.
        let watchdog = if skips { "" } else { wanted.watchdog(&host.name) };
        let devices = if wanted.has_devices() { wanted.devices(&host.name) } else { &[] };
        form([("watchdog", watchdog.to_string()), ("device_list", serde_json::json!(devices).to_string())])
    };
    let progress = spread(context, hosts, "remote/check_sbd", body, |context, name, text| {
        let found = problems(name, &serde_json::from_str(text).unwrap_or_default());
        if found.is_empty() {
            context.info(format!("{name}: SBD pre-enabling checks done"));
        }
        issues.0.extend(found);
    })?;
    if progress.failed.is_empty() { Ok(()) } else { Err(Failure::Issues(std::mem::take(&mut issues.0))) }
}

/// What a host's answer says against SBD there.
fn problems(name: &str, answer: &Value) -> Vec<Report> {
    let Some(installed) = answer["sbd"]["installed"].as_bool() else {
        return vec![Report::new(format!("{name}: Invalid format of response"))];
    };
    let mut found = Vec::new();
    if !installed {
        found.push(Report {
            next: Some(format!("install the package sbd on {name}, then this command again")),
            ..Report::new(format!("{name}: Required cluster services not installed: 'sbd'"))
        });
    }
    let watchdog = &answer["watchdog"];
    let path = watchdog["path"].as_str().unwrap_or_default();
    if watchdog["exist"] == false {
        found.push(Report {
            next: Some(format!("pcs stonith sbd watchdog list   (on {name})")),
            ..Report::new(format!("Watchdog '{path}' does not exist on node '{name}'"))
        });
    } else if watchdog["is_supported"] == false {
        found.push(Report::new(format!(
            "{name}: Watchdog '{path}' is not supported (it may be a software watchdog)"
        )));
    }
    for device in answer["device_list"].as_array().into_iter().flatten() {
        let path = device["path"].as_str().unwrap_or_default();
        if device["exist"] == false {
            found.push(Report::new(format!("{name}: device '{path}' not found")));
        } else if device["block_device"] == false {
            found.push(Report::new(format!("{name}: device '{path}' is not a block device")));
        }
    }
    found
}

/// Gives hosts their settings. `then` says what it means if that fails halfway.
fn set_up(context: &mut Context<'_>, hosts: &[Host], common: &Pairs, wanted: &Wanted, then: &str) -> Outcome {
    context.info("Distributing SBD config...");
    let body = |host: &Host| {
        let name = &host.name;
        form([(
            "config",
            sbd::text(&sbd::of_node(common, name, wanted.watchdog(name), wanted.devices(name))),
        )])
    };
    spread(context, hosts, "remote/set_sbd_config", body, |c, name, _| {
        c.info(format!("{name}: SBD config saved"))
    })?
    .finish("SBD's settings are on", then)
}

fn switch(context: &mut Context<'_>, hosts: &[Host], is_on: bool, then: &str) -> Outcome {
    let (verb, doing) = if is_on { ("enable", "Enabling") } else { ("disable", "Disabling") };
    context.info(format!("{doing} sbd..."));
    let told = |context: &mut Context<'_>, name: &str, _: &str| context.info(format!("{name}: sbd {verb}d"));
    spread(context, hosts, &format!("remote/sbd_{verb}"), |_| Body::None, told)?
        .finish(&format!("sbd was {verb}d on"), then)
}

/// A change of the cluster's properties. All nodes make it: those of a cluster that is stopped have only their own files.
/// When none does, SBD must stay as it is: the cluster would take a lost node for off that no watchdog resets.
fn property(context: &mut Context<'_>, hosts: &[Host], path: &str) -> Outcome {
    let limit = timeout(context);
    let replies = call_all(context, hosts, path, &Body::None, limit, |context, _, reply| {
        if let Err(error) = reply {
            context.warn(remote_text(error));
        }
    })?;
    if replies.values().any(Result::is_ok) { Ok(()) } else { Err(push::on_no_node()) }
}

fn enable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    const THEN: &str = "SBD works when all nodes have it. Mend that, then run this command again";
    let wanted = Wanted::parse(words)?;
    let mut conf = quorum::read(context)?;
    let hosts = push::hosts(context, &conf, Nameless::Omitted)?;
    let names: Vec<&str> = hosts.iter().map(|host| host.name.as_str()).collect();
    let mut issues = Reports::default();
    wanted.check(&names, &mut issues);
    context.settle(issues)?;
    let hosts = push::online(context, &hosts, Skip::Absent)?;
    context.warn(UNTRIED);
    let mut issues = Reports::default();
    check_hosts(context, &hosts, &wanted, &mut issues)?;
    context.settle(issues)?;
    if !wanted.has_devices() && lacks_tie_breaker(&conf) {
        context.warn(TIE_BREAKER);
        context.settle(Reports(push::check_names(&conf, Nameless::Refused).into_iter().collect()))?;
        push::ensure_stopped(context, &hosts)?;
        conf.ensure("quorum").set("auto_tie_breaker", "1");
        quorum::update_two_node(&mut conf);
        push::distribute(context, &conf, &hosts)?;
    }
    let mut common = sbd::defaults();
    wanted.options.iter().for_each(|(name, value)| common.set(name, value));
    set_up(context, &hosts, &common, &wanted, THEN)?;
    property(context, &hosts, "remote/remove_stonith_watchdog_timeout")?;
    switch(context, &hosts, true, THEN)?;
    context.warn(RESTART);
    Ok(())
}

fn disable(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let conf = quorum::read(context)?;
    let hosts = push::hosts(context, &conf, Nameless::Omitted)?;
    let hosts = push::online(context, &hosts, Skip::Absent)?;
    if let Ok(cib) = context.load() {
        context.settle(fencing_left_without_sbd(&cib))?;
    } else if let Ok(stored) = pacemaker_client::read_document(&context.paths.cib_dir.join("cib.xml")) {
        // Only a warning: a cluster that is stopped can be given no other device first.
        fencing_left_without_sbd(&stored).0.into_iter().for_each(|issue| context.warn(issue.to_string()));
    }
    property(context, &hosts, "remote/set_stonith_watchdog_timeout_to_zero")?;
    switch(context, &hosts, false, "mend that, then run this command again")?;
    context.warn(RESTART);
    Ok(())
}

/// What a node that joins a cluster needs for SBD, as this node has it.
pub(super) struct Joining {
    common: Pairs,
    wanted: Wanted,
}

impl Joining {
    /// Nothing when the cluster does not use SBD.
    pub(super) fn of(
        context: &Context<'_>,
        name: &str,
        watchdog: Option<&String>,
        devices: &[String],
        issues: &mut Reports,
    ) -> Result<Option<Joining>, Failure> {
        if !local::is_enabled() {
            return Ok(None);
        }
        let common = sbd::parse(&local::read(context)?);
        if !sbd::devices(&common).is_empty() {
            let missing = format!(
                "Cluster uses SBD with shared storage so SBD devices must be specified for all nodes, no device specified for \
                 node '{name}'"
            );
            check_devices(name, devices, &missing, issues);
        } else if !devices.is_empty() {
            issues.push(Report::new(format!(
                "Cluster is not configured to use SBD with shared storage, cannot specify SBD devices for node '{name}'"
            )));
        }
        let wanted = Wanted { watchdog: watchdog.cloned(), devices: devices.to_vec(), ..Wanted::default() };
        Ok(Some(Joining { common, wanted }))
    }

    pub(super) fn check(&self, context: &mut Context<'_>, hosts: &[Host], issues: &mut Reports) -> Outcome {
        if let (None, Some(host)) = (&self.wanted.watchdog, hosts.first()) {
            context.info(format!(
                "No watchdog has been specified for node '{}'. Using default watchdog '{}'",
                host.name,
                sbd::WATCHDOG
            ));
        }
        check_hosts(context, hosts, &self.wanted, issues)
    }

    pub(super) fn set_up(&self, context: &mut Context<'_>, hosts: &[Host]) -> Outcome {
        const THEN: &str = "the node is in no corosync.conf yet. Mend that, then run this command again";
        set_up(context, hosts, &self.common, &self.wanted, THEN)?;
        switch(context, hosts, true, THEN)
    }
}

/// What each node says of its SBD; null for one that does not answer.
fn states(context: &mut Context<'_>) -> Result<Vec<(String, Value)>, Failure> {
    let conf = quorum::read(context)?;
    let hosts = push::hosts(context, &conf, Nameless::Omitted)?;
    // Neither a watchdog nor a disk is to be looked at.
    let body = form([("watchdog", String::new()), ("device_list", "[]".into())]);
    let mut states = Vec::new();
    let limit = timeout(context);
    call_all(context, &hosts, "remote/check_sbd", &body, limit, |context, name, reply| {
        let told = match reply {
            Ok(text) => serde_json::from_str::<Value>(text).unwrap_or_default()["sbd"].take(),
            Err(error) => {
                context.warn(remote_text(error));
                Value::Null
            }
        };
        if told.is_null() {
            context.warn(format!("Unable to get status of SBD from node '{name}'"));
        }
        states.push((name.to_string(), told));
    })?;
    Ok(states)
}

fn status(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let lines: Vec<String> = states(context)?.iter().map(|(name, told)| line(name, told)).collect();
    if lines.is_empty() {
        return Err(Failure::error("Unable to get SBD status from any node."));
    }
    context.output("SBD STATUS\n<node name>: <installed> | <enabled> | <running>");
    context.output(lines.join("\n"));
    let detail = context.options.has("--full");
    local::show_devices(context, detail);
    Ok(())
}

fn line(name: &str, told: &Value) -> String {
    let word = |what: &str| match told[what].as_bool() {
        Some(true) => "YES",
        Some(false) => " NO",
        None => "N/A",
    };
    format!("{name}: {} | {} | {}", word("installed"), word("enabled"), word("running"))
}

fn config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let conf = quorum::read(context)?;
    let hosts = push::hosts(context, &conf, Nameless::Omitted)?;
    let limit = timeout(context);
    let replies =
        call_all(context, &hosts, "remote/get_sbd_config", &Body::None, limit, |context, name, reply| {
            if let Err(error) = reply {
                context.warn(remote_text(error));
                context.warn(format!("Unable to get SBD configuration from node '{name}'"));
            }
        })?;
    let known = |host: &Host| replies.get(&host.name)?.as_ref().ok().map(|text| sbd::parse(text));
    let all: Vec<(&str, Option<Pairs>)> =
        hosts.iter().map(|host| (host.name.as_str(), known(host))).collect();
    let Some(first) = all.iter().find_map(|(_, settings)| settings.as_ref()) else {
        return Err(Failure::error("No config obtained."));
    };
    context.output(config_lines(first, &all).join("\n"));
    Ok(())
}

/// What all nodes have in common, and what each has for itself.
fn config_lines(first: &Pairs, all: &[(&str, Option<Pairs>)]) -> Vec<String> {
    let common = first.iter().filter(|(name, _)| !TAKEN.contains(name));
    let mut lines: Vec<String> = common.map(|(name, value)| format!("{name}={value}")).collect();
    for (title, name) in [("Watchdogs:", "SBD_WATCHDOG_DEV"), ("Devices:", "SBD_DEVICE")] {
        if name == "SBD_DEVICE" && !first.has(name) {
            continue;
        }
        lines.extend([String::new(), title.to_string()]);
        lines.extend(all.iter().map(|(node, settings)| {
            let value = settings.as_ref().and_then(|settings| settings.value(name)).unwrap_or("<unknown>");
            format!("  {node}: {value}")
        }));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split(' ').map(str::to_string).collect()
    }

    #[test]
    fn a_node_that_does_not_tell_has_no_answer() {
        let told = serde_json::json!({"installed": true, "enabled": false});
        assert_eq!(line("n1", &told), "n1: YES |  NO | N/A");
        assert_eq!(line("n1", &Value::Null), "n1: N/A | N/A | N/A");
    }

    #[test]
    fn watchdogs_and_disks_for_all_and_for_one() {
        let line =
            "watchdog=/dev/w1@n1 device=/dev/a device=/dev/b@n2 watchdog=/dev/w sbd_watchdog_timeout=10";
        let wanted = Wanted::parse(&words(line)).unwrap();
        assert_eq!([wanted.watchdog("n1"), wanted.watchdog("n2")], ["/dev/w1", "/dev/w"]);
        assert_eq!([wanted.devices("n1"), wanted.devices("n2")], [["/dev/a"], ["/dev/b"]]);
        let mut issues = Reports::default();
        wanted.check(&["n1", "n2"], &mut issues);
        assert!(issues.0.is_empty(), "{issues:?}");
        for wrong in ["watchdog=a watchdog=b", "watchdog=a@n1 watchdog=b@n1", "SBD_DELAY_START"] {
            assert!(Wanted::parse(&words(wrong)).is_err(), "{wrong}");
        }
    }

    #[test]
    fn mistakes_are_named() {
        let line = "device=a@n1 watchdog=/dev/w@n9 SBD_DEVICE=x SBD_OTHER=1 SBD_WATCHDOG_TIMEOUT=x SBD_TIMEOUT_ACTION=off,x";
        let mut issues = Reports::default();
        Wanted::parse(&words(line)).unwrap().check(&["n1", "n2"], &mut issues);
        let said: Vec<String> = issues
            .0
            .iter()
            .map(|issue| crate::report::report_text(issue).chars().take(60).collect())
            .collect();
        assert_eq!(said.len(), 7, "{said:#?}");
        assert!(said[3].starts_with("invalid option 'SBD_DEVICE', allowed options are: "), "{said:#?}");
        assert!(!issues.0[3].forceable && issues.0[4].forceable);
        assert_eq!(timeout_actions().len(), 17);
    }

    #[test]
    fn halves_need_a_tie_breaker() {
        let conf = |quorum: &str, nodes: usize| {
            let nodes = "node {\nname: n\n}\n".repeat(nodes);
            Section::parse(&format!("nodelist {{\n{nodes}}}\nquorum {{\n{quorum}\n}}\n")).unwrap()
        };
        assert!(lacks_tie_breaker(&conf("two_node: 1", 2)) && !lacks_tie_breaker(&conf("", 3)));
        assert!(!lacks_tie_breaker(&conf("auto_tie_breaker: 1", 2)));
        assert!(!lacks_tie_breaker(&conf("device {\nmodel: net\n}", 2)));
    }

    #[test]
    fn settings_are_shown_by_node() {
        let first = sbd::of_node(&sbd::defaults(), "n1", "/dev/w", &["/dev/a".into()]);
        let shown = config_lines(&first, &[("n1", Some(first.clone())), ("n2", None)]).join("\n");
        assert_eq!(
            shown,
            "SBD_DELAY_START=no\nSBD_STARTMODE=always\nSBD_WATCHDOG_TIMEOUT=5\n\nWatchdogs:\n  n1: /dev/w\n  n2: \
             <unknown>\n\nDevices:\n  n1: \"/dev/a\"\n  n2: <unknown>"
        );
    }
}
