//! Pacemaker Remote: frames on a stream, and the messages that `pacemaker-remoted` receives.

use pacemaker_wire::stream::{Decoder, encode};
use remote::server::{Config, Output, Server};
use xml::Document;

use crate::input::Input;

const LIMIT_BYTES: usize = 1 << 16;

/// The messages in a stream that arrives in pieces of this size, and whether it ends with an error.
fn decode(stream: &[u8], piece: usize) -> (Vec<String>, bool) {
    let (mut decoder, mut messages) = (Decoder::new(LIMIT_BYTES), Vec::new());
    for bytes in stream.chunks(piece) {
        decoder.push(bytes);
        loop {
            match decoder.next_message() {
                Ok(Some(text)) => messages.push(text),
                Ok(None) => break,
                Err(_) => return (messages, true),
            }
        }
    }
    (messages, false)
}

/// The result must not depend on how the stream is split, and a decoded message must survive a round trip.
pub fn stream(data: &[u8]) {
    let mut input = Input(data);
    let piece = usize::from(input.byte()) + 1;
    // A valid header is too hard to guess, so some inputs are changes to a valid frame.
    let mut stream = if input.byte() % 2 == 0 { Vec::new() } else { encode("<a/>".into()).concat() };
    stream.iter_mut().zip(input.bytes()).for_each(|(byte, change)| *byte ^= change);
    stream.extend(input.0);
    let (messages, has_failed) = decode(&stream, usize::MAX);
    assert_eq!(decode(&stream, piece), (messages.clone(), has_failed));
    for text in messages.into_iter().filter(|text| text.len() < LIMIT_BYTES) {
        assert_eq!(decode(&encode(text.clone()).concat(), piece), (vec![text], false));
    }
}

/// Each line is a message from one of two cluster nodes. Every answer must be well-formed.
pub fn remoted(data: &[u8]) {
    let mut server = Server::new(Config { uuid: "u".into(), started_ms: 0, start_state: None });
    (0..2).for_each(|link| server.handle_opened(link, "peer".into()));
    for (line, now_ms) in String::from_utf8_lossy(data).lines().zip((0..).step_by(7_000)) {
        if let Ok(message) = Document::parse(line) {
            server.handle_message(now_ms, 0, u64::from(line.starts_with(' ')), &message);
        }
        server.handle_timeout(now_ms, 0);
        while let Some(output) = server.poll_output() {
            if let Output::Send { text, .. } = output {
                assert!(Document::parse(&text).is_ok(), "{text}");
            }
        }
    }
}
