use base::CibError;
use xml::Document;

use super::{Rights, User};

const CIB: &str = r#"<cib epoch="3"><configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options">
<nvpair id="o1" name="enable-acl" value="true"/><nvpair id="o2" name="batch-limit" value="5"/>
</cluster_property_set></crm_config>
<nodes/>
<resources><primitive id="db" class="ocf" provider="heartbeat" type="Dummy">
<meta_attributes id="db-meta"><nvpair id="db-role" name="target-role" value="Started"/></meta_attributes>
<instance_attributes id="db-params"><nvpair id="db-secret" name="passwd" value="x"/></instance_attributes>
</primitive></resources>
<constraints/>
<acls>
<acl_role id="watch"><acl_permission id="w1" kind="read" xpath="/cib"/>
<acl_permission id="w2" kind="write" xpath="//nvpair[@name='target-role']"/>
<acl_permission id="w3" kind="deny" reference="db-secret"/></acl_role>
<acl_role id="keeper"><acl_permission id="k1" kind="deny" xpath="/cib"/>
<acl_permission id="k2" kind="write" object-type="resources"/></acl_role>
<acl_role id="broken"><acl_permission id="b1" kind="write" xpath="/cib"/>
<acl_permission id="b2" kind="deny" xpath="//nvpair["/></acl_role>
<acl_target id="ana"><role id="watch"/></acl_target>
<acl_target id="eva"><role id="broken"/></acl_target>
<acl_group id="keepers"><role id="keeper"/></acl_group>
</acls></configuration><status/></cib>"#;

fn cib() -> Document {
    let mut cib = Document::parse(CIB).unwrap();
    crate::strip_text(&mut cib);
    cib
}

fn rights(name: &str, groups: &[&str]) -> Rights {
    let groups: Vec<String> = groups.iter().map(ToString::to_string).collect();
    Rights::of(&cib(), User { name, groups: &groups }).unwrap()
}

/// The result of a change that replaces `old` with `new` in the CIB's text.
fn change(who: (&str, &[&str]), old: &str, new: &str) -> Result<(), CibError> {
    assert!(CIB.contains(old), "{old}");
    let mut changed = Document::parse(&CIB.replacen(old, new, 1)).unwrap();
    crate::strip_text(&mut changed);
    rights(who.0, who.1).permit(&cib(), &changed, None)
}

const ANA: (&str, &[&str]) = ("ana", &["users"]);
const KEEPER: (&str, &[&str]) = ("leo", &["users", "keepers"]);

#[test]
fn acls_apply_if_enabled_and_never_to_administrators() {
    for name in ["", "root", "hacluster"] {
        assert!(Rights::of(&cib(), User::named(name)).is_none(), "{name}");
    }
    let off = Document::parse(&CIB.replace("value=\"true\"", "value=\"false\"")).unwrap();
    assert!(Rights::of(&off, User::named("ana")).is_none());
    assert!(Rights::of(&cib(), User::named("ana")).is_some());
}

#[test]
fn a_lower_or_conditional_set_does_not_disable_acls() {
    let set = |id: &str, score: &str, rule: &str, value: &str| {
        format!(
            "<cluster_property_set id='{id}' score='{score}'>{rule}<nvpair name='enable-acl' value='{value}'/>\
             </cluster_property_set>"
        )
    };
    let hold = |sets: [String; 2]| {
        let text =
            format!("<cib><configuration><crm_config>{}</crm_config></configuration></cib>", sets.concat());
        Rights::of(&Document::parse(&text).unwrap(), User::named("ana")).is_some()
    };
    let expired = "<rule id='r'><date_expression id='d' operation='lt' end='2001-01-01'/></rule>";
    assert!(hold([set("a", "5", "", "false"), set("b", "INFINITY", "", "true")]));
    assert!(hold([set("a", "5", expired, "false"), set("b", "1", "", "true")]));
    assert!(!hold([set("a", "5", "", "false"), set("b", "1", "", "true")]));
}

#[test]
fn acls_limit_reads() {
    let seen = rights("ana", &[]).readable(&cib()).unwrap();
    let text = seen.to_text();
    assert!(text.contains("target-role") && !text.contains("passwd"), "{text}");
    assert!(matches!(rights("nobody", &["users"]).readable(&cib()), Err(CibError::Denied)));
    assert!(matches!(rights("eva", &[]).readable(&cib()), Err(CibError::Denied)));
    let seen = rights("leo", &["keepers"]).readable(&cib()).unwrap().to_text();
    assert!(seen.starts_with("<cib><configuration><resources><primitive id=\"db\" class"), "{seen}");
    assert!(!seen.contains("batch-limit") && !seen.contains("acls"), "{seen}");
}

#[test]
fn acls_limit_writes() {
    let stop = ("name=\"target-role\" value=\"Started\"", "name=\"target-role\" value=\"Stopped\"");
    assert_eq!(change(ANA, stop.0, stop.1), Ok(()));
    assert_eq!(change(KEEPER, stop.0, stop.1), Ok(()));
    assert_eq!(change(("nobody", &["users"]), stop.0, stop.1), Err(CibError::Denied));
    // A deny rule that cannot be parsed denies everything.
    assert_eq!(change(("eva", &[]), stop.0, stop.1), Err(CibError::Denied));
    for (old, new) in [
        ("value=\"5\"", "value=\"6\""),
        ("value=\"5\"", "value=\"5\" score=\"1\""),
        ("<nvpair id=\"o2\" name=\"batch-limit\" value=\"5\"/>", ""),
        ("<nodes/>", "<nodes><node id=\"1\" uname=\"a\"/></nodes>"),
        ("<acl_target id=\"ana\">", "<acl_target id=\"ana\"><role id=\"keeper\"/>"),
        ("epoch=\"3\"", "epoch=\"4\""),
    ] {
        assert_eq!(change(ANA, old, new), Err(CibError::Denied), "{new}");
        assert_eq!(change(KEEPER, old, new), Err(CibError::Denied), "{new}");
    }
}

#[test]
fn new_elements_need_an_acl_on_them_or_an_ancestor() {
    let (none, made) = ("<resources>", "<resources><primitive id=\"new\" class=\"ocf\" type=\"Dummy\"/>");
    assert_eq!(change(KEEPER, none, made), Ok(()));
    assert_eq!(change(ANA, none, made), Err(CibError::Denied));
    // Creating the set around a writable value is allowed; adding another value to it is not.
    let set = |pairs: &str| format!("type=\"Dummy\"><meta_attributes id=\"more\">{pairs}</meta_attributes>");
    let role = "<nvpair id=\"m1\" name=\"target-role\" value=\"Stopped\"/>";
    assert_eq!(change(ANA, "type=\"Dummy\">", &set(role)), Ok(()));
    let other = format!("{role}<nvpair id=\"m2\" name=\"priority\" value=\"1\"/>");
    assert_eq!(change(ANA, "type=\"Dummy\">", &set(&other)), Err(CibError::Denied));
}
