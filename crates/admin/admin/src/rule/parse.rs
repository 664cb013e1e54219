//! The grammar of rules: `#uname eq n1 and (date gt 2026-01-01 or resource ocf::Dummy)`. As in pcs, `and` and `or` have
//! equal precedence and associate to the left.

use super::{Condition, DatePart, RuleReport};

const COMPARISONS: &[&str] = &["eq", "ne", "gte", "gt", "lte", "lt"];
const TYPES: &[&str] = &["integer", "number", "string", "version"];

/// Deepest nesting of parentheses.
const MAX_DEPTH: usize = 50;

/// The position at which a text fails to parse.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ParseError {
    text: String,
    /// In characters, from 0.
    at: usize,
}

impl ParseError {
    pub(super) fn report(&self) -> RuleReport {
        let before: String = self.text.chars().take(self.at).collect();
        let breaks = before.matches('\n').count();
        RuleReport::Unparsable {
            rule_string: self.text.clone(),
            rule_line: self.text.split('\n').nth(breaks).unwrap_or_default().into(),
            line_number: breaks + 1,
            column_number: before.rsplit('\n').next().unwrap_or_default().chars().count() + 1,
        }
    }
}

impl std::fmt::Display for ParseError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.report().fmt(f)
    }
}

/// The column of a word or parenthesis, and its text.
type Token<'a> = (usize, &'a str);

fn tokens(text: &str) -> Vec<Token<'_>> {
    let mut found: Vec<Token<'_>> = Vec::new();
    let mut start: Option<(usize, usize)> = None;
    for (column, (at, c)) in text.char_indices().enumerate() {
        let is_mark = matches!(c, '(' | ')');
        if (is_mark || c.is_whitespace())
            && let Some((column, from)) = start.take()
        {
            found.push((column, text.get(from..at).unwrap_or_default()));
        }
        if is_mark {
            found.push((column, text.get(at..at + 1).unwrap_or_default()));
        } else if !c.is_whitespace() && start.is_none() {
            start = Some((column, at));
        }
    }
    if let Some((column, from)) = start {
        found.push((column, text.get(from..).unwrap_or_default()));
    }
    found
}

/// Parses a condition.
///
/// # Errors
/// With the position of the error.
pub fn parse(text: &str) -> Result<Condition, ParseError> {
    let tokens = tokens(text);
    let mut parser = Parser { tokens: &tokens, at: 0, furthest: 0, depth: 0 };
    let condition = parser.chain();
    let rest = parser.tokens.get(parser.at);
    match condition {
        Some(condition) if rest.is_none() => Ok(condition),
        _ => {
            // If a prefix is a complete rule, the error is in what follows it.
            let wrong = if condition.is_some() { parser.at } else { parser.furthest };
            let at = tokens.get(wrong).map_or(text.chars().count(), |(column, _)| *column);
            Err(ParseError { text: text.to_string(), at })
        }
    }
}

struct Parser<'a> {
    tokens: &'a [Token<'a>],
    at: usize,
    /// The position of the last token that did not match.
    furthest: usize,
    depth: usize,
}

/// Parses one kind of condition at the current position, and advances past it.
type Rule = fn(&mut Parser<'_>) -> Option<Condition>;

/// The order matters: of several matches of equal length, the first wins.
const SIMPLE: &[Rule] = &[
    |parser| parser.date_compare(),
    |parser| parser.date_range(),
    |parser| parser.date_spec(),
    |parser| parser.defined(),
    |parser| parser.compare(),
    |parser| parser.resource(),
    |parser| parser.operation(),
];

impl<'a> Parser<'a> {
    /// Consumes the next token if it matches.
    fn take<T>(&mut self, fits: impl FnOnce(&'a str) -> Option<T>) -> Option<T> {
        let found = self.tokens.get(self.at).and_then(|(_, word)| fits(word));
        if found.is_some() {
            self.at += 1;
        } else {
            self.furthest = self.furthest.max(self.at);
        }
        found
    }

    fn word(&mut self) -> Option<String> {
        self.take(|word| (!matches!(word, "(" | ")")).then(|| word.to_string()))
    }

    fn keyword(&mut self, keyword: &str) -> Option<()> {
        self.take(|word| word.eq_ignore_ascii_case(keyword).then_some(()))
    }

    fn one_of(&mut self, words: &[&'static str]) -> Option<&'static str> {
        self.take(|word| words.iter().copied().find(|known| known.eq_ignore_ascii_case(word)))
    }

    fn peek(&self) -> Option<&'a str> {
        self.tokens.get(self.at).map(|(_, word)| *word)
    }

    fn chain(&mut self) -> Option<Condition> {
        let mut left = self.one()?;
        let mut last = None;
        while let Some(word) = self.one_of(&["and", "or"]) {
            let operator_at = self.at - 1;
            let Some(right) = self.one() else {
                self.at = operator_at;
                break;
            };
            left = match (left, word) {
                // A chain of the same operator becomes one list.
                (Condition::All(mut parts), "and") if last == Some("and") => {
                    parts.push(right);
                    Condition::All(parts)
                }
                (Condition::Any(mut parts), "or") if last == Some("or") => {
                    parts.push(right);
                    Condition::Any(parts)
                }
                (left, "and") => Condition::All(vec![left, right]),
                (left, _) => Condition::Any(vec![left, right]),
            };
            last = Some(word);
        }
        Some(left)
    }

    fn one(&mut self) -> Option<Condition> {
        if self.peek() != Some("(") {
            return self.simple();
        }
        self.furthest = self.at;
        if self.depth == MAX_DEPTH {
            return None;
        }
        self.at += 1;
        self.depth += 1;
        let inner = self.chain();
        self.depth -= 1;
        let inner = inner?;
        self.furthest = self.at;
        self.keyword(")")?;
        Some(inner)
    }

    /// The longest matching condition.
    fn simple(&mut self) -> Option<Condition> {
        let start = self.at;
        let mut best: Option<(usize, Condition)> = None;
        for rule in SIMPLE {
            self.at = start;
            if let Some(condition) = rule(self)
                && best.as_ref().is_none_or(|(end, _)| self.at > *end)
            {
                best = Some((self.at, condition));
            }
        }
        let (end, condition) = best?;
        self.at = end;
        Some(condition)
    }

    fn date_compare(&mut self) -> Option<Condition> {
        self.keyword("date")?;
        let operation = self.one_of(&["gt", "lt"])?;
        let date = self.word()?;
        Some(if operation == "gt" { Condition::After(date) } else { Condition::Before(date) })
    }

    fn date_range(&mut self) -> Option<Condition> {
        self.keyword("date")?;
        self.keyword("in_range")?;
        let has_start = self.tokens.get(self.at + 1).is_some_and(|(_, word)| word.eq_ignore_ascii_case("to"));
        let start = if has_start { Some(self.word()?) } else { None };
        self.keyword("to")?;
        let is_duration = self.peek().is_some_and(|word| word.eq_ignore_ascii_case("duration"))
            && self.tokens.get(self.at + 1).is_some_and(|(_, word)| word.contains('='));
        if is_duration {
            self.at += 1;
            return Some(Condition::InRange { start, end: None, duration: self.parts()? });
        }
        Some(Condition::InRange { start, end: Some(self.word()?), duration: Vec::new() })
    }

    fn date_spec(&mut self) -> Option<Condition> {
        self.keyword("date-spec")?;
        Some(Condition::DateSpec(self.parts()?))
    }

    fn parts(&mut self) -> Option<Vec<DatePart>> {
        let part = |word: &str| {
            let (name, value) =
                word.split_once('=').filter(|(name, value)| !name.is_empty() && !value.is_empty())?;
            Some((name.to_string(), value.to_string()))
        };
        let mut found = vec![self.take(part)?];
        while let Some(next) = self.take(part) {
            found.push(next);
        }
        Some(found)
    }

    fn defined(&mut self) -> Option<Condition> {
        let operation = self.one_of(&["defined", "not_defined"])?;
        Some(Condition::Defined { attribute: self.word()?, not: operation == "not_defined" })
    }

    fn compare(&mut self) -> Option<Condition> {
        let attribute = self.word()?;
        let operation = self.one_of(COMPARISONS)?.to_string();
        // A word such as "integer" is always a type. If it comes last, the value is missing.
        let kind = self.one_of(TYPES).map(str::to_string);
        Some(Condition::Compare { attribute, operation, kind, value: self.word()? })
    }

    fn resource(&mut self) -> Option<Condition> {
        self.keyword("resource")?;
        self.take(|word| {
            let mut parts =
                word.split(':').map(|part| Some(part.to_string()).filter(|part| !part.is_empty()));
            let (class, provider, kind) = (parts.next()?, parts.next()?, parts.next()?);
            parts.next().is_none().then_some(Condition::Resource { class, provider, kind })
        })
    }

    fn operation(&mut self) -> Option<Condition> {
        self.keyword("op")?;
        let name = self.word()?;
        let interval = self.take(|word| {
            let interval = word.strip_prefix("interval=")?;
            let unit = interval.trim_start_matches(|c: char| c.is_ascii_digit());
            let is_interval = unit.len() < interval.len() && unit.chars().all(|c| c.is_ascii_alphabetic());
            is_interval.then(|| interval.to_string())
        });
        Some(Condition::Operation { name, interval })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn and_has_the_precedence_of_or() {
        let Ok(Condition::All(parts)) = parse("a eq 1 or b eq 2 and c eq 3") else { panic!() };
        assert!(matches!(parts.as_slice(), [Condition::Any(_), Condition::Compare { .. }]));
        let Ok(Condition::Any(parts)) = parse("a eq 1 or b eq 2 or (c eq 3 and defined d)") else { panic!() };
        assert!(matches!(parts.as_slice(), [_, _, Condition::All(_)]));
    }

    #[test]
    fn the_longest_match_is_parsed() {
        assert!(matches!(parse("date gt 2026-01-01"), Ok(Condition::After(_))));
        assert!(matches!(parse("date gt integer 5"), Ok(Condition::Compare { .. })));
        assert!(matches!(parse("resource ocf::Dummy"), Ok(Condition::Resource { .. })));
        assert!(matches!(parse("op monitor interval=10s"), Ok(Condition::Operation { .. })));
        assert!(matches!(parse("op eq monitor"), Ok(Condition::Compare { .. })));
        assert!(matches!(parse("date in_range to 2026-01-01"), Ok(Condition::InRange { start: None, .. })));
    }

    #[test]
    fn errors_give_the_position() {
        let text = parse("bad=option #uname eq").unwrap_err().to_string();
        assert!(text.contains("column 12\n  bad=option #uname eq\n  -----------^"), "{text}");
        for (wrong, place) in [
            ("a gt integer", "line 1 column 13\n"),
            ("a eq 1 and b", "line 1 column 8\n"),
            ("(a eq 1 or b eq) and defined c", "line 1 column 9\n"),
            ("a eq 1 and (b eq 2 or c", "line 1 column 8\n"),
            ("a eq 1\nand b eq 2 c", "line 2 column 12\n  and b eq 2 c\n  -----------^"),
        ] {
            let text = parse(wrong).unwrap_err().to_string();
            assert!(text.contains(place), "{text}");
        }
        for wrong in
            ["", "a", "a equals b", "(a eq b", "a eq b)", "date-spec", "date in_range a b", "resource x:y"]
        {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
        assert!(parse(&format!("{}a eq b", "(".repeat(1000))).is_err());
    }
}
