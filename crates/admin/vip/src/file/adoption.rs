//! Tests a definition on the hosts, and brings the CIB in line with it.

use std::collections::BTreeSet;
use std::net::IpAddr;

use admin::notification::{self, Target};
use admin::procedure::without;
use admin::resource::{self, Delete, State};
use admin::store::MemoryStore;
use admin::{Env, Error, Force, ForceFlag, Paths, Report, Reports, Severity, property, reports};
use cib_model::vip::{self, file};
use corosync_conf::Section;
use serde::{Deserialize, Serialize};
use xml::Document;

use super::Definition;
use super::parse::ips;
use crate::apply::{is_detail, run_all};
use crate::judge::{self, Predecessor};
use crate::ownership::{exclusive_parts, rename};
use crate::plan::{Insertions, Planner, Variant};
use crate::request::Wanted;
use crate::site::Site;
use crate::survey::{Problem, Survey, SurveyReport, Surveys};
use crate::{Detail, QuorumRule, Request, Step, fast, manage};

reports! {
    enum AdoptionReport {
        Unserved { id: String, problem: String } = Other("No node could serve {id}, which is in service: {problem}"),
    }
}

/// What a host has found for each virtual IP of a definition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inspection(Vec<Survey>);

/// Each with the name of its node.
type Inspections = [(String, Inspection)];

fn surveys_for(index: usize, inspections: &Inspections) -> Surveys {
    inspections.iter().filter_map(|(node, found)| Some((node.clone(), found.0.get(index)?.clone()))).collect()
}

fn configured_addresses(cib: &Document) -> Vec<IpAddr> {
    vip::all(cib).iter().flat_map(|vip| vip.addresses().map(|(_, ip)| ip)).collect()
}

fn id_of(request: &Request) -> &str {
    request.id.as_deref().unwrap_or_default()
}

/// Runs an operation on a copy of the CIB, and returns that.
fn on_copy(
    paths: &Paths,
    cib: &Document,
    operation: impl FnOnce(&mut Env<'_>) -> Result<(), Error>,
) -> Result<Document, Error> {
    let (mut store, mut reports) = (MemoryStore(cib.clone()), Vec::<Report>::new());
    match operation(&mut Env::new(paths, &mut store, &mut reports)) {
        Ok(()) => Ok(store.0),
        Err(error) => Err(Error::Invalid(
            reports.into_iter().chain(error.into_reports()).filter(Report::is_error).collect(),
        )),
    }
}

/// A fault of every node that keeps it from holding the addresses.
fn common_obstacle<'a>(wanted: &Wanted<'_>, surveys: &'a Surveys) -> Option<&'a Problem> {
    let is_obstacle = |problem: &&Problem| match problem {
        Problem::Check { index, .. } => wanted.checks.get(*index).is_some_and(|check| check.is_required),
        Problem::NoNetwork(_)
        | Problem::Reserved(_)
        | Problem::NoInterface(_)
        | Problem::InterfaceDown(_) => true,
        _ => false,
    };
    let found: Option<Vec<_>> =
        surveys.iter().map(|(_, survey)| survey.problems.iter().find(is_obstacle)).collect();
    found?.first().copied()
}

impl Definition {
    fn wanted(&self) -> Result<Vec<Wanted<'_>>, Error> {
        self.virtual_ips.iter().map(Request::wanted).collect()
    }

    /// Inspects this host's network, and runs the checks.
    ///
    /// # Errors
    /// If the definition is invalid.
    pub fn inspect(&self, paths: &Paths) -> Result<Inspection, Error> {
        Ok(Inspection(self.wanted()?.iter().map(|wanted| Survey::of_this_host(paths, wanted)).collect()))
    }

    /// The tests that need neither a host nor a cluster.
    ///
    /// # Errors
    /// If no cluster could adopt the definition.
    pub fn test(&self, env: &mut Env<'_>) -> Result<(), Error> {
        for wanted in self.wanted()? {
            env.settle(judge::circular_checks(&wanted))?;
        }

        let blank = Inspection(vec![Survey::default(); self.virtual_ips.len()]);
        self.applied_to(env.paths, &new_cib(env.paths)?, &[(String::new(), blank)]).map(drop)
    }

    /// Runs the tests of `relevo vip add` on this host, for the virtual IPs that differ from the `earlier` definition.
    /// `has_all_nodes`: no listed node is out of contact, and so none can be the host that answers for an address.
    ///
    /// # Errors
    /// If a test fails that `env` does not force.
    pub fn test_host(
        &self,
        env: &mut Env<'_>,
        cib: &Document,
        node: &str,
        earlier: &Definition,
        has_all_nodes: bool,
    ) -> Result<(), Error> {
        self.test(env)?;

        let mut issues = Reports::default();
        let held = configured_addresses(cib);
        for request in self.virtual_ips.iter().filter(|request| !earlier.virtual_ips.contains(request)) {
            let wanted = request.wanted()?;
            let mut survey = Survey::of_this_host(env.paths, &wanted);
            let place = format!("[vip.{}] on {node}", id_of(request));

            // One host cannot judge these. The cluster does, with the results of all.
            let is_for_cluster = |problem: &mut Problem| match problem {
                Problem::Check { index, .. } => {
                    wanted.checks.get(*index).is_some_and(|check| check.is_required)
                }
                Problem::Answered { ip, .. } => !has_all_nodes && !held.contains(ip),
                _ => false,
            };
            for problem in survey.problems.extract_if(.., is_for_cluster) {
                issues.push(Report::warning(SurveyReport::OnNode {
                    node: place.clone(),
                    problem: problem.to_string(),
                }));
            }

            let candidate = crate::plan::Candidate::new(wanted, id_of(request), vec![(place, survey)], cib);
            issues.0.extend(
                judge::problems(&candidate, &Predecessor { held: held.clone(), ..Predecessor::default() }).0,
            );
        }

        // A host that is being repaired or renumbered must still be able to load the file.
        for issue in issues.0.iter_mut().filter(|issue| issue.severity == Severity::Error) {
            issue.forceable = true;
        }
        env.settle(issues)
    }

    /// The CIB with which this host serves if it finds no peer. `stored` is the one from its last run.
    ///
    /// # Errors
    /// If the stored configuration contradicts the definition.
    pub fn first_cib(&self, paths: &Paths, stored: Option<&Document>) -> Result<Document, Error> {
        let places = Inspection(self.wanted()?.iter().map(Survey::of_places).collect());
        let cib = stored.cloned().map_or_else(|| new_cib(paths), Ok)?;
        self.applied_to(paths, &cib, &[(String::new(), places)])
    }

    /// Whether a command has changed or deleted something that this definition had put into the CIB.
    ///
    /// # Errors
    /// If the configuration now contradicts the definition.
    pub fn differs_from(&self, paths: &Paths, cib: &Document) -> Result<bool, Error> {
        Ok(self.first_cib(paths, Some(cib))?.to_text() != cib.to_text())
    }

    fn applied_to(
        &self,
        paths: &Paths,
        cib: &Document,
        inspections: &Inspections,
    ) -> Result<Document, Error> {
        on_copy(paths, cib, |env| self.apply(env, inspections))
    }

    /// Puts the definition in force in the running cluster.
    ///
    /// # Errors
    /// If that would end the service of a virtual IP that the definition has, take another host's address, or contradict the
    /// configuration; nothing is changed then. Also if a step fails.
    pub fn adopt(&self, env: &mut Env<'_>, inspections: &Inspections) -> Result<(), Error> {
        let cib = env.load()?;
        manage::require_no_maintenance(&cib)?;
        env.settle(self.obstacles(&cib, inspections)?)?;
        self.applied_to(env.paths, &cib, inspections)?;

        self.apply(env, inspections)
    }

    fn obstacles(&self, cib: &Document, inspections: &Inspections) -> Result<Reports, Error> {
        let state = State::of(cib);
        let all = vip::all(cib);
        let held = configured_addresses(cib);
        let mut served = Vec::new();
        for vip in &all {
            let working = vip.addresses().filter(|(one, _)| !state.working(one.id()).is_empty());
            served.extend(working.map(|(_, ip)| (vip.id, ip)));
        }

        let mut issues = Reports::default();
        for (index, wanted) in self.wanted()?.iter().enumerate() {
            let surveys = surveys_for(index, inspections);
            for (node, survey) in &surveys {
                let is_taken = |problem: &&Problem| matches!(problem, Problem::Assigned(ip) | Problem::Answered { ip, .. } if !held.contains(ip));
                for problem in survey.problems.iter().filter(is_taken) {
                    issues.push(Report::new(SurveyReport::OnNode {
                        node: node.clone(),
                        problem: problem.to_string(),
                    }));
                }
            }

            // A table whose address is mistyped has only its id in common with the one in service.
            let id = id_of(wanted.request);
            let has = |ip: &IpAddr| wanted.addresses.iter().any(|address| address.ip == *ip);
            let is_served = served.iter().any(|(of, ip)| *of == id || has(ip));
            if let Some(problem) = common_obstacle(wanted, &surveys).filter(|_| is_served) {
                issues.push(Report::new(AdoptionReport::Unserved {
                    id: id.into(),
                    problem: problem.to_string(),
                }));
            }
        }
        Ok(issues)
    }

    fn ids(&self) -> BTreeSet<&str> {
        self.virtual_ips
            .iter()
            .map(id_of)
            .chain(self.targets.iter().map(|target| target.id.as_str()))
            .collect()
    }

    /// The digest is recorded last, so that another node completes an interrupted adoption.
    fn apply(&self, env: &mut Env<'_>, inspections: &Inspections) -> Result<(), Error> {
        let before = env.load()?;
        let governed = file::governed(&before);
        env.change(|_, cib| {
            self.follow_renamed_tables(cib, &governed);
            file::set_governed(cib, governed.union(&self.ids()).copied());
            Ok(())
        })?;

        self.release_addresses(env, &governed)?;
        self.place(env, inspections)?;

        env.change(|env, cib| {
            *cib = on_copy(env.paths, cib, |env| self.set_targets(env, &governed))?;
            file::set_governed(cib, self.ids());
            file::set_in_force(cib, &self.digest());
            Ok(())
        })
    }

    /// A new table that has an address of one that is gone continues that virtual IP, so that the address is not interrupted.
    fn follow_renamed_tables(&self, cib: &mut Document, governed: &BTreeSet<&str>) {
        let ids = self.ids();
        for request in &self.virtual_ips {
            let all = vip::all(cib);
            if all.iter().any(|vip| vip.id == id_of(request)) {
                continue;
            }

            let wanted = ips(request);
            let mut gone = all.iter().filter(|vip| governed.contains(vip.id) && !ids.contains(vip.id));
            let earlier = gone.find(|vip| vip.addresses().any(|(_, ip)| wanted.contains(&ip)));
            if let Some(earlier) = earlier.map(|vip| vip.id.to_string()) {
                rename(cib, &earlier, id_of(request));
            }
        }
    }

    /// Removes the virtual IPs that only an earlier file had, and the addresses that pass to another table.
    fn release_addresses(&self, env: &mut Env<'_>, governed: &BTreeSet<&str>) -> Result<(), Error> {
        for &id in governed {
            let own = self.virtual_ips.iter().find(|request| id_of(request) == id);
            let others = self.virtual_ips.iter().filter(|request| id_of(request) != id);
            let leaving = Vec::from_iter(others.flat_map(ips));

            loop {
                let cib = env.load()?;
                let Some(vip) = vip::all(&cib).into_iter().find(|vip| vip.id == id) else { break };
                let (gone, kept): (Vec<_>, Vec<_>) =
                    vip.addresses().map(|(_, ip)| ip).partition(|ip| leaving.contains(ip));

                if own.is_none() || kept.is_empty() {
                    let ids = exclusive_parts(&cib, id).iter().map(|part| part.id().into()).collect();
                    without(env, is_detail, |env| {
                        resource::delete(env, &Delete { ids, ..Delete::default() })
                    })?;
                    break;
                }
                let Some(ip) = gone.first() else { break };
                manage::remove_address(env, &cib, &vip, *ip)?;
            }
        }
        Ok(())
    }

    fn place(&self, env: &mut Env<'_>, inspections: &Inspections) -> Result<(), Error> {
        let cib = env.load()?;
        let has_fencing = property::in_effect(&cib).is_on("fencing-enabled");
        let mut planner = Planner::new(Site {
            conf: Some(Section::default()),
            cib,
            nodes: self.nodes.iter().map(|node| node.name.clone()).collect(),
            hosts: Vec::new(),
            has_fencing,
            steps: Vec::new(),
            roster: None,
        });

        // The file is complete, so a rule that it omits is the default. A check that fails is the cluster's business.
        let default_rule = (!has_fencing).then_some(QuorumRule::AnyNode);
        let force = std::mem::replace(&mut env.force, Force::flags([ForceFlag::Force]));
        let planned = self.virtual_ips.iter().enumerate().try_for_each(|(index, request)| {
            let request = Request { quorum: request.quorum.or(default_rule), ..request.clone() };
            let candidate = planner.candidate(request.wanted()?, |_| Ok(surveys_for(index, inspections)))?;
            planner.place(env, &candidate, Variant { requires_roles: true, ..Variant::default() })
        });
        env.force = force;
        planned?;

        let mut plan = planner.finish(Insertions::default());
        // Each host derives the timeouts with its corosync.conf.
        plan.steps.retain(|step| !matches!(step, Step::SetTotem { .. }));
        if env.store.is_live() {
            return crate::apply(env, &plan, Detail::Brief);
        }

        plan.steps.retain(|step| matches!(step, Step::Edit(_) | Step::Delete(_)));
        run_all(env, &plan.steps, Detail::Brief, &mut Vec::new())
    }

    fn set_targets(&self, env: &mut Env<'_>, governed: &BTreeSet<&str>) -> Result<(), Error> {
        let is_same = |one: &Target, other: &Target| {
            (&one.id, &one.channel, &one.options) == (&other.id, &other.channel, &other.options)
        };
        let configured = Target::all(&env.load()?);

        for old in &configured {
            let is_named =
                governed.contains(old.id.as_str()) || self.targets.iter().any(|new| new.id == old.id);
            if is_named && !self.targets.iter().any(|new| is_same(old, new)) {
                notification::remove(env, &old.id)?;
            }
        }
        for new in self.targets.iter().filter(|new| !configured.iter().any(|old| is_same(old, new))) {
            notification::add(env, Some(&new.id), &new.channel, &new.options)?;
        }
        Ok(())
    }
}

/// The CIB of a cluster that `relevo vip add` has just created.
fn new_cib(paths: &Paths) -> Result<Document, Error> {
    on_copy(paths, &cib::empty_cib(), |env| property::set(env, &fast::new_properties()))
}
