//! `relevo notify deliver`: sends the notifications that are due. The DC's daemon runs it, passes its own recent attempts on
//! standard input, and records the new ones that it prints.

use std::error::Error;

use admin::notification::{Message, Sender, deliver};
use event_log::incident::{self, Incident};
use event_log::notification::{Due, Outbox, Progress, Target};
use event_log::{Entry, Event};
use snapshot::incidents::now_ms;

use crate::incidents::masked_log;
use crate::out;

pub(super) fn run() -> Result<(), Box<dyn Error>> {
    let lines = std::io::stdin().lines().map_while(Result::ok);
    let mut unwritten: Vec<Entry> = lines.filter_map(|line| Entry::read(&line)).collect();
    let cib = snapshot::live::connect("relevo notify", "")?.cib;
    let entries = masked_log(Some(&cib))?;
    let is_relevant = |entry: &&Entry| matches!(entry.event, Event::Notified(_) | Event::Started { .. });
    let mut attempts: Vec<Entry> = entries.iter().filter(is_relevant).cloned().collect();
    unwritten.retain(|entry| !attempts.contains(entry));
    attempts.extend(unwritten);
    attempts.sort_by_key(|entry| entry.at_ms);
    let (sender, incidents) = (Sender::of(&cib), incident::find(&entries, true));
    let message = |due: &Due<'_>| Message::of(&sender, due, &entries, now_ms());
    let targets = Target::all(&cib);
    // A target that does not answer must not hold up the others.
    std::thread::scope(|scope| {
        for target in &targets {
            scope.spawn(|| serve(target, &incidents, &attempts, &message));
        }
    });
    Ok(())
}

/// Makes at most one attempt. Its record causes another run, which has the current state and happens only if this node is still
/// the DC.
fn serve(target: &Target, incidents: &[Incident], attempts: &[Entry], message: &dyn Fn(&Due<'_>) -> Message) {
    let now_ms = now_ms();
    let Some(due) = Outbox::new(target, attempts, now_ms).next(incidents) else { return };

    let progress = if due.at_ms > now_ms {
        Progress::Pending(due.at_ms.abs_diff(now_ms))
    } else {
        let mut attempt = due.attempt(target);
        if let Err(error) = deliver(target, &message(&due)) {
            attempt.failure = Some(error.to_string());
            attempt.retry_after_s = error.retry_after_s();
        }
        Progress::Attempted(attempt)
    };
    out(&serde_json::json!(progress).to_string());
}
