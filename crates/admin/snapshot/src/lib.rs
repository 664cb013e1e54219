//! The state of the cluster as one value, for the web UI, monitoring and scripts.
//!
//! [`Snapshot::new`] takes a CIB and the facts that are not in it ([`Outside`]), and asks the scheduler why resources are
//! stopped. Reasons and warnings are typed values; their `Display` is English.

mod causes;
mod constraints;
mod events;
pub mod hazards;
pub mod history;
pub mod incidents;
pub mod live;
pub mod log_files;
mod missing_agents;
mod nodes;
mod resources;
mod ring_settings;
mod risks;
pub mod secrets;
mod warnings;

use std::collections::BTreeMap;
use std::sync::Arc;

use base::iso8601::Zone;
pub use causes::Cause;
use cib_model::nvset::{self, NvSet, SetKind};
use cib_model::secrets::Secrets;
pub use constraints::{Constraint, Kind, Member};
use event_log::incident::Incident;
use event_log::notification::{Attempt, Target};
pub use events::{Change, Event, EventKind};
pub use health;
use health::{Health, Trials};
pub use missing_agents::MissingAgent;
pub use nodes::{Link, Node, NodeKind, NodeState};
pub use resources::{Collection, Failure, Operation, Place, Resource, State};
pub use ring_settings::{DeviceTimeouts, RingSettings};
use scheduler::{ClusterState, Settings, schedule};
use serde::{Serialize, Serializer};
use status::Protection;
use status::protection::Verdict;
use status::silenced::{self, Key, Silenced};
pub use warnings::{LeftOver, Obstacle, Warning, WarningKind, Weight};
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
    /// `None` if Corosync was not queried.
    pub votes: Option<Votes>,
    /// Whether `maintenance-mode` is set.
    pub is_maintenance: bool,
    /// This and the next field are the effective values. `properties` has the text as written, which may be `no` or `0`.
    #[serde(skip)]
    pub is_fencing_off: bool,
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
    /// The open incidents, newest first, and then the last one if it is recent.
    pub incidents: Vec<Incident>,
    /// This user cannot read the incidents, so the list is empty.
    pub are_incidents_unknown: bool,
    /// The latest attempt to notify each target, with its Unix time in ms.
    #[serde(skip)]
    pub last_attempts: BTreeMap<String, (i64, Attempt)>,
    /// Their channels have secrets.
    #[serde(skip)]
    pub notification_targets: Vec<Target>,
    #[serde(serialize_with = "protection_json")]
    pub protection: Option<Protection>,
    /// The warnings that are not silenced.
    pub warnings: Vec<Warning>,
    /// The warnings that apply, but are silenced.
    pub silenced_warnings: Vec<Warning>,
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
    /// Whether Corosync may lower the quorum as nodes leave one by one.
    #[serde(skip)]
    pub can_shrink: bool,
    #[serde(skip)]
    pub is_quorate: bool,
    /// Whether there are enough votes, but `wait_for_all` withholds quorum.
    #[serde(skip)]
    pub waits_for_all: bool,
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
    /// This node's event log. Only for users who may read the whole CIB.
    pub log_entries: Vec<event_log::Entry>,
    pub published: incidents::Published,
    /// The discarded configuration changes that this node has saved.
    pub lost_changes: Vec<pacemaker_client::LostChanges>,
    /// The caller does not read the health, so the scheduler need not be run for it.
    pub omits_health: bool,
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
        let fencing = secrets::masked_history(outside.fencing.clone(), cib);
        let cluster = ClusterState::read(cib.clone(), &options);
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
            votes: outside.votes,
            is_maintenance: cluster.config.options.maintenance_mode,
            is_fencing_off: !cluster.config.options.fencing_enabled,
            is_opt_in: !cluster.config.options.symmetric,
            health: Health::default(),
            nodes: nodes::all(&cluster, &outside.hosts),
            resources: resources::all(&cluster),
            constraints: constraints::all(configuration),
            levels: levels(configuration),
            events: events::all(&cluster, &fencing, &outside.log_entries),
            are_incidents_unknown: outside.published.is_hidden,
            last_attempts: outside.published.table.attempts.clone(),
            incidents: outside.published.current(outside.now_s.saturating_mul(1_000)),
            notification_targets: Target::all(cib),
            protection: status::protection::observed(&cluster, &fencing),
            warnings: Vec::new(),
            silenced_warnings: Vec::new(),
            silenced: silenced.keys().cloned().collect(),
            properties: pairs(section(configuration, "crm_config"), SetKind::ClusterProperties),
            resource_defaults: pairs(section(configuration, "rsc_defaults"), SetKind::Meta),
            operation_defaults: pairs(section(configuration, "op_defaults"), SetKind::Meta),
            secrets: Secrets::of(cib),
            access: access(configuration, ::cib::acl::are_enabled(cib)),
        };
        snapshot.properties.retain(|(name, _)| name != silenced::PROPERTY);
        incidents::add_agent_errors(&mut snapshot.resources, &outside.log_entries);
        let trials = Trials::new(&cluster);
        let mut of_placement = Vec::new();
        if !outside.omits_health
            || resources::wants_reasons(&snapshot.resources)
            || warnings::may_be_displaced(&snapshot)
        {
            let decision = schedule(cib.clone(), &options)?;
            let mut facts = outside.published.facts.clone();
            facts.fencing_gap = status::protection::fencing_gap(&cluster);
            snapshot.health = Health::with_trials(&decision, &facts, &trials);
            resources::give_reasons(&mut snapshot.resources, &decision);
            resources::give_health(&mut snapshot.resources, &snapshot.health);
            of_placement = warnings::displaced(&decision);
        }
        snapshot.warnings = warnings::all(&snapshot, &cluster, &fencing);
        snapshot.warnings.extend(warnings::hazards(&cluster, outside.ring.as_ref()));
        snapshot.warnings.extend(outside.ring.and_then(|ring| warnings::fence_race(&cluster, &ring)));
        snapshot.warnings.extend(warnings::lost_changes(outside));
        snapshot.warnings.extend(of_placement);
        // Guides for replicated databases disable the start at boot: a failed primary must be rebuilt before it rejoins.
        if snapshot.resources.iter().all(|resource| resource.collection != Collection::Promotable) {
            snapshot.warnings.extend(outside.stays_off.as_deref().map(warnings::boot));
        }
        snapshot.warnings.extend(risks::all(&snapshot, cib, &trials));
        snapshot.warnings.extend(warnings::failed_notifications(&snapshot, outside));
        warnings::drop_consequences(&mut snapshot.warnings);
        snapshot.warnings.sort_by_key(|warning| warning.weight != Weight::Serious);
        (snapshot.silenced_warnings, snapshot.warnings) = std::mem::take(&mut snapshot.warnings)
            .into_iter()
            .partition(|warning| warning.is_silenced(&silenced));
        Ok(snapshot)
    }

    /// Finds a resource at any depth.
    pub fn resource(&self, id: &str) -> Option<&Resource> {
        resources::find(&self.resources, id)
    }

    /// Whether a resource only supports a virtual IP and needs no attention, so that lists of services omit it.
    pub fn is_helper(&self, resource: &Resource) -> bool {
        match &resource.members[..] {
            [] => self.health.helpers.contains(&resource.id) && resource.failures.is_empty(),
            members => members.iter().all(|member| self.is_helper(member)),
        }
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
