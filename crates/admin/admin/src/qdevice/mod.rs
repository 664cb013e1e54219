//! The server of quorum devices on this host: corosync-qnetd.

pub mod certificates;
pub mod client;

use crate::report::{quoted_list, strings};
use crate::service::{self, Action, ServiceReport};
use crate::{Env, Error, Report, Reports, program, reports};

/// The only model of quorum device.
pub const MODEL: &str = "net";
const SERVICE: &str = "corosync-qnetd";
const TOOL: &str = "corosync-qnetd-tool";
/// What reports call the service.
const LABEL: &str = "quorum device";

reports! {
    pub enum QdeviceReport {
        Initialized { model: &'static str } = QdeviceInitializationSuccess("Quorum device '{model}' initialized"),
        AlreadyInitialized { model: &'static str } = QdeviceAlreadyInitialized("Quorum device '{model}' has been already initialized"),
        NotInitialized { model: &'static str } = QdeviceNotInitialized("Quorum device '{model}' has not been initialized yet"),
        InitializationFailed { model: &'static str, reason: String } =
            QdeviceInitializationError("Unable to initialize quorum device '{model}': {reason}"),
        Destroyed { model: &'static str } = QdeviceDestroySuccess("Quorum device '{model}' configuration files removed"),
        DestroyFailed { model: &'static str, reason: String } = QdeviceDestroyError("Unable to destroy quorum device '{model}': {reason}"),
        NotRunning { model: &'static str } = QdeviceNotRunning("Quorum device '{model}' is not running"),
        StatusFailed { model: &'static str, reason: String } =
            QdeviceGetStatusError("Unable to get status of quorum device '{model}': {reason}"),
        InUse { clusters: Vec<String> } =
            QdeviceUsedByClusters("Quorum device is currently being used by cluster(s): {}", quoted_list(clusters)),
        Killed = ServiceActionSucceeded("{LABEL} killed"),
        BadFormat = QdeviceCertificateBadFormat("Unable to parse quorum device certificate"),
        ImportFailed { reason: String } = QdeviceCertificateImportError("Unable to import quorum device certificate: {reason}"),
        ReadFailed { reason: String } = QdeviceCertificateReadError("Unable to read quorum device certificate: {reason}"),
        SignFailed { reason: String } = QdeviceCertificateSignError("Unable to sign quorum device certificate: {reason}"),
        SettingUpCertificates = QdeviceCertificateDistributionStarted("Setting up qdevice certificates on nodes..."),
        RemovingCertificates = QdeviceCertificateRemovalStarted("Removing qdevice certificates from nodes..."),
        ReloadingClients = QdeviceClientReloadStarted("Reloading qdevice configuration on nodes..."),
    }
}

fn run(env: &mut Env<'_>, action: Action) -> Result<(), Error> {
    if matches!(action, Action::Start | Action::Stop) {
        env.info(ServiceReport::Started { action, service: LABEL.into() });
    }
    service::run(action, SERVICE)?;
    env.info(ServiceReport::Succeeded { action, service: LABEL.into() });
    Ok(())
}

/// Creates the server's certificates, then enables and starts it if asked to.
///
/// # Errors
/// When it has certificates already, or a step fails.
pub fn setup(env: &mut Env<'_>, enable: bool, start: bool) -> Result<(), Error> {
    certificates::init_server(env.paths)?;
    env.info(QdeviceReport::Initialized { model: MODEL });
    [enable.then_some(Action::Enable), start.then_some(Action::Start)]
        .into_iter()
        .flatten()
        .try_for_each(|action| run(env, action))
}

/// The pcsd call that runs [`ensure`].
pub const ENSURE_CALL: &str = "relevo_qnetd_ensure";

/// Enables and starts the server. Certificates that it has are kept, because other clusters may rely on them.
///
/// # Errors
/// When a step fails.
pub fn ensure(env: &mut Env<'_>) -> Result<(), Error> {
    if !certificates::exist(&env.paths.qnetd_certificates) {
        return setup(env, true, true);
    }
    [Action::Enable, Action::Start].into_iter().try_for_each(|action| run(env, action))
}

/// Starts, stops, enables or disables the server.
///
/// # Errors
/// When it would start without certificates, would stop while clusters use it (forceable), or the service manager refuses.
pub fn control(env: &mut Env<'_>, action: Action) -> Result<(), Error> {
    if action == Action::Start && !certificates::exist(&env.paths.qnetd_certificates) {
        let report = Report::new(QdeviceReport::NotInitialized { model: MODEL });
        return Err(Error::Failed(report.try_next("pcs qdevice setup model net --enable --start")));
    }
    if action == Action::Stop {
        // These clusters would lose a vote.
        let clusters = connected_clusters(&query(&["-l"])?.unwrap_or_default());
        if !clusters.is_empty() {
            env.settle(Reports(vec![Report::forceable(QdeviceReport::InUse { clusters })]))?;
        }
    }
    run(env, action)
}

/// Stops and disables the server, and removes its certificates.
///
/// # Errors
/// As [`control`].
pub fn destroy(env: &mut Env<'_>) -> Result<(), Error> {
    // Automation runs this on all nodes of a cluster, most of which never had the server installed.
    if program::is_installed(TOOL) {
        control(env, Action::Stop)?;
        control(env, Action::Disable)?;
    }
    certificates::destroy(&env.paths.qnetd_certificates)?;
    env.info(QdeviceReport::Destroyed { model: MODEL });
    Ok(())
}

pub fn kill(env: &mut Env<'_>) {
    program::kill(&[SERVICE]);
    env.info(QdeviceReport::Killed);
}

/// The output of the server's tool; `None` if the server is not running.
fn query(arguments: &[&str]) -> Result<Option<String>, Error> {
    let finished = program::run(TOOL, arguments)?;
    match finished.code {
        0 => Ok(Some(finished.stdout)),
        3 if finished.stderr.to_lowercase().contains("is qnetd running?") => Ok(None),
        _ => Err(Error::failed(QdeviceReport::StatusFailed { model: MODEL, reason: finished.output() })),
    }
}

/// The pcsd call that returns [`client_list`], in base64.
pub const LIST_CALL: &str = crate::remote::ssh::QNETD_CLIENTS_CALL;

/// The clusters and nodes that are connected to the server, as its tool prints them. It is empty if the server is not running.
///
/// # Errors
/// When the tool fails.
pub fn client_list() -> Result<String, Error> {
    Ok(query(&["-l"])?.unwrap_or_default())
}

/// The version of the installed server.
pub fn version() -> Option<[u32; 3]> {
    parse_version(&program::run("corosync-qnetd", &["-v"]).ok()?.stdout)
}

/// Reads `Corosync Qdevice Network Daemon, version '3.0.3'`.
fn parse_version(text: &str) -> Option<[u32; 3]> {
    let mut numbers = text.split_once("version '")?.1.split(|c: char| !c.is_ascii_digit());
    let mut next = || numbers.next()?.parse().ok();
    Some([next()?, next()?, next()?])
}

fn connected_clusters(list: &str) -> Vec<String> {
    strings(list.lines().filter_map(|line| line.strip_prefix("Cluster \"")?.strip_suffix("\":")))
}

/// The state of the server and of the clusters that use it, or of one of them, as its tool prints it.
///
/// # Errors
/// When the server is not running or its tool fails.
pub fn status(cluster: Option<&str>, verbose: bool) -> Result<String, Error> {
    let detail: &[&str] = if verbose { &["-v"] } else { &[] };
    let of_cluster: Vec<&str> = cluster.into_iter().flat_map(|cluster| ["-c", cluster]).collect();
    let not_running = || {
        Error::Failed(
            Report::new(QdeviceReport::NotRunning { model: MODEL }).try_next("pcs qdevice start net"),
        )
    };
    let parts = [[&["-s"], detail].concat(), [&["-l"], detail, &of_cluster].concat()];
    parts.iter().map(|arguments| query(arguments)?.ok_or_else(not_running)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clusters_that_use_the_server_are_found() {
        let list =
            "Cluster \"one\":\n    Algorithm:          Fifty-Fifty split\n    Node ID 1:\nCluster \"t w\":\n";
        assert_eq!(connected_clusters(list), ["one", "t w"]);
        assert!(connected_clusters("").is_empty());
    }

    #[test]
    fn the_version_is_read() {
        assert_eq!(
            parse_version("Corosync Qdevice Network Daemon, version '3.0.1.4-ab1'\n"),
            Some([3, 0, 1])
        );
        assert_eq!(parse_version("usage: corosync-qnetd"), None);
    }
}
