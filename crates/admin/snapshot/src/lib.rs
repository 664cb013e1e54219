//! The state of the cluster as one value, for the web UI, monitoring and scripts.
//!
//! [`Snapshot::new`] takes a CIB and the facts that are not in it ([`Outside`]), and asks the scheduler why resources are
//! stopped. Whatever needs the administrator is in one list of [`Finding`]s.

mod absences;
mod checks;
mod constraints;
mod diagnosis;
mod digest;
mod events;
mod evidence;
mod finding;
pub mod hazards;
mod hints;
pub mod history;
pub mod incidents;
pub mod live;
pub mod log_files;
mod missing_agents;
mod nodes;
mod resources;
pub mod ring_settings;
mod risks;
mod rolling;
pub mod secrets;
mod stopped;
pub mod units;
mod virtual_ips;
mod warnings;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use base::iso8601::Zone;
pub use checks::{Check, CheckState};
use cib_model::nvset::{self, NvSet, SetKind};
use cib_model::secrets::Secrets;
use cib_model::vip;
pub use constraints::{Constraint, Kind, Member};
use diagnosis::Diagnosis;
pub use digest::Topic;
use event_log::incident::Incident;
use event_log::notification::{Attempt, Target};
pub use events::{Change, Event, EventKind};
pub use finding::{Finding, Severity};
pub use health;
pub use health::keys::{self, Code, Key, Scope, Silenced};
use health::{Health, Trials};
pub use nodes::{Link, Node, NodeKind, NodeState};
pub use resources::{Collection, Failure, Operation, Place, Resource, State};
pub use ring_settings::{DeviceTimeouts, RingSettings};
use scheduler::{ClusterState, Schedule, Settings, schedule};
use serde::{Serialize, Serializer};
use status::Protection;
use status::protection::Verdict;
pub use warnings::{configuration_errors, risky_devices};
pub use wording::{Absence, Doubt, Observation};
use xml::{Document, Element};

/// The version of the JSON format.
pub const SCHEMA: &str = "1";

/// Everything that is shown of a cluster.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Snapshot {
    pub cluster_name: String,
    /// Version of the configuration, such as `0.12.3`.
    pub version: String,
    pub change: LastChange,
    /// The DC, if one has been elected.
    pub dc: Option<String>,
    pub has_quorum: bool,
    /// See [`health::serves_without_quorum`].
    #[serde(skip)]
    pub serves_without_quorum: bool,
    /// The rule of each virtual IP, by its id.
    #[serde(skip)]
    pub quorum_rules: BTreeMap<String, vip::Quorum>,
    /// `None` if Corosync was not queried.
    pub votes: Option<Votes>,
    /// Whether `maintenance-mode` is set.
    pub is_maintenance: bool,
    /// This and the next field are the effective values. `properties` has the text as written, which may be `no` or `0`.
    #[serde(skip)]
    pub is_fencing_off: bool,
    /// Whether there are services, and all of them are addresses or belong to a virtual IP.
    #[serde(skip)]
    pub has_only_virtual_ips: bool,
    /// Whether `relevo run` runs the nodes.
    #[serde(skip)]
    pub follows_file: bool,
    /// The node that an unfinished rolling run has reached.
    #[serde(skip)]
    pub rolling_node: Option<String>,
    /// Whether `symmetric-cluster` is false, so that resources run only where a constraint allows it.
    #[serde(skip)]
    pub is_opt_in: bool,
    /// The parameters whose values must not be shown.
    #[serde(skip)]
    pub secrets: Secrets,
    pub health: Health,
    pub nodes: Vec<Node>,
    /// The top-level resources, in configuration order.
    pub resources: Vec<Resource>,
    pub constraints: Vec<Constraint>,
    pub levels: Vec<Level>,
    /// Newest first.
    pub events: Vec<Event>,
    /// The open incidents, newest first, and then up to two recent ones.
    #[serde(serialize_with = "incidents_json")]
    pub incidents: Vec<Incident>,
    /// The incidents cannot be read, so the list is empty.
    pub are_incidents_unknown: bool,
    /// The latest attempt to notify each target, with its Unix time in ms.
    #[serde(skip)]
    pub last_attempts: BTreeMap<String, (i64, Attempt)>,
    /// The ids of the targets whose rate limit is holding a message back.
    #[serde(skip)]
    pub rate_limited_targets: BTreeSet<String>,
    /// Their channels have secrets.
    #[serde(skip)]
    pub notification_targets: Vec<Target>,
    #[serde(serialize_with = "protection_json")]
    pub protection: Option<Protection>,
    /// Those that are not silenced, the most urgent first.
    pub findings: Vec<Finding>,
    /// Those that apply, but are silenced.
    pub silenced_findings: Vec<Finding>,
    /// The silenced keys, whether or not their warnings apply.
    #[serde(serialize_with = "keys_json")]
    pub silenced: Vec<Key>,
    /// Properties of the cluster that are set.
    pub properties: Vec<(String, String)>,
    pub resource_defaults: Vec<(String, String)>,
    pub operation_defaults: Vec<(String, String)>,
    pub access: Access,
}

/// The votes in this partition, and the number needed for quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Votes {
    pub present: u32,
    pub quorum: u32,
    pub expected: u32,
    pub highest_expected: u32,
    #[serde(skip)]
    pub is_quorate: bool,
    /// Whether there are enough votes, but `wait_for_all` withholds quorum.
    #[serde(skip)]
    pub waits_for_all: bool,
    #[serde(skip)]
    pub has_device_vote: bool,
}

/// Who changed the configuration last, and when.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct LastChange {
    pub time: String,
    pub user: String,
    pub client: String,
    pub node: String,
}

fn protection_json<S: Serializer>(protection: &Option<Protection>, serializer: S) -> Result<S::Ok, S::Error> {
    let json = |Protection { verdict, remedy }: &Protection| serde_json::json!({"text": verdict.to_string(), "next": remedy.as_ref().map(ToString::to_string)});
    protection.as_ref().map(json).serialize(serializer)
}

fn incidents_json<S: Serializer>(incidents: &[Incident], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(incidents.iter().map(wording::Account))
}

fn keys_json<S: Serializer>(keys: &[Key], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(keys.iter().map(Key::to_string))
}

/// A fencing level.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Level {
    pub index: String,
    /// A node's name, a pattern, or `NAME=VALUE` of a node attribute.
    pub target: String,
    pub devices: Vec<String>,
}

/// The ACLs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Access {
    pub is_enabled: bool,
    pub roles: Vec<Role>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Role {
    pub id: String,
    pub description: String,
    pub permissions: Vec<Permission>,
    pub users: Vec<String>,
    pub groups: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Permission {
    pub id: String,
    /// `read`, `write` or `deny`.
    pub kind: String,
    /// The XPath or id to which it applies.
    pub about: String,
}

/// A node as Corosync knows it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Host {
    pub id: String,
    pub addresses: Vec<String>,
    pub votes: Option<u32>,
    pub links: Vec<Link>,
}

/// Facts that are not in the CIB.
#[derive(Debug, Clone, Default)]
pub struct Outside {
    pub now_s: i64,
    pub zone: Zone,
    /// Corosync's cluster name, used if the CIB has none.
    pub cluster_name: String,
    pub hosts: Vec<Host>,
    pub votes: Option<Votes>,
    pub ring: Option<RingSettings>,
    pub fencing: status::fencing::Known,
    /// The name of this node, if the cluster does not start at boot on it.
    pub stays_off: Option<String>,
    pub enabled_units: Vec<units::EnabledUnit>,
    /// This node's event log. Only for users who may read the whole CIB.
    pub log_entries: Vec<event_log::Entry>,
    pub published: incidents::Published,
    /// The discarded configuration changes that this node has saved.
    pub lost_changes: Vec<pacemaker_client::LostChanges>,
    pub rejected_cib: Option<pacemaker_client::RejectedCib>,
    /// The names of the facts that could not be read.
    pub unread: Vec<base::Text>,
}

impl Outside {
    /// Only the present time and the local zone.
    pub fn now() -> Outside {
        Outside {
            now_s: sys::clock::now_s(),
            zone: Zone::Local(sys::clock::utc_offset_s),
            ..Outside::default()
        }
    }
}

impl Snapshot {
    /// The snapshot as JSON, with the format version and without secrets. Existing fields keep their names; new information
    /// gets new fields.
    ///
    /// # Errors
    /// Never in practice.
    pub fn to_json(&self) -> serde_json::Result<String> {
        let mut shown = self.clone();
        resources::mask(&mut shown.resources, &self.secrets);
        shown.nodes.iter_mut().for_each(|node| mask(&mut node.attributes));
        for pairs in [&mut shown.properties, &mut shown.resource_defaults, &mut shown.operation_defaults] {
            mask(pairs);
        }
        let mut all = serde_json::to_value(shown)?;
        for (name, findings) in [("warnings", &self.findings), ("silenced_warnings", &self.silenced_findings)]
        {
            all[name] = serde_json::to_value(Vec::from_iter(findings.iter().filter(|it| it.is_warning)))?;
        }
        all["schema"] = SCHEMA.into();
        all["is_running"] = true.into();
        serde_json::to_string_pretty(&all)
    }

    /// Builds the snapshot.
    ///
    /// # Errors
    /// If the document is not a supported CIB.
    pub fn new(cib: &Arc<Document>, outside: &Outside) -> Result<Snapshot, scheduler::Error> {
        let options = Settings { now_s: outside.now_s, zone: outside.zone, ..Settings::default() };
        scheduler::check_input(cib)?;
        let cib = &secrets::masked(cib.clone());

        // The scheduler's own state anticipates its decisions, such as a fencing for a lost ticket.
        let cluster = ClusterState::read(cib.clone(), &options);
        let mut snapshot = Snapshot::read(cib, &cluster, outside);
        snapshot.assess(&cluster, &schedule(cib.clone(), &options)?, outside);
        Ok(snapshot)
    }

    /// For a caller that has run the scheduler, and masks the secrets itself.
    pub fn of_schedule(schedule: &Schedule, outside: &Outside) -> Snapshot {
        let mut snapshot = Snapshot::read(&schedule.state.config.cib, &schedule.state, outside);
        snapshot.assess(&schedule.state, schedule, outside);
        snapshot
    }

    fn assess(&mut self, cluster: &ClusterState, schedule: &Schedule, outside: &Outside) {
        let trials = Trials::new(&schedule.state);
        let mut facts = outside.published.facts.clone();
        facts.fencing_gap = status::protection::fencing_gap(cluster);

        self.health = Health::with_trials(schedule, &facts, &trials);
        self.has_only_virtual_ips = has_only_virtual_ips(&cluster.config.cib, &self.health);
        absences::record(self, &facts, outside.zone);
        resources::give_facts(&mut self.resources, &facts);
        resources::give_reasons(&mut self.resources, schedule);
        resources::give_health(&mut self.resources, &self.health);
        self.find(cluster, schedule, &trials, outside);
        self.health.diagnosis = Some(self.diagnosis());
    }

    /// Whether this partition is without a quorum that its resources may need.
    pub fn lacks_quorum(&self) -> bool {
        !self.has_quorum && !self.serves_without_quorum
    }

    /// Everything but the health, the reasons and the findings.
    fn read(cib: &Document, cluster: &ClusterState, outside: &Outside) -> Snapshot {
        let fencing = secrets::masked_history(outside.fencing.clone(), cib);
        let root = cib.root_element();
        let text = |name: &str| root.attr(name).unwrap_or_default().to_string();
        let configuration = root.child("configuration");
        let name = cluster.config.options.text("cluster-name").unwrap_or_default();
        let silenced = Silenced::of(cib);
        let mut snapshot = Snapshot {
            cluster_name: if name.is_empty() { outside.cluster_name.clone() } else { name.to_string() },
            version: format!("{}.{}.{}", text("admin_epoch"), text("epoch"), text("num_updates")),
            change: LastChange {
                time: text("cib-last-written"),
                user: text("update-user"),
                client: text("update-client"),
                node: text("update-origin"),
            },
            dc: cluster.config.dc.map(|dc| cluster.node_name(dc).to_string()),
            // ACLs may hide `have-quorum`.
            has_quorum: (cluster.config.options.has_quorum || root.attr("have-quorum").is_none())
                && outside.votes.is_none_or(|votes| votes.is_quorate),
            serves_without_quorum: health::serves_without_quorum(cluster),
            quorum_rules: quorum_rules(cluster),
            votes: outside.votes,
            is_maintenance: cluster.config.options.maintenance_mode,
            is_fencing_off: !cluster.config.options.fencing_enabled,
            has_only_virtual_ips: false,
            follows_file: cib_model::vip::file::is_followed(&cluster.config.cib),
            rolling_node: status::rolling::progress(cib).and_then(|it| it.pending.into_iter().next()),
            is_opt_in: !cluster.config.options.symmetric,
            health: Health::default(),
            nodes: nodes::all(cluster, &outside.hosts),
            resources: resources::all(cluster),
            constraints: constraints::all(configuration),
            levels: levels(configuration),
            events: events::all(cluster, &fencing, &outside.log_entries),
            are_incidents_unknown: outside.published.is_hidden,
            last_attempts: outside.published.table.attempts.clone(),
            rate_limited_targets: outside.published.table.rate_limited.clone(),
            incidents: outside.published.current(outside.now_s.saturating_mul(1_000)),
            notification_targets: Target::all(cib),
            protection: status::protection::observed(cluster, &fencing),
            findings: Vec::new(),
            silenced_findings: Vec::new(),
            silenced: silenced.keys().cloned().collect(),
            properties: pairs(section(configuration, "crm_config"), SetKind::ClusterProperties),
            resource_defaults: pairs(section(configuration, "rsc_defaults"), SetKind::Meta),
            operation_defaults: pairs(section(configuration, "op_defaults"), SetKind::Meta),
            secrets: Secrets::of(cib),
            access: access(configuration, ::cib::acl::are_enabled(cib)),
        };
        snapshot.properties.retain(|(name, _)| name != keys::PROPERTY);
        incidents::add_agent_errors(&mut snapshot.resources, &outside.log_entries);
        snapshot
    }

    /// Makes the list of findings.
    fn find(&mut self, cluster: &ClusterState, schedule: &Schedule, trials: &Trials<'_>, outside: &Outside) {
        let cib = &cluster.config.cib;
        let ring = outside.ring.as_ref();
        let mut found = warnings::quorum(self, outside);
        found.extend(warnings::fencing(
            self,
            cluster,
            &secrets::masked_history(outside.fencing.clone(), cib),
        ));
        found.extend(warnings::management(self, cluster));
        found.extend(warnings::hosts(self, cluster));
        found.extend(warnings::left_overs(self));
        found.extend(rolling::finding(cib));
        found.extend(outside.enabled_units.iter().map(units::EnabledUnit::finding));
        found.extend(hazards::find(cluster, ring, &hazards::published(cluster)));
        found.extend(ring.and_then(|ring| warnings::fence_race(cluster, ring)));
        found.extend(ring.and_then(|ring| hazards::waits_needlessly(cluster, ring)));
        found.extend(warnings::displaced(schedule));
        found.extend(warnings::local(self, outside));
        found.extend(risks::all(self, cib, trials));
        found.extend(warnings::risky_devices(cib));
        found.extend(virtual_ips::findings(cib));
        found.extend(warnings::unknown(outside));

        // In a CIB that ACLs have filtered, constraints seem to refer to missing resources.
        if cib.root_element().attr("epoch").is_some() {
            found.extend(warnings::configuration_errors(&schedule.state, &schedule.constraints));
        }

        let stopped = stopped::all(self, schedule);
        for warning in found.iter_mut().filter(|it| it.severity < Severity::Serious && it.remedy.is_some()) {
            warning.is_repeat |= stopped.remedies.iter().any(|it| Some(it) == warning.remedy.as_ref());
        }
        found.extend(stopped.findings);
        found.extend(ring.and_then(hazards::unprotected_traffic));
        missing_agents::drop_consequences(&mut found);
        for finding in &mut found {
            stopped::name_check(finding, self, cib);
        }

        let keys = Silenced::of(cib);
        let is_silenced = |it: &mut Finding| {
            it.key().is_some_and(|key| keys.covers(&key)) || absences::is_silenced_with_node(self, it)
        };
        let mut silenced = found.extract_if(.., is_silenced).collect();
        let diagnosis = Diagnosis { snapshot: self, trials, states: stopped.states };
        let accepted = diagnosis.add(&self.health.accepted, &mut silenced);
        let problems = diagnosis.add(&self.health.problems, &mut found);
        self.health.accepted = accepted;
        self.health.problems = problems;
        self.health.sort_problems();

        found.sort_by_key(|it| std::cmp::Reverse(it.severity));
        self.findings = found;
        self.silenced_findings = silenced;
    }

    /// The findings without those that repeat the cause or the remedy of a more urgent one.
    pub fn distinct_findings(&self) -> impl Iterator<Item = &Finding> {
        let is_cured = |notice: &Finding| {
            let Some(remedy) = &notice.remedy else { return false };
            let urgent = self.findings.iter().filter(|it| it.severity > Severity::Notice);
            notice.severity == Severity::Notice
                && urgent.flat_map(|it| &it.remedy).any(|it| it.has_effect_of(remedy))
        };
        self.findings.iter().filter(move |it| it.code == Code::Rolling || (!it.is_repeat && !is_cured(it)))
    }

    /// Finds a resource at any depth.
    pub fn resource(&self, id: &str) -> Option<&Resource> {
        resources::find(&self.resources, id)
    }

    /// Whether a resource only supports a virtual IP and needs no attention, so that lists of services omit it.
    pub fn is_helper(&self, resource: &Resource) -> bool {
        match &resource.members[..] {
            [] => self.health.hides(&resource.id) && resource.failures.is_empty(),
            members => members.iter().all(|member| self.is_helper(member)),
        }
    }

    /// Whether a resource is an address for which another address of its virtual IP stands in lists of services. That is
    /// the first one, unless a later one is in a worse state.
    pub fn is_further_address(&self, resource: &Resource) -> bool {
        let Some((_, addresses)) = self.health.virtual_ip_of(&resource.id) else { return false };
        let worst = addresses.iter().rev().max_by_key(|id| self.health.services.get(*id));
        worst != Some(&resource.id)
    }

    /// The IP address of a resource, or all enabled addresses of its virtual IP.
    pub fn addresses_of(&self, resource: &Resource) -> Vec<&str> {
        let own = std::slice::from_ref(&resource.id);
        let all = self.health.virtual_ip_of(&resource.id).map_or(own, |(_, addresses)| addresses);
        let is_listed = |id: &&String| {
            **id == resource.id || self.health.services.get(*id) != Some(&health::Level::Stopped)
        };

        let primitives = all.iter().filter(is_listed).filter_map(|id| self.health.primitives.get(id));
        primitives.filter_map(|it| it.place.address.as_deref()).collect()
    }

    /// The primitives other than fence devices and helpers, and the bundles without a primitive. A virtual IP appears once.
    pub fn services(&self) -> Vec<&Resource> {
        let mut found = Vec::new();
        let mut waiting: Vec<&Resource> = self.resources.iter().rev().collect();
        while let Some(one) = waiting.pop() {
            waiting.extend(one.members.iter().rev());
            if one.members.is_empty()
                && one.collection != Collection::Group
                && !one.is_fence_device
                && !self.is_helper(one)
                && !self.is_further_address(one)
            {
                found.push(one);
            }
        }
        found
    }

    /// Whether a fence device has failed to fence a node, or cannot run anywhere.
    pub fn is_failing_device(&self, id: &str) -> bool {
        match self.protection.as_ref().map(|protection| &protection.verdict) {
            Some(Verdict::Failing { devices, .. }) => devices.iter().any(|device| device == id),
            Some(Verdict::DeviceFailed { device, .. }) => device == id,
            _ => false,
        }
    }

    pub fn node(&self, name: &str) -> Option<&Node> {
        self.nodes.iter().find(|node| node.name == name)
    }

    /// All primitives, each with the ids of its ancestors, the outermost first.
    pub fn primitives(&self) -> Vec<(&Resource, Vec<&str>)> {
        let mut found = Vec::new();
        let mut around = Vec::new();
        resources::primitives(&self.resources, &mut around, &mut found);
        found
    }
}

fn quorum_rules(cluster: &ClusterState) -> BTreeMap<String, vip::Quorum> {
    let all = vip::all(&cluster.config.cib);
    if all.is_empty() {
        return BTreeMap::new();
    }

    let rules = vip::QuorumRules::new(&cluster.config.cib, cluster.config.settings.now());
    all.iter().map(|vip| (vip.id.into(), rules.of(vip))).collect()
}

fn has_only_virtual_ips(cib: &Document, health: &Health) -> bool {
    let is_address = |id: &str| health.primitives.get(id).is_some_and(|it| it.place.address.is_some());
    health.primitives.keys().any(|id| is_address(id))
        && hazards::beside_virtual_ips(cib).iter().all(|it| is_address(it.id()))
}

fn mask(pairs: &mut [(String, String)]) {
    for (name, value) in pairs {
        *value = base::shown_value(name, value).to_string();
    }
}

fn section<'a>(configuration: Option<Element<'a>>, name: &str) -> Option<Element<'a>> {
    configuration?.child(name)
}

/// The names and values in the sets of this kind that have no rule.
fn pairs(owner: Option<Element<'_>>, kind: SetKind) -> Vec<(String, String)> {
    let sets =
        owner.into_iter().flat_map(|owner| nvset::sets(owner, kind)).filter(|set| set.rule().is_none());
    sets.flat_map(NvSet::pairs)
        .filter_map(|pair| Some((pair.name()?.to_string(), pair.value().unwrap_or_default().to_string())))
        .collect()
}

fn levels(configuration: Option<Element<'_>>) -> Vec<Level> {
    let all = section(configuration, "fencing-topology").into_iter().flat_map(|all| all.children());
    let levels = all.filter(|level| level.name() == "fencing-level").map(|level| {
        let text = |name: &str| level.attr(name).map(str::to_string);
        let by_attribute = || Some(format!("{}={}", text("target-attribute")?, text("target-value")?));
        let devices = level.attr("devices").unwrap_or_default().split(',').map(str::trim);
        Level {
            index: text("index").unwrap_or_default(),
            target: text("target")
                .or_else(|| text("target-pattern"))
                .or_else(by_attribute)
                .unwrap_or_default(),
            devices: devices.filter(|id| !id.is_empty()).map(str::to_string).collect(),
        }
    });
    levels.collect()
}

fn access(configuration: Option<Element<'_>>, is_enabled: bool) -> Access {
    let all = || section(configuration, "acls").into_iter().flat_map(|all| all.children());
    let members = |kind: &str, role: &str| -> Vec<String> {
        let has_role =
            |entry: &Element<'_>| entry.children_named("role").any(|own| own.attr("id") == Some(role));
        all()
            .filter(|entry| entry.name() == kind && has_role(entry))
            .filter_map(|entry| entry.attr("name").or(entry.attr("id")).map(str::to_string))
            .collect()
    };
    let role = |role: Element<'_>| {
        let text = |element: Element<'_>, name: &str| element.attr(name).unwrap_or_default().to_string();
        let id = text(role, "id");
        let permission = |entry: Element<'_>| Permission {
            id: text(entry, "id"),
            kind: text(entry, "kind"),
            about: ["xpath", "reference", "object-type"]
                .iter()
                .find_map(|name| entry.attr(name))
                .unwrap_or_default()
                .to_string(),
        };
        Role {
            description: text(role, "description"),
            permissions: role.children_named("acl_permission").map(permission).collect(),
            users: members("acl_target", &id),
            groups: members("acl_group", &id),
            id,
        }
    };
    Access { is_enabled, roles: all().filter(|entry| entry.name() == "acl_role").map(role).collect() }
}

#[cfg(test)]
mod tests;
