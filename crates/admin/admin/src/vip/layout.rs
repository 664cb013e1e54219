//! The resources and constraints of a virtual IP.
//!
//! Each health clone adds its node attribute to the score of the address. No score is negative and no constraint is mandatory,
//! so the address keeps running if all nodes are unhealthy.

use agents::healthcheck::{Check, Level, STICKINESS};
use cib_model::Pairs;
use cib_model::resource::Resource;
use xml::Document;

use super::Request;
use super::step::{NewResource, Purpose, Rule};
use super::survey::Question;

const ADDRESS_AGENT: &str = "ocf:heartbeat:IPaddr2";
const HEALTH_AGENT: &str = "ocf:relevo:healthcheck";
const PING_AGENT: &str = "ocf:pacemaker:ping";
/// The suffix of a health clone's id, and its agent.
type Part = (&'static str, &'static str);
const LINK: Part = ("link", HEALTH_AGENT);
const CHECK: Part = ("check", HEALTH_AGENT);
const GATEWAY: Part = ("gateway", PING_AGENT);
/// With three, another node has a whole interval to report a common failure before this one counts as failed.
const DEFAULT_FALL: u32 = 3;
/// By default a check must pass for this long before the node is healthy again.
const RECOVERY_MS: u32 = 2_000;
/// A failed start is tried again after this time.
const RETRY: (&str, &str) = ("failure-timeout", "60s");
/// A clone that survives the loss of quorum does not prevent the short token timeout.
const WITHOUT_QUORUM: (&str, &str) = ("requires", "nothing");

pub(super) fn pairs(all: &[(&str, &str)]) -> Pairs {
    Pairs(all.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect())
}

/// The configured health primitives of the virtual IP with this id.
pub(super) fn health_of<'a>(cib: &'a Document, id: &str) -> Vec<Resource<'a>> {
    let find = |(suffix, agent): Part| {
        let found = Resource::find(cib, &format!("{id}-{suffix}"))?;
        (found.agent().to_string() == agent).then_some(found)
    };
    [LINK, CHECK, GATEWAY].into_iter().filter_map(find).collect()
}

pub(super) fn service(id: String, unit: &str, has_fencing: bool) -> NewResource {
    NewResource {
        purpose: Purpose::Service,
        id,
        agent: format!("systemd:{unit}"),
        parameters: Pairs::default(),
        meta: if has_fencing { pairs(&[RETRY]) } else { pairs(&[RETRY, WITHOUT_QUORUM]) },
        monitor: pairs(&[("interval", "10s"), ("timeout", "100s")]),
    }
}

pub(super) struct Layout<'a> {
    pub id: &'a str,
    pub request: &'a Request,
    pub question: &'a Question,
    pub interface: &'a str,
    pub prefix: u8,
}

impl Layout<'_> {
    /// How long the interface must be down before the address moves.
    pub fn hold_ms(&self) -> u32 {
        if self.request.is_fast { 150 } else { 500 }
    }

    /// The interval and the `fall` of the service's check, if there is one.
    pub fn check_timing(&self) -> Option<(u32, u32)> {
        let text = self.question.check.as_ref();
        let starts_process = text.is_some_and(|text| matches!(text.parse(), Ok(Check::Program { .. })));
        let interval_ms = match (starts_process, self.request.is_fast) {
            (true, false) => 1_000,
            (false, true) => 50,
            _ => 250,
        };
        (text.is_some() || self.question.unit.is_some())
            .then_some((interval_ms, self.request.fall.unwrap_or(DEFAULT_FALL)))
    }

    pub fn address(&self) -> NewResource {
        let (ip, prefix) = (self.question.ip.to_string(), self.prefix.to_string());
        let mut parameters = pairs(&[("ip", &ip), ("cidr_netmask", &prefix), ("nic", self.interface)]);
        if self.question.ip.is_ipv6() {
            // Duplicate address detection would add a second or two to each failover. The survey has done it once.
            parameters.set("nodad", "true");
        }
        NewResource {
            purpose: Purpose::Address,
            id: self.id.into(),
            agent: ADDRESS_AGENT.into(),
            parameters,
            meta: pairs(&[RETRY, ("resource-stickiness", &STICKINESS.to_string())]),
            monitor: pairs(&[("interval", "10s")]),
        }
    }

    pub fn health(&self) -> Vec<NewResource> {
        let clone = |(suffix, agent): Part, parameters, interval| NewResource {
            purpose: Purpose::Health,
            id: format!("{}-{suffix}", self.id),
            agent: agent.into(),
            parameters,
            meta: pairs(&[RETRY, WITHOUT_QUORUM]),
            monitor: pairs(&[("interval", interval)]),
        };
        // The kernel's event is the first failure, and the check one interval later is the second.
        let link = timed(pairs(&[("interface", self.interface)]), self.hold_ms(), 2, None);
        let mut all = vec![clone(LINK, link, "10s")];
        if let Some((interval_ms, fall)) = self.check_timing() {
            let subjects = [("unit", &self.question.unit), ("check", &self.question.check)];
            let given =
                subjects.into_iter().filter_map(|(name, value)| Some((name.to_string(), value.clone()?)));
            all.push(clone(
                CHECK,
                timed(Pairs(given.collect()), interval_ms, fall, self.request.rise),
                "10s",
            ));
        }
        if let Some(gateway) = self.question.gateway {
            // The dampening exceeds one round of pings, so that all nodes report the loss of the gateway together.
            let parameters = pairs(&[
                ("host_list", &gateway.to_string()),
                ("name", &format!("{}-{}", self.id, GATEWAY.0)),
                ("multiplier", &Level::Healthy.score().to_string()),
                ("attempts", "2"),
                ("timeout", "1"),
                ("dampen", "5s"),
            ]);
            all.push(clone(GATEWAY, parameters, "1s"));
        }
        all
    }

    pub fn preference_id(&self) -> String {
        format!("{}-prefer", self.id)
    }

    pub fn rules(&self, preferred: Option<&str>) -> Vec<Rule> {
        let rule = |id, score, expression| Rule { id, resource: self.id.into(), score, expression };
        let (mut all, mut is_healthy) = (Vec::new(), String::new());
        for NewResource { id, .. } in self.health() {
            all.push(rule(
                format!("{id}-score"),
                pairs(&[("score-attribute", &id)]),
                format!("defined {id}"),
            ));
            is_healthy += &format!(" and {id} eq {}", Level::Healthy.score());
        }
        if let Some(node) = preferred {
            // An unconditional preference that outweighs the stickiness would also outweigh a failed check.
            let score = pairs(&[("score", &Level::Healthy.score().to_string())]);
            all.push(rule(self.preference_id(), score, format!("#uname eq {node}{is_healthy}")));
        }
        all
    }
}

fn timed(mut parameters: Pairs, interval_ms: u32, fall: u32, rise: Option<u32>) -> Pairs {
    let rise = rise.unwrap_or(1 + RECOVERY_MS.div_ceil(interval_ms));
    for (name, value) in [("interval_ms", interval_ms), ("fall", fall), ("rise", rise)] {
        parameters.set(name, &value.to_string());
    }
    parameters
}
