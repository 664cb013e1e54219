//! The table of the `configure` level.

use super::{commit, complete, objects, rsctest, show, syntax, text, tools};
use crate::command::Skill::{Administrator, Expert};
use crate::command::{ANY, Command, Level};
use crate::completion::{agents, choice, files, nodes, nothing, primitives, resources};
use crate::levels::{cib, cibstatus, history, ra};
use crate::shell::Shell;

/// A command that is a statement of the configuration language.
macro_rules! statement {
    ($keyword:literal, $syntax:literal, $summary:literal) => {
        Command::new($keyword, $syntax, $summary, |shell, words| objects::statement(shell, $keyword, words))
            .arguments(1, ANY)
            .skill(Administrator)
    };
}

pub(crate) static LEVEL: Level = Level::new(
    "configure",
    "Cluster configuration",
    &[
        Command::new("show", "[xml] [<selector>...] [obscure:<pattern>...]", "Show the configuration", show::show)
            .details(syntax::SELECTORS)
            .completes(&[complete::selectors]),
        Command::new("edit", "[xml] [<selector>...]", "Edit objects in an editor", text::edit)
            .details(
                "An object whose statement is removed is deleted. After a mistake, you can return to the editor. See 'help \
                 show' for selectors, and 'options editor' for the editor.",
            )
            .completes(&[complete::selectors])
            .skill(Administrator),
        Command::new("filter", "<program> [xml] [<selector>...]", "Edit objects with a program", text::filter)
            .details(
                "The program gets one statement on each line, and its output replaces them.\n\n    filter \"sed \
                 s/timeout=20s/timeout=40s/\" type:primitive",
            )
            .arguments(1, ANY)
            .completes(&[nothing, complete::selectors])
            .skill(Administrator),
        Command::new("set", "<id>.<name> <value>\n<id>.<operation>[.<interval>].<name> <value>", "Change one value", objects::set)
            .details("    set vip.ip 192.0.2.11\n    set vip.monitor.timeout 40s")
            .arguments(2, 2)
            .completes(&[complete::path, nothing])
            .skill(Administrator),
        Command::new("load", "[xml] {replace|update|push} {<file>|<url>|-}", "Load objects from a file", text::load)
            .details(
                "'update' adds the objects, and replaces those with the same ids; properties and defaults are added to the \
                 existing ones. 'push' also deletes all other objects. 'replace' makes the file the whole configuration, \
                 except that nodes remain. The objects may be in any order, and a comment is stored with the next object.",
            )
            .arguments(2, 3)
            .completes(&[complete::load])
            .skill(Administrator),
        Command::new("save", "[xml] [<selector>...] {<file>|-}", "Save objects to a file", show::save)
            .details("Unlike the output of 'show', the file contains passwords. See 'help show' for selectors.")
            .arguments(1, ANY)
            .completes(&[complete::selectors_and_files])
            .skill(Administrator),
        Command::new("verify", "", "Check the configuration", |shell, _| shell.verify())
            .details("This checks the schema, the agents and their parameters, and whether the scheduler reports errors.")
            .arguments(0, 0),
        Command::new("commit", "[force] [replace]", "Write the changes to the cluster", commit::commit)
            .details(
                "A missing agent, or an unknown or missing parameter, needs 'force'. Changes that someone else has made in \
                 the meantime are kept; if they conflict with yours, nothing is committed. With 'replace', any such change \
                 is a conflict, and 'force replace' overwrites them.",
            )
            .arguments(0, 2)
            .completes(&[|_| choice(&["force", "replace"])])
            .waits()
            .skill(Administrator),
        Command::new("refresh", "", "Discard the uncommitted changes", commit::refresh).arguments(0, 0),
        Command::new("simulate", "[scores] [utilization] [actions] [v...]", "Show what a commit would cause", tools::simulate)
            .details("'actions' omits the execution of the transition. The 'cibstatus' level changes the status that is used.")
            .aliases(&["ptest"])
            .completes(&[|_| choice(&["scores", "utilization", "actions", "nograph"])]),
        Command::new("graph", "[dot [<file> [<format>]]]\nexportsettings", "Draw the configuration", tools::graph)
            .details(
                "The graph is in the dot language; other formats need Graphviz. 'exportsettings' writes the styles to \
                 ~/.config/crm/graphviz, where you can change them.\n\n    graph dot cluster.svg svg",
            )
            .arguments(0, 3)
            .completes(&[|_| choice(&["dot", "exportsettings"]), files, |_| choice(&["dot", "svg", "png", "pdf"])]),
        Command::new("get_property", "[-t|--true] [<name>...]", "Show cluster properties", show::get_property)
            .details("A property that is not set has its default. With --true, the output is 'true' or 'false'.")
            .aliases(&["get-property"])
            .completes(&[|_| choice(&show::property_names())]),
        statement!("node", "[<id>:] <name>[:remote] [attributes <name>=<value>...] [utilization <name>=<value>...]", "Define a node")
            .details("For an existing node, the values are added to those that it has.\n\n    node node1 attributes site=north")
            .completes(&[nodes, |_| choice(&["attributes", "utilization"])]),
        statement!(
            "primitive",
            "<id> <agent> [description=<text>] [params ...] [meta ...] [utilization ...] [op <action> ...]...",
            "Define a resource"
        )
        .details(syntax::PRIMITIVE)
        .aliases(&["resource"])
        .completes(&[nothing, complete::agents_and_templates, complete::primitive]),
        statement!("rsc_template", "<id> <agent> [params ...] [meta ...] [utilization ...] [op <action> ...]...", "Define a resource template")
            .details(syntax::TEMPLATE)
            .completes(&[nothing, agents, complete::primitive]),
        statement!("monitor", "<rsc>[:<role>] <interval>[:<timeout>]", "Add a monitor operation to a primitive")
            .details("    monitor db:Promoted 10s:30s")
            .completes(&[primitives, nothing]),
        statement!("group", "<id> <rsc>... [description=<text>] [params ...] [meta ...]", "Define a group")
            .details(syntax::GROUP)
            .completes(&[nothing, complete::group]),
        statement!("modgroup", "<id> add <rsc> [{after|before} <rsc>]\n<id> remove <rsc>", "Change the members of a group")
            .completes(&[complete::modgroup]),
        statement!("clone", "<id> <rsc> [description=<text>] [params ...] [meta ...]", "Define a clone")
            .details(syntax::CLONE)
            .completes(&[nothing, complete::clone]),
        statement!("ms", "<id> <rsc> [description=<text>] [params ...] [meta ...]", "Define a promotable clone in the former syntax")
            .details("This has the effect of 'clone <id> <rsc> meta promotable=true'.")
            .aliases(&["master"])
            .completes(&[nothing, complete::clone]),
        statement!("bundle", "<id> {podman|docker} image=<image> ... [network ...] [storage ...] [primitive <rsc>] [meta ...]", "Define a bundle")
            .details(syntax::BUNDLE)
            .completes(&[nothing, complete::bundle]),
        statement!("tag", "<id> <rsc>...", "Define a tag")
            .details("A tag stands for its resources in constraints, in 'resource start' and 'stop', and in tag:<id>.")
            .completes(&[nothing, resources]),
        statement!(
            "location",
            "<id> <rsc> [role=<role>] [resource-discovery=<mode>] <score>: <node>\n<id> <rsc> rule [$role=<role>] [<score>:] <expression>...",
            "Define where a resource may run"
        )
        .details(syntax::LOCATION)
        .completes(&[nothing, complete::constrainable, complete::location]),
        statement!("colocation", "<id> <score>: <rsc>[:<role>]... [node-attribute=<name>]", "Keep resources together or apart")
            .details(syntax::COLOCATION)
            .aliases(&["collocation"])
            .completes(&[nothing, |_| choice(&["inf:", "-inf:"]), complete::constrainable]),
        statement!("order", "<id> [<kind>:] <rsc>[:<action>]... [symmetrical=<boolean>]", "Define the order of resources")
            .details(syntax::ORDER)
            .completes(&[nothing, complete::order]),
        statement!("rsc_ticket", "<id> <ticket>: <rsc>[:<role>]... [loss-policy=<policy>]", "Make resources depend on a ticket")
            .details(syntax::TICKET)
            .completes(&[nothing, nothing, complete::constrainable]),
        statement!("fencing_topology", "[<target>] <device>[,<device>...]...", "Define fencing levels")
            .details(syntax::TOPOLOGY)
            .completes(&[complete::topology]),
        Command::new("property", "[<set>:] [rule <expression>] <option>=<value>...", "Set cluster properties", objects::property)
            .details(syntax::OPTIONS)
            .completes(&[complete::property])
            .skill(Administrator),
        statement!("rsc_defaults", "[<set>:] [rule <expression>] <option>=<value>...", "Set default meta attributes of resources")
            .details(syntax::OPTIONS)
            .completes(&[complete::rsc_defaults]),
        statement!("op_defaults", "[<set>:] [rule <expression>] <option>=<value>...", "Set default attributes of operations")
            .details(syntax::OPTIONS)
            .completes(&[complete::op_defaults]),
        statement!("role", "<id> [description=<text>] {{read|write|deny} <what>}...", "Define an ACL role")
            .details(syntax::ROLE)
            .completes(&[nothing, |_| choice(&["read", "write", "deny", "cib", "status", "ref:", "type:", "xpath:"])])
            .skill(Expert),
        statement!("acl_target", "<user> [<role>...]", "Give ACL roles to a user").completes(&[nothing, complete::roles]).skill(Expert),
        statement!("acl_group", "<group> [<role>...]", "Give ACL roles to a group of users").completes(&[nothing, complete::roles]).skill(Expert),
        statement!("user", "<user> role:<role>...", "Give ACL roles to a user in the former syntax").skill(Expert),
        statement!("alert", "<id> <path> [attributes ...] [meta ...] [select ...] [to <recipient> ...]...", "Define an alert")
            .details(syntax::ALERT)
            .completes(&[nothing, files, |_| choice(&["attributes", "meta", "select", "to"])]),
        statement!("xml", "<element>", "Define an object in XML")
            .details("    xml <rsc_order id=\"o\" first=\"a\" then=\"b\" require-all=\"false\"/>"),
        statement!("rename", "<old_id> <new_id>", "Rename an object")
            .details("All references to the object are updated. A resource must be stopped first.")
            .completes(&[complete::ids, nothing]),
        Command::new("delete", "[--force] <id>...", "Delete objects", objects::delete)
            .details(
                "The members of a group or clone remain, and the first one inherits its constraints. Objects that have no \
                 meaning without the deleted ones are deleted too. A running resource is refused; --force stops it first, \
                 and ignores ids that do not exist.",
            )
            .aliases(&["remove", "rm"])
            .arguments(1, ANY)
            .completes(&[complete::ids])
            .skill(Administrator),
        Command::new("erase", "[nodes]", "Delete all objects except the nodes, or only the nodes", objects::erase)
            .arguments(0, 1)
            .completes(&[|_| choice(&["nodes"])])
            .skill(Administrator),
        Command::new("default-timeouts", "<rsc>...", "Use the timeouts that agents advise", objects::default_timeouts)
            .aliases(&["default_timeouts"])
            .arguments(1, ANY)
            .completes(&[primitives])
            .skill(Administrator),
        Command::new("validate-all", "<rsc>...", "Have agents check their parameters on this node", tools::validate_all)
            .aliases(&["validate_all"])
            .arguments(1, ANY)
            .completes(&[primitives])
            .skill(Administrator),
        Command::new("schema", "[<schema>]", "Show or change the schema of the configuration", tools::schema)
            .arguments(0, 1)
            .completes(&[|_| choice(&[base::CURRENT_SCHEMA])])
            .skill(Administrator),
        Command::new("upgrade", "force", "Convert the configuration to the current schema", tools::upgrade)
            .details("This takes effect at once, without a commit.")
            .arguments(0, 1)
            .completes(&[|_| choice(&["force"])])
            .skill(Administrator),
        Command::new("rsctest", "<rsc>... [<node>...]", "Start and stop resources outside the cluster", rsctest::rsctest)
            .details(
                "The resources must be stopped on all nodes, and need not be committed. On each of the nodes, or else on \
                 all, they are started in this order and stopped in reverse. Other nodes are reached over SSH.",
            )
            .arguments(1, ANY)
            .completes(&[resources, |request| [resources(request), nodes(request)].concat()])
            .skill(Expert),
        Command::level(&cib::LEVEL),
        Command::level(&cibstatus::LEVEL),
        Command::level(&history::LEVEL),
        Command::level(&ra::LEVEL),
        Command::refused("assist", "define the objects with 'rsc_template' and 'colocation'"),
        Command::refused("template", "'crm ra info AGENT' shows the parameters that a resource needs"),
    ],
)
.on_leave(Shell::leave_configure);
