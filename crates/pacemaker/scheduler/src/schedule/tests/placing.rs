//! The choice of nodes and roles.

use super::{AGENT, Example, calls, pairs};

const WITH_PROMOTED: &str = "score='INFINITY' with-rsc-role='Promoted'";

impl Example {
    pub(super) fn colocate_with(mut self, dependent: &str, primary: &str, settings: &str) -> Example {
        self.constraints +=
            &format!("<rsc_colocation id='c' rsc='{dependent}' with-rsc='{primary}' {settings}/>");
        self
    }

    pub(super) fn locate(mut self, id: &str, node: &str, settings: &str) -> Example {
        self.constraints += &format!("<rsc_location id='l' rsc='{id}' node='{node}' {settings}/>");
        self
    }

    /// Adds a clone with the same promotion score on both nodes.
    pub(super) fn promotable(self, id: &str) -> Example {
        let clone = format!("{id}-clone");
        self.cloned(id, "promotable=true").locate(&clone, "n1", "role='Promoted' score='10'").locate(
            &clone,
            "n2",
            "role='Promoted' score='10'",
        )
    }

    fn promoted_on_n1(self, id: &str) -> Example {
        self.promotable(id).recorded(id, 1, "promote=0@1").started(id, 2, 0)
    }

    fn running_everywhere(self, id: &str) -> Example {
        self.started(id, 1, 0).started(id, 2, 0)
    }
}

#[test]
fn a_colocation_with_a_clone_does_not_hide_promotion_scores() {
    let example = Example::default()
        .cloned("db", "promotable=true")
        .cloned("ping", "")
        .running_everywhere("db")
        .running_everywhere("ping")
        .locate("db-clone", "n1", "role='Promoted' score='10'")
        .locate("db-clone", "n2", "role='Promoted' score='50'")
        .colocate_with("db-clone", "ping-clone", "score='INFINITY' rsc-role='Promoted'");
    assert_eq!(calls(&example.schedule()), ["promote db n2"]);
}

#[test]
fn a_dependent_of_a_role_joins_its_best_instance() {
    let example = Example::default()
        .cloned("db", "promotable=true")
        .primitive("reader", "")
        .running_everywhere("db")
        .locate("db-clone", "n2", "score='10'")
        .colocate_with("reader", "db-clone", "score='INFINITY' with-rsc-role='Unpromoted'");
    assert_eq!(calls(&example.schedule()), ["start reader n2"]);
}

#[test]
fn a_running_primary_moves_only_for_a_stopped_dependent_that_takes_precedence() {
    let with_meta = |meta| {
        let example = Example::default()
            .primitive("db", "")
            .primitive("ip", "")
            .primitive("web", meta)
            .colocate("web", "db")
            .colocate("web", "ip")
            .started("db", 2, 0)
            .started("ip", 1, 0);
        calls(&example.schedule())
    };
    assert_eq!(with_meta("priority=1"), ["start ip n2", "start web n2", "stop ip n1"]);
    assert!(with_meta("").is_empty());
}

#[test]
fn an_own_preference_comes_before_that_of_an_optional_dependent() {
    let example = Example::default()
        .primitive("a", "")
        .primitive("b", "")
        .primitive("c", "")
        .prefer("a", "n1")
        .ban("c", "n2")
        .colocate_with("b", "a", "score='-50'")
        .colocate_with("c", "b", "score='100'");
    assert_eq!(calls(&example.schedule()), ["start a n1", "start b n2", "start c n1"]);
}

#[test]
fn a_preference_passes_through_two_anti_colocations() {
    let example = Example::default()
        .primitive("a", "")
        .primitive("b", "")
        .primitive("c", "")
        .locate("c", "n2", "score='100'")
        .colocate_with("b", "a", "score='-INFINITY'")
        .colocate_with("c", "b", "score='-INFINITY'");
    assert_eq!(calls(&example.schedule()), ["start a n2", "start b n1", "start c n2"]);
}

/// The expectation follows from the mandatory colocation, which Pacemaker can ignore in a loop.
#[test]
fn a_loop_does_not_defeat_a_mandatory_colocation() {
    let example = Example::default()
        .primitive("db", "")
        .primitive("web", "")
        .ban("db", "n1")
        .prefer("web", "n1")
        .colocate("web", "db")
        .colocate_with("db", "web", "score='10'");
    assert_eq!(calls(&example.schedule()), ["start db n2", "start web n2"]);
}

/// Pacemaker leaves both on `n1`.
#[test]
fn a_resource_makes_way_for_an_unmanaged_one_in_a_loop() {
    let example = Example::default()
        .primitive("a", "is-managed=false")
        .primitive("b", "")
        .started("a", 1, 0)
        .started("b", 1, 0)
        .locate("a", "n2", "score='150'")
        .colocate_with("a", "b", "score='-INFINITY'")
        .colocate_with("b", "a", "score='-INFINITY'");
    assert_eq!(calls(&example.schedule()), ["start b n2", "stop b n1"]);
}

#[test]
fn the_ban_of_a_group_counts_once_for_its_optional_primary() {
    for (score, banned) in [("score='-200'", "n2"), ("score='200'", "n1")] {
        let example = Example::default()
            .primitive("a", "")
            .primitive("b", "")
            .grouped("g")
            .primitive("db", "resource-stickiness=300")
            .started("db", 1, 0)
            .ban("g", banned)
            .colocate_with("g", "db", score);
        assert!(!calls(&example.schedule()).contains(&"stop db n1".into()), "{score}");
    }
}

#[test]
fn the_ban_of_one_dependent_of_a_role_does_not_move_another() {
    let example = Example::default()
        .cloned("db", "promotable=true promoted-max=2 resource-stickiness=100")
        .primitive("a", "")
        .primitive("b", "")
        .recorded("db", 1, "promote=0@1")
        .recorded("db", 2, "promote=0@1")
        .started("a", 2, 0)
        .started("b", 1, 0)
        .locate("db-clone", "n1", "role='Promoted' score='10'")
        .locate("db-clone", "n2", "role='Promoted' score='10'")
        .ban("a", "n1")
        .colocate_with("a", "db-clone", "score='INFINITY' with-rsc-role='Promoted'")
        .colocate_with("b", "db-clone", "score='INFINITY' with-rsc-role='Promoted'");
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn a_lack_of_capacity_does_not_displace_a_running_resource_that_must_be_apart() {
    let example = Example {
        options: "placement-strategy=utilization",
        capacity: "memory=1",
        resources: format!("<primitive id='a' {AGENT}>{}</primitive>", pairs("utilization", "memory=1")),
        ..Example::default()
    };
    let example = example.primitive("b", "").started("b", 1, 0).colocate_with("b", "a", "score='-INFINITY'");
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn a_dislike_of_the_promoted_node_counts_once() {
    let example = Example::default()
        .cloned("db", "promotable=true resource-stickiness=1000")
        .primitive("ip", "")
        .recorded("db", 1, "promote=0@1")
        .started("db", 2, 0)
        .started("ip", 1, 0)
        .locate("db-clone", "n1", "role='Promoted' score='150'")
        .locate("db-clone", "n2", "role='Promoted' score='100'")
        .locate("ip", "n1", "score='-40'")
        .colocate_with("ip", "db-clone", "score='INFINITY' with-rsc-role='Promoted'");
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn the_failure_of_a_first_group_member_evicts_no_primary() {
    let example = Example::default()
        .primitive("a", "")
        .primitive("b", "")
        .grouped("g")
        .primitive("db", "")
        .started("db", 1, 0)
        .recorded("a", 2, "start=5@1 stop=0@2")
        .colocate_with("g", "db", "score='-INFINITY'");
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn a_node_that_is_down_evicts_no_primary() {
    let example = Example { has_offline_n3: true, ..Example::default() }
        .primitive("db", "")
        .primitive("report", "")
        .started("db", 1, 0)
        .ban("report", "n2")
        .colocate_with("report", "db", "score='-INFINITY'");
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn a_promotion_does_not_follow_a_primitive_for_a_stopped_dependent() {
    let example = Example::default()
        .primitive("ip", "")
        .primitive("web", "")
        .promoted_on_n1("db")
        .started("ip", 2, 0)
        .colocate("web", "ip")
        .colocate_with("web", "db-clone", WITH_PROMOTED);
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn the_dependent_of_an_earlier_group_member_fails_over() {
    let example = Example::default()
        .primitive("a", "")
        .primitive("b", "")
        .grouped("g")
        .primitive("db", "")
        .primitive("web", "")
        .ban("web", "n1")
        .colocate("b", "db")
        .colocate("web", "a");
    assert_eq!(calls(&example.schedule()), ["start a n2", "start b n2", "start db n2", "start web n2"]);
}

#[test]
fn a_blocked_dependent_causes_no_switchover() {
    let example = Example::default()
        .promoted_on_n1("db")
        .primitive("fs", "")
        .primitive("ip", "resource-stickiness=100")
        .recorded("fs", 1, "start=0@1 stop=1@2")
        .started("ip", 1, 0)
        .colocate_with("ip", "db-clone", WITH_PROMOTED)
        .colocate_with("fs", "db-clone", WITH_PROMOTED);
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn the_ban_of_a_disabled_dependent_causes_no_switchover() {
    let example = Example::default()
        .promoted_on_n1("db")
        .primitive("fs", "target-role=Stopped")
        .primitive("ip", "resource-stickiness=100")
        .started("ip", 1, 0)
        .ban("fs", "n1")
        .colocate_with("fs", "db-clone", WITH_PROMOTED)
        .colocate_with("ip", "db-clone", WITH_PROMOTED);
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn a_dependent_stays_beside_a_group_with_a_blocked_member() {
    let example = Example::default()
        .primitive("a", "")
        .primitive("b", "")
        .grouped("g")
        .primitive("web", "")
        .started("a", 1, 0)
        .recorded("b", 1, "start=0@1 stop=1@2")
        .started("web", 1, 0)
        .ban("g", "n2")
        .colocate("web", "g");
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn a_dependent_starts_beside_a_group_if_only_its_last_member_is_blocked() {
    let blocked = "start=0@1 stop=1@2";
    for (first, last, starts) in
        [("start=0@1", blocked, true), ("stop=0@1", blocked, false), (blocked, "start=0@1", false)]
    {
        let example = Example::default()
            .primitive("a", "")
            .primitive("b", "")
            .grouped("g")
            .primitive("web", "")
            .recorded("a", 1, first)
            .recorded("b", 1, last)
            .ban("g", "n2")
            .colocate("web", "g");
        let is_started = calls(&example.schedule()).contains(&"start web n1".to_string());
        assert_eq!(is_started, starts, "{first}, {last}");
    }
}

#[test]
fn the_ban_of_a_group_that_can_run_nowhere_causes_no_switchover() {
    let example = Example::default()
        .primitive("a", "")
        .primitive("b", "")
        .grouped("g")
        .promoted_on_n1("db")
        .ban("g", "n1")
        .ban("a", "n2")
        .colocate_with("g", "db-clone", WITH_PROMOTED);
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn a_tied_promotion_does_not_join_the_other_primary_of_its_dependent() {
    let example = Example::default()
        .promotable("db")
        .primitive("ip", "")
        .primitive("web", "")
        .running_everywhere("db")
        .started("ip", 2, 0)
        .colocate("web", "ip")
        .colocate_with("web", "db-clone", WITH_PROMOTED);
    assert_eq!(calls(&example.schedule()), ["promote db n1"]);

    let leaving = example.prefer("ip", "n1");
    assert_eq!(calls(&leaving.schedule()), ["promote db n1", "start ip n1", "start web n1", "stop ip n2"]);
}

#[test]
fn an_optional_dependent_does_not_move_a_group_with_a_noncritical_member() {
    let example = Example::default()
        .primitive("a", "")
        .primitive("b", "critical=false")
        .grouped("g")
        .primitive("web", "")
        .started("a", 1, 0)
        .started("b", 1, 0)
        .ban("web", "n1")
        .colocate_with("web", "g", "score='500'");
    assert_eq!(calls(&example.schedule()), ["start web n2"]);
}
