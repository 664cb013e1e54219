//! `pcs alert`.

use admin::alert::{self, Settings};

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::{self, groups, joined, pairs, required};

pub const COMMANDS: &[Command] = &[
    Command {
        path: "alert config",
        synopsis: "[--output-format=text|cmd|json]",
        about: "Show alerts.",
        options: &["-f", "--output-format"],
        run: super::alert_config::config,
    },
    Command {
        path: "alert create",
        synopsis: "path=<path> [id=<alert id>] [description=<description>] [options [<option>=<value>]...] \
                   [meta [<meta option>=<value>]...]",
        about: "Create an alert, which runs a program on cluster events.",
        options: &["-f"],
        run: create,
    },
    Command {
        path: "alert update",
        synopsis: "<alert id> [path=<path>] [description=<description>] [options [<option>=<value>]...] \
                   [meta [<meta option>=<value>]...]",
        about: "Update an alert; an empty value removes an option.",
        options: &["-f"],
        run: update,
    },
    Command {
        path: "alert delete",
        synopsis: "<alert id>...",
        about: "Remove alerts.",
        options: &["-f"],
        run: delete,
    },
    Command {
        path: "alert remove",
        synopsis: "<alert id>...",
        about: "Same as 'pcs alert delete'.",
        options: &["-f"],
        run: delete,
    },
    Command {
        path: "alert recipient add",
        synopsis: "<alert id> value=<value> [id=<recipient id>] [description=<description>] \
                   [options [<option>=<value>]...] [meta [<meta option>=<value>]...]",
        about: "Add a recipient to an alert.",
        options: &["-f", "--force"],
        run: add_recipient,
    },
    Command {
        path: "alert recipient update",
        synopsis: "<recipient id> [value=<value>] [description=<description>] [options [<option>=<value>]...] \
                   [meta [<meta option>=<value>]...]",
        about: "Update a recipient; an empty value removes an option.",
        options: &["-f", "--force"],
        run: update_recipient,
    },
    Command {
        path: "alert recipient delete",
        synopsis: "<recipient id>...",
        about: "Remove recipients.",
        options: &["-f"],
        run: delete_recipients,
    },
    Command {
        path: "alert recipient remove",
        synopsis: "<recipient id>...",
        about: "Same as 'pcs alert recipient delete'.",
        options: &["-f"],
        run: delete_recipients,
    },
];

/// Parses the id and the settings of an alert or recipient. `target` is `path` or `value`.
fn parse(words: &[String], target: &str, takes_id: bool) -> Result<(Option<String>, Settings), Failure> {
    let (first, parts) = groups(words, &["options", "meta"]);
    let mut own = pairs(&first)?;
    let id = takes_id.then(|| own.take("id")).flatten();
    words::only(&own, &["description", target])?;
    let (options, meta) = (pairs(&joined(&parts, "options"))?, pairs(&joined(&parts, "meta"))?);
    Ok((id, Settings { target: own.take(target), description: own.take("description"), options, meta }))
}

fn create(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (id, settings) = parse(required(words)?, "path", true)?;
    Ok(alert::create(&mut context.env(), id.as_deref(), &settings)?)
}

fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, rest @ ..] = words else { return Err(Failure::USAGE) };
    Ok(alert::update(&mut context.env(), id, &parse(rest, "path", false)?.1)?)
}

fn delete(context: &mut Context<'_>, words: &[String]) -> Outcome {
    Ok(alert::delete(&mut context.env(), required(words)?)?)
}

fn add_recipient(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [alert_id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let (id, settings) = parse(required(rest)?, "value", true)?;
    Ok(alert::add_recipient(&mut context.env(), alert_id, id.as_deref(), &settings)?)
}

fn update_recipient(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, rest @ ..] = words else { return Err(Failure::USAGE) };
    Ok(alert::update_recipient(&mut context.env(), id, &parse(rest, "value", false)?.1)?)
}

fn delete_recipients(context: &mut Context<'_>, words: &[String]) -> Outcome {
    Ok(alert::delete_recipients(&mut context.env(), required(words)?)?)
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, run};

    #[test]
    fn alerts_and_their_recipients() {
        let (doc, _) = run(&cib(""), "alert create path=/x options a=1 meta timeout=5s").unwrap();
        let (doc, _) = run(&doc, "alert recipient add alert value=me").unwrap();
        let (doc, _) = run(&doc, "alert update alert description=d options a= b=2").unwrap();
        assert!(cib::schema::validate(&doc).is_ok());
        assert!(doc.to_text().contains(
            "<alert id=\"alert\" path=\"/x\" description=\"d\"><meta_attributes id=\"alert-meta_attributes\">"
        ));
        for wrong in [
            "create",
            "create id=b",
            "create path=/x id=alert",
            "create path=/x colour=red",
            "update nope path=/y",
            "recipient add alert value=me",
            "recipient add nope value=me",
            "recipient update alert-recipient value=",
            "delete alert nope",
        ] {
            assert!(run(&doc, &format!("alert {wrong}")).is_err(), "{wrong}");
        }
        let (doc, _) = run(&doc, "alert recipient remove alert-recipient").unwrap();
        let (doc, _) = run(&doc, "alert delete alert").unwrap();
        assert!(!doc.to_text().contains("<alert "));
    }

    #[test]
    fn an_empty_id_leaves_the_choice_to_the_program() {
        let (doc, _) = run(&cib(""), "alert create path=/x id=").unwrap();
        let (doc, _) = run(&doc, "alert recipient add alert value=me id=").unwrap();
        assert!(doc.to_text().contains("<recipient id=\"alert-recipient\""));
        let both = run(&doc, "alert create id=alert").unwrap_err();
        assert!(matches!(&both, crate::report::Failure::Issues(all) if all.len() == 2), "{both:?}");
    }
}
