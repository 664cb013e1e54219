//! XML parsing errors.

/// Why input was rejected. Rejected input changes nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum XmlError {
    /// The text is not well-formed; the position is in bytes from its start.
    #[error("not well-formed XML at byte {position}: {message}")]
    Malformed { position: u64, message: String },
    /// There is no element at all.
    #[error("the document is empty: an XML element is expected")]
    Empty,
    /// A document type with declarations, or a reference to an entity that XML does not predefine.
    #[error("entity declarations and references are not accepted ({0})")]
    Entity(String),
    /// Elements nested deeper than [`crate::MAX_DEPTH`].
    #[error("elements are nested deeper than {0} levels")]
    TooDeep(usize),
    /// More bytes than [`crate::MAX_BYTES`].
    #[error("the text has {0} bytes; at most {max} are accepted", max = crate::MAX_BYTES)]
    TooLarge(usize),
    /// Compressed data that expand to more than [`base::MAX_STREAM_BYTES`].
    #[error("the decompressed data exceeds the limit of {} MiB; if it is a valid CIB, decompress the file first", base::MAX_STREAM_BYTES >> 20)]
    TooLargeDecompressed,
    /// The bytes cannot be decoded: the compression or encoding is unknown, or the data is corrupt.
    #[error("{0}")]
    Form(String),
}
