//! Reads cookies, headers and bodies of requests.

use std::collections::HashMap;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, StatusCode, header};

use crate::http::connections::REQUEST_TIMEOUT;

/// The maximum body size of a login request, in bytes.
const MAX_LOGIN_BYTES: usize = 16 << 10;

pub fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let all = headers.get_all(header::COOKIE).iter().filter_map(|value| value.to_str().ok());
    let mut pairs = all.flat_map(|line| line.split(';')).filter_map(|pair| pair.trim().split_once('='));
    pairs.find(|(key, _)| *key == name).map(|(_, value)| value)
}

/// Reads a body within limits on size and time.
pub async fn read_body(body: Body, limit_bytes: usize, limit: Duration) -> Result<Bytes, StatusCode> {
    match tokio::time::timeout(limit, axum::body::to_bytes(body, limit_bytes)).await {
        Ok(Ok(bytes)) => Ok(bytes),
        Ok(Err(_)) => Err(StatusCode::PAYLOAD_TOO_LARGE),
        Err(_) => Err(StatusCode::REQUEST_TIMEOUT),
    }
}

/// The form fields of an unauthenticated request.
pub async fn login_form(body: Body) -> Result<HashMap<String, String>, StatusCode> {
    read_body(body, MAX_LOGIN_BYTES, REQUEST_TIMEOUT).await.map(|body| fields(&body))
}

/// The fields of a form; other bodies have none. If a name is repeated, the last value counts, except that the values of a
/// list (`ids[]`) are joined with newlines.
pub fn fields(body: &[u8]) -> HashMap<String, String> {
    let mut all: HashMap<String, String> = HashMap::new();
    for (name, value) in form_urlencoded::parse(body).into_owned() {
        match all.get_mut(&name).filter(|_| name.ends_with("[]")) {
            Some(list) => {
                list.push('\n');
                list.push_str(&value);
            }
            None => {
                all.insert(name, value);
            }
        }
    }
    all
}

/// A field of a form as bytes.
pub fn binary_field(body: &[u8], name: &str) -> Option<Vec<u8>> {
    let mut pairs = body.split(|byte| *byte == b'&').map(|pair| pair.splitn(2, |byte| *byte == b'='));
    let value =
        pairs.find_map(|mut pair| (pair.next() == Some(name.as_bytes())).then(|| pair.next()).flatten())?;
    let digit = |at: usize| {
        value.get(at).and_then(|byte| char::from(*byte).to_digit(16)).and_then(|n| u8::try_from(n).ok())
    };
    let (mut bytes, mut at) = (Vec::with_capacity(value.len()), 0);
    while let Some(byte) = value.get(at) {
        let (decoded, length) = match (byte, digit(at + 1), digit(at + 2)) {
            (b'%', Some(high), Some(low)) => (high << 4 | low, 3),
            (b'+', ..) => (b' ', 1),
            _ => (*byte, 1),
        };
        bytes.push(decoded);
        at += length;
    }
    Some(bytes)
}

/// Whether the browser marks the request as coming from another site. Such requests are rejected, to prevent CSRF.
pub fn is_cross_site(headers: &HeaderMap) -> bool {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    if let Some(site) = text("sec-fetch-site") {
        return !matches!(site, "same-origin" | "none");
    }
    // Older browsers send only the origin.
    match (text("origin"), text("host")) {
        (Some(origin), Some(host)) => origin.split_once("://").is_none_or(|(_, rest)| rest != host),
        _ => false,
    }
}

/// Whether a script of our own origin sent the request. Forms, links and other sites' scripts cannot set this header.
pub fn is_script(headers: &HeaderMap) -> bool {
    headers.get("x-requested-with").is_some_and(|value| value == "XMLHttpRequest")
}

/// Why the JSON in a form cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum DataError {
    #[error("'data_json' is missing")]
    Missing,
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    /// What was expected instead.
    #[error("{0}")]
    Shape(&'static str),
}

/// The JSON in the field `data_json`.
pub fn data(form: &HashMap<String, String>) -> Result<serde_json::Value, DataError> {
    Ok(serde_json::from_str(form.get("data_json").ok_or(DataError::Missing)?)?)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Encodes a form as a browser or curl would, optionally escaping characters that need no escape.
    fn written(pairs: &[(String, String)], escape_all: bool) -> String {
        let word = |text: &str| -> String {
            let one = |byte: u8| match byte {
                b' ' if !escape_all => "+".to_owned(),
                b'a'..=b'z' | b'0'..=b'9' if !escape_all => char::from(byte).to_string(),
                _ if escape_all => format!("%{byte:02x}"),
                _ => format!("%{byte:02X}"),
            };
            text.bytes().map(one).collect()
        };
        let pairs: Vec<String> =
            pairs.iter().map(|(key, value)| format!("{}={}", word(key), word(value))).collect();
        pairs.join("&")
    }

    proptest! {
        /// Any text survives decoding, and the last value of a repeated name counts.
        #[test]
        fn forms(pairs in proptest::collection::vec(("[a-c&=%+ é]{0,3}", "\\PC{0,12}"), 0..6), escape_all: bool) {
            let model: HashMap<String, String> = pairs.iter().cloned().collect();
            prop_assert_eq!(fields(written(&pairs, escape_all).as_bytes()), model);
        }

        /// Binary values survive decoding.
        #[test]
        fn fields_of_bytes(bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
            let text: String = form_urlencoded::byte_serialize(&bytes).collect();
            prop_assert_eq!(binary_field(format!("a=b&x={text}").as_bytes(), "x"), Some(bytes));
        }

        /// Any body can be parsed, and has no more fields than separators.
        #[test]
        fn any_body(body in proptest::collection::vec(prop_oneof![any::<u8>(), Just(b'%'), Just(b'&'), Just(b'=')], 0..80)) {
            let parts = body.split(|byte| *byte == b'&').filter(|part| !part.is_empty()).count();
            let read = fields(&body);
            prop_assert!(read.len() <= parts);
            prop_assert_eq!(read.is_empty(), parts == 0);
        }
    }

    #[test]
    fn cross_site_requests_are_detected() {
        let from = |pairs: &[(&'static str, &'static str)]| {
            let mut headers = HeaderMap::new();
            for (name, value) in pairs {
                headers.insert(*name, value.parse().unwrap());
            }
            is_cross_site(&headers)
        };
        assert!(!from(&[("host", "nodo1:2224")]), "curl says nothing");
        assert!(!from(&[("sec-fetch-site", "same-origin"), ("origin", "https://nodo1:2224")]));
        assert!(from(&[("sec-fetch-site", "cross-site")]));
        assert!(from(&[("sec-fetch-site", "same-site")]), "another port of this host");
        assert!(!from(&[("host", "nodo1:2224"), ("origin", "https://nodo1:2224")]));
        assert!(from(&[("host", "nodo1:2224"), ("origin", "https://evil.example")]));
        assert!(from(&[("host", "nodo1:2224"), ("origin", "null")]));
    }
}
