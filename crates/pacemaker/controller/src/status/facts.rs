//! The DC, its quorum and the cluster-wide properties in the CIB.

use base::is_true;
use cib_model::FIRST_SET;
use cib_model::nvset::{NvPair, NvSet, SetKind, append_pair, own_pairs};
use xml::Document;

use crate::context::{Context, Env};
use crate::join::feature_set_of;

pub(crate) fn write(cx: &mut Context, env: &Env<'_>, has_watchdog: bool) {
    cx.out.write_root(&[
        ("crm_feature_set", feature_set_of(env.cib)),
        ("dc-uuid", &cx.config.id.to_string()),
        ("have-quorum", cx.quorum.attribute()),
    ]);
    write_properties(cx, env, has_watchdog);
}

/// Whether the CIB has another DC, quorum state or version than ours. The DC of another partition may have written them,
/// and its Corosync delivers the write when the partitions merge, even if that DC is gone by then. An administrator may
/// also have loaded a configuration saved elsewhere.
pub(crate) fn are_wrong(cx: &Context, cib: &Document, has_watchdog: bool) -> bool {
    let root = cib.root_element();
    let has_other_dc = root.attr("dc-uuid").and_then(|id| id.parse().ok()) != Some(cx.config.id);
    let has_other_quorum = root.attr("have-quorum").is_some_and(is_true) != cx.quorum.is_held();
    let has_other_version =
        !cx.config.version.is_empty() && fact(cib, "dc-version") != Some(&cx.config.version);
    let lacks_watchdog = has_watchdog && !fact(cib, "have-watchdog").is_some_and(is_true);
    has_other_dc || has_other_quorum || has_other_version || lacks_watchdog
}

fn write_properties(cx: &mut Context, env: &Env<'_>, has_watchdog: bool) {
    let mut section = Document::new("crm_config");
    let root = section.root();
    let facts = [
        ("have-watchdog", has_watchdog.to_string()),
        ("dc-version", cx.config.version.clone()),
        ("cluster-infrastructure", "corosync".to_string()),
        ("cluster-name", cx.config.cluster_name.clone()),
    ];

    for (name, value) in facts.iter().filter(|(_, value)| !value.is_empty()) {
        let old = fact_pair(env.cib, name);
        if old.and_then(NvPair::value) == Some(value) {
            continue;
        }
        // A second nvpair with this name would be ignored, so update the existing one.
        let set_id = old.and_then(|pair| pair.set()?.id()).unwrap_or(FIRST_SET);
        let id = old.and_then(NvPair::id).map_or_else(|| format!("{FIRST_SET}-{name}"), str::to_string);
        let known = section.find_id(root, set_id);
        let set = known.unwrap_or_else(|| {
            section.append_with(root, SetKind::ClusterProperties.element(), &[("id", set_id)])
        });
        append_pair(&mut section, set, &id, name, value);
    }

    if section.first_child(root).is_some() {
        cx.out.write("crm_config", section);
    }
}

/// Finds an option that the DC writes: in the set with the highest precedence, or else in any set.
fn fact_pair<'a>(cib: &'a Document, name: &str) -> Option<NvPair<'a>> {
    let options = cib.root_element().path(&["configuration", "crm_config"])?;
    let pairs = own_pairs(options, SetKind::ClusterProperties).filter(|pair| pair.is_named(name));
    pairs.min_by_key(|pair| pair.set().and_then(NvSet::id) != Some(FIRST_SET))
}

fn fact<'a>(cib: &'a Document, name: &str) -> Option<&'a str> {
    fact_pair(cib, name)?.value()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Config, Output};

    /// In a configuration that was written by hand, or by another tool, the pairs have other ids than ours.
    #[test]
    fn dc_properties_replace_existing_pairs() {
        let pair = |set: &str, name: &str| format!("<nvpair id='{set}-{name}' name='{name}' value='false'/>");
        let mut cib = Document::parse(&format!(
            "<cib dc-uuid='1'><configuration><crm_config><cluster_property_set id='own'>{}{}</cluster_property_set>\
             <cluster_property_set id='cib-bootstrap-options'>{}</cluster_property_set></crm_config></configuration></cib>",
            pair("a", "dc-version"),
            pair("a", "have-watchdog"),
            pair("b", "have-watchdog"),
        ))
        .unwrap();
        let mut cx = Context::new(Config::of_pair(1));
        assert!(are_wrong(&cx, &cib, true));
        write_properties(&mut cx, &Env::at_rest(&cib, 1), true);
        let Some(Output::Cib { data: Some(written), .. }) = cx.out.pop() else { panic!("nothing") };
        let place = cib::section_path(&cib, Some("crm_config")).unwrap();
        cib::merge(&mut cib, place, written.root_element());
        let env = Env::at_rest(&cib, 1);
        assert!(!are_wrong(&cx, &cib, true), "{}", cib.to_text());
        let options = env.options();
        let values = ["dc-version", "have-watchdog", "cluster-name"].map(|name| options.get(name));
        assert_eq!(values, ["test", "true", "pair"].map(Some));
    }
}
