//! The errors of the levels, as one variant of [`crate::Error`].

macro_rules! level_errors {
    ($($variant:ident($error:ty)),* $(,)?) => {
        #[derive(Debug, thiserror::Error)]
        pub enum LevelError {
            $(#[error(transparent)] $variant($error),)*
        }

        $(impl From<$error> for crate::Error {
            fn from(error: $error) -> crate::Error {
                crate::Error::Level(LevelError::$variant(error))
            }
        })*
    };
}

level_errors! {
    Agent(super::ra::AgentError),
    Cluster(super::cluster::ClusterError),
    Corosync(super::corosync::CorosyncError),
    History(super::history::HistoryError),
    Maintenance(super::maintenance::MaintenanceError),
    Node(super::node::NodeError),
    Peer(crate::peers::PeerError),
    Report(super::report::ReportError),
    Resource(super::resource::ResourceError),
    Sbd(super::sbd::SbdError),
    Shadow(super::cib::ShadowError),
    Status(super::cibstatus::StatusError),
}
