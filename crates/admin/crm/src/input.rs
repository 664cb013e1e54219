//! Reading command lines from a terminal, a pipe or a file, and splitting them into words.

use std::io::{BufRead, Read};

use crate::Error;

/// The maximum size of a command file.
const MAX_BYTES: u64 = 64 << 20;

/// Commands that take the rest of the line literally.
const RAW: &[&str] = &["xml"];

/// Where lines come from.
#[derive(Debug)]
pub enum Input {
    /// Standard input, read line by line.
    Standard,
    /// A text that has been read completely.
    Text(std::io::Cursor<String>),
}

impl Input {
    /// A file of commands; `-` is standard input.
    ///
    /// # Errors
    /// When it cannot be read or is not in UTF-8.
    pub fn file(path: &str) -> Result<Input, Error> {
        if path == "-" {
            return Ok(Input::Standard);
        }
        let mut bytes = Vec::new();
        let file = std::fs::File::open(path).map_err(|error| Error::at(path, error))?;
        file.take(MAX_BYTES + 1).read_to_end(&mut bytes).map_err(|error| Error::at(path, error))?;
        if bytes.len() as u64 > MAX_BYTES {
            return Err(Error::invalid(format!(
                "{path}: more than {MAX_BYTES} bytes are no file of commands"
            )));
        }
        Ok(Input::Text(std::io::Cursor::new(text(bytes).map_err(|error| Error::at(path, error))?)))
    }

    /// Appends the next line; false at the end.
    fn read(&mut self, line: &mut String) -> Result<bool, Error> {
        match self {
            Input::Text(text) => text.read_line(line).map(|count| count > 0).map_err(Error::from),
            Input::Standard => {
                let mut bytes = Vec::new();
                // Standard input is not locked between lines, because a command may ask a question.
                let count = std::io::stdin().lock().take(MAX_BYTES).read_until(b'\n', &mut bytes);
                count?;
                line.push_str(&text(bytes)?);
                Ok(!line.is_empty())
            }
        }
    }
}

fn text(bytes: Vec<u8>) -> Result<String, Error> {
    let text = String::from_utf8(bytes).map_err(|error| {
        let before = error.as_bytes().get(..error.utf8_error().valid_up_to()).unwrap_or_default();
        let line = before.iter().filter(|byte| **byte == b'\n').count() + 1;
        Error::Invalid(format!("line {line} is not in UTF-8: save the commands as UTF-8"))
    })?;
    if text.contains('\0') {
        return Err(Error::invalid("this is no text in UTF-8: save the commands as UTF-8"));
    }
    Ok(text.strip_prefix('\u{feff}').map_or(text.clone(), str::to_string))
}

/// Reads a line with its continuation lines, which follow a trailing backslash. `None` at the end of the input.
///
/// # Errors
/// When it cannot be read.
pub fn logical_line(input: &mut Input) -> Result<Option<String>, Error> {
    counted_line(input, &mut 0)
}

/// As [`logical_line`], and adds the number of physical lines that were read to `count`.
pub(crate) fn counted_line(input: &mut Input, count: &mut usize) -> Result<Option<String>, Error> {
    let mut line = String::new();
    let mut any = false;
    loop {
        let mut part = String::new();
        if !input.read(&mut part)? {
            return Ok(any.then_some(line));
        }
        *count += 1;
        let part = if any { part.trim() } else { part.trim_end() };
        let is_comment = !any && part.trim_start().starts_with('#');
        any = true;
        match part.strip_suffix('\\').filter(|_| !is_comment) {
            Some(head) => {
                line.push_str(head);
                // Inside quotes, as in crmsh, the lines are joined without a space.
                if !line.contains(['"', '\'']) || split(&line).is_ok() {
                    line.push(' ');
                }
            }
            None => {
                line.push_str(part);
                return Ok(Some(line));
            }
        }
    }
}

/// Splits a line into words as a shell does, with quotes and backslash escapes. A comment has no words.
///
/// # Errors
/// When a quote is not closed.
pub fn split(line: &str) -> Result<Vec<String>, Error> {
    let trimmed = line.trim();
    if trimmed.starts_with('#') {
        return Ok(Vec::new());
    }
    if let Some((word, rest)) = trimmed.split_once(char::is_whitespace)
        && RAW.contains(&word)
    {
        return Ok(vec![word.to_string(), rest.trim().to_string()]);
    }
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut letters = line.chars();
    while let Some(letter) = letters.next() {
        // The lines of a here-document must not be run as commands.
        if quote.is_none() && letter == '<' && letters.as_str().starts_with('<') {
            return Err(Error::invalid(format!(
                "here-documents (<<) are not understood: write the text in quotes, in: {trimmed}"
            )));
        }
        let taken = match (quote, letter) {
            (Some(open), letter) if letter == open => {
                quote = None;
                continue;
            }
            (None, '"' | '\'') => {
                quote = Some(letter);
                word.get_or_insert_default();
                continue;
            }
            (None, letter) if letter.is_whitespace() => {
                words.extend(word.take());
                continue;
            }
            (Some('\''), letter) => letter.to_string(),
            (quote, '\\') => match letters.next() {
                // Within double quotes, a backslash escapes only a double quote and itself.
                Some(next) if quote.is_none() || matches!(next, '"' | '\\') => next.to_string(),
                Some(next) => format!("\\{next}"),
                None => return Err(Error::invalid(format!("nothing follows the backslash in: {trimmed}"))),
            },
            (_, letter) => letter.to_string(),
        };
        word.get_or_insert_default().push_str(&taken);
    }
    if let Some(open) = quote {
        return Err(Error::invalid(format!("a quote ({open}) is not closed in: {trimmed}")));
    }
    words.extend(word);
    Ok(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        split(line).unwrap()
    }

    #[test]
    fn words_are_those_of_a_shell() {
        assert_eq!(words("a  \"b c\" d='e f'"), ["a", "b c", "d=e f"]);
        assert_eq!(words(r#"a="say \"hi\" \n" b\ c '\x' """#), [r#"a=say "hi" \n"#, "b c", r"\x", ""]);
        assert_eq!(words(r#"xml <tag id="a b"/>"#), ["xml", r#"<tag id="a b"/>"#]);
        assert!(words("  # it's a comment").is_empty());
        assert_eq!(words("a='<<b' xpath:a<b"), ["a=<<b", "xpath:a<b"]);
        for wrong in ["a 'b", "a \"b\\\"", "a\\", "a=<<EOF", "a << EOF"] {
            assert!(split(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_backslash_continues_a_line() {
        let mut input = Input::Text(std::io::Cursor::new("one \\\r\n two\r\nthree".into()));
        assert_eq!(words(&logical_line(&mut input).unwrap().unwrap()), ["one", "two"]);
        assert_eq!(logical_line(&mut input).unwrap().as_deref(), Some("three"));
        assert_eq!(logical_line(&mut input).unwrap(), None);
        let mut input = Input::Text(std::io::Cursor::new("a=\"b\\\n  c\"\\\nd".into()));
        assert_eq!(words(&logical_line(&mut input).unwrap().unwrap()), ["a=bc", "d"]);
    }

    #[test]
    fn other_encodings_are_refused_by_line() {
        assert_eq!(text(b"\xef\xbb\xbfa".to_vec()).unwrap(), "a");
        assert!(text(b"a\nb=\xe9\n".to_vec()).unwrap_err().to_string().starts_with("line 2 is not in UTF-8"));
        assert!(text(b"a\0b\0".to_vec()).is_err());
    }
}
