use super::*;
use crate::options;
use crate::version::empty_cib;

fn ask<'a>(
    operation: Operation,
    section: Option<&'a str>,
    options: u32,
    input: Option<&'a Document>,
) -> Request<'a> {
    Request {
        operation,
        section,
        options,
        input: input.map(Document::root_element),
        origin: "nodo1",
        client: "test",
        user: "root",
        rights_of: User::default(),
        written: "Sun Nov 22 14:17:26 2026",
        keep_version: false,
    }
}

fn run(
    cib: &Document,
    operation: Operation,
    section: &str,
    bits: u32,
    input: &str,
) -> Result<Outcome, Failure> {
    let input = (!input.is_empty()).then(|| Document::parse(input).unwrap());
    perform(cib, &ask(operation, (!section.is_empty()).then_some(section), bits, input.as_ref()))
}

fn with_dummy() -> Document {
    run(&empty_cib(), Operation::Create, "resources", 0, DUMMY).unwrap().cib
}

const DUMMY: &str = "<primitive id='a' class='ocf' provider='pacemaker' type='Dummy'/>";

#[test]
fn configuration_counts_epoch_and_status_counts_updates() {
    let cib = with_dummy();
    assert_eq!(Version::of(cib.root_element()).to_string(), "0.1.0");
    assert_eq!(cib.attr(cib.root(), "update-client"), Some("test"));
    let state = "<node_state id='1' uname='n1'/>";
    let next = run(&cib, Operation::Create, "status", 0, state).unwrap();
    assert!(!next.configuration_changed);
    assert_eq!(Version::of(next.cib.root_element()).to_string(), "0.1.1");
    let again = run(&next.cib, Operation::Modify, "status", 0, state).unwrap();
    assert!(!again.has_changed && again.patch(&next.cib).is_none());
    assert_eq!(Version::of(again.cib.root_element()).to_string(), "0.1.1");
}

#[test]
fn an_existing_object_cannot_be_created() {
    let failure = run(&with_dummy(), Operation::Create, "resources", 0, DUMMY).unwrap_err();
    assert_eq!(failure.error, CibError::Exists);
    let details = failure.details.unwrap();
    assert_eq!(details.root_element().children().next().unwrap().attr("reason"), Some("File exists"));
}

#[test]
fn modify_needs_an_object_or_the_permission_to_create() {
    let cib = with_dummy();
    let other = "<primitive id='b' class='ocf' provider='pacemaker' type='Dummy'/>";
    assert_eq!(run(&cib, Operation::Modify, "resources", 0, other).unwrap_err().error, CibError::NotFound);
    let grown = run(&cib, Operation::Modify, "resources", options::CAN_CREATE, other).unwrap();
    assert!(grown.cib.find_id(grown.cib.root(), "b").is_some());
    let section = "<crm_config><cluster_property_set id='cib-bootstrap-options'>\
        <nvpair id='o-x' name='x' value='1'/></cluster_property_set></crm_config>";
    let set = run(&cib, Operation::Modify, "crm_config", 0, section).unwrap();
    assert!(set.cib.find_id(set.cib.root(), "o-x").is_some());
}

#[test]
fn an_older_cib_is_refused() {
    let cib = with_dummy();
    let old = empty_cib().to_text();
    assert_eq!(run(&cib, Operation::Replace, "", 0, &old).unwrap_err().error, CibError::OldData);
    let newer = cib.to_text().replace("epoch=\"1\"", "epoch=\"7\"");
    let replaced = run(&cib, Operation::Replace, "", 0, &newer).unwrap();
    assert_eq!(Version::of(replaced.cib.root_element()).epoch, 7);
}

#[test]
fn deletion_by_content_and_by_path() {
    let cib = with_dummy();
    let gone = run(&cib, Operation::Delete, "resources", 0, "<primitive id='a'/>").unwrap();
    assert!(gone.cib.find_id(gone.cib.root(), "a").is_none());
    let gone = run(&cib, Operation::Delete, "//primitive[@id='a']", options::XPATH, "").unwrap();
    assert!(gone.cib.find_id(gone.cib.root(), "a").is_none());
    let kept = run(&cib, Operation::Delete, "resources", 0, "<primitive id='a' type='Other'/>").unwrap();
    assert!(!kept.has_changed && kept.patch(&cib).is_none());
    assert_eq!(
        run(&cib, Operation::Delete, "/cib", options::XPATH, "").unwrap_err().error,
        CibError::Invalid
    );
}

#[test]
fn patches_lead_other_copies_to_the_same_state() {
    let old = with_dummy();
    let replaced =
        run(&old, Operation::Replace, "resources", 0, "<primitive id='a' class='lsb' type='x'/>").unwrap();
    let patch = replaced.patch(&old).unwrap();
    let mut copy = old.clone();
    crate::apply_patchset(&mut copy, patch.root_element()).unwrap();
    assert_eq!(copy.digest_filtered(), replaced.cib.digest_filtered());
    let twice = perform(&copy, &ask(Operation::ApplyPatch, None, 0, Some(&patch)));
    assert_eq!(twice.unwrap_err().error, CibError::OldData);
    let early = perform(&empty_cib(), &ask(Operation::ApplyPatch, None, 0, Some(&patch)));
    assert_eq!(early.unwrap_err().error, CibError::DiffResync);
}

/// Pacemaker 2.1.5 increments the version for a client's patch as for any other change, on top of the versions in the patch
/// (`xml_create_patchset` with `manage_version`).
#[test]
fn a_patch_of_a_client_is_counted_and_signed_like_any_change() {
    let old = with_dummy();
    let new = run(&old, Operation::Delete, "resources", 0, "<primitive id='a'/>").unwrap().cib;
    let mut patch = crate::make_patchset(&old, &new).unwrap();
    let mut request = ask(Operation::ApplyPatch, None, 0, Some(&patch));
    request.user = "somebody";
    let with_version = perform(&old, &request).unwrap().cib;
    assert_eq!(Version::of(new.root_element()).to_string(), "0.2.0");
    assert_eq!(Version::of(with_version.root_element()).to_string(), "0.3.0");
    assert_eq!(with_version.attr(with_version.root(), "update-user"), Some("somebody"));

    // Like the output of `crm_diff --no-version` that pcs uses: no root changes and no versions.
    let root = patch.root();
    for part in patch.child_elements(root) {
        if patch.name(part) == "version" || patch.attr(part, "path") == Some("/cib") {
            patch.remove(part);
        }
    }
    let without = perform(&old, &ask(Operation::ApplyPatch, None, 0, Some(&patch))).unwrap().cib;
    assert_eq!(Version::of(without.root_element()).to_string(), "0.2.0");
}

#[test]
fn a_patch_that_leads_to_no_newer_version_is_old() {
    let old = with_dummy();
    let new = run(&old, Operation::Delete, "resources", 0, "<primitive id='a'/>").unwrap().cib;
    let mut same = new.clone();
    Version::of(old.root_element()).write(&mut same);
    let patch = crate::make_patchset(&old, &same).unwrap();
    let failure = perform(&old, &ask(Operation::ApplyPatch, None, 0, Some(&patch))).unwrap_err();
    assert_eq!(failure.error, CibError::OldData);
}

#[test]
fn a_cib_of_a_newer_pacemaker_is_taken_as_long_as_its_schema_is_known() {
    let newer = with_dummy().to_text().replace("epoch=\"1\"", "epoch=\"7\"");
    let replace = |schema: &str, feature_set: &str| {
        let text = newer.replace(base::CURRENT_SCHEMA, schema).replace(base::CRM_FEATURE_SET, feature_set);
        run(&empty_cib(), Operation::Replace, "", 0, &text)
    };
    let taken = replace("pacemaker-4.0", "3.20.5").unwrap().cib;
    let changed = run(&taken, Operation::Delete, "resources", 0, "<primitive id='a'/>").unwrap().cib;
    assert_eq!(changed.attr(changed.root(), "crm_feature_set"), Some("3.20.5"));
    for (schema, feature_set, error) in [
        ("pacemaker-4.9", "3.27.1", CibError::SchemaValidation),
        ("pacemaker-4.0", "4.0.0", CibError::BadSchemaName),
    ] {
        let failure = replace(schema, feature_set).unwrap_err();
        let details = failure.details.unwrap().to_text();
        assert_eq!(failure.error, error);
        assert!(details.contains("supported") && details.contains(feature_set), "{details}");
    }
}

/// Accepting it would cause every later change to be rejected.
#[test]
fn an_unknown_schema_alone_is_rejected() {
    let name = |schema: &str| {
        run(&with_dummy(), Operation::Modify, "", 0, &format!("<cib validate-with='{schema}'/>"))
    };
    for unknown in ["foo", "pacemaker-9.9", ""] {
        assert_eq!(name(unknown).unwrap_err().error, CibError::SchemaValidation, "{unknown}");
    }
    assert!(name("none").is_ok() && name("pacemaker-3.9").is_ok());
}

#[test]
fn duplicate_ids_and_unknown_elements_do_not_conform() {
    let cib = with_dummy();
    let twin = "<group id='g'><primitive id='a' class='ocf' provider='pacemaker' type='Dummy'/></group>";
    assert_eq!(
        run(&cib, Operation::Create, "resources", 0, twin).unwrap_err().error,
        CibError::SchemaValidation
    );
    let odd = "<primitive id='b' class='ocf' provider='pacemaker' type='Dummy' colour='red'/>";
    assert_eq!(
        run(&cib, Operation::Create, "resources", 0, odd).unwrap_err().error,
        CibError::SchemaValidation
    );
    let odd = "<primitve id='b'/>";
    assert_eq!(
        run(&cib, Operation::Create, "resources", 0, odd).unwrap_err().error,
        CibError::SchemaValidation
    );
}

#[test]
fn erase_keeps_the_counters_rising() {
    let cib = with_dummy();
    let erased = run(&cib, Operation::Erase, "", 0, "").unwrap();
    assert!(Version::of(erased.cib.root_element()) > Version::of(cib.root_element()));
    assert!(erased.cib.find_id(erased.cib.root(), "a").is_none());
}

#[test]
fn acls_apply_to_the_requesting_user() {
    let rules = "<configuration><crm_config><cluster_property_set id='o'><nvpair id='e' name='enable-acl' value='true'/>\
        </cluster_property_set></crm_config><acls><acl_role id='r'><acl_permission id='p' kind='write' \
        object-type='resources'/></acl_role><acl_target id='ana'><role id='r'/></acl_target></acls></configuration>";
    let cib = run(&with_dummy(), Operation::Modify, "", options::CAN_CREATE, &format!("<cib>{rules}</cib>"));
    let cib = cib.unwrap().cib;
    let made = run(&cib, Operation::Create, "resources", 0, &DUMMY.replace("'a'", "'b'")).unwrap().cib;
    let patch = make_patchset(&cib, &made).unwrap();
    let more = Document::parse(&DUMMY.replace("'a'", "'c'")).unwrap();
    let property = Document::parse("<nvpair id='e' value='false'/>").unwrap();
    for (name, is_permitted) in [("root", true), ("ana", true), ("eva", false)] {
        let rights_of = User::named(name);
        let by_user = |request: Request<'_>| {
            perform(&cib, &Request { rights_of, ..request }).map_err(|failure| failure.error).map(|_| ())
        };
        let wanted = if is_permitted { Ok(()) } else { Err(CibError::Denied) };
        assert_eq!(by_user(ask(Operation::Create, Some("resources"), 0, Some(&more))), wanted, "{name}");
        assert_eq!(by_user(ask(Operation::ApplyPatch, None, 0, Some(&patch))), wanted, "{name}: a patch");
        let wanted = if name == "root" { Ok(()) } else { Err(CibError::Denied) };
        assert_eq!(by_user(ask(Operation::Modify, Some("crm_config"), 0, Some(&property))), wanted, "{name}");
        assert_eq!(by_user(ask(Operation::Bump, None, 0, None)), wanted, "{name}");
    }
}

#[test]
fn a_section_of_a_whole_cib_is_meant_when_one_is_named() {
    let other = with_dummy().to_text().replace("id=\"a\"", "id=\"b\"").replace(
        "<constraints/>",
        "<constraints><rsc_location id='l' rsc='b' node='n' score='1'/></constraints>",
    );
    for operation in [Operation::Replace, Operation::Modify, Operation::Create] {
        let bits = if operation == Operation::Modify { options::CAN_CREATE } else { 0 };
        let text = run(&with_dummy(), operation, "resources", bits, &other).unwrap().cib.to_text();
        assert!(text.contains("id=\"b\"") && text.contains("<constraints/>"), "{operation:?}: {text}");
        assert_eq!(text.contains("id=\"a\""), operation != Operation::Replace, "{text}");
    }
    let text = run(&with_dummy(), Operation::Delete, "resources", 0, &with_dummy().to_text()).unwrap();
    assert!(text.cib.to_text().contains("<resources/>"));
    let failure = run(&with_dummy(), Operation::Replace, "acls", 0, &other).unwrap_err();
    assert_eq!(failure.error, CibError::Invalid);
}

fn written_in(schema: &str, configuration: &str) -> Document {
    let mut cib = Document::parse(&format!(
        "<cib validate-with='{schema}' admin_epoch='0' epoch='7' num_updates='3'><configuration><crm_config/><nodes/>\
         <resources/><constraints/>{configuration}</configuration><status/></cib>"
    ))
    .unwrap();
    let root = cib.root();
    cib.set_attr(root, "crm_feature_set", base::CRM_FEATURE_SET);
    cib
}

/// Upstream's CIB manager rejects it with status 78 (regression suite "validity").
#[test]
fn a_change_must_not_need_a_newer_schema() {
    let create = |cib: &Document| run(cib, Operation::Create, "configuration", 0, "<tags/>");
    let failure = create(&written_in("pacemaker-1.2", "")).unwrap_err();
    assert_eq!(failure.error, CibError::SchemaValidation);
    assert!(failure.details.unwrap().to_text().contains("pacemaker-1.3"));
    assert!(create(&written_in("pacemaker-1.3", "")).is_ok());
    // Content accepted before this check existed does not block other changes.
    let old = written_in("pacemaker-1.2", "<tags/>");
    assert!(run(&old, Operation::Create, "resources", 0, DUMMY).is_ok());
}

/// Matches Pacemaker 2.1.5 (`cib_process_upgrade`).
#[test]
fn an_upgrade_begins_a_new_count() {
    let cib = written_in("pacemaker-2.10", "");
    let upgraded = run(&cib, Operation::Upgrade, "", 0, "").unwrap().cib;
    let version = Version::of(upgraded.root_element());
    assert_eq!((version.admin_epoch, version.epoch), (1, 0));
}
