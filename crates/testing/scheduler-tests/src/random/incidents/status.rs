//! Changes to the status section, as the controller would record them.

use xml::{Element, NodeId};

use super::Mutation;
use super::editor::{Editor, ON_FAIL, SCORES, STATES};
use crate::random::config::NOW_S;
use crate::random::evolve::one;

/// The mutations, each with its weight.
pub const MUTATIONS: &[(usize, Mutation)] = &[
    (4, node_lost),
    (2, node_fenced),
    (3, node_joins),
    (6, node_attribute),
    (2, attribute_value),
    (2, promotion_score),
    (1, health),
    (2, quorum),
    (8, |editor| failure(editor, ENTRIES)),
    (4, |editor| failure(editor, CONNECTIONS_AND_LAUNCHERS)),
    (3, pending),
    (3, discovered),
    (2, stopped),
    (3, migration),
    (3, cleanup),
];

const MEMBERS: &str = "/cib/status/node_state[@uname and not(@remote_node)]";
const ENTRIES: &str = "//lrm_resource";
const CONNECTIONS_AND_LAUNCHERS: &str =
    "//lrm_resource[@type='remote' or @type='docker' or @type='podman' or @type='VirtualDomain']";

/// An execution status and an exit status.
type Outcome = (i32, i32);

const SUCCESS: Outcome = (0, 0);
const PENDING: Outcome = (-1, 193);

fn ago(seconds: i64) -> String {
    (NOW_S - seconds).to_string()
}

fn node_lost(editor: &mut Editor<'_>) -> Option<()> {
    let state = editor.any(MEMBERS)?;
    let is_member = editor.choose(&["false", "false", "true"]);
    editor
        .set(state, &[("in_ccm", is_member), ("crmd", "offline"), ("join", "down"), ("expected", "member")]);
    Some(())
}

/// Chooses a node, and removes its history and attributes.
fn erased_state(editor: &mut Editor<'_>, path: &str) -> Option<NodeId> {
    let state = editor.any(path)?;
    for child in editor.cib.child_elements(state) {
        editor.cib.remove(child);
    }
    Some(state)
}

fn node_fenced(editor: &mut Editor<'_>) -> Option<()> {
    let state = erased_state(editor, STATES)?;
    if editor.cib.attr(state, "remote_node").is_some() {
        editor.set(state, &[("in_ccm", "false"), ("node_fenced", &ago(5))]);
    } else {
        editor
            .set(state, &[("in_ccm", "false"), ("crmd", "offline"), ("join", "down"), ("expected", "down")]);
    }
    Some(())
}

fn node_joins(editor: &mut Editor<'_>) -> Option<()> {
    let state = erased_state(editor, MEMBERS)?;
    let (controller, join, expected) = match editor.dice.roll(6) {
        0 => ("0", "down", "down"),
        1 => ("online", "pending", "down"),
        _ => ("online", "member", "member"),
    };
    editor.set(state, &[("in_ccm", &ago(60)), ("crmd", controller), ("join", join), ("expected", expected)]);
    Some(())
}

fn node_attribute(editor: &mut Editor<'_>) -> Option<()> {
    let state = editor.any(STATES)?;
    match editor.dice.roll(9) {
        0..4 => editor.transient(state, "standby", &["on", "on", "on", "off"]),
        4..6 => editor.transient(state, "maintenance", &["true"]),
        6..8 => editor.transient(state, "shutdown", &[&ago(0)]),
        _ => editor.transient(state, "terminate", &["true"]),
    }
    Some(())
}

fn attribute_value(editor: &mut Editor<'_>) -> Option<()> {
    let pair = editor.any("/cib/status//nvpair | /cib/configuration/nodes//nvpair")?;
    editor.maybe(100, pair, "value", &["0", "1", "5", "10000", "-1", "-INFINITY"]);
    Some(())
}

fn promotion_score(editor: &mut Editor<'_>) -> Option<()> {
    let clone = editor.any("//clone | //bundle").filter(|clone| editor.is_promotable(*clone))?;
    let primitive = editor.any_within(clone, "primitive")?;
    let state = editor.any(STATES)?;
    editor.transient(state, &format!("master-{}", editor.attr(primitive, "id")), SCORES);
    Some(())
}

fn health(editor: &mut Editor<'_>) -> Option<()> {
    let state = editor.any(STATES)?;
    editor.transient(state, "#health-disk", &["red", "yellow", "-20"]);
    editor.option("node-health-strategy", &["migrate-on-red", "only-green", "progressive"])
}

fn quorum(editor: &mut Editor<'_>) -> Option<()> {
    editor.maybe(100, editor.cib.root(), "have-quorum", &["0", "0", "1"]);
    editor.option("no-quorum-policy", &["stop", "freeze", "demote", "ignore", "suicide"])
}

fn call_id(record: Element<'_>) -> i64 {
    record.attr("call-id").and_then(|id| id.parse().ok()).unwrap_or(0)
}

/// A history entry whose last record shows the resource as active, or as inactive.
fn entry(editor: &mut Editor<'_>, path: &str, is_active: bool) -> Option<NodeId> {
    let mut entries = editor.all(path);
    entries.retain(|entry| {
        let last = editor.cib.element(*entry).children().max_by_key(|record| call_id(*record));
        last.is_some_and(|last| {
            is_active == (last.attr("operation") != Some("stop") && last.attr("rc-code") != Some("7"))
        })
    });
    one(editor.dice, &entries)
}

fn state_of(editor: &Editor<'_>, entry: NodeId) -> Option<NodeId> {
    std::iter::successors(Some(entry), |id| editor.cib.parent(*id))
        .find(|id| editor.cib.name(*id) == "node_state")
}

/// Records the result of an operation, or of a `probe`. Returns the new records.
fn record(editor: &mut Editor<'_>, entry: NodeId, task: &str, outcome: Outcome) -> Option<Vec<NodeId>> {
    let state = state_of(editor, entry)?;
    let resource = editor.attr(entry, "id");
    // Only a stop follows a departure. It ends the monitors, and a probe runs only after the history has been erased.
    let newest = editor.cib.element(entry).children().max_by_key(|record| call_id(*record))?;
    if newest.attr("operation") == Some("migrate_to") && matches!(task, "monitor" | "probe" | "migrate_to") {
        return None;
    }

    // The digests come from an earlier record, so that the definition does not appear to have changed.
    let mut earlier = editor.cib.element(entry).children();
    let model = earlier.find(|record| (record.attr("interval") != Some("0")) == (task == "monitor"))?.id();
    let interval = editor.attr(model, "interval");
    let (task, expected) = match task {
        "probe" => ("monitor", 7),
        "monitor" if editor.attr(model, "rc-code") == "8" => (task, 8),
        _ => (task, 0),
    };

    let (status, code) = outcome;
    let last_call = editor.cib.element(state).descendants().map(call_id).max()?;
    let call = if outcome == PENDING { -1 } else { last_call + 1 };
    let key = format!("{resource}_{task}_{interval}");
    let transition = format!("1:{}:{expected}:aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa", 10_000 + last_call);
    let time = ago(if task == "migrate_from" { 29 } else { 30 });
    let mut new = editor.cib.extract(model);
    for (name, value) in [
        ("operation", task),
        ("operation_key", &key),
        ("call-id", &call.to_string()),
        ("rc-code", &code.to_string()),
        ("op-status", &status.to_string()),
        ("transition-key", &transition),
        ("transition-magic", &format!("{status}:{code};{transition}")),
        ("last-rc-change", &time),
    ] {
        new.set_attr(new.root(), name, value);
    }

    let has_failed = outcome != PENDING && outcome != (0, expected);
    if has_failed && !matches!(code, 0 | 8) && editor.dice.chance(85) {
        let counts: &[&str] = if matches!(task, "start" | "stop") { &["INFINITY"] } else { &["1", "1", "3"] };
        editor.transient(state, &format!("fail-count-{resource}#{task}_{interval}"), counts);
        editor.transient(state, &format!("last-failure-{resource}#{task}_{interval}"), &[&time]);
    }

    let ids = [
        has_failed.then(|| format!("{resource}_last_failure_0")),
        (interval == "0").then(|| format!("{resource}_last_0")),
        (interval != "0" && !has_failed).then_some(key),
    ];
    let mut records = Vec::new();
    for id in ids.into_iter().flatten() {
        if let Some(replaced) = editor.cib.find_id(entry, &id) {
            editor.cib.remove(replaced);
        }
        new.set_attr(new.root(), "id", &id);
        records.push(editor.cib.import(entry, &new, new.root()));
    }
    Some(records)
}

fn failure(editor: &mut Editor<'_>, path: &str) -> Option<()> {
    let entry = entry(editor, path, true)?;
    let resource = editor.attr(entry, "id");
    let is_promotable = editor.any(&format!("//nvpair[@name='master-{resource}']")).is_some();
    let task = if is_promotable && editor.dice.chance(35) {
        editor.choose(&["promote", "demote"])
    } else {
        editor.choose(&["monitor", "monitor", "monitor", "monitor", "start", "stop", "probe"])
    };
    let outcome = match editor.dice.roll(22) {
        0..7 => (0, editor.choose(&[1, 7])),
        7..16 => (0, editor.choose(&[2, 3, 4, 5, 6, 8, 9, 190, 191])),
        _ => editor.choose(&[(2, 1), (2, 1), (4, 1), (7, 5), (8, 1), (9, 1)]),
    };
    record(editor, entry, task, outcome)?;

    let path = format!("//primitive[@id='{}']", resource.split(':').next()?);
    if task != "probe"
        && editor.dice.chance(50)
        && let Some(primitive) = editor.any(&path)
    {
        let operation = editor.any(&format!("{path}/operations/op[@name='{task}']")).unwrap_or_else(|| {
            let operations = editor.section(primitive, "operations");
            editor.add(operations, "op", &[("name", task), ("interval", "0")])
        });
        editor.maybe(100, operation, "on-fail", ON_FAIL);
    }
    Some(())
}

pub fn connection_lost(editor: &mut Editor<'_>) -> Option<()> {
    let entry = entry(editor, "//lrm_resource[@type='remote']", true)?;
    record(editor, entry, "monitor", (4, 1)).map(drop)
}

/// The clone or bundle that contains the primitive of a history entry.
fn collective_of(editor: &Editor<'_>, entry: NodeId) -> Option<NodeId> {
    let name = editor.cib.attr(entry, "id")?.split(':').next();
    let mut collectives =
        editor.cib.root_element().descendants().filter(|one| matches!(one.name(), "clone" | "bundle"));
    collectives.find(|one| one.descendants().any(|part| part.attr("id") == name)).map(Element::id)
}

fn pending(editor: &mut Editor<'_>) -> Option<()> {
    let task = editor.choose(&["start", "stop", "monitor", "probe", "promote", "demote"]);
    let entry = entry(editor, ENTRIES, !matches!(task, "start" | "probe"))?;
    if matches!(task, "promote" | "demote") {
        collective_of(editor, entry).filter(|clone| editor.is_promotable(*clone))?;
    }
    record(editor, entry, task, PENDING).map(drop)
}

fn discovered(editor: &mut Editor<'_>) -> Option<()> {
    let entry = entry(editor, ENTRIES, false)?;
    let code = editor.choose(&[0, 0, 0, 8, 1, 2, 5, 6]);
    record(editor, entry, "probe", (0, code)).map(drop)
}

fn stopped(editor: &mut Editor<'_>) -> Option<()> {
    let entry = entry(editor, ENTRIES, true)?;
    record(editor, entry, "stop", SUCCESS)?;
    if editor.dice.chance(30) && collective_of(editor, entry).is_none() {
        editor.set(entry, &[("shutdown-lock", &ago(20))]);
        editor.option("shutdown-lock", &["true"])?;
    }
    Some(())
}

/// A live migration that has stopped at any point before the stop on its source.
fn migration(editor: &mut Editor<'_>) -> Option<()> {
    let source = entry(editor, ENTRIES, true)?;
    let resource = editor.attr(source, "id");
    let target = entry(editor, &format!("{ENTRIES}[@id='{resource}']"), false)?;
    let primitive = format!("primitive[@id='{resource}']");
    let primitive = editor.any(&format!("//resources/{primitive} | //resources/group/{primitive}"))?;
    editor.put(primitive, "meta_attributes", "allow-migrate", &["true"]);

    let from = editor.attr(state_of(editor, source)?, "uname");
    let to = editor.attr(state_of(editor, target)?, "uname");
    for (entry, task) in [(source, "migrate_to"), (target, "migrate_from")] {
        let outcome = editor.choose(&[SUCCESS, SUCCESS, SUCCESS, (0, 1), PENDING]);
        for record in record(editor, entry, task, outcome)? {
            editor.set(record, &[("migrate_source", &from), ("migrate_target", &to)]);
        }
        if outcome != SUCCESS || editor.dice.chance(50) {
            break;
        }
    }
    if editor.dice.chance(50) {
        editor.constraint("rsc_location", &[("rsc", &resource), ("node", &to), ("score", "INFINITY")])?;
    }
    Some(())
}

fn cleanup(editor: &mut Editor<'_>) -> Option<()> {
    let chosen = entry(editor, ENTRIES, true)?;
    let is_everywhere = editor.dice.chance(50);
    for entry in editor.all(&format!("{ENTRIES}[@id='{}']", editor.attr(chosen, "id"))) {
        if is_everywhere || entry == chosen {
            editor.cib.remove(entry);
        }
    }
    Some(())
}
