//! The lab's hosts, addresses and file locations.

use crate::error::{Context, Error, Result};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

/// The lab's domain.
pub const DOMAIN: &str = "example.com";
/// Length of the network's prefix.
pub const PREFIX: u8 = 16;
/// The virtual IP used by the tour; `www` in the DNS.
pub const VIRTUAL_IP: Ipv4Addr = Ipv4Addr::new(172, 31, 0, 100);
/// The interface of every host.
pub const INTERFACE: &str = "eth0";
/// Maximum number of nodes. They must fit between the first node's address and the virtual IP.
pub const MAX_NODES: u8 = 64;
/// Maximum number of remote hosts. Their addresses follow 172.31.0.150.
pub const MAX_REMOTES: u8 = 100;
/// pcsd is enabled on this many remote hosts. Upstream's needs too much memory to run on all of them.
pub const REMOTES_WITH_PCSD: u8 = 4;
const REMOTES_AFTER: u8 = 150;
/// Default number of nodes.
pub const DEFAULT_NODES: u8 = 2;
/// Environment variable that overrides the lab's default directory.
pub const DIRECTORY_VARIABLE: &str = "RELEVO_LAB_DIR";

/// The cluster software that the nodes run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Stack {
    #[default]
    Relevo,
    /// Debian's corosync, pacemaker, pcs, crmsh.
    Upstream,
    /// Debian's corosync, with Relevo for everything else.
    UpstreamCorosync,
}

impl Stack {
    fn name(self) -> &'static str {
        match self {
            Stack::Relevo => "relevo",
            Stack::Upstream => "reference",
            Stack::UpstreamCorosync => "reference-engine",
        }
    }

    fn from_name(name: &str) -> Option<Stack> {
        [Stack::Relevo, Stack::Upstream, Stack::UpstreamCorosync].into_iter().find(|s| s.name() == name)
    }
}

impl std::fmt::Display for Stack {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Stack::Relevo => "Relevo",
            Stack::Upstream => "upstream programs",
            Stack::UpstreamCorosync => "Relevo on upstream Corosync",
        })
    }
}

/// What kind of machine a host is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The user's workstation, where clients run.
    Person,
    NameServer,
    Node,
    /// A host that can run `pacemaker-remoted`.
    Remote,
}

/// One host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Host {
    /// Short name: host, dns, nodo1 …
    pub name: String,
    pub role: Role,
    /// Last octet of its address.
    pub number: u8,
}

impl Host {
    pub fn address(&self) -> Ipv4Addr {
        Ipv4Addr::new(172, 31, 0, self.number)
    }

    /// Whether it has the cluster software, and an outlet on the power strips.
    pub fn is_server(&self) -> bool {
        matches!(self.role, Role::Node | Role::Remote)
    }

    pub(crate) fn starts_pcsd(&self) -> bool {
        self.is_server() && self.number <= REMOTES_AFTER + REMOTES_WITH_PCSD
    }

    pub fn full_name(&self) -> String {
        format!("{}.{DOMAIN}", self.name)
    }

    /// Hardware address of its interface.
    pub fn mac(&self) -> [u8; 6] {
        [0x52, 0x54, 0x00, 0x1f, 0x00, self.number]
    }

    /// Name of the switch's port.
    pub fn port(&self) -> String {
        format!("p-{}", self.name)
    }
}

/// The lab's description.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    pub nodes: u8,
    pub remotes: u8,
    pub stack: Stack,
    /// The multi-call program that runs in the hosts.
    pub program: PathBuf,
    /// Replaces the `pacemaker-remoted` of the stack.
    pub remoted: Option<PathBuf>,
}

impl Plan {
    /// All hosts, starting with the workstation and the name server.
    pub fn hosts(&self) -> Vec<Host> {
        let host = |name: &str, role, number| Host { name: name.to_owned(), role, number };
        let mut hosts = vec![host("host", Role::Person, 1), host("dns", Role::NameServer, 10)];
        hosts.extend((1..=self.nodes).map(|n| host(&format!("nodo{n}"), Role::Node, 10 + n)));
        hosts
            .extend((1..=self.remotes).map(|n| host(&format!("remote{n}"), Role::Remote, REMOTES_AFTER + n)));
        hosts
    }

    /// Finds a host by short or full name.
    pub fn host(&self, name: &str) -> Result<Host> {
        let hosts = self.hosts();
        let short = name.strip_suffix(&format!(".{DOMAIN}")).unwrap_or(name);
        hosts.iter().find(|h| h.name == short).cloned().ok_or_else(|| Error::UnknownHost {
            name: name.to_owned(),
            known: hosts.iter().map(|h| h.name.as_str()).collect::<Vec<_>>().join(", "),
        })
    }

    pub(crate) fn encode(&self) -> String {
        let Plan { nodes, remotes, stack, program, remoted } = self;
        let remoted =
            remoted.as_ref().map(|path| format!("remoted={}\n", path.display())).unwrap_or_default();
        format!(
            "nodes={nodes}\nremotes={remotes}\nstack={}\nprogram={}\n{remoted}",
            stack.name(),
            program.display()
        )
    }

    pub(crate) fn decode(text: &str) -> Option<Plan> {
        let value = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('='));
        Some(Plan {
            nodes: value("nodes")?.parse().ok().filter(|n| (1..=MAX_NODES).contains(n))?,
            stack: Stack::from_name(value("stack")?)?,
            program: PathBuf::from(value("program")?),
            remotes: value("remotes").unwrap_or("0").parse().ok().filter(|n| *n <= MAX_REMOTES)?,
            remoted: value("remoted").map(PathBuf::from),
        })
    }
}

/// Files of a lab.
#[derive(Clone, Debug)]
pub struct Layout {
    pub dir: PathBuf,
}

impl Layout {
    /// The default location: `$RELEVO_LAB_DIR`, or the user's runtime directory.
    pub fn usual() -> Layout {
        let named = std::env::var_os(DIRECTORY_VARIABLE).map(PathBuf::from);
        let dir = named.unwrap_or_else(|| {
            let uid = sys::namespace::effective_uid();
            match std::env::var_os("XDG_RUNTIME_DIR") {
                _ if uid == 0 => PathBuf::from("/run/relevo-lab"),
                Some(runtime) => Path::new(&runtime).join("relevo-lab"),
                None => PathBuf::from(format!("/tmp/relevo-lab-{uid}")),
            }
        });
        Layout { dir }
    }

    pub(crate) fn plan_file(&self) -> PathBuf {
        self.dir.join("plan")
    }

    /// The keeper's control socket.
    pub(crate) fn control(&self) -> PathBuf {
        self.dir.join("control")
    }

    pub(crate) fn keeper_log(&self) -> PathBuf {
        self.dir.join("log")
    }

    pub(crate) fn host_dir(&self, host: &Host) -> PathBuf {
        self.dir.join("hosts").join(&host.name)
    }

    /// The description of the lab running in this directory.
    pub fn plan(&self) -> Result<Plan> {
        let text = match std::fs::read_to_string(self.plan_file()) {
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Err(Error::NotUp),
            other => other.context(|| format!("cannot read {}", self.plan_file().display()))?,
        };
        let broken = || Error::Failed(format!("{} is corrupt", self.plan_file().display()));
        Plan::decode(&text).ok_or_else(broken)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const STACKS: [Stack; 3] = [Stack::Relevo, Stack::Upstream, Stack::UpstreamCorosync];

    #[test]
    fn plan_round_trip_and_names() {
        let plan = Plan {
            nodes: 5,
            remotes: 1,
            stack: Stack::UpstreamCorosync,
            program: "/x/relevo".into(),
            remoted: Some("/x/other".into()),
        };
        assert_eq!(Plan::decode(&plan.encode()), Some(plan.clone()));
        assert_eq!(Plan::decode("nodes=0\nstack=relevo\nprogram=x\n"), None);
        let node = plan.host("nodo5.example.com").unwrap();
        assert_eq!(
            (node.address().to_string(), node.full_name()),
            ("172.31.0.15".into(), "nodo5.example.com".into())
        );
        let message = plan.host("nodo6").unwrap_err().to_string();
        assert_eq!(
            message,
            "unknown host nodo6; the hosts are: host, dns, nodo1, nodo2, nodo3, nodo4, nodo5, remote1"
        );
        assert_eq!(plan.host("remote1").unwrap().address().to_string(), "172.31.0.151");
    }

    proptest! {
        #[test]
        fn plans_are_read_as_they_were_written(nodes in 1..=MAX_NODES, remotes in 0..=MAX_REMOTES, stack in 0..STACKS.len(), program in "\\PC{0,30}") {
            let plan = Plan { nodes, remotes, stack: STACKS[stack], program: program.into(), remoted: None };
            prop_assert_eq!(Plan::decode(&plan.encode()), Some(plan));
        }

        /// Any plan that parses survives a round trip, and its hosts have distinct addresses.
        #[test]
        fn any_plan(
            text in "\\PC{0,60}",
            nodes in "-?[0-9]{0,4}",
            stack in "relevo|reference|reference-engine|[a-z-]{0,9}",
            order in Just([0usize, 1, 2]).prop_shuffle(),
        ) {
            let lines = [format!("nodes={nodes}\n"), format!("stack={stack}\n"), format!("program={text}\n")];
            for text in [text, order.map(|line| lines[line].clone()).concat()] {
                let Some(plan) = Plan::decode(&text) else { continue };
                prop_assert_eq!(Plan::decode(&plan.encode()), Some(plan.clone()));
                let addresses: std::collections::BTreeSet<_> = plan.hosts().iter().map(Host::address).collect();
                prop_assert_eq!(addresses.len(), usize::from(plan.nodes) + 2);
            }
        }
    }
}
