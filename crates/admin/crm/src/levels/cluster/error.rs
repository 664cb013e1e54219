//! The errors of the `cluster` level.

use std::net::IpAddr;

#[derive(Debug, thiserror::Error)]
pub enum ClusterError {
    #[error("the cluster services are running on this node; stop them first with 'crm cluster stop'")]
    AlreadyRunning,
    #[error("standard input is not a terminal; use -y to run without questions")]
    NoTerminal,
    #[error("the stage '{0}' is not supported; 'crm cluster help {1}' lists the stages")]
    UnknownStage(String, &'static str),
    #[error("option --{0} is not supported; create the file system first, and add it with 'crm configure'")]
    StorageOption(&'static str),
    #[error(
        "this node has no corosync.conf; run 'crm cluster init corosync' first, or 'crm cluster init' without a stage"
    )]
    NoConfiguration,
    #[error("the cluster is called {0}; start it without --name, and use 'crm cluster rename'")]
    OtherName(String),
    #[error("option --{0} is required")]
    MissingOption(&'static str),
    #[error("'{0}' is neither a network interface with an address nor an address of this node")]
    NoInterface(String),
    #[error("this node has no usable network address; name an interface with -i")]
    NoAddress,
    #[error(
        "this node has no address in the network of {0}, which the cluster uses; name one interface for each link with -i"
    )]
    NoAddressForLink(String),
    #[error("'{0}' is not an IP address")]
    BadAddress(String),
    #[error("the address {0} is already in use")]
    AddressInUse(IpAddr),
    #[error("no interface of this node is in the network of {0}")]
    ForeignAddress(IpAddr),
    #[error("{0} is this node; name a node of the existing cluster")]
    JoinSelf(String),
    #[error("{0} is not in a cluster; run 'crm cluster init' there first")]
    PeerWithoutCluster(String),
    #[error("the cluster is not running on {0}; start it there with 'crm cluster start'")]
    PeerNotRunning(String),
    #[error("the quorum server {0} must not be a node of the cluster")]
    QnetdIsMember(String),
    #[error("the package corosync-qdevice is not installed on {0}")]
    QdeviceMissing(String),
    #[error("removing this node itself requires --force")]
    RemoveSelf,
    #[error(
        "{0} requires a restart of the whole cluster, which stops the running resources; use crm --force to allow that"
    )]
    RestartNeeded(&'static str),
    #[error(
        "DLM is running on {0} while the cluster is in maintenance mode, so stopping the services would get the node fenced"
    )]
    DlmInMaintenance(String),
    #[error("Timed out waiting for cluster")]
    StartupTimeout,
    #[error("the cluster already has this name")]
    SameName,
    #[error(
        "'{0}' cannot be checked; 'crm cluster health' checks the nodes, and 'crm cluster health sbd' checks SBD"
    )]
    UnknownCheck(String),
}
