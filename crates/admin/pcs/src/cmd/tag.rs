//! `pcs tag`.

use admin::export::{self, word};
use admin::report::strings;
use admin::tag::{self, Position, Tag, Update};
use xml::Document;

use crate::context::Context;
use crate::format::Format;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::{each_once, groups, joined, required};

pub const COMMANDS: &[Command] = &[
    Command {
        path: "tag config",
        synopsis: "[<tag id>...] [--output-format=text|cmd|json]",
        about: "Show tags.",
        options: &["-f", "--output-format"],
        run: config,
    },
    Command {
        path: "tag create",
        synopsis: "<tag id> <id> [<id>]...",
        about: "Create a tag that refers to the given resources.",
        options: &["-f"],
        run: create,
    },
    Command {
        path: "tag delete",
        synopsis: "<tag id>...",
        about: "Remove tags; their resources are kept.",
        options: &["-f"],
        run: delete,
    },
    Command {
        path: "tag remove",
        synopsis: "<tag id>...",
        about: "Same as 'pcs tag delete'.",
        options: &["-f"],
        run: delete,
    },
    Command {
        path: "tag update",
        synopsis: "<tag id> [add <id>... [--before <id> | --after <id>]] [remove <id>...]",
        about: "Add resources to a tag or remove them from it.",
        options: &["-f", "--before", "--after"],
        run: update,
    },
];

fn text(tag: &Tag<'_>) -> Vec<String> {
    [tag.id.to_string()].into_iter().chain(tag.members.iter().map(|member| format!("  {member}"))).collect()
}

/// All tags with their members.
pub(super) fn lines(doc: &Document) -> Vec<String> {
    tag::all(doc).iter().flat_map(text).collect()
}

fn config(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let format = Format::of(context)?;
    let doc = context.load()?;
    let config = tag::config(&doc, words)?;
    if context.is_v011() && format == Format::Text && config.tags.is_empty() {
        context.info(format!(" {}", super::text_v011::NO_TAGS));
    }

    let output = match format {
        Format::Text => config.tags.iter().flat_map(text).collect::<Vec<_>>().join("\n"),
        Format::Json => export::json_indented(&config),
        Format::Cmd => {
            let one =
                |tag: &Tag<'_>| format!("pcs -- tag create {} {}", word(tag.id), export::words(&tag.members));
            export::commands(&config.tags.iter().map(one).collect::<Vec<_>>())
        }
    };
    if !output.is_empty() || format == Format::Cmd {
        context.output(output);
    }
    Ok(())
}

fn create(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, members @ ..] = words else { return Err(Failure::USAGE) };
    Ok(tag::create(&mut context.env(), id, required(members)?)?)
}

fn delete(context: &mut Context<'_>, words: &[String]) -> Outcome {
    Ok(tag::delete(&mut context.env(), required(words)?)?)
}

fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let (first, parts) = groups(rest, &["add", "remove"]);
    if !first.is_empty() {
        return Err(Failure::USAGE);
    }
    each_once(&parts)?;
    if parts.is_empty() || parts.iter().any(|(_, ids)| ids.is_empty()) {
        return Err(Failure::Usage {
            message: None,
            hint: Some("Specify at least one id for 'add' or 'remove' arguments.".into()),
        });
    }
    let position = match (context.options.value("--before"), context.options.value("--after")) {
        (Some(_), Some(_)) => return Err(Failure::error("Cannot specify both --before and --after")),
        (Some(id), None) => Position::Before(id.into()),
        (None, Some(id)) => Position::After(id.into()),
        (None, None) => Position::End,
    };
    let (add, remove) = (strings(joined(&parts, "add")), strings(joined(&parts, "remove")));
    Ok(tag::update(&mut context.env(), &Update { id: id.clone(), add, remove, position })?)
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, dummy, run};

    #[test]
    fn tags_are_created_and_removed() {
        let doc = cib(&format!("{}{}{}", dummy("A"), dummy("B"), dummy("C")));
        let (doc, _) = run(&doc, "tag create T A B").unwrap();
        let (doc, _) = run(&doc, "tag update T add C --after A remove B").unwrap();
        let tags = "<tags><tag id=\"T\"><obj_ref id=\"A\"/><obj_ref id=\"C\"/></tag></tags>";
        assert!(doc.to_text().contains(tags), "{}", doc.to_text());
        for wrong in [
            "create T A",
            "create U nope",
            "create U U",
            "create U A A",
            "update T add A",
            "update T remove B",
            "update T remove A C",
            "update A add B",
            "update T add remove A",
            "update T add B remove",
            "update T add B remove A remove C",
            "delete U",
        ] {
            assert!(run(&doc, &format!("tag {wrong}")).is_err(), "{wrong}");
        }
        let (used, _) = run(&doc, "constraint location A prefers nodo1.example.com").unwrap();
        let used = xml::Document::parse(&used.to_text().replace("rsc=\"A\"", "rsc=\"T\"")).unwrap();
        assert!(run(&used, "tag delete T").is_err());
        let (doc, _) = run(&doc, "tag delete T").unwrap();
        assert!(!doc.to_text().contains("<tag "));
    }
}
