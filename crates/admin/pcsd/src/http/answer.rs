//! Plain-text responses.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::json;

/// The status and body of a response.
#[derive(Debug)]
pub struct Answer {
    pub code: u16,
    pub text: String,
}

impl Answer {
    pub fn ok(text: impl Into<String>) -> Answer {
        Answer { code: 200, text: text.into() }
    }

    pub fn bad(text: impl Into<String>) -> Answer {
        Answer { code: 400, text: text.into() }
    }

    pub fn denied() -> Answer {
        Answer { code: 403, text: "Permission denied".into() }
    }
}

impl IntoResponse for Answer {
    fn into_response(self) -> Response {
        let code = StatusCode::from_u16(self.code).unwrap_or(StatusCode::BAD_GATEWAY);
        (code, self.text).into_response()
    }
}

pub fn unauthorized() -> Response {
    (StatusCode::UNAUTHORIZED, json!({"notauthorized": "true"}).to_string()).into_response()
}
