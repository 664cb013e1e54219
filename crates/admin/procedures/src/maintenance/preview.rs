//! What this program's scheduler would do to a running cluster once maintenance mode ends.

use std::collections::BTreeSet;

use admin::resource::forecast;
use admin::store::MemoryStore;
use admin::{Env, Error, Paths, Report, procedure};
use cib_model::Pairs;
use simulate::what_if::{Change, Kind};
use snapshot::health::Reason;
use xml::Document;

use super::view::View;

pub(super) fn set_maintenance(env: &mut Env<'_>, enabled: bool) -> Result<(), Error> {
    let pairs = Pairs(vec![("maintenance-mode".into(), enabled.to_string())]);
    procedure::without(env, |report| !Report::is_error(report), |env| admin::property::set(env, &pairs))
}

/// A copy of the CIB without maintenance mode.
pub(super) fn managed(cib: &Document) -> Result<Document, Error> {
    let mut store = MemoryStore(cib.clone());
    set_maintenance(&mut Env::new(&Paths::default(), &mut store, &mut Vec::new()), false)?;
    Ok(store.0)
}

/// Whether clients could notice a change.
pub(super) fn matters(view: &View, change: &Change) -> bool {
    view.is_service(&change.resource) && change.kind != Kind::Reload
}

/// A sentence for each fencing and for each change of a service.
///
/// # Errors
/// If the scheduler cannot read the CIB.
pub fn pending_changes(cib: &Document) -> Result<Vec<String>, Error> {
    changes(&View::new(managed(cib)?, Default::default())?)
}

/// The active services of which [`pending_changes`] says nothing, because they are unmanaged even without maintenance mode.
///
/// # Errors
/// If the scheduler cannot read the CIB.
pub fn unmanaged_services(cib: &Document) -> Result<BTreeSet<String>, Error> {
    let view = View::new(managed(cib)?, Default::default())?;
    let unmanaged = view
        .state
        .resources()
        .filter(|(it, own)| it.is_primitive() && !own.managed && !own.active_on.is_empty());
    Ok(unmanaged.map(|(it, _)| it.configured_id().to_string()).filter(|id| view.is_service(id)).collect())
}

/// As [`pending_changes`], but empty if a service has stopped, because its recovery must not wait for an administrator.
pub(super) fn surprises(cib: &Document) -> Result<Vec<String>, Error> {
    let view = View::new(managed(cib)?, Default::default())?;
    if view.outages().any(|problem| problem.reason == Reason::NotRunning) {
        return Ok(Vec::new());
    }
    changes(&view)
}

fn changes(view: &View) -> Result<Vec<String>, Error> {
    let found = forecast::pending(&view.cib)?;

    let mut lines: Vec<String> = found.fenced.iter().map(|node| format!("{node} is fenced")).collect();
    lines.extend(found.changes.iter().filter(|it| matters(view, it)).map(ToString::to_string));
    if !found.is_settled {
        lines.push("resources keep moving".into());
    }
    Ok(lines)
}
