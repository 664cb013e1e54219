//! What the CIB records of the file that `relevo run` follows: the definition in force, and what each node has loaded.

use std::collections::{BTreeMap, BTreeSet};

use xml::Document;

use super::Part;
use crate::nvset::{self, SetKind};
use crate::resource::{Kind, Resource};
use crate::{find, properties, status};

/// The cluster property with the digest of the definition in force.
const IN_FORCE: &str = "relevo-file";
/// The cluster property with the ids of the virtual IPs and notification targets that a file has named.
const GOVERNED: &str = "relevo-file-ids";
/// The node attribute with a node's [`Loaded`].
pub const LOADED: &str = "#relevo-file";
/// The node attribute with the reason why a node cannot adopt its file, or meet its peers.
pub const PROBLEM: &str = "#relevo-file-problem";

/// What a node tells the others. Later releases may append words.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Loaded {
    /// Of its definition.
    pub digest: String,
    /// It changes with each start and reload.
    pub load: String,
    /// The digests of the nodes and the key in its corosync.conf, and in its running Corosync.
    pub written_ring: String,
    pub running_ring: String,
    /// Its name is gone from its file.
    pub is_leaving: bool,
}

impl std::fmt::Display for Loaded {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Loaded { digest, load, written_ring, running_ring, is_leaving } = self;
        write!(f, "{digest},{load},{written_ring},{running_ring},{is_leaving}")
    }
}

impl Loaded {
    fn parse(text: &str) -> Option<Loaded> {
        let mut words = text.split(',').map(str::to_string);
        Some(Loaded {
            digest: words.next()?,
            load: words.next()?,
            written_ring: words.next()?,
            running_ring: words.next()?,
            is_leaving: words.next()?.parse().ok()?,
        })
    }
}

/// The members of Corosync's ring, each with its file. One that is joining or leaving, or that is not run by `relevo run`, has
/// none.
pub fn members(cib: &Document) -> BTreeMap<&str, Option<Loaded>> {
    let present = status::nodes(cib).filter(|node| !node.is_remote() && node.membership().is_present());
    let read = |node: status::NodeState<'_>| {
        let is_joined = node.is_online() && node.join() == Some(status::Join::Member);
        node.attribute(LOADED).and_then(Loaded::parse).filter(|_| is_joined)
    };
    present.filter_map(|node| Some((node.name()?, read(node)))).collect()
}

/// Whether any node runs from a file.
pub fn is_followed(cib: &Document) -> bool {
    members(cib).values().any(Option::is_some)
}

pub fn in_force(cib: &Document) -> Option<&str> {
    properties::configured(cib, IN_FORCE)
}

pub fn governed(cib: &Document) -> BTreeSet<&str> {
    properties::configured(cib, GOVERNED).unwrap_or_default().split_whitespace().collect()
}

pub fn set_in_force(cib: &mut Document, digest: &str) {
    set(cib, IN_FORCE, digest);
}

/// Records that the configuration is no longer that of any file.
pub fn set_altered(cib: &mut Document) {
    set(cib, IN_FORCE, "altered");
}

pub fn set_governed<'a>(cib: &mut Document, ids: impl IntoIterator<Item = &'a str>) {
    set(cib, GOVERNED, &Vec::from_iter(ids).join(" "));
}

fn set(cib: &mut Document, name: &str, value: &str) {
    let section = find::section(cib, "crm_config");
    nvset::update(cib, section, SetKind::ClusterProperties, &[(name, value)]);
}

/// Whether a file is in force, and has the only resources. Such a configuration can be made again from the file.
pub fn has_all_resources(cib: &Document) -> bool {
    if in_force(cib).is_none() {
        return false;
    }

    let all = super::all(cib);
    let mut resources = Resource::all(cib).filter(|one| one.is(Kind::Primitive) || one.is(Kind::Bundle));
    resources.all(|one| Part::of(one).is_some() || all.iter().any(|vip| vip.owns(one)))
}
