//! Splits a cluster, and gives the view of one partition.

use xml::Document;

use super::editor::Editor;
use super::{Clusters, FEWEST_RECORDS, status};
use crate::random::dice::Dice;
use crate::random::evolve::elements;
use crate::simulator::portable;

/// The size of the largest input, in XML nodes. Few clusters with bundles are within the limit of `incidents`.
const MOST_NODES: usize = 900;

const MEMBERS: &str = "/cib/status/node_state[@join='member' and not(@remote_node)]";
const REMOTE_NODES: &str = "/cib/status/node_state[@remote_node]";

/// How much more often a cluster with remote or guest nodes is chosen. Both partitions may reach such a node.
const REMOTE_WEIGHT: usize = 4;

impl Clusters {
    /// The clusters that have at least two members.
    pub fn divisible(inputs: Vec<(String, Document)>) -> Clusters {
        let mut clusters = Vec::new();
        for (name, cib) in inputs {
            if cib.len() > MOST_NODES || elements(&cib, "lrm_rsc_op").len() < FEWEST_RECORDS {
                continue;
            }
            let Some(mut cib) = portable(cib) else { continue };

            let editor = Editor { cib: &mut cib, dice: &mut Dice::new(0) };
            if editor.all(MEMBERS).len() > 1 {
                let weight = if editor.all(REMOTE_NODES).is_empty() { 1 } else { REMOTE_WEIGHT };
                clusters.extend(std::iter::repeat_n((name, cib), weight));
            }
        }
        Clusters(clusters)
    }
}

/// Cuts off some members, and chooses the quorum and the policies. Returns `None` if fewer than two members are left.
pub fn split(cib: &mut Document, dice: &mut Dice) -> Option<()> {
    let mut editor = Editor { cib, dice };
    let mut members = editor.all(MEMBERS);
    if members.len() < 2 {
        return None;
    }

    // The fault that splits the cluster can break a connection too.
    if editor.dice.chance(25) {
        status::connection_lost(&mut editor);
    }
    for _ in 0..editor.dice.between(1, members.len() - 1) {
        let lost = members.swap_remove(editor.dice.roll(members.len()));
        editor
            .set(lost, &[("in_ccm", "false"), ("crmd", "offline"), ("join", "down"), ("expected", "member")]);
    }

    let root = editor.cib.root();
    let dc = editor.attr(members[0], "id");
    let has_quorum = editor.choose(&["0", "0", "0", "1"]);
    // A partition fences itself only if it has had quorum before.
    editor.set(root, &[("dc-uuid", &dc), ("have-quorum", has_quorum), ("no-quorum-panic", "1")]);
    editor.option("no-quorum-policy", &["stop", "stop", "freeze", "demote", "ignore", "suicide"])?;
    editor.option("stonith-enabled", &["true", "true", "true", "false"])?;
    if editor.all("//primitive[@class='stonith']").is_empty() {
        editor.option("have-watchdog", &["true"])?;
    }
    // Pacemaker 3.0.0 does not have this option, and behaves as if it were set.
    editor.option("fence-remote-without-quorum", &["true"])
}
