//! Configurations that are contradictory, absurd, or refer to missing objects. The result must be the one observed with
//! Pacemaker 3.0.2, or a refusal.

use simulate::sim::{self, Request};
use xml::Document;

/// The number of resources in the largest test cluster.
const MANY: usize = 100_000;

fn primitive(id: &str) -> String {
    format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'/>")
}

fn four() -> String {
    (0..4).map(|at| primitive(&format!("r{at}"))).collect()
}

/// Two nodes, without fencing and without validation.
fn cib(resources: &str, constraints: &str, more: &str) -> String {
    let state = |id: usize| {
        format!(
            "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' expected='member'/>"
        )
    };
    format!(
        "<cib crm_feature_set='3.19.0' validate-with='none' epoch='1' num_updates='0' admin_epoch='0' \
         have-quorum='1'><configuration><crm_config><cluster_property_set id='o'>\
         <nvpair id='of' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
         <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>{resources}</resources>\
         <constraints>{constraints}</constraints>{more}</configuration><status>{}{}</status></cib>",
        state(1),
        state(2)
    )
}

/// What is started, and where: `r0@n1 …`, in the order of the resources' names.
fn starts(text: &str) -> String {
    let doc = Document::parse(text).unwrap_or_else(|e| panic!("{e}"));
    let request = Request { process: true, quiet: true, now_s: 1_785_000_000, ..Request::default() };
    let run = sim::run(&doc, &request).unwrap_or_else(|e| panic!("{e}"));
    let schedule = run.decided.expect("a decision");
    let starts = schedule.agent_calls().filter(|call| call.task == base::Task::Start);
    let mut out: Vec<String> =
        starts.map(|call| format!("{}@{}", call.long_id.unwrap_or(call.resource), call.node)).collect();
    out.sort();
    out.join(" ")
}

/// As if there were no constraint at all.
const FREE: &str = "r0@n1 r1@n2 r2@n1 r3@n2";

/// A fencing request is a boolean or a timestamp; a number that overflows is neither.
#[test]
fn an_overflowing_number_does_not_request_fencing() {
    for (value, expected) in [("1", true), ("yes", true), ("0", false), ("99999999999999999999", false)] {
        let pair = format!("<instance_attributes id='i'><nvpair id='t' name='terminate' value='{value}'/>");
        let device = "<primitive id='fence' class='stonith' type='fence_dummy'/>";
        let text = cib(device, "", "").replace("value='false'", "value='true'").replace(
            "<node id='1' uname='n1'/>",
            &format!("<node id='1' uname='n1'>{pair}</instance_attributes></node>"),
        );
        let doc = Document::parse(&text).unwrap_or_else(|e| panic!("{e}"));
        let run = sim::run(&doc, &Request::full(1_785_000_000, None)).unwrap_or_else(|e| panic!("{e}"));
        let schedule = run.decided.unwrap_or_else(|| panic!("no decision"));
        assert_eq!(
            schedule.graph.actions.iter().any(|action| action.task() == base::Task::Fence),
            expected,
            "{value}"
        );
    }
}

#[test]
fn constraints_with_unknown_names_are_skipped() {
    for constraints in [
        "<rsc_location id='a' rsc='no' node='n1' score='INFINITY'/>",
        "<rsc_location id='a' rsc='r0' node='no' score='INFINITY'/>",
        "<rsc_order id='a' first='no' then='r1'/><rsc_order id='b' first='r0' then='no'/>",
        "<rsc_colocation id='a' rsc='no' with-rsc='r1' score='INFINITY'/>",
        "<rsc_colocation id='a' rsc='r1' with-rsc='no' score='INFINITY'/>",
        "<rsc_order id='a'><resource_set id='s'><resource_ref id='r0'/><resource_ref id='no'/></resource_set>\
         </rsc_order>",
        "<rsc_ticket id='a' rsc='no' ticket='t'/>",
        "<rsc_order id='a'><resource_set id='s'/></rsc_order>",
        "<rsc_colocation id='a' score='INFINITY'><resource_set id='s'/></rsc_colocation>",
        "<rsc_location id='a' rsc='r0' node='n1' score='1'/><rsc_location id='a' rsc='r1' node='n2' score='1'/>",
    ] {
        assert_eq!(starts(&cib(&four(), constraints, "")), FREE, "{constraints}");
    }
}

#[test]
fn invalid_resources_are_skipped() {
    for odd in [
        "<primitive class='ocf' provider='pacemaker' type='Dummy'/>".to_string(),
        "<primitive id='x' template='no'/>".to_string(),
        "<primitive id='x' template='x'/>".to_string(),
        "<group id='g'/>".to_string(),
        "<clone id='g'/>".to_string(),
        "<bundle id='b'/>".to_string(),
        format!("<group id='g'><group id='h'>{}</group></group>", primitive("x")),
        format!("<clone id='g'><clone id='h'>{}</clone></clone>", primitive("x")),
    ] {
        assert_eq!(starts(&cib(&(odd.clone() + &four()), "", "")), FREE, "{odd}");
    }
}

#[test]
fn circular_references_terminate() {
    let pairs = |one: fn(usize, usize) -> String| (0..4).map(|at| one(at, (at + 1) % 4)).collect::<String>();
    let order = pairs(|a, b| format!("<rsc_order id='k{a}' first='r{a}' then='r{b}'/>"));
    assert_eq!(starts(&cib(&four(), &order, "")), FREE);
    let together =
        pairs(|a, b| format!("<rsc_colocation id='c{a}' rsc='r{a}' with-rsc='r{b}' score='INFINITY'/>"));
    assert_eq!(starts(&cib(&four(), &together, "")), "r0@n1 r1@n1 r2@n1 r3@n1");
    let apart =
        pairs(|a, b| format!("<rsc_colocation id='c{a}' rsc='r{b}' with-rsc='r{a}' score='-INFINITY'/>"));
    assert_eq!(starts(&cib(&four(), &(order + &apart), "")), "r0@n2 r1@n1 r2@n2 r3@n1");
    let tags = "<tags><tag id='t1'><obj_ref id='t2'/></tag><tag id='t2'><obj_ref id='t1'/></tag></tags>";
    let location = "<rsc_location id='a' rsc='t1' node='n2' score='7'/>";
    assert_eq!(starts(&cib(&four(), location, tags)), FREE);
}

#[test]
fn contradictory_constraints_stop_a_resource() {
    let both = "<rsc_colocation id='a' rsc='r0' with-rsc='r1' score='INFINITY'/>\
                <rsc_colocation id='b' rsc='r0' with-rsc='r1' score='-INFINITY'/>";
    assert_eq!(starts(&cib(&four(), both, "")), "r1@n1 r2@n2 r3@n1");
}

#[test]
fn extreme_scores_are_limited_or_ignored() {
    for (score, expected) in [
        ("99999999999999999999", "r0@n2 r1@n2 r2@n1 r3@n1"),
        ("-99999999999999999999", FREE),
        ("many", FREE),
        ("", FREE),
    ] {
        let constraints = format!(
            "<rsc_location id='a' rsc='r0' node='n2' score='{score}'/>\
             <rsc_colocation id='b' rsc='r1' with-rsc='r0' score='{score}'/>"
        );
        assert_eq!(starts(&cib(&four(), &constraints, "")), expected, "{score}");
    }
}

/// The addresses of three replicas: an invalid address has no successor, and the third replica starts over.
#[test]
fn invalid_address_ranges_are_expanded_as_upstream_does() {
    for (start, addresses) in [
        ("10.0.253.254", "b-ip-.null.@n1 b-ip-10.0.253.254@n1 b-ip-10.0.254.1@n2"),
        ("10.0.254.1", "b-ip-.null.@n2 b-ip-10.0.254.1@n1 b-ip-10.0.254.1@n1"),
        ("-1.2.3.4", "b-ip--1.2.3.4@n1 b-ip-4294967295.2.3.5@n2 b-ip-4294967295.2.3.6@n1"),
        ("1.2.3.4x", "b-ip-1.2.3.4x@n1 b-ip-1.2.3.5@n2 b-ip-1.2.3.6@n1"),
        ("99999999999.1.1.1", "b-ip-1215752191.1.1.2@n2 b-ip-1215752191.1.1.3@n1 b-ip-99999999999.1.1.1@n1"),
        ("abc", "b-ip-.null.@n2 b-ip-abc@n1 b-ip-abc@n1"),
    ] {
        let bundle = format!(
            "<bundle id='b'><podman image='i' replicas='3' replicas-per-host='2'/>\
             <network ip-range-start='{start}'/></bundle>"
        );
        let containers = "b-podman-0@n1 b-podman-1@n2 b-podman-2@n1";
        assert_eq!(starts(&cib(&bundle, "", "")), format!("{addresses} {containers}"), "{start}");
    }
}

#[test]
fn rules_may_be_nested_deep() {
    let depth = 200;
    let open: String = (1..depth).map(|at| format!("<rule id='d{at}' boolean-op='or'>")).collect();
    let rule = format!(
        "<rsc_location id='a' rsc='r0'><rule id='d0' score='5'>{open}<expression id='e' attribute='#uname' \
         operation='eq' value='n2'/>{}</rule></rsc_location>",
        "</rule>".repeat(depth - 1)
    );
    assert_eq!(starts(&cib(&four(), &rule, "")), "r0@n2 r1@n1 r2@n1 r3@n2");
}

#[test]
fn a_hundred_thousand_resources_are_scheduled() {
    let all: String = (0..MANY).map(|at| primitive(&format!("r{at}"))).collect();
    let found = starts(&cib(&all, "", ""));
    assert_eq!(found.split(' ').filter(|start| start.ends_with("@n1")).count(), MANY / 2);
    assert_eq!(found.split(' ').count(), MANY);
}

#[test]
fn malformed_xml_and_entity_expansion_are_refused() {
    let entities: String =
        (1..10).map(|at| format!("<!ENTITY e{at} \"{}\">", format!("&e{};", at - 1).repeat(10))).collect();
    let bomb = format!("<!DOCTYPE cib [<!ENTITY e0 \"aaaaaaaaaa\">{entities}]>{}", cib(&four(), "", ""));
    assert!(Document::parse(&bomb.replace("uname='n2'", "uname='&e9;'")).is_err());
    let deep = 2_000_000;
    let nested = format!("<cib>{}{}</cib>", "<x>".repeat(deep), "</x>".repeat(deep));
    assert!(Document::parse(&nested).is_err());
    let whole = cib(&four(), "", "");
    assert!(Document::parse(&format!("{whole}{whole}")).is_err());
    assert!(Document::parse(whole.get(..300).unwrap_or("")).is_err());
    assert!(Document::parse_bytes(whole.as_bytes()).is_ok());
    assert!(Document::parse_bytes(whole.replace("r3", "r\0").as_bytes()).is_err());
}

/// The history of a clone member names an instance that is created only later, when a removed resource has that name too.
#[test]
fn a_history_entry_prefers_a_clone_to_an_orphan() {
    let state = |node: usize, entries: &[(&str, &str)]| {
        let entry = |(id, op): &(&str, &str)| {
            format!("<lrm_resource id='{id}'><lrm_rsc_op id='{id}-{node}' {op}/></lrm_resource>")
        };
        let entries: String = entries.iter().map(entry).collect();
        format!(
            "<node_state id='{node}' uname='n{node}'><lrm id='{node}'><lrm_resources>{entries}</lrm_resources></lrm></node_state>"
        )
    };
    let states = [
        state(1, &[("a", "operation='start' rc-code='9' op-status='4'"), ("b:3", "")]),
        state(2, &[("a:2", "operation='start' rc-code='8' op-status='0'")]),
        state(3, &[("b:1", "operation='demote' rc-code='189' op-status='6'")]),
        state(4, &[("a", ""), ("b:3", "operation='promote' rc-code='189' op-status='5'")]),
    ];
    let text = format!(
        "<cib validate-with='pacemaker-4.0' epoch='1' num_updates='0' admin_epoch='0'><configuration><crm_config/>\
         <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/><node id='3' uname='n3'/><node id='4' uname='n4'/>\
         </nodes><resources><clone id='c'><meta_attributes id='m'><nvpair id='m1' name='clone-max' value='2'/>\
         <nvpair id='m2' name='clone-node-max' value='2'/></meta_attributes><group id='g'>{}{}</group></clone>\
         </resources><constraints/></configuration><status>{}</status></cib>",
        "<primitive id='a' class='systemd' type='httpd'/>",
        primitive("b"),
        states.concat()
    );
    let doc = Document::parse(&text).unwrap_or_else(|e| panic!("{e}"));
    let request = Request { process: true, quiet: true, now_s: 1_785_000_000, ..Request::default() };
    let run = sim::run(&doc, &request).unwrap_or_else(|e| panic!("{e}"));
    let schedule = run.decided.unwrap_or_else(|| panic!("no decision"));
    let is_there = |rsc| {
        schedule.state.resource_state(rsc).active_on.iter().any(|n| schedule.state.node_name(*n) == "n4")
    };
    // Each id, and whether the resource has a parent.
    let there: Vec<(&str, bool)> = schedule
        .state
        .config
        .resources
        .enumerate()
        .filter(|(index, _)| is_there(*index))
        .map(|(_, rsc)| (&*rsc.id, rsc.parent.is_some()))
        .collect();
    assert_eq!(there, [("c", false), ("g:3", true), ("b:3", true)]);
}
