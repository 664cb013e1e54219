//! The help of a command or a subcommand, in 80 columns. The man page is formatted from this text.

use pcs::router::wrap;

use crate::definition::{Command, Form, options_of};

const INDENT: usize = 2;

impl Command {
    /// The help of the subcommands that `words` select.
    pub(crate) fn help(&self, words: &[String]) -> String {
        let mut forms = self.forms_after(words);
        if forms.is_empty() {
            forms = self.public_forms().collect();
        }

        let mut sections = match forms[..] {
            [form] => self.sections_of(form),
            _ => self.overview(&forms),
        };
        sections.extend((self.notes)().split("\n\n").map(paragraph));

        let examples = forms.iter().flat_map(|form| form.examples);
        let examples: String =
            examples.map(|example| format!("  relevo {} {example}\n", self.name)).collect();
        sections.push(format!("Examples:\n{examples}"));

        sections.retain(|section| !section.trim().is_empty());
        sections.join("\n")
    }

    fn sections_of(&self, form: &Form) -> Vec<String> {
        let mut sections = vec![self.title(), format!("Usage:\n{}", self.usage(form.usage))];
        sections.extend(form.about.unwrap_or_default().split("\n\n").map(paragraph));
        sections.push(options(form));
        sections
    }

    /// A form without keywords has no page of its own, so its options appear here.
    fn overview(&self, forms: &[&Form]) -> Vec<String> {
        let (plain, named): (Vec<&Form>, Vec<&Form>) =
            forms.iter().partition(|form| form.keywords().is_empty());
        let usages: String = plain.iter().map(|form| self.usage(form.usage)).collect();
        let rows: Vec<_> = named.iter().map(|form| (form.usage.to_string(), form.summary())).collect();

        let mut sections = vec![
            self.title(),
            format!("Usage:\n{usages}{}", self.usage("SUBCOMMAND")),
            format!("Subcommands:\n{}", columns(&rows)),
            format!("For the options of a subcommand: relevo {} SUBCOMMAND --help\n", self.name),
        ];
        sections.extend(plain.into_iter().map(options));
        sections
    }

    fn title(&self) -> String {
        wrap(&format!("relevo {} - {}", self.name, self.about), 0, 0)
    }

    fn usage(&self, operands: &str) -> String {
        wrap(&format!("relevo {} {operands} [OPTIONS]", self.name), INDENT, INDENT)
    }
}

fn options(form: &Form) -> String {
    let rows: Vec<_> = options_of([form]).iter().map(|it| (it.entry().synopsis(' '), it.about)).collect();
    format!("Options:\n{}", columns(&rows))
}

/// Fills a paragraph. The indented lines at its end are kept, or form a table if a tab separates their columns.
fn paragraph(text: &str) -> String {
    let (prose, list) = text.split_once("\n  ").unwrap_or((text, ""));
    let cells = list.lines().map(|line| line.split_once('\t').unwrap_or((line, "")));
    let rows: Vec<_> = cells.map(|(left, right)| (left.trim().to_string(), right)).collect();
    wrap(&prose.replace('\n', " "), 0, 0) + &columns(&rows)
}

fn columns(rows: &[(String, &str)]) -> String {
    let width = rows.iter().map(|(left, _)| left.chars().count()).max().unwrap_or(0);
    let indent = width + 2 * INDENT;

    let mut text = String::new();
    for (left, right) in rows {
        text += format!("  {left:width$}  {}", wrap(right, indent, indent).trim_start()).trim_end();
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use crate::call::{Parsed, parse};

    #[test]
    fn each_page_fits_80_columns_and_has_only_its_own_options() {
        for command in crate::commands() {
            for form in command.public_forms() {
                let words: Vec<String> = form.keywords().into_iter().map(String::from).collect();
                let page = command.help(&words);
                for line in page.lines().chain(command.help(&[]).lines()) {
                    assert!(line.chars().count() <= 80, "{line}");
                }

                for option in command.forms.iter().flat_map(|other| other.options) {
                    let row = format!("\n  {}  ", option.entry().synopsis(' '));
                    assert_eq!(page.contains(&row), form.accepts(option), "{row}\n{page}");
                }
            }
        }
    }

    #[test]
    fn each_form_has_examples_that_select_it() {
        for command in crate::commands() {
            for form in command.public_forms() {
                assert!(!form.examples.is_empty(), "{} {}", command.name, form.usage);
                for example in form.examples {
                    let unquoted = example.split('\'').step_by(2).collect::<Vec<_>>().join("quoted");
                    let words = unquoted.split(' ').take_while(|word| *word != ">").map(Into::into);
                    let parsed = parse(command, words.collect());
                    assert!(
                        matches!(parsed, Ok(Parsed::Run(found, _)) if found.usage == form.usage),
                        "{example}"
                    );
                }
            }
        }
    }
}
