//! Commands that advice suggests, either to fix a problem or to learn more about it.

use std::fmt;

use base::{Text, text};
use fencer::lint::{Fix, Shell};

use crate::fencing_delay::FencingDelay;

/// A suggested next step. `Display` gives the command, followed by its note in parentheses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Remedy {
    EnableResource(String),
    ManageResource(String),
    SetMeta {
        resource: String,
        name: &'static str,
        value: &'static str,
    },
    CleanUpResource(String),
    /// The cleanup of a resource whose agent has failed on these nodes.
    RepairResource {
        resource: String,
        nodes: Vec<String>,
    },
    /// Removes the constraints that a move or ban of the resource has left.
    ClearResource(String),
    MoveResource {
        resource: String,
        node: String,
    },
    /// The cause lies with this other resource.
    ExplainResource(String),
    RaiseTimeout {
        resource: String,
        operation: String,
        interval: Option<String>,
        timeout_s: u64,
    },
    InstallAgent {
        package: Option<&'static str>,
        resource: String,
    },
    ShowUtilization(String),
    /// Deleting a configured constraint is never suggested: it may be all that keeps a virtual IP on the primary, or a
    /// service off a disconnected node.
    ShowConstraints,
    ShowAttributes,
    ShowPromotionScores,
    ShowHealthAttributes,
    ShowQuorum,
    ShowMissingNodes,
    /// For a partition without quorum.
    FindMissingNodes,
    ShowMembers,
    UnblockQuorum,
    StartNode(String),
    /// For a node that has stopped answering and has not been fenced.
    RestoreNode(String),
    /// For a node that was fenced because a resource failed to stop there.
    RepairNode(String),
    /// For a node of `relevo run`, to which the others have no login.
    StartFromFile(String),
    EndStandby(String),
    EndMaintenance(String),
    /// pcs changes only permanent node attributes.
    DeleteTransientAttribute {
        node: String,
        name: &'static str,
    },
    /// For an unclean node, as the obstacle of a resource.
    FenceNode(String),
    /// The last resort after [`Remedy::FenceNode`].
    ConfirmUnclean(String),
    /// For a node whose fencing is pending.
    ConfirmPending(String),
    SetProperty {
        name: &'static str,
        value: bool,
    },
    /// Gives both names of a renamed property one value.
    UnifyProperty {
        name: &'static str,
        value: String,
    },
    EnableAtBoot,
    SynchronizeClocks,
    /// Stops systemd-networkd from removing virtual IPs from the interface that this file configures.
    KeepVirtualIps {
        network_file: String,
    },
    CreateFenceDevice,
    ListFenceAgents,
    ShowFenceDevices,
    ShowFenceDevice(String),
    EnableFenceDevice(String),
    RecheckFenceDevice(String),
    /// For a device that has failed to fence this node.
    RepairFenceDevice {
        device: String,
        node: String,
    },
    RaiseFenceTimeout {
        device: String,
        operation: String,
    },
    InstallFenceAgents {
        device: String,
    },
    FixFencing(Fix),
    DelayFencing(Box<FencingDelay>),
    ShowSbd,
    ListWatchdogs,
    ShowDisk(String),
    /// Sets a cluster property that is a time, in seconds.
    SetTimeout {
        name: &'static str,
        seconds: u64,
    },
    /// Writes a new header with these timeouts, in seconds, to the SBD disks.
    SetUpSbdDisks {
        watchdog_s: u64,
        msgwait_s: u64,
    },
    SetSbdTimeout(u64),
    RemoveTwoNode,
    ResetTokenTimeout,
    /// Lets this virtual IP return to its preferred node.
    UndoMove(String),
    Protect,
    ProtectWithWitness,
    TestNotification(String),
    /// For a resource that keeps failing.
    ShowEvents(String),
    ShowQuorumDevice,
    ShowRolling,
    DisableUnit(String),
    /// For the virtual IPs that need quorum.
    ServeWithoutQuorum,
    EncryptTraffic,
    /// The other transports cannot encrypt.
    SwitchToKnet,
    Verify,
    /// Advice that is not a single command.
    Manual(Text),
}

impl Remedy {
    pub fn command(&self) -> String {
        match self {
            Self::EnableResource(id) => format!("pcs resource enable {id}"),
            Self::ManageResource(id) => format!("pcs resource manage {id}"),
            Self::SetMeta { resource, name, value } => format!("pcs resource meta {resource} {name}={value}"),
            Self::CleanUpResource(id) | Self::RepairResource { resource: id, .. } => {
                format!("pcs resource cleanup {id}")
            }
            Self::ClearResource(id) => format!("pcs resource clear {id}"),
            Self::MoveResource { resource, node } => format!("pcs resource move {resource} {node}"),
            Self::ExplainResource(id) => format!("relevo why {id}"),
            Self::RaiseTimeout { resource, operation, interval, timeout_s } => {
                let interval = interval.as_ref().map(|text| format!("interval={text} ")).unwrap_or_default();
                format!("pcs resource update {resource} op {operation} {interval}timeout={timeout_s}s")
            }
            Self::InstallAgent { package, resource } => {
                let install = package.map_or("install it".into(), |name| format!("apt install {name}"));
                format!("{install} (on that node), then pcs resource cleanup {resource}")
            }
            Self::ShowUtilization(_) => "pcs node utilization".into(),
            Self::ShowConstraints => "pcs constraint config --full".into(),
            Self::ShowAttributes | Self::ShowPromotionScores => "crm_mon -1A".into(),
            Self::ShowHealthAttributes => {
                "cibadmin --query --xpath \"//nvpair[starts-with(@name,'#health')]\"".into()
            }
            Self::ShowQuorum | Self::ShowMissingNodes | Self::FindMissingNodes => {
                "corosync-quorumtool".into()
            }
            Self::ShowMembers => "pcs status --full".into(),
            Self::UnblockQuorum => "pcs quorum unblock".into(),
            Self::StartNode(node) | Self::RestoreNode(node) | Self::RepairNode(node) => {
                format!("pcs cluster start {node}")
            }
            Self::StartFromFile(_) => "systemctl start relevo".into(),
            Self::EndStandby(node) => format!("pcs node unstandby {node}"),
            Self::EndMaintenance(node) => format!("pcs node unmaintenance {node}"),
            Self::DeleteTransientAttribute { node, name } => {
                format!("crm_attribute --node {node} --lifetime reboot --name {name} --delete")
            }
            Self::FenceNode(node) => format!("pcs stonith fence {node}"),
            Self::ConfirmUnclean(node) | Self::ConfirmPending(node) => format!("pcs stonith confirm {node}"),
            Self::SetProperty { name, value } => format!("pcs property set {name}={value}"),
            Self::UnifyProperty { name, value } => {
                format!("pcs property set {name}={}", value.replace(|c| !is_plain(c), "?"))
            }
            Self::EnableAtBoot => "pcs cluster enable --all".into(),
            Self::SynchronizeClocks => "timedatectl set-ntp true (on both nodes)".into(),
            Self::KeepVirtualIps { network_file } => sys::networkd::remedy(network_file),
            Self::CreateFenceDevice => "pcs stonith create …".into(),
            Self::ListFenceAgents => "pcs stonith list".into(),
            Self::ShowFenceDevices => "pcs stonith config".into(),
            Self::ShowFenceDevice(id) => format!("pcs stonith config {id}"),
            Self::EnableFenceDevice(id) => format!("pcs stonith enable {id}"),
            Self::RecheckFenceDevice(id) => {
                format!("pcs stonith config {id}; after fixing it: pcs stonith cleanup {id}")
            }
            Self::RepairFenceDevice { device, .. } => format!("pcs stonith config {device}"),
            Self::RaiseFenceTimeout { device, operation } => {
                format!("if it only needs more time: pcs stonith update {device} op {operation} timeout=60s")
            }
            Self::InstallFenceAgents { device } => {
                format!("apt install fence-agents (on that node), then pcs stonith cleanup {device}")
            }
            Self::FixFencing(fix) => fix.command(Shell::Pcs),
            Self::DelayFencing(delay) => delay.to_string(),
            Self::ShowSbd => "pcs stonith sbd status; pcs stonith sbd config".into(),
            Self::ListWatchdogs => "pcs stonith sbd watchdog list".into(),
            Self::ShowDisk(path) => format!("ls -lL {}", path.replace(|c| !is_plain(c), "?")),
            Self::SetTimeout { name, seconds } => format!("pcs property set {name}={seconds}"),
            Self::SetUpSbdDisks { watchdog_s, msgwait_s } => format!(
                "pcs stonith sbd device setup device=DISK watchdog-timeout={watchdog_s} msgwait-timeout={msgwait_s}"
            ),
            Self::SetSbdTimeout(seconds) => format!("pcs stonith sbd enable SBD_WATCHDOG_TIMEOUT={seconds}"),
            Self::UndoMove(id) => format!("relevo vip move {id} --undo"),
            Self::ResetTokenTimeout => "pcs cluster config update totem token= token_coefficient=".into(),
            Self::RemoveTwoNode => {
                "sed -i '/^[[:space:]]*two_node:/d' /etc/corosync/corosync.conf; pcs cluster sync".into()
            }
            Self::TestNotification(id) => format!("relevo notify test {id}"),
            Self::ShowEvents(id) => format!("relevo events {id}"),
            Self::Manual(advice) => advice.to_string(),
            Self::ShowRolling => "relevo rolling status".into(),
            Self::DisableUnit(unit) => format!("systemctl disable {unit}"),
            Self::ShowQuorumDevice => "pcs quorum device status".into(),
            Self::ServeWithoutQuorum => "relevo vip config".into(),
            Self::EncryptTraffic => "pcs cluster config update crypto cipher=aes256 hash=sha256".into(),
            Self::SwitchToKnet => "man corosync.conf".into(),
            Self::Verify => "crm_verify -LV".into(),
            Self::Protect => "relevo protect".into(),
            Self::ProtectWithWitness => "relevo protect --witness HOST".into(),
        }
    }

    /// What the user should know before running the command.
    pub fn note(&self) -> Option<Text> {
        Some(match self {
            Self::ShowUtilization(id) => text!(
                "shows node capacities; for the requirements: pcs resource utilization {id}",
                "muestra las capacidades; para los requisitos: pcs resource utilization {id}"
            ),
            Self::RepairFenceDevice { node, .. } => text!(
                "after fixing it: pcs stonith history cleanup {node}",
                "tras repararlo: pcs stonith history cleanup {node}"
            ),
            Self::FindMissingNodes => text!(
                "then check the network and the missing nodes, which may still be running",
                "después revise la red y los nodos que faltan, que pueden seguir en marcha"
            ),
            Self::EnableAtBoot => text!(
                "or, if this is intended: relevo warnings silence boot",
                "o, si es intencionado: relevo warnings silence boot"
            ),
            Self::CleanUpResource(_) | Self::RepairNode(_) => {
                text!("after fixing the cause", "tras corregir la causa")
            }
            Self::RepairResource { nodes, .. } => {
                let nodes = Text::list(nodes);
                text!("after fixing the cause on {nodes}", "tras corregir la causa en {nodes:#}")
            }
            Self::RestoreNode(_) => text!(
                "first check its power and its network; not needed if it was only cut off or paused",
                "antes revise su alimentación y su red; no hace falta si solo estaba aislado o en pausa"
            ),
            Self::StartFromFile(node) => text!(
                "on {node}, or start its container; if that runs, check its network and its key",
                "en {node}, o inicie su contenedor; si ya funciona, revise su red y su clave"
            ),
            Self::ListWatchdogs => text!(
                "on that node; load the watchdog's driver if none is listed",
                "en ese nodo; si no aparece ninguno, cargue el controlador del watchdog"
            ),
            Self::ShowDisk(_) => text!(
                "on that node; then reconnect the disk",
                "en ese nodo; después vuelva a conectar el disco"
            ),
            Self::DisableUnit(_) => text!(
                "on each node; multiple-active=stop_unexpected spares the healthy copy",
                "en cada nodo; multiple-active=stop_unexpected respeta la copia que funciona"
            ),
            Self::SetUpSbdDisks { .. } => text!("while the cluster is stopped", "con el clúster detenido"),
            Self::ServeWithoutQuorum => text!(
                "then repeat each command that it prints, with --no-quorum",
                "después repita cada orden que muestra, con --no-quorum"
            ),
            Self::EncryptTraffic => text!(
                "if the nodes have no common key, first run: pcs cluster authkey corosync",
                "si los nodos no tienen una clave común, ejecute antes: pcs cluster authkey corosync"
            ),
            Self::SwitchToKnet => text!(
                "only the transport knet can encrypt; change to it while the cluster is stopped",
                "solo el transporte knet puede cifrar; cambie a él con el clúster detenido"
            ),
            Self::SetSbdTimeout(_) => text!(
                "then restart the cluster and set stonith-watchdog-timeout again",
                "después reinicie el clúster y vuelva a definir stonith-watchdog-timeout"
            ),
            Self::ShowEvents(_) => text!("shows its repeated failures", "muestra sus fallos repetidos"),
            Self::ShowConstraints => text!("shows the constraints", "muestra las restricciones"),
            Self::ShowAttributes => text!("shows the node attributes", "muestra los atributos de los nodos"),
            Self::ShowPromotionScores => text!(
                "shows the promotion scores and other node attributes",
                "muestra las puntuaciones de promoción y los demás atributos del agente"
            ),
            Self::ShowHealthAttributes => {
                text!("shows the health attributes", "muestra los atributos de salud")
            }
            Self::ShowMissingNodes => {
                text!("shows the members and votes", "muestra los miembros y los votos")
            }
            Self::ShowMembers => text!(
                "shows the members and the fencing history",
                "muestra los miembros y el historial de fencing"
            ),
            Self::UnblockQuorum => text!(
                "only after verifying that the missing nodes are powered off, and have no newer data",
                "solo si ha comprobado que los nodos que faltan están apagados y no tienen datos más recientes"
            ),
            Self::FenceNode(_) => text!(
                "only if its fencing has failed and the device is fixed; if it still serves clients, check the network first",
                "solo si su fencing falló y ha reparado el dispositivo; si aún atiende a clientes, revise antes la red"
            ),
            Self::ConfirmUnclean(_) | Self::ConfirmPending(_) => text!(
                "only after verifying that it is powered off",
                "solo si ha comprobado que el nodo está apagado"
            ),
            Self::CreateFenceDevice => text!(
                "or, at the risk of split brain, pcs property set stonith-enabled=false",
                "o, con riesgo de split brain, pcs property set stonith-enabled=false"
            ),
            _ => return None,
        })
    }

    /// Whether both are the same command, although their notes may differ.
    pub fn has_effect_of(&self, other: &Remedy) -> bool {
        use Remedy::{CleanUpResource, RepairNode, RepairResource, RestoreNode, StartNode};
        match (self, other) {
            (
                CleanUpResource(one) | RepairResource { resource: one, .. },
                CleanUpResource(two) | RepairResource { resource: two, .. },
            )
            | (
                StartNode(one) | RestoreNode(one) | RepairNode(one),
                StartNode(two) | RestoreNode(two) | RepairNode(two),
            ) => one == two,
            _ => self == other,
        }
    }

    /// The resource that the command acts on.
    pub fn resource(&self) -> Option<&str> {
        match self {
            Self::EnableResource(id)
            | Self::ManageResource(id)
            | Self::SetMeta { resource: id, .. }
            | Self::CleanUpResource(id)
            | Self::RepairResource { resource: id, .. }
            | Self::ClearResource(id)
            | Self::MoveResource { resource: id, .. }
            | Self::ExplainResource(id)
            | Self::ShowUtilization(id)
            | Self::RaiseTimeout { resource: id, .. }
            | Self::InstallAgent { resource: id, .. } => Some(id),
            _ => None,
        }
    }
}

/// Whether a shell takes this character of a path literally.
fn is_plain(c: char) -> bool {
    c.is_alphanumeric() || "/-_.:".contains(c)
}

impl fmt::Display for Remedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.command())?;
        self.note().map_or(Ok(()), |note| write!(f, "   ({note})"))
    }
}
