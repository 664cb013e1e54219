//! The state that all request handlers share.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use axum::extract::State;
use tokio::sync::{Mutex, watch};

use crate::api::tasks::Tasks;
use crate::auth::sessions::Sessions;
use crate::auth::tokens::Tokens;
use crate::http::certificate::TlsConfig;
use crate::log::Log;
use crate::monitoring::node_health::NodeHealth;
use crate::peers::clusters::OtherClusters;
use crate::peers::daemons::Watchdogs;
use crate::web_pages::jobs::Jobs;
use crate::web_pages::live_state::Latest;

/// The state that all requests share.
pub struct AppState {
    pub directory: PathBuf,
    pub tokens: Tokens,
    pub sessions: Sessions,
    pub state: watch::Sender<Latest>,
    /// The thread that updates the state while it has receivers. Unpark it after adding one.
    pub watcher: std::thread::Thread,
    pub port: u16,
    pub tasks: Tasks,
    pub health: Health,
    pub other_clusters: OtherClusters,
    pub watchdogs: Watchdogs,
    pub jobs: Jobs,
    pub tls: TlsConfig,
    pub log: Log,
}

pub type App = State<Arc<AppState>>;

/// The node's health, and when it was read.
#[derive(Default)]
pub struct Health(pub Mutex<Option<(Instant, NodeHealth)>>);
