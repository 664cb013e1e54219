//! The timeouts that `relevo vip` sets for the cluster.
//!
//! The token timeout of `--fast` is shared by all fast addresses, and each of them remembers what it replaced.

use admin::property;
use cib_model::Pairs;
use cib_model::resource::Resource;
use cib_model::vip::{self, VirtualIp};
use corosync_conf::Section;
use snapshot::hazards::{FAST_TOKEN_MS, may_hold_data};
use snapshot::ring_settings::{RingSettings, VIP_CONSENSUS, VIP_DEADTIME, VIP_TOKEN, vip_timeouts};
use xml::Document;

use super::{Step, pairs};

const DEFAULTS: &str = ",";
/// How long an interface may be down before a fast address moves.
pub(super) const HOLD_MS: u32 = 150;
/// After this time a silent node is removed under the automatic timeout.
const AUTOMATIC_DETECTION_MS: u64 = 2_800;

/// The properties of a new cluster.
pub(super) fn new_properties() -> Pairs {
    pairs(&[("stonith-enabled", "false"), VIP_DEADTIME])
}

fn fast_values() -> String {
    format!("{FAST_TOKEN_MS},0")
}

fn configured(conf: Option<&Section>) -> String {
    ["token", "token_coefficient"]
        .map(|name| conf.and_then(|conf| conf.value_in("totem", name)).unwrap_or_default())
        .join(",")
}

fn options(values: &str) -> Pairs {
    let (token, coefficient) = values.split_once(',').unwrap_or_default();
    pairs(&[("token", token), ("token_coefficient", coefficient)])
}

/// `None` unless the address is fast. In the legacy layout, only the hold time shows that.
pub(super) fn saved_by<'a>(vip: &VirtualIp<'a>) -> Option<&'a str> {
    if !vip.is_legacy {
        return vip.leader.meta(vip::FAST);
    }
    let link = vip.checks.iter().find(|check| check.resource.parameter("interface").is_some())?;
    (link.resource.parameter("interval_ms")?.parse() == Ok(HOLD_MS)).then_some(DEFAULTS)
}

/// The value of [`vip::FAST`] for an address that is to be fast.
pub(super) fn to_save(cib: &Document, conf: Option<&Section>) -> String {
    if conf.is_some_and(|conf| vip_timeouts(conf).contains(&VIP_TOKEN)) {
        return DEFAULTS.into();
    }

    let current = configured(conf);
    if current != fast_values() {
        return current;
    }
    vip::all(cib).iter().find_map(saved_by).map_or(current, str::to_string)
}

pub(super) fn is_in_effect(conf: Option<&Section>) -> bool {
    configured(conf) == fast_values()
}

pub(super) fn begin(conf: Option<&Section>) -> Option<Step> {
    if is_in_effect(conf) {
        return None;
    }

    let mut wanted = options(&fast_values());
    let mut previous = options(&configured(conf));
    // The consensus timeout that release 0.4.0 stored for commands would double the time of a failover.
    if conf.is_some_and(|conf| vip_timeouts(conf).contains(&VIP_CONSENSUS)) {
        let (name, value) = VIP_CONSENSUS;
        wanted.set(name, "");
        previous.set(name, value);
    }
    Some(Step::SetTotem { options: wanted, previous })
}

/// Gives a corosync.conf the fast timeout, or takes it away. Any other timeout of the administrator's stays.
pub(super) fn set(conf: &mut Section, is_fast: bool) {
    let wanted = match begin(Some(conf)) {
        Some(Step::SetTotem { options, .. }) if is_fast => options,
        None if !is_fast => options(DEFAULTS),
        _ => return,
    };
    for (name, value) in wanted.iter() {
        conf.ensure("totem").set(name, value);
    }
}

/// Restores the timeout when the last fast address ends, unless the administrator has changed it since.
pub(super) fn end(cib: &Document, conf: Option<&Section>, ending: &VirtualIp<'_>) -> Option<Step> {
    let saved = saved_by(ending)?;
    let is_needed = vip::all(cib).iter().any(|other| other.id != ending.id && saved_by(other).is_some());
    (is_in_effect(conf) && !is_needed)
        .then(|| Step::SetTotem { options: options(saved), previous: options(&fast_values()) })
}

/// The settings of corosync.conf that decide the timeouts, as they will be after these steps.
pub(super) fn conf_after(conf: Option<&Section>, steps: &[Step]) -> Section {
    let mut conf = conf.cloned().unwrap_or_default();
    for step in steps {
        match step {
            Step::SetUpCluster { plan, .. } => {
                conf.ensure("totem").set("cluster_name", &plan.name);
                conf.ensure("nodelist").sections = vec![Section::new("node"); plan.nodes.len()];
            }
            Step::SetTotem { options, .. } => {
                for (name, value) in options.iter() {
                    conf.ensure("totem").set(name, value);
                }
            }
            _ => {}
        }
    }
    conf
}

/// Whether a false failure verdict would affect only virtual IPs. `deleted` has the ids of the resources that are about to go.
pub(super) fn moves_only_addresses(cib: &Document, has_fencing: bool, deleted: &[String]) -> bool {
    let mut kept = Resource::all(cib).filter(|resource| !deleted.iter().any(|id| id == resource.id()));
    !has_fencing && !property::in_effect(cib).is_on("have-watchdog") && !kept.any(may_hold_data)
}

fn has_own_timeouts(conf: &Section) -> bool {
    ["token", "token_coefficient", "consensus"].iter().any(|name| conf.value_in("totem", name).is_some())
}

/// The sentence of a plan that says when a failed node loses its addresses.
pub(super) fn detection_note(conf: &Section, moves_only_addresses: bool) -> base::Text {
    let ring = RingSettings::of(conf);
    let time_ms = if is_in_effect(Some(conf)) && conf.value_in("totem", "consensus").is_none() {
        FAST_TOKEN_MS * 3 / 2
    } else if moves_only_addresses && !has_own_timeouts(conf) {
        AUTOMATIC_DETECTION_MS
    } else {
        ring.token_ms + ring.consensus_ms
    };
    let seconds = time_ms as f64 / 1e3;
    base::text!(
        "A node that is silent, or has lost the cluster's network, counts as failed after {seconds} s.",
        "Un nodo que no responde, o que ha perdido la red del clúster, se da por caído tras {seconds} s."
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const OF_0_4_0: &str = "cluster_name: relevo\ntoken: 2500\nconsensus: 300";

    fn conf(totem: &str) -> Section {
        Section::parse(&format!("totem {{\n{totem}\n}}\n")).unwrap()
    }

    #[test]
    fn the_plan_states_the_timeout_that_will_apply() {
        for (totem, moves_only_addresses, expected) in [
            ("cluster_name: other", true, "2.8 s"),
            ("cluster_name: relevo", false, "6.6 s"),
            ("token: 5000", true, "11 s"),
            ("token: 2500", true, "5.5 s"),
            (OF_0_4_0, false, "2.8 s"),
        ] {
            assert!(detection_note(&conf(totem), moves_only_addresses).english.contains(expected), "{totem}");
        }
    }

    #[test]
    fn fast_replaces_the_timeouts_that_an_earlier_release_stored_for_commands() {
        for (totem, expected) in [(OF_0_4_0, "0.225 s"), ("cluster_name: relevo\nconsensus: 1000", "1.15 s")]
        {
            let before = conf(totem);
            let after = conf_after(Some(&before), begin(Some(&before)).as_slice());
            assert!(detection_note(&after, true).english.contains(expected), "{totem}");
        }
    }
}
