//! The order of the nodes that a virtual IP prefers, and the override by `relevo vip move`.
//!
//! Only the first node has a score above the stickiness. A preference lapses at the first failed attempt of a check, so a
//! second such score would take the address from its holder before `--fall` attempts have failed.

use admin::{Env, Error};
use cib_model::vip::{self, CONSTRAINT_PREFIX, OVERRIDDEN_PREFERENCE, VirtualIp};
use xml::Document;

use super::SETTLE;
use super::manage::find;

/// Outweighs the stickiness of many addresses, and of what is colocated with them.
const SCORE: &str = "100000";
const LEGACY_SCORE: &str = "1000";
/// The difference between the scores of the later nodes.
const STEP: usize = 10;
/// With more, the second node would outweigh an overridden first one.
pub(super) const NODES_MAX: usize = 32;

/// The score of the first node. An update keeps an override, and a conversion a score that the administrator has set.
pub(super) fn of_first(node: &str, existing: Option<&VirtualIp<'_>>, is_conversion: bool) -> String {
    let Some(existing) = existing else { return SCORE.into() };
    if existing.overridden_preference() == Some(node) {
        return OVERRIDDEN_PREFERENCE.into();
    }

    let configured = existing.preferences().first().map(|first| first.score);
    configured.filter(|score| is_conversion && !["", LEGACY_SCORE].contains(score)).unwrap_or(SCORE).into()
}

/// The score of a later node.
pub(super) fn of_later(index: usize, count: usize) -> String {
    ((count - index) * STEP).to_string()
}

/// Gives the first preferred node of a virtual IP its score with or without an override.
pub(super) fn set_override(cib: &mut Document, id: &str, is_overridden: bool) {
    let Some(vip) = vip::find(cib, id).filter(|vip| vip.preferred_node().is_some()) else { return };
    if vip.overridden_preference().is_some() == is_overridden {
        return;
    }

    let name = format!("{CONSTRAINT_PREFIX}{}-prefer", vip.id);
    let constraint = vip.constraints().into_iter().find(|one| one.id() == name);
    let rule = constraint.and_then(|one| Some(one.element().children().next()?.id()));
    if let Some(rule) = rule {
        cib.set_attr(rule, "score", if is_overridden { OVERRIDDEN_PREFERENCE } else { SCORE });
    }
}

pub(super) fn save_override(env: &mut Env<'_>, id: &str, is_overridden: bool) -> Result<(), Error> {
    env.change(|_, cib| {
        set_override(cib, id, is_overridden);
        Ok(())
    })
}

/// Lets the named virtual IP, or each one, return to its preferred node. Returns the ids of those that had an override.
///
/// # Errors
/// If there is no such virtual IP.
pub fn undo_move(env: &mut Env<'_>, name: Option<&str>) -> Result<Vec<String>, Error> {
    let cib = env.load()?;
    let named = name.map(|name| find(&cib, name)).transpose()?.map(|(id, _)| id);
    let mut all = vip::all(&cib);
    all.retain(|vip| named.is_none_or(|id| id == vip.id) && vip.overridden_preference().is_some());

    for vip in &all {
        save_override(env, vip.id, false)?;
    }
    if !all.is_empty() && env.store.is_live() {
        admin::procedure::without(env, super::apply::is_detail, |env| env.wait(SETTLE))?;
    }
    Ok(all.iter().map(|vip| vip.id.into()).collect())
}
