//! The WARNINGS section of `pcs status`.

use std::collections::BTreeSet;

use base::NodeId;
use base::iso8601::Zone;
use cib_model::find;
use cib_model::nvset::{self, NvPair, SetKind};
use scheduler::{ClusterState, Level};
use simulate::why::ReasonKind;
use status::protection::Verdict;
use status::silenced::{Key, Silenced, Topic};
use status::{Notice, Remedy};
use xml::Document;

use crate::Env;
use crate::cluster::conf;
use crate::constraint::moved_resources;
use crate::report::quoted_list;
use crate::resource::bundle;

/// Fence agents whose only method is `cycle`.
const ALWAYS_CYCLING: &[&str] = &["fence_sbd", "fence_heuristics_ping"];

/// The warnings that follow from the configuration alone.
pub(super) fn of_configuration(cib: &Document, has_sbd: bool) -> Vec<String> {
    let mut found = of_devices(cib, has_sbd);
    let (mut moved, silenced) = (moved_resources(cib), Silenced::of(cib));
    moved.retain(|id| !silenced.covers(&Topic::LeftOver.of(id)));
    if !moved.is_empty() {
        found.push(format!(
            "Following resources have been moved and their move constraints are still in place: {}",
            quoted_list(moved)
        ));
        found.push(
            "List these constraints with 'pcs constraint location'; remove them with 'pcs resource clear \
             <resource id>'"
                .to_string(),
        );
    }
    found.extend(bundle::all_unsupported(cib).map(|warning| warning.to_string()));
    found
}

fn of_devices(cib: &Document, has_sbd: bool) -> Vec<String> {
    let mut found = Vec::new();
    let enabled = crate::property::in_effect(cib).is_on("fencing-enabled");
    if enabled && !find::all(cib).into_iter().any(find::is_stonith) && !has_sbd {
        found.push("No stonith devices and stonith-enabled is not false".to_string());
    }
    let risky = risky_devices(cib);
    let with = |topic: Topic| {
        let ids: Vec<&str> =
            risky.iter().filter(|key| key.topic == topic).filter_map(|key| key.subject.as_deref()).collect();
        (!ids.is_empty()).then(|| quoted_list(ids))
    };
    found.extend(with(Topic::FenceAction).map(|list| {
        format!(
            "Following stonith devices have the 'action' option set, it is recommended to set 'pcmk_off_action', \
             'pcmk_reboot_action' instead: {list}"
        )
    }));
    found.extend(with(Topic::FenceCycle).map(|list| {
        format!(
            "Following stonith devices have the 'method' option set to 'cycle' which is potentially dangerous, please \
             consider using 'onoff': {list}"
        )
    }));
    found
}

/// The fence devices with discouraged options, except for the silenced ones.
pub(crate) fn risky_devices(cib: &Document) -> Vec<Key> {
    let mut found = Vec::new();
    for device in find::all(cib).into_iter().filter(|resource| find::is_stonith(*resource)) {
        let [id, agent] = ["id", "type"].map(|name| device.attr(name).unwrap_or_default());
        // Check all sets, because a rule may select a different one on each node.
        let pairs = || nvset::own_pairs(device, SetKind::Instance).filter_map(NvPair::entry);
        if pairs().any(|(name, value)| name == "action" && !value.is_empty()) {
            found.push(Topic::FenceAction.of(id));
        }
        if pairs().any(|pair| pair == ("method", "cycle")) && !ALWAYS_CYCLING.contains(&agent) {
            found.push(Topic::FenceCycle.of(id));
        }
    }
    let silenced = Silenced::of(cib);
    found.retain(|key| !silenced.covers(key));
    found
}

/// The scheduler's errors about resources and constraints, without duplicates.
pub(super) fn errors(cib: &Document, cluster: &ClusterState) -> Vec<String> {
    // A CIB that ACLs have filtered has no version, and cannot be validated.
    if cib.root_element().attr("epoch").is_none() {
        return Vec::new();
    }
    if cib::schema::validate(cib).is_err() {
        let text = "The configuration does not conform to its schema, and changes are refused (see 'pcs cluster verify')";
        return vec![text.to_string()];
    }
    let (constraints, mut seen) = (scheduler::constraints::read(cluster), BTreeSet::new());
    let errors =
        cluster.messages().chain(constraints.messages.iter()).filter(|message| message.level == Level::Error);
    // A fatal failure is reported among the failed actions, and missing fence devices have a warning of their own.
    let others =
        errors.filter(|message| message.topic == scheduler::Topic::General && seen.insert(&message.text));
    others.map(|message| format!("error: {}", message.text)).collect()
}

/// The warnings about a running cluster that `notices` do not cover. `is_started` tells whether the cluster starts at boot
/// on this node.
pub(super) fn of_running_cluster(
    env: &mut Env<'_>,
    cib: &Document,
    is_started: bool,
    notices: &[Notice],
    published: snapshot::incidents::Published,
) -> Vec<String> {
    let (votes, ring) = (snapshot::live::votes(), snapshot::live::ring());
    // A remote node has no Corosync to enable.
    let stays_off = if is_started || ring.is_none() { None } else { env.local_node().ok() };
    let lost_changes = pacemaker_client::lost_changes();
    let outside =
        snapshot::Outside { votes, ring, lost_changes, stays_off, published, ..snapshot::Outside::default() };
    let mut found = advice(cib, outside, notices);
    found.extend(silent_device(env));
    found
}

/// Why resources are stopped, grouped by cause, each with a remedy; then the risks of the next node failure.
fn advice(cib: &Document, outside: snapshot::Outside, notices: &[Notice]) -> Vec<String> {
    let zone = Zone::Local(sys::clock::utc_offset_s);
    let now_s = sys::clock::now_s();
    let outside = snapshot::Outside { now_s, zone, omits_health: true, ..outside };
    let Ok(snapshot) = snapshot::Snapshot::new(&std::sync::Arc::new(cib.clone()), &outside) else {
        return Vec::new();
    };
    // What a notice or warning reports already is not repeated for each resource.
    let verdict = notices.iter().find_map(|notice| match notice {
        Notice::Unprotected(protection) => Some(&protection.verdict),
        Notice::Pending(_) => None,
    });
    let is_reported =
        |reason: &ReasonKind| verdict == Some(&Verdict::NoDevices) && *reason == ReasonKind::NoFenceDevices;
    let is_failed_device =
        |ids: &[&str]| matches!(verdict, Some(Verdict::DeviceFailed { device, .. }) if ids == [device]);
    let causes: Vec<_> =
        snapshot.causes().into_iter().filter(|cause| !snapshot.is_lack_of_quorum(cause.reason)).collect();
    let next = |remedy: Option<&Remedy>| remedy.map(|remedy| format!(". Next: {remedy}")).unwrap_or_default();
    let stopped = causes
        .iter()
        .filter(|cause| !is_reported(&cause.reason.kind) && !is_failed_device(&cause.stopped))
        .map(|cause| format!("{cause}{}", next(cause.remedy())));
    let is_new = |warning: &&snapshot::Warning| {
        warning.is_for_status()
            && !snapshot.is_repeated(warning)
            && !warning.reason().is_some_and(is_reported)
    };
    let risks = snapshot
        .warnings
        .iter()
        .filter(is_new)
        .map(|warning| format!("{warning}{}", next(warning.remedy.as_ref())));
    stopped.chain(risks).collect()
}

/// Warns if the quorum device is not voting for this node, which would cost quorum at the next node failure.
fn silent_device(env: &Env<'_>) -> Option<String> {
    conf::read(env.paths).ok()?.quorum_device()?;
    let votes = corosync_client::VoteQuorum::open().ok()?.info(NodeId::NONE).ok()?;
    (votes.flags & corosync_client::info_flags::DEVICE_CAST_VOTE == 0)
        .then(|| "The quorum device is not voting for this node. Next: pcs quorum device status".to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(resources: &str) -> Document {
        let text = format!(
            "<cib><configuration><resources>{resources}</resources><constraints/></configuration></cib>"
        );
        Document::parse(&text).unwrap()
    }

    fn dummy(id: &str) -> String {
        format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'/>")
    }

    #[test]
    fn moves_are_named_until_they_expire() {
        let until = |id: &str, year: u32| {
            format!(
                "<rsc_location id='cli-ban-{id}' rsc='{id}'><rule id='r{id}' score='-INFINITY'><date_expression id='e{id}' \
                 operation='lt' end='{year}-01-01'/></rule></rsc_location>"
            )
        };
        let constraints = format!(
            "<constraints><rsc_location id='cli-prefer-A' rsc='A' node='n' score='1'/><rsc_location id='cli-ban-A' rsc='A' \
             node='m' score='-1'/>{}{}<rsc_location id='own' rsc='D' node='n' score='1'/></constraints>",
            until("B", 2001),
            until("C", 2999)
        );
        let text =
            cib(&["A", "B", "C", "D"].map(dummy).concat()).to_text().replace("<constraints/>", &constraints);
        assert_eq!(
            of_configuration(&Document::parse(&text).unwrap(), true)[0],
            "Following resources have been moved and their move constraints are still in place: 'A', 'C'"
        );
    }

    #[test]
    fn devices_are_judged_by_all_their_sets_and_bundles_by_their_containers() {
        let set = |method: &str| {
            format!("<instance_attributes><nvpair name='method' value='{method}'/></instance_attributes>")
        };
        let doc = cib(&format!(
            "<primitive id='ping' class='stonith' type='fence_heuristics_ping'>{0}</primitive>\
             <primitive id='ipmi' class='stonith' type='fence_ipmilan'>{1}{0}</primitive>\
             <bundle id='old'><rkt image='i'/></bundle><bundle id='new'><podman image='i'/></bundle>",
            set("cycle"),
            set("onoff")
        ));
        let found = of_configuration(&doc, false);
        let [cycle, bundle] = found.as_slice() else { panic!("{found:?}") };
        assert!(
            cycle.ends_with("'onoff': 'ipmi'") && bundle.starts_with("Bundle 'old' uses unsupported"),
            "{found:?}"
        );
    }

    #[test]
    fn what_does_not_run_has_its_reason_once_for_each_cause() {
        let ban = |id: &str| {
            let nodes = ["1", "2"].map(|n| {
                format!("<rsc_location id='cli-ban-{id}-{n}' rsc='{id}' node='n{n}' score='-INFINITY'/>")
            });
            nodes.concat()
        };
        let state = |n: &str| {
            format!(
                "<node_state id='{n}' uname='n{n}' in_ccm='true' crmd='online' join='member' expected='member'/>"
            )
        };
        let text = format!(
            "<cib crm_feature_set='3.16.1' have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>\
             <nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
             <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>\
             <primitive id='a' class='ocf' provider='pacemaker' type='Dummy'/><primitive id='off' class='ocf' provider='pacemaker' \
             type='Dummy'><meta_attributes id='m'><nvpair id='m1' name='target-role' value='Stopped'/></meta_attributes></primitive>\
             </resources><constraints>{}</constraints></configuration><status>{}{}</status></cib>",
            ban("a"),
            state("1"),
            state("2")
        );
        let lines = advice(&Document::parse(&text).unwrap(), Default::default(), &[]);
        assert_eq!(lines.len(), 1, "{lines:?}");
        assert!(
            lines[0].starts_with("a cannot run: ") && lines[0].ends_with("Next: pcs resource clear a"),
            "{lines:?}"
        );
    }
}
