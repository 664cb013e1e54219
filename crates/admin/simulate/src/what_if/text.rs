//! The result of a simulation as text.

use std::fmt;

use base::{Text, text};

use super::{Change, Doubt, Kind, Outlook};
use crate::why::ReasonKind;

/// `a, b and c`
pub fn list(names: &[impl AsRef<str>]) -> String {
    match names.iter().map(AsRef::as_ref).collect::<Vec<_>>().as_slice() {
        [] => String::new(),
        [one] => (*one).to_string(),
        [most @ .., last] => format!("{} and {last}", most.join(", ")),
    }
}

/// One sentence without a full stop, such as `web moves from nodo1 to nodo2`.
impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (id, from, to) = (&self.resource, list(&self.from), list(&self.to));
        match self.kind {
            Kind::Start => write!(f, "{id} starts on {to}"),
            Kind::Stop if self.obstacle.is_some() => {
                write!(f, "{id} stops on {from} and cannot run elsewhere")
            }
            Kind::Stop => write!(f, "{id} stops on {from}"),
            Kind::Move => write!(f, "{id} moves from {from} to {to}"),
            Kind::Restart => write!(f, "{id} restarts on {to}"),
            Kind::Reload => write!(f, "{id} reloads its parameters on {to}"),
            Kind::Promote => write!(f, "{id} is promoted on {to}"),
            Kind::Demote => write!(f, "{id} is demoted on {to}"),
            Kind::Nowhere => write!(f, "{id} cannot start on any node"),
            Kind::Unrecovered => write!(f, "{id} remains failed on {from}"),
            Kind::Stalled => match &self.obstacle {
                Some(reason) => write!(f, "{id} {reason}"),
                None => write!(f, "{id} is stalled"),
            },
        }
    }
}

/// The whole answer.
pub(super) fn answer(commands: &[String], outlook: &Outlook) -> String {
    let scenario = &outlook.scenario;
    let mut conditions: Vec<String> = commands.iter().map(|command| format!("after \"{command}\"")).collect();
    if !scenario.lost.is_empty() {
        let verb = if scenario.lost.len() == 1 { "is" } else { "are" };
        conditions.push(format!("when {} {verb} lost", list(&scenario.lost)));
    }
    if !scenario.failed.is_empty() {
        let verb = if scenario.failed.len() == 1 { "fails" } else { "fail" };
        conditions.push(format!("when {} {verb}", list(&scenario.failed)));
    }
    let lines: String = lines(outlook).iter().map(|line| format!("  {line}\n")).collect();
    format!("What would happen {}:\n{lines}Nothing was changed.\n", conditions.join(", and "))
}

pub(super) fn lines(outlook: &Outlook) -> Vec<String> {
    let Outlook { scenario, found, protection, left_running, .. } = outlook;
    let changes = outlook.shown_changes();
    let mut out = Vec::new();
    let mut line = |text: String| out.push(text);
    if !found.away.is_empty() {
        let verb = if found.away.len() == 1 { "is" } else { "are" };
        line(format!("{} {verb} already offline.", list(&found.away)));
    }
    if !scenario.lost.is_empty() && !scenario.keeps_quorum {
        line("The remaining nodes have no quorum.".to_string());
    }
    if !found.fenced.is_empty() {
        let nodes = list(&found.fenced);
        let verb = if found.fenced.len() == 1 { "is" } else { "are" };
        line(format!("{nodes} {verb} fenced; resources are recovered only after fencing has succeeded."));
    }
    if let Some(text) = protection {
        line(text.to_string());
    }
    let (stalled, performed): (Vec<_>, Vec<_>) =
        changes.iter().copied().partition(|change| change.kind == Kind::Stalled);
    for change in performed {
        let reason = change.obstacle.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
        line(format!("{change}{reason}."));
        if let Some(fix) = change.obstacle.as_ref().and_then(|reason| reason.remedy.as_ref()) {
            line(format!("  Next: {fix}"));
        }
    }
    // A helper that a check has stopped is the only sign that its address is on an unhealthy node.
    for change in
        found.changes.iter().filter(|it| outlook.helpers.contains(&it.resource) && !changes.contains(it))
    {
        if let Some(ReasonKind::Check(result)) = change.obstacle.as_ref().map(|it| &it.kind) {
            line(format!("Warning: {result}."));
        }
    }
    for change in &stalled {
        line(format!("{change}."));
    }
    if let Some(fix) = stalled.iter().find_map(|change| change.obstacle.as_ref()?.remedy.as_ref()) {
        line(format!("  Next: {fix}"));
    }
    for (resource, node) in left_running {
        line(format!("{resource} is unmanaged: it keeps running on {node} without cluster control."));
    }
    if found.changes.is_empty() {
        line("No resources are affected.".to_string());
    } else if changes.is_empty() {
        line("No services are affected.".to_string());
    }
    for remark in remarks(outlook) {
        line(remark.to_string());
    }
    for pair in &outlook.untied {
        line(format!("Warning: {}", pair.text()));
    }
    if !found.is_settled {
        line("The cluster does not stabilize: it keeps moving resources.".to_string());
    }
    out
}

pub(super) fn remarks(Outlook { found, helpers, deleted_constraints, .. }: &Outlook) -> Vec<Text> {
    let mut remarks = Vec::new();
    for (id, node) in found.detours.iter().filter(|(id, _)| !helpers.contains(id)) {
        remarks.push(text!(
            "{id} runs on {node} for a moment, and is stopped there.",
            "{id} se ejecuta un momento en {node} y se detiene allí."
        ));
    }

    let ids = Text::list(deleted_constraints);
    match deleted_constraints.len() {
        0 => {}
        1 => remarks.push(text!(
            "The constraint {ids} is deleted too.",
            "También se elimina la restricción {ids:#}."
        )),
        _ => remarks.push(text!(
            "The constraints {ids} are deleted too.",
            "También se eliminan las restricciones {ids:#}."
        )),
    }

    if !found.ordering_loop.is_empty() {
        let ids = Text::list(&found.ordering_loop);
        remarks.push(text!(
            "The orderings of {ids} form a loop, so the cluster will be unable to start, move or recover them.",
            "Las restricciones de orden de {ids:#} forman un ciclo, así que el clúster no podrá iniciarlos, moverlos ni \
             recuperarlos."
        ));
    }

    remarks.extend(found.doubts.iter().map(Doubt::text));
    remarks
}
