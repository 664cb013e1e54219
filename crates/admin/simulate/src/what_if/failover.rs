//! `relevo failover-time`: the worst-case downtime after the loss of a node, step by step, and the recorded outages.
//!
//! The worst case is the critical path through the scheduler's transition graph to the last recovered service, with each
//! action taking its full timeout. Failure detection and the fencing delay of a two-node cluster come before it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use base::ExitCode;
use base::iso8601::Zone;
use cib_model::resource::Resource;
use cib_model::vip;
use corosync_client::Detection;
use event_log::seconds;
use scheduler::{ClusterState, Role, Schedule, Settings};
use serde_json::json;
use xml::{Document, Element};

use super::text::list;
use super::{
    Error, LiveQuorum, Places, Scenario, at_rest, detection, injections, keeps_quorum, node_named, places,
    remote,
};
use crate::Live;
use crate::query::{self, Failure};
use crate::sim::{Request, run_shared};

/// The failure detection time with Corosync's defaults, in ms. Used if Corosync does not report its own.
const DETECTION_MS: u64 = 3_000 + 3_600;
/// How long the remaining nodes may take to form a new ring once they agree, in ms.
const FORMING_MS: u64 = 100;
/// `stonith-timeout` when it is not set, in ms.
const FENCING_MS: u64 = 60_000;

/// An outage from the event log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outage {
    pub node: String,
    /// When the node was lost, as text.
    pub at: String,
    /// The resource that was down longest.
    pub resource: String,
    pub away_ms: u64,
}

/// What the command needs besides the CIB.
pub struct Facts<'a> {
    pub live: Live<'a>,
    pub keeps_quorum: LiveQuorum<'a>,
    /// The timeouts in force; `None` if Corosync does not answer.
    pub detection: &'a dyn Fn() -> Option<Detection>,
    pub outages: &'a dyn Fn() -> Vec<Outage>,
    /// How long after a node has fallen silent the quorum device may still withhold its vote; `None` without a device.
    pub device_vote_ms: &'a dyn Fn() -> Option<u64>,
}

/// What can happen when one node is lost.
#[derive(Debug, Default, PartialEq, Eq)]
struct Case {
    node: String,
    has_quorum: bool,
    /// The services that fail over, and those that do not.
    back: Vec<String>,
    away: Vec<String>,
    parts: Vec<Part>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Part {
    text: String,
    limit_ms: u64,
}

impl Case {
    /// Long times are rounded up to whole seconds, so that "at most" stays true.
    fn total_ms(&self) -> u64 {
        let total_ms: u64 = self.parts.iter().map(|part| part.limit_ms).sum();
        if total_ms < 10_000 { total_ms } else { total_ms.next_multiple_of(1_000) }
    }
}

/// What is asked. Without a `file`, the question is about the running cluster.
#[derive(Default)]
pub struct Args {
    pub nodes: Vec<String>,
    pub file: Option<PathBuf>,
    pub json: bool,
}

/// Runs `relevo failover-time` with these arguments and returns the exit status.
pub fn main(args: Args, facts: &Facts<'_>) -> i32 {
    query::print("relevo failover-time", run(&args, facts))
}

fn run(args: &Args, facts: &Facts<'_>) -> Result<String, Failure> {
    let wrong = |error: Error| Failure(ExitCode::DATAERR, error.to_string());
    let (now_s, zone) = (sys::clock::now_s(), Zone::Local(sys::clock::utc_offset_s));
    let cib = query::load(args.file.as_deref(), facts.live)?;
    let cib = Arc::new(at_rest(cib, now_s, zone).map_err(wrong)?);
    let cluster = ClusterState::read(cib.clone(), &Settings { now_s, zone, ..Settings::default() });
    let online = || {
        cluster
            .config
            .nodes
            .enumerate()
            .filter(|(index, _)| cluster.node_state(*index).online)
            .map(|(_, node)| node)
    };
    let nodes: Result<Vec<String>, Error> = match args.nodes.as_slice() {
        [] => Ok(online().filter(|node| node.is_cluster_node()).map(|node| node.name.to_string()).collect()),
        named => named.iter().map(|name| node_named(&cluster, name).map(str::to_string)).collect(),
    };
    let is_live = args.file.is_none();
    let timeouts = is_live.then(|| (facts.detection)()).flatten();
    let detection_ms =
        timeouts.as_ref().map_or(DETECTION_MS, |now| now.token_ms + now.consensus_ms + FORMING_MS);
    let vote_ms = is_live.then(|| (facts.device_vote_ms)()).flatten().unwrap_or(0);
    let before = places(&cluster);
    let all = services(&cluster, &before);
    let mut cases = Vec::new();
    for node in nodes.map_err(wrong)? {
        let is_remote = remote::is_remote(&cluster, &node);
        if !is_remote && all.iter().all(|service| service.node != node) {
            continue;
        }
        let lost = vec![node.clone()];
        let has_quorum = match is_remote {
            true => cluster.config.options.has_quorum,
            false => keeps_quorum(&cluster, &lost, is_live.then_some(facts.keeps_quorum)),
        };
        let mut case = Case { node, has_quorum, ..Case::default() };
        let mut input = cib.clone();
        if is_remote {
            remote::keep_down(Arc::make_mut(&mut input), &cluster, &lost);
            let limit_ms = remote::detection_ms(&cluster, &case.node).map_err(wrong)?;
            case.parts.push(Part { text: "monitor of the connection".into(), limit_ms });
        } else {
            case.parts.push(Part { text: "failure detection".into(), limit_ms: detection_ms });
            if vote_ms > detection_ms {
                let limit_ms = vote_ms - detection_ms;
                case.parts.push(Part { text: "vote of the quorum device".into(), limit_ms });
            }
        }
        let scenario = Scenario { lost, keeps_quorum: has_quorum, failed: Vec::new() };
        let injections = injections(&cluster, &scenario).map_err(wrong)?;
        let request =
            Request { injections, zone, process: true, simulate: false, ..Request::full(now_s, None) };
        let run = run_shared(input, &request).map_err(|error| wrong(error.into()))?;
        if let Some(decided) = run.decided {
            let graph = decided.graph_xml();
            let wait_ms =
                status::fencing_delay::device_delay_ms(&cib, &case.node).end() + priority_delay_ms(&graph);
            let (stalled, free): (Vec<_>, Vec<_>) =
                all.iter().copied().partition(|service| is_stalled(&decided, service));
            follow(&graph, &free, wait_ms, &mut case);

            let lost = stalled.iter().filter(|service| service.node == case.node);
            case.away.extend(lost.map(|service| service.id.to_string()));
        }
        cases.push(case);
    }
    let outages = if is_live { (facts.outages)() } else { Vec::new() };
    if args.json {
        return Ok(json_of(&cases, &outages, timeouts.as_ref()));
    }

    let helpers = vip::helpers(&cib);
    for ids in cases.iter_mut().flat_map(|case| [&mut case.back, &mut case.away]) {
        ids.retain(|id| !helpers.contains(id));
    }
    let timeouts = timeouts.as_ref().map(detection::text).unwrap_or_default();
    let mut text = answer(&cases, &outages, state(&cluster, &before));
    let unnamed = online().find(|node| !node.is_cluster_node() && args.nodes.is_empty());
    text.extend(
        unnamed.map(|node| format!("For a remote or guest node: relevo failover-time {}\n", node.name)),
    );
    Ok(text + &timeouts)
}

fn is_device(cluster: &ClusterState, id: &str) -> bool {
    cluster.find(id).is_some_and(|rsc| cluster.resource(rsc).is_fence_device)
}

/// The resources that run on one node only or are promoted, with that node and the operation that recovers them. Fence
/// devices are excluded.
fn services<'a>(cluster: &ClusterState, places: &'a Places) -> Vec<Service<'a>> {
    let markers =
        Resource::all(&cluster.config.cib).filter(|it| vip::Part::of(*it) == Some(vip::Part::Marker));
    let markers: BTreeSet<&str> = markers.map(Resource::id).collect();

    let mut found = Vec::new();
    for (id, on) in places.iter().filter(|(id, _)| !is_device(cluster, id)) {
        for (node, role) in on.iter().filter(|(_, role)| on.len() == 1 || **role == Role::Promoted) {
            found.push(Service {
                id,
                node,
                back_by: if *role == Role::Promoted { "promote" } else { "start" },
                is_marker: markers.contains(id.as_str()),
            });
        }
    }
    found
}

#[derive(Clone, Copy)]
struct Service<'a> {
    id: &'a str,
    node: &'a str,
    back_by: &'static str,
    /// No client waits for the marker of a virtual IP's check.
    is_marker: bool,
}

/// Whether the operation that would recover a service waits for a loop of orderings.
fn is_stalled(schedule: &Schedule, service: &Service<'_>) -> bool {
    schedule.graph.actions.enumerate().any(|(index, action)| {
        schedule.graph.awaited_loop(index).is_some()
            && action.task().to_string() == service.back_by
            && action.resource.is_some_and(|own| schedule.state.resource(own).configured_id() == service.id)
    })
}

/// An action of a graph.
struct Step<'a> {
    action: Element<'a>,
    limit_ms: u64,
    after: Vec<&'a str>,
}

/// The `priority-fencing-delay` that the scheduler has applied in a graph.
fn priority_delay_ms(graph: &Document) -> u64 {
    let delays = graph
        .root_element()
        .descendants()
        .filter_map(|element| element.attr("CRM_meta_priority_fencing_delay"));
    delays.filter_map(base::configured_interval_ms).max().unwrap_or(0)
}

/// Finds the critical path to the last recovered service. That includes services that must restart on other nodes.
fn follow(graph: &Document, all: &[Service<'_>], wait_ms: u64, case: &mut Case) {
    let root = graph.root_element();
    let timeout = ["fencing-timeout", "stonith-timeout"].iter().find_map(|name| root.attr(name));
    let fencing_ms = timeout.and_then(base::configured_interval_ms).unwrap_or(FENCING_MS);
    let steps: BTreeMap<&str, Step<'_>> =
        root.children_named("synapse").filter_map(|synapse| step(synapse, wait_ms + fencing_ms)).collect();
    let back_by: BTreeMap<&str, &str> = all.iter().map(|service| (service.id, service.back_by)).collect();
    let service = |step: &Step<'_>| {
        let id = step.action.child("primitive").and_then(|primitive| primitive.attr("id"))?;
        let id = id.split(':').next().unwrap_or(id).to_string();
        (step.action.attr("operation")? == *back_by.get(id.as_str())?).then_some(id)
    };
    let back: BTreeSet<String> = steps.values().filter_map(&service).collect();
    let ran = all.iter().filter(|service| service.node == case.node).map(|service| service.id.to_string());
    case.away = ran.filter(|id| !back.contains(id)).collect();
    let mut known = BTreeMap::new();
    let last = steps
        .iter()
        .filter(|(_, step)| service(step).is_some_and(|id| all.iter().any(|it| it.id == id && !it.is_marker)))
        .map(|(id, _)| (end_ms(&steps, id, &mut known), *id))
        .max();
    case.back = back.into_iter().collect();
    let mut way = Vec::new();
    let mut at = last.map(|(_, id)| id);
    while let Some(step) = at.and_then(|id| steps.get(id)) {
        let is_fencing =
            step.action.name() == "crm_event" && step.action.attr("operation") == Some("stonith");
        let delay_ms = if is_fencing { wait_ms } else { 0 };
        if step.limit_ms > delay_ms {
            way.push(Part { text: words(step.action), limit_ms: step.limit_ms - delay_ms });
        }
        if delay_ms > 0 {
            way.push(Part { text: "fencing delay".into(), limit_ms: delay_ms });
        }
        at = step.after.iter().copied().max_by_key(|id| known.get(id).copied().unwrap_or(0));
    }
    case.parts.extend(way.into_iter().rev());
}

fn step(synapse: Element<'_>, fencing_ms: u64) -> Option<(&str, Step<'_>)> {
    let action = synapse.child("action_set")?.children().next()?;
    let meta = |name: &str| action.child("attributes").and_then(|all| all.attr(name));
    let number = |name: &str| meta(name).and_then(|text| text.parse::<u64>().ok());
    let is_repeated = number("CRM_meta_interval").is_some_and(|interval| interval > 0);
    let limit_ms = match (action.name(), action.attr("operation")) {
        // Nothing waits for a recurring operation.
        ("rsc_op", _) if !is_repeated => number("CRM_meta_timeout").unwrap_or(0),
        ("crm_event", Some("stonith")) => fencing_ms,
        _ => 0,
    };
    let inputs = synapse.child("inputs").into_iter().flat_map(|inputs| inputs.children());
    let after = inputs.filter_map(|trigger| trigger.children().next()?.attr("id")).collect();
    Some((action.attr("id")?, Step { action, limit_ms, after }))
}

/// The latest completion time of an action, in ms. It uses an explicit stack because a graph may be deep.
fn end_ms<'a>(steps: &BTreeMap<&'a str, Step<'a>>, id: &'a str, known: &mut BTreeMap<&'a str, u64>) -> u64 {
    let mut open = vec![id];
    while let Some(id) = open.last().copied() {
        let Some(step) = steps.get(id).filter(|_| !known.contains_key(id)) else {
            open.pop();
            continue;
        };
        let next = step.after.iter().find(|before| {
            steps.contains_key(*before) && !known.contains_key(*before) && !open.contains(before)
        });
        if let Some(before) = next {
            open.push(before);
            continue;
        }
        let begins_ms = step.after.iter().filter_map(|before| known.get(before)).max().copied().unwrap_or(0);
        known.insert(id, begins_ms + step.limit_ms);
        open.pop();
    }
    known.get(id).copied().unwrap_or(0)
}

fn words(action: Element<'_>) -> String {
    let node = action.attr("on_node").unwrap_or_default();
    let operation = action.attr("operation").unwrap_or_default();
    match action.child("primitive").and_then(|primitive| primitive.attr("id")) {
        Some(id) => format!("{operation} of {id} on {node}"),
        None => format!("fencing of {node}"),
    }
}

/// The state of the cluster as a whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    NoQuorum,
    /// No service runs.
    Idle,
    Normal,
}

fn state(cluster: &ClusterState, places: &Places) -> State {
    let mut services = places.iter().filter(|(id, _)| !is_device(cluster, id));
    match cluster.config.options.has_quorum || health::serves_without_quorum(cluster) {
        false => State::NoQuorum,
        true if services.all(|(_, on)| on.is_empty()) => State::Idle,
        true => State::Normal,
    }
}

fn answer(cases: &[Case], outages: &[Outage], state: State) -> String {
    let mut out = String::new();
    let mut line = |text: String| {
        out.push_str(&text);
        out.push('\n');
    };
    for case in cases {
        let node = &case.node;
        if case.back.is_empty() && case.away.is_empty() && case.has_quorum {
            line(format!("If {node} fails, no resource has to be recovered."));
        } else if case.back.is_empty() {
            line(format!("If {node} fails:"));
        } else {
            let verb = if case.back.len() == 1 { "is" } else { "are" };
            let total = seconds(case.total_ms());
            line(format!("If {node} fails, {} {verb} recovered within {total}:", list(&case.back)));
            case.parts.iter().for_each(|part| line(format!("{:>10}  {}", seconds(part.limit_ms), part.text)));
        }
        if !case.has_quorum {
            line("  The remaining nodes have no quorum.".into());
        }
        if !case.away.is_empty() {
            let (which, verb) = (list(&case.away), if case.away.len() == 1 { "is" } else { "are" });
            line(format!("  {which} {verb} not recovered. For details: relevo what-if --node-down {node}"));
        }
    }
    if state == State::NoQuorum {
        let text = "This partition has no quorum: resources that require quorum are stopped, and none can fail over.";
        line(format!("{text} Next: corosync-quorumtool"));
    } else if state == State::Idle {
        line("No resources are running. For details: relevo why".into());
    } else if cases.is_empty() {
        line(
            "Every running resource is active on several nodes, so a node failure causes no downtime.".into(),
        );
    }
    if !outages.is_empty() {
        line("Measured downtime:".into());
        for Outage { node, at, resource, away_ms } in outages {
            line(format!("{:>10}  {resource}, when {node} failed ({at})", seconds(*away_ms)));
        }
    }
    out
}

fn json_of(cases: &[Case], outages: &[Outage], timeouts: Option<&Detection>) -> String {
    let of_case = |case: &Case| {
        let parts = case.parts.iter().map(|part| json!({ "text": part.text, "limit_ms": part.limit_ms }));
        json!({
            "node": case.node,
            "quorum": case.has_quorum,
            "back": case.back,
            "nowhere": case.away,
            "limit_ms": case.total_ms(),
            "parts": parts.collect::<Vec<_>>(),
        })
    };
    let of_outage = |outage: &Outage| {
        let Outage { node, at, resource, away_ms } = outage;
        json!({ "node": node, "at": at, "resource": resource, "away_ms": away_ms })
    };
    let answer = json!({
        "nodes": cases.iter().map(of_case).collect::<Vec<_>>(),
        "on_record": outages.iter().map(of_outage).collect::<Vec<_>>(),
        "detection": timeouts.map(detection::json),
    });
    format!("{answer:#}\n")
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "a test says what it expects by panicking")]
mod tests {
    use super::*;

    /// Two ordered services and an independent one: the longer path counts, and monitors do not.
    #[test]
    fn the_critical_path_is_listed_step_by_step() {
        let start = |id: &str, resource: &str, timeout_ms: u32, after: &str| {
            let inputs: String = after
                .split_whitespace()
                .map(|id| format!("<trigger><rsc_op id='{id}'/></trigger>"))
                .collect();
            format!(
                "<synapse><action_set><rsc_op id='{id}' operation='start' on_node='n2'><primitive id='{resource}'/>\
                 <attributes CRM_meta_timeout='{timeout_ms}'/></rsc_op></action_set><inputs>{inputs}</inputs></synapse>"
            )
        };
        let text = format!(
            "<transition_graph fencing-timeout='70s'><synapse><action_set><crm_event id='1' operation='stonith' \
             on_node='n1'/></action_set><inputs/></synapse>{}{}{}<synapse><action_set><rsc_op \
             id='5' operation='monitor' on_node='n2'><primitive id='web'/><attributes CRM_meta_interval='10000' \
             CRM_meta_timeout='900000'/></rsc_op></action_set><inputs><trigger><rsc_op id='3'/></trigger></inputs></synapse>\
             </transition_graph>",
            start("2", "vip", 20_000, "1"),
            start("3", "web", 40_000, "2"),
            start("4", "db", 50_000, "1") + &start("6", "old", 90_000, "1"),
        );
        // web must restart on its node; old starts, but is not promoted.
        let ran =
            [("vip", "n1", "start"), ("web", "n2", "start"), ("db", "n1", "start"), ("old", "n1", "promote")]
                .map(|(id, node, back_by)| Service { id, node, back_by, is_marker: false });
        let mut case = Case { node: "n1".into(), has_quorum: true, ..Case::default() };
        follow(&Document::parse(&text).unwrap(), &ran, 10_000, &mut case);
        assert_eq!((case.back.join(" "), case.away.join(" ")), ("db vip web".into(), "old".into()));
        let parts: Vec<&str> = case.parts.iter().map(|part| part.text.as_str()).collect();
        assert_eq!(parts, ["fencing delay", "fencing of n1", "start of vip on n2", "start of web on n2"]);
        assert_eq!(case.total_ms(), 140_000);
        let without = answer(&[], &[], State::NoQuorum);
        assert!(without.starts_with("This partition has no quorum") && !without.contains("no downtime"));
        let said = answer(&[case], &[], State::Normal);
        assert!(said.starts_with("If n1 fails, db, vip and web are recovered within 140 s:"), "{said}");

        // A marker is listed, but is not waited for.
        let ran = ran.map(|it| Service { is_marker: it.id == "web", ..it });
        let mut case = Case::default();
        follow(&Document::parse(&text).unwrap(), &ran, 10_000, &mut case);
        assert_eq!((case.back.join(" "), case.total_ms()), ("db vip web".into(), 130_000));
    }

    /// The figures are the configured timeouts: 30 s + 15 s for the connection, 60 s for fencing and 20 s for each operation.
    #[test]
    fn a_remote_node_is_detected_by_the_monitor_of_its_connection() {
        let answer = |resource: &str, nodes: &[&str]| {
            let member = |id: u8| {
                format!(
                    "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' expected='member'/>"
                )
            };
            let text = format!(
                "<cib validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='1'><configuration><crm_config/><nodes>\
                 <node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>{resource}\
                 <primitive id='power' class='stonith' type='fence_x'/>\
                 <primitive id='web' class='ocf' provider='pacemaker' type='Dummy'/></resources><constraints>\
                 <rsc_location id='l' rsc='web' node='far' score='100'/></constraints></configuration>\
                 <status>{}{}</status></cib>",
                member(1),
                member(2)
            );
            let facts = Facts {
                live: &|| Ok(Document::parse(&text).unwrap()),
                keeps_quorum: &|_| None,
                detection: &|| None,
                outages: &Vec::new,
                device_vote_ms: &|| None,
            };
            let args = Args { nodes: nodes.iter().map(ToString::to_string).collect(), ..Args::default() };
            let said = run(&args, &facts).unwrap_or_else(|failure| failure.1);
            said.split_whitespace().collect::<Vec<_>>().join(" ")
        };
        let remote = "<primitive id='far' class='ocf' provider='pacemaker' type='remote'><operations>\
            <op id='m' name='monitor' interval='30s' timeout='15s'/></operations></primitive>";
        let said = answer(remote, &["far"]);
        assert!(said.starts_with("If far fails, web is recovered within 125 s:"), "{said}");
        assert!(said.contains("monitor of the connection") && !said.contains("delay"), "{said}");
        assert!(answer(remote, &[]).contains("relevo failover-time far"));
        assert!(answer(&remote.replace("'monitor'", "'start'"), &["far"]).contains("no monitor operation"));
        let guest = "<primitive id='vm' class='ocf' provider='pacemaker' type='Dummy'><meta_attributes id='g'>\
            <nvpair id='n' name='remote-node' value='far'/></meta_attributes></primitive>";
        let said = answer(guest, &["far"]);
        assert!(said.contains("stop of vm") && said.contains("start of web on far"), "{said}");
    }

    /// Both resources run on n1, and neither can start on n2 before the other.
    #[test]
    fn a_service_in_an_ordering_loop_is_not_recovered() {
        let member = "in_ccm='true' crmd='online' join='member' expected='member'";
        let text = format!(
            "<cib validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='1'><configuration><crm_config/><nodes>\
             <node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>\
             <primitive id='power' class='stonith' type='fence_x'/><group id='g'>\
             <primitive id='db' class='ocf' provider='pacemaker' type='Dummy'/>\
             <primitive id='web' class='ocf' provider='pacemaker' type='Dummy'/></group></resources><constraints>\
             <rsc_location id='l' rsc='g' node='n1' score='100'/></constraints></configuration><status>\
             <node_state id='1' uname='n1' {member}/><node_state id='2' uname='n2' {member}/></status></cib>"
        );
        let mut cib = at_rest(Document::parse(&text).unwrap(), 0, Zone::Fixed(0)).unwrap();
        let constraints = cib_model::find::section(&mut cib, "constraints");
        cib.append_with(constraints, "rsc_order", &[("id", "o"), ("first", "web"), ("then", "db")]);

        let facts = Facts {
            live: &|| Ok(cib.clone()),
            keeps_quorum: &|_| Some(true),
            detection: &|| None,
            outages: &Vec::new,
            device_vote_ms: &|| None,
        };
        let said = run(&Args::default(), &facts).unwrap_or_else(|failure| failure.1);
        assert!(said.contains("db and web are not recovered") && !said.contains("no quorum"), "{said}");
    }

    #[test]
    fn the_promoted_instance_is_a_service() {
        let on = |roles: [Role; 2]| ["n1", "n2"].map(str::to_string).into_iter().zip(roles).collect();
        let places = Places::from([
            ("db".into(), on([Role::Unpromoted, Role::Promoted])),
            ("ping".into(), on([Role::Started; 2])),
        ]);
        let cluster = ClusterState::read(cib::empty_cib(), &Settings::default());
        let found: Vec<_> =
            services(&cluster, &places).iter().map(|one| (one.id, one.node, one.back_by)).collect();
        assert_eq!(found, [("db", "n2", "promote")]);
    }
}
