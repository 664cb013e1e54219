//! Tries the HTTP checks of a virtual IP on a holder with which this node has no contact.
//!
//! The kernel of a hung host still answers ARP and ping, and accepts connections. But a check is written for requests over
//! the loopback interface, and a working server may answer others differently. Each request is therefore also sent to this
//! node's own address, which shows how a server with the same configuration answers.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::thread::{Builder, JoinHandle};
use std::time::Duration;

use cib_model::resource::Resource;

use crate::Parameters;
use crate::healthcheck::{Answer, Config};

/// The holder must fail at least so many attempts in a row, even if `fall` is lower.
const MIN_FAILURES: u32 = 3;
/// The shortest pause between two attempts.
const MIN_PAUSE: Duration = Duration::from_secs(1);
/// Unauthorized, Forbidden and Too Many Requests: the server works, but refuses this client.
const REFUSALS: [u16; 3] = [401, 403, 429];

/// The addresses that the holder has, each with this node's own address in that network.
pub(super) type Targets = BTreeMap<IpAddr, Option<IpAddr>>;

/// The parameters that say what a check tests, and how patiently.
pub(super) fn parameters_of(check: Resource<'_>) -> Parameters {
    let names = ["check", "command", "interval_ms", "timeout_ms", "fall"];
    let values = names.into_iter().filter_map(|name| Some((name.into(), check.parameter(name)?.into())));
    Parameters::new(check.id(), values)
}

/// Whether the holder's answer shows that it does not serve. `own` is the answer at this node's own address.
fn is_failure(holder: Answer, own: Answer) -> bool {
    let is_broken = |answer| matches!(answer, Answer::TimedOut | Answer::Status(500..));
    match holder {
        Answer::Passed | Answer::Closed => false,
        Answer::Status(status) if REFUSALS.contains(&status) => false,
        _ if is_broken(holder) => !is_broken(own),
        // Another virtual host or another program may answer on the address.
        _ => own == Answer::Passed,
    }
}

/// Whether one address fails and none passes. They are asked together, so that many take no longer than one.
fn fails_once(targets: &Targets, ask: impl Fn(IpAddr) -> Answer + Sync) -> bool {
    let compare = |ip: IpAddr, own: Option<IpAddr>| match ask(ip) {
        answer @ (Answer::Passed | Answer::Closed) => (answer, Answer::Closed),
        answer => (answer, own.map_or(Answer::Closed, &ask)),
    };
    let answers: Option<Vec<_>> = std::thread::scope(|scope| {
        let start = |(&ip, &own)| Builder::new().spawn_scoped(scope, move || compare(ip, own));
        let threads: Vec<_> = targets.iter().map(start).collect();
        threads.into_iter().map(|thread| thread.ok()?.join().ok()).collect()
    });

    answers.is_some_and(|answers| {
        answers.iter().any(|(holder, own)| is_failure(*holder, *own))
            && answers.iter().all(|(holder, _)| *holder != Answer::Passed)
    })
}

fn keeps_failing(config: &Config, targets: &Targets) -> bool {
    let Some(server) = config.check.as_ref().and_then(|check| check.web_server()) else { return false };
    if !server.is_on_holder(&Vec::from_iter(targets.keys().copied())) {
        return false;
    }

    for _ in 0..config.fall.max(MIN_FAILURES) {
        std::thread::sleep(config.interval.max(MIN_PAUSE));
        if !fails_once(targets, |ip| server.ask_at(ip, config.timeout)) {
            return false;
        }
    }
    true
}

/// Tries the checks in a thread, whose result is the id of one that the holder keeps failing.
pub(super) fn start(checks: &[Parameters], targets: Targets) -> std::io::Result<JoinHandle<Option<String>>> {
    let configs: Vec<Config> = checks.iter().filter_map(|check| Config::read(check).ok()).collect();
    Builder::new().spawn(move || {
        configs.into_iter().find(|config| keeps_failing(config, &targets)).map(|config| config.id)
    })
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::net::TcpListener;

    use super::Answer::{Closed, Invalid, Passed, Status, TimedOut};
    use super::*;

    #[test]
    fn an_answer_counts_only_if_a_working_server_would_not_give_it() {
        for (holder, own, expected) in [
            (TimedOut, Passed, true),
            (TimedOut, Status(403), true),
            (Status(503), Closed, true),
            (Status(404), Passed, true),
            (Invalid, Passed, true),
            (Closed, Passed, false),
            (Status(403), Passed, false),
            (Status(404), Status(404), false),
            (Status(404), Closed, false),
            (Invalid, Closed, false),
            (Status(503), Status(503), false),
        ] {
            assert_eq!(is_failure(holder, own), expected, "{holder:?} beside {own:?}");
        }
    }

    #[test]
    fn a_holder_serves_if_one_address_passes() {
        let [first, second]: [IpAddr; 2] = ["192.0.2.1", "2001:db8::1"].map(|ip| ip.parse().unwrap());
        let targets = Targets::from([(first, None), (second, None)]);
        let fails_beside = |other| fails_once(&targets, |ip| if ip == second { TimedOut } else { other });

        assert!(fails_beside(Closed));
        assert!(!fails_beside(Passed));
    }

    /// Whether a holder with these statuses fails a check of this host. It answers 200 to a request for another host.
    fn fails_with(host: &str, statuses: &'static [u16]) -> bool {
        let listener = TcpListener::bind("127.0.0.2:0").unwrap();
        let address = listener.local_addr().unwrap();
        let authority = format!("{host}:{}", address.port());
        let values =
            [("check", format!("http://{authority}/")), ("fall", "1".into()), ("timeout_ms", "60000".into())];
        let check = Parameters::new("web", values.map(|(name, value)| (name.to_string(), value)));

        std::thread::spawn(move || {
            for (stream, status) in listener.incoming().map(Result::unwrap).zip(statuses) {
                let lines = BufReader::new(&stream).lines().map(Result::unwrap);
                let request: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
                let status = if request.contains(&format!("Host: {authority}")) { *status } else { 200 };
                (&stream).write_all(format!("HTTP/1.0 {status} X\r\n\r\n").as_bytes()).unwrap();
            }
        });
        start(&[check], Targets::from([(address.ip(), None)])).unwrap().join().unwrap().is_some()
    }

    #[test]
    fn only_repeated_failures_of_a_local_check_count() {
        assert!(fails_with("localhost", &[503, 503, 503]));
        assert!(!fails_with("localhost", &[503, 200, 503]));
        assert!(!fails_with("192.0.2.7", &[503, 503, 503]));
    }
}
