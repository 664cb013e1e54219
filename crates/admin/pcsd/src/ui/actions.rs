//! What people do from the page. Each action is a command of pcs, run in the name of the user who is logged in; before it runs
//! the user has seen what it does.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Extension, Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{Html, IntoResponse, Redirect, Response};
use serde_json::{Value, json};
use snapshot::{NodeKind, Snapshot};
use web::actions::{Command, OVERRULING, find};
use web::panel::{Parameter, Stage, fingerprint};
use web::{Agent, ClusterState, Flash, Foreseen, Job, Panel, Sheet, View, Viewer};

use crate::auth::access;
use crate::auth::user::User;
use crate::http::connections::Peer;
use crate::http::identity::{Posted, posted};
use crate::state::{App, AppState};
use crate::ui::context::{shown, tell, viewer};
use crate::ui::jobs;
use crate::ui::jobs::{Ended, QUICK};
use crate::ui::live_state::Observed;
use crate::worker::client::{End, Order};
use crate::worker::{client, command};

/// Time for the scheduler to say what would happen.
const FORESIGHT: Duration = Duration::from_secs(20);
/// Time for a command. Setting up a cluster takes the longest.
const LIMIT: Duration = Duration::from_secs(300);
/// Letters of what a command says that are shown.
const SAID_MAX: usize = 2_000;

pub fn snapshot(shown: &Observed) -> Option<&Snapshot> {
    match &shown.scene {
        ClusterState::Running(running) => Some(&running.snapshot),
        _ => None,
    }
}

/// What the object of the action looks like now.
fn now(shown: &Observed, panel: &Panel) -> String {
    match &shown.scene {
        ClusterState::Running(running) => fingerprint(&running.cib, panel.form.text(panel.action.about)),
        _ => String::new(),
    }
}

/// What a program said, as one short text.
fn said(ended: &command::Ended) -> String {
    short(if ended.stderr.trim().is_empty() { &ended.stdout } else { &ended.stderr })
}

fn short(text: &str) -> String {
    text.trim().chars().take(SAID_MAX).collect()
}

async fn call(shared: &AppState, user: &User, name: &str, params: Value) -> Option<Value> {
    let ended = client::carry_out(&shared.directory, user, &Order::new(name, params)).await;
    (ended.end == End::Success).then_some(ended.result)
}

async fn agents(shared: &AppState, user: &User, devices: bool) -> Vec<String> {
    let all = call(shared, user, "resource_agent.get_agents_list", json!({})).await.unwrap_or_default();
    let names = all["names"].as_array().into_iter().flatten();
    names
        .filter(|name| (name["standard"] == "stonith") == devices)
        .map(|name| {
            let parts = if devices { vec!["type"] } else { vec!["standard", "provider", "type"] };
            let parts: Vec<&str> = parts.iter().filter_map(|part| name[*part].as_str()).collect();
            parts.join(":")
        })
        .collect()
}

/// What the cluster as a whole can be told, with descriptions.
async fn properties(user: &User) -> Vec<Parameter> {
    let words = ["property", "get_cluster_properties_definition"];
    let ended = command::run_as(user, "pcs", &words, FORESIGHT).await;
    let all = serde_json::from_str::<BTreeMap<String, Parameter>>(&ended.stdout);
    all.map(|all| all.into_values().collect()).unwrap_or_default()
}

async fn agent(shared: &AppState, user: &User, name: &str, is_device: bool) -> Option<Agent> {
    let name = name.strip_prefix("stonith:").unwrap_or(name);
    let parts: Vec<&str> = name.split(':').collect();
    let named = match parts.as_slice() {
        [kind] if is_device => json!({"standard": "stonith", "provider": null, "type": kind}),
        [standard, provider, kind] => json!({"standard": standard, "provider": provider, "type": kind}),
        [standard, kind] => json!({"standard": standard, "provider": null, "type": kind}),
        _ => return None,
    };
    let found = call(shared, user, "resource_agent.get_agent_metadata", json!({"agent_name": named})).await?;
    serde_json::from_value(found).ok()
}

/// Finds out what the form needs to know, and what would come of the action if nothing is missing.
pub async fn prepare(shared: &AppState, user: &User, shown: &Observed, mut panel: Panel) -> Panel {
    let is_device = panel.action.name.starts_with("device-");
    panel.seen = now(shown, &panel);
    if panel.action.creates() {
        panel.agents = agents(shared, user, is_device).await;
    }
    if let Some(name) = panel.agent_name(snapshot(shown)) {
        panel.agent = agent(shared, user, &name, is_device).await;
    }
    if panel.action.name == "property" {
        panel.names = properties(user).await;
    }
    if !panel.has_been_asked() {
        return panel;
    }
    let command = match panel.action.command(&panel.form) {
        Ok(command) => command,
        Err(_) => return panel,
    };
    let foreseen = match panel.action.question(&panel.form) {
        Some(words) => Some(foresee(user, &words).await),
        None => None,
    };
    let text = if command.words.is_empty() { String::new() } else { command.text() };
    // What pcs refuses on a copy it refuses here too.
    panel.stage = match foreseen {
        Some(Err(said)) => refused(text, said),
        foreseen => Stage::Ready { command: text, foreseen: foreseen.and_then(Result::ok) },
    };
    panel
}

/// What pcs says, without the words around it that tell nothing.
fn plain(text: &str) -> String {
    let lines = text.lines().map(|line| line.strip_prefix("Error: ").unwrap_or(line));
    lines
        .filter(|line| !line.starts_with("Errors have occurred, therefore pcs"))
        .collect::<Vec<_>>()
        .join("\n")
}

fn refused(command: String, text: String) -> Stage {
    let text = plain(&text);
    let named = OVERRULING.iter().filter(|option| text.contains(**option));
    // What was overruled before stays so.
    let given = OVERRULING.iter().filter(|option| command.split(' ').any(|word| word == **option));
    let mut options: Vec<&str> = named.chain(given).copied().collect();
    options.sort_unstable();
    options.dedup();
    // Refused again with the same options, for another reason: there is nothing more to overrule.
    let is_new = options.iter().any(|option| !command.split(' ').any(|word| word == *option));
    let overrule = if is_new { options.join(" ") } else { String::new() };
    Stage::Refused { command, text, overrule }
}

async fn foresee(user: &User, words: &[String]) -> Result<Foreseen, String> {
    let arguments: Vec<&str> =
        ["--output-as=json"].into_iter().chain(words.iter().map(String::as_str)).collect();
    let ended = command::run_as(user, "what-if", &arguments, FORESIGHT).await;
    match ended.is_success() {
        true => Foreseen::parse(&ended.stdout),
        false => {
            let text = said(&ended);
            // The program's name and the command stand in the form already.
            let plain = text.split_once("Error: ").map(|(_, rest)| rest.to_string());
            Err(plain.unwrap_or(text))
        }
    }
}

/// Where to go when the action is done: not to something that is gone.
fn next(view: View, panel: &Panel) -> View {
    let about = panel.form.text(panel.action.about);
    let is_removal = panel.action.name.contains("delete") || panel.action.name.contains("remove");
    match &view {
        View::Resource(id) if is_removal && id == about => View::Resources,
        View::Node(name) if is_removal && name == about => View::Nodes,
        _ if panel.action.name == "create" => View::Resource(panel.form.text("id").to_string()),
        _ => view,
    }
}

pub async fn act(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    let Posted { user, headers, form } = match posted(&shared, &peer, request).await {
        Ok(posted) => posted,
        Err(refusal) => return refusal,
    };
    let view = View::at(form.text("back")).unwrap_or_default();
    let Some(action) = find(form.text("do")) else { return Redirect::to(&view.address()).into_response() };
    let shown = shown(&shared, &user).await;
    let viewer = viewer(&shared, &user, &headers, &shown.here);
    if !viewer.rights.allow(action.right) {
        shared.log.info(&format!("'{}' from {}: {}: not permitted", user.name, peer.address, action.name));
        let text = viewer
            .language
            .say("You may not do this (pcs_settings.conf).", "No puede hacer esto (pcs_settings.conf).");
        return (StatusCode::FORBIDDEN, text).into_response();
    }
    let is_order = form.text("step") == "go" && !action.words.is_empty();
    let panel = Panel::new(action, form, snapshot(&shown));
    let context = ActionContext { shared: &shared, user: &user, shown: &shown, viewer: &viewer, view: &view };
    if !is_order {
        let panel = prepare(&shared, &user, &shown, panel).await;
        return context.page(&panel);
    }
    match context.carry_out(panel, &peer).await {
        Ok(next) => Redirect::to(&next.address()).into_response(),
        Err(panel) => context.page(&panel),
    }
}

/// What surrounds an action.
struct ActionContext<'a> {
    shared: &'a Arc<AppState>,
    user: &'a User,
    shown: &'a Observed,
    viewer: &'a Viewer,
    view: &'a View,
}

impl ActionContext<'_> {
    fn page(&self, panel: &Panel) -> Response {
        let sheet = Some(Sheet::Action(panel));
        Html(web::document(&self.shown.scene, self.view, self.viewer, sheet, None)).into_response()
    }

    /// Does it, unless the user has seen something else than what would be done. Gives the view that says how far it is and what came
    /// of it, or the form again.
    async fn carry_out(&self, panel: Panel, peer: &Peer) -> Result<View, Box<Panel>> {
        let again = |panel| async { Box::new(prepare(self.shared, self.user, self.shown, panel).await) };
        let seen = panel.form.text("seen").to_string();
        let is = now(self.shown, &panel);
        if !seen.is_empty() && seen != is {
            let by = snapshot(self.shown).map(|snapshot| snapshot.change.user.clone()).unwrap_or_default();
            let mut panel = again(panel).await;
            panel.stage = if is.is_empty() { Stage::Gone { by } } else { Stage::Overtaken { by } };
            return Err(panel);
        }
        let Ok(command) = panel.action.command(&panel.form) else { return Err(again(panel).await) };
        let was_shown = panel.form.text("looked") == command.text() || panel.form.has("force");
        if !was_shown && panel.action.logs_in_to.is_empty() {
            return Err(again(panel).await);
        }
        let Some(id) = self.begin(&panel, command, peer) else {
            let mut panel = again(panel).await;
            let text = self.viewer.language.say(
                "Too much is under way at once. Wait until something of it has ended.",
                "Hay demasiado en curso a la vez. Espere a que acabe algo.",
            );
            panel.stage =
                Stage::Refused { command: String::new(), text: text.into(), overrule: String::new() };
            return Err(panel);
        };
        self.shared.jobs.wait(&id, QUICK).await;
        Ok(View::Job(id))
    }

    /// Begins it on its own: it goes on when the browser is closed. Gives its number, or nothing when there is too much to do.
    fn begin(&self, panel: &Panel, command: Command, peer: &Peer) -> Option<String> {
        let text = command.text();
        if let Some(id) = self.shared.jobs.same(self.user, &command) {
            return Some(id);
        }
        let id = crate::auth::tokens::random_text().ok()?;
        let (expected, members) = concerned(self.shown, panel);
        let about = panel.form.text(panel.action.about);
        let begun_s = sys::clock::now_s();
        let job = Job::new(id.clone(), panel.action, about, &text, begun_s, &expected, &members);
        self.shared.jobs.begin(self.user, job, &command, panel, self.view)?;
        let (shared, user, panel) = (self.shared.clone(), self.user.clone(), panel.clone());
        let (number, address) = (id.clone(), peer.address);
        tokio::spawn(async move {
            let ending = match log_in(&shared, &user, &panel).await {
                Ok(()) => jobs::run(&user, &command, LIMIT, |line| shared.jobs.hear(&number, line)).await,
                Err(text) => Err(text),
            };
            shared.watchdogs.forget();
            let result = if ending.is_ok() { "done" } else { "failed" };
            shared.log.info(&format!("'{}' from {address}: {text}: {result}", user.name));
            shared.jobs.end(&number, ending.map(|text| short(&text)).map_err(|text| short(&text)));
        });
        Some(id)
    }
}

/// Names that stand in one field.
fn names(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_whitespace() || c == ',').filter(|name| !name.is_empty())
}

/// Shows the nodes that the user knows their password.
async fn log_in(shared: &AppState, user: &User, panel: &Panel) -> Result<(), String> {
    let field = panel.action.logs_in_to;
    if field.is_empty() {
        return Ok(());
    }
    let address = panel.form.text("address");
    let host = |name: &str| {
        let address = if address.is_empty() { name } else { address };
        let login = json!({"username": access::SUPERUSER, "password": panel.form.text("password"),
            "dest_list": [{"addr": address, "port": shared.port}]});
        (name.to_string(), login)
    };
    let hosts: serde_json::Map<String, Value> = names(panel.form.text(field)).map(host).collect();
    let order = Order::new("auth.auth_hosts", json!({ "hosts": hosts }));
    let ended = client::carry_out(&shared.directory, user, &order).await;
    if ended.end == End::Success { Ok(()) } else { Err(ended.errors()) }
}

/// The nodes to which something is done, and all nodes of the cluster.
fn concerned(shown: &Observed, panel: &Panel) -> (Vec<String>, Vec<String>) {
    let members: Vec<String> = match &shown.scene {
        ClusterState::Running(running) => {
            let members = running.snapshot.nodes.iter().filter(|node| node.kind == NodeKind::Member);
            members.map(|node| node.name.clone()).collect()
        }
        ClusterState::Stopped(stopped) => stopped.nodes.iter().map(|(name, _)| name.clone()).collect(),
        ClusterState::New => Vec::new(),
    };
    let field = if panel.action.logs_in_to.is_empty() { "node" } else { panel.action.logs_in_to };
    let is_for_all = panel.action.words.split(' ').any(|word| word == "--all");
    let named = names(panel.form.text(field)).map(str::to_string).collect();
    (if is_for_all { members.clone() } else { named }, members)
}

/// What came of something that took a while: the view where it was begun with the good news, or the form with the reason.
pub async fn result(
    shared: &Arc<AppState>,
    user: &User,
    shown: &Observed,
    headers: &HeaderMap,
    ended: Ended,
) -> Response {
    match ended.ending {
        Ok(text) => {
            tell(shared, headers, Flash { is_good: true, command: ended.command, text });
            Redirect::to(&next(ended.view, &ended.panel).address()).into_response()
        }
        Err(text) => {
            let mut panel = prepare(shared, user, shown, ended.panel).await;
            panel.stage = refused(ended.command, text);
            let viewer = viewer(shared, user, headers, &shown.here);
            let sheet = Some(Sheet::Action(&panel));
            Html(web::document(&shown.scene, &ended.view, &viewer, sheet, None)).into_response()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_says_why_and_nothing_else() {
        let text = "Error: 'a' does not exist\nError: 'b' is in use, use --force to override\n\
            Error: Errors have occurred, therefore pcs is unable to continue";
        let Stage::Refused { text, overrule, .. } = refused("pcs x".into(), text.into()) else { panic!() };
        assert_eq!(text, "'a' does not exist\n'b' is in use, use --force to override");
        assert_eq!(overrule, "--force");
    }
}
