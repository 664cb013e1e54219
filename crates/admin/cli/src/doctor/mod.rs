//! `relevo doctor`: checks this host and its peers as cluster nodes, and suggests a command to fix each problem.

mod addresses;
mod cluster;
mod kernel;
mod others;
mod readings;
mod resources;
mod shared_files;

use std::fmt::Display;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use corosync_client::Detection;
use fencer::sbd::SbdState;
use serde::{Deserialize, Serialize};
use simulate::what_if::detection;
use snapshot::{Code, Key, Silenced};
use sys::networkd;
use sys::rtnl::Rtnl;
use xml::Document;

use crate::Call;
use crate::definition::{self, Form, JSON, Opt};

const CONFIGURATION: &str = corosync_conf::PATH;
const USER: &str = "hacluster";
const GROUP: &str = "haclient";

const LOCAL: Opt = Opt::flag("local", "Check this host only");
const NO_PCS: Opt =
    Opt::flag("no-pcs", "Skip the checks that matter only to pcs and pcsd, for a cluster managed with crm");
const RESOURCES: Opt = Opt::flag(
    "resources",
    "Check only whether Relevo supports the configuration, and show what it would move",
);

pub(crate) const COMMAND: definition::Command = definition::Command {
    name: "doctor",
    about: "Check the nodes for problems",
    forms: &[Form {
        usage: "",
        about: Some("Check all nodes, and suggest a fix for each problem"),
        examples: &["--local"],
        options: &[LOCAL, NO_PCS, RESOURCES, JSON],
        run: |call| Ok(base::ExitCode(run(call))),
    }],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
--resources also works before Relevo's Pacemaker is installed; set CIB_file to check another configuration.
JSON covers this host only. To accept a problem permanently, see relevo help warnings.";

/// A host's report for its peers.
#[derive(Debug, Serialize, Deserialize)]
struct Report {
    version: String,
    /// The host's clock, in ms since the Unix epoch.
    now_ms: i64,
    findings: Vec<Check>,
    /// The failure-detection timeouts, while Corosync runs.
    #[serde(default)]
    detection: Option<serde_json::Value>,
    /// This host's SBD settings, or an empty text if it does not use SBD. Earlier releases do not send them.
    #[serde(default)]
    sbd: Option<String>,
    /// Problems of the fencing setup. They concern the whole cluster, so a peer determines them itself.
    #[serde(default)]
    hazards: Vec<Check>,
    /// What deserves attention, but does not change the exit status.
    #[serde(default)]
    warnings: Vec<String>,
}

/// One line of the report, in the form in which the nodes exchange it.
#[derive(Debug, Serialize, Deserialize)]
struct Check {
    text: String,
    /// `None` if the check passed.
    remedy: Option<String>,
    /// The key that silences the problem, if it can be silenced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    /// The check failed, but is silenced, and therefore has no remedy.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_silenced: bool,
}

fn passed(text: impl Display) -> Check {
    Check { text: text.to_string(), remedy: None, key: None, is_silenced: false }
}

fn failed(text: impl Display, remedy: impl Display) -> Check {
    Check { remedy: Some(remedy.to_string()), ..passed(text) }
}

impl Check {
    fn of(finding: &snapshot::Finding) -> Check {
        let remedy = finding.remedy.as_ref().map_or("relevo why".into(), ToString::to_string);
        Check { key: finding.key().map(|key| key.to_string()), ..failed(finding.with_dependents(), remedy) }
    }

    fn has_failed(&self) -> bool {
        self.remedy.is_some()
    }

    /// Lets `key` silence its failure.
    fn silenceable(mut self, key: &Key, silenced: &Silenced) -> Check {
        self.key = self.has_failed().then(|| key.to_string());
        self.is_silenced = self.remedy.take_if(|_| silenced.covers(key)).is_some();
        self
    }

    fn print(&self) {
        let text = &self.text;
        match (&self.remedy, &self.key) {
            (None, Some(key)) if self.is_silenced => sys::outln!("- {text} (silenced: {key})"),
            (None, _) => sys::outln!("✓ {text}"),
            (Some(remedy), None) => sys::outln!("✗ {text}\n    {remedy}"),
            (Some(remedy), Some(key)) => {
                sys::outln!(
                    "✗ {text}\n    {remedy}\n    or, if this is intended: relevo warnings silence {key}"
                );
            }
        }
    }
}

fn run(call: &Call) -> i32 {
    let (cib, is_live) = if call.has(RESOURCES) { (None, false) } else { cluster::cib() };
    let silenced = cib.as_ref().map(Silenced::of).unwrap_or_default();
    let is_minimal = sys::service::is_one_unit() && !is_installed("pacemakerd");
    let is_corosync_only = cib.is_none() && !is_minimal && has_only_corosync();
    let mut warnings =
        cib.as_ref().map(|cib| procedures::maintenance::enabled_units(cib, &here())).unwrap_or_default();
    warnings.extend(cib.iter().flat_map(cluster::untied_primaries));
    let mut findings: Vec<Check> = match call.has(RESOURCES) {
        true => {
            let (findings, changes) = resources::before_migration();
            warnings.extend(changes);
            warnings.extend(resources::changing_listings());
            findings
        }
        false if snapshot::live::is_remote_host() => remote_host(is_live),
        false if is_minimal => minimal_host(is_live),
        false if is_corosync_only => corosync_host(),
        false => machine(cib.as_ref(), &silenced, call),
    };
    findings.extend(expiring_certificates().filter(|_| !call.has(RESOURCES)));
    findings.extend(cib.iter().filter(|_| is_live).flat_map(addresses::conflicts));
    findings.extend(cib.iter().filter(|_| !call.has(RESOURCES)).flat_map(kernel::missing_features));
    warnings.extend(unfinished_upgrade().filter(|_| !call.has(RESOURCES)));
    let timeouts = Detection::read().ok().flatten().filter(|_| !call.has(RESOURCES));
    let paths = admin::Paths::default();
    let own_sbd = match (!call.has(RESOURCES)).then(|| admin::sbd::local::state(&paths)).transpose() {
        Ok(state) => state,
        Err(report) => {
            findings.push(failed(report, format!("ls -lL {}", paths.sbd_settings.display())));
            None
        }
    };
    let mut sbd = Vec::from_iter(own_sbd.clone().map(|state| (here(), state)));
    let hazards = |sbd| -> Vec<Check> {
        if call.has(RESOURCES) || is_corosync_only { Vec::new() } else { cluster::hazards(cib.as_ref(), sbd) }
    };
    if call.is_json() {
        return print_json(findings, hazards(sbd), warnings, own_sbd.flatten(), timeouts.as_ref());
    }
    let is_for_cluster = !call.has(LOCAL) && !call.has(RESOURCES) && !is_corosync_only;
    if is_for_cluster && !call.has(NO_PCS) && !is_minimal {
        findings.extend(others::look(&silenced, &mut sbd, &mut warnings));
    }
    findings.extend(hazards(sbd));
    warnings.extend(cib.iter().flat_map(|cib| cluster::addresses_bound_to_quorum(cib, &silenced)));
    if is_for_cluster && is_live {
        findings.extend(cluster::running(&findings, &mut warnings));
    } else if !call.has(RESOURCES) {
        // The findings of a running cluster include this one.
        warnings.extend(cluster::unprotected_traffic(&silenced));
    }
    findings.iter().for_each(Check::print);
    let is_healthy = findings.iter().all(|found| found.remedy.is_none());
    if let Some(timeouts) = &timeouts {
        print_timeouts(timeouts);
    }
    for warning in without_repetitions(warnings) {
        sys::outln!("! {warning}");
    }
    print_fence_race(call);
    i32::from(!is_healthy)
}

/// Every node reports the warnings about the configuration.
fn without_repetitions(mut warnings: Vec<String>) -> Vec<String> {
    let mut seen = std::collections::BTreeSet::new();
    warnings.retain(|warning| seen.insert(warning.clone()));
    warnings
}

/// Upstream runs such a pair in the same way, so the warning does not change the exit status.
fn print_fence_race(call: &Call) {
    let Some(warning) = cluster::cib().0.as_ref().and_then(crate::warnings::fence_race) else { return };

    // The packages run this check during an upgrade, and show its standard output only if it fails.
    if call.has(RESOURCES) {
        sys::errln!("{warning}");
    } else {
        sys::outln!("! {warning}");
    }
}

/// A stall lies in the past, so its warning does not change the exit status.
fn print_timeouts(timeouts: &Detection) {
    for line in [Some(detection::timeout(timeouts)), detection::stalls(timeouts)].into_iter().flatten() {
        sys::outln!("✓ {line}");
    }
    if let Some(warning) = detection::warning(timeouts) {
        sys::outln!("! {warning}");
    }
}

/// The node name of this host.
fn here() -> String {
    snapshot::live::facts(None).map_or_else(snapshot::live::host_name, |facts| facts.here)
}

fn machine(cib: Option<&Document>, silenced: &Silenced, call: &Call) -> Vec<Check> {
    let uses_pcs = !call.has(NO_PCS);
    let here = here();
    let silenceable = |code: Code, finding| Check::silenceable(finding, &code.of(&here), silenced);
    let mut findings = vec![programs(&call.programs, uses_pcs), user()];
    findings.extend(uses_pcs.then(|| silenceable(Code::Password, password())));
    findings.extend([agents(cib), silenceable(Code::FenceAgents, fence_agents())]);
    if uses_pcs {
        findings.push(log_in());
        findings.extend(shared_files::unusable());
    }
    findings.extend(directories().into_iter().chain(configuration()));
    if resources::is_pacemaker_ours() {
        findings.extend(resources::look());
    }
    findings.extend(services(cib.is_some_and(cluster::has_promotable_clone), uses_pcs, silenceable));
    findings.extend(network().into_iter().map(|finding| silenceable(Code::Network, finding)));
    findings
}

/// A warning if the daemons are older than the installed program. Pacemaker cannot be older than its Corosync.
fn unfinished_upgrade() -> Option<String> {
    let pid = std::fs::read_to_string(corosync::daemon::PID_FILE).ok()?.trim().parse().ok()?;
    sys::child::runs_replaced_program(pid).then(|| {
        format!(
            "{} still runs the cluster with a program that has been replaced. Next: relevo rolling --restart",
            here()
        )
    })
}

/// The certificates of Pacemaker and pcsd that expire within 30 days.
fn expiring_certificates() -> impl Iterator<Item = Check> {
    let pacemaker = pacemakerd::expiring_certificates().into_iter();
    let pcsd = sys::tls::Expiry::of(&admin::Paths::default().pcsd_file("pcsd.crt"), sys::clock::now_s());
    let remedies =
        pacemaker.map(|expiry| (expiry, "replace the file; new connections use it without a restart")).chain(
            pcsd.map(|expiry| (expiry, "pcs pcsd certkey --force CERTIFICATE KEY && systemctl restart pcsd")),
        );
    remedies.map(|(expiry, remedy)| failed(expiry, remedy))
}

/// Whether Corosync is configured and Pacemaker is not installed, as on Proxmox VE.
fn has_only_corosync() -> bool {
    !corosync_conf::is_absent(CONFIGURATION) && !is_installed("pacemakerd")
}

fn minimal_host(is_running: bool) -> Vec<Check> {
    let mut findings = vec![passed("only the package relevo is installed, which suffices for a file")];
    findings.extend(configuration());
    findings.push(check(
        is_running,
        "the node is running",
        "the node is not running",
        "systemctl start relevo",
    ));
    findings.extend(network());
    findings
}

fn corosync_host() -> Vec<Check> {
    let asked = |question: &str| unit_is(question, "corosync");
    let mut findings =
        vec![passed("Pacemaker is not installed, so only Corosync is checked"), corosync_directory()];
    findings.extend(configuration());
    findings.push(check(
        asked("is-enabled"),
        "Corosync is enabled at boot",
        "Corosync is not enabled at boot",
        "systemctl enable corosync",
    ));
    let is_running = asked("is-active");
    findings.push(check(
        is_running,
        "Corosync is running",
        "Corosync is not running",
        "systemctl start corosync",
    ));
    if is_running {
        let remedy = "corosync-cfgtool -s   (shows the nodes that cannot be reached)";
        findings.push(check(
            succeeds("corosync-quorumtool", &["-s"]),
            "this node has quorum",
            "corosync-quorumtool does not report quorum",
            remedy,
        ));
    }
    findings
}

/// A remote node needs neither Corosync nor a CIB of its own.
fn remote_host(is_connected: bool) -> Vec<Check> {
    let asked = |question: &str| unit_is(question, "pacemaker_remote");
    vec![
        user(),
        agents(None),
        resources::remote_key(),
        check(
            asked("is-active") && asked("is-enabled"),
            "pacemaker_remote is running and enabled at boot",
            "pacemaker_remote is not running, or not enabled at boot",
            "systemctl enable --now pacemaker_remote",
        ),
        check(
            is_connected,
            "a cluster is connected to this remote node",
            "no cluster is connected to this remote node",
            "relevo why   (run on a cluster node)",
        ),
    ]
}

fn print_json(
    findings: Vec<Check>,
    hazards: Vec<Check>,
    warnings: Vec<String>,
    sbd: Option<SbdState>,
    timeouts: Option<&Detection>,
) -> i32 {
    let is_healthy = findings.iter().chain(&hazards).all(|found| found.remedy.is_none());
    let sbd = Some(sbd.as_ref().map(SbdState::to_string).unwrap_or_default());
    let detection = timeouts.map(detection::json);
    let report = Report {
        version: env!("CARGO_PKG_VERSION").into(),
        now_ms: snapshot::incidents::now_ms(),
        findings,
        detection,
        sbd,
        hazards,
        warnings,
    };
    // Serialization fails only for maps with non-string keys, and there are none.
    sys::outln!("{}", serde_json::to_string(&report).unwrap_or_default());
    i32::from(!is_healthy)
}

fn check(is_right: bool, right: &str, wrong: &str, remedy: &str) -> Check {
    if is_right { passed(right) } else { failed(wrong, remedy) }
}

/// Asks the service manager `is-active` or `is-enabled`.
fn unit_is(question: &str, unit: &str) -> bool {
    sys::service::query(&["--quiet", question, unit]).is_ok_and(|ended| ended.is_success())
}

/// Whether a command succeeds; its output is discarded.
fn succeeds(program: &str, words: &[&str]) -> bool {
    admin::program::run(program, words).is_ok_and(|ended| ended.code == 0)
}

/// The command that installs packages on this system, given their names on Debian and elsewhere. `is_again`: reinstall them,
/// because part of them is missing.
fn install(debian: &str, others: &str, is_again: bool) -> String {
    let has = |program: &str| Path::new("/usr/bin").join(program).exists();
    match (has("dnf"), has("zypper"), is_again) {
        (true, _, false) => format!("dnf install {others}"),
        (true, _, true) => format!("dnf reinstall {others}"),
        (_, true, false) => format!("zypper install {others}"),
        (_, true, true) => format!("zypper install --force {others}"),
        (.., false) => format!("apt install {debian}"),
        // Without this option, dpkg assumes that a missing file in /etc was deleted on purpose.
        (.., true) => format!("apt install --reinstall -o Dpkg::Options::=--force-confmiss {debian}"),
    }
}

fn is_installed(program: &str) -> bool {
    let directories =
        ["/usr/sbin", "/usr/bin", "/usr/local/sbin", "/usr/lib/pacemaker", "/usr/libexec/pacemaker"];
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path)
        .chain(directories.map(Into::into))
        .any(|directory| directory.join(program).is_file())
}

fn programs(names: &[&str], uses_pcs: bool) -> Check {
    // The crm shell is a separate, optional package.
    let is_needed = |name: &str| name != "crm" && (uses_pcs || !matches!(name, "pcs" | "pcsd"));
    let missing: Vec<&str> =
        names.iter().copied().filter(|name| is_needed(name) && !is_installed(name)).collect();
    let wrong = format!("missing programs: {}", missing.join(" "));
    check(
        missing.is_empty(),
        "all programs are installed",
        &wrong,
        &install("corosync pacemaker pacemaker-cli-utils pcs", "corosync pacemaker pacemaker-cli pcs", false),
    )
}

fn user() -> Check {
    let is_there = sys::accounts::user_id(USER).is_some() && sys::accounts::group_id(GROUP).is_some();
    let wrong = format!("user {USER} or group {GROUP} does not exist");
    // dpkg refuses to run while the owner of a directory that it tracks is missing, so no package can restore this user.
    let remedy = format!(
        "groupadd -f -r {GROUP} && useradd -r -g {GROUP} -d /var/lib/pacemaker -s /usr/sbin/nologin {USER}"
    );
    check(is_there, "the cluster user exists", &wrong, &remedy)
}

fn password() -> Check {
    let Ok(shadow) = sys::accounts::shadow(USER) else {
        return failed("cannot check whether hacluster has a password", "sudo relevo doctor");
    };
    let is_set = shadow.is_some_and(|shadow| shadow.hash.starts_with('$'));
    // A setup over SSH issues tokens without a password.
    let has_tokens = !corosync_conf::is_absent(CONFIGURATION)
        && admin::Paths::default().pcsd_file("pcs_users.conf").exists();
    check(
        is_set || has_tokens,
        if is_set {
            "hacluster has a password"
        } else {
            "pcs uses tokens; the web UI also needs 'passwd hacluster'"
        },
        "hacluster has no password, so pcs host auth cannot authenticate to this node",
        "passwd hacluster",
    )
}

fn agents(cib: Option<&Document>) -> Check {
    let is_there = Path::new("/usr/lib/ocf/resource.d/heartbeat").is_dir();
    if !is_there && cib.is_some_and(cluster::has_only_virtual_ips) {
        return passed("only the built-in agents are installed, which suffice for virtual IPs");
    }
    check(
        is_there,
        "resource agents are installed",
        "no resource agents are installed",
        &install("resource-agents", "resource-agents", false),
    )
}

fn fence_agents() -> Check {
    let entries = std::fs::read_dir("/usr/sbin").into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    let agents: Vec<String> = names.filter(|name| name.starts_with("fence_")).collect();

    // These suffice for a cluster that has a watchdog or no fencing.
    let is_own = |name: &String| matches!(name.as_str(), "fence_legacy" | "fence_watchdog");
    let found = if agents.iter().all(is_own) {
        "only Pacemaker's own fence agents are installed; a fence device needs its agent"
    } else {
        "fence agents are installed"
    };
    let wrong = "no fence agents are installed, so failed nodes cannot be fenced";
    check(!agents.is_empty(), found, wrong, &install("fence-agents", "fence-agents-all", false))
}

fn log_in() -> Check {
    let is_there = Path::new("/etc/pam.d/pcsd").exists();
    let wrong = "/etc/pam.d/pcsd is missing, so PAM falls back to the service 'other'";
    check(is_there, "pcsd has a PAM configuration", wrong, &install("pcs", "pcs", true))
}

fn corosync_directory() -> Check {
    let exists = Path::new("/var/lib/corosync").is_dir();
    check(
        exists,
        "the Corosync state directory exists",
        "/var/lib/corosync is missing",
        "install -d /var/lib/corosync",
    )
}

fn directories() -> Vec<Check> {
    let mut findings = vec![corosync_directory()];
    for directory in ["/var/lib/pacemaker/cib", "/var/lib/pacemaker/pengine"] {
        let owner = sys::accounts::user_id(USER);
        let is_own = std::fs::metadata(directory)
            .is_ok_and(|meta| Some(meta.uid()) == owner && meta.mode() & 0o007 == 0);
        let wrong =
            format!("{directory} is missing, is not owned by {USER}, or is accessible to other users");
        let remedy = format!("install -d -m 750 -o {USER} -g {GROUP} {directory}");
        findings.push(check(is_own, &format!("{directory} is owned by {USER}"), &wrong, &remedy));
    }
    findings
}

fn configuration() -> Vec<Check> {
    let path = Path::new(CONFIGURATION);
    if corosync_conf::is_absent(path) {
        let remedy = "relevo vip add ADDRESS --nodes A,B; or pcs host auth A B, \
                      then pcs cluster setup NAME A B --start --enable";
        return vec![failed("this host is not part of a cluster yet", remedy)];
    }
    let map = match corosync::daemon::read_config(path) {
        Ok(map) => map,
        Err(error) => {
            return vec![failed(&error, format!("edit {CONFIGURATION}, then corosync -t"))];
        }
    };
    let mut findings = vec![match corosync::daemon::check(&map) {
        Ok(()) => passed(format!("{CONFIGURATION} is valid")),
        Err(error) => failed(&error, format!("edit {CONFIGURATION}, then corosync -t")),
    }];
    if let Some(text) = corosync::daemon::missing_address(&map) {
        findings.push(failed(text, format!("ip address; compare it with ring0_addr in {CONFIGURATION}")));
    }
    let keys = map.with_prefix("nodelist.node.").filter(|(key, _)| key.ends_with(".ring0_addr"));
    let resolve = |name| sys::names::address(corosync::settings::without_zone(name)).unwrap_or_default();
    let nodes: Vec<_> = keys.filter_map(|(key, _)| map.text(key)).map(|name| (name, resolve(name))).collect();
    let is_networked = nodes.iter().any(|(_, found)| found.first().is_some_and(|ip| !ip.is_loopback()));
    for (name, found) in &nodes {
        findings.push(match found.first() {
            None => failed(format!("cannot resolve node {name}"), "add it to /etc/hosts"),
            Some(ip) if ip.is_loopback() && is_networked => failed(
                format!("node {name} resolves to the loopback address {ip}, which other nodes cannot reach"),
                format!("remove {name} from the line for {ip} in /etc/hosts, or set up the cluster with addr=ADDRESS"),
            ),
            Some(_) => passed(format!("node {name} has an address")),
        });
    }
    findings
}

fn services(
    has_promotable_clone: bool,
    uses_pcs: bool,
    silenceable: impl Fn(Code, Check) -> Check,
) -> Vec<Check> {
    if !Path::new("/run/systemd/system").exists() {
        let text = "systemd is not running, so nothing starts the cluster services";
        return vec![failed(text, "start them manually")];
    }
    let pcsd = check(
        unit_is("is-active", "pcsd"),
        "pcsd is running",
        "pcsd is not running",
        "systemctl enable --now pcsd",
    );
    let mut findings = Vec::from_iter(uses_pcs.then(|| silenceable(Code::Pcsd, pcsd)));
    if !corosync_conf::is_absent(CONFIGURATION) {
        let is_enabled = unit_is("is-enabled", "corosync") && unit_is("is-enabled", "pacemaker");
        let wrong = "cluster services are not enabled at boot";
        let boot = match !is_enabled && has_promotable_clone {
            // A failed primary must be rebuilt before it rejoins.
            true => passed(format!("{wrong}, as guides for replicated databases recommend")),
            false => check(is_enabled, "cluster services are enabled at boot", wrong, "pcs cluster enable"),
        };
        findings.push(silenceable(Code::Boot, boot));
        let runs = unit_is("is-active", "corosync") && unit_is("is-active", "pacemaker");
        findings.push(check(
            runs,
            "the cluster is running",
            "the cluster is not running",
            "pcs cluster start",
        ));
    }
    findings
}

/// Interfaces from which the network manager would remove virtual IPs, if any.
fn network() -> Vec<Check> {
    let links = match Rtnl::open().and_then(|mut kernel| kernel.links()) {
        Ok(links) => links,
        Err(error) => {
            return vec![failed(format!("the interfaces of this host are unknown: {error}"), "ip link")];
        }
    };
    let forgetful = links.iter().filter(|link| !link.is_loopback()).filter_map(|link| {
        let file = networkd::forgetful(Path::new("/"), link.index)?;
        let text = format!(
            "systemd-networkd removes virtual IPs from {} whenever it reconfigures that interface",
            link.name
        );
        Some(failed(text, networkd::remedy(&file)))
    });
    forgetful.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_that_several_nodes_report_is_printed_once() {
        let warnings = ["two primaries", "a unit on n2", "two primaries"].map(String::from);
        assert_eq!(without_repetitions(warnings.into()), ["two primaries", "a unit on n2"]);
    }
}
