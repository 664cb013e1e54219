//! Loads the data from outside the CIB that some views need: the event log, checkpoints, logs and the results of test messages.
//!
//! ACLs cannot filter any of it, so it is loaded only for users who may read the whole CIB.

use std::sync::Arc;
use std::time::Duration;

use admin::Paths;
use pcsd_client::Request;
use snapshot::history::EventLog;
use web::{ClusterState, Details, Filter, Running, View, Viewer};

use crate::auth::user::User;
use crate::node::logs;
use crate::peers::forward::{self, Reply};
use crate::state::AppState;
use crate::web_pages::history::{self, History};
use crate::web_pages::live_state::{self, Observed};
use crate::worker::client;
use crate::worker::protocol::{self, LogPage};

/// The user is waiting for the page.
const NODE_TIMEOUT: Duration = Duration::from_secs(8);

pub async fn load(shared: &AppState, user: &User, shown: &Observed, viewer: &Viewer, view: &View) -> Details {
    let language = viewer.language;
    let loaded = match (view.clone(), &shown.scene) {
        (View::Graph(filter), ClusterState::Running(running)) => {
            blocking(running, move |running| {
                web::prepare_graph(language, running, &filter);
                Ok(Details::None)
            })
            .await
        }
        _ if !viewer.rights.reads_whole_cib => Ok(Details::None),
        (View::Log(node, filter), _) if viewer.rights.may_read_logs() => {
            let log = if node == shown.here {
                logs::read(&filter).await
            } else {
                remote_log(shared, user, &node, &filter).await
            };
            log.map(|log| Details::NodeLog(Arc::new(log)))
        }
        (
            View::Events(_)
            | View::Timeline(_)
            | View::Failover(_)
            | View::Incidents(_)
            | View::Incident(_)
            | View::Checkpoints(_),
            ClusterState::Running(_),
        ) => {
            let page =
                LogPage { address: view.address(), rights: viewer.rights, language, port: viewer.port };
            let html: Option<Result<String, String>> =
                client::query(user, &protocol::Request::LogPage(page)).await;
            html.unwrap_or_else(|| Err("the event log was not read in time".into())).map(Details::Rendered)
        }
        (View::Notifications, ClusterState::Running(running)) => {
            blocking(running, |running| {
                let tests = admin::notification::last_tests(&running.snapshot.notification_targets);
                Ok(Details::LastTests(Arc::new(tests.map_err(|error| error.to_string())?)))
            })
            .await
        }
        (View::Diff(from, to), ClusterState::Running(running)) => {
            blocking(running, move |running| {
                let diff = history::diff(&Paths::default(), &running.cib, [&from, &to])?;
                Ok(Details::Diff(Arc::new(diff)))
            })
            .await
        }
        _ => Ok(Details::None),
    };
    loaded.unwrap_or_else(Details::Failed)
}

/// Renders a view of the event log. It runs in a worker, because a full log takes more memory than the daemon may keep.
pub fn render_log_page(user: &User, page: &LogPage) -> Result<String, String> {
    let shown = live_state::read("");
    let ClusterState::Running(running) = &shown.scene else {
        return Err("the cluster is not running".into());
    };
    if !shown.is_whole_for(user) {
        return Err("permission denied".into());
    }

    let view = View::at(&page.address).unwrap_or_default();
    let details = if let View::Checkpoints(filter) = &view {
        let log = snapshot::log_files::entries().map_err(|error| error.to_string())?;
        Details::Revisions(Arc::new(History::read(&Paths::default(), &running.cib, &log)?.page(filter.page)))
    } else {
        Details::Events(Arc::new(EventLog::read(Some(&running.snapshot)).map_err(|error| error.to_string())?))
    };
    let viewer = Viewer {
        user: user.name.clone(),
        rights: page.rights,
        language: page.language,
        here: shown.here.clone(),
        host: shown.here.clone(),
        port: page.port,
        now_s: sys::clock::now_s(),
        zone: base::iso8601::Zone::Local(sys::clock::utc_offset_s),
        permits: Arc::default(),
        watchdogs: Arc::default(),
        other_clusters: Arc::default(),
        jobs: Arc::default(),
        details,
    };
    Ok(web::view_alone(&shown.scene, &view, &viewer))
}

async fn blocking<T: Send + 'static>(
    running: &Arc<Running>,
    work: impl FnOnce(&Running) -> Result<T, String> + Send + 'static,
) -> Result<T, String> {
    let running = running.clone();
    tokio::task::spawn_blocking(move || work(&running)).await.map_err(|error| error.to_string())?
}

/// The other node checks the user's permissions again.
async fn remote_log(
    shared: &AppState,
    user: &User,
    node: &str,
    filter: &Filter,
) -> Result<web::NodeLog, String> {
    let request = Request::form(
        format!("remote/{}", logs::CALL),
        &[("source", filter.show.as_str()), ("words", &filter.text), ("level", &filter.level)],
    );
    match forward::ask_node(&shared.directory, node, user, &request, NODE_TIMEOUT).await {
        Reply::Answer(answer) if answer.code == 200 => {
            serde_json::from_str(&answer.text).map_err(|error| format!("{node}: {error}"))
        }
        Reply::Answer(answer) if answer.code == 404 => Err(format!("the pcsd of {node} does not serve logs")),
        Reply::Answer(answer) => Err(format!("{node}: {:.200}", answer.text)),
        Reply::NotAuthorized => {
            Err(format!("this node is not authenticated to {node}; run 'pcs host auth {node}'"))
        }
        Reply::Unreachable(reason) => Err(format!("unable to connect to {node}: {reason}")),
    }
}
