//! Messages of earlier releases are understood, and their values are written in the same notation.

#![allow(clippy::unwrap_used, reason = "tests report failure by panicking")]

use base::NodeId;
use xml::Document;

use super::controller::AccountEntry;
use super::*;

const RELEASES: [&str; 2] =
    [include_str!("../../tests/samples/0.1.0.xml"), include_str!("../../tests/samples/0.2.0.xml")];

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
fn the_fields_of_the_first_two_releases_keep_their_notation() {
    for samples in RELEASES {
        assert_eq!(values(samples, &attributes::OWN_VALUES)[0], attributes::OwnValues::Complete);
        assert_eq!(values(samples, &cib::KEPT), [cib::DiskReport { request: 4, epochs: (0, 7) }]);
        assert_eq!(values(samples, &cib::REPORTS), [cib::Reports::Wanted]);
        assert!(values(samples, &cib::TAKERS)[0].contains(&NodeId(2)));
        assert!(values(samples, &cib::TIME)[0] > 1_798_000_000);
        assert_eq!(values(samples, &controller::CLUSTER_FEATURE_SET), ["3.16.1"]);
        assert_eq!(values(samples, &controller::HAS_STATE), [true]);
        assert_eq!(values(samples, &fencer::AGE), [0]);
        assert_eq!(values(samples, &fencer::CLIENT), ["stonith_admin"]);
        assert_eq!(values(samples, &fencer::CLIENT_NODE), ["nodo2"]);
        assert_eq!(values(samples, &fencer::CLIENT_USER), ["root"]);
        assert!(values(samples, &fencer::LOST_SINCE)[0] > 1_798_000_000);

        for field in [remote::IS_FIRST, remote::IS_WATCHED, remote::SBD_RUNS] {
            assert!(!values(samples, &field)[0]);
        }
        for flag in [attributes::REFRESH, cib::HOLD, controller::SUPERVISOR_RESTARTED] {
            assert_eq!(texts(samples, flag.name), [flag.attribute().1]);
        }
        for lineage in texts(samples, cib::LINEAGE.name) {
            assert_eq!(cib::Ancestors::decode(&lineage), Some(cib::Ancestors::default()));
        }
    }
}

#[test]
fn the_fields_that_0_2_0_added_are_understood() {
    let samples = RELEASES[1];
    assert_eq!(values(samples, &cib::OFFER), [[1, 2, 3].map(NodeId).into()]);
    assert!(values(samples, &attributes::SET_FOR_OTHERS)[0].is_empty());
    assert_eq!(texts(samples, cib::WITH_QUORUM.name), [cib::WITH_QUORUM.attribute().1]);

    let accounts = texts(samples, controller::ACCOUNT.name).join(" ");
    let entries = Vec::<(String, AccountEntry)>::decode(&accounts).unwrap();
    for (node, entry) in [
        ("remote1", AccountEntry::Joined),
        ("nodo1", AccountEntry::Stopped),
        ("nodo3", AccountEntry::Fenced),
        ("nodo3", AccountEntry::Seen),
    ] {
        assert!(entries.contains(&(node.to_string(), entry)), "{node}");
    }
}

#[test]
fn the_fields_of_0_3_0_keep_their_notation() {
    let samples = include_str!("../../tests/samples/0.3.0.xml");
    let nodes = [NodeId(1), NodeId(2)];

    assert_eq!(values(samples, &attributes::OWN_VALUES)[0], attributes::OwnValues::Complete);
    assert!(values(samples, &attributes::SET_FOR_OTHERS)[0].is_empty());
    assert_eq!(values(samples, &cib::KEPT), [cib::DiskReport { request: 0, epochs: (0, 1) }]);
    assert_eq!(values(samples, &cib::LINEAGE)[0], cib::Ancestors::default());
    assert_eq!(values(samples, &cib::OFFER), [nodes.into()]);
    assert_eq!(values(samples, &cib::REPORTS), [cib::Reports::Wanted]);
    assert_eq!(values(samples, &cib::TAKERS), [nodes.into()]);
    assert_eq!(values(samples, &controller::HAS_STATE), [false, true]);
    assert_eq!(values(samples, &controller::IDS)[0][1], ("nodo2".to_string(), NodeId(2)));
    assert_eq!(values(samples, &fencer::CLIENT), ["stonith_admin"]);

    let entries = values(samples, &controller::ACCOUNT).concat();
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
