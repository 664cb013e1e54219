//! How SBD and the other daemons stand on all nodes, for the page.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use web::{Daemon, Watchdog};

use crate::auth::user::User;
use crate::worker::client;
use crate::worker::client::Order;

/// What the nodes have said is shown for so long before they are asked anew.
const FRESH: Duration = Duration::from_secs(5);
/// Somebody waits for the view: a node that takes longer is shown as unknown until it is asked again.
const ANSWER_TIMEOUT_S: i64 = 4;

/// What the nodes said last.
#[derive(Default)]
pub struct Watchdogs(Mutex<Option<(Instant, Arc<[Watchdog]>)>>);

impl Watchdogs {
    /// What is known, without asking.
    pub fn known(&self) -> Arc<[Watchdog]> {
        let kept = self.0.lock().ok().and_then(|kept| kept.as_ref().map(|(_, all)| all.clone()));
        kept.unwrap_or_default()
    }

    /// Asks them, if that was not done just now. Who looks may read: that is all that there is to know.
    pub async fn look(&self, directory: &Path, user: &User) {
        let is_fresh =
            |kept: &Option<(Instant, _)>| kept.as_ref().is_some_and(|(at, _)| at.elapsed() < FRESH);
        if self.0.lock().is_ok_and(|kept| is_fresh(&kept)) {
            return;
        }
        let order =
            Order { request_timeout: Some(ANSWER_TIMEOUT_S), ..Order::new("nodes.status", json!({})) };
        let answers = client::carry_out(directory, user, &order).await.result;
        let all: Vec<Watchdog> = answers.as_object().into_iter().flatten().map(read).collect();
        if let Ok(mut kept) = self.0.lock() {
            *kept = Some((Instant::now(), all.into()));
        }
    }

    /// Something was done about them.
    pub fn forget(&self) {
        if let Ok(mut kept) = self.0.lock() {
            *kept = None;
        }
    }
}

/// One node's answer to `status`; null where there was none.
fn read((name, answer): (&String, &Value)) -> Watchdog {
    let told = answer.as_str().and_then(|text| serde_json::from_str::<Value>(text).ok()).unwrap_or_default();
    let (service, settings) = (&told["node"]["services"]["sbd"], &told["node"]["sbd_config"]);
    let text = |name: &str| settings[name].as_str().unwrap_or_default().trim_matches('"').to_string();
    let all = told["node"]["services"].as_object().into_iter().flatten();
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
    fn answers_of_any_kind() {
        let answer = json!({"node": {"services": {"sbd": {"installed": true, "enabled": true, "running": false}},
            "sbd_config": {"SBD_WATCHDOG_DEV": "/dev/mock", "SBD_DEVICE": "\"/dev/a;/dev/b\""}}});
        let of = |answer: Value| read((&"n1".to_string(), &answer));
        let found = of(answer.to_string().into());
        assert!(found.is_known && found.is_enabled && !found.runs, "{found:?}");
        assert_eq!((found.device.as_str(), found.disks.as_str()), ("/dev/mock", "/dev/a, /dev/b"));
        assert!(!of(Value::Null).is_known && !of("rubbish".into()).is_known);
    }
}
