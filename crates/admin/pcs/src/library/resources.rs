//! Resources, fence devices, tags, and what the cluster knows of them.

use std::collections::BTreeSet;

use cib_model::find;
use serde_json::{Map, Value, json};

use super::line::{Line, Options, Wait};
use super::report::{FORCE, Report};
use super::{Access, Answer, Call, Refused, Session, arguments, change, data, read};
use crate::cmd::resource;
use crate::library::Arguments;

pub const CALLS: &[Call] = &[
    Call { name: "cib.element_description_get", access: Access::Read, run: super::text::<GetDescription> },
    Call { name: "cib.element_description_set", access: Access::Write, run: change::<SetDescription> },
    Call { name: "cib.remove_elements", access: Access::Write, run: remove_elements },
    Call { name: "resource.ban", access: Access::Write, run: change::<Ban> },
    Call { name: "resource.create", access: Access::Write, run: change::<Create> },
    Call { name: "resource.create_as_clone", access: Access::Write, run: change::<CreateClone> },
    Call { name: "resource.create_in_group", access: Access::Write, run: change::<CreateInGroup> },
    Call { name: "resource.disable", access: Access::Write, run: |s, params| switch(s, params, "disable") },
    Call { name: "resource.disable_safe", access: Access::Write, run: change::<DisableSafe> },
    Call { name: "resource.disable_simulate", access: Access::Read, run: simulate },
    Call { name: "resource.enable", access: Access::Write, run: |s, params| switch(s, params, "enable") },
    Call { name: "resource.get_cibsecrets", access: Access::Superuser, run: secrets },
    Call { name: "resource.get_configured_resources", access: Access::Read, run: configured },
    Call { name: "resource.group_add", access: Access::Write, run: change::<GroupAdd> },
    Call { name: "resource.manage", access: Access::Write, run: change::<Manage> },
    Call { name: "resource.move", access: Access::Write, run: change::<Move> },
    Call { name: "resource.move_autoclean", access: Access::Write, run: change::<MoveAutoclean> },
    Call { name: "resource.restart", access: Access::Write, run: change::<Restart> },
    Call { name: "resource.stop", access: Access::Write, run: stop },
    Call { name: "resource.unmanage", access: Access::Write, run: change::<Unmanage> },
    Call { name: "resource.unmove_unban", access: Access::Write, run: change::<Clear> },
    Call { name: "resource.update_meta", access: Access::Write, run: change::<UpdateMeta> },
    Call { name: "stonith.create", access: Access::Write, run: change::<CreateDevice> },
    Call { name: "tag.get_config_dto", access: Access::Read, run: data::<Tags> },
];

const ABSENT_AGENT: &[&str] = &["UNABLE_TO_GET_AGENT_METADATA"];
const INVALID_OPERATION: &[&str] = &[
    "INVALID_OPTIONS/resource operation",
    "REQUIRED_OPTIONS_ARE_MISSING/resource operation",
    "INVALID_OPTION_VALUE",
];
const INVALID_ATTRIBUTES: &[&str] = &[
    "INVALID_OPTIONS/resource",
    "INVALID_OPTIONS/stonith",
    "REQUIRED_OPTIONS_ARE_MISSING/resource",
    "REQUIRED_OPTIONS_ARE_MISSING/stonith",
    "RESOURCE_INSTANCE_ATTR_GROUP_VALUE_NOT_UNIQUE",
    "RESOURCE_INSTANCE_ATTR_VALUE_NOT_UNIQUE",
    "AGENT_SELF_VALIDATION_RESULT",
];
const NOT_SUITABLE: &[&str] = &["USE_COMMAND_NODE_ADD_REMOTE", "USE_COMMAND_NODE_ADD_GUEST"];

/// Operations: each has its name among its options.
fn operations(mut line: Line, operations: Vec<Options>) -> Line {
    for mut operation in operations {
        let Some(name) = operation.remove("name") else {
            line.fault = Some("an operation has no name".into());
            return line;
        };
        // The command wants to hear something of each.
        if operation.is_empty() {
            operation.insert("interval".into(), admin::agent::default_interval(&name).to_string());
        }
        line = line.word("op").word(name).pairs(operation);
    }
    line
}

/// What the three ways to create a resource have in common.
macro_rules! create {
    ($name:ident { $($need:ident: $type:ty),* ; $($may:ident: $kind:ty),* } |$own:ident, $line:ident| $rest:expr) => {
        arguments!($name { resource_id: String, resource_agent_name: String, operation_list: Vec<Options>,
                meta_attributes: Options, instance_attributes: Options $(, $need: $type)* ;
                allow_absent_agent: bool, allow_invalid_operation: bool, allow_invalid_instance_attributes: bool,
                use_default_operations: Option<bool>, ensure_disabled: bool, wait: Wait,
                allow_not_suitable_command: bool, enable_agent_self_validation: bool $(, $may: $kind)* } |$own| {
            let $line = Line::to("resource create").word($own.resource_id).word($own.resource_agent_name)
                .pairs($own.instance_attributes)
                .option("--future", true)
                .option("--disabled", $own.ensure_disabled)
                .option("--no-default-ops", $own.use_default_operations == Some(false))
                .option("--agent-validation", $own.enable_agent_self_validation)
                .wait($own.wait)
                .allow($own.allow_absent_agent, ABSENT_AGENT)
                .allow($own.allow_invalid_operation, INVALID_OPERATION)
                .allow($own.allow_invalid_instance_attributes, INVALID_ATTRIBUTES)
                .allow($own.allow_not_suitable_command, NOT_SUITABLE);
            let $line = operations($line, $own.operation_list).section("meta", $own.meta_attributes);
            $rest
        });
    };
}

create!(Create { ; } |a, line| line);
create!(CreateClone { clone_meta_options: Options; clone_id: Option<String>,
        allow_incompatible_clone_meta_attributes: bool } |a, line|
    line.word("clone")
        .words(a.clone_id)
        .section("meta", a.clone_meta_options)
        .allow(a.allow_incompatible_clone_meta_attributes, &["RESOURCE_CLONE_INCOMPATIBLE_META_ATTRIBUTES"]));
create!(CreateInGroup { group_id: String; adjacent_resource_id: Option<String>, put_after_adjacent: bool } |a, line| {
    let line = line.word("group").word(a.group_id);
    match a.adjacent_resource_id {
        Some(other) => line.word(if a.put_after_adjacent { "after" } else { "before" }).word(other),
        None => line,
    }
});

arguments!(CreateDevice { stonith_id: String, stonith_agent_name: String, operations: Vec<Options>,
        meta_attributes: Options, instance_attributes: Options;
        allow_absent_agent: bool, allow_invalid_operation: bool, allow_invalid_instance_attributes: bool,
        use_default_operations: Option<bool>, ensure_disabled: bool, wait: Wait, enable_agent_self_validation: bool } |a| {
    let line = Line::to("stonith create")
        .word(a.stonith_id)
        .word(a.stonith_agent_name)
        .pairs(a.instance_attributes)
        .option("--disabled", a.ensure_disabled)
        .option("--no-default-ops", a.use_default_operations == Some(false))
        .option("--agent-validation", a.enable_agent_self_validation)
        .wait(a.wait)
        .allow(a.allow_absent_agent, ABSENT_AGENT)
        .allow(a.allow_invalid_operation, INVALID_OPERATION)
        .allow(a.allow_invalid_instance_attributes, INVALID_ATTRIBUTES);
    operations(line, a.operations).section("meta", a.meta_attributes)
});

arguments!(Ban { resource_id: String; node: Option<String>, master: bool, lifetime: Option<String>, wait: Wait } |a|
    Line::to("resource ban")
        .word(a.resource_id)
        .words(a.node)
        .pair("lifetime", a.lifetime)
        .option("--promoted", a.master)
        .wait(a.wait));
arguments!(Move { resource_id: String; node: Option<String>, master: bool, lifetime: Option<String>, wait: Wait } |a|
    Line::to("resource move-with-constraint")
        .word(a.resource_id)
        .words(a.node)
        .pair("lifetime", a.lifetime)
        .option("--promoted", a.master)
        .wait(a.wait));
arguments!(MoveAutoclean { resource_id: String; node: Option<String>, master: bool, wait_timeout: i64, strict: bool } |a|
    Line::to("resource move")
        .word(a.resource_id)
        .words(a.node)
        .option("--promoted", a.master)
        .option("--strict", a.strict)
        .wait(u64::try_from(a.wait_timeout).ok().filter(|limit| *limit > 0).map(Wait::Seconds).unwrap_or_default()));
arguments!(Clear { resource_id: String; node: Option<String>, master: bool, expired: bool, wait: Wait } |a|
    Line::to("resource clear")
        .word(a.resource_id)
        .words(a.node)
        .option("--promoted", a.master)
        .option("--expired", a.expired)
        .wait(a.wait));
arguments!(Restart { resource_id: String; node: Option<String>, timeout: Option<String> } |a|
    Line::to("resource restart")
        .word(a.resource_id)
        .words(a.node)
        .wait(a.timeout.map(Wait::Text).unwrap_or_default()));
arguments!(Manage { resource_or_tag_ids: Vec<String>; with_monitor: bool } |a|
    Line::to("resource manage").by(resource::manage).words(a.resource_or_tag_ids).option("--monitor", a.with_monitor));
arguments!(Unmanage { resource_or_tag_ids: Vec<String>; with_monitor: bool } |a|
    Line::to("resource unmanage").by(resource::unmanage).words(a.resource_or_tag_ids).option("--monitor", a.with_monitor));
arguments!(UpdateMeta { resource_id: String, meta_attrs: Options; force_flags: Vec<String> } |a|
    Line::to("resource meta").by(resource::meta).word(a.resource_id).pairs(a.meta_attrs).force(a.force_flags));
arguments!(GroupAdd { group_id: String, resource_id_list: Vec<String>;
        adjacent_resource_id: Option<String>, put_after_adjacent: Option<bool>, wait: Wait } |a| {
    let beside = if a.put_after_adjacent == Some(false) { "--before" } else { "--after" };
    Line::to("resource group add")
        .word(a.group_id)
        .words(a.resource_id_list)
        .valued(beside, a.adjacent_resource_id)
        .wait(a.wait)
});
arguments!(DisableSafe { resource_or_tag_ids: Vec<String>, strict: bool; wait: Wait } |a|
    Line::to("resource disable")
        .words(a.resource_or_tag_ids)
        .option("--safe", true)
        .option("--no-strict", !a.strict)
        .wait(a.wait));
arguments!(
    GetDescription { element_id: String } | a | Line::to("cib element description").word(a.element_id)
);
arguments!(
    SetDescription { element_id: String, description: String }
        | a
        | Line::to("cib element description").word(a.element_id).word(a.description)
);
arguments!(Tags { ; tag_filter: Vec<String> } |a|
    Line::to("tag config").words(a.tag_filter).valued("--output-format", Some("json".into())));

arguments!(Simulate { resource_or_tag_ids: Vec<String>, strict: bool } |a|
    Line::to("resource disable")
        .words(a.resource_or_tag_ids)
        .option("--simulate", true)
        .option("--no-strict", !a.strict));

/// What disabling would do: the text of the simulation, and which other resources it hits.
fn simulate(session: &mut Session<'_>, params: Value) -> Answer {
    let whole = read::<Simulate>(session, params.clone())?.line();
    let brief = read::<Simulate>(session, params)?.line().option("--brief", true);
    let text = session.run(whole)?;
    let others = session.run(brief)?;
    let others: Vec<&str> = others.lines().collect();
    Ok(json!({"plaintext_simulated_status": text, "other_affected_resource_list": others}))
}

#[derive(Debug, serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct Switch {
    resource_or_tag_ids: Vec<String>,
    #[serde(default)]
    wait: Wait,
    #[serde(default)]
    force_flags: Vec<String>,
}

/// Enables or disables. Programs name fence devices and other resources alike; each kind has its command.
fn switch(session: &mut Session<'_>, params: Value, verb: &str) -> Answer {
    let wanted: Switch = read(session, params)?;
    let doc = load(session)?;
    switch_in(session, &doc, wanted, verb)
}

/// Disables the primitives in resources, whatever their own options say, and refuses those that the cluster would not stop.
fn stop(session: &mut Session<'_>, params: Value) -> Answer {
    let mut wanted: Switch = read(session, params)?;
    let doc = load(session)?;
    let parts = |id: &String| match find::resource_or_tagged(&doc, id) {
        Some(nodes) => {
            let inner = nodes.into_iter().flat_map(|node| doc.element(node).descendants());
            let parts = inner.filter(|part| matches!(part.name(), "primitive" | "bundle"));
            parts.filter_map(|part| part.attr("id").map(str::to_string)).collect()
        }
        // The command says what is wrong with it.
        None => vec![id.clone()],
    };
    let ids: BTreeSet<String> = wanted.resource_or_tag_ids.iter().flat_map(parts).collect();
    let standing = admin::resource::State::of(&doc);
    let is_forced = wanted.force_flags.iter().any(|flag| flag == FORCE);
    if let Some(id) = ids.iter().find(|id| !is_forced && !standing.is_managed(id)) {
        (session.tell)(Report { force_code: Some(FORCE), ..Report::error(format!("'{id}' is unmanaged")) });
        return Err(Refused);
    }
    wanted.resource_or_tag_ids = ids.into_iter().collect();
    switch_in(session, &doc, wanted, "disable")
}

fn switch_in(session: &mut Session<'_>, doc: &xml::Document, wanted: Switch, verb: &str) -> Answer {
    let is_device =
        |id: &String| find::resource(doc, id).is_some_and(|node| find::is_stonith(doc.element(node)));
    let (devices, others): (Vec<String>, Vec<String>) =
        wanted.resource_or_tag_ids.into_iter().partition(is_device);
    for (topic, ids) in [("stonith", devices), ("resource", others)] {
        if !ids.is_empty() {
            let line = Line::to(&format!("{topic} {verb}")).words(ids);
            session.run(line.wait(wanted.wait.clone()).force(wanted.force_flags.clone()))?;
        }
    }
    Ok(Value::Null)
}

fn load(session: &mut Session<'_>) -> Result<xml::Document, Refused> {
    session.store().load().map_err(|error| session.refuse(error.to_string()))
}

/// Resources and fence devices in one list, as programs know them.
fn configured(session: &mut Session<'_>, params: Value) -> Answer {
    let _: Map<String, Value> = read(session, params)?;
    let mut all = Map::new();
    for path in ["resource config", "stonith config"] {
        let text = session.run(Line::to(path).valued("--output-format", Some("json".into())))?;
        let part: Map<String, Value> = serde_json::from_str(&text).unwrap_or_default();
        for (kind, items) in part {
            let list = all.entry(kind).or_insert_with(|| json!([]));
            if let (Some(list), Value::Array(items)) = (list.as_array_mut(), items) {
                list.extend(items);
            }
        }
    }
    Ok(Value::Object(all))
}

#[derive(Debug, serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct Elements {
    ids: Vec<String>,
    #[serde(default)]
    force_flags: Vec<String>,
    /// Ours alone, for `/remote/remove_resource`: what runs is stopped first, and not refused.
    #[serde(default)]
    stop: bool,
}

/// Removes constraints, resources, tags and whatever else has one of these ids.
fn remove_elements(session: &mut Session<'_>, params: Value) -> Answer {
    let wanted: Elements = read(session, params)?;
    let doc = load(session)?;
    let configuration = doc.root_element().child("configuration");
    let of = |id: &str| {
        let mut all = configuration.into_iter().flat_map(|all| all.descendants());
        all.find(|element| element.attr("id") == Some(id)).map(|element| element.name())
    };
    let mut lines: Vec<(&str, Vec<String>)> = Vec::new();
    for id in wanted.ids {
        let path = match of(&id) {
            Some("rsc_location" | "rsc_colocation" | "rsc_order" | "rsc_ticket" | "rule") => {
                "constraint delete"
            }
            Some("primitive")
                if find::resource(&doc, &id).is_some_and(|r| find::is_stonith(doc.element(r))) =>
            {
                "stonith delete"
            }
            Some(name) if find::is_resource(name) => "resource delete",
            Some("tag") => "tag delete",
            Some(_) => return Err(session.refuse(format!("'{id}' cannot be removed by this command"))),
            None => return Err(session.refuse(format!("'{id}' does not exist"))),
        };
        match lines.iter_mut().find(|(known, _)| *known == path) {
            Some((_, ids)) => ids.push(id),
            None => lines.push((path, vec![id])),
        }
    }
    for (path, ids) in lines {
        let is_no_stop = path == "resource delete" && !wanted.stop && session.store().is_live();
        session.run(
            Line::to(path).option("--no-stop", is_no_stop).words(ids).force(wanted.force_flags.clone()),
        )?;
    }
    Ok(Value::Null)
}

#[derive(Debug, serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct Secrets {
    /// Resource and name of the option.
    queries: Vec<(String, String)>,
}

fn secrets(session: &mut Session<'_>, params: Value) -> Answer {
    let wanted: Secrets = read(session, params)?;
    let (mut store, mut reports) = (session.store(), Vec::new());
    let values = admin::resource::secrets::values(
        &mut admin::Env::new(&session.paths, &mut *store, &mut reports),
        &wanted.queries,
    );
    let values = values.map_err(|error| session.refuse(error.to_string()))?;
    let one = |((id, name), value): (&(String, String), String)| json!({"resource_id": id, "name": name, "value": value});
    let found: Vec<Value> = wanted.queries.iter().zip(values).map(one).collect();
    Ok(json!({ "resource_secrets": found }))
}
