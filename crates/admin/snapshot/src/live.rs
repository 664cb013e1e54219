//! Collects the input for a snapshot from the daemons of this node.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use base::iso8601::Zone;
use base::{NodeId, text};
use corosync_client::info_flags::{DEVICE_CAST_VOTE, QUORATE, WAIT_FOR_ALL};
use corosync_conf::{File, ReadError, Section};
use health::Health;
use pacemaker_client::{Error, Overview, Place};

use crate::incidents::Published;
use crate::{Finding, Host, Link, Outside, RingSettings, Silenced, Snapshot, Votes, units};

/// The client name that the fencer sees.
const CLIENT: &str = "relevo";
/// For how long it is cached what starts at boot, because each query starts a process.
const BOOT_CACHE_TIME: Duration = Duration::from_secs(5);

/// Facts that are not in the CIB.
#[derive(Debug, Clone, PartialEq)]
pub struct Facts {
    pub cluster_name: String,
    /// Nodes of `corosync.conf`: name and first address.
    pub nodes: Vec<(String, String)>,
    pub hosts: Vec<Host>,
    /// Name of this node.
    pub here: String,
    pub votes: Option<Votes>,
    pub ring: Option<RingSettings>,
    /// Why `corosync.conf` is unreadable or invalid. The facts from it are then incomplete.
    pub conf_error: Option<String>,
    /// Whether the cluster starts at boot, if that is known.
    pub starts_at_boot: Option<bool>,
    pub enabled_units: Vec<units::EnabledUnit>,
    pub fencing: status::fencing::Known,
    pub log_entries: Vec<event_log::Entry>,
    pub published: Published,
}

impl Facts {
    /// These facts with the current time.
    pub fn outside(&self) -> Outside {
        let mut unread = Vec::new();
        if let Some(error) = &self.conf_error {
            unread.push(text!("corosync.conf ({error})", "corosync.conf ({error})"));
        }
        if self.votes.is_none() {
            unread.push(text!("Corosync's votes and links", "los votos y enlaces de Corosync"));
        }
        if self.starts_at_boot.is_none() {
            unread
                .push(text!("whether the cluster starts at boot", "si el clúster se inicia en el arranque"));
        }

        Outside {
            cluster_name: self.cluster_name.clone(),
            hosts: self.hosts.clone(),
            votes: self.votes,
            ring: self.ring,
            stays_off: (self.starts_at_boot == Some(false)).then(|| self.here.clone()),
            enabled_units: self.enabled_units.clone(),
            fencing: self.fencing.clone(),
            log_entries: self.log_entries.clone(),
            published: self.published.clone(),
            lost_changes: pacemaker_client::lost_changes(),
            rejected_cib: pacemaker_client::rejected_cib(),
            unread,
            ..Outside::now()
        }
    }
}

/// The snapshot of the running cluster, with all that this host knows.
///
/// # Errors
/// If the document is not a supported CIB.
pub fn snapshot(overview: &Overview) -> Result<Snapshot, scheduler::Error> {
    let outside = match facts(Some(overview)) {
        Some(facts) => facts.outside(),
        // A remote node has no corosync.conf.
        None => Outside { published: Published::read(), ..Outside::now() },
    };
    Snapshot::new(&Arc::new(overview.cib.clone()), &outside)
}

fn starts_at_boot() -> Option<bool> {
    static KNOWN: Mutex<Option<(Instant, bool)>> = Mutex::new(None);
    // The node starts with its container, whose own start is the runtime's business.
    if sys::service::is_in_container() {
        return Some(true);
    }

    let known = *KNOWN.lock().ok()?;
    if let Some((_, starts)) = known.filter(|(at, _)| at.elapsed() < BOOT_CACHE_TIME) {
        return Some(starts);
    }

    let text = sys::service::query(&["is-enabled", "corosync", "pacemaker"]).ok()?.stdout_text();
    let starts = text.lines().map(|line| !matches!(line.trim(), "disabled" | "masked")).min()?;
    *KNOWN.lock().ok()? = Some((Instant::now(), starts));
    Some(starts)
}

fn enabled_units(cib: &xml::Document, here: &str) -> Vec<units::EnabledUnit> {
    static KNOWN: Mutex<Option<(Instant, Vec<units::EnabledUnit>)>> = Mutex::new(None);
    let Ok(mut known) = KNOWN.lock() else { return Vec::new() };

    known.take_if(|(at, _)| at.elapsed() >= BOOT_CACHE_TIME);
    let (_, enabled) = known.get_or_insert_with(|| (Instant::now(), units::enabled(cib, here)));
    // ACLs may hide a resource from this viewer.
    let visible =
        enabled.iter().filter(|it| cib_model::resource::Resource::find(cib, &it.resource).is_some());
    visible.cloned().collect()
}

/// The warning about a missing fencing delay for this CIB and the local corosync.conf, unless it is silenced.
pub fn fence_race(cib: &xml::Document) -> Option<Finding> {
    // Larger clusters are spared the reading of the CIB.
    let ring = ring().filter(|ring| ring.nodes == 2)?;
    let settings = scheduler::Settings { now_s: sys::clock::now_s(), ..Default::default() };
    let cluster = scheduler::ClusterState::read(cib.clone(), &settings);
    let warning = crate::warnings::fence_race(&cluster, &ring)?;
    (!Silenced::of(cib).covers(&warning.key()?)).then_some(warning)
}

/// The health of the cluster with this CIB and these facts of the daemon.
///
/// # Errors
/// If the document is not a supported CIB.
pub fn health(cib: xml::Document, mut facts: health::Facts) -> Result<Health, scheduler::Error> {
    let zone = Zone::Local(sys::clock::utc_offset_s);
    let settings = scheduler::Settings { now_s: sys::clock::now_s(), zone, ..Default::default() };
    let schedule = scheduler::schedule(crate::secrets::masked(cib.into()), &settings)?;
    facts.fencing_gap = status::protection::fencing_gap(&schedule.state);

    let mut health = Health::of(&schedule, &facts);
    for problems in [&mut health.problems, &mut health.accepted] {
        *problems = problems.drain(..).map(wording::problem::with_detail).collect();
    }
    Ok(health)
}

/// The health for a schedule of the running cluster, with the blocks of its status.
pub fn diagnosed_health(schedule: &scheduler::Schedule) -> Health {
    let outside = Outside { votes: votes(), published: Published::read(), ..Outside::now() };
    Snapshot::of_schedule(schedule, &outside).health
}

/// The kernel's name of this host.
pub fn host_name() -> String {
    std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default().trim().to_string()
}

/// Whether two names are the same host, with or without a domain.
pub fn is_same_host(one: &str, other: &str) -> bool {
    let short = |name: &str| name.split('.').next().unwrap_or_default().to_ascii_lowercase();
    one.eq_ignore_ascii_case(other)
        || (one.contains('.') != other.contains('.') && short(one) == short(other))
}

fn own_votes() -> Option<corosync_client::NodeInfo> {
    let mut votes = corosync_client::VoteQuorum::open().ok()?;
    votes.set_retry(Duration::ZERO);
    votes.info(NodeId::NONE).ok()
}

fn votes_of(own: &corosync_client::NodeInfo) -> Votes {
    let is_quorate = own.flags & QUORATE != 0;
    Votes {
        expected: own.expected_votes,
        highest_expected: own.highest_expected,
        present: own.total_votes,
        quorum: own.quorum,
        is_quorate,
        waits_for_all: !is_quorate && own.flags & WAIT_FOR_ALL != 0 && own.total_votes >= own.quorum,
        has_device_vote: own.flags & DEVICE_CAST_VOTE != 0,
    }
}

/// The votes of this partition, if Corosync answers.
pub fn votes() -> Option<Votes> {
    own_votes().map(|own| votes_of(&own))
}

/// As much of corosync.conf as can be read, and what is wrong with it; `None` if it is absent. Corosync keeps running when its
/// file is damaged.
fn conf() -> Option<(Section, Option<ReadError>)> {
    match File::find(corosync_conf::PATH) {
        Ok(file) => file.map(|file| (file.parse_lossy(), file.parse_cluster().err())),
        Err(error) => Some((Section::default(), Some(error))),
    }
}

/// Whether this host is set up as a remote node: it has Pacemaker Remote with a key or a connection, but no Corosync
/// configuration.
pub fn is_remote_host() -> bool {
    let has = |path: &str| std::path::Path::new(path).exists();
    corosync_conf::is_absent(corosync_conf::PATH)
        && (has("/etc/pacemaker/authkey") || pacemaker_client::overview(CLIENT, &Place::Live).is_ok())
        && sys::service::has_unit("pacemaker_remote")
}

/// The settings in this node's `corosync.conf`, if it has a valid one. [`facts`] tells what is wrong with another.
pub fn ring() -> Option<RingSettings> {
    let conf = File::read(corosync_conf::PATH).and_then(|file| file.parse_cluster()).ok()?;
    Some(RingSettings::of(&conf))
}

/// The facts from `corosync.conf` and Corosync; `None` if this node has no cluster.
pub fn facts(overview: Option<&Overview>) -> Option<Facts> {
    let (conf, conf_error) = conf()?;
    let mut engine = overview.and_then(|_| corosync_client::Cfg::open().ok());
    if let Some(engine) = &mut engine {
        engine.set_retry(Duration::ZERO);
    }
    let own = engine.as_ref().and_then(|_| own_votes());
    let own_id = own.as_ref().map(|own| own.node.to_string());
    let votes = own.map(|own| votes_of(&own));
    let (mut nodes, mut hosts, mut here) = (Vec::new(), Vec::new(), host_name());
    for node in conf.nodes() {
        let addresses: Vec<String> = node.addresses().map(|(_, address)| address.to_string()).collect();
        let Some(first) = addresses.first().cloned() else { continue };
        let name = node.name().unwrap_or(&first).to_string();
        let id = node.id().unwrap_or_default().to_string();
        let is_here = own_id.as_ref().map_or_else(|| is_same_host(&name, &here), |own| *own == id);
        if is_here {
            here.clone_from(&name);
        }
        let links =
            engine.as_mut().filter(|_| !is_here).and_then(|engine| engine.node_status(id.parse().ok()?).ok());
        let links = links.into_iter().flat_map(|status| status.links).filter(|link| link.enabled);
        let links =
            links.map(|link| Link { number: link.link, address: link.destination, is_up: link.connected });
        nodes.push((name, first));
        hosts.push(Host { id, addresses, votes: Some(node.votes()), links: links.collect() });
    }
    let fencing = status::fencing::known(overview.and_then(|overview| overview.fence_history(CLIENT)));
    let log_entries = if overview.is_some() { crate::log_files::latest() } else { Vec::new() };
    let cluster_name = conf.cluster_name().unwrap_or_default().to_string();
    let ring = conf_error.is_none().then(|| RingSettings::of(&conf));
    let enabled_units = overview.map(|it| enabled_units(&it.cib, &here)).unwrap_or_default();
    Some(Facts {
        enabled_units,
        cluster_name,
        nodes,
        hosts,
        here,
        votes,
        ring,
        conf_error: conf_error.map(|error| error.to_string()),
        starts_at_boot: overview.and_then(|_| starts_at_boot()),
        fencing,
        log_entries,
        published: Published::read(),
    })
}

/// The CIB as this user may see it, or all of it if `user` is empty. The connection stays open.
///
/// # Errors
/// If Pacemaker does not answer.
pub fn connect(client: &str, user: &str) -> Result<Overview, Error> {
    let mut overview = pacemaker_client::overview(client, &Place::Live)?;
    if !user.is_empty() {
        overview.source.act_for(user);
        overview.cib = overview.source.query(None, 0)?;
    }
    Ok(overview)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_known_with_and_without_its_domain() {
        assert!(is_same_host("nodo1", "nodo1.example.com") && is_same_host("NODO1", "nodo1"));
        assert!(!is_same_host("nodo1", "nodo2.example.com") && !is_same_host("n.a.com", "n.b.com"));
    }
}
