//! Ends the access of former nodes. All nodes share one token for each host, so every remaining node needs a new one.

use std::collections::BTreeMap;
use std::time::Duration;

use pcsd_client::renewal::{self, Renewal, Renewed};
use serde_json::json;

use super::{HostReport, find_all, save};
use crate::cluster::conf;
use crate::remote::{self, Body, Call, Host, KnownHosts, ReplyError};
use crate::report::quoted_list;
use crate::{Env, Error, Report, dry_run, reports};

/// How long a node may take to show that it is up. One that is down must not delay a removal by the whole request timeout.
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);

reports! {
    pub enum RevocationReport {
        Revoked { former: Vec<String> } = Other(
            "The nodes have new tokens, and none for {}. Before adding such a host again, run 'pcs host auth {}'. A \
             workstation or another cluster that has authenticated as hacluster must authenticate again too",
            quoted_list(former), former.join(" ")
        ),
        OtherHosts { former: Vec<String>, hosts: Vec<String> } = Other(
            "{} may still have valid tokens for {}. If you do not trust it, run 'pcs pcsd deauth' there, and then 'pcs host auth {}'",
            quoted_list(former), quoted_list(hosts), hosts.join(" ")
        ),
        NotRevoked { node: String, former: Vec<String>, reason: String } = Other(
            "{} can still reach the cluster through {node}, which has not revoked that access ({reason}). When {node} answers \
             again, run 'relevo revoke {}'",
            quoted_list(former), former.join(" ")
        ),
        Unsupported { node: String, former: Vec<String> } = Other(
            "{} can still reach the cluster through {node}, whose pcsd cannot replace a token. Run 'pcs pcsd deauth' there, \
             which revokes all its tokens, and then 'pcs host auth {node}'",
            quoted_list(former)
        ),
        TokensKept { node: String, reason: String } = Other(
            "{node} may still have or accept tokens of the cluster ({reason}). Run 'pcs host deauth' and 'pcs pcsd deauth' there"
        ),
        KeysKept { node: String, reason: String } = Other(
            "{node} may still accept SSH logins from former nodes ({reason}). Unless you need them, delete their keys from authorized_keys there"
        ),
        ForeignTokens { node: String, hosts: Vec<String> } = Other(
            "The tokens of {node} for {} were removed, because all nodes would get them. If the cluster needs one, run 'pcs \
             host auth HOST'",
            quoted_list(hosts)
        ),
        StillMember { node: String } =
            Other("{node} is a node of this cluster. 'pcs cluster node remove {node}' removes it, and ends its access"),
    }
}

type Renewals = BTreeMap<String, Result<Renewed, ReplyError>>;

/// Ends the access of hosts that are no longer nodes of the local cluster.
///
/// # Errors
/// When one of them is a node, or a node has not revoked the access.
pub fn revoke(env: &mut Env<'_>, former: &[String]) -> Result<(), Error> {
    let members = conf::members(env.paths)?;
    if let Some(node) = former.iter().find(|node| members.contains(node)) {
        return Err(Error::failed(RevocationReport::StillMember { node: node.clone() }));
    }

    let gaps = end_access(env, &members, former)?;
    if gaps.is_empty() { Ok(()) } else { Err(Error::Invalid(gaps.into_iter().map(Report::new).collect())) }
}

/// Makes the `members` of a cluster refuse the tokens and keys of the `former` nodes, and forget their tokens for them. Returns
/// a report for each member that has not done so.
///
/// # Errors
/// When this host's known-hosts file cannot be read or written.
pub fn end_access(
    env: &mut Env<'_>,
    members: &[String],
    former: &[String],
) -> Result<Vec<RevocationReport>, Error> {
    let stored = stored(env)?;
    let mut hosts = find_all(env.paths, members)?;
    // If the cluster is stopped, the warning about other hosts names the remote and guest nodes instead.
    if let Ok(cib) = env.load() {
        let remotes = cib_model::nodes::remotes(&cib).into_iter();
        hosts.extend(remotes.filter_map(|node| stored.hosts.get(&node.name).cloned()));
    }
    let nodes = Vec::from_iter(hosts.iter().map(|host| host.name.clone()));

    let (mut reached, mut renewals) = probe(env, hosts)?;
    renewals.extend(renew(env, &stored, &reached, former)?);

    let (mut added, mut gaps) = (Vec::new(), Vec::new());
    for (node, renewal) in renewals {
        let former = former.to_vec();
        match renewal {
            Ok(renewed) => added.extend(entries(env, &stored, &node, &renewed)?),
            Err(ReplyError::Status { status: 404, .. }) => {
                gaps.push(RevocationReport::Unsupported { node, former })
            }
            Err(error) => gaps.push(RevocationReport::NotRevoked { node, former, reason: reason(&error) }),
        }
    }

    // Remote nodes must not get the tokens of the cluster.
    reached.retain(|host| members.contains(&host.name));
    let change = stored.change_request(&added, former);
    let replies = remote::query(env, &reached, "remote/known_hosts_change", &Body::data_json(&change))?;
    let node_list =
        Vec::from_iter(replies.into_iter().filter(|(_, reply)| reply.is_err()).map(|(node, _)| node));
    if !node_list.is_empty() {
        env.warn(HostReport::NotSynchronized { node_list, removed: Vec::new() });
    }
    store_here(env, &added, former)?;

    if !added.is_empty() {
        env.info(RevocationReport::Revoked { former: former.to_vec() });
    }

    let is_covered = |name: &String| {
        nodes.contains(name) || former.contains(name) || added.iter().any(|host| host.name == *name)
    };
    let others = Vec::from_iter(stored.hosts.keys().filter(|name| !is_covered(name)).cloned());
    if !others.is_empty() {
        env.warn(RevocationReport::OtherHosts { former: former.to_vec(), hosts: others });
    }
    Ok(gaps)
}

/// Makes hosts that have just left a cluster refuse its tokens and keys, and forget all tokens that they have shared with it.
///
/// # Errors
/// When this host's known-hosts file cannot be read.
pub fn release(env: &mut Env<'_>, leaving: &[Host], members: &[String]) -> Result<(), Error> {
    let stored = stored(env)?;
    let mut renewals = renew(env, &stored, leaving, members)?;

    for host in leaving {
        let mut names = Vec::from_iter(stored.hosts.keys().cloned());
        let mut problem = None;
        match renewals.remove(&host.name) {
            Some(Ok(renewed)) => names.extend(renewed.known),
            failure => problem = failure.and_then(Result::err),
        }

        let forgotten = remote::query_one(env, host, "remote/known_hosts_change", &removal(&names))?;
        if let Some(error) = problem.or(forgotten.err()) {
            env.warn(RevocationReport::TokensKept { node: host.name.clone(), reason: reason(&error) });
        }
    }
    Ok(())
}

/// Ends the ties of reused hosts to an earlier cluster, before they join the one of these `members`. A host that is reached
/// through pcsd is left alone, because the administrator has set up its tokens.
///
/// # Errors
/// When a host does not answer.
pub fn end_earlier_access(env: &mut Env<'_>, joining: &[String], members: &[String]) -> Result<(), Error> {
    let mut hosts = find_all(env.paths, joining)?;
    hosts.retain(|host| env.paths.is_over_ssh(&host.name));
    let mut renewals = renew(env, &KnownHosts::default(), &hosts, &[])?;

    for host in &hosts {
        let mut names = match renewals.remove(&host.name) {
            Some(Ok(renewed)) => renewed.known,
            Some(Err(ReplyError::Status { status: 404, .. })) | None => continue,
            Some(Err(error)) => return Err(error.report().into()),
        };
        names.retain(|name| !members.contains(name) && !joining.contains(name));
        if names.is_empty() {
            continue;
        }

        remote::query_one(env, host, "remote/known_hosts_change", &removal(&names))?
            .map_err(|error| error.report())?;
        env.warn(RevocationReport::ForeignTokens { node: host.name.clone(), hosts: names });
    }
    Ok(())
}

/// This host's own file, whichever way the hosts are reached.
fn stored(env: &Env<'_>) -> Result<KnownHosts, Error> {
    Ok(KnownHosts::load(&env.paths.known_hosts)?)
}

fn removal(names: &[String]) -> Body {
    Body::data_json(&KnownHosts::default().change_request([], names))
}

fn reason(error: &ReplyError) -> String {
    match error {
        ReplyError::Unreachable { cause, .. } => cause.clone(),
        ReplyError::Status { status: 404, .. } => "its pcsd cannot replace a token".into(),
        ReplyError::Status { body, .. } if !body.trim().is_empty() => body.trim().into(),
        other => other.to_string(),
    }
}

/// The hosts that answer, and the failures of the others.
fn probe(env: &mut Env<'_>, mut hosts: Vec<Host>) -> Result<(Vec<Host>, Renewals), Error> {
    let calls =
        remote::calls(&hosts, "remote/check_auth", &Body::None, PROBE_TIMEOUT.min(env.request_timeout()));
    let replies = remote::call_each(env, calls, |_, _, _| {})?;
    let failures: Renewals =
        replies.into_iter().filter_map(|(node, reply)| Some((node, Err(reply.err()?)))).collect();

    hosts.retain(|host| !failures.contains_key(&host.name));
    Ok((hosts, failures))
}

/// Has each host replace its shared tokens. The later requests of this command use the new ones.
fn renew(
    env: &mut Env<'_>,
    stored: &KnownHosts,
    hosts: &[Host],
    former: &[String],
) -> Result<Renewals, Error> {
    let token_for = |host: &Host| stored.hosts.get(&host.name).map(|entry| entry.token.clone());
    let call = |host: &Host| Call {
        host: host.clone(),
        path: format!("remote/{}", renewal::CALL),
        body: Body::data_json(&json!(Renewal { token: token_for(host), former: former.to_vec() })),
        timeout: env.request_timeout(),
    };
    let calls = hosts.iter().map(call).collect();

    let mut renewals = Renewals::new();
    for (node, reply) in remote::call_each(env, calls, |_, _, _| {})? {
        let renewal = reply.and_then(|text| parse(&node, &text));
        if let Ok(renewed) = &renewal {
            let host = hosts.iter().find(|host| host.name == node);
            if let (Some(host), Some(token)) = (host, &renewed.token) {
                remote::client::replace_token(host, token);
            }
            if let Some(reason) = renewed.key_problem.clone() {
                env.warn(RevocationReport::KeysKept { node: node.clone(), reason });
            }
        }
        renewals.insert(node, renewal);
    }
    Ok(renewals)
}

fn parse(node: &str, text: &str) -> Result<Renewed, ReplyError> {
    // The response is not quoted, because it may have a token.
    let invalid = |_| ReplyError::InvalidResponse {
        node: node.into(),
        path: renewal::CALL.into(),
        excerpt: "an unknown format".into(),
    };
    serde_json::from_str(text).map_err(invalid)
}

/// The entries of a node's new token, under each name by which the node is known.
fn entries(env: &Env<'_>, stored: &KnownHosts, node: &str, renewed: &Renewed) -> Result<Vec<Host>, Error> {
    let Some(token) = &renewed.token else { return Ok(Vec::new()) };
    let own = match stored.hosts.get(node) {
        Some(entry) => entry.clone(),
        None => super::known(env.paths)?.find(node),
    };

    let aliases =
        renewed.own_names.iter().filter(|name| *name != node).filter_map(|name| stored.hosts.get(name));
    Ok(aliases.cloned().chain([own]).map(|host| Host { token: token.clone(), ..host }).collect())
}

/// This host needs the new tokens even if its own pcsd has not answered, unless it is no node of the remaining cluster.
fn store_here(env: &Env<'_>, added: &[Host], former: &[String]) -> Result<(), Error> {
    let members = conf::members_if_any(env.paths)?;
    if dry_run::is_on() || members.is_empty() || former.iter().any(|node| members.contains(node)) {
        return Ok(());
    }

    let old = stored(env)?;
    let mut new = old.clone();
    new.hosts.extend(added.iter().map(|host| (host.name.clone(), host.clone())));
    new.hosts.retain(|name, _| !former.contains(name));
    if new == old { Ok(()) } else { save(&mut new, &env.paths.known_hosts) }
}
