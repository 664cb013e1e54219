use std::path::PathBuf;

use pacemaker_client::Place;

use super::*;
use crate::input::Input;
use crate::scratch::Scratch;

/// A CIB file with the primitives A and B.
struct File {
    path: PathBuf,
    directory: Scratch,
}

impl File {
    fn new() -> File {
        let directory = Scratch::new().unwrap();
        let file = File { path: directory.path().join("cib.xml"), directory };
        let text = "<cib validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0'><configuration><crm_config/>\
                    <nodes><node id='1' uname='n1'/></nodes><resources/><constraints/></configuration><status/></cib>";
        std::fs::write(&file.path, text).unwrap();
        let script = "primitive A ocf:pacemaker:Dummy params fake=1\nprimitive B ocf:pacemaker:Dummy\ncommit";
        run(&mut file.session(), script).unwrap();
        file
    }

    fn session(&self) -> Shell {
        let mut shell = Shell::new(true, Place::File(self.path.clone()));
        run(&mut shell, "configure").unwrap();
        shell
    }

    fn shown(&self) -> String {
        let mut shell = self.session();
        let doc = shell.working().unwrap();
        shell.statements(&doc, &crm_lang::objects(&doc), crm_lang::render::Layout::OneLine).as_str().into()
    }
}

fn run(shell: &mut Shell, text: &str) -> Result<(), Error> {
    shell.run_input(&mut Input::Text(std::io::Cursor::new(text.into())))
}

/// Commits `mine` after someone else has committed `theirs`.
fn concurrently(mine: &str, theirs: &str, commit: &str) -> (Result<(), Error>, String) {
    let file = File::new();
    let mut session = file.session();
    run(&mut session, mine).unwrap();
    run(&mut file.session(), &format!("{theirs}\ncommit")).unwrap();
    (run(&mut session, commit), file.shown())
}

#[test]
fn independent_changes_are_merged() {
    for (mine, theirs, expected) in [
        ("set A.fake 2", "monitor A 10s", "params fake=2 op monitor interval=10s"),
        ("location l A 1: n1", "location m B 1: n1", "location l A 1: n1\nlocation m B 1: n1"),
        ("set A.fake 2", "set A.fake 2", "fake=2"),
    ] {
        let (result, shown) = concurrently(mine, theirs, "commit");
        assert!(result.is_ok() && shown.contains(expected), "{mine}: {result:?}\n{shown}");
    }
}

#[test]
fn conflicting_changes_are_reported_and_not_overwritten() {
    for (mine, theirs, commit, object) in [
        ("set A.fake 2", "set A.fake 3", "commit", "A"),
        ("set A.fake 2", "set A.fake 3", "commit force", "A"),
        ("delete A", "set A.fake 3", "commit", "A"),
        ("group G A", "set A.fake 3", "commit", "A"),
        ("set A.fake 2", "delete A", "commit", "A"),
        ("location l B 1: n1", "delete B", "commit", "B"),
        ("delete B", "location l B 1: n1", "commit", "l"),
        ("monitor B 60s:10s", "monitor B 1min:20s", "commit", "B"),
        ("group G B", "clone C B", "commit", "C"),
        ("set A.fake 2", "delete B", "commit replace", "B"),
    ] {
        let alone = File::new();
        run(&mut alone.session(), &format!("{theirs}\ncommit")).unwrap();
        let (result, shown) = concurrently(mine, theirs, commit);
        let message = result.expect_err(mine).to_string();
        assert!(message.contains(&format!("someone else has changed {object} ")), "{mine}: {message}");
        assert_eq!(shown, alone.shown(), "{mine}");
    }
    let (result, shown) = concurrently("set A.fake 2", "set A.fake 3", "commit force replace");
    assert!(result.is_ok() && shown.contains("fake=2"), "{result:?}");
}

#[test]
fn files_load_as_people_save_them() {
    let clean = "# note\nprimitive C ocf:pacemaker:Dummy \\\n  params fake=\"é b\"\n";
    let utf16: Vec<u8> = format!("\u{feff}{clean}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let texts = [
        clean.replace('\n', "\r\n"),
        format!("\u{feff}{clean}"),
        clean.replace("\\\n  ", "\\ \t\n\t"),
        clean.trim_end().into(),
    ];
    for bytes in texts.map(String::into_bytes).into_iter().chain([utf16]) {
        for command in ["-f", "load"] {
            let file = File::new();
            let path = file.directory.path().join("in.crm");
            std::fs::write(&path, &bytes).unwrap();
            let mut session = file.session();
            match command {
                "load" => run(&mut session, &format!("load update {}", path.display())).unwrap(),
                _ => session.run_input(&mut Input::file(path.to_str().unwrap()).unwrap()).unwrap(),
            }
            run(&mut session, "commit").unwrap();
            assert!(
                file.shown().contains("primitive C ocf:pacemaker:Dummy params fake=\"é b\"\n"),
                "{bytes:?}"
            );
        }
    }
}

#[test]
fn an_empty_text_does_not_delete_everything() {
    let file = File::new();
    for line in ["load replace /dev/null", "load push /dev/null", "filter true", "filter false A"] {
        assert!(run(&mut file.session(), line).is_err(), "{line}");
    }
    run(
        &mut file.session(),
        "load update /dev/null\nfilter true B\nfilter 'sed s/=.1./=\\\"7\\\"/' xml A\ncommit",
    )
    .unwrap();
    assert!(file.shown().ends_with("primitive A ocf:pacemaker:Dummy params fake=7\n"), "{}", file.shown());
}

#[test]
fn mistakes_that_the_schema_allows_are_found() {
    if !test_support::has_upstream(&["/usr/lib/ocf/resource.d/pacemaker/Dummy"]) {
        return;
    }
    let file = File::new();
    let before = file.session().working().unwrap();
    for (line, expected, is_error) in [
        ("primitive C ocf:pacemaker:Dumy", "no such resource agent", true),
        ("primitive C ocf:pacemaker:Dummy fak=1", "(did you mean 'fake'?)", true),
        ("primitive C IPaddr2", "required parameter \"ip\"", true),
        ("primitive C IPaddr2 ip=192.0.2.1\nprimitive D IPaddr2 ip=192.0.2.1", "must be unique", false),
        ("primitive C ocf:pacemaker:Dummy op start timeout=1", "smaller than the advised 20s", false),
        ("primitive C ocf:pacemaker:Dummy meta target-role Stopped", "has no value", true),
        ("group G A meta target_role=Stopped", "(did you mean 'target-role'?)", false),
        ("property no-quorum-policy=ignor", "not a valid no-quorum-policy value", true),
        ("property other: stonith-timeout=abc", "not a valid stonith-timeout value", true),
        ("clone C A meta target-role=Stoped", "(did you mean 'Stopped'?)", true),
        ("rsc_defaults resource-stickiness=lOO", "not a valid resource-stickiness value", true),
        ("primitive C ocf:pacemaker:remote\ngroup G C", "cannot be a member of G", true),
        ("op_defaults timeout=1x", "not a valid timeout value", true),
        ("primitive C ocf:pacemaker:Dummy params fake", "has no value", false),
        ("location l A 1: n2", "node n2 does not exist", false),
        ("clone C A\norder o A B", "apply the constraint to C", false),
    ] {
        let mut session = file.session();
        run(&mut session, line).unwrap();
        let after = session.working().unwrap();
        let found = checks::introduced(&before, &after);
        assert!(
            found
                .iter()
                .any(|finding| finding.to_string().contains(expected) && finding.is_error() == is_error),
            "{line}: {found:?}"
        );
        assert_eq!(checks::introduced(&after, &after), []);
    }
}

/// The expected text is that of crmsh 4.4.1.
#[test]
fn default_timeouts_come_from_the_agent() {
    if !test_support::has_upstream(&["/usr/lib/ocf/resource.d/pacemaker/Dummy"]) {
        return;
    }
    let file = File::new();
    run(&mut file.session(), "monitor B 10s:1s\ndefault-timeouts B\ncommit").unwrap();
    let expected = "op monitor interval=10s timeout=20s op start timeout=20s interval=0 op stop timeout=20s interval=0\n";
    assert!(file.shown().ends_with(expected), "{}", file.shown());
}

#[test]
fn statements_are_completed_clause_by_clause() {
    if !test_support::has_upstream(&["/usr/lib/ocf/resource.d/pacemaker/Dummy"]) {
        return;
    }
    let file = File::new();
    for (line, expected) in [
        ("primitive C ocf:pacemaker:Dummy fak", "fake="),
        ("primitive C ocf:pacemaker:Dummy params fake=1 fak", ""),
        ("primitive C ocf:pacemaker:Dummy op mon", "monitor"),
        ("primitive C ocf:pacemaker:Dummy op monitor time", "timeout="),
        ("primitive C ocf:pacemaker:Dummy meta target-role=Sto", "target-role=Stopped"),
        ("group G A ", "B meta params"),
        ("location l A 1: ", "n1"),
        ("property stonith-enabled=f", "stonith-enabled=false"),
        ("show type:prim", "type:primitive"),
        ("set A.", "A.fake"),
    ] {
        let context = crate::completion::Context::new(vec![&LEVEL], Place::File(file.path.clone()), None);
        let mut words: Vec<String> = line.split(' ').map(str::to_string).collect();
        let last = words.pop().unwrap();
        let found: Vec<String> =
            context.candidates(&words, &last).into_iter().map(|found| found.word).collect();
        assert_eq!(found.join(" "), expected, "{line}");
    }
}
