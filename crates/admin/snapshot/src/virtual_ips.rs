//! The findings about virtual IPs that do not follow their definition.

use std::collections::BTreeSet;

use cib_model::status::node_named;
use cib_model::vip::{self, file};
use status::Remedy;
use wording::Summary;
use xml::Document;

use crate::{Code, Finding};

pub(crate) fn findings(cib: &Document) -> Vec<Finding> {
    let mut found = files(cib);
    for vip in vip::all(cib) {
        let Some(node) = vip.overridden_preference() else { continue };
        let id = vip.id;
        let summary = Summary::PreferenceSuspended { id: id.into(), node: node.into() };
        found.push(Finding::notice(Code::LeftOver, vip.leader.id(), summary, Remedy::UndoMove(id.into())));
    }
    found
}

/// The nodes of `relevo run` whose file is not in force, and what the nodes report about that.
fn files(cib: &Document) -> Vec<Finding> {
    if !file::is_followed(cib) {
        return Vec::new();
    }

    let members = file::members(cib);
    let mut found = Vec::new();
    for node in members.keys() {
        if let Some(problem) = node_named(cib, node).and_then(|state| state.attribute(file::PROBLEM)) {
            let summary = Summary::FileProblem { node: node.to_string(), problem: problem.into() };
            found.push(Finding::notice(Code::Configuration, node, summary, None));
        }
    }

    let differs = |loaded: &Option<file::Loaded>| {
        loaded.as_ref().is_some_and(|own| Some(&*own.digest) != file::in_force(cib))
    };
    let nodes = Vec::from_iter(
        members.iter().filter(|(_, loaded)| differs(loaded)).map(|(node, _)| node.to_string()),
    );
    // A file that all have loaded is held up by the problem above.
    let digests = BTreeSet::from_iter(members.values().map(|loaded| loaded.as_ref().map(|own| &own.digest)));
    let is_explained = digests.len() == 1 && !found.is_empty();
    if !nodes.is_empty() && !is_explained {
        let summary = Summary::FileDiffers { nodes };
        found.push(Finding::notice(Code::Configuration, "", summary, None));
    }
    found
}
