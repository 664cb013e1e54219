//! Recognises the packaged IPaddr2. The built-in agent replaces only those with which the tests compare it.

use std::io::ErrorKind;
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use sys::background::Lookup;

use crate::installed::OCF_ROOT;

/// The agent, and the library with which it chooses the interface.
const FILES: [&str; 2] = ["resource.d/heartbeat/IPaddr2", "lib/heartbeat/findif.sh"];
/// The digests of [`FILES`], as in the package's `md5sums`.
const COMPARED: [(Packaged, [&str; 2]); 2] = [
    (Packaged::Debian12, ["0775b80f09d7969633e9d62c958e5845", "cb6b144a612bb1d967731b5b331fce97"]),
    (Packaged::Debian13, ["ac32866889a8c3c6ccbdb60236e1cbc2", "22b2fa636b45b9acb16819e73bdeaccc"]),
];
/// The files are read again after this time, so that an upgrade or an edit needs no restart of the cluster.
const LIFETIME: Duration = Duration::from_secs(1);

/// The last result, and when it expires.
static KNOWN: Mutex<Option<(Packaged, Option<Instant>)>> = Mutex::new(None);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Packaged {
    Absent,
    /// resource-agents 4.12.0.
    Debian12,
    /// resource-agents 4.16.0.
    Debian13,
    /// Another release, or a modified or unreadable file.
    Other,
}

impl Packaged {
    /// A hung file system delays this only briefly.
    pub(super) fn current() -> Packaged {
        static LOOKUP: Lookup<(), Packaged> = Lookup::new();

        let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((packaged, expiry)) = *known
            && expiry.is_none_or(|expiry| Instant::now() < expiry)
        {
            return packaged;
        }

        let packaged = LOOKUP.latest((), |()| Packaged::read(Path::new(OCF_ROOT))).unwrap_or(Packaged::Other);
        *known = Some((packaged, Some(Instant::now() + LIFETIME)));
        packaged
    }

    /// Makes this process ignore the installed files, to replay the recording of another host.
    pub fn assume(self) {
        *KNOWN.lock().unwrap_or_else(PoisonError::into_inner) = Some((self, None));
    }

    fn read(root: &Path) -> Packaged {
        match FILES.map(|file| std::fs::read(root.join(file))) {
            [Ok(agent), Ok(library)] => {
                let digests = [xml::md5_hex(&agent), xml::md5_hex(&library)];
                let found = COMPARED.iter().find(|(_, known)| digests == *known);
                found.map_or(Packaged::Other, |(packaged, _)| *packaged)
            }
            [Err(error), _] if error.kind() == ErrorKind::NotFound => Packaged::Absent,
            _ => Packaged::Other,
        }
    }
}
