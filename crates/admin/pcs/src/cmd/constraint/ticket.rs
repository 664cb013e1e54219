//! `pcs constraint ticket`.

use admin::constraint::ticket::{self, NewTicket};

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words::pairs;

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let count = words.iter().take_while(|word| !word.contains('=')).count();
    let (names, options) = words.split_at(count);
    let (ticket, role, resource) = match names {
        [ticket, resource] => (ticket, None, resource),
        [ticket, role, resource] => (ticket, Some(role.clone()), resource),
        [] => return Err(Failure::usage("Ticket not specified")),
        [_, others @ ..] => {
            return Err(Failure::usage(format!("invalid resource specification: '{}'", others.join(" "))));
        }
    };
    let options = pairs(options)?;
    if options.has("rsc-role") {
        return Err(Failure::usage("Give the role before the resource id, not as an option"));
    }
    let new = NewTicket { ticket: ticket.clone(), resource: resource.clone(), role, options };
    Ok(ticket::add(&mut context.env(), &new)?)
}

pub(super) fn delete(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name, resource] = words else { return Err(Failure::USAGE) };
    let was_found = ticket::delete(&mut context.env(), name, resource)?;
    if was_found { Ok(()) } else { Err(Failure::error("no matching ticket constraint found")) }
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
    fn ticket_constraints_are_added_and_removed() {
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
    fn all_errors_and_invalid_booth_names_are_reported() {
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
