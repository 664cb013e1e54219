//! `crm cluster init`.

use std::net::IpAddr;

use admin::remote::ssh::host_name;
use admin::service::{self, State};
use admin::{Code, Paths};
use status::Whereabouts;

use super::dialogue::Dialogue;
use super::network::Network;

use super::qdevice::Qdevice;
use super::{ClusterError, INTERFACE, NO_SSH_AGENT, QUIET, SSH_AGENT, WATCHDOG, YES, stages};
use crate::Error;
use crate::flags::{Flag, FlagError, Parsed, Position};
use crate::levels::sbd::request::requested as sbd_request;
use crate::levels::sbd::setup::{self as sbd, Changed};
use crate::output::{info, warn};
use crate::peers::{Peers, require_root, user_and_host};
use crate::shell::{Shell, unpack};

/// The id of the virtual IP.
const ADMIN_IP: &str = "admin-ip";

pub(super) const STAGES: &[&str] =
    &["ssh", "csync2", "firewalld", "corosync", "cluster", "admin", "sbd", "qdevice"];

pub(super) const FLAGS: &[Flag] = &[
    YES,
    QUIET,
    Flag::new('F', "force", "", "Allow a restart of a cluster that runs resources"),
    Flag::new('n', "name", "NAME", "The name of the cluster; the default is hacluster"),
    Flag::new('N', "node", "[USER@]HOST", "A further node of the cluster; may be repeated"),
    Flag::long("nodes", "HOSTS", "Further nodes, separated by spaces"),
    Flag::new('A', "admin-ip", "ADDRESS", "Create a virtual IP with this address"),
    INTERFACE,
    Flag::new('t', "transport", "TRANSPORT", "knet (the default), udpu or udp"),
    Flag::new('u', "unicast", "", "Accepted for compatibility; knet uses unicast"),
    Flag::new('U', "multicast", "", "The same as --transport udp"),
    Flag::new('M', "multi-heartbeats", "", "Ask for the address of a second link"),
    Flag::new('I', "ipv6", "", "Use the IPv6 addresses of the interfaces"),
    Flag::new('s', "sbd-device", "DEVICE", "A shared disk for SBD; may be given up to three times"),
    Flag::new('S', "enable-sbd", "", "Use SBD without a shared disk"),
    WATCHDOG,
    Flag::long("qnetd-hostname", "[USER@]HOST", "Add a quorum device with this qnetd server"),
    Flag::long("qnetd-port", "PORT", "The port of the qnetd server; the default is 5403"),
    Flag::long("qdevice-port", "PORT", "The same as --qnetd-port"),
    Flag::long("qdevice-algo", "ALGORITHM", "ffsplit (the default) or lms"),
    Flag::long("qdevice-tie-breaker", "NODE", "lowest (the default), highest or a node id"),
    Flag::long("qdevice-tls", "MODE", "on (the default), off or required"),
    Flag::long("qdevice-heuristics", "COMMANDS", "Commands that test the node, separated by ';'"),
    Flag::long("qdevice-heuristics-mode", "MODE", "on, sync (the default) or off"),
    SSH_AGENT,
    NO_SSH_AGENT,
    Flag::long("no-overwrite-sshkey", "", "Accepted for compatibility; existing keys are always kept"),
    Flag::new('x', "skip-csync2-sync", "", "Accepted for compatibility; csync2 is not used"),
    Flag::new('o', "ocfs2-device", "DEVICE", "Not supported"),
    Flag::new('g', "gfs2-device", "DEVICE", "Not supported"),
    Flag::new('C', "cluster-lvm2", "", "Not supported"),
    Flag::new('m', "mount-point", "PATH", "Not supported"),
];

/// The stages in which an option has an effect; `None` if it applies to all.
fn stages_of(option: &str) -> Option<&'static [&'static str]> {
    Some(match option {
        "admin-ip" => &["admin"],
        "sbd-device" | "enable-sbd" | "watchdog" => &["sbd"],
        "node" | "nodes" => &["ssh"],
        "name" => &["corosync", "cluster"],
        "interface" | "transport" | "multicast" | "multi-heartbeats" | "ipv6" => &["corosync"],
        _ if option.starts_with("qnetd") || option.starts_with("qdevice") => &["qdevice"],
        _ => return None,
    })
}

pub(super) fn run(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let options = Parsed::new(FLAGS, words, Position::Anywhere)?;
    let stage = match options.words.as_slice() {
        [] => None,
        [stage] if STAGES.contains(&stage.as_str()) => Some(stage.as_str()),
        // crmsh 2 took the nodes as arguments. One of them must be this node, so that a misspelt stage is not taken for one.
        nodes if nodes.iter().any(|node| is_local(node, &host_name())) => None,
        [stage, ..] => return Err(ClusterError::UnknownStage(stage.clone(), "init").into()),
    };
    for option in FLAGS.iter().map(|flag| flag.long).filter(|option| options.has(option)) {
        if ["ocfs2-device", "gfs2-device", "cluster-lvm2", "mount-point"].contains(&option) {
            return Err(ClusterError::StorageOption(option).into());
        }
        // Automation passes the same options to each stage.
        if let Some(stage) = stage.filter(|stage| stages_of(option).is_some_and(|own| !own.contains(stage))) {
            warn(&format!("option --{option} has no effect in the stage '{stage}'"));
        }
    }
    shell.place.must_be_live("this command sets up the real cluster")?;
    require_root()?;
    super::choose_keys(shell, &options)?;
    let dialogue = Dialogue::new(shell, &options)?;
    shell.with_force(options.has("force"), |shell| match stage {
        None => create(shell, &options, &dialogue),
        Some("ssh") => connect(shell, &options),
        Some(stage @ ("csync2" | "firewalld")) => {
            info(&format!("The stage {stage} has nothing to do, because this shell does not use {stage}"));
            Ok(())
        }
        Some("corosync") => stages::corosync(shell, &options, &dialogue),
        Some("cluster") => stages::cluster(shell, &options),
        Some("sbd") if stages::is_unstarted(shell) => stages::sbd(shell, &options, &dialogue),
        Some("admin") => {
            shell.cib()?;
            add_virtual_ip(
                shell,
                virtual_ip(&options, &dialogue, &Network::read()?)?
                    .ok_or(ClusterError::MissingOption("admin-ip"))?,
            )
        }
        Some("sbd") => {
            sbd::require_unused(shell)?;
            let request =
                sbd_request(&options, &dialogue, false)?.ok_or(ClusterError::MissingOption("sbd-device"))?;
            sbd::apply(shell, &request, Changed::ALL)
        }
        Some(_) => Qdevice::requested(&options, &dialogue)?
            .ok_or(ClusterError::MissingOption("qnetd-hostname"))?
            .add_to_cluster(shell),
    })
}

fn is_local(host: &str, local: &str) -> bool {
    host == local || local.split('.').next() == Some(host)
}

/// The further nodes, as `[USER@]HOST`.
fn further_nodes<'o>(options: &'o Parsed, local: &str) -> Result<Vec<&'o str>, Error> {
    let arguments = options.words.iter().map(String::as_str).filter(|word| !STAGES.contains(word));
    let mut nodes = Vec::new();
    for word in options.list("node").into_iter().chain(options.list("nodes")).chain(arguments) {
        if !is_local(user_and_host(word)?.1, local) && !nodes.contains(&word) {
            nodes.push(word);
        }
    }
    Ok(nodes)
}

/// The stage `ssh`.
fn connect(shell: &Shell, options: &Parsed) -> Result<(), Error> {
    let mut peers = Peers::over_ssh(shell)?;
    // The sample configuration of a distribution lists only a placeholder for this node.
    let mut nodes =
        if peers.members.len() > 1 { peers.members.clone() } else { vec![peers.ssh.local.clone()] };
    for word in further_nodes(options, &peers.ssh.local.clone())? {
        nodes.push(peers.add_host(word)?);
    }
    nodes.iter().try_for_each(|node| peers.introduce(node))?;
    peers.exchange_keys(&nodes, None)
}

/// Checks that this node may get a new cluster configuration.
pub(super) fn require_free_node(dialogue: &Dialogue) -> Result<(), Error> {
    if service::any(State::Active, &["corosync", "pacemaker"]) {
        return Err(ClusterError::AlreadyRunning.into());
    }
    let paths = Paths::default();
    match [paths.corosync_conf, paths.cib_dir.join("cib.xml")].into_iter().find(|path| path.exists()) {
        Some(path) => dialogue.confirm(&format!(
            "{} already exists. Replace this node's cluster configuration",
            path.display()
        )),
        None => Ok(()),
    }
}

/// The errors about an old configuration, which [`require_free_node`] has asked about.
pub(super) const OLD_CONFIGURATION: [Code; 2] =
    [Code::HostAlreadyInClusterConfig, Code::ClusterWillBeDestroyed];

pub(super) fn addresses(
    options: &Parsed,
    dialogue: &Dialogue,
    network: &Network,
) -> Result<Vec<IpAddr>, Error> {
    let resolve = |word: &str| network.resolve(word, options.has("ipv6"));
    let mut found = options.list("interface").into_iter().map(resolve).collect::<Result<Vec<_>, _>>()?;
    if found.is_empty() {
        let default = network.default_address(options.has("ipv6")).ok_or(ClusterError::NoAddress)?;
        found.push(dialogue.value("Address for ring0", &default.to_string(), resolve)?);
    }
    if options.has("multi-heartbeats") && found.len() == 1 {
        if !dialogue.is_interactive {
            return Err(FlagError::Requires("multi-heartbeats", "interface twice").into());
        }
        found.push(dialogue.value("Address for ring1", "", resolve)?);
    }
    Ok(found)
}

fn virtual_ip(options: &Parsed, dialogue: &Dialogue, network: &Network) -> Result<Option<IpAddr>, Error> {
    match options.value("admin-ip")? {
        Some(word) => network.virtual_ip(word).map(Some),
        None if dialogue.offer("Do you wish to configure a virtual IP address") => {
            dialogue.value("Virtual IP", "", |word| network.virtual_ip(word)).map(Some)
        }
        None => Ok(None),
    }
}

/// Creates the cluster. All questions and checks come before the first change.
fn create(shell: &mut Shell, options: &Parsed, dialogue: &Dialogue) -> Result<(), Error> {
    require_free_node(dialogue)?;
    let (network, mut peers) = (Network::read()?, Peers::alone(shell));
    let local = peers.ssh.local.clone();
    let addresses = addresses(options, dialogue, &network)?;
    let qdevice = Qdevice::requested(options, dialogue)?;
    qdevice.iter().try_for_each(|qdevice| qdevice.check(&peers))?;
    let sbd = sbd_request(options, dialogue, qdevice.is_some())?;
    let virtual_ip = virtual_ip(options, dialogue, &network)?;
    let plan = stages::plan(&peers, options, &addresses)?;
    let further = further_nodes(options, &local)?.into_iter().map(|word| peers.add_host(word));
    let further: Vec<String> = further.collect::<Result<_, _>>()?;
    [&local].into_iter().chain(&further).try_for_each(|node| peers.introduce(node))?;
    if let Some(qdevice) = &qdevice {
        qdevice.prepare(&mut peers, &[std::slice::from_ref(&local), &further].concat())?;
        qdevice.require_free_name(&peers, &plan.name)?;
    }

    stages::write_configuration(&mut peers, plan)?;
    if let Some(qdevice) = &qdevice {
        qdevice.add(&peers)?;
    }
    if let Some(sbd) = &sbd {
        sbd.install(&peers, Changed::ALL)?;
    }
    stages::start(&peers)?;
    stages::load_defaults(shell)?;
    // These nodes join first, because a cluster with diskless SBD may have to restart for them.
    for node in &further {
        add_node(&mut peers, node, options, &addresses)?;
    }
    if qdevice.is_some() {
        Qdevice::await_vote(&peers)?;
    }
    match &sbd {
        Some(sbd) => sbd.activate(shell, &Peers::over_ssh(shell)?, Changed::ALL, 0)?,
        None => warn(stages::NO_FENCING),
    }
    if let Some(ip) = virtual_ip {
        add_virtual_ip(shell, ip)?;
    }
    info(&format!("Done. To add a node, run there: crm cluster join -c {local}"));
    Ok(())
}

/// Runs `crm cluster join` on another host.
fn add_node(peers: &mut Peers, node: &str, options: &Parsed, addresses: &[IpAddr]) -> Result<(), Error> {
    info(&format!("Adding node {node} to the cluster"));
    let local = peers.ssh.local.clone();
    let user = super::join::own_login(peers.ssh.user(node));
    peers.ssh.users.insert(local.clone(), user.clone());
    peers.exchange_keys(&[local.clone(), node.into()], None)?;
    let login = format!("{user}@{}", addresses.first().map_or(local, ToString::to_string));
    let mut words = vec!["cluster", "join", "--yes", "--cluster-node", &login];
    // Interfaces have the same names on all nodes. An address is of this node only, and 'join' finds its counterpart.
    let interfaces = options.list("interface");
    if interfaces.iter().all(|word| word.parse::<IpAddr>().is_err()) {
        words.extend(interfaces.into_iter().flat_map(|interface| ["--interface", interface]));
    }
    words.extend(options.has("quiet").then_some("--quiet"));
    peers.crm(node, &words)
}

fn add_virtual_ip(shell: &mut Shell, ip: IpAddr) -> Result<(), Error> {
    info(&format!("Configuring the virtual IP {ip}"));
    shell.configure_lines(&format!(
        "primitive {ADMIN_IP} ocf:heartbeat:IPaddr2 params ip={ip} op monitor interval=10 timeout=20\n"
    ))?;
    shell.wait_until_idle()?;
    if Whereabouts::of(&unpack(&shell.load()?.1), ADMIN_IP).active.is_empty() {
        warn(&format!("{ADMIN_IP} has not started; 'relevo why {ADMIN_IP}' shows the reason"));
    }
    Ok(())
}
