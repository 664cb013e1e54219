//! The running cluster's configuration, through the manager on this node.

use std::time::{Duration, Instant};

use corosync_client::{Cpg, CpgEvent, Guarantee};
use pacemaker_client::{Cib, Controller, Error, Place};
use xml::Document;

use crate::store::{CLIENT, Store, StoreError};

/// Connected when first used.
#[derive(Debug, Default)]
pub struct LiveStore {
    cib: Option<Cib>,
}

/// How often to look whether the cluster has settled.
const IDLE_POLL: Duration = Duration::from_millis(10);
/// Looks in a row that must find it at rest where nobody knows what is still on its way to the DC.
const BLIND_LOOKS: u32 = 30;
/// The same where the ring is emptied between them: an agent's attribute goes round once to the DC, and once more into the CIB.
const SURE_LOOKS: u32 = 3;
/// A ring that takes longer for a message is being formed anew.
const ROUND_LIMIT: Duration = Duration::from_secs(1);

/// A process group of this command alone. The ring keeps one order for all groups, so a message that comes back shows that
/// those before it have arrived.
struct Echo(Cpg);

impl Echo {
    /// `None` for a user who may not talk to the engine.
    fn open() -> Option<Echo> {
        let mut cpg = Cpg::open().ok()?;
        let group = format!("pcs-wait-{}-{}", cpg.local_node().ok()?, std::process::id());
        cpg.join(group.as_bytes(), false).ok()?;
        Some(Echo(cpg))
    }

    fn go_round(mut self) -> Option<Echo> {
        self.0.mcast(Guarantee::Agreed, &[b"echo"]).ok()?;
        let start = Instant::now();
        while start.elapsed() < ROUND_LIMIT {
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
    /// Our DC is busy from the moment at which a change arrives. Pacemaker's hears of it later, from another process.
    fn is_led_by_ours(&mut self) -> bool {
        let Ok(options) = self.cib().and_then(|cib| cib.query(Some("crm_config"), 0)) else { return false };
        let version =
            options.root_element().descendants().find(|pair| pair.attr("name") == Some("dc-version"));
        version.and_then(|pair| pair.attr("value")).is_some_and(|version| version.contains("-relevo."))
    }

    fn cib(&mut self) -> Result<&mut Cib, Error> {
        match self.cib {
            Some(ref mut cib) => Ok(cib),
            None => Ok(self.cib.insert(Cib::open(CLIENT, &Place::Live)?)),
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
        let deadline = limit_s.map(|s| Instant::now() + Duration::from_secs(s));
        let mut controller = Controller::open("pcs", &Place::Live).map_err(unreadable)?;
        let mut echo = self.is_led_by_ours().then(Echo::open).flatten();
        let mut quiet = 0;
        loop {
            let idle = controller.ping(None).map_err(unreadable)?.state == "S_IDLE";
            quiet = if idle { quiet + 1 } else { 0 };
            if quiet >= if echo.is_some() { SURE_LOOKS } else { BLIND_LOOKS } {
                return Ok(());
            }
            if !idle && deadline.is_some_and(|d| Instant::now() >= d) {
                return Err(StoreError::Timeout);
            }
            if idle {
                echo = echo.and_then(Echo::go_round);
            }
            std::thread::sleep(IDLE_POLL);
        }
    }
}
