//! Primaries that no colocation ties together, and the explanation of a dependent that they have left without a node.

use base::iso8601::Zone;
use scheduler::{Schedule, Settings, schedule};
use simulate::ties::{Untied, untied};
use simulate::what_if::{Scenario, Trial};
use simulate::why::{Roots, obstacle_now};
use xml::Document;

fn primitive(id: &str) -> String {
    format!("<primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'/>")
}

fn with(dependent: &str, primary: &str, score: &str) -> String {
    let (primary, role) = primary.split_once(':').unwrap_or((primary, "Started"));
    format!(
        "<rsc_colocation id='{dependent}-{primary}' rsc='{dependent}' with-rsc='{primary}' with-rsc-role='{role}' score='{score}'/>"
    )
}

fn ban(resource: &str, node: &str) -> String {
    format!("<rsc_location id='ban-{resource}' rsc='{resource}' node='{node}' score='-INFINITY'/>")
}

/// Two nodes with an address, a promotable clone, a plain clone, a group and three more primitives.
fn cib(constraints: &[String]) -> Document {
    let online = "in_ccm='true' crmd='online' join='member' expected='member'";
    let [db, web, fs, nfs, site, job, archive] =
        ["db", "web", "fs", "nfs", "site", "job", "archive"].map(primitive);
    let text = format!(
        "<cib validate-with='pacemaker-4.0' have-quorum='1' epoch='1' num_updates='0' admin_epoch='0'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
         <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>\
         <primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'/>\
         <clone id='db-clone'><meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/></meta_attributes>{db}</clone>\
         <clone id='web-clone'>{web}</clone><group id='share'>{fs}{nfs}</group>{site}{job}{archive}</resources>\
         <constraints>{}</constraints></configuration>\
         <status><node_state id='1' uname='n1' {online}/><node_state id='2' uname='n2' {online}/></status></cib>",
        constraints.concat()
    );
    Document::parse(&text).expect("well-formed")
}

fn decide(constraints: &[String]) -> Schedule {
    schedule(cib(constraints), &Settings::default()).expect("a CIB")
}

fn commands(constraints: &[String]) -> Vec<String> {
    let schedule = decide(constraints);
    untied(&schedule.state.config, &schedule.constraints).iter().map(Untied::command).collect()
}

#[test]
fn the_address_is_tied_to_the_end_of_the_other_chain() {
    let mut constraints = vec![
        with("site", "vip", "INFINITY"),
        with("site", "fs", "INFINITY"),
        with("share", "db-clone:Promoted", "INFINITY"),
        // A second dependent of the same pair needs no second colocation.
        with("job", "nfs", "INFINITY"),
        with("job", "vip", "INFINITY"),
    ];
    assert_eq!(commands(&constraints), ["pcs constraint colocation add vip with Promoted db-clone"]);

    constraints.push(with("vip", "db-clone:Promoted", "INFINITY"));
    assert_eq!(commands(&constraints), [""; 0]);
}

#[test]
fn primaries_that_cannot_part_or_have_been_considered_are_not_reported() {
    for [one, other] in [["fs", "nfs"], ["vip", "web-clone"], ["vip", "db-clone"]] {
        assert_eq!(
            commands(&[with("site", one, "INFINITY"), with("site", other, "INFINITY")]),
            [""; 0],
            "{other}"
        );
    }
    assert_eq!(commands(&[with("site", "vip", "INFINITY"), with("site", "share", "500")]), [""; 0]);

    let both = [with("site", "vip", "INFINITY"), with("site", "share", "INFINITY")];
    assert_eq!(commands(&both), ["pcs constraint colocation add vip with share"]);
    assert_eq!(commands(&[both.concat(), with("share", "vip", "100")]), [""; 0]);
}

#[test]
fn a_resource_that_starts_before_a_clone_is_not_tied_to_its_promotion() {
    let both = [with("site", "vip", "INFINITY"), with("site", "db-clone:Promoted", "INFINITY")].concat();
    let order = |first| format!("<rsc_order id='o' first='{first}' then='db-clone'/>");
    for earlier in [order("vip"), order("job") + &with("job", "vip", "INFINITY")] {
        assert_eq!(
            commands(&[both.clone(), earlier]),
            ["pcs constraint colocation add Promoted db-clone with vip"]
        );
    }
    assert_eq!(commands(&[both, order("job")]), ["pcs constraint colocation add vip with Promoted db-clone"]);
}

#[test]
fn no_colocation_is_advised_against_a_negative_one() {
    let both = [with("site", "vip", "INFINITY"), with("site", "share", "INFINITY")].concat();
    for apart in [with("vip", "share", "-INFINITY"), with("fs", "vip", "-100")] {
        assert_eq!(commands(&[both.clone(), apart]), [""; 0]);
    }
}

#[test]
fn the_reason_names_all_primaries() {
    let mut constraints =
        Vec::from(["vip", "share", "archive"].map(|primary| with("job", primary, "INFINITY")));
    constraints.extend([ban("vip", "n1"), ban("share", "n2"), ban("archive", "n1")]);

    let reason = obstacle_now(&decide(&constraints), "job").expect("a reason").to_string();
    for primary in ["vip (on n2)", "share (on n1)", "archive (on n2)"] {
        assert!(reason.contains(primary), "{reason}");
    }
}

#[test]
fn the_root_cause_in_a_loop_is_a_ban() {
    let order = |first, then| format!("<rsc_order id='{first}' first='{first}' then='{then}'/>");
    let schedule =
        decide(&[with("site", "job", "INFINITY"), order("site", "job"), ban("site", "n1"), ban("job", "n2")]);

    for id in ["site", "job"] {
        let reason = obstacle_now(&schedule, id).expect("a reason");
        let root = Roots::new(&schedule).of(&reason).map_or(reason, |root| root.reason);
        assert!(Roots::new(&schedule).of(&root).is_none(), "{id}: {root}");
    }
}

#[test]
fn a_preview_warns_of_a_new_pair_and_of_a_separation() {
    let warnings = |before: &[String], added: String| {
        let mut trial = Trial::new(cib(before), 0, Zone::default()).expect("a CIB");
        let mut changed = trial.cib().clone();
        let section =
            changed.root_element().path(&["configuration", "constraints"]).expect("constraints").id();
        let constraint = Document::parse(&added).expect("well-formed");
        changed.import(section, &constraint, constraint.root());
        trial.replace(changed);

        let lines = trial.finish(Scenario::default()).expect("a result").lines();
        lines.iter().filter(|line| line.ends_with("pcs constraint colocation add vip with share")).count()
    };

    let both = [with("site", "vip", "INFINITY"), with("site", "share", "INFINITY"), ban("share", "n2")];
    assert_eq!(warnings(&both[1..], both[0].clone()), 1);
    assert_eq!(warnings(&both, ban("vip", "n1")), 1);
    assert_eq!(warnings(&both, ban("archive", "n1")), 0);
}
