//! The actions on ACLs.

use operations::{AclOperation as A, Operation};
use privileges::Privilege;

use super::Argument::{Fixed, NamedOptional, Required};
use super::fields::{ID, NAME};
use super::{Action, Field, Input, Values};

const DESCRIPTION: &Field = &Field::new("description", ("Description", "Descripción"));
const PERMISSION: &Field = &Field::new("permission", ("Permission", "Permiso"))
    .input(Input::Choice(&[
        ("read", "read", "leer"),
        ("write", "write", "escribir"),
        ("deny", "deny", "denegar"),
    ]))
    .preset("read");
const XPATH: &Field =
    &Field::new("xpath", ("Part of the CIB (XPath)", "Parte de la CIB (XPath)")).preset("/cib");
pub const ROLE: &Field = &Field::new("role", ("Role", "Rol"));
pub const PERMISSION_ID: &Field = &Field::new("permission-id", ("Permission", "Permiso"));
pub const USER: &Field = &Field::new("user", ("User", "Usuario"));

actions! {
    pub static ROLE_CREATE: Action = Action::new(
        "role-create",
        ("Create role", "Crear rol"),
        Privilege::ChangeAcls,
        &[
            Fixed("pcs acl role create"),
            Required(ID),
            NamedOptional("description", DESCRIPTION),
            Required(PERMISSION),
            Fixed("xpath"),
            Required(XPATH),
        ],
        |form| {
            Operation::Acl(A::CreateRole {
                id: form.text(ID),
                description: form.optional(DESCRIPTION),
                access: form.text(PERMISSION),
                xpath: form.text(XPATH),
            })
        },
    );

    pub static ROLE_DELETE: Action = Action::new(
        "role-delete",
        ("Delete role", "Eliminar rol"),
        Privilege::ChangeAcls,
        &[Fixed("pcs acl role delete"), Required(ROLE)],
        |form| Operation::Acl(A::DeleteRole(form.text(ROLE))),
    )
    .about(ROLE)
    .dangerous();

    pub static PERMISSION_ADD: Action = Action::new(
        "permission-add",
        ("Add permission", "Añadir permiso"),
        Privilege::ChangeAcls,
        &[
            Fixed("pcs acl permission add"),
            Required(ROLE),
            Required(PERMISSION),
            Fixed("xpath"),
            Required(XPATH),
        ],
        |form| {
            Operation::Acl(A::AddPermission {
                role: form.text(ROLE),
                access: form.text(PERMISSION),
                xpath: form.text(XPATH),
            })
        },
    )
    .about(ROLE);

    pub static PERMISSION_DELETE: Action = Action::new(
        "permission-delete",
        ("Remove permission", "Quitar permiso"),
        Privilege::ChangeAcls,
        &[Fixed("pcs acl permission delete"), Required(PERMISSION_ID)],
        |form| Operation::Acl(A::DeletePermission(form.text(PERMISSION_ID))),
    )
    .about(PERMISSION_ID)
    .dangerous();

    pub static USER_CREATE: Action = Action::new(
        "user-create",
        ("Create user", "Crear usuario"),
        Privilege::ChangeAcls,
        &[Fixed("pcs acl user create"), Required(USER), Required(ROLE)],
        |form| {
            Operation::Acl(A::CreateSubject { role: form.text(ROLE), name: form.text(USER), is_group: false })
        },
    )
    .about(ROLE);

    pub static USER_REMOVE: Action = Action::new(
        "user-remove",
        ("Unassign", "Desasignar"),
        Privilege::ChangeAcls,
        &[Fixed("pcs acl role unassign"), Required(ROLE), Fixed("from user"), Required(USER)],
        |form| Operation::Acl(unassign(form, USER, false)),
    )
    .about(ROLE)
    .dangerous();

    pub static GROUP_CREATE: Action = Action::new(
        "group-create",
        ("Create group", "Crear grupo"),
        Privilege::ChangeAcls,
        &[Fixed("pcs acl group create"), Required(NAME), Required(ROLE)],
        |form| {
            Operation::Acl(A::CreateSubject { role: form.text(ROLE), name: form.text(NAME), is_group: true })
        },
    )
    .about(ROLE);

    pub static GROUP_REMOVE: Action = Action::new(
        "group-remove",
        ("Unassign", "Desasignar"),
        Privilege::ChangeAcls,
        &[Fixed("pcs acl role unassign"), Required(ROLE), Fixed("from group"), Required(NAME)],
        |form| Operation::Acl(unassign(form, NAME, true)),
    )
    .about(ROLE)
    .dangerous();

    pub static ROLE_ASSIGN: Action = Action::new(
        "assign",
        ("Assign to user or group", "Asignar a un usuario o grupo"),
        Privilege::ChangeAcls,
        &[Fixed("pcs acl role assign"), Required(ROLE), Fixed("to"), Required(NAME)],
        |form| Operation::Acl(A::Assign { role: form.text(ROLE), name: form.text(NAME), is_group: None }),
    )
    .about(ROLE);

    pub static ACL_ENABLE: Action = Action::new(
        "acl-enable",
        ("Enable ACLs", "Habilitar las ACL"),
        Privilege::ChangeAcls,
        &[Fixed("pcs acl enable")],
        |_| Operation::Acl(A::SetEnabled(true)),
    );

    pub static ACL_DISABLE: Action = Action::new(
        "acl-disable",
        ("Disable ACLs", "Deshabilitar las ACL"),
        Privilege::ChangeAcls,
        &[Fixed("pcs acl disable")],
        |_| Operation::Acl(A::SetEnabled(false)),
    );
}

fn unassign(form: &Values<'_>, subject: &Field, is_group: bool) -> A {
    A::Unassign { role: form.text(ROLE), name: form.text(subject), is_group, autodelete: false }
}
