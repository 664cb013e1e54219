//! Whether a rolling run can begin, and the order of its nodes.

use admin::{Env, Error, reports};
use serde::{Deserialize, Serialize};
use wording::Describe;

use super::hosts::Hosts;
use super::inquiry::Topic;
use super::itinerary::{Itinerary, Rules};
use super::record::Record;
use super::view::View;
use super::{drain, preview, replicas, strays, tolerance};

reports! {
    enum PlanReport {
        Unfinished = Other(
            "a rolling run is already in progress; see 'relevo rolling status', and resume or abandon it if it has stopped"
        ),
        SeveralDrained { nodes: Vec<String> } = Other(
            "the run needs a second node in service, and cannot tell which of {} may return; run 'relevo drain NODE --undo' for one",
            nodes.join(", ")
        ),
        Tolerated { problem: String } = Other("Before the run, {problem}"),
        Undecided { reason: String } = Other("This is checked again when the drained node has returned: {reason}"),
        WouldChange { changes: Vec<String> } = Other(
            "This version's scheduler would change services, so the run will stop in maintenance mode until you accept that: {}",
            changes.join("; ")
        ),
        NeedsDaemons { resource: String } = Other(
            "{resource} cannot keep running while the cluster's services restart; to move the resources instead, \
             use --run 'pcs cluster stop && pcs cluster start' without --restart"
        ),
    }
}

/// What is restarted on each node after the command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Restart {
    Nothing,
    Host,
    /// Corosync and Pacemaker, in maintenance mode. The node is not drained.
    Services,
}

#[derive(Debug, Clone)]
pub struct Request {
    pub command: Option<String>,
    pub restart: Restart,
    /// The resources that may be down while their node is drained.
    pub may_stop: Vec<String>,
    /// The resources whose replicas may have a negative promotion score when the run begins.
    pub unpromotable: Vec<String>,
    pub ssh_user: Option<String>,
    /// The limit of each wait and of the command.
    pub timeout_s: u64,
    /// How long the cluster must stay healthy after a node has returned.
    pub settle_s: u64,
    /// Accept the changes at the end of maintenance mode at which the run has stopped.
    pub accepts_changes: bool,
    /// Accept the present promotion scores of the replicas, although they are lower than before the run.
    pub accepts_scores: bool,
}

impl Request {
    /// The options that say what is done on each node.
    fn work(&self) -> String {
        let command = self.command.as_ref().map(|command| format!(" --run {}", base::shell::quote(command)));
        let restart = match self.restart {
            Restart::Nothing => "",
            Restart::Host => " --reboot",
            Restart::Services => " --restart",
        };
        command.unwrap_or_default() + restart
    }

    /// The options with which the run is resumed. The record has those of `--allow-stop`.
    pub(super) fn options(&self) -> String {
        let user = self.ssh_user.as_ref().map(|user| format!(" --ssh-user {user}")).unwrap_or_default();
        format!("{}{user} --timeout {} --settle {}", self.work(), self.timeout_s, self.settle_s)
    }

    /// It only detects that a resumption has other work, and need not resist an attacker.
    pub(super) fn work_digest(&self) -> String {
        xml::md5_hex(self.work().as_bytes())
    }

    pub(super) fn drains(&self) -> bool {
        self.restart != Restart::Services
    }
}

#[derive(Debug)]
pub struct Plan {
    pub itinerary: Itinerary,
    /// The nodes that are in standby already. They stay so, except for `returning`.
    pub drained: Vec<String>,
    /// The drained node that goes first and returns to service, because the services have no other node.
    pub returning: Option<String>,
}

/// # Errors
/// If the cluster is not healthy, another run is unfinished, or a node cannot be reached or spared.
pub fn plan(env: &mut Env<'_>, request: &Request) -> Result<Plan, Error> {
    env.need_live()?;
    let view = View::load(env)?;
    if Record::read(&view.cib)?.is_some() {
        return Err(Error::failed(PlanReport::Unfinished));
    }

    let excused = drain::with_members(&view.cib, &request.may_stop)?;
    if request.drains() {
        replicas::require_none_broken(&view, &drain::with_members(&view.cib, &request.unpromotable)?)?;
    } else {
        require_independence(&view)?;
    }
    let (drained, serving): (Vec<_>, Vec<_>) =
        view.members().into_iter().partition(|node| view.is_in_standby(node));
    view.require_healthy(&drained, |it| tolerance::is_tolerable(&view, it))?;
    for problem in tolerance::problems(&view) {
        env.warn(PlanReport::Tolerated { problem: problem.describe().english });
    }

    let returning = drained.first().filter(|_| request.drains() && serving.len() < 2).cloned();
    if returning.is_some() && drained.len() > 1 {
        return Err(Error::failed(PlanReport::SeveralDrained { nodes: drained }));
    }

    let hosts = Hosts::new(env, request.ssh_user.as_deref(), 0)?;
    let members = view.members();
    for node in &members {
        view.require_quorum_without(node)?;
    }

    let has_units = !strays::units(&view.cib).is_empty();
    let mut itinerary = if request.drains() {
        let last = (request.restart == Restart::Host).then_some(hosts.local());
        let rules = Rules { drained: &drained, returning: returning.as_deref(), last, excused: &excused };
        Itinerary::with_drains(view, &rules)?
    } else {
        let changes = preview::pending_changes(&view.cib)?;
        if !changes.is_empty() {
            env.warn(PlanReport::WouldChange { changes });
        }
        Itinerary::in_place(&view)
    };
    for error in std::mem::take(&mut itinerary.undecided) {
        env.warn(PlanReport::Undecided { reason: error.to_string() });
    }

    for node in &members {
        hosts.check(node)?;
        if has_units {
            hosts.inquire(node, Topic::EnabledUnits)?.unwrap_or_default().report(env);
        }
    }
    Ok(Plan { itinerary, drained, returning })
}

/// DLM has a node fenced whose Corosync stops, and a connection to a remote node ends with its Pacemaker. So does the
/// value of `ocf:pacemaker:attribute`, which no probe restores.
fn require_independence(view: &View) -> Result<(), Error> {
    for (resource, own) in view.state.resources().filter(|(it, _)| it.is_primitive()) {
        let is_dependent = resource.is_connection
            || matches!(resource.agent().kind.as_deref(), Some("controld" | "attribute"));
        if is_dependent && !own.active_on.is_empty() {
            return Err(Error::failed(PlanReport::NeedsDaemons {
                resource: resource.configured_id().to_string(),
            }));
        }
    }
    Ok(())
}
