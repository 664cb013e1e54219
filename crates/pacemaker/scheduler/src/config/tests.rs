//! Tests of the effective configuration.

use base::Task;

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

/// A setting of a one-time action of a primitive with these operations.
fn setting(operations: &str, task: &Task, name: &str) -> Option<Str> {
    let config =
        configured(&DUMMY.replace("/>", &format!("><operations>{operations}</operations></primitive>")), "");
    OperationSettings::of(&config, config.top_level[0], task, 0, None, &mut Recheck::new(0))
        .meta
        .get_str(name)
}

#[test]
fn a_probe_defaults_to_the_timeout_of_the_most_frequent_enabled_monitor() {
    let monitors = "<op name='monitor' interval='20' timeout='7'/><op name='monitor' interval='10' timeout='8'/>\
                    <op name='monitor' interval='5' timeout='9' enabled='false'/>";
    assert_eq!(setting(monitors, &Task::Monitor, "timeout").unwrap(), "8000");
    assert_eq!(setting(monitors, &Task::Start, "timeout").unwrap(), "20000");

    let with_probe = format!("{monitors}<op name='monitor' interval='0' timeout='3'/>");
    assert_eq!(setting(&with_probe, &Task::Monitor, "timeout").unwrap(), "3000");
}

#[test]
fn a_demotion_defaults_to_the_last_usable_on_fail_of_the_promoted_monitors() {
    let monitors = "<op name='monitor' interval='1' role='Promoted' on-fail='stop'/>\
                    <op name='monitor' interval='2' role='Promoted' on-fail='block'/>\
                    <op name='monitor' interval='3' role='Promoted' on-fail='demote'/>\
                    <op name='monitor' interval='4' role='Promoted' on-fail='fence' enabled='false'/>\
                    <op name='monitor' interval='5' on-fail='ignore'/>";
    assert_eq!(setting(monitors, &Task::Demote, "on-fail").unwrap(), "block");

    let with_unusable = format!("{monitors}<op name='demote' on-fail='demote'/>");
    assert_eq!(setting(&with_unusable, &Task::Demote, "on-fail"), None);
}

#[test]
fn an_invalid_clone_option_counts_as_zero_and_hides_its_deprecated_name() {
    let options =
        [("promotable", "true"), ("promoted-max", "x"), ("master-max", "2"), ("master-node-max", "3")];
    let sets = options.map(|(name, value)| meta(name, value)).concat();
    let config = configured(&format!("<clone id='c'>{sets}{DUMMY}</clone>"), "");
    let clone = resource(&config, "c").as_clone().unwrap();
    assert_eq!([clone.promoted_max, clone.promoted_node_max], [0, 3]);
}

#[test]
fn an_invalid_collective_leaves_nothing_behind() {
    for invalid in [
        format!("<clone id='outer'><clone id='inner'>{DUMMY}</clone></clone>"),
        format!("<bundle id='unreachable'><podman image='i'/>{DUMMY}</bundle>"),
        "<bundle id='large'><podman image='i' replicas='1001'/></bundle>".to_string(),
    ] {
        let config = configured(&invalid, "");
        assert_eq!([config.resources.len(), config.nodes.len()], [0, 2], "{invalid}");
    }
}

#[test]
fn replicas_without_addresses_do_not_share_a_host() {
    for (network, per_host) in [("control-port='9'", 1), ("ip-range-start='192.0.2.1'", 2)] {
        let settings = format!("<podman image='i' replicas-per-host='2'/><network {network}/>");
        let config = configured(&format!("<bundle id='web'>{settings}{DUMMY}</bundle>"), "");
        assert_eq!(resource(&config, "web").as_bundle().unwrap().replicas_per_host, per_host);
    }
}

#[test]
fn unusable_nodes_are_skipped_and_an_unknown_type_ends_the_list() {
    let text = "<cib validate-with='none'><configuration><nodes>\
                <node uname='a'/><node id='b' type='ping'/><node id='c'/><node id='4' uname='C'/>\
                <node id='e' type='x'/><node id='f'/></nodes></configuration></cib>";
    let config = read(Document::parse(text).unwrap().into(), &Settings::default());
    assert_eq!(config.nodes.iter().map(|node| node.name.as_str()).collect::<Vec<_>>(), ["c", "C"]);
    assert_eq!(config.node_named("C"), config.node_with_id("c"));
}

#[test]
fn a_failure_to_delete_a_history_is_ignored() {
    assert_eq!(setting("", &Task::LrmDelete, "on-fail").unwrap(), "ignore");
}
