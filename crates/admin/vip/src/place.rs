//! Completes the addresses of a request with what the nodes have reported.

use admin::{Error, reports};
use cib_model::vip::VirtualIp;

use super::layout::Placed;
use super::plan::Candidate;
use super::request::Address;

reports! {
    enum PlaceReport {
        PrefixesDiffer { ip: String } = Other("The network of {ip} has different prefix lengths on the nodes; give one as {ip}/PREFIX"),
    }
}

/// In the order of the request.
pub(super) fn addresses(candidate: &Candidate<'_>) -> Result<Vec<Placed>, Error> {
    let given = candidate.wanted.addresses.iter().enumerate();
    given.map(|(index, address)| place(address, index, candidate)).collect()
}

/// An address of a configured virtual IP, with what its link check has recorded about it.
pub(super) fn as_configured(vip: &VirtualIp<'_>, address: &Address) -> Placed {
    let is_listed = |parameter, word: &str| {
        let lists = vip.checks.iter().filter_map(|check| check.resource.parameter(parameter));
        lists.flat_map(str::split_whitespace).any(|own| own == word)
    };
    Placed {
        is_configured: address.interface.as_deref().is_some_and(|name| is_listed("configured", name)),
        is_in_network: is_listed("network", &address.ip.to_string()),
        address: address.clone(),
    }
}

/// Fills in what the user has not given: from the configured address, which then need not restart, or from the nodes.
/// An interface is never taken from the nodes, because its name may change.
fn place(given: &Address, index: usize, candidate: &Candidate<'_>) -> Result<Placed, Error> {
    let surveys = &candidate.surveys;
    let existing = candidate.existing();
    let existing = existing.as_ref();
    let found: Vec<_> = surveys.iter().filter_map(|(_, survey)| survey.places.get(index)?.as_ref()).collect();
    let configured = existing.and_then(|vip| vip.addresses().find(|(_, ip)| *ip == given.ip));
    let configured = configured.map(|(resource, ip)| Address::of(resource, ip));
    let mut address = given.clone();

    if let Some(configured) = &configured {
        address.prefix = address.prefix.or(configured.prefix);
        // An interface that has been renamed, or a new node with another name for it, ends the common name.
        let is_valid = |name: &String| found.iter().all(|place| place.interface == *name);
        address.interface = address.interface.or(configured.interface.clone().filter(is_valid));
    } else if let Some(first) = found.first() {
        if found.iter().any(|place| place.prefix != first.prefix) {
            return Err(Error::failed(PlaceReport::PrefixesDiffer { ip: given.ip.to_string() }));
        }
        address.prefix = Some(first.prefix);
    }

    // A node that has lost its own address just now must not end the check for that.
    let is_unmoved = configured.is_some_and(|configured| configured.interface == address.interface);
    let recorded = existing.filter(|_| is_unmoved).map(|vip| as_configured(vip, &address));
    Ok(Placed {
        is_configured: found.iter().all(|place| !place.interface_addresses.is_empty())
            || recorded.as_ref().is_some_and(|place| place.is_configured),
        is_in_network: found.iter().all(|place| place.own_address.is_some())
            || recorded.is_some_and(|place| place.is_in_network),
        address,
    })
}
