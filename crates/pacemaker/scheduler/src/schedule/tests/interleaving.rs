//! Placement counts only on the instances of a prerequisite that provide it. Unless a comment names Pacemaker, the expectation is
//! that the service runs wherever the mandatory constraints allow it.

use super::*;

const PROMOTABLE: &str = "promotable=true interleave=true";

impl Example {
    /// Adds a clone of the group of `a` and `b`, which runs on both nodes. One member is blocked on `n1` after a failure.
    fn with_blocked_member(mut self, blocked: &str) -> Example {
        let operations = "<operations><op id='op' name='start' interval='0' on-fail='block'/></operations>";
        self.resources += "<clone id='base'><group id='g'>";
        for member in ["a", "b"] {
            self.resources += &format!("<primitive id='{member}' {AGENT}>{operations}</primitive>");
            self = self.started(member, 1, u8::from(member == blocked)).started(member, 2, 0);
        }
        self.resources += "</group></clone>";
        self
    }

    /// Adds a clone that is promoted on `n1`, and has these promotion scores.
    pub(super) fn with_promotable(mut self, id: &str, scores: [u32; 2]) -> Example {
        for (node, score) in ["n1", "n2"].into_iter().zip(scores) {
            self.constraints += &format!(
                "<rsc_location id='l' rsc='{id}-clone' role='Promoted' node='{node}' score='{score}'/>"
            );
        }
        self.cloned(id, PROMOTABLE).recorded(id, 1, "start=0@1 promote=0@2").started(id, 2, 0)
    }

    pub(super) fn order_with(mut self, first: &str, then: &str, attributes: &str) -> Example {
        self.constraints += &format!("<rsc_order id='o' first='{first}' then='{then}' {attributes}/>");
        self
    }

    /// Adds an address that runs on a node, and must be with the clone of `web`.
    pub(super) fn with_address(self, node: usize) -> Example {
        self.primitive("vip", "").colocate("vip", "web-clone").started("vip", node, 0)
    }
}

/// Pacemaker 3.0 moves it too.
#[test]
fn a_dependent_leaves_a_cloned_group_with_a_blocked_member() {
    for blocked in ["a", "b"] {
        let example = Example::default()
            .with_blocked_member(blocked)
            .primitive("vip", "")
            .colocate("vip", "base")
            .started("vip", 1, 0);
        let calls = calls(&example.schedule());
        assert!(calls.contains(&"start vip n2".to_string()), "{blocked}: {calls:?}");
    }
}

#[test]
fn a_promotion_leaves_a_blocked_prerequisite() {
    for (attributes, expected) in [
        ("", &["demote db n1", "promote db n2", "stop db n1"][..]),
        ("first-action='start' then-action='promote'", &["demote db n1", "promote db n2"]),
        ("symmetrical='false'", &[]),
    ] {
        let example = Example::default()
            .with_blocked_member("b")
            .with_promotable("db", [100, 10])
            .order_with("base", "db-clone", attributes);
        assert_eq!(calls(&example.schedule()), expected, "{attributes}");
    }
}

#[test]
fn a_dependent_joins_the_instance_whose_prerequisite_is_promoted() {
    let example = Example::default()
        .with_address(2)
        .cloned("web", "interleave=true")
        .started("web", 1, 0)
        .with_promotable("db", [100, 10])
        .order_with("db-clone", "web-clone", "first-action='promote' then-action='start'");
    assert_eq!(calls(&example.schedule()), ["start vip n1", "stop vip n2"]);
}

#[test]
fn a_promotion_does_not_move_away_from_the_promotion_that_it_needs() {
    let example = Example::default()
        .with_promotable("upper", [10, 100])
        .with_promotable("lower", [100, 10])
        .order_with("lower-clone", "upper-clone", "first-action='promote' then-action='promote'");
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

/// As with Pacemaker 3.0.
#[test]
fn an_asymmetrical_ordering_lets_an_instance_restart_without_a_partner() {
    let example = Example { options: "start-failure-is-fatal=false", ..Example::default() }
        .cloned("base", "")
        .ban("base-clone", "n1")
        .started("base", 2, 0)
        .cloned("web", "interleave=true")
        .started("web", 1, 1)
        .started("web", 2, 0)
        .order_with("base-clone", "web-clone", "symmetrical='false'")
        .with_address(1);
    assert_eq!(calls(&example.schedule()), ["start web n1", "stop web n1"]);
}

#[test]
fn a_promotion_stays_with_a_primary_that_depends_on_it() {
    let mut example = Example::default()
        .with_address(1)
        .cloned("web", "interleave=true")
        .started("web", 1, 0)
        .with_promotable("db", [10, 100])
        .order_with("db-clone", "web-clone", "first-action='promote' then-action='start'");
    example.constraints +=
        "<rsc_colocation id='c' rsc='db-clone' rsc-role='Promoted' with-rsc='vip' score='INFINITY'/>";
    assert_eq!(calls(&example.schedule()), [""; 0]);
}
