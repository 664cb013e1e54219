//! An action that runs in the background, such as starting the cluster or adding a node, and its progress on each node.

use serde::{Deserialize, Serialize};

use crate::actions::Action;
use crate::phrases::Tone;
use crate::{Language, language::say};

/// The most lines that are kept of a job's reports.
const LINES_MAX: usize = 1_000;
/// The most characters that are kept of a line.
const LINE_MAX: usize = 400;

#[derive(Debug, Clone)]
pub struct Job {
    pub id: String,
    pub action: &'static Action,
    /// The object of the action; empty for the whole cluster.
    pub about: String,
    /// The equivalent pcs command.
    pub command: String,
    pub begun_s: i64,
    pub has_ended: bool,
    nodes: Vec<Step>,
    lines: Vec<String>,
}

/// The progress of one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Step {
    pub name: String,
    progress: Option<Progress>,
    /// Whether the node is shown even before its first report.
    is_expected: bool,
}

/// The state of a node during a job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Progress {
    Preparing,
    Configured,
    /// Corosync has reloaded its configuration.
    Reloaded,
    Enabled,
    Disabled,
    Starting,
    Started,
    StartTimedOut,
    ResourcesStopped,
    Stopped,
    Destroyed,
    Done,
    /// An error, in English.
    Failed(String),
    /// Any other report, in English.
    Other(String),
}

impl Step {
    pub(crate) fn state(&self, l: Language) -> (Tone, String) {
        let (tone, text) = match &self.progress {
            None => (Tone::Quiet, l.say("Waiting", "En espera")),
            Some(Progress::Preparing) => (Tone::Busy, l.say("Preparing", "Preparando")),
            Some(Progress::Configured) => (Tone::Busy, l.say("Configured", "Configurado")),
            Some(Progress::Reloaded) => {
                (Tone::Good, l.say("Configuration reloaded", "Configuración recargada"))
            }
            Some(Progress::Enabled) => (Tone::Busy, l.say("Enabled at boot", "Habilitado en el arranque")),
            Some(Progress::Disabled) => {
                (Tone::Good, l.say("Disabled at boot", "Deshabilitado en el arranque"))
            }
            Some(Progress::Starting) => (Tone::Busy, l.say("Starting", "Iniciando")),
            Some(Progress::Started) => (Tone::Good, l.say("Started", "Iniciado")),
            Some(Progress::StartTimedOut) => {
                (Tone::Bad, l.say("Start timed out", "Tiempo de inicio agotado"))
            }
            Some(Progress::ResourcesStopped) => {
                (Tone::Busy, l.say("Resources stopped", "Recursos detenidos"))
            }
            Some(Progress::Stopped) => (Tone::Good, l.say("Stopped", "Detenido")),
            Some(Progress::Destroyed) => {
                (Tone::Good, l.say("Configuration deleted", "Configuración eliminada"))
            }
            Some(Progress::Done) => (Tone::Good, l.say("Done", "Completado")),
            Some(Progress::Failed(text)) => (Tone::Bad, text.as_str()),
            Some(Progress::Other(text)) => (Tone::Busy, text.as_str()),
        };
        (tone, text.chars().take(LINE_MAX).collect())
    }
}

impl Job {
    /// `expected` are the nodes that the action targets, and `others` those that it may involve.
    pub fn new(
        id: String,
        action: &'static Action,
        about: &str,
        command: &str,
        begun_s: i64,
        expected: &[String],
        others: &[String],
    ) -> Job {
        let mut nodes: Vec<Step> = Vec::new();
        for (name, is_expected) in
            expected.iter().map(|name| (name, true)).chain(others.iter().map(|name| (name, false)))
        {
            if nodes.iter().all(|step| step.name != *name) {
                nodes.push(Step { name: name.clone(), progress: None, is_expected });
            }
        }
        Job {
            id,
            action,
            about: about.to_string(),
            command: command.to_string(),
            begun_s,
            has_ended: false,
            nodes,
            lines: Vec::new(),
        }
    }

    /// Records a report: its text, and the nodes whose state it changes.
    pub fn report(&mut self, text: &str, progress: &[(String, Progress)]) {
        for (node, progress) in progress {
            if let Some(step) = self.nodes.iter_mut().find(|step| step.name == *node) {
                step.progress = Some(progress.clone());
            }
        }
        let lines = text
            .lines()
            .filter(|line| !line.trim().is_empty())
            .take(LINES_MAX.saturating_sub(self.lines.len()));
        self.lines.extend(lines.map(|line| line.trim_end().chars().take(LINE_MAX).collect()));
    }

    /// The text of the reports so far.
    pub fn lines(&self) -> &[String] {
        &self.lines
    }

    pub(crate) fn steps(&self) -> impl Iterator<Item = &Step> {
        self.nodes.iter().filter(|step| step.is_expected || step.progress.is_some())
    }

    /// The action and its object.
    pub(crate) fn title(&self, l: Language) -> String {
        let title = self.action.title(l);
        if self.about.is_empty() { title.to_string() } else { format!("{title}: {}", self.about) }
    }

    /// The elapsed time.
    pub(crate) fn since(&self, l: Language, now_s: i64) -> String {
        let seconds = now_s.saturating_sub(self.begun_s).max(0);
        if seconds < 60 {
            return say!(l, "for {seconds} s", "desde hace {seconds} s");
        }
        let (minutes, seconds) = (seconds / 60, seconds % 60);
        say!(l, "for {minutes} min {seconds} s", "desde hace {minutes} min {seconds} s")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::actions::find;

    fn names(all: &[&str]) -> Vec<String> {
        all.iter().map(|name| name.to_string()).collect()
    }

    fn states(job: &Job, l: Language) -> Vec<(String, Tone, String)> {
        job.steps()
            .map(|step| {
                let (tone, text) = step.state(l);
                (step.name.clone(), tone, text)
            })
            .collect()
    }

    #[test]
    fn each_node_shows_its_latest_progress() {
        let action = find("start-all").unwrap();
        let mut job = Job::new("1".into(), action, "", "x", 0, &names(&["a", "b"]), &names(&["a", "c"]));
        assert_eq!(states(&job, Language::English).len(), 2, "unaffected nodes are not listed");
        let mut report = |node: &str, progress| job.report("a line", &[(node.into(), progress)]);
        report("a", Progress::Starting);
        report("a", Progress::Started);
        report("z", Progress::Done);
        report("b", Progress::Failed("Unable to connect to b (No route to host)".into()));
        report("c", Progress::Reloaded);
        job.report("Waiting for node(s) to start...", &[]);
        let shown = states(&job, Language::Spanish);
        assert_eq!(shown[0], ("a".into(), Tone::Good, "Iniciado".into()));
        assert_eq!(shown[1], ("b".into(), Tone::Bad, "Unable to connect to b (No route to host)".into()));
        assert_eq!(shown[2].0, "c");
        assert_eq!(job.lines().len(), 6);
        job.report("", &[("b".into(), Progress::Starting)]);
        let shown = states(&job, Language::English);
        assert_eq!([&shown[0].2, &shown[1].2], ["Started", "Starting"]);
    }

    #[test]
    fn output_is_bounded() {
        let mut job = Job::new("1".into(), find("destroy").unwrap(), "", "x", 0, &names(&["é"]), &[]);
        for _ in 0..LINES_MAX + 5 {
            let text = "é".repeat(LINE_MAX * 2);
            job.report(&text, &[("é".into(), Progress::Other(text.clone()))]);
        }
        assert_eq!(job.lines().len(), LINES_MAX);
        assert!(job.lines().iter().all(|line| line.chars().count() <= LINE_MAX));
        assert_eq!(states(&job, Language::English)[0].1, Tone::Busy);
    }
}
