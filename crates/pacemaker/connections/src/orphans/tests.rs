use super::*;

const HOST: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 11));
const VIP: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 10));

fn connection(port: u16) -> Connection {
    Connection { service: (VIP, 80).into(), client: ([198, 51, 100, 7], port).into() }
}

/// A node that holds [`VIP`], and a former holder that has reported the connections 1 and 2.
struct Scene {
    orphans: Orphans,
    start: Instant,
    now: Instant,
}

impl Scene {
    fn new() -> Scene {
        let start = Instant::now();
        let mut scene = Scene { orphans: Orphans::default(), start, now: start };
        scene.report(&[1, 2]);
        scene
    }

    fn receive(&mut self, message: &Message) {
        self.orphans.handle_message(self.now, &Node { id: NodeId(1), name: "a".into() }, message);
    }

    fn report(&mut self, ports: &[u16]) {
        self.receive(&Message::Begin { host: vec![HOST], held: Vec::new(), is_first: false });
        self.receive(&Message::Opened(ports.iter().copied().map(connection).collect()));
        self.receive(&Message::Complete);
    }

    /// The former holder has fallen silent at the start, and is removed after this time.
    fn lose_after(&mut self, ms: u64) {
        let silence = Duration::from_millis(ms);
        self.now = self.start + silence;
        self.orphans.handle_loss(self.now, NodeId(1), silence);
    }

    /// Runs rounds for a minute, while the former holder answers until `answers_until_ms`. Returns the time of the first
    /// round that asks clients, in ms, and their ports.
    fn first_questions(&mut self, answers_until_ms: u128) -> Option<(u128, Vec<u16>)> {
        let held = [VIP].into();
        while let Some(due) = self.orphans.next_round(&held).filter(|due| (*due - self.start).as_secs() < 60)
        {
            self.now = self.now.max(due);
            let elapsed_ms = (self.now - self.start).as_millis();
            let tasks = self.orphans.tasks(self.now, &held);

            let mut outcome = Outcome::default();
            if tasks[0].watched_host.is_some() && elapsed_ms < answers_until_ms {
                outcome.answering.insert(tasks[0].id);
            } else if !tasks[0].connections.is_empty() {
                let ports = BTreeSet::from_iter(tasks[0].connections.iter().map(|it| it.client.port()));
                return Some((elapsed_ms, Vec::from_iter(ports)));
            }
            self.orphans.handle_outcome(self.now, self.now, &tasks, &outcome);
        }
        None
    }
}

#[test]
fn clients_are_told_after_upstreams_tolerance_whatever_the_token_timeout() {
    for (detection_ms, expected_ms) in [(225, 6_600), (2_800, 6_600), (6_600, 6_600), (20_000, 20_000)] {
        let mut scene = Scene::new();
        scene.lose_after(detection_ms);
        assert_eq!(scene.first_questions(0), Some((expected_ms, vec![1, 2])));
    }
}

#[test]
fn the_silence_begins_after_the_last_answer() {
    let mut scene = Scene::new();
    scene.lose_after(2_800);
    assert_eq!(scene.first_questions(u128::MAX), None);

    let mut scene = Scene::new();
    scene.lose_after(2_800);
    let (at_ms, _) = scene.first_questions(20_000).unwrap();
    assert!((26_600..=27_500).contains(&at_ms), "{at_ms}");
}

#[test]
fn a_node_that_returns_keeps_the_connections_that_it_still_has() {
    let mut scene = Scene::new();
    scene.lose_after(2_800);
    scene.orphans.handle_return(NodeId(1));
    assert_eq!(scene.first_questions(0), None);

    scene.report(&[2]);
    assert_eq!(scene.first_questions(u128::MAX), Some((2_800, vec![1])));
}

#[test]
fn a_node_that_leaves_again_before_its_report_is_watched_again() {
    let mut scene = Scene::new();
    scene.lose_after(2_800);
    scene.orphans.handle_return(NodeId(1));
    scene.lose_after(2_800);
    assert_eq!(scene.first_questions(0), Some((6_600, vec![1, 2])));
}

#[test]
fn released_connections_are_reset_at_once_but_only_by_the_holder() {
    let mut scene = Scene::new();
    scene.receive(&Message::Closed(vec![connection(1)]));
    assert_eq!(scene.first_questions(0), None);

    scene.receive(&Message::Released(VIP));
    assert_eq!(scene.orphans.next_round(&BTreeSet::new()), None);
    assert_eq!(scene.first_questions(u128::MAX), Some((0, vec![2])));

    scene.receive(&Message::Opened(vec![connection(2)]));
    assert_eq!(scene.first_questions(0), None, "the address has returned to its node in time");
}

#[test]
fn a_reset_is_repeated_while_the_client_answers_and_counted_once() {
    let mut scene = Scene::new();
    scene.lose_after(6_600);
    let held = [VIP].into();

    let mut counts = Vec::new();
    while let Some(due) = scene.orphans.next_round(&held) {
        let tasks = scene.orphans.tasks(due, &held);
        let mut outcome = Outcome::default();
        if counts.len() < 2 {
            outcome.reset.insert(connection(1));
        }
        let told = scene.orphans.handle_outcome(due, due, &tasks, &outcome);
        counts.push((tasks[0].connections.len(), told.iter().map(|it| it.count).sum::<usize>()));
    }

    assert_eq!(counts[..4], [(2, 0), (2, 1), (2, 0), (1, 0)]);
    assert_eq!(counts.len(), PAUSES_MS.len() + 1, "a silent client is given up");
}

#[test]
fn a_host_that_answers_after_its_fencing_is_no_sign_of_life() {
    let mut scene = Scene::new();
    scene.lose_after(6_600);
    scene.orphans.handle_fencing("a");
    assert_eq!(scene.orphans.tasks(scene.now, &[VIP].into())[0].watched_host, Some(Vec::new()));
}
