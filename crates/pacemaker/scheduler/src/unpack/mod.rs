//! The "unpack" stage: loads the XML into the arenas. Configuration comes first, then node state, then history.

mod bundle;
mod config;
mod failcount;
mod history;
mod migration;
mod nodes;
mod params;
mod reader;
mod resources;
mod result;
mod running;
mod status;

use std::collections::HashMap;
use std::sync::Arc;

use cib::upgrade::{self, Goal, Note};
use xml::{Document, Element, NodeId};

use crate::cluster::{Cluster, Options};
use crate::expand;

/// Elements for which the first occurrence anywhere in the document is used.
const SECTIONS: [&str; 6] = ["op_defaults", "rsc_defaults", "crm_config", "nodes", "tags", "status"];

/// Finds the first element with each of these names. Histories contain none and are skipped.
fn sections(doc: &Document) -> HashMap<&'static str, NodeId> {
    fn walk(element: Element<'_>, found: &mut HashMap<&'static str, NodeId>) {
        for child in element.children() {
            if let Some(name) = SECTIONS.iter().find(|name| **name == child.name()) {
                found.entry(name).or_insert(child.id());
            }
            if child.name() != "lrm" {
                walk(child, found);
            }
        }
    }
    let mut found = HashMap::new();
    walk(doc.root_element(), &mut found);
    found
}

impl Cluster {
    /// Unpacks the configuration and status of a CIB without scheduling anything.
    pub fn unpack(cib: &Document, opts: &Options) -> Cluster {
        Cluster::unpack_shared(Arc::new(cib.clone()), opts)
    }

    /// As [`Cluster::unpack`], but copies the CIB only if the configuration has to be changed. A configuration with an older
    /// schema is upgraded first.
    pub fn unpack_shared(mut cib: Arc<Document>, opts: &Options) -> Cluster {
        let mut notes = Vec::new();
        if upgrade::is_needed(&cib, Goal::V4) {
            notes = upgrade::transform(Arc::make_mut(&mut cib), Goal::V4);
        }
        let mut cluster = Cluster::new(expand::expand(cib), opts);
        for note in notes {
            if let Note::Changed(text) = note {
                cluster.warn(text);
            }
        }
        let doc = cluster.doc.clone();
        let sections = sections(&doc);
        let first = |name: &str| sections.get(name).copied();
        cluster.config.quorate = cib_model::text::is_true(doc.attr(doc.root(), "have-quorum"));
        cluster.op_defaults = first("op_defaults");
        cluster.rsc_defaults = first("rsc_defaults");
        cluster.unpack_config(first("crm_config"));
        cluster.unpack_nodes(first("nodes"));
        let resources = expand::section(&doc, "resources");
        cluster.unpack_remote_nodes(resources);
        cluster.unpack_resources(resources);
        cluster.unpack_tags(first("tags"));

        cluster.unpack_status(first("status"));
        cluster
    }
}
