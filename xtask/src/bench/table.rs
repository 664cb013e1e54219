//! Measurements of both stacks, as a table with ratios.

use std::io;
use std::path::Path;

/// One row: the measurement's name and the values of each stack.
#[derive(Debug, Clone)]
pub struct Row {
    pub what: String,
    pub ours: Vec<f64>,
    pub theirs: Vec<f64>,
    /// True for a rate; false for a time or a size.
    pub more_is_better: bool,
}

/// A table of one benchmark.
#[derive(Debug, Clone)]
pub struct Table {
    pub title: String,
    pub unit: &'static str,
    pub rows: Vec<Row>,
}

pub fn median(values: &[f64]) -> Option<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted.get(sorted.len() / 2).copied()
}

/// Omits the decimal place from 100 on, where it is far below the variation between runs.
fn rounded(value: f64) -> String {
    if value < 100.0 { format!("{value:.1}") } else { format!("{value:.0}") }
}

/// The median and the range.
pub fn show(values: &[f64]) -> String {
    let Some(middle) = median(values) else { return "–".into() };
    let least = values.iter().copied().fold(f64::INFINITY, f64::min);
    let most = values.iter().copied().fold(0.0, f64::max);
    if values.len() == 1 {
        rounded(middle)
    } else {
        format!("{} ({}–{})", rounded(middle), rounded(least), rounded(most))
    }
}

impl Row {
    /// Formats the row: median (minimum–maximum) for both stacks, and Relevo's improvement factor.
    pub fn text(&self) -> String {
        let ratio = match (median(&self.ours), median(&self.theirs)) {
            (Some(ours), Some(theirs)) if self.more_is_better && theirs > 0.0 => {
                format!("{}×", rounded(ours / theirs))
            }
            (Some(ours), Some(theirs)) if ours > 0.0 => format!("{}×", rounded(theirs / ours)),
            _ => "–".into(),
        };
        format!("| {} | {} | {} | {ratio} |", self.what, show(&self.ours), show(&self.theirs))
    }
}

impl Table {
    /// Formats the table as Markdown.
    pub fn text(&self) -> String {
        let mut text = format!("### {}\n\n", self.title);
        text.push_str(&format!("| {} | Relevo | upstream | ratio |\n|---|---|---|---|\n", self.unit));
        for row in &self.rows {
            text.push_str(&row.text());
            text.push('\n');
        }
        text
    }
}

/// Writes a section into the page, replacing that of an earlier run.
///
/// # Errors
/// On an I/O error.
pub fn write_section(page: &Path, name: &str, text: &str) -> io::Result<()> {
    let old = std::fs::read_to_string(page).unwrap_or_default();
    let (start, end) = (format!("<!-- {name} -->\n"), format!("<!-- end of {name} -->\n"));
    let section = format!("{start}{text}{end}");
    let new = match (old.find(&start), old.find(&end)) {
        (Some(from), Some(to)) if from < to => {
            format!("{}{section}{}", &old[..from], &old[to + end.len()..])
        }
        _ => format!("{old}\n{section}"),
    };
    std::fs::write(page, new)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn medians_and_ratios() {
        let row =
            Row { what: "x".into(), ours: vec![3.0, 1.0, 2.0], theirs: vec![20.0], more_is_better: false };
        let table = Table { title: "T".into(), unit: "ms", rows: vec![row] };
        assert!(table.text().contains("| x | 2.0 (1.0–3.0) | 20.0 | 10.0× |"));
        assert_eq!(show(&[99.9, 144.2, 165.7]), "144 (99.9–166)");
    }
}
