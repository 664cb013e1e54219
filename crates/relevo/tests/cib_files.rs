//! Commands on CIB files: shadow CIBs, all file formats, and invalid input.

use std::io::Write;
use std::process::{Command, Stdio};

const PROGRAM: &str = env!("CARGO_BIN_EXE_relevo");

const CIB: &str = "<cib validate-with=\"pacemaker-3.9\" epoch=\"1\" num_updates=\"0\" admin_epoch=\"0\">\
    <configuration><crm_config/><nodes><node id=\"1\" uname=\"n1\"/><node id=\"2\" uname=\"n2\"/></nodes>\
    <resources/><constraints/></configuration><status/></cib>";

/// A directory with a configuration, `cib.xml`, and the shadow CIBs of it.
struct Desk(tempfile::TempDir);

struct Answer {
    status: i32,
    out: String,
    err: String,
}

impl Desk {
    fn new() -> Desk {
        let desk = Desk(tempfile::tempdir().unwrap());
        std::fs::write(desk.0.path().join("cib.xml"), CIB).unwrap();
        desk
    }

    fn text(&self, file: &str) -> String {
        std::fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.0.path().join(file), text).unwrap();
    }

    /// Runs a command; `shadow` names the shadow CIB that it is to work on.
    fn run(&self, shadow: Option<&str>, words: &[&str], input: &str) -> Answer {
        let mut command = Command::new(PROGRAM);
        command
            .args(words)
            .current_dir(self.0.path())
            .env("LC_ALL", "C")
            .env("CIB_file", self.0.path().join("cib.xml"))
            .env("CIB_shadow_dir", self.0.path())
            .env_remove("CIB_shadow")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        if let Some(name) = shadow {
            command.env("CIB_shadow", name);
        }
        let mut child = command.spawn().unwrap();
        // The program may legitimately not read its input.
        let _ = child.stdin.take().unwrap().write_all(input.as_bytes());
        let output = child.wait_with_output().unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let status = output.status.code().unwrap_or(-1);
        Answer { status, out: text(&output.stdout), err: text(&output.stderr) }
    }

    fn ok(&self, shadow: Option<&str>, line: &str) -> String {
        let words: Vec<&str> = line.split(' ').collect();
        let answer = self.run(shadow, &words, "");
        assert_eq!(answer.status, 0, "{line}\n{}{}", answer.out, answer.err);
        answer.out
    }
}

#[test]
fn every_tool_uses_only_the_shadow_cib() {
    let desk = Desk::new();
    desk.ok(None, "crm_shadow --batch --create t");
    std::fs::write(desk.0.path().join("node.xml"), "<node id='2' uname='n2' description='second'/>").unwrap();
    for line in [
        "pcs resource create A ocf:pacemaker:Dummy",
        "crm configure primitive B ocf:pacemaker:Dummy",
        "cibadmin -M -o nodes -x node.xml",
        "crm_attribute -n maintenance-mode -v true",
        "crm_standby -N n1 -v on",
        "crm_resource --ban -r A -N n1",
        "crm_ticket -t T --grant --force",
        "crm_simulate -L --in-place --node-up=n1",
    ] {
        let before = desk.text("shadow.t");
        desk.ok(Some("t"), line);
        assert_eq!(desk.text("cib.xml"), CIB, "{line}");
        assert_ne!(desk.text("shadow.t"), before, "{line}");
    }
    assert_eq!(desk.ok(Some("t"), "crm_resource -l"), "A\nB\n");
    for line in ["stonith_admin --reboot n2", "stonith_admin --confirm n2", "crm resource cleanup A"] {
        let answer = desk.run(Some("t"), &line.split(' ').collect::<Vec<_>>(), "");
        let said = answer.out + &answer.err;
        assert!(answer.status != 0 && said.contains("CIB_shadow=t selects a copy"), "{line}: {said}");
    }
    assert_ne!(desk.run(Some("nope"), &["cibadmin", "-Q"], "").status, 0);
    desk.ok(None, "crm_shadow --commit t --force");
    assert!(desk.text("cib.xml").contains("id=\"B\""));
}

#[test]
fn crm_keeps_changes_with_their_shadow_cib() {
    let desk = Desk::new();
    let script = "cib new trial\nconfigure property stop-all-resources=true\ncib use live\nresource status\n";
    desk.run(None, &["crm"], script);
    assert_eq!(desk.text("cib.xml"), CIB);
    assert!(desk.text("shadow.trial").contains("stop-all-resources"));
    desk.ok(None, "crm --force configure cib new second");
    desk.ok(Some("second"), "crm configure property maintenance-mode=true");
    desk.ok(Some("second"), "crm configure cib commit");
    assert!(desk.text("cib.xml").contains("maintenance-mode"));
    std::fs::write(desk.0.path().join("cib.xml"), CIB).unwrap();
    // A shadow CIB selected by a single command is active only for that command.
    let told = |shadow, place| desk.run(shadow, &["crm", "cib", "use", place], "").err;
    assert!(told(None, "trial").contains("export CIB_shadow=trial"));
    assert_eq!(told(Some("trial"), "trial"), "");
    assert!(told(Some("trial"), "live").contains("unset CIB_shadow"));
    for wrong in ["cib nonsense x\n", "cib use nope\n", "cib new ../x\n"] {
        assert_ne!(desk.run(None, &["crm"], wrong).status, 0, "{wrong}");
    }
}

#[test]
fn a_script_on_standard_input_is_atomic() {
    let desk = Desk::new();
    let good = "primitive vip1 ocf:pacemaker:Dummy \\\n  params fake=\"say \\\"hi\\\"\"\ncommit\n";
    assert_eq!(desk.run(None, &["crm", "configure"], good).status, 0);
    assert!(desk.text("cib.xml").contains("value=\"say &quot;hi&quot;\""));
    let before = desk.text("cib.xml");
    for bad in ["property a=1\nnonsense\n", "property a=\"1\n", "primitive vip1 ocf:pacemaker:Dummy\n"] {
        assert_ne!(desk.run(None, &["crm", "configure"], bad).status, 0, "{bad}");
        assert_eq!(desk.text("cib.xml"), before, "{bad}");
    }
    desk.ok(None, "crm configure rsc_defaults $id=rsc-options resource-stickiness=100");
    assert!(desk.text("cib.xml").contains("<meta_attributes id=\"rsc-options\">"));
    // The output can be loaded again.
    let shown = desk.ok(None, "crm configure show");
    std::fs::write(desk.0.path().join("all.crm"), &shown).unwrap();
    desk.ok(None, "crm configure load replace all.crm");
    assert_eq!(desk.ok(None, "crm configure show"), shown);
}

#[test]
fn resources_that_move_are_still_there() {
    let desk = Desk::new();
    for id in ["A", "B", "C"] {
        desk.ok(None, &format!("pcs resource create {id} ocf:pacemaker:Dummy --no-default-ops"));
    }
    for line in [
        "pcs resource group add G A",
        "pcs resource group add G B",
        "pcs tag create T A",
        "pcs tag update T add B",
        "pcs resource group remove G A",
        "pcs resource clone A",
        "pcs resource unclone A",
        "crm configure modgroup G add C",
        "pcs resource ungroup G",
    ] {
        desk.ok(None, line);
        let mut ids: Vec<String> = desk
            .ok(None, "crm_resource -l")
            .lines()
            .map(|id| id.split(':').next().unwrap().to_string())
            .collect();
        ids.sort();
        // A clone is listed with each of its instances.
        ids.dedup();
        assert_eq!(ids, ["A", "B", "C"], "{line}");
    }
}

/// In a set whose rule does not match, the new value would have no effect.
#[test]
fn a_new_attribute_goes_into_the_usual_set() {
    let desk = Desk::new();
    let ruled = "<crm_config><cluster_property_set id='past'><rule id='r' score='0'>\
        <date_expression id='d' operation='lt' end='2001-01-01'/></rule></cluster_property_set></crm_config>";
    std::fs::write(desk.0.path().join("cib.xml"), CIB.replace("<crm_config/>", ruled)).unwrap();
    desk.ok(None, "crm_attribute --name maintenance-mode --update true");
    let set = desk.ok(None, "cibadmin --query --xpath //cluster_property_set[nvpair]");
    assert!(set.contains("id=\"cib-bootstrap-options\""), "{set}");
}

#[test]
fn a_difference_is_taken_from_standard_input() {
    let desk = Desk::new();
    let new =
        CIB.replace("<resources/>", "<resources><primitive id=\"A\" class=\"lsb\" type=\"x\"/></resources>");
    let diff = desk.run(None, &["crm_diff", "-u", "-o", "cib.xml", "-n", "-"], &new);
    assert_eq!(diff.status, 1, "{}", diff.err);
    assert_eq!(desk.run(None, &["cibadmin", "-P", "-p"], &diff.out).status, 0);
    assert!(desk.text("cib.xml").contains("id=\"A\""));
}

#[test]
fn files_are_read_in_the_encoding_that_they_name() {
    let desk = Desk::new();
    let text = CIB.replace("uname=\"n1\"", "uname=\"n1\" description=\"Sala de m\u{e1}quinas\"");
    let mut bytes = b"<?xml version=\"1.0\" encoding=\"ISO-8859-1\"?>\n".to_vec();
    // The first 256 characters are Latin-1.
    bytes.extend(text.chars().map(|c| u8::try_from(u32::from(c)).unwrap()));
    std::fs::write(desk.0.path().join("cib.xml"), bytes).unwrap();
    desk.ok(None, "crm_simulate -S -x cib.xml");
    desk.ok(None, "crm_mon -1");
    desk.ok(None, "pcs -f cib.xml property");
    assert!(desk.ok(None, "cibadmin -Q").contains("Sala de m\u{e1}quinas"));
}

#[test]
fn versions_are_those_that_scripts_compare() {
    let desk = Desk::new();
    for program in ["pcs", "pcsd"] {
        assert!(desk.ok(None, &format!("{program} --version")).starts_with("0.12."), "{program}");
        let full = desk.ok(None, &format!("{program} --version --full"));
        assert!(full.lines().nth(1).is_some_and(|line| line.contains("pcmk.resource.create")), "{full}");
    }
    for tool in ["crm_mon", "crm_simulate", "crm_resource", "cibadmin", "stonith_admin", "pacemakerd"] {
        assert!(desk.ok(None, &format!("{tool} --version")).starts_with("Pacemaker 2.1.5"), "{tool}");
    }
    assert!(desk.ok(None, "--version").starts_with("relevo "));
}

#[test]
fn options_of_agents_and_of_older_versions_are_understood() {
    let desk = Desk::new();
    desk.ok(None, "crm_attribute --attr-name a --attr-value 1");
    assert_eq!(desk.ok(None, "crm_attribute -n a -G -Q"), "1\n");
    desk.ok(None, "crm_attribute -n a -v value++");
    assert_eq!(desk.ok(None, "crm_attribute -n a -G -q"), "2\n");
    desk.ok(None, "crm_master -r S -N n1 -l forever -v 100");
    assert_eq!(desk.ok(None, "crm_master -Q -r S -N n1 -l forever"), "100\n");
    for tool in ["crm_resource", "crm_verify", "crm_node", "crmadmin", "crm_attribute", "attrd_updater"] {
        desk.ok(None, &format!("{tool} --help-all"));
        desk.ok(None, &format!("{tool} -h"));
    }
    let xml = desk.ok(None, "crm_attribute -n a -G --output-as=xml");
    assert!(xml.contains("<attribute name=\"a\" value=\"2\""), "{xml}");
    let wrong = desk.run(None, &["pcs", "resource", "craete", "A", "Dummy"], "");
    assert_eq!((wrong.status, wrong.err.lines().count()), (1, 1), "{}", wrong.err);
    assert!(wrong.err.contains("pcs resource create"));
}

/// The digests are those that Pacemaker 2.1.5 prints for the same options.
#[test]
fn changed_options_are_found_by_upstream_digests() {
    let desk = Desk::new();
    let cib = "<cib validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0'><configuration><crm_config/>\
        <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>\
        <primitive id='P' class='ocf' provider='pacemaker' type='Dummy'><instance_attributes id='P-i'>\
        <nvpair id='P-1' name='passwd' value='geheim'/><nvpair id='P-2' name='envfile' value='/run/env'/>\
        </instance_attributes></primitive><group id='G'><primitive id='H' class='ocf' provider='heartbeat' type='Dummy'/>\
        </group></resources><constraints/></configuration><status>\
        <node_state id='1' uname='n1' crmd='online' in_ccm='true' join='member' expected='member'><lrm id='1'>\
        <lrm_resources><lrm_resource id='P' class='ocf' provider='pacemaker' type='Dummy'><lrm_rsc_op id='P_last_0' \
        operation_key='P_start_0' operation='start' crm_feature_set='3.16.1' interval='0' call-id='5' rc-code='0' \
        op-status='0' transition-key='1:1:0:x' transition-magic='0:0;1:1:0:x' op-digest='x' op-force-restart='  state  ' \
        op-restart-digest='y' op-secure-params='  passwd  ' op-secure-digest='z'/></lrm_resource></lrm_resources></lrm>\
        </node_state></status></cib>";
    std::fs::write(desk.0.path().join("cib.xml"), cib).unwrap();
    assert_eq!(
        desk.ok(None, "crm_resource -r P --digests -N n1"),
        "391af06f92fe7aa9a04286fe26e5bb3f (all parameters)\n27c81e008501444ea602e12af8c2ef06 (non-private parameters)\n\
         f2317cad3d54cec5d7d7aa7d0bf35cf8 (non-reloadable parameters)\n"
    );
    let other = desk.ok(None, "crm_resource -r P --digests -N n1 fake=xx");
    assert!(other.starts_with("f088ac5e015214132f2bb3b2ac14e0c2 (all"), "{other}");
    assert!(other.contains("81eda2eb8fb49d70792a297baba98672 (non-private"), "{other}");
    let xml = desk.ok(None, "crm_resource -r P --digests -N n1 --output-as=xml");
    assert!(xml.contains("<digests resource=\"P\" node=\"n1\" task=\"start\" interval=\"0ms\">"), "{xml}");
    // There are no digests for a node on which the resource never ran.
    assert_eq!(desk.ok(None, "crm_resource -r H --digests -N n2").lines().count(), 2);
    for (line, status) in [("-r G -N n1", 3), ("-r P", 64), ("-r P -N n7", 105), ("-r P -N n1 fake", 64)] {
        let words: Vec<&str> = ["crm_resource", "--digests"].into_iter().chain(line.split(' ')).collect();
        assert_eq!(desk.run(None, &words, "").status, status, "{line}");
    }
}

#[test]
fn agents_are_run_outside_the_cluster() {
    let desk = Desk::new();
    let state = desk.0.path().join("state");
    let cib = CIB.replace(
        "<resources/>",
        &format!(
            "<resources><template id='t' class='ocf' provider='pacemaker' type='Dummy'><instance_attributes id='t-i'>\
             <nvpair id='t-1' name='state' value='{}'/></instance_attributes></template><primitive id='T' template='t'/>\
             <group id='G'><primitive id='S' class='lsb' type='no-such-script'/></group></resources>",
            state.display()
        ),
    );
    std::fs::write(desk.0.path().join("cib.xml"), cib).unwrap();
    let run = |line: &str| desk.run(None, &line.split(' ').collect::<Vec<_>>(), "");
    let answer = run("crm_resource -r T --force-check");
    assert_eq!(
        (answer.status, answer.out.as_str()),
        (7, "Operation force-check for T (ocf:pacemaker:Dummy) returned 7 (Not running)\n")
    );
    // No cluster is running, so the shadow CIB is not treated as a dry run.
    assert_eq!(run("crm_resource -r T --force-start").status, 0);
    assert!(state.exists());
    let xml = run("crm_resource -r T --force-check --output-as=xml").out;
    assert!(xml.contains("<agent-status code=\"0\" message=\"OK\" execution_code=\"0\""), "{xml}");
    assert_eq!(run("crm_resource -r T --force-stop").status, 0);
    assert!(!state.exists());
    let there = format!("crm_resource -r T --force-start state={}/other", desk.0.path().display());
    assert_eq!((run(&there).status, desk.0.path().join("other").exists()), (0, true));
    for (line, status, words) in [
        ("-r T --force-check=x", 64, "Invalid check level setting: x"),
        ("-r G --force-check", 3, "doesn't support group resources"),
        ("-r S --force-check", 5, "could not be executed (Not installed: /etc/init.d/no-such-script"),
        (
            "--validate --class ocf --provider pacemaker --agent Dummy",
            0,
            "Operation validate (ocf:pacemaker:Dummy)",
        ),
        ("--validate --class ocf --agent Dummy", 64, "--provider"),
        ("--locate --class ocf --agent Dummy", 64, "can only be used with"),
    ] {
        let answer = run(&format!("crm_resource {line}"));
        assert_eq!(answer.status, status, "{line}\n{}{}", answer.out, answer.err);
        assert!((answer.out + &answer.err).contains(words), "{line}");
    }
    let secret = desk.run(None, &["cibsecret", "set", "T", "passwd", "x"], "");
    assert!(secret.status != 0 && secret.out.contains("CIB_file="), "{}", secret.out);
}

/// Common crmsh commands; unsupported ones never succeed silently.
#[test]
fn the_crm_shell_has_the_common_commands() {
    let desk = Desk::new();
    desk.ok(None, "crm configure primitive A ocf:pacemaker:Dummy op monitor interval=10s");
    for (line, shown) in [
        ("crm resource utilization A set cpu 2", "cpu"),
        ("crm resource utilization A show cpu", "2\n"),
        ("crm resource meta A set priority 5", "priority"),
        ("crm resource meta A show priority", "5\n"),
        ("crm resource constraints A", ""),
        ("crm resource scores", "A allocation score on n1"),
        ("crm node utilization n1 set cpu 8", ""),
        ("crm node utilization n1 show cpu", "value=8"),
        ("crm node attribute n1 set site a", ""),
        ("crm node attribute n1 show site", "value=a"),
        ("crm node server", "n1\nn2\n"),
        ("crm maintenance on A", "maintenance"),
        ("crm maintenance on", ""),
        ("crm resource trace A", ""),
        ("crm conf sh A", "primitive A ocf:pacemaker:Dummy"),
        ("crm configure show xml A", "<primitive id=\"A\""),
        ("crm configure show type:node", "node 1: n1"),
    ] {
        assert!(desk.ok(None, line).contains(shown), "{line}");
    }
    let cib = desk.text("cib.xml");
    for part in [
        "name=\"trace_ra\" value=\"1\"",
        "name=\"maintenance-mode\" value=\"true\"",
        "name=\"site\" value=\"a\"",
    ] {
        assert!(cib.contains(part), "{part}: {cib}");
    }
    desk.ok(None, "crm resource untrace A");
    assert!(!desk.text("cib.xml").contains("trace_ra"));
    let before = desk.text("cib.xml");
    for (line, said) in [
        ("crm resource fail A", "name one"),
        ("crm resource failcount A set n1 3", "crm resource fail A n1"),
        ("crm resource meta A change x", "syntax in meta"),
        ("crm maintenance action A notify", "use start"),
        ("crm configure show related:B", "does not exist"),
        ("crm script", "crm cluster init"),
        ("crm cluster geo_init", "pcs booth setup"),
        ("crm configure upgrade", "upgrade force"),
    ] {
        let answer = desk.run(None, &line.split(' ').collect::<Vec<_>>(), "");
        assert!(answer.status != 0 && answer.err.contains(said), "{line}: {}{}", answer.out, answer.err);
    }
    assert_eq!(desk.text("cib.xml"), before);
    // An editor may have options.
    let mut edit = Command::new(PROGRAM);
    edit.args(["crm", "configure", "edit", "A"]).env("EDITOR", "sed -i s/10s/20s/");
    let done = edit.env("CIB_file", desk.0.path().join("cib.xml")).env_remove("CIB_shadow").output().unwrap();
    assert!(done.status.success() && desk.text("cib.xml").contains("interval=\"20s\""), "{done:?}");
}

/// An option either has an effect or is reported to the user.
#[test]
fn no_option_is_silently_ignored() {
    if !test_support::has_upstream(&["/usr/lib/ocf/resource.d/pacemaker/Dummy"]) {
        return;
    }
    let desk = Desk::new();
    let agent = "<resources><primitive id='A' class='ocf' provider='pacemaker' type='Dummy'><operations>\
                 <op id='s' name='start' interval='0' timeout='100ms'/></operations></primitive></resources>";
    std::fs::write(desk.0.path().join("cib.xml"), CIB.replace("<resources/>", agent)).unwrap();
    for (line, status, said) in [
        ("crm_resource -r A --locate --interval 5", 0, "--interval has no effect with --locate"),
        ("crm_resource --cleanup -r A --interval 5", 64, "--operation"),
        ("crm_resource --cleanup -r A --operation start --interval often", 64, "is not a valid interval"),
        ("crm_resource --wait --timeout soon", 64, "is not a valid duration"),
        ("crm_resource -r A -U -x cib.xml", 64, "CIB_file=FILE"),
        ("crm_resource -r A --locate --expired", 64, "--expired requires"),
        ("crm_resource -r A --force-start --node elsewhere", 64, "log in to elsewhere"),
        ("crm_resource -r A --force-start op_sleep=3 state=DESK/one", 1, "Timed Out"),
        ("crm_resource -r A --force-start --timeout 20ms op_sleep=3 state=DESK/two", 1, "within 20 ms"),
        ("cibadmin -Q --node n1", 0, "--node has no effect"),
        ("crm_ticket -x cib.xml -t T --standby", 64, "CIB_file=FILE"),
        ("cibadmin --empty=pacemaker-3.7", 0, "validate-with=\"pacemaker-3.7\""),
        ("cibadmin --empty=pacemaker-9.9", 0, "not a known schema"),
        ("crm_verify -X <broken", 78, "Couldn't parse input"),
        ("crm_attribute -n x -v 1 --wait=forever", 64, "must be one of"),
        ("crm_attribute --list-options=nodes", 64, "Allowed values: cluster"),
        ("crm_attribute --list-options=cluster --all", 0, "* stonith-enabled: "),
        ("crm_resource --list-options=fencing", 0, "* pcmk_host_map: "),
        ("crm_resource --list-options=primitive", 0, "* migration-threshold: "),
        ("crmadmin --kill n1", 3, "pcs cluster stop"),
    ] {
        let line = line.replace("DESK", &desk.0.path().display().to_string());
        let answer = desk.run(None, &line.split(' ').collect::<Vec<_>>(), "");
        assert_eq!(answer.status, status, "{line}\n{}{}", answer.out, answer.err);
        assert!((answer.out.clone() + &answer.err).contains(said), "{line}\n{}{}", answer.out, answer.err);
    }
}

/// A new object may need a newer schema than the configuration uses; the schema is then upgraded, as in pcs 0.12.
#[test]
fn an_old_configuration_takes_new_objects() {
    for (schema, line, object) in [
        ("pacemaker-2.0", "pcs alert create path=/bin/true id=al", "<alert id=\"al\""),
        ("pacemaker-3.0", "pcs resource bundle create b container podman image=x --force", "<podman"),
        ("pacemaker-1.2", "pcs tag create T A", "<tag id=\"T\""),
        ("pacemaker-1.2", "crm configure tag T A", "<tag id=\"T\""),
    ] {
        let desk = Desk::new();
        let primitive =
            "<resources><primitive id='A' class='ocf' provider='pacemaker' type='Dummy'/></resources>";
        let cib = CIB.replace("<resources/>", primitive).replace("pacemaker-3.9", schema);
        std::fs::write(desk.0.path().join("cib.xml"), &cib).unwrap();
        let words: Vec<&str> = line.split(' ').collect();
        let words = if words[0] == "pcs" { [&["pcs", "-f", "cib.xml"], &words[1..]].concat() } else { words };
        let answer = desk.run(None, &words, "");
        let saved = desk.text("cib.xml");
        assert!(answer.status == 0 && saved.contains(object), "{line}: {}{}{saved}", answer.out, answer.err);
        assert!(saved.contains("validate-with=\"pacemaker-3.9\""), "{saved}");
        // Hand-written XML gets an error instead.
        std::fs::write(desk.0.path().join("cib.xml"), &cib).unwrap();
        let tags = desk.run(None, &["cibadmin", "-C", "-o", "configuration", "-X", "<tags/>"], "");
        assert_eq!(tags.status, if schema == "pacemaker-1.2" { 78 } else { 0 });
    }
}

/// As crmsh 4.4.1 and Pacemaker 2.1.5 do it.
#[test]
fn a_forced_move_bans_the_present_node() {
    for line in [
        "crm resource move A n2 force",
        "crm --force resource move A n2",
        "crm_resource --move -r A -N n2 --force",
    ] {
        let desk = Desk::new();
        desk.ok(None, "pcs property set stonith-enabled=false no-quorum-policy=ignore");
        desk.ok(None, "pcs resource create A ocf:pacemaker:Dummy meta resource-stickiness=INFINITY");
        desk.ok(None, "crm_simulate -L --in-place --node-up=n1 --node-up=n2");
        assert_eq!(desk.ok(None, "crm_resource -Q -W -r A"), "n1\n");

        desk.ok(None, line);
        desk.ok(None, "crm_simulate -L --in-place");
        assert_eq!(desk.ok(None, "crm_resource -Q -W -r A"), "n2\n", "{line}");

        desk.ok(None, "crm_resource --clear -r A -N n1 --force");
        assert!(!desk.text("cib.xml").contains("rsc_location"), "{line}");
    }
}

#[test]
fn the_difference_of_an_edited_copy_applies_to_a_cib_that_has_changed() {
    let stamps = r#"<cib cib-last-written="Mon" update-origin="n1" update-user="root" have-quorum="1" "#;
    let old = CIB.replace("<cib ", stamps).replace("3.9", "3.8");
    let edits: [fn(String) -> String; 3] =
        [|text| text, |text| text.replace("\"Mon\"", "\"Tue\""), |text| text.replace("3.8", "3.9")];

    for edit in edits {
        for line in ["cibadmin --patch -x patch.xml", "pcs cluster cib-push new.xml diff-against=old.xml"] {
            let desk = Desk::new();
            for file in ["cib.xml", "old.xml", "new.xml"] {
                desk.write(file, &old);
            }
            desk.ok(None, "pcs -f new.xml resource create A ocf:pacemaker:Dummy");
            assert!(desk.text("new.xml").starts_with(stamps));
            desk.write("new.xml", &edit(desk.text("new.xml")));
            let patch = desk.run(None, &["crm_diff", "-u", "-o", "old.xml", "-n", "new.xml"], "").out;
            assert!(!patch.contains("epoch") && !patch.contains("Tue"), "{patch}");
            desk.write("patch.xml", &patch);

            desk.ok(None, "crm_attribute -n maintenance-mode -v true");
            desk.ok(None, line);
            let result = desk.text("cib.xml");
            assert!(result.contains("id=\"A\"") && result.contains("maintenance-mode"), "{line}\n{result}");
            assert_eq!(result.contains("pacemaker-3.9"), desk.text("new.xml").contains("pacemaker-3.9"));
        }
    }
}

#[test]
fn masked_secrets_are_not_pushed() {
    let desk = Desk::new();
    desk.ok(None, "pcs resource create A ocf:pacemaker:Dummy passwd=hush1 fake=user=a,password=hush2");
    desk.ok(None, "pcs alert create id=hook path=/bin/true");
    desk.ok(None, "pcs alert recipient add hook value=https://example.com/hush3");
    let stored = desk.text("cib.xml");
    desk.write("old.xml", &stored);

    for secret in ["hush1", "hush2", "https://example.com/hush3"] {
        for placeholder in ["****", "******", "********"] {
            desk.write("new.xml", &stored.replace(secret, placeholder));
            for last in [&[][..], &["--config"], &["diff-against=old.xml"]] {
                let answer = desk.run(None, &[&["pcs", "cluster", "cib-push", "new.xml"], last].concat(), "");
                assert!(answer.status == 1 && answer.err.contains("placeholder"), "{secret}: {}", answer.err);
                assert_eq!(desk.text("cib.xml"), stored);
            }
        }
    }
}

#[test]
fn masked_secrets_are_not_applied() {
    let desk = Desk::new();
    for placeholder in ["****", "******", "********"] {
        for parameter in ["passwd=", "fake=user=a,password="] {
            let text = format!("primitive A ocf:pacemaker:Dummy params {parameter}{placeholder}");
            let answer = desk.run(None, &["apply", "-", "--yes", "--force"], &text);
            assert!(answer.status != 0 && answer.err.contains("placeholder"), "{text}: {}", answer.err);
            assert_eq!(desk.text("cib.xml"), CIB);
        }
    }
}

/// As in Pacemaker 2.1.5.
#[test]
fn crm_mon_shows_a_file_once() {
    let desk = Desk::new();
    desk.ok(None, "crm_shadow --batch --create t");
    for shadow in [None, Some("t")] {
        assert_eq!(desk.ok(shadow, "crm_mon").matches("Cluster Summary").count(), 1);
    }
}

#[test]
fn a_template_has_the_limit_of_other_input() {
    let desk = Desk::new();
    let words = ["notify", "add", "webhook", "http://127.0.0.1/", "--no-test", "--template", "/dev/zero"];
    let answer = desk.run(None, &words, "");
    assert!(answer.status != 0 && answer.err.contains("exceeds the limit"), "{}", answer.err);
}
