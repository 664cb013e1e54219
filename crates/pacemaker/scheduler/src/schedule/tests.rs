//! Small clusters. Unless a comment says otherwise, the expected actions are those of Pacemaker 3.0.

mod interruptions;

mod following;

mod holding;

mod indirect;

mod loops;

mod asymmetry;

mod prerequisites;

mod planning;

mod placing;

mod dependents;

mod interleaving;

mod safeguards;

mod seats;

use std::collections::HashSet;

use super::*;
use crate::plan::{Cause, Obstacle, Phase, Step};

const AGENT: &str = "class='ocf' provider='pacemaker' type='Dummy'";
/// The digest of an empty set of parameters.
const NO_PARAMETERS: &str = "f2317cad3d54cec5d7d7aa7d0bf35cf8";

fn pairs(element: &str, pairs: &str) -> String {
    let pairs = pairs.split(' ').filter_map(|pair| pair.split_once('='));
    let pairs: String =
        pairs.map(|(name, value)| format!("<nvpair id='p' name='{name}' value='{value}'/>")).collect();
    format!("<{element} id='s'>{pairs}</{element}>")
}

/// A cluster of the nodes `n1` and `n2`, by default without fencing and probes.
#[derive(Default)]
struct Example {
    options: &'static str,
    has_lost_n2: bool,
    has_offline_n3: bool,
    resources: String,
    constraints: String,
    history: [String; 2],
    /// The transient attributes of `n1`.
    attributes: String,
    /// The capacity of `n1`.
    capacity: &'static str,
}

impl Example {
    fn primitive(mut self, id: &str, meta: &str) -> Example {
        self.resources +=
            &format!("<primitive id='{id}' {AGENT}>{}</primitive>", pairs("meta_attributes", meta));
        self
    }

    fn cloned(mut self, id: &str, meta: &str) -> Example {
        let meta = pairs("meta_attributes", meta);
        self.resources += &format!("<clone id='{id}-clone'>{meta}<primitive id='{id}' {AGENT}/></clone>");
        self
    }

    fn order(mut self, first: &str, then: &str) -> Example {
        self.constraints += &format!("<rsc_order id='o' first='{first}' then='{then}'/>");
        self
    }

    fn prefer(mut self, id: &str, node: &str) -> Example {
        self.constraints += &format!("<rsc_location id='l' rsc='{id}' node='{node}' score='INFINITY'/>");
        self
    }

    fn ban(mut self, id: &str, node: &str) -> Example {
        self.constraints += &format!("<rsc_location id='l' rsc='{id}' node='{node}' score='-INFINITY'/>");
        self
    }

    fn colocate(mut self, dependent: &str, primary: &str) -> Example {
        self.constraints +=
            &format!("<rsc_colocation id='c' rsc='{dependent}' with-rsc='{primary}' score='INFINITY'/>");
        self
    }

    /// Records a start on `n1` or `n2` with this exit status.
    fn started(mut self, id: &str, node: usize, exit: u8) -> Example {
        self.history[node - 1] += &format!(
            "<lrm_resource id='{id}' {AGENT}><lrm_rsc_op id='{id}_last_0' operation='start' interval='0' call-id='1' \
             op-status='0' rc-code='{exit}' transition-key='1:1:0:dc' op-digest='{NO_PARAMETERS}'/></lrm_resource>"
        );
        self
    }

    /// Records results such as `migrate_to=0@5`, each with its exit status and time. A migration goes from `n1` to `n2`.
    fn recorded(mut self, id: &str, node: usize, results: &str) -> Example {
        let mut records = String::new();
        for (call, result) in results.split(' ').enumerate() {
            let [task, exit, time] = result.split(['=', '@']).collect::<Vec<_>>()[..] else {
                panic!("{result}")
            };
            let expected = if task == "monitor" { 7 } else { 0 };
            records += &format!(
                "<lrm_rsc_op id='{id}_{task}_0' operation='{task}' interval='0' call-id='{call}' op-status='0' \
                 rc-code='{exit}' transition-key='1:1:{expected}:dc' last-rc-change='{time}' \
                 migrate_source='n1' migrate_target='n2' op-digest='{NO_PARAMETERS}'/>"
            );
        }
        self.history[node - 1] += &format!("<lrm_resource id='{id}' {AGENT}>{records}</lrm_resource>");
        self
    }

    /// Puts all resources so far into a group.
    fn grouped(mut self, id: &str) -> Example {
        self.resources = format!("<group id='{id}'>{}</group>", self.resources);
        self
    }

    fn state(&self) -> ClusterState {
        let (mut nodes, mut states) = (String::new(), String::new());
        for ((name, is_member), history) in
            [("n1", true), ("n2", !self.has_lost_n2)].into_iter().zip(&self.history)
        {
            let capacity = pairs("utilization", if name == "n1" { self.capacity } else { "" });
            nodes += &format!("<node id='{name}' uname='{name}'>{capacity}</node>");
            let attributes = pairs("instance_attributes", if name == "n1" { &self.attributes } else { "" });
            states += &format!(
                "<node_state id='{name}' uname='{name}' in_ccm='{is_member}' crmd='online' join='member' expected='member'>\
                 <transient_attributes id='{name}'>{attributes}</transient_attributes>\
                 <lrm id='{name}'><lrm_resources>{history}</lrm_resources></lrm></node_state>"
            );
        }
        if self.has_offline_n3 {
            nodes += "<node id='n3' uname='n3'/>";
            states +=
                "<node_state id='n3' uname='n3' in_ccm='false' crmd='offline' join='down' expected='down'/>";
        }
        let options = pairs(
            "cluster_property_set",
            &format!("{} fencing-enabled=false enable-startup-probes=false", self.options),
        );
        let text = format!(
            "<cib validate-with='pacemaker-4.0' have-quorum='1'><configuration><crm_config>{options}</crm_config>\
             <nodes>{nodes}</nodes><resources>{}</resources><constraints>{}</constraints>{}</configuration>\
             <status>{states}</status></cib>",
            self.resources,
            self.constraints,
            format_args!(
                "<rsc_defaults>{}</rsc_defaults>",
                pairs("meta_attributes", "resource-stickiness=1")
            ),
        );
        ClusterState::read(Document::parse(&text).unwrap(), &Settings { now_s: 1000, ..Settings::default() })
    }

    fn schedule(&self) -> Schedule {
        Schedule::of(self.state())
    }
}

fn find(schedule: &Schedule, label: &str) -> ActionIdx {
    schedule
        .graph
        .actions
        .indices()
        .find(|id| schedule.label(*id) == label)
        .unwrap_or_else(|| panic!("there is no {label}"))
}

fn step(schedule: &Schedule, phase: Phase, id: &str) -> Step {
    phase.of(schedule.state.find(id).unwrap())
}

/// The agent calls, sorted.
fn calls(schedule: &Schedule) -> Vec<String> {
    let mut all: Vec<_> =
        schedule.agent_calls().map(|call| format!("{} {} {}", call.task, call.resource, call.node)).collect();
    all.sort();
    all
}

fn has(schedule: &Schedule, label: &str) -> bool {
    schedule.graph.actions.indices().any(|id| schedule.label(id) == label)
}

/// Asserts that each action is in the graph, and waits for the one before it.
fn assert_sequence(schedule: &Schedule, labels: &[&str]) {
    for pair in labels.windows(2) {
        let (mut work, mut awaited) = (vec![find(schedule, pair[1])], HashSet::new());
        while let Some(id) = work.pop() {
            work.extend(schedule.graph.inputs(id).iter().filter(|input| awaited.insert(**input)));
        }
        assert!(awaited.contains(&find(schedule, pair[0])), "{pair:?}");
    }
}

#[test]
fn the_failed_stop_of_a_deleted_hook_fences_no_node() {
    let with_agent = |agent: &str| {
        let mut example = Example { options: "fencing-enabled=true", ..Example::default() };
        example = example.primitive("vip", "").recorded("deleted", 1, "start=0@1 stop=1@2");
        example.resources += "<primitive id='power' class='stonith' type='fence_x'/>";
        example.history[0] = example.history[0].replace(AGENT, agent);
        example.state().nodes().any(|(_, node)| node.unclean)
    };

    assert!(with_agent(AGENT));
    assert!(!with_agent("class='ocf' provider='relevo' type='vip-hook'"));
}

#[test]
fn a_dependent_restarts_with_a_failed_resource() {
    let example = Example::default().primitive("db", "").primitive("web", "").order("db", "web");
    let schedule = example.started("db", 1, 1).started("web", 1, 0).schedule();
    assert_sequence(&schedule, &["web_stop_0 n1", "db_stop_0 n1", "db_start_0 n1", "web_start_0 n1"]);
    let start = step(&schedule, Phase::Start, "db");
    assert_eq!(schedule.plan.cause(start.inverse()), Some(Cause::Failure));
    assert_eq!(schedule.plan.cause(step(&schedule, Phase::Start, "web")), Some(Cause::Follows(start)));
}

#[test]
fn a_monitor_is_pending_only_where_its_resource_is_active() {
    let monitor = "<lrm_rsc_op id='a_monitor_5' operation='monitor' interval='5' call-id='-1' op-status='-1' \
                   rc-code='193' transition-key='2:1:0:dc' last-rc-change='2'/></lrm_resource>";
    for (results, expected) in [("start=0@1", true), ("start=0@1 stop=0@3", false)] {
        let mut example = Example::default().primitive("a", "").recorded("a", 1, results);
        example.history[0] = example.history[0].replace("</lrm_resource>", monitor);
        assert_eq!(example.state().resources().any(|(_, own)| own.pending.is_some()), expected);
    }
}

#[test]
fn a_disabled_resource_stops_its_dependent() {
    let example = Example::default().primitive("db", "target-role=Stopped").primitive("web", "");
    let schedule = example.order("db", "web").started("web", 1, 0).schedule();
    let start = step(&schedule, Phase::Start, "db");
    assert_eq!(schedule.plan.obstacle(start), Some(Obstacle::NoTarget));
    assert_eq!(schedule.plan.obstacle(step(&schedule, Phase::Start, "web")), Some(Obstacle::Awaits(start)));
    assert_eq!(schedule.summary()[0].text, "Stop       web     (    n1 )  due to unrunnable db start");
}

#[test]
fn a_restart_waits_for_the_probes_that_may_make_it_unnecessary() {
    let example = Example { options: "enable-startup-probes=true", ..Example::default() };
    let schedule =
        example.primitive("db", "").primitive("web", "").order("db", "web").started("web", 1, 0).schedule();
    assert_sequence(&schedule, &["db_monitor_0 n2", "web_stop_0 n1"]);
}

#[test]
fn fencing_stands_for_the_stop_on_a_lost_node() {
    let example = Example {
        options: "fencing-enabled=true have-watchdog=true",
        has_lost_n2: true,
        ..Example::default()
    };
    let schedule = example.primitive("web", "").started("web", 2, 0).schedule();
    assert_sequence(&schedule, &["stonith 'reboot' n2", "web_stop_0 n2", "web_start_0 n1"]);
    assert!(schedule.graph.actions[find(&schedule, "web_stop_0 n2")].is_pseudo);
}

#[test]
fn a_resource_migrates_only_if_what_it_depends_on_does() {
    let moved = |disk: bool, vm: bool| {
        let mut example = Example::default().order("disk", "vm");
        for (id, migrates) in [("disk", disk), ("vm", vm)] {
            example = example
                .primitive(id, &format!("allow-migrate={migrates}"))
                .started(id, 1, 0)
                .prefer(id, "n2");
        }
        example.schedule()
    };
    assert_sequence(&moved(true, true), &["disk_migrate_from_0 n2", "vm_migrate_to_0 n1"]);
    assert_sequence(&moved(true, false), &["vm_stop_0 n1", "disk_migrate_to_0 n1", "vm_start_0 n2"]);
    let schedule = moved(false, true);
    assert_sequence(&schedule, &["vm_stop_0 n1", "disk_stop_0 n1", "disk_start_0 n2", "vm_start_0 n2"]);
    assert_eq!(schedule.agent_calls().count(), 4);
}

#[test]
fn interleaving_limits_a_restart_to_one_node() {
    for interleave in [false, true] {
        let example = Example::default().cloned("lock", "").cloned("fs", &format!("interleave={interleave}"));
        let example = example.order("lock-clone", "fs-clone").started("lock", 1, 1).started("lock", 2, 0);
        let schedule = example.started("fs", 1, 0).started("fs", 2, 0).schedule();
        assert_sequence(&schedule, &["fs_stop_0 n1", "lock_stop_0 n1", "lock_start_0 n1", "fs_start_0 n1"]);
        assert_eq!(has(&schedule, "fs_stop_0 n2"), !interleave);
    }
}

/// The loss of a partner passes along a chain, and stays on its node.
#[test]
fn an_instance_is_stranded_with_its_partner() {
    let example = Example::default().cloned("lock", "").ban("lock-clone", "n2");
    let example = example.cloned("web", "interleave=true").cloned("fs", "interleave=true");
    let schedule = example.order("fs-clone", "web-clone").order("lock-clone", "fs-clone").schedule();

    let instances = ["fs:0", "fs:1", "web:0", "web:1"].map(|id| schedule.state.find(id).unwrap());
    let nodes = instances.into_iter().filter_map(|instance| schedule.plan.destination(instance));
    assert_eq!(nodes.map(|node| schedule.state.node_name(node)).collect::<Vec<_>>(), ["n1", "n1"]);
}

#[test]
fn notifications_surround_the_start_of_an_instance() {
    let schedule = Example::default().cloned("db", "notify=true").started("db", 1, 0).schedule();
    for after in ["db_post_notify_start_0 n1", "db:1_post_notify_start_0 n2"] {
        assert_sequence(&schedule, &["db_pre_notify_start_0 n1", "db:1_start_0 n2", after]);
    }
    assert_eq!(schedule.agent_calls().count(), 4);
}

#[test]
fn a_long_loop_of_orderings_is_followed_on_a_small_stack() {
    const LENGTH: usize = 10_000;
    const STACK_BYTES: usize = 256 * 1024;
    let mut example = Example::default();
    for number in 0..LENGTH {
        let (id, next) = (format!("r{number}"), format!("r{}", (number + 1) % LENGTH));
        example = example.primitive(&id, "").order(&id, &next).started(&id, 1, u8::from(number == 0));
    }
    let count_stops = move || example.schedule().agent_calls().filter(|call| call.task == Task::Stop).count();
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(count_stops).unwrap();
    assert_eq!(thread.join().unwrap(), LENGTH);
}

/// The group `g` runs on `n1`, with the dependents `x` and `y`. Its last member has the dependent `z`.
fn group_with_dependents() -> Example {
    let mut example = Example::default().primitive("x", "").primitive("y", "").primitive("z", "");
    example.resources +=
        &format!("<group id='g'><primitive id='g1' {AGENT}/><primitive id='g2' {AGENT}/></group>");
    example = example.colocate("x", "g").colocate("y", "g").colocate("z", "g2");
    ["g1", "g2", "x", "z"].into_iter().fold(example, |example, id| example.started(id, 1, 0))
}

/// Pacemaker moves the group for `x`. The result must not depend on which dependent is banned.
#[test]
fn the_ban_of_a_group_stops_no_member_above_an_unmanaged_first_one() {
    let example = Example::default().running("pool", "is-managed=false").running("target", "").grouped("g");
    assert_eq!(calls(&example.ban("g", "n1").schedule()), [""; 0]);
}

#[test]
fn an_unmanaged_member_that_keeps_its_group_keeps_its_own_prerequisite_too() {
    let example = Example::default().running("block", "").running("vip", "is-managed=false").grouped("g");
    let example = example.running("server", "").order("server", "vip").ban("block", "n1").ban("server", "n1");
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn the_ban_of_any_dependent_moves_its_group() {
    for banned in ["x", "y", "z", "indirect"] {
        let example = group_with_dependents().primitive("indirect", "").colocate("indirect", "y");
        let schedule = example.started("y", 1, 0).started("indirect", 1, 0).ban(banned, "n1").schedule();
        for id in ["g1", "g2", banned] {
            assert!(has(&schedule, &format!("{id}_start_0 n2")), "{banned}");
        }
    }
}

/// The primitive `db` on `n1`, under this name in the history. Its monitor succeeded, and then failed longer ago than its
/// `failure-timeout`.
fn with_old_monitor_failure(name: &str, on_fail: &str) -> Example {
    // The digest of a timeout of 20 s.
    let monitor = format!(
        "operation='monitor' operation_key='{name}_monitor_10000' interval='10000' call-id='2' op-status='0' \
         transition-key='2:1:0:dc' op-digest='4811cef7f7f94e3a35a70be7916cb2fd'"
    );
    let records = format!(
        "<lrm_rsc_op id='{name}_monitor_10000' {monitor} rc-code='0' last-rc-change='100'/>\
         <lrm_rsc_op id='{name}_last_failure_0' {monitor} rc-code='1' last-rc-change='200'/></lrm_resource>"
    );

    let mut example = Example::default().started(name, 1, 0);
    example.history[0] = example.history[0].replace("</lrm_resource>", &records);
    example.attributes = format!("fail-count-{name}#monitor_10000=1 last-failure-{name}#monitor_10000=200");
    example.resources = format!(
        "<primitive id='db' {AGENT}>{}<operations>\
         <op id='m' name='monitor' interval='10s' timeout='20s' on-fail='{on_fail}'/></operations></primitive>",
        pairs("meta_attributes", "failure-timeout=60s")
    );
    example
}

/// The executor would never report the same failure again.
#[test]
fn a_monitor_whose_latest_failure_has_expired_starts_again() {
    let schedule = with_old_monitor_failure("db", "restart").schedule();
    assert_sequence(&schedule, &["db_clear_failcount_0 n1", "db_monitor_10000 n1"]);
    assert_eq!(schedule.graph.actions.len(), 2);
}

/// It could run after the stop, and report a false failure.
#[test]
fn an_expired_failure_starts_no_monitor_on_a_node_that_the_resource_leaves() {
    let schedule = with_old_monitor_failure("db", "restart").prefer("db", "n2").schedule();
    assert!(!has(&schedule, "db_monitor_10000 n1"));
}

#[test]
fn a_blocking_failure_does_not_expire() {
    let state = with_old_monitor_failure("db", "block").state();
    assert!(!state.resource_state(state.find("db").unwrap()).managed);
}

fn after_migration(source: &str, target: &str) -> Vec<String> {
    let mut example = Example { options: "enable-startup-probes=true", ..Example::default() }
        .primitive("vm", "allow-migrate=true");
    for (node, results) in [(1, source), (2, target)].into_iter().filter(|(_, results)| !results.is_empty()) {
        example = example.recorded("vm", node, results);
    }
    calls(&example.schedule())
}

/// A refresh or a restart in maintenance mode replaces a history with a probe, possibly within the same second.
#[test]
fn a_completed_migration_causes_no_later_action() {
    for source in ["migrate_to=0@5 stop=0@5", "migrate_to=0@5 monitor=7@9", "monitor=7@9"] {
        for target in [
            "monitor=7@1 migrate_from=0@5",
            "migrate_from=0@5 monitor=0@9",
            "monitor=0@9",
            "monitor=0@5",
            "monitor=0@4",
        ] {
            assert_eq!(after_migration(source, target), [""; 0], "{source} and {target}");
        }
    }
    assert_eq!(after_migration("", "migrate_from=0@5"), ["monitor vm n1"]);
}

#[test]
fn an_interrupted_migration_is_completed_or_recovered() {
    let halfway = Example::default()
        .primitive("vm", "allow-migrate=true")
        .recorded("vm", 1, "migrate_to=0@5")
        .recorded("vm", 2, "monitor=7@1");
    assert_eq!(calls(&halfway.prefer("vm", "n2").schedule()), ["migrate_from vm n2", "stop vm n1"]);
    assert_eq!(after_migration("migrate_to=0@5", "migrate_from=0@6"), ["stop vm n1"]);
    for (source, target) in [("migrate_to=1@5", "monitor=7@1"), ("migrate_to=0@5", "migrate_from=1@6")] {
        assert_eq!(after_migration(source, target), ["start vm n1", "stop vm n1", "stop vm n2"]);
    }
}

#[test]
fn a_migration_restarts_no_dependent() {
    let example =
        Example::default().primitive("vm", "allow-migrate=true").primitive("web", "").order("vm", "web");
    let schedule = example.started("vm", 1, 0).started("web", 1, 0).prefer("vm", "n2").schedule();
    assert_eq!(calls(&schedule), ["migrate_from vm n2", "migrate_to vm n1", "stop vm n1"]);
}

#[test]
fn a_primitive_restarts_only_for_a_start_of_the_instance_on_its_node() {
    let base = || {
        Example::default().cloned("fs", "").primitive("web", "").order("fs-clone", "web").started("web", 1, 0)
    };
    assert_eq!(calls(&base().started("fs", 1, 0).schedule()), ["start fs n2"]);
    assert_eq!(calls(&base().started("fs", 2, 0).schedule()), ["start fs n1", "start web n1", "stop web n1"]);
    assert_eq!(
        calls(&base().started("fs", 1, 0).started("fs", 2, 0).ban("fs-clone", "n1").schedule()),
        ["stop fs n1"]
    );
}

#[test]
fn an_unmanaged_dependent_holds_back_a_stop_only_within_its_group() {
    let base = || {
        Example::default()
            .primitive("db", "target-role=Stopped")
            .primitive("web", "is-managed=false")
            .started("db", 1, 0)
            .started("web", 1, 0)
    };
    assert_eq!(calls(&base().order("db", "web").schedule()), ["stop db n1"]);
    assert!(base().grouped("g").schedule().graph.is_empty());
}

#[test]
fn a_failure_stops_dependents_if_it_blocks_but_not_if_the_resource_is_unmanaged() {
    let with = |meta, results| {
        calls(
            &Example::default()
                .primitive("db", meta)
                .primitive("web", "")
                .order("db", "web")
                .recorded("db", 1, results)
                .started("web", 1, 0)
                .schedule(),
        )
    };
    assert_eq!(with("", "stop=1@5"), ["stop web n1"]);
    assert_eq!(with("is-managed=false", "start=1@5"), [""; 0]);
}

#[test]
fn no_node_is_fenced_while_no_resource_is_managed() {
    let options = "fencing-enabled=true have-watchdog=true maintenance-mode=true";
    let example = Example { options, has_lost_n2: true, ..Example::default() };
    assert!(example.primitive("web", "").started("web", 2, 0).schedule().graph.is_empty());
}

#[test]
fn load_moves_only_a_resource_without_a_positive_score() {
    let base = || {
        Example::default()
            .primitive("db", "")
            .primitive("web", "resource-stickiness=0")
            .started("db", 1, 0)
            .started("web", 1, 0)
    };
    assert_eq!(calls(&base().schedule()), ["start web n2", "stop web n1"]);
    assert!(base().prefer("web", "n1").prefer("web", "n2").schedule().graph.is_empty());
}

/// Pacemaker promotes nothing here.
#[test]
fn the_promotion_leaves_a_node_that_loses_an_interleaved_prerequisite() {
    let mut example = Example::default()
        .cloned("base", "")
        .cloned("db", "promotable=true interleave=true")
        .order("base-clone", "db-clone")
        .ban("base-clone", "n1");
    example.attributes = "master-db=1000".to_string();
    example.constraints += "<rsc_location id='r' rsc='db-clone' role='Promoted' node='n2' score='100'/>";
    let schedule = example
        .started("base", 1, 0)
        .started("base", 2, 0)
        .recorded("db", 1, "promote=0@5")
        .started("db", 2, 0)
        .schedule();
    assert_sequence(&schedule, &["db_demote_0 n1", "db_stop_0 n1", "db_promote_0 n2"]);
}

/// Pacemaker stalls here.
#[test]
fn an_optional_ordering_gives_way_in_a_loop() {
    let mut example = Example::default().primitive("db", "").primitive("web", "").order("db", "web");
    example.constraints += "<rsc_order id='p' first='web' then='db' kind='Optional'/>";
    let schedule = example.schedule();
    assert_sequence(&schedule, &["db_start_0 n1", "web_start_0 n2"]);
    assert_eq!(schedule.graph.awaited_loop(find(&schedule, "web_start_0 n2")), None);
}

/// The blocked dependent keeps the instance on `n1` promoted.
#[test]
fn nothing_is_promoted_while_a_demotion_is_obstructed() {
    let mut example = Example::default().cloned("db", "promotable=true").primitive("web", "");
    example.constraints += "<rsc_order id='p' first='db-clone' first-action='promote' then='web' then-action='start'/>\
        <rsc_location id='r' rsc='db-clone' role='Promoted' node='n2' score='100'/>";
    let example = example.recorded("db", 1, "promote=0@5").started("db", 2, 0).recorded("web", 1, "stop=1@6");
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

/// The constraint demands this.
#[test]
fn nothing_starts_beside_a_blocked_resource_that_it_must_avoid() {
    let mut example = Example::default().primitive("db", "").primitive("web", "").ban("web", "n2");
    example.constraints += "<rsc_colocation id='c' rsc='web' with-rsc='db' score='-INFINITY'/>";
    assert_eq!(calls(&example.recorded("db", 1, "stop=1@6").schedule()), [""; 0]);
}

#[test]
fn the_stickiness_of_all_members_outweighs_a_finite_penalty() {
    let mut example =
        Example::default().primitive("ip", "").primitive("web", "resource-stickiness=100").grouped("site");
    example.constraints += "<rsc_location id='l' rsc='site' node='n1' score='-50'/>";
    assert_eq!(calls(&example.started("ip", 1, 0).started("web", 1, 0).schedule()), [""; 0]);
}

#[test]
fn a_negative_stickiness_moves_nothing() {
    let example = Example::default().primitive("web", "resource-stickiness=-10").started("web", 1, 0);
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

/// `web` is placed between the instances and their roles.
#[test]
fn a_dependent_of_any_instance_does_not_pin_the_promotion() {
    let mut example =
        Example::default().primitive("web", "").cloned("db", "promotable=true").colocate("web", "db-clone");
    example.attributes += "master-db=1000";
    example.constraints += "<rsc_location id='r' rsc='db-clone' role='Promoted' node='n2' score='10'/>";
    let example = example.recorded("db", 1, "promote=0@5").started("db", 2, 0).started("web", 2, 0);
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn a_banned_dependent_of_any_instance_does_not_move_the_promotion() {
    let mut example = Example::default()
        .cloned("db", "promotable=true")
        .recorded("db", 1, "promote=0@1")
        .started("db", 2, 0)
        .primitive("reader", "")
        .started("reader", 2, 0)
        .colocate("reader", "db-clone")
        .ban("reader", "n1");
    example.attributes = "master-db=100".to_string();
    example.constraints += "<rsc_location id='l' rsc='db-clone' role='Promoted' node='n2' score='10'/>";
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn an_optional_colocation_costs_no_instance() {
    let mut example = Example::default().primitive("a", "").started("a", 1, 0).cloned("b", "");
    example.constraints += "<rsc_colocation id='c' rsc='b-clone' with-rsc='a' score='-100'/>";
    assert_eq!(calls(&example.schedule()), ["start b n1", "start b n2"]);
}

#[test]
fn an_asymmetrical_ordering_stops_no_interleaved_instance() {
    let mut example = Example::default()
        .cloned("a", "target-role=Stopped")
        .cloned("b", "interleave=true")
        .started("b", 1, 0);
    example.constraints += "<rsc_order id='o' first='a-clone' then='b-clone' symmetrical='false'/>";
    assert_eq!(calls(&example.schedule()), ["start b n2"]);
}

#[test]
fn running_primaries_do_not_move_together_for_a_stopped_dependent() {
    let primaries =
        Example::default().primitive("a", "").started("a", 1, 0).primitive("b", "").started("b", 2, 0);
    let example = primaries.primitive("c", "").colocate("c", "a").colocate("c", "b");
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn a_blocked_primitive_keeps_what_is_colocated_but_not_what_is_ordered() {
    let example = || {
        Example::default()
            .primitive("db", "")
            .primitive("web", "")
            .recorded("db", 1, "start=0@1 stop=1@2")
            .started("web", 1, 0)
    };
    assert!(calls(&example().colocate("web", "db").schedule()).is_empty());
    assert_eq!(calls(&example().order("db", "web").schedule()), ["stop web n1"]);
}

#[test]
fn a_missing_prerequisite_counts_through_an_unmanaged_resource() {
    let example = Example::default()
        .primitive("fs", "target-role=Stopped")
        .primitive("db", "is-managed=false")
        .primitive("web", "")
        .order("fs", "db")
        .order("db", "web");
    assert_eq!(calls(&example.started("db", 1, 0).started("web", 1, 0).schedule()), ["stop web n1"]);
}

#[test]
fn an_interleaved_instance_needs_the_promoted_partner_on_its_node() {
    let mut example = Example::default().cloned("db", "promotable=true").cloned("web", "interleave=true");
    example.attributes = "master-db=10".into();
    example.constraints +=
        "<rsc_order id='o' first='db-clone' first-action='promote' then='web-clone' then-action='start'/>";
    assert_eq!(calls(&example.schedule()), ["promote db n1", "start db n1", "start db n2", "start web n1"]);
}

#[test]
fn a_resource_that_cannot_migrate_still_leaves_a_banned_node() {
    let mut example = Example::default()
        .primitive("fs", "target-role=Stopped")
        .primitive("vm", "allow-migrate=true")
        .started("vm", 1, 0)
        .ban("vm", "n1");
    example.constraints += "<rsc_order id='o' first='fs' then='vm' symmetrical='false'/>";
    assert_eq!(calls(&example.schedule()), ["stop vm n1"]);
}
