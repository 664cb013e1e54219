//! Asks the scheduler what would run if the cluster were different, above all if a node failed.
//!
//! A service that would not survive the loss of a node is degraded, unless location constraints tie it to that node.

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use base::{OcfExit, Score, Task};
use cib_model::nvset::{self, NvPair, SetKind};
use cib_model::status::{self, Record};
use cib_model::vip::{self, CONSTRAINT_PREFIX};
use event_log::history::primitive_id;
use scheduler::{ClusterState, Role, Schedule};
use xml::{Document, Element, NodeId};

/// The limit of nodes × nodes × primitives up to which the loss of each node is tried. Beyond it, a status would take too long.
const SIZE_MAX: usize = 4_000;
/// The constraints of moves and bans, and those with which DRBD prevents the promotion of outdated data.
const LEFT_OVER: [&str; 5] =
    ["cli-prefer-", "cli-ban-", "cli-standby-", "pcs-relocate-", "drbd-fence-by-handler"];
const FAILURE_ATTRIBUTES: [&str; 3] = ["fail-count-", "last-failure-", "#health"];
pub(crate) const PROMOTION_SCORE: &str = "master-";

/// What a trial assumes to be gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Repair {
    Nothing,
    /// Only the location constraints that depend on the date.
    Calendar,
    /// Only the standby of any node.
    Standby,
    /// Only the results of the checks for a role, which another node passes once it has taken that role over.
    Roles,
    /// Those, and failures, left-over constraints, and bad results of checks.
    Faults,
    /// Those, and the absence or standby of any node.
    Absences,
    /// Those, and capacities, anti-colocations, and rules on the results of an administrator's own checks.
    Limits,
    /// Those, and all location constraints.
    Ties,
}

/// The result of one run of the scheduler.
pub struct Trial {
    pub schedule: Schedule,
    /// The nodes of the instances that each primitive has in each role after the transition.
    places: BTreeMap<(String, Role), Vec<String>>,
}

impl Trial {
    fn new(schedule: Schedule) -> Trial {
        let state = &schedule.state;
        let mut places: BTreeMap<(String, Role), Vec<String>> = BTreeMap::new();
        let mut add =
            |id: &str, role, node: &str| places.entry((id.into(), role)).or_default().push(node.into());
        for (resource, own) in state.resources().filter(|(it, _)| it.is_primitive()) {
            for node in own.active_on.iter().filter(|node| state.node_state(**node).is_online_and_clean()) {
                add(resource.configured_id(), Role::Started, state.node_name(*node));
                if own.role == Role::Promoted {
                    add(resource.configured_id(), Role::Promoted, state.node_name(*node));
                }
            }
        }

        // An action that waits for a loop of orderings is in the graph, but never runs.
        let actions = schedule.graph.actions.enumerate();
        let stalled: Vec<_> = actions
            .filter(|(index, _)| schedule.graph.awaited_loop(*index).is_some())
            .filter_map(|(_, it)| Some((state.resource(it.resource?).configured_id().as_str(), it.task())))
            .collect();

        let mut ended = Vec::new();
        for call in schedule.agent_calls() {
            let id = primitive_id(call.resource);
            match call.task {
                _ if stalled.contains(&(id, call.task.clone())) => {}
                Task::Start | Task::MigrateFrom => add(id, Role::Started, call.node),
                Task::Promote => add(id, Role::Promoted, call.node),
                Task::Stop => ended.push((id, Role::Started, call.node)),
                Task::Demote => ended.push((id, Role::Promoted, call.node)),
                _ => {}
            }
        }
        for (id, role, node) in ended {
            let nodes = places.entry((id.into(), role)).or_default();
            if let Some(index) = nodes.iter().position(|it| it == node) {
                nodes.remove(index);
            }
        }
        Trial { schedule, places }
    }

    pub(crate) fn nodes(&self, primitive: &str, role: Role) -> &[String] {
        self.places.get(&(primitive.into(), role)).map_or(&[], Vec::as_slice)
    }
}

/// The node that is lost, and what is repaired.
type Question = (Option<String>, Repair);

/// The trials for one state of the cluster. Each runs at most once, when it is first needed.
pub struct Trials<'a> {
    state: &'a ClusterState,
    is_small: bool,
    answers: RefCell<BTreeMap<Question, Option<Rc<Trial>>>>,
    best_results: OnceCell<BTreeMap<&'a str, &'a str>>,
}

impl<'a> Trials<'a> {
    #[must_use]
    pub fn new(state: &'a ClusterState) -> Trials<'a> {
        let nodes = state.nodes().filter(|(node, _)| !node.is_guest()).count();
        let primitives =
            state.resources().filter(|(it, _)| it.is_primitive()).map(|(it, _)| it.configured_id().as_str());
        let is_small = nodes * nodes * primitives.collect::<BTreeSet<_>>().len() <= SIZE_MAX;
        Trials { state, is_small, answers: RefCell::default(), best_results: OnceCell::new() }
    }

    pub(crate) fn is_small(&self) -> bool {
        self.is_small
    }

    /// What happens when this node has failed and been fenced; `None` if the cluster is too large.
    #[must_use]
    pub fn without(&self, node: &str) -> Option<Rc<Trial>> {
        self.ask(Some(node), Repair::Nothing)
    }

    /// The nodes on which a primitive would run if no node were in standby.
    #[must_use]
    pub fn nodes_without_standby(&self, primitive: &str) -> Vec<String> {
        let trial = self.ask(None, Repair::Standby);
        trial.map(|it| it.nodes(primitive, Role::Started).to_vec()).unwrap_or_default()
    }

    pub(crate) fn ask(&self, lost: Option<&str>, repair: Repair) -> Option<Rc<Trial>> {
        if lost.is_some() && !self.is_small {
            return None;
        }

        let run = || {
            let schedule = scheduler::schedule(self.edited(lost, repair)?, &self.state.config.settings);
            Some(Rc::new(Trial::new(schedule.ok()?)))
        };
        self.answers.borrow_mut().entry((lost.map(str::to_string), repair)).or_insert_with(run).clone()
    }

    fn edited(&self, lost: Option<&str>, repair: Repair) -> Option<Document> {
        let original: &Document = &self.state.config.cib;
        let mut obstacles = obstacles(original, repair);
        if repair >= Repair::Limits {
            obstacles.extend(limits(self.state, repair));
        }
        let role_checks = if repair >= Repair::Roles { role_checks(original) } else { Vec::new() };
        if matches!(repair, Repair::Calendar | Repair::Roles)
            && obstacles.is_empty()
            && role_checks.is_empty()
        {
            return None;
        }

        let mut cib = original.clone();
        for element in obstacles {
            cib.remove(element);
        }

        for (node, own) in self.state.nodes() {
            let Some(entry) = status::node_named(original, &node.name).map(|it| it.element().id()) else {
                continue;
            };
            if lost == Some(&*node.name) {
                reset(&mut cib, entry, ["false", "offline", "down", "down"]);
                // The scheduler would otherwise connect to it again.
                if !node.is_cluster_node() {
                    set_attribute(&mut cib, entry, "standby", "on");
                }
                continue;
            }

            if repair >= Repair::Absences && node.is_cluster_node() && !own.is_online_and_clean() {
                reset(&mut cib, entry, ["true", "online", "member", "member"]);
            }
            for check in &role_checks {
                set_attribute(&mut cib, entry, check, &vip::Level::Healthy.score().to_string());
            }
            if repair >= Repair::Faults {
                for (name, value) in self.best_results.get_or_init(|| best_results(self.state)) {
                    set_attribute(&mut cib, entry, name, value);
                }
            }
            // A location constraint may have been the only source of a promotion score.
            for (index, resource) in self.state.config.resources.enumerate() {
                if repair == Repair::Ties
                    && resource.is_primitive()
                    && self.state.config.can_be_promoted(index)
                {
                    set_attribute(
                        &mut cib,
                        entry,
                        &format!("{PROMOTION_SCORE}{}", resource.configured_id()),
                        "1",
                    );
                }
            }
        }
        Some(cib)
    }
}

fn locations(cib: &Document) -> impl Iterator<Item = Element<'_>> {
    let section = cib.root_element().path(&["configuration", "constraints"]);
    section.into_iter().flat_map(|it| it.children_named("rsc_location"))
}

fn is_left_over(location: Element<'_>) -> bool {
    location.attr("id").is_some_and(|id| LEFT_OVER.iter().any(|prefix| id.starts_with(prefix)))
}

/// The left-over constraints that name one of these resources.
pub(crate) fn left_overs<'a>(cib: &'a Document, resources: &[&str]) -> Vec<&'a str> {
    let own = locations(cib).filter(|it| it.attr("rsc").is_some_and(|id| resources.contains(&id)));
    own.filter(|it| is_left_over(*it)).filter_map(|it| it.attr("id")).collect()
}

/// The permanent and the transient attributes of all nodes.
fn node_attributes(cib: &Document) -> impl Iterator<Item = NvPair<'_>> {
    let transient = status::nodes(cib).filter_map(|node| node.element().child("transient_attributes"));
    transient.chain(cib.root_element().path(&["configuration", "nodes"])).flat_map(nvset::pairs_below)
}

pub(crate) fn is_bad_result(record: Record<'_>) -> bool {
    let is_state = |exit| [OcfExit::OK, OcfExit::NOT_RUNNING, OcfExit::RUNNING_PROMOTED].contains(&exit);
    let is_good =
        record.exit() == record.expected_exit() || (record.is_probe() && record.exit().is_some_and(is_state));
    !is_good && !record.is_pending()
}

/// The elements that a repair removes.
fn obstacles(cib: &Document, repair: Repair) -> Vec<NodeId> {
    if matches!(repair, Repair::Nothing | Repair::Roles) {
        return Vec::new();
    }
    if repair == Repair::Standby {
        return node_attributes(cib).filter(|it| it.is_named("standby")).map(|it| it.node()).collect();
    }
    if repair == Repair::Calendar {
        let dated = locations(cib).filter(|it| it.descendants().any(|part| part.name() == "date_expression"));
        return dated.filter(|it| !is_left_over(*it)).map(|it| it.id()).collect();
    }

    let mut found: Vec<NodeId> = locations(cib).filter(|it| is_left_over(*it)).map(|it| it.id()).collect();
    let histories = status::nodes(cib).flat_map(|node| node.histories());
    found.extend(histories.filter(|it| it.records().any(is_bad_result)).map(|it| it.element().id()));
    for pair in node_attributes(cib) {
        let name = pair.name().unwrap_or_default();
        let is_absence = repair >= Repair::Absences && matches!(name, "standby" | "maintenance" | "shutdown");
        if is_absence || FAILURE_ATTRIBUTES.iter().any(|prefix| name.starts_with(prefix)) {
            found.push(pair.node());
        }
    }
    found
}

/// The further elements that [`Repair::Limits`] and [`Repair::Ties`] remove.
fn limits(state: &ClusterState, repair: Repair) -> Vec<NodeId> {
    let cib = &state.config.cib;
    // These agents set attributes during a failover, which a trial cannot foresee.
    let sets_attributes =
        state.resources().any(|(it, _)| it.is_promotable || it.agent().kind.as_deref() == Some("attribute"));
    let is_result =
        |name: &str| !sets_attributes && status::nodes(cib).any(|node| node.attribute(name).is_some());

    let is_limit = |it: &Element<'_>| match it.name() {
        "utilization" => true,
        "rsc_colocation" => it.attr("score").is_some_and(|score| score.starts_with('-')),
        "rsc_location" if is_left_over(*it) => false,
        "rsc_location" if repair == Repair::Ties => true,
        "rsc_location" if it.attr("id").is_some_and(|id| id.starts_with(CONSTRAINT_PREFIX)) => false,
        "rsc_location" => it.descendants().filter_map(|part| part.attr("attribute")).any(is_result),
        _ => repair == Repair::Ties && it.attr("name") == Some("symmetric-cluster"),
    };
    let configuration = cib.root_element().child("configuration");
    configuration.into_iter().flat_map(Element::descendants).filter(is_limit).map(|it| it.id()).collect()
}

/// The node attribute that a `ping` resource maintains, and the hosts that it tests.
pub(crate) struct Ping {
    pub attribute: String,
    pub hosts: String,
}

/// By the id of the resource.
pub(crate) fn pings(state: &ClusterState) -> BTreeMap<&str, Ping> {
    let mut found = BTreeMap::new();
    for (index, resource) in state.config.resources.enumerate() {
        if resource.is_primitive() && resource.agent().kind.as_deref() == Some("ping") {
            let parameters = state.parameters_on(index, None);
            let value =
                |name, default: &'static str| parameters.get(name).map_or(default, |it| it).to_string();
            let ping = Ping { attribute: value("name", "pingd"), hosts: value("host_list", "its hosts") };
            found.insert(resource.configured_id().as_str(), ping);
        }
    }
    found
}

fn role_checks(cib: &Document) -> Vec<String> {
    let checks = vip::all(cib).into_iter().flat_map(|it| it.checks);
    checks.filter(vip::Check::tests_role).map(|it| it.resource.id().to_string()).collect()
}

/// The highest value that any node has for each check and promotion score.
fn best_results(state: &ClusterState) -> BTreeMap<&str, &str> {
    let mut checks: BTreeSet<String> = pings(state).into_values().map(|it| it.attribute).collect();
    for vip in vip::all(&state.config.cib) {
        checks.extend(vip.checks.iter().filter(|it| !it.tests_role()).map(|it| it.resource.id().to_string()));
    }

    let mut best = BTreeMap::new();
    for (name, value) in node_attributes(&state.config.cib).filter_map(NvPair::entry) {
        if checks.contains(name) || name.starts_with(PROMOTION_SCORE) || name.starts_with("ethmonitor-") {
            let known = best.entry(name).or_insert(value);
            if value.parse::<Score>().ok() > known.parse().ok() {
                *known = value;
            }
        }
    }
    best
}

/// Gives a node this membership, and neither a history nor attributes.
fn reset(cib: &mut Document, node_state: NodeId, values: [&str; 4]) {
    for part in cib.child_elements(node_state) {
        cib.remove(part);
    }
    for (name, value) in ["in_ccm", "crmd", "join", "expected"].into_iter().zip(values) {
        cib.set_attr(node_state, name, value);
    }
}

fn set_attribute(cib: &mut Document, node_state: NodeId, name: &str, value: &str) {
    let owner = cib.child(node_state, "transient_attributes");
    let owner = owner.unwrap_or_else(|| cib.append(node_state, "transient_attributes"));
    let set = nvset::sets(cib.element(owner), SetKind::Instance).next().map(nvset::NvSet::node);
    if let Some(set) = set {
        nvset::set_pair(cib, set, name, value);
    } else {
        nvset::append(cib, owner, SetKind::Instance, &[(name, value)]);
    }
}
