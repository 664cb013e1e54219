//! Whether a rolling run can begin, and the order of its nodes.

use admin::{Env, Error, reports};
use serde::{Deserialize, Serialize};
use simulate::what_if::{Change, Kind};

use super::hosts::Hosts;
use super::inquiry::Topic;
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
    /// The nodes in their order, each with what its drain would change in the present state.
    pub nodes: Vec<(String, Vec<Change>)>,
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
        env.warn(PlanReport::Tolerated { problem: problem.to_string() });
    }

    let returning = drained.first().filter(|_| request.drains() && serving.len() < 2).cloned();
    let view = match &returning {
        Some(_) if drained.len() > 1 => {
            return Err(Error::failed(PlanReport::SeveralDrained { nodes: drained }));
        }
        Some(node) => drain::simulate(&view, |env| drain::set_standby(env, node, false))?.1,
        None => view,
    };

    let hosts = Hosts::new(env, request.ssh_user.as_deref(), 0)?;
    let mut nodes = Vec::new();
    for node in view.members() {
        view.require_quorum_without(&node)?;
        let mut changes = Vec::new();
        if request.drains() && !drained.contains(&node) {
            match drain::predict(&view, &node, &excused) {
                Ok(outlook) => changes = outlook.shown_changes().into_iter().cloned().collect(),
                // The agents on the returning node have not yet written their scores and attributes.
                Err(error) if returning.is_some() => {
                    env.warn(PlanReport::Undecided { reason: error.to_string() })
                }
                Err(error) => return Err(error),
            }
        }

        hosts.check(&node)?;
        if !strays::units(&view.cib).is_empty() {
            hosts.inquire(&node, Topic::EnabledUnits)?.unwrap_or_default().report(env);
        }
        nodes.push((node, changes));
    }

    if !request.drains() {
        let changes = preview::pending_changes(&view.cib)?;
        if !changes.is_empty() {
            env.warn(PlanReport::WouldChange { changes });
        }

        // Nothing moves, but a harmful command should fail on an idle node.
        nodes.sort_by_key(|(node, _)| view.active_on(node).iter().filter(|id| view.is_service(id)).count());
    }
    let last = (request.restart == Restart::Host).then_some(hosts.local());
    let mut nodes = ordered(nodes, last);
    nodes.sort_by_key(|(node, _)| returning.as_ref() != Some(node));
    Ok(Plan { nodes, drained, returning })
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

/// A service moves twice if it goes to a node that is still to be drained, so the next node is the one with the fewest such moves.
fn ordered(mut pending: Vec<(String, Vec<Change>)>, last: Option<&str>) -> Vec<(String, Vec<Change>)> {
    let mut order = Vec::new();
    loop {
        let cost = |index: &usize| {
            let (node, changes) = &pending[*index];
            let moves = changes.iter().filter(|change| matches!(change.kind, Kind::Move | Kind::Promote));
            let repeated =
                moves.clone().filter(|change| pending.iter().any(|(other, _)| change.to.contains(other)));
            (last == Some(node), repeated.count(), moves.count())
        };
        let Some(next) = (0..pending.len()).min_by_key(cost) else { return order };
        order.push(pending.remove(next));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn services_move_to_nodes_that_are_done() {
        let node = |name: &str, targets: &[&str]| {
            let change = |to: &&str| Change {
                resource: "web".into(),
                kind: Kind::Move,
                from: vec![name.into()],
                to: vec![to.to_string()],
                obstacle: None,
            };
            (name.to_string(), targets.iter().map(change).collect())
        };
        let order = |last| -> String {
            let nodes = vec![node("a", &["b"]), node("b", &["c", "c"]), node("c", &[])];
            ordered(nodes, last).into_iter().map(|(name, _)| name).collect()
        };
        assert_eq!(order(None), "cba");
        assert_eq!(order(Some("b")), "cab");
    }
}
