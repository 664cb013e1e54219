//! Finds the network namespace on this host that has an address. That tells a container from another host, to which this
//! one only routes.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use sys::namespace::{self, Kinds};
use sys::rtnl::Rtnl;

/// How long a search remains valid for the addresses that it was asked for.
const VALIDITY: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct Containers {
    /// The namespaces that have each address.
    found: BTreeMap<IpAddr, Vec<PathBuf>>,
    asked: BTreeSet<IpAddr>,
    searched_at: Option<Instant>,
}

impl Containers {
    /// The namespaces that have any of these addresses, each with those that it has.
    pub fn with_addresses(
        &mut self,
        wanted: &BTreeSet<IpAddr>,
    ) -> io::Result<BTreeMap<PathBuf, Vec<IpAddr>>> {
        let is_valid = self.searched_at.is_some_and(|at| at.elapsed() < VALIDITY);
        let is_known = |ip| match self.found.get(ip) {
            Some(paths) => paths.iter().all(|path| path.exists()),
            None => self.asked.contains(ip),
        };
        if !wanted.iter().all(|ip| is_valid && is_known(ip)) {
            self.search()?;
            self.asked.clone_from(wanted);
        }

        let mut namespaces: BTreeMap<PathBuf, Vec<IpAddr>> = BTreeMap::new();
        for ip in wanted {
            for path in self.found.get(ip).into_iter().flatten() {
                namespaces.entry(path.clone()).or_default().push(*ip);
            }
        }
        Ok(namespaces)
    }

    fn search(&mut self) -> io::Result<()> {
        self.found.clear();
        for path in other_namespaces()? {
            // The container may have ended meanwhile. Without CAP_SYS_ADMIN, none can be entered.
            let Ok(addresses) = inside(&path, || Rtnl::open()?.addresses()) else { continue };
            for address in addresses.iter().filter(|address| !address.ip.is_loopback()) {
                self.found.entry(address.ip).or_default().push(path.clone());
            }
        }

        self.searched_at = Some(Instant::now());
        Ok(())
    }
}

/// One path for each network namespace that has a process, except this thread's own.
fn other_namespaces() -> io::Result<Vec<PathBuf>> {
    let mut seen = BTreeSet::from([fs::metadata("/proc/thread-self/ns/net")?.ino()]);
    let mut paths = Vec::new();
    for entry in fs::read_dir("/proc")? {
        let entry = entry?;
        if !entry.file_name().as_encoded_bytes().iter().all(u8::is_ascii_digit) {
            continue;
        }

        let path = entry.path().join("ns/net");
        if fs::metadata(&path).is_ok_and(|namespace| seen.insert(namespace.ino())) {
            paths.push(path);
        }
    }
    Ok(paths)
}

/// Runs `work` in another network namespace. A socket that it opens stays there.
pub(crate) fn inside<T: Send>(path: &Path, work: impl FnOnce() -> sys::Result<T> + Send) -> io::Result<T> {
    let target = File::open(path)?;
    in_thread(|| {
        namespace::enter(&target, Kinds::NET)?;
        Ok(work()?)
    })
}

/// Runs `work` in a thread that ends with it, so that it may change its namespace.
pub(crate) fn in_thread<T: Send>(work: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().spawn_scoped(scope, work)?;
        thread.join().map_err(|_| io::Error::other("internal error in a thread"))?
    })
}
