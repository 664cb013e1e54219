//! Gives running nodes other addresses. Corosync reloads a link that is added or removed, but not one that is changed, so each
//! link is removed and added again while another one keeps the nodes in contact.

use std::collections::BTreeSet;

use admin::cluster::conf;
use admin::procedure::{self, attempt};
use admin::remote::Host;
use admin::{Env, Error, reports};
use corosync_conf::{MAX_LINKS, Section, address_key};
use sys::signal::{SIGHUP, SIGINT, SIGTERM, SignalFd};

use super::standing::{Links, Standing, links_of};
use crate::new_cluster::FIRST_PORT;

/// How long a link may take to come up.
const LINK_TIMEOUT_S: u64 = 20;

reports! {
    enum RelinkReport {
        NoLink { node: String, link: usize } = Other(
            "Corosync's link {link} does not work on {node}. Allow UDP port {} between the nodes", FIRST_PORT + link
        ),
    }
}

/// The links after each reload, beginning with the present ones. Each differs from the one before by one link.
fn stages(present: Links, target: &Links) -> Vec<Links> {
    let mut all = vec![present.clone()];
    let mut links = present;

    for (number, link) in target {
        if links.get(number) == Some(link) {
            continue;
        }
        if links.contains_key(number) {
            if links.len() == 1 {
                let spare = (0..MAX_LINKS).find(|spare| spare != number).unwrap_or_default();
                links.insert(spare, target.get(&spare).unwrap_or(link).clone());
                all.push(links.clone());
            }
            links.remove(number);
            all.push(links.clone());
        }
        links.insert(*number, link.clone());
        all.push(links.clone());
    }

    for number in Vec::from_iter(links.keys().copied().filter(|number| !target.contains_key(number))) {
        links.remove(&number);
        all.push(links.clone());
    }
    all
}

fn with_links(conf: &Section, links: &Links) -> Section {
    let mut conf = conf.clone();
    for node in conf.nodes_mut() {
        let name = node.value("name").unwrap_or_default().to_string();
        for number in 0..MAX_LINKS {
            let address = links.get(&number).and_then(|link| link.get(&name));
            node.set(&address_key(number), address.map_or("", String::as_str));
        }
    }

    let has_addresses =
        |options: &Section| links.keys().any(|number| number.to_string() == options.link_number());
    conf.ensure("totem").sections.retain(|section| section.name != "interface" || has_addresses(section));
    conf
}

/// Verifies that on each member one of these links works to all others.
fn require_contact(env: &mut Env<'_>, members: &[Host], links: &Links) -> Result<(), Error> {
    for host in members {
        let failed: BTreeSet<usize> = Standing::ask(env, host)?.failed_links;
        if let Some(&link) = links.keys().next().filter(|_| links.keys().all(|link| failed.contains(link))) {
            return Err(Error::failed(RelinkReport::NoLink { node: host.name.clone(), link }));
        }
    }
    Ok(())
}

fn load(env: &mut Env<'_>, conf: &Section, members: &[Host], links: &Links) -> Result<(), Error> {
    conf::distribute(env, &with_links(conf, links), members)?;
    conf::reload_on(env, members)
}

fn advance(
    env: &mut Env<'_>,
    conf: &Section,
    members: &[Host],
    from: &Links,
    to: &Links,
) -> Result<(), Error> {
    if to.len() < from.len() {
        procedure::wait(env, LINK_TIMEOUT_S, 0, |env| require_contact(env, members, to))?;
    }
    load(env, conf, members, to)
}

/// # Errors
/// If a reload fails, or a new link does not work. The earlier reloads are then reversed.
pub(super) fn run(env: &mut Env<'_>, conf: &Section, members: &[Host], target: &Links) -> Result<(), Error> {
    // An interruption would leave the cluster on a temporary link. The signals stay blocked until the command exits, and each
    // remaining step has a time limit.
    let _ = SignalFd::new(&[SIGINT, SIGHUP, SIGTERM]);

    let stages = stages(links_of(conf), target);
    for index in 1..stages.len() {
        let Err(error) = advance(env, conf, members, &stages[index - 1], &stages[index]) else { continue };

        let mut is_undone = attempt(env, |env| load(env, conf, members, &stages[index - 1]));
        for earlier in (1..index).rev() {
            is_undone = is_undone
                && attempt(env, |env| advance(env, conf, members, &stages[earlier], &stages[earlier - 1]));
        }
        return Err(error);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn links(all: &[(usize, &str)]) -> Links {
        all.iter().map(|(number, address)| (*number, [("a".into(), address.to_string())].into())).collect()
    }

    /// Corosync refuses a reload that changes a link's address, or that keeps no link.
    #[test]
    fn each_reload_is_one_that_corosync_accepts() {
        let cases = [
            &[(0, "x")][..],
            &[(0, "y")],
            &[(1, "y")],
            &[(0, "x"), (1, "y")],
            &[(0, "y"), (1, "x")],
            &[(0, "z"), (1, "y")],
        ];
        for present in cases.map(links) {
            for target in cases.map(links) {
                let all = stages(present.clone(), &target);
                assert_eq!(all.last(), Some(&target));
                for pair in all.windows(2) {
                    let kept: Vec<_> = pair[0].keys().filter(|number| pair[1].contains_key(number)).collect();
                    assert!(
                        !kept.is_empty() && kept.iter().all(|number| pair[0][number] == pair[1][number]),
                        "{all:?}"
                    );
                }
            }
        }
    }
}
