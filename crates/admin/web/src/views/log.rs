//! The end of a node's log.

use maud::{Html, html};
use snapshot::history::Severity;

use super::unavailable;
use crate::components::{filter_form, link, select};
use crate::language::say;
use crate::{Details, Filter, View, Viewer};

const SOURCES: [(&str, &str); 3] = [("", "Pacemaker"), ("corosync", "Corosync"), ("pcsd", "pcsd")];

/// The severity of a line, by the level that the daemons write into it.
pub(crate) fn severity(line: &str) -> Severity {
    for word in line.split_whitespace().take(9) {
        match word.trim_end_matches(':').to_ascii_lowercase().as_str() {
            "emerg" | "alert" | "crit" | "error" => return Severity::Error,
            "warning" => return Severity::Warning,
            "notice" | "info" | "debug" => break,
            _ => {}
        }
    }
    Severity::Info
}

pub(super) fn render(node: &str, filter: &Filter, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let levels = [
        ("", l.say("All severities", "Cualquier gravedad")),
        ("warning", l.say("Warnings and errors", "Avisos y errores")),
        ("error", l.say("Errors", "Errores")),
    ];
    let controls = html! {
        input type="hidden" name="id" value=(node);
        (select("show", l.say("Log", "Registro"), &filter.show, &SOURCES))
        (select("level", l.say("Severity", "Gravedad"), &filter.level, &levels))
    };
    html! {
        div.title { h1 { (l.say("Log of ", "Registro de ")) (link(&View::Node(node.into()), node)) } }
        // Live updates leave the log alone, so that it does not move while it is being read.
        div.now #log data-keep="" {
            @if !viewer.rights.may_read_logs() {
                section.panel { p { (l.say(
                    "Logs can contain any part of the configuration. Reading them requires the full permission and read access to the whole CIB. While the cluster is stopped, only hacluster can read them.",
                    "Los registros pueden contener cualquier parte de la configuración. Leerlos requiere el permiso full y acceso de lectura a toda la CIB. Con el clúster detenido, solo hacluster puede leerlos.",
                )) } }
            } @else {
                div.tools { (filter_form(l, view, filter, controls)) a.a href=(view.address()) { (l.say("Refresh", "Actualizar")) } }
                @if let Details::NodeLog(log) = &viewer.details {
                    @let (count, source) = (log.lines.len(), &log.source);
                    section.panel {
                        h2.sub { (say!(l, "{source}, newest first. Lines: {count}", "{source}, de más reciente a más antigua. Líneas: {count}")) }
                        pre.lines { @for line in log.lines.iter().rev() {
                            @let severity = severity(line);
                            span.bad[severity == Severity::Error].warn[severity == Severity::Warning] { (line) }
                        } }
                    }
                } @else { (unavailable(viewer)) }
            }
        }
    }
}
