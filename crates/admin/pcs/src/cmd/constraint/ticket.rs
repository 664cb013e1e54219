//! Constraints that tie resources to a ticket, which one of several sites has.

use admin::check::{Check, Force};
use admin::report::quoted_list;
use admin::{Report, Reports};
use cib_model::find::constraints;
use cib_model::{Pairs, find, id, role};

use super::show::refuse_doubles;
use super::{check_resources, chosen_id, of_kind};
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words::pairs;

/// What happens when the ticket is lost.
const LOSS_POLICIES: &[&str] = &["fence", "stop", "freeze", "demote"];
const ROLES: &[&str] = &["Promoted", "Started", "Stopped", "Unpromoted"];

/// A resource would wait for ever for a ticket that booth cannot have.
pub(super) fn check_name(ticket: &str, issues: &mut Reports) {
    if ticket.is_empty() {
        issues.push(Report::new("required option 'ticket' is missing"));
    } else {
        issues.0.extend(crate::cmd::booth::wrong_ticket_name(ticket));
    }
}

pub(super) fn check_policy(options: &Pairs, issues: &mut Reports) {
    let is_known = |given: &str| LOSS_POLICIES.contains(&given.to_lowercase().as_str());
    Check::new(options, "", issues).value("loss-policy", &quoted_list(LOSS_POLICIES), Force::No, is_known);
}

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let count = words.iter().take_while(|word| !word.contains('=')).count();
    let (names, options) = words.split_at(count);
    let (ticket, given_role, resource) = match names {
        [ticket, resource] => (ticket, None, resource),
        [ticket, role, resource] => (ticket, Some(role::capitalize(role)), resource),
        [] => return Err(Failure::usage("Ticket not specified")),
        [_, others @ ..] => {
            return Err(Failure::usage(format!("invalid resource specification: '{}'", others.join(" "))));
        }
    };
    let options = pairs(options)?;
    if options.has("rsc-role") {
        return Err(Failure::usage(
            "Resource role must not be specified among options, specify it before resource id",
        ));
    }
    let policy = options.value("loss-policy").map(str::to_lowercase);
    let policy = policy.as_deref();
    context.change(|context, doc| {
        let mut issues = Reports::default();
        check_resources(doc, [resource.as_str()].into_iter(), &mut issues);
        check_name(ticket, &mut issues);
        Check::new(&options, "", &mut issues).names(&["id", "loss-policy"], Force::No);
        chosen_id(doc, "constraint id", options.value("id"), &mut issues);
        if let Some(wrong) = given_role.as_deref().filter(|role| !role::ALL.contains(role)) {
            let given = names.get(1).map_or(wrong, String::as_str);
            issues.push(Report::new(format!(
                "'{given}' is not a valid role value, use {}",
                quoted_list(ROLES)
            )));
        }
        check_policy(&options, &mut issues);
        context.settle(issues)?;
        let stored = given_role.as_deref().map(|role| role::for_cib(role, role::new_names(doc)));
        let same = |c: &xml::Element<'_>| {
            c.attr("ticket") == Some(ticket)
                && c.attr("rsc") == Some(resource)
                && c.attr("rsc-role").map(role::primary) == stored.map(role::primary)
        };
        let doubles: Vec<_> = of_kind(doc, "rsc_ticket").into_iter().filter(same).collect();
        refuse_doubles(context, &doubles)?;
        let suffix = stored.map(|role| format!("-{role}")).unwrap_or_default();
        let constraint_id = match options.value("id") {
            Some(given) => given.to_string(),
            None => id::unique(doc, &id::sanitize(&format!("ticket-{ticket}-{resource}{suffix}"))),
        };
        let top = constraints(doc);
        let attributes = [("id", constraint_id.as_str()), ("ticket", ticket), ("rsc", resource)];
        let element = doc.append_with(top, "rsc_ticket", &attributes);
        for (name, value) in [("rsc-role", stored), ("loss-policy", policy)] {
            if let Some(value) = value {
                doc.set_attr(element, name, value);
            }
        }
        Ok(())
    })
}

pub(super) fn delete(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [ticket, resource] = words else { return Err(Failure::USAGE) };
    context.change(|_, doc| {
        let all = of_kind(doc, "rsc_ticket").into_iter().filter(|c| c.attr("ticket") == Some(ticket));
        let all: Vec<_> = all.map(|c| (c.id(), c.attr("rsc") == Some(resource))).collect();
        let mut any = false;
        for (constraint, is_single) in all {
            if is_single {
                doc.remove(constraint);
                any = true;
            } else {
                any |= find::drop_references(doc, constraint, resource);
            }
        }
        if any { Ok(()) } else { Err(Failure::error("no matching ticket constraint found")) }
    })
}

#[cfg(test)]
mod tests {
    use crate::report::Failure;
    use crate::testing::{cib, dummy, run};

    /// As pcs 0.12.3 does it.
    #[test]
    fn the_id_has_the_role_as_it_is_stored() {
        let text = cib(&dummy("A")).to_text().replace("pacemaker-3.9", "pacemaker-3.2");
        let (doc, _) =
            run(&xml::Document::parse(&text).unwrap(), "constraint ticket add T promoted A").unwrap();
        assert!(doc.to_text().contains("id=\"ticket-T-A-Master\""), "{}", doc.to_text());
    }

    #[test]
    fn tickets_are_tied_and_released() {
        let doc = cib(&format!("{}{}", dummy("A"), dummy("B")));
        let (doc, _) = run(&doc, "constraint ticket add T promoted A loss-policy=fence").unwrap();
        let (doc, _) = run(&doc, "constraint ticket set A B setoptions ticket=T").unwrap();
        assert!(doc.to_text().contains(
            "<rsc_ticket id=\"ticket-T-A-Promoted\" ticket=\"T\" rsc=\"A\" rsc-role=\"Promoted\" loss-policy=\"fence\"/>"
        ));
        assert!(cib::schema::validate(&doc).is_ok());
        for wrong in
            ["add T Promoted A", "add T A loss-policy=x", "add T x A", "add T nope", "delete T nope", "set A"]
        {
            assert!(run(&doc, &format!("constraint ticket {wrong}")).is_err(), "{wrong}");
        }
        let (doc, _) = run(&doc, "constraint ticket delete T A").unwrap();
        let (doc, _) = run(&doc, "constraint ticket remove T B").unwrap();
        assert!(!doc.to_text().contains("rsc_ticket"));
    }

    #[test]
    fn all_that_is_wrong_is_said_and_so_is_a_name_that_booth_refuses() {
        let faults = |line: &str| match run(&cib(&dummy("A")), line) {
            Err(Failure::Issues(all)) => all.into_iter().map(|issue| issue.to_string()).collect::<Vec<_>>(),
            other => panic!("{line}: {:?}", other.map(|(_, said)| said)),
        };
        let name = "booth ticket name 'T_1' is not valid, use up to 63 alphanumeric characters or dash";
        assert_eq!(faults("constraint ticket set A setoptions ticket=T_1"), [name]);
        assert_eq!(
            faults("constraint ticket add T_1 nope y=1 x=1 id=A"),
            [
                "'nope' does not exist",
                name,
                "invalid options: 'x', 'y', allowed options are: 'id', 'loss-policy'",
                "'A' already exists"
            ]
        );
    }
}
