//! `pcs quorum device`: a vote from outside of the cluster. Its server is another host, see [`crate::cmd::qdevice`].

use admin::check::{Check, Force};
use admin::remote::Host;
use admin::report::quoted_list;
use admin::{Report, Reports, program};
use cib_model::Pairs;
use corosync_conf::Section;

use super::{WITHOUT_DEVICE, read, save, settle};
use crate::cmd::cluster::push::{self, Nameless, Skip, When};
use crate::cmd::qdevice::certificates;
use crate::cmd::qdevice::member::{self, Verb, device};
use crate::cmd::sbd;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::{groups, pairs};

const DEVICE_OPTIONS: &[&str] = &["--force", "--skip-offline"];

pub const COMMANDS: &[Command] = &[
    Command {
        path: "quorum device add",
        synopsis: "[<generic options>] model <device model> [<model options>] [heuristics <heuristics options>]",
        about: "Add a quorum device to the cluster: certificates, corosync.conf and the service corosync-qdevice on all nodes. Its \
                host is known to pcs ('pcs host auth') and has had 'pcs qdevice setup model net --enable --start'. Generic options: sync_timeout, timeout; options of the model 'net': \
                host and algorithm (ffsplit or lms), port, tie_breaker, connect_timeout, force_ip_version, tls, \
                keep_active_partition_tie_breaker; heuristics: mode (on, off, sync), interval, timeout, sync_timeout, \
                exec_NAME.",
        options: DEVICE_OPTIONS,
        run: add_device,
    },
    Command {
        path: "quorum device update",
        synopsis: "[<generic options>] [model <model options>] [heuristics <heuristics options>]",
        about: "Change options of the quorum device; an empty value removes one.",
        options: DEVICE_OPTIONS,
        run: update_device,
    },
    Command {
        path: "quorum device delete",
        synopsis: "",
        about: "Remove the quorum device.",
        options: DEVICE_OPTIONS,
        run: |c, _| delete_device(c),
    },
    Command {
        path: "quorum device remove",
        synopsis: "",
        about: "Same as 'pcs quorum device delete'.",
        options: DEVICE_OPTIONS,
        run: |c, _| delete_device(c),
    },
    Command {
        path: "quorum device heuristics delete",
        synopsis: "",
        about: "Remove the heuristics of the quorum device.",
        options: DEVICE_OPTIONS,
        run: |c, _| delete_heuristics(c),
    },
    Command {
        path: "quorum device heuristics remove",
        synopsis: "",
        about: "Same as 'pcs quorum device heuristics delete'.",
        options: DEVICE_OPTIONS,
        run: |c, _| delete_heuristics(c),
    },
    Command {
        path: "quorum device status",
        synopsis: "[--full]",
        about: "Show how this node stands with the quorum device.",
        options: &["--full"],
        run: status,
    },
    Command {
        path: "quorum device check_local_qnetd_certs",
        synopsis: "<qnetd host> <cluster name>",
        about: "Say whether this node has certificates for this server and cluster; automation asks for it.",
        options: &[],
        run: check_certificates,
    },
    Command {
        path: "quorum device setup_local_qnetd_certs",
        synopsis: "<qnetd host> <cluster name>",
        about: "Get such certificates for this node alone.",
        options: &[],
        run: make_certificates,
    },
];

/// Options of a device by kind.
struct Device {
    generic: Pairs,
    model: Vec<String>,
    heuristics: Pairs,
}

impl Device {
    fn parse(words: &[String]) -> Result<Device, Failure> {
        let (first, found) = groups(words, &["model", "heuristics"]);
        for keyword in ["heuristics", "model"] {
            if found.iter().filter(|(known, _)| *known == keyword).count() > 1 {
                return Err(Failure::usage(format!("'{keyword}' cannot be used more than once")));
            }
        }
        let generic = pairs(&first)?;
        if generic.has("model") {
            return Err(Failure::usage("Model cannot be specified in generic options"));
        }
        let of = |wanted: &str| -> Vec<String> {
            let group = found.iter().find(|(keyword, _)| *keyword == wanted);
            group.into_iter().flat_map(|(_, words)| words.iter().map(ToString::to_string)).collect()
        };
        Ok(Device { generic, model: of("model"), heuristics: pairs(&of("heuristics"))? })
    }

    /// `removable`: empty values take options away.
    fn check(&self, model: &Pairs, is_net: bool, node_ids: &[String], removable: bool, issues: &mut Reports) {
        if is_net {
            check_net(model, node_ids, removable, issues);
        }
        check_letters(model, "quorum device model", issues);
        check_letters(&self.generic, "quorum device", issues);
        check_letters(&self.heuristics, "heuristics", issues);
        let mut generic = Check::new(&self.generic, "quorum device", issues);
        generic.names(&["sync_timeout", "timeout"], Force::Yes);
        let mut generic = generic.removable_if(removable);
        for name in ["sync_timeout", "timeout"] {
            generic.value(name, "a positive integer", Force::Yes, is_positive);
        }
        let programs: Vec<(String, String)> =
            self.heuristics.iter().filter(|(n, _)| n.starts_with("exec_")).map(own).collect();
        let rest = Pairs(self.heuristics.iter().filter(|(n, _)| !n.starts_with("exec_")).map(own).collect());
        let names = ["interval", "mode", "sync_timeout", "timeout"];
        let unknown: Vec<&str> =
            rest.iter().map(|(name, _)| name).filter(|name| !names.contains(name)).collect();
        if let Some(mut issue) = admin::report::common::invalid_options(&unknown, names, "heuristics") {
            issue.kind = std::sync::Arc::new(format!("{issue} and options matching patterns: 'exec_NAME'"));
            issues.push(issue);
        }
        let mut heuristics = Check::new(&rest, "heuristics", issues).removable_if(removable);
        heuristics.choice("mode", &["off", "on", "sync"], Force::Yes);
        for name in ["interval", "sync_timeout", "timeout"] {
            heuristics.value(name, "a positive integer", Force::Yes, is_positive);
        }
        if !removable {
            for (name, _) in programs.iter().filter(|(_, value)| value.is_empty()) {
                issues.push(Report::new(format!("{name} cannot be empty, use a command to be run")));
            }
        }
    }
}

/// Whether corosync.conf can have this as the name of an option or a section. A dot would lead to another option.
fn is_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "/_-".contains(c))
}

/// Unknown options may be forced, but none that the file cannot hold.
fn check_letters(options: &Pairs, kind: &str, issues: &mut Reports) {
    let wrong: Vec<&str> = options.iter().map(|(name, _)| name).filter(|name| !is_name(name)).collect();
    if !wrong.is_empty() {
        let plural = if wrong.len() == 1 { "" } else { "s:" };
        issues.push(Report::new(format!(
            "invalid {kind} option{plural} {}, {kind} options may contain a-z A-Z 0-9 /_- characters only",
            quoted_list(wrong)
        )));
    }
}

fn own((name, value): (&str, &str)) -> (String, String) {
    (name.to_string(), value.to_string())
}

fn is_positive(value: &str) -> bool {
    admin::check::number(value).is_some_and(|number| number > 0)
}

const NET_OPTIONS: &[&str] = &[
    "algorithm",
    "connect_timeout",
    "force_ip_version",
    "host",
    "keep_active_partition_tie_breaker",
    "port",
    "tie_breaker",
    "tls",
];

fn check_net(model: &Pairs, node_ids: &[String], removable: bool, issues: &mut Reports) {
    let mut check = Check::new(model, "quorum device model", issues);
    if !removable {
        check.required(&["algorithm", "host"]);
    }
    check.names(NET_OPTIONS, Force::Yes);
    if model.value("algorithm") == Some("") {
        check.not_empty("algorithm", "'ffsplit', 'lms'");
    } else {
        check.choice("algorithm", &["ffsplit", "lms"], Force::Yes);
    }
    check.not_empty("host", "a qdevice host address");
    let mut check = check.removable_if(removable);
    check.value("connect_timeout", "an integer in range 1000..120000", Force::Yes, |value| {
        admin::check::number(value).is_some_and(|ms| (1000..=120_000).contains(&ms))
    });
    check.choice("force_ip_version", &["0", "4", "6"], Force::Yes);
    check.value("port", "a port number (1..65535)", Force::Yes, admin::check::is_port);
    let ties: Vec<&str> =
        ["lowest", "highest"].into_iter().chain(node_ids.iter().map(String::as_str)).collect();
    check.choice("tie_breaker", &ties, Force::Yes);
    check.choice("tls", &["on", "off", "required"], Force::Yes);
    check.choice("keep_active_partition_tie_breaker", &["on", "off"], Force::Yes);
}

fn node_ids(conf: &Section) -> Vec<String> {
    let nodes = conf.all("nodelist").flat_map(|list| list.all("node"));
    let mut ids: Vec<String> = nodes.filter_map(|node| node.value("nodeid").map(str::to_string)).collect();
    ids.sort();
    ids
}

fn set_all(section: &mut Section, options: &Pairs) {
    options.sorted().into_iter().for_each(|(name, value)| section.set(name, value));
}

/// One algorithm wants a vote for the device, the others none.
fn update_votes(device: &mut Section) {
    if device.value("model") == Some("net") {
        let splits = device.all("net").filter_map(|net| net.value("algorithm")).last() == Some("ffsplit");
        device.set("votes", if splits { "1" } else { "" });
    }
}

fn warn_of_idle_heuristics(context: &mut Context<'_>, device: &Section) {
    let values = || device.all("heuristics").flat_map(Section::attributes);
    let is_on = values().any(|(name, value)| name == "mode" && matches!(value, "on" | "sync"));
    if is_on && !values().any(|(name, value)| name.starts_with("exec_") && !value.is_empty()) {
        context.warn("No exec_NAME options are specified, so heuristics are effectively disabled");
    }
}

/// Puts the device into the configuration. The engines must not run when options go that they do not give up meanwhile.
fn insert(
    context: &mut Context<'_>,
    conf: &mut Section,
    wanted: &Device,
    model: &str,
    options: &Pairs,
) -> Result<When, Failure> {
    if device(conf).is_some() {
        return Err(Failure::error(
            "quorum device is already defined\nHint: try: pcs quorum device update, or pcs quorum device remove first",
        ));
    }
    let mut issues = Reports::default();
    let is_net = model == "net";
    if !is_net {
        let text = format!("'{model}' is not a valid model value, use 'net'");
        // Its options stand in a section of its name.
        issues.push(Report { forceable: is_name(model) || options.is_empty(), ..Report::new(text) });
    }
    wanted.check(options, is_net, &node_ids(conf), false, &mut issues);
    context.settle(issues)?;
    for list in conf.sections.iter_mut().filter(|section| section.name == "nodelist") {
        list.sections.iter_mut().for_each(|node| node.set("quorum_votes", ""));
    }
    let quorum = conf.ensure("quorum");
    let is_set = |name: &&str| !matches!(quorum.value(name), None | Some("" | "0"));
    let when = if WITHOUT_DEVICE.iter().any(is_set) { When::Stopped } else { When::AtOnce };
    quorum.sections.retain(|section| section.name != "device");
    for name in ["allow_downscale", "two_node"].iter().chain(WITHOUT_DEVICE) {
        quorum.set(name, "");
    }
    let device = quorum.ensure("device");
    set_all(device, &wanted.generic);
    device.set("model", model);
    set_all(device.ensure(model), options);
    set_all(device.ensure("heuristics"), &wanted.heuristics);
    update_votes(device);
    warn_of_idle_heuristics(context, device);
    settle(conf);
    Ok(when)
}

/// The members that answer; nothing when only a file is to be changed.
fn members(context: &mut Context<'_>, conf: &Section) -> Result<Option<Vec<Host>>, Failure> {
    if context.options.value("--corosync_conf").is_some() {
        return Ok(None);
    }
    // Certificates and services come before the file: they must not be changed for one that cannot be written.
    conf.checked_text().map_err(|e| Failure::Error(e.to_string()))?;
    let all = push::hosts(context, conf, Nameless::Refused)?;
    push::online(context, &all, Skip::Failing).map(Some)
}

/// Gives the members a configuration that they take over at once, if they run.
fn send(context: &mut Context<'_>, conf: &Section, hosts: &[Host]) -> Outcome {
    push::distribute(context, conf, hosts)?;
    push::reload(context, hosts)
}

fn add_device(context: &mut Context<'_>, words: &[String]) -> Outcome {
    const UNUSED: &str = "corosync.conf was not changed, so the cluster goes on without the device. Mend that, then run this command again";
    const IDLE: &str = "the others lack its vote. There: systemctl start corosync-qdevice";
    let wanted = Device::parse(words)?;
    let [model, options @ ..] = wanted.model.as_slice() else { return Err(Failure::USAGE) };
    if model.contains('=') {
        return Err(Failure::USAGE);
    }
    let options = pairs(options)?;
    let mut conf = read(context)?;
    let when = insert(context, &mut conf, &wanted, model, &options)?;
    let Some(hosts) = members(context, &conf)? else { return save(context, &conf) };
    if when == When::Stopped {
        push::ensure_stopped(context, &hosts)?;
    }
    // In corosync.conf comes last: until then the cluster does not count on the device.
    if let Some(server) = member::server(context, &conf)? {
        member::certify(context, &server, &member::cluster_name(&conf), &hosts, UNUSED)?;
    }
    member::announced(context, &hosts, Verb::Enable)?.finish("corosync-qdevice is enabled on", UNUSED)?;
    send(context, &conf, &hosts)?;
    left_out(context, &conf, &hosts)?;
    member::announced(context, &hosts, Verb::Start)?
        .finish("The quorum device is configured, and its client was started on", IDLE)
}

/// Says what to do for members that were skipped: with the file alone they would lack the device's vote.
fn left_out(context: &mut Context<'_>, conf: &Section, hosts: &[Host]) -> Outcome {
    let all = push::named(context, conf)?;
    let absent: Vec<&String> =
        all.iter().filter(|host| !hosts.contains(host)).map(|host| &host.name).collect();
    if let (false, Some(server)) = (absent.is_empty(), member::server(context, conf)?) {
        context.warn(format!(
            "{} left out. When back: pcs cluster sync; and there: pcs quorum device setup_local_qnetd_certs {} {}, systemctl \
             enable --now corosync-qdevice",
            quoted_list(absent),
            server.name,
            member::cluster_name(conf)
        ));
    }
    Ok(())
}

/// Lets `change` work on the section `quorum` with the device that is there.
fn with_device(
    context: &mut Context<'_>,
    change: impl FnOnce(&mut Context<'_>, &mut Section, &[String]) -> Outcome,
) -> Result<Section, Failure> {
    let mut conf = read(context)?;
    if device(&conf).is_none() {
        return Err(Failure::error("no quorum device is defined in this cluster"));
    }
    let ids = node_ids(&conf);
    change(context, conf.ensure("quorum"), &ids)?;
    settle(&mut conf);
    Ok(conf)
}

fn update_device(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    let wanted = Device::parse(words)?;
    let options = pairs(&wanted.model)?;
    let old = member::server(context, &read(context)?)?;
    let conf = with_device(context, |context, quorum, ids| {
        let device = quorum.ensure("device");
        let model = device.value("model").unwrap_or_default().to_string();
        let mut issues = Reports::default();
        wanted.check(&options, model == "net", ids, true, &mut issues);
        context.settle(issues)?;
        set_all(device, &wanted.generic);
        set_all(device.ensure(&model), &options);
        set_all(device.ensure("heuristics"), &wanted.heuristics);
        update_votes(device);
        warn_of_idle_heuristics(context, device);
        Ok(())
    })?;
    let Some(hosts) = members(context, &conf)? else { return save(context, &conf) };
    let new = member::server(context, &conf)?;
    if let Some(server) = new.filter(|server| old.is_some_and(|old| old.name != server.name)) {
        renew(context, &conf, &server, &hosts)?;
    }
    send(context, &conf, &hosts)?;
    member::restart(context, &hosts)
}

/// Another server wants certificates of its own, unless it is the same one by another name.
fn renew(context: &mut Context<'_>, conf: &Section, server: &Host, hosts: &[Host]) -> Outcome {
    if server.token.is_empty() {
        context.warn(format!(
            "'{0}' is not known to pcs, so the nodes keep the certificates of the old host. If it is another machine: pcs \
             host auth {0}, then remove the device and add it again",
            server.name
        ));
        return Ok(());
    }
    const OLD: &str = "the device of old is still in corosync.conf. Mend that, then run this command again";
    member::certify(context, server, &member::cluster_name(conf), hosts, OLD)
}

fn delete_device(context: &mut Context<'_>) -> Outcome {
    const LEFT: &str = "the device is still in corosync.conf. Mend that, then run this command again";
    let has_server = member::server(context, &read(context)?)?.is_some();
    let mut conf = with_device(context, |_, quorum, _| {
        quorum.sections.retain(|section| section.name != "device");
        Ok(())
    })?;
    let hosts = members(context, &conf)?;
    let must_stop = hosts.is_some() && sbd::add_tie_breaker(context, &mut conf);
    let Some(hosts) = hosts else { return save(context, &conf) };
    if must_stop {
        push::ensure_stopped(context, &hosts)?;
    }
    member::announced(context, &hosts, Verb::Disable)?.finish("corosync-qdevice is disabled on", LEFT)?;
    member::announced(context, &hosts, Verb::Stop)?.finish("corosync-qdevice is stopped on", LEFT)?;
    if has_server {
        member::forget(context, &hosts)?.finish("The certificates were removed on", LEFT)?;
    }
    if must_stop {
        return push::distribute(context, &conf, &hosts);
    }
    send(context, &conf, &hosts)
}

fn delete_heuristics(context: &mut Context<'_>) -> Outcome {
    let conf = with_device(context, |_, quorum, _| {
        quorum.ensure("device").sections.retain(|section| section.name != "heuristics");
        Ok(())
    })?;
    let Some(hosts) = members(context, &conf)? else { return save(context, &conf) };
    send(context, &conf, &hosts)?;
    member::restart(context, &hosts)
}

fn status(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let words: &[&str] = if context.options.has("--full") { &["-s", "-v"] } else { &["-s"] };
    let text = program::must("corosync-qdevice-tool", words, "Unable to get quorum status")?;
    context.output(text);
    Ok(())
}

/// What is said of a node that has its certificates.
pub(crate) const PRESENT: &str = "certificate present";

/// The server and the cluster of a command for this node's certificates.
fn local(context: &mut Context<'_>, words: &[String]) -> Result<(Host, String), Failure> {
    let [server, cluster] = words else {
        return Err(Failure::usage("Expected arguments: <qnetd_host> <cluster_name>"));
    };
    if context.options.value("--corosync_conf").is_some() {
        return Err(Failure::issue(Report::new("This command does not support '--corosync_conf'")));
    }
    Ok((crate::cmd::host::load(context)?.find(server), cluster.clone()))
}

fn check_certificates(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (server, cluster) = local(context, words)?;
    let is_there = certificates::exist(&context.paths.qdevice_certificates) && {
        let authority = member::authority(context, &server)?;
        certificates::fit(&context.paths, &authority, &cluster)?
    };
    context.output(if is_there { PRESENT } else { "certificate missing" });
    Ok(())
}

fn make_certificates(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (server, cluster) = local(context, words)?;
    let authority = member::authority(context, &server)?;
    certificates::trust(&context.paths, &authority)?;
    let bundle = member::signed(context, &server, &cluster)?;
    certificates::take(&context.paths, &bundle)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_of_devices() {
        let words = |line: &str| line.split(' ').map(str::to_string).collect::<Vec<_>>();
        let parse = |line: &str| Device::parse(&words(line));
        assert!(parse("model net host=h heuristics mode=on").is_ok());
        for wrong in ["model net model net", "model=net", "x model net", "heuristics a=b heuristics c=d"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
        let mut issues = Reports::default();
        check_net(&pairs(&["algorithm=x", "tls=maybe"]).unwrap(), &[], false, &mut issues);
        assert_eq!(issues.0.len(), 3);
    }
}
