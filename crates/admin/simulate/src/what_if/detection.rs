//! Describes the failure-detection timeouts in force, for `relevo failover-time` and `relevo doctor`.

use corosync_client::{Detection, Stall, TimeoutReason};
use event_log::seconds;
use serde_json::{Value, json};

/// A stall of this share of the token timeout, in percent, deserves a warning.
const CLOSE_PERCENT: u64 = 50;

/// Which token timeout is in force, and why.
pub fn timeout(detection: &Detection) -> String {
    let reason = match detection.reason {
        TimeoutReason::Configured => "set in corosync.conf",
        TimeoutReason::VirtualIpsOnly => {
            "shortened because fencing is disabled and only virtual IPs can move"
        }
        TimeoutReason::Default => {
            "the default; it is shortened only while Pacemaker runs on all members, fencing is disabled and only \
             virtual IPs can move"
        }
        TimeoutReason::OtherClients => "the default, because a program other than Pacemaker uses Corosync",
        TimeoutReason::UpstreamMember => {
            "the default, because a member runs upstream Corosync or an older Relevo"
        }
    };
    let total = seconds(detection.token_ms + detection.consensus_ms);
    format!(
        "Token timeout: {} ms ({reason}). An unresponsive node is removed after {total}",
        detection.token_ms
    )
}

/// The longest stall that each node has seen; `None` if no node reports one.
pub fn stalls(detection: &Detection) -> Option<String> {
    let one = |stall: &Stall| match stall.longest_ms {
        0 => format!("{} none", stall.node),
        ms => format!("{} {ms} ms", stall.node),
    };
    let all: Vec<String> = detection.stalls.iter().map(one).collect();
    (!all.is_empty()).then(|| format!("Longest stall seen: {}", all.join(", ")))
}

fn is_close(detection: &Detection, stall: &Stall) -> bool {
    stall.longest_ms * 100 >= detection.token_ms * CLOSE_PERCENT
}

/// A warning about the longest stall, if it came close to the token timeout or exceeded it.
pub fn warning(detection: &Detection) -> Option<String> {
    let longest = detection.stalls.iter().max_by_key(|stall| stall.longest_ms)?;
    is_close(detection, longest).then(|| {
        let (Stall { node, longest_ms }, token_ms) = (longest, detection.token_ms);
        let suggested_ms = (longest_ms * 3).next_multiple_of(1_000);
        format!(
            "{node} has seen a stall of {longest_ms} ms, and the token timeout is {token_ms} ms. Next: find the \
             cause, or raise the timeout: pcs cluster config update totem token={suggested_ms}"
        )
    })
}

/// All of the above as lines.
pub fn text(detection: &Detection) -> String {
    let warning = warning(detection).map(|text| format!("Warning: {text}"));
    let lines = [Some(timeout(detection)), stalls(detection), warning];
    lines.into_iter().flatten().map(|line| line + "\n").collect()
}

pub fn json(detection: &Detection) -> Value {
    let stall = |stall: &Stall| json!({ "node": stall.node, "longest_ms": stall.longest_ms, "close_to_timeout": is_close(detection, stall) });
    json!({
        "token_ms": detection.token_ms,
        "consensus_ms": detection.consensus_ms,
        "reason": detection.reason.name(),
        "stalls": detection.stalls.iter().map(stall).collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stall_of_half_the_timeout_is_a_warning() {
        let with = |longest_ms| {
            let stalls =
                vec![Stall { node: "n1".into(), longest_ms: 0 }, Stall { node: "n2".into(), longest_ms }];
            text(&Detection { token_ms: 3_000, consensus_ms: 250, reason: TimeoutReason::Default, stalls })
        };
        assert!(with(1_499).ends_with("Longest stall seen: n1 none, n2 1499 ms\n"), "{}", with(1_499));
        let warned = with(1_500);
        assert!(warned.contains("Warning: n2 has seen a stall of 1500 ms") && warned.contains("token=5000"));
    }
}
