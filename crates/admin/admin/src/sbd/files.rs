//! The settings files of several nodes: each is fetched, edited in place, and sent back.

use std::collections::BTreeMap;

use cib_model::Pairs;
use fencer::sbd::{DEFAULT_TIMEOUT_S, NO_DEVICE, Settings};

use super::config::{self, Change, TIMEOUT};
use super::{Enable, SbdReport};
use crate::remote::{self, Body, Host, Remedy, ReplyError, Step};
use crate::{Env, Error, Report, Reports};

/// The text of each node's file, by the name of the node. It is empty if the node has none.
pub(super) struct Files(BTreeMap<String, String>);

impl Files {
    pub fn fetch(env: &mut Env<'_>, hosts: &[Host]) -> Result<Files, Error> {
        let (mut texts, mut issues) = (BTreeMap::new(), Reports::default());
        for (node, reply) in remote::query(env, hosts, "remote/get_sbd_config", &Body::None)? {
            match reply {
                Ok(text) => drop(texts.insert(node, text)),
                Err(ReplyError::Status { status: 400, .. }) => drop(texts.insert(node, String::new())),
                Err(error) => issues.push(error.report()),
            }
        }
        env.settle(issues).map(|()| Files(texts))
    }

    fn text(&self, node: &str) -> &str {
        self.0.get(node).map_or("", String::as_str)
    }

    pub fn settings(&self, node: &str) -> Settings {
        config::settings(self.text(node))
    }

    pub fn have_disks(&self) -> bool {
        self.0.values().any(|text| !config::settings(text).disks.is_empty())
    }

    /// The watchdog that the request names for a node, or else the one that it has, or else the default.
    fn watchdog(&self, request: &Enable, node: &str) -> String {
        let own = || self.settings(node).watchdog.filter(|path| path != NO_DEVICE);
        request.named_watchdog(node).map(str::to_string).or_else(own).unwrap_or(config::WATCHDOG.into())
    }

    /// The longest watchdog timeout of any node. The cluster waits equally long for each, so all must get the same.
    fn longest_timeout_s(&self, env: &mut Env<'_>) -> Result<u64, Error> {
        let (mut longest_s, mut issues) = (None, Reports::default());
        for node in self.0.keys() {
            match self.settings(node).configured_timeout_s() {
                Ok(own_s) => longest_s = longest_s.max(own_s),
                Err(error) => {
                    let kind = SbdReport::TimeoutUnreadable { node: node.clone(), reason: error.to_string() };
                    issues
                        .push(Report::new(kind).try_next("correct it there, or specify a watchdog timeout"));
                }
            }
        }
        env.settle(issues).map(|()| longest_s.unwrap_or(DEFAULT_TIMEOUT_S))
    }

    /// The files with the changes that a request asks for.
    pub fn changed(&self, env: &mut Env<'_>, request: &Enable) -> Result<Files, Error> {
        let variables = request.variables();
        let timeout_s = match variables.has(TIMEOUT) || request.is_change {
            true => None,
            false => Some(self.longest_timeout_s(env)?),
        };
        let mut changed = BTreeMap::new();
        for (node, text) in &self.0 {
            let (old, watchdog) = (self.settings(node), self.watchdog(request, node));
            let mut change = Change {
                variables: variables.clone(),
                watchdog: if request.is_change { request.named_watchdog(node) } else { Some(&watchdog) },
                disks: (request.has_devices() || !request.is_change).then(|| request.devices_of(node)),
                new_node: (!request.is_change).then_some(node),
            };
            if let Some(seconds) = timeout_s.filter(|seconds| old.timeout_s() != Ok(*seconds)) {
                change.variables.set(TIMEOUT, &seconds.to_string());
            }
            if change.disks.is_some_and(<[String]>::is_empty) && !old.disks.is_empty() {
                env.warn(SbdReport::DevicesDropped { node: node.clone(), device_list: old.disks });
            }
            changed.insert(node.clone(), change.apply(text));
        }
        Ok(Files(changed))
    }

    /// The files of nodes that join, with the settings of a member. A node without a file gets a copy of the member's.
    pub fn joined(&self, member: &str, request: &Enable) -> Files {
        let mut variables = Pairs::default();
        for (name, value) in sys::env_file::assignments(member) {
            variables.set(&name, &value);
        }
        let cluster = config::settings(member);
        let joined = |(node, text): (&String, &String)| {
            let (watchdog, mut variables) = (self.watchdog(request, node), variables.clone());
            // The member may use the default, or have its timeout in `SBD_OPTS`.
            if let Ok(seconds) = cluster.timeout_s() {
                variables.set(TIMEOUT, &seconds.to_string());
            }
            let disks = Some(request.devices_of(node));
            let change = Change { variables, watchdog: Some(&watchdog), disks, new_node: Some(node) };
            (node.clone(), change.apply(if text.is_empty() { member } else { text }))
        };
        Files(self.0.iter().map(joined).collect())
    }

    pub fn send(&self, env: &mut Env<'_>, hosts: &[Host], remedy: Remedy) -> Result<(), Error> {
        env.info(SbdReport::SendingConfig);
        let body = |host: &Host| Body::form([("config", self.text(&host.name))]);
        remote::fan_out(env, hosts, "remote/set_sbd_config", body, |env, node, _| {
            env.info(SbdReport::ConfigAccepted { node })
        })?
        .finish(Step::SendSbdConfig, remedy)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Paths;
    use crate::live::LiveStore;

    fn changed(texts: [&str; 2], request: &Enable) -> Result<Files, Error> {
        let files = Files(
            ["n1", "n2"].into_iter().zip(texts).map(|(node, text)| (node.into(), text.into())).collect(),
        );
        let (paths, mut store, mut reports) = (Paths::default(), LiveStore::default(), Vec::<Report>::new());
        files.changed(&mut Env::new(&paths, &mut store, &mut reports), request)
    }

    #[test]
    fn each_node_keeps_its_own_devices() {
        let texts = ["SBD_DEVICE=/dev/a\nSBD_WATCHDOG_DEV=/dev/w1\n", "SBD_DEVICE=/dev/b\n"];
        let options = Pairs(vec![(TIMEOUT.into(), "20".into())]);
        let files = changed(texts, &Enable { options, is_change: true, ..Enable::default() }).unwrap();
        assert_eq!([files.text("n1"), files.text("n2")], texts.map(|text| format!("{text}{TIMEOUT}=20\n")));
    }

    #[test]
    fn a_new_setup_gives_all_nodes_the_longest_timeout() {
        let texts = ["SBD_WATCHDOG_TIMEOUT=1min\nSBD_WATCHDOG_DEV=/dev/w1\n", "SBD_WATCHDOG_DEV=/dev/null\n"];
        let files = changed(texts, &Enable::default()).unwrap();
        let [first, second] = ["n1", "n2"].map(|node| files.settings(node));
        assert_eq!((first.timeout_s(), second.timeout_s()), (Ok(60), Ok(60)));
        assert_eq!((first.watchdog(), second.watchdog()), ("/dev/w1", "/dev/watchdog"));
        assert!(changed(["", "SBD_WATCHDOG_TIMEOUT=soon\n"], &Enable::default()).is_err());
    }

    #[test]
    fn a_joining_node_keeps_its_comments_and_gets_the_settings_of_the_cluster() {
        let own =
            Files([("n3".into(), "# ours\nSBD_WATCHDOG_TIMEOUT=9\nSBD_DEVICE=/dev/old\n".into())].into());
        let files = own.joined("SBD_OPTS=\"-n n1 -t 0\"\n", &Enable::default());
        assert!(files.text("n3").starts_with("# ours\nSBD_WATCHDOG_TIMEOUT=5\n") && !files.have_disks());
        assert!(files.text("n3").contains("SBD_OPTS=\"-n n3 -t 0\"\n"));
    }
}
