//! Checks of resource options against an agent's metadata.

use std::collections::BTreeMap;

use cib_model::resource::{Kind, Resource};
use cib_model::{Pairs, role};
use xml::Document;

use super::metadata::OLD_FENCE_PARAMETERS;
use super::{Action, AgentName, Metadata, Parameter};
use crate::report::common::{self, Common, invalid_options};
use crate::report::{quoted_list, strings};
use crate::validation::ON_FAIL;
use crate::values::seconds;
use crate::{Env, Report, Reports, Severity, reports};

reports! {
    pub enum ValidationReport {
        EmptyValue { option_name: String } = InvalidOptionValue("{option_name} cannot be empty"),
        AlternativeMissing { option_type: &'static str, option_name: String, deprecated_names: Vec<String> } =
            RequiredOptionOfAlternativesIsMissing(
                "{option_type} option '{option_name}'{} has to be specified",
                String::from_iter(deprecated_names.iter().map(|name| format!(" or '{name}' (deprecated)")))
            ),
        NotUnique { instance_attr_name: String, instance_attr_value: String, agent_name: String, resource_id_list: Vec<String> } =
            ResourceInstanceAttrValueNotUnique(
                "Value '{instance_attr_value}' of option '{instance_attr_name}' is not unique across '{agent_name}' \
                 resources. Following resources are configured with the same value of the instance attribute: {}",
                quoted_list(resource_id_list)
            ),
        GroupNotUnique {
            group_name: String,
            instance_attrs_map: BTreeMap<String, String>,
            agent_name: String,
            resource_id_list: Vec<String>,
        } = ResourceInstanceAttrGroupValueNotUnique(
            "Value {} of options {} (group '{group_name}') is not unique across '{agent_name}' resources. Following \
             resources are configured with the same values of the instance attributes: {}",
            Vec::from_iter(instance_attrs_map.values().map(|value| format!("'{value}'"))).join(", "),
            Vec::from_iter(instance_attrs_map.keys().map(|name| format!("'{name}'"))).join(", "),
            quoted_list(resource_id_list)
        ),
        /// `allowed_values` is empty if the agent's actions are unknown.
        UnknownAction { option_name: &'static str, option_value: String, allowed_values: String } = InvalidOptionValue(
            "'{option_value}' is not a valid {option_name} value{}{allowed_values}",
            if allowed_values.is_empty() { "" } else { ", use " }
        ),
        IntervalAdapted { operation_name: String, original_interval: String, adapted_interval: String } =
            ResourceOperationIntervalAdapted(
                "changing a {operation_name} operation interval from {original_interval} to {adapted_interval} to make the \
                 operation unique"
            ),
        /// Each entry is an action and its equal intervals, as they were written.
        DuplicateIntervals { duplications: Vec<(String, Vec<String>)> } = ResourceOperationIntervalDuplication(
            "multiple specification of the same operation with the same interval:{}",
            String::from_iter(duplications.iter().map(|(name, all)| format!("\n{name} with intervals {}", all.join(", "))))
        ),
    }
}

/// Attributes of `<op>` that a user may give; OCF_CHECK_LEVEL goes into a set inside it.
const OPERATION_ATTRIBUTES: &[&str] = &[
    "OCF_CHECK_LEVEL",
    "description",
    "enabled",
    "id",
    "interval",
    "interval-origin",
    "name",
    "on-fail",
    "record-pending",
    "role",
    "start-delay",
    "timeout",
];

/// The interval of an operation for which none is given.
pub fn default_interval(operation: &str) -> &'static str {
    if operation == "monitor" { "60s" } else { "0s" }
}

impl Metadata {
    /// Whether a resource of this agent can have this parameter.
    pub fn accepts(&self, name: &str) -> bool {
        let implied: &[&str] = match self.name.class.as_str() {
            // The fencer reads this one, but does not list it.
            "stonith" => &["provides"],
            // The shell library of OCF agents reads these.
            "ocf" => &["trace_ra", "trace_file", "trace_dir"],
            _ => &[],
        };
        self.parameter(name).is_some() || implied.contains(&name)
    }

    /// The deprecated parameters that this one replaces.
    fn predecessors<'m>(&'m self, parameter: &'m Parameter) -> impl Iterator<Item = &'m str> {
        let old = self.parameters.iter().filter(|old| old.deprecated_by.contains(&parameter.name));
        old.map(|old| old.name.as_str())
    }

    /// The required parameters that are not set. A deprecated parameter satisfies the requirement for its replacement.
    pub fn missing_parameters(&self, is_set: impl Fn(&str) -> bool) -> Vec<&Parameter> {
        let required = self.parameters.iter().filter(|parameter| parameter.required && !parameter.deprecated);
        required
            .filter(|parameter| !is_set(&parameter.name) && !self.predecessors(parameter).any(&is_set))
            .collect()
    }

    /// The parameters whose combined values must be unique among the resources of this agent, by the name of their group.
    pub fn unique_groups(&self) -> BTreeMap<&str, Vec<&str>> {
        let mut groups: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for parameter in &self.parameters {
            if let Some(group) = &parameter.unique_group {
                groups.entry(group).or_default().push(&parameter.name);
            }
        }
        groups
    }
}

/// Validates instance attributes. For an update, `resource` has the id and the current values.
pub fn instance_attributes(
    metadata: &Metadata,
    given: &Pairs,
    resource: Option<(&str, &BTreeMap<String, String>)>,
    doc: &Document,
) -> Vec<Report> {
    let is_fence_agent = metadata.name.is_fence_agent();
    let kind = if is_fence_agent { "stonith" } else { "resource" };
    let (own_id, current) = resource.unzip();

    // An empty value removes a parameter, which a new resource cannot have yet.
    let mut reports = Vec::new();
    let mut assigned = BTreeMap::new();
    let mut after = current.cloned().unwrap_or_default();
    for (name, value) in given.iter() {
        if !value.is_empty() {
            assigned.insert(name, value);
            after.insert(name.into(), value.into());
        } else if resource.is_some() {
            after.remove(name);
        } else {
            reports.push(Report::new(ValidationReport::EmptyValue { option_name: name.into() }));
        }
    }

    // A fixed `action` would override what the fencer asks for, so a warning is not enough.
    let fixes_action = is_fence_agent && assigned.contains_key("action");
    let deprecations = metadata
        .parameters
        .iter()
        .filter(|old| old.deprecated && assigned.contains_key(old.name.as_str()))
        .filter(|old| !(fixes_action && old.name == "action"))
        .map(|old| common::deprecated_option(&old.name, &old.deprecated_by, kind));

    if metadata.exists {
        unknown_names(metadata, given, current, kind, &mut reports);
    }
    reports.extend(deprecations);
    missing_names(metadata, given, &after, resource.is_some(), kind, &mut reports);
    if fixes_action {
        let advice = common::deprecated_option("action", &["pcmk_off_action", "pcmk_reboot_action"], kind);
        reports.push(Report { severity: Severity::Error, forceable: true, ..advice });
    }
    reports.extend(Claim::all(metadata, &assigned).filter_map(|claim| claim.conflict(doc, own_id)));
    reports
}

fn unknown_names(
    metadata: &Metadata,
    given: &Pairs,
    current: Option<&BTreeMap<String, String>>,
    kind: &str,
    reports: &mut Vec<Report>,
) {
    let unknown: Vec<&str> = given
        .iter()
        .map(|(name, _)| name)
        .filter(|name| !metadata.accepts(name) && !current.is_some_and(|c| c.contains_key(*name)))
        .collect();
    let is_of_today = |name: &&str| kind != "stonith" || !OLD_FENCE_PARAMETERS.contains(name);
    let allowed = metadata.parameters.iter().map(|p| p.name.as_str()).filter(is_of_today);
    reports.extend(invalid_options(&unknown, allowed, kind));
}

fn missing_names(
    metadata: &Metadata,
    given: &Pairs,
    after: &BTreeMap<String, String>,
    update: bool,
    kind: &'static str,
    reports: &mut Vec<Report>,
) {
    let mut missing: Vec<&str> = Vec::new();
    for parameter in metadata.missing_parameters(|name| after.contains_key(name)) {
        let predecessors: Vec<&str> = metadata.predecessors(parameter).collect();
        // An update is an error only if it removes the parameter itself.
        if update && !given.has(&parameter.name) && !predecessors.iter().any(|name| given.has(name)) {
            continue;
        }
        if predecessors.is_empty() {
            missing.push(&parameter.name);
        } else {
            let (option_name, deprecated_names) = (parameter.name.clone(), strings(predecessors));
            reports.push(Report::forceable(ValidationReport::AlternativeMissing {
                option_type: kind,
                option_name,
                deprecated_names,
            }));
        }
    }
    reports.extend(common::required_options(&missing, kind).map(|report| report.forceable_if(true)));
}

/// A combination of parameter values that only one resource of an agent may have.
struct Claim<'a> {
    agent: &'a AgentName,
    group: &'a str,
    /// A parameter that is not assigned has the empty value.
    values: BTreeMap<String, String>,
}

impl<'a> Claim<'a> {
    /// The claims that assigning these values makes.
    fn all(metadata: &'a Metadata, assigned: &BTreeMap<&str, &str>) -> impl Iterator<Item = Claim<'a>> {
        let entry = |name: &str| (name.into(), assigned.get(name).copied().unwrap_or_default().into());
        let claims = metadata.unique_groups().into_iter().map(move |(group, names)| Claim {
            agent: &metadata.name,
            group,
            values: names.into_iter().map(entry).collect(),
        });
        claims.filter(|claim| claim.values.values().any(|value| !value.is_empty()))
    }

    fn is_held_by(&self, resource: Resource<'_>) -> bool {
        resource.is(Kind::Primitive)
            && self.values.iter().all(|(name, value)| resource.parameter(name).unwrap_or_default() == value)
            && resource.agent() == *self.agent
    }

    /// A forceable error if a resource other than `own_id` has these values.
    fn conflict(self, doc: &Document, own_id: Option<&str>) -> Option<Report> {
        let holders = Resource::all(doc).filter(|resource| self.is_held_by(*resource)).map(Resource::id);
        let mut resource_id_list = strings(holders.filter(|id| Some(*id) != own_id));
        if resource_id_list.is_empty() {
            return None;
        }

        resource_id_list.sort();
        let agent_name = self.agent.to_string();
        Some(Report::forceable(match self.values.first_key_value() {
            Some((name, value)) if self.values.len() == 1 => ValidationReport::NotUnique {
                instance_attr_name: name.clone(),
                instance_attr_value: value.clone(),
                agent_name,
                resource_id_list,
            },
            _ => ValidationReport::GroupNotUnique {
                group_name: self.group.into(),
                instance_attrs_map: self.values,
                agent_name,
                resource_id_list,
            },
        }))
    }
}

/// Validates the operations of a new resource. Returns them in their canonical spelling, each with an interval.
pub fn check_operations(
    metadata: &Metadata,
    given: &[Pairs],
    new_roles: bool,
    reports: &mut Reports,
) -> Vec<Pairs> {
    let mut all = given.to_vec();
    for operation in &mut all {
        check_operation(metadata, operation, reports);
        if let Some(role) = operation.value("role").map(|role| role::for_cib(role, new_roles).to_string()) {
            operation.set("role", &role);
        }
        operation.0.retain(|(_, value)| !value.is_empty());
        if !operation.has("interval") {
            operation.set("interval", default_interval(operation.value("name").unwrap_or_default()));
        }
    }
    reports.extend(duplicate_intervals(&all));
    all
}

/// Adds the operations that the agent recommends, for the actions that `operations` does not have.
pub fn add_default_operations(
    env: &mut Env<'_>,
    metadata: &Metadata,
    operations: &mut Vec<Pairs>,
    monitors_only: bool,
    new_roles: bool,
) {
    let mut defaults = metadata.default_operations(monitors_only);
    defaults.retain(|action| !operations.iter().any(|given| given.value("name") == Some(&action.name)));
    let mut used = Vec::new();
    operations.extend(defaults.iter().map(|action| from_action(env, action, new_roles, &mut used)));
}

/// `used` has the action and the interval in seconds of the operations so far; each such pair must be unique.
fn from_action<'a>(
    env: &mut Env<'_>,
    action: &'a Action,
    new_roles: bool,
    used: &mut Vec<(&'a str, u64)>,
) -> Pairs {
    let name = action.name.as_str();
    let written = action.interval.as_deref().unwrap_or(default_interval(name));
    let mut interval = written.to_string();
    if let Some(original) = seconds(written) {
        let free =
            (original..u64::MAX).find(|candidate| !used.contains(&(name, *candidate))).unwrap_or(original);
        if free != original {
            interval = free.to_string();
            env.warn(ValidationReport::IntervalAdapted {
                operation_name: name.into(),
                original_interval: written.into(),
                adapted_interval: interval.clone(),
            });
        }
        used.push((name, free));
    }
    let mut operation = Pairs::default();
    operation.set("name", name);
    operation.set("interval", &interval);
    if let Some(delay) = &action.start_delay {
        operation.set("start-delay", delay);
    }
    if let Some(timeout) = &action.timeout {
        operation.set("timeout", timeout);
    }
    if let Some(found) = &action.role {
        operation.set("role", role::for_cib(found, new_roles));
    }
    if let Some(depth) = action.depth.as_deref().filter(|d| *d != "0") {
        operation.set("OCF_CHECK_LEVEL", depth);
    }
    operation
}

/// Validates one operation, including its `name`, and converts its values to their canonical spelling.
pub fn check_operation(metadata: &Metadata, operation: &mut Pairs, reports: &mut Reports) {
    const KIND: &str = "resource operation";
    let unknown: Vec<&str> =
        operation.iter().map(|(n, _)| n).filter(|n| !OPERATION_ATTRIBUTES.contains(n)).collect();
    reports.extend(
        invalid_options(&unknown, OPERATION_ATTRIBUTES.iter().copied(), KIND).map(|r| r.forceable_if(false)),
    );
    let name = operation.value("name").unwrap_or_default();
    if !metadata.has_action(name) {
        let names = metadata.actions.iter().map(|action| action.name.as_str());
        let (option_value, allowed_values) = (name.into(), quoted_list(names.clone()));
        let kind =
            ValidationReport::UnknownAction { option_name: "operation name", option_value, allowed_values };
        reports.push(Report::forceable(kind).meant(name, names));
    }
    if let Some(given) = operation.value("role") {
        match role::capitalize(given) {
            role if role::ALL.contains(&role.as_str()) => operation.set("role", &role),
            _ => reports.push(common::invalid_value(
                "role",
                given,
                "'Promoted', 'Started', 'Stopped', 'Unpromoted'",
            )),
        }
    }
    reports.extend(one_of(operation, "on-fail", ON_FAIL));
    reports.extend(one_of(operation, "record-pending", BOOLEANS));
    reports.extend(one_of(operation, "enabled", BOOLEANS));
    let exclusive = ["interval-origin", "start-delay"];
    if exclusive.iter().all(|option| operation.has(option)) {
        reports.push(Report::new(Common::MutuallyExclusiveOptions {
            option_names: strings(exclusive),
            option_type: KIND.into(),
        }));
    }
    reports.extend(operation.value("id").into_iter().flat_map(|id| common::invalid_id("operation id", id)));
    for option in ["interval", "timeout"] {
        let invalid = operation.value(option).filter(|value| seconds(value).is_none());
        reports
            .extend(invalid.map(|value| {
                common::invalid_value(option, value, "time interval (e.g. 1, 2s, 3m, 4h, ...)")
            }));
    }
}

const BOOLEANS: &[&str] = &["0", "1", "false", "true"];

fn one_of(operation: &mut Pairs, option: &str, allowed: &[&str]) -> Option<Report> {
    let given = operation.value(option)?;
    let lower = given.to_lowercase();
    if allowed.contains(&lower.as_str()) {
        operation.set(option, &lower);
        return None;
    }
    let kind = if allowed == BOOLEANS { "a boolean value: " } else { "" };
    Some(common::invalid_value(option, given, &format!("{kind}{}", quoted_list(allowed))))
}

fn duplicate_intervals(all: &[Pairs]) -> Option<Report> {
    let mut duplications: Vec<(String, Vec<String>)> = Vec::new();
    for operation in all {
        let [name, interval] = ["name", "interval"].map(|key| operation.value(key).unwrap_or_default());
        let is_equal = |other: &String| seconds(other) == seconds(interval);
        match duplications
            .iter_mut()
            .find(|(known, intervals)| known == name && intervals.iter().any(is_equal))
        {
            Some((_, intervals)) => intervals.push(interval.into()),
            None => duplications.push((name.into(), vec![interval.into()])),
        }
    }
    duplications.retain(|(_, intervals)| intervals.len() > 1);
    (!duplications.is_empty()).then(|| Report::new(ValidationReport::DuplicateIntervals { duplications }))
}
