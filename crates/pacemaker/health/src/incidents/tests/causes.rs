//! Tests of what an incident names as its cause and its end.

use serde_json::{Value, json};

use super::*;

fn entry(event: Value) -> Entry {
    Entry::new(0, serde_json::from_value(event).unwrap())
}

fn move_by_change(dc: &mut Dc, epoch: u64, text: &str) {
    let change =
        json!({"event": "changed", "user": "root", "client": "pcs", "node": "n1", "changes": [text]});
    dc.note(Entry { id: Some(epoch.to_string()), ..entry(change) });
    dc.note(entry(json!({
        "event": "decided", "occasion": {"kind": "routine"}, "epochs": [epoch, epoch],
        "actions": [{"verb": "move", "subject": "a"}],
    })));
}

#[test]
fn a_change_after_a_failure_is_not_said_to_precede_it() {
    let mut dc = Dc::new(Options::default());
    move_by_change(&mut dc, 7, "n1: standby=on");
    dc.note(operation("a", "start", "n2", Some("no key")));
    dc.now.wall_ms += 100;
    move_by_change(&mut dc, 8, "n1: standby=off");

    dc.run(&down(), 10);
    assert!(dc.sent[0].row.incident.change.as_ref().unwrap().to_string().contains("standby=on"));
}
