//! The `resource` level.

mod control;
mod failures;
mod trace;

use base::Role;
use cib_model::nvset::SetKind;
use cib_model::resource::Resource;
use crm_lang::{Kind, select};
use xml::Document;

use super::attributes::{self, actions};
use crate::Error;
use crate::command::Skill::Administrator;
use crate::command::{ANY, Command, Level};
use crate::completion::{Request, agent_parameters, choice, nodes, nothing, primitives, resources};
use crate::configure::fence_lint;
use crate::shell::Shell;
use failures::Cleaning;
pub(super) use failures::clean_up_node;

#[derive(Debug, thiserror::Error)]
pub enum ResourceError {
    #[error("{0} is not a promotable resource")]
    NotPromotable(String),
    #[error("element {0} is not a primitive resource")]
    NotPrimitive(String),
    #[error("{0} has no such operation")]
    NoOperation(String),
    #[error("No target node: name one, or add 'force' to ban {0} from the node where it runs now")]
    NoTargetNode(String),
    #[error("{0} runs on no node or on several nodes; name one")]
    NoSingleNode(String),
    #[error("'{0}' is not a valid lifetime; use an ISO 8601 duration such as PT10M")]
    BadLifetime(String),
    #[error("'{0}' is not a valid fail count; use a number or INFINITY")]
    BadFailCount(String),
    #[error(
        "a fail count belongs to an operation; add its name and interval, or let the resource fail with \
         'crm resource fail {id} {node}'"
    )]
    UnclearOperation { id: String, node: String },
}

const ATTRIBUTE_SYNTAX: &str = "<rsc> set <name> <value>\n<rsc> delete <name>\n<rsc> show <name>";
const MOVE_SYNTAX: &str = "<rsc> [<node>] [<lifetime>] [force]";

pub(super) static LEVEL: Level = Level::new(
    "resource",
    "Resource management",
    &[
        Command::new("status", "[<rsc>...]", "Show the status of resources", status)
            .aliases(&["show", "list"])
            .completes(&[resources]),
        Command::new("locate", "[<rsc>...]", "Show where resources run", status).completes(&[resources]),
        Command::new("start", "<rsc>...", "Start resources", |shell, ids| control::set_role(shell, ids, Role::Started))
            .arguments(1, ANY)
            .completes(&[resources])
            .waits()
            .details(
                "Sets the meta attribute target-role. A tag stands for its resources. The preference\n\
                 manage-children decides about group members that have their own target-role.",
            ),
        Command::new("stop", "<rsc>...", "Stop resources", |shell, ids| control::set_role(shell, ids, Role::Stopped))
            .arguments(1, ANY)
            .completes(&[resources])
            .waits()
            .details("Sets the meta attribute target-role. A tag, or a pattern such as 'web-*', stands for\nits resources."),
        Command::new("restart", "<rsc>...", "Restart resources", control::restart)
            .arguments(1, ANY)
            .completes(&[resources])
            .waits()
            .details("Stops the resources, waits for the cluster, and starts them. Dependent resources restart too."),
        Command::new("promote", "<rsc>", "Promote a promotable clone", |shell, ids| control::set_clone_role(shell, ids, Role::Promoted))
            .arguments(1, 1)
            .completes(&[resources])
            .waits(),
        Command::new("demote", "<rsc>", "Demote a promotable clone", |shell, ids| control::set_clone_role(shell, ids, Role::Unpromoted))
            .arguments(1, 1)
            .completes(&[resources])
            .waits(),
        Command::new("manage", "<rsc>", "Put a resource under the cluster's control", |shell, ids| control::set_meta(shell, ids, "is-managed", "true"))
            .arguments(1, 1)
            .completes(&[resources]).waits(),
        Command::new("unmanage", "<rsc>", "Keep the cluster from starting or stopping a resource", |shell, ids| control::set_meta(shell, ids, "is-managed", "false"))
            .arguments(1, 1)
            .completes(&[resources]).waits()
            .details("Monitor operations continue. 'maintenance' suspends them too."),
        Command::new("maintenance", "<rsc> [on|off]", "Switch maintenance mode for a resource", control::maintenance)
            .arguments(1, 2)
            .completes(&[resources, |_| choice(&["on", "off"])])
            .waits(),
        Command::new("move", MOVE_SYNTAX, "Move a resource to another node", control::move_to)
            .aliases(&["migrate"])
            .arguments(1, 4)
            .completes(&[resources, nodes, |_| choice(&["force"])])
            .waits()
            .skill(Administrator)
            .details(
                "Creates a location constraint, which stays until 'clear' removes it or its lifetime\n\
                 ends. The lifetime is an ISO 8601 duration. Without a node, the resource is banned\n\
                 from its current node; this requires 'force'. With a node, 'force' adds that ban,\n\
                 so that even a resource with infinite stickiness moves.\n\nExample:\n  move vip node2 PT10M",
            ),
        Command::new("ban", MOVE_SYNTAX, "Ban a resource from a node", control::ban)
            .arguments(1, 4)
            .completes(&[resources, nodes, |_| choice(&["force"])])
            .waits()
            .skill(Administrator)
            .details("Without a node, the resource is banned from its current node. 'clear' removes the ban."),
        Command::new("clear", "<rsc> [<node>]", "Remove the constraints of 'move' and 'ban'", control::clear)
            .aliases(&["unmove", "unmigrate", "unban"])
            .arguments(1, 2)
            .completes(&[resources, nodes])
            .waits()
            .skill(Administrator),
        Command::new("cleanup", "[<rsc>] [<node>] [force]", "Clear the failures of resources", |shell, words| failures::clean(shell, Cleaning::Failures, words))
            .arguments(0, 3)
            .completes(&[resources, nodes, |_| choice(&["force"])])
            .waits()
            .details("Without 'force', the whole group or clone of the resource is cleaned up."),
        Command::new("refresh", "[<rsc>] [<node>] [force]", "Forget the history of resources and probe them again", |shell, words| failures::clean(shell, Cleaning::History, words))
            .aliases(&["reprobe"])
            .arguments(0, 3)
            .completes(&[resources, nodes, |_| choice(&["force"])])
            .waits(),
        Command::new("fail", "<rsc> [<node>]", "Mark a resource as failed", failures::fail)
            .arguments(1, 2)
            .completes(&[resources, nodes])
            .waits()
            .skill(Administrator),
        Command::new(
            "failcount",
            "<rsc> set <node> <value> [<operation> [<interval>]]\n<rsc> delete <node>\n<rsc> show <node>",
            "Show or change the fail count of a resource",
            failures::fail_count,
        )
        .arguments(3, 6)
        .completes(&[resources, actions, nodes, nothing])
        .waits(),
        Command::new("param", ATTRIBUTE_SYNTAX, "Show or change a parameter of a resource", parameter)
            .completes(&[resources, actions, parameter_names, nothing])
            .waits()
            .skill(Administrator),
        Command::new("meta", ATTRIBUTE_SYNTAX, "Show or change a meta attribute of a resource", |shell, words| attributes::of_resource(shell, SetKind::Meta, words))
            .completes(&[resources, actions, nothing])
            .waits()
            .skill(Administrator),
        Command::new("utilization", ATTRIBUTE_SYNTAX, "Show or change the utilization of a resource", |shell, words| attributes::of_resource(shell, SetKind::Utilization, words))
            .completes(&[resources, actions, nothing])
            .waits()
            .skill(Administrator),
        Command::new(
            "secret",
            "<rsc> set <param> <value>\n<rsc> stash|unstash|delete|show|check <param>",
            "Keep a sensitive parameter outside the CIB",
            secret,
        )
        .completes(&[primitives, |_| choice(&["set", "stash", "unstash", "delete", "show", "check"]), parameter_names, nothing])
        .skill(Administrator)
        .details("The value is stored in a file on each node. 'stash' moves a value there from the CIB."),
        Command::new("constraints", "<rsc>", "Show the constraints that affect a resource", |shell, words| shell.run("crm_resource", &["--constraints", "--resource", &words.concat()]))
            .arguments(1, 1)
            .completes(&[resources]),
        Command::new("operations", "[<rsc>] [<node>]", "Show the active operations", operations)
            .arguments(0, 2)
            .completes(&[resources, nodes]),
        Command::new("scores", "", "Show the allocation scores", |shell, _| shell.run("crm_simulate", &["--show-scores", "--show-utilization", "--live-check"]))
            .arguments(0, 0),
        Command::new("trace", "<rsc> [<operation>] [<interval>] [<directory>]", "Start tracing a resource agent", |shell, words| trace::run(shell, "trace", words))
            .completes(&[primitives, operation_names]),
        Command::new("untrace", "<rsc> [<operation>] [<interval>]", "Stop tracing a resource agent", |shell, words| trace::run(shell, "untrace", words))
            .completes(&[primitives, operation_names]),
        Command::new("wait", "", "Wait until the cluster is idle", |shell, _| shell.wait_until_idle()).arguments(0, 0),
    ],
);

pub(super) fn find<'a>(doc: &'a Document, id: &str) -> Result<Resource<'a>, Error> {
    Resource::find(doc, id).ok_or_else(|| Error::NotFound {
        kind: "resource",
        id: id.into(),
        near: base::nearest(id, Resource::all(doc).map(Resource::id)).map(str::to_string),
    })
}

/// The ids, with each pattern such as `web-*` replaced by the resources and tags that match it.
pub(super) fn expand(shell: &Shell, words: &[String]) -> Result<Vec<String>, Error> {
    if !words.iter().any(|word| select::is_pattern(word)) {
        return Ok(words.to_vec());
    }
    let doc = shell.load()?.1;
    let mut all = crm_lang::objects(&doc);
    all.retain(|object| object.kind.is_resource() || object.kind == Kind::Tag);
    let mut ids = Vec::new();
    for word in words {
        if !select::is_pattern(word) {
            ids.push(word.clone());
            continue;
        }
        for object in select::find_all(&all, word).map_err(|_| Error::not_found("resource", word))? {
            match object.kind {
                Kind::Tag => {
                    ids.extend(object.element.children().filter_map(|entry| Some(entry.attr("id")?.into())))
                }
                _ => ids.push(object.id().into()),
            }
        }
    }
    let mut seen = std::collections::HashSet::new();
    ids.retain(|id| seen.insert(id.clone()));
    Ok(ids)
}

/// The arguments without the empty ones after the resource. Hawk passes an empty argument if no node was chosen.
fn without_empty_node(words: &[String]) -> Vec<String> {
    words
        .iter()
        .enumerate()
        .filter(|(at, word)| *at == 0 || !word.is_empty())
        .map(|(_, word)| word.clone())
        .collect()
}

fn parameter_names(request: &Request<'_>) -> Vec<String> {
    let resource = request.before.first().and_then(|id| Resource::find(request.cib()?, id));
    let names = resource.map(|resource| agent_parameters(&resource.agent().to_string()));
    names.iter().flatten().map(|name| name.trim_end_matches('=').into()).collect()
}

fn operation_names(_: &Request<'_>) -> Vec<String> {
    choice(&[
        "start",
        "stop",
        "monitor",
        "probe",
        "promote",
        "demote",
        "notify",
        "migrate_to",
        "migrate_from",
    ])
}

fn status(shell: &mut Shell, ids: &[String]) -> Result<(), Error> {
    if ids.is_empty() {
        return shell.run("crm_resource", &["--list"]);
    }
    let doc = shell.load()?.1;
    expand(shell, ids)?.iter().try_for_each(|id| {
        find(&doc, id)?;
        shell.run("crm_resource", &["--locate", "--resource", id])
    })
}

fn parameter(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let is_live_change = shell.place.is_live() && words.get(1).is_some_and(|action| action == "set");
    let before = if is_live_change { Some(shell.load()?.1) } else { None };
    attributes::of_resource(shell, SetKind::Instance, words)?;
    if let Some(before) = before {
        fence_lint::check(&before, &shell.load()?.1);
    }
    Ok(())
}

fn secret(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    match *words.as_slice() {
        [_, "set", name, ""] => Err(Error::EmptyValue(name.into())),
        [id, "set", name, value] => shell.run("cibsecret", &["set", id, name, value]),
        [id, "show" | "get", name] => shell.run("cibsecret", &["get", id, name]),
        [id, action @ ("stash" | "unstash" | "delete" | "check"), name] => {
            shell.run("cibsecret", &[action, id, name])
        }
        _ => Err(Error::BadArguments),
    }
}

fn operations(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let mut options = vec!["--list-operations"];
    for (option, word) in ["--resource", "--node"].into_iter().zip(words) {
        options.extend([option, word]);
    }
    shell.run("crm_resource", &options)
}
