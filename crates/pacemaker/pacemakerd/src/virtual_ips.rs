//! Connects the starts and stops of virtual IPs, and the other nodes' messages, with the crate `connections`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use base::Task;
use cib_model::vip::{
    self, HANDOVER_PARAMETER, Level, MAX_HANDOVER_MS, NEXT_NODE_PARAMETER, Part, RESTART_ATTRIBUTE, VirtualIp,
};
use cib_model::{nodes, status};
use connections::{Connections, Destination, Message, Node, Output};
use event_log::Entry;
use executor::{Finish, FinishStatus, Operation};
use pacemaker_core::{Identity, Input};
use pacemaker_wire::own::connections as wire;
use xml::Document;

use crate::daemon::Daemon;
use crate::events::announcements::{Announcer, now_ms};
use crate::log::Log;

const LOG_NAME: &str = "pacemaker-execd";
/// Runtimes kill a container ten seconds after they have asked it to stop.
const CONTAINER_HANDOVER: Duration = Duration::from_millis(4_500);

pub(crate) struct VirtualIps {
    pub connections: Connections,
    /// The version of the configuration whose addresses `connections` has.
    epochs: Option<cib::Epochs>,
    /// The starts and stops that are running, by call.
    calls: BTreeMap<i32, (Task, IpAddr)>,
    /// What the core has been told.
    handovers: BTreeSet<(String, IpAddr)>,
    is_shutting_down: bool,
}

impl VirtualIps {
    pub fn start(identity: &Identity, announcer: Announcer, log: Log) -> std::io::Result<VirtualIps> {
        let output = move |output| match output {
            Output::Send(message) => announcer.send_to_all(encode(&message)),
            Output::Event(event) => announcer.announce(Entry::new(now_ms(), event)),
            Output::Warning(text) => log.warning(LOG_NAME, &text),
        };
        let connections = Connections::start(Node { id: identity.id, name: identity.name.clone() }, output)?;
        Ok(VirtualIps {
            connections,
            epochs: None,
            calls: BTreeMap::new(),
            handovers: BTreeSet::new(),
            is_shutting_down: false,
        })
    }
}

fn encode(message: &Message) -> String {
    wire::encode(message.encode()).to_text()
}

fn parameter<'a>(operation: &'a Operation, wanted: &str) -> Option<&'a str> {
    operation.parameters.iter().find(|(name, _)| name == wanted).map(|(_, value)| value.as_str())
}

/// Whether a check of this address has failed on the node, or has found a fault of its network.
fn fails_check(cib: &Document, node: &str, address: &str) -> bool {
    let results = vip::find(cib, address).map(|vip| vip.results(node)).unwrap_or_default();
    let state = status::node_named(cib, node);
    results.iter().any(|result| {
        let impairment = state.and_then(|state| state.attribute(&vip::impairment_attribute(result.check)));
        result.level == Some(Level::Failed) || impairment.is_some()
    })
}

/// Whether a check of the service, as opposed to one of the network, has failed on the node.
fn fails_service_check(vip: &VirtualIp<'_>, node: &str) -> bool {
    vip.checks.iter().zip(vip.results(node)).any(|(check, result)| {
        let has = |name| check.resource.parameter(name).is_some();
        result.level == Some(Level::Failed) && ["unit", "check", "command"].into_iter().any(has)
    })
}

impl Daemon {
    /// Call once per iteration of the event loop, and after each message about connections.
    pub(crate) fn follow_virtual_ips(&mut self) {
        self.follow_configured_addresses();
        let own = &mut self.virtual_ips;
        if !own.is_shutting_down && self.pacemaker.controller().is_shutting_down() {
            own.is_shutting_down = true;
            if sys::service::is_in_container() {
                own.connections.end_handovers_within(CONTAINER_HANDOVER);
            }
        }
        if own.is_shutting_down {
            for message in own.connections.decline_handovers() {
                self.send_if_room(encode(&message));
            }
        }

        let own = &mut self.virtual_ips;
        if let Err(error) = own.connections.review() {
            self.log.warning(
                LOG_NAME,
                &format!("Cannot record the handovers, so commands do not wait for them: {error}"),
            );
        }

        let handovers = own.connections.handovers().iter().map(|it| (it.node.clone(), it.address)).collect();
        if own.handovers != handovers {
            own.handovers.clone_from(&handovers);
            self.handle_input(Input::Handovers(handovers));
        }
    }

    fn follow_configured_addresses(&mut self) {
        let cib = self.pacemaker.copy();
        if self.virtual_ips.epochs.replace(cib.epochs()) != Some(cib.epochs()) {
            let all = vip::all(cib);
            let connections = &mut self.virtual_ips.connections;
            connections.configure(all.iter().flat_map(|vip| vip.addresses()).map(|(_, ip)| ip).collect());
            if all.iter().any(|vip| vip.handover_ms().is_some()) {
                connections.expect_handovers();
            }
        }
    }

    pub(crate) fn receive_connections(&mut self, from: Node, text: &str) {
        if let Some(message) = Message::decode(text) {
            self.virtual_ips.connections.handle_message(from, message);
            self.follow_virtual_ips();
        }
    }

    pub(crate) fn before_operation(&mut self, call_id: i32, operation: &Operation) {
        if operation.agent.kind != agents::ipaddr2::AGENT.name {
            return;
        }
        let Some(address) = parameter(operation, "ip").and_then(|text| text.trim().parse().ok()) else {
            return;
        };
        self.follow_configured_addresses();

        let result = match operation.task {
            // The configuration may no longer have the address of a stop.
            Task::Stop => {
                let is_configured = self.virtual_ips.connections.is_configured(address);
                let destination = if is_configured { self.destination(operation) } else { Destination::Away };
                self.virtual_ips.connections.before_stop(address, &destination)
            }
            Task::Start if self.virtual_ips.connections.is_configured(address) => {
                let parameters =
                    || agents::Parameters::new(&operation.resource, operation.parameters.clone());
                self.virtual_ips
                    .connections
                    .before_start(address, || agents::ipaddr2::interface(&parameters()))
            }
            _ => return,
        };

        self.virtual_ips.calls.insert(call_id, (operation.task.clone(), address));
        if let Err(error) = result {
            self.log.warning(
                LOG_NAME,
                &format!("The connections of {address} are reset instead of handed over: {error}"),
            );
        }
    }

    fn destination(&self, stop: &Operation) -> Destination {
        let own = &self.identity.name;
        let Some(node) = parameter(stop, NEXT_NODE_PARAMETER) else {
            let until_s = self.pacemaker.own_attribute(RESTART_ATTRIBUTE).and_then(|text| text.parse().ok());
            let is_restart = until_s.is_some_and(|until_s: i64| sys::clock::now_s() < until_s);
            return if is_restart {
                Destination::Here
            } else {
                self.destination_without_successor(&stop.resource)
            };
        };
        if node == own {
            return Destination::Here;
        }

        // Only the built-in agent knows that a lingering copy of its address does not count.
        let time_ms = parameter(stop, HANDOVER_PARAMETER).and_then(base::configured_interval_ms);
        match time_ms.filter(|ms| *ms > 0 && stop.is_instant) {
            Some(ms) if !fails_check(self.pacemaker.copy(), own, &stop.resource) => Destination::Handover {
                node: node.into(),
                time: Duration::from_millis(ms.min(MAX_HANDOVER_MS.into())),
            },
            _ => Destination::Away,
        }
    }

    fn destination_without_successor(&self, address: &str) -> Destination {
        let (cib, own) = (self.pacemaker.copy(), self.identity.name.as_str());
        let Some(vip) = vip::find(cib, address) else { return Destination::Away };

        let is_disabled = vip
            .parts(Part::Address)
            .any(|one| one.is_disabled() && [address, vip.leader.id()].contains(&one.id()));
        let is_in_standby = nodes::all(cib).any(|node| node.name() == Some(own) && node.flag("standby"));
        if is_disabled || is_in_standby || self.pacemaker.controller().is_shutting_down() {
            return Destination::Away;
        }

        let has_delay = vip.checks.iter().any(|check| check.resource.parameter("stable_ms").is_some());
        if vip.preferred_node() == Some(own) && !has_delay && !fails_service_check(&vip, own) {
            return Destination::Returning;
        }

        Destination::Undecided
    }

    /// Call before the core gets the result, so that the other nodes hear of a handover first.
    pub(crate) fn after_operation(&mut self, call_id: i32, finish: &Finish) {
        let Some((task, address)) = self.virtual_ips.calls.remove(&call_id) else { return };
        let has_succeeded = finish.status == FinishStatus::Done && finish.rc == 0;

        let connections = &mut self.virtual_ips.connections;
        let message = match task {
            Task::Start => connections.after_start(address, has_succeeded),
            _ => connections.after_stop(address, has_succeeded),
        };
        if let Some(message) = message {
            self.send_if_room(encode(&message));
        }
    }
}
