//! The hazards of a fencing setup.

use base::{Text, text};
use cib_model::renamed::Conflict;

use crate::Describe;

/// A setting that looks harmless until a node fails.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Hazard {
    NoWatchdogTimeout { node: String },
    TwoNodeWithDevice,
    NoWaitForAll,
    UnfencedAddresses { ids: Vec<String> },
    ShortVipTimeouts { settings: Vec<String> },
    ShortToken { token_ms: u64 },
    Contradiction { conflict: Conflict },
    NoWatchdog { node: String, path: String },
    NoDisk { node: String, path: String },
    SbdDiffers { setting: &'static str, values: Vec<(String, String)> },
    ShortWait { wait_s: u64, watchdog_s: u64 },
    LongSync { sync_s: u64, watchdog_s: u64 },
    NoWitness,
    WaitWithDisk,
    ShortMsgwait { msgwait_s: u64, watchdog_s: u64 },
    ShortFencingTimeout { timeout_s: u64, msgwait_s: u64 },
    ShortPowerTimeout { device: String, timeout_s: u64, msgwait_s: u64 },
    DlmWithoutFencing { resource: String },
}

impl Describe for Hazard {
    fn describe(&self) -> Text {
        match self {
            Self::NoWatchdogTimeout { node } => text!(
                "SBD_WATCHDOG_TIMEOUT on {node} is not a time of at least a second, so SBD cannot guarantee its reset",
                "SBD_WATCHDOG_TIMEOUT en {node} no es un tiempo de al menos un segundo, por lo que SBD no \
             puede garantizar su reinicio"
            ),
            Self::TwoNodeWithDevice => text!(
                "corosync.conf has both two_node and a quorum device, so Corosync will not start again",
                "corosync.conf tiene two_node y un dispositivo de quórum: Corosync no volverá a iniciarse"
            ),
            Self::NoWaitForAll => text!(
                "With wait_for_all: 0 in corosync.conf, a node that boots without contact to its peer takes \
             over, so it can fence a healthy node or use outdated data",
                "Con wait_for_all: 0 en corosync.conf, un nodo que arranca sin contacto con el otro toma el \
             control: puede aplicar fencing a un nodo sano o usar datos obsoletos"
            ),
            Self::UnfencedAddresses { ids } => {
                let ids = ids.join(", ");
                text!(
                    "With requires=nothing, a virtual IP ({ids}) does not wait for fencing, so it can run on two nodes",
                    "Con requires=nothing, una IP virtual ({ids}) no espera al fencing, y puede ejecutarse en dos nodos"
                )
            }
            Self::ShortVipTimeouts { settings } => {
                let settings = settings.join(", ");
                text!(
                    "With the short timeouts of relevo vip ({settings}), a slow node can be fenced, or a resource can run twice",
                    "Con los timeouts cortos de relevo vip ({settings}), un nodo lento puede sufrir fencing, o un recurso puede \
         ejecutarse dos veces"
                )
            }
            Self::ShortToken { token_ms } => text!(
                "With fencing and a token timeout of {token_ms} ms, a brief stall gets a healthy node fenced",
                "Con fencing y un timeout de token de {token_ms} ms, una pausa breve provoca el fencing de un nodo sano"
            ),
            Self::Contradiction { conflict } => {
                let Conflict { former, former_value, current, current_value, in_effect } = conflict;
                text!(
                    "{former}={former_value} contradicts {current}={current_value}, which is the same property; \
             the safer value, {in_effect}, applies",
                    "{former}={former_value} contradice {current}={current_value}, que es la misma propiedad; \
             se aplica el valor más seguro, {in_effect}"
                )
            }
            Self::NoWatchdog { node, path } => text!(
                "{node} has no watchdog {path}, so SBD cannot guarantee its reset",
                "{node} no tiene el watchdog {path}, por lo que SBD no puede garantizar su reinicio"
            ),
            Self::NoDisk { node, path } => {
                text!("{node} cannot see the SBD disk {path}", "{node} no ve el disco de SBD {path}")
            }
            Self::SbdDiffers { setting, values } => {
                let values = Vec::from_iter(values.iter().map(|(node, value)| format!("{value} on {node}")))
                    .join(", ");
                text!(
                    "SBD settings differ between the nodes ({setting}): {values}",
                    "La configuración de SBD difiere entre los nodos ({setting}): {values}"
                )
            }
            Self::ShortWait { wait_s, watchdog_s } => text!(
                "stonith-watchdog-timeout ({wait_s} s) is less than twice the watchdog timeout ({watchdog_s} s), so a \
             resource could run twice",
                "stonith-watchdog-timeout ({wait_s} s) es menor que el doble del timeout del watchdog \
             ({watchdog_s} s): un recurso podría ejecutarse dos veces"
            ),
            Self::LongSync { sync_s, watchdog_s } => text!(
                "sync_timeout ({sync_s} s) of the quorum device is not shorter than the watchdog timeout \
             ({watchdog_s} s), so SBD could reset healthy nodes",
                "sync_timeout ({sync_s} s) del dispositivo de quórum no es menor que el timeout del \
             watchdog ({watchdog_s} s): SBD podría reiniciar nodos sanos"
            ),
            Self::NoWitness => text!(
                "With two nodes and neither a disk nor a quorum device, SBD resets both nodes when one fails",
                "Con dos nodos y sin disco ni dispositivo de quórum, SBD reinicia ambos si uno falla"
            ),
            Self::WaitWithDisk => text!(
                "stonith-watchdog-timeout is set, but a node that sees its SBD disk does not reset itself, so a resource could run twice",
                "stonith-watchdog-timeout está definido, pero un nodo que ve su disco de SBD no se reinicia \
             a sí mismo: un recurso podría ejecutarse dos veces"
            ),
            Self::ShortMsgwait { msgwait_s, watchdog_s } => text!(
                "msgwait ({msgwait_s} s) on the SBD disks is less than twice the watchdog timeout \
             ({watchdog_s} s), so a resource could run twice",
                "msgwait ({msgwait_s} s) de los discos de SBD es menor que el doble del timeout del \
             watchdog ({watchdog_s} s): un recurso podría ejecutarse dos veces"
            ),
            Self::ShortFencingTimeout { timeout_s, msgwait_s } => text!(
                "stonith-timeout ({timeout_s} s) does not exceed msgwait ({msgwait_s} s), so fencing with SBD will fail",
                "stonith-timeout ({timeout_s} s) no supera msgwait ({msgwait_s} s): el fencing con SBD fallará"
            ),
            Self::ShortPowerTimeout { device, timeout_s, msgwait_s } => text!(
                "power_timeout ({timeout_s} s) of {device} does not exceed msgwait ({msgwait_s} s), so \
             fencing with SBD will fail",
                "power_timeout ({timeout_s} s) de {device} no supera msgwait ({msgwait_s} s): el fencing \
             con SBD fallará"
            ),
            Self::DlmWithoutFencing { resource } => text!(
                "{resource} runs DLM, which neither starts nor recovers without fencing",
                "{resource} ejecuta DLM, que no se inicia ni se recupera sin fencing"
            ),
        }
    }
}
