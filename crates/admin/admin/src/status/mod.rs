//! The status of the cluster, in the text and XML forms that both `pcs status` and the API return.

mod warnings;

use std::collections::BTreeMap;

use base::iso8601::Zone;
use corosync_client::{Cmap, Value};
use pacemaker_client::Overview;
use scheduler::{ClusterState, Settings};
use snapshot::health::Health;
use snapshot::{Code, Silenced, incidents};
use status::{Notice, Outside, Sections, Show, tree};
use wording::block;
use xml::Document;

use crate::cluster::conf;
use crate::host::{self, PcsdStatus};
use crate::service::{Query, State};
use crate::{Env, Error, Paths, reports};

/// The version of upstream's XML API that the output follows.
const API_VERSION: &str = "2.25";

reports! {
    pub enum StatusReport {
        NotRunning = Other(
            "error running crm_mon, is pacemaker running?\n  error: Could not connect to launcher: Connection refused\n  \
             crm_mon: Connection to cluster failed: Connection refused"
        ),
        Unavailable { reason: String } = Other("error running crm_mon, is pacemaker running?\n  {reason}"),
        NotRunningHere = Other("cluster is not currently running on this node"),
    }
}

#[derive(Debug, Clone, Copy, Default)]
pub struct FullStatus {
    pub verbose: bool,
    pub hide_inactive: bool,
    /// Omit the incidents, warnings and advice that upstream's pcs does not print.
    pub is_plain: bool,
    /// The caller has named a corosync.conf, so its cluster name counts even with a CIB file.
    pub has_own_corosync_conf: bool,
    /// A person reads it, so it begins with the health and the incidents.
    pub is_on_terminal: bool,
}

/// The CIB and Pacemaker's state.
///
/// # Errors
/// If Pacemaker does not answer, or the CIB file cannot be read.
pub fn overview(env: &Env<'_>) -> Result<Overview, Error> {
    pacemaker_client::overview("pcs", &env.store.place()).map_err(|error| match error {
        pacemaker_client::Error::NotConnected => {
            let next = match env.paths.has_cluster() {
                true => "pcs cluster start",
                false => "pcs host auth NODE... && pcs cluster setup NAME NODE... --start (this host has no cluster yet)",
            };
            Error::Failed(crate::Report::new(StatusReport::NotRunning).try_next(next))
        }
        other => Error::failed(StatusReport::Unavailable { reason: other.to_string() }),
    })
}

/// The present health of the cluster and of each service.
///
/// # Errors
/// As [`overview`], and if the CIB is not supported.
pub fn health(env: &Env<'_>) -> Result<Health, Error> {
    let facts = if env.store.is_live() { incidents::facts() } else { Default::default() };
    let health = snapshot::live::health(overview(env)?.cib, facts);
    health.map_err(|error| Error::failed(StatusReport::Unavailable { reason: error.to_string() }))
}

/// The cluster as of now.
pub fn unpack(overview: &Overview) -> ClusterState {
    let zone = Zone::Local(sys::clock::utc_offset_s);
    let options = Settings { now_s: sys::clock::now_s(), zone, ..Settings::default() };
    ClusterState::read(overview.cib.clone(), &options)
}

/// `Status of pacemakerd: …`.
fn pacemakerd_line(overview: &Overview) -> String {
    let Some(manager) = &overview.manager else { return String::new() };
    let seen = jiff::Timestamp::from_second(manager.last_good_s)
        .map(|t| t.strftime("%Y-%m-%d %H:%M:%SZ").to_string())
        .unwrap_or_default();
    format!("Status of pacemakerd: '{}' (last updated {seen})\n", manager.state_text())
}

/// The text of `pcs status`, without a final newline.
///
/// # Errors
/// As [`overview`].
pub fn full(env: &mut Env<'_>, request: FullStatus) -> Result<String, Error> {
    // systemctl stops at the first service that is not installed. So SBD comes last, and pacemaker_remote is included only
    // if it is installed.
    let mut names = vec!["corosync", "pacemaker", "pacemaker_remote", "pcsd", "sbd"];
    names.retain(|name| *name == "sbd" || sys::service::has_unit(name));
    let is_live = env.store.is_live();
    let daemons = is_live.then(|| [State::Active, State::Enabled].map(|state| Query::start(state, &names)));
    let overview = overview(env)?;
    let detail = request.verbose;
    let show = Show {
        inactive: !request.hide_inactive,
        node_ids: detail,
        clone_detail: detail,
        implicit: detail,
        failed_detail: detail,
        description: detail,
        feature_set: detail,
        pending: true,
        ..Show::default()
    };
    let mut sections = Sections::MON;
    if detail {
        sections = Sections { operations: false, options: false, tickets: false, ..Sections::ALL };
    }
    // The property is only a copy of Corosync's name, and may be out of date.
    // If the file is unreadable, the status is still useful, and has a warning about it.
    let configured =
        conf::find(env.paths).ok().flatten().and_then(|conf| conf.cluster_name().map(str::to_string));
    let copy = cib_model::properties::configured(&overview.cib, "cluster-name").map(str::to_string);
    let name =
        if is_live || request.has_own_corosync_conf { configured.or(copy) } else { copy.or(configured) };
    let mut lines = vec![format!("Cluster name: {}", name.unwrap_or_default())];

    // Upstream's part of the status is shown even if the scheduler does not support the CIB.
    let snapshot = if is_live && !request.is_plain { snapshot::live::snapshot(&overview).ok() } else { None };
    let mut incidents = Vec::new();
    if let Some(snapshot) = snapshot.as_ref().filter(|_| request.is_on_terminal) {
        lines.push(format!("Health: {}", block::health_summary(&snapshot.health)));
        incidents = incidents::status_lines(snapshot);
    }

    let daemons = daemons
        .map(|[active, enabled]| active.finish().into_iter().zip(enabled.finish()).collect::<Vec<_>>());
    let has_sbd = daemons.as_ref().and_then(|all| all.last()).is_some_and(|(is_active, _)| *is_active);
    let cluster = unpack(&overview);
    let fencing = status::fencing::known(overview.fence_history("pcs"));

    let mut warnings = warnings::of_configuration(&overview.cib, has_sbd);
    let silenced = Silenced::of(&overview.cib);
    if overview.manager.is_some() && !request.is_plain {
        let notices = status::notices(&cluster, || fencing.clone());
        let is_accepted =
            !cluster.config.options.fencing_enabled && silenced.covers(&Code::Protection.of(""));
        let shown =
            notices.iter().filter(|notice| !(is_accepted && matches!(notice, Notice::Unprotected(_))));
        warnings.extend(shown.map(ToString::to_string));
    }
    warnings.extend(warnings::errors(&overview.cib, &cluster));
    warnings.extend(snapshot.iter().flat_map(|it| warnings::of_running_cluster(it, request.is_on_terminal)));
    let keys: Vec<String> = silenced.keys().map(ToString::to_string).collect();
    if detail && !keys.is_empty() && !request.is_plain {
        warnings.push(format!("Silenced warnings: {} (see 'relevo warnings')", keys.join(", ")));
    }

    let items = status::sections(&cluster, &show, &sections, &Outside { fencing, ..Outside::default() });
    for (title, section) in [("INCIDENTS:", &incidents), ("WARNINGS:", &warnings)] {
        if !section.is_empty() {
            lines.push(format!("\n{title}\n{}", section.join("\n")));
        }
    }
    if !incidents.is_empty() || !warnings.is_empty() {
        lines.push(String::new());
    }
    lines.push(format!("{}{}", pacemakerd_line(&overview), tree::text(&items).trim_end()));
    if detail {
        lines.extend([String::new(), "Tickets:".into()]);
        lines.extend(
            status::sections::all_tickets(&cluster).iter().map(|ticket| ticket_line(&cluster, &ticket.id)),
        );
        lines.extend(pcsd_section(env)?);
    }
    if let Some(daemons) = daemons {
        lines.push(String::new());
        lines.push("Daemon Status:".into());
        for (name, (is_active, is_enabled)) in names.iter().zip(daemons) {
            if matches!(*name, "pacemaker_remote" | "sbd") && !is_active && !is_enabled {
                continue;
            }
            let active = if is_active { "active" } else { "inactive" };
            let enabled = if is_enabled { "enabled" } else { "disabled" };
            lines.push(format!("  {name}: {active}/{enabled}"));
        }
    }
    Ok(lines.join("\n"))
}

fn ticket_line(cluster: &ClusterState, id: &str) -> String {
    let state = cib_model::status::tickets(&cluster.config.cib).find(|state| state.id() == Some(id));
    let attributes = state.into_iter().flat_map(|state| state.attributes());
    format!("  {}", status::ticket::TicketState::new(id, attributes, cluster.config.settings.zone).line(true))
}

/// The lines of `pcs cluster status`.
///
/// # Errors
/// If the cluster is not running on this node.
pub fn summary(env: &mut Env<'_>) -> Result<Vec<String>, Error> {
    let overview = overview(env).map_err(|_| Error::failed(StatusReport::NotRunningHere))?;
    let show = Show::default();
    let sections = Sections {
        resources: false,
        failures: false,
        fence_failed: false,
        fence_pending: false,
        ..Sections::MON
    };
    let items = status::sections(&unpack(&overview), &show, &sections, &Outside::default());
    let text = format!("{}{}", pacemakerd_line(&overview), tree::text(&items));
    let mut lines = vec!["Cluster Status:".to_string()];
    lines.extend(text.lines().filter(|l| !l.is_empty()).map(|l| format!(" {l}")));
    lines.extend(pcsd_section(env)?);
    Ok(lines)
}

/// An empty line, `PCSD Status:` and one line per node. Omitted for a CIB file, and on a remote node, which does not know
/// the nodes.
fn pcsd_section(env: &mut Env<'_>) -> Result<Vec<String>, Error> {
    let Some(names) = conf::members(env.paths).ok().filter(|_| env.store.is_live()) else {
        return Ok(Vec::new());
    };
    let mut lines = vec![String::new(), "PCSD Status:".to_string()];
    lines.extend(pcsd_lines(&host::pcsd_status(env, &names)?));
    Ok(lines)
}

/// One indented line for each node.
pub fn pcsd_lines(states: &BTreeMap<String, PcsdStatus>) -> Vec<String> {
    let line = |(node, state): (&String, &PcsdStatus)| match state {
        PcsdStatus::Online => format!("  {node}: Online"),
        PcsdStatus::Offline => format!("  {node}: Offline"),
        PcsdStatus::Unauthorized => format!("  {node}: Unable to authenticate"),
    };
    states.iter().map(line).collect()
}

/// The document of `pcs status xml`.
///
/// # Errors
/// As [`overview`].
pub fn xml(env: &Env<'_>) -> Result<Document, Error> {
    Ok(xml_of(&overview(env)?))
}

/// The state in the XML format of `crm_mon`.
pub fn xml_of(overview: &Overview) -> Document {
    let mut doc = Document::new("pacemaker-result");
    let root = doc.root();
    doc.set_attr(root, "api-version", API_VERSION);
    doc.set_attr(root, "request", "crm_mon --one-shot --inactive --output-as xml");
    let show = Show { inactive: true, timing: true, pending: true, ..Show::default() };
    let sections = Sections { bans: false, ..Sections::ALL };
    let outside =
        Outside { fencing: status::fencing::known(overview.fence_history("pcs")), ..Outside::default() };
    status::xml::xml(&mut doc, root, &unpack(overview), &show, &sections, &outside);
    doc.append_with(root, "status", &[("code", "0"), ("message", "OK")]);
    doc
}

/// The nodes of corosync.conf, sorted by name.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct CorosyncNodes {
    pub online: Vec<String>,
    pub offline: Vec<String>,
}

/// Which nodes are Corosync members. All are offline if Corosync is not running here.
///
/// # Errors
/// If this node has no cluster.
pub fn corosync_nodes(paths: &Paths) -> Result<CorosyncNodes, Error> {
    let mut names = conf::members(paths)?;
    names.sort();
    let joined = Cmap::open().ok().and_then(|mut map| {
        let keys = map.keys("nodelist.node.").ok()?;
        Some(joined_nodes(&keys, |key| map.find(key).ok().flatten()))
    });
    let joined = joined.unwrap_or_default();
    let (online, offline) = names.into_iter().partition(|name| joined.contains(name));
    Ok(CorosyncNodes { online, offline })
}

/// The names of the members, given the cmap keys of the node list and a function that reads any key.
fn joined_nodes(keys: &[String], mut read: impl FnMut(&str) -> Option<Value>) -> Vec<String> {
    let name_if_joined = |key: &String| {
        let id = read(&format!("{}.nodeid", key.strip_suffix(".name")?))?.as_u64()?;
        read(&format!("runtime.members.{id}.status")).filter(|status| status.as_str() == Some("joined"))?;
        read(key)?.as_str().map(str::to_string)
    };
    keys.iter().filter_map(name_if_joined).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_read_from_cmap() {
        let mut map = BTreeMap::new();
        for (index, (name, id)) in [("n1", 4), ("n2", 5), ("n3", 6)].into_iter().enumerate() {
            map.insert(format!("nodelist.node.{index}.name"), Value::String(name.into()));
            map.insert(format!("nodelist.node.{index}.nodeid"), Value::U32(id));
        }
        let keys: Vec<String> = map.keys().cloned().collect();
        map.insert("runtime.members.4.status".into(), Value::String("joined".into()));
        map.insert("runtime.members.5.status".into(), Value::String("left".into()));
        assert_eq!(joined_nodes(&keys, |key| map.get(key).cloned()), ["n1"]);
    }
}
