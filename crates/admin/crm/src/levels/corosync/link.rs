//! The `corosync link` level.

use admin::cluster::link::{self, Link};

use super::{CorosyncError, file};
use crate::Error;
use crate::command::Skill::Administrator;
use crate::command::{ANY, Command, Level};
use crate::levels::cluster::services::stopping_if_needed;
use crate::output::say;
use crate::peers::Peers;
use crate::shell::Shell;

pub(super) static LEVEL: Level = Level::new(
    "link",
    "The knet links between the nodes",
    &[
        Command::new("show", "", "Show the links", show).arguments(0, 0),
        Command::new(
            "add",
            "<node>=<address>... [options <option>=<value>...]",
            "Add a link on all nodes",
            add,
        )
        .arguments(1, ANY)
        .skill(Administrator)
        .details("Example:\n  add node1=198.51.100.1 node2=198.51.100.2 options knet_link_priority=11"),
        Command::new(
            "update",
            "<link> [<node>=<address>...] [options <option>=[<value>]...]",
            "Change a link on all nodes",
            update,
        )
        .arguments(2, ANY)
        .skill(Administrator)
        .details("An empty value removes an option. The change restarts the whole cluster."),
        Command::new("remove", "<link>", "Remove a link on all nodes", remove)
            .arguments(1, 1)
            .skill(Administrator),
    ],
);

fn show(_: &mut Shell, _: &[String]) -> Result<(), Error> {
    let conf = file::read()?;
    for number in conf.links() {
        say(&format!("Link {number}:\n  Node addresses:"));
        for node in conf.nodes() {
            let [id, name, address] =
                [node.id(), node.name(), node.address(number)].map(Option::unwrap_or_default);
            say(&format!("    Node {id}: {name}\t{address}"));
        }
        say("\n  Options:");
        let interfaces = conf.all("totem").flat_map(|totem| totem.all("interface"));
        let options = interfaces
            .filter(|interface| interface.link_number() == number.to_string())
            .flat_map(|interface| interface.attributes());
        options
            .filter(|(name, _)| *name != "linknumber")
            .for_each(|(name, value)| say(&format!("    {name}:\t{value}")));
        say("");
    }
    Ok(())
}

fn parse(peers: &Peers, words: &[String]) -> Result<Link, Error> {
    let (mut link, mut is_option) = (Link::default(), false);
    for word in words {
        match word.split_once('=') {
            None if word == "options" && !is_option => is_option = true,
            None => return Err(Error::BadArguments),
            // The operations name the options without the prefix that corosync.conf has.
            Some((name, value)) if is_option => {
                link.options.set(name.strip_prefix("knet_").unwrap_or(name), value)
            }
            Some((node, address)) => link.addresses.set(&peers.member(node)?, address),
        }
    }
    Ok(link)
}

fn add(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let peers = Peers::of_cluster(shell)?;
    let request = parse(&peers, words)?;
    stopping_if_needed(shell, &peers, "adding this link", |env| link::add(env, &request))
}

fn update(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (number, rest) = words.split_first().ok_or(Error::BadArguments)?;
    let peers = Peers::of_cluster(shell)?;
    let request = parse(&peers, rest)?;
    stopping_if_needed(shell, &peers, "changing a link", |env| link::update(env, number, &request))
}

fn remove(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let number = words.concat();
    if !shell.force && is_only_connection(&number) {
        return Err(CorosyncError::LastWorkingLink(number).into());
    }
    stopping_if_needed(shell, &Peers::of_cluster(shell)?, "removing this link", |env| {
        link::remove(env, words)
    })
}

/// Whether this node reaches some other node over this link only.
fn is_only_connection(number: &str) -> bool {
    let (Ok(conf), Ok(mut cfg)) = (file::read(), corosync_client::Cfg::open()) else { return false };
    let local = admin::remote::ssh::Ssh::of_cluster(Some(&conf)).local;
    let others = conf.nodes().filter(|node| node.label() != Some(&local));
    let ids: Vec<u32> = others.filter_map(|node| node.id()?.parse().ok()).collect();
    conf.links().len() > 1
        && ids.into_iter().filter_map(|id| cfg.node_status(base::NodeId(id)).ok()).any(|status| {
            let connected = status.links.iter().filter(|link| link.enabled && link.connected);
            connected.map(|link| link.link.to_string()).eq([number.to_string()])
        })
}
