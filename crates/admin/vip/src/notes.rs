//! The sentences in which a plan says what it does, and what the user should know before agreeing.

use std::net::IpAddr;

use base::shell::word;
use base::{Text, text};
use cib_model::vip::{self, VirtualIp};
use snapshot::hazards::FAST_TOKEN_MS;

use super::Request;
use super::layout::{Layout, Placed};
use super::request::{TimedCheck, shown};

/// The options that [`option_changes`] compares. The addresses and the checks have sentences of their own.
const COMPARED: &str = "track-interface service gateway route on-gain on-loss notify-master notify-backup notify-fault \
    notify-stop hook-timeout hook-user prefer prefer-delay handover";

pub(super) fn all_of(names: &[String]) -> Text {
    Text { english: names.join(" and "), spanish: names.join(" y ") }
}

pub(super) fn no_fencing() -> Text {
    text!(
        "The cluster has no fencing. Run 'relevo protect' before you add a database or shared storage.",
        "El clúster no tiene fencing. Ejecute 'relevo protect' antes de añadir una base de datos o almacenamiento compartido."
    )
}

/// What a new virtual IP does, or what an update changes.
pub(super) fn of_virtual_ip(layout: &Layout<'_>, existing: Option<&VirtualIp<'_>>) -> Vec<Text> {
    let mut notes = address_changes(layout, existing);
    let Some(existing) = existing.filter(|vip| !vip.is_legacy) else {
        notes.extend(behaviour(layout));
        return notes;
    };

    let has_other_addresses = !notes.is_empty();
    let before = Request::of(existing);
    notes.extend(check_changes(layout, existing));
    notes.extend(option_changes(layout, &before));
    if before.handover.is_none() || has_other_addresses {
        notes.extend(of_handover(layout));
    }
    if layout.wanted.request.is_fast && !before.is_fast {
        notes.push(of_fast());
    }
    notes
}

/// For a new check that is taken to test for a role.
pub(super) fn of_role_check(id: &str) -> Text {
    let command = format!("pcs resource meta {id} {}=false", vip::ROLE_CHECK);
    text!(
        "{id} passes on some nodes only, so it is taken to test for a role, and its failure is reported only on the holder. \
         If it should pass everywhere: {command}",
        "{id} solo se supera en algunos nodos, así que se entiende que comprueba un rol, y su fallo solo se notifica en el nodo \
         que tiene la dirección. Si debe superarse en todos: {command}"
    )
}

fn subject(check: &TimedCheck) -> Text {
    match &check.check {
        Some(check) => shown(&check.to_string()).into(),
        None => text!("the service", "la comprobación del servicio"),
    }
}

fn check_changes(layout: &Layout<'_>, existing: &VirtualIp<'_>) -> Vec<Text> {
    let id = layout.id;
    let before = Vec::from_iter(existing.checks.iter().filter_map(TimedCheck::of));
    let after = &layout.wanted.checks;

    let mut notes = Vec::new();
    for old in
        before.iter().filter(|old| old.check.is_some() && after.iter().all(|new| new.check != old.check))
    {
        let check = subject(old);
        notes.push(text!("Remove the check {check} ({id}).", "Quitar la comprobación {check:#} ({id})."));
    }
    for new in after.iter().filter(|new| !before.contains(new)) {
        if new.check.is_some() {
            let is_known = before.iter().any(|old| old.check == new.check);
            let verb = if is_known { text!("Change", "Cambiar") } else { text!("Add", "Añadir") };
            let check = subject(new);
            notes.push(text!(
                "{verb} the check {check} ({id}).",
                "{verb:#} la comprobación {check:#} ({id})."
            ));
        }
        notes.push(of_check(new));
    }
    notes
}

/// The settings that the web UI's forms have are named in words, because those forms have no options.
fn setting(option: &str, value: &str) -> Text {
    match option {
        "service" => text!("the service {value}", "el servicio {value}"),
        "gateway" => text!("the gateway {value}", "la puerta de enlace {value}"),
        "prefer" => text!("the preference for {value}", "la preferencia por {value}"),
        _ => format!("--{option} {}", word(value)).into(),
    }
}

fn option_changes(layout: &Layout<'_>, before: &Request) -> Vec<Text> {
    let id = layout.id;
    // These two have other spellings than the stored ones.
    let mut after =
        Request { service: layout.wanted.unit.map(str::to_string), ..layout.wanted.request.clone() };
    after.set_preferred(&layout.preferred);

    let given = |request: &Request| {
        let mut words = Vec::new();
        for (name, values) in request.options() {
            if COMPARED.split_whitespace().any(|compared| compared == name) {
                words.extend(values.iter().map(|value| setting(name, &shown(value))));
            }
        }
        words.extend(request.is_fast.then(|| Text::from("--fast")));
        words
    };
    let (before, after) = (given(before), given(&after));

    let removed = before.iter().filter(|option| !after.contains(option));
    let added = after.iter().filter(|option| !before.contains(option));
    removed
        .map(|option| text!("Remove {option} ({id}).", "Quitar {option:#} ({id})."))
        .chain(added.map(|option| text!("Add {option} ({id}).", "Añadir {option:#} ({id}).")))
        .collect()
}

fn of_check(check: &TimedCheck) -> Text {
    let otherwise = if check.is_required {
        text!("If no node passes, none holds it", "Si ningún nodo la supera, ninguno tiene la dirección")
    } else {
        text!("It stays if no other node passes", "Se queda si ningún otro nodo la supera")
    };
    let TimedCheck { fall, interval, .. } = check;
    let check = subject(check);
    text!(
        "It moves after {fall} failures of {check} in a row, {interval} apart. {otherwise}.",
        "Se mueve tras {fall} fallos seguidos de {check:#}, a intervalos de {interval}. {otherwise:#}."
    )
}

fn of_handover(layout: &Layout<'_>) -> Vec<Text> {
    let Some(time) = layout.wanted.request.handover else { return Vec::new() };
    let mut notes = vec![text!(
        "After a planned move, open connections get {time} to finish on the former holder. Both nodes serve meanwhile, which \
         is unsafe for a database.",
        "Tras un movimiento planificado, las conexiones abiertas tienen {time} para terminar en el nodo anterior. Entretanto \
         atienden los dos nodos, lo que no es seguro para una base de datos."
    )];
    for Placed { address, .. } in layout.places.iter().filter(|place| place.brings_its_network()) {
        let ip = address.ip;
        notes.push(text!(
            "The connections to {ip} are reset instead, because its network leaves with it.",
            "En cambio, las conexiones a {ip} se cortan, porque su red se va con ella."
        ));
    }
    notes
}

fn of_fast() -> Text {
    text!(
        "A node that stalls for {FAST_TOKEN_MS} ms, as during a snapshot or a live migration, counts as failed. This applies \
         to all resources of the cluster, until no address has --fast.",
        "Un nodo que se detiene {FAST_TOKEN_MS} ms, como durante una instantánea o una migración en vivo, se da por caído. \
         Esto se aplica a todos los recursos del clúster, hasta que ninguna dirección tenga --fast."
    )
}

/// A sentence for each address that is added or removed.
fn address_changes(layout: &Layout<'_>, existing: Option<&VirtualIp<'_>>) -> Vec<Text> {
    let id = layout.id;
    let before: Vec<IpAddr> = existing.iter().flat_map(|vip| vip.addresses()).map(|(_, ip)| ip).collect();
    let after = || layout.places.iter().map(|placed| &placed.address);

    let added = after().filter(|address| !before.contains(&address.ip));
    let removed = before.iter().filter(|ip| after().all(|address| address.ip != **ip));
    added
        .map(|address| text!("Add the address {address} ({id}).", "Añadir la dirección {address} ({id})."))
        .chain(removed.map(|ip| text!("Remove the address {ip} ({id}).", "Quitar la dirección {ip} ({id}).")))
        .collect()
}

fn behaviour(layout: &Layout<'_>) -> Vec<Text> {
    let wanted = layout.wanted;
    let id = layout.id;
    let hold = layout.hold();
    let mut notes = vec![text!(
        "{id} moves if its node fails, or an interface is down for {hold}.",
        "{id} se mueve si su nodo falla, o si una interfaz está caída durante {hold}."
    )];

    notes.extend(wanted.checks.iter().map(of_check));
    if let Some(gateway) = wanted.gateway.filter(|_| layout.converted.is_none()) {
        notes.push(text!(
            "It moves if {gateway} does not answer for about 8 s, but answers another node.",
            "Se mueve si {gateway} no responde durante unos 8 s, pero responde a otro nodo."
        ));
    }
    if let Some(unit) = wanted.unit {
        notes.push(text!(
            "The cluster runs {unit} on every node, restarts it if it fails, and stops it on a node in standby.",
            "El clúster ejecuta {unit} en todos los nodos, lo reinicia si falla y lo detiene en un nodo en standby."
        ));
    }
    notes.extend(of_handover(layout));

    if wanted.request.is_fast {
        notes.push(of_fast());
    }
    notes
}
