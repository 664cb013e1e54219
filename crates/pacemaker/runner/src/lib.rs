//! Runs agents: each operation is a child process in its own process group. Built-in agents that never block run in-process.

pub mod command;
mod inherited;
mod refusal;
pub mod secrets;
pub mod state_file;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;

use agents::installed::prefers_packaged;
use base::{NodeId, Task};
use executor::{Finish, FinishStatus, Operation, OwnAgents};
use sys::child::{Child, ChildExit};
use sys::poll::{Interest, Poller};

use crate::command::{OCF_REASON, class, command, own_agent};
use crate::inherited::InheritedAgents;

const SIGKILL: i32 = 9;

struct Running {
    child: Child,
    operation: Operation,
    tokens: [u64; 3],
}

/// An agent that has exited.
#[derive(Debug)]
pub struct Ended {
    pub call_id: i32,
    pub finish: Finish,
    /// `resource_operation_interval[pid]`, as the log names it.
    pub label: String,
    pub errors: Vec<u8>,
    pub output: Vec<u8>,
}

/// The running agents.
#[derive(Default)]
pub struct Runner {
    running: BTreeMap<i32, Running>,
    tokens: BTreeMap<u64, i32>,
    next_token: u64,
    surroundings: Vec<(&'static str, String)>,
    /// Addresses of the nodes themselves.
    nodes: Vec<(IpAddr, String)>,
    inherited: InheritedAgents,
}

impl Runner {
    /// Tokens from `first_token` on are used for the poller.
    pub fn new(
        first_token: u64,
        surroundings: Vec<(&'static str, String)>,
        nodes: Vec<(IpAddr, String)>,
    ) -> Self {
        let inherited = InheritedAgents::read(Path::new(inherited::DIRECTORY));
        Runner { next_token: first_token, surroundings, nodes, inherited, ..Runner::default() }
    }

    pub fn know_nodes(&mut self, nodes: Vec<(IpAddr, String)>) {
        self.nodes = nodes;
    }

    /// Whether each of these nodes has an address here.
    pub fn knows_all(&self, nodes: &[(NodeId, String)]) -> bool {
        nodes.iter().all(|(_, name)| self.nodes.iter().any(|(_, known)| known == name))
    }

    /// Starts an agent. Returns a result immediately if it cannot be started or needs no process.
    pub fn start(&mut self, poller: &Poller, call_id: i32, mut operation: Operation) -> Option<Finish> {
        if let Some(finish) = refusal::refused(&operation, &self.nodes) {
            return Some(finish);
        }
        // A stop is tried in any case: most agents need no password for it.
        if let Err(reason) = secrets::resolve(&mut operation, Path::new(secrets::DIRECTORY))
            && operation.task != Task::Stop
        {
            return Some(Finish::new(FinishStatus::Error, 2, reason.to_string()));
        }
        let earlier = self.inherited.of(&operation.resource);
        if earlier.is_none()
            && !prefers_packaged()
            && let Some((agent, parameters)) = instant(&operation)
        {
            let outcome = (agent.run)(&operation.task, &parameters);
            return Some(Finish::new(FinishStatus::Done, outcome.exit.0, outcome.reason));
        }
        let spawn = match command(&operation, &self.surroundings) {
            Ok(spawn) => spawn,
            Err(finish) => return Some(finish),
        };
        let spawn = match earlier {
            Some(left) => inherited::after(left, spawn),
            None => spawn,
        };
        let child = match spawn.start() {
            Ok(child) => child,
            Err(error) => return Some(not_started(&spawn.program, &error)),
        };
        self.inherited.begun(&operation, child.pid());
        let mut tokens = [0; 3];
        let fds = [Some(child.exit_fd()), child.stdout_fd(), child.stderr_fd()];
        for (token, fd) in tokens.iter_mut().zip(fds) {
            *token = self.next_token;
            self.next_token += 1;
            if let Some(fd) = fd
                && poller.add(fd, *token, Interest::READ).is_ok()
            {
                self.tokens.insert(*token, call_id);
            }
        }
        self.running.insert(call_id, Running { child, operation, tokens });
        None
    }

    pub fn owns(&self, token: u64) -> bool {
        self.tokens.contains_key(&token)
    }

    /// Handles activity of an agent; returns its result once it has exited.
    pub fn ready(&mut self, poller: &Poller, token: u64) -> Option<Ended> {
        let call_id = *self.tokens.get(&token)?;
        let entry = self.running.get_mut(&call_id)?;
        let exit = entry.child.try_wait().ok().flatten();
        let before = (entry.child.stdout_fd().is_some(), entry.child.stderr_fd().is_some());
        // The descriptors are closed at EOF, which also removes them from the poller.
        let ended = entry.child.read_output();
        for (index, gone) in [(1, before.0 && ended.0), (2, before.1 && ended.1)] {
            if gone {
                self.tokens.remove(&entry.tokens[index]);
            }
        }
        let exit = exit?;
        let mut entry = self.running.remove(&call_id)?;
        let _ = poller.remove(entry.child.exit_fd());
        for fd in [entry.child.stdout_fd(), entry.child.stderr_fd()].into_iter().flatten() {
            let _ = poller.remove(fd);
        }
        entry.child.read_output();
        for token in entry.tokens {
            self.tokens.remove(&token);
        }
        self.inherited.ended(&entry.operation);
        let Operation { resource, task: name, interval_ms, .. } = &entry.operation;
        Some(Ended {
            call_id,
            finish: finish(&entry.operation, exit, entry.child.stdout(), entry.child.stderr()),
            label: format!("{resource}_{name}_{interval_ms}[{}]", entry.child.pid()),
            errors: entry.child.stderr().to_vec(),
            output: entry.child.stdout().to_vec(),
        })
    }

    pub fn kill(&self, call_id: i32) {
        if let Some(entry) = self.running.get(&call_id) {
            let _ = entry.child.signal_group(SIGKILL);
        }
    }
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
    let Operation { agent, resource, parameters, task: name, .. } = operation;
    // The choice of the agent that supplies metadata must not depend on parameters, and `meta-data` has none.
    if *name == Task::MetaData {
        return None;
    }
    let found = own_agent(agent)?;
    let provider = agent.provider.as_deref().unwrap_or("heartbeat");
    let parameters = agents::Parameters::new(resource, parameters.iter().cloned()).of_provider(provider);
    ((found.is_instant)(name, &parameters) && found.handles(name, &parameters)).then_some((found, parameters))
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

fn finish(operation: &Operation, exit: ChildExit, stdout: &[u8], stderr: &[u8]) -> Finish {
    let rc = match exit {
        ChildExit::Code(code) => code,
        ChildExit::Signal(signal) => {
            let reason = format!("Resource agent interrupted by {} signal", sys::signal::description(signal));
            return Finish::new(FinishStatus::Error, 1, reason);
        }
    };
    let is_status = matches!(operation.task, Task::Monitor | Task::Status);
    let rc = match class(&operation.agent) {
        "lsb" => lsb_result(is_status, rc),
        _ => ocf_result(rc),
    };
    let mut finish = Finish::new(FinishStatus::Done, rc, exit_reason(stderr));
    if operation.task == Task::MetaData {
        finish.output = String::from_utf8_lossy(stdout).into_owned();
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
fn exit_reason(stderr: &[u8]) -> String {
    let text = String::from_utf8_lossy(stderr);
    let mut reasons = text.lines().rev().filter_map(|line| line.split_once(OCF_REASON));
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
