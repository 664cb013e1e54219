//! The packages that provide missing agents, and the command that installs them on this system.

use std::path::Path;

use super::AgentName;

/// Provider, prefix of the agent's type, and package. Package names differ between distributions.
const PACKAGES: &[(&str, &str, &str)] = &[
    ("ceph", "", "ceph-resource-agents"),
    ("heartbeat", "pgsqlms", "resource-agents-paf"),
    ("heartbeat", "SAPHana", "resource-agents-sap-hana (SUSE: SAPHanaSR)"),
    ("heartbeat", "", "resource-agents"),
    ("linbit", "", "drbd-utils (Red Hat: drbd-pacemaker)"),
    ("pacemaker", "", "pacemaker-resource-agents (Red Hat: pacemaker)"),
    ("rabbitmq", "", "rabbitmq-server"),
    ("suse", "SAPHana", "SAPHanaSR"),
];

/// Package managers. The first one that is installed is used.
const MANAGERS: &[(&str, &str)] =
    &[("/usr/bin/apt", "apt"), ("/usr/bin/dnf", "dnf"), ("/usr/bin/zypper", "zypper")];

/// The package that probably provides an agent.
pub(super) fn of(agent: &AgentName) -> &'static str {
    let provider = agent.provider.as_deref().unwrap_or_default();
    let found = PACKAGES.iter().find(|(of, start, _)| *of == provider && agent.kind.starts_with(start));
    found.map_or("resource-agents", |(.., package)| package)
}

pub fn install(package: &str) -> String {
    let manager = MANAGERS.iter().find(|(path, _)| Path::new(path).exists());
    format!("{} install {package}", manager.map_or("apt", |(_, name)| name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packages_by_agent() {
        let package = |provider: &str, kind: &str| {
            of(&AgentName { class: "ocf".into(), provider: Some(provider.into()), kind: kind.into() })
        };
        assert_eq!(package("heartbeat", "pgsqlms"), "resource-agents-paf");
        assert_eq!(package("heartbeat", "IPaddr2"), "resource-agents");
        assert!(package("linbit", "drbd").starts_with("drbd-utils"));
        assert_eq!(package("nobody", "x"), "resource-agents");
    }
}
