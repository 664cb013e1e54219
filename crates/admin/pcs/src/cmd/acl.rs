//! `pcs acl`: who may read and change which part of the configuration.

use admin::{Report, Reports};
use base::is_true;
use cib_model::find::section;
use cib_model::id;
use xml::{Document, Element, NodeId};

use super::property;
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};
use crate::router::Command;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "acl config",
        synopsis: "",
        about: "Show users, groups and roles with their permissions.",
        options: &["-f"],
        run: config,
    },
    Command {
        path: "acl enable",
        synopsis: "",
        about: "From now on the permissions count. Before: root and hacluster alone may do everything.",
        options: &["-f"],
        run: |c, _| property::apply(c, &[("enable-acl", "true")]),
    },
    Command {
        path: "acl disable",
        synopsis: "",
        about: "From now on everybody of the group haclient may do everything.",
        options: &["-f"],
        run: |c, _| property::apply(c, &[("enable-acl", "false")]),
    },
    Command {
        path: "acl role create",
        synopsis: "<role id> [description=<description>] [((read | write | deny) (xpath <query> | id <id>))...]",
        about: "Create a role. A permission holds for an element, given by its id or by an XPath, and for all in it.",
        options: &["-f"],
        run: create_role,
    },
    Command {
        path: "acl role delete",
        synopsis: "<role id>",
        about: "Remove a role, also from users and groups.",
        options: &["-f", "--autodelete"],
        run: delete_role,
    },
    Command {
        path: "acl role remove",
        synopsis: "<role id>",
        about: "Same as 'pcs acl role delete'.",
        options: &["-f", "--autodelete"],
        run: delete_role,
    },
    Command {
        path: "acl role assign",
        synopsis: "<role id> [to] (user | group) <name>",
        about: "Give a role to a user or a group.",
        options: &["-f"],
        run: |c, w| assign(c, w, true),
    },
    Command {
        path: "acl role unassign",
        synopsis: "<role id> [from] (user | group) <name>",
        about: "Take a role from a user or a group.",
        options: &["-f", "--autodelete"],
        run: |c, w| assign(c, w, false),
    },
    Command {
        path: "acl user create",
        synopsis: "<user name> [<role id>]...",
        about: "Make a user of the system known, with these roles.",
        options: &["-f"],
        run: |c, w| create_holder(c, w, USER),
    },
    Command {
        path: "acl user delete",
        synopsis: "<user name>",
        about: "Forget a user; his permissions end.",
        options: &["-f"],
        run: |c, w| delete(c, w, USER),
    },
    Command {
        path: "acl user remove",
        synopsis: "<user name>",
        about: "Same as 'pcs acl user delete'.",
        options: &["-f"],
        run: |c, w| delete(c, w, USER),
    },
    Command {
        path: "acl group create",
        synopsis: "<group name> [<role id>]...",
        about: "Make a group of the system known, with these roles.",
        options: &["-f"],
        run: |c, w| create_holder(c, w, GROUP),
    },
    Command {
        path: "acl group delete",
        synopsis: "<group name>",
        about: "Forget a group; its permissions end.",
        options: &["-f"],
        run: |c, w| delete(c, w, GROUP),
    },
    Command {
        path: "acl group remove",
        synopsis: "<group name>",
        about: "Same as 'pcs acl group delete'.",
        options: &["-f"],
        run: |c, w| delete(c, w, GROUP),
    },
    Command {
        path: "acl permission add",
        synopsis: "<role id> ((read | write | deny) (xpath <query> | id <id>))...",
        about: "Add permissions to a role, which is created if there is none. Where several fit, the one given for the \
                innermost element counts.",
        options: &["-f"],
        run: add_permissions,
    },
    Command {
        path: "acl permission delete",
        synopsis: "<permission id>",
        about: "Remove a permission ('pcs acl config' shows the ids).",
        options: &["-f"],
        run: |c, w| delete(c, w, PERMISSION),
    },
    Command {
        path: "acl permission remove",
        synopsis: "<permission id>",
        about: "Same as 'pcs acl permission delete'.",
        options: &["-f"],
        run: |c, w| delete(c, w, PERMISSION),
    },
];

/// Names of an element: in the configuration, and in messages.
type Kind = (&'static str, &'static str);

const USER: Kind = ("acl_target", "ACL user");
const GROUP: Kind = ("acl_group", "ACL group");
const ROLE: Kind = ("acl_role", "ACL role");
const PERMISSION: Kind = ("acl_permission", "ACL permission");

const KINDS: &[&str] = &["deny", "read", "write"];
/// Words for what a permission is about, with the attribute that holds it.
const SCOPES: &[(&str, &str)] = &[("id", "reference"), ("xpath", "xpath")];

fn acls(doc: &Document) -> impl Iterator<Item = Element<'_>> {
    doc.root_element().path(&["configuration", "acls"]).into_iter().flat_map(Element::descendants)
}

fn found(doc: &Document, kinds: &[Kind], id: &str) -> Option<NodeId> {
    // Of several kinds the first one that has it.
    kinds.iter().find_map(|(name, _)| {
        acls(doc).find(|e| e.name() == *name && e.attr("id") == Some(id)).map(Element::id)
    })
}

/// The element, or why there is none.
fn find(doc: &Document, kinds: &[Kind], id: &str) -> Result<NodeId, String> {
    found(doc, kinds, id).ok_or_else(|| {
        // What belongs to something else is taken for one of the first kind.
        let is_other = id::exists(doc, id);
        let mut names: Vec<&str> =
            kinds.iter().take(if is_other { 1 } else { kinds.len() }).map(|(_, name)| *name).collect();
        names.sort_unstable();
        id::absent(doc, &names.join(" / "), id)
    })
}

fn roles(holder: Element<'_>) -> impl Iterator<Item = Element<'_>> {
    holder.children_named("role").filter(|role| role.attr("id").is_some())
}

fn config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let doc = context.load()?;
    context.output(match property::value(&doc, "enable-acl").is_some_and(is_true) {
        true => "ACLs are enabled\n",
        false => "ACLs are disabled, run 'pcs acl enable' to enable\n",
    });
    let mut lines = Vec::new();
    for ((name, _), title) in [(USER, "User"), (GROUP, "Group")] {
        for holder in acls(&doc).filter(|e| e.name() == name) {
            lines.push(format!("{title}: {}", holder.attr("id").unwrap_or_default()));
            let roles = roles(holder).filter_map(|role| role.attr("id"));
            lines.push(["  Roles:"].into_iter().chain(roles).collect::<Vec<_>>().join(" "));
        }
    }
    for role in acls(&doc).filter(|e| e.name() == ROLE.0) {
        lines.push(format!("Role: {}", role.attr("id").unwrap_or_default()));
        lines.extend(
            role.attr("description")
                .filter(|text| !text.is_empty())
                .map(|text| format!("  Description: {text}")),
        );
        for permission in role.children_named(PERMISSION.0) {
            let text = |name: &str| permission.attr(name).unwrap_or_default();
            let scope = SCOPES.iter().rev().find_map(|(word, attribute)| {
                permission.attr(attribute).map(|value| format!(" {word} {value}"))
            });
            lines.push(format!(
                "  Permission: {}{} ({})",
                text("kind"),
                scope.unwrap_or_default(),
                text("id")
            ));
        }
    }
    context.lines(&lines);
    Ok(())
}

/// Permissions that the words ask for: kind, scope, and what it is.
fn permissions(words: &[String]) -> Result<Vec<(String, String, &str)>, Failure> {
    let mut all = Vec::new();
    for words in words.chunks(3) {
        let [kind, scope, what] = words else { return Err(Failure::USAGE) };
        all.push((kind.to_lowercase(), scope.to_lowercase(), what.as_str()));
    }
    Ok(all)
}

fn check(doc: &Document, permissions: &[(String, String, &str)], issues: &mut Reports) {
    for (kind, scope, what) in permissions {
        if !KINDS.contains(&kind.as_str()) {
            let hint = "'deny', 'read', 'write'";
            issues.push(Report::new(format!("'{kind}' is not a valid permission value, use {hint}")));
        }
        if !SCOPES.iter().any(|(word, _)| word == scope) {
            issues.push(Report::new(format!("'{scope}' is not a valid scope type value, use 'id', 'xpath'")));
        }
        if scope == "id" && !id::exists(doc, what) {
            issues.push(Report::new(format!("id '{what}' does not exist")));
        }
    }
}

fn write(doc: &mut Document, role: NodeId, permissions: &[(String, String, &str)]) {
    let role_id = doc.attr(role, "id").unwrap_or_default().to_string();
    for (kind, scope, what) in permissions {
        let own_id = id::unique(doc, &format!("{role_id}-{kind}"));
        let attribute = SCOPES.iter().find(|(word, _)| word == scope).map_or("xpath", |(_, name)| *name);
        doc.append_with(role, PERMISSION.0, &[("id", &own_id), ("kind", kind), (attribute, what)]);
    }
}

fn create_role(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [role_id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let description =
        rest.first().and_then(|w| w.strip_prefix("description=")).filter(|text| !text.is_empty());
    let wanted = permissions(rest.get(usize::from(description.is_some())..).unwrap_or_default())?;
    context.change(|context, doc| {
        let mut issues =
            Reports(id::faults_of_new(doc, ROLE.1, role_id).into_iter().map(Report::new).collect());
        check(doc, &wanted, &mut issues);
        context.settle(issues)?;
        let acls = section(doc, "acls");
        let role = doc.append_with(acls, ROLE.0, &[("id", role_id)]);
        if let Some(description) = description {
            doc.set_attr(role, "description", description);
        }
        write(doc, role, &wanted);
        Ok(())
    })
}

fn add_permissions(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [role_id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let wanted = permissions(rest)?;
    if wanted.is_empty() {
        return Err(Failure::USAGE);
    }
    context.change(|context, doc| {
        let role = found(doc, &[ROLE], role_id);
        let mut issues = Reports::default();
        if role.is_none() {
            if id::exists(doc, role_id) {
                return Err(Failure::Error(id::absent(doc, ROLE.1, role_id)));
            }
            issues.0.extend(id::faults_of_new(doc, ROLE.1, role_id).into_iter().map(Report::new));
        }
        check(doc, &wanted, &mut issues);
        context.settle(issues)?;
        let role = role.unwrap_or_else(|| {
            let acls = section(doc, "acls");
            doc.append_with(acls, ROLE.0, &[("id", role_id)])
        });
        write(doc, role, &wanted);
        Ok(())
    })
}

/// Several plain errors.
fn all_errors(context: &mut Context<'_>, errors: Vec<String>) -> Outcome {
    if errors.is_empty() {
        return Ok(());
    }
    errors.into_iter().for_each(|error| context.message(Message::Error(error)));
    Err(Failure::Exit(1))
}

fn create_holder(context: &mut Context<'_>, words: &[String], kind: Kind) -> Outcome {
    let [name, roles @ ..] = words else { return Err(Failure::USAGE) };
    context.change(|context, doc| {
        // Names of users are those of the system: they need not differ from ids.
        let taken = match kind {
            USER => found(doc, &[USER], name).map(|_| format!("'{name}' already exists")),
            _ => id::faults_of_new(doc, kind.1, name).into_iter().next(),
        };
        all_errors(context, taken.into_iter().collect())?;
        let wrong: Vec<String> = roles.iter().filter_map(|role| find(doc, &[ROLE], role).err()).collect();
        all_errors(context, wrong)?;
        let acls = section(doc, "acls");
        let holder = doc.append_with(acls, kind.0, &[("id", name)]);
        for role in roles {
            give(doc, holder, role)?;
        }
        Ok(())
    })
}

fn name_of(doc: &Document, node: NodeId) -> &str {
    doc.attr(node, "id").unwrap_or_default()
}

fn give(doc: &mut Document, holder: NodeId, role: &str) -> Outcome {
    if self::roles(doc.element(holder)).any(|r| r.attr("id") == Some(role)) {
        let text = format!("Role '{role}' is already assigned to '{}'", name_of(doc, holder));
        return Err(Failure::Error(text));
    }
    doc.append_with(holder, "role", &[("id", role)]);
    Ok(())
}

/// Takes a role from a user or group; with `autodelete` who has none left goes.
fn take(doc: &mut Document, holder: NodeId, role: &str, autodelete: bool) -> bool {
    let given: Vec<NodeId> =
        roles(doc.element(holder)).filter(|r| r.attr("id") == Some(role)).map(Element::id).collect();
    given.iter().for_each(|node| doc.remove(*node));
    if !given.is_empty() && autodelete && doc.child(holder, "role").is_none() {
        doc.remove(holder);
    }
    !given.is_empty()
}

fn autodelete(context: &mut Context<'_>) -> bool {
    let given = context.options.has("--autodelete");
    if given {
        context.deprecated("Flag '--autodelete' is deprecated and might be removed in a future release.");
    }
    given
}

fn assign(context: &mut Context<'_>, words: &[String], giving: bool) -> Outcome {
    let autodelete = autodelete(context);
    let keyword = if giving { "to" } else { "from" };
    let plain: Vec<&str> = words.iter().map(String::as_str).collect();
    let (role, kinds, name): (&str, &[Kind], &str) = match plain.as_slice() {
        [role, "user", name] => (role, &[USER], name),
        [role, "group", name] => (role, &[GROUP], name),
        [role, word, "user", name] if *word == keyword => (role, &[USER], name),
        [role, word, "group", name] if *word == keyword => (role, &[GROUP], name),
        [role, name] => (role, &[USER, GROUP], name),
        [role, word, name] if *word == keyword => (role, &[USER, GROUP], name),
        _ => return Err(Failure::USAGE),
    };
    if kinds.len() > 1 {
        context.deprecated(
            "Assigning / unassigning a role to a user / group without specifying 'user' or 'group' keyword is \
             deprecated and might be removed in a future release.",
        );
    }
    context.change(|_, doc| {
        let holder = find(doc, kinds, name).map_err(Failure::Error)?;
        if giving {
            find(doc, &[ROLE], role).map_err(Failure::Error)?;
            return give(doc, holder, role);
        }
        if take(doc, holder, role, autodelete) {
            return Ok(());
        }
        Err(Failure::Error(format!("Role '{role}' is not assigned to '{name}'")))
    })
}

fn delete_role(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [role_id] = words else { return Err(Failure::USAGE) };
    let autodelete = autodelete(context);
    context.change(|_, doc| {
        let role = find(doc, &[ROLE], role_id).map_err(Failure::Error)?;
        doc.remove(role);
        let is_holder = |e: &Element<'_>| e.name() == USER.0 || e.name() == GROUP.0;
        let holders: Vec<NodeId> = acls(doc).filter(is_holder).map(Element::id).collect();
        for holder in holders {
            take(doc, holder, role_id, autodelete);
        }
        Ok(())
    })
}

fn delete(context: &mut Context<'_>, words: &[String], kind: Kind) -> Outcome {
    let [name] = words else { return Err(Failure::USAGE) };
    context.change(|_, doc| {
        let node = find(doc, &[kind], name).map_err(Failure::Error)?;
        doc.remove(node);
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, run};

    #[test]
    fn roles_users_and_permissions() {
        let (doc, _) = run(&cib(""), "acl role create r description=x READ xpath /cib").unwrap();
        let (doc, _) = run(&doc, "acl user create ana r").unwrap();
        let (doc, _) = run(&doc, "acl group create admins").unwrap();
        let (doc, _) = run(&doc, "acl role assign r to group admins").unwrap();
        let (doc, _) = run(&doc, "acl permission add s deny xpath //nodes").unwrap();
        assert!(cib::schema::validate(&doc).is_ok());
        for wrong in [
            "role create r",
            "role create s2 read id nope",
            "role create s2 look xpath /x",
            "role assign r user ana",
            "role assign nope user ana",
            "role unassign s user ana",
            "user create ana",
            "user create eva nope",
            "group delete ana",
            "permission delete nope",
        ] {
            assert!(run(&doc, &format!("acl {wrong}")).is_err(), "{wrong}");
        }
        let both = run(&doc, "acl role create 1a#").unwrap_err();
        assert!(matches!(&both, crate::report::Failure::Issues(all) if all.len() == 2), "{both:?}");
        let (doc, _) = run(&doc, "acl role delete r").unwrap();
        assert!(!doc.to_text().contains("<role "), "{}", doc.to_text());
    }
}
