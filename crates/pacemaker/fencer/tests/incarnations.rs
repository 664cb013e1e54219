//! Which incarnation of its target a result applies to, when messages wait in a broken ring.

use base::NodeId;
use fencer::{End, Trust, options};
use xml::Document;

use crate::common::Cluster;

const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);
const N3: NodeId = NodeId(3);

const RESULT: &str = "st_notify_fence";
const GREETING: &str = "poke";
/// What the messages of release 0.4.0 and of upstream lack.
const WITHOUT_IDENTITY: [&[&str]; 2] = [&["relevo-incarnation"], &["relevo-incarnation", "relevo-age"]];

/// Three nodes, and a device that takes this long to fence the third.
fn with_device(duration_ms: u64) -> Cluster {
    let mut cluster = Cluster::new(3, Box::new(move |_, _| Some((End::Exited(0), duration_ms))));
    cluster.configure(&[("f", &[("pcmk_host_list", "n3")])], "");
    cluster.run(1_000);
    cluster
}

/// The third node boots, and the ring delivers the waiting messages 2 s later.
fn reboot_before_delivery(cluster: &mut Cluster) {
    cluster.lose(N3);
    cluster.run(5_000);
    cluster.join(N3);
    cluster.run(2_000);
    cluster.stalls_at = None;
    cluster.settle();
}

fn is_outdated(cluster: &Cluster, on: NodeId) -> bool {
    let (_, conclusion) = cluster.nodes[&on].concluded.last().unwrap();
    assert!(conclusion.outcome.is_success());
    conclusion.is_outdated
}

fn is_device_blamed(cluster: &mut Cluster) -> bool {
    cluster.history(N1).to_text().contains("relevo-survived")
}

#[test]
fn a_delayed_result_does_not_apply_to_the_rebooted_target() {
    for omitted in [&[], WITHOUT_IDENTITY[0], WITHOUT_IDENTITY[1]] {
        let mut cluster = with_device(400);
        cluster.omitted = omitted;
        cluster.stalls_at = Some(RESULT);
        cluster.fence(N1, "admin", "n3", "reboot", 60);
        cluster.run(400);

        reboot_before_delivery(&mut cluster);

        assert!(is_outdated(&cluster, N3), "{omitted:?}");
        assert!(!is_device_blamed(&mut cluster), "{omitted:?}");
    }
}

#[test]
fn a_delayed_confirmation_does_not_apply_to_the_rebooted_target() {
    let mut cluster = with_device(400);
    cluster.stalls_at = Some(RESULT);
    let text = format!(
        "<stonith_command t='stonith-ng' st_op='st_fence' st_callid='5' st_callopt='{}'><st_calldata>\
         <x st_target='n3' st_device_action='off'/></st_calldata></stonith_command>",
        options::MANUAL_ACK
    );
    let request = Document::parse(&text).unwrap();
    let now = cluster.now();
    cluster.nodes.get_mut(&N1).unwrap().core.handle_client(now, "admin", "admin", Trust::Full, request);

    reboot_before_delivery(&mut cluster);

    assert!(is_outdated(&cluster, N3));
}

#[test]
fn a_target_that_was_only_cut_off_has_survived() {
    let mut cluster = with_device(5_000);
    cluster.lose(N3);
    cluster.fence(N1, "dc", "n3", "reboot", 60);
    cluster.run(1_000);
    cluster.rejoin(N3);
    cluster.run(5_000);

    assert!(!is_outdated(&cluster, N3));
    assert!(is_device_blamed(&mut cluster));
}

#[test]
fn without_an_identity_a_target_that_was_cut_off_assumes_that_it_is_meant() {
    for omitted in WITHOUT_IDENTITY {
        let mut cluster = with_device(5_000);
        cluster.omitted = omitted;
        cluster.lose(N3);
        cluster.fence(N1, "dc", "n3", "reboot", 60);
        cluster.run(1_000);
        cluster.rejoin(N3);
        cluster.run(5_000);

        assert!(!is_outdated(&cluster, N3), "{omitted:?}");
        assert!(!is_device_blamed(&mut cluster), "{omitted:?}");
    }
}

/// The target has rebooted out of the coordinator's reach, before the request.
#[test]
fn a_result_applies_to_an_incarnation_that_the_coordinator_meets_after_the_request() {
    let mut cluster = with_device(5_000);
    cluster.lose(N1);
    cluster.lose(N3);
    cluster.join(N3);
    cluster.lose(N3);
    cluster.rejoin(N1);
    cluster.run(10_000);

    cluster.fence(N1, "dc", "n3", "reboot", 60);
    cluster.run(1_000);
    cluster.rejoin(N3);
    cluster.run(5_000);

    for node in [N1, N2, N3] {
        assert!(!is_outdated(&cluster, node), "on n{node}");
    }
}

/// The second node has missed the request. It must not take the running target for fenced.
#[test]
fn a_delayed_result_is_outdated_on_a_node_that_knows_the_next_incarnation() {
    let mut cluster = with_device(5_000);
    cluster.lose(N2);
    cluster.lose(N3);
    cluster.fence(N1, "admin", "n3", "reboot", 60);
    cluster.run(1_000);
    cluster.join(N3);
    cluster.rejoin(N2);

    cluster.stalls_at = Some(RESULT);
    cluster.run(11_000);
    cluster.stalls_at = None;
    cluster.settle();

    assert!(is_outdated(&cluster, N2));
}

/// The target started shortly before the request, so the delay of its greeting exceeds its age at that time.
#[test]
fn a_delayed_greeting_is_not_taken_for_a_restart() {
    let mut cluster = with_device(20_000);
    cluster.lose(N3);
    cluster.fence(N1, "dc", "n3", "reboot", 60);
    cluster.run(1_000);

    cluster.stalls_at = Some(GREETING);
    cluster.rejoin(N3);
    cluster.run(7_000);
    cluster.stalls_at = None;
    cluster.run(20_000);

    assert!(!is_outdated(&cluster, N1));
}
