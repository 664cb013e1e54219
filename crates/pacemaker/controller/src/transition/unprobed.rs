//! Holds back actions while a node that was never probed may be running their resource.
//!
//! The scheduler makes starts wait for a pending node, but not promotions. It also asks only once for the fencing of a remote
//! node that was never reached, and takes that node for clean afterwards, whatever the result.

use std::collections::{BTreeMap, BTreeSet};

use base::Task;
use cib_model::resource::Resource;
use cib_model::status;
use pacemaker_wire::own::attributes::HELD_ACTION;
use xml::{Document, Element};

use super::invariants::is_promoted;
use super::{Action, Graph};
use crate::active::{has_one_promoted, instance_of, runs_once};
use crate::context::{Context, Env};
use crate::evidence::Evidence;
use crate::membership::Peer;
use crate::status::nodes;
use crate::{Level, Output};

/// A remote node that has never been connected.
#[derive(Debug, Default)]
struct UnseenRemote {
    /// The resources that the scheduler has placed there, as an earlier cluster will have done.
    resources: BTreeSet<String>,
    is_unclean: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Unprobed {
    remote_nodes: BTreeMap<String, UnseenRemote>,
    /// The resources that a member has had promoted while a node was pending. That node does not hold their role.
    promoted_here: BTreeSet<String>,
    /// Why the latest transition has left something out.
    explanation: Option<String>,
}

impl Unprobed {
    pub fn explanation(&self) -> Option<&str> {
        self.explanation.as_deref()
    }

    /// Call on every node after each change of the CIB, because the node of the promoted instance may be the DC.
    pub fn follow_roles(&mut self, cx: &Context, env: &Env<'_>) {
        if !cx.peers.all().any(|peer| is_pending(cx, env, peer)) {
            return self.promoted_here.clear();
        }
        for peer in cx.peers.running() {
            self.promoted_here.extend(promoted_on(env.cib, peer).map(str::to_string));
        }
    }

    pub fn hold_actions(&mut self, cx: &mut Context, env: &Env<'_>, graph: &mut Graph) {
        self.follow_remote_nodes(cx, env, graph);

        let mut held = BTreeMap::new();
        for action in graph.actions() {
            if let Some(resource) = action.resource()
                && let Some(reason) = self.reason(cx, env, graph, action, instance_of(resource))
            {
                held.insert(instance_of(resource).to_string(), (action.operation.clone(), reason));
            }
        }
        graph.hold(|action| {
            let entry = action.resource().and_then(|resource| held.get(instance_of(resource)));
            entry.is_some_and(|(task, _)| task == action.subject())
        });

        self.explanation = None;
        for (resource, (task, reason)) in held {
            let text = format!("The {task} operation of {resource} waits for {reason}");
            cx.out.log_at(Level::Warning, &text);
            self.explanation.get_or_insert(text);
        }

        // The scheduler plans the action, so the status would not otherwise show why it does not happen.
        let node = cx.config.name.clone();
        let published = status::node_named(env.cib, &node).and_then(|state| state.attribute(HELD_ACTION));
        if published != self.explanation() {
            cx.out.push(Output::Attribute {
                node,
                name: HELD_ACTION.into(),
                value: self.explanation.clone(),
            });
        }
    }

    fn follow_remote_nodes(&mut self, cx: &Context, env: &Env<'_>, graph: &Graph) {
        let is_unknown = |name: &str| {
            let node = &cx.peers.node(name);
            !cx.account.has_joined(node)
                && cx.account.verdict(node, &env.options()).is_none()
                && Resource::find(env.cib, name).is_some_and(|it| it.agent().is_remote_connection())
        };
        self.remote_nodes.retain(|name, _| is_unknown(name));

        for action in graph.actions().filter(|action| action.operation == Task::Start) {
            // A resource that is active elsewhere must stay able to fail over.
            if let Some(resource) = action.resource().map(instance_of)
                && !graph.holders.is_active(resource)
                && is_unknown(&action.node)
            {
                self.remote_nodes.entry(action.node.clone()).or_default().resources.insert(resource.into());
            }
        }

        for name in graph.fencing_targets() {
            if let Some(remote) = self.remote_nodes.get_mut(name) {
                remote.is_unclean = true;
            }
        }
    }

    /// Completes the sentence "The operation waits for".
    fn reason(
        &self,
        cx: &Context,
        env: &Env<'_>,
        graph: &Graph,
        action: &Action,
        resource: &str,
    ) -> Option<String> {
        let is_first_promotion =
            action.operation == Task::Promote && graph.holders.promoted_nodes(resource).next().is_none();
        let is_concerned = |node: &str| {
            // The transition itself waits for a fencing that it includes, and for the probes of a node that it connects to.
            let is_handled = graph.actions().any(|other| other.node == node);
            !is_handled
                && may_run_on(env.cib, resource, node)
                && graph.holders.waits_for_fencing(env, resource)
        };

        // In maintenance mode, Pacemaker stops cleanly and leaves its resources as they are.
        let has_kept_role = |peer: &&Peer| {
            peer.is_member() && !peer.is_running() && promoted_on(env.cib, peer).any(|id| id == resource)
        };
        if action.operation == Task::Promote
            && let Some(Peer { name, .. }) = cx.peers.all().find(has_kept_role)
            && has_one_promoted(env, resource)
            && graph.holders.waits_for_fencing(env, resource)
            && !graph.fencing_targets().any(|target| target == name)
        {
            return Some(format!(
                "{name}, where it was promoted when Pacemaker stopped; start Pacemaker there, or run: \
                 pcs stonith fence {name}"
            ));
        }

        if is_first_promotion
            && !self.promoted_here.contains(resource)
            && let Some(Peer { name, .. }) =
                cx.peers.all().find(|peer| is_pending(cx, env, peer) && is_concerned(&peer.name))
        {
            return Some(format!(
                "{name}, which runs Corosync but has not reported its resources; start Pacemaker there, or run: \
                 pcs stonith fence {name}"
            ));
        }

        let is_exclusive =
            || is_first_promotion || (action.operation == Task::Start && runs_once(env.cib, resource));
        let (name, _) = self.remote_nodes.iter().find(|(name, remote)| {
            remote.is_unclean && remote.resources.contains(resource) && is_exclusive() && is_concerned(name)
        })?;
        Some(format!(
            "{name}, which could be neither reached nor fenced; if you have verified that it is powered off, run: \
             pcs stonith confirm {name}"
        ))
    }
}

/// The resources that a node's history shows as promoted.
fn promoted_on<'a>(cib: &'a Document, peer: &Peer) -> impl Iterator<Item = &'a str> {
    let histories = status::node_named(cib, &peer.name).into_iter().flat_map(|state| state.histories());
    histories.filter(|history| is_promoted(*history)).filter_map(|history| history.id()).map(instance_of)
}

/// Whether a node is in the ring, and no member has seen its Pacemaker.
fn is_pending(cx: &Context, env: &Env<'_>, peer: &Peer) -> bool {
    peer.is_member()
        && !peer.is_running()
        && cx.account.evidence(peer.id).is_none_or(Evidence::is_never_joined)
        && nodes::is_listed(env.cib, peer)
}

/// False if the resource is plainly banned from the node, or if the administrator limits where it is probed.
fn may_run_on(cib: &Document, resource: &str, node: &str) -> bool {
    let Some(resource) = Resource::find(cib, resource) else { return false };
    if resource.is_fence_device() || resource.agent().is_remote_connection() {
        return false;
    }

    let ids: Vec<&str> = std::iter::successors(Some(resource), |it| it.parent()).map(Resource::id).collect();
    let constraints = cib.root_element().path(&["configuration", "constraints"]);
    let locations = || constraints.into_iter().flat_map(|all| all.children_named("rsc_location"));
    let is_among_exclusive_nodes = locations().any(|location| {
        location.attr("resource-discovery") == Some("exclusive")
            && location.attr("node") == Some(node)
            && location.attr("rsc").is_some_and(|id| ids.contains(&id))
    });

    let excludes = |location: Element<'_>| {
        let is_about_it = location.attr("rsc").map(|id| ids.contains(&id));
        let limits_probes = match location.attr("resource-discovery") {
            Some("never") => location.attr("node").is_none_or(|name| name == node),
            Some("exclusive") => !is_among_exclusive_nodes,
            _ => false,
        };
        let is_ban = location.attr("node") == Some(node) && location.attr("score") == Some("-INFINITY");
        (limits_probes && is_about_it != Some(false)) || (is_ban && is_about_it == Some(true))
    };
    !locations().any(excludes)
}

#[cfg(test)]
mod tests {
    use base::NodeId;

    use super::*;
    use crate::Config;

    const CIB: &str = "<cib><configuration><crm_config/><nodes><node id='1' uname='n1'/></nodes><resources>\
        <primitive id='a' class='ocf' provider='p' type='T'/>\
        <primitive id='far' class='ocf' provider='pacemaker' type='remote'/></resources></configuration><status/></cib>";
    const FENCING: &str = "<synapse id='1'><action_set><crm_event id='2' operation='stonith' on_node='far'/>\
        </action_set><inputs/></synapse>";

    const START_THERE: &str = "<synapse id='1'><action_set><rsc_op id='2' operation='start' on_node='far'>\
        <primitive id='a'/></rsc_op></action_set><inputs/></synapse>";

    fn is_released(unprobed: &mut Unprobed, cx: &mut Context, task: &str, more: &str) -> bool {
        let text = format!(
            "<transition_graph><synapse id='0'><action_set><rsc_op id='1' operation='{task}' on_node='n2'>\
             <primitive id='a'/></rsc_op></action_set><inputs/></synapse>{more}</transition_graph>"
        );
        let mut graph = Graph::read_some(&Document::parse(&text).unwrap(), 1, |_| true);
        unprobed.hold_actions(cx, &Env::at_rest(&Document::parse(CIB).unwrap(), 1), &mut graph);
        graph.fire(0).contains(&1)
    }

    #[test]
    fn a_promotion_waits_for_a_pending_node_unless_it_was_seen_to_stop() {
        let mut cx = Context::new(Config::of_pair(2));
        cx.peers.set_ring(&[NodeId(1)], 1);
        cx.account.note_pending(NodeId(1), 1);
        assert!(!is_released(&mut Unprobed::default(), &mut cx, "promote", ""));

        cx.account.note_clean_stop(NodeId(1), 2);
        assert!(is_released(&mut Unprobed::default(), &mut cx, "promote", ""));
    }

    #[test]
    fn discovery_is_disabled_only_on_the_node_of_the_constraint() {
        let constraint =
            "<constraints><rsc_location rsc='a' node='n3' resource-discovery='never'/></constraints>";
        let cib =
            Document::parse(&CIB.replace("</resources>", &format!("</resources>{constraint}"))).unwrap();
        assert_eq!(["n1", "n3"].map(|node| may_run_on(&cib, "a", node)), [true, false]);

        let cib = Document::parse(&cib.to_text().replace("never", "exclusive")).unwrap();
        assert_eq!(["n1", "n3"].map(|node| may_run_on(&cib, "a", node)), [false, true]);
    }

    #[test]
    fn the_failed_fencing_of_an_unseen_remote_node_is_not_forgotten() {
        let mut cx = Context::new(Config::of_pair(2));
        let mut unprobed = Unprobed::default();
        assert!(is_released(&mut unprobed, &mut cx, "start", FENCING));
        assert!(is_released(&mut unprobed, &mut cx, "start", ""), "it was never placed there");

        assert!(is_released(&mut unprobed, &mut cx, "monitor", START_THERE));
        assert!(is_released(&mut unprobed, &mut cx, "start", FENCING));
        assert!(!is_released(&mut unprobed, &mut cx, "start", ""));

        cx.account.note_fencing(cx.peers.node("far"), 2);
        assert!(is_released(&mut unprobed, &mut cx, "start", ""));
    }
}
