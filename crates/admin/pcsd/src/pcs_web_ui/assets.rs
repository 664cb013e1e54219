//! Serves the files of pcs-web-ui under `/ui/`, if its package is installed. Its calls are answered by [`super::proxy`] and
//! [`super::setup`].

use std::path::{Component, Path, PathBuf};

use axum::http::{StatusCode, Uri, header};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;

use crate::http::routes::Routes;

/// The package's directory on Debian, and on Red Hat and SUSE.
const PLACES: [&str; 3] =
    ["/usr/share/pcsd/public/ui", "/usr/lib64/pcsd/public/ui", "/usr/lib/pcsd/public/ui"];
const INDEX: &str = "index.html";
/// Everything must come from this node, except for the small images embedded in the style sheet.
const POLICY: &str =
    "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'; form-action 'self'; base-uri 'none'";
/// The large files have a content hash in their names. The others change only with the package.
const KEPT: &str = "private, max-age=3600";
const KINDS: [(&str, &str); 8] = [
    ("html", "text/html; charset=utf-8"),
    ("js", "text/javascript; charset=utf-8"),
    ("css", "text/css; charset=utf-8"),
    ("json", "application/json"),
    ("png", "image/png"),
    ("svg", "image/svg+xml"),
    ("woff", "font/woff"),
    ("woff2", "font/woff2"),
];

pub fn routes() -> Routes {
    Routes::default()
        .route("/ui", get(|| async { Redirect::to("/ui/") }))
        .route("/ui/", get(serve))
        .route("/ui/{*rest}", get(serve))
}

/// The package is looked up on each request, since it may be installed or removed at any time. Without it, users are
/// redirected to Relevo's web UI.
pub async fn serve(address: Uri) -> Response {
    let Some(place) = PLACES.iter().map(Path::new).find(|place| place.join(INDEX).is_file()) else {
        return Redirect::to("/manage").into_response();
    };
    answer(place, address.path().strip_prefix("/ui/").unwrap_or_default()).await
}

async fn answer(place: &Path, asked: &str) -> Response {
    let Some(name) = file(asked) else { return StatusCode::NOT_FOUND.into_response() };
    let Ok(bytes) = tokio::fs::read(place.join(&name)).await else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let kind = KINDS.iter().find(|(end, _)| name.extension().is_some_and(|own| own == *end));
    let kind = (header::CONTENT_TYPE, kind.map_or("application/octet-stream", |(_, kind)| kind));
    let more = if name == Path::new(INDEX) {
        (header::CONTENT_SECURITY_POLICY, POLICY)
    } else {
        (header::CACHE_CONTROL, KEPT)
    };
    ([kind, more], bytes).into_response()
}

/// The file for a URL path. All views share one page, whose script reads the URL.
fn file(asked: &str) -> Option<PathBuf> {
    if !asked.starts_with("static/") && asked != "manifest.json" {
        return Some(INDEX.into());
    }
    let name = PathBuf::from(asked);
    name.components().all(|part| matches!(part, Component::Normal(_))).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(flavor = "current_thread")]
    async fn its_files_are_served_and_no_others() {
        let scratch = tempfile::tempdir().unwrap();
        let folder = scratch.path().join("web-ui");
        let place = folder.join("ui");
        std::fs::create_dir_all(place.join("static")).unwrap();
        for name in ["ui/index.html", "ui/static/main.js", "beside"] {
            std::fs::write(folder.join(name), name).unwrap();
        }
        for (asked, kind, text) in [
            ("", "text/html", "ui/index.html"),
            ("cluster/one/nodes/n1.example.com", "text/html", "ui/index.html"),
            ("../beside", "text/html", "ui/index.html"),
            ("static/main.js", "text/javascript", "ui/static/main.js"),
        ] {
            let answer = answer(&place, asked).await;
            assert!(answer.headers()[header::CONTENT_TYPE].to_str().unwrap().starts_with(kind), "{asked}");
            assert_eq!(axum::body::to_bytes(answer.into_body(), 100).await.unwrap(), text, "{asked}");
        }
        for asked in ["static/../../beside", "static/", "static/none.js"] {
            assert_eq!(answer(&place, asked).await.status(), StatusCode::NOT_FOUND, "{asked}");
        }
    }
}
