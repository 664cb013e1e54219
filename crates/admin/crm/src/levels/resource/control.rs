//! Starting, stopping and moving resources.

use admin::resource::attribute::{self, AttributeReport};
use admin::resource::{self, Clear, Expiry, Move, MoveReport, RestartNotice, Rules};
use base::Role;

use super::{ResourceError, expand, find, without_empty_node};
use crate::Error;
use crate::levels::node::known_name;
use crate::output::{info, warn};
use crate::settings::Key;
use crate::shell::Shell;

impl Shell {
    pub(crate) fn stop_and_wait(&self, ids: &[String]) -> Result<(), Error> {
        set_role(self, ids, Role::Stopped)?;
        self.wait_until_idle()
    }
}

/// Sets a meta attribute so that it takes effect. The user decides about group members that have their own value.
pub(super) fn set_meta(shell: &Shell, ids: &[String], name: &str, value: &str) -> Result<(), Error> {
    let ids = &expand(shell, ids)?;
    let mut may_override = |id: &str| match shell.settings.text(Key::ManageChildren) {
        "always" => true,
        "never" => false,
        _ => shell.confirms(&format!("The member {id} has its own '{name}'. Override it")),
    };
    let ((), reports) =
        shell.store()?.run(|env| attribute::enforce_meta(env, ids, (name, value), &mut may_override))?;
    for report in
        reports.iter().filter(|report| matches!(report.kind(), Some(AttributeReport::ValueKept { .. })))
    {
        warn(&format!("{report}; to override it, use crm --force"));
    }
    Ok(())
}

pub(super) fn set_role(shell: &Shell, ids: &[String], role: Role) -> Result<(), Error> {
    set_meta(shell, ids, "target-role", role.as_str())
}

pub(super) fn set_clone_role(shell: &Shell, ids: &[String], role: Role) -> Result<(), Error> {
    let doc = shell.load()?.1;
    for id in &expand(shell, ids)? {
        if !find(&doc, id)?.is_promotable() {
            return Err(ResourceError::NotPromotable(id.clone()).into());
        }
    }
    set_role(shell, ids, role)
}

/// As in crmsh, this is a stop followed by a start. Unlike [`resource::restart`], it also starts a stopped resource, works on
/// a CIB file, leaves `target-role=Started`, and does not wait for the start.
pub(super) fn restart(shell: &mut Shell, ids: &[String]) -> Result<(), Error> {
    let ids = &expand(shell, ids)?;
    let (_notice, _) = shell.store()?.run(RestartNotice::give)?;
    info(&format!("ordering {} to stop", ids.join(", ")));
    shell.stop_and_wait(ids)?;
    info(&format!("ordering {} to start", ids.join(", ")));
    set_role(shell, ids, Role::Started)
}

pub(super) fn maintenance(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (id, switch) = words.split_first().ok_or(Error::BadArguments)?;
    let value = match switch.concat().to_ascii_lowercase().as_str() {
        "" | "on" | "true" | "yes" => "true",
        "off" | "false" | "no" => "false",
        _ => return Err(Error::BadArguments),
    };
    set_meta(shell, std::slice::from_ref(id), "maintenance", value)
}

fn is_force(word: &str) -> bool {
    matches!(word, "force" | "--force")
}

/// Parses `<rsc> [<node>] [<lifetime>] [force]`.
fn move_request(shell: &Shell, words: &[String]) -> Result<Move, Error> {
    let words = without_empty_node(words);
    let (force, words): (Vec<&String>, Vec<&String>) = words.iter().partition(|word| is_force(word));
    let doc = shell.load()?.1;
    let is_lifetime = |word: &str| Expiry::after(word).is_ok() && known_name(&doc, word).is_err();
    let (id, node, lifetime) = match *words.as_slice() {
        [id] => (id, None, None),
        [id, second] if is_lifetime(second) => (id, None, Some(second)),
        [id, node] => (id, Some(node), None),
        [id, node, lifetime] => (id, Some(node), Some(lifetime)),
        _ => return Err(Error::BadArguments),
    };
    let expiry = |text: &String| Expiry::after(text).map_err(|_| ResourceError::BadLifetime(text.clone()));
    let until = lifetime.map(expiry).transpose()?;
    find(&doc, id)?;
    let node = node.map(|node| known_name(&doc, node)).transpose()?;
    let is_forced = shell.force || !force.is_empty();
    Ok(Move { id: id.clone(), node, until, is_forced, rules: Rules::Crm, ..Move::default() })
}

pub(super) fn move_to(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let request = move_request(shell, words)?;
    let id = &request.id;
    if request.node.is_none() && !request.is_forced {
        return Err(ResourceError::NoTargetNode(id.clone()).into());
    }

    let (node, reports) = shell.store()?.run(|env| resource::move_with_constraint(env, &request))?;
    let direction = if request.node.is_some() { "to" } else { "away from" };
    info(&format!("Move constraint created for {id} {direction} {node}"));
    for report in reports.iter().filter(|_| request.node.is_some()) {
        if let Some(MoveReport::Banned { node, .. }) = report.kind() {
            info(&format!("Ban constraint created for {id} on {node}"));
        }
    }
    info(&format!("Use `crm resource clear {id}` to remove this constraint"));
    Ok(())
}

pub(super) fn ban(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let request = move_request(shell, words)?;
    if words.iter().any(|word| is_force(word)) {
        warn("'force' has no effect on a ban");
    }

    let (node, _) = shell.store()?.run(|env| resource::ban(env, &request))?;
    info(&format!("Ban constraint created for {} on {node}", request.id));
    info(&format!("Use `crm resource clear {}` to remove this constraint", request.id));
    Ok(())
}

pub(super) fn clear(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let words = without_empty_node(words);
    let (ids, node) = words.split_at_checked(1).ok_or(Error::BadArguments)?;
    for id in expand(shell, ids)? {
        let request = Clear {
            id: Some(id.clone()),
            node: node.first().cloned(),
            rules: Rules::Crm,
            ..Clear::default()
        };
        shell.store()?.run(|env| resource::clear(env, &request))?;
        info(&format!("Removed migration constraints for {id}"));
    }
    Ok(())
}
