//! Tests of pcsd and the commands that it runs, over HTTPS on loopback and over its Unix socket, with requests as nodes, web
//! UIs and `pcs` send them. pcsd starts this very program for each command, so the test has its own main function.

#![allow(clippy::unwrap_used, reason = "a test says what it expects by panicking")]
#![allow(clippy::disallowed_methods, reason = "tests make their own files")]

#[path = "daemon/mock_pcsd.rs"]
mod mock_pcsd;
#[path = "daemon/parallel.rs"]
mod parallel;
#[path = "daemon/unusual_nodes.rs"]
mod unusual_nodes;

use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use admin::Paths;
use admin::remote::{Body, Call, Client, Host, ReplyError};
use base64::Engine;
use pcsd::settings::{Places, Settings};
use serde_json::{Value, json};

/// Set to the daemon's directory for the commands that it runs.
const CHILD: &str = "RELEVO_TEST_OF_DAEMON";
const TOKEN: &str = "0123456789abcdef";
const SECRET: &str = "hush-hush";

fn main() {
    let mut words = std::env::args_os().skip(1);
    if let Some(directory) = std::env::var_os(CHILD) {
        assert!(std::env::args().all(|word| !word.contains(SECRET)), "a password is in the process list");
        let program = words.next().unwrap_or_default();
        let code = match program.to_str() {
            Some("pcs") => pcs::main(words.collect()),
            Some("pcsd") if std::env::args().any(|word| word == "--worker") => {
                pcsd::worker_main(directory.as_ref())
            }
            Some("pcsd") => pcsd::main(words.collect()),
            _ => 127,
        };
        std::process::exit(code);
    }
    if words.any(|word| word == "--list") {
        return;
    }
    if sys::accounts::groups_of("hacluster").iter().all(|group| group != "haclient") {
        test_support::skip!("there is no user hacluster of group haclient here");
        return;
    }
    hide_service_manager();
    let desk = Desk::open();
    let mut tests = TESTS.to_vec();
    if test_support::has_root() {
        tests.extend(ROOT_TESTS);
    }
    for (name, test) in &tests {
        test(&desk);
        println!("test {name} ... ok");
    }
    // The daemon may be writing its log.
    let is_gone = |_| {
        std::thread::sleep(Duration::from_millis(20));
        std::fs::remove_dir_all(&desk.folder).is_ok()
    };
    assert!((0..50).any(is_gone), "{} stays", desk.folder.display());
    println!("\ntest result: ok. {} passed; 0 failed; 0 ignored", tests.len());
    // pcsd exits with this process.
    std::process::exit(0);
}

/// Restarts this process with a `systemctl` that knows no service, so that the machine's services do not affect the tests.
fn hide_service_manager() {
    let bin = folder().join("bin");
    let path = std::env::var_os("PATH").unwrap();
    if std::env::split_paths(&path).any(|directory| directory == bin) {
        return;
    }
    std::fs::create_dir_all(&bin).unwrap();
    std::os::unix::fs::symlink("/bin/false", bin.join("systemctl")).unwrap();
    let path = std::env::join_paths([bin].into_iter().chain(std::env::split_paths(&path))).unwrap();
    let error = std::process::Command::new(std::env::current_exe().unwrap()).env("PATH", path).exec();
    panic!("cannot restart the test: {error}");
}

fn folder() -> PathBuf {
    std::env::temp_dir().join(format!("relevo-daemon-{}", std::process::id()))
}

type Test = fn(&Desk);

const TESTS: &[(&str, Test)] = &[
    ("api_v1_calls", api_v1_calls),
    ("invalid_requests_are_refused", invalid_requests_are_refused),
    ("api_v2_tasks", api_v2_tasks),
    ("changes_of_the_web_interface", changes_of_the_web_interface),
    ("permissions_apply_to_each_call", permissions_apply_to_each_call),
    ("passwords_are_not_on_command_lines", passwords_are_not_on_command_lines),
    ("files_and_settings", files_and_settings),
];

/// The socket admits only the cluster's users, and for anyone but root, `pcs` hands these commands to the machine's own pcsd.
const ROOT_TESTS: &[(&str, Test)] = &[
    ("programs_of_this_host", programs_of_this_host),
    ("all_nodes_learn_the_tokens", all_nodes_learn_the_tokens),
    ("nodes_are_called_in_parallel", parallel::nodes_are_called_in_parallel),
    ("unusual_clusters_are_changed_safely", unusual_nodes::all),
];

struct Desk {
    folder: PathBuf,
    port: u16,
    client: Client,
}

const CIB: &str = "<cib validate-with=\"pacemaker-3.9\" epoch=\"1\" num_updates=\"0\" admin_epoch=\"0\"><configuration><crm_config/>\
    <nodes><node id=\"1\" uname=\"n1\"/><node id=\"2\" uname=\"n2\"/></nodes><resources/><constraints/></configuration><status/></cib>";

impl Desk {
    /// Starts a pcsd with its own directories and port, on a CIB file.
    fn open() -> Desk {
        let folder = folder();
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join("cib.xml"), CIB).unwrap();
        let tokens = json!([{"username": "hacluster", "token": TOKEN}]);
        std::fs::write(folder.join("pcs_users.conf"), tokens.to_string()).unwrap();
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        drop(listener);
        let settings = Settings {
            places: Places {
                directory: folder.clone(),
                log: folder.join("log"),
                socket: folder.join("socket"),
            },
            port,
            addresses: vec!["127.0.0.1".into()],
            session_lifetime: Duration::from_secs(60),
            has_web_ui: false,
            debug: false,
            tls12: true,
            notes: Vec::new(),
        };
        // SAFETY: no other thread exists yet.
        #[allow(unsafe_code, reason = "the commands of the daemon learn by it where they work")]
        unsafe {
            std::env::set_var(CHILD, &folder);
            std::env::set_var("CIB_file", folder.join("cib.xml"));
        }
        std::thread::spawn(move || pcsd::server::run(&settings).unwrap());
        let desk = Desk { folder, port, client: Client::new().unwrap() };
        let end = Instant::now() + Duration::from_secs(20);
        while desk.ask("remote/check_auth", Body::None, TOKEN).is_err() {
            assert!(Instant::now() < end, "the daemon does not answer");
            std::thread::sleep(Duration::from_millis(20));
        }
        desk
    }

    fn ask(&self, path: &str, body: Body, token: &str) -> Result<String, ReplyError> {
        let host =
            Host { name: "n1".into(), address: "127.0.0.1".into(), port: self.port, token: token.into() };
        let call = Call { host, path: path.into(), body, timeout: Duration::from_secs(60) };
        let mut reply = None;
        self.client.run(vec![call], |_, answer| reply = Some(answer));
        reply.unwrap()
    }

    fn json(&self, path: &str, body: &Value) -> Result<Value, (u16, String)> {
        match self.ask(path, Body::Text("application/json", body.to_string()), TOKEN) {
            Ok(text) => Ok(serde_json::from_str(&text).unwrap_or(Value::String(text))),
            Err(ReplyError::Status { status, body, .. }) => Err((status, body)),
            Err(error) => panic!("{path}: {error}"),
        }
    }

    fn form(&self, path: &str, fields: &[(&str, &str)], token: &str) -> (u16, String) {
        let fields = fields.iter().map(|(name, value)| ((*name).to_string(), (*value).to_string())).collect();
        match self.ask(path, Body::Form(fields), token) {
            Ok(text) => (200, text),
            Err(ReplyError::Status { status, body, .. }) => (status, body),
            Err(ReplyError::Denied(_)) => (403, String::new()),
            Err(ReplyError::Unauthorized(_)) => (401, String::new()),
            Err(error) => panic!("{path}: {error}"),
        }
    }

    fn cib(&self) -> String {
        std::fs::read_to_string(self.folder.join("cib.xml")).unwrap()
    }
}

/// The superuser acting for a member of haclient.
fn alice() -> String {
    let groups = base64::engine::general_purpose::STANDARD.encode("haclient");
    format!("{TOKEN}; CIB_user=alice; CIB_user_groups={groups}")
}

fn api_v1_calls(desk: &Desk) {
    let dummy = |id: &str, attributes: Value| {
        json!({"resource_id": id, "resource_agent_name": "ocf:pacemaker:Dummy", "operation_list": [], "meta_attributes": {},
            "instance_attributes": attributes})
    };
    let made = desk.json("api/v1/resource-create/v1", &dummy("A", json!({"fake": "x"}))).unwrap();
    assert_eq!(made, json!({"status": "success", "status_msg": null, "report_list": [], "data": null}));
    assert!(desk.cib().contains("id=\"A\""));
    let wrong = desk.json("api/v1/resource-create/v1", &dummy("B", json!({"nonsense": "x"}))).unwrap();
    let report = &wrong["report_list"][0];
    assert_eq!((&wrong["status"], &report["message"]["code"]), (&json!("error"), &json!("INVALID_OPTIONS")));
    assert_eq!(report["severity"], json!({"level": "ERROR", "force_code": "FORCE"}));
    assert_eq!(report["message"]["payload"]["option_names"], json!(["nonsense"]));
    let unknown = desk.json("api/v1/resource-invent/v1", &json!({})).unwrap();
    assert_eq!(
        (&unknown["status"], &unknown["status_msg"]),
        (&json!("unknown_cmd"), &json!("Unknown command 'resource-invent/v1'"))
    );
}

fn invalid_requests_are_refused(desk: &Desk) {
    let ask =
        |text: String| desk.ask("api/v1/acl-create-group/v1", Body::Text("application/json", text), TOKEN);
    let answer: Value = serde_json::from_str(&ask("{".into()).unwrap()).unwrap();
    assert_eq!(answer["status"], "input_error");
    let answer: Value = serde_json::from_str(&ask("[]".into()).unwrap()).unwrap();
    assert_eq!(answer["report_list"][0]["message"]["code"], "COMMAND_INVALID_PAYLOAD");
    let large = format!("\"{}\"", "x".repeat(17 << 20));
    // pcsd may close the connection while the rest is being sent.
    assert!(matches!(
        ask(large),
        Err(ReplyError::Status { status: 413, .. } | ReplyError::Unreachable { .. })
    ));
    let stranger =
        desk.ask("api/v1/acl-create-group/v1", Body::Text("application/json", "{}".into()), "wrong").unwrap();
    assert_eq!(stranger, r#"{"notauthorized":"true"}"#);
}

fn api_v2_tasks(desk: &Desk) {
    let task =
        json!({"command_name": "resource.disable", "params": {"resource_or_tag_ids": ["A"]}, "options": {}});
    let done = desk.json("api/v2/task/run", &task).unwrap();
    assert_eq!(
        (&done["state"], &done["task_finish_type"], &done["kill_reason"]),
        (&json!("FINISHED"), &json!("SUCCESS"), &Value::Null)
    );
    assert_eq!(done["command"]["command_name"], "resource.disable");
    let begun = desk
        .json(
            "api/v2/task/create",
            &json!({"command_name": "tag.get_config_dto", "params": {"tag_filter": []},
        "options": {"request_timeout": null}}),
        )
        .unwrap();
    let id = begun["task_ident"].as_str().unwrap().to_string();
    let end = Instant::now() + Duration::from_secs(20);
    let result = loop {
        let text = desk.ask(&format!("api/v2/task/result?task_ident={id}"), Body::None, TOKEN).unwrap();
        let result: Value = serde_json::from_str(&text).unwrap();
        if result["state"] == "FINISHED" {
            break result;
        }
        assert!(Instant::now() < end, "{result}");
        std::thread::sleep(Duration::from_millis(20));
    };
    assert_eq!(result["result"], json!({"tags": []}));
    assert_eq!(desk.json("api/v2/task/kill", &json!({"task_ident": id})), Ok(Value::String(String::new())));
    for (path, body, code, text) in [
        (
            "run",
            json!({"command_name": "x", "params": {}}),
            400,
            "Required key \\\"options\\\" is missing in request body.",
        ),
        (
            "run",
            json!({"command_name": "x", "params": {}, "options": {}, "y": 1}),
            400,
            "Request body contains unexpected keys: y.",
        ),
        ("create", json!({"command_name": 1, "params": {}, "options": {}}), 400, "Malformed request body."),
        ("kill", json!({"task_ident": "none"}), 404, "Task with this identifier does not exist."),
    ] {
        let (status, answer) = desk.json(&format!("api/v2/task/{path}"), &body).unwrap_err();
        assert!(status == code && answer.contains(text), "{status} {answer}");
    }
    let legacy = json!({"command_name": "resource_agent.list_standards", "params": {}, "options": {}});
    let refused = desk.json("api/v2/task/run", &legacy).unwrap();
    assert_eq!(refused["reports"][0]["message"]["code"], "COMMAND_UNKNOWN");
}

fn changes_of_the_web_interface(desk: &Desk) {
    let good = |path: &str, fields: &[(&str, &str)], text: &str| {
        assert_eq!(desk.form(&format!("remote/{path}"), fields, TOKEN), (200, text.to_string()), "{path}");
    };
    let new = [
        ("name", "W"),
        ("resource_type", "ocf:pacemaker:Dummy"),
        ("resource_group", "G"),
        ("_res_paramne_fake", "1"),
        ("_res_paramempty_delay", ""),
        ("disabled", "on"),
    ];
    good("update_resource", &new, "{}");
    good("update_resource", &[("resource_id", "W"), ("_res_paramne_fake", "2")], "{}");
    good(
        "add_meta_attr_remote",
        &[("res_id", "W"), ("key", "priority"), ("value", "3")],
        "Successfully added meta attribute",
    );
    good("resource_start", &[("resource", "W")], r#"{"success":"true"}"#);
    let location = [("c_type", "loc"), ("res_id", "W"), ("node_id", "n1"), ("score", "5")];
    good("add_constraint_remote", &location, "Successfully added constraint");
    let order = [
        ("c_type", "ord"),
        ("res_id", "W"),
        ("target_res_id", "A"),
        ("order", "before"),
        ("res_action", "start"),
        ("target_action", "start"),
        ("score", ""),
    ];
    good("add_constraint_remote", &order, "Successfully added constraint");
    good(
        "add_constraint_set_remote",
        &[("c_type", "col"), ("resources[0][]", "W"), ("resources[0][]", "A")],
        "Successfully added constraint",
    );
    good(
        "add_node_attr_remote",
        &[("node", "n1"), ("key", "rack"), ("value", "7")],
        "Successfully added attribute to node",
    );
    good("add_acl_role", &[("name", "seer"), ("description", "looks")], "Successfully added ACL role");
    good(
        "add_acl",
        &[("item", "user"), ("role_id", "seer"), ("usergroup", "bob")],
        "Successfully added permission to role",
    );
    good(
        "update_cluster_settings",
        &[("hidden[hidden_input]", ""), ("config[no-quorum-policy]", "freeze")],
        "Update Successful",
    );
    let cib = desk.cib();
    for part in [
        "name=\"fake\" value=\"2\"",
        "name=\"priority\" value=\"3\"",
        "location-W-n1-5",
        "first=\"A\"",
        "resource_ref",
        "name=\"rack\" value=\"7\"",
        "acl_target id=\"bob\"",
        "value=\"freeze\"",
    ] {
        assert!(cib.contains(part), "{part} is missing in {cib}");
    }
    assert!(!cib.contains("Stopped\"/></meta_attributes></primitive></group>"), "{cib}");
    good(
        "remove_constraint_remote",
        &[("constraint_id", "location-W-n1-5")],
        "Constraint location-W-n1-5 removed",
    );
    assert_eq!(
        desk.form("remote/remove_constraint_remote", &[("constraint_id", "none")], TOKEN),
        (400, "Error removing constraint: none".into())
    );
    assert_eq!(desk.form("remote/resource_clone", &[], TOKEN).0, 400);
    good(
        "remove_resource",
        &[("resid-W", "true"), ("resid-gone", "true"), ("no_error_if_not_exists", "true"), ("force", "1")],
        "",
    );
    assert!(!desk.cib().contains("id=\"W\""));
    let metadata = desk
        .form("remote/get_resource_agent_metadata", &[("resource_agent", "ocf:pacemaker:Dummy")], TOKEN)
        .1;
    assert!(serde_json::from_str::<Value>(&metadata).unwrap()["parameters"].is_array());
}

fn permissions_apply_to_each_call(desk: &Desk) {
    let settings = |allow: &str| {
        let text = json!({"format_version": 2, "data_version": 1, "clusters": [],
            "permissions": {"local_cluster": [{"type": "user", "name": "alice", "allow": [allow]}]}});
        std::fs::write(desk.folder.join("pcs_settings.conf"), text.to_string()).unwrap();
    };
    let name = "api/v1/resource-enable/v1";
    let enable = || {
        let body = Body::Text("application/json", json!({"resource_or_tag_ids": ["A"]}).to_string());
        let text = desk.ask(name, body, &alice()).unwrap();
        serde_json::from_str::<Value>(&text).unwrap()["status"].as_str().unwrap().to_string()
    };
    settings("read");
    assert_eq!(enable(), "permission_denied");
    assert_eq!(desk.form("remote/resource_stop", &[("resource", "A")], &alice()).0, 403);
    assert_eq!(desk.form("remote/get_permissions", &[], &alice()).0, 403);
    assert_eq!(desk.form("run_pcs", &[("command", r#"["cluster", "stop"]"#)], &alice()).0, 403);
    let run = |command: Value, options: Value| {
        desk.form(
            "run_pcs",
            &[("command", &command.to_string()), ("options", &options.to_string())],
            &alice(),
        )
    };
    let file = desk.folder.join("made.xml");
    let (code, text) = run(json!(["status"]), json!(["-f", file, "acl", "role", "create"]));
    assert!(code == 200 && text.contains("'-f' is not accepted") && !file.exists(), "{text}");
    // A dry run, so that a missing check changes no file of this machine.
    for command in [["host", "deauth"], ["pcsd", "deauth"], ["host", "auth"], ["cluster", "auth"]] {
        assert_eq!(run(json!(command), json!(["--dry-run"])).0, 403, "{command:?}");
    }
    let large = "x".repeat(200 << 10);
    let answer = desk.ask("remote/check_auth", Body::Form(vec![("x".into(), large)]), &alice());
    // pcsd may close the connection while the rest is being sent.
    assert!(matches!(answer, Err(ReplyError::Status { status: 413, .. } | ReplyError::Unreachable { .. })));
    settings("write");
    assert_eq!(enable(), "success");
    // ACLs are checked separately.
    assert_eq!(
        desk.form("remote/update_cluster_settings", &[("config[enable-acl]", "true")], &alice()).0,
        403
    );
    settings("grant");
    assert_eq!(
        desk.form("remote/update_cluster_settings", &[("config[enable-acl]", "true")], &alice()),
        (200, "Update Successful".into())
    );
    assert_eq!(
        desk.form(
            "remote/update_cluster_settings",
            &[("config[enable-acl]", ""), ("config[no-quorum-policy]", "stop")],
            &alice()
        )
        .0,
        403
    );
    std::fs::remove_file(desk.folder.join("pcs_settings.conf")).unwrap();
}

/// The check is in `main`, which is the program that the daemon starts.
fn passwords_are_not_on_command_lines(desk: &Desk) {
    let fields = [("resource_id", "A"), ("_res_paramne_passwd", SECRET)];
    let answer = desk.form("remote/update_resource", &fields, TOKEN);
    assert!(desk.cib().contains(SECRET), "{answer:?}");
}

fn programs_of_this_host(desk: &Desk) {
    let ask = |path: &str, body: &str| {
        let mut stream = UnixStream::connect(desk.folder.join("socket")).unwrap();
        let kind = "application/x-www-form-urlencoded";
        let method = if body.is_empty() { "GET" } else { "POST" };
        write!(
            stream,
            "{method} /{path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Type: {kind}\r\n\
            Content-Length: {}\r\n\r\n{body}",
            body.len()
        )
        .unwrap();
        let mut text = String::new();
        stream.read_to_string(&mut text).unwrap();
        text
    };
    let capabilities = ask("capabilities", "");
    assert!(
        capabilities.contains("pcsd_capabilities") && capabilities.contains("pcmk.resource.create"),
        "{capabilities}"
    );
    let ran = ask("run_pcs", "command=%5B%22status%22%2C%22status%22%5D&options=%5B%22--worker%22%5D");
    assert!(
        ran.contains("\"status\": \"ok\"") && !ran.contains("\"code\": 0"),
        "an option of ours is none of theirs: {ran}"
    );
    let ran = ask("run_pcs", "command=%5B%22cluster%22%2C%22cib%22%5D");
    assert!(ran.contains("\"status\": \"bad_command\""), "{ran}");
}

fn files_and_settings(desk: &Desk) {
    let read = |name: &str| std::fs::read_to_string(Path::new(&desk.folder).join(name)).unwrap();
    let permission =
        json!({"permissions": {"0": {"name": "haclient", "type": "group", "allow": {"read": "1"}}}});
    let fields = [("json_data", permission.to_string())];
    let fields: Vec<(&str, &str)> = fields.iter().map(|(name, value)| (*name, value.as_str())).collect();
    assert_eq!(desk.form("remote/set_permissions", &fields, TOKEN), (200, "Permissions saved".into()));
    assert!(read("pcs_settings.conf").contains("haclient"));
    let found = desk.form("remote/get_permissions", &[], TOKEN).1;
    assert_eq!(
        serde_json::from_str::<Value>(&found).unwrap()["users_permissions"][0]["allow"],
        json!(["read"])
    );
    assert_eq!(
        desk.form("remote/set_sync_options", &[("sync_thread_disable", "1")], TOKEN),
        (200, "sync thread disabled".into())
    );
    let wrong = desk.form("remote/set_certs", &[("ssl_cert", "x"), ("ssl_key", "y")], TOKEN);
    assert!(wrong.0 == 400 && wrong.1.contains("Invalid certificate"), "{wrong:?}");
    let (certificate, key) = (read("pcsd.crt"), read("pcsd.key"));
    let pair = [("ssl_cert", certificate.as_str()), ("ssl_key", key.as_str())];
    assert_eq!(desk.form("remote/set_certs", &pair, TOKEN), (200, "success".into()));
    assert_eq!(desk.form("remote/check_auth", &[], TOKEN).0, 200, "the new one greets");
    assert_eq!(desk.form("remote/config_restore", &[], TOKEN), (200, "Error: Invalid tarball".into()));
    let restored = desk.form("remote/config_restore", &[("tarball", "no pack")], TOKEN);
    assert!(restored.0 == 200 && restored.1.contains("unable to read the tarball"), "{restored:?}");
    let state = desk.form("remote/status", &[("version", "2")], TOKEN).1;
    let state: Value = serde_json::from_str(&state).unwrap();
    assert!(state["node"]["corosync"].is_boolean() && state["resource_list"].is_array(), "{state}");
    assert_eq!(desk.form("remote/no_such_call", &[], TOKEN).0, 404);
}

/// Automation writes corosync.conf first and then authenticates on one of the nodes.
fn all_nodes_learn_the_tokens(desk: &Desk) {
    let own = desk.folder.join("client");
    std::fs::create_dir_all(&own).unwrap();
    let paths = Paths {
        corosync_conf: own.join("corosync.conf"),
        known_hosts: own.join("known-hosts"),
        ..Paths::default()
    };
    std::fs::write(&paths.corosync_conf, "nodelist {\n node {\n  name: n1\n  nodeid: 1\n }\n}\n").unwrap();
    std::fs::write(own.join("token"), base64::engine::general_purpose::STANDARD.decode(TOKEN).unwrap())
        .unwrap();
    let address = format!("addr=127.0.0.1:{}", desk.port);
    let token = own.join("token").display().to_string();
    let words = ["host", "auth", "n1", &address, "--token", &token].map(str::to_string);
    let mut said = pcs::report::Kept::default();
    assert_eq!(pcs::run(&words, paths, &mut said), 0, "{said:?}");
    let learnt = std::fs::read_to_string(desk.folder.join("known-hosts")).unwrap();
    assert!(learnt.contains("n1") && learnt.contains(&desk.port.to_string()), "{learnt}");
}
