//! Works out the steps that add or update virtual IPs, and refuses what cannot work.

use std::net::IpAddr;

use admin::cluster::conf::{self, Nameless};
use admin::remote::{self, Host};
use admin::report::common;
use admin::{Env, Error, ForceFlag, Report, Reports, host, property, reports};
use cib_model::id;
use cib_model::resource::Resource;
use cib_model::vip::{self, VirtualIp};
use corosync_conf::Section;
use scheduler::{ClusterState, Settings};
use snapshot::hazards::FAST_TOKEN_MS;
use status::protection::Verdict;
use xml::Document;

use super::edit::{Edit, Tie};
use super::keepalived::Holder;
use super::layout::{Changes, Layout, Placed};
use super::manage::{self, ManageReport, node_named};
use super::request::{Address, TimedCheck, Wanted, is_gateway, shown};
use super::survey::{self, Problem, Question, Survey};
use super::{Request, Role, Step, conversion, fast, new_cluster};

const NO_FENCING: &str = "The cluster has no fencing, so nodes that lose contact can both hold the address. Run \
    'relevo protect' before you add a database or shared storage.";
const STARTS_ALONE: &str = "With wait_for_all=0 and dc-deadtime=2s, a node that boots alone takes the address after about 3 s, \
    unless its peer serves it. 'relevo protect' reverts this.";
const WAITS_FOR_ALL: &str = "wait_for_all stays on, so a node that boots while its peer is down does not take the address. To \
    change that, stop the cluster and run: pcs quorum update wait_for_all=0";

reports! {
    pub(super) enum PlanReport {
        NoCluster = Other("This host is in no cluster. To create one, name its nodes, including this host, with --nodes"),
        OtherNodes { members: String } = Other(
            "This host is already in a cluster of {members}; omit --nodes to add the address to it. To add a node, use 'pcs cluster node add'"
        ),
        Offline { node: String } = Other("{node} is offline and was not inspected. It needs this release of Relevo, and the same services"),
        OnNode { node: String, problem: String } = Other("{node}: {problem}"),
        PrefixesDiffer { ip: String } = Other("The network of {ip} has different prefix lengths on the nodes; give one as {ip}/PREFIX"),
        WiderNetwork { node: String, ip: String, prefix: u8, own: u8 } = Other(
            "{node} is in a /{own} network. While it holds {ip}/{prefix}, it bypasses its router for the rest of that /{prefix}, \
             so clients there cannot reach any of its addresses. Unless they are on the same link, use {ip}/{own}"
        ),
        Networkd { node: String, file: String } = Other(
            "systemd-networkd on {node} removes virtual IPs whenever it reconfigures their interface. Run there as root:\n  {}",
            sys::networkd::remedy(file)
        ),
        NoDevices = Other(
            "Fencing is enabled but there is no fence device, so no resource can start. Set it up with 'relevo protect', or \
             accept the risk with 'pcs property set stonith-enabled=false'"
        ),
        FastWithFencing = Other("The fast timeouts would get a node fenced for a stall of {} ms, so they are only for clusters without fencing", FAST_TOKEN_MS),
        NotMember { node: String } = Other("{node} is not in the running cluster, so it could not take over from keepalived. Start it with 'pcs cluster start {node}'"),
        Outdated { node: String } = Other("{node} runs an earlier release of Relevo, which cannot do this. Upgrade it first"),
        Circular { check: String, ip: String } = Other(
            "The check '{check}' uses the virtual IP {ip}, so all nodes test its holder, and none passes once it has stopped. \
             Check the node itself, as with localhost"
        ),
        WouldMove { id: String, holder: String, node: String } = Other(
            "keepalived holds {id} on {holder}, but the cluster would move it to {node}, which has a higher priority or passes more \
             checks. Let keepalived move it first"
        ),
        Taken { ip: String, id: String } = Other("'{id}' already exists and has the address {ip}. Change it, or first run 'relevo vip remove {id}'"),
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// The ids of the virtual IPs.
    pub ids: Vec<String>,
    /// Empty if everything exists already.
    pub steps: Vec<Step>,
    /// What the steps do, and what the user should know before agreeing, in plain sentences.
    pub notes: Vec<String>,
}

type Surveys = Vec<(String, Survey)>;

/// Inspects the nodes and works out what to do. Nothing is changed.
///
/// # Errors
/// If the request is invalid, a node does not answer or cannot serve the address, or the configuration contradicts it.
pub fn plan(env: &mut Env<'_>, request: &Request) -> Result<Plan, Error> {
    request.validate()?;
    let mut planner = Planner::new(env, &request.nodes)?;
    planner.add(env, request)?;
    Ok(planner.finish())
}

/// Plans to give all virtual IPs of the legacy layout the present one.
///
/// # Errors
/// As [`plan`].
pub fn plan_conversion(env: &mut Env<'_>) -> Result<Plan, Error> {
    let mut planner = Planner::new(env, &[])?;
    planner.is_conversion = true;
    let mut legacy = vip::all(&planner.cib);
    legacy.retain(|vip| vip.is_legacy);
    env.settle(Reports(legacy.iter().flat_map(|vip| conversion::lost_edits(vip).0).collect()))?;

    let requests: Vec<_> = legacy.iter().map(Request::of).collect();
    for mut request in requests {
        // The administrator may have ended the fast token timeout by hand.
        request.is_fast &= fast::is_in_effect(planner.conf.as_ref());
        // The gateway check stays as it is, and may have names or several hosts, which the option does not take.
        request.gateway = request.gateway.filter(|hosts| is_gateway(hosts));
        planner.add(env, &request)?;
    }

    planner.note_unconverted();
    Ok(planner.finish())
}

pub(super) struct Planner {
    conf: Option<Section>,
    /// With the edits that are planned so far.
    cib: Document,
    nodes: Vec<String>,
    /// The nodes that are not offline.
    hosts: Vec<Host>,
    has_fencing: bool,
    is_import: bool,
    is_conversion: bool,
    /// The addresses that keepalived holds, each with its node.
    taken_over: Vec<(IpAddr, String)>,
    holders: Vec<Holder>,
    first: Vec<Step>,
    handover: Vec<Step>,
    rechecks: Vec<Step>,
    last: Vec<Step>,
    changes: Changes,
    ids: Vec<String>,
    notes: Vec<String>,
}

impl Planner {
    pub fn new(env: &mut Env<'_>, nodes: &[String]) -> Result<Planner, Error> {
        env.need_live()?;
        remote::require_cluster_scope(env)?;
        let conf = env.paths.has_cluster().then(|| conf::read(env.paths)).transpose()?;
        let hosts = hosts(env, nodes, conf.as_ref())?;

        let mut planner = Planner {
            conf,
            cib: cib::empty_cib(),
            nodes: remote::names(&hosts),
            hosts,
            has_fencing: false,
            is_import: false,
            is_conversion: false,
            taken_over: Vec::new(),
            holders: Vec::new(),
            first: Vec::new(),
            handover: Vec::new(),
            rechecks: Vec::new(),
            last: Vec::new(),
            changes: Changes::default(),
            ids: Vec::new(),
            notes: Vec::new(),
        };
        let Some(conf) = &planner.conf else { return Ok(planner) };

        let loaded = env.load();
        let is_own = !nodes.is_empty() && conf.cluster_name() == Some(new_cluster::NAME);
        if is_own && new_cluster::is_unfinished(env, loaded.as_ref().ok()) {
            planner.first = vec![Step::StartCluster, Step::DisableFencing];
        } else {
            planner.cib = loaded?;
            planner.check_cluster(env)?;
        }
        Ok(planner)
    }

    fn check_cluster(&mut self, env: &mut Env<'_>) -> Result<(), Error> {
        manage::require_no_maintenance(&self.cib)?;
        self.has_fencing = property::in_effect(&self.cib).is_on("fencing-enabled");
        let protection = status::protection(&ClusterState::read(self.cib.clone(), &Settings::default()));
        if self.has_fencing && protection.is_some_and(|found| found.verdict == Verdict::NoDevices) {
            return Err(Error::failed(PlanReport::NoDevices));
        }

        // While the cluster is forming, no node is a member yet.
        let is_member = |name: &str| cib_model::status::is_member(&self.cib, name);
        if self.nodes.iter().any(|name| is_member(name)) {
            for host in self.hosts.extract_if(.., |host| !is_member(&host.name)) {
                env.warn(PlanReport::Offline { node: host.name });
            }
        }
        Ok(())
    }

    /// Makes this an import: `handover` runs just before the addresses start, and `cleanup` after they have.
    pub fn take_over(
        &mut self,
        held: Vec<(IpAddr, String)>,
        handover: Vec<Step>,
        cleanup: Option<Step>,
    ) -> Result<(), Error> {
        if let Some(node) = self.nodes.iter().find(|node| self.hosts.iter().all(|host| host.name != **node)) {
            return Err(Error::failed(PlanReport::NotMember { node: node.clone() }));
        }

        self.is_import = true;
        self.taken_over = held;
        self.handover = handover;
        self.last.extend(cleanup);
        Ok(())
    }

    pub fn add(&mut self, env: &mut Env<'_>, request: &Request) -> Result<(), Error> {
        let wanted = request.wanted()?;
        if request.is_fast && self.has_fencing {
            return Err(Error::failed(PlanReport::FastWithFencing));
        }
        let preferred = request.prefer.as_ref().map(|name| node_named(&self.nodes, name)).transpose()?;
        let before = self.cib.clone();
        let (id, existing) = identify(&before, &wanted)?;

        if !self.is_conversion {
            env.settle(circular_checks(&wanted))?;
        }

        let surveys: Surveys = survey::ask(env, &self.hosts, &Question::Survey(Box::new(request.clone())))?;
        env.settle(self.judge(&surveys, &wanted, existing.as_ref()))?;
        if self.conf.is_none() && self.first.is_empty() {
            self.first = vec![new_cluster::step(env, &self.hosts, &surveys)?, Step::DisableFencing];
        }

        self.plan_recheck(&wanted, &surveys);
        if existing.is_none() {
            self.keep_holder(env, &id, &wanted, preferred.as_ref(), &surveys)?;
        }

        let conf = self.conf.as_ref();
        let mut saved_token = String::new();
        if request.is_fast {
            saved_token = fast::to_save(&before, conf);
            self.last.extend(fast::begin(conf));
        } else if let Some(existing) = &existing {
            self.first.extend(fast::end(&before, conf, existing));
        }

        let places = wanted.addresses.iter().enumerate();
        let layout = Layout {
            id: &id,
            wanted: &wanted,
            places: places
                .map(|(index, address)| self.place(address, index, &surveys, existing.as_ref()))
                .collect::<Result<_, _>>()?,
            preferred,
            saved_token,
            has_fencing: self.has_fencing,
            is_unit_running: surveys.iter().any(|(_, survey)| survey.is_unit_active),
            role_checks: role_checks(&wanted, &surveys),
            postponed_checks: self.postponed_checks(&id, &wanted, &surveys),
            converted: existing.as_ref().filter(|_| self.is_conversion),
        };
        warn_of_wider_networks(env, &layout.places, &surveys);
        layout.build(&mut self.cib, &mut self.changes)?;

        // The survey has judged all checks except those of a service that the cluster has yet to start.
        let starts_service = surveys.iter().any(|(_, survey)| !survey.is_unit_active)
            && wanted.unit.is_some_and(|unit| manage::with_unit(&before, unit).is_none());
        for (_, must_pass) in &mut self.changes.new_checks {
            *must_pass &= starts_service && !env.force.has(ForceFlag::Force);
        }
        if starts_service && layout.is_unit_running {
            self.judge_checks_after_adoption();
        }

        self.notes.extend(address_changes(&layout, existing.as_ref()));
        if let Some(existing) = existing.as_ref().filter(|vip| !vip.is_legacy) {
            self.notes
                .push(format!("This replaces the definition: {}", Request::of(existing).shown_command()));
        }
        self.notes.extend(notes(&layout));

        let dropped = existing.as_ref().and_then(VirtualIp::unit).filter(|unit| wanted.unit != Some(*unit));
        if let Some(service) = dropped.and_then(|unit| manage::with_unit(&before, unit)) {
            env.warn(ManageReport::ServiceKept { id: service.id().into() });
        }
        self.ids.push(id);
        Ok(())
    }

    /// A service that runs on some nodes starts on the others only when it is adopted, so its checks fail there until then.
    fn judge_checks_after_adoption(&mut self) {
        self.last.push(Step::AwaitChecks(self.changes.new_checks.clone()));
        for (_, must_pass) in &mut self.changes.new_checks {
            *must_pass = false;
        }
    }

    /// Plans to start a virtual IP where keepalived has it, or refuses if it would not stay there.
    fn keep_holder(
        &mut self,
        env: &mut Env<'_>,
        id: &str,
        wanted: &Wanted<'_>,
        preferred: Option<&String>,
        surveys: &Surveys,
    ) -> Result<(), Error> {
        let addresses: Vec<IpAddr> = wanted.addresses.iter().map(|address| address.ip).collect();
        let Some((_, holder)) = self.taken_over.iter().find(|(ip, _)| addresses.contains(ip)) else {
            return Ok(());
        };

        let faults = |survey: &Survey| {
            let all = survey.problems.iter();
            all.filter(|problem| matches!(problem, Problem::Check { .. } | Problem::InterfaceDown(_))).count()
        };
        let own = surveys.iter().find(|(node, _)| node == holder).map_or(0, |(_, survey)| faults(survey));
        let preferred = preferred.filter(|node| *node != holder && wanted.request.prefer_delay.is_none());
        let better = surveys
            .iter()
            .find(|(node, survey)| faults(survey) < own || faults(survey) == 0 && preferred == Some(node));
        if let Some((node, _)) = better {
            let report = PlanReport::WouldMove { id: id.into(), holder: holder.clone(), node: node.clone() };
            return env.settle(Reports(vec![Report::forceable(report)]));
        }

        self.notes.push(format!("{id} stays on {holder}, where keepalived has it."));
        self.holders.push(Holder {
            id: id.into(),
            node: holder.clone(),
            addresses,
            postponed_checks: Vec::new(),
        });
        Ok(())
    }

    /// A check that fails somewhere already is not among them, because that node must stay at fault.
    fn postponed_checks(&self, id: &str, wanted: &Wanted<'_>, surveys: &Surveys) -> Vec<usize> {
        if !wanted.request.notify.contains_key(&Role::Stop)
            || self.holders.iter().all(|holder| holder.id != id)
        {
            return Vec::new();
        }
        let required = (0..wanted.checks.len()).filter(|index| wanted.checks[*index].is_required);
        required.filter(|index| failures(surveys, *index).is_empty()).collect()
    }

    /// Names what a new virtual IP would get, but a conversion leaves alone because it restarts nothing.
    fn note_unconverted(&mut self) {
        for vip in vip::all(&self.cib).iter().filter(|vip| self.ids.iter().any(|id| id == vip.id)) {
            for (resource, ip) in vip.addresses() {
                if ip.is_ipv6() && resource.parameter("preferred_lft").is_none() {
                    self.notes.push(format!(
                        "Outgoing connections may still use {ip} as their source. This ends that, and restarts the address: \
                         pcs resource update {} preferred_lft=0", resource.id()));
                }
            }
        }
    }

    fn note_wait_for_all(&mut self) {
        let waits = self.conf.as_ref().is_some_and(|conf| {
            conf.value_in("quorum", "wait_for_all").or(conf.value_in("quorum", "two_node")) == Some("1")
        });
        if waits && !self.has_fencing {
            self.notes.push(WAITS_FOR_ALL.into());
        }
    }

    fn plan_recheck(&mut self, wanted: &Wanted<'_>, surveys: &Surveys) {
        let is_planned = |step: &Step| matches!(step, Step::Recheck { request, .. } if request.checks == wanted.request.checks && request.required == wanted.request.required);
        if self.rechecks.iter().any(is_planned) {
            return;
        }

        let passes = |index: &usize| failure_on_all(surveys, *index).is_none();
        let indexes: Vec<usize> = (0..wanted.checks.len()).filter(passes).collect();
        if !self.handover.is_empty() && !indexes.is_empty() {
            let request = Box::new(wanted.request.clone());
            self.rechecks.push(Step::Recheck { request, indexes, nodes: remote::names(&self.hosts) });
        }
    }

    /// A fault of something that is in use already is the cluster's business, and must not prevent a change.
    fn judge(&self, surveys: &Surveys, wanted: &Wanted<'_>, existing: Option<&VirtualIp<'_>>) -> Reports {
        let is_held = |ip| {
            self.taken_over.iter().any(|(held, _)| *held == ip)
                || existing.is_some_and(|vip| vip.addresses().any(|(_, own)| own == ip))
        };
        let known_checks: Vec<_> =
            existing.iter().flat_map(|vip| &vip.checks).filter_map(TimedCheck::of).collect();
        let is_known = |check: &TimedCheck| {
            known_checks.iter().any(|known| {
                known.check == check.check
                    && known.user == check.user
                    && known.is_required == check.is_required
                    && known.timeout.0 <= check.timeout.0
            })
        };
        let is_on_all = |test: &dyn Fn(&Problem) -> bool| {
            surveys.iter().all(|(_, survey)| survey.problems.iter().any(test))
        };

        let mut issues = Reports::default();
        for (node, survey) in surveys {
            if !survey.has_notify_agent && (!wanted.request.notify.is_empty() || !self.handover.is_empty()) {
                issues.push(Report::new(PlanReport::Outdated { node: node.clone() }));
            }
            for file in &survey.networkd_files {
                issues.push(Report::warning(PlanReport::Networkd { node: node.clone(), file: file.clone() }));
            }
            for problem in &survey.problems {
                let report = PlanReport::OnNode { node: node.clone(), problem: problem.to_string() };
                issues.push(match problem {
                    Problem::Assigned(ip) | Problem::Answered { ip, .. } if is_held(*ip) => continue,
                    Problem::Check { index, .. } => {
                        let Some(check) = wanted.checks.get(*index) else { continue };
                        let is_tolerable = if check.is_required {
                            // Failing on all nodes, it would release an address that works now.
                            failure_on_all(surveys, *index).is_none()
                                || existing.is_none() && self.taken_over.is_empty()
                        } else {
                            self.is_import
                        };
                        if is_tolerable || is_known(check) {
                            Report::warning(report)
                        } else {
                            Report::forceable(report)
                        }
                    }
                    Problem::NoNetwork(_)
                    | Problem::NoInterface(_)
                    | Problem::InterfaceDown(_)
                    | Problem::Gateway(_)
                        if existing.is_some()
                            && !is_on_all(&|other| {
                                std::mem::discriminant(other) == std::mem::discriminant(problem)
                            }) =>
                    {
                        Report::warning(report)
                    }
                    // An ARP proxy answers for free addresses too.
                    Problem::Answered { .. }
                    | Problem::Gateway(_)
                    | Problem::Program(_)
                    | Problem::InterfaceDown(_) => Report::forceable(report),
                    _ => Report::new(report),
                });
            }
        }
        issues
    }

    /// Fills in what the user has not given: from the configured address, which then need not restart, or from the nodes.
    fn place(
        &self,
        given: &Address,
        index: usize,
        surveys: &Surveys,
        existing: Option<&VirtualIp<'_>>,
    ) -> Result<Placed, Error> {
        let found: Vec<_> =
            surveys.iter().filter_map(|(_, survey)| survey.places.get(index)?.as_ref()).collect();
        let is_complete = found.len() == self.nodes.len();
        let configured = existing.and_then(|vip| vip.addresses().find(|(_, ip)| *ip == given.ip));
        let configured = configured.map(|(resource, ip)| Address::of(resource, ip));
        let mut address = given.clone();

        if let Some(configured) = &configured {
            address.prefix = address.prefix.or(configured.prefix);
            // An interface that has been renamed, or a new node with another name for it, ends the common name.
            let is_valid = |name: &String| found.iter().all(|place| place.interface == *name);
            address.interface = address.interface.or(configured.interface.clone().filter(is_valid));
        } else if let Some(first) = found.first() {
            if found.iter().any(|place| place.prefix != first.prefix) {
                return Err(Error::failed(PlanReport::PrefixesDiffer { ip: given.ip.to_string() }));
            }
            address.prefix = Some(first.prefix);
            if is_complete && found.iter().all(|place| place.interface == first.interface) {
                address.interface = Some(first.interface.clone());
            }
        }

        // A node that has lost its own address just now must not end the check for that.
        let is_unmoved = configured.is_some_and(|configured| configured.interface == address.interface);
        let is_listed = |parameter, word: &str| {
            let lists = existing
                .iter()
                .flat_map(|vip| &vip.checks)
                .filter_map(|check| check.resource.parameter(parameter));
            is_unmoved && lists.flat_map(str::split_whitespace).any(|own| own == word)
        };
        Ok(Placed {
            is_configured: found.iter().all(|place| !place.interface_addresses.is_empty())
                || address.interface.as_deref().is_some_and(|name| is_listed("configured", name)),
            is_in_network: found.iter().all(|place| place.own_address.is_some())
                || is_listed("network", &given.ip.to_string()),
            address,
        })
    }

    pub fn finish(mut self) -> Plan {
        self.note_wait_for_all();
        let Changes {
            preparation,
            new_checks,
            role_checks,
            mut main,
            roles,
            postponed,
            postponed_checks,
            obsolete,
            adoption,
        } = self.changes;
        let mut steps = self.first;
        if !preparation.is_empty() {
            steps.extend(preparation.into_iter().map(Step::Edit));
            steps.push(Step::AwaitChecks(new_checks));
        }

        let pin_id = |holder: &Holder| format!("{}{}-takeover", vip::CONSTRAINT_PREFIX, holder.id);
        for holder in &mut self.holders {
            let own = postponed_checks.iter().filter(|(id, _)| *id == holder.id);
            holder.postponed_checks = own.map(|(_, check)| check.clone()).collect();

            let tie = Tie::Pin { resource: holder.id.clone(), node: holder.node.clone() };
            main.push(Edit::Constrain { id: pin_id(holder), tie });
        }

        let is_takeover = !self.handover.is_empty();
        let verification = is_takeover
            .then(|| Step::VerifyHolders { nodes: self.nodes.clone(), holders: self.holders.clone() });
        steps.extend(verification.clone());
        steps.extend(self.handover);
        steps.extend(started(main));
        steps.extend(is_takeover.then(|| Step::AwaitKeepalivedExit(self.nodes.clone())));
        steps.extend(started(roles));
        steps.extend(self.rechecks);
        steps.extend(verification);
        steps.extend(postponed.into_iter().map(Step::Edit));
        steps.extend(self.holders.iter().map(|holder| Step::Edit(Edit::Unconstrain(pin_id(holder)))));

        let moves_only_addresses = fast::moves_only_addresses(&self.cib, self.has_fencing, &obsolete);
        if !obsolete.is_empty() {
            steps.push(Step::Delete(obsolete));
        }
        steps.extend(adoption.into_iter().map(Step::Edit));
        steps.extend(self.last);
        let conf = fast::conf_after(self.conf.as_ref(), &steps);
        self.notes.push(fast::detection_note(&conf, moves_only_addresses));

        for id in role_checks {
            self.notes.push(format!(
                "{id} passes on some nodes only, so it is taken to test for a role, and its failure is reported only on the \
                 holder. If it should pass everywhere: pcs resource meta {id} {}=false", vip::ROLE_CHECK));
        }
        if self.conf.is_none() && self.nodes.len() == 2 {
            self.notes.push(STARTS_ALONE.into());
        }
        if !self.has_fencing {
            self.notes.push(NO_FENCING.into());
        }
        let notes = steps.iter().filter_map(Step::summary).chain(self.notes).collect();
        Plan { ids: self.ids, steps, notes }
    }
}

/// A sentence for each address that is added or removed.
fn address_changes(layout: &Layout<'_>, existing: Option<&VirtualIp<'_>>) -> Vec<String> {
    let id = layout.id;
    let before: Vec<IpAddr> = existing.iter().flat_map(|vip| vip.addresses()).map(|(_, ip)| ip).collect();
    let after = || layout.places.iter().map(|placed| &placed.address);

    let added = after().filter(|address| !before.contains(&address.ip));
    let removed = before.iter().filter(|ip| after().all(|address| address.ip != **ip));
    added
        .map(|address| format!("Add the address {address} ({id})."))
        .chain(removed.map(|ip| format!("Remove the address {ip} ({id}).")))
        .collect()
}

/// The steps that make these edits, and wait for the resources that they start.
fn started(edits: Vec<Edit>) -> Vec<Step> {
    let changed = edits.iter().filter_map(|edit| match edit {
        Edit::Create(primitive) | Edit::Update(primitive) if !primitive.parameters.is_empty() => {
            Some(primitive.id.clone())
        }
        _ => None,
    });
    let verification = (!edits.is_empty()).then(|| Step::AwaitStart(changed.collect()));
    edits.into_iter().map(Step::Edit).chain(verification).collect()
}

/// The checks that name one of the addresses. A required one would keep the address from ever starting again.
fn circular_checks(wanted: &Wanted<'_>) -> Reports {
    let mut issues = Reports::default();
    for timed in &wanted.checks {
        let Some(check) = &timed.check else { continue };
        let text = check.to_string();
        let named: Vec<IpAddr> = match check.host() {
            Some(host) => sys::names::address(host).unwrap_or_default(),
            None => {
                let words = text
                    .split(|character: char| !character.is_ascii_alphanumeric() && !".:".contains(character));
                words
                    .flat_map(|word| word.split(':').chain([word]))
                    .filter_map(|word| word.parse().ok())
                    .collect()
            }
        };

        if let Some(address) = wanted.addresses.iter().find(|address| named.contains(&address.ip)) {
            let report = PlanReport::Circular { check: shown(&text), ip: address.ip.to_string() };
            issues.push(if timed.is_required { Report::forceable(report) } else { Report::warning(report) });
        }
    }
    issues
}

/// The kernel adds a route for the network of an address, and prefers it to the default route.
fn warn_of_wider_networks(env: &mut Env<'_>, planned: &[Placed], surveys: &Surveys) {
    for (node, survey) in surveys {
        for (Placed { address, .. }, place) in planned.iter().zip(&survey.places) {
            let Some(own) = place.as_ref().and_then(|place| place.own_prefix) else { continue };
            if let Some(prefix) = address.prefix.filter(|prefix| *prefix < own) {
                let ip = address.ip.to_string();
                env.warn(PlanReport::WiderNetwork { node: node.clone(), ip, prefix, own });
            }
        }
    }
}

fn failures(surveys: &Surveys, check: usize) -> Vec<&Problem> {
    let problems = surveys.iter().flat_map(|(_, survey)| &survey.problems);
    problems.filter(|problem| matches!(problem, Problem::Check { index, .. } if *index == check)).collect()
}

/// The failure of a check on the first node, if it fails on all of them.
pub(super) fn failure_on_all(surveys: &Surveys, check: usize) -> Option<&Problem> {
    let found = failures(surveys, check);
    found.first().copied().filter(|_| found.len() == surveys.len())
}

fn role_checks(wanted: &Wanted<'_>, surveys: &Surveys) -> Vec<usize> {
    let required = (0..wanted.checks.len()).filter(|index| wanted.checks[*index].is_required);
    required.filter(|index| (1..surveys.len()).contains(&failures(surveys, *index).len())).collect()
}

/// The id for a request, and the virtual IP that has this id or one of the addresses.
fn identify<'a>(cib: &'a Document, wanted: &Wanted<'_>) -> Result<(String, Option<VirtualIp<'a>>), Error> {
    let all = vip::all(cib);
    let mut id = wanted.request.id.as_deref();

    for Address { ip, .. } in &wanted.addresses {
        let owner = all.iter().find(|vip| vip.addresses().any(|(_, own)| own == *ip)).map(|vip| vip.id);
        let Some(holder) = owner.or(manage::with_address(cib, *ip).map(Resource::id)) else { continue };
        if owner.is_none() || id.is_some_and(|id| id != holder) {
            return Err(Error::failed(PlanReport::Taken { ip: ip.to_string(), id: holder.into() }));
        }
        id = owner;
    }

    let named = |id: &str| all.iter().find(|vip| vip.id == id).cloned();
    match id {
        Some(id) if named(id).is_none() && id::exists(cib, id) => Err(common::id_exists(id).into()),
        Some(id) => Ok((id.into(), named(id))),
        None => Ok((id::first_free("vip", |id| id::exists(cib, id) || named(id).is_some()), None)),
    }
}

/// All nodes of the cluster, or of the one to create.
pub(super) fn hosts(env: &mut Env<'_>, nodes: &[String], conf: Option<&Section>) -> Result<Vec<Host>, Error> {
    let Some(conf) = conf else {
        if nodes.is_empty() {
            return Err(Error::failed(PlanReport::NoCluster));
        }
        return host::find_all(env.paths, nodes);
    };

    let members = conf.node_labels();
    let named: Vec<String> = nodes.iter().filter_map(|name| node_named(&members, name).ok()).collect();
    let is_same = nodes.len() == members.len() && members.iter().all(|name| named.contains(name));
    if !nodes.is_empty() && !is_same {
        return Err(Error::failed(PlanReport::OtherNodes { members: members.join(", ") }));
    }
    conf::hosts(env, conf, Nameless::Refused)
}

fn notes(layout: &Layout<'_>) -> Vec<String> {
    let wanted = layout.wanted;
    let id = layout.id;
    let mut notes =
        vec![format!("{id} moves if its node fails, or an interface is down for {}.", layout.hold())];

    for check in &wanted.checks {
        let subject = check.check.as_ref().map_or("the service".into(), |check| shown(&check.to_string()));
        let otherwise = if check.is_required {
            "If no node passes, none holds it"
        } else {
            "It stays if no other node passes"
        };
        notes.push(format!(
            "It moves after {} failures of {subject} in a row, {} apart. {otherwise}.",
            check.fall, check.interval
        ));
    }
    if let Some(gateway) = wanted.gateway.filter(|_| layout.converted.is_none()) {
        notes.push(format!("It moves if {gateway} does not answer for about 8 s, but answers another node."));
    }
    if let Some(unit) = wanted.unit {
        notes.push(format!("The cluster runs {unit} on every node, restarts it if it fails, and stops it on a node in standby."));
    }

    if wanted.request.is_fast {
        notes.push(format!(
            "A node that stalls for {FAST_TOKEN_MS} ms, as during a snapshot or a live migration, counts as failed. This applies \
             to all resources of the cluster, until no address has --fast."
        ));
    }
    notes
}
