//! `relevo why` follows dependencies to their true cause, and tells the plan from the state.

use scheduler::{Schedule, Settings, schedule};
use simulate::why::{Progress, Roots, explain, obstacle_now};
use xml::Document;

const ONLINE: &str = "in_ccm='true' crmd='online' join='member' expected='member'";
const LOST: &str = "in_ccm='false' crmd='offline' join='down' expected='member'";

fn primitives(ids: &str) -> String {
    ids.split(' ')
        .map(|id| format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Stateful'/>"))
        .collect()
}

/// Three nodes with fencing. The third has this state, and these results of probes.
fn cluster(resources: &str, constraints: &str, third: &str, probes: &[(&str, u8)]) -> Schedule {
    let entry = |(id, exit): &(&str, u8)| {
        format!(
            "<lrm_resource id='{id}' class='ocf' provider='pacemaker' type='Stateful'><lrm_rsc_op id='{id}_last_0' \
             operation='monitor' interval='0' call-id='1' rc-code='{exit}' op-status='0' transition-key='1:1:7:x'/></lrm_resource>"
        )
    };
    let history: String = probes.iter().map(entry).collect();
    let text = format!(
        "<cib validate-with='pacemaker-4.0' have-quorum='1'><configuration><nodes><node id='1' uname='n1'/>\
         <node id='2' uname='n2'/><node id='3' uname='n3'/></nodes><resources>{resources}\
         <primitive id='power' class='stonith' type='fence_x'/></resources><constraints>{constraints}</constraints>\
         </configuration><status><node_state id='1' uname='n1' {ONLINE}/><node_state id='2' uname='n2' {ONLINE}/>\
         <node_state id='3' uname='n3' {third}><lrm><lrm_resources>{history}</lrm_resources></lrm></node_state></status></cib>"
    );
    schedule(Document::parse(&text).expect("well-formed"), &Settings::default()).expect("a CIB")
}

#[test]
fn a_banned_instance_is_not_why_a_clone_has_no_promoted_instance() {
    let resources = format!(
        "<clone id='c'><meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/></meta_attributes>{}</clone>{}",
        primitives("db"),
        primitives("ip")
    );
    for dependency in [
        "<rsc_colocation id='x' rsc='ip' with-rsc='c' with-rsc-role='Promoted' score='INFINITY'/>",
        "<rsc_order id='x' first='c' first-action='promote' then='ip' then-action='start'/>",
    ] {
        let constraints = format!("<rsc_location id='ban' rsc='c' node='n3' score='-INFINITY'/>{dependency}");
        let schedule = cluster(&resources, &constraints, ONLINE, &[]);
        let root = Roots::new(&schedule)
            .of(&obstacle_now(&schedule, "ip").expect("a reason"))
            .expect("a root cause");
        assert_eq!((root.resource.as_str(), root.unpromoted_on.as_deref()), ("c", Some("n1")));
        assert_eq!(root.reason.to_string(), "its agent has set no promotion score there");
    }
}

#[test]
fn a_group_member_is_explained_by_its_own_group() {
    let groups =
        format!("<group id='a'>{}</group><group id='b'>{}</group>", primitives("a1 a2"), primitives("b1 b2"));
    let schedule = cluster(
        &groups,
        "<rsc_location id='l' rsc-pattern='a' node='n1' score='5'/><rsc_location id='m' rsc='b2' node='n1' score='9'/>",
        ONLINE,
        &[],
    );
    let answers = explain(&schedule, "b1").expect("configured");
    let step = answers[0].nodes[0].steps.last().expect("a step");
    assert_eq!((step.to, step.reason.to_string().as_str()), (Some(9), "b2 follows group member b1"));
}

#[test]
fn the_score_of_a_later_group_member_names_that_member() {
    let group = format!("<group id='g'>{}</group>", primitives("a b c"));
    let schedule = cluster(&group, "<rsc_location id='l' rsc='c' node='n1' score='9'/>", ONLINE, &[]);
    let answers = explain(&schedule, "a").expect("configured");
    let step = answers[0].nodes[0].steps.last().expect("a step");
    assert_eq!((step.to, step.reason.to_string().as_str()), (Some(9), "c follows group member b"));
}

#[test]
fn a_start_that_waits_for_fencing_names_the_node() {
    let resources = primitives("db app other").replace("/>", " requires='quorum'/>");
    let schedule =
        cluster(&resources, "<rsc_order id='o' first='db' then='app'/>", LOST, &[("app", 7), ("other", 7)]);
    let reason = |id| obstacle_now(&schedule, id).map(|reason| reason.to_string());
    // Only db could be active on the lost node.
    assert_eq!(reason("db").as_deref(), Some("waiting for the fencing of n3"));
    assert_eq!(reason("app").as_deref(), Some("waiting for db, which waits for the fencing of n3"));
    assert_eq!(reason("other"), None);
}

#[test]
fn the_progress_has_the_chain_to_the_fencing_and_no_state_for_the_lost_node() {
    let resources = primitives("db app web old").replace("/>", " requires='quorum'/>");
    let orders = "<rsc_order id='o' first='db' then='app'/><rsc_order id='p' first='app' then='web'/>";
    let schedule = cluster(&resources, orders, LOST, &[("app", 7), ("web", 7), ("old", 0)]);
    let progress = |id| explain(&schedule, id).expect("configured").remove(0).progress;
    let chain = vec!["app".into(), "db".into()];
    assert_eq!(progress("web"), Some(Progress::WaitsForFencing { node: "n3".into(), chain }));
    assert_eq!(progress("old"), Some(Progress::Unknown { node: "n3".into() }));
    let remedy = obstacle_now(&schedule, "web").and_then(|reason| reason.remedy).expect("advice");
    assert_eq!(remedy.command(), "pcs stonith fence n3");
}
