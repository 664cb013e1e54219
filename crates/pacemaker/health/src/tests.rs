use event_log::{Entry, Event};
use wording::Describe;
use xml::Document;

use super::*;

const ONLINE: &str = "in_ccm='true' crmd='online' join='member' expected='member'";
const OFFLINE: &str = "in_ccm='false' crmd='offline' join='down' expected='down'";
pub(crate) const DISABLED: &str =
    "<meta_attributes id='m'><nvpair id='t' name='target-role' value='Stopped'/></meta_attributes>";
const AGENT: &str = "class='ocf' provider='pacemaker' type='Stateful'";

pub(crate) fn primitive(id: &str, content: &str) -> String {
    format!("<primitive id='{id}' {AGENT}>{content}</primitive>")
}

/// `history` is `offline`, or has words such as `db:start:0`: a resource, its last operation and the exit code.
fn node(number: u8, history: &str) -> String {
    let resource = |word: &str| {
        let [id, task, code] = word.split(':').collect::<Vec<_>>()[..] else { return String::new() };
        format!(
            "<lrm_resource id='{id}' {AGENT}><lrm_rsc_op id='{id}_last_0' operation_key='{id}_{task}_0' operation='{task}' \
             interval='0' call-id='1' op-status='0' rc-code='{code}' exit-reason='no space' op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8' \
             transition-key='1:1:0:00000000-0000-0000-0000-000000000000'/></lrm_resource>"
        )
    };
    let resources: String = history.split(' ').map(resource).collect();
    let state = if history == "offline" { OFFLINE } else { ONLINE };
    format!(
        "<node_state id='{number}' uname='n{number}' {state}><lrm><lrm_resources>{resources}</lrm_resources></lrm></node_state>"
    )
}

pub(crate) fn cib(resources: &str, constraints: &str, [first, second]: [&str; 2]) -> String {
    format!(
        "<cib validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='1'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set>\
         </crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>{resources}</resources>\
         <constraints>{constraints}</constraints></configuration><status>{}{}</status></cib>",
        node(1, first),
        node(2, second)
    )
}

pub(crate) fn health(cib: &str, log: &[Entry]) -> Health {
    let schedule =
        scheduler::schedule(Document::parse(cib).unwrap(), &scheduler::Settings::default()).unwrap();
    let mut facts = Facts::default();
    for entry in log {
        facts.note(entry);
    }
    Health::of(&schedule, &facts)
}

fn of_service(cib: &str) -> (Level, Option<(Reason, Origin)>) {
    let health = health(cib, &[]);
    (health.services["a"], health.problems_of("a").next().map(|it| (it.reason.clone(), it.origin)))
}

pub(crate) fn ban(node: &str) -> String {
    format!("<rsc_location id='ban-{node}' rsc='a' node='{node}' score='-INFINITY'/>")
}

pub(crate) fn summary(health: &Health) -> String {
    let problems = Vec::from_iter(health.problems.iter().map(|it| it.describe().english));
    format!("{}: {}", health.level.name(), problems.join("; "))
}

#[test]
fn the_addresses_of_a_virtual_ip_share_their_problems() {
    let address = |id: &str| {
        format!(
            "<primitive id='{id}' class='ocf' provider='heartbeat' type='IPaddr2'><meta_attributes id='{id}-m'>\
             <nvpair id='{id}-o' name='relevo-vip' value='a'/></meta_attributes></primitive>"
        )
    };
    let found = health(&cib(&(address("a") + &address("b")), "", ["", ""]), &[]);

    assert_eq!(found.problems.iter().map(|it| it.resource.as_deref()).collect::<Vec<_>>(), [Some("a")]);
    assert_eq!([found.services["a"], found.services["b"]], [Level::Down; 2]);
}

#[test]
fn a_primitive_is_ok_only_if_it_runs_once_and_can_fail_over() {
    let of = |constraints: &str, nodes| of_service(&cib(&primitive("a", ""), constraints, nodes));
    assert_eq!(of("", ["a:start:0", ""]), (Level::Ok, None));
    assert_eq!(of(&ban("n2"), ["a:start:0", "offline"]), (Level::Ok, None));
    assert_eq!(
        of("", ["a:start:0", "offline"]),
        (Level::Degraded, Some((Reason::NoFailover, Origin::Expected)))
    );
    assert_eq!(of("", ["", ""]), (Level::Down, Some((Reason::NotRunning, Origin::Transition))));
    assert_eq!(of(&ban("n1"), ["", "offline"]), (Level::Down, Some((Reason::NotRunning, Origin::Fault))));
    assert_eq!(of("", ["a:stop:1", ""]), (Level::Unknown, Some((Reason::Unconfirmed, Origin::Fault))));

    let twice = Reason::RunsTwice { nodes: vec!["n1".into(), "n2".into()], is_promoted: false };
    assert_eq!(of("", ["a:start:0"; 2]), (Level::Down, Some((twice, Origin::Fault))));
}

#[test]
fn a_clone_needs_its_replicas_and_one_primary() {
    let promotable =
        "<meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/></meta_attributes>";
    let clone = format!("<clone id='c'>{promotable}{}</clone>", primitive("a", ""));
    let of = |nodes| health(&cib(&clone, "", nodes), &[]);

    assert_eq!(of(["a:promote:0", "a:start:0"]).level, Level::Ok);
    assert_eq!(of(["a:start:0"; 2]).problems[0].reason, Reason::NoPrimary);
    assert!(matches!(of(["a:promote:0"; 2]).problems[0].reason, Reason::RunsTwice { is_promoted: true, .. }));

    let lacking = of(["a:promote:0", "a:start:1"]);
    assert_eq!(lacking.services["c"], Level::Degraded);
    assert_eq!(summary(&lacking), "degraded: a has 1 of 2 instances (start failed on n2: no space)");
}

#[test]
fn what_needs_a_disabled_resource_is_stopped_on_purpose() {
    let both = primitive("b", DISABLED) + &primitive("a", "");
    let level = |resources: &str, constraints: &str| of_service(&cib(resources, constraints, ["", ""])).0;
    assert_eq!(level(&format!("<group id='g'>{both}</group>"), ""), Level::Stopped);
    assert_eq!(level(&both, "<rsc_order id='x' first='b' then='a'/>"), Level::Stopped);
    assert_eq!(
        level(&both, "<rsc_colocation id='x' rsc='a' with-rsc='b' score='INFINITY'/>"),
        Level::Stopped
    );

    let optional =
        format!("<rsc_order id='x' first='b' then='a' kind='Optional'/>{}{}", ban("n1"), ban("n2"));
    assert_eq!(level(&both, &optional), Level::Down);
}

#[test]
fn a_minority_does_not_know_what_runs() {
    let minority =
        cib(&primitive("a", ""), "", ["", "offline"]).replace("have-quorum='1'", "have-quorum='0'");
    assert_eq!(of_service(&minority).0, Level::Unknown);
    assert_eq!(health(&minority, &[]).problems[0].reason, Reason::NoQuorum);
}

pub(crate) fn loss() -> Entry {
    Entry::new(0, Event::Lost { node: "n2".into(), noticed_after_ms: None, resources: BTreeMap::new() })
}

#[test]
fn only_a_node_that_was_lost_is_a_fault() {
    let origin = |log: &[Entry]| health(&cib("", "", ["", "offline"]), log).problems[0].origin;
    assert_eq!(origin(&[loss()]), Origin::Fault);
    assert_eq!(origin(&[Entry::new(0, Event::Left { node: "n2".into() })]), Origin::Expected);
}

/// Gives the first node a transient attribute.
pub(crate) fn with_attribute(cib: &str, name: &str, value: &str) -> String {
    let set = format!(
        "<transient_attributes id='1'><instance_attributes id='status-1'>\
         <nvpair id='v' name='{name}' value='{value}'/></instance_attributes></transient_attributes></node_state>"
    );
    cib.replacen("</node_state>", &set, 1)
}

#[test]
fn an_address_needs_a_result_and_a_second_node() {
    let address = "class='ocf' provider='heartbeat' type='IPaddr2'";
    let resources = format!(
        "<primitive id='a' {address}/><primitive id='a-link' class='ocf' provider='relevo' type='healthcheck'/>"
    );
    let rule = "<rsc_location id='l' rsc='a'><rule id='r' score='-1'>\
        <expression id='e' attribute='a-link' operation='not_defined'/></rule></rsc_location>";
    let unchecked = cib(&resources, rule, ["a:start:0", "offline"]).replace(AGENT, address);
    assert_eq!(of_service(&unchecked).0, Level::Unknown);

    let checked = with_attribute(&unchecked, "a-link", "1000");
    assert_eq!(of_service(&checked), (Level::Degraded, Some((Reason::NoFailover, Origin::Expected))));

    let name = cib_model::vip::warning_attribute("a-link");
    let warning = format!("<nvpair id='w' name='{name}' value='another host answers'/><nvpair id='v'");
    let warned = health(&checked.replace("<nvpair id='v'", &warning), &[]);
    assert!(warned.failed_check("a", "n1").is_some());
    assert_eq!(warned.primitives["a"].place.nodes, ["n1"], "a warning is no outage");

    let split = checked
        .replace("<nvpair id='v'", &format!("<nvpair id='c' name='a-link-conflict' value='1'/>{warning}"));
    assert_eq!(of_service(&split), (Level::Down, Some((Reason::MayRunTwice, Origin::Fault))));
    assert_eq!(of_service(&split.replace(OFFLINE, ONLINE)).0, Level::Degraded);
}

#[test]
fn nothing_is_reported_while_the_whole_cluster_shuts_down() {
    let may_report = |cib: &str| {
        let state = ClusterState::read(Document::parse(cib).unwrap(), &scheduler::Settings::default());
        is_reportable(&state, &["n1".into()])
    };
    let failed = cib(&primitive("a", ""), "", ["a:start:1", "offline"]);
    assert!(may_report(&failed));
    assert!(!may_report(&with_attribute(&failed, "shutdown", "1")));

    let blocked = cib(&primitive("a", ""), "", ["a:stop:1", "offline"]);
    assert!(may_report(&with_attribute(&blocked, "shutdown", "1")), "this shutdown does not end");
}

#[test]
fn a_shutdown_of_the_cluster_that_waits_for_the_fencing_of_the_dc_is_reported() {
    let resources = primitive("a", "") + &primitive("b", "");
    let fenced = cib(&resources, "", ["a:stop:1", "offline"])
        .replace("name='stonith-enabled' value='false'", "name='stonith-enabled' value='true'");
    let stuck = with_attribute(&fenced, "shutdown", "1");

    let state = ClusterState::read(Document::parse(&stuck).unwrap(), &scheduler::Settings::default());
    assert!(is_reportable(&state, &["n1".into()]));

    let health = health(&stuck, &[]);
    assert_eq!(health.problems[0].reason, Reason::NodeUnclean);
    assert_eq!(health.services["b"], Level::Down, "an earlier outage must not be resolved");
}

pub(crate) fn with_property(cib: &str, name: &str, value: &str) -> String {
    cib.replace(
        "</cluster_property_set>",
        &format!("<nvpair id='{name}' name='{name}' value='{value}'/></cluster_property_set>"),
    )
}

#[test]
fn a_left_over_ban_is_a_fault_until_it_is_silenced() {
    let of = |constraints: &str| cib(&primitive("a", ""), constraints, ["a:start:0", ""]);
    assert_eq!(of_service(&of(&ban("n2"))), (Level::Ok, None));

    let banned = of(&ban("n2").replace("ban-", "cli-ban-"));
    assert_eq!(of_service(&banned), (Level::Degraded, Some((Reason::NoFailover, Origin::Fault))));
    for (key, level) in
        [("no-survivor:a", Level::Ok), ("left-over", Level::Ok), ("no-survivor:b", Level::Degraded)]
    {
        assert_eq!(of_service(&with_property(&banned, "relevo-silenced-warnings", key)).0, level, "{key}");
    }
}

#[test]
fn a_program_that_the_other_node_lacks_is_a_fault() {
    let lacking = cib(&primitive("a", ""), "", ["a:start:0", "a:monitor:5"]);
    assert_eq!(of_service(&lacking), (Level::Degraded, Some((Reason::NoFailover, Origin::Fault))));
}

#[test]
fn a_date_rule_stops_a_service_on_purpose_and_unmanaging_does_not() {
    let rule = "<rsc_location id='l' rsc='a'><rule id='r' score='-INFINITY'>\
    <date_expression id='d' operation='lt' end='2100-01-01'/></rule></rsc_location>";
    assert_eq!(of_service(&cib(&primitive("a", ""), rule, ["", ""])), (Level::Stopped, None));

    let unmanaged = DISABLED.replace("target-role", "is-managed").replace("Stopped", "false");
    assert_eq!(of_service(&cib(&primitive("a", &unmanaged), "", ["", ""])).0, Level::Down);
}

#[test]
fn a_pair_needs_the_vote_of_its_quorum_device() {
    let pair = Document::parse(&cib("", "", ["", ""])).unwrap();
    let schedule = scheduler::schedule(pair, &scheduler::Settings::default()).unwrap();
    for (device, level) in [(1, Level::Ok), (0, Level::Degraded)] {
        let mut facts = Facts::default();
        facts.votes = Some(Votes { quorum: 2, device: Some(device), ..Votes::default() });
        assert_eq!(Health::of(&schedule, &facts).level, level);
    }
}

#[test]
fn a_service_is_degraded_while_the_cluster_could_not_recover_it() {
    let group = format!("<group id='g'>{}</group>", primitive("a", ""));
    let unfenced = cib(&group, "", ["a:start:0", ""]);
    let device = "<primitive id='power' class='stonith' type='fence_dummy'/>";
    let fenced = cib(&(group + device), "", ["a:start:0", ""]).replace("value='false'", "value='true'");
    let levels = |cib: &str, facts: &Facts| {
        let schedule = scheduler::schedule(Document::parse(cib).unwrap(), &scheduler::Settings::default());
        let health = Health::of(&schedule.unwrap(), facts);
        ["a", "g"].map(|id| health.services[id])
    };

    let mut jammed = Facts::default();
    jammed.unrepaired_fencing = Some("jammed".into());
    let mut last_vote = Facts::default();
    last_vote.votes = Some(Votes { quorum: 2, device: Some(0), ..Votes::default() });

    for (cib, facts, key) in [(fenced, jammed, "unfenceable"), (unfenced, last_vote, "last-vote")] {
        assert_eq!(levels(&cib, &Facts::default()), [Level::Ok; 2], "{key}");
        assert_eq!(levels(&cib, &facts), [Level::Degraded; 2], "{key}");
        assert_eq!(levels(&with_property(&cib, keys::PROPERTY, key), &facts), [Level::Ok; 2], "{key}");
    }
}

#[test]
fn a_device_that_has_failed_to_fence_degrades_the_cluster() {
    let fenced = cib("", "", ["", ""]).replace("value='false'", "value='true'");
    let schedule =
        scheduler::schedule(Document::parse(&fenced).unwrap(), &scheduler::Settings::default()).unwrap();
    let mut facts = Facts::default();
    facts.unrepaired_fencing = Some("jammed".into());
    assert_eq!(summary(&Health::of(&schedule, &facts)), "degraded: fencing would fail (jammed)");
}

#[test]
fn an_address_is_down_while_the_failed_instance_behind_it_restarts() {
    let address = "id='a' class='ocf' provider='heartbeat' type='IPaddr2'";
    let ip = "<instance_attributes id='i'><nvpair id='p' name='ip' value='192.0.2.1'/></instance_attributes>";
    let resources = format!("<clone id='c'>{}</clone>{}", primitive("b", ""), primitive("a", ip));
    let colocation = "<rsc_colocation id='x' rsc='a' with-rsc='c' score='INFINITY'/>";
    let level = |nodes| {
        of_service(&cib(&resources, colocation, nodes).replace(&format!("id='a' {AGENT}"), address)).0
    };

    assert_eq!(level(["a:start:0 b:monitor:1", "b:start:0"]), Level::Down);
    assert!(level(["a:start:0 b:start:0", "b:monitor:1"]) <= Level::Degraded);
}

/// The address `a` with two checks, of which `a-check` fails on the first node.
pub(crate) fn failing_address(nodes: [&str; 2]) -> String {
    let mut resources = primitive("a", "");
    let mut rules = String::new();
    for id in ["a-link", "a-check"] {
        resources += &format!(
            "<primitive id='{id}' class='ocf' provider='relevo' type='healthcheck'><instance_attributes id='{id}-i'>\
             <nvpair id='{id}-p' name='check' value='/bin/{id}'/></instance_attributes></primitive>"
        );
        rules += &format!(
            "<rsc_location id='{id}-l' rsc='a'><rule id='{id}-r' score='-1'>\
             <expression id='{id}-e' attribute='{id}' operation='not_defined'/></rule></rsc_location>"
        );
    }

    let unchecked =
        cib(&resources, &rules, nodes).replace(AGENT, "class='ocf' provider='heartbeat' type='IPaddr2'");
    with_attribute(&unchecked, "a-check", "0")
        .replace("<nvpair id='v'", "<nvpair id='w' name='a-check-reason' value='refused'/><nvpair id='v'")
}

#[test]
fn one_of_several_checks_is_named() {
    let detail = |cib: &str| health(cib, &[]).failed_check("a", "n1").unwrap().detail.clone().unwrap();
    let several = failing_address(["a:start:0", ""]);
    assert_eq!(detail(&several), "a-check: refused");
    assert_eq!(detail(&several.replacen("name='check'", "name='interface'", 1)), "refused");
}

#[test]
fn a_configured_node_that_has_never_joined_is_missing() {
    let schedule =
        scheduler::schedule(Document::parse(&cib("", "", ["", ""])).unwrap(), &Default::default()).unwrap();
    let mut facts = Facts::default();
    facts.configured_nodes =
        [("1", "192.0.2.1"), ("2", "n2"), ("3", "n3")].map(|(id, name)| (id.into(), name.into())).into();
    assert_eq!(summary(&Health::of(&schedule, &facts)), "degraded: node n3 is offline (it has never joined)");
}

#[test]
fn a_node_on_which_an_instance_is_starting_is_one_failover_target() {
    let clone = format!("<clone id='c'>{}</clone>", primitive("a", ""));
    let starting = cib(&clone, "", ["a:start:0", "a:start:193"])
        .replace("call-id='1' op-status='0' rc-code='193'", "call-id='-1' op-status='-1' rc-code='193'");

    assert_eq!(health(&starting, &[]).primitives["a"].failover, Failover::To(vec!["n2".into()]));
}

#[test]
fn only_a_location_constraint_excuses_a_stranded_service() {
    let units = |id: &str| {
        format!("<utilization id='{id}-u'><nvpair id='{id}-c' name='cpu' value='1'/></utilization>")
    };
    let sticky = DISABLED.replace("target-role", "resource-stickiness").replace("Stopped", "100");
    let resources = primitive("a", &units("a")) + &primitive("b", &(sticky + &units("b")));
    let with = |constraints: &str| cib(&resources, constraints, ["a:start:0", "b:start:0"]);
    assert_eq!(health(&with(""), &[]).primitives["a"].failover, Failover::To(vec!["n2".into()]));
    assert_eq!(health(&with(&ban("n2")), &[]).primitives["a"].failover, Failover::Tied);

    let mut full = with_property(&with(""), "placement-strategy", "utilization");
    for node in ["n1", "n2"] {
        full = full.replace(&format!("uname='{node}'/>"), &format!("uname='{node}'>{}</node>", units(node)));
    }
    let apart = with("<rsc_colocation id='x' rsc='a' with-rsc='b' score='-INFINITY'/>");
    let rule = "<rsc_location id='l' rsc='a'><rule id='r' score='-INFINITY'>\
        <expression id='e' attribute='storage' operation='not_defined'/></rule></rsc_location>";
    let unready = with_attribute(&with(rule), "storage", "1");
    let cycle = with("<rsc_order id='x' first='a' then='b'/><rsc_order id='y' first='b' then='a'/>");
    for cib in [full, apart, unready, cycle] {
        let problems = health(&cib, &[]).problems;
        assert!(
            problems.iter().any(|it| it.reason == Reason::NoFailover && it.origin == Origin::Fault),
            "{cib}"
        );
    }
}

#[test]
fn the_event_log_has_the_reason_of_a_failed_check() {
    let failing = failing_address(["a:start:0", ""]);
    let at =
        |score: &str| Document::parse(&failing.replace("value='0'", &format!("value='{score}'"))).unwrap();
    let mut observer = event_log::Observer::default();
    let mut texts = Vec::new();
    for scores in ["1000", "700", "0", "700", "0", "700", "1000"].windows(2) {
        for entry in observer.entries(&Document::new("message"), &at(scores[0]), &at(scores[1]), 0) {
            texts.push(event_log::Formatter::default().format(&entry));
        }
    }
    assert_eq!(texts, ["a on n1: the check failed: refused", "a on n1: the check passes again"]);
}

#[test]
fn nothing_fails_over_while_fencing_would_fail() {
    let resources = primitive("a", "") + "<primitive id='f' class='stonith' type='fence_x'/>";
    let text = cib(&resources, "", ["a:start:0", ""]).replace("value='false'", "value='true'");
    let schedule = scheduler::schedule(Document::parse(&text).unwrap(), &Default::default()).unwrap();
    let mut facts = Facts::default();
    assert_eq!(Health::of(&schedule, &facts).primitives["a"].failover, Failover::To(vec!["n2".into()]));

    facts.fencing_gap = Some("f is disabled".into());
    assert_eq!(Health::of(&schedule, &facts).primitives["a"].failover, Failover::Nowhere);
}

fn result_on_n1(operation: &str, failure: Option<&str>) -> Entry {
    let event = Event::Operation {
        resource: "a".into(),
        operation: operation.into(),
        node: "n1".into(),
        took_ms: 0,
        failure: failure.map(str::to_string),
        is_address: false,
        active: None,
        interval_ms: None,
    };
    Entry::new(0, event)
}

#[test]
fn a_failure_that_expires_is_no_recovery() {
    let timeout =
        "<meta_attributes id='m'><nvpair id='t' name='failure-timeout' value='30'/></meta_attributes>";
    // The cluster has erased the expired failure, and the start is the one from before it.
    let expired = cib(&primitive("a", timeout), "", ["a:start:0", ""]);
    let failure = result_on_n1("monitor", Some("timed out"));

    let unverified = health(&expired, &[failure.clone(), result_on_n1("notify", None)]);
    assert_eq!(unverified.services["a"], Level::Unknown);
    assert!(unverified.primitives["a"].place.nodes.is_empty());

    for recovery in [
        result_on_n1("start", None),
        Entry::new(0, Event::Found { resource: "a".into(), node: "n1".into(), promoted: false }),
        Entry::new(0, Event::Cleared { resource: "a".into(), node: "n1".into() }),
        Entry::new(0, Event::Joined { node: "n1".into() }),
    ] {
        assert_eq!(health(&expired, &[failure.clone(), recovery]).services["a"], Level::Ok);
    }

    let failed_at_100_s = [Entry::new(100_000, failure.event.clone())];
    for (started_s, level) in [(99, Level::Unknown), (100, Level::Ok)] {
        let dated = expired.replace("call-id=", &format!("last-rc-change='{started_s}' call-id="));
        assert_eq!(health(&dated, &failed_at_100_s).services["a"], level, "started at {started_s} s");
    }

    let elsewhere = cib(&primitive("a", timeout), "", ["", "a:start:0"]);
    assert_eq!(health(&elsewhere, &[failure]).services["a"], Level::Ok);
}
