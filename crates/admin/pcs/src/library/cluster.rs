//! The cluster as a whole: its nodes, its properties, its state.

use std::time::Duration;

use admin::remote::{Body, Client, KnownHosts};
use serde::Deserialize;
use serde_json::{Map, Value};

use super::line::{Line, Options, Wait};
use super::{Access, Answer, Call, Session, arguments, change, data, read, text};

pub const CALLS: &[Call] = &[
    Call { name: "auth.auth_hosts", access: Access::Anybody, run: authenticate },
    Call {
        name: "cib_options.operation_defaults_config",
        access: Access::Read,
        run: data::<OperationDefaults>,
    },
    Call {
        name: "cib_options.resource_defaults_config",
        access: Access::Read,
        run: data::<ResourceDefaults>,
    },
    Call { name: "cluster.add_nodes", access: Access::Full, run: add_nodes },
    Call { name: "cluster.generate_cluster_uuid", access: Access::Superuser, run: change::<NewUuid> },
    Call { name: "cluster.get_corosync_conf", access: Access::Read, run: corosync_conf },
    Call { name: "cluster.get_corosync_conf_struct", access: Access::Read, run: data::<CorosyncConf> },
    Call { name: "cluster.node_clear", access: Access::Write, run: change::<ClearNode> },
    Call { name: "cluster.reload_corosync_conf", access: Access::Write, run: change::<Reload> },
    Call { name: "cluster.remove_nodes", access: Access::Full, run: change::<RemoveNodes> },
    Call { name: "cluster.rename", access: Access::Full, run: change::<Rename> },
    Call { name: "cluster.rename_node_cib", access: Access::Write, run: change::<RenameInCib> },
    Call { name: "cluster.rename_node_corosync", access: Access::Write, run: change::<RenameInCorosync> },
    Call { name: "cluster.setup", access: Access::Superuser, run: change::<Setup> },
    Call { name: "cluster.wait_for_pcmk_idle", access: Access::Read, run: change::<WaitIdle> },
    Call { name: "cluster_property.get_properties", access: Access::Read, run: data::<Properties> },
    Call {
        name: "cluster_property.get_properties_metadata",
        access: Access::Read,
        run: data::<KnownProperties>,
    },
    Call { name: "cluster_property.remove_cluster_name", access: Access::Write, run: change::<ForgetName> },
    Call { name: "cluster_property.set_properties", access: Access::Write, run: change::<SetProperties> },
    Call { name: "node.get_config_dto", access: Access::Read, run: data::<NodeConfig> },
    Call { name: "node.maintenance_unmaintenance_all", access: Access::Write, run: change::<AllMaintenance> },
    Call { name: "node.maintenance_unmaintenance_list", access: Access::Write, run: change::<Maintenance> },
    Call { name: "node.standby_unstandby_all", access: Access::Write, run: change::<AllStandby> },
    Call { name: "node.standby_unstandby_list", access: Access::Write, run: change::<Standby> },
    Call { name: "nodes.ask", access: Access::Superuser, run: ask_nodes },
    Call { name: "nodes.status", access: Access::Read, run: ask_status },
    Call { name: "sbd.disable_sbd", access: Access::Write, run: change::<DisableSbd> },
    Call { name: "sbd.enable_sbd", access: Access::Write, run: change::<EnableSbd> },
    Call { name: "status.full_cluster_status_plaintext", access: Access::Read, run: text::<Status> },
];

/// Where a node's daemon listens.
#[derive(Debug, Deserialize)]
struct Destination {
    #[serde(default)]
    addr: String,
    #[serde(default)]
    port: Option<u16>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Login {
    username: String,
    password: String,
    #[serde(default)]
    dest_list: Vec<Destination>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Logins {
    hosts: std::collections::BTreeMap<String, Login>,
}

/// Logs in at each host with its own name and password.
fn authenticate(session: &mut Session<'_>, params: Value) -> Answer {
    let logins: Logins = read(session, params)?;
    if logins.hosts.is_empty() {
        return Err(session.refuse("No host specified"));
    }
    let mut result = Ok(Value::Null);
    for (name, login) in logins.hosts {
        let address = login.dest_list.into_iter().next().filter(|place| !place.addr.is_empty());
        let address = address.map(|place| {
            let host = if place.addr.contains(':') { format!("[{}]", place.addr) } else { place.addr };
            place.port.map_or(host.clone(), |port| format!("{host}:{port}"))
        });
        let line = Line::to("host auth")
            .word(name)
            .pair("addr", address)
            .valued("-u", Some(login.username))
            .valued("-p", Some(login.password));
        // One that fails does not keep the others out.
        if let Err(refused) = session.run(line) {
            result = Err(refused);
        }
    }
    result
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Question {
    path: String,
    form: Options,
    /// Known hosts to ask instead of the nodes of this cluster.
    #[serde(default)]
    hosts: Option<Vec<String>>,
}

/// Longest time for an answer when the caller names none, in seconds: who asks is waited for as well.
const ASK_TIMEOUT_S: u64 = 15;

/// Asks the daemons of all nodes the same: what the daemon here needs for its own answers. Gives the text of each node, or
/// nothing.
fn ask_nodes(session: &mut Session<'_>, params: Value) -> Answer {
    let question = read(session, params)?;
    ask(session, &question)
}

/// Asks all nodes how they see the cluster. Each shows what the caller may see.
fn ask_status(session: &mut Session<'_>, _: Value) -> Answer {
    let form = [("version", "2"), ("operations", "1")].map(|(name, value)| (name.into(), value.into()));
    ask(session, &Question { path: "remote/status".into(), form: form.into(), hosts: None })
}

fn ask(session: &mut Session<'_>, Question { path, form, hosts }: &Question) -> Answer {
    let known = KnownHosts::load(&session.paths.known_hosts).map_err(|e| session.refuse(e.to_string()))?;
    let members = || admin::cluster::conf::members(&session.paths).unwrap_or_default();
    let asked = hosts.clone().unwrap_or_else(members);
    let timeout = Duration::from_secs(session.request_timeout_s.unwrap_or(ASK_TIMEOUT_S));
    let body = Body::Form(form.clone().into_iter().collect());
    let calls = asked.iter().map(|name| admin::remote::Call {
        host: known.find(name),
        path: path.clone(),
        body: body.clone(),
        timeout,
    });
    let mut answers = Map::new();
    let client = Client::new().map_err(|e| session.refuse(e.to_string()))?;
    client.run(calls.collect(), |host, reply| {
        answers.insert(host.name.clone(), reply.ok().into());
    });
    Ok(Value::Object(answers))
}

#[derive(Debug, Clone, Deserialize)]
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

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct AddNodes {
    nodes: Vec<NewNode>,
    #[serde(default)]
    wait: Wait,
    #[serde(default)]
    start: bool,
    #[serde(default)]
    enable: bool,
    #[serde(default)]
    no_watchdog_validation: bool,
    #[serde(default)]
    force_flags: Vec<String>,
}

fn add_nodes(session: &mut Session<'_>, params: Value) -> Answer {
    let wanted: AddNodes = read(session, params)?;
    for node in wanted.nodes {
        let addresses = node.addrs.into_iter().map(|address| format!("addr={address}"));
        let devices = node.devices.into_iter().map(|device| format!("device={device}"));
        let line = Line::to("cluster node add")
            .word(node.name)
            .words(addresses)
            .pair("watchdog", node.watchdog)
            .words(devices)
            .option("--start", wanted.start)
            .option("--enable", wanted.enable)
            .option("--no-watchdog-validation", wanted.no_watchdog_validation)
            .wait(wanted.wait.clone())
            .force(wanted.force_flags.clone());
        session.run(line)?;
    }
    Ok(Value::Null)
}

/// The file as it is on this node.
fn corosync_conf(session: &mut Session<'_>, params: Value) -> Answer {
    let _: Map<String, Value> = read(session, params)?;
    let path = session.paths.corosync_conf.clone();
    let text = std::fs::read_to_string(&path);
    text.map(Value::from)
        .map_err(|error| session.refuse(format!("Unable to read {}: {error}", path.display())))
}

arguments!(Reload {} | _a | Line::to("cluster reload corosync"));
arguments!(NodeConfig {} | _a | Line::to("node attribute").valued("--output-format", Some("json".into())));
arguments!(NewUuid { ; force_flags: Vec<String> } |a| Line::to("cluster config uuid generate").force(a.force_flags));
arguments!(
    CorosyncConf {} | _a | Line::to("cluster config show").valued("--output-format", Some("json".into()))
);
arguments!(ClearNode { node_name: String; allow_clear_cluster_node: bool } |a|
    Line::to("cluster node clear")
        .word(a.node_name)
        .allow(a.allow_clear_cluster_node, &["NODE_TO_CLEAR_IS_STILL_IN_CLUSTER"]));
arguments!(RemoveNodes { node_list: Vec<String>; force_flags: Vec<String> } |a|
    Line::to("cluster node remove").words(a.node_list).force(a.force_flags));
arguments!(Rename { new_name: String; force_flags: Vec<String> } |a|
    Line::to("cluster rename").word(a.new_name).force(a.force_flags));
arguments!(RenameInCib { old_name: String, new_name: String; force_flags: Vec<String> } |a|
    Line::to("cluster node rename-cib").word(a.old_name).word(a.new_name).force(a.force_flags));
arguments!(RenameInCorosync { old_name: String, new_name: String; force_flags: Vec<String> } |a|
    Line::to("cluster node rename-corosync").word(a.old_name).word(a.new_name).force(a.force_flags));
arguments!(
    WaitIdle { wait_value: Wait } | a | {
        let limit = match a.wait_value {
            Wait::Seconds(seconds) => Some(seconds.to_string()),
            Wait::Text(text) => Some(text),
            Wait::Flag(_) | Wait::Forever => None,
        };
        Line::to("status wait").words(limit)
    }
);
arguments!(Setup { cluster_name: String, nodes: Vec<NewNode>; transport_type: Option<String>,
        transport_options: Option<Options>, link_list: Option<Vec<Options>>, compression_options: Option<Options>,
        crypto_options: Option<Options>, totem_options: Option<Options>, quorum_options: Option<Options>, wait: Wait,
        start: bool, enable: bool, no_keys_sync: bool, no_cluster_uuid: bool, force_flags: Vec<String> } |a| {
    let mut line = Line::to("cluster setup").word(a.cluster_name);
    for node in a.nodes {
        line = line.word(node.name).words(node.addrs.into_iter().map(|address| format!("addr={address}")));
    }
    line = line.word("transport").word(a.transport_type.unwrap_or_else(|| "knet".into()));
    line = line.pairs(a.transport_options.unwrap_or_default());
    for link in a.link_list.unwrap_or_default() {
        line = line.section("link", link);
    }
    line.section("compression", a.compression_options.unwrap_or_default())
        .section("crypto", a.crypto_options.unwrap_or_default())
        .section("totem", a.totem_options.unwrap_or_default())
        .section("quorum", a.quorum_options.unwrap_or_default())
        .option("--start", a.start)
        .option("--enable", a.enable)
        .option("--no-keys-sync", a.no_keys_sync)
        .option("--no-cluster-uuid", a.no_cluster_uuid)
        .wait(a.wait)
        .force(a.force_flags)
});

arguments!(OperationDefaults { ; evaluate_expired: bool } |a|
    Line::to("resource op defaults config").valued("--output-format", Some("json".into()))
        .option(if a.evaluate_expired { "--all" } else { "--no-expire-check" }, true));
arguments!(ResourceDefaults { ; evaluate_expired: bool } |a|
    Line::to("resource defaults config").valued("--output-format", Some("json".into()))
        .option(if a.evaluate_expired { "--all" } else { "--no-expire-check" }, true));
arguments!(Properties { ; evaluate_expired: bool } |_a|
    Line::to("property config").valued("--output-format", Some("json".into())));
arguments!(
    KnownProperties {}
        | _a
        | Line::to("property describe").valued("--output-format", Some("json".into())).option("--full", true)
);
arguments!(SetProperties { cluster_properties: Options; force_flags: Vec<String> } |a|
    Line::to("property set").pairs(a.cluster_properties).force(a.force_flags));
// The cluster's name in its properties comes from corosync.conf at the next start.
arguments!(
    ForgetName {}
        | _a
        | Line::to("property unset")
            .by(|context, _| Ok(admin::cluster::remove_name_from_cib(&mut context.env())?))
);

fn switch(verb: &str, is_on: bool, wait: Wait) -> Line {
    Line::to(&format!("node {}{verb}", if is_on { "" } else { "un" })).wait(wait)
}

arguments!(AllMaintenance { maintenance: bool; wait: Wait } |a|
    switch("maintenance", a.maintenance, a.wait).option("--all", true));
arguments!(Maintenance { maintenance: bool, node_names: Vec<String>; wait: Wait } |a|
    switch("maintenance", a.maintenance, a.wait).each(a.node_names));
arguments!(AllStandby { standby: bool; wait: Wait } |a|
    switch("standby", a.standby, a.wait).option("--all", true));
arguments!(Standby { standby: bool, node_names: Vec<String>; wait: Wait } |a|
    switch("standby", a.standby, a.wait).each(a.node_names));

arguments!(DisableSbd { ; ignore_offline_nodes: bool, force_flags: Vec<String> } |a|
    Line::to("stonith sbd disable").option("--skip-offline", a.ignore_offline_nodes).force(a.force_flags));
arguments!(EnableSbd { default_watchdog: Option<String>, watchdog_dict: Options, sbd_options: Options;
        default_device_list: Option<Vec<String>>, node_device_dict: Option<std::collections::BTreeMap<String, Vec<String>>>,
        allow_unknown_opts: bool, ignore_offline_nodes: bool, no_watchdog_validation: bool,
        allow_invalid_option_values: bool } |a| {
    let devices = a.node_device_dict.unwrap_or_default().into_iter();
    let devices = devices.flat_map(|(node, devices)| {
        devices.into_iter().map(move |device| format!("device={device}@{node}"))
    });
    Line::to("stonith sbd enable")
        .pair("watchdog", a.default_watchdog)
        .words(a.watchdog_dict.into_iter().map(|(node, watchdog)| format!("watchdog={watchdog}@{node}")))
        .words(a.default_device_list.unwrap_or_default().into_iter().map(|device| format!("device={device}")))
        .words(devices)
        // A field of a form that was left empty asks for the default.
        .pairs(a.sbd_options.into_iter().filter(|(_, value)| !value.is_empty()).collect())
        .option("--skip-offline", a.ignore_offline_nodes)
        .option("--no-watchdog-validation", a.no_watchdog_validation)
        .option("--force", a.allow_unknown_opts && a.allow_invalid_option_values)
});

arguments!(Status { ; hide_inactive_resources: bool, verbose: bool } |a|
    Line::to("status status")
        .option("--hide-inactive", a.hide_inactive_resources)
        .option("--full", a.verbose));

#[cfg(test)]
mod tests {
    use admin::Paths;
    use serde_json::json;

    use super::*;
    use crate::library::Arguments;

    /// As pcs-web-ui asks when nobody has typed a time.
    #[test]
    fn an_empty_option_of_sbd_is_none() {
        let asked = json!({"default_watchdog": null, "watchdog_dict": {},
            "sbd_options": {"SBD_WATCHDOG_TIMEOUT": "", "SBD_STARTMODE": "clean"}});
        assert_eq!(serde_json::from_value::<EnableSbd>(asked).unwrap().line().words, ["SBD_STARTMODE=clean"]);
    }

    #[test]
    fn the_engines_file_is_given_as_it_is() {
        let path = std::env::temp_dir().join(format!("relevo-library-conf-{}", std::process::id()));
        std::fs::write(&path, "# mine\ntotem {\n}\n").unwrap();
        let paths = Paths { corosync_conf: path.clone(), ..Paths::default() };
        let place = pacemaker_client::Place::Live;
        let mut session = Session { paths, place, request_timeout_s: None, tell: &mut drop };
        assert_eq!(corosync_conf(&mut session, json!({})), Ok("# mine\ntotem {\n}\n".into()));
        std::fs::remove_file(path).unwrap();
        assert!(corosync_conf(&mut session, json!({})).is_err());
    }
}
