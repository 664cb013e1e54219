//! Starting, stopping, enabling and disabling the cluster services.

use std::io::IsTerminal;
use std::time::{Duration, Instant};

use admin::cluster::conf::{self, ConfReport};
use admin::cluster::{self, Component, Target};
use admin::quorum_state::QuorumState;
use admin::service::{Query, State};
use admin::{Env, ForceFlag, Wait};
use cib_model::resource::{Kind, Resource};
use pacemaker_client::{Cib, Controller, Place};
use status::Whereabouts;
use xml::Document;

use super::ClusterError;
use crate::Error;
use crate::flags::{Flag, Parsed, Position};
use crate::output::{ask, info, say, warn};
use crate::peers::{PeerError, Peers, local_conf};
use crate::shell::{CLIENT, Shell, unpack};

/// How long a node may take to join after its services have started, in seconds.
const JOIN_TIMEOUT_S: u64 = 300;
/// How long a node may take to stop its resources, in seconds. This is the timeout of Pacemaker's systemd unit.
const STOP_TIMEOUT_S: u64 = 30 * 60;
const POLL_INTERVAL: Duration = Duration::from_millis(200);

const ALL: Flag = Flag::long("all", "", "");
const WAIT: Flag = Flag::long("wait", "", "");
const FORCE: Flag = Flag::long("force", "", "");
const NOW: Flag = Flag::long("now", "", "");

/// The nodes that a command is for.
struct Selection {
    peers: Peers,
    target: Target,
    nodes: Vec<String>,
    options: Parsed,
    wait: Wait,
}

impl Selection {
    fn parse(shell: &Shell, flags: &[Flag], words: &[String]) -> Result<Selection, Error> {
        // As with pcs, `--wait` may have a timeout.
        let timeout = words.iter().find_map(|word| word.strip_prefix("--wait="));
        let plain = |word: &String| if word.starts_with("--wait=") { "--wait".into() } else { word.clone() };
        let options = Parsed::new(flags, &words.iter().map(plain).collect::<Vec<_>>(), Position::Anywhere)?;
        let wait = match timeout {
            Some(timeout) => Wait::parse(timeout).map_err(|_| Error::BadArguments)?,
            None if options.has("wait") => Wait::Seconds(JOIN_TIMEOUT_S),
            None => Wait::No,
        };
        let (peers, nodes, target) = match (options.has("all"), options.words.as_slice()) {
            (false, []) => {
                let peers = Peers::over_ssh(shell)?;
                let nodes = vec![peers.ssh.local.clone()];
                (peers, nodes, Target::Local)
            }
            (true, [_, ..]) => return Err(Error::BadArguments),
            (_, named) => {
                let peers = Peers::of_cluster(shell)?;
                let nodes = peers.named_or_all(named)?;
                (peers, nodes.clone(), Target::Nodes(nodes))
            }
        };
        Ok(Selection { peers, target, nodes, options, wait })
    }

    fn announce(&self, text: &str) {
        self.nodes.iter().for_each(|node| info(&format!("{text} on {node}")));
    }

    fn start(&self) -> Result<(), Error> {
        if self.peers.members.is_empty() {
            return Err(PeerError::NoCluster.into());
        }
        self.peers.reachable(&self.target, |env, target| cluster::start(env, target, self.wait))?;
        self.announce("The cluster stack started");
        Ok(())
    }

    /// Unlike pcs, crmsh does not refuse to stop a node whose vote is needed. A user at a terminal is asked.
    fn stop(&mut self, shell: &Shell) -> Result<(), Error> {
        let is_forced = shell.force || self.options.has("force");
        if let (false, Some(node)) =
            (is_forced, live_cib().and_then(|cib| dlm_in_maintenance(&cib, &self.nodes)))
        {
            return Err(ClusterError::DlmInMaintenance(node).into());
        }
        let is_leaving = |name: &str| self.nodes.iter().any(|node| node == name);
        let others_remain =
            |state: &QuorumState| self.peers.members.iter().any(|node| !is_leaving(node) && state.has(node));
        let state = QuorumState::local().ok().flatten().filter(others_remain);
        if state.is_some_and(|state| state.is_lost_without(|voter| is_leaving(&voter.name))) {
            warn("the remaining nodes will lose quorum");
            if !is_forced
                && !shell.is_script
                && std::io::stdin().is_terminal()
                && (shell.answers_no || !ask("Do you want to continue"))
            {
                return Err(Error::Declined);
            }
        }
        self.peers.reachable(&self.target, stop_nodes)?;
        self.announce("The cluster stack stopped");
        Ok(())
    }
}

impl Peers {
    /// Runs an operation on those nodes of a target that can be reached, and then fails if there were others.
    fn reachable(
        &self,
        target: &Target,
        operation: impl FnOnce(&mut Env<'_>, &Target) -> Result<(), admin::Error>,
    ) -> Result<(), Error> {
        let Target::Nodes(nodes) = target else { return Ok(self.run(|env| operation(env, target))?) };
        Ok(self.run(|env| {
            let hosts = admin::host::find_all(env.paths, nodes)?;
            let replies = admin::remote::query(env, &hosts, "remote/check_auth", &admin::remote::Body::None)?;
            let errors: Vec<_> = replies
                .values()
                .filter_map(|reply| reply.as_ref().err())
                .map(|error| error.report())
                .collect();
            let reached: Vec<String> =
                replies.iter().filter(|(_, reply)| reply.is_ok()).map(|(node, _)| node.clone()).collect();
            if !reached.is_empty() {
                operation(env, &Target::Nodes(reached))?;
            }
            if errors.is_empty() { Ok(()) } else { Err(admin::Error::Invalid(errors)) }
        })?)
    }
}

fn stop_nodes(env: &mut Env<'_>, target: &Target) -> Result<(), admin::Error> {
    env.force.flags.push(ForceFlag::Force);
    env.request_timeout_s = STOP_TIMEOUT_S;
    cluster::stop(env, target, Component::Both)
}

fn live_cib() -> Option<Document> {
    Cib::open(CLIENT, &Place::Live).and_then(|mut cib| cib.query(None, 0)).ok()
}

/// The nodes on which the primitives that `matches` selects are active.
fn active_nodes(cib: &Document, matches: impl Fn(Resource<'_>) -> bool) -> Vec<String> {
    let cluster = unpack(cib);
    let primitives = Resource::all(cib).filter(|resource| resource.is(Kind::Primitive) && matches(*resource));
    primitives.flat_map(|resource| Whereabouts::of(&cluster, resource.id()).active).collect()
}

/// In maintenance mode, Pacemaker leaves DLM running, and DLM has its node fenced when Corosync stops.
fn dlm_in_maintenance(cib: &Document, nodes: &[String]) -> Option<String> {
    if !cib_model::text::is_true(Some(
        unpack(cib).config.options.text("maintenance-mode").unwrap_or_default(),
    )) {
        return None;
    }
    active_nodes(cib, |resource| resource.agent().to_string() == "ocf:pacemaker:controld")
        .into_iter()
        .find(|node| nodes.contains(node))
}

fn runs_resources() -> bool {
    live_cib().is_some_and(|cib| !active_nodes(&cib, |resource| !resource.is_fence_device()).is_empty())
}

pub(super) fn start(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    Selection::parse(shell, &[ALL, WAIT], words)?.start()
}

pub(super) fn stop(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    Selection::parse(shell, &[ALL, FORCE], words)?.stop(shell)
}

pub(super) fn restart(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let mut selection = Selection::parse(shell, &[ALL, FORCE, WAIT], words)?;
    // With a node missing, the others might not regain quorum after the restart.
    selection.peers.reachable(&selection.target, |_, _| Ok(()))?;
    selection.stop(shell)?;
    selection.start()
}

pub(super) fn enable(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let selection = Selection::parse(shell, &[ALL, NOW], words)?;
    selection.peers.reachable(&selection.target, cluster::enable)?;
    selection.announce("Cluster services enabled");
    if selection.options.has("now") { selection.start() } else { Ok(()) }
}

pub(super) fn disable(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let mut selection = Selection::parse(shell, &[ALL, NOW], words)?;
    selection.peers.reachable(&selection.target, cluster::disable)?;
    selection.announce("Cluster services disabled");
    if selection.options.has("now") { selection.stop(shell) } else { Ok(()) }
}

pub(super) fn start_and_wait(peers: &Peers, nodes: &[String]) -> Result<(), Error> {
    Ok(peers.run(|env| {
        // `SBD_DELAY_START` holds back the start of Pacemaker.
        env.request_timeout_s += admin::sbd::timeouts::MAX_START_DELAY_S;
        cluster::start(env, &Target::Nodes(nodes.to_vec()), Wait::Seconds(JOIN_TIMEOUT_S))
    })?)
}

/// Starts all nodes that corosync.conf has now, and waits until they have joined.
pub(super) fn start_all(peers: &Peers) -> Result<(), Error> {
    start_and_wait(peers, &peers.run(|env| conf::members(env.paths))?)
}

/// Fails unless the cluster runs no resources or the user accepts their outage. `-y` is not enough for that.
pub(crate) fn confirm_restart(shell: &Shell, change: &'static str) -> Result<(), Error> {
    let question =
        "This requires a restart of the whole cluster, which stops all resources. Do you want to continue";
    if !runs_resources() || shell.confirms(question) {
        Ok(())
    } else {
        Err(ClusterError::RestartNeeded(change).into())
    }
}

/// Stops the cluster, makes a change, and starts the cluster again, even if the change fails.
pub(crate) fn while_stopped(peers: &Peers, change: impl FnOnce() -> Result<(), Error>) -> Result<(), Error> {
    // A node that cannot be reached would keep running with the old configuration.
    peers.reachable(&Target::Nodes(peers.members.clone()), |_, _| Ok(()))?;
    info("Stopping the cluster on all nodes");
    let result = peers.run(|env| stop_nodes(env, &Target::All)).map_err(Error::from).and_then(|()| change());
    info("Starting the cluster on all nodes");
    result.and(start_all(peers))
}

/// Runs an operation. If it refuses because Corosync is running, it is repeated with the cluster stopped.
pub(crate) fn stopping_if_needed(
    shell: &Shell,
    peers: &Peers,
    change: &'static str,
    operation: impl Fn(&mut Env<'_>) -> Result<(), admin::Error>,
) -> Result<(), Error> {
    match peers.run(&operation) {
        Err(failures) if failures.has(|report| matches!(report, ConfReport::Running { .. })) => {
            confirm_restart(shell, change)?;
            while_stopped(peers, || Ok(peers.run(&operation)?))
        }
        result => Ok(result?),
    }
}

pub(super) fn rename(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let name = words.concat();
    shell.place.must_be_live("this command renames the real cluster")?;
    shell.cib()?;
    let peers = Peers::of_cluster(shell)?;
    if peers.run(|env| conf::read(env.paths))?.cluster_name() == Some(&name) {
        return Err(ClusterError::SameName.into());
    }
    peers.run(|env| cluster::rename_running(env, &name))?;
    info(&format!("The cluster was renamed to {name}"));
    if runs_resources() {
        info("To apply the change, run 'crm cluster restart --all' at a convenient time");
        return Ok(());
    }
    while_stopped(&peers, || Ok(()))
}

pub(super) fn status(shell: &mut Shell, _: &[String]) -> Result<(), Error> {
    const SERVICES: [&str; 2] = ["corosync", "pacemaker"];
    let conf = local_conf()?.ok_or(PeerError::NoCluster)?;
    say(&format!("Name: {}\n\nServices:", conf.cluster_name().unwrap_or_default()));
    let (active, enabled) = (Query::start(State::Active, &SERVICES), Query::start(State::Enabled, &SERVICES));
    for ((service, is_active), is_enabled) in SERVICES.iter().zip(active.finish()).zip(enabled.finish()) {
        let state = if is_active { "active/running" } else { "inactive/dead" };
        say(&format!("{service:16} {state}/{}", if is_enabled { "enabled" } else { "disabled" }));
    }
    say("");
    shell.run("corosync-cfgtool", &["-s"])?;
    Cib::open(CLIENT, &Place::Live).map(drop).map_err(|_| Error::NotRunning)
}

/// Waits until the controller on this node answers.
pub(super) fn wait_for_startup(_: &mut Shell, words: &[String]) -> Result<(), Error> {
    let seconds = words.first().map_or(Some(10.0), |text| text.parse::<f64>().ok());
    let limit =
        seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()).ok_or(Error::BadArguments)?;
    let start = Instant::now();
    while Controller::open(CLIENT, &Place::Live)
        .and_then(|mut controller| controller.node_info(None))
        .is_err()
    {
        if start.elapsed() >= limit {
            return Err(ClusterError::StartupTimeout.into());
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}
