//! Checks the other nodes concurrently: their own problems, and pairwise ones such as clock skew and links.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::Path;
use std::time::Duration;

use admin::host::firewall::Advice;
use admin::host::{network, ports};
use admin::remote::{Body, Call, Client, Host, KnownHosts, PORT, ReplyError};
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
                let problem = failed("this host is not authenticated to it", authentication(&node.name));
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
    let mut errors = Vec::new();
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
        match reply {
            Ok(text) => {
                let found = of_report(&host.name, &text, [begun_ms, now_ms()], silenced);
                told.entry(host.name.clone()).or_default().extend(found);
            }
            Err(error) => errors.push((host.clone(), error)),
        }
    });

    let is_peer = |name: &String| nodes.iter().any(|node| node.name == *name);
    let own_host =
        conf.node_labels().into_iter().find(|name| !is_peer(name)).and_then(|name| known.get(&name));
    let unreachable = errors.iter().filter(|(_, error)| matches!(error, ReplyError::Unreachable { .. }));
    let mut closed = closed_ports(&client, &conf, own_host, &hosts, unreachable.map(|(host, _)| host));
    for (host, error) in &errors {
        let node = nodes.iter().find(|it| it.name == host.name);
        let status = node.and_then(|it| engine.as_mut()?.node_status(it.id).ok());
        let is_connected = status.is_some_and(|it| it.links.iter().any(|link| link.connected));
        let found = of_error(&host.name, error, is_connected, closed.remove(&host.name));
        let found = found.map(|check| check.silenceable(&Code::Pcsd.of(&host.name), silenced));
        told.entry(host.name.clone()).or_default().extend(found);
    }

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
    if let Some((name, advice)) = own_host.and_then(|host| closed.remove_entry(&host.name)) {
        let check = failed(format!("another node cannot reach TCP port {PORT} of this host"), advice);
        all.push(check.silenceable(&Code::Firewall.of(&name), silenced));
    }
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

/// The advice for each node whose port is closed: of the `unreachable` ones, and of this host if a `reachable` one finds that.
fn closed_ports<'a>(
    client: &Client,
    conf: &Section,
    own_host: Option<&Host>,
    reachable: &[&Host],
    unreachable: impl Iterator<Item = &'a Host>,
) -> BTreeMap<String, Advice> {
    let mut nodes = Vec::new();
    for host in unreachable.filter(|host| host.port == PORT) {
        let address = network::resolve(&host.address).into_iter().next();
        nodes.extend(address.map(|address| ports::Node { name: host.name.clone(), address }));
    }
    // Of several addresses, the peers may use any. A pcsd that does not run is reported by another check.
    if let Some(host) = own_host.filter(|host| host.port == PORT)
        && let [address] = network::resolve(&host.address)[..]
        && network::reaches_pcsd(address)
    {
        nodes.push(ports::Node { name: host.name.clone(), address });
    }

    let addresses = conf.nodes().flat_map(|node| node.addresses());
    let peers = addresses.flat_map(|(_, address)| network::resolve(address)).collect();
    let probe = ports::Probe { nodes: &nodes, local: own_host.map_or("", |host| &host.name), peers };

    let call = |host: &&Host| Call {
        host: (*host).clone(),
        path: format!("remote/{}", network::CALL),
        body: Body::data_json(&serde_json::json!(probe.question())),
        timeout: LIMIT,
    };
    let mut answers = BTreeMap::new();
    client.run(reachable.iter().map(call).collect(), |host, reply| {
        // Upstream's pcsd lacks this call, and the first request has reported other failures.
        if let Some(answer) = reply.ok().and_then(|text| serde_json::from_str(&text).ok()) {
            answers.insert(host.name.clone(), answer);
        }
    });
    probe.closed(&answers).into_iter().map(|closed| (closed.node, closed.advice)).collect()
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

/// `is_connected` tells whether Corosync reaches the host, and `advice` how to open its port.
fn of_error(name: &str, error: &ReplyError, is_connected: bool, advice: Option<Advice>) -> Option<Check> {
    let (text, remedy): (String, String) = match error {
        // Another pcsd implementation, which lacks this call.
        ReplyError::Status { status: 404, .. } => return None,
        ReplyError::Unreachable { cause, .. } => {
            // A refused connection proves that the host is up; silence proves nothing.
            let is_silent = ["timed out", "No route", "unreachable"].iter().any(|word| cause.contains(word));
            let advice = advice.map_or("Allow its port in the firewalls".into(), |advice| advice.to_string());
            let next = match is_silent {
                true if is_connected => advice,
                true => format!("ping -c 3 {name}   (is it powered on and connected?)"),
                false => format!("systemctl start pcsd   (run on {name})\n    If it is running: {advice}"),
            };
            (format!("pcsd is not responding: {cause}"), next)
        }
        ReplyError::Unauthorized(_) | ReplyError::Denied(_) => {
            ("it does not accept this host's token".into(), authentication(name))
        }
        ReplyError::Status { .. } => (error.to_string(), format!("relevo doctor   (run on {name})")),
        ReplyError::InvalidResponse { .. } => {
            (error.to_string(), format!("systemctl status pcsd   (run on {name})"))
        }
    };
    Some(failed(text, remedy))
}

/// A cluster that `relevo vip add` has set up over SSH has no password for `pcs host auth`.
fn authentication(node: &str) -> String {
    format!(
        "pcs host auth {node}\n    Without a password for hacluster, repeat 'relevo vip add' with --nodes; 'relevo vip config' \
         prints its other options"
    )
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
        let remedy = |cause: &str, is_connected| {
            let error = ReplyError::Unreachable {
                node: "n2".into(),
                transport: admin::remote::Transport::Pcsd,
                cause: cause.into(),
            };
            let advice = Advice::for_unreachable([127, 0, 0, 1].into());
            of_error("n2", &error, is_connected, Some(advice)).unwrap().remedy.unwrap()
        };
        assert!(
            remedy("timed out", true)
                .starts_with("Allow TCP port 2224 and UDP ports 5405 to 5412 from 127.0.0.1")
        );
        assert!(remedy("timed out", false).starts_with("ping"));
        assert!(remedy("Connection refused", true).contains("TCP port 2224"), "a firewall may reject");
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
