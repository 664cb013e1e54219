//! `pcs cluster`: the table of commands.

mod cib;
pub(super) mod config;
mod links;
mod nodes;
mod report;
mod services;
mod setup;
pub(super) mod uidgid;

use admin::cluster::Startup;

use crate::context::Context;
use crate::report::Failure;
use crate::router::Command;

const LINK: &[&str] = &["--force", "--skip-offline"];
const NODES: &[&str] = &["--all", "--wait", "--force"];
const NODE: &[&str] = &["--force", "--skip-offline", "--wait", "-f"];
const REMOTE_REMOVAL: &[&str] = &["--force", "--future", "--no-stop", "--skip-offline", "-f"];

pub const COMMANDS: &[Command] = &[
    Command {
        path: "cluster setup",
        synopsis: "<cluster name> (<node name> [addr=<node address>]...)... [transport knet|udp|udpu \
                   [<transport options>] [link <link options>]... [compression <compression options>] \
                   [crypto <crypto options>]] [totem <totem options>] [quorum <quorum options>] \
                   [--no-cluster-uuid] ([--enable] [--start [--wait[=<n>]]] [--no-keys-sync]) | \
                   [--corosync_conf <path>]",
        about: "Make a cluster of the nodes: destroy what they belong to (with --force), give them common \
                keys and corosync.conf. Nodes must be known ('pcs host auth'); without addr a node's known \
                address is taken. With --corosync_conf only the file is written, nobody is asked.",
        options: &[
            "--force",
            "--no-cluster-uuid",
            "--wait",
            "--start",
            "--enable",
            "--no-keys-sync",
            "--overwrite",
        ],
        run: setup::setup,
    },
    Command {
        path: "cluster start",
        synopsis: "[--all | <node>...] [--wait[=<n>]] [--request-timeout=<seconds>]",
        about: "Start the cluster on nodes, without a name on this one.",
        options: NODES,
        run: services::start,
    },
    Command {
        path: "cluster stop",
        synopsis: "[--all | <node>...] [--request-timeout=<seconds>]",
        about: "Stop the cluster on nodes, without a name on this one.",
        options: &["--all", "--force", "--pacemaker", "--corosync", "--wait"],
        run: services::stop,
    },
    Command {
        path: "cluster kill",
        synopsis: "",
        about: "End the cluster's daemons on this node by force.",
        options: &[],
        run: services::kill,
    },
    Command {
        path: "cluster enable",
        synopsis: "[--all | <node>...]",
        about: "Let the cluster start with the nodes.",
        options: &["--all"],
        run: services::enable,
    },
    Command {
        path: "cluster disable",
        synopsis: "[--all | <node>...]",
        about: "Do not start the cluster with the nodes.",
        options: &["--all"],
        run: services::disable,
    },
    Command {
        path: "cluster auth",
        synopsis: "[-u <username>] [-p <password>]",
        about: "Authenticate to the nodes of the local cluster.",
        options: &["-u", "-p"],
        run: services::auth,
    },
    Command {
        path: "cluster cib",
        synopsis: "[filename] [scope=<scope> | --config]",
        about: "Show the configuration and state as XML, or save it to a file.",
        options: &["--config", "-f"],
        run: cib::show,
    },
    Command {
        path: "cluster cib-push",
        synopsis: "<filename> [--wait[=<n>]] [diff-against=<filename_original> | scope=<scope> | --config]",
        about: "Replace the configuration by that of a file, or apply what differs from another file.",
        options: &["--config", "--wait", "-f"],
        run: cib::push,
    },
    Command {
        path: "cluster cib-upgrade",
        synopsis: "",
        about: "Bring the configuration to the newest schema.",
        options: &["-f"],
        run: cib::upgrade,
    },
    Command {
        path: "cluster corosync",
        synopsis: "[<node>]",
        about: "Show corosync.conf of this node, or of another.",
        options: &[],
        run: config::file,
    },
    Command {
        path: "cluster config show",
        synopsis: "[--output-format=text|cmd|json] [--corosync_conf=<file>]",
        about: "Show the settings of the engine, or with 'cmd' the command that makes such a cluster.",
        options: &["--output-format", "--corosync_conf"],
        run: config::show,
    },
    Command {
        path: "cluster config update",
        synopsis: "[transport <transport options>] [compression <compression options>] [crypto <crypto options>] \
                   [totem <totem options>] [--corosync_conf <path>]",
        about: "Change settings of the engine; an empty value removes one.",
        options: &["--corosync_conf"],
        run: config::update,
    },
    Command {
        path: "cluster config uuid generate",
        synopsis: "[--corosync_conf <path>] [--force]",
        about: "Give the cluster an identity of its own, with --force a new one.",
        options: &["--corosync_conf", "--force"],
        run: |context, _| Ok(admin::cluster::generate_uuid(&mut context.env())?),
    },
    Command {
        path: "cluster node add-guest",
        synopsis: "<node name> <resource id> [<options>] [--wait[=<n>]]",
        about: "Make a resource a guest node: its host gets the cluster's key, and pacemaker_remote is started there. Options: \
                remote-addr, remote-port, remote-connect-timeout.",
        options: NODE,
        run: nodes::add_guest,
    },
    Command {
        path: "cluster node add-remote",
        synopsis: "<node name> [<node address>] [<options>] [op <operation> <options>]... [meta <options>]",
        about: "Make a host a remote node: it gets the cluster's key, and pacemaker_remote is started there.",
        options: &["--force", "--no-default-ops", "--skip-offline", "--wait", "-f"],
        run: nodes::add_remote,
    },
    Command {
        path: "cluster node delete-guest",
        synopsis: "<node identifier>",
        about: "Make a guest node an ordinary resource again.",
        options: NODE,
        run: nodes::remove_guest,
    },
    Command {
        path: "cluster node remove-guest",
        synopsis: "<node identifier>",
        about: "Same as 'pcs cluster node delete-guest'.",
        options: NODE,
        run: nodes::remove_guest,
    },
    Command {
        path: "cluster node delete-remote",
        synopsis: "<node identifier> [--no-stop] [--future]",
        about: "Remove a remote node: its connection, its key and its service.",
        options: REMOTE_REMOVAL,
        run: nodes::remove_remote,
    },
    Command {
        path: "cluster node remove-remote",
        synopsis: "<node identifier> [--no-stop] [--future]",
        about: "Same as 'pcs cluster node delete-remote'.",
        options: REMOTE_REMOVAL,
        run: nodes::remove_remote,
    },
    Command {
        path: "cluster node rename-cib",
        synopsis: "<old name> <new name>",
        about: "Rename a node wherever the configuration names it.",
        options: &["--force", "-f"],
        run: nodes::rename_in_cib,
    },
    Command {
        path: "cluster node add",
        synopsis: "<node name> [addr=<node address>]... [watchdog=<watchdog path>] [device=<SBD device path>]... [--start \
                   [--wait[=<n>]]] [--enable] [--no-watchdog-validation]",
        about: "Add a node to the cluster, which may go on running. The node must be known ('pcs host auth'); without \
                addr its known address is taken, else one is needed for each link.",
        options: &["--enable", "--force", "--no-watchdog-validation", "--skip-offline", "--start", "--wait"],
        run: nodes::add,
    },
    Command {
        path: "cluster node delete",
        synopsis: "<node name> [<node name>]...",
        about: "Remove nodes from the cluster and let them forget it.",
        options: &["--force", "--skip-offline"],
        run: nodes::remove,
    },
    Command {
        path: "cluster node remove",
        synopsis: "<node name> [<node name>]...",
        about: "Same as 'pcs cluster node delete'.",
        options: &["--force", "--skip-offline"],
        run: nodes::remove,
    },
    Command {
        path: "cluster node clear",
        synopsis: "<node name>",
        about: "Let the manager forget a node that has left the cluster for good and is still shown.",
        options: &["--force"],
        run: nodes::clear,
    },
    Command {
        path: "cluster remove_nodes_from_cib",
        synopsis: "<node name>...",
        about: "Let the manager forget nodes that are no longer members; other nodes' pcs call it.",
        options: &[],
        run: nodes::remove_from_cib,
    },
    Command {
        path: "cluster link add",
        synopsis: "<node name>=<node address>... [options <link options>]",
        about: "Add a link between the nodes, with an address for each of them. Options: link_priority, linknumber, \
                mcastport, ping_interval, ping_precision, ping_timeout, pong_count, transport (udp).",
        options: LINK,
        run: links::add,
    },
    Command {
        path: "cluster link delete",
        synopsis: "<link number> [<link number>]...",
        about: "Remove links.",
        options: LINK,
        run: links::remove,
    },
    Command {
        path: "cluster link remove",
        synopsis: "<link number> [<link number>]...",
        about: "Same as 'pcs cluster link delete'.",
        options: LINK,
        run: links::remove,
    },
    Command {
        path: "cluster link update",
        synopsis: "<link number> [<node name>=<node address>...] [options <link options>]",
        about: "Change addresses or options of a link; an empty value removes an option. The cluster has to be stopped.",
        options: LINK,
        run: links::update,
    },
    Command {
        path: "cluster rename",
        synopsis: "<new cluster name>",
        about: "Give the cluster another name. It has to be stopped; volumes of GFS2 and DLM have its name on them and must \
                be changed by hand.",
        options: &["--force", "--skip-offline"],
        run: services::rename,
    },
    Command {
        path: "cluster node rename-corosync",
        synopsis: "<old name> <new name> [--skip-offline]",
        about: "Give a node another name in corosync.conf on all nodes. The cluster has to be stopped; once it runs, 'pcs \
                cluster node rename-cib' changes what names the node.",
        options: &["--skip-offline"],
        run: nodes::rename_in_corosync,
    },
    Command {
        path: "cluster edit",
        synopsis: "[scope=<scope> | --config] [--wait[=n]]",
        about: "Open the configuration in $EDITOR and take over what was changed.",
        options: &["--config", "--wait", "-f"],
        run: cib::edit,
    },
    Command {
        path: "cluster report",
        synopsis: "[--from \"YYYY-M-D H:M:S\" [--to \"YYYY-M-D H:M:S\"]] <dest> [--overwrite]",
        about: "Collect logs and configurations of all nodes into dest.tar.bz2, from the last day unless told otherwise.",
        options: &["--force", "--from", "--overwrite", "--to"],
        run: report::report,
    },
    Command {
        path: "cluster uidgid",
        synopsis: "",
        about: "Show which users and groups may talk to the engine, besides root.",
        options: &[],
        run: uidgid::list,
    },
    Command {
        path: "cluster uidgid add",
        synopsis: "[uid=<uid>] [gid=<gid>]",
        about: "Let a user or a group talk to the engine.",
        options: &[],
        run: uidgid::add,
    },
    Command {
        path: "cluster uidgid delete",
        synopsis: "[uid=<uid>] [gid=<gid>]",
        about: "Take back what 'pcs cluster uidgid add' allowed.",
        options: &[],
        run: uidgid::remove,
    },
    Command {
        path: "cluster uidgid remove",
        synopsis: "[uid=<uid>] [gid=<gid>]",
        about: "Same as 'pcs cluster uidgid delete'.",
        options: &[],
        run: uidgid::remove,
    },
    Command {
        path: "cluster sync",
        synopsis: "",
        about: "Give the common configuration of this node to all others.",
        options: &[],
        run: config::sync,
    },
    Command {
        path: "cluster sync corosync",
        synopsis: "",
        about: "Give corosync.conf of this node to all others.",
        options: &[],
        run: config::sync,
    },
    Command {
        path: "cluster reload corosync",
        synopsis: "",
        about: "Let the engine read its configuration again.",
        options: &[],
        run: |context, _| Ok(admin::cluster::conf::reload(&mut context.env())?),
    },
    Command {
        path: "cluster verify",
        synopsis: "[--full] [-f <filename>]",
        about: "Check the configuration for errors.",
        options: &["-f", "--full"],
        run: cib::verify,
    },
    Command {
        path: "cluster destroy",
        synopsis: "[--all] [--yes]",
        about: "Stop the cluster for good: end its services and remove its configuration, with --all on all nodes.",
        options: &["--all", "--force", "--yes"],
        run: services::destroy,
    },
];

/// The meaning of `--enable`, `--start` and `--wait`.
fn startup(context: &mut Context<'_>) -> Result<Startup, Failure> {
    let wait = context.wait_limit()?;
    Ok(Startup { enable: context.options.has("--enable"), start: context.options.has("--start"), wait })
}
