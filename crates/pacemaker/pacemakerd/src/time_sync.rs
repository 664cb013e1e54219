//! The ordering of Pacemaker's start after `time-sync.target`.
//!
//! A cluster of addresses must not wait for a time server, because its addresses may be the gateway or the name server through
//! which that server is reached. A unit's `After=` cannot be conditional, so `pacemaker.service` runs this before the daemon.

use std::time::Duration;

use cib_model::resource::Resource;
use cib_model::vip::Part;
use scheduler::{ClusterState, Settings};
use snapshot::hazards;
use xml::Document;

use pacemaker_client::store::{CIB_DIRECTORY, Loaded, Store};

const TARGET: &str = "time-sync.target";
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Returns when systemd has no job for the target any more, as `After=` would, or at once in a cluster of addresses.
pub fn await_time_sync() {
    if !is_pending() {
        return;
    }
    if has_only_addresses() {
        sys::outln!("Not waiting for {TARGET}, because this cluster has only virtual IPs");
        return;
    }

    sys::outln!("Waiting for {TARGET}; 'systemctl list-jobs' shows what it waits for");
    while is_pending() {
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn is_pending() -> bool {
    loop {
        match sys::service::query(&["show", "--property=Job", "--value", TARGET]) {
            Ok(answer) if answer.is_success() => return !answer.stdout_text().trim().is_empty(),
            // systemd is busy, as it may be during a boot.
            Err(sys::RunError::TimedOut(_)) => {}
            _ => {
                sys::errln!("Not waiting for {TARGET}, because systemctl does not report its state");
                return false;
            }
        }
    }
}

fn has_only_addresses() -> bool {
    match Store::new(CIB_DIRECTORY, None).load() {
        Loaded::Current(state) => is_cluster_of_addresses(&state.cib),
        // `relevo vip add` starts a new node before that has a CIB.
        Loaded::Nothing => snapshot::live::ring().is_some_and(|ring| ring.is_vip_cluster),
        Loaded::History(..) | Loaded::Unusable(_) => false,
    }
}

/// Whether there is nothing that a wrong clock could harm: no fencing, no rule with a date, and no resource but addresses,
/// their parts and the services that they follow.
fn is_cluster_of_addresses(cib: &Document) -> bool {
    let cluster = ClusterState::read(cib.clone(), &Settings::default());
    let options = &cluster.config.options;
    let has_dates = cib.root_element().descendants().any(|element| element.name() == "date_expression");
    if options.fencing_enabled || options.values.is_on("have-watchdog") || has_dates {
        return false;
    }

    let is_address = |one: Resource<'_>| Part::by_agent(one) == Some(Part::Address);
    Resource::all(cib).any(is_address) && hazards::beside_virtual_ips(cib).into_iter().all(is_address)
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWNED: &str =
        "<meta_attributes id='m'><nvpair id='o' name='relevo-vip' value='vip'/></meta_attributes>";
    const BAN: &str = "<rsc_location id='relevo-ban' rsc='vip'><rule id='r' score='-INFINITY'>\
        <expression id='e' attribute='check' operation='eq' value='0'/></rule></rsc_location>";

    fn skips_the_wait(has_fencing: bool, resources: &str, constraints: &str) -> bool {
        let text = format!(
            "<cib><configuration><crm_config><cluster_property_set id='p'>\
             <nvpair id='f' name='stonith-enabled' value='{has_fencing}'/></cluster_property_set></crm_config><nodes/>\
             <resources>{resources}</resources><constraints>{constraints}</constraints></configuration><status/></cib>"
        );
        is_cluster_of_addresses(&Document::parse(&text).unwrap())
    }

    #[test]
    fn only_a_cluster_of_addresses_skips_the_wait() {
        let vip = format!(
            "<primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'>{OWNED}</primitive>\
             <clone id='c'><primitive id='check' class='ocf' provider='relevo' type='healthcheck'>\
             <instance_attributes id='i'><nvpair id='u' name='unit' value='nginx'/></instance_attributes></primitive></clone>"
        );
        let with_unit =
            |unit| format!("{vip}<clone id='s'><primitive id='unit' class='systemd' type='{unit}'/></clone>");
        assert!(skips_the_wait(false, &vip, BAN));
        assert!(skips_the_wait(false, &with_unit("nginx"), BAN));

        let with_dummy = format!("{vip}<primitive id='d' class='ocf' provider='pacemaker' type='Dummy'/>");
        let by_date = "<rsc_location id='l' rsc='vip'><rule id='t' score='1'>\
            <date_expression id='x' operation='lt' end='2030-01-01'/></rule></rsc_location>";
        assert!(!skips_the_wait(true, &vip, BAN));
        assert!(!skips_the_wait(false, &with_unit("postgresql"), BAN));
        assert!(!skips_the_wait(false, &with_dummy, BAN));
        assert!(!skips_the_wait(false, &vip, &format!("{BAN}{by_date}")));
        assert!(!skips_the_wait(false, "", ""));
    }
}
