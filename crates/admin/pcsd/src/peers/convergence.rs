//! Keeps the permissions and the known hosts the same on all nodes. [`pcsd_client::shared`] decides which copy wins.
//!
//! A node fetches the others' copies, adopts the newest, and sends it to those that lack it. It does so at its start, when it
//! joins a cluster, periodically, and around each change. Sending matters for peers that fetch seldom or never.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use pcsd_client::Request;
use pcsd_client::known_hosts::KnownHosts;
use pcsd_client::settings::Settings;
use pcsd_client::shared::{self, Replica, Rights, SharedFile, Withdrawals};
use serde_json::{Map, Value, json};

use crate::auth::user::User;
use crate::log::Log;
use crate::node::local::Cluster;
use crate::node::sync::{self, Schedule};
use crate::peers::forward::{self, Reply};

/// The timeout of each request. A user may be waiting for a change.
const TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Cluster(#[from] corosync_conf::ReadError),
    #[error(transparent)]
    File(#[from] shared::Error),
}

/// Why a node does not have this node's copy.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
enum Failure {
    #[error("{0}")]
    Unreachable(String),
    #[error("this node is not authenticated to it; run 'pcs host auth'")]
    NotAuthorized,
    #[error("it is not a node of this cluster")]
    OtherCluster,
    #[error("it has a conflicting change; check the result on both nodes")]
    Conflict,
    #[error("it cannot write the file")]
    NotWritten,
    #[error("it answers with status {code}: {excerpt}")]
    Unexpected { code: u16, excerpt: String },
}

/// The nodes that have not stored a change. It is displayed as one warning for each.
#[derive(Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct Unstored(BTreeMap<String, Failure>);

impl Unstored {
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(node, failure)| format!("{node} has not stored the change: {failure}"))
    }
}

impl fmt::Display for Unstored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines: Vec<String> = self.warnings().map(|text| format!("Warning: {text}")).collect();
        f.write_str(&lines.join("\n"))
    }
}

/// One exchange with the other nodes.
pub struct Round<'a> {
    directory: &'a Path,
    cluster_name: String,
    peers: Vec<String>,
    /// The responses to `get_configs`, by node.
    responses: BTreeMap<String, Value>,
    failures: BTreeMap<String, Failure>,
    /// The names of the local files that were replaced.
    adopted: Vec<&'static str>,
}

impl<'a> Round<'a> {
    /// Fetches the copies of the other nodes, and stores the newest. A change must start from the result.
    ///
    /// # Errors
    /// When corosync.conf is invalid, it or a local copy cannot be read, or a copy cannot be written.
    pub async fn begin(directory: &'a Path) -> Result<Round<'a>, Error> {
        let cluster = Cluster::find_valid()?;
        let mut round = Round {
            directory,
            cluster_name: cluster.as_ref().map(|cluster| cluster.name().into()).unwrap_or_default(),
            peers: cluster.as_ref().map(Cluster::peers).unwrap_or_default(),
            responses: BTreeMap::new(),
            failures: BTreeMap::new(),
            adopted: Vec::new(),
        };

        let query = form_urlencoded::Serializer::new(String::new())
            .append_pair("cluster_name", &round.cluster_name)
            .finish();
        let request = Request::get(format!("remote/get_configs?{query}"));
        round.responses = round.ask(&round.peers.clone(), &request).await;

        round.adopt::<Settings>()?;
        round.adopt::<KnownHosts>()?;
        Ok(round)
    }

    /// Stores new permissions or a new list of clusters on this node, and sends them to the others.
    ///
    /// # Errors
    /// As [`Round::begin`].
    pub async fn change(self, old: &Settings, new: Settings) -> Result<Unstored, Error> {
        let granted = &new.rights() - &old.rights();
        // The record comes first, so that a crash cannot leave a withdrawal without it.
        Withdrawals::update::<Settings>(self.directory, |record| record.add(old, &new))?;
        Replica::succeeding(new).store(self.directory)?;
        self.finish(&granted).await
    }

    /// Sends the local copies to the nodes that lack them.
    async fn finish(mut self, granted: &Rights) -> Result<Unstored, Error> {
        self.send::<Settings>(granted).await?;
        self.send::<KnownHosts>(&Rights::new()).await?;
        Ok(Unstored(self.failures))
    }

    /// Returns the successful responses, and records the failures.
    async fn ask(&mut self, nodes: &[String], request: &Request) -> BTreeMap<String, Value> {
        let mut responses = BTreeMap::new();
        for (node, reply) in
            forward::ask_all(self.directory, nodes, &User::superuser(), request, TIMEOUT).await
        {
            match response(reply) {
                Ok(response) => drop(responses.insert(node, response)),
                Err(failure) => drop(self.failures.insert(node, failure)),
            }
        }
        responses
    }

    fn adopt<F: SharedFile>(&mut self) -> Result<(), Error> {
        let own = Replica::<F>::read_valid(self.directory)?;
        let others: Vec<_> = self.responses.values().filter_map(Replica::in_response).collect();
        let withdrawn = Withdrawals::read::<F>(self.directory)?.beside(&others);
        let Some(newest) = shared::newest(own.as_ref(), &others, &withdrawn) else { return Ok(()) };

        if !own.as_ref().is_some_and(|own| own.agrees_with(&newest)) {
            newest.adopt(self.directory, own.as_ref())?;
            self.adopted.push(F::NAME);
        }
        Ok(())
    }

    async fn send<F: SharedFile>(&mut self, granted: &Rights) -> Result<(), Error> {
        let own = Replica::<F>::read_valid(self.directory)?;
        let Some(own) = own.filter(|own| own.content.version() > 0) else { return Ok(()) };

        let (mut current, mut behind) = (Vec::new(), Vec::new());
        for (node, response) in &self.responses {
            let agrees = Replica::in_response(response).is_some_and(|theirs| own.agrees_with(&theirs));
            if agrees { current.push(node.clone()) } else { behind.push(node.clone()) }
        }

        let configs =
            json!({"cluster_name": self.cluster_name, "configs": Map::from_iter([sync::entry(&own)])});
        let fields = [("configs", configs.to_string()), (sync::GRANTED_FIELD, json!(granted).to_string())];
        let request =
            Request::form("remote/set_configs", &fields.map(|(name, text)| (name.to_string(), text)));
        for (node, response) in self.ask(&behind, &request).await {
            match response["result"][F::NAME].as_str() {
                Some("accepted") => current.push(node),
                Some("rejected") => drop(self.failures.insert(node, Failure::Conflict)),
                _ => drop(self.failures.insert(node, Failure::NotWritten)),
            }
        }

        // Another request may have withdrawn more while this one was waiting.
        let sent = own.content.rights();
        Ok(Withdrawals::update::<F>(self.directory, |record| {
            if record.are_absent_from(&sent) {
                record.confirm(current, &self.peers);
            }
        })?)
    }
}

/// The body of a successful response to `get_configs` or `set_configs`.
fn response(reply: Reply) -> Result<Value, Failure> {
    let answer = match reply {
        Reply::Answer(answer) => answer,
        Reply::NotAuthorized => return Err(Failure::NotAuthorized),
        Reply::Unreachable(reason) => return Err(Failure::Unreachable(reason)),
    };

    let body: Value = serde_json::from_str(&answer.text).unwrap_or_default();
    match body["status"].as_str() {
        Some("ok") => Ok(body),
        Some("wrong_cluster_name" | "not_in_cluster") => Err(Failure::OtherCluster),
        _ => {
            let excerpt = admin::remote::responses::excerpt(&answer.text);
            Err(Failure::Unexpected { code: answer.code, excerpt })
        }
    }
}

/// Exchanges the copies once. Also returns the names of the local files that were replaced.
///
/// # Errors
/// As [`Round::begin`].
pub async fn exchange(directory: &Path) -> Result<(Vec<&'static str>, Unstored), Error> {
    let mut round = Round::begin(directory).await?;
    let adopted = std::mem::take(&mut round.adopted);
    Ok((adopted, round.finish(&Rights::new()).await?))
}

/// Exchanges the copies for as long as the daemon runs. A problem is logged when it begins.
pub async fn run(directory: PathBuf, log: Log) {
    let mut logged = Vec::new();
    loop {
        let schedule = Schedule::read(&directory);
        if schedule.is_suspended {
            tokio::time::sleep(schedule.retry_interval).await;
            continue;
        }

        let mut pause = schedule.interval;
        let mut problems = Vec::new();
        match exchange(&directory).await {
            Ok((adopted, Unstored(failures))) => {
                for name in adopted {
                    log.info(&format!("Updated {name} from the copies of the other nodes"));
                }
                for (node, failure) in failures {
                    if matches!(failure, Failure::Unreachable(_) | Failure::Conflict) {
                        pause = pause.min(schedule.retry_interval);
                    }
                    problems.push(format!(
                        "Cannot synchronize the permissions and known hosts with {node}: {failure}"
                    ));
                }
            }
            Err(error) => {
                problems.push(format!("Cannot synchronize the permissions and known hosts: {error}"))
            }
        }

        for problem in problems.iter().filter(|problem| !logged.contains(*problem)) {
            log.warning(problem);
        }
        logged = problems;
        let _ = tokio::time::timeout(pause, sync::RECEIVED.notified()).await;
    }
}
