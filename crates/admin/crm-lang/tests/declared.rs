//! What a configuration file changes, and what it leaves alone.

use cib_model::resource::Resource;
use crm_lang::change::Method;
use crm_lang::declared::{self, Applied, Reference, Source};
use xml::Document;

use crate::common::{load, show};

const RUNNING: &str = "
node 1: n1 attributes rack=1 standby=on master-db=1001 db-data-status=LATEST
primitive web Dummy params fake=1 passwd=hush meta target-role=Stopped priority=1
primitive db Dummy op monitor interval=10 enabled=false meta is-managed=false
location cli-ban-web-on-n1 web -inf: n1
location drbd-fence-by-handler-r0-db db -inf: n1
property batch-limit=5 maintenance-mode=true dc-version=2
property mysql_replication: db_REPL_INFO=n1";
const STATE: &[&str] = &[
    "standby=on",
    "master-db=1001",
    "LATEST",
    "target-role=Stopped",
    "enabled=false",
    "is-managed=false",
    "cli-ban",
    "drbd-fence",
    "maintenance-mode=true",
    "dc-version",
    "REPL_INFO",
    "hush",
];

fn running() -> Document {
    let mut doc = cib::empty_cib();
    load(&mut doc, RUNNING, Method::Update).unwrap();
    doc
}

pub fn export(doc: &Document) -> String {
    declared::export(doc, None, &Default::default()).text
}

pub fn apply(doc: &Document, text: &str, prunes: bool) -> Result<Applied, String> {
    let lookup = |reference: Reference<'_>| match reference {
        Reference::Variable("NEW") => Ok(Some("whisper".to_string())),
        Reference::Variable("EMPTY") => Ok(Some(String::new())),
        Reference::Variable("BLANK") => Ok(Some("word\n".to_string())),
        Reference::Variable(_) => Ok(None),
        Reference::File(_) => Err("no such file".to_string()),
    };
    let source = Source { text, prunes, lookup: &lookup, environment: &Default::default() };
    declared::apply(doc, source).map_err(|error| error.to_string())
}

/// The configuration after a file, which must change nothing when it is applied again.
fn result(text: &str, prunes: bool) -> String {
    let doc = apply(&running(), text, prunes).unwrap().doc;
    assert_eq!(cib::schema::validate(&doc), Ok(()));
    assert_eq!(apply(&doc, text, prunes).unwrap().differences, []);
    show(&doc)
}

#[test]
fn operational_state_is_not_exported_and_survives_changes() {
    let file = export(&running()).replace("=1", "=2").replace("=5", "=6");
    for prunes in [false, true] {
        let after = result(&file, prunes);
        for state in STATE {
            assert!(!file.contains(state) && after.contains(state), "{state}\n{file}\n{after}");
        }
        for changed in ["rack=2", "fake=2", "priority=2", "interval=20", "batch-limit=6"] {
            assert!(after.contains(changed), "{changed}\n{after}");
        }
    }
}

#[test]
fn the_file_can_set_operational_state() {
    let file = "node n1 attributes standby=off\nprimitive web Dummy meta target-role=Started\nproperty maintenance-mode=false";
    let after = result(file, false);
    for replaced in ["standby=on", "Stopped", "maintenance-mode=true"] {
        assert!(!after.contains(replaced), "{after}");
    }
}

#[test]
fn a_member_that_leaves_its_group_stays_held() {
    const MEMBERS: &str = "primitive a Dummy\nprimitive b Dummy\nprimitive c Dummy";
    for (name, value) in [("target-role", "Stopped"), ("is-managed", "false"), ("maintenance", "true")] {
        let mut doc = cib::empty_cib();
        load(&mut doc, &format!("{MEMBERS}\ngroup g a b meta {name}={value}"), Method::Update).unwrap();

        for (group, holders) in [("h a b", "h"), ("g a", "b g"), ("h c a b", "a b")] {
            let after = apply(&doc, &format!("{MEMBERS}\ngroup {group}"), true).unwrap().doc;
            let held = Resource::all(&after).filter(|it| it.meta(name) == Some(value));
            let mut ids: Vec<&str> = held.map(Resource::id).collect();
            ids.sort_unstable();
            assert_eq!(ids.join(" "), holders, "{name} in {group}");
        }
    }
}

#[test]
fn only_pruning_deletes() {
    for prunes in [false, true] {
        let after = result("primitive db Dummy", prunes);
        for part in ["primitive web", "cli-ban", "batch-limit"] {
            assert_eq!(after.contains(part), !prunes, "{part}\n{after}");
        }
        for part in ["rack=1", "drbd-fence", "maintenance-mode=true", "REPL_INFO"] {
            assert!(after.contains(part), "{part}\n{after}");
        }
    }
    assert!(apply(&running(), "# nothing\n", true).unwrap_err().contains("defines nothing"));
}

#[test]
fn a_difference_shows_no_secret() {
    let applied =
        apply(&running(), "primitive web Dummy params fake=@env:NEW passwd=@env:NEW", false).unwrap();
    assert!(show(&applied.doc).contains("fake=whisper passwd=whisper"));
    let text = &applied.differences[0].text;
    assert!(text.contains("passwd") && !text.contains("whisper") && !text.contains("hush"), "{text}");
}

#[test]
fn crm_does_not_store_a_reference_as_a_password() {
    let error = load(&mut running(), &export(&running()), Method::Update).unwrap_err();
    assert!(error.to_string().contains("relevo apply"), "{error}");
}

#[test]
fn mistakes_have_their_line() {
    for mistake in [
        "primitve a Dummy",
        "delete web",
        "group web db",
        "location l web 5: n1",
        "primitive db Dummy",
        "primitive a Dummy params passwd=@env:UNSET",
        "primitive a Dummy params passwd=@env:EMPTY",
        "primitive a Dummy params passwd=@env:BLANK",
        "primitive a Dummy params passwd=@ENV:NEW",
        "primitive a Dummy params passwd=“@env:NEW”",
        "primitive a Dummy params passwd=@file:missing",
    ] {
        let error = apply(&running(), &format!("primitive db Dummy\n\n{mistake}"), true).unwrap_err();
        assert!(error.starts_with("line 3: "), "{mistake}: {error}");
    }
}

fn configured(text: &str) -> Document {
    apply(&cib::empty_cib(), text, false).unwrap().doc
}

#[test]
fn what_the_file_does_not_define_keeps_its_meaning() {
    let doc = configured(
        "primitive a Dummy\nprimitive b Dummy\ngroup g a b\nprimitive fs Filesystem device=/dev/x directory=/x\n\
         primitive web systemd:nginx\nlocation l web 5: n1\nproperty batch-limit=5",
    );
    for (file, refusal) in [
        ("primitive c Dummy\ngroup g c b", "a would stay and run outside g"),
        ("primitive data Filesystem device=/dev/x directory=/y", "data would run beside fs"),
        ("primitive www systemd:nginx", "www would run beside web"),
        ("primitive www service:nginx.service", "www would run beside web"),
        ("primitive data Filesystem device=/dev/disk/by-label/x directory=/x", "data would run beside fs"),
        (
            "rsc_template t Filesystem device=/dev/x\nprimitive data @t directory=/y",
            "data would run beside fs",
        ),
        ("clone webs web", "l names a resource"),
    ] {
        let error = apply(&doc, file, false).unwrap_err();
        assert!(error.contains(refusal), "{file}: {error}");
    }

    let mut staying = apply(&doc, "primitive a Dummy\ngroup g fs b", false).unwrap().staying;
    staying.sort();
    assert_eq!(
        staying,
        ["location l", "primitive b", "primitive fs", "primitive web", "property batch-limit"]
    );
}

#[test]
fn a_second_resource_for_one_service_is_refused() {
    for (old, new, is_refused) in [
        ("Filesystem device=/dev/x directory=/x", "Filesystem device=/dev/y directory=/x/", true),
        ("Filesystem device=/dev/x directory=/x", "Filesystem device=/dev/y directory=/x/y", false),
        ("LVM-activate vgname=v", "LVM-activate vgname=v lvname=one", true),
        ("LVM-activate vgname=v lvname=one", "LVM-activate vgname=v lvname=two", false),
        ("pgsql pgdata=/a", "pgsql pgdata=/a pgport=5432", true),
        ("pgsql pgdata=/a", "pgsql pgdata=/b pgport=5433", false),
        ("nginx", "@t", true),
        ("@t", "@t", false),
    ] {
        let doc = configured(&format!("rsc_template t nginx\nprimitive a {old}"));
        let error = apply(&doc, &format!("primitive b {new}"), false).err();
        assert_eq!(error.map(|it| it.contains("b would run beside a")), is_refused.then_some(true), "{new}");
    }
}

#[test]
fn a_ban_is_never_lost() {
    const FILE: &str =
        "primitive one Dummy\nprimitive two Dummy\ngroup pair one two\nprimitive lone Stateful";
    for (banned, from, to, is_refused) in [
        ("pair", "pair", "both", true),
        ("pair", "one two", "one", true),
        ("lone", "lone", "single", true),
        ("lone", "primitive lone Stateful", "rsc_template t Stateful\nprimitive single @t", true),
        ("pair", "two", "second", false),
        ("lone", "primitive lone Stateful", "", false),
        ("pair", "pair one two", "both one two\nlocation cli-ban-x both -inf: n1", false),
    ] {
        let doc = configured(&format!("{FILE}\nlocation cli-ban-x {banned} -inf: n1"));
        let error = apply(&doc, &FILE.replace(from, to), true).err();
        assert_eq!(
            error.map(|it| it.contains("cli-ban-x would not apply")),
            is_refused.then_some(true),
            "{to}"
        );
    }
}

#[test]
fn a_value_given_as_a_secret_is_never_exported() {
    let file =
        "# primitive old Dummy password=hush\nprimitive a Dummy fake=@env:NEW\nrsc_defaults note=@env:NEW";
    let doc = configured(file);
    assert_eq!(cib::schema::validate(&doc), Ok(()));
    assert!(!export(&doc).contains("whisper") && !doc.to_text().contains("hush"), "{}", export(&doc));

    for same in [file, &export(&doc)] {
        assert_eq!(apply(&doc, same, true).unwrap().differences, []);
    }
    let pruned = apply(&doc, "primitive b Dummy", true).unwrap();
    assert!(pruned.differences.iter().all(|it| !it.text.contains("whisper")));
}

#[test]
fn a_comment_does_not_swallow_the_next_statement() {
    let doc = configured(
        "# primitive old Dummy \\\n  params fake=1\n# C:\\\nprimitive a Dummy op monitor start_delay=0s",
    );
    assert_eq!(Resource::all(&doc).map(Resource::id).collect::<Vec<_>>(), ["a"]);
}
