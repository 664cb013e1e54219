//! Runs Pacemaker's tools on CIB files, without a cluster, and compares the output with upstream's CLI regression
//! transcripts.
//!
//! The cases and their expected output come from the external suite, never from Relevo's own output.

mod listings;
mod options;
mod patches;
mod primaries;
mod suite;
mod transcript;
mod upstream_calls;

use std::process::{Command, Stdio};

use crate::common::PROGRAM;

/// As with `corosync-quorumtool -s | head -1`.
#[test]
fn a_closed_pipe_ends_a_program_silently() {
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

/// As since Pacemaker 3.0.2.
#[test]
fn cibadmin_queries_by_default() {
    let cib = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/commands/calls/cib.xml");
    let run = |words: &[&str]| {
        Command::new(PROGRAM).arg("cibadmin").args(words).env("CIB_file", cib).output().unwrap()
    };
    assert_eq!(run(&[]), run(&["--query"]));
    assert_eq!(run(&["--xml-text", "<nodes/>"]).status.code(), Some(64));
}

#[test]
fn apply_refuses_a_file_above_the_input_limit() {
    let file = tempfile::NamedTempFile::new().unwrap();
    file.as_file().set_len(600_000_000).unwrap();
    let output = Command::new(PROGRAM).args(["apply", "--check"]).arg(file.path()).output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(errors.contains("MiB"), "{errors}");
}

#[test]
fn crm_mon() {
    suite::check("crm_mon", |case| case["setup"].is_null());
}

#[test]
fn crm_simulate() {
    suite::check("crm_simulate", |_| true);
}

#[test]
fn crm_verify() {
    suite::check("crm_verify", |_| true);
}

#[test]
fn crm_diff() {
    suite::check("crm_diff", |case| {
        let has = |text| case["command"].as_str().unwrap().contains(text);
        // Many patches describe one difference, so `patches` checks their effect instead of their text.
        let prints_patch = has(" -n ");
        !prints_patch
            && !has("patchset_cib")
            && !has("'<cib")
            && case["test"] != "Apply an XML patchset with no versions"
    });
}

#[test]
fn crm_resource() {
    suite::check("crm_resource", |case| case["test"] == "Try to move an instance of a cloned resource");
}

#[test]
fn iso8601() {
    suite::check("dates", |_| true);
}

#[test]
fn crm_rule() {
    suite::check("rules", |_| true);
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
        let upstream = format!("/usr/lib/pacemaker/{daemon}");
        if !test_support::has_upstream(&[&upstream]) {
            continue;
        }
        let output = Command::new(upstream).arg("metadata").output().unwrap();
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
