//! What a host knows about its own place in a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use admin::cluster::{self, Description, Origin, conf};
use admin::host::Trust;
use admin::live::LiveStore;
use admin::remote::{self, Body, Host, ReplyError};
use admin::service::{self, State};
use admin::store::{Store, StoreError};
use admin::{Env, Error, Paths, Report, daemon_calls};
use agents::healthcheck::own_addresses;
use cib_model::resource::Resource;
use cib_model::{nodes, status, vip};
use corosync_conf::Section;
use serde::{Deserialize, Serialize};
use serde_json::json;
use sys::rtnl::Rtnl;
use xml::Document;

use crate::survey::{self, Question, SurveyReport};

const CLIENT: &str = "relevo vip";

/// The addresses of the nodes, by link and name.
pub(super) type Links = BTreeMap<usize, BTreeMap<String, String>>;

pub(super) fn links_of(conf: &Section) -> Links {
    let mut links = Links::new();
    for node in conf.nodes() {
        for (link, address) in node.addresses() {
            links.entry(link).or_default().insert(node.label().unwrap_or_default().into(), address.into());
        }
    }
    links
}

/// What a host's corosync.conf says about its cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Listing {
    pub name: Option<String>,
    uuid: Option<String>,
    pub nodes: BTreeSet<String>,
    pub links: Links,
}

impl Listing {
    pub fn of(conf: &Section) -> Listing {
        Listing {
            name: conf.cluster_name().map(str::to_string),
            uuid: conf.value_in("totem", "cluster_uuid").map(str::to_string),
            nodes: conf.node_labels().into_iter().collect(),
            links: links_of(conf),
        }
    }

    /// Many clusters have the same name, so without an id they must also have a node's address in common.
    pub fn is_same_cluster(&self, other: &Listing) -> bool {
        let addresses =
            |listing: &Listing| BTreeSet::from_iter(listing.links.values().flat_map(|link| link.clone()));
        self.name == other.name
            && self.uuid == other.uuid
            && (self.uuid.is_some() || !addresses(self).is_disjoint(&addresses(other)))
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Content {
    /// There is no CIB, or it has no resources.
    #[default]
    Nothing,
    /// See [`cluster::has_only_addresses`].
    Addresses,
    Other,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Standing {
    pub(super) host_name: String,
    /// `None` without a corosync.conf.
    pub(super) listing: Option<Listing>,
    /// Corosync, Pacemaker or Pacemaker Remote is running.
    pub(super) is_running: bool,
    pub(super) is_enabled: bool,
    /// The name under which Pacemaker runs here.
    pub(super) node: Option<String>,
    /// The nodes that are online in this host's partition.
    pub(super) partition: BTreeSet<String>,
    /// The links that do not work to one of those nodes.
    pub(super) failed_links: BTreeSet<usize>,
    pub(super) content: Content,
    /// The virtual IPs in its CIB, and those of them that it holds.
    pub(super) configured: Vec<IpAddr>,
    pub(super) held: Vec<IpAddr>,
    /// Its own addresses, each with its prefix length.
    pub(super) addresses: Vec<(IpAddr, u8)>,
    /// `None` if it is unknown.
    pub(super) trust: Option<Trust>,
}

fn stored_cib(paths: &Paths) -> Result<Option<Document>, String> {
    let file = paths.cib_dir.join("cib.xml");
    if !file.exists() {
        return Ok(None);
    }
    pacemaker_client::read_document(&file).map(Some).map_err(|error| error.to_string())
}

impl Standing {
    pub(crate) fn of_this_host(paths: &Paths) -> Result<Standing, String> {
        let conf = conf::find(paths).map_err(|error| error.to_string())?;
        let mut standing = Standing {
            host_name: remote::ssh::host_name(),
            listing: conf.as_ref().map(Listing::of),
            is_running: service::any(State::Active, &["corosync", "pacemaker", "pacemaker_remote"]),
            is_enabled: service::any(State::Enabled, &["pacemaker"]),
            trust: Trust::of_this_host(paths),
            ..Standing::default()
        };

        let mut store = LiveStore::for_client(CLIENT);
        let cib = match store.load() {
            Ok(cib) => {
                standing.is_running = true;
                standing.node = store.local_node().ok();
                standing
                    .partition
                    .extend(nodes::members(&cib).into_iter().filter(|node| status::is_member(&cib, node)));
                Some(cib)
            }
            Err(StoreError::NotRunning) => stored_cib(paths)?,
            Err(error) => return Err(error.to_string()),
        };
        if let Some(cib) = cib.filter(|cib| Resource::all(cib).next().is_some()) {
            standing.content =
                if cluster::has_only_addresses(&cib) { Content::Addresses } else { Content::Other };
            standing.configured =
                vip::all(&cib).iter().flat_map(|vip| vip.addresses()).map(|(_, ip)| ip).collect();
        }

        standing.inspect_network(conf.as_ref())?;
        Ok(standing)
    }

    fn inspect_network(&mut self, conf: Option<&Section>) -> Result<(), String> {
        let assigned =
            Rtnl::open().and_then(|mut kernel| kernel.addresses()).map_err(|error| error.to_string())?;
        self.held = assigned.iter().map(|own| own.ip).filter(|ip| self.configured.contains(ip)).collect();
        let own = own_addresses(&assigned).into_iter().filter(|own| !self.held.contains(&own.ip));
        self.addresses = own.map(|own| (own.ip, own.prefix)).collect();

        for node in conf.into_iter().flat_map(Section::nodes) {
            let is_online = node.name().is_some_and(|name| self.partition.contains(name));
            if let Some(id) = node.id().and_then(|id| id.parse().ok()).filter(|_| is_online) {
                // Only knet reports on its links, and only knet can have several.
                self.failed_links
                    .extend(daemon_calls::failed_links(id).into_iter().flatten().map(usize::from));
            }
        }
        Ok(())
    }

    pub(super) fn has_address(&self, ip: IpAddr) -> bool {
        self.addresses.iter().any(|(own, _)| *own == ip)
    }

    pub(super) fn is_local(&self) -> bool {
        self.host_name == remote::ssh::host_name()
    }

    /// # Errors
    /// If the host does not answer.
    pub(super) fn ask(env: &mut Env<'_>, host: &Host) -> Result<Standing, Error> {
        survey::ask_one(env, host, &Question::Standing)
    }
}

/// How a host has reacted to the question for its standing.
pub(super) enum Answer {
    Given(Box<Standing>),
    /// It has another pcsd or an earlier release.
    Unsupported,
    Refused(Report),
    Silent,
}

impl Answer {
    pub fn standing(&self) -> Option<&Standing> {
        match self {
            Answer::Given(standing) => Some(standing),
            _ => None,
        }
    }
}

/// The answers by name. A host for which the command has found no login is left out.
pub(super) fn ask_all(env: &mut Env<'_>, hosts: &[Host]) -> Result<BTreeMap<String, Answer>, Error> {
    let mut asked = hosts.to_vec();
    asked.retain(|host| env.paths.ssh.is_none() || !host.token.is_empty());
    let body = Body::data_json(&json!(Question::Standing));

    let mut answers = BTreeMap::new();
    for (node, reply) in remote::query(env, &asked, &format!("remote/{}", survey::CALL), &body)? {
        let answer = match reply.map(|text| serde_json::from_str(&text)) {
            Ok(Ok(Ok(standing))) => Answer::Given(standing),
            Ok(Ok(Err(problem))) => {
                Answer::Refused(Report::new(SurveyReport::OnNode { node: node.clone(), problem }))
            }
            Ok(Err(_)) | Err(ReplyError::Status { status: 400 | 404, .. }) => Answer::Unsupported,
            // With SSH, the host has just accepted a login.
            Err(ReplyError::Unreachable { .. }) if env.paths.ssh.is_none() => Answer::Silent,
            Err(error) => Answer::Refused(error.report()),
        };
        answers.insert(node, answer);
    }
    Ok(answers)
}

/// This node's answer to [`Question::Description`].
pub(crate) fn describe(paths: &Paths) -> Result<Description, String> {
    let cib = LiveStore::for_client(CLIENT).load().map_err(|error| error.to_string())?;
    Description::of_this_node(paths, &cib).map_err(|error| error.to_string())
}

/// The node from whose files and CIB the changes start. It keeps running throughout.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Anchor {
    pub host: Host,
    pub is_local: bool,
}

impl Anchor {
    /// The cluster as it is now, with its CIB. The nodes that are offline count as absent.
    pub fn origin(&self, env: &mut Env<'_>) -> Result<(Origin, Document), Error> {
        let mut origin = if self.is_local {
            Origin::local(env)?
        } else {
            let description = survey::ask_one(env, &self.host, &Question::Description)?;
            Origin::described(env, &self.host, description)?
        };
        let cib = origin.cib.clone().ok_or(StoreError::NotRunning)?;

        origin.absent = origin.conf.node_labels();
        origin.absent.retain(|node| !status::is_member(&cib, node));
        origin.needs_quorum =
            !cluster::has_only_addresses(&cib) || vip::all(&cib).iter().any(|vip| vip.has_majority_rule());
        Ok((origin, cib))
    }
}
