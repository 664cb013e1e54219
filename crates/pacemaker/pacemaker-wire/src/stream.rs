//! Frames on a TCP stream, as Pacemaker Remote and remote CIB access use them.
//!
//! The header is in the sender's byte order:
//!
//! | Offset | Type | Content |
//! |---|---|---|
//! | 0 | u32 | `0xBADADBBD` |
//! | 4 | u32 | version, 1 |
//! | 8, 16 | u64 | a counter and flags; neither is used |
//! | 24 | u32 | size of the frame |
//! | 28 | u32 | offset of the payload |
//! | 32 | u32 | size of the payload if it is compressed with bzip2, else 0 |
//! | 36 | u32 | size of the text, with its closing NUL |

use crate::{FrameError, decompress, put_u32, text_of};

pub const HEADER_BYTES: usize = 40;
const MAGIC: u32 = 0xBADA_DBBD;
const VERSION: u32 = 1;

/// Why a stream cannot be read any further.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StreamError {
    #[error("the peer does not speak Pacemaker's protocol")]
    Foreign,
    #[error("the sizes in a message header contradict each other")]
    Sizes,
    #[error("a message of {bytes} bytes exceeds the limit of {limit} bytes")]
    TooLarge { bytes: usize, limit: usize },
    #[error(transparent)]
    Payload(#[from] FrameError),
}

/// The header and the payload of a message. Over TLS they must be sent as separate records: upstream reads a few bytes first,
/// and does not notice the rest of that record until more data arrives.
pub fn encode(text: String) -> [Vec<u8>; 2] {
    let mut payload = text.into_bytes();
    payload.push(0);
    let size = |bytes: usize| u32::try_from(bytes).unwrap_or(u32::MAX);
    let mut header = vec![0; HEADER_BYTES];
    for (offset, value) in [
        (0, MAGIC),
        (4, VERSION),
        (24, size(HEADER_BYTES + payload.len())),
        (28, size(HEADER_BYTES)),
        (36, size(payload.len())),
    ] {
        put_u32(&mut header, offset, value);
    }
    [header, payload]
}

/// Splits received bytes into messages. Memory grows with the bytes that arrive, not with the sizes that headers announce.
#[derive(Debug)]
pub struct Decoder {
    buffer: Vec<u8>,
    /// Where the next frame begins in the buffer.
    start: usize,
    limit: usize,
}

impl Decoder {
    /// `limit` is the size of the largest message, in bytes.
    pub fn new(limit: usize) -> Decoder {
        Decoder { buffer: Vec::new(), start: 0, limit }
    }

    pub fn set_limit(&mut self, limit: usize) {
        self.limit = limit;
    }

    pub fn push(&mut self, bytes: &[u8]) {
        self.buffer.drain(..std::mem::take(&mut self.start));
        self.buffer.extend_from_slice(bytes);
    }

    /// Whether part of a message has arrived.
    pub fn is_within_message(&self) -> bool {
        self.start < self.buffer.len()
    }

    /// The next complete message.
    ///
    /// # Errors
    /// As soon as a header is invalid, without waiting for its payload.
    pub fn next_message(&mut self) -> Result<Option<String>, StreamError> {
        let pending = self.buffer.get(self.start..).unwrap_or_default();
        let Some(magic) = pending.first_chunk() else { return Ok(None) };
        let orders = [u32::from_le_bytes, u32::from_be_bytes];
        let read = orders.into_iter().find(|read| read(*magic) == MAGIC).ok_or(StreamError::Foreign)?;
        let Some(header) = pending.first_chunk::<HEADER_BYTES>() else { return Ok(None) };
        let field = |at: usize| read([header[at], header[at + 1], header[at + 2], header[at + 3]]) as usize;
        let [total, offset, packed, plain] = [24, 28, 32, 36].map(field);
        let bytes = total.saturating_sub(HEADER_BYTES).max(plain);
        if bytes > self.limit {
            return Err(StreamError::TooLarge { bytes, limit: self.limit });
        }
        if offset < HEADER_BYTES || total.checked_sub(offset) != Some(if packed > 0 { packed } else { plain })
        {
            return Err(StreamError::Sizes);
        }
        let Some(payload) = pending.get(offset..total) else { return Ok(None) };
        let text = if packed > 0 { text_of(&decompress(payload, plain)?)? } else { text_of(payload)? };
        self.start += total;
        if !self.is_within_message() {
            // A large message must not keep its memory for the life of the connection.
            (self.buffer, self.start) = (Vec::new(), 0);
        }
        Ok(Some(text))
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failure by panicking")]
mod tests {
    use super::*;

    fn frame(order: fn(u32) -> [u8; 4], [total, offset, packed, plain]: [u32; 4], payload: &[u8]) -> Vec<u8> {
        let mut bytes = [0xBADA_DBBD, 1, 0, 0, 0, 0, total, offset, packed, plain].map(order).concat();
        bytes.extend(payload);
        bytes
    }

    fn first(bytes: &[u8]) -> Result<Option<String>, StreamError> {
        let mut decoder = Decoder::new(1_000);
        decoder.push(bytes);
        decoder.next_message()
    }

    #[test]
    fn both_byte_orders_are_read_and_ours_is_written() {
        for order in [u32::to_le_bytes, u32::to_be_bytes] {
            assert_eq!(first(&frame(order, [45, 40, 0, 5], b"<a/>\0")), Ok(Some("<a/>".into())));
        }
        assert_eq!(encode("<a/>".into()).concat(), frame(u32::to_ne_bytes, [45, 40, 0, 5], b"<a/>\0"));
    }

    #[test]
    fn messages_survive_any_splitting() {
        let bytes = [encode("<a/>".into()).concat(), encode("<b>ñ</b>".into()).concat()].concat();
        for size in 1..=bytes.len() {
            let (mut decoder, mut found) = (Decoder::new(100), Vec::new());
            for chunk in bytes.chunks(size) {
                decoder.push(chunk);
                found.extend(std::iter::from_fn(|| decoder.next_message().unwrap()));
            }
            assert_eq!(found, ["<a/>", "<b>ñ</b>"]);
            assert!(!decoder.is_within_message());
        }
    }

    #[test]
    fn a_bad_header_is_refused_before_its_payload_arrives() {
        let header = |sizes| first(&frame(u32::to_le_bytes, sizes, b""));
        assert_eq!(first(b"GET "), Err(StreamError::Foreign));
        assert_eq!(header([1_041, 40, 0, 1_001]), Err(StreamError::TooLarge { bytes: 1_001, limit: 1_000 }));
        assert_eq!(header([45, 40, 0, 9]), Err(StreamError::Sizes));
        assert_eq!(header([20, 15, 0, 5]), Err(StreamError::Sizes));
        assert_eq!(header([45, 40, 0, 5]), Ok(None));
    }

    #[test]
    fn a_compressed_message_may_not_exceed_its_announced_size() {
        let packed = crate::compress(&[b'x'; 900]).unwrap();
        let size = u32::try_from(packed.len()).unwrap();
        let announced = |plain| first(&frame(u32::to_le_bytes, [40 + size, 40, size, plain], &packed));
        assert_eq!(announced(901), Ok(Some("x".repeat(900))));
        assert_eq!(announced(100), Err(FrameError::TooLarge(100).into()));
    }
}
