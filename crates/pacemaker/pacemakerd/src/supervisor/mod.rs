//! The process `pacemakerd`: starts `pacemaker-controld`, and restarts it when it crashes or hangs.
//!
//! The supervisor has no state of its own. If it dies, the controller continues, and the next supervisor adopts it.

pub mod heartbeat;
pub mod recent_failures;
mod stand_in;

use std::io;
use std::ops::ControlFlow;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use pacemaker_core::HandshakeEnd;
use runner::process::{Handle, OWN_PROGRAM, Process};
use rustix::process::Signal;
use sys::child::ChildExit;
use sys::poll::{Interest, Poller, wait_one};

use crate::log::Log;
use crate::reconnect::EXIT_AWAIT_COROSYNC;
use crate::settings::Settings;
use crate::signals::Signals;
use crate::supervisor::heartbeat::Beat;
use crate::supervisor::recent_failures::{RecentFailures, WINDOW_MINUTES};
use crate::supervisor::stand_in::StandIn;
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
/// The supervisor gives up when there are more crashes than this within [`WINDOW_MINUTES`], or more hangs.
const CRASHES_MAX: usize = 100;
const HANGS_MAX: usize = 5;
/// How long an upstream DC is kept from noticing a crash, which is as long as a Relevo DC would wait.
const STAND_IN_WAIT: Duration = Duration::from_secs(20);
/// The first crashes are followed by an immediate restart, and later ones by a pause.
const IMMEDIATE_RESTARTS: usize = 5;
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
    if running.is_none()
        && let ControlFlow::Break(status) = await_sbd(&signals)
    {
        return status;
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

/// Waits until sbd allows a start. Breaks with the exit status if Pacemaker must not start.
fn await_sbd(signals: &Signals) -> ControlFlow<i32> {
    match sbd::await_start(signals) {
        Ok(HandshakeEnd::Done) => ControlFlow::Continue(()),
        Ok(HandshakeEnd::Cancelled) => ControlFlow::Break(0),
        Err(error) => {
            sys::errln!("{NAME}: {error}");
            ControlFlow::Break(EXIT_FATAL)
        }
    }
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

/// Counts the checks since a controller's last heartbeat.
#[derive(Default)]
struct Pulse {
    last_ms: Option<u64>,
    missed: u32,
}

impl Pulse {
    fn check(&mut self, beat: Option<Beat>) {
        let at_ms = beat.map(|beat| beat.at_ms);
        // An exiting controller waits for sbd without beating. If it were killed, sbd would reset the host.
        let is_exiting = beat.is_some_and(|beat| beat.exit.is_some());
        if is_exiting || at_ms != self.last_ms {
            self.missed = 0;
        } else {
            self.missed += 1;
        }
        self.last_ms = at_ms;
    }

    fn is_hung(&self) -> bool {
        self.missed >= MISSED_CHECKS_MAX
    }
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
        let mut crashes = RecentFailures::default();
        let mut hangs = RecentFailures::default();
        // If the controller of an unfinished shutdown has crashed too, the DC completes that shutdown with its successor.
        let mut inherits_shutdown = Beat::read(Path::new(heartbeat::FILE))
            .is_some_and(|beat| beat.is_stopping && beat.exit.is_none());
        loop {
            // A shutdown that was requested before this supervisor's start must not cancel that start.
            let was_stopping =
                running.as_ref().and_then(Controller::beat).is_some_and(|beat| beat.is_stopping);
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

            let pulse = self.watch(&controller)?;
            let exit = controller.handle.reap();
            if let Some(Beat { exit: Some(EXIT_AWAIT_COROSYNC), is_stopping, .. }) = controller.beat() {
                if is_stopping || self.wants_shutdown || !self.await_corosync()? {
                    return Ok(EXIT_FATAL);
                }
                continue;
            }
            if let Some(Beat { exit: Some(status), is_dismissed, .. }) = controller.beat() {
                let is_earlier_shutdown = was_stopping || (inherits_shutdown && is_dismissed);
                if !is_earlier_shutdown || status != 0 || self.wants_shutdown {
                    return Ok(status);
                }

                inherits_shutdown = false;
                self.log.notice(NAME, "The earlier shutdown is complete: starting pacemaker-controld again");
                self.stand_in = None;
                match await_sbd(&self.signals) {
                    ControlFlow::Continue(()) => continue,
                    ControlFlow::Break(status) => return Ok(status),
                }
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

            let now_ms = sys::clock::monotonic_ms();
            let crash_count = crashes.note(now_ms);
            // A controller that hangs before it serves, as on a stalled disk, holds up no other node and may yet start.
            let was_serving = controller.beat().is_some_and(|beat| beat.serving.is_some());
            let hang_count = if pulse.is_hung() && was_serving { hangs.note(now_ms) } else { 0 };
            if crash_count > CRASHES_MAX || hang_count > HANGS_MAX {
                let text = format!(
                    "pacemaker-controld has failed {crash_count} times within {WINDOW_MINUTES} minutes: giving up. \
                     Resources keep running without being monitored. Correct the cause, then run: pcs cluster start"
                );
                self.log.error(NAME, &text);
                return Ok(EXIT_FATAL);
            }
            if crash_count > IMMEDIATE_RESTARTS || hang_count > 1 {
                // An upstream DC must not go on taking this node for a healthy one.
                self.stand_in = None;
                std::thread::sleep(RESTART_PAUSE);
            }
            self.log.notice(NAME, "Respawning pacemaker-controld subdaemon after unexpected exit");
        }
    }

    /// Waits until Corosync runs again; returns false if a shutdown is requested first. If this process exited instead, the
    /// service manager would restart it, and Corosync with it.
    fn await_corosync(&self) -> io::Result<bool> {
        self.log.notice(NAME, "Waiting until Corosync is started again");
        loop {
            wait_one(&self.signals, Interest::READ, Some(CHECK_INTERVAL))?;
            if self.signals.next_shutdown().is_some() {
                return Ok(false);
            }
            if corosync_client::Cpg::open().is_ok() {
                return Ok(true);
            }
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
    fn watch(&mut self, controller: &Controller) -> io::Result<Pulse> {
        let poller = Poller::new()?;
        poller.add(&self.signals, 0, Interest::READ)?;
        poller.add(&controller.handle, 1, Interest::READ)?;

        let since = Instant::now();
        let mut next_check = since + CHECK_INTERVAL;
        let mut pulse = Pulse::default();
        let mut ready = Vec::new();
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
            pulse.check(beat);
            if pulse.missed == MISSED_CHECKS_MAX {
                let pid = controller.process.pid;
                let text = format!(
                    "pacemaker-controld[{pid}] is unresponsive for {MISSED_CHECKS_MAX} s: killing it"
                );
                self.log.error(NAME, &text);
                controller.handle.signal(Signal::KILL);
            }

            // A controller that outlives the signal is stuck in the kernel, and no other can take its place.
            let is_stuck = pulse.missed > MISSED_CHECKS_MAX;
            self.follow_dc(!is_stuck && self.needs_stand_in(beat, since.elapsed()));
        }
        Ok(pulse)
    }

    /// Whether a crash of a controller that has run for `age` is to be hidden from an upstream DC.
    fn needs_stand_in(&self, beat: Option<Beat>, age: Duration) -> bool {
        // The DC must notice a node that leaves, or that would return without knowing what runs on it.
        if beat.is_some_and(|beat| beat.exit.is_some() || !beat.has_saved_state()) {
            return false;
        }
        match beat.and_then(|beat| beat.serving?.has_upstream_dc) {
            Some(has_upstream_dc) => has_upstream_dc,
            // A controller that has just been restarted does not know the DC yet.
            None => self.stand_in.is_some() && age < STAND_IN_WAIT,
        }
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
