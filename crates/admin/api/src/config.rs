//! ACLs, alerts, tags, defaults, cluster properties and nodes.

use admin::acl::{self, Assignment, NewRole, Permission, Subject};
use admin::defaults::{self, Section};
use admin::node::{self, Mode, Nodes, SetMode};
use admin::rule::Dates;
use admin::{Code, Env, Error, alert, property, tag};
use cib_model::Pairs;

use crate::calls;
use crate::params::{Flags, Options, Override, Wait, non_empty};

const SAME_VALUE: &[Code] = &[Code::CibAlertRecipientAlreadyExists];

calls! { env;
    "acl.add_permission"(role_id: String, permission_info_list: Permissions) =>
        acl::add_permissions(env, &role_id, &permissions(non_empty(permission_info_list)?)),
    "acl.assign_role_to_group"(role_id: String, group_id: String) =>
        acl::assign(env, &assignment(role_id, Subject::Group, group_id)),
    "acl.assign_role_to_target"(role_id: String, target_id: String) =>
        acl::assign(env, &assignment(role_id, Subject::User, target_id)),
    "acl.create_group"(group_id: String, role_list: Vec<String>) =>
        acl::create_subject(env, Subject::Group, &group_id, &role_list),
    "acl.create_role"(role_id: String, permission_info_list: Permissions; description: Option<String>) =>
        acl::create_role(env, &NewRole { id: role_id, description, permissions: permissions(permission_info_list) }),
    "acl.create_target"(target_id: String, role_list: Vec<String>) =>
        acl::create_subject(env, Subject::User, &target_id, &role_list),
    "acl.remove_group"(group_id: String) => acl::delete_subject(env, Subject::Group, &group_id),
    "acl.remove_permission"(permission_id: String) => acl::delete_permission(env, &permission_id),
    "acl.remove_role"(role_id: String; autodelete_users_groups: bool) =>
        acl::delete_role(env, &role_id, autodelete_users_groups),
    "acl.remove_target"(target_id: String) => acl::delete_subject(env, Subject::User, &target_id),
    "acl.unassign_role_from_group"(role_id: String, group_id: String; autodelete_group: bool) =>
        acl::unassign(env, &assignment(role_id, Subject::Group, group_id), autodelete_group),
    "acl.unassign_role_from_target"(role_id: String, target_id: String; autodelete_target: bool) =>
        acl::unassign(env, &assignment(role_id, Subject::User, target_id), autodelete_target),

    "alert.add_recipient"(
        alert_id: String, recipient_value: Option<String>, instance_attribute_dict: Options,
        meta_attribute_dict: Options; recipient_id: Option<String>, description: Option<String>,
        allow_same_value: bool
    ) => alert::add_recipient(
        env.allow(allow_same_value, SAME_VALUE),
        &alert_id,
        recipient_id.as_deref(),
        &settings(recipient_value, description, instance_attribute_dict, meta_attribute_dict),
    ),
    "alert.create_alert"(
        alert_id: Option<String>, path: Option<String>, instance_attribute_dict: Options,
        meta_attribute_dict: Options; description: Option<String>
    ) => alert::create(
        env,
        alert_id.as_deref(),
        &settings(path, description, instance_attribute_dict, meta_attribute_dict),
    ),
    "alert.get_config_dto"(; evaluate_expired: bool) => Ok(alert::config(&env.load()?)),
    "alert.remove_alert"(alert_id_list: Vec<String>) => alert::delete(env, &non_empty(alert_id_list)?),
    "alert.remove_recipient"(recipient_id_list: Vec<String>) =>
        alert::delete_recipients(env, &non_empty(recipient_id_list)?),
    "alert.update_alert"(
        alert_id: String, path: Option<String>, instance_attribute_dict: Options, meta_attribute_dict: Options;
        description: Option<String>
    ) => alert::update(env, &alert_id, &settings(path, description, instance_attribute_dict, meta_attribute_dict)),
    "alert.update_recipient"(
        recipient_id: String, instance_attribute_dict: Options, meta_attribute_dict: Options;
        recipient_value: Option<String>, description: Option<String>, allow_same_value: bool
    ) => alert::update_recipient(
        env.allow(allow_same_value, SAME_VALUE),
        &recipient_id,
        &settings(recipient_value, description, instance_attribute_dict, meta_attribute_dict),
    ),

    "cib_options.operation_defaults_config"(; evaluate_expired: bool) =>
        Ok(defaults::config(&env.load()?, Section::Operations, true, dates(evaluate_expired))),
    "cib_options.resource_defaults_config"(; evaluate_expired: bool) =>
        Ok(defaults::config(&env.load()?, Section::Resources, true, dates(evaluate_expired))),

    "cluster_property.get_properties"(; evaluate_expired: bool) => Ok(property::config(&env.load()?)),
    "cluster_property.get_properties_metadata"() => Ok(property::metadata()),
    "cluster_property.remove_cluster_name"() => admin::cluster::remove_name_from_cib(env),
    "cluster_property.set_properties"(cluster_properties: Options; force_flags: Flags) =>
        property::set(env.with_flags(&force_flags), &Pairs(non_empty(cluster_properties.0.0)?)),

    "node.get_config_dto"() => Ok(node::config(&env.load()?)),
    "node.maintenance_unmaintenance_all"(maintenance: bool; wait: Wait) =>
        set_mode(env, Mode::Maintenance, maintenance, Nodes::All, wait),
    "node.maintenance_unmaintenance_list"(maintenance: bool, node_names: Vec<String>; wait: Wait) =>
        set_mode(env, Mode::Maintenance, maintenance, Nodes::Named(node_names), wait),
    "node.standby_unstandby_all"(standby: bool; wait: Wait) =>
        set_mode(env, Mode::Standby, standby, Nodes::All, wait),
    "node.standby_unstandby_list"(standby: bool, node_names: Vec<String>; wait: Wait) =>
        set_mode(env, Mode::Standby, standby, Nodes::Named(node_names), wait),

    "tag.get_config_dto"(; tag_filter: Vec<String>) => tag::config(&env.load()?, &tag_filter),
}

/// Each is written like `["read", "xpath", "/cib"]`.
type Permissions = Vec<(String, String, String)>;

fn permissions(list: Permissions) -> Vec<Permission> {
    list.into_iter().map(|(access, scope, value)| Permission { access, scope, value }).collect()
}

fn assignment(role: String, subject: Subject, name: String) -> Assignment {
    Assignment { role, subject: Some(subject), name }
}

fn settings(
    target: Option<String>,
    description: Option<String>,
    options: Options,
    meta: Options,
) -> alert::Settings {
    alert::Settings { target, description, options: options.0, meta: meta.0 }
}

fn dates(evaluate: bool) -> Dates {
    if evaluate { Dates::Judged } else { Dates::AsWritten }
}

fn set_mode(env: &mut Env<'_>, mode: Mode, enabled: bool, nodes: Nodes, wait: Wait) -> Result<(), Error> {
    if nodes == Nodes::Named(Vec::new()) {
        return Ok(());
    }
    node::set_mode(env, &SetMode { mode, enabled, nodes, wait: wait.parse()? })
}
