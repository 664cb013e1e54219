//! What every part of the daemon may use. A part never calls another one; `core` routes between them.

use base::iso8601::{Moment, Zone};
use cib_model::ClusterOptions;
use controller::Controller;
use executor::Executor;
use jiff::tz::{Offset, TimeZone};

use crate::alerts::Alerts;
use crate::clients::Clients;
use crate::core::{Config, Identity, Now};
use crate::outbox::Outbox;
use crate::output::Log;
use crate::remote_nodes::{NodeResources, Remotes};
use crate::virtual_ips::VirtualIps;

#[derive(Debug)]
pub(crate) struct Shared {
    pub config: Config,
    pub identity: Identity,
    /// The time of the last input.
    pub now: Now,
    pub cib: cib::Replica,
    pub controller: Controller,
    pub executor: Executor,
    /// The resources on this node.
    pub local: NodeResources,
    pub remotes: Remotes,
    pub virtual_ips: VirtualIps,
    pub clients: Clients,
    pub alerts: Alerts,
    pub log: Log,
    pub outbox: Outbox,
}

/// Builds the controller's `Env`. A macro, because it must borrow individual fields.
macro_rules! env {
    ($shared:expr) => {
        controller::Env {
            now_ms: $shared.now.ms,
            wall_s: $shared.now.wall_s,
            zone: $shared.config.zone,
            age: $shared.now.age,
            cib: &$shared.cib,
        }
    };
}
pub(crate) use env;

impl Shared {
    pub fn set_time(&mut self, now: Now) {
        self.now = now;
        self.outbox.set_time(now);
        self.controller.tenures().note_input(now.ms);
    }

    pub fn alert(&mut self, event: &controller::alerts::Event) {
        self.alerts.send(&mut self.outbox, event);
    }

    /// The time at which rules are evaluated.
    pub fn moment(&self) -> Moment {
        Moment { epoch_s: self.now.wall_s, zone: self.config.zone }
    }

    pub fn options(&self) -> ClusterOptions {
        ClusterOptions::of(&self.cib, self.moment())
    }

    /// The current time in `cib-last-written` format.
    pub fn written_now(&self) -> String {
        let offset_s = match self.config.zone {
            Zone::Fixed(offset_s) => offset_s,
            Zone::Local(offset_s_at) => offset_s_at(self.now.wall_s),
        };
        let zone = Offset::from_seconds(offset_s).map_or(TimeZone::UTC, TimeZone::fixed);
        let now = jiff::Timestamp::from_second(self.now.wall_s).unwrap_or_default();
        now.to_zoned(zone).strftime("%a %b %e %H:%M:%S %Y").to_string()
    }

    /// The resources of a remote node, or else of this one.
    pub fn resources_of(&mut self, remote: Option<&str>) -> &mut NodeResources {
        match remote {
            Some(node) => self.remotes.resources(node),
            None => &mut self.local,
        }
    }

    pub fn is_remote_node(&self, node: &str) -> bool {
        self.remotes.is_remote_node(&self.controller, &self.cib, node)
    }
}
