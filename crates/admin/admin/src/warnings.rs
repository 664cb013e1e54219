//! Silences warnings that an administrator has accepted, and lists them.

use std::collections::BTreeSet;
use std::sync::Arc;

use cib_model::nvset::{self, SetKind};
use cib_model::{find, id, properties};
use snapshot::Snapshot;
use snapshot::keys::{self, Code, Key, KeyError, PROPERTY, Scope};
use wording::Describe;
use xml::{Document, Element};

use crate::{Env, Error, Report, reports};

/// The property has a set of its own, because pcs and crmsh check the names in the first one.
const SET_ID: &str = "relevo-options";
const FIRST_SET_ID: &str = "cib-bootstrap-options";

reports! {
    pub enum WarningsReport {
        UnknownTopic { key: String } = Other("'{key}' is not a warning that can be silenced"),
        InvalidSubject { key: String, topic: String } = Other("'{key}' is not a valid key, use '{topic}'"),
        UnknownSubject { kind: String, subject: String } = Other("{kind} '{subject}' does not exist"),
        NotSilenced { key: String } = Other("'{key}' is not silenced"),
        SilencedForAll { key: String, topic: String } =
            Other("'{key}' is still silenced, because '{topic}' silences all warnings of this kind"),
        NoSection = Other("unable to access the cluster properties in the CIB"),
    }
}

/// Silences the warnings with these keys on all nodes.
///
/// # Errors
/// If a key is invalid or refers to a node or resource that does not exist.
pub fn silence(env: &mut Env<'_>, keys: &[String]) -> Result<(), Error> {
    env.change(|_, doc| {
        let mut stored = stored(doc);
        for key in keys {
            stored.insert(checked(doc, key)?.to_string());
        }
        store(doc, &stored)
    })
}

/// Shows the warnings with these keys again.
///
/// # Errors
/// If a key is not silenced.
pub fn unsilence(env: &mut Env<'_>, keys: &[String]) -> Result<(), Error> {
    env.change(|env, doc| {
        let before = stored(doc);
        let mut stored = before.clone();
        stored.retain(|key| !keys.contains(key));
        for key in keys {
            let topic = key.parse::<Key>().ok().map(|key| key.for_all().to_string());
            let covering = topic.filter(|topic| stored.contains(topic));
            match (before.contains(key), covering) {
                (true, None) => {}
                (true, Some(topic)) => env.warn(WarningsReport::SilencedForAll { key: key.clone(), topic }),
                (false, Some(topic)) => {
                    return Err(Error::failed(WarningsReport::SilencedForAll { key: key.clone(), topic }));
                }
                (false, None) => {
                    let report = Report::new(WarningsReport::NotSilenced { key: key.clone() });
                    return Err(report.meant(key, before.iter().map(String::as_str)).into());
                }
            }
        }
        store(doc, &stored)
    })
}

/// Shows all warnings again.
///
/// # Errors
/// If the change is refused.
pub fn unsilence_all(env: &mut Env<'_>) -> Result<(), Error> {
    env.change(|_, doc| store(doc, &BTreeSet::new()))
}

/// The current warnings and the silenced keys.
#[derive(Debug, Default)]
pub struct Listing {
    /// Each text with its key, if it can be silenced.
    pub active: Vec<(Option<Key>, String)>,
    pub silenced: Vec<Key>,
}

/// Lists the warnings of the status displays. `relevo doctor` shows the keys of its own checks.
///
/// # Errors
/// If the CIB cannot be read.
pub fn list(env: &mut Env<'_>) -> Result<Listing, Error> {
    let cib = Arc::new(env.load()?);
    let snapshot = if env.store.is_live() {
        snapshot::live::snapshot(&crate::status::overview(env)?)
    } else {
        Snapshot::new(&cib, &snapshot::Outside::now())
    };
    let snapshot = snapshot.map_err(|error| crate::store::StoreError::Unreadable(error.to_string()))?;
    let warnings = snapshot.findings.iter().filter(|it| it.is_warning);
    let mut active: Vec<_> = warnings.map(|it| (it.key(), it.to_string())).collect();

    // The health of a CIB file says nothing about a cluster.
    for problem in snapshot.health.problems.iter().filter(|_| env.store.is_live()) {
        let key = snapshot::health::accepted::key(problem);
        if key.is_some() && active.iter().all(|(known, _)| *known != key) {
            active.push((key, problem.describe().english));
        }
    }
    Ok(Listing { active, silenced: snapshot.silenced })
}

/// Keys of a later version are kept as they are.
fn stored(doc: &Document) -> BTreeSet<String> {
    keys::stored(doc).map(str::to_string).collect()
}

fn checked(doc: &Document, text: &str) -> Result<Key, Error> {
    let key: Key = text.parse().map_err(|error| match error {
        KeyError::UnknownCode => Report::new(WarningsReport::UnknownTopic { key: text.into() })
            .meant(text.split(':').next().unwrap_or(text), Code::SILENCEABLE.iter().map(|it| it.name()))
            .try_next("relevo warnings --help"),
        KeyError::InvalidSubject(topic) => {
            Report::new(WarningsReport::InvalidSubject { key: text.into(), topic: topic.name().into() })
        }
    })?;
    let Some(subject) = &key.subject else { return Ok(key) };
    let (kind, known): (_, Vec<&str>) = match key.code.scope() {
        Scope::Node => {
            let nodes = doc.root_element().path(&["configuration", "nodes"]).into_iter();
            ("node", nodes.flat_map(Element::children).filter_map(|node| node.attr("uname")).collect())
        }
        _ => ("resource", find::all(doc).into_iter().filter_map(|resource| resource.attr("id")).collect()),
    };
    // The CIB lacks a node that has never joined.
    let is_configured = || snapshot::incidents::facts().configured_nodes.values().any(|name| name == subject);
    if known.contains(&subject.as_str()) || (key.code == Code::Node && is_configured()) {
        return Ok(key);
    }
    let report = Report::new(WarningsReport::UnknownSubject { kind: kind.into(), subject: subject.clone() });
    Err(report.meant(subject, known).into())
}

fn store(doc: &mut Document, keys: &BTreeSet<String>) -> Result<(), Error> {
    store_words(doc, SET_ID, PROPERTY, keys)
}

/// Sets one of Relevo's own properties, or removes it if there are no words.
pub fn store_words(
    doc: &mut Document,
    set_id: &str,
    property: &str,
    words: &BTreeSet<String>,
) -> Result<(), Error> {
    let section = doc.root_element().path(&["configuration", "crm_config"]);
    let section = section.ok_or_else(|| Error::failed(WarningsReport::NoSection))?;
    let value = words.iter().map(String::as_str).collect::<Vec<_>>().join(" ");
    let holder = nvset::sets(section, SetKind::ClusterProperties).find(|set| set.pair(property).is_some());
    let (section, holder) = (section.id(), holder.map(nvset::NvSet::node));
    match holder {
        Some(set) => {
            nvset::set_pair(doc, set, property, &value);
            let is_first = properties::first_set(doc).is_some_and(|first| first.id() == set);
            if !is_first && doc.child_elements(set).is_empty() {
                doc.remove(set);
            }
        }
        None if value.is_empty() => {}
        None => {
            if properties::first_set(doc).is_none() {
                let id = id::unique(doc, FIRST_SET_ID);
                nvset::append_with_id(doc, section, SetKind::ClusterProperties, &id, &[]);
            }
            let id = id::unique(doc, set_id);
            nvset::append_with_id(doc, section, SetKind::ClusterProperties, &id, &[(property, &value)]);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Paths;
    use crate::store::MemoryStore;

    const CIB: &str = "<cib validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0' have-quorum='1'>\
        <configuration><crm_config><cluster_property_set id='o'><nvpair id='s' name='stonith-enabled' value='false'/>\
        </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>\
        <primitive id='web' class='ocf' provider='pacemaker' type='Dummy'/></resources><constraints>\
        <rsc_location id='cli-ban-web-on-n1' rsc='web' node='n1' score='-INFINITY'/></constraints></configuration>\
        <status/></cib>";

    fn with_env(test: impl FnOnce(&mut Env<'_>)) {
        let (paths, mut reports) = (Paths::default(), Vec::new());
        let mut store = MemoryStore(Document::parse(CIB).unwrap());
        test(&mut Env::new(&paths, &mut store, &mut reports));
    }

    fn active(env: &mut Env<'_>) -> Vec<String> {
        list(env).unwrap().active.into_iter().filter_map(|(key, _)| Some(key?.to_string())).collect()
    }

    #[test]
    fn warnings_are_silenced_one_by_one_and_leave_no_trace_afterwards() {
        with_env(|env| {
            let configuration = |env: &mut Env<'_>| {
                let doc = env.load().unwrap();
                doc.extract(doc.root_element().child("configuration").unwrap().id()).to_text()
            };
            let before = configuration(env);
            assert_eq!(active(env), ["protection", "left-over:web"]);
            silence(env, &["left-over:web".into()]).unwrap();
            assert_eq!(active(env), ["protection"]);
            silence(env, &["protection".into(), "boot:n1".into()]).unwrap();
            assert_eq!((active(env).len(), list(env).unwrap().silenced.len()), (0, 3));
            unsilence(env, &["protection".into()]).unwrap();
            assert_eq!(active(env), ["protection"]);
            unsilence_all(env).unwrap();
            assert_eq!(configuration(env), before);
        });
    }

    #[test]
    fn a_key_that_would_have_no_effect_is_refused() {
        with_env(|env| {
            for key in ["no-quorum", "boot:n9", "left-over:wbe", "last-vote:n1", ""] {
                assert!(silence(env, &["boot".into(), key.into()]).is_err(), "{key}");
            }
            assert!(list(env).unwrap().silenced.is_empty());
            assert!(unsilence(env, &["boot".into()]).is_err());
            silence(env, &["boot".into()]).unwrap();
            assert!(unsilence(env, &["boot:n1".into()]).is_err());
        });
    }
}
