//! How far an operation on several nodes has come. Front ends derive a state for each node from these reports.

use serde::Serialize;

use crate::report::quoted_list;
use crate::reports;

/// What a node has been asked to do with its cluster services.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum NodeAction {
    Start,
    StopPacemaker,
    StopCorosync,
    Enable,
    Disable,
}

reports! {
    pub enum Progress {
        /// The node has done what it was asked to do. `output` is its own text.
        NodeActionDone { node: String, action: NodeAction, output: String } = Other("{node}: {output}"),
        NodeActionFailed { node: String, action: NodeAction, reason: String } = Other("{node}: {reason}"),
        CorosyncLeftRunning { node: String } = Other("{node}: Not stopping corosync, as pacemaker could not be stopped"),
        Destroying { host_name_list: Vec<String> } = ClusterDestroyStarted("Destroying cluster on hosts: {}...", quoted_list(host_name_list)),
        Destroyed { node: String } = ClusterDestroySuccess("{node}: Successfully destroyed cluster"),
        RemovingFiles { file_list: Vec<String>, node_list: Vec<String> } =
            FilesRemoveFromNodesStarted("Requesting remove {} from {}", quoted_list(file_list), quoted_list(node_list)),
        FileRemoved { node: String, file_description: String } =
            FileRemoveFromNodeSuccess("{node}: successful removal of the file '{file_description}'"),
        SendingFiles { file_list: Vec<String>, node_list: Vec<String> } =
            FilesDistributionStarted("Sending {} to {}", quoted_list(file_list), quoted_list(node_list)),
        FileSent { node: String, file_description: String } =
            FileDistributionSuccess("{node}: successful distribution of the file '{file_description}'"),
        SendingCorosyncConf = CorosyncConfigDistributionStarted("Sending updated corosync.conf to nodes..."),
        CorosyncConfAccepted { node: String } = CorosyncConfigAcceptedByNode("{node}: Succeeded"),
        CorosyncConfReloaded { node: String } = CorosyncConfigReloaded("{node}: Corosync configuration reloaded"),
        /// The step that was announced last has succeeded on this node.
        Succeeded { node: String } = Other("{node}: Succeeded"),
        SetUp = ClusterSetupSuccess("Cluster has been successfully set up."),
        Enabled { node: String } = ClusterEnableSuccess("{node}: Cluster enabled"),
        Starting { host_name_list: Vec<String> } = ClusterStartStarted("Starting cluster on hosts: {}...", quoted_list(host_name_list)),
        WaitingForStart = WaitForNodeStartupStarted("Waiting for node(s) to start..."),
        Started { node: String } = ClusterStartSuccess("{node}: Started"),
        StartTimedOut { node: String } = WaitForNodeStartupTimedOut("{node}: Waiting timeout"),
        StartNotVerified { node: String, reason: String } = WaitForNodeStartupError("{node}: {reason}"),
        // pcsd returns the texts of the next three to the node that made the request.
        StartingLocally = Other("Starting Cluster..."),
        StoppingPacemakerLocally = Other("Stopping Cluster (pacemaker)..."),
        StoppingCorosyncLocally = Other("Stopping Cluster (corosync)..."),
        StartedLocally = Other("Started"),
    }
}
