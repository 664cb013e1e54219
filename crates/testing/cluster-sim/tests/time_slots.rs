//! The time slots of a two-node cluster, compared with upstream's immediate fencing, for devices that take 1 to 20 s.

use std::time::Duration;

use base::NodeId;
use cluster_sim::{DeviceTiming, Race};

/// Seconds until a device has its command, and from then until its target is off. Some differ by the length of a slot.
const TIMINGS: [(u64, u64); 9] =
    [(0, 1), (0, 4), (0, 6), (0, 20), (2, 10), (5, 1), (10, 1), (10, 10), (19, 1)];

fn races() -> Vec<Race> {
    let timings = TIMINGS.map(|(login_s, switching_s)| DeviceTiming {
        login: Duration::from_secs(login_s),
        switching: Duration::from_secs(switching_s),
    });
    let mut races = Vec::new();
    for first in timings {
        for second in timings {
            races.extend([1, 2].map(|id| Race {
                devices: [first, second],
                active: NodeId(id),
                has_slots: true,
            }));
        }
    }
    races
}

fn has_survivor_without_slots(race: Race) -> bool {
    Race { has_slots: false, ..race }.has_survivor().unwrap()
}

#[test]
fn slots_never_lose_both_nodes_where_upstream_keeps_one() {
    let mut worse = races();
    worse.retain(|race| !race.has_survivor().unwrap() && has_survivor_without_slots(*race));
    assert!(worse.is_empty(), "{} races: {worse:?}", worse.len());
}

#[test]
fn slots_keep_one_node_where_equal_devices_would_switch_off_both() {
    let mut gains = 0;
    for race in races() {
        let [first, second] = race.devices;
        if first.login == second.login && first.switching.max(second.switching) <= Duration::from_secs(4) {
            assert!(race.has_survivor().unwrap(), "{race:?}");
            gains += u32::from(!has_survivor_without_slots(race));
        }
    }
    assert!(gains > 0, "a node survived each race without slots too");
}
