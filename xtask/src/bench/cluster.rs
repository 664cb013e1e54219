//! A lab with a basic two-node cluster.

use std::path::Path;
use std::time::Duration;

use lab::{LabOptions, Stack, WatchOptions};
use live::Hosts;

/// The timeout of every wait; long enough for upstream's slow start.
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// A lab that is taken down when it goes out of scope.
pub struct Cluster {
    pub lab: Hosts,
}

impl Cluster {
    /// A lab whose first `members` nodes are authenticated to pcsd, and the arguments that name them to pcs.
    pub fn authenticated(options: LabOptions, members: u8) -> Result<(Cluster, String), String> {
        let lab = Hosts::up("bench", options)?;
        let nodes = lab.authenticate(members)?;
        Ok((Cluster { lab }, nodes))
    }

    /// A lab whose first `members` nodes form a cluster without resources.
    pub fn formed(options: LabOptions, members: u8) -> Result<Cluster, String> {
        let cluster = Cluster { lab: Hosts::up("bench", options)? };
        cluster.lab.start_cluster(members, "transport udp")?;
        cluster.until("all nodes are online", |c| c.lab.are_online(members))?;
        Ok(cluster)
    }

    /// Two nodes, set up and running, with the virtual IP on nodo1.
    pub fn up(program: &Path, stack: Stack) -> Result<Cluster, String> {
        let cluster = Cluster::formed(LabOptions { stack, ..LabOptions::new(program) }, 2)?;
        for line in [
            "pcs property set stonith-enabled=false",
            "pcs property set no-quorum-policy=ignore",
            live::CREATE_ADDRESS,
        ] {
            cluster.must("nodo1", line)?;
        }
        cluster.until("the address answers", |c| c.holder().is_some())?;
        Ok(cluster)
    }

    pub fn must(&self, host: &str, line: &str) -> Result<String, String> {
        self.lab.must(host, line)
    }

    pub fn says(&self, line: &str, text: &str) -> bool {
        self.lab.says("nodo1", line, text)
    }

    /// The node that has the virtual IP.
    pub fn holder(&self) -> Option<&'static str> {
        ["nodo1", "nodo2"].into_iter().find(|node| self.lab.has_address(node))
    }

    /// Waits for a condition and returns the elapsed time.
    pub fn until(&self, what: &str, holds: impl Fn(&Cluster) -> bool) -> Result<Duration, String> {
        let waited = live::wait_until(WAIT_TIMEOUT, || holds(self));
        waited.ok_or_else(|| format!("{what}: not after {} s", WAIT_TIMEOUT.as_secs()))
    }

    /// The longest time without an answer while `work` runs, in ms.
    pub fn blackout_ms(&self, work: impl FnOnce(&Cluster) -> Result<(), String>) -> Result<f64, String> {
        let options = WatchOptions { seconds: 180, ..WatchOptions::default() };
        let watch = self.lab.watch(&options).map_err(|error| error.to_string())?;
        std::thread::sleep(Duration::from_millis(300));
        work(self)?;
        std::thread::sleep(Duration::from_millis(500));
        let report = watch.finish().map_err(|error| error.to_string())?;
        Ok(report.longest_gap_us() as f64 / 1000.0)
    }

    /// Waits until both nodes are members and the cluster is idle.
    pub fn settle(&self) -> Result<(), String> {
        self.lab.settle(&["nodo1", "nodo2"], WAIT_TIMEOUT).map_err(|error| error.to_string())
    }
}
