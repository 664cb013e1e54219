//! `relevo events --summary`: availability, downtime and failovers, as the web UI's timeline shows them.

use base::ExitCode;
use event_log::history::{Availability, Failover, Interval, Summary, duration};
use jiff::Timestamp;
use serde_json::{Value, json};
use snapshot::history::EventLog;
use snapshot::live;

use super::{Request, empty, time, unreadable};
use crate::{err, out};

const DEFAULT_PERIOD_MS: i64 = 30 * 86_400_000;

pub(super) fn show(request: &Request) -> ExitCode {
    let snapshot =
        live::connect("relevo events", "").ok().and_then(|overview| live::snapshot(&overview).ok());
    let log = match EventLog::read(snapshot.as_ref()) {
        Ok(log) if log.events.is_empty() => return empty(),
        Ok(log) => log,
        Err(error) => return unreadable(&error),
    };
    let to_ms = Timestamp::now().as_millisecond();
    let period = Interval { from_ms: request.since_ms.unwrap_or(to_ms - DEFAULT_PERIOD_MS), to_ms };
    let with_helpers;
    let mut summary = log.history.summary(period);
    if !request.words.is_empty() {
        let is_selected = |id: &str| request.words.iter().all(|word| id.to_lowercase().contains(word));
        if !summary.resources.iter().any(|figures| is_selected(&figures.resource)) {
            with_helpers = log.history_with_helpers(snapshot.as_ref());
            summary = with_helpers.summary(period);
        }

        summary.retain(is_selected);
        if summary.resources.is_empty() {
            err(&format!("relevo events: no resource matches '{}'", request.words.join(" ")));
            return ExitCode::NOSUCH;
        }
    }
    out(&if request.is_json { to_json(&summary).to_string() } else { lines(&summary).join("\n") });
    ExitCode::OK
}

/// A local time without milliseconds.
fn second(at_ms: i64) -> String {
    let text = time(at_ms);
    text.split_once('.').map_or(&*text, |(second, _)| second).to_string()
}

fn lines(summary: &Summary<'_>) -> Vec<String> {
    let Interval { from_ms, to_ms } = summary.period;
    let mut lines = vec![format!("Period: {} to {}", second(from_ms), second(to_ms)), String::new()];
    let titles =
        ["Resource", "Availability", "Downtime", "Outages", "Longest", "Failures", "Disabled", "No data"];
    let rows: Vec<[String; 8]> =
        [titles.map(String::from)].into_iter().chain(summary.resources.iter().map(row)).collect();
    let widths: [usize; 8] =
        std::array::from_fn(|column| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0));
    lines.extend(rows.iter().map(|row| {
        let cells = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}  "));
        cells.collect::<String>().trim_end().to_string()
    }));
    if !summary.failovers.is_empty() {
        lines.extend([String::new(), "Failovers:".into()]);
    }
    for failover in &summary.failovers {
        lines.push(format!("  {} {}", second(failover.at_ms), failover.cause));
        let phases = failover
            .phases
            .iter()
            .map(|(phase, time)| format!("{} {}", phase.name(), duration(time.length_ms())));
        let phases: Vec<String> = phases.collect();
        lines.extend((!phases.is_empty()).then(|| format!("    {}", phases.join(", "))));
        lines.extend(failover.outages.iter().map(|outage| {
            let end = outage
                .to_node
                .as_ref()
                .map_or("no recovery recorded".into(), |node| format!("recovered on {node}"));
            let bound = failover.bound(&outage.resource);
            format!(
                "    {}: down for {}, {end}",
                outage.resource,
                wording::incident::downtime(bound, outage.downtime_ms(to_ms))
            )
        }));
    }
    if !summary.gaps.is_empty() {
        lines.extend([
            String::new(),
            "Gaps in the event log, counted neither as uptime nor as downtime:".into(),
        ]);
    }
    lines.extend(
        summary.gaps.iter().map(|gap| {
            format!("  {} to {}: {}", second(gap.time.from_ms), second(gap.time.to_ms), gap.reason)
        }),
    );
    lines
}

fn row(figures: &Availability) -> [String; 8] {
    let optional = |ms| if ms == 0 { "-".into() } else { duration(ms) };
    [
        figures.resource.clone(),
        figures.percent().map_or("-".into(), |percent| format!("{percent}%")),
        wording::incident::total_downtime(figures).english,
        figures.outages.to_string(),
        optional(figures.longest_outage_ms),
        figures.failures.to_string(),
        optional(figures.disabled_ms),
        optional(figures.unknown_ms),
    ]
}

fn to_json(summary: &Summary<'_>) -> Value {
    let Interval { from_ms, to_ms } = summary.period;
    let resource = |figures: &Availability| {
        let mut object = json!(figures);
        object["availability_percent"] = json!(figures.percent().and_then(|text| text.parse::<f64>().ok()));
        object
    };
    let failover = |failover: &&Failover| {
        let outages = failover.outages.iter().map(|outage| {
            let mut object = json!({"resource": outage.resource, "from_node": outage.from_node, "to_node": outage.to_node});
            object["down_ms"] = outage.observed_ms(to_ms).into();
            object
        });
        json!({"at_ms": failover.at_ms, "cause": failover.cause, "phases": failover.phases, "outages": outages.collect::<Value>()})
    };
    json!({
        "from_ms": from_ms,
        "to_ms": to_ms,
        "resources": summary.resources.iter().map(resource).collect::<Value>(),
        "failovers": summary.failovers.iter().map(failover).collect::<Value>(),
        "gaps": summary.gaps,
    })
}

#[cfg(test)]
mod tests {
    use event_log::Entry;

    use super::*;

    #[test]
    fn the_summary_has_downtime_phases_and_gaps() {
        let stored = r#"{"at_ms":10000,"event":"operation","resource":"vip","operation":"start","node":"n1","took_ms":20,"failure":null}
            {"at_ms":23000,"event":"lost","node":"n1","noticed_after_ms":3000}
            {"at_ms":24500,"event":"fenced","node":"n1","action":"reboot","by":"n2","failure":null}
            {"at_ms":25000,"event":"operation","resource":"vip","operation":"start","node":"n2","took_ms":100,"failure":null}
            {"at_ms":60000,"event":"stopped","node":"n2"}"#;
        let entries: Vec<Entry> = stored.lines().filter_map(Entry::read).collect();
        let rows = event_log::incident::legacy::import(&entries, false).rows;
        let log = EventLog::new(entries, rows.into_iter().map(|row| row.incident).collect(), None);
        let summary = log.history.summary(Interval { from_ms: 0, to_ms: 70_000 });
        let lines = lines(&summary);
        let cells: Vec<&str> = lines[3].split("  ").map(str::trim).filter(|cell| !cell.is_empty()).collect();
        assert_eq!(cells, ["vip", "90.000%", "5.00 s", "1", "5.00 s", "0", "-", "20 s"]);
        assert_eq!(
            lines[7..9],
            [
                "    detection 3.00 s, fencing 1.50 s, start 0.10 s",
                "    vip: down for 5.00 s, recovered on n2"
            ]
        );
        let json = to_json(&summary);
        assert_eq!(json["resources"][0]["availability_percent"], 90.0);
        assert_eq!(json["failovers"][0]["phases"]["fencing"], json!({"from_ms": 23_000, "to_ms": 24_500}));
        assert_eq!(json["gaps"][1], json!({"from_ms": 60_000, "to_ms": 70_000, "reason": "not-running"}));
    }
}
