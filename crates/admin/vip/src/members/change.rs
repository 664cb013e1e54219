//! One change of the cluster's nodes. Each succeeds, or is undone by itself.

use std::{fmt, slice};

use admin::cluster::{self, AddNode, Applicant, MembershipReport, NewNode, Origin, Startup, Target, conf};
use admin::host::{self, firewall};
use admin::procedure::{self, attempt, without};
use admin::remote::{self, Host, Remedy};
use admin::{Env, Error, Force, Report, Reports, Wait, reports};
use base::shell::word;
use base::{Text, text};
use xml::Document;

use super::standing::{Anchor, Links, Listing, Standing};
use super::{relink, removal};
use crate::SETTLE;
use crate::edit::EditReport;

/// How long a node that runs may take to join. It includes the election of a DC.
const JOIN_TIMEOUT_S: u64 = 40;
/// How long the checks of a new node may take to pass.
const SUCCESSOR_TIMEOUT_S: u64 = 20;

reports! {
    enum ChangeReport {
        Apart { node: String } = Other(
            "{node} runs, but has not joined the other nodes. Allow Corosync's UDP ports between them; 'corosync-cfgtool -s' \
             shows the links"
        ),
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Action {
    /// Gives the online nodes the anchor's corosync.conf, and deletes former nodes from the CIB.
    Synchronize {
        forgotten: Vec<String>,
    },
    /// The cluster is destroyed on the nodes in `reached`.
    Remove {
        nodes: Vec<String>,
        reached: Vec<String>,
        is_local: bool,
    },
    /// Ends the access of former nodes, whose removal a node has missed.
    Revoke {
        former: Vec<String>,
    },
    /// Replaces the tokens that nodes have lost. On those in `damaged`, the file of issued tokens is damaged.
    Authenticate {
        damaged: Vec<String>,
    },
    Relink(Links),
    /// Starts a member with its own CIB, and waits until it has joined.
    Start {
        node: String,
        is_running: bool,
    },
    /// Erases a host's cluster configuration, which the plan has `seen`, and makes it a node.
    Admit {
        node: NewNode,
        is_listed: bool,
        is_enabled: bool,
        seen: Option<Listing>,
    },
}

/// `Display` gives the nearest pcs command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeChange {
    pub(super) anchor: Anchor,
    /// What the user has overridden of the safeguards of pcs.
    pub(super) force: Force,
    pub(super) action: Action,
}

impl NodeChange {
    /// The nodes that need a new entry among the known hosts.
    pub(crate) fn renewed(&self) -> Vec<String> {
        match &self.action {
            Action::Admit { node, .. } => vec![node.name.clone()],
            Action::Relink(links) => links.values().take(1).flat_map(|link| link.keys().cloned()).collect(),
            _ => Vec::new(),
        }
    }

    pub(crate) fn brings_node_online(&self) -> bool {
        matches!(self.action, Action::Admit { .. } | Action::Start { .. })
    }

    pub(crate) fn removes_this_host(&self) -> bool {
        matches!(self.action, Action::Remove { is_local: true, .. })
    }

    /// What a removal does to the resources of this CIB, as sentences.
    ///
    /// # Errors
    /// If a service would suffer from it, unless that is forced.
    pub(crate) fn effects(&self, env: &mut Env<'_>, cib: &Document) -> Result<Vec<Text>, Error> {
        let Action::Remove { nodes, .. } = &self.action else { return Ok(Vec::new()) };
        let found = removal::predict(cib, nodes);
        env.settle(Reports(found.objection.into_iter().map(Report::forceable).collect()))?;
        Ok(found.effects)
    }

    pub(crate) fn summary(&self) -> Text {
        let tokens = text!(
            "The remaining nodes get new tokens for pcs, and the old ones are revoked.",
            "Los nodos restantes reciben tokens nuevos para pcs, y los anteriores se revocan."
        );
        match &self.action {
            Action::Synchronize { .. } => {
                text!(
                    "Complete an earlier change of the nodes.",
                    "Completar un cambio anterior de los nodos."
                )
            }
            Action::Remove { nodes, reached, .. } => {
                let all = crate::notes::all_of(nodes);
                let mut text = text!(
                    "Remove {all} from the cluster. {tokens}",
                    "Quitar {all:#} del clúster. {tokens:#}"
                );
                for node in nodes.iter().filter(|node| !reached.contains(node)) {
                    text = text!(
                        "{text} {node} does not answer as a node, so its own configuration is not erased, and it can hold \
                         the addresses too. Run 'pcs cluster destroy' there before it returns.",
                        "{text:#} {node} no responde como nodo, así que su configuración no se borra y también puede tener \
                         las direcciones. Ejecute allí 'pcs cluster destroy' antes de que vuelva."
                    );
                }
                text
            }
            Action::Revoke { former } => {
                let all = crate::notes::all_of(former);
                text!(
                    "Complete the removal of {all}. {tokens}",
                    "Completar la retirada de {all:#}. {tokens:#}"
                )
            }
            Action::Authenticate { damaged } => {
                let mut text = text!(
                    "Give the nodes the tokens for pcs that they lack.",
                    "Dar a los nodos los tokens para pcs que les faltan."
                );
                for node in damaged {
                    text = text!(
                        "{text} The damaged pcs_users.conf of {node} is renamed to pcs_users.conf.damaged.",
                        "{text:#} El pcs_users.conf dañado de {node} pasa a llamarse pcs_users.conf.damaged."
                    );
                }
                text
            }
            Action::Relink(links) => {
                let link = |link: &std::collections::BTreeMap<String, String>| {
                    Vec::from_iter(link.iter().map(|(node, address)| format!("{node} ({address})")))
                        .join(", ")
                };
                let links = Vec::from_iter(links.values().map(link)).join("; ");
                text!(
                    "Change the addresses of the nodes: {links}.",
                    "Cambiar las direcciones de los nodos: {links}."
                )
            }
            Action::Start { node, is_running: false } => {
                text!("Start the cluster on {node}.", "Iniciar el clúster en {node}.")
            }
            Action::Start { node, is_running: true } => text!(
                "Wait for {node}, which has no contact with the others.",
                "Esperar a {node}, que no tiene contacto con los demás."
            ),
            Action::Admit { node, is_listed, seen, .. } => {
                let verb = if *is_listed { text!("Readmit", "Readmitir") } else { text!("Add", "Añadir") };
                let node = format!("{} ({})", node.name, node.addresses.join(", "));
                let text = text!("{verb} the node {node}.", "{verb:#} el nodo {node}.");
                if seen.is_none() {
                    return text;
                }
                text!(
                    "{text} Its outdated cluster configuration is erased.",
                    "{text:#} Se borra su configuración obsoleta del clúster."
                )
            }
        }
    }

    pub(crate) fn progress(&self) -> &'static str {
        match self.action {
            Action::Synchronize { .. }
            | Action::Revoke { .. }
            | Action::Authenticate { .. }
            | Action::Relink(_) => "Updating the nodes",
            Action::Remove { .. } => "Removing a node",
            Action::Start { .. } | Action::Admit { .. } => "Waiting for a node to join",
        }
    }

    pub(crate) fn run(&self, env: &mut Env<'_>) -> Result<(), Error> {
        let force = std::mem::replace(&mut env.force, self.force.clone());
        let result = self.run_action(env);
        env.force = force;
        // This host's daemons may have restarted.
        env.store.expect_restart();
        result
    }

    fn run_action(&self, env: &mut Env<'_>) -> Result<(), Error> {
        let (mut origin, cib) = self.anchor.origin(env)?;
        let members = origin.present(&host::find_all(env.paths, &origin.conf.node_labels())?);

        match &self.action {
            Action::Synchronize { forgotten } => {
                conf::distribute(env, &origin.conf, &members)?;
                conf::reload_on(env, &members)?;
                if forgotten.is_empty() {
                    Ok(())
                } else {
                    cluster::remove_from_cib_on(env, &members, forgotten)
                }
            }
            Action::Remove { nodes, reached, .. } => {
                self.await_successors(env, &cib, nodes)?;
                origin.absent.retain(|node| !reached.contains(node));
                without(env, is_in_plan, |env| cluster::dismiss(env, &origin, nodes))
            }
            Action::Revoke { former } => {
                let gaps = host::end_access(env, &origin.conf.node_labels(), former)?;
                gaps.into_iter().for_each(|gap| env.warn(gap));
                Ok(())
            }
            Action::Authenticate { .. } => host::auth_over_ssh(env, &[]),
            Action::Relink(links) => relink::run(env, &origin.conf, &members, links),
            Action::Start { node, is_running } => {
                let host = host::known(env.paths)?.find(node);
                self.start(env, &origin, &members, &host, *is_running)
            }
            Action::Admit { node, is_listed, is_enabled, seen } => {
                let host = host::known(env.paths)?.find(&node.name);
                if Standing::ask(env, &host)?.listing != *seen {
                    return Err(Error::failed(EditReport::Outdated));
                }

                if !is_listed {
                    host::end_earlier_access(env, slice::from_ref(&node.name), &origin.conf.node_labels())?;
                }

                let startup = Startup { enable: *is_enabled, start: true, wait: SETTLE };
                let request = AddNode { node: node.clone(), startup, ..AddNode::default() };
                cluster::admit(env, &origin, &request, Applicant::Verified)?;
                self.await_member(env, &node.name)
            }
        }
    }

    fn await_member(&self, env: &mut Env<'_>, node: &str) -> Result<(), Error> {
        procedure::wait(env, JOIN_TIMEOUT_S, 0, |env| {
            if Standing::ask(env, &self.anchor.host)?.partition.contains(node) {
                return Ok(());
            }
            Err(Error::failed(ChangeReport::Apart { node: node.into() }))
        })
    }

    fn start(
        &self,
        env: &mut Env<'_>,
        origin: &Origin,
        members: &[Host],
        host: &Host,
        is_running: bool,
    ) -> Result<(), Error> {
        let hosts = slice::from_ref(host);
        if !is_running {
            // It may have missed changes while it was stopped.
            remote::send_files(env, hosts, &origin.files(env.paths)?, Remedy::Repeat)?;
            conf::distribute(env, &origin.conf, hosts)?;
        }

        let target = Target::Nodes(vec![host.name.clone()]);
        let joined = cluster::start(env, &target, Wait::No).and_then(|()| self.await_member(env, &host.name));
        if joined.is_err() {
            if !is_running {
                // Alone, it would hold the addresses too.
                env.force = Force::flags([admin::ForceFlag::Force]);
                attempt(env, |env| cluster::stop(env, &target, cluster::Component::Both));
            }
            firewall::advise(env, &[members, hosts].concat(), &origin.conf)?;
        }
        joined
    }

    /// Waits until each service of a leaving node has another node, and each address one that is no less healthy.
    fn await_successors(&self, env: &mut Env<'_>, cib: &Document, leaving: &[String]) -> Result<(), Error> {
        if removal::predict(cib, leaving).objection.is_none() {
            return Ok(());
        }

        let mut missing = None;
        let waited = procedure::wait(env, SUCCESSOR_TIMEOUT_S, 0, |env| {
            missing = removal::predict(&self.anchor.origin(env)?.1, leaving).objection;
            missing.clone().map_or(Ok(()), |report| Err(Error::failed(report)))
        });
        match missing {
            Some(report) => env.settle(Reports(vec![Report::forceable(report)])),
            None => waited,
        }
    }
}

/// The plan has named the nodes that are offline, and repeating the command updates them.
fn is_in_plan(report: &Report) -> bool {
    matches!(report.kind(), Some(MembershipReport::RemainingNodesOffline { .. }))
}

impl fmt::Display for NodeChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.action {
            Action::Synchronize { forgotten } => {
                f.write_str("pcs cluster sync && pcs cluster reload corosync")?;
                forgotten.iter().try_for_each(|node| write!(f, " && pcs cluster node clear {}", word(node)))
            }
            Action::Remove { nodes, reached, .. } => {
                f.write_str("pcs cluster node remove")?;
                nodes.iter().try_for_each(|node| write!(f, " {}", word(node)))?;
                f.write_str(if nodes == reached { "" } else { " --skip-offline" })
            }
            Action::Revoke { former } => {
                f.write_str("relevo revoke")?;
                former.iter().try_for_each(|node| write!(f, " {}", word(node)))
            }
            Action::Authenticate { .. } => f.write_str("pcs cluster auth"),
            Action::Relink(_) => {
                f.write_str("pcs cluster link   # add and remove links until they have the new addresses")
            }
            Action::Start { node, .. } => write!(f, "pcs cluster start {} --wait", word(node)),
            Action::Admit { node, is_listed, is_enabled, seen } => {
                if *is_listed {
                    write!(f, "pcs cluster node remove {0} && pcs host auth {0} && ", word(&node.name))?;
                }
                write!(f, "pcs cluster node add {}", word(&node.name))?;
                node.addresses.iter().try_for_each(|address| write!(f, " addr={address}"))?;
                f.write_str(if *is_enabled { " --enable --start --wait" } else { " --start --wait" })?;
                f.write_str(if seen.is_some() && !is_listed { " --force" } else { "" })
            }
        }
    }
}
