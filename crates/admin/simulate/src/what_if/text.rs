//! The result of a simulation as text.

use std::fmt;

use base::{Text, text};

use super::{Change, Doubt, Kind, Outlook};
use crate::why::ReasonKind;

/// `a, b and c`
pub fn list(names: &[impl AsRef<str>]) -> String {
    enumeration(names).english
}

fn enumeration(names: &[impl AsRef<str>]) -> Text {
    match names.iter().map(AsRef::as_ref).collect::<Vec<_>>().as_slice() {
        [] => Text::default(),
        [one] => one.into(),
        [most @ .., last] => {
            let most = most.join(", ");
            text!("{most} and {last}", "{most} y {last}")
        }
    }
}

impl Change {
    /// One sentence without its obstacle and without a full stop, such as `web moves from nodo1 to nodo2`.
    pub fn summary(&self) -> Text {
        let id = &self.resource;
        let [from, to] = [&self.from, &self.to].map(|nodes| enumeration(nodes));
        match self.kind {
            Kind::Start => text!("{id} starts on {to}", "{id} se inicia en {to:#}"),
            Kind::Stop if self.obstacle.is_some() => text!(
                "{id} stops on {from} and cannot run elsewhere",
                "{id} se detiene en {from:#} y no puede ejecutarse en ningún nodo"
            ),
            Kind::Stop => text!("{id} stops on {from}", "{id} se detiene en {from:#}"),
            Kind::Move => text!("{id} moves from {from} to {to}", "{id} se mueve de {from:#} a {to:#}"),
            Kind::Restart => text!("{id} restarts on {to}", "{id} se reinicia en {to:#}"),
            Kind::Reload => {
                text!("{id} reloads its parameters on {to}", "{id} recarga sus parámetros en {to:#}")
            }
            Kind::Promote => text!("{id} is promoted on {to}", "{id} se promueve en {to:#}"),
            Kind::Demote => text!("{id} is demoted on {to}", "{id} se degrada en {to:#}"),
            Kind::Nowhere => text!("{id} cannot start on any node", "{id} no puede iniciarse en ningún nodo"),
            Kind::Unrecovered => text!("{id} remains failed on {from}", "{id} sigue en fallo en {from:#}"),
            Kind::Stalled => text!("{id} is stalled", "{id} queda en espera"),
        }
    }
}

/// The summary, or what a stalled resource waits for.
impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.kind, &self.obstacle) {
            (Kind::Stalled, Some(reason)) => write!(f, "{} {reason}", self.resource),
            _ => f.write_str(&self.summary().english),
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
