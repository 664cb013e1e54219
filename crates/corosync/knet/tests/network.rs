//! Hosts on a simulated network with loss, delay, duplication, reordering and cut links, and a hostile host that replays,
//! truncates and forges packets.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use knet::{
    CipherKind, Compression, Config, Destination, Event, Fault, HashKind, Keys, Knet, LinkConfig, Method,
    Policy, SendFailure, wire,
};
use proptest::prelude::*;
use totem::Instant;

const MS: Duration = Duration::from_millis(1);
/// Pings each 100 ms; a link without a pong for 200 ms is down.
const LINK: LinkConfig = LinkConfig {
    priority: 1,
    ping_interval: Duration::from_millis(100),
    upstream_ping_interval: Duration::from_millis(100),
    ping_timeout: Duration::from_millis(200),
    ping_precision: 64,
    pong_count: 2,
};

fn address(host: u16, link: u8) -> SocketAddr {
    SocketAddr::from(([10, link, 0, u8::try_from(host).unwrap()], 5405 + u16::from(link)))
}

fn config(host: u16, hosts: u16, links: u8, policy: Policy) -> Config {
    let ends = |id: u16| (0..links).map(|link| (link, address(id, link))).collect();
    Config {
        node: host,
        policy,
        links: (0..links).map(|link| (link, LINK)).collect(),
        hosts: (1..=hosts).filter(|id| *id != host).map(|id| (id, ends(id))).collect(),
        mtu_interval: Duration::from_secs(30),
        ..Config::default()
    }
}

fn keys(first: u8) -> Keys {
    Keys { cipher: CipherKind::Aes256, hash: HashKind::Sha256, key: vec![first; 256] }
}

struct Random(u64);

impl Random {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % limit
    }
}

/// From, to, link, bytes.
type Datagram = (u16, u16, u8, Vec<u8>);

struct World {
    now: Instant,
    hosts: BTreeMap<u16, Knet>,
    /// Datagrams in flight, by arrival time and send order.
    wire: BTreeMap<(Instant, u64), Datagram>,
    sent: u64,
    /// Timers that woke a host.
    timeouts: u64,
    /// How often a host had to wake up, and when each was awake last.
    wakeups: u64,
    awake_at: BTreeMap<u16, Instant>,
    random: Random,
    loss_percent: u64,
    jitter_us: u64,
    /// Cut directions: source, destination and link.
    cuts: BTreeSet<(u16, u16, u8)>,
    mtu: usize,
    /// Larger packets are dropped without an error.
    path_mtu: usize,
    /// A host whose own pings are dropped. `run_beside_upstream` sends others instead.
    upstream: Option<u16>,
    /// The messages that each host received, with their senders.
    got: BTreeMap<u16, Vec<(u16, Vec<u8>)>>,
    events: BTreeMap<u16, Vec<Event>>,
    record: Vec<(SocketAddr, Vec<u8>)>,
}

impl World {
    fn new(hosts: u16, links: u8, policy: Policy, with: impl Fn(&mut Config) -> Option<Keys>) -> Self {
        let now = Instant(1_000_000_000);
        let mut all = BTreeMap::new();
        for host in 1..=hosts {
            let mut config = config(host, hosts, links, policy);
            let keys = with(&mut config);
            let seed = [u8::try_from(host).unwrap(); 32];
            all.insert(host, Knet::new(config, keys.as_ref(), seed, now).unwrap());
        }
        Self {
            now,
            hosts: all,
            wire: BTreeMap::new(),
            sent: 0,
            timeouts: 0,
            wakeups: 0,
            awake_at: BTreeMap::new(),
            random: Random(7),
            loss_percent: 0,
            jitter_us: 50,
            cuts: BTreeSet::new(),
            mtu: 1500,
            path_mtu: usize::MAX,
            upstream: None,
            got: BTreeMap::new(),
            events: BTreeMap::new(),
            record: Vec::new(),
        }
    }

    fn plain(hosts: u16, links: u8, policy: Policy) -> Self {
        Self::new(hosts, links, policy, |_| None)
    }

    fn drain(&mut self, host: u16) {
        loop {
            let Some(knet) = self.hosts.get_mut(&host) else { return };
            while let Some(delivery) = knet.poll_deliver() {
                self.got.entry(host).or_default().push((delivery.host, delivery.bytes));
            }
            while let Some(event) = knet.poll_event() {
                self.events.entry(host).or_default().push(event);
            }
            while knet.poll_note().is_some() {}
            let Some(transmit) = knet.poll_transmit() else { break };
            if transmit.bytes.len() + 28 > self.mtu {
                let failure = SendFailure::TooBig(self.mtu);
                knet.handle_send_failure(self.now, transmit.host, transmit.link, transmit.content, failure);
                continue;
            }
            let way = (host, transmit.host, transmit.link);
            let is_lost = self.cuts.contains(&way) || self.random.below(100) < self.loss_percent;
            let is_replaced = self.upstream == Some(host)
                && matches!(wire::decode(&transmit.bytes), Ok((_, wire::Packet::Ping(_))));
            if is_lost || is_replaced || transmit.bytes.len() + 28 > self.path_mtu {
                continue;
            }
            self.record.push((address(host, transmit.link), transmit.bytes.to_vec()));
            let delay = Duration::from_micros(100 + self.random.below(self.jitter_us.max(1)));
            self.sent += 1;
            let entry = (host, transmit.host, transmit.link, transmit.bytes.to_vec());
            self.wire.insert((self.now.after(delay), self.sent), entry);
        }
    }

    fn drain_all(&mut self) {
        for host in self.hosts.keys().copied().collect::<Vec<_>>() {
            self.drain(host);
        }
    }

    /// Counts a wake-up, unless the host was awake within the last millisecond.
    fn wake(&mut self, host: u16) {
        let last = self.awake_at.insert(host, self.now);
        self.wakeups += u64::from(last.is_none_or(|at| self.now.since(at) > MS));
    }

    fn run(&mut self, time: Duration) {
        let end = self.now.after(time);
        self.drain_all();
        loop {
            let timer = self.hosts.values().filter_map(Knet::next_deadline).min();
            let arrival = self.wire.keys().next().map(|(at, _)| *at);
            let next = [timer, arrival].into_iter().flatten().min().unwrap_or(end);
            if next > end {
                self.now = end;
                return;
            }
            self.now = self.now.max(next);
            while let Some(entry) = self.wire.first_entry().filter(|entry| entry.key().0 <= self.now) {
                let (from, to, link, bytes) = entry.remove();
                let now = self.now;
                self.wake(to);
                if let Some(knet) = self.hosts.get_mut(&to) {
                    knet.handle_datagram(now, address(from, link), &bytes);
                }
                self.drain(to);
            }
            for host in self.hosts.keys().copied().collect::<Vec<_>>() {
                let knet = self.hosts.get_mut(&host).unwrap();
                if knet.next_deadline().is_some_and(|at| at <= self.now) {
                    knet.handle_timeout(self.now);
                    self.timeouts += 1;
                    self.wake(host);
                    self.drain(host);
                }
            }
        }
    }

    fn send(&mut self, from: u16, to: Destination, message: &[u8]) {
        let now = self.now;
        self.hosts.get_mut(&from).unwrap().send(now, to, message).unwrap();
        self.drain(from);
    }

    fn got(&self, host: u16) -> Vec<Vec<u8>> {
        self.got.get(&host).into_iter().flatten().map(|(_, bytes)| bytes.clone()).collect()
    }

    fn downs(&self, host: u16) -> usize {
        let events = self.events.get(&host).into_iter().flatten();
        events.filter(|event| matches!(event, Event::LinkDown { .. })).count()
    }
}

fn message(number: u32, len: usize) -> Vec<u8> {
    number.to_be_bytes().into_iter().cycle().take(len.max(4)).collect()
}

#[test]
fn links_come_up_in_a_moment_with_the_mtu_of_the_path() {
    let mut world = World::new(3, 2, Policy::Passive, |_| Some(keys(1)));
    world.run(MS * 40);
    for knet in world.hosts.values() {
        assert!(knet.links(world.now).iter().all(|link| link.connected && link.mtu == 1397));
        assert_eq!(knet.data_mtu(), 1397);
        assert_eq!(knet.own_kind().len(), 2);
    }
}

/// The message is repeated until it arrives, as by Totem. The path shrinks at various moments around a regular search.
#[test]
fn a_large_message_arrives_within_two_seconds_after_the_path_has_shrunk() {
    for (start_ms, path_mtu) in [(100, 1300), (5_000, 1300), (5_000, 576), (29_900, 1499), (30_100, 900)] {
        let mut world = World::new(2, 1, Policy::Passive, |_| Some(keys(1)));
        world.run(MS * start_ms);
        world.send(1, Destination::Everybody, &message(1, 5_000));
        world.run(MS * 10);

        world.path_mtu = path_mtu;
        for _ in 0..100 {
            world.send(1, Destination::Everybody, &message(2, 5_000));
            world.run(MS * 20);
        }
        assert!(world.got(2).contains(&message(2, 5_000)), "{path_mtu} bytes after {start_ms} ms");

        // The headers take 103 bytes, and the cipher's block up to 15 more.
        world.run(MS * 5_000);
        assert!((path_mtu - 118..path_mtu).contains(&world.hosts[&1].data_mtu()), "{path_mtu} bytes");
        assert_eq!(world.downs(1), 0);
    }
}

#[test]
fn neither_loss_nor_an_outage_lowers_the_mtu() {
    let mut world = World::new(2, 1, Policy::Passive, |config| {
        config.mtu_interval = Duration::from_secs(3_600);
        config.links.insert(0, LinkConfig { ping_timeout: MS * 5_000, ..LINK });
        None
    });
    world.run(MS * 1_000);
    let send_for = |world: &mut World, seconds: u32| {
        for _ in 0..seconds * 10 {
            world.send(1, Destination::Everybody, &message(1, 2_000));
            world.run(MS * 100);
            assert_eq!(world.hosts[&1].data_mtu(), 1446);
        }
    };

    world.loss_percent = 20;
    send_for(&mut world, 300);
    world.loss_percent = 100;
    send_for(&mut world, 3);
    world.loss_percent = 0;
    send_for(&mut world, 3);
}

/// Twenty idle hosts: each link is pinged once per interval, and all of a host's links together.
#[test]
fn an_idle_host_sleeps_between_pings() {
    let hosts = 20;
    let mut world = World::plain(hosts, 1, Policy::Passive);
    world.run(MS * 5_000);
    let (sent, timeouts) = (world.sent, world.timeouts);
    world.run(MS * 5_000);
    let each = |count: u64| count / u64::from(hosts) / 5;
    // 19 links, ten pings a second for each, and as many answers.
    let (sent, timeouts) = (each(world.sent - sent), each(world.timeouts - timeouts));
    assert!((370..=420).contains(&sent), "{sent} datagrams a second");
    assert!(timeouts <= 15, "{timeouts} timers a second");
    assert!(world.events.keys().all(|host| world.downs(*host) == 0));
}

/// Hosts start one after the other, so their pings are out of phase. Without alignment they would wake each other more than
/// a hundred times a second.
#[test]
fn idle_hosts_synchronise_their_pings() {
    let hosts = 12;
    let mut world = World::plain(hosts, 1, Policy::Passive);
    for host in 1..=hosts {
        let seed = [u8::try_from(host).unwrap(); 32];
        let fresh = Knet::new(config(host, hosts, 1, Policy::Passive), None, seed, world.now).unwrap();
        world.hosts.insert(host, fresh);
        let pause = Duration::from_micros(300_000 + world.random.below(100_000));
        world.run(pause);
    }
    world.run(MS * 5_000);
    let before = world.wakeups;
    world.run(MS * 5_000);
    let wakeups = (world.wakeups - before) / u64::from(hosts) / 5;
    assert!(wakeups <= 70, "{wakeups} times a second");
}

#[test]
fn all_sizes_arrive_whole_with_every_policy_and_method() {
    for policy in [Policy::Passive, Policy::Active, Policy::RoundRobin] {
        for method in [None, Some(Method::Zlib), Some(Method::Lz4), Some(Method::Zstd)] {
            let mut world = World::new(3, 3, policy, |config| {
                config.compression =
                    method.map(|method| Compression { method, level: 0, threshold_bytes: 100 });
                Some(keys(1))
            });
            world.run(MS * 100);
            let sizes = [1, 100, 1396, 1397, 1398, 20_000, 65_535, 65_536];
            let messages: Vec<Vec<u8>> = (0..).zip(sizes).map(|(n, size)| message(n, size)).collect();
            for message in &messages {
                world.send(1, Destination::Everybody, message);
                world.run(MS);
            }
            world.send(2, Destination::Host(3), b"only for three");
            world.run(MS * 10);
            assert_eq!(world.got(2), messages);
            assert_eq!(world.got(3).len(), messages.len() + 1);
            assert_eq!(world.got(1), Vec::<Vec<u8>>::new());
        }
    }
}

#[test]
fn traffic_leaves_a_cut_link_before_it_is_declared_down() {
    for policy in [Policy::Passive, Policy::Active] {
        let mut world = World::plain(2, 2, policy);
        world.run(MS * 200);
        world.cuts.extend([(1, 2, 0), (2, 1, 0)]);
        // Two pings later the link is suspect, and messages go over the other one as well.
        world.run(MS * 150);
        assert_eq!(world.downs(1), 0);
        for number in 0..100 {
            world.send(1, Destination::Host(2), &message(number, 3000));
            world.run(MS);
        }
        assert_eq!(world.got(2).len(), 100, "{policy:?}");
        world.run(Duration::from_secs(4));
        assert_eq!(world.downs(1), 1, "in the end the link is down");
        world.cuts.clear();
        world.run(Duration::from_millis(400));
        assert!(world.hosts[&1].links(world.now).iter().all(|link| link.connected));
    }
}

#[test]
fn one_way_faults_are_named_from_both_sides() {
    let mut world = World::plain(2, 2, Policy::Passive);
    world.run(MS * 100);
    world.cuts.insert((1, 2, 1));
    world.run(Duration::from_secs(5));
    let fault = |world: &World, host: u16| world.hosts[&host].links(world.now)[1].fault;
    assert_eq!(fault(&world, 1), Some(Fault::Outgoing));
    assert_eq!(fault(&world, 2), Some(Fault::Incoming));
    world.cuts.extend([(1, 2, 0), (2, 1, 0), (2, 1, 1)]);
    world.run(Duration::from_secs(10));
    assert_eq!(fault(&world, 2), Some(Fault::Silent));
}

#[test]
fn links_stay_up_with_twenty_percent_loss() {
    let mut world = World::plain(2, 1, Policy::Passive);
    world.run(Duration::from_secs(15));
    world.loss_percent = 20;
    world.run(Duration::from_secs(20));
    for number in 0..50 {
        world.send(1, Destination::Host(2), &message(number, 30_000));
        world.run(MS * 50);
    }
    assert_eq!(world.downs(1) + world.downs(2), 0);
    let arrived = world.got(2).len();
    assert!(arrived > 35, "{arrived} of 50 messages of 21 fragments");
}

#[test]
fn a_restarted_host_is_heard_at_once() {
    let mut world = World::plain(2, 1, Policy::Passive);
    world.run(MS * 100);
    for number in 0..2000 {
        world.send(1, Destination::Host(2), &message(number, 10));
        world.run(MS / 10);
    }
    let fresh = Knet::new(config(1, 2, 1, Policy::Passive), None, [9; 32], world.now).unwrap();
    world.hosts.insert(1, fresh);
    world.run(MS * 100);
    world.got.clear();
    world.send(1, Destination::Host(2), b"again");
    world.run(MS * 10);
    assert_eq!(world.got(2), [b"again".to_vec()]);
}

#[test]
fn a_refusal_followed_by_silence_confirms_a_closed_port() {
    let mut world = World::plain(2, 2, Policy::Passive);
    world.run(MS * 300);
    world.hosts.remove(&2);
    for _ in 0..3 {
        world.run(MS * 40);
        let now = world.now;
        for link in 0..2 {
            let knet = world.hosts.get_mut(&1).unwrap();
            knet.handle_send_failure(now, 2, link, knet::Content::Beat, SendFailure::Refused);
        }
    }
    world.run(MS * 40);
    assert!(world.events[&1].contains(&Event::HostUnreachable(2)));
}

#[test]
fn a_local_stall_takes_no_link_down() {
    let mut world = World::plain(2, 1, Policy::Passive);
    world.run(Duration::from_secs(15));
    // Host 1 stalls, first for less than host 2's timeout minus one ping interval, then for longer.
    let frozen = world.hosts.remove(&1).unwrap();
    world.run(MS * 90);
    world.hosts.insert(1, frozen);
    world.run(Duration::from_secs(1));
    assert_eq!((world.downs(1), world.downs(2)), (0, 0));
    let frozen = world.hosts.remove(&1).unwrap();
    world.run(MS * 3000);
    world.hosts.insert(1, frozen);
    world.run(Duration::from_secs(1));
    assert_eq!((world.downs(1), world.downs(2)), (0, 1));
    assert!(world.hosts.values().all(|knet| knet.links(world.now)[0].connected));
}

/// Keys change at both hosts, not at the same time, and no message is lost.
#[test]
fn keys_change_while_messages_flow() {
    let mut world = World::new(2, 1, Policy::Passive, |_| Some(keys(1)));
    world.run(MS * 100);
    let mut number = 0;
    for phase in 0..3 {
        for host in [1, 2] {
            let now = world.now;
            let knet = world.hosts.get_mut(&host).unwrap();
            match phase {
                0 => knet.prepare_key(Some(&keys(2))).unwrap(),
                1 => knet.activate_key(now),
                _ => knet.forget_old_key(),
            }
            for _ in 0..20 {
                number += 1;
                world.send(1, Destination::Host(2), &message(number, 5000));
                world.send(2, Destination::Host(1), &message(number, 5000));
                world.run(MS);
            }
        }
    }
    assert_eq!((world.got(1).len(), world.got(2).len()), (120, 120));
    assert_eq!(world.downs(1), 0);
}

/// A host that reloads late switches to the new key when it first receives it, because the other host, like upstream,
/// discards the old key without waiting.
#[test]
fn a_late_host_follows_the_key_that_it_hears() {
    for (before, after) in [(Some(1), Some(2)), (None, Some(2)), (Some(1), None)] {
        let mut world = World::new(2, 1, Policy::Passive, |_| before.map(keys));
        world.run(MS * 100);
        let (now, after) = (world.now, after.map(keys));
        let hasty = world.hosts.get_mut(&1).unwrap();
        hasty.prepare_key(after.as_ref()).unwrap();
        hasty.activate_key(now);
        world.run(MS * 10);
        world.hosts.get_mut(&2).unwrap().prepare_key(after.as_ref()).unwrap();
        world.hosts.get_mut(&1).unwrap().forget_old_key();
        world.send(1, Destination::Host(2), b"in the new key");
        world.run(MS);
        world.send(2, Destination::Host(1), b"understood");
        world.run(MS * 500);
        assert_eq!((world.got(2).len(), world.got(1).len()), (1, 1), "{before:?}");
        assert_eq!((world.downs(1), world.downs(2)), (0, 0), "{before:?}");
    }
}

/// All recorded packets are replayed intact, truncated, modified and from other addresses: nothing is delivered twice and no
/// link goes down.
#[test]
fn forged_packets_are_rejected() {
    let mut world = World::new(2, 1, Policy::Passive, |_| Some(keys(1)));
    world.run(MS * 100);
    for number in 0..40 {
        world.send(1, Destination::Host(2), &message(number, 2000));
        world.run(MS * 5);
    }
    assert_eq!(world.got(2).len(), 40);
    let record = core::mem::take(&mut world.record);
    let now = world.now;
    let knet = world.hosts.get_mut(&2).unwrap();
    for (from, bytes) in &record {
        knet.handle_datagram(now, *from, bytes);
        let stranger = SocketAddr::from(([10, 0, 0, 77], 5405));
        knet.handle_datagram(now, stranger, bytes);
        knet.handle_datagram(now, *from, bytes.get(..bytes.len() / 2).unwrap_or_default());
        for place in [0, 20, bytes.len() - 1] {
            let mut forged = bytes.clone();
            forged[place] ^= 1;
            knet.handle_datagram(now, *from, &forged);
        }
        let clear = [&[1u8, 0, 0, 1, 0, 0, 0xff, 0xff, 0, 0, 1, 1, 0, 0][..], b"forged"].concat();
        knet.handle_datagram(now, *from, &clear);
    }
    world.run(MS * 50);
    assert_eq!(world.got(2).len(), 40, "nothing new was delivered");
    // The same much later: very old packets must not be mistaken for a restart.
    for number in 40..6000 {
        world.send(1, Destination::Host(2), &message(number, 4));
        world.run(MS / 2);
    }
    let now = world.now;
    for (from, bytes) in &record {
        world.hosts.get_mut(&2).unwrap().handle_datagram(now, *from, bytes);
    }
    world.run(MS * 50);
    assert_eq!(world.got(2).len(), 6000, "nothing old was delivered");
    assert_eq!((world.downs(1), world.downs(2)), (0, 0));
    world.send(1, Destination::Host(2), b"still here");
    world.run(MS * 5);
    assert_eq!(world.got(2).last().unwrap(), b"still here");
}

#[test]
fn links_are_added_and_removed() {
    let mut world = World::plain(2, 1, Policy::Passive);
    world.run(MS * 100);
    for host in [1, 2] {
        let now = world.now;
        world.hosts.get_mut(&host).unwrap().reconfigure(now, config(host, 2, 2, Policy::Passive));
    }
    world.run(MS * 100);
    assert_eq!(world.hosts[&1].links(world.now).iter().filter(|link| link.connected).count(), 2);
    for host in [1, 2] {
        let now = world.now;
        let mut config = config(host, 2, 2, Policy::Passive);
        config.links.remove(&0);
        world.hosts.get_mut(&host).unwrap().reconfigure(now, config);
    }
    world.send(1, Destination::Host(2), b"over the second link");
    world.run(MS * 10);
    assert_eq!(world.got(2), [b"over the second link".to_vec()]);
    assert_eq!(world.hosts[&1].links(world.now).len(), 1);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    /// Under any network faults, no message is corrupted or duplicated, and none is lost on a healthy link.
    #[test]
    fn messages_are_never_corrupted_or_duplicated(seed: u64, loss in 0..40u64, jitter_us in 1..30_000u64, links in 1..4u8,
                                   policy in prop::sample::select(vec![Policy::Passive, Policy::Active, Policy::RoundRobin])) {
        let mut world = World::new(3, links, policy, |_| Some(keys(1)));
        world.random = Random(seed);
        world.run(MS * 100);
        world.loss_percent = loss;
        world.jitter_us = jitter_us;
        for number in 0..60u32 {
            let len = usize::try_from(world.random.below(9000)).unwrap();
            let from = 1 + u16::try_from(number % 3).unwrap();
            let now = world.now;
            // A host may be out of reach for a while.
            let _ = world.hosts.get_mut(&from).unwrap().send(now, Destination::Everybody, &message(number, len));
            world.drain(from);
            world.run(MS * 2);
        }
        world.run(MS * 200);
        for host in 1..=3 {
            let mut seen = BTreeSet::new();
            for (from, bytes) in world.got.get(&host).into_iter().flatten() {
                let number = u32::from_be_bytes(bytes[..4].try_into().unwrap());
                prop_assert_eq!(&message(number, bytes.len()), bytes);
                prop_assert_eq!(1 + number % 3, u32::from(*from));
                prop_assert!(seen.insert(number), "message {} came twice", number);
            }
            if loss == 0 && jitter_us < 1000 {
                prop_assert_eq!(seen.len(), 40);
            }
        }
    }

    /// Arbitrary datagrams, with or without the right key, from known or unknown addresses.
    #[test]
    fn arbitrary_datagrams_never_panic(bodies in proptest::collection::vec(proptest::collection::vec(any::<u8>(), 0..80), 1..40), kind: u8) {
        let mut world = World::plain(2, 1, Policy::Passive);
        world.run(MS * 100);
        let now = world.now;
        for mut body in bodies {
            if let Some(head) = body.get_mut(..4) {
                head.copy_from_slice(&[1, [0, 0x81, 0x82, 0x83, 0x84][usize::from(kind % 5)], 0, 1]);
            }
            let knet = world.hosts.get_mut(&2).unwrap();
            knet.handle_datagram(now, address(1, 0), &body);
        }
        world.run(MS * 100);
    }
}

/// Runs for some ms, while the upstream host, if any, sends an unmarked ping every 200 ms.
fn run_beside_upstream(world: &mut World, ms: u32) {
    for _ in 0..ms {
        world.run(MS);
        let Some(node) = world.upstream.filter(|_| world.now.0 / 1_000_000 % 200 == 130) else { continue };

        let beat = wire::Beat { link: 0, time: [0; 16], seq: 0, timed: 1 };
        let ping = wire::encode(wire::Header { node, pads: [0, 0] }, &wire::Packet::Ping(beat));
        for (id, knet) in &mut world.hosts {
            if *id != node && !world.cuts.contains(&(node, *id, 0)) {
                knet.handle_datagram(world.now, address(node, 0), &ping);
            }
        }
    }
}

/// Cuts off host 2, one link after another. Returns how many ms after the repair it reaches the first and the last host.
fn return_after_outage(world: &mut World) -> (usize, usize) {
    run_beside_upstream(world, 12_000);
    for other in [1, 3] {
        world.cuts.extend([(2, other, 0), (other, 2, 0)]);
        run_beside_upstream(world, 2_040);
    }
    world.cuts.clear();

    let mut reached = Vec::new();
    for _ in 0..1_000 {
        run_beside_upstream(world, 1);
        reached.push(world.hosts[&2].links(world.now).iter().filter(|link| link.connected).count());
    }
    let time_of = |hosts| reached.iter().position(|count| *count >= hosts).unwrap();
    (time_of(1), time_of(world.hosts.len() - 1))
}

/// The upstream host's own link returns with its third ping, which here follows the repair by 450 ms.
#[test]
fn beside_an_upstream_host_all_links_return_at_its_pace() {
    let mut world = World::plain(3, 1, Policy::Passive);
    world.upstream = Some(1);
    let (first, last) = return_after_outage(&mut world);
    assert_eq!((first, last), (450, 450));

    // The host has been migrated.
    world.upstream = None;
    let (first, last) = return_after_outage(&mut world);
    assert!(first <= 100 && last - first <= 12, "{first} {last}");
}

#[test]
fn the_link_of_a_mixed_pair_returns_at_once() {
    let mut world = World::plain(2, 1, Policy::Passive);
    world.upstream = Some(1);
    assert!(return_after_outage(&mut world).0 <= 100);
}
