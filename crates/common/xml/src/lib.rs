//! An order-preserving arena DOM, used as the in-memory form of the cluster information base (CIB).
//!
//! Read [`Document`] first: an arena of elements, text and comments addressed by [`NodeId`]; [`Element`] is a borrowed
//! cursor over it for reading. Parsing ([`Document::parse`]) limits size and depth and rejects entity declarations.
//! Serialising produces either of Pacemaker's two layouts (one line, or indented by two spaces).

mod digest;
mod dom;
mod element;
mod error;
mod parse;
pub mod patch;
mod write;
mod xpath;

pub use digest::{digest_of_pairs, md5_hex, parameters_text};
pub use dom::{Changes, Columns, Document, Key, NodeId, NodeKind, Row};
pub use element::{Children, Descendants, Element};
pub use error::XmlError;
pub use parse::{MAX_BYTES, MAX_DEPTH, is_packed};
pub use write::{Escapes, escape_attribute};
pub use xpath::{Match, Value, XPath, XPathError};
