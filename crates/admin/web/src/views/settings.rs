//! The cluster properties, and the defaults of resources and operations.

use base::iso8601::Moment;
use cib_model::ClusterOptions;
use cib_model::properties::{self, PROPERTIES, Property, Use};
use maud::{Html, html};

use crate::actions::Action;
use crate::actions::cluster::{
    DESTROY, OP_DEFAULT, RESOURCE_DEFAULT, SET_PROPERTY, STOP_ALL, UNSILENCE, WARNING,
};
use crate::actions::fields::{NAME, VALUE};
use crate::components::{act, act_named, filter_form, masked, match_count, select, tabs};
use crate::{Filter, Running, View, Viewer, translate};

/// The properties that administrators change most often, by their current names.
const COMMON: [&str; 9] = [
    "fencing-enabled",
    "no-quorum-policy",
    "maintenance-mode",
    "fencing-action",
    "fencing-timeout",
    "priority-fencing-delay",
    "start-failure-is-fatal",
    "symmetric-cluster",
    "enable-acl",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Section {
    Common,
    Other,
    Advanced,
    Deprecated,
    ReadOnly,
}

struct Row<'a> {
    section: Section,
    /// The name under which it is set, or would be set.
    name: &'a str,
    alias: Option<&'a str>,
    /// The value in effect.
    value: &'a str,
    is_set: bool,
    default: &'a str,
    description: &'a str,
}

fn rows<'a>(running: &'a Running, options: &'a ClusterOptions, viewer: &Viewer) -> Vec<Row<'a>> {
    let is_set = |name: &str| properties::configured(&running.cib, name).is_some();
    let row = |property: &'static Property| {
        let former =
            PROPERTIES.iter().find(|other| other.today() == Some(property.name)).map(|other| other.name);
        // Every version of Pacemaker knows the former name, and guides use it.
        let (name, alias) = match former {
            Some(former) if !is_set(property.name) => (former, Some(property.name)),
            _ => (property.name, former),
        };
        let section = match property.whose {
            _ if COMMON.contains(&property.name) => Section::Common,
            Use::Common => Section::Other,
            Use::Advanced => Section::Advanced,
            Use::ReadOnly => Section::ReadOnly,
            Use::Deprecated | Use::Old(_) | Use::OldAdvanced(_) => Section::Deprecated,
        };
        let value = if is_set(name) { options.get(name) } else { None };
        let description = translate::property(viewer.language, property);
        Row {
            section,
            name,
            alias,
            value: value.unwrap_or(property.default),
            is_set: is_set(name),
            default: property.default,
            description,
        }
    };
    let known =
        PROPERTIES.iter().filter(|one| one.today().is_none() && (!one.is_hidden() || is_set(one.name)));
    let mut known: Vec<&Property> = known.collect();
    known.sort_by_key(|one| COMMON.iter().position(|name| *name == one.name).unwrap_or(COMMON.len()));
    let description = viewer.language.say(
        "Not a Pacemaker property; an agent or tool may use it.",
        "No es una propiedad de Pacemaker; puede usarla un agente o una herramienta.",
    );
    let custom = running.snapshot.properties.iter().filter(|(name, _)| Property::find(name).is_none());
    let custom = custom.map(|(name, value)| Row {
        section: Section::Other,
        name,
        alias: None,
        value,
        is_set: true,
        default: "",
        description,
    });
    known.into_iter().map(row).chain(custom).collect()
}

pub(super) fn render(running: &Running, filter: &Filter, view: &View, viewer: &Viewer) -> Html {
    let (l, snapshot) = (viewer.language, &running.snapshot);
    let options = ClusterOptions::of(&running.cib, Moment { epoch_s: viewer.now_s, zone: viewer.zone });
    let mut rows = rows(running, &options, viewer);
    let all = rows.len();
    rows.retain(|row| {
        (filter.show != "set" || row.is_set)
            && filter.matches(|| [row.name, row.alias.unwrap_or_default(), row.description].join(" "))
    });
    let choices = [
        ("", l.say("All properties", "Todas las propiedades")),
        ("set", l.say("Only those that are set", "Solo las definidas")),
    ];
    let properties = |section, title: &str| {
        let own: Vec<&Row<'_>> = rows.iter().filter(|row| row.section == section).collect();
        html! { @if !own.is_empty() { section.panel { h2 { (title) } (table(&own, view, viewer)) } } }
    };
    html! {
        div.title { h1 { (l.say("Settings", "Configuración")) } (act(viewer, view, &SET_PROPERTY, &[])) }
        (tabs(viewer, view))
        div.tools { (filter_form(l, view, filter, select("show", l.say("Show", "Mostrar"), &filter.show, &choices))) (match_count(l, rows.len(), all)) }
        @if !viewer.rights.reads_whole_cib {
            p.soft { (l.say("A property that ACLs hide from you appears with its default.", "Una propiedad que las ACL le oculten aparece con su valor predeterminado.")) }
        }
        (properties(Section::Common, l.say("Common properties", "Propiedades habituales")))
        @if filter.text.is_empty() {
            div.columns {
                (defaults(&RESOURCE_DEFAULT, l.say("Resource defaults", "Valores predeterminados de los recursos"), &snapshot.resource_defaults, view, viewer))
                (defaults(&OP_DEFAULT, l.say("Operation defaults", "Valores predeterminados de las operaciones"), &snapshot.operation_defaults, view, viewer))
            }
            @if !snapshot.silenced.is_empty() {
                section.panel {
                    h2 { (l.say("Silenced warnings", "Avisos silenciados")) }
                    ul.rows { @for key in &snapshot.silenced {
                        li { span { (translate::Translate::text(&key.code.about(), l)) " " code { (key) } } (act(viewer, view, &UNSILENCE, &[(WARNING, &key.to_string())])) }
                    } }
                }
            }
        }
        (properties(Section::Other, l.say("Other properties", "Otras propiedades")))
        (properties(Section::Advanced, l.say("Advanced properties", "Propiedades avanzadas")))
        (properties(Section::Deprecated, l.say("Deprecated properties", "Propiedades obsoletas")))
        (properties(Section::ReadOnly, l.say("Properties set by the cluster", "Propiedades que define el clúster")))
        div.acts { (act(viewer, view, &STOP_ALL, &[])) (act(viewer, view, &DESTROY, &[])) }
        p.soft { (l.say("CIB version: ", "Versión de la CIB: ")) (snapshot.version) }
    }
}

fn edit(action: &Action, name: &str, value: &str, view: &View, viewer: &Viewer) -> Html {
    let value = if base::shown_value(name, value) == value { value } else { "" };
    act_named(viewer, view, action, &[(NAME, name), (VALUE, value)], viewer.language.say("Edit", "Editar"))
}

fn table(rows: &[&Row<'_>], view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let (value, default) = (l.say("Value", "Valor"), l.say("Default", "Predeterminado"));
    html! {
        table.properties {
            thead { tr {
                th { (l.say("Name", "Nombre")) } th { (value) } th { (default) } th { (l.say("Description", "Descripción")) }
                th { span.unseen { (l.say("Actions", "Acciones")) } }
            } }
            tbody { @for row in rows {
                tr {
                    th scope="row" { (row.name) @if let Some(alias) = row.alias { br; small { (l.say("also ", "también ")) (alias) } } }
                    td data-label=(value) { @if row.is_set { mark { (masked(row.name, row.value)) } } @else { (row.value) } }
                    td.soft data-label=(default) { (row.default) }
                    td { (row.description) }
                    td.buttons { @if row.section != Section::ReadOnly { (edit(&SET_PROPERTY, row.name, row.value, view, viewer)) } }
                }
            } }
        }
    }
}

fn defaults(action: &Action, title: &str, pairs: &[(String, String)], view: &View, viewer: &Viewer) -> Html {
    html! {
        section.panel {
            h2 { (title) }
            ul.rows { @for (name, value) in pairs { li { span { (name) " = " strong { (masked(name, value)) } } (edit(action, name, value, view, viewer)) } } }
            @if pairs.is_empty() { p.soft { (viewer.language.say("None are set.", "No hay ninguno definido.")) } }
            div.acts { (act(viewer, view, action, &[])) }
        }
    }
}
