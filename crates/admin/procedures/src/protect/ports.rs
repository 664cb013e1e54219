//! Asks the fence devices that this node can use for their ports.

use fencer::Registration;
use fencer::lint::{self, Reply};
use pacemaker_client::{Error, Fencer};
use scheduler::{ClusterState, Settings};
use status::protection::{self, Ports};
use xml::Document;

/// How long a device may take for each answer.
const TIMEOUT_S: u32 = 10;

/// The ports that the devices are known to lack. A device that cannot list its ports, or that this node cannot use, has no
/// entry.
pub fn missing_ports(cib: &Document) -> Ports {
    let cluster = ClusterState::read(cib.clone(), &Settings::default());
    let nodes = protection::target_names(&cluster);
    let here = snapshot::live::facts(None).map_or_else(snapshot::live::host_name, |facts| facts.here);
    #[allow(clippy::disallowed_methods, reason = "the actions metadata, list and status change nothing")]
    let Ok(mut fencer) = Fencer::open("relevo") else { return Ports::new() };

    let mut ports = Ports::new();
    for device in scheduler::fence_devices(cib, &here, &Settings::default()) {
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
    ports
}

fn reply(result: Result<String, Error>) -> Reply {
    match result {
        Ok(output) => Reply::Output(output),
        Err(Error::Fencing(error)) => error.agent_exit.map_or(Reply::None, Reply::Failed),
        Err(_) => Reply::None,
    }
}
