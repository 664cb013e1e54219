//! Something that is being done and takes a while: starting a cluster, making one, adding a node. Commands of pcs say how far they
//! are in lines such as `nodo1: Started`; here they become a state for each node.

use crate::actions::Action;
use crate::phrases::Tone;
use crate::{Language, language::say};

/// Lines that are kept of one command.
const LINES_MAX: usize = 1_000;
/// Letters of a line that are kept.
const LINE_MAX: usize = 400;

#[derive(Debug, Clone)]
pub struct Job {
    pub id: String,
    pub action: &'static Action,
    /// What it is done to; empty for the whole cluster.
    pub about: String,
    /// The command that does the same.
    pub command: String,
    pub begun_s: i64,
    pub has_ended: bool,
    nodes: Vec<Step>,
    lines: Vec<String>,
}

/// How far a node is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Step {
    pub name: String,
    /// What was heard of it last.
    pub text: String,
    /// It is shown, whether anything was heard of it or not.
    is_expected: bool,
}

/// What pcs says of a node, by its beginning, and what that means for who waits.
const SAID: &[(&str, Tone, &str, &str)] = &[
    ("Started", Tone::Good, "runs", "en marcha"),
    (STARTS, Tone::Busy, "starts", "arrancando"),
    ("Starting Cluster", Tone::Busy, "starts", "arrancando"),
    ("Stopping Cluster (pacemaker)", Tone::Busy, "its services have stopped", "sus servicios se han parado"),
    ("Stopping Cluster (corosync)", Tone::Good, "stopped", "parado"),
    ("Cluster Enabled", Tone::Busy, "will start with the machine", "arrancará con la máquina"),
    ("Cluster Disabled", Tone::Good, "will not start with the machine", "no arrancará con la máquina"),
    ("Successfully destroyed cluster", Tone::Good, "has no configuration", "sin configuración"),
    ("successful removal", Tone::Busy, "gets ready", "preparándose"),
    ("successful distribution", Tone::Busy, "has its configuration", "tiene su configuración"),
    ("Corosync configuration reloaded", Tone::Good, "knows of the change", "conoce el cambio"),
    ("Corosync updated", Tone::Good, "knows of the change", "conoce el cambio"),
    ("Succeeded", Tone::Good, "done", "hecho"),
    ("sbd disabled", Tone::Busy, "gets ready", "preparándose"),
    ("Waiting timeout", Tone::Bad, "has not started in time", "no ha arrancado a tiempo"),
];

/// How a line begins that names the nodes which start now.
const STARTS: &str = "Starting cluster on hosts";

/// Parts of sentences that tell of a failure.
const FAILURES: [&str; 5] = ["unable", "error", "fail", "timed out", "not stopping"];

impl Step {
    /// In the viewer's words; what pcs says otherwise stays as it is.
    pub(crate) fn state(&self, l: Language) -> (Tone, String) {
        if self.text.is_empty() {
            return (Tone::Quiet, l.say("nothing heard yet", "aún sin noticias").to_string());
        }
        let starts = |start: &str| {
            self.text.get(..start.len()).is_some_and(|beginning| beginning.eq_ignore_ascii_case(start))
        };
        if let Some((_, tone, english, spanish)) = SAID.iter().find(|(start, ..)| starts(start)) {
            return (*tone, l.say(english, spanish).to_string());
        }
        let lower = self.text.to_lowercase();
        let is_bad = FAILURES.iter().any(|word| lower.contains(word));
        (if is_bad { Tone::Bad } else { Tone::Busy }, self.text.clone())
    }
}

impl Job {
    /// `expected`: nodes to which it is done; `others`: nodes that may have to do with it.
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
                nodes.push(Step { name: name.clone(), text: String::new(), is_expected });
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

    /// Takes a line of what the command says.
    pub fn hear(&mut self, line: &str) {
        let line: String = line.trim_end().chars().take(LINE_MAX).collect();
        if line.is_empty() || self.lines.len() >= LINES_MAX {
            return;
        }
        let plain = line.strip_prefix("Error: ").unwrap_or(&line);
        if let Some((name, text)) = plain.split_once(": ")
            && let Some(step) = self.nodes.iter_mut().find(|step| step.name == name)
        {
            step.text = text.trim().to_string();
        } else if line.starts_with(STARTS) {
            // From here on nothing is heard of a node until it runs.
            for step in self.nodes.iter_mut().filter(|step| line.contains(&format!("'{}'", step.name))) {
                step.text = STARTS.to_string();
            }
        }
        self.lines.push(line);
    }

    /// What was said so far.
    pub fn lines(&self) -> &[String] {
        &self.lines
    }

    pub(crate) fn steps(&self) -> impl Iterator<Item = &Step> {
        self.nodes.iter().filter(|step| step.is_expected || !step.text.is_empty())
    }

    /// What is being done, and to what.
    pub(crate) fn title(&self, l: Language) -> String {
        let title = self.action.title(l);
        if self.about.is_empty() { title.to_string() } else { format!("{title}: {}", self.about) }
    }

    /// For how long.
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
    fn each_node_is_as_far_as_its_last_line_says() {
        let action = find("start-all").unwrap();
        let mut job = Job::new("1".into(), action, "", "x", 0, &names(&["a", "b"]), &names(&["a", "c"]));
        assert_eq!(states(&job, Language::English).len(), 2, "who has nothing to do with it is not there");
        for line in ["a: Starting Cluster...", "Waiting for node(s) to start...", "a: Started", "z: nobody"] {
            job.hear(line);
        }
        job.hear("Error: b: Unable to connect to b (No route to host)");
        job.hear("c: Corosync configuration reloaded");
        let flash = states(&job, Language::Spanish);
        assert_eq!(flash[0], ("a".into(), Tone::Good, "en marcha".into()));
        assert_eq!(flash[1], ("b".into(), Tone::Bad, "Unable to connect to b (No route to host)".into()));
        assert_eq!(flash[2].0, "c");
        assert_eq!(job.lines().len(), 6);
        job.hear("Starting cluster on hosts: 'b', 'c'...");
        let flash = states(&job, Language::English);
        assert_eq!([&flash[0].2, &flash[1].2], ["runs", "starts"]);
    }

    #[test]
    fn what_a_command_says_without_end_is_not_kept() {
        let mut job = Job::new("1".into(), find("destroy").unwrap(), "", "x", 0, &names(&["é"]), &[]);
        for _ in 0..LINES_MAX + 5 {
            job.hear(&format!("é: {}", "é".repeat(LINE_MAX * 2)));
        }
        assert_eq!(job.lines().len(), LINES_MAX);
        assert!(job.lines().iter().all(|line| line.chars().count() <= LINE_MAX));
        assert_eq!(states(&job, Language::English)[0].1, Tone::Busy);
    }
}
