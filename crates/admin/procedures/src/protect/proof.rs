//! Finds out whether fencing has really hit its target.
//!
//! The CIB cannot tell: a device may report success without effect, and a node that hears of its own fencing leaves the
//! cluster voluntarily. The evidence is therefore the uptime of each host, and the status action of the devices.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use admin::remote::{self, Body, Host, Reply, ReplyError};
use admin::{Env, Error, host, reports};
use fencer::Capabilities;
use pacemaker_client::Fencer;
use scheduler::Settings;
use xml::Document;

/// How long a host may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a device may take to answer, in seconds.
const DEVICE_TIMEOUT_S: u32 = 30;
/// How long the target may take to boot. The firmware of a server can need several minutes.
const BOOT_TIMEOUT: Duration = Duration::from_secs(600);
/// The pause between two questions to a target that is booting.
const PAUSE: Duration = Duration::from_secs(2);
/// Uptimes are rounded to seconds, and the clocks of two hosts drift apart.
const UPTIME_TOLERANCE: Duration = Duration::from_secs(3);
/// The exit status with which a fence agent says that a port is off.
const STATUS_OFF: i32 = 2;

reports! {
    enum ProofReport {
        NoUptime { target: String, node: String, reason: String } = Other(
            "The fencing of {target} is not verified, and nothing was fenced: the test needs the uptime of {node}. {reason}"
        ),
        Unobserved { node: String } = Other(
            "{node} does not report its uptime, so the test would not notice its reset"
        ),
        AwaitingBoot { target: String } = Other(
            "Waiting up to {} s for {target} to boot, or for its device to report that it is off", BOOT_TIMEOUT.as_secs()
        ),
    }
}

/// What the fencing has done.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    Reset,
    /// The target has stopped answering, and its device reports that it is off.
    Off,
    /// The devices for storage or switch ports report that they have cut the target off.
    Isolated,
    /// The target has kept running.
    NotFenced,
    /// This other node was reset or cut off.
    HitOther(String),
    /// This node does not answer, and no device reports its state.
    NotVerified(String),
    /// The target has kept running, and a device for storage or a switch port does not report its state.
    NoStatus,
}

impl Verdict {
    pub fn is_proof(&self) -> bool {
        matches!(self, Verdict::Reset | Verdict::Off | Verdict::Isolated)
    }

    /// The stable name in JSON.
    pub fn name(&self) -> &'static str {
        match self {
            Verdict::Reset => "reset",
            Verdict::Off => "off",
            Verdict::Isolated => "isolated",
            Verdict::NotFenced => "not-fenced",
            Verdict::HitOther(_) => "hit-other-node",
            Verdict::NotVerified(_) | Verdict::NoStatus => "not-verified",
        }
    }

    pub fn describe(&self, target: &str) -> String {
        match self {
            Verdict::Reset => format!("Verified: {target} was reset, and no other node was."),
            Verdict::Off => format!("Verified: {target} is off, and no other node was reset."),
            Verdict::Isolated => {
                format!("Verified: its device reports that {target}, and no other node, is cut off.")
            }
            Verdict::NotFenced => format!(
                "The test has failed: fencing was confirmed, but {target} has kept running. After a real failure, its \
                 resources could run twice. Next: check the device and its port for {target} with 'pcs stonith config'"
            ),
            Verdict::HitOther(node) => format!(
                "The test has failed: {node} was reset or cut off, although the target was {target}. Next: check the ports \
                 of the devices with 'pcs stonith config'"
            ),
            Verdict::NotVerified(node) => format!(
                "The fencing of {target} is not verified: {node} does not report its uptime any more. Next: look at the \
                 console of {node}, and check that pcsd starts at boot there"
            ),
            Verdict::NoStatus => format!(
                "The fencing of {target} is not verified: its device does not report whether {target} is cut off. Next: run \
                 the action 'status' of the fence agent by hand"
            ),
        }
    }
}

/// The uptime of a host at some moment between two instants of this node's clock.
#[derive(Debug, Clone, Copy)]
struct Uptime {
    value: Duration,
    asked: Instant,
    answered: Instant,
}

impl Uptime {
    fn follows_reset_since(self, earlier: Uptime) -> bool {
        let least_without_reset = earlier.value + self.asked.saturating_duration_since(earlier.answered);
        self.value + UPTIME_TOLERANCE < least_without_reset
    }
}

/// Reads pcsd's form of an uptime: `2 days, 03:04:05`.
fn parse_uptime(text: &str) -> Option<Duration> {
    let (days, time) = text.split_once(", ")?;
    let mut seconds: u64 = days.split(' ').next()?.parse().ok()?;
    let mut parts = time.split(':');
    for factor in [24, 60, 60] {
        seconds = seconds.checked_mul(factor)?.checked_add(parts.next()?.parse().ok()?)?;
    }
    Some(Duration::from_secs(seconds))
}

fn uptimes(env: &mut Env<'_>, hosts: &[Host]) -> Result<BTreeMap<String, Result<Uptime, ReplyError>>, Error> {
    const PATH: &str = "remote/status";
    let calls = remote::calls(hosts, PATH, &Body::form([("version", "2")]), ANSWER_TIMEOUT);
    let asked = Instant::now();
    let mut found = BTreeMap::new();

    remote::call_each(env, calls, |_, node, reply: &Reply| {
        let uptime = reply.clone().and_then(|text| {
            let stated = remote::json(&text)["node"]["uptime"].take();
            let value =
                stated.as_str().and_then(parse_uptime).ok_or_else(|| ReplyError::InvalidResponse {
                    node: node.clone(),
                    path: PATH.into(),
                    excerpt: stated.to_string(),
                })?;
            Ok(Uptime { value, asked, answered: Instant::now() })
        });
        found.insert(node, uptime);
    })?;
    Ok(found)
}

/// The devices that this node can use to fence the target.
struct Devices {
    fencer: Fencer,
    power: Vec<String>,
    /// Those that cut a node off from storage or the network, and so must admit it again.
    isolating: Vec<String>,
}

impl Devices {
    fn of(cib: &Document, here: &str, target: &str) -> Result<Devices, pacemaker_client::Error> {
        #[allow(clippy::disallowed_methods, reason = "the actions metadata and status change nothing")]
        let mut fencer = Fencer::open("relevo")?;
        let able = fencer.devices(Some(target), DEVICE_TIMEOUT_S)?;

        let (mut power, mut isolating) = (Vec::new(), Vec::new());
        for device in scheduler::fence_devices(cib, here, &Settings::default()) {
            if !able.contains(&device.id) {
                continue;
            }
            let metadata = fencer.execute(&device.id, "metadata", DEVICE_TIMEOUT_S).ok();
            let capabilities = metadata.as_deref().and_then(Capabilities::read);
            if device.unfences || capabilities.is_some_and(|agent| agent.unfences) {
                isolating.push(device.id);
            } else {
                power.push(device.id);
            }
        }
        Ok(Devices { fencer, power, isolating })
    }

    /// `None` if the device does not say.
    fn is_off(&mut self, device: &str, node: &str) -> Option<bool> {
        match self.fencer.execute_for(device, "status", Some(node), DEVICE_TIMEOUT_S) {
            Ok(_) => Some(false),
            Err(pacemaker_client::Error::Fencing(error)) if error.agent_exit == Some(STATUS_OFF) => {
                Some(true)
            }
            Err(_) => None,
        }
    }

    /// The isolating devices that admit this node.
    fn admitting(&mut self, node: &str) -> Vec<String> {
        let mut devices = self.isolating.clone();
        devices.retain(|device| self.is_off(device, node) == Some(false));
        devices
    }

    fn lacks_port_status(&mut self, node: &str) -> bool {
        self.isolating.clone().iter().any(|device| self.is_off(device, node).is_none())
    }

    fn has_switched_off(&mut self, node: &str) -> bool {
        self.power.clone().iter().any(|device| self.is_off(device, node) == Some(true))
    }
}

/// The state of the online nodes before the fencing.
pub(super) struct Baseline {
    target: String,
    devices: Devices,
    hosts: Vec<Host>,
    uptimes: BTreeMap<String, Uptime>,
    /// For each node, the isolating devices that admitted it. A port that was off already proves nothing.
    admissions: BTreeMap<String, Vec<String>>,
}

impl Baseline {
    /// # Errors
    /// If the fencing could not be verified afterwards, so that the test would reset the node in vain.
    pub fn take(env: &mut Env<'_>, cib: &Document, target: &str) -> Result<Baseline, Error> {
        let (online, offline): (Vec<String>, Vec<String>) = cib_model::nodes::members(cib)
            .into_iter()
            .partition(|node| cib_model::status::is_member(cib, node));

        let mut devices = Devices::of(cib, &env.local_node()?, target)
            .map_err(|error| Error::failed(super::drill::fencing_failed(target, &error)))?;
        let admissions: BTreeMap<String, Vec<String>> =
            online.iter().map(|node| (node.clone(), devices.admitting(node))).collect();
        let has_isolation = admissions.get(target).is_some_and(|devices| !devices.is_empty());

        let mut hosts = host::find_all(env.paths, &online)?;
        let mut known = BTreeMap::new();
        for (node, uptime) in uptimes(env, &hosts)? {
            match uptime {
                Ok(uptime) => drop(known.insert(node, uptime)),
                Err(_) if has_isolation => {}
                Err(error) => {
                    let (target, reason) = (target.to_string(), error.to_string());
                    return Err(Error::failed(ProofReport::NoUptime { target, node, reason }));
                }
            }
        }

        // A wrong port can hit these nodes too. Guests are left out, because they are reset with their host.
        let remotes = cib_model::nodes::remotes(cib).into_iter().filter(|node| node.name == node.resource);
        let authenticated = host::known(env.paths)?.hosts;
        for node in remotes.map(|node| node.name).chain(offline) {
            let host = Vec::from_iter(authenticated.get(&node).cloned());
            match uptimes(env, &host)?.remove(&node) {
                Some(Ok(uptime)) => drop(known.insert(node, uptime)),
                _ => env.warn(ProofReport::Unobserved { node }),
            }
            hosts.extend(host);
        }
        Ok(Baseline { target: target.into(), devices, hosts, uptimes: known, admissions })
    }

    /// Compares the nodes with their state before the fencing. This waits for the target's boot if nothing else can tell.
    pub fn verify(mut self, env: &mut Env<'_>) -> Result<Verdict, Error> {
        let target = self.target.clone();
        let others: Vec<String> = self.admissions.keys().filter(|node| **node != target).cloned().collect();
        if let Some(node) = others.iter().find(|node| self.ports_cut_off(node).contains(&true)) {
            return Ok(Verdict::HitOther(node.clone()));
        }

        let verdict = self.verify_target(env)?;
        for node in self.uptimes.keys().filter(|node| **node != target).cloned() {
            match self.was_reset(env, &node)? {
                Some(false) => {}
                Some(true) => return Ok(Verdict::HitOther(node)),
                // A wrong port explains both the silence and a target that has kept running.
                None if verdict == Verdict::NotFenced => {}
                None => return Ok(Verdict::NotVerified(node)),
            }
        }
        Ok(verdict)
    }

    fn verify_target(&mut self, env: &mut Env<'_>) -> Result<Verdict, Error> {
        let target = self.target.clone();
        let ports = self.ports_cut_off(&target);
        if !ports.is_empty() && !ports.contains(&false) {
            return Ok(Verdict::Isolated);
        }
        if !self.uptimes.contains_key(&target) {
            return Ok(Verdict::NotVerified(target));
        }

        let began = Instant::now();
        let mut is_announced = false;
        while began.elapsed() < BOOT_TIMEOUT {
            match self.was_reset(env, &target)? {
                Some(true) => return Ok(Verdict::Reset),
                Some(false) if self.devices.lacks_port_status(&target) => return Ok(Verdict::NoStatus),
                Some(false) => return Ok(Verdict::NotFenced),
                None if self.devices.has_switched_off(&target) => return Ok(Verdict::Off),
                None => {}
            }

            if !std::mem::replace(&mut is_announced, true) {
                env.info(ProofReport::AwaitingBoot { target: target.clone() });
            }
            std::thread::sleep(PAUSE);
        }
        Ok(Verdict::NotVerified(target))
    }

    /// For each isolating device that admitted this node, whether it has cut it off.
    fn ports_cut_off(&mut self, node: &str) -> Vec<bool> {
        let admitted = self.admissions.get(node).into_iter().flatten();
        admitted.map(|device| self.devices.is_off(device, node) == Some(true)).collect()
    }

    /// `None` if the node does not answer.
    fn was_reset(&self, env: &mut Env<'_>, node: &str) -> Result<Option<bool>, Error> {
        let host: Vec<Host> = self.hosts.iter().filter(|host| host.name == node).cloned().collect();
        let now = uptimes(env, &host)?.remove(node).and_then(Result::ok);
        Ok(now.zip(self.uptimes.get(node)).map(|(now, earlier)| now.follows_reset_since(*earlier)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_uptimes_of_both_pcsd_implementations_are_read() {
        assert_eq!(parse_uptime("0 days, 00:00:41"), Some(Duration::from_secs(41)));
        assert_eq!(parse_uptime("1 day, 02:03:04"), Some(Duration::from_secs(86_400 + 7_200 + 180 + 4)));
        assert_eq!(parse_uptime("unknown"), None);
    }

    #[test]
    fn a_reset_is_recognised_although_the_new_uptime_exceeds_the_old_one() {
        let start = Instant::now();
        let at = |asked_s: u64, answered_s: u64, uptime_s: u64| Uptime {
            value: Duration::from_secs(uptime_s),
            asked: start + Duration::from_secs(asked_s),
            answered: start + Duration::from_secs(answered_s),
        };

        assert!(at(300, 301, 90).follows_reset_since(at(0, 1, 60)));
        // A slow answer does not look like a reset.
        assert!(!at(300, 301, 351).follows_reset_since(at(0, 9, 60)));
    }
}
