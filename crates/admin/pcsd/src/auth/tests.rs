//! Compares the table of privileges with everything that pcsd serves.

use privileges::{Entrance, Permission, Privilege, Requirement, Rule, TABLE};

use crate::api::local_calls;
use crate::pcs_web_ui::legacy;

/// The `/remote/` calls are the arms of `match name`, which cannot be enumerated at run time.
fn remote_calls() -> Vec<&'static str> {
    let sources = [include_str!("../node_calls/calls.rs"), include_str!("../node_calls/add_ons.rs")];
    let bodies = sources.into_iter().flat_map(|source| source.split("    Some(match name {\n").skip(1));
    let lines = bodies.flat_map(|body| body.lines().take_while(|line| *line != "    })"));
    let patterns = lines.filter_map(|line| Some(line.strip_prefix("        \"")?.split_once(" =>")?.0));
    let names = patterns.flat_map(|pattern| pattern.split(" | \"")).filter_map(|name| name.split('"').next());
    let constants = [
        crate::node::logs::CALL,
        crate::web_pages::handover::CALL,
        procedures::maintenance::inquiry::CALL,
        procedures::protect::survey::CALL,
        admin::host::network::CALL,
        pcsd_client::renewal::CALL,
        vip::survey::CALL,
        admin::qdevice::ENSURE_CALL,
        admin::qdevice::LIST_CALL,
    ];
    names.chain(constants).chain(legacy::names()).collect()
}

#[test]
fn the_table_lists_exactly_what_is_served() {
    let mut served: Vec<Entrance<'_>> =
        crate::server::all_routes(true).paths().map(Entrance::Route).collect();
    served.extend(remote_calls().into_iter().map(Entrance::Remote));
    served.extend(api::names().chain(local_calls::CALLS.map(|(name, _)| name)).map(Entrance::Api));
    let unlisted: Vec<_> = served.iter().filter(|entrance| entrance.privilege().is_none()).collect();
    assert!(unlisted.is_empty(), "add these to privileges/src/table.rs: {unlisted:?}");
    // For commands and files, the table itself is the list.
    let listed = TABLE.iter().flat_map(Rule::entrances);
    let stale: Vec<_> = listed
        .filter(|entrance| {
            !matches!(entrance, Entrance::Command(_) | Entrance::File(_)) && !served.contains(entrance)
        })
        .collect();
    assert!(stale.is_empty(), "nothing serves {stale:?}");
}

/// docs/security.md: `read` allows status, configuration and metrics.
#[test]
fn the_read_permission_has_no_privilege_that_changes_anything() {
    let is_open = |privilege: &Privilege| {
        matches!(
            privilege.requirement(),
            Requirement::Nothing | Requirement::Login | Requirement::Has(Permission::Read)
        )
    };
    let open: Vec<Privilege> = TABLE.iter().map(|rule| rule.privilege).filter(is_open).collect();
    use Privilege::{Anonymous, Connect, Forward, ReadMetrics, View};
    assert_eq!(open, [Anonymous, Connect, Forward, View, ReadMetrics]);
}
