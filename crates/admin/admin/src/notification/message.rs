//! A notification, and its form for each channel.

use event_log::Entry;
use event_log::incident::{Incident, Severity, State};
use event_log::notification::{Due, Options};
use serde_json::{Value, json};
use snapshot::incidents::zoned_time;
use wording::Account;
use wording::alert::{self, shortened};
use xml::Document;

use super::template;

/// These limits keep a message within what a pipe holds and what chats and mail servers accept.
const TEXT_BYTES_MAX: usize = 12_000;
const CHAT_BYTES_MAX: usize = 2_000;
const TEMPLATE_BYTES_MAX: usize = 20_000;
const BODY_BYTES_MAX: usize = 60_000;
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

#[derive(Debug, Clone)]
pub struct Message {
    pub(super) sender: Sender,
    /// `test`, or the id of the first incident.
    id: String,
    /// `test`, `open` or `resolved`.
    pub(super) status: String,
    pub(super) severity: Severity,
    pub(super) subject: String,
    pub(super) text: String,
    incident: Value,
    /// The other incidents, in brief.
    merged: Vec<Value>,
}

impl Message {
    pub fn test(sender: &Sender) -> Message {
        let Sender { cluster, host } = sender;
        Message {
            sender: sender.clone(),
            id: "test".into(),
            status: "test".into(),
            severity: Severity::Info,
            subject: format!("[{cluster}] Test: notifications from {host} work"),
            text: format!("This is a test from {host}. Incidents of cluster {cluster} will be sent here.\n"),
            incident: Value::Null,
            merged: Vec::new(),
        }
    }

    /// With the `entries` of the event log, it has the whole report. Otherwise it has a few lines.
    pub fn of(sender: &Sender, due: &Due, entries: Option<&[Entry]>, now_ms: i64) -> Message {
        let mut incident = due.row.incident.clone();
        let is_open = due.severity > Severity::Info;
        let status = if is_open { State::Open } else { State::Resolved };

        if let Some(entries) = entries {
            event_log::incident::locate(std::slice::from_mut(&mut incident), entries);
        }
        let report = entries.map(|it| Account(&incident).report(it, now_ms, &zoned_time));
        let text = alert::text(due, report, now_ms, &zoned_time);
        let footer = format!("Sent by {}. Details: relevo incidents {}\n", sender.host, incident.id);

        let merged = |it: &Incident| json!({"id": it.id, "state": it.state, "trigger": it.trigger, "summary": Account(it).headline(now_ms)});
        let mut message = Message {
            sender: sender.clone(),
            id: incident.id.clone(),
            status: status.to_string(),
            severity: due.severity,
            subject: alert::subject(due, &sender.cluster, now_ms),
            text: shortened(&text, TEXT_BYTES_MAX) + &footer,
            incident: json!(Account(&incident)),
            merged: due.incidents().skip(1).map(merged).collect(),
        };
        message.limit_lists(ITEMS_MAX);
        message
    }

    fn limit_lists(&mut self, most: usize) {
        self.merged.truncate(most);
        for (name, value) in self.incident.as_object_mut().into_iter().flatten() {
            if let Some(list) = value.as_array_mut() {
                list.truncate(if name == "failures" { most.min(FAILURES_MAX) } else { most });
            }
        }
    }

    /// Shortens the text and the lists until the rendered message fits. At last, the incident is reduced to its id and state.
    fn fitted(&self, bytes_max: usize, render: impl Fn(&Message) -> String) -> String {
        const STEPS: usize = 50;
        let mut message = self.clone();
        for step in (0..=STEPS).rev() {
            message.text = shortened(&self.text, self.text.len() * step / STEPS);
            message.limit_lists(ITEMS_MAX * step / STEPS);
            let body = render(&message);
            if body.len() <= bytes_max {
                return body;
            }
        }

        if let Some(fields) = message.incident.as_object_mut() {
            fields.retain(|name, _| name == "id" || name == "state");
        }
        render(&message)
    }

    /// The template must have been checked.
    pub(super) fn webhook(&self, options: &Options) -> String {
        let Some(template) = &options.template else {
            return self.fitted(options.max_bytes.unwrap_or(BODY_BYTES_MAX), Message::json);
        };

        let action =
            if self.severity == Severity::Info && !self.incident.is_null() { "resolve" } else { "trigger" };
        self.fitted(options.max_bytes.unwrap_or(TEMPLATE_BYTES_MAX), |it| {
            let Sender { cluster, host } = &it.sender;
            let values =
                [&it.subject, &it.text, &it.status, it.severity.name(), action, &it.id, cluster, host];
            template::fill(template, &values).unwrap_or_default().to_string()
        })
    }

    fn json(&self) -> String {
        let all = json!({
            "schema": snapshot::SCHEMA, "cluster": self.sender.cluster, "sender": self.sender.host,
            "status": self.status, "severity": self.severity, "subject": self.subject, "text": self.text,
            "incident": self.incident, "merged": self.merged,
        });
        format!("{all}\n")
    }

    /// The subject and the report are formatted as code, so that nothing in them is taken for a link or a mention.
    pub(super) fn chat(&self, options: &Options) -> String {
        self.fitted(options.max_bytes.unwrap_or(CHAT_BYTES_MAX), |it| {
            let text = format!("`{}`\n```\n{}\n```", it.subject.replace('`', "'"), it.text.replace('`', "'"));
            json!({"text": text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")}).to_string()
        })
    }

    /// With the line ends of SMTP.
    pub(super) fn mail(&self, from: &str, to: &str, options: &Options) -> String {
        let subject = self.subject.replace(|c: char| !c.is_ascii_graphic() && c != ' ', "?");
        let date = sys::clock::local_now().strftime("%a, %d %b %Y %H:%M:%S %z").to_string();
        let head = format!(
            "From: {from}\nTo: {to}\nSubject: {subject}\nDate: {date}\nMessage-ID: <{}@{}>\nAuto-Submitted: auto-generated\n\
             MIME-Version: 1.0\nContent-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: 8bit\n\n",
            sys::clock::realtime_ns(),
            self.sender.host
        );
        self.fitted(options.max_bytes.unwrap_or(BODY_BYTES_MAX), |it| {
            head.lines()
                .chain(it.text.lines())
                .map(|line| shortened(line, MAIL_LINE_BYTES_MAX) + "\r\n")
                .collect()
        })
    }
}
