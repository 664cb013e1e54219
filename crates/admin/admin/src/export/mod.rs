//! Exports the configuration as JSON, or as commands that recreate it.

mod json;
pub mod sets;

pub use json::{Object, json_indented, json_line};
pub use sets::NvSet;

/// Quotes an argument for the shell if necessary.
pub fn word(text: &str) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "_@%+=:,./-".contains(c);
    if !text.is_empty() && text.chars().all(is_safe) {
        return text.to_string();
    }
    format!("'{}'", text.replace('\'', "'\"'\"'"))
}

/// Quoted arguments, separated by spaces.
pub fn words<S: AsRef<str>>(all: impl IntoIterator<Item = S>) -> String {
    all.into_iter().map(|text| word(text.as_ref())).collect::<Vec<_>>().join(" ")
}

/// Quoted `name=value` arguments.
pub fn pairs<N: AsRef<str>, V: AsRef<str>>(all: impl IntoIterator<Item = (N, V)>) -> String {
    words(all.into_iter().map(|(name, value)| format!("{}={}", name.as_ref(), value.as_ref())))
}

/// One command, continued over several lines.
pub fn command(lines: &[String]) -> String {
    lines.join(" \\\n")
}

/// A sequence of commands.
pub fn commands(all: &[String]) -> String {
    all.join(";\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_are_quoted_for_a_shell() {
        assert_eq!(words(["a=b", "it's", "", "x y"]), "a=b 'it'\"'\"'s' '' 'x y'");
    }
}
