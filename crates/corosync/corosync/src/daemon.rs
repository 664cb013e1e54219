//! The event loop: one thread that moves packets, messages and requests between the cores.

mod background;
mod buffers;
mod dlm_order;
mod run;
mod start;
mod statistics;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender};

use corosync_core::{Client, Map};
use sys::{EventFd, Poller, SignalFd};
use totem::Instant;

use crate::ipc::Servers;
use crate::log::Logger;
use crate::settings::Settings;
use crate::state_writer::StateWriter;
use crate::stats::{Counters, ScheduleMisses};
use crate::transport::Transport;

pub use background::{
    PID_FILE, announce_ready, announce_service, background, is_background, withdraw_service,
};
pub use start::{Options, StartError, check, check_content, missing_address, read_config, start};

/// Why the daemon exits. The values are upstream's exit statuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// On request, by a signal or by a client.
    Normal = 0,
    /// The section `logging` is invalid.
    Logging = 7,
    /// Another part of the configuration is invalid.
    Config = 8,
    /// Another node killed this one, or the configuration does not allow it to continue.
    Fatal = 255,
    /// There is no state directory.
    StateDir = 16,
    /// The ring sequence could not be stored.
    StoreRingId = 21,
}

/// A reloaded configuration.
#[derive(Debug)]
struct NewConfig {
    map: Map,
    settings: Settings,
    tolerated: Vec<crate::conf::ConfError>,
    /// Why a daemon could not start with it, although the running one can continue.
    obstacle: Option<String>,
}

/// The new configuration, or why it cannot be used.
type Reloaded = Result<NewConfig, StartError>;

/// Rereading the configuration may block on a disk or a name server, so it runs in its own thread.
#[derive(Debug)]
struct Reloader {
    wake: Arc<EventFd>,
    sender: SyncSender<Reloaded>,
    receiver: Receiver<Reloaded>,
}

/// The running daemon.
pub struct Daemon {
    options: Options,
    settings: Settings,
    state: StateWriter,
    logger: Logger,
    poller: Poller,
    signals: SignalFd,
    node: corosync_core::Node,
    transport: Transport,
    servers: Servers,
    reloader: Reloader,
    /// CPG clients are served when the token arrives, and their requests do not wake the loop.
    cpg_waits_for_token: bool,
    /// When the statistics were last filled.
    stats_at: Instant,
    counters: Counters,
    misses: ScheduleMisses,
    /// Names of the clients' processes.
    clients: BTreeMap<Client, String>,
    buffers: buffers::Buffers,
    held_events: dlm_order::HeldEvents,
    leaving_since: Option<Instant>,
    exit: Option<Exit>,
    config_file: PathBuf,
}

impl std::fmt::Debug for Daemon {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Daemon").field("nodeid", &self.settings.nodeid).finish_non_exhaustive()
    }
}

/// The current time. All steps of one loop iteration use the same value.
fn now() -> Instant {
    Instant(sys::clock::monotonic_ns())
}
