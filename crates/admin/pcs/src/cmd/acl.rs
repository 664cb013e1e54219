//! `pcs acl`.

use admin::acl::{self, Assignment, NewRole, Permission, Subject};
use base::is_true;
use cib_model::properties;

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "acl config",
        synopsis: "",
        about: "Show the ACL users, groups and roles with their permissions.",
        options: &["-f"],
        run: config,
    },
    Command {
        path: "acl enable",
        synopsis: "",
        about: "Enable access control lists (ACLs). root and hacluster always have full access.",
        options: &["-f"],
        run: |c, _| Ok(acl::set_enabled(&mut c.env(), true)?),
    },
    Command {
        path: "acl disable",
        synopsis: "",
        about: "Disable ACLs, giving all members of the group haclient full access.",
        options: &["-f"],
        run: |c, _| Ok(acl::set_enabled(&mut c.env(), false)?),
    },
    Command {
        path: "acl role create",
        synopsis: "<role id> [description=<description>] [((read | write | deny) (xpath <query> | id <id>))...]",
        about: "Create a role. A permission applies to an element, selected by its id or by an XPath, and to \
            everything inside it.",
        options: &["-f"],
        run: create_role,
    },
    Command {
        path: "acl role delete",
        synopsis: "<role id>",
        about: "Remove a role and unassign it from all users and groups.",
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
        about: "Assign a role to a user or group.",
        options: &["-f"],
        run: |c, w| assign(c, w, true),
    },
    Command {
        path: "acl role unassign",
        synopsis: "<role id> [from] (user | group) <name>",
        about: "Unassign a role from a user or group.",
        options: &["-f", "--autodelete"],
        run: |c, w| assign(c, w, false),
    },
    Command {
        path: "acl user create",
        synopsis: "<user name> [<role id>]...",
        about: "Create an ACL for a system user and assign roles to it.",
        options: &["-f"],
        run: |c, w| create_subject(c, w, Subject::User),
    },
    Command {
        path: "acl user delete",
        synopsis: "<user name>",
        about: "Remove a user's ACL and role assignments.",
        options: &["-f"],
        run: |c, w| delete_subject(c, w, Subject::User),
    },
    Command {
        path: "acl user remove",
        synopsis: "<user name>",
        about: "Same as 'pcs acl user delete'.",
        options: &["-f"],
        run: |c, w| delete_subject(c, w, Subject::User),
    },
    Command {
        path: "acl group create",
        synopsis: "<group name> [<role id>]...",
        about: "Create an ACL for a system group and assign roles to it.",
        options: &["-f"],
        run: |c, w| create_subject(c, w, Subject::Group),
    },
    Command {
        path: "acl group delete",
        synopsis: "<group name>",
        about: "Remove a group's ACL and role assignments.",
        options: &["-f"],
        run: |c, w| delete_subject(c, w, Subject::Group),
    },
    Command {
        path: "acl group remove",
        synopsis: "<group name>",
        about: "Same as 'pcs acl group delete'.",
        options: &["-f"],
        run: |c, w| delete_subject(c, w, Subject::Group),
    },
    Command {
        path: "acl permission add",
        synopsis: "<role id> ((read | write | deny) (xpath <query> | id <id>))...",
        about: "Add permissions to a role, creating the role if necessary. If several permissions match, the \
            one for the innermost element applies.",
        options: &["-f"],
        run: add_permissions,
    },
    Command {
        path: "acl permission delete",
        synopsis: "<permission id>",
        about: "Remove a permission ('pcs acl config' shows the ids).",
        options: &["-f"],
        run: delete_permission,
    },
    Command {
        path: "acl permission remove",
        synopsis: "<permission id>",
        about: "Same as 'pcs acl permission delete'.",
        options: &["-f"],
        run: delete_permission,
    },
];

fn config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let doc = context.load()?;
    context.output(match properties::configured(&doc, "enable-acl").is_some_and(is_true) {
        true => "ACLs are enabled\n",
        false => "ACLs are disabled, run 'pcs acl enable' to enable\n",
    });
    let mut lines = Vec::new();
    for (subject, title) in [(Subject::User, "User"), (Subject::Group, "Group")] {
        for holder in acl::subjects(&doc, subject) {
            lines.push(format!("{title}: {}", holder.attr("id").unwrap_or_default()));
            let roles = holder.children_named("role").filter_map(|role| role.attr("id"));
            lines.push(["  Roles:"].into_iter().chain(roles).collect::<Vec<_>>().join(" "));
        }
    }
    for role in acl::roles(&doc) {
        lines.push(format!("Role: {}", role.attr("id").unwrap_or_default()));
        lines.extend(
            role.attr("description")
                .filter(|text| !text.is_empty())
                .map(|text| format!("  Description: {text}")),
        );
        for permission in role.children_named("acl_permission") {
            let text = |name: &str| permission.attr(name).unwrap_or_default();
            let scope = acl::SCOPES.iter().rev().find_map(|(word, attribute)| {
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

/// Parses triples of access, scope and value.
fn permissions(words: &[String]) -> Result<Vec<Permission>, Failure> {
    let one = |words: &[String]| match words {
        [access, scope, value] => {
            Ok(Permission { access: access.clone(), scope: scope.clone(), value: value.clone() })
        }
        _ => Err(Failure::USAGE),
    };
    words.chunks(3).map(one).collect()
}

fn create_role(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let description =
        rest.first().and_then(|w| w.strip_prefix("description=")).filter(|text| !text.is_empty());
    let permissions = permissions(rest.get(usize::from(description.is_some())..).unwrap_or_default())?;
    let role = NewRole { id: id.clone(), description: description.map(str::to_string), permissions };
    Ok(acl::create_role(&mut context.env(), &role)?)
}

fn add_permissions(context: &mut Context<'_>, words: &[String]) -> Outcome {
    match words {
        [role, rest @ ..] if !rest.is_empty() => {
            Ok(acl::add_permissions(&mut context.env(), role, &permissions(rest)?)?)
        }
        _ => Err(Failure::USAGE),
    }
}

fn create_subject(context: &mut Context<'_>, words: &[String], subject: Subject) -> Outcome {
    let [name, roles @ ..] = words else { return Err(Failure::USAGE) };
    Ok(acl::create_subject(&mut context.env(), subject, name, roles)?)
}

fn autodelete(context: &mut Context<'_>) -> bool {
    let given = context.options.has("--autodelete");
    if given {
        context.deprecated("Flag '--autodelete' is deprecated.");
    }
    given
}

fn assign(context: &mut Context<'_>, words: &[String], is_assigning: bool) -> Outcome {
    let autodelete = autodelete(context);
    let keyword = if is_assigning { "to" } else { "from" };
    let [role, between @ .., name] = words else { return Err(Failure::USAGE) };
    let between: Vec<&str> = between.iter().map(String::as_str).collect();
    let subject = match between.strip_prefix(&[keyword]).unwrap_or(&between) {
        ["user"] => Some(Subject::User),
        ["group"] => Some(Subject::Group),
        [] => None,
        _ => return Err(Failure::USAGE),
    };
    if subject.is_none() {
        context.deprecated(
            "Assigning / unassigning a role to a user / group without specifying 'user' or 'group' keyword is deprecated. \
             Write the keyword before the name.",
        );
    }
    let (env, assignment) =
        (&mut context.env(), Assignment { role: role.clone(), subject, name: name.clone() });
    Ok(if is_assigning {
        acl::assign(env, &assignment)
    } else {
        acl::unassign(env, &assignment, autodelete)
    }?)
}

fn delete_role(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [role] = words else { return Err(Failure::USAGE) };
    let autodelete = autodelete(context);
    Ok(acl::delete_role(&mut context.env(), role, autodelete)?)
}

fn delete_subject(context: &mut Context<'_>, words: &[String], subject: Subject) -> Outcome {
    let [name] = words else { return Err(Failure::USAGE) };
    Ok(acl::delete_subject(&mut context.env(), subject, name)?)
}

fn delete_permission(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id] = words else { return Err(Failure::USAGE) };
    Ok(acl::delete_permission(&mut context.env(), id)?)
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
