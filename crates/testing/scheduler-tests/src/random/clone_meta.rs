//! Random configurations with the meta attributes of clones on primitives, groups and templates, and in `rsc_defaults`.
//!
//! The attributes are added to a finished configuration, so that recorded results for the plain seeds stay valid.

use super::config::{self, Choice};
use super::dice::Dice;
use super::evolve::{elements, set_pair};
use xml::{Document, XmlError};

const CLONE_META: [Choice; 9] = [
    (15, "globally-unique", &["true", "false"]),
    (12, "notify", &["true", "false"]),
    (12, "interleave", &["true", "false"]),
    (8, "ordered", &["true", "false"]),
    (10, "clone-max", &["1", "2", "3"]),
    (10, "clone-node-max", &["1", "2"]),
    (8, "promoted-max", &["1", "2"]),
    (8, "promotable", &["true", "false"]),
    (8, "clone-min", &["1", "2"]),
];

/// Separates this random sequence from those of the seed's configuration and history.
const SEQUENCE: u64 = 0x636c_6f6e_6500_0000;

pub(super) fn cib(seed: u64) -> Result<Document, XmlError> {
    let mut doc = config::cib(seed)?;
    let mut dice = Dice::new(seed ^ SEQUENCE);
    for kind in ["primitive", "group", "template", "rsc_defaults"] {
        for owner in elements(&doc, kind) {
            for (percent, name, values) in CLONE_META {
                if dice.chance(percent) {
                    set_pair(&mut doc, owner, "meta_attributes", name, dice.pick(values));
                }
            }
        }
    }
    Ok(doc)
}
