//! The steps that create a cluster on this node. `init` takes all of them, and automation may call them one by one.

use std::net::IpAddr;

use admin::Paths;
use admin::cluster::{NewNode, Plan, Setup, Target};
use admin::service::{self, State};

use super::dialogue::Dialogue;
use super::init::{OLD_CONFIGURATION, addresses, require_free_node};
use super::network::Network;
use super::profile::Profile;
use super::{ClusterError, services};
use crate::Error;
use crate::flags::Parsed;
use crate::levels::sbd::request::requested;
use crate::levels::sbd::setup::{Changed, Sbd};
use crate::output::{info, warn};
use crate::peers::{Peers, local_conf};
use crate::shell::Shell;

pub(super) const NO_FENCING: &str = "fencing is disabled (stonith-enabled=false); configure a fence device before you store data in this cluster";

/// The checked plan of a cluster that has only this node.
pub(super) fn plan(peers: &Peers, options: &Parsed, addresses: &[IpAddr]) -> Result<Plan, Error> {
    let default_transport = if options.has("multicast") { "udp" } else { "knet" };
    let node = NewNode {
        name: peers.ssh.local.clone(),
        addresses: addresses.iter().map(ToString::to_string).collect(),
    };
    let plan = Plan {
        name: options.value("name")?.unwrap_or("hacluster").into(),
        nodes: vec![node],
        transport: options.value("transport")?.unwrap_or(default_transport).into(),
        totem: Profile::detect().totem(),
        ..Plan::default()
    };
    // The setup repeats the warnings.
    peers.run(|env| env.reporting_to(&mut Vec::new()).settle(plan.check()))?;
    Ok(plan)
}

/// Writes the keys and corosync.conf.
pub(super) fn write_configuration(peers: &mut Peers, plan: Plan) -> Result<(), Error> {
    info(&format!("Configuring corosync ({})", plan.transport));
    peers.force.codes.extend(OLD_CONFIGURATION);
    peers.run(|env| admin::cluster::setup(env, &Setup { plan, ..Setup::default() }))?;
    peers.members = vec![peers.ssh.local.clone()];
    Ok(())
}

pub(super) fn start(peers: &Peers) -> Result<(), Error> {
    info("Starting the cluster");
    peers.run(|env| admin::cluster::enable(env, &Target::Local))?;
    services::start_all(peers)
}

pub(super) fn load_defaults(shell: &Shell) -> Result<(), Error> {
    info("Loading the initial cluster configuration");
    shell.configure_lines(
        "property stonith-enabled=false\n\
         op_defaults op-options: timeout=600\n\
         rsc_defaults rsc-options: resource-stickiness=1 migration-threshold=3\n",
    )
}

/// Whether this node is alone in a cluster that has never run.
pub(super) fn is_unstarted(shell: &Shell) -> bool {
    Peers::over_ssh(shell).is_ok_and(|peers| peers.members.len() == 1)
        && !Paths::default().cib_dir.join("cib.xml").exists()
        && shell.cib().is_err()
}

/// The stage `corosync`.
pub(super) fn corosync(shell: &Shell, options: &Parsed, dialogue: &Dialogue) -> Result<(), Error> {
    require_free_node(dialogue)?;
    let mut peers = Peers::alone(shell);
    let plan = plan(&peers, options, &addresses(options, dialogue, &Network::read()?)?)?;
    write_configuration(&mut peers, plan)
}

/// The stage `sbd` before the stage `cluster`, which then makes the cluster use it.
pub(super) fn sbd(shell: &Shell, options: &Parsed, dialogue: &Dialogue) -> Result<(), Error> {
    let request = requested(options, dialogue, false)?.ok_or(ClusterError::MissingOption("sbd-device"))?;
    request.install(&Peers::over_ssh(shell)?, Changed::ALL)
}

/// The stage `cluster`. A cluster that has run before keeps its configuration, and above all its fencing.
pub(super) fn cluster(shell: &mut Shell, options: &Parsed) -> Result<(), Error> {
    if service::any(State::Active, &["corosync", "pacemaker"]) {
        return Err(ClusterError::AlreadyRunning.into());
    }
    let mut conf = local_conf()?.ok_or(ClusterError::NoConfiguration)?;
    let (peers, is_new) = (Peers::over_ssh(shell)?, is_unstarted(shell));
    if let Some(name) = options.value("name")?.filter(|name| conf.cluster_name() != Some(name)) {
        if !is_new {
            return Err(ClusterError::OtherName(conf.cluster_name().unwrap_or_default().into()).into());
        }
        peers.run(|env| {
            let mut found = admin::Reports::default();
            admin::cluster::check_name(name, &mut found);
            env.settle(found)
        })?;
        conf.ensure("totem").set("cluster_name", name);
        let path = Paths::default().corosync_conf;
        admin::files::rewrite(&path, conf.text().as_bytes())
            .map_err(|error| Error::at(path.display(), error))?;
    }
    let sbd = Sbd::current(&Paths::default())?;
    start(&peers)?;
    if !is_new {
        return Ok(());
    }
    load_defaults(shell)?;
    match sbd {
        Some(sbd) => sbd.activate(shell, &peers, Changed::ALL, 0)?,
        None => warn(NO_FENCING),
    }
    Ok(())
}
