//! Asks the fence devices that this node can use for their ports.

use fencer::Registration;
use fencer::lint::{self, Reply};
use pacemaker_client::{Error, Fencer};
use scheduler::{ClusterState, Settings};
use status::protection::{self, Ports, Protection};
use xml::Document;

/// How long a device may take for each answer.
const TIMEOUT_S: u32 = 10;

/// The verdict on fencing, if a device lacks the port of a node.
pub(super) fn check(cib: &Document) -> Option<Protection> {
    let cluster = ClusterState::read(cib.clone(), &Settings::default());
    let nodes = protection::target_names(&cluster);
    let mut fencer = Fencer::open("relevo").ok()?;

    let mut ports = Ports::new();
    for device in scheduler::fence_devices(cib, &super::here(), &Settings::default()) {
        let given = Registration {
            id: device.id.clone(),
            agent: device.agent,
            namespace: None,
            unfences: device.unfences,
            parameters: device.parameters.into_iter().collect(),
        };
        let ask = |action: &str, target: Option<&str>| {
            reply(fencer.execute_for(&device.id, action, target, TIMEOUT_S))
        };
        if let Some(missing) = lint::missing_ports(given, &nodes, ask) {
            ports.insert(device.id, missing);
        }
    }

    if ports.is_empty() {
        return None;
    }
    protection::with_ports(&cluster, &ports).filter(|found| found.remedy.is_some())
}

fn reply(result: Result<String, Error>) -> Reply {
    match result {
        Ok(output) => Reply::Output(output),
        Err(Error::Fencing(error)) => error.agent_exit.map_or(Reply::None, Reply::Failed),
        Err(_) => Reply::None,
    }
}
