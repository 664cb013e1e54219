//! A part of a buffer, in half the space of a slice.

/// Start and length, in bytes of a text or in entries of a list.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Span {
    pub(crate) start: u32,
    pub(crate) len: u32,
}

impl Span {
    pub(crate) fn new(start: usize, len: usize) -> Span {
        Span { start: narrow(start), len: narrow(len) }
    }

    /// Appends text to a buffer and returns its span.
    pub(crate) fn append(buffer: &mut String, text: &str) -> Span {
        let span = Span::new(buffer.len(), text.len());
        buffer.push_str(text);
        span
    }

    #[inline]
    pub(crate) fn of(self, buffer: &str) -> &str {
        buffer.get(self.range()).unwrap_or("")
    }

    #[inline]
    pub(crate) fn range(self) -> std::ops::Range<usize> {
        self.start as usize..self.end()
    }

    pub(crate) fn end(self) -> usize {
        self.start as usize + self.len as usize
    }
}

/// A document cannot exceed 4 GiB: input is limited to at most 1 GiB, and dead content never exceeds live content. Overflow
/// is therefore treated like a vector running out of memory.
fn narrow(value: usize) -> u32 {
    assert!(value <= u32::MAX as usize, "a document of more than 4 GiB");
    value as u32
}
