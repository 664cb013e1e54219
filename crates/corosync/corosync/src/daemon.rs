//! The event loop: one thread that moves packets, messages and requests between the cores.

mod background;
mod buffers;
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
use crate::state_dir::StateDir;
use crate::stats::{Counters, Misses};
use crate::transport::Transport;

pub use background::{announce_ready, announce_service, background, is_background, withdraw_service};
pub use start::{Options, StartError, check, missing_address, read_config, start};

/// Why the daemon ends, as the exit status of the reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// Asked to, by signal or by a client.
    Normal = 0,
    /// The section `logging` is wrong.
    Logging = 7,
    /// The configuration cannot be used otherwise.
    Config = 8,
    /// Another node ordered it, or the configuration forbids to go on.
    Fatal = 255,
    /// There is no state directory.
    StateDir = 16,
    /// The ring sequence could not be stored.
    StoreRingId = 21,
}

/// A configuration that was read again.
#[derive(Debug)]
struct NewConfig {
    map: Map,
    settings: Settings,
    /// Why no daemon would start with it, though this one can go on.
    obstacle: Option<String>,
}

/// The new configuration, or why it cannot be used.
type Reread = Result<NewConfig, StartError>;

/// Reading the configuration again may wait for a disk or a name server, so it has a thread of its own.
#[derive(Debug)]
struct Reloader {
    wake: Arc<EventFd>,
    sender: SyncSender<Reread>,
    receiver: Receiver<Reread>,
}

/// Everything that runs.
pub struct Daemon {
    options: Options,
    settings: Settings,
    state: StateDir,
    logger: Logger,
    poller: Poller,
    signals: SignalFd,
    node: corosync_core::Node,
    transport: Transport,
    servers: Servers,
    reloader: Reloader,
    /// Clients of cpg are served when the token comes: their requests wake nobody.
    cpg_waits_for_token: bool,
    /// When the statistics were last filled.
    stats_at: Instant,
    counters: Counters,
    misses: Misses,
    /// Names of the clients' processes.
    clients: BTreeMap<Client, String>,
    buffers: buffers::Buffers,
    leaving_since: Option<Instant>,
    exit: Option<Exit>,
    config_file: PathBuf,
}

impl std::fmt::Debug for Daemon {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Daemon").field("nodeid", &self.settings.nodeid).finish_non_exhaustive()
    }
}

/// The time that everything in one turn of the loop sees.
fn now() -> Instant {
    Instant(sys::clock::monotonic_ns())
}
