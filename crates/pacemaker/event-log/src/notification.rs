//! Who is notified of incidents, and which messages are due.
//!
//! Each attempt is recorded in the event log of all nodes, so a new DC continues where the previous one stopped.

use cib_model::nvset::{self, SetKind};
use serde::{Deserialize, Serialize};
use xml::{Document, Element};

use crate::incident::Incident;
use crate::{Entry, Event};

/// An alert that selects this node attribute is a notification target. The attribute is never set, so upstream and earlier
/// releases never run the alert's agent.
pub const MARKER: &str = "relevo-incident";
/// The parameter with [`Target::since_s`].
pub const SINCE: &str = "since";

/// How long an incident may develop before its first message, and how long it must be over before its last one.
const DELAY_MS: i64 = 3_000;
/// The pauses after failed attempts. A message is dropped when they are used up.
const RETRY_MS: [i64; 5] = [5_000, 30_000, 120_000, 300_000, 900_000];
/// An incident that has ended longer ago is not reported any more.
const AGE_MAX_MS: i64 = 3_600_000;
/// The most messages about one incident that keeps reopening.
const MESSAGES_MAX: usize = 6;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    /// The id of its alert.
    pub id: String,
    pub channel: Channel,
    /// When it was added, as Unix time. Earlier incidents are not sent to it.
    pub since_s: i64,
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
        match self {
            Channel::Mail { to, server: Some(server), .. } => format!("{to} via {}", host(server)),
            Channel::Mail { to, .. } => to.clone(),
            Channel::Webhook { url } | Channel::Chat { url } => host(url).to_string(),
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

/// The host and port of a URL.
#[must_use]
pub fn host(url: &str) -> &str {
    let rest = url.split_once("://").map_or("", |(_, rest)| rest);
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    authority.rsplit('@').next().unwrap_or_default()
}

impl Target {
    #[must_use]
    pub fn all(cib: &Document) -> Vec<Target> {
        let alerts = cib.root_element().path(&["configuration", "alerts"]);
        alerts.into_iter().flat_map(Element::children).filter_map(Target::read).collect()
    }

    /// A missing parameter is read as empty, so that the delivery fails and says so.
    fn read(alert: Element<'_>) -> Option<Target> {
        alert
            .path(&["select", "select_attributes"])?
            .children()
            .find(|it| it.attr("name") == Some(MARKER))?;
        let optional = |name| nvset::value(alert, SetKind::Instance, name).map(str::to_string);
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
            since_s: text(SINCE).parse().unwrap_or(0),
            is_enabled: nvset::value(alert, SetKind::Meta, "enabled").is_none_or(base::is_true),
        })
    }

    /// When the present state of an incident is to be sent to this target; `None` if it is not.
    #[must_use]
    pub fn due_ms(&self, incident: &Incident, entries: &[Entry], now_ms: i64) -> Option<i64> {
        let is_open = incident.is_open();
        let is_stale = !is_open && now_ms.saturating_sub(incident.updated_ms) > AGE_MAX_MS;
        if !self.is_enabled || is_stale || incident.began_ms / 1_000 < self.since_s {
            return None;
        }
        let (mut delivered, mut failed_ms, mut was_attempted, mut has_restarted) =
            (Vec::new(), Vec::new(), false, false);
        for entry in entries {
            match &entry.event {
                Event::Notified(attempt) if attempt.incident == incident.id && attempt.target == self.id => {
                    was_attempted = true;
                    if attempt.failure.is_none() {
                        delivered.push(attempt.is_open);
                        failed_ms.clear();
                    } else if attempt.is_open == is_open {
                        failed_ms.push(entry.at_ms);
                    }
                }
                Event::Started { .. } => has_restarted |= entry.at_ms > incident.updated_ms,
                _ => {}
            }
        }
        // It ended before this node started, and another node may have reported it unseen.
        let is_inherited = has_restarted && !is_open && !was_attempted;
        if is_inherited || delivered.last() == Some(&is_open) || (is_open && delivered.len() >= MESSAGES_MAX)
        {
            return None;
        }
        Some(match failed_ms.last() {
            Some(last_ms) => last_ms.saturating_add(*RETRY_MS.get(failed_ms.len() - 1)?),
            None if is_open => incident.began_ms.saturating_add(DELAY_MS),
            None => incident.updated_ms.saturating_add(DELAY_MS),
        })
    }

    /// The latest attempt to send something to this target, with its time.
    #[must_use]
    pub fn last_attempt<'a>(&self, entries: &'a [Entry]) -> Option<(i64, &'a Attempt)> {
        let own = entries.iter().rev().take_while(|entry| entry.at_ms / 1_000 >= self.since_s);
        own.into_iter().find_map(|entry| match &entry.event {
            Event::Notified(attempt) if attempt.target == self.id => Some((entry.at_ms, attempt)),
            _ => None,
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
}

/// A line that the delivering process writes to the daemon.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Progress {
    Attempted(Attempt),
    /// The next message is due in this many ms.
    Pending(u64),
}
