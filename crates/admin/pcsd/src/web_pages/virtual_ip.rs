//! The actions on a virtual IP, which treat its resources as one service.

use cib_model::vip::{Part, VirtualIp};
use privileges::Privilege;
use vip::Request;
use web::{ClusterState, Form, Language, Panel, Rights};

use crate::web_pages::actions::snapshot;
use crate::web_pages::live_state::Observed;

/// The virtual IP whose address is the form's resource.
fn of_form<'a>(shown: &'a Observed, form: &Form) -> Option<VirtualIp<'a>> {
    let ClusterState::Running(running) = &shown.scene else { return None };
    cib_model::vip::all(&running.cib)
        .into_iter()
        .find(|it| it.parts(Part::Address).any(|one| one.id() == form.text("resource")))
}

/// The action that a link opens. Those for ordinary resources would ignore the checks, or leave them behind.
pub fn action_name<'a>(shown: &Observed, query: &'a Form, rights: Rights) -> &'a str {
    let name = query.text("do");
    let special = match name {
        "move" => "vip-move",
        "delete" => "vip-remove",
        "update" if rights.allow(Privilege::ChangeMembership) => "vip-update",
        _ => return name,
    };
    if of_form(shown, query).is_some() { special } else { name }
}

/// The present definition of the virtual IP that a form edits.
fn configured(shown: &Observed, panel: &Panel) -> Option<Request> {
    if panel.action.name != "vip-update" {
        return None;
    }
    of_form(shown, &panel.form).as_ref().map(Request::of)
}

/// Gives a form that edits a virtual IP its present values. Of several checks, the form has the first.
pub fn fill_in(shown: &Observed, panel: &mut Panel) {
    let Some(request) = configured(shown, panel) else { return };
    let check =
        request.checks.first().map(|it| base::hide_embedded_secrets(it, base::HIDDEN_VALUE).into_owned());

    panel.form.set("ip", &request.addresses.join(" "));
    for (name, value) in [
        ("service", request.service),
        ("check", check),
        ("gateway", request.gateway),
        ("prefer", request.prefer),
    ] {
        panel.form.set(name, &value.unwrap_or_default());
    }
}

/// The definition with the form's values. An update removes whatever it omits, so the settings that the form lacks are kept.
pub fn edited(shown: &Observed, panel: &Panel) -> Option<Request> {
    let old = configured(shown, panel)?;
    let form = &panel.form;
    let old_check = old.checks.first().map_or("", String::as_str);
    let check = form
        .optional("check")
        .map(|it| base::restore_embedded_secrets(&it, old_check, base::HIDDEN_VALUE).unwrap_or(it));

    Some(Request {
        addresses: form.list("ip"),
        service: form.optional("service"),
        checks: check.into_iter().chain(old.checks.iter().skip(1).cloned()).collect(),
        gateway: form.optional("gateway"),
        prefer: form.optional("prefer"),
        prefer_delay: old.prefer_delay.filter(|_| form.has("prefer")),
        ..old
    })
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
