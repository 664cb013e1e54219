//! What the scheduler foresees (`relevo what-if --output-as json`), in sentences.

use serde::Deserialize;

use crate::Language;
use crate::language::say;

#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub struct Foreseen {
    #[serde(default)]
    pub nodes_lost: Vec<String>,
    pub quorum: bool,
    pub fenced: Vec<String>,
    pub protection: Option<String>,
    pub changes: Vec<Change>,
    pub settled: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Change {
    pub resource: String,
    pub change: String,
    pub from: Vec<String>,
    pub to: Vec<String>,
    pub obstacle: Option<Obstacle>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Obstacle {
    pub text: String,
    pub fix: Option<String>,
}

/// A sentence, and whether somebody will miss a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sentence {
    pub text: String,
    pub is_loss: bool,
}

impl Foreseen {
    /// From what the command says.
    ///
    /// # Errors
    /// When it is not of this form.
    pub fn parse(json: &str) -> Result<Foreseen, String> {
        serde_json::from_str(json).map_err(|error| error.to_string())
    }

    /// Whether a service stops or is interrupted.
    pub fn stops_something(&self) -> bool {
        self.changes.iter().any(|change| !change.from.is_empty() || change.change == "restart")
    }

    pub fn sentences(&self, l: Language) -> Vec<Sentence> {
        let mut found = Vec::new();
        let mut tell = |text: String, is_loss: bool| found.push(Sentence { text, is_loss });
        if !self.nodes_lost.is_empty() && !self.quorum {
            tell(
                l.say("The nodes that are left have no quorum.", "Los nodos que quedan no tienen quórum.")
                    .into(),
                true,
            );
        }
        if !self.fenced.is_empty() {
            let nodes = l.list(&self.fenced);
            let text = say!(
                l,
                "First of all {nodes} must be fenced; what ran there starts elsewhere only after that.",
                "Antes que nada hay que aislar {nodes}; lo que funcionaba allí no arranca en otro sitio hasta entonces."
            );
            tell(text, false);
        }
        if let Some(protection) = &self.protection {
            let (text, _) = protection.split_once(". Next: ").unwrap_or((protection, ""));
            tell(text.trim_end_matches('.').to_string() + ".", true);
        }
        for change in &self.changes {
            let text = change.sentence(l);
            let reason = change.obstacle.as_ref().map(|obstacle| format!(": {}", obstacle.text));
            let is_loss = change.to.is_empty() && !change.from.is_empty() && change.change != "demote";
            tell(format!("{text}{}.", reason.unwrap_or_default()), is_loss);
        }
        if self.changes.is_empty() {
            tell(
                l.say("Every resource stays where it is.", "Todos los recursos se quedan donde están.")
                    .into(),
                false,
            );
        }
        if !self.settled {
            let text = l.say(
                "The cluster would not come to rest: it goes on moving resources.",
                "El clúster no llegaría al reposo: seguiría trasladando recursos.",
            );
            tell(text.into(), true);
        }
        found
    }
}

impl Change {
    fn sentence(&self, l: Language) -> String {
        let (id, from, to) = (&self.resource, l.list(&self.from), l.list(&self.to));
        match self.change.as_str() {
            "start" => say!(l, "{id} starts on {to}", "{id} arranca en {to}"),
            "stop" if self.obstacle.is_some() => {
                say!(
                    l,
                    "{id} stops on {from} and runs nowhere then",
                    "{id} se para en {from} y no funciona en ningún sitio"
                )
            }
            "stop" => say!(l, "{id} stops on {from}", "{id} se para en {from}"),
            "move" => say!(l, "{id} moves from {from} to {to}", "{id} pasa de {from} a {to}"),
            "restart" => say!(
                l,
                "{id} is stopped and started again on {to}",
                "{id} se para y se arranca de nuevo en {to}"
            ),
            "promote" => say!(l, "{id} is promoted on {to}", "{id} se promueve en {to}"),
            "demote" => say!(l, "{id} is demoted on {to}", "{id} se degrada en {to}"),
            _ => say!(l, "{id} does not start anywhere", "{id} no arranca en ningún sitio"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_foreseen_in_both_languages() {
        let text = r#"{"nodes_lost": ["n1"], "resources_failed": [], "quorum": true, "fenced": ["n1"], "protection": null,
            "changes": [{"resource": "ip", "change": "move", "from": ["n1"], "to": ["n2"], "text": "", "obstacle": null},
            {"resource": "web", "change": "stop", "from": ["n1"], "to": [], "text": "",
            "obstacle": {"cause": "x", "text": "location constraint l1", "fix": null}}], "settled": true}"#;
        let foreseen = Foreseen::parse(text).unwrap();
        assert!(foreseen.stops_something());
        let flash = |l| foreseen.sentences(l).into_iter().map(|one| one.text).collect::<Vec<_>>();
        assert_eq!(
            flash(Language::English)[1..],
            ["ip moves from n1 to n2.", "web stops on n1 and runs nowhere then: location constraint l1."]
        );
        assert_eq!(flash(Language::Spanish)[1], "ip pasa de n1 a n2.");
        assert!(foreseen.sentences(Language::English)[2].is_loss);
        assert!(Foreseen::parse("{}").is_err());
    }
}
