//! Interned element and attribute names. A document uses a few names many times.

use hashbrown::{DefaultHashBuilder, HashTable};
use std::hash::BuildHasher;

use super::span::Span;

/// Up to this many names are searched linearly; beyond that, a hash table is built. Messages and results are numerous and
/// have few names, so they avoid the table.
const FEW_NAMES: usize = 32;

/// Number of bits in a [`Name`] that depend only on its characters.
const TAG_BITS: u32 = 5;

/// A name's index in [`Names`], plus a few tag bits derived from its characters that decide most comparisons. The index bits
/// are enough for all names in 1 GiB of input.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Name(u32);

impl Name {
    /// Reserved value for text nodes.
    pub(crate) const TEXT: Name = Name(u32::MAX);
    /// Reserved value for comments.
    pub(crate) const COMMENT: Name = Name(u32::MAX - 1);

    pub(crate) fn is_element(self) -> bool {
        self.0 < Name::COMMENT.0
    }

    /// Its index in [`Names`]. Indices are consecutive from 0.
    pub(crate) fn index(self) -> usize {
        (self.0 >> TAG_BITS) as usize
    }
}

/// A lookup key: the name and the tag computed from it.
#[derive(Clone, Copy)]
pub(crate) struct Wanted<'a> {
    letters: &'a str,
    tag: u32,
}

impl<'a> Wanted<'a> {
    pub(crate) fn new(letters: &'a str) -> Self {
        Wanted { letters, tag: tag(letters) }
    }
}

fn tag(letters: &str) -> u32 {
    let bytes = letters.as_bytes();
    let [first, .., last] = bytes else { return bytes.len() as u32 };
    let mixed = (bytes.len() as u32).wrapping_mul(7).wrapping_add(u32::from(*first) ^ u32::from(*last) << 2);
    mixed & ((1 << TAG_BITS) - 1)
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Names {
    letters: String,
    spans: Vec<Span>,
    /// Name indices by hash; empty while there are few names.
    table: HashTable<u32>,
    hasher: DefaultHashBuilder,
}

impl Names {
    pub(crate) fn len(&self) -> usize {
        self.spans.len()
    }

    /// The name as a string; "" for text and comments.
    pub(crate) fn letters(&self, name: Name) -> &str {
        self.spans.get(name.index()).map_or("", |span| span.of(&self.letters))
    }

    pub(crate) fn is(&self, name: Name, wanted: Wanted<'_>) -> bool {
        name.0 & ((1 << TAG_BITS) - 1) == wanted.tag && self.letters(name) == wanted.letters
    }

    pub(crate) fn find(&self, letters: &str) -> Option<Name> {
        let index = if self.spans.len() <= FEW_NAMES {
            let is_it = |span: &Span| span.len as usize == letters.len() && span.of(&self.letters) == letters;
            self.spans.iter().position(is_it)? as u32
        } else {
            let hash = self.hasher.hash_one(letters.as_bytes());
            *self.table.find(hash, |index| self.nth(*index) == letters)?
        };
        Some(Name(index << TAG_BITS | tag(letters)))
    }

    pub(crate) fn intern(&mut self, letters: &str) -> Name {
        self.find(letters).unwrap_or_else(|| self.add(letters))
    }

    /// Adds a name that [`Names::find`] did not find.
    pub(crate) fn add(&mut self, letters: &str) -> Name {
        let index = self.spans.len() as u32;
        let name = Name(index << TAG_BITS | tag(letters));
        // Memory runs out long before this can fail, but a wrapped index would make two names equal.
        assert!(name.is_element() && name.index() == index as usize, "more names than a document can have");
        self.spans.push(Span::append(&mut self.letters, letters));
        match self.spans.len() {
            0..=FEW_NAMES => {}
            count if count == FEW_NAMES + 1 => (0..count as u32).for_each(|index| self.enter(index)),
            _ => self.enter(index),
        }
        name
    }

    fn nth(&self, index: u32) -> &str {
        self.spans.get(index as usize).map_or("", |span| span.of(&self.letters))
    }

    fn enter(&mut self, index: u32) {
        let hash = |index: &u32| {
            let span = self.spans.get(*index as usize).copied().unwrap_or_default();
            self.hasher.hash_one(span.of(&self.letters).as_bytes())
        };
        self.table.insert_unique(hash(&index), index, hash);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_found_again_whether_few_or_many() {
        let mut names = Names::default();
        for round in 0..2 {
            for number in 0..1_000 {
                let letters = format!("name-{number}");
                assert_eq!(names.find(&letters).is_some(), round == 1);
                let name = names.intern(&letters);
                assert_eq!(names.letters(name), letters);
                assert!(names.is(name, Wanted::new(&letters)));
                assert!(!names.is(name, Wanted::new("name")));
            }
        }
        assert_eq!(names.spans.len(), 1_000);
        assert_eq!(names.letters(Name::TEXT), "");
    }
}
