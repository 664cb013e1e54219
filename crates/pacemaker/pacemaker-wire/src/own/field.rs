//! Typed attributes of a message, and the notation of plain values.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use base::NodeId;
use xml::{Document, Element};

/// A value that an attribute can hold.
pub trait Value: Sized {
    fn encode(&self) -> String;

    /// Returns `None` if the text is malformed.
    fn decode(text: &str) -> Option<Self>;
}

/// An attribute with a value of type `T`.
#[derive(Debug)]
pub struct Field<T> {
    pub name: &'static str,
    value: PhantomData<T>,
}

impl<T: Value> Field<T> {
    pub(super) const fn new(name: &'static str) -> Self {
        Field { name, value: PhantomData }
    }

    pub fn is_in(&self, element: Element<'_>) -> bool {
        element.attr(self.name).is_some()
    }

    /// Returns `None` if the attribute is absent or malformed.
    pub fn read(&self, element: Element<'_>) -> Option<T> {
        T::decode(element.attr(self.name)?)
    }

    /// Sets the attribute on the root of a message.
    pub fn write(&self, message: &mut Document, value: &T) {
        self.write_at(message, message.root(), value);
    }

    pub fn write_at(&self, message: &mut Document, element: xml::NodeId, value: &T) {
        message.set_attr(element, self.name, &value.encode());
    }

    /// The name and text, for a message that is built from a list of attributes.
    pub fn attribute(&self, value: &T) -> (&'static str, String) {
        (self.name, value.encode())
    }
}

/// An attribute whose presence is all that counts.
#[derive(Debug)]
pub struct Flag {
    pub name: &'static str,
    text: &'static str,
}

impl Flag {
    pub(super) const fn new(name: &'static str, text: &'static str) -> Self {
        Flag { name, text }
    }

    pub fn is_in(&self, element: Element<'_>) -> bool {
        element.attr(self.name).is_some()
    }

    /// Sets the attribute on the root of a message.
    pub fn set(&self, message: &mut Document) {
        self.set_at(message, message.root());
    }

    pub fn set_at(&self, message: &mut Document, element: xml::NodeId) {
        message.set_attr(element, self.name, self.text);
    }

    /// The name and text, for a message that is built from a list of attributes.
    pub fn attribute(&self) -> (&'static str, String) {
        (self.name, self.text.to_string())
    }
}

macro_rules! in_standard_notation {
    ($($kind:ty),*) => {$(
        impl Value for $kind {
            fn encode(&self) -> String {
                self.to_string()
            }

            fn decode(text: &str) -> Option<Self> {
                text.parse().ok()
            }
        }
    )*};
}
in_standard_notation!(String, u64, i64, NodeId);

impl Value for bool {
    fn encode(&self) -> String {
        self.to_string()
    }

    fn decode(text: &str) -> Option<bool> {
        Some(base::is_true(text))
    }
}

/// Items are separated by spaces. A malformed item is skipped.
impl<T: Value> Value for Vec<T> {
    fn encode(&self) -> String {
        self.iter().map(T::encode).collect::<Vec<_>>().join(" ")
    }

    fn decode(text: &str) -> Option<Self> {
        Some(text.split_whitespace().filter_map(T::decode).collect())
    }
}

impl Value for BTreeSet<NodeId> {
    fn encode(&self) -> String {
        self.iter().copied().collect::<Vec<_>>().encode()
    }

    fn decode(text: &str) -> Option<Self> {
        Vec::decode(text).map(BTreeSet::from_iter)
    }
}

/// A named value, as in `n1=1`.
impl<T: Value> Value for (String, T) {
    fn encode(&self) -> String {
        format!("{}={}", self.0, self.1.encode())
    }

    fn decode(text: &str) -> Option<Self> {
        let (name, value) = text.rsplit_once('=')?;
        Some((name.to_string(), T::decode(value)?))
    }
}
