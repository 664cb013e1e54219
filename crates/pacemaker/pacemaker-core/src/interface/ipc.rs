//! The messages of local IPC clients.

use serde::{Deserialize, Serialize};
use xml::Document;

use super::encoding::{group_names, maybe};

/// The IPC service that a client is connected to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Service {
    CibReadOnly,
    CibReadWrite,
    CibShared,
    Controller,
    Attributes,
    Fencer,
    Manager,
    Executor,
}

/// A client request.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Request {
    pub service: Service,
    pub conn: u64,
    pub id: i32,
    pub wants_response: bool,
    /// `None` when the text is not XML.
    #[serde(with = "maybe")]
    pub message: Option<Document>,
    /// Groups of the user that [`Pacemaker::asks_groups_for`](crate::Pacemaker::asks_groups_for) names.
    #[serde(default, with = "group_names")]
    pub groups: Option<Vec<String>>,
}

/// A message to a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    pub service: Service,
    pub conn: u64,
    /// The request being answered; `None` for an event.
    pub request: Option<i32>,
    pub text: String,
}
