//! Messages of the previous release are understood, and their values are written in a notation that it reads.

#![allow(clippy::unwrap_used, reason = "tests report failure by panicking")]

use base::NodeId;
use xml::Document;

use super::controller::AccountEntry;
use super::*;

/// Release 0.5.0 writes these fields in the same way.
const SAMPLES: &str = include_str!("../../tests/samples/0.3.0.xml");

fn texts(samples: &str, name: &str) -> Vec<String> {
    let samples = Document::parse(samples).unwrap();
    let texts: Vec<String> =
        samples.root_element().children().filter_map(|sample| sample.attr(name)).map(String::from).collect();
    assert!(!texts.is_empty(), "no sample has {name}");
    texts
}

/// The values of a field, each of which must be written as it was received.
fn values<T: Value>(samples: &str, field: &Field<T>) -> Vec<T> {
    let mut values = Vec::new();
    for text in texts(samples, field.name) {
        let value = T::decode(&text).unwrap();
        assert_eq!(value.encode(), text);
        values.push(value);
    }
    values
}

#[test]
fn the_fields_keep_their_notation() {
    let samples = SAMPLES;
    let nodes = [NodeId(1), NodeId(2)];

    assert_eq!(values(samples, &attributes::OWN_VALUES)[0], attributes::OwnValues::Complete);
    assert!(values(samples, &attributes::SET_FOR_OTHERS)[0].is_empty());
    assert_eq!(values(samples, &cib::KEPT), [cib::DiskReport { epochs: (0, 1) }]);
    assert!(values(samples, &cib::TIME)[0] > 1_798_000_000);
    assert_eq!(values(samples, &cib::OFFER), [nodes.into()]);
    assert_eq!(values(samples, &cib::REPORTS), [cib::Reports::Wanted]);
    assert_eq!(values(samples, &cib::TAKERS), [nodes.into()]);
    assert_eq!(values(samples, &controller::HAS_STATE), [false, true]);
    assert_eq!(values(samples, &controller::IDS)[0][1], ("nodo2".to_string(), NodeId(2)));
    assert_eq!(values(samples, &fencer::AGE), [0]);
    assert_eq!(values(samples, &fencer::CLIENT), ["stonith_admin"]);
    assert_eq!(values(samples, &fencer::CLIENT_NODE), ["nodo1"]);
    assert_eq!(values(samples, &fencer::CLIENT_USER), ["root"]);

    for lineage in texts(samples, cib::LINEAGE.name) {
        assert_eq!(cib::Ancestors::decode(&lineage), Some(cib::Ancestors::default()));
        assert!(lineage.ends_with(&cib::Ancestors::default().encode()));
    }

    let accounts = texts(samples, controller::ACCOUNT.name).join(" ");
    let entries = Vec::<(String, AccountEntry)>::decode(&accounts).unwrap();
    for entry in [AccountEntry::Seen, AccountEntry::Joined, AccountEntry::Stopped] {
        assert!(entries.contains(&("nodo2".to_string(), entry)));
    }
    for flag in [attributes::REFRESH, cib::HOLD, cib::WITH_QUORUM] {
        assert_eq!(texts(samples, flag.name), [flag.attribute().1]);
    }
}

#[test]
fn a_word_of_a_later_release_does_not_declare_a_node_down() {
    assert_eq!(AccountEntry::decode("retired"), Some(AccountEntry::Joined));
}

#[test]
fn a_group_name_travels_as_one_word() {
    let names = ["AD\\ops", "100%", "printer admins", "a\u{a0}b\tc", "a:20:b"];
    let groups = cib::GroupNames(names.map(String::from).to_vec());
    let text = groups.encode();

    // Earlier releases split the text at white space, and compare the words as they are.
    let words: Vec<&str> = text.split_whitespace().collect();
    assert_eq!(words.len(), names.len());
    assert_eq!(words[..2], names[..2]);
    assert_eq!(cib::GroupNames::decode(&text), Some(groups));
}

#[test]
fn a_command_keeps_its_id_whatever_its_purpose() {
    let undo = cib::Command { id: 0x2a, purpose: Some(cib::Purpose::Undo) };
    assert_eq!(undo.encode(), "000000000000002a undo");
    assert_eq!(cib::Command::decode("000000000000002a undo"), Some(undo));
    assert_eq!(cib::Command::decode("2a of-a-later-release"), Some(cib::Command { purpose: None, ..undo }));
    assert_eq!(cib::Command::decode("<script>"), None);
}
