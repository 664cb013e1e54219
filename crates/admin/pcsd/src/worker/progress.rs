//! Derives the state of each node from the reports of a cluster operation.

use admin::cluster::{NodeAction, Progress as Step};
use admin::service::ServiceReport;
use admin::{Report, Severity};
use web::Progress;

/// The nodes that a report is about, each with its new state.
pub(super) fn of(report: &Report) -> Vec<(String, Progress)> {
    if let Some(Step::Starting { host_name_list }) = report.kind() {
        return host_name_list.iter().map(|node| (node.clone(), Progress::Starting)).collect();
    }
    let payload = report.kind.payload();
    let Some(node) = payload.get("node").and_then(|node| node.as_str()) else { return Vec::new() };
    let progress = match report.kind() {
        Some(Step::NodeActionDone { action, .. }) => match action {
            NodeAction::Start => Progress::Starting,
            NodeAction::StopPacemaker => Progress::ResourcesStopped,
            NodeAction::StopCorosync => Progress::Stopped,
            NodeAction::Enable => Progress::Enabled,
            NodeAction::Disable => Progress::Disabled,
        },
        Some(Step::Enabled { .. }) => Progress::Enabled,
        Some(Step::Started { .. }) => Progress::Started,
        Some(Step::StartTimedOut { .. }) => Progress::StartTimedOut,
        Some(Step::Destroyed { .. }) => Progress::Destroyed,
        Some(Step::FileRemoved { .. }) => Progress::Preparing,
        Some(Step::FileSent { .. }) => Progress::Configured,
        Some(Step::CorosyncConfReloaded { .. }) => Progress::Reloaded,
        Some(Step::CorosyncConfAccepted { .. } | Step::Succeeded { .. }) => Progress::Done,
        _ if report.severity == Severity::Info && report.kind::<ServiceReport>().is_some() => {
            Progress::Preparing
        }
        other => {
            // The node's name is shown beside the text.
            let text = web::form_wording(report).map_or_else(|| report.to_string(), |text| text.english);
            let text = text.strip_prefix(&format!("{node}: ")).unwrap_or(&text).to_string();
            match report.severity {
                Severity::Info if !matches!(other, Some(Step::CorosyncLeftRunning { .. })) => {
                    Progress::Other(text)
                }
                Severity::Error | Severity::Info => Progress::Failed(text),
                _ => return Vec::new(),
            }
        }
    };
    vec![(node.to_string(), progress)]
}

#[cfg(test)]
mod tests {
    use admin::remote::RequestReport;

    use super::*;

    #[test]
    fn the_state_follows_from_the_variant_and_not_from_the_text() {
        let output = "unable to fail with an error".to_string();
        let done = Step::NodeActionDone { node: "a".into(), action: NodeAction::StopCorosync, output };
        assert_eq!(of(&Report::info(done)), [("a".to_string(), Progress::Stopped)]);
        let starting = Step::Starting { host_name_list: vec!["a".into(), "b".into()] };
        assert_eq!(of(&Report::info(starting)).len(), 2);
        let refused = RequestReport::Unsuccessful { node: "b".into(), reason: "Started".into() };
        assert_eq!(of(&Report::new(refused)), [("b".to_string(), Progress::Failed("Started".into()))]);
        assert_eq!(of(&Report::info(Step::WaitingForStart)), []);
    }
}
