//! From bytes to text, from text to statements, and from a statement to words.

use crate::{Error, Kind};

/// Decodes a file as an editor may have saved it: UTF-8 with or without a byte-order mark, or UTF-16 with one. All line ends
/// become line feeds.
///
/// # Errors
/// For any other encoding, because a wrong guess would silently change values such as passwords.
pub fn decode(bytes: &[u8]) -> Result<String, Error> {
    let utf16 = |rest: &[u8], unit: fn([u8; 2]) -> u16| {
        let (units, odd) = rest.as_chunks::<2>();
        String::from_utf16(&units.iter().copied().map(unit).collect::<Vec<_>>())
            .ok()
            .filter(|_| odd.is_empty())
    };
    let wide = match bytes {
        [0xFF, 0xFE, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xFE, 0xFF, rest @ ..] => utf16(rest, u16::from_be_bytes),
        _ => None,
    };
    let line_after = |before: &[u8]| Some(before.iter().filter(|byte| **byte == b'\n').count() + 1);
    let text = match &wide {
        Some(text) => text,
        None => std::str::from_utf8(bytes).map_err(|error| {
            let (valid, rest) = bytes.split_at(error.valid_up_to());
            Error::Encoding { byte: rest.first().copied().unwrap_or_default() }.at(line_after(valid))
        })?,
    };
    // DOS editors end a file with Ctrl-Z.
    let text = text.trim_start_matches('\u{feff}').trim_end_matches('\u{1a}');
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    match text.char_indices().find(|(_, letter)| *letter < ' ' && !letter.is_whitespace()) {
        Some((at, letter)) => Err(Error::ControlCharacter(letter).at(line_after(&text.as_bytes()[..at]))),
        None => Ok(text),
    }
}

/// Decodes the line with this number of a stream that is read line by line.
///
/// # Errors
/// As [`decode`], and if only a carriage return ends a line, because the stream is not split there.
pub fn decode_line(bytes: &[u8], number: usize) -> Result<String, Error> {
    match decode(bytes) {
        Ok(line) if !line.trim_end().contains('\n') => Ok(line),
        Ok(_) => Err(Error::ControlCharacter('\r').at(Some(number))),
        Err(Error::AtLine { error, .. }) => Err(error.at(Some(number))),
        Err(error) => Err(error),
    }
}

/// A line together with its continuation lines.
#[derive(Debug, Default)]
pub struct LogicalLine {
    text: String,
    /// Where each physical line starts in the text.
    starts: Vec<usize>,
    /// The quote that is open at the end of the text.
    quote: Option<char>,
}

impl LogicalLine {
    /// Adds a physical line. Returns whether it ends with a backslash, so that another one must follow.
    ///
    /// As in crmsh, white space around a line is dropped, so a quoted value can be split anywhere. Outside quotes,
    /// indentation separates two words.
    pub fn push(&mut self, line: &str) -> bool {
        let is_indented = line.starts_with(char::is_whitespace);
        if is_indented && self.quote.is_none() && self.text.ends_with(|last: char| !last.is_whitespace()) {
            self.text.push(' ');
        }
        let line = line.trim();
        let content = line.strip_suffix('\\').unwrap_or(line);
        let mut letters = content.chars();
        while let Some(letter) = letters.next() {
            match (self.quote, letter) {
                (None | Some('"'), '\\') => drop(letters.next()),
                (None, '"' | '\'') => self.quote = Some(letter),
                (Some(open), _) if open == letter => self.quote = None,
                _ => {}
            }
        }
        self.starts.push(self.text.len());
        self.text.push_str(content);
        content.len() < line.len()
    }

    pub fn text(&self) -> &str {
        &self.text
    }

    /// The number of physical lines that precede the one with this offset.
    fn lines_before(&self, offset: usize) -> usize {
        self.starts.partition_point(|start| *start <= offset).saturating_sub(1)
    }
}

/// One statement of a text.
#[derive(Debug)]
pub(crate) struct Statement {
    /// The comment lines before it, each with its `#`.
    pub comments: Vec<String>,
    pub words: Vec<String>,
    /// The number of the physical line of each word; empty for a command that was not read from a text.
    pub lines: Vec<usize>,
}

impl Statement {
    pub fn command(words: &[String]) -> Statement {
        Statement { comments: Vec::new(), words: words.to_vec(), lines: Vec::new() }
    }

    /// The line of a word, or the last line if there are fewer words.
    pub fn line_of(&self, index: usize) -> Option<usize> {
        self.lines.get(index).or(self.lines.last()).copied()
    }
}

fn begins_statement(line: &str) -> bool {
    line.split_whitespace().next().is_some_and(|word| word == "xml" || Kind::from_keyword(word).is_some())
}

pub(crate) fn statements(text: &str) -> Result<Vec<Statement>, Error> {
    let (mut all, mut comments) = (Vec::new(), Vec::new());
    let mut lines = text.split('\n').zip(1..).peekable();
    while let Some((first, number)) = lines.next() {
        let mut line = LogicalLine::default();
        let mut is_continued = line.push(first);
        // A comment takes the continuation lines of its statement with it, but never the next statement.
        let is_comment = line.text.starts_with('#');
        while is_continued
            && let Some((next, _)) = lines.next_if(|(next, _)| !(is_comment && begins_statement(next)))
        {
            is_continued = line.push(next);
        }
        if is_comment {
            comments.push(line.text);
            continue;
        }
        let number_at = |offset: usize| number + line.lines_before(offset);
        let words = words(&line.text).map_err(|(offset, error)| error.at(Some(number_at(offset))))?;
        if !words.is_empty() {
            let (lines, words) = words.into_iter().map(|(offset, word)| (number_at(offset), word)).unzip();
            all.push(Statement { comments: std::mem::take(&mut comments), words, lines });
        }
    }
    Ok(all)
}

/// Splits a line into words as a shell does, with quotes and backslashes. A comment has no words, and whatever follows `xml`
/// is one word.
///
/// # Errors
/// If a quote is not closed, or the line starts a here-document.
pub fn split(line: &str) -> Result<Vec<String>, Error> {
    let words = words(line.trim()).map_err(|(_, error)| error)?;
    Ok(words.into_iter().map(|(_, word)| word).collect())
}

/// The words of a line, or an error, each with its offset.
fn words(line: &str) -> Result<Vec<(usize, String)>, (usize, Error)> {
    if line.starts_with('#') {
        return Ok(Vec::new());
    }
    let mut words: Vec<(usize, String)> = Vec::new();
    let mut letters = line.char_indices().peekable();
    loop {
        while letters.next_if(|(_, letter)| letter.is_whitespace()).is_some() {}
        let Some(&(start, first)) = letters.peek() else { return Ok(words) };
        let before = || words.iter().map(|(_, word)| word.as_str());
        if first == '<' && (before().eq(["xml"]) || before().eq(["configure", "xml"])) {
            words.push((start, line[start..].trim_end().to_string()));
            return Ok(words);
        }
        let shown = || base::shown_argument(line[start..].split_whitespace().next().unwrap_or_default());
        let (mut word, mut quote) = (String::new(), None);
        while let Some((_, letter)) = letters.next() {
            match (quote, letter) {
                (Some(open), _) if letter == open => quote = None,
                (None, '"' | '\'') => quote = Some(letter),
                (None, _) if letter.is_whitespace() => break,
                // The lines of a here-document must not be run as commands.
                (None, '<') if matches!(letters.peek(), Some((_, '<'))) => {
                    return Err((start, Error::HereDocument));
                }
                (None | Some('"'), '\\') => match letters.next() {
                    // Within double quotes, a backslash escapes only a double quote and itself.
                    Some((_, next)) if quote.is_none() || matches!(next, '"' | '\\') => word.push(next),
                    Some((_, next)) => word.extend(['\\', next]),
                    None => return Err((start, Error::TrailingBackslash(shown()))),
                },
                _ => word.push(letter),
            }
        }
        if let Some(quote) = quote {
            return Err((start, Error::OpenQuote { quote, word: shown() }));
        }
        words.push((start, word));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        split(line).unwrap()
    }

    #[test]
    fn words_are_split_as_in_a_shell() {
        assert_eq!(words("a  \"b c\"\td='e f'"), ["a", "b c", "d=e f"]);
        assert_eq!(words(r#"a="say \"hi\" \n" b\ c '\x' """#), [r#"a=say "hi" \n"#, "b c", r"\x", ""]);
        assert_eq!(words(r#"xml <tag id="a b"/>"#), ["xml", r#"<tag id="a b"/>"#]);
        assert!(words("  # it's a comment").is_empty());
        assert_eq!(words("a='<<b' xpath:a<b"), ["a=<<b", "xpath:a<b"]);
        for wrong in ["a 'b", "a \"b\\\"", "a\\", "a=<<EOF", "a << EOF"] {
            assert!(split(wrong).is_err(), "{wrong}");
        }
        assert!(!split("a passwd=\"rook").unwrap_err().to_string().contains("rook"));
    }

    #[test]
    fn a_backslash_continues_a_line() {
        let text = "# why\n\none \\ \t\n\ttwo\\\n three=\"a,\\\n   b\" fo\\\nur\nfive \\";
        let [first, second] = &statements(text).unwrap()[..] else { panic!() };
        assert_eq!(first.words, ["one", "two", "three=a,b", "four"]);
        assert_eq!((&first.lines, &first.comments), (&vec![3, 4, 5, 6], &vec!["# why".to_string()]));
        assert_eq!((&second.words, &second.lines), (&vec!["five".to_string()], &vec![8]));
    }

    #[test]
    fn encodings_are_decoded_or_refused_by_line() {
        assert_eq!(decode(b"\xef\xbb\xbfa\r\nb\rc\x1a").unwrap(), "a\nb\nc");
        assert_eq!(decode(b"\xff\xfea\0\xe9\0").unwrap(), "aé");
        assert_eq!(decode(b"\xfe\xff\0a\0\xe9").unwrap(), "aé");
        assert!(decode(b"a\nb=\xe9\n").unwrap_err().to_string().starts_with("line 2: the text is not UTF-8"));
        assert!(decode(b"a\0b\0").is_err());
    }
}
