//! Follows the state of a unit through systemd's signals. While there is no bus, each query runs `systemctl`.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use sys::poll::EventFd;

use super::{CHECK_DROP_IN_PREFIX, RUNTIME_UNITS, State, Unit, WATCHED_PREFIX, bus, control};

const RELOAD_TIMEOUT: Duration = Duration::from_secs(5);
const RECONNECT_DELAY: Duration = Duration::from_secs(5);

pub(crate) struct UnitWatch {
    unit: Unit,
    /// `None` while the bus does not answer.
    state: Mutex<Option<State>>,
}

impl UnitWatch {
    /// Starts a thread that lasts as long as the process, and notifies `changed`.
    pub fn start(name: &str, changed: Arc<EventFd>) -> Arc<UnitWatch> {
        let watch = Arc::new(UnitWatch { unit: Unit::new(name, RUNTIME_UNITS), state: Mutex::new(None) });
        let shared = watch.clone();
        std::thread::spawn(move || {
            let store = |value| *shared.state.lock().unwrap_or_else(PoisonError::into_inner) = value;
            loop {
                bus::follow(&shared.unit, |state| {
                    store(Some(state));
                    changed.notify();
                });
                store(None);
                std::thread::sleep(RECONNECT_DELAY);
            }
        });
        watch
    }

    pub fn name(&self) -> &str {
        &self.unit.name
    }

    pub fn state(&self) -> State {
        let known = *self.state.lock().unwrap_or_else(PoisonError::into_inner);
        known.unwrap_or_else(|| control::state(&self.unit))
    }
}

/// A drop-in that makes systemd stop the cluster before a unit, so that a virtual IP leaves while its service still answers.
/// A unit that the cluster has only found running has no other drop-in.
pub(crate) struct ShutdownOrder {
    directory: PathBuf,
    file: PathBuf,
    /// See [`WATCHED_PREFIX`].
    marker: PathBuf,
}

impl ShutdownOrder {
    pub fn new(unit: &str, check: &str) -> ShutdownOrder {
        let directory = Path::new(RUNTIME_UNITS).join(format!("{}.d", Unit::new(unit, RUNTIME_UNITS).name));
        ShutdownOrder {
            file: directory.join(format!("{CHECK_DROP_IN_PREFIX}{check}.conf")),
            marker: directory.join(format!("{WATCHED_PREFIX}{check}.check")),
            directory,
        }
    }

    /// The check works without the drop-in, so a failure is only reported.
    pub fn install(&self) {
        if !Path::new(RUNTIME_UNITS).is_dir() || self.file.exists() && self.marker.exists() {
            return;
        }
        if let Err(error) = self.write() {
            sys::errln!("{}: {error}", self.file.display());
        }
    }

    fn write(&self) -> std::io::Result<()> {
        std::fs::create_dir_all(&self.directory)?;
        std::fs::write(&self.marker, "")?;
        std::fs::write(&self.file, "[Unit]\nBefore=pacemaker.service relevo.service\n")?;
        sys::service::systemctl(&["daemon-reload"]).run(RELOAD_TIMEOUT)?;
        Ok(())
    }

    /// systemd is not reloaded, because during a shutdown the order must last until the cluster stops the unit.
    pub fn remove(&self) {
        // It may never have been installed.
        let _ = std::fs::remove_file(&self.file);
        let _ = std::fs::remove_file(&self.marker);
    }
}
