//! The descriptions of the cluster properties in Spanish.

use cib_model::properties::Property;

use crate::Language;

const SPANISH: &[(&str, &str)] = &[
    ("batch-limit", "Número máximo de acciones en paralelo en el clúster; 0 lo adapta a la carga."),
    ("cancel-removed-actions", "Si se cancelan las operaciones recurrentes eliminadas de la configuración."),
    ("cluster-delay", "Tiempo de espera del resultado de una acción, además de su timeout."),
    ("cluster-infrastructure", "Capa de mensajería del clúster en uso."),
    ("cluster-ipc-limit", "No tiene efecto."),
    ("cluster-name", "Nombre del clúster, disponible en las reglas como #cluster-name."),
    (
        "cluster-recheck-interval",
        "Intervalo de reevaluación de las reglas con fechas y de la caducidad de los fallos; 0 la desactiva.",
    ),
    ("concurrent-fencing", "Si se puede hacer fencing de varios nodos en paralelo."),
    ("dc-deadtime", "Tiempo de espera a los demás nodos durante el arranque."),
    ("dc-version", "Versión de Pacemaker en el controlador designado (DC)."),
    ("election-timeout", "Tiempo tras el cual la elección del DC se considera fallida."),
    ("enable-acl", "Si se aplican las listas de control de acceso (ACL)."),
    ("enable-startup-probes", "Si se sondean los recursos activos cuando se une un nodo."),
    ("fence-remote-without-quorum", "Si se puede hacer fencing de nodos remotos sin quórum."),
    ("fencing-action", "Acción que ejecuta el dispositivo de fencing sobre un nodo."),
    (
        "fencing-enabled",
        "Si se hace fencing de los nodos que fallan antes de recuperar sus recursos. Deshabilitarlo puede causar pérdida de datos.",
    ),
    (
        "fencing-max-attempts",
        "Número de fallos de fencing tras el cual el clúster deja de reintentar hasta el siguiente evento.",
    ),
    ("fencing-reaction", "Reacción de un nodo cuando se le notifica su propio fencing."),
    ("fencing-timeout", "Timeout de las acciones de fencing."),
    (
        "fencing-watchdog-timeout",
        "Tiempo tras el cual se da por hecho que el watchdog ha reiniciado un nodo perdido; 0 desactiva el fencing por watchdog.",
    ),
    ("have-watchdog", "Si está activa la integración con el watchdog (SBD)."),
    ("join-finalization-timeout", "Timeout de la fase de finalización de la unión de un nodo."),
    ("join-integration-timeout", "Timeout de la fase de integración de la unión de un nodo."),
    ("last-lrm-refresh", "Momento de la última actualización del estado de los recursos."),
    ("load-threshold", "Carga del sistema a partir de la cual un nodo ejecuta menos acciones en paralelo."),
    ("maintenance-mode", "Si el clúster deja de iniciar, detener y monitorizar todos los recursos."),
    (
        "migration-limit",
        "Número máximo de migraciones en caliente en paralelo por nodo; -1 significa sin límite.",
    ),
    ("no-quorum-policy", "Qué hace una partición sin quórum."),
    (
        "node-action-limit",
        "Número máximo de acciones en paralelo por nodo; 0 significa el doble de sus núcleos.",
    ),
    ("node-health-base", "Puntuación de salud inicial de cada nodo, con la estrategia progressive."),
    ("node-health-green", "Puntuación de un atributo de salud con el valor green."),
    ("node-health-red", "Puntuación de un atributo de salud con el valor red."),
    (
        "node-health-strategy",
        "Cómo influyen los atributos de salud de un nodo en la ubicación de los recursos.",
    ),
    ("node-health-yellow", "Puntuación de un atributo de salud con el valor yellow."),
    (
        "node-pending-timeout",
        "Tiempo tras el cual se hace fencing de un nodo que es miembro pero no completa su unión; 0 lo desactiva.",
    ),
    (
        "pe-error-series-max",
        "Número de entradas del planificador con errores que se guardan; -1 significa todas.",
    ),
    (
        "pe-input-series-max",
        "Número de entradas normales del planificador que se guardan; -1 significa todas.",
    ),
    (
        "pe-warn-series-max",
        "Número de entradas del planificador con avisos que se guardan; -1 significa todas.",
    ),
    ("placement-strategy", "Cómo influye la utilización de nodos y recursos en la ubicación."),
    ("priority-fencing-delay", "Retardo del fencing del nodo que ejecuta los recursos de mayor prioridad."),
    ("remove-after-stop", "No tiene efecto."),
    ("shutdown-escalation", "Tiempo tras el cual se fuerza un apagado que no ha terminado."),
    ("shutdown-lock", "Si los recursos de un nodo apagado de forma ordenada quedan reservados para él."),
    ("shutdown-lock-limit", "Duración máxima de esa reserva; 0 significa hasta que vuelva el nodo."),
    ("start-failure-is-fatal", "Si un inicio fallido excluye al recurso de ese nodo."),
    ("startup-fencing", "Si al arrancar se hace fencing de los nodos que aún no se han visto."),
    ("stop-all-resources", "Si el clúster detiene todos los recursos."),
    ("stop-removed-resources", "Si se detienen los recursos eliminados de la configuración."),
    ("symmetric-cluster", "Si los recursos pueden ejecutarse en cualquier nodo de forma predeterminada."),
    ("transition-delay", "Tiempo de espera antes de una transición, por si llegan más eventos."),
];

pub(crate) fn property(language: Language, property: &Property) -> &'static str {
    let name = property.today().unwrap_or(property.name);
    let spanish = SPANISH.iter().find(|(known, _)| *known == name).map_or(property.about, |(_, text)| text);
    language.say(property.about, spanish)
}

#[cfg(test)]
mod tests {
    use cib_model::properties::PROPERTIES;

    use super::*;

    #[test]
    fn every_property_has_a_translation() {
        for one in PROPERTIES {
            assert_ne!(property(Language::Spanish, one), one.about, "{}", one.name);
        }
    }
}
