//! What a configuration may ask for and this program does not do yet. Whoever builds one of these takes it out here,
//! and the warnings of all tools go with it.

use xml::{Document, Element};

/// Cluster options that tune Pacemaker's controller and that ours does not read, with their defaults.
const IDLE_OPTIONS: [(&str, &str); 5] = [
    ("election-timeout", "2min"),
    ("join-finalization-timeout", "30min"),
    ("load-threshold", "80%"),
    ("shutdown-escalation", "20min"),
    ("transition-delay", "0"),
];

/// Something that is configured and not carried out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unserved {
    /// Ids of what asks for it.
    pub ids: Vec<String>,
    /// Something does not run because of it.
    pub is_serious: bool,
    what: &'static str,
    consequence: &'static str,
}

impl std::fmt::Display for Unserved {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({}): {}", self.what, self.ids.join(", "), self.consequence)
    }
}

/// What this configuration asks for in vain.
pub fn unserved(cib: &Document) -> Vec<Unserved> {
    let root = cib.root_element();
    let resources = root.path(&["configuration", "resources"]);
    let of_kind = |wanted: fn(&Element<'_>) -> bool| -> Vec<String> {
        let all = resources.into_iter().flat_map(|r| r.descendants()).filter(wanted);
        all.filter_map(|e| e.attr("id").map(str::to_string)).collect()
    };
    let kinds = [
        (
            of_kind(is_remote),
            "Remote and guest nodes are accepted but not connected yet",
            "nothing runs on them",
        ),
        (
            of_kind(|e| e.name() == "bundle"),
            "Bundles are accepted but not run yet",
            "their containers do not start",
        ),
    ];
    let serious = kinds.map(|(ids, what, consequence)| Unserved { ids, is_serious: true, what, consequence });
    let idle = Unserved {
        ids: idle_options(root),
        is_serious: false,
        what: "Cluster options without effect in Relevo",
        consequence: "pcs property unset NAME removes one",
    };
    serious.into_iter().chain([idle]).filter(|found| !found.ids.is_empty()).collect()
}

/// Those of [`IDLE_OPTIONS`] that somebody has changed.
fn idle_options(cib: Element<'_>) -> Vec<String> {
    let pairs = cib.path(&["configuration", "crm_config"]).into_iter().flat_map(Element::descendants);
    let changed = |pair: Element<'_>| {
        let (name, default) = IDLE_OPTIONS.iter().find(|(name, _)| pair.attr("name") == Some(name))?;
        let meaning = |text| base::configured_interval_ms(text).ok_or(text);
        (meaning(pair.attr("value")?) != meaning(default)).then(|| name.to_string())
    };
    pairs.filter_map(changed).collect()
}

/// The connection to a remote node, or a resource that is a guest node.
fn is_remote(element: &Element<'_>) -> bool {
    if element.name() != "primitive" {
        return false;
    }
    let is_connection =
        element.attr("provider") == Some("pacemaker") && element.attr("type") == Some("remote");
    is_connection
        || element
            .children_named("meta_attributes")
            .flat_map(|set| set.children())
            .any(|pair| pair.attr("name") == Some("remote-node"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_without_effect_are_named_if_they_were_changed() {
        let cib = "<cib><configuration><crm_config><cluster_property_set><nvpair name='election-timeout' value='120s'/>\
            <nvpair name='load-threshold' value='50%'/><nvpair name='transition-delay' value='2s'/>\
            <nvpair name='batch-limit' value='2'/></cluster_property_set></crm_config></configuration></cib>";
        let found = unserved(&Document::parse(cib).unwrap());
        assert_eq!(
            found.iter().flat_map(|found| &found.ids).collect::<Vec<_>>(),
            ["load-threshold", "transition-delay"]
        );
    }

    #[test]
    fn each_kind_is_found() {
        let cib = Document::parse(
            "<cib><configuration><resources><group id='g'><primitive id='ip' class='ocf' provider='heartbeat' type='IPaddr2'/></group>\
             <bundle id='b'/>\
             <primitive id='r' class='ocf' provider='pacemaker' type='remote'/><primitive id='vm'><meta_attributes>\
             <nvpair name='remote-node' value='guest'/></meta_attributes></primitive></resources>\
             </configuration></cib>",
        )
        .unwrap();
        let ids: Vec<Vec<String>> = unserved(&cib).into_iter().map(|found| found.ids).collect();
        assert_eq!(ids, [vec!["r", "vm"], vec!["b"]]);
        let plain = Document::parse(
            "<cib><configuration><resources><primitive id='x'/></resources></configuration></cib>",
        );
        assert!(unserved(&plain.unwrap()).is_empty());
    }
}
