//! The calls by which web interfaces change resources, constraints, access rules and attributes: `/remote/update_resource` and
//! others. Each is a few calls of the library or commands of pcs; what differs is how its answer is worded.

use std::collections::HashMap;
use std::path::Path;
use std::time::Duration;

use serde_json::{Map, Value, json};

use crate::auth::access::Access;
use crate::auth::user::User;
use crate::http::answer::Answer;
use crate::worker::client::Order;
use crate::worker::{client, command};

/// Time for one command.
const LIMIT: Duration = Duration::from_secs(600);

/// The fields of a call; what is missing is empty.
pub struct Form<'a>(pub &'a HashMap<String, String>);

impl Form<'_> {
    fn text(&self, name: &str) -> String {
        self.0.get(name).cloned().unwrap_or_default()
    }

    /// Nothing when it is missing or empty.
    fn given(&self, name: &str) -> Option<String> {
        self.0.get(name).filter(|text| !text.is_empty()).cloned()
    }

    fn is_forced(&self) -> bool {
        self.given("force").is_some()
    }

    /// Fields whose names begin so, without that beginning, in their order.
    fn starting<'b>(&'b self, start: &'b str) -> Vec<(&'b str, &'b str)> {
        let fields =
            self.0.iter().filter_map(|(name, value)| Some((name.strip_prefix(start)?, value.as_str())));
        let mut found: Vec<_> = fields.collect();
        found.sort_unstable();
        found
    }

    /// Options of an agent: some forms send them only when they have a value.
    fn parameters(&self) -> Vec<(&str, &str)> {
        let optional = self.starting("_res_paramempty_").into_iter().filter(|(_, value)| !value.is_empty());
        self.starting("_res_paramne_").into_iter().chain(optional).collect()
    }
}

/// Something that a call does.
pub enum Step {
    /// A command of pcs: its options, and its words.
    Pcs(Vec<&'static str>, Vec<String>),
    Call(&'static str, Value),
    /// The same, where it does not matter if it is done already.
    Ensure(&'static str, Value),
}

fn pcs<const N: usize>(path: &str, words: [String; N]) -> Step {
    Step::Pcs(Vec::new(), path.split(' ').map(str::to_string).chain(words).collect())
}

/// The same with `--force`, if the form says so.
fn forced<const N: usize>(form: &Form<'_>, path: &str, words: [String; N]) -> Step {
    match pcs(path, words) {
        Step::Pcs(_, words) if form.is_forced() => Step::Pcs(vec!["--force"], words),
        step => step,
    }
}

/// How a call is answered.
enum Reply {
    /// `{"success": "true"}`, or what was said, with status 200 as well.
    Flag,
    /// `{}`, or what was said, with status 200 as well.
    Braces,
    /// A text; or status 400 and another one, in which `{}` stands for what was said.
    Text(&'static str, &'static str),
    /// What the library gives back.
    Data,
}

type Steps = Result<Vec<Step>, String>;

pub struct Change {
    name: &'static str,
    pub access: Access,
    /// Fields without which it means nothing.
    needs: &'static [&'static str],
    steps: fn(&Form<'_>) -> Steps,
    reply: Reply,
}

const fn change(
    name: &'static str,
    needs: &'static [&'static str],
    steps: fn(&Form<'_>) -> Steps,
    reply: Reply,
) -> Change {
    Change { name, access: Access::Write, needs, steps, reply }
}

const fn with(access: Access, change: Change) -> Change {
    Change { name: change.name, access, needs: change.needs, steps: change.steps, reply: change.reply }
}

const CONSTRAINT: Reply = Reply::Text("Successfully added constraint", "Error adding constraint: {}");
const PLAIN: Reply = Reply::Text("", "{}");

const CHANGES: &[Change] = &[
    change("resource_start", &["resource"], |f| ids(f, "resource.enable"), Reply::Flag),
    change("resource_stop", &["resource"], |f| ids(f, "resource.disable"), Reply::Flag),
    change("resource_cleanup", &["resource"], |f| forget(f, "resource cleanup"), Reply::Flag),
    change("resource_refresh", &["resource"], |f| forget(f, "resource refresh"), Reply::Flag),
    change("update_resource", &[], resource, Reply::Braces),
    change("update_fence_device", &[], device, Reply::Braces),
    change("remove_resource", &[], removal, PLAIN),
    change("manage_resource", &["resource_list_json"], |f| listed(f, "resource.manage"), PLAIN),
    change("unmanage_resource", &["resource_list_json"], |f| listed(f, "resource.unmanage"), PLAIN),
    change(
        "resource_clone",
        &["resource_id"],
        |f| one(f, "resource clone"),
        Reply::Text("", "Unable to create clone resource from '{resource_id}': {}"),
    ),
    change(
        "resource_unclone",
        &["resource_id"],
        |f| one(f, "resource unclone"),
        Reply::Text("", "Unable to unclone '{resource_id}': {}"),
    ),
    change(
        "resource_promotable",
        &["resource_id"],
        |f| one(f, "resource promotable"),
        Reply::Text("", "Unable to create promotable resource from '{resource_id}': {}"),
    ),
    change(
        "resource_ungroup",
        &["group_id"],
        |f| Ok(vec![pcs("resource ungroup", [f.text("group_id")])]),
        Reply::Text("", "Unable to ungroup group '{group_id}': {}"),
    ),
    change(
        "resource_change_group",
        &["resource_id"],
        |f| Ok(regroup(f, "group_id", "old_group_id")),
        Reply::Text("", "Unable to add resource '{resource_id}' to group '{group_id}': {}"),
    ),
    change("add_group", &["resource_group", "resources"], group, PLAIN),
    change(
        "add_meta_attr_remote",
        &["res_id", "key"],
        meta,
        Reply::Text("Successfully added meta attribute", "Error adding meta attribute"),
    ),
    change(
        "set_resource_utilization",
        &["resource_id", "name"],
        |f| Ok(vec![pcs("resource utilization", [f.text("resource_id"), pair(f, "name")])]),
        Reply::Text("", "Unable to set utilization '{name}={value}' for resource '{resource_id}': {}"),
    ),
    change(
        "set_node_utilization",
        &["node", "name"],
        |f| Ok(vec![pcs("node utilization", [f.text("node"), pair(f, "name")])]),
        Reply::Text("", "Unable to set utilization '{name}={value}' for node '{node}': {}"),
    ),
    change(
        "add_node_attr_remote",
        &["node", "key"],
        |f| Ok(vec![pcs("node attribute", [f.text("node"), pair(f, "key")])]),
        Reply::Text("Successfully added attribute to node", "Error adding attribute to node"),
    ),
    change(
        "add_fence_level_remote",
        &["level", "devices", "node"],
        level,
        Reply::Text("Successfully added fence level", "{}"),
    ),
    change("add_constraint_remote", &["c_type"], constraint, CONSTRAINT),
    change("add_constraint_rule_remote", &["c_type", "res_id", "rule"], rule, CONSTRAINT),
    change("add_constraint_set_remote", &["c_type"], sets, CONSTRAINT),
    change(
        "remove_constraint_remote",
        &["constraint_id"],
        |f| Ok(vec![pcs("constraint delete", [f.text("constraint_id")])]),
        Reply::Text("Constraint {constraint_id} removed", "Error removing constraint: {constraint_id}"),
    ),
    change(
        "remove_constraint_rule_remote",
        &["rule_id"],
        |f| Ok(vec![pcs("constraint delete", [f.text("rule_id")])]),
        Reply::Text("Constraint rule {rule_id} removed", "Error removing constraint rule: {rule_id}"),
    ),
    with(
        Access::Grant,
        change(
            "add_acl_role",
            &["name"],
            |f| {
                let role = json!({"role_id": f.text("name"), "permission_info_list": [], "description": f.text("description")});
                Ok(vec![Step::Call("acl.create_role", role)])
            },
            Reply::Text("Successfully added ACL role", "{}"),
        ),
    ),
    with(
        Access::Grant,
        change(
            "remove_acl_roles",
            &[],
            |f| {
                let role = |(_, id): (&str, &str)| {
                    Step::Call("acl.remove_role", json!({"role_id": id, "autodelete_users_groups": true}))
                };
                Ok(f.starting("role-").into_iter().map(role).collect())
            },
            Reply::Text("Successfully removed ACL roles", "Unable to remove role: {}"),
        ),
    ),
    with(
        Access::Grant,
        change(
            "add_acl",
            &["item", "role_id"],
            add_rule,
            Reply::Text("Successfully added permission to role", "{}"),
        ),
    ),
    with(
        Access::Grant,
        change(
            "remove_acl",
            &["item"],
            remove_rule,
            Reply::Text("Successfully removed permission from role", "{}"),
        ),
    ),
    change(
        "update_cluster_settings",
        &[],
        |f| {
            // What is empty is removed if it is there.
            let (gone, set): (Vec<_>, Vec<_>) = properties(f).partition(|(_, value)| value.trim().is_empty());
            let assignments = |all: Vec<(&str, &str)>| -> Vec<String> {
                all.into_iter()
                    .map(|(name, value)| format!("{}={}", name.to_lowercase(), value.trim()))
                    .collect()
            };
            let steps = [(f.is_forced(), assignments(set)), (true, assignments(gone))]
                .into_iter()
                .filter(|(_, all)| !all.is_empty());
            Ok(steps
                .map(|(is_forced, all)| {
                    Step::Pcs(
                        if is_forced { vec!["--force"] } else { Vec::new() },
                        words("property set").into_iter().chain(all).collect(),
                    )
                })
                .collect())
        },
        Reply::Text("Update Successful", "{}"),
    ),
    with(
        Access::Read,
        change(
            "get_resource_agent_metadata",
            &["resource_agent"],
            |f| {
                Ok(vec![Step::Call(
                    "resource_agent.describe_agent",
                    json!({"agent_name": f.text("resource_agent")}),
                )])
            },
            Reply::Data,
        ),
    ),
    with(
        Access::Read,
        change(
            "get_fence_agent_metadata",
            &["fence_agent"],
            |f| {
                let name = f.text("fence_agent");
                let name = name.strip_prefix("stonith:").unwrap_or(&name);
                Ok(vec![Step::Call("stonith_agent.describe_agent", json!({ "agent_name": name }))])
            },
            Reply::Data,
        ),
    ),
];

fn words(text: &str) -> Vec<String> {
    text.split(' ').map(str::to_string).collect()
}

fn pair(form: &Form<'_>, name: &str) -> String {
    format!("{}={}", form.text(name), form.text("value"))
}

fn one(form: &Form<'_>, path: &str) -> Steps {
    Ok(vec![pcs(path, [form.text("resource_id")])])
}

fn ids(form: &Form<'_>, call: &'static str) -> Steps {
    Ok(vec![Step::Call(call, json!({"resource_or_tag_ids": [form.text("resource")]}))])
}

fn listed(form: &Form<'_>, call: &'static str) -> Steps {
    let list: Vec<String> = serde_json::from_str(&form.text("resource_list_json"))
        .map_err(|_| "Invalid input data format".to_string())?;
    Ok(vec![Step::Call(call, json!({ "resource_or_tag_ids": list }))])
}

fn forget(form: &Form<'_>, path: &str) -> Steps {
    let Step::Pcs(_, words) = pcs(path, [form.text("resource")]) else { return Ok(Vec::new()) };
    let options = if form.text("strict") == "1" { vec!["--strict"] } else { Vec::new() };
    Ok(vec![Step::Pcs(options, words)])
}

/// Arguments that the creation of a resource or a fence device needs.
fn new(form: &Form<'_>, force: bool) -> Map<String, Value> {
    let parameters: Map<String, Value> =
        form.parameters().into_iter().map(|(name, value)| (name.to_string(), value.into())).collect();
    let Value::Object(all) = json!({
        "instance_attributes": parameters,
        "meta_attributes": {},
        "ensure_disabled": form.0.contains_key("disabled"),
        "allow_absent_agent": force,
        "allow_invalid_operation": force,
        "allow_invalid_instance_attributes": force,
    }) else {
        return Map::new();
    };
    all
}

fn resource(form: &Form<'_>) -> Steps {
    if form.0.contains_key("resource_id") {
        return Ok(changed_resource(form));
    }
    let (name, agent, group) = (form.text("name"), form.text("resource_type"), form.given("resource_group"));
    let mut all = new(form, form.is_forced());
    // A connection to a remote node may be made by hand here.
    all.insert(
        "allow_not_suitable_command".into(),
        (form.is_forced() || agent == "ocf:pacemaker:remote").into(),
    );
    all.insert("operation_list".into(), json!([]));
    all.insert("resource_id".into(), name.clone().into());
    all.insert("resource_agent_name".into(), agent.into());
    let call = match &group {
        None => "resource.create",
        Some(group) => {
            all.insert("group_id".into(), group.clone().into());
            if let Some((is_after, other)) = beside(form) {
                all.insert("adjacent_resource_id".into(), other.into());
                all.insert("put_after_adjacent".into(), is_after.into());
            }
            "resource.create_in_group"
        }
    };
    let mut steps = vec![Step::Call(call, Value::Object(all))];
    let whole = group.unwrap_or(name);
    if form.given("resource_clone").is_some() {
        steps.push(pcs("resource clone", [whole]));
    } else if form.given("resource_promotable").is_some() {
        steps.push(pcs("resource promotable", [whole]));
    }
    Ok(steps)
}

fn changed_resource(form: &Form<'_>) -> Vec<Step> {
    // An instance of a clone stands for all of them.
    let id = form.text("resource_id").split(':').next().unwrap_or_default().to_string();
    let mut steps = updated(form, "resource update", &id);
    if form.0.contains_key("resource_group") {
        steps.extend(regroup(form, "resource_group", "_orig_resource_group"));
    }
    for kind in ["clone", "promotable"] {
        let (is_wanted, was) =
            (form.0.contains_key(&format!("resource_{kind}")), form.text(&format!("_orig_resource_{kind}")));
        match was.as_str() {
            "false" if is_wanted => steps.push(pcs(&format!("resource {kind}"), [id.clone()])),
            "true" if !is_wanted => steps.push(pcs("resource unclone", [id.clone()])),
            _ => {}
        }
    }
    steps
}

fn updated(form: &Form<'_>, path: &str, id: &str) -> Vec<Step> {
    let parameters = form.parameters();
    if parameters.is_empty() {
        return Vec::new();
    }
    let pairs = parameters.into_iter().map(|(name, value)| format!("{name}={value}"));
    let words = words(path).into_iter().chain([id.to_string()]).chain(pairs).collect();
    vec![Step::Pcs(if form.is_forced() { vec!["--force"] } else { Vec::new() }, words)]
}

fn device(form: &Form<'_>) -> Steps {
    if let Some(id) = form.0.get("resource_id") {
        return Ok(updated(form, "stonith update", id));
    }
    let mut all = new(form, form.is_forced());
    all.insert("operations".into(), json!([]));
    all.insert("stonith_id".into(), form.text("name").into());
    let agent = form.text("resource_type");
    all.insert("stonith_agent_name".into(), agent.strip_prefix("stonith:").unwrap_or(&agent).into());
    Ok(vec![Step::Call("stonith.create", Value::Object(all))])
}

fn removal(form: &Form<'_>) -> Steps {
    let flags = if form.is_forced() { json!(["FORCE"]) } else { json!([]) };
    let one = |(id, _): (&str, &str)| {
        Step::Call("cib.remove_elements", json!({"ids": [id], "force_flags": flags, "stop": true}))
    };
    Ok(form.starting("resid-").into_iter().map(one).collect())
}

/// The resource in a group beside which another one goes, and whether after it.
fn beside(form: &Form<'_>) -> Option<(bool, String)> {
    let is_after = match form.text("in_group_position").as_str() {
        "after" => true,
        "before" => false,
        _ => return None,
    };
    form.given("in_group_reference_resource_id").map(|other| (is_after, other))
}

fn regroup(form: &Form<'_>, new: &str, old: &str) -> Vec<Step> {
    let id = form.text("resource_id");
    let Some(group) = form.given(new) else {
        return form.given(old).map(|old| pcs("resource group remove", [old, id])).into_iter().collect();
    };
    let mut all = json!({"group_id": group, "resource_id_list": [id]});
    if let Some((is_after, other)) = beside(form) {
        all["adjacent_resource_id"] = other.into();
        all["put_after_adjacent"] = is_after.into();
    }
    vec![Step::Call("resource.group_add", all)]
}

fn group(form: &Form<'_>) -> Steps {
    let resources: Vec<String> = form.text("resources").split_whitespace().map(str::to_string).collect();
    let all = json!({"group_id": form.text("resource_group"), "resource_id_list": resources});
    Ok(vec![Step::Call("resource.group_add", all)])
}

fn meta(form: &Form<'_>) -> Steps {
    // A guest node may be made by hand here.
    let flags = if form.text("key") == "remote-node" { json!(["FORCE"]) } else { json!([]) };
    let pair = json!({form.text("key"): form.text("value")});
    let all = json!({"resource_id": form.text("res_id"), "meta_attrs": pair, "force_flags": flags});
    Ok(vec![Step::Call("resource.update_meta", all)])
}

fn level(form: &Form<'_>) -> Steps {
    let devices: Vec<String> =
        form.text("devices").split(',').map(|device| device.trim().to_string()).collect();
    let all = json!({"level": form.text("level"), "target_type": "node", "target_value": form.text("node"),
        "devices": devices});
    let is_removal = form.given("remove").is_some();
    let call =
        if is_removal { "fencing_topology.remove_levels_by_params" } else { "fencing_topology.add_level" };
    Ok(vec![Step::Call(call, all)])
}

fn constraint(form: &Form<'_>) -> Steps {
    let (resource, other, score) = (form.text("res_id"), form.text("target_res_id"), form.text("score"));
    let word = |name: &str, value: &str| format!("{name}={value}");
    let step = match form.text("c_type").as_str() {
        "loc" => {
            let node = form.text("node_id");
            let place = if score.is_empty() { node } else { word(&node, &score) };
            forced(form, "constraint location", [resource, "prefers".into(), place])
        }
        "ord" => {
            let (own, others) = ((form.text("res_action"), resource), (form.text("target_action"), other));
            let (first, then) = if form.text("order") == "before" { (others, own) } else { (own, others) };
            let words = [first.0, first.1, "then".into(), then.0, then.1];
            let words = words.into_iter().filter(|word| !word.is_empty());
            let score = Some(word("score", &score)).filter(|_| !score.is_empty());
            let all = ["constraint".to_string(), "order".into()].into_iter().chain(words).chain(score);
            Step::Pcs(if form.is_forced() { vec!["--force"] } else { Vec::new() }, all.collect())
        }
        "col" => {
            let score = match (score.as_str(), form.text("colocation_type").as_str()) {
                ("", "apart") => "-INFINITY".to_string(),
                ("", _) => "INFINITY".to_string(),
                (score, "apart") if !score.starts_with('-') => format!("-{score}"),
                _ => score,
            };
            let words = [resource, "with".into(), other, word("score", &score)];
            forced(form, "constraint colocation add", words)
        }
        "ticket" => {
            let options = [("rsc-role", "role"), ("loss-policy", "loss-policy")];
            let options: Map<String, Value> = options
                .iter()
                .filter_map(|(name, field)| Some((name.to_string(), form.given(field)?.into())))
                .collect();
            let force = form.is_forced();
            Step::Call(
                "constraint.ticket.create",
                json!({"ticket_key": form.text("ticket"), "resource_id": resource,
                "options": options, "resource_in_clone_alowed": force, "duplication_alowed": force}),
            )
        }
        other => return Err(format!("Unknown constraint type: {other}")),
    };
    Ok(vec![step])
}

fn rule(form: &Form<'_>) -> Steps {
    if form.text("c_type") != "loc" {
        return Err(format!("Unknown constraint type: {}", form.text("c_type")));
    }
    let score = form.text("score");
    let is_score =
        score.trim_start_matches(['+', '-']).eq_ignore_ascii_case("infinity") || score.parse::<i64>().is_ok();
    let score = match (score.as_str(), is_score) {
        ("", _) => None,
        (score, true) => Some(format!("score={}", score.to_uppercase())),
        (attribute, false) => Some(format!("score-attribute={attribute}")),
    };
    let words = ["constraint", "location", &form.text("res_id"), "rule"].map(str::to_string);
    let words = words.into_iter().chain(score).chain([form.text("rule")]).collect();
    Ok(vec![Step::Pcs(if form.is_forced() { vec!["--force"] } else { Vec::new() }, words)])
}

/// Sets of resources: `resources[0][]` and so on, each a list of ids.
fn sets(form: &Form<'_>) -> Steps {
    let mut sets: Vec<(String, Vec<String>)> = Vec::new();
    for (name, value) in form.starting("resources[") {
        let set = name.split(']').next().unwrap_or_default().to_string();
        let words = value.split('\n').filter(|word| !word.is_empty()).map(str::to_string);
        match sets.iter_mut().find(|(known, _)| *known == set) {
            Some((_, all)) => all.extend(words),
            None => sets.push((set, words.collect())),
        }
    }
    // Options stand among the ids.
    let set = |(_, words): (String, Vec<String>)| {
        let (options, ids): (Vec<String>, Vec<String>) =
            words.into_iter().partition(|word| word.contains('='));
        let options: Map<String, Value> = options
            .iter()
            .filter_map(|option| option.split_once('='))
            .map(|(name, value)| (name.to_string(), value.into()))
            .collect();
        json!({"ids": ids, "options": options})
    };
    let sets: Vec<Value> = sets.into_iter().map(set).collect();
    let (call, options) = match form.text("c_type").as_str() {
        "ord" => ("constraint.order.create_with_set", json!({})),
        "col" => ("constraint.colocation.create_with_set", json!({})),
        "ticket" => {
            let ticket = form
                .given("options[ticket]")
                .ok_or("Error adding constraint ticket: option ticket missing")?;
            let mut options = json!({ "ticket": ticket });
            if let Some(policy) = form.given("options[loss-policy]") {
                options["loss-policy"] = policy.into();
            }
            ("constraint.ticket.create_with_set", options)
        }
        other => return Err(format!("Unknown constraint type: {other}")),
    };
    let force = form.is_forced();
    Ok(vec![Step::Call(
        call,
        json!({"resource_set_list": sets, "constraint_options": options,
        "resource_in_clone_alowed": force, "duplication_alowed": force}),
    )])
}

fn add_rule(form: &Form<'_>) -> Steps {
    let (role, name) = (form.text("role_id"), form.text("usergroup"));
    Ok(vec![match form.text("item").as_str() {
        "permission" => {
            let permission = [form.text("type"), form.text("xpath_id"), form.text("query_id")];
            Step::Call("acl.add_permission", json!({"role_id": role, "permission_info_list": [permission]}))
        }
        kind @ ("user" | "group") => {
            let (call, id) = if kind == "user" {
                ("acl.create_target", "target_id")
            } else {
                ("acl.create_group", "group_id")
            };
            let words = ["acl", "role", "assign", &role, "to", kind, &name].map(str::to_string).to_vec();
            return Ok(vec![
                Step::Ensure(call, json!({id: name, "role_list": []})),
                Step::Pcs(vec![], words),
            ]);
        }
        _ => return Err("Error: Unknown adding request".into()),
    }])
}

fn remove_rule(form: &Form<'_>) -> Steps {
    Ok(vec![match form.text("item").as_str() {
        "permission" => {
            Step::Call("acl.remove_permission", json!({"permission_id": form.text("acl_perm_id")}))
        }
        "usergroup" => {
            let (role, name) = (form.text("role_id"), form.text("usergroup_id"));
            let kind = if form.text("item_type") == "group" { "group" } else { "user" };
            let words = ["acl", "role", "unassign", &role, "from", kind, &name].map(str::to_string).to_vec();
            Step::Pcs(vec!["--autodelete"], words)
        }
        _ => return Err("Error: Unknown removal request".into()),
    }])
}

/// Properties of the cluster: `config[NAME]`.
fn properties<'a>(form: &'a Form<'_>) -> impl Iterator<Item = (&'a str, &'a str)> {
    form.starting("config[").into_iter().filter_map(|(name, value)| Some((name.strip_suffix(']')?, value)))
}

pub fn find(name: &str) -> Option<&'static Change> {
    CHANGES.iter().find(|change| change.name == name)
}

/// What a change needs its caller to be allowed. To switch access rules on or off is as much as to change them.
pub fn needed(change: &Change, form: &HashMap<String, String>) -> Vec<Access> {
    let form = Form(form);
    let names: Vec<String> = properties(&form).map(|(name, _)| name.to_lowercase()).collect();
    let is_granting =
        change.name == "update_cluster_settings" && names.iter().any(|name| name == "enable-acl");
    let is_more = !is_granting || names.len() > 1;
    is_granting.then_some(Access::Grant).into_iter().chain(is_more.then_some(change.access)).collect()
}

/// What a step said.
struct Said {
    is_good: bool,
    output: String,
    errors: String,
    result: Value,
}

async fn take(directory: &Path, user: &User, step: Step) -> Said {
    let (step, is_ensured) = match step {
        Step::Ensure(name, params) => (Step::Call(name, params), true),
        step => (step, false),
    };
    match step {
        Step::Pcs(options, words) => {
            let arguments: Vec<&str> =
                options.into_iter().chain(["--"]).chain(words.iter().map(String::as_str)).collect();
            let ended = command::run_as(user, "pcs", &arguments, LIMIT).await;
            Said {
                is_good: ended.is_success(),
                output: ended.stdout,
                errors: ended.stderr,
                result: Value::Null,
            }
        }
        Step::Call(name, params) | Step::Ensure(name, params) => {
            // Some of them are answered to the first version of the interface only.
            let order = Order {
                is_old: true,
                ..Order::new(&format!("{}/v1", name.replace(['.', '_'], "-")), params)
            };
            let ended = client::carry_out(directory, user, &order).await;
            let errors =
                if ended.end == client::End::Broken { "Error: pcs failed\n".into() } else { ended.errors() };
            let is_good =
                ended.end == client::End::Success || is_ensured && errors.contains("already exists");
            Said { is_good, output: String::new(), errors, result: ended.result }
        }
    }
}

/// Carries a change out and words its answer.
pub async fn carry_out(
    change: &Change,
    form: &HashMap<String, String>,
    directory: &Path,
    user: &User,
) -> Answer {
    let form = Form(form);
    if let Some(missing) = change.needs.iter().find(|name| !form.0.contains_key(**name)) {
        return Answer::bad(format!("Parameter \"{missing}\" required."));
    }
    let steps = match (change.steps)(&form) {
        Ok(steps) => steps,
        Err(text) => return Answer::bad(text),
    };
    let may_be_gone = form.0.contains_key("no_error_if_not_exists");
    let mut last = Value::Null;
    for step in steps {
        let said = take(directory, user, step).await;
        if said.is_good || may_be_gone && said.errors.contains("does not exist") {
            last = said.result;
            continue;
        }
        if said.errors.contains("unable to get cib") {
            return Answer::ok(json!({"pacemaker_not_running": true}).to_string());
        }
        return match change.reply {
            Reply::Flag => Answer::ok(
                json!({"error": "true", "stdout": said.output, "stderror": said.errors}).to_string(),
            ),
            Reply::Braces => {
                Answer::ok(json!({"error": "true", "stdout": said.output, "stderr": said.errors}).to_string())
            }
            Reply::Text(_, text) => Answer::bad(filled(text, &form, said.errors.trim_end())),
            Reply::Data => Answer::bad(said.errors),
        };
    }
    match change.reply {
        Reply::Flag => Answer::ok(json!({"success": "true"}).to_string()),
        Reply::Braces => Answer::ok("{}"),
        Reply::Text(text, _) => Answer::ok(filled(text, &form, "")),
        Reply::Data => Answer::ok(last.to_string()),
    }
}

/// A text with fields of the form, and what was said, in their places.
fn filled(text: &str, form: &Form<'_>, said: &str) -> String {
    let mut filled = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('{') {
        let (name, after) = after.split_once('}').unwrap_or((after, ""));
        filled.push_str(before);
        filled.push_str(&if name.is_empty() { said.to_string() } else { form.text(name) });
        rest = after;
    }
    filled + rest
}
