//! Checks that the status and the alerts describe the present while several faults overlap.
//!
//! A run injects two or three faults, and repairs some of them in between. Whenever the cluster has settled, `judge` compares
//! the status of every node and the pager's last messages with the faults that `faults` has injected. In the end, an
//! administrator who does only what the status says must make the cluster healthy.

mod faults;
mod judge;
mod split;

use std::time::Duration;

use base::NodeId;
use faults::Fault;
pub(super) use faults::Faults;
pub use split::run_split;

use super::configuration::{Layout, Resource};
use super::incident_tables::EventLogs;
use super::{Cluster, ClusterReport, FORMING};
use crate::node_ids;
use crate::random::Random;

const STEP: Duration = Duration::from_millis(500);
/// Long enough for a monitor, a fencing, the longest grace of a fault, and a repeated message.
const SETTLING: Duration = Duration::from_secs(50);
/// How long a service must run without a failure until it no longer counts as flapping.
const STABLE: Duration = Duration::from_secs(301);
/// How often the administrator reads the status. One next step may reveal another fault.
const ROUNDS_MAX: usize = 5;

const ADDRESS: &str = "vip";
const GROUP: [&str; 2] = ["fs", "app"];
const DATABASE: &str = "db";

/// Runs the cluster for a seed.
///
/// # Errors
/// The untrue display, and the events that preceded it.
pub fn run_displays(seed: u64) -> Result<ClusterReport, String> {
    let mut random = Random::new(seed);
    let layout = draw_layout(&mut random);
    play(seed, random, &layout, |cluster| cluster.play_faults(&layout))
}

fn play(
    seed: u64,
    random: Random,
    layout: &Layout,
    story: impl FnOnce(&mut Cluster) -> Result<(), String>,
) -> Result<ClusterReport, String> {
    let mut cluster = Cluster::new(random, layout, 0)?;
    cluster.event_logs = Some(EventLogs::with_findings());

    match cluster.form().and_then(|()| story(&mut cluster)) {
        Ok(()) => Ok(cluster.report(Duration::ZERO)),
        Err(problem) => Err(format!("seed {seed}: {problem}\n{}", Vec::from(cluster.story).join("\n"))),
    }
}

fn draw_layout(random: &mut Random) -> Layout {
    let nodes = 2 + u32::from(random.chance(300));
    let mut layout = Layout::usual(nodes, random.chance(500));
    layout.resources.clear();
    layout.options.retain(|(name, _)| name != "start-failure-is-fatal");
    layout.stickiness = Some(100);

    let kind = random.below(4);
    if kind == 0 || kind == 3 {
        layout.add_checked_address(ADDRESS);
    }
    if kind == 1 || kind == 3 {
        layout.resources.extend(GROUP.map(|id| Resource::new(id, "Sim")));
        layout.groups.push(("shop".into(), GROUP.map(String::from).into()));
    }
    if kind == 2 {
        layout.promotables.push(Resource::new(DATABASE, "Sim"));
    }
    layout
}

impl Cluster {
    fn form(&mut self) -> Result<(), String> {
        self.until_well(FORMING)?;
        self.watch(Duration::from_secs(10))?;
        self.judge_displays()
    }

    /// Runs the cluster with its checks and its tables of incidents.
    fn watch(&mut self, time: Duration) -> Result<(), String> {
        for _ in 0..time.as_millis() / STEP.as_millis() {
            self.sustain_faults();
            self.run(self.ring.now.after(STEP))?;
            for id in node_ids(self.nodes) {
                self.assess(id);
            }
        }
        Ok(())
    }

    fn play_faults(&mut self, layout: &Layout) -> Result<(), String> {
        let mut remaining = 2 + self.random.below(2);
        while remaining > 0 || (self.faults.lasting.len() > 1 && self.random.chance(700)) {
            let is_repair = self.faults.lasting.len() > 1 && (remaining == 0 || self.random.chance(500));
            if is_repair {
                let fault = self.random.pick(&self.faults.lasting).cloned().ok_or("no fault")?;
                self.repair(&fault);
                if let Some(resource) = fault.resource() {
                    self.clean_up(resource, fault.node);
                }
            } else {
                let fault = self.draw_fault(layout);
                self.begin_fault(fault);
                remaining -= 1;
            }

            // The next change may come in the middle of the recovery, or of the first message.
            if remaining > 0 && self.random.chance(300) {
                let pause = self.random.micros(500_000, 12_000_000);
                self.watch(pause)?;
            } else {
                self.watch(SETTLING)?;
                self.judge_displays()?;
            }
        }
        self.follow_next_steps()
    }

    /// Does what the status says until the health is ok.
    fn follow_next_steps(&mut self) -> Result<(), String> {
        for _ in 0..ROUNDS_MAX {
            let reader = self.live_nodes().next().ok_or("no node runs")?;
            let status = self.status(reader)?;
            if status.level == health::Level::Ok {
                return Ok(());
            }

            for block in &status.blocks {
                for step in &block.steps {
                    self.follow(block, step);
                }
            }
            self.watch(if status.is_only_flapping { STABLE } else { SETTLING })?;
            self.judge_displays()?;
        }

        let reader = self.live_nodes().next().ok_or("no node runs")?;
        Err(format!("the next steps do not end in ok: {:?}", self.status(reader)?))
    }

    /// The administrator can repair only what a block has named, and only if its next step leads there.
    fn follow(&mut self, block: &judge::Block, step: &str) {
        self.tell(format!("NEXT {step}"));

        let cleaned = step.split_once("pcs resource cleanup ").and_then(|(_, rest)| rest.split(' ').next());
        let cleaned = cleaned.map_or(Vec::new(), primitives_of);
        let is_meant = |fault: &Fault| match fault.resource() {
            Some(resource) => cleaned.contains(&resource) && fault.is_named_in(&block.text),
            None => step.contains(&super::name(fault.node)) && fault.is_named_in(&block.text),
        };
        for fault in self.faults.lasting.clone().into_iter().filter(is_meant) {
            self.repair(&fault);
        }

        for node in self.live_nodes().collect::<Vec<_>>() {
            for resource in &cleaned {
                self.clean_up(resource, node);
            }
        }
    }

    fn live_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.hosts.values().filter(|host| host.pacemaker.is_some()).map(|host| host.id)
    }
}

/// The primitives on which a cleanup acts. That of a member covers its whole group.
fn primitives_of(id: &str) -> Vec<&'static str> {
    match id.trim_end_matches("-clone") {
        DATABASE => vec![DATABASE],
        id if id == "shop" || GROUP.contains(&id) => GROUP.into(),
        _ => Vec::new(),
    }
}
