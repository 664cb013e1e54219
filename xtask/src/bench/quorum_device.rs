//! Two nodes with fencing and Debian's quorum device: what the device's timeouts do to failover time and to stall tolerance.

use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use lab::{LabOptions, Stack};

use super::cluster::Cluster;
use super::failover::{ROUNDS, active, kill_ms};
use super::table::{Row, Table};

/// What `relevo protect` sets for the default timeouts.
const SHORT_TIMEOUTS: &str = "timeout=5500 sync_timeout=11000";
/// Just below the default token timeout, so that the ring stays the same.
const STALL: Duration = Duration::from_millis(2_500);
const STALLS: usize = 5;
/// Longer than the recovery that a stall could cause.
const AFTER_STALL: Duration = Duration::from_secs(5);

const ROWS: [&str; 2] = [
    "power cut of the active node, default device timeouts",
    "the same with `timeout=5500 sync_timeout=11000`",
];

/// Runs the steps on both stacks.
pub fn run(program: &Path) -> Result<Table, String> {
    let (ours, theirs) = (measure(program, Stack::Relevo)?, measure(program, Stack::Upstream)?);
    let row =
        |(what, (ours, theirs)): (&str, _)| Row { what: what.into(), ours, theirs, more_is_better: false };
    Ok(Table {
        title: format!("With a quorum device ({ROUNDS} rounds; longest time without an answer)"),
        unit: "ms",
        rows: ROWS.into_iter().zip(ours.into_iter().zip(theirs)).map(row).collect(),
    })
}

fn measure(program: &Path, stack: Stack) -> Result<[Vec<f64>; 2], String> {
    let cluster = Cluster::formed(LabOptions { stack, nodes: 3, ..LabOptions::new(program) }, 2)?;
    cluster.lab.strip("strip-a", "delay=100").map_err(|error| error.to_string())?;
    cluster.must("nodo3", "echo hacluster:hapass | chpasswd && pcs qdevice setup model net --start")?;
    for line in [
        "pcs host auth nodo3 addr=172.31.0.13 -u hacluster -p hapass",
        "pcs quorum device add model net host=nodo3 algorithm=ffsplit",
        "pcs stonith create power fence_lab ip=strip-a pcmk_host_list='nodo1.example.com nodo2.example.com'",
        "pcs resource create CLUSTER_IP ocf:heartbeat:IPaddr2 ip=172.31.0.100 cidr_netmask=16",
        "pcs resource defaults update resource-stickiness=100",
    ] {
        cluster.must("nodo1", line)?;
    }
    let power_cuts = || -> Result<Vec<f64>, String> {
        let found = (0..ROUNDS).map(|_| wait_for_votes(&cluster).and_then(|()| kill_ms(&cluster))).collect();
        eprintln!("  {stack:?}: {found:.0?}");
        wait_for_votes(&cluster).and(found)
    };
    let default = power_cuts()?;
    cluster.must("nodo1", &format!("pcs quorum device update {SHORT_TIMEOUTS}"))?;
    let short = power_cuts()?;
    // Upstream holds the token while it is idle, so a stall this close to the timeout can change its membership.
    if stack == Stack::Relevo {
        (0..STALLS).try_for_each(|_| survive_stall(&cluster))?;
    }
    Ok([default, short])
}

fn wait_for_votes(cluster: &Cluster) -> Result<(), String> {
    let line = "systemctl start corosync-qdevice && corosync-quorumtool -s | grep 'Total votes: *3'";
    cluster
        .until("the device votes", |c| ["nodo1", "nodo2"].iter().all(|node| c.must(node, line).is_ok()))?;
    cluster.until("the address answers", |c| c.holder().is_some())?;
    cluster.settle()
}

/// Fails if a stall of the active node changes the membership or moves the address.
fn survive_stall(cluster: &Cluster) -> Result<(), String> {
    let ring = || cluster.must("nodo1", "corosync-quorumtool -s | grep 'Ring ID'");
    let (before, (node, _)) = (ring()?, active(cluster)?);
    cluster.lab.freeze(node).map_err(|error| error.to_string())?;
    sleep(STALL);
    cluster.lab.thaw(node).map_err(|error| error.to_string())?;
    sleep(AFTER_STALL);
    if ring()? != before || cluster.holder() != Some(node) {
        return Err(format!("the cluster has not tolerated a stall of {node} for {STALL:?}"));
    }
    wait_for_votes(cluster)
}
