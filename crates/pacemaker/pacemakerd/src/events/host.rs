//! Watches what only this node can see: its disks and its links to the other nodes.

use std::collections::BTreeMap;
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;

use corosync_client::info_flags::{ALLOW_DOWNSCALE, AUTO_TIE_BREAKER, DEVICE_CAST_VOTE, LAST_MAN_STANDING};
use corosync_conf::{File, Section};
use event_log::{Entry, Event};
use health::{Level, Problem, Reason, Votes};

use crate::events::announcements::{Announcer, now_ms};
use crate::events::packet_loss::{Heartbeats, PacketLoss};

const INTERVAL: Duration = Duration::from_secs(5);
/// Where the daemons keep the configuration, their logs, their state and the buffers of their connections.
const DIRECTORIES: [&str; 4] =
    ["/var/lib/pacemaker", "/var/log/pacemaker", "/run", qb::SHARED_MEMORY_DIRECTORY];
const FREE_BYTES_MIN: u64 = 1 << 20;

/// It has a thread of its own, because a disk or Corosync may hang.
pub struct HostWatch(SyncSender<()>);

impl HostWatch {
    pub fn start(node: String, announcer: Announcer) -> HostWatch {
        let (joins, waiting) = sync_channel(1);
        std::thread::spawn(move || {
            let mut announced = None;
            let mut losses = BTreeMap::new();
            let mut links = Vec::new();
            let mut has_had_faults = false;
            loop {
                let has_new_peer = match waiting.recv_timeout(INTERVAL) {
                    Ok(()) => true,
                    Err(RecvTimeoutError::Timeout) => false,
                    Err(RecvTimeoutError::Disconnected) => return,
                };
                if has_new_peer {
                    // Its links come up one after the other.
                    std::thread::sleep(INTERVAL);
                }

                // While Corosync does not answer, the links are as they were last seen.
                links = failed_links(&mut losses).unwrap_or(links);
                let disk = full_disk().map(|reason| Problem::new(Level::Degraded, reason));
                let faults: Vec<_> = disk.into_iter().chain(links.clone()).map(|it| it.on(&node)).collect();
                has_had_faults |= !faults.is_empty();
                if announced.as_ref() != Some(&faults) || (has_new_peer && has_had_faults) {
                    announced = Some(faults.clone());
                    announcer.announce(Entry::new(now_ms(), Event::Host { node: node.clone(), faults }));
                }
            }
        });
        HostWatch(joins)
    }

    /// A node that joins has missed the earlier announcements.
    pub fn note_join(&self) {
        // If the channel is full, a repeat is pending already.
        let _ = self.0.try_send(());
    }
}

fn full_disk() -> Option<Reason> {
    let is_full = |path: &&str| {
        rustix::fs::statvfs(*path).is_ok_and(|disk| {
            // A file system without a limit reports a total of 0.
            (disk.f_blocks > 0 && disk.f_bavail.saturating_mul(disk.f_frsize) < FREE_BYTES_MIN)
                || (disk.f_files > 0 && disk.f_favail == 0)
        })
    };
    DIRECTORIES.into_iter().find(is_full).map(|path| Reason::DiskFull { path: path.into() })
}

/// The links that lose packets, and those that are down to nodes which another link still reaches.
fn failed_links(losses: &mut BTreeMap<(base::NodeId, u8), PacketLoss>) -> Option<Vec<Problem>> {
    let conf = conf()?;
    let mut statistics = corosync_client::Cmap::open_map(corosync_client::Map::Statistics).ok()?;
    let mut corosync = corosync_client::Cfg::open().ok()?;
    let own = corosync.local_node().ok()?;
    let mut failed = Vec::new();
    for node in conf.nodes() {
        let Some(id) = node.id().and_then(|id| id.parse().ok()).filter(|id| *id != own) else { continue };
        let Ok(status) = corosync.node_status(id) else { continue };
        let is_reached = status.links.iter().any(|link| link.connected);

        for link in status.links.iter().filter(|link| link.enabled) {
            let peer = node.name().unwrap_or(&link.destination).into();
            let problem = Problem::new(Level::Degraded, Reason::LinkDown { link: link.link, peer });
            if !link.connected {
                losses.remove(&(id, link.link));
                failed.extend(is_reached.then_some(problem));
                continue;
            }

            // Only knet has heartbeats.
            let mut count = |name: &str| {
                statistics.find(&format!("stats.knet.node{id}.link{}.{name}", link.link)).ok()??.as_u64()
            };
            if let Some((sent, answered)) = count("tx_ping_packets").zip(count("rx_pong_packets"))
                && let Some(percent) =
                    losses.entry((id, link.link)).or_default().sample(Heartbeats { sent, answered })
            {
                let detail = Some(format!("{percent}% of the heartbeats got no answer"));
                failed.push(Problem { detail, ..problem });
            }
        }
    }
    Some(failed)
}

/// The names in corosync.conf, by node id.
pub fn configured_nodes() -> Option<BTreeMap<String, String>> {
    Some(conf()?.nodes().filter_map(|node| Some((node.id()?.into(), node.label()?.into()))).collect())
}

/// `None` if the file is unusable. The callers then keep what they knew, and the status reports the cause.
fn conf() -> Option<Section> {
    File::read(corosync_conf::PATH).and_then(|file| file.parse_cluster()).ok()
}

/// `None` if Corosync does not answer, or may keep quorum with fewer votes than it names.
pub fn votes() -> Option<Votes> {
    let mut corosync = corosync_client::VoteQuorum::open().ok()?;
    let info = corosync.info(base::NodeId::NONE).ok()?;
    if info.flags & (LAST_MAN_STANDING | AUTO_TIE_BREAKER | ALLOW_DOWNSCALE) != 0 {
        return None;
    }

    let conf = conf()?;
    let nodes = conf.nodes().filter_map(|node| Some((node.name().or(node.id())?.to_string(), node.votes())));
    let cast = if info.flags & DEVICE_CAST_VOTE == 0 { 0 } else { info.device_votes };
    Some(Votes { quorum: info.quorum, nodes: nodes.collect(), device: conf.quorum_device().map(|_| cast) })
}
