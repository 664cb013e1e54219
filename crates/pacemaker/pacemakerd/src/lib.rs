//! The Pacemaker daemon: the core ([`pacemaker_core::Pacemaker`]) with its sockets, files and processes.
//!
//! The process `pacemakerd` is a small [`supervisor`]. Its child `pacemaker-controld` does all the work.
//!
//! Start with [`daemon::Daemon`]: one thread, one poller. Each input (a client request, a peer message, an agent exit, a
//! timer) is handled to completion, and then all of the core's outputs are performed (`outputs.rs`).

mod accounts;
mod addresses;
mod agent_clients;
mod alerts;
mod certificates;
mod cib_server;
mod cpg;
mod daemon;
mod debug;
mod endpoints;
mod events;
mod fence;
mod load;
mod log;
mod node;
mod outputs;
mod peer_ports;
mod reconnect;
mod recording;
mod remote_links;
pub mod remoted;
mod replay;
mod sbd;
mod scheduler_progress;
mod scheduler_thread;
mod scheduling;
mod settings;
mod short_timeouts;
mod signals;
mod store;
mod supervisor;
mod time_sync;
mod virtual_ips;

pub use certificates::expiring_certificates;
pub use cib_server::{AUTHENTICATE, authenticate_main};
pub use fence::standalone::main as fenced_main;
pub use replay::main as replay_main;
pub use runner::holder;
pub use supervisor::{SUPERVISED, run};
pub use time_sync::await_time_sync;

use std::rc::Rc;
use std::time::Duration;

use crate::store::cluster_files;
use crate::supervisor::heartbeat::{self, Beat, Heartbeat};
use crate::supervisor::recent_failures::RecentFailures;

/// Exit status that asks a service manager not to start us again.
const EXIT_FATAL: i32 = 100;
/// New files are not readable by other users.
const UMASK: u32 = 0o026;
/// The working directory, where core dumps go.
const CORE_DIRECTORY: &str = "/var/lib/pacemaker/cores";
/// How long startup waits for Corosync, and the polling interval.
const COROSYNC_WAIT: Duration = Duration::from_secs(30);
const COROSYNC_POLL: Duration = Duration::from_millis(20);

/// Runs the supervisor's child until it is told to shut down.
pub fn run_controller(verbose: bool) -> i32 {
    // Process lists would otherwise show the name of the program's file.
    let _ = rustix::thread::set_name(c"pacemaker-contr");
    sys::memory::release_large_blocks();

    let earlier = Beat::read(std::path::Path::new(heartbeat::FILE));
    let started = signals::Signals::new().map_err(std::io::Error::from).and_then(|signals| {
        let heartbeat = Heartbeat::start(std::path::Path::new(heartbeat::FILE))?;
        Ok((Rc::new(signals), Rc::new(heartbeat)))
    });
    let (signals, heartbeat) = match started {
        Ok(started) => started,
        Err(error) => {
            sys::errln!("pacemaker-controld: cannot start: {error}");
            return EXIT_FATAL;
        }
    };
    let status = connect_and_serve(verbose, &signals, &heartbeat, earlier);
    if status != daemon::EXIT_FAULT {
        heartbeat.end(status);
    }
    status
}

fn connect_and_serve(
    verbose: bool,
    signals: &Rc<signals::Signals>,
    heartbeat: &Rc<Heartbeat>,
    mut earlier: Option<Beat>,
) -> i32 {
    let mut start = std::time::Instant::now();
    let mut corosync_losses = RecentFailures::default();
    loop {
        let owes_restart = earlier.take().is_some_and(|beat| beat.owes_corosync_restart());
        match daemon::Daemon::connect(verbose, signals.clone(), heartbeat.clone()) {
            Ok(daemon) => match daemon.run(&mut corosync_losses) {
                // The saved state is restored, as after a crash of this daemon.
                reconnect::COROSYNC_IS_BACK => start = std::time::Instant::now(),
                status => {
                    if status == EXIT_FATAL {
                        stop_corosync();
                    }
                    return status;
                }
            },
            Err(daemon::StartError::Corosync(error)) if start.elapsed() < COROSYNC_WAIT => {
                // Both daemons have crashed. Without fencing, the other nodes would soon start this node's resources.
                if owes_restart {
                    reconnect::start_corosync();
                }
                if verbose {
                    sys::errln!("pacemakerd: waiting for corosync: {error}");
                }
                heartbeat.beat(None);
                std::thread::sleep(COROSYNC_POLL);
            }
            Err(error) => {
                sys::errln!("pacemakerd: {error}");
                return match error {
                    daemon::StartError::Corosync(_) => 69,
                    _ => EXIT_FATAL,
                };
            }
        }
    }
}

/// Sets what agents, and the services that they start, inherit under Pacemaker.
fn prepare_process() {
    rustix::process::umask(rustix::fs::Mode::from_raw_mode(UMASK));
    let directory = std::path::Path::new(CORE_DIRECTORY);
    let parent = directory.parent().map_or(Ok(()), |parent| cluster_files::directory(parent, 0o750));
    let entered = parent.and_then(|()| cluster_files::directory(directory, 0o750));
    if let Err(error) = entered.and_then(|()| std::env::set_current_dir(directory)) {
        sys::errln!("pacemakerd: cannot change to {CORE_DIRECTORY}: {error}");
    }
}

/// Checks that this node can read the key for remote nodes, unless it uses certificates.
///
/// # Errors
/// Why it cannot.
pub fn check_remote_key() -> Result<(), remote_transport::Failure> {
    settings::Settings::load().remote_security().check_key()
}

/// This daemon is exiting permanently and its resources must move. The other nodes wait for it as long as its Corosync is in
/// the ring.
fn stop_corosync() {
    let ended = corosync_client::Cfg::open()
        .and_then(|mut cfg| cfg.try_shutdown(corosync_client::ShutdownKind::Immediate));
    if let Err(error) = ended {
        sys::errln!("pacemakerd: cannot stop corosync although this node has left the cluster: {error}");
    }
}
