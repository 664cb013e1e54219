//! The benchmark client, `xtask __cpg KIND …`, which runs on the hosts against both implementations.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::time::{Duration, Instant};

use corosync_client::{Cpg, CpgEvent, Error, Guarantee};

use super::bare;

const GROUP: &[u8] = b"bench";
/// Each message of a flood ends with its number.
const NUMBER_BYTES: usize = 8;
/// Messages sent before the client reads its deliveries.
const BURST: usize = 64;
/// Longest sleep when there is nothing to do.
const NAP: Duration = Duration::from_millis(1);
/// Longest sleep while only waiting for a membership change.
const WATCH_LOOK: Duration = Duration::from_millis(100);
/// The warm-up time before counting starts.
const WARM_UP: Duration = Duration::from_millis(400);
/// The pause between two messages on an idle ring, long enough for the token to be held.
const REST: Duration = Duration::from_millis(37);
/// Pings not answered within this time are skipped; the echo client runs a little longer.
const PING_TIMEOUT: Duration = Duration::from_millis(2500);
const OPEN_TIMEOUT: Duration = Duration::from_secs(60);

/// The entry point of the hidden command.
///
/// # Errors
/// Corosync's error, as text.
pub fn run(arguments: &[String]) -> Result<(), String> {
    let number = |index: usize| arguments.get(index).and_then(|text| text.parse::<u64>().ok()).unwrap_or(0);
    let word = |index: usize| arguments.get(index).map_or("", String::as_str);
    let bare = match word(0) {
        "bare-relay" => Some(bare::relay(word(1), word(2), number(3))),
        "bare-echo" => Some(bare::echo(number(1))),
        "bare-ping" => Some(bare::ping(number(1))),
        _ => None,
    };
    if let Some(outcome) = bare {
        return outcome.map_err(|error| error.to_string());
    }
    let outcome = match arguments.first().map(String::as_str) {
        Some("flood") => flood(number(1), number(2), number(3), number(4)),
        Some("echo") => echo(number(1)),
        Some("ping") => ping(number(1)),
        Some("watch") => watch(number(1)),
        _ => return Err("a command of the benchmark itself".into()),
    };
    outcome.map_err(|error| error.to_string())
}

fn open() -> Result<Cpg, Error> {
    let start = Instant::now();
    loop {
        match Cpg::open().and_then(|mut cpg| cpg.join(GROUP, true).map(|()| cpg)) {
            Ok(cpg) => return Ok(cpg),
            Err(error) if start.elapsed() > OPEN_TIMEOUT => return Err(error),
            Err(_) => std::thread::sleep(Duration::from_millis(5)),
        }
    }
}

fn nap(cpg: &Cpg) {
    wait(cpg, NAP);
}

fn wait(cpg: &Cpg, longest: Duration) {
    // The caller polls again regardless of why the wait ended.
    let _ = sys::poll::wait_one(cpg.fd(), sys::Interest::READ, Some(longest));
}

/// Waits until the group has this many processes, or reports a timeout.
fn await_members(cpg: &mut Cpg, wanted: u64) -> Result<(), Error> {
    let start = Instant::now();
    while start.elapsed() < OPEN_TIMEOUT {
        while let Some(event) = cpg.poll_event()? {
            if let CpgEvent::Membership { members, .. } = event
                && members.len() as u64 >= wanted
            {
                return Ok(());
            }
        }
        nap(cpg);
    }
    Err(Error::Timeout)
}

/// Sends messages of this size at the given rate (0: as fast as Corosync accepts them), and prints the delivery rate.
fn flood(size: u64, millis: u64, members: u64, per_second: u64) -> Result<(), Error> {
    let mut cpg = open()?;
    await_members(&mut cpg, members)?;
    let mut message = vec![0x5a; usize::try_from(size).unwrap_or(64).max(NUMBER_BYTES)];
    let mut sent = 0u64;
    // Keyed by node and process: an earlier client's queued messages arrive before the next client's first.
    let mut next: BTreeMap<(u32, u32), u64> = BTreeMap::new();
    let start = Instant::now();
    let end = start + WARM_UP + Duration::from_millis(millis);
    let mut counted = 0u64;
    let mut counting_since = None;
    while Instant::now() < end {
        let mut idle = true;
        for _ in 0..BURST {
            if per_second > 0
                && u128::from(sent) * 1_000_000 >= u128::from(per_second) * start.elapsed().as_micros()
            {
                break;
            }
            let end = message.len() - NUMBER_BYTES;
            message[end..].copy_from_slice(&sent.to_ne_bytes());
            match cpg.mcast(Guarantee::Agreed, &[&message]) {
                Ok(()) => {
                    idle = false;
                    sent += 1;
                }
                Err(Error::TryAgain) => break,
                Err(error) => return Err(error),
            }
        }
        while let Some(event) = cpg.poll_event()? {
            idle = false;
            // Messages of any other length are pings.
            if let CpgEvent::Message { node, pid, data, .. } = event
                && data.len() == message.len()
            {
                check(next.entry((node.0, pid)).or_insert_with(|| number(&data)), &data);
                counted += 1;
            }
        }
        if counting_since.is_none() && start.elapsed() >= WARM_UP {
            counting_since = Some(Instant::now());
            counted = 0;
        }
        if idle {
            nap(&cpg);
        }
    }
    let seconds = counting_since.map_or(1.0, |since| since.elapsed().as_secs_f64());
    println!("{:.1}", counted as f64 / seconds);
    Ok(())
}

fn number(data: &[u8]) -> u64 {
    data.last_chunk::<NUMBER_BYTES>().map_or(u64::MAX, |bytes| u64::from_ne_bytes(*bytes))
}

/// Checks that no message is lost or duplicated, which would invalidate the measurement.
fn check(next: &mut u64, data: &[u8]) {
    assert_eq!(number(data), *next, "a message was lost, repeated or overtaken");
    *next += 1;
}

/// Answers every ping of another node.
fn echo(millis: u64) -> Result<(), Error> {
    let mut cpg = open()?;
    let me = cpg.local_node()?;
    let end = Instant::now() + Duration::from_millis(millis);
    while Instant::now() < end {
        while let Some(event) = cpg.poll_event()? {
            let CpgEvent::Message { node, data, .. } = event else { continue };
            if node != me && data.first() == Some(&b'?') {
                while let Err(Error::TryAgain) = cpg.mcast(Guarantee::Agreed, &[b"!", &data[1..]]) {
                    nap(&cpg);
                }
            }
        }
        nap(&cpg);
    }
    Ok(())
}

/// Pauses while still reading other clients' messages.
fn rest(cpg: &mut Cpg) -> Result<(), Error> {
    let end = Instant::now() + REST;
    while Instant::now() < end {
        while cpg.poll_event()?.is_some() {}
        nap(cpg);
    }
    Ok(())
}

/// Prints the times of `count` round trips to the first node that answers, in microseconds.
fn ping(count: u64) -> Result<(), Error> {
    let mut cpg = open()?;
    await_members(&mut cpg, 2)?;
    let end = Instant::now() + PING_TIMEOUT;
    for number in 0..count {
        if Instant::now() > end {
            break;
        }
        rest(&mut cpg)?;
        let mut message = vec![b'?'];
        message.extend_from_slice(&number.to_ne_bytes());
        let start = Instant::now();
        while let Err(Error::TryAgain) = cpg.mcast(Guarantee::Agreed, &[&message]) {
            nap(&cpg);
        }
        let mut wanted = message;
        wanted[0] = b'!';
        'answer: loop {
            if Instant::now() > end {
                return Ok(());
            }
            while let Some(event) = cpg.poll_event()? {
                if matches!(&event, CpgEvent::Message { data, .. } if *data == wanted) {
                    break 'answer;
                }
            }
            nap(&cpg);
        }
        println!("{}", start.elapsed().as_micros());
    }
    Ok(())
}

/// Prints the time in ms of the wall clock, which all hosts share, and the number of members at each change of the ring.
fn watch(millis: u64) -> Result<(), Error> {
    let mut cpg = open()?;
    let end = Instant::now() + Duration::from_millis(millis);
    while Instant::now() < end {
        while let Some(event) = cpg.poll_event()? {
            if let CpgEvent::Ring { members, .. } = event {
                let line = format!("{} {}\n", sys::clock::realtime_ns() / 1_000_000, members.len());
                // The reader has closed the pipe.
                if std::io::stdout().write_all(line.as_bytes()).is_err() {
                    return Ok(());
                }
            }
        }
        // Blocks until an event arrives: 32 clients polling every millisecond would use a third of the machine.
        wait(&cpg, WATCH_LOOK);
    }
    Ok(())
}
