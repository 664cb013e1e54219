//! What keeps a kind of fencing from being set up, in Spanish. The cards have controls instead of options, so no text names one.

use procedures::protect::Obstacle;

use super::Translate;
use crate::Language;

impl Translate for Obstacle {
    fn spanish(&self) -> String {
        let list = |names: &[String]| Language::Spanish.list(names);
        match self {
            Self::NoDevices => "no hay ninguno".into(),
            Self::Incomplete(verdict) => verdict.spanish(),
            Self::NoBmc(nodes) => format!("no se ha encontrado un BMC en {}", list(nodes)),
            Self::NoPlatform => "los nodos no son máquinas virtuales de una misma plataforma conocida".into(),
            Self::NeedsCredentials => "necesita direcciones y credenciales que solo usted tiene".into(),
            Self::NoWatchdog(nodes) => {
                format!("no hay watchdog en {}; cargue su controlador o, si no, softdog", list(nodes))
            }
            Self::NotInstalled { package, nodes } => {
                format!("{package} no está instalado en {}", list(nodes))
            }
            Self::RemoteNodes => {
                "los nodos remotos necesitan su propio SBD, que hay que configurar a mano".into()
            }
            Self::NeedsWitness => {
                "dos nodos necesitan un tercer voto de otro equipo, en el que este nodo esté autenticado"
                    .into()
            }
            Self::WitnessIsNode(name) => {
                format!("{name} es un nodo de este clúster, y el testigo debe ser otro equipo")
            }
            Self::OddNodes(count) => format!("un testigo reduciría la disponibilidad de {count} nodos"),
            Self::PreparedDisks(disks) => format!("la configuración de SBD ya indica {}", list(disks)),
            Self::OtherWitness(host) => format!("el clúster ya tiene un dispositivo de quórum, en {host}"),
            Self::NeedsDisk(found) if found.is_empty() => {
                "no se ha encontrado un disco que vean todos los nodos".into()
            }
            Self::NeedsDisk(_) => {
                "elija un disco que vean todos los nodos; si está vacío, se formatea".into()
            }
            Self::DiskMissing { path, nodes } => {
                format!("{path} no es un dispositivo de bloques legible en {}", list(nodes))
            }
            Self::DiskInUse { path, nodes } => format!("{path} está montado o en uso en {}", list(nodes)),
            Self::DiskHasData(path) => {
                format!("{path} contiene datos; si no los necesita, borre el primer MiB del disco")
            }
            Self::DiskDiffers(path) => format!("{path} no es el mismo disco en todos los nodos"),
            Self::OtherSbd => {
                "SBD ya está habilitado de otra forma; ejecute antes: pcs stonith sbd disable".into()
            }
        }
    }
}
