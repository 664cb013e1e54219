//! Digests of operation parameters, used to detect that a resource's configuration has changed.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use base::Task;
use cib_model::fast_hash::FastMap;
use cib_model::nvset::SetKind;
use cib_model::rules::{RuleInput, unpack_table};
use cib_model::text::{Str, Table, compare_versions, op_key, parse_int, parse_uint};
use xml::{Escapes, NodeId};

use crate::cluster::{Cluster, Line};
use crate::model::*;

/// How recorded parameters compare to configured ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Match {
    #[default]
    Same,
    /// Different; the resource may be able to reload.
    Mismatch,
    /// A parameter that requires a restart differs.
    Restart,
    /// Nothing was recorded.
    Unknown,
}

/// Digests of the configured parameters of one operation.
#[derive(Debug, Clone, Default)]
pub struct Digest {
    pub result: Match,
    pub all: Str,
    pub secure: Option<Str>,
    pub restart: Option<Str>,
}

/// Parameters and their digest.
#[derive(Debug, Clone)]
pub struct Digested {
    pub parameters: BTreeMap<Str, Str>,
    pub digest: Str,
}

impl Digested {
    fn of(parameters: BTreeMap<Str, Str>) -> Digested {
        Digested { digest: params_digest(&parameters), parameters }
    }
}

/// The digests that determine whether a resource's parameters are up to date, for external callers.
#[derive(Debug, Clone)]
pub struct Digests {
    pub all: Digested,
    /// Excludes secret parameters.
    pub open: Digested,
    /// The parameters whose change requires a restart, if the agent can reload the others.
    pub restart: Option<Digested>,
}

/// Parameters treated as secret if the agent does not declare any.
const USUALLY_SECRET: &str = " passwd password user ";

/// Placeholder for a digest whose parameters are hidden. They are treated as unchanged.
pub const HIDDEN_DIGEST: &str = "hidden";
/// Operation under whose name the digests for unfencing are computed.
const FENCE_TASK: &str = "stonith-on";

/// MD5 of the `<parameters>` element with these attributes, as upstream computes it.
pub fn params_digest(params: &BTreeMap<Str, Str>) -> Str {
    xml::digest_of_pairs(pairs(params)).into()
}

fn pairs(params: &BTreeMap<Str, Str>) -> impl Iterator<Item = (&str, &str)> {
    params.iter().map(|(name, value)| (&**name, &**value))
}

/// Cache of digests by input, because most operations have the same parameters on every node.
#[derive(Debug, Default)]
pub(crate) struct Known(FastMap<String, Str>);

impl Known {
    fn digest<'p>(&mut self, params: impl Iterator<Item = (&'p str, &'p str)>) -> Str {
        let text = xml::parameters_text(params, Escapes::Old);
        if let Some(known) = self.0.get(&text) {
            return known.clone();
        }
        let digest = Str::from(xml::md5_hex(text.as_bytes()));
        self.0.insert(text, digest.clone());
        digest
    }

    /// Computes the digest in the same way as the Pacemaker version that produced `recorded`, so that an apostrophe in a
    /// parameter does not affect running resources.
    fn digest_as(&mut self, params: &BTreeMap<Str, Str>, recorded: Option<&str>) -> Str {
        let digest = self.digest(pairs(params));
        let Some(recorded) = recorded.filter(|recorded| *digest != **recorded) else { return digest };
        let is_other = [Escapes::New, Escapes::Xml].iter().any(|escapes| {
            xml::md5_hex(xml::parameters_text(pairs(params), *escapes).as_bytes()) == recorded
        });
        if is_other { recorded.into() } else { digest }
    }
}

/// Removes the parameters that are excluded from digests.
pub fn filter_params(params: &mut BTreeMap<Str, Str>) {
    let interval = params.get("CRM_meta_interval").and_then(|v| parse_int(v)).unwrap_or(0);
    let timeout = params.get("CRM_meta_timeout").cloned().filter(|_| interval != 0);
    const NAMES: [&str; 6] =
        ["id", "crm_feature_set", "op-digest", "on_node", "on_node_uuid", "pcmk_external_ip"];
    params.retain(|name, _| !name.starts_with("CRM_meta_") && !NAMES.contains(&&**name));
    if let Some(timeout) = timeout {
        params.insert(Str::lit("CRM_meta_timeout"), timeout);
    }
}

/// Adds the meta-attributes that [`filter_params`] uses.
fn add_meta(params: &mut BTreeMap<Str, Str>, meta: &Table) {
    for (name, full_name) in [("interval", "CRM_meta_interval"), ("timeout", "CRM_meta_timeout")] {
        if let Some(value) = meta.get_str(name) {
            params.entry(Str::lit(full_name)).or_insert(value);
        }
    }
}

/// Parameters that fence devices handle themselves.
fn is_fence_param(name: &str) -> bool {
    name == "provides" || name == "stonith-timeout" || name.starts_with("pcmk_")
}

impl Cluster {
    /// Whether a connection resource gets its address from where its container runs.
    pub(crate) fn needs_remote_name(&mut self, rsc: RscIx) -> bool {
        // Evaluated for every resource, because rules in its parameters may affect the recheck time.
        let params = self.params(rsc, None);
        self.rscs[rsc].is(ResourceFlags::REMOTE_CONNECTION)
            && params.get("addr").is_some_and(|a| a.eq_ignore_ascii_case("#uname"))
    }

    /// Host of a bundle's connection, once its container is placed.
    pub(crate) fn remote_name(&mut self, rsc: RscIx) -> Option<Str> {
        if !self.needs_remote_name(rsc) {
            return None;
        }
        let container = self.bundle_of(rsc)?.replicas.iter().find(|r| r.remote == Some(rsc))?.container;
        let node = self.rscs[container].assigned.or_else(|| self.current_node(container))?;
        Some(self.nodes[node].name.clone())
    }

    fn calculate_digest(
        &mut self,
        rsc: RscIx,
        task: &Task,
        interval: u32,
        node: NodeIx,
        op: Option<NodeId>,
    ) -> Digest {
        let doc = self.doc.clone();
        let mut out = Digest::default();
        let params = self.params(rsc, Some(node));
        let mut all = BTreeMap::new();
        if self.add_parameters(rsc, task, interval, node, &mut all) && interval == 0 {
            out.result = Match::Restart;
        }
        let recorded = |name: &str| op.and_then(|op| doc.attr(op, name));
        out.all = self.known_digests.digest_as(&all, recorded("op-digest"));
        if op.is_none() || self.opts.sanitized {
            out.secure = Some(self.secure_digest(rsc, &params, &all, op));
        }
        if let Some(op) =
            op.filter(|op| doc.attr(*op, "op-restart-digest").is_some() || self.expired_ops.contains(op))
        {
            let mut restart = all;
            if let Some(names) = doc.attr(op, "op-force-restart") {
                restart.retain(|name, _| names.split(' ').any(|n| n == &**name));
            }
            out.restart = Some(self.known_digests.digest_as(&restart, recorded("op-restart-digest")));
        }
        out
    }

    /// Parameters that agents get for a resource; they may depend on the node through rules.
    pub fn parameters(&mut self, rsc: RscIx, node: Option<NodeIx>) -> Vec<(String, String)> {
        let params = self.params(rsc, node);
        params.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
    }

    /// Digests of a resource's parameters on a node, for the given history operation or for a start. Parameters in `given`
    /// override the configured ones.
    pub fn digests(
        &mut self,
        rsc: RscIx,
        node: NodeIx,
        op: Option<NodeId>,
        given: &[(String, String)],
    ) -> Digests {
        let doc = self.doc.clone();
        let of_op = |name: &str| op.and_then(|op| doc.attr(op, name));
        let task = &Task::from(of_op("operation").unwrap_or("start"));
        let mut all: BTreeMap<Str, Str> =
            given.iter().map(|(name, value)| (name.as_str().into(), value.as_str().into())).collect();
        self.add_parameters(rsc, task, parse_uint(of_op("interval")), node, &mut all);
        let has = |names: &str, name: &str| names.split(' ').any(|known| known == name);
        let mut open = all.clone();
        let secret = if op.is_some() { of_op("op-secure-params").unwrap_or("") } else { USUALLY_SECRET };
        open.retain(|name, _| &**name != "CRM_meta_timeout" && !has(secret, name));
        let restart = of_op("op-restart-digest").map(|_| {
            let mut restart = all.clone();
            restart.retain(|name, _| of_op("op-force-restart").is_none_or(|names| has(names, name)));
            Digested::of(restart)
        });
        Digests { all: Digested::of(all), open: Digested::of(open), restart }
    }

    /// Adds the operation's parameters that are relevant to digests. Returns whether any are specific to this operation.
    fn add_parameters(
        &mut self,
        rsc: RscIx,
        task: &Task,
        interval: u32,
        node: NodeIx,
        all: &mut BTreeMap<Str, Str>,
    ) -> bool {
        let doc = self.doc.clone();
        let params = self.params(rsc, Some(node));
        if let Some(name) = self.remote_name(rsc) {
            all.insert(Str::lit("addr"), name);
        }
        for (name, value) in params.iter() {
            all.entry(name.clone()).or_insert_with(|| value.clone());
        }
        let config = self.op_config(rsc, task, interval, true).map(|op| op.xml);
        let (mut extra, mut next) = (Table::default(), None);
        let input = RuleInput { node_attrs: Some(&self.nodes[node].attrs), ..self.rule_input() };
        unpack_table(&doc, config, SetKind::Instance, &input, &mut next, &mut extra);
        self.recheck_time(next);
        for (name, value) in extra.iter() {
            all.entry(name.clone()).or_insert_with(|| value.clone());
        }
        let meta = self.action_meta(rsc, Some(node), task, interval, config);
        add_meta(all, &meta);
        filter_params(all);
        !extra.is_empty()
    }

    fn secure_digest(
        &mut self,
        rsc: RscIx,
        params: &Table,
        all: &BTreeMap<Str, Str>,
        op: Option<NodeId>,
    ) -> Str {
        let doc = self.doc.clone();
        let version = op
            .and_then(|op| doc.attr(op, "crm_feature_set"))
            .or_else(|| doc.attr(doc.root(), "crm_feature_set"))
            .unwrap_or(base::CRM_FEATURE_SET);
        let old = version != base::CRM_FEATURE_SET && compare_versions(version, "3.16.0") == Ordering::Less;
        let secret = match op {
            None => Some(USUALLY_SECRET),
            Some(op) => doc.attr(op, "op-secure-params"),
        };
        let is_secret = |name: &str| secret.is_some_and(|secret| secret.split(' ').any(|n| n == name));
        if !old {
            // The result of filtering `all` again, now that it has no interval.
            let left = pairs(all).filter(|(name, _)| *name != "CRM_meta_timeout" && !is_secret(name));
            return self.known_digests.digest(left);
        }
        let mut secure: BTreeMap<Str, Str> = params.iter().map(|(k, v)| (k.clone(), v.clone())).collect();
        secure.retain(|name, _| !is_secret(name));
        if self.rscs[rsc].is(ResourceFlags::FENCE_DEVICE) {
            secure.retain(|name, _| !is_fence_param(name));
        }
        filter_params(&mut secure);
        secure.remove("CRM_meta_timeout");
        self.known_digests.digest(pairs(&secure))
    }

    /// The digest for this key, computed on first use.
    fn digest(
        &mut self,
        key: &Str,
        rsc: RscIx,
        task: &Task,
        interval: u32,
        node: NodeIx,
        op: Option<NodeId>,
    ) -> Digest {
        if let Some(found) = self.nodes[node].digests.get(key) {
            return found.clone();
        }
        let digest = self.calculate_digest(rsc, task, interval, node, op);
        self.nodes[node].digests.insert(key.clone(), digest.clone());
        digest
    }

    /// Compares a recorded operation with the configuration.
    pub(crate) fn compare_digest(&mut self, rsc: RscIx, op: NodeId, node: NodeIx) -> Match {
        self.full_digest(rsc, op, node).result
    }

    pub(crate) fn full_digest(&mut self, rsc: RscIx, op: NodeId, node: NodeIx) -> Digest {
        let doc = self.doc.clone();
        let task = &Task::from(doc.attr(op, "operation").unwrap_or(""));
        let interval = parse_uint(doc.attr(op, "interval"));
        let key = op_key(&self.rscs[rsc].id, task, interval);
        let mut digest = self.digest(&key, rsc, task, interval, node, Some(op));
        let recorded_restart = match self.expired_ops.contains(&op) {
            true => Some("calculated-failure-timeout"),
            false => doc.attr(op, "op-restart-digest"),
        };
        let restart_same = match (digest.restart.as_deref(), recorded_restart) {
            (Some(a), Some(b)) => a == b,
            _ => true,
        };
        let recorded = doc.attr(op, "op-digest");
        digest.result = if !restart_same {
            Match::Restart
        } else {
            match recorded {
                None => Match::Unknown,
                Some(recorded) if *digest.all == *recorded || recorded == HIDDEN_DIGEST => Match::Same,
                Some(_) if interval == 0 && digest.result == Match::Restart => Match::Restart,
                Some(_) => Match::Mismatch,
            }
        };
        if let Some(known) = self.nodes[node].digests.get_mut(&key) {
            known.result = digest.result;
        }
        digest
    }

    /// Compares the parameters of a fence device with those that a node was unfenced with.
    pub(crate) fn fencing_digest(&mut self, rsc: RscIx, agent: &str, node: NodeIx) -> Digest {
        let id = self.rscs[rsc].id.clone();
        let mut digest = self.digest(&op_key(&id, FENCE_TASK, 0), rsc, &FENCE_TASK.into(), 0, node, None);
        let summary = |digest: &str| format!("{id}:{agent}:{digest}");
        let recorded = |name: &str| self.node_attr(node, name, None, PlaceFlags::CURRENT);
        let all = recorded("#digests-all");
        let secure = recorded("#digests-secure");
        let contains =
            |text: &Option<Str>, part: &str| text.as_ref().is_some_and(|t| t.contains(&summary(part)));
        digest.result = if all.is_none() {
            Match::Unknown
        } else if contains(&all, &digest.all) {
            Match::Same
        } else if digest.secure.as_ref().is_some_and(|s| contains(&secure, s)) {
            let text =
                format!("Only 'private' parameters to {id} for unfencing {} changed", self.nodes[node].name);
            self.lines.push(Line::Info(text));
            Match::Same
        } else {
            if let Some(secure) = digest.secure.as_ref().filter(|_| self.opts.sanitized) {
                let name = &self.nodes[node].name;
                let summary = summary(secure);
                let text = format!("Parameters to {id} for unfencing {name} changed, try '{summary}'");
                self.lines.push(Line::Info(text));
            }
            Match::Mismatch
        };
        digest
    }
}

impl Cluster {
    /// The digests that would be recorded for a resource's operations on a node if they ran now, by history entry ID.
    /// Callers use them to update the history after a parameter change that needs no restart.
    pub fn operation_digests(&mut self, resource: &str, node: &str) -> Vec<(String, Digest)> {
        let Some((rsc, node)) = self.find_rsc(resource).zip(self.node_named(node)) else { return Vec::new() };
        let doc = self.doc.clone();
        let state = self.node_state(node);
        let entries = state.map(|state| self.lrm_entries(state)).unwrap_or_default();
        let own = entries.into_iter().filter(|entry| doc.attr(*entry, "id") == Some(resource));
        let records = own.flat_map(|entry| doc.element(entry).children_named("lrm_rsc_op").map(|op| op.id()));
        records
            .collect::<Vec<_>>()
            .into_iter()
            .map(|op| {
                let (task, interval) = (
                    &Task::from(doc.attr(op, "operation").unwrap_or("")),
                    parse_uint(doc.attr(op, "interval")),
                );
                let digest = self.calculate_digest(rsc, task, interval, node, Some(op));
                (doc.attr(op, "id").unwrap_or("").to_string(), digest)
            })
            .collect()
    }

    /// The digest that would be recorded if the node were unfenced with this device now.
    pub fn unfencing_digest(&mut self, device: &str, node: &str) -> Option<Digest> {
        let (rsc, node) = self.find_rsc(device).zip(self.node_named(node))?;
        Some(self.calculate_digest(rsc, &FENCE_TASK.into(), 0, node, None))
    }

    fn node_named(&self, name: &str) -> Option<NodeIx> {
        self.node_order.iter().copied().find(|node| self.nodes[*node].name.eq_ignore_ascii_case(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Pacemaker up to 2.1.7 takes the digest of `&apos;`, later ones of the character itself.
    #[test]
    fn resource_started_by_another_version_is_not_restarted() {
        let params = BTreeMap::from([(Str::lit("options"), Str::lit("--mode='x'"))]);
        let digest = |value: &str| xml::md5_hex(format!(" <parameters options=\"{value}\"/>\n").as_bytes());
        let mut known = Known::default();
        for value in ["--mode=&apos;x&apos;", "--mode='x'"] {
            assert_eq!(*known.digest_as(&params, Some(&digest(value))), *digest(value));
        }
        let own = digest("--mode=&apos;x&apos;");
        assert_eq!(*known.digest_as(&params, Some(&digest("--mode=x"))), *own, "another value");
        assert_eq!(*known.digest_as(&params, None), *own);
    }
}
