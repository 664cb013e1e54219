//! The CIB of the running cluster, accessed through Pacemaker on this node.

use std::time::{Duration, Instant};

use corosync_client::{Cpg, CpgEvent, Guarantee};
use pacemaker_client::{Cib, Controller, Error, Place};
use xml::Document;

use crate::store::{CLIENT, Store, StoreError};

/// Connects on first use.
#[derive(Debug)]
pub struct LiveStore {
    cib: Option<Cib>,
    client: &'static str,
}

impl Default for LiveStore {
    fn default() -> Self {
        LiveStore::for_client(CLIENT)
    }
}

/// The shortest and the longest interval between checks of whether the cluster is idle.
const IDLE_POLL: Duration = Duration::from_millis(10);
const SLOW_POLL: Duration = Duration::from_millis(500);
/// Consecutive idle checks that are required when messages may still be in flight to the DC.
const IDLE_CHECKS: u32 = 30;
/// The same when the ring is flushed between checks. An agent's attribute update takes one rotation to reach the DC, and
/// another to reach the CIB.
const IDLE_CHECKS_WITH_FLUSH: u32 = 3;
/// If a message takes longer than this, the ring is re-forming.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);
/// The question to the DC is repeated after this time, because it is lost if the DC leaves before it answers.
const PING_TIMEOUT: Duration = Duration::from_secs(1);

/// The pause between two checks in a wait that began at `start`. It grows with the wait, so that on a slow node the checks do
/// not take the processor from the agents that they wait for.
pub fn pause(start: Instant) -> Duration {
    (start.elapsed() / 100).clamp(IDLE_POLL, SLOW_POLL)
}

/// A private process group. The ring orders the messages of all groups together, so when our own message is delivered, all
/// earlier ones have been delivered too.
struct Echo(Cpg);

impl Echo {
    /// `None` if the user may not connect to Corosync.
    fn open() -> Option<Echo> {
        let mut cpg = Cpg::open().ok()?;
        let group = format!("pcs-wait-{}-{}", cpg.local_node().ok()?, std::process::id());
        cpg.join(group.as_bytes(), false).ok()?;
        Some(Echo(cpg))
    }

    fn flush(mut self) -> Option<Echo> {
        self.0.mcast(Guarantee::Agreed, &[b"echo"]).ok()?;
        let start = Instant::now();
        while start.elapsed() < FLUSH_TIMEOUT {
            match self.0.poll_event().ok()? {
                Some(CpgEvent::Message { .. }) => return Some(self),
                Some(_) => {}
                None => std::thread::sleep(Duration::from_millis(1)),
            }
        }
        None
    }
}

impl LiveStore {
    /// A store whose changes are attributed to this program in `update-client` and in the event log.
    pub fn for_client(client: &'static str) -> LiveStore {
        LiveStore { cib: None, client }
    }

    /// A Relevo DC is busy as soon as a change arrives. An upstream DC learns of it later, from another process.
    fn is_dc_relevo(&mut self) -> bool {
        let Ok(options) = self.cib().and_then(|cib| cib.query(Some("crm_config"), 0)) else { return false };
        let version =
            options.root_element().descendants().find(|pair| pair.attr("name") == Some("dc-version"));
        version.and_then(|pair| pair.attr("value")).is_some_and(|version| version.contains("-relevo."))
    }

    fn cib(&mut self) -> Result<&mut Cib, Error> {
        match self.cib {
            Some(ref mut cib) => Ok(cib),
            None => Ok(self.cib.insert(Cib::open(self.client, &Place::Live)?)),
        }
    }
}

fn unreadable(error: Error) -> StoreError {
    match error {
        Error::NotConnected => StoreError::NotRunning,
        other => StoreError::Unreadable(other.to_string()),
    }
}

impl Store for LiveStore {
    fn expect_restart(&mut self) {
        self.cib = None;
    }

    fn load(&mut self) -> Result<Document, StoreError> {
        self.cib().and_then(|cib| cib.query(None, 0)).map_err(unreadable)
    }

    fn save(&mut self, before: &Document, after: &Document) -> Result<(), StoreError> {
        let result = self.cib().and_then(|cib| cib.apply(before, after));
        result.map_err(|error| match error {
            Error::NotConnected => StoreError::NotRunning,
            refused if refused.cib().is_some() => StoreError::Refused(refused.explained()),
            other => StoreError::Unanswered(other.explained()),
        })
    }

    fn place(&self) -> Place {
        Place::Live
    }

    fn local_node(&mut self) -> Result<String, StoreError> {
        let info =
            Controller::open("pcs", &Place::Live).and_then(|mut c| c.node_info(None)).map_err(unreadable)?;
        info.name.ok_or_else(|| StoreError::Unreadable("the local node has no name yet".into()))
    }

    fn wait_idle(&mut self, limit_s: Option<u64>) -> Result<(), StoreError> {
        let start = Instant::now();
        let deadline = limit_s.map(|s| start + Duration::from_secs(s));
        let mut controller = Controller::open("pcs", &Place::Live).map_err(unreadable)?;
        controller.limit(PING_TIMEOUT);
        let mut echo = self.is_dc_relevo().then(Echo::open).flatten();
        let mut quiet = 0;
        loop {
            let idle = match controller.ping(None) {
                Ok(dc) => dc.state == "S_IDLE",
                Err(Error::Timeout) => false,
                Err(error) => return Err(unreadable(error)),
            };
            quiet = if idle { quiet + 1 } else { 0 };
            if quiet >= if echo.is_some() { IDLE_CHECKS_WITH_FLUSH } else { IDLE_CHECKS } {
                return Ok(());
            }
            if !idle && deadline.is_some_and(|d| Instant::now() >= d) {
                return Err(StoreError::Timeout);
            }
            if idle {
                echo = echo.and_then(Echo::flush);
            }
            std::thread::sleep(if idle { IDLE_POLL } else { pause(start) });
        }
    }
}
