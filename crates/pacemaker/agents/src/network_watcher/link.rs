//! The verdict of a link check.
//!
//! Its failure bans the addresses from the node. So a fault that leaves an address working fails the check only while another
//! node is better, and is a warning otherwise.

use std::net::IpAddr;
use std::time::Instant;

use cib_model::vip::{Impairment, Level, LinkCause};
use sys::rtnl::Link;

use super::cluster::{Observer, Peer, Service};
use super::flaps::Flaps;
use super::gains::Gains;
use super::holdings::Holdings;
use super::lone_start::LoneStart;
use crate::healthcheck::Config;
use crate::healthcheck::network::{Fault, Interfaces};
use crate::healthcheck::tracker::Tracker;
use crate::{Parameters, log};

pub(super) struct LinkCheck {
    pub parameters: Parameters,
    pub tracker: Tracker,
    /// It has failed only because of [`LoneStart`].
    is_held_back: bool,
    flaps: Flaps,
}

/// Whether a working interface has one of Corosync's addresses; `None` if corosync.conf has names instead, or is unusable.
fn can_reach_cluster(interfaces: &Interfaces) -> Option<bool> {
    let conf = corosync_conf::File::read(corosync_conf::PATH).and_then(|file| file.parse_cluster()).ok()?;
    let texts = conf.nodes().flat_map(|node| node.addresses());
    let addresses: Vec<IpAddr> = texts.map(|(_, text)| text.parse().ok()).collect::<Option<_>>()?;
    Some(addresses.iter().flat_map(|ip| interfaces.with_address(*ip)).any(Link::is_running))
}

impl LinkCheck {
    pub fn new(parameters: Parameters, trusts_first: bool) -> Option<LinkCheck> {
        let mut config = Config::read(&parameters).ok()?;
        config.trusts_first |= trusts_first;
        Some(LinkCheck {
            parameters,
            tracker: Tracker::new(config),
            is_held_back: false,
            flaps: Flaps::default(),
        })
    }

    pub fn follow(&mut self, cluster: &Observer) {
        let config = &mut self.tracker.config;
        if let Some((network, service)) = config.network.as_mut().zip(cluster.service_of(&config.id))
            && cluster.is_current
        {
            network.follow(&service.interfaces);
        }
    }

    /// Whether the check has failed because no address can work on this node.
    pub fn is_down(&self) -> bool {
        self.tracker.verdict.level == Some(Level::Failed) && self.tracker.verdict.impairment.is_none()
    }

    fn fault(&self, interfaces: &Interfaces) -> Option<Fault> {
        self.tracker.config.network.as_ref()?.verify(interfaces).err()
    }

    pub fn is_impaired(&self, interfaces: &Interfaces) -> bool {
        self.fault(interfaces).is_some_and(|fault| fault.impairment.is_some())
    }

    fn must_yield(&self, impairment: Impairment, service: &Service, interfaces: &Interfaces) -> bool {
        let has_yielded = self.tracker.verdict.level == Some(Level::Failed);
        let is_better = |peer: &Peer| {
            // One failed attempt on the new holder must not bring the address back.
            let is_able = peer.required == Level::Healthy || has_yielded && peer.required == Level::Uncertain;
            is_able
                && peer.impairment < impairment as u8
                && (!peer.fails_more || impairment == Impairment::InterfaceDown)
        };
        if service.peers.iter().any(is_better) {
            return true;
        }

        // If the fault has cut this node off, a node that seems offline holds the address.
        let was_tolerated =
            self.tracker.verdict.impairment.is_some() && self.tracker.has_passed == Some(true);
        service.has_offline_node
            && self.fault(interfaces).is_some()
            && !can_reach_cluster(interfaces).unwrap_or(was_tolerated)
    }

    /// Returns when to call again, unless only an event can change the level.
    pub fn judge(
        &mut self,
        interfaces: &Interfaces,
        cluster: &Observer,
        holdings: &Holdings,
        gains: &Gains,
        lone_start: &LoneStart,
        now: Instant,
    ) -> Option<Instant> {
        let service = cluster.service_of(&self.tracker.config.id);
        let interface_fault = self.fault(interfaces);
        if service.is_some_and(|service| service.may_be_unmanaged) {
            super::forget_fault(&self.tracker.config.id);
        } else if interface_fault.is_some() {
            super::note_fault(&self.tracker.config.id);
        }

        let faults = interface_fault.into_iter().chain(service.and_then(|service| gains.fault(service)));
        let worst = faults.max_by_key(|fault| (fault.impairment.is_none(), fault.impairment));
        let impairment = worst.as_ref().and_then(|fault| fault.impairment);

        let mut failure = worst.map(|fault| fault.cause);
        let mut warning = self.tracker.config.announced().iter().find_map(|ip| holdings.warning(*ip));
        if impairment.zip(service).is_some_and(|(kind, service)| !self.must_yield(kind, service, interfaces))
        {
            // No other node can serve, so counting to `rise` would prolong an outage.
            self.tracker.assume_healthy();
            warning = warning.or(failure.take());
        }
        let gain_warning = service.and_then(|service| gains.warning(service)).filter(|_| warning.is_none());
        let fails_gain =
            impairment == Some(Impairment::GainFails) || (gain_warning.is_some() && failure.is_none());
        warning = warning.or(gain_warning);

        let objection =
            service.and_then(|service| lone_start.objection(service)).filter(|_| failure.is_none());
        if std::mem::replace(&mut self.is_held_back, objection.is_some())
            && objection.is_none()
            && failure.is_none()
        {
            // The other holder may have failed just now.
            self.tracker.assume_healthy();
        }
        let held_back = self.is_held_back.then_some(LinkCause::ServedElsewhere);
        self.tracker.verdict.cause = held_back.or(fails_gain.then_some(LinkCause::Gain));
        failure = failure.or(objection);

        if let Some(text) = warning.as_ref().filter(|_| warning != self.tracker.verdict.warning) {
            log::warning(&self.tracker.config.id, text);
        }
        self.tracker.verdict.warning = warning;
        self.tracker.verdict.has_conflict =
            self.tracker.config.announced().iter().any(|ip| holdings.rival(*ip).is_some());
        self.tracker.verdict.impairment = impairment.map(|kind| kind as u8);

        let hold = self.tracker.config.interval;
        let earlier_downtime = self.flaps.note(failure.is_some(), now, hold);
        self.tracker.count(failure, now);
        if let Some(downtime) = earlier_downtime {
            self.tracker.due = now + hold.saturating_sub(downtime);
        }

        (self.tracker.verdict.level == Some(Level::Uncertain)).then_some(self.tracker.due)
    }
}
