//! Partitions a two-node cluster with fencing, and checks that exactly one node survives each time.

use std::time::Duration;

use lab::Stack;

use crate::bench::cluster::Cluster;
use crate::run::{command, is_root, target};

const USAGE: &str = "split [--rounds N]";
const DEFAULT_ROUNDS: usize = 50;
/// Longer than the other node's fencing action would take, had it started.
const AFTERMATH: Duration = Duration::from_millis(500);
const NODES: [&str; 2] = ["nodo1", "nodo2"];

/// # Errors
/// The lab could not be created, or a round did not end with exactly one survivor.
pub fn split(arguments: &[String]) -> Result<(), String> {
    let rounds = match arguments {
        [] => DEFAULT_ROUNDS,
        [option, number] if option == "--rounds" => number.parse().map_err(|_| USAGE.to_string())?,
        _ => return Err(USAGE.into()),
    };
    if !is_root() {
        return Err("a lab for this needs root".into());
    }
    command("cargo", &["build", "--quiet", "--package", "relevo"])?;
    let cluster = Cluster::up(&target().join("debug/relevo"), Stack::Relevo)?;
    cluster.lab.strip("strip-a", "delay=100 pause=500").map_err(|error| error.to_string())?;
    for line in [
        "pcs property set no-quorum-policy=stop",
        "pcs stonith create power fence_lab pcmk_host_list='nodo1.example.com nodo2.example.com'",
        "pcs property set stonith-enabled=true",
        "pcs cluster enable --all",
    ] {
        cluster.must("nodo1", line)?;
    }
    for round in 1..=rounds {
        // The service moves in each round, so pairs of rounds cut each node's cable both with and without the service.
        let survivor = lose_each_other(&cluster, (round / 2).is_multiple_of(2))
            .map_err(|fault| format!("round {round} of {rounds}: {fault}"))?;
        eprintln!("  {round:3}  {survivor} survives");
    }
    eprintln!("✓ {rounds} times exactly one node survived");
    Ok(())
}

fn lose_each_other(cluster: &Cluster, cuts_active: bool) -> Result<&'static str, String> {
    cluster.settle()?;
    let active = cluster.holder().ok_or("no node has the address")?;
    let cut = NODES.into_iter().find(|node| (*node == active) == cuts_active).unwrap_or(active);
    let shots = || {
        let text = cluster.lab.strips().unwrap_or_default();
        text.lines().filter(|line| line.contains(" for ")).map(str::to_string).collect::<Vec<_>>()
    };
    let before = shots().len();
    cluster.lab.cut(cut).map_err(|error| error.to_string())?;
    let shot = cluster.until("one node is switched off", |_| shots().len() > before);
    std::thread::sleep(AFTERMATH);
    let new = shots().split_off(before);
    // The fenced node has a new network link by now, so this may fail.
    let _ = cluster.lab.heal(cut);
    shot?;
    let [line] = new.as_slice() else { return Err(format!("both were switched off: {new:?}")) };
    let survivor = NODES.into_iter().find(|node| line.ends_with(&format!(" for {node}")));
    let survivor = survivor.ok_or_else(|| format!("who was that? {line}"))?;
    cluster.until("the survivor has the address", |c| c.holder() == Some(survivor))?;
    Ok(survivor)
}
