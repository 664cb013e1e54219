//! Shell completion from the table of commands. The shell passes the command line in bash's variables and sets
//! `PCS_AUTO_COMPLETE`; the output has one candidate per line.

use crate::router;

/// The words of the command line, and the index of the one under the cursor.
#[derive(Debug, PartialEq, Eq)]
struct Typed {
    words: Vec<String>,
    cursor: usize,
}

impl Typed {
    /// Reads the shell's variables. `None` if no completion is requested.
    fn read(variable: impl Fn(&str) -> Option<String>) -> Option<Typed> {
        let is_asked = |text: String| !matches!(text.trim(), "" | "0");
        variable("PCS_AUTO_COMPLETE").filter(|text| is_asked(text.clone()))?;
        let (text, lengths) = (variable("COMP_WORDS")?, variable("COMP_LENGTHS")?);
        let cursor = variable("COMP_CWORD")?.trim().parse().ok()?;
        Some(Typed { words: split(&text, &lengths).unwrap_or_default(), cursor })
    }

    fn suggestions(&self) -> Vec<String> {
        let before = self.words.get(1..self.cursor).unwrap_or_default();
        if self.cursor == 0 || self.cursor > self.words.len() {
            return Vec::new();
        }
        let begun = self.words.get(self.cursor).map_or("", String::as_str);
        let mut found: Vec<String> = router::next_words(before, begun.starts_with('-'))
            .into_iter()
            .filter(|word| word.starts_with(begun))
            .collect();
        found.sort();
        found.dedup();
        found
    }
}

/// Words may contain spaces, so they are split by their lengths in characters.
fn split(text: &str, lengths: &str) -> Option<Vec<String>> {
    let mut letters = text.chars().peekable();
    let mut words = Vec::new();
    for length in lengths.split(' ') {
        let length: usize = length.parse().ok()?;
        if !words.is_empty() && !letters.next()?.is_whitespace() {
            return None;
        }
        let word: String = letters.by_ref().take(length).collect();
        if word.chars().count() < length {
            return None;
        }
        words.push(word);
    }
    letters.peek().is_none().then_some(words)
}

/// The candidates, if the shell requests completion.
pub fn answer() -> Option<String> {
    Typed::read(|name| std::env::var(name).ok()).map(|typed| typed.suggestions().join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn suggested(words: &[&str], cursor: usize) -> Vec<String> {
        let (text, lengths) =
            (words.join(" "), words.iter().map(|word| word.len().to_string()).collect::<Vec<_>>());
        let variable = |name: &str| match name {
            "PCS_AUTO_COMPLETE" => Some("1".to_string()),
            "COMP_WORDS" => Some(text.clone()),
            "COMP_LENGTHS" => Some(lengths.join(" ")),
            "COMP_CWORD" => Some(cursor.to_string()),
            _ => None,
        };
        Typed::read(variable).unwrap().suggestions()
    }

    #[test]
    fn words_of_commands_and_their_options() {
        assert_eq!(suggested(&["pcs", "resou"], 1), ["resource"]);
        assert_eq!(suggested(&["pcs", "resource", "rel"], 2), ["relations", "relocate"]);
        assert_eq!(suggested(&["pcs", "resource", "relocate"], 3), ["clear", "dry-run", "run", "show"]);
        assert_eq!(suggested(&["pcs", "resource", "create", "--fo"], 3), ["--force"]);
        assert!(suggested(&["pcs", "stonith", "def"], 2).contains(&"defaults".to_string()));
        assert_eq!(suggested(&["pcs", "nonsense", ""], 2), Vec::<String>::new());
        assert_eq!(suggested(&["pcs", "co", "auth"], 1), ["config", "constraint"]);
        assert_eq!(split("pcs a b", "3 3"), Some(vec!["pcs".into(), "a b".into()]));
        assert_eq!(split("pcs a", "3 3"), None);
        assert_eq!(Typed::read(|_| None), None);
    }
}
