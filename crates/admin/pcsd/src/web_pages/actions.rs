//! The actions of the web UI. Each is an operation that a worker runs as the logged-in user, after that user has seen its
//! preview and the equivalent pcs command.

use std::sync::Arc;
use std::time::Duration;

use admin::{Code, Force, ForceFlag, Severity};
use axum::extract::{Extension, Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{Html, IntoResponse, Redirect, Response};
use operations::{ClusterOperation, Operation};
use serde_json::{Value, json};
use snapshot::{NodeKind, Snapshot};
use web::actions::fields::ADDRESS;
use web::actions::{Command, Override};
use web::panel::{FencingOffer, FencingOutcome, Outdated, Receipt, Stage};
use web::{ClusterState, Flash, Form, Job, Language, Panel, Plan, Running, Sheet, View, Viewer};

use crate::auth::access;
use crate::auth::user::User;
use crate::http::connections::Peer;
use crate::http::identity::{Posted, posted};
use crate::state::{App, AppState};
use crate::web_pages::context::{language, read, set_flash, viewer_of};
use crate::web_pages::form_data;
use crate::web_pages::jobs::{Ended, QUICK};
use crate::web_pages::live_state::Observed;
use crate::worker::client;
use crate::worker::client::{Call, Outcome};
use crate::worker::protocol::{Message, Request as WorkerRequest};

/// The timeout of a preview.
pub const PREVIEW_TIMEOUT: Duration = Duration::from_secs(20);
/// The timeout of an operation.
const LIMIT: Duration = Duration::from_secs(300);
/// The same for operations that limit each of their steps themselves and must be able to undo them.
const STEPWISE_LIMIT: Duration = Duration::from_secs(4 * 60 * 60);
/// The maximum number of characters shown of an operation's output.
const OUTPUT_MAX: usize = 2_000;
/// The maximum number of reports shown below the errors of an operation.
const EXPLANATIONS_MAX: usize = 20;

pub fn snapshot(shown: &Observed) -> Option<&Snapshot> {
    running(shown).map(|running| &running.snapshot)
}

pub fn running(shown: &Observed) -> Option<&Running> {
    match &shown.scene {
        ClusterState::Running(running) => Some(running),
        _ => None,
    }
}

/// The current state of the action's object, used to detect concurrent changes.
fn now(shown: &Observed, panel: &Panel) -> String {
    running(shown).map(|running| panel.fingerprint(&running.cib)).unwrap_or_default()
}

fn force(form: &Form) -> Force {
    Force::flags(Override::given(form).into_iter().map(|given| match given {
        Override::Force => ForceFlag::Force,
        Override::SkipOffline => ForceFlag::SkipOffline,
    }))
}

fn short(text: &str) -> String {
    text.trim().chars().take(OUTPUT_MAX).collect()
}

/// The pcs command that a form stands for, if it is complete.
fn command_of(shown: &Observed, panel: &Panel) -> Option<Command> {
    let mut command = panel.command(running(shown))?;
    let agent = panel.agent_name(snapshot(shown)).unwrap_or_default();
    if let ["ocf", provider, kind] = agent.split(':').collect::<Vec<_>>()[..] {
        command.private = admin::agent::private_parameters_of(&admin::AgentDirs::default(), provider, kind);
    }
    Some(command)
}

/// The request that previews a complete form; `None` if its effect cannot be predicted.
fn preview_request(shown: &Observed, panel: &Panel, language: Language) -> Option<WorkerRequest> {
    if panel.action.logs_in() {
        return None;
    }
    Some(match panel.operation(running(shown)) {
        Some(Operation::Cluster(ClusterOperation::Protect(request))) => {
            WorkerRequest::PlanProtection(request, language)
        }
        Some(Operation::Cluster(ClusterOperation::AddVirtualIp(request))) => {
            WorkerRequest::PlanVirtualIp(request, force(&panel.form), language)
        }
        _ => WorkerRequest::Preview(panel.preview(running(shown))?, force(&panel.form), language),
    })
}

/// Loads the data that the form needs and, if the form is complete, previews the action.
pub async fn prepare(
    shared: &AppState,
    user: &User,
    shown: &Observed,
    language: Language,
    mut panel: Panel,
) -> Panel {
    panel.seen = now(shown, &panel);
    panel.caution = panel.caution_for(running(shown), language);
    form_data::load(shared, user, shown, &mut panel).await;
    if let Some(snapshot) = snapshot(shown)
        && let Some(ip) = panel.address(snapshot)
        && let Some(node) = form_data::node_with_address(snapshot, ip).await
    {
        panel.warn_of_node_address(ip, &node, language);
    }

    let command = command_of(shown, &panel);
    let reports = match &command {
        Some(command) => preview(user, shown, language, &mut panel, command.text()).await,
        None => Some(Vec::new()),
    };
    panel.receipt = reports.map(|reports| Receipt::of(&panel, command, &reports, language));
    panel
}

/// Sets the stage of a complete form. Returns the gist of each warning and error that it shows; `None` if the preview could
/// not be completed.
async fn preview(
    user: &User,
    shown: &Observed,
    language: Language,
    panel: &mut Panel,
    command: String,
) -> Option<Vec<String>> {
    if !panel.has_been_asked() || matches!(panel.stage, Stage::NoAgent { .. }) {
        return Some(Vec::new());
    }
    if let Some(text) = panel.refusal(running(shown), language) {
        panel.stage = Stage::Refused { command, text: text.clone(), overrides: Vec::new() };
        return Some(vec![text]);
    }
    let Some(request) = preview_request(shown, panel, language) else {
        panel.stage = Stage::Ready { command, effects: None };
        return Some(Vec::new());
    };

    let mut outcome = client::follow(user, &request, PREVIEW_TIMEOUT, |_| ()).await;
    // An operation that fails on a copy of the CIB would fail on the cluster too.
    if !outcome.is_success() {
        if outcome.has_error(Code::ResourceMoveAutocleanSimulationFailure) {
            panel.stage = Stage::MovesBack;
        } else {
            refuse(panel, command, &outcome, language);
        }
        let errors = outcome.reports.iter().filter(|report| report.is_error());
        return outcome.abort_reason().is_none().then(|| errors.map(Message::gist).collect());
    }
    if let Err(error) = show_preview(panel, command, &request, outcome.result.take()) {
        let text = format!("The preview cannot be read: {error}");
        panel.stage = Stage::Refused { command: String::new(), text, overrides: Vec::new() };
        return None;
    }

    // Other operations warn of checks that they skip on a copy of the CIB.
    if panel.agent.is_none() && panel.plan.is_none() {
        return Some(Vec::new());
    }
    panel.warnings = warnings(&outcome, language);
    Some(shown_warnings(&outcome).map(Message::gist).collect())
}

fn shown_warnings(outcome: &Outcome) -> impl Iterator<Item = &Message> {
    // The omitted warning only describes an option of pcs.
    let shown = outcome.reports.iter().filter(|report| {
        report.severity == Severity::Warning && report.code != Code::AgentSelfValidationAutoOnWithWarnings
    });
    shown.take(EXPLANATIONS_MAX)
}

fn warnings(outcome: &Outcome, language: Language) -> Vec<String> {
    shown_warnings(outcome).map(|report| short(report.text_in(language))).collect()
}

/// Puts the result of a preview into the form.
fn show_preview(
    panel: &mut Panel,
    command: String,
    request: &WorkerRequest,
    result: Value,
) -> serde_json::Result<()> {
    panel.stage = match request {
        WorkerRequest::PlanVirtualIp(..) => {
            let (plan, effects): (Plan, _) = serde_json::from_value(result)?;
            let stage =
                if plan.steps.is_empty() { Stage::NothingToDo } else { Stage::Ready { command, effects } };
            panel.plan = Some(plan);
            stage
        }
        WorkerRequest::PlanProtection(..) => {
            let offer: FencingOffer = serde_json::from_value(result)?;
            match panel.fencing.insert(offer).outcome.clone() {
                FencingOutcome::Ready { effects, steps } => {
                    panel.plan = Some(Plan { steps, notes: Vec::new() });
                    Stage::Ready { command, effects: Some(effects) }
                }
                FencingOutcome::Undecided => Stage::Asking,
                FencingOutcome::AlreadySetUp => Stage::NothingToDo,
                FencingOutcome::Refused(text) => Stage::Refused { command, text, overrides: Vec::new() },
            }
        }
        _ => Stage::Ready { command, effects: Some(serde_json::from_value(result)?) },
    };
    Ok(())
}

/// Shows the errors of an operation in its form, with the overrides to offer.
fn refuse(panel: &mut Panel, command: String, outcome: &Outcome, language: Language) {
    let given = Override::given(&panel.form);
    let needed = outcome.reports.iter().filter_map(|report| report.flag).map(|flag| match flag {
        ForceFlag::Force | ForceFlag::Confirm => Override::Force,
        ForceFlag::SkipOffline => Override::SkipOffline,
    });
    let mut overrides: Vec<Override> = needed.filter(|needed| !given.contains(needed)).collect();
    // Earlier overrides stay in force, but are not offered again on their own.
    if !overrides.is_empty() {
        overrides.extend(given);
    }
    overrides.sort_unstable();
    overrides.dedup();

    // The reports before the first error only describe the progress.
    let from_first_error = outcome.reports.iter().skip_while(|report| !report.is_error());
    let (errors, others): (Vec<_>, Vec<_>) = from_first_error.partition(|report| report.is_error());
    let errors: Vec<&str> = errors.iter().map(|report| report.text_in(language)).collect();
    let text = if errors.is_empty() || outcome.abort_reason().is_some() {
        outcome.reasons()
    } else {
        errors.join("\n")
    };
    panel.explanations =
        others.iter().take(EXPLANATIONS_MAX).map(|report| short(report.text_in(language))).collect();
    panel.stage = Stage::Refused { command, text: short(&text), overrides };
}

pub async fn act(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    let Posted { user, headers, form } = match posted(&shared, &peer, request).await {
        Ok(posted) => posted,
        Err(refusal) => return refusal,
    };
    let view = View::at(form.text("back")).unwrap_or_default();
    // The cached state lags behind the CIB, so it could hide a concurrent change.
    let shown = read("", &user).await;
    let viewer = viewer_of(&shared, &user, &headers, &shown, &view).await;
    let Some(action) = viewer.rights.action(form.text("do")) else {
        return Redirect::to(&view.address()).into_response();
    };
    if !viewer.rights.permit(action) {
        shared.log.info(&format!("'{}' from {}: {}: not permitted", user.name, peer.address, action.name));
        let text = viewer.language.say(
            "Permission denied (pcs_settings.conf or ACLs).",
            "Permiso denegado (pcs_settings.conf o ACL).",
        );
        return (StatusCode::FORBIDDEN, text).into_response();
    }
    let is_confirmed = form.text("step") == "go" && !action.is_simulation();
    let current = form_data::current(&shown, action, &form);
    let panel = Panel::new(action, form, current);
    let context = ActionContext { shared: &shared, user: &user, shown: &shown, viewer: &viewer, view: &view };
    if !is_confirmed {
        let panel = prepare(&shared, &user, &shown, viewer.language, panel).await;
        return context.page(&panel);
    }
    match context.execute(panel, &peer).await {
        Ok(next) => Redirect::to(&next.address()).into_response(),
        Err(panel) => context.page(&panel),
    }
}

/// The context of an action.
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

    /// The form with a new preview, unless what the user has confirmed is still true.
    async fn renewed_if_outdated(&self, panel: &Panel) -> Option<Panel> {
        let object = now(self.shown, panel);
        let is_edited = panel.form.optional("seen").is_some_and(|seen| seen != object);
        let confirmed = Receipt::posted(&panel.form);
        if !is_edited && confirmed.is_none() {
            return None;
        }

        let mut panel = panel.clone();
        if let Some(confirmed) = &confirmed {
            panel.form.set("force", &confirmed.force);
        }
        let mut panel = prepare(self.shared, self.user, self.shown, self.viewer.language, panel).await;

        if is_edited {
            let by = snapshot(self.shown).map(|snapshot| snapshot.change.user.clone()).unwrap_or_default();
            if object.is_empty() {
                panel.stage = Stage::Gone { by };
            } else {
                panel.outdated = Some(Outdated::Object { by });
            }
        } else if panel.receipt == confirmed {
            return None;
        } else if let Some((new, old)) = panel.receipt.as_ref().zip(confirmed) {
            panel.outdated =
                Some(if new.has_same_request(&old) { Outdated::Outcome } else { Outdated::Request });
        }
        Some(panel)
    }

    /// A refusal shows no effects, so a user who has just overridden it gets them first, if they can be predicted.
    async fn preview_of_override(&self, panel: &Panel) -> Option<Panel> {
        let confirmed = Receipt::posted(&panel.form)?;
        if !panel.form.has("force") || confirmed.force == panel.form.text("force") {
            return None;
        }

        let panel = prepare(self.shared, self.user, self.shown, self.viewer.language, panel.clone()).await;
        matches!(panel.stage, Stage::Ready { effects: Some(_), .. }).then_some(panel)
    }

    /// The running job that an earlier click has started for this form.
    fn running_job(&self, panel: &Panel) -> Option<String> {
        self.shared.jobs.same(self.user, &command_of(self.shown, panel)?)
    }

    /// Runs the action, unless it differs from what the user confirmed. Returns the view with its progress or result, or
    /// else the form.
    async fn execute(&self, panel: Panel, peer: &Peer) -> Result<View, Box<Panel>> {
        let again = |panel| async {
            Box::new(prepare(self.shared, self.user, self.shown, self.viewer.language, panel).await)
        };
        // The job of a first click has changed the cluster, so a second click must not be told that nothing was applied.
        if let Some(id) = self.running_job(&panel) {
            return Ok(View::Job(id));
        }
        if let Some(overridden) = self.preview_of_override(&panel).await {
            return Err(Box::new(overridden));
        }
        if let Some(renewed) = self.renewed_if_outdated(&panel).await {
            // The first click may have started its job during the preview.
            return self.running_job(&panel).map(View::Job).ok_or(Box::new(renewed));
        }

        let (Some(command), Some(operation)) =
            (command_of(self.shown, &panel), panel.operation(running(self.shown)))
        else {
            return Err(again(panel).await);
        };
        let was_shown = panel.form.text("looked") == command.text() || panel.form.has("force");
        if !was_shown && !panel.action.logs_in() {
            return Err(again(panel).await);
        }
        let Some(id) = self.begin(&panel, command, operation, peer) else {
            let mut panel = again(panel).await;
            let text = self.viewer.language.say(
                "Too many tasks are in progress. Try again when one has finished.",
                "Hay demasiadas tareas en curso. Inténtelo de nuevo cuando termine alguna.",
            );
            panel.stage = Stage::Refused { command: String::new(), text: text.into(), overrides: Vec::new() };
            return Err(panel);
        };
        self.shared.jobs.wait(&id, QUICK).await;
        Ok(View::Job(id))
    }

    /// Starts the action as a job, which continues if the browser is closed. Returns its id, or `None` if too many jobs are
    /// running.
    fn begin(&self, panel: &Panel, command: Command, operation: Operation, peer: &Peer) -> Option<String> {
        let text = command.text();
        if let Some(id) = self.shared.jobs.same(self.user, &command) {
            return Some(id);
        }
        let id = crate::auth::tokens::random_text().ok()?;
        let (expected, members) = concerned(self.shown, panel, &operation);
        let begun_s = sys::clock::now_s();
        let job = Job::new(id.clone(), panel.action, panel.about(), &text, begun_s, &expected, &members);
        self.shared.jobs.begin(self.user, job, &command, panel, self.view)?;
        let (shared, user, panel) = (self.shared.clone(), self.user.clone(), panel.clone());
        let (number, address) = (id.clone(), peer.address);
        tokio::spawn(async move {
            let limit = if operation.is_stepwise() { STEPWISE_LIMIT } else { LIMIT };
            let request = WorkerRequest::Run(operation, force(&panel.form));
            let outcome = match log_in(&shared, &user, &panel).await.filter(|login| !login.is_success()) {
                Some(failed_login) => failed_login,
                None => {
                    client::follow(&user, &request, limit, |report| shared.jobs.report(&number, report)).await
                }
            };
            shared.watchdogs.forget();
            let result = if outcome.is_success() { "done" } else { "failed" };
            let logged = event_log::Mask::default().apply_to_log_line(&text);
            shared.log.info(&format!("'{}' from {address}: {logged}: {result}", user.name));
            shared.jobs.end(&number, outcome);
        });
        Some(id)
    }
}

/// Authenticates to the nodes with the password from the form.
async fn log_in(shared: &AppState, user: &User, panel: &Panel) -> Option<Outcome> {
    if !panel.action.logs_in() {
        return None;
    }
    let address = panel.form.text(ADDRESS.name);
    let host = |name: &str| {
        let address = if address.is_empty() { name } else { address };
        let login = json!({"username": access::SUPERUSER, "password": panel.form.text("password"),
            "dest_list": [{"addr": address, "port": shared.port}]});
        (name.to_string(), login)
    };
    let hosts: serde_json::Map<String, Value> = panel.nodes().iter().map(|name| host(name)).collect();
    let order = Call::new("auth.auth_hosts", json!({ "hosts": hosts }));
    Some(client::call(&shared.directory, user, &order).await)
}

/// The nodes that the action affects, and all nodes of the cluster.
fn concerned(shown: &Observed, panel: &Panel, operation: &Operation) -> (Vec<String>, Vec<String>) {
    let members: Vec<String> = match &shown.scene {
        ClusterState::Running(running) => {
            let members = running.snapshot.nodes.iter().filter(|node| node.kind == NodeKind::Member);
            members.map(|node| node.name.clone()).collect()
        }
        ClusterState::Stopped(stopped) => stopped.nodes.iter().map(|(name, _)| name.clone()).collect(),
        ClusterState::New => Vec::new(),
    };
    let is_for_all = matches!(operation, Operation::Cluster(operation) if operation.is_for_all_nodes());
    (if is_for_all { members.clone() } else { panel.nodes() }, members)
}

fn success(ended: &Ended, running: Option<&Running>, language: Language) -> Flash {
    let others = ended.outcome.reports.iter().filter(|report| report.severity != Severity::Warning);
    let lines: Vec<String> = others.map(|report| report.line()).collect();
    Flash {
        is_good: true,
        command: ended.command.clone(),
        text: short(&lines.join("\n")),
        is_transcript: ended.panel.operation(running).is_some_and(|operation| operation.is_stepwise()),
        warnings: warnings(&ended.outcome, language),
        next: ended.panel.next_action(),
    }
}

/// The result of a job: its original view with a success message, or its form with the errors.
pub async fn result(
    shared: &Arc<AppState>,
    user: &User,
    shown: &Observed,
    headers: &HeaderMap,
    ended: Ended,
) -> Response {
    if ended.outcome.is_success() {
        set_flash(shared, headers, success(&ended, running(shown), language(headers)));
        return Redirect::to(&ended.panel.next_address(&ended.view)).into_response();
    }

    // The cached state may not have the failure yet.
    let shown = &read(&shown.here, user).await;
    let viewer = viewer_of(shared, user, headers, shown, &ended.view).await;
    let mut panel = prepare(shared, user, shown, viewer.language, ended.panel).await;
    refuse(&mut panel, ended.command, &ended.outcome, viewer.language);
    panel.explain_with_failures(running(shown), ended.begun_s, viewer.language);
    Html(web::document(&shown.scene, &ended.view, &viewer, Some(Sheet::Action(&panel)), None)).into_response()
}

#[cfg(test)]
mod tests {
    use admin::{Report, reports};

    use super::*;
    use crate::worker::client::End;
    use crate::worker::process::message;

    reports! {
        enum Test {
            Text { text: &'static str } = Other("{text}"),
        }
    }

    fn refusal(form: &str, reports: &[Report]) -> (String, Vec<Override>) {
        let outcome =
            Outcome { end: End::Fail, reports: reports.iter().map(message).collect(), result: Value::Null };
        let mut panel = Panel::new(&web::actions::resources::DELETE, Form::parse(form), Vec::new());
        refuse(&mut panel, "pcs x".into(), &outcome, Language::Spanish);
        let Stage::Refused { text, overrides, .. } = panel.stage else { panic!() };
        (text, overrides)
    }

    #[test]
    fn a_refusal_begins_with_its_first_error() {
        let text = |text| Test::Text { text };
        let reports = [
            Report::info(text("a: done")),
            Report::new(text("'a' does not exist")),
            Report::forceable(text("'b' is in use")),
        ];
        let expected = "'a' does not exist\n'b' is in use".to_string();
        assert_eq!(refusal("", &reports), (expected, vec![Override::Force]));
        assert_eq!(refusal("", &reports[..1]).0, "a: done");
    }

    #[test]
    fn reports_are_compared_without_the_output_of_agents() {
        use admin::resource::SelfValidationReport;

        let gist = |report| message(&report).gist();
        let output = |result: &str| SelfValidationReport::Output { result: result.into() };
        let earlier = gist(Report::warning(output("10:00:01 no answer")));
        assert_eq!(earlier, gist(Report::warning(output("10:00:09 no answer"))));
        assert_ne!(earlier, gist(Report::new(output("10:00:01 no answer"))));
        assert_ne!(
            gist(Report::warning(Test::Text { text: "n1" })),
            gist(Report::warning(Test::Text { text: "n2" }))
        );
    }

    #[test]
    fn overrides_are_offered_by_flag_and_not_by_text() {
        let text = Test::Text { text: "'--force' is not a valid id" };
        assert_eq!(refusal("", &[Report::new(text.clone())]).1, []);
        assert_eq!(
            refusal("force=--force", &[Report::skippable(text.clone())]).1,
            [Override::Force, Override::SkipOffline]
        );
        assert_eq!(refusal("force=1", &[Report::forceable(text)]).1, []);
    }

    #[test]
    fn a_refusal_names_fields_and_no_options() {
        use admin::notification::NotificationReport;
        use admin::remote::{Remedy, RemoteReport, RequestReport, Step};

        let node = || "n3".to_string();
        let (step, remedy) = (Step::SendFiles, Remedy::RepeatWithForce);
        for (report, expected) in [
            (Report::new(NotificationReport::NotAdded), ["\"Do not send a test", "«No enviar un mensaje"]),
            (Report::new(NotificationReport::NeedsServer), ["\"Mail server", "«Servidor de correo"]),
            (Report::new(vip::RequestReport::ManyPreferred), ["\"Preferred node\"", "«Nodo preferido»"]),
            (Report::new(vip::RosterReport::NotHere { node: node() }), ["\"Hosts\"", "«Equipos»"]),
            (Report::new(vip::PlanReport::Unnamed { nodes: node() }), ["\"Hosts\"", "«Equipos»"]),
            (Report::new(vip::SiteReport::Silent { node: node() }), ["\"Add a node\"", "«Añadir un nodo»"]),
            (
                Report::new(RequestReport::Unreachable { node: node(), reason: "refused".into() }),
                ["refused"; 2],
            ),
            (
                Report::new(RemoteReport::Incomplete {
                    step,
                    succeeded: Vec::new(),
                    failed: vec![node()],
                    remedy,
                }),
                ["n3"; 2],
            ),
        ] {
            let message = message(&report);
            assert!(
                message.text.contains(" --")
                    || message.text.starts_with("--")
                    || message.text.contains("(--"),
                "{report}"
            );
            for (language, part) in [Language::English, Language::Spanish].into_iter().zip(expected) {
                let text = message.text_in(language);
                assert!(text.contains(part) && !text.contains("--"), "{text}");
            }
        }
    }

    #[test]
    fn the_refusals_that_protect_services_are_translated() {
        use admin::checkpoint::CheckpointReport;

        let name = || "n3".to_string();
        for report in [
            Report::new(CheckpointReport::OtherMembers { nodes: name() }),
            Report::new(CheckpointReport::UnorderedStops { ids: name() }),
            Report::new(CheckpointReport::Halfway { number: name() }),
            Report::new(admin::resource::forecast::ForecastReport::FencingPending { nodes: name() }),
        ] {
            let (text, _) = refusal("", std::slice::from_ref(&report));
            assert!(text.contains("n3") && text != report.to_string(), "{text}");
        }
    }
}
