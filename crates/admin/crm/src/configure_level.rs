//! The table of the `configure` level.

use crate::Error;
use crate::command::{Command, Level};
use crate::completion::{agent_parameters, agents, nothing, object_ids};
use crate::levels::{cib, cibstatus, ra};
use crate::shell::Shell;

/// A command that [`Shell::configure`] handles.
macro_rules! forwarded {
    ($name:literal, $syntax:literal, $summary:literal) => {
        Command::new($name, $syntax, $summary, |shell, words| forward(shell, $name, words))
            .completes(&[object_ids])
    };
}

fn forward(shell: &mut Shell, name: &str, words: &[String]) -> Result<(), Error> {
    shell.configure(name, &[&[name.to_string()], words].concat()).unwrap_or(Err(Error::BadArguments))
}

pub(crate) static LEVEL: Level = Level::new(
    "configure",
    "Cluster configuration",
    &[
        forwarded!("show", "[xml] [changed | <id>...]", "Show CIB objects"),
        forwarded!("edit", "[<id>...]", "Edit CIB objects"),
        forwarded!("load", "[xml] replace|update|push <file>", "Load the configuration from a file"),
        forwarded!("save", "[xml] <file>", "Save the configuration to a file").arguments(1, 2),
        forwarded!("commit", "[force]", "Commit the changes").arguments(0, 1).waits(),
        forwarded!("verify", "", "Check the configuration").arguments(0, 0),
        forwarded!("simulate", "[scores] [utilization]", "Show what a commit would cause")
            .aliases(&["ptest"]),
        forwarded!("refresh", "", "Discard the changes").arguments(0, 0),
        forwarded!("erase", "", "Erase the configuration"),
        forwarded!("get_property", "[-t|--true] <name>...", "Show cluster properties")
            .aliases(&["get-property"]),
        forwarded!("node", "<name> [attributes <name>=<value>...]", "Define a node"),
        forwarded!("rsc_template", "<id> <agent> [params <name>=<value>...]", "Define a resource template"),
        forwarded!("primitive", "<id> <agent> [params <name>=<value>...]", "Define a resource").completes(&[
            nothing,
            agents,
            |request| request.before.get(1).map(|agent| agent_parameters(agent)).unwrap_or_default(),
        ]),
        forwarded!("monitor", "<rsc>[:<role>] <interval>[:<timeout>]", "Add a monitor operation"),
        forwarded!("group", "<id> <rsc>...", "Define a group"),
        forwarded!("clone", "<id> <rsc>", "Define a clone"),
        forwarded!("ms", "<id> <rsc>", "Define a promotable clone").aliases(&["master"]),
        forwarded!("tag", "<id> <rsc>...", "Define a tag"),
        forwarded!("xml", "<xml>", "Define an object in XML"),
        forwarded!("location", "<id> <rsc> <score>: <node>", "Define a location constraint"),
        forwarded!("colocation", "<id> <score>: <rsc>...", "Define a colocation constraint")
            .aliases(&["collocation"]),
        forwarded!("order", "<id> [<kind>:] <rsc>...", "Define an ordering constraint"),
        forwarded!("rsc_ticket", "<id> <ticket>: <rsc>...", "Define a ticket constraint"),
        forwarded!("fencing_topology", "[<node>:] <devices>...", "Define fencing levels"),
        forwarded!("property", "<option>=<value>...", "Set cluster properties"),
        forwarded!("rsc_defaults", "<option>=<value>...", "Set resource defaults"),
        forwarded!("op_defaults", "<option>=<value>...", "Set operation defaults"),
        forwarded!("modgroup", "<id> add|remove <rsc>", "Change the members of a group"),
        forwarded!("rename", "<old_id> <new_id>", "Rename an object"),
        forwarded!("delete", "[--force] <id>...", "Delete objects").aliases(&["remove", "rm"]),
        Command::level(&cib::LEVEL),
        Command::level(&cibstatus::LEVEL),
        Command::level(&ra::LEVEL),
        Command::refused("acl_target", "use 'pcs acl user create', or 'xml <acl_target .../>'")
            .aliases(&["user"]),
        Command::refused("alert", "use 'pcs alert create', or 'xml <alert .../>'"),
        Command::refused("assist", "define the objects with 'rsc_template' and 'colocation'"),
        Command::refused("bundle", "use 'pcs resource bundle create', or 'xml <bundle .../>'"),
        Command::refused("default-timeouts", "'pcs resource create' uses the timeouts that agents recommend"),
        Command::refused("filter", "use 'save FILE', change the file, and use 'load replace FILE'"),
        Command::refused("graph", "'crm_simulate -SL -D FILE' writes a graph"),
        Command::refused("role", "use 'pcs acl role create', or 'xml <acl_role .../>'"),
        Command::refused("rsctest", "'crm_resource --force-check -r RESOURCE' runs an agent"),
        Command::refused("schema", "use 'cibadmin --upgrade --force'").aliases(&["upgrade"]),
        Command::refused("set", "use 'crm resource param' or 'crm resource meta'"),
        Command::refused("template", "'crm ra info AGENT' shows the parameters that a resource needs"),
        Command::refused("validate-all", "use 'crm_resource --validate -r RESOURCE'")
            .aliases(&["validate_all"]),
    ],
)
.on_leave(Shell::leave_configure);
