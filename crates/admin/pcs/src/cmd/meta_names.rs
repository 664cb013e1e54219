//! Meta attributes that the cluster heeds; others are stored, and the user is told that nothing comes of them.

use admin::report::quoted_list;

/// Of primitives and of fence devices. (ocf:pacemaker meta attributes as crm_resource lists them.)
const KNOWN: &[&str] = &[
    "allow-migrate",
    "allow-unhealthy-nodes",
    "container-attribute-target",
    "critical",
    "failure-timeout",
    "is-managed",
    "maintenance",
    "migration-threshold",
    "multiple-active",
    "priority",
    "remote-addr",
    "remote-allow-migrate",
    "remote-connect-timeout",
    "remote-node",
    "remote-port",
    "requires",
    "resource-stickiness",
    "target-role",
];
/// Heeded for fence devices only.
const OF_DEVICES: &str = "provides";

/// What to say about attributes without an effect. `kind` begins the message: "Resource", "Stonith", "Resource /
/// stonith".
pub(crate) fn unknown<'a>(kind: &str, pairs: impl Iterator<Item = (&'a str, &'a str)>) -> Option<String> {
    let mut known = KNOWN.to_vec();
    if kind != "Resource" {
        known.push(OF_DEVICES);
    }
    let unknown: Vec<&str> = pairs
        .filter(|(name, value)| !value.is_empty() && !known.contains(name))
        .map(|(name, _)| name)
        .collect();
    let (plural, has) = if unknown.len() == 1 { ("", "has") } else { ("s", "have") };
    (!unknown.is_empty()).then(|| {
        format!(
            "{kind} meta attribute{plural} {} {has} no effect on cluster resource handling, meta attributes with \
             effect: {}",
            quoted_list(unknown),
            quoted_list(known)
        )
    })
}
