//! Settings of Corosync, SBD, the quorum device and DLM that look harmless until a node fails.

use std::collections::BTreeSet;

use cib_model::ClusterOptions;
use cib_model::resource::{Kind, Resource};
use cib_model::vip::{self, Part, QuorumRules, VirtualIp};
use fencer::lint::Fix;
use fencer::sbd::{SBD_ATTRIBUTE, SbdState};
use scheduler::ClusterState;
use scheduler::config::QuorumPolicy;
use status::Remedy;
use wording::{Hazard, Summary};
use xml::Document;

use crate::ring_settings::{VIP_CONSENSUS, VIP_DEADTIME, has_vip_deadtime};
use crate::{Code, Finding, RingSettings};

/// The fence agent that writes to SBD disks.
pub const DISK_AGENT: &str = "fence_sbd";
/// The token timeout that `relevo vip add --fast` sets. Healthy hosts stall for this long.
pub const FAST_TOKEN_MS: u64 = 150;
const WAIT: &str = "stonith-watchdog-timeout";

fn hazard(hazard: Hazard, remedy: Remedy) -> Finding {
    Finding::serious(Code::FencingSetup, "", Summary::Hazard(hazard), remedy)
}

/// A node, and its SBD settings; `None` if it is known not to use SBD.
pub type NodeSbd = (String, Option<SbdState>);

/// The settings that the online nodes have published. Upstream nodes publish none, so their absence means nothing.
pub fn published(cluster: &ClusterState) -> Vec<NodeSbd> {
    let online = cluster.nodes().filter(|(_, state)| state.online);
    online
        .filter_map(|(node, state)| {
            Some((node.name.to_string(), Some(SbdState::parse(state.attribute(SBD_ATTRIBUTE)?)?)))
        })
        .collect()
}

/// All hazards, each with its fix.
pub fn find(cluster: &ClusterState, ring: Option<&RingSettings>, nodes: &[NodeSbd]) -> Vec<Finding> {
    let states = || nodes.iter().filter_map(|(node, state)| Some((node, state.as_ref()?)));
    let mut found: Vec<_> = states().flat_map(|(node, state)| missing_devices(node, state)).collect();
    // With disks, their header has the timeout.
    let lacks_timeout = |state: &SbdState| state.timeout_s == 0 && state.disks.is_empty();
    for (node, _) in states().filter(|(_, state)| lacks_timeout(state)) {
        let summary = Hazard::NoWatchdogTimeout { node: node.into() };
        found.push(hazard(summary, Remedy::ShowSbd));
    }
    found.extend(differences(nodes));
    let usable = states().filter(|(_, state)| !lacks_timeout(state));
    if let Some((_, slowest)) = usable.max_by_key(|(_, state)| (state.msgwait_s.is_some(), state.timeout_s)) {
        found.extend(match slowest.disks.is_empty() {
            true => without_disks(cluster, ring, slowest.timeout_s),
            false => with_disks(cluster, slowest),
        });
    }
    found.extend(dlm(cluster));
    found.extend(conflicts(&cluster.config.options.values));
    if ring.is_some_and(|ring| ring.is_two_node && ring.device.is_some()) {
        let summary = Hazard::TwoNodeWithDevice;
        found.push(hazard(summary, Remedy::RemoveTwoNode));
    }
    if cluster.config.options.fencing_enabled {
        found.extend(ring.and_then(short_token));
    }
    if ring.is_some_and(|ring| ring.is_two_node && ring.skips_wait_for_all)
        && (cluster.config.options.fencing_enabled || Resource::all(&cluster.config.cib).any(may_hold_data))
    {
        let summary = Hazard::NoWaitForAll;
        found.push(hazard(summary, Remedy::Protect));
    }
    found.extend(ring.and_then(|ring| vip_settings(cluster, ring)));
    found.extend(unfenced_addresses(cluster));
    found
}

/// Virtual IPs that have kept the rule of an unfenced cluster.
fn unfenced_addresses(cluster: &ClusterState) -> Option<Finding> {
    if !cluster.config.options.fencing_enabled {
        return None;
    }
    let parts = vip::parts_without_quorum(&cluster.config.cib);
    let owners = BTreeSet::from_iter(parts.filter_map(|part| part.meta(vip::OWNER)));
    if owners.is_empty() {
        return None;
    }

    let summary = Hazard::UnfencedAddresses { ids: owners.into_iter().map(String::from).collect() };
    Some(hazard(summary, Remedy::Protect))
}

/// The timeouts of `relevo vip` in a cluster that has more at stake than addresses.
fn vip_settings(cluster: &ClusterState, ring: &RingSettings) -> Option<Finding> {
    let cib = &cluster.config.cib;
    let present =
        [ring.has_vip_consensus().then_some(VIP_CONSENSUS), has_vip_deadtime(cib).then_some(VIP_DEADTIME)];
    let settings = Vec::from_iter(present.iter().flatten().map(|(name, value)| format!("{name}={value}")));
    if settings.is_empty()
        || !(cluster.config.options.fencing_enabled || Resource::all(cib).any(may_hold_data))
    {
        return None;
    }

    let summary = Hazard::ShortVipTimeouts { settings };
    Some(hazard(summary, Remedy::Protect))
}

/// The virtual IPs of an unfenced cluster that a single node would not serve, although neither the administrator nor a
/// dependent asks for that.
pub fn addresses_bound_to_quorum<'a>(cluster: &'a ClusterState, ring: &RingSettings) -> Vec<VirtualIp<'a>> {
    let options = &cluster.config.options;
    let is_quorate_alone = ring.nodes < 2 || ring.is_two_node && ring.skips_wait_for_all;
    if options.fencing_enabled || options.no_quorum_policy == QuorumPolicy::Ignore || is_quorate_alone {
        return Vec::new();
    }

    let mut all = vip::all(&cluster.config.cib);
    all.retain(|vip| vip.has_majority_rule() && vip.chosen_quorum().is_none());
    if !all.is_empty() {
        let rules = QuorumRules::new(&cluster.config.cib, cluster.config.settings.now());
        all.retain(|vip| rules.of(vip).dependents.is_empty());
    }
    all
}

/// A pair that has nothing to lose by starting alone, but whose addresses stay down if only one node returns after a power cut.
pub(crate) fn waits_needlessly(cluster: &ClusterState, ring: &RingSettings) -> Option<Finding> {
    let waits = ring.is_two_node && !addresses_bound_to_quorum(cluster, ring).is_empty();
    let summary = Summary::WaitsNeedlessly;
    (waits && !Resource::all(&cluster.config.cib).any(may_hold_data))
        .then(|| Finding::notice(Code::WaitForAll, "", summary, Remedy::ServeWithoutQuorum))
}

/// Corosync traffic that is not authenticated, so that any host on the network can pose as a node.
pub fn unprotected_traffic(ring: &RingSettings) -> Option<Finding> {
    if ring.is_authenticated {
        return None;
    }

    let summary = Summary::UnprotectedTraffic;
    let remedy = if ring.is_knet { Remedy::EncryptTraffic } else { Remedy::SwitchToKnet };
    Some(Finding::notice(Code::UnprotectedTraffic, "", summary, remedy))
}

/// Whether each node of a pair may fence the other when they lose contact.
pub fn can_both_fence(cluster: &ClusterState, ring: &RingSettings) -> bool {
    let ignores_quorum = cluster
        .config
        .options
        .text("no-quorum-policy")
        .is_some_and(|policy| policy.eq_ignore_ascii_case("ignore"));
    ring.nodes == 2 && (ignores_quorum || (ring.is_two_node && ring.device.is_none()))
}

/// Addresses, their parts and services that run on every node lose nothing when both nodes run them.
pub fn may_hold_data(resource: Resource<'_>) -> bool {
    let is_cloned_unit = resource.wrapper().is_some() && resource.agent().class == "systemd";
    resource.is(Kind::Primitive) && Part::by_agent(resource).is_none() && !is_cloned_unit
}

/// The primitives and bundles that are neither parts of a virtual IP of `relevo vip`, nor the cloned service that one follows.
pub fn beside_virtual_ips(cib: &Document) -> Vec<Resource<'_>> {
    let all = vip::all(cib);
    let is_own = |one: Resource<'_>| Part::of(one).is_some() || all.iter().any(|vip| vip.owns(one));

    let resources = Resource::all(cib).filter(|one| one.is(Kind::Primitive) || one.is(Kind::Bundle));
    resources.filter(|one| !is_own(*one)).collect()
}

/// The hazard that fencing has with this token timeout, if any.
pub fn short_token(ring: &RingSettings) -> Option<Finding> {
    let token_ms = ring.token_ms;
    let summary = Hazard::ShortToken { token_ms };
    (token_ms <= FAST_TOKEN_MS).then(|| hazard(summary, Remedy::ResetTokenTimeout))
}

/// The renamed properties whose two names disagree. Setting either name sets both.
pub fn conflicts(options: &ClusterOptions) -> impl Iterator<Item = Finding> {
    options.conflicts().iter().map(|conflict| {
        let summary = Hazard::Contradiction { conflict: conflict.clone() };
        hazard(summary, Remedy::UnifyProperty { name: conflict.former, value: conflict.in_effect.clone() })
    })
}

fn missing_devices(node: &str, state: &SbdState) -> Vec<Finding> {
    let one = |path: &String| {
        if *path == state.watchdog {
            let summary = Hazard::NoWatchdog { node: node.into(), path: path.into() };
            return hazard(summary, Remedy::ListWatchdogs);
        }
        let summary = Hazard::NoDisk { node: node.into(), path: path.into() };
        hazard(summary, Remedy::ShowDisk(path.clone()))
    };
    state.missing.iter().map(one).collect()
}

/// The first setting that differs. The path of a disk may differ, and its header overrides the timeout in the settings.
fn differences(nodes: &[NodeSbd]) -> Option<Finding> {
    type Value = fn(Option<&SbdState>) -> Option<String>;
    let settings: [(&str, Value); 3] = [
        ("sbd.service", |state| Some(if state.is_some() { "enabled" } else { "disabled" }.into())),
        ("SBD_DEVICE", |state| {
            let count = state?.disks.len();
            Some(format!("{count} disk{}", if count == 1 { "" } else { "s" }))
        }),
        ("SBD_WATCHDOG_TIMEOUT", |state| {
            state
                .filter(|state| state.disks.is_empty() && state.timeout_s > 0)
                .map(|state| state.timeout_s.to_string())
        }),
    ];
    settings.into_iter().find_map(|(setting, value)| {
        let all: Vec<_> =
            nodes.iter().filter_map(|(node, state)| Some((node, value(state.as_ref())?))).collect();
        let differs = all.iter().zip(all.iter().skip(1)).any(|(one, next)| one.1 != next.1);
        let values = all.into_iter().map(|(node, value)| (node.clone(), value)).collect();
        let summary = Hazard::SbdDiffers { setting, values };
        differs.then(|| hazard(summary, Remedy::ShowSbd))
    })
}

/// A cluster property that is a time, in seconds. `None` if it is zero or negative.
fn time_s(cluster: &ClusterState, name: &str) -> Option<u64> {
    let text = cluster.config.options.text(name)?;
    let ms = base::configured_interval_ms(text).filter(|ms| *ms > 0 && !text.trim().starts_with('-'))?;
    Some(ms / 1_000)
}

/// A positive `stonith-watchdog-timeout`, in seconds.
fn wait_s(cluster: &ClusterState) -> Option<u64> {
    time_s(cluster, WAIT)
}

/// `stonith-timeout` in seconds.
pub fn fencing_timeout_s(cluster: &ClusterState) -> u64 {
    const DEFAULT_S: u64 = 60;
    time_s(cluster, "stonith-timeout").unwrap_or(DEFAULT_S)
}

fn without_disks(cluster: &ClusterState, ring: Option<&RingSettings>, watchdog_s: u64) -> Vec<Finding> {
    let mut found = Vec::new();
    if let Some(wait_s) = wait_s(cluster).filter(|wait_s| *wait_s < watchdog_s.saturating_mul(2)) {
        let remedy = Remedy::SetTimeout { name: WAIT, seconds: watchdog_s.saturating_mul(2) };
        let summary = Hazard::ShortWait { wait_s, watchdog_s };
        found.push(hazard(summary, remedy));
    }
    match ring.map(|ring| (ring.device, ring.is_two_node)) {
        Some((Some(device), _)) if device.sync_timeout_ms >= watchdog_s.saturating_mul(1_000) => {
            let sync_s = device.sync_timeout_ms / 1_000;
            let summary = Hazard::LongSync { sync_s, watchdog_s };
            found.push(hazard(summary, Remedy::SetSbdTimeout(device.min_watchdog_s())));
        }
        Some((None, true)) => {
            let summary = Hazard::NoWitness;
            found.push(hazard(summary, Remedy::ProtectWithWitness));
        }
        _ => {}
    }
    found
}

fn with_disks(cluster: &ClusterState, state: &SbdState) -> Vec<Finding> {
    let mut found = Vec::new();
    if wait_s(cluster).is_some() {
        let summary = Hazard::WaitWithDisk;
        found.push(hazard(summary, Remedy::SetTimeout { name: WAIT, seconds: 0 }));
    }
    let (Some(msgwait_s), watchdog_s) = (state.msgwait_s, state.timeout_s) else { return found };
    let twice_s = watchdog_s.saturating_mul(2);
    if msgwait_s < twice_s {
        let remedy = Remedy::SetUpSbdDisks { watchdog_s, msgwait_s: twice_s };
        let summary = Hazard::ShortMsgwait { msgwait_s, watchdog_s };
        found.push(hazard(summary, remedy));
    }
    let (enough_s, timeout_s) = (time_for_msgwait_s(msgwait_s), fencing_timeout_s(cluster));
    let devices =
        || Resource::all(&cluster.config.cib).filter(|resource| resource.agent().kind == DISK_AGENT);
    if timeout_s <= msgwait_s && devices().all(|device| device.parameter("pcmk_reboot_timeout").is_none()) {
        let remedy = Remedy::SetTimeout { name: "stonith-timeout", seconds: enough_s };
        let summary = Hazard::ShortFencingTimeout { timeout_s, msgwait_s };
        found.push(hazard(summary, remedy));
    }
    for device in devices() {
        let own = device.parameter("power_timeout").and_then(|text| text.parse().ok());
        // Under Pacemaker the agent has no timeout of its own unless one is set.
        if let Some(timeout_s) = own.filter(|own_s| (1..=msgwait_s).contains(own_s)) {
            let fix = Fix::set(device.id(), "power_timeout", &enough_s.to_string());
            let device = device.id();
            let summary = Hazard::ShortPowerTimeout { device: device.into(), timeout_s, msgwait_s };
            found.push(hazard(summary, Remedy::FixFencing(fix)));
        }
    }
    found
}

/// A timeout that is long enough for fencing through a disk with this msgwait.
pub fn time_for_msgwait_s(msgwait_s: u64) -> u64 {
    msgwait_s.saturating_add(msgwait_s / 5).saturating_add(5)
}

fn dlm(cluster: &ClusterState) -> Option<Finding> {
    let is_dlm = |resource: &Resource<'_>| {
        resource.agent().to_string() == "ocf:pacemaker:controld"
            && !resource.parameter("allow_stonith_disabled").is_some_and(base::is_true)
    };
    let resource = Resource::all(&cluster.config.cib)
        .filter(|_| !cluster.config.options.fencing_enabled)
        .find(is_dlm)?
        .id();
    let summary = Hazard::DlmWithoutFencing { resource: resource.into() };
    Some(hazard(summary, Remedy::Protect))
}

#[cfg(test)]
mod tests {
    use corosync_conf::Section;

    use super::*;

    fn hazards(options: &str, resources: &str, quorum: &str, nodes: &[&str]) -> Vec<Finding> {
        let pair = |(name, value)| format!("<nvpair id='{name}' name='{name}' value='{value}'/>");
        let options: String = options.split(' ').filter_map(|text| text.split_once('=')).map(pair).collect();
        let cib = format!(
            "<cib><configuration><crm_config><cluster_property_set id='o'>{options}</cluster_property_set>\
             </crm_config><nodes/><resources>{resources}</resources></configuration><status/></cib>"
        );
        let cluster = ClusterState::read(Document::parse(&cib).unwrap(), &Default::default());
        let ring = RingSettings::of(&Section::parse(&format!("quorum {{\n{quorum}\n}}\n")).unwrap());
        let nodes: Vec<NodeSbd> = nodes
            .iter()
            .zip(1..)
            .map(|(text, number)| (format!("n{number}"), SbdState::parse(text)))
            .collect();
        find(&cluster, Some(&ring), &nodes)
    }

    #[track_caller]
    fn assert_are(found: &[Finding], beginnings: &[&str]) {
        let is_alike = found.iter().zip(beginnings).all(|(it, words)| it.to_string().starts_with(words));
        assert!(is_alike && found.len() == beginnings.len(), "{found:#?}");
    }

    const DISKLESS: &str = "watchdog=/dev/watchdog;timeout=10";
    const DISK: &str = "watchdog=/dev/watchdog;timeout=20;msgwait=40;disk=/dev/a";

    #[test]
    fn sound_configurations_have_no_hazard() {
        assert_eq!(hazards("", "", "two_node: 1", &["", ""]), []);
        let device = "device {\nmodel: net\nsync_timeout: 5000\n}";
        for wait in ["20", "-1", "0"] {
            assert_eq!(hazards(&format!("{WAIT}={wait}"), "", device, &[DISKLESS, DISKLESS]), []);
        }
        assert_eq!(hazards("", "", "two_node: 1", &[DISK, "watchdog=/dev/w;timeout=5;disk=/dev/b"]), []);
    }

    #[test]
    fn missing_devices_and_differences_name_the_node() {
        let blind = format!("{DISK};missing=/dev/watchdog;missing=/dev/a");
        assert_are(
            &hazards("", "", "", &[DISK, &blind]),
            &["n2 has no watchdog /dev/watchdog", "n2 cannot see the SBD disk /dev/a"],
        );
        for (other, expected) in [
            ("", "(sbd.service): enabled on n1, disabled on n2"),
            (DISK, "(SBD_DEVICE): 0 disks on n1, 1 disk on n2"),
            ("watchdog=/dev/w;timeout=7", "(SBD_WATCHDOG_TIMEOUT): 10 on n1, 7 on n2"),
        ] {
            let found = hazards("", "", "", &[DISKLESS, other]);
            assert!(matches!(found.as_slice(), [one] if one.to_string().ends_with(expected)), "{found:?}");
        }
    }

    /// The order of the timeouts is that of sbd(8).
    #[test]
    fn timeouts_in_the_wrong_order() {
        assert_are(
            &hazards("fencing-watchdog-timeout=10s", "", "device {\nmodel: net\n}", &[DISKLESS]),
            &[
                "stonith-watchdog-timeout (10 s) is less than twice the watchdog timeout (10 s)",
                "sync_timeout (30 s)",
            ],
        );
        let device = "<primitive id='disk' class='stonith' type='fence_sbd'><instance_attributes id='i'>\
            <nvpair id='t' name='power_timeout' value='30'/></instance_attributes></primitive>";
        assert_are(
            &hazards(&format!("{WAIT}=40 stonith-timeout=30"), device, "", &[&DISK.replace("=40", "=30")]),
            &[
                "stonith-watchdog-timeout is set",
                "msgwait (30 s)",
                "stonith-timeout (30 s)",
                "power_timeout (30 s) of disk",
            ],
        );
    }

    #[test]
    fn the_wait_must_be_twice_a_readable_timeout() {
        assert_are(
            &hazards(&format!("{WAIT}=11"), "", "", &[DISKLESS, "watchdog=/dev/w;timeout=0"]),
            &[
                "SBD_WATCHDOG_TIMEOUT on n2",
                "stonith-watchdog-timeout (11 s) is less than twice the watchdog timeout (10 s)",
            ],
        );
    }

    #[test]
    fn quorum_and_dlm() {
        assert_are(&hazards("", "", "two_node: 1", &[DISKLESS, DISKLESS]), &["With two nodes and neither"]);
        assert_are(
            &hazards("", "", "two_node: 1\ndevice {\nmodel: net\n}", &[]),
            &["corosync.conf has both"],
        );
        let dlm =
            "<clone id='c'><primitive id='dlm' class='ocf' provider='pacemaker' type='controld'/></clone>";
        assert_eq!(hazards("", dlm, "", &[]), []);
        assert_are(&hazards("stonith-enabled=false", dlm, "", &[]), &["dlm runs DLM"]);
    }

    #[test]
    fn an_address_that_needs_no_quorum_is_a_hazard_only_with_fencing() {
        let address = "<primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'><meta_attributes id='m'>\
            <nvpair id='a' name='relevo-vip' value='vip'/><nvpair id='b' name='requires' value='nothing'/>\
            </meta_attributes></primitive>";
        assert_eq!(hazards("stonith-enabled=false", address, "", &[]), []);
        assert_are(&hazards("", address, "", &[]), &["With requires=nothing, a virtual IP (vip)"]);
    }

    #[test]
    fn a_short_deadtime_is_a_hazard_with_fencing_whatever_the_cluster_is_named() {
        assert_eq!(hazards("stonith-enabled=false dc-deadtime=2s", "", "", &[]), []);
        assert_are(&hazards("dc-deadtime=2s", "", "", &[]), &["With the short timeouts of relevo vip"]);
    }

    #[test]
    fn two_names_of_a_property_that_disagree() {
        let found = hazards("fencing-enabled=false stonith-enabled=true", "", "", &[]);
        assert!(matches!(&found[..], [it] if it.to_string().contains("the safer value, true,")), "{found:?}");
    }
}
