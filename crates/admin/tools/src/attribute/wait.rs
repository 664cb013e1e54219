//! `--wait`: returns only when an attribute change has taken effect.

use std::time::{Duration, Instant};

use base::ExitCode;
use pacemaker_client::{Attributes, Error, Value as Found};

use crate::err;
use crate::options::{Opt, Parsed, Value, opt};

pub(super) const WAIT: Opt = opt(
    "wait",
    Some('W'),
    Value::Required("UNTIL"),
    "Return immediately (no), or wait until the change is applied: local or cluster",
);

const POLL: Duration = Duration::from_millis(10);
/// The timeout. A change normally arrives within milliseconds, or is lost.
const LIMIT: Duration = Duration::from_secs(10);

/// Whether the user asked to wait. All nodes receive changes in the same order, so a change that has arrived here will reach
/// them all.
pub(super) fn is_wanted(parsed: &Parsed, tool: &str) -> Result<bool, ExitCode> {
    match parsed.value("wait") {
        None | Some("no") => Ok(false),
        Some("local" | "cluster") => Ok(true),
        Some(_) => {
            err(&format!("{tool}: --wait= must be one of 'no', 'local', 'cluster'"));
            Err(ExitCode::USAGE)
        }
    }
}

/// Waits until an attribute has this value or, for `None`, has been deleted.
pub(super) fn until(
    attributes: &mut Attributes,
    name: &str,
    node: Option<&str>,
    value: Option<&str>,
) -> Result<(), Error> {
    let deadline = Instant::now() + LIMIT;
    while !has_arrived(&attributes.query(name, node)?, value) {
        if Instant::now() >= deadline {
            return Err(Error::Timeout);
        }
        std::thread::sleep(POLL);
    }
    Ok(())
}

/// The result of an increment (`value++`) is not known in advance.
fn has_arrived(found: &[Found], value: Option<&str>) -> bool {
    let is_counted = value.is_some_and(|value| value.starts_with("value+"));
    let mut all = found.iter().map(|found| found.value.as_deref());
    is_counted
        || if value.is_none() {
            all.all(|found| found.is_none())
        } else {
            all.flatten().any(|found| value.is_some_and(|v| v.eq_ignore_ascii_case(found)))
        }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_has_arrived_when_it_can_be_read() {
        let found = |value: Option<&str>| vec![Found { node: "n1".into(), value: value.map(str::to_string) }];
        assert!(has_arrived(&found(Some("1")), Some("1")) && !has_arrived(&found(Some("0")), Some("1")));
        assert!(
            has_arrived(&found(None), None)
                && has_arrived(&[], None)
                && !has_arrived(&found(Some("0")), None)
        );
        assert!(has_arrived(&found(Some("5")), Some("value++")));
    }
}
