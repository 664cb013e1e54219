//! The cluster in which a virtual IP is to run, as it is before the plan.

use admin::cluster::conf::{self, Nameless};
use admin::remote::{self, Host};
use admin::{Env, Error, host, property, reports};
use corosync_conf::Section;
use scheduler::{ClusterState, Settings};
use snapshot::ring_settings::has_vip_marker;
use status::protection::Verdict;
use xml::Document;

use super::manage::{self, node_named};
use super::members::Roster;
use super::request::Wanted;
use super::{Step, new_cluster};

reports! {
    pub enum SiteReport {
        NoCluster = Other("This host is in no cluster. To create one, name its nodes, including this host, with --nodes"),
        OtherNodes { members: String } = Other(
            "This host is already in a cluster of {members}; omit --nodes to keep them. Only 'relevo vip add' changes the nodes, \
             and only while the cluster runs on one of them"
        ),
        OtherName { present: String, wanted: String } = Other(
            "--name applies only to a new cluster, and this one is named '{present}'. Omit the option, or stop the cluster and run \
             'pcs cluster rename {wanted}'"
        ),
        Sample = Other(
            "This host has the sample corosync.conf of a distribution's package, which lists only the loopback address. If it \
             runs no cluster that you need, remove that file with 'pcs cluster destroy', and repeat the command"
        ),
        Offline { node: String } = Other("{node} is offline and was not inspected. It needs this release of Relevo, and the same services"),
        Silent { node: String } = Other(
            "{node} is outside the cluster and does not answer, so it cannot be readmitted now. Power it on or reconnect it, and \
             repeat this. If it has a new address, give that in --nodes"
        ),
        NoDevices = Other(
            "Fencing is enabled but there is no fence device, so no resource can start. Set it up with 'relevo protect', or \
             accept the risk with 'pcs property set stonith-enabled=false'"
        ),
    }
}

pub(super) struct Site {
    /// `None` if the cluster has yet to be created.
    pub conf: Option<Section>,
    pub cib: Document,
    pub nodes: Vec<String>,
    /// The nodes that are not offline.
    pub hosts: Vec<Host>,
    pub has_fencing: bool,
    /// What the cluster itself needs before a virtual IP is configured.
    pub steps: Vec<Step>,
    /// Its hosts, if the request declares the nodes of a running cluster.
    pub roster: Option<Roster>,
}

impl Site {
    /// The running cluster of the named nodes, as it will be with exactly those. Otherwise as [`Site::find`].
    pub fn declared(env: &mut Env<'_>, wanted: &Wanted<'_>) -> Result<Site, Error> {
        env.need_live()?;
        remote::require_cluster_scope(env)?;
        let Some(roster) = Roster::find(env, wanted)? else { return Site::find(env, &wanted.request.nodes) };

        for node in roster.absent() {
            env.warn(SiteReport::Silent { node });
        }
        let mut site = Site {
            conf: Some(roster.conf.clone()),
            cib: roster.cib.clone(),
            nodes: roster.named.clone(),
            hosts: roster.hosts(),
            has_fencing: false,
            steps: Vec::new(),
            roster: Some(roster),
        };
        site.check_cluster()?;
        Ok(site)
    }

    /// The cluster of this host, or else the one that `nodes` are to form.
    pub fn find(env: &mut Env<'_>, nodes: &[String]) -> Result<Site, Error> {
        env.need_live()?;
        remote::require_cluster_scope(env)?;
        let conf = env.paths.has_cluster().then(|| conf::read(env.paths)).transpose()?;
        let hosts = hosts(env, nodes, conf.as_ref())?;

        let mut site = Site {
            conf,
            cib: cib::empty_cib(),
            nodes: remote::names(&hosts),
            hosts,
            has_fencing: false,
            steps: Vec::new(),
            roster: None,
        };
        let Some(conf) = &site.conf else { return Ok(site) };

        let loaded = env.load();
        let is_own = !nodes.is_empty() && has_vip_marker(conf);
        if is_own && new_cluster::is_unfinished(env, loaded.as_ref().ok()) {
            site.steps = vec![Step::StartCluster, Step::DisableFencing];
        } else {
            site.cib = loaded?;
            site.check_cluster()?;
            site.skip_offline_nodes(env);
        }
        Ok(site)
    }

    /// Refuses a name that an existing cluster does not have.
    pub fn require_name(&self, wanted: Option<&str>) -> Result<(), Error> {
        let present = self.conf.as_ref().map(|conf| conf.cluster_name().unwrap_or_default());
        match (present, wanted) {
            (Some(present), Some(wanted)) if present != wanted => {
                Err(Error::failed(SiteReport::OtherName { present: present.into(), wanted: wanted.into() }))
            }
            _ => Ok(()),
        }
    }

    fn check_cluster(&mut self) -> Result<(), Error> {
        manage::require_no_maintenance(&self.cib)?;
        self.has_fencing = property::in_effect(&self.cib).is_on("fencing-enabled");

        // The scheduler starts nothing without a device, even on a single node, whose protection has no verdict.
        let cluster = ClusterState::read(self.cib.clone(), &Settings::default());
        let lacks_devices = match status::protection(&cluster) {
            Some(protection) => protection.verdict == Verdict::NoDevices,
            None => !cluster.config.has_fence_device,
        };
        if self.has_fencing && lacks_devices {
            return Err(Error::failed(SiteReport::NoDevices));
        }
        Ok(())
    }

    fn skip_offline_nodes(&mut self, env: &mut Env<'_>) {
        // While the cluster is forming, no node is a member yet.
        let is_member = |name: &str| cib_model::status::is_member(&self.cib, name);
        if self.nodes.iter().any(|name| is_member(name)) {
            for host in self.hosts.extract_if(.., |host| !is_member(&host.name)) {
                env.warn(SiteReport::Offline { node: host.name });
            }
        }
    }
}

/// All nodes of the cluster, or of the one to create.
pub(super) fn hosts(env: &mut Env<'_>, nodes: &[String], conf: Option<&Section>) -> Result<Vec<Host>, Error> {
    let Some(conf) = conf else {
        if nodes.is_empty() {
            return Err(Error::failed(SiteReport::NoCluster));
        }
        return host::find_all(env.paths, nodes);
    };

    let members = conf.node_labels();
    let named: Vec<String> = nodes.iter().filter_map(|name| node_named(&members, name).ok()).collect();
    let is_same = nodes.len() == members.len() && members.iter().all(|name| named.contains(name));
    if !nodes.is_empty() && !is_same {
        if conf::is_sample(conf) {
            return Err(Error::failed(SiteReport::Sample));
        }
        return Err(Error::failed(SiteReport::OtherNodes { members: members.join(", ") }));
    }
    conf::hosts(env, conf, Nameless::Refused)
}
