//! Commands of the form `COMMAND OWNER set|delete|show NAME [VALUE]`.

use admin::resource::attribute::{self, Attribute, AttributeReport};
use cib_model::Pairs;
use cib_model::nvset::SetKind;

use super::node::known_name;
use super::resource;
use crate::Error;
use crate::completion::{Request, choice};
use crate::output::say;
use crate::shell::Shell;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action<'w> {
    Set(&'w str),
    Delete,
    Show,
}

pub(super) fn actions(_: &Request<'_>) -> Vec<String> {
    choice(&["set", "delete", "show"])
}

/// The owner, the name and the action. An empty value is usually an unset shell variable, and is refused.
fn parse(words: &[String]) -> Result<(&str, &str, Action<'_>), Error> {
    let [owner, action, name, value @ ..] = words else { return Err(Error::BadArguments) };
    let action = match (action.as_str(), value) {
        _ if name.is_empty() => return Err(Error::BadArguments),
        ("set", [value]) if value.is_empty() => return Err(Error::EmptyValue(name.clone())),
        ("set", [value]) => Action::Set(value),
        ("delete", []) => Action::Delete,
        ("show" | "get", []) => Action::Show,
        _ => return Err(Error::BadArguments),
    };
    Ok((owner, name, action))
}

pub(super) fn of_resource(shell: &Shell, kind: SetKind, words: &[String]) -> Result<(), Error> {
    let (owner, name, action) = parse(words)?;
    resource::expand(shell, &[owner.into()])?
        .iter()
        .try_for_each(|id| edit_resource(shell, id, kind, name, action))
}

pub(super) fn edit_resource(
    shell: &Shell,
    id: &str,
    kind: SetKind,
    name: &str,
    action: Action<'_>,
) -> Result<(), Error> {
    let selected =
        Attribute { resource: id.into(), kind, name: name.into(), set_id: None, pair_id: None, exact: false };
    let (lines, reports): (Vec<String>, _) = match action {
        Action::Set(value) => {
            let (edited, reports) = shell.operate(|env| attribute::set(env, &selected, value, false))?;
            (edited.iter().map(|edited| edited.set_line(name, value)).collect(), reports)
        }
        Action::Delete => {
            let (edited, reports) = shell.operate(|env| attribute::delete(env, &selected))?;
            (edited.iter().map(|edited| edited.deleted_line(&selected)).collect(), reports)
        }
        Action::Show => {
            let mut options = vec!["--resource", id, "--get-parameter", name];
            match kind {
                SetKind::Meta => options.push("--meta"),
                SetKind::Utilization => options.push("--utilization"),
                _ => {}
            }
            return shell.run("crm_resource", &options);
        }
    };
    let notices = reports.iter().filter_map(|report| report.kind::<AttributeReport>());
    notices.map(ToString::to_string).chain(lines).for_each(|line| say(&line));
    Ok(())
}

/// The kinds of attributes that a node has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NodeSet {
    Permanent,
    Transient,
    Utilization,
}

pub(super) fn of_node(shell: &Shell, set: NodeSet, words: &[String]) -> Result<(), Error> {
    let (node, name, action) = parse(words)?;
    // Only crm_attribute knows increments, and the names that stand for the local node.
    if let Action::Set(value) = action
        && set != NodeSet::Transient
        && !value.starts_with("value+")
        && let Ok(node) = known_name(&shell.load()?.1, node)
    {
        let pairs = Pairs(vec![(name.into(), value.into())]);
        let operation = if set == NodeSet::Permanent {
            admin::node::set_attributes
        } else {
            admin::node::set_utilization
        };
        return shell.operate(|env| operation(env, &node, &pairs)).map(drop);
    }
    let mut options = vec!["--type", if set == NodeSet::Transient { "status" } else { "nodes" }];
    if set == NodeSet::Utilization {
        options.push("--utilization");
    }
    options.extend(["--node", node, "--name", name]);
    match action {
        Action::Set(value) => options.extend(["--update", value]),
        Action::Delete => options.push("--delete"),
        Action::Show => options.push("--query"),
    }
    shell.run("crm_attribute", &options)
}
