//! `pcs resource delete`.

use admin::resource::{self, Delete};

use crate::cmd::kinds::meant_for_resources;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words;

/// `--force` implies `--no-stop`, unless `--future` is given.
pub(crate) fn delete_request(context: &Context<'_>, ids: &[String]) -> Delete {
    let no_stop = context.options.has("--no-stop") || (context.force() && !context.options.has("--future"));
    Delete { ids: ids.to_vec(), no_stop }
}

pub(super) fn remove(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if context.options.has("-f") && context.options.has("--no-stop") {
        return Err(Failure::usage("Only one of '--no-stop', '-f' can be used"));
    }
    words::unique(words)?;
    if words.is_empty() {
        context.load()?;
        return Err(Failure::USAGE);
    }
    meant_for_resources(context, words, "pcs stonith delete")?;
    let request = delete_request(context, words);
    Ok(resource::delete(&mut context.env(), &request)?)
}

#[cfg(test)]
mod tests {
    use cib_model::find;
    use xml::Document;

    use crate::testing::{cib, dummy, run};

    #[test]
    fn references_are_removed_too() {
        let doc = cib(&format!("{}<clone id='C'><group id='G'>{}</group></clone>", dummy("A"), dummy("B")));
        let (doc, _) = run(&doc, "constraint location C prefers nodo1.example.com").unwrap();
        let (doc, _) = run(&doc, "constraint order A then C").unwrap();
        let (doc, _) = run(&doc, "resource delete B").unwrap();
        assert!(find::resource(&doc, "C").is_none() && find::resource(&doc, "A").is_some());
        assert!(doc.to_text().contains("<constraints/>"));
        assert!(run(&doc, "resource delete nope").is_err());
    }

    #[test]
    fn an_empty_tag_is_removed_with_its_constraints() {
        let text = cib(&format!("<group id='G'>{}</group>{}", dummy("A"), dummy("B"))).to_text();
        let text = text.replace(
            "<constraints/>",
            "<constraints><rsc_location id='l' rsc='T' node='nodo1.example.com' score='1'/></constraints>\
             <tags><tag id='T'><obj_ref id='G'/></tag><tag id='U'><obj_ref id='G'/><obj_ref id='B'/></tag></tags>",
        );
        let doc = Document::parse(&text).unwrap();
        let (after, messages) = run(&doc, "resource ungroup G").unwrap();
        assert_eq!(messages, [crate::report::Message::Info("Removing Constraint - l".into())]);
        let text = after.to_text();
        assert!(text.contains("<tags><tag id=\"U\"><obj_ref id=\"B\"/></tag></tags>"), "{text}");
    }
}
