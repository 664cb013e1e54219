//! What a change of the CIB means for a running transition.

use std::collections::HashSet;

use base::{OpStatus, Task};
use cib_model::nvset::{NvPair, pairs_below};
use cib_model::status::Record;
use xml::{Document, Element};

use crate::shutdown_locks::{LIFTED, LOCK};
use crate::transition::Graph;

/// `crm-debug-origin` of a result in the history that a node reports to its DC. Upstream uses the same value, and its DC
/// does not count such a failure again either.
pub const REPEATED_ORIGIN: &str = "build_active_RAs";

/// `action:transition:target_rc:uuid`.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct TransitionKey {
    pub action: i32,
    pub transition: i32,
    pub target_rc: i32,
    pub uuid: String,
}

impl TransitionKey {
    pub fn parse(text: &str) -> Option<TransitionKey> {
        let mut parts = text.splitn(4, ':');
        Some(TransitionKey {
            action: parts.next()?.parse().ok()?,
            transition: parts.next()?.parse().ok()?,
            target_rc: parts.next()?.parse().ok()?,
            uuid: parts.next().filter(|uuid| !uuid.is_empty())?.to_string(),
        })
    }
}

/// A result in the history that is new or changed.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct OperationResult {
    pub resource: String,
    pub operation: Task,
    pub interval_ms: u64,
    pub node: String,
    pub key: Option<TransitionKey>,
    pub status: OpStatus,
    pub rc: i32,
    /// The result was reported before, and arrives again with a node's history or another copy of the CIB.
    pub is_repeated: bool,
}

impl OperationResult {
    /// Reads an `<lrm_rsc_op>`.
    pub fn read(op: Element<'_>, resource: &str, node: &str) -> Option<OperationResult> {
        let record = Record::new(op);
        Some(OperationResult {
            resource: resource.to_string(),
            operation: record.task()?,
            interval_ms: record.interval_ms().into(),
            node: node.to_string(),
            key: op.attr("transition-key").and_then(TransitionKey::parse),
            status: record.status()?,
            rc: record.exit()?.0,
            is_repeated: op.attr("crm-debug-origin") == Some(REPEATED_ORIGIN),
        })
    }
}

/// A part of a node's resource history that is deleted.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Removal {
    /// One entry, such as that of a cancelled monitor.
    Entry { node_id: String, key: String },
    /// All entries of a resource.
    Resource { node_id: String, resource: String },
}

impl Removal {
    /// What a `cancel` or `delete` action of a graph removes.
    pub fn by(action: Element<'_>) -> Option<Removal> {
        let node_id = action.attr("on_node_uuid")?.to_string();
        Some(match action.attr("operation")? {
            "cancel" => Removal::Entry { node_id, key: action.attr("operation_key")?.to_string() },
            _ => Removal::Resource { node_id, resource: action.child("primitive")?.attr("id")?.to_string() },
        })
    }

    /// What a patch removes by deleting this path.
    fn at(path: &str) -> Option<Removal> {
        let node_id = quoted_after(path, "node_state[@id='")?.to_string();
        Some(match quoted_after(path, "lrm_rsc_op[@id='") {
            Some(key) => Removal::Entry { node_id, key: key.to_string() },
            None => {
                Removal::Resource { node_id, resource: quoted_after(path, "lrm_resource[@id='")?.to_string() }
            }
        })
    }
}

/// The parts of a patch that affect scheduling.
#[derive(Debug, Default)]
pub(crate) struct Digest {
    pub results: Vec<OperationResult>,
    pub removals: Vec<Removal>,
    /// Why the current transition must be aborted, if it must.
    pub reason: Option<String>,
    /// Transient attributes that were written: (node id, attribute name).
    pub attributes: Vec<(String, String)>,
    /// The results, for detecting duplicates.
    known: HashSet<OperationResult>,
}

/// Reads a patch. `cib` is the state after it. Changes caused by the running `graphs` are expected.
pub(crate) fn digest(patch: Element<'_>, cib: &Document, graphs: &[Graph]) -> Digest {
    let mut found = Digest::default();
    for change in patch.children_named("change") {
        let path = change.attr("path").unwrap_or("");
        let operation = change.attr("operation").unwrap_or("");
        if path == "/cib" && operation == "modify" {
            root_change(change, &mut found);
        } else if path.starts_with("/cib/configuration") {
            found.reason.get_or_insert_with(|| format!("Configuration change ({operation} {path})"));
        } else if path.starts_with("/cib/status/tickets") {
            found.reason.get_or_insert_with(|| "Ticket attribute change".into());
        } else if operation == "delete" && is_migrate_to(path) {
            // The source removes this entry when the scheduler no longer needs it. An abort would disturb other migrations.
        } else if path.starts_with("/cib/status") {
            let removal = (operation == "delete").then(|| Removal::at(path)).flatten();
            // A cancelled monitor changes nothing for the scheduler. A deleted resource has to be probed again.
            let entry = removal.as_ref().filter(|removal| matches!(removal, Removal::Entry { .. }));
            let cancels = |graph: &Graph| entry.is_some_and(|entry| graph.remover(entry).is_some());
            let is_meant = |id: &str| graphs.iter().any(|graph| graph.downs(id) || cancels(graph));
            let is_expected =
                found.reason.is_none() && quoted_after(path, "node_state[@id='").is_some_and(is_meant);
            found.removals.extend(removal);
            status_change(change, path, operation, cib, &mut found);
            if is_expected {
                found.reason = None;
            }
        } else if operation == "create" {
            found.reason.get_or_insert_with(|| "CIB section replaced".into());
        }
    }
    found
}

fn is_migrate_to(path: &str) -> bool {
    let ids = quoted_after(path, "lrm_resource[@id='").zip(quoted_after(path, "lrm_rsc_op[@id='"));
    ids.is_some_and(|(resource, entry)| entry == executor::history::migrate_to_key(resource))
}

/// Of the root's attributes only quorum matters; counters and origins change all the time.
fn root_change(change: Element<'_>, found: &mut Digest) {
    let names = change.child("change-list").into_iter().flat_map(|list| list.children());
    if names.into_iter().any(|attr| attr.attr("name") == Some("have-quorum")) {
        found.reason.get_or_insert_with(|| "Quorum changed".into());
    }
}

fn status_change(change: Element<'_>, path: &str, operation: &str, cib: &Document, found: &mut Digest) {
    let node_id = quoted_after(path, "node_state[@id='");
    if path.contains("/transient_attributes") {
        attribute_change(change, path, node_id.unwrap_or(""), found);
        found.reason.get_or_insert_with(|| attribute_reason(change, path, operation));
        return;
    }
    match operation {
        "delete" if path.contains("/lrm_rsc_op") || path.contains("/lrm") => {
            found.reason.get_or_insert_with(|| "Resource history removal".into());
        }
        "delete" => {
            found.reason.get_or_insert_with(|| "Node state removal".into());
        }
        "create" => {
            for content in change.children() {
                created(content, path, node_id, cib, found);
            }
        }
        "modify" => {
            let result = change.child("change-result").and_then(|result| result.children().next());
            if let Some(op) = result.filter(|element| element.name() == "lrm_rsc_op") {
                note_result(result_of(op, path, node_id, cib), found);
            } else if result.and_then(|resource| resource.attr(LOCK)) == Some(LIFTED) {
                found.reason.get_or_insert_with(|| "Shutdown lock cleared".into());
            }
        }
        _ => {}
    }
}

/// A failed operation may be recorded twice, as the last operation and as the last failure; it counts as one result.
fn note_result(result: Option<OperationResult>, found: &mut Digest) {
    found.results.extend(result.filter(|result| found.known.insert(result.clone())));
}

fn created(content: Element<'_>, path: &str, node_id: Option<&str>, cib: &Document, found: &mut Digest) {
    for element in content.descendants() {
        match element.name() {
            "lrm_rsc_op" => {
                // If the entry itself is the new element, the path of the change identifies its owner.
                let place = element.parent().filter(|parent| parent.name() == "lrm_resource");
                let place = place.and_then(|parent| parent.attr("id"));
                let place = place.map_or(path.to_string(), |id| format!("/lrm_resource[@id='{id}']"));
                let node = node_id.or_else(|| content.attr("id").filter(|_| content.name() == "node_state"));
                note_result(result_of(element, &place, node, cib), found);
            }
            // The first ticket comes together with its section.
            "ticket_state" => {
                found.reason.get_or_insert_with(|| "Ticket attribute change".into());
            }
            NvPair::ELEMENT => {
                let name = element.attr("name").unwrap_or("").to_string();
                found.attributes.push((node_id.or(content.attr("id")).unwrap_or("").to_string(), name));
                found.reason.get_or_insert_with(|| attribute_reason(element, path, "create"));
            }
            _ => {}
        }
    }
}

/// Names the attribute that aborts a transition, as in `status-2-pingd doing create pingd=1000`.
fn attribute_reason(change: Element<'_>, path: &str, operation: &str) -> String {
    let what = match pairs_below(change).next() {
        Some(pair) => {
            let [id, name, value] = [pair.id(), pair.name(), pair.value()].map(Option::unwrap_or_default);
            format!("{id} doing {operation} {name}={value}")
        }
        None => format!("{} doing {operation}", quoted_after(path, "nvpair[@id='").unwrap_or(path)),
    };
    format!("Transient attribute change ({what})")
}

fn attribute_change(change: Element<'_>, path: &str, node_id: &str, found: &mut Digest) {
    for pair in pairs_below(change) {
        found.attributes.push((node_id.to_string(), pair.name().unwrap_or("").to_string()));
    }
    if let Some(id) = quoted_after(path, "nvpair[@id='") {
        let prefix = format!("status-{node_id}-");
        found.attributes.push((node_id.to_string(), id.strip_prefix(&prefix).unwrap_or(id).to_string()));
    }
}

fn result_of(op: Element<'_>, path: &str, node_id: Option<&str>, cib: &Document) -> Option<OperationResult> {
    let id = op.attr("id").unwrap_or("");
    let by_id = || {
        let states = cib.root_element().child("status")?.children_named("node_state");
        states.into_iter().find(|state| state.attr("id") == node_id).and_then(|state| state.attr("uname"))
    };
    let resource =
        quoted_after(path, "lrm_resource[@id='").map(str::to_string).or_else(|| resource_of(op, id))?;
    // The id of a remote node is its name. Upstream's `on_node` names the host of the connection instead.
    let remote = node_id.filter(|id| id.parse::<base::NodeId>().is_err());
    OperationResult::read(op, &resource, remote.or(op.attr("on_node")).or_else(by_id)?)
}

fn resource_of(op: Element<'_>, id: &str) -> Option<String> {
    let operation = op.attr("operation_key").unwrap_or(id);
    operation.rsplitn(3, '_').nth(2).map(str::to_string)
}

fn quoted_after<'a>(path: &'a str, start: &str) -> Option<&'a str> {
    let rest = &path[path.find(start)? + start.len()..];
    rest.split('\'').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib><configuration/><status><node_state id='1' uname='n1'/></status></cib>";

    fn read(changes: &str) -> Digest {
        let patch = Document::parse(&format!("<diff format='2'>{changes}</diff>")).unwrap();
        digest(patch.root_element(), &Document::parse(CIB).unwrap(), &[])
    }

    #[test]
    fn results_are_found_in_created_and_modified_entries() {
        let created = read(
            "<change operation='create' path=\"/cib/status/node_state[@id='1']\" position='1'><lrm id='1'>\
             <lrm_resources><lrm_resource id='a_b'><lrm_rsc_op id='a_b_last_0' operation='start' interval='0' \
             transition-key='3:14:0:u' op-status='0' rc-code='0'/></lrm_resource></lrm_resources></lrm></change>",
        );
        assert!(created.reason.is_none());
        let result = &created.results[0];
        assert_eq!((result.resource.as_str(), result.node.as_str(), result.rc), ("a_b", "n1", 0));
        assert_eq!(result.key.as_ref().unwrap().transition, 14);
    }

    #[test]
    fn a_first_failure_is_one_result_of_its_resource() {
        let path = "/cib/status/node_state[@id='1']/lrm[@id='1']/lrm_resources/lrm_resource[@id='a_b']";
        let op = |id: &str| {
            format!(
                "<lrm_rsc_op id='{id}' operation='demote' interval='0' transition-key='3:14:0:u' op-status='0' \
                 rc-code='1' last-rc-change='17'/>"
            )
        };
        let failed = read(&format!(
            "<change operation='create' path=\"{path}\" position='1'>{}</change>\
             <change operation='modify' path=\"{path}/lrm_rsc_op[@id='a_b_last_0']\"><change-result>{}</change-result>\
             </change>",
            op("a_b_last_failure_0"),
            op("a_b_last_0")
        ));
        let names: Vec<&str> = failed.results.iter().map(|result| result.resource.as_str()).collect();
        assert_eq!(names, ["a_b"]);
    }

    #[test]
    fn changes_that_abort_a_transition() {
        let attribute = "<change operation='create' path=\"/cib/status/node_state[@id='1']/transient_attributes[@id='1']\
            /instance_attributes[@id='status-1']\" position='0'><nvpair id='x' name='fail-count-a' value='1'/></change>";
        let found = read(attribute);
        assert!(found.reason.is_some());
        assert_eq!(found.attributes, [("1".to_string(), "fail-count-a".to_string())]);
        let counters = "<change operation='modify' path='/cib'><change-list><change-attr name='num_updates' \
            operation='set' value='3'/></change-list><change-result><cib/></change-result></change>";
        assert!(read(counters).reason.is_none());
        let first_ticket = "<change operation='create' path='/cib/status' position='1'><tickets>\
            <ticket_state id='t' granted='true'/></tickets></change>";
        assert!(read(first_ticket).reason.is_some());
        assert!(
            read("<change operation='delete' path=\"/cib/configuration/resources/primitive[@id='a']\"/>")
                .reason
                .is_some()
        );
    }

    /// A node that changes role cancels a monitor during the pre-notification. A new transition would notify it twice.
    #[test]
    fn an_expected_cancel_does_not_abort_the_transition() {
        let graph = "<transition_graph><synapse><action_set><rsc_op id='1' operation='cancel' operation_key='a_monitor_1000' \
            on_node='n1' on_node_uuid='1'/></action_set></synapse></transition_graph>";
        let mut graph = Graph::read_some(&Document::parse(graph).unwrap(), 1, |_| true);
        graph.fire(0);
        let graphs = [graph];
        let is_news = |node: &str, entry: &str| {
            let patch = format!(
                "<diff><change operation='delete' path=\"/cib/status/node_state[@id='{node}']/lrm[@id='{node}']\
                 /lrm_resources/lrm_resource[@id='a']/lrm_rsc_op[@id='{entry}']\"/></diff>"
            );
            let (patch, cib) = (Document::parse(&patch).unwrap(), Document::parse(CIB).unwrap());
            digest(patch.root_element(), &cib, &graphs).reason.is_some()
        };
        assert!(!is_news("1", "a_monitor_1000"));
        assert!(!is_news("2", "a_migrate_to_0"));
        assert!(is_news("2", "a_monitor_1000") && is_news("1", "a_last_failure_0"));
    }

    #[test]
    fn keys() {
        assert_eq!(TransitionKey::parse("3:14:7:a:b").unwrap().uuid, "a:b");
        for wrong in ["", "1:2:3", "1:2:3:", "x:2:3:u"] {
            assert_eq!(TransitionKey::parse(wrong), None);
        }
    }

    /// Strings that resemble those written by other nodes, and arbitrary ones.
    fn text() -> impl proptest::strategy::Strategy<Value = String> {
        proptest::string::string_regex(
            "(/cib|/status|/lrm_rsc_op|node_state\\[@id='|nvpair\\[@id='|'\\]|[0-9:;_é-]|a){0,9}",
        )
        .expect("a valid pattern")
    }

    proptest::proptest! {
        #[test]
        fn any_key_is_read_or_refused(text in "[-0-9:a-zé]{0,40}|\\PC{0,40}") {
            if let Some(key) = TransitionKey::parse(&text) {
                let again = format!("{}:{}:{}:{}", key.action, key.transition, key.target_rc, key.uuid);
                proptest::prop_assert_eq!(TransitionKey::parse(&again), Some(key));
            }
        }

        #[test]
        fn any_patch_is_read(
            path in text(),
            operation in "create|modify|delete|move|x?",
            values in proptest::collection::vec(text(), 6),
        ) {
            let [id, key, status, rc, interval, action] = values.as_slice() else { unreachable!("six") };
            let op = format!(
                "<lrm_rsc_op id=\"{id}\" operation=\"{action}\" transition-key=\"{key}\" op-status=\"{status}\" \
                 rc-code=\"{rc}\" interval=\"{interval}\"/>"
            );
            let found = read(&format!(
                "<change operation=\"{operation}\" path=\"{path}\"><change-result>{op}</change-result>\
                 <node_state id=\"1\">{op}<nvpair name=\"{id}\"/></node_state></change>"
            ));
            proptest::prop_assert!(found.results.iter().all(|result| result.node == "n1"));
        }
    }
}
