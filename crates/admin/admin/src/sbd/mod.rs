//! SBD in the cluster: nodes that fence themselves with a watchdog, or when told to through shared disks.

pub mod config;
pub mod fencing;
mod files;
pub mod local;
pub mod timeouts;

use std::collections::{BTreeMap, BTreeSet};

use cib_model::Pairs;
use corosync_conf::Section;
use serde_json::{Value, json};

use self::files::Files;
pub use self::local::check_watchdog_timeout;
use crate::check::{Check, Force, number};
use crate::cluster::conf::{self, Nameless};
use crate::cluster::{AddNode, HostCheckReport};
use crate::remote::{self, Body, Host, Outcome, Remedy, RemoteReport, RequestReport, Skip, Step};
use crate::report::common::node_not_found;
use crate::report::quoted_list;
use crate::service::{Action, ServiceReport};
use crate::{Env, Error, Paths, Report, Reports, Severity, reports};

/// The options that a user may set.
const OPTIONS: &[&str] = &["SBD_DELAY_START", "SBD_STARTMODE", "SBD_TIMEOUT_ACTION", "SBD_WATCHDOG_TIMEOUT"];
/// The options that follow from the rest of a request.
pub const DERIVED_OPTIONS: &[&str] = &["SBD_DEVICE", "SBD_OPTS", "SBD_PACEMAKER", "SBD_WATCHDOG_DEV"];
const MAX_DEVICES: usize = 3;

reports! {
    pub enum SbdReport {
        InvalidWatchdog { watchdog: String } = WatchdogInvalid("Watchdog path '{watchdog}' is invalid."),
        NoDevice { node: String, sbd_enabled_in_cluster: bool } = SbdNoDeviceForNode("{} specified for node '{node}'", match sbd_enabled_in_cluster {
            true => "Every node needs an SBD device, because this cluster's SBD uses shared storage; no device",
            false => "No SBD device",
        }),
        TooManyDevices { node: String, device_list: Vec<String> } = SbdTooManyDevicesForNode(
            "At most {MAX_DEVICES} SBD devices can be specified for a node, {} specified for node '{node}'", quoted_list(device_list)
        ),
        DeviceNotAbsolute { device: String, node: String } = SbdDevicePathNotAbsolute("Device path '{device}' on node '{node}' is not absolute"),
        InvalidText { text: String } = InvalidOptionValue("'{}' cannot be stored in the SBD settings", text.escape_debug()),
        DevicesDropped { node: String, device_list: Vec<String> } =
            Other("{node}: SBD no longer uses {}, because no device was specified", quoted_list(device_list)),
        TimeoutUnreadable { node: String, reason: String } = UnableToGetSbdConfig("{node}: {reason}"),
        DevicesNotUsed { node: String } = SbdWithDevicesNotUsedCannotSetDevice(
            "SBD devices cannot be set for node '{node}', because this cluster uses diskless SBD"
        ),
        DefaultWatchdog { node: String, watchdog: String } =
            UsingDefaultWatchdog("No watchdog has been specified for node '{node}'. Using default watchdog '{watchdog}'"),
        TieBreakerNeeded =
            CorosyncQuorumAtbCannotBeDisabledDueToSbd("Unable to disable auto_tie_breaker, SBD fencing would have no effect"),
        TieBreakerAdded = CorosyncQuorumAtbWillBeEnabledDueToSbd(
            "auto_tie_breaker quorum option will be enabled to make SBD fencing effective. This requires a stopped \
             cluster."
        ),
        WatchdogNotValidated = SbdWatchdogValidationInactive("Not validating the watchdog"),
        Checking = SbdCheckStarted("Running SBD pre-enabling checks..."),
        Checked { node: String } = SbdCheckSuccess("{node}: SBD pre-enabling checks done"),
        WatchdogNotFound { watchdog: String, node: String } = WatchdogNotFound("Watchdog '{watchdog}' does not exist on node '{node}'"),
        WatchdogNotSupported { watchdog: String, node: String } =
            SbdWatchdogNotSupported("{node}: Watchdog '{watchdog}' is not supported (it may be a software watchdog)"),
        DeviceNotFound { device: String, node: String } = SbdDeviceDoesNotExist("{node}: device '{device}' not found"),
        NotBlockDevice { device: String, node: String } = SbdDeviceIsNotBlockDevice("{node}: device '{device}' is not a block device"),
        SendingConfig = SbdConfigDistributionStarted("Distributing SBD config..."),
        ConfigAccepted { node: String } = SbdConfigAcceptedByNode("{node}: SBD config saved"),
        RestartRequired = ClusterRestartRequiredToApplyChanges("Cluster restart is required in order to apply these changes."),
        StatusUnknown { node: String } = UnableToGetSbdStatus("Unable to get status of SBD from node '{node}'"),
        ConfigUnknown { node: String } = UnableToGetSbdConfig("Unable to get SBD configuration from node '{node}'"),
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Enable {
    /// For nodes without an entry in `watchdogs`. By default it is the one in the node's settings, or [`config::WATCHDOG`].
    pub default_watchdog: Option<String>,
    /// By node name.
    pub watchdogs: BTreeMap<String, String>,
    /// For nodes without an entry in `devices`.
    pub default_devices: Vec<String>,
    /// By node name.
    pub devices: BTreeMap<String, Vec<String>>,
    /// The names are not case-sensitive.
    pub options: Pairs,
    /// Checking a watchdog that cannot be closed may reset the node.
    pub no_watchdog_validation: bool,
    /// The request changes an existing setup, so the nodes keep their disks unless it names others.
    pub is_change: bool,
}

impl Enable {
    fn has_devices(&self) -> bool {
        !self.default_devices.is_empty() || !self.devices.is_empty()
    }

    fn named_watchdog(&self, node: &str) -> Option<&str> {
        self.watchdogs.get(node).or(self.default_watchdog.as_ref()).map(String::as_str)
    }

    pub fn watchdog_of(&self, node: &str) -> &str {
        self.named_watchdog(node).unwrap_or(config::WATCHDOG)
    }

    pub fn devices_of(&self, node: &str) -> &[String] {
        self.devices.get(node).unwrap_or(&self.default_devices)
    }

    /// The options, with their names in upper case. Quotes are added when a value is written.
    fn variables(&self) -> Pairs {
        let mut variables = Pairs::default();
        for (name, value) in self.options.iter() {
            let unquoted = value.strip_prefix('"').and_then(|inside| inside.strip_suffix('"'));
            variables.set(&name.to_uppercase(), unquoted.unwrap_or(value));
        }
        variables
    }

    /// Refuses names and values that would add lines or disks to the settings, which `pacemaker.service` also reads.
    fn check_texts(&self, issues: &mut Reports) {
        let disks = || self.default_devices.iter().chain(self.devices.values().flatten()).map(String::as_str);
        let watchdogs = self.default_watchdog.iter().chain(self.watchdogs.values()).map(String::as_str);
        let values = disks().chain(watchdogs).chain(self.options.iter().map(|(_, value)| value));
        let names = self.options.iter().map(|(name, _)| name).filter(|name| !sys::env_file::is_name(name));
        let invalid = values.filter(|value| value.contains(char::is_control));
        for text in invalid.chain(disks().filter(|disk| disk.contains(';'))).chain(names) {
            issues.push(Report::new(SbdReport::InvalidText { text: text.into() }));
        }
    }

    fn check(&self, nodes: &[String], issues: &mut Reports) {
        let named: BTreeSet<&String> = self.watchdogs.keys().chain(self.devices.keys()).collect();
        for name in named.into_iter().filter(|name| !nodes.contains(name)) {
            issues.push(node_not_found(name).meant(name, nodes.iter().map(String::as_str)));
        }
        for node in nodes {
            if self.watchdog_of(node).is_empty() {
                issues.push(Report::new(SbdReport::InvalidWatchdog { watchdog: String::new() }));
            }
            if self.has_devices() {
                check_devices(node, self.devices_of(node), false, issues);
            }
        }
        self.check_texts(issues);
        let options = self.variables().0.into_iter();
        let (derived, own): (Vec<_>, Vec<_>) =
            options.partition(|(name, _)| DERIVED_OPTIONS.contains(&name.as_str()));
        Check::new(&Pairs(derived), "", issues).names(OPTIONS, Force::No);
        let own = Pairs(own);
        let mut check = Check::new(&own, "", issues);
        check.names(OPTIONS, Force::Yes);
        // SBD takes 1 for yes.
        let is_delay = |value: &str| matches!(value, "yes" | "no") || number(value).is_some_and(|s| s > 1);
        check.value("SBD_DELAY_START", "'yes', 'no' or an integer greater than 1", Force::Yes, is_delay);
        check.choice("SBD_STARTMODE", &["always", "clean"], Force::Yes);
        check.not_negative("SBD_WATCHDOG_TIMEOUT");
        let actions = timeout_actions();
        let actions: Vec<&str> = actions.iter().map(String::as_str).collect();
        check.choice("SBD_TIMEOUT_ACTION", &actions, Force::Yes);
    }
}

/// Whether to flush buffers and how to end the node, alone or together in either order.
fn timeout_actions() -> Vec<String> {
    let (first, second) = (["flush", "noflush"], ["crashdump", "off", "reboot"]);
    let alone = first.iter().chain(&second).map(ToString::to_string);
    let both =
        first.iter().flat_map(|a| second.iter().flat_map(move |b| [format!("{a},{b}"), format!("{b},{a}")]));
    alone.chain(both).collect()
}

fn check_devices(node: &str, devices: &[String], sbd_enabled_in_cluster: bool, issues: &mut Reports) {
    if devices.is_empty() {
        issues.push(Report::new(SbdReport::NoDevice { node: node.into(), sbd_enabled_in_cluster }));
    }
    if devices.len() > MAX_DEVICES {
        issues.push(Report::new(SbdReport::TooManyDevices {
            node: node.into(),
            device_list: devices.to_vec(),
        }));
    }
    for device in devices.iter().filter(|device| !device.starts_with('/')) {
        issues.push(Report::new(SbdReport::DeviceNotAbsolute { device: device.clone(), node: node.into() }));
    }
}

/// Whether an even split would leave no partition with quorum, so that SBD would reset all nodes.
pub fn lacks_tie_breaker(conf: &Section) -> bool {
    !conf.has_auto_tie_breaker() && conf.quorum_device().is_none() && conf.nodes().count().is_multiple_of(2)
}

/// The same, if this node uses SBD without shared disks. With disks no tie breaker is needed.
fn needs_tie_breaker(paths: &Paths, conf: &Section) -> Result<bool, Report> {
    Ok(lacks_tie_breaker(conf) && local::is_enabled() && local::settings(paths)?.disks.is_empty())
}

/// An error if a changed configuration lacks the tie breaker that SBD needs.
pub(crate) fn check_tie_breaker(paths: &Paths, conf: &Section) -> Option<Report> {
    match needs_tie_breaker(paths, conf) {
        Ok(is_needed) => is_needed.then(|| Report::forceable(SbdReport::TieBreakerNeeded)),
        Err(report) => Some(report.forceable_if(true)),
    }
}

fn set_tie_breaker(env: &mut Env<'_>, conf: &mut Section) {
    env.warn(SbdReport::TieBreakerAdded);
    conf.ensure("quorum").set("auto_tie_breaker", "1");
    conf.update_two_node();
}

/// Adds the tie breaker to a changed configuration if SBD needs it. If it returns true, the cluster must be stopped.
pub(crate) fn add_tie_breaker(env: &mut Env<'_>, conf: &mut Section) -> Result<bool, Error> {
    let is_needed = needs_tie_breaker(env.paths, conf)?;
    if is_needed {
        set_tie_breaker(env, conf);
    }
    Ok(is_needed)
}

/// Asks each host whether SBD can work there with its watchdog and its disks.
fn check_hosts(
    env: &mut Env<'_>,
    hosts: &[Host],
    request: &Enable,
    files: &Files,
    issues: &mut Reports,
) -> Result<(), Error> {
    if request.no_watchdog_validation {
        env.warn(SbdReport::WatchdogNotValidated);
    }
    env.info(SbdReport::Checking);
    let body = |host: &Host| {
        let settings = files.settings(&host.name);
        let watchdog = if request.no_watchdog_validation { "" } else { settings.watchdog() };
        Body::form([("watchdog", watchdog), ("device_list", &json!(settings.disks).to_string())])
    };
    let outcome = remote::fan_out(env, hosts, "remote/check_sbd", body, |env, node, text| {
        let found = problems(&node, &remote::json(text));
        if found.is_empty() {
            env.info(SbdReport::Checked { node });
        }
        issues.extend(found);
    })?;
    if outcome.failed.is_empty() { Ok(()) } else { Err(Error::Invalid(std::mem::take(&mut issues.0))) }
}

/// The problems in a response to `check_sbd`.
fn problems(name: &str, response: &Value) -> Vec<Report> {
    let node = || name.to_string();
    let Some(is_installed) = response["sbd"]["installed"].as_bool() else {
        return vec![Report::new(RequestReport::InvalidResponse { node: node() })];
    };
    let path = |of: &Value| of["path"].as_str().unwrap_or_default().to_string();
    let mut found = Vec::new();
    if !is_installed {
        let report =
            Report::new(HostCheckReport::NotInstalled { node: node(), service_list: vec!["sbd".into()] });
        found
            .push(report.try_next(format!("install the package sbd on {name}, then run this command again")));
    }
    let watchdog = &response["watchdog"];
    if watchdog["exist"] == false {
        let report = Report::new(SbdReport::WatchdogNotFound { watchdog: path(watchdog), node: node() });
        found.push(report.try_next(format!("pcs stonith sbd watchdog list   (on {name})")));
    } else if watchdog["is_supported"] == false {
        found.push(Report::new(SbdReport::WatchdogNotSupported { watchdog: path(watchdog), node: node() }));
    }
    for device in response["device_list"].as_array().into_iter().flatten() {
        if device["exist"] == false {
            found.push(Report::new(SbdReport::DeviceNotFound { device: path(device), node: node() }));
        } else if device["block_device"] == false {
            found.push(Report::new(SbdReport::NotBlockDevice { device: path(device), node: node() }));
        }
    }
    found
}

/// Enables or disables the service on the hosts.
pub(crate) fn switch(env: &mut Env<'_>, hosts: &[Host], is_on: bool) -> Result<Outcome, Error> {
    let action = if is_on { Action::Enable } else { Action::Disable };
    env.info(ServiceReport::Started { action, service: "sbd".into() });
    let success = |node| ServiceReport::SucceededOn { action, service: "sbd".into(), node };
    remote::broadcast(env, hosts, &format!("remote/sbd_{action}"), &Body::None, success)
}

/// Changes `stonith-watchdog-timeout` on every host, because each node of a stopped cluster has only its own CIB. If no host
/// succeeds, SBD must stay as it is: the cluster would assume that a lost node has self-fenced although no watchdog resets it.
fn change_property(env: &mut Env<'_>, hosts: &[Host], path: &str) -> Result<(), Error> {
    let replies = remote::call_all(env, hosts, path, &Body::None, |env, _, reply| {
        if let Err(error) = reply {
            env.report(error.warning());
        }
    })?;
    if replies.values().any(Result::is_ok) {
        Ok(())
    } else {
        Err(Report::new(RemoteReport::NoNodeAvailable).into())
    }
}

/// Configures and enables SBD on all nodes. It takes effect at the next start of the cluster.
///
/// # Errors
/// When the request is invalid, a host is unfit, or a step fails on a host.
pub fn enable(env: &mut Env<'_>, request: &Enable) -> Result<(), Error> {
    let mut conf = conf::read(env.paths)?;
    let hosts = conf::hosts(env, &conf, Nameless::Omitted)?;
    let mut issues = Reports::default();
    request.check(&remote::names(&hosts), &mut issues);
    env.settle(issues)?;
    let hosts = remote::online(env, &hosts, Skip::Absent)?;
    let files = Files::fetch(env, &hosts)?.changed(env, request)?;
    let mut issues = Reports::default();
    check_hosts(env, &hosts, request, &files, &mut issues)?;
    env.settle(issues)?;
    if !files.have_disks() && lacks_tie_breaker(&conf) {
        set_tie_breaker(env, &mut conf);
        env.settle(Reports(conf::check_names(&conf, Nameless::Refused).into_iter().collect()))?;
        conf::require_stopped(env, &hosts)?;
        conf::distribute(env, &conf, &hosts)?;
    }
    files.send(env, &hosts, Remedy::SbdIncomplete)?;
    change_property(env, &hosts, "remote/remove_stonith_watchdog_timeout")?;
    switch(env, &hosts, true)?.finish(Step::EnableSbd, Remedy::SbdIncomplete)?;
    env.warn(SbdReport::RestartRequired);
    Ok(())
}

/// Disables SBD on all nodes. It takes effect at the next start of the cluster.
///
/// # Errors
/// When no means of fencing would be left (forceable), or a step fails on a host.
pub fn disable(env: &mut Env<'_>) -> Result<(), Error> {
    let hosts = conf::online_hosts(env, &conf::read(env.paths)?, Nameless::Omitted, Skip::Absent)?;
    if let Ok(cib) = env.load() {
        env.settle(crate::resource::fencing_left_without_sbd(&cib))?;
    } else if let Ok(stored) = pacemaker_client::read_document(&env.paths.cib_dir.join("cib.xml")) {
        // Only a warning, because a stopped cluster cannot be given another device first.
        for issue in crate::resource::fencing_left_without_sbd(&stored).0 {
            env.report(Report { severity: Severity::Warning, ..issue });
        }
    }
    change_property(env, &hosts, "remote/set_stonith_watchdog_timeout_to_zero")?;
    switch(env, &hosts, false)?.finish(Step::DisableSbd, Remedy::Repeat)?;
    env.warn(SbdReport::RestartRequired);
    Ok(())
}

/// SBD for a node that is being added, based on this node's settings.
pub(crate) struct Joining {
    /// The text of this node's settings.
    common: String,
    request: Enable,
}

impl Joining {
    /// `None` if the cluster does not use SBD.
    pub fn new(paths: &Paths, new: &AddNode, issues: &mut Reports) -> Result<Option<Joining>, Error> {
        if !local::is_enabled() {
            return Ok(None);
        }
        let common = local::config_text(paths)?;
        if !config::settings(&common).disks.is_empty() {
            check_devices(&new.node.name, &new.devices, true, issues);
        } else if !new.devices.is_empty() {
            issues.push(Report::new(SbdReport::DevicesNotUsed { node: new.node.name.clone() }));
        }
        let request = Enable {
            default_watchdog: new.watchdog.clone(),
            default_devices: new.devices.clone(),
            no_watchdog_validation: new.no_watchdog_validation,
            ..Enable::default()
        };
        request.check_texts(issues);
        Ok(Some(Joining { common, request }))
    }

    pub fn check(&self, env: &mut Env<'_>, hosts: &[Host], issues: &mut Reports) -> Result<(), Error> {
        let files = Files::fetch(env, hosts)?.joined(&self.common, &self.request);
        for host in hosts.iter().filter(|_| self.request.default_watchdog.is_none()) {
            let watchdog = files.settings(&host.name).watchdog().into();
            env.info(SbdReport::DefaultWatchdog { node: host.name.clone(), watchdog });
        }
        check_hosts(env, hosts, &self.request, &files, issues)
    }

    pub fn set_up(&self, env: &mut Env<'_>, hosts: &[Host]) -> Result<(), Error> {
        Files::fetch(env, hosts)?.joined(&self.common, &self.request).send(
            env,
            hosts,
            Remedy::NodeNotAdded,
        )?;
        switch(env, hosts, true)?.finish(Step::EnableSbd, Remedy::NodeNotAdded)
    }
}

/// The state of the service on a node; `None` where the node did not say.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeStatus {
    pub node: String,
    pub installed: Option<bool>,
    pub enabled: Option<bool>,
    pub running: Option<bool>,
}

/// # Errors
/// When the nodes of the cluster are not known.
pub fn status(env: &mut Env<'_>) -> Result<Vec<NodeStatus>, Error> {
    let hosts = conf::hosts(env, &conf::read(env.paths)?, Nameless::Omitted)?;
    // No watchdog and no disk is to be checked.
    let body = Body::form([("watchdog", ""), ("device_list", "[]")]);
    let mut all = Vec::new();
    remote::call_all(env, &hosts, "remote/check_sbd", &body, |env, node, reply| {
        let reply = reply.as_ref().inspect_err(|error| env.report(error.warning()));
        let state = reply.map(|text| remote::json(text)["sbd"].clone()).unwrap_or_default();
        if state.is_null() {
            env.warn(SbdReport::StatusUnknown { node: node.clone() });
        }
        let [installed, enabled, running] =
            ["installed", "enabled", "running"].map(|name| state[name].as_bool());
        all.push(NodeStatus { node, installed, enabled, running });
    })?;
    Ok(all)
}

/// Whether SBD is both running and enabled on some node.
pub fn is_active(env: &mut Env<'_>) -> bool {
    status(env)
        .is_ok_and(|all| all.iter().any(|node| node.enabled == Some(true) && node.running == Some(true)))
}

/// The text of the settings of each node; `None` for a node that did not send them.
///
/// # Errors
/// As [`status`].
pub fn node_configs(env: &mut Env<'_>) -> Result<Vec<(String, Option<String>)>, Error> {
    let hosts = conf::hosts(env, &conf::read(env.paths)?, Nameless::Omitted)?;
    let replies = remote::call_all(env, &hosts, "remote/get_sbd_config", &Body::None, |env, node, reply| {
        if let Err(error) = reply {
            env.report(error.warning());
            env.warn(SbdReport::ConfigUnknown { node });
        }
    })?;
    let settings = |name: &str| replies.get(name)?.as_deref().ok().map(str::to_string);
    Ok(hosts.iter().map(|host| (host.name.clone(), settings(&host.name))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(request: &Enable) -> Vec<Report> {
        let mut issues = Reports::default();
        request.check(&["n1".into(), "n2".into()], &mut issues);
        issues.0
    }

    fn pairs(all: &[(&str, &str)]) -> Pairs {
        Pairs(all.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect())
    }

    #[test]
    fn requests_are_checked() {
        let options = pairs(&[("sbd_watchdog_timeout", "10")]);
        assert_eq!(
            check(&Enable { default_devices: vec!["/dev/a".into()], options, ..Enable::default() }),
            []
        );
        let found = check(&Enable {
            devices: [("n1".into(), vec!["a".into()])].into(),
            watchdogs: [("n9".into(), "/dev/w".into())].into(),
            options: pairs(&[
                ("SBD_DEVICE", "x"),
                ("SBD_OTHER", "1"),
                ("SBD_WATCHDOG_TIMEOUT", "x"),
                ("SBD_TIMEOUT_ACTION", "off,x"),
            ]),
            ..Enable::default()
        });
        assert_eq!(found.len(), 7, "{found:#?}");
        assert!(
            found[3].to_string().starts_with("invalid option 'SBD_DEVICE', allowed options are: "),
            "{found:#?}"
        );
        assert!(!found[3].forceable && found[4].forceable);
        assert_eq!(timeout_actions().len(), 17);
    }

    #[test]
    fn an_even_number_of_nodes_needs_a_tie_breaker() {
        let conf = |quorum: &str, nodes: usize| {
            let nodes = "node {\nname: n\n}\n".repeat(nodes);
            Section::parse(&format!("nodelist {{\n{nodes}}}\nquorum {{\n{quorum}\n}}\n")).unwrap()
        };
        assert!(lacks_tie_breaker(&conf("two_node: 1", 2)) && !lacks_tie_breaker(&conf("", 3)));
        assert!(!lacks_tie_breaker(&conf("auto_tie_breaker: 1", 2)));
        assert!(!lacks_tie_breaker(&conf("device {\nmodel: net\n}", 2)));
    }

    #[test]
    fn a_value_cannot_add_a_line_to_the_settings() {
        for request in [
            Enable { default_watchdog: Some("/dev/x\nPCMK_x=1".into()), ..Enable::default() },
            Enable { default_devices: vec!["/dev/a;/dev/b".into()], ..Enable::default() },
            Enable { options: pairs(&[("SBD_OTHER", "1\nPCMK_x=1")]), ..Enable::default() },
            Enable { options: pairs(&[("A\nPCMK_x", "1")]), ..Enable::default() },
        ] {
            assert!(check(&request).iter().any(|report| !report.forceable), "{request:?}");
        }
    }
}
