//! Runs fence agents as processes. Options go to standard input, one per line, and the exit status is the result.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use agents::catalog::{AgentDirs, ResolveError};
use agents::glue;
use base::FenceAction;
use fencer::{End, Ended, Run};
use runner::records::Record;
use runner::secrets;
use sys::background::{JobEnd, Jobs};
use sys::child::{Child, ChildExit, Spawn};
use sys::poll::{Interest, Poller};

/// Maximum bytes kept of each output stream. Some agents have long metadata.
const OUTPUT_LIMIT_BYTES: usize = 1 << 20;
const SIGKILL: i32 = 9;
/// Poller tokens of fence agents begin here.
pub const TOKEN: u64 = 1 << 40;

#[derive(Debug)]
struct Running {
    child: Child,
    program: PathBuf,
    tokens: [u64; 3],
    record: Option<Record>,
}

/// An agent that is ready to be started.
#[derive(Debug)]
struct Prepared {
    spawn: Spawn,
    /// The action is `on`, which does no harm if it completes after a crash.
    is_unfencing: bool,
}

/// The running fence agents.
#[derive(Debug)]
pub struct Agents {
    /// Finding a plugin and reading secrets may hang on a mount. The run then times out, and another device or node is tried.
    commands: Jobs<u64, Result<Prepared, End>>,
    running: BTreeMap<u64, Running>,
    tokens: BTreeMap<u64, u64>,
    next_token: u64,
    surroundings: Vec<(&'static str, String)>,
    records: Option<PathBuf>,
}

impl Agents {
    pub fn new(poller: &Poller, surroundings: Vec<(&'static str, String)>) -> sys::Result<Agents> {
        Ok(Agents {
            commands: Jobs::new(poller, TOKEN)?,
            running: BTreeMap::new(),
            tokens: BTreeMap::new(),
            next_token: TOKEN + 1,
            surroundings,
            records: None,
        })
    }

    /// Records agents in this directory, so that the next daemon kills them. That daemon does not know their operations
    /// or timeouts, so an agent could otherwise power off a node that has rejoined and runs resources again.
    pub fn record_in(&mut self, directory: PathBuf) {
        self.records = Some(directory);
    }

    /// Starts an agent; returns a result immediately if that is impossible.
    pub fn start(&mut self, order: Run) -> Option<Ended> {
        let surroundings = self.surroundings.clone();
        let error = self.commands.start(order.run, move || command(&order, &surroundings)).err()?;
        Some(without_process(End::NotStarted(error.to_string())))
    }

    /// Handles a token of the poller; returns the runs that have ended.
    pub fn ready(&mut self, poller: &Poller, token: u64) -> Vec<(u64, Ended)> {
        if token != TOKEN {
            return Vec::from_iter(self.process_ready(poller, token));
        }

        let mut ended = Vec::new();
        for (run, end) in self.commands.take() {
            let launched = match end {
                JobEnd::Done(agent) => agent.and_then(|agent| self.launch(poller, run, agent)),
                JobEnd::Cancelled => Err(End::Signal(SIGKILL)),
            };
            if let Err(end) = launched {
                ended.push((run, without_process(end)));
            }
        }
        ended
    }

    fn launch(&mut self, poller: &Poller, run: u64, agent: Prepared) -> Result<(), End> {
        let Prepared { spawn, is_unfencing } = agent;
        let child = spawn.launch().map_err(|error| not_started(&spawn.program, &error))?;

        // If /run is full, the agent runs all the same, because recovery depends on it.
        let directory = self.records.as_ref().filter(|_| !is_unfencing);
        let record = directory.and_then(|directory| Record::of_fence_agent(directory, child.pid()).ok());

        let mut tokens = [0; 3];
        let fds = [Some(child.exit_fd()), child.stdout_fd(), child.stderr_fd()];
        for (token, fd) in tokens.iter_mut().zip(fds) {
            *token = self.next_token;
            self.next_token += 1;
            if let Some(fd) = fd
                && poller.add(fd, *token, Interest::READ).is_ok()
            {
                self.tokens.insert(*token, run);
            }
        }
        self.running.insert(run, Running { child, program: spawn.program, tokens, record });
        Ok(())
    }

    fn process_ready(&mut self, poller: &Poller, token: u64) -> Option<(u64, Ended)> {
        let run = *self.tokens.get(&token)?;
        let entry = self.running.get_mut(&run)?;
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
        let mut entry = self.running.remove(&run)?;
        if let Some(record) = &entry.record {
            record.remove();
        }

        let _ = poller.remove(entry.child.exit_fd());
        entry.child.read_output();
        for fd in [entry.child.stdout_fd(), entry.child.stderr_fd()].into_iter().flatten() {
            let _ = poller.remove(fd);
        }
        for token in entry.tokens {
            self.tokens.remove(&token);
        }

        if let Some(error) = entry.child.take_launch_error() {
            return Some((run, without_process(not_started(&entry.program, &error))));
        }
        let end = match exit {
            ChildExit::Code(code) => End::Exited(code),
            ChildExit::Signal(signal) => End::Signal(signal),
        };
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let (output, errors) = (text(entry.child.stdout()), text(entry.child.stderr()));
        Some((run, Ended { end, pid: entry.child.pid(), output, errors }))
    }

    pub fn kill(&mut self, run: u64) {
        self.signal(run, SIGKILL);
    }

    /// Most agents are Python programs, which run their exit handlers after `SIGINT`, but not after `SIGTERM`.
    pub fn interrupt(&mut self, run: u64) {
        self.signal(run, sys::signal::SIGINT);
    }

    fn signal(&mut self, run: u64, signal: i32) {
        self.commands.cancel(run);
        if let Some(entry) = self.running.get(&run) {
            let _ = entry.child.signal_group(signal);
        }
    }
}

fn command(order: &Run, surroundings: &[(&'static str, String)]) -> Result<Prepared, End> {
    let (mut program, mut input) = (order.agent.as_str(), order.input.clone());
    if glue::is_plugin(program) {
        input.push((glue::OPTION.into(), program.into()));
        program = glue::AGENT;
    }
    let program = AgentDirs::default().fence_agent(program).map_err(|error| match error {
        ResolveError::NotInstalled(path) => not_started(&path, &ErrorKind::NotFound.into()),
        other => End::NotInstalled(other.to_string()),
    })?;

    if let Some(device) = &order.device {
        secrets::resolve_for(device, &mut input, Path::new(secrets::DIRECTORY))
            .map_err(|error| End::NoSecrets(error.to_string()))?;
    }
    let lines: String = input.iter().map(|(name, value)| format!("{name}={value}\n")).collect();
    let mut spawn = Spawn::new(program).without_env("NOTIFY_SOCKET");
    for (name, value) in surroundings {
        spawn = spawn.env(*name, value);
    }
    spawn.stdin = Some(lines.into_bytes());
    spawn.output_limit_bytes = OUTPUT_LIMIT_BYTES;
    Ok(Prepared { spawn, is_unfencing: FenceAction::parse(&order.action) == Some(FenceAction::On) })
}

fn not_started(program: &Path, error: &std::io::Error) -> End {
    let program = program.display();
    match error.kind() {
        ErrorKind::NotFound => {
            End::NotInstalled(format!("{program} is not installed: apt install fence-agents"))
        }
        _ => End::NotStarted(format!("{program}: {error}")),
    }
}

fn without_process(end: End) -> Ended {
    Ended { end, pid: 0, output: String::new(), errors: String::new() }
}
