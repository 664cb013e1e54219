use xml::Document;

use super::exchange::Source;
use super::*;
use crate::Env;

const NODE: NodeId = NodeId(1);
const FENCED: Standing = Standing::Down(Evidence(Cause::Fencing));
const SEEN: Standing = Standing::Seen { earlier: None };

fn is_down(account: &Account, option: &str) -> bool {
    let text = format!(
        "<cib><configuration><crm_config><cluster_property_set><nvpair name='{option}' value='false'/>\
         </cluster_property_set></crm_config></configuration></cib>"
    );
    account.verdict(NODE, &Env::at_rest(&Document::parse(&text).unwrap(), 1).options()).is_some()
}

fn merge(account: &mut Account, theirs: Standing, together_since_ms: u64) {
    account.merge(&NODE.into(), theirs, Source { asked_ms: 100, together_since_ms });
}

#[test]
fn a_return_voids_the_evidence() {
    let mut account = Account::default();
    account.note_fencing(NODE, 1);
    assert!(is_down(&account, "other"));

    account.note_arrival(NODE, 2);
    assert!(!is_down(&account, "other"));

    account.note_join(NODE, 3);
    account.note_departure(NODE, true, 4);
    assert!(!is_down(&account, "other"));
}

#[test]
fn only_the_dc_knows_that_a_node_left_without_joining() {
    for is_dc in [true, false] {
        let mut account = Account::default();
        account.note_clean_stop(NODE, 1);
        account.note_arrival(NODE, 2);
        if !is_dc {
            account.stop_vouching();
        }
        account.note_departure(NODE, false, 3);
        assert_eq!(is_down(&account, "other"), is_dc);
    }
}

#[test]
fn startup_fencing_excuses_only_nodes_that_have_not_joined() {
    let mut account = Account::default();
    let options = ["other", "startup-fencing", "stonith-enabled"];
    assert_eq!(options.map(|option| is_down(&account, option)), [false, true, true]);

    account.note_join(NODE, 1);
    account.note_pending(NODE, 2);
    assert_eq!(options.map(|option| is_down(&account, option)), [false, false, true]);
}

#[test]
fn a_forgotten_node_does_not_pass_for_one_that_never_joined() {
    let mut account = Account::default();
    account.note_forgotten(NODE);
    account.note_pending(NODE, 1);
    assert!(!is_down(&account, "other"));
}

#[test]
fn a_request_to_an_upstream_dc_counts_only_with_an_exit() {
    for has_exited in [true, false] {
        let mut account = Account::default();
        account.note_request_to_upstream(NODE, 1);
        account.note_departure(NODE, has_exited, 2);
        assert_eq!(is_down(&account, "other"), has_exited);
    }
}

#[test]
fn doubt_wins_between_reports() {
    for doubt in [Standing::Joined, SEEN] {
        for reports in [[FENCED, doubt], [doubt, FENCED]] {
            let mut account = Account::default();
            merge(&mut account, reports[0], 1);
            merge(&mut account, reports[1], 1);
            assert!(!is_down(&account, "other"), "{reports:?}");
        }
    }
}

#[test]
fn a_fencing_outweighs_only_the_doubt_of_those_who_were_present() {
    for (together_since_ms, expected) in [(10, true), (30, false)] {
        let mut account = Account::default();
        account.note_fencing(NODE, 20);
        merge(&mut account, Standing::Joined, together_since_ms);
        assert_eq!(is_down(&account, "other"), expected);
    }
}

#[test]
fn a_newcomer_accepts_evidence_only_from_those_who_saw_the_same_departure() {
    for (together_since_ms, expected) in [(10, true), (30, false)] {
        let mut account = Account::default();
        account.note_arrival(NODE, 10);
        account.note_departure(NODE, true, 20);
        merge(&mut account, FENCED, together_since_ms);
        assert_eq!(is_down(&account, "other"), expected);
    }
}
