//! The state of SBD and the other services on all nodes, for the web UI.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use web::{Daemon, Watchdog};

use crate::auth::user::User;
use crate::worker::client;
use crate::worker::client::Call;

/// How long the nodes' answers are cached.
const FRESH: Duration = Duration::from_secs(5);
/// A user is waiting for the page, so a slower node is shown as unknown until the next query.
const ANSWER_TIMEOUT_S: i64 = 4;

/// The cached answers of the nodes.
#[derive(Default)]
pub struct Watchdogs(Mutex<Option<(Instant, Arc<[Watchdog]>)>>);

impl Watchdogs {
    /// The cached answers, however old.
    pub fn known(&self) -> Arc<[Watchdog]> {
        let kept = self.0.lock().ok().and_then(|kept| kept.as_ref().map(|(_, all)| all.clone()));
        kept.unwrap_or_default()
    }

    /// Queries the nodes, unless the cached answers are fresh. Users share the cache, since all of it needs only read
    /// permission.
    pub async fn refresh(&self, directory: &Path, user: &User) {
        let is_fresh =
            |kept: &Option<(Instant, _)>| kept.as_ref().is_some_and(|(at, _)| at.elapsed() < FRESH);
        if self.0.lock().is_ok_and(|kept| is_fresh(&kept)) {
            return;
        }
        let order = Call { request_timeout: Some(ANSWER_TIMEOUT_S), ..Call::new("nodes.status", json!({})) };
        let answers = client::call(directory, user, &order).await.result;
        let all: Vec<Watchdog> = answers.as_object().into_iter().flatten().map(read).collect();
        if let Ok(mut kept) = self.0.lock() {
            *kept = Some((Instant::now(), all.into()));
        }
    }

    /// Invalidates the cache after a change.
    pub fn forget(&self) {
        if let Ok(mut kept) = self.0.lock() {
            *kept = None;
        }
    }
}

/// Parses one node's response to `status`, which is null if there was none.
fn read((name, answer): (&String, &Value)) -> Watchdog {
    let reported =
        answer.as_str().and_then(|text| serde_json::from_str::<Value>(text).ok()).unwrap_or_default();
    let (service, settings) = (&reported["node"]["services"]["sbd"], &reported["node"]["sbd_config"]);
    let text = |name: &str| settings[name].as_str().unwrap_or_default().trim_matches('"').to_string();
    let all = reported["node"]["services"].as_object().into_iter().flatten();
    let daemons = all.filter(|(_, state)| state["installed"] == true).map(|(name, state)| Daemon {
        name: name.clone(),
        is_enabled: state["enabled"] == true,
        runs: state["running"] == true,
    });
    Watchdog {
        daemons: daemons.collect(),
        name: name.clone(),
        is_known: service.is_object(),
        is_installed: service["installed"] == true,
        is_enabled: service["enabled"] == true,
        runs: service["running"] == true,
        device: text("SBD_WATCHDOG_DEV"),
        disks: text("SBD_DEVICE").replace(';', ", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unexpected_responses_are_handled() {
        let answer = json!({"node": {"services": {"sbd": {"installed": true, "enabled": true, "running": false}},
            "sbd_config": {"SBD_WATCHDOG_DEV": "/dev/mock", "SBD_DEVICE": "\"/dev/a;/dev/b\""}}});
        let of = |answer: Value| read((&"n1".to_string(), &answer));
        let found = of(answer.to_string().into());
        assert!(found.is_known && found.is_enabled && !found.runs, "{found:?}");
        assert_eq!((found.device.as_str(), found.disks.as_str()), ("/dev/mock", "/dev/a, /dev/b"));
        assert!(!of(Value::Null).is_known && !of("rubbish".into()).is_known);
    }
}
