//! The time slots of a two-node cluster, compared with upstream's immediate fencing, for devices that take 1 to 20 s.

use std::time::Duration;

use base::NodeId;
use cluster_sim::{DeviceTiming, Race};

/// Seconds until a device has its command, and from then until its target is off. Some differ by the length of a slot.
const TIMINGS: [(u64, u64); 9] =
    [(0, 1), (0, 4), (0, 6), (0, 20), (2, 10), (5, 1), (10, 1), (10, 10), (19, 1)];

fn timings() -> [DeviceTiming; 9] {
    TIMINGS.map(|(login_s, switching_s)| DeviceTiming {
        login: Duration::from_secs(login_s),
        switching: Duration::from_secs(switching_s),
    })
}

/// A node must survive if `must_survive`, and wherever one survives upstream.
fn check(race: Race, must_survive: bool) {
    if !race.has_survivor().unwrap() {
        assert!(!must_survive, "both nodes went down: {race:?}");
        assert!(!Race { has_slots: false, ..race }.has_survivor().unwrap(), "worse than upstream: {race:?}");
    }
}

#[test]
fn separate_devices_are_never_worse_than_upstream() {
    for first in timings() {
        for second in timings() {
            for active in [1, 2].map(NodeId) {
                let race = Race { devices: [first, second], is_shared: false, active, has_slots: true };
                // A fencing may have to wait for the start of its device, which logs in too.
                let is_in_time = race
                    .devices
                    .iter()
                    .all(|device| 2 * device.login + device.switching <= Duration::from_secs(20));
                check(race, is_in_time);
            }
        }
    }
}

#[test]
fn a_shared_device_is_never_worse_than_upstream() {
    for device in timings() {
        for active in [1, 2].map(NodeId) {
            let race = Race { devices: [device; 2], is_shared: true, active, has_slots: true };
            check(race, device.login + device.switching <= Duration::from_secs(4));
        }
    }
}

#[test]
fn both_nodes_go_down_without_slots() {
    let race = Race { devices: [timings()[0]; 2], is_shared: true, active: NodeId(1), has_slots: false };
    assert!(!race.has_survivor().unwrap());
}
