//! Resource sets and the shortcuts in ACL rules. The expected results are those of crmsh 4.4.1.

use crate::common::{run, show};
use xml::{Document, Element};

fn configured(line: &str) -> Result<Document, crm_lang::Error> {
    let empty = "<cib><configuration><crm_config/><nodes/><resources/><constraints/></configuration></cib>";
    let mut doc = Document::parse(empty).unwrap();
    for name in ["A", "B", "C", "D"] {
        run(&mut doc, &format!("primitive {name} ocf:pacemaker:Dummy")).unwrap();
    }
    run(&mut doc, line)?;
    Ok(doc)
}

/// The resources of a set, followed by its attributes.
fn summary(set: Element<'_>) -> String {
    let resources = set.children().map(|resource| resource.attr("id").unwrap().to_string());
    let attributes = set.attrs().filter(|(name, _)| *name != "id");
    let attributes = attributes.map(|(name, value)| format!("{name}={value}"));
    resources.chain(attributes).collect::<Vec<_>>().join(" ")
}

#[test]
fn brackets_options_and_actions_delimit_sets() {
    for (resources, expected) in [
        (
            "[ A:start B:stop sequential=true ]",
            "A require-all=false sequential=false action=start | B require-all=false action=stop",
        ),
        (
            "A:start B:stop sequential=false C",
            "A action=start | B sequential=false action=stop | C sequential=false",
        ),
        ("A B sequential=false C D", "A B C D sequential=false"),
        (
            "( A:start B:stop C )",
            "A sequential=false action=start | B sequential=false action=stop | C sequential=false",
        ),
        ("( A B sequential=true ) C", "A B | C"),
        ("A B ( C D sequential=true )", "A B | C D"),
        ("[ A B sequential=true ] C", "A B require-all=false | C"),
        ("[ A B require-all=true ] C", "A B sequential=false | C"),
        ("( A B require-all=false ) C", "A B require-all=false sequential=false | C"),
        ("A B require-all=false sequential=false", "A B require-all=false sequential=false"),
        ("( A B ) sequential=true", "A B sequential=false"),
        ("(A B) [C D]", "A B sequential=false | C D require-all=false sequential=false"),
        ("_rsc_set_ A B", "A B"),
    ] {
        let doc = configured(&format!("order x Mandatory: {resources}")).unwrap();
        let sets: Vec<String> = doc.root_element().find_id("x").unwrap().children().map(summary).collect();
        assert_eq!(sets.join(" | "), expected, "{resources}");
    }
}

#[test]
fn shortcuts_are_stored_as_xpath_and_shown_again() {
    for (shortcut, xpath) in [
        ("cib", "/cib"),
        ("status", "/cib/status"),
        ("node", "//nodes/node"),
        ("node:n1", "//nodes/node[@uname='n1']"),
        ("nodeattr", "//nodes/node/instance_attributes"),
        ("nodeattr:standby", "//nodes/node/instance_attributes/nvpair[@name='standby']"),
        ("nodeutil", "//nodes/node/utilization"),
        ("nodeutil:n1", "//nodes/node/utilization[@uname='n1']"),
        ("property", "//crm_config/cluster_property_set"),
        ("property:maintenance-mode", "//crm_config/cluster_property_set/nvpair[@name='maintenance-mode']"),
        ("location:A", "//rsc_location[@id='cli-prefer-A' and @rsc='A']"),
        ("utilization:A", "//primitive[@id='A']/utilization"),
        ("params:A", "//primitive[@id='A']/instance_attributes"),
        ("params:A:fake", "//primitive[@id='A']/instance_attributes/nvpair[@name='fake']"),
        ("meta:A", "//primitive[@id='A']/meta_attributes"),
        ("meta:A:target-role", "//primitive[@id='A']/meta_attributes/nvpair[@name='target-role']"),
    ] {
        let doc = configured(&format!("role x read {shortcut}")).unwrap();
        let permission = doc.root_element().find_id("x").unwrap().child("acl_permission").unwrap();
        assert_eq!(permission.attr("xpath"), Some(xpath));

        let text = show(&doc);
        assert!(text.ends_with(&format!("read {shortcut}\n")), "{text}");
    }
}

#[test]
fn malformed_sets_and_shortcuts_are_refused() {
    for line in [
        "order x Mandatory: ( A B ]",
        "order x Mandatory: ( A B",
        "order x Mandatory: A B )",
        "order x Mandatory: ( ) A",
        "order x Mandatory: ( A [ B ] )",
        "order x Mandatory: A B sequential=maybe",
        "order x Mandatory: A B foo=bar",
        "order x Mandatory: A:start B:foo C",
        "role x read meta",
        "role x read location",
        "role x read status:A",
        "role x read meta:A:b:c",
    ] {
        assert!(matches!(configured(line), Err(crm_lang::Error::Syntax(_))), "{line}");
    }
}
