//! The cluster in the form of `/remote/status`: nodes, resources with their states, constraints and ACLs.

use base::Role;
use cib_model::nvset::{self, NvPair, NvSet, SetKind};
use cib_model::status::ResourceHistory;
use cib_model::text::is_true;
use serde_json::{Map, Value, json};
use xml::{Document, Element};

/// Agent exit codes that are not failures: running, promoted, degraded and pending.
const HARMLESS: [i64; 4] = [0, 8, 190, 193];
const NOT_RUNNING: i64 = 7;

fn attributes(element: Element<'_>) -> Map<String, Value> {
    element.attrs().map(|(name, value)| (name.to_string(), value.into())).collect()
}

/// The pairs in all sets of a kind, except for references to other pairs.
fn pairs(element: Element<'_>, kind: SetKind) -> Vec<Value> {
    let json = |pair: NvPair<'_>| {
        Some(json!({"id": pair.id()?, "name": pair.name()?, "value": pair.value().unwrap_or("")}))
    };
    nvset::own_pairs(element, kind).filter_map(json).collect()
}

fn value<'a>(element: Element<'a>, kind: SetKind, name: &str) -> Option<&'a str> {
    nvset::own_pairs(element, kind).filter(|pair| pair.is_named(name)).find_map(NvPair::value)
}

/// The CIB and `crm_mon`'s XML.
pub struct Entities<'a> {
    pub cib: &'a Document,
    pub state: &'a Document,
    /// Whether the operation history is included.
    pub with_operations: bool,
}

impl<'a> Entities<'a> {
    fn section(&self, name: &str) -> impl Iterator<Item = Element<'a>> {
        let found = self.cib.root_element().path(&["configuration", name]);
        found.into_iter().flat_map(|section| section.children())
    }

    /// The configured resources with their members.
    pub fn resources(&self) -> Vec<Value> {
        self.section("resources").filter_map(|resource| self.resource(resource, None, false)).collect()
    }

    fn resource(&self, element: Element<'a>, parent: Option<&str>, is_off: bool) -> Option<Value> {
        let role = value(element, SetKind::Meta, "target-role");
        let is_off = is_off || role.is_some_and(|role| role.eq_ignore_ascii_case("stopped"));
        let mut all = json!({
            "id": element.attr("id"), "error_list": [], "warning_list": [], "parent_id": parent,
            "meta_attr": pairs(element, SetKind::Meta), "disabled": is_off,
        });
        let members = || -> Vec<Value> {
            let inside = element.children().filter(|child| matches!(child.name(), "primitive" | "group"));
            inside.filter_map(|member| self.resource(member, element.attr("id"), is_off)).collect()
        };
        match element.name() {
            "primitive" => self.primitive(element, is_off, &mut all),
            "group" => {
                all["class_type"] = "group".into();
                let members = members();
                all["status"] = if is_off { "disabled".into() } else { group_status(&members).into() };
                all["members"] = members.into();
            }
            "clone" | "master" => {
                let member = members().into_iter().next()?;
                let is_promotable =
                    element.name() == "master" || is_true(value(element, SetKind::Meta, "promotable"));
                let is_promoted = [Role::Promoted.as_str(), Role::Promoted.former_name()]
                    .iter()
                    .any(|role| has_role(&member, role));
                all["class_type"] = "clone".into();
                all["promotable"] = is_promotable.into();
                all["status"] = match member["status"].as_str() {
                    _ if is_off => "disabled".into(),
                    Some("running") if is_promotable && !is_promoted => "partially running".into(),
                    _ => member["status"].clone(),
                };
                if is_promotable && !is_promoted && !is_off {
                    let text = "Resource is promotable but has not been promoted on any node.";
                    all["warning_list"] = json!([{"message": text, "type": "no_master"}]);
                }
                all["member"] = member;
            }
            // pcs-web-ui does not support bundles.
            _ => return None,
        }
        Some(all)
    }

    fn primitive(&self, element: Element<'a>, is_off: bool, all: &mut Value) {
        let text = |name: &str| element.attr(name).unwrap_or("");
        let id = text("id");
        let is_device = text("class") == "stonith";
        let provider = element.attr("provider").map(|provider| format!("::{provider}")).unwrap_or_default();
        let states = self.states(id);
        let (operations, failures) = self.operations(id);
        let is = |name: &str| states.iter().any(|state| state[name] == true);
        let status = match () {
            () if is_off && !is_device => "disabled",
            () if is("active") => "running",
            () if is("failed") || !failures.is_empty() => "failed",
            () => "blocked",
        };
        let issues = if status == "failed" { "error_list" } else { "warning_list" };
        all[issues] = failures.into();
        let more = json!({
            "class_type": "primitive", "status": status, "disabled": is_off && !is_device, "stonith": is_device,
            "agentname": format!("{}{provider}:{}", text("class"), text("type")), "class": text("class"),
            "provider": element.attr("provider"), "type": text("type"), "crm_status": states, "operations": operations,
            "instance_attr": pairs(element, SetKind::Instance), "utilization": pairs(element, SetKind::Utilization),
        });
        if let (Some(all), Value::Object(more)) = (all.as_object_mut(), more) {
            all.extend(more);
        }
    }

    /// The state of each instance of a resource.
    fn states(&self, id: &str) -> Vec<Value> {
        let list = self.state.root_element().child("resources");
        let all = list.into_iter().flat_map(|list| list.descendants());
        let own = all.filter(|element| {
            element.name() == "resource"
                && element.attr("id").and_then(|own| own.split(':').next()) == Some(id)
        });
        own.map(|state| {
            let is = |name: &str| state.attr(name) == Some("true");
            let node = state.child("node").map(|node| {
                json!({"name": node.attr("name"), "id": node.attr("id"), "cached": node.attr("cached") == Some("true")})
            });
            json!({
                "id": state.attr("id"), "resource_agent": state.attr("resource_agent"), "managed": is("managed"),
                "failed": is("failed"), "role": state.attr("role"), "active": is("active"), "orphaned": is("orphaned"),
                "failure_ignored": is("failure_ignored"), "blocked": is("blocked"), "pending": state.attr("pending"),
                "nodes_running_on": state.attr("nodes_running_on").and_then(|n| n.parse::<i64>().ok()).unwrap_or(0),
                "target_role": state.attr("target_role"), "node": node,
            })
        })
        .collect()
    }

    /// The operation history of a resource, and its failed operations.
    fn operations(&self, id: &str) -> (Vec<Value>, Vec<Value>) {
        let (mut all, mut failures) = (Vec::new(), Vec::new());
        for state in cib_model::status::nodes(self.cib).filter(|_| self.with_operations) {
            let own =
                state.histories().filter(|one| one.id().and_then(|own| own.split(':').next()) == Some(id));
            for record in own.flat_map(ResourceHistory::records) {
                let operation = record.element();
                let number =
                    |name: &str| operation.attr(name).and_then(|text| text.parse::<i64>().ok()).unwrap_or(0);
                let mut entry = Map::new();
                for name in [
                    "crm-debug-origin",
                    "crm_feature_set",
                    "exit-reason",
                    "id",
                    "op-digest",
                    "op-force-restart",
                    "op-restart-digest",
                    "operation",
                    "operation_key",
                    "transition-key",
                    "transition-magic",
                ] {
                    entry.insert(name.replace('-', "_"), operation.attr(name).into());
                }
                for name in ["call-id", "exec-time", "interval", "last-rc-change", "last-run", "queue-time"] {
                    entry.insert(name.replace('-', "_"), number(name).into());
                }
                let code = record.exit().map_or(0, |exit| i64::from(exit.0));
                entry.insert("op_status".into(), record.status_code().unwrap_or(0).into());
                entry.insert("rc_code".into(), code.into());
                let node = record.node().or(state.name());
                entry.insert("on_node".into(), node.into());
                all.push(Value::Object(entry));
                let verb = operation.attr("operation").unwrap_or("?");
                let is_probe = verb == "monitor" && code == NOT_RUNNING;
                if !HARMLESS.contains(&code) && !is_probe {
                    let why = record.exit_reason();
                    let why = why.map(|why| format!(": {why}")).unwrap_or_default();
                    let text = format!("Failed to {verb} {id} on node {}{why}", node.unwrap_or("?"));
                    failures.push(json!({ "message": text }));
                }
            }
        }
        (all, failures)
    }

    /// The constraints by kind. A location constraint with rules is listed by its rules.
    pub fn constraints(&self) -> Value {
        let mut all: Map<String, Value> = Map::new();
        // pcs-web-ui does not support location constraints with resource sets.
        let is_known =
            |one: &Element<'_>| one.name() != "rsc_location" || one.child("resource_set").is_none();
        for constraint in self.section("constraints").filter(is_known) {
            let rules: Vec<Element<'_>> = constraint.children_named("rule").collect();
            let mut found: Vec<Value> = Vec::new();
            for rule in &rules {
                let mut one = attributes(*rule);
                one.remove("boolean-op");
                let pattern = if constraint.attr("rsc-pattern").is_some() { "rsc-pattern" } else { "rsc" };
                one.insert(pattern.into(), constraint.attr(pattern).into());
                one.insert("rule_string".into(), expression(*rule).into());
                found.push(Value::Object(one));
            }
            if rules.is_empty() {
                let mut one = attributes(constraint);
                let sets: Vec<Value> = constraint
                    .children_named("resource_set")
                    .map(|set| {
                        let mut all = attributes(set);
                        let ids: Vec<Value> =
                            set.children_named("resource_ref").map(|r| r.attr("id").into()).collect();
                        all.insert("resources".into(), ids.into());
                        Value::Object(all)
                    })
                    .collect();
                if !sets.is_empty() {
                    one.insert("sets".into(), sets.into());
                }
                found.push(Value::Object(one));
            }
            if let Some(list) = all.entry(constraint.name()).or_insert_with(|| json!([])).as_array_mut() {
                list.extend(found);
            }
        }
        Value::Object(all)
    }

    pub fn access_rules(&self) -> Value {
        let mut all = json!({"role": {}, "group": {}, "user": {}, "target": {}});
        for rule in self.section("acls") {
            let Some(id) = rule.attr("id") else { continue };
            let roles: Vec<Value> = rule.children_named("role").map(|role| role.attr("id").into()).collect();
            match rule.name() {
                "acl_role" => {
                    let permissions = rule.children_named("acl_permission").filter_map(|one| {
                        let xpath = one.attr("xpath").map(|xpath| format!("xpath {xpath}"));
                        let place = xpath.or(one.attr("reference").map(|id| format!("id {id}")))?;
                        Some(format!("{} {place} ({})", one.attr("kind")?, one.attr("id")?))
                    });
                    all["role"][id] = json!({"description": rule.attr("description").unwrap_or(""),
                        "permissions": permissions.collect::<Vec<_>>()});
                }
                "acl_group" => all["group"][id] = roles.into(),
                "acl_target" => {
                    all["target"][id] = roles.clone().into();
                    all["user"][id] = roles.into();
                }
                _ => {}
            }
        }
        all
    }

    pub fn alerts(&self) -> Vec<Value> {
        let common = |one: Element<'_>| {
            json!({"id": one.attr("id"), "description": one.attr("description").unwrap_or(""),
                "instance_attributes": pairs(one, SetKind::Instance), "meta_attributes": pairs(one, SetKind::Meta)})
        };
        let alert = |alert: Element<'_>| {
            let mut all = common(alert);
            all["path"] = alert.attr("path").into();
            all["recipient_list"] = alert
                .children_named("recipient")
                .map(|recipient| {
                    let mut all = common(recipient);
                    all["value"] = recipient.attr("value").into();
                    all
                })
                .collect();
            all
        };
        self.section("alerts").map(alert).collect()
    }

    pub fn fence_levels(&self) -> Value {
        let mut all: Map<String, Value> = Map::new();
        let mut levels: Vec<Element<'_>> = self.section("fencing-topology").collect();
        levels.sort_by_key(|level| level.attr("index").and_then(|index| index.parse::<u32>().ok()));
        for level in levels {
            let Some(target) = level.attr("target") else { continue };
            let entry = json!({"level": level.attr("index"), "devices": level.attr("devices")});
            if let Some(list) = all.entry(target).or_insert_with(|| json!([])).as_array_mut() {
                list.push(entry);
            }
        }
        Value::Object(all)
    }

    /// The pairs of each node.
    pub fn of_nodes(&self, kind: SetKind) -> Value {
        let nodes = self
            .section("nodes")
            .filter_map(|node| Some((node.attr("uname")?.to_string(), pairs(node, kind))));
        Value::Object(
            nodes.filter(|(_, pairs)| !pairs.is_empty()).map(|(name, pairs)| (name, pairs.into())).collect(),
        )
    }

    pub fn settings(&self) -> Value {
        let pairs = self.section("crm_config").filter_map(NvSet::of).flat_map(NvSet::pairs);
        Value::Object(
            pairs.filter_map(NvPair::entry).map(|(name, value)| (name.to_string(), value.into())).collect(),
        )
    }

    pub fn groups(&self) -> Vec<&str> {
        let all = self.section("resources").flat_map(|resource| resource.descendants());
        all.filter(|element| element.name() == "group").filter_map(|group| group.attr("id")).collect()
    }
}

fn has_role(resource: &Value, role: &str) -> bool {
    let own =
        resource["crm_status"].as_array().is_some_and(|all| all.iter().any(|state| state["role"] == role));
    own || resource["members"]
        .as_array()
        .is_some_and(|members| members.iter().any(|member| has_role(member, role)))
}

/// A group has the status of its first member, but is partially running if another member is not running.
fn group_status(members: &[Value]) -> String {
    let status = |member: &Value| member["status"].as_str().unwrap_or("blocked").to_string();
    let first = members.first().map_or_else(|| "running".into(), status);
    let all_run = members.iter().all(|member| status(member) == "running");
    if first == "running" && !all_run { "partially running".into() } else { first }
}

/// A rule as text.
fn expression(rule: Element<'_>) -> String {
    let glue = format!(" {} ", rule.attr("boolean-op").unwrap_or("and"));
    let part = |part: Element<'_>| {
        let text = |name: &str| part.attr(name).unwrap_or("");
        match part.name() {
            "rule" => Some(format!("({})", expression(part))),
            "expression" if text("operation").contains("defined") => {
                Some(format!("{} {}", text("operation"), text("attribute")))
            }
            "expression" => Some(format!("{} {} {}", text("attribute"), text("operation"), text("value"))),
            "date_expression" => {
                let spec = part.children().flat_map(|spec| spec.attrs()).filter(|(name, _)| *name != "id");
                let spec = spec.map(|(name, value)| format!(" {name}={value}")).collect::<String>();
                let limits = ["start", "end"].into_iter().filter_map(|name| part.attr(name));
                let limits = limits.map(|limit| format!(" {limit}")).collect::<Vec<_>>().join(" to");
                Some(format!("date {}{limits}{spec}", text("operation")))
            }
            _ => None,
        }
    };
    rule.children().filter_map(part).collect::<Vec<_>>().join(&glue)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib><configuration><crm_config><cluster_property_set id='p'><nvpair id='p1' name='stonith-enabled' \
        value='false'/></cluster_property_set></crm_config><nodes><node id='1' uname='n1'><instance_attributes id='n'>\
        <nvpair id='n-a' name='a' value='b'/></instance_attributes></node></nodes><resources><group id='G'><primitive id='A' \
        class='ocf' provider='heartbeat' type='IPaddr2'/><primitive id='B' class='ocf' provider='pacemaker' type='Dummy'/></group>\
        <clone id='C'><meta_attributes id='m'><nvpair id='m1' name='promotable' value='true'/></meta_attributes><primitive id='S' \
        class='ocf' provider='pacemaker' type='Stateful'/></clone></resources><constraints><rsc_location id='l' rsc='A'><rule \
        id='r' score='5' boolean-op='or'><expression id='e' attribute='#uname' operation='eq' value='n1'/><expression id='f' \
        attribute='x' operation='defined'/></rule></rsc_location><rsc_order id='o'><resource_set id='s'><resource_ref id='A'/>\
        </resource_set></rsc_order></constraints></configuration><status><node_state uname='n1'><lrm><lrm_resources><lrm_resource \
        id='B'><lrm_rsc_op id='x' operation='start' rc-code='1' exit-reason='no disk'/></lrm_resource></lrm_resources></lrm>\
        </node_state></status></cib>";
    const STATE: &str = "<pacemaker-result><resources><group id='G'><resource id='A' role='Started' active='true' failed='false'>\
        <node name='n1' id='1'/></resource></group><clone id='C'><resource id='S' role='Unpromoted' active='true'/></clone>\
        </resources></pacemaker-result>";

    #[test]
    fn resources_have_the_states_that_web_interfaces_know() {
        let (cib, state) = (Document::parse(CIB).unwrap(), Document::parse(STATE).unwrap());
        let entities = Entities { cib: &cib, state: &state, with_operations: true };
        let resources = entities.resources();
        assert_eq!(
            (&resources[0]["status"], &resources[0]["members"][1]["status"]),
            (&json!("partially running"), &json!("failed"))
        );
        assert_eq!(
            resources[0]["members"][1]["error_list"][0]["message"],
            "Failed to start B on node n1: no disk"
        );
        assert_eq!(
            (&resources[1]["status"], &resources[1]["warning_list"][0]["type"]),
            (&json!("partially running"), &json!("no_master"))
        );
        assert_eq!(resources[0]["members"][0]["agentname"], "ocf::heartbeat:IPaddr2");
        let constraints = entities.constraints();
        assert_eq!(
            constraints["rsc_location"][0],
            json!({"id": "r", "score": "5", "rsc": "A", "rule_string": "#uname eq n1 or defined x"})
        );
        assert_eq!(constraints["rsc_order"][0]["sets"][0]["resources"], json!(["A"]));
        assert_eq!(entities.of_nodes(SetKind::Instance)["n1"][0]["value"], "b");
    }

    /// pcs-web-ui shows nothing of a cluster if any part of the response has an unknown form.
    #[test]
    fn unsupported_elements_are_omitted() {
        let cib = CIB
            .replace(
                "<rsc_order",
                "<rsc_location id='k' node='n1' score='1'><resource_set id='t'><resource_ref id='A'/>\
                </resource_set></rsc_location><rsc_order",
            )
            .replace(
                "<nvpair id='m1' name='promotable' value='true'/>",
                "<nvpair id='m1' name='promotable' value='yes'/><nvpair id-ref='n-a'/>",
            );
        let (cib, state) = (Document::parse(&cib).unwrap(), Document::parse(STATE).unwrap());
        let entities = Entities { cib: &cib, state: &state, with_operations: true };
        assert_eq!(entities.constraints()["rsc_location"].as_array().unwrap().len(), 1);
        let clone = &entities.resources()[1];
        assert_eq!(clone["meta_attr"], json!([{"id": "m1", "name": "promotable", "value": "yes"}]));
        assert_eq!(clone["promotable"], true);
    }
}
