//! What an action does: the actions of resource agents (OCF Resource Agent API 1.1) and those of the cluster itself.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

macro_rules! tasks {
    ($($(#[$doc:meta])* $variant:ident = $name:literal,)*) => {
        /// The `operation` attribute of an action in a transition graph or in a resource's history. Serialised as that name.
        #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(from = "String", into = "String")]
        pub enum Task {
            $($(#[$doc])* $variant,)*
            /// Any other name, such as an action that only one agent defines. Construct it with [`Task::from`], which never puts
            /// a standard name here.
            Other(Arc<str>),
        }

        impl Task {
            pub fn as_str(&self) -> &str {
                match self {
                    $(Task::$variant => $name,)*
                    Task::Other(name) => name,
                }
            }
        }

        impl From<&str> for Task {
            fn from(name: &str) -> Task {
                match name {
                    $($name => Task::$variant,)*
                    other => Task::Other(other.into()),
                }
            }
        }
    };
}

tasks! {
    Start = "start",
    Stop = "stop",
    /// A probe if it does not recur.
    Monitor = "monitor",
    /// The name that init scripts have for `monitor`.
    Status = "status",
    Promote = "promote",
    Demote = "demote",
    Notify = "notify",
    MigrateTo = "migrate_to",
    MigrateFrom = "migrate_from",
    Reload = "reload",
    ReloadAgent = "reload-agent",
    MetaData = "meta-data",
    ValidateAll = "validate-all",
    /// Pseudo-action: all members of a collective resource have started. The next four are analogous.
    Running = "running",
    Stopped = "stopped",
    Promoted = "promoted",
    Demoted = "demoted",
    Notified = "notified",
    /// Cancels a recurring operation.
    Cancel = "cancel",
    /// Deletes a resource's history on a node.
    Delete = "delete",
    /// The same for a node that is down, done by the DC.
    LrmDelete = "lrm_delete",
    ClearFailcount = "clear_failcount",
    Fence = "stonith",
    /// Lets a node leave the cluster.
    Shutdown = "do_shutdown",
    /// Pseudo-action that tells remote nodes about maintenance mode.
    MaintenanceNodes = "maintenance_nodes",
}

impl From<String> for Task {
    fn from(name: String) -> Task {
        Task::from(name.as_str())
    }
}

impl From<Task> for String {
    fn from(task: Task) -> String {
        task.as_str().to_string()
    }
}

impl AsRef<str> for Task {
    fn as_ref(&self) -> &str {
        self.as_str()
    }
}

impl fmt::Display for Task {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}
