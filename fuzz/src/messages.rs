//! Files and frames that the daemons read.

use base::NodeId;

use crate::documents::text;

/// `corosync.conf`.
pub fn conf(data: &[u8]) {
    let Some(text) = text(data) else { return };
    let Ok(section) = corosync::conf::parse("corosync.conf", text) else { return };
    let mut map = corosync_core::Map::default();
    let _ = corosync::conf::load("corosync.conf", &section, &mut map);
    let _ = corosync::conf::uidgid_keys("uidgid", &section, &mut map);
}

/// Headers of IPC and of Pacemaker's messages.
pub fn frames(data: &[u8]) {
    let _ = qb::RequestHeader::decode(data);
    let _ = qb::ResponseHeader::decode(data);
    let _ = pacemaker_wire::PeerMessage::decode(data);
    if let Ok(message) = pacemaker_wire::ClientMessage::decode(data) {
        let again = pacemaker_wire::ClientMessage::decode(&message.encode(usize::MAX));
        assert_eq!(again.as_ref(), Ok(&message));
    }
}

/// CIB operations as sent by peers.
pub fn pacemaker(data: &[u8]) {
    let Ok(document) = xml::Document::parse_bytes(data) else { return };
    for element in document.root_element().descendants() {
        if let Ok(operation) = executor::Operation::read(element) {
            let _ = format!("{operation:?}");
        }
    }
}

/// A NUL-separated sequence of fencer requests and agent output. The first byte of each selects its source.
pub fn fencer(data: &[u8]) {
    use fencer::{Config, End, Ended, Fencer, Now, Output, Trust};
    let nodes = vec![(NodeId(1), "n1".to_string()), (NodeId(2), "n2".to_string())];
    let mut core = Fencer::new(Config { id: NodeId(1), name: "n1".into(), pid: 1, nodes, seed: 1 });
    let mut now = Now { ms: 0, wall: (0, 0) };
    core.handle_members(now, &[NodeId(1), NodeId(2)]);
    let mut running = Vec::new();
    for part in data.split(|byte| *byte == 0).take(64) {
        let Some((kind, rest)) = part.split_first() else { continue };
        now.ms += u64::from(*kind) * 100;
        match (kind % 4, xml::Document::parse_bytes(rest)) {
            (0, Ok(message)) => core.handle_client(now, "c", "client.1", Trust::Full, message),
            (1, Ok(message)) => core.handle_peer(now, NodeId(2), "n2", message),
            (2, Ok(message)) => core.handle_peer(now, NodeId(1), "n1", message),
            _ => {
                if let Some(run) = running.pop() {
                    let output = String::from_utf8_lossy(rest).into_owned();
                    let end = End::Exited(i32::from(kind % 8 != 3));
                    core.handle_agent(now, run, Ended { end, pid: 1, output, errors: String::new() });
                }
            }
        }
        core.handle_timeout(now);
        while let Some(output) = core.poll_output() {
            if let Output::Run(order) = output {
                running.push(order.run);
            }
        }
    }
}

/// Replays a Pacemaker recording to its end.
pub fn recording(data: &[u8]) {
    use executor::OwnAgents;
    use pacemaker_core::recording::Replay;
    let Ok(text) = std::str::from_utf8(data) else { return };
    let agents = OwnAgents { is_instant: |_| false, metadata: |_| None };
    let Ok(replay) = Replay::new(text, agents) else { return };
    let mut replay = replay.in_spite_of_differences();
    while let Ok(Some(_)) = replay.step() {}
}

/// The response to an HTTP check.
pub fn http(data: &[u8]) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    runtime.block_on(async {
        if let Ok(response) = agents::healthcheck::response::Response::begin(data).await {
            let _ = response.judge().await;
        }
    });
}
