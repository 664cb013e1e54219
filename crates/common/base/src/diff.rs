//! Line-by-line differences between two texts.

use std::fmt::Write as _;
use std::ops::Range;

use imara_diff::{Algorithm, Diff, InternedInput};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    Same,
    Removed,
    Added,
}

impl Change {
    /// The character that begins such a line in a unified diff.
    pub fn mark(self) -> char {
        match self {
            Change::Same => ' ',
            Change::Removed => '-',
            Change::Added => '+',
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Line<'a> {
    pub change: Change,
    /// Includes the line ending, if there is one.
    pub text: &'a str,
    /// The number of earlier lines in the old text.
    pub old_index: usize,
    /// The number of earlier lines in the new text.
    pub new_index: usize,
}

/// All lines of both texts, with removed lines before the lines that replace them.
pub fn lines<'a>(old: &'a str, new: &'a str) -> Vec<Line<'a>> {
    let input = InternedInput::new(old, new);
    let mut diff = Diff::compute(Algorithm::Myers, &input);
    diff.postprocess_no_heuristic(&input);
    let (mut lines, mut old_index, mut new_index) = (Vec::new(), 0, 0);
    loop {
        let (change, token) = match (input.before.get(old_index), input.after.get(new_index)) {
            (Some(token), _) if diff.is_removed(old_index as u32) => (Change::Removed, token),
            (_, Some(token)) if diff.is_added(new_index as u32) => (Change::Added, token),
            (_, Some(token)) => (Change::Same, token),
            (_, None) => return lines,
        };
        lines.push(Line { change, text: input.interner[*token], old_index, new_index });
        old_index += usize::from(change != Change::Added);
        new_index += usize::from(change != Change::Removed);
    }
}

/// The runs of changed lines, each with up to `context` unchanged lines around it.
pub fn hunks<'l, 'a>(lines: &'l [Line<'a>], context: usize) -> Vec<&'l [Line<'a>]> {
    let mut ranges: Vec<Range<usize>> = Vec::new();
    for index in (0..lines.len()).filter(|&index| lines[index].change != Change::Same) {
        let range = index.saturating_sub(context)..lines.len().min(index + 1 + context);
        match ranges.last_mut() {
            Some(last) if last.end >= range.start => last.end = range.end,
            _ => ranges.push(range),
        }
    }
    ranges.into_iter().map(|range| &lines[range]).collect()
}

/// The output of `diff -U CONTEXT` without the two lines that name the files.
pub fn unified(old: &str, new: &str, context: usize) -> String {
    let mut text = String::new();
    for hunk in hunks(&lines(old, new), context) {
        let range =
            |start: usize, absent: Change| match hunk.iter().filter(|line| line.change != absent).count() {
                0 => format!("{start},0"),
                1 => format!("{}", start + 1),
                count => format!("{},{count}", start + 1),
            };
        let _ = writeln!(
            text,
            "@@ -{} +{} @@",
            range(hunk[0].old_index, Change::Added),
            range(hunk[0].new_index, Change::Removed)
        );
        for line in hunk {
            text.push(line.change.mark());
            text.push_str(line.text);
            if !line.text.ends_with('\n') {
                text.push_str("\n\\ No newline at end of file\n");
            }
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::unified;

    #[test]
    fn the_unified_format_is_that_of_gnu_diff() {
        assert_eq!(unified("a\n", "a\n", 1), "");
        assert_eq!(unified("", "a\n", 1), "@@ -0,0 +1 @@\n+a\n");
        assert_eq!(unified("a\nb\nc\nd\n", "b\nc\n", 1), "@@ -1,4 +1,2 @@\n-a\n b\n c\n-d\n");
        assert_eq!(
            unified("a\nb\nc\nd\ne\n", "x\nb\nc\nd\ne", 1),
            "@@ -1,2 +1,2 @@\n-a\n+x\n b\n@@ -4,2 +4,2 @@\n d\n-e\n+e\n\\ No newline at end of file\n"
        );
    }
}
