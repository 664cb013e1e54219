//! The order of results on the two nodes of an abandoned live migration.
//!
//! If a migration is abandoned after `migrate_to`, the resource is stopped on both nodes. The scheduler orders results of
//! different nodes by their times, in whole seconds. Unless the stop on the target is later than the `migrate_to`, it takes
//! the migration for unfinished, and a later move would run only `migrate_from` while the resource is active on the source.

use base::Task;
use cib_model::status::{self, Record, ResourceHistory};
use xml::Document;

/// The earliest time, in seconds since 1970, that is later than every `migrate_to` of a resource to this node.
pub(crate) fn after_migration_to(cib: &Document, resource: &str, target: &str) -> Option<i64> {
    let records =
        status::nodes(cib).filter_map(|state| state.history(resource)).flat_map(ResourceHistory::records);
    let migrations = records
        .filter(|record| record.task() == Some(Task::MigrateTo) && record.migration_target() == Some(target));
    let latest_s = migrations.filter_map(Record::changed_s).max()?;
    Some(latest_s.saturating_add(1))
}
