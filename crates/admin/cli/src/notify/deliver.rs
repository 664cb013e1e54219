//! `relevo notify deliver`: sends one message. The daemon passes it on standard input, and records the attempt that this prints.

use std::error::Error;

use admin::notification::{Message, Sender, deliver};
use event_log::notification::{Due, Target};
use snapshot::incidents::now_ms;

use crate::incidents::masked_log;
use crate::out;

pub(super) fn run() -> Result<(), Box<dyn Error>> {
    let due: Due = serde_json::from_str(&std::io::read_to_string(std::io::stdin())?)?;
    let cib = snapshot::live::connect("relevo notify", "")?.cib;
    let target =
        Target::all(&cib).into_iter().find(|it| it.id == due.target).ok_or("the target has been removed")?;

    // An unreadable log costs only the timeline.
    let entries = target.options.has_report.then(|| masked_log(Some(&cib)).unwrap_or_default());
    let message = Message::of(&Sender::of(&cib), &due, entries.as_deref(), now_ms());

    let mut attempt = due.attempt();
    if let Err(error) = deliver(&target, &message) {
        attempt.failure = Some(error.to_string());
        attempt.retry_after_s = error.retry_after_s();
    }
    out(&serde_json::json!(attempt).to_string());
    Ok(())
}
