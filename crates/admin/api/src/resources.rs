//! Resources and fence devices.

use admin::resource::{
    self, Adjacent, Clear, Enable, Expiry, GroupAdd, Manage, Move, MoveAutoclean, Restart, Tolerance,
    UpdateMeta,
};
use admin::{Env, Error};
use serde_json::json;

use crate::calls;
use crate::params::{Flags, Options, Override, Wait, non_empty};

calls! { env;
    "cib.element_description_get"(element_id: String) => resource::description(env, &element_id),
    "cib.element_description_set"(element_id: String, description: String) =>
        resource::set_description(env, &element_id, &description),
    // `stop` is an extension: running resources are stopped first instead of being refused.
    "cib.remove_elements"(ids: Vec<String>; force_flags: Flags, stop: bool) =>
        admin::element::remove(env.with_flags(&force_flags), &ids, stop),
    "resource.ban"(
        resource_id: String; node: Option<String>, master: bool, lifetime: Option<String>, wait: Wait
    ) => resource::ban(env, &moving(resource_id, node, master, lifetime, wait)?).map(drop),
    "resource.disable"(resource_or_tag_ids: Vec<String>; wait: Wait, force_flags: Flags) =>
        switch(env.with_flags(&force_flags), resource::disable, resource_or_tag_ids, wait),
    "resource.disable_safe"(resource_or_tag_ids: Vec<String>, strict: bool; wait: Wait) =>
        resource::disable_safe(
            env,
            &Enable { ids: non_empty(resource_or_tag_ids)?, wait: wait.parse()? },
            tolerance(strict),
        ),
    "resource.disable_simulate"(resource_or_tag_ids: Vec<String>, strict: bool) => {
        let found = resource::simulate_disable(env, &non_empty(resource_or_tag_ids)?, tolerance(strict))?;
        Ok(json!({"plaintext_simulated_status": found.text, "other_affected_resource_list": found.affected}))
    },
    "resource.enable"(resource_or_tag_ids: Vec<String>; wait: Wait, force_flags: Flags) =>
        switch(env.with_flags(&force_flags), resource::enable, resource_or_tag_ids, wait),
    "resource.get_cibsecrets"(queries: Vec<(String, String)>) => {
        let values = resource::secrets::values(env, &queries)?;
        let secrets = queries.iter().zip(values);
        let secrets = secrets.map(|((id, name), value)| json!({"resource_id": id, "name": name, "value": value}));
        Ok(json!({"resource_secrets": secrets.collect::<Vec<_>>()}))
    },
    "resource.get_configured_resources"() => resource::config::configured(env),
    "resource.group_add"(
        group_id: String, resource_id_list: Vec<String>;
        adjacent_resource_id: Option<String>, put_after_adjacent: Option<bool>, wait: Wait
    ) => resource::group_add(env, &GroupAdd {
        group: group_id,
        members: non_empty(resource_id_list)?,
        adjacent: adjacent(adjacent_resource_id, put_after_adjacent.unwrap_or(true)),
        wait: wait.parse()?,
    }),
    "resource.manage"(resource_or_tag_ids: Vec<String>; with_monitor: bool) =>
        resource::manage(env, &Manage { ids: non_empty(resource_or_tag_ids)?, with_monitors: with_monitor }),
    "resource.move"(
        resource_id: String; node: Option<String>, master: bool, lifetime: Option<String>, wait: Wait
    ) => resource::move_with_constraint(env, &moving(resource_id, node, master, lifetime, wait)?).map(drop),
    "resource.move_autoclean"(
        resource_id: String; node: Option<String>, master: bool, wait_timeout: i64, strict: bool
    ) => {
        let timeout = u64::try_from(wait_timeout).ok().filter(|seconds| *seconds > 0);
        let wait = timeout.map_or(admin::Wait::No, admin::Wait::Seconds);
        resource::move_autoclean(env, &MoveAutoclean { id: resource_id, node, promoted_only: master, strict, wait })
    },
    "resource.restart"(resource_id: String; node: Option<String>, timeout: Option<String>) => {
        let timeout_s = match timeout.as_deref().map(admin::Wait::parse).transpose()? {
            Some(admin::Wait::Seconds(seconds)) => Some(seconds),
            _ => None,
        };
        resource::restart(env, &Restart { id: resource_id, node, timeout_s, ..Restart::default() })
    },
    "resource.stop"(resource_or_tag_ids: Vec<String>; wait: Wait, force_flags: Flags) =>
        switch(env.with_flags(&force_flags), resource::stop, resource_or_tag_ids, wait),
    "resource.unmanage"(resource_or_tag_ids: Vec<String>; with_monitor: bool) =>
        resource::unmanage(env, &Manage { ids: non_empty(resource_or_tag_ids)?, with_monitors: with_monitor }),
    "resource.unmove_unban"(
        resource_id: String; node: Option<String>, master: bool, expired: bool, wait: Wait
    ) => resource::clear(env, &Clear {
        id: Some(resource_id),
        node,
        promoted_only: master,
        expired_only: expired,
        wait: wait.parse()?,
        ..Clear::default()
    }),
    "resource.update_meta"(resource_id: String, meta_attrs: Options; force_flags: Flags) =>
        resource::update_meta(
            env.with_flags(&force_flags),
            &UpdateMeta { id: resource_id, meta: meta_attrs.0, wait: admin::Wait::No },
        ),
}

fn switch(
    env: &mut Env<'_>,
    operation: fn(&mut Env<'_>, &Enable) -> Result<(), Error>,
    ids: Vec<String>,
    wait: Wait,
) -> Result<(), Error> {
    if ids.is_empty() { Ok(()) } else { operation(env, &Enable { ids, wait: wait.parse()? }) }
}

fn tolerance(strict: bool) -> Tolerance {
    if strict { Tolerance::Nothing } else { Tolerance::Moves }
}

pub(crate) fn adjacent(id: Option<String>, put_after: bool) -> Option<Adjacent> {
    id.map(if put_after { Adjacent::After } else { Adjacent::Before })
}

fn moving(
    id: String,
    node: Option<String>,
    promoted_only: bool,
    lifetime: Option<String>,
    wait: Wait,
) -> Result<Move, Error> {
    // As on the command line, the `P` of an ISO 8601 duration is optional.
    let prefix = |text: &str| if text.starts_with(|c: char| c.is_ascii_digit()) { "P" } else { "" };
    let until = lifetime.map(|text| Expiry::after(&format!("{}{text}", prefix(&text)))).transpose()?;
    Ok(Move { id, node, promoted_only, until, wait: wait.parse()?, ..Move::default() })
}
