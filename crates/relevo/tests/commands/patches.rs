//! A patch from `crm_diff` turns the original into the new document, whichever stack applies it.

use std::process::Command;

use crate::common::PROGRAM;

const UPSTREAM: &str = "/usr/sbin/crm_diff";

/// Contents of an element. Each is patched into each other one.
const CONTENTS: &[&str] = &[
    "<p id='a' x='1' y='2'/><p id='b'/><p id='c'/>",
    "<p id='c'/><p id='d'/><p id='b' x='1'/><p id='a' y='3'/>",
    "<p id='a'/><!--one--><p id='b'/>",
    "<p id='b'/><!--one--><p id='a'/>",
    "<!--two--><!--one--><p id='c'><!--one--></p><!--two--><p id='a'/>",
    "<p id-ref='x'/><p id='a'/><p id-ref='y'/><p id='b'/>",
    "<p id='b' x='2'/><p id-ref='y'/><p id='a'/><p id-ref='z'/>",
];

/// The original and the new CIB, with one element for each pair of contents.
fn documents() -> [String; 2] {
    let mut old = String::new();
    let mut new = String::new();
    for (row, before) in CONTENTS.iter().enumerate() {
        for (column, after) in CONTENTS.iter().enumerate() {
            old += &format!("<r id='r{row}-{column}'>{before}</r>");
            new += &format!("<r id='r{row}-{column}'>{after}</r>");
        }
    }
    [(1, old), (2, new)].map(|(epoch, content)| {
        let version = format!("crm_feature_set='3.16.2' admin_epoch='0' epoch='{epoch}' num_updates='0'");
        format!("<cib {version}><configuration>{content}</configuration></cib>").replace('\'', "\"")
    })
}

fn check(applier: &[&str]) {
    let [old, new] = documents();
    let file = tempfile::NamedTempFile::new().unwrap().into_temp_path();

    // With --cib, the applier also verifies the versions and the digest.
    for options in [&[][..], &["--cib"]] {
        let made =
            Command::new(PROGRAM).args(["crm_diff", "-O", &old, "-N", &new]).args(options).output().unwrap();
        assert_eq!(made.status.code(), Some(1));
        std::fs::write(&file, made.stdout).unwrap();

        let mut command = Command::new(applier[0]);
        let applied =
            command.args(&applier[1..]).args(options).args(["-O", &old, "-p"]).arg(&file).output().unwrap();
        assert!(applied.status.success(), "{options:?}: {}", String::from_utf8_lossy(&applied.stderr));

        let result: String = String::from_utf8_lossy(&applied.stdout).lines().map(str::trim).collect();
        assert_eq!(result, new, "{options:?}");
    }
}

#[test]
fn relevo_applies_the_patches() {
    check(&[PROGRAM, "crm_diff"]);
}

#[test]
fn pacemaker_applies_the_patches() {
    if test_support::has_upstream(&[UPSTREAM]) {
        check(&[UPSTREAM]);
    }
}

#[test]
fn a_pushed_difference_ignores_the_order_of_attributes() {
    let scratch = tempfile::tempdir().unwrap();
    for (name, attributes) in
        [("old", "update-user='u' have-quorum='1'"), ("new", "have-quorum='1' update-user='u'")]
    {
        let text = cib::empty_cib().to_text().replacen("<cib ", &format!("<cib {attributes} "), 1);
        std::fs::write(scratch.path().join(name), text).unwrap();
    }

    let words = ["pcs", "-f", "old", "cluster", "cib-push", "new", "diff-against=old"];
    let pushed = Command::new(PROGRAM).args(words).current_dir(scratch.path()).output().unwrap();
    let text = String::from_utf8([pushed.stdout, pushed.stderr].concat()).unwrap();
    assert!(text.contains("nothing to push"), "{text}");
}
