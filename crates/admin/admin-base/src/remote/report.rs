//! Reports about requests to other hosts.

use super::{ReplyError, Transport};
use crate::report::{phrases, quoted_list};
use crate::{Error, Report, reports};

reports! {
    /// Why a host gave no usable response. Every variant has the field `node`.
    pub enum RequestReport {
        Unreachable { node: String, reason: String } = NodeCommunicationErrorUnableToConnect(
            "{node}: Unable to connect to {node}, check if pcsd is running there or try setting higher timeout with \
             --request-timeout option ({reason})"
        ),
        UnreachableOverSsh { node: String, reason: String } =
            NodeCommunicationErrorUnableToConnect("{node}: Unable to connect to {node} over SSH ({reason})"),
        Unauthorized { node: String } = NodeCommunicationErrorNotAuthorized(
            "{node}: Unable to authenticate to {node} (HTTP error: 401), try running 'pcs host auth {node}'"
        ),
        Unsupported { node: String } =
            NodeCommunicationErrorUnsupportedCommand("{node}: Unsupported command (HTTP error: 404), try upgrading pcsd"),
        Unsuccessful { node: String, reason: String } = NodeCommunicationCommandUnsuccessful("{node}: {reason}"),
        InvalidResponse { node: String } = InvalidResponseFormat("{node}: Invalid format of response"),
        NoResponse { node: String } = NodeCommunicationError("{node} did not respond"),
    }
}

impl crate::report::Kind for ReplyError {
    fn code(&self) -> crate::Code {
        use crate::Code;
        match self {
            ReplyError::Unreachable { .. } => Code::NodeCommunicationErrorUnableToConnect,
            ReplyError::Unauthorized(_) => Code::NodeCommunicationErrorNotAuthorized,
            ReplyError::Denied(_) => Code::NodeCommunicationErrorPermissionDenied,
            ReplyError::Status { .. } => Code::NodeCommunicationError,
            ReplyError::InvalidResponse { .. } => Code::InvalidResponseFormat,
        }
    }

    fn payload(&self) -> crate::report::Payload {
        let (node, reason) = match self {
            ReplyError::Unreachable { node, cause, .. } => (node, cause.clone()),
            ReplyError::Unauthorized(node) => (node, "HTTP error: 401".into()),
            ReplyError::Denied(node) => (node, "HTTP error: 403".into()),
            ReplyError::Status { node, status, .. } => (node, format!("HTTP error: {status}")),
            ReplyError::InvalidResponse { node, excerpt, .. } => (node, excerpt.clone()),
        };
        [("node".into(), node.as_str().into()), ("reason".into(), reason.into())].into_iter().collect()
    }
}

impl ReplyError {
    /// The error as most operations report it: it starts with the node, and gives the node's own reason if there is one.
    pub fn report(&self) -> Report {
        Report::new(match self.clone() {
            ReplyError::Unreachable { node, transport: Transport::Pcsd, cause } => {
                RequestReport::Unreachable { node, reason: cause }
            }
            ReplyError::Unreachable { node, transport: Transport::Ssh, cause } => {
                RequestReport::UnreachableOverSsh { node, reason: cause }
            }
            ReplyError::Unauthorized(node) => RequestReport::Unauthorized { node },
            ReplyError::Status { node, status: 404, .. } => RequestReport::Unsupported { node },
            ReplyError::Status { node, body, .. } if !body.trim().is_empty() => {
                RequestReport::Unsuccessful { node, reason: body.trim().into() }
            }
            other => return Report::new(other),
        })
    }

    pub fn warning(&self) -> Report {
        Report { severity: crate::Severity::Warning, ..self.report() }
    }

    pub fn skippable(&self) -> Report {
        Report { forceable: true, flag: crate::ForceFlag::SkipOffline, ..self.report() }
    }
}

reports! {
    pub enum RemoteReport {
        KnownHostsFile { reason: String } = FileIoError("{reason}"),
        KnownHostsMissing { reason: String } = FileIoError("Unable to read the known-hosts file: {reason}"),
        NoRuntime { reason: String } = Other("unable to start communication with nodes: {reason}"),
        HostNotKnown { host_list: Vec<String> } = HostNotFound("Host {} is not known to pcs", quoted_list(host_list)),
        HostNotAuthenticated { host_list: Vec<String> } = HostNotFound(
            "Host {} is not known to pcs, try to authenticate the host using 'pcs host auth {}' command",
            quoted_list(host_list), host_list.join(" ")
        ),
        NoNodeAvailable = UnableToPerformOperationOnAnyNode(
            "Cannot continue, because the operation did not succeed on any node"
        ),
        NotForFiles { forbidden_options: [&'static str; 1] } =
            LiveEnvironmentRequired("Specified option {} is not supported in this command", quoted_list(forbidden_options)),
        Waiting { pending: Vec<String>, total: usize, elapsed_s: u64 } =
            Other("{elapsed_s} s: {} of {total} have not responded yet: {}", pending.len(), pending.join(", ")),
        Incomplete { step: Step, succeeded: Vec<String>, failed: Vec<String>, remedy: Remedy } = Other(
            "{step} {} {}: {remedy}",
            if succeeded.is_empty() { "no node; it failed on".into() } else { succeeded.join(", ") + ", but not on" }, failed.join(", ")
        ),
    }
}

impl From<pcsd_client::known_hosts::Error> for Error {
    fn from(error: pcsd_client::known_hosts::Error) -> Error {
        Error::failed(RemoteReport::KnownHostsFile { reason: error.to_string() })
    }
}

impl From<pcsd_client::shared::Error> for Error {
    fn from(error: pcsd_client::shared::Error) -> Error {
        Error::failed(RemoteReport::KnownHostsFile { reason: error.to_string() })
    }
}

phrases! {
    /// A step that changes several hosts. The phrase is followed by the hosts on which it succeeded.
    pub enum Step {
        DestroyCluster = "The previous cluster configuration was removed on",
        EnableCluster = "The cluster is enabled on",
        StartCluster = "The cluster was started on",
        SendKnownHosts = "The cluster's hosts are known on",
        SendFiles = "The new files were stored on",
        RemoveFiles = "The old files were removed on",
        RemoveNodeFromCib = "The node was removed on",
        SendPcsdCertificate = "The new certificate was stored on",
        SendCorosyncConf = "The new corosync.conf was stored on",
        SyncCorosyncConf = "This node's corosync.conf was stored on",
        SendQnetdCertificate = "The qnetd CA certificate was stored on",
        SendQdeviceCertificate = "The cluster's qdevice certificate was stored on",
        RemoveQdeviceCertificates = "The certificates were removed on",
        EnableQdevice = "corosync-qdevice is enabled on",
        DisableQdevice = "corosync-qdevice is disabled on",
        StartNewQdevice = "The quorum device is configured, and its client was started on",
        StopQdevice = "corosync-qdevice is stopped on",
        StopQdeviceForRestart = "corosync-qdevice was stopped on",
        RestartQdevice = "corosync-qdevice was started on",
        SendSbdConfig = "The SBD configuration was stored on",
        EnableSbd = "sbd was enabled on",
        DisableSbd = "sbd was disabled on",
        SendBoothConfig = "The booth configuration was stored on",
        ManageService = "This step succeeded on",
    }
}

phrases! {
    /// What an incomplete step means, and how to complete it.
    pub enum Remedy {
        Repeat = "fix the problem, then run this command again",
        /// The earlier steps have made the hosts look like members of a cluster.
        RepeatWithForce = "fix the problem, then run this command again with --force",
        EnableAll = "fix the problem, then run 'pcs cluster enable --all'",
        StartAll = "fix the problem, then run 'pcs cluster start --all'",
        ClearNode = "fix the problem, then run 'pcs cluster node clear NODE'",
        Sync = "fix the problem, then run 'pcs cluster sync' on a node that has the file",
        RepeatSync = "fix the problem, then run 'pcs cluster sync' again",
        NodeNotAdded = "the node has not been added to corosync.conf yet. Fix the problem, then run this command again",
        QdeviceNotAdded =
            "corosync.conf was not changed, so the cluster continues without the device. Fix the \
             problem, then run this command again",
        QdeviceNotUpdated = "the old device is still in corosync.conf. Fix the problem, then run this command again",
        QdeviceNotRemoved = "the device is still in corosync.conf. Fix the problem, then run this command again",
        StartQdevice = "the other nodes lack its vote. On those nodes, run: systemctl start corosync-qdevice",
        RestartQdevice = "the new options apply only where it was restarted. On the other nodes, run: systemctl restart \
            corosync-qdevice",
        SbdIncomplete = "SBD works only if all nodes have it. Fix the problem, then run this command again",
    }
}
