//! Works out the steps that add or update virtual IPs: survey the nodes, judge their problems, place the addresses, and
//! order the steps. The import from keepalived and the conversion of the legacy layout call the same stages.

use admin::report::common;
use admin::{Env, Error, ForceFlag, Report, reports};
use base::{Text, text};
use cib_model::id;
use cib_model::resource::Resource;
use cib_model::vip::{self, VirtualIp};
use snapshot::hazards::FAST_TOKEN_MS;
use xml::Document;

use super::edit::Edit;
use super::judge::{self, Predecessor};
use super::layout::{Changes, Layout};
use super::manage::{self, ManageReport, node_named};
use super::request::{Address, Wanted};
use super::site::{Site, SiteReport};
use super::survey::{self, Question, Surveys, failures};
use super::{QuorumRule, Request, Step, fast, members, new_cluster, notes, place, quorum, repair};

reports! {
    pub enum PlanReport {
        Removes { nodes: String } = Other("This removes {nodes} from the cluster"),
        Unnamed { nodes: String } = Other(
            "The named hosts are already in a cluster with {nodes}, which --nodes lacks. Complete the list, or confirm the removal \
             with --remove-node {nodes}"
        ),
        FastWithFencing = Other("The fast timeouts would get a node fenced for a stall of {} ms, so they are only for clusters without fencing", FAST_TOKEN_MS),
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
    pub notes: Vec<Text>,
    /// The members that the steps remove although [`Request::removed_nodes`] lacks them. The plan cannot be applied before
    /// [`Plan::confirm_removal`].
    pub unconfirmed: Vec<String>,
    /// The named members that stay outside the cluster, because they do not answer.
    pub absent: Vec<String>,
    /// Each new check with each node on which it has failed when it was tried.
    pub failing_checks: Vec<(String, String)>,
}

impl Plan {
    /// Asks the user about [`Plan::unconfirmed`], and returns the answer. No option answers in advance, because the list of
    /// nodes in a script may be outdated.
    ///
    /// # Errors
    /// If there is no user to ask.
    pub fn confirm_removal(&mut self, env: &mut Env<'_>) -> Result<bool, Error> {
        let question = Report::warning(PlanReport::Removes { nodes: self.unconfirmed.join(" and ") });
        match env.reporter.confirm(&question) {
            Some(true) => self.unconfirmed.clear(),
            Some(false) => return Ok(false),
            None => self.require_confirmed()?,
        }
        Ok(true)
    }

    /// # Errors
    /// If it removes a member without the user's confirmation.
    pub fn require_confirmed(&self) -> Result<(), Error> {
        if self.unconfirmed.is_empty() {
            return Ok(());
        }
        Err(Error::failed(PlanReport::Unnamed { nodes: self.unconfirmed.join(",") }))
    }

    /// # Errors
    /// If there are no steps only because the nodes that are outside the cluster do not answer.
    pub fn require_steps_or_all_nodes(&self) -> Result<(), Error> {
        if !self.steps.is_empty() || self.absent.is_empty() {
            return Ok(());
        }
        let silent = |node: &String| Report::new(SiteReport::Silent { node: node.clone() });
        Err(Error::Invalid(self.absent.iter().map(silent).collect()))
    }

    /// Whether this host is a member of the cluster afterwards.
    pub fn keeps_this_host(&self) -> bool {
        !matches!(self.steps.last(), Some(Step::ChangeNodes(change)) if change.removes_this_host())
    }
}

/// Inspects the nodes and works out what to do. Nothing is changed.
///
/// # Errors
/// If the request is invalid, a node does not answer or cannot serve the address, or the configuration contradicts it.
pub fn plan(env: &mut Env<'_>, request: &Request) -> Result<Plan, Error> {
    let wanted = request.wanted()?;
    super::file::require_not_followed(env)?;
    let site = Site::declared(env, &wanted)?;
    site.require_name(request.cluster_name.as_deref())?;

    let mut planner = Planner::new(site);
    env.settle(judge::circular_checks(&wanted))?;

    let candidate = planner.survey(env, wanted)?;
    env.settle(judge::problems(&candidate, &Predecessor::default()))?;
    planner.change_nodes(env, &candidate)?;
    planner.place(env, &candidate, Variant::default())?;
    planner.enable_parts(&candidate.id)?;
    planner.predict_retirement(env)?;
    Ok(planner.finish(Insertions::default()))
}

/// A requested virtual IP, with what the nodes have answered about it.
pub(super) struct Candidate<'a> {
    pub wanted: Wanted<'a>,
    pub id: String,
    pub preferred: Vec<String>,
    pub surveys: Surveys,
    /// The CIB without the edits for this request.
    before: Document,
}

impl<'a> Candidate<'a> {
    /// One that is only to be judged.
    pub fn new(wanted: Wanted<'a>, id: &str, surveys: Surveys, cib: &Document) -> Candidate<'a> {
        Candidate { wanted, id: id.into(), preferred: Vec::new(), surveys, before: cib.clone() }
    }

    /// The configured virtual IP that the request replaces.
    pub fn existing(&self) -> Option<VirtualIp<'_>> {
        vip::all(&self.before).into_iter().find(|vip| vip.id == self.id)
    }
}

/// How a layout differs from that of a new virtual IP.
#[derive(Debug, Default)]
pub(super) struct Variant {
    /// The existing resources keep their parameters.
    pub is_conversion: bool,
    /// See [`Layout::postponed_checks`].
    pub postponed_checks: Vec<usize>,
    /// Each required check is taken to test for a role. A host that starts alone cannot compare its results with others.
    pub requires_roles: bool,
}

/// A caller's own steps, by their place in the plan.
#[derive(Debug, Default)]
pub(super) struct Insertions {
    pub before_addresses: Vec<Step>,
    /// These are saved in one change with the addresses.
    pub with_addresses: Vec<Edit>,
    pub after_addresses: Vec<Step>,
    pub after_roles: Vec<Step>,
    pub cleanup: Option<Step>,
}

/// Collects the changes for one or more virtual IPs.
pub(super) struct Planner {
    /// Its CIB and its steps include what is planned so far.
    pub site: Site,
    pub changes: Changes,
    pub ids: Vec<String>,
    pub notes: Vec<Text>,
    /// Whether a virtual IP is created or converted. An update does not repeat what applies to the whole cluster.
    has_new: bool,
    last: Vec<Step>,
    /// The removal of running nodes, which follows all other steps.
    retirement: Option<Step>,
    unconfirmed: Vec<String>,
    /// See [`Plan::failing_checks`].
    failing_checks: Vec<(String, String)>,
}

impl Planner {
    pub fn new(site: Site) -> Planner {
        Planner {
            site,
            changes: Changes::default(),
            ids: Vec::new(),
            notes: Vec::new(),
            has_new: false,
            last: Vec::new(),
            retirement: None,
            unconfirmed: Vec::new(),
            failing_checks: Vec::new(),
        }
    }

    /// Has each node that is online inspect its network and try the checks.
    pub fn survey<'a>(&self, env: &mut Env<'_>, wanted: Wanted<'a>) -> Result<Candidate<'a>, Error> {
        self.candidate(wanted, |request| {
            survey::ask(env, &self.site.hosts, &Question::Survey(Box::new(request.clone())))
        })
    }

    /// Gets the surveys once the request is known to fit the cluster.
    pub fn candidate<'a>(
        &self,
        wanted: Wanted<'a>,
        surveys: impl FnOnce(&Request) -> Result<Surveys, Error>,
    ) -> Result<Candidate<'a>, Error> {
        let request = wanted.request;
        if request.is_fast && self.site.has_fencing {
            return Err(Error::failed(PlanReport::FastWithFencing));
        }
        let preferred = request
            .preferred()
            .iter()
            .map(|name| node_named(&self.site.nodes, name))
            .collect::<Result<_, _>>()?;
        let id = identify(&self.site.cib, &wanted)?;

        let surveys = surveys(request)?;
        Ok(Candidate { wanted, id, preferred, surveys, before: self.site.cib.clone() })
    }

    /// Plans to give a running cluster the named nodes.
    fn change_nodes(&mut self, env: &mut Env<'_>, candidate: &Candidate<'_>) -> Result<(), Error> {
        let Some(roster) = &self.site.roster else { return Ok(()) };
        let changes = members::plan(env, roster, candidate)?;
        self.unconfirmed = roster.unconfirmed(&candidate.wanted.request.removed_nodes);

        let step = |change| Step::ChangeNodes(Box::new(change));
        self.site.steps.extend(changes.first.into_iter().map(step));
        self.retirement = changes.last.map(step);
        Ok(())
    }

    /// Says what the removal of running nodes does to the services. That step repeats the prediction when it is due.
    fn predict_retirement(&mut self, env: &mut Env<'_>) -> Result<(), Error> {
        let Some(Step::ChangeNodes(removal)) = &self.retirement else { return Ok(()) };

        // The simulation knows neither the attributes of a node that has yet to join nor the results of other checks.
        let is_entrance =
            |step: &Step| matches!(step, Step::ChangeNodes(change) if change.brings_node_online());
        let changes_checks = !self.changes.new_checks.is_empty() || !self.changes.obsolete.is_empty();
        if changes_checks || self.site.steps.iter().any(is_entrance) {
            let note = text!(
                "Where the resources can run is known only after the other steps. If a service would then be left without a \
                 node, the removal is refused, unless it is forced.",
                "Solo tras los demás pasos se sabe dónde pueden ejecutarse los recursos. Si entonces un servicio se quedara \
                 sin nodo, se rechaza quitar el nodo, salvo que se fuerce."
            );
            self.notes.insert(0, note);
        } else {
            self.notes.splice(0..0, removal.effects(env, &self.site.cib)?);
        }
        Ok(())
    }

    fn enable_parts(&mut self, id: &str) -> Result<(), Error> {
        for (part, edit) in repair::enable_parts(&mut self.site.cib, id)? {
            self.notes.push(text!(
                "Enable {part}, which is disabled.",
                "Habilitar {part}, que está deshabilitado."
            ));
            self.changes.main.push(edit);
        }
        Ok(())
    }

    /// Plans the resources and constraints of a virtual IP, and the cluster for it if there is none.
    pub fn place(
        &mut self,
        env: &mut Env<'_>,
        candidate: &Candidate<'_>,
        variant: Variant,
    ) -> Result<(), Error> {
        let Candidate { wanted, surveys, before, .. } = candidate;
        let existing = candidate.existing();
        if self.site.conf.is_none() && self.site.steps.is_empty() {
            let name = wanted.request.cluster_name.as_deref();
            let setup = new_cluster::step(env, name, &self.site.hosts, surveys)?;
            self.site.steps = vec![setup, Step::DisableFencing];
        }

        let layout = Layout {
            id: &candidate.id,
            wanted,
            places: place::addresses(candidate)?,
            preferred: candidate.preferred.clone(),
            saved_token: self.plan_timeouts(candidate),
            has_fencing: self.site.has_fencing,
            quorum: QuorumRule::choose(wanted.request, existing.as_ref(), self.site.has_fencing)?,
            is_unit_running: surveys.iter().any(|(_, survey)| survey.is_unit_active),
            role_checks: role_checks(wanted, surveys, variant.requires_roles),
            postponed_checks: variant.postponed_checks,
            converted: existing.as_ref().filter(|_| variant.is_conversion),
        };
        judge::warn_of_wider_networks(env, &layout.places, surveys);
        layout.build(&mut self.site.cib, &mut self.changes)?;
        self.plan_check_results(env, candidate, layout.is_unit_running);
        self.notes.extend(notes::of_virtual_ip(&layout, existing.as_ref()));
        let is_new = existing.as_ref().is_none_or(|vip| vip.is_legacy);
        if is_new || existing.as_ref().map(QuorumRule::stored_for) != Some(layout.quorum) {
            self.notes.extend(quorum::notes(&layout, &self.site));
        }
        self.has_new |= is_new;

        let dropped = existing.as_ref().and_then(VirtualIp::unit).filter(|unit| wanted.unit != Some(*unit));
        if let Some(service) = dropped.and_then(|unit| cib_model::vip::with_unit(before, unit)) {
            env.warn(ManageReport::ServiceKept { id: service.id().into() });
        }
        self.ids.push(candidate.id.clone());
        Ok(())
    }

    /// Begins or ends the timeouts of `--fast`. Returns the value for [`Layout::saved_token`].
    fn plan_timeouts(&mut self, candidate: &Candidate<'_>) -> String {
        let conf = self.site.conf.as_ref();
        if candidate.wanted.request.is_fast {
            self.last.extend(fast::begin(conf));
            return fast::to_save(&candidate.before, conf);
        }

        if let Some(existing) = candidate.existing() {
            self.site.steps.extend(fast::end(&candidate.before, conf, &existing));
        }
        String::new()
    }

    /// The survey has judged all checks except those of a service that the cluster has yet to start.
    fn plan_check_results(&mut self, env: &Env<'_>, candidate: &Candidate<'_>, is_unit_running: bool) {
        let Candidate { wanted, surveys, before, .. } = candidate;
        let starts_service = surveys.iter().any(|(_, survey)| !survey.is_unit_active)
            && wanted.unit.is_some_and(|unit| cib_model::vip::with_unit(before, unit).is_none());
        for (_, must_pass) in &mut self.changes.new_checks {
            *must_pass &= starts_service && !env.force.has(ForceFlag::Force);
        }

        for (index, id) in std::mem::take(&mut self.changes.requested_checks) {
            let failing = surveys.iter().filter(|(_, survey)| !starts_service && survey.fails(index));
            self.failing_checks.extend(failing.map(|(node, _)| (id.clone(), node.clone())));
        }

        // A service that runs on some nodes starts on the others only when it is adopted, so its checks fail there until then.
        if starts_service && is_unit_running {
            self.last.push(Step::AwaitChecks(self.changes.new_checks.clone()));
            for (_, must_pass) in &mut self.changes.new_checks {
                *must_pass = false;
            }
        }
    }

    /// Puts the steps in their order.
    pub fn finish(mut self, own: Insertions) -> Plan {
        let Changes { preparation, new_checks, role_checks, mut main, roles, obsolete, adoption, .. } =
            self.changes;
        let mut steps = std::mem::take(&mut self.site.steps);
        if !preparation.is_empty() {
            steps.extend(preparation.into_iter().map(Step::Edit));
            steps.push(Step::AwaitChecks(new_checks));
        }

        main.extend(own.with_addresses);
        steps.extend(own.before_addresses);
        steps.extend(started(main));
        steps.extend(own.after_addresses);
        steps.extend(started(roles));
        steps.extend(own.after_roles);

        let moves_only_addresses =
            fast::moves_only_addresses(&self.site.cib, self.site.has_fencing, &obsolete);
        if !obsolete.is_empty() {
            steps.push(Step::Delete(obsolete));
        }
        steps.extend(adoption.into_iter().map(Step::Edit));
        steps.extend(own.cleanup);
        steps.extend(self.last);
        steps.extend(self.retirement);

        let conf = fast::conf_after(self.site.conf.as_ref(), &steps);
        if self.has_new || steps.iter().any(|step| matches!(step, Step::SetTotem { .. })) {
            self.notes.push(fast::detection_note(&conf, moves_only_addresses));
        }
        self.notes.extend(role_checks.iter().map(|id| notes::of_role_check(id)));
        if self.has_new && !self.site.has_fencing {
            self.notes.push(notes::no_fencing());
        }
        let notes = steps.iter().filter_map(Step::summary).chain(self.notes).collect();
        let absent = self.site.roster.iter().flat_map(members::Roster::absent).collect();
        Plan {
            ids: self.ids,
            steps,
            notes,
            unconfirmed: self.unconfirmed,
            absent,
            failing_checks: self.failing_checks,
        }
    }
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

fn role_checks(wanted: &Wanted<'_>, surveys: &Surveys, takes_all: bool) -> Vec<usize> {
    let required = (0..wanted.checks.len()).filter(|index| wanted.checks[*index].is_required);
    required
        .filter(|index| takes_all || (1..surveys.len()).contains(&failures(surveys, *index).len()))
        .collect()
}

/// The id for a request: that of the virtual IP which has one of its addresses, the given one, or a free one.
fn identify(cib: &Document, wanted: &Wanted<'_>) -> Result<String, Error> {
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

    let is_vip = |id: &str| all.iter().any(|vip| vip.id == id);
    match id {
        Some(id) if !is_vip(id) && id::exists(cib, id) => Err(common::id_exists(id).into()),
        Some(id) => Ok(id.into()),
        None => Ok(id::first_free("vip", |id| id::exists(cib, id) || is_vip(id))),
    }
}
