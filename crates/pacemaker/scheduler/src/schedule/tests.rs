//! The specification's examples for actions, orderings and the graph.

use std::collections::HashSet;

use super::*;
use crate::actions::{Action, Blocker, Cause, Operation};

const AGENT: &str = "class='ocf' provider='pacemaker' type='Dummy'";
/// The digest of an empty set of parameters (DG1.1).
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
    resources: String,
    constraints: String,
    history: [String; 2],
    /// The transient attributes of `n1`.
    attributes: String,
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

    fn state(&self) -> ClusterState {
        let (mut nodes, mut states) = (String::new(), String::new());
        for ((name, is_member), history) in
            [("n1", true), ("n2", !self.has_lost_n2)].into_iter().zip(&self.history)
        {
            nodes += &format!("<node id='{name}' uname='{name}'/>");
            let attributes = pairs("instance_attributes", if name == "n1" { &self.attributes } else { "" });
            states += &format!(
                "<node_state id='{name}' uname='{name}' in_ccm='{is_member}' crmd='online' join='member' expected='member'>\
                 <transient_attributes id='{name}'>{attributes}</transient_attributes>\
                 <lrm id='{name}'><lrm_resources>{history}</lrm_resources></lrm></node_state>"
            );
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
        .actions()
        .ids()
        .find(|id| schedule.label(*id) == label)
        .unwrap_or_else(|| panic!("there is no {label}"))
}

fn action(schedule: &Schedule, label: &str) -> Action {
    schedule.actions()[find(schedule, label)]
}

/// Asserts that each action is in the graph, and waits for the one before it.
fn assert_sequence(schedule: &Schedule, labels: &[&str]) {
    for pair in labels.windows(2) {
        let (mut work, mut awaited) = (vec![find(schedule, pair[1])], HashSet::new());
        while let Some(id) = work.pop() {
            let synapse = schedule.graph.synapses().find(|synapse| synapse.action == id);
            let synapse = synapse.unwrap_or_else(|| panic!("{} is not in the graph", schedule.label(id)));
            work.extend(synapse.inputs.iter().filter(|input| awaited.insert(**input)));
        }
        assert!(awaited.contains(&find(schedule, pair[0])), "{pair:?}");
    }
}

/// AC4.
#[test]
fn the_stop_and_start_of_an_active_resource_are_required_only_if_it_moves() {
    for (node, cause) in [("n1", None), ("n2", Some(Cause::Move))] {
        let state = Example::default().primitive("web", "").started("web", 1, 0).prefer("web", node).state();
        let constraints = constraints::read(&state);
        let placement = placement::place(&state, &constraints);
        let table =
            actions::plan(Inputs { state: &state, constraints: &constraints, placement: &placement }).table;
        let found: Vec<_> = table
            .ids()
            .map(|id| table[id])
            .map(|a| (a.operation, state.node_name(a.node.unwrap()), a.cause))
            .collect();
        assert_eq!(found, [(Operation::Stop, "n1", cause), (Operation::Start, node, cause)]);
    }
}

/// PG3.
#[test]
fn a_dependent_restarts_with_a_failed_resource() {
    let example = Example::default().primitive("db", "").primitive("web", "").order("db", "web");
    let schedule = example.started("db", 1, 1).started("web", 1, 0).schedule();
    assert_sequence(&schedule, &["web_stop_0 n1", "db_stop_0 n1", "db_start_0 n1", "web_start_0 n1"]);
    assert_eq!(action(&schedule, "db_stop_0 n1").cause, Some(Cause::Failure));
    assert_eq!(
        action(&schedule, "web_start_0 n1").cause,
        Some(Cause::Ordering(find(&schedule, "db_start_0 n1")))
    );
}

/// OR2.3 and SM2.6.
#[test]
fn a_disabled_resource_stops_its_dependent() {
    let example = Example::default().primitive("db", "target-role=Stopped").primitive("web", "");
    let schedule = example.order("db", "web").started("web", 1, 0).schedule();
    let placeholder = find(&schedule, "db_start_0 <none>");
    assert_eq!(schedule.actions()[placeholder].blocker, Some(Blocker::NoNode));
    assert_eq!(action(&schedule, "web_start_0 n1").blocker, Some(Blocker::Ordering(placeholder)));
    assert_eq!(schedule.summary()[0].text, "Stop       web     (    n1 )  due to unrunnable db start");
}

/// PR3.3.
#[test]
fn a_restart_waits_for_the_probes_that_may_make_it_unnecessary() {
    let example = Example { options: "enable-startup-probes=true", ..Example::default() };
    let schedule =
        example.primitive("db", "").primitive("web", "").order("db", "web").started("web", 1, 0).schedule();
    assert_sequence(&schedule, &["db_monitor_0 n2", "web_stop_0 n1"]);
}

/// FN3.
#[test]
fn fencing_stands_for_the_stop_on_a_lost_node() {
    let example = Example {
        options: "fencing-enabled=true have-watchdog=true",
        has_lost_n2: true,
        ..Example::default()
    };
    let schedule = example.primitive("web", "").started("web", 2, 0).schedule();
    assert_sequence(&schedule, &["stonith 'reboot' n2", "web_stop_0 n2", "web_start_0 n1"]);
    assert!(action(&schedule, "web_stop_0 n2").is_pseudo());
}

/// MG4.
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

/// PG4.
#[test]
fn interleaving_limits_a_restart_to_one_node() {
    for interleave in [false, true] {
        let example = Example::default().cloned("lock", "").cloned("fs", &format!("interleave={interleave}"));
        let example = example.order("lock-clone", "fs-clone").started("lock", 1, 1).started("lock", 2, 0);
        let schedule = example.started("fs", 1, 0).started("fs", 2, 0).schedule();
        assert_sequence(&schedule, &["fs_stop_0 n1", "lock_stop_0 n1", "lock_start_0 n1", "fs_start_0 n1"]);
        assert_eq!(action(&schedule, "fs_stop_0 n2").is_required(), !interleave);
    }
}

/// The loss of a partner passes along a chain, and stays on its node (PG4.4).
#[test]
fn an_instance_is_stranded_with_its_partner() {
    let example = Example::default().cloned("lock", "").ban("lock-clone", "n2");
    let example = example.cloned("web", "interleave=true").cloned("fs", "interleave=true");
    let schedule = example.order("fs-clone", "web-clone").order("lock-clone", "fs-clone").schedule();

    let instances = ["fs:0", "fs:1", "web:0", "web:1"].map(|id| schedule.state.find(id).unwrap());
    let nodes = instances.into_iter().filter_map(|instance| schedule.order.node(instance));
    assert_eq!(nodes.map(|node| schedule.state.node_name(node)).collect::<Vec<_>>(), ["n1", "n1"]);
}

/// NT2.
#[test]
fn notifications_surround_the_start_of_an_instance() {
    let schedule = Example::default().cloned("db", "notify=true").started("db", 1, 0).schedule();
    for after in ["db_post_notify_running_0 n1", "db:1_post_notify_start_0 n2"] {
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

/// Pacemaker does not notice the change of the collective (PG7).
#[test]
fn a_dependent_migrates_although_an_ordering_restarts_its_group() {
    let mut example = Example::default().primitive("disk", "").primitive("vm", "allow-migrate=true");
    example.resources += &format!("<group id='base'><primitive id='fs' {AGENT}/></group>");
    let example = example.order("disk", "base").order("base", "vm").prefer("vm", "n2");
    let schedule = example.started("disk", 1, 1).started("fs", 1, 0).started("vm", 1, 0).schedule();
    assert!(action(&schedule, "vm_migrate_to_0 n1").is_runnable());
}

/// Pacemaker does not notice the change of the collective (PG7).
#[test]
fn an_active_dependent_is_not_gated_by_a_promotion_that_lacks_its_start() {
    let example = Example::default().primitive("disk", "target-role=Stopped");
    let mut example = example.cloned("db", "promotable=true").primitive("web", "").order("disk", "db-clone");
    example.constraints += "<rsc_order id='p' first='db-clone' first-action='promote' then='web' then-action='start'/>\
                            <rsc_location id='r' rsc='db-clone' role='Promoted' node='n1' score='100'/>";
    let schedule = example.started("db", 1, 0).started("web", 1, 0).schedule();
    assert!(!action(&schedule, "db_promote_0 n1").is_runnable());
    assert!(action(&schedule, "web_start_0 n1").is_runnable());
}

/// The group `g` runs on `n1`, with the dependents `x` and `y`. Its last member has the dependent `z`.
fn group_with_dependents() -> Example {
    let mut example = Example::default().primitive("x", "").primitive("y", "").primitive("z", "");
    example.resources +=
        &format!("<group id='g'><primitive id='g1' {AGENT}/><primitive id='g2' {AGENT}/></group>");
    example = example.colocate("x", "g").colocate("y", "g").colocate("z", "g2");
    ["g1", "g2", "x", "z"].into_iter().fold(example, |example, id| example.started(id, 1, 0))
}

/// Pacemaker moves the group for `x`. The result must not depend on which dependent is banned (L2.2).
#[test]
fn the_ban_of_any_dependent_moves_its_group() {
    for banned in ["x", "y", "z", "indirect"] {
        let example = group_with_dependents().primitive("indirect", "").colocate("indirect", "y");
        let schedule = example.started("y", 1, 0).started("indirect", 1, 0).ban(banned, "n1").schedule();
        for id in ["g1", "g2", banned] {
            assert!(action(&schedule, &format!("{id}_start_0 n2")).is_runnable(), "{banned}");
        }
    }
}

/// Pacemaker leaves both clusters at rest, so an upgrade must too (L2.2).
#[test]
fn an_omitted_dependent_moves_no_group_that_is_at_rest() {
    assert!(group_with_dependents().ban("y", "n1").schedule().graph.is_empty());
    assert!(group_with_dependents().started("y", 1, 0).prefer("y", "n2").schedule().graph.is_empty());
}

/// The primitive `db` on `n1`, under this name in the history. Its monitor succeeded, and then failed longer ago than its
/// `failure-timeout`.
fn with_old_monitor_failure(name: &str, on_fail: &str) -> Example {
    // The digest of a timeout of 20 s (DG1.1).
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

/// The executor would never report the same failure again (RO2.4).
#[test]
fn a_monitor_whose_latest_failure_has_expired_starts_again() {
    let schedule = with_old_monitor_failure("db", "restart").schedule();
    assert_sequence(&schedule, &["db_clear_failcount_0 n1", "db_monitor_10000 n1"]);
    assert_eq!(schedule.graph.synapses().count(), 2);
}

/// It could run after the stop, and report a false failure (RO2.4).
#[test]
fn an_expired_failure_starts_no_monitor_on_a_node_that_the_resource_leaves() {
    let schedule = with_old_monitor_failure("db", "restart").prefer("db", "n2").schedule();
    assert!(!action(&schedule, "db_monitor_10000 n1").is_required());
}

/// While the instance is blocked, nothing is ordered through its stop (F1.4).
#[test]
fn a_blocking_failure_expires_only_for_a_numbered_instance() {
    for (name, is_unique) in [("db", false), ("db:0", true)] {
        let mut example = with_old_monitor_failure(name, "block");
        let meta = pairs("meta_attributes", &format!("globally-unique={is_unique}"));
        example.resources = format!("<clone id='db-clone'>{meta}{}</clone>", example.resources);

        let state = example.state();
        assert_eq!(state.resource_state(state.find("db:0").unwrap()).managed, is_unique);
    }
}

/// The group runs only on the lost node, so its score there gives it no precedence (P1.2).
#[test]
fn an_unmanaged_part_on_a_lost_node_does_not_count_for_the_order_of_placement() {
    let options = "fencing-enabled=true placement-strategy=utilization";
    let mut example = Example { options, has_lost_n2: true, ..Example::default() }.primitive("web", "");
    let meta = pairs("meta_attributes", "is-managed=false");
    example.resources += &format!("<group id='g'>{meta}<primitive id='db' {AGENT}/></group>");

    let schedule = example.started("web", 1, 0).started("db", 2, 0).schedule();
    assert_eq!(schedule.placement.resource_order().first().copied(), schedule.state.find("web"));
}
