//! The privileges that each operation uses.

use privileges::Privilege;

use crate::{ClusterOperation, LocalOperation, NodeOperation, Operation, ResourceOperation};

impl Operation {
    pub fn privileges(&self) -> Vec<Privilege> {
        vec![match self {
            Self::SetProperties(pairs) | Self::Local(LocalOperation::SetStoredProperties(pairs)) => {
                return privileges::of_properties(pairs.iter().map(|(name, _)| name.as_str()));
            }
            Self::Resource(_, ResourceOperation::CleanUp { .. } | ResourceOperation::Refresh { .. }) => {
                Privilege::CleanUp
            }
            Self::Resource(..)
            | Self::SetEnabled(..)
            | Self::SetManaged(..)
            | Self::UpdateOp(..)
            | Self::DeleteOp(_)
            | Self::Constraint(_)
            | Self::AddNotification { .. }
            | Self::RemoveNotification(_)
            | Self::MoveVirtualIp { .. }
            | Self::RemoveVirtualIp(_)
            | Self::TestNotification(_)
            | Self::SetResourceDefaults(_)
            | Self::SetOperationDefaults(_)
            | Self::SilenceWarning(_)
            | Self::UnsilenceWarning(_) => Privilege::Configure,
            Self::Node(_, operation) => of_node(operation),
            Self::Cluster(operation) => of_cluster(operation),
            Self::Local(operation) => of_local(operation),
            Self::TestFenceDevice(_) => Privilege::Fence,
            Self::Acl(_) => Privilege::ChangeAcls,
            Self::RestoreCheckpoint(_) | Self::Undo(_) => Privilege::Restore,
            Self::PropertyDefinitions => Privilege::View,
        }]
    }
}

fn of_node(operation: &NodeOperation) -> Privilege {
    use NodeOperation as N;
    match operation {
        N::Standby(_)
        | N::Drain
        | N::UndoDrain
        | N::Maintenance(_)
        | N::SetAttributes(_)
        | N::SetUtilization(_)
        | N::AddFencingLevel { .. }
        | N::RemoveFencingLevel { .. } => Privilege::Configure,
        N::Fence | N::TestFencing | N::ConfirmFenced | N::ClearFencingHistory => Privilege::Fence,
        N::Start | N::Stop => Privilege::ControlServices,
        N::Add { .. } | N::Remove => Privilege::ChangeMembership,
    }
}

fn of_cluster(operation: &ClusterOperation) -> Privilege {
    use ClusterOperation as C;
    match operation {
        C::Start { .. } | C::Stop { .. } | C::Enable { .. } | C::Disable { .. } => Privilege::ControlServices,
        C::Destroy { .. } | C::Setup { .. } | C::Protect(_) | C::AddVirtualIp(_) => {
            Privilege::ChangeMembership
        }
        C::RemoveNodesFromCib(_) => Privilege::Configure,
        C::CheckPcsd(_) => Privilege::AuthenticateHosts,
        C::EnableSbd { .. } | C::DisableSbd => Privilege::SetUpAddOns,
    }
}

fn of_local(operation: &LocalOperation) -> Privilege {
    use LocalOperation as L;
    match operation {
        L::GetSbdConfig | L::ListQnetdClients => Privilege::View,
        L::SetStoredProperties(_) => Privilege::Configure,
        // Listing the watchdogs opens them, which can reset the host.
        L::SetSbdConfig(_) | L::ListWatchdogs | L::SignQdeviceRequest { .. } => Privilege::SetUpAddOns,
        L::Survey(_) | L::VipSurvey(_) | L::EnsureQnetd => Privilege::ChangeMembership,
        L::InitQdeviceCertificates(_) | L::ImportQdeviceCertificate(_) | L::DestroyQdeviceCertificates => {
            Privilege::ManageKeys
        }
        L::RestoreBackup(_) => Privilege::Restore,
    }
}
