//! `pcs resource op`.

use admin::resource::{self, NewOperation};

use super::kinds::meant_for_resources;
use super::resource::without_closing_line;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "resource op add",
        synopsis: "<resource> <action> [<name>=<value>]...",
        about: "Add an operation to a resource.",
        options: &["-f", "--force"],
        run: |c, w| {
            meant_for_resources(c, w.get(..1).unwrap_or_default(), "pcs stonith op add")?;
            add(c, w)
        },
    },
    Command {
        path: "resource op update",
        synopsis: "<operation id> <name>=[<value>]...",
        about: "Change options of one operation. An empty value removes the option.",
        options: &["-f", "--force"],
        run: update,
    },
    Command {
        path: "resource op delete",
        synopsis: "<resource> <action> [<name>=<value>]... | <operation id>",
        about: "Remove an operation. The action and properties must match exactly; if only the action is \
            given, all operations with that name are removed.",
        options: &["-f"],
        run: |c, w| {
            meant_for_resources(c, w.get(..1).unwrap_or_default(), "pcs stonith op delete")?;
            delete(c, w)
        },
    },
    Command {
        path: "resource op remove",
        synopsis: "<resource> <action> [<name>=<value>]... | <operation id>",
        about: "Remove an operation.",
        options: &["-f"],
        run: |c, w| {
            meant_for_resources(c, w.get(..1).unwrap_or_default(), "pcs stonith op delete")?;
            delete(c, w)
        },
    },
];

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, action, rest @ ..] = words else { return Err(Failure::USAGE) };
    let new = NewOperation { action: action.clone(), options: words::pairs(rest)? };
    let result = resource::add_operation(&mut context.env(), id, &new);
    without_closing_line(context, result, |_| false)
}

fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, _, ..] = words else { return Err(Failure::USAGE) };
    Ok(resource::update_operation(&mut context.env(), id, &words::pairs(&words[1..])?)?)
}

pub(super) fn delete(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let env = &mut context.env();
    match words {
        [] => Err(Failure::USAGE),
        [id] => Ok(resource::remove_operation_by_id(env, id)?),
        [id, action, options @ ..] => {
            Ok(resource::remove_operations(env, id, action, &words::pairs(options)?)?)
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, dummy, run};

    #[test]
    fn update_changes_one_of_several_monitors() {
        let (doc, _) = run(&cib(&dummy("A")), "resource op add A monitor interval=10 timeout=5").unwrap();
        let add = "resource op add A monitor id=deep interval=60 timeout=9 OCF_CHECK_LEVEL=10";
        let (doc, _) = run(&doc, add).unwrap();
        for wrong in ["deep interval=10s", "deep on-fail=never", "deep name=stop", "deep", "other timeout=1"]
        {
            assert!(run(&doc, &format!("resource op update {wrong}")).is_err(), "{wrong}");
        }
        let (changed, _) = run(&doc, "resource op update deep interval=30 timeout=").unwrap();
        let expected = doc.to_text().replace(r#"interval="60" timeout="9""#, r#"interval="30""#);
        let resources = |text: &str| text.split_once("<resources").unwrap().1.to_string();
        assert_eq!(resources(&changed.to_text()), resources(&expected));
    }

    #[test]
    fn add_and_delete() {
        let doc = cib(&dummy("A"));
        let (doc, _) = run(&doc, "resource op add A monitor interval=44 timeout=5").unwrap();
        assert!(
            doc.to_text().contains(
                "<op id=\"A-monitor-interval-44\" name=\"monitor\" interval=\"44\" timeout=\"5\"/>"
            )
        );
        assert!(run(&doc, "resource op add A monitor interval=45").is_err());
        assert!(run(&doc, "resource op add A monitor interval=44s --force").is_err());
        assert!(run(&doc, "resource op add A monitor interval=45 OCF_CHECK_LEVEL=10").is_ok());
        assert!(run(&doc, "resource op add A monitor interval=44 role=Promoted").is_err());
        let (doc, _) = run(&doc, "resource op add A monitor interval=45 --force").unwrap();
        assert!(run(&doc, "resource op delete A monitor interval=44").is_err());
        let (doc, _) = run(&doc, "resource op delete A monitor interval=44 timeout=5").unwrap();
        let (doc, _) = run(&doc, "resource op remove A-monitor-interval-45").unwrap();
        assert!(!doc.to_text().contains("<op "));
    }
}
