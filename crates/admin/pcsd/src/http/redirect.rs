//! The answer to plain HTTP on the port for HTTPS: a redirect, and nothing else.

use axum::Router;
use axum::http::uri::Authority;
use axum::http::{HeaderMap, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};

/// The first byte of a TLS connection, which is the type of a handshake record.
pub const TLS_HANDSHAKE: u8 = 0x16;

pub fn router() -> Router {
    Router::new().fallback(|method: Method, uri: Uri, headers: HeaderMap| async move {
        answer(&method, &uri, &headers)
    })
}

/// A request that sends data is refused, because a redirect would hide from its author that it was not encrypted.
fn answer(method: &Method, uri: &Uri, headers: &HeaderMap) -> Response {
    let close = (header::CONNECTION, "close".to_string());
    match location(uri, headers).filter(|_| method == Method::GET || method == Method::HEAD) {
        Some(location) => {
            (StatusCode::TEMPORARY_REDIRECT, [close, (header::LOCATION, location)]).into_response()
        }
        None => (StatusCode::BAD_REQUEST, [close], "This port requires HTTPS.\n").into_response(),
    }
}

/// The same URL with HTTPS; `None` unless the request names a valid host.
fn location(uri: &Uri, headers: &HeaderMap) -> Option<String> {
    let host: Authority = headers.get(header::HOST)?.to_str().ok()?.parse().ok()?;
    let path = uri.path_and_query()?.as_str();
    if host.as_str().contains('@') || !path.starts_with('/') {
        return None;
    }
    Some(format!("https://{host}{path}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_request_for_a_page_of_a_valid_host_is_redirected() {
        let ask = |method, host: &str| {
            let headers = HeaderMap::from_iter([(header::HOST, host.parse().unwrap())]);
            let response = answer(&method, &Uri::from_static("/manage/node?id=n1"), &headers);
            let location =
                response.headers().get(header::LOCATION).map(|it| it.to_str().unwrap().to_string());
            (response.status().as_u16(), location)
        };
        assert_eq!(
            ask(Method::GET, "[fd00::1]:2224"),
            (307, Some("https://[fd00::1]:2224/manage/node?id=n1".into()))
        );
        assert_eq!(ask(Method::POST, "n1:2224"), (400, None));
        for host in ["", "n1/path", "ana@n1", "n1 n2"] {
            assert_eq!(ask(Method::GET, host), (400, None), "{host}");
        }
    }
}
