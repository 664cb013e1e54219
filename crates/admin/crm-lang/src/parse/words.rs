//! A cursor over the words of a statement.

use crate::object::is_valid_id;
use crate::{Problem, SyntaxError};

pub(super) type Parsed<T = ()> = Result<T, SyntaxError>;

pub(super) struct Words<'w> {
    /// All words, starting with the command.
    all: &'w [String],
    at: usize,
}

impl<'w> Words<'w> {
    /// Starts after the command.
    pub fn new(all: &'w [String]) -> Words<'w> {
        Words { all, at: 1 }
    }

    pub fn rest(&self) -> &'w [String] {
        self.all.get(self.at..).unwrap_or_default()
    }

    pub fn peek(&self) -> Option<&'w str> {
        self.rest().first().map(String::as_str)
    }

    /// Takes the next word if the function accepts it.
    pub fn take<T>(&mut self, accept: impl FnOnce(&'w str) -> Option<T>) -> Option<T> {
        let taken = accept(self.peek()?)?;
        self.at += 1;
        Some(taken)
    }

    /// As [`Words::take`], but a word must be there and be accepted.
    pub fn require<T>(&mut self, what: &'static str, accept: impl FnOnce(&'w str) -> Option<T>) -> Parsed<T> {
        self.take(accept).ok_or_else(|| self.error(Problem::Expected(what)))
    }

    pub fn any(&mut self, what: &'static str) -> Parsed<&'w str> {
        self.require(what, Some)
    }

    /// Takes one of these keywords, in any case.
    pub fn keyword(&mut self, keywords: &[&'static str]) -> Option<&'static str> {
        self.take(|word| one_of(word, keywords))
    }

    pub fn eat(&mut self, keyword: &'static str) -> bool {
        self.keyword(&[keyword]).is_some()
    }

    /// Takes `<name>=<value>` with this name.
    pub fn option(&mut self, name: &str) -> Option<&'w str> {
        self.take(|word| word.split_once('=').filter(|(key, _)| key.eq_ignore_ascii_case(name)))
            .map(|(_, value)| value)
    }

    /// Takes `<name>=<value>` with one of these names.
    pub fn option_of(&mut self, names: &[&'static str]) -> Option<(&'static str, &'w str)> {
        self.take(|word| word.split_once('=').and_then(|(name, value)| Some((one_of(name, names)?, value))))
    }

    /// Takes the id of a new object.
    pub fn id(&mut self) -> Parsed<&'w str> {
        let word = self.any("an id")?;
        self.valid_id(word.strip_prefix("id=").unwrap_or(word))
    }

    /// Takes the id of another object.
    pub fn reference(&mut self, what: &'static str) -> Parsed<&'w str> {
        self.require(what, |word| is_valid_id(word).then_some(word))
    }

    /// Checks an id that is part of the previous word.
    pub fn valid_id(&self, id: &'w str) -> Parsed<&'w str> {
        if is_valid_id(id) { Ok(id) } else { Err(self.error_in_previous(Problem::InvalidId)) }
    }

    /// Checks a value that is part of the previous word, and returns its proper spelling.
    pub fn valid_choice(&self, value: &str, choices: &'static [&'static str]) -> Parsed<&'static str> {
        one_of(value, choices).ok_or_else(|| self.error_in_previous(Problem::OneOf(choices)))
    }

    /// Checks a boolean that is part of the previous word.
    pub fn valid_boolean(&self, value: &str) -> Parsed<bool> {
        base::parse_bool(value).ok_or_else(|| self.error_in_previous(Problem::Expected("true or false")))
    }

    pub fn end(&self) -> Parsed {
        if self.peek().is_some() { Err(self.error(Problem::Unexpected)) } else { Ok(()) }
    }

    /// An error in the next word.
    pub fn error(&self, problem: Problem) -> SyntaxError {
        self.error_at(self.at, problem)
    }

    pub fn error_in_previous(&self, problem: Problem) -> SyntaxError {
        self.error_at(self.at - 1, problem)
    }

    fn error_at(&self, index: usize, problem: Problem) -> SyntaxError {
        let word = self.all.get(index);
        let is_comment = word.is_some_and(|word| word == "#");
        SyntaxError {
            command: self.all.first().cloned().unwrap_or_default(),
            word: word.map(|word| base::shown_argument(word)),
            index,
            problem: if is_comment { Problem::Comment } else { problem },
        }
    }
}

pub(super) fn one_of(word: &str, choices: &[&'static str]) -> Option<&'static str> {
    choices.iter().copied().find(|choice| choice.eq_ignore_ascii_case(word))
}

/// A score as the CIB stores it, from a number, `[+-]inf`, `mandatory` or `advisory`.
pub(super) fn score(text: &str) -> Option<String> {
    let (sign, magnitude) = text.split_at(usize::from(text.starts_with(['+', '-'])));
    match magnitude.to_ascii_lowercase().as_str() {
        "inf" | "infinity" | "mandatory" => Some(format!("{sign}INFINITY")),
        "advisory" => Some("0".into()),
        digits => {
            (!digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())).then(|| text.into())
        }
    }
}

/// The score in `<score>:`.
pub(super) fn labelled_score(word: &str) -> Option<String> {
    score(word.strip_suffix(':')?)
}
