//! The cluster as a whole: authentication, setup, membership and SBD.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use admin::cluster::{self, AddNode, Config, Plan, Setup, Startup, conf};
use admin::host::{self, Credentials};
use admin::remote::{self, Body, Host};
use admin::{Code, Env, Error, reports, sbd};
use cib_model::Pairs;
use serde::Deserialize;

use crate::calls;
use crate::params::{Flags, Options, Override, Wait, non_empty};

reports! {
    pub enum ClusterReport {
        NoHosts = NoHostSpecified("No host specified"),
    }
}

calls! { env;
    "auth.auth_hosts"(hosts: BTreeMap<String, Login>) => authenticate(env, hosts),
    "cluster.add_nodes"(
        nodes: Vec<NewNode>; wait: Wait, start: bool, enable: bool, no_watchdog_validation: bool, force_flags: Flags
    ) => {
        let startup = Startup { enable, start, wait: wait.parse()? };
        env.with_flags(&force_flags);
        nodes.into_iter().try_for_each(|NewNode { name, addrs, devices, watchdog }| {
            let node = cluster::NewNode { name, addresses: addrs };
            cluster::add_node(env, &AddNode { node, watchdog, devices, no_watchdog_validation, startup })
        })
    },
    "cluster.generate_cluster_uuid"(; force_flags: Flags) =>
        cluster::generate_uuid(env.with_flags(&force_flags)),
    "cluster.get_corosync_conf"() => conf::text(env.paths),
    "cluster.get_corosync_conf_struct"() => Ok(Config::new(&conf::read(env.paths)?)),
    "cluster.node_clear"(node_name: String; allow_clear_cluster_node: bool) =>
        cluster::clear_node(env.allow(allow_clear_cluster_node, &[Code::NodeToClearIsStillInCluster]), &node_name),
    "cluster.reload_corosync_conf"() => conf::reload(env),
    "cluster.remove_nodes"(node_list: Vec<String>; force_flags: Flags) =>
        cluster::remove_nodes(env.with_flags(&force_flags), &non_empty(node_list)?),
    "cluster.rename"(new_name: String; force_flags: Flags) =>
        cluster::rename(env.with_flags(&force_flags), &new_name),
    "cluster.rename_node_cib"(old_name: String, new_name: String; force_flags: Flags) =>
        cluster::rename_node_in_cib(env.with_flags(&force_flags), &old_name, &new_name),
    "cluster.rename_node_corosync"(old_name: String, new_name: String; force_flags: Flags) =>
        cluster::rename_node_in_corosync(env.with_flags(&force_flags), &old_name, &new_name),
    "cluster.setup"(
        cluster_name: String, nodes: Vec<NewNode>;
        transport_type: Option<String>, transport_options: Option<Options>, link_list: Option<Vec<Options>>,
        compression_options: Option<Options>, crypto_options: Option<Options>, totem_options: Option<Options>,
        quorum_options: Option<Options>, wait: Wait, start: bool, enable: bool, no_keys_sync: bool,
        no_cluster_uuid: bool, force_flags: Flags
    ) => {
        let pairs = |options: Option<Options>| options.unwrap_or_default().0;
        let nodes = non_empty(nodes)?.into_iter();
        let links = link_list.into_iter().flatten().map(|link| link.0);
        let plan = Plan {
            name: cluster_name,
            nodes: nodes.map(|node| cluster::NewNode { name: node.name, addresses: node.addrs }).collect(),
            transport: transport_type.unwrap_or_else(|| "knet".into()),
            transport_options: pairs(transport_options),
            links: links.filter(|link| !link.is_empty()).collect(),
            compression: pairs(compression_options),
            crypto: pairs(crypto_options),
            totem: pairs(totem_options),
            quorum: pairs(quorum_options),
            is_for_virtual_ips: false,
        };
        let startup = Startup { enable, start, wait: wait.parse()? };
        cluster::setup(env.with_flags(&force_flags), &Setup { plan, startup, no_keys_sync, no_cluster_uuid })
    },
    "cluster.wait_for_pcmk_idle"(wait_value: Wait) => {
        env.need_live()?;
        env.wait(match wait_value.parse()? {
            admin::Wait::No => admin::Wait::Forever,
            wait => wait,
        })
    },
    "nodes.ask"(path: String, form: Options; hosts: Option<Vec<String>>) =>
        ask(env, hosts, &path, &Body::Form(form.0.0)),
    // Each node shows only what the caller may see.
    "nodes.status"() => ask(env, None, "remote/status", &Body::form([("version", "2"), ("operations", "1")])),
    "sbd.disable_sbd"(; ignore_offline_nodes: bool, force_flags: Flags) =>
        sbd::disable(env.with_flags(&force_flags).skip_offline(ignore_offline_nodes)),
    "sbd.enable_sbd"(
        default_watchdog: Option<String>, watchdog_dict: BTreeMap<String, String>, sbd_options: Options;
        default_device_list: Option<Vec<String>>, node_device_dict: Option<BTreeMap<String, Vec<String>>>,
        allow_unknown_opts: bool, ignore_offline_nodes: bool, no_watchdog_validation: bool,
        allow_invalid_option_values: bool
    ) => sbd::enable(
        env.skip_offline(ignore_offline_nodes)
            .allow(allow_unknown_opts, &[Code::InvalidOptions])
            .allow(allow_invalid_option_values, &[Code::InvalidOptionValue]),
        &sbd::Enable {
            default_watchdog,
            watchdogs: watchdog_dict,
            default_devices: default_device_list.unwrap_or_default(),
            devices: node_device_dict.into_iter().flatten().filter(|(_, devices)| !devices.is_empty()).collect(),
            options: without_empty_values(sbd_options),
            no_watchdog_validation,
            is_change: false,
        },
    ),
}

/// A form field that was left empty asks for the default.
fn without_empty_values(Options(mut options): Options) -> Pairs {
    options.0.retain(|(_, value)| !value.is_empty());
    options
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct NewNode {
    name: String,
    #[serde(default)]
    addrs: Vec<String>,
    #[serde(default)]
    devices: Vec<String>,
    #[serde(default)]
    watchdog: Option<String>,
}

/// Where a host's pcsd listens.
#[derive(Debug, Deserialize)]
struct Destination {
    #[serde(default)]
    addr: String,
    #[serde(default)]
    port: Option<NonZeroU16>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Login {
    username: String,
    password: String,
    #[serde(default)]
    dest_list: Vec<Destination>,
}

/// Logs in to each host with its own credentials. A failure does not keep the other hosts from being tried.
fn authenticate(env: &mut Env<'_>, logins: BTreeMap<String, Login>) -> Result<(), Error> {
    if logins.is_empty() {
        return Err(Error::failed(ClusterReport::NoHosts));
    }
    let mut result = Ok(());
    for (name, Login { username, password, dest_list }) in logins {
        let mut host = Host::unknown(&name);
        if let Some(destination) = dest_list.into_iter().next().filter(|first| !first.addr.is_empty()) {
            host.address = destination.addr;
            host.port = destination.port.map_or(host.port, NonZeroU16::get);
        }
        if let Err(error) = host::auth(env, &[host], &Credentials { username, password }) {
            result = Err(env.fail(error.into_reports()));
        }
    }
    result
}

/// pcsd makes the `nodes.*` calls while its own client waits, so they have a shorter timeout.
pub(crate) fn default_timeout_s(call: &str) -> Option<u64> {
    matches!(call, "nodes.ask" | "nodes.status").then_some(15)
}

/// Sends one request to the named hosts, or to all cluster nodes. A host that fails has no answer.
fn ask(
    env: &mut Env<'_>,
    names: Option<Vec<String>>,
    path: &str,
    body: &Body,
) -> Result<BTreeMap<String, Option<String>>, Error> {
    let names = names.map_or_else(|| conf::members_if_any(env.paths), Ok)?;
    let hosts = host::find_all(env.paths, &names)?;
    Ok(remote::query(env, &hosts, path, body)?.into_iter().map(|(node, reply)| (node, reply.ok())).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// pcs-web-ui sends an empty value when the user has entered no timeout.
    #[test]
    fn an_empty_sbd_option_is_omitted() {
        let options =
            serde_json::from_value(json!({"SBD_WATCHDOG_TIMEOUT": "", "SBD_STARTMODE": "clean"})).unwrap();
        assert_eq!(without_empty_values(options).sorted(), [("SBD_STARTMODE", "clean")]);
    }
}
