//! Changes that an administrator makes to the configuration.

use xml::NodeId;

use super::Mutation;
use super::editor::{BOOLEANS, Editor, ON_FAIL, SCORES, STATES};
use crate::random::config::NOW_S;
use crate::random::evolve::remove_dangling;

/// The mutations, each with its weight.
pub const MUTATIONS: &[(usize, Mutation)] = &[
    (4, parameter),
    (3, operation),
    (8, meta),
    (4, clone_meta),
    (3, cluster_option),
    (1, unfencing),
    (2, ticket),
    (4, location),
    (3, colocation),
    (3, order),
    (4, sets),
    (3, sites),
    (2, remove),
    (2, regroup),
    (1, clone),
    (2, bundle),
    (1, utilization),
];

/// Names with their possible values.
type Settings = &'static [(&'static str, &'static [&'static str])];

const META: Settings = &[
    ("target-role", &["Stopped"]),
    ("target-role", &["Started", "Promoted", "Unpromoted"]),
    ("is-managed", &["false", "false", "true"]),
    ("maintenance", BOOLEANS),
    ("resource-stickiness", &["0", "1", "100", "-10", "INFINITY"]),
    ("priority", &["1", "10", "-5", "INFINITY"]),
    ("migration-threshold", &["0", "1", "2", "INFINITY"]),
    ("failure-timeout", &["1s", "60s", "1h"]),
    ("critical", BOOLEANS),
    ("multiple-active", &["block", "stop_only", "stop_start", "stop_unexpected"]),
    ("allow-migrate", BOOLEANS),
    ("requires", &["nothing", "quorum", "fencing", "unfencing"]),
    ("allow-unhealthy-nodes", BOOLEANS),
    ("container-attribute-target", &["host"]),
];

const CLONE_META: Settings = &[
    ("clone-max", &["0", "1", "2", "3", "5"]),
    ("clone-node-max", &["1", "2"]),
    ("clone-min", &["1", "2", "3"]),
    ("promoted-max", &["0", "1", "2"]),
    ("promoted-node-max", &["1", "2"]),
    ("notify", BOOLEANS),
    ("interleave", BOOLEANS),
    ("ordered", BOOLEANS),
    ("globally-unique", BOOLEANS),
    ("promotable", BOOLEANS),
];

const OPTIONS: Settings = &[
    ("stonith-enabled", BOOLEANS),
    ("maintenance-mode", BOOLEANS),
    ("symmetric-cluster", BOOLEANS),
    ("stop-all-resources", BOOLEANS),
    ("start-failure-is-fatal", BOOLEANS),
    ("startup-fencing", BOOLEANS),
    ("shutdown-lock", BOOLEANS),
    ("stop-orphan-resources", BOOLEANS),
    ("stop-orphan-actions", BOOLEANS),
    ("have-watchdog", BOOLEANS),
    ("concurrent-fencing", BOOLEANS),
    ("stonith-action", &["off", "reboot"]),
    ("priority-fencing-delay", &["15s"]),
    ("node-pending-timeout", &["10s", "2h"]),
    ("enable-startup-probes", BOOLEANS),
];

const OPERATION: Settings = &[
    ("interval", &["17s"]),
    ("timeout", &["33s"]),
    ("enabled", &["false"]),
    ("role", &["Stopped"]),
    ("on-fail", ON_FAIL),
];

const TOP_LEVEL: &str = "//resources/primitive | //resources/group | //resources/clone | //resources/bundle";

/// Any resource. Collectives are fewer than primitives, and get half of the choices.
fn resource(editor: &mut Editor<'_>) -> Option<NodeId> {
    let collective = editor.any("//group | //clone | //bundle").filter(|_| editor.dice.chance(50));
    collective.or_else(|| editor.any("//primitive"))
}

/// A resource that a constraint may name.
fn target(editor: &mut Editor<'_>) -> Option<NodeId> {
    let member = editor.any("//resources/group/primitive").filter(|_| editor.dice.chance(25));
    member.or_else(|| editor.any(TOP_LEVEL))
}

/// Two targets of which neither contains the other.
fn pair(editor: &mut Editor<'_>) -> Option<(NodeId, NodeId)> {
    let one = target(editor)?;
    let other = target(editor)?;
    let are_related =
        one == other || editor.cib.parent(one) == Some(other) || editor.cib.parent(other) == Some(one);
    (!are_related).then_some((one, other))
}

fn maybe_role(editor: &mut Editor<'_>, element: NodeId, name: &str, resource: NodeId) {
    if editor.is_promotable(resource) {
        editor.maybe(60, element, name, &["Promoted", "Promoted", "Unpromoted"]);
    }
}

fn defaults(editor: &mut Editor<'_>, name: &str) -> Option<NodeId> {
    let configuration = editor.any("/cib/configuration")?;
    Some(editor.section(configuration, name))
}

fn parameter(editor: &mut Editor<'_>) -> Option<()> {
    let resource = resource(editor)?;
    let known =
        editor.cib.child(resource, "instance_attributes").and_then(|set| editor.any_within(set, "nvpair"));
    let name = match known {
        Some(pair) if editor.dice.chance(60) => editor.cib.attr(pair, "name")?.to_string(),
        _ => editor.choose(&["extra", "reconnect_interval"]).to_string(),
    };
    editor.put(resource, "instance_attributes", &name, &["60", "90"]);
    Some(())
}

fn operation(editor: &mut Editor<'_>) -> Option<()> {
    let (name, values) = editor.choose(OPERATION);
    if matches!(name, "timeout" | "on-fail") && editor.dice.chance(50) {
        let defaults = defaults(editor, "op_defaults")?;
        editor.put(defaults, "meta_attributes", name, values);
    } else {
        let monitor = editor.any("//op[@name='monitor']")?;
        editor.maybe(100, monitor, name, values);
    }
    Some(())
}

fn meta(editor: &mut Editor<'_>) -> Option<()> {
    let owner = if editor.dice.chance(20) { defaults(editor, "rsc_defaults") } else { resource(editor) }?;
    let (name, values) = editor.choose(META);
    editor.put(owner, "meta_attributes", name, values);
    Some(())
}

fn clone_meta(editor: &mut Editor<'_>) -> Option<()> {
    let owner = if editor.dice.chance(15) { resource(editor) } else { editor.any("//clone") }?;
    let (name, values) = editor.choose(CLONE_META);
    editor.put(owner, "meta_attributes", name, values);
    Some(())
}

fn cluster_option(editor: &mut Editor<'_>) -> Option<()> {
    let (name, values) = editor.choose(OPTIONS);
    editor.option(name, values)
}

fn unfencing(editor: &mut Editor<'_>) -> Option<()> {
    let device = editor.any("//primitive[@class='stonith']")?;
    editor.put(device, "meta_attributes", "provides", &["unfencing"]);
    Some(())
}

fn ticket(editor: &mut Editor<'_>) -> Option<()> {
    let resource = target(editor)?;
    let status = editor.any("/cib/status")?;
    let tickets = editor.section(status, "tickets");
    let state = editor.add(tickets, "ticket_state", &[]);
    editor.maybe(100, state, "granted", BOOLEANS);
    editor.maybe(30, state, "standby", BOOLEANS);
    editor.maybe(70, state, "last-granted", &[&(NOW_S - 500).to_string()]);

    let constraint = editor.constraint(
        "rsc_ticket",
        &[("rsc", &editor.attr(resource, "id")), ("ticket", &editor.attr(state, "id"))],
    )?;
    editor.maybe(100, constraint, "loss-policy", &["stop", "demote", "fence", "freeze"]);
    maybe_role(editor, constraint, "rsc-role", resource);
    Some(())
}

fn location(editor: &mut Editor<'_>) -> Option<()> {
    let resource = target(editor)?;
    let node = editor.any(STATES)?;
    let constraint = editor.constraint(
        "rsc_location",
        &[("rsc", &editor.attr(resource, "id")), ("node", &editor.attr(node, "uname"))],
    )?;
    editor.maybe(100, constraint, "score", SCORES);
    editor.maybe(20, constraint, "resource-discovery", &["never", "exclusive"]);
    maybe_role(editor, constraint, "role", resource);
    Some(())
}

fn colocation(editor: &mut Editor<'_>) -> Option<()> {
    let (dependent, primary) = pair(editor)?;
    let constraint = editor.constraint("rsc_colocation", &[])?;
    editor.maybe(100, constraint, "score", SCORES);
    for (side, resource) in [("rsc", dependent), ("with-rsc", primary)] {
        editor.set(constraint, &[(side, &editor.attr(resource, "id"))]);
        maybe_role(editor, constraint, &format!("{side}-role"), resource);
    }
    Some(())
}

fn order(editor: &mut Editor<'_>) -> Option<()> {
    let (first, then) = pair(editor)?;
    let constraint = editor.constraint("rsc_order", &[])?;
    editor.maybe(30, constraint, "kind", &["Optional", "Serialize"]);
    editor.maybe(25, constraint, "symmetrical", &["false"]);
    for (side, resource) in [("first", first), ("then", then)] {
        let action = if editor.is_promotable(resource) && editor.dice.chance(40) {
            editor.choose(&["promote", "promote", "demote"])
        } else {
            editor.choose(&["start", "start", "start", "start", "stop"])
        };
        editor.set(constraint, &[(side, &editor.attr(resource, "id")), (&format!("{side}-action"), action)]);
    }
    Some(())
}

fn sets(editor: &mut Editor<'_>) -> Option<()> {
    let names: Vec<String> =
        editor.all(TOP_LEVEL).into_iter().map(|resource| editor.attr(resource, "id")).collect();
    if names.is_empty() {
        return None;
    }
    let is_order = editor.dice.chance(50);
    let constraint = editor.constraint(if is_order { "rsc_order" } else { "rsc_colocation" }, &[])?;
    if is_order {
        editor.maybe(30, constraint, "kind", &["Optional", "Serialize"]);
    } else {
        editor.maybe(100, constraint, "score", SCORES);
    }

    let count = editor.dice.between(2, 4);
    for members in editor.dice.some(&names, count).chunks(2) {
        let set = editor.add(constraint, "resource_set", &[]);
        editor.maybe(60, set, "sequential", BOOLEANS);
        if is_order {
            editor.maybe(50, set, "require-all", BOOLEANS);
        }
        for member in members {
            editor.add(set, "resource_ref", &[("id", member)]);
        }
    }
    Some(())
}

/// Gives most nodes a site, and makes a constraint depend on it.
fn sites(editor: &mut Editor<'_>) -> Option<()> {
    for state in editor.all(STATES) {
        if editor.dice.chance(85) {
            editor.transient(state, "site", &["1", "200"]);
        }
    }
    if editor.dice.chance(50)
        && let Some(colocation) = editor.any("//rsc_colocation[@rsc]")
    {
        editor.set(colocation, &[("node-attribute", "site")]);
        return Some(());
    }

    let resource = target(editor)?;
    let name = editor.attr(resource, "id");
    let pattern = format!("{}{name:.3}", editor.choose(&["^", "!^"]));
    let subject = editor.choose(&[("rsc", name.as_str()), ("rsc-pattern", &pattern)]);
    let constraint = editor.constraint("rsc_location", &[subject])?;
    let score =
        if editor.dice.chance(50) { ("score", editor.choose(SCORES)) } else { ("score-attribute", "site") };
    let rule = editor.add(constraint, "rule", &[score]);
    maybe_role(editor, rule, "role", resource);
    let operation = editor.choose(&["eq", "ne", "gt"]);
    editor.add(rule, "expression", &[("attribute", "site"), ("operation", operation), ("value", "1")]);
    Some(())
}

fn remove(editor: &mut Editor<'_>) -> Option<()> {
    let resource = editor.any(&format!("{TOP_LEVEL} | //group[primitive[2]]/primitive"))?;
    editor.cib.remove(resource);
    remove_dangling(editor.cib);
    Some(())
}

/// Moves a member within its group, or inserts a new one.
fn regroup(editor: &mut Editor<'_>) -> Option<()> {
    let group = editor.any("//group")?;
    let member = if editor.dice.chance(30) {
        editor.add(group, "primitive", &[("class", "ocf"), ("provider", "pacemaker"), ("type", "Dummy")])
    } else {
        editor.any_within(group, "primitive")?
    };
    let successor = editor.any_within(group, "primitive").filter(|other| *other != member);
    editor.cib.move_to(member, group, successor);
    Some(())
}

fn clone(editor: &mut Editor<'_>) -> Option<()> {
    let resource = editor.any("//resources/primitive | //resources/group")?;
    // Connections and the launchers of guest nodes cannot be cloned.
    if editor.cib.node_to_text(resource).contains("remote") {
        return None;
    }
    let clone = editor.add(editor.cib.parent(resource)?, "clone", &[]);
    editor.cib.move_to(resource, clone, None);
    Some(())
}

fn bundle(editor: &mut Editor<'_>) -> Option<()> {
    const RUNTIME: Settings =
        &[("replicas", &["1", "2", "4"]), ("image", &["other"]), ("replicas-per-host", &["2"])];
    let runtime = editor.any("//bundle/*[@image]")?;
    let (name, values) = editor.choose(RUNTIME);
    editor.maybe(100, runtime, name, values);
    Some(())
}

fn utilization(editor: &mut Editor<'_>) -> Option<()> {
    for node in editor.all("//nodes/node") {
        editor.put(node, "utilization", "cpu", &["2", "4", "8"]);
    }
    for _ in 0..5 {
        let primitive = editor.any("//primitive")?;
        editor.put(primitive, "utilization", "cpu", &["1", "2", "3"]);
    }
    editor.option("placement-strategy", &["utilization", "balanced", "minimal"])
}
