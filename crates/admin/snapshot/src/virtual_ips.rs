//! The findings about virtual IPs that do not follow their definition.

use std::collections::BTreeSet;

use base::text;
use cib_model::status::node_named;
use cib_model::vip::{self, file};
use status::Remedy;
use xml::Document;

use crate::{Code, Finding};

pub(crate) fn findings(cib: &Document) -> Vec<Finding> {
    let mut found = files(cib);
    for vip in vip::all(cib) {
        let Some(node) = vip.overridden_preference() else { continue };
        let id = vip.id;
        let summary = text!(
            "{id} was moved by hand, so its preference for {node} is suspended",
            "{id} se movió a mano, por lo que su preferencia por {node} está suspendida"
        );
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
            let summary = text!("{node}: {problem}", "{node} informa: {problem}");
            found.push(Finding::notice(Code::Configuration, node, summary, None));
        }
    }

    let differs = |loaded: &Option<file::Loaded>| {
        loaded.as_ref().is_some_and(|own| Some(&*own.digest) != file::in_force(cib))
    };
    let nodes = Vec::from_iter(members.iter().filter(|(_, loaded)| differs(loaded)).map(|(node, _)| *node))
        .join(", ");
    // A file that all have loaded is held up by the problem above.
    let digests = BTreeSet::from_iter(members.values().map(|loaded| loaded.as_ref().map(|own| &own.digest)));
    let is_explained = digests.len() == 1 && !found.is_empty();
    if !nodes.is_empty() && !is_explained {
        let summary = text!(
            "The file on {nodes} is not the one in force. Give all online nodes the same file, and run \
             'relevo run --reload' on each",
            "El archivo de {nodes} no es el vigente. Ponga el mismo archivo en todos los nodos en línea, y ejecute \
             'relevo run --reload' en cada uno"
        );
        found.push(Finding::notice(Code::Configuration, "", summary, None));
    }
    found
}
