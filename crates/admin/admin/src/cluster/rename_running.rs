//! Renaming a running cluster, as crmsh does it.

use super::conf::{self, Nameless};
use super::{plan, rename};
use crate::remote::Skip;
use crate::{Env, Error, Reports, reports};

reports! {
    enum RenameRunningReport {
        HasQuorumDevice = Other(
            "The certificate of the quorum device contains the cluster name. Remove the device, rename the cluster, and add \
             the device again"
        ),
    }
}

/// Changes the name in the CIB and in corosync.conf on all nodes. Corosync uses it from its next start.
///
/// # Errors
/// When the name is invalid, the cluster has a quorum device or is not running, or a step fails on a node.
pub fn rename_running(env: &mut Env<'_>, name: &str) -> Result<(), Error> {
    let mut issues = Reports::default();
    plan::check_name(name, &mut issues);
    env.settle(issues)?;
    let mut conf = conf::read(env.paths)?;
    if conf.quorum_device().is_some() {
        return Err(Error::failed(RenameRunningReport::HasQuorumDevice));
    }
    env.load()?;
    rename::warn_about_shared_storage(env);
    let online = conf::online_hosts(env, &conf, Nameless::Refused, Skip::Absent)?;
    conf.ensure("totem").set("cluster_name", name);
    conf::distribute(env, &conf, &online)?;
    env.change(|_, doc| {
        let pairs =
            cib_model::nvset::pairs_below(doc.root_element()).filter(|pair| pair.is_named("cluster-name"));
        let is_property = |pair: &cib_model::nvset::NvPair<'_>| {
            pair.element().parent().is_some_and(|set| set.name() == "cluster_property_set")
        };
        let pairs: Vec<_> = pairs.filter(is_property).map(|pair| pair.node()).collect();
        pairs.into_iter().for_each(|pair| doc.set_attr(pair, "value", name));
        Ok(())
    })
}
