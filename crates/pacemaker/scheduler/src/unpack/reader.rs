//! Fast reading of resource histories. A large cluster has a million similar operations, nearly all of which say that a
//! resource is not running on a node. Names are therefore compared as numbers, and the result for one node is used as the
//! first guess for the next.

use crate::model::RscIx;
use xml::{Columns, Document, Key, NodeId, Row};

/// Reads the histories of a cluster, node after node.
pub(super) struct Reader {
    entry_name: Key,
    op_name: Key,
    id: Columns<1>,
    agent: Columns<3>,
    op: Columns<6>,
    result: Columns<4>,
    /// The attributes of the last probe that found its resource inactive. An identical operation need not be parsed.
    nothing_found: Option<Row<4>>,
    /// Resources by their position in the previous node's history. The next node usually has the same order.
    pub order: Vec<Place>,
}

/// The entry at one position of the previous node's history.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Place {
    pub rsc: Option<RscIx>,
    /// The entry's agent, if it matched the resource's configured agent.
    pub agent: Option<AgentRow>,
}

/// Class, provider and type as recorded in an entry.
pub(super) type AgentRow = Row<3>;

/// The unparsed attributes of an `<lrm_rsc_op>`.
#[derive(Debug, Clone, Copy)]
pub(super) struct OpText<'d> {
    pub id: Option<&'d str>,
    pub task: Option<&'d str>,
    pub status: Option<&'d str>,
    pub exit: Option<&'d str>,
    pub interval: Option<&'d str>,
    pub key: Option<&'d str>,
}

impl Reader {
    pub fn new(doc: &Document) -> Reader {
        Reader {
            entry_name: doc.key("lrm_resource"),
            op_name: doc.key("lrm_rsc_op"),
            id: doc.columns(["id"]),
            agent: doc.columns(["class", "provider", "type"]),
            result: doc.columns(["operation", "op-status", "rc-code", "interval"]),
            nothing_found: None,
            op: doc.columns(["id", "operation", "op-status", "rc-code", "interval", "transition-key"]),
            order: Vec::new(),
        }
    }

    pub fn is_entry(&self, doc: &Document, node: NodeId) -> bool {
        doc.is_named(node, self.entry_name)
    }

    pub fn id<'d>(&mut self, doc: &'d Document, element: NodeId) -> Option<&'d str> {
        let [id] = self.id.read(doc, element);
        id
    }

    pub fn agent(&mut self, doc: &Document, entry: NodeId) -> AgentRow {
        self.agent.row(doc, entry)
    }

    /// The operation of a history entry that has exactly one, as most do.
    pub fn only_op(&self, doc: &Document, entry: NodeId) -> Option<NodeId> {
        let first = doc.first_child(entry)?;
        (doc.is_named(first, self.op_name) && doc.next_sibling(first).is_none()).then_some(first)
    }

    pub fn op<'d>(&mut self, doc: &'d Document, op: NodeId) -> OpText<'d> {
        let [id, task, status, exit, interval, key] = self.op.read(doc, op);
        OpText { id, task, status, exit, interval, key }
    }

    /// Whether this is a probe that found its resource inactive and is not a last-failure entry. The meaning of such a probe
    /// does not depend on the expected result.
    pub fn is_idle_probe(&mut self, doc: &Document, op: NodeId) -> bool {
        const NOTHING_FOUND: [Option<&str>; 4] = [Some("monitor"), Some("0"), Some("7"), Some("0")];
        let result = Some(self.result.row(doc, op));
        if result != self.nothing_found {
            if result.map(|row| row.values(doc)) != Some(NOTHING_FOUND) {
                return false;
            }
            self.nothing_found = result;
        }
        self.id(doc, op).is_some_and(|id| !id.ends_with(LAST_FAILURE))
    }
}

/// ID suffix of the entry that records the last failure.
pub(super) const LAST_FAILURE: &str = "_last_failure_0";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cached_history_entries_give_the_same_result() {
        let mut text = String::from("<all>");
        let words = [("monitor", "0", "7", "0"), ("monitor", "0", "0", "0"), ("start", "0", "7", "0")];
        for (at, (task, status, exit, interval)) in words.iter().cycle().take(12).enumerate() {
            let end = if at % 5 == 4 { LAST_FAILURE } else { "_last_0" };
            for _ in 0..2 {
                text += &format!(
                    r#"<lrm_rsc_op id="r{at}{end}" operation="{task}" rc-code="{exit}" op-status="{status}" interval="{interval}"/>"#
                );
            }
        }
        text += r#"<lrm_rsc_op id="r_last_0" operation="monitor" rc-code="7" op-status="0"/></all>"#;
        let doc = Document::parse(&text).expect("well-formed");
        let mut reader = Reader::new(&doc);
        let mut idle = 0;
        for op in doc.root_element().children() {
            let has = |name: &str, value: &str| op.attr(name) == Some(value);
            let expected = has("operation", "monitor")
                && has("op-status", "0")
                && has("rc-code", "7")
                && has("interval", "0")
                && op.attr("id").is_some_and(|id| !id.ends_with(LAST_FAILURE));
            assert_eq!(reader.is_idle_probe(&doc, op.id()), expected, "{:?}", op.attr("id"));
            idle += usize::from(expected);
        }
        assert_eq!(idle, 6);
    }
}
