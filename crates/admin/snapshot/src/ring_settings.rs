//! The settings of `corosync.conf` that fencing timeouts and warnings depend on.

use corosync_conf::Section;

/// Corosync's defaults, in ms.
const TOKEN_MS: u64 = 3_000;
const TOKEN_COEFFICIENT_MS: u64 = 650;
const DEVICE: DeviceTimeouts = DeviceTimeouts { timeout_ms: 10_000, sync_timeout_ms: 30_000 };
/// How much longer than Corosync may be unresponsive a watchdog timeout should be, in seconds.
const WATCHDOG_MARGIN_S: u64 = 5;

/// The section, key and value in corosync.conf that mark a cluster which `relevo vip` has created.
pub const VIP_MARKER: (&str, &str, &str) = ("relevo", "created_by", "vip");
/// The options of `totem` that release 0.4.0 stored in such a cluster while a failover ran commands.
pub const VIP_TOKEN: (&str, &str) = ("token", "2500");
pub const VIP_CONSENSUS: (&str, &str) = ("consensus", "300");
/// The cluster property with which one of its nodes serves soon after it has booted alone.
pub const VIP_DEADTIME: (&str, &str) = ("dc-deadtime", "2s");

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RingSettings {
    pub nodes: usize,
    /// The configured or default token timeout, including the share for each node beyond two.
    pub token_ms: u64,
    pub consensus_ms: u64,
    pub is_two_node: bool,
    /// `wait_for_all` is explicitly off.
    pub skips_wait_for_all: bool,
    /// See [`has_vip_marker`].
    pub is_vip_cluster: bool,
    pub device: Option<DeviceTimeouts>,
    pub is_knet: bool,
    pub is_authenticated: bool,
}

/// `quorum.device.timeout` and `quorum.device.sync_timeout`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeviceTimeouts {
    pub timeout_ms: u64,
    pub sync_timeout_ms: u64,
}

impl RingSettings {
    pub fn of(conf: &Section) -> RingSettings {
        let number = |text: Option<&str>| text.and_then(|text| text.parse::<u32>().ok()).map(u64::from);
        let totem = |name| number(conf.value_in("totem", name));
        let nodes = conf.nodes().count();
        let extra_ms =
            nodes.saturating_sub(2) as u64 * totem("token_coefficient").unwrap_or(TOKEN_COEFFICIENT_MS);
        let token_ms = totem("token").unwrap_or(TOKEN_MS) + extra_ms;
        RingSettings {
            nodes,
            token_ms,
            consensus_ms: totem("consensus").unwrap_or(token_ms * 6 / 5),
            is_two_node: number(conf.value_in("quorum", "two_node")).is_some_and(|value| value != 0),
            skips_wait_for_all: number(conf.value_in("quorum", "wait_for_all")) == Some(0),
            is_vip_cluster: has_vip_marker(conf),
            device: conf.quorum_device().map(|device| DeviceTimeouts {
                timeout_ms: number(device.value("timeout")).unwrap_or(DEVICE.timeout_ms),
                sync_timeout_ms: number(device.value("sync_timeout")).unwrap_or(DEVICE.sync_timeout_ms),
            }),
            is_knet: conf.transport() == "knet",
            is_authenticated: conf.is_authenticated(),
        }
    }

    pub fn has_vip_consensus(&self) -> bool {
        VIP_CONSENSUS.1.parse() == Ok(self.consensus_ms)
    }

    /// The time that Corosync may need to form a new membership after a node has failed.
    pub fn membership_s(&self) -> u64 {
        (self.token_ms + self.consensus_ms).div_ceil(1_000)
    }
}

/// Whether corosync.conf has [`VIP_MARKER`]. Releases up to 0.5.0 did not write it.
pub fn has_vip_marker(conf: &Section) -> bool {
    let (section, key, value) = VIP_MARKER;
    conf.value_in(section, key) == Some(value)
}

/// Whether the cluster has [`VIP_DEADTIME`]. The value is unsafe with fencing, whoever has set it.
pub fn has_vip_deadtime(cib: &xml::Document) -> bool {
    cib_model::properties::configured(cib, VIP_DEADTIME.0) == Some(VIP_DEADTIME.1)
}

/// The options of `totem` that still have the values of `relevo vip`.
pub fn vip_timeouts(conf: &Section) -> Vec<(&'static str, &'static str)> {
    if !RingSettings::of(conf).has_vip_consensus() {
        return Vec::new();
    }
    [VIP_TOKEN, VIP_CONSENSUS]
        .into_iter()
        .filter(|(name, value)| conf.value_in("totem", name) == Some(*value))
        .collect()
}

impl Default for DeviceTimeouts {
    fn default() -> DeviceTimeouts {
        DEVICE
    }
}

impl DeviceTimeouts {
    /// The timeouts with which qnetd gives up on a silent node no later than the ring does, and at most the default.
    pub fn deciding_within(detection_ms: u64) -> DeviceTimeouts {
        // The client does not send its heartbeat more often than once a second.
        const MIN_TIMEOUT_MS: u64 = 1_250;
        let timeout_ms = (detection_ms * 5 / 6 / 50 * 50).clamp(MIN_TIMEOUT_MS, DEVICE.timeout_ms);
        DeviceTimeouts { timeout_ms, sync_timeout_ms: 2 * timeout_ms }
    }

    /// How long qnetd may withhold its vote after a node has fallen silent. It waits for one and a half heartbeats, and the
    /// heartbeat interval is 80% of `timeout`, but at least a second.
    pub fn vote_ms(self) -> u64 {
        (self.timeout_ms * 4 / 5).max(1_000) * 3 / 2
    }

    /// The shortest watchdog timeout that outlasts Corosync's wait for the device, during which sbd gets no answer.
    pub fn min_watchdog_s(self) -> u64 {
        self.sync_timeout_ms.div_ceil(1_000) + WATCHDOG_MARGIN_S
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The defaults are those of corosync.conf(5) and corosync-qdevice(8).
    #[test]
    fn defaults_and_configured_values() {
        let of = |text: &str| RingSettings::of(&Section::parse(text).unwrap());
        let three =
            of("nodelist {\nnode {\n}\nnode {\n}\nnode {\n}\n}\nquorum {\ndevice {\nmodel: net\n}\n}\n");
        assert_eq!((three.token_ms, three.consensus_ms, three.membership_s()), (3_650, 4_380, 9));
        assert_eq!(
            three.device.map(|device| (device.vote_ms(), device.min_watchdog_s())),
            Some((12_000, 35))
        );
        let pair = of("totem {\ntoken: 10000\n}\nquorum {\ntwo_node: 1\n}\n");
        assert_eq!((pair.token_ms, pair.is_two_node, pair.device), (10_000, true, None));
    }

    #[test]
    fn the_device_decides_no_later_than_the_ring() {
        for detection_ms in [1_500, 3_000, 3_650, 5_000, 30_000] {
            let device = DeviceTimeouts::deciding_within(detection_ms);
            assert!(
                device.vote_ms() <= detection_ms && device.vote_ms() < device.sync_timeout_ms,
                "{device:?}"
            );
        }
    }
}
