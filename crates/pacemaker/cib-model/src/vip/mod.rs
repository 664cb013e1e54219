//! A virtual IP of `relevo vip` as one service: its resources, its checks, and their results on each node.
//!
//! Each part has the meta attribute [`OWNER`]. In the legacy layout, which has no such attribute, the checks of the address
//! `ID` are named `ID-link`, `ID-check` and `ID-gateway`.

pub mod file;
mod quorum;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

pub use quorum::{Quorum, QuorumReason, QuorumRules};
use xml::Document;

use crate::constraint::{self, Constraint};
use crate::resource::{Kind, Resource};
use crate::{nodes, status};

/// The meta attribute with the id of the virtual IP for which a primitive was created.
pub const OWNER: &str = "relevo-vip";
/// The parameter by which the daemon tells the agent that an address is one of `relevo vip`.
pub const OWNED_PARAMETER: &str = "CRM_meta_relevo_vip";
/// The meta attribute of an address with `--handover`: how long its connections may take to finish after a planned move.
pub const HANDOVER: &str = "relevo-vip-handover";
/// A clean stop waits for a handover, and must end well within the default of `shutdown-escalation`.
pub const MAX_HANDOVER_MS: u32 = 600_000;
/// The parameter of an address's stop that names the node on which it will start again.
pub const NEXT_NODE_PARAMETER: &str = "CRM_meta_relevo_next_node";
/// The parameter of an address's stop that has the value of [`HANDOVER`], if the move is planned.
pub const HANDOVER_PARAMETER: &str = "CRM_meta_relevo_handover";
/// A private node attribute with a Unix time in seconds. Until then a command is restarting a resource, which to the scheduler
/// looks like disabling it.
pub const RESTART_ATTRIBUTE: &str = "relevo-restart-until";
/// The meta attribute of an address with `--fast`: the earlier timeouts, as `TOKEN,TOKEN_COEFFICIENT`.
pub const FAST: &str = "relevo-vip-fast";
/// The meta attribute of an address that was given `--quorum` (true), or whose dependents the administrator has declared
/// irrelevant to its rule (false).
pub const QUORUM: &str = "relevo-vip-quorum";
/// The meta attribute with which a resource runs without quorum, and does not wait for fencing. For the parts of a virtual IP,
/// [`QuorumRules`] has the last word on quorum.
pub const WITHOUT_QUORUM: (&str, &str) = ("requires", "nothing");
/// The ids of the constraints that `relevo vip` maintains begin with this.
pub const CONSTRAINT_PREFIX: &str = "relevo-";
/// The meta attribute of a required check that tests for a role, such as primary, and so normally fails on the other nodes.
pub const ROLE_CHECK: &str = "relevo-role-check";
/// The score of the first preferred node after `relevo vip move` to another one. It is below the stickiness, and above the
/// scores of the later nodes.
pub const OVERRIDDEN_PREFERENCE: &str = "500";
const LEGACY_CHECKS: [&str; 3] = ["link", "check", "gateway"];

/// What a primitive does for a virtual IP.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    Address,
    /// Does nothing, but is colocated with the address and banned where a check fails. The scheduler therefore moves the
    /// address if another node passes that check, and otherwise stops only the marker.
    Marker,
    Route,
    /// Runs commands when a node gains or loses the address.
    Hook,
    /// Cloned; runs the command for each node's present role.
    Notify,
    /// Cloned; publishes a [`Level`] in the node attribute with its own id.
    Check,
    /// Like [`Part::Check`], but publishes no reason.
    Gateway,
}

impl Part {
    pub const fn agent(self) -> &'static str {
        match self {
            Part::Address => "ocf:heartbeat:IPaddr2",
            Part::Marker => "ocf:pacemaker:Dummy",
            Part::Route => "ocf:relevo:vip-route",
            Part::Hook => "ocf:relevo:vip-hook",
            Part::Notify => "ocf:relevo:vip-notify",
            Part::Check => "ocf:relevo:healthcheck",
            Part::Gateway => "ocf:pacemaker:ping",
        }
    }

    /// The part that has this resource's agent, whoever created the resource.
    pub fn by_agent(resource: Resource<'_>) -> Option<Part> {
        let agent = resource.agent().to_string();
        [Part::Address, Part::Marker, Part::Route, Part::Hook, Part::Notify, Part::Check, Part::Gateway]
            .into_iter()
            .find(|part| part.agent() == agent)
    }

    /// `None` unless the resource has an [`OWNER`].
    pub fn of(resource: Resource<'_>) -> Option<Part> {
        resource.meta(OWNER).and_then(|_| Part::by_agent(resource))
    }

    pub fn is_check(self) -> bool {
        matches!(self, Part::Check | Part::Gateway)
    }

    pub fn is_cloned(self) -> bool {
        self.is_check() || self == Part::Notify
    }
}

/// Whether a primitive lacks [`WITHOUT_QUORUM`].
pub fn needs_quorum(primitive: Resource<'_>) -> bool {
    let (name, value) = WITHOUT_QUORUM;
    !primitive.meta(name).is_some_and(|own| own.eq_ignore_ascii_case(value))
}

/// The parts that must run only once, but that would start elsewhere before their node has been fenced.
pub fn parts_without_quorum(cib: &Document) -> impl Iterator<Item = Resource<'_>> {
    Resource::all(cib)
        .filter(|one| Part::of(*one).is_some_and(|part| !part.is_cloned()) && !needs_quorum(*one))
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    Failed,
    /// The latest results contradict the previous level, but are too few to change it.
    Uncertain,
    Healthy,
}

impl Level {
    /// The value of the node attribute, which the legacy layout uses as a score.
    pub const fn score(self) -> u32 {
        match self {
            Level::Failed => 0,
            Level::Uncertain => 700,
            Level::Healthy => 1_000,
        }
    }

    pub fn of_attribute(value: &str) -> Option<Level> {
        [Level::Failed, Level::Uncertain, Level::Healthy]
            .into_iter()
            .find(|level| value.parse() == Ok(level.score()))
    }
}

/// The node attribute that says why the latest attempt of a check failed.
pub fn reason_attribute(check: &str) -> String {
    format!("{check}-reason")
}

/// The node attribute with the Unix time, in ms, of the first of a check's consecutive failures.
pub fn since_attribute(check: &str) -> String {
    format!("{check}-since")
}

/// The node attribute that describes a fault which does not lower the level, such as a second holder of the address.
pub fn warning_attribute(check: &str) -> String {
    format!("{check}-warning")
}

/// The node attribute with the [`LinkCause`] of a link check's reason or warning.
pub fn cause_attribute(check: &str) -> String {
    format!("{check}-cause")
}

/// What a link check reports, if that is no fault of the node's network.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LinkCause {
    /// The `--on-gain` command fails.
    Gain,
    /// A host that is not in contact with this node serves the address.
    ServedElsewhere,
}

impl LinkCause {
    /// The value of the node attribute.
    pub const fn name(self) -> &'static str {
        match self {
            LinkCause::Gain => "on-gain",
            LinkCause::ServedElsewhere => "served-elsewhere",
        }
    }

    fn of_attribute(value: &str) -> Option<LinkCause> {
        [LinkCause::Gain, LinkCause::ServedElsewhere].into_iter().find(|cause| cause.name() == value)
    }
}

/// A fault despite which a virtual IP may be of use, from the least serious one. The nodes exchange the numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Impairment {
    NoOwnAddress = 1,
    InterfaceDown = 2,
    GainFails = 3,
}

/// The node attribute with the rank of a fault despite which the node can hold the address. A higher rank is worse.
pub fn impairment_attribute(check: &str) -> String {
    format!("{check}-impairment")
}

/// The node attribute that is set while another host answers for an address that the node holds.
pub fn conflict_attribute(check: &str) -> String {
    format!("{check}-conflict")
}

/// A node attribute with this suffix is set while the unit of a check is dead, whatever else the check finds.
pub const UNIT_SUFFIX: &str = "-unit";
/// Its value if systemd reports a failure.
pub const UNIT_FAILED: &str = "failed";
/// Its value if the unit has been inactive for as long as the check takes to fail.
pub const UNIT_INACTIVE: &str = "inactive";

/// What a check has published on one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CheckResult<'a> {
    pub check: &'a str,
    /// `None` if there is no result.
    pub level: Option<Level>,
    pub reason: Option<&'a str>,
    pub failing_since_ms: Option<u64>,
    pub warning: Option<&'a str>,
    pub has_conflict: bool,
    pub cause: Option<LinkCause>,
}

impl<'a> CheckResult<'a> {
    pub fn read(cib: &'a Document, node: &str, check: &'a str) -> CheckResult<'a> {
        let state = status::node_named(cib, node);
        let attribute = |name: &str| state?.attribute(name);
        // A node of release 0.5.0 publishes only the rank.
        let rank = attribute(&impairment_attribute(check)).and_then(|rank| rank.parse().ok());
        let ranked_cause = (rank == Some(Impairment::GainFails as u8)).then_some(LinkCause::Gain);

        CheckResult {
            cause: attribute(&cause_attribute(check)).and_then(LinkCause::of_attribute).or(ranked_cause),
            check,
            level: attribute(check).and_then(Level::of_attribute),
            reason: attribute(&reason_attribute(check)),
            warning: attribute(&warning_attribute(check)),
            has_conflict: attribute(&conflict_attribute(check)).is_some(),
            failing_since_ms: attribute(&since_attribute(check)).and_then(|text| text.parse().ok()),
        }
    }

    /// Why the node does not count as healthy.
    pub fn problem(&self) -> Option<String> {
        let check = self.check;
        match self.level {
            Some(Level::Healthy) => None,
            Some(Level::Uncertain) => Some(format!("the result of {check} is changing")),
            Some(Level::Failed) => {
                Some(self.reason.map_or_else(|| format!("{check} fails"), |it| self.label(it)))
            }
            None => Some(format!("{check} has no result")),
        }
    }

    /// Its reason or its warning. The words of an `--on-gain` command do not say whose they are.
    pub fn label(&self, words: &str) -> String {
        if self.cause == Some(LinkCause::Gain) { format!("--on-gain fails: {words}") } else { words.into() }
    }
}

#[derive(Debug, Clone, Copy)]
pub struct Check<'a> {
    /// The cloned primitive. Several virtual IPs may share it.
    pub resource: Resource<'a>,
    /// A node that fails this check never holds the address, even if no other node can.
    pub is_required: bool,
}

impl Check<'_> {
    /// Whether it tests the interfaces of the node, and not a service or a gateway.
    pub fn tests_link(&self) -> bool {
        ["host_list", "check", "command", "unit"].iter().all(|name| self.resource.parameter(name).is_none())
    }

    /// See [`ROLE_CHECK`].
    pub fn tests_role(&self) -> bool {
        self.is_required && self.resource.meta(ROLE_CHECK).and_then(base::parse_bool) == Some(true)
    }
}

/// A node of `--prefer`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Preference<'a> {
    pub node: &'a str,
    pub score: &'a str,
    /// Only this one draws the address from a healthy holder.
    pub is_first: bool,
}

#[derive(Debug, Clone)]
pub struct VirtualIp<'a> {
    /// Also the id of [`VirtualIp::leader`], unless the first address has been removed.
    pub id: &'a str,
    /// The address with which all other members are colocated.
    pub leader: Resource<'a>,
    /// The primitives that move together: addresses, markers, routes and the hook. Also [`Part::Notify`].
    pub members: Vec<(Part, Resource<'a>)>,
    pub checks: Vec<Check<'a>>,
    pub is_legacy: bool,
    cib: &'a Document,
}

/// The virtual IPs of both layouts. A plain IPaddr2 resource is not one.
pub fn all(cib: &Document) -> Vec<VirtualIp<'_>> {
    let mut found: Vec<VirtualIp<'_>> = Vec::new();
    let primitives: Vec<_> = Resource::all(cib)
        .filter(|resource| resource.is(Kind::Primitive))
        .filter_map(|resource| Some((Part::by_agent(resource)?, resource)))
        .collect();
    let checks: Vec<_> = primitives.iter().filter(|(part, _)| part.is_check()).map(|(_, one)| *one).collect();

    if checks.is_empty() && primitives.iter().all(|(_, resource)| resource.meta(OWNER).is_none()) {
        return found;
    }

    // The DC calls this after each change, so the cost must not grow with the square of the number of virtual IPs.
    let bans = banning_attributes(cib);
    let mut owned: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for &(part, resource) in primitives.iter().filter(|(part, _)| !part.is_check()) {
        if let Some(owner) = resource.meta(OWNER) {
            owned.entry(owner).or_default().push((part, resource));
        }
    }

    let own = constraint::all(cib).filter(|one| one.id().starts_with(CONSTRAINT_PREFIX));
    let followers: BTreeSet<&str> = own
        .filter(|one| one.kind() == constraint::Kind::Colocation)
        .filter_map(|one| one.attr("rsc"))
        .collect();

    for &(_, address) in primitives.iter().filter(|(part, _)| *part == Part::Address) {
        let Some(id) = address.meta(OWNER) else {
            found.extend(VirtualIp::legacy(cib, address, &checks));
            continue;
        };
        let Some(mut members) = owned.remove(id) else { continue };

        // The order in the CIB does not tell, because adding an address to a group changes it.
        let leads =
            |(part, one): &(Part, Resource<'_>)| *part == Part::Address && !followers.contains(one.id());
        let mut leader = address;
        if let Some(index) = members.iter().position(leads) {
            members[..=index].rotate_right(1);
            leader = members[0].1;
        }

        let mut vip = VirtualIp { id, leader, members, checks: Vec::new(), is_legacy: false, cib };
        vip.checks = vip.followed(&checks, &bans);
        found.push(vip);
    }
    found
}

/// The virtual IP with this id, or with an address whose resource has this id.
pub fn find<'a>(cib: &'a Document, id: &str) -> Option<VirtualIp<'a>> {
    let is_meant = |vip: &VirtualIp<'_>| vip.id == id || vip.parts(Part::Address).any(|one| one.id() == id);
    all(cib).into_iter().find(is_meant)
}

/// The id of the resource for which a name stands. That is the name itself, unless it is the id of a virtual IP that has lost
/// its first address.
pub fn resource_id<'a>(cib: &'a Document, name: &'a str) -> &'a str {
    if Resource::find(cib, name).is_some() {
        return name;
    }
    find(cib, name).map_or(name, |vip| vip.leader.id())
}

/// The primitive that runs this service, with an agent of any class.
pub fn with_unit<'a>(cib: &'a Document, unit: &str) -> Option<Resource<'a>> {
    Resource::all(cib).find(|resource| resource.agent().kind.trim_end_matches(".service") == unit)
}

/// The primitives that only support a virtual IP. Relevo's own displays omit them unless they fail.
pub fn helpers(cib: &Document) -> BTreeSet<String> {
    let mut ids = BTreeSet::new();
    for vip in all(cib) {
        let others = vip.members.iter().filter(|(part, _)| *part != Part::Address);
        ids.extend(others.map(|(_, member)| member.id().to_string()));
        ids.extend(vip.checks.iter().map(|check| check.resource.id().to_string()));
    }
    ids
}

/// For each resource, the node attributes on which the bans of `relevo vip` depend.
fn banning_attributes(cib: &Document) -> BTreeMap<&str, Vec<&str>> {
    let mut all: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for one in constraint::all(cib).filter(|one| one.id().starts_with(CONSTRAINT_PREFIX)) {
        if one.rules().any(|rule| rule.attr("score") == Some("-INFINITY")) {
            for resource in one.resources() {
                let names = one.element().descendants().filter_map(|part| part.attr("attribute"));
                all.entry(resource).or_default().extend(names);
            }
        }
    }
    all
}

/// Whether a rule of the constraint reads this node attribute.
pub fn reads_attribute(constraint: Constraint<'_>, name: &str) -> bool {
    let mut parts = constraint.element().descendants();
    parts.any(|part| part.attr("attribute").or(part.attr("score-attribute")) == Some(name))
}

/// Whether a check has the id that the legacy layout gives to those of this address.
pub fn is_legacy_check(check: &str, address: &str) -> bool {
    check.rsplit_once('-').is_some_and(|(owner, suffix)| owner == address && LEGACY_CHECKS.contains(&suffix))
}

impl<'a> VirtualIp<'a> {
    fn legacy(cib: &'a Document, leader: Resource<'a>, checks: &[Resource<'a>]) -> Option<VirtualIp<'a>> {
        let id = leader.id();
        let own = checks.iter().filter(|check| is_legacy_check(check.id(), id));
        let checks: Vec<_> = own.map(|&resource| Check { resource, is_required: false }).collect();
        let members = vec![(Part::Address, leader)];
        (!checks.is_empty()).then_some(VirtualIp { id, leader, members, checks, is_legacy: true, cib })
    }

    /// Those of `checks` whose failure bans a member.
    fn followed(&self, checks: &[Resource<'a>], bans: &BTreeMap<&str, Vec<&str>>) -> Vec<Check<'a>> {
        let mut required: BTreeMap<&str, bool> = BTreeMap::new();
        for (part, member) in &self.members {
            for &name in bans.get(member.id()).into_iter().flatten() {
                *required.entry(name).or_default() |= *part == Part::Address;
            }
        }

        let mut found = Vec::new();
        for &resource in checks {
            if let Some(&is_required) = required.get(resource.id()) {
                found.push(Check { resource, is_required });
            }
        }
        found
    }

    pub fn parts(&self, wanted: Part) -> impl Iterator<Item = Resource<'a>> {
        self.members.iter().filter(move |(part, _)| *part == wanted).map(|(_, resource)| *resource)
    }

    /// The members that run only on the holder.
    pub fn moving_parts(&self) -> impl Iterator<Item = Resource<'a>> {
        self.members.iter().filter(|(part, _)| !part.is_cloned()).map(|(_, resource)| *resource)
    }

    /// Whether a primitive is one of its members or checks, or the cloned service that it follows.
    pub fn owns(&self, primitive: Resource<'_>) -> bool {
        let members = self.members.iter().map(|(_, member)| *member);
        let mut parts = members.chain(self.checks.iter().map(|check| check.resource));

        let outermost = primitive.outermost();
        let is_service = outermost.is(Kind::Clone)
            && !outermost.is_promotable()
            && self.unit() == Some(primitive.agent().kind.trim_end_matches(".service"));
        is_service || parts.any(|part| part.id() == primitive.id())
    }

    pub fn addresses(&self) -> impl Iterator<Item = (Resource<'a>, IpAddr)> {
        self.parts(Part::Address)
            .filter_map(|resource| Some((resource, resource.parameter("ip")?.parse().ok()?)))
    }

    /// The constraints that `relevo vip` has created for the members.
    pub fn constraints(&self) -> Vec<Constraint<'a>> {
        let is_own = |id: &str| {
            id.starts_with(CONSTRAINT_PREFIX)
                || id.strip_suffix("-prefer") == Some(self.id)
                || id.strip_suffix("-score").is_some_and(|check| is_legacy_check(check, self.id))
        };
        constraint::all(self.cib)
            .filter(|one| {
                is_own(one.id()) && self.members.iter().any(|(_, member)| one.mentions(member.id()))
            })
            .collect()
    }

    /// The nodes of `--prefer` in their order, without those that have been removed from the cluster.
    pub fn preferences(&self) -> Vec<Preference<'a>> {
        let read = |constraint: Constraint<'a>| {
            let node = constraint
                .element()
                .descendants()
                .find(|part| {
                    part.attr("attribute") == Some("#uname") && part.attr("operation") == Some("eq")
                })?
                .attr("value")?;
            let score = constraint.rules().next()?.attr("score").unwrap_or_default();
            Some(Preference { node, score, is_first: constraint.id().ends_with("-prefer") })
        };

        let known = nodes::names(self.cib);
        let mut all = Vec::from_iter(self.constraints().into_iter().filter_map(read));
        all.retain(|one| known.is_empty() || known.iter().any(|node| node == one.node));
        all.sort_by_key(|one| std::cmp::Reverse((one.is_first, one.score.parse::<i32>().ok())));
        all
    }

    /// The node to which the address returns whenever that node is healthy, unless that is overridden.
    pub fn preferred_node(&self) -> Option<&'a str> {
        self.preferences().first().filter(|one| one.is_first).map(|first| first.node)
    }

    /// The preferred node, while `relevo vip move` keeps the address from returning to it.
    pub fn overridden_preference(&self) -> Option<&'a str> {
        let first = *self.preferences().first()?;
        (first.is_first && first.score == OVERRIDDEN_PREFERENCE).then_some(first.node)
    }

    /// Whether it needs quorum even without dependents. [`QuorumRules`] has the rule that is in force.
    pub fn has_majority_rule(&self) -> bool {
        needs_quorum(self.leader)
    }

    /// The value of [`QUORUM`] on any address, unless the rule has since been changed in another way, as by `relevo protect`.
    pub fn chosen_quorum(&self) -> Option<bool> {
        let mut values =
            self.parts(Part::Address).filter_map(|address| base::parse_bool(address.meta(QUORUM)?));
        values.find(|is_needed| *is_needed == self.has_majority_rule())
    }

    /// The value of [`HANDOVER`].
    pub fn handover_ms(&self) -> Option<u32> {
        let ms = base::configured_interval_ms(self.leader.meta(HANDOVER)?).filter(|ms| *ms > 0)?;
        Some(ms.min(MAX_HANDOVER_MS.into()) as u32)
    }

    /// The systemd unit that must be active.
    pub fn unit(&self) -> Option<&'a str> {
        self.checks.iter().find_map(|check| check.resource.parameter("unit"))
    }

    /// The result of each check on a node.
    pub fn results(&self, node: &str) -> Vec<CheckResult<'a>> {
        self.checks.iter().map(|check| CheckResult::read(self.cib, node, check.resource.id())).collect()
    }
}
