//! `pcs resource meta` and `utilization`.

use std::collections::BTreeMap;

use admin::resource::{self, MetaReport, UpdateMeta};
use cib_model::nvset;
use cib_model::resource::{Kind, Resource};

use super::deprecated_wait;
use crate::cmd::kinds::meant_for_resources;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words;

pub(crate) fn meta(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let Some((id, rest)) = words.split_first().filter(|(_, rest)| !rest.is_empty()) else {
        return Err(Failure::USAGE);
    };
    let request = UpdateMeta { id: id.clone(), meta: words::pairs(rest)?, wait: deprecated_wait(context)? };
    Ok(resource::update_meta(&mut context.env(), &request)?)
}

pub(super) fn utilization(context: &mut Context<'_>, words: &[String]) -> Outcome {
    meant_for_resources(context, words.get(..1).unwrap_or_default(), "")?;
    let doc = context.load()?;
    if !context.is_v011() {
        admin::node::warn_if_utilization_unused(&mut context.env(), &doc);
    }
    let primitives = || Resource::all(&doc).filter(|resource| resource.is(Kind::Primitive));
    let wanted = words.first();
    if let Some(id) = wanted.filter(|id| !primitives().any(|primitive| primitive.id() == *id)) {
        return Err(admin::Error::failed(MetaReport::NoSuchPrimitive { id: id.clone() }).into());
    }
    if let Some((id, rest)) = words.split_first().filter(|(_, rest)| !rest.is_empty()) {
        return Ok(resource::set_utilization(&mut context.env(), id, &words::pairs(rest)?)?);
    }
    let mut rows = BTreeMap::new();
    for primitive in primitives() {
        let pairs = primitive.element().child("utilization").into_iter().flat_map(nvset::pairs);
        let pairs: Vec<String> = pairs.map(|(name, value)| format!("{name}={value}")).collect();
        if wanted.map_or(!pairs.is_empty(), |wanted| wanted == primitive.id()) {
            rows.insert(primitive.id(), format!(" {}: {}", primitive.id(), pairs.join(" ")));
        }
    }
    context.lines(&Vec::from_iter(["Resource Utilization:".into()].into_iter().chain(rows.into_values())));
    Ok(())
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use super::*;
    use crate::testing::{cib, dummy, run};

    fn role(doc: &Document, id: &str) -> Option<String> {
        Resource::find(doc, id)?.meta("target-role").map(str::to_string)
    }

    #[test]
    fn disable_and_enable() {
        let doc = cib(&format!("<clone id='C'>{}</clone>", dummy("A")));
        let (doc, _) = run(&doc, "resource disable C").unwrap();
        assert_eq!(role(&doc, "C").as_deref(), Some("Stopped"));
        let (doc, _) = run(&doc, "resource enable A").unwrap();
        assert_eq!(role(&doc, "C"), None);
        assert!(run(&doc, "resource disable nope A").is_err());
    }

    /// As pcs 0.12.3 writes them.
    #[test]
    fn new_utilization_is_sorted() {
        for owner in ["resource utilization A", "node utilization nodo1.example.com"] {
            let text = run(&cib(&dummy("A")), &format!("{owner} ram=9 cpu=1")).unwrap().0.to_text();
            assert!(text.contains("name=\"cpu\" value=\"1\"/><nvpair "), "{text}");
        }
    }

    #[test]
    fn unmanage_with_monitors_and_back() {
        let doc = cib(
            "<primitive id='A' class='ocf' provider='pacemaker' type='Dummy'><operations><op id='m' name='monitor' interval='10'/></operations></primitive>",
        );
        let (doc, _) = run(&doc, "resource unmanage A --monitor").unwrap();
        assert!(doc.to_text().contains("enabled=\"false\"") && doc.to_text().contains("is-managed"));
        let (doc, messages) = run(&doc, "resource manage A").unwrap();
        assert_eq!(messages.len(), 1);
        let (doc, _) = run(&doc, "resource manage A --monitor").unwrap();
        assert!(!doc.to_text().contains("enabled"));
    }
}
