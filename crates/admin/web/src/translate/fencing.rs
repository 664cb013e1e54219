//! The results of the fencing checks in Spanish.

use fencer::lint::{LevelProblem, Problem};
use simulate::why::reason::parenthesized;
use status::protection::{Gap, Means, PendingFencing, Progress, Verdict};

use super::Translate;

impl Translate for Verdict {
    fn spanish(&self) -> String {
        const CONFIGURED: &str = "El fencing está configurado";
        const DISABLED: &str = "un recurso podría ejecutarse en dos nodos a la vez (split brain)";
        match self {
            Self::Protected(means) => format!("{CONFIGURED} para todos los nodos, con {}", means.spanish()),
            Self::ProtectedPerNode(nodes) => {
                let each: Vec<String> =
                    nodes.iter().map(|(node, means)| format!("{node} con {}", means.spanish())).collect();
                format!("{CONFIGURED}: {}", each.join(", "))
            }
            Self::FencingDisabled { has_devices: true } => {
                format!("El fencing está deshabilitado: {DISABLED}")
            }
            Self::FencingDisabled { has_devices: false } => {
                format!("El fencing está deshabilitado y no hay ningún dispositivo: {DISABLED}")
            }
            Self::NoDevices => {
                "Los recursos no se inician: el fencing está habilitado y no hay ningún dispositivo".into()
            }
            Self::Misconfigured(problem) => problem.spanish(),
            Self::Unfenceable { node, gap } => {
                format!("No es posible el fencing de {node}: {}", gap.spanish())
            }
            Self::DeviceFailed { device, nodes, exit_reason } => {
                let gap = Gap::Failed { device: device.clone(), exit_reason: exit_reason.clone() };
                format!("No es posible el fencing de {}: {}", nodes.join(", "), gap.spanish())
            }
            Self::Failing { devices, node, exit_reason } => {
                let reason = exit_reason.as_deref().unwrap_or("sin motivo indicado");
                format!(
                    "El fencing está fallando: no se pudo hacer fencing de {node} con {} ({reason})",
                    devices.join(", ")
                )
            }
            Self::WrongPort { device, node, gap } => {
                format!("{device} no puede hacer fencing de {node}: {}", gap.spanish())
            }
        }
    }
}

impl Translate for Means {
    fn spanish(&self) -> String {
        match self {
            Self::Devices(ids) => ids.join(", "),
            Self::Watchdog => "su watchdog".into(),
        }
    }
}

impl Translate for Gap {
    fn spanish(&self) -> String {
        match self {
            Self::NoDevice => "ningún dispositivo lo tiene como destino".into(),
            Self::Disabled { device } => format!("{device} está deshabilitado"),
            Self::Failed { device, exit_reason } => {
                format!("{device} ha fallado{}", parenthesized(exit_reason.as_ref()))
            }
            Self::AgentMissing { agent, nodes } => {
                format!("{agent} no está instalado en {}", nodes.join(", "))
            }
            Self::NoWatchdog { reason } => format!("no tiene un watchdog utilizable ({reason})"),
            Self::LevelDeviceMissing { level, device } => {
                format!("el dispositivo {device} del nivel {level} no existe")
            }
            Self::LevelDeviceDisabled { level, device } => {
                format!("el dispositivo {device} del nivel {level} está deshabilitado")
            }
            Self::LevelDeviceUnsuited { level, device } => {
                format!("el dispositivo {device} del nivel {level} no lo tiene como destino")
            }
            Self::UnknownHostCheck { device, value } => {
                format!("{device} no tiene destinos porque su pcmk_host_check es {value}")
            }
            Self::MissingHostList { device, value } => {
                format!(
                    "{device} no tiene destinos porque su pcmk_host_check es {value} y no tiene lista de nodos"
                )
            }
            Self::MalformedMapping { device, mapping } => {
                format!("'{mapping}' en pcmk_host_map de {device} no tiene la forma NODO:PUERTO")
            }
            Self::MisspeltTarget { device, target } => {
                format!("el destino {target} de {device} no es un nodo del clúster")
            }
            Self::UnknownTargets { device, targets } => {
                format!("ningún destino de {device} ({}) es un nodo del clúster", targets.join(", "))
            }
            Self::NoTargetList { device } => format!("{device} no indica sus nodos de destino"),
            Self::NoSuchPort { device, ports, wanted } => {
                format!("{device} no tiene el puerto {wanted}; sus puertos son {ports}")
            }
        }
    }
}

impl Translate for PendingFencing {
    fn spanish(&self) -> String {
        let Self { node, since, progress, may_be_off } = self;
        let since = since.as_ref().map(|time| format!(" desde {time}")).unwrap_or_default();
        let risk = if *may_be_off { "" } else { ". Puede que el nodo siga encendido" };
        format!(
            "El fencing de {node} está pendiente{since} y sus recursos no se pueden recuperar: {}{risk}",
            progress.spanish()
        )
    }
}

impl Translate for Progress {
    fn spanish(&self) -> String {
        match self {
            Self::NotStarted => "aún no ha comenzado".into(),
            Self::NoQuorum => "sin quórum no se hace fencing".into(),
            Self::Trying { device, delegate, last_failure } => {
                let delegate = delegate.as_ref().map(|node| format!(" desde {node}")).unwrap_or_default();
                let failure = last_failure
                    .as_ref()
                    .map(|reason| format!("; el intento anterior falló: {reason}"))
                    .unwrap_or_default();
                format!("se está intentando con {device}{delegate}{failure}")
            }
            Self::Failed { exit_reason } => format!("el último intento falló: {exit_reason}"),
        }
    }
}

fn suggestion(near: &Option<String>) -> String {
    near.as_ref().map(|near| format!(" (¿quería decir '{near}'?)")).unwrap_or_default()
}

impl Translate for Problem {
    fn spanish(&self) -> String {
        const WRONG_NODE: &str = "se apagaría el nodo equivocado";
        match self {
            Self::UnknownAgentOption { device, option, value, agent, near } => {
                format!(
                    "{option} de '{device}' es '{value}', que no es una opción de {agent}{}",
                    suggestion(near)
                )
            }
            Self::UnknownAgentAction { device, option, value, agent, near } => {
                format!(
                    "{option} de '{device}' es '{value}', que no es una acción de {agent}{}",
                    suggestion(near)
                )
            }
            Self::Level { index, target, problem } => {
                format!("El nivel de fencing {index} de '{target}' {}", problem.spanish())
            }
            Self::MalformedMapping { device, mapping } => {
                format!("pcmk_host_map de '{device}': '{mapping}' no tiene la forma NODO:PUERTO y se ignora")
            }
            Self::UnknownHostCheck { device, value, near } => {
                format!(
                    "pcmk_host_check de '{device}' tiene el valor no válido '{value}', así que el dispositivo no tiene destinos{}",
                    suggestion(near)
                )
            }
            Self::MissingHostList { device, value } => {
                format!(
                    "pcmk_host_check de '{device}' es '{value}' y no hay lista de nodos, así que el dispositivo no tiene destinos"
                )
            }
            Self::NodeMappedTwice { device, node, ignored_port } => {
                format!(
                    "pcmk_host_map de '{device}' incluye '{node}' dos veces, y el puerto {ignored_port} se ignora"
                )
            }
            Self::UnknownNode { device, option, name, near, nodes } => {
                let nodes = if nodes.is_empty() {
                    String::new()
                } else {
                    format!("; los nodos son {}", nodes.join(", "))
                };
                format!(
                    "{option} de '{device}' incluye '{name}', que no es un nodo del clúster{}{nodes}",
                    suggestion(near)
                )
            }
            Self::InvalidDuration { device, option, value } => {
                format!("{option} de '{device}' es '{value}', que no es una duración y se ignora")
            }
            Self::InvalidNumber { device, option, value } => {
                format!("{option} de '{device}' es '{value}', que no es un número y se ignora")
            }
            Self::SharedAddress { devices: [one, other], address, targets } => {
                let [first, second] = targets.each_ref().map(|nodes| nodes.join(", "));
                format!(
                    "{one} y {other} tienen la misma dirección {address} pero destinos distintos ({first} y {second}): {WRONG_NODE}"
                )
            }
            Self::HarmlessAction { device, action, value } => {
                format!(
                    "pcmk_{action}_action={value} de {device} no apaga el nodo, así que {device} no se utiliza"
                )
            }
            Self::SharedPort { device, port, nodes: [one, other] } => {
                format!(
                    "pcmk_host_map de {device} asigna el mismo puerto {port} a {one} y a {other}: {WRONG_NODE}"
                )
            }
            Self::SingleHostAgent { device, address, targets } => {
                let targets = if targets.is_empty() { "todos los nodos".into() } else { targets.join(", ") };
                format!(
                    "{device} solo controla el equipo con la dirección {address}, pero sus destinos son {targets}: {WRONG_NODE}"
                )
            }
        }
    }
}

impl Translate for LevelProblem {
    fn spanish(&self) -> String {
        match self {
            Self::InvalidPattern => "se ignora porque el patrón no es una expresión regular válida".into(),
            Self::NoTarget { nodes } => format!("no coincide con ningún nodo ({})", nodes.join(", ")),
            Self::UnknownDevice { device, near } => {
                format!("siempre falla porque '{device}' no es un dispositivo de fencing{}", suggestion(near))
            }
        }
    }
}

impl Translate for snapshot::hazards::Hazard {
    fn spanish(&self) -> String {
        match self {
            Self::NoWatchdog { node, path } => {
                format!("{node} no tiene el watchdog {path}, por lo que SBD no puede garantizar su reinicio")
            }
            Self::NoDisk { node, path } => format!("{node} no ve el disco de SBD {path}"),
            Self::NoTimeout { node } => format!(
                "SBD_WATCHDOG_TIMEOUT en {node} no es un tiempo de al menos un segundo, por lo que SBD no puede \
                 garantizar su reinicio"
            ),
            Self::Differs { setting, values } => {
                format!("La configuración de SBD difiere entre los nodos ({setting}): {values}")
            }
            Self::ShortWait { wait_s, watchdog_s } => format!(
                "stonith-watchdog-timeout ({wait_s} s) es menor que el doble del timeout del watchdog \
                 ({watchdog_s} s): un recurso podría ejecutarse dos veces"
            ),
            Self::WaitWithDisks => {
                "stonith-watchdog-timeout está definido, pero un nodo que ve su disco de SBD \
                no se reinicia a sí mismo: un recurso podría ejecutarse dos veces"
                    .into()
            }
            Self::ShortMsgwait { msgwait_s, watchdog_s } => format!(
                "msgwait ({msgwait_s} s) de los discos de SBD es menor que el doble del timeout del watchdog \
                 ({watchdog_s} s): un recurso podría ejecutarse dos veces"
            ),
            Self::ShortFencingTimeout { timeout_s, msgwait_s } => format!(
                "stonith-timeout ({timeout_s} s) no supera msgwait ({msgwait_s} s): el fencing con SBD fallará"
            ),
            Self::ShortAgentTimeout { device, timeout_s, msgwait_s } => format!(
                "power_timeout ({timeout_s} s) de {device} no supera msgwait ({msgwait_s} s): el fencing con \
                 SBD fallará"
            ),
            Self::LongDeviceSync { sync_s, watchdog_s } => format!(
                "sync_timeout ({sync_s} s) del dispositivo de quórum no es menor que el timeout del watchdog \
                 ({watchdog_s} s): SBD podría reiniciar nodos sanos"
            ),
            Self::DisklessPair => {
                "Con dos nodos y sin disco ni dispositivo de quórum, SBD reinicia ambos si uno falla".into()
            }
            Self::NamesDisagree(it) => format!(
                "{}={} contradice {}={}, que es la misma propiedad; se aplica el valor más seguro, {}",
                it.former, it.former_value, it.current, it.current_value, it.in_effect
            ),
            Self::DlmWithoutFencing { resource } => {
                format!("{resource} ejecuta DLM, que no se inicia ni se recupera sin fencing")
            }
            Self::ShortToken { token_ms } => format!(
                "Con fencing y un timeout de token de {token_ms} ms, una pausa breve provoca el fencing de un nodo sano"
            ),
            Self::StartsAlone => {
                "Con wait_for_all: 0 en corosync.conf, un nodo que arranca sin contacto con el otro toma el \
                 control: puede aplicar fencing a un nodo sano o usar datos obsoletos"
                    .into()
            }
            Self::TwoNodeWithDevice => {
                "corosync.conf tiene two_node y un dispositivo de quórum: Corosync no volverá a iniciarse"
                    .into()
            }
        }
    }
}
