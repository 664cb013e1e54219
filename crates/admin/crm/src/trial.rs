//! The cib level: trial copies of the configuration.

use pacemaker_client::{Cib, Place, shadow};

use crate::actions::tool;
use crate::shell::{CLIENT, Shell, info, say};

/// Words of `cib new` that are not a name.
const MODES: &[&str] = &["force", "--force", "withstatus", "empty"];

impl Shell {
    pub(crate) fn trial(&mut self, verb: &str, words: &[String]) -> Option<Result<(), String>> {
        Some(match verb {
            "new" => self.trial_new(words),
            "use" => self.trial_use(words),
            "list" => {
                say(&shadow::names().join("\n"));
                Ok(())
            }
            "delete" => self.trial_delete(words),
            "reset" => self.named(words, verb).and_then(|name| {
                shadow::read(&name).map_err(|error| error.to_string())?;
                let content = self.original()?.query(None, 0).map_err(|error| error.to_string())?;
                shadow::create(&name, &content, true).map_err(|error| error.to_string())?;
                info(&format!("copied live CIB to {name}"));
                Ok(())
            }),
            "commit" => self.named(words, verb).and_then(|name| {
                let done = shadow::commit(&name, &mut self.original()?, false);
                done.map_err(|error| {
                    format!("failed to commit the {name} shadow CIB: {}", error.explained())
                })?;
                info(&format!("committed '{name}' shadow CIB to the cluster"));
                Ok(())
            }),
            "diff" => self.named(&[], verb).and_then(|_| self.differences()),
            _ => return None,
        })
    }

    /// Shows them; that there are some is no failure.
    fn differences(&self) -> Result<(), String> {
        let mut command = tool("crm_shadow");
        self.place.hand_on(&mut command);
        let status = command.arg("--diff").status().map_err(|error| format!("crm_shadow: {error}"))?;
        match status.code() {
            Some(0 | 1) => Ok(()),
            other => Err(format!("crm_shadow left with status {}", other.unwrap_or(1))),
        }
    }

    /// What trial copies are made of.
    fn original(&self) -> Result<Cib, String> {
        Place::behind_shadows().and_then(|place| Cib::open(CLIENT, &place)).map_err(|error| error.to_string())
    }

    /// The trial copy that is named, or else the one in use.
    fn named(&self, words: &[String], verb: &str) -> Result<String, String> {
        match (words, &self.place) {
            ([name], _) => Ok(name.clone()),
            ([], Place::Shadow(name)) => Ok(name.clone()),
            ([], _) => Err(format!("cib.{verb}: no trial copy is in use: name one")),
            _ => Err(format!("syntax in {verb}: {verb} [<cib>]")),
        }
    }

    fn trial_new(&mut self, words: &[String]) -> Result<(), String> {
        let usage = || "syntax in new: new <cib> [withstatus] [force] [empty]".to_string();
        let (name, modes) = words.split_first().ok_or_else(usage)?;
        if modes.iter().any(|word| !MODES.contains(&word.as_str())) {
            return Err(usage());
        }
        let has = |mode: &str| modes.iter().any(|word| word.trim_start_matches('-') == mode);
        let place = Place::shadow(name).map_err(|error| error.to_string())?;
        let content = if has("empty") {
            cib::empty_cib()
        } else {
            self.original()?.query(None, 0).map_err(|error| error.to_string())?
        };
        let made = shadow::create(name, &content, has("force") || self.force);
        made.map_err(|error| format!("{error}: 'cib new {name} force' replaces it"))?;
        info(&format!("{name} shadow CIB created"));
        self.work_on(place)
    }

    /// Changes the configuration that commands work on. Changes that were made to the one so far belong to that one.
    fn work_on(&mut self, place: Place) -> Result<(), String> {
        self.leave_configure()?;
        self.place = place;
        Ok(())
    }

    fn trial_use(&mut self, words: &[String]) -> Result<(), String> {
        let names: Vec<&String> = words.iter().filter(|word| *word != "withstatus").collect();
        let place = match names.as_slice() {
            [] => Place::behind_shadows().map_err(|error| error.to_string())?,
            [name] if *name == "live" => Place::behind_shadows().map_err(|error| error.to_string())?,
            [name] => {
                shadow::read(name).map_err(|error| error.to_string())?;
                Place::shadow(name).map_err(|error| error.to_string())?
            }
            _ => return Err("syntax in use: use [<cib>] [withstatus]".into()),
        };
        self.work_on(place)
    }

    fn trial_delete(&mut self, words: &[String]) -> Result<(), String> {
        if words.is_empty() {
            return Err("syntax in delete: delete <cib>...".into());
        }
        for name in words {
            if self.place.shadow_name() == Some(name) {
                return Err(format!("{name} is in use: leave it with 'cib use live' first"));
            }
            Place::shadow(name).map_err(|error| error.to_string())?;
            if !shadow::delete(name).map_err(|error| error.to_string())? {
                return Err(format!("there is no trial copy '{name}'"));
            }
            info(&format!("{name} shadow CIB deleted"));
        }
        Ok(())
    }
}
