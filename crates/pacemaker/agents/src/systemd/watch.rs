//! Follows the state of a unit through systemd's signals. While there is no bus, each query runs `systemctl`.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use sys::poll::EventFd;

use super::{RUNTIME_UNITS, Unit, bus, control};

const RECONNECT_DELAY: Duration = Duration::from_secs(5);

pub(crate) struct UnitWatch {
    unit: Unit,
    /// `None` while the bus does not answer.
    is_active: Mutex<Option<bool>>,
}

impl UnitWatch {
    /// Starts a thread that lasts as long as the process, and notifies `changed`.
    pub fn start(name: &str, changed: Arc<EventFd>) -> Arc<UnitWatch> {
        let watch = Arc::new(UnitWatch { unit: Unit::new(name, RUNTIME_UNITS), is_active: Mutex::new(None) });
        let shared = watch.clone();
        std::thread::spawn(move || {
            let store = |value| *shared.is_active.lock().unwrap_or_else(PoisonError::into_inner) = value;
            loop {
                bus::follow(&shared.unit, |is_active| {
                    store(Some(is_active));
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

    pub fn is_active(&self) -> bool {
        let known = *self.is_active.lock().unwrap_or_else(PoisonError::into_inner);
        known.unwrap_or_else(|| control::is_active(&self.unit))
    }
}
