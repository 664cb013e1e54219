//! Reading and printing the file, and what it makes of a CIB.

use admin::Paths;
use admin::notification::Target;
use cib_model::resource::Resource;
use cib_model::vip;

use super::{Definition, Key, ring_of};
use crate::{Millis, Request};

const HEAD: &str = "key-file = \"key\"\n[nodes]\nlb2 = \"192.0.2.12\"\nlb1 = \"192.0.2.11\"\n";
const SECRET: &str = "0123456789abcdef0123456789abcdef";
const FULL: &str = r#"
[vip.web]
addresses = ["192.0.2.10/24@eth0:w", "2001:db8::10/64"]
service = "web"
interval = "300ms"
check = ["http://localhost/up", { check = { file = "secret" }, fall = 2, user = "db" }]
require = { check = "sh -c 'a | b'", interval = 5, rise = 7 }
track-interface = "eth2"
gateway = "192.0.2.1"
route = ["default via 192.0.2.1"]
on-gain = 'claim "it"'
notify-master = "become master"
hook-timeout = "90s"
prefer = ["lb2", "lb1"]
prefer-delay = 0.5
quorum = true

[notify.pager]
webhook = "https://pager.example.com/hook"
header = ["X-Key: 1"]
template = '{"text": "{{subject}}"}'
critical-only = true
"#;

fn parse(text: &str) -> Result<Definition, String> {
    let files = |path: &str| match path {
        "key" | "/etc/relevo/key" => Ok(Some(SECRET.into())),
        "secret" => Ok(Some(b"ping-db --password=hush\n".to_vec())),
        _ => Err(std::io::ErrorKind::NotFound.into()),
    };
    Definition::parse("f", text, &files).map_err(|error| error.to_string())
}

fn with(tables: &str) -> Definition {
    parse(&format!("{HEAD}{tables}")).unwrap()
}

#[test]
fn the_file_gives_the_request_of_the_equivalent_command() {
    let file = with(
        "[vip.web]\naddresses = \"192.0.2.10\"\ncheck = \"http://localhost/\"\nfall = 5\nprefer = [\"lb1\", \"lb2\"]",
    );
    assert_eq!(
        file.virtual_ips[0].command(),
        "relevo vip add 192.0.2.10 --id web --check http://localhost/ --fall 5 --prefer lb1,lb2"
    );

    let request = &with(FULL).virtual_ips[0];
    assert_eq!(request.checks[1], "ping-db --password=hush");
    assert_eq!(request.interval, [Millis(300), Millis(300), Millis(5_000)]);
    assert_eq!(request.fall, [3, 2, 3]);
}

#[test]
fn a_printed_definition_is_read_back() {
    let alone = "[vip.\"a.b\"]\naddresses = \"192.0.2.10\"\nservice = \"web\"\nfall = 9\nhandover = 30\nrequire = { check = \"true\", fall = 2 }";
    for tables in [FULL, alone] {
        let definition = with(tables);
        assert_eq!(parse(&definition.text()), Ok(definition));
    }
}

#[test]
fn the_file_has_a_key_for_each_option_of_a_request() {
    for (option, _) in Request::default().options() {
        let outcome = parse(&format!("{HEAD}[vip.web]\naddresses = \"192.0.2.10\"\n{option} = []"));
        let is_unknown = outcome.is_err_and(|error| error.contains("unknown key"));
        assert_eq!(is_unknown, ["id", "nodes", "name", "remove-node"].contains(&option), "{option}");
    }
}

#[test]
fn a_fault_has_its_line_and_the_nearest_word() {
    let web = "[vip.web]\naddresses = \"192.0.2.10\"\n";
    for (tables, expected) in [
        (format!("{web}chek = \"true\""), "f:7: unknown key \"chek\"; did you mean 'check'?"),
        (format!("{web}prefer = \"lb11\""), "f:7: prefer: \"lb11\" is not in [nodes]; did you mean 'lb1'?"),
        (format!("{web}\ncheck = \"localhost:80\""), "f:8: check: "),
        (format!("{web}check = \"true\"\nfall = 0"), "f:8: fall: "),
        (format!("{web}interval = \"1s\""), "f:7: interval: this needs a service or a check"),
        (format!("{web}fast = \"yes\""), "f:7: fast: expected true or false"),
        (format!("{web}on-gain = {{ file = \"none\" }}"), "f:7: file: cannot read none"),
        (
            format!("{web}[vip.www]\naddresses = \"192.0.2.10/24\""),
            "f:8: addresses: [vip.web] has 192.0.2.10 too",
        ),
        (
            "[vip.web]\naddresses = \"192.0.2.11\"".into(),
            "f:6: addresses: 192.0.2.11 is the address of the node lb1",
        ),
        ("[vip]\naddresses = \"192.0.2.10\"".into(), "f:6: addresses: this belongs in a table with a name"),
        ("lb3 = [\"192.0.2.13\", \"10.0.0.3\"]".into(), "f:5: lb3: it needs one address for each link"),
        ("[notify.a]\nchat = \"https://a/\"\nstarttls = true".into(), "f:7: unknown key \"starttls\""),
        ("lb3 = ".into(), "f:5: "),
    ] {
        let error = parse(&format!("{HEAD}{tables}")).unwrap_err();
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn order_and_layout_change_neither_the_ids_nor_the_digest() {
    let other =
        parse("# ours\nkey-file = 'key'\nnodes = { lb1 = ['192.0.2.11'], lb2 = '192.0.2.12' }").unwrap();
    assert_eq!(other.digest(), with("").digest());
    assert_ne!(other.digest(), with(FULL).digest());
    assert_eq!(other.ring(), with(FULL).ring());

    // printf lb1 | sha256sum begins with 948e9224.
    assert_eq!(other.nodes[0].id, 1_000 + 0x948e_9224_u32 % 64_000);
    assert_eq!(with("a = \"192.0.2.9\"").node("lb1"), other.node("lb1"));
}

#[test]
fn a_key_of_corosync_stays_and_a_short_one_is_refused() {
    assert_eq!(Key::of_secret(&[b'\n'; 256]).unwrap().bytes(), [b'\n'; 256]);
    assert_eq!(
        Key::of_secret(format!("\u{feff} {SECRET}\r\n").as_bytes()),
        Key::of_secret(SECRET.as_bytes())
    );
    assert!(Key::of_secret(&SECRET.as_bytes()[1..]).is_err());

    // From an independent implementation of RFC 5869.
    assert_eq!(Key::of_secret(SECRET.as_bytes()).unwrap().bytes()[..4], [112, 91, 116, 100]);
}

#[test]
fn corosync_conf_keeps_the_settings_for_which_the_file_has_no_key() {
    let mut present = with("").conf(None);
    assert!(present.is_authenticated() && present.value_in("quorum", "two_node") == Some("1"));
    present.ensure("totem").set("token", "9000");

    let grown = with("lb3 = \"192.0.2.13\"");
    let conf = grown.conf(Some(&present));
    assert!(grown.has_nodes_of(&conf) && !grown.has_nodes_of(&present));
    assert_eq!((conf.value_in("totem", "token"), conf.value_in("quorum", "two_node")), (Some("9000"), None));
    assert_eq!(ring_of(&conf), Some(&*grown.ring()));
}

#[test]
fn a_later_file_removes_only_what_an_earlier_one_has_named() {
    let paths = Paths::default();
    let table = |id: &str, ips: &str| format!("[vip.{id}]\naddresses = [{ips}]\n");
    let [one, two] = ["\"192.0.2.20/24\"", "\"192.0.2.21/24\""];
    let first = with(&(table("a", &format!("{one}, {two}")) + "[notify.n]\nmail = \"ops@example.com\""));
    let mut cib = first.first_cib(&paths, None).unwrap();
    assert!(vip::file::has_all_resources(&cib) && Target::all(&cib).len() == 1);

    let resources = cib_model::find::resources(&mut cib);
    cib.append_with(
        resources,
        "primitive",
        &[("id", "own"), ("class", "ocf"), ("provider", "pacemaker"), ("type", "Dummy")],
    );
    let layout = |cib: &xml::Document| {
        let all = vip::all(cib);
        Vec::from_iter(all.iter().map(|vip| format!("{} {}", vip.id, Request::of(vip).addresses.join(" "))))
    };

    cib = with(&(table("a", one) + &table("b", two))).first_cib(&paths, Some(&cib)).unwrap();
    assert_eq!(layout(&cib), ["a 192.0.2.20/24", "b 192.0.2.21/24"]);
    assert!(Target::all(&cib).is_empty());

    let last = with(&table("b", two));
    cib = last.first_cib(&paths, Some(&cib)).unwrap();
    assert_eq!(layout(&cib), ["b 192.0.2.21/24"]);
    assert!(Resource::find(&cib, "own").is_some() && !vip::file::has_all_resources(&cib));
    assert_eq!(vip::file::in_force(&cib), Some(&*last.digest()));
}

#[test]
fn common_slips_of_syntax_get_their_remedy() {
    for (tables, advice) in [
        ("lb3 = 192.0.2.13", "need quotes"),
        ("[vip.web]\naddresses = \"192.0.2.10\"\nprefer = \"lb1,lb2\"", "as a list"),
    ] {
        let error = parse(&format!("{HEAD}{tables}")).unwrap_err();
        assert!(error.contains(advice), "{error}");
    }
}
