//! The `cib` level, which manages shadow CIBs.

use pacemaker_client::{Cib, Place, shadow};

use crate::Error;
use crate::delegated::tool;
use crate::shell::{CLIENT, Shell, info, say};

/// Words of `cib new` that are not a name.
const MODES: &[&str] = &["force", "--force", "withstatus", "empty"];

impl Shell {
    pub(crate) fn shadow(&mut self, verb: &str, words: &[String]) -> Option<Result<(), Error>> {
        Some(match verb {
            "new" => self.shadow_new(words),
            "use" => self.shadow_use(words),
            "list" => {
                say(&shadow::names().join("\n"));
                Ok(())
            }
            "delete" => self.shadow_delete(words),
            "reset" => self.named(words, verb).and_then(|name| {
                shadow::read(&name)?;
                let content = self.original()?.query(None, 0)?;
                shadow::create(&name, &content, true)?;
                info(&format!("copied live CIB to {name}"));
                Ok(())
            }),
            "commit" => self.named(words, verb).and_then(|name| {
                let done = shadow::commit(&name, &mut self.original()?, false);
                done.map_err(|error| {
                    Error::request(format!("failed to commit the {name} shadow CIB"), error)
                })?;
                info(&format!("committed '{name}' shadow CIB to the cluster"));
                Ok(())
            }),
            "diff" => self.named(&[], verb).and_then(|_| self.differences()),
            _ => return None,
        })
    }

    /// Prints the differences. `crm_shadow` exits with 1 if there are any, which is not a failure.
    fn differences(&self) -> Result<(), Error> {
        let mut command = tool("crm_shadow");
        self.place.hand_on(&mut command);
        let status = command.arg("--diff").status().map_err(|error| Error::at("crm_shadow", error))?;
        match status.code() {
            Some(0 | 1) => Ok(()),
            other => Err(Error::Program { program: "crm_shadow".into(), status: other.unwrap_or(1) }),
        }
    }

    /// The CIB from which shadow CIBs are copied.
    fn original(&self) -> Result<Cib, Error> {
        Place::behind_shadows().and_then(|place| Cib::open(CLIENT, &place)).map_err(Error::from)
    }

    /// The shadow CIB that is named, or else the one in use.
    fn named(&self, words: &[String], verb: &str) -> Result<String, Error> {
        match (words, &self.place) {
            ([name], _) => Ok(name.clone()),
            ([], Place::Shadow(name)) => Ok(name.clone()),
            ([], _) => Err(Error::invalid(format!("cib.{verb}: no trial copy is in use: name one"))),
            _ => Err(Error::usage(verb, "[<cib>]")),
        }
    }

    fn shadow_new(&mut self, words: &[String]) -> Result<(), Error> {
        let usage = || Error::usage("new", "<cib> [withstatus] [force] [empty]");
        let (name, modes) = words.split_first().ok_or_else(usage)?;
        if modes.iter().any(|word| !MODES.contains(&word.as_str())) {
            return Err(usage());
        }
        let has = |mode: &str| modes.iter().any(|word| word.trim_start_matches('-') == mode);
        let place = Place::shadow(name)?;
        let content = if has("empty") { cib::empty_cib() } else { self.original()?.query(None, 0)? };
        let made = shadow::create(name, &content, has("force") || self.force);
        made.map_err(|error| Error::invalid(format!("{error}: 'cib new {name} force' replaces it")))?;
        info(&format!("{name} shadow CIB created"));
        self.work_on(place)
    }

    /// Switches to another CIB. Pending changes belong to the previous one, and are committed or discarded first.
    fn work_on(&mut self, place: Place) -> Result<(), Error> {
        self.leave_configure()?;
        self.place = place;
        Ok(())
    }

    fn shadow_use(&mut self, words: &[String]) -> Result<(), Error> {
        let names: Vec<&String> = words.iter().filter(|word| *word != "withstatus").collect();
        let place = match names.as_slice() {
            [] => Place::behind_shadows()?,
            [name] if *name == "live" => Place::behind_shadows()?,
            [name] => {
                shadow::read(name)?;
                Place::shadow(name)?
            }
            _ => return Err(Error::usage("use", "[<cib>] [withstatus]")),
        };
        self.work_on(place)
    }

    fn shadow_delete(&mut self, words: &[String]) -> Result<(), Error> {
        if words.is_empty() {
            return Err(Error::usage("delete", "<cib>..."));
        }
        for name in words {
            if self.place.shadow_name() == Some(name) {
                return Err(Error::invalid(format!("{name} is in use: leave it with 'cib use live' first")));
            }
            Place::shadow(name)?;
            if !shadow::delete(name)? {
                return Err(Error::invalid(format!("there is no trial copy '{name}'")));
            }
            info(&format!("{name} shadow CIB deleted"));
        }
        Ok(())
    }
}
