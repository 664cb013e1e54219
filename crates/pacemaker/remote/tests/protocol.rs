//! Connections and a server, wired together without delay. The cluster simulator has the faults of whole clusters.

#![allow(clippy::unwrap_used, reason = "tests report failure by panicking")]

use base::{OpStatus, Task};
use executor::{Agent, Finish, FinishStatus, Kill, Operation};
use remote::connection::{Connection, LinkFailure, Output as Event};
use remote::server::{Client, Config, Output, Server, Session};
use remote::{RemoteSbd, Sbd};
use xml::Document;

/// Two cluster nodes and one remote host.
struct Net {
    now_ms: u64,
    connections: [Connection; 2],
    server: Server,
    /// What becomes of a new link; `None` if it opens.
    failure: Option<LinkFailure>,
    is_silent: bool,
    /// The remote host's links have no room for the messages of its clients.
    is_congested: bool,
    /// What each cluster node has learned, and what the remote host has done.
    events: [Vec<Event>; 2],
    outputs: Vec<Output>,
}

const LINKS: u64 = 1_000;

fn operation(resource: &str, task: Task, interval_ms: u64) -> Operation {
    Operation {
        resource: resource.into(),
        agent: Agent { class: "ocf".into(), provider: Some("heartbeat".into()), kind: "Dummy".into() },
        task,
        interval_ms,
        timeout_ms: 20_000,
        start_delay_ms: 0,
        parameters: vec![("word".into(), "a & <b>\n\"ñ\"".into())],
        transition_key: "1:1:0:u".into(),
        target_rc: 0,
        is_instant: false,
        remote_node: Some("far".into()),
    }
}

impl Net {
    fn new(names: [&str; 2]) -> Net {
        Net {
            now_ms: 0,
            connections: [Connection::new(names[0], 0), Connection::new(names[1], LINKS)],
            server: Server::new(Config { uuid: "u".into(), started_ms: 0, start_state: None }),
            failure: None,
            is_silent: false,
            is_congested: false,
            events: Default::default(),
            outputs: Vec::new(),
        }
    }

    fn connected() -> Net {
        let mut net = Net::new(["far"; 2]);
        net.operate(0, Task::Start, 0);
        assert_eq!(net.finished(0), [(0, String::new())]);
        net
    }

    fn operate(&mut self, node: usize, task: Task, interval_ms: u64) {
        self.connections[node].operate(self.now_ms, 0, 1, &operation("far", task, interval_ms));
        self.pump();
    }

    fn execute(&mut self, node: usize, task: Task, interval_ms: u64) {
        self.connections[node].execute(self.now_ms, 0, operation("web", task, interval_ms));
        self.pump();
    }

    fn pump(&mut self) {
        let now_ms = self.now_ms;
        loop {
            let forwarded = |server: &mut Server| {
                server.poll_forwarded(|_| !self.is_congested).map(|(link, text)| Output::Send { link, text })
            };
            if let Some(output) = self.server.poll_output().or_else(|| forwarded(&mut self.server)) {
                match output {
                    Output::Send { link, text } => {
                        let message = Document::parse(&text).unwrap();
                        self.connections[usize::from(link >= LINKS)]
                            .handle_message(now_ms, 0, link, &message);
                    }
                    other => self.outputs.push(other),
                }
                continue;
            }
            let Some((node, event)) = (0..2).find_map(|at| Some((at, self.connections[at].poll_output()?)))
            else {
                return;
            };
            match (event, &self.failure) {
                (Event::Dial { link, .. }, Some(failure)) => {
                    self.connections[node].handle_closed(now_ms, 0, link, failure)
                }
                (Event::Dial { .. } | Event::Send { .. }, _) if self.is_silent => {}
                (Event::Dial { link, .. }, None) => {
                    self.server.handle_opened(link, "peer".into());
                    self.connections[node].handle_opened(link);
                }
                (Event::Send { link, text }, _) => {
                    self.server.handle_message(now_ms, 0, link, &Document::parse(&text).unwrap());
                }
                (Event::Close(link), _) => self.server.handle_closed(now_ms, 0, link),
                (other, _) => self.events[node].push(other),
            }
        }
    }

    fn wait(&mut self, ms: u64) {
        for _ in 0..ms / 100 {
            self.now_ms += 100;
            self.connections.iter_mut().for_each(|connection| connection.handle_timeout(self.now_ms, 0));
            self.server.handle_timeout(self.now_ms, 0);
            self.pump();
        }
    }

    /// Takes the exit codes and reasons of the connection's own actions.
    fn finished(&mut self, node: usize) -> Vec<(i32, String)> {
        let ended = self.events[node].extract_if(.., |event| matches!(event, Event::Finished { .. }));
        ended
            .filter_map(|event| {
                if let Event::Finished { finish, .. } = event {
                    Some((finish.rc, finish.exit_reason))
                } else {
                    None
                }
            })
            .collect()
    }

    /// Takes the results of operations on the remote node.
    fn results(&mut self, node: usize) -> Vec<(Task, OpStatus, i32)> {
        let result = |event| {
            let Event::Report(report) = event else { return None };
            report.outcome().map(|(status, rc, _)| (report.operation.task.clone(), status, rc))
        };
        self.events[node].drain(..).filter_map(result).collect()
    }

    /// Ends the agent that the remote host has started last, and returns its operation.
    fn end_agent(&mut self, rc: i32) -> Operation {
        let run = |output| {
            if let Output::Run { call_id, operation } = output { Some((call_id, operation)) } else { None }
        };
        let (call_id, operation) = self.outputs.drain(..).filter_map(run).next_back().unwrap();
        self.server.handle_finished(self.now_ms, 0, call_id, Finish::new(FinishStatus::Done, rc, ""));
        self.pump();
        operation
    }

    /// Connected to a cluster that relies on the watchdog. sbd has pinged once.
    fn watched() -> Net {
        let mut net = Net::connected();
        net.connections[0].set_watched(true);
        net.pump();
        net.ping();
        net
    }

    /// A new client on the remote host sends a request. Returns the id of its session.
    fn request(&mut self, conn: u64, text: &str) -> String {
        let local = Session { service: "cib_rw", conn };
        self.server.handle_session_opened(local, Client { name: "tool".into(), user: "root".into() });
        self.server.handle_session_request(local, 1, true, text.into());
        self.pump();
        format!("u-{conn}")
    }

    fn closed_sessions(&self) -> usize {
        self.outputs.iter().filter(|output| matches!(output, Output::CloseSession(_))).count()
    }

    fn ping(&mut self) {
        self.server.handle_sbd_ping();
        self.pump();
    }

    fn has_run(&self) -> bool {
        self.outputs.iter().any(|output| matches!(output, Output::Run { .. }))
    }

    fn has_exited(&self) -> bool {
        self.outputs.iter().any(|output| matches!(output, Output::Exit))
    }
}

#[test]
fn an_operation_runs_with_its_parameters_unchanged() {
    let mut net = Net::connected();
    net.execute(0, Task::Start, 0);
    assert_eq!(net.end_agent(0).parameters, operation("web", Task::Start, 0).parameters);
    assert_eq!(net.results(0), [(Task::Start, OpStatus::Done, 0)]);
}

#[test]
fn a_start_retries_until_the_host_is_up() {
    let mut net = Net::new(["far"; 2]);
    net.failure = Some(LinkFailure::Broken("connection refused".into()));
    net.operate(0, Task::Start, 0);
    net.wait(10_000);
    assert_eq!(net.finished(0), []);
    net.failure = None;
    net.wait(1_000);
    assert_eq!(net.finished(0), [(0, String::new())]);
}

#[test]
fn a_failed_start_names_its_cause() {
    for (failure, is_silent, within_ms, cause) in [
        (Some(LinkFailure::Broken("connection refused".into())), false, 20_000, "connection refused"),
        (Some(LinkFailure::Rejected("bad binder".into())), false, 0, "same authkey"),
        (Some(LinkFailure::ClosedInHandshake), false, 3_000, "same authkey"),
        (Some(LinkFailure::Unusable("no key".into())), false, 0, "no key"),
        (None, true, 21_000, "no answer"),
    ] {
        let mut net = Net { failure, is_silent, ..Net::new(["far"; 2]) };
        net.operate(0, Task::Start, 0);
        net.wait(within_ms);
        let finished = net.finished(0);
        assert!(
            matches!(&finished[..], [(1 | 2, reason)] if reason.contains(cause)),
            "{cause}: {finished:?}"
        );
    }
}

#[test]
fn a_silent_peer_fails_the_connection_and_its_pending_operations() {
    let mut net = Net::connected();
    net.is_silent = true;
    net.execute(0, Task::Stop, 0);
    net.wait(9_900);
    assert!(net.connections[0].is_connected());
    net.wait(100);
    assert_eq!(net.results(0), [(Task::Stop, OpStatus::NotConnected, 1)]);
    net.operate(0, Task::Monitor, 10_000);
    assert!(matches!(&net.finished(0)[..], [(1, reason)] if reason.contains("did not reply")));
}

#[test]
fn an_unanswered_monitor_fails_at_its_timeout() {
    let mut net = Net::connected();
    net.operate(0, Task::Monitor, 10_000);
    assert_eq!(net.finished(0), [(0, String::new())]);
    net.is_silent = true;
    net.operate(0, Task::Monitor, 10_000);
    net.connections[0].abandon(0, 1, Kill::TooLong);
    net.pump();
    assert_eq!(net.finished(0), [(1, "Remote executor did not respond".into())]);
}

#[test]
fn a_move_keeps_the_node_up_and_its_monitors_running() {
    let mut net = Net::connected();
    net.execute(0, Task::Monitor, 5_000);
    let agent = net.end_agent(0).agent;
    net.operate(0, Task::MigrateTo, 0);
    net.operate(1, Task::MigrateFrom, 0);
    net.connections[1].adopt([("web".to_string(), agent)].into());
    net.operate(0, Task::Stop, 0);
    assert!(
        !net.events.iter().flatten().any(|event| matches!(event, Event::Down { .. } | Event::Lost { .. }))
    );
    net.events = Default::default();
    net.wait(5_000);
    net.end_agent(7);
    assert_eq!((net.results(0), net.results(1)), (vec![], vec![(Task::Monitor, OpStatus::Done, 7)]));
}

#[test]
fn a_move_to_a_host_that_has_rebooted_makes_the_history_obsolete() {
    let mut net = Net::connected();
    net.operate(0, Task::MigrateTo, 0);
    net.server = Net::new(["far"; 2]).server;
    net.operate(1, Task::MigrateFrom, 0);
    assert!(matches!(net.events[1].first(), Some(Event::Up(_))), "{:?}", net.events[1]);
}

#[test]
fn an_unannounced_takeover_fails_the_old_connection() {
    let mut net = Net::connected();
    net.operate(1, Task::Start, 0);
    assert_eq!(net.connections.each_ref().map(Connection::is_connected), [false, true]);
}

/// After an outage, TCP still delivers what was sent on the link that the cluster has given up.
#[test]
fn a_late_request_on_a_replaced_link_changes_nothing() {
    let mut net = Net::connected();
    net.execute(0, Task::Start, 0);
    net.end_agent(0);

    net.connections[0].forget(net.now_ms, 0, "web");
    let delayed: Vec<Event> = std::iter::from_fn(|| net.connections[0].poll_output()).collect();
    assert!(delayed.iter().any(|event| matches!(event, Event::Send { .. })));
    // The remote host does not learn that the link has been given up.
    net.connections[0] = Connection::new("far", LINKS / 2);
    net.operate(1, Task::Start, 0);
    net.execute(1, Task::Monitor, 5_000);
    net.end_agent(0);

    for event in delayed {
        if let Event::Send { link, text } = event {
            net.server.handle_message(net.now_ms, 0, link, &Document::parse(&text).unwrap());
        }
    }
    net.wait(5_000);
    assert!(net.has_run(), "the monitor has ended");
}

#[test]
fn a_host_cannot_be_connected_under_two_names() {
    let mut net = Net::new(["far", "other"]);
    net.operate(0, Task::Start, 0);
    net.operate(1, Task::Start, 0);
    assert!(
        matches!(&net.finished(1)[..], [(2, reason)] if reason.contains("already connected as node far"))
    );
    assert!(net.connections[0].is_connected());
}

#[test]
fn a_shutdown_waits_for_the_cluster_unless_that_declines_or_is_silent() {
    for (answer, exits_by_itself) in [(Some(true), false), (Some(false), true), (None, true)] {
        let mut net = Net::connected();
        net.server.handle_shutdown_request(0);
        net.pump();
        assert!(matches!(net.events[0].last(), Some(Event::ShutdownRequested)));
        answer.into_iter().for_each(|accepts| net.connections[0].answer_shutdown(accepts));
        net.wait(60_000);
        assert_eq!(net.has_exited(), exits_by_itself, "{answer:?}");
        net.operate(0, Task::Stop, 0);
        assert!(net.has_exited());
    }
}

#[test]
fn a_session_is_forwarded_and_an_oversized_request_ends_only_that_session() {
    let mut net = Net::connected();
    let local = Session { service: "cib_shm", conn: 3 };
    net.server.handle_session_opened(local, Client { name: "cibadmin".into(), user: "root".into() });
    net.server.handle_session_request(local, 9, true, "<query/>".into());
    net.pump();
    let Some(Event::SessionRequest { session, id: 9, wants_response: true, message: Some(request) }) =
        net.events[0].pop()
    else {
        panic!("no request");
    };
    assert_eq!(request.to_text(), "<query/>");
    net.connections[0].answer_session(0, &session, Some(9), "<answer/>".into());
    net.pump();
    assert!(
        matches!(net.outputs.last(), Some(Output::Answer { id: Some(9), text, .. }) if text == "<answer/>")
    );
    net.server.handle_session_request(local, 10, true, " ".repeat(remote::MAX_REQUEST_BYTES));
    net.pump();
    assert!(
        matches!(net.events[0].last(), Some(Event::SessionClosed(_))) && net.connections[0].is_connected()
    );
}

#[test]
fn no_agent_runs_until_sbd_has_read_the_cib() {
    let mut net = Net::watched();
    net.ping();
    net.execute(0, Task::Start, 0);
    net.ping();
    assert!(!net.has_run());
    net.ping();
    net.end_agent(0);
    net.execute(0, Task::Stop, 0);
    assert_eq!(net.end_agent(0).task, Task::Stop);

    net.server.handle_sbd_gone();
    net.execute(0, Task::Start, 0);
    assert!(!net.has_run());
    net.connections[0].set_watched(false);
    net.pump();
    assert!(net.has_run());
}

#[test]
fn an_agent_that_waits_for_sbd_times_out() {
    let mut net = Net::watched();
    net.execute(0, Task::Start, 0);
    net.wait(21_000);
    assert_eq!(net.results(0), [(Task::Start, OpStatus::Timeout, 1)]);
    (0..3).for_each(|_| net.ping());
    assert!(!net.has_run());
}

#[test]
fn pings_without_a_cluster_start_no_agent() {
    let mut net = Net::watched();
    net.execute(0, Task::Start, 0);
    net.server.handle_closed(0, 0, 0);
    (0..3).for_each(|_| net.ping());
    assert!(net.server.is_watched() && !net.has_run());
}

#[test]
fn a_watched_daemon_exits_only_after_sbd_has_been_told() {
    for is_released in [true, false] {
        let mut net = Net::watched();
        net.server.handle_shutdown_request(0);
        net.connections[0].answer_shutdown(true);
        net.connections[0].set_watched(!is_released);
        net.operate(0, Task::Stop, 0);
        // sbd resets a host within 9 s by default.
        net.wait(10_000);
        assert_eq!((net.server.is_watched(), net.has_exited()), (!is_released, false));
        if is_released {
            net.server.handle_sbd_gone();
        }
        net.wait(if is_released { 100 } else { 10_000 });
        assert!(net.has_exited());
    }
}

#[test]
fn a_monitor_reports_that_sbd_has_changed() {
    let mut net = Net::connected();
    let sbd = RemoteSbd { daemon: Sbd { runs: true, timeout_ms: Some(5_000) }, node: Some("far".into()) };
    net.server.handle_sbd(sbd.clone());
    (0..2).for_each(|_| net.operate(0, Task::Monitor, 1_000));
    assert_eq!(net.events[0].iter().filter(|event| matches!(event, Event::SbdChanged)).count(), 1);
    assert_eq!(net.connections[0].sbd(), Some(&sbd));
}

#[test]
fn a_stop_waits_until_the_end_of_the_watch_is_confirmed() {
    let mut net = Net::watched();
    net.is_silent = true;
    net.connections[0].set_watched(false);
    net.operate(0, Task::Stop, 0);
    net.wait(9_000);
    assert_eq!(net.finished(0), []);
    net.wait(2_000);
    assert_eq!(net.finished(0), [(0, String::new())]);
}

fn sent_bytes(connection: &mut Connection) -> usize {
    let size = |event| if let Event::Send { text, .. } = event { text.len() } else { 0 };
    std::iter::from_fn(|| connection.poll_output()).map(size).sum()
}

#[test]
fn queries_wait_while_answers_are_unacknowledged_except_those_of_sbd() {
    let mut net = Net::connected();
    let first = net.request(1, "<q cib_op='cib_query'/>");
    net.events[0].clear();
    net.is_silent = true;
    net.connections[0].answer_session(0, &first, Some(1), format!("<a v='{}'/>", "x".repeat(2 << 20)));
    net.request(2, "<q cib_op='cib_query'/>");
    let of_sbd = net.request(3, "<q cib_op='cib_query' cib_clientname='sbd:pcmk'/>");
    let asking = |event: &Event| {
        if let Event::SessionRequest { session, .. } = event { Some(session.clone()) } else { None }
    };
    assert_eq!(net.events[0].iter().filter_map(asking).collect::<Vec<_>>(), [of_sbd]);
}

#[test]
fn notifications_that_the_link_cannot_carry_end_sessions_but_not_the_link() {
    let mut net = Net::connected();
    let subscribers: Vec<String> = (1..=20).map(|conn| net.request(conn, "<subscribe/>")).collect();
    let event = format!("<diff v='{}'/>", "x".repeat(4 << 20));
    for session in &subscribers {
        net.connections[0].answer_session(0, session, None, event.clone());
    }
    assert!(sent_bytes(&mut net.connections[0]) < 2 * event.len());
    net.operate(0, Task::Monitor, 1_000);
    assert_eq!(net.finished(0), [(0, String::new())]);
}

#[test]
fn requests_that_the_link_cannot_carry_end_sessions_but_not_the_link() {
    let mut net = Net::connected();
    net.is_congested = true;
    let change = format!("<change v='{}'/>", "x".repeat(8 << 20));
    (1..=10).for_each(|conn| drop(net.request(conn, &change)));
    assert_eq!(net.closed_sessions(), 3);
    net.operate(0, Task::Monitor, 1_000);
    assert_eq!(net.finished(0), [(0, String::new())]);
}

#[test]
fn a_command_that_moves_or_stops_its_own_connection_gets_its_reply() {
    for is_move in [true, false] {
        let mut net = Net::connected();
        let session = net.request(1, "<ban/>");
        if is_move {
            net.operate(0, Task::MigrateTo, 0);
            net.operate(1, Task::MigrateFrom, 0);
            net.finished(0);
        }
        net.operate(0, Task::Stop, 0);
        net.wait(2_000);
        net.connections[0].answer_session(net.now_ms, &session, Some(1), "<done/>".into());
        net.wait(500);
        assert!(matches!(net.outputs.last(), Some(Output::Answer { .. })) && net.finished(0).is_empty());
        net.server.handle_session_closed(Session { service: "cib_rw", conn: 1 });
        net.pump();
        assert_eq!(net.finished(0), [(0, String::new())]);
    }
}

#[test]
fn a_tool_cannot_delay_a_stop_for_long() {
    let mut net = Net::connected();
    net.request(1, "<never-answered/>");
    net.operate(0, Task::Stop, 0);
    net.wait(5_000);
    assert_eq!(net.finished(0), [(0, String::new())]);
}

#[test]
fn a_watch_is_confirmed_only_after_sbd_has_pinged() {
    let mut net = Net::connected();
    for _ in 0..2 {
        net.connections[0].set_watched(true);
        net.pump();
        assert!(!net.connections[0].is_watch_confirmed());
        net.ping();
        assert!(net.connections[0].is_watch_confirmed());
        net.connections[0].set_watched(false);
        net.pump();
    }
}

#[test]
fn an_interim_link_serves_sbd_and_displaces_nobody() {
    let mut net = Net::watched();
    net.connections[1].begin_interim(0, "far", 3121);
    net.wait(2_000);
    assert!(net.connections[0].is_connected());
    net.server.handle_closed(net.now_ms, 0, 0);
    net.wait(500);
    net.request(1, "<q cib_op='cib_query'/>");
    assert!(net.server.is_watched() && matches!(net.events[1].last(), Some(Event::SessionRequest { .. })));
    net.operate(1, Task::Monitor, 0);
    assert_eq!(net.finished(1), [(7, String::new())]);
    net.operate(0, Task::Start, 0);
    assert!(net.connections[0].is_connected() && net.connections[1].is_stopped());
}
