//! Completions of Relevo's own commands. The name of an operand or a value in the help selects its candidates.

use std::collections::BTreeSet;

use admin::notification::Target;
use cib_model::resource::Resource;
use pacemaker_client::{Cib, Place};
use snapshot::{Code, Silenced};
use xml::Document;

use crate::definition::{Command, Opt, options_of};

/// The newest incidents that are offered.
const INCIDENTS_MAX: usize = 20;

/// Words with their descriptions.
type Candidates = Vec<(String, String)>;

impl Command {
    /// What may follow `before`, where `last` has been typed. Without candidates, the shell offers files.
    pub fn completions(&self, before: &[&str], last: &str) -> Candidates {
        let options = options_of(self.forms);
        let mut words = Vec::new();
        // Bash splits `--name=value` into three words.
        let mut rest = before.iter().filter(|word| **word != "=");
        while let Some(word) = rest.next() {
            if !word.starts_with('-') {
                words.push(word.to_string());
            } else if let Some(name) = options.iter().find(|it| is_spelt(it, word)).and_then(|it| it.value)
                && rest.next().is_none()
            {
                return values(name);
            }
        }

        let forms = self.forms_after(&words);
        let mut candidates = Vec::new();
        let mut expects_word = false;
        for form in forms.iter().filter(|_| !last.starts_with('-')) {
            let usage: Vec<&str> = form.usage.split_whitespace().collect();
            let Some(next) = usage.get(words.len()).or(usage.last().filter(|it| it.contains('…'))) else {
                continue;
            };

            expects_word = true;
            match form.keywords().get(words.len()) {
                Some(keyword) => candidates.push((keyword.to_string(), form.summary().into())),
                None => candidates.extend(values(next.trim_matches(['[', ']', '…']))),
            }
        }

        if !expects_word {
            candidates.extend(options_of(forms).iter().map(|it| (format!("--{}", it.long), it.about.into())));
        }
        candidates
    }
}

fn is_spelt(option: &Opt, word: &str) -> bool {
    word.strip_prefix("--") == Some(option.long) || option.short.is_some_and(|it| word == format!("-{it}"))
}

fn values(name: &str) -> Candidates {
    match name {
        "NODE" => configured_nodes(),
        "RESOURCE" => from_cib(|cib| resources(cib, &cib_model::vip::helpers(cib))),
        "WORD" => [values("NODE"), values("RESOURCE")].concat(),
        "ADDRESS|ID" => from_cib(virtual_ips),
        "ID|last" => incidents(),
        "TARGET" => {
            from_cib(|cib| Target::all(cib).into_iter().map(|it| (it.id, it.channel.kind().into())).collect())
        }
        "KEY" => warning_keys(),
        _ => Vec::new(),
    }
}

/// A completion has no way to report an error, so a CIB that cannot be read gives no candidates.
fn from_cib(candidates: impl FnOnce(&Document) -> Candidates) -> Candidates {
    let cib = Place::chosen(None).and_then(|place| Cib::open("relevo", &place)?.query(None, 0));
    cib.as_ref().map(candidates).unwrap_or_default()
}

pub fn configured_nodes() -> Candidates {
    from_cib(|cib| cib_model::nodes::names(cib).into_iter().map(|name| (name, "node".into())).collect())
}

pub fn configured_resources() -> Candidates {
    from_cib(|cib| resources(cib, &BTreeSet::new()))
}

fn resources(cib: &Document, hidden: &BTreeSet<String>) -> Candidates {
    let describe =
        |it: Resource<'_>| (it.id().into(), it.element().attr("type").unwrap_or(it.element().name()).into());
    Resource::all(cib)
        .filter(|it| it.subtree().all(|part| !hidden.contains(part.id())))
        .map(describe)
        .collect()
}

fn virtual_ips(cib: &Document) -> Candidates {
    let mut candidates = Vec::new();
    for vip in vip::list(cib) {
        candidates.extend(vip.addresses.iter().map(|address| (address.to_string(), vip.id.clone())));
        candidates.push((vip.id, "virtual IP".into()));
    }
    candidates
}

fn incidents() -> Candidates {
    let mut candidates = vec![("last".into(), "The newest incident".into())];
    for incident in snapshot::incidents::all(&[], true).iter().flatten().rev().take(INCIDENTS_MAX) {
        let about = format!("{}, {}", crate::events::time(incident.began_ms), incident.state);
        candidates.push((incident.id.clone(), about));
    }
    candidates
}

fn warning_keys() -> Candidates {
    let mut keys =
        from_cib(|cib| Silenced::of(cib).keys().map(|key| (key.to_string(), "silenced".into())).collect());
    keys.extend(Code::SILENCEABLE.iter().map(|code| (code.name().into(), code.about().english)));
    keys
}
