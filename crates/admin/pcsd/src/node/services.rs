//! The services of this host, by way of `systemctl`.

use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use sys::service::has_unit;

const LIMIT: Duration = Duration::from_secs(60);
/// The answers with which `systemctl is-active` and `is-enabled` end well.
const RUNNING: &[&str] = &["active", "reloading", "refreshing"];
const ENABLED: &[&str] = &["enabled", "enabled-runtime", "alias", "static", "indirect", "generated"];

/// Whether `systemctl` does this with the service, or says yes to this question.
pub(crate) async fn systemctl(verb: &str, service: &str) -> bool {
    run(&[verb, "--quiet", service]).await.is_some_and(|ended| ended.status.success())
}

async fn run(words: &[&str]) -> Option<std::process::Output> {
    let mut command = tokio::process::Command::new("systemctl");
    let ended = command.args(words).stdin(Stdio::null()).kill_on_drop(true).output();
    tokio::time::timeout(LIMIT, ended).await.ok()?.ok()
}

/// How each of these services stands, as other nodes and web interfaces are told.
pub(crate) async fn states(names: &[&str]) -> Vec<Value> {
    let installed: Vec<&str> = names.iter().copied().filter(|name| has_unit(name)).collect();
    let (enabled, running) =
        tokio::join!(which("is-enabled", &installed, ENABLED), which("is-active", &installed, RUNNING));
    let state = |name| json!({"installed": installed.contains(name), "enabled": enabled.contains(name), "running": running.contains(name)});
    names.iter().map(state).collect()
}

/// The services for which the answer to a question is one of these words. One process asks for all.
async fn which<'a>(question: &str, names: &[&'a str], yes: &[&str]) -> Vec<&'a str> {
    let ended = if names.is_empty() { None } else { run(&[&[question], names].concat()).await };
    let Some(ended) = ended else { return Vec::new() };
    if let Some(found) = answered(&String::from_utf8_lossy(&ended.stdout), names, yes) {
        return found;
    }
    let mut found = Vec::new();
    for name in names {
        if systemctl(question, name).await {
            found.push(*name);
        }
    }
    found
}

/// Nothing unless there is a line for each service: `systemctl` gives up at a unit that it cannot read.
fn answered<'a>(text: &str, names: &[&'a str], yes: &[&str]) -> Option<Vec<&'a str>> {
    let found = names.iter().zip(text.lines()).filter(|(_, line)| yes.contains(&line.trim()));
    (text.lines().count() == names.len()).then(|| found.map(|(name, _)| *name).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_count_only_when_there_is_one_for_each_service() {
        let names = ["corosync", "sbd", "pcsd"];
        let enabled = answered("enabled-runtime\nmasked\nenabled\n", &names, ENABLED);
        assert_eq!(enabled, Some(vec!["corosync", "pcsd"]));
        assert_eq!(answered("inactive\nactivating\nactive\n", &names, RUNNING), Some(vec!["pcsd"]));
        assert_eq!(answered("enabled\n", &names, ENABLED), None);
    }
}
