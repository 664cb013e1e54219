//! `pcs resource relocate`: resources go where they would be if nothing held them where they are.

use std::collections::HashSet;
use std::sync::Arc;

use admin::Wait;
use cib_model::find::constraints;
use cib_model::{find, id, role};
use xml::{Document, NodeId};

use super::forecast::{self, Forecast};
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};

/// How the ids of constraints begin that are there only meanwhile.
const PREFIX: &str = "pcs-relocate-";

/// Resource for a constraint, node, and whether it is about the promoted role.
type Move = (String, String, bool);

/// The ids of the resources that nothing is to hold in their places; all of them if none is named.
fn loose(doc: &Document, wanted: &[String]) -> Result<HashSet<String>, Failure> {
    if wanted.is_empty() {
        let top = doc.root_element().path(&["configuration", "resources"]);
        let outermost = top.into_iter().flat_map(xml::Element::children);
        return Ok(outermost.filter_map(|resource| resource.attr("id")).map(str::to_string).collect());
    }
    match wanted.iter().find(|id| find::resource(doc, id).is_none()) {
        Some(id) => Err(Failure::Error(format!("unable to find a resource/clone/group: {id}"))),
        None => Ok(wanted.iter().cloned().collect()),
    }
}

fn plan(doc: &Arc<Document>, wanted: &[String]) -> Result<Vec<Move>, Failure> {
    let forecast = Forecast::without_stickiness(Arc::clone(doc), loose(doc, wanted)?)?;
    let by_id = find::by_id(doc);
    let named = wanted.iter().filter_map(|id| by_id.get(id.as_str()).copied());
    let chosen: HashSet<NodeId> =
        named.flat_map(|node| find::primitives_in(doc, node).into_iter().chain([node])).collect();
    let (mut moves, mut seen, mut promoted) = (Vec::new(), HashSet::new(), HashSet::new());
    for action in forecast.actions() {
        let is_promotion = match action.operation {
            "start" | "migrate_from" => false,
            "promote" => true,
            _ => continue,
        };
        let name = action.resource.split(':').next().unwrap_or_default();
        let Some(resource) = by_id.get(name).copied() else { continue };
        // A clone or bundle has a place of its own, a member of a group as well.
        let outer = find::wrapper(doc, resource).unwrap_or(resource);
        let is_wanted = wanted.is_empty() || chosen.contains(&outer) || chosen.contains(&resource);
        let id = doc.attr(outer, "id").unwrap_or(name);
        if is_wanted && seen.insert((id, action.node, is_promotion)) {
            moves.push((id.to_string(), action.node.to_string(), is_promotion));
            promoted.extend(is_promotion.then_some(id));
        }
    }
    // Who is promoted somewhere is started there as well.
    moves.retain(|(id, _, is_promotion)| *is_promotion || !promoted.contains(id.as_str()));
    Ok(moves)
}

pub(super) fn show(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let doc = context.load()?;
    let all = loose(&doc, &[])?;
    context.output(forecast::summary(doc, all)?);
    Ok(())
}

fn put(context: &mut Context<'_>, doc: &mut Document, moves: &[Move]) {
    let top = constraints(doc);
    let new_names = role::new_names(doc);
    let mut ids = id::Supply::default();
    for (resource, node, is_promotion) in moves {
        let role = if *is_promotion { " role=Promoted" } else { "" };
        context.info(format!("Creating location constraint: {resource} prefers {node}=INFINITY{role}"));
        let new = ids.unique(doc, &format!("{PREFIX}{resource}"));
        let attributes = [("id", new.as_str()), ("rsc", resource), ("score", "INFINITY"), ("node", node)];
        let constraint = doc.append_with(top, "rsc_location", &attributes);
        if *is_promotion {
            doc.set_attr(constraint, "role", role::for_cib("Promoted", new_names));
        }
    }
}

/// Takes the constraints away again that hold resources in their new places.
fn remove(context: &mut Context<'_>, doc: &mut Document) {
    let top = doc.root_element().path(&["configuration", "constraints"]);
    let own = top.into_iter().flat_map(|top| top.children_named("rsc_location"));
    let own = own.filter(|one| one.attr("id").is_some_and(|id| id.starts_with(PREFIX)));
    let own: Vec<(NodeId, String)> =
        own.map(|one| (one.id(), one.attr("id").unwrap_or_default().to_string())).collect();
    for (node, id) in own {
        context.info(format!("Removing constraint {id}"));
        doc.remove(node);
    }
}

pub(super) fn dry_run(context: &mut Context<'_>, words: &[String]) -> Outcome {
    crate::cmd::kinds::resources_only(context, words, "")?;
    let doc = Arc::new(context.load()?);
    let moves = plan(&doc, words)?;
    if moves.is_empty() {
        return Ok(());
    }
    let mut doc = Arc::unwrap_or_clone(doc);
    put(context, &mut doc, &moves);
    context.info("\nWaiting for resources to move...\n");
    remove(context, &mut doc);
    Ok(())
}

pub(super) fn run(context: &mut Context<'_>, words: &[String]) -> Outcome {
    crate::cmd::kinds::resources_only(context, words, "")?;
    context.need_live()?;
    let before = Arc::new(context.load()?);
    let moves = plan(&before, words)?;
    if moves.is_empty() {
        return Ok(());
    }
    let mut moved = Document::clone(&before);
    put(context, &mut moved, &moves);
    context.save(&before, &moved)?;
    context.info("\nWaiting for resources to move...\n");
    let waited = context.store.wait_idle(None);
    // Whatever came of it, the constraints do not stay.
    context.change(|context, doc| {
        remove(context, doc);
        Ok(())
    })?;
    waited.map_err(|error| {
        context.message(Message::Error(error.to_string()));
        Failure::Exit(1)
    })
}

pub(super) fn clear(context: &mut Context<'_>, _: &[String]) -> Outcome {
    debug_assert_eq!(context.wait_limit(), Ok(Wait::No));
    context.change(|context, doc| {
        remove(context, doc);
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use crate::testing::{cib, dummy, run};

    /// A resource that runs on the first node and prefers the second one, but stays where it is.
    fn stuck() -> Document {
        let history = "<status><node_state id='1' uname='nodo1.example.com' in_ccm='true' crmd='online' join='member' \
            expected='member'><lrm id='1'><lrm_resources><lrm_resource id='A' class='ocf' provider='pacemaker' type='Dummy'>\
            <lrm_rsc_op id='A_last_0' operation_key='A_start_0' operation='start' call-id='1' rc-code='0' op-status='0' \
            interval='0' op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8' transition-key='1:1:0:x' transition-magic='0:0;1:1:0:x'/>\
            </lrm_resource></lrm_resources></lrm></node_state><node_state id='2' uname='nodo2.example.com' in_ccm='true' \
            crmd='online' join='member' expected='member'/></status>";
        let options = "<cluster_property_set id=\"cib-bootstrap-options\"><nvpair id=\"f\" name=\"stonith-enabled\" \
            value=\"false\"/></cluster_property_set>";
        let text = cib(&dummy("A")).to_text();
        let text = text.replace("<cluster_property_set id=\"cib-bootstrap-options\"/>", options);
        let text = text.replace("<cib ", "<cib have-quorum=\"1\" ").replace("<status/>", history);
        let doc = Document::parse(&text).unwrap();
        let (doc, _) = run(&doc, "constraint location A prefers nodo2.example.com=50").unwrap();
        run(&doc, "resource meta A resource-stickiness=100").unwrap().0
    }

    #[test]
    fn a_resource_goes_to_its_best_node() {
        let (after, said) = run(&stuck(), "resource relocate dry-run").unwrap();
        let text = format!("{said:?}");
        assert!(
            text.contains("Creating location constraint: A prefers nodo2.example.com=INFINITY"),
            "{text}"
        );
        assert!(text.contains("Removing constraint pcs-relocate-A"), "{text}");
        assert!(!after.to_text().contains("pcs-relocate"));
        assert!(run(&stuck(), "resource relocate dry-run B").is_err());
        let (_, said) = run(&stuck(), "resource relocate show").unwrap();
        assert!(format!("{said:?}").contains("nodo1.example.com -> nodo2.example.com"), "{said:?}");
    }

    #[test]
    fn stickiness_holds_nothing_that_is_named_and_all_else() {
        let moved =
            |doc: &Document, line: &str| format!("{:?}", run(doc, line).unwrap().1).contains("A prefers");
        // A later set with a higher score, which would win over a change of the first.
        let set = "<meta_attributes id='m' score='9'><nvpair id='m-s' name='resource-stickiness' value='200'/>\
            </meta_attributes></primitive>";
        let doc = Document::parse(&stuck().to_text().replace("</primitive>", set)).unwrap();
        assert!(moved(&doc, "resource relocate dry-run A"));
        let (doc, _) = run(&doc, "resource group add G A").unwrap();
        assert!(moved(&doc, "resource relocate dry-run G"));
        let with_other = doc.to_text().replace("</resources>", &format!("{}</resources>", dummy("B")));
        assert!(!moved(&Document::parse(&with_other).unwrap(), "resource relocate dry-run B"));
    }
}
