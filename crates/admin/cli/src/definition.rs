//! The definition of a command.

use crate::{Call, Exit};

#[derive(Debug)]
pub struct Command {
    pub name: &'static str,
    pub about: &'static str,
    pub(crate) forms: &'static [Form],
    /// The paragraphs in the help of all its forms.
    pub(crate) notes: fn() -> String,
}

/// One way to call a command.
#[derive(Debug)]
pub(crate) struct Form {
    /// Keywords in lower case, then operands in upper case. `[X]` is optional, and `X…` may be repeated.
    pub usage: &'static str,
    /// One line, which paragraphs may follow. `None` hides a form that only the daemon calls.
    pub about: Option<&'static str>,
    /// The arguments after the name of the command.
    pub examples: &'static [&'static str],
    pub options: &'static [Opt],
    pub run: fn(&Call) -> Exit,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Opt {
    pub long: &'static str,
    pub short: Option<char>,
    /// The name of its value in the help.
    pub value: Option<&'static str>,
    /// A second value is refused, because ignoring one would change the cluster in a way that was not asked for.
    pub is_single: bool,
    pub about: &'static str,
}

pub(crate) const JSON: Opt = Opt::flag("json", "Print JSON; docs/reference/json.md describes the fields");
/// Accepted wherever [`JSON`] is.
pub(crate) const OUTPUT_AS: Opt = Opt::value("output-as", "FORMAT", "text (default) or json");
pub(crate) const HELP: Opt = Opt::flag("help", "Show this help").short('h');
pub(crate) const YES: Opt = Opt::flag("yes", "Do not ask for confirmation").short('y');

impl Opt {
    pub const fn flag(long: &'static str, about: &'static str) -> Opt {
        Opt { long, short: None, value: None, is_single: false, about }
    }

    pub const fn value(long: &'static str, name: &'static str, about: &'static str) -> Opt {
        Opt { value: Some(name), ..Opt::flag(long, about) }
    }

    pub const fn single(long: &'static str, name: &'static str, about: &'static str) -> Opt {
        Opt { is_single: true, ..Opt::value(long, name, about) }
    }

    pub const fn short(self, letter: char) -> Opt {
        Opt { short: Some(letter), ..self }
    }

    /// The entry for the parser's table.
    pub fn entry(&self) -> getopt::Opt {
        let value = self.value.map_or(getopt::Value::None, getopt::Value::Required);
        getopt::Opt { long: self.long, short: self.short, value, about: self.about }
    }
}

/// The keyword that a word of a usage stands for, unless it is an operand.
fn keyword(word: &str) -> Option<&str> {
    let bare = word.trim_matches(['[', ']']);
    bare.starts_with(char::is_lowercase).then_some(bare)
}

impl Form {
    /// The first line of the description.
    pub fn summary(&self) -> &'static str {
        self.about.and_then(|about| about.lines().next()).unwrap_or_default()
    }

    pub fn keywords(&self) -> Vec<&'static str> {
        self.usage.split_whitespace().map_while(keyword).collect()
    }

    /// The operands among `words`, if the words have this form.
    pub fn operands(&self, words: &[String]) -> Option<Vec<String>> {
        let mut rest = words.iter().cloned().peekable();
        let mut operands = Vec::new();

        for expected in self.usage.split_whitespace() {
            let keyword = keyword(expected);
            match rest.next_if(|word| keyword.is_none_or(|keyword| keyword == word)) {
                Some(word) if keyword.is_none() => operands.push(word),
                None if !expected.starts_with('[') => return None,
                _ => {}
            }
            if expected.contains('…') {
                operands.extend(rest.by_ref());
            }
        }

        rest.next().is_none().then_some(operands)
    }

    pub fn accepts(&self, option: &Opt) -> bool {
        self.options.contains(option) || (*option == OUTPUT_AS && self.options.contains(&JSON))
    }
}

/// The options of these forms, each once.
pub(crate) fn options_of<'a>(forms: impl IntoIterator<Item = &'a Form>) -> Vec<Opt> {
    let mut all = Vec::new();
    for option in forms.into_iter().flat_map(|form| form.options) {
        if all.contains(option) {
            continue;
        }
        all.push(*option);
        if *option == JSON {
            all.push(OUTPUT_AS);
        }
    }

    all.push(HELP);
    all
}

impl Command {
    pub(crate) fn public_forms(&self) -> impl Iterator<Item = &'static Form> {
        self.forms.iter().filter(|form| form.about.is_some())
    }

    /// The public forms whose keywords agree with the words so far. A keyword is never taken for an operand.
    pub(crate) fn forms_after(&self, words: &[String]) -> Vec<&'static Form> {
        let agrees = |form: &&Form| form.keywords().iter().zip(words).all(|(keyword, word)| keyword == word);
        let mut forms: Vec<&Form> = self.public_forms().filter(agrees).collect();

        if !words.is_empty() && forms.iter().any(|form| !form.keywords().is_empty()) {
            forms.retain(|form| !form.keywords().is_empty());
        }
        forms
    }
}
