//! Fence race avoidance. When two nodes lose contact, both try to fence the other at once; one must wait, or both are
//! powered off.
//!
//! The node that runs more resources waits. If that node is the one that died, which is when recovery time matters, the
//! survivor does not wait. If it is alive, its resources keep running while it waits.
//!
//! A node whose cluster links all lack carrier is probably the one that is cut off from the clients too, so it also lets the
//! peer's turn pass, however few resources it runs.
//!
//! A device may refuse a request, which is then retried. The nodes therefore alternate in time slots ("turns"): a request is
//! sent only at the start of a turn, and the device has until its end. There is no arbiter, so a device that acts later than
//! that can still lose the race.
//!
//! If each node has its own device, one may be slower by the length of a turn. Upstream then keeps the node with the faster
//! device, and turns would make both commands coincide. So the second node waits once, for longer than any device takes.

use std::collections::{BTreeSet, VecDeque};

use base::{NodeId, OcfExit};
use cib_model::nvset::{self, SetKind};
use cib_model::status::{self, Activity, NodeState, Record, ResourceHistory};
use serde::{Deserialize, Serialize};
use xml::{Document, Element};

use crate::Output;
use crate::active::presumed_activity;
use crate::context::{Context, Env};

/// Length of a turn, in ms: more than a device needs, including one retry.
const TURN_MS: u64 = 5_000;
/// Turns per cycle. When it has to wait, the first node uses the second turn and the other node the third; a node that need
/// not wait uses the remaining two. So no turn is shared even if both believe that they have to wait.
const TURNS: u64 = 3;
/// How long after the start of a turn a request may still be sent, in ms.
const LATE_MS: u64 = 1_000;
/// The time between the requests of two nodes with separate devices, in ms. It covers devices that take up to 20 s.
const HEAD_START_MS: u64 = 21_000;
/// A change on a node that is more recent than this, in ms, may not have reached the peer.
const PROPAGATION_MS: u64 = 10_000;

/// The turns in which this node may fence its peer, counted from the loss of the peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FenceRace {
    /// When the peer was lost, in ms of the monotonic clock.
    pub since_ms: u64,
    /// This node has the lower id of the two.
    pub is_first: bool,
    pub waits: bool,
    /// None of this node's cluster links had carrier.
    #[serde(default)]
    pub is_unplugged: bool,
}

impl FenceRace {
    pub fn new(since_ms: u64, is_first: bool, waits: bool) -> FenceRace {
        FenceRace { since_ms, is_first, waits, is_unplugged: false }
    }

    fn is_own(self, turn: u64) -> bool {
        let of_waiting = |is_first| if is_first { 1 } else { 2 };
        if self.is_unplugged && turn <= of_waiting(!self.is_first) {
            return false;
        }
        match self.waits {
            true => turn % TURNS == of_waiting(self.is_first),
            false => turn % TURNS != of_waiting(!self.is_first),
        }
    }

    /// Time until a fencing request may be sent, in s.
    fn delay_s(self, now_ms: u64) -> i64 {
        let passed_ms = now_ms.saturating_sub(self.since_ms);
        let (turn, late_ms) = (passed_ms / TURN_MS, passed_ms % TURN_MS);
        if self.is_own(turn) && late_ms <= LATE_MS {
            return 0;
        }
        let next = (turn + 1..=turn + 2 * TURNS).find(|turn| self.is_own(*turn)).unwrap_or(turn + TURNS);
        let wait_ms = (next * TURN_MS).saturating_sub(passed_ms);
        i64::try_from(wait_ms.div_ceil(1_000)).unwrap_or(i64::MAX)
    }

    /// The same with separate devices. The two nodes' requests are a whole head start apart or, if their views differ,
    /// simultaneous as upstream's.
    fn separate_delay_s(self, now_ms: u64) -> i64 {
        let head_starts = match (self.waits, self.is_unplugged) {
            (false, false) => 0,
            (true, _) => 1,
            (false, true) => 2,
        };
        let wait_ms = (head_starts * HEAD_START_MS).saturating_sub(now_ms.saturating_sub(self.since_ms));
        i64::try_from(wait_ms.div_ceil(1_000)).unwrap_or(i64::MAX)
    }
}

/// Local resources with recent operations, oldest first. Uses the monotonic clock, because the CIB has only wall clock times
/// and the wall clock may be stepped.
#[derive(Debug, Default)]
struct RecentOperations(VecDeque<(u64, String)>);

impl RecentOperations {
    fn add(&mut self, resource: &str, now_ms: u64) {
        self.forget_old(now_ms);
        self.0.push_back((now_ms, resource.to_string()));
    }

    fn forget_old(&mut self, now_ms: u64) {
        while self.0.front().is_some_and(|(at_ms, _)| at_ms.saturating_add(PROPAGATION_MS) < now_ms) {
            self.0.pop_front();
        }
    }

    fn resources(&mut self, now_ms: u64) -> BTreeSet<&str> {
        self.forget_old(now_ms);
        self.0.iter().map(|(_, resource)| resource.as_str()).collect()
    }
}

/// This node's side of the race with its peer.
#[derive(Debug, Default)]
pub(crate) struct Race {
    /// Set while the peer is lost.
    turns: Option<FenceRace>,
    recent_operations: RecentOperations,
    ring_since_ms: Option<u64>,
}

/// The peer, if the cluster has two nodes.
fn other_of_two(cx: &Context) -> Option<NodeId> {
    let [one, two] = cx.config.nodes.as_slice() else { return None };
    Some(if cx.config.id == one.0 { two.0 } else { one.0 })
}

impl Race {
    pub fn note_operation(&mut self, cx: &Context, now_ms: u64, resource: &str) {
        if other_of_two(cx).is_some() {
            self.recent_operations.add(resource, now_ms);
        }
    }

    pub fn note_ring(&mut self, since_ms: u64) {
        self.ring_since_ms = Some(since_ms);
    }

    pub fn restore(&mut self, cx: &Context, now_ms: u64, turns: FenceRace) {
        if other_of_two(cx).is_some() && turns.since_ms <= now_ms {
            self.turns = Some(turns);
        }
    }

    fn set(&mut self, cx: &mut Context, turns: Option<FenceRace>) {
        if self.turns != turns {
            self.turns = turns;
            cx.out.push(Output::SaveFenceRace(turns));
        }
    }

    /// A node has returned.
    pub fn end_with(&mut self, cx: &mut Context, node: NodeId) {
        if node != cx.config.id {
            self.set(cx, None);
        }
    }

    /// Call before a new membership is recorded. Both nodes lose each other in the same ring change, so their turns start
    /// together however long each takes to schedule. The state at that moment is used, because their views diverge afterwards.
    pub fn follow_ring(&mut self, cx: &mut Context, env: &Env<'_>, members: &[NodeId]) {
        let Some(other) = other_of_two(cx) else { return };
        match (cx.peers.is_member(other), members.contains(&other)) {
            (false, true) => self.set(cx, None),
            (true, false) if self.turns.is_none() => self.begin(cx, env, other),
            _ => {}
        }
    }

    pub fn note_no_carrier(&mut self, cx: &mut Context) {
        if let Some(turns) = self.turns.filter(|turns| !turns.is_unplugged) {
            cx.out.log("No cluster link of this node has carrier: letting the other node fence first");
            self.set(cx, Some(FenceRace { is_unplugged: true, ..turns }));
        }
    }

    fn begin(&mut self, cx: &mut Context, env: &Env<'_>, other: NodeId) {
        let own = cx.config.id;
        let is_first = own < other;
        let mut recent_operations = self.recent_operations.resources(env.now_ms);
        // With separate devices, making both nodes wait would prevent no tie, and would only delay a failover.
        if has_separate_devices(env.cib) {
            recent_operations.clear();
        }
        let waits = has_to_wait(env.cib, &recent_operations, own, other, is_first);
        self.set(cx, Some(FenceRace::new(env.now_ms, is_first, waits)));
    }

    /// The peer continued without this node and may have started fencing it long ago, so this node's first turn is over.
    pub fn wait_after_pause(&mut self, cx: &mut Context, env: &Env<'_>) {
        if let Some(other) = other_of_two(cx) {
            let is_first = cx.config.id < other;
            self.set(cx, Some(FenceRace::new(env.now_ms, is_first, true)));
        }
    }

    /// How long this node waits before fencing the target, in s.
    pub fn delay_s(&mut self, cx: &mut Context, env: &Env<'_>, target: &str) -> i64 {
        let Some(other) = other_of_two(cx) else { return 0 };
        let is_other =
            cx.config.nodes.iter().any(|(id, name)| *id == other && name.eq_ignore_ascii_case(target));
        if !is_other || cx.peers.is_member(other) {
            return 0;
        }
        if has_configured_delay(env) {
            return 0;
        }

        if self.turns.is_none() {
            // The peer has not been seen since this controller started, and may have been counting turns for a long time.
            // Its turns are unknown here, but one of the three is never shared: that of the node that has to wait.
            let since_ms =
                self.ring_since_ms.filter(|since_ms| *since_ms <= env.now_ms).unwrap_or(env.now_ms);
            let is_first = cx.config.id < other;
            self.set(cx, Some(FenceRace::new(since_ms, is_first, true)));
        }
        match self.turns {
            Some(turns) if has_separate_devices(env.cib) => turns.separate_delay_s(env.now_ms),
            Some(turns) => turns.delay_s(env.now_ms),
            None => 0,
        }
    }
}

/// At least one node always waits: whatever a node knows about its peer, the peer knows too and counts for somewhat longer.
/// So if a node finds more resources on its peer, the peer finds fewer on that node.
fn has_to_wait(
    cib: &Document,
    recent_operations: &BTreeSet<&str>,
    own: NodeId,
    other: NodeId,
    is_first: bool,
) -> bool {
    let mut here = running(cib, own);
    here.extend(recent_operations);
    let there = running(cib, other).len();
    if is_first { here.len() >= there } else { here.len() > there }
}

/// Resources that are active on a node, excluding fence devices.
fn running(cib: &Document, node: NodeId) -> BTreeSet<&str> {
    let id = node.to_string();
    let histories = status::nodes(cib).filter(|state| state.id() == Some(&id)).flat_map(NodeState::histories);
    // A probe that found nothing or is still pending is ignored.
    let is_fruitless = |record: Record<'_>| {
        record.is_probe() && !matches!(record.exit(), Some(OcfExit::OK | OcfExit::RUNNING_PROMOTED))
    };
    // A failed stop is no reason to let a node win the race.
    let runs = |history: &ResourceHistory<'_>| {
        history.class() != Some("stonith")
            && !history.records().all(is_fruitless)
            && !matches!(presumed_activity(*history), Activity::Stopped | Activity::StopFailed)
    };
    histories.filter(runs).filter_map(ResourceHistory::id).collect()
}

/// Whether the two nodes may be fenced through different devices. They are not if there is only one, or if their first fencing
/// levels are equal.
fn has_separate_devices(cib: &Document) -> bool {
    if devices(cib).len() <= 1 {
        return false;
    }
    let Some(topology) = cib.root_element().path(&["configuration", "fencing-topology"]) else { return true };

    let mut levels: Vec<Element<'_>> = topology.children().collect();
    levels.sort_by_key(|level| level.attr("index").and_then(|index| index.parse::<u32>().ok()));
    let mut targets = BTreeSet::new();
    levels.retain(|level| {
        targets.insert(
            ["target", "target-pattern", "target-attribute", "target-value"].map(|name| level.attr(name)),
        )
    });

    match levels.as_slice() {
        [] => true,
        // A node without levels may be fenced through any device.
        [only] => only.attr("target-pattern") != Some(".*"),
        [first, others @ ..] => others.iter().any(|other| other.attr("devices") != first.attr("devices")),
    }
}

/// The fence devices, each with its template if it has one.
fn devices(cib: &Document) -> Vec<(Element<'_>, Option<Element<'_>>)> {
    let Some(resources) = cib.root_element().path(&["configuration", "resources"]) else { return Vec::new() };

    let mut devices = Vec::new();
    for primitive in resources.descendants().filter(|element| element.name() == "primitive") {
        let template = primitive.attr("template").and_then(|id| resources.find_id(id));
        if template.unwrap_or(primitive).attr("class") == Some("stonith") {
            devices.push((primitive, template));
        }
    }
    devices
}

/// Whether the administrator has configured a fencing delay. It chooses the survivor, and a turn that is added to the other
/// node's request would cancel it out, so that both nodes are powered off.
fn has_configured_delay(env: &Env<'_>) -> bool {
    if env.options().interval_ms("priority-fencing-delay").is_some_and(|ms| ms > 0) && has_priority_delay(env)
    {
        return true;
    }
    device_parameters(env.cib).into_iter().any(|(name, value)| is_delay(name) && delays_anybody(value))
}

/// The parameters of all fence devices, including those from templates, references, groups and clones. Rules are ignored,
/// because both nodes must reach the same result although their attributes and clocks differ.
fn device_parameters(cib: &Document) -> Vec<(&str, &str)> {
    let mut owners: Vec<Element<'_>> = Vec::new();
    for (primitive, template) in devices(cib) {
        owners.extend(template);
        owners.extend(std::iter::successors(Some(primitive), |element| element.parent()));
        // The start operation registers the device with its own parameters.
        let operations = template.into_iter().chain([primitive]).flat_map(|owner| owner.descendants());
        owners.extend(operations.filter(|element| element.name() == "op"));
    }

    let sets = owners.into_iter().flat_map(|owner| nvset::sets(owner, SetKind::Instance));
    let pairs = sets.filter_map(|set| set.resolved()).flat_map(|set| set.pairs());
    // A reference may give another name to the value.
    pairs
        .filter_map(|pair| Some((pair.name().or(pair.resolved()?.name())?, pair.resolved()?.value()?)))
        .collect()
}

/// Matches `pcmk_delay_base`, `pcmk_delay_max`, the standard `delay` of fence agents, and the names of other agents. A false
/// match only results in upstream's behaviour.
fn is_delay(parameter: &str) -> bool {
    let name = parameter.to_ascii_lowercase().replace('-', "_");
    name.contains("delay") || matches!(name.as_str(), "standby_wait" | "random_sleep_range")
}

/// Accepts one delay or a per-node map (`n1:5s;n2:0`). An invalid duration is no delay; a value that `cibsecret` hides may be
/// one.
fn delays_anybody(value: &str) -> bool {
    let mut times = value.split([';', ' ', '\t', '"']).filter_map(|part| part.rsplit(':').next());
    value == "lrm://" || times.any(is_positive_duration)
}

fn is_positive_duration(text: &str) -> bool {
    base::configured_interval_ms(text).is_some_and(|ms| ms > 0) || text.parse::<f64>().is_ok_and(|s| s > 0.0)
}

/// Whether the scheduler delays the fencing of one of the nodes. With equal priorities it delays neither, and both would be
/// fenced.
fn has_priority_delay(env: &Env<'_>) -> bool {
    let cluster = scheduler::ClusterState::read(env.cib.clone(), &env.scheduler_options());
    let mut priorities =
        cluster.nodes().filter(|(node, _)| node.is_cluster_node()).map(|(_, state)| state.priority);
    let first = priorities.next();
    cluster.config.options.priority_fencing_delay_ms > 0 && priorities.any(|priority| Some(priority) != first)
}

#[cfg(test)]
mod tests {
    use base::FenceAction;

    use super::*;
    use crate::{Config, Controller};

    /// A CIB in which each node has this many resources, and the second one has stopped `stopped` of them at second 100.
    fn cib(first: usize, second: usize, stopped: usize) -> Document {
        let op = |number: usize, name: &str, at_s: i64| {
            format!(
                "<lrm_resource id='r{number}' class='ocf'><lrm_rsc_op operation='{name}' call-id='1' rc-code='0' \
                 op-status='0' last-rc-change='{at_s}'/></lrm_resource>"
            )
        };
        let of = |id: NodeId, count: usize, stopped: usize| {
            let running = (0..count).map(|number| op(number, "start", 10));
            let stopped = (0..stopped).map(|number| op(100 + number, "stop", 100));
            // Nodes that have just joined have probed everything and found nothing.
            let device = "<lrm_resource id='p' class='ocf'><lrm_rsc_op operation='monitor' interval='0' call-id='9' \
                rc-code='7' op-status='0' last-rc-change='1000'/></lrm_resource><lrm_resource id='q' class='ocf'>\
                <lrm_rsc_op operation='monitor' interval='0' call-id='-1' rc-code='193' op-status='-1'/></lrm_resource>\
                <lrm_resource id='d' class='stonith'><lrm_rsc_op operation='start' call-id='1' rc-code='0'/>\
                </lrm_resource>";
            let all: String = running.chain(stopped).collect();
            format!(
                "<node_state id='{id}'><lrm><lrm_resources>{all}{device}</lrm_resources></lrm></node_state>"
            )
        };
        let text = format!(
            "<cib><status>{}{}</status></cib>",
            of(NodeId(1), first, 0),
            of(NodeId(2), second, stopped)
        );
        Document::parse(&text).unwrap()
    }

    fn waits(cib: &Document, own: NodeId, recent_operations: &[String]) -> i64 {
        let (is_first, recent_operations) =
            (own == NodeId(1), recent_operations.iter().map(String::as_str).collect());
        FenceRace::new(0, is_first, has_to_wait(cib, &recent_operations, own, NodeId(3 - own.0), is_first))
            .delay_s(0)
    }

    /// Devices refuse after arbitrary times and requests are retried. The two nodes' requests stay further apart than a
    /// device needs.
    #[test]
    fn turns_never_overlap() {
        const END_MS: u64 = 200_000;
        // Times at which a node invokes its device, if each request fails after `pause_ms`.
        let orders = |is_first, waits, pause_ms: u64| {
            let fence_race_state = FenceRace::new(0, is_first, waits);
            let at = |now_ms: u64| now_ms + 1_000 * u64::try_from(fence_race_state.delay_s(now_ms)).unwrap();
            let times = std::iter::successors(Some(at(0)), |last| Some(at(last + pause_ms)));
            times.take_while(|at_ms| *at_ms < END_MS).collect::<Vec<u64>>()
        };
        for (first, second) in [(true, false), (false, true), (true, true)] {
            for (one, two) in (1..30).flat_map(|one| (1..30).map(move |two| (one * 297, two * 301))) {
                let (ones, twos) = (orders(true, first, one), orders(false, second, two));
                assert!(ones.len() > 10 && twos.len() > 10, "both go on trying");
                let near =
                    ones.iter().find(|one| twos.iter().any(|two| one.abs_diff(*two) < TURN_MS - LATE_MS));
                assert_eq!(near, None, "{first} {second} {one} {two}");
            }
        }
    }

    fn controller(id: NodeId) -> Controller {
        Controller::new(Config::of_pair(id.0))
    }

    fn has_delay(resources: &str) -> bool {
        let text = format!("<cib><configuration><resources>{resources}</resources></configuration></cib>");
        has_configured_delay(&env(&Document::parse(&text).unwrap(), 0))
    }

    fn parameter(name: &str, value: &str) -> String {
        format!(
            "<instance_attributes id='set'><nvpair id='pair' name='{name}' value='{value}'/></instance_attributes>"
        )
    }

    fn device(content: &str) -> String {
        format!("<primitive id='device' class='stonith'>{content}</primitive>")
    }

    #[test]
    fn a_delay_counts_wherever_it_is_configured() {
        for name in ["delay", "pcmk_delay_base", "pcmk_delay_max", "standby_wait"] {
            let set = parameter(name, "5");
            let service = format!("<primitive id='service' class='ocf'>{set}</primitive>");
            for resources in [
                device(&set),
                device(&parameter(name, "lrm://")),
                device(&format!("<operations><op name='start'>{set}</op></operations>")),
                format!("<template id='t' class='stonith'>{set}</template><primitive template='t'/>"),
                format!("<template id='t' class='stonith'/><primitive template='t'>{set}</primitive>"),
                format!("<clone>{set}<group>{}</group></clone>", device("")),
                device("<instance_attributes id-ref='set'/>") + &service,
                device("<instance_attributes><nvpair id-ref='pair'/></instance_attributes>") + &service,
            ] {
                assert!(has_delay(&resources), "{resources}");
            }
            assert!(!has_delay(&(device("") + &service)), "{name}");
            assert!(!has_delay(&device(&parameter(name, "0"))), "{name}");
        }
    }

    /// Relying on such a delay would fence immediately, and both nodes would be powered off.
    #[test]
    fn a_zero_delay_is_no_delay() {
        let is_delayed = |value| has_delay(&device(&parameter("pcmk_delay_base", value)));
        assert_eq!(["5s", "5 Seconds", "n1:0;n2:5"].map(is_delayed), [true; 3]);
        assert_eq!(["0ms", "00", "n1:0;n2:0s", "five", "-5s"].map(is_delayed), [false; 5]);
    }

    fn env(cib: &Document, now_ms: u64) -> Env<'_> {
        Env { now_ms, ..Env::at_rest(cib, 1_000) }
    }

    /// When fencing is executed if a controller requests it at this time, in ms.
    fn fenced_at_ms(controller: &mut Controller, cib: &Document, asked_ms: u64) -> u64 {
        // Only the fencing of the peer is delayed.
        let delays = ["n1", "n2"]
            .map(|target| controller.fence_race_delay_s(&env(cib, asked_ms), target, FenceAction::Reboot));
        let delay_s: i64 = delays.iter().sum();
        asked_ms + 1_000 * u64::try_from(delay_s).unwrap()
    }

    /// One node's scheduler run is delayed.
    #[test]
    fn turns_begin_when_the_nodes_lose_each_other_not_when_they_decide() {
        let cib = cib(1, 0, 0);
        for late_ms in (0..30_000).step_by(700) {
            let [one, two] = [(1, 50), (2, late_ms)].map(|(id, asked_ms)| {
                let mut controller = controller(NodeId(id));
                controller.handle_membership(&env(&cib, 0), &[NodeId(1), NodeId(2)], true);
                controller.handle_membership(&env(&cib, 1_000), &[NodeId(id)], true);
                fenced_at_ms(&mut controller, &cib, 1_000 + asked_ms)
            });
            assert!(one.abs_diff(two) >= TURN_MS - LATE_MS, "{late_ms}: {one} {two}");
        }
    }

    #[test]
    fn a_restarted_controller_keeps_its_turns() {
        let cib = cib(1, 0, 0);
        let mut before = controller(NodeId(1));
        before.handle_membership(&env(&cib, 0), &[NodeId(1), NodeId(2)], true);
        before.handle_membership(&env(&cib, 1_000), &[NodeId(1)], true);
        let kept = std::iter::from_fn(|| before.poll_output()).find_map(|output| match output {
            Output::SaveFenceRace(turns) => turns,
            _ => None,
        });
        for asked_ms in (2_000..30_000).step_by(900) {
            let mut after = controller(NodeId(1));
            after.restore_fence_race(asked_ms, kept.unwrap());
            after.handle_membership(&env(&cib, asked_ms), &[NodeId(1)], true);
            assert_eq!(fenced_at_ms(&mut after, &cib, asked_ms), fenced_at_ms(&mut before, &cib, asked_ms));
            // The peer rejoins and is lost again.
            after.handle_membership(&env(&cib, asked_ms), &[NodeId(1), NodeId(2)], true);
            after.handle_membership(&env(&cib, asked_ms), &[NodeId(1)], true);
            assert_eq!(fenced_at_ms(&mut after, &cib, asked_ms), asked_ms + TURN_MS);
        }
    }

    /// The peer was lost while no controller ran here, and has counted its turns since then.
    #[test]
    fn a_controller_started_after_the_loss_avoids_the_peers_turns() {
        for (lost_ms, load) in (0..20_000).step_by(1_900).flat_map(|at| [(at, [1, 0]), (at, [0, 1])]) {
            let cib = cib(load[0], load[1], 0);
            for back in [1, 2] {
                let mut stays = controller(NodeId(3 - back));
                stays.handle_membership(&env(&cib, 0), &[NodeId(1), NodeId(2)], true);
                stays.handle_membership(&env(&cib, lost_ms), &[NodeId(3 - back)], true);
                let (mut returns, nothing) = (controller(NodeId(back)), self::cib(0, 0, 0));
                returns.note_ring(lost_ms);
                returns.handle_membership(&env(&nothing, lost_ms + 3_000), &[NodeId(back)], true);
                for asked_ms in (lost_ms + 3_000..lost_ms + 40_000).step_by(700) {
                    let shot = fenced_at_ms(&mut returns, &nothing, asked_ms);
                    let others =
                        (lost_ms..lost_ms + 60_000).step_by(500).map(|at| fenced_at_ms(&mut stays, &cib, at));
                    let nearest = others.map(|other| other.abs_diff(shot)).min().unwrap();
                    assert!(nearest >= TURN_MS - LATE_MS, "{back}, {load:?}: {shot}, {nearest} ms apart");
                }
            }
        }
    }

    /// CIB timestamps come from the wall clock, which may be stepped at any time.
    #[test]
    fn recent_operations_count_for_ten_seconds() {
        let mut recent_operations = RecentOperations::default();
        recent_operations.add("a", 1_000);
        recent_operations.add("b", 9_000);
        recent_operations.add("a", 9_500);
        assert_eq!(recent_operations.resources(9_500), BTreeSet::from(["a", "b"]));
        assert_eq!(recent_operations.resources(19_200), BTreeSet::from(["a"]));
        assert!(recent_operations.resources(19_501).is_empty());
    }

    #[test]
    fn only_the_node_with_more_resources_waits() {
        for (first, second, expected) in
            [(1, 0, [5, 0]), (0, 1, [0, 10]), (0, 0, [5, 0]), (3, 3, [5, 0]), (2, 3, [0, 10])]
        {
            let cib = cib(first, second, 0);
            assert_eq!(
                [waits(&cib, NodeId(1), &[]), waits(&cib, NodeId(2), &[])],
                expected,
                "{first} {second}"
            );
        }
    }

    /// The first node has not learned of a stop yet, and still believes that the second runs more resources.
    #[test]
    fn differing_views_never_let_both_nodes_fence_at_once() {
        for (first, second, stopped) in
            (0..3).flat_map(|a| (0..3).flat_map(move |b| (0..3).map(move |c| (a, b, c))))
        {
            let (before, after) = (cib(first, second + stopped, 0), cib(first, second, stopped));
            let recent_operations: Vec<String> =
                (0..stopped).map(|number| format!("r{}", 100 + number)).collect();
            let ends = [waits(&before, NodeId(1), &[]), waits(&after, NodeId(2), &recent_operations)];
            assert_ne!(ends[0], ends[1], "{first} {second} {stopped}");
        }
    }

    /// With a direct cable, both nodes lose carrier.
    #[test]
    fn a_node_without_carrier_fences_last_and_never_together_with_its_peer() {
        for (load, unplugged) in [[1, 0], [0, 1], [1, 1]]
            .into_iter()
            .flat_map(|load| [&[1][..], &[2], &[1, 2]].map(|ids| (load, ids)))
        {
            let cib = cib(load[0], load[1], 0);
            let [one, two] = [1, 2].map(|id| {
                let mut controller = controller(NodeId(id));
                controller.handle_membership(&env(&cib, 0), &[NodeId(1), NodeId(2)], true);
                controller.handle_membership(&env(&cib, 0), &[NodeId(id)], true);
                if unplugged.contains(&id) {
                    controller.note_no_carrier();
                }
                fenced_at_ms(&mut controller, &cib, 0)
            });
            assert!(one.abs_diff(two) >= TURN_MS, "{load:?} {unplugged:?}: {one} {two}");
            assert!(
                unplugged.len() == 2 || (one > two) == (unplugged == [1]),
                "{load:?} {unplugged:?}: {one} {two}"
            );
        }
    }
}
