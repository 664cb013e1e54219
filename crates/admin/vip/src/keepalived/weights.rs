//! Whether the weights of the checks mean what `--check` does: a node that passes takes the address from one that fails.

use super::Service;

/// The priority of the owner of an address, which no weight changes.
const OWNER_PRIORITY: u8 = 255;

/// Why keepalived would leave the address on a node whose check fails. `first` has at least the priority of `second`.
pub(super) fn why_ineffective(first: &Service, second: &Service) -> Option<String> {
    let weight = first.weight?;
    let gap = u16::from(first.priority.abs_diff(second.priority));

    if first.priority == OWNER_PRIORITY {
        Some(format!("the priority {OWNER_PRIORITY} ignores weights"))
    } else if !second.preempts {
        Some("with nopreempt, a backup does not take over from a master whose priority has fallen".into())
    } else if weight <= gap {
        Some(format!(
            "the weight {weight} does not exceed the difference between the priorities {} and {}",
            first.priority, second.priority
        ))
    } else {
        None
    }
}
