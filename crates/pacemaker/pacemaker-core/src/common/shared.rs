//! The state that every part may read.

use base::iso8601::{Moment, Zone};
use cib_model::ClusterOptions;
use controller::Controller;
use jiff::tz::{Offset, TimeZone};
use xml::Document;

use crate::interface::{Config, Identity, Now};

/// The router owns this and lends it to the parts as `&Shared`. A part that needs a change returns an effect.
#[derive(Debug)]
pub(crate) struct Shared {
    pub config: Config,
    pub identity: Identity,
    /// The time of the last input.
    pub now: Now,
    pub cib: cib::Replica,
    pub controller: Controller,
    /// The daemon has left the cluster, and its successor must probe.
    pub has_left: bool,
}

/// Builds the controller's `Env`. Unlike [`Shared::env`], it borrows individual fields, so the router can
/// change the controller meanwhile.
macro_rules! env {
    ($shared:expr) => {
        controller::Env {
            now_ms: $shared.now.ms,
            wall_s: $shared.now.wall_s,
            zone: $shared.config.zone,
            age: $shared.now.age,
            cib: &$shared.cib,
            lacks_status: $shared.cib.lacks_status(),
        }
    };
}
pub(crate) use env;

impl Shared {
    pub fn env(&self) -> controller::Env<'_> {
        env!(self)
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
        now.to_zoned_datetime(zone).strftime("%a %b %e %H:%M:%S %Y").to_string()
    }
}

/// What a part may ask about remote nodes, if the router passes them as an argument.
pub(crate) trait RemoteNodes {
    /// A cluster node of the same name takes precedence.
    fn is_remote_node(&self, controller: &Controller, cib: &Document, node: &str) -> bool;

    /// Whether this node holds the connection.
    fn is_connected(&self, node: &str) -> bool;
}
