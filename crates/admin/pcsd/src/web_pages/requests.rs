//! Turns the form of an action into a typed request for a worker.

use admin::notification::{Channel, Options};
use admin::{Force, ForceFlag};
use web::actions::Override;
use web::{Form, Panel};

use crate::worker::operation::{
    AclOperation as A, ClusterOperation as C, ConstraintOperation as K, NodeOperation as N, Operation, Pairs,
    ResourceOperation as R, SetKind,
};
use crate::worker::protocol::Preview;

pub fn force(form: &Form) -> Force {
    Force::flags(Override::given(form).into_iter().map(|given| match given {
        Override::Force => ForceFlag::Force,
        Override::SkipOffline => ForceFlag::SkipOffline,
    }))
}

/// What the preview of an action simulates; `None` if its effect cannot be predicted.
pub fn preview(panel: &Panel) -> Option<Preview> {
    match operation(panel) {
        // The only action without an operation is "Simulate failure".
        None | Some(Operation::Node(_, N::Fence | N::TestFencing)) => {
            Some(Preview::NodeLoss(panel.form.text("node").into()))
        }
        Some(Operation::Node(name, N::Stop | N::Remove)) => {
            Some(Preview::Operation(Operation::Node(name, N::Standby(true))))
        }
        Some(Operation::Node(name, N::UndoDrain)) => {
            Some(Preview::Operation(Operation::Node(name, N::Standby(false))))
        }
        Some(Operation::RemoveVirtualIp(id)) => Some(Preview::Operation(Operation::Resource(id, R::Delete))),
        Some(operation @ (Operation::Resource(..) | Operation::Node(_, N::Drain))) => {
            Some(Preview::Operation(operation))
        }
        Some(operation) => operation.changes_only_cib().then_some(Preview::Operation(operation)),
    }
}

/// The operation of an action whose form is complete.
pub fn operation(panel: &Panel) -> Option<Operation> {
    let form = &panel.form;
    let text = |name: &str| form.text(name).to_string();
    let pair = || vec![(text("name"), text("value"))];
    let option = |name: &str| vec![(name.to_string(), text(name))];
    let parameters = || panel.parameters();
    let resource = |operation| Operation::Resource(text("resource"), operation);
    let node = |operation| Operation::Node(text("node"), operation);
    let location = |avoid| K::Location {
        resource: text("resource"),
        node: text("node"),
        score: form.optional("score"),
        avoid,
    };
    let sets = |kind, options| {
        Operation::Constraint(K::Sets { kind, sets: resource_sets(&form.list("resources")), options })
    };
    let notify = |channel| Operation::AddNotification {
        id: text("id"),
        channel,
        options: Box::new(notification_options(panel)),
        is_tested: !form.has("untested"),
    };
    let unassign =
        |name, is_group| A::Unassign { role: text("role"), name: text(name), is_group, autodelete: false };
    Some(match panel.action.name {
        "create" => Operation::Resource(
            text("id"),
            R::Create {
                agent: text("agent"),
                parameters: parameters(),
                group: form.optional("group"),
                before: form.optional("before"),
                monitor: form.optional("interval").zip(form.optional("timeout")),
            },
        ),
        "device-create" => Operation::Resource(
            text("id"),
            R::CreateFenceDevice { agent: text("agent"), parameters: parameters() },
        ),
        "update" => resource(R::Update(parameters())),
        "device-update" => resource(R::UpdateFenceDevice(parameters())),
        "delete" => resource(R::Delete),
        "device-delete" => resource(R::DeleteFenceDevice),
        "move" => resource(R::Move { node: form.optional("node") }),
        "vip-move" => Operation::MoveVirtualIp { id: text("resource"), node: form.optional("node") },
        "vip-remove" => Operation::RemoveVirtualIp(text("resource")),
        "ban" => resource(R::Ban { node: form.optional("node") }),
        "clear" => resource(R::Clear),
        "disable" => resource(R::Disable),
        "enable" => resource(R::Enable),
        "restart" => resource(R::Restart),
        "cleanup" => resource(R::CleanUp { strict: false }),
        "refresh" => resource(R::Refresh { strict: false }),
        "unmanage" => resource(R::Unmanage),
        "manage" => resource(R::Manage),
        "meta" => resource(R::SetMeta(pair())),
        "demand" => resource(R::SetUtilization(pair())),
        "clone" => resource(R::Clone { promotable: false }),
        "promotable" => resource(R::Clone { promotable: true }),
        "unclone" => resource(R::Unclone),
        "group" | "member-up" => {
            resource(R::AddToGroup { group: text("group"), before: form.optional("before"), after: None })
        }
        "member-down" => {
            resource(R::AddToGroup { group: text("group"), before: None, after: form.optional("after") })
        }
        "move-keep" => resource(R::MoveWithConstraint { node: form.optional("node") }),
        "op-add" => resource(R::AddOp { action: text("task"), options: parameters() }),
        "op-update" => Operation::UpdateOp(text("operation"), parameters()),
        "op-delete" => Operation::DeleteOp(text("operation")),
        "enable-many" => Operation::SetEnabled(form.list("selected"), true),
        "disable-many" => Operation::SetEnabled(form.list("selected"), false),
        "manage-many" => Operation::SetManaged(form.list("selected"), true),
        "unmanage-many" => Operation::SetManaged(form.list("selected"), false),
        "device-test" => Operation::TestFenceDevice(text("resource")),
        "ungroup" => resource(R::RemoveFromGroup(text("group"))),

        "standby" => node(N::Drain),
        "standby-anyway" => node(N::Standby(true)),
        "unstandby" => node(N::UndoDrain),
        "unstandby-anyway" => node(N::Standby(false)),
        "maintenance" => node(N::Maintenance(true)),
        "unmaintenance" => node(N::Maintenance(false)),
        "node-start" => node(N::Start),
        "node-stop" => node(N::Stop),
        "attribute" => node(N::SetAttributes(pair())),
        "utilization" => node(N::SetUtilization(pair())),
        "fence" => node(N::Fence),
        "fence-test" => node(N::TestFencing),
        "confirm" => node(N::ConfirmFenced),
        "node-add" => Operation::Node(text("name"), N::Add { address: form.optional("address") }),
        "node-remove" => node(N::Remove),
        "level-add" => node(N::AddFencingLevel { level: text("level"), devices: form.list("devices") }),
        "level-remove" => node(N::RemoveFencingLevel { level: text("level") }),

        "auth" => Operation::Cluster(C::CheckPcsd(form.list("nodes"))),
        "start-all" => Operation::Cluster(C::Start { all: true, wait: true }),
        "stop-all" => Operation::Cluster(C::Stop { all: true, only: None }),
        "enable-all" => Operation::Cluster(C::Enable { all: true }),
        "disable-all" => Operation::Cluster(C::Disable { all: true }),
        "setup" => Operation::Cluster(C::Setup { name: text("name"), nodes: form.list("nodes") }),
        "destroy" => Operation::Cluster(C::Destroy { all: true }),
        "sbd-enable" => Operation::Cluster(C::EnableSbd {
            watchdog: form.optional("watchdog"),
            device: form.optional("disk"),
            timeout: form.optional("seconds"),
        }),
        "sbd-disable" => Operation::Cluster(C::DisableSbd),
        "protect" => Operation::Cluster(C::Protect(procedures::protect::Request {
            witness: form.optional("witness"),
            disk: form.optional("disk"),
            watchdog: false,
        })),
        "vip-setup" => Operation::Cluster(C::AddVirtualIp(Box::new(vip::Request {
            addresses: text("ip").split_whitespace().map(str::to_string).collect(),
            nodes: form.list("hosts"),
            checks: form.optional("check").into_iter().collect(),
            ..Default::default()
        }))),
        name @ ("vip" | "vip-update") => Operation::Cluster(C::AddVirtualIp(Box::new(vip::Request {
            addresses: text("ip").split_whitespace().map(str::to_string).collect(),
            id: (name == "vip-update").then(|| text("resource")),
            service: form.optional("service"),
            checks: form.optional("check").into_iter().collect(),
            gateway: form.optional("gateway"),
            prefer: form.optional("prefer"),
            ..Default::default()
        }))),
        "property" => Operation::SetProperties(pair()),
        "silence" => Operation::SilenceWarning(text("warning")),
        "unsilence" => Operation::UnsilenceWarning(text("warning")),
        "notify-mail" => notify(Channel::Mail {
            to: text("recipient"),
            from: form.optional("sender"),
            server: form.optional("server"),
        }),
        "notify-webhook" => notify(Channel::Webhook { url: text("url") }),
        "notify-chat" => notify(Channel::Chat { url: text("url") }),
        "notify-script" => notify(Channel::Script { path: text("script") }),
        "notify-test" => Operation::TestNotification(text("target")),
        "notify-remove" => Operation::RemoveNotification(text("target")),
        "restore" => Operation::RestoreCheckpoint(text("checkpoint")),
        "default" => Operation::SetResourceDefaults(pair()),
        "op-default" => Operation::SetOperationDefaults(pair()),

        "prefer" => Operation::Constraint(location(false)),
        "avoid" => Operation::Constraint(location(true)),
        "location-rule" => Operation::Constraint(K::LocationRule {
            resource: text("resource"),
            rule: text("rule"),
            options: option("score"),
        }),
        "together" => Operation::Constraint(K::Colocation {
            resource: text("resource"),
            with: text("other"),
            score: text("score"),
        }),
        "after" => Operation::Constraint(K::Order {
            first: (String::new(), text("other")),
            then: (String::new(), text("resource")),
            options: Vec::new(),
        }),
        "ticket" => Operation::Constraint(K::Ticket { ticket: text("ticket"), resource: text("resource") }),
        "together-set" => sets(SetKind::Colocation, option("score")),
        "order-set" => sets(SetKind::Order, Vec::new()),
        "ticket-set" => sets(SetKind::Ticket, option("ticket")),
        "constraint-update" => Operation::Constraint(K::Update(text("constraint"), parameters())),
        "rule-delete" => Operation::Constraint(K::Delete(text("constraint"))),

        "role-create" => Operation::Acl(A::CreateRole {
            id: text("id"),
            description: form.optional("description"),
            access: text("permission"),
            xpath: text("xpath"),
        }),
        "role-delete" => Operation::Acl(A::DeleteRole(text("role"))),
        "permission-add" => Operation::Acl(A::AddPermission {
            role: text("role"),
            access: text("permission"),
            xpath: text("xpath"),
        }),
        "permission-delete" => Operation::Acl(A::DeletePermission(text("permission-id"))),
        "user-create" => {
            Operation::Acl(A::CreateSubject { role: text("role"), name: text("user"), is_group: false })
        }
        "group-create" => {
            Operation::Acl(A::CreateSubject { role: text("role"), name: text("name"), is_group: true })
        }
        "user-remove" => Operation::Acl(unassign("user", false)),
        "group-remove" => Operation::Acl(unassign("name", true)),
        "assign" => Operation::Acl(A::Assign { role: text("role"), name: text("name"), is_group: None }),
        "acl-enable" => Operation::Acl(A::SetEnabled(true)),
        "acl-disable" => Operation::Acl(A::SetEnabled(false)),
        _ => return None,
    })
}

fn notification_options(panel: &Panel) -> Options {
    let form = &panel.form;
    let common = Options { is_critical_only: form.has("critical"), ..Options::default() };
    match panel.action.name {
        "notify-mail" => {
            Options { user: form.optional("login"), password: form.optional("secret"), ..common }
        }
        "notify-chat" => Options { proxy: form.optional("proxy"), ..common },
        "notify-webhook" => Options {
            proxy: form.optional("proxy"),
            template: form.optional("template"),
            headers: form.optional("header").into_iter().collect(),
            ..common
        },
        _ => common,
    }
}

/// As in the pcs command that is shown, `set` begins another set, and `name=value` is an option of the current one.
fn resource_sets(items: &[String]) -> Vec<(Vec<String>, Pairs)> {
    let set = |items: &[String]| {
        let options = items
            .iter()
            .filter_map(|item| item.split_once('='))
            .map(|(name, value)| (name.into(), value.into()));
        (items.iter().filter(|item| !item.contains('=')).cloned().collect(), options.collect())
    };
    items.split(|item| item == "set").map(set).collect()
}

#[cfg(test)]
mod tests {
    use web::actions::{ACTIONS, find};

    use super::*;

    /// The user confirms the command that is shown, so the operation must not use other fields, or ignore any.
    #[test]
    fn each_operation_has_the_values_of_its_command() {
        let fields = "resource resources other node name value group id agent address nodes score ticket rule constraint level \
            devices watchdog witness disk seconds description permission xpath role permission-id user checkpoint warning o_option \
            before after interval timeout task operation selected recipient sender server url script target \
            login secret header template proxy ip hosts service check gateway prefer";
        let mut form = Form::default();
        fields.split(' ').for_each(|field| form.set(field, &format!("@{field}@")));
        for action in ACTIONS {
            let panel = Panel::new(action, form.clone(), Vec::new());
            let operation = operation(&panel);
            assert_eq!(operation.is_none(), action.words.is_empty(), "{}", action.name);
            let (operation, command) =
                (format!("{operation:?}"), format!("{:?}", action.command(&panel.form).unwrap()));
            for value in fields.split(' ').map(|field| format!("@{field}@")) {
                assert_eq!(
                    operation.contains(&value),
                    command.contains(&value),
                    "{value}: {command}: {operation}"
                );
            }
        }
    }

    #[test]
    fn unstandby_undoes_a_drain_unless_acls_hide_resources() {
        for (reads_whole_cib, expected) in [(true, N::UndoDrain), (false, N::Standby(false))] {
            let action = web::Rights { reads_whole_cib, ..Default::default() }.action("unstandby").unwrap();
            let panel = Panel::new(action, Form::parse("node=n1"), Vec::new());
            assert_eq!(operation(&panel), Some(Operation::Node("n1".into(), expected)));
        }
    }

    #[test]
    fn a_preview_simulates_operations_that_act_outside_the_cib() {
        let of = |name| preview(&Panel::new(find(name).unwrap(), Form::parse("node=n1"), Vec::new()));
        assert_eq!(of("fence"), Some(Preview::NodeLoss("n1".into())));
        assert_eq!(of("down"), of("fence"));
        assert_eq!(of("node-stop"), of("standby-anyway"));
        assert_eq!([of("confirm"), of("destroy"), of("sbd-enable")], [None, None, None]);
    }
}
