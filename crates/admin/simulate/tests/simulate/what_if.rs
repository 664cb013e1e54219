//! `relevo what-if` predicts what the cluster would do, and changes nothing.

use base::iso8601::Zone;
use simulate::what_if::{Change, Kind, Prediction, Scenario, Trial, at_rest, predict};
use xml::Document;

const NOW_S: i64 = 1_785_000_000;

const FENCED: &str = r#"<primitive id="power" class="stonith" type="fence_x"/>"#;
const UNFENCED: &str = r#"<nvpair id="o-s" name="stonith-enabled" value="false"/>"#;

/// A resource of a pair: its configuration and where it runs.
fn resource(id: &str, inside: &str) -> String {
    format!(
        r#"<primitive id="{id}" class="ocf" provider="pacemaker" type="Dummy">{inside}<operations>
        <op id="{id}-m" name="monitor" interval="10s"/></operations></primitive>"#
    )
}

/// A node's history of a running or stopped resource.
fn history(id: &str, runs: bool) -> String {
    let result = |key: &str, task: &str, interval: u32, call: u32, code: u32| {
        format!(
            r#"<lrm_rsc_op id="{id}_{key}" operation_key="{id}_{task}_{interval}" operation="{task}" interval="{interval}"
            transition-key="1:1:{code}:aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa" call-id="{call}" rc-code="{code}" op-status="0"
            transition-magic="0:{code};1:1:{code}:aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa" crm_feature_set="3.19.0"
            last-rc-change="1784999000"/>"#
        )
    };
    let results = match runs {
        true => result("last_0", "start", 0, 5, 0) + &result("monitor_10000", "monitor", 10_000, 6, 0),
        false => result("last_0", "monitor", 0, 4, 7),
    };
    format!(
        r#"<lrm_resource id="{id}" class="ocf" provider="pacemaker" type="Dummy">{results}</lrm_resource>"#
    )
}

/// Nodes alpha, beta and (if it is asked for) gamma; `web` and `db` run on alpha.
fn cluster(options: &str, web: &str, more: &str, constraints: &str, has_gamma: bool) -> Document {
    let names: &[&str] = if has_gamma { &["alpha", "beta", "gamma"] } else { &["alpha", "beta"] };
    let nodes: String = names
        .iter()
        .enumerate()
        .map(|(at, name)| format!(r#"<node id="{}" uname="{name}"/>"#, at + 1))
        .collect();
    let states: String = names
        .iter()
        .enumerate()
        .map(|(at, name)| {
            let id = at + 1;
            let history = history("web", at == 0) + &history("db", at == 0);
            format!(
                r#"<node_state id="{id}" uname="{name}" in_ccm="true" crmd="online" join="member" expected="member">
                <lrm id="{id}"><lrm_resources>{history}</lrm_resources></lrm></node_state>"#
            )
        })
        .collect();
    let resources = resource("web", web) + &resource("db", "") + more;
    let sticky = r#"<rsc_defaults><meta_attributes id="d"><nvpair id="d-s" name="resource-stickiness" value="1"/></meta_attributes></rsc_defaults>"#;
    let text = format!(
        r#"<cib crm_feature_set="3.19.0" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"
        have-quorum="1" dc-uuid="1"><configuration><crm_config><cluster_property_set id="o">{options}</cluster_property_set>
        </crm_config><nodes>{nodes}</nodes><resources>{resources}</resources><constraints>{constraints}</constraints>{sticky}
        </configuration><status>{states}</status></cib>"#
    );
    Document::parse(&text).expect("well-formed")
}

fn lost(keeps_quorum: bool) -> Scenario {
    Scenario { lost: vec!["alpha".into()], keeps_quorum, failed: Vec::new() }
}

fn fails(resource: &str) -> Scenario {
    Scenario { failed: vec![resource.into()], ..Scenario::default() }
}

fn ask(cib: Document, scenario: &Scenario) -> Result<Prediction, simulate::what_if::Error> {
    let before = at_rest(cib, NOW_S, Zone::Fixed(0))?;
    predict(&before, before.clone(), scenario, NOW_S, Zone::Fixed(0))
}

/// What happens to a resource: kind, from and to.
fn of(found: &Prediction, resource: &str) -> Vec<(Kind, String, String)> {
    let own = found.changes.iter().filter(|change| change.resource == resource);
    own.map(|Change { kind, from, to, .. }| (*kind, from.join(" "), to.join(" "))).collect()
}

#[test]
fn a_lost_node_is_fenced_and_its_resources_move() {
    let found = ask(cluster("", "", FENCED, "", false), &lost(true)).unwrap();
    assert_eq!(found.fenced, ["alpha"]);
    assert_eq!(of(&found, "web"), [(Kind::Move, "alpha".into(), "beta".into())]);
    assert_eq!(of(&found, "db"), [(Kind::Move, "alpha".into(), "beta".into())]);
    assert!(found.is_settled);

    let found = ask(cluster(UNFENCED, "", "", "", false), &lost(true)).unwrap();
    assert!(found.fenced.is_empty());
    assert_eq!(of(&found, "web"), [(Kind::Move, "alpha".into(), "beta".into())]);
}

#[test]
fn a_lost_remote_node_is_fenced_and_a_lost_guest_is_restarted() {
    let remote = r#"<primitive id="far" class="ocf" provider="pacemaker" type="remote"><operations>
        <op id="far-m" name="monitor" interval="30s"/></operations></primitive>"#;
    let guest = resource(
        "vm",
        r#"<meta_attributes id="g"><nvpair id="g-n" name="remote-node" value="far"/></meta_attributes>"#,
    );
    let constraints = r#"<rsc_location id="l1" rsc="web" node="far" score="100"/>
        <rsc_location id="l2" rsc="web" node="beta" score="50"/>"#;
    let scenario = Scenario { lost: vec!["far".into()], keeps_quorum: true, failed: Vec::new() };
    let found = ask(cluster("", "", &[FENCED, remote].concat(), constraints, false), &scenario).unwrap();
    assert_eq!(
        (of(&found, "web"), found.fenced),
        (vec![(Kind::Move, "far".into(), "beta".into())], vec!["far".into()])
    );
    let found = ask(cluster("", "", &[FENCED, &guest].concat(), constraints, false), &scenario).unwrap();
    assert_eq!(of(&found, "web"), [(Kind::Restart, String::new(), "far".into())]);
}

#[test]
fn a_failed_resource_that_cannot_stop_is_reported() {
    let unmanaged =
        r#"<meta_attributes id="m"><nvpair id="m-m" name="is-managed" value="false"/></meta_attributes>"#;
    let order = r#"<rsc_order id="o1" first="web" first-action="stop" then="db" then-action="stop" symmetrical="false"/>"#;
    let trial = Trial::new(cluster(UNFENCED, unmanaged, "", order, false), NOW_S, Zone::Fixed(0)).unwrap();
    let outlook = trial.finish(fails("db")).unwrap();
    assert_eq!(of(&outlook.found, "db"), [(Kind::Unrecovered, "alpha".into(), String::new())]);

    let line = &outlook.lines()[0];
    assert!(line.starts_with("db remains failed on alpha: ") && line.contains("web"), "{line}");
}

const WEB_ON_FAR: &str = r#"<rsc_location id="l1" rsc="web" node="far" score="100"/>"#;
const GUEST: &str =
    r#"<meta_attributes id="g"><nvpair id="g-n" name="remote-node" value="far"/></meta_attributes>"#;
const LOOP: &str = r#"<rsc_order id="o1" first="db" then="web"/><rsc_order id="o2" first="web" then="db"/>"#;

fn is_stalled(found: &Prediction, resource: &str, task: &str) -> bool {
    let text = format!("{resource} cannot {task} yet: the orderings form a loop that includes");
    found.changes.iter().any(|change| change.kind == Kind::Stalled && change.to_string().starts_with(&text))
}

#[test]
fn actions_in_an_ordering_loop_are_stalled_and_not_done() {
    let found = ask(cluster(UNFENCED, "", "", LOOP, false), &fails("web")).unwrap();
    assert!(found.changes.iter().all(|change| change.kind == Kind::Stalled), "{found:?}");
    assert!(is_stalled(&found, "web", "stop") && is_stalled(&found, "db", "stop"), "{found:?}");

    let found = ask(cluster(UNFENCED, "", "", LOOP, false), &lost(true)).unwrap();
    assert_eq!(of(&found, "web")[0], (Kind::Stop, "alpha".into(), String::new()));
    assert!(is_stalled(&found, "web", "start"), "{found:?}");
}

#[test]
fn a_stalled_move_is_reported_after_its_constraint_is_gone() {
    let ban = r#"<rsc_location id="l1" rsc="web" node="alpha" score="-INFINITY"/>"#;
    let mut trial = Trial::new(cluster(UNFENCED, "", "", LOOP, false), NOW_S, Zone::Fixed(0)).unwrap();
    trial.replace(cluster(UNFENCED, "", "", &[LOOP, ban].concat(), false));
    trial.wait().unwrap();
    trial.replace(cluster(UNFENCED, "", "", LOOP, false));

    let found = trial.finish(Scenario::default()).unwrap().found;
    assert!(is_stalled(&found, "web", "stop"), "{found:?}");
}

#[test]
fn a_remote_node_with_a_reconnect_interval_is_fenced_once() {
    let interval = r#"<instance_attributes id="i"><nvpair id="i-r" name="reconnect_interval" value="60"/></instance_attributes>"#;
    let remote = resource("far", interval).replace("Dummy", "remote");
    let found = ask(cluster("", "", &[FENCED, &remote].concat(), WEB_ON_FAR, false), &fails("far")).unwrap();

    assert_eq!(found.fenced, ["far"]);
    assert!(found.is_settled);
}

#[test]
fn a_replica_stays_down_after_the_loss_of_its_host() {
    let bundle = format!(
        r#"<bundle id="b"><podman image="x" replicas="2"/><network control-port="3121"/>{}</bundle>"#,
        resource("app", "")
    );
    for (options, device) in [("", FENCED), (UNFENCED, "")] {
        let found = ask(cluster(options, "", &[device, &bundle].concat(), "", false), &lost(true)).unwrap();
        assert!(found.is_settled, "{found:?}");
        assert!(matches!(of(&found, "app")[..], [(Kind::Stop, _, _)]), "{found:?}");

        let container = found.changes.iter().find(|change| change.resource.starts_with("b-podman")).unwrap();
        assert!(container.obstacle.as_ref().unwrap().to_string().contains("replicas-per-host"), "{found:?}");
    }
}

#[test]
fn why_names_the_failed_connection_of_an_unmanaged_guest() {
    let cib = cluster("", "", &[FENCED, &resource("vm", GUEST)].concat(), WEB_ON_FAR, false);
    let mut cib = at_rest(cib, NOW_S, Zone::Fixed(0)).unwrap();
    let meta = cib.root_element().descendants().find(|element| element.attr("id") == Some("g")).unwrap().id();
    cib.append_with(meta, "nvpair", &[("id", "g-m"), ("name", "is-managed"), ("value", "false")]);

    let mut request = simulate::sim::Request::full(NOW_S, None);
    let before = simulate::sim::run(&cib, &request).unwrap().decided.unwrap();
    let host = &simulate::why::explain(&before, "far").unwrap()[0].active_on[0];
    request.injections.op_inject.push(format!("far_monitor_30000@{host}=1"));
    let schedule = simulate::sim::run(&cib, &request).unwrap().decided.unwrap();

    for id in ["far", "web"] {
        let reason = simulate::why::explain(&schedule, id).unwrap()[0].reasons[0].to_string();
        assert!(reason.starts_with(&format!("the monitor operation of far failed on {host}")), "{reason}");
    }
}

#[test]
fn a_resource_that_may_run_nowhere_else_stops_and_says_why() {
    let ban = r#"<rsc_location id="l1" rsc="web" node="beta" score="-INFINITY"/>"#;
    let found = ask(cluster(UNFENCED, "", "", ban, false), &lost(true)).unwrap();
    assert_eq!(of(&found, "web"), [(Kind::Stop, "alpha".into(), String::new())]);
    let obstacle =
        found.changes.iter().find(|change| change.resource == "web").and_then(|c| c.obstacle.as_ref());
    assert_eq!(obstacle.map(|reason| reason.cause.as_str()), Some("l1"));
}

#[test]
fn without_quorum_nothing_starts() {
    let found = ask(cluster(UNFENCED, "", "", "", true), &lost(false)).unwrap();
    assert_eq!(of(&found, "web"), [(Kind::Stop, "alpha".into(), String::new())]);
}

/// The stop of `db` waits for that of `web`, whose node cannot be fenced.
#[test]
fn without_quorum_a_stop_does_not_wait_for_the_lost_node() {
    let rules =
        r#"<rsc_location id="l" rsc="db" node="beta" score="50"/><rsc_order id="o1" first="db" then="g"/>"#;
    let text = cluster("", "", FENCED, rules, true).to_text();
    let grouped = text.replace("<primitive id=\"web\"", "<group id=\"g\"><primitive id=\"web\"");
    let cib =
        Document::parse(&grouped.replace("<primitive id=\"db\"", "</group><primitive id=\"db\"")).unwrap();
    let found = ask(cib, &lost(false)).unwrap();
    assert_eq!(of(&found, "db"), [(Kind::Stop, "beta".into(), String::new())]);
    assert!(found.is_settled && found.fenced.is_empty());
}

#[test]
fn an_unmanaged_resource_is_neither_stopped_nor_recovered() {
    let unmanaged =
        r#"<meta_attributes id="m"><nvpair id="m-m" name="is-managed" value="false"/></meta_attributes>"#;
    let cib = cluster(UNFENCED, unmanaged, "", "", false);
    assert!(ask(cib.clone(), &fails("web")).unwrap_err().to_string().contains("web is unmanaged"));
    let mut trial = Trial::new(cib, NOW_S, Zone::Fixed(0)).unwrap();
    trial.leave(vec!["alpha".into()], true).unwrap();
    let left = "web is unmanaged: it keeps running on alpha without cluster control.";
    assert_eq!(trial.finish(Scenario::default()).unwrap().lines(), ["db moves from alpha to beta.", left]);
}

#[test]
fn a_failure_restarts_a_resource_until_its_threshold_is_reached() {
    let found = ask(cluster(UNFENCED, "", "", "", false), &fails("web")).unwrap();
    assert_eq!(of(&found, "web"), [(Kind::Restart, String::new(), "alpha".into())]);
    assert!(of(&found, "db").is_empty());
    let threshold = r#"<meta_attributes id="m"><nvpair id="m-t" name="migration-threshold" value="1"/></meta_attributes>"#;
    let found = ask(cluster(UNFENCED, threshold, "", "", false), &fails("web")).unwrap();
    assert_eq!(of(&found, "web"), [(Kind::Move, "alpha".into(), "beta".into())]);
}

#[test]
fn an_unknown_name_gets_a_suggestion() {
    let error = ask(cluster("", "", "", "", false), &fails("wbe")).unwrap_err();
    assert!(error.to_string().contains("resource 'wbe' does not exist (did you mean 'web'?)"), "{error}");
    let scenario = Scenario { lost: vec!["alpa".into()], ..Scenario::default() };
    let error = ask(cluster("", "", "", "", false), &scenario).unwrap_err();
    assert!(error.to_string().contains("node 'alpa' does not exist (did you mean 'alpha'?)"), "{error}");
}

#[test]
fn a_node_may_be_named_without_its_domain() {
    let cib = Document::parse(
        &cluster(UNFENCED, "", "", "", false).to_text().replace("alpha", "alpha.example.com"),
    )
    .unwrap();
    let found = ask(cib, &lost(true)).unwrap();
    assert_eq!(of(&found, "web"), [(Kind::Move, "alpha.example.com".into(), "beta".into())]);
}

#[test]
fn a_new_resource_that_cannot_start_is_reported() {
    let before = at_rest(cluster("", "", "", "", false), NOW_S, Zone::Fixed(0)).unwrap();
    let more = resource("new", "");
    let after = at_rest(cluster("", "", &more, "", false), NOW_S, Zone::Fixed(0)).unwrap();
    let found = predict(&before, after, &Scenario::default(), NOW_S, Zone::Fixed(0)).unwrap();
    assert_eq!(of(&found, "new"), [(Kind::Nowhere, String::new(), String::new())]);
    let obstacle =
        found.changes.iter().find(|change| change.resource == "new").and_then(|c| c.obstacle.as_ref());
    assert_eq!(obstacle.map(|reason| reason.cause.as_str()), Some("no-fencing"));
}

/// alpha cannot be fenced, so the other nodes still consider the resource active there.
#[test]
fn resources_of_a_lost_node_are_not_recovered_without_quorum() {
    let found = ask(cluster("", "", FENCED, "", true), &lost(false)).expect("an answer");
    let web = found.changes.iter().find(|change| change.resource == "web").expect("something happens to it");
    assert_eq!((web.kind, web.from.as_slice(), web.to.len()), (Kind::Stop, &["alpha".to_string()][..], 0));
    assert!(web.obstacle.as_ref().is_some_and(|reason| reason.to_string().contains("no quorum")), "{web:?}");
}

#[test]
fn a_partition_without_quorum_changes_nothing_on_a_node_that_is_already_lost() {
    let text = cluster("", "", FENCED, "", true).to_text();
    let text = text.replace(r#"have-quorum="1""#, r#"have-quorum="0""#);
    let text = text.replacen(r#"in_ccm="true" crmd="online""#, r#"in_ccm="false" crmd="offline""#, 1);
    let found = ask(Document::parse(&text).unwrap(), &Scenario::default()).unwrap();
    assert_eq!(found.changes, []);
}
