//! The messages between the daemon and a worker.

use admin::{Code, Force, ForceFlag, Severity};
use operations::{Operation, Preview};
use privileges::Privilege;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use web::{Language, Progress};

/// The option that makes `pcsd` a worker.
pub const OPTION: &str = "worker";
/// The variable with the groups of the worker's user, one to a line. `CIB_user_groups` cannot hold a name with a space.
pub const GROUPS_VARIABLE: &str = "RELEVO_WORKER_GROUPS";
/// The fields of reports that quote an agent or a check.
const QUOTATIONS: [&str; 2] = ["result", "problem"];

#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    /// A named call of the API.
    Call(api::Call),
    Run(Operation, Force),
    /// Returns a list of [`web::Effect`].
    Preview(Preview, Force, Language),
    /// Returns the [`web::panel::FencingOffer`] of `relevo protect`.
    PlanProtection(procedures::protect::Request, Language),
    /// Returns the [`web::Plan`] of `relevo vip add`, and its effects if they can be predicted.
    PlanVirtualIp(Box<vip::Request>, Force, Language),
    /// Returns the body of `/manage/state.json`.
    ClusterState,
    /// Returns a [`NodeStatus`].
    NodeStatus {
        with_operations: bool,
    },
    /// Returns the body of `/remote/pacemaker_node_status`.
    PacemakerNodeStatus,
    /// Returns the text of `/metrics`.
    Metrics,
    /// Returns the HTML of the view, or why it is missing.
    LogPage(LogPage),
}

impl Request {
    /// The worker checks these itself, whichever entrance the request came through.
    pub fn privileges(&self) -> Vec<Privilege> {
        vec![match self {
            Request::Run(operation, _) => return operation.privileges(),
            // The API knows the privileges of its calls.
            Request::Call(_) => Privilege::Forward,
            Request::PlanProtection(..) | Request::PlanVirtualIp(..) => Privilege::ChangeMembership,
            Request::Metrics => Privilege::ReadMetrics,
            // A preview changes only a copy of the CIB.
            Request::Preview(..)
            | Request::ClusterState
            | Request::LogPage(_)
            | Request::NodeStatus { .. }
            | Request::PacemakerNodeStatus => Privilege::View,
        }]
    }
}

/// A view that needs the whole event log.
#[derive(Debug, Serialize, Deserialize)]
pub struct LogPage {
    pub address: String,
    pub rights: web::Rights,
    pub language: Language,
    pub port: u16,
}

/// The part of `/remote/status` that comes from the cluster.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct NodeStatus {
    /// The top-level fields.
    pub cluster: serde_json::Map<String, Value>,
    pub id: String,
    pub is_standby: bool,
    pub has_quorum: bool,
    pub sbd_config: Value,
}

/// One line of a worker's output.
#[derive(Debug, Serialize, Deserialize)]
pub enum Line {
    Report(Message),
    Succeeded(Value),
    /// The reports give the reasons.
    Failed,
}

/// A report of an operation.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Message {
    pub severity: Severity,
    pub code: Code,
    pub text: String,
    /// What the web UI says instead, if the text names an option that a form lacks.
    pub form_text: Option<String>,
    /// The translation of what the web UI says, if it has one.
    pub spanish: Option<String>,
    /// The flag that would override this error.
    pub flag: Option<ForceFlag>,
    /// The nodes whose state this report changes.
    pub progress: Vec<(String, Progress)>,
    /// The report in the form of the API.
    pub json: Value,
}

impl Message {
    pub fn is_error(&self) -> bool {
        self.severity == Severity::Error
    }

    /// The text for the web UI.
    pub fn text_in(&self, language: Language) -> &str {
        let translation = self.spanish.as_ref().filter(|_| language == Language::Spanish);
        translation.or(self.form_text.as_ref()).unwrap_or(&self.text)
    }

    /// What is compared between two previews. A quotation is left out, because it may contain a time or a counter.
    pub fn gist(&self) -> String {
        let mut payload = self.json["message"]["payload"].as_object().cloned().unwrap_or_default();
        if !QUOTATIONS.iter().any(|name| payload.contains_key(*name)) {
            return self.line();
        }

        payload.retain(|name, _| !QUOTATIONS.contains(&name.as_str()));
        format!("{:?} {:?} {}", self.severity, self.code, Value::Object(payload))
    }

    /// The text and the option that overrides it. pcs-web-ui offers to force a request when it finds `--force`.
    pub fn text_with_option(&self) -> String {
        match self.flag {
            None => self.text.clone(),
            Some(ForceFlag::SkipOffline) => format!("{}, use --skip-offline to override", self.text),
            Some(ForceFlag::Force | ForceFlag::Confirm) => format!("{}, use --force to override", self.text),
        }
    }

    /// The report as pcs prints it.
    pub fn line(&self) -> String {
        let prefix = match self.severity {
            Severity::Error => "Error: ",
            Severity::Warning => "Warning: ",
            Severity::Deprecation => "Deprecation Warning: ",
            Severity::Info | Severity::Hint => "",
        };
        format!("{prefix}{}", self.text_with_option())
    }
}
