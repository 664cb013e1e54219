//! The WARNINGS section of `pcs status`.

use cib_model::find;
use scheduler::ClusterState;
use simulate::why::ReasonKind;
use snapshot::{Code, Finding, Silenced, Snapshot};
use status::protection::Verdict;
use xml::Document;

use crate::constraint::moved_resources;
use crate::report::quoted_list;
use crate::resource::bundle;

/// The warnings that follow from the configuration alone.
pub(super) fn of_configuration(cib: &Document, has_sbd: bool) -> Vec<String> {
    let mut found = of_devices(cib, has_sbd);
    let (mut moved, silenced) = (moved_resources(cib), Silenced::of(cib));
    moved.retain(|id| !silenced.covers(&Code::LeftOver.of(id)));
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
    let silenced = Silenced::of(cib);
    let risky = snapshot::risky_devices(cib);
    let with = |code: Code| {
        let own = risky.iter().filter(|it| it.code == code && !silenced.covers(&code.of(&it.subject)));
        let ids: Vec<&str> = own.map(|it| it.subject.as_str()).collect();
        (!ids.is_empty()).then(|| quoted_list(ids))
    };
    found.extend(with(Code::FenceAction).map(|list| {
        format!(
            "Following stonith devices have the 'action' option set, it is recommended to set 'pcmk_off_action', \
             'pcmk_reboot_action' instead: {list}"
        )
    }));
    found.extend(with(Code::FenceCycle).map(|list| {
        format!(
            "Following stonith devices have the 'method' option set to 'cycle' which is potentially dangerous, please \
             consider using 'onoff': {list}"
        )
    }));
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
    let errors = snapshot::configuration_errors(cluster, &scheduler::constraints::read(cluster));
    errors.iter().map(|error| format!("error: {error}")).collect()
}

/// The findings that the rest of `pcs status` lacks.
pub(super) fn of_running_cluster(snapshot: &Snapshot, is_on_terminal: bool) -> Vec<String> {
    let failed_device = match snapshot.protection.as_ref().map(|it| &it.verdict) {
        Some(Verdict::DeviceFailed { device, .. }) => Some(device),
        _ => None,
    };

    let is_new = |finding: &&Finding| match finding.code {
        // `pcs status` reports these in upstream's way, or among its notices about fencing.
        Code::Protection
        | Code::Fencing
        | Code::MaintenanceMode
        | Code::StopAllResources
        | Code::LeftOver
        | Code::Blocked
        | Code::Unmanaged
        | Code::FenceAction
        | Code::FenceCycle
        | Code::Configuration => false,
        // This is upstream's default for a pair.
        Code::WaitForAll => false,
        // Like the health and the incidents, these are not for scripts.
        Code::EnabledUnit
        | Code::Rolling
        | Code::Notification
        | Code::FailoverUnchecked
        | Code::UnprotectedTraffic => is_on_terminal,
        _ if finding.reason() == Some(&ReasonKind::NoFenceDevices) => false,
        Code::Stopped if matches!(finding.reason(), Some(ReasonKind::NoQuorum { .. })) => !finding.is_repeat,
        Code::Stopped => !finding.resources.iter().all(|id| Some(id) == failed_device),
        _ => finding.is_warning && !finding.is_repeat,
    };
    snapshot.findings.iter().filter(is_new).map(Finding::line).collect()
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
        let snapshot = Snapshot::new(&Document::parse(&text).unwrap().into(), &Default::default()).unwrap();
        let lines = of_running_cluster(&snapshot, false);
        assert_eq!(lines.len(), 1, "{lines:?}");
        assert!(
            lines[0].starts_with("a cannot run: ") && lines[0].ends_with("Next: pcs resource clear a"),
            "{lines:?}"
        );
    }
}
