//! The cluster's configuration, and client requests.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::Duration;

use base::{FenceAction, NodeId};
use cib::{Operation, options};
use xml::Document;

use crate::node_ids;

/// The fence devices; each has the same name as its agent.
pub(crate) const FENCE_AGENTS: [&str; 2] = ["fence_first", "fence_second"];
const OPTIONS: &str = "cib-bootstrap-options";
/// The metadata of every simulated fence agent.
pub(crate) const FENCE_METADATA: &str = "<resource-agent name='fence_sim'><parameters><parameter name='plug'/>\
    </parameters><actions><action name='on'/><action name='off'/><action name='reboot'/><action name='monitor'/>\
    <action name='list'/><action name='status'/></actions></resource-agent>";
/// The metadata of every simulated resource agent.
pub(crate) const METADATA: &str =
    "<resource-agent name='Sim'><parameters><parameter name='p'/></parameters></resource-agent>";

pub(crate) fn name(id: NodeId) -> String {
    format!("n{id}")
}

pub(crate) fn number(name: &str) -> Option<NodeId> {
    name.strip_prefix('n')?.parse().ok()
}

/// The id of a remote or guest node, counted from 1. It is only used to name the node.
pub(crate) fn remote_id(number: u32) -> NodeId {
    NodeId(100 + number)
}

/// The resource that a guest node runs in.
pub(crate) fn container(guest: NodeId) -> String {
    format!("vm{guest}")
}

/// The check of a virtual IP, and the attribute that it publishes.
pub(crate) fn check_of(address: &str) -> String {
    format!("{address}-check")
}

/// The attribute that the ping agent publishes.
pub(crate) const PING_ATTRIBUTE: &str = "pingd";

/// What is special about a resource and its agent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Behaviour {
    #[default]
    Plain,
    /// It has `allow-migrate=true`.
    Migrating,
    /// Its monitor has `on-fail=block`.
    Blocking,
    /// Its agent keeps its role in a transient attribute.
    Database,
    /// Its agent publishes [`PING_ATTRIBUTE`].
    Ping,
}

/// A primitive resource.
#[derive(Debug, Clone)]
pub(crate) struct Resource {
    pub name: String,
    /// The agent type. All agents are simulated alike, but `IPaddr2` counts as a virtual IP.
    pub agent: String,
    /// Preferred nodes, best first.
    pub prefers: Vec<NodeId>,
    /// `priority`, if it is not the default.
    pub priority: Option<u32>,
    /// The resource is stopped while this ticket is not granted.
    pub ticket: Option<String>,
    /// The resource runs only on nodes on which this attribute is at least 1.
    pub needs: Option<String>,
    /// The resource is probed and run only on its preferred nodes.
    pub is_exclusive: bool,
    /// The guest node that runs in this resource.
    pub guest: Option<NodeId>,
    /// Further meta attributes.
    pub meta: Vec<(String, String)>,
    pub behaviour: Behaviour,
    /// The durations of its slow operations.
    pub slow: BTreeMap<&'static str, Duration>,
}

impl Resource {
    pub fn new(name: &str, agent: &str) -> Resource {
        Resource {
            name: name.into(),
            agent: agent.into(),
            prefers: Vec::new(),
            priority: None,
            ticket: None,
            needs: None,
            is_exclusive: false,
            guest: None,
            meta: Vec::new(),
            behaviour: Behaviour::Plain,
            slow: BTreeMap::new(),
        }
    }

    /// An address of `relevo vip`.
    pub fn address(name: &str) -> Resource {
        Resource { meta: vec![(cib_model::vip::OWNER.into(), name.into())], ..Resource::new(name, "IPaddr2") }
    }

    fn to_xml(&self) -> String {
        match self.behaviour {
            Behaviour::Migrating => self.to_xml_with(&self.operations(&["migrate_to", "migrate_from"])),
            _ => self.to_xml_with(""),
        }
    }

    fn operations(&self, names: &[&str]) -> String {
        let operation = |name: &&str| {
            let (id, timeout_s) = (&self.name, 4 + 2 * self.slow.get(name).map_or(0, Duration::as_secs));
            format!("<op id='{id}-{name}' name='{name}' interval='0s' timeout='{timeout_s}s'/>")
        };
        names.iter().map(operation).collect()
    }

    /// A promotable clone with notifications.
    fn to_promotable_xml(&self, promoted_max: usize) -> String {
        let id = &self.name;
        let monitor =
            format!("<op id='{id}-promoted' name='monitor' interval='9s' timeout='4s' role='Promoted'/>");
        let actions = self.operations(&["promote", "demote", "notify"]);
        let most = match promoted_max {
            0 | 1 => String::new(),
            most => format!("<nvpair id='{id}-most' name='promoted-max' value='{most}'/>"),
        };
        format!(
            "<clone id='{id}-clone'><meta_attributes id='{id}-clone-m'><nvpair id='{id}-p' name='promotable' value='true'/>\
             <nvpair id='{id}-n' name='notify' value='true'/>{most}</meta_attributes>{}</clone>",
            self.to_xml_with(&(monitor + &actions))
        )
    }

    fn to_xml_with(&self, operations: &str) -> String {
        let Resource { name: id, agent, .. } = self;
        let priority = self.priority.map(|priority| ("priority", priority.to_string()));
        let migrates =
            (self.behaviour == Behaviour::Migrating).then(|| ("allow-migrate", "true".to_string()));
        let provider = if agent == "IPaddr2" { "heartbeat" } else { "sim" };
        let on_fail = if self.behaviour == Behaviour::Blocking { " on-fail='block'" } else { "" };
        let changes = self.operations(&["start", "stop"]);
        let pairs: String = (priority
            .into_iter()
            .chain(migrates)
            .chain(self.meta.iter().map(|(name, value)| (name.as_str(), value.clone())))
            .chain(self.guest.map(|guest| ("remote-node", name(guest)))))
        .map(|(name, value)| format!("<nvpair id='{id}-{name}' name='{name}' value='{value}'/>"))
        .collect();
        let meta = if pairs.is_empty() {
            pairs
        } else {
            format!("<meta_attributes id='{id}-m'>{pairs}</meta_attributes>")
        };
        format!(
            "<primitive id='{id}' class='ocf' provider='{provider}' type='{agent}'>{meta}<operations>{changes}\
             <op id='{id}-monitor' name='monitor' interval='10s' timeout='4s'{on_fail}/>{operations}</operations></primitive>"
        )
    }
}

/// The configuration of a simulated cluster.
#[derive(Debug, Clone, Default)]
pub(crate) struct Layout {
    pub nodes: u32,
    /// Nodes that are added later.
    pub spare_nodes: u32,
    /// The ring uses the automatic timeout, in place of the simulator's own.
    pub has_automatic_timeout: bool,
    pub resources: Vec<Resource>,
    /// Resource groups by name, with their members in start order.
    pub groups: Vec<(String, Vec<String>)>,
    /// Resources that run on every node.
    pub clones: Vec<Resource>,
    pub promotables: Vec<Resource>,
    /// `promoted-max` of the promotable clones, if it is more than 1.
    pub promoted_max: usize,
    /// The members of a cloned group with notifications.
    pub cloned_group: Vec<Resource>,
    /// The address among `resources` that follows a check.
    pub checked_address: Option<String>,
    pub remotes: Vec<NodeId>,
    /// Each runs in the resource that [`container`] names.
    pub guests: Vec<NodeId>,
    /// The number of fence devices. Each can fence every node; the second is tried if the first fails.
    pub devices: usize,
    /// Options for all fence devices.
    pub device_options: Vec<(String, String)>,
    pub options: Vec<(String, String)>,
    /// Options in a set that comes first in the CIB but has lower precedence.
    pub overruled_options: Vec<(String, String)>,
    /// `resource-stickiness`, if it is not the default.
    pub stickiness: Option<u32>,
    /// `failure-timeout`, if failures expire.
    pub failure_timeout_s: Option<u64>,
    /// `stonith-watchdog-timeout`, which also enables fencing.
    pub watchdog_wait_ms: Option<u64>,
}

impl Layout {
    /// The cluster of the random runs.
    pub fn usual(nodes: u32, has_fencing: bool) -> Layout {
        let resource = |name: &str| Resource::new(name, "Sim");
        let option = |name: &str, value: &str| (name.to_string(), value.to_string());
        Layout {
            nodes,
            resources: ["vip", "web", "db"].map(resource).into(),
            devices: usize::from(has_fencing),
            device_options: vec![fencing_delay(nodes, 0)],
            options: vec![option("stonith-timeout", "10s"), option("start-failure-is-fatal", "false")],
            ..Layout::default()
        }
    }

    pub fn primitives(&self) -> impl Iterator<Item = &Resource> {
        self.resources.iter().chain(&self.clones).chain(&self.promotables).chain(&self.cloned_group)
    }

    /// Adds a promotable clone, and a resource that depends on a ticket.
    pub fn add_stateful(&mut self) {
        self.promotables.push(Resource::new("store", "Sim"));
        self.resources.push(Resource { ticket: Some("site".into()), ..Resource::new("shop", "Sim") });
    }

    /// Adds a virtual IP as `relevo vip add --check` does.
    pub fn add_checked_address(&mut self, id: &str) {
        let mut address = Resource::address(id);
        address.meta.push(("resource-stickiness".into(), "800".into()));
        self.resources.push(address);
        self.checked_address = Some(id.into());
    }

    /// Adds two remote nodes and a guest node, each with a resource that prefers it.
    pub fn add_remotes(&mut self) {
        let guest = remote_id(3);
        (self.remotes, self.guests) = (vec![remote_id(1), remote_id(2)], vec![guest]);
        self.resources.push(Resource { guest: Some(guest), ..Resource::new(&container(guest), "Sim") });
        for id in self.remotes.iter().chain(&self.guests) {
            self.resources.push(Resource { prefers: vec![*id], ..Resource::new(&format!("app{id}"), "Sim") });
        }
        // A connection is tried again only after its failures have expired.
        self.failure_timeout_s = Some(20);
    }

    fn resources_xml(&self) -> String {
        let group_of =
            |id: &str| self.groups.iter().find(|(_, members)| members.iter().any(|member| member == id));
        let alone = self.resources.iter().filter(|resource| group_of(&resource.name).is_none());
        let mut xml: String = alone.map(Resource::to_xml).collect();
        for (name, members) in &self.groups {
            let members =
                members.iter().filter_map(|id| self.resources.iter().find(|known| known.name == *id));
            let members: String = members.map(Resource::to_xml).collect();
            let _ = write!(xml, "<group id='{name}'>{members}</group>");
        }
        xml.extend(self.checked_address.as_deref().map(check_resources));
        for clone in &self.clones {
            let _ = write!(xml, "<clone id='{}-clone'>{}</clone>", clone.name, clone.to_xml());
        }
        xml.extend(self.promotables.iter().map(|clone| clone.to_promotable_xml(self.promoted_max)));
        if let Some(Resource { name: id, .. }) = self.cloned_group.first() {
            let members: String = self.cloned_group.iter().map(Resource::to_xml).collect();
            let _ = write!(
                xml,
                "<clone id='{id}-clone'><meta_attributes id='{id}-clone-m'><nvpair id='{id}-n' name='notify' value='true'/>\
                 </meta_attributes><group id='{id}-group'>{members}</group></clone>"
            );
        }
        for id in self.remotes.iter().copied().map(name) {
            let _ = write!(
                xml,
                "<primitive id='{id}' class='ocf' provider='pacemaker' type='remote'><operations>\
                 <op id='{id}-start' name='start' interval='0s' timeout='20s'/>\
                 <op id='{id}-monitor' name='monitor' interval='10s' timeout='15s'/></operations></primitive>"
            );
        }
        let all: Vec<String> =
            node_ids(self.nodes + self.spare_nodes).chain(self.remotes.iter().copied()).map(name).collect();
        for agent in FENCE_AGENTS.iter().take(self.devices) {
            let targets = all.join(" ");
            let more = self.device_options.iter();
            let more: String = more
                .map(|(name, value)| format!("<nvpair id='{agent}-{name}' name='{name}' value='{value}'/>"))
                .collect();
            let _ = write!(
                xml,
                "<primitive id='{agent}' class='stonith' type='{agent}'><instance_attributes id='{agent}-p'>\
                 <nvpair id='{agent}-hosts' name='pcmk_host_list' value='{targets}'/>{more}</instance_attributes></primitive>"
            );
        }
        xml
    }

    /// The fencing levels, if there is a second device.
    fn levels_xml(&self) -> String {
        let mut xml = String::new();
        for target in node_ids(self.nodes).filter(|_| self.devices > 1).map(name) {
            for (agent, level) in FENCE_AGENTS.iter().take(self.devices).zip(1..) {
                let _ = write!(
                    xml,
                    "<fencing-level id='{target}-{level}' target='{target}' index='{level}' devices='{agent}'/>"
                );
            }
        }
        xml
    }
}

/// The initial CIB on every node's disk.
pub(crate) fn initial(layout: &Layout) -> Result<cib::State, String> {
    let mut options = layout.options.clone();
    options.push((
        "stonith-enabled".into(),
        (layout.devices > 0 || layout.watchdog_wait_ms.is_some()).to_string(),
    ));
    options.extend(layout.watchdog_wait_ms.map(|ms| ("stonith-watchdog-timeout".into(), format!("{ms}ms"))));
    let options: String = options.iter().map(|(name, value)| option_xml(name, value)).collect();
    let overruled = layout.overruled_options.iter();
    let overruled: String = overruled
        .map(|(name, value)| {
            format!(
                "<cluster_property_set id='low-{name}'><nvpair id='l-{name}' name='{name}' value='{value}'/>\
                 </cluster_property_set>"
            )
        })
        .collect();
    let mut preferences = String::new();
    for Resource { name: id, prefers, ticket, needs, is_exclusive, .. } in &layout.resources {
        if let Some(ticket) = ticket {
            let _ = write!(
                preferences,
                "<rsc_ticket id='{id}-ticket' rsc='{id}' ticket='{ticket}' loss-policy='stop'/>"
            );
        }
        preferences.extend(needs.iter().map(|attribute| attribute_rule(id, attribute)));
        for (node, rank) in prefers.iter().rev().zip(1..) {
            let (node, score) = (name(*node), 100 * rank);
            let discovery = if *is_exclusive { " resource-discovery='exclusive'" } else { "" };
            let _ = write!(
                preferences,
                "<rsc_location id='{id}-on-{node}' rsc='{id}' node='{node}' score='{score}'{discovery}/>"
            );
        }
    }
    for Resource { name: id, needs, .. } in &layout.promotables {
        preferences.extend(needs.iter().map(|attribute| attribute_rule(&format!("{id}-clone"), attribute)));
    }
    preferences.extend(layout.checked_address.as_deref().map(check_constraints));
    // Tools are not simulated on remote nodes, and only cluster nodes can be the target of a migration.
    let clones = layout.clones.iter().chain(&layout.promotables).chain(layout.cloned_group.first());
    let special = layout.resources.iter().filter(|resource| resource.behaviour != Behaviour::Plain);
    for id in
        clones.map(|clone| format!("{}-clone", clone.name)).chain(special.map(|known| known.name.clone()))
    {
        for node in layout.remotes.iter().chain(&layout.guests).copied().map(name) {
            let _ = write!(
                preferences,
                "<rsc_location id='{id}-off-{node}' rsc='{id}' node='{node}' score='-INFINITY' resource-discovery='never'/>"
            );
        }
    }
    // Upstream's graph, and so ours, has a cycle if a failed guest's container must be probed on a node that is connecting.
    for (guest, node) in
        layout.guests.iter().flat_map(|guest| layout.remotes.iter().map(move |node| (guest, node)))
    {
        let (id, node) = (container(*guest), name(*node));
        let _ = write!(
            preferences,
            "<rsc_location id='{id}-off-{node}' rsc='{id}' node='{node}' score='-INFINITY' resource-discovery='never'/>"
        );
    }
    let mut defaults = String::new();
    let timeout = layout.failure_timeout_s.map(|seconds| format!("{seconds}s"));
    let stickiness = layout.stickiness.map(|value| value.to_string());
    for (name, value) in [("resource-stickiness", stickiness), ("failure-timeout", timeout)] {
        if let Some(value) = value {
            let _ = write!(defaults, "<nvpair id='default-{name}' name='{name}' value='{value}'/>");
        }
    }
    if !defaults.is_empty() {
        defaults = format!(
            "<rsc_defaults><meta_attributes id='defaults'>{defaults}</meta_attributes></rsc_defaults>"
        );
    }
    let levels = match layout.levels_xml() {
        levels if levels.is_empty() => levels,
        levels => format!("<fencing-topology>{levels}</fencing-topology>"),
    };
    let text = format!(
        "<configuration><crm_config>{overruled}<cluster_property_set id='{OPTIONS}'>{options}</cluster_property_set>\
         </crm_config><resources>{}</resources><constraints>{preferences}</constraints>{levels}{defaults}</configuration>",
        layout.resources_xml()
    );
    let part = Document::parse(&text).map_err(|error| error.to_string())?;
    let mut cib = cib::empty_cib();
    let place = cib::section_path(&cib, Some("configuration")).ok_or("no such section")?;
    cib::merge(&mut cib, place, part.root_element());
    Ok(cib::State { cib, lineage: cib::Lineage::default(), base: None })
}

/// The usual ping rule: the resource is banned from nodes on which the attribute is missing or less than 1.
fn attribute_rule(id: &str, attribute: &str) -> String {
    format!(
        "<rsc_location id='{id}-needs' rsc='{id}'><rule id='{id}-rule' score='-INFINITY' boolean-op='or'>\
         <expression id='{id}-lacks' attribute='{attribute}' operation='not_defined'/>\
         <expression id='{id}-low' attribute='{attribute}' operation='lt' value='1' type='integer'/></rule></rsc_location>"
    )
}

/// The cloned check of an address, and the marker that the check bans.
fn check_resources(address: &str) -> String {
    let part = |id: &str, agent: &str, parameters: &str| {
        format!(
            "<primitive id='{id}' class='ocf' {agent}>{parameters}<meta_attributes id='{id}-m'>\
             <nvpair id='{id}-owner' name='{}' value='{address}'/></meta_attributes></primitive>",
            cib_model::vip::OWNER
        )
    };
    let check = check_of(address);
    let marker = part(&format!("{address}-marker"), "provider='pacemaker' type='Dummy'", "");
    let url = format!(
        "<instance_attributes id='{check}-p'><nvpair id='{check}-url' name='check' value='http://localhost/'/>\
         </instance_attributes>"
    );
    let primitive = part(&check, "provider='relevo' type='healthcheck'", &url);
    format!("{marker}<clone id='{check}-clone'>{primitive}</clone>")
}

fn check_constraints(address: &str) -> String {
    let check = check_of(address);
    format!(
        "<rsc_colocation id='relevo-{address}-together' rsc='{address}-marker' with-rsc='{address}' score='INFINITY'/>\
         <rsc_location id='relevo-{check}-ban' rsc='{address}-marker'><rule id='{check}-rule' score='-INFINITY'>\
         <expression id='{check}-fails' attribute='{check}' operation='eq' value='0'/></rule></rsc_location>"
    )
}

fn option_xml(name: &str, value: &str) -> String {
    format!("<nvpair id='o-{name}' name='{name}' value='{value}'/>")
}

/// Name of the option that a client's change of this number sets.
pub(crate) fn option(change: u32) -> String {
    format!("probe-{change}")
}

/// A client request to set a cluster option; the option's element has this id.
pub(crate) fn set_option(call: u32, id: &str, name: &str, value: &str) -> Option<Document> {
    let text = format!(
        "<crm_config><cluster_property_set id='{OPTIONS}'><nvpair id='{id}' name='{name}' value='{value}'/>\
         </cluster_property_set></crm_config>"
    );
    modify(call, "crm_config", &text)
}

/// `pcs node standby` and `pcs node unstandby`.
pub(crate) fn set_standby(call: u32, node: NodeId, is_on: bool) -> Option<Document> {
    let (uname, value) = (name(node), if is_on { "on" } else { "off" });
    let text = format!(
        "<nodes><node id='{node}' uname='{uname}'><instance_attributes id='nodes-{node}'>\
         <nvpair id='nodes-{node}-standby' name='standby' value='{value}'/></instance_attributes></node></nodes>"
    );
    modify(call, "nodes", &text)
}

/// Makes a resource prefer a node, instead of the one that an earlier call has named.
pub(crate) fn prefer(call: u32, resource: &str, node: NodeId) -> Option<Document> {
    let node = name(node);
    let text = format!(
        "<constraints><rsc_location id='prefer-{resource}' rsc='{resource}' node='{node}' score='500'/></constraints>"
    );
    modify(call, "constraints", &text)
}

/// `pcs resource ban`.
pub(crate) fn ban(call: u32, resource: &str, node: NodeId) -> Option<Document> {
    let node = name(node);
    let text = format!(
        "<constraints><rsc_location id='cli-ban-{resource}-on-{node}' rsc='{resource}' node='{node}' \
         score='-INFINITY'/></constraints>"
    );
    modify(call, "constraints", &text)
}

/// The option that delays a fence device. The nodes of a pair would switch each other off without a head start for n1.
pub(crate) fn fencing_delay(nodes: u32, delay_s: u64) -> (String, String) {
    const HEAD_START_S: u64 = 5;
    let value =
        if nodes == 2 { format!("n1:{};n2:{delay_s}", delay_s + HEAD_START_S) } else { delay_s.to_string() };
    ("pcmk_delay_base".into(), value)
}

/// Sets `pcmk_delay_base` of the first fence device.
pub(crate) fn set_fencing_delay(call: u32, nodes: u32, delay_s: u64) -> Option<Document> {
    let (name, value) = fencing_delay(nodes, delay_s);
    let [id, _] = FENCE_AGENTS;
    let text = format!(
        "<resources><primitive id='{id}'><instance_attributes id='{id}-p'>\
         <nvpair id='{id}-{name}' name='{name}' value='{value}'/></instance_attributes></primitive></resources>"
    );
    modify(call, "resources", &text)
}

/// `crm_ticket --grant` and `crm_ticket --revoke`.
pub(crate) fn set_ticket(call: u32, ticket: &str, is_granted: bool) -> Option<Document> {
    let text =
        format!("<status><tickets><ticket_state id='{ticket}' granted='{is_granted}'/></tickets></status>");
    modify(call, "status", &text)
}

fn modify(call: u32, section: &str, data: &str) -> Option<Document> {
    let data = Document::parse(data).ok()?;
    Some(change(call, Operation::Modify, Some(section), options::CAN_CREATE, &data))
}

/// `cibadmin --replace`.
pub(crate) fn replace(call: u32, section: Option<&str>, data: &Document) -> Document {
    change(call, Operation::Replace, section, 0, data)
}

fn change(call: u32, operation: Operation, section: Option<&str>, bits: u32, data: &Document) -> Document {
    let mut request = cib::message::change("", call, operation, section, bits, Some(data));
    request.remove_attr(request.root(), "cib_clientid");
    request
}

/// `crm_resource --refresh`.
pub(crate) fn refresh_order(node: NodeId, resource: &str) -> Option<Document> {
    let node = name(node);
    let text = format!(
        "<create_request_adv t='crmd' subt='request' crm_task='lrm_delete' crm_sys_to='lrmd' crm_host_to='{node}'><crm_xml>\
         <rsc_op on_node='{node}'><primitive id='{resource}'/></rsc_op></crm_xml></create_request_adv>"
    );
    Document::parse(&text).ok()
}

/// `pcs stonith fence`.
pub(crate) fn fence_order(target: NodeId) -> Option<Document> {
    fence_request(target, FenceAction::Reboot, 0)
}

/// `pcs stonith confirm`.
pub(crate) fn confirmation(target: NodeId) -> Option<Document> {
    fence_request(target, FenceAction::Off, fencer::options::MANUAL_ACK)
}

fn fence_request(target: NodeId, action: FenceAction, bits: u32) -> Option<Document> {
    let target = name(target);
    let text = format!(
        "<stonith_command t='stonith-ng' st_op='st_fence' st_callid='1' st_callopt='{bits}' st_timeout='60' \
         st_clientname='stonith_admin'><st_calldata><stonith_api_fence st_target='{target}' st_device_action='{action}' \
         st_timeout='60' st_tolerance='0'/></st_calldata></stonith_command>"
    );
    Document::parse(&text).ok()
}
