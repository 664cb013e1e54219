//! Instance parameters of resources, meta-attributes of operations.

use std::sync::Arc;

use base::{Task, parse_ms};
use cib_model::nvset::SetKind;
use cib_model::rules::{RuleInput, unpack_table};
use cib_model::text::{Str, Table, interval_ms, ms_to_s};
use xml::NodeId;

use crate::cluster::Cluster;
use crate::model::*;

/// Default operation timeout, in milliseconds.
const DEFAULT_TIMEOUT_MS: i64 = 20_000;

impl Cluster {
    /// Parameters of a resource; they may depend on the node through rules.
    pub(crate) fn params(&mut self, rsc: RscIx, node: Option<NodeIx>) -> Arc<Table> {
        let key = if self.rscs[rsc].params_static { None } else { node };
        if let Some(found) = self.rscs[rsc].params.get(&key) {
            return found.clone();
        }
        let mut table = Table::default();
        let rules = self.collect_params(rsc, node, &mut table);
        let table = Arc::new(table);
        let r = &mut self.rscs[rsc];
        if !rules {
            r.params_static = true;
            r.params.insert(None, table.clone());
        } else {
            r.params.insert(node, table.clone());
        }
        table
    }

    /// A resource's parameters, if they have already been evaluated.
    pub(crate) fn known_params(&self, rsc: RscIx, node: Option<NodeIx>) -> Option<&Table> {
        let r = &self.rscs[rsc];
        r.params.get(if r.params_static { &None } else { &node }).map(|table| &**table)
    }

    fn collect_params(&mut self, rsc: RscIx, node: Option<NodeIx>, table: &mut Table) -> bool {
        let doc = self.doc.clone();
        let (mut next, mut rules) = (None, false);
        let mut at = Some(rsc);
        while let Some(rsc) = at {
            let attrs = node.map(|n| &self.nodes[n].attrs);
            let input = RuleInput { node_attrs: attrs, ..self.rule_input() };
            let r = &self.rscs[rsc];
            rules |= unpack_table(&doc, Some(r.xml), SetKind::Instance, &input, &mut next, table);
            if let Some(addr) = r.addr_override.clone().filter(|_| table.get("addr") == Some("#uname")) {
                table.set(Str::lit("addr"), addr);
            }
            at = r.parent;
        }
        self.recheck_time(next);
        rules
    }

    /// Configuration of an operation.
    pub(crate) fn op_config(
        &self,
        rsc: RscIx,
        task: &Task,
        interval: u32,
        disabled_too: bool,
    ) -> Option<&OpConfig> {
        let exact = |task: &Task, interval: u32| {
            self.rscs[rsc].ops.iter().find(|op| {
                (disabled_too || op.enabled != Some(false))
                    && op.interval_ms == interval
                    && op.name.as_ref() == Some(task)
            })
        };
        exact(task, interval).or_else(|| match task {
            Task::MigrateTo | Task::MigrateFrom => exact(&"migrate".into(), 0),
            _ => None,
        })
    }

    /// Meta-attributes of an operation, complete with defaults.
    pub(crate) fn action_meta(
        &mut self,
        rsc: RscIx,
        node: Option<NodeIx>,
        task: &Task,
        interval: u32,
        config: Option<NodeId>,
    ) -> Arc<Table> {
        let cached = self.rscs[rsc].meta_cache.iter().find(|(t, i, _)| *i == interval && t == task);
        if let Some((_, _, table)) = cached {
            return table.clone();
        }
        let table = Arc::new(self.build_action_meta(rsc, node, task, interval, config));
        let fence = self.rscs[rsc].is(ResourceFlags::FENCE_DEVICE) && !self.rscs[rsc].params_static;
        if !fence {
            self.rscs[rsc].meta_cache.push((task.clone(), interval, table.clone()));
        }
        table
    }

    /// Timeout of a non-recurring operation, in milliseconds.
    pub fn timeout_ms(&mut self, rsc: RscIx, task: &Task) -> u64 {
        self.timeout_at_interval_ms(rsc, task, 0)
    }

    /// The longest time that the recurring monitors need to detect a resource that stops answering, in milliseconds.
    pub fn detection_ms(&mut self, rsc: RscIx) -> Option<u64> {
        let enabled = self.rscs[rsc].ops.iter().filter(|op| op.enabled != Some(false) && op.interval_ms > 0);
        let monitors = enabled.filter(|op| op.name == Some(Task::Monitor));
        let intervals: Vec<u32> = monitors.map(|op| op.interval_ms).collect();
        let each =
            |interval| u64::from(interval) + self.timeout_at_interval_ms(rsc, &Task::Monitor, interval);
        intervals.into_iter().map(each).min()
    }

    fn timeout_at_interval_ms(&mut self, rsc: RscIx, task: &Task, interval: u32) -> u64 {
        let config = self.op_config(rsc, task, interval, true).map(|op| op.xml);
        let meta = self.action_meta(rsc, None, task, interval, config);
        // The meta-attribute is in milliseconds, without a unit.
        let ms = meta.get("timeout").and_then(|text| text.parse().ok());
        ms.unwrap_or(DEFAULT_TIMEOUT_MS.unsigned_abs())
    }

    fn build_action_meta(
        &mut self,
        rsc: RscIx,
        node: Option<NodeIx>,
        task: &Task,
        interval: u32,
        config: Option<NodeId>,
    ) -> Table {
        let doc = self.doc.clone();
        let (class, provider, agent) =
            (self.rscs[rsc].class.clone(), self.rscs[rsc].provider.clone(), self.rscs[rsc].agent.clone());
        let input = RuleInput {
            class: class.as_deref(),
            provider: provider.as_deref(),
            agent: agent.as_deref(),
            op_name: Some(task.as_str()),
            op_interval_ms: interval,
            ..self.rule_input()
        };
        let (mut meta, mut next) = (Table::default(), None);
        if let Some(config) = config {
            unpack_table(&doc, Some(config), SetKind::Meta, &input, &mut next, &mut meta);
            for (name, value) in doc.attrs(config) {
                meta.set(name, value);
            }
        }
        let is_probe = interval == 0 && *task == Task::Monitor;
        if is_probe
            && !meta.contains("timeout")
            && let Some(timeout) = self.most_frequent_monitor(rsc).and_then(|op| op.timeout.clone())
        {
            meta.set(Str::lit("timeout"), timeout);
        }
        unpack_table(&doc, self.op_defaults, SetKind::Meta, &input, &mut next, &mut meta);
        self.recheck_time(next);
        meta.remove("id");
        meta.remove("interval");
        if interval > 0 {
            meta.set(Str::lit("interval"), interval.to_string());
        }
        if class.as_deref().is_some_and(|c| c.eq_ignore_ascii_case("stonith"))
            && (*task == Task::Start || is_probe)
            && let Some(timeout) = self.params(rsc, node).get_str("pcmk_monitor_timeout")
        {
            meta.set(Str::lit("timeout"), timeout);
        }
        let timeout =
            meta.get("timeout").and_then(parse_ms).filter(|ms| *ms > 0).unwrap_or(DEFAULT_TIMEOUT_MS);
        meta.set(Str::lit("timeout"), timeout.min(i64::from(i32::MAX)).to_string());
        self.check_on_fail(rsc, task, config, &mut meta);
        if let Some(delay) = meta.get_str("start-delay") {
            let delay = parse_ms(&delay).unwrap_or(0).clamp(0, i64::from(i32::MAX));
            meta.set(Str::lit("start-delay"), delay.to_string());
        } else if let Some(delay) = self.origin_delay_ms(meta.get("interval-origin"), interval) {
            meta.set(Str::lit("start-delay"), delay.to_string());
        }
        meta
    }

    fn most_frequent_monitor(&self, rsc: RscIx) -> Option<&OpConfig> {
        let monitors = self.rscs[rsc].ops.iter().filter(|op| {
            op.name == Some(Task::Monitor)
                && (1..u32::MAX).contains(&op.interval_ms)
                && op.enabled != Some(false)
        });
        let mut best: Option<&OpConfig> = None;
        for op in monitors {
            if best.is_none_or(|b| op.interval_ms < b.interval_ms) {
                best = Some(op);
            }
        }
        best
    }

    fn origin_delay_ms(&self, origin: Option<&str>, interval: u32) -> Option<i64> {
        let origin = base::iso8601::Time::parse(origin?, self.now.time()).ok().filter(|_| interval > 0)?;
        let seconds = i64::from(ms_to_s(interval));
        let rest = self.now_s().saturating_sub(origin.epoch()) % seconds;
        let delay = (if rest <= 0 { 0 } else { seconds }) - rest;
        Some(delay * 1000)
    }

    fn check_on_fail(&mut self, rsc: RscIx, task: &Task, config: Option<NodeId>, meta: &mut Table) {
        let value = meta.get_str("on-fail");
        let is = |word: &str| value.as_deref().is_some_and(|v| v.eq_ignore_ascii_case(word));
        let id = self.rscs[rsc].id.clone();
        let promoted = |role: Option<&str>| {
            role.is_some_and(|r| r.eq_ignore_ascii_case("Promoted") || r.eq_ignore_ascii_case("Master"))
        };
        if *task == Task::Stop && (is("standby") || is("demote") || is("stop")) {
            self.error(format!("Resetting 'on-fail' for {id} stop action to default value"));
            meta.remove("on-fail");
            return;
        }
        if *task == Task::Demote && value.is_none() {
            let ops = self.rscs[rsc].ops.clone();
            for op in ops.iter() {
                let Some(on_fail) = &op.on_fail else { continue };
                let fits = op.name == Some(Task::Monitor)
                    && promoted(op.role.as_deref())
                    && op.interval_ms > 0
                    && op.enabled != Some(false)
                    && !on_fail.eq_ignore_ascii_case("demote");
                if fits {
                    meta.set(Str::lit("on-fail"), on_fail.clone());
                }
            }
            return;
        }
        if *task == Task::LrmDelete && !is("ignore") {
            meta.set(Str::lit("on-fail"), Str::lit("ignore"));
            return;
        }
        if is("demote") {
            let doc = self.doc.clone();
            let attr = |name: &str| config.and_then(|c| doc.attr(c, name));
            let name = attr("name");
            let monitor =
                name == Some("monitor") && interval_ms(attr("interval")) > 0 && promoted(attr("role"));
            if name != Some("promote") && !monitor {
                self.error(format!(
                    "Resetting 'on-fail' for {id} {} action to default value",
                    name.unwrap_or("")
                ));
                meta.remove("on-fail");
            }
        }
    }

    pub(crate) fn parse_on_fail(
        &mut self,
        rsc: RscIx,
        task: &Task,
        interval: u32,
        value: Option<&str>,
    ) -> OnFail {
        let word = value.map(str::to_ascii_lowercase);
        let fencing = self.config.fencing_enabled;
        let (launcher, managed) = (self.rscs[rsc].launcher, self.rscs[rsc].is(ResourceFlags::MANAGED));
        let mut chosen = match word.as_deref() {
            Some("block") => Some(OnFail::Block),
            Some("fence") if fencing => Some(OnFail::Fence),
            Some("fence") => {
                let id = self.rscs[rsc].id.clone();
                self.error(format!(
                    "Resetting 'on-fail' for {task} of {id} to 'stop' because fencing is disabled"
                ));
                Some(OnFail::Stop)
            }
            Some("standby") => Some(OnFail::Standby),
            Some("ignore" | "nothing") => Some(OnFail::Ignore),
            Some("migrate") => Some(OnFail::Ban),
            Some("stop") => Some(OnFail::Stop),
            Some("restart") => Some(OnFail::Restart),
            Some("restart-container") => launcher.map(|_| OnFail::RestartContainer),
            Some("demote") => Some(OnFail::Demote),
            Some(other) => {
                let id = self.rscs[rsc].id.clone();
                self.error(format!(
                    "Using default 'on-fail' for {task} of {id} because '{other}' is not valid"
                ));
                None
            }
            None => None,
        };
        let is_probe = interval == 0 && *task == Task::Monitor;
        let remote_reset = self.rscs[rsc].is(ResourceFlags::REMOTE_CONNECTION)
            && self.find_node(&self.rscs[rsc].id).is_some_and(|n| self.is_remote_node(n))
            && !is_probe
            && *task != Task::Start;
        if remote_reset && !managed {
            chosen = None;
        }
        chosen.unwrap_or(match task {
            _ if launcher.is_some() => OnFail::RestartContainer,
            _ if remote_reset && managed => OnFail::ResetRemote,
            _ if remote_reset => OnFail::Stop,
            Task::Stop if fencing => OnFail::Fence,
            Task::Stop => OnFail::Block,
            _ => OnFail::Restart,
        })
    }

    pub(crate) fn role_after_failure(&self, rsc: RscIx, task: &Task, on_fail: OnFail) -> Role {
        match on_fail {
            OnFail::Stop => Role::Stopped,
            OnFail::ResetRemote if self.rscs[rsc].remote_reconnect_ms != 0 => Role::Stopped,
            _ if *task == Task::Promote => Role::Unpromoted,
            _ => Role::Started,
        }
    }
}
