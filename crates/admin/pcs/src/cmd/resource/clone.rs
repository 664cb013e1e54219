//! `pcs resource clone`, `promotable` and `unclone`.

use admin::resource::{self, CreateClone, GroupReport};
use cib_model::Pairs;
use cib_model::resource::Resource;

use super::{change_then_wait, deprecated_wait, without_closing_line};
use crate::cmd::kinds::meant_for_resources;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words::pairs;

pub(super) fn clone(context: &mut Context<'_>, words: &[String]) -> Outcome {
    create(context, words, false)
}

pub(super) fn promotable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    create(context, words, true)
}

fn create(context: &mut Context<'_>, words: &[String], promotable: bool) -> Outcome {
    let [id, rest @ ..] = words else { return Err(Failure::USAGE) };
    // Any node can use a fence device without a clone. pcs 0.11 also requires --force here.
    if !context.force() && Resource::find(&context.load()?, id).is_some_and(Resource::is_fence_device) {
        return Err(Failure::error("This command does not accept stonith resources."));
    }
    meant_for_resources(context, std::slice::from_ref(id), "")?;
    let wait = deprecated_wait(context)?;
    // Upstream looks at the resource before it parses the other arguments.
    resource::find_cloneable(&context.load()?, id)?;

    let clone_id = rest.first().filter(|word| !word.contains('=') && !matches!(word.as_str(), "meta" | "op"));
    let meta = meta_attributes(context, &rest[usize::from(clone_id.is_some())..])?;
    if promotable && meta.has("promotable") {
        return Err(Failure::usage("you cannot specify both promotable option and promotable keyword"));
    }

    let request = CreateClone { id: id.clone(), clone_id: clone_id.cloned(), meta, promotable, wait };
    let result = resource::clone(&mut context.env(), &request);
    without_closing_line(context, result, |report| report.kind::<GroupReport>().is_some())
}

/// A clone has no other settings than meta attributes, so the keyword `meta` separates nothing.
fn meta_attributes(context: &mut Context<'_>, words: &[String]) -> Result<Pairs, Failure> {
    if words.iter().any(|word| word == "op") {
        return Err(Failure::usage("op settings must be changed on base resource, not the clone"));
    }
    if words.first().is_some_and(|word| word != "meta") {
        context.deprecated(
            "configuring meta attributes without specifying the 'meta' keyword is deprecated; write 'meta' before them",
        );
    }
    pairs(&Vec::from_iter(words.iter().filter(|word| *word != "meta")))
}

pub(super) fn unclone(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id] = words else { return Err(Failure::USAGE) };
    change_then_wait(context, words, |env| resource::unclone(env, id))
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, dummy, run};

    /// As pcs 0.12.3 does it.
    #[test]
    fn cloning_a_missing_agent_must_be_forced() {
        let doc = cib("<primitive id='A' class='ocf' provider='none' type='None'/>");
        assert!(run(&doc, "resource clone A").is_err());
        let (doc, said) = run(&doc, "resource clone A --force").unwrap();
        assert!(format!("{said:?}").contains("Agent 'ocf:none:None' is not installed"), "{said:?}");
        assert!(run(&doc, "resource meta A-clone promotable=true").is_err());
    }

    #[test]
    fn the_old_master_command_takes_the_clone_id_first() {
        for line in ["resource master ms A notify=true --force", "resource master A ms notify=true --force"] {
            let text = run(&cib(&dummy("A")), line).unwrap().0.to_text();
            assert!(
                text.contains("<clone id=\"ms\"><primitive id=\"A\"") && text.contains("name=\"notify\""),
                "{text}"
            );
        }
    }

    /// pcs(8) of 0.9 names the master `<resource id>-master`, and Clusters from Scratch relies on that.
    #[test]
    fn the_old_spelling_keeps_its_default_id() {
        for (command, id) in [
            ("resource master A", "A-master"),
            ("resource master A notify=true", "A-master"),
            ("resource master Own A", "Own"),
            ("resource promotable A", "A-clone"),
        ] {
            let (doc, _) = run(&cib(&dummy("A")), &format!("{command} --force")).unwrap();
            assert!(doc.to_text().contains(&format!("<clone id=\"{id}\">")), "{command}: {}", doc.to_text());
        }
    }

    #[test]
    fn clone_and_unclone() {
        let doc = cib(&dummy("A"));
        let (doc, _) = run(&doc, "resource promotable A meta interleave=true --force").unwrap();
        assert!(doc.to_text().contains(
            "<clone id=\"A-clone\"><primitive id=\"A\" class=\"ocf\" provider=\"pacemaker\" type=\"Dummy\"/>\
             <meta_attributes id=\"A-clone-meta_attributes\">"
        ));
        assert!(run(&doc, "resource clone A").is_err());
        let (doc, _) = run(&doc, "constraint location A-clone prefers nodo1.example.com").unwrap();
        let (doc, _) = run(&doc, "resource unclone A").unwrap();
        assert!(!doc.to_text().contains("clone"));
        assert!(run(&doc, "resource unclone A").is_err());
        let (doc, _) = run(&doc, "constraint location A prefers nodo1.example.com").unwrap();
        let (doc, _) = run(&doc, "resource clone A").unwrap();
        assert!(doc.to_text().contains("rsc=\"A-clone\""));
    }
}
