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
use web::{ClusterState, Language, Rights, Running, Stopped, View};
use xml::Document;

use crate::auth::access::SUPERUSER;
use crate::auth::user::User;

/// The client name of the connection.
const CLIENT: &str = "pcsd";
/// Changes come in bursts. Those within this time are shown together.
const DEBOUNCE: Duration = Duration::from_millis(40);
/// How often the connection is checked, and the links and fencing history are polled.
const TICK: Duration = Duration::from_secs(1);
/// The pause before retrying a cluster that is not running, and between checks for receivers.
const PAUSE: Duration = Duration::from_millis(500);
/// The maximum number of rendered views cached per state.
const VIEWS_MAX: usize = 200;

/// One state of the cluster, with the views rendered from it.
pub struct Observed {
    pub scene: ClusterState,
    /// The name of this node.
    pub here: String,
    /// Whether it was read under a user's ACLs.
    is_filtered: bool,
    /// Those ACLs let the user change nothing.
    has_no_write_access: bool,
    views: Mutex<HashMap<Key, Arc<str>>>,
}

/// The view, user, language and permissions for which HTML was rendered.
pub type Key = (View, String, Language, Rights);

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
        Observed { scene, here, is_filtered: false, has_no_write_access: false, views: Mutex::default() }
    }

    /// A state that discloses nothing.
    pub fn hidden(here: String) -> Observed {
        Observed::new(ClusterState::Stopped(Stopped { is_hidden: true, ..Stopped::default() }), here)
    }

    /// Renders a view, or returns it from the cache.
    pub async fn view(&self, key: Key, make: impl Future<Output = String>) -> Arc<str> {
        if let Some(known) = self.views.lock().ok().and_then(|views| views.get(&key).cloned()) {
            return known;
        }
        let made: Arc<str> = make.await.into();
        if let Some(mut views) = self.views.lock().ok().filter(|views| views.len() < VIEWS_MAX) {
            views.insert(key, made.clone());
        }
        made
    }

    /// Whether this state has more than the user's ACLs allow, so that it must be read again as that user.
    pub fn is_restricted(&self, user: &User) -> bool {
        matches!(&self.scene, ClusterState::Running(running) if !reads_everything(running, user))
    }

    /// Whether ACLs let the user change nothing.
    pub fn is_read_only_for(&self, user: &User) -> bool {
        match &self.scene {
            ClusterState::Running(running) if !self.is_filtered => {
                let rights = cib::acl::Rights::of(
                    &running.cib,
                    cib::acl::User { name: &user.name, groups: &user.groups },
                );
                rights.is_some_and(|rights| !rights.may_write())
            }
            _ => self.has_no_write_access,
        }
    }

    /// Reads the state again under the user's ACLs, which may hide those ACLs themselves.
    pub fn restricted_to(&self, user: &User) -> Observed {
        Observed { has_no_write_access: self.is_read_only_for(user), ..read(&user.name) }
    }

    /// Whether ACLs are known to hide nothing from the user. Without a CIB, that is known only of the superuser.
    pub fn is_whole_for(&self, user: &User) -> bool {
        let is_running = matches!(self.scene, ClusterState::Running(_));
        user.name == SUPERUSER || (is_running && !self.is_filtered && !self.is_restricted(user))
    }
}

/// Whether the user may read the root of the CIB and is denied nothing. A `deny` counts even if it matches nothing today,
/// because it may match a deleted resource in the event log or in a checkpoint.
fn reads_everything(running: &Running, user: &User) -> bool {
    let Some(rights) =
        cib::acl::Rights::of(&running.cib, cib::acl::User { name: &user.name, groups: &user.groups })
    else {
        return true;
    };
    let is_own = |role: &&snapshot::Role| {
        role.users.contains(&user.name) || role.groups.iter().any(|group| user.groups.contains(group))
    };
    let mut permissions =
        running.snapshot.access.roles.iter().filter(is_own).flat_map(|role| &role.permissions);
    let marks = rights.marks(&running.cib);
    permissions.all(|permission| permission.kind != "deny")
        && marks.contains_key(&running.cib.root())
        && marks.values().all(|kind| *kind != cib::acl::Kind::Deny)
}

fn shown(cib: Document, facts: Facts) -> Observed {
    let cib = snapshot::secrets::masked(Arc::new(cib));
    match Snapshot::new(&cib, &facts.outside()) {
        Ok(snapshot) => Observed::new(ClusterState::Running(Arc::new(Running { snapshot, cib })), facts.here),
        Err(error) => stopped(Some(facts), error.to_string(), false),
    }
}

fn stopped(facts: Option<Facts>, reason: String, is_hidden: bool) -> Observed {
    match facts {
        Some(Facts { cluster_name, nodes, here, conf_error, .. }) => {
            let reason = conf_error.filter(|_| reason.is_empty()).unwrap_or(reason);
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
                // The event log is not filtered by ACLs.
                let is_filtered = !user.is_empty() && user != SUPERUSER;
                if is_filtered {
                    facts.log_entries.clear();
                    facts.published.hide();
                }
                Observed { is_filtered, ..shown(overview.cib, facts) }
            }
            None => stopped(None, String::new(), false),
        },
        Err(error) => {
            let is_hidden = error.exit() == ExitCode::INSUFFICIENT_PRIV;
            stopped(live::facts(None), reason(&error), is_hidden)
        }
    }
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
        // The state before the first read is `New` too, but lacks the name of the node.
        if !is_same || seen.shown.here != shown.here {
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
        let Some(facts) = live::facts(Some(&overview)) else { return Err(Error::NotConnected) };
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

    #[tokio::test]
    async fn rendered_views_are_cached() {
        let shown = Observed::new(ClusterState::New, "n1".into());
        let make = async |text: &str, write| {
            let key =
                (View::Overview, "ana".to_string(), Language::English, Rights { write, ..Rights::default() });
            shown.view(key, async { text.to_string() }).await.to_string()
        };
        assert_eq!([make("a", true).await, make("b", true).await, make("c", false).await], ["a", "a", "c"]);
    }

    #[test]
    fn only_a_user_without_any_restriction_sees_history() {
        let role = |id: &str, kind: &str, xpath: &str| {
            format!(
                "<acl_role id='{id}'><acl_permission id='{id}-p' kind='{kind}' xpath='{xpath}'/></acl_role>"
            )
        };
        let text = format!(
            "<cib><configuration><crm_config><cluster_property_set id='o'><nvpair id='e' name='enable-acl' value='true'/>\
             </cluster_property_set></crm_config><nodes/><resources/><constraints/><acls>{}{}{}\
             <acl_target id='ana'><role id='all'/></acl_target><acl_target id='eva'><role id='part'/></acl_target>\
             <acl_group id='night'><role id='not-deleted'/></acl_group></acls></configuration><status/></cib>",
            role("all", "read", "/cib"),
            role("part", "write", "/cib/configuration"),
            role("not-deleted", "deny", "//primitive[@id=\"deleted\"]")
        );
        let cib = Arc::new(Document::parse(&text).unwrap());
        let snapshot = Snapshot::new(&cib, &snapshot::Outside::default()).unwrap();
        let running = Observed::new(ClusterState::Running(Arc::new(Running { snapshot, cib })), "n1".into());
        let users = [
            (SUPERUSER, "haclient"),
            ("ana", "haclient"),
            ("ana", "night"),
            ("eva", "haclient"),
            ("luis", "haclient"),
        ];
        let sees = |state: &Observed| {
            users.map(|(name, group)| {
                state.is_whole_for(&User { name: name.into(), groups: vec![group.into()] })
            })
        };
        assert_eq!(sees(&running), [true, true, false, false, false]);
        assert_eq!(sees(&Observed { is_filtered: true, ..running }), [true, false, false, false, false]);
        assert_eq!(sees(&Observed::new(ClusterState::New, "n1".into())), [true, false, false, false, false]);
    }
}
