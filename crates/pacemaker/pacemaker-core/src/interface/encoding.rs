//! How inputs and saved state are written as JSON, with documents as XML in it.

use cib::{Epochs, Kept};
use serde::{Deserialize, Serialize};
use xml::Document;

/// [`Kept`] in a recording.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Kept")]
pub(crate) struct KeptOnDisk {
    epochs: Epochs,
}

/// Swaps single and double quotes, so that JSON need not escape the XML's. The result is still valid XML, and swapping again
/// restores the text.
fn swap_quotes(text: &str) -> String {
    let turn = |c| match c {
        '"' => '\'',
        '\'' => '"',
        c => c,
    };
    text.chars().map(turn).collect()
}

fn read<E: serde::de::Error>(text: &str) -> Result<Document, E> {
    Document::parse(&swap_quotes(text)).map_err(|error| E::custom(format!("its XML is corrupt: {error}")))
}

/// A document as text.
pub(crate) mod text {
    use serde::{Deserialize, Deserializer, Serializer};

    use super::{Document, read, swap_quotes};

    pub fn serialize<S: Serializer>(document: &Document, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&swap_quotes(&document.to_text()))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Document, D::Error> {
        read(&String::deserialize(from)?)
    }
}

/// A document as text, if there is one.
pub(crate) mod maybe {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::{Document, read, swap_quotes};

    pub fn serialize<S: Serializer>(document: &Option<Document>, to: S) -> Result<S::Ok, S::Error> {
        document.as_ref().map(|document| swap_quotes(&document.to_text())).serialize(to)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Document>, D::Error> {
        Option::<String>::deserialize(from)?.map(|text| read(&text)).transpose()
    }
}

/// A user's groups, in the notation of the messages between nodes.
pub(crate) mod group_names {
    use pacemaker_wire::own::Value;
    use pacemaker_wire::own::cib::GroupNames;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub fn serialize<S: Serializer>(names: &Option<Vec<String>>, to: S) -> Result<S::Ok, S::Error> {
        names.clone().map(|names| GroupNames(names).encode()).serialize(to)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Vec<String>>, D::Error> {
        let text = Option::<String>::deserialize(from)?;
        Ok(text.and_then(|text| GroupNames::decode(&text)).map(|names| names.0))
    }
}
