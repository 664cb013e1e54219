use super::*;

#[test]
fn an_action_whose_input_is_not_in_the_graph_never_starts() {
    let text = "<transition_graph>\
        <synapse><action_set><rsc_op id='1' operation='stop' on_node='n1'/></action_set>\
        <inputs><trigger><rsc_op id='9'/></trigger></inputs></synapse>\
        <synapse><action_set><rsc_op id='2' operation='stop' on_node='n1'/></action_set>\
        <inputs><trigger><rsc_op id='3'/></trigger></inputs></synapse>\
        <synapse><action_set><rsc_op id='3' operation='start' on_node='n2'/></action_set></synapse>\
        </transition_graph>";
    let mut graph = Graph::read_some(&Document::parse(text).unwrap(), 1, Action::gives_up);
    assert_eq!(graph.fire(0), [2], "only an input that the caller has filtered out is ignored");
    graph.confirm(2, false);
    assert!(graph.is_over() && !graph.is_complete());
}

#[test]
fn a_node_shuts_down_after_its_probes() {
    let text = "<transition_graph>\
        <synapse id='0'><action_set><crm_event id='1' operation='do_shutdown' on_node='n1'/></action_set>\
        <inputs/></synapse>\
        <synapse id='1'><action_set><rsc_op id='2' operation='monitor' on_node='n1'/></action_set>\
        <inputs/></synapse>\
        <synapse id='2'><action_set><rsc_op id='3' operation='monitor' on_node='n2'/></action_set>\
        <inputs/></synapse></transition_graph>";
    let mut graph = Graph::read_some(&Document::parse(text).unwrap(), 1, |_| true);
    assert_eq!(graph.fire(0), [2, 3]);
    graph.confirm(2, false);
    assert_eq!(graph.fire(0), [1]);
}

#[test]
fn a_node_takes_part_in_no_more_migrations_than_the_limit() {
    let graph = |limit: i32| {
        let moves = [(1, "a", "b"), (2, "a", "c"), (3, "d", "b"), (4, "e", "f")].map(|(id, from, to)| {
            format!(
                "<synapse><action_set><rsc_op id='{id}' operation='migrate_to' on_node='{from}'><attributes \
                 CRM_meta_migrate_source='{from}' CRM_meta_migrate_target='{to}'/></rsc_op></action_set></synapse>"
            )
        });
        let text =
            format!("<transition_graph migration-limit='{limit}'>{}</transition_graph>", moves.concat());
        Graph::read_some(&Document::parse(&text).unwrap(), 1, |_| true)
    };
    assert_eq!(graph(-1).fire(0), [1, 2, 3, 4]);
    for is_aborted in [false, true] {
        let mut graph = graph(1);
        assert_eq!(graph.fire(0), [1, 4]);
        graph.confirm(4, false);
        assert!(graph.fire(0).is_empty() && !graph.is_over());
        if is_aborted {
            graph.abort("a test");
        }
        graph.confirm(1, true);
        assert_eq!(graph.fire(0), if is_aborted { vec![] } else { vec![2, 3] });
    }
}

fn graph() -> Graph {
    let op = |id: i32, name: &str, node: &str| {
        format!(
            "<rsc_op id='{id}' operation='{name}' on_node='{node}'><attributes CRM_meta_timeout='20000'/></rsc_op>"
        )
    };
    let synapse = |id: i32, action: String, inputs: &[i32]| {
        let inputs: String =
            inputs.iter().map(|i| format!("<trigger><rsc_op id='{i}'/></trigger>")).collect();
        format!("<synapse id='{id}'><action_set>{action}</action_set><inputs>{inputs}</inputs></synapse>")
    };
    let text = format!(
        "<transition_graph cluster-delay='60s' batch-limit='0'>{}{}{}</transition_graph>",
        synapse(0, op(1, "stop", "n1"), &[]),
        synapse(1, op(2, "start", "n2"), &[1]),
        synapse(2, "<pseudo_event id='3' operation='all'/>".to_string(), &[1, 2]),
    );
    Graph::read_some(&Document::parse(&text).unwrap(), 7, |_| true)
}

#[test]
fn actions_wait_for_their_inputs() {
    let mut graph = graph();
    assert_eq!(graph.fire(0), [1]);
    assert_eq!(graph.fire(0), Vec::<i32>::new());
    assert!(graph.confirm(1, false));
    assert!(!graph.confirm(1, false));
    assert_eq!(graph.fire(5), [2]);
    assert!(!graph.is_over());
    graph.confirm(2, false);
    assert_eq!(graph.fire(6), [3]);
    graph.confirm(3, false);
    assert!(graph.is_over() && graph.is_complete());
}

#[test]
fn failure_blocks_what_depends_on_it() {
    let mut graph = graph();
    graph.fire(0);
    graph.confirm(1, true);
    assert_eq!(graph.fire(1), Vec::<i32>::new());
    assert!(graph.is_over() && !graph.is_complete());
}

#[test]
fn an_aborted_graph_waits_for_what_runs() {
    let mut graph = graph();
    graph.fire(0);
    graph.abort("configuration change");
    assert!(!graph.is_over());
    graph.confirm(1, false);
    assert!(graph.is_over());
    assert_eq!(graph.fire(1), Vec::<i32>::new());
}

/// An agent such as DRBD's expects a post-notification for every pre-notification.
#[test]
fn only_a_post_notification_is_repeated_for_a_restarted_node() {
    let text = "<transition_graph>\
        <synapse id='0'><action_set><rsc_op id='1' operation='notify' on_node='n1'/></action_set></synapse>\
        <synapse id='1' priority='1000000'><action_set><rsc_op id='2' operation='notify' on_node='n1'/></action_set></synapse>\
        <synapse id='2' priority='1000000'><action_set><rsc_op id='3' operation='start' on_node='n1'/></action_set></synapse>\
        </transition_graph>";
    let mut graph = Graph::read_some(&Document::parse(text).unwrap(), 7, |_| true);
    assert_eq!(graph.fire(0), [1, 2, 3]);

    for id in 1..=3 {
        graph.repeat_or_fail(id);
    }
    assert_eq!(graph.fire(0), [2]);
    assert!(graph.confirm(2, false) && graph.is_over());
}

#[test]
fn a_pre_notification_is_followed_by_its_post_notification() {
    let synapse = |id: i32, priority: &str, action: &str, input: &str| {
        format!(
            "<synapse id='{id}' priority='{priority}'><action_set>{action}</action_set><inputs>{input}</inputs></synapse>"
        )
    };
    let after = |id: i32| format!("<trigger><rsc_op id='{id}'/></trigger>");
    let text = format!(
        "<transition_graph>{}{}{}{}</transition_graph>",
        synapse(0, "0", "<rsc_op id='1' operation='start' on_node='n1'/>", ""),
        synapse(1, "1000000", "<pseudo_event id='2' operation='running'/>", &after(1)),
        synapse(2, "1000000", "<rsc_op id='3' operation='notify' on_node='n2'/>", &after(2)),
        synapse(3, "1000000", "<rsc_op id='4' operation='start' on_node='n2'/>", &after(2)),
    );
    let mut graph = Graph::read_some(&Document::parse(&text).unwrap(), 7, |_| true);
    assert_eq!(graph.fire(0), [1]);
    graph.abort("an attribute was changed");
    for id in 1..=3 {
        assert!(!graph.is_over() && graph.fire(0).len() <= 1);
        assert!(graph.confirm(id, false), "{id}");
    }
    assert!(graph.fire(0).is_empty() && graph.is_over());
}

/// A graph of recurring monitors, one for each resource.
fn monitors(resources: usize) -> Graph {
    let synapse = |id: usize| {
        format!(
            "<synapse id='{id}'><action_set><rsc_op id='{id}' operation='monitor' on_node='n1'>\
             <primitive id='r{id}'/><attributes CRM_meta_interval='10000' CRM_meta_timeout='20000'/></rsc_op>\
             </action_set><inputs/></synapse>"
        )
    };
    let all: String = (1..=resources).map(synapse).collect();
    let text = format!("<transition_graph cluster-delay='60s'>{all}</transition_graph>");
    Graph::read_some(&Document::parse(&text).unwrap(), 7, |_| true)
}

#[test]
fn a_result_costs_the_same_among_many_actions() {
    let visits = |resources: usize| {
        let mut graph = monitors(resources);
        graph.fire(0);
        let result = OperationResult {
            resource: "r7".into(),
            operation: "monitor".into(),
            interval_ms: 10_000,
            node: "n1".into(),
            key: None,
            status: base::OpStatus::Done,
            rc: 0,
            is_repeated: false,
        };
        assert!(graph.confirm_recurring(&result, false) && !graph.confirm_recurring(&result, false));
        graph.visits.get()
    };
    assert_eq!(visits(2_000), visits(10));
}

#[test]
fn actions_in_flight_are_limited() {
    let mut graph = monitors(10_000);
    assert_eq!(graph.fire(0).len(), IN_FLIGHT_MAX);
    (1..=10).for_each(|id| assert!(graph.confirm(id, false)));
    assert_eq!(graph.fire(0).len(), 10);
}

/// A node with many actions and few job slots starts the last ones late.
#[test]
fn a_node_that_works_is_waited_for() {
    let mut graph = monitors(3);
    graph.fire(0);
    graph.confirm(1, false);
    graph.hear("n1", 50_000);
    assert!(graph.expire(80_000).is_empty());
    assert_eq!(graph.deadline_ms(), Some(130_000));
    assert_eq!(graph.expire(130_000), [2, 3]);
}

#[test]
fn an_unreported_action_times_out() {
    let mut graph = graph();
    graph.fire(0);
    assert_eq!(graph.deadline_ms(), Some(80_000));
    assert!(graph.expire(79_999).is_empty());
    assert_eq!(graph.expire(80_000), [1]);
    let mut other = self::graph();
    other.fire(0);
    assert_eq!(other.fail_node("n1"), [1]);
}

#[test]
fn a_promotion_waits_for_the_probes_of_its_clone() {
    let actions = [(1, "promote", "db:1", "n2"), (2, "monitor", "db:0", "n1"), (3, "monitor", "web", "n1")];
    let synapses = actions.map(|(id, operation, resource, node)| {
        format!(
            "<synapse><action_set><rsc_op id='{id}' operation='{operation}' on_node='{node}'>\
             <primitive id='{resource}'/></rsc_op></action_set></synapse>"
        )
    });
    let text = format!("<transition_graph>{}</transition_graph>", synapses.concat());
    let mut graph = Graph::read_some(&Document::parse(&text).unwrap(), 1, |_| true);
    assert_eq!(graph.fire(0), [2, 3]);
    graph.confirm(2, false);
    assert_eq!(graph.fire(0), [1]);
}

#[test]
fn a_restart_that_follows_a_promotion_waits_for_the_same_probes() {
    let actions = [
        (1, "monitor", "db:0", None),
        (2, "promote", "db:0", None),
        (3, "start", "vip", Some(2)),
        (4, "start", "app", Some(3)),
        (5, "stop", "app", None),
        (6, "stop", "unrelated", None),
    ];
    let synapses = actions.map(|(id, operation, resource, input)| {
        let trigger = input.map(|id| format!("<trigger><rsc_op id='{id}'/></trigger>")).unwrap_or_default();
        format!(
            "<synapse><action_set><rsc_op id='{id}' operation='{operation}' on_node='n1'>\
             <primitive id='{resource}'/></rsc_op></action_set><inputs>{trigger}</inputs></synapse>"
        )
    });
    let text = format!("<transition_graph>{}</transition_graph>", synapses.concat());
    let mut graph = Graph::read_some(&Document::parse(&text).unwrap(), 1, |_| true);

    assert_eq!(graph.fire(0), [1, 6]);
    graph.confirm(1, false);
    assert_eq!(graph.fire(0), [2, 5]);
}

/// The next transition would initiate it again.
#[test]
fn an_aborted_graph_waits_for_the_first_result_of_a_monitor() {
    let mut graph = monitors(1);
    graph.fire(0);
    graph.abort("configuration change");
    assert!(!graph.is_over());
    graph.confirm(1, false);
    assert!(graph.is_over());
}
