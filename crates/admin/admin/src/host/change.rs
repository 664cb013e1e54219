//! A change of the known hosts. In a cluster it starts from the newest copy, and is sent to all nodes.

use std::path::Path;

use pcsd_client::shared::{self, Replica, SharedFile, Withdrawals};

use super::{HostReport, known, save};
use crate::cluster::conf;
use crate::remote::{self, Body, Host, KnownHosts, ReplyError};
use crate::{Env, Error, dry_run};

pub(super) struct Change {
    /// This node's file.
    stored: KnownHosts,
    /// The newest copy of any node that has answered.
    pub newest: KnownHosts,
    /// The nodes of the local cluster, if there is one.
    members: Vec<String>,
    /// These are not asked again, because each attempt waits for a timeout.
    unreachable: Vec<String>,
}

impl Change {
    /// Fetches the copies of the nodes. Otherwise a node that has missed a change would send the old tokens back to the others.
    /// `new` are hosts that have just issued a token.
    pub fn begin(env: &mut Env<'_>, new: &[Host]) -> Result<Change, Error> {
        let stored = known(env.paths)?;
        let conf = conf::find(env.paths)?.unwrap_or_default();
        let members = conf.node_labels();
        // This is no error, because the repair of the file may need a token.
        if let Ok(Some(file)) = corosync_conf::File::find(&env.paths.corosync_conf)
            && let Err(error) = file.parse_cluster()
        {
            env.warn(HostReport::MembersUnknown { reason: error.to_string() });
        }

        let host = |name: &String| new.iter().find(|host| host.name == *name).or(stored.hosts.get(name));
        let hosts: Vec<Host> = members.iter().filter_map(host).cloned().collect();
        let body = Body::form([("cluster_name", conf.cluster_name().unwrap_or_default())]);
        let mut copies = Vec::new();
        let mut unreachable = Vec::new();
        for (node, reply) in query(env, &hosts, "remote/get_configs", &body)? {
            match reply {
                Ok(text) => copies.extend(Replica::in_response(&remote::json(&text))),
                Err(ReplyError::Unreachable { .. }) => unreachable.push(node),
                // The node is named in the warning if it refuses the change too.
                Err(_) => {}
            }
        }

        let own = Replica { text: stored.to_text(), content: stored.clone() };
        let withdrawn = Withdrawals::read::<KnownHosts>(directory(env))?.beside(&copies);
        let newest = shared::newest(Some(&own), &copies, &withdrawn).unwrap_or(own).content;
        Ok(Change { stored, newest, members, unreachable })
    }

    /// Adds and removes hosts, here and on all nodes, so that the next command can run on any of them.
    pub fn apply(self, env: &mut Env<'_>, added: &[Host], removed: &[String]) -> Result<(), Error> {
        let mut reachable = self.newest.clone();
        reachable.hosts.extend(added.iter().map(|host| (host.name.clone(), host.clone())));
        let mut new = reachable.clone();
        new.hosts.retain(|name, _| !removed.contains(name));
        if !new.has_same_content(&self.stored) || !env.paths.known_hosts.exists() {
            save(&mut new, &env.paths.known_hosts)?;
        }

        let answering = self.members.iter().filter(|name| !self.unreachable.contains(name));
        let targets: Vec<Host> = answering.filter_map(|name| reachable.hosts.get(name)).cloned().collect();
        let body = Body::data_json(&new.change_request(new.hosts.values(), removed));
        let replies = query(env, &targets, "remote/known_hosts_change", &body)?;
        let node_list: Vec<String> =
            self.members.into_iter().filter(|name| !matches!(replies.get(name), Some(Ok(_)))).collect();

        if !dry_run::is_on() {
            Withdrawals::update::<KnownHosts>(directory(env), |record| {
                record.forget(&new.rights());
                if !node_list.is_empty() {
                    record.add(&self.newest, &new);
                }
            })?;
        }
        if !node_list.is_empty() {
            env.warn(HostReport::NotSynchronized { node_list, removed: removed.to_vec() });
        }
        Ok(())
    }
}

/// A host without a cluster makes no request.
fn query(env: &mut Env<'_>, hosts: &[Host], path: &str, body: &Body) -> Result<remote::Replies, Error> {
    if hosts.is_empty() { Ok(remote::Replies::new()) } else { remote::query(env, hosts, path, body) }
}

fn directory<'a>(env: &'a Env<'_>) -> &'a Path {
    env.paths.known_hosts.parent().unwrap_or(Path::new("."))
}
