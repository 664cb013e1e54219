//! A prediction makes the writes of the agents that it knows, and says what it has to assume about the others.

use base::iso8601::Zone;
use cib_model::nvset;
use cib_model::resource::Resource;
use simulate::what_if::{Kind, Outlook, Scenario, Trial, Unknown, at_rest};
use xml::Document;

const NOW_S: i64 = 1_785_000_000;
const PING: &str = "<clone id='gw-clone'><primitive id='gw' class='ocf' provider='pacemaker' type='ping'>\
    <instance_attributes id='gw-p'><nvpair id='gw-h' name='host_list' value='192.0.2.1'/>\
    <nvpair id='gw-n' name='name' value='reach'/></instance_attributes></primitive></clone>";
const CONNECTED: &str = "<rsc_location id='connected' rsc='addr'><rule id='rule' score='-INFINITY' boolean-op='or'>\
    <expression id='e1' attribute='reach' operation='not_defined'/>\
    <expression id='e2' attribute='reach' operation='lte' value='0'/></rule></rsc_location>\
    <rsc_location id='home' rsc='addr' node='n1' score='50'/>";

fn dummy(id: &str) -> String {
    format!("<primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'/>")
}

/// An unfenced pair at rest. Each node has the transient attribute `attribute` with the value 5.
fn pair(resources: &str, constraints: &str, attribute: &str) -> Document {
    let state = |id: u32| {
        format!(
            "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' expected='member'>\
             <transient_attributes id='{id}'><instance_attributes id='status-{id}'>\
             <nvpair id='a{id}' name='{attribute}' value='5'/></instance_attributes></transient_attributes></node_state>"
        )
    };
    let text = format!(
        "<cib validate-with='pacemaker-3.9' crm_feature_set='3.16.1' admin_epoch='0' epoch='1' num_updates='0' \
         have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>\
         <nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
         <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>{resources}</resources>\
         <constraints>{constraints}</constraints></configuration><status>{}{}</status></cib>",
        state(1),
        state(2)
    );
    at_rest(Document::parse(&text).expect("a valid CIB"), NOW_S, Zone::Fixed(0)).expect("a valid CIB")
}

fn with_ping() -> Document {
    pair(&format!("{PING}{}", dummy("addr")), CONNECTED, "other")
}

fn trial(cib: Document) -> Trial {
    Trial::new(cib, NOW_S, Zone::Fixed(0)).expect("a valid CIB")
}

fn edit(trial: &mut Trial, change: impl FnOnce(&mut Document)) {
    let mut cib = trial.cib().clone();
    change(&mut cib);
    trial.replace(cib);
}

fn set_role(trial: &mut Trial, id: &str, role: &str) {
    edit(trial, |cib| {
        let node = Resource::find(cib, id).expect("a valid CIB").node();
        nvset::set_meta(cib, node, "target-role", role);
    });
}

fn remove(trial: &mut Trial, ids: &[&str]) {
    edit(trial, |cib| {
        for id in ids {
            cib.remove(cib_model::id::find(cib, id).expect("a valid CIB").id());
        }
    });
}

fn finish(trial: Trial) -> Outlook {
    trial.finish(Scenario::default()).expect("a valid CIB")
}

fn kinds(outlook: &Outlook, id: &str) -> Vec<Kind> {
    outlook.found.changes.iter().filter(|it| it.resource == id).map(|it| it.kind).collect()
}

#[test]
fn the_stop_of_ping_stops_what_needs_its_attribute_and_the_reason_leads_back_to_it() {
    let mut trial = trial(with_ping());
    set_role(&mut trial, "gw-clone", "Stopped");
    let outlook = finish(trial);

    assert_eq!(kinds(&outlook, "addr"), [Kind::Stop]);
    assert!(outlook.found.doubts.is_empty());
    let text = outlook.lines().join("\n");
    assert!(text.contains("gw, which sets reach, is not running there"), "{text}");
    assert!(text.contains("Next: pcs resource enable gw-clone"), "{text}");
}

#[test]
fn a_deleted_ping_withdraws_the_attribute_of_its_start() {
    let mut trial = trial(with_ping());
    remove(&mut trial, &["gw-clone"]);
    assert_eq!(kinds(&finish(trial), "addr"), [Kind::Stop]);
}

#[test]
fn a_restart_of_ping_is_taken_to_end_before_its_attribute_goes() {
    let mut trial = trial(with_ping());
    set_role(&mut trial, "gw-clone", "Stopped");
    trial.wait().unwrap();
    set_role(&mut trial, "gw-clone", "Started");
    let outlook = finish(trial);

    assert_eq!(kinds(&outlook, "gw"), [Kind::Restart]);
    assert_eq!(kinds(&outlook, "addr"), []);
    let text = outlook.lines().join("\n");
    assert!(text.contains("If the restart of gw is slow, addr will be interrupted"), "{text}");
}

#[test]
fn a_resource_returns_to_a_node_whose_ping_starts_and_the_assumption_is_named() {
    let mut away = trial(with_ping());
    away.leave(vec!["n1".into()], true).unwrap();
    let mut trial = trial(away.cib().clone());
    trial.join(vec!["n1".into()]).unwrap();
    let outlook = finish(trial);

    assert!(outlook.lines().contains(&"addr moves from n2 to n1.".to_string()), "{:?}", outlook.lines());
    let [doubt] = &outlook.found.doubts[..] else { panic!("{:?}", outlook.found.doubts) };
    assert_eq!(doubt.cause, Unknown::Check { check: "gw".into(), nodes: vec!["n1".into()] });
    assert_eq!(doubt.resources, ["addr"]);
}

#[test]
fn an_attribute_of_an_unknown_agent_is_named_with_its_readers() {
    let mut trial = trial(pair(&(dummy("probe") + &dummy("addr")), CONNECTED, "reach"));
    set_role(&mut trial, "probe", "Stopped");
    let outlook = finish(trial);

    let [doubt] = &outlook.found.doubts[..] else { panic!("{:?}", outlook.found.doubts) };
    assert_eq!(doubt.cause, Unknown::Attribute { name: "reach".into() });
    assert_eq!(doubt.resources, ["addr"]);
}

#[test]
fn the_start_of_a_promotable_clone_names_what_depends_on_its_scores() {
    let clone = format!(
        "<clone id='db-clone'><meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/>\
         </meta_attributes>{}</clone>",
        dummy("db")
    );
    let beside =
        "<rsc_colocation id='c' rsc='addr' with-rsc='db-clone' with-rsc-role='Promoted' score='INFINITY'/>";
    let mut stopping = trial(pair(&(clone + &dummy("addr")), beside, "master-db"));
    set_role(&mut stopping, "db-clone", "Stopped");
    stopping.wait().unwrap();

    let mut starting = trial(stopping.cib().clone());
    assert!(finish(stopping).found.doubts.is_empty());
    set_role(&mut starting, "db-clone", "Started");
    let outlook = finish(starting);

    let [doubt] = &outlook.found.doubts[..] else { panic!("{:?}", outlook.found.doubts) };
    assert_eq!(doubt.cause, Unknown::PromotionScores { resource: "db".into() });
    assert_eq!(doubt.resources, ["db", "addr"]);
}

#[test]
fn a_new_loop_of_orderings_is_named_although_nothing_waits_yet() {
    let resources = format!("{}<group id='g'>{}{}</group>", dummy("vip"), dummy("ip2"), dummy("app"));
    let with_order = |first: &str, then: &str| {
        let mut trial = trial(pair(&resources, "<rsc_order id='o1' first='vip' then='ip2'/>", "other"));
        edit(&mut trial, |cib| {
            let section = cib_model::find::constraints(cib);
            cib.append_with(section, "rsc_order", &[("id", "o2"), ("first", first), ("then", then)]);
        });
        finish(trial)
    };

    let outlook = with_order("app", "vip");
    assert_eq!(outlook.found.changes, []);
    assert_eq!(outlook.found.ordering_loop, ["vip", "ip2", "app"]);
    assert!(with_order("vip", "g").found.ordering_loop.is_empty());
}

#[test]
fn a_deletion_names_the_constraints_that_go_with_it() {
    let mut deletion = trial(with_ping());
    remove(&mut deletion, &["addr", "connected", "home"]);
    assert_eq!(finish(deletion).deleted_constraints, ["connected", "home"]);

    let mut alone = trial(with_ping());
    remove(&mut alone, &["home"]);
    assert!(finish(alone).deleted_constraints.is_empty());
}

/// The virtual IP `addr` prefers n1, and needs a check with these parameters. The unit `hello` runs on both nodes.
fn with_checked_unit(parameters: &str) -> Document {
    let owner = |id: &str| {
        format!(
            "<meta_attributes id='{id}-m'><nvpair id='{id}-o' name='relevo-vip' value='addr'/></meta_attributes>"
        )
    };
    let resources = format!(
        "<clone id='hello-clone'><primitive id='hello' class='systemd' type='hello.service'/></clone>\
         <clone id='reach-clone'><primitive id='reach' class='ocf' provider='relevo' type='healthcheck'>\
         <instance_attributes id='p'>{parameters}</instance_attributes>{}</primitive></clone>\
         <primitive id='addr' class='ocf' provider='heartbeat' type='IPaddr2'>{}</primitive>",
        owner("reach"),
        owner("addr")
    );
    pair(&resources, &CONNECTED.replace("'connected'", "'relevo-connected'"), "other")
}

fn ban_unit_from_holder(trial: &mut Trial) {
    edit(trial, |cib| {
        let section = cib_model::find::constraints(cib);
        let ban = [("id", "ban"), ("rsc", "hello-clone"), ("node", "n1"), ("score", "-INFINITY")];
        cib.append_with(section, "rsc_location", &ban);
    });
}

#[test]
fn an_address_leaves_with_the_unit_that_its_check_tests_and_returns_with_it() {
    let mut banning = trial(with_checked_unit("<nvpair id='u' name='unit' value='hello'/>"));
    ban_unit_from_holder(&mut banning);
    banning.settle(Default::default()).unwrap();
    let mut clearing = trial(banning.cib().clone());
    assert!(finish(banning).lines().contains(&"addr moves from n1 to n2.".to_string()));

    remove(&mut clearing, &["ban"]);
    assert!(finish(clearing).lines().contains(&"addr moves from n2 to n1.".to_string()));
}

#[test]
fn a_check_may_test_a_service_that_stops_on_the_holder() {
    let mut trial = trial(with_checked_unit("<nvpair id='u' name='check' value='http://localhost/'/>"));
    ban_unit_from_holder(&mut trial);
    let text = finish(trial).lines().join("\n");
    assert!(text.contains("addr may move if one of its checks tests hello"), "{text}");
}

#[test]
fn what_is_ordered_after_a_dependent_of_the_primary_is_in_doubt_too() {
    let clone = format!(
        "<clone id='db-clone'><meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/>\
         <nvpair id='t' name='target-role' value='Stopped'/></meta_attributes>{}</clone>",
        dummy("db")
    );
    let orders = "<rsc_order id='o1' first='db-clone' first-action='promote' then='site' then-action='start'/>\
        <rsc_order id='o2' first='site' then='job'/>";
    let mut trial = trial(pair(&(clone + &dummy("site") + &dummy("job")), orders, "master-db"));
    set_role(&mut trial, "db-clone", "Started");
    assert_eq!(finish(trial).found.doubts[0].resources, ["db", "job", "site"]);
}
