//! The resources and constraints of a virtual IP, and the edits that turn the configured ones into them.
//!
//! A failed check is a ban, which no stickiness outweighs. A required check bans the address itself. Any other check bans a
//! [`Part::Marker`], whose bans the scheduler applies to the address only while that leaves it a node. Without a healthy
//! result a node scores -1: the holder keeps the address by its stickiness, and no other such node can take it.

use std::collections::BTreeSet;

use admin::constraint::order::Action;
use admin::{Error, reports};
use agents::healthcheck::{DEFAULT_TIMEOUT_MS, TIMES_MS, stable_attribute};
use agents::vip_hook;
use agents::vip_notify::{self, Role};
use cib_model::resource::{Kind, Resource};
use cib_model::vip::{self, CONSTRAINT_PREFIX, Level, OWNER, Part, VirtualIp, WITHOUT_QUORUM};
use cib_model::{Pairs, constraint, id};
use xml::Document;

use super::edit::{Edit, Primitive, Tie};
use super::ownership::exclusive_parts;
use super::request::{Address, Millis, TimedCheck, Wanted, default_rise};
use super::{QuorumRule, fast, pairs, preference, references};

/// A failed start is tried again after this time.
const RETRY: (&str, &str) = ("failure-timeout", "60s");
/// The start of an address or a route fails if it coincides with a fault of the interface. The node must be usable again soon
/// after the repair.
const QUICK_RETRY: (&str, &str) = ("failure-timeout", "10s");
/// Otherwise a part that fails on all nodes would move the address at every retry.
const NOT_CRITICAL: (&str, &str) = ("critical", "false");
const STICKINESS: (&str, &str) = ("resource-stickiness", "800");
/// How long an interface may be down before the address moves: as long as the automatic token timeout.
const HOLD_MS: u32 = 2_500;
/// The agent kills a command at its timeout; the operation gets this much longer, so that the agent can name the cause.
const HOOK_MARGIN_S: u32 = 10;
const CHECK_PARAMETERS: &str = "interface configured network announce unit check command user interval_ms timeout_ms fall rise stable_ms";

reports! {
    enum LayoutReport {
        NotCloned { id: String } = Other(
            "The resource '{id}' already runs this service on one node at a time. Clone it, or put an address in a group with it"
        ),
    }
}

/// An address, with what the nodes have reported about it.
#[derive(Debug, Clone)]
pub(super) struct Placed {
    /// It has no interface unless one was given.
    pub address: Address,
    /// The nodes have addresses of their own on the interface.
    pub is_configured: bool,
    /// They have them in the network of the virtual IP.
    pub is_in_network: bool,
}

impl Placed {
    /// Whether only this address gives a node a route to its network.
    pub fn brings_its_network(&self) -> bool {
        let host_prefix = if self.address.ip.is_ipv4() { 32 } else { 128 };
        !self.is_in_network && self.address.prefix != Some(host_prefix)
    }
}

pub(super) struct Layout<'a> {
    pub id: &'a str,
    pub wanted: &'a Wanted<'a>,
    pub places: Vec<Placed>,
    pub preferred: Vec<String>,
    /// The value of [`vip::FAST`]; empty unless the address is fast.
    pub saved_token: String,
    pub has_fencing: bool,
    pub quorum: QuorumRule,
    /// It runs on at least one node. The cluster then adopts it last, because undoing its resource would stop it.
    pub is_unit_running: bool,
    /// The indexes of the required checks that pass on some nodes only.
    pub role_checks: Vec<usize>,
    /// The indexes of the required checks that keepalived's stop script may break, and the script for a role repair.
    pub postponed_checks: Vec<usize>,
    /// The legacy virtual IP that is being converted. Its resources keep their parameters, whatever `wanted` says.
    pub converted: Option<&'a VirtualIp<'a>>,
}

/// The edits, by the stage of the plan in which they are made.
#[derive(Debug, Default)]
pub(super) struct Changes {
    /// What must work before an address depends on it.
    pub preparation: Vec<Edit>,
    /// New checks, each with whether it is expected to pass on all nodes.
    pub new_checks: Vec<(String, bool)>,
    /// The ids of the new ones among the request's checks, by their indexes there.
    pub requested_checks: Vec<(usize, String)>,
    /// Those of the new checks that are marked with [`vip::ROLE_CHECK`].
    pub role_checks: Vec<String>,
    pub main: Vec<Edit>,
    /// New commands for the roles. They begin when the addresses are in place, and keepalived's own scripts have ended.
    pub roles: Vec<Edit>,
    /// The constraints for [`Layout::postponed_checks`]. Any earlier, they would turn each role into a fault.
    pub postponed: Vec<Edit>,
    /// The ids of the virtual IP and of the check, for each of those checks.
    pub postponed_checks: Vec<(String, String)>,
    pub obsolete: Vec<String>,
    /// Taking over a running service. It is last, because undoing it would stop the service.
    pub adoption: Vec<Edit>,
}

struct WantedCheck {
    part: Part,
    suffix: &'static str,
    parameters: Pairs,
    is_required: bool,
    tests_role: bool,
    /// Its index among the request's checks.
    index: Option<usize>,
    is_postponed: bool,
}

fn list(words: impl IntoIterator<Item = String>) -> String {
    Vec::from_iter(BTreeSet::from_iter(words)).join(" ")
}

fn is_link_check(check: Resource<'_>) -> bool {
    let has = |name| check.parameter(name).is_some();
    has("interface") && !["unit", "check", "command"].into_iter().any(has)
}

impl Layout<'_> {
    fn converted_checks(&self) -> impl Iterator<Item = Resource<'_>> {
        self.converted.iter().flat_map(|vip| &vip.checks).map(|check| check.resource)
    }

    /// What a legacy check lacks in the present layout.
    fn additions_to(&self, configured: Resource<'_>) -> WantedCheck {
        let mut wanted = self.link_check();
        wanted.part = Part::by_agent(configured).unwrap_or(Part::Check);
        wanted.is_required = is_link_check(configured);

        let names: &[&str] = match wanted.part {
            Part::Gateway => &[],
            _ if wanted.is_required => &["trust_first", "configured", "network", "announce"],
            _ => &["trust_first"],
        };
        wanted
            .parameters
            .0
            .retain(|(name, _)| names.contains(&name.as_str()) && configured.parameter(name).is_none());
        wanted
    }

    /// How long an interface must be down before the address moves.
    pub fn hold(&self) -> Millis {
        // The administrator may have given the link check a further subject. The new one then inherits its hold time.
        let links = self.converted_checks().filter(|check| check.parameter("interface").is_some());
        if let Some(link) = links.max_by_key(|check| is_link_check(*check)) {
            let timing = TimedCheck::timing_of(link);
            return Millis(timing.interval.0.saturating_mul(timing.fall.saturating_sub(1)));
        }
        Millis(if self.wanted.request.is_fast { fast::HOLD_MS } else { HOLD_MS })
    }

    /// Adds the edits to `changes`, and makes them in `cib`.
    pub fn build(&self, cib: &mut Document, changes: &mut Changes) -> Result<(), Error> {
        let before = cib.clone();
        let existing = vip::all(&before).into_iter().find(|vip| vip.id == self.id);
        let mut builder = Builder {
            layout: self,
            before: &before,
            spare: exclusive_parts(&before, self.id),
            cib,
            changes,
            addresses: Vec::new(),
            leader: String::new(),
            required: Vec::new(),
            ties: Vec::new(),
        };

        builder.addresses(existing.as_ref())?;
        builder.service()?;
        builder.checks(existing.as_ref())?;
        builder.routes()?;
        builder.hook()?;
        builder.notify()?;
        builder.finish(existing.as_ref())
    }

    fn timed(&self, interval: Millis, fall: u32, rise: u32) -> Pairs {
        let mut parameters =
            Pairs(CHECK_PARAMETERS.split(' ').map(|name| (name.into(), String::new())).collect());
        for (name, value) in [("interval_ms", interval.0), ("fall", fall), ("rise", rise)] {
            parameters.set(name, &value.to_string());
        }
        parameters.set("trust_first", "true");
        if let Some(delay) = self.wanted.request.prefer_delay {
            parameters.set("stable_ms", &delay.0.to_string());
        }
        parameters
    }

    fn link_check(&self) -> WantedCheck {
        let places = || self.places.iter();
        let interface = |place: &Placed| place.address.interface.clone();
        let ip = |place: &Placed| place.address.ip.to_string();

        // The kernel's event is the first failure, and the check one interval later is the second.
        let interval = Millis(self.hold().0.clamp(*TIMES_MS.start(), *TIMES_MS.end()));
        let mut parameters = self.timed(interval, 2, default_rise(interval));
        parameters.set(
            "interface",
            &list(places().filter_map(interface).chain(self.wanted.request.tracked.clone())),
        );
        parameters
            .set("configured", &list(places().filter(|place| place.is_configured).filter_map(interface)));
        parameters.set("network", &list(places().filter(|place| place.is_in_network).map(ip)));
        parameters.set("announce", &list(places().map(ip)));
        WantedCheck {
            part: Part::Check,
            suffix: "link",
            parameters,
            is_required: true,
            tests_role: false,
            index: None,
            is_postponed: false,
        }
    }

    fn service_check(&self, index: usize, wanted: &TimedCheck) -> WantedCheck {
        let mut parameters = self.timed(wanted.interval, wanted.fall, wanted.rise);
        parameters.set("unit", wanted.unit.as_deref().unwrap_or_default());
        parameters.set("user", wanted.user.as_deref().unwrap_or_default());
        if let Some(check) = &wanted.check {
            parameters.set(check.parameter(), &check.to_string());
        }
        if wanted.timeout.0 != DEFAULT_TIMEOUT_MS {
            parameters.set("timeout_ms", &wanted.timeout.0.to_string());
        }
        WantedCheck {
            part: Part::Check,
            suffix: "check",
            parameters,
            is_required: wanted.is_required,
            tests_role: self.role_checks.contains(&index),
            index: Some(index),
            is_postponed: self.postponed_checks.contains(&index),
        }
    }

    fn gateway_check(&self) -> Option<WantedCheck> {
        // The dampening exceeds one round of pings, so that all nodes report the loss of the gateway together.
        let parameters = pairs(&[
            ("host_list", &self.wanted.gateway?.to_string()),
            ("multiplier", &Level::Healthy.score().to_string()),
            ("attempts", "2"),
            ("timeout", "1"),
            ("dampen", "5s"),
        ]);
        Some(WantedCheck {
            part: Part::Gateway,
            suffix: "gateway",
            parameters,
            is_required: false,
            tests_role: false,
            index: None,
            is_postponed: false,
        })
    }
}

struct Builder<'a> {
    layout: &'a Layout<'a>,
    before: &'a Document,
    /// Configured parts that are not reused yet.
    spare: Vec<Resource<'a>>,
    cib: &'a mut Document,
    changes: &'a mut Changes,
    addresses: Vec<String>,
    leader: String,
    /// The clones of the required checks.
    required: Vec<String>,
    ties: Vec<(String, Tie)>,
}

impl Builder<'_> {
    fn edit(&mut self, edit: Edit) -> Result<(), Error> {
        edit.apply(self.cib)?;
        match &edit {
            Edit::Create(new) if new.is_cloned => self.changes.preparation.push(edit),
            _ => self.changes.main.push(edit),
        }
        Ok(())
    }

    fn tie(&mut self, name: String, tie: Tie) {
        self.ties.push((format!("{CONSTRAINT_PREFIX}{name}"), tie));
    }

    fn reuse(&mut self, part: Part, fits: impl Fn(Resource<'_>) -> bool) -> Option<String> {
        let index = self.spare.iter().position(|one| Part::by_agent(*one) == Some(part) && fits(*one))?;
        Some(self.spare.remove(index).id().into())
    }

    fn new_id(&self, suffix: &str) -> String {
        id::unique(self.cib, &format!("{}-{suffix}", self.layout.id))
    }

    fn outermost(&self, id: &str) -> String {
        Resource::find(self.cib, id).map_or(id, |resource| resource.outermost().id()).into()
    }

    fn primitive(&self, part: Part, id: &str, parameters: Pairs) -> Primitive {
        let interval = if part == Part::Gateway { "1s" } else { "10s" };
        let mut meta = vec![(OWNER, self.layout.id)];
        match part {
            Part::Check | Part::Gateway | Part::Notify => meta.push(RETRY),
            Part::Address | Part::Marker => meta.extend([QUICK_RETRY, STICKINESS]),
            Part::Route => meta.extend([QUICK_RETRY, NOT_CRITICAL]),
            Part::Hook => meta.extend([RETRY, NOT_CRITICAL]),
        }

        // A clone that stopped without quorum would prevent the automatic token timeout.
        let needs_quorum = self.layout.quorum == QuorumRule::Majority && !part.is_cloned();
        meta.push(if needs_quorum { (WITHOUT_QUORUM.0, "") } else { WITHOUT_QUORUM });

        Primitive {
            id: id.into(),
            agent: part.agent().into(),
            parameters,
            meta: pairs(&meta),
            operations: vec![("monitor", pairs(&[("interval", interval)]))],
            is_cloned: part.is_cloned(),
        }
    }

    /// Creates or updates a resource. An update leaves alone what no option of the command sets.
    fn ensure(&mut self, mut wanted: Primitive) -> Result<(), Error> {
        let Some(found) = Resource::find(self.before, &wanted.id) else {
            wanted.parameters.0.retain(|(_, value)| !value.is_empty());
            wanted.meta.0.retain(|(_, value)| !value.is_empty());
            return self.edit(Edit::Create(wanted));
        };

        let current = wanted.current(found);
        let is_managed = |name: &str| match name {
            vip::FAST | vip::QUORUM | vip::HANDOVER => true,
            // A shared check keeps its first owner.
            OWNER => found.meta(OWNER).is_none(),
            // The majority rule keeps a stricter value of the administrator's.
            _ if name == WITHOUT_QUORUM.0 => {
                self.layout.quorum == QuorumRule::AnyNode || !vip::needs_quorum(found)
            }
            _ => false,
        };
        wanted.parameters.0.retain(|pair| !current.parameters.0.contains(pair));
        wanted.meta.0.retain(|pair| is_managed(&pair.0) && !current.meta.0.contains(pair));
        wanted
            .operations
            .retain(|operation| operation.0 != "monitor" && !current.operations.contains(operation));

        if wanted.parameters.is_empty() && wanted.meta.is_empty() && wanted.operations.is_empty() {
            return Ok(());
        }
        self.edit(Edit::Update(wanted))
    }

    fn colocate(&mut self, id: &str) {
        self.tie(
            format!("{id}-together"),
            Tie::Colocation { resource: id.into(), with: self.leader.clone() },
        );
    }

    fn sequence(&mut self, action: Action, first: &str, then: &str) {
        self.tie(
            format!("{}-{first}-{then}", action.name()),
            Tie::Sequence { action, first: first.into(), then: then.into() },
        );
    }

    fn addresses(&mut self, existing: Option<&VirtualIp<'_>>) -> Result<(), Error> {
        let layout = self.layout;
        // Each address records the choice, because any of them may become the first.
        let chosen_quorum = QuorumRule::stored_choice(layout.wanted.request, existing);
        let handover = layout.wanted.request.handover.map(|time| time.to_string()).unwrap_or_default();
        let mut ids = Vec::new();
        for place in &layout.places {
            let ip = Some(place.address.ip);
            ids.push(
                self.reuse(Part::Address, |one| one.parameter("ip").and_then(|text| text.parse().ok()) == ip),
            );
        }

        // The resource with the virtual IP's id must be the first address, because commands take it for the whole.
        let keeps_address = ids.iter().any(Option::is_some);
        for (Placed { address, .. }, id) in layout.places.iter().zip(ids) {
            let is_kept = id.is_some();
            let id = match id.or_else(|| self.reuse(Part::Address, |_| true)) {
                Some(id) => id,
                None if keeps_address || id::exists(self.cib, layout.id) => self.new_id("address"),
                None => layout.id.into(),
            };

            let mut parameters = Pairs::default();
            if !is_kept {
                parameters.set("ip", &address.ip.to_string());
                // Duplicate address detection would add a second or two to each failover. The survey has done it once.
                parameters.set("nodad", if address.ip.is_ipv6() { "true" } else { "" });
                parameters.set("preferred_lft", if address.ip.is_ipv6() { "0" } else { "" });
            }
            if let Some(prefix) = address.prefix {
                parameters.set("cidr_netmask", &prefix.to_string());
            }
            parameters.set("nic", address.interface.as_deref().unwrap_or_default());
            parameters.set("iflabel", address.label.as_deref().unwrap_or_default());
            if layout.converted.is_some() {
                // Even another spelling of a value would restart the address.
                parameters.0.clear();
            }

            let mut primitive = self.primitive(Part::Address, &id, parameters);
            primitive.meta.set(vip::FAST, &layout.saved_token);
            primitive.meta.set(vip::QUORUM, chosen_quorum);
            primitive.meta.set(vip::HANDOVER, &handover);
            self.ensure(primitive)?;
            self.addresses.push(id);
        }

        self.leader = self.first_address(existing);
        let obsolete = self.spare.iter().filter(|one| Part::by_agent(**one) == Some(Part::Address));
        let obsolete = Vec::from_iter(obsolete.map(|one| one.id().to_string()));
        if let Some(vip) = existing {
            references::require_safe_handover(self.before, vip, &obsolete, &self.leader)?;
        }

        for from in obsolete {
            if references::exist(self.cib, &from) {
                self.edit(Edit::Replace { from, to: self.leader.clone() })?;
            }
        }

        if let Some(changes) =
            existing.and_then(|vip| references::inherited_meta(self.cib, vip, &self.leader))
        {
            self.edit(Edit::Update(changes))?;
        }

        for id in self.addresses.clone() {
            if id != self.leader {
                self.colocate(&id);
            }
        }
        Ok(())
    }

    /// Of the addresses that stay, the present leader, or else the first in the configuration.
    fn first_address(&self, existing: Option<&VirtualIp<'_>>) -> String {
        let leader = existing.map(|vip| vip.leader.id());
        let mut all = leader.into_iter().chain(Resource::all(self.cib).map(Resource::id));
        all.find(|id| self.addresses.iter().any(|own| own == id)).unwrap_or(self.layout.id).into()
    }

    fn service(&mut self) -> Result<(), Error> {
        let Some(unit) = self.layout.wanted.unit else { return Ok(()) };
        let first_tie = self.ties.len();
        let found = vip::with_unit(self.before, unit);
        if self.layout.converted.is_some() && !found.is_some_and(|found| found.outermost().is(Kind::Clone)) {
            // The administrator runs the service in another way.
            return Ok(());
        }

        let id = found.map_or_else(|| id::unique(self.cib, &id::sanitize(unit)), |found| found.id().into());
        if found.is_some_and(|found| !found.outermost().is(Kind::Clone)) {
            return Err(Error::failed(LayoutReport::NotCloned { id }));
        }

        let clone = found.map_or_else(|| format!("{id}-clone"), |found| found.outermost().id().into());
        for address in self.addresses.clone() {
            self.sequence(Action::Stop, &address, &clone);
        }
        if found.is_some() {
            return Ok(());
        }

        let operation = |action, interval| (action, pairs(&[("interval", interval), ("timeout", "100s")]));
        let primitive = Primitive {
            id,
            agent: format!("systemd:{unit}"),
            parameters: Pairs::default(),
            meta: if self.layout.has_fencing { pairs(&[RETRY]) } else { pairs(&[RETRY, WITHOUT_QUORUM]) },
            operations: vec![operation("monitor", "10s"), operation("start", "0s"), operation("stop", "0s")],
            is_cloned: true,
        };
        if !self.layout.is_unit_running {
            return self.edit(Edit::Create(primitive));
        }

        let edits = self.make_later(Some(primitive), first_tie)?;
        self.changes.adoption.extend(edits);
        Ok(())
    }

    /// A configured check that does the same, of this or of another virtual IP.
    fn equal_check(&mut self, wanted: &WantedCheck) -> Option<String> {
        let is_equal = |one: Resource<'_>| {
            wanted.parameters.iter().all(|(name, value)| one.parameter(name).unwrap_or_default() == value)
        };
        self.reuse(wanted.part, is_equal).or_else(|| {
            let is_available = |one: &Resource<'_>| {
                Part::of(*one) == Some(wanted.part) && !self.changes.obsolete.iter().any(|id| id == one.id())
            };
            Resource::all(self.before)
                .filter(is_available)
                .find(|one| is_equal(*one))
                .map(|one| one.id().into())
        })
    }

    /// Each check, with the id of the resource that already does its work.
    fn wanted_checks(&mut self) -> Vec<(WantedCheck, Option<String>)> {
        let layout = self.layout;
        if layout.converted.is_some() {
            let mut all = Vec::new();
            if !layout.converted_checks().any(is_link_check) {
                all.push((layout.link_check(), None));
            }
            for configured in layout.converted_checks() {
                self.spare.retain(|part| part.id() != configured.id());
                all.push((layout.additions_to(configured), Some(configured.id().into())));
            }
            return all;
        }

        let mut all = vec![layout.link_check()];
        all.extend(
            layout.wanted.checks.iter().enumerate().map(|(index, check)| layout.service_check(index, check)),
        );
        all.extend(layout.gateway_check());
        let equal: Vec<_> = all.iter().map(|check| self.equal_check(check)).collect();
        all.into_iter().zip(equal).collect()
    }

    fn checks(&mut self, existing: Option<&VirtualIp<'_>>) -> Result<(), Error> {
        let layout = self.layout;
        let mut is_healthy = String::new();
        let mut is_stable = String::new();
        for (mut check, id) in self.wanted_checks() {
            // The result of another program or URL must not count for this one, even for a moment.
            let has_same_subject = |one: Resource<'_>| {
                let is_same = |name| {
                    one.parameter(name).unwrap_or_default()
                        == check.parameters.value(name).unwrap_or_default()
                };
                ["unit", "check", "command", "host_list"].into_iter().all(is_same)
            };
            let id = id
                .or_else(|| self.reuse(check.part, has_same_subject))
                .unwrap_or_else(|| self.new_id(check.suffix));
            if !id::exists(self.cib, &id) {
                self.changes.new_checks.push((id.clone(), !check.is_required));
                self.changes.requested_checks.extend(check.index.map(|index| (index, id.clone())));
            }

            let passes = format!(" and {id} eq {}", Level::Healthy.score());
            is_healthy += &passes;
            is_stable += &passes;
            if check.part == Part::Gateway {
                check.parameters.set("name", &id);
            } else if layout.wanted.request.prefer_delay.is_some() {
                is_stable += &format!(" and defined {}", stable_attribute(&id));
            }

            let mut primitive = self.primitive(check.part, &id, check.parameters);
            if check.tests_role && !id::exists(self.cib, &id) {
                primitive.meta.set(vip::ROLE_CHECK, "true");
                self.changes.role_checks.push(id.clone());
            }
            self.ensure(primitive)?;

            let first_tie = self.ties.len();
            self.follow(&id, check.is_required)?;
            if check.is_postponed {
                let edits = self.make_later(None, first_tie)?;
                self.changes.postponed.extend(edits);
                self.changes.postponed_checks.push((layout.id.into(), id));
            }
        }

        for (index, node) in layout.preferred.iter().enumerate() {
            let (name, score, condition) = if index == 0 {
                let score = preference::of_first(node, existing, layout.converted.is_some());
                (format!("{}-prefer", layout.id), score, &is_stable)
            } else {
                let score = preference::of_later(index, layout.preferred.len());
                (format!("{}.choice-{}", layout.id, index + 1), score, &is_healthy)
            };
            let expression = format!("#uname eq {node}{condition}");
            self.tie(name, Tie::Rule { resource: self.leader.clone(), score, expression });
        }
        Ok(())
    }

    fn marker(&mut self, name: &str) -> Result<String, Error> {
        let suffix = format!("follows-{name}");
        let id = self
            .reuse(Part::Marker, |one| one.id().ends_with(&suffix))
            .unwrap_or_else(|| self.new_id(&suffix));
        self.ensure(self.primitive(Part::Marker, &id, Pairs::default()))?;
        self.colocate(&id);
        Ok(id)
    }

    /// A unit that shares a check gets its own marker, so that it counts even while the rest fails on all nodes.
    fn follow_unit(&mut self, check: &str) -> Result<(), Error> {
        let has = |name| Resource::find(self.cib, check).is_some_and(|one| one.parameter(name).is_some());
        if !(has("unit") && (has("check") || has("command"))) {
            return Ok(());
        }

        let resource = self.marker("unit")?;
        let expression =
            format!("{check} eq {} and defined {check}{}", Level::Failed.score(), vip::UNIT_SUFFIX);
        self.tie(
            format!("{}.unit-failed", self.layout.id),
            Tie::Rule { resource, score: "-INFINITY".into(), expression },
        );
        Ok(())
    }

    fn follow(&mut self, check: &str, is_required: bool) -> Result<(), Error> {
        let owner = self.layout.id;
        let name = check.strip_prefix(&format!("{owner}-")).unwrap_or(check);

        let mut resource = self.leader.clone();
        if is_required {
            // Any preference of the administrator's outweighs the score of a missing result, so the first result is awaited.
            self.sequence(Action::Start, &self.outermost(check), &resource);
            self.required.push(self.outermost(check));
        } else {
            resource = self.marker(name)?;
            self.follow_unit(check)?;
        }

        for (state, score, expression) in [
            ("failed", "-INFINITY", format!("{check} eq {}", Level::Failed.score())),
            ("unproven", "-1", format!("not_defined {check} or {check} eq {}", Level::Uncertain.score())),
        ] {
            self.tie(
                format!("{owner}.{name}-{state}"),
                Tie::Rule { resource: resource.clone(), score: score.into(), expression },
            );
        }
        Ok(())
    }

    fn routes(&mut self) -> Result<(), Error> {
        let mut previous: Option<String> = None;
        for route in &self.layout.wanted.request.routes {
            let id = self
                .reuse(Part::Route, |one| one.parameter("route") == Some(route))
                .unwrap_or_else(|| self.new_id("route"));
            self.ensure(self.primitive(Part::Route, &id, pairs(&[("route", route)])))?;
            self.colocate(&id);

            // The next hop may be reachable only through a virtual IP or an earlier route.
            for first in self.addresses.clone() {
                self.tie(format!("{id}-after-{first}"), Tie::Dependency { first, then: id.clone() });
            }
            if let Some(previous) = previous.replace(id.clone()) {
                self.sequence(Action::Start, &previous, &id);
            }
        }
        Ok(())
    }

    fn hook(&mut self) -> Result<(), Error> {
        let request = self.layout.wanted.request;
        if request.on_gain.is_none() && request.on_loss.is_none() {
            // The node keeps the address, so deleting the hook must not run the command for its loss.
            let obsolete = self.spare.iter().find(|one| Part::by_agent(**one) == Some(Part::Hook));
            let Some(id) = obsolete.map(|hook| hook.id().to_string()) else { return Ok(()) };
            return self.ensure(self.primitive(Part::Hook, &id, pairs(&[("on_gain", ""), ("on_loss", "")])));
        }

        let id = self.reuse(Part::Hook, |_| true).unwrap_or_else(|| self.new_id("hook"));
        let timeout_ms = request.hook_timeout.map(|time| time.0);
        let parameters = pairs(&[
            ("on_gain", request.on_gain.as_deref().unwrap_or_default()),
            ("on_loss", request.on_loss.as_deref().unwrap_or_default()),
            ("user", request.hook_user.as_deref().unwrap_or_default()),
            ("timeout_ms", &timeout_ms.map(|ms| ms.to_string()).unwrap_or_default()),
        ]);
        let limit = format!(
            "{}s",
            timeout_ms.unwrap_or(vip_hook::DEFAULT_TIMEOUT_MS).div_ceil(1_000) + HOOK_MARGIN_S
        );

        let mut hook = self.primitive(Part::Hook, &id, parameters);
        hook.operations.push(("start", pairs(&[("interval", "0s"), ("timeout", &limit)])));
        hook.operations
            .push(("stop", pairs(&[("interval", "0s"), ("timeout", &limit), ("on-fail", "ignore")])));
        self.ensure(hook)?;
        self.colocate(&id);

        // Both commands follow the addresses, so that a slow one does not delay a failover.
        for address in self.addresses.clone() {
            self.sequence(Action::Start, &address, &id);
            self.sequence(Action::Stop, &address, &id);
        }
        Ok(())
    }

    fn notify(&mut self) -> Result<(), Error> {
        let request = self.layout.wanted.request;
        let mut parameters = Pairs::default();
        for role in Role::ALL {
            parameters.set(role.name(), request.notify.get(&role).map_or("", String::as_str));
        }
        if request.notify.is_empty() {
            // No role changes, so deleting the resource must not run the command for its stop.
            let obsolete = self.spare.iter().find(|one| Part::by_agent(**one) == Some(Part::Notify));
            let Some(id) = obsolete.map(|notify| notify.id().to_string()) else { return Ok(()) };
            return self.ensure(self.primitive(Part::Notify, &id, parameters));
        }

        parameters
            .set("addresses", &list(self.layout.places.iter().map(|place| place.address.ip.to_string())));
        parameters.set("user", request.hook_user.as_deref().unwrap_or_default());
        parameters
            .set("timeout_ms", &request.hook_timeout.map(|time| time.0.to_string()).unwrap_or_default());

        let existing = self.reuse(Part::Notify, |_| true);
        let id = existing.clone().unwrap_or_else(|| self.new_id("notify"));
        let clone = existing.as_ref().map_or_else(|| format!("{id}-clone"), |id| self.outermost(id));
        let mut primitive = self.primitive(Part::Notify, &id, parameters);
        primitive
            .operations
            .push(("stop", pairs(&[("interval", "0s"), ("timeout", vip_notify::STOP_TIMEOUT)])));

        // A node's first role depends on its checks and on the addresses, and its last command follows their removal.
        let first_tie = self.ties.len();
        for check in self.required.clone() {
            self.sequence(Action::Start, &check, &clone);
        }
        for address in self.addresses.clone() {
            self.sequence(Action::Start, &address, &clone);
            self.sequence(Action::Stop, &address, &clone);
        }
        if existing.is_some() {
            return self.ensure(primitive);
        }

        primitive.parameters.0.retain(|(_, value)| !value.is_empty());
        let edits = self.make_later(Some(primitive), first_tie)?;
        self.changes.roles.extend(edits);
        Ok(())
    }

    /// The edits for a resource of a later stage, and for the ties from this index on.
    fn make_later(&mut self, primitive: Option<Primitive>, first_tie: usize) -> Result<Vec<Edit>, Error> {
        let mut edits = Vec::from_iter(primitive.map(Edit::Create));
        edits.extend(self.ties.drain(first_tie..).map(|(id, tie)| Edit::Constrain { id, tie }));
        for edit in &edits {
            edit.apply(self.cib)?;
        }
        Ok(edits)
    }

    fn finish(mut self, existing: Option<&VirtualIp<'_>>) -> Result<(), Error> {
        // An obsolete part stays with the address until it is deleted. Otherwise it would start on another node first.
        let mut own = existing.map(VirtualIp::constraints).unwrap_or_default();
        own.retain(|one| {
            self.spare.iter().all(|part| one.id() != format!("{CONSTRAINT_PREFIX}{}-together", part.id()))
        });
        let mut missing = std::mem::take(&mut self.ties);

        for configured in constraint::all(self.before) {
            let id = configured.id();
            let wanted = missing.iter().position(|(name, _)| name == id);
            match wanted {
                Some(index) if missing[index].1.is(configured.element()) => drop(missing.remove(index)),
                None if own.iter().all(|one| one.id() != id) => {}
                _ => self.edit(Edit::Unconstrain(id.into()))?,
            }
        }
        for (id, tie) in missing {
            self.edit(Edit::Constrain { id, tie })?;
        }

        self.changes.obsolete.extend(self.spare.iter().map(|one| one.id().to_string()));
        Ok(())
    }
}
