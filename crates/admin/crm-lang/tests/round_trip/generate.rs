//! Builds valid configurations from a list of choices, with names and values that are awkward for the syntax.

use xml::{Document, NodeId};

const TEXTS: &[&str] = &[
    "a",
    "b",
    "1",
    "10s",
    "x-y.z",
    "",
    "two words",
    " edge ",
    "a  b",
    "it's",
    "say \"hi\"",
    "back\\slash",
    "end\\",
    "\\\"",
    "\\\\",
    "a=b",
    "a:b",
    "5:",
    "#x",
    "$x",
    "@x",
    "<<",
    "<&>",
    "line\nbreak",
    "tab\t",
    "cr\r",
    "é\u{a0}ü",
    "meta",
    "op",
    "rule",
    "and",
    "date",
    "to",
    "}",
    "(",
    "param{x}",
    "description",
    "hours",
    "read",
];
/// Ids that are keywords too.
const IDS: &[&str] =
    &["meta", "params", "rule", "op", "xml", "inf", "to", "read", "network", "_rsc_set_", "Mandatory"];
const SCORES: &[&str] = &["0", "5", "-7", "+3", "INFINITY", "-INFINITY", "+INFINITY"];
const ROLES: &[&str] = &["Started", "Promoted", "Slave"];
const BOOLEANS: &[&str] = &["true", "false", "0"];

struct Builder<'c> {
    choices: std::slice::Iter<'c, u8>,
    doc: Document,
    /// The names and ids of the elements so far.
    made: Vec<(&'static str, String)>,
}

impl Builder<'_> {
    fn below(&mut self, limit: usize) -> usize {
        usize::from(self.choices.next().copied().unwrap_or_default()) % limit
    }

    fn rarely(&mut self) -> bool {
        self.below(6) == 5
    }

    fn pick(&mut self, values: &[&'static str]) -> &'static str {
        // Most values are ordinary, so that most objects have a statement and not `xml`.
        let limit = if values == TEXTS && self.below(3) != 2 { 5 } else { values.len() };
        values[self.below(limit)]
    }

    fn must(&mut self, element: NodeId, name: &str, values: &[&'static str]) {
        let value = self.pick(values);
        self.doc.set_attr(element, name, value);
    }

    fn may(&mut self, element: NodeId, name: &str, values: &[&'static str]) {
        if self.rarely() {
            self.must(element, name, values);
        }
    }

    fn add(&mut self, parent: NodeId, name: &'static str) -> NodeId {
        let keyword =
            self.rarely().then(|| self.pick(IDS)).filter(|id| self.made.iter().all(|(_, taken)| taken != id));
        let id = keyword.map_or_else(|| format!("id{}", self.made.len()), str::to_string);
        let element = self.doc.append_with(parent, name, &[("id", &id)]);
        self.made.push((name, id));
        element
    }

    fn some(
        &mut self,
        parent: NodeId,
        name: &'static str,
        counts: std::ops::Range<usize>,
        fill: fn(&mut Self, NodeId),
    ) {
        for _ in 0..counts.start + self.below(counts.len()) {
            let element = self.add(parent, name);
            fill(self, element);
        }
    }

    /// The id of an earlier element with one of these names.
    fn existing(&mut self, names: &[&str]) -> Option<String> {
        let ids: Vec<String> =
            self.made.iter().filter(|(name, _)| names.contains(name)).map(|(_, id)| id.clone()).collect();
        ids.get(self.below(ids.len().max(1))).cloned()
    }

    fn refer(&mut self, element: NodeId, attribute: &str) {
        let id =
            self.existing(&["primitive", "group", "clone", "master", "bundle", "template", "tag"]).unwrap();
        self.doc.set_attr(element, attribute, &id);
    }

    /// Adds an element, or sometimes a reference to an earlier one.
    fn shareable(&mut self, parent: NodeId, name: &'static str) -> Option<NodeId> {
        if self.rarely()
            && let Some(id) = self.existing(&[name])
        {
            self.doc.append_with(parent, name, &[("id-ref", &id)]);
            return None;
        }
        Some(self.add(parent, name))
    }

    fn rule(&mut self, parent: NodeId) {
        let Some(rule) = self.shareable(parent, "rule") else { return };
        match self.below(8) {
            7 => {}
            6 => self.must(rule, "score-attribute", TEXTS),
            _ => self.must(rule, "score", SCORES),
        }
        self.may(rule, "boolean-op", &["or", "and"]);
        self.may(rule, "role", ROLES);
        self.some(rule, "expression", 1..3, |b, expression| {
            b.must(expression, "attribute", TEXTS);
            b.must(expression, "operation", &["eq", "lte", "defined"]);
            if b.doc.attr(expression, "operation") != Some("defined") || b.rarely() {
                b.must(expression, "value", TEXTS);
                b.may(expression, "type", &["string", "number"]);
                b.may(expression, "value-source", &["param", "literal"]);
            }
        });
        self.some(rule, "date_expression", 0..2, |b, date| {
            b.must(date, "operation", &["gt", "in_range", "date_spec"]);
            match b.doc.attr(date, "operation") {
                Some("date_spec") => {
                    return b.some(date, "date_spec", 1..2, |b, spec| b.must(spec, "hours", TEXTS));
                }
                Some("in_range") => {
                    b.some(date, "duration", 0..2, |b, duration| b.must(duration, "weeks", TEXTS))
                }
                _ => {}
            }
            b.must(date, "start", TEXTS);
        });
        if self.rarely() {
            self.rule(rule);
        }
    }

    fn sets(&mut self, owner: NodeId, names: &[&'static str]) {
        for _ in 0..self.below(3) {
            let name = self.pick(names);
            let Some(set) = self.shareable(owner, name) else { continue };
            self.may(set, "score", SCORES);
            if self.rarely() {
                self.rule(set);
            }
            for _ in 0..self.below(4) {
                let Some(pair) = self.shareable(set, "nvpair") else { continue };
                self.must(pair, "name", TEXTS);
                if !self.rarely() {
                    self.must(pair, "value", TEXTS);
                }
            }
        }
    }

    fn described(&mut self, element: NodeId) {
        self.may(element, "description", TEXTS);
        if self.rarely() {
            let comment = self.pick(&["# note", " plain ", "two\n lines", "#end\\", "# it's"]);
            self.doc.append_comment(element, comment);
        }
        self.sets(element, &["instance_attributes", "meta_attributes"]);
    }

    fn primitive(&mut self, element: NodeId) {
        if self.doc.name(element) == "primitive"
            && self.rarely()
            && let Some(template) = self.existing(&["template"])
        {
            self.doc.set_attr(element, "template", &template);
        } else {
            self.must(element, "class", &["ocf", "systemd", "stonith"]);
            self.must(element, "type", &["Dummy", "fence_x", "a@b:c", "meta", "a b"]);
            if self.doc.attr(element, "class") == Some("ocf") {
                self.must(element, "provider", &["heartbeat", "pacemaker"]);
            }
        }
        self.described(element);
        if self.below(2) == 1 {
            let list = if self.rarely() {
                self.add(element, "operations")
            } else {
                self.doc.append(element, "operations")
            };
            self.some(list, "op", 0..3, |b, op| {
                b.must(op, "name", &["monitor", "start"]);
                b.must(op, "interval", &["0", "10s", "soon"]);
                b.may(op, "role", ROLES);
                b.described(op);
            });
        }
    }

    fn group(&mut self, group: NodeId) {
        self.described(group);
        self.some(group, "primitive", 1..3, Self::primitive);
    }

    fn clone_of(&mut self, clone: NodeId) {
        if self.below(2) == 1 {
            self.some(clone, "group", 1..2, Self::group)
        } else {
            self.some(clone, "primitive", 1..2, Self::primitive)
        }
        self.described(clone);
    }

    fn bundle(&mut self, bundle: NodeId) {
        let runtime = self.doc.append(bundle, "podman");
        self.must(runtime, "image", TEXTS);
        let network = self.doc.append(bundle, "network");
        self.some(network, "port-mapping", 0..2, |b, mapping| b.must(mapping, "port", &["80"]));
        self.described(bundle);
        self.some(bundle, "primitive", 0..2, Self::primitive);
    }

    /// Gives a constraint resource sets, or else these attributes.
    fn constrain(&mut self, constraint: NodeId, attributes: &[&str]) {
        if self.below(2) == 0 {
            return attributes.iter().for_each(|name| self.refer(constraint, name));
        }
        self.some(constraint, "resource_set", 1..3, |b, set| {
            b.may(set, "sequential", BOOLEANS);
            b.may(set, "require-all", BOOLEANS);
            b.may(set, "role", ROLES);
            b.may(set, "action", &["stop"]);
            for _ in 0..=b.below(3) {
                let member = b.doc.append(set, "resource_ref");
                b.refer(member, "id");
            }
        });
    }

    fn constraints(&mut self, section: NodeId) {
        self.some(section, "rsc_location", 0..3, |b, location| {
            if b.rarely() {
                b.must(location, "rsc-pattern", TEXTS)
            } else {
                b.constrain(location, &["rsc"])
            }
            if b.below(2) == 1 {
                return b.rule(location);
            }
            b.must(location, "score", SCORES);
            b.must(location, "node", TEXTS);
        });
        self.some(section, "rsc_colocation", 0..3, |b, colocation| {
            b.must(colocation, "score", SCORES);
            b.constrain(colocation, &["rsc", "with-rsc"]);
        });
        self.some(section, "rsc_order", 0..3, |b, order| {
            if b.rarely() {
                b.must(order, "score", SCORES)
            } else {
                b.may(order, "kind", &["Optional"])
            }
            b.may(order, "symmetrical", BOOLEANS);
            b.constrain(order, &["first", "then"]);
        });
        self.some(section, "rsc_ticket", 0..2, |b, ticket| {
            b.must(ticket, "ticket", TEXTS);
            b.constrain(ticket, &["rsc"]);
        });
    }

    fn access(&mut self, section: NodeId) {
        self.some(section, "acl_role", 1..2, |b, role| {
            b.some(role, "acl_permission", 0..3, |b, permission| {
                b.must(permission, "kind", &["read", "deny"]);
                match b.existing(&["primitive", "op", "nvpair", "expression"]).filter(|_| b.below(2) == 1) {
                    Some(id) => b.doc.set_attr(permission, "reference", &id),
                    None => b.must(
                        permission,
                        "xpath",
                        &["/cib", "//nodes/node[@uname='n1']", "//*[@id=\"a b\"]"],
                    ),
                }
            });
        });
        let (user, role) = (self.doc.append(section, "acl_target"), self.existing(&["acl_role"]).unwrap());
        self.refer(user, "id");
        self.doc.append_with(user, "role", &[("id", &role)]);
    }

    fn alert(&mut self, alert: NodeId) {
        self.must(alert, "path", TEXTS);
        self.described(alert);
        self.some(alert, "recipient", 0..3, |b, recipient| {
            b.must(recipient, "value", TEXTS);
            b.described(recipient);
        });
        self.sets(alert, &["meta_attributes"]);
    }
}

pub fn configuration(choices: &[u8]) -> Document {
    let doc =
        Document::parse("<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'/>")
            .unwrap();
    let mut b = Builder { choices: choices.iter(), doc, made: Vec::new() };
    let top = b.doc.append(b.doc.root(), "configuration");
    let [config, defaults, nodes, resources, constraints, tags, topology, acls, alerts] = [
        "crm_config",
        "op_defaults",
        "nodes",
        "resources",
        "constraints",
        "tags",
        "fencing-topology",
        "acls",
        "alerts",
    ]
    .map(|name| b.doc.append(top, name));
    b.sets(config, &["cluster_property_set"]);
    b.sets(defaults, &["meta_attributes"]);
    for name in ["n1", "n2.example.com"] {
        let node = b.doc.append_with(nodes, "node", &[("id", name), ("uname", name)]);
        b.may(node, "id", if name == "n1" { &["1", "a b"] } else { &["2"] });
        b.may(node, "type", &["member", "remote"]);
        b.sets(node, &["instance_attributes", "utilization"]);
    }
    b.some(resources, "template", 0..2, Builder::primitive);
    b.some(resources, "primitive", 1..3, Builder::primitive);
    b.some(resources, "group", 0..2, Builder::group);
    b.some(resources, "clone", 0..2, Builder::clone_of);
    b.some(resources, "master", 0..2, Builder::clone_of);
    b.some(resources, "bundle", 0..2, Builder::bundle);
    b.some(tags, "tag", 0..2, |b, tag| {
        let entry = b.doc.append(tag, "obj_ref");
        b.refer(entry, "id");
    });
    b.constraints(constraints);
    b.some(topology, "fencing-level", 0..4, |b, level| {
        let target = b.pick(&["target", "target", "target-pattern"]);
        b.must(level, target, &["n1", "n2.example.com", "a b"]);
        b.must(level, "index", &["1", "1", "2"]);
        b.must(level, "devices", &["a", "a,b"]);
    });
    b.access(acls);
    b.some(alerts, "alert", 0..2, Builder::alert);
    b.doc
}
