//! The live state of the cluster for the web UI. While a page is open, a thread subscribes to CIB changes and rereads the
//! state after each.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::thread;
use std::thread::Thread;
use std::time::{Duration, Instant};

use base::ExitCode;
use pacemaker_client::{Cib, Error};
use snapshot::live::Facts;
use snapshot::{Snapshot, live};
use tokio::sync::watch;
use web::{ClusterState, Language, Rights, Running, Stopped, View, Viewer};
use xml::Document;

use crate::auth::access::SUPERUSER;

/// The client name of the connection.
const CLIENT: &str = "pcsd";
/// Changes come in bursts. Those within this time are shown together.
const DEBOUNCE: Duration = Duration::from_millis(40);
/// How often the connection is checked, and the links and fencing history are polled.
const TICK: Duration = Duration::from_secs(1);
/// How long it is cached whether the cluster starts at boot.
const BOOT_CACHE_TIME: Duration = Duration::from_secs(5);
/// The pause before retrying a cluster that is not running, and between checks for receivers.
const PAUSE: Duration = Duration::from_millis(500);
/// The maximum number of rendered views cached per state.
const VIEWS_MAX: usize = 200;

/// One state of the cluster, with the views rendered from it.
pub struct Observed {
    pub scene: ClusterState,
    /// The name of this node.
    pub here: String,
    views: Mutex<HashMap<Key, Arc<str>>>,
}

/// The view, user, language and permissions for which HTML was rendered.
type Key = (View, String, Language, Rights);

/// The latest state, and when the cluster last confirmed it.
#[derive(Clone)]
pub struct Latest {
    pub shown: Arc<Observed>,
    pub at: Instant,
}

impl Latest {
    /// The state before the first read.
    pub fn nothing() -> Latest {
        Latest { shown: Arc::new(Observed::new(ClusterState::New, String::new())), at: Instant::now() }
    }
}

impl Observed {
    fn new(scene: ClusterState, here: String) -> Observed {
        Observed { scene, here, views: Mutex::default() }
    }

    /// Renders a view, or returns it from the cache.
    pub fn view(&self, view: &View, viewer: &Viewer, make: impl FnOnce() -> String) -> Arc<str> {
        let key = (view.clone(), viewer.user.clone(), viewer.language, viewer.rights);
        let known = self.views.lock().ok().and_then(|views| views.get(&key).cloned());
        known.unwrap_or_else(|| {
            let made: Arc<str> = make().into();
            if let Some(mut views) = self.views.lock().ok().filter(|views| views.len() < VIEWS_MAX) {
                views.insert(key, made.clone());
            }
            made
        })
    }

    /// Whether ACLs restrict what this user may see.
    pub fn is_restricted(&self, user: &str) -> bool {
        matches!(&self.scene, ClusterState::Running(running) if running.snapshot.access.is_enabled && user != SUPERUSER)
    }
}

fn shown(cib: Document, facts: Facts) -> Observed {
    let cib = Arc::new(cib);
    match Snapshot::new(&cib, &facts.outside()) {
        Ok(snapshot) => Observed::new(ClusterState::Running(Arc::new(Running { snapshot, cib })), facts.here),
        Err(error) => stopped(Some(facts), error.to_string(), false),
    }
}

fn stopped(facts: Option<Facts>, reason: String, is_hidden: bool) -> Observed {
    match facts {
        Some(Facts { cluster_name, nodes, here, .. }) => {
            Observed::new(ClusterState::Stopped(Stopped { cluster_name, nodes, reason, is_hidden }), here)
        }
        None => Observed::new(ClusterState::New, live::host_name()),
    }
}

/// The reason for a connection error; empty if the cluster is simply not running.
fn reason(error: &Error) -> String {
    if matches!(error, Error::NotConnected) { String::new() } else { error.to_string() }
}

/// Reads the state once under this user's ACLs, or without restriction if `user` is empty.
pub fn read(user: &str) -> Observed {
    match live::connect(CLIENT, user) {
        Ok(overview) => match live::facts(Some(&overview)) {
            Some(mut facts) => {
                facts.starts_at_boot = starts_at_boot();
                // The event log is not filtered by ACLs.
                if !user.is_empty() && user != SUPERUSER {
                    facts.log_entries.clear();
                }
                shown(overview.cib, facts)
            }
            None => stopped(None, String::new(), false),
        },
        Err(error) => {
            let is_hidden = error.exit() == ExitCode::INSUFFICIENT_PRIV;
            stopped(live::facts(None), reason(&error), is_hidden)
        }
    }
}

/// Whether the cluster starts at boot, and when that was checked.
static BOOT: Mutex<Option<(Instant, Option<bool>)>> = Mutex::new(None);

/// Whether the cluster starts at boot, if known. The result is cached, because each check starts a process.
fn starts_at_boot() -> Option<bool> {
    let Ok(mut known) = BOOT.lock() else { return None };
    match *known {
        Some((at, is_started)) if at.elapsed() < BOOT_CACHE_TIME => is_started,
        _ => known.insert((Instant::now(), are_enabled())).1,
    }
}

fn are_enabled() -> Option<bool> {
    let asked =
        std::process::Command::new("systemctl").args(["is-enabled", "corosync", "pacemaker"]).output();
    let text = String::from_utf8(asked.ok()?.stdout).ok()?;
    Some(!text.lines().any(|line| line.trim() == "disabled"))
}

/// The version and quorum state of a CIB. If these are unchanged, so is the rest.
fn version(cib: &Document) -> Vec<String> {
    let text = |name: &str| cib.attr(cib.root(), name).unwrap_or_default().to_string();
    ["admin_epoch", "epoch", "num_updates", "have-quorum", "dc-uuid"].iter().map(|name| text(name)).collect()
}

/// Follows the cluster while the state has receivers.
///
/// # Errors
/// If the thread cannot be started.
pub fn watch(state: watch::Sender<Latest>) -> std::io::Result<Thread> {
    let thread = thread::Builder::new().name("scene".into()).spawn(move || {
        loop {
            if state.receiver_count() == 0 {
                thread::park_timeout(PAUSE);
                continue;
            }
            if let Err(error) = follow(&state) {
                let shown = Arc::new(stopped(live::facts(None), reason(&error), false));
                publish(&state, shown);
                thread::park_timeout(PAUSE);
            }
        }
    })?;
    Ok(thread.thread().clone())
}

fn publish(state: &watch::Sender<Latest>, shown: Arc<Observed>) {
    let is_same = match (&state.borrow().shown.scene, &shown.scene) {
        (ClusterState::Stopped(old), ClusterState::Stopped(new)) => old == new,
        (ClusterState::New, ClusterState::New) => true,
        _ => false,
    };
    state.send_modify(|seen| {
        if !is_same {
            seen.shown = shown;
        }
        seen.at = Instant::now();
    });
}

/// Follows the cluster until it stops or there are no more receivers.
fn follow(state: &watch::Sender<Latest>) -> Result<(), Error> {
    let mut overview = live::connect(CLIENT, "")?;
    if let Cib::Live(live) = &mut overview.source {
        live.watch()?;
        // Catch up with changes from before the subscription.
        overview.cib = live.query(None, 0)?;
    }
    let mut last: Option<(Vec<String>, Facts)> = None;
    while state.receiver_count() > 0 {
        let Some(mut facts) = live::facts(Some(&overview)) else { return Err(Error::NotConnected) };
        facts.starts_at_boot = starts_at_boot();
        let now = (version(&overview.cib), facts);
        if last.as_ref() != Some(&now) {
            publish(state, Arc::new(shown(overview.cib.clone(), now.1.clone())));
            last = Some(now);
        }
        let Cib::Live(live) = &mut overview.source else { return Err(Error::NotConnected) };
        if live.next_change(TICK)?.is_some() {
            thread::sleep(DEBOUNCE);
            while live.next_change(Duration::ZERO)?.is_some() {}
        }
        let is_new = |found: &Document| last.as_ref().is_none_or(|(known, _)| *known != version(found));
        if is_new(&live.query(None, cib::options::NO_CHILDREN)?) {
            overview.cib = live.query(None, 0)?;
        }
        state.send_modify(|seen| seen.at = Instant::now());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rendered_views_are_cached() {
        let shown = Observed::new(ClusterState::New, "n1".into());
        let make = |text: &str, write| {
            let viewer = Viewer {
                user: "ana".into(),
                rights: Rights { write, ..Rights::default() },
                language: Language::English,
                here: "n1".into(),
                port: 2224,
                now_s: 0,
                zone: base::iso8601::Zone::default(),
                permits: Arc::default(),
                watchdogs: Arc::default(),
                other_clusters: Arc::default(),
                jobs: Arc::default(),
            };
            shown.view(&View::Overview, &viewer, || text.to_string()).to_string()
        };
        assert_eq!([make("a", true), make("b", true), make("c", false)], ["a", "a", "c"]);
    }
}
