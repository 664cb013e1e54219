//! The order of results on the two nodes of an abandoned live migration.
//!
//! If a migration is abandoned after `migrate_to`, the resource is stopped on both nodes. The scheduler orders results of
//! different nodes by their times, in whole seconds. Unless the stop on the target is later than the `migrate_to`, it takes
//! the migration for unfinished, and a later move would run only `migrate_from` while the resource is active on the source.

use xml::{Document, Element};

/// The earliest time, in seconds since 1970, that is later than every `migrate_to` of a resource to this node.
pub(crate) fn after_migration_to(cib: &Document, resource: &str, target: &str) -> Option<i64> {
    let states = cib.root_element().child("status")?.children();
    let lists = states.filter_map(|state| state.path(&["lrm", "lrm_resources"]));
    let histories =
        lists.filter_map(|list| list.children().find(|history| history.attr("id") == Some(resource)));
    let entries = histories.flat_map(Element::children);
    let migrations = entries.filter(|entry| {
        entry.attr("operation") == Some("migrate_to") && entry.attr("migrate_target") == Some(target)
    });
    let latest_s = migrations.filter_map(|entry| entry.attr("last-rc-change")?.parse::<i64>().ok()).max()?;
    Some(latest_s.saturating_add(1))
}
