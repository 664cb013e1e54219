//! `relevo why` names the deciding cause, and the command that removes it.

use scheduler::{Schedule, Settings, schedule};
use scheduler_tests::suite;
use simulate::why::{Answer, explain, explain_all, obstacle_now};
use xml::Document;

/// A cluster of two nodes with one resource, `web`.
struct Setup<'a> {
    quorate: bool,
    options: &'a str,
    node_attributes: &'a str,
    meta: &'a str,
    constraints: &'a str,
    history: &'a str,
    /// Fail count of the start on alpha.
    failures: &'a str,
}

const PLAIN: Setup<'static> = Setup {
    quorate: true,
    options: "",
    node_attributes: "",
    meta: "",
    constraints: "",
    history: "",
    failures: "",
};

fn decide(setup: &Setup<'_>) -> Schedule {
    let transient = |id: u32| match setup.failures {
        "" => String::new(),
        _ if id != 1 => String::new(),
        count => format!(
            r#"<transient_attributes id="1"><instance_attributes id="t">
            <nvpair id="t-1" name="fail-count-web#start_0" value="{count}"/>
            </instance_attributes></transient_attributes>"#
        ),
    };
    let state = |id: u32, name: &str, history: &str| {
        format!(
            r#"<node_state id="{id}" uname="{name}" in_ccm="true" crmd="online" join="member" expected="member">
            <lrm id="{id}"><lrm_resources>{history}</lrm_resources></lrm>{}</node_state>"#,
            transient(id)
        )
    };
    let text = format!(
        r#"<cib crm_feature_set="3.19.0" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="{}" dc-uuid="1">
        <configuration><crm_config><cluster_property_set id="o"><nvpair id="o-s" name="stonith-enabled" value="false"/>{}</cluster_property_set></crm_config>
        <nodes><node id="1" uname="alpha">{}</node><node id="2" uname="beta"/></nodes>
        <resources><primitive id="web" class="ocf" provider="pacemaker" type="Dummy">{}</primitive>
        <primitive id="db" class="ocf" provider="pacemaker" type="Dummy"/></resources>
        <constraints>{}</constraints></configuration>
        <status>{}{}</status></cib>"#,
        u8::from(setup.quorate),
        setup.options,
        setup.node_attributes,
        setup.meta,
        setup.constraints,
        state(1, "alpha", setup.history),
        state(2, "beta", ""),
    );
    let document = Document::parse(&text).expect("well-formed");
    let options = Settings { now_s: 1_785_000_000, ..Settings::default() };
    schedule(document, &options).expect("a decision")
}

fn web(setup: &Setup<'_>) -> Answer {
    explain(&decide(setup), "web").expect("web is configured").remove(0)
}

/// Causes of the steps on a node.
fn causes<'a>(answer: &'a Answer, node: &str) -> Vec<(&'a str, Option<i32>)> {
    let place = answer.nodes.iter().find(|place| place.node == node).expect("a known node");
    place.steps.iter().map(|step| (step.reason.cause.as_str(), step.to)).collect()
}

fn fixes(answer: &Answer) -> Vec<String> {
    let whole = answer.reasons.iter();
    let nodes = answer.nodes.iter().flat_map(|p| p.unusable.iter().chain(p.steps.iter().map(|s| &s.reason)));
    whole.chain(nodes).filter_map(|reason| reason.remedy.as_ref().map(ToString::to_string)).collect()
}

#[test]
fn constraints_are_named_with_their_scores() {
    let answer = web(&Setup {
        constraints: r#"<rsc_location id="l1" rsc="web" node="beta" score="50"/>
            <rsc_location id="cli-ban-web-on-beta" rsc="web" node="beta" score="-INFINITY"/>"#,
        ..PLAIN
    });
    assert_eq!(answer.wanted_on.as_deref(), Some("alpha"));
    let on_beta = causes(&answer, "beta");
    assert_eq!(on_beta.first(), Some(&("symmetric_default", Some(0))));
    assert_eq!(on_beta.last().map(|(_, to)| *to), Some(Some(-base::INFINITY)));
    assert!(on_beta.iter().any(|(cause, _)| *cause == "cli-ban-web-on-beta"), "{on_beta:?}");
    assert!(fixes(&answer).contains(&"pcs resource clear web".into()));
    let answer = web(&Setup {
        constraints: r#"<rsc_location id="l1" rsc="web" node="beta" score="-INFINITY"/>"#,
        ..PLAIN
    });
    assert_eq!(fixes(&answer), ["pcs constraint config --full   (shows the constraints)"]);
}

/// The reason for which `web` is banned from alpha, which has this node attribute.
fn ban_on_alpha(name: &str, value: &str, setup: Setup<'_>) -> (String, String) {
    let set = format!(
        "<instance_attributes id='a'><nvpair id='a-1' name='{name}' value='{value}'/></instance_attributes>"
    );
    let answer = web(&Setup { node_attributes: &set, ..setup });
    let step =
        answer.nodes.iter().filter(|place| place.node == "alpha").flat_map(|place| &place.steps).last();
    let reason = step.expect("a ban").reason.clone();
    (reason.to_string(), reason.remedy.expect("a next step").to_string())
}

#[test]
fn a_rule_is_explained_by_the_attribute_that_makes_it_true() {
    let constraints = "<rsc_location id='l' rsc='web'><rule id='r' score='-INFINITY' boolean-op='or'>\
        <expression id='e1' attribute='pingd' operation='not_defined'/>\
        <expression id='e2' attribute='pingd' operation='lt' value='1'/></rule></rsc_location>";
    let (text, fix) = ban_on_alpha("pingd", "0", Setup { constraints, ..PLAIN });
    assert_eq!(text, "location constraint l (rule r: pingd is 0 on alpha, so 'pingd lt 1' is true)");
    assert!(fix.starts_with("crm_mon -1A"), "{fix}");
    let (text, _) = ban_on_alpha("other", "0", Setup { constraints, ..PLAIN });
    assert!(text.contains("pingd is not defined on alpha, so 'not_defined pingd' is true"), "{text}");
}

#[test]
fn an_unhealthy_node_is_explained_by_its_health_attribute() {
    let options = "<nvpair id='o-h' name='node-health-strategy' value='migrate-on-red'/>";
    let (text, fix) = ban_on_alpha("#health-disk", "red", Setup { options, ..PLAIN });
    assert_eq!(text, "node health (#health-disk is red on alpha; node-health-strategy=migrate-on-red)");
    assert!(fix.starts_with("cibadmin --query"), "{fix}");
}

#[test]
fn a_virtual_ip_without_a_promoted_instance_says_so() {
    let cib = "<cib validate-with='pacemaker-3.9' epoch='1' have-quorum='1' dc-uuid='1'><configuration><crm_config>\
        <cluster_property_set id='o'><nvpair id='o-s' name='stonith-enabled' value='false'/></cluster_property_set>\
        </crm_config><nodes><node id='1' uname='alpha'/></nodes><resources><clone id='c'><meta_attributes id='m'>\
        <nvpair id='m-p' name='promotable' value='true'/></meta_attributes>\
        <primitive id='db' class='ocf' provider='pacemaker' type='Stateful'/></clone>\
        <primitive id='ip' class='ocf' provider='pacemaker' type='Dummy'/>\
        <group id='g'><primitive id='member' class='ocf' provider='pacemaker' type='Dummy'/></group></resources><constraints>\
        <rsc_colocation id='x' rsc='ip' with-rsc='c' with-rsc-role='Promoted' score='INFINITY'/>\
        <rsc_colocation id='y' rsc='g' with-rsc='c' with-rsc-role='Promoted' score='INFINITY'/></constraints></configuration>\
        <status><node_state id='1' uname='alpha' in_ccm='true' crmd='online' join='member' expected='member'/></status></cib>";
    let options = Settings { now_s: 1_785_000_000, ..Settings::default() };
    let decision = schedule(Document::parse(cib).expect("well-formed"), &options).expect("a decision");
    for id in ["ip", "member"] {
        let reason = obstacle_now(&decision, id).expect("a reason");
        assert!(
            reason
                .to_string()
                .ends_with("with the promoted instance of c, but no instance is or can be promoted"),
            "{reason:?}"
        );
        assert_eq!(reason.remedy.as_ref().map(ToString::to_string).as_deref(), Some("relevo why c"));
    }
}

#[test]
fn a_stopped_instance_of_a_clone_names_what_is_wrong_with_its_node() {
    let reason = |name: &str, value: &str| {
        let state = |id| {
            format!(
                "<node_state id='{id}' uname='{id}' in_ccm='true' crmd='online' join='member' expected='member'/>"
            )
        };
        let cib = format!(
            "<cib validate-with='pacemaker-3.9' epoch='1' have-quorum='1' dc-uuid='a'><configuration><crm_config>\
             <cluster_property_set id='o'><nvpair id='o-s' name='stonith-enabled' value='false'/>\
             <nvpair id='o-h' name='node-health-strategy' value='migrate-on-red'/></cluster_property_set></crm_config>\
             <nodes><node id='a' uname='a'/><node id='b' uname='b'><instance_attributes id='i'>\
             <nvpair id='i-1' name='{name}' value='{value}'/></instance_attributes></node></nodes><resources><clone id='c'>\
             <primitive id='db' class='ocf' provider='pacemaker' type='Dummy'/></clone></resources><constraints/>\
             </configuration><status>{}{}</status></cib>",
            state("a"),
            state("b")
        );
        let options = Settings { now_s: 1_785_000_000, ..Settings::default() };
        let decision = schedule(Document::parse(&cib).expect("well-formed"), &options).expect("a decision");
        obstacle_now(&decision, "c").expect("a reason").to_string()
    };
    assert_eq!(reason("standby", "on"), "b is in standby");
    assert!(reason("#health-disk", "red").starts_with("node health (#health-disk is red on b"));
}

#[test]
fn a_colocation_with_a_stopped_primary_is_named() {
    let answer = web(&Setup {
        constraints: r#"<rsc_colocation id="c1" rsc="web" with-rsc="db" score="INFINITY"/>
            <rsc_location id="l1" rsc="db" node="alpha" score="-INFINITY"/>
            <rsc_location id="l2" rsc="db" node="beta" score="-INFINITY"/>"#,
        ..PLAIN
    });
    assert_eq!(answer.wanted_on, None);
    assert_eq!(causes(&answer, "alpha").last(), Some(&("c1", Some(-base::INFINITY))));
    let step = answer.nodes.iter().flat_map(|p| &p.steps).find(|s| s.reason.cause == "c1").expect("a step");
    assert!(
        step.reason.to_string().contains("web with db, which cannot run on any node"),
        "{}",
        step.reason.to_string()
    );
    assert_eq!(step.reason.remedy.as_ref().map(ToString::to_string).as_deref(), Some("relevo why db"));
}

#[test]
fn nodes_that_cannot_be_used_say_why() {
    let standby =
        r#"<instance_attributes id="a"><nvpair id="a-s" name="standby" value="on"/></instance_attributes>"#;
    let answer = web(&Setup { node_attributes: standby, ..PLAIN });
    let alpha = answer.nodes.iter().find(|p| p.node == "alpha").and_then(|p| p.unusable.as_ref());
    assert_eq!(alpha.map(|r| r.cause.as_str()), Some("standby"));
    assert!(fixes(&answer).contains(&"pcs node unstandby alpha".into()));
    assert_eq!(answer.wanted_on.as_deref(), Some("beta"));
}

/// A fence device is banned from its own target. When the other node is down, that constraint is not the problem.
#[test]
fn an_unavailable_node_is_the_reason_rather_than_a_permanent_ban() {
    let standby =
        r#"<instance_attributes id="a"><nvpair id="a-s" name="standby" value="on"/></instance_attributes>"#;
    let bound = |id: &str| {
        let text = format!(r#"<rsc_location id="{id}" rsc="web" node="beta" score="-INFINITY"/>"#);
        let decision = decide(&Setup { node_attributes: standby, constraints: &text, ..PLAIN });
        obstacle_now(&decision, "web").expect("a reason")
    };
    let reason = bound("l1");
    assert_eq!(
        reason.to_string(),
        "alpha is in standby, and location constraint l1 bans it from the other nodes"
    );
    assert_eq!(reason.remedy.as_ref().map(ToString::to_string).as_deref(), Some("pcs node unstandby alpha"));
    assert_eq!(
        bound("cli-ban-web-on-beta").remedy.as_ref().map(ToString::to_string).as_deref(),
        Some("pcs resource clear web")
    );
}

#[test]
fn reasons_for_all_nodes_come_first() {
    let disabled =
        r#"<meta_attributes id="m"><nvpair id="m-t" name="target-role" value="Stopped"/></meta_attributes>"#;
    let answer = web(&Setup { meta: disabled, ..PLAIN });
    assert_eq!(answer.reasons.first().map(|r| r.cause.as_str()), Some("target-role"));
    assert_eq!(
        answer.reasons.first().and_then(|r| r.remedy.as_ref()).map(ToString::to_string).as_deref(),
        Some("pcs resource enable web")
    );
    let answer = web(&Setup { quorate: false, ..PLAIN });
    assert_eq!(answer.reasons.first().map(|r| r.cause.as_str()), Some("no quorum"));
    assert_eq!(answer.wanted_on, None);
    let unsafe_cluster = r#"<nvpair id="o-s2" name="stonith-enabled" value="true"/>"#;
    let plain = decide(&PLAIN);
    assert!(explain(&plain, "web").is_some_and(|a| a[0].reasons.is_empty()));
    // The first of two values counts, so fencing stays disabled here and nothing is wrong.
    assert!(web(&Setup { options: unsafe_cluster, ..PLAIN }).reasons.is_empty());
}

#[test]
fn a_blocking_ordering_names_the_first_resource() {
    let disabled_db = r#"<rsc_order id="o1" first="db" then="web"/>
        <rsc_location id="l1" rsc="db" node="alpha" score="-INFINITY"/>
        <rsc_location id="l2" rsc="db" node="beta" score="-INFINITY"/>"#;
    let answer = web(&Setup { constraints: disabled_db, ..PLAIN });
    assert_eq!(answer.wanted_on, None);
    assert!(
        answer.reasons.iter().any(|r| r.to_string() == "ordered after db, which cannot start"),
        "{:?}",
        answer.reasons
    );
    assert!(fixes(&answer).contains(&"relevo why db".into()));
}

#[test]
fn failures_point_to_cleanup() {
    let history = r#"<lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy">
        <lrm_rsc_op id="web_last_failure_0" operation_key="web_start_0" operation="start" interval="0"
         transition-key="1:1:0:aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa" transition-magic="0:1;1:1:0:aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa"
         call-id="5" rc-code="1" op-status="0" crm_feature_set="3.19.0" last-rc-change="1784999000"/>
        <lrm_rsc_op id="web_last_0" operation_key="web_stop_0" operation="stop" interval="0"
         transition-key="2:2:0:aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa" transition-magic="0:0;2:2:0:aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa"
         call-id="6" rc-code="0" op-status="0" crm_feature_set="3.19.0" last-rc-change="1784999001"/></lrm_resource>"#;
    let answer = web(&Setup { history, failures: "INFINITY", ..PLAIN });
    assert_eq!(answer.wanted_on.as_deref(), Some("beta"));
    assert!(
        fixes(&answer).contains(&"pcs resource cleanup web   (after fixing the cause)".into()),
        "{answer:#?}"
    );
}

#[test]
fn a_one_line_reason_names_the_node_of_a_failure() {
    let constraints = r#"<rsc_location id="l" rsc="web" node="beta" score="-5"/>"#;
    let decision = decide(&Setup { failures: "INFINITY", constraints, ..PLAIN });
    let reason = obstacle_now(&decision, "web").expect("a reason");
    assert_eq!(reason.to_string(), "reached migration-threshold on alpha");
}

#[test]
fn a_condition_of_all_nodes_is_reported_once() {
    let standby = |id: &str| {
        format!(
            r#"<instance_attributes id="s{id}"><nvpair id="s{id}-1" name="standby" value="on"/></instance_attributes>"#
        )
    };
    let text = decide(&Setup { node_attributes: &standby("1"), ..PLAIN }).state.config.cib.to_text();
    let both = format!(r#"<node id="2" uname="beta">{}</node>"#, standby("2"));
    let text = text.replace(r#"<node id="2" uname="beta"/>"#, &both);
    let options = Settings { now_s: 1_785_000_000, ..Settings::default() };
    let decision = schedule(Document::parse(&text).expect("well-formed"), &options).expect("a decision");
    let reason = obstacle_now(&decision, "web").expect("a reason");
    assert_eq!(
        (reason.to_string().as_str(), reason.remedy.as_ref().map(ToString::to_string).as_deref()),
        ("every node is in standby", Some("pcs node unstandby alpha"))
    );
}

#[test]
fn a_group_member_names_its_disabled_predecessor() {
    let member = |id: &str, meta: &str| {
        format!(r#"<primitive id="{id}" class="ocf" provider="pacemaker" type="Dummy">{meta}</primitive>"#)
    };
    let off =
        r#"<meta_attributes id="m"><nvpair id="m1" name="target-role" value="Stopped"/></meta_attributes>"#;
    let group = format!(
        r#"<group id="g">{}{}{}</group></resources>"#,
        member("a", ""),
        member("b", off),
        member("c", "")
    );
    let text = decide(&PLAIN).state.config.cib.to_text().replace("</resources>", &group);
    let options = Settings { now_s: 1_785_000_000, ..Settings::default() };
    let decision = schedule(Document::parse(&text).expect("well-formed"), &options).expect("a decision");
    let of = |id: &str| obstacle_now(&decision, id).expect("a reason");
    assert_eq!(of("b").remedy.as_ref().map(ToString::to_string).as_deref(), Some("pcs resource enable b"));
    assert_eq!(of("c").to_string(), "c follows group member b, which is disabled");
    assert_eq!(of("c").remedy.as_ref().map(ToString::to_string).as_deref(), Some("pcs resource enable b"));
}

/// The agent ran on beta only. Its exit reason also applies to alpha, which is listed first.
#[test]
fn a_fatal_failure_shows_the_exit_reason() {
    let operation = r#"<lrm_resource id="web" type="Dummy" class="ocf" provider="pacemaker"><lrm_rsc_op id="web_last_0"
        operation_key="web_start_0" operation="start" interval="0" call-id="5" rc-code="6" op-status="0" exit-reason="no eth9"
        transition-key="1:1:0:x" transition-magic="0:6;1:1:0:x" last-rc-change="1784999000"/></lrm_resource>"#;
    let mut text = decide(&PLAIN).state.config.cib.to_text();
    let at = text.rfind("<lrm_resources").expect("the history of beta");
    let end = at + text[at..].find('>').expect("its end") + 1;
    text.replace_range(at..end, &format!("<lrm_resources>{operation}</lrm_resources>"));
    let document = Document::parse(&text).expect("well-formed");
    let options = Settings { now_s: 1_785_000_000, ..Settings::default() };
    let reason = obstacle_now(&schedule(document, &options).expect("a decision"), "web").expect("a reason");
    assert_eq!(
        (reason.cause.as_str(), reason.to_string().contains("no eth9")),
        ("fatal-error", true),
        "{reason:?}"
    );
}

#[test]
fn an_unknown_resource_has_no_answer() {
    assert!(explain(&decide(&PLAIN), "wbe").is_none());
}

#[test]
fn reasons_account_for_every_score_in_the_suite() {
    let Some(dir) = test_support::upstream_data(test_support::SCHEDULER_SUITE) else { return };
    let names = suite::names(&dir).expect("the suite is readable");
    let options = Settings { now_s: 1_785_000_000, ..Settings::default() };
    for name in names {
        let path = dir.join("xml").join(format!("{name}.xml"));
        let document = Document::parse_bytes(&std::fs::read(&path).expect("readable")).expect("well-formed");
        let decision = schedule(document, &options).expect("a CIB");
        for answer in explain_all(&decision) {
            for place in &answer.nodes {
                let mut score = None;
                for step in &place.steps {
                    assert_eq!(
                        std::mem::replace(&mut score, step.to),
                        step.from,
                        "{name}: {}",
                        answer.resource
                    );
                }
                assert_eq!(place.score, score, "{name}: {} on {}", answer.resource, place.node);
            }
            let is_explained = answer.wanted_on.is_some()
                || !answer.reasons.is_empty()
                || answer.nodes.is_empty()
                || obstacle_now(&decision, &answer.resource).is_some();
            assert!(is_explained, "{name}: {} is stopped without a reason", answer.resource);
            let chosen = answer.nodes.iter().find(|place| place.chosen).map(|place| &place.node);
            assert!(answer.wanted_on.is_none() || answer.wanted_on.as_ref() == chosen, "{name}");
        }
    }
}

/// The lines about a clone of `db` on three nodes. `states` are its roles there, each with the promotion score of its agent.
fn about_clone(meta: &[(&str, &str)], states: [(&str, &str); 3], constraints: &str) -> Vec<String> {
    let names = ["alpha", "beta", "gamma"];
    let record = |id: &str, role: &str| {
        let (task, code) = match role {
            "promoted" => ("promote", 0),
            "started" => ("start", 0),
            _ => ("monitor", 7),
        };
        format!(
            "<lrm_resource id='{id}' class='ocf' provider='pacemaker' type='Stateful'><lrm_rsc_op id='{id}_last_0' \
             operation='{task}' interval='0' call-id='5' rc-code='{code}' op-status='0' transition-key='1:1:{code}:u'/></lrm_resource>"
        )
    };
    let pair = |name: &str, value: &str| format!("<nvpair id='{name}' name='{name}' value='{value}'/>");
    let status = names.iter().zip(states).map(|(name, (role, score))| {
        let attribute = match (role, score) {
            ("standby", _) => pair("standby", "on"),
            (_, "") => String::new(),
            _ => pair("master-db", score),
        };
        let history = record("db", role) + &record("ip", if *name == "alpha" { "started" } else { "" });
        format!(
            "<node_state id='{name}' uname='{name}' in_ccm='true' crmd='online' join='member' expected='member'><lrm id='l'>\
             <lrm_resources>{history}</lrm_resources></lrm><transient_attributes id='t'><instance_attributes id='s'>{attribute}\
             </instance_attributes></transient_attributes></node_state>"
        )
    });
    let primitive =
        |id: &str| format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Stateful'/>");
    let text = format!(
        "<cib validate-with='pacemaker-3.9' epoch='1' have-quorum='1' dc-uuid='alpha'><configuration><crm_config>\
         <cluster_property_set id='o'>{}</cluster_property_set></crm_config><nodes>{}</nodes><resources><clone id='c'>\
         <meta_attributes id='m'>{}</meta_attributes>{}</clone>{}</resources><constraints>\
         <rsc_location id='home' rsc='ip' node='alpha' score='5000'/>{constraints}</constraints></configuration>\
         <status>{}</status></cib>",
        pair("stonith-enabled", "false"),
        names.map(|name| format!("<node id='{name}' uname='{name}'/>")).concat(),
        meta.iter().map(|(name, value)| pair(name, value)).collect::<String>(),
        primitive("db"),
        primitive("ip"),
        status.collect::<String>(),
    );
    let decision = schedule(
        Document::parse(&text).expect("well-formed"),
        &Settings { now_s: 1_785_000_000, ..Settings::default() },
    );
    let decision = decision.expect("a decision");
    let is_placeholder = |answer: Answer| answer.reasons.iter().any(|reason| reason.cause == "removed");
    assert!(!explain_all(&decision).any(is_placeholder), "all of it is configured");
    simulate::why::displaced(&decision).map(|one| format!("{one}; {}", one.remedy.command())).collect()
}

#[test]
fn a_clone_that_is_promoted_elsewhere_says_why() {
    const PROMOTABLE: &[(&str, &str)] = &[("promotable", "true")];
    let preference = |node: &str| {
        format!("<rsc_location id='preference' rsc='c' role='Promoted' node='{node}' score='50'/>")
    };
    let lines = |beta, more: &str| {
        about_clone(PROMOTABLE, [("promoted", "1000"), beta, ("started", "5")], &(preference("beta") + more))
    };
    let because = |rest: &str| [format!("c is promoted on alpha, not on its preferred node beta: {rest}")];
    let lower = "its promotion score is lower there (10 versus 1000); crm_mon -1A";
    assert_eq!(lines(("started", "10"), ""), because(lower));
    assert_eq!(
        lines(("started", ""), ""),
        because("its agent has set no promotion score there; crm_mon -1A")
    );
    assert_eq!(
        lines(("standby", ""), ""),
        because(
            "that node is in standby; crm_attribute --node beta --lifetime reboot --name standby --delete"
        )
    );
    let equal = ("started", "1000");
    assert!(lines(equal, "").is_empty(), "it is about to be promoted there");
    let ban = "<rsc_location id='cli-ban-c' rsc='c' role='Promoted' node='beta' score='-INFINITY'/>";
    assert_eq!(
        lines(equal, ban),
        because("location constraint cli-ban-c, left by a manual move or ban; pcs resource clear c")
    );
    let ban = "<rsc_location id='no' rsc='c' node='beta' score='-INFINITY'/>";
    assert_eq!(lines(("stopped", ""), ban), because("location constraint no; pcs constraint config --full"));
    let follows = "<rsc_colocation id='x' rsc='c' rsc-role='Promoted' with-rsc='ip' score='INFINITY'/>";
    assert_eq!(
        lines(equal, follows),
        because("colocation constraint x: c with ip; pcs constraint config --full")
    );
    let leads = "<rsc_colocation id='x' rsc='ip' with-rsc='c' with-rsc-role='Promoted' score='INFINITY'/>";
    assert_eq!(
        lines(equal, leads),
        because("ip is colocated with it (x) and prefers its current node; relevo why ip")
    );
    assert!(
        about_clone(
            PROMOTABLE,
            [("promoted", "10"), ("started", "5"), ("started", "5")],
            &preference("alpha")
        )
        .is_empty()
    );

    let nowhere = |rest: &str| [format!("c has no promoted instance, not even on alpha: {rest}")];
    let without = nowhere("its agent has set no promotion score there; crm_mon -1A");
    assert_eq!(about_clone(PROMOTABLE, [("started", ""); 3], ""), without);
    let held = nowhere("its target-role is Unpromoted; pcs resource enable c");
    assert_eq!(about_clone(&[PROMOTABLE[0], ("target-role", "Unpromoted")], [equal; 3], ""), held);
}

#[test]
fn a_small_clone_that_runs_elsewhere_says_why() {
    let lines = |stickiness, node: &str, gamma, more: &str| {
        let rules = format!("<rsc_location id='preference' rsc='c' node='{node}' score='50'/>{more}");
        let meta = [("clone-max", "2"), ("resource-stickiness", stickiness)];
        about_clone(&meta, [("started", ""), ("started", ""), (gamma, "")], &rules)
    };
    let because =
        |rest: &str| [format!("c is running on alpha and beta, not on its preferred node gamma: {rest}")];
    assert!(lines("100", "beta", "stopped", "").is_empty());
    assert!(lines("0", "gamma", "stopped", "").is_empty(), "one is on its way there");
    assert_eq!(
        lines("100", "gamma", "stopped", ""),
        because("resource-stickiness keeps it on its current node; relevo why c")
    );
    assert_eq!(
        lines("0", "gamma", "standby", ""),
        because(
            "that node is in standby; crm_attribute --node gamma --lifetime reboot --name standby --delete"
        )
    );
    let ban = "<rsc_location id='no' rsc='c' node='gamma' score='-INFINITY'/>";
    assert_eq!(
        lines("0", "gamma", "stopped", ban),
        because("location constraint no; pcs constraint config --full")
    );
}

/// The history of `web`: a successful start, and then this failed operation.
fn failed(operation: &str, interval_ms: u32) -> String {
    let entry = |id: &str, operation: &str, interval_ms: u32, call: u32, rc: u32| {
        format!(
            r#"<lrm_rsc_op id="{id}" operation_key="web_{operation}_{interval_ms}" operation="{operation}"
            interval="{interval_ms}" transition-key="{call}:1:0:x" transition-magic="0:{rc};{call}:1:0:x" call-id="{call}"
            rc-code="{rc}" op-status="0" crm_feature_set="3.19.0" last-rc-change="1784999000" exit-reason="disk full"/>"#
        )
    };
    format!(
        r#"<lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy">{}{}</lrm_resource>"#,
        entry("web_last_0", "start", 0, 4, 0),
        entry("web_last_failure_0", operation, interval_ms, 5, 1)
    )
}

/// The first reason that keeps `web` from running or from being managed, with its remedy.
fn first_reason(setup: &Setup<'_>) -> String {
    let decision = decide(setup);
    let reason =
        web(setup).reasons.first().cloned().or_else(|| obstacle_now(&decision, "web")).expect("a reason");
    format!("{reason}; {}", reason.remedy.as_ref().map(ToString::to_string).unwrap_or_default())
}

const NOT_ON_BETA: &str = r#"<rsc_location id="l" rsc="web" node="beta" score="-5"/>"#;

#[test]
fn a_failed_start_is_not_described_as_reaching_a_threshold() {
    let setup =
        Setup { history: &failed("start", 0), failures: "INFINITY", constraints: NOT_ON_BETA, ..PLAIN };
    assert_eq!(
        first_reason(&setup),
        "failed to start on alpha (disk full); pcs resource cleanup web   (after fixing the cause)"
    );
}

#[test]
fn on_fail_stop_names_the_node_on_which_the_operation_failed() {
    let meta = r#"<operations><op id="m" name="monitor" interval="10s" on-fail="stop"/></operations>"#;
    assert_eq!(
        first_reason(&Setup { history: &failed("monitor", 10_000), meta, ..PLAIN }),
        "an operation with on-fail=stop or ban failed on alpha (disk full); pcs resource cleanup web   (after fixing the cause)"
    );
}

#[test]
fn managing_a_resource_is_suggested_only_if_that_would_help() {
    let history = &failed("stop", 0);
    assert_eq!(
        first_reason(&Setup { history, ..PLAIN }),
        "blocked after a failure; pcs resource cleanup web   (after fixing the cause)"
    );
    let pair =
        |set: &str| format!(r#"<{set} id="s"><nvpair id="p" name="maintenance" value="true"/></{set}>"#);
    let history = &failed("monitor", 10_000);
    assert_eq!(
        first_reason(&Setup { history, node_attributes: &pair("instance_attributes"), ..PLAIN }),
        "alpha is in maintenance mode; pcs node unmaintenance alpha"
    );
    assert_eq!(
        first_reason(&Setup { meta: &pair("meta_attributes"), ..PLAIN }),
        "in maintenance mode (maintenance=true); pcs resource meta web maintenance=false"
    );
}

#[test]
fn a_reason_that_applies_everywhere_is_given_once() {
    let meta =
        r#"<meta_attributes id="m"><nvpair id="m1" name="target-role" value="Stopped"/></meta_attributes>"#;
    let answer = web(&Setup { meta, ..PLAIN });
    let groups = answer.node_groups();
    let [group] = groups.as_slice() else { panic!("{groups:#?}") };
    assert_eq!(group.nodes, ["alpha", "beta"]);
    assert!(group.steps.iter().all(|step| step.reason.cause != "target-role"), "{group:#?}");
}

#[test]
fn the_root_cause_is_at_the_end_of_the_dependencies() {
    let constraints = r#"<rsc_colocation id="c" rsc="web" with-rsc="db" score="INFINITY"/>
        <rsc_location id="nowhere" rsc="db"><rule id="r" score="-INFINITY">
        <expression id="e" attribute="disk" operation="not_defined"/></rule></rsc_location>"#;
    let decision = decide(&Setup { constraints, ..PLAIN });
    let reason = obstacle_now(&decision, "web").expect("a reason");
    let mut roots = simulate::why::Roots::new(&decision);
    let root = roots.of(&reason).expect("a root cause");
    assert_eq!((root.resource.as_str(), root.reason.cause.as_str()), ("db", "r"));
    assert_eq!(roots.of(&root.reason), None);
    assert_eq!(roots.of(&reason), Some(root));
}
