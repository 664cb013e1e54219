//! `pcs constraint`.

mod colocation;
mod export;
mod location;
mod order;
mod set;
pub mod show;
pub(super) mod text_v011;
mod ticket;

use std::collections::BTreeSet;

use admin::constraint::{self, ConstraintReport};
use cib_model::Pairs;

use crate::context::Context;
use crate::report::{Failure, Outcome, report_text};
use crate::router::Command;
use crate::words;

pub const COMMANDS: &[Command] = &[
    CONFIG,
    CONFIG.formerly("constraint list"),
    CONFIG.formerly("constraint show"),
    Command {
        path: "constraint location",
        synopsis: "<resource> prefers|avoids <node>[=<score>] ... | <resource> rule [id=<rule id>] \
                   [resource-discovery=<option>] [role=promoted|unpromoted] [constraint-id=<id>] \
                   [score=<score>|score-attribute=<attribute>] <expression>",
        about: "Make a resource prefer or avoid nodes; the default score is INFINITY. 'regexp%<pattern>' \
            selects all resources whose id matches. With 'rule', the expression determines where and when \
            the score applies.",
        options: &["-f", "--force"],
        run: location::location,
    },
    LOCATION_CONFIG,
    LOCATION_CONFIG.formerly("constraint location show"),
    Command {
        path: "constraint location add",
        synopsis: "<id> <resource> <node> [score=<score>] [resource-discovery=<option>]",
        about: "Add a location constraint with the given id.",
        options: &["-f", "--force"],
        run: location::add,
    },
    LOCATION_DELETE,
    LOCATION_DELETE.also("constraint location remove"),
    Command {
        path: "constraint order",
        synopsis: "[action] <resource> then [action] <resource> [kind=Optional|Mandatory|Serialize] \
                   [symmetrical=true|false] [require-all=true|false] [id=<id>]",
        about: "Order one action (start, stop, promote or demote; the default is start) after another.",
        options: &["-f", "--force"],
        run: order::order,
    },
    ORDER_CONFIG,
    ORDER_CONFIG.formerly("constraint order show"),
    Command {
        path: "constraint order set",
        synopsis: "<resource>... [sequential=true|false] [require-all=true|false] [action=<action>] \
                   [role=<role>] [set <resource>... [options]] [setoptions [id=<id>] [kind=<kind>] \
                   [symmetrical=true|false]]",
        about: "Order sets of resources.",
        options: &["-f", "--force"],
        run: set::order,
    },
    ORDER_DELETE,
    ORDER_DELETE.also("constraint order remove"),
    COLOCATION_CONFIG,
    COLOCATION_CONFIG.formerly("constraint colocation show"),
    Command {
        path: "constraint colocation add",
        synopsis: "[<role>] <resource> with [<role>] <resource> [score=<score>] [options] [id=<id>]",
        about: "Colocate the first resource with the second, or with a negative score keep them apart.",
        options: &["-f", "--force"],
        run: colocation::add,
    },
    Command {
        path: "constraint colocation set",
        synopsis: "<resource>... [sequential=true|false] [role=<role>] [set <resource>... [options]] \
                   [setoptions [id=<id>] [score=<score>]]",
        about: "Colocate sets of resources.",
        options: &["-f", "--force"],
        run: set::colocation,
    },
    COLOCATION_DELETE,
    COLOCATION_DELETE.also("constraint colocation remove"),
    TICKET_CONFIG,
    TICKET_CONFIG.formerly("constraint ticket show"),
    Command {
        path: "constraint ticket add",
        synopsis: "<ticket> [<role>] <resource id> [loss-policy=fence|stop|freeze|demote] [id=<constraint id>]",
        about: "Allow a resource to run only while this site holds the ticket.",
        options: &["-f", "--force"],
        run: ticket::add,
    },
    Command {
        path: "constraint ticket set",
        synopsis: "<resource>... [<options>] [set <resource>... [<options>]]... setoptions ticket=<ticket> \
                   [loss-policy=<policy>] [id=<constraint id>]",
        about: "Allow sets of resources to run only while this site holds the ticket.",
        options: &["-f", "--force"],
        run: set::ticket,
    },
    TICKET_DELETE,
    TICKET_DELETE.also("constraint ticket remove"),
    Command {
        path: "constraint ref",
        synopsis: "<resource>...",
        about: "List the constraints that reference a resource.",
        options: &["-f"],
        run: references,
    },
    DELETE,
    DELETE.also("constraint remove"),
    Command {
        path: "constraint update",
        synopsis: "<constraint id> <option>=[<value>]...",
        about: "Change options of a constraint in place, such as score, node, rule, kind or loss-policy. An empty \
                value restores the default.",
        options: &["-f", "--force"],
        run: update,
    },
];

const CONFIG: Command = Command {
    path: "constraint config",
    synopsis: "[--full] [--all]",
    about: "Show all constraints. --full adds their ids, and --all includes expired constraints.",
    options: &["-f", "--full", "--all", "--output-format"],
    run: show::config,
};
const LOCATION_CONFIG: Command = Command {
    path: "constraint location config",
    synopsis: "[resources [<resource>...]] | [nodes [<node>...]] [--full] [--all]",
    about: "Show location constraints by resource or by node.",
    options: &["-f", "--full", "--all", "--output-format"],
    run: show::location_config,
};
const LOCATION_DELETE: Command = Command {
    path: "constraint location delete",
    synopsis: "<id>",
    about: "Remove a location constraint.",
    options: &["-f"],
    run: location::delete,
};
const ORDER_CONFIG: Command = Command {
    path: "constraint order config",
    synopsis: "[--full]",
    about: "Show order constraints.",
    options: &["-f", "--full", "--all", "--output-format"],
    run: show::order_config,
};
const ORDER_DELETE: Command = Command {
    path: "constraint order delete",
    synopsis: "<resource>...",
    about: "Remove resources from all order constraints.",
    options: &["-f"],
    run: order::delete,
};
const COLOCATION_CONFIG: Command = Command {
    path: "constraint colocation config",
    synopsis: "[--full]",
    about: "Show colocation constraints.",
    options: &["-f", "--full", "--all", "--output-format"],
    run: show::colocation_config,
};
const COLOCATION_DELETE: Command = Command {
    path: "constraint colocation delete",
    synopsis: "<resource> <resource>",
    about: "Remove the colocation of two resources.",
    options: &["-f"],
    run: colocation::delete,
};
const TICKET_CONFIG: Command = Command {
    path: "constraint ticket config",
    synopsis: "[--full]",
    about: "Show ticket constraints.",
    options: &["-f", "--full", "--all", "--output-format"],
    run: show::ticket_config,
};
const TICKET_DELETE: Command = Command {
    path: "constraint ticket delete",
    synopsis: "<ticket> <resource id>",
    about: "Remove the constraints that tie a resource to a ticket.",
    options: &["-f"],
    run: ticket::delete,
};
const DELETE: Command = Command {
    path: "constraint delete",
    synopsis: "<constraint id>...",
    about: "Remove constraints or rules of constraints by their ids.",
    options: &["-f"],
    run: delete,
};

const STANDALONE_SCORE: &str = "Specifying score as a standalone value is deprecated; write score=VALUE";

/// Parses `name=value`, where the value must not be empty.
fn option(word: &str) -> Result<(&str, &str), Failure> {
    match words::pair(word)? {
        (name, "") => Err(Failure::usage(format!("value of '{name}' option is empty"))),
        pair => Ok(pair),
    }
}

/// Parses options, the first of which may be a bare score.
fn score_and_options(context: &mut Context<'_>, words: &[String]) -> Result<Pairs, Failure> {
    let mut options = Pairs::default();
    for (at, word) in words.iter().enumerate() {
        if at == 0 && !word.contains('=') {
            context.deprecated(STANDALONE_SCORE);
            options.set("score", word);
        } else {
            let (name, value) = option(word)?;
            options.set(name, value);
        }
    }
    Ok(options)
}

/// Converts an error of one of upstream's older commands, two of which mention `--force` in their own way.
fn legacy_failure(error: admin::Error) -> Failure {
    let admin::Error::Failed(report) = &error else { return error.into() };
    match report.kind() {
        Some(ConstraintReport::MultiInstance { .. }) => {
            Failure::Error(format!("{report}. Use --force to override."))
        }
        Some(ConstraintReport::PlainDuplicate { summaries, .. }) => {
            Failure::Error(format!("{}\n  {}", report_text(report), summaries.join("\n  ")))
        }
        _ => error.into(),
    }
}

fn references(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let resources: BTreeSet<&String> = words::required(words)?.iter().collect();
    let doc = context.load()?;
    if context.is_v011() {
        context.lines(&Vec::from_iter(words.iter().flat_map(|id| text_v011::references(&doc, id))));
        return Ok(());
    }

    for resource in resources {
        let ids = constraint::references(&doc, resource);
        let list = if ids.is_empty() { "No Matches".to_string() } else { ids.join("\n  ") };
        context.output(format!("Resource: {resource}\n  {list}"));
    }
    Ok(())
}

fn delete(context: &mut Context<'_>, words: &[String]) -> Outcome {
    words::unique(words::required(words)?)?;
    Ok(constraint::delete(&mut context.env(), words)?)
}

fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, options @ ..] = words else { return Err(Failure::USAGE) };
    Ok(constraint::update(&mut context.env(), id, &words::pairs(words::required(options)?)?)?)
}

#[cfg(test)]
mod tests {
    use cib_model::constraint::{Kind, all, of_kind};
    use xml::Document;

    use crate::report::Message;
    use crate::testing::{cib, dummy, run};

    fn three() -> Document {
        cib(&format!("{}{}<clone id='S-clone'>{}</clone>", dummy("A"), dummy("B"), dummy("S")))
    }

    fn shown(doc: &Document, line: &str) -> String {
        let (_, messages) = run(doc, line).unwrap();
        messages
            .into_iter()
            .filter_map(|m| if let Message::Output(text) = m { Some(text) } else { None })
            .collect::<Vec<_>>()
            .join("\n")
    }

    #[test]
    fn constraints_are_created_listed_and_deleted() {
        let mut doc = three();
        for line in [
            "constraint location A prefers nodo1.example.com",
            "constraint location B avoids nodo1.example.com=100",
            "constraint order A then B",
            "constraint colocation add A with Promoted S-clone -- -INFINITY",
            "constraint colocation set A B sequential=false setoptions score=100",
        ] {
            doc = run(&doc, line).unwrap().0;
        }
        let text = shown(&doc, "constraint config --full");
        assert_eq!(
            text,
            "Location Constraints:
  resource 'A' prefers node 'nodo1.example.com' with score INFINITY (id: location-A-nodo1.example.com-INFINITY)
  resource 'B' avoids node 'nodo1.example.com' with score 100 (id: location-B-nodo1.example.com--100)
Colocation Constraints:
  Started resource 'A' with Promoted resource 'S-clone' (id: colocation-A-S-clone--INFINITY)
    score=-INFINITY
Colocation Set Constraints:
  Set Constraint: colocation_set_AABB
    score=100
    Resource Set: colocation_set_AABB_set
      Resources: 'A', 'B'
      sequential=0
Order Constraints:
  start resource 'A' then start resource 'B' (id: order-A-B-mandatory)"
        );
        let (doc, _) =
            run(&doc, "constraint delete location-A-nodo1.example.com-INFINITY order-A-B-mandatory").unwrap();
        assert!(!shown(&doc, "constraint").contains("prefers"));
        let text = shown(&doc, "constraint location config resources");
        assert_eq!(
            text,
            "Location Constraints:\n  Resource: B\n    Avoids:\n      node 'nodo1.example.com' with score 100"
        );
        let text = shown(&doc, "constraint config --output-format=cmd");
        assert!(text.contains(
            "pcs -- constraint colocation \\\n  set A B sequential=0 \\\n  setoptions id=colocation_set_AABB score=100"
        ));
    }

    #[test]
    fn bad_input_is_refused() {
        for line in [
            "constraint location NOPE prefers nodo1.example.com",
            "constraint location S prefers nodo1.example.com",
            "constraint location A prefers nodo1.example.com=abc",
            "constraint location A prefers",
            "constraint location add l A n resource-discovery= --force",
            "constraint order A B",
            "constraint order A then NOPE",
            "constraint colocation add A with Nope S-clone",
            "constraint colocation add A B",
            "constraint delete nope",
            "constraint location A rule score=1",
        ] {
            assert!(run(&three(), line).is_err(), "{line}");
        }
    }

    #[test]
    fn rules() {
        let (doc, _) =
            run(&three(), "constraint location A rule score=50 #uname eq nodo1.example.com").unwrap();
        let text = shown(&doc, "constraint location");
        assert_eq!(
            text,
            "Location Constraints:\n  resource 'A'\n    Rules:\n      Rule: boolean-op=and score=50\n        \
             Expression: #uname eq nodo1.example.com"
        );
        let (doc, _) = run(&doc, "constraint delete location-A-rule").unwrap();
        assert_eq!(of_kind(&doc, Kind::Location).count(), 0);
    }

    #[test]
    fn duplicates_need_force() {
        let (doc, _) = run(&three(), "constraint order A then B").unwrap();
        assert!(run(&doc, "constraint order A then B").is_err());
        let (doc, _) = run(&doc, "constraint order A then B --force").unwrap();
        assert_eq!(of_kind(&doc, Kind::Order).count(), 2);
    }

    #[test]
    fn ids_that_differ_in_case_are_other_resources() {
        let doc = cib(&["A", "a", "B"].map(dummy).concat());
        let (doc, _) = run(&doc, "constraint order A then B").unwrap();
        assert!(run(&doc, "constraint order a then B").is_ok());
    }

    #[test]
    fn a_rule_counts_as_a_whole_however_it_is_spelled() {
        let (doc, _) =
            run(&three(), "constraint location A rule x eq 1 and (defined y or defined z)").unwrap();
        let is_taken = |words: &str| run(&doc, &format!("constraint location {words}")).is_ok();
        assert!(!is_taken("A rule (defined z or defined y) and x eq string 1"));
        assert!(doc.to_text().contains("\"location-A-rule-rule\""));
        assert!(run(&doc, "constraint delete location-A-rule-rule").is_err());
        assert!(is_taken("A rule x eq integer 1 and (defined y or defined z)"));
        assert!(is_taken("A rule x eq 1 or (defined y and defined z)"));
        assert!(is_taken("regexp%A rule x eq 1 and (defined y or defined z)"));
    }

    #[test]
    fn a_constraint_leaves_the_chosen_id_to_its_rule() {
        let (doc, _) = run(&three(), "constraint location A rule id=location-A defined x").unwrap();
        assert_eq!(all(&doc).map(|one| one.id()).collect::<Vec<_>>(), ["location-A-1"]);
    }

    #[test]
    fn an_empty_rule_option_is_ignored() {
        let line = "constraint location A rule score-attribute= resource-discovery= defined x --force";
        let text = run(&three(), line).unwrap().0.to_text();
        assert!(text.contains("score=\"INFINITY\"") && !text.contains("=\"\""), "{text}");
    }
}
