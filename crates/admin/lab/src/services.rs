//! A node's services: how to start, stop and query them.

use crate::layout::{Plan, Role, Stack};
use std::net::{SocketAddr, TcpStream};
use std::process::Command;
use std::time::Duration;
use sys::socket::{UnixAddress, unix_connect};

/// Port of pcsd.
pub const PCSD_PORT: u16 = 2224;
/// The service that runs `relevo run`.
pub(crate) const FROM_FILE: &str = "relevo";
/// Connection timeout when checking whether a service is ready.
const PROBE_TIMEOUT: Duration = Duration::from_millis(200);

/// How to tell that a service is ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ready {
    /// As soon as it runs.
    Started,
    /// When this abstract socket accepts connections.
    Socket(&'static str),
    /// When this port accepts connections.
    Port(u16),
}

impl Ready {
    pub(crate) fn is_reached(self) -> bool {
        match self {
            Ready::Started => true,
            Ready::Socket(name) => unix_connect(UnixAddress::Abstract(name)).is_ok(),
            Ready::Port(port) => {
                TcpStream::connect_timeout(&SocketAddr::from(([127, 0, 0, 1], port)), PROBE_TIMEOUT).is_ok()
            }
        }
    }
}

/// One program of a service.
#[derive(Clone, Debug)]
pub(crate) struct Program {
    pub(crate) words: &'static [&'static str],
    pub(crate) directory: Option<&'static str>,
    pub(crate) environment: &'static [(&'static str, &'static str)],
    /// File that must appear before the next program is started.
    pub(crate) makes: Option<&'static str>,
}

/// The definition of a service.
#[derive(Clone, Debug)]
pub(crate) struct Service {
    pub(crate) name: &'static str,
    pub(crate) description: &'static str,
    /// Started in order; the last one is the main program.
    pub(crate) programs: Vec<Program>,
    /// Services that must run first; they are stopped after this one.
    pub(crate) requires: &'static [&'static str],
    pub(crate) ready: Ready,
    /// If set, the service is restarted after this delay when its main program fails.
    pub(crate) restart_after: Option<Duration>,
    /// Timeout for a graceful stop, after which the service is killed.
    pub(crate) stop_timeout: Duration,
}

pub(crate) const fn program(words: &'static [&'static str]) -> Program {
    Program { words, directory: None, environment: &[], makes: None }
}

/// Services of a node.
pub(crate) fn services(stack: Stack, role: Role) -> Vec<Service> {
    let upstream = stack == Stack::Upstream;
    let upstream_corosync = upstream || stack == Stack::UpstreamCorosync;
    let pcsd_environment: &[(&str, &str)] = &[
        ("PCSD_DEBUG", "false"),
        ("PCSD_DISABLE_GUI", "false"),
        ("PCSD_SESSION_LIFETIME", "3600"),
        ("RACK_ENV", "production"),
    ];
    let mut all = vec![
        Service {
            name: "corosync",
            description: "Corosync Cluster Engine",
            programs: vec![program(if upstream_corosync {
                &["/usr/sbin/corosync", "-f"]
            } else {
                &["corosync", "-f"]
            })],
            requires: &[],
            ready: Ready::Socket("cmap"),
            restart_after: None,
            stop_timeout: Duration::from_secs(90),
        },
        Service {
            name: "pacemaker",
            description: "Pacemaker High Availability Cluster Manager",
            programs: vec![program(if upstream {
                &["/usr/sbin/pacemakerd", "-f"]
            } else {
                &["pacemakerd", "-f"]
            })],
            requires: &["corosync"],
            ready: Ready::Started,
            restart_after: Some(Duration::from_millis(if upstream { 1000 } else { 100 })),
            stop_timeout: Duration::from_secs(30 * 60),
        },
        Service {
            name: "pcsd",
            description: "PCS GUI and remote configuration interface",
            programs: if upstream {
                vec![
                    Program {
                        words: &["/usr/share/pcsd/pcsd"],
                        directory: Some("/usr/share/pcsd"),
                        environment: pcsd_environment,
                        makes: Some("/run/pcsd-ruby.socket"),
                    },
                    Program {
                        words: &["/usr/sbin/pcsd"],
                        directory: None,
                        environment: pcsd_environment,
                        makes: None,
                    },
                ]
            } else {
                vec![program(&["pcsd"])]
            },
            requires: &[],
            ready: Ready::Port(PCSD_PORT),
            restart_after: None,
            stop_timeout: Duration::from_secs(10),
        },
    ];
    if !upstream_corosync {
        all.push(Service {
            name: FROM_FILE,
            description: "Relevo node from /etc/relevo/relevo.toml",
            programs: vec![program(&["relevo", "run"])],
            requires: &[],
            ready: Ready::Started,
            restart_after: None,
            stop_timeout: Duration::from_secs(30 * 60),
        });
    }
    if role == Role::Remote {
        all.push(Service {
            name: "pacemaker_remote",
            description: "Pacemaker Remote executor daemon",
            programs: vec![program(&["pacemaker-remoted"])],
            requires: &[],
            ready: Ready::Started,
            restart_after: Some(Duration::from_millis(100)),
            stop_timeout: Duration::from_secs(30 * 60),
        });
    }
    all.push(Service {
        name: "nginx",
        description: "Web server",
        programs: vec![program(&["/usr/sbin/nginx", "-g", "daemon off;"])],
        requires: &[],
        ready: Ready::Started,
        restart_after: None,
        stop_timeout: Duration::from_secs(10),
    });
    all.push(Service {
        name: "hello",
        description: "Built-in web server",
        programs: vec![program(&["relevo", "lab", "__hello"])],
        requires: &[],
        ready: Ready::Port(crate::hello::PORT),
        restart_after: None,
        stop_timeout: Duration::from_secs(10),
    });
    all.extend(add_ons());
    all
}

/// Auxiliary services, which use Debian's programs and need not be installed. The real `sbd` would reset the whole machine,
/// so only an `sbd` placed inside the host is run; see [`crate::boot`].
fn add_ons() -> impl Iterator<Item = Service> {
    const ALL: [(&str, &str, &[&str], &[&str]); 4] = [
        (
            "corosync-qdevice",
            "Corosync Qdevice daemon",
            &["/bin/sh", "-c", "mkdir -p /run/corosync-qdevice && exec /usr/sbin/corosync-qdevice -f"],
            &["corosync"],
        ),
        (
            "corosync-qnetd",
            "Corosync Qdevice Network daemon",
            &["/bin/sh", "-c", "mkdir -p /run/corosync-qnetd && exec /usr/bin/corosync-qnetd -f"],
            &[],
        ),
        (
            "booth@booth",
            "Booth - Ticket Manager for Pacemaker Clusters",
            &["/usr/sbin/boothd", "daemon", "-S", "-c", "booth"],
            &[],
        ),
        ("sbd", "Shared-storage based fencing daemon", &["/run/relevo/bin/sbd", "watch"], &[]),
    ];
    ALL.into_iter().map(|(name, description, words, requires)| Service {
        name,
        description,
        programs: vec![program(words)],
        requires,
        ready: Ready::Started,
        restart_after: Some(Duration::from_millis(100)),
        stop_timeout: Duration::from_secs(10),
    })
}

/// The command names under which the Relevo program is available in a node.
pub(crate) fn commands(plan: &Plan) -> Vec<String> {
    if plan.stack == Stack::Upstream {
        return Vec::new();
    }
    let Ok(output) = Command::new(&plan.program).arg("--names").output() else { return Vec::new() };
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let wanted = |name: &&str| {
        let plain = !name.is_empty() && !name.contains('/') && !name.starts_with('.');
        plain && !(plan.stack == Stack::UpstreamCorosync && name.starts_with("corosync"))
    };
    text.split_whitespace().filter(wanted).map(str::to_owned).collect()
}
