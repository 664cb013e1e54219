//! Loads the data from outside the CIB that some views need: the event log, checkpoints and logs.
//!
//! ACLs cannot filter any of it, so it is loaded only for users who may read the whole CIB.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use admin::{Paths, checkpoint};
use pcsd_client::Request;
use snapshot::history::EventLog;
use web::{ClusterState, Details, Diff, Filter, LIVE, Revision, Revisions, Running, View, Viewer};
use xml::Document;

use crate::auth::user::User;
use crate::node::{local, logs};
use crate::peers::forward::{self, Reply};
use crate::state::AppState;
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
            View::Events(_) | View::Timeline(_) | View::Failover(_) | View::Incidents(_) | View::Incident(_),
            ClusterState::Running(_),
        ) => {
            let page =
                LogPage { address: view.address(), rights: viewer.rights, language, port: viewer.port };
            let html: Option<Result<String, String>> =
                client::query(user, &protocol::Request::LogPage(page)).await;
            html.unwrap_or_else(|| Err("the event log was not read in time".into())).map(Details::Rendered)
        }
        (View::Checkpoints(filter), ClusterState::Running(running)) => {
            blocking(running, move |running| revisions(&Paths::default(), &running.cib, filter.page)).await
        }
        (View::Diff(from, to), ClusterState::Running(running)) => {
            blocking(running, move |running| diff(&Paths::default(), &running.cib, [&from, &to])).await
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

    let log = EventLog::read(Some(&running.snapshot)).map_err(|error| error.to_string())?;
    let viewer = Viewer {
        user: user.name.clone(),
        rights: page.rights,
        language: page.language,
        here: shown.here.clone(),
        port: page.port,
        now_s: sys::clock::now_s(),
        zone: base::iso8601::Zone::Local(sys::clock::utc_offset_s),
        permits: Arc::default(),
        watchdogs: Arc::default(),
        other_clusters: Arc::default(),
        jobs: Arc::default(),
        details: Details::Events(Arc::new(log)),
    };
    Ok(web::view_alone(&shown.scene, &View::at(&page.address).unwrap_or_default(), &viewer))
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

/// The name and time of the current configuration and of all checkpoints, newest first.
fn versions(paths: &Paths) -> Result<Vec<(String, Option<i64>)>, String> {
    let seconds = |time: SystemTime| jiff::Timestamp::try_from(time).ok().map(|time| time.as_second());
    let checkpoints = checkpoint::list(paths)
        .map_err(|error| error.into_reports().iter().map(ToString::to_string).collect::<String>())?;
    let written = paths.cib_dir.join("cib.xml").metadata().and_then(|file| file.modified()).ok();
    let older = checkpoints.into_iter().rev().map(|one| (one.number, seconds(one.time)));
    Ok([(LIVE.to_string(), written.and_then(seconds))].into_iter().chain(older).collect())
}

/// When the configuration was changed. Its file may be younger, because it is also written when a node joins.
fn changed_s(cib: &Document) -> Option<i64> {
    local::last_written_s(cib.attr(cib.root(), "cib-last-written")?)
}

fn document(paths: &Paths, live: &Arc<Document>, name: &str) -> Result<Arc<Document>, String> {
    match name {
        LIVE => Ok(live.clone()),
        number => checkpoint::read(paths, number)
            .map(Arc::new)
            .map_err(|error| format!("checkpoint '{number:.20}': {error}")),
    }
}

fn revisions(paths: &Paths, live: &Arc<Document>, page: usize) -> Result<Details, String> {
    let all = versions(paths)?;
    // One more is read as the predecessor of the last. A damaged checkpoint is listed without details.
    let own = all.iter().skip(page.saturating_mul(Revisions::PAGE_SIZE)).take(Revisions::PAGE_SIZE + 1);
    let mut own = own.map(|(name, at_s)| (name.as_str(), *at_s, document(paths, live, name).ok())).peekable();
    let (mut page, secrets) = (Vec::new(), admin::agent::secrets(&paths.agents, live));
    while let Some((name, at_s, cib)) = own.next().filter(|_| page.len() < Revisions::PAGE_SIZE) {
        let previous = own.peek().and_then(|(name, _, cib)| Some((*name, cib.as_deref()?)));
        let damaged = || Revision { name: name.into(), at_s, ..Revision::default() };
        page.push(cib.map_or_else(damaged, |cib| {
            Revision::new(name, &cib, changed_s(&cib).or(at_s), previous, &secrets)
        }));
    }
    Ok(Details::Revisions(Arc::new(Revisions {
        page,
        names: all.iter().map(|(name, _)| name.clone()).collect(),
    })))
}

fn diff(paths: &Paths, live: &Arc<Document>, [from, to]: [&str; 2]) -> Result<Details, String> {
    let (all, old, new) = (versions(paths)?, document(paths, live, from)?, document(paths, live, to)?);
    let mut secrets = admin::agent::secrets(&paths.agents, live);
    for cib in [&old, &new] {
        secrets.private.extend(admin::agent::secrets(&paths.agents, cib).private);
    }
    let revision = |name: &str, cib: &Document| {
        let written_s = all.iter().find(|(own, _)| own == name).and_then(|(_, at_s)| *at_s);
        Revision::new(name, cib, changed_s(cib).or(written_s), None, &secrets)
    };
    Ok(Details::Diff(Arc::new(Diff::new([revision(from, &old), revision(to, &new)], &old, &new, &secrets))))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(user: &str, resources: &str) -> String {
        format!(
            "<cib update-user='{user}'><configuration><resources>{resources}</resources></configuration><status/></cib>"
        )
    }

    #[test]
    fn each_checkpoint_has_its_author_and_its_changes() {
        let scratch = tempfile::tempdir().unwrap();
        let cib_dir = scratch.path().to_owned();
        for (number, text) in
            [(1, "<cib".into()), (2, cib("root", "")), (3, cib("ana", "<primitive id='a'/>"))]
        {
            std::fs::write(cib_dir.join(format!("cib-{number}.raw")), text).unwrap();
        }
        let (paths, live) =
            (Paths { cib_dir, ..Paths::default() }, Arc::new(Document::parse(&cib("eva", "")).unwrap()));
        let Ok(Details::Revisions(found)) = revisions(&paths, &live, 0) else { panic!() };
        let changes =
            |one: &Revision| one.previous.as_ref().map(|(_, changes)| changes.concat()).unwrap_or_default();
        let rows: Vec<String> =
            found.page.iter().map(|one| format!("{} {} {}", one.name, one.user, changes(one))).collect();
        assert_eq!(rows, ["live eva primitive a removed", "3 ana primitive a created", "2 root ", "1  "]);
        assert!(diff(&paths, &live, ["3", LIVE]).is_ok());
        for name in ["1", "9", "", "../cib"] {
            assert!(diff(&paths, &live, [name, LIVE]).is_err(), "{name}");
        }
        std::fs::remove_dir_all(&paths.cib_dir).unwrap();
    }
}
