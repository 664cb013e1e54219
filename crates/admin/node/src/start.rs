//! From the file to a running node.

use std::path::Path;
use std::time::{Duration, Instant};

use admin::cluster::has_only_addresses;
use admin::{Paths, property};
use base::NodeId;
use cib::{State, Version};
use cib_model::vip::file;
use corosync_client::VoteQuorum;
use corosync_conf::Section;
use pacemaker_client::store::Loaded;
use sys::poll::{Interest, wait_one};
use sys::signal::{SIGCHLD, SIGHUP, SignalFd};
use vip::file::{Definition, Node, ring_of};

use crate::control::{Answer, Control};
use crate::daemons::Daemons;
use crate::{Failure, doing, host, log};

const ADDRESS_POLL: Duration = Duration::from_millis(200);
/// How long running peers take to answer, at most.
pub(crate) const PEER_WAIT: Duration = Duration::from_secs(2);
const PEER_POLL: Duration = Duration::from_millis(50);

/// Refuses a host whose cluster `relevo run` has not made, unless the file describes that very cluster.
pub(crate) fn require_own_cluster(definition: &Definition) -> Result<(), Failure> {
    let conf = host::present_conf()?;
    let cib = host::stored_cib();
    let has_watchdog = cib.as_ref().is_some_and(|cib| property::in_effect(cib).is_on("have-watchdog"));
    if has_watchdog || conf.as_ref().is_some_and(|conf| conf.quorum_device().is_some()) {
        return Err(Failure::Refused(
            "This cluster has SBD or a quorum device, which need the units of Corosync and Pacemaker".into(),
        ));
    }
    if sys::service::is_one_unit() {
        return Ok(());
    }

    let has_key =
        || std::fs::read(Paths::default().corosync_authkey).is_ok_and(|key| key == definition.key.bytes());
    let difference = match &conf {
        None if cib.is_none() => return Ok(()),
        None => "it has left a CIB",
        Some(conf) if conf.cluster_name() != Some(&definition.name) => "its name is not that in the file",
        Some(conf) if !definition.has_nodes_of(conf) => "its nodes, or their ids, are not those in the file",
        Some(conf) if !conf.is_authenticated() || !has_key() => "its key is not that in the file",
        Some(_) => return Ok(()),
    };
    Err(Failure::Refused(format!(
        "This host has another cluster: {difference}. Nothing was changed. To keep that cluster, take its file from \
         'relevo vip config --file'. To erase it from this host, run 'relevo pcs cluster destroy'"
    )))
}

fn own_node(definition: &Definition) -> Result<Option<&Node>, Failure> {
    let local = host::addresses()?;
    let mut own = definition.nodes.iter().filter(|node| node.addresses.iter().any(|ip| local.contains(ip)));
    match (own.next(), own.next()) {
        (Some(one), Some(other)) => {
            Err(Failure::Refused(format!("This host has addresses of both {} and {}", one.name, other.name)))
        }
        (node, _) => Ok(node),
    }
}

/// Waits until this host has a listed address. Returns the definition by then and the node's name, or `None` after a signal to
/// stop.
pub(crate) fn await_address(
    path: &Path,
    mut definition: Definition,
    signals: &SignalFd,
    control: &Control,
) -> Result<Option<(Definition, String)>, Failure> {
    let load = |definition: &mut Definition| {
        let read = Definition::read(path).map_err(Failure::from);
        let outcome = read.and_then(|new| require_own_cluster(&new).map(|()| *definition = new));
        let line =
            outcome.as_ref().map_or_else(ToString::to_string, |()| format!("Loaded {}", path.display()));
        log(&line);
        Answer { is_accepted: outcome.is_ok(), lines: vec![line], awaited: None }
    };

    let mut is_announced = false;
    loop {
        if let Some(name) = own_node(&definition)?.map(|node| node.name.clone()) {
            return Ok(Some((definition, name)));
        }
        if !std::mem::replace(&mut is_announced, true) {
            log(format!("Waiting until this host has one of the addresses in [nodes] of {}", path.display()));
        }

        wait_one(signals, Interest::READ, Some(ADDRESS_POLL)).map_err(doing("Cannot wait for signals"))?;
        match signals.next_signal() {
            Some(SIGHUP) => drop(load(&mut definition)),
            Some(SIGCHLD) | None => {}
            Some(_) => return Ok(None),
        }
        control.serve(|_| load(&mut definition));
    }
}

/// Whether Corosync can run this node with an earlier corosync.conf.
fn is_usable(conf: &Section, node: &Node) -> Result<bool, Failure> {
    let local = host::addresses()?;
    let own = conf.nodes().filter(|own| own.name() == Some(&node.name)).flat_map(|own| own.addresses());
    let has_address = own.filter_map(|(_, text)| text.parse().ok()).any(|ip| local.contains(&ip));
    Ok(node.is_in(conf) && has_address && Paths::default().corosync_authkey.exists())
}

fn finds_peer() -> bool {
    let has_peer = || {
        let own = VoteQuorum::open().and_then(|mut quorum| quorum.info(NodeId::NONE));
        own.is_ok_and(|own| own.total_votes > own.votes)
    };

    let began = Instant::now();
    while began.elapsed() < PEER_WAIT {
        if has_peer() {
            return true;
        }
        std::thread::sleep(PEER_POLL);
    }
    false
}

pub(crate) fn launch(definition: &Definition, name: &str, daemons: &mut Daemons) -> Result<(), Failure> {
    let node = definition.node(name).ok_or_else(|| Failure::Refused(format!("{name} is not in the file")))?;
    host::claim()?;
    prepare_cib(definition)?;
    start_corosync(definition, node, daemons)?;
    daemons.start_pacemaker()
}

/// The nodes and the key in force stay while a peer has them. Otherwise a restart with a new file would cause a split.
fn start_corosync(definition: &Definition, node: &Node, daemons: &mut Daemons) -> Result<(), Failure> {
    let present = host::present_conf()?;
    if let Some(earlier) = present.as_ref().filter(|conf| ring_of(conf) != Some(&definition.ring())) {
        let has_other_resources = host::stored_cib().is_some_and(|cib| !has_only_addresses(&cib));
        let must_keep = has_other_resources && !definition.has_nodes_of(earlier);

        if must_keep || is_usable(earlier, node)? {
            let mut renamed = earlier.clone();
            renamed.ensure("totem").set("cluster_name", &definition.name);
            host::write_conf(&renamed)?;
            daemons.start_corosync()?;
            if must_keep || finds_peer() {
                return Ok(());
            }

            log("No peer answers to the earlier nodes and key, so this node takes those of its file");
            daemons.stop_corosync();
        }
    }

    // pcs may have changed the nodes of a cluster with fencing since.
    let is_current = present.as_ref().is_some_and(|conf| ring_of(conf) == Some(&definition.ring()));
    let mut conf =
        present.clone().filter(|_| is_current).unwrap_or_else(|| definition.conf(present.as_ref()));
    conf.ensure("totem").set("cluster_name", &definition.name);
    host::write_ring(&conf, &definition.key)?;
    daemons.start_corosync()
}

/// Stores the configuration that this node serves if it finds no peer. If it does find one, that peer's copy wins.
fn prepare_cib(definition: &Definition) -> Result<(), Failure> {
    let mut store = host::store();
    let stored = match store.load() {
        Loaded::Nothing => None,
        Loaded::Current(state) if file::has_all_resources(&state.cib) && !host::has_fencing(&state.cib) => {
            Some(state)
        }
        // Between other configurations the higher epoch wins, so an edit now would overrule the peers.
        _ => return Ok(()),
    };
    if stored.as_ref().is_some_and(|state| file::in_force(&state.cib) == Some(&definition.digest())) {
        return Ok(());
    }

    let mut cib = match definition.first_cib(&Paths::default(), stored.as_ref().map(|state| &state.cib)) {
        Ok(cib) => cib,
        // The running cluster tries again, and reports the reason in its status.
        Err(_) if stored.is_some() => return Ok(()),
        Err(error) => return Err(error.into()),
    };
    let version = Version::of(cib.root_element());
    Version { epoch: version.epoch.saturating_add(1), ..version }.write(&mut cib);

    let (lineage, base) = stored.map(|state| (state.lineage, state.base)).unwrap_or_default();
    store.save(&State { cib, lineage, base }).map_err(doing("Cannot store the CIB"))
}
