//! Text in columns and colours.

use pcs::router::wrap_to;

const WIDTH: usize = 80;
const PARAGRAPH_LINES_MAX: usize = 8;
const GAP: &str = "  ";

/// Later variants need more attention.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Style {
    Plain,
    Bold,
    Faint,
    Green,
    Yellow,
    Red,
}

pub(super) type Cell = (Style, String);

pub(super) struct Page {
    pub has_colour: bool,
    pub lines: Vec<String>,
}

impl Page {
    pub fn paint(&self, style: Style, text: &str) -> String {
        let code = match style {
            _ if !self.has_colour || text.is_empty() => return text.into(),
            Style::Plain => return text.into(),
            Style::Bold => "1",
            Style::Faint => "2",
            Style::Green => "32",
            Style::Yellow => "33",
            Style::Red => "1;31",
        };
        format!("\x1b[{code}m{text}\x1b[0m")
    }

    pub fn gap(&mut self) {
        self.lines.push(String::new());
    }

    pub fn paragraph(&mut self, label: &str, style: Style, text: &str) {
        let mut lines = fold(text, WIDTH - label.len());
        // A long list of names is in the middle of its sentence.
        if lines.len() > PARAGRAPH_LINES_MAX {
            lines.splice(2..lines.len() - 2, ["...".into()]);
        }
        self.labelled(label, style, lines);
    }

    /// A command stays on one line, however long it is. A terminal wraps it without changing what is copied.
    pub fn command(&mut self, label: &str, command: &str) {
        self.labelled(label, Style::Plain, vec![event_log::one_line(command)]);
    }

    /// Advice may contain commands, so it is broken only after punctuation.
    pub fn advice(&mut self, label: &str, text: &str) {
        let mut clauses = vec![String::new()];
        for word in event_log::one_line(text).split_inclusive(' ') {
            if let Some(clause) = clauses.last_mut() {
                clause.push_str(word);
            }
            if word.trim_end().ends_with([',', ';', ':']) {
                clauses.push(String::new());
            }
        }

        let fits = |line: &str, clause: &str| {
            label.len() + line.chars().count() + clause.trim_end().chars().count() <= WIDTH
        };
        let mut lines: Vec<String> = Vec::new();
        for clause in clauses {
            match lines.last_mut() {
                Some(line) if fits(line, &clause) => line.push_str(&clause),
                _ => lines.push(clause),
            }
        }
        self.labelled(label, Style::Plain, lines.iter().map(|it| it.trim_end().into()).collect());
    }

    fn labelled(&mut self, label: &str, style: Style, lines: Vec<String>) {
        let mut margin = self.paint(Style::Bold, label);
        for line in lines {
            self.lines.push(margin + &self.paint(style, &line));
            margin = " ".repeat(label.len());
        }
    }

    /// Omits the empty columns, and folds cells until the table fits.
    pub fn table<const N: usize>(&mut self, titles: [&str; N], rows: &[[Cell; N]]) {
        let head = titles.map(|title| (Style::Bold, title.to_string()));
        let all = || [&head].into_iter().chain(rows);

        let mut columns = Vec::new();
        for index in (0..N).filter(|index| rows.iter().any(|row| !row[*index].1.is_empty())) {
            let texts = || all().map(|row| row[index].1.as_str());
            let word = longest(texts().flat_map(str::split_whitespace));
            columns.push(Column { index, width: longest(texts()), word });
        }
        while columns.iter().map(|it| it.width + GAP.len()).sum::<usize>() > WIDTH + GAP.len()
            && let Some(widest) = columns.iter_mut().max_by_key(|it| (it.width > it.word, it.width))
        {
            widest.width -= 1;
        }

        for row in all() {
            self.row(&columns, row);
        }
    }

    fn row(&mut self, columns: &[Column], row: &[Cell]) {
        let cells: Vec<_> = columns.iter().map(|it| fold(&row[it.index].1, it.width)).collect();
        for number in 0..cells.iter().map(Vec::len).max().unwrap_or(0) {
            let mut line = String::new();
            for (column, cell) in columns.iter().zip(&cells) {
                let text = cell.get(number).map_or("", String::as_str);
                line += &self.paint(row[column.index].0, text);
                line += &" ".repeat(column.width - text.chars().count());
                line += GAP;
            }
            self.lines.push(line.trim_end().into());
        }
    }
}

struct Column {
    index: usize,
    width: usize,
    /// The length of its longest word.
    word: usize,
}

fn longest<'a>(texts: impl Iterator<Item = &'a str>) -> usize {
    texts.map(|text| text.chars().count()).max().unwrap_or(0)
}

/// Breaks a text between words where possible. Control characters of an agent's message do not reach the terminal.
fn fold(text: &str, width: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for line in wrap_to(&event_log::one_line(text), width, 0, 0).lines() {
        lines.extend(line.chars().collect::<Vec<_>>().chunks(width).map(String::from_iter));
    }
    lines
}
