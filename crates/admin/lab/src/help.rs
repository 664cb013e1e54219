//! The help of `relevo lab` and of its subcommands.

/// The name, the operands, the description, and the arguments of an example.
const COMMANDS: &[[&str; 4]] = &[
    ["tour", "[OPTIONS]", "Show a failover, and check the pcs tutorial", "--stay"],
    ["up", "[OPTIONS]", "Boot the hosts host, dns, nodo1 … nodoN", "--nodes 3"],
    ["down", "", "Destroy the lab", ""],
    ["status", "", "List the hosts with their addresses and states", ""],
    ["settle", "[HOST…]", "Wait until the cluster has nothing left to do", "nodo1 nodo2"],
    ["shell", "HOST", "Open a shell on a host", "nodo1"],
    ["exec", "HOST -- COMMAND…", "Run a command on a host", "nodo1 -- relevo status"],
    ["cut", "HOST", "Disconnect a host's network cable", "nodo1"],
    ["heal", "HOST", "Reconnect a host's network cable", "nodo1"],
    ["kill", "HOST", "Power a host off", "nodo1"],
    ["boot", "HOST", "Power a host on", "nodo1"],
    ["freeze", "HOST", "Suspend all processes of a host", "nodo1"],
    ["thaw", "HOST", "Resume all processes of a host", "nodo1"],
    ["loss", "HOST PERCENT", "Drop a percentage of a host's packets (0: none)", "nodo1 30"],
    ["strip", "[STRIP SETTING…]", "Show the power strips of fence_lab, or break one", "strip-a jammed"],
    ["watch", "ADDRESS [OPTIONS]", "Ping from 'host', and report each outage", "172.31.0.100"],
    ["web", "[PORT]", "Forward 127.0.0.1:PORT (2224) to the web UI", "8443"],
    ["dns", "{on|off}", "Enable or disable the name server for 'host'", "on"],
];

const STACKS: &str = "
Options:
  --stack relevo|upstream     Whose programs to run (default: relevo)
  --corosync relevo|upstream  The same for Corosync alone";

const UP: &str = "
  --nodes N                   The number of cluster nodes
  --remotes N                 Add remote1 … remoteN, with pacemaker_remote
  --remoted PROGRAM           The program of that service
";

const TOUR: &str = "
  --keep                      Leave the tour's lab up after a failure
  --stay                      Leave it up in any case
  --verbose                   Print every command with its output
";

const WATCH: &str = "
Options:
  --seconds N      How long to ping
  --interval-ms N  The time between pings
  --json           Print JSON
";

const SETTLE: &str = "
It returns when exactly these hosts form a cluster, no transition or probe is
pending, all CIBs agree, and the health has been assessed. The default is all
nodes that run Pacemaker and are neither cut off nor frozen.

Options:
  --seconds N  Fail after this time (default: 60)
  --local      Ask only this machine, which need not be in a lab
";

const STRIP: &str = "
STRIP is strip-a or strip-b. A SETTING is works, jammed, silent, lies, late,
delay=MS, pause=MS or password=WORD.
";

const END: &str = "
For the options of a subcommand: relevo lab SUBCOMMAND --help

The lab's state is in $RELEVO_LAB_DIR. The default is /run/relevo-lab for root,
and otherwise $XDG_RUNTIME_DIR/relevo-lab.

Examples:
  relevo lab tour
";

/// The subcommands with their descriptions.
pub fn commands() -> impl Iterator<Item = (&'static str, &'static str)> {
    COMMANDS.iter().map(|[name, _, about, _]| (*name, *about))
}

/// The help of one subcommand, or else the list of all.
pub(crate) fn help(topic: &str) -> String {
    let Some([name, operands, about, example]) = COMMANDS.iter().find(|[name, ..]| *name == topic) else {
        let mut text = "relevo lab - Run a test cluster on this machine\n\nSubcommands:\n".to_string();
        for [name, operands, about, _] in COMMANDS {
            text += &format!("  {:25}{about}\n", format!("{name} {operands}"));
        }
        return text + END;
    };

    let details = match topic {
        "up" => [STACKS, UP].concat(),
        "tour" => [STACKS, TOUR].concat(),
        "watch" => WATCH.into(),
        "settle" => SETTLE.into(),
        "strip" => STRIP.into(),
        _ => String::new(),
    };
    let line = |arguments: &str| format!("  relevo lab {name} {arguments}").trim_end().to_string();
    format!(
        "relevo lab {name} - {about}\n\nUsage:\n{}\n{details}\nExamples:\n{}\n",
        line(operands),
        line(example)
    )
}
