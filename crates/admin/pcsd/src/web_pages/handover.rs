//! Shows the result of an action after the page's address has moved to another node.
//!
//! Sessions and jobs belong to one node. The response to "Apply" may never reach the browser, so the browser does not know the
//! job. It knows the node of its session, from a cookie. After the next login, the new node asks that one for the user's job,
//! and follows it as one of its own.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use admin::{Report, reports};
use axum::http::HeaderMap;
use pcsd_client::Request;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use web::actions::Command;
use web::{Flash, Form, Job, Language, Panel, View};

use crate::auth::user::User;
use crate::http::answer::Answer;
use crate::http::request::cookie;
use crate::peers::forward::{self, Reply};
use crate::state::AppState;
use crate::web_pages::actions::snapshot;
use crate::web_pages::jobs::{Jobs, QUICK};
use crate::web_pages::live_state::Observed;
use crate::worker::client::{End, Outcome};
use crate::worker::process::message;

/// The call that returns a [`Handover`], or null. It takes `id`, or else `since` for the latest job with an unseen result.
pub const CALL: &str = "relevo_job";
/// The cookie that holds an [`Origin`].
pub const COOKIE: &str = "relevo.node";
/// The user is waiting for the login.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(3);
/// A node that is silent for this long is no longer followed.
const FOLLOW_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause between two questions about a running job.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

reports! {
    enum HandoverReport {
        Lost { node: String } = Other(
            "The result is unknown, because {node}, which ran the action, no longer reports on it. The history shows what the \
             cluster has done"
        ),
    }
}

/// A job as one node describes it to another.
#[derive(Serialize, Deserialize)]
pub struct Handover {
    pub id: String,
    pub action: String,
    pub form: Form,
    /// The URL of the view from which it was started.
    pub back: String,
    pub command: String,
    pub begun_s: i64,
    /// `None` while it is running.
    pub outcome: Option<Outcome>,
}

/// Where and when a session was opened.
pub struct Origin {
    pub node: String,
    pub since_s: i64,
}

impl Origin {
    /// The origin of the browser's last session, unless that has ended with a logout.
    pub fn of(headers: &HeaderMap) -> Option<Origin> {
        let fields = Form::parse(cookie(headers, COOKIE)?);
        Some(Origin { node: fields.optional("node")?, since_s: fields.text("since").parse().ok()? })
    }

    pub fn cookie(&self) -> String {
        let mut fields = form_urlencoded::Serializer::new(String::new());
        fields.append_pair("node", &self.node).append_pair("since", &self.since_s.to_string());
        format!("{COOKIE}={}; Path=/; Secure; HttpOnly; SameSite=Lax", fields.finish())
    }
}

/// What a previous session has left for a new one.
pub enum Remainder {
    Nothing,
    /// The id of a job of this node.
    Job(String),
    Notice(Flash),
}

/// Answers [`CALL`].
pub async fn answer(jobs: Option<&Jobs>, user: &User, form: &HashMap<String, String>) -> Answer {
    let Some(jobs) = jobs else { return Answer::ok(Value::Null.to_string()) };
    let since_s = form.get("since").and_then(|text| text.parse().ok());
    let id = form.get("id").cloned().or_else(|| jobs.latest_unseen(user, since_s?));

    if let Some(id) = &id {
        jobs.wait(id, QUICK).await;
    }
    Answer::ok(json!(id.and_then(|id| jobs.hand_over(user, &id))).to_string())
}

/// A node gives no usable answer, as one of an earlier release does.
struct NoAnswer;

async fn ask(
    shared: &AppState,
    user: &User,
    node: &str,
    field: (&str, &str),
    limit: Duration,
) -> Result<Option<Handover>, NoAnswer> {
    let request = Request::form(format!("remote/{CALL}"), &[field]);
    match forward::ask_node(&shared.directory, node, user, &request, limit).await {
        Reply::Answer(answer) if answer.code == 200 => {
            serde_json::from_str(&answer.text).map_err(|_| NoAnswer)
        }
        _ => Err(NoAnswer),
    }
}

/// Asks the node of the user's previous session for what the user has not seen.
pub async fn collect(
    shared: &Arc<AppState>,
    user: &User,
    shown: &Observed,
    origin: Origin,
    language: Language,
) -> Remainder {
    let Origin { node, since_s } = origin;
    // The name comes from the browser, so only a node of this cluster is asked.
    let is_known = |all: &&snapshot::Snapshot| all.nodes.iter().any(|it| it.name == node);
    let Some(snapshot) = snapshot(shown).filter(is_known) else { return Remainder::Nothing };

    // Every page links to the jobs of this node, but it may have been fenced since.
    let answer = if node == shown.here {
        Ok(None)
    } else {
        ask(shared, user, &node, ("since", &since_s.to_string()), LOGIN_TIMEOUT).await
    };
    let has_answered = match answer {
        Ok(Some(job)) => match adopt(shared, user, &node, job) {
            Some(id) => return Remainder::Job(id),
            None => false,
        },
        Ok(None) => true,
        Err(NoAnswer) => false,
    };
    Flash::of_former_node(language, snapshot, &node, since_s, has_answered)
        .map_or(Remainder::Nothing, Remainder::Notice)
}

/// Registers the job of another node, and follows it to its end. `None` if its action is unknown here, or too many jobs run.
fn adopt(shared: &Arc<AppState>, user: &User, node: &str, handed: Handover) -> Option<String> {
    let Handover { id, action, form, back, command, begun_s, outcome } = handed;
    if shared.jobs.has(&id) {
        return Some(id);
    }

    let panel = Panel::new(web::actions::find(&action)?, form, Vec::new());
    let job = Job::new(id.clone(), panel.action, panel.about(), &command, begun_s, &[], &[]);
    shared.jobs.begin(user, job, &Command::default(), &panel, &View::at(&back).unwrap_or_default())?;

    match outcome {
        Some(outcome) => shared.jobs.end(&id, outcome),
        None => drop(tokio::spawn(follow(shared.clone(), user.clone(), node.into(), id.clone()))),
    }
    Some(id)
}

/// Ends when the job does, which has a time limit on its own node.
async fn follow(shared: Arc<AppState>, user: User, node: String, id: String) {
    let outcome = loop {
        match ask(&shared, &user, &node, ("id", &id), FOLLOW_TIMEOUT).await {
            Ok(Some(Handover { outcome: Some(outcome), .. })) => break outcome,
            Ok(Some(_)) => tokio::time::sleep(POLL_INTERVAL).await,
            Ok(None) | Err(NoAnswer) => {
                let reports = vec![message(&Report::new(HandoverReport::Lost { node }))];
                break Outcome { end: End::Fail, reports, result: Value::Null };
            }
        }
    };
    shared.jobs.end(&id, outcome);
}
