//! Status as XML, with upstream's element and attribute names.

use base::Task;
use cib_model::status::Record;
use scheduler::config::{Kind, QuorumPolicy};
use scheduler::{ClusterState, NodeIdx, ResourceIdx};
use xml::{Document, NodeId};

use crate::sections::{self, RscHistory};
use crate::{Outside, Sections, Show, bundle, clone, filter, nodes, resources};

/// Appends the selected sections to an element.
pub fn xml(
    doc: &mut Document,
    parent: NodeId,
    cluster: &ClusterState,
    show: &Show,
    wanted: &Sections,
    outside: &Outside,
) {
    let revised = wanted.revised_state(cluster);
    let cluster = revised.as_ref().unwrap_or(cluster);
    let show = &show.without_tags(cluster);
    let histories = match wanted.operations || wanted.failcounts {
        true => sections::histories(cluster, show, wanted.operations),
        false => Vec::new(),
    };
    let mut out = Out { doc, cluster, show };
    out.summary(parent, wanted, outside);
    if wanted.nodes {
        out.nodes(parent);
    }
    if wanted.resources {
        out.resource_list(parent);
    }
    if wanted.attributes {
        out.attributes(parent);
    }
    if !histories.is_empty() {
        out.histories(parent, &histories, wanted.operations);
    }
    if wanted.failures {
        out.failures(parent);
    }
    if wanted.fence_failed && wanted.fence_pending && wanted.fence_worked {
        crate::fencing::elements(
            out.doc,
            parent,
            &outside.fencing,
            out.show,
            out.cluster.config.settings.zone,
        );
    }
    if wanted.tickets {
        out.tickets(parent);
    }
    if wanted.bans {
        out.bans(parent);
    }
}

struct Out<'a> {
    doc: &'a mut Document,
    cluster: &'a ClusterState,
    show: &'a Show,
}

fn flag(value: bool) -> &'static str {
    if value { "true" } else { "false" }
}

impl Out<'_> {
    fn add(&mut self, parent: NodeId, name: &str, attrs: &[(&str, &str)]) -> NodeId {
        self.doc.append_with(parent, name, attrs)
    }

    fn set(&mut self, at: NodeId, name: &str, value: Option<&str>) {
        if let Some(value) = value {
            self.doc.set_attr(at, name, value);
        }
    }

    fn summary(&mut self, parent: NodeId, wanted: &Sections, outside: &Outside) {
        if !(wanted.stack || wanted.dc || wanted.times || wanted.counts || wanted.options) {
            return;
        }
        let at = self.doc.append(parent, "summary");
        if wanted.stack {
            let kind = sections::any_option(self.cluster, "cluster-infrastructure").unwrap_or("unknown");
            self.add(at, "stack", &[("type", kind)]);
        }
        if wanted.dc {
            self.dc(at);
        }
        if wanted.times {
            self.times(at, outside);
        }
        if wanted.counts {
            let (total, disabled, blocked) = sections::counts(self.cluster);
            let nodes = self.cluster.config.nodes.len().to_string();
            self.add(at, "nodes_configured", &[("number", &nodes)]);
            let (total, disabled, blocked) = (total.to_string(), disabled.to_string(), blocked.to_string());
            let attrs = [("number", &*total), ("disabled", &*disabled), ("blocked", &*blocked)];
            self.add(at, "resources_configured", &attrs);
        }
        if wanted.options {
            self.options(at);
        }
    }

    fn dc(&mut self, at: NodeId) {
        let cluster = self.cluster;
        let Some(dc) = cluster.config.dc else {
            self.add(at, "current_dc", &[("present", "false")]);
            return;
        };
        let n = cluster.node(dc);
        let attrs = [
            ("present", "true"),
            ("version", sections::any_option(cluster, "dc-version").unwrap_or("")),
            ("name", &n.name),
            ("id", &n.id),
            ("with_quorum", flag(cluster.config.options.has_quorum)),
            ("mixed_version", flag(sections::is_mixed(cluster))),
        ];
        self.add(at, "current_dc", &attrs);
    }

    fn times(&mut self, at: NodeId, outside: &Outside) {
        let cluster = self.cluster;
        let now = sections::local_time(cluster, cluster.config.settings.now_s);
        let update = self.add(at, "last_update", &[("time", &now)]);
        self.set(update, "origin", outside.local_node.as_deref());
        let attr = |name: &str| cluster.config.cib.attr(cluster.config.cib.root(), name).unwrap_or("");
        let attrs = [
            ("time", attr("cib-last-written")),
            ("user", attr("update-user")),
            ("client", attr("update-client")),
            ("origin", attr("update-origin")),
        ];
        self.add(at, "last_change", &attrs);
    }

    fn options(&mut self, at: NodeId) {
        let config = &self.cluster.config.options;
        let policy = match config.no_quorum_policy {
            QuorumPolicy::Freeze => "freeze",
            QuorumPolicy::Stop => "stop",
            QuorumPolicy::Demote => "demote",
            QuorumPolicy::Ignore => "ignore",
            QuorumPolicy::Fence => "fence",
        };
        let (timeout, delay) =
            (config.fencing_timeout_ms.to_string(), config.priority_fencing_delay_ms.to_string());
        let attrs = [
            ("fencing-enabled", flag(config.fencing_enabled)),
            ("fencing-timeout-ms", &timeout),
            ("symmetric-cluster", flag(config.symmetric)),
            ("no-quorum-policy", policy),
            ("maintenance-mode", flag(config.maintenance_mode)),
            ("stop-all-resources", flag(config.stop_all_resources)),
            ("priority-fencing-delay-ms", &delay),
            ("stonith-enabled", flag(config.fencing_enabled)),
            ("stonith-timeout-ms", &timeout),
        ];
        self.add(at, "cluster_options", &attrs);
    }

    fn nodes(&mut self, parent: NodeId) {
        let at = self.doc.append(parent, "nodes");
        for node in self.cluster.config.node_order.clone() {
            if self.show.node(self.cluster.node_name(node)) {
                self.node(at, node);
            }
        }
    }

    fn node(&mut self, parent: NodeId, node: NodeIdx) {
        let cluster = self.cluster;
        let (identity, n) = (cluster.node(node), cluster.node_state(node));
        let health = match nodes::health(cluster, node) {
            nodes::Health::Red => "red",
            nodes::Health::Yellow => "yellow",
            nodes::Health::Green => "green",
        };
        let at = self.add(
            parent,
            "node",
            &[("name", &identity.name), ("id", &identity.id), ("online", flag(n.online))],
        );
        let flags = [
            ("standby", n.standby),
            ("standby_onfail", n.standby_on_fail),
            ("maintenance", n.maintenance),
            ("pending", n.pending),
            ("unclean", n.unclean),
        ];
        for (name, value) in flags {
            self.set(at, name, Some(flag(value)));
        }
        self.set(at, "health", Some(health));
        self.set(at, "feature_set", nodes::feature_set(cluster, node));
        for (name, value) in [
            ("shutdown", n.shutting_down),
            ("expected_up", n.expected_up),
            ("is_dc", cluster.config.dc == Some(node)),
        ] {
            self.set(at, name, Some(flag(value)));
        }
        self.set(at, "resources_running", Some(&n.active.len().to_string()));
        self.set(at, "type", Some(if identity.is_cluster_node() { "member" } else { "remote" }));
        if let Some(launcher) = cluster.config.node_launcher(node) {
            self.set(at, "id_as_resource", Some(&cluster.resource(launcher).id));
        }
        if self.show.by_node {
            let show = Show { rsc_only: true, ..self.show.clone() };
            let mut out = Out { doc: self.doc, cluster, show: &show };
            n.active.iter().for_each(|r| out.resource(at, *r));
        }
    }

    fn resource_list(&mut self, parent: NodeId) {
        let cluster = self.cluster;
        if self.show.by_node && !self.show.inactive {
            return;
        }
        let at = self.doc.append(parent, "resources");
        for rsc in filter::listed(cluster, self.show) {
            if !filter::is_elsewhere(cluster, rsc, self.show) {
                self.resource(at, rsc);
            }
        }
    }

    fn resource(&mut self, parent: NodeId, rsc: ResourceIdx) {
        if !filter::is_in_scope(self.cluster, rsc, self.show) {
            return;
        }
        match self.cluster.resource(rsc).kind() {
            Kind::Primitive => self.primitive(parent, rsc),
            Kind::Bundle => self.bundle(parent, rsc),
            Kind::Group => self.group(parent, rsc),
            Kind::Clone => self.clone(parent, rsc),
        }
    }

    fn flags(&mut self, at: NodeId, flags: &[(&str, bool)]) {
        for (name, value) in flags {
            self.set(at, name, Some(flag(*value)));
        }
    }

    fn primitive(&mut self, parent: NodeId, rsc: ResourceIdx) {
        let cluster = self.cluster;
        let (r, state) = (cluster.resource(rsc), cluster.resource_state(rsc));
        let agent = resources::agent(cluster, rsc);
        let role = resources::state_word(cluster, rsc, self.show);
        let attrs =
            [("id", &**cluster.resource(rsc).display_id()), ("resource_agent", &*agent), ("role", role)];
        let at = self.add(parent, "resource", &attrs);
        self.set(at, "target_role", r.meta.get("target-role"));
        self.set(at, "active", Some(flag(cluster.is_running(rsc))));
        let bits = [
            ("orphaned", r.is_orphan),
            ("removed", r.is_orphan),
            ("blocked", state.blocked.is_some()),
            ("maintenance", state.maintenance),
            ("managed", state.managed),
            ("failed", state.failed),
            ("failure_ignored", state.failure_ignored),
        ];
        self.flags(at, &bits);
        self.set(at, "nodes_running_on", Some(&state.active_on.len().to_string()));
        let monitoring = resources::pending_task(cluster, rsc, self.show) == Some(&Task::Monitor);
        self.set(at, "pending", monitoring.then_some("Monitoring"));
        self.set(at, "locked_to", state.lock.map(|lock| cluster.node_name(lock.node)));
        self.set(at, "description", resources::description(cluster, rsc, self.show));
        for node in &state.active_on {
            let (identity, n) = (cluster.node(*node), cluster.node_state(*node));
            self.add(
                at,
                "node",
                &[("name", &identity.name), ("id", &identity.id), ("cached", flag(n.online))],
            );
        }
    }

    fn group(&mut self, parent: NodeId, rsc: ResourceIdx) {
        let cluster = self.cluster;
        let (r, state) = (cluster.resource(rsc), cluster.resource_state(rsc));
        let members = filter::members(cluster, rsc, self.show);
        let Some(first) = members.first() else { return };
        // The format of Pacemaker 3.0 counts from the first member that is shown; that of 2.1.5 counts all.
        let count = r.children.iter().skip_while(|c| *c != first).count().to_string();
        let at = self.add(parent, "group", &[("id", &r.id), ("number_resources", &count)]);
        self.flags(at, &[("maintenance", state.maintenance), ("managed", state.managed)]);
        self.set(at, "disabled", Some(flag(cluster.resource(rsc).role_limit.is_some())));
        self.set(at, "description", resources::description(cluster, rsc, self.show));
        members.into_iter().for_each(|c| self.resource(at, c));
    }

    fn clone(&mut self, parent: NodeId, rsc: ResourceIdx) {
        let cluster = self.cluster;
        let (r, state) = (cluster.resource(rsc), cluster.resource_state(rsc));
        let shown = filter::instances(cluster, rsc, self.show);
        if shown.is_empty() {
            return;
        }
        let at = self.add(parent, "clone", &[("id", &r.id)]);
        let bits = [
            ("multi_state", r.is_promotable),
            ("unique", r.is_unique),
            ("maintenance", state.maintenance),
            ("managed", state.managed),
        ];
        self.flags(at, &bits);
        self.set(at, "disabled", Some(flag(cluster.resource(rsc).role_limit.is_some())));
        self.flags(at, &[("failed", state.failed), ("failure_ignored", state.failure_ignored)]);
        self.set(at, "target_role", clone::target_role(cluster, rsc));
        self.set(at, "description", resources::description(cluster, rsc, self.show));
        let all = Show { only_rscs: Vec::new(), ..self.show.clone() };
        let mut out = Out { doc: self.doc, cluster, show: &all };
        shown.into_iter().for_each(|c| out.resource(at, c));
    }

    fn bundle(&mut self, parent: NodeId, rsc: ResourceIdx) {
        let cluster = self.cluster;
        let (r, state) = (cluster.resource(rsc), cluster.resource_state(rsc));
        let Some(data) = r.as_bundle() else { return };
        let whole = filter::is_named(cluster, rsc, self.show);
        let parts = |replica| bundle::shown_parts(cluster, replica, whole, self.show);
        let local = data
            .replicas
            .iter()
            .enumerate()
            .filter(|(_, p)| !filter::is_elsewhere(cluster, p.container, self.show));
        let shown: Vec<_> = local
            .map(|(number, p)| (number, parts(p)))
            .filter(|(_, parts)| whole || !parts.is_empty())
            .collect();
        if shown.is_empty() {
            return;
        }
        let at = self.add(parent, "bundle", &[("id", &r.id), ("type", data.engine)]);
        self.set(at, "image", data.image.as_deref());
        let bits = [
            ("unique", r.is_unique),
            ("maintenance", state.maintenance),
            ("managed", state.managed),
            ("failed", state.failed),
        ];
        self.flags(at, &bits);
        self.set(at, "description", resources::description(cluster, rsc, self.show));
        for (number, parts) in shown {
            let place = self.add(at, "replica", &[("id", &number.to_string())]);
            parts.into_iter().for_each(|p| self.resource(place, p));
        }
    }

    fn attributes(&mut self, parent: NodeId) {
        let cluster = self.cluster;
        let mut list = None;
        for node in cluster.config.node_order.iter().copied() {
            let attrs = sections::shown_attributes(cluster, node);
            let name = cluster.node_name(node);
            if !cluster.node_state(node).online || attrs.is_empty() || !self.show.node(name) {
                continue;
            }
            let list = *list.get_or_insert_with(|| self.doc.append(parent, "node_attributes"));
            let at = self.add(list, "node", &[("name", name)]);
            for (name, value) in &attrs {
                let entry = self.add(at, "attribute", &[("name", name), ("value", value)]);
                let expected = sections::expected_score(cluster, node, name).map(|e| e.to_string());
                self.set(entry, "expected", expected.as_deref());
            }
        }
    }

    fn histories(&mut self, parent: NodeId, all: &[(NodeIdx, Vec<RscHistory<'_>>)], operations: bool) {
        let list = self.doc.append(parent, "node_history");
        for (node, histories) in all.iter().filter(|(_, list)| !list.is_empty()) {
            let at = self.add(list, "node", &[("name", self.cluster.node_name(*node))]);
            for of in histories {
                let entry = self.add(
                    at,
                    "resource_history",
                    &[("id", &of.id), ("orphan", "false"), ("removed", "false")],
                );
                let threshold = self.cluster.resource(of.rsc).migration_threshold.value().to_string();
                self.set(entry, "migration-threshold", Some(&threshold));
                let count = (of.fail_count > 0).then(|| of.fail_count.to_string());
                self.set(entry, "fail-count", count.as_deref());
                let last = sections::local_time(self.cluster, of.last_failure_s);
                self.set(entry, "last-failure", (of.last_failure_s > 0).then_some(&*last));
                if operations {
                    of.ops.iter().for_each(|op| self.operation(entry, *op));
                }
            }
        }
    }

    fn set_number(&mut self, at: NodeId, name: &str, value: Option<i64>, unit: &str) {
        self.set(at, name, value.map(|value| format!("{value}{unit}")).as_deref());
    }

    fn operation(&mut self, parent: NodeId, op: Record<'_>) {
        let exit = sections::exit_code(op);
        let at = self.doc.append(parent, "operation_history");
        self.set_number(at, "call", op.call_id(), "");
        self.set(at, "task", Some(&sections::op_task(op)));
        self.set(at, "rc", Some(&exit.0.to_string()));
        self.set(at, "rc_text", Some(exit.text()));
        self.set_number(at, "interval", Some(op.interval_ms().into()).filter(|ms| *ms > 0), "ms");
        if self.show.timing {
            let when = op.changed_s().filter(|t| *t > 0);
            self.set(at, "last-rc-change", when.map(|t| sections::local_time(self.cluster, t)).as_deref());
            self.set_number(at, "exec-time", op.exec_time_ms(), "ms");
            self.set_number(at, "queue-time", op.queue_time_ms(), "ms");
        }
    }

    fn failures(&mut self, parent: NodeId) {
        let failed = sections::shown_failures(self.cluster, self.show);
        if failed.is_empty() {
            return;
        }
        let list = self.doc.append(parent, "failures");
        for (op, node) in failed {
            self.failure(list, op, node);
        }
    }

    fn failure(&mut self, list: NodeId, op: Record<'_>, node: &str) {
        let key = if op.element().attr("operation_key").is_some() { "op_key" } else { "id" };
        let exit = sections::exit_code(op);
        let at = self.add(list, "failure", &[(key, op.key().unwrap_or_default()), ("node", node)]);
        self.set(at, "exitstatus", Some(exit.text()));
        self.set(at, "exitreason", Some(op.element().attr("exit-reason").unwrap_or("none")));
        self.set(at, "exitcode", Some(&exit.0.to_string()));
        self.set_number(at, "call", op.call_id(), "");
        self.set(at, "status", Some(sections::status_text(op.status_code().unwrap_or(0))));
        if let Some(when) = op.changed_s().filter(|t| *t > 0) {
            self.set(at, "last-rc-change", Some(&self.cluster.config.settings.zone.time(when).zoned_text()));
            self.set_number(at, "queued", op.queue_time_ms(), "");
            self.set_number(at, "exec", op.exec_time_ms(), "");
            self.set(at, "interval", Some(&op.interval_ms().to_string()));
            self.set(at, "task", op.task().as_ref().map(Task::as_str));
        }
    }

    fn tickets(&mut self, parent: NodeId) {
        let cluster = self.cluster;
        let tickets = sections::all_tickets(cluster);
        if tickets.is_empty() {
            return;
        }
        let list = self.doc.append(parent, "tickets");
        for ticket in tickets {
            let status = if ticket.granted { "granted" } else { "revoked" };
            let attrs = [("id", &*ticket.id), ("status", status), ("standby", flag(ticket.standby))];
            let at = self.add(list, "ticket", &attrs);
            let last = ticket.last_granted_s.map(|time_s| sections::local_time(cluster, time_s));
            self.set(at, "last-granted", last.as_deref());
        }
    }

    fn bans(&mut self, parent: NodeId) {
        let bans = sections::shown_bans(self.cluster, self.show);
        if bans.is_empty() {
            return;
        }
        let list = self.doc.append(parent, "bans");
        for (id, rsc, node, score, promoted) in bans {
            let (score, node) = (score.to_string(), self.cluster.node_name(node));
            let attrs = [
                ("id", &*id),
                ("resource", &*rsc),
                ("node", node),
                ("weight", &*score),
                ("promoted-only", flag(promoted)),
                ("master_only", flag(promoted)),
            ];
            self.add(list, "ban", &attrs);
        }
    }
}
