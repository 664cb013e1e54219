//! A notification, and its form for each channel.

use event_log::Entry;
use event_log::incident::Incident;
use serde_json::{Value, json};
use xml::Document;

/// These limits keep a message within what a pipe holds and what chats and mail servers accept.
const TEXT_BYTES_MAX: usize = 12_000;
const CHAT_BYTES_MAX: usize = 3_000;
const SUBJECT_BYTES_MAX: usize = 250;
const MAIL_LINE_BYTES_MAX: usize = 990;
const ITEMS_MAX: usize = 50;
const FAILURES_MAX: usize = 5;

#[derive(Debug, Clone)]
pub struct Sender {
    cluster: String,
    pub(super) host: String,
}

impl Sender {
    /// This node of the cluster with this CIB.
    pub fn of(cib: &Document) -> Sender {
        let cluster = cib_model::properties::configured(cib, "cluster-name").unwrap_or("cluster");
        Sender { cluster: cluster.into(), host: snapshot::live::host_name() }
    }
}

#[derive(Debug)]
pub struct Message {
    pub(super) sender: Sender,
    /// `test`, or the state of the incident.
    pub(super) status: String,
    /// The beginning of the subject. It has no text from agents.
    title: String,
    summary: String,
    pub(super) text: String,
    incident: Value,
}

fn shortened(text: &str, bytes_max: usize) -> String {
    if text.len() <= bytes_max {
        text.into()
    } else {
        format!("{}...", &text[..text.floor_char_boundary(bytes_max)])
    }
}

impl Message {
    pub fn test(sender: &Sender) -> Message {
        let Sender { cluster, host } = sender;
        Message {
            sender: sender.clone(),
            status: "test".into(),
            title: format!("[{cluster}] Test"),
            summary: format!("notifications from {host} work"),
            text: format!("This is a test from {host}. Incidents of cluster {cluster} will be sent here.\n"),
            incident: Value::Null,
        }
    }

    /// `entries` are those from which the incident was derived.
    pub fn of(sender: &Sender, incident: &Incident, entries: &[Entry], now_ms: i64) -> Message {
        let report =
            shortened(&incident.report(entries, now_ms, &snapshot::incidents::zoned_time), TEXT_BYTES_MAX);
        let mut data = json!(incident);
        for (name, most) in [
            ("outages", ITEMS_MAX),
            ("decisions", ITEMS_MAX),
            ("waits", ITEMS_MAX),
            ("failures", FAILURES_MAX),
        ] {
            if let Some(list) = data[name].as_array_mut() {
                list.truncate(most);
            }
        }
        Message {
            sender: sender.clone(),
            status: incident.state.to_string(),
            title: format!("[{}] Incident {} {}", sender.cluster, incident.id, incident.state),
            summary: incident.headline(now_ms),
            text: format!(
                "{report}\nSent by {}. For the current state: relevo incidents {}\n",
                sender.host, incident.id
            ),
            incident: data,
        }
    }

    pub(super) fn subject(&self) -> String {
        shortened(&format!("{}: {}", self.title, self.summary), SUBJECT_BYTES_MAX)
    }

    pub(super) fn json(&self) -> String {
        let all = json!({
            "schema": snapshot::SCHEMA, "cluster": self.sender.cluster, "sender": self.sender.host, "status": self.status,
            "subject": self.subject(), "text": self.text, "incident": self.incident,
        });
        format!("{all}\n")
    }

    /// The report is a code block, so that nothing in it is taken for a link or a mention.
    pub(super) fn chat(&self) -> String {
        let text =
            format!("{}\n```\n{}\n```", self.title, shortened(&self.text, CHAT_BYTES_MAX).replace('`', "'"));
        json!({"text": text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")}).to_string()
    }

    pub(super) fn mail(&self, from: &str, to: &str) -> String {
        let subject = self.subject().replace(|c: char| !c.is_ascii_graphic() && c != ' ', "?");
        let date = sys::clock::local_now().strftime("%a, %d %b %Y %H:%M:%S %z").to_string();
        let mut mail = format!(
            "From: {from}\nTo: {to}\nSubject: {subject}\nDate: {date}\nMessage-ID: <{}@{}>\nAuto-Submitted: auto-generated\n\
             MIME-Version: 1.0\nContent-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: 8bit\n\n",
            sys::clock::realtime_ns(),
            self.sender.host
        );
        mail.extend(self.text.lines().map(|line| shortened(line, MAIL_LINE_BYTES_MAX) + "\n"));
        mail
    }
}
