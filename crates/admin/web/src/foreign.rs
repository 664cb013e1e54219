//! Sentences that other parts of the program say in English: reasons of the scheduler, warnings, messages of pcs. Those that
//! users meet often have a translation here; any other one stays as it is.

use crate::Language;

/// English and Spanish; `{}` stands for a part that is taken over, in the same order.
const SENTENCES: &[(&str, &str)] = &[
    // Why a resource is not where it is preferred.
    (
        "{} runs on {}, not on its preferred {}: that node is offline",
        "{} funciona en {}, no en su preferido {}: ese nodo está desconectado",
    ),
    ("{} runs on {}, not on its preferred {}: {}", "{} funciona en {}, no en su preferido {}: {}"),
    ("that node is {}", "ese nodo está {}"),
    ("resource-stickiness holds it where it is", "resource-stickiness lo retiene donde está"),
    ("other scores weigh more", "otras puntuaciones pesan más"),
    // Why a resource does not run.
    ("it is disabled (target-role=Stopped)", "está apagado (target-role=Stopped)"),
    ("it failed there migration-threshold times", "ha fallado allí migration-threshold veces"),
    ("it failed there migration-threshold times ({})", "ha fallado allí migration-threshold veces ({})"),
    ("it failed on {} migration-threshold times", "ha fallado en {} migration-threshold veces"),
    ("it failed on {} migration-threshold times ({})", "ha fallado en {} migration-threshold veces ({})"),
    (
        "it failed on {} in a way that will not pass by itself",
        "falló en {} de un modo que no se arregla solo",
    ),
    ("it is blocked after a failure", "está bloqueado tras un fallo"),
    ("it is no longer configured", "ya no está configurado"),
    ("its state there could not be found out", "no se pudo averiguar su estado allí"),
    ("a stop failed there", "allí falló una parada"),
    (
        "it is running there, and resource-stickiness holds it",
        "ya funciona allí, y resource-stickiness lo retiene",
    ),
    ("where no constraint says otherwise", "cuando ninguna regla dice otra cosa"),
    ("stop-all-resources is set", "stop-all-resources está activado"),
    (
        "fencing is enabled but no fence device is configured: nothing is started",
        "el aislamiento está activado, pero no hay ningún dispositivo: no se arranca nada",
    ),
    ("the cluster is in maintenance mode", "el clúster está en modo de mantenimiento"),
    ("it is not managed: the cluster leaves it as it is", "no está gestionado: el clúster lo deja como está"),
    ("it failed there in a way that will not pass by itself", "falló allí de un modo que no se arregla solo"),
    (
        "it failed in a way that would be the same on every node",
        "falló de un modo que sería igual en todos los nodos",
    ),
    ("left by a move or ban by hand ({})", "lo dejó un traslado o veto manual ({})"),
    (
        "{} is offline, and elsewhere location constraint {} forbids it",
        "{} está desconectado, y la regla de ubicación {} lo prohíbe en los demás nodos",
    ),
    (
        "{} is in standby, and elsewhere location constraint {} forbids it",
        "{} está en espera, y la regla de ubicación {} lo prohíbe en los demás nodos",
    ),
    ("location constraint {} (rule {}: {})", "la regla de ubicación {} (regla {}: {})"),
    ("node health ({}; {})", "la salud del nodo ({}; {})"),
    ("location constraint {}", "la regla de ubicación {}"),
    (
        "colocation {}: {} with {}, which runs nowhere",
        "la regla {}: {} va con {}, que no funciona en ningún sitio",
    ),
    (
        "colocation {}: {} with the promoted instance of {}, and none is or could be promoted",
        "la regla {}: {} va con la instancia promovida de {}, y ninguna lo está ni puede estarlo",
    ),
    ("the promoted instance of {}", "la instancia promovida de {}"),
    ("an unpromoted instance of {}", "una instancia no promovida de {}"),
    ("colocation {}: {} with {}", "la regla {}: {} va con {}"),
    ("colocation {}: {} apart from {}", "la regla {}: {} va separado de {}"),
    (
        "{} follows {} in its group, which runs nowhere",
        "{} sigue a {} en su grupo, que no funciona en ningún sitio",
    ),
    ("{} follows {} in its group", "{} sigue a {} en su grupo"),
    ("it waits for: {}, which cannot be done now", "espera a: {}, que ahora no es posible"),
    ("it comes after {}, which does not run", "va después de {}, que no funciona"),
    ("every node is {}", "todos los nodos: {}"),
    ("no node can be used ({})", "no se puede usar ningún nodo ({})"),
    ("its state there could not be found out ({})", "no se pudo averiguar su estado allí ({})"),
    (
        "this partition has no quorum (no-quorum-policy=stop)",
        "esta parte no tiene quórum (no-quorum-policy=stop)",
    ),
    (
        "this partition has no quorum (no-quorum-policy=freeze)",
        "esta parte no tiene quórum (no-quorum-policy=freeze)",
    ),
    ("the ticket that it depends on is not granted", "el tique del que depende no está concedido"),
    ("the node has not enough capacity left (utilization)", "al nodo no le queda capacidad (utilization)"),
    ("offline", "desconectado"),
    ("in standby", "en espera"),
    ("in maintenance", "en mantenimiento"),
    ("leaving the cluster", "saliendo del clúster"),
    ("in an unknown state and to be fenced", "en estado desconocido, y hay que aislarlo"),
    (
        "it failed in a way that would be the same on every node ({})",
        "falló de un modo que sería igual en todos los nodos ({})",
    ),
    (
        "it failed there in a way that will not pass by itself ({})",
        "falló allí de un modo que no se arregla solo ({})",
    ),
    ("a stop failed there ({})", "allí falló una parada ({})"),
    (
        "it failed on {} in a way that will not pass by itself ({})",
        "falló en {} de un modo que no se arregla solo ({})",
    ),
    ("a stop failed on {} ({})", "en {} falló una parada ({})"),
    ("a stop failed on {}", "en {} falló una parada"),
    // How the cluster is protected.
    (
        "Nothing keeps services from running twice: fencing is off, and there is no fence device",
        "Nada impide que un servicio funcione dos veces: el aislamiento está apagado y no hay ningún dispositivo",
    ),
    (
        "Nothing keeps services from running twice: fencing is off",
        "Nada impide que un servicio funcione dos veces: el aislamiento está apagado",
    ),
    (
        "Services do not start: fencing is on, and there is no fence device",
        "Los servicios no arrancan: el aislamiento está activado y no hay ningún dispositivo",
    ),
    (
        "{} cannot be fenced: no fence device is for it",
        "{} no se puede aislar: ningún dispositivo es para él",
    ),
    ("{} cannot be fenced: {} is disabled", "{} no se puede aislar: {} está apagado"),
    ("{} cannot be fenced: {} does not work ({})", "{} no se puede aislar: {} no funciona ({})"),
    (
        "Protected against running services twice: each node can be fenced by {}",
        "Protegido contra servicios duplicados: cada nodo se puede aislar con {}",
    ),
    ("Protected against running services twice: {}", "Protegido contra servicios duplicados: {}"),
    // What has to be known before a command.
    ("only when it is powered off for certain", "solo si está apagado con seguridad"),
    ("only when you have seen that it is off", "solo si ha visto que está apagado"),
    (
        "only when those that are missing are powered off for certain",
        "solo si los que faltan están apagados con seguridad",
    ),
    ("shows the constraints", "muestra las reglas"),
    ("shows the node attributes", "muestra los atributos de los nodos"),
    ("shows the health attributes", "muestra los atributos de salud"),
    ("shows the members and the fencing history", "muestra los miembros y el historial de aislamiento"),
    ("shows who is missing", "muestra quién falta"),
    // What the daemon refuses.
    (
        "Permission denied\nOnly hacluster and users with Full permission can grant or revoke Full permission.",
        "Permiso denegado\nSolo hacluster y quienes pueden hacerlo todo pueden dar o quitar el permiso para hacerlo todo.",
    ),
    // Warnings.
    (
        "This part of the cluster has no quorum: services that need one are stopped",
        "Esta parte del clúster no tiene quórum: los servicios que lo necesitan están parados",
    ),
    (
        "Nothing starts until all nodes have been seen once (wait_for_all)",
        "Nada arranca hasta que se haya visto una vez a todos los nodos (wait_for_all)",
    ),
    (
        "Maintenance mode: the cluster starts, stops and watches nothing",
        "Modo de mantenimiento: el clúster no arranca, para ni vigila nada",
    ),
    (
        "All resources are to be stopped (stop-all-resources)",
        "Todos los recursos deben estar parados (stop-all-resources)",
    ),
    (
        "If one more node fails, the others have no quorum and stop their services",
        "Si falla un nodo más, los demás no tendrán quórum y pararán sus servicios",
    ),
    ("If {} fails, {} runs nowhere: {}", "Si falla {}, {} no funcionará en ningún sitio: {}"),
    ("If {} fails, {} run nowhere: {}", "Si falla {}, {} no funcionarán en ningún sitio: {}"),
    (
        "{} of {} took {} and may take {}: a slower one will count as failed",
        "{} de {} tardó {} y puede tardar {}: si tarda más, contará como fallo",
    ),
    (
        "The clock of {} is {} s ahead of that of {}: rules and the expiry of failures go by the latter",
        "El reloj de {} va {} s por delante del de {}, por el que se rigen las reglas y la caducidad de los fallos",
    ),
    (
        "The clock of {} is {} s behind that of {}: rules and the expiry of failures go by the latter",
        "El reloj de {} va {} s por detrás del de {}, por el que se rigen las reglas y la caducidad de los fallos",
    ),
    ("The cluster does not start when {} boots", "El clúster no arranca cuando arranca {}"),
    (
        "systemd-networkd on {} takes floating addresses away whenever it sets their interface up anew",
        "systemd-networkd quita en {} las direcciones flotantes cada vez que vuelve a configurar su interfaz",
    ),
    ("{}, which {} needs, is not installed on {}", "{}, que {} necesita, no está instalado en {}"),
    ("{} lacks what {} needs: {}", "A {} le falta lo que {} necesita: {}"),
    (
        "{} is not promoted on {}, because of a move or ban by hand",
        "Un traslado o veto manual impide promover {} en {}",
    ),
    ("{} is kept off {} by a move or ban by hand", "Un traslado o veto manual aleja {} de {}"),
    ("{} is held on {} by a move by hand", "Un traslado manual retiene {} en {}"),
    (
        "{} is blocked after a failure: the cluster leaves it as it is",
        "{} está bloqueado tras un fallo: el clúster lo deja como está",
    ),
    (
        "{} waits for its fencing since {}, and what ran there starts nowhere else: {}",
        "{} espera su aislamiento desde {}, y lo que funcionaba allí no arranca en otro sitio: {}",
    ),
];

/// The parts of a text that stand in the places of `{}`, if the text is of this form.
fn parts<'a>(pattern: &str, text: &'a str) -> Option<Vec<&'a str>> {
    let mut pieces = pattern.split("{}");
    let mut rest = text.strip_prefix(pieces.next()?)?;
    let mut found = Vec::new();
    let mut pieces = pieces.peekable();
    while let Some(piece) = pieces.next() {
        // The last piece is the end of the text; what is before it belongs to the part.
        let at = if pieces.peek().is_none() { rest.strip_suffix(piece)?.len() } else { rest.find(piece)? };
        let (part, after) = rest.split_at_checked(at)?;
        found.push(part);
        rest = after.strip_prefix(piece)?;
    }
    rest.is_empty().then_some(found)
}

fn filled(pattern: &str, parts: &[String]) -> String {
    let mut pieces = pattern.split("{}");
    let mut text = pieces.next().unwrap_or_default().to_string();
    for (piece, part) in pieces.zip(parts) {
        text.push_str(part);
        text.push_str(piece);
    }
    text
}

impl Language {
    /// A sentence of another part of the program, in this language if it is known.
    pub fn translated(self, text: &str) -> String {
        if self == Language::English {
            return text.to_string();
        }
        // A sentence may have another one in it. A name has no blanks and stays what it is.
        let within = |part: &&str| if part.contains(' ') { self.translated(part) } else { part.to_string() };
        let known = SENTENCES.iter().find_map(|(english, spanish)| {
            let parts: Vec<String> = parts(english, text)?.iter().map(within).collect();
            Some(filled(spanish, &parts))
        });
        known.unwrap_or_else(|| text.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_texts_have_the_same_parts() {
        for (english, spanish) in SENTENCES {
            assert_eq!(english.matches("{}").count(), spanish.matches("{}").count(), "{english}");
        }
    }

    #[test]
    fn names_are_taken_over() {
        let spanish = |text: &str| Language::Spanish.translated(text);
        assert_eq!(spanish("web is held on n1 by a move by hand"), "Un traslado manual retiene web en n1");
        assert_eq!(
            spanish("colocation c1: web with ip, which runs nowhere"),
            "la regla c1: web va con ip, que no funciona en ningún sitio"
        );
        assert_eq!(
            spanish("If n1 fails, web runs nowhere: location constraint here"),
            "Si falla n1, web no funcionará en ningún sitio: la regla de ubicación here"
        );
        assert_eq!(spanish("something new"), "something new");
        assert_eq!(Language::English.translated("in standby"), "in standby");
    }
}
