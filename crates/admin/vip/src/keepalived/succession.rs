//! The plan of an import: that of its virtual IPs, with the steps that take them over from the running keepalived.

use std::net::IpAddr;

use admin::{Env, Error, Report, Reports, remote, reports};
use cib_model::vip;

use super::Holder;
use crate::edit::{Edit, Tie};
use crate::judge::{self, Predecessor};
use crate::plan::{Candidate, Insertions, Planner, Variant};
use crate::site::Site;
use crate::survey::{Problem, Survey, failure_on_all, failures};
use crate::{Plan, Request, Role, Step};

reports! {
    pub(super) enum SuccessionReport {
        NotMember { node: String } = Other("{node} is not in the running cluster, so it could not take over from keepalived. Start it with 'pcs cluster start {node}'"),
        WouldMove { id: String, holder: String, node: String } = Other(
            "keepalived holds {id} on {holder}, but the cluster would move it to {node}, which has a higher priority or passes more \
             checks. Let keepalived move it first"
        ),
    }
}

pub(super) struct Succession {
    planner: Planner,
    /// The addresses that keepalived holds, each with its node.
    held: Vec<(IpAddr, String)>,
    /// The steps that stop keepalived, just before the addresses start.
    stops: Vec<Step>,
    holders: Vec<Holder>,
    rechecks: Vec<Step>,
}

impl Succession {
    pub fn new(site: Site, held: Vec<(IpAddr, String)>, stops: Vec<Step>) -> Result<Succession, Error> {
        if let Some(node) = site.nodes.iter().find(|node| site.hosts.iter().all(|host| host.name != **node)) {
            return Err(Error::failed(SuccessionReport::NotMember { node: node.clone() }));
        }
        Ok(Succession { planner: Planner::new(site), held, stops, holders: Vec::new(), rechecks: Vec::new() })
    }

    pub fn add(&mut self, env: &mut Env<'_>, request: &Request) -> Result<(), Error> {
        let wanted = request.wanted()?;
        env.settle(judge::circular_checks(&wanted))?;

        let candidate = self.planner.survey(env, wanted)?;
        let keepalived = Predecessor {
            held: self.held.iter().map(|(ip, _)| *ip).collect(),
            is_running: !self.stops.is_empty(),
            has_checks: true,
        };
        env.settle(judge::problems(&candidate, &keepalived))?;

        self.plan_recheck(&candidate);
        if candidate.existing().is_none() {
            self.keep_holder(env, &candidate)?;
        }
        let variant = Variant { postponed_checks: self.postponed_checks(&candidate), ..Variant::default() };
        self.planner.place(env, &candidate, variant)
    }

    /// Plans to start a virtual IP where keepalived has it, or refuses if it would not stay there.
    fn keep_holder(&mut self, env: &mut Env<'_>, candidate: &Candidate<'_>) -> Result<(), Error> {
        let Candidate { id, wanted, preferred, surveys, .. } = candidate;
        let addresses: Vec<IpAddr> = wanted.addresses.iter().map(|address| address.ip).collect();
        let Some((_, holder)) = self.held.iter().find(|(ip, _)| addresses.contains(ip)) else {
            return Ok(());
        };

        let faults = |survey: &Survey| {
            let all = survey.problems.iter();
            all.filter(|problem| matches!(problem, Problem::Check { .. } | Problem::InterfaceDown(_))).count()
        };
        let own = surveys.iter().find(|(node, _)| node == holder).map_or(0, |(_, survey)| faults(survey));
        let preferred =
            preferred.first().filter(|node| *node != holder && wanted.request.prefer_delay.is_none());
        let better = surveys
            .iter()
            .find(|(node, survey)| faults(survey) < own || faults(survey) == 0 && preferred == Some(node));
        if let Some((node, _)) = better {
            let report =
                SuccessionReport::WouldMove { id: id.into(), holder: holder.clone(), node: node.clone() };
            return env.settle(Reports(vec![Report::forceable(report)]));
        }

        self.planner.notes.push(base::text!(
            "{id} stays on {holder}, where keepalived has it.",
            "{id} se queda en {holder}, donde la tiene keepalived."
        ));
        self.holders.push(Holder {
            id: id.into(),
            node: holder.clone(),
            addresses,
            postponed_checks: Vec::new(),
        });
        Ok(())
    }

    /// A check that fails somewhere already is not among them, because that node must stay at fault.
    fn postponed_checks(&self, candidate: &Candidate<'_>) -> Vec<usize> {
        let Candidate { id, wanted, surveys, .. } = candidate;
        if !wanted.request.notify.contains_key(&Role::Stop)
            || self.holders.iter().all(|holder| holder.id != *id)
        {
            return Vec::new();
        }
        let required = (0..wanted.checks.len()).filter(|index| wanted.checks[*index].is_required);
        required.filter(|index| failures(surveys, *index).is_empty()).collect()
    }

    fn plan_recheck(&mut self, candidate: &Candidate<'_>) {
        let Candidate { wanted, surveys, .. } = candidate;
        let is_planned = |step: &Step| {
            matches!(step, Step::Recheck { request, .. }
                if request.checks == wanted.request.checks && request.required == wanted.request.required)
        };
        if self.rechecks.iter().any(is_planned) {
            return;
        }

        let passes = |index: &usize| failure_on_all(surveys, *index).is_none();
        let indexes: Vec<usize> = (0..wanted.checks.len()).filter(passes).collect();
        if !self.stops.is_empty() && !indexes.is_empty() {
            let request = Box::new(wanted.request.clone());
            self.rechecks.push(Step::Recheck {
                request,
                indexes,
                nodes: remote::names(&self.planner.site.hosts),
            });
        }
    }

    /// `cleanup` runs after the addresses have started.
    pub fn finish(mut self, cleanup: Option<Step>) -> Plan {
        let mut own = Insertions { cleanup, ..Insertions::default() };
        let pin_id = |holder: &Holder| format!("{}{}-takeover", vip::CONSTRAINT_PREFIX, holder.id);
        for holder in &mut self.holders {
            let checks = self.planner.changes.postponed_checks.iter().filter(|(id, _)| *id == holder.id);
            holder.postponed_checks = checks.map(|(_, check)| check.clone()).collect();

            let tie = Tie::Pin { resource: holder.id.clone(), node: holder.node.clone() };
            own.with_addresses.push(Edit::Constrain { id: pin_id(holder), tie });
        }

        if !self.stops.is_empty() {
            let nodes = self.planner.site.nodes.clone();
            let verification = Step::VerifyHolders { nodes: nodes.clone(), holders: self.holders.clone() };
            own.before_addresses.push(verification.clone());
            own.before_addresses.extend(self.stops);
            own.after_addresses.push(Step::AwaitKeepalivedExit(nodes));
            own.after_roles.extend(self.rechecks);
            own.after_roles.push(verification);
        }

        own.after_roles.extend(self.planner.changes.postponed.drain(..).map(Step::Edit));
        own.after_roles
            .extend(self.holders.iter().map(|holder| Step::Edit(Edit::Unconstrain(pin_id(holder)))));
        self.planner.finish(own)
    }
}
