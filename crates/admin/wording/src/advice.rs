//! The steps that no single command of the cluster performs.

use base::{Text, text};
use status::Remedy;

use crate::Describe;

/// A step for a person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Advice {
    AskOtherNodes,
    EnableUnit,
    RunDoctor,
    TryFailovers,
    CheckPingedHosts { node: String },
    RepairHook { node: String, hook: String },
    RemoveAddress { address: String },
    CheckNetwork { node: String },
    RepairCheck { node: String },
    RepairService { node: String },
    OrClear { repair: Box<Advice>, id: String },
    OrEndStandby { repair: Box<Advice>, name: String },
    BringBack { first: String, nodes: Vec<String> },
}

impl Describe for Advice {
    fn describe(&self) -> Text {
        match self {
            Self::AskOtherNodes => text!(
                "run relevo status on the other nodes; if they are running, check the network, the firewall (UDP port 5405) and \
             corosync-cfgtool -s",
                "ejecute relevo status en los demás nodos; si están en marcha, revise la red, el cortafuegos (puerto UDP 5405) y \
             corosync-cfgtool -s"
            ),
            Self::EnableUnit => "systemctl enable relevo".into(),
            Self::RunDoctor => text!("run relevo doctor as root", "ejecute relevo doctor como root"),
            Self::TryFailovers => text!(
                "relevo failover-time tries the loss of each node",
                "relevo failover-time simula la pérdida de cada nodo"
            ),
            Self::CheckPingedHosts { node } => text!(
                "check the network between {node} and the hosts that it pings",
                "revise la red entre {node} y los equipos a los que hace ping"
            ),
            Self::RepairHook { node, hook } => text!(
                "repair the --on-gain command on {node}, then pcs resource refresh {hook}",
                "repare el comando de --on-gain en {node} y después pcs resource refresh {hook}"
            ),
            Self::RemoveAddress { address } => text!(
                "remove {address} from the other host that answers for it; on a removed node, run pcs cluster destroy",
                "quite {address} del otro equipo que responde por esa dirección; en un nodo eliminado, ejecute pcs cluster destroy"
            ),
            Self::CheckNetwork { node } => text!(
                "check the network of {node}; relevo vip shows its faults",
                "revise la red de {node}; relevo vip muestra sus fallos"
            ),
            Self::RepairCheck { node } => text!(
                "repair the check, or else the service on {node}",
                "repare la comprobación, o si no el servicio en {node}"
            ),
            Self::RepairService { node } => {
                text!("repair the service on {node}", "repare el servicio en {node}")
            }
            Self::OrClear { repair, id } => {
                let repair = repair.describe();
                text!(
                    "{repair}, or remove the manual move or ban: pcs resource clear {id}",
                    "{repair:#}, o elimine el move o ban: pcs resource clear {id}"
                )
            }
            Self::OrEndStandby { repair, name } => {
                let repair = repair.describe();
                text!(
                    "{repair}, or end the standby of {name}: relevo drain {name} --undo",
                    "{repair:#}, o saque {name} de standby: relevo drain {name} --undo"
                )
            }
            Self::BringBack { first, nodes } => {
                let names = Text { english: nodes.join(" or "), spanish: nodes.join(" o ") };
                text!(
                    "bring back {names}, which may still be running: check the network and the power, then pcs cluster start {first}",
                    "recupere {names:#}, que puede seguir en marcha: revise la red y la alimentación, y después pcs cluster start {first}"
                )
            }
        }
    }
}

impl From<Advice> for Remedy {
    fn from(advice: Advice) -> Remedy {
        Remedy::Manual(advice.describe())
    }
}
