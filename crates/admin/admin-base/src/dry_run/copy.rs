//! The CIB of a dry run. It is read from the real store and changed in memory, and the scheduler simulates the cluster
//! whenever a command waits.

use base::iso8601::Zone;
use cib::{Operation, Request};
use pacemaker_client::Place;
use simulate::inject::Injections;
use simulate::what_if::{Outlook, Scenario, Trial};
use xml::Document;

use super::notes::{self, Event};
use crate::quorum_state::QuorumState;
use crate::store::{CLIENT, Store, StoreError};
use crate::{Env, Error};

pub struct Copy<'a> {
    real: &'a mut dyn Store,
    /// The CIB before the first change and after the last one.
    changed: Option<(Document, Document)>,
    /// Exists from the first change on, if the user may read the whole CIB.
    trial: Option<Trial>,
    /// Whether any save changed something, even if a later one undid it.
    was_different: bool,
}

/// Why the effect of a command on resources cannot be predicted.
#[derive(Debug, thiserror::Error)]
pub enum Unpredictable {
    #[error(
        "ACLs allow you to read only part of the configuration. Your write permissions are not checked either"
    )]
    PartialCib,
    #[error("the cluster is not running on this host")]
    NotRunning,
    #[error(transparent)]
    Store(StoreError),
    #[error(transparent)]
    Simulation(#[from] simulate::what_if::Error),
}

/// What a dry run of an operation has found.
#[derive(Debug)]
pub struct Forecast {
    /// How the operation would end.
    pub outcome: Result<(), Error>,
    /// What the cluster would have done by then, and would go on to do.
    pub outlook: Result<Outlook, Unpredictable>,
}

/// Makes a dry run of an operation. The store of `env` is only read.
pub fn predict(env: &mut Env<'_>, operation: impl FnOnce(&mut Env<'_>) -> Result<(), Error>) -> Forecast {
    let mut copy = Copy::of(&mut *env.store);
    let mut trying = Env {
        force: env.force.clone(),
        request_timeout_s: env.request_timeout_s,
        is_strict: env.is_strict,
        ..Env::new(env.paths, &mut copy, &mut *env.reporter)
    };
    let (outcome, notes) = notes::take(|| operation(&mut trying));
    Forecast { outcome: notes.refusal.map_or(outcome, Err), outlook: copy.outlook(&notes.events) }
}

/// A CIB that ACLs have filtered has no version.
fn is_partial(cib: &Document) -> bool {
    cib.attr(cib.root(), "epoch").is_none()
}

/// As [`accepted`], but a part of a CIB cannot be checked.
pub(super) fn checked(before: &Document, after: &Document, is_live: bool) -> Result<Document, StoreError> {
    if is_partial(before) { Ok(after.clone()) } else { accepted(before, after, is_live) }
}

fn trial_of(cib: Document) -> Result<Trial, Unpredictable> {
    if is_partial(&cib) {
        return Err(Unpredictable::PartialCib);
    }
    Ok(Trial::new(cib, sys::clock::now_s(), Zone::Local(sys::clock::utc_offset_s))?)
}

fn section(cib: &Document, name: &str) -> String {
    cib.child(cib.root(), name).map(|found| cib.node_to_pretty(found)).unwrap_or_default()
}

/// The CIB as Pacemaker would accept it, after checks against the schema and this user's ACLs.
///
/// # Errors
/// If the schema or the ACLs reject the change.
pub fn accepted(before: &Document, after: &Document, is_live: bool) -> Result<Document, StoreError> {
    let own = rustix::process::geteuid();
    let user = match is_live && !own.is_root() {
        true => sys::accounts::user_name(own.as_raw()),
        false => std::env::var("CIB_user").ok(),
    };
    let user = user.unwrap_or_default();
    let groups = if user.is_empty() { Vec::new() } else { sys::accounts::groups_of(&user) };
    let mut wanted = after.clone();
    if cib::schema::refuse_newer_words(before, after).is_err() {
        // If this fails, the validation below gives the reason.
        let _ = cib::schema::upgrade(&mut wanted);
    }
    let request = Request {
        operation: Operation::Replace,
        section: None,
        options: 0,
        input: Some(wanted.root_element()),
        origin: "",
        client: CLIENT,
        user: "",
        rights_of: cib::acl::User { name: &user, groups: &groups },
        written: "",
        keep_version: true,
    };
    cib::perform(before, &request).map(|outcome| outcome.cib).map_err(|failure| {
        let error = pacemaker_client::Error::Refused { error: failure.error, details: failure.details };
        StoreError::Refused(error.explained())
    })
}

impl Store for Copy<'_> {
    fn load(&mut self) -> Result<Document, StoreError> {
        match (&self.trial, &self.changed) {
            (Some(trial), _) => Ok(trial.cib().clone()),
            (None, Some((_, last))) => Ok(last.clone()),
            (None, None) => self.real.load(),
        }
    }

    fn save(&mut self, before: &Document, after: &Document) -> Result<(), StoreError> {
        let after = checked(before, after, self.is_live())?;
        notes::skip([]);
        self.was_different |= section(before, "configuration") != section(&after, "configuration");
        let first = self.changed.take().map(|(first, _)| first);
        if first.is_none() {
            self.trial = trial_of(before.clone()).ok();
        }
        if let Some(trial) = &mut self.trial {
            // A transition that is already in progress is not a consequence of this command, so the simulation starts after
            // it.
            let mut next = after.clone();
            let states = (next.child(next.root(), "status"), trial.cib().root_element().child("status"));
            if let (Some(own), Some(at_rest)) = states
                && section(before, "status") == section(&after, "status")
            {
                next.overwrite(own, trial.cib(), at_rest.id());
            }
            trial.replace(next);
        }
        self.changed = Some((first.unwrap_or_else(|| before.clone()), after));
        Ok(())
    }

    fn place(&self) -> Place {
        self.real.place()
    }

    fn local_node(&mut self) -> Result<String, StoreError> {
        self.real.local_node()
    }

    fn wait_idle(&mut self, limit_s: Option<u64>) -> Result<(), StoreError> {
        match &mut self.trial {
            Some(trial) => trial.wait().map_err(|error| StoreError::Unreadable(error.to_string())),
            None if notes::has_skipped() => Ok(()),
            None => self.real.wait_idle(limit_s),
        }
    }
}

impl<'a> Copy<'a> {
    pub fn of(real: &'a mut dyn Store) -> Copy<'a> {
        Copy { real, changed: None, trial: None, was_different: false }
    }

    /// Describes how the configuration would change and what resources would do.
    pub fn describe(mut self, events: &[Event], paths: &crate::Paths) -> Vec<String> {
        let is_member = paths.has_cluster();
        let mut lines = Vec::new();
        if let Some((first, last)) = &self.changed {
            let [old, new] = [first, last].map(|cib| section(cib, "configuration"));
            let mut secrets = crate::agent::secrets(&paths.agents, first);
            secrets.private.extend(crate::agent::secrets(&paths.agents, last).private);
            lines.push(match self.was_different && old == new {
                true => "The configuration is changed temporarily and then restored.".to_string(),
                false => super::lines::change_with("The configuration", Some(&old), &new, &secrets),
            });
            let [old, new] =
                [first, last].map(|cib| cib.attr(cib.root(), "validate-with").unwrap_or_default());
            if old != new {
                lines.push(format!("Its schema is upgraded from {old} to {new}."));
            }
        } else if events.is_empty() || !is_member {
            return lines;
        }
        match self.outlook(events) {
            Ok(outlook) => lines.extend(outlook.lines()),
            Err(why) => lines.push(format!("The effect on resources cannot be predicted: {why}.")),
        }
        let title = match self.place().path() {
            Some(path) => format!("In {}:", path.display()),
            None => "In the cluster:".to_string(),
        };
        [title].into_iter().chain(lines.iter().map(|line| format!("  {line}"))).collect()
    }

    fn outlook(&mut self, events: &[Event]) -> Result<Outlook, Unpredictable> {
        let mut trial = match self.trial.take() {
            Some(trial) => trial,
            None => trial_of(self.load().map_err(|error| match error {
                StoreError::NotRunning => Unpredictable::NotRunning,
                other => Unpredictable::Store(other),
            })?)?,
        };
        let cluster = trial.cluster();
        let is_known = |name: &String| cluster.config.nodes.iter().any(|node| *node.name == **name);
        let mut named = |node: &Option<String>| node.clone().or_else(|| self.real.local_node().ok());
        let (mut joining, mut leaving, mut lost) = (Vec::new(), Vec::new(), Vec::new());
        let mut others = Injections::default();
        for event in events {
            match event.clone() {
                Event::Joins(node) => joining.extend(named(&node)),
                Event::Leaves(node) => leaving.extend(named(&node)),
                Event::Lost(node) => lost.extend(named(&node)),
                Event::Confirmed(node) => others.node_down.extend(Some(node).filter(is_known)),
                Event::Added(node) => leaving.retain(|name| *name != node),
                Event::FewerVotes => {}
                Event::Quorum => {
                    let mut cib = trial.cib().clone();
                    cib.set_attr(cib.root(), "have-quorum", "1");
                    trial.replace(cib);
                }
                Event::CleanedUp { resource, node } => trial.clear_failures(|id, name| {
                    resource.as_ref().is_none_or(|own| own == id)
                        && node.as_ref().is_none_or(|own| own == name)
                }),
                Event::TicketGranted(ticket, true) => others.ticket_grant.push(ticket),
                Event::TicketGranted(ticket, false) => others.ticket_revoke.push(ticket),
                Event::TicketInStandby(ticket, true) => others.ticket_standby.push(ticket),
                Event::TicketInStandby(ticket, false) => others.ticket_activate.push(ticket),
            }
        }
        if !joining.is_empty() || events.contains(&Event::Quorum) {
            // Until a DC is elected, the CIB does not show the nodes that are waiting for the others.
            let ring = QuorumState::local().unwrap_or_default();
            let is_waiting = |name: &String| ring.as_ref().is_some_and(|ring| ring.has(name));
            let away =
                cluster.nodes().filter(|(_, state)| !state.online).map(|(node, _)| node.name.to_string());
            joining.extend(away.filter(is_waiting));
        }
        // A node that has left cleanly is not lost when its remaining processes are killed. If it starts again, that is in
        // another cluster.
        joining.retain(|node| !leaving.contains(node));
        lost.retain(|node| is_known(node) && !leaving.contains(node));
        leaving.retain(is_known);
        if others.any() {
            trial.settle(others)?;
        }
        if !leaving.is_empty() {
            let has_quorum = events.contains(&Event::FewerVotes) || keeps_quorum(&leaving);
            trial.leave(leaving, has_quorum)?;
        }
        if !joining.is_empty() {
            trial.join(joining)?;
        }
        let keeps_quorum = lost.is_empty() || (cluster.config.options.has_quorum && keeps_quorum(&lost));
        Ok(trial.finish(Scenario { lost, keeps_quorum, failed: Vec::new() })?)
    }
}

/// The local Corosync knows the votes.
fn keeps_quorum(without: &[String]) -> bool {
    QuorumState::local()
        .unwrap_or_default()
        .is_none_or(|state| !state.is_lost_without(|node| without.contains(&node.name)))
}
