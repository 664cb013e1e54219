//! Quoting for a POSIX shell.

/// The text in single quotes.
pub fn quote(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// Whether a shell passes this text on as one word, unchanged.
pub fn is_plain(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_=.,:/@%+".contains(c))
}

/// The text as one word of a command that people read: in quotes only if it needs them.
pub fn word(text: &str) -> String {
    if is_plain(text) { text.into() } else { quote(text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_special_words_are_quoted() {
        let words = ["--output-as=xml", "a b", "it's", "", "#uname", "$HOME"].map(word);
        assert_eq!(words.join(" "), r"--output-as=xml 'a b' 'it'\''s' '' '#uname' '$HOME'");
    }
}
