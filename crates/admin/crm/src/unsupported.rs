//! The commands of crmsh that this shell lacks. Each is refused with an alternative.

use crate::Error;

/// Level (empty for the top level), command and alternative.
const COMMANDS: &[(&str, &str, &str)] = &[
    ("", "assist", "'pcs resource create' and 'pcs constraint colocation add' do that"),
    ("", "cibstatus", "'crm_simulate' tries what would happen: -u NODE, -d NODE, -i OPERATION"),
    ("", "history", "'relevo events' tells what happened, 'crm report' collects the logs"),
    ("", "options", "this shell has no preferences; 'crm --force' answers questions with yes"),
    ("", "script", "'pcs' sets up clusters and resources: see 'pcs resource --help'"),
    ("", "template", "'crm ra info AGENT' shows what a resource needs"),
    ("cib", "cibstatus", "'crm_simulate' tries what would happen: -u NODE, -d NODE, -i OPERATION"),
    ("cib", "import", "'CIB_file=FILE crm ...' works on a file; 'crm -c FILE ...' too"),
    ("cluster", "copy", "use scp; 'pcs cluster sync' copies corosync.conf"),
    ("cluster", "crash_test", "'relevo what-if' tells what would happen"),
    ("cluster", "diff", "'pcs cluster config' shows what this node has"),
    ("cluster", "geo_init", "'pcs booth setup' begins it"),
    ("cluster", "geo_init_arbitrator", "'pcs booth setup' begins it"),
    ("cluster", "geo_join", "'pcs booth pull' does that"),
    ("cluster", "health", "'crm status' and 'pcs status --full' tell how the cluster is"),
    ("cluster", "init", "'pcs cluster setup NAME NODE...' makes a cluster"),
    ("cluster", "join", "'pcs cluster node add NODE', on a node of the cluster, does that"),
    ("cluster", "remove", "'pcs cluster node remove NODE' does that"),
    ("cluster", "rename", "'pcs cluster rename NAME' does that"),
    ("cluster", "run", "use ssh"),
    ("configure", "acl_target", "'pcs acl user create' does that, or 'xml <acl_target .../>'"),
    ("configure", "alert", "'pcs alert create' does that, or 'xml <alert .../>'"),
    ("configure", "bundle", "'pcs resource bundle create' does that, or 'xml <bundle .../>'"),
    ("configure", "cibstatus", "'simulate' shows what the changes would do"),
    ("configure", "default-timeouts", "'pcs resource create' takes the time-outs that agents recommend"),
    ("configure", "filter", "'save FILE', change it, and 'load replace FILE'"),
    ("configure", "graph", "'crm_simulate -SL -D FILE' writes a graph"),
    ("configure", "role", "'pcs acl role create' does that, or 'xml <acl_role .../>'"),
    ("configure", "rsctest", "'crm_resource --force-check -r RESOURCE' runs an agent"),
    ("configure", "schema", "'cibadmin --upgrade --force' brings the configuration to the newest one"),
    ("configure", "set", "'crm resource param' and 'crm resource meta' set values"),
    ("configure", "template", "'crm ra info AGENT' shows what a resource needs"),
    ("configure", "upgrade", "'cibadmin --upgrade --force' does that"),
    ("configure", "user", "'pcs acl user create' does that, or 'xml <acl_target .../>'"),
    ("configure", "validate_all", "'crm_resource --validate -r RESOURCE' does that"),
    ("configure", "validate-all", "'crm_resource --validate -r RESOURCE' does that"),
    ("corosync", "add-node", "'pcs cluster node add NODE' does that"),
    ("corosync", "del-node", "'pcs cluster node remove NODE' does that"),
    ("corosync", "diff", "'pcs cluster sync' gives all nodes the same file"),
    (
        "corosync",
        "edit",
        "edit /etc/corosync/corosync.conf, then 'pcs cluster sync' and 'crm corosync reload'",
    ),
    ("corosync", "get", "'pcs cluster config' shows the values"),
    ("corosync", "log", "the log is /var/log/cluster/corosync.log, or in the journal"),
    ("corosync", "pull", "'pcs cluster sync', on the node with the right file, does that"),
    ("corosync", "push", "'pcs cluster sync' does that"),
    ("corosync", "set", "'pcs cluster config update' does that"),
];

/// The unsupported commands of a level.
pub(crate) fn words(level: Option<&str>) -> impl Iterator<Item = &'static str> {
    let level = level.unwrap_or_default().to_string();
    COMMANDS.iter().filter(move |(of, ..)| *of == level).map(|(_, word, _)| *word)
}

/// The error for an unsupported command.
pub(crate) fn check(level: Option<&str>, verb: &str) -> Option<Error> {
    let level = level.unwrap_or_default();
    let (.., alternative) = COMMANDS.iter().find(|(of, word, _)| *of == level && *word == verb)?;
    let place = if level.is_empty() { String::new() } else { format!("{level}.") };
    Some(Error::Unsupported { command: format!("{place}{verb}"), alternative })
}
