//! What is simulated to predict the effect of an operation.

use serde::{Deserialize, Serialize};

use crate::{NodeOperation as N, Operation};

/// What to simulate on a copy of the CIB.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Preview {
    Operation(Operation),
    NodeLoss(String),
}

impl Preview {
    /// `None` if the effect of the operation cannot be predicted.
    pub fn of(operation: Operation) -> Option<Preview> {
        let simulated = match operation {
            Operation::Node(name, N::Fence | N::TestFencing) => return Some(Preview::NodeLoss(name)),
            Operation::Node(name, N::Stop | N::Remove) => Operation::Node(name, N::Standby(true)),
            Operation::Node(name, N::UndoDrain) => Operation::Node(name, N::Standby(false)),
            Operation::Resource(..)
            | Operation::MoveVirtualIp { .. }
            | Operation::RemoveVirtualIp(_)
            | Operation::Node(_, N::Drain) => operation,
            _ if operation.changes_only_cib() => operation,
            _ => return None,
        };
        Some(Preview::Operation(simulated))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ClusterOperation;

    #[test]
    fn operations_that_act_outside_the_cib_are_replaced_or_have_no_preview() {
        let of = |operation| Preview::of(Operation::Node("n1".into(), operation));
        assert_eq!(of(N::Fence), Some(Preview::NodeLoss("n1".into())));
        assert_eq!(of(N::Stop), of(N::Standby(true)));
        assert_eq!(of(N::ConfirmFenced), None);
        assert_eq!(Preview::of(Operation::Cluster(ClusterOperation::Destroy { all: true })), None);
    }
}
