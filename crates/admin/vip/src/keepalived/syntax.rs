//! Reads keepalived.conf into a tree, with its comments, includes, `@HOST` conditions and `$NAME` definitions.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use agents::command_line::CommandLine;

/// The deepest nesting of blocks and of includes.
const MAX_DEPTH: usize = 16;
/// The most substitutions in one line, and the most alternatives in one include pattern.
const MAX_EXPANSIONS: usize = 256;
/// The most text that is read, counting includes and substitutions.
pub(super) const MAX_BYTES: usize = 4 << 20;
const INCLUDES: [&str; 6] = ["include", "includer", "includem", "includew", "includeb", "includea"];

/// Returns the path and the content of each file that a pattern matches, in alphabetical order.
pub type Files<'a> = &'a dyn Fn(&str) -> Result<Vec<(PathBuf, String)>, String>;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Location {
    pub file: PathBuf,
    pub line: usize,
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file.to_string_lossy().escape_debug(), self.line)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{at}: {problem}")]
pub struct SyntaxError {
    at: Location,
    problem: String,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Directive {
    /// Its position among all directives of all files.
    pub serial: usize,
    pub at: Location,
    pub keyword: String,
    pub arguments: Vec<String>,
    pub children: Vec<Directive>,
}

impl Directive {
    /// The first argument; empty if there is none.
    pub fn value(&self) -> &str {
        self.arguments.first().map_or("", String::as_str)
    }

    pub fn words(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.keyword).chain(&self.arguments).map(String::as_str)
    }

    /// The last child with this keyword.
    pub fn child(&self, keyword: &str) -> Option<&Directive> {
        self.children.iter().rfind(|child| child.keyword == keyword)
    }
}

enum Token {
    Word(String),
    Open,
    Close,
}

struct Reader<'a> {
    host: &'a str,
    files: Files<'a>,
    definitions: BTreeMap<String, String>,
    at: Location,
    /// The block that is being read, and those around it.
    block: Directive,
    outer: Vec<Directive>,
    serial: usize,
    bytes: usize,
    empty_includes: Vec<Directive>,
}

/// Returns a directive whose children are the top level, followed by the includes that match no file.
pub(super) fn parse(path: &Path, text: &str, host: &str, files: Files<'_>) -> Result<Directive, SyntaxError> {
    let mut reader = Reader {
        host,
        files,
        definitions: BTreeMap::from([("_INSTANCE".into(), host.into())]),
        at: Location::default(),
        block: Directive::default(),
        outer: Vec::new(),
        serial: 0,
        bytes: 0,
        empty_includes: Vec::new(),
    };
    if let Err(problem) = reader.file(path, text, 0) {
        return Err(SyntaxError { at: reader.at, problem });
    }
    if !reader.outer.is_empty() {
        return Err(SyntaxError { at: reader.block.at, problem: "this block has no closing '}'".into() });
    }

    reader.block.children.append(&mut reader.empty_includes);
    Ok(reader.block)
}

impl Reader<'_> {
    fn count(&mut self, text: &str) -> Result<(), String> {
        self.bytes += text.len();
        if self.bytes > MAX_BYTES { Err("the configuration is too large".into()) } else { Ok(()) }
    }

    fn file(&mut self, path: &Path, text: &str, depth: usize) -> Result<(), String> {
        let directory = path.parent().unwrap_or(Path::new("")).to_string_lossy();
        let mut lines = text.trim_start_matches('\u{feff}').lines().enumerate();

        while let Some((index, line)) = lines.next() {
            self.at = Location { file: path.into(), line: index + 1 };
            self.definitions.insert("_PWD".into(), directory.to_string());
            if line.trim_end().contains(['\0', '\r']) {
                return Err("this is not a plain text file; save it as UTF-8 with Unix line ends".into());
            }

            let mut line = without_comment(line).to_string();
            // Only a definition can be continued.
            while line.starts_with(['$', '@']) && line.ends_with('\\') {
                line.pop();
                line.push('\n');
                line.push_str(lines.next().map_or("", |(_, next)| without_comment(next)));
            }
            self.count(&line)?;
            self.line(line, depth)?;
        }
        Ok(())
    }

    fn line(&mut self, line: String, depth: usize) -> Result<(), String> {
        let mut pending = vec![line];
        let mut substitutions = 0;

        while let Some(line) = pending.pop() {
            let line = line.trim();
            if let Some(conditional) = line.strip_prefix('@') {
                let (name, rest) = conditional.split_once(char::is_whitespace).unwrap_or((conditional, ""));
                if name.strip_prefix('^').map_or(name == self.host, |name| name != self.host) {
                    self.count(rest)?;
                    pending.push(rest.into());
                }
            } else if let Some((name, value)) = definition(line) {
                self.definitions.insert(name.into(), value.trim().into());
            } else if let Some(replaced) = self.substitute(line) {
                substitutions += 1;
                if substitutions > MAX_EXPANSIONS {
                    return Err("a definition refers to itself".into());
                }
                self.count(&replaced)?;
                pending.extend(replaced.lines().rev().map(str::to_string));
            } else {
                match line.split_once(char::is_whitespace) {
                    Some((keyword, pattern)) if INCLUDES.contains(&keyword) => {
                        self.include(keyword, pattern.trim().trim_matches('"'), depth)?
                    }
                    _ => self.directives(line)?,
                }
            }
        }
        Ok(())
    }

    /// Replaces the first `${NAME}`, or `$NAME` before a space or the end, that is defined.
    fn substitute(&self, line: &str) -> Option<String> {
        line.match_indices('$').find_map(|(start, _)| {
            let rest = &line[start + 1..];
            let braced = rest.strip_prefix('{');
            let rest = braced.unwrap_or(rest);
            let (name, after) = rest.split_at(rest.find(|c| !is_name_character(c)).unwrap_or(rest.len()));
            let after = match braced {
                Some(_) => after.strip_prefix('}')?,
                None => Some(after).filter(|after| after.chars().next().is_none_or(char::is_whitespace))?,
            };
            Some(format!("{}{}{after}", &line[..start], self.definitions.get(name)?))
        })
    }

    fn include(&mut self, keyword: &str, pattern: &str, depth: usize) -> Result<(), String> {
        if depth >= MAX_DEPTH {
            return Err("the files include each other".into());
        }
        let at = self.at.clone();
        let directory = glob::Pattern::escape(&at.file.parent().unwrap_or(Path::new("")).to_string_lossy());

        let mut found = Vec::new();
        for alternative in alternatives(pattern)? {
            found.extend((self.files)(&Path::new(&directory).join(alternative).to_string_lossy())?);
        }
        if found.is_empty() {
            if ["includea", "includem", "includew"].contains(&keyword) {
                return Err(format!("no file matches {pattern}"));
            }
            let directive = self.directive("include".into());
            self.empty_includes.push(directive);
        }

        for (path, text) in found {
            self.file(&path, &text, depth + 1)?;
        }
        self.at = at;
        Ok(())
    }

    fn directive(&mut self, keyword: String) -> Directive {
        self.serial += 1;
        Directive { serial: self.serial, at: self.at.clone(), keyword, ..Directive::default() }
    }

    /// A directive ends at the end of its line or at a brace. An opening brace may be on the next line.
    fn directives(&mut self, line: &str) -> Result<(), String> {
        let mut current: Option<Directive> = None;
        for token in tokens(line)? {
            match (token, &mut current) {
                (Token::Word(word), Some(directive)) => directive.arguments.push(word),
                (Token::Word(word), None) => current = Some(self.directive(word)),
                (Token::Open, _) if self.outer.len() >= MAX_DEPTH => {
                    return Err("the blocks are nested too deeply".into());
                }
                (Token::Open, _) => {
                    let owner = current
                        .take()
                        .or_else(|| self.block.children.pop_if(|last| last.children.is_empty()));
                    let owner = owner.ok_or("'{' follows no keyword")?;
                    self.outer.push(std::mem::replace(&mut self.block, owner));
                }
                (Token::Close, _) => {
                    self.block.children.extend(current.take());
                    let parent = self.outer.pop().ok_or("'}' closes no block")?;
                    let finished = std::mem::replace(&mut self.block, parent);
                    self.block.children.push(finished);
                }
            }
        }
        self.block.children.extend(current);
        Ok(())
    }
}

fn is_name_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_'
}

fn definition(line: &str) -> Option<(&str, &str)> {
    line.strip_prefix('$')?
        .split_once('=')
        .filter(|(name, _)| !name.is_empty() && name.chars().all(is_name_character))
}

fn without_comment(line: &str) -> &str {
    let mut is_quoted = false;
    let end = line.find(|character| {
        is_quoted ^= character == '"';
        !is_quoted && matches!(character, '#' | '!')
    });
    line[..end.unwrap_or(line.len())].trim()
}

/// Expands `{a,b}` in a file pattern.
fn alternatives(pattern: &str) -> Result<Vec<String>, String> {
    let mut pending = vec![pattern.to_string()];
    let mut all = Vec::new();
    for _ in 0..MAX_EXPANSIONS {
        let Some(pattern) = pending.pop() else { return Ok(all) };
        match pattern.split_once('}').and_then(|(head, after)| Some((head.rsplit_once('{')?, after))) {
            Some(((before, choices), after)) => {
                pending.extend(
                    choices.rsplit(',').take(MAX_EXPANSIONS).map(|choice| format!("{before}{choice}{after}")),
                );
            }
            None if all.contains(&pattern) => {}
            None => all.push(pattern),
        }
    }
    Err("the pattern has too many alternatives".into())
}

fn tokens(line: &str) -> Result<Vec<Token>, String> {
    let mut all = Vec::new();
    let mut rest = line.chars().peekable();
    while let Some(first) = rest.next() {
        let mut word = String::new();
        match first {
            '{' => all.push(Token::Open),
            '}' => all.push(Token::Close),
            _ if first.is_whitespace() => {}
            '"' | '\'' => {
                while let Some(character) = rest.next_if(|next| *next != first) {
                    word.push(character);
                    if character == '\\' {
                        word.extend(rest.next());
                    }
                }
                rest.next().ok_or("a quote is not closed")?;
                all.push(Token::Word(word));
            }
            _ => {
                word.push(first);
                word.extend(std::iter::from_fn(|| {
                    rest.next_if(|next| !next.is_whitespace() && !"{}\"".contains(*next))
                }));
                all.push(Token::Word(word));
            }
        }
    }
    Ok(all)
}

/// Splits the text of a script as keepalived does, where a backslash escapes even inside single quotes.
pub(super) fn script(text: &str) -> Result<CommandLine, String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut rest = text.chars();

    while let Some(character) = rest.next() {
        match (quote, character) {
            (_, char::REPLACEMENT_CHARACTER) => return Err("the command is not in UTF-8".into()),
            (_, '\\') => {
                let escaped = rest.next().filter(|next| !next.is_ascii_alphanumeric() && *next != '"');
                word.get_or_insert_default().push(
                    escaped.ok_or("this escape sequence is not supported; move the command into a file")?,
                );
            }
            (Some(open), _) if open == character => quote = None,
            (None, '\'' | '"') => {
                quote = Some(character);
                word.get_or_insert_default();
            }
            (None, ' ' | '\t') => words.extend(word.take()),
            (None, '|' | '&' | ';' | '<' | '>' | '`' | '$') => {
                return Err(format!(
                    "'{character}' is shell syntax, which only some versions of keepalived interpret; write \"/bin/sh -c '…'\""
                ));
            }
            _ => word.get_or_insert_default().push(character),
        }
    }

    if quote.is_some() {
        return Err("a quote is not closed".into());
    }
    words.extend(word);
    CommandLine::of_words(words)
        .and_then(|command| command.to_string().parse())
        .map_err(|error| error.to_string())
}
