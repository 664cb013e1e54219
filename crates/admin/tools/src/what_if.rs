//! `crm_simulate`, `relevo why` and `relevo what-if` on the configuration of the running cluster.

use std::ffi::OsString;
use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use simulate::what_if::{Error, failover, live_quorum};

/// The most recorded outages that are shown.
const OUTAGES_MAX: usize = 10;
/// `relevo why` also answers while the DC hangs.
const DC_ANSWER_WAIT: Duration = Duration::from_secs(1);

/// Runs `crm_simulate` and returns its exit status.
pub fn crm_simulate(arguments: Vec<OsString>) -> i32 {
    let place = pacemaker_client::Place::chosen(None).unwrap_or_default();
    simulate::main_on(arguments, &|| live("crm_simulate"), place.path())
}

/// Runs `relevo why` and returns its exit status.
pub fn why(arguments: Vec<OsString>) -> i32 {
    const CLIENT: &str = "relevo why";
    let fence_history = || {
        let overview =
            pacemaker_client::overview(CLIENT, &pacemaker_client::Place::chosen(None).ok()?).ok()?;
        status::fencing::known(overview.fence_history(CLIENT))
    };
    let dc_wait = || {
        let place = pacemaker_client::Place::chosen(None).ok().filter(|place| place.path().is_none())?;
        let mut controller = pacemaker_client::Controller::open(CLIENT, &place).ok()?;
        controller.limit(DC_ANSWER_WAIT);
        controller.ping(None).ok()?.wait
    };
    simulate::why::main(arguments, &|| live(CLIENT), fence_history, dc_wait)
}

/// Runs `relevo what-if` and returns its exit status.
///
/// `needs_cluster` tells whether a pcs command line cannot work on a CIB file.
pub fn what_if(arguments: Vec<OsString>, needs_cluster: fn(&[String]) -> bool) -> i32 {
    let programs = simulate::what_if::Programs {
        live: &|| live("relevo what-if"),
        keeps_quorum: &live_quorum,
        pcs: &|cib, words| after_pcs(cib, words, needs_cluster),
    };
    simulate::what_if::main(arguments, &programs)
}

/// Runs `relevo failover-time` and returns its exit status.
pub fn failover_time(arguments: Vec<OsString>) -> i32 {
    let facts = failover::Facts {
        live: &|| live("relevo failover-time"),
        keeps_quorum: &live_quorum,
        detection: &|| corosync_client::Detection::read().ok().flatten(),
        outages: &outages,
        device_vote_ms: &|| Some(snapshot::live::ring()?.device?.vote_ms()),
    };
    failover::main(arguments, &facts)
}

/// For each recorded loss of a node, the resource that was down longest; oldest first.
fn outages() -> Vec<failover::Outage> {
    let mut formatter = event_log::Formatter::default();
    let mut found: Vec<failover::Outage> = Vec::new();
    // The resources of the last lost node that have not been recovered yet.
    let mut missing: Vec<String> = Vec::new();
    for entry in snapshot::log_files::entries().unwrap_or_default() {
        let effect = formatter.track(&entry);
        match &entry.event {
            event_log::Event::Lost { node, .. } if !effect.missing.is_empty() => {
                missing = effect.missing;
                let at = crate::events::time(entry.at_ms);
                found.push(failover::Outage { node: node.clone(), at, resource: String::new(), away_ms: 0 });
            }
            event_log::Event::Operation { resource, .. } => {
                let away_ms = effect.away_ms.and_then(|ms| u64::try_from(ms).ok());
                let place = missing.iter().position(|id| id == resource);
                if let (Some(away_ms), Some(place), Some(outage)) = (away_ms, place, found.last_mut()) {
                    missing.swap_remove(place);
                    if away_ms >= outage.away_ms {
                        (outage.resource, outage.away_ms) = (resource.clone(), away_ms);
                    }
                }
            }
            _ => {}
        }
    }
    found.retain(|outage| !outage.resource.is_empty());
    found.split_off(found.len().saturating_sub(OUTAGES_MAX))
}

/// Runs a pcs command on a copy of the CIB. With `-f`, pcs refuses every command that would change anything else.
fn after_pcs(
    cib: &xml::Document,
    words: &[String],
    needs_cluster: fn(&[String]) -> bool,
) -> Result<xml::Document, Error> {
    let command = words.iter().map(|word| base::shown_argument(word)).collect::<Vec<_>>().join(" ");
    if needs_cluster(words) {
        return Err(Error::NeedsCluster { command });
    }
    let copy = Copy::new(&cib.to_text()).map_err(Error::Copy)?;
    let run = || {
        let arguments = [&["-f".to_string(), copy.0.display().to_string()], words].concat();
        let input = sys::arguments::encode(&arguments)?;
        let mut pcs = Command::new(sys::child::own_program());
        pcs.args(["pcs", sys::arguments::FROM_STDIN]).stdin(Stdio::piped());
        let mut pcs = pcs.stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
        pcs.stdin.take().map_or(Ok(()), |mut stdin| stdin.write_all(&input))?;
        pcs.wait_with_output()
    };
    let done = run().map_err(Error::Spawn)?;
    if !done.status.success() {
        return Err(Error::PcsFailed {
            command,
            output: String::from_utf8_lossy(&done.stderr).trim().to_string(),
        });
    }
    Ok(xml::Document::parse_bytes(&std::fs::read(&copy.0).map_err(Error::Copy)?)?)
}

/// A private temporary file, deleted when dropped.
struct Copy(PathBuf);

impl Copy {
    fn new(text: &str) -> std::io::Result<Copy> {
        let name = format!("relevo-what-if-{}-{}.xml", std::process::id(), sys::clock::now_s());
        let path = std::env::temp_dir().join(name);
        // `create_new` does not follow a symbolic link that somebody has placed there.
        let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?;
        let copy = Copy(path);
        file.write_all(text.as_bytes()).map(|()| copy)
    }
}

impl Drop for Copy {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

fn live(client: &str) -> Result<xml::Document, String> {
    let loaded = crate::open_cib(client).and_then(|mut cib| cib.query(None, 0));
    loaded.map_err(|error| error.to_string())
}
