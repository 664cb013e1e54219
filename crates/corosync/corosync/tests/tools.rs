//! Debian's tools and Relevo's give the same output and exit status for the same arguments, on both daemons.

use std::path::Path;
use std::process::Command;

use crate::ring::Ring;

const DEBIAN: &str = "/usr/sbin";

/// The command lines. `T` stands for the directory of the tools.
const LINES: [&str; 46] = [
    "T/corosync-quorumtool -l",
    "T/corosync-quorumtool -i -l",
    "T/corosync-quorumtool -p -l -H",
    "T/corosync-quorumtool -o x",
    "T/corosync-quorumtool -n 0",
    "T/corosync-quorumtool -e 0",
    "T/corosync-quorumtool -e 99",
    "T/corosync-quorumtool -v 1 -n 99",
    "T/corosync-quorumtool -x",
    "T/corosync-quorumtool --help",
    "T/corosync-cfgtool -s",
    "T/corosync-cfgtool -b -s",
    "T/corosync-cfgtool -n",
    "T/corosync-cfgtool -a 1",
    "T/corosync-cfgtool -a 99",
    "T/corosync-cfgtool -k 99",
    "T/corosync-cfgtool -k x",
    "T/corosync-cfgtool -L",
    "T/corosync-cfgtool -R",
    "T/corosync-cfgtool --nothing",
    "T/corosync-cfgtool -h",
    "setpriv --reuid 12345 --clear-groups T/corosync-cfgtool -s",
    "setpriv --reuid 12345 --clear-groups T/corosync-cfgtool -R",
    "setpriv --reuid 12345 --clear-groups T/corosync-cmapctl totem.",
    "setpriv --reuid 12345 --clear-groups T/corosync-cpgtool",
    "T/corosync-cmapctl totem.",
    "T/corosync-cmapctl nodelist.",
    "T/corosync-cmapctl -g nothing",
    "T/corosync-cmapctl -s a.b u8 300",
    "T/corosync-cmapctl -s a.b u8 5; T/corosync-cmapctl -g a.b; T/corosync-cmapctl -q -g a.b; T/corosync-cmapctl -d a.b",
    "T/corosync-cmapctl -s totem.version u32 3",
    "T/corosync-cmapctl -s $(printf 'a%.0s' $(seq 256)) u8 1",
    "T/corosync-cmapctl -C nothing",
    "T/corosync-cmapctl -m stats -s stats.clear.nothing u8 1",
    "timeout 5 T/corosync-cmapctl -t a.b < /dev/null",
    "T/corosync-cpgtool",
    "T/corosync-cpgtool -n -d ,",
    "T/corosync-cpgtool -h",
    "T/corosync-keygen -h",
    "T/corosync-keygen -x",
    "T/corosync-keygen -s",
    "T/corosync-keygen -s 100",
    "T/corosync-keygen --size=5000",
    "T/corosync-keygen -r /nothing -k /tmp/nothing",
    "T/corosync-keygen -k /nothing/key",
    "T/corosync-keygen -ls1024 -k/run/key; stat -c '%a %s' /run/key; rm /run/key",
];

/// Output and exit status of a line with the tools of a directory.
fn typed(ring: &Ring, line: &str, tools: &Path) -> String {
    let line = line.replace('T', &tools.to_string_lossy());
    // The help texts are Relevo's own, so only the options that they describe are compared.
    let is_help = line.ends_with(" -h")
        || ["quorumtool -x", "quorumtool --help", "cfgtool --nothing"].iter().any(|end| line.ends_with(end));
    let options =
        r"> /run/help; status=$?; sed -En 's/^\s*(-[-a-zA-Z]+).*/\1/p' /run/help | sort; exit $status";
    let line = if is_help { format!("{line} {options}") } else { line };
    let text = ring.shell(1, &format!("({line}) 2> /run/errors; echo \"exit status $?\"; cat /run/errors"));
    // A program prints its name with its path.
    text.replace(&format!("{}/", tools.display()), "").trim_end().replace("\n\n", "\n")
}

/// The C program's output.
fn answers(ring: &Ring) -> Option<String> {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/c/answers.c");
    let directory = tempfile::tempdir().unwrap();
    let program = directory.path().join("answers");
    let libraries = ["-lcmap", "-lcpg", "-lvotequorum", "-lcfg"];
    let compiled = Command::new("cc").arg("-o").arg(&program).arg(&source).args(libraries).output();
    if !compiled.as_ref().is_ok_and(|output| output.status.success()) {
        test_support::skip!("the C program does not compile: {compiled:?}");
        return None;
    }
    Some(ring.shell(1, &program.display().to_string()))
}

#[test]
fn tools_and_daemons_match_upstream() {
    let mut expected: Option<(Vec<String>, Option<String>)> = None;
    for kind in ["d", "o"] {
        let Some(mut ring) = Ring::new(kind, 1, " token: 1000") else { return };
        ring.up();
        let ours = ring.own_tools(1);
        let theirs: Vec<String> = LINES.iter().map(|line| typed(&ring, line, Path::new(DEBIAN))).collect();
        let (first, first_answers) = expected.get_or_insert_with(|| (theirs.clone(), answers(&ring)));
        for ((line, theirs), first) in LINES.iter().zip(&theirs).zip(first.iter()) {
            assert_eq!(theirs, first, "Debian's tool on {kind}: {line}");
            assert_eq!(&typed(&ring, line, &ours), first, "our tool on {kind}: {line}");
        }
        assert_eq!(&answers(&ring), first_answers, "a C program on {kind}");
    }
}

/// Both tools ask the same daemon, with and without quorum.
#[test]
fn the_quorum_status_matches_upstream() {
    let compare = |ring: &Ring, exit: &str| {
        let ours = ring.own_tools(1);
        for options in ["-s", "-s -p -H", "-s -a -i", "-s -o n"] {
            let line = format!("T/corosync-quorumtool {options}");
            let [ours, theirs] = [ours.as_path(), Path::new(DEBIAN)].map(|tools| {
                let text = typed(ring, &line, tools);
                text.lines().filter(|line| !line.starts_with("Date:")).collect::<Vec<_>>().join("\n")
            });
            assert_eq!(ours, theirs, "{line}");
            assert!(ours.ends_with(exit), "{ours}");
        }
    };

    for kinds in ["do", "od"] {
        let Some(mut ring) = Ring::new(kinds, 2, " token: 1000") else { return };
        ring.up();
        compare(&ring, "exit status 0");

        ring.kill(2);
        ring.wait_members(&[1], &[1]);
        compare(&ring, "exit status 2");
    }
}
