//! `pcs cluster node add`, `remove`, `clear`: members of a cluster that exists, which may run meanwhile.

use std::collections::BTreeSet;

use admin::dry_run::Event;
use admin::model::quorum_state::QuorumState;
use admin::remote::{Body, Host, ReplyError};
use admin::report::quoted_list;
use admin::{Report, Reports, dry_run};
use base64::Engine;
use cib_model::nodes::{Remote, remotes};
use corosync_conf::Section;
use serde_json::{Value, json};

use super::conf::{Node, Plan, addresses, check_version, ip_version, version_of};
use super::push::{self, Nameless, Skip};
use super::setup::{check_hosts, destroy, files, host_states, remote_text, step};
use super::{services, started};
use crate::cmd::booth::running;
use crate::cmd::host::{call_all, known_hosts_body, load, not_known, timeout};
use crate::cmd::qdevice::member;
use crate::cmd::{quorum, recovery, sbd};
use crate::context::Context;
use crate::report::{Failure, Outcome};

/// What the words of `node add` say.
#[derive(Debug, Default, PartialEq, Eq)]
struct New {
    name: String,
    addresses: Vec<String>,
    /// These two mean something with SBD only.
    watchdog: Option<String>,
    devices: Vec<String>,
}

fn parse(words: &[String]) -> Result<New, Failure> {
    let Some((name, options)) = words.split_first() else { return Err(Failure::USAGE) };
    if name.contains('=') {
        return Err(Failure::usage(format!("Invalid character '=' in node name '{name}'")));
    }
    let mut new = New { name: name.clone(), ..New::default() };
    for option in options {
        match option.split_once('=') {
            Some(("addr", address)) => new.addresses.push(address.to_string()),
            Some(("watchdog", path)) => new.watchdog = Some(path.to_string()),
            Some(("device", path)) => new.devices.push(path.to_string()),
            Some((other, _)) => return Err(Failure::usage(format!("Unknown option '{other}'"))),
            None => return Err(Failure::usage(format!("missing value of '{option}' option"))),
        }
    }
    Ok(new)
}

pub(super) fn nodes(conf: &Section) -> impl Iterator<Item = &Section> {
    conf.all("nodelist").flat_map(|list| list.all("node"))
}

pub(super) fn transport(conf: &Section) -> &str {
    conf.all("totem").filter_map(|totem| totem.value("transport")).last().unwrap_or("knet")
}

/// Names and addresses of the remote and guest nodes: members may not have them.
pub(super) fn of_remotes(context: &mut Context<'_>, issues: &mut Reports) -> Vec<Remote> {
    context.load().map(|cib| remotes(&cib)).unwrap_or_else(|_| {
        issues.push(Report::forceable(
            "Unable to load CIB to get guest and remote nodes from it, those nodes cannot be considered in \
             configuration validation",
        ));
        Vec::new()
    })
}

/// Numbers of the links that the nodes have.
pub(super) fn links(conf: &Section) -> Vec<usize> {
    let has = |node: &Section, link: usize| node.value(&format!("ring{link}_addr")).is_some();
    (0..super::rules::LINKS_MAX).filter(|link| nodes(conf).any(|node| has(node, *link))).collect()
}

/// What speaks against a new node, as far as the configuration tells.
fn check_new(conf: &Section, used: &[String], new: &New) -> Reports {
    let mut issues = Reports::default();
    if nodes(conf).any(|node| node.value("name") == Some(&new.name)) || used.contains(&new.name) {
        issues.push(Report::new(format!(
            "Node name '{}' is already used by existing nodes; please, use other name",
            new.name
        )));
    }
    let wanted = links(conf).len();
    if new.addresses.len() != wanted {
        issues.push(Report::new(format!(
            "{} must be specified for a node, {} specified for node '{}'",
            addresses(wanted),
            addresses(new.addresses.len()),
            new.name
        )));
    }
    let is_address = |node: &Section, address: &str| {
        node.attributes().any(|(name, value)| name.ends_with("_addr") && value == address)
    };
    let taken =
        |address: &&String| used.contains(*address) || nodes(conf).any(|node| is_address(node, address));
    let taken: Vec<&String> = new.addresses.iter().filter(taken).collect();
    if !taken.is_empty() {
        let plural = if taken.len() == 1 { ("", "is") } else { ("es", "are") };
        issues.push(Report::new(format!(
            "Node address{} {} {} already used by existing nodes; please, use other address{}",
            plural.0,
            quoted_list(taken),
            plural.1,
            plural.0
        )));
    }
    // The rest is as for a new cluster of this node alone.
    let alone = Plan {
        nodes: vec![Node { name: new.name.clone(), addresses: new.addresses.clone() }],
        transport: transport(conf).to_string(),
        ..Plan::default()
    };
    if new.addresses.len() == wanted {
        for (link, address) in links(conf).into_iter().zip(&new.addresses) {
            let of_others = nodes(conf).find_map(|node| version_of(node.value(&format!("ring{link}_addr"))?));
            let used = of_others.or_else(|| ip_version(conf));
            check_version(address, used, Some(&link.to_string()), &mut issues);
        }
        alone.check_nodes(&mut issues);
    }
    issues
}

/// Options for a cluster with SBD, in one without it.
fn check_without_sbd(new: &New, issues: &mut Reports) {
    let given = [("device", !new.devices.is_empty()), ("watchdog", new.watchdog.is_some())];
    let given: Vec<&str> =
        given.into_iter().filter(|(_, is_given)| *is_given).map(|(name, _)| name).collect();
    if !given.is_empty() {
        issues.push(Report::new(format!(
            "Cluster is not configured to use SBD, cannot specify SBD option(s) {} for node '{}'",
            quoted_list(given),
            new.name
        )));
    }
}

/// Puts a node at the end of the list, under the lowest id that is free.
fn insert(conf: &mut Section, new: &New) {
    let used: BTreeSet<String> =
        nodes(conf).filter_map(|node| node.value("nodeid").map(str::to_string)).collect();
    let id = (1..=used.len() + 1).map(|id| id.to_string()).find(|id| !used.contains(id)).unwrap_or_default();
    let mut node = Section::new("node");
    for (link, address) in links(conf).into_iter().zip(&new.addresses) {
        node.set(&format!("ring{link}_addr"), address);
    }
    node.set("name", &new.name);
    node.set("nodeid", &id);
    conf.ensure("nodelist").sections.push(node);
    quorum::update_two_node(conf);
}

/// The kind of file that says who may do what. It travels as text.
const RIGHTS: &str = "pcs_settings_conf";

/// Keys and settings that every node of a cluster has.
fn common_files(context: &Context<'_>) -> Result<Value, Failure> {
    let base64 = base64::engine::general_purpose::STANDARD;
    let mut found = serde_json::Map::new();
    let of_pcsd = |name| context.paths.known_hosts.with_file_name(name);
    for (name, kind, path) in [
        ("corosync authkey", "corosync_authkey", &context.paths.corosync_authkey),
        ("pacemaker_remote authkey", "pcmk_remote_authkey", &context.paths.pacemaker_authkey),
        ("disaster-recovery config", recovery::KIND, &of_pcsd(recovery::FILE)),
        ("pcs_settings.conf", RIGHTS, &of_pcsd("pcs_settings.conf")),
    ] {
        match std::fs::read(path) {
            Ok(bytes) => {
                let data = if kind == RIGHTS {
                    String::from_utf8_lossy(&bytes).into_owned()
                } else {
                    base64.encode(bytes)
                };
                let file = json!({"data": data, "type": kind, "rewrite_existing": true});
                found.insert(name.to_string(), file);
            }
            // A cluster without encryption may have no keys, and most have no settings.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
            Err(error) => return Err(Failure::Error(format!("Unable to read {}: {error}", path.display()))),
        }
    }
    Ok(Value::Object(found))
}

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let mut new = parse(words)?;
    let wait = context.wait_limit()?;
    let mut conf = quorum::read(context)?;
    let known = load(context)?;
    let mut issues = Reports::default();
    let host = known.hosts.get(&new.name).cloned();
    match &host {
        None => issues.push(not_known(&new.name)),
        Some(host) if new.addresses.is_empty() => {
            context
                .info(format!("No addresses specified for host '{}', using '{}'", host.name, host.address));
            new.addresses.push(host.address.clone());
        }
        Some(_) => {}
    }
    let used: Vec<String> =
        of_remotes(context, &mut issues).into_iter().flat_map(|node| [node.name, node.address]).collect();
    issues.0.extend(check_new(&conf, &used, &new).0);
    let joining = sbd::Joining::of(context, &new.name, new.watchdog.as_ref(), &new.devices, &mut issues)?;
    if joining.is_none() {
        check_without_sbd(&new, &mut issues);
    }
    if context.options.wait().is_some() && !context.options.has("--start") {
        issues.push(Report::new("Cannot specify 'wait' without specifying 'start'"));
    }
    let device_server = member::server(context, &conf)?;
    if let Some(server) = device_server.as_ref().filter(|server| server.token.is_empty()) {
        issues.push(Report {
            next: Some(format!("pcs host auth {}", server.name)),
            ..Report::new(format!("Host '{}' is not known to pcs", server.name))
        });
    }
    let members = push::hosts(context, &conf, Nameless::Refused)?;
    let Some(host) = host else { return context.settle(issues) };
    let new_hosts = [host];
    let states = host_states(context, &new_hosts, &mut issues)?;
    check_hosts(&states, context.force(), &mut issues);
    if let Some(joining) = &joining {
        joining.check(context, &new_hosts, &mut issues)?;
    }
    let of_booth = running::all_files(context, &mut issues)?;
    context.settle(issues)?;
    let keys = common_files(context)?;
    // Also for those that are away now: the node is to reach them when they are back.
    let tokens: Vec<Host> =
        members.iter().chain(&new_hosts).filter(|host| !host.token.is_empty()).cloned().collect();
    let members = push::online(context, &members, Skip::Absent)?;
    insert(&mut conf, &new);
    let must_stop = sbd::add_tie_breaker(context, &mut conf);
    if must_stop {
        push::ensure_stopped(context, &members)?;
    }

    // A CIB that the host has of another cluster would replace the one of this cluster, if its version is higher.
    destroy(context, &new_hosts)?;
    dry_run::expect(Event::Added(new.name.clone()));
    let tokens = known_hosts_body(&load(context)?, &tokens, &[]);
    step(context, &new_hosts, "remote/known_hosts_change", &tokens, |_, _, _| {})?;
    if let Some(server) = &device_server {
        const ABSENT: &str = "the node is in no corosync.conf yet. Mend that, then run this command again";
        member::certify(context, server, &member::cluster_name(&conf), &new_hosts, ABSENT)?;
    }
    match &joining {
        Some(joining) => joining.set_up(context, &new_hosts)?,
        None => disable_sbd(context, &new_hosts)?,
    }
    running::send_all(context, &new_hosts, of_booth)?;
    if let Some(list) = keys.as_object().filter(|keys| !keys.is_empty()) {
        let shown = list.keys().map(|name| name.replace("pacemaker_remote", "pacemaker"));
        context.info(format!("Sending {} to '{}'", quoted_list(shown), new.name));
        files(context, &new_hosts, "remote/put_file", &keys, "successful distribution of the file")?;
    }
    // In corosync.conf comes last: from then on the node counts as a member.
    let all: Vec<Host> = members.iter().chain(&new_hosts).cloned().collect();
    push::distribute(context, &conf, &all)?;
    if !must_stop {
        push::reload(context, &members)?;
    }
    if context.options.has("--enable") {
        step(context, &new_hosts, "remote/cluster_enable", &Body::None, |c, name, _| {
            c.info(format!("{name}: Cluster enabled"));
        })?;
    }
    if context.options.has("--start") {
        context.info(format!("Starting cluster on hosts: '{}'...", new.name));
        step(context, &new_hosts, "remote/cluster_start", &Body::None, |_, _, _| {})?;
        started::wait_for(context, &new_hosts, wait)?;
    }
    Ok(())
}

/// What a node had of another cluster would end it in this one.
fn disable_sbd(context: &mut Context<'_>, hosts: &[Host]) -> Outcome {
    context.info("Disabling sbd...");
    step(context, hosts, "remote/sbd_disable", &Body::None, |c, name, _| {
        c.info(format!("{name}: sbd disabled"));
    })
}

/// What becomes of the quorum when nodes leave.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Loss {
    No,
    Yes,
    /// Nobody who was asked could tell, for these reasons.
    Unknown(Vec<String>),
}

/// Whether the others lose their quorum when these nodes leave. Any node that takes part in it can tell; where none does,
/// there is none to lose.
pub(super) fn quorum_without(
    context: &mut Context<'_>,
    leaving: &[&str],
    asked: &[Host],
) -> Result<Loss, Failure> {
    let limit = timeout(context);
    let (mut verdict, mut silent) = (None, Vec::new());
    call_all(context, asked, "remote/get_quorum_info", &Body::None, limit, |_, name, reply| match reply {
        // So says the tool of the engine, with status 200, where the engine does not run.
        Ok(text) if text.trim_start().starts_with("Cannot initialize") => {}
        Ok(text) => match QuorumState::parse(text) {
            Some(state) if state.is_quorate => {
                verdict = verdict.or(Some(state.is_lost_without(|node| leaving.contains(&&*node.name))));
            }
            Some(_) => {}
            None => silent.push(format!("{name}: Unable to get quorum status")),
        },
        // The engine does not run there.
        Err(ReplyError::Status { status: 400, .. }) => {}
        Err(error) => silent.push(format!("{name}: {error}")),
    })?;
    Ok(match verdict {
        Some(true) => Loss::Yes,
        Some(false) => Loss::No,
        None if silent.is_empty() => Loss::No,
        None => Loss::Unknown(silent),
    })
}

/// The node whose side the quorum device takes in a tie must stay.
fn check_tie_breaker(conf: &Section, leaving: &[String]) -> Option<Report> {
    let id = member::device(conf)?.all("net").filter_map(|net| net.value("tie_breaker")).last()?;
    let name = nodes(conf).find(|node| node.value("nodeid") == Some(id))?.value("name")?;
    leaving.iter().any(|one| one == name).then(|| {
        Report::new(format!(
            "Node '{name}' with id '{id}' is used as a tie breaker for a qdevice and therefore cannot be removed, run \
             'pcs quorum device update model tie_breaker=<node id>' to change it"
        ))
    })
}

/// Members that were skipped count the votes of the removed node until they get the new file.
fn left_behind(names: &[&String]) -> Option<Report> {
    let plural = if names.len() == 1 { "" } else { "s" };
    (!names.is_empty()).then(|| {
        Report::warning(format!(
            "Remaining cluster node{plural} {} could not be reached, run 'pcs cluster sync' on any currently online node \
             once the unreachable one{plural} become available",
            quoted_list(names)
        ))
    })
}

pub(super) fn remove(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    let mut conf = quorum::read(context)?;
    let members = push::hosts(context, &conf, Nameless::Refused)?;
    let mut issues = Reports::default();
    let names = || members.iter().map(|host| host.name.as_str());
    for word in words.iter().filter(|word| !names().any(|name| name == word.as_str())) {
        let text = format!("Node '{word}' does not appear to exist in configuration");
        issues.push(Report::new(text).meant(word, names()));
    }
    issues.0.extend(check_tie_breaker(&conf, words));
    let is_leaving = |host: &Host| words.contains(&host.name);
    let leaving: Vec<Host> = members.iter().filter(|host| is_leaving(host)).cloned().collect();
    if leaving.len() == members.len() {
        issues.push(Report {
            next: Some("pcs cluster destroy --all".into()),
            ..Report::new("No nodes would be left in the cluster")
        });
    }
    context.settle(issues)?;
    super::naming::refuse_files(context)?;
    let online = push::answering(context, &members, Skip::Absent)?;
    let staying: Vec<Host> = online.iter().filter(|host| !is_leaving(host)).cloned().collect();
    if staying.is_empty() {
        return Err(Failure::issue(Report::new("Unable to connect to any remaining cluster node")));
    }
    let mut issues = Reports::default();
    let away = members.iter().filter(|host| !is_leaving(host) && !online.contains(host));
    issues.0.extend(left_behind(&away.map(|host| &host.name).collect::<Vec<_>>()));
    let names: Vec<&str> = words.iter().map(String::as_str).collect();
    match quorum_without(context, &names, &online)? {
        Loss::No => {}
        Loss::Yes => issues.push(Report::forceable("This action will cause a loss of the quorum")),
        Loss::Unknown(reasons) => issues.push(Report::forceable(format!(
            "Unable to determine whether this action will cause a loss of the quorum ({})",
            reasons.join("; ")
        ))),
    }
    context.settle(issues)?;

    for section in conf.sections.iter_mut().filter(|section| section.name == "nodelist") {
        let is_leaving =
            |node: &Section| node.value("name").is_some_and(|name| words.iter().any(|w| w == name));
        section.sections.retain(|node| !is_leaving(node));
    }
    conf.prune();
    quorum::update_two_node(&mut conf);
    let must_stop = sbd::add_tie_breaker(context, &mut conf);
    if must_stop {
        push::ensure_stopped(context, &staying)?;
    }

    // Who has not answered before would only be waited for again.
    let (leaving, absent): (Vec<Host>, Vec<Host>) =
        leaving.into_iter().partition(|host| online.contains(host));
    let list = quoted_list(leaving.iter().map(|host| &host.name));
    if !leaving.is_empty() {
        context.info(format!("Destroying cluster on hosts: {list}..."));
    }
    let limit = timeout(context).max(services::STOP_TIMEOUT);
    let mut left: Vec<String> = absent.into_iter().map(|host| host.name).collect();
    call_all(context, &leaving, "remote/cluster_destroy", &Body::None, limit, |context, name, reply| {
        match reply {
            Ok(_) => context.info(format!("{name}: Successfully destroyed cluster")),
            Err(error) => {
                left.push(name.to_string());
                context.warn(remote_text(error));
            }
        }
    })?;
    if !left.is_empty() {
        context.warn(format!(
            "Removed node(s) {} could not be reached and subsequently deconfigured. Run 'pcs cluster destroy' on the \
             unreachable node(s).",
            quoted_list(left)
        ));
    }
    push::distribute(context, &conf, &staying)?;
    if !must_stop {
        push::reload(context, &staying)?;
    }
    forget(context, &staying, words)
}

/// Takes the nodes out of the manager's configuration.
fn forget(context: &mut Context<'_>, staying: &[Host], names: &[String]) -> Outcome {
    let data = json!({ "node_list": names }).to_string();
    let body = Body::Form(vec![("data_json".into(), data)]);
    let mut wrong = Vec::new();
    step(context, staying, "remote/remove_nodes_from_cib", &body, |_, name, text| {
        let answer: Value = serde_json::from_str(text).unwrap_or_default();
        if answer.get("code").and_then(Value::as_str) != Some("success") {
            let why = answer.get("message").and_then(Value::as_str).unwrap_or("Invalid format of response");
            wrong.push(format!("{name}: {why}"));
        }
    })?;
    if wrong.is_empty() {
        return Ok(());
    }
    Err(Failure::Error(format!(
        "Unable to remove node(s) {} from pacemaker: {}\nHint: try: crm_node --force --remove NODE",
        quoted_list(names),
        wrong.join("; ")
    )))
}

/// Lets the manager here forget a node that is no member any more.
pub(super) fn clear(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name] = words else { return Err(Failure::USAGE) };
    context.need_live()?;
    let members = services::members(context).unwrap_or_default();
    let is_remote = remotes(&context.load()?).iter().any(|node| node.name == *name);
    if is_remote || members.contains(name) {
        context.settle(Reports(vec![Report::forceable(format!(
            "node '{name}' seems to be still in the cluster; this command should be used only with nodes that have been \
             removed from the cluster"
        ))]))?;
    }
    crm_node_remove(name)
}

/// `pcs cluster remove_nodes_from_cib`, which other nodes' pcs call through pcsd: the manager forgets nodes that are no
/// longer members.
pub(super) fn remove_from_cib(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::usage("No nodes specified"));
    }
    if context.local_node().is_ok() {
        return words.iter().try_for_each(|name| crm_node_remove(name));
    }
    // The manager does not run: it would bring them back at its next start.
    let file = context.paths.cib_dir.join("cib.xml");
    if !file.exists() {
        return Ok(());
    }
    let mut cib =
        pacemaker_client::Cib::open("pcs", &pacemaker_client::Place::File(file)).map_err(refused)?;
    let before = cib.query(None, 0).map_err(refused)?;
    let mut after = before.clone();
    let is_named = |node: &xml::Element<'_>| node.attr("uname").is_some_and(|n| words.iter().any(|w| w == n));
    let found = before.root_element().descendants().filter(|e| matches!(e.name(), "node" | "node_state"));
    let found: Vec<xml::NodeId> = found.filter(is_named).map(xml::Element::id).collect();
    found.into_iter().for_each(|node| after.remove(node));
    admin::daemon_calls::change_stored(&mut cib, &before, &after).map_err(refused)
}

fn refused(error: pacemaker_client::Error) -> Failure {
    Failure::Error(format!("Unable to remove nodes from the CIB: {}", error.explained()))
}

pub(super) fn crm_node_remove(name: &str) -> Outcome {
    let output =
        admin::program::output(std::process::Command::new("crm_node").args(["--force", "--remove", name]));
    let output = output.map_err(|error| Failure::Error(format!("crm_node: {error}")))?;
    if output.status.success() {
        return Ok(());
    }
    let text = String::from_utf8_lossy(&output.stderr).trim().to_string();
    Err(Failure::Error(format!("Unable to remove node(s) '{name}' from pacemaker: {text}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONF: &str = "totem {\n    transport: knet\n}\n\nnodelist {\n    node {\n        ring0_addr: 127.0.0.1\n        \
                        ring2_addr: 127.0.1.1\n        name: n1\n        nodeid: 1\n    }\n\n    node {\n        ring0_addr: \
                        127.0.0.3\n        ring2_addr: 127.0.1.3\n        name: n3\n        nodeid: 3\n    }\n}\n\nquorum {\n    \
                        provider: corosync_votequorum\n    two_node: 1\n}\n";

    fn new(line: &str) -> New {
        parse(&line.split(' ').map(str::to_string).collect::<Vec<_>>()).unwrap()
    }

    #[test]
    fn a_new_node_takes_the_free_id_and_the_links_that_there_are() {
        let mut conf = Section::parse(CONF).unwrap();
        insert(&mut conf, &new("n2 addr=127.0.0.2 addr=127.0.1.2"));
        let text = conf.text();
        let node = "    node {\n        ring0_addr: 127.0.0.2\n        ring2_addr: 127.0.1.2\n        name: n2\n        nodeid: 2\n";
        assert!(text.contains(node) && !text.contains("two_node"), "{text}");
    }

    #[test]
    fn what_speaks_against_a_new_node() {
        let conf = Section::parse(CONF).unwrap();
        let said = |line: &str| -> Vec<String> {
            let new = new(line);
            let mut issues = check_new(&conf, &["guest".into()], &new);
            check_without_sbd(&new, &mut issues);
            issues.0.into_iter().map(|issue| issue.to_string()).collect()
        };
        assert_eq!(said("n2 addr=127.0.0.2 addr=127.0.1.2"), Vec::<String>::new());
        assert_eq!(
            said("n3 addr=127.0.0.3 device=/dev/x"),
            [
                "Node name 'n3' is already used by existing nodes; please, use other name",
                "2 addresses must be specified for a node, 1 address specified for node 'n3'",
                "Node address '127.0.0.3' is already used by existing nodes; please, use other address",
                "Cluster is not configured to use SBD, cannot specify SBD option(s) 'device' for node 'n3'",
            ]
        );
        assert_eq!(
            said("n2 addr=127.0.0.2 addr=::1"),
            ["Address '::1' cannot be used in link '2' because the link uses IPv4 addresses"]
        );
        assert_eq!(said("guest addr=127.0.0.2 addr=127.0.1.2").len(), 1);
        assert!(parse(&["n2".to_string(), "adr=1".to_string()]).is_err());
    }
}
