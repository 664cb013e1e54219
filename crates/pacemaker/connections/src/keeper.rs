//! The thread that surveys this node's connections, and ends them. No start or stop of an address waits for it.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::io;
use std::net::IpAddr;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use base::NodeId;
use corosync_client::{Cfg, Cmap, Map};
use event_log::Event;
use sys::linger;

use crate::containers::Containers;
use crate::departures::{Departure, Departures, Fate};
use crate::network::Network;
use crate::orphans::{Orphans, Outcome, Task, Told};
use crate::report::{MAX_REPORTED, Report, in_parts};
use crate::survey::{Scope, Side, Survey};
use crate::{Connection, Message, Node, round};

/// A connection is reported within this time, unless a survey is costly.
const SURVEY_INTERVAL: Duration = Duration::from_millis(1_500);
const HANDOVER_INTERVAL: Duration = Duration::from_millis(100);
/// The pause after a survey is at least so many times the processor time that it has taken; during a handover, a quarter.
const COST_FACTOR: u32 = 20;
/// How long the sockets may send their resets, should this process end meanwhile.
const RESET_TIME: Duration = Duration::from_secs(10);

/// What the daemon is to do. It is called from another thread.
#[derive(Debug)]
pub enum Output {
    Send(Message),
    Event(Event),
    Warning(String),
}

pub(crate) enum Input {
    /// The addresses of all virtual IPs.
    Configured(BTreeSet<IpAddr>),
    Stopped {
        address: IpAddr,
        fate: Fate,
    },
    Started {
        address: IpAddr,
        forwards_to: Option<NodeId>,
    },
    Message {
        from: Node,
        message: Message,
    },
    /// `dead` are the nodes that Corosync has just removed.
    Members {
        present: Vec<NodeId>,
        dead: Vec<NodeId>,
    },
    Fenced(String),
    /// No departure may last beyond this time.
    Deadline(Instant),
    RoundEnded {
        began: Instant,
        tasks: Vec<Task>,
        outcome: io::Result<Outcome>,
    },
    /// The daemon is ending, and waits until this channel is closed.
    Finish(SyncSender<()>),
}

pub(crate) struct Keeper {
    node: Node,
    output: Box<dyn Fn(Output) + Send>,
    inputs: SyncSender<Input>,
    /// See [`Survey::translated`].
    translated: Arc<Mutex<BTreeSet<IpAddr>>>,
    configured: BTreeSet<IpAddr>,
    /// The virtual IPs that this node has had since their last stop, even if they are no longer configured.
    served: BTreeSet<IpAddr>,
    /// Those that are on an interface now.
    held: BTreeSet<IpAddr>,
    members: Vec<NodeId>,
    containers: Containers,
    report: Report,
    has_reported: bool,
    survey_due: Instant,
    departures: Departures,
    deadline: Option<Instant>,
    orphans: Orphans,
    is_in_round: bool,
    last_warning: Option<String>,
}

impl Keeper {
    pub fn new(
        node: Node,
        output: Box<dyn Fn(Output) + Send>,
        inputs: SyncSender<Input>,
        translated: Arc<Mutex<BTreeSet<IpAddr>>>,
    ) -> Keeper {
        Keeper {
            node,
            output,
            inputs,
            translated,
            configured: BTreeSet::new(),
            served: BTreeSet::new(),
            held: BTreeSet::new(),
            members: Vec::new(),
            containers: Containers::default(),
            report: Report::default(),
            has_reported: false,
            survey_due: Instant::now(),
            departures: Departures::default(),
            deadline: None,
            orphans: Orphans::default(),
            is_in_round: false,
            last_warning: None,
        }
    }

    pub fn run(mut self, inputs: &Receiver<Input>) {
        // Only a controller that has crashed during a handover leaves such an address. A kernel without rules has none.
        for address in linger::receiving().unwrap_or_default() {
            self.departures.begin(Instant::now(), address, Fate::Reset);
        }

        loop {
            let wait =
                self.next_due().map_or(Duration::MAX, |due| due.saturating_duration_since(Instant::now()));
            match inputs.recv_timeout(wait) {
                Ok(Input::Finish(_finished)) => {
                    self.departures.end_where(Instant::now(), |_| true);
                    return self.end_departures();
                }
                Ok(input) => self.handle(input),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }

            if self.has_work() && Instant::now() >= self.survey_due {
                self.survey();
            }
            if let Some(deadline) = self.deadline {
                self.departures.end_by(deadline);
            }
            self.end_departures();
            self.begin_round();
        }
    }

    fn has_work(&self) -> bool {
        !self.configured.is_empty() || self.departures.next_due().is_some()
    }

    fn next_due(&self) -> Option<Instant> {
        let survey = self.has_work().then_some(self.survey_due);
        let round = self.orphans.next_round(&self.held).filter(|_| !self.is_in_round);
        [survey, round, self.departures.next_due()].into_iter().flatten().min()
    }

    fn handle(&mut self, input: Input) {
        let now = Instant::now();
        match input {
            Input::Configured(addresses) => {
                // Its resource has got another address, so this one does not start again.
                self.departures
                    .end_where(now, |ip| self.configured.contains(&ip) && !addresses.contains(&ip));
                self.configured = addresses;
                if !self.has_reported {
                    self.repeat_report();
                }
            }
            Input::Stopped { address, fate } => self.handle_stop(address, fate),
            Input::Started { address, forwards_to } => self.handle_start(address, forwards_to),
            Input::Message { from, message } => {
                self.departures.handle_message(now, self.node.id, from.id, &message);

                // A node that has rebooted does not know its former connections, and the address may return to it at once.
                let lost = self.orphans.handle_message(now, &from, &message);
                self.send(in_parts(&lost, Message::Abandoned));
            }
            Input::Members { present, dead } => self.handle_members(present, &dead),
            Input::Fenced(node) => self.orphans.handle_fencing(&node),
            Input::Deadline(deadline) => self.deadline = Some(deadline),
            Input::RoundEnded { began, tasks, outcome } => self.end_round(began, &tasks, outcome),
            Input::Finish(_) => {}
        }
    }

    fn handle_stop(&mut self, address: IpAddr, fate: Fate) {
        self.held.remove(&address);
        if !self.served.remove(&address) && !matches!(fate, Fate::HandOver(_)) {
            return;
        }

        let fate = match fate {
            Fate::Wait { .. } if !self.configured.contains(&address) => Fate::Reset,
            other => other,
        };
        let is_released = matches!(fate, Fate::Reset);
        self.departures.begin(Instant::now(), address, fate);
        self.survey();

        // The daemon may exit before the reset is due.
        if is_released && Network::read().is_ok_and(|network| network.copies(address) == 0) {
            let message = self.report.release(address);
            self.send([message]);
        }
    }

    fn handle_start(&mut self, address: IpAddr, forwards_to: Option<NodeId>) {
        self.departures.cancel(address);
        self.served.insert(address);
        self.held.insert(address);

        // Without these addresses, the former holder only waits longer for the clients on this node.
        let own = Network::read().ok().and_then(|network| {
            let others = network.others_on(network.interface_of(address)?, address);
            Some(others.collect())
        });
        self.send([Message::Taken { address, forwards_to, own: own.unwrap_or_default() }]);
    }

    fn handle_members(&mut self, present: Vec<NodeId>, dead: &[NodeId]) {
        let now = Instant::now();
        let earlier = std::mem::replace(&mut self.members, present);
        let left: Vec<NodeId> = earlier.iter().copied().filter(|id| !self.members.contains(id)).collect();
        let joined: Vec<NodeId> = self.members.iter().copied().filter(|id| !earlier.contains(id)).collect();

        for id in &left {
            let is_measured = dead.contains(id) && !self.configured.is_empty();
            self.orphans.handle_loss(
                now,
                *id,
                if is_measured { ring_interruption() } else { Duration::ZERO },
            );
            self.departures.handle_loss(now, *id);
        }
        for id in &joined {
            self.orphans.handle_return(*id);
        }

        // If the nodes are the same, one of them has a new process.
        if !joined.is_empty() || left.is_empty() {
            self.repeat_report();
        }
    }

    fn repeat_report(&mut self) {
        if self.configured.is_empty() {
            return;
        }
        self.survey();

        // Without the addresses, the other nodes still probe for the virtual IP itself.
        let host =
            Cfg::open().and_then(|mut corosync| corosync.node_addresses(self.node.id)).unwrap_or_default();
        self.send(self.report.repeat(host, Vec::from_iter(self.held.iter().copied()), !self.has_reported));
        self.has_reported = true;
    }

    fn survey(&mut self) {
        let began_ns = sys::clock::thread_cpu_ns();
        let result = self.try_survey();
        self.warn_of(result, "Cannot list the connections of virtual IPs");

        let cost = Duration::from_nanos(sys::clock::thread_cpu_ns() - began_ns) * COST_FACTOR;
        let is_handing_over = self.departures.handed_over().next().is_some();
        let pause = if is_handing_over { HANDOVER_INTERVAL.max(cost / 4) } else { SURVEY_INTERVAL.max(cost) };
        self.survey_due = Instant::now() + pause;
        self.orphans.forget_expired(Instant::now());
    }

    fn try_survey(&mut self) -> io::Result<()> {
        let network = Network::read()?;
        self.served.extend(self.configured.iter().filter(|ip| network.interface_of(**ip).is_some()));
        self.held = self.served.iter().copied().filter(|ip| network.interface_of(*ip).is_some()).collect();

        let working = self.held.iter().copied().chain(self.departures.handed_over()).collect();
        let surveyed = self.served.iter().copied().chain(self.departures.addresses()).collect();
        let mut survey = Survey::take(&surveyed, Scope::Services, &mut self.containers)?;
        self.translated.lock().unwrap_or_else(PoisonError::into_inner).clone_from(&survey.translated);

        // Only a client on another host can be left waiting when this one fails.
        let own: HashSet<IpAddr> = network.addresses.iter().map(|address| address.ip).collect();
        let services = survey.ends().filter(|end| end.side == Side::Service && !end.socket.is_half_open);
        let remote = services.map(|end| end.connection).filter(|it| !own.contains(&it.client.ip())).collect();
        let changes = self.report.update(&remote, &working);
        self.send(changes);
        if self.report.is_full() {
            self.warn(format!(
                "Only {MAX_REPORTED} connections are reported; the others would not be reset after a crash"
            ));
        }

        if self.departures.handed_over().next().is_none() {
            return Ok(());
        }
        let (offers, excluded) = self.departures.count(Instant::now(), &survey.served());
        self.send(offers);
        let abandoned = self.report.abandon(&excluded);
        self.send(abandoned);
        survey.destroy(&excluded).map(drop)
    }

    fn end_departures(&mut self) {
        let due = self.departures.take_due(Instant::now());
        if due.is_empty() {
            return;
        }

        let result = self.reset(&due);
        self.warn_of(result, "Cannot reset the connections of a virtual IP; see 'relevo doctor'");
        for address in due.keys() {
            let result = linger::stop_receiving(*address).and_then(|()| linger::stop_sending(*address));
            self.warn_of(result.map_err(Into::into), "Cannot remove the remains of a virtual IP");
        }
    }

    fn reset(&mut self, due: &BTreeMap<IpAddr, Departure>) -> io::Result<()> {
        let network = Network::read()?;
        let gone: BTreeSet<IpAddr> = due.keys().copied().filter(|ip| network.copies(*ip) == 0).collect();
        for address in gone.iter().filter(|ip| due[ip].handover.is_some()) {
            linger::stop_receiving(*address)?;
        }

        let mut survey = Survey::take(&gone, Scope::ServicesAndClients, &mut self.containers)?;
        let mut served = survey.served();

        // An address that has started here meanwhile may have new connections in the survey.
        let network = Network::read()?;
        served.retain(|connection| network.copies(connection.service.ip()) == 0);
        let destroyed = destroy(&mut survey, &served);

        // The new holder tells the clients that these resets do not reach.
        let changes = self.report.update(&served, &BTreeSet::new());
        self.send(changes);
        for address in &gone {
            let message = self.report.release(*address);
            self.send([message]);
        }

        let destroyed = destroyed?;
        for address in gone {
            let last = destroyed.iter().copied().filter(|it| it.service.ip() == address).collect();
            let (finished, reset) = due[&address].totals(&last);
            if reset > 0 && due[&address].lacks_taker() {
                self.warn(format!(
                    "The handover of {address} has ended, because no node forwards its connections"
                ));
            }
            if finished + reset > 0 {
                self.log(address, finished, reset, None);
            }
        }
        Ok(())
    }

    fn begin_round(&mut self) {
        let began = Instant::now();
        if self.is_in_round || self.orphans.next_round(&self.held).is_none_or(|due| began < due) {
            return;
        }

        let tasks = self.orphans.tasks(began, &self.held);
        let inputs = self.inputs.clone();
        let thread = std::thread::Builder::new().spawn(move || {
            let outcome = round::run(&tasks);
            // Otherwise the daemon has ended.
            let _ = inputs.send(Input::RoundEnded { began, tasks, outcome });
        });

        self.is_in_round = true;
        if let Err(error) = thread {
            self.end_round(began, &self.orphans.tasks(began, &self.held), Err(error));
        }
    }

    fn end_round(&mut self, began: Instant, tasks: &[Task], outcome: io::Result<Outcome>) {
        self.is_in_round = false;
        let outcome = outcome.unwrap_or_else(|error| {
            self.warn(format!("Cannot reset the connections that another node has left: {error}"));
            // A probe that has failed shows no silence.
            let watched = tasks.iter().filter(|task| task.watched_host.is_some());
            Outcome { answering: watched.map(|task| task.id).collect(), ..Outcome::default() }
        });

        for Told { address, former, count } in
            self.orphans.handle_outcome(Instant::now(), began, tasks, &outcome)
        {
            self.log(address, 0, count, Some(former));
        }
    }

    fn send(&self, messages: impl IntoIterator<Item = Message>) {
        for message in messages {
            (self.output)(Output::Send(message));
        }
    }

    fn log(&self, address: IpAddr, finished: usize, reset: usize, former: Option<String>) {
        let node = self.node.name.clone();
        (self.output)(Output::Event(Event::Connections { address, node, finished, reset, former }));
    }

    fn warn_of(&mut self, result: io::Result<()>, what: &str) {
        if let Err(error) = result {
            self.warn(format!("{what}: {error}"));
        }
    }

    /// A lasting fault is logged once.
    fn warn(&mut self, text: String) {
        if self.last_warning.replace(text.clone()).as_ref() != Some(&text) {
            (self.output)(Output::Warning(text));
        }
    }
}

/// Resets connections whose address has gone.
fn destroy(survey: &mut Survey, connections: &HashSet<Connection>) -> io::Result<HashSet<Connection>> {
    for address in BTreeSet::from_iter(connections.iter().map(|connection| connection.service.ip())) {
        linger::allow_sending(address, RESET_TIME)?;
    }
    survey.destroy(connections)
}

/// How long the nodes that have just been removed had been silent. Only Relevo's Corosync tells; with another, the silence
/// counts from now.
fn ring_interruption() -> Duration {
    let value = Cmap::open_map(Map::Statistics).and_then(|mut map| map.find("stats.relevo.interruption_ms"));
    Duration::from_millis(value.ok().flatten().and_then(|value| value.as_u64()).unwrap_or(0))
}
