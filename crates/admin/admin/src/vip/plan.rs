//! Works out the steps that add a virtual IP, and refuses what cannot work.

use cib_model::id;
use cib_model::resource::{Kind, Resource};
use corosync_conf::Section;
use scheduler::{ClusterState, Settings};
use snapshot::hazards::FAST_TOKEN_MS;
use status::protection::Verdict;
use xml::Document;

use super::layout::{self, Layout, pairs};
use super::manage::{self, node_named};
use super::survey::{self, Problem, Question, Survey};
use super::{Request, Step};
use crate::cluster::conf::{self, Nameless};
use crate::cluster::{self, NewNode};
use crate::remote::{self, Body, Host};
use crate::report::common;
use crate::{Env, Error, Report, Reports, host, procedure, property, reports};

const CLUSTER_NAME: &str = "relevo";
const NO_FENCING: &str = "This cluster has no fencing. If the nodes lose contact with each other, or one hangs, two of them can \
    hold the address until contact returns. Do not add shared storage or a database before you have run 'relevo protect'.";

reports! {
    enum PlanReport {
        NoCluster = Other("This host is in no cluster. To create one, name its nodes, including this host, with --nodes"),
        OtherNodes { members: String } = Other("This host is already in a cluster of {members}; omit --nodes to add the address to it"),
        OnNode { node: String, problem: String } = Other("{node}: {problem}"),
        PlacesDiffer { places: String } = Other("The interface and the prefix length must be the same on all nodes, but are {places}"),
        NoDevices = Other(
            "Fencing is enabled but there is no fence device, so no resource can start. Set it up with 'relevo protect', or \
             accept the risk with 'pcs property set stonith-enabled=false'"
        ),
        FastWithFencing = Other("The fast timeouts would get a node fenced for a stall of {} ms, so they are only for clusters without fencing", FAST_TOKEN_MS),
        Differs { part: String, id: String } = Other(
            "'{part}' already exists and does not match this request. Change it with pcs, or first run 'relevo vip remove {id}'"
        ),
        NotCloned { id: String } = Other(
            "The resource '{id}' already runs this service on one node at a time. Clone it, or put an address in a group with it"
        ),
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// The id of the address's resource.
    pub id: String,
    /// Empty if everything exists already.
    pub steps: Vec<Step>,
    /// What the user should know before agreeing.
    pub notes: Vec<String>,
}

type Surveys = [(String, Survey)];

/// Inspects all nodes and works out what to do. Nothing is changed.
///
/// # Errors
/// If the request is invalid, a node does not answer or cannot serve the address, or the configuration contradicts it.
pub fn plan(env: &mut Env<'_>, request: &Request) -> Result<Plan, Error> {
    let question = request.question()?;
    env.need_live()?;
    remote::require_cluster_scope(env)?;
    let conf = env.paths.corosync_conf.exists().then(|| conf::read(env.paths)).transpose()?;
    let hosts = hosts(env, request, conf.as_ref())?;
    let preferred =
        request.prefer.as_ref().map(|name| node_named(&remote::names(&hosts), name)).transpose()?;
    let cib = if conf.is_some() { env.load()? } else { cib::empty_cib() };
    let has_fencing = conf.is_some() && property::in_effect(&cib).is_on("fencing-enabled");
    if has_fencing {
        check_fencing(&cib, request)?;
    }
    let existing = manage::with_address(&cib, question.ip).map(Resource::id);
    let id = match (existing, request.id.as_deref()) {
        (Some(id), Some(wanted)) if id != wanted => return Err(differs(id, id)),
        (None, Some(id)) if id::exists(&cib, id) => return Err(common::id_exists(id).into()),
        (Some(id), _) | (None, Some(id)) => id.to_string(),
        (None, None) => id::unique(&cib, "vip"),
    };
    let surveys = inspect(env, &hosts, &question, existing.is_some())?;
    let (interface, prefix) = common_place(&surveys)?;
    let layout = Layout { id: &id, request, question: &question, interface, prefix };

    let mut steps = Vec::new();
    if conf.is_none() {
        steps.extend([new_cluster(env, &hosts, &surveys)?, Step::DisableFencing]);
    }
    let mut service = service(&cib, &question, has_fencing)?;
    // Undoing this step stops the service, so one that already runs everywhere is taken over after the other resources.
    steps.extend(service.take_if(|_| surveys.iter().any(|(_, survey)| !survey.is_unit_active)));
    steps.extend(missing_parts(&cib, &layout, preferred.as_deref())?);
    steps.extend(service);
    if request.is_fast {
        steps.extend(fast_timeouts(conf.as_ref()));
    }
    let notes = notes(&layout, has_fencing);
    Ok(Plan { id, steps, notes })
}

fn differs(part: &str, id: &str) -> Error {
    Error::failed(PlanReport::Differs { part: part.into(), id: id.into() })
}

fn hosts(env: &mut Env<'_>, request: &Request, conf: Option<&Section>) -> Result<Vec<Host>, Error> {
    let Some(conf) = conf else {
        if request.nodes.is_empty() {
            return Err(Error::failed(PlanReport::NoCluster));
        }
        return host::find_all(env.paths, &request.nodes);
    };
    let members = conf.node_labels();
    let named: Vec<String> =
        request.nodes.iter().filter_map(|name| node_named(&members, name).ok()).collect();
    let is_same = request.nodes.len() == members.len() && members.iter().all(|name| named.contains(name));
    if !request.nodes.is_empty() && !is_same {
        return Err(Error::failed(PlanReport::OtherNodes { members: members.join(", ") }));
    }
    conf::hosts(env, conf, Nameless::Refused)
}

fn check_fencing(cib: &Document, request: &Request) -> Result<(), Error> {
    let protection = status::protection(&ClusterState::read(cib.clone(), &Settings::default()));
    if protection.is_some_and(|found| found.verdict == Verdict::NoDevices) {
        return Err(Error::failed(PlanReport::NoDevices));
    }
    if request.is_fast { Err(Error::failed(PlanReport::FastWithFencing)) } else { Ok(()) }
}

fn inspect(
    env: &mut Env<'_>,
    hosts: &[Host],
    question: &Question,
    is_configured: bool,
) -> Result<Vec<(String, Survey)>, Error> {
    let body = Body::data_json(&serde_json::json!(question));
    let surveys: Vec<(String, Survey)> = procedure::inspect(env, hosts, survey::CALL, &body)?;
    let mut issues = Reports::default();
    for (node, survey) in &surveys {
        for problem in &survey.problems {
            let report = PlanReport::OnNode { node: node.clone(), problem: problem.to_string() };
            match problem {
                Problem::Assigned(_) | Problem::Answered { .. } if is_configured => {}
                // An ARP proxy answers for free addresses too.
                Problem::Answered { .. } => issues.push(Report::forceable(report)),
                _ => issues.push(Report::new(report)),
            }
        }
    }
    env.settle(issues).map(|()| surveys)
}

fn common_place(surveys: &Surveys) -> Result<(&str, u8), Error> {
    let places: Vec<_> =
        surveys.iter().filter_map(|(node, survey)| Some((node, survey.place.as_ref()?))).collect();
    if let Some((_, first)) =
        places.first().filter(|(_, first)| places.iter().all(|(_, place)| place == first))
    {
        return Ok((&first.0, first.1));
    }
    let places: Vec<_> =
        places.iter().map(|(node, (name, prefix))| format!("{name} and /{prefix} on {node}")).collect();
    Err(Error::failed(PlanReport::PlacesDiffer { places: places.join(", ") }))
}

fn new_cluster(env: &mut Env<'_>, hosts: &[Host], surveys: &Surveys) -> Result<Step, Error> {
    if surveys.iter().all(|(_, survey)| survey.host_name != remote::ssh::host_name()) {
        return Err(Error::failed(PlanReport::NoCluster));
    }
    // Debian resolves a host's own name to a loopback address. The cluster then uses the network of the virtual IP.
    let resolve = |host: &Host| {
        sys::names::address(&host.address).ok()?.into_iter().filter(|ip| !ip.is_loopback()).min()
    };
    let resolved: Option<Vec<_>> = hosts.iter().map(resolve).collect();
    let addresses = resolved
        .or_else(|| surveys.iter().map(|(_, survey)| survey.own_address).collect())
        .unwrap_or_default();
    let node = |(at, host): (usize, &Host)| NewNode {
        name: host.name.clone(),
        addresses: vec![addresses.get(at).map_or_else(|| host.address.clone(), ToString::to_string)],
    };
    let plan = cluster::Plan {
        name: CLUSTER_NAME.into(),
        nodes: hosts.iter().enumerate().map(node).collect(),
        ..Default::default()
    };
    let mut issues = plan.check();
    for (name, state) in cluster::hosts::query(env, hosts, &mut issues)? {
        issues.0.extend(cluster::hosts::in_use(&name, &state).map(Report::new));
    }
    env.settle(issues).map(|()| Step::SetUpCluster(Box::new(plan)))
}

/// The step that creates the service's clone, unless there is one.
fn service(cib: &Document, question: &Question, has_fencing: bool) -> Result<Option<Step>, Error> {
    let Some(unit) = &question.unit else { return Ok(None) };
    match manage::with_unit(cib, unit) {
        Some(found) if found.outermost().is(Kind::Clone) => Ok(None),
        Some(found) => Err(Error::failed(PlanReport::NotCloned { id: found.id().into() })),
        None => {
            Ok(Some(Step::Create(layout::service(id::unique(cib, &id::sanitize(unit)), unit, has_fencing))))
        }
    }
}

/// The rules come last, when all nodes have their attributes, so that adding a check does not move the address.
fn missing_parts(cib: &Document, layout: &Layout<'_>, preferred: Option<&str>) -> Result<Vec<Step>, Error> {
    let mut steps = Vec::new();
    for new in layout.health().into_iter().chain([layout.address()]) {
        let is_same = |found: Resource<'_>| {
            found.agent().to_string() == new.agent
                && new.parameters.iter().all(|(name, value)| found.parameter(name) == Some(value))
                && new.meta.iter().all(|(name, value)| found.meta(name) == Some(value))
        };
        if !id::exists(cib, &new.id) {
            steps.push(Step::Create(new));
        } else if !Resource::find(cib, &new.id).is_some_and(is_same) {
            return Err(differs(&new.id, layout.id));
        }
    }
    if let Some(preference) = id::find(cib, &layout.preference_id()) {
        // Its rule names the node and every check.
        let has_node =
            preferred.is_none() || preference.descendants().any(|part| part.attr("value") == preferred);
        if !has_node || !steps.is_empty() {
            return Err(differs(&layout.preference_id(), layout.id));
        }
    }
    steps.extend(
        layout.rules(preferred).into_iter().filter(|rule| !id::exists(cib, &rule.id)).map(Step::Locate),
    );
    Ok(steps)
}

fn fast_timeouts(conf: Option<&Section>) -> Option<Step> {
    let options = pairs(&[("token", &FAST_TOKEN_MS.to_string()), ("token_coefficient", "0")]);
    let mut previous = options.clone();
    for (name, value) in &mut previous.0 {
        *value = conf.and_then(|conf| conf.value_in("totem", name)).unwrap_or_default().into();
    }
    (previous != options).then_some(Step::SetTotem { options, previous })
}

fn notes(layout: &Layout<'_>, has_fencing: bool) -> Vec<String> {
    let mut causes = format!("its node fails, or {} is down for {} ms", layout.interface, layout.hold_ms());
    if let Some((interval_ms, fall)) = layout.check_timing() {
        causes += &format!(", or the service fails {fall} checks in a row, {interval_ms} ms apart");
    }
    if let Some(gateway) = layout.question.gateway {
        causes += &format!(", or {gateway} does not answer for about 8 s");
    }
    let mut notes = vec![format!("The address moves if {causes}. It stays if no other node is healthier.")];
    if let Some(unit) = &layout.question.unit {
        notes.push(format!("The cluster runs {unit} on every node, restarts it if it fails, and stops it on a node in standby."));
    }
    if layout.request.is_fast {
        notes.push(format!(
            "A node that stalls for {FAST_TOKEN_MS} ms, as during a snapshot or a live migration, counts as failed. This applies \
             to all resources of the cluster. To end it: {}",
            status::Remedy::ResetTokenTimeout
        ));
    }
    if !has_fencing {
        notes.push(NO_FENCING.into());
    }
    notes
}
