//! What becomes of a file that a node has loaded. `relevo run --reload` waits for that, so that automation sees a refusal.

use std::fmt;
use std::time::{Duration, Instant};

use cib_model::vip::file;
use pacemaker_client::{Attributes, LiveCib, Place};
use serde::{Deserialize, Serialize};

use crate::{CLIENT, agreement};

/// The private node attribute with an [`agreement::round`], and the reasons for which the cluster has refused its file.
pub(crate) const REFUSAL: &str = "relevo-file-refusal";
/// Below the 90 s after which systemd ends a reload.
const PATIENCE: Duration = Duration::from_secs(45);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// One load of a file.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Awaited {
    pub node: String,
    /// See [`file::Loaded::load`].
    pub load: String,
}

pub(crate) enum Verdict {
    InForce,
    /// These nodes have loaded another file, or none.
    Pending(Vec<String>),
    Refused(String),
    Unknown,
}

impl Verdict {
    pub fn is_refusal(&self) -> bool {
        matches!(self, Verdict::Refused(_))
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::InForce => write!(f, "It is in force"),
            Verdict::Pending(nodes) => {
                write!(f, "It takes effect when it has also been loaded on {}", nodes.join(", "))
            }
            Verdict::Refused(reasons) => write!(
                f,
                "The cluster refuses it, and keeps the earlier definition: {reasons}\n\
                 Correct the file on each host, because a host that starts alone follows its own"
            ),
            Verdict::Unknown => write!(f, "It is not known to be in force yet; see 'relevo status'"),
        }
    }
}

pub(crate) fn wait(awaited: &Awaited) -> Verdict {
    let began = Instant::now();
    while began.elapsed() < PATIENCE {
        // Pacemaker may still be starting.
        if let Ok(Some(verdict)) = look(awaited) {
            return verdict;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Verdict::Unknown
}

fn look(awaited: &Awaited) -> Result<Option<Verdict>, pacemaker_client::Error> {
    let cib = LiveCib::open(CLIENT)?.query(None, 0)?;
    let members = file::members(&cib);
    let own = members.get(awaited.node.as_str()).and_then(Option::as_ref);
    let Some(own) = own.filter(|own| own.load == awaited.load) else { return Ok(None) };
    if file::in_force(&cib) == Some(&own.digest) {
        return Ok(Some(Verdict::InForce));
    }

    let others =
        members.iter().filter(|(_, loaded)| loaded.as_ref().is_none_or(|it| it.digest != own.digest));
    let others = Vec::from_iter(others.map(|(name, _)| name.to_string()));
    if !others.is_empty() {
        return Ok(Some(Verdict::Pending(others)));
    }

    let round = agreement::round(&members);
    let published = Attributes::open(CLIENT, &Place::Live)?.query(REFUSAL, None)?;
    let mut refusals = published
        .iter()
        .filter_map(|found| serde_json::from_str::<(String, String)>(found.value.as_ref()?).ok());
    Ok(refusals.find(|(of, _)| *of == round).map(|(_, reasons)| Verdict::Refused(reasons)))
}
