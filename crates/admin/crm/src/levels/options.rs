//! The `options` level, which changes the user's preferences.

use crate::Error;
use crate::command::{Command, Level};
use crate::completion::{Request, choice};
use crate::settings::{OPTIONS, SettingError};
use crate::shell::Shell;

/// A command that sets one option.
macro_rules! preference {
    ($name:literal, $option:literal, $syntax:literal, $summary:literal) => {
        Command::new($name, $syntax, $summary, |shell, words| set(shell, $option, &words.concat()))
            .arguments(1, 1)
            .completes(&[|_| values($option)])
    };
}

pub(super) static LEVEL: Level = Level::new(
    "options",
    "User preferences",
    &[
        Command::new("show", "[all | <option>]", "Show the preferences", show).aliases(&["list"]).arguments(0, 1).completes(&[names]),
        Command::new("set", "<section>.<name> <value>", "Set a preference", |shell, words| match words {
            [name, value] => set(shell, &name.to_ascii_lowercase(), value),
            _ => Err(Error::BadArguments),
        })
        .arguments(2, 2)
        .completes(&[names, |request| values(&request.before.concat())])
        .details("In a session, a preference lasts until the session ends, unless it is saved. A single\ncommand such as 'crm options editor vim' saves it at once."),
        Command::new("save", "", "Save the preferences to ~/.config/crm/crm.conf", |shell, _| shell.settings.save()).arguments(0, 0),
        Command::new("reset", "", "Return to the default preferences", reset).arguments(0, 0),
        preference!("editor", "core.editor", "<program>", "Set the editor"),
        preference!("pager", "core.pager", "<program>", "Set the pager"),
        preference!("output", "color.style", "plain|color|color-always|uppercase", "Set the output style"),
        preference!("wait", "core.wait", "yes|no", "Wait for the cluster after each change"),
        preference!("skill-level", "core.skill_level", "operator|administrator|expert", "Restrict the available commands")
            .aliases(&["skill_level"])
            .details("This guards against mistakes. It is not access control; use ACLs for that."),
        preference!("sort-elements", "core.sort_elements", "yes|no", "Sort the objects that 'configure show' prints").aliases(&["sort_elements"]),
        preference!("check-frequency", "core.check_frequency", "always|on-verify|never", "Set when the configuration is checked").aliases(&["check_frequency"]),
        preference!("check-mode", "core.check_mode", "strict|relaxed", "Set whether failed checks are errors").aliases(&["check_mode"]),
        preference!("manage-children", "core.manage_children", "ask|never|always", "Set whether a group's meta attributes override those of its members")
            .aliases(&["manage_children"]),
        preference!("add-quotes", "core.add_quotes", "yes|no", "Accepted for compatibility; has no effect").aliases(&["add_quotes"]),
        preference!("colorscheme", "color.colorscheme", "<colors>", "Accepted for compatibility; has no effect"),
        Command::refused("user", "run the shell as that user, with 'sudo -u USER crm'"),
    ],
);

fn names(_: &Request<'_>) -> Vec<String> {
    OPTIONS.iter().map(|option| option.name.into()).collect()
}

fn values(name: &str) -> Vec<String> {
    OPTIONS.iter().filter(|option| option.name == name).flat_map(|option| choice(option.choices)).collect()
}

fn set(shell: &mut Shell, name: &str, value: &str) -> Result<(), Error> {
    shell.settings.set(name, value)?;
    apply(shell)
}

fn reset(shell: &mut Shell, _: &[String]) -> Result<(), Error> {
    shell.settings.reset();
    apply(shell)
}

/// A change by a single command is saved, because it would otherwise end with the process.
fn apply(shell: &mut Shell) -> Result<(), Error> {
    shell.apply_settings();
    if shell.interactive || shell.is_script { Ok(()) } else { shell.settings.save() }
}

fn show(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let mut options = shell.settings.list(!words.is_empty());
    if let Some(part) = words.first().filter(|word| *word != "all") {
        options.retain(|name, _| name.starts_with(part) || name.ends_with(part));
        if options.is_empty() {
            return Err(SettingError::Unknown(part.clone()).into());
        }
    }
    shell.page(&options.iter().map(|(name, value)| format!("{name} = {value}\n")).collect::<String>())
}
