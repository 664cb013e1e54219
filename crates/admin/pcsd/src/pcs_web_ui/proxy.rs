//! `/managec/CLUSTER/…`, through which pcs-web-ui reaches any listed cluster. A call is tried on each node of that cluster
//! in turn, on behalf of the logged-in user. Those nodes check the user's permissions.

use std::sync::Arc;
use std::time::Duration;

use axum::extract;
use axum::extract::{Extension, RawQuery, Request, State};
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use privileges::Privilege;
use serde_json::{Value, json};
use web::Form;

use crate::auth::access;
use crate::auth::user::User;
use crate::http::answer::Answer;
use crate::http::connections::Peer;
use crate::http::identity::{body, script_user};
use crate::http::routes::Routes;
use crate::peers::forward::{Reply, ask_node, check_auth, tokens_request};
use crate::peers::{clusters, overview};
use crate::state::{App, AppState};

/// The timeout for one node, as in upstream.
const LIMIT: Duration = Duration::from_secs(30);
/// The timeout for calls that start or stop services. They are slow, and trying the next node would run them twice.
const LONG: Duration = Duration::from_secs(600);
const SLOW_CALLS: [&str; 6] = [
    "remote/cluster_start",
    "remote/cluster_stop",
    "remote/cluster_destroy",
    "remote/remove_resource",
    "api/v1/cluster-remove-nodes/v1",
    "api/v1/resource-move-autoclean/v1",
];
/// The timeout for checking that a node is reachable.
const CHECK_AUTH_TIMEOUT: Duration = Duration::from_secs(3);
/// The maximum nesting depth of a field name. No form needs more.
const LEVELS_MAX: usize = 4;
/// Like a server error, this response causes the next node to be tried.
const NO_CLUSTER: &str = r#"{"pacemaker_not_running":true}"#;

pub fn routes() -> Routes {
    Routes::default().route("/managec/{cluster}/{*call}", get(call).post(call))
}

async fn call(
    State(shared): App,
    Extension(peer): Extension<Peer>,
    extract::Path((cluster, call)): extract::Path<(String, String)>,
    RawQuery(query): RawQuery,
    request: Request,
) -> Response {
    let headers = request.headers().clone();
    let user = match script_user(&shared, &peer, &headers).await {
        Ok(user) => user,
        Err(refusal) => return refusal,
    };
    let nodes = match clusters::nodes(&shared.directory, &cluster) {
        Ok(Some(nodes)) => nodes,
        Ok(None) => return (StatusCode::NOT_FOUND, "Unknown cluster").into_response(),
        Err(error) => return (StatusCode::BAD_REQUEST, error.to_string()).into_response(),
    };
    let method = request.method().clone();
    let kind =
        headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default().to_string();
    let body = match body(&shared, &user, request.into_body()).await {
        Ok(body) => body,
        Err(code) => return code.into_response(),
    };
    let call = call.trim_matches('/');
    let is_change = method == Method::POST;
    let asked = Target { shared: &shared, user: &user, cluster: &cluster, nodes };
    let question = pcsd_client::Request { method, path: String::new(), content_type: kind, body };
    let answer = asked.answer(call, query.as_deref().unwrap_or_default(), question).await;
    if is_change || answer.code != 200 {
        let from = peer.address;
        let text = format!("{call} in cluster '{cluster}' by '{}' from {from}: {}", user.name, answer.code);
        shared.log.info(&text);
    }
    answer.into_response()
}

/// The target cluster and the user of a call.
struct Target<'a> {
    shared: &'a Arc<AppState>,
    user: &'a User,
    cluster: &'a str,
    nodes: Vec<String>,
}

impl Target<'_> {
    /// Most calls map directly to the `/remote/` call of the same name. The others are converted.
    async fn answer(&self, call: &str, query: &str, question: pcsd_client::Request) -> Answer {
        let fields = Form::parse(&String::from_utf8_lossy(&question.body));
        let is_change = question.method == Method::POST;
        let may = |privilege| access::may(&self.shared.directory, self.user, privilege);
        match call {
            "cluster_status" if !is_change => self.state().await,
            "get_resource_agent_metadata" | "get_fence_agent_metadata" if !is_change => {
                let name = if call.contains("fence") { "fence_agent" } else { "resource_agent" };
                let agent = Form::parse(query);
                let query = form_urlencoded::Serializer::new(String::new())
                    .append_pair(name, agent.text("agent"))
                    .finish();
                self.first(self.user, &pcsd_client::Request::get(format!("remote/{call}?{query}"))).await
            }
            "permissions_save" if is_change => {
                let data = nested(&fields).to_string();
                self.first(
                    self.user,
                    &pcsd_client::Request::form("remote/set_permissions", &[("json_data", &data)]),
                )
                .await
            }
            "fix_auth_of_cluster" if is_change && !may(Privilege::AuthenticateHosts) => Answer::denied(),
            "fix_auth_of_cluster" if is_change => {
                let answer = self.send_tokens(&User::superuser(), &self.nodes).await;
                match answer.code {
                    200 => Answer::ok("Authentication of nodes in cluster should be fixed."),
                    _ => Answer::bad("Authentication failed."),
                }
            }
            "send-known-hosts" if is_change && !may(Privilege::Administer) => {
                Answer { code: 403, text: "Permission denied.".into() }
            }
            "send-known-hosts" if is_change => {
                let names: Vec<String> = form_urlencoded::parse(&question.body)
                    .filter(|(name, _)| name == "node_names[]")
                    .map(|(_, value)| value.into_owned())
                    .collect();
                let answer = self.send_tokens(self.user, &names).await;
                Answer::ok(if answer.code == 200 { "success" } else { "error" })
            }
            _ => match path(call) {
                Some(path) => {
                    let mark = if query.is_empty() { "" } else { "?" };
                    self.first(
                        self.user,
                        &pcsd_client::Request { path: format!("{path}{mark}{query}"), ..question },
                    )
                    .await
                }
                None => Answer { code: 404, text: r#"{"error":"unknown command"}"#.into() },
            },
        }
    }

    /// The response of the first node that can answer.
    async fn first(&self, user: &User, question: &pcsd_client::Request) -> Answer {
        let limit = if SLOW_CALLS.contains(&question.path.as_str()) { LONG } else { LIMIT };
        let mut last = Reply::NotAuthorized;
        for node in self.in_turn().await {
            let reply = ask_node(&self.shared.directory, node, user, question, limit).await;
            if let Reply::Unreachable(reason) = &reply {
                self.shared.log.info(&format!("No response from {node} to {}: {reason}", question.path));
            }
            match reply {
                Reply::Answer(answer) if !matches!(answer.code, 404 | 500..) && !is_stopped(&answer) => {
                    return answer;
                }
                reply @ Reply::Answer(_) => last = reply,
                // An earlier node's response is more informative than a later node's failure to respond.
                _ if matches!(last, Reply::Answer(_)) => {}
                reply => last = reply,
            }
        }
        last.into_answer()
    }

    /// The nodes in the order in which to try them. A reachable node goes first, so that the user does not wait for
    /// timeouts.
    async fn in_turn(&self) -> Vec<&String> {
        let mut nodes: Vec<&String> = self.nodes.iter().collect();
        for at in 0..nodes.len() {
            let replies =
                check_auth(&self.shared.directory, &self.nodes[at..=at], self.user, CHECK_AUTH_TIMEOUT).await;
            if matches!(replies.as_slice(), [(_, Reply::Answer(_))]) {
                nodes.rotate_left(at);
                break;
            }
        }
        nodes
    }

    /// The cluster's status, assembled from all its nodes.
    async fn state(&self) -> Answer {
        let Some(reported) =
            overview::ask(&self.shared.directory, self.user, self.cluster, &self.nodes).await
        else {
            return Answer::denied();
        };
        let names = |key: &str| reported[key].as_array().into_iter().flatten().filter_map(Value::as_str);
        let members: Vec<String> =
            names("corosync_online").chain(names("corosync_offline")).map(str::to_string).collect();
        clusters::follow(&self.shared.directory, &self.shared.log, self.cluster, members).await;
        Answer::ok(reported.to_string())
    }

    /// Sends the tokens of these nodes to the cluster.
    async fn send_tokens(&self, user: &User, names: &[String]) -> Answer {
        match tokens_request(&self.shared.directory, names) {
            Ok(request) => self.first(user, &request).await,
            Err(error) => Answer::bad(error.to_string()),
        }
    }
}

/// Whether a call failed because the cluster is not running on that node. API calls say so in a report.
fn is_stopped(answer: &Answer) -> bool {
    let is_reported = |reported: Value| {
        let mut reports = reported["report_list"].as_array().into_iter().flatten();
        reported["status"] == "error" && reports.any(|report| report["message"]["code"] == "CIB_LOAD_ERROR")
    };
    answer.text == NO_CLUSTER || serde_json::from_str(&answer.text).is_ok_and(is_reported)
}

/// The URL path of a call on a node; `None` if the name is invalid.
fn path(call: &str) -> Option<String> {
    let is_name = |name: &str| {
        !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphanumeric() || b"_-".contains(&b))
    };
    match call.strip_prefix("api/v1/") {
        Some(name) => is_name(name).then(|| format!("api/v1/{name}/v1")),
        None => is_name(call).then(|| format!("remote/{call}")),
    }
}

/// Converts fields such as `permissions[0][allow][read]=1` into nested objects.
fn nested(fields: &Form) -> Value {
    let mut all = json!({});
    for (name, value) in fields.pairs() {
        let mut place = &mut all;
        for part in name.splitn(LEVELS_MAX, '[').map(|part| part.trim_end_matches(']')) {
            if !place.is_object() {
                *place = json!({});
            }
            place = &mut place[part];
        }
        *place = value.into();
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn call_names_cannot_escape_their_prefix() {
        assert_eq!(path("cluster_start").as_deref(), Some("remote/cluster_start"));
        assert_eq!(path("api/v1/resource-create").as_deref(), Some("api/v1/resource-create/v1"));
        for other in ["", "../login", "a/b", "api/v1/", "api/v1/../x", "a?b", "a b", "api/v2/task/run"] {
            assert_eq!(path(other), None, "{other}");
        }
    }

    /// The form as pcs-web-ui sends it.
    #[test]
    fn nested_fields() {
        let form = Form::parse(
            "cluster_name=a&permissions%5B0%5D%5Bname%5D=ana&permissions%5B0%5D%5Ballow%5D%5Bread%5D=1&permissions%5B0%5D%5Ballow%5D%5Bfull%5D=0",
        );
        let expected = json!({"cluster_name": "a",
            "permissions": {"0": {"name": "ana", "allow": {"read": "1", "full": "0"}}}});
        assert_eq!(nested(&form), expected);
        assert_eq!(nested(&Form::parse("a=1&a%5Bb%5D=2")), json!({"a": {"b": "2"}}));
        // Serialising a value recurses, so its depth must be limited.
        assert!(nested(&Form::parse(&"[a]".repeat(100_000))).to_string().ends_with(":\"\"}}}}"));
    }
}
