//! The definitions of operations, and their effective settings.

use base::iso8601::Time;
use base::{Task, parse_bool, parse_ms};
use cib_model::nvset::{SetKind, sets};
use cib_model::rules::{RuleInput, resolve};
use cib_model::text::{self, Str, Table, ms_to_s};
use xml::Element;

use super::definition::{add_values, present};
use super::{Attributes, Configuration, Definition, Policy};
use crate::{Recheck, ResourceIdx, Role};

const DEFAULT_TIMEOUT_MS: u32 = 20_000;

/// An `<op>` that has a name.
#[derive(Debug, Clone)]
pub struct Operation {
    pub id: Option<Str>,
    pub task: Task,
    pub interval_ms: u32,
    pub enabled: bool,
    /// The XML attributes other than `id`.
    pub attributes: Table,
    /// Whether it has instance attributes.
    pub has_parameters: bool,
    pub(super) element: Option<xml::NodeId>,
}

impl Operation {
    pub(super) fn read_all(owner: Element<'_>) -> Vec<Operation> {
        let cib = owner.document();
        let Some(list) = owner.child("operations").and_then(|list| resolve(cib, list.id())) else {
            return Vec::new();
        };
        cib.element(list).children_named("op").filter_map(Operation::read).collect()
    }

    fn read(op: Element<'_>) -> Option<Operation> {
        Some(Operation {
            id: op.attr("id").map(Str::from),
            task: op.attr("name")?.into(),
            interval_ms: text::interval_ms(op.attr("interval")),
            enabled: op.attr("enabled").and_then(parse_bool).unwrap_or(true),
            attributes: op.attrs().filter(|(name, _)| *name != "id").collect(),
            has_parameters: sets(op, SetKind::Instance).next().is_some(),
            element: Some(op.id()),
        })
    }

    pub(super) fn implied(resource: &str, task: Task, interval: &str, timeout: Option<&str>) -> Operation {
        Operation {
            id: Some(format!("{resource}-{task}-{interval}").into()),
            interval_ms: text::interval_ms(Some(interval)),
            enabled: true,
            attributes: present([
                ("interval", Some(interval)),
                ("name", Some(task.as_str())),
                ("timeout", timeout),
            ]),
            has_parameters: false,
            element: None,
            task,
        }
    }

    /// The `role` attribute, which may be invalid.
    pub fn role_text(&self) -> Option<&str> {
        self.attributes.get("role")
    }

    /// Whether this operation of a primitive replaces one of its template.
    pub(super) fn overrides(&self, other: &Operation) -> bool {
        let is_special = |role: &&str| !matches!(Role::parse(role), Some(Role::Started | Role::Unpromoted));
        self.task == other.task && self.role_text().filter(is_special) == other.role_text().filter(is_special)
    }

    /// Reports an `on-fail` attribute that cannot take effect.
    pub(super) fn check_on_fail(&self, config: &mut Configuration, id: &str) {
        let (Some(policy), task, true) = (self.attributes.get("on-fail"), &self.task, self.enabled) else {
            return;
        };
        config.messages.error(match Policy::parse(policy) {
            None => format!("Using default 'on-fail' for {task} of {id} because '{policy}' is not valid"),
            Some(Policy::Fence) if !config.options.fencing_enabled => {
                format!("Resetting 'on-fail' for {task} of {id} to 'stop' because fencing is disabled")
            }
            Some(_) if allows_policy(task, Some(self), policy) => return,
            Some(_) => format!(
                "Resetting 'on-fail' for {id} {task} action to default value: it cannot be '{policy}'"
            ),
        });
    }

    fn is_recurring_monitor(&self) -> bool {
        self.task == Task::Monitor && self.interval_ms > 0
    }

    fn monitors_promoted_role(&self) -> bool {
        self.is_recurring_monitor() && self.role_text().and_then(Role::parse) == Some(Role::Promoted)
    }

    pub(crate) fn parameters(
        &self,
        config: &Configuration,
        node: &Attributes,
        recheck: &mut Recheck,
    ) -> Table {
        let mut parameters = Table::default();
        if self.has_parameters {
            let input = RuleInput { node_attrs: Some(node), ..config.rule_input() };
            add_values(&config.cib, &self.element, SetKind::Instance, &input, recheck, &mut parameters);
        }
        parameters
    }
}

/// The settings that an operation runs with.
#[derive(Debug, Clone)]
pub struct OperationSettings {
    /// All settings, with times in milliseconds.
    pub meta: Table,
    pub timeout_ms: u32,
}

impl OperationSettings {
    pub(crate) fn of(
        config: &Configuration,
        resource: ResourceIdx,
        task: &Task,
        interval_ms: u32,
        node: Option<&Attributes>,
        recheck: &mut Recheck,
    ) -> OperationSettings {
        let definition = &config.resources[resource].definition;
        let operation = definition.operation(task, interval_ms);
        let is_probe = *task == Task::Monitor && interval_ms == 0;
        let input =
            RuleInput { op_name: Some(task.as_str()), op_interval_ms: interval_ms, ..config.rule_input() };
        let input = definition.agent.visible_in(input);
        let mut values_of = |owner: Option<xml::NodeId>| {
            let mut values = Table::default();
            add_values(&config.cib, &owner, SetKind::Meta, &input, recheck, &mut values);
            values
        };

        // The most specific source of a setting wins.
        let mut meta = operation.map(|op| op.attributes.clone()).unwrap_or_default();
        meta.fill_from(&values_of(operation.and_then(|op| op.element)));
        if is_probe && let Some(timeout) = timeout_of_most_frequent_monitor(definition) {
            meta.add("timeout", timeout);
        }
        meta.fill_from(&values_of(config.operation_defaults));
        meta.remove("id");
        if config.resources[resource].is_fence_device
            && (is_probe || *task == Task::Start)
            && let Some(timeout) = config.parameters(resource, node, recheck).get_str("pcmk_monitor_timeout")
        {
            meta.set("timeout", timeout);
        }

        // The executor and the digests expect times in milliseconds.
        match interval_ms {
            0 => meta.remove("interval"),
            _ => meta.set("interval", interval_ms.to_string()),
        }
        let timeout_ms =
            meta.get("timeout").map(duration_ms).filter(|ms| *ms > 0).unwrap_or(DEFAULT_TIMEOUT_MS);
        meta.set("timeout", timeout_ms.to_string());
        let delay_ms = match meta.get("start-delay") {
            Some(delay) => Some(duration_ms(delay).into()),
            None => meta
                .get("interval-origin")
                .and_then(|origin| delay_from_origin_ms(config, origin, interval_ms)),
        };
        if let Some(delay_ms) = delay_ms {
            meta.set("start-delay", delay_ms.to_string());
        }
        correct_on_fail(&mut meta, definition, operation, task);
        OperationSettings { meta, timeout_ms }
    }
}

fn duration_ms(text: &str) -> u32 {
    parse_ms(text).unwrap_or(0).clamp(0, i32::MAX.into()) as u32
}

fn timeout_of_most_frequent_monitor(definition: &Definition) -> Option<Str> {
    let monitors = definition
        .operations
        .iter()
        .filter(|op| op.enabled && op.is_recurring_monitor() && op.interval_ms < u32::MAX);
    monitors.min_by_key(|op| op.interval_ms)?.attributes.get_str("timeout")
}

/// The delay that aligns a recurring operation with its `interval-origin`.
fn delay_from_origin_ms(config: &Configuration, origin: &str, interval_ms: u32) -> Option<i64> {
    let origin = Time::parse(origin, config.settings.now().time()).ok()?;
    let delay_s = origin
        .epoch()
        .saturating_sub(config.settings.now_s)
        .checked_rem_euclid(ms_to_s(interval_ms).into())?;
    Some(delay_s * 1000)
}

/// Adjusts `on-fail` where the configured value does not suit the operation.
fn correct_on_fail(meta: &mut Table, definition: &Definition, operation: Option<&Operation>, task: &Task) {
    match (task, meta.get("on-fail")) {
        (Task::LrmDelete, _) => meta.set("on-fail", "ignore"),
        (Task::Demote, None) => {
            let monitors =
                definition.operations.iter().filter(|op| op.enabled && op.monitors_promoted_role());
            let mut policies = monitors.filter_map(|op| op.attributes.get("on-fail"));
            if let Some(policy) = policies.rfind(|policy| !policy.eq_ignore_ascii_case("demote")) {
                meta.set("on-fail", policy);
            }
        }
        (_, Some(policy)) if !allows_policy(task, operation, policy) => meta.remove("on-fail"),
        _ => {}
    }
}

fn allows_policy(task: &Task, operation: Option<&Operation>, policy: &str) -> bool {
    match Policy::parse(policy) {
        Some(Policy::Demote) => {
            operation.is_some_and(|op| op.task == Task::Promote || op.monitors_promoted_role())
        }
        Some(Policy::Standby | Policy::Stop) => *task != Task::Stop,
        _ => true,
    }
}
