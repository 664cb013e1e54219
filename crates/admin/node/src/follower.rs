//! Tells the other nodes what this one has loaded, and does this node's part when they agree.
//!
//! Each node writes its own corosync.conf and inspects its own host. The member with the first name does what must happen only
//! once: it reloads Corosync, and changes the CIB.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use admin::cluster::has_only_addresses;
use admin::live::LiveStore;
use admin::store::{MemoryStore, Store};
use admin::{Env, Force, ForceFlag, Paths, Report, Severity};
use cib_model::vip::file::{self, Loaded};
use cib_model::{nodes, status};
use corosync_client::{Cfg, Cmap, Map};
use corosync_conf::RING_DIGEST;
use pacemaker_client::{Attributes, LiveCib, Place, Update};
use sys::poll::{Interest, Poller};
use sys::signal::{self, SIGTERM};
use vip::file::{Definition, Inspection, ring_of};
use xml::Document;

use crate::agreement::{self, Members, Trigger};
use crate::control::{Answer, Control, Request};
use crate::start::PEER_WAIT;
use crate::verdict::{Awaited, REFUSAL};
use crate::{CLIENT, Logger, Shared, daemons, host, log};

/// The private node attribute with an [`agreement::round`] and the node's [`Inspection`] for it.
const INSPECTION: &str = "relevo-file-inspection";
/// The pause after a change of the CIB, so that a failover has the processor, and while this node waits for others.
const SHORT_PAUSE: Duration = Duration::from_millis(200);
/// How often the hosts are inspected while an adoption is due, and Corosync's refusals are counted while a node is missing.
const LONG_PAUSE: Duration = Duration::from_secs(5);
const REFUSED_PACKETS: &str = "stats.knet.handle.rx_refused_packets";
const STRANGER: &str = "Corosync refuses packets while a node is missing. Their sender has another key, or is not in [nodes] here";
const NODES_REFUSED: &str = "This cluster has fencing or other resources, so the file cannot change its nodes. Use 'pcs cluster node \
    add', 'pcs cluster node remove' or 'pcs cluster link', and then give the file the nodes of 'relevo vip config --file'";

/// Why a step has ended early. The next one starts over.
type Interruption = Box<dyn std::error::Error>;

pub(crate) struct Follower {
    path: PathBuf,
    definition: Definition,
    node: String,
    control: Option<Control>,
    shared: Arc<Shared>,
    /// See [`Loaded::load`].
    load: u64,
    trigger: Trigger,
    /// The [`agreement::round`] to which `inspected` and `refusal` belong.
    round: String,
    inspected: Option<Instant>,
    /// When Corosync may be reloaded, a node purged, or a refused adoption tried again.
    next_attempt: Instant,
    /// Other nodes or another key may bring peers, whose configuration would replace one that this node has just made.
    next_adoption: Instant,
    refusal: Option<String>,
    /// When Corosync's refused packets were counted, their number, and whether that had grown.
    refused_packets: Option<(Instant, u64, bool)>,
    problem: Option<String>,
}

fn publish(name: &str, value: Option<&str>, private: bool) -> Result<(), Interruption> {
    Ok(Attributes::open(CLIENT, &Place::Live)?.update(&Update {
        name,
        value,
        private,
        ..Update::default()
    })?)
}

fn running_ring() -> Result<String, Interruption> {
    let value = Cmap::open()?.find(&format!("{}.{}", RING_DIGEST.0, RING_DIGEST.1))?;
    Ok(value.and_then(|value| value.as_str().map(str::to_string)).unwrap_or_default())
}

impl Follower {
    pub fn new(
        path: PathBuf,
        definition: Definition,
        node: String,
        control: Control,
        shared: Arc<Shared>,
    ) -> Follower {
        Follower {
            path,
            definition,
            node,
            control: Some(control),
            shared,
            // It only has to differ from that of an earlier start.
            load: sys::clock::monotonic_ms(),
            trigger: Trigger::default(),
            round: String::new(),
            inspected: None,
            next_attempt: Instant::now(),
            next_adoption: Instant::now(),
            refusal: None,
            refused_packets: None,
            problem: None,
        }
    }

    pub fn run(mut self) {
        let mut last_interruption = String::new();
        loop {
            // Pacemaker is starting or stopping.
            let Ok(mut cib) = LiveCib::open(CLIENT) else {
                self.serve_reloads();
                std::thread::sleep(SHORT_PAUSE);
                continue;
            };

            let Err(interruption) = self.follow(&mut cib);
            let text = interruption.to_string();
            let has_pacemaker = LiveCib::open(CLIENT).is_ok();
            if has_pacemaker && text != last_interruption {
                log(format!("Interrupted while following the cluster: {text}"));
                last_interruption = text;
            }
            std::thread::sleep(SHORT_PAUSE);
        }
    }

    fn follow(&mut self, cib: &mut LiveCib) -> Result<std::convert::Infallible, Interruption> {
        cib.watch()?;
        let poller = Poller::new()?;
        poller.add(cib.event_fd(), 0, Interest::READ)?;
        poller.add(&self.shared.reload, 1, Interest::READ)?;
        if let Some(control) = &self.control {
            poller.add(control, 2, Interest::READ)?;
        }

        loop {
            self.serve_reloads();
            while cib.next_change(Duration::ZERO)?.is_some() {}
            let pause = self.step(&cib.query(None, 0)?)?;

            std::thread::sleep(SHORT_PAUSE);
            poller.wait(&mut Vec::new(), pause)?;
        }
    }

    fn serve_reloads(&mut self) {
        if let Ok(Some(_)) = sys::poll::wait_one(&self.shared.reload, Interest::READ, Some(Duration::ZERO)) {
            self.shared.reload.clear();
            self.reload(&Request::default());
        }

        let control = self.control.take();
        control.iter().for_each(|control| control.serve(|request| self.reload(&request)));
        self.control = control;
    }

    fn reload(&mut self, request: &Request) -> Answer {
        let mut reports = Vec::new();
        let outcome = self.read_and_test(request, &mut reports);
        let warnings = reports.iter().filter(|report| report.severity == Severity::Warning);
        let mut lines = Vec::from_iter(warnings.map(|report| format!("Warning: {report}")));

        let path = self.path.display();
        let is_accepted = outcome.is_ok();
        let mut awaited = None;
        match outcome {
            Ok(definition) => {
                lines.push(format!("Loaded {path}"));
                self.definition = definition;
                self.load += 1;
                if let Err(error) = self.note_alterations() {
                    lines.push(format!("Warning: the configuration was not compared with the file: {error}"));
                }
                if self.definition.node(&self.node).is_some() {
                    awaited = Some(Awaited { node: self.node.clone(), load: self.load.to_string() });
                } else {
                    lines.push(format!(
                        "{} is not in it, and stops as soon as another node can serve",
                        self.node
                    ));
                }
            }
            Err(problem) => {
                lines.extend([problem, format!("{path} was not loaded, and nothing has changed")])
            }
        }
        lines.iter().for_each(log);
        Answer { is_accepted, lines, awaited }
    }

    /// Makes the cluster adopt the file again if that is in force, but a command has changed what it defines.
    fn note_alterations(&self) -> Result<(), admin::Error> {
        pacemaker_client::command::begin();
        let (paths, mut store, mut logger) =
            (Paths::default(), LiveStore::for_client(CLIENT), Logger::default());
        // Pacemaker is yet to start.
        let Ok(cib) = store.load() else { return Ok(()) };

        let digest = self.definition.digest();
        let mut others = file::members(&cib);
        others.remove(self.node.as_str());
        let is_agreed = others.is_empty() || agreement::is_common(&others, &digest);
        if !is_agreed
            || file::in_force(&cib) != Some(&digest)
            || !self.definition.differs_from(&paths, &cib)?
        {
            return Ok(());
        }

        log("The configuration differs from the file, which is therefore adopted again");
        Env::new(&paths, &mut store, &mut logger).change(|_, cib| {
            file::set_altered(cib);
            Ok(())
        })
    }

    fn read_and_test(&self, request: &Request, reports: &mut Vec<Report>) -> Result<Definition, String> {
        let new = Definition::read(&self.path).map_err(|error| error.to_string())?;
        if new.name != self.definition.name {
            return Err("Only a restart changes the name of the cluster".into());
        }

        let live = LiveCib::open(CLIENT).and_then(|mut cib| cib.query(None, 0)).ok();
        let cib = live.or_else(host::stored_cib).unwrap_or_else(cib::empty_cib);
        let conf = host::present_conf().map_err(|error| error.to_string())?.unwrap_or_default();
        if !has_only_addresses(&cib) && !new.has_nodes_of(&conf) {
            return Err(NODES_REFUSED.into());
        }

        let local = host::addresses().map_err(|error| error.to_string())?;
        let Some(own) = new.node(&self.node) else {
            let renamed = new.nodes.iter().find(|node| node.addresses.iter().any(|ip| local.contains(ip)));
            if let Some(renamed) = renamed {
                return Err(format!("Only a restart changes the name of {} to {}", self.node, renamed.name));
            }
            // A node that is to leave will serve nothing of this file.
            return Ok(new);
        };
        if !own.is_in(&conf) {
            return Err(format!("Only a restart changes the id of {}", own.name));
        }
        let is_in_use = |ip: &std::net::IpAddr| {
            conf.nodes().flat_map(|node| node.addresses()).any(|(_, text)| text.parse() == Ok(*ip))
        };
        let missing = own.addresses.iter().find(|ip| !local.contains(ip) && !is_in_use(ip));
        if let Some(ip) =
            missing.or(own.addresses.first().filter(|_| own.addresses.iter().all(|ip| !local.contains(ip))))
        {
            return Err(format!("{} does not have the address {ip}. Add it to an interface first", own.name));
        }

        let (paths, mut store) = (Paths::default(), MemoryStore(cib.clone()));
        let mut env = Env::new(&paths, &mut store, reports);
        env.force = Force::flags(request.is_forced.then_some(ForceFlag::Force));
        let has_all_nodes = new.nodes.iter().all(|node| status::is_member(&cib, &node.name));
        match new.test_host(&mut env, &cib, &self.node, &self.definition, has_all_nodes) {
            Ok(()) => Ok(new),
            Err(error)
                if error
                    .clone()
                    .into_reports()
                    .iter()
                    .all(|report| report.forceable || !report.is_error()) =>
            {
                Err(format!("{error}\nTo load the file regardless: relevo run --reload --force"))
            }
            Err(error) => Err(error.to_string()),
        }
    }

    /// Returns the time until the next step, unless only a change of the CIB calls for one.
    fn step(&mut self, cib: &Document) -> Result<Option<Duration>, Interruption> {
        self.shared.has_fencing.store(host::has_fencing(cib), Ordering::Relaxed);
        if !status::is_member(cib, &self.node) {
            return Ok(Some(LONG_PAUSE));
        }

        let conf = host::present_conf()?.unwrap_or_default();
        let own = Loaded {
            digest: self.definition.digest(),
            load: self.load.to_string(),
            written_ring: ring_of(&conf).unwrap_or_default().into(),
            running_ring: running_ring()?,
            is_leaving: self.definition.node(&self.node).is_none(),
        };
        let state = status::node_named(cib, &self.node);
        let attribute = |name| state.and_then(|node| node.attribute(name));
        if attribute(file::LOADED) != Some(&own.to_string()) {
            publish(file::LOADED, Some(&own.to_string()), false)?;
            return Ok(Some(SHORT_PAUSE));
        }

        let members = file::members(cib);
        let is_due = self.trigger.is_due(&members, &own.digest, file::in_force(cib));
        let lacks_node = self.definition.nodes.iter().any(|node| !members.contains_key(node.name.as_str()));
        if !lacks_node {
            self.refused_packets = None;
        }
        let hears_stranger = lacks_node && self.hears_stranger()?;

        let mut problem = None;
        let mut is_waiting = is_due;
        if own.is_leaving {
            problem = self.leave(cib, &members)?;
        } else if agreement::is_common(&members, &own.digest) {
            let has_same_nodes = self.definition.has_nodes_of(&conf);
            // A node that was lost during a change of the key may return with the earlier one.
            let keeps_key = has_same_nodes && lacks_node && !is_due && !hears_stranger;
            let has_begun = agreement::has_written(&members, &self.definition.ring());

            if !has_same_nodes && !has_only_addresses(cib) {
                problem = Some(NODES_REFUSED.into());
            } else if has_begun || !keeps_key {
                is_waiting |= !self.change_ring(cib, &members, &conf)?;
            }
        }

        let round = agreement::round(&members);
        if !is_due || round != self.round {
            self.round = round;
            self.inspected = None;
            self.refusal = None;
        }
        if is_due && self.next_adoption <= Instant::now() {
            self.adopt(&members)?;
        }

        let problem = problem.or(self.refusal.clone()).or(hears_stranger.then(|| STRANGER.into()));
        if attribute(file::PROBLEM) != problem.as_deref() {
            publish(file::PROBLEM, problem.as_deref(), false)?;
        }
        if problem != self.problem {
            problem.iter().for_each(log);
            self.problem = problem;
        }

        let is_soon = is_waiting && self.refusal.is_none();
        Ok(if is_soon { Some(SHORT_PAUSE) } else { (is_waiting || lacks_node).then_some(LONG_PAUSE) })
    }

    fn is_first(&self, members: &Members<'_>) -> bool {
        members.keys().next() == Some(&self.node.as_str())
    }

    /// Whether this node may now do something that it would otherwise repeat without a pause.
    fn may_attempt(&mut self, members: &Members<'_>) -> bool {
        let is_allowed = self.is_first(members) && Instant::now() >= self.next_attempt;
        if is_allowed {
            self.next_attempt = Instant::now() + LONG_PAUSE;
        }
        is_allowed
    }

    /// Ends this process if a node that stays can serve what this one holds. Otherwise returns why not.
    fn leave(&self, cib: &Document, members: &Members<'_>) -> Result<Option<String>, Interruption> {
        let stays =
            |name: &str| members.get(name).and_then(Option::as_ref).is_some_and(|loaded| !loaded.is_leaving);
        let has_heir = |vip: &vip::VirtualIp| {
            vip.health.is_empty()
                || vip.health.iter().any(|(node, problems)| stays(node) && problems.is_empty())
        };
        let all = vip::list(cib);
        let mut held = all.iter().filter(|vip| vip.nodes.contains(&self.node));

        if !members.keys().any(|name| stays(name)) || !held.all(has_heir) {
            return Ok(Some(
                "Its name is gone from its file, but it stays until another node can serve".into(),
            ));
        }
        log(format!("{} is no longer in the file: leaving the cluster", self.node));
        signal::kill(std::process::id().cast_signed(), SIGTERM)?;
        loop {
            std::thread::park();
        }
    }

    /// Takes the next step to the nodes and the key on which all members agree. Returns whether none was left.
    fn change_ring(
        &mut self,
        cib: &Document,
        members: &Members<'_>,
        conf: &corosync_conf::Section,
    ) -> Result<bool, Interruption> {
        let ring = self.definition.ring();
        let is_changing = members.values().flatten().any(|loaded| loaded.running_ring != ring);
        if is_changing {
            self.next_adoption = Instant::now() + PEER_WAIT;
        }

        if ring_of(conf) != Some(&ring) {
            host::write_ring(&self.definition.conf(Some(conf)), &self.definition.key)?;
            return Ok(false);
        }
        if is_changing {
            // All nodes reload together. A second request would disturb the change of the key.
            if agreement::needs_reload(members, &ring) && self.may_attempt(members) {
                log("All nodes have the new corosync.conf and key: reloading Corosync");
                Cfg::open()?.reload()?;
            }
            return Ok(false);
        }

        let is_removed =
            |name: &String| !conf.node_labels().contains(name) && !members.contains_key(name.as_str());
        let Some(removed) = nodes::members(cib).into_iter().find(is_removed) else { return Ok(true) };
        if self.may_attempt(members) {
            log(format!("Removing the node {removed}"));
            daemons::command("crm_node").args(["--force", "--remove", &removed]).status()?;
        }
        Ok(false)
    }

    fn adopt(&mut self, members: &Members<'_>) -> Result<(), Interruption> {
        if self.inspected.is_none_or(|at| at.elapsed() >= LONG_PAUSE) {
            let inspection = self.definition.inspect(&Paths::default())?;
            publish(INSPECTION, Some(&serde_json::to_string(&(&self.round, inspection))?), true)?;
            self.inspected = Some(Instant::now());
        }
        if !self.is_first(members) {
            return Ok(());
        }

        let mut inspections = Vec::new();
        for found in Attributes::open(CLIENT, &Place::Live)?.query(INSPECTION, None)? {
            let read =
                serde_json::from_str::<(String, Inspection)>(found.value.as_deref().unwrap_or_default()).ok();
            let current =
                read.filter(|(of, _)| *of == self.round && members.contains_key(found.node.as_str()));
            inspections.extend(current.map(|(_, inspection)| (found.node, inspection)));
        }
        if inspections.len() < members.len() || self.refusal.is_some() && !self.may_attempt(members) {
            return Ok(());
        }

        pacemaker_client::command::begin();
        let (paths, mut store, mut logger) =
            (Paths::default(), LiveStore::for_client(CLIENT), Logger::default());
        let Err(error) = self.definition.adopt(&mut Env::new(&paths, &mut store, &mut logger), &inspections)
        else {
            log("All online nodes have loaded the same file, and it is in force");
            self.refusal = None;
            return Ok(());
        };

        let errors = logger.errors.into_iter().chain(error.into_reports()).filter(Report::is_error);
        let reasons = Vec::from_iter(errors.map(|report| report.to_string())).join("; ");
        let reasons = base::hide_embedded_secrets(&reasons, base::HIDDEN_VALUE);
        self.refusal = Some(format!("The file is refused: {reasons}"));
        publish(REFUSAL, Some(&serde_json::to_string(&(&self.round, reasons))?), true)?;
        // Each attempt that gets as far as its steps disturbs the cluster.
        self.next_attempt = Instant::now() + LONG_PAUSE * 6;
        Ok(())
    }

    /// Whether Corosync has refused packets in the last period.
    fn hears_stranger(&mut self) -> Result<bool, Interruption> {
        if let Some((_, _, has_grown)) = self.refused_packets.filter(|(at, ..)| at.elapsed() < LONG_PAUSE) {
            return Ok(has_grown);
        }

        let count = Cmap::open_map(Map::Statistics)?
            .find(REFUSED_PACKETS)?
            .and_then(|value| value.as_u64())
            .unwrap_or(0);
        let has_grown = self
            .refused_packets
            .is_some_and(|(at, before, _)| at.elapsed() < LONG_PAUSE * 3 && count > before);
        self.refused_packets = Some((Instant::now(), count, has_grown));
        Ok(has_grown)
    }
}
