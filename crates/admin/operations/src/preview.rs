//! What is simulated to predict the effect of an operation.

use serde::{Deserialize, Serialize};

use crate::{NodeOperation as N, Operation};

/// What to simulate on a copy of the CIB.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Preview {
    Operation(Operation),
    NodeLoss(String),
    /// A clean shutdown.
    NodeStop(String),
    /// A clean shutdown, after which the node has no vote.
    NodeRemoval(String),
}

impl Preview {
    /// `None` if the effect of the operation cannot be predicted.
    pub fn of(operation: Operation) -> Option<Preview> {
        match operation {
            Operation::Node(name, N::Fence | N::TestFencing) => Some(Preview::NodeLoss(name)),
            Operation::Node(name, N::Stop) => Some(Preview::NodeStop(name)),
            Operation::Node(name, N::Remove) => Some(Preview::NodeRemoval(name)),
            // Its other steps are probes.
            Operation::Node(name, N::UndoDrain) => {
                Some(Preview::Operation(Operation::Node(name, N::Standby(false))))
            }
            _ => operation.has_dry_run().then_some(Preview::Operation(operation)),
        }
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
        assert_eq!(of(N::Stop), Some(Preview::NodeStop("n1".into())));
        assert_eq!(of(N::ConfirmFenced), None);
        assert_eq!(Preview::of(Operation::Cluster(ClusterOperation::Destroy { all: true })), None);
    }
}
