//! Themes that combine features rarely used together: connections inside groups and clones, tags in place of resources,
//! rules with pattern submatches, duplicate options, and lists of devices that nodes were unfenced with.

use std::collections::BTreeMap;

use cib_model::text::Str;
use xml::{Document, NodeId};

use super::config::NOW_S;
use super::dice::Dice;
use super::evolve::{elements, one, params_digest, remotes, set_pair, values};
use super::themes::{ROLES, SCORES, configuration, ids, option, resources};

/// Moves primitives into groups, and resources into new groups and clones, including the resources that run remote and guest
/// nodes.
pub fn nested(doc: &mut Document, dice: &mut Dice) -> Option<()> {
    let section = configuration(doc, &["resources"])?;
    let top = |doc: &Document, kinds: &[&str]| -> Vec<NodeId> {
        doc.child_elements(section).into_iter().filter(|at| kinds.contains(&doc.name(*at))).collect()
    };
    for number in 0..dice.between(1, 4) {
        let moved = one(dice, &top(doc, &["primitive"]))?;
        if let Some(group) = one(dice, &resources(doc, &["group"])).filter(|_| dice.chance(50)) {
            let before = doc.child(group, "primitive").filter(|_| dice.chance(50));
            doc.move_to(moved, group, before);
            continue;
        }
        let (kind, moved) = match dice.chance(60) {
            true => ("group", moved),
            false => ("clone", one(dice, &top(doc, &["primitive", "group"]))?),
        };
        let around = doc.append_with(section, kind, &[("id", &format!("theme-{kind}-{number}"))]);
        if kind == "clone" && dice.chance(30) {
            set_pair(doc, around, "meta_attributes", "promotable", "true");
        }
        doc.move_to(moved, around, None);
    }
    Some(())
}

/// Uses tags of resources, of child resources and of other tags in all constraints except orderings, because Pacemaker
/// cannot handle ordering a resource with itself.
pub fn tagged(doc: &mut Document, dice: &mut Dice) -> Option<()> {
    let everything = ids(doc, &resources(doc, &["primitive", "group", "clone", "bundle", "template"]));
    let (parent, constraints) = (configuration(doc, &[])?, configuration(doc, &["constraints"])?);
    let tags = configuration(doc, &["tags"]).unwrap_or_else(|| doc.append(parent, "tags"));
    doc.move_to(tags, parent, doc.next_sibling(constraints));
    let mut named: Vec<String> = Vec::new();
    for number in 0..dice.between(1, 3) {
        let id = format!("theme-tag-{number}");
        let tag = doc.append_with(tags, "tag", &[("id", &id)]);
        let most = dice.between(1, 4);
        for member in dice.some(&everything, most) {
            doc.append_with(tag, "obj_ref", &[("id", &member)]);
        }
        named.push(id);
    }
    let nodes = values(doc, "node", "uname");
    for number in 0..dice.between(1, 4) {
        let (id, tag, other) = (format!("theme-tagged-{number}"), dice.name(&named), dice.name(&everything));
        let (score, node) = (dice.pick(&SCORES), dice.name(&nodes));
        let (name, attrs): (&str, Vec<(&str, &str)>) = match dice.roll(4) {
            0 => ("rsc_location", vec![("rsc", &tag), ("node", &node), ("score", score)]),
            1 => ("rsc_colocation", vec![("rsc", &tag), ("with-rsc", &other), ("score", score)]),
            2 => ("rsc_colocation", vec![("rsc", &other), ("with-rsc", &tag), ("score", score)]),
            _ => ("rsc_ticket", vec![("rsc", &tag), ("ticket", "ticketT"), ("loss-policy", "stop")]),
        };
        let at = doc.append_with(constraints, name, &[("id", &id)]);
        attrs.iter().for_each(|(name, value)| doc.set_attr(at, name, value));
        let role = match name {
            "rsc_location" => "role",
            _ => "rsc-role",
        };
        if dice.chance(25) {
            doc.set_attr(at, role, dice.pick(&ROLES));
        }
    }
    Some(())
}

/// Location constraints with patterns whose submatches are used in the attribute names of their rules.
pub fn patterns(doc: &mut Document, dice: &mut Dice) -> Option<()> {
    let constraints = configuration(doc, &["constraints"])?;
    for node in elements(doc, "node") {
        for name in ["wants-prim", "wants-inst", "wants-member", "wants-1", "wants-", "prim-score"] {
            if dice.chance(40) {
                let value = dice.pick(&["1", "2", "100", "-INFINITY", "x"]);
                set_pair(doc, node, "instance_attributes", name, value);
            }
        }
    }
    for number in 0..dice.between(1, 4) {
        let id = format!("theme-pattern-{number}");
        let pattern =
            dice.pick(&["([a-z]+)-([0-9]*)", "(prim|inst)-.*", "^(.)(.*)$", "!(prim)-(.*)", "member-(1)?"]);
        let at = doc.append_with(constraints, "rsc_location", &[("id", &id), ("rsc-pattern", pattern)]);
        if dice.chance(30) {
            doc.set_attr(at, "resource-discovery", dice.pick(&["always", "never", "exclusive"]));
        }
        let rule = doc.append_with(at, "rule", &[("id", &format!("{id}-rule"))]);
        match dice.chance(30) {
            true => doc.set_attr(rule, "score-attribute", dice.pick(&["%1-score", "wants-%1", "prim-score"])),
            false => doc.set_attr(rule, "score", dice.pick(&SCORES)),
        }
        for inner in 0..dice.between(1, 2) {
            let attribute = dice.pick(&["wants-%1", "wants-%2", "wants-%3", "%1-score", "wants-%", "%0"]);
            let operation = dice.pick(&["defined", "not_defined", "eq", "gt", "ne"]);
            let expression = doc.append_with(
                rule,
                "expression",
                &[("id", &format!("{id}-{inner}")), ("attribute", attribute), ("operation", operation)],
            );
            if !operation.ends_with("defined") {
                doc.set_attr(expression, "value", dice.pick(&["1", "2", "x"]));
            }
        }
    }
    Some(())
}

/// Further sets of cluster options, some with scores and rules.
pub fn options_twice(doc: &mut Document, dice: &mut Dice) -> Option<()> {
    let section = configuration(doc, &["crm_config"])?;
    for number in 0..dice.between(1, 3) {
        let id = format!("theme-options-{number}");
        let set = doc.append_with(section, "cluster_property_set", &[("id", &id)]);
        if dice.chance(50) {
            doc.set_attr(set, "score", dice.pick(&["5", "-5", "INFINITY", "0"]));
        }
        if dice.chance(50) {
            let rule = doc.append_with(set, "rule", &[("id", &format!("{id}-rule"))]);
            let start = dice.pick(&["2019-01-01", "2021-01-01", "2020-01-01 11:00:00Z"]);
            let attrs = [("id", &*format!("{id}-date")), ("operation", "gt"), ("start", start)];
            doc.append_with(rule, "date_expression", &attrs);
        }
        for (name, values) in [
            ("no-quorum-policy", &["stop", "freeze", "ignore", "demote", "fence"][..]),
            ("maintenance-mode", &["false", "false", "true"]),
            ("stonith-enabled", &["true", "false"]),
            ("placement-strategy", &["default", "balanced", "minimal"]),
            ("node-pending-timeout", &["0", "10min", "1h", "5s"]),
            ("symmetric-cluster", &["true", "true", "false"]),
            ("stop-all-resources", &["false", "false", "true"]),
        ] {
            if dice.chance(30) {
                let attrs = [("id", &*format!("{id}-{name}")), ("name", name), ("value", dice.pick(values))];
                doc.append_with(set, "nvpair", &attrs);
            }
        }
    }
    Some(())
}

/// Marks nodes as unfenced by some devices, with those devices' current or former parameters.
pub fn unfenced(doc: &mut Document, dice: &mut Dice) -> Option<()> {
    option(doc, "stonith-enabled", "true")?;
    let all = resources(doc, &["primitive"]).into_iter();
    let devices: Vec<NodeId> = all.filter(|at| doc.attr(*at, "class") == Some("stonith")).collect();
    let mut lists = [String::new(), String::new()];
    for device in devices {
        set_pair(doc, device, "meta_attributes", "provides", "unfencing");
        let (id, kind) = (doc.attr(device, "id")?.to_string(), doc.attr(device, "type")?.to_string());
        let sets = doc.element(device).children_named("instance_attributes");
        let mut params: BTreeMap<Str, Str> = BTreeMap::new();
        for pair in sets.flat_map(|set| set.children_named("nvpair")) {
            params.insert(pair.attr("name")?.into(), pair.attr("value").unwrap_or("").into());
        }
        for list in &mut lists {
            let digest = match dice.roll(4) {
                0 => "00000000000000000000000000000000".into(),
                _ => params_digest(&params),
            };
            *list += &format!("{id}:{kind}:{digest},");
        }
    }
    for state in elements(doc, "node_state") {
        let id = doc.attr(state, "id").unwrap_or("x").to_string();
        let known = doc.child(state, "transient_attributes");
        let owner = known.unwrap_or_else(|| doc.append_with(state, "transient_attributes", &[("id", &id)]));
        if dice.chance(80) {
            let when = (NOW_S - 4000).to_string();
            set_pair(
                doc,
                owner,
                "instance_attributes",
                "#node-unfenced",
                if dice.chance(90) { &when } else { "0" },
            );
        }
        for (name, list) in ["#digests-all", "#digests-secure"].iter().zip(&lists) {
            if dice.chance(80) {
                set_pair(doc, owner, "instance_attributes", name, list);
            }
        }
    }
    let everything = resources(doc, &["primitive", "group", "clone"]);
    for rsc in everything {
        if dice.chance(40) {
            set_pair(doc, rsc, "meta_attributes", "requires", dice.pick(&["unfencing", "fencing", "quorum"]));
        }
    }
    Some(())
}

/// Colocations by a node attribute that only some nodes have.
pub fn neighbours(doc: &mut Document, dice: &mut Dice) -> Option<()> {
    let constraints = configuration(doc, &["constraints"])?;
    let mut owners = elements(doc, "node");
    owners.extend(elements(doc, "transient_attributes"));
    for owner in owners {
        for name in ["room", "rack"] {
            if dice.chance(50) {
                set_pair(doc, owner, "instance_attributes", name, dice.pick(&["1", "2", "3", ""]));
            }
        }
    }
    let all = ids(doc, &resources(doc, &["primitive", "group", "clone", "bundle"]));
    let nodes = remotes(doc);
    for number in 0..dice.between(1, 5) {
        let [a, b] = &dice.some(&all, 2)[..] else { return None };
        let (id, score) = (format!("theme-neighbours-{number}"), dice.pick(&SCORES));
        let attrs = [("id", &*id), ("rsc", a), ("with-rsc", b), ("score", score)];
        let at = doc.append_with(constraints, "rsc_colocation", &attrs);
        doc.set_attr(at, "node-attribute", dice.pick(&["room", "rack", "#uname", "#id", "#kind"]));
        for name in ["rsc-role", "with-rsc-role"] {
            if dice.chance(25) {
                doc.set_attr(at, name, dice.pick(&ROLES));
            }
        }
        if dice.chance(20) {
            doc.set_attr(at, "influence", dice.pick(&["true", "false"]));
        }
    }
    if !nodes.is_empty() && dice.chance(50) {
        let (rsc, node) = (dice.name(&all), dice.name(&nodes));
        let attrs = [("id", "theme-neighbours"), ("rsc", &*rsc), ("node", &*node), ("score", "500")];
        doc.append_with(constraints, "rsc_location", &attrs);
    }
    Some(())
}
