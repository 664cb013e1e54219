//! The layout: what an update changes, and what a request is read back as.

use cib_model::resource::{Kind, Resource};
use cib_model::vip;
use xml::Document;

use super::layout::{Changes, Layout, Placed};
use super::ownership::exclusive_parts;
use super::{Millis, QuorumRule, Request, Role, fast};

fn request(id: &str, addresses: &[&str], checks: &[&str]) -> Request {
    let owned = |all: &[&str]| all.iter().map(ToString::to_string).collect();
    Request { id: Some(id.into()), addresses: owned(addresses), checks: owned(checks), ..Request::default() }
}

fn add(cib: &mut Document, request: &Request) -> Changes {
    try_add(cib, request).unwrap()
}

fn try_add(cib: &mut Document, request: &Request) -> Result<Changes, admin::Error> {
    let wanted = request.wanted().unwrap();
    let place = |address| Placed { address, is_configured: true, is_in_network: true };
    let id = request.id.as_deref().unwrap();
    let existing = vip::all(cib).into_iter().find(|vip| vip.id == id);
    let layout = Layout {
        id,
        quorum: QuorumRule::choose(request, existing.as_ref(), false).unwrap(),
        wanted: &wanted,
        places: wanted.addresses.iter().cloned().map(place).collect(),
        preferred: request.preferred(),
        saved_token: String::new(),
        has_fencing: false,
        is_unit_running: true,
        role_checks: Vec::new(),
        postponed_checks: Vec::new(),
        converted: None,
    };
    let mut changes = Changes::default();
    layout.build(cib, &mut changes)?;
    Ok(changes)
}

#[test]
fn every_option_is_read_back_and_repeating_it_changes_nothing() {
    let full = Request {
        tracked: vec!["eth2".into()],
        service: Some("web".into()),
        required: vec!["sh -c 'a | b'".into()],
        interval: vec![Millis(300), Millis(5_000)],
        timeout: vec![Millis(4_000)],
        fall: vec![2],
        rise: vec![1, 7],
        user: vec!["root".into(), "db:db".into()],
        gateway: Some("192.0.2.1".into()),
        routes: vec!["default via 192.0.2.1".into()],
        on_gain: Some("claim it".into()),
        on_loss: Some("release it".into()),
        notify: Role::ALL.map(|role| (role, format!("become {}", role.name()))).into(),
        hook_timeout: Some(Millis(90_000)),
        hook_user: Some("api".into()),
        prefer: Some("c,a,b".into()),
        prefer_delay: Some(Millis(30_000)),
        quorum: Some(QuorumRule::Majority),
        ..request("vip", &["192.0.2.10/24@eth0:w", "2001:db8::10/64"], &["http://localhost/up"])
    };
    let mut cib = cib::empty_cib();
    add(&mut cib, &full);
    assert_eq!(Request::of(&vip::all(&cib)[0]), full);

    let before = cib.to_text();
    assert!(add(&mut cib, &full).obsolete.is_empty());
    assert_eq!(cib.to_text(), before);
}

#[test]
fn a_shared_check_is_neither_changed_nor_removed_for_one_of_its_users() {
    let mut cib = cib::empty_cib();
    let left = request("left", &["192.0.2.10/24"], &["pidof web"]);
    let right = request("right", &["192.0.2.11/24"], &["pidof  'web'"]);
    add(&mut cib, &left);
    add(&mut cib, &right);
    assert_eq!(cib.to_text().matches("pidof web").count(), 1);
    let removes_it =
        |cib: &Document, id| exclusive_parts(cib, id).iter().any(|part| part.id() == "left-check");
    assert!(!removes_it(&cib, "left") && !removes_it(&cib, "right"));

    add(&mut cib, &Request { fall: vec![9], ..left });
    assert!(Request::of(&vip::all(&cib)[1]).fall.is_empty());
    assert!(!removes_it(&cib, "left") && removes_it(&cib, "right"));
}

#[test]
fn dropping_the_first_address_does_not_restart_the_second() {
    let mut cib = cib::empty_cib();
    add(&mut cib, &request("vip", &["192.0.2.10/24", "192.0.2.11/24"], &[]));
    let changes = add(&mut cib, &request("vip", &["192.0.2.11/24"], &[]));
    assert_eq!(changes.obsolete, ["vip"]);
    assert!(changes.main.iter().all(|edit| !edit.to_string().contains(" ip=")));
}

#[test]
fn the_remaining_address_inherits_the_constraints_tags_and_group_of_a_dropped_one() {
    let mut cib = cib::empty_cib();
    add(&mut cib, &request("vip", &["192.0.2.10/24", "192.0.2.11/24"], &[]));
    let resources = cib_model::find::resources(&mut cib);
    let group = cib.append_with(resources, "group", &[("id", "site")]);
    cib.move_to(Resource::find(&cib, "vip").unwrap().node(), group, None);
    cib.append_with(group, "primitive", &[("id", "app")]);
    let own = "<rsc_colocation id='near' rsc='vip' with-rsc='db' score='INFINITY'/><rsc_order id='both'>\
        <resource_set id='s'><resource_ref id='vip'/><resource_ref id='vip-address'/></resource_set></rsc_order>\
        </constraints><tags><tag id='t'><obj_ref id='vip'/></tag></tags>";
    let before = Document::parse(&cib.to_text().replace("</constraints>", own)).unwrap();

    let references = |cib: &Document| {
        let named = ["near", "both", "t", "site"].map(|id| cib_model::id::find(cib, id).unwrap());
        let values = named.into_iter().flat_map(|one| one.descendants()).flat_map(|one| one.attrs());
        Vec::from_iter(
            values
                .filter(|(name, value)| {
                    ["id", "rsc"].contains(name) && ["vip", "vip-address", "app"].contains(value)
                })
                .map(|(_, value)| value),
        )
        .join(" ")
    };
    let mut cib = before.clone();
    add(&mut cib, &request("vip", &["192.0.2.11/24"], &[]));
    assert_eq!(references(&cib), "vip-address vip-address vip-address vip-address app");

    super::references::restore(&mut cib, "vip", "vip-address", &before);
    assert_eq!(references(&cib), "vip vip vip-address vip vip app");
    assert!(Resource::find(&cib, "vip-address").unwrap().parent().is_none());
}

#[test]
fn the_remaining_address_inherits_the_meta_attributes_and_moves_of_the_first() {
    let mut cib = cib::empty_cib();
    add(&mut cib, &request("vip", &["192.0.2.10/24", "192.0.2.11/24"], &[]));
    let first = Resource::find(&cib, "vip").unwrap().node();
    cib_model::nvset::set_meta(&mut cib, first, "target-role", "Stopped");
    let ban = "<rsc_location id='cli-ban-vip-on-n2' rsc='vip' node='n2' score='-INFINITY'/></constraints>";
    let mut cib = Document::parse(&cib.to_text().replace("</constraints>", ban)).unwrap();

    add(&mut cib, &request("vip", &["192.0.2.11/24"], &[]));
    assert!(Resource::find(&cib, "vip-address").unwrap().is_disabled());
    assert_eq!(pacemaker_client::placement::clear(&mut cib, "vip-address", None).len(), 1);

    // A later address does not get the id that stands for the whole.
    cib.remove(Resource::find(&cib, "vip").unwrap().node());
    add(&mut cib, &request("vip", &["192.0.2.11/24", "192.0.2.10/24"], &[]));
    assert!(Resource::find(&cib, "vip").is_none());
}

#[test]
fn an_address_keeps_leading_when_it_is_put_into_a_group() {
    let both = request("vip", &["192.0.2.10/24", "192.0.2.11/24"], &[]);
    let mut cib = cib::empty_cib();
    add(&mut cib, &both);
    let resources = cib_model::find::resources(&mut cib);
    let group = cib.append_with(resources, "group", &[("id", "site")]);
    cib.move_to(Resource::find(&cib, "vip").unwrap().node(), group, None);

    assert_eq!(vip::all(&cib)[0].leader.id(), "vip");
    assert_eq!(Request::of(&vip::all(&cib)[0]), both);
    assert!(add(&mut cib, &both).main.is_empty());
}

/// The outcome of keeping one of two addresses. The `running` ones are active on the only node.
fn keep_only(kept: &str, running: &[&str], constraints: &str, meta: &[(&str, &str, &str)]) -> String {
    let mut cib = cib::empty_cib();
    add(&mut cib, &request("vip", &["192.0.2.10/24", "192.0.2.11/24"], &[]));
    for (id, name, value) in meta {
        let resource = Resource::find(&cib, id).unwrap().node();
        cib_model::nvset::set_meta(&mut cib, resource, name, value);
    }

    let history = String::from_iter(running.iter().map(|id| {
        format!(
            "<lrm_resource id='{id}' class='ocf' provider='heartbeat' type='IPaddr2'><lrm_rsc_op id='{id}_last_0' \
             operation_key='{id}_start_0' operation='start' call-id='1' rc-code='0' op-status='0' interval='0' \
             transition-key='1:1:0:x'/></lrm_resource>"
        )
    }));
    let status = format!(
        "<status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>\
         <lrm id='1'><lrm_resources>{history}</lrm_resources></lrm></node_state></status>"
    );
    let text = cib
        .to_text()
        .replace("<status/>", &status)
        .replace("<nodes/>", "<nodes><node id='1' uname='n1'/></nodes>");
    let text = text.replace(
        "</resources>",
        "<primitive id='app' class='ocf' provider='pacemaker' type='Dummy'/></resources>",
    );
    let mut cib =
        Document::parse(&text.replace("</constraints>", &format!("{constraints}</constraints>"))).unwrap();
    try_add(&mut cib, &request("vip", &[kept], &[]))
        .map_or_else(|error| error.to_string(), |_| "removed".into())
}

#[test]
fn a_removal_that_would_harm_the_remaining_address_is_refused() {
    let (first, second, both) = ("192.0.2.10/24", "192.0.2.11/24", ["vip", "vip-address"]);
    let ban = "<rsc_location id='ban' rsc='vip-address' node='n1' score='-INFINITY'/>";
    let disabled = [("vip-address", "target-role", "Stopped")];
    let order =
        |first: &str, then: &str| format!("<rsc_order id='{first}-{then}' first='{first}' then='{then}'/>");

    for (outcome, expected) in [
        (keep_only(second, &["vip"], "", &disabled), "vip-address does not run beside vip"),
        (keep_only(first, &["vip"], ban, &[]), "vip-address does not run beside vip"),
        (keep_only(first, &["vip"], "", &disabled), "removed"),
        (keep_only(second, &both, "", &[("vip", "is-managed", "false")]), "vip is unmanaged"),
        (
            keep_only(second, &both, &(order("vip", "app") + &order("app", "vip-address")), &[]),
            "ordered between",
        ),
        (keep_only(second, &both, &(order("app", "vip") + &order("app", "vip-address")), &[]), "removed"),
    ] {
        assert!(outcome.contains(expected), "{outcome}");
    }
}

#[test]
fn a_shown_request_has_no_secrets_and_cannot_be_stored() {
    let request = |token: &str| Request {
        addresses: vec!["192.0.2.10".into()],
        on_gain: Some(format!("/bin/claim -H 'Authorization: Bearer {token}' --password={token}")),
        ..Request::default()
    };
    let masked = request(base::HIDDEN_VALUE);

    assert_eq!(request("hush").shown_command(), masked.command());
    assert!(request("hush").validate().is_ok());
    assert!(masked.validate().unwrap_err().to_string().contains("placeholder"));
}

#[test]
fn the_quorum_rule_covers_all_parts_and_changes_only_on_request() {
    let with = |quorum| Request {
        routes: vec!["default via 192.0.2.1".into()],
        on_gain: Some("claim it".into()),
        quorum,
        ..request("vip", &["192.0.2.10/24", "192.0.2.11/24"], &["pidof web"])
    };
    let needing_quorum = |cib: &Document| -> Vec<String> {
        let primitives = Resource::all(cib).filter(|one| one.is(Kind::Primitive));
        primitives.filter(|one| one.meta("requires").is_none()).map(|one| one.id().into()).collect()
    };
    let mut cib = cib::empty_cib();
    add(&mut cib, &with(None));
    assert_eq!(needing_quorum(&cib), [""; 0]);

    add(&mut cib, &with(Some(QuorumRule::Majority)));
    assert_eq!(needing_quorum(&cib), ["vip", "vip-address", "vip-follows-check", "vip-route", "vip-hook"]);
    assert!(add(&mut cib, &with(None)).main.is_empty());
    assert!(Request::of(&vip::all(&cib)[0]).command().ends_with(" --quorum"));

    // Release 0.4.0 stored neither meta attribute.
    let mut earlier = Document::parse(&cib.to_text().replace(vip::QUORUM, "unused")).unwrap();
    assert!(add(&mut earlier, &with(None)).main.is_empty());
    assert_eq!(Request::of(&vip::all(&earlier)[0]), with(None));

    add(&mut cib, &with(Some(QuorumRule::AnyNode)));
    assert_eq!(needing_quorum(&cib), [""; 0]);
    assert!(add(&mut cib, &with(None)).main.is_empty());
    assert_eq!(Request::of(&vip::all(&cib)[0]), with(None));
    assert_eq!(vip::all(&cib)[0].chosen_quorum(), None, "a later dependent must still count");
}

#[test]
fn with_fencing_a_new_virtual_ip_needs_quorum() {
    let with = |quorum| Request { quorum, ..request("vip", &["192.0.2.10/24"], &[]) };
    assert_eq!(QuorumRule::choose(&with(None), None, true).unwrap(), QuorumRule::Majority);
    assert!(QuorumRule::choose(&with(Some(QuorumRule::AnyNode)), None, true).is_err());
}

#[test]
fn the_token_timeout_is_not_hidden_as_a_secret() {
    let step = fast::begin(None).unwrap();
    assert_eq!(step.to_string(), "pcs cluster config update totem token=150 token_coefficient=0");
}

#[test]
fn an_update_keeps_the_override_of_a_move_unless_another_node_becomes_the_first() {
    let with = |prefer: &str, check| Request {
        prefer: Some(prefer.into()),
        ..request("vip", &["192.0.2.10/24"], &[check])
    };
    let overridden = |cib: &Document| vip::all(cib)[0].overridden_preference().map(str::to_string);
    let mut cib = cib::empty_cib();
    add(&mut cib, &with("a,b", "pidof web"));
    assert_eq!(overridden(&cib), None);

    super::preference::set_override(&mut cib, "vip", true);
    add(&mut cib, &with("a,c,b", "pidof proxy"));
    assert_eq!(overridden(&cib).as_deref(), Some("a"));
    assert_eq!(Request::of(&vip::all(&cib)[0]).preferred(), ["a", "c", "b"]);

    add(&mut cib, &with("b,a", "pidof proxy"));
    assert_eq!(overridden(&cib), None);
    assert!(with("a,a", "true").validate().unwrap_err().to_string().contains("given twice"));
}
