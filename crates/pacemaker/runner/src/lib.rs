//! Runs agents: each operation is a child process in its own process group. Built-in agents that never block run in-process.
//!
//! On a cluster node, an agent that changes or notifies a resource runs under a [`holder`], so that the next daemon can
//! adopt it after a crash ([`Runner::adopt`]).

pub mod command;
pub mod holder;
mod preparation;
pub mod process;
pub mod records;
mod refusal;
pub mod secrets;
pub mod state_file;
mod watchers;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use agents::installed::prefers_packaged;
use base::Task;
use executor::{Finish, FinishStatus, InheritedAgent, Operation, OwnAgents};
use serde::{Deserialize, Serialize};
use sys::background::{JobEnd, Jobs};
use sys::child::{Child, ChildExit};
use sys::poll::{Interest, Poller, wait_one};
use sys::signal::SIGKILL;

use crate::command::{OCF_REASON, own_agent};
use crate::preparation::{Prepared, prepare};
use crate::process::Handle;
use crate::records::{Call, Record};
use crate::watchers::Watchers;

/// How long a monitor has to exit after it was killed.
const EXIT_WAIT: Duration = Duration::from_secs(5);

/// How an agent has ended.
#[derive(Debug, Serialize, Deserialize)]
enum End {
    Code(i32),
    Signal(i32),
    NotStarted(Finish),
}

/// An agent's exit status and output.
#[derive(Debug, Serialize, Deserialize)]
struct AgentExit {
    pid: i32,
    end: End,
    output: String,
    errors: String,
}

impl AgentExit {
    fn killed() -> AgentExit {
        AgentExit::of(0, ChildExit::Signal(SIGKILL), &[], &[])
    }

    fn without_agent(finish: Finish) -> AgentExit {
        AgentExit { pid: 0, end: End::NotStarted(finish), output: String::new(), errors: String::new() }
    }

    fn of(pid: i32, exit: ChildExit, output: &[u8], errors: &[u8]) -> AgentExit {
        let end = match exit {
            ChildExit::Code(code) => End::Code(code),
            ChildExit::Signal(signal) => End::Signal(signal),
        };
        let [output, errors] = [output, errors].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
        AgentExit { pid, end, output, errors }
    }
}

/// A call that has a process.
struct Running {
    operation: Operation,
    /// Empty if an earlier daemon started it.
    program: PathBuf,
    is_init_script: bool,
    /// The agent or its holder, unless an earlier daemon started it.
    child: Option<Child>,
    holder: Option<Handle>,
    record: Option<Record>,
    tokens: Vec<u64>,
}

impl Running {
    /// The agent's result, once it has exited.
    fn exit(&mut self) -> Option<AgentExit> {
        let Some(child) = &mut self.child else {
            return self.holder.as_ref()?.has_exited().then(|| self.saved_exit());
        };
        let exit = child.try_wait().ok().flatten();
        // The descriptors are closed at EOF, which also removes them from the poller.
        child.read_output();
        let exit = exit?;
        if let Some(error) = child.take_launch_error() {
            return Some(AgentExit::without_agent(not_started(&self.program, &error)));
        }
        if self.holder.is_none() {
            return Some(AgentExit::of(child.pid(), exit, child.stdout(), child.stderr()));
        }
        Some(serde_json::from_slice(child.stdout()).unwrap_or_else(|_| self.saved_exit()))
    }

    /// What the holder has saved. If the holder was killed, the result can never be known, so the agent is killed too.
    fn saved_exit(&self) -> AgentExit {
        if let Some(exit) = self.record.as_ref().and_then(Record::exit) {
            return exit;
        }
        let agent = self.record.as_ref().and_then(Record::agent);
        if let Some(agent) = agent {
            agent.kill_group();
        }
        AgentExit::of(agent.map_or(0, |agent| agent.pid), ChildExit::Signal(SIGKILL), &[], &[])
    }
}

/// An agent that has exited.
#[derive(Debug)]
pub struct Ended {
    pub call_id: i32,
    pub operation: Operation,
    pub pid: i32,
    pub finish: Finish,
    /// `resource_operation_interval[pid]`, as the log names it.
    pub label: String,
    pub errors: String,
    pub output: String,
}

impl Ended {
    fn new(call_id: i32, operation: Operation, exit: AgentExit, is_init_script: bool) -> Ended {
        let Operation { resource, task, interval_ms, .. } = &operation;
        Ended {
            call_id,
            finish: finish(&operation, &exit, is_init_script),
            label: format!("{resource}_{task}_{interval_ms}[{}]", exit.pid),
            errors: exit.errors,
            output: exit.output,
            pid: exit.pid,
            operation,
        }
    }
}

/// What [`Runner::adopt`] has found.
#[derive(Debug, Default)]
pub struct Adopted {
    pub agents: Vec<InheritedAgent>,
    /// The results of those that have already exited.
    pub ended: Vec<Ended>,
}

/// The running agents.
pub struct Runner {
    /// The calls that have no process yet, with their parameters as configured: a record must not contain secrets.
    /// Each has a token as its key, because a recurring monitor reuses its call ID.
    requested: BTreeMap<u64, InheritedAgent>,
    preparations: Jobs<u64, Result<Prepared, Finish>>,
    /// The waits for killed monitors, by a token of the process. Each says whether its process has outlived [`EXIT_WAIT`].
    kills: Jobs<u64, bool>,
    watchers: Watchers,
    jobs_token: u64,
    running: BTreeMap<i32, Running>,
    tokens: BTreeMap<u64, i32>,
    next_token: u64,
    surroundings: Arc<[(&'static str, String)]>,
    /// Addresses of the nodes themselves.
    nodes: Vec<(IpAddr, String)>,
    /// Where agents are recorded for the next daemon, if anywhere.
    directory: Option<PathBuf>,
    /// The records of agents that have exited.
    reported: Vec<Record>,
    /// The calls that the next daemon could not adopt, until their results are saved.
    unrecorded: BTreeMap<i32, std::io::Error>,
}

impl Runner {
    /// Tokens from `first_token` on are used for the poller.
    ///
    /// # Errors
    /// If the kernel refuses a descriptor.
    pub fn new(
        poller: &Poller,
        first_token: u64,
        surroundings: Vec<(&'static str, String)>,
        nodes: Vec<(IpAddr, String)>,
    ) -> sys::Result<Self> {
        Ok(Runner {
            requested: BTreeMap::new(),
            preparations: Jobs::new(poller, first_token)?,
            kills: Jobs::new(poller, first_token)?,
            watchers: Watchers::new(poller, first_token)?,
            jobs_token: first_token,
            running: BTreeMap::new(),
            tokens: BTreeMap::new(),
            next_token: first_token + 1,
            surroundings: surroundings.into(),
            nodes,
            directory: None,
            reported: Vec::new(),
            unrecorded: BTreeMap::new(),
        })
    }

    pub fn know_nodes(&mut self, nodes: Vec<(IpAddr, String)>) {
        self.nodes = nodes;
    }

    /// Takes over the agents that are recorded in `directory`, and records its own there from now on. Monitors are killed,
    /// as when they are cancelled. Unless `wants_results`, agents that have already exited are ignored.
    pub fn adopt(&mut self, poller: &Poller, directory: &Path, wants_results: bool) -> Adopted {
        self.directory = Some(directory.to_path_buf());
        let mut adopted = Adopted::default();
        for record in Record::all(directory) {
            let (process, agent) = match record.call() {
                Some(Call { process, held: Some(agent) }) => (process, agent),
                call => {
                    // Without a call, the daemon died just after it had started the holder.
                    if let Some(process) = call.map(|call| call.process).or_else(|| record.agent()) {
                        process.kill_group();
                    }
                    record.remove();
                    continue;
                }
            };
            let call_id = agent.call_id;
            let running = Running {
                operation: agent.operation.clone(),
                program: PathBuf::new(),
                // Except in monitors, which are not adopted, a systemd unit has the exit statuses of an init script.
                is_init_script: matches!(agent.operation.agent.class.as_str(), "lsb" | "service"),
                child: None,
                holder: process.open().filter(|holder| !holder.has_exited()),
                record: Some(record),
                tokens: Vec::new(),
            };
            if running.holder.is_some() {
                self.watch(poller, call_id, running);
                adopted.agents.push(agent);
                continue;
            }
            let exit = running.saved_exit();
            let ended = self.ended(call_id, running, exit);
            if wants_results {
                adopted.ended.push(ended);
                adopted.agents.push(agent);
            } else {
                self.discard_records();
            }
        }
        adopted
    }

    /// Starts an agent. Returns a result immediately if it cannot be started or needs no process.
    pub fn start(&mut self, call_id: i32, operation: Operation) -> Option<Finish> {
        if let Some(finish) = refusal::refused(&operation, &self.nodes) {
            return Some(finish);
        }
        if !secrets::are_used(&operation)
            && let Some(finish) = run_instant(&operation)
        {
            self.watchers.follow(&operation);
            return Some(finish);
        }

        let call =
            InheritedAgent { call_id, operation: operation.clone(), started_ms: sys::clock::monotonic_ms() };
        let surroundings = self.surroundings.clone();
        let key = self.next_token;
        self.next_token += 1;
        if let Err(error) = self.preparations.start(key, move || prepare(operation, &surroundings)) {
            return Some(not_started(Path::new(&call.operation.agent.kind), &error));
        }
        self.requested.insert(key, call);
        None
    }

    /// Returns the calls that have ended without a process.
    fn launch_prepared(&mut self, poller: &Poller) -> Vec<Ended> {
        let mut ended = Vec::new();
        for (key, end) in self.preparations.take() {
            let Some(call) = self.requested.remove(&key) else { continue };
            let exit = match end {
                JobEnd::Done(Ok(prepared)) => {
                    self.launch(poller, &call, prepared).map(AgentExit::without_agent)
                }
                JobEnd::Done(Err(finish)) => Some(AgentExit::without_agent(finish)),
                JobEnd::Cancelled => Some(AgentExit::killed()),
            };
            if let Some(exit) = exit {
                ended.push(Ended::new(call.call_id, call.operation, exit, false));
            }
        }
        ended
    }

    /// Returns a result unless the call now has a process.
    fn launch(&mut self, poller: &Poller, call: &InheritedAgent, prepared: Prepared) -> Option<Finish> {
        let Prepared { operation, spawn, is_init_script } = prepared;
        if let Some(finish) = run_instant(&operation) {
            self.watchers.follow(&operation);
            return Some(finish);
        }

        if has_nothing_to_stop(&operation) {
            return Some(Finish::new(FinishStatus::Done, 0, String::new()));
        }

        let call_id = call.call_id;
        let held = (self.directory.is_some() && !only_reads(&operation)).then(|| call.clone());
        let mut spawn = match spawn {
            Ok(spawn) => spawn,
            Err(finish) => return Some(finish),
        };
        let record = self.directory.as_deref().map(|directory| Record::new(directory, call_id));
        if let Some(record) = record.as_ref().filter(|_| held.is_some()) {
            spawn = holder::around(spawn, record);
        }

        let child = match spawn.launch() {
            Ok(child) => child,
            Err(error) => return Some(not_started(&spawn.program, &error)),
        };
        let holder = match held.as_ref().map(|_| Handle::of_child(&child)).transpose() {
            Ok(holder) => holder,
            Err(error) => {
                let _ = child.signal_group(SIGKILL);
                return Some(not_started(&spawn.program, &error));
            }
        };

        // If /run is full, the agent runs all the same: a stop that fails would get this node fenced.
        if let Some(record) = &record
            && let Err(error) = record.write_call(child.pid(), held)
            && holder.is_some()
        {
            self.unrecorded.insert(call_id, error);
        }
        self.watch(
            poller,
            call_id,
            Running {
                operation,
                program: spawn.program,
                is_init_script,
                child: Some(child),
                holder,
                record,
                tokens: Vec::new(),
            },
        );
        None
    }

    fn watch(&mut self, poller: &Poller, call_id: i32, mut running: Running) {
        let fds = match &running.child {
            Some(child) => [Some(child.exit_fd()), child.stdout_fd(), child.stderr_fd()],
            None => [running.holder.as_ref().map(AsFd::as_fd), None, None],
        };
        for fd in fds.into_iter().flatten() {
            let token = self.next_token;
            self.next_token += 1;
            if poller.add(fd, token, Interest::READ).is_ok() {
                self.tokens.insert(token, call_id);
                running.tokens.push(token);
            }
        }
        self.running.insert(call_id, running);
    }

    /// Handles a token of the poller; returns the calls that have ended.
    pub fn ready(&mut self, poller: &Poller, token: u64) -> Vec<Ended> {
        if token == self.jobs_token {
            self.watchers.collect_exits();
            let mut ended = self.launch_prepared(poller);
            ended.extend(self.abandon_unkillable(poller));
            return ended;
        }
        Vec::from_iter(self.process_ready(poller, token))
    }

    /// The resources whose built-in agent has lost its process since the last call. Their monitors replace it.
    pub fn take_unwatched(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.watchers.unwatched)
    }

    fn process_ready(&mut self, poller: &Poller, token: u64) -> Option<Ended> {
        let call_id = *self.tokens.get(&token)?;
        let exit = self.running.get_mut(&call_id)?.exit()?;
        self.end_call(poller, call_id, exit)
    }

    /// A process that waits for a hung mount may survive SIGKILL. Nobody else times a recurring monitor, so its resource
    /// would count as healthy for ever. A start or stop may still take effect, and is left to the DC's timeout.
    fn abandon_unkillable(&mut self, poller: &Poller) -> Vec<Ended> {
        let mut ended = Vec::new();
        for (token, has_survived) in self.kills.take() {
            if has_survived == JobEnd::Done(true)
                && let Some(&call_id) = self.tokens.get(&token)
            {
                ended.extend(self.end_call(poller, call_id, AgentExit::killed()));
            }
        }
        ended
    }

    fn end_call(&mut self, poller: &Poller, call_id: i32, exit: AgentExit) -> Option<Ended> {
        let running = self.running.remove(&call_id)?;
        let child = running
            .child
            .iter()
            .flat_map(|child| [Some(child.exit_fd()), child.stdout_fd(), child.stderr_fd()]);
        for fd in child.flatten().chain(running.holder.as_ref().map(AsFd::as_fd)) {
            let _ = poller.remove(fd);
        }
        for token in &running.tokens {
            self.tokens.remove(token);
        }
        Some(self.ended(call_id, running, exit))
    }

    fn ended(&mut self, call_id: i32, running: Running, exit: AgentExit) -> Ended {
        self.watchers.follow(&running.operation);
        self.reported.extend(running.record);
        Ended::new(call_id, running.operation, exit, running.is_init_script)
    }

    /// Removes the records of the agents that have exited. Call once their results are saved elsewhere.
    pub fn discard_records(&mut self) {
        for record in self.reported.drain(..) {
            record.remove();
        }
        self.unrecorded.retain(|call_id, _| self.running.contains_key(call_id));
    }

    /// Why the next daemon would not learn of an agent that changes a resource, if there is such an agent.
    pub fn record_failure(&self) -> Option<&std::io::Error> {
        self.unrecorded.values().next()
    }

    pub fn kill(&mut self, call_id: i32) {
        if let Some((key, _)) = self.requested.iter().find(|(_, call)| call.call_id == call_id) {
            return self.preparations.cancel(*key);
        }
        match self.running.get(&call_id) {
            Some(Running { holder: Some(holder), .. }) => holder::kill_agent(holder),
            Some(Running { child: Some(child), operation, tokens, .. }) => {
                // The group may have exited meanwhile.
                let _ = child.signal_group(SIGKILL);
                if only_reads(operation)
                    && let Some(token) = tokens.first()
                    && let Ok(process) = Handle::of_child(child)
                {
                    let survives =
                        move || matches!(wait_one(&process, Interest::READ, Some(EXIT_WAIT)), Ok(None));
                    // Without a thread, the call ends when the process does.
                    let _ = self.kills.start(*token, survives);
                }
            }
            _ => {}
        }
    }
}

fn only_reads(operation: &Operation) -> bool {
    matches!(operation.task, Task::Monitor | Task::Status | Task::MetaData)
}

/// Runs an operation in this process, if it needs no other.
fn run_instant(operation: &Operation) -> Option<Finish> {
    if prefers_packaged() {
        return None;
    }

    let is_recurring_monitor = operation.task == Task::Monitor && operation.interval_ms > 0;
    if is_recurring_monitor
        && own_agent(&operation.agent)
            .is_some_and(|agent| agents::is_known_to_run(agent, &operation.resource))
    {
        return Some(Finish::new(FinishStatus::Done, 0, String::new()));
    }

    let (agent, parameters) = instant(operation)?;
    let outcome = (agent.run)(&operation.task, &parameters);
    Some(Finish::new(FinishStatus::Done, outcome.exit.0, outcome.reason))
}

/// The built-in agents, for the core.
pub fn own_agents() -> OwnAgents {
    OwnAgents {
        is_instant: |operation| instant(operation).is_some(),
        metadata: |agent| own_agent(agent).map(|agent| (agent.metadata)()),
    }
}

/// An operation that needs no process, because its built-in agent never blocks.
fn instant(operation: &Operation) -> Option<(&'static agents::Agent, agents::Parameters)> {
    let (agent, parameters) = built_in(operation)?;
    ((agent.is_instant)(&operation.task, &parameters) && agent.handles(&parameters))
        .then_some((agent, parameters))
}

/// The built-in agent with the name of an operation's agent, and its parameters.
fn built_in(operation: &Operation) -> Option<(&'static agents::Agent, agents::Parameters)> {
    let Operation { agent, resource, parameters, task, .. } = operation;
    // The choice of the agent that supplies metadata must not depend on parameters, and `meta-data` has none.
    let found = own_agent(agent).filter(|_| *task != Task::MetaData)?;
    let provider = agent.provider.as_deref().unwrap_or("heartbeat");
    Some((found, agents::Parameters::new(resource, parameters.iter().cloned()).of_provider(provider)))
}

/// Packaged agents validate their parameters even for a stop, and its failure would get the node fenced.
fn has_nothing_to_stop(operation: &Operation) -> bool {
    operation.task == Task::Stop
        && !prefers_packaged()
        && built_in(operation).is_some_and(|(agent, parameters)| (agent.is_stopped)(&parameters))
}

fn not_started(program: &Path, error: &std::io::Error) -> Finish {
    use std::io::ErrorKind;
    let reason = format!("{}: {error}", program.display());
    match error.kind() {
        ErrorKind::NotFound
        | ErrorKind::NotADirectory
        | ErrorKind::IsADirectory
        | ErrorKind::InvalidInput => Finish::new(FinishStatus::NotInstalled, 5, reason),
        ErrorKind::PermissionDenied => Finish::new(FinishStatus::Error, 4, reason),
        _ => Finish::new(FinishStatus::Error, 1, reason),
    }
}

fn finish(operation: &Operation, exit: &AgentExit, is_init_script: bool) -> Finish {
    let rc = match exit.end {
        End::Code(code) => code,
        End::NotStarted(ref finish) => return finish.clone(),
        End::Signal(signal) => {
            let reason = format!("Resource agent interrupted by {} signal", sys::signal::description(signal));
            return Finish::new(FinishStatus::Error, 1, reason);
        }
    };

    let is_status = matches!(operation.task, Task::Monitor | Task::Status);
    let rc = if is_init_script { lsb_result(is_status, rc) } else { ocf_result(rc) };
    let mut finish = Finish::new(FinishStatus::Done, rc, exit_reason(&exit.errors));
    if operation.task == Task::MetaData {
        finish.output.clone_from(&exit.output);
    }
    finish
}

/// Exit statuses that OCF does not define are errors.
fn ocf_result(rc: i32) -> i32 {
    if matches!(rc, 0..=9 | 190 | 191) { rc } else { 1 }
}

/// Maps an init script's exit status to OCF. The `status` action has its own codes.
fn lsb_result(is_status: bool, rc: i32) -> i32 {
    match (is_status, rc) {
        (false, 0..=7) => rc,
        (true, 0) => 0,
        (true, 1..=3) => 7,
        (true, 150) => 5,
        (true, 151) => 4,
        _ => 1,
    }
}

/// The last reason that the agent gave.
fn exit_reason(errors: &str) -> String {
    let mut reasons = errors.lines().rev().filter_map(|line| line.split_once(OCF_REASON));
    reasons.next().map(|(_, reason)| reason.trim().to_string()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The Linux Standard Base, "Init Script Actions"; 150 and 151 are Pacemaker's.
    #[test]
    fn statuses_of_init_scripts() {
        let status = [0, 1, 2, 3, 4, 5, 150, 151].map(|rc| lsb_result(true, rc));
        assert_eq!(status, [0, 7, 7, 7, 1, 1, 5, 4]);
        assert_eq!([0, 5, 7, 8, 150].map(|rc| lsb_result(false, rc)), [0, 5, 7, 1, 1]);
        assert_eq!([9, 10, 190, 255].map(ocf_result), [9, 1, 190, 1]);
    }
}
