//! Keeps the scheduler from taking a live migration that has ended for an unfinished one.
//!
//! The source's `migrate_to` is the only record that the resource may be active on the target. Once the migration is complete,
//! the source removes it. Otherwise the scheduler would restart the resource when the target's `migrate_from` is erased, by a
//! cleanup, a refresh or a restart in maintenance mode.
//!
//! If a migration is abandoned after `migrate_to`, the resource is stopped on both nodes. The scheduler orders results of
//! different nodes by their times, in whole seconds. Unless the stop on the target is later than the `migrate_to`, it takes
//! the migration for unfinished, and a later move would run only `migrate_from` while the resource is active on the source.

use base::{OcfExit, OpStatus, Task};
use cib_model::status::{self, Activity, Record, ResourceHistory};
use executor::history::migrate_to_key;
use xml::Document;

use super::hosts::Hosts;
use crate::common::{Effects, Shared};

/// Call when the CIB has changed. This also covers a history that was restored, or adopted with a remote node.
pub(super) fn forget_completed_migrations(shared: &Shared, hosts: &mut Hosts, effects: &mut Effects) {
    forget_migrations_from(shared, hosts, effects, None);
    for node in hosts.remotes.connected() {
        forget_migrations_from(shared, hosts, effects, Some(&node));
    }
}

fn forget_migrations_from(shared: &Shared, hosts: &mut Hosts, effects: &mut Effects, remote: Option<&str>) {
    let history = match remote {
        Some(node) => &hosts.remotes.resources(node).history,
        None => &hosts.local.history,
    };
    let completed = history.migrations().filter(|source| is_complete(*source, &shared.cib));
    let resources: Vec<String> = completed.filter_map(ResourceHistory::id).map(str::to_string).collect();

    for resource in resources {
        let key = migrate_to_key(&resource);
        if shared.controller.is_led_by_foreign() {
            // A deletion would abort the transition of an upstream DC, and with it other migrations. The record leaves
            // the CIB at the next join, as that of an upstream node does.
            hosts.resources_of(remote).history.remove_entry(&resource, &key);
        } else {
            hosts.resources_of(remote).history.forget_entry(shared, effects, remote, &resource, &key);
        }
    }
}

/// Whether both nodes of a migration have later results that show where the resource is.
fn is_complete(source: ResourceHistory<'_>, cib: &Document) -> bool {
    let successes = || source.records().filter(|record| has_succeeded(*record));
    let Some(departure) = successes().find(|record| record.task() == Some(Task::MigrateTo)) else {
        return false;
    };

    // A later start overwrites the record of the stop.
    let was_stopped = successes().any(|record| {
        matches!(record.task(), Some(Task::Stop | Task::Start)) && record.call_id() > departure.call_id()
    });
    if !was_stopped {
        return false;
    }

    let node = departure.migration_target().and_then(|name| status::node_named(cib, name));
    let Some(target) = node.and_then(|node| node.history(source.id()?)) else { return false };
    let arrival = target.records().find(|record| {
        record.task() == Some(Task::MigrateFrom) && record.migration_source() == departure.migration_source()
    });
    match arrival {
        Some(arrival) => has_succeeded(arrival),
        // The target's history has been erased since.
        None => target.activity() == Some(Activity::Started),
    }
}

fn has_succeeded(record: Record<'_>) -> bool {
    record.status() == Some(OpStatus::Done) && record.exit() == Some(OcfExit::OK)
}

/// The earliest time, in seconds since 1970, that is later than every `migrate_to` of a resource to this node.
pub(super) fn after_migration_to(cib: &Document, resource: &str, target: &str) -> Option<i64> {
    let records =
        status::nodes(cib).filter_map(|state| state.history(resource)).flat_map(ResourceHistory::records);
    let migrations = records
        .filter(|record| record.task() == Some(Task::MigrateTo) && record.migration_target() == Some(target));
    let latest_s = migrations.filter_map(Record::changed_s).max()?;
    Some(latest_s.saturating_add(1))
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failure by panicking")]
mod tests {
    use super::*;

    /// Results are `OPERATION=EXIT`, the oldest first.
    fn history(results: &str) -> String {
        let mut text = "<lrm_resource id='vm'>".to_string();
        for (call, result) in (1..).zip(results.split_whitespace()) {
            let (task, exit) = result.split_once('=').unwrap();
            text += &format!(
                "<lrm_rsc_op id='vm_{task}_0' operation='{task}' interval='0' call-id='{call}' op-status='0' \
                 rc-code='{exit}' migrate_source='a' migrate_target='b'/>"
            );
        }
        text + "</lrm_resource>"
    }

    #[test]
    fn a_migration_is_complete_only_with_results_from_both_nodes() {
        for (source, target, expected) in [
            ("migrate_to=0 stop=0", "monitor=7 migrate_from=0", true),
            ("migrate_to=0 start=0", "migrate_from=0 stop=0", true),
            ("migrate_to=0 stop=0", "monitor=0", true),
            ("start=0 migrate_to=0", "migrate_from=0", false),
            ("stop=0 migrate_from=0 migrate_to=0", "migrate_from=0", false),
            ("migrate_to=0 stop=1", "migrate_from=0", false),
            ("migrate_to=1 stop=0", "start=0", false),
            ("migrate_to=0 stop=0", "migrate_from=1 start=0", false),
            ("migrate_to=0 stop=0", "monitor=7", false),
            ("migrate_to=0 stop=0", "", false),
        ] {
            let cib = format!(
                "<cib><status><node_state id='2' uname='b'><lrm><lrm_resources>{}</lrm_resources></lrm>\
                 </node_state></status></cib>",
                history(target)
            );
            let cib = Document::parse(&cib).unwrap();
            let own = Document::parse(&history(source)).unwrap();
            assert_eq!(
                is_complete(ResourceHistory::new(own.root_element()), &cib),
                expected,
                "{source}; {target}"
            );
        }
    }
}
