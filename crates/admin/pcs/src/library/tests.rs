//! Calls with bodies as the web interface of pcs, its nodes and its command line send them.

use std::path::PathBuf;

use super::*;

/// A CIB in a file, and calls on it.
struct Desk(PathBuf);

impl Desk {
    fn new(name: &str, resources: &str) -> Desk {
        let path = std::env::temp_dir().join(format!("relevo-library-{name}-{}.xml", std::process::id()));
        std::fs::write(&path, crate::testing::cib(resources).to_text()).unwrap();
        Desk(path)
    }

    fn call(&self, name: &str, allowed: &[&str], params: Value) -> (Answer, Vec<Report>) {
        let mut reports = Vec::new();
        let mut tell = |report| reports.push(report);
        let mut session = Session {
            paths: Paths::default(),
            place: Place::File(self.0.clone()),
            request_timeout_s: None,
            tell: &mut tell,
        };
        let allowed = allowed.iter().map(ToString::to_string).collect();
        let is_old = name.contains('/');
        let request = Request { command: name.into(), is_old, params, request_timeout: None, allowed };
        let answer = answer(&mut session, request);
        (answer, reports)
    }

    fn does(&self, name: &str, params: Value) -> Value {
        let (answer, reports) = self.call(name, &["read", "write", "grant"], params);
        answer.unwrap_or_else(|_| panic!("{name}: {reports:?}"))
    }

    fn codes(&self, name: &str, params: Value) -> Vec<(&'static str, Option<&'static str>)> {
        let (answer, reports) = self.call(name, &["read", "write", "grant"], params);
        assert_eq!(answer, Err(Refused), "{name}");
        reports
            .iter()
            .filter(|report| report.is_error())
            .map(|report| (report.code, report.force_code))
            .collect()
    }

    fn text(&self) -> String {
        std::fs::read_to_string(&self.0).unwrap()
    }
}

impl Drop for Desk {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

fn dummy(id: &str, attributes: Value, is_forced: bool) -> Value {
    json!({
        "resource_id": id, "resource_agent_name": "ocf:pacemaker:Dummy", "operation_list": [], "meta_attributes": {},
        "instance_attributes": attributes, "ensure_disabled": false, "allow_absent_agent": is_forced,
        "allow_invalid_operation": is_forced, "allow_invalid_instance_attributes": is_forced,
    })
}

#[test]
fn resources_as_the_web_interface_makes_them() {
    let desk = Desk::new("resources", "");
    desk.does("resource-create/v1", dummy("A", json!({"fake": "a=b c"}), false));
    let mut grouped = dummy("B", json!({}), false);
    grouped["group_id"] = "G".into();
    grouped["operation_list"] = json!([{"name": "monitor", "interval": "7s"}, {"name": "start"}]);
    desk.does("resource-create-in-group/v1", grouped);
    let mut cloned = dummy("C", json!({}), false);
    cloned["resource_agent_name"] = "ocf:pacemaker:Stateful".into();
    cloned["clone_meta_options"] = json!({"promotable": "true"});
    cloned["meta_attributes"] = json!({"priority": "5"});
    desk.does("resource.create_as_clone", cloned);
    let text = desk.text();
    assert!(text.contains("name=\"fake\" value=\"a=b c\"") && text.contains("<group id=\"G\">"), "{text}");
    assert!(
        text.contains("id=\"C-clone-meta_attributes-promotable\"") && text.contains("interval=\"7s\""),
        "{text}"
    );
    assert!(text.contains("id=\"C-meta_attributes-priority\""), "{text}");
    desk.does("resource-disable/v1", json!({"resource_or_tag_ids": ["A"]}));
    desk.does("resource-unmanage/v1", json!({"resource_or_tag_ids": ["A"]}));
    desk.does(
        "resource-group-add/v1",
        json!({"group_id": "G", "resource_id_list": ["A"], "adjacent_resource_id": "B",
        "put_after_adjacent": false}),
    );
    let all = desk.does("resource.get_configured_resources", json!({}));
    let resource = all["primitives"].as_array().unwrap().iter().find(|one| one["id"] == "A").unwrap();
    assert_eq!(resource["meta_attributes"][0]["nvpairs"].as_array().unwrap().len(), 2);
    assert_eq!(all["groups"][0]["member_ids"], json!(["A", "B"]));
}

#[test]
fn only_what_may_be_forced_is() {
    let desk = Desk::new("forced", "");
    let wrong = dummy("A", json!({"nonsense": "1"}), false);
    assert_eq!(desk.codes("resource-create/v1", wrong), [("INVALID_OPTIONS", Some("FORCE"))]);
    // Another permission than the one that is needed.
    let mut other = dummy("A", json!({"nonsense": "1"}), false);
    other["allow_absent_agent"] = true.into();
    assert_eq!(desk.codes("resource-create/v1", other), [("INVALID_OPTIONS", Some("FORCE"))]);
    assert!(!desk.text().contains("nonsense"));
    desk.does("resource-create/v1", dummy("A", json!({"nonsense": "1"}), true));
    assert_eq!(desk.codes("resource-create/v1", dummy("A", json!({}), true)), [("ID_ALREADY_EXISTS", None)]);
}

#[test]
fn constraints_and_access_rules() {
    let resources = format!("{}{}", crate::testing::dummy("A"), crate::testing::dummy("B"));
    let desk = Desk::new("constraints", &resources);
    let set = json!({"resource_set_list": [{"ids": ["A", "B"], "options": {"sequential": "false"}}, {"ids": ["B"], "options": {}}],
        "constraint_options": {"score": "100"}, "resource_in_clone_alowed": false, "duplication_alowed": false});
    desk.does("constraint-colocation-create-with-set/v1", set.clone());
    assert_eq!(
        desk.codes("constraint-colocation-create-with-set/v1", set),
        [("DUPLICATE_CONSTRAINTS_EXIST", Some("FORCE"))]
    );
    let ticket = json!({"ticket_key": "T", "resource_id": "A", "options": {"rsc-role": "Started", "loss-policy": "stop"}});
    desk.does("constraint-ticket-create/v1", ticket);
    let remove = json!({"ticket_key": "T", "resource_id": "A"});
    assert_eq!(desk.does("constraint-ticket-remove/v1", remove.clone()), true);
    assert_eq!(desk.does("constraint-ticket-remove/v1", remove), false);
    let role = json!({"role_id": "r", "permission_info_list": [["read", "xpath", "/cib"], ["write", "id", "A"]],
        "description": "who looks"});
    desk.does("acl-create-role/v1", role);
    desk.does("acl-create-target/v1", json!({"target_id": "alice", "role_list": ["r"]}));
    desk.does(
        "acl-unassign-role-from-target/v1",
        json!({"role_id": "r", "target_id": "alice", "autodelete_target": true}),
    );
    let text = desk.text();
    assert!(text.contains("description=\"who looks\"") && !text.contains("alice"), "{text}");
    assert_eq!(desk.codes("acl-remove-role/v1", json!({"role_id": "s"})).len(), 1);
}

#[test]
fn nodes_are_switched_by_name_or_all() {
    let desk = Desk::new("nodes", "");
    desk.does("node-standby-unstandby/v1", json!({"standby": true, "node_names": ["nodo1.example.com"]}));
    assert_eq!(desk.text().matches("name=\"standby\"").count(), 1);
    desk.does("node-maintenance-unmaintenance-all/v1", json!({"maintenance": true}));
    assert_eq!(desk.text().matches("name=\"maintenance\"").count(), 2);
    desk.does("node.standby_unstandby_list", json!({"standby": false, "node_names": []}));
    assert!(desk.does("node.get_config_dto", json!({}))["nodes"].is_array());
    assert_eq!(desk.text().matches("name=\"standby\"").count(), 1, "nobody was named");
}

#[test]
fn who_may_not_is_refused_before_anything_is_read() {
    let desk = Desk::new("rights", "");
    for (name, allowed) in [
        ("resource-create/v1", &["read"][..]),
        ("acl-create-group/v1", &["read", "write"]),
        ("cluster-setup/v1", &["full"]),
    ] {
        let (answer, reports) = desk.call(name, allowed, json!({"rubbish": 1}));
        assert_eq!((answer, reports[0].code), (Err(Refused), "NOT_AUTHORIZED"), "{name}");
    }
}

#[test]
fn bodies_that_do_not_fit() {
    let desk = Desk::new("wrong", "");
    for (name, params) in [
        ("resource-create/v1", json!({})),
        ("resource-create/v1", json!([])),
        ("acl-create-group/v1", json!({"group_id": "g", "role_list": "r"})),
        ("acl-create-group/v1", json!({"group_id": "g", "role_list": [], "more": 1})),
        (
            "alert-create-alert/v1",
            json!({"alert_id": null, "path": "/x", "instance_attribute_dict": {"a=b": "c"},
            "meta_attribute_dict": {}}),
        ),
    ] {
        assert_eq!(desk.codes(name, params), [("COMMAND_INVALID_PAYLOAD", None)], "{name}");
    }
    for name in ["acl-create-group/v2", "acl.create", "resource_agent.list_agents", "none"] {
        let (_, reports) = desk.call(name, &["superuser"], json!({}));
        assert_eq!(reports[0].code, "COMMAND_UNKNOWN", "{name}");
    }
}

#[test]
fn agents_describe_themselves() {
    let desk = Desk::new("agents", "");
    let name = json!({"standard": "ocf", "provider": "pacemaker", "type": "Dummy"});
    let found = desk.does("resource-agent-get-agent-metadata/v1", json!({"agent_name": name}));
    assert_eq!(found["name"], name);
    assert!(found["parameters"].as_array().unwrap().iter().any(|one| one["name"] == "fake"));
    let old = desk.does("resource-agent-describe-agent/v1", json!({"agent_name": "ocf:pacemaker:Dummy"}));
    assert_eq!((&old["name"], &old["standard"]), (&json!("ocf:pacemaker:Dummy"), &json!("ocf")));
    assert!(old["default_actions"].as_array().unwrap().iter().all(|one| one["interval"].is_string()));
    let all = desk.does("resource-agent-get-agents-list/v1", json!({}));
    assert!(all["names"].as_array().unwrap().contains(&name));
    let missing = json!({"agent_name": {"standard": "ocf", "provider": "pacemaker", "type": "None"}});
    assert_eq!(
        desk.codes("resource-agent-get-agent-metadata/v1", missing),
        [("UNABLE_TO_GET_AGENT_METADATA", None)]
    );
}

/// Each call stands for a command that there is: with arguments of the right kinds, none is without one.
#[test]
fn names_are_unique_and_found_by_both() {
    let mut names: Vec<&str> = calls().map(|call| call.name).collect();
    let count = names.len();
    names.sort_unstable();
    names.dedup();
    assert_eq!(names.len(), count);
    for name in names {
        let old = format!("{}/v1", name.replace(['.', '_'], "-"));
        assert!(find(&old, true).is_some_and(|call| call.name == name), "{name}");
    }
}

#[test]
fn states_of_resources_are_data() {
    let dummy = |id: &str| format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'/>");
    let resources = format!(
        "{}<group id='G'>{}</group><clone id='C'><meta_attributes id='m'><nvpair id='u' name='globally-unique' value='true'/>\
         </meta_attributes>{}</clone><bundle id='B'><podman image='web' replicas='2'/><network ip-range-start='10.0.0.1'/>{}\
         </bundle>",
        dummy("A"),
        dummy("M"),
        dummy("I"),
        dummy("P")
    );
    let desk = Desk::new("states", &resources);
    let all = desk.does("status.resources_status", json!({}));
    let all = all["resources"].as_array().unwrap();
    let of =
        |id: &str| all.iter().find(|one| one["resource_id"] == id).unwrap_or_else(|| panic!("{id}: {all:?}"));
    assert_eq!(of("A")["role"], "Stopped");
    assert_eq!(of("A")["instance_id"], Value::Null);
    assert_eq!(of("G")["members"][0]["resource_id"], "M");
    assert_eq!(of("C")["unique"], true);
    assert_eq!(of("C")["instances"][0]["resource_id"], "I");
    assert_eq!(of("B")["type"], "podman");
    let replica = &of("B")["replicas"][1];
    assert_eq!(replica["member"]["resource_id"], "P", "{replica}");
    assert_eq!(replica["container"]["resource_id"], "B-podman-1");
    assert_eq!(replica["ip_address"]["resource_agent"], "ocf:heartbeat:IPaddr2");
    assert_eq!(replica["remote"]["resource_id"], "B-1");
}

#[test]
fn meta_attributes_are_described() {
    let desk = Desk::new("meta", "");
    let names = |kind: &str| -> Vec<Value> {
        let all = desk.does("resource_agent.get_meta_attributes_metadata", json!({"resource_type": kind}));
        all["parameters"].as_array().unwrap().iter().map(|one| one["name"].clone()).collect()
    };
    let (resources, devices) = (names("primitive-meta"), names("stonith-meta"));
    assert!(resources.contains(&"target-role".into()) && !resources.contains(&"provides".into()));
    assert_eq!(devices.len(), resources.len() + 1);
    // What is warned of as unknown is not described, and the other way round.
    let warning = admin::resource::unknown_meta(
        admin::resource::MetaScope::Defaults,
        &crate::words::pairs(&["nonsense=1"]).unwrap(),
    )
    .unwrap()
    .to_string();
    assert!(
        devices.iter().all(|name| warning.contains(&format!("'{}'", name.as_str().unwrap()))),
        "{warning}"
    );
    assert_eq!(warning.matches('\'').count() / 2, devices.len() + 1);
    assert_eq!(
        desk.codes("resource_agent.get_meta_attributes_metadata", json!({"resource_type": "x"})),
        [("UNABLE_TO_GET_AGENT_METADATA", None)]
    );
}
