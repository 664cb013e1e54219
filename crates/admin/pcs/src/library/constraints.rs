//! Constraints and fencing levels.

use serde::Deserialize;
use serde_json::Value;

use super::line::{Line, Options};
use super::{Access, Answer, Call, Session, arguments, change, data, read};
use crate::library::Arguments;

pub const CALLS: &[Call] = &[
    Call {
        name: "constraint.colocation.create_with_set",
        access: Access::Write,
        run: change::<ColocationSet>,
    },
    Call { name: "constraint.get_config", access: Access::Read, run: data::<Config> },
    Call { name: "constraint.location.create_with_rule", access: Access::Write, run: change::<LocationRule> },
    Call { name: "constraint.order.create_with_set", access: Access::Write, run: change::<OrderSet> },
    Call { name: "constraint.ticket.create", access: Access::Write, run: change::<Ticket> },
    Call { name: "constraint.ticket.create_with_set", access: Access::Write, run: change::<TicketSet> },
    Call { name: "constraint.ticket.remove", access: Access::Write, run: remove_ticket },
    Call { name: "fencing_topology.add_level", access: Access::Write, run: change::<AddLevel> },
    Call { name: "fencing_topology.get_config_dto", access: Access::Read, run: data::<Levels> },
    Call { name: "fencing_topology.remove_all_levels", access: Access::Write, run: change::<RemoveLevels> },
    Call {
        name: "fencing_topology.remove_levels_by_params",
        access: Access::Write,
        run: change::<RemoveLevel>,
    },
    Call { name: "fencing_topology.verify", access: Access::Write, run: change::<Verify> },
];

/// One set of resources.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Set {
    ids: Vec<String>,
    #[serde(default)]
    options: Options,
}

const IN_CLONE: &[&str] = &["RESOURCE_FOR_CONSTRAINT_IS_MULTIINSTANCE"];
const DOUBLE: &[&str] = &["DUPLICATE_CONSTRAINTS_EXIST"];

fn with_sets(path: &str, sets: Vec<Set>, options: Options, in_clone: bool, double: bool) -> Line {
    let mut line = Line::to(path);
    for (at, set) in sets.into_iter().enumerate() {
        if at > 0 {
            line = line.word("set");
        }
        line = line.words(set.ids).pairs(set.options);
    }
    line.section("setoptions", options).allow(in_clone, IN_CLONE).allow(double, DOUBLE)
}

arguments!(ColocationSet { resource_set_list: Vec<Set>, constraint_options: Options;
        resource_in_clone_alowed: bool, duplication_alowed: bool } |a|
    with_sets("constraint colocation set", a.resource_set_list, a.constraint_options, a.resource_in_clone_alowed,
        a.duplication_alowed));
arguments!(OrderSet { resource_set_list: Vec<Set>, constraint_options: Options;
        resource_in_clone_alowed: bool, duplication_alowed: bool } |a|
    with_sets("constraint order set", a.resource_set_list, a.constraint_options, a.resource_in_clone_alowed,
        a.duplication_alowed));
arguments!(TicketSet { resource_set_list: Vec<Set>, constraint_options: Options;
        resource_in_clone_alowed: bool, duplication_alowed: bool } |a|
    with_sets("constraint ticket set", a.resource_set_list, a.constraint_options, a.resource_in_clone_alowed,
        a.duplication_alowed));
arguments!(Ticket { ticket_key: String, resource_id: String, options: Options;
        resource_in_clone_alowed: bool, duplication_alowed: bool } |a| {
    let mut options = a.options;
    let role = options.remove("rsc-role").filter(|role| !role.is_empty());
    Line::to("constraint ticket add")
        .word(a.ticket_key)
        .words(role)
        .word(a.resource_id)
        .pairs(options)
        .allow(a.resource_in_clone_alowed, IN_CLONE)
        .allow(a.duplication_alowed, DOUBLE)
});
arguments!(
    RemoveTicket { ticket_key: String, resource_id: String }
        | a
        | Line::to("constraint ticket delete").word(a.ticket_key).word(a.resource_id)
);
arguments!(Config { ; evaluate_rules: bool } |a|
    Line::to("constraint config").valued("--output-format", Some("json".into())).option("--all", !a.evaluate_rules));

/// Whether there was such a constraint: that there is none is no failure here.
fn remove_ticket(session: &mut Session<'_>, params: Value) -> Answer {
    let arguments: RemoveTicket = read(session, params)?;
    let (result, reports) = session.kept(|session| session.run(arguments.line()));
    let is_missing = |text: &str| text.starts_with("no matching ticket constraint");
    if result.is_err() && reports.iter().all(|report| is_missing(&report.text)) {
        return Ok(false.into());
    }
    reports.into_iter().for_each(|report| (session.tell)(report));
    result.map(|_| true.into())
}

arguments!(LocationRule { resource_id_type: String, resource_id: String, rule: String, rule_options: Options,
        constraint_options: Options; force_flags: Vec<String> } |a| {
    let resource =
        if a.resource_id_type == "regexp" { format!("regexp%{}", a.resource_id) } else { a.resource_id };
    // Both have an id; the command calls that of the constraint by another name.
    let constraint = a.constraint_options.into_iter();
    let constraint = constraint.map(|(name, value)| (if name == "id" { "constraint-id".into() } else { name }, value));
    Line::to("constraint location")
        .word(resource)
        .word("rule")
        .pairs(a.rule_options)
        .pairs(constraint.collect())
        .word(a.rule)
        .force(a.force_flags)
});

/// What a level is for: a name or pattern, or an attribute and its value.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Target {
    Name(String),
    Attribute(String, String),
}

fn target(kind: &str, target: Target) -> String {
    match (kind, target) {
        (_, Target::Attribute(name, value)) => format!("attrib%{name}={value}"),
        ("regexp", Target::Name(pattern)) => format!("regexp%{pattern}"),
        (_, Target::Name(name)) => format!("node%{name}"),
    }
}

/// A level as a number or as text.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Level {
    Number(u32),
    Text(String),
}

impl From<Level> for String {
    fn from(level: Level) -> String {
        match level {
            Level::Number(number) => number.to_string(),
            Level::Text(text) => text,
        }
    }
}

arguments!(AddLevel { level: Level, target_type: String, target_value: Target, devices: Vec<String>;
        level_id: Option<String>, force_device: bool, force_node: bool } |a|
    Line::to("stonith level add")
        .word(a.level)
        .word(target(&a.target_type, a.target_value))
        .words(a.devices)
        .pair("id", a.level_id)
        .allow(a.force_device, &["STONITH_RESOURCES_DO_NOT_EXIST"])
        .allow(a.force_node, &["NODE_NOT_FOUND"]));
arguments!(Levels {} | _a | Line::to("stonith level config").valued("--output-format", Some("json".into())));
arguments!(RemoveLevels {} | _a | Line::to("stonith level clear"));
arguments!(Verify {} | _a | Line::to("stonith level verify"));
arguments!(RemoveLevel { ; level: Option<Level>, target_type: Option<String>, target_value: Option<Target>,
        devices: Option<Vec<String>> } |a| {
    let target = a.target_value.map(|value| target(a.target_type.as_deref().unwrap_or("node"), value));
    let mut line = match a.level {
        Some(level) => Line::to("stonith level delete").word(level),
        None => Line::to("stonith level clear"),
    };
    if let Some(target) = target {
        line = line.word("target").word(target);
    }
    match a.devices.filter(|devices| !devices.is_empty()) {
        Some(devices) => line.word("stonith").words(devices),
        None => line,
    }
});
