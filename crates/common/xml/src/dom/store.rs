//! Storage for a document's attributes and text: a part shared between copies, and a private part for later additions.

use std::sync::Arc;

use super::Attribute;
use super::span::Span;

/// The underlying container of a [`Store`].
pub(super) trait Block: Default {
    fn size(&self) -> usize;
    fn with_room(size: usize) -> Self;
    /// Appends the contents of another block.
    fn take_in(&mut self, other: &Self);
    fn clear(&mut self);
}

impl Block for String {
    fn size(&self) -> usize {
        self.len()
    }

    fn with_room(size: usize) -> Self {
        String::with_capacity(size)
    }

    fn take_in(&mut self, other: &Self) {
        self.push_str(other);
    }

    fn clear(&mut self) {
        String::clear(self);
    }
}

impl Block for Vec<Attribute> {
    fn size(&self) -> usize {
        self.len()
    }

    fn with_room(size: usize) -> Self {
        Vec::with_capacity(size)
    }

    fn take_in(&mut self, other: &Self) {
        self.extend_from_slice(other);
    }

    fn clear(&mut self) {
        Vec::clear(self);
    }
}

/// Append-only storage. A span lies entirely in one of the two parts.
#[derive(Debug, Default)]
pub(super) struct Store<B> {
    shared: Option<Arc<B>>,
    /// Size of the shared part, which is the offset of the private part.
    border: usize,
    own: B,
}

/// Reserves spare capacity, because most copies are then modified slightly.
impl<B: Block> Clone for Store<B> {
    fn clone(&self) -> Self {
        let mut own = B::with_room(self.own.size() + self.len() / 64 + 8);
        own.take_in(&self.own);
        Store { shared: self.shared.clone(), border: self.border, own }
    }
}

impl<B: Block> Store<B> {
    pub(super) fn new(own: B) -> Self {
        Store { shared: None, border: 0, own }
    }

    pub(super) fn len(&self) -> usize {
        self.border + self.own.size()
    }

    /// Lets later copies share the current contents. The cost is proportional to what was added since the last call. While a
    /// copy still holds the shared part, it is extended only if the additions justify allocating a new one.
    pub(super) fn share(&mut self) {
        if self.own.size() == 0 {
            return;
        }
        let len = self.len();
        match &mut self.shared {
            None => self.shared = Some(Arc::new(std::mem::take(&mut self.own))),
            Some(shared) => match Arc::get_mut(shared) {
                Some(all) => all.take_in(&self.own),
                None if self.own.size() > self.border / 2 => {
                    let mut all = B::with_room(len + len / 8);
                    all.take_in(shared);
                    all.take_in(&self.own);
                    *shared = Arc::new(all);
                }
                None => return,
            },
        }
        self.own.clear();
        self.border = len;
    }

    pub(super) fn parts(&self) -> impl Iterator<Item = &B> {
        self.shared.as_deref().into_iter().chain([&self.own])
    }

    /// Whether both stores hold this span in the same memory.
    pub(super) fn shares(&self, other: &Self, span: Span) -> bool {
        let both = self.shared.as_ref().zip(other.shared.as_ref());
        !self.is_own(span) && both.is_some_and(|(ours, theirs)| Arc::ptr_eq(ours, theirs))
    }

    fn is_own(&self, span: Span) -> bool {
        span.start as usize >= self.border
    }

    #[inline]
    fn part(&self, span: Span) -> (&B, std::ops::Range<usize>) {
        match &self.shared {
            Some(shared) if !self.is_own(span) => (shared, span.range()),
            _ => (&self.own, self.own_range(span)),
        }
    }

    fn own_range(&self, span: Span) -> std::ops::Range<usize> {
        let start = (span.start as usize).saturating_sub(self.border);
        start..start + span.len as usize
    }
}

impl Store<String> {
    #[inline]
    pub(super) fn get(&self, span: Span) -> &str {
        let (part, range) = self.part(span);
        part.get(range).unwrap_or("")
    }

    /// Appends text and returns its span.
    pub(super) fn append(&mut self, text: &str) -> Span {
        let span = Span::new(self.len(), text.len());
        self.own.push_str(text);
        span
    }

    pub(super) fn reserve(&mut self, bytes: usize) {
        self.own.reserve(bytes);
    }
}

impl Store<Vec<Attribute>> {
    #[inline]
    pub(super) fn get(&self, span: Span) -> &[Attribute] {
        let (part, range) = self.part(span);
        part.get(range).unwrap_or(&[])
    }

    pub(super) fn push(&mut self, attribute: Attribute) {
        self.own.push(attribute);
    }

    pub(super) fn reserve(&mut self, entries: usize) {
        self.own.reserve(entries);
    }

    /// Whether an entry can be appended to this span, which must be at the end of the private part.
    pub(super) fn can_grow(&self, span: Span) -> bool {
        self.is_own(span) && span.end() == self.len()
    }

    /// Copies entries to the end and returns their new span.
    pub(super) fn repeat(&mut self, span: Span) -> Span {
        let copy = Span::new(self.len(), span.len as usize);
        match &self.shared {
            Some(shared) if !self.is_own(span) => {
                self.own.extend_from_slice(shared.get(span.range()).unwrap_or(&[]));
            }
            _ => {
                let range = self.own_range(span);
                self.own.extend_from_within(range);
            }
        }
        copy
    }

    /// Mutable access to entries. Shared entries are first copied to the end; the second value is their current span.
    pub(super) fn get_mut(&mut self, span: Span) -> (&mut [Attribute], Span) {
        let span = if self.is_own(span) { span } else { self.repeat(span) };
        let range = self.own_range(span);
        (self.own.get_mut(range).unwrap_or(&mut []), span)
    }
}
