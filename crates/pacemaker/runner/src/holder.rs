//! The holder: a process between the daemon and an agent that changes a resource.
//!
//! Only a parent learns an exit status, and an agent that writes to a closed pipe is killed. So the holder is the agent's
//! parent and reads its output, and the agent is not affected by anything that happens to the daemon. The holder prints the
//! result for the daemon that started it, and saves it for a later one.
//!
//! An agent that the daemon could not record ends with the daemon. Otherwise it could complete a start after a probe has found
//! the resource stopped, and the resource would run on two nodes.

use std::ffi::OsString;
use std::io::Write;
use std::path::PathBuf;

use rustix::process::Signal;
use sys::child::{Child, ChildExit, Spawn};
use sys::poll::{Interest, Poller};
use sys::signal::{SIGHUP, SIGINT, SIGKILL, SIGTERM, SignalFd};

use crate::process::{Handle, OWN_PROGRAM, Process};
use crate::records::Record;
use crate::{AgentExit, not_started};

/// The subcommand of the program that runs [`main`].
pub const COMMAND: &str = "hold-agent";
/// Asks a holder to kill its agent. It is not a signal that people or service managers send.
const KILL_REQUEST: Signal = Signal::ALARM;
/// Maximum size of a result: both streams of an agent, with every byte escaped.
const RESULT_LIMIT_BYTES: usize = 1 << 20;
/// The poller token of the pipe to the daemon, which reports an error when the daemon has closed it.
const TOKEN_DAEMON: u64 = 1;

/// The command that runs an agent under a holder.
pub(crate) fn around(mut agent: Spawn, record: &Record) -> Spawn {
    let program = std::mem::replace(&mut agent.program, OWN_PROGRAM.into());
    let limit = std::mem::replace(&mut agent.output_limit_bytes, RESULT_LIMIT_BYTES);
    let before = [COMMAND.into(), record.stem.clone().into(), limit.to_string().into(), program.into()];
    agent.args.splice(0..0, before);
    agent
}

/// Makes a holder kill its agent. The holder exits when the agent has.
pub(crate) fn kill_agent(holder: &Handle) {
    holder.signal(KILL_REQUEST);
    holder.signal(Signal::CONT);
}

/// The holder's entry point: `hold-agent RECORD OUTPUT_LIMIT PROGRAM [ARGUMENT…]`.
pub fn main(arguments: Vec<OsString>) -> i32 {
    let signals = SignalFd::new(&[KILL_REQUEST.as_raw(), SIGTERM, SIGINT, SIGHUP]);
    let mut arguments = arguments.into_iter();
    let (stem, limit, program) = (arguments.next(), arguments.next(), arguments.next());
    let limit = limit.and_then(|limit| limit.to_str()?.parse().ok());
    let (Some(stem), Some(output_limit_bytes), Some(program)) = (stem, limit, program) else {
        sys::errln!("{COMMAND}: this command is internal to Pacemaker");
        return base::ExitCode::USAGE.0;
    };
    // Only the name in process lists depends on it.
    let _ = rustix::thread::set_name(c"relevo-holder");
    let record = Record { stem: PathBuf::from(stem) };
    let spawn = Spawn { args: arguments.collect(), output_limit_bytes, ..Spawn::new(program) };
    let exit = hold(&spawn, &record, signals)
        .unwrap_or_else(|error| AgentExit::without_agent(not_started(&spawn.program, &error)));
    // Each way may fail: /run can be full, and the daemon can be gone.
    let _ = record.write_exit(&exit);
    let _ = std::io::stdout().write_all(&serde_json::to_vec(&exit).unwrap_or_default());
    let _ = std::io::stdout().flush();
    0
}

fn hold(spawn: &Spawn, record: &Record, signals: sys::Result<SignalFd>) -> std::io::Result<AgentExit> {
    let (signals, poller) = (signals?, Poller::new()?);
    poller.add(&signals, 0, Interest::READ)?;
    let mut agent = spawn.launch()?;
    if let Some(process) = Process::of(agent.pid()) {
        // It is needed only if the holder is killed.
        let _ = record.write_agent(process);
    }
    let exit = wait(&mut agent, record, &poller, &signals).unwrap_or_else(|_| {
        let _ = agent.signal_group(SIGKILL);
        ChildExit::Signal(SIGKILL)
    });
    if let Some(error) = agent.take_launch_error() {
        return Err(error);
    }
    agent.read_output();
    Ok(AgentExit::of(agent.pid(), exit, agent.stdout(), agent.stderr()))
}

fn wait(agent: &mut Child, record: &Record, poller: &Poller, signals: &SignalFd) -> sys::Result<ChildExit> {
    for fd in [Some(agent.exit_fd()), agent.stdout_fd(), agent.stderr_fd()].into_iter().flatten() {
        poller.add(fd, 0, Interest::READ)?;
    }
    poller.add(std::io::stdout(), TOKEN_DAEMON, Interest::READ)?;

    let mut ready = Vec::new();
    loop {
        poller.wait(&mut ready, None)?;
        if ready.iter().any(|event| event.token == TOKEN_DAEMON) {
            poller.remove(std::io::stdout())?;
            if record.call().is_none() {
                agent.signal_group(SIGKILL)?;
            }
        }
        while let Some(signal) = signals.next_signal() {
            if signal == KILL_REQUEST.as_raw() {
                agent.signal_group(SIGKILL)?;
            }
        }
        agent.read_output();
        if let Some(exit) = agent.try_wait()? {
            return Ok(exit);
        }
    }
}
