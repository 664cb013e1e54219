//! systemd units as resources: a program that executes one action and exits when the unit has reached the target state. It
//! uses D-Bus, or `systemctl` if there is no bus. For the metadata action, it describes the unit in the same format as an
//! agent.
//!
//! While a resource runs, a drop-in for its unit stops systemd from restarting it, and makes systemd wait at shutdown until
//! the cluster has stopped it.

mod bus;
mod control;
mod early_exit;
mod watch;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use base::{OcfExit, Task};
pub(crate) use watch::{ShutdownOrder, UnitWatch};

use crate::Outcome;
use crate::installed::names_in;

/// systemd's directory for runtime units, which last until the next boot. If it is missing, the host is not running systemd.
const RUNTIME_UNITS: &str = "/run/systemd/system";
const DROP_IN: &str = "50-pacemaker.conf";
const CHECK_DROP_IN_PREFIX: &str = "50-relevo-";
/// A file with this prefix marks the unit of a virtual IP, which its administrator may restart. Unlike the drop-ins beside it,
/// it outlasts a stop of the unit.
const WATCHED_PREFIX: &str = "relevo-watched-";
/// How long a start or a stop waits for another job of such a unit. A job that hangs must not make the stop fail.
const JOB_WAIT: Duration = Duration::from_secs(10);
/// Polling interval for a unit in a transitional state.
const POLL: Duration = Duration::from_millis(250);
const SUFFIXES: [&str; 5] = [".service", ".socket", ".mount", ".timer", ".path"];
/// The option of a start that no recurring monitor will follow.
pub const UNMONITORED: &str = "--unmonitored";

/// `systemd-unit ACTION UNIT [--unmonitored]`
pub(crate) fn main(arguments: &[OsString]) -> i32 {
    let word = |at: usize| arguments.get(at).and_then(|word| word.to_str()).unwrap_or("");
    let (action, name) = (&Task::from(word(0)), word(1));
    if name.is_empty() || name.contains('/') {
        sys::errln!("usage: systemd-unit start|stop|monitor|meta-data UNIT");
        return OcfExit::INVALID_PARAM.0;
    }
    let unit = Unit::new(name, RUNTIME_UNITS);

    if *action == Task::Stop {
        early_exit::note_before_stop(&unit);
    }
    let mut outcome = run(action, &unit);
    if *action == Task::Start && outcome.exit == OcfExit::OK {
        let is_monitored = word(2) != UNMONITORED;
        outcome = early_exit::confirm_start(&unit, is_monitored, || run(&Task::Monitor, &unit));
    }

    let Outcome { exit, reason } = outcome;
    if !reason.is_empty() {
        sys::errln!("ocf-exit-reason:{reason}");
    }
    exit.0
}

/// systemd did not answer, for this reason. That says nothing about the unit.
#[derive(Debug)]
struct NoAnswer(String);

fn run(action: &Task, unit: &Unit) -> Outcome {
    let attempt =
        || until_answered(unit, || bus::run(action, unit).unwrap_or_else(|| control::run(action, unit)));
    if !unit.is_watched() {
        return attempt();
    }

    // While Pacemaker stops, as at a shutdown, the unit's jobs wait for it.
    let is_pacemaker_stopping = || control::has_job(&Unit::new(bus::pacemaker_unit(), RUNTIME_UNITS));
    after_jobs(action, || control::has_job(unit) && !is_pacemaker_stopping(), attempt)
}

/// Lets the administrator's job finish first. A unit is inactive between the two halves of a restart, and a job of the
/// cluster would cancel the second.
fn after_jobs(
    action: &Task,
    mut has_job: impl FnMut() -> bool,
    mut attempt: impl FnMut() -> Outcome,
) -> Outcome {
    let began = Instant::now();
    if matches!(action, Task::Start | Task::Stop) {
        while began.elapsed() < JOB_WAIT && has_job() {
            std::thread::sleep(POLL);
        }
        return attempt();
    }

    let outcome = attempt();
    if outcome.exit != OcfExit::NOT_RUNNING {
        return outcome;
    }
    // The caller enforces the monitor's timeout. The job may also have ended since the first attempt.
    while has_job() {
        std::thread::sleep(POLL);
    }
    attempt()
}

/// Repeats an action while systemd re-executes or the bus restarts, because a failure would restart a healthy service or
/// fence the node. systemd merges a repeated job with the running one. The caller enforces the operation's timeout.
fn until_answered(unit: &Unit, mut attempt: impl FnMut() -> Result<Outcome, NoAnswer>) -> Outcome {
    let mut is_reported = false;
    loop {
        let reason = match attempt() {
            Ok(outcome) => return outcome,
            Err(NoAnswer(reason)) => reason,
        };
        if !unit.has_systemd() {
            return Outcome::because(OcfExit::UNKNOWN_ERROR, reason);
        }

        if !is_reported {
            sys::errln!("{reason}; trying again");
            is_reported = true;
        }
        std::thread::sleep(POLL);
    }
}

/// The unit that an agent's name stands for.
pub(crate) fn unit_name(agent: &str) -> String {
    if agent_name(agent).is_some() { agent.to_string() } else { format!("{agent}.service") }
}

/// The agent's name for a unit; `None` for one that cannot be a resource, such as a target.
pub(crate) fn agent_name(unit: &str) -> Option<&str> {
    let is_supported = SUFFIXES.iter().any(|suffix| unit.ends_with(suffix));
    is_supported.then(|| unit.strip_suffix(".service").unwrap_or(unit))
}

/// Whether the text can be the name of a unit, and of a resource's agent.
pub fn is_unit_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.@".contains(c))
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnitStatus {
    /// Not installed, or masked.
    Unavailable,
    Inactive,
    Active,
}

pub fn status(name: &str) -> UnitStatus {
    let unit = Unit::new(name, RUNTIME_UNITS);
    if !is_unit_name(name) || !control::is_available(&unit) {
        UnitStatus::Unavailable
    } else if control::state(&unit) == State::Running {
        UnitStatus::Active
    } else {
        UnitStatus::Inactive
    }
}

/// A unit and the location of its drop-in.
pub(super) struct Unit {
    pub name: String,
    directory: PathBuf,
}

/// A unit's state, derived from systemd's states.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    Running,
    OnItsWay,
    Stopped,
    Failed,
}

impl State {
    pub fn read(text: &str) -> State {
        match text {
            "active" | "reloading" | "refreshing" => State::Running,
            "activating" | "deactivating" => State::OnItsWay,
            "failed" => State::Failed,
            _ => State::Stopped,
        }
    }

    /// The result of a monitor; `None` while the state is transitional.
    pub fn outcome(self, text: &str) -> Option<Outcome> {
        match self {
            State::Running => Some(Outcome::of(OcfExit::OK)),
            State::OnItsWay => None,
            State::Stopped | State::Failed => Some(Outcome::because(OcfExit::NOT_RUNNING, text)),
        }
    }
}

/// The result of starting a masked unit. The unit exists, so the result is not "not installed".
fn masked(unit: &Unit) -> Outcome {
    let text = format!("{0} is masked on this host: systemctl unmask {0}", unit.name);
    Outcome::because(OcfExit::UNKNOWN_ERROR, text)
}

/// The result of a start, given the result of the first monitor after it.
pub(super) fn after_start(unit: &Unit, seen: Outcome) -> Outcome {
    match seen.exit {
        OcfExit::NOT_RUNNING => {
            let text = format!("{} is '{}' after starting", unit.name, seen.reason);
            Outcome::because(OcfExit::UNKNOWN_ERROR, text)
        }
        _ => seen,
    }
}

impl Unit {
    pub fn new(name: &str, directory: impl Into<PathBuf>) -> Unit {
        Unit { name: unit_name(name), directory: directory.into() }
    }

    /// Prints agent metadata for the unit. For a missing unit, systemd's description is just its name.
    pub fn describe(&self, description: &str) -> Outcome {
        sys::outln!("{}", self.metadata(description));
        Outcome::of(OcfExit::OK)
    }

    fn metadata(&self, description: &str) -> String {
        let plain = |text: &str| text.replace('&', "&amp;").replace('<', "&lt;").replace('"', "&quot;");
        let name = plain(self.name.strip_suffix(".service").unwrap_or(&self.name));
        let description = plain(description);
        format!(
            r#"<?xml version="1.0"?>
<resource-agent name="{name}" version="0.1">
  <version>1.1</version>
  <longdesc lang="en">{description}</longdesc>
  <shortdesc lang="en">systemd unit file for {name}</shortdesc>
  <parameters/>
  <actions>
    <action name="start" timeout="100s"/>
    <action name="stop" timeout="100s"/>
    <action name="status" timeout="100s"/>
    <action name="monitor" timeout="100s" interval="60s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
  <special tag="systemd"/>
</resource-agent>"#
        )
    }

    /// Whether systemd runs this host.
    fn has_systemd(&self) -> bool {
        self.directory.is_dir()
    }

    fn is_watched(&self) -> bool {
        names_in(&self.drop_in().with_file_name("")).iter().any(|name| name.starts_with(WATCHED_PREFIX))
    }

    fn drop_in(&self) -> PathBuf {
        self.directory.join(format!("{}.d", self.name)).join(DROP_IN)
    }

    /// Writes the drop-in and returns whether systemd must reload. A unit can start without it, so a failure is only
    /// reported.
    pub fn take(&self) -> bool {
        if !self.has_systemd() {
            return false;
        }
        let written = self.write_drop_in();
        if let Err(error) = &written {
            let path = self.drop_in();
            sys::errln!(
                "{}: {error}; systemd may restart {} outside cluster control",
                path.display(),
                self.name
            );
        }
        written.is_ok()
    }

    fn write_drop_in(&self) -> std::io::Result<()> {
        let service = if self.name.ends_with(".service") { "\n[Service]\nRestart=no\n" } else { "" };
        let text = format!(
            "[Unit]\nDescription=Cluster Controlled {}\nBefore=pacemaker.service pacemaker_remote.service relevo.service\n{service}",
            self.name
        );
        let path = self.drop_in();
        std::fs::create_dir_all(path.parent().unwrap_or(Path::new("/")))?;
        std::fs::write(&path, text)
    }

    /// Removes the cluster's drop-ins, and returns whether systemd must reload. During a shutdown, each of them would hold up
    /// the unit's stop until Pacemaker has stopped, which waits for that stop.
    pub fn give_back(&self) -> bool {
        let files = std::fs::read_dir(self.drop_in().with_file_name("")).into_iter().flatten().flatten();
        for file in files {
            let name = file.file_name();
            if name == DROP_IN || name.to_string_lossy().starts_with(CHECK_DROP_IN_PREFIX) {
                // A check may be removing its own just now.
                let _ = std::fs::remove_file(file.path());
            }
        }

        // The drop-in of a check that has stopped is gone, but still loaded.
        self.has_systemd()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_action_gets_its_result_only_after_a_queued_job() {
        for action in [Task::Monitor, Task::Start, Task::Stop] {
            let is_queued = std::cell::Cell::new(true);
            let attempt = || Outcome::of(if is_queued.get() { OcfExit::NOT_RUNNING } else { OcfExit::OK });
            assert_eq!(after_jobs(&action, || is_queued.replace(false), attempt).exit, OcfExit::OK);
        }

        let dead = Outcome::of(OcfExit::NOT_RUNNING);
        assert_eq!(after_jobs(&Task::Monitor, || false, || dead.clone()), dead);
    }

    #[test]
    fn names_of_units() {
        let name = |text| Unit::new(text, "/x").name;
        assert_eq!(
            ["web", "web.socket", "a.b", "web@1"].map(name),
            ["web.service", "web.socket", "a.b.service", "web@1.service"]
        );
    }

    #[test]
    fn unit_metadata_has_the_agent_format() {
        let text = Unit::new("web@1", "/x").metadata("Shop & \"co\"");
        assert!(
            text.contains(r#"<resource-agent name="web@1" "#) && text.contains(">Shop &amp; &quot;co&quot;<")
        );
        assert!(Unit::new("web.socket", "/x").metadata("").contains(r#"name="web.socket""#));
    }

    #[test]
    fn drop_in_exists_while_the_cluster_runs_the_unit() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().join("units");
        assert!(!Unit::new("web", &directory).take(), "systemd does not run this host");
        std::fs::create_dir_all(&directory).unwrap();
        let (service, socket) = (Unit::new("web", &directory), Unit::new("web.socket", &directory));
        assert!(service.take() && socket.take());
        let text = std::fs::read_to_string(directory.join("web.service.d/50-pacemaker.conf")).unwrap();
        assert!(text.contains("\nBefore=pacemaker.service") && text.contains("\n[Service]\nRestart=no\n"));
        assert!(!std::fs::read_to_string(socket.drop_in()).unwrap().contains("Restart"));

        let [of_check, of_user] =
            ["50-relevo-vip-check.conf", "override.conf"].map(|name| service.drop_in().with_file_name(name));
        std::fs::write(&of_check, "").unwrap();
        std::fs::write(&of_user, "").unwrap();
        assert!(service.give_back());
        assert!(!service.drop_in().exists() && !of_check.exists() && of_user.exists());
        assert!(service.give_back(), "a removed drop-in may still be loaded");
    }

    #[test]
    fn an_unanswered_action_is_repeated_only_where_systemd_runs() {
        for (directory, expected) in [("/", OcfExit::OK), ("/nowhere", OcfExit::UNKNOWN_ERROR)] {
            let mut answers = [Err(NoAnswer("no reply".into())), Ok(Outcome::of(OcfExit::OK))].into_iter();
            assert_eq!(
                until_answered(&Unit::new("web", directory), || answers.next().unwrap()).exit,
                expected
            );
        }
    }
}
