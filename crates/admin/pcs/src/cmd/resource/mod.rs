//! `pcs resource`: resources and what holds them together.

mod bundle;
mod clone;
pub mod config;
mod create;
mod create_words;
mod debug;
mod failcount;
mod forecast;
mod group;
mod history;
#[cfg(test)]
mod live_tests;
mod meta;
mod moving;
mod opinion;
mod relations;
mod relocate;
mod remove;
mod restart;
mod safe;
pub mod show;
mod standing;
mod update;

use admin::{Report, Reports, Wait};
use base::is_true;
use cib_model::find::resource_ids;
use cib_model::{Pairs, find, nvset};
pub(crate) use create::{NewPrimitive, add_primitive, metadata};
pub(crate) use create_words::operations;
pub(crate) use history::{cleanup, refresh};
pub(crate) use meta::{disable, enable, manage, meta, unmanage};
pub(crate) use remove::{NOT_STOPPED, delete, does_not_exist, not_checked, remove_all, unchecked_if_refused};
pub(crate) use restart::restart;
pub(crate) use standing::Standing;
pub(crate) use update::update as update_resource;
use xml::{Document, NodeId};

use super::kinds::resources_only;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;

const DEBUG: &[&str] = &["--force", "--full"];

/// Operations that users notice.
const OPERATIONS: &[&str] = &["start", "stop", "promote", "demote", "migrate_from", "migrate_to"];

pub const COMMANDS: &[Command] = &[
    Command {
        path: "resource config",
        synopsis: "[--show-secrets] [<resource id>]...",
        about: "Show the options of all resources, or of those named; with --show-secrets, also the values that are kept \
                outside of the configuration.",
        options: &["-f", "--output-format", "--show-secrets"],
        run: config::config,
    },
    Command {
        path: "resource failcount show",
        synopsis: "[<resource id>] [operation=<operation> [interval=<interval>]] [node=<node>] [--full]",
        about: "Show how often resources have failed; with --full, each operation by itself.",
        options: &["--full", "-f"],
        run: failcount::show,
    },
    Command {
        path: "resource list",
        synopsis: "[filter] [--nodesc]",
        about: "Show the resource agents that are installed, or those whose name contains the filter.",
        options: &["--nodesc"],
        run: show::list,
    },
    Command {
        path: "resource describe",
        synopsis: "[<standard>:[<provider>:]]<type> [--full]",
        about: "Show the options of a resource agent.",
        options: &["--full"],
        run: show::describe,
    },
    Command {
        path: "resource standards",
        synopsis: "",
        about: "Show the standards of resource agents.",
        options: &[],
        run: show::standards,
    },
    Command {
        path: "resource providers",
        synopsis: "",
        about: "Show the providers of OCF resource agents.",
        options: &[],
        run: show::providers,
    },
    Command {
        path: "resource agents",
        synopsis: "[standard[:provider]]",
        about: "Show resource agents by standard and provider.",
        options: &[],
        run: show::agents,
    },
    Command {
        path: "resource create",
        synopsis: "<resource id> [<standard>:[<provider>:]]<type> [resource options] [op <operation action> \
                   <operation options> [<operation action> <operation options>]...] [meta <meta options>...] \
                   [clone [<clone id>] [<clone options>] | promotable [<clone id>] [<promotable options>] | \
                   --group <group id> [--before <resource id> | --after <resource id>] | bundle <bundle id>] \
                   [--disabled] [--no-default-ops] [--wait[=n]] [--future]",
        about: "Create a resource, if asked in a clone, a promotable clone, or a group (which is made \
                when there is none). Operations of the agent that are not given get its default \
                values, unless --no-default-ops. With --future, a group is given as 'group <group id> \
                [before|after <resource id>]'.\n\
                Example: pcs resource create VirtualIP ocf:heartbeat:IPaddr2 ip=192.168.0.99 \
                cidr_netmask=24 op monitor interval=30s",
        options: &[
            "-f",
            "--force",
            "--agent-validation",
            "--before",
            "--after",
            "--group",
            "--disabled",
            "--no-default-ops",
            "--wait",
            "--future",
        ],
        run: create::create,
    },
    Command {
        path: "resource bundle create",
        synopsis: "<bundle id> container <container type> [<container options>] [network <network options>] [port-map \
                   <port options>]... [storage-map <storage options>]... [meta <meta options>] [--disabled] [--wait[=n]]",
        about: "Create containers (docker or podman), into which 'pcs resource create ... bundle <bundle id>' puts a \
                resource. Container options: image, replicas, replicas-per-host, promoted-max, run-command, network, \
                options; network options: control-port, host-interface, host-netmask, ip-range-start; port options: \
                port and internal-port, or range; storage options: source-dir or source-dir-root, target-dir, options.",
        options: &["-f", "--force", "--disabled", "--wait"],
        run: bundle::create,
    },
    Command {
        path: "resource bundle reset",
        synopsis: "<bundle id> [container <container options>] [network <network options>] [port-map <port options>]... \
                   [storage-map <storage options>]... [meta <meta options>] [--disabled] [--wait[=n]]",
        about: "Set a bundle up anew: options that are not given are gone; the resource in it stays.",
        options: &["-f", "--force", "--disabled", "--wait"],
        run: bundle::reset,
    },
    Command {
        path: "resource bundle update",
        synopsis: "<bundle id> [container <container options>] [network <network options>] [port-map (add <port options>) \
                   | (delete | remove <id>...)]... [storage-map (add <storage options>) | (delete | remove <id>...)]... \
                   [meta <meta options>] [--wait[=n]]",
        about: "Change options of a bundle; an empty value removes one.",
        options: &["-f", "--force", "--wait"],
        run: bundle::update,
    },
    Command {
        path: "resource delete",
        synopsis: "<resource id|group id|bundle id|clone id>... [--no-stop] [--future]",
        about: "Stop a resource, group, bundle, or clone and remove it with everything that refers to it. With --no-stop \
                it is not stopped first; nor with --force, unless --future is given.",
        options: &["-f", "--force", "--future", "--no-stop"],
        run: remove::remove,
    },
    Command {
        path: "resource remove",
        synopsis: "<resource id|group id|bundle id|clone id>... [--no-stop] [--future]",
        about: "Same as 'pcs resource delete'.",
        options: &["-f", "--force", "--future", "--no-stop"],
        run: remove::remove,
    },
    Command {
        path: "resource move",
        synopsis: "<resource id> [destination node] [lifetime=<lifetime>] [--promoted] [--strict] [--wait[=n]]",
        about: "Move a resource away from where it is, or to a node, and leave no constraint behind. With --strict, not if \
                other resources would notice. With a lifetime (ISO 8601, PT10S is ten seconds) a constraint is made that \
                ends by itself.",
        options: &["--autodelete", "--master", "--promoted", "--strict", "--wait", "-f"],
        run: moving::move_resource,
    },
    Command {
        path: "resource move-with-constraint",
        synopsis: "<resource id> [destination node] [lifetime=<lifetime>] [--promoted] [--wait[=n]]",
        about: "Move a resource by a constraint, which stays until 'pcs resource clear' or its lifetime ends.",
        options: &["-f", "--master", "--promoted", "--wait"],
        run: moving::move_with_constraint,
    },
    Command {
        path: "resource ban",
        synopsis: "<resource id> [node] [lifetime=<lifetime>] [--promoted] [--wait[=n]]",
        about: "Keep a resource off a node, without a name off the one it runs on.",
        options: &["-f", "--master", "--promoted", "--wait"],
        run: moving::ban,
    },
    Command {
        path: "resource clear",
        synopsis: "<resource id> [node] [--expired] [--wait[=n]]",
        about: "Remove the constraints that move and ban made, with --expired only those that have ended.",
        options: &["-f", "--master", "--promoted", "--expired", "--wait"],
        run: moving::clear,
    },
    Command {
        path: "resource cleanup",
        synopsis: "[<resource id>] [node=<node>] [operation=<operation> [interval=<interval>]] [--strict]",
        about: "Make the cluster forget failed operations of a resource, or of all.",
        options: &["--strict"],
        run: history::cleanup,
    },
    Command {
        path: "resource refresh",
        synopsis: "[<resource id>] [node=<node>] [--strict]",
        about: "Make the cluster forget everything about a resource, or all, and look anew.",
        options: &["--strict", "--force"],
        run: history::refresh,
    },
    Command {
        path: "resource restart",
        synopsis: "<resource id> [node] [--wait=n]",
        about: "Stop a resource and start it again; with a node, only what a clone runs there.",
        options: &["--wait"],
        run: restart,
    },
    Command {
        path: "resource relations",
        synopsis: "<resource id> [--full]",
        about: "Show what a resource depends on and what depends on it, as a tree; with --full also agents and the ids of \
                constraints.",
        options: &["-f", "--full"],
        run: relations::show,
    },
    Command {
        path: "resource relocate show",
        synopsis: "",
        about: "Show where resources would go if nothing held them where they are.",
        options: &["-f"],
        run: relocate::show,
    },
    Command {
        path: "resource relocate dry-run",
        synopsis: "[<resource id>]...",
        about: "Same as 'relocate run', but nothing is changed.",
        options: &["-f"],
        run: relocate::dry_run,
    },
    Command {
        path: "resource relocate run",
        synopsis: "[<resource id>]...",
        about: "Move resources, or only those named, to the nodes that they prefer, whatever their stickiness.",
        options: &["-f"],
        run: relocate::run,
    },
    Command {
        path: "resource relocate clear",
        synopsis: "",
        about: "Remove constraints that an interrupted 'relocate run' has left.",
        options: &["-f"],
        run: relocate::clear,
    },
    Command {
        path: "resource enable",
        synopsis: "<resource id | tag id>... [--wait[=n]]",
        about: "Let the cluster start resources that were disabled.",
        options: &["-f", "--wait"],
        run: |c, w| {
            resources_only(c, w, "pcs stonith enable")?;
            meta::enable(c, w)
        },
    },
    Command {
        path: "resource disable",
        synopsis: "<resource id | tag id>... [--safe [--brief] [--no-strict]] [--simulate [--brief]] [--wait[=n]]",
        about: "Stop resources and keep them stopped. With --safe only if no other resource stops or moves because of it \
                (with --no-strict: if none stays stopped); with --simulate nothing is changed, only shown.",
        options: &["--brief", "--force", "--no-strict", "--safe", "--simulate", "--wait", "-f"],
        run: |c, w| {
            resources_only(c, w, "pcs stonith disable")?;
            safe::disable(c, w)
        },
    },
    Command {
        path: "resource safe-disable",
        synopsis: "<resource id | tag id>... [--brief] [--no-strict] [--simulate [--brief]] [--wait[=n]] [--force]",
        about: "Same as 'pcs resource disable --safe'.",
        options: &["--brief", "--force", "--no-strict", "--simulate", "--wait"],
        run: |c, w| {
            resources_only(c, w, "pcs stonith disable")?;
            safe::safe_disable(c, w)
        },
    },
    Command {
        path: "resource debug-start",
        synopsis: "<resource id> [--full]",
        about: "Start a resource on this node past the cluster, and show what its agent says; with --full more of it.",
        options: DEBUG,
        run: debug::run,
    },
    Command {
        path: "resource debug-stop",
        synopsis: "<resource id> [--full]",
        about: "Stop a resource on this node past the cluster.",
        options: DEBUG,
        run: debug::run,
    },
    Command {
        path: "resource debug-promote",
        synopsis: "<resource id> [--full]",
        about: "Promote a resource on this node past the cluster.",
        options: DEBUG,
        run: debug::run,
    },
    Command {
        path: "resource debug-demote",
        synopsis: "<resource id> [--full]",
        about: "Demote a resource on this node past the cluster.",
        options: DEBUG,
        run: debug::run,
    },
    Command {
        path: "resource debug-monitor",
        synopsis: "<resource id> [--full]",
        about: "Ask a resource's agent on this node how it is.",
        options: DEBUG,
        run: debug::run,
    },
    Command {
        path: "resource manage",
        synopsis: "<resource id | tag id>... [--monitor]",
        about: "Put resources under the cluster's control again, with --monitor with their monitors.",
        options: &["-f", "--monitor"],
        run: |c, w| {
            resources_only(c, w, "")?;
            meta::manage(c, w)
        },
    },
    Command {
        path: "resource unmanage",
        synopsis: "<resource id | tag id>... [--monitor]",
        about: "Let the cluster neither start nor stop these resources; with --monitor it does not watch \
                them either.",
        options: &["-f", "--monitor"],
        run: |c, w| {
            resources_only(c, w, "")?;
            meta::unmanage(c, w)
        },
    },
    Command {
        path: "resource meta",
        synopsis: "<resource id | group id | clone id> <meta options> [--wait[=n]]",
        about: "Set meta attributes of a resource; an empty value removes one.",
        options: &["-f", "--force", "--wait"],
        run: |c, w| {
            resources_only(c, w.get(..1).unwrap_or_default(), "pcs stonith meta")?;
            meta::meta(c, w)
        },
    },
    Command {
        path: "resource utilization",
        synopsis: "[<resource id> [<name>=<value> ...]]",
        about: "Show or set what resources need of a node (see placement-strategy).",
        options: &["-f"],
        run: meta::utilization,
    },
    Command {
        path: "resource update",
        synopsis: "<resource id> [resource options] [op [<operation action> <operation options>]...] \
                   [meta <meta options>...] [--wait[=n]]",
        about: "Change options, operations, and meta attributes of a resource; an empty value removes an option.",
        options: &["-f", "--force", "--wait", "--agent-validation"],
        run: |c, w| {
            resources_only(c, w.get(..1).unwrap_or_default(), "pcs stonith update")?;
            update::update(c, w)
        },
    },
    Command {
        path: "resource group add",
        synopsis: "<group id> [--before <resource id> | --after <resource id>] <resource id>... [--wait[=n]]",
        about: "Put resources into a group, which is made when there is none.",
        options: &["-f", "--before", "--after", "--wait"],
        run: group::add,
    },
    Command {
        path: "resource group list",
        synopsis: "",
        about: "Show groups with their resources.",
        options: &["-f"],
        run: group::list,
    },
    Command {
        path: "resource group delete",
        synopsis: "<group id> [resource id]... [--wait[=n]]",
        about: "Take resources out of a group, or dissolve it.",
        options: &["-f", "--wait"],
        run: group::remove,
    },
    Command {
        path: "resource group remove",
        synopsis: "<group id> [resource id]... [--wait[=n]]",
        about: "Same as 'pcs resource group delete'.",
        options: &["-f", "--wait"],
        run: group::remove,
    },
    Command {
        path: "resource ungroup",
        synopsis: "<group id> [resource id]... [--wait[=n]]",
        about: "Same as 'pcs resource group delete'.",
        options: &["-f", "--wait"],
        run: group::remove,
    },
    Command {
        path: "resource clone",
        synopsis: "<resource id | group id> [<clone id>] [meta <clone meta options>] [--wait[=n]]",
        about: "Run a resource or group on several nodes.",
        options: &["-f", "--force", "--wait"],
        run: clone::clone,
    },
    Command {
        path: "resource promotable",
        synopsis: "<resource id | group id> [<clone id>] [meta <clone meta options>] [--wait[=n]]",
        about: "Run a resource or group on several nodes, in two roles.",
        options: &["-f", "--force", "--wait"],
        run: clone::promotable,
    },
    Command {
        path: "resource unclone",
        synopsis: "<clone id | resource id | group id> [--wait[=n]]",
        about: "Take a resource or group out of its clone.",
        options: &["-f", "--wait"],
        run: clone::unclone,
    },
];

/// The complaint about a resource that does not exist.
pub(crate) fn missing(doc: &Document, id: &str, what: &str) -> Report {
    let ids = resource_ids(doc);
    Report::new(cib_model::id::absent(doc, what, id)).meant(id, ids.iter().map(String::as_str))
}

/// The same, or nothing when there is such a resource.
pub(crate) fn existing_or(doc: &Document, id: &str, what: &str) -> Option<Report> {
    cib_model::find::resource(doc, id).is_none().then(|| missing(doc, id, what))
}

/// What messages call any kind of resource.
pub(crate) const ANY: &str = "bundle / clone / group / resource";
pub(crate) const ANY_OR_TAG: &str = "bundle / clone / group / resource / tag";

/// Said of commands that wait for the cluster by themselves.
pub(super) const WAIT: &str = "Using '--wait' is deprecated. Instead, use the 'pcs status wait' command to wait for the \
     cluster to settle into stable state. Use the 'pcs status query resource' commands to verify that the resource is in \
     the expected state after the wait.";

/// Reads `--wait`, which is on its way out.
fn wait_limit(context: &mut Context<'_>) -> Result<Wait, Failure> {
    if context.options.wait().is_some() {
        context.deprecated(WAIT);
    }
    context.wait_limit()
}

/// What has to hold of resources after `--wait`, or else the command fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Expected {
    Working,
    Stopped,
    /// The one or the other, as the options of each say.
    AsConfigured,
    /// It is only said where they are.
    Nothing,
}

/// Changes the configuration, then waits when asked.
fn change_and_expect(
    context: &mut Context<'_>,
    resources: &[String],
    expected: Expected,
    change: impl FnMut(&mut Context<'_>, &mut Document) -> Outcome,
) -> Outcome {
    let wait = wait_limit(context)?;
    context.change(change)?;
    wait_and_tell(context, resources, wait, expected)
}

/// The same for what is being made: it has to run, or to stand still if that is what its options say.
pub(crate) fn change_and_wait(
    context: &mut Context<'_>,
    resources: &[String],
    change: impl FnMut(&mut Context<'_>, &mut Document) -> Outcome,
) -> Outcome {
    change_and_expect(context, resources, Expected::AsConfigured, change)
}

/// The same for changes that are not meant to start or stop anything.
fn change_and_show(
    context: &mut Context<'_>,
    resources: &[String],
    change: impl FnMut(&mut Context<'_>, &mut Document) -> Outcome,
) -> Outcome {
    change_and_expect(context, resources, Expected::Nothing, change)
}

/// The same for the options of one resource. If it is no longer the guest node that it was, the manager forgets that node.
fn change_options(
    context: &mut Context<'_>,
    resource: &String,
    mut change: impl FnMut(&mut Context<'_>, &mut Document) -> Outcome,
) -> Outcome {
    let guest = |doc: &Document| {
        let element = doc.element(find::resource(doc, resource)?);
        nvset::value(element, "meta_attributes", "remote-node").map(str::to_string)
    };
    let wait = wait_limit(context)?;
    let gone = context.change(|context, doc| {
        let before = guest(doc);
        change(context, doc)?;
        Ok(before.filter(|name| guest(doc).as_ref() != Some(name)))
    })?;
    if let Some(name) = gone.filter(|_| context.store.is_live()) {
        super::cluster::remote::forget(context, &[name])?;
    }
    wait_and_tell(context, std::slice::from_ref(resource), wait, Expected::Nothing)
}

/// The same where a change that cannot be made is refused before `--wait` is looked at.
fn change_then_show(
    context: &mut Context<'_>,
    resources: &[String],
    mut change: impl FnMut(&mut Context<'_>, &mut Document) -> Outcome,
) -> Outcome {
    let wait = context.change(|context, doc| {
        change(context, doc)?;
        wait_limit(context)
    })?;
    wait_and_tell(context, resources, wait, Expected::Nothing)
}

/// Waits, and says where the resources are then.
fn wait_and_tell(context: &mut Context<'_>, resources: &[String], wait: Wait, expected: Expected) -> Outcome {
    if wait == Wait::No {
        return Ok(());
    }
    context.settle_wait(wait)?;
    let doc = context.load()?;
    let standing = Standing::of(&doc);
    let mut issues = Reports::default();
    for resource in resources.iter().flat_map(|id| members_of_tag(&doc, id)) {
        let is_to_stop = match expected {
            Expected::Working => false,
            Expected::Stopped => true,
            Expected::AsConfigured | Expected::Nothing => is_disabled(&doc, &resource),
        };
        let roles = if is_to_stop { standing.active(&resource) } else { standing.working(&resource) };
        if roles.is_empty()
            && !is_to_stop
            && let Some(reason) = why_not(&doc, &standing, &resource)
        {
            context.info(format!("Hint: {reason}"));
        }
        if expected == Expected::Nothing || roles.is_empty() == is_to_stop {
            context.info(roles.text(&resource));
        } else {
            issues.push(Report::new(roles.text(&resource)));
        }
    }
    context.settle(issues)
}

/// Why a resource does not work; of a group or a clone, why the first primitive in it does not.
fn why_not(doc: &Document, standing: &Standing, resource: &str) -> Option<String> {
    let parts = find::primitives_in(doc, find::resource(doc, resource)?);
    let mut ids = parts.into_iter().filter_map(|part| doc.attr(part, "id"));
    let part = ids.find(|id| standing.working(id).is_empty()).unwrap_or(resource);
    let failure = cib_model::state::failure(doc, part).map(|reason| format!("it failed: {reason}"));
    let reason = failure.or_else(|| obstacle(doc, part))?;
    Some(if part == resource { reason } else { format!("{part}: {reason}") })
}

/// What keeps a resource from running, and the command that would change it.
fn obstacle(doc: &Document, resource: &str) -> Option<String> {
    let zone = cib_model::iso8601::Zone::Local(sys::clock::utc_offset_s);
    let options = scheduler::Options { now_s: sys::clock::now_s(), zone, trail: true, ..Default::default() };
    let decision = scheduler::schedule(doc, &options).ok()?;
    let reason = simulate::why::obstacle_now(&decision, resource)?;
    let next = reason.remedy.as_ref().map(|fix| format!("; next: {fix}")).unwrap_or_default();
    Some(format!("{reason}{next}"))
}

/// The resources that an id stands for: itself, or what has the tag.
fn members_of_tag(doc: &Document, id: &str) -> Vec<String> {
    let tags = doc.root_element().path(&["configuration", "tags"]);
    let tag = tags.and_then(|tags| tags.children().find(|tag| tag.attr("id") == Some(id)));
    match tag {
        Some(tag) => tag.children().filter_map(|member| member.attr("id").map(str::to_string)).collect(),
        None => vec![id.to_string()],
    }
}

/// Whether the configuration says that the resource, or the clone around it, is to stand still. A group is another matter:
/// who starts a member of one that stands still wants to hear that it does not run.
fn is_disabled(doc: &Document, id: &str) -> bool {
    let mut at = find::resource(doc, id).map(|node| doc.element(node));
    while let Some(element) = at.filter(|element| find::is_resource(element.name())) {
        let role = nvset::value(element, "meta_attributes", "target-role");
        let is_zero =
            |name| nvset::value(element, "meta_attributes", name).is_some_and(|most| most.parse() == Ok(0));
        let has_no_instances =
            element.name() == "clone" && (is_zero("clone-max") || is_zero("clone-node-max"));
        if has_no_instances || role.is_some_and(|role| role.eq_ignore_ascii_case("stopped")) {
            return true;
        }
        at = element.parent().filter(|around| around.name() != "group");
    }
    false
}

/// Whether the clone lets instances be promoted.
pub(super) fn is_promotable(doc: &Document, clone: NodeId) -> bool {
    doc.name(clone) == "master"
        || (doc.name(clone) == "clone"
            && nvset::value(doc.element(clone), "meta_attributes", "promotable").is_some_and(is_true))
}

/// A meta attribute alone makes no guest node, nor removes one: the command for that prepares the node as well.
///
/// # Errors
/// The command to use instead, unless forced.
fn guest_by_hand(context: &mut Context<'_>, doc: &Document, node: NodeId, meta: &Pairs) -> Outcome {
    let Some(given) = meta.value("remote-node").filter(|_| doc.name(node) == "primitive") else {
        return Ok(());
    };
    let current = nvset::value(doc.element(node), "meta_attributes", "remote-node");
    if current == Some(given) {
        return Ok(());
    }
    let (doing, command) =
        if given.is_empty() { ("removing", "remove-guest") } else { ("creating", "add-guest") };
    let mut issues = Reports::default();
    issues.push(Report::forceable(format!(
        "this command is not sufficient for {doing} a guest node, use 'pcs cluster node {command}'"
    )));
    super::cluster::remote::guest_conflicts(doc, given, meta.value("remote-addr"), &mut issues);
    context.settle(issues)
}
