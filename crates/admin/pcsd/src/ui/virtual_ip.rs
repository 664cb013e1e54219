//! The actions on a virtual IP, which treat its resources as one service.

use cib_model::vip::{self, Part, VirtualIp};
use web::{ClusterState, Form, Language, Panel};

use crate::ui::actions::snapshot;
use crate::ui::live_state::Observed;

/// The virtual IP whose address is the form's resource.
fn of_form<'a>(shown: &'a Observed, form: &Form) -> Option<VirtualIp<'a>> {
    let ClusterState::Running(running) = &shown.scene else { return None };
    vip::all(&running.cib)
        .into_iter()
        .find(|it| it.parts(Part::Address).any(|one| one.id() == form.text("resource")))
}

/// The action that a link opens. Those for ordinary resources would ignore the checks, or leave them behind.
pub fn action_name<'a>(shown: &Observed, query: &'a Form) -> &'a str {
    let name = query.text("do");
    let special = match name {
        "move" => "vip-move",
        "delete" => "vip-remove",
        _ => return name,
    };
    if of_form(shown, query).is_some() { special } else { name }
}

/// Why a virtual IP should not be moved: each node that it could go to is unhealthy.
pub fn refusal(shown: &Observed, panel: &Panel, language: Language) -> Option<String> {
    if !matches!(panel.action.name, "move" | "vip-move") {
        return None;
    }
    let vip = of_form(shown, &panel.form)?;
    if let Some(node) = panel.form.optional("node") {
        return web::failed_check(language, &vip, &node);
    }

    let snapshot = snapshot(shown)?;
    let places = &snapshot.resource(vip.leader.id())?.places;
    let others = snapshot
        .nodes
        .iter()
        .filter(|node| node.state.is_usable() && places.iter().all(|it| it.node != node.name));
    let reasons: Vec<String> =
        others.map(|node| web::failed_check(language, &vip, &node.name)).collect::<Option<_>>()?;
    (!reasons.is_empty()).then(|| reasons.join("\n"))
}
