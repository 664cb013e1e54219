//! Alerts: agents that the cluster notifies of events, and their recipients.

use cib_model::find::section;
use cib_model::nvset::SetKind;
use cib_model::{Pairs, id, nvset};
use serde::Serialize;
use xml::{Document, Element, NodeId};

use crate::export::NvSet;
use crate::report::common;
use crate::{Env, Error, Report, Reports, reports};

reports! {
    pub enum AlertReport {
        RecipientExists { alert: String, recipient: String } =
            CibAlertRecipientAlreadyExists("Recipient '{recipient}' in alert '{alert}' already exists"),
        RecipientInvalid { recipient: String } =
            CibAlertRecipientValueInvalid("Recipient value '{recipient}' is not valid."),
        PathKept = Other("missing a path, which every alert requires: keeping the current one"),
    }
}

/// The settings of an alert or a recipient. In an update, `None` keeps a setting and an empty value removes it.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// The path of an alert, or the value of a recipient.
    pub target: Option<String>,
    pub description: Option<String>,
    pub options: Pairs,
    pub meta: Pairs,
}

/// How alerts and recipients differ.
struct Kind {
    element: &'static str,
    description: &'static str,
    /// The attribute that stores [`Settings::target`].
    target: &'static str,
}

const ALERT: Kind = Kind { element: "alert", description: "alert", target: "path" };
const RECIPIENT: Kind = Kind { element: "recipient", description: "alert recipient", target: "value" };

impl Kind {
    fn find(&self, doc: &Document, id: &str) -> Result<NodeId, Report> {
        let section = doc.root_element().path(&["configuration", "alerts"]);
        let mut all = section.into_iter().flat_map(Element::descendants);
        let found = all.find(|element| element.name() == self.element && element.attr("id") == Some(id));
        found.map(Element::id).ok_or_else(|| common::id_not_found(doc, self.description, id))
    }

    fn require_target(&self, settings: &Settings) -> Reports {
        let is_missing = settings.target.as_deref().is_none_or(str::is_empty);
        Reports(common::required_options(&[self.target], "").filter(|_| is_missing).into_iter().collect())
    }

    /// The id that the caller chose, or a free one that is derived from `default`.
    fn new_id(&self, doc: &Document, chosen: Option<&str>, default: &str, found: &mut Reports) -> String {
        let Some(chosen) = chosen.filter(|id| !id.is_empty()) else { return id::unique(doc, default) };
        found.extend(common::invalid_new_id(doc, &format!("{}-id", self.element), chosen));
        chosen.to_string()
    }

    fn write(&self, doc: &mut Document, element: NodeId, settings: &Settings) {
        for (name, value) in [(self.target, &settings.target), ("description", &settings.description)] {
            match value.as_deref() {
                None => {}
                Some("") => drop(doc.remove_attr(element, name)),
                Some(value) => doc.set_attr(element, name, value),
            }
        }
        for (kind, pairs) in [(SetKind::Instance, &settings.options), (SetKind::Meta, &settings.meta)] {
            nvset::update_first(doc, element, kind, &pairs.sorted());
        }
    }

    fn delete(&self, env: &mut Env<'_>, ids: &[String]) -> Result<(), Error> {
        env.change(|env, doc| {
            let mut found = Reports::default();
            for id in ids {
                match self.find(doc, id) {
                    Ok(element) => doc.remove(element),
                    Err(report) => found.push(report),
                }
            }
            env.settle(found)
        })
    }
}

pub fn create(env: &mut Env<'_>, id: Option<&str>, settings: &Settings) -> Result<(), Error> {
    env.change(|env, doc| {
        let mut found = ALERT.require_target(settings);
        let id = ALERT.new_id(doc, id, "alert", &mut found);
        env.settle(found)?;
        let alerts = section(doc, "alerts");
        let alert = doc.append_with(alerts, ALERT.element, &[("id", &id)]);
        ALERT.write(doc, alert, settings);
        Ok(())
    })
}

pub fn update(env: &mut Env<'_>, id: &str, settings: &Settings) -> Result<(), Error> {
    let mut settings = settings.clone();
    if settings.target.take_if(|path| path.is_empty()).is_some() {
        env.hint(AlertReport::PathKept);
    }
    env.change(|_, doc| {
        let alert = ALERT.find(doc, id).map_err(Error::Failed)?;
        ALERT.write(doc, alert, &settings);
        Ok(())
    })
}

pub fn delete(env: &mut Env<'_>, ids: &[String]) -> Result<(), Error> {
    ALERT.delete(env, ids)
}

/// A second recipient with the same value would be notified twice.
fn duplicate_recipient(alert: Element<'_>, except: Option<NodeId>, value: &str) -> Option<Report> {
    let mut others = alert.children_named(RECIPIENT.element).filter(|other| Some(other.id()) != except);
    others.any(|other| other.attr("value") == Some(value)).then(|| {
        let alert = alert.attr("id").unwrap_or_default().into();
        Report::forceable(AlertReport::RecipientExists { alert, recipient: value.into() })
    })
}

pub fn add_recipient(
    env: &mut Env<'_>,
    alert_id: &str,
    id: Option<&str>,
    settings: &Settings,
) -> Result<(), Error> {
    env.change(|env, doc| {
        let alert = ALERT.find(doc, alert_id).map_err(Error::Failed)?;
        let mut found = RECIPIENT.require_target(settings);
        found.extend(duplicate_recipient(
            doc.element(alert),
            None,
            settings.target.as_deref().unwrap_or_default(),
        ));
        let id = RECIPIENT.new_id(doc, id, &format!("{alert_id}-recipient"), &mut found);
        env.settle(found)?;
        let recipient = doc.append_with(alert, RECIPIENT.element, &[("id", &id)]);
        RECIPIENT.write(doc, recipient, settings);
        Ok(())
    })
}

pub fn update_recipient(env: &mut Env<'_>, id: &str, settings: &Settings) -> Result<(), Error> {
    env.change(|env, doc| {
        let recipient = RECIPIENT.find(doc, id).map_err(Error::Failed)?;
        let problem = match (settings.target.as_deref(), doc.element(recipient).parent()) {
            (Some(""), _) => Some(Report::new(AlertReport::RecipientInvalid { recipient: String::new() })),
            (Some(value), Some(alert)) => duplicate_recipient(alert, Some(recipient), value),
            _ => None,
        };
        env.settle(Reports(problem.into_iter().collect()))?;
        RECIPIENT.write(doc, recipient, settings);
        Ok(())
    })
}

pub fn delete_recipients(env: &mut Env<'_>, ids: &[String]) -> Result<(), Error> {
    RECIPIENT.delete(env, ids)
}

pub fn all(doc: &Document) -> impl Iterator<Item = Element<'_>> {
    let section = doc.root_element().path(&["configuration", "alerts"]);
    section.into_iter().flat_map(|section| section.children_named(ALERT.element))
}

/// All alerts as data.
#[derive(Debug, Serialize)]
pub struct Config<'a> {
    alerts: Vec<Alert<'a>>,
}

#[derive(Debug, Serialize)]
struct Alert<'a> {
    id: Option<&'a str>,
    path: Option<&'a str>,
    description: Option<&'a str>,
    recipients: Vec<Recipient<'a>>,
    select: Option<Select<'a>>,
    meta_attributes: Vec<NvSet<'a>>,
    instance_attributes: Vec<NvSet<'a>>,
}

#[derive(Debug, Serialize)]
struct Recipient<'a> {
    id: Option<&'a str>,
    value: Option<&'a str>,
    description: Option<&'a str>,
    meta_attributes: Vec<NvSet<'a>>,
    instance_attributes: Vec<NvSet<'a>>,
}

#[derive(Debug, Serialize)]
struct Select<'a> {
    nodes: bool,
    fencing: bool,
    resources: bool,
    attributes: bool,
    attributes_select: Vec<Attribute<'a>>,
}

#[derive(Debug, Serialize)]
struct Attribute<'a> {
    id: Option<&'a str>,
    name: Option<&'a str>,
}

pub fn config<'a>(doc: &'a Document) -> Config<'a> {
    let recipient = |recipient: Element<'a>| Recipient {
        id: recipient.attr("id"),
        value: recipient.attr("value"),
        description: recipient.attr("description"),
        meta_attributes: NvSet::all(recipient, "meta_attributes"),
        instance_attributes: NvSet::all(recipient, "instance_attributes"),
    };
    let select = |select: Element<'a>| {
        let list = select.child("select_attributes");
        let attributes = list.into_iter().flat_map(|list| list.children_named("attribute"));
        Select {
            nodes: select.child("select_nodes").is_some(),
            fencing: select.child("select_fencing").is_some(),
            resources: select.child("select_resources").is_some(),
            attributes: list.is_some(),
            attributes_select: attributes
                .map(|one| Attribute { id: one.attr("id"), name: one.attr("name") })
                .collect(),
        }
    };
    let alert = |alert: Element<'a>| Alert {
        id: alert.attr("id"),
        path: alert.attr("path"),
        description: alert.attr("description"),
        recipients: alert.children_named(RECIPIENT.element).map(recipient).collect(),
        select: alert.child("select").map(select),
        meta_attributes: NvSet::all(alert, "meta_attributes"),
        instance_attributes: NvSet::all(alert, "instance_attributes"),
    };
    Config { alerts: all(doc).map(alert).collect() }
}
