use xml::Document;

use super::exchange::parse;
use super::*;
use crate::Env;

fn is_down(account: &Account, option: &str) -> bool {
    let text = format!(
        "<cib><configuration><crm_config><cluster_property_set><nvpair name='{option}' value='false'/>\
         </cluster_property_set></crm_config></configuration></cib>"
    );
    account.verdict("n", &Env::at_rest(&Document::parse(&text).unwrap(), 1).options()).is_some()
}

fn merge(account: &mut Account, text: &str, asked_ms: u64) {
    for (node, entry) in parse(text) {
        account.merge(node, entry, asked_ms);
    }
}

#[test]
fn a_return_voids_the_evidence() {
    let mut account = Account::default();
    account.note_fencing("n", 1);
    assert!(is_down(&account, "other"));

    account.note_arrival("n", 2);
    assert!(!is_down(&account, "other"));

    account.note_join("n", 3);
    account.note_departure("n", true, 4);
    assert!(!is_down(&account, "other"));
}

#[test]
fn only_the_dc_knows_that_a_node_left_without_joining() {
    for is_dc in [true, false] {
        let mut account = Account::default();
        account.note_clean_stop("n", 1);
        account.note_arrival("n", 2);
        if !is_dc {
            account.stop_vouching();
        }
        account.note_departure("n", false, 3);
        assert_eq!(is_down(&account, "other"), is_dc);
    }
}

#[test]
fn startup_fencing_excuses_only_nodes_that_have_not_joined() {
    let mut account = Account::default();
    let options = ["other", "startup-fencing", "stonith-enabled"];
    assert_eq!(options.map(|option| is_down(&account, option)), [false, true, true]);

    account.note_join("n", 1);
    account.note_pending("n", 2);
    assert_eq!(options.map(|option| is_down(&account, option)), [false, false, true]);
}

#[test]
fn a_forgotten_node_does_not_pass_for_one_that_never_joined() {
    let mut account = Account::default();
    account.note_forgotten("n");
    account.note_pending("n", 1);
    assert!(!is_down(&account, "other"));
}

#[test]
fn a_request_to_an_upstream_dc_counts_only_with_an_exit() {
    for has_exited in [true, false] {
        let mut account = Account::default();
        account.note_request_to_upstream("n", 1);
        account.note_departure("n", has_exited, 2);
        assert_eq!(is_down(&account, "other"), has_exited);
    }
}

#[test]
fn the_current_account_wins_and_otherwise_doubt() {
    for (one, other, expected) in [
        ("n=fenced", "n=joined?", true),
        ("n=stopped?", "", true),
        ("n=fenced?", "n=joined", false),
        ("n=fenced", "n=joined", false),
        ("n=stopped?", "n=seen?", false),
        ("n=fenced", "n=future", false),
    ] {
        for texts in [[one, other], [other, one]] {
            let mut account = Account::default();
            merge(&mut account, texts[0], 1);
            merge(&mut account, texts[1], 1);
            assert_eq!(is_down(&account, "other"), expected, "{texts:?}");
        }
    }
}

#[test]
fn an_answer_does_not_undo_a_fencing_that_followed_the_question() {
    let mut account = Account::default();
    account.note_fencing("n", 20);
    merge(&mut account, "n=joined", 10);
    assert!(is_down(&account, "other"));
}

proptest::proptest! {
    #[test]
    fn any_text_is_read_and_survives_being_passed_on(text in "([aé =?]|=fenced|=seen|=stopped){0,20}") {
        let mut first = Account::default();
        merge(&mut first, &text, 1);
        let mut second = Account::default();
        merge(&mut second, &first.to_text(), 1);
        proptest::prop_assert_eq!(first.to_text(), second.to_text());
    }
}
