//! The timeline: where each resource ran, its availability, and the failovers.

use std::collections::BTreeMap;

use base::Role;
use event_log::history::{
    Availability, Failover, GapReason, Interval, ResourceHistory, Run, Status, Summary, duration,
};
use maud::{Html, html};
use snapshot::history::{EventLog, Severity};
use snapshot::{Event, EventKind, Snapshot};

use super::{failover, unavailable};
use crate::components::{filter_form, link, match_count, resource_link, select, tabs, time, time_text};
use crate::language::say;
use crate::translate::Translate;
use crate::{Details, Filter, View, Viewer, phrases};

const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;
/// The distances between the ticks of the axis, in seconds.
const TICK_STEPS_S: [i64; 13] = [1, 5, 15, 30, 60, 300, 600, 1_800, 3_600, 14_400, 43_200, 172_800, 432_000];
const TICKS_MAX: i64 = 6;
/// Bars and marks are combined into this many slots, which bounds the size of the page.
const BAR_SLOTS: f64 = 400.0;
const MARK_SLOTS: f64 = 80.0;
const LANE_HEIGHT: usize = 20;
/// A narrower bar has no label, as a percentage of the width.
const LABELLED_MIN: f64 = 6.0;
/// The number of node colours in the style sheet.
const COLOURS: usize = 8;
/// A row takes about 5 kB. The filter finds the other resources.
const ROWS_MAX: usize = 60;
const FAILOVERS_MAX: usize = 50;
const GAPS_MAX: usize = 20;

/// Maps times to horizontal positions.
#[derive(Clone, Copy)]
pub(super) struct Scale(pub Interval);

impl Scale {
    pub(super) fn percent(self, at_ms: i64) -> f64 {
        let offset = at_ms.clamp(self.0.from_ms, self.0.to_ms) - self.0.from_ms;
        100.0 * offset as f64 / self.0.length_ms().max(1) as f64
    }

    pub(super) fn x(self, at_ms: i64) -> String {
        format!("{:.2}%", self.percent(at_ms))
    }

    /// Short intervals get a width that is still visible.
    pub(super) fn width(self, time: Interval) -> String {
        format!("{:.2}%", (self.percent(time.to_ms) - self.percent(time.from_ms)).max(100.0 / BAR_SLOTS))
    }

    fn slot(self, at_ms: i64, slots: f64) -> i64 {
        (self.percent(at_ms) / 100.0 * slots) as i64
    }
}

struct Chart<'a> {
    viewer: &'a Viewer,
    scale: Scale,
    nodes: Vec<&'a str>,
    /// The background of every row.
    gaps: Html,
}

pub(super) fn render(snapshot: &Snapshot, filter: &Filter, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    html! {
        div.title { h1 { (l.say("History", "Historial")) } }
        (tabs(viewer, view))
        @match &viewer.details {
            Details::Events(log) => (content(snapshot, log, filter, view, viewer)),
            _ => (unavailable(viewer)),
        }
    }
}

fn content(snapshot: &Snapshot, log: &EventLog, filter: &Filter, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let periods = [
        ("hour", l.say("Last hour", "Última hora")),
        ("", l.say("Last 24 hours", "Últimas 24 horas")),
        ("month", l.say("Last 30 days", "Últimos 30 días")),
    ];
    let length_ms = match filter.show.as_str() {
        "hour" => HOUR_MS,
        "month" => 30 * DAY_MS,
        _ => DAY_MS,
    };
    let period = Interval { from_ms: viewer.now_ms() - length_ms, to_ms: viewer.now_ms() };
    let mut summary = log.history.summary(period);
    let mut primitives = snapshot.primitives();
    primitives.sort_by_key(|(one, _)| one.is_fence_device);
    let names: BTreeMap<&str, String> = primitives
        .iter()
        .map(|(one, parents)| (one.id.as_str(), format!("{} {}", one.id, parents.join(" "))))
        .collect();
    if !filter.text.is_empty() {
        summary.retain(|id| names.get(id).is_some_and(|names| filter.matches(|| names)));
    }
    let figures: BTreeMap<&str, &Availability> =
        summary.resources.iter().map(|one| (one.resource.as_str(), one)).collect();
    let mut rows: Vec<_> = primitives
        .iter()
        .filter_map(|(one, _)| Some((*figures.get(one.id.as_str())?, log.history.resources.get(&one.id)?)))
        .collect();
    let is_cut = rows.len() > ROWS_MAX;
    if is_cut {
        rows.sort_by_key(|(figures, _)| std::cmp::Reverse(figures.down_ms));
        rows.truncate(ROWS_MAX);
    }

    let chart = Chart::new(snapshot, &summary, &rows, viewer);
    html! {
        section.panel {
            div.tools {
                (filter_form(l, view, filter, select("show", l.say("Period", "Periodo"), &filter.show, &periods)))
                (match_count(l, rows.len(), primitives.len()))
            }
            @if is_cut {
                p.soft { (l.say(
                    "These resources have had the most downtime. Use the filter to see others.",
                    "Estos recursos son los que más tiempo han estado caídos. Use el filtro para ver otros.",
                )) }
            }
            (chart.legend())
            div.scroll { table.timeline {
                thead { tr {
                    th { (l.say("Resource", "Recurso")) } th.chart { span.unseen { (l.say("Timeline", "Cronología")) } (chart.axis()) }
                    th.number { (l.say("Availability", "Disponibilidad")) } th.number { (l.say("Downtime", "Inactividad")) }
                    th.number { (l.say("Outages", "Cortes")) } th.number { (l.say("No data", "Sin datos")) }
                } }
                tbody {
                    (chart.events(log))
                    @for (figures, history) in &rows { (chart.row(figures, history)) }
                }
            } }
        }
        (failovers(&summary, viewer))
        (coverage(&summary, viewer))
    }
}

impl<'a> Chart<'a> {
    fn new(
        snapshot: &'a Snapshot,
        summary: &Summary<'_>,
        rows: &[(&Availability, &'a ResourceHistory)],
        viewer: &'a Viewer,
    ) -> Chart<'a> {
        // The axis of a young cluster begins with its log. The margins keep marks at both ends visible.
        let start = summary
            .gaps
            .first()
            .filter(|gap| gap.reason == GapReason::BeforeLog && gap.time.to_ms < summary.period.to_ms);
        let drawn = Interval {
            from_ms: start.map_or(summary.period.from_ms, |gap| gap.time.to_ms),
            ..summary.period
        };
        let margin_ms = (drawn.to_ms - drawn.from_ms) / 100;
        let scale = Scale(Interval { from_ms: drawn.from_ms - margin_ms, to_ms: drawn.to_ms + margin_ms });
        let mut nodes: Vec<&str> = snapshot
            .nodes
            .iter()
            .filter(|node| node.bundle.is_none())
            .map(|node| node.name.as_str())
            .collect();
        for run in
            rows.iter().flat_map(|(_, history)| &history.runs).filter(|run| run.time.within(drawn).is_some())
        {
            if !nodes.contains(&run.node.as_str()) {
                nodes.push(&run.node);
            }
        }
        let gaps = merged(scale, summary.gaps.iter().map(|gap| gap.time));
        let gaps = html! { @for time in gaps { rect.gap x=(scale.x(time.from_ms)) width=(scale.width(time)) height="100%" {} } };
        Chart { viewer, scale, nodes, gaps }
    }

    fn colour(&self, node: &str) -> String {
        format!("n{}", self.nodes.iter().position(|known| *known == node).unwrap_or(0) % COLOURS)
    }

    /// The part of an interval that is drawn.
    fn visible(&self, time: Interval) -> Option<Interval> {
        time.within(Interval { to_ms: self.viewer.now_ms(), ..self.scale.0 })
    }

    fn legend(&self) -> Html {
        let l = self.viewer.language;
        let item = |class: &str, text: &str| html! { li { svg width="14" height="14" aria-hidden="true" { rect class=(class) width="14" height="14" rx="3" {} } (text) } };
        html! {
            svg.defs aria-hidden="true" { defs {
                pattern #hatch width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate(45)" { rect width="2" height="6" {} }
            } }
            ul.legend {
                @for node in &self.nodes { (item(&self.colour(node), node)) }
                (item("down", l.say("Down", "Caído")))
                (item("off", l.say("Disabled", "Deshabilitado")))
                (item("gap", l.say("Gap in the event log", "Laguna en el registro")))
            }
        }
    }

    fn axis(&self) -> Html {
        let (from_s, to_s) = (self.scale.0.from_ms / 1_000 + 1, self.scale.0.to_ms / 1_000);
        let step_s = TICK_STEPS_S
            .into_iter()
            .find(|step_s| (to_s - from_s) / step_s <= TICKS_MAX)
            .unwrap_or(to_s - from_s);
        let offset_s = self.viewer.zone.time(to_s).offset_s;
        let first_s = from_s + (-(from_s + offset_s)).rem_euclid(step_s);
        // The part of `2026-12-24 18:00:00` that tells the ticks apart.
        let shown = match step_s {
            ..60 => 11..19,
            60..43_200 => 11..16,
            43_200..86_400 => 5..16,
            _ => 5..10,
        };
        let ticks = (0..=TICKS_MAX).map(|index| first_s + index * step_s);
        html! {
            svg.axis width="100%" height="20" aria-hidden="true" {
                @for at_s in ticks.filter(|at_s| (5.0..95.0).contains(&self.scale.percent(at_s * 1_000))) {
                    @let x = self.scale.x(at_s * 1_000);
                    g { text x=(x) y="11" { (time_text(self.viewer, at_s).get(shown.clone()).unwrap_or_default()) } line x1=(x) x2=(x) y1="15" y2="20" {} }
                }
            }
        }
    }

    /// One row each for failures, fencing and configuration changes.
    fn events(&self, log: &EventLog) -> Html {
        let l = self.viewer.language;
        type Row<'a> = (&'a str, &'a str, &'a str, &'a str, fn(&Event) -> bool);
        let rows: [Row<'_>; 3] = [
            (l.say("Failures", "Fallos"), "bad", "▼", "error", |event| event.severity() == Severity::Error),
            ("Fencing", "warn", "◆", "fencing", |event| matches!(event.what, EventKind::Fencing { .. })),
            (l.say("Configuration", "Configuración"), "busy", "●", "configuration", |event| {
                matches!(event.what, EventKind::Configuration { .. })
            }),
        ];
        let steps = log
            .history
            .failovers
            .iter()
            .flat_map(|failover| failover.steps.iter().map(|step| (step.entry, failover.at_ms)));
        let failover_of: BTreeMap<usize, i64> = steps.collect();
        let events =
            || log.events.iter().enumerate().filter_map(|(index, event)| Some((index, event.as_ref()?)));
        html! {
            @for (title, class, symbol, show, is_marked) in rows {
                // The first event of each slot, and the number of others.
                @let slots = events().filter(|(_, event)| is_marked(event) && event.at_s * 1_000 + 999 >= self.scale.0.from_ms).fold(BTreeMap::new(), |mut slots, (index, event)| {
                    slots.entry(self.scale.slot(event.at_s * 1_000, MARK_SLOTS)).and_modify(|(_, _, more)| *more += 1).or_insert((index, event, 0));
                    slots
                });
                tr.marks {
                    th scope="row" { (title) }
                    td.chart {
                        svg width="100%" height=(LANE_HEIGHT) role="group" aria-label=(title) {
                            (self.gaps)
                            @for (index, event, more) in slots.into_values() {
                                @let date = time_text(self.viewer, event.at_s);
                                @let list = || View::Events(Filter { show: show.into(), ..Filter::search(date.get(..10).unwrap_or_default()) });
                                a class=(class) href=(failover_of.get(&index).map_or_else(list, |at_ms| View::Failover(*at_ms)).address()) {
                                    title { (date) " " (phrases::event(l, event)) @if more > 0 { " (+" (more) ")" } }
                                    text x=(self.scale.x(event.at_s * 1_000)) y="15" { (symbol) }
                                }
                            }
                        }
                    }
                    td colspan="4" {}
                }
            }
        }
    }

    fn row(&self, figures: &Availability, history: &ResourceHistory) -> Html {
        let l = self.viewer.language;
        let cell = |label: &str, text: String| html! { td.number data-label=(label) { (text) } };
        let optional = |ms| if ms == 0 { "–".into() } else { duration(ms) };
        html! {
            tr {
                th scope="row" { (resource_link(&figures.resource)) }
                td.chart { (self.bars(history)) }
                (cell(l.say("Availability", "Disponibilidad"), figures.percent().map_or("–".into(), |percent| format!("{percent}%"))))
                (cell(l.say("Downtime", "Inactividad"), wording::incident::total_downtime(figures).text(l)))
                (cell(l.say("Outages", "Cortes"), figures.outages.to_string()))
                (cell(l.say("No data", "Sin datos"), optional(figures.unknown_ms)))
            }
        }
    }

    fn bars(&self, history: &ResourceHistory) -> Html {
        let (l, scale) = (self.viewer.language, self.scale);
        let mut runs: Vec<Run> = history
            .runs
            .iter()
            .filter_map(|run| Some(Run { time: self.visible(run.time)?, ..run.clone() }))
            .collect();
        runs.sort_by_key(|run| run.time.from_ms);
        let mut by_place: BTreeMap<(&str, bool), Vec<Interval>> = BTreeMap::new();
        runs.iter().for_each(|run| by_place.entry((&run.node, run.is_promoted)).or_default().push(run.time));
        let nodes: Vec<&str> =
            self.nodes.iter().copied().filter(|node| runs.iter().any(|run| run.node == *node)).collect();
        // Instances that run at the same time get one lane per node.
        let overlap = |pair: &[Run]| {
            scale.slot(pair[1].time.from_ms, BAR_SLOTS) + 1 < scale.slot(pair[0].time.to_ms, BAR_SLOTS)
        };
        let has_lanes = runs.windows(2).any(overlap);
        let lane =
            |node: &str| if has_lanes { nodes.iter().position(|own| *own == node).unwrap_or(0) } else { 0 };
        let height = LANE_HEIGHT * if has_lanes { nodes.len() } else { 1 };
        let with = |wanted| {
            merged(
                scale,
                history
                    .statuses
                    .iter()
                    .filter(|(status, _)| *status == wanted)
                    .filter_map(|(_, time)| self.visible(*time)),
            )
        };
        let span = |time: Interval| {
            format!(
                "{} – {}",
                time_text(self.viewer, time.from_ms / 1_000),
                time_text(self.viewer, time.to_ms / 1_000)
            )
        };
        let list = l.list(&nodes);
        let description = if nodes.is_empty() {
            say!(l, "Did not run", "No se ejecutó")
        } else {
            say!(l, "Ran on {list}", "Se ejecutó en {list}")
        };
        html! {
            svg width="100%" height=(height) role="img" aria-label=(description) {
                (self.gaps)
                @for time in with(Status::Disabled) { rect.off x=(scale.x(time.from_ms)) width=(scale.width(time)) y="1" height=(height - 2) {} }
                @for ((node, is_promoted), times) in &by_place {
                    @let role = history.is_promotable.then(|| phrases::role(l, if *is_promoted { Role::Promoted } else { Role::Unpromoted })).flatten();
                    @let label = role.map_or(node.to_string(), |role| format!("{node} ({role})"));
                    @for time in merged(scale, times.iter().copied()) {
                        // A nested SVG clips its label.
                        svg.unpromoted[history.is_promotable && !is_promoted] x=(scale.x(time.from_ms)) width=(scale.width(time))
                            y=(lane(node) * LANE_HEIGHT + 1) height=(LANE_HEIGHT - 2) {
                            title { (label) ": " (span(time)) }
                            rect class=(self.colour(node)) width="100%" height="100%" rx="2" {}
                            @if scale.percent(time.to_ms) - scale.percent(time.from_ms) >= LABELLED_MIN { text x="6" y="13" { (label) } }
                        }
                    }
                }
                @for time in with(Status::Down) {
                    rect.down.faint[has_lanes] x=(scale.x(time.from_ms)) width=(scale.width(time)) height=(height) { title { (l.say("Down", "Caído")) ": " (span(time)) } }
                }
            }
        }
    }
}

/// Joins chronological intervals that are too close to be told apart.
fn merged(scale: Scale, times: impl Iterator<Item = Interval>) -> Vec<Interval> {
    let mut all: Vec<Interval> = Vec::new();
    for time in times {
        match all.last_mut() {
            Some(last) if scale.slot(time.from_ms, BAR_SLOTS) <= scale.slot(last.to_ms, BAR_SLOTS) => {
                last.to_ms = last.to_ms.max(time.to_ms)
            }
            _ => all.push(time),
        }
    }
    all
}

fn failovers(summary: &Summary<'_>, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let downtime = l.say("Longest downtime", "Inactividad máxima");
    let row = |one: &Failover| {
        html! {
            tr {
                td.tight { (time(viewer, one.at_ms / 1_000)) }
                th scope="row" { (link(&View::Failover(one.at_ms), &failover::title(l, one))) }
                td { @for (at, (phase, time)) in one.phases.iter().enumerate() {
                    @if at > 0 { " · " } span.tight { span.soft { (failover::phase_name(l, *phase)) } " " (duration(time.length_ms())) }
                } }
                td.number data-label=(downtime) { (failover::outcome(one, viewer)) }
            }
        }
    };
    let (shown, all) = (summary.failovers.len().min(FAILOVERS_MAX), summary.failovers.len());
    html! {
        section.panel {
            div.title { h2 { (l.say("Failovers", "Conmutaciones por error")) } @if shown < all { small { (say!(l, "The latest {shown} of {all}", "Las últimas {shown} de {all}")) } } }
            @if all == 0 { p.soft { (l.say("None in this period.", "Ninguna en este periodo.")) } } @else {
                table {
                    thead { tr { th { (l.say("Time", "Fecha")) } th { (l.say("Cause", "Causa")) } th { (l.say("Phases", "Fases")) } th.number { (downtime) } } }
                    tbody { @for one in summary.failovers.iter().rev().take(shown) { (row(one)) } }
                }
            }
        }
    }
}

/// The gaps, and the definition of the figures.
fn coverage(summary: &Summary<'_>, viewer: &Viewer) -> Html {
    let l = viewer.language;
    html! {
        section.panel {
            h2 { (l.say("Gaps in the event log", "Lagunas en el registro de eventos")) }
            ul.rows {
                @for gap in summary.gaps.iter().rev().take(GAPS_MAX) {
                    li { span { (time(viewer, gap.time.from_ms / 1_000)) " – " (time(viewer, gap.time.to_ms / 1_000)) ": " (gap.reason.text(l)) } }
                }
                @if summary.gaps.len() > GAPS_MAX { li { "+" (summary.gaps.len() - GAPS_MAX) } }
            }
            @if summary.gaps.is_empty() { p.soft { (l.say("None in this period.", "Ninguna en este periodo.")) } }
        }
        p.soft {
            (l.say(
                "A resource is available while it runs on at least one node; a promotable clone, while an instance is promoted. Time without data and time while a resource is disabled count neither as uptime nor as downtime. The same figures: ",
                "Un recurso está disponible mientras se ejecuta en al menos un nodo; un clon promocionable, mientras hay una instancia promovida. El tiempo sin datos y el tiempo deshabilitado no cuentan como actividad ni como inactividad. Las mismas cifras: ",
            ))
            code { "relevo events --summary --since " (summary.period.length_ms() / HOUR_MS.unsigned_abs()) "h" }
        }
    }
}
