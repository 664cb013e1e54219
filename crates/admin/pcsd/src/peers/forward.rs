//! Requests to the daemons of other nodes, each in the name of the user who asks: the token is the superuser's, and the other
//! node looks at that user's rights there.

use std::path::Path;
use std::time::Duration;

use base64::Engine as _;
pub use pcsd_client::Request as Outgoing;
use serde_json::{Map, Value, json};
use tokio::task::JoinSet;

use crate::auth::access;
use crate::auth::user::User;
use crate::http::answer::Answer;
use crate::node::known_hosts;
use crate::worker::client;
use crate::worker::client::Order;

/// What came of a question to a node.
pub enum Reply {
    Answer(Answer),
    /// There is no token for it here, or it does not accept that one.
    NotAuthorized,
    /// Why there is no answer.
    Unreachable(String),
}

impl Reply {
    /// As web interfaces get it. Status 401 would make them ask their user to log in again, which mends nothing here.
    pub fn into_answer(self) -> Answer {
        match self {
            Reply::Answer(answer) => answer,
            Reply::NotAuthorized => Answer::bad(r#"{"notoken":true}"#),
            Reply::Unreachable(_) => Answer::bad(r#"{"noresponse":true}"#),
        }
    }
}

/// Asks a node by its name.
pub async fn ask_node(
    directory: &Path,
    node: &str,
    user: &User,
    question: &Outgoing,
    limit: Duration,
) -> Reply {
    let Some(host) = known_hosts::hosts(directory).remove(node) else { return Reply::NotAuthorized };
    match ask(&host, user, question, limit).await {
        // The library's calls say so with status 200.
        Ok(answer) if answer.code == 401 || is_refusal(&answer.text) => Reply::NotAuthorized,
        Ok(answer) => Reply::Answer(answer),
        Err(reason) => Reply::Unreachable(reason),
    }
}

fn is_refusal(text: &str) -> bool {
    text.starts_with(r#"{"notauthorized":"#)
}

/// Asks all these nodes at once; the replies are in their order.
pub async fn ask_all(
    directory: &Path,
    nodes: &[String],
    user: &User,
    question: &Outgoing,
    limit: Duration,
) -> Vec<(String, Reply)> {
    let mut asked = JoinSet::new();
    for node in nodes {
        let (directory, node, user, question) =
            (directory.to_owned(), node.clone(), user.clone(), question.clone());
        asked.spawn(async move {
            let reply = ask_node(&directory, &node, &user, &question, limit).await;
            (node, reply)
        });
    }
    let mut replies = asked.join_all().await;
    replies.sort_by_key(|(node, _)| nodes.iter().position(|known| known == node));
    replies
}

/// Asks these nodes whether they let this one in.
pub async fn check_auth(
    directory: &Path,
    nodes: &[String],
    user: &User,
    limit: Duration,
) -> Vec<(String, Reply)> {
    ask_all(directory, nodes, user, &Outgoing::get("remote/check_auth?check_auth_only=1"), limit).await
}

/// Asks a host of `known-hosts`.
///
/// # Errors
/// Why there is no answer.
pub async fn ask(host: &Value, user: &User, question: &Outgoing, limit: Duration) -> Result<Answer, String> {
    let place = &host["dest_list"][0];
    let (Some(address), Some(token)) = (place["addr"].as_str(), host["token"].as_str()) else {
        return Err("its address or its token is not known".into());
    };
    let port =
        place["port"].as_u64().and_then(|port| u16::try_from(port).ok()).unwrap_or(crate::settings::PORT);
    let cookies = format!("token={token};{}", identity(user)?);
    let (code, text) =
        pcsd_client::send(address, port, &cookies, question, limit).await.map_err(|e| e.to_string())?;
    Ok(Answer { code, text })
}

/// The cookies that say for whom it is. A name that does not fit into one would be another user's, or nobody's: then the request
/// would be the superuser's.
fn identity(user: &User) -> Result<String, String> {
    let fits = |c: char| c.is_ascii_graphic() && c != ';';
    if user.name.is_empty() || !user.name.chars().all(fits) {
        return Err(format!("other nodes cannot be asked for a user of the name '{}'", user.name));
    }
    let groups = base64::engine::general_purpose::STANDARD.encode(user.groups.join(" "));
    Ok(format!("CIB_user={};CIB_user_groups={groups}", user.name))
}

/// Gives the other nodes files that all nodes of the cluster have, in the name of the superuser: this daemon has decided
/// already who may change them.
pub async fn sync_configs(directory: &Path, cluster: &str, configs: &Value) {
    let superuser = User { name: access::SUPERUSER.into(), groups: vec!["haclient".into()] };
    let configs = json!({"cluster_name": cluster, "configs": configs});
    let form = json!({"configs": configs.to_string()});
    let order = Order::new("nodes.ask", json!({"path": "remote/set_configs", "form": form}));
    client::carry_out(directory, &superuser, &order).await;
}

/// The request that gives somebody the tokens of these nodes.
pub fn introduction(directory: &Path, names: &[String]) -> Outgoing {
    let known = known_hosts::hosts(directory);
    let hosts: Map<String, Value> = known.into_iter().filter(|(name, _)| names.contains(name)).collect();
    let data = json!({"known_hosts_add": hosts, "known_hosts_remove": []}).to_string();
    Outgoing::form("remote/known_hosts_change", &[("data_json", &data)])
}

#[cfg(test)]
mod tests {
    use super::*;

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
