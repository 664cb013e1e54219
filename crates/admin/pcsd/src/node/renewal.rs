//! This host's part in ending the access of a former node: it revokes the tokens that the nodes have shared, and withdraws
//! the SSH keys that `crm cluster` has authorized.

use std::collections::BTreeSet;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use admin::remote::Administrator;
use admin::remote::ssh::{self, KEY_COMMENT};
use pcsd_client::known_hosts::{self, KnownHosts};
use pcsd_client::renewal::{Renewal, Renewed};
use pcsd_client::shared::{self, SharedFile, Withdrawals};

use crate::auth::access::SUPERUSER;
use crate::auth::tokens::Tokens;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    KnownHosts(#[from] known_hosts::Error),
    #[error(transparent)]
    Withdrawals(#[from] shared::Error),
    #[error("Unable to replace the token: {0}")]
    Tokens(#[from] io::Error),
}

/// # Errors
/// If a file of tokens cannot be read or written. All tokens then stay valid.
pub fn renew(directory: &Path, request: &Renewal) -> Result<Renewed, Error> {
    let mut renewed = replace_tokens(directory, request)?;

    // An account that has used sudo for this call is the login of the other nodes.
    let accounts = ["root".to_string()].into_iter().chain(Administrator::of_process().map(|user| user.name));
    for home in accounts.filter_map(|account| sys::accounts::home(&account)) {
        let directory = home.join(".ssh");
        let problem = match withdraw_keys(&directory, &request.former) {
            Ok(None) => continue,
            Ok(Some(comment)) => {
                format!("it has kept the key '{comment}', which no cluster command has added")
            }
            Err(error) => error.to_string(),
        };
        renewed.key_problem = Some(format!("{}: {problem}", directory.display()));
    }
    Ok(renewed)
}

fn replace_tokens(directory: &Path, request: &Renewal) -> Result<Renewed, Error> {
    let known = super::known_hosts::load(directory)?;

    // A node that has missed a change still has the tokens that it has replaced.
    let mut rights = known.rights();
    rights.extend(Withdrawals::read::<KnownHosts>(directory)?.beside::<KnownHosts>(&[]));
    let mut shared: BTreeSet<String> =
        rights.iter().filter_map(|right| known_hosts::digest_in(right)).map(String::from).collect();
    shared.extend(request.token.as_deref().map(known_hosts::digest));

    // Upstream and earlier releases keep no record of a replaced token, so a former node may have any of the superuser's.
    let (revoked, token) = Tokens::new(directory).replace(|owner, token| {
        shared.contains(&known_hosts::digest(token)) || (owner == SUPERUSER && !request.former.is_empty())
    })?;
    let own = known.hosts.values().filter(|host| revoked.contains(&host.token));
    Ok(Renewed {
        token,
        own_names: own.map(|host| host.name.clone()).collect(),
        known: known.hosts.keys().cloned().collect(),
        key_problem: None,
    })
}

/// Deletes the keys of these hosts from `authorized_keys` in an account's SSH directory. Returns the comment of a key that the
/// administrator has authorized for one of them. It stays, because it may be the administrator's only login.
fn withdraw_keys(directory: &Path, hosts: &[String]) -> io::Result<Option<String>> {
    if hosts.is_empty() {
        return Ok(None);
    }
    let path = match directory.join("authorized_keys").canonicalize() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        path => path?,
    };

    let text = std::fs::read_to_string(&path)?;
    let kept: String = text.split_inclusive('\n').filter(|line| !is_key_of(line, hosts, directory)).collect();

    // ssh-keygen's default comment is USER@HOST.
    let mut comments =
        kept.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.rsplit(' ').next());
    let is_of_host =
        |comment: &&str| comment.split_once('@').is_some_and(|(_, owner)| is_among(owner, hosts));
    let remaining = comments.find(is_of_host).map(String::from);
    if kept == text {
        return Ok(remaining);
    }

    let old = path.metadata()?;
    let staged = sys::file::Staged::new(&path, kept.as_bytes(), old.mode() & 0o777)?;
    staged.chown(Some(old.uid()), Some(old.gid()))?;
    staged.commit().map(|()| remaining)
}

fn is_among(owner: &str, hosts: &[String]) -> bool {
    hosts.iter().any(|host| {
        let has_two_domains = host.contains('.') && owner.contains('.');
        host == owner || (!has_two_domains && ssh::short(host) == ssh::short(owner))
    })
}

fn is_key_of(line: &str, hosts: &[String], directory: &Path) -> bool {
    let Some((key, owner)) = line.trim_end().split_once(KEY_COMMENT) else { return false };

    // Clones of one image have the same key, with which the remaining nodes log in too.
    let is_own_key = |name| {
        let own = std::fs::read_to_string(directory.join(name));
        own.is_ok_and(|own| own.starts_with(key.trim_end()))
    };
    is_among(owner, hosts) && !["id_ed25519.pub", "id_ecdsa.pub", "id_rsa.pub"].into_iter().any(is_own_key)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::node::known_hosts::change;

    #[test]
    fn a_former_node_may_have_any_token_of_the_superuser() {
        let scratch = tempfile::tempdir().unwrap();
        let tokens = Tokens::new(scratch.path());
        let [unrecorded, of_user] = ["hacluster", "ana"].map(|user| tokens.create(user).unwrap());

        replace_tokens(scratch.path(), &Renewal { token: None, former: vec!["n3".into()] }).unwrap();
        assert_eq!([unrecorded, of_user].map(|token| tokens.user(&token).is_some()), [false, true]);
    }

    #[test]
    fn without_a_former_node_only_the_shared_tokens_are_revoked() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path();
        let tokens = Tokens::new(directory);
        let [earlier, present, of_workstation, of_user] =
            ["hacluster", "hacluster", "hacluster", "ana"].map(|user| tokens.create(user).unwrap());
        for token in [&earlier, &present] {
            let entry = |token: &str| json!({"token": token, "dest_list": [{"addr": "a"}]});
            change(directory, &json!({"known_hosts_add": {"here": entry(token), "peer": entry("p")}}))
                .unwrap();
        }

        let renewed = replace_tokens(directory, &Renewal { token: None, former: Vec::new() }).unwrap();
        assert_eq!(renewed.own_names, ["here"]);
        assert_eq!(tokens.user(&renewed.token.unwrap()).as_deref(), Some("hacluster"));
        let is_valid = |token: String| tokens.user(&token).is_some();
        assert_eq!([earlier, present, of_workstation, of_user].map(is_valid), [false, false, true, true]);
    }

    #[test]
    fn a_host_without_shared_tokens_issues_none() {
        let scratch = tempfile::tempdir().unwrap();
        let request = Renewal { token: Some("unknown".into()), former: Vec::new() };
        assert_eq!(replace_tokens(scratch.path(), &request).unwrap().token, None);
    }

    #[test]
    fn only_the_cluster_key_of_a_former_node_is_withdrawn() {
        let scratch = tempfile::tempdir().unwrap();
        let file = scratch.path().join("authorized_keys");
        let kept = "ssh-ed25519 A root@n3\nssh-ed25519 B Cluster internal on n30\n\
                    ssh-ed25519 C Cluster internal on n3.other.org\nssh-ed25519 OWN Cluster internal on n3\n";
        std::fs::write(&file, format!("ssh-ed25519 D Cluster internal on n3\n{kept}")).unwrap();
        std::fs::write(scratch.path().join("id_ed25519.pub"), "ssh-ed25519 OWN Cluster internal on n3\n")
            .unwrap();

        let remaining = withdraw_keys(scratch.path(), &["n3.example.com".into()]).unwrap();
        assert_eq!(remaining.as_deref(), Some("root@n3"));
        assert_eq!(std::fs::read_to_string(file).unwrap(), kept);
    }
}
