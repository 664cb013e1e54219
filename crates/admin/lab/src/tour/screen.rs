//! The output of the tour: an overview, or the full transcript on request and from the first failure on.

/// The part of a command's output that the overview shows.
#[derive(Clone, Copy, Debug)]
pub(super) enum Excerpt {
    All,
    FirstParagraphs(usize),
    LastLines(usize),
}

impl Excerpt {
    /// An ellipsis marks what is left out.
    pub(super) fn of(self, text: &str) -> Vec<&str> {
        let mut lines: Vec<&str> = text.lines().collect();
        match self {
            Excerpt::FirstParagraphs(count) => {
                let mut ends = lines.iter().enumerate().filter(|(_, line)| line.is_empty());
                if let Some((end, _)) = ends.nth(count.saturating_sub(1)) {
                    lines.splice(end.., ["…"]);
                }
            }
            Excerpt::LastLines(count) if lines.len() > count => {
                lines.splice(..lines.len() - count, ["…"]);
            }
            Excerpt::All | Excerpt::LastLines(_) => {}
        }
        lines
    }
}

pub(super) struct Screen {
    /// The transcript so far, as long as only the overview is printed.
    withheld: Option<Vec<String>>,
}

impl Screen {
    pub(super) fn new(is_verbose: bool) -> Screen {
        Screen { withheld: (!is_verbose).then(Vec::new) }
    }

    pub(super) fn overview(&self, line: &str) {
        if self.withheld.is_some() {
            sys::outln!("{line}");
        }
    }

    pub(super) fn transcript(&mut self, line: &str) {
        match &mut self.withheld {
            Some(lines) => lines.push(line.into()),
            None => sys::outln!("{line}"),
        }
    }

    /// Prints the transcript so far, and continues with it.
    pub(super) fn reveal(&mut self) {
        self.overview("\nA check failed. The full transcript follows.");
        for line in self.withheld.take().unwrap_or_default() {
            sys::outln!("{line}");
        }
    }
}
