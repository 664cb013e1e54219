//! The options of `stonith_admin`.

use crate::options::{Opt, Tool, Value, opt};

const fn required(long: &'static str, short: char, value: &'static str, about: &'static str) -> Opt {
    opt(long, Some(short), Value::Required(value), about)
}

pub(super) const TOOL: Tool = Tool {
    name: "stonith_admin",
    about: "Fence nodes, and look after fence devices.",
    rest: "",
    groups: &[
        (
            "Devices, until the cluster is restarted (for good: pcs stonith create)",
            &[
                required(
                    "register",
                    'R',
                    "DEVICE",
                    "Make a device known; with --agent, --option, --env-option",
                ),
                required("deregister", 'D', "DEVICE", "Forget a device"),
                required(
                    "register-level",
                    'r',
                    "TARGET",
                    "Add a level for NAME, @PATTERN or ATTR=VALUE; with --index, --device",
                ),
                required("deregister-level", 'd', "TARGET", "Forget a level; with --index"),
            ],
        ),
        (
            "Questions",
            &[
                required("list", 'l', "HOST", "Devices that can fence this host"),
                opt("list-registered", Some('L'), Value::None, "All devices that the cluster knows"),
                opt("list-installed", Some('I'), Value::None, "All fence agents on this node"),
                required("list-targets", 's', "DEVICE", "What this device can fence"),
                opt("metadata", Some('M'), Value::None, "What an agent says of itself; with --agent"),
                required("query", 'Q', "DEVICE", "Whether this device works"),
                required(
                    "history",
                    'H',
                    "NODE",
                    "Last fencing of a node, or of '*'; all with --verbose; with --cleanup, --broadcast",
                ),
                required("last", 'h', "NODE", "When a node was last fenced; with --as-node-id"),
                opt(
                    "validate",
                    Some('K'),
                    Value::None,
                    "Whether an agent accepts options; with --agent, --option, --env-option",
                ),
            ],
        ),
        (
            "Fencing",
            &[
                required("fence", 'F', "HOST", "Switch a host off"),
                required("unfence", 'U', "HOST", "Switch a host on"),
                required("reboot", 'B', "HOST", "Reboot a host"),
                required("confirm", 'C', "HOST", "Tell the cluster that a host is off: you have looked"),
            ],
        ),
        (
            "Details",
            &[
                opt("cleanup", Some('c'), Value::None, "With --history: forget it"),
                opt("broadcast", Some('b'), Value::None, "With --history: ask all nodes first"),
                required("agent", 'a', "AGENT", "Fence agent, such as fence_ipmilan"),
                required("option", 'o', "NAME=VALUE", "Option of a device; may be given several times"),
                required("env-option", 'e', "NAME", "The same, with the value of OCF_RESKEY_NAME"),
                required("tag", 'T', "TAG", "Mark fencing with this tag in logs and history"),
                required("device", 'v', "DEVICE", "Device of a level; may be given several times"),
                required("index", 'i', "LEVEL", "Number of a level, 1 to 9"),
                required("timeout", 't', "SECONDS", "Time for the whole command (120)"),
                required(
                    "delay",
                    'y',
                    "SECONDS",
                    "Wait before fencing; -1: no delay, configured ones neither",
                ),
                opt("as-node-id", Some('n'), Value::None, "With --last: the node is given by its number"),
                opt(
                    "tolerance",
                    None,
                    Value::Required("SECONDS"),
                    "Do nothing if the same was done so short a time ago",
                ),
                opt("quiet", Some('q'), Value::None, "Say less"),
            ],
        ),
        (
            "Output",
            &[
                opt("output-as", None, Value::Required("text|xml|html"), "Format of the answer"),
                opt("html-title", None, Value::Required("TITLE"), "Title of the web page"),
                opt("html-stylesheet", None, Value::Required("URI"), "Its stylesheet"),
                opt("html-cgi", None, Value::None, "Begin with the header that a web server wants"),
            ],
        ),
    ],
};
