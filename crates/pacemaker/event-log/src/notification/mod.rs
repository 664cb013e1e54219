//! Who is notified of incidents, and which messages are due.
//!
//! Each attempt is recorded in the table of incidents, so any node can continue where another stopped.

mod options;
mod outbox;
mod status;

use std::net::{Ipv4Addr, SocketAddr};

use cib_model::nvset::{self, SetKind};
pub use options::Options;
pub use outbox::{Due, Outbox, Turn};
use serde::{Deserialize, Serialize};
pub use status::Status;
use xml::{Document, Element};

use crate::incident::Severity;

/// An alert that selects this node attribute is a notification target. The attribute is never set, so upstream and earlier
/// releases never run the alert's agent.
pub const MARKER: &str = "relevo-incident";
/// The private node attribute whose value is a [`Test`].
pub const TEST_ATTRIBUTE: &str = "relevo-notify-test";
/// Stands for a [`host`] that cannot be told from a password.
const HIDDEN_HOST: &str = "a hidden host, because the URL is ambiguous";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    /// The id of its alert.
    pub id: String,
    pub channel: Channel,
    pub options: Options,

    pub is_enabled: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", tag = "kind")]
pub enum Channel {
    /// `server` is `smtp[s]://[USER:PASSWORD@]HOST[:PORT]`. Without it, the node's `sendmail` is used.
    Mail {
        to: String,
        from: Option<String>,
        server: Option<String>,
    },
    /// Receives the incident as JSON.
    Webhook {
        url: String,
    },
    /// Receives text, as Slack and compatible chats accept it.
    Chat {
        url: String,
    },
    Script {
        path: String,
    },
}

impl Channel {
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Channel::Mail { .. } => "mail",
            Channel::Webhook { .. } => "webhook",
            Channel::Chat { .. } => "chat",
            Channel::Script { .. } => "script",
        }
    }

    /// Where messages go, without secrets. Of a URL, only the host is shown.
    #[must_use]
    pub fn destination(&self) -> String {
        let shown = |url| Some(host(url)).filter(|it| !it.is_empty()).unwrap_or(HIDDEN_HOST);
        match self {
            Channel::Mail { to, server: Some(server), .. } => format!("{to} via {}", shown(server)),
            Channel::Mail { to, .. } => to.clone(),
            Channel::Webhook { url } | Channel::Chat { url } => shown(url).to_string(),
            Channel::Script { path } => path.clone(),
        }
    }

    /// The instance attributes of its alert. The name `secret_url` makes every output treat the URL as a password.
    #[must_use]
    pub fn parameters(&self) -> Vec<(&'static str, &str)> {
        let mut pairs = vec![("kind", self.kind())];
        match self {
            Channel::Mail { to, from, server } => {
                pairs.push(("to", to));
                pairs.extend(from.as_deref().map(|from| ("from", from)));
                pairs.extend(server.as_deref().map(|server| ("secret_url", server)));
            }
            Channel::Webhook { url } | Channel::Chat { url } => pairs.push(("secret_url", url)),
            Channel::Script { path } => pairs.push(("script", path)),
        }
        pairs
    }
}

/// The host and port of a URL. Empty if they may be part of a password that is not percent-encoded.
#[must_use]
pub fn host(url: &str) -> &str {
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    let host = authority.rsplit('@').next().unwrap_or_default();
    // An empty port is the default one, unless a password follows the colon.
    let host = host.strip_suffix(':').filter(|_| !path.contains('@')).unwrap_or(host);

    let has_bad_port =
        !host.ends_with(']') && host.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_err());
    // The value of a query parameter is often a mail address.
    let before_values =
        path.split_once('=').filter(|(head, _)| head.contains('?')).map_or(path, |(head, _)| head);
    let is_ambiguous = if scheme.starts_with("smtp") {
        path.contains('@')
    } else {
        authority.contains('@') && before_values.contains('@')
    };
    let is_address = host.parse::<Ipv4Addr>().is_ok() || host.parse::<SocketAddr>().is_ok();
    if has_bad_port || (is_ambiguous && !is_address) { "" } else { host }
}

impl Target {
    #[must_use]
    pub fn all(cib: &Document) -> Vec<Target> {
        let alerts = cib.root_element().path(&["configuration", "alerts"]);
        alerts.into_iter().flat_map(Element::children).filter_map(Target::read).collect()
    }

    /// The least severity for which the target gets an alert.
    #[must_use]
    pub fn least_severity(&self) -> Severity {
        if self.options.is_critical_only { Severity::Critical } else { Severity::Warning }
    }

    /// A missing parameter is read as empty, so that the delivery fails and says so.
    fn read(alert: Element<'_>) -> Option<Target> {
        alert
            .path(&["select", "select_attributes"])?
            .children()
            .find(|it| it.attr("name") == Some(MARKER))?;
        let optional = |name: &str| nvset::value(alert, SetKind::Instance, name).map(str::to_string);
        let text = |name| optional(name).unwrap_or_default();
        let channel = match text("kind").as_str() {
            "mail" => {
                Channel::Mail { to: text("to"), from: optional("from"), server: optional("secret_url") }
            }
            "webhook" => Channel::Webhook { url: text("secret_url") },
            "chat" => Channel::Chat { url: text("secret_url") },
            "script" => Channel::Script { path: text("script") },
            _ => return None,
        };
        Some(Target {
            id: alert.attr("id")?.to_string(),
            channel,
            options: Options::read(optional),

            is_enabled: nvset::value(alert, SetKind::Meta, "enabled").is_none_or(base::is_true),
        })
    }
}

/// An attempt to deliver a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    pub incident: String,
    pub target: String,
    /// Whether the message said that the incident is open.
    #[serde(rename = "open")]
    pub is_open: bool,
    pub failure: Option<String>,
    /// The further incidents in the message.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub merged: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub severity: Option<Severity>,
    /// The pause that the server has asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_after_s: Option<u32>,
}

/// The exchange in which a command has a node's daemon send a test message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Test {
    /// Tells this test from others.
    pub id: String,
    pub target: String,
    pub stage: TestStage,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TestStage {
    Requested,
    Sending,
    Sent,
    Failed(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_destination_is_never_empty_and_shows_no_part_of_a_login() {
        let of = |url: &str| Channel::Webhook { url: url.into() }.destination();
        assert_eq!(of("http://example.com:/e"), "example.com");
        assert_eq!(of("http://u:w@127.0.0.1/@ops"), "127.0.0.1");
        assert_eq!(of("http://u:w@example.com/@ops"), HIDDEN_HOST);
        assert_eq!(of("http://u:p@ss/@example.com"), HIDDEN_HOST);
        assert_eq!(of("http://u:/word@example.com"), HIDDEN_HOST);
    }
}
