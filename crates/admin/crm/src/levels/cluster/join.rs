//! `crm cluster join`.
//!
//! The new node exchanges SSH keys with one member, and then runs `accept-node` there. That member has the cluster's keys and
//! settings, and adds the node with the same operation as `pcs cluster node add`.

use std::net::IpAddr;

use admin::cluster::{AddNode, NewNode, Target, conf};
use admin::remote::ssh::Prompts;
use admin::{Code, Paths};
use corosync_conf::Section;

use super::dialogue::Dialogue;
use super::init::{OLD_CONFIGURATION, require_free_node};
use super::network::Network;
use super::{ClusterError, INTERFACE, NO_SSH_AGENT, QUIET, SSH_AGENT, WATCHDOG, YES, services};
use crate::Error;
use crate::flags::{Flag, Parsed, Position};
use crate::levels::sbd::setup as sbd;
use crate::output::{self, info};
use crate::peers::{Peers, keys, require_root, user_and_host};
use crate::settings::Key;
use crate::shell::Shell;

/// Held while a node is added, so that nodes which join at the same time do not overwrite each other's entry.
const LOCK_FILE: &str = "/run/crm-join.lock";

pub(super) const FLAGS: &[Flag] = &[
    YES,
    QUIET,
    Flag::new('c', "cluster-node", "[USER@]HOST", "A node of the existing cluster"),
    INTERFACE,
    WATCHDOG,
    SSH_AGENT,
    NO_SSH_AGENT,
];

pub(super) const ACCEPT_FLAGS: &[Flag] = &[
    QUIET,
    WATCHDOG,
    SSH_AGENT,
    Flag::long("login", "USER", "The user with which other nodes log in to this one"),
];

/// The user with which other nodes log in to this one: root if root logs in to them, and else the user of sudo.
pub(super) fn own_login(remote_user: &str) -> String {
    let sudo_user =
        std::env::var("SUDO_USER").ok().filter(|user| remote_user != "root" && user_and_host(user).is_ok());
    sudo_user.unwrap_or_else(|| "root".into())
}

pub(super) fn run(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let options = Parsed::new(FLAGS, words, Position::Anywhere)?;
    let is_complete = match options.words.as_slice() {
        [] => true,
        [stage] if stage == "cluster" => true,
        [stage] if stage == "ssh" => false,
        [stage] if ["csync2", "ssh_merge", "firewalld"].contains(&stage.as_str()) => {
            info(&format!("The stage {stage} has nothing to do; the stage cluster copies the configuration"));
            return Ok(());
        }
        [.., stage] => return Err(ClusterError::UnknownStage(stage.clone(), "join").into()),
    };
    shell.place.must_be_live("this command sets up the real cluster")?;
    require_root()?;
    let dialogue = Dialogue::new(shell, &options)?;
    super::choose_keys(shell, &options)?;
    if is_complete {
        require_free_node(&dialogue)?;
    }
    let login = match options.value("cluster-node")? {
        Some(login) => login.to_string(),
        None if !dialogue.is_interactive => return Err(ClusterError::MissingOption("cluster-node").into()),
        None => dialogue.value("Host name or address of an existing node", "", |word| {
            Ok(user_and_host(word).map(|_| word.into())?)
        })?,
    };
    if !options.has(NO_SSH_AGENT.long) && was_set_up_with_agent(shell, &login)? {
        shell.settings.set_for_session(keys::USES_AGENT, "yes")?;
    }
    let (network, mut peers) = (Network::read()?, Peers::alone(shell));
    let (local, peer) = (peers.ssh.local.clone(), peers.add_host(&login)?);
    if peer == local || sys::names::address(&peer).is_ok_and(|all| all.iter().any(|ip| network.has(*ip))) {
        return Err(ClusterError::JoinSelf(peer).into());
    }
    let user = own_login(peers.ssh.user(&peer));
    peers.ssh.users.insert(local.clone(), user.clone());
    peers.introduce(&peer)?;
    peers.authorize(&local, &peers.public_key(&peer)?, Prompts::Never)?;
    if !is_complete {
        return Ok(());
    }
    let conf =
        peers.script(&peer, &format!("[ ! -e {0} ] || cat {0}", corosync_conf::PATH), "", Prompts::Never)?;
    let addresses = addresses(&Section::parse_lossy(&conf), &options, &dialogue, &network)?;
    if addresses.is_empty() {
        return Err(ClusterError::PeerWithoutCluster(peer).into());
    }
    let name = format!("{user}@{local}");
    let mut words: Vec<&str> = shell.force.then_some("--force").into_iter().collect();
    words.extend(["cluster", "accept-node", "--login", peers.ssh.user(&peer)]);
    words.extend(options.has("quiet").then_some("--quiet"));
    words.extend(shell.settings.flag(Key::NoGeneratedKeys).then_some("--use-ssh-agent"));
    words.extend(options.value("watchdog")?.into_iter().flat_map(|watchdog| ["--watchdog", watchdog]));
    words.extend([&name].into_iter().chain(&addresses).map(String::as_str));
    peers.crm(&peer, &words)?;
    info(&format!("Done. {local} has joined the cluster"));
    Ok(())
}

/// Whether the user has an agent, and the existing node is not to have a key of its own.
fn was_set_up_with_agent(shell: &Shell, login: &str) -> Result<bool, Error> {
    let mut peers = Peers::alone(shell);
    let peer = peers.add_host(login)?;
    let script = "grep -qsE '^no_generating_ssh_key *= *yes' ~root/.config/crm/crm.conf /etc/crm/crm.conf";
    Ok(keys::agent_keys().is_ok() && peers.script(&peer, script, "", Prompts::Never).is_ok())
}

/// This node's address for each link of the cluster: the one given, or else the one in the network of the other nodes.
fn addresses(
    conf: &Section,
    options: &Parsed,
    dialogue: &Dialogue,
    network: &Network,
) -> Result<Vec<String>, Error> {
    let given = options.list("interface");
    let links = if conf.nodes().next().is_some() { conf.links() } else { return Ok(Vec::new()) };
    let mut found = Vec::new();
    for index in 0..links.len().max(given.len()) {
        let other = links
            .get(index)
            .and_then(|link| conf.nodes().find_map(|node| node.address(*link)))
            .unwrap_or_default();
        let other_ip =
            other.parse::<IpAddr>().ok().or_else(|| sys::names::address(other).ok()?.first().copied());
        let is_ipv6 = other_ip.is_some_and(|ip| ip.is_ipv6());
        let resolve = |word: &str| network.resolve(word, is_ipv6);
        // The nodes of a cluster with one link may be in different networks.
        let routed = network.default_address(is_ipv6).filter(|_| links.len() == 1);
        let default = other_ip.and_then(|ip| network.address_beside(ip)).or(routed).map(|ip| ip.to_string());
        let address = match (given.get(index), default) {
            (Some(word), _) => resolve(word)?,
            (None, None) if !dialogue.is_interactive => {
                return Err(ClusterError::NoAddressForLink(other.into()).into());
            }
            (None, default) => {
                dialogue.value(&format!("Address for ring{index}"), &default.unwrap_or_default(), resolve)?
            }
        };
        found.push(address.to_string());
    }
    Ok(found)
}

/// Adds a node that this node can log in to.
pub(super) fn accept(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let options = Parsed::new(ACCEPT_FLAGS, words, Position::Anywhere)?;
    let [login, addresses @ ..] = options.words.as_slice() else { return Err(Error::BadArguments) };
    let first_address = addresses.first().ok_or(Error::BadArguments)?;
    let _quiet = options.has("quiet").then(output::quiet);
    require_root()?;
    let lock = std::fs::File::create(LOCK_FILE).map_err(|error| Error::at(LOCK_FILE, error))?;
    lock.lock().map_err(|error| Error::at(LOCK_FILE, error))?;

    // Only a joining node that uses an agent forwards it.
    shell
        .settings
        .set_for_session(keys::USES_AGENT, if options.has(SSH_AGENT.long) { "yes" } else { "no" })?;
    let mut peers = Peers::over_ssh(shell)?;
    let local = peers.ssh.local.clone();
    shell.cib().map_err(|_| ClusterError::PeerNotRunning(local.clone()))?;
    let (user, name) = user_and_host(login)?;
    // A member with this name is left as it is; the operation then refuses the name.
    if !peers.members.iter().any(|member| member == name) {
        peers.ssh.add(name, first_address);
        peers.ssh.users.extend(user.map(|user| (name.into(), user.into())));
    }
    peers.ssh.users.extend(options.value("login")?.map(|user| (local, user.into())));
    let conf = peers.run(|env| conf::read(env.paths))?;
    let qnetd = conf.quorum_device().and_then(|device| device.value_in("net", "host"));
    info("Exchanging ssh keys between all nodes");
    peers.exchange_keys(&[peers.members.as_slice(), &[name.into()]].concat(), qnetd)?;

    let current = sbd::enabled_settings(&Paths::default())?;
    let request = AddNode {
        node: NewNode { name: name.into(), addresses: addresses.to_vec() },
        watchdog: options
            .value("watchdog")?
            .map(str::to_string)
            .or(current.as_ref().map(|sbd| sbd.watchdog().into())),
        devices: current.map(|sbd| sbd.disks).unwrap_or_default(),
        ..AddNode::default()
    };
    info(&format!("Adding {name} to corosync.conf on all nodes"));
    // With the cluster stopped, the names of remote nodes cannot be checked; the first attempt has done that.
    peers.force.codes.extend(OLD_CONFIGURATION.into_iter().chain([Code::CibLoadErrorGetNodesForValidation]));
    services::stopping_if_needed(shell, &peers, "adding a node to a cluster with diskless SBD", |env| {
        admin::cluster::add_node(env, &request)
    })?;
    peers.members.push(name.into());
    sbd::adjust_fencing_delay(shell)?;
    // Older versions of crmsh set this for a single node. Removing it could stop resources, so the user decides.
    if cib_model::properties::configured(&shell.load()?.1, "no-quorum-policy") == Some("ignore") {
        output::warn(
            "no-quorum-policy=ignore lets both sides of a split cluster run the resources; unless you need it, run \
             'crm configure property no-quorum-policy=stop'",
        );
    }
    info(&format!("Starting the cluster on {name}"));
    peers.run(|env| admin::cluster::enable(env, &Target::Nodes(vec![name.into()])))?;
    services::start_and_wait(&peers, &[name.into()])
}
