//! Tests that a second fault, or planned work beside a fault, leaves every display true.

use event_log::history::{Interval, Outage};
use event_log::incident::{Incident, Severity as Urgency, Trigger};
use event_log::notification::{Channel, Due, Status};
use health::{Failover, Level};
use serde_json::json;
use wording::{Account, block};

use super::alerts::{Dc, failed_check, lost, with_property};
use super::blocks::{PROMOTABLE, blocks, cluster, primitives};
use super::*;

/// A check of the virtual IP `a`.
#[derive(Clone, Copy)]
struct TestedBy {
    id: &'static str,
    parameters: &'static str,
    meta: &'static str,
    is_required: bool,
}

const LINK: TestedBy = TestedBy { id: "a-link", parameters: "", meta: "", is_required: true };
const HTTP: TestedBy = TestedBy {
    id: "a-http",
    parameters: "<nvpair id='h' name='check' value='http://localhost/'/>",
    meta: "",
    is_required: false,
};
const DISK: TestedBy =
    TestedBy { id: "a-disk", parameters: "<nvpair id='d' name='check' value='/bin/disk'/>", ..HTTP };
const ROLE: TestedBy = TestedBy {
    id: "a-role",
    meta: "<nvpair id='r' name='relevo-role-check' value='true'/>",
    is_required: true,
    ..HTTP
};

fn address(checks: &[TestedBy], nodes: &[&[&str]]) -> String {
    let part = |id: &str, agent: &str, parameters: &str, meta: &str| {
        format!(
            "<primitive id='{id}' class='ocf' {agent}><instance_attributes id='{id}-i'>{parameters}</instance_attributes>\
             <meta_attributes id='{id}-m'><nvpair id='{id}-o' name='relevo-vip' value='a'/>{meta}</meta_attributes></primitive>"
        )
    };

    let mut resources = part("a", "provider='heartbeat' type='IPaddr2'", "", "");
    let mut bans = String::new();
    for &TestedBy { id, parameters, meta, is_required } in checks {
        resources += &part(id, "provider='relevo' type='healthcheck'", parameters, meta);
        let mut banned = "a".to_string();
        if !is_required {
            banned = format!("{id}-marker");
            resources += &part(&banned, "provider='pacemaker' type='Dummy'", "", "");
        }
        bans += &format!(
            "<rsc_location id='relevo-{id}' rsc='{banned}'><rule id='{id}-r' score='-INFINITY' boolean-op='or'>\
             <expression id='{id}-e' attribute='{id}' operation='eq' value='0'/>\
             <expression id='{id}-u' attribute='{id}' operation='not_defined'/></rule></rsc_location>"
        );
    }

    cluster(&resources, nodes)
        .replace("pacemaker' type='Stateful", "heartbeat' type='IPaddr2")
        .replace("<constraints/>", &format!("<constraints>{bans}</constraints>"))
}

/// Adds a rolling run that has failed at n2.
fn with_failed_run(cib: &str) -> String {
    let record = r#"{"pending":["n2"],"failure":"exit status 100"}"#;
    let set = format!(
        "<cluster_property_set id='relevo-rolling'><nvpair id='r' name='relevo-rolling' value='{record}'/>\
         </cluster_property_set></crm_config>"
    );
    cib.replace("</crm_config>", &set)
}

#[test]
fn a_check_that_fails_behind_a_broken_one_is_shown_and_is_news() {
    let broken = ["a-disk=0", "a-disk-reason=no such file"];
    let with_http = |result: &[&str]| {
        let holder = [&["a"], &broken[..], result].concat();
        let cib = address(&[DISK, HTTP], &[&holder, &[&broken[..], &["a-http=1000"]].concat()]);
        block::of_health(&of_text(&cib, &Outside::default()).health, |_| true).remove(0)
    };

    let before = with_http(&["a-http=1000"]);
    let after = with_http(&["a-http=0", "a-http-reason=Connection refused"]);
    assert_eq!(before.title.english, "the check of a fails on all nodes");
    assert_eq!(after.title.english, "a is down");
    assert!(
        block::summary(&after).contains("no such file")
            && block::summary(&after).contains("Connection refused"),
        "{after:?}"
    );
    assert!(!after.marks.is_subset(&before.marks));
}

#[test]
fn a_service_that_is_stopped_in_maintenance_sends_nothing_under_an_older_warning() {
    let healthy = address(&[HTTP], &[&["a", "a-http=1000"], &["a-http=1000"]]);
    let stopped = address(&[HTTP], &[&["a", "a-http=0", "a-http-reason=refused"], &["a-http=1000"]]);
    let mut dc = Dc::new(2, 1);
    for since_ms in 1..=3 {
        dc.note(failed_check("n2", since_ms));
        dc.run(&healthy);
    }
    assert_eq!(dc.incident().severity(), Urgency::Warning);

    let status = blocks(&dc.run(&with_property(&stopped, "maintenance-mode", "true"))).concat().join(" | ");
    assert!(status.contains("keeps a from moving there: it is in maintenance"), "{status}");
    assert!(!status.contains("last failed on n2"), "{status}");
    assert!(dc.incident().blocks().iter().all(|it| !it.is_urgent), "{:?}", dc.incident().blocks());
}

#[test]
fn the_step_for_a_service_that_is_lost_in_maintenance_ends_that_mode() {
    let on =
        |nodes: &[&[&str]]| with_property(&cluster(&primitives(&["a"]), nodes), "maintenance-mode", "true");
    let mut dc = Dc::new(2, 1);
    dc.run(&on(&[&[], &["a"]]));
    dc.note(json!({"event": "lost", "node": "n2", "resources": {"a": {"nodes": ["n2"]}}}));

    let all = blocks(&dc.run(&on(&[&[], &["offline"]])));
    let block = all.iter().find(|it| it.concat().contains("maintenance prevents its recovery")).unwrap();
    assert_eq!(block.last().unwrap(), "pcs property set maintenance-mode=false");
}

#[test]
fn all_addresses_of_a_virtual_ip_stay_down_until_they_run() {
    let second = "<primitive id='b' class='ocf' provider='heartbeat' type='IPaddr2'><meta_attributes id='b-m'>\
        <nvpair id='b-o' name='relevo-vip' value='a'/></meta_attributes></primitive></resources>";
    let on = |nodes: &[&[&str]]| {
        with_property(&address(&[], nodes).replace("</resources>", second), "maintenance-mode", "true")
    };
    let mut dc = Dc::new(2, 1);
    assert_eq!(dc.run(&on(&[&[], &["a", "b"]])).health.virtual_ips["a"], ["a", "b"]);

    let resources = json!({"a": {"nodes": ["n2"]}, "b": {"nodes": ["n2"]}});
    dc.note(json!({"event": "lost", "node": "n2", "resources": resources}));
    dc.run(&on(&[&[], &["offline"]]));

    let outages =
        Vec::from_iter(dc.incident().outages.iter().map(|it| (it.resource.as_str(), it.is_ongoing())));
    assert_eq!(outages, [("a", true), ("b", true)]);
}

#[test]
fn a_warning_during_an_outage_is_not_titled_as_that_outage() {
    let on = |nodes: [&[&str]; 2]| address(&[HTTP], &nodes);
    let mut dc = Dc::new(2, 1);
    dc.run(&on([&["a", "a-http=1000"], &["a-http=0", "a-http-reason=refused"]]));
    dc.run(&on([&["a", "a-http=0", "a-http-reason=refused"], &["a-http=0", "a-http-reason=refused"]]));

    let [warning, outage] = &dc.incidents.table().incidents()[..] else { panic!("expected two incidents") };
    assert_eq!([warning.severity(), outage.severity()], [Urgency::Warning, Urgency::Critical]);
    assert_eq!(
        Account(warning).subject("WARNING c", None, 0),
        "WARNING c: the check of a failed on n2 (refused)"
    );
}

#[test]
fn a_node_without_a_network_says_only_that_and_what_it_does_not_know() {
    let unplugged = ["a-link=0", "a-link-reason=eth0 is down"];
    let cib = address(&[LINK], &[&unplugged, &["offline"]]);
    let mut dc = Dc::new(2, 1);
    dc.note(lost("n2"));
    let status = dc.run(&cib);

    assert_eq!((status.health.level, dc.incident().severity()), (Level::Down, Urgency::Critical));
    assert_eq!(status.health.services["a"], Level::Unknown);
    assert_eq!(status.resource("a").unwrap().state, State::Unknown);

    let text = blocks(&status).concat().join(" | ");
    assert!(text.starts_with("a may be down") && text.contains("eth0 is down"), "{text}");
    assert!(!text.contains("cluster start") && !text.contains("n2 is offline"), "{text}");
}

#[test]
fn a_partition_without_quorum_does_not_call_its_resources_stopped() {
    let cib = cluster(&primitives(&["a"]), &[&[], &["offline"], &["offline"]]);
    let status = Dc::new(3, 2).run(&cib.replace("have-quorum='1'", "have-quorum='0'"));
    assert_eq!(status.resource("a").unwrap().state, State::Unknown);
}

#[test]
fn an_address_that_follows_a_role_has_no_failover_without_its_replica() {
    let with_replica = |replica: &[&str]| {
        let cib = address(&[ROLE], &[&["a", "a-role=1000"], replica]);
        let health = of_text(&cib, &Outside::default()).health;
        (health.primitives["a"].failover.clone(), health.services["a"])
    };
    assert_eq!(with_replica(&["a-role=0"]), (Failover::WithRole, Level::Ok));
    assert_eq!(with_replica(&["offline"]), (Failover::Nowhere, Level::Degraded));
}

#[test]
fn every_display_leaves_the_node_of_a_rolling_run_to_that_run() {
    let drained = cluster(&primitives(&["a"]), &[&["a"], &[]]).replace(
        "<node id='2' uname='n2'/>",
        "<node id='2' uname='n2'><instance_attributes id='s2'><nvpair id='w' name='standby' value='on'/>\
         </instance_attributes></node>",
    );
    let health = of_text(&drained, &Outside::default()).health;
    assert_eq!(health.problems[0].remedy.as_deref(), Some("relevo drain n2 --undo"));

    let cib = with_failed_run(&drained);
    let summary = block::health_summary(&of_text(&cib, &Outside::default()).health);
    assert!(summary.contains("has stopped at n2: exit status 100"), "{summary}");

    let schedule = schedule(Document::parse(&cib).unwrap(), &Settings::default()).unwrap();
    let answer = simulate::why::explain(&schedule, "a").unwrap().remove(0);
    let remedies = Vec::from_iter(answer.nodes.iter().filter_map(|it| it.unusable.as_ref()?.remedy.clone()));
    assert_eq!(remedies, [Remedy::ShowRolling]);
}

#[test]
fn a_restart_names_all_that_is_down_and_needs_no_cleanup() {
    let group = format!("<group id='g'>{}</group>", primitives(&["app", "ip"]));
    let cib = cluster(&group, &[&["app:dead"], &[]])
        .replace("operation='start' interval='0'", "operation='monitor' interval='1000'")
        .replace("rc-code='1'", "rc-code='7'")
        .replace("#start_0' value='INFINITY'", "#monitor_1000' value='1'")
        .replace("operation='stop' interval='0' call-id='2'", "operation='start' interval='0' call-id='0'");

    let status = of_text(&cib, &Outside::default());
    assert_eq!(blocks(&status), [["app, ip are down", "monitor of app failed on n1: dead", "relevo why ip"]]);
}

#[test]
fn each_crash_of_a_fast_loop_counts() {
    let mut dc = Dc::new(2, 1);
    for _ in 0..5 {
        dc.fail("monitor", "a", "n1", "dead");
        dc.fail("monitor", "a", "n1", "a second monitor has noticed it too");
        dc.note(
            json!({"event": "operation", "resource": "a", "operation": "start", "node": "n1", "took_ms": 1}),
        );
    }
    let summary =
        block::health_summary(&dc.run(&address(&[HTTP], &[&["a", "a-http=1000"], &["a-http=1000"]])).health);
    assert!(summary.contains("a keeps failing (5 times so far)"), "{summary}");
}

#[test]
fn a_past_downtime_is_not_blamed_on_a_later_fault() {
    let services = primitives(&["a", "b"]);
    let mut dc = Dc::new(3, 2);
    dc.run(&cluster(&services, &[&["b"], &[], &["a"]]));
    dc.note(json!({"event": "lost", "node": "n3", "resources": {"a": {"nodes": ["n3"], "promoted": []}}}));
    dc.run(&cluster(&services, &[&["b"], &[], &["offline"]]));
    dc.fail("start", "b", "n2", "out of memory");
    for _ in 0..2 {
        dc.run(&cluster(&services, &[&["a", "b"], &["b:out of memory"], &["offline"]]));
    }

    let subject = Account(dc.incident()).subject("WARNING c", None, 0);
    assert!(
        subject.contains("a was down") && subject.contains("n3") && !subject.contains("memory"),
        "{subject}"
    );
}

#[test]
fn a_failed_replica_is_no_cause_of_the_outage_of_a_dependent() {
    let resources = format!("<clone id='c'>{}</clone>{}", primitives(&["db"]), primitives(&["app"]));
    let order = "<constraints><rsc_order id='o1' first='c' then='app'/></constraints>";
    let cib = cluster(&resources, &[&["db", "app:syntax error"], &["db:disk full", "app:syntax error"]]);

    let all = blocks(&of_text(&cib.replace("<constraints/>", order), &Outside::default()));
    let [outage, replica] = &all[..] else { panic!("{all:?}") };
    assert!(outage[0] == "app is down" && !outage.concat().contains("disk full"), "{outage:?}");
    assert_eq!(replica[..2], ["db has 1 of 2 instances", "start of db failed on n2: disk full"]);
}

#[test]
fn no_silence_hides_a_failed_check_during_an_outage() {
    let silenced = |holder: &[&str]| {
        let cib = address(&[HTTP], &[holder, &["a-http=0", "a-http-reason=pool empty"]]);
        block::health_summary(
            &of_text(&with_property(&cib, keys::PROPERTY, "degraded:a"), &Outside::default()).health,
        )
    };
    assert_eq!(silenced(&["a", "a-http=1000"]), "ok (silenced problems: 1)");
    assert!(silenced(&["a", "a-http=0", "a-http-reason=refused"]).contains("pool empty"));
}

#[test]
fn a_check_that_does_not_run_on_a_drained_node_needs_no_repair() {
    let cib = address(&[TestedBy { is_required: true, ..HTTP }], &[&["standby=on"], &["a-http=0"]]);
    let schedule = schedule(Document::parse(&cib).unwrap(), &Settings::default()).unwrap();
    let answer = simulate::why::explain(&schedule, "a").unwrap().remove(0);

    let steps = answer.nodes.iter().flat_map(|it| &it.steps);
    let advice = Vec::from_iter(steps.filter_map(|it| it.reason.remedy.as_ref()).map(Remedy::command));
    assert_eq!(advice, ["repair n2; relevo vip shows its checks"]);
}

#[test]
fn an_outage_does_not_offer_the_node_at_which_a_rolling_run_has_failed() {
    let cib = with_failed_run(&cluster(&primitives(&["a"]), &[&["a:full"], &["standby=on"]]));
    let summary = block::health_summary(&of_text(&cib, &Outside::default()).health);
    assert!(summary.contains("has stopped at n2") && !summary.contains("--undo"), "{summary}");
}

#[test]
fn a_pending_fencing_names_the_services_that_wait_for_it() {
    let device = "<primitive id='f' class='stonith' type='fence_x'/>";
    let cib = cluster(&(primitives(&["a"]) + device), &[&[], &[], &["a"]])
        .replace("name='stonith-enabled' value='false'", "name='stonith-enabled' value='true'")
        .replace("uname='n3' in_ccm='true' crmd='online'", "uname='n3' in_ccm='false' crmd='offline'");
    let title = &blocks(&of_text(&cib, &Outside::default()))[0][0];
    assert!(title.starts_with("n3 is waiting to be fenced") && title.ends_with("a may be down"), "{title}");
}

#[test]
fn a_missing_primary_names_the_node_that_was_stopped() {
    let cib = cluster(PROMOTABLE, &[&["db", "master-db=-1"], &["db", "master-db=-1"], &["offline"]]);
    let mut dc = Dc::new(3, 2);
    dc.note(json!({"event": "left", "node": "n3"}));
    dc.run(&cib);

    let block = &dc.incident().blocks()[0];
    assert!(block::summary(block).contains("n3 is offline"), "{block:?}");
    assert_eq!(block.steps[0].text, "pcs cluster start n3");
}

#[test]
fn what_was_measured_after_a_loss_of_quorum_is_not_the_whole_downtime() {
    let service = primitives(&["a"]);
    let mut dc = Dc::new(3, 2);
    for event in [lost("n2"), lost("n3"), json!({"event": "quorum", "has": false})] {
        dc.note(event);
    }
    dc.run(
        &cluster(&service, &[&[], &["offline"], &["offline"]]).replace("have-quorum='1'", "have-quorum='0'"),
    );
    dc.run(&cluster(&service, &[&["a:full"], &["a:full"], &["offline"]]));
    dc.run(&cluster(&service, &[&["a"], &[], &[]]));

    let impact = Account(&dc.incidents.table().rows[0].incident).brief(0).impact.english;
    assert!(impact.starts_with("the downtime without quorum is unknown"), "{impact}");
}

#[test]
fn a_clone_that_is_about_to_start_does_not_wait_for_an_absent_node() {
    let clone = format!("<clone id='c'>{}</clone>", primitives(&["db"]));
    let status = of_text(&cluster(&clone, &[&[], &[], &["offline"]]), &Outside::default());
    assert_eq!(status.resource("db").unwrap().reason, None);
}

#[test]
fn a_side_of_a_split_does_not_know_whether_the_other_one_serves() {
    let failing =
        ["a", "a-http=0", "a-link=1000", "a-link-conflict=1", "a-link-warning=another host answers"];
    let status = of_text(&address(&[LINK, HTTP], &[&failing, &["offline"]]), &Outside::default());
    assert_eq!(status.health.primitives["a"].place.verdict(), health::Verdict::NotKnown);
}

#[test]
fn a_lost_role_is_not_blamed_on_the_replica_that_died_earlier() {
    let former = ["a-role=0", "a-role-reason=503 replica", "a-disk=1000"];
    let dead = ["a-role=0", "a-role-reason=refused", "a-disk=0", "a-disk-reason=dead"];
    let status = of_text(&address(&[ROLE, DISK], &[&former, &dead]), &Outside::default());
    let summary = block::health_summary(&status.health);
    assert!(
        summary.contains("no online node has the role") && summary.contains("n1: 503 replica"),
        "{summary}"
    );
}

#[test]
fn a_service_that_was_only_moved_does_not_get_the_downtime_of_the_others() {
    let outage = |resource: &str, to_ms| Outage {
        resource: resource.into(),
        from_node: "n1".into(),
        to_node: Some("n2".into()),
        time: Interval { from_ms: 0, to_ms },
        is_promotion: false,
        is_unobserved: false,
        undetected_ms: 0,
        is_address_kept: false,
    };
    let mut incident = Incident::new("i".into(), 0, Trigger::Unknown);
    incident.outages = vec![outage("app", 40_000), outage("fs", 700)];
    assert_eq!(
        Account(&incident).brief(50_000).impact.english,
        "app was down for up to 40 s, and fs for less"
    );

    incident.was_contested = true;
    assert!(Account(&incident).brief(0).impact.english.starts_with("the downtime is unknown"));
}

#[test]
fn a_check_that_was_failing_everywhere_is_not_believed_on_the_last_node() {
    let broken = ["a-disk=0", "a-disk-reason=Permission denied"];
    let holder = [&["a"], &broken[..]].concat();
    let verdict_after = |backup: &[&str]| {
        let mut dc = Dc::new(2, 1);
        dc.run(&address(&[DISK], &[backup, &holder]));
        dc.note(lost("n2"));
        dc.run(&address(&[DISK], &[&holder, &["offline"]])).health.primitives["a"].place.verdict()
    };
    assert_eq!(verdict_after(&broken), health::Verdict::Unverified);
    assert_eq!(verdict_after(&["a-disk=1000"]), health::Verdict::Down);
}

#[test]
fn a_takeover_from_a_host_without_contact_has_an_unknown_downtime() {
    let waiting = ["a-link=0", "a-link-cause=served-elsewhere", "a-link-reason=another host serves it"];
    let mut dc = Dc::new(2, 1);
    for _ in 0..7 {
        dc.run(&address(&[LINK], &[&waiting, &["offline"]]));
    }
    dc.run(&address(&[LINK], &[&["a", "a-link=1000"], &["offline"]]));
    dc.run(&address(&[LINK], &[&["a", "a-link=1000"], &["a-link=1000"]]));
    assert_eq!(Account(dc.incident()).brief(0).impact.english, "the downtime is unknown");
}

#[test]
fn an_outage_soon_after_the_start_is_critical_if_the_service_has_worked() {
    let on = |holder: &[&str]| address(&[HTTP], &[holder, &["a-http=0"]]);
    let mut dc = Dc::booting(2, 1);
    dc.run(&on(&["a", "a-http=0"]));
    assert!(dc.incidents.table().rows.is_empty(), "the web servers may still be starting");

    dc.run(&on(&["a", "a-http=1000"]));
    dc.run(&on(&["a", "a-http=0"]));
    assert_eq!(dc.incident().severity(), Urgency::Critical);
}

#[test]
fn an_outage_that_is_repaired_beside_a_silenced_fault_was_not_silenced() {
    let on = |holder| {
        with_property(&address(&[HTTP], &[&["a", holder], &["a-http=0"]]), keys::PROPERTY, "degraded:a")
    };
    let mut dc = Dc::new(2, 1);
    for holder in ["a-http=1000", "a-http=0", "a-http=1000"] {
        dc.run(&on(holder));
    }
    assert!(!dc.incident().is_open() && !dc.incident().is_silenced, "{:?}", dc.incident());
}

#[test]
fn a_check_that_fails_on_all_nodes_may_itself_need_the_repair() {
    let status = of_text(
        &address(&[DISK], &[&["a", "a-disk=0", "a-disk-since=1"], &["a-disk=0", "a-disk-since=1"]]),
        &Outside::default(),
    );
    let steps = Vec::from_iter(status.digest()[0].steps.iter().map(Remedy::command));
    assert_eq!(
        steps,
        ["repair the check, or else the service on n1", "repair the check, or else the service on n2"]
    );
}

#[test]
fn the_page_for_a_lost_primary_names_its_node_and_blames_no_replica() {
    let mut dc = Dc::new(3, 2);
    dc.note(
        json!({"event": "lost", "node": "n3", "resources": {"db": {"nodes": ["n3"], "promoted": ["n3"]}}}),
    );
    dc.run(&cluster(PROMOTABLE, &[&["db", "master-db=-1"], &["db:no WAL"], &["offline"]]));

    let incident = Account(dc.incident());
    let causes = Vec::from_iter(incident.blocks()[0].causes.iter().map(|it| it.text.clone())).join("; ");
    assert!(causes.contains("node n3 was lost") && causes.contains("no WAL"), "{causes}");
    assert_eq!(latest_subject(&dc), "CRITICAL c: db is down");
}

/// The subject of a critical alert about the latest incident.
fn latest_subject(dc: &Dc) -> String {
    let rows = &dc.incidents.table().rows;
    let channel = Channel::Script { path: "/bin/true".into() };
    let target = Target { id: "t".into(), channel, options: Default::default(), is_enabled: true };
    let row = rows.last().unwrap().clone();

    let status = Status::of(rows, &target);
    let due = Due { target: target.id, severity: row.incident.severity(), row, merged: Vec::new(), status };
    wording::alert::subject(&due, "c", 0)
}

#[test]
fn a_subject_does_not_give_one_service_the_cause_of_another() {
    let services = primitives(&["a", "b"]);
    let mut dc = Dc::new(2, 1);
    dc.run(&cluster(&services, &[&["a:no licence", "b"], &["a:no licence"]]));
    assert!(latest_subject(&dc).contains("no licence"), "{}", latest_subject(&dc));

    let failed = ["a:no licence", "b:no space"];
    dc.run(&cluster(&services, &[&failed, &failed]));
    assert_eq!(latest_subject(&dc), "CRITICAL c: a, b are down");
}

#[test]
fn a_promotion_that_fails_after_a_move_offers_to_clear_the_move() {
    let constraints = "<constraints><rsc_location id='cli-prefer-c' rsc='c' role='Promoted' node='n2' score='INFINITY'/>\
        <rsc_colocation id='with' rsc='a' with-rsc='c' with-rsc-role='Promoted' score='INFINITY'/></constraints>";
    let failure = "<lrm_rsc_op id='db_last_failure_0' operation='promote' interval='0' call-id='2' op-status='0' rc-code='1' \
        exit-reason='diverged' last-rc-change='3' transition-key='1:1:0:x'/></lrm_resource>";
    let replica = ["db", "master-db=10"];
    let mut cib = cluster(&(primitives(&["a"]) + PROMOTABLE), &[&replica, &replica])
        .replace("<constraints/>", constraints);
    let end = cib.rfind("</lrm_resource>").unwrap();
    cib.replace_range(end..end + "</lrm_resource>".len(), failure);

    let block = &blocks(&of_text(&cib, &Outside::default()))[0];
    assert_eq!(block[0], "db has no promoted instance; a, db are down");
    assert_eq!(block.last().unwrap(), "pcs resource clear c", "{block:?}");

    let ban = "<rsc_location id='cli-ban-c-on-n3' rsc='c' role='Promoted' node='n3' score='-INFINITY'/>";
    let banned = cib.replace("</constraints>", &format!("{ban}</constraints>"));
    let block = &blocks(&of_text(&banned, &Outside::default()))[0];
    assert_eq!(block[0], "db has no promoted instance; a, db are down");
    assert!(!block.join("; ").contains("pcs resource clear"), "a ban may protect data: {block:?}");
}

#[test]
fn a_stopped_fence_device_has_the_level_stopped_only_if_it_is_disabled() {
    let disabled =
        "<meta_attributes id='m'><nvpair id='t' name='target-role' value='Stopped'/></meta_attributes>";
    for (meta, level) in [("", Level::Ok), (disabled, Level::Stopped)] {
        let device = format!("<primitive id='f' class='stonith' type='fence_x'>{meta}</primitive>");
        let health = of_text(&cluster(&device, &[&[], &[]]), &Outside::default()).health;
        assert_eq!(health.services["f"], level);
    }
}
