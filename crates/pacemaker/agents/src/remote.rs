//! `ocf:pacemaker:remote`: only the metadata. The daemon implements the actions itself.

use base::{OcfExit, Task};

use crate::environment::{Described, metadata};
use crate::{Agent, Outcome};

pub(crate) const AGENT: Agent = Agent {
    name: "remote",
    providers: &["pacemaker"],
    metadata: describe,
    run: |action, _| match action {
        Task::ValidateAll => Outcome::of(OcfExit::OK),
        other => Outcome::because(
            OcfExit::UNIMPLEMENTED,
            format!("only the cluster can run '{other}' for a connection"),
        ),
    },
    foreign: |_| None,
    is_stopped: |_| false,
    is_instant: |_, _| false,
};

fn describe() -> String {
    let parameter = |name, kind, marks, default, short, long| Described {
        name,
        kind,
        required: false,
        marks,
        default,
        short,
        long,
    };
    const ADDRESS: &str = "unique-group=\"address\"";
    let parameters = [
        parameter(
            "server",
            "string",
            ADDRESS,
            "",
            "Address of the remote node",
            "IP address or host name of the remote node. The default is the id of the resource.",
        ),
        parameter(
            "port",
            "integer",
            ADDRESS,
            "3121",
            "TCP port",
            "TCP port on which pacemaker-remoted listens.",
        ),
        parameter(
            "reconnect_interval",
            "string",
            "reloadable=\"1\"",
            "0",
            "Time between attempts to reconnect",
            "If positive, the cluster tries to reconnect to a lost remote node at this interval, without limit.",
        ),
    ];
    let actions = [
        ("start", "60s", "", ""),
        ("stop", "60s", "", ""),
        ("monitor", "30s", "", ""),
        ("migrate_to", "60s", "", ""),
        ("migrate_from", "60s", "", ""),
        ("reload", "60s", "", ""),
        ("reload-agent", "60s", "", ""),
        ("meta-data", "5s", "", ""),
    ];
    let long = "The connection to a host that runs pacemaker-remoted. The id of the resource is the name of the remote node.";
    metadata(("remote", "1.1"), "Pacemaker Remote connection", long, &parameters, &actions)
}
