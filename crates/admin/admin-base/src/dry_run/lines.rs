//! The differences that a change makes to a file, with secrets masked.

use cib_model::secrets::Secrets;
use event_log::Mask;

/// The number of unchanged lines shown around a change.
const CONTEXT_LINES: usize = 2;

/// A sentence about the named file, followed by its changed lines. `old` is `None` if it does not exist yet.
pub fn change(name: &str, old: Option<&str>, new: &str) -> String {
    change_with(name, old, new, &Secrets::default())
}

/// The same for a CIB, whose agents may mark parameters as private.
pub fn change_with(name: &str, old: Option<&str>, new: &str, secrets: &Secrets) -> String {
    let verb = match old {
        Some(old) if old.trim_end() == new.trim_end() => return format!("{name} is unchanged."),
        Some(_) => "changes",
        None => "is created",
    };
    // A missing final newline is not worth showing as a change.
    let whole = |text: &str| text.trim_end().lines().map(|line| format!("{line}\n")).collect::<String>();
    let (old, new) = (whole(old.unwrap_or_default()), whole(new));
    let lines = base::diff::unified(&old, &new, CONTEXT_LINES);

    let mut mask = Mask::default();
    mask.add_names(secrets.private.iter().cloned());
    lines
        .lines()
        .map(|line| mask.apply_to_line(line))
        .fold(format!("{name} {verb}:"), |text, line| format!("{text}\n{line}"))
}

/// The same for a file with keys or tokens.
pub fn secret(name: &str) -> String {
    format!("{name} is written; its content is not shown.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_private_parameter_is_shown_without_its_values() {
        let pair = |value: &str| format!("<nvpair name=\"licence\" value=\"{value}\"/>");
        let secrets = Secrets { private: ["licence".to_string()].into() };
        let text = change_with("It", Some(&pair("hush1")), &pair("hush2"), &secrets);
        assert!(text.contains("+<nvpair name=\"licence\"") && !text.contains("hush"), "{text}");
    }

    #[test]
    fn changed_lines_are_shown_and_secrets_are_not() {
        let old = "totem {\n  key: hush\n  token: 1000\n}\n<nvpair value=\"hush\" name=\"api_key\"/>\n";
        let new = old.replace("1000", "4000") + "<nvpair id=\"p\" name=\"passwd\" value=\"hush\"/>";
        let text = change("It", Some(old), &new);
        assert!(text.starts_with("It changes:\n") && !text.contains("hush"), "{text}");
        for line in
            ["-  token: 1000", "+  token: 4000", "+<nvpair id=\"p\" name=\"passwd\" value=\"********\"/>"]
        {
            assert!(text.lines().any(|shown| shown == line), "{line}\n{text}");
        }
        assert_eq!(change("It", Some(old), old.trim_end()), "It is unchanged.");
        assert!(change("It", None, "a").starts_with("It is created:\n"));
    }
}
