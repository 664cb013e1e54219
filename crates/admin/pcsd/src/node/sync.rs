//! This node's copies of the files that pcsd shares: the answers to `get_configs` and `set_configs`, and the settings of the
//! synchronisation. [`crate::peers::convergence`] makes the requests.

use std::collections::HashMap;
use std::path::Path;
use std::time::Duration;

use pcsd_client::known_hosts::KnownHosts;
use pcsd_client::settings::Settings;
use pcsd_client::shared::{self, Replica, Rights, SharedFile, Withdrawals};
use serde_json::{Map, Value, json};
use tokio::sync::Notify;

/// Relevo's own field of `set_configs`: a JSON list of the rights that the change has granted.
pub const GRANTED_FIELD: &str = "relevo_granted";
/// Starts an exchange when another node has sent a change, so that the record of its withdrawals ends as soon as it can.
pub static RECEIVED: Notify = Notify::const_new();
/// Largest text accepted, in bytes.
const MAX_TEXT_BYTES: usize = 4 << 20;

/// The local copies, if the request is for this node's cluster, whose name is `ours`.
///
/// # Errors
/// If a file exists but cannot be read.
pub fn get(directory: &Path, ours: Option<&str>, asked: &str) -> Result<Value, shared::Error> {
    let Some(ours) = ours else { return Ok(json!({"status": "not_in_cluster"})) };
    if ours != asked {
        return Ok(json!({"status": "wrong_cluster_name"}));
    }

    let mut configs = Map::new();
    configs.extend(Replica::<KnownHosts>::read_valid(directory)?.as_ref().map(entry));
    configs.extend(Replica::<Settings>::read_valid(directory)?.as_ref().map(entry));
    Ok(json!({"status": "ok", "cluster_name": ours, "configs": configs}))
}

/// A copy as an item of the field `configs`.
pub fn entry<F: SharedFile>(replica: &Replica<F>) -> (String, Value) {
    (F::NAME.into(), json!({"type": "file", "text": replica.text}))
}

/// Stores those of another node's copies that are newer than the local ones.
pub fn set(directory: &Path, ours: Option<&str>, form: &HashMap<String, String>) -> Value {
    let Some(data) = form.get("configs").and_then(|text| serde_json::from_str::<Value>(text).ok()) else {
        return json!({"status": "bad_json"});
    };
    let theirs = data["cluster_name"].as_str().unwrap_or("");
    if ours.is_some_and(|ours| ours != theirs) {
        return json!({"status": "wrong_cluster_name"});
    }

    let is_forced = data["force"] == true;
    let granted =
        form.get(GRANTED_FIELD).and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    let mut result = Map::new();
    for (name, config) in data["configs"].as_object().into_iter().flatten() {
        let text = config["text"].as_str().unwrap_or("");
        let outcome = match name.as_str() {
            KnownHosts::NAME => take::<KnownHosts>(directory, text, is_forced, &granted),
            Settings::NAME => take::<Settings>(directory, text, is_forced, &granted),
            _ => Ok("not_supported"),
        };
        result.insert(name.clone(), outcome.unwrap_or("error").into());
    }
    json!({"status": "ok", "result": result})
}

/// Returns the protocol's word for the result.
fn take<F: SharedFile>(
    directory: &Path,
    text: &str,
    is_forced: bool,
    granted: &Rights,
) -> Result<&'static str, shared::Error> {
    let offered = Replica::<F>::parse(text).filter(|it| it.content.version() > 0 || is_forced);
    let Some(offered) = offered.filter(|_| text.len() <= MAX_TEXT_BYTES) else { return Ok("error") };
    if is_forced {
        Withdrawals::update::<F>(directory, |record| record.forget(&offered.content.rights()))?;
        offered.store(directory)?;
        return Ok("accepted");
    }

    let own = Replica::<F>::read_valid(directory)?;
    if let Some(own) = own.as_ref().filter(|own| own.content.version() >= offered.content.version()) {
        return Ok(if own.agrees_with(&offered) { "accepted" } else { "rejected" });
    }

    Withdrawals::update::<F>(directory, |record| record.forget(granted))?;
    let others = std::slice::from_ref(&offered);
    let withdrawn = Withdrawals::read::<F>(directory)?.beside(others);
    let Some(new) = shared::newest(own.as_ref(), others, &withdrawn) else {
        return Ok("error");
    };
    new.adopt(directory, own.as_ref())?;
    RECEIVED.notify_one();
    Ok(if new.agrees_with(&offered) { "accepted" } else { "rejected" })
}

/// Upstream's file with the synchronisation settings.
const CONTROL: &str = "cfgsync_ctl";
/// The default length of a pause, in seconds.
const PAUSE_S: i64 = 300;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum OptionError {
    #[error("Exactly one option has to be specified")]
    NotExactlyOne,
    /// The named change could not be saved.
    #[error("sync thread {0} error")]
    NotSaved(&'static str),
}

/// Answers `set_sync_options`, which takes one of four options.
///
/// # Errors
/// See [`OptionError`].
pub fn set_options(directory: &Path, form: &HashMap<String, String>) -> Result<&'static str, OptionError> {
    const OPTIONS: [&str; 4] =
        ["sync_thread_pause", "sync_thread_resume", "sync_thread_disable", "sync_thread_enable"];
    let given: Vec<&str> = OPTIONS.into_iter().filter(|name| form.contains_key(*name)).collect();
    let [option] = given.as_slice() else { return Err(OptionError::NotExactlyOne) };
    let path = directory.join(CONTROL);
    let text = std::fs::read_to_string(&path).unwrap_or_default();
    let mut settings: Map<String, Value> = serde_json::from_str(&text).unwrap_or_default();
    let (said, failed) = match *option {
        "sync_thread_pause" => {
            let pause_s = form.get(*option).and_then(|text| text.parse().ok()).unwrap_or(PAUSE_S);
            settings.insert("thread_paused_until".into(), sys::clock::now_s().saturating_add(pause_s).into());
            ("sync thread paused", "pause")
        }
        "sync_thread_resume" => {
            settings.remove("thread_paused_until");
            ("sync thread resumed", "resume")
        }
        "sync_thread_disable" => {
            settings.insert("thread_disabled".into(), true.into());
            ("sync thread disabled", "disable")
        }
        _ => {
            settings.remove("thread_disabled");
            ("sync thread enabled", "enable")
        }
    };
    let text = serde_json::to_string_pretty(&settings).unwrap_or_default();
    sys::file::replace(&path, text.as_bytes(), 0o600).map_err(|_| OptionError::NotSaved(failed))?;
    Ok(said)
}

/// When the copies are compared in the background.
#[derive(Debug, PartialEq, Eq)]
pub struct Schedule {
    pub is_suspended: bool,
    pub interval: Duration,
    /// The interval while a node does not answer.
    pub retry_interval: Duration,
}

impl Schedule {
    const INTERVAL_S: u64 = 30;
    const RETRY_INTERVAL_S: u64 = 10;

    /// The settings in [`CONTROL`]. If that file is unusable, the defaults apply, so that withdrawals still arrive.
    pub fn read(directory: &Path) -> Schedule {
        let bytes = std::fs::read(directory.join(CONTROL)).unwrap_or_default();
        let settings: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        let interval =
            |name: &str, default_s| Duration::from_secs(settings[name].as_u64().unwrap_or(default_s).max(1));
        let is_paused = settings["thread_paused_until"].as_i64().is_some_and(|end| end > sys::clock::now_s());
        Schedule {
            is_suspended: is_paused || settings["thread_disabled"] == true,
            interval: interval("thread_interval", Self::INTERVAL_S),
            retry_interval: interval("thread_interval_previous_not_connected", Self::RETRY_INTERVAL_S),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn form(configs: String) -> HashMap<String, String> {
        [("configs".to_string(), configs)].into()
    }

    #[test]
    fn a_withdrawn_permission_returns_only_if_it_is_granted_again() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path();
        let rights = Settings::default().rights();
        let nobody = Settings { permissions: Vec::new(), ..Settings::default() };
        Withdrawals::update::<Settings>(directory, |record| record.add(&Settings::default(), &nobody))
            .unwrap();
        let send = |data_version: u64, granted: &Rights| {
            let text = Settings { data_version, ..Settings::default() }.encode();
            let mut form = form(json!({"configs": {Settings::NAME: {"text": text}}}).to_string());
            form.insert(GRANTED_FIELD.into(), json!(granted).to_string());
            let result = set(directory, None, &form)["result"][Settings::NAME].take();
            (result, shared::load::<Settings>(directory).unwrap().rights())
        };

        assert_eq!(send(5, &Rights::new()), ("rejected".into(), Rights::new()));
        assert_eq!(send(7, &rights), ("accepted".into(), rights.clone()));
    }

    /// The node that has made the withdrawal may be down when the stale copy arrives.
    #[test]
    fn a_withdrawal_of_another_node_is_remembered_too() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path();
        let nobody = Settings { permissions: Vec::new(), ..Settings::default() };

        for (data_version, content) in [(1, Settings::default()), (2, nobody), (3, Settings::default())] {
            let text = Settings { data_version, ..content }.encode();
            set(directory, None, &form(json!({"configs": {Settings::NAME: {"text": text}}}).to_string()));
        }
        assert_eq!(shared::load::<Settings>(directory).unwrap().rights(), Rights::new());
    }

    #[test]
    fn only_newer_copies_are_stored() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().to_owned();
        let send = |version: u32, cluster: &str, name: &str| {
            let text = json!({"data_version": version, "known_hosts": {}}).to_string();
            let data = json!({"cluster_name": cluster, "configs": {name: {"type": "file", "text": text}}});
            set(&directory, Some("one"), &form(data.to_string()))
        };
        assert_eq!(send(2, "one", "known-hosts")["result"]["known-hosts"], "accepted");
        assert_eq!(send(2, "one", "known-hosts")["result"]["known-hosts"], "accepted");
        assert_eq!(send(1, "one", "known-hosts")["result"]["known-hosts"], "rejected");
        assert_eq!(send(3, "one", "../shadow")["result"]["../shadow"], "not_supported");
        assert_eq!(send(3, "two", "known-hosts")["status"], "wrong_cluster_name");
        assert_eq!(set(&directory, Some("one"), &form("{".into()))["status"], "bad_json");
        assert!(get(&directory, Some("one"), "one").unwrap()["configs"]["known-hosts"]["text"].is_string());
    }

    #[test]
    fn one_option_at_a_time() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().to_owned();
        let set = |names: &[&str]| {
            set_options(
                &directory,
                &names.iter().map(|name| ((*name).to_string(), "60".to_string())).collect(),
            )
        };
        assert_eq!(set(&["sync_thread_pause"]), Ok("sync thread paused"));
        assert!(std::fs::read_to_string(directory.join(CONTROL)).unwrap().contains("thread_paused_until"));
        assert!(Schedule::read(&directory).is_suspended);
        assert_eq!(set(&["sync_thread_resume"]), Ok("sync thread resumed"));
        assert!(!Schedule::read(&directory).is_suspended);
        assert!(set(&[]).is_err() && set(&["sync_thread_enable", "sync_thread_disable"]).is_err());
    }

    proptest::proptest! {
        /// Whatever a node sends, only the two files are written, and only if they are valid.
        #[test]
        fn arbitrary_copies_do_no_harm(
            text in "\\PC{0,80}", name in "(known-hosts|pcs_settings.conf|\\.\\./x|\\PC{0,8})",
            version in proptest::option::of(0u64..9), force: bool, raw in "\\PC{0,120}",
        ) {
            let scratch = tempfile::tempdir().unwrap();
            let directory = scratch.path().to_owned();
            let text = version.map_or(text, |version| json!({"data_version": version, "known_hosts": {}}).to_string());
            let data = json!({"cluster_name": "one", "force": force, "configs": {name: {"text": text}}});
            for sent in [data.to_string(), raw] {
                let _ = set(&directory, Some("one"), &form(sent));
            }
            for entry in std::fs::read_dir(&directory).unwrap() {
                let entry = entry.unwrap();
                let name = entry.file_name().into_string().unwrap();
                proptest::prop_assert!([KnownHosts::NAME, Settings::NAME].contains(&name.as_str()), "{}", name);
            }
            proptest::prop_assert!(shared::load::<KnownHosts>(&directory).is_ok());
            proptest::prop_assert!(shared::load::<Settings>(&directory).is_ok());
        }
    }
}
