//! `pcs alert`: programs that are told of events.

use admin::{Report, Reports};
use cib_model::find::section;
use cib_model::{Pairs, id, nvset};
use xml::{Document, Element, NodeId};

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words;
use crate::words::{groups, joined, pairs};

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
        about: "Let a program be told of events.",
        options: &["-f"],
        run: create,
    },
    Command {
        path: "alert update",
        synopsis: "<alert id> [path=<path>] [description=<description>] [options [<option>=<value>]...] \
                   [meta [<meta option>=<value>]...]",
        about: "Change an alert; an empty value removes one.",
        options: &["-f"],
        run: update,
    },
    Command {
        path: "alert delete",
        synopsis: "<alert id>...",
        about: "Remove alerts.",
        options: &["-f"],
        run: |c, w| delete(c, w, "alert", "alert"),
    },
    Command {
        path: "alert remove",
        synopsis: "<alert id>...",
        about: "Same as 'pcs alert delete'.",
        options: &["-f"],
        run: |c, w| delete(c, w, "alert", "alert"),
    },
    Command {
        path: "alert recipient add",
        synopsis: "<alert id> value=<value> [id=<recipient id>] [description=<description>] \
                   [options [<option>=<value>]...] [meta [<meta option>=<value>]...]",
        about: "Add somebody whom the program of an alert is to tell.",
        options: &["-f", "--force"],
        run: add_recipient,
    },
    Command {
        path: "alert recipient update",
        synopsis: "<recipient id> [value=<value>] [description=<description>] [options [<option>=<value>]...] \
                   [meta [<meta option>=<value>]...]",
        about: "Change a recipient; an empty value removes one.",
        options: &["-f", "--force"],
        run: update_recipient,
    },
    Command {
        path: "alert recipient delete",
        synopsis: "<recipient id>...",
        about: "Remove recipients.",
        options: &["-f"],
        run: |c, w| delete(c, w, "recipient", "alert recipient"),
    },
    Command {
        path: "alert recipient remove",
        synopsis: "<recipient id>...",
        about: "Same as 'pcs alert recipient delete'.",
        options: &["-f"],
        run: |c, w| delete(c, w, "recipient", "alert recipient"),
    },
];

/// What the words say of an alert or a recipient.
struct Given {
    /// Attributes of the element: `id`, `description`, and `path` or `value`.
    own: Pairs,
    options: Pairs,
    meta: Pairs,
}

fn parse(words: &[String], allowed: &[&str]) -> Result<Given, Failure> {
    let (first, parts) = groups(words, &["options", "meta"]);
    let own = pairs(&first)?;
    words::only(&own, allowed)?;
    Ok(Given { own, options: pairs(&joined(&parts, "options"))?, meta: pairs(&joined(&parts, "meta"))? })
}

fn required(given: &Given, name: &str) -> Reports {
    let is_missing = given.own.value(name).is_none_or(str::is_empty);
    Reports(
        is_missing.then(|| Report::new(format!("required option '{name}' is missing"))).into_iter().collect(),
    )
}

fn find(doc: &Document, element: &str, id: &str) -> Option<NodeId> {
    let alerts = doc.root_element().path(&["configuration", "alerts"])?;
    let found = alerts.descendants().find(|e| e.name() == element && e.attr("id") == Some(id));
    found.map(|e| e.id())
}

/// An id that was chosen, or else a free one.
fn new_id(doc: &Document, given: &Given, what: &str, default: &str, issues: &mut Reports) -> String {
    let Some(chosen) = given.own.value("id").filter(|id| !id.is_empty()) else {
        return id::unique(doc, default);
    };
    issues.0.extend(id::faults_of_new(doc, what, chosen).into_iter().map(Report::new));
    chosen.to_string()
}

fn write(doc: &mut Document, element: NodeId, given: &Given) {
    for (name, value) in given.own.iter().filter(|(name, _)| *name != "id") {
        if value.is_empty() {
            doc.remove_attr(element, name);
        } else {
            doc.set_attr(element, name, value);
        }
    }
    for (kind, pairs) in [("instance_attributes", &given.options), ("meta_attributes", &given.meta)] {
        nvset::update_first(doc, element, kind, &pairs.sorted());
    }
}

fn create(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    let given = parse(words, &["id", "description", "path"])?;
    context.change(|context, doc| {
        let mut issues = required(&given, "path");
        let alert_id = new_id(doc, &given, "alert-id", "alert", &mut issues);
        context.settle(issues)?;
        let alerts = section(doc, "alerts");
        let alert = doc.append_with(alerts, "alert", &[("id", &alert_id)]);
        write(doc, alert, &given);
        Ok(())
    })
}

fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [alert_id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let mut given = parse(rest, &["description", "path"])?;
    if given.own.value("path") == Some("") {
        given.own.take("path");
        context.info("Hint: missing a path, which every alert needs: it keeps the one that it has");
    }
    context.change(|_, doc| {
        let alert =
            find(doc, "alert", alert_id).ok_or_else(|| Failure::Error(id::absent(doc, "alert", alert_id)))?;
        write(doc, alert, &given);
        Ok(())
    })
}

fn delete(context: &mut Context<'_>, words: &[String], element: &str, what: &str) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    context.change(|context, doc| {
        let mut issues = Reports::default();
        for id in words {
            match find(doc, element, id) {
                Some(node) => doc.remove(node),
                None => issues.push(Report::new(id::absent(doc, what, id))),
            }
        }
        context.settle(issues)
    })
}

/// A second recipient of the same value would be told everything twice.
fn check_value(alert: Element<'_>, own: Option<NodeId>, value: &str, issues: &mut Reports) {
    let same = |r: &Element<'_>| r.attr("value") == Some(value) && Some(r.id()) != own;
    if alert.children_named("recipient").any(|r| same(&r)) {
        issues.push(Report::forceable(format!(
            "Recipient '{value}' in alert '{}' already exists",
            alert.attr("id").unwrap_or_default()
        )));
    }
}

fn add_recipient(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [alert_id, rest @ ..] = words else { return Err(Failure::USAGE) };
    if rest.is_empty() {
        return Err(Failure::USAGE);
    }
    let given = parse(rest, &["id", "description", "value"])?;
    context.change(|context, doc| {
        let alert =
            find(doc, "alert", alert_id).ok_or_else(|| Failure::Error(id::absent(doc, "alert", alert_id)))?;
        let mut issues = required(&given, "value");
        check_value(doc.element(alert), None, given.own.value("value").unwrap_or_default(), &mut issues);
        let recipient_id = new_id(doc, &given, "recipient-id", &format!("{alert_id}-recipient"), &mut issues);
        context.settle(issues)?;
        let recipient = doc.append_with(alert, "recipient", &[("id", &recipient_id)]);
        write(doc, recipient, &given);
        Ok(())
    })
}

fn update_recipient(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [recipient_id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let given = parse(rest, &["description", "value"])?;
    context.change(|context, doc| {
        let recipient = find(doc, "recipient", recipient_id)
            .ok_or_else(|| Failure::Error(id::absent(doc, "alert recipient", recipient_id)))?;
        if given.own.value("value") == Some("") {
            return Err(Failure::issue(Report::new("Recipient value '' is not valid.")));
        }
        let mut issues = Reports::default();
        if let (Some(value), Some(alert)) = (given.own.value("value"), doc.element(recipient).parent()) {
            check_value(alert, Some(recipient), value, &mut issues);
        }
        context.settle(issues)?;
        write(doc, recipient, &given);
        Ok(())
    })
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
