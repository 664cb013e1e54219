//! Runs whole clusters with their Pacemaker daemons for some seeds; CI runs more. `RELEVO_SEEDS` sets the
//! number of seeds. A failure prints the seed that reproduces it.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

/// The number of runs, unless `RELEVO_SEEDS` overrides it.
const SEEDS: u64 = 50;

/// The number of runs with overlapping faults, which take longer.
const OVERLAP_SEEDS: u64 = 40;

fn run_overlaps(seed: u64) -> Result<cluster_sim::ClusterReport, String> {
    cluster_sim::run_overlaps(seed, &cluster_sim::Fault::ALL, None)
}

#[test]
fn faults_that_overlap_with_slow_actions_do_no_harm() {
    let reports = run_all(0, OVERLAP_SEEDS, run_overlaps);
    assert!(reports.iter().any(|report| report.shots > 0), "no node was fenced");
}

/// In the first, a refresh follows a pre-notification. In the second, a blocked resource delays a shutdown.
#[test]
fn the_invariants_allow_for_refreshes_and_blocked_shutdowns() {
    for seed in [1014, 2011] {
        run_overlaps(seed).unwrap();
    }
}

/// In the first, the recipient of a notification crashes while the ring is broken. In the others, the result of a fencing or of a start is lost.
#[test]
fn the_invariants_allow_for_what_the_dc_cannot_know() {
    for seed in [
        1_798_875_186_239,
        1_798_875_186_380,
        1_798_880_563_460,
        1_798_882_534_303,
        1_798_882_534_913,
        1_798_908_449_346,
    ] {
        run_overlaps(seed).unwrap();
    }
}

/// An administrator's fencing, an earlier transition and a later one perform an action that was announced and then skipped.
#[test]
fn no_post_notification_is_due_for_a_skipped_action() {
    for seed in [1_798_908_449_248, 1_798_908_449_466, 1_798_908_449_551] {
        run_overlaps(seed).unwrap();
    }
}

/// The DC regains quorum in the middle of a demote, and is elected again 60 ms after it has given up its role.
#[test]
fn no_post_notification_is_due_from_a_dc_that_was_briefly_deposed() {
    run_overlaps(1_798_913_453_147).unwrap();
}

/// A node that lost its quorum had queued the stop behind a slow migration.
#[test]
fn an_action_that_was_queued_before_the_maintenance_may_begin() {
    run_overlaps(776_696_113_586).unwrap();
}

#[test]
fn actions_that_are_ordered_in_maintenance_mode_are_caught() {
    let broken = Some(cluster_sim::Broken::IgnoresMaintenance);
    let is_caught = (0..OVERLAP_SEEDS).any(|seed| {
        let end = cluster_sim::run_overlaps(seed, &cluster_sim::Fault::ALL, broken);
        end.is_err_and(|problem| problem.contains("begins in maintenance mode"))
    });
    assert!(is_caught);
}

/// A node that was stalled has missed the shutdown of the others. One of them starts while the device fences another.
#[test]
fn a_fencing_may_outlast_the_start_of_its_target() {
    cluster_sim::run_cluster(694, None).unwrap();
}

/// The exceptions of the check must not hide a bug that shows only when a fault aborts a transition.
#[test]
fn post_notifications_that_an_abort_skips_are_caught() {
    let broken = Some(cluster_sim::Broken::AbortsPostNotifications);
    let mut uncaught = vec!["no post-start", "no post-stop", "no post-promote", "no post-demote"];

    for seed in 0..OVERLAP_SEEDS {
        let Err(problem) = cluster_sim::run_overlaps(seed, &cluster_sim::Fault::ALL, broken) else {
            continue;
        };
        let verdict = problem.lines().next().unwrap_or_default();
        uncaught.retain(|expected| !verdict.contains(expected));
        if uncaught.is_empty() {
            return;
        }
    }
    panic!("not caught: {uncaught:?}");
}

#[test]
fn a_node_that_shuts_down_cannot_save_a_remote_node_from_fencing() {
    run_overlaps(1_798_875_186_861).unwrap();
}

#[test]
fn a_guest_runs_once_if_the_dc_is_lost_as_the_target_of_its_migration() {
    run_overlaps(1_798_880_563_425).unwrap();
}

#[test]
fn a_guest_runs_once_if_the_target_of_its_migration_restarts_after_the_source_is_lost() {
    run_overlaps(1_798_882_534_258).unwrap();
}

#[test]
fn a_guest_runs_once_if_the_source_of_its_migration_returns_as_the_dc() {
    run_overlaps(1_798_910_371_507).unwrap();
}

#[test]
fn a_guest_runs_once_if_the_source_of_its_migration_is_lost_without_fencing() {
    run_overlaps(1_798_882_534_661).unwrap();
}

/// In the first, the transition is aborted after the fencing. In the second, an administrator fences the DC.
#[test]
fn a_guest_runs_once_after_the_source_of_its_migration_is_fenced() {
    for seed in [27_853_324, 27_853_337] {
        run_overlaps(seed).unwrap();
    }
}

#[test]
fn a_guest_runs_once_after_its_migration_has_completed_without_quorum() {
    for seed in [27_853_814, 27_853_920] {
        run_overlaps(seed).unwrap();
    }
}

/// In these, a second node fails during the fencing of the promoted instance's node, or the only survivor is in standby.
#[test]
fn faults_during_a_fencing_do_no_harm() {
    let seeds = [99, 119, 129, 141];
    let run = |index| run_overlaps(seeds[usize::try_from(index).unwrap()]);
    assert!(run_all(0, 4, run).iter().any(|report| report.shots > 0), "no node was fenced");
}

/// In these, a node learns of its own fencing while the news of its rejoin is still queued.
#[test]
fn a_start_that_arrives_after_a_false_fencing_is_recovered() {
    cluster_sim::run_cluster(cluster_sim::REMOTE_SEEDS + 426, None).unwrap();
}

#[test]
fn a_node_that_was_reported_as_fenced_stops_although_it_has_just_rejoined() {
    for seed in [741, cluster_sim::STATEFUL_SEEDS + 189] {
        cluster_sim::run_cluster(seed, None).unwrap();
    }
}

#[test]
fn each_fault_is_one_incident_with_the_right_trigger() {
    let reports = run_all(0, SEEDS / 2, cluster_sim::run_incidents);
    assert!(reports.iter().any(|report| report.shots > 0), "no node was fenced");
}

/// In seed 52, a service moves as soon as a fencing has ended. In the others, the DC is lost just after an attribute has let
/// the first service start.
#[test]
fn routine_decisions_around_a_loss_are_no_triggers() {
    let seeds = [33, 52, 92, 93, 97, 136, 138, 147, 149];
    run_all(0, 9, |index| cluster_sim::run_incidents(seeds[usize::try_from(index).unwrap()]));
}

#[test]
fn the_status_and_the_alerts_describe_the_present_faults() {
    let reports = run_all(0, SEEDS / 2, cluster_sim::run_displays);
    assert!(reports.iter().any(|report| report.shots > 0), "no node was fenced");
}

/// An older warning changes its next step during an outage of the same service.
#[test]
fn a_warning_does_not_follow_the_page_of_an_outage() {
    for seed in [103, 113] {
        cluster_sim::run_displays(seed).unwrap();
    }
}

#[test]
fn a_split_ends_as_one_incident_that_names_both_copies() {
    run_all(0, SEEDS / 5, cluster_sim::run_split);
}

#[test]
fn clusters_survive_their_faults() {
    survive(0, SEEDS);
}

#[test]
fn clusters_with_promotable_clones_tickets_and_hangs_survive_their_faults() {
    survive(cluster_sim::STATEFUL_SEEDS, SEEDS / 2);
}

#[test]
fn clusters_with_remote_and_guest_nodes_survive_their_faults() {
    survive(cluster_sim::REMOTE_SEEDS, SEEDS / 2);
}

#[test]
fn clusters_with_diskless_sbd_survive_their_faults() {
    survive(cluster_sim::WATCHDOG_SEEDS, SEEDS / 2);
}

#[test]
fn recovery_before_the_watchdog_timeout_is_detected() {
    let broken = Some(cluster_sim::Broken::TrustsWatchdogsEarly);
    let failure =
        (0..SEEDS).find_map(|seed| cluster_sim::run_cluster(seed, broken).err()).expect("a violation");
    assert!(failure.lines().next().is_some_and(|line| line.contains(" is started on ")), "{failure}");
}

/// Runs seeds on all processors; none may fail.
fn run_all(
    first: u64,
    count: u64,
    run: impl Fn(u64) -> Result<cluster_sim::ClusterReport, String> + Sync,
) -> Vec<cluster_sim::ClusterReport> {
    let seeds =
        first + std::env::var("RELEVO_SEEDS").ok().and_then(|text| text.parse().ok()).unwrap_or(count);
    let workers = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let (next, failures) = (AtomicU64::new(first), Mutex::new(Vec::new()));
    let reports = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..workers {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= seeds {
                        return;
                    }
                    match run(seed) {
                        Ok(report) => reports.lock().expect("no panics").push(report),
                        Err(failure) => failures.lock().expect("no panics").push(failure),
                    }
                }
            });
        }
    });
    let failures = failures.into_inner().expect("no panics");
    let heads: Vec<&str> = failures.iter().filter_map(|text| text.lines().next()).collect();
    assert!(failures.is_empty(), "{} failed:\n{}\n{}", failures.len(), heads.join("\n"), failures[0]);
    reports.into_inner().expect("no panics")
}

fn survive(first: u64, count: u64) {
    let reports = run_all(first, count, |seed| cluster_sim::run_cluster(seed, None));
    let shots: u32 = reports.iter().map(|report| report.shots).sum();
    let lies: u32 = reports.iter().map(|report| report.lies).sum();
    let acknowledged: usize = reports.iter().map(|report| report.acknowledged).sum();
    let settled_ms = reports.iter().map(|report| report.settled_ms).max().unwrap_or(0);
    println!(
        "{shots} nodes shot, {lies} lies of devices, {acknowledged} changes acknowledged, at rest after {settled_ms} ms at most"
    );
    let has_devices = first < cluster_sim::WATCHDOG_SEEDS;
    assert!(shots > 0 && (lies > 0 || !has_devices) && acknowledged > 0, "hardly anything happened");
}

/// Timings that no scenario can express.
#[test]
fn regression_seeds() {
    for (seed, what) in [
        (
            cluster_sim::REMOTE_SEEDS + 19,
            "a remote node shut down while its connection was moving, and kept its shutdown attribute",
        ),
        (
            cluster_sim::REMOTE_SEEDS + 25,
            "the attempt to connect to a failed guest held up all recovery until its timeout",
        ),
        (
            cluster_sim::REMOTE_SEEDS + 53,
            "a connection was refused its start while its old host was being fenced",
        ),
        (
            cluster_sim::REMOTE_SEEDS + 238,
            "an abort left a connection half moved, so stops failed and the remote node was fenced",
        ),
        (
            cluster_sim::REMOTE_SEEDS + 354,
            "actions on a remote node that was fenced as it connected got no result",
        ),
        (
            cluster_sim::REMOTE_SEEDS + 370,
            "an isolated node probed its remote node forever, and never exited",
        ),
        (
            cluster_sim::REMOTE_SEEDS + 428,
            "the failure of a connection expired before fencing worked, and it counted as running",
        ),
        (
            cluster_sim::REMOTE_SEEDS + 792,
            "in a partition, fencing a healthy remote node delayed the fencing of the peer: both died",
        ),
        (
            817,
            "a node came back while the order to switch it off was on its way: it was switched off seconds later",
        ),
        (
            400_078,
            "what a DC without quorum wrote arrives when the others have it: everything stayed stopped",
        ),
        (
            100_028,
            "of two devices that lie, one does so about a node whose stop had failed: it left, and that ran on",
        ),
        (
            700_615,
            "a node that had just started lost the other one before it knew the CIB, and took it for stopped",
        ),
        (
            700_796,
            "of two nodes one stood still, and as it woke up had the other one fenced that was fencing it",
        ),
        (
            710_181,
            "of two nodes that had lost each other one had its manager restarted, which forgot whose turn it was",
        ),
        (710_946, "a node came back before anybody was asked to fence it: it was fenced, and then once more"),
        (
            103_989,
            "a node came back with what a quorum had made, and got the older copy of a DC that waited for another one",
        ),
        (104_851, "a DC that had been cut off deleted the wish of another node to leave"),
        (106_583, "a stop ended while its node was joining, and seemed to go on for ever"),
        (108_892, "a node was back just before it was switched off: it was fenced, and then once more"),
        (
            2_070,
            "a node was back when the device acted, and was fenced again for that loss when it had booted",
        ),
        (
            6_524,
            "a node woke up while a decision was made that counted on its absence, and that was carried out",
        ),
        (
            7_453,
            "a node that had never been seen came in the midst of its fencing, and was fenced again and again",
        ),
        (
            12_217,
            "a node stood still when it was its turn to fence the other one, and did so in that one's turn",
        ),
        (18_264, "a node that wanted to leave lost its engine before it had stopped anything"),
        (
            cluster_sim::STATEFUL_SEEDS + 111,
            "a node that had stalled demoted its instance again after the DC had done so",
        ),
        (7_454, "a fence agent that had failed was tried again after its target had come back"),
    ] {
        let outcome = cluster_sim::run_cluster(seed, None);
        assert!(outcome.is_ok(), "{what}\n{}", outcome.unwrap_err());
    }
}

/// Tests the checks themselves: a misbehaving Pacemaker is caught.
#[test]
fn deliberately_broken_daemons_are_caught() {
    for (broken, expected) in [
        (cluster_sim::Broken::ConfirmsEarly, "and runs on"),
        (cluster_sim::Broken::ForgetsChanges, "were acknowledged and are lost"),
    ] {
        let found = (0..60).find_map(|seed| {
            let problem = cluster_sim::run_cluster(seed, Some(broken)).err()?;
            let head = problem.lines().next().unwrap_or_default().to_string();
            println!("{broken:?}: {head}");
            head.contains(expected).then_some(seed)
        });
        println!("{broken:?}: seed {found:?}");
        assert!(found.is_some(), "{broken:?} was not caught: {expected}");
    }
}

#[test]
fn missing_notifications_and_ignored_tickets_are_caught() {
    for (broken, expected) in [
        (cluster_sim::Broken::SkipsPreNotifications, "without pre-promote"),
        (cluster_sim::Broken::SkipsPostNotifications, "post-"),
        (cluster_sim::Broken::IgnoresTickets, "without ticket site"),
    ] {
        let is_caught = (cluster_sim::STATEFUL_SEEDS..cluster_sim::STATEFUL_SEEDS + 30).any(|seed| {
            let problem = cluster_sim::run_cluster(seed, Some(broken)).err().unwrap_or_default();
            problem.lines().next().is_some_and(|head| head.contains(expected))
        });
        assert!(is_caught, "{broken:?} was not caught: {expected}");
    }
}

/// Deliberately wrong transitions: Pacemaker refuses the unsafe actions and runs the rest.
#[test]
fn wrong_transitions_are_refused() {
    for broken in [cluster_sim::Broken::StartsAtOnce, cluster_sim::Broken::ShootsTheWell] {
        let refused: u32 = (0..16)
            .map(|seed| match cluster_sim::run_cluster(seed, Some(broken)) {
                Ok(report) => report.refused,
                Err(problem) => panic!("{broken:?}: {problem}"),
            })
            .sum();
        assert!(refused > 0, "{broken:?} has wanted nothing wrong");
    }
}
