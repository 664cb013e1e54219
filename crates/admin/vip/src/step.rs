//! The steps of a plan, and the commands that do the same.

use std::fmt;
use std::net::IpAddr;

use admin::cluster;
use admin::procedure::words;
use base::shell::word;
use base::{Text, text};
use cib_model::Pairs;

use super::edit::Edit;
use super::keepalived::Holder;
use super::{NodeChange, Request};

/// `Display` gives the command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    SetUpCluster {
        plan: Box<cluster::Plan>,
        starts_at_boot: bool,
    },
    /// Lets a new cluster start at boot, once it has replaced keepalived.
    EnableCluster,
    /// Continues an interrupted setup.
    StartCluster,
    /// It comes before or after all other steps, and a failure of those does not undo it.
    ChangeNodes(Box<NodeChange>),
    /// Only for a cluster that `relevo vip` has created, and that is still empty.
    DisableFencing,
    SetTotem {
        options: Pairs,
        previous: Pairs,
    },
    /// Consecutive edits are saved together, so the scheduler never sees an address without its constraints.
    Edit(Edit),
    /// Waits for the results of new checks, each with whether it must pass on all nodes.
    AwaitChecks(Vec<(String, bool)>),
    /// Waits until these new resources run. A later failure undoes nothing, because the address works.
    AwaitStart(Vec<String>),
    /// Runs the checks with these indexes again, because they may have passed only while keepalived ran.
    Recheck {
        request: Box<Request>,
        indexes: Vec<usize>,
        nodes: Vec<String>,
    },
    Delete(Vec<String>),
    StopKeepalived {
        nodes: Vec<String>,
        addresses: Vec<IpAddr>,
        are_masters: bool,
    },
    /// Waits until keepalived and its scripts have ended on these nodes.
    AwaitKeepalivedExit(Vec<String>),
    /// Verifies that these nodes form one cluster, and that only its holder has each address.
    VerifyHolders {
        nodes: Vec<String>,
        holders: Vec<Holder>,
    },
    DisableKeepalived(Vec<String>),
}

impl Step {
    /// A sentence for the plan, if the step concerns the whole cluster.
    pub(super) fn summary(&self) -> Option<Text> {
        match self {
            Step::SetUpCluster { plan, .. } => {
                let nodes: Vec<String> = plan
                    .nodes
                    .iter()
                    .map(|node| format!("{} ({})", node.name, node.addresses.join(", ")))
                    .collect();
                let nodes = super::notes::all_of(&nodes);
                Some(text!("Create a cluster of {nodes}.", "Crear un clúster con {nodes:#}."))
            }
            Step::StartCluster => Some(text!(
                "Start the cluster, whose setup was interrupted.",
                "Iniciar el clúster, cuya creación se interrumpió."
            )),
            Step::ChangeNodes(change) => Some(change.summary()),
            _ => None,
        }
    }

    /// What a user waits for during the step, if it takes time.
    pub(super) fn progress(&self) -> Option<&'static str> {
        match self {
            Step::SetUpCluster { .. } | Step::StartCluster => Some("Starting the cluster"),
            Step::ChangeNodes(change) => Some(change.progress()),
            Step::AwaitChecks(_) => Some("Waiting for the checks"),
            Step::AwaitStart(_) => Some("Waiting for the address"),
            _ => None,
        }
    }

    pub(super) fn edit(&self) -> Option<&Edit> {
        match self {
            Step::Edit(edit) => Some(edit),
            _ => None,
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::SetUpCluster { plan, starts_at_boot } => {
                write!(f, "pcs cluster setup {}", plan.name)?;
                for node in &plan.nodes {
                    write!(f, " {}", word(&node.name))?;
                    for address in &node.addresses {
                        write!(f, " addr={address}")?;
                    }
                }
                if *starts_at_boot {
                    f.write_str(" --enable")?;
                }
                f.write_str(" --start --wait")
            }
            Step::EnableCluster => f.write_str("pcs cluster enable --all"),
            Step::StartCluster => f.write_str("pcs cluster enable --all && pcs cluster start --all --wait"),
            Step::DisableFencing => write!(f, "pcs property set{}", words(&super::fast::new_properties())),
            Step::SetTotem { options, .. } => {
                // `words` would hide the value of `token`, which is a timeout here.
                f.write_str("pcs cluster config update totem")?;
                options.iter().try_for_each(|(name, value)| write!(f, " {name}={}", word(value)))
            }
            Step::ChangeNodes(change) => change.fmt(f),
            Step::Edit(edit) => edit.fmt(f),
            Step::AwaitChecks(_) | Step::AwaitStart(_) => f.write_str("pcs status wait"),
            Step::Recheck { .. } => f.write_str("relevo vip   # the checks must pass without keepalived"),
            Step::Delete(ids) => write!(f, "pcs resource delete {}", ids.join(" ")),
            Step::StopKeepalived { nodes, .. } => {
                write!(f, "systemctl stop keepalived   # on {}", nodes.join(", "))
            }
            Step::AwaitKeepalivedExit(_) => {
                f.write_str("systemctl status keepalived   # until it and its scripts have ended")
            }
            Step::VerifyHolders { .. } => {
                f.write_str("ip address   # only the present holder may have each address")
            }
            Step::DisableKeepalived(nodes) => {
                write!(f, "systemctl disable keepalived   # on {}", nodes.join(", "))
            }
        }
    }
}
