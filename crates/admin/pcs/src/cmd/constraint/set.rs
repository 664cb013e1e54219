//! `pcs constraint … set`.

use admin::constraint::set::{self, NewSetConstraint, ResourceSet};

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words::pairs;

pub(super) fn order(context: &mut Context<'_>, words: &[String]) -> Outcome {
    Ok(set::add_order(&mut context.env(), &parse(words)?)?)
}

pub(super) fn colocation(context: &mut Context<'_>, words: &[String]) -> Outcome {
    Ok(set::add_colocation(&mut context.env(), &parse(words)?)?)
}

pub(super) fn ticket(context: &mut Context<'_>, words: &[String]) -> Outcome {
    Ok(set::add_ticket(&mut context.env(), &parse(words)?)?)
}

/// Parses the sets and the options of the constraint.
fn parse(words: &[String]) -> Result<NewSetConstraint, Failure> {
    let (head, tail) = match words.iter().position(|w| w == "setoptions") {
        Some(at) => (words.get(..at).unwrap_or_default(), words.get(at + 1..).unwrap_or_default()),
        None => (words, &[] as &[String]),
    };
    if tail.iter().any(|word| word == "setoptions") {
        return Err(Failure::usage("Keyword 'setoptions' may be mentioned at most once"));
    }
    let mut sets = Vec::new();
    for part in head.split(|w| w == "set") {
        let (options, resources): (Vec<String>, Vec<String>) =
            part.iter().cloned().partition(|w| w.contains('='));
        let options = pairs(&options)?;
        if resources.is_empty() {
            return Err(Failure::USAGE);
        }
        sets.push(ResourceSet { resources, options });
    }
    Ok(NewSetConstraint { sets, options: pairs(tail)? })
}

#[cfg(test)]
mod tests {
    use crate::report::Failure;
    use crate::testing::{cib, dummy, run};

    #[test]
    fn a_role_may_be_in_lower_case() {
        let doc = cib(&[dummy("A"), dummy("B")].concat());
        let (doc, _) = run(&doc, "constraint colocation set A B role=started").unwrap();
        assert!(doc.to_text().contains("role=\"Started\""), "{}", doc.to_text());
    }

    #[test]
    fn members_of_a_group_are_not_ordered_from_set_to_set() {
        let doc = cib(&format!("<group id='G'>{}{}</group>{}", dummy("A"), dummy("B"), dummy("C")));
        assert_eq!(
            run(&doc, "constraint order set B C set A").unwrap_err(),
            Failure::error("Cannot create an order constraint for resources in the same group")
        );
        assert!(run(&doc, "constraint order set A action=stop set C set A").is_ok());
    }

    #[test]
    fn options_are_written_as_the_schema_wants_them() {
        let doc = cib(&[dummy("A"), dummy("B")].concat());
        let (after, _) =
            run(&doc, "constraint order set A sequential=false B setoptions symmetrical=False").unwrap();
        assert!(
            cib::schema::validate(&after).is_ok() && after.to_text().contains("<resource_ref id=\"B\"/>")
        );
        for wrong in ["sequential=no", "require-all=True", "setoptions symmetrical=off"] {
            assert!(run(&doc, &format!("constraint order set A B {wrong}")).is_err(), "{wrong}");
        }
    }
}
