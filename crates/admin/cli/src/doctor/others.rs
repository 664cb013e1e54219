//! Checks the other nodes concurrently: their own problems, and pairwise ones such as clock skew and links.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::Path;
use std::time::Duration;

use admin::remote::{Body, Call, Client, Host, KnownHosts, ReplyError};
use base::NodeId;
use corosync_client::{Cfg, Cmap, Map};
use corosync_conf::{File, Section};
use fencer::sbd::SbdState;
use snapshot::hazards::NodeSbd;
use snapshot::incidents::now_ms;
use snapshot::{Code, Silenced};

use super::{CONFIGURATION, Check, Report, failed, passed, shared_files};

const KNOWN_HOSTS: &str = "/var/lib/pcsd/known-hosts";
const LIMIT: Duration = Duration::from_secs(20);
/// Maximum clock skew, in ms.
const CLOCK_MS: i64 = 1_000;
/// Minimum expected packet size, in bytes; less means that something on the path truncates packets.
const PACKET_MIN: u64 = 1_200;

/// A node of `corosync.conf`.
struct Node {
    id: NodeId,
    name: String,
}

/// The other cluster nodes. A damaged file still names them.
fn nodes(conf: &Section, here: &str) -> Vec<Node> {
    let short = |name: &str| name.split('.').next().unwrap_or_default().to_ascii_lowercase();
    let nodes = conf
        .nodes()
        .filter_map(|node| Some(Node { id: node.id()?.parse().ok()?, name: node.label()?.into() }));
    nodes.filter(|node| short(&node.name) != short(here)).collect()
}

/// The findings for each of the other nodes. Their SBD settings are added to `sbd`.
pub(super) fn look(silenced: &Silenced, sbd: &mut Vec<NodeSbd>, warnings: &mut Vec<String>) -> Vec<Check> {
    let unchecked = |cause: &dyn Display, path: &str| {
        let is_root = sys::namespace::effective_uid() == 0;
        let remedy = if is_root { format!("ls -lL {path}") } else { "sudo relevo doctor".into() };
        let check = failed(format!("the other nodes cannot be checked: {cause}"), remedy);
        vec![check.silenceable(&Code::Pcsd.of("").for_all(), silenced)]
    };
    let ours = match File::find(CONFIGURATION) {
        Ok(Some(file)) => file,
        Ok(None) => return Vec::new(),
        Err(error) => return unchecked(&error, CONFIGURATION),
    };
    let conf = ours.parse_lossy();
    let nodes = &nodes(&conf, &snapshot::live::host_name());
    let known = match KnownHosts::load(Path::new(KNOWN_HOSTS)) {
        Ok(known) => known.hosts,
        Err(_) if nodes.is_empty() => return Vec::new(),
        Err(error) => return unchecked(&error, KNOWN_HOSTS),
    };

    let mut told = BTreeMap::<String, Vec<Check>>::new();
    let mut hosts = Vec::new();
    for node in nodes {
        match known.get(&node.name) {
            Some(host) => hosts.push(host),
            None => {
                let problem =
                    failed("this host is not authenticated to it", format!("pcs host auth {}", node.name));
                let found = problem.silenceable(&Code::Pcsd.of(&node.name), silenced);
                told.entry(node.name.clone()).or_default().push(found);
            }
        }
    }
    let calls = |hosts: &[&Host], path: &str| -> Vec<Call> {
        let call = |host: &&Host| Call {
            host: (*host).clone(),
            path: path.into(),
            body: Body::None,
            timeout: LIMIT,
        };
        hosts.iter().map(call).collect()
    };
    let client = match Client::new() {
        Ok(client) => client,
        Err(error) => {
            return vec![failed(format!("cannot query the other nodes: {error}"), "pcs status pcsd")];
        }
    };
    let mut engine = Cfg::open().ok();
    let begun_ms = now_ms();
    client.run(calls(&hosts, "remote/relevo_doctor"), |host, reply| {
        if matches!(reply, Err(ReplyError::Unreachable { .. })) {
            hosts.retain(|other| other.name != host.name);
        }
        if let Some(report) = reply.as_deref().ok().and_then(|text| serde_json::from_str::<Report>(text).ok())
        {
            sbd.extend(report.sbd.map(|text| (host.name.clone(), SbdState::parse(&text))));
            warnings.extend(report.warnings);
        }
        told.entry(host.name.clone()).or_default().extend(match reply {
            Ok(text) => of_report(&host.name, &text, [begun_ms, now_ms()], silenced),
            Err(error) => {
                let found = |finding| Check::silenceable(finding, &Code::Pcsd.of(&host.name), silenced);
                let node = nodes.iter().find(|it| it.name == host.name);
                let status = node.and_then(|it| engine.as_mut()?.node_status(it.id).ok());
                let is_connected = status.is_some_and(|it| it.links.iter().any(|link| link.connected));
                of_error(host, &error, is_connected).into_iter().map(found).collect()
            }
        });
    });
    client.run(calls(&hosts, "remote/get_corosync_conf"), |host, reply| {
        if reply.is_ok_and(|text| text.trim() != ours.text().trim()) {
            told.entry(host.name.clone()).or_default().push(failed(
                format!("its {CONFIGURATION} differs from the local one"),
                "pcs cluster sync   (run on the node with the correct file)",
            ));
        }
    });
    let body = Body::form([("cluster_name", conf.cluster_name().unwrap_or_default())]);
    let with_body = |call| Call { body: body.clone(), ..call };
    client.run(calls(&hosts, "remote/get_configs").into_iter().map(with_body).collect(), |host, reply| {
        // The first request has reported a node that does not answer.
        if let Ok(text) = reply {
            told.entry(host.name.clone()).or_default().extend(shared_files::differences(&text));
        }
    });

    let mut all = Vec::new();
    for node in nodes {
        let mut own = told.remove(&node.name).unwrap_or_default();
        if let Some(engine) = &mut engine {
            own.extend(links(engine, node));
        }
        if own.is_empty() {
            all.push(passed(format!("{} passed all checks", node.name)));
        }
        all.extend(
            own.into_iter().map(|found| Check { text: format!("{}: {}", node.name, found.text), ..found }),
        );
    }
    all
}

/// The problems in a node's own report. `asked_ms` is the local time span of the request.
fn of_report(name: &str, text: &str, asked_ms: [i64; 2], silenced: &Silenced) -> Vec<Check> {
    let Ok(report) = serde_json::from_str::<Report>(text) else {
        let problem = failed("its response cannot be parsed", "relevo doctor   (run on that node)");
        return vec![problem];
    };
    let problems = report.findings.into_iter().filter(|found| found.remedy.is_some() || found.is_silenced);
    let on_node = |found: Check| Check {
        remedy: found.remedy.map(|remedy| format!("{remedy}   (run on {name})")),
        ..found
    };
    let mut found: Vec<Check> = problems.map(on_node).collect();
    let ahead_ms = (report.now_ms - asked_ms[1]).max(0) - (asked_ms[0] - report.now_ms).max(0);
    if ahead_ms.abs() > CLOCK_MS {
        let way = if ahead_ms > 0 { "ahead of" } else { "behind" };
        let seconds = (ahead_ms.abs() + 500) / 1_000;
        let text = format!("its clock is {seconds} s {way} the local clock");
        let problem = failed(text, "timedatectl set-ntp true   (on both nodes)");
        found.push(problem.silenceable(&Code::Clocks.of(name), silenced));
    }
    if report.version != env!("CARGO_PKG_VERSION") {
        let text =
            format!("it runs Relevo {}, but this host runs {}", report.version, env!("CARGO_PKG_VERSION"));
        found.push(failed(text, "upgrade the node with the older version"));
    }
    found
}

/// `is_connected` tells whether Corosync reaches the host.
fn of_error(host: &Host, error: &ReplyError, is_connected: bool) -> Option<Check> {
    let name = &host.name;
    let (text, remedy): (String, String) = match error {
        // Another pcsd implementation, which lacks this call.
        ReplyError::Status { status: 404, .. } => return None,
        ReplyError::Unreachable { cause, .. } => {
            // A refused connection proves that the host is up; silence proves nothing.
            let is_silent = ["timed out", "No route", "unreachable"].iter().any(|word| cause.contains(word));
            let next = match is_silent {
                true if is_connected => {
                    let commands = admin::host::firewall::advice_for_unreachable(host).unwrap_or_default();
                    format!("open TCP port {} in the firewall of {name}{commands}", host.port)
                }
                true => format!("ping -c 3 {name}   (is it powered on and connected?)"),
                false => format!("systemctl start pcsd   (run on {name})"),
            };
            (format!("pcsd is not responding: {cause}"), next)
        }
        ReplyError::Unauthorized(_) | ReplyError::Denied(_) => {
            ("it does not accept this host's token".into(), format!("pcs host auth {name}"))
        }
        ReplyError::Status { .. } => (error.to_string(), format!("relevo doctor   (run on {name})")),
        ReplyError::InvalidResponse { .. } => {
            (error.to_string(), format!("systemctl status pcsd   (run on {name})"))
        }
    };
    Some(failed(text, remedy))
}

/// Checks Corosync's links to a node.
fn links(engine: &mut Cfg, node: &Node) -> Vec<Check> {
    let Ok(status) = engine.node_status(node.id) else { return Vec::new() };
    let mut statistics = Cmap::open_map(Map::Statistics).ok();
    let mut found = Vec::new();
    for link in status.links.iter().filter(|link| link.enabled) {
        // Corosync drops the address of a node that has left.
        let address = Some(&link.destination).filter(|address| !address.is_empty());
        let which = format!("link {}{}", link.link, address.map(|it| format!(" ({it})")).unwrap_or_default());
        let key = format!("stats.knet.node{}.link{}.mtu", node.id, link.link);
        let told = statistics.as_mut().and_then(|map| map.find(&key).ok().flatten()?.as_u64());
        if !link.connected {
            found.push(failed(
                format!("{which} is down"),
                "corosync-cfgtool -n   (shows the direction); are UDP ports 5405 to 5412 open?",
            ));
        } else if let Some(bytes) = told.filter(|bytes| (1..PACKET_MIN).contains(bytes)) {
            found.push(failed(
                format!("the path MTU of {which} is only {bytes} bytes"),
                "ip link   (compare the MTU along the path)",
            ));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connected_node_whose_pcsd_is_silent_needs_an_open_port() {
        let host = Host { address: "127.0.0.1".into(), ..Host::unknown("n2") };
        let error = ReplyError::Unreachable { node: "n2".into(), cause: "timed out".into() };
        let remedy = |is_connected| of_error(&host, &error, is_connected).unwrap().remedy.unwrap();
        assert!(remedy(true).contains("port 2224 in the firewall of n2"));
        assert!(remedy(false).starts_with("ping"));
    }

    #[test]
    fn reports_are_read_with_the_difference_of_the_clocks() {
        let version = env!("CARGO_PKG_VERSION");
        let of = |now_ms: i64, version: &str| -> Vec<String> {
            let text = format!(
                r#"{{"version": "{version}", "now_ms": {now_ms}, "later": 1, "findings": [{{"text": "fine"}},
                {{"text": "pcsd is not running", "remedy": "start it"}}]}}"#
            );
            let all = of_report("n2", &text, [10_000, 10_500], &Silenced::default());
            all.into_iter().map(|found| found.text).collect()
        };
        assert_eq!(of(10_200, version), ["pcsd is not running"]);
        assert_eq!(of(9_100, version), ["pcsd is not running"]);
        assert_eq!(of(5_000, version)[1], "its clock is 5 s behind the local clock");
        assert_eq!(of(70_500, version)[1], "its clock is 60 s ahead of the local clock");
        assert!(of(10_200, "0.0.9")[1].starts_with("it runs Relevo 0.0.9"));
    }
}
