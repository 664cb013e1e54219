//! Safety invariants: the last check before the DC dispatches an action.
//!
//! A bug in the scheduler or in transition execution could run a resource twice or fence a healthy node. Every start,
//! promotion and fencing action is therefore checked against the account of nodes that are down, the CIB and the Corosync
//! membership. An action that violates an invariant is logged and skipped, and the DC runs the scheduler again.

use std::cell::OnceCell;
use std::collections::{BTreeSet, HashMap, HashSet};

use base::{OcfExit, OpStatus, Task};
use cib_model::nvset::NvPair;
use cib_model::resource::Resource;
use cib_model::status::{self, Activity, NodeState, Record, ResourceHistory};
use executor::history::status_of;
use scheduler::ClusterState;
use scheduler::config::QuorumPolicy;
use xml::{Document, Element};

use super::event::{OperationResult, TransitionKey};
use super::{Action, Graph, Kind};
use crate::active::{instance_of, promoted_max, runs_once};
use crate::context::{Context, Env};
use crate::fencing::{action_of, has_fencing};
use crate::isolation::QuorumLoss;
use crate::membership::{Join, fences_without_quorum};
use crate::status::absent;

/// The nodes on which the resources started or promoted by a transition are known to be active.
#[derive(Debug, Default)]
pub(crate) struct ActiveNodes {
    nodes: HashMap<String, BTreeSet<String>>,
    /// The resources that are known to be promoted, each with its node.
    promoted: BTreeSet<(String, String)>,
    /// The resources whose stop has `on-fail=ignore`. The administrator may choose that, but after a failed stop the
    /// resource's state is then unknown.
    ignores_failures: HashSet<String>,
    /// Reading it takes time, and is seldom needed.
    policy: OnceCell<Policy>,
}

/// What the configuration permits while a node is unclean.
#[derive(Debug)]
struct Policy {
    not_requiring_fencing: HashSet<String>,
    has_device: bool,
    ignores_quorum: bool,
    /// The remote and guest nodes. The scheduler ignores the state of one that was removed.
    remote_nodes: HashSet<String>,
}

impl Policy {
    fn read(env: &Env<'_>) -> Policy {
        let config = ClusterState::read(env.cib.clone(), &env.scheduler_options()).config;
        let exempt = config.resources.iter().filter(|resource| !resource.requires_fencing());
        let remote_nodes = config.nodes.iter().filter(|node| node.connection.is_some());
        Policy {
            not_requiring_fencing: exempt.map(|resource| resource.configured_id().to_string()).collect(),
            has_device: config.has_fence_device,
            ignores_quorum: config.options.no_quorum_policy == QuorumPolicy::Ignore,
            remote_nodes: remote_nodes.map(|node| node.name.to_string()).collect(),
        }
    }
}

/// Whether a result implies that the resource is active on its node; `None` if it is inconclusive.
fn implies_active(operation: &Task, status: OpStatus, rc: OcfExit) -> Option<bool> {
    if status != OpStatus::Done {
        return None;
    }
    match Activity::after(operation, status, Some(rc))? {
        Activity::Started | Activity::Promoted => Some(true),
        Activity::Stopped => (rc == OcfExit::OK).then_some(false),
        Activity::Failed => match rc.effective() {
            OcfExit::NOT_RUNNING if *operation == Task::Monitor => Some(false),
            OcfExit::RUNNING_PROMOTED if *operation != Task::MigrateTo => Some(true),
            _ => None,
        },
        // After a failed stop, what was known before still holds.
        Activity::StopFailed | Activity::Pending => None,
    }
}

/// Whether a result proves that the resource is promoted on its node; `None` if the operation says nothing about the role.
fn implies_promoted(operation: &Task, status: OpStatus, rc: OcfExit) -> Option<bool> {
    let concerns_role =
        matches!(operation, Task::Start | Task::Stop | Task::Promote | Task::Demote | Task::Monitor);
    if !concerns_role || matches!(status, OpStatus::Pending | OpStatus::Cancelled) {
        return None;
    }
    Some(Activity::after(operation, status, Some(rc)) == Some(Activity::Promoted))
}

pub(super) fn is_promoted(history: ResourceHistory<'_>) -> bool {
    let told = history.records().filter_map(|record| {
        let told = implies_promoted(&record.task()?, record.status()?, record.exit()?)?;
        Some((record.call_id().unwrap_or(0), !told))
    });
    told.max().is_some_and(|(_, is_unpromoted)| !is_unpromoted)
}

impl ActiveNodes {
    fn implies_active(
        &self,
        resource: &str,
        operation: &Task,
        status: OpStatus,
        rc: OcfExit,
    ) -> Option<bool> {
        let has_ended = *operation == Task::Stop && status != OpStatus::Pending;
        if has_ended && self.ignores_failures.contains(instance_of(resource)) {
            Some(false)
        } else {
            implies_active(operation, status, rc)
        }
    }

    /// Looks these resources up in the status section. Nodes that left cleanly run nothing.
    pub fn of(cib: &Document, wanted: &HashSet<&str>) -> ActiveNodes {
        if wanted.is_empty() {
            return ActiveNodes::default();
        }
        let ignoring =
            Resource::all(cib).filter(|it| wanted.contains(it.id()) && it.may_ignore_failed_stop());
        let ignores_failures = ignoring.map(|resource| resource.id().to_string()).collect();
        let nodes = wanted.iter().map(|id| (id.to_string(), BTreeSet::new())).collect();
        let mut holders = ActiveNodes { nodes, ignores_failures, ..ActiveNodes::default() };

        for state in status::nodes(cib) {
            let may_be_up = state.is_remote()
                || state.controller().is_present()
                || state.expected() == Some(status::Join::Member);
            if may_be_up && let Some(node) = state.name() {
                for history in state.histories() {
                    let id = history.id().map(instance_of).unwrap_or_default();
                    if wanted.contains(id) && holders.runs(history) {
                        holders.nodes.entry(id.to_string()).or_default().insert(node.to_string());
                        if is_promoted(history) {
                            holders.promoted.insert((id.to_string(), node.to_string()));
                        }
                    }
                }
            }
        }
        holders
    }

    /// Records an operation result.
    pub fn note(&mut self, result: &OperationResult) {
        let told =
            self.implies_active(&result.resource, &result.operation, result.status, OcfExit(result.rc));
        let Some(nodes) = self.nodes.get_mut(instance_of(&result.resource)) else { return };

        if let Some(is_promoted) = implies_promoted(&result.operation, result.status, OcfExit(result.rc)) {
            let instance = (instance_of(&result.resource).to_string(), result.node.clone());
            if is_promoted {
                self.promoted.insert(instance);
            } else {
                self.promoted.remove(&instance);
            }
        }

        let Some(runs) = told else { return };
        if runs {
            nodes.insert(result.node.clone());
        } else {
            nodes.remove(&result.node);
        }
    }

    /// Forgets a node that is or was down.
    pub fn forget(&mut self, node: &str) {
        for nodes in self.nodes.values_mut() {
            nodes.remove(node);
        }
        self.promoted.retain(|(_, holder)| holder != node);
    }

    pub fn is_active(&self, resource: &str) -> bool {
        self.nodes.get(resource).is_some_and(|nodes| !nodes.is_empty())
    }

    pub fn promoted_nodes(&self, resource: &str) -> impl Iterator<Item = &str> {
        let own = self.promoted.iter().filter(move |(id, _)| id == instance_of(resource));
        own.map(|(_, node)| node.as_str())
    }

    /// Whether a resource's history on a node ends with it running. Results with the same call id belong to a recurring
    /// monitor; if one of them found it stopped, the state is unknown.
    fn runs(&self, history: ResourceHistory<'_>) -> bool {
        let told = history.records().filter_map(|record| {
            let told =
                self.implies_active(history.id()?, &record.task()?, record.status()?, record.exit()?)?;
            Some((record.call_id().unwrap_or(0), !told))
        });
        told.max().is_some_and(|(_, is_stopped)| !is_stopped)
    }

    /// With `requires=quorum` or `nothing`, a resource is allowed to start while it may still be active on a lost node.
    pub fn waits_for_fencing(&self, env: &Env<'_>, resource: &str) -> bool {
        has_fencing(&env.options()) && !self.policy(env).not_requiring_fencing.contains(instance_of(resource))
    }

    fn policy(&self, env: &Env<'_>) -> &Policy {
        self.policy.get_or_init(|| Policy::read(env))
    }

    fn others(&self, resource: &str, node: &str) -> impl Iterator<Item = &String> {
        self.nodes.get(instance_of(resource)).into_iter().flatten().filter(move |holder| *holder != node)
    }
}

/// Why a resource must not be started on a node. `is_there`: whether a node is an online cluster node; `None` if
/// it runs nothing.
fn against_start(
    env: &Env<'_>,
    holders: &ActiveNodes,
    action: &Action,
    is_there: impl Fn(&str) -> Option<bool>,
) -> Option<String> {
    let cib = env.cib;
    let resource = action.resource()?;
    let node = &action.node;
    let is_start = matches!(action.operation, Task::Start | Task::MigrateFrom);
    if action.kind != Kind::Resource || !is_start || !runs_once(cib, resource) {
        return None;
    }
    let mut others =
        holders.others(resource, node).filter_map(|other| Some((other, is_there(other)?))).peekable();
    // Fence devices start before they are used for fencing, and may run twice.
    if others.peek().is_none() || is_device(cib, resource) {
        return None;
    }
    let (other, is_there) =
        others.find(|(_, is_there)| *is_there || holders.waits_for_fencing(env, resource))?;

    if is_there {
        return Some(format!(
            "{resource} was about to start on {node} while active on {other}; if it is not active on \
             {other}, run: pcs resource refresh {resource}"
        ));
    }
    Some(format!(
        "{resource} was about to start on {node}, but its previous node {other} is lost and has \
         not been fenced; if you have verified that {other} is powered off, run: pcs stonith \
         confirm {other}"
    ))
}

/// Why a resource must not be promoted on a node. `is_there` is as for [`against_start`].
fn against_promotion(
    env: &Env<'_>,
    holders: &ActiveNodes,
    action: &Action,
    is_there: impl Fn(&str) -> Option<bool>,
) -> Option<String> {
    if action.kind != Kind::Resource || action.operation != Task::Promote {
        return None;
    }

    let resource = action.resource()?;
    let node = &action.node;
    let mut others: Vec<&str> = holders.promoted_nodes(resource).filter(|other| other != node).collect();
    others.retain(|other| {
        is_there(other).is_some_and(|is_there| is_there || holders.waits_for_fencing(env, resource))
    });
    if others.is_empty() || others.len() < promoted_max(env, resource)? {
        return None;
    }

    let others = others.join(" ");
    Some(format!(
        "{resource} was about to be promoted on {node} while promoted on {others}; if it is not promoted \
         there, run: pcs resource refresh {resource}"
    ))
}

fn is_device(cib: &Document, resource: &str) -> bool {
    let find = |id: &str| cib.find_id(cib.root(), id);
    let described =
        find(instance_of(resource)).and_then(|own| cib.attr(own, "template").map_or(Some(own), find));
    described.is_some_and(|id| cib.attr(id, "class") == Some("stonith"))
}

/// Whether the CIB gives a reason to fence an online node: a failure on it, or an explicit request.
fn has_fencing_reason(cib: &Document, node: &str) -> bool {
    let root = cib.root_element();
    let is_meant = |element: &Element<'_>| element.attr("uname") == Some(node);
    let state: Vec<_> = status::nodes(cib).map(NodeState::element).filter(is_meant).collect();
    let entries = root.path(&["configuration", "nodes"]).into_iter().flat_map(|nodes| nodes.children());
    let has_failed = |op: &Element<'_>| {
        let target = op.attr("transition-key").and_then(TransitionKey::parse).map_or(0, |key| key.target_rc);
        match status_of(*op) {
            Some(OpStatus::Done) => Record::new(*op).exit() != Some(OcfExit(target)),
            status => status.is_some_and(OpStatus::is_error),
        }
    };
    let is_asked = |pair: &Element<'_>| NvPair::of(*pair).is_some_and(|pair| pair.is_named("terminate"));
    state
        .iter()
        .flat_map(|state| state.descendants())
        .any(|e| e.name() == "lrm_rsc_op" && has_failed(&e) || is_asked(&e))
        || entries.filter(is_meant).flat_map(|entry| entry.descendants()).any(|e| is_asked(&e))
        || root.descendants().any(|e| e.name() == "rsc_ticket" && e.attr("loss-policy") == Some("fence"))
}

/// The reason to refuse an action, if any.
pub(crate) fn objection(
    cx: &Context,
    env: &Env<'_>,
    quorum_loss: &QuorumLoss,
    graph: &Graph,
    action: &Action,
) -> Option<String> {
    let Action { operation, node, .. } = action;
    // A notification takes nothing over, and the other instances are owed one when the node of an action is lost.
    if !action.gives_up() && *operation != Task::Notify && quorum_loss.is_awaited(cx) {
        return Some(format!(
            "{operation} on {node} was about to begin before other nodes stopped their resources; \
             if the cluster makes no progress, run: pcs cluster stop {node}, then pcs cluster \
             start {node}"
        ));
    }
    if *operation == Task::Fence {
        return against_fencing(cx, env, node, graph.element(action.id)?);
    }

    // A resource that does not require fencing may also leave a running node before that is fenced.
    let is_fenced = |node: &str| graph.fencing_targets().any(|target| target == node);
    let is_there = |node: &str| match cx.peers.by_name(node) {
        Some(peer) => Some(peer.is_running() && !is_fenced(node)),
        None if cx.account.has_joined(cx.peers.node(node))
            && graph.holders.policy(env).remote_nodes.contains(node) =>
        {
            Some(false)
        }
        None => None,
    };
    against_start(env, &graph.holders, action, is_there)
        .or_else(|| against_promotion(env, &graph.holders, action, is_there))
        .or_else(|| without_evidence(cx, env, &graph.holders, action))
}

/// An absent node may run anything, whatever the status section says, until there is evidence that it is down.
fn without_evidence(cx: &Context, env: &Env<'_>, holders: &ActiveNodes, action: &Action) -> Option<String> {
    let Action { operation, node, .. } = action;
    if action.kind != Kind::Resource || !matches!(operation, Task::Start | Task::Promote) {
        return None;
    }

    let resource = action.resource()?;
    let lost = &absent::unclean(cx, env).first()?.name;
    if !holders.waits_for_fencing(env, resource) {
        return None;
    }

    // A partition that cannot fence still recovers what is not active on the lost node, as with `no-quorum-policy=freeze`.
    // A refusal would last for ever.
    let policy = holders.policy(env);
    let can_fence = policy.has_device && (cx.quorum.is_held() || policy.ignores_quorum);
    if !can_fence {
        return None;
    }
    Some(format!(
        "{operation} of {resource} was about to begin on {node}, but {lost} is lost and has not been \
         fenced; if you have verified that {lost} is powered off, run: pcs stonith confirm {lost}"
    ))
}

fn against_fencing(cx: &Context, env: &Env<'_>, node: &str, order: Element<'_>) -> Option<String> {
    let peer = cx.peers.by_name(node)?;
    let has_joined = peer.is_running() && peer.is_member() && peer.join() == Join::Confirmed;
    if !has_joined || !action_of(order).is_fencing() {
        return None;
    }

    let is_policy = !cx.quorum.is_held() && fences_without_quorum(&env.options());
    if is_policy || has_fencing_reason(env.cib, node) {
        return None;
    }
    Some(format!(
        "{node} was about to be fenced although it is a healthy member; to fence it anyway, \
         run: pcs stonith fence {node}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_S: i64 = 1_785_000_000;
    const START_ON_N2: &str = "<transition_graph><synapse id='0'><action_set>\
        <rsc_op id='1' operation='start' on_node='n2'><primitive id='a'/></rsc_op></action_set><inputs/></synapse>\
        </transition_graph>";

    /// A DC that lacks evidence for the cluster nodes that are offline and unclean.
    fn context_of(env: &Env<'_>) -> Context {
        let cluster = ClusterState::read(env.cib.clone(), &env.scheduler_options());
        let lost =
            cluster.nodes().filter(|(node, state)| node.is_cluster_node() && state.unclean && !state.online);
        let nodes =
            lost.filter_map(|(node, _)| Some((node.id.parse().ok()?, node.name.to_string()))).collect();
        let mut cx = Context::new(crate::Config { nodes, ..crate::Config::of_pair(u32::MAX) });
        cx.peers.arrive(cx.config.id, 0);
        if cluster.config.options.has_quorum {
            cx.quorum = crate::membership::Quorum::gained(0, false);
        }
        cx
    }

    /// The status claims that n1 has stopped cleanly.
    #[test]
    fn the_status_section_cannot_permit_a_start_or_promotion() {
        let cib = Document::parse(
            "<cib><configuration><crm_config/><nodes><node id='1' uname='n1'/></nodes><resources>\
             <primitive id='a' class='ocf' provider='p' type='T'/><primitive id='d' class='stonith' type='fence_x'/>\
             </resources></configuration><status>\
             <node_state id='1' uname='n1' crmd='offline' in_ccm='false' expected='down'/></status></cib>",
        ).unwrap();
        let env = Env::at_rest(&cib, NOW_S);

        for task in ["start", "promote"] {
            let graph =
                Graph::read_some(&Document::parse(&START_ON_N2.replace("start", task)).unwrap(), 1, |_| true);
            let is_refused = |cx: &Context| {
                objection(cx, &env, &QuorumLoss::default(), &graph, graph.action(1).unwrap()).is_some()
            };
            let mut cx = Context::new(crate::Config::of_pair(2));
            cx.quorum = crate::membership::Quorum::gained(0, false);
            cx.peers.arrive(cx.config.id, 0);
            cx.account.note_join(base::NodeId(1), 1);
            assert!(is_refused(&cx), "{task}");

            cx.account.note_fencing(base::NodeId(1), 2);
            assert!(!is_refused(&cx), "{task}");
        }
    }

    /// Simulates a transition in which every action succeeds; returns the invariant violations.
    fn objections(cib: &Document, graph: &Document) -> Vec<String> {
        let states: Vec<Element<'_>> = cib.root_element().child("status").unwrap().children().collect();
        let is_there = |node: &str| {
            states.iter().any(|s| s.attr("uname") == Some(node) && s.attr("crmd") == Some("online"))
        };
        let is_well = |node: &str| {
            let is_member = |s: &Element<'_>| {
                s.attr("join") == Some("member") && NodeState::new(*s).membership().is_present()
            };
            is_there(node) && states.iter().any(|s| s.attr("uname") == Some(node) && is_member(s))
        };
        let root = cib.root_element();
        let entries: Vec<Element<'_>> = root.path(&["configuration", "nodes"]).unwrap().children().collect();
        let has_corosync = |node: &str| {
            entries
                .iter()
                .any(|e| e.attr("uname") == Some(node) && e.attr("type").is_none_or(|kind| kind != "remote"))
        };
        let is_quorate = cib.attr(cib.root(), "have-quorum").is_none_or(base::is_true);
        let env = Env::at_rest(cib, NOW_S);
        let mut graph = Graph::read_some(graph, 1, |_| true);
        graph.holders = ActiveNodes::of(cib, &graph.activations());
        let mut cx = context_of(&env);
        let mut found = Vec::new();
        loop {
            let fired = graph.fire(0);
            if fired.is_empty() {
                return found;
            }
            for id in fired {
                let action = graph.action(id).unwrap();
                let presence = |node: &str| {
                    if has_corosync(node) {
                        return Some(is_there(node));
                    }
                    let was_fenced = status::node_named(cib, node).is_some_and(NodeState::was_fenced);
                    (!was_fenced && graph.holders.policy(&env).remote_nodes.contains(node)).then_some(false)
                };
                found.extend(against_start(&env, &graph.holders, action, presence));
                found.extend(against_promotion(&env, &graph.holders, action, presence));
                found.extend(without_evidence(&cx, &env, &graph.holders, action));
                let how = graph.element(id).unwrap().child("attributes");
                let is_on = how.and_then(|meta| meta.attr("CRM_meta_stonith_action")) == Some("on");
                let (operation, node) = (action.operation.clone(), action.node.clone());
                let (resource, rc) = (action.resource().unwrap_or_default().to_string(), action.target_rc);
                if operation == Task::Fence && !is_on {
                    if (is_quorate || !fences_without_quorum(&env.options()))
                        && is_well(&node)
                        && !has_fencing_reason(cib, &node)
                    {
                        found.push(format!("{node} is fenced"));
                    }
                    graph.holders.forget(&node);
                    cx.account.note_fencing(cx.peers.node(&node), 1);
                }
                // A recurring monitor starts nothing, and in bug-rh-1097457 one is planned where its resource has stopped.
                if operation == Task::Monitor && !graph.action(id).unwrap().is_probe() {
                    graph.confirm(id, false);
                    continue;
                }
                let (key, interval_ms, status) = (None, 0, OpStatus::Done);
                graph.holders.note(&OperationResult {
                    resource,
                    operation,
                    interval_ms,
                    node,
                    key,
                    status,
                    rc,
                    is_repeated: false,
                });
                graph.confirm(id, false);
            }
        }
    }

    #[test]
    fn a_promotion_beyond_promoted_max_is_refused() {
        for (most, last, is_refused) in [(1, "promote", true), (2, "promote", false), (1, "demote", false)] {
            let text = format!(
                "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources><clone id='c'>\
                 <meta_attributes id='m'><nvpair id='p' name='promoted-max' value='{most}'/></meta_attributes>\
                 <primitive id='a' class='ocf'/></clone></resources></configuration><status>\
                 <node_state id='1' uname='n1' crmd='online' in_ccm='true' join='member'><lrm><lrm_resources>\
                 <lrm_resource id='a'><lrm_rsc_op operation='{last}' call-id='1' rc-code='0' op-status='0'/>\
                 </lrm_resource></lrm_resources></lrm></node_state></status></cib>"
            );
            let graph = Document::parse(&START_ON_N2.replace("start", "promote")).unwrap();
            let found = objections(&Document::parse(&text).unwrap(), &graph);
            assert_eq!(!found.is_empty(), is_refused, "{most} {last}: {found:?}");
        }
    }

    /// If failed stops are ignored, the scheduler starts the resource elsewhere, as configured.
    #[test]
    fn a_failed_stop_counts_as_stopped_only_if_ignored() {
        for (on_fail, is_refused) in [("fence", true), ("ignore", false)] {
            let text = format!(
                "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources><primitive id='a' class='ocf'>\
                 <operations><op id='o' name='stop' interval='0' on-fail='{on_fail}'/></operations></primitive></resources>\
                 </configuration><status><node_state id='1' uname='n1' crmd='online' in_ccm='true' join='member'><lrm>\
                 <lrm_resources><lrm_resource id='a'>\
                 <lrm_rsc_op operation='start' call-id='1' rc-code='0' op-status='0'/>\
                 <lrm_rsc_op operation='stop' call-id='2' rc-code='1' op-status='0'/></lrm_resource></lrm_resources></lrm>\
                 </node_state></status></cib>"
            );
            let found = objections(&Document::parse(&text).unwrap(), &Document::parse(START_ON_N2).unwrap());
            assert_eq!(!found.is_empty(), is_refused, "{on_fail}: {found:?}");
        }
    }

    /// Pacemaker Explained, `requires`: only `fencing` and `unfencing` wait until a lost node is fenced.
    #[test]
    fn resources_that_require_no_fencing_start_before_it() {
        let requires = |what: &str| {
            format!(
                "<meta_attributes id='m'><nvpair id='r' name='requires' value='{what}'/></meta_attributes>"
            )
        };
        let dummy =
            |inner: &str| format!("<primitive id='a' class='ocf' provider='p' type='T'>{inner}</primitive>");
        let device = "<template id='t' class='stonith' type='fence_x'/><primitive id='a' template='t'/>";
        for (resources, defaults, is_refused) in [
            (dummy(""), String::new(), true),
            (dummy(&requires("fencing")), String::new(), true),
            (dummy(&requires("quorum")), String::new(), false),
            (format!("<group id='g'>{}{}</group>", requires("nothing"), dummy("")), String::new(), false),
            (dummy(""), requires("quorum"), false),
            (device.to_string(), String::new(), false),
        ] {
            let text = format!(
                "<cib><configuration><crm_config/><nodes><node id='1' uname='n1'/></nodes><resources>{resources}</resources>\
                 <rsc_defaults>{defaults}</rsc_defaults></configuration><status>\
                 <node_state id='1' uname='n1' crmd='offline' in_ccm='false' expected='member'><lrm><lrm_resources>\
                 <lrm_resource id='a'><lrm_rsc_op operation='start' call-id='1' rc-code='0' op-status='0'/></lrm_resource>\
                 </lrm_resources></lrm></node_state></status></cib>"
            );
            let found = objections(&Document::parse(&text).unwrap(), &Document::parse(START_ON_N2).unwrap());
            assert_eq!(!found.is_empty(), is_refused, "{resources} {defaults}: {found:?}");
        }
    }

    /// The invariants refuse no action in any of upstream's regression tests.
    #[test]
    fn upstream_transitions_are_never_refused() {
        let Some(dir) = test_support::upstream_data(test_support::SCHEDULER_SUITE) else { return };
        let files = std::fs::read_dir(dir.join("xml")).unwrap();
        let (mut refused, mut cases) = (Vec::new(), 0);
        for file in files {
            let path = file.unwrap().path();
            let Ok(cib) = Document::parse(&std::fs::read_to_string(&path).unwrap()) else { continue };
            if cib.root_element().child("status").is_none() {
                continue;
            }
            let options = scheduler::Settings { now_s: NOW_S, ..scheduler::Settings::default() };
            let Ok(decision) = scheduler::schedule(cib.clone(), &options) else { continue };
            let name = path.file_stem().unwrap().to_string_lossy().to_string();
            refused.extend(
                objections(&cib, &decision.graph_xml()).into_iter().map(|why| format!("{name}: {why}")),
            );
            cases += 1;
        }
        assert!(cases > 100, "{cases}");
        assert!(refused.is_empty(), "{} of {cases}:\n{}", refused.len(), refused.join("\n"));
    }
}
