//! Constraints and fencing levels.

use admin::Code;
use admin::constraint::set::{self, NewSetConstraint, ResourceSet};
use admin::constraint::{self, location, ticket};
use admin::fencing::level::{self, NewLevel, Selector, Target};
use cib_model::constraint::Kind;
use serde::Deserialize;

use crate::calls;
use crate::params::{Flags, Options, Override};

const IN_CLONE: &[Code] = &[Code::ResourceForConstraintIsMultiinstance];
const DUPLICATE: &[Code] = &[Code::DuplicateConstraintsExist];

// "alowed" is upstream's spelling.
calls! { env;
    "constraint.colocation.create_with_set"(
        resource_set_list: Vec<Set>, constraint_options: Options;
        resource_in_clone_alowed: bool, duplication_alowed: bool
    ) => set::add_colocation(
        env.allow(resource_in_clone_alowed, IN_CLONE).allow(duplication_alowed, DUPLICATE),
        &with_sets(resource_set_list, constraint_options),
    ),
    "constraint.get_config"(; evaluate_rules: bool) =>
        Ok(constraint::config(&env.load()?, &Kind::ALL, !evaluate_rules)),
    "constraint.location.create_with_rule"(
        resource_id_type: String, resource_id: String, rule: String, rule_options: Options,
        constraint_options: Options; force_flags: Flags
    ) => {
        let target = match resource_id_type.as_str() {
            "regexp" => location::Target::Pattern(resource_id),
            _ => location::Target::Resource(resource_id),
        };
        let (rule_options, options) = (rule_options.0, constraint_options.0);
        let new = location::NewRuleLocation { target, rule, rule_options, options };
        location::add_with_rule(env.with_flags(&force_flags), &new)
    },
    "constraint.order.create_with_set"(
        resource_set_list: Vec<Set>, constraint_options: Options;
        resource_in_clone_alowed: bool, duplication_alowed: bool
    ) => set::add_order(
        env.allow(resource_in_clone_alowed, IN_CLONE).allow(duplication_alowed, DUPLICATE),
        &with_sets(resource_set_list, constraint_options),
    ),
    "constraint.ticket.create"(
        ticket_key: String, resource_id: String, options: Options;
        resource_in_clone_alowed: bool, duplication_alowed: bool
    ) => {
        let mut options = options.0;
        let role = options.take("rsc-role").filter(|role| !role.is_empty());
        let new = ticket::NewTicket { ticket: ticket_key, resource: resource_id, role, options };
        ticket::add(env.allow(resource_in_clone_alowed, IN_CLONE).allow(duplication_alowed, DUPLICATE), &new)
    },
    "constraint.ticket.create_with_set"(
        resource_set_list: Vec<Set>, constraint_options: Options;
        resource_in_clone_alowed: bool, duplication_alowed: bool
    ) => set::add_ticket(
        env.allow(resource_in_clone_alowed, IN_CLONE).allow(duplication_alowed, DUPLICATE),
        &with_sets(resource_set_list, constraint_options),
    ),
    "constraint.ticket.remove"(ticket_key: String, resource_id: String) =>
        ticket::delete(env, &ticket_key, &resource_id),

    "fencing_topology.add_level"(
        level: Level, target_type: String, target_value: TargetValue, devices: Vec<String>;
        level_id: Option<String>, force_device: bool, force_node: bool
    ) => level::add(
        env.allow(force_device, &[Code::StonithResourcesDoNotExist]).allow(force_node, &[Code::NodeNotFound]),
        &NewLevel { level: level.into(), target: target_value.of_type(&target_type), devices, id: level_id },
    ),
    "fencing_topology.get_config_dto"() => Ok(level::config(&env.load()?)),
    "fencing_topology.remove_all_levels"() => level::remove(env, &Selector::default()),
    "fencing_topology.remove_levels_by_params"(
        ; level: Option<Level>, target_type: Option<String>, target_value: Option<TargetValue>,
        devices: Option<Vec<String>>
    ) => level::remove(env, &Selector {
        level: level.map(String::from),
        target: target_value.map(|value| value.of_type(target_type.as_deref().unwrap_or("node"))),
        devices: devices.unwrap_or_default(),
    }),
    "fencing_topology.verify"() => {
        let found = level::verify(&env.load()?);
        env.settle(found)
    },
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Set {
    ids: Vec<String>,
    #[serde(default)]
    options: Options,
}

fn with_sets(sets: Vec<Set>, options: Options) -> NewSetConstraint {
    let sets = sets.into_iter().map(|set| ResourceSet { resources: set.ids, options: set.options.0 });
    NewSetConstraint { sets: sets.collect(), options: options.0 }
}

/// A node name or pattern, or an attribute with its value.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum TargetValue {
    Name(String),
    Attribute(String, String),
}

impl TargetValue {
    fn of_type(self, target_type: &str) -> Target {
        match self {
            TargetValue::Attribute(name, value) => Target::Attribute { name, value },
            TargetValue::Name(pattern) if target_type == "regexp" => Target::Pattern(pattern),
            TargetValue::Name(node) => Target::Node(node),
        }
    }
}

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
