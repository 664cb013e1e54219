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
        let definition = &*config.resources[resource].definition;
        let call = Call {
            config,
            definition,
            task,
            interval_ms,
            operation: definition.operation(task, interval_ms),
        };
        let written = call.written(recheck);
        let device = call.checks_fence_device().then(|| config.parameters(resource, node, recheck));
        let timeout_ms = call.timeout_ms(&written, device.as_deref());

        // These settings are computed or withheld. All others reach the agent as they are written.
        let computed = [
            ("id", None),
            ("interval", (interval_ms > 0).then(|| interval_ms.to_string())),
            ("on-fail", call.on_fail(&written).map(str::to_string)),
            ("start-delay", call.start_delay_ms(&written).map(|delay_ms| delay_ms.to_string())),
            ("timeout", Some(timeout_ms.to_string())),
        ];
        let mut meta = written.own;
        meta.fill_from(&written.defaults);
        for (name, value) in computed {
            match value {
                Some(value) => meta.set(name, value),
                None => meta.remove(name),
            }
        }
        OperationSettings { meta, timeout_ms }
    }
}

/// The configured settings of an operation. Its own take precedence over the defaults.
struct Written {
    own: Table,
    defaults: Table,
}

impl Written {
    fn get(&self, name: &str) -> Option<&str> {
        self.own.get(name).or_else(|| self.defaults.get(name))
    }
}

/// A call of a resource's agent, which need not have an `<op>`.
struct Call<'a> {
    config: &'a Configuration,
    definition: &'a Definition,
    task: &'a Task,
    interval_ms: u32,
    operation: Option<&'a Operation>,
}

impl<'a> Call<'a> {
    fn is_probe(&self) -> bool {
        *self.task == Task::Monitor && self.interval_ms == 0
    }

    /// The fencer runs the `monitor` action of a device both to start it and to probe it.
    fn checks_fence_device(&self) -> bool {
        self.definition.agent.has_class("stonith") && (*self.task == Task::Start || self.is_probe())
    }

    /// The enabled recurring monitors, from which probes and demotions take defaults.
    fn monitors(&self) -> impl DoubleEndedIterator<Item = &'a Operation> {
        self.definition.operations.iter().filter(|op| op.enabled && op.is_recurring_monitor())
    }

    fn written(&self, recheck: &mut Recheck) -> Written {
        let input = RuleInput {
            op_name: Some(self.task.as_str()),
            op_interval_ms: self.interval_ms,
            ..self.definition.agent.visible_in(self.config.rule_input())
        };
        let mut meta_of = |owner: Option<xml::NodeId>| {
            let mut values = Table::default();
            add_values(&self.config.cib, &owner, SetKind::Meta, &input, recheck, &mut values);
            values
        };

        let mut own = self.operation.map(|op| op.attributes.clone()).unwrap_or_default();
        own.fill_from(&meta_of(self.operation.and_then(|op| op.element)));
        Written { own, defaults: meta_of(self.config.operation_defaults) }
    }

    /// The most specific source decides, even if its value is invalid. `device` has the parameters of a fence device.
    fn timeout_ms(&self, written: &Written, device: Option<&Table>) -> u32 {
        let most_frequent = self.monitors().min_by_key(|op| op.interval_ms);
        let sources = [
            device.and_then(|parameters| parameters.get("pcmk_monitor_timeout")),
            written.own.get("timeout"),
            most_frequent.filter(|_| self.is_probe()).and_then(|op| op.attributes.get("timeout")),
            written.defaults.get("timeout"),
        ];
        sources
            .into_iter()
            .flatten()
            .next()
            .map(duration_ms)
            .filter(|ms| *ms > 0)
            .unwrap_or(DEFAULT_TIMEOUT_MS)
    }

    /// `None` leaves a failure to the default recovery.
    fn on_fail(&self, written: &'a Written) -> Option<&'a str> {
        let is_allowed = |policy: &&str| allows_policy(self.task, self.operation, policy);
        match written.get("on-fail") {
            // Deleting a history does not touch the service, so there is nothing to recover.
            _ if *self.task == Task::LrmDelete => Some("ignore"),
            // A failed --on-loss is ignored. It must not fence the node once the hook has been deleted with its operations.
            None if *self.task == Task::Stop && self.definition.agent.is_hook() => Some("ignore"),
            None if *self.task == Task::Demote => self
                .monitors()
                .filter(|op| op.monitors_promoted_role())
                .filter_map(|op| op.attributes.get("on-fail"))
                .rfind(is_allowed),
            policy => policy.filter(is_allowed),
        }
    }

    fn start_delay_ms(&self, written: &Written) -> Option<i64> {
        match written.get("start-delay") {
            Some(delay) => Some(duration_ms(delay).into()),
            None => delay_from_origin_ms(self.config, written.get("interval-origin")?, self.interval_ms),
        }
    }
}

fn duration_ms(text: &str) -> u32 {
    parse_ms(text).unwrap_or(0).clamp(0, i32::MAX.into()) as u32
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

fn allows_policy(task: &Task, operation: Option<&Operation>, policy: &str) -> bool {
    match Policy::parse(policy) {
        Some(Policy::Demote) => {
            operation.is_some_and(|op| op.task == Task::Promote || op.monitors_promoted_role())
        }
        Some(Policy::Standby | Policy::Stop) => *task != Task::Stop,
        _ => true,
    }
}
