//! Sends requests to other nodes on behalf of a user. The token is the superuser's, and the other node checks the user's
//! permissions.

use std::path::Path;
use std::time::Duration;

use base64::Engine as _;
use pcsd_client::Request;
use pcsd_client::known_hosts::Host;
use serde_json::json;
use tokio::task::JoinSet;

use crate::auth::user::User;
use crate::http::answer::Answer;
use crate::node::known_hosts;

/// The result of a request to a node.
pub enum Reply {
    Answer(Answer),
    /// There is no token for the node, or the node rejects it.
    NotAuthorized,
    /// The reason why there is no response.
    Unreachable(String),
}

impl Reply {
    /// The response for pcs-web-ui. Status 401 would make it ask the user to log in again, which would not help.
    pub fn into_answer(self) -> Answer {
        match self {
            Reply::Answer(answer) => answer,
            Reply::NotAuthorized => Answer::bad(r#"{"notoken":true}"#),
            Reply::Unreachable(_) => Answer::bad(r#"{"noresponse":true}"#),
        }
    }
}

/// Sends a request to a known host.
pub async fn ask_node(
    directory: &Path,
    node: &str,
    user: &User,
    request: &Request,
    limit: Duration,
) -> Reply {
    let mut known = match known_hosts::load(directory) {
        Ok(known) => known,
        Err(error) => return Reply::Unreachable(error.to_string()),
    };
    let Some(host) = known.hosts.remove(node) else { return Reply::NotAuthorized };
    match ask(&host, user, request, limit).await {
        // API v1 reports a rejected token with status 200.
        Ok(answer) if answer.code == 401 || is_refusal(&answer.text) => Reply::NotAuthorized,
        Ok(answer) => Reply::Answer(answer),
        Err(error) => Reply::Unreachable(error.to_string()),
    }
}

fn is_refusal(text: &str) -> bool {
    text.starts_with(r#"{"notauthorized":"#)
}

/// Sends a request to these nodes concurrently. The replies are in the order of the nodes.
pub async fn ask_all(
    directory: &Path,
    nodes: &[String],
    user: &User,
    request: &Request,
    limit: Duration,
) -> Vec<(String, Reply)> {
    let mut asked = JoinSet::new();
    for node in nodes {
        let (directory, node, user, request) =
            (directory.to_owned(), node.clone(), user.clone(), request.clone());
        asked.spawn(async move {
            let reply = ask_node(&directory, &node, &user, &request, limit).await;
            (node, reply)
        });
    }
    let mut replies = asked.join_all().await;
    replies.sort_by_key(|(node, _)| nodes.iter().position(|known| known == node));
    replies
}

/// Checks whether these nodes accept this node's tokens.
pub async fn check_auth(
    directory: &Path,
    nodes: &[String],
    user: &User,
    limit: Duration,
) -> Vec<(String, Reply)> {
    ask_all(directory, nodes, user, &Request::get("remote/check_auth?check_auth_only=1"), limit).await
}

#[derive(Debug, thiserror::Error)]
enum SendError {
    #[error("the user name '{0}' cannot be forwarded to other nodes")]
    UserName(String),
    #[error(transparent)]
    Request(#[from] pcsd_client::Error),
}

async fn ask(host: &Host, user: &User, request: &Request, limit: Duration) -> Result<Answer, SendError> {
    let cookies = format!("token={};{}", host.token, identity(user)?);
    let (code, text) = pcsd_client::send(&host.address, host.port, &cookies, request, limit).await?;
    Ok(Answer { code, text })
}

/// The cookies that name the user. A name that is not valid in a cookie is an error, because the request would otherwise run
/// as another user or as the superuser.
fn identity(user: &User) -> Result<String, SendError> {
    let fits = |c: char| c.is_ascii_graphic() && c != ';';
    if user.name.is_empty() || !user.name.chars().all(fits) {
        return Err(SendError::UserName(user.name.clone()));
    }
    let groups = base64::engine::general_purpose::STANDARD.encode(user.group_list());
    Ok(format!("CIB_user={};CIB_user_groups={groups}", user.name))
}

/// The request that passes on the tokens of these nodes.
///
/// # Errors
/// If the known hosts cannot be read.
pub fn tokens_request(
    directory: &Path,
    names: &[String],
) -> Result<Request, pcsd_client::known_hosts::Error> {
    let hosts = known_hosts::entries(directory, names)?;
    let data = json!({"known_hosts_add": hosts, "known_hosts_remove": []}).to_string();
    Ok(Request::form("remote/known_hosts_change", &[("data_json", &data)]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_name_with_a_space_is_not_forwarded() {
        let groups = ["haclient", "printer admins", "ops"].map(String::from).to_vec();
        let cookies = identity(&User { name: "ana".into(), groups }).unwrap();
        assert_eq!(cookies, "CIB_user=ana;CIB_user_groups=aGFjbGllbnQgb3Bz");
    }

    #[test]
    fn nobody_becomes_the_superuser_by_an_odd_name() {
        let of =
            |name: &str| identity(&User { name: name.into(), groups: vec!["haclient".into(), "ops".into()] });
        assert_eq!(of("ana").unwrap(), "CIB_user=ana;CIB_user_groups=aGFjbGllbnQgb3Bz");
        for name in ["", "ñ", "a;CIB_user=hacluster", "a b"] {
            assert!(of(name).is_err(), "{name}");
        }
    }
}
