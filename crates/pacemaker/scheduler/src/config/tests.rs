//! Tests of the effective configuration.

use super::*;
use crate::Role;

const DUMMY: &str = "<primitive id='p' class='ocf' provider='pacemaker' type='Dummy'/>";

fn meta(name: &str, value: &str) -> String {
    format!(
        "<meta_attributes id='{name}-{value}'><nvpair id='n' name='{name}' value='{value}'/></meta_attributes>"
    )
}

/// Two nodes with these resources and resource defaults.
fn configured(resources: &str, defaults: &str) -> Configuration {
    let text = format!(
        "<cib validate-with='pacemaker-4.0'><configuration><nodes><node id='1' uname='a'/><node id='2' uname='b'/></nodes>\
         <resources>{resources}</resources><rsc_defaults>{defaults}</rsc_defaults></configuration></cib>"
    );
    read(Document::parse(&text).unwrap().into(), &Settings::default())
}

fn resource<'a>(config: &'a Configuration, id: &str) -> &'a Resource {
    &config.resources[config.resource_with_id(id).unwrap_or_else(|| panic!("there is no {id}"))]
}

#[test]
fn the_later_of_two_meta_attribute_sets_applies() {
    for (roles, limit) in [(["Stopped", "Started"], None), (["Started", "Stopped"], Some(Role::Stopped))] {
        let sets = roles.map(|role| meta("target-role", role)).concat();
        let config = configured(&DUMMY.replace("/>", &format!(">{sets}</primitive>")), "");
        assert_eq!(resource(&config, "p").role_limit, limit);
    }
}

#[test]
fn a_clone_has_one_sticky_instance_per_node_by_default() {
    for (defaults, stickiness) in [(String::new(), 1), (meta("resource-stickiness", "0"), 0)] {
        let config = configured(&format!("<clone id='c'>{DUMMY}</clone>"), &defaults);
        assert_eq!(resource(&config, "c").children.len(), 2);
        assert_eq!(resource(&config, "p:1").stickiness.value(), stickiness);
    }
}

#[test]
fn a_primitive_that_is_marked_unique_is_unique_in_every_instance_of_an_anonymous_clone() {
    let primitive = DUMMY.replace("/>", &format!(">{}</primitive>", meta("globally-unique", "true")));
    let config = configured(&format!("<clone id='c'>{primitive}</clone>"), "");
    assert_eq!(["c", "p:0", "p:1"].map(|id| resource(&config, id).is_unique), [false, true, true]);
}

#[test]
fn a_group_that_is_marked_unique_beside_a_systemd_member_stays_so_in_the_newest_instance() {
    let members =
        format!("{}{DUMMY}<primitive id='unit' class='systemd' type='x'/>", meta("globally-unique", "true"));
    let config = configured(&format!("<clone id='c'><group id='g'>{members}</group></clone>"), "");
    assert_eq!(["p:0", "p:1"].map(|id| resource(&config, id).is_unique), [false, true]);
}

#[test]
fn a_systemd_member_is_not_promotable_and_makes_its_clone_anonymous() {
    let sets = meta("promotable", "true") + &meta("globally-unique", "true");
    let unit = "<primitive id='unit' class='systemd' type='x'/>";
    let config = configured(&format!("<clone id='c'>{sets}<group id='g'>{DUMMY}{unit}</group></clone>"), "");
    assert_eq!(config.resource_with_id("unit:0"), None);
    assert!(!resource(&config, "c").is_unique);
}

#[test]
fn the_uniqueness_of_an_invalid_member_decides_whether_its_clone_becomes_anonymous() {
    for (of_clone, of_unit, expected) in
        [("true", "false", [true, true, true]), ("false", "true", [false, false, true])]
    {
        let sets = meta("promotable", "true") + &meta("globally-unique", of_clone);
        let unit = format!(
            "<primitive id='unit' class='systemd' type='x'>{}</primitive>",
            meta("globally-unique", of_unit)
        );
        let primitive = DUMMY.replace("/>", &format!(">{}</primitive>", meta("globally-unique", "true")));
        let config =
            configured(&format!("<clone id='c'>{sets}<group id='g'>{unit}{primitive}</group></clone>"), "");
        assert_eq!(["c", "p:0", "p:1"].map(|id| resource(&config, id).is_unique), expected);
    }
}

#[test]
fn a_member_whose_template_is_marked_unique_stays_so_beside_a_systemd_member() {
    let (unique, node_max) = (meta("globally-unique", "true"), meta("clone-node-max", "2"));
    let resources = format!(
        "<template id='t' class='ocf' provider='pacemaker' type='Dummy'>{unique}</template>\
         <clone id='c'>{node_max}<group id='g'>\
         <primitive id='unit' class='systemd' type='x'/><primitive id='p' template='t'/></group></clone>"
    );
    let config = configured(&resources, "");
    assert_eq!(["c", "p:0", "p:1"].map(|id| resource(&config, id).is_unique), [false, true, true]);
}

#[test]
fn a_replica_has_a_container_an_address_a_connection_and_an_instance() {
    let settings = "<podman image='i' replicas='2'/><network ip-range-start='192.0.2.254'/>";
    let config = configured(&format!("<bundle id='web'>{settings}{DUMMY}</bundle>"), "");
    let replica = &resource(&config, "web").as_bundle().unwrap().replicas[1];
    let parts = [Some(replica.container), replica.ip, replica.connection, replica.instance];
    assert_eq!(
        parts.map(|part| config.resources[part.unwrap()].id.as_str()),
        ["web-podman-1", "web-ip-192.0.3.1", "web-1", "p:1"]
    );
}
