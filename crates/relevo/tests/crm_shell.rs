//! The crm shell on a CIB file: its prompt in a terminal, its help, and the levels that need no cluster.

use std::path::PathBuf;
use std::process::Command;

use crate::common::PROGRAM;
use crate::common::terminal::{IN_SESSION, Session};

const CIB: &str = r#"<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
<configuration>
  <crm_config><cluster_property_set id="cib-bootstrap-options">
    <nvpair id="fencing" name="stonith-enabled" value="false"/>
  </cluster_property_set></crm_config>
  <nodes><node id="1" uname="ash"/><node id="2" uname="birch"/></nodes>
  <resources><primitive id="website" class="ocf" provider="pacemaker" type="Dummy">
    <operations><op id="check" name="monitor" interval="10s"/></operations>
  </primitive></resources>
  <constraints/>
</configuration>
<status>
  <node_state id="1" uname="ash" in_ccm="true" crmd="online" join="member" expected="member"/>
  <node_state id="2" uname="birch" in_ccm="true" crmd="online" join="member" expected="member"/>
</status></cib>"#;
/// The line editor switches bracketed paste on when it starts to read a line.
const READY: &str = "\u{1b}[?2004h";

/// A home directory with a CIB in which `website` runs on `ash`.
struct Home(PathBuf);

impl Drop for Home {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

impl Home {
    fn new(name: &str) -> Home {
        let home = Home(crate::common::directory(&format!("crm-{name}")));
        std::fs::create_dir_all(&home.0).unwrap();
        std::fs::write(home.0.join("cib.xml"), CIB).unwrap();
        std::os::unix::fs::symlink(PROGRAM, home.0.join("crm")).unwrap();
        home.ok(&format!("{PROGRAM} crm_simulate -x cib.xml --in-place"));
        home
    }

    fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(words[0]);
        command
            .args(&words[1..])
            .current_dir(&self.0)
            .env_clear()
            .env("PATH", format!("{}:/usr/bin:/bin", self.0.display()));
        command.env("HOME", &self.0).env("CIB_file", self.0.join("cib.xml")).env("CIB_shadow_dir", &self.0);
        command
    }

    fn run(&self, line: &str) -> (bool, String) {
        let output = self.command(&["sh", "-ec", &format!("exec 2>&1; {line}")]).output().unwrap();
        (output.status.success(), String::from_utf8_lossy(&output.stdout).into_owned())
    }

    fn ok(&self, line: &str) -> String {
        let (is_ok, text) = self.run(line);
        assert!(is_ok, "{line}\n{text}");
        text
    }

    fn shows(&self, line: &str, parts: &[&str]) {
        let text = self.ok(line);
        assert!(parts.iter().all(|part| text.contains(part)), "{line} lacks one of {parts:?}\n{text}");
    }

    fn refuses(&self, line: &str, part: &str) {
        let (is_ok, text) = self.run(line);
        assert!(!is_ok && text.contains(part), "{line}\n{text}");
    }

    fn has(&self, text: &str) -> bool {
        std::fs::read_to_string(self.0.join("cib.xml")).unwrap().contains(text)
    }

    fn prompt(&self, level: &[&str]) -> Session {
        let mut session = Session::start(self.command(&[&IN_SESSION[..], &["crm"], level].concat()));
        session.expect(READY);
        session
    }
}

#[test]
fn the_prompt_completes_edits_and_remembers() {
    let home = Home::new("editing");
    let mut s = home.prompt(&[]);
    s.expect("\u{1b}[32mcrm(file/");
    s.send("reso\t\r").expect(")resource# ");
    s.send("st\t\t").expect("start").expect("status").expect("stop");
    s.send("op web\t\r").expect(READY);
    assert!(home.has("value=\"Stopped\""));
    // Up recalls the line, and Home, Delete and Backspace edit it.
    s.send("\u{1b}[A\u{1b}[H\u{1b}[C\u{1b}[C\u{1b}[C\u{1b}[3~\u{7f}art\r").expect(READY);
    assert!(home.has("value=\"Started\""));
    s.send("help move\r").expect("move <rsc> [<node>] [<lifetime>] [force]").expect(READY);
    s.send("cd ../configure\r").expect(")configure# ");
    s.send("primitive extra ocf:pacem\tDum\t\\\r").expect("   > ");
    s.send("params fak\tone\r").expect(READY);
    s.send("show ext\t\r").expect("\n").expect("ocf:pacemaker:Dummy").expect("one").expect(READY);
    s.send("commit\r").expect(READY).send("\u{4}").expect("bye");
    assert_eq!(s.finish(), Some(0));
    assert!(home.has("name=\"fake\" value=\"one\""));

    let mut s = home.prompt(&[]);
    s.send("\u{12}help mo").expect("move");
    home.shows("stat -c %a .cache/crm/history", &["600"]);
}

#[test]
fn the_prompt_asks_before_changes_are_lost() {
    let home = Home::new("pending");
    const QUESTION: &str = "Do you want to commit them (y/n)? ";
    let mut s = home.prompt(&["configure"]);
    s.send("property maintenance-mode=true\r").expect(READY);
    s.send("erase\u{3}").expect(READY);
    s.send("\u{4}").expect(QUESTION).send("\u{3}").expect(QUESTION).send("\u{4}");
    assert_eq!(s.finish(), Some(0));
    assert!(!home.has("maintenance-mode"), "the end of the input is not a yes");

    // Lines that arrive at once are all run, and an error does not end the session.
    let mut s = home.prompt(&["configure"]);
    s.send("nonsense\rproperty maintenance-mode=true\rup\ry\rquit\r").expect("No such command").expect("bye");
    assert!(home.has("maintenance-mode") && home.has("website"));
}

#[test]
fn help_and_the_man_page_describe_the_commands() {
    let home = Home::new("help");
    home.shows("crm help", &["configure", "cluster", "history"]);
    home.shows("crm cluster init --help", &["-A, --admin-ip ADDRESS", "Examples:"]);
    home.shows("crm corosync link help add", &["add <node>=<address>..."]);
    home.shows(
        "crm --man-page",
        &[".SH THE CLUSTER LEVEL", ".SS resource move", ".SS corosync link add", "\\-\\-admin\\-ip"],
    );
    home.refuses("crm resource mvoe", "did you mean 'move'");
    home.refuses("crm resource move", "move <rsc> [<node>]");
    home.refuses("printf 'resource\\n\\nstop \\\\\\n nothing\\n' | crm", "line 3: ");
}

#[test]
fn preferences_are_saved_but_options_of_one_run_are_not() {
    let home = Home::new("options");
    home.ok("crm --force -o core.pager=cat options editor 'vi -b'");
    assert_eq!(home.ok("cat .config/crm/crm.conf"), "[core]\neditor = vi -b\n");
    home.ok(r"printf '# mine\n[sbd]\nx = 1\n' >>.config/crm/crm.conf; crm options pager less");
    assert_eq!(
        home.ok("cat .config/crm/crm.conf"),
        "[core]\neditor = vi -b\npager = less\n# mine\n[sbd]\nx = 1\n"
    );
    home.refuses("crm options wait perhaps", "use one of");
    home.shows("crm options set core.dotty xdot", &["has no effect"]);
    home.ok("crm options skill-level operator");
    home.refuses("crm resource ban website ash", "skill level administrator");
    home.ok("crm options reset");
    assert_eq!(home.ok("crm options show skill_level"), "core.skill_level = expert\n");
}

#[test]
fn a_changed_status_is_simulated() {
    let home = Home::new("status");
    let before = home.ok("cat cib.xml");
    let script = |lines: &str| format!("printf '{lines}\\n' | crm cibstatus");
    home.shows(
        &script(r"node ash offline\norigin\nshow changed\nrun"),
        &["live (modified)", "ash offline", "( birch )"],
    );
    home.shows(&script(r"op monitor website not_running\nrun"), &["Recover"]);
    home.shows(&script(r"quorum false\nsimulate"), &["due to no quorum"]);
    home.shows(&script(r"ticket paris grant\nsave other.xml\nload other.xml\nshow"), &["granted=\"true\""]);
    home.refuses(&script(r"node ash unclean\nsave"), "cannot be saved to the cluster");
    home.refuses("crm cibstatus node cedar online", "cedar");
    assert_eq!(home.ok("cat cib.xml"), before);
    home.shows("crm -c other.xml site ticket show paris", &["ticket paris is granted"]);
}

#[test]
fn uncommitted_changes_follow_into_a_new_shadow_cib() {
    let home = Home::new("shadow");
    home.ok(r"printf 'property maintenance-mode=true\ncib new test\ncommit\n' | crm configure");
    assert!(!home.has("maintenance-mode"));
    home.shows("crm -c test configure show", &["maintenance-mode"]);
    home.refuses(r"printf 'property batch-limit=3\ncib use test\n' | crm configure", "uncommitted changes");
    home.ok(r"printf 'cib new\nconfigure property batch-limit=3\ncib commit\n' | crm");
    assert!(home.has("batch-limit"));
    assert_eq!(home.ok("crm cib list"), "test\n");
}

#[test]
fn fail_counts_are_set_for_an_operation() {
    let home = Home::new("failcount");
    home.ok("crm resource failcount website set ash 2 monitor 10");
    assert!(home.has("name=\"fail-count-website#monitor_10000\" value=\"2\""));
    home.ok("crm resource failcount website set ash INFINITY");
    home.shows("crm resource failcount website show ash", &["value=INFINITY"]);
    home.refuses("crm resource failcount website set cedar 0", "not a cluster node");
    home.refuses("crm resource failcount webshop delete ash", "does not exist");
}

#[test]
fn missing_and_invalid_values_are_not_committed() {
    let home = Home::new("values");
    home.ok("crm configure property maintenance-mode=true");
    let before = home.ok("cat cib.xml");
    for (line, message) in [
        ("--force configure property maintenance-mode", "a value is required"),
        ("configure property maintenance-mode=ture", "not a valid maintenance-mode value"),
        ("configure set cib-bootstrap-options.maintenance-mode ''", "is empty"),
        ("configure primitive disk ocf:pacemaker:Dummy meta target-role=Stoped", "did you mean 'Stopped'"),
        ("resource meta website set target-role Stoped", "use crm --force"),
        ("resource param website set fake ''", "is empty"),
        ("node attribute ash set site ''", "is empty"),
    ] {
        home.refuses(&format!("crm {line}"), message);
    }
    assert_eq!(home.ok("cat cib.xml"), before);
    home.shows(
        "crm --force resource meta website set target-role Stoped",
        &["WARNING", "Set 'website' option"],
    );
    // A value that is already invalid does not stand in the way of other changes.
    home.ok("crm configure monitor website 20s; crm resource meta website set priority 1");
}

#[test]
fn a_pattern_stands_for_the_resources_that_match() {
    let home = Home::new("patterns");
    home.ok(r"printf 'primitive %s ocf:pacemaker:Dummy\n' web-a web-b | crm configure");
    home.ok("crm resource stop 'web-*'; crm resource unmanage 'web-[b]'");
    let count = |text: &str| home.ok("crm configure show").matches(text).count();
    assert_eq!((count("target-role=Stopped"), count("is-managed=false")), (2, 1));
    home.refuses("crm resource start 'db-*'", "db-* does not exist");
    home.ok("crm configure delete 'web-*'");
    assert_eq!(count("primitive"), 1);
}

#[test]
fn an_empty_node_stands_for_none() {
    let home = Home::new("hawk");
    home.shows("crm -F resource migrate website ''", &["away from ash"]);
    home.ok("crm resource unmigrate website ''");
    assert!(!home.has("cli-ban"));
}

/// The agent azure-events compares the last word of each line, which is `pending` in Pacemaker 2.1.5.
#[test]
fn a_pending_operation_of_a_node_is_listed_for_agents() {
    let home = Home::new("pending");
    home.ok(r#"sed -i '/website_start_0/s/op-status="0"/op-status="-1"/' cib.xml"#);
    home.shows(&format!("{PROGRAM} crm_resource --list-operations -N ash"), &["): pending\n"]);
}

/// The cluster test suite splits these records at spaces, and reads the flag 0x2 as "managed".
#[test]
fn resources_are_listed_for_the_cluster_test_suite() {
    let home = Home::new("cts");
    home.ok(r"printf 'primitive db ocf:pacemaker:Dummy\ncolocation c 5: db website\n' | crm configure");
    let records = [
        "Resource: primitive website website NA pacemaker ocf Dummy ash 1 34 0x",
        "Constraint rsc_colocation c db website 5 NA NA\n",
    ];
    home.shows(&format!("{PROGRAM} crm_resource -c"), &records);
}

#[test]
fn the_history_of_a_report_is_read_from_its_scheduler_inputs() {
    let home = Home::new("history");
    home.ok("mkdir -p report/ash/pengine; cp cib.xml report/ash/pengine/pe-input-1; touch -d '1 hour ago' report/ash/pengine/*");
    home.ok("crm node standby ash; cp cib.xml report/ash/pengine/pe-input-2");
    home.shows("crm -H report history info", &["Transitions: 1 2"]);
    home.shows("crm -H report history latest", &["Move", "ash -> birch"]);
    home.shows("crm -H report history diff 1 2", &["--- 1", "standby=on"]);
    home.shows("crm -H report history show -1 status", &["Online: [ ash birch ]"]);
    home.shows("crm -H report history graph 1", &["digraph", "website"]);
    home.shows("crm -H report history transition showdot 2", &["website_start_0 birch"]);
    home.shows("crm -H report history transition save 1 before; crm cib list", &["before"]);
    home.shows(
        "crm -o path.pe_state_dir=report/ash/pengine cib import pe-input-2; crm cib list",
        &["pe-input-2"],
    );
    assert_eq!(
        home.ok(r"printf 'limit 10m\npeinputs\n' | crm -H report history"),
        "report/ash/pengine/pe-input-2\n"
    );
    home.refuses("crm -H report history transition 3", "no such scheduler input");
}

#[test]
fn corosync_conf_is_changed_only_to_a_valid_file() {
    let home = Home::new("corosync");
    let conf = "totem {\n version: 2\n cluster_name: c\n crypto_cipher: none\n crypto_hash: none\n}\n\
                nodelist {\n node {\n ring0_addr: 127.0.0.1\n name: ash\n nodeid: 1\n }\n}\nquorum {\n provider: corosync_votequorum\n}\n";
    std::fs::write(home.0.join("corosync.conf"), conf).unwrap();
    let crm = |words: &str| {
        format!("STATE_DIRECTORY=$PWD COROSYNC_MAIN_CONFIG_FILE=corosync.conf crm corosync {words}")
    };
    home.refuses(&crm("set totem.tokn 1"), "tokn");
    home.refuses(&format!("EDITOR='sed -i s/}}//' {}", crm("edit")), "would be invalid");
    assert_eq!(home.ok("cat corosync.conf"), conf);
    home.ok(&crm("set totem.token 7000"));
    home.ok(&format!("EDITOR='sed -i s/7000/8000/' {}", crm("edit")));
    assert_eq!(home.ok(&crm("get totem.token")), "8000\n");
    home.ok(&crm("add-node 127.0.0.2 birch"));
    assert_eq!(home.ok(&crm("get nodelist.node.nodeid")), "1\n2\n");
    home.ok(&crm("del-node birch"));
    home.refuses(&crm("get quorum.two_node"), "is not set");
}

#[test]
fn debug_output_tells_a_change_from_a_repeat() {
    let home = Home::new("debug");
    let line = "echo property batch-limit=3 | crm -d configure load update - 2>/dev/null";
    home.shows(line, &["CIB commit successful"]);
    assert_eq!(home.ok(line), "");
}

#[test]
fn a_saved_listing_warns_of_hidden_secrets() {
    let home = Home::new("hidden");
    assert_eq!(home.ok("crm configure show >backup"), "");

    home.ok("crm configure primitive share ocf:pacemaker:Dummy params passwd=sesame");
    home.shows("crm configure show >backup", &["crm configure save"]);
    assert_eq!(home.ok("crm configure show website >backup"), "");
}
