//! The operations that the web UI and the `/remote/` calls can ask of a worker of pcsd, which runs them.

mod preview;
mod privilege;

pub use preview::Preview;
use serde::{Deserialize, Serialize};

/// Names and values. An empty value removes the name. The values may be secrets.
pub type Pairs = Vec<(String, String)>;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    Resource(String, ResourceOperation),
    SetEnabled(Vec<String>, bool),
    SetManaged(Vec<String>, bool),
    /// Changes the options of the resource operation with this id.
    UpdateOp(String, Pairs),
    DeleteOp(String),
    TestFenceDevice(String),
    Node(String, NodeOperation),
    Constraint(ConstraintOperation),
    Acl(AclOperation),
    Cluster(ClusterOperation),
    Local(LocalOperation),
    SetProperties(Pairs),
    SetResourceDefaults(Pairs),
    SetOperationDefaults(Pairs),
    AddNotification {
        id: String,
        channel: admin::notification::Channel,
        options: Box<admin::notification::Options>,
        is_tested: bool,
    },
    RemoveNotification(String),
    TestNotification(String),
    MoveVirtualIp {
        id: String,
        node: Option<String>,
    },
    RemoveVirtualIp(String),
    RestoreCheckpoint(String),
    /// Reverts the command that follows this checkpoint.
    Undo(String),
    SilenceWarning(String),
    UnsilenceWarning(String),
    /// Returns the definitions of all cluster properties.
    PropertyDefinitions,
}

impl Operation {
    /// Whether it limits the time of each step itself, and must not be killed before it has undone a failed one.
    pub fn is_stepwise(&self) -> bool {
        use {ClusterOperation as C, NodeOperation as N};
        matches!(
            self,
            Self::Cluster(C::Protect(_) | C::AddVirtualIp(_))
                | Self::Node(_, N::TestFencing | N::Drain | N::UndoDrain)
                | Self::Undo(_)
        )
    }

    /// Whether a dry run of it is quick and shows its effect on the resources.
    pub fn has_dry_run(&self) -> bool {
        use NodeOperation as N;
        match self {
            Self::Node(_, operation) => matches!(
                operation,
                N::Standby(_)
                    | N::Drain
                    | N::Maintenance(_)
                    | N::SetAttributes(_)
                    | N::SetUtilization(_)
                    | N::AddFencingLevel { .. }
                    | N::RemoveFencingLevel { .. }
            ),
            Self::Resource(..)
            | Self::MoveVirtualIp { .. }
            | Self::RemoveVirtualIp(_)
            | Self::Constraint(_)
            | Self::Acl(_)
            | Self::AddNotification { .. }
            | Self::RemoveNotification(_)
            | Self::SetEnabled(..)
            | Self::SetManaged(..)
            | Self::UpdateOp(..)
            | Self::DeleteOp(_)
            | Self::RestoreCheckpoint(_)
            | Self::Undo(_)
            | Self::SilenceWarning(_)
            | Self::UnsilenceWarning(_)
            | Self::SetProperties(_)
            | Self::SetResourceDefaults(_)
            | Self::SetOperationDefaults(_) => true,
            Self::Cluster(_)
            | Self::Local(_)
            | Self::TestFenceDevice(_)
            | Self::TestNotification(_)
            | Self::PropertyDefinitions => false,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ResourceOperation {
    Create {
        agent: String,
        parameters: Pairs,
        group: Option<String>,
        /// The member of the group that follows it.
        before: Option<String>,
        /// The interval and timeout of a monitor that replaces those which the agent recommends.
        monitor: Option<(String, String)>,
    },
    CreateFenceDevice {
        agent: String,
        parameters: Pairs,
    },
    Update(Pairs),
    UpdateFenceDevice(Pairs),
    Delete,
    DeleteFenceDevice,
    SetMeta(Pairs),
    SetUtilization(Pairs),
    Enable,
    Disable,
    Manage,
    Unmanage,
    Restart,
    Move {
        node: Option<String>,
        /// Only the promoted role moves.
        promoted_only: bool,
    },
    MoveWithConstraint {
        node: Option<String>,
    },
    Ban {
        node: Option<String>,
    },
    Clear,
    CleanUp {
        strict: bool,
    },
    Refresh {
        strict: bool,
    },
    Clone {
        promotable: bool,
    },
    Unclone,
    AddOp {
        action: String,
        options: Pairs,
    },
    /// Also moves a member within its group.
    AddToGroup {
        group: String,
        before: Option<String>,
        after: Option<String>,
    },
    RemoveFromGroup(String),
    /// Dissolves a group.
    Ungroup,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeOperation {
    Standby(bool),
    /// Standby, unless it takes a service down.
    Drain,
    UndoDrain,
    Maintenance(bool),
    SetAttributes(Pairs),
    SetUtilization(Pairs),
    Fence,
    /// Fences the node and reports the phases of the recovery. The caller has obtained the user's confirmation.
    TestFencing,
    /// Declares the node fenced. The caller has obtained the user's confirmation.
    ConfirmFenced,
    /// Forgets the attempts to fence the node, so that a repaired device no longer counts as failing.
    ClearFencingHistory,
    AddFencingLevel {
        level: String,
        devices: Vec<String>,
    },
    RemoveFencingLevel {
        level: String,
    },
    Start,
    Stop,
    /// Adds the node to the cluster, and starts and enables it.
    Add {
        address: Option<String>,
    },
    Remove,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConstraintOperation {
    Location {
        resource: String,
        node: String,
        score: Option<String>,
        avoid: bool,
    },
    /// `options` has `score` or `score-attribute`.
    LocationRule {
        resource: String,
        rule: String,
        options: Pairs,
    },
    Colocation {
        resource: String,
        with: String,
        score: String,
    },
    /// Each side is an action and a resource. An empty action means `start`.
    Order {
        first: (String, String),
        then: (String, String),
        options: Pairs,
    },
    Ticket {
        ticket: String,
        resource: String,
    },
    Sets {
        kind: SetKind,
        sets: Vec<(Vec<String>, Pairs)>,
        options: Pairs,
    },
    Update(String, Pairs),
    Delete(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SetKind {
    Colocation,
    Order,
    Ticket,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AclOperation {
    SetEnabled(bool),
    CreateRole {
        id: String,
        description: Option<String>,
        access: String,
        xpath: String,
    },
    DeleteRole(String),
    AddPermission {
        role: String,
        access: String,
        xpath: String,
    },
    DeletePermission(String),
    CreateSubject {
        role: String,
        name: String,
        is_group: bool,
    },
    /// Without `is_group`, the name is that of a user or, if there is none, of a group.
    Assign {
        role: String,
        name: String,
        is_group: Option<bool>,
    },
    Unassign {
        role: String,
        name: String,
        is_group: bool,
        autodelete: bool,
    },
}

/// `all` selects every node instead of the local one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClusterOperation {
    Start {
        all: bool,
        wait: bool,
    },
    Stop {
        all: bool,
        only: Option<Daemon>,
    },
    Enable {
        all: bool,
    },
    Disable {
        all: bool,
    },
    Destroy {
        all: bool,
    },
    /// Creates a cluster, and starts and enables it.
    Setup {
        name: String,
        nodes: Vec<String>,
    },
    RemoveNodesFromCib(Vec<String>),
    /// Fails unless the pcsd of each node accepts this node's token.
    CheckPcsd(Vec<String>),
    EnableSbd {
        watchdog: Option<String>,
        device: Option<String>,
        timeout: Option<String>,
    },
    DisableSbd,
    /// Sets up fencing. The caller has obtained the user's confirmation.
    Protect(procedures::protect::Request),
    AddVirtualIp(Box<vip::Request>),
}

impl ClusterOperation {
    pub fn is_for_all_nodes(&self) -> bool {
        match self {
            Self::Start { all, .. }
            | Self::Stop { all, .. }
            | Self::Enable { all }
            | Self::Disable { all }
            | Self::Destroy { all } => *all,
            _ => false,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Daemon {
    Pacemaker,
    Corosync,
}

/// Operations on the files of this node. Certificates and archives are in base64.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum LocalOperation {
    RestoreBackup(String),
    /// Sets cluster properties in the CIB file of a node on which Pacemaker is stopped.
    SetStoredProperties(Pairs),
    /// Returns the text of the SBD configuration.
    GetSbdConfig,
    SetSbdConfig(String),
    /// Returns the paths of the watchdog devices.
    ListWatchdogs,
    /// Returns what this host offers for fencing, including the disk at this path.
    Survey(Option<String>),
    /// Returns whether this host can serve a virtual IP. It runs the check as root.
    VipSurvey(vip::survey::Question),
    EnsureQnetd,
    /// Returns the clients of qnetd, in base64.
    ListQnetdClients,
    /// Returns the signed certificate.
    SignQdeviceRequest {
        cluster: String,
        request: String,
    },
    InitQdeviceCertificates(String),
    ImportQdeviceCertificate(String),
    DestroyQdeviceCertificates,
}
