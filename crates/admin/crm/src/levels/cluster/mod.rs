//! The `cluster` level: setting up a cluster, its services, and commands and files on all of its nodes.

pub(super) mod dialogue;
mod error;
pub(super) mod files;
mod init;
mod join;
mod network;
pub(super) mod profile;
mod qdevice;
mod remove;
pub(super) mod services;
mod stages;

pub use error::ClusterError;

use super::node::nodes_or_all;
use crate::Error;
use crate::command::Skill::{Administrator, Expert};
use crate::command::{ANY, Command, Level};
use crate::completion::{self, choice, nodes, nothing};
use crate::flags::{Flag, FlagError, Parsed};
use crate::peers::keys;
use crate::shell::Shell;

const YES: Flag = Flag::new('y', "yes", "", "Ask no questions, and answer them with yes");
const QUIET: Flag = Flag::new('q', "quiet", "", "Print only warnings and errors");
const INTERFACE: Flag =
    Flag::new('i', "interface", "INTERFACE", "The interface or address of a link; repeat for more links");
const WATCHDOG: Flag = Flag::new('w', "watchdog", "WATCHDOG", "The watchdog device or driver for SBD");
const SSH_AGENT: Flag =
    Flag::long("use-ssh-agent", "", "Authorize the keys of your SSH agent, and create no keys for root");
const NO_SSH_AGENT: Flag =
    Flag::long("no-use-ssh-agent", "", "Give root on each node its own key; this is the default");
const NODES: &str = "[--all | <node>...]";

pub(super) static LEVEL: Level = Level::new(
    "cluster",
    "Cluster setup and services",
    &[
        Command::new("init", "[<option>...] [<stage>]\n[<option>...] <this_node> <node>...", "Create a cluster on this node", init::run)
            .flags(init::FLAGS)
            .completes(&[|_| choice(init::STAGES)])
            .skill(Administrator)
            .details(
                "Creates the keys and corosync.conf, and starts and enables the cluster. Fencing is\n\
                 disabled unless SBD is configured. Other nodes are added with -N or with 'join'.\n\n\
                 A stage does one step:\n  \
                 ssh      Set up passwordless ssh between all nodes\n  \
                 corosync Write the keys and corosync.conf\n  \
                 cluster  Start and enable the cluster\n  \
                 admin    Add the virtual IP\n  \
                 sbd      Configure SBD; this restarts the cluster\n  \
                 qdevice  Add a quorum device\n\n\
                 Examples:\n  init -y -A 192.0.2.100\n  init -y -N node2 -s /dev/disk/by-id/scsi-1234\n  \
                 init qdevice -y --qnetd-hostname arbiter",
            ),
        Command::new("join", "[<option>...] [<stage>]", "Add this node to an existing cluster", join::run)
            .flags(join::FLAGS)
            .skill(Administrator)
            .details(
                "If ssh has no key for the existing node yet, it asks for the password. A user other than\n\
                 root needs sudo without a password. The stage 'ssh' only exchanges keys, and 'cluster'\n\
                 does everything; 'csync2', 'ssh_merge' and 'firewalld' have nothing to do.\n\n\
                 Example:\n  join -y -c node1",
            ),
        Command::new("accept-node", "[<option>...] [<user>@]<name> <address>...", "Add a node; 'join' runs this on the existing node", join::accept)
            .flags(join::ACCEPT_FLAGS)
            .hidden(),
        Command::new("remove", "[<option>...] [<node>...]", "Remove nodes or the quorum device from the cluster", remove::run)
            .aliases(&["delete"])
            .flags(remove::FLAGS)
            .completes(&[nodes])
            .skill(Administrator)
            .details("Stops the cluster services on the node, and deletes its cluster configuration.\nRemoving the last node destroys the cluster. For a remote node, its connection\nresource is stopped and deleted."),
        Command::new("start", NODES, "Start the cluster services", services::start).completes(&[nodes_or_all]).skill(Administrator),
        Command::new("stop", NODES, "Stop the cluster services", services::stop).completes(&[nodes_or_all]).skill(Administrator),
        Command::new("restart", NODES, "Restart the cluster services", services::restart).completes(&[nodes_or_all]).skill(Administrator),
        Command::new("enable", "[--now] [--all | <node>...]", "Start the cluster services at boot", services::enable).completes(&[nodes_or_all]).skill(Administrator),
        Command::new("disable", "[--now] [--all | <node>...]", "Do not start the cluster services at boot", services::disable).completes(&[nodes_or_all]).skill(Administrator),
        Command::new("status", "", "Show the cluster services and the links of this node", services::status).arguments(0, 0),
        Command::new("wait_for_startup", "[<seconds>]", "Wait until the cluster services answer", services::wait_for_startup)
            .arguments(0, 1)
            .details("The default timeout is 10 seconds."),
        Command::new("rename", "<name>", "Rename the cluster", services::rename)
            .arguments(1, 1)
            .skill(Administrator)
            .details("The cluster must be running. It is restarted if no resources are running."),
        Command::new("run", "<command> [<node>...]", "Run a shell command on all nodes", files::run)
            .arguments(1, ANY)
            .completes(&[nothing, nodes])
            .skill(Expert)
            .details("Example:\n  run \"df -h /var\""),
        Command::new("copy", "<path> [<node>...]", "Copy a file or directory to the other nodes", files::copy)
            .arguments(1, ANY)
            .completes(&[completion::files, nodes])
            .skill(Administrator),
        Command::new("diff", "<file> [--checksum] [<node>...]", "Compare a file between nodes", files::diff).arguments(1, ANY).completes(&[completion::files, nodes]),
        Command::new("health", "[sbd]", "Check all nodes for problems", files::health)
            .arguments(0, 1)
            .completes(&[|_| choice(&["sbd"])])
            .details("Runs 'relevo doctor' on each node, and compares corosync.conf. With 'sbd', checks the SBD timeouts."),
        Command::refused("crash_test", "'relevo what-if' predicts the effect of a failure without causing it"),
        Command::refused("geo_init", "use 'pcs booth setup'").aliases(&["geo-init"]),
        Command::refused("geo_init_arbitrator", "use 'pcs booth pull' on the arbitrator").aliases(&["geo-init-arbitrator"]),
        Command::refused("geo_join", "use 'pcs booth pull'").aliases(&["geo-join"]),
    ],
);

/// Applies `--use-ssh-agent` or its opposite to the rest of the session.
fn choose_keys(shell: &mut Shell, options: &Parsed) -> Result<(), Error> {
    let value = match (options.has(SSH_AGENT.long), options.has(NO_SSH_AGENT.long)) {
        (true, true) => return Err(FlagError::Conflict(SSH_AGENT.long, NO_SSH_AGENT.long).into()),
        (true, false) => keys::agent_keys().map(|_| "yes")?,
        (false, true) => "no",
        (false, false) => return Ok(()),
    };
    Ok(shell.settings.set_for_session(keys::USES_AGENT, value)?)
}
