//! Access rules (`acl.*`) and alerts (`alert.*`).

use super::line::{Line, Options};
use super::{Access, Call, arguments, change, data};

pub const CALLS: &[Call] = &[
    Call { name: "acl.add_permission", access: Access::Grant, run: change::<AddPermission> },
    Call { name: "acl.assign_role_to_group", access: Access::Grant, run: change::<AssignToGroup> },
    Call { name: "acl.assign_role_to_target", access: Access::Grant, run: change::<AssignToUser> },
    Call { name: "acl.create_group", access: Access::Grant, run: change::<CreateGroup> },
    Call { name: "acl.create_role", access: Access::Grant, run: change::<CreateRole> },
    Call { name: "acl.create_target", access: Access::Grant, run: change::<CreateUser> },
    Call { name: "acl.remove_group", access: Access::Grant, run: change::<RemoveGroup> },
    Call { name: "acl.remove_permission", access: Access::Grant, run: change::<RemovePermission> },
    Call { name: "acl.remove_role", access: Access::Grant, run: change::<RemoveRole> },
    Call { name: "acl.remove_target", access: Access::Grant, run: change::<RemoveUser> },
    Call { name: "acl.unassign_role_from_group", access: Access::Grant, run: change::<UnassignFromGroup> },
    Call { name: "acl.unassign_role_from_target", access: Access::Grant, run: change::<UnassignFromUser> },
    Call { name: "alert.add_recipient", access: Access::Write, run: change::<AddRecipient> },
    Call { name: "alert.create_alert", access: Access::Write, run: change::<CreateAlert> },
    Call { name: "alert.get_config_dto", access: Access::Read, run: data::<AlertConfig> },
    Call { name: "alert.remove_alert", access: Access::Write, run: change::<RemoveAlert> },
    Call { name: "alert.remove_recipient", access: Access::Write, run: change::<RemoveRecipient> },
    Call { name: "alert.update_alert", access: Access::Write, run: change::<UpdateAlert> },
    Call { name: "alert.update_recipient", access: Access::Write, run: change::<UpdateRecipient> },
];

/// `["read", "xpath", "/cib"]`
type Permissions = Vec<(String, String, String)>;

fn words(permissions: Permissions) -> impl Iterator<Item = String> {
    permissions.into_iter().flat_map(|(kind, scope, value)| [kind, scope, value])
}

arguments!(
    AddPermission { role_id: String, permission_info_list: Permissions }
        | a
        | Line::to("acl permission add").word(a.role_id).words(words(a.permission_info_list))
);
arguments!(CreateRole { role_id: String, permission_info_list: Permissions; description: Option<String> } |a|
    Line::to("acl role create")
        .word(a.role_id)
        .pair("description", a.description.filter(|text| !text.is_empty()))
        .words(words(a.permission_info_list)));
arguments!(
    AssignToGroup { role_id: String, group_id: String }
        | a
        | Line::to("acl role assign").word(a.role_id).word("to").word("group").word(a.group_id)
);
arguments!(
    AssignToUser { role_id: String, target_id: String }
        | a
        | Line::to("acl role assign").word(a.role_id).word("to").word("user").word(a.target_id)
);
arguments!(UnassignFromGroup { role_id: String, group_id: String; autodelete_group: bool } |a|
    Line::to("acl role unassign").word(a.role_id).word("from").word("group").word(a.group_id)
        .option("--autodelete", a.autodelete_group));
arguments!(UnassignFromUser { role_id: String, target_id: String; autodelete_target: bool } |a|
    Line::to("acl role unassign").word(a.role_id).word("from").word("user").word(a.target_id)
        .option("--autodelete", a.autodelete_target));
arguments!(CreateGroup { group_id: String, role_list: Vec<String> } |a|
    Line::to("acl group create").word(a.group_id).words(a.role_list));
arguments!(CreateUser { target_id: String, role_list: Vec<String> } |a|
    Line::to("acl user create").word(a.target_id).words(a.role_list));
arguments!(RemoveGroup { group_id: String } | a | Line::to("acl group delete").word(a.group_id));
arguments!(RemoveUser { target_id: String } | a | Line::to("acl user delete").word(a.target_id));
arguments!(
    RemovePermission { permission_id: String } | a | Line::to("acl permission delete").word(a.permission_id)
);
arguments!(RemoveRole { role_id: String; autodelete_users_groups: bool } |a|
    Line::to("acl role delete").word(a.role_id).option("--autodelete", a.autodelete_users_groups));

/// What an argument lets pass that is about the same recipient twice.
const SAME_VALUE: &[&str] = &["CIB_ALERT_RECIPIENT_ALREADY_EXISTS"];

arguments!(CreateAlert { alert_id: Option<String>, path: Option<String>, instance_attribute_dict: Options,
        meta_attribute_dict: Options; description: Option<String> } |a|
    Line::to("alert create")
        .pair("path", a.path)
        .pair("id", a.alert_id)
        .pair("description", a.description)
        .section("options", a.instance_attribute_dict)
        .section("meta", a.meta_attribute_dict));
arguments!(UpdateAlert { alert_id: String, path: Option<String>, instance_attribute_dict: Options,
        meta_attribute_dict: Options; description: Option<String> } |a|
    Line::to("alert update")
        .word(a.alert_id)
        .pair("path", a.path)
        .pair("description", a.description)
        .section("options", a.instance_attribute_dict)
        .section("meta", a.meta_attribute_dict));
arguments!(AddRecipient { alert_id: String, recipient_value: Option<String>, instance_attribute_dict: Options,
        meta_attribute_dict: Options; recipient_id: Option<String>, description: Option<String>,
        allow_same_value: bool } |a|
    Line::to("alert recipient add")
        .word(a.alert_id)
        .pair("value", a.recipient_value)
        .pair("id", a.recipient_id)
        .pair("description", a.description)
        .section("options", a.instance_attribute_dict)
        .section("meta", a.meta_attribute_dict)
        .allow(a.allow_same_value, SAME_VALUE));
arguments!(UpdateRecipient { recipient_id: String, instance_attribute_dict: Options, meta_attribute_dict: Options;
        recipient_value: Option<String>, description: Option<String>, allow_same_value: bool } |a|
    Line::to("alert recipient update")
        .word(a.recipient_id)
        .pair("value", a.recipient_value)
        .pair("description", a.description)
        .section("options", a.instance_attribute_dict)
        .section("meta", a.meta_attribute_dict)
        .allow(a.allow_same_value, SAME_VALUE));
arguments!(RemoveAlert { alert_id_list: Vec<String> } |a| Line::to("alert delete").words(a.alert_id_list));
arguments!(RemoveRecipient { recipient_id_list: Vec<String> } |a|
    Line::to("alert recipient delete").words(a.recipient_id_list));
arguments!(AlertConfig { ; evaluate_expired: bool } |_a|
    Line::to("alert config").valued("--output-format", Some("json".into())));
