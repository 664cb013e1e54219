//! The main questions to `relevo why`, about a group that follows a promotable clone.

use base::Task;
use base::iso8601::Zone;
use scheduler::{Settings, schedule};
use simulate::what_if::at_rest;
use simulate::why::reason::Failure;
use simulate::why::{Answer, Outlook, PlannedAction, ReasonKind, explain};
use status::Remedy;
use xml::Document;

const NOW_S: i64 = 1_785_000_000;

fn set(kind: &str, name: &str, value: &str) -> String {
    format!(
        "<{kind} id='{name}-{value}'><nvpair id='{name}-{value}-1' name='{name}' value='{value}'/></{kind}>"
    )
}

struct Cluster(Document);

impl Cluster {
    /// `db` is promoted on n1, with the agent scores 30, 20 and 10. The group of `vip`, `fs` and `web` runs there.
    fn running() -> Cluster {
        let primitive =
            |id| format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Stateful'/>");
        let mut nodes = String::new();
        let mut states = String::new();
        for (name, score) in [("n1", "30"), ("n2", "20"), ("n3", "10")] {
            nodes += &format!(
                "<node id='{name}' uname='{name}'>{}</node>",
                set("instance_attributes", "master-db", score)
            );
            states += &format!(
                "<node_state id='{name}' uname='{name}' in_ccm='true' crmd='online' join='member' expected='member'/>"
            );
        }
        let text = format!(
            "<cib crm_feature_set='3.19.0' validate-with='pacemaker-3.9' have-quorum='1'><configuration><crm_config/>\
             <nodes>{nodes}</nodes><resources><primitive id='power' class='stonith' type='fence_dummy'/>\
             <clone id='db-clone'>{}{}</clone><group id='site'>{}</group></resources><constraints>\
             <rsc_colocation id='with-db' rsc='site' with-rsc='db-clone' with-rsc-role='Promoted' score='INFINITY'/>\
             </constraints><rsc_defaults/></configuration><status>{states}</status></cib>",
            set("meta_attributes", "promotable", "true"),
            primitive("db"),
            ["vip", "fs", "web"].map(primitive).concat(),
        );
        Cluster(at_rest(Document::parse(&text).expect("well-formed"), NOW_S, Zone::default()).expect("a CIB"))
    }

    /// Appends XML to the first element with this name or ID.
    fn with(mut self, parent: &str, text: &str) -> Cluster {
        let found = self
            .0
            .root_element()
            .descendants()
            .find(|element| element.name() == parent || element.attr("id") == Some(parent));
        let parent = found.expect("it exists").id();
        let part = Document::parse(text).expect("well-formed");
        self.0.import(parent, &part, part.root());
        self
    }

    /// The answer for the resource, or its instance, that is active on n1.
    fn why(&self, id: &str) -> Answer {
        let schedule =
            schedule(self.0.clone(), &Settings { now_s: NOW_S, ..Settings::default() }).expect("a CIB");
        explain(&schedule, id)
            .expect("configured")
            .into_iter()
            .find(|answer| answer.active_on == ["n1"])
            .expect("active")
    }

    fn action(&self, id: &str, task: &Task) -> PlannedAction {
        self.why(id).actions.into_iter().find(|action| action.task == *task).expect("planned")
    }
}

#[test]
fn a_ban_of_the_promoted_role_explains_the_demotion_and_the_move_of_its_dependents() {
    let cluster = Cluster::running();
    let before = cluster.why("db-clone").promotion.expect("promotable");
    assert_eq!((before.chosen, before.score), (true, 30));

    let cluster = cluster.with(
        "constraints",
        "<rsc_location id='cli-ban-db' rsc='db-clone' role='Promoted' node='n1' score='-INFINITY'/>",
    );
    for (id, task) in [("db-clone", Task::Demote), ("web", Task::Stop)] {
        assert_eq!(
            cluster.action(id, &task).cause.remedy,
            Some(Remedy::ClearResource("db-clone".into())),
            "{id}"
        );
    }
}

#[test]
fn an_inherited_ban_names_the_member_that_has_failed() {
    let cluster = Cluster::running()
        .with("n1", &set("instance_attributes", "fail-count-web#monitor_10000", "INFINITY"));
    for (id, task) in [("db-clone", Task::Demote), ("vip", Task::Stop), ("fs", Task::Stop)] {
        let cause = cluster.action(id, &task).cause;
        assert!(
            matches!(cause.kind.root(), ReasonKind::Failure { failure: Failure::MigrationThreshold, .. }),
            "{id}: {cause}"
        );
        assert_eq!(cause.remedy, Some(Remedy::CleanUpResource("web".into())));
    }
}

#[test]
fn a_restart_names_the_resource_whose_definition_has_changed() {
    let cluster = Cluster::running().with("vip", &set("instance_attributes", "ip", "192.0.2.1"));
    assert_eq!(cluster.action("vip", &Task::Stop).cause.kind, ReasonKind::DefinitionChanged);

    let cause = cluster.action("web", &Task::Stop).cause.kind;
    assert!(matches!(&cause, ReasonKind::RequiredBy { resource, .. } if resource == "vip"), "{cause}");
    assert_eq!(cause.root(), &ReasonKind::DefinitionChanged);
}

#[test]
fn a_blocked_stop_names_the_dependent_that_has_failed_to_stop() {
    let mut cluster = Cluster::running()
        .with("crm_config", &set("cluster_property_set", "stonith-enabled", "false"))
        .with("vip", &set("meta_attributes", "target-role", "Stopped"));
    let start = cluster
        .0
        .root_element()
        .descendants()
        .find(|record| record.attr("operation_key") == Some("web_start_0"));
    let record = start.expect("it runs").id();
    for (name, value) in [("operation", "stop"), ("operation_key", "web_stop_0"), ("rc-code", "1")] {
        cluster.0.set_attr(record, name, value);
    }

    assert_eq!(cluster.why("vip").outlook, Outlook::Waiting);
    let blocker = cluster.action("vip", &Task::Stop).blocked_by.expect("blocked");
    assert_eq!(blocker.remedy, Some(Remedy::CleanUpResource("web".into())), "{blocker}");
}

#[test]
fn a_frozen_partition_waits_for_quorum_and_not_for_fencing() {
    let mut cluster =
        Cluster::running().with("crm_config", &set("cluster_property_set", "no-quorum-policy", "freeze"));
    let cib = &mut cluster.0;
    let lost =
        cib.root_element().descendants().find(|element| element.name() == "node_state").expect("n1").id();
    cib.set_attr(lost, "in_ccm", "false");
    cib.set_attr(cib.root(), "have-quorum", "0");

    let blocker = cluster.action("vip", &Task::Stop).blocked_by.expect("blocked");
    assert_eq!(blocker.kind.root(), &ReasonKind::NoQuorum { freeze: true });
}

#[test]
fn the_id_of_a_cloned_primitive_stands_for_all_its_instances() {
    let schedule = schedule(Cluster::running().0, &Settings::default()).expect("a CIB");
    let nodes = |id| {
        explain(&schedule, id).expect("configured").into_iter().flat_map(|answer| answer.active_on).count()
    };
    assert_eq!(["db", "db:1"].map(nodes), [3, 1]);
}

#[test]
fn a_lost_ticket_is_named() {
    let without_ticket = |policy| {
        Cluster::running().with(
            "constraints",
            &format!("<rsc_ticket id='t' rsc='site' ticket='gold' loss-policy='{policy}'/>"),
        )
    };
    let lost = ReasonKind::TicketLost { ticket: "gold".into() };
    assert_eq!(without_ticket("stop").action("vip", &Task::Stop).cause.kind, lost);
    assert_eq!(without_ticket("freeze").why("vip").reasons[0].kind, lost);
}

#[test]
fn no_restart_is_promised_if_the_orderings_form_a_loop() {
    let cluster = Cluster::running()
        .with("constraints", "<rsc_order id='back' first='web' then='vip'/>")
        .with("vip", &set("instance_attributes", "ip", "192.0.2.1"));
    assert_eq!(cluster.why("fs").outlook, Outlook::Waiting);
    for task in [Task::Stop, Task::Start] {
        let blocker = cluster.action("fs", &task).blocked_by.expect("stalled");
        assert_eq!(blocker.remedy, Some(Remedy::ShowConstraints), "{blocker}");
    }
}

#[test]
fn a_spare_replica_is_not_blamed_for_the_restart_of_a_bundle() {
    let bundle = "<bundle id='box'><podman image='i' replicas='4'/><network control-port='3121'/>\
                  <primitive id='app' class='ocf' provider='pacemaker' type='Dummy'/></bundle>";
    let cluster = Cluster::running()
        .with("resources", bundle)
        .with("constraints", "<rsc_order id='o1' first='power' then='box'/>")
        .with("constraints", "<rsc_order id='o2' first='box' then='site'/>");
    let cluster = Cluster(at_rest(cluster.0, NOW_S, Zone::default()).expect("a CIB"))
        .with("power", &set("instance_attributes", "ip", "192.0.2.1"));
    assert_eq!(cluster.action("vip", &Task::Stop).cause.kind.root(), &ReasonKind::DefinitionChanged);
}

#[test]
fn a_ban_is_traced_through_interleaved_clones() {
    let mut cluster = Cluster::running().with("rsc_defaults", &set("meta_attributes", "interleave", "true"));
    for (id, primary) in [("lvm", "db"), ("share", "lvm")] {
        let clone = format!(
            "<clone id='{id}-clone'><primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'/></clone>"
        );
        let colocation = format!(
            "<rsc_colocation id='{id}-with' rsc='{id}-clone' with-rsc='{primary}-clone' score='INFINITY'/>"
        );
        cluster = cluster.with("resources", &clone).with("constraints", &colocation);
    }

    let banned = Cluster(at_rest(cluster.0, NOW_S, Zone::default()).expect("a CIB"))
        .with("constraints", "<rsc_location id='cli-ban-db' rsc='db-clone' node='n1' score='-INFINITY'/>");
    let steps = banned.why("share-clone").nodes.into_iter().flat_map(|place| place.steps);
    let remedies: Vec<_> = steps.filter_map(|step| step.origin?.remedy).collect();
    assert!(remedies.contains(&Remedy::ClearResource("db-clone".into())), "{remedies:?}");
}
