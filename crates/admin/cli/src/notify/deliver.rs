//! `relevo notify deliver`: sends the notifications that are due. The DC's daemon runs it, passes its own recent attempts on
//! standard input, and records the new ones that it prints.

use std::error::Error;
use std::time::{Duration, Instant};

use admin::notification::{Message, Sender, deliver};
use event_log::incident::{self, Incident};
use event_log::notification::{Attempt, Progress, Target};
use event_log::{Entry, Event};
use snapshot::incidents::now_ms;

use crate::incidents::masked_log;
use crate::out;

/// No attempt begins later than this. The next run has the current state, and happens only if this node is still the DC.
const RUN_MAX: Duration = Duration::from_secs(2);

pub(super) fn run() -> Result<(), Box<dyn Error>> {
    let lines = std::io::stdin().lines().map_while(Result::ok);
    let mut unwritten: Vec<Entry> = lines.filter_map(|line| Entry::read(&line)).collect();
    let cib = snapshot::live::connect("relevo notify", "")?.cib;
    let entries = masked_log(Some(&cib))?;
    let is_relevant = |entry: &&Entry| matches!(entry.event, Event::Notified(_) | Event::Started { .. });
    let mut attempts: Vec<Entry> = entries.iter().filter(is_relevant).cloned().collect();
    unwritten.retain(|entry| !attempts.contains(entry));
    attempts.extend(unwritten);
    let (sender, incidents) = (Sender::of(&cib), incident::find(&entries, true));
    let message = |incident: &Incident| Message::of(&sender, incident, &entries, now_ms());
    let targets = Target::all(&cib);
    // A target that does not answer must not hold up the others.
    std::thread::scope(|scope| {
        for target in &targets {
            scope.spawn(|| serve(target, &incidents, &attempts, &message));
        }
    });
    Ok(())
}

fn serve(
    target: &Target,
    incidents: &[Incident],
    attempts: &[Entry],
    message: &dyn Fn(&Incident) -> Message,
) {
    let (start, now_ms) = (Instant::now(), now_ms());
    for incident in incidents {
        let Some(due_ms) = target.due_ms(incident, attempts, now_ms) else { continue };
        let progress = if due_ms > now_ms || start.elapsed() > RUN_MAX {
            Progress::Pending(u64::try_from(due_ms.saturating_sub(now_ms)).unwrap_or(0))
        } else {
            Progress::Attempted(Attempt {
                incident: incident.id.clone(),
                target: target.id.clone(),
                is_open: incident.is_open(),
                failure: deliver(&target.channel, &message(incident)).err().map(|error| error.to_string()),
            })
        };
        out(&serde_json::json!(progress).to_string());
    }
}
