//! The preview of an action: the scheduler's prediction, as sentences in the viewer's language.

use std::net::IpAddr;

use cib_model::resource::Resource;
use cib_model::vip::{self, Part, VirtualIp};
use serde::{Deserialize, Serialize};
use simulate::what_if::{Change, Kind, Outlook};
use simulate::why::ReasonKind;

use crate::Language;
use crate::language::say;
use crate::translate::Translate;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Effect {
    pub text: String,
    /// Whether it means an outage, or a risk of one.
    pub is_loss: bool,
    /// What it states, if the text also quotes something that may vary by itself, such as the output of a check.
    pub(crate) gist: Option<String>,
    /// An address that leaves the node which serves the page. The effect concerns only a viewer who may be using it.
    pub(crate) address: Option<IpAddr>,
}

impl Effect {
    pub fn new(text: String, is_loss: bool) -> Effect {
        Effect { text, is_loss, gist: None, address: None }
    }

    /// Whether to show it on a page that was requested from `host`. A name other than the node's may stand for any address.
    pub(crate) fn concerns(&self, host: &str, node: &str) -> bool {
        let Some(address) = self.address else { return true };
        match host.trim_matches(['[', ']']).parse::<IpAddr>() {
            Ok(ip) => ip == address,
            Err(_) => ![node.split('.').next(), Some("localhost")].contains(&host.split('.').next()),
        }
    }

    /// What is compared between two previews.
    pub(crate) fn gist(&self) -> &str {
        self.gist.as_ref().unwrap_or(&self.text)
    }
}

/// The preview of an action that consists of several commands.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Plan {
    pub steps: Vec<String>,
    /// What the user should know.
    pub notes: Vec<String>,
}

/// A warning for each virtual IP that would end up on a node where one of its checks fails.
pub fn failed_checks(l: Language, outlook: &Outlook, cib: &xml::Document) -> Vec<Effect> {
    let mut effects = Vec::new();
    for vip in vip::all(cib) {
        let changes = outlook.found.changes.iter().filter(|change| change.resource == vip.leader.id());
        for node in changes.flat_map(|change| &change.to) {
            let Some(text) = failed_check(l, &vip, node) else { continue };
            let gist = Some(format!("a check of {} fails on {node}", vip.id));
            effects.push(Effect { text, is_loss: true, gist, address: None });
        }
    }
    effects
}

/// A warning for each way in which the change takes the page away from `here`, the node that serves it.
pub fn lost_page(l: Language, outlook: &Outlook, cib: &xml::Document, here: &str) -> Vec<Effect> {
    if outlook.scenario.lost.iter().any(|node| node == here) {
        let text = say!(
            l,
            "{here} serves this page, so the page loses its connection. To see the result, log in again at a virtual IP or at \
             another node.",
            "{here} sirve esta página, así que la página perderá la conexión. Para ver el resultado, vuelva a iniciar \
             sesión en una IP virtual o en otro nodo."
        );
        return vec![Effect::new(text, true)];
    }

    let mut effects = Vec::new();
    let stops_here = |change: &&Change| {
        let nodes = if change.kind == Kind::Restart { &change.to } else { &change.from };
        nodes.iter().any(|node| node == here)
    };
    for change in outlook.found.changes.iter().filter(stops_here) {
        let resource =
            Resource::find(cib, &change.resource).filter(|it| Part::by_agent(*it) == Some(Part::Address));
        let Some(ip) = resource.and_then(|it| it.parameter("ip")?.parse::<IpAddr>().ok()) else { continue };
        let text = if change.kind == Kind::Move {
            say!(
                l,
                "If you reach this page through {ip}, your session ends when that address leaves {here}. The action goes on; log \
             in again to see its result.",
                "Si accede a esta página a través de {ip}, su sesión termina cuando esa dirección deje {here}. La acción \
             continúa; vuelva a iniciar sesión para ver su resultado."
            )
        } else {
            say!(
                l,
                "If you reach this page through {ip}, you lose it when that address stops or changes. The action goes on; log in \
                 at the address of {here} to see its result.",
                "Si accede a esta página a través de {ip}, la perderá cuando esa dirección se detenga o cambie. La acción \
                 continúa; inicie sesión en la dirección de {here} para ver su resultado."
            )
        };
        effects.push(Effect { address: Some(ip), ..Effect::new(text, false) });
    }
    effects
}

/// A warning for each of these deleted services that the cluster would not stop.
pub fn abandoned(l: Language, outlook: &Outlook, deleted: &[String]) -> Vec<Effect> {
    let stops =
        |id: &String| outlook.found.changes.iter().any(|it| it.resource == *id && it.kind == Kind::Stop);
    let warning = |id: &String| {
        let text = say!(
            l,
            "{id} is deleted, but keeps running outside the cluster's control. Disable it first to stop it.",
            "{id} se elimina, pero sigue en ejecución fuera del control del clúster. Deshabilítelo antes para detenerlo."
        );
        Effect::new(text, true)
    };
    deleted.iter().filter(|id| !stops(id)).map(warning).collect()
}

/// In place of the effects, for a user who may not see all that they depend on.
pub fn hidden_effects(l: Language) -> Effect {
    let text = say!(
        l,
        "The effect on resources cannot be predicted, because ACLs allow you to read only part of the configuration.",
        "No se puede predecir el efecto sobre los recursos, porque las ACL solo le permiten leer parte de la configuración."
    );
    Effect::new(text, true)
}

/// The warning of any preview while these nodes await fencing, which the prediction assumes to have succeeded.
pub fn pending_fencing(l: Language, nodes: &[String]) -> Option<Effect> {
    if nodes.is_empty() {
        return None;
    }

    let nodes = l.list(nodes);
    let text = say!(
        l,
        "The cluster is waiting to fence {nodes}. Until that succeeds, a resource that is stopped cannot start again. The following assumes that it has succeeded.",
        "El clúster está esperando el fencing de {nodes}. Hasta que se complete, un recurso que se detenga no podrá volver a iniciarse. Lo siguiente supone que ya se ha completado."
    );
    Some(Effect::new(text, true))
}

/// Says why a node is unhealthy for a virtual IP, if it is.
pub fn failed_check(l: Language, vip: &VirtualIp<'_>, node: &str) -> Option<String> {
    let id = vip.id;
    let reason =
        vip.results(node).iter().find(|result| result.level == Some(vip::Level::Failed))?.problem()?;
    Some(say!(
        l,
        "A health check of {id} fails on {node}: {reason}.",
        "Una comprobación de salud de {id} falla en {node}: {reason}."
    ))
}

pub fn effects(l: Language, outlook: &Outlook) -> Vec<Effect> {
    let Outlook { scenario, found, protection, .. } = outlook;
    let mut effects = Vec::new();
    if !scenario.lost.is_empty() && !scenario.keeps_quorum {
        effects.push(Effect::new(
            say!(l, "The remaining nodes have no quorum.", "Los nodos restantes no tienen quórum."),
            true,
        ));
    }
    if !found.fenced.is_empty() {
        let nodes = l.list(&found.fenced);
        let text = say!(
            l,
            "{nodes} must be fenced before any resource is recovered.",
            "Hay que hacer fencing de {nodes} antes de recuperar los recursos."
        );
        effects.push(Effect::new(text, false));
    }
    if let Some(protection) = protection {
        effects.push(Effect::new(format!("{}.", protection.verdict.text(l).trim_end_matches('.')), true));
    }
    let changes = outlook.shown_changes();
    for change in &changes {
        if change.kind == Kind::Stalled {
            effects.push(Effect::new(format!("{}.", change.text(l)), true));
            continue;
        }
        if change.kind == Kind::Stop
            && change.obstacle.as_ref().is_some_and(|it| it.kind == ReasonKind::Removed)
        {
            let id = &change.resource;
            let nodes = l.list(&change.from);
            effects.push(Effect::new(
                say!(l, "{id} stops on {nodes} and is deleted.", "{id} se detiene en {nodes} y se elimina."),
                true,
            ));
            continue;
        }

        let reason = change.obstacle.as_ref().map(|reason| format!(": {}", reason.kind.text(l)));
        let is_loss = change.to.is_empty() && !change.from.is_empty() && change.kind != Kind::Demote;
        let text = format!("{}{}.", change.text(l), reason.unwrap_or_default());
        effects.push(Effect { text, is_loss, gist: Some(change.text(l)), address: None });
    }
    for (id, node) in &outlook.left_running {
        let text = say!(
            l,
            "{id} is unmanaged: it keeps running on {node} without cluster control.",
            "{id} no está gestionado: sigue en ejecución en {node} sin el control del clúster."
        );
        effects.push(Effect::new(text, true));
    }
    if changes.is_empty() {
        effects.push(Effect::new(
            say!(
                l,
                "No resource is started, stopped or moved.",
                "No se inicia, detiene ni mueve ningún recurso."
            ),
            false,
        ));
    }
    for remark in outlook.remarks() {
        effects.push(Effect::new(say!(l, "{remark}", "{remark:#}"), false));
    }
    for pair in &outlook.untied {
        let text = pair.text();
        effects.push(Effect::new(say!(l, "{text}", "{text:#}"), false));
    }
    if !found.is_settled {
        let text = say!(
            l,
            "The cluster would not stabilize: it would keep moving resources.",
            "El clúster no se estabilizaría: seguiría moviendo recursos."
        );
        effects.push(Effect::new(text, true));
    }
    effects
}

impl Translate for Change {
    fn spanish(&self) -> String {
        match (self.kind, &self.obstacle) {
            (Kind::Stalled, Some(reason)) => format!("{:#}: {}", self.summary(), reason.kind.spanish()),
            _ => self.summary().spanish,
        }
    }
}

#[cfg(test)]
mod tests {
    use simulate::what_if::{Prediction, Scenario};
    use simulate::why::Reason;

    use super::*;

    #[test]
    fn a_viewer_is_told_if_the_page_may_leave_with_an_address_or_its_node() {
        let cib = "<cib><configuration><resources><primitive id='ip' class='ocf' provider='heartbeat' type='IPaddr2'>\
            <instance_attributes><nvpair name='ip' value='192.0.2.1'/></instance_attributes></primitive></resources>\
            </configuration></cib>";
        let cib = xml::Document::parse(cib).unwrap();
        let [from, to] = ["n1", "n2"].map(|node| vec![node.to_string()]);
        let mut outlook = Outlook::default();
        outlook.found.changes.push(Change {
            resource: "ip".into(),
            kind: Kind::Move,
            from,
            to,
            obstacle: None,
        });
        let is_warned = |outlook: &Outlook, host, here| {
            lost_page(Language::English, outlook, &cib, here).iter().any(|it| it.concerns(host, here))
        };

        assert!(is_warned(&outlook, "192.0.2.1", "n1") && is_warned(&outlook, "www.example.com", "n1"));
        assert!(!is_warned(&outlook, "192.0.2.11", "n1") && !is_warned(&outlook, "n1.example.com", "n1"));
        assert!(!is_warned(&outlook, "www.example.com", "n2"));

        outlook.scenario.lost.push("n2".into());
        assert!(is_warned(&outlook, "n2", "n2"));
    }

    #[test]
    fn effects_in_both_languages() {
        let change = |resource: &str, kind, to: Option<&str>, obstacle| Change {
            resource: resource.into(),
            kind,
            from: vec!["n1".into()],
            to: to.into_iter().map(str::to_string).collect(),
            obstacle,
        };
        let kind = ReasonKind::Location { constraint: "l1".into(), rule: None, facts: Vec::new() };
        let ban = Reason { cause: "l1".into(), kind, remedy: None };
        let changes =
            vec![change("ip", Kind::Move, Some("n2"), None), change("web", Kind::Stop, None, Some(ban))];
        let outlook = Outlook {
            scenario: Scenario { lost: vec!["n1".into()], keeps_quorum: true, failed: Vec::new() },
            found: Prediction {
                fenced: vec!["n1".into()],
                changes,
                is_settled: true,
                ..Prediction::default()
            },
            ..Outlook::default()
        };
        let texts = |l| effects(l, &outlook).into_iter().map(|one| one.text).collect::<Vec<_>>();
        let [moved, stopped] = &outlook.found.changes[..] else { panic!() };
        let reason = stopped.obstacle.as_ref().unwrap();
        assert_eq!(texts(Language::English)[1..], [format!("{moved}."), format!("{stopped}: {reason}.")]);
        assert_eq!(texts(Language::Spanish)[1], "ip se mueve de n1 a n2.");
        assert!(effects(Language::English, &outlook)[2].is_loss);
    }
}
