//! Queries and controls this host's services through `systemctl`.

use std::time::Duration;

use serde_json::{Value, json};
use sys::service::has_unit;

const LIMIT: Duration = Duration::from_secs(60);
/// The states for which `systemctl is-active` and `is-enabled` succeed.
const RUNNING: &[&str] = &["active", "reloading", "refreshing"];
const ENABLED: &[&str] = &["enabled", "enabled-runtime", "alias", "static", "indirect", "generated"];

/// Whether `systemctl` succeeds with this verb and service.
pub(crate) async fn systemctl(verb: &str, service: &str) -> bool {
    run(&[verb, "--quiet", service]).await.is_some_and(|ended| ended.is_success())
}

/// Starts, stops, enables or disables a service.
///
/// # Errors
/// What `systemctl` says, or else where to look.
pub(crate) async fn control(verb: &str, service: &str) -> Result<(), String> {
    let ended = run(&[verb, service]).await;
    let said = ended.as_ref().map(|ended| ended.stderr_text().trim().to_string());
    match ended {
        Some(ended) if ended.is_success() => Ok(()),
        _ => Err(said
            .filter(|text| !text.is_empty())
            .unwrap_or_else(|| format!("see: systemctl status {service}"))),
    }
}

async fn run(words: &[&str]) -> Option<sys::Finished> {
    let spawn = sys::service::systemctl(words);
    tokio::task::spawn_blocking(move || spawn.run(LIMIT)).await.ok()?.ok()
}

/// The state of each service, in the form of the `/remote/` calls.
pub(crate) async fn states(names: &[&str]) -> Vec<Value> {
    let installed: Vec<&str> = names.iter().copied().filter(|name| has_unit(name)).collect();
    let (enabled, running) =
        tokio::join!(which("is-enabled", &installed, ENABLED), which("is-active", &installed, RUNNING));
    let state = |name| json!({"installed": installed.contains(name), "enabled": enabled.contains(name), "running": running.contains(name)});
    names.iter().map(state).collect()
}

/// The services for which `systemctl` answers a query with one of the `yes` words. One process queries them all.
async fn which<'a>(question: &str, names: &[&'a str], yes: &[&str]) -> Vec<&'a str> {
    let ended = if names.is_empty() { None } else { run(&[&[question], names].concat()).await };
    let Some(ended) = ended else { return Vec::new() };
    if let Some(found) = answered(&ended.stdout_text(), names, yes) {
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

/// Returns `None` unless there is a line for each service, because `systemctl` stops at a unit that it cannot read.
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
