//! Disconnects one node and measures which partition detects it first.

use std::cell::Cell;
use std::time::Duration;

use totem::Instant;

use crate::options::Options;
use crate::random::Random;
use crate::world::World;

/// The timeout for a cluster to form, and to detect the partition.
const LIMIT: Duration = Duration::from_secs(20);

/// When each partition detected the split, counted from the disconnection.
#[derive(Clone, Copy, Debug)]
pub struct Parting {
    /// When the disconnected node knew that it had no quorum.
    pub alone: Duration,
    /// When the first of the other nodes installed their new, quorate ring.
    pub others: Duration,
}

/// Disconnects one of `nodes` nodes at a time derived from the seed.
///
/// # Errors
/// The reason why one partition did not detect the split.
pub fn part(seed: u64, nodes: u32) -> Result<Parting, String> {
    let mut random = Random::new(seed);
    let victim = random.node(nodes);
    let until_cut = random.micros(500_000, 1_500_000);
    // Some clusters are idle, others send constantly.
    let message_gap_us = *random.pick(&[10_000, 200_000, 5_000_000]).unwrap_or(&50_000);
    let options = Options { message_gap_us, ..Options::quiet(nodes) };
    let mut world = World::new(options, random)?;
    let start = world.now;
    if !world.run(start.after(LIMIT), World::is_together)? {
        return Err("no ring to begin with".to_owned());
    }
    let cut = world.now.after(until_cut);
    world.run(cut, |_| false)?;
    world.cut_off(victim);
    let (alone, others) = (Cell::new(None), Cell::new(None));
    let note = |at: &Cell<Option<Instant>>, now| at.set(at.get().or(Some(now)));
    world.run(cut.after(LIMIT), |world| {
        for node in world.nodes.values().filter(|node| node.is_settled()) {
            match (
                node.id == victim,
                node.core.engine.members().contains(&victim),
                node.core.engine.is_quorate(),
            ) {
                (true, _, false) => note(&alone, world.now),
                (false, false, true) => note(&others, world.now),
                _ => {}
            }
        }
        alone.get().is_some() && others.get().is_some()
    })?;
    let since = |at: Option<Instant>| at.map(|at| at.since(cut));
    let (Some(alone), Some(others)) = (since(alone.get()), since(others.get())) else {
        return Err(format!(
            "nobody noticed: node {victim} {:?}, the others {:?}",
            alone.get(),
            others.get()
        ));
    };
    Ok(Parting { alone, others })
}
