//! Checks that a host can become a node.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::remote::{self, Body, Host, RequestReport};
use crate::report::quoted_list;
use crate::report::strings;
use crate::{Env, Error, Force, Report, Reports, reports};

reports! {
    pub enum HostCheckReport {
        DefaultAddress { host_name: String, address: String } =
            UsingDefaultAddressForHost("No addresses specified for host '{host_name}', using '{address}'"),
        /// `hosts_by_version`: the hosts that have each version.
        VersionMismatch { service: &'static str, hosts_by_version: BTreeMap<String, Vec<String>> } = ServiceVersionMismatch(
            "Hosts do not have the same version of '{service}'; {}",
            hosts_by_version.iter().map(|(version, hosts)| match hosts.len() {
                1 => format!("host {} has version {version}", quoted_list(hosts)),
                _ => format!("hosts {} have version {version}", quoted_list(hosts)),
            }).collect::<Vec<_>>().join("; ")
        ),
        NotInstalled { node: String, service_list: Vec<String> } =
            ServiceNotInstalled("{node}: Required cluster services not installed: {}", quoted_list(service_list)),
        ServicesRunning { host_name: String, service_list: Vec<String> } = HostAlreadyInClusterServices(
            "{host_name}: The host seems to be in a cluster already as the following services are found to be running: \
             {}. Stop them first, unless a cluster still uses this host", quoted_list(service_list)
        ),
        ConfigurationExists { host_name: String } = HostAlreadyInClusterConfig(
            "{host_name}: The host seems to be in a cluster already as cluster configuration files have been found on the host. If \
             the host is not part of a cluster, run 'pcs cluster destroy' on host '{host_name}' to remove those configuration files"
        ),
        WillBeDestroyed = ClusterWillBeDestroyed(
            "Some nodes are already in a cluster. Remove them from it first: overriding this check erases their \
             configuration without telling that cluster"
        ),
    }
}

impl HostCheckReport {
    /// Whether it says that a host belongs to a cluster already.
    pub(super) fn is_about_use(&self) -> bool {
        matches!(
            self,
            Self::ServicesRunning { .. } | Self::ConfigurationExists { .. } | Self::WillBeDestroyed
        )
    }
}

/// The responses to `check_host`, by host name.
type States = BTreeMap<String, Value>;

/// Queries the hosts. One that gives no valid response is an error in `issues`.
pub fn query(env: &mut Env<'_>, hosts: &[Host], issues: &mut Reports) -> Result<States, Error> {
    let mut states = States::new();
    for (node, reply) in remote::query(env, hosts, "remote/check_host", &Body::None)? {
        match reply.map(|text| serde_json::from_str(&text)) {
            Ok(Ok(state)) => drop(states.insert(node, state)),
            Ok(Err(_)) => issues.push(Report::new(RequestReport::InvalidResponse { node })),
            Err(error) => issues.push(error.report()),
        }
    }
    Ok(states)
}

/// The signs that a host belongs to a cluster already.
pub fn in_use(name: &str, state: &Value) -> impl Iterator<Item = HostCheckReport> {
    let is_running = |service: &&str| state["services"][service]["running"] == true;
    let service_list = strings(["corosync", "pacemaker", "pacemaker_remote"].into_iter().filter(is_running));
    let running = (!service_list.is_empty())
        .then(|| HostCheckReport::ServicesRunning { host_name: name.into(), service_list });
    let is_configured = state["cluster_configuration_exists"] == true;
    running
        .into_iter()
        .chain(is_configured.then(|| HostCheckReport::ConfigurationExists { host_name: name.into() }))
}

/// Only a warning, because a cluster migrates from one implementation to another node by node.
fn version_mismatch(states: &States, service: &'static str) -> Option<Report> {
    let mut hosts_by_version: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (name, state) in states {
        if let Some(version) = state["services"][service]["version"].as_str() {
            hosts_by_version.entry(version.into()).or_default().push(name.clone());
        }
    }
    (hosts_by_version.len() > 1)
        .then(|| Report::warning(HostCheckReport::VersionMismatch { service, hosts_by_version }))
}

/// Checks hosts that are to become full members.
pub(super) fn check(env: &mut Env<'_>, hosts: &[Host], issues: &mut Reports) -> Result<(), Error> {
    let states = query(env, hosts, issues)?;
    check_states(&states, &env.force, issues);
    Ok(())
}

fn check_states(states: &States, force: &Force, issues: &mut Reports) {
    issues.0.extend(
        ["pacemaker", "corosync", "pcsd"].into_iter().filter_map(|name| version_mismatch(states, name)),
    );
    let mut is_any_in_use = false;
    for (name, state) in states {
        let is_missing = |service: &&str| state["services"][service]["installed"] == false;
        let service_list = strings(["corosync", "pacemaker"].into_iter().filter(is_missing));
        if !service_list.is_empty() {
            issues.push(Report::new(HostCheckReport::NotInstalled { node: name.clone(), service_list }));
        }
        for sign in in_use(name, state) {
            is_any_in_use = true;
            issues.push(Report::forceable(sign));
        }
    }
    let summary = Report::forceable(HostCheckReport::WillBeDestroyed);
    if is_any_in_use && !force.overrides(&summary) {
        issues.push(summary);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_in_a_cluster_need_force() {
        let state = serde_json::json!({"services": {"corosync": {"installed": true, "running": true}}, "cluster_configuration_exists": true});
        let mut issues = Reports::default();
        check_states(&States::from([("n1".to_string(), state)]), &Force::default(), &mut issues);
        assert_eq!(issues.0.len(), 3);
        assert!(issues.0.iter().all(|issue| issue.forceable));
    }
}
