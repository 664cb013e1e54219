//! The process `pacemakerd`: starts `pacemaker-controld`, and restarts it when it crashes or hangs.
//!
//! The supervisor has no state of its own. If it dies, the controller continues, and the next supervisor adopts it.

use std::io;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use pacemaker_core::HandshakeEnd;
use runner::process::{Handle, OWN_PROGRAM, Process};
use rustix::process::Signal;
use sys::child::ChildExit;
use sys::poll::{Interest, Poller};

use crate::heartbeat::{self, Beat};
use crate::log::Log;
use crate::settings::Settings;
use crate::signals::Signals;
use crate::stand_in::StandIn;
use crate::{EXIT_FATAL, sbd};

/// The first argument of `pacemaker-controld` when the supervisor starts it.
pub const SUPERVISED: &str = "--supervised";
const NAME: &str = "pacemakerd";
/// The controller's name in process lists.
const CONTROLLER: &str = "/usr/lib/pacemaker/pacemaker-controld";
const LOCK_FILE: &str = "/run/relevo/pacemakerd";
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The controller is killed after this many checks without a heartbeat. Upstream takes about 30 s. Checks are counted rather
/// than time, so a stall of the whole host is not taken for a hang.
const MISSED_CHECKS_MAX: u32 = 25;
/// The supervisor gives up after this many crashes (as upstream), unless a controller has run for [`STABLE`] in between.
const CRASHES_MAX: u32 = 100;
const STABLE: Duration = Duration::from_secs(60);
/// How long an upstream DC is kept from noticing a crash, which is as long as a Relevo DC would wait.
const STAND_IN_WAIT: Duration = Duration::from_secs(20);
/// The first crashes are followed by an immediate restart, and later ones by a pause.
const IMMEDIATE_RESTARTS: u32 = 5;
const RESTART_PAUSE: Duration = Duration::from_millis(250);

/// Runs the supervisor until the controller has shut down, and returns the exit status.
pub fn run(verbose: bool) -> i32 {
    let signals = match Signals::new() {
        Ok(signals) => signals,
        Err(error) => {
            sys::errln!("{NAME}: cannot set up signal handling: {error}");
            return EXIT_FATAL;
        }
    };
    let _lock = match heartbeat::lock(Path::new(LOCK_FILE)) {
        Ok(lock) => lock,
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
            sys::errln!("{NAME}: Pacemaker is already active; see: systemctl status pacemaker");
            return EXIT_FATAL;
        }
        Err(error) => {
            sys::errln!("{NAME}: cannot open {LOCK_FILE}: {error}. Pacemaker must run as root");
            return EXIT_FATAL;
        }
    };
    crate::prepare_process();
    let running = running_controller();
    if running.is_none() {
        match sbd::await_start(&signals) {
            Ok(HandshakeEnd::Done) => {}
            Ok(HandshakeEnd::Cancelled) => return 0,
            Err(error) => {
                sys::errln!("{NAME}: {error}");
                return EXIT_FATAL;
            }
        }
    }
    let settings = Arc::new(Settings::load());
    let log = Log::start(settings.clone(), &crate::node::host_name(), verbose);
    log.notice(NAME, &format!("Starting Pacemaker {}", base::PACEMAKER_VERSION));
    let mut supervisor =
        Supervisor { settings, log, signals, verbose, wants_shutdown: false, stand_in: None };
    let status = supervisor.supervise(running).unwrap_or_else(|error| {
        supervisor.log.error(NAME, &format!("Cannot supervise pacemaker-controld: {error}"));
        base::ExitCode::OSERR.0
    });
    supervisor.log.settle();
    status
}

/// A controller process.
struct Controller {
    process: Process,
    handle: Handle,
}

impl Controller {
    /// Its last heartbeat, once it has written one.
    fn beat(&self) -> Option<Beat> {
        Beat::read(Path::new(heartbeat::FILE)).filter(|beat| beat.process == self.process)
    }
}

/// The controller that an earlier supervisor has started, if it still runs.
fn running_controller() -> Option<Controller> {
    let process = Beat::read(Path::new(heartbeat::FILE))?.process;
    Some(Controller { process, handle: process.open().filter(|handle| !handle.has_exited())? })
}

struct Supervisor {
    settings: Arc<Settings>,
    log: Log,
    signals: Signals,
    verbose: bool,
    wants_shutdown: bool,
    stand_in: Option<StandIn>,
}

impl Supervisor {
    fn supervise(&mut self, mut running: Option<Controller>) -> io::Result<i32> {
        let mut crashes = 0;
        loop {
            let controller = match running.take() {
                Some(controller) => {
                    let text =
                        format!("Tracking existing pacemaker-controld process {}", controller.process.pid);
                    self.log.notice(NAME, &text);
                    controller.handle.signal(crate::signals::ADOPTED);
                    controller
                }
                None => self.start()?,
            };
            let since = Instant::now();
            self.watch(&controller)?;
            let exit = controller.handle.reap();
            if let Some(status) = controller.beat().and_then(|beat| beat.exit) {
                return Ok(status);
            }
            // An earlier supervisor's controller may have been slow to start, and have taken the lock from this one's.
            running = running_controller();
            if running.is_some() {
                continue;
            }
            self.log_crash(controller.process.pid, exit);
            if self.settings.is_on("fail_fast") {
                self.settings.fail_fast(&self.log);
            }
            crashes = if since.elapsed() < STABLE { crashes + 1 } else { 1 };
            if crashes > CRASHES_MAX {
                let text = format!(
                    "pacemaker-controld has failed {CRASHES_MAX} times: giving up. Resources keep running without \
                     being monitored. Correct the cause, then run: pcs cluster start"
                );
                self.log.error(NAME, &text);
                return Ok(EXIT_FATAL);
            }
            if crashes > IMMEDIATE_RESTARTS {
                // An upstream DC must not go on taking this node for a healthy one.
                self.stand_in = None;
                std::thread::sleep(RESTART_PAUSE);
            }
            self.log.notice(NAME, "Respawning pacemaker-controld subdaemon after unexpected exit");
        }
    }

    /// The child inherits the blocked signals, so one that is sent before it has set up its own handling is not lost.
    fn start(&self) -> io::Result<Controller> {
        let mut command = Command::new(OWN_PROGRAM);
        command.arg0(CONTROLLER).arg(SUPERVISED).args(self.verbose.then_some("--verbose"));
        let pid = command.spawn()?.id().cast_signed();
        let process = Process::of(pid).ok_or(io::ErrorKind::NotFound)?;
        let handle = process.open().ok_or(io::ErrorKind::NotFound)?;
        if self.wants_shutdown {
            handle.signal(Signal::TERM);
        }
        Ok(Controller { process, handle })
    }

    /// Returns when the controller has exited.
    fn watch(&mut self, controller: &Controller) -> io::Result<()> {
        let poller = Poller::new()?;
        poller.add(&self.signals, 0, Interest::READ)?;
        poller.add(&controller.handle, 1, Interest::READ)?;
        let (mut ready, mut next_check) = (Vec::new(), Instant::now() + CHECK_INTERVAL);
        let (since, mut last_ms, mut missed) = (Instant::now(), None, 0);
        while !controller.handle.has_exited() {
            poller.wait(&mut ready, Some(next_check.saturating_duration_since(Instant::now())))?;
            while self.signals.next_shutdown().is_some() {
                self.wants_shutdown = true;
                controller.handle.signal(Signal::TERM);
            }
            if Instant::now() < next_check {
                continue;
            }
            next_check = Instant::now() + CHECK_INTERVAL;
            let beat = controller.beat();
            let is_exiting = beat.is_some_and(|beat| beat.exit.is_some());
            let at_ms = beat.map(|beat| beat.at_ms);
            missed =
                if is_exiting || std::mem::replace(&mut last_ms, at_ms) != at_ms { 0 } else { missed + 1 };
            if missed == MISSED_CHECKS_MAX {
                let pid = controller.process.pid;
                self.log.error(
                    NAME,
                    &format!("pacemaker-controld[{pid}] is unresponsive for {missed} s: killing it"),
                );
                controller.handle.signal(Signal::KILL);
            }
            let needs_stand_in =
                match beat.and_then(|beat| beat.serving).and_then(|serving| serving.has_upstream_dc) {
                    _ if is_exiting || missed > MISSED_CHECKS_MAX => false,
                    Some(has_upstream_dc) => has_upstream_dc,
                    // A controller that has just been restarted does not know the DC yet.
                    None => self.stand_in.is_some() && since.elapsed() < STAND_IN_WAIT,
                };
            self.follow_dc(needs_stand_in);
        }
        Ok(())
    }

    fn follow_dc(&mut self, needs_stand_in: bool) {
        self.stand_in.take_if(|stand_in| !needs_stand_in || stand_in.has_ended());
        if needs_stand_in && self.stand_in.is_none() {
            // If this fails, the next check tries again.
            self.stand_in = StandIn::join().ok();
        }
    }

    fn log_crash(&self, pid: i32, exit: Option<ChildExit>) {
        let how = match exit {
            Some(ChildExit::Signal(signal)) => {
                format!("terminated with signal {signal} ({})", sys::signal::description(signal))
            }
            Some(ChildExit::Code(code)) => format!("exited with status {code}"),
            None => "terminated".to_string(),
        };
        self.log.error(NAME, &format!("pacemaker-controld[{pid}] {how}"));
    }
}
