//! The sentences in which a plan says what it does, and what the user should know before agreeing.

use std::net::IpAddr;

use cib_model::vip::{self, VirtualIp};
use snapshot::hazards::FAST_TOKEN_MS;

use super::Request;
use super::layout::{Layout, Placed};
use super::request::shown;
use super::site::Site;

const NO_FENCING: &str =
    "The cluster has no fencing. Run 'relevo protect' before you add a database or shared storage.";

pub(super) fn of_virtual_ip(layout: &Layout<'_>, existing: Option<&VirtualIp<'_>>) -> Vec<String> {
    let mut notes = address_changes(layout, existing);
    if let Some(existing) = existing.filter(|vip| !vip.is_legacy) {
        notes.push(format!("This replaces the definition: {}", Request::of(existing).shown_command()));
    }
    notes.extend(behaviour(layout));
    notes
}

/// `detection` says when a node counts as failed, and `role_checks` are the new checks that are taken to test for a role.
pub(super) fn of_cluster(site: &Site, detection: String, role_checks: &[String]) -> Vec<String> {
    let mut notes = vec![detection];
    for id in role_checks {
        notes.push(format!(
            "{id} passes on some nodes only, so it is taken to test for a role, and its failure is reported only on the \
             holder. If it should pass everywhere: pcs resource meta {id} {}=false", vip::ROLE_CHECK));
    }
    if !site.has_fencing {
        notes.push(NO_FENCING.into());
    }
    notes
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

    for check in &wanted.checks {
        let subject = check.check.as_ref().map_or("the service".into(), |check| shown(&check.to_string()));
        let otherwise = if check.is_required {
            "If no node passes, none holds it"
        } else {
            "It stays if no other node passes"
        };
        notes.push(format!(
            "It moves after {} failures of {subject} in a row, {} apart. {otherwise}.",
            check.fall, check.interval
        ));
    }
    if let Some(gateway) = wanted.gateway.filter(|_| layout.converted.is_none()) {
        notes.push(format!("It moves if {gateway} does not answer for about 8 s, but answers another node."));
    }
    if let Some(unit) = wanted.unit {
        notes.push(format!("The cluster runs {unit} on every node, restarts it if it fails, and stops it on a node in standby."));
    }
    if let Some(time) = wanted.request.handover {
        notes.push(format!(
            "After a planned move, open connections get {time} to finish on the former holder. Both nodes serve meanwhile, \
             which is unsafe for a database."
        ));
        for Placed { address, .. } in layout.places.iter().filter(|place| place.brings_its_network()) {
            notes.push(format!(
                "The connections to {} are reset instead, because its network leaves with it.",
                address.ip
            ));
        }
    }

    if wanted.request.is_fast {
        notes.push(format!(
            "A node that stalls for {FAST_TOKEN_MS} ms, as during a snapshot or a live migration, counts as failed. This applies \
             to all resources of the cluster, until no address has --fast."
        ));
    }
    notes
}
