//! `pcs … --dry-run` works for every command, fails where the command would, and changes nothing.

use crate::common::{Cluster, PASSWORD, machines};
use pcs::router::Command;

const SCRIPT: &str = include_str!("script.txt");
const HOSTS: [&str; 3] = ["nodo1", "nodo2", "nodo3"];
/// Everything that pcs commands can change on a host: files, services and their processes, the CIB, and the programs that
/// were called.
const STATE: &str = "find /etc/corosync /etc/pacemaker /etc/booth /etc/default/sbd /var/lib/pcsd /root /var/log/sbd-calls \
        \\( -type f -exec md5sum {} + -o -print \\) 2> /dev/null | sort; \
    for s in corosync pacemaker corosync-qdevice corosync-qnetd booth@booth sbd pacemaker_remote; do \
        systemctl is-enabled $s; done 2>&1; \
    pgrep -lx 'corosync|corosync-qnetd|pacemakerd'; \
    { cibadmin -Q || cat /var/lib/pacemaker/cib/cib.xml; } 2>&1 | md5sum";

/// The last words of read-only commands.
const SHOWING: &[&str] = &[
    "agents",
    "booth",
    "check_local_qnetd_certs",
    "checkpoint",
    "config",
    "corosync",
    "defaults",
    "describe",
    "diff",
    "list",
    "list_json",
    "local_config_in_json",
    "pcsd",
    "providers",
    "qdevice",
    "quorum",
    "show",
    "standards",
    "status",
    "uidgid",
    "view",
];

#[derive(Debug)]
struct Line {
    host: &'static str,
    verb: &'static str,
    command: &'static str,
    words: Vec<&'static str>,
}

fn script() -> impl Iterator<Item = Line> {
    SCRIPT.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(|line| {
        let (host, line) =
            line.strip_prefix('@').map_or(("nodo1", line), |rest| rest.split_once(' ').unwrap());
        let (verb, rest) = line.split_once(' ').unwrap();
        let (command, words) = if verb == "sh" { (rest, "") } else { rest.split_once(" => ").unwrap() };
        Line { host, verb, command, words: words.split(" & ").collect() }
    })
}

fn commands() -> impl Iterator<Item = &'static Command> {
    pcs::cmd::TABLES.iter().flat_map(|table| table.iter())
}

/// Commands that take `-f` share one code path to the CIB. Every other command must be tested, unless it is read-only or an
/// alias of a tested one.
#[test]
fn every_command_that_does_more_than_change_the_cib_is_in_the_script() {
    let named = |line: Line| {
        let fits =
            |command: &&Command| format!("{} ", line.command).starts_with(&format!("{} ", command.path));
        commands().filter(fits).max_by_key(|command| command.path.len()).map(|command| command.path)
    };
    let tried: Vec<&str> = script().filter(|line| line.verb != "sh").filter_map(named).collect();
    let is_left_out = |command: &&Command| {
        let shows = SHOWING.contains(&command.path.rsplit(' ').next().unwrap());
        let is_alias = command.about.starts_with("Same as") || command.about.starts_with("Deprecated alias");
        !command.options.contains(&"-f") && !shows && !is_alias && !tried.contains(&command.path)
    };
    let missing: Vec<&str> = commands().filter(is_left_out).map(|command| command.path).collect();
    assert!(missing.is_empty(), "script.txt lacks {missing:?}");
}

fn state(c: &Cluster) -> [String; 3] {
    c.run("nodo1", "pcs cluster cib | grep -q dc-uuid && pcs status wait");
    std::thread::scope(|scope| {
        HOSTS
            .map(|host| scope.spawn(move || c.run(host, &format!("({STATE})")).1))
            .map(|asked| asked.join().unwrap())
    })
}

/// The errors in a fixed order, since the nodes may answer in any order.
fn errors(text: &str) -> Vec<&str> {
    let mut found: Vec<&str> = text.lines().filter(|line| line.starts_with("Error: ")).collect();
    found.sort_unstable();
    found
}

/// Encoded keys and tokens are longer than any ordinary word.
fn has_secret(text: &str) -> bool {
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"+=".contains(c));
    text.contains("hush") || text.contains(PASSWORD) || words.any(|word| word.len() > 32)
}

#[test]
fn dry_runs_show_their_effects_and_change_nothing() {
    if !test_support::has_upstream(&["/usr/bin/corosync-qnetd", "/usr/sbin/booth"]) {
        return;
    }
    let Some(c) = machines("dry-run", 3) else { return };
    for host in HOSTS {
        c.ok(host, &format!("echo hacluster:{PASSWORD} | chpasswd"));
        c.ok(host, &format!("cat > /root/sbd.sh <<'MOCK'\n{}MOCK\n:", include_str!("../mocks/sbd.sh")));
        c.until("pcsd answers", |c| c.run(host, "test -S /run/pcsd.socket").0 == 0);
    }
    c.ok("nodo3", "printf 'nodelist {\\nnode {\\nname: nodo3\\n}\\n}\\n' > /root/site.conf");
    // The state before the dry runs that followed the last real command.
    let mut before = None;
    // The state before a real command, to check that the snapshot reflects changes.
    let mut earlier = None;
    for line in script() {
        let Line { host, verb, command, .. } = line;
        let (host, user) = if HOSTS.contains(&host) { (host, "") } else { ("nodo1", host) };
        let pcs = format!("CIB_user={user} EDITOR=/root/edit pcs {command} < /dev/null");
        if verb != "sh" {
            let now = before.get_or_insert_with(|| state(&c));
            assert_ne!(earlier.take().as_ref(), Some(&*now), "before '{command}'");
            let (status, text) = c.run(host, &format!("{pcs} --dry-run"));
            assert_eq!(status, i32::from(verb == "no"), "{command}\n{text}");
            assert!(line.words.iter().all(|words| text.contains(words)), "{line:?}\n{text}");
            assert!(!has_secret(&text), "{command}\n{text}");
            if verb == "no" {
                let (status, real) = c.run(host, &pcs);
                assert_eq!((status, errors(&real)), (1, errors(&text)), "{command}");
            }
        }
        if matches!(verb, "do" | "sh") {
            if let Some(before) = before.take() {
                assert_eq!(state(&c), before, "a dry run up to '{command}' has changed something");
                earlier = (verb == "do").then_some(before);
            }
            c.ok(host, if verb == "sh" { command } else { &pcs });
        }
        if command.starts_with("config backup") {
            each_command_without_words(&c);
        }
    }
    assert_eq!(Some(state(&c)), before);
}

/// On a running cluster, every command in the table either succeeds or asks for more arguments.
fn each_command_without_words(c: &Cluster) {
    let before = state(c);
    // The first two run every installed agent; Debian 12's booth hangs.
    const SLOW: [&str; 4] = ["resource list", "stonith list", "booth status", "status booth"];
    let quick = || commands().filter(|command| !SLOW.contains(&command.path));
    let lines: String = quick()
        .map(|command| {
            format!("echo '=== {0}'; pcs {0} --dry-run < /dev/null 2>&1; echo \"status $?\"; ", command.path)
        })
        .collect();
    let text = c.ok("nodo1", &format!("({lines})"));
    assert_eq!(text.matches("=== ").count(), quick().count());
    for told in text.split("=== ").skip(1) {
        let has_answered =
            told.contains("Nothing was changed.\n") || told.contains("this command changes nothing.\n");
        let is_refused = told.ends_with("status 1\n") && !told.contains("'--dry-run'");
        assert!((has_answered && told.ends_with("status 0\n")) || is_refused, "{told}");
    }
    assert_eq!(state(c), before);
}
