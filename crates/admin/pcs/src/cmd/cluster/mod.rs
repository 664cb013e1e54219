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
        about: "Create a cluster from the given nodes and distribute keys and corosync.conf to them. With \
            --force, any existing cluster on the nodes is destroyed. The nodes must be authenticated \
            ('pcs host auth'); addr defaults to the address used for that. With --corosync_conf, only \
            write the file, without contacting any node.",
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
        about: "Start the cluster on the given nodes (default: the local node).",
        options: NODES,
        run: services::start,
    },
    Command {
        path: "cluster stop",
        synopsis: "[--all | <node>...] [--request-timeout=<seconds>]",
        about: "Stop the cluster on the given nodes (default: the local node).",
        options: &["--all", "--force", "--pacemaker", "--corosync", "--wait"],
        run: services::stop,
    },
    Command {
        path: "cluster kill",
        synopsis: "",
        about: "Kill the cluster daemons on this node.",
        options: &[],
        run: services::kill,
    },
    Command {
        path: "cluster enable",
        synopsis: "[--all | <node>...]",
        about: "Configure the cluster to start at boot on the given nodes.",
        options: &["--all"],
        run: services::enable,
    },
    Command {
        path: "cluster disable",
        synopsis: "[--all | <node>...]",
        about: "Configure the cluster not to start at boot on the given nodes.",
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
        about: "Show the CIB as XML, or save it to a file.",
        options: &["--config", "-f"],
        run: cib::show,
    },
    Command {
        path: "cluster cib-push",
        synopsis: "<filename> [--wait[=<n>]] [diff-against=<filename_original> | scope=<scope> | --config]",
        about: "Replace the CIB with a file, or apply the differences between two files.",
        options: &["--config", "--wait", "-f"],
        run: cib::push,
    },
    Command {
        path: "cluster cib-upgrade",
        synopsis: "",
        about: "Upgrade the CIB to the latest schema.",
        options: &["-f"],
        run: cib::upgrade,
    },
    Command {
        path: "cluster corosync",
        synopsis: "[<node>]",
        about: "Show corosync.conf from this node or another one.",
        options: &[],
        run: config::file,
    },
    Command {
        path: "cluster config show",
        synopsis: "[--output-format=text|cmd|json] [--corosync_conf=<file>]",
        about: "Show the Corosync configuration, or with 'cmd' the command that recreates it.",
        options: &["--output-format", "--corosync_conf"],
        run: config::show,
    },
    Command {
        path: "cluster config update",
        synopsis: "[transport <transport options>] [compression <compression options>] [crypto <crypto options>] \
                   [totem <totem options>] [--corosync_conf <path>]",
        about: "Update the Corosync configuration; an empty value removes an option.",
        options: &["--corosync_conf"],
        run: config::update,
    },
    Command {
        path: "cluster config uuid generate",
        synopsis: "[--corosync_conf <path>] [--force]",
        about: "Generate a cluster UUID; with --force, replace the existing one.",
        options: &["--corosync_conf", "--force"],
        run: |context, _| Ok(admin::cluster::generate_uuid(&mut context.env())?),
    },
    Command {
        path: "cluster node add-guest",
        synopsis: "<node name> <resource id> [<options>] [--wait[=<n>]]",
        about: "Turn a resource into a guest node: send the cluster's key to the guest and start \
            pacemaker_remote there. Options: remote-addr, remote-port, remote-connect-timeout.",
        options: NODE,
        run: nodes::add_guest,
    },
    Command {
        path: "cluster node add-remote",
        synopsis: "<node name> [<node address>] [<options>] [op <operation> <options>]... [meta <options>]",
        about: "Add a host as a remote node: send the cluster's key to it and start pacemaker_remote there.",
        options: &["--force", "--no-default-ops", "--skip-offline", "--wait", "-f"],
        run: nodes::add_remote,
    },
    Command {
        path: "cluster node delete-guest",
        synopsis: "<node identifier>",
        about: "Turn a guest node back into an ordinary resource.",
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
        about: "Remove a remote node: delete its connection resource and key, and stop its service.",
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
        about: "Update all references to a node's name in the CIB.",
        options: &["--force", "-f"],
        run: nodes::rename_in_cib,
    },
    Command {
        path: "cluster node add",
        synopsis: "<node name> [addr=<node address>]... [watchdog=<watchdog path>] [device=<SBD device path>]... [--start \
                   [--wait[=<n>]]] [--enable] [--no-watchdog-validation]",
        about: "Add a node to the cluster, which can keep running. The node must be authenticated ('pcs host \
            auth'). Specify one addr per link; the default is the address used for authentication.",
        options: &["--enable", "--force", "--no-watchdog-validation", "--skip-offline", "--start", "--wait"],
        run: nodes::add,
    },
    Command {
        path: "cluster node delete",
        synopsis: "<node name> [<node name>]...",
        about: "Remove nodes from the cluster, destroy the cluster configuration on them, and revoke their tokens.",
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
        about: "Remove from Pacemaker a node that has permanently left the cluster but is still shown.",
        options: &["--force"],
        run: nodes::clear,
    },
    Command {
        path: "cluster remove_nodes_from_cib",
        synopsis: "<node name>...",
        about: "Remove former members from the CIB (internal, called by pcs on other nodes).",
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
        about: "Update the addresses or options of a link; an empty value removes an option. The cluster must \
            be stopped.",
        options: LINK,
        run: links::update,
    },
    Command {
        path: "cluster rename",
        synopsis: "<new cluster name>",
        about: "Rename the cluster. It must be stopped. GFS2 and DLM volumes store the cluster name and must \
            be updated manually.",
        options: &["--force", "--skip-offline"],
        run: services::rename,
    },
    Command {
        path: "cluster node rename-corosync",
        synopsis: "<old name> <new name> [--skip-offline]",
        about: "Rename a node in corosync.conf on all nodes. The cluster must be stopped; after starting it, \
            run 'pcs cluster node rename-cib' to update the CIB.",
        options: &["--skip-offline"],
        run: nodes::rename_in_corosync,
    },
    Command {
        path: "cluster edit",
        synopsis: "[scope=<scope> | --config] [--wait[=n]]",
        about: "Edit the CIB in $EDITOR and apply the changes.",
        options: &["--config", "--wait", "-f"],
        run: cib::edit,
    },
    Command {
        path: "cluster report",
        synopsis: "[--from \"YYYY-M-D H:M:S\" [--to \"YYYY-M-D H:M:S\"]] <dest> [--overwrite]",
        about: "Collect logs and configuration from all nodes into dest.tar.bz2 (default: the last 24 hours).",
        options: &["--force", "--from", "--overwrite", "--to"],
        run: report::report,
    },
    Command {
        path: "cluster uidgid",
        synopsis: "",
        about: "List the users and groups, other than root, that may connect to Corosync.",
        options: &[],
        run: uidgid::list,
    },
    Command {
        path: "cluster uidgid add",
        synopsis: "[uid=<uid>] [gid=<gid>]",
        about: "Allow a user or group to connect to Corosync.",
        options: &[],
        run: uidgid::add,
    },
    Command {
        path: "cluster uidgid delete",
        synopsis: "[uid=<uid>] [gid=<gid>]",
        about: "Remove an entry added by 'pcs cluster uidgid add'.",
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
        about: "Send this node's cluster configuration files to all other nodes.",
        options: &[],
        run: config::sync,
    },
    Command {
        path: "cluster sync corosync",
        synopsis: "",
        about: "Send this node's corosync.conf to all other nodes.",
        options: &[],
        run: config::sync,
    },
    Command {
        path: "cluster reload corosync",
        synopsis: "",
        about: "Reload the Corosync configuration.",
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
        about: "Permanently destroy the cluster on this node, or with --all on all nodes: stop its services \
            and remove its configuration.",
        options: &["--all", "--force", "--yes"],
        run: services::destroy,
    },
];

/// The meaning of `--enable`, `--start` and `--wait`.
fn startup(context: &mut Context<'_>) -> Result<Startup, Failure> {
    let wait = context.wait_limit()?;
    Ok(Startup { enable: context.options.has("--enable"), start: context.options.has("--start"), wait })
}
