//! `pcs resource relocate`.

use admin::resource::relocate;

use crate::cmd::kinds::meant_for_resources;
use crate::context::Context;
use crate::report::Outcome;

pub(super) fn show(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let summary = relocate::summary(&mut context.env())?;
    context.output(summary);
    Ok(())
}

pub(super) fn dry_run(context: &mut Context<'_>, words: &[String]) -> Outcome {
    meant_for_resources(context, words, "")?;
    Ok(relocate::dry_run(&mut context.env(), words)?)
}

pub(super) fn run(context: &mut Context<'_>, words: &[String]) -> Outcome {
    meant_for_resources(context, words, "")?;
    Ok(relocate::run(&mut context.env(), words)?)
}

pub(super) fn clear(context: &mut Context<'_>, _: &[String]) -> Outcome {
    Ok(relocate::clear(&mut context.env())?)
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use crate::testing::{cib, dummy, run};

    /// A resource that runs on the first node and prefers the second one, but stays where it is.
    fn stuck() -> Document {
        let history = "<status><node_state id='1' uname='nodo1.example.com' in_ccm='true' crmd='online' join='member' \
            expected='member'><lrm id='1'><lrm_resources><lrm_resource id='A' class='ocf' provider='pacemaker' type='Dummy'>\
            <lrm_rsc_op id='A_last_0' operation_key='A_start_0' operation='start' call-id='1' rc-code='0' op-status='0' \
            interval='0' op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8' transition-key='1:1:0:x' transition-magic='0:0;1:1:0:x'/>\
            </lrm_resource></lrm_resources></lrm></node_state><node_state id='2' uname='nodo2.example.com' in_ccm='true' \
            crmd='online' join='member' expected='member'/></status>";
        let options = "<cluster_property_set id=\"cib-bootstrap-options\"><nvpair id=\"f\" name=\"stonith-enabled\" \
            value=\"false\"/></cluster_property_set>";
        let text = cib(&dummy("A")).to_text();
        let text = text.replace("<cluster_property_set id=\"cib-bootstrap-options\"/>", options);
        let text = text.replace("<cib ", "<cib have-quorum=\"1\" ").replace("<status/>", history);
        let doc = Document::parse(&text).unwrap();
        let (doc, _) = run(&doc, "constraint location A prefers nodo2.example.com=50").unwrap();
        run(&doc, "resource meta A resource-stickiness=100").unwrap().0
    }

    #[test]
    fn a_resource_goes_to_its_best_node() {
        let (after, said) = run(&stuck(), "resource relocate dry-run").unwrap();
        let text = format!("{said:?}");
        assert!(
            text.contains("Creating location constraint: A prefers nodo2.example.com=INFINITY"),
            "{text}"
        );
        assert!(text.contains("Removing constraint pcs-relocate-A"), "{text}");
        assert!(!after.to_text().contains("pcs-relocate"));
        assert!(run(&stuck(), "resource relocate dry-run B").is_err());
        let (_, said) = run(&stuck(), "resource relocate show").unwrap();
        assert!(format!("{said:?}").contains("nodo1.example.com -> nodo2.example.com"), "{said:?}");
    }

    #[test]
    fn stickiness_is_ignored_only_for_the_named_resources() {
        let moved =
            |doc: &Document, line: &str| format!("{:?}", run(doc, line).unwrap().1).contains("A prefers");
        // A later set with a higher score, which would win over a change of the first.
        let set = "<meta_attributes id='m' score='9'><nvpair id='m-s' name='resource-stickiness' value='200'/>\
            </meta_attributes></primitive>";
        let doc = Document::parse(&stuck().to_text().replace("</primitive>", set)).unwrap();
        assert!(moved(&doc, "resource relocate dry-run A"));
        let (doc, _) = run(&doc, "resource group add G A").unwrap();
        assert!(moved(&doc, "resource relocate dry-run G"));
        let with_other = doc.to_text().replace("</resources>", &format!("{}</resources>", dummy("B")));
        assert!(!moved(&Document::parse(&with_other).unwrap(), "resource relocate dry-run B"));
    }
}
