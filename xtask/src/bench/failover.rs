//! What a client sees: planned switch-over, cut cable, power cut with and without fencing, cold start.

use std::path::Path;
use std::time::{Duration, Instant};

use lab::Stack;

use super::cluster::Cluster;
use super::table::{Row, Table};

pub(super) const ROUNDS: usize = 3;
/// Pause before each fault: a ring that has broken recently uses longer timeouts.
const CALM: Duration = Duration::from_secs(10);

/// Runs the steps on both stacks.
pub fn run(program: &Path) -> Result<Table, String> {
    let ours = measure(program, Stack::Relevo)?;
    let theirs = measure(program, Stack::Upstream)?;
    let rows = ours.into_iter().zip(theirs);
    let rows = rows
        .map(|((what, ours), (_, theirs))| Row {
            what: what.to_string(),
            ours,
            theirs,
            more_is_better: false,
        })
        .collect();
    let title =
        format!("What a client sees ({ROUNDS} rounds; longest time without an answer, pings every 2 ms)");
    Ok(Table { title, unit: "ms", rows })
}

fn measure(program: &Path, stack: Stack) -> Result<Vec<(&'static str, Vec<f64>)>, String> {
    let cluster = Cluster::up(program, stack)?;
    let mut planned = Vec::new();
    let mut cut = Vec::new();
    let mut kill = Vec::new();
    let mut cold = Vec::new();
    for round in 1..=ROUNDS {
        eprintln!("  {stack:?}, round {round} of {ROUNDS}");
        planned.push(planned_ms(&cluster)?);
        cut.push(cut_ms(&cluster)?);
        kill.push(kill_ms(&cluster)?);
        cold.push(cold_ms(&cluster)?);
    }
    let [fenced, short_consensus, short_token, second_level] = with_fencing(&cluster, stack)?;
    Ok(vec![
        ("planned switch-over (standby)", planned),
        ("cable of the active node cut, virtual IPs only", cut),
        ("power cut of the active node, virtual IPs only", kill),
        ("cold start of both nodes until the virtual IP is up", cold),
        ("power cut of the active node, default timeouts, the fence device takes 100 ms", fenced),
        ("the same with token: 3000 and consensus: 250", short_consensus),
        ("the same with token: 500 and consensus: 250", short_token),
        ("the same, that device is dead and a second level takes over", second_level),
    ])
}

/// Power cuts with fence devices that take 100 ms: with the default timeouts, with two shorter ones, and then with a device
/// that fails before one that works. With fencing, both stacks tolerate the same stall: `token` plus `consensus`.
fn with_fencing(cluster: &Cluster, stack: Stack) -> Result<[Vec<f64>; 4], String> {
    let all = "pcmk_host_list='nodo1.example.com nodo2.example.com'";
    let strip = |name: &str, words: &str| cluster.lab.strip(name, words).map_err(|error| error.to_string());
    cluster.settle()?;
    strip("strip-a", "delay=100")?;
    strip("strip-b", "delay=100")?;
    cluster.must("nodo1", &format!("pcs stonith create first fence_lab ip=strip-a {all}"))?;
    cluster.must("nodo1", "pcs property set stonith-enabled=true")?;
    let rounds = |what: &str| -> Result<Vec<f64>, String> {
        let round = |number: usize| {
            eprintln!("  {stack:?}, {what}, round {number} of {ROUNDS}");
            kill_ms(cluster)
        };
        (1..=ROUNDS).map(round).collect()
    };
    let fenced = rounds("with fencing")?;
    set_timeouts(cluster, 3_000, 250)?;
    let short_consensus = rounds("with consensus: 250")?;
    set_timeouts(cluster, 500, 250)?;
    let short_token = rounds("with token: 500")?;
    cluster.settle()?;
    cluster.must("nodo1", &format!("pcs stonith create second fence_lab ip=strip-b {all}"))?;
    for node in ["nodo1", "nodo2"] {
        for (level, device) in [(1, "first"), (2, "second")] {
            cluster.must("nodo1", &format!("pcs stonith level add {level} {node}.example.com {device}"))?;
        }
    }
    strip("strip-a", "jammed")?;
    Ok([fenced, short_consensus, short_token, rounds("with a dead device")?])
}

fn set_timeouts(cluster: &Cluster, token_ms: u32, consensus_ms: u32) -> Result<(), String> {
    cluster.settle()?;
    let script = format!(
        "/ token:/d; / consensus:/d; s/^totem {{/&\\n  token: {token_ms}\\n  consensus: {consensus_ms}/"
    );
    for node in ["nodo1", "nodo2"] {
        cluster.must(node, &format!("sed -i '{script}' /etc/corosync/corosync.conf"))?;
    }
    cluster.must("nodo1", "corosync-cfgtool -R").map(drop)
}

pub(super) fn active(cluster: &Cluster) -> Result<(&'static str, &'static str), String> {
    match cluster.holder() {
        Some("nodo1") => Ok(("nodo1", "nodo2")),
        Some(_) => Ok(("nodo2", "nodo1")),
        None => Err("no node has the address".into()),
    }
}

fn planned_ms(cluster: &Cluster) -> Result<f64, String> {
    cluster.settle()?;
    let (from, to) = active(cluster)?;
    let gap = cluster.blackout_ms(|cluster| {
        cluster.must(from, "pcs node standby")?;
        cluster.until("the address has moved", |c| c.holder() == Some(to)).map(drop)
    })?;
    cluster.must(from, "pcs node unstandby")?;
    Ok(gap)
}

fn cut_ms(cluster: &Cluster) -> Result<f64, String> {
    cluster.settle()?;
    std::thread::sleep(CALM);
    let (from, to) = active(cluster)?;
    let has = |c: &Cluster, node: &str| {
        let output = c.lab.shell(node, "ip -4 -o addr show");
        output.is_ok_and(|o| String::from_utf8_lossy(&o.stdout).contains(" 172.31.0.100/"))
    };
    let gap = cluster.blackout_ms(|cluster| {
        cluster.lab.cut(from).map_err(|error| error.to_string())?;
        cluster.until("the other node has the address", |c| has(c, to)).map(drop)
    });
    cluster.lab.heal(from).map_err(|error| error.to_string())?;
    cluster.until("one node has the address", |c| has(c, from) != has(c, to))?;
    gap
}

pub(super) fn kill_ms(cluster: &Cluster) -> Result<f64, String> {
    cluster.settle()?;
    std::thread::sleep(CALM);
    let (from, to) = active(cluster)?;
    let gap = cluster.blackout_ms(|cluster| {
        cluster.lab.kill(from).map_err(|error| error.to_string())?;
        cluster.until("the address has moved", |c| c.holder() == Some(to)).map(drop)
    });
    cluster.lab.boot(from).map_err(|error| error.to_string())?;
    // The services of a fresh host are not enabled at boot here.
    cluster.until("the node's services start", |c| {
        c.must(from, "systemctl start corosync pacemaker pcsd").is_ok()
    })?;
    gap
}

fn cold_ms(cluster: &Cluster) -> Result<f64, String> {
    cluster.settle()?;
    for service in ["pacemaker", "corosync"] {
        for node in ["nodo1", "nodo2"] {
            cluster.must(node, &format!("systemctl stop {service}"))?;
        }
    }
    let start = Instant::now();
    let commands: Vec<_> = ["nodo1", "nodo2"]
        .into_iter()
        .map(|node| cluster.lab.command(node, &["systemctl", "start", "corosync", "pacemaker"]).spawn())
        .collect();
    cluster.until("the address is there", |c| c.holder().is_some())?;
    let took = start.elapsed().as_secs_f64() * 1000.0;
    for mut command in commands.into_iter().flatten() {
        let _ = command.wait();
    }
    Ok(took)
}
