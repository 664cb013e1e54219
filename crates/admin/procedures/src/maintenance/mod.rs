//! Planned work on nodes: draining one, and a rolling run over all of them.

mod drain;
#[allow(clippy::disallowed_methods, reason = "a dry run ends with the plan")]
mod hosts;
pub mod inquiry;
mod itinerary;
#[allow(clippy::disallowed_methods, reason = "membership in a process group changes nothing")]
mod lock;
mod plan;
mod preview;
mod record;
mod replicas;
mod rolling;
mod run;
mod steering;
mod strays;
mod tolerance;
mod view;
mod watch;

pub use drain::{DRAIN_TIMEOUT_S, Drain, Evacuation, drain, predict_evacuation, undo_drain};
pub use itinerary::{Itinerary, Turn};
pub use lock::is_active;
pub use plan::{Plan, Request, Restart, plan};
pub use preview::{pending_changes, unmanaged_services};
pub use record::{Record, Step};
pub use rolling::{abandon, after_boot, resume, start};
pub use run::Summary;
pub use strays::enabled_units;
pub(crate) use view::View;
pub(crate) use watch::Watch;

use admin::reports;

reports! {
    /// Why maintenance cannot go on at present.
    pub enum Obstacle {
        Unhealthy { summary: String } = Other("the cluster is {summary}"),
        RecentFailures { summary: String } = Other(
            "the cluster is {summary}. That ends five minutes after the last failure, or with 'relevo warnings silence'"
        ),
        Outage { problems: Vec<String> } = Other("{}", problems.join("; ")),
        WouldStop { node: String, problems: Vec<String> } =
            Other("a service would have nowhere healthy to run without {node}: {}", problems.join("; ")),
        WouldStay { node: String, resources: Vec<String> } = Other(
            "{} would stay on {node}; the cluster does not move what is unmanaged, in maintenance mode or blocked",
            resources.join(", ")
        ),
        WouldChange { changes: Vec<String> } = Other("the end of maintenance mode would change services: {}", changes.join("; ")),
        KeepsFailing { resource: String, node: String, operation: String } =
            Other("the {operation} operation of {resource} keeps failing on {node}"),
        Migrating { resource: String } = Other("{resource} may be migrating, and would be restarted if the standby ended now"),
        Unstable = Other("the cluster would fence a node or keep moving resources"),
        StillActive { node: String, resources: Vec<String> } = Other("{node} still runs {}", resources.join(", ")),
        Offline { node: String } = Other("{node} is not online"),
        OutOfService { node: String } = Other("{node} is in standby or maintenance mode"),
        NotDrained { node: String } = Other("{node} is no longer in standby; interrupt and repeat or resume the command to drain it again"),
        InMaintenance = Other("the cluster is in maintenance mode"),
        NotInMaintenance = Other("maintenance mode has been ended; run 'pcs property set maintenance-mode=true'"),
        QuorumLoss { node: String } = Other("the cluster would have no quorum without {node}"),
        Lagging { resource: String } = Other("the replicas of {resource} have not regained their promotion scores"),
        LowerScore { resource: String, former: i32, present: i32 } = Other(
            "the replicas of {resource} have not regained their promotion scores: one has {present} instead of {former}, so it may \
             still be catching up. If it is up to date, add --accept-scores to 'relevo rolling resume'"
        ),
        BrokenReplica { resource: String, node: String } = Other(
            "{resource} has a negative promotion score on {node}, so it may not be replicating there; repair it, or give \
             --allow-unpromotable {resource} if that score is normal"
        ),
        HandingOver { node: String } = Other("{node} is still finishing connections"),
        Unmonitored = Other("the next monitor is not yet due"),
        Busy { actions: String } = Other("{actions}"),
    }
}

impl From<Obstacle> for admin::Error {
    fn from(obstacle: Obstacle) -> admin::Error {
        admin::Error::failed(obstacle)
    }
}
