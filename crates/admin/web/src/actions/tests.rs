//! What holds for the definitions of all actions.

use super::*;
use crate::Panel;

/// A form in which each field of the action has a value that is made from its name.
fn filled(action: &'static Action, value: fn(&str) -> String) -> Panel {
    let mut form = Form::parse("o_option=value");
    for slot in action.slots() {
        form.set(slot.field.name, &value(slot.field.name));
    }
    Panel::new(action, form, Vec::new())
}

fn text(action: &Action, form: &str) -> Result<String, Gap> {
    action.command(&Form::parse(form)).map(|command| command.text())
}

#[test]
fn the_actions_of_release_0_4_0_keep_their_names_fields_and_privileges() {
    let rows: Vec<_> = include_str!("release-0.4.0.txt").lines().skip(1).collect();
    assert_eq!(rows.len(), 101);

    for row in rows {
        let [name, privilege, line] = row.split('|').map(str::trim).collect::<Vec<_>>()[..] else { panic!() };
        let action = find(name).expect(name);
        assert_eq!(format!("{:?}", action.privilege), privilege, "{name}");

        // A field that has been added since must be optional.
        let mut form = filled(action, str::to_uppercase).form;
        for slot in action.slots().iter().filter(|slot| !slot.is_required) {
            let name = slot.field.name;
            if !line.contains(&name.to_uppercase()) && !["critical", "untested"].contains(&name) {
                form.set(name, "");
            }
        }
        let mut expected = line.to_string();
        for (value, mask) in
            [("URL", "********"), ("HEADER", "********"), ("SECRET", "********"), ("TEMPLATE", "FILE")]
        {
            expected = expected.replace(value, mask);
        }
        assert_eq!(action.command(&form).unwrap().text(), expected);
    }
}

#[test]
fn names_are_unique() {
    for action in all() {
        assert!(std::ptr::eq(find(action.name).unwrap(), action), "{action:?}");
    }
}

#[test]
fn an_action_has_the_privilege_of_its_operation() {
    for action in all() {
        let operation = filled(action, str::to_uppercase).operation(None);
        let used = operation.map_or(vec![Privilege::View], |operation| operation.privileges());
        assert_eq!(used, [action.privilege], "{action:?}");
    }
}

/// The user confirms the command that is shown, so the operation must not use other fields, or ignore any.
#[test]
fn each_operation_has_the_values_of_its_command() {
    let mut form = Form::parse("o_option=@o_option@");
    for slot in all().flat_map(Action::slots).filter(|slot| !slot.is_flag) {
        form.set(slot.field.name, &format!("@{}@", slot.field.name));
    }

    for action in all() {
        let panel = Panel::new(action, form.clone(), Vec::new());
        let operation = format!("{:?}", panel.operation(None));
        let command = format!("{:?}", action.command(&panel.form).unwrap());
        for (_, value) in form.pairs() {
            assert_eq!(operation.contains(value), command.contains(value), "{value}: {command}: {operation}");
        }
    }
}

#[test]
fn fields_are_filled_in_omitted_or_reported() {
    assert_eq!(text(&resources::MOVE, "resource=web&node=n1").unwrap(), "pcs resource move web n1");
    assert_eq!(text(&resources::MOVE, "resource=web").unwrap(), "pcs resource move web");
    assert_eq!(text(&resources::MOVE, "node=n1"), Err(Gap::Missing(fields::RESOURCE)));
    assert_eq!(text(&nodes::NODE_ATTRIBUTE, "node=n1&name=a&value=").unwrap(), "pcs node attribute n1 a=");
    assert_eq!(
        text(&resources::CREATE, "id=a&agent=ocf:x:y&o_ip=10.0.0.1&o_nic=&interval=5s&group=g").unwrap(),
        "pcs resource create a ocf:x:y ip=10.0.0.1 nic= --group=g"
    );
    assert_eq!(text(&nodes::AUTHENTICATE, "nodes=a,+b").unwrap(), "pcs status pcsd a b");
    assert_eq!(text(&nodes::AUTHENTICATE, "nodes=,"), Err(Gap::Missing(fields::NODES)));
    assert_eq!(text(&resources::UPDATE, "resource=a"), Err(Gap::Unchanged));
}

#[test]
fn user_input_is_one_argument() {
    assert_eq!(text(&resources::DELETE, "resource=--all+x").unwrap(), "pcs resource delete '--all x'");
}

#[test]
fn a_password_distinguishes_commands_but_is_not_shown() {
    let with =
        |password| fencing::DEVICE_CREATE.command(&Form::parse(&format!("id=a&agent=f&o_passwd={password}")));
    assert_eq!(with("hush").unwrap().text(), "pcs stonith create a f passwd=********");
    assert_ne!(with("hush"), with("other"));

    let mut command = resources::UPDATE.command(&Form::parse("resource=a&o_licence=hush")).unwrap();
    command.private.insert("licence".into());
    assert_eq!(command.text(), "pcs resource update a licence=********");
}

#[test]
fn unstandby_undoes_a_drain_unless_acls_hide_resources() {
    let action = |reads_whole_cib| Rights { reads_whole_cib, ..Rights::default() }.action("unstandby");
    assert_eq!(action(true), Some(&nodes::UNSTANDBY));
    assert_eq!(action(false), Some(&nodes::UNSTANDBY_ANYWAY));
}

#[test]
fn the_command_that_removes_a_node_does_not_show_a_mistyped_name() {
    let form = Form::parse("resource=vip&node=n3&remove-node=n1");
    let panel = Panel::new(&virtual_ip::VIP_NODE_REMOVE, form, Vec::new());
    let command = panel.command(None).unwrap().text();
    assert!(command.contains("--remove-node n3") && !command.contains("n1"), "{command}");
}
