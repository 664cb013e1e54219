//! The options of `stonith_admin`.

use crate::options::{Opt, Tool, Value, opt};

const fn required(long: &'static str, short: char, value: &'static str, about: &'static str) -> Opt {
    opt(long, Some(short), Value::Required(value), about)
}

pub(super) const TOOL: Tool = Tool {
    name: "stonith_admin",
    about: "Fence nodes and manage fence devices.",
    rest: "",
    groups: &[
        (
            "Device commands (changes last until the cluster restarts; use pcs stonith create for \
             permanent devices)",
            &[
                required(
                    "register",
                    'R',
                    "DEVICE",
                    "Register a device; with --agent, --option, --env-option",
                ),
                required("deregister", 'D', "DEVICE", "Unregister a device"),
                required(
                    "register-level",
                    'r',
                    "TARGET",
                    "Register a fencing level for NAME, @PATTERN or ATTR=VALUE; with --index, --device",
                ),
                required("deregister-level", 'd', "TARGET", "Unregister a fencing level; with --index"),
            ],
        ),
        (
            "Queries",
            &[
                required("list", 'l', "HOST", "List the devices that can fence this node"),
                opt("list-registered", Some('L'), Value::None, "List all registered devices"),
                opt("list-installed", Some('I'), Value::None, "List the installed fence agents"),
                required("list-targets", 's', "DEVICE", "List the targets that this device can fence"),
                opt("metadata", Some('M'), Value::None, "Show an agent's metadata; with --agent"),
                required("query", 'Q', "DEVICE", "Check the status of this device"),
                required(
                    "history",
                    'H',
                    "NODE",
                    "Show the last fencing of a node, or of '*'; all events with --verbose; with \
                     --cleanup, --broadcast",
                ),
                required("last", 'h', "NODE", "Show when a node was last fenced; with --as-node-id"),
                opt(
                    "validate",
                    Some('K'),
                    Value::None,
                    "Validate a device configuration; with --agent, --option, --env-option",
                ),
            ],
        ),
        (
            "Fencing",
            &[
                required("fence", 'F', "HOST", "Fence a node (power off)"),
                required("unfence", 'U', "HOST", "Unfence a node (power on)"),
                required("reboot", 'B', "HOST", "Fence a node (reboot)"),
                required("confirm", 'C', "HOST", "Confirm that a node is safely down; verify this first"),
            ],
        ),
        (
            "Details",
            &[
                opt("cleanup", Some('c'), Value::None, "With --history: clear the history"),
                opt(
                    "broadcast",
                    Some('b'),
                    Value::None,
                    "With --history: gather the history from all nodes first",
                ),
                required("agent", 'a', "AGENT", "Fence agent, such as fence_ipmilan"),
                required("option", 'o', "NAME=VALUE", "Device parameter as NAME=VALUE; may be repeated"),
                required(
                    "env-option",
                    'e',
                    "NAME",
                    "Device parameter with the value of OCF_RESKEY_NAME; may be repeated",
                ),
                required("tag", 'T', "TAG", "Identify fencing operations with this tag in logs and history"),
                required("device", 'v', "DEVICE", "Device of a fencing level; may be repeated"),
                required("index", 'i', "LEVEL", "Fencing level, 1 to 9"),
                required("timeout", 't', "SECONDS", "Timeout in seconds (default: 120)"),
                required("delay", 'y', "SECONDS", "Delay before fencing; -1 also disables configured delays"),
                opt("as-node-id", Some('n'), Value::None, "With --last: interpret the argument as a node ID"),
                opt(
                    "tolerance",
                    None,
                    Value::Required("SECONDS"),
                    "Do nothing if the same action succeeded within this time",
                ),
                opt("quiet", Some('q'), Value::None, "Print less output"),
            ],
        ),
        (
            "Output",
            &[
                opt("output-as", None, Value::Required("text|xml|html"), "Output format"),
                opt("html-title", None, Value::Required("TITLE"), "Title of the HTML page"),
                opt("html-stylesheet", None, Value::Required("URI"), "Stylesheet of the HTML page"),
                opt("html-cgi", None, Value::None, "Add CGI headers to HTML output"),
            ],
        ),
    ],
};
