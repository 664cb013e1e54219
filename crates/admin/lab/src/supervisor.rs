//! Starts and stops the services of a host, as process 1.

use crate::boot::{BIN_DIRECTORY, RUN_DIRECTORY};
use crate::services::Service;
use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};
use sys::ChildExit;
use sys::signal::{SIGKILL, SIGTERM, kill, kill_group};

/// Timeout for a service to become ready.
const START_TIMEOUT: Duration = Duration::from_secs(90);
/// Polling interval for a service that is starting or stopping.
const LOOK_INTERVAL: Duration = Duration::from_millis(3);
/// Maximum restarts of a repeatedly failing service, and the time window in which they are counted.
const RESTART_BURST: usize = 5;
const RESTART_WINDOW: Duration = Duration::from_secs(25);
/// File that lists the services to start when the host boots.
const ENABLED_FILE: &str = "/etc/relevo-lab/enabled";
/// PATH of everything that runs in a host.
pub(crate) const PATH: &str = "/run/relevo/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// State of a service, as systemd names it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Activity {
    #[default]
    Inactive,
    Activating,
    Active,
    Deactivating,
    Failed,
}

impl Activity {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Activity::Inactive => "inactive",
            Activity::Activating => "activating",
            Activity::Active => "active",
            Activity::Deactivating => "deactivating",
            Activity::Failed => "failed",
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Unit {
    pub(crate) activity: Activity,
    /// Programs that run, the main one last.
    pub(crate) pids: Vec<i32>,
    pub(crate) since: Option<SystemTime>,
    /// The main program's last exit status.
    pub(crate) last_exit: Option<ChildExit>,
    restarts: Vec<Instant>,
}

#[derive(Debug, Default)]
struct State {
    units: HashMap<&'static str, Unit>,
    /// Exit statuses that have not been collected yet.
    exits: HashMap<i32, ChildExit>,
}

/// All services of the host.
#[derive(Debug)]
pub(crate) struct Supervisor {
    services: Vec<Service>,
    state: Mutex<State>,
    /// See [`Supervisor::begin_work`].
    work: HashMap<&'static str, Mutex<()>>,
    /// Held while spawning a process, so that it is not reaped before its PID is known.
    spawning: Mutex<()>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Supervisor {
    pub(crate) fn new(services: Vec<Service>) -> Supervisor {
        let units = services.iter().map(|s| (s.name, Unit::default())).collect();
        let state = Mutex::new(State { units, exits: HashMap::new() });
        let work = services.iter().map(|s| (s.name, Mutex::new(()))).collect();
        Supervisor { services, state, work, spawning: Mutex::new(()) }
    }

    /// Serialises the starts and stops of a service and of those that require it. Unrelated services must not wait, because
    /// Pacemaker stops its systemd resources during its own stop.
    fn begin_work(&self, name: &str) -> Option<MutexGuard<'_, ()>> {
        match self.service(name)?.requires.first() {
            Some(required) => self.begin_work(required),
            None => self.work.get(name).map(lock),
        }
    }

    pub(crate) fn services(&self) -> &[Service] {
        &self.services
    }

    pub(crate) fn service(&self, name: &str) -> Option<&Service> {
        self.services.iter().find(|s| s.name == name)
    }

    /// Calls a function with a service's state.
    pub(crate) fn with_unit<T>(&self, name: &str, look: impl FnOnce(&Unit) -> T) -> Option<T> {
        lock(&self.state).units.get(name).map(look)
    }

    pub(crate) fn activity(&self, name: &str) -> Activity {
        self.with_unit(name, |u| u.activity).unwrap_or_default()
    }

    fn update(&self, name: &str, change: impl FnOnce(&mut Unit)) {
        if let Some(unit) = lock(&self.state).units.get_mut(name) {
            change(unit);
        }
    }

    /// Reaps exited children. Returns the services to restart, each with its delay.
    pub(crate) fn reap(&self) -> Vec<(&'static str, Duration)> {
        let _guard = lock(&self.spawning);
        let mut again = Vec::new();
        while let Some((pid, exit)) = sys::namespace::reap_any() {
            let mut state = lock(&self.state);
            state.exits.insert(pid, exit);
            for service in &self.services {
                let Some(unit) = state.units.get_mut(service.name) else { continue };
                if unit.activity == Activity::Active && unit.pids.last() == Some(&pid) {
                    again.extend(main_program_ended(service, unit, exit));
                }
            }
            // Only recent exit statuses are ever needed.
            if state.exits.len() > 4096 {
                state.exits.clear();
            }
        }
        again
    }

    fn exit_of(&self, pid: i32) -> Option<ChildExit> {
        lock(&self.state).exits.get(&pid).copied()
    }

    /// Starts a service and what it requires; returns when it is ready.
    pub(crate) fn start(&self, name: &str) -> Result<(), String> {
        let _guard = self.begin_work(name);
        self.start_with_requirements(name)
    }

    /// Restarts a failed service, unless another request has changed its state meanwhile.
    pub(crate) fn start_after_failure(&self, name: &str) {
        let _guard = self.begin_work(name);
        if self.activity(name) == Activity::Failed {
            let _ = self.start_with_requirements(name);
        }
    }

    fn start_with_requirements(&self, name: &str) -> Result<(), String> {
        let Some(service) = self.service(name) else { return Err(format!("Unit {name}.service not found.")) };
        for required in service.requires {
            self.start_with_requirements(required)?;
        }
        if self.activity(name) == Activity::Active {
            return Ok(());
        }
        self.start_one(service)
    }

    fn start_one(&self, service: &Service) -> Result<(), String> {
        self.update(service.name, |u| {
            *u = Unit {
                activity: Activity::Activating,
                restarts: std::mem::take(&mut u.restarts),
                ..Unit::default()
            };
        });
        let outcome = self.launch(service);
        self.update(service.name, |u| {
            u.since = Some(SystemTime::now());
            u.activity = if outcome.is_ok() { Activity::Active } else { Activity::Failed };
        });
        if outcome.is_err() {
            self.kill_rest(service);
        }
        outcome
    }

    fn launch(&self, service: &Service) -> Result<(), String> {
        let mut main = 0;
        let start = Instant::now();
        for program in &service.programs {
            if let Some(file) = program.makes {
                // A file left by an earlier run would falsely signal readiness.
                let _ = std::fs::remove_file(file);
            }
            let guard = lock(&self.spawning);
            let pid = spawn(service, program).map_err(|e| format!("{}: {e}", program.words.join(" ")))?;
            lock(&self.state).exits.remove(&pid);
            drop(guard);
            self.update(service.name, |u| u.pids.push(pid));
            main = pid;
            let is_ready = || program.makes.is_none_or(|file| Path::new(file).exists());
            self.wait_for(service, pid, start, is_ready)?;
        }
        self.wait_for(service, main, start, || service.ready.is_reached())
    }

    /// Waits until a program is ready, exits or times out.
    fn wait_for(
        &self,
        service: &Service,
        pid: i32,
        start: Instant,
        is_ready: impl Fn() -> bool,
    ) -> Result<(), String> {
        loop {
            if let Some(exit) = self.exit_of(pid) {
                self.update(service.name, |u| u.last_exit = Some(exit));
                return Err(format!("program exited: {}", describe(exit)));
            }
            if is_ready() {
                return Ok(());
            }
            if start.elapsed() > START_TIMEOUT {
                return Err("timed out waiting for it to become ready".to_owned());
            }
            std::thread::sleep(LOOK_INTERVAL);
        }
    }

    /// Runs a further program of a service, such as the one that reloads it, and waits until that has succeeded.
    pub(crate) fn run_once(&self, name: &str, words: &'static [&'static str]) -> Result<(), String> {
        let service = self.service(name).ok_or_else(|| format!("Unit {name}.service not found."))?;
        let guard = lock(&self.spawning);
        let pid = spawn(service, &crate::services::program(words)).map_err(|error| error.to_string())?;
        lock(&self.state).exits.remove(&pid);
        drop(guard);

        let start = Instant::now();
        while start.elapsed() < START_TIMEOUT {
            match self.exit_of(pid) {
                Some(ChildExit::Code(0)) => return Ok(()),
                Some(exit) => return Err(format!("program exited: {}", describe(exit))),
                None => std::thread::sleep(LOOK_INTERVAL),
            }
        }
        Err("timed out waiting for the program".to_owned())
    }

    /// Stops a service and those that require it, and waits until it has exited.
    pub(crate) fn stop(&self, name: &str) -> Result<(), String> {
        let _guard = self.begin_work(name);
        self.stop_with_dependants(name)
    }

    /// Restarts a service and the running services that require it (as `Requires=` does).
    pub(crate) fn restart(&self, name: &str) -> Result<(), String> {
        let _guard = self.begin_work(name);
        let ran: Vec<&str> = self
            .services
            .iter()
            .filter(|other| other.requires.contains(&name) && self.activity(other.name) == Activity::Active)
            .map(|other| other.name)
            .collect();
        self.stop_with_dependants(name)?;
        self.start_with_requirements(name)?;
        ran.into_iter().try_for_each(|other| self.start_with_requirements(other))
    }

    fn stop_with_dependants(&self, name: &str) -> Result<(), String> {
        let Some(service) = self.service(name) else {
            return Err(format!("Unit {name}.service not loaded."));
        };
        for other in &self.services {
            if other.requires.contains(&service.name) && self.activity(other.name) != Activity::Inactive {
                self.stop_with_dependants(other.name)?;
            }
        }
        if matches!(self.activity(name), Activity::Active | Activity::Activating) {
            self.stop_one(service);
        }
        self.update(name, |u| u.activity = Activity::Inactive);
        Ok(())
    }

    fn stop_one(&self, service: &Service) {
        self.update(service.name, |u| u.activity = Activity::Deactivating);
        let main = self.with_unit(service.name, |u| u.pids.last().copied()).flatten();
        if let Some(main) = main {
            // If the signal cannot be sent, the process has already exited.
            let _ = kill(main, SIGTERM);
            let start = Instant::now();
            while self.exit_of(main).is_none() && start.elapsed() < service.stop_timeout {
                std::thread::sleep(LOOK_INTERVAL);
            }
            self.update(service.name, |u| u.last_exit = None);
        }
        self.kill_rest(service);
        self.update(service.name, |u| {
            u.pids.clear();
            u.since = Some(SystemTime::now());
        });
    }

    /// Kills a service's remaining programs and their process groups.
    fn kill_rest(&self, service: &Service) {
        let pids = self.with_unit(service.name, |u| u.pids.clone()).unwrap_or_default();
        for pid in pids {
            if self.exit_of(pid).is_none() {
                let _ = kill(pid, SIGTERM);
                let start = Instant::now();
                while self.exit_of(pid).is_none() && start.elapsed() < Duration::from_secs(2) {
                    std::thread::sleep(LOOK_INTERVAL);
                }
                let _ = kill_group(pid, SIGKILL);
            }
        }
    }

    pub(crate) fn enabled() -> BTreeSet<String> {
        let text = std::fs::read_to_string(ENABLED_FILE).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }

    /// Enables or disables starting a service at boot. Returns false if nothing changed.
    pub(crate) fn set_enabled(name: &str, on: bool) -> std::io::Result<bool> {
        let mut all = Supervisor::enabled();
        let changed = if on { all.insert(name.to_owned()) } else { all.remove(name) };
        let text: String = all.iter().map(|n| format!("{n}\n")).collect();
        std::fs::write(ENABLED_FILE, text)?;
        Ok(changed)
    }
}

fn main_program_ended(
    service: &Service,
    unit: &mut Unit,
    exit: ChildExit,
) -> Option<(&'static str, Duration)> {
    unit.last_exit = Some(exit);
    unit.since = Some(SystemTime::now());
    // Pacemaker exits with 100 to indicate that it must not be restarted.
    let clean = matches!(exit, ChildExit::Code(0 | 100) | ChildExit::Signal(SIGTERM));
    unit.activity = if clean { Activity::Inactive } else { Activity::Failed };
    let pause = service.restart_after.filter(|_| !clean)?;
    unit.restarts.retain(|at| at.elapsed() < RESTART_WINDOW);
    unit.restarts.push(Instant::now());
    (unit.restarts.len() <= RESTART_BURST).then_some((service.name, pause))
}

pub(crate) fn describe(exit: ChildExit) -> String {
    match exit {
        ChildExit::Code(code) => format!("exit status {code}"),
        ChildExit::Signal(number) => format!("signal {number}"),
    }
}

/// File that collects what a service prints.
pub(crate) fn output_file(service: &str) -> PathBuf {
    PathBuf::from(format!("/var/log/{service}.out"))
}

fn spawn(service: &Service, program: &crate::services::Program) -> std::io::Result<i32> {
    use std::os::unix::process::CommandExt;
    let (word, rest) = program.words.split_first().ok_or(std::io::ErrorKind::InvalidInput)?;
    // Searched here because the child's PATH is not ours.
    let path = PathBuf::from(BIN_DIRECTORY).join(word);
    let word = if path.exists() { path } else { PathBuf::from(word) };
    let output = std::fs::OpenOptions::new().create(true).append(true).open(output_file(service.name))?;
    let mut command = Command::new(word);
    sys::child::reset_signals(&mut command);
    let child = command
        .args(rest)
        .env_clear()
        .env("PATH", PATH)
        .env("LANG", "C.UTF-8")
        .env("HOME", "/root")
        .envs(program.environment.iter().copied())
        .current_dir(program.directory.unwrap_or("/"))
        .process_group(0)
        .stdin(Stdio::null())
        .stdout(output.try_clone()?)
        .stderr(output)
        .spawn()?;
    Ok(child.id() as i32)
}

/// True in a host of the lab.
pub(crate) fn is_inside_host() -> bool {
    std::path::Path::new(RUN_DIRECTORY).is_dir()
}
