//! The legacy calls with which pcs-web-ui changes the configuration, such as `/remote/update_resource`. Each consists of a
//! few API calls or operations, and has its own response format.

use std::collections::HashMap;
use std::path::Path;
use std::time::Duration;

use admin::{Code, Force, ForceFlag};
use operations::{AclOperation, ConstraintOperation, NodeOperation, Operation, Pairs, ResourceOperation};
use privileges::Privilege;
use serde_json::{Map, Value, json};

use crate::auth::user::User;
use crate::http::answer::Answer;
use crate::worker::client;
use crate::worker::client::{Call, Outcome};

/// The call whose privileges depend on its fields.
pub const SET_PROPERTIES: &str = "update_cluster_settings";
/// The timeout of one step.
const LIMIT: Duration = Duration::from_secs(600);

/// The fields of a call. A missing field reads as empty.
pub struct Form<'a>(pub &'a HashMap<String, String>);

impl Form<'_> {
    fn text(&self, name: &str) -> String {
        self.0.get(name).cloned().unwrap_or_default()
    }

    /// Returns `None` if the field is missing or empty.
    fn given(&self, name: &str) -> Option<String> {
        self.0.get(name).filter(|text| !text.is_empty()).cloned()
    }

    fn is_forced(&self) -> bool {
        self.given("force").is_some()
    }

    /// The fields whose names have this prefix, without the prefix, in order.
    fn starting<'b>(&'b self, start: &'b str) -> Vec<(&'b str, &'b str)> {
        let fields =
            self.0.iter().filter_map(|(name, value)| Some((name.strip_prefix(start)?, value.as_str())));
        let mut found: Vec<_> = fields.collect();
        found.sort_unstable();
        found
    }

    /// The agent parameters in the form. Some forms send a parameter only if it has a value.
    fn parameters(&self) -> Vec<(&str, &str)> {
        let optional = self.starting("_res_paramempty_").into_iter().filter(|(_, value)| !value.is_empty());
        self.starting("_res_paramne_").into_iter().chain(optional).collect()
    }
}

/// One step of a call.
enum Step {
    Run {
        operation: Operation,
        is_forced: bool,
    },
    /// A named call of the API.
    Call(&'static str, Value),
    /// The same, but it is no error if the object exists already.
    Ensure(&'static str, Value),
}

fn run(operation: Operation) -> Step {
    Step::Run { operation, is_forced: false }
}

/// An operation that is forced if the form asks for that.
fn forceable(form: &Form<'_>, operation: Operation) -> Step {
    Step::Run { operation, is_forced: form.is_forced() }
}

fn on_resource(id: String, operation: ResourceOperation) -> Step {
    run(Operation::Resource(id, operation))
}

/// Why a form cannot be turned into steps.
#[derive(Debug, thiserror::Error)]
enum FormError {
    #[error("Invalid input data format")]
    InvalidJson,
    #[error("Unknown constraint type: {0}")]
    UnknownConstraintType(String),
    #[error("Error adding constraint ticket: option ticket missing")]
    MissingTicket,
    #[error("Error: Unknown adding request")]
    UnknownAddition,
    #[error("Error: Unknown removal request")]
    UnknownRemoval,
}

/// The response format of a call.
enum Reply {
    /// `{"success": "true"}` or the errors, with status 200 in both cases.
    Flag,
    /// `{}` or the errors, with status 200 in both cases.
    Braces,
    /// The first text, or status 400 and the second, in which `{}` stands for the errors.
    Text(&'static str, &'static str),
    /// The result of the API call.
    Data,
}

type Steps = Result<Vec<Step>, FormError>;

pub struct Change {
    name: &'static str,
    /// The required fields.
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
    Change { name, needs, steps, reply }
}

const CONSTRAINT: Reply = Reply::Text("Successfully added constraint", "Error adding constraint: {}");
const PLAIN: Reply = Reply::Text("", "{}");

const CHANGES: &[Change] = &[
    change("resource_start", &["resource"], |f| ids(f, "resource.enable"), Reply::Flag),
    change("resource_stop", &["resource"], |f| ids(f, "resource.disable"), Reply::Flag),
    change(
        "resource_cleanup",
        &["resource"],
        |f| {
            Ok(vec![on_resource(
                f.text("resource"),
                ResourceOperation::CleanUp { strict: f.text("strict") == "1" },
            )])
        },
        Reply::Flag,
    ),
    change(
        "resource_refresh",
        &["resource"],
        |f| {
            Ok(vec![on_resource(
                f.text("resource"),
                ResourceOperation::Refresh { strict: f.text("strict") == "1" },
            )])
        },
        Reply::Flag,
    ),
    change("update_resource", &[], resource, Reply::Braces),
    change("update_fence_device", &[], device, Reply::Braces),
    change("remove_resource", &[], removal, PLAIN),
    change("manage_resource", &["resource_list_json"], |f| listed(f, "resource.manage"), PLAIN),
    change("unmanage_resource", &["resource_list_json"], |f| listed(f, "resource.unmanage"), PLAIN),
    change(
        "resource_clone",
        &["resource_id"],
        |f| one(f, ResourceOperation::Clone { promotable: false }),
        Reply::Text("", "Unable to create clone resource from '{resource_id}': {}"),
    ),
    change(
        "resource_unclone",
        &["resource_id"],
        |f| one(f, ResourceOperation::Unclone),
        Reply::Text("", "Unable to unclone '{resource_id}': {}"),
    ),
    change(
        "resource_promotable",
        &["resource_id"],
        |f| one(f, ResourceOperation::Clone { promotable: true }),
        Reply::Text("", "Unable to create promotable resource from '{resource_id}': {}"),
    ),
    change(
        "resource_ungroup",
        &["group_id"],
        |f| Ok(vec![on_resource(f.text("group_id"), ResourceOperation::Ungroup)]),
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
        |f| one(f, ResourceOperation::SetUtilization(pair(f, "name"))),
        Reply::Text("", "Unable to set utilization '{name}={value}' for resource '{resource_id}': {}"),
    ),
    change(
        "set_node_utilization",
        &["node", "name"],
        |f| Ok(vec![run(Operation::Node(f.text("node"), NodeOperation::SetUtilization(pair(f, "name"))))]),
        Reply::Text("", "Unable to set utilization '{name}={value}' for node '{node}': {}"),
    ),
    change(
        "add_node_attr_remote",
        &["node", "key"],
        |f| Ok(vec![run(Operation::Node(f.text("node"), NodeOperation::SetAttributes(pair(f, "key"))))]),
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
        |f| Ok(vec![run(Operation::Constraint(ConstraintOperation::Delete(f.text("constraint_id"))))]),
        Reply::Text("Constraint {constraint_id} removed", "Error removing constraint: {constraint_id}"),
    ),
    change(
        "remove_constraint_rule_remote",
        &["rule_id"],
        |f| Ok(vec![run(Operation::Constraint(ConstraintOperation::Delete(f.text("rule_id"))))]),
        Reply::Text("Constraint rule {rule_id} removed", "Error removing constraint rule: {rule_id}"),
    ),
    change(
        "add_acl_role",
        &["name"],
        |f| {
            let role = json!({"role_id": f.text("name"), "permission_info_list": [], "description": f.text("description")});
            Ok(vec![Step::Call("acl.create_role", role)])
        },
        Reply::Text("Successfully added ACL role", "{}"),
    ),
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
    change(
        "add_acl",
        &["item", "role_id"],
        add_rule,
        Reply::Text("Successfully added permission to role", "{}"),
    ),
    change(
        "remove_acl",
        &["item"],
        remove_rule,
        Reply::Text("Successfully removed permission from role", "{}"),
    ),
    change(
        SET_PROPERTIES,
        &[],
        |f| {
            // An empty value removes the property if it exists.
            let (gone, set): (Vec<_>, Vec<_>) = properties(f).partition(|(_, value)| value.trim().is_empty());
            let step = |(is_forced, all): (bool, Vec<(&str, &str)>)| {
                let pairs: Pairs =
                    all.into_iter().map(|(name, value)| (name.to_lowercase(), value.trim().into())).collect();
                (!pairs.is_empty())
                    .then_some(Step::Run { operation: Operation::SetProperties(pairs), is_forced })
            };
            Ok([(f.is_forced(), set), (true, gone)].into_iter().filter_map(step).collect())
        },
        Reply::Text("Update Successful", "{}"),
    ),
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
];

fn pair(form: &Form<'_>, name: &str) -> Pairs {
    vec![(form.text(name), form.text("value"))]
}

fn one(form: &Form<'_>, operation: ResourceOperation) -> Steps {
    Ok(vec![on_resource(form.text("resource_id"), operation)])
}

fn ids(form: &Form<'_>, call: &'static str) -> Steps {
    Ok(vec![Step::Call(call, json!({"resource_or_tag_ids": [form.text("resource")]}))])
}

fn listed(form: &Form<'_>, call: &'static str) -> Steps {
    let list: Vec<String> =
        serde_json::from_str(&form.text("resource_list_json")).map_err(|_| FormError::InvalidJson)?;
    Ok(vec![Step::Call(call, json!({ "resource_or_tag_ids": list }))])
}

/// The arguments that are common to creating a resource and a fence device.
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
    // This call may create a remote node's connection resource directly.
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
        steps.push(on_resource(whole, ResourceOperation::Clone { promotable: false }));
    } else if form.given("resource_promotable").is_some() {
        steps.push(on_resource(whole, ResourceOperation::Clone { promotable: true }));
    }
    Ok(steps)
}

fn changed_resource(form: &Form<'_>) -> Vec<Step> {
    // The id of a clone instance stands for the cloned resource.
    let id = form.text("resource_id").split(':').next().unwrap_or_default().to_string();
    let mut steps = updated(form, &id, ResourceOperation::Update);
    if form.0.contains_key("resource_group") {
        steps.extend(regroup(form, "resource_group", "_orig_resource_group"));
    }
    for kind in ["clone", "promotable"] {
        let (is_wanted, was) =
            (form.0.contains_key(&format!("resource_{kind}")), form.text(&format!("_orig_resource_{kind}")));
        match was.as_str() {
            "false" if is_wanted => steps
                .push(on_resource(id.clone(), ResourceOperation::Clone { promotable: kind == "promotable" })),
            "true" if !is_wanted => steps.push(on_resource(id.clone(), ResourceOperation::Unclone)),
            _ => {}
        }
    }
    steps
}

fn updated(form: &Form<'_>, id: &str, update: fn(Pairs) -> ResourceOperation) -> Vec<Step> {
    let pairs: Pairs =
        form.parameters().into_iter().map(|(name, value)| (name.into(), value.into())).collect();
    if pairs.is_empty() {
        Vec::new()
    } else {
        vec![forceable(form, Operation::Resource(id.into(), update(pairs)))]
    }
}

fn device(form: &Form<'_>) -> Steps {
    if let Some(id) = form.0.get("resource_id") {
        return Ok(updated(form, id, ResourceOperation::UpdateFenceDevice));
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

/// Whether the resource goes after its neighbour in the group, and that neighbour.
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
        return form
            .given(old)
            .map(|old| on_resource(id, ResourceOperation::RemoveFromGroup(old)))
            .into_iter()
            .collect();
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
    // This call may create a guest node directly.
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
    let add = |constraint| forceable(form, Operation::Constraint(constraint));
    let step = match form.text("c_type").as_str() {
        "loc" => add(ConstraintOperation::Location {
            resource,
            node: form.text("node_id"),
            score: form.given("score"),
            avoid: false,
        }),
        "ord" => {
            let (own, others) = ((form.text("res_action"), resource), (form.text("target_action"), other));
            let (first, then) = if form.text("order") == "before" { (others, own) } else { (own, others) };
            let options = form.given("score").map(|score| ("score".into(), score)).into_iter().collect();
            add(ConstraintOperation::Order { first, then, options })
        }
        "col" => {
            let score = match (score.as_str(), form.text("colocation_type").as_str()) {
                ("", "apart") => "-INFINITY".to_string(),
                ("", _) => "INFINITY".to_string(),
                (score, "apart") if !score.starts_with('-') => format!("-{score}"),
                _ => score,
            };
            add(ConstraintOperation::Colocation { resource, with: other, score })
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
        other => return Err(FormError::UnknownConstraintType(other.into())),
    };
    Ok(vec![step])
}

fn rule(form: &Form<'_>) -> Steps {
    if form.text("c_type") != "loc" {
        return Err(FormError::UnknownConstraintType(form.text("c_type")));
    }
    let score = form.text("score");
    let is_score =
        score.trim_start_matches(['+', '-']).eq_ignore_ascii_case("infinity") || score.parse::<i64>().is_ok();
    let score = match (score.as_str(), is_score) {
        ("", _) => None,
        (score, true) => Some(("score".into(), score.to_uppercase())),
        (attribute, false) => Some(("score-attribute".into(), attribute.into())),
    };
    let constraint = ConstraintOperation::LocationRule {
        resource: form.text("res_id"),
        rule: form.text("rule"),
        options: score.into_iter().collect(),
    };
    Ok(vec![forceable(form, Operation::Constraint(constraint))])
}

/// The resource sets: `resources[0][]` and so on, each a list of ids.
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
    // The options are mixed in with the ids.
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
            let ticket = form.given("options[ticket]").ok_or(FormError::MissingTicket)?;
            let mut options = json!({ "ticket": ticket });
            if let Some(policy) = form.given("options[loss-policy]") {
                options["loss-policy"] = policy.into();
            }
            ("constraint.ticket.create_with_set", options)
        }
        other => return Err(FormError::UnknownConstraintType(other.into())),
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
            let create = Step::Ensure(call, json!({id: name, "role_list": []}));
            return Ok(vec![
                create,
                run(Operation::Acl(AclOperation::Assign { role, name, is_group: Some(kind == "group") })),
            ]);
        }
        _ => return Err(FormError::UnknownAddition),
    }])
}

fn remove_rule(form: &Form<'_>) -> Steps {
    Ok(vec![match form.text("item").as_str() {
        "permission" => {
            Step::Call("acl.remove_permission", json!({"permission_id": form.text("acl_perm_id")}))
        }
        "usergroup" => {
            let (role, name) = (form.text("role_id"), form.text("usergroup_id"));
            let is_group = form.text("item_type") == "group";
            run(Operation::Acl(AclOperation::Unassign { role, name, is_group, autodelete: true }))
        }
        _ => return Err(FormError::UnknownRemoval),
    }])
}

/// The cluster properties in the fields `config[NAME]`.
fn properties<'a>(form: &'a Form<'_>) -> impl Iterator<Item = (&'a str, &'a str)> {
    form.starting("config[").into_iter().filter_map(|(name, value)| Some((name.strip_suffix(']')?, value)))
}

pub fn find(name: &str) -> Option<&'static Change> {
    CHANGES.iter().find(|change| change.name == name)
}

#[cfg(test)]
pub fn names() -> impl Iterator<Item = &'static str> {
    CHANGES.iter().map(|change| change.name)
}

/// The privileges that [`SET_PROPERTIES`] uses with these fields.
pub fn property_privileges(form: &HashMap<String, String>) -> Vec<Privilege> {
    privileges::of_properties(properties(&Form(form)).map(|(name, _)| name))
}

async fn take(directory: &Path, user: &User, step: Step) -> Outcome {
    match step {
        Step::Run { operation, is_forced } => {
            client::run(user, operation, Force::flags(is_forced.then_some(ForceFlag::Force)), LIMIT).await
        }
        Step::Call(name, params) | Step::Ensure(name, params) => {
            // Some of these calls exist only in API v1.
            let call =
                Call { is_old: true, ..Call::new(&format!("{}/v1", name.replace(['.', '_'], "-")), params) };
            client::call(directory, user, &call).await
        }
    }
}

/// Runs the steps of a change, and formats the response.
pub async fn execute(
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
        Err(error) => return Answer::bad(error.to_string()),
    };
    let may_be_gone = form.0.contains_key("no_error_if_not_exists");
    let mut last = Value::Null;
    for step in steps {
        let may_exist = matches!(step, Step::Ensure(..));
        let outcome = take(directory, user, step).await;
        let is_tolerated = may_exist && outcome.has_error(Code::IdAlreadyExists)
            || may_be_gone && outcome.has_error(Code::IdNotFound);
        if outcome.is_success() || is_tolerated {
            last = outcome.result;
            continue;
        }
        if outcome.has_error(Code::CibLoadError) || outcome.has_error(Code::CibLoadErrorBadFormat) {
            return Answer::ok(json!({"pacemaker_not_running": true}).to_string());
        }
        let errors = outcome.errors();
        return match change.reply {
            Reply::Flag => Answer::ok(json!({"error": "true", "stdout": "", "stderror": errors}).to_string()),
            Reply::Braces => Answer::ok(json!({"error": "true", "stdout": "", "stderr": errors}).to_string()),
            Reply::Text(_, text) => Answer::bad(filled(text, &form, errors.trim_end())),
            Reply::Data => Answer::bad(errors),
        };
    }
    match change.reply {
        Reply::Flag => Answer::ok(json!({"success": "true"}).to_string()),
        Reply::Braces => Answer::ok("{}"),
        Reply::Text(text, _) => Answer::ok(filled(text, &form, "")),
        Reply::Data => Answer::ok(last.to_string()),
    }
}

/// Fills the placeholders of a text with form fields and error messages.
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
