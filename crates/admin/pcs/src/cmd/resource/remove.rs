//! `pcs resource delete`.

use admin::report::{plural, quoted_list};
use admin::resource::{self, Delete};
use cib_model::resource::Resource;

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words;

/// `--force` implies `--no-stop`, unless `--future` is given.
pub(crate) fn delete_request(context: &Context<'_>, ids: &[String]) -> Delete {
    let no_stop = context.options.has("--no-stop") || (context.force() && !context.options.has("--future"));
    Delete { ids: ids.to_vec(), no_stop, allow_last_fence_device: false }
}

pub(super) fn remove(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if context.options.has("-f") && context.options.has("--no-stop") {
        return Err(Failure::usage("Only one of '--no-stop', '-f' can be used"));
    }
    words::unique(words)?;
    let doc = context.load()?;
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    let devices: Vec<&String> =
        words.iter().filter(|id| Resource::find(&doc, id).is_some_and(Resource::is_fence_device)).collect();
    if !devices.is_empty() && !context.is_v011() {
        return Err(Failure::Error(format!(
            "This command cannot remove stonith resource{}: {}. Use 'pcs stonith remove' instead.",
            plural(devices.len()),
            quoted_list(&devices)
        )));
    }
    // The fence devices that are named here come only from Puppet, and are deleted without that check.
    let request = Delete { allow_last_fence_device: true, ..delete_request(context, words) };
    Ok(resource::delete(&mut context.env(), &request)?)
}

#[cfg(test)]
mod tests {
    use cib_model::find;
    use xml::Document;

    use crate::testing::{cib, dummy, run};

    #[test]
    fn everything_that_refers_goes_too() {
        let doc = cib(&format!("{}<clone id='C'><group id='G'>{}</group></clone>", dummy("A"), dummy("B")));
        let (doc, _) = run(&doc, "constraint location C prefers nodo1.example.com").unwrap();
        let (doc, _) = run(&doc, "constraint order A then C").unwrap();
        let (doc, _) = run(&doc, "resource delete B").unwrap();
        assert!(find::resource(&doc, "C").is_none() && find::resource(&doc, "A").is_some());
        assert!(doc.to_text().contains("<constraints/>"));
        assert!(run(&doc, "resource delete nope").is_err());
    }

    #[test]
    fn a_tag_without_members_goes_with_its_constraints() {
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
