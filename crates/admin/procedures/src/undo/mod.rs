//! Undoes one command: reverts its difference in the present configuration, and leaves later changes alone.

mod revert;

use admin::resource::State;
use admin::store::StoreError;
use admin::{Env, Error, reports};
use cib_model::resource::{Kind, Resource};
use cib_model::{find, vip};
use revert::Conflict;
use xml::Document;

use crate::declared::{FormerRoles, active, disable, without_writers};

/// The time that the resources to be deleted get to stop.
const STOP_TIMEOUT_S: u64 = 600;

reports! {
    pub enum UndoReport {
        ChangedSince { id: String } = Other(
            "This command cannot be undone, because a later one has changed {id}. Undo the later command first"
        ),
        Dangling { id: String } = Other(
            "This command cannot be undone, because {id} would then refer to something that does not exist. Undo the later \
             command that has added it or deleted its target first"
        ),
        Stopping { ids: String } = Other("Stopping {ids}"),
        StillActive { ids: String } = Other(
            "Nothing was undone, because these resources would be deleted but do not stop: {ids}. Check whether they are \
             unmanaged or blocked"
        ),
        LeftDisabled { ids: String } =
            Other("The resources to be deleted stay disabled. To start them: pcs resource enable {ids}"),
        ServiceKept { id: String } = Other(
            "The cluster still runs {id}, because it may have been running before. To stop and remove it: pcs resource delete {id}"
        ),
    }
}

/// Undoes the command that has led from `before` to `after`. The resources that this deletes are stopped first, while their
/// orderings still apply.
///
/// # Errors
/// If a later change conflicts with it, or a resource does not stop. The configuration is unchanged then.
pub fn undo(env: &mut Env<'_>, before: &Document, after: &Document) -> Result<(), Error> {
    let mut before = before.clone();
    let kept = keep_adopted_units(&mut before, after);
    let reverted = |present: &Document| reverted(&before, after, &without_stops(&before, after, present));

    // What the CIB manager would refuse in the end must not stop anything.
    let present = env.load()?;
    let planned = reverted(&present)?;
    admin::dry_run::accepted(&present, &planned, env.store.is_live())?;
    let to_stop = if env.store.is_live() { to_stop(&present, &planned) } else { Vec::new() };

    if to_stop.is_empty() {
        write(env, &reverted, &FormerRoles::default())?;
    } else {
        stop_and_write(env, &reverted, &to_stop)?;
    }

    for id in kept {
        env.info(UndoReport::ServiceKept { id });
    }
    Ok(())
}

/// `present` without the change from `before` to `after`.
///
/// # Errors
/// If a later change conflicts with it.
pub fn reverted(before: &Document, after: &Document, present: &Document) -> Result<Document, Error> {
    revert::revert(before, after, present).map_err(|conflict| match conflict {
        Conflict::Changed(id) => Error::failed(UndoReport::ChangedSince { id }),
        Conflict::Dangling(id) => Error::failed(UndoReport::Dangling { id }),
    })
}

/// `present` without the disabling of the resources that are to be deleted. An undo that was interrupted leaves them so, and
/// must not conflict with its own repetition.
fn without_stops(before: &Document, after: &Document, present: &Document) -> Document {
    let is_doomed = |it: &Resource<'_>| {
        Resource::find(before, it.id()).is_none() && Resource::find(after, it.id()).is_some()
    };
    let stopped = Resource::all(present).filter(is_doomed).filter(|it| it.is_disabled());
    let ids = Vec::from_iter(stopped.map(|it| it.id().to_string()));
    FormerRoles::of(after, &ids).restored_in(present)
}

/// Adds to `before` the units that a virtual IP has adopted since, so that they keep running. Returns their IDs.
fn keep_adopted_units(before: &mut Document, after: &Document) -> Vec<String> {
    let mut kept = Vec::new();
    for vip in vip::all(after) {
        let Some(unit) = vip.unit().and_then(|unit| vip::with_unit(after, unit)) else { continue };
        if [unit, unit.outermost()].iter().all(|it| Resource::find(before, it.id()).is_none()) {
            let section = find::section(before, "resources");
            before.import(section, after, unit.outermost().node());
            kept.push(unit.id().to_string());
        }
    }
    kept
}

/// The resources that must have stopped before `planned` is written; none if all are inactive.
fn to_stop(present: &Document, planned: &Document) -> Vec<String> {
    let resources = Resource::all(present).filter(|it| it.is(Kind::Primitive) || it.is(Kind::Bundle));
    let deleted = resources.filter(|it| Resource::find(planned, it.id()).is_none()).collect();

    // Inactive resources are disabled too, because one of them might start when another has stopped.
    let ids = without_writers(present, planned, deleted);
    if ids.is_empty() || active(&State::of(present), &ids).is_empty() { Vec::new() } else { ids }
}

type Reverted<'a> = &'a dyn Fn(&Document) -> Result<Document, Error>;

fn stop_and_write(env: &mut Env<'_>, reverted: Reverted<'_>, ids: &[String]) -> Result<(), Error> {
    let state = State::of(&env.load()?);
    let unmanaged: Vec<String> = active(&state, ids).into_iter().filter(|id| !state.is_managed(id)).collect();
    if !unmanaged.is_empty() {
        return Err(Error::failed(UndoReport::StillActive { ids: unmanaged.join(", ") }));
    }

    env.info(UndoReport::Stopping { ids: ids.join(", ") });
    let roles = env.change(|_, cib| {
        let roles = FormerRoles::of(cib, ids);
        disable(cib, ids);
        Ok(roles)
    })?;

    let outcome = match env.store.wait_idle(Some(STOP_TIMEOUT_S)) {
        // Other actions may keep the cluster busy. The write checks what is still active.
        Ok(()) | Err(StoreError::Timeout) => write(env, reverted, &roles),
        Err(error) => Err(error.into()),
    };
    if outcome.is_err() {
        let restored = env.change(|_, cib| {
            *cib = roles.restored_in(cib);
            Ok(())
        });
        if restored.is_err() {
            env.warn(UndoReport::LeftDisabled { ids: ids.join(" ") });
        }
    }
    outcome
}

fn write(env: &mut Env<'_>, reverted: Reverted<'_>, roles: &FormerRoles) -> Result<(), Error> {
    env.change(|env, cib| {
        let planned = reverted(&roles.restored_in(cib))?;
        let ids = if env.store.is_live() { to_stop(cib, &planned) } else { Vec::new() };
        if !ids.is_empty() {
            return Err(Error::failed(UndoReport::StillActive {
                ids: active(&State::of(cib), &ids).join(", "),
            }));
        }

        *cib = planned;
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use admin::Paths;
    use admin::store::MemoryStore;

    use super::*;

    fn cib(resources: &str) -> Document {
        let text = format!(
            "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config/><nodes/>\
             <resources>{resources}</resources><constraints/></configuration><status/></cib>"
        );
        Document::parse(&text).unwrap()
    }

    #[test]
    fn an_undo_that_was_interrupted_after_its_stop_can_be_repeated() {
        let created = cib("<primitive id='k' class='ocf' provider='pacemaker' type='Dummy'/>");
        let mut stopped = created.clone();
        disable(&mut stopped, &["k".into()]);

        let mut store = MemoryStore(stopped);
        undo(&mut Env::new(&Paths::default(), &mut store, &mut Vec::new()), &cib(""), &created).unwrap();
        assert!(Resource::find(&store.0, "k").is_none());
    }
}
