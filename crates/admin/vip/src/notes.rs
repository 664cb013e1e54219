//! The sentences in which a plan says what it does, and what the user should know before agreeing.

use std::net::IpAddr;

use base::shell::word;
use cib_model::vip::{self, VirtualIp};
use snapshot::hazards::FAST_TOKEN_MS;

use super::Request;
use super::layout::{Layout, Placed};
use super::request::{TimedCheck, shown};

pub(super) const NO_FENCING: &str =
    "The cluster has no fencing. Run 'relevo protect' before you add a database or shared storage.";
/// The options that [`option_changes`] compares. The addresses and the checks have sentences of their own.
const COMPARED: &str = "track-interface service gateway route on-gain on-loss notify-master notify-backup notify-fault \
    notify-stop hook-timeout hook-user prefer prefer-delay handover";

/// What a new virtual IP does, or what an update changes.
pub(super) fn of_virtual_ip(layout: &Layout<'_>, existing: Option<&VirtualIp<'_>>) -> Vec<String> {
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
pub(super) fn of_role_check(id: &str) -> String {
    format!(
        "{id} passes on some nodes only, so it is taken to test for a role, and its failure is reported only on the holder. \
         If it should pass everywhere: pcs resource meta {id} {}=false",
        vip::ROLE_CHECK
    )
}

fn subject(check: &TimedCheck) -> String {
    check.check.as_ref().map_or("the service".into(), |check| shown(&check.to_string()))
}

fn check_changes(layout: &Layout<'_>, existing: &VirtualIp<'_>) -> Vec<String> {
    let id = layout.id;
    let before = Vec::from_iter(existing.checks.iter().filter_map(TimedCheck::of));
    let after = &layout.wanted.checks;

    let mut notes = Vec::new();
    for old in
        before.iter().filter(|old| old.check.is_some() && after.iter().all(|new| new.check != old.check))
    {
        notes.push(format!("Remove the check {} ({id}).", subject(old)));
    }
    for new in after.iter().filter(|new| !before.contains(new)) {
        if new.check.is_some() {
            let verb = if before.iter().any(|old| old.check == new.check) { "Change" } else { "Add" };
            notes.push(format!("{verb} the check {} ({id}).", subject(new)));
        }
        notes.push(of_check(new));
    }
    notes
}

fn option_changes(layout: &Layout<'_>, before: &Request) -> Vec<String> {
    let id = layout.id;
    // These two have other spellings than the stored ones.
    let mut after =
        Request { service: layout.wanted.unit.map(str::to_string), ..layout.wanted.request.clone() };
    after.set_preferred(&layout.preferred);

    let given = |request: &Request| {
        let mut words = Vec::new();
        for (name, values) in request.options() {
            if COMPARED.split_whitespace().any(|compared| compared == name) {
                words.extend(values.iter().map(|value| format!("--{name} {}", word(&shown(value)))));
            }
        }
        words.extend(request.is_fast.then(|| "--fast".to_string()));
        words
    };
    let (before, after) = (given(before), given(&after));

    let removed = before.iter().filter(|option| !after.contains(option));
    let added = after.iter().filter(|option| !before.contains(option));
    removed
        .map(|option| format!("Remove {option} ({id})."))
        .chain(added.map(|option| format!("Add {option} ({id}).")))
        .collect()
}

fn of_check(check: &TimedCheck) -> String {
    let otherwise = if check.is_required {
        "If no node passes, none holds it"
    } else {
        "It stays if no other node passes"
    };
    format!(
        "It moves after {} failures of {} in a row, {} apart. {otherwise}.",
        check.fall,
        subject(check),
        check.interval
    )
}

fn of_handover(layout: &Layout<'_>) -> Vec<String> {
    let Some(time) = layout.wanted.request.handover else { return Vec::new() };
    let mut notes = vec![format!(
        "After a planned move, open connections get {time} to finish on the former holder. Both nodes serve meanwhile, which \
         is unsafe for a database."
    )];
    for Placed { address, .. } in layout.places.iter().filter(|place| place.brings_its_network()) {
        notes.push(format!(
            "The connections to {} are reset instead, because its network leaves with it.",
            address.ip
        ));
    }
    notes
}

fn of_fast() -> String {
    format!(
        "A node that stalls for {FAST_TOKEN_MS} ms, as during a snapshot or a live migration, counts as failed. This applies \
         to all resources of the cluster, until no address has --fast."
    )
}

/// A sentence for each address that is added or removed.
fn address_changes(layout: &Layout<'_>, existing: Option<&VirtualIp<'_>>) -> Vec<String> {
    let id = layout.id;
    let before: Vec<IpAddr> = existing.iter().flat_map(|vip| vip.addresses()).map(|(_, ip)| ip).collect();
    let after = || layout.places.iter().map(|placed| &placed.address);

    let added = after().filter(|address| !before.contains(&address.ip));
    let removed = before.iter().filter(|ip| after().all(|address| address.ip != **ip));
    added
        .map(|address| format!("Add the address {address} ({id})."))
        .chain(removed.map(|ip| format!("Remove the address {ip} ({id}).")))
        .collect()
}

fn behaviour(layout: &Layout<'_>) -> Vec<String> {
    let wanted = layout.wanted;
    let id = layout.id;
    let mut notes =
        vec![format!("{id} moves if its node fails, or an interface is down for {}.", layout.hold())];

    notes.extend(wanted.checks.iter().map(of_check));
    if let Some(gateway) = wanted.gateway.filter(|_| layout.converted.is_none()) {
        notes.push(format!("It moves if {gateway} does not answer for about 8 s, but answers another node."));
    }
    if let Some(unit) = wanted.unit {
        notes.push(format!("The cluster runs {unit} on every node, restarts it if it fails, and stops it on a node in standby."));
    }
    notes.extend(of_handover(layout));

    if wanted.request.is_fast {
        notes.push(of_fast());
    }
    notes
}
