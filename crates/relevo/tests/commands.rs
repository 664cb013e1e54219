//! Runs Pacemaker's tools on CIB files, without a cluster, and compares the output with upstream's CLI regression
//! transcripts.
//!
//! `commands/` has the command line of each named case (from upstream's `cts-cli`). Expected output comes from the shared
//! transcripts, never from Relevo's own output.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

#[path = "commands/cases.rs"]
mod cases;
mod common;
#[path = "commands/dates.rs"]
mod dates;
#[path = "commands/transcript.rs"]
mod transcript;
#[path = "commands/upstream_calls.rs"]
mod upstream_calls;

use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use cases::{Case, Format, Group};
use common::PROGRAM;

/// As with `corosync-quorumtool -s | head -1`.
#[test]
fn a_closed_pipe_ends_a_program_without_a_word() {
    for words in [
        &["corosync-quorumtool", "-h"][..],
        &["pacemaker-schedulerd", "metadata"],
        &["crm_mon", "--help"],
        &["pacemakerd", "--features"],
        &["crm", "--help"],
        &["doctor"],
        &["capabilities"],
        &["lab", "--help"],
        &["--names"],
    ] {
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        let output =
            Command::new(PROGRAM).args(words).stdout(writer).stderr(Stdio::piped()).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stderr), "", "{words:?}");
    }
}

/// A backup by redirection must not look complete when the disk is full.
#[test]
fn lost_output_is_a_failure() {
    let cib = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/commands/calls/cib.xml");
    let full = || std::fs::OpenOptions::new().write(true).open("/dev/full").unwrap();
    for (words, status) in [
        (&["pcs", "-f", cib, "cluster", "cib"][..], 120),
        (&["pcs", "-f", cib, "config"], 120),
        (&["crm", "configure", "show"], 120),
        (&["cibadmin", "--query"], 74),
        (&["cibadmin", "--query", "--output-to=/dev/full"], 74),
        (&["crm_mon", "-1"], 74),
        (&["pacemaker-schedulerd", "metadata"], 74),
        (&["lab", "--help"], 74),
        (&["--names"], 74),
    ] {
        let mut command = Command::new(PROGRAM);
        let output = command.args(words).env("CIB_file", cib).stdout(full()).output().unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(errors.contains("No space left on device"), "{words:?}: {errors}");
        assert_eq!(output.status.code(), Some(status), "{words:?}");
        let unreported = command.stderr(full()).status().unwrap();
        assert_eq!(unreported.code(), Some(status), "{words:?}");
    }
}

/// What a command prints, standard error after standard output, and its exit status.
fn run(case: &Case, format: Format, group: &Group, suite: &Path) -> (String, i32) {
    let command = format.command(case.command).replace("DATA", &suite.to_string_lossy());
    let mut words = split(&command).into_iter();
    let mut process = Command::new(PROGRAM);
    process.arg(words.next().unwrap());
    // `@FILE` is replaced with the file's contents.
    process.args(words.map(|word| match word.strip_prefix('@') {
        Some(file) => std::fs::read_to_string(suite.join(file)).unwrap(),
        None => word,
    }));
    process.env("LC_ALL", "C").env("TZ", "UTC").env_remove("CIB_file");
    if let Some(file) = group.cib {
        process.env("CIB_file", if file == "-" { "-".into() } else { suite.join(file) });
    }
    process.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = process.spawn().unwrap();
    let input = case.input.map(|input| match input {
        cases::Input::File(name) => std::fs::read_to_string(suite.join(name)).unwrap(),
        cases::Input::Text(text) => text(),
    });
    // The program may legitimately not read its input.
    let _ = child.stdin.take().unwrap().write_all(input.unwrap_or_default().as_bytes());
    let output = child.wait_with_output().unwrap();
    let text = [output.stdout, output.stderr].concat();
    (
        String::from_utf8_lossy(&text).replace(&*suite.to_string_lossy(), "CTS_CLI_DATA"),
        output.status.code().unwrap_or(-1),
    )
}

/// Splits a command line into arguments; `'` quotes.
fn split(command: &str) -> Vec<String> {
    let quoted = command.split('\'').enumerate();
    let mut words = Vec::new();
    for (at, part) in quoted {
        match at % 2 {
            1 => words.push(part.to_string()),
            _ => words.extend(part.split_whitespace().map(str::to_string)),
        }
    }
    words
}

/// Runs a group's cases in each of their formats against the transcript.
fn check(groups: &[Group]) {
    let Some(suite) = test_support::upstream_data("pacemaker-cli-suite") else { return };
    let wrong: Vec<String> = groups.iter().flat_map(|group| differences(group, &suite)).collect();
    assert!(wrong.is_empty(), "{} differ\n{}", wrong.len(), wrong.join("\n"));
}

fn differences(group: &Group, suite: &Path) -> Vec<String> {
    let expected = transcript::read(&suite.join(group.transcript));
    let mut wrong = Vec::new();
    let mut count = 0;
    for case in group.cases {
        for format in case.formats.iter().copied() {
            let title = format.title(case.title);
            let want = expected.get(&title).unwrap_or_else(|| panic!("no case '{title}'"));
            let (text, status) = run(case, format, group, suite);
            count += 1;
            let difference = match format {
                Format::Refused => want.other_status(&text, status),
                _ => want.difference(&text, status),
            };
            if let Some(difference) = difference {
                wrong.push(format!("── {title}: {}\n{difference}", case.command));
            }
        }
    }
    println!("{count} cases of {}", group.transcript);
    wrong
}

#[test]
fn crm_mon() {
    check(cases::CRM_MON);
}

#[test]
fn crm_simulate() {
    check(cases::CRM_SIMULATE);
}

#[test]
fn crm_verify() {
    check(cases::CRM_VERIFY);
}

#[test]
fn crm_diff() {
    check(cases::CRM_DIFF);
}

#[test]
fn crm_resource() {
    check(cases::CRM_RESOURCE);
}

#[test]
fn iso8601() {
    check(&[dates::dates()]);
}

#[test]
fn crm_rule() {
    let file = std::env::temp_dir().join(format!("relevo-rules-{}.xml", std::process::id()));
    std::fs::write(&file, dates::configuration()).unwrap();
    // An absolute path is used as it is, not relative to the suite.
    check(&[dates::rules(file.to_string_lossy().into_owned().leak())]);
    let _ = std::fs::remove_file(&file);
}

/// What the program prints on standard output.
fn printed(words: &[&str]) -> String {
    let output = Command::new(PROGRAM).args(words).env_remove("CIB_file").output().unwrap();
    String::from_utf8(output.stdout).unwrap()
}

/// Debian's pcs and crmsh learn the cluster's options from these programs.
#[test]
fn daemons_describe_the_upstream_options() {
    // Like newer Pacemaker releases, Relevo fences nodes concurrently by default.
    let describe = |text: &str| {
        let doc = xml::Document::parse(text).unwrap();
        let all = doc.root_element().descendants().filter(|element| element.name() == "parameter");
        let line = |parameter: xml::Element<'_>| {
            let content = parameter.children_named("content").next().unwrap();
            let choices: Vec<_> = content.children().map(|choice| choice.attr("value").unwrap()).collect();
            let default =
                content.attr("default").filter(|_| parameter.attr("name") != Some("concurrent-fencing"));
            format!("{:?} {:?} {default:?} {choices:?}", parameter.attr("name"), content.attr("type"))
        };
        all.map(line).collect::<Vec<_>>()
    };
    for daemon in ["pacemaker-controld", "pacemaker-based", "pacemaker-schedulerd"] {
        let reference = Path::new("/usr/lib/pacemaker").join(daemon);
        let Ok(output) = Command::new(reference).arg("metadata").output() else {
            test_support::skip!("no {daemon} of the reference is here");
            continue;
        };
        let expected = describe(&String::from_utf8(output.stdout).unwrap());
        assert_eq!(describe(&printed(&[daemon, "metadata"])), expected, "{daemon}");
    }
}

#[test]
fn shells_complete_words_options_and_names() {
    let complete = |words: &[&str]| {
        let text = printed(&[&["complete"], words].concat());
        text.lines().map(|line| line.split_once('\t').unwrap().0.to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(complete(&["pcs", "resou"]), ["resource"]);
    assert_eq!(complete(&["pcs", "-f", "x", "resource", "cr"]), ["create"]);
    assert_eq!(complete(&["pcs", "resource", "create", "--dis"]), ["--disabled"]);
    assert_eq!(complete(&["crm_mon", "--one"]), ["--one-shot"]);
    assert_eq!(complete(&["corosync-cfgtool", "-R"]), ["-R"]);
    assert_eq!(complete(&["corosync-keygen", "--key"]), ["--key-file"]);
    assert_eq!(complete(&["crm", "configure", "prim"]), ["primitive"]);
    assert_eq!(complete(&["relevo", "crm_mo"]), ["crm_mon"]);
}
