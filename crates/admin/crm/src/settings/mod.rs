//! The user's preferences: `/etc/crm/crm.conf`, `~/.config/crm/crm.conf`, the `options` level and `crm -o`.

mod file;

use std::collections::{BTreeMap, BTreeSet};

use std::path::{Path, PathBuf};

use crate::Error;
use crate::command::Skill;
use crate::output::warn;

const SYSTEM_FILE: &str = "/etc/crm/crm.conf";

/// The sections of crmsh's file. Their options that are not in [`OPTIONS`] are kept, but have no effect.
const SECTIONS: &[&str] = &["core", "path", "color", "report"];
const BOOLEAN: &[&str] = &["yes", "no", "true", "false", "on", "off", "1", "0"];

/// The options that have an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Key {
    Editor,
    Pager,
    SkillLevel,
    SortElements,
    CheckFrequency,
    CheckMode,
    Wait,
    ManageChildren,
    Force,
    ObscurePattern,
    ReportOptions,
    Hosts,
    NoGeneratedKeys,
    SchedulerInputs,
    Style,
    ReportFrom,
    ReportCompress,
    ReportExtraLogs,
    ReportReplace,
    ReportSingleNode,
    SanitizeRule,
}

/// The declaration of an option.
pub(crate) struct Definition {
    key: Key,
    /// `section.name`
    pub name: &'static str,
    default: &'static str,
    /// The allowed values; empty if any text is allowed.
    pub choices: &'static [&'static str],
}

const fn option(
    key: Key,
    name: &'static str,
    default: &'static str,
    choices: &'static [&'static str],
) -> Definition {
    Definition { key, name, default, choices }
}

pub(crate) const OPTIONS: &[Definition] = &[
    option(Key::Editor, "core.editor", "$EDITOR", &[]),
    option(Key::Pager, "core.pager", "$PAGER", &[]),
    option(Key::SkillLevel, "core.skill_level", "expert", &["operator", "administrator", "expert"]),
    option(Key::SortElements, "core.sort_elements", "yes", BOOLEAN),
    option(Key::CheckFrequency, "core.check_frequency", "always", &["always", "on-verify", "never"]),
    option(Key::CheckMode, "core.check_mode", "strict", &["strict", "relaxed"]),
    option(Key::Wait, "core.wait", "no", BOOLEAN),
    option(Key::ManageChildren, "core.manage_children", "ask", &["ask", "never", "always"]),
    option(Key::Force, "core.force", "no", BOOLEAN),
    option(Key::ObscurePattern, "core.obscure_pattern", "passw*", &[]),
    option(Key::ReportOptions, "core.report_tool_options", "", &[]),
    option(Key::Hosts, "core.hosts", "", &[]),
    option(Key::NoGeneratedKeys, "core.no_generating_ssh_key", "no", BOOLEAN),
    option(Key::SchedulerInputs, "path.pe_state_dir", "/var/lib/pacemaker/pengine", &[]),
    option(Key::Style, "color.style", "color", &["plain", "color", "color-always", "uppercase"]),
    option(Key::ReportFrom, "report.from_time", "-12H", &[]),
    option(Key::ReportCompress, "report.compress", "yes", BOOLEAN),
    option(Key::ReportExtraLogs, "report.collect_extra_logs", "/etc/crm/crm.conf /etc/crm/profiles.yml", &[]),
    option(Key::ReportReplace, "report.remove_exist_dest", "no", BOOLEAN),
    option(Key::ReportSingleNode, "report.single_node", "no", BOOLEAN),
    option(Key::SanitizeRule, "report.sanitize_rule", "", &[]),
];

#[derive(Debug, thiserror::Error)]
pub enum SettingError {
    #[error("unknown option '{0}'; 'crm options show all' lists the options")]
    Unknown(String),
    #[error("'{value}' is not a valid value for {name}; use one of: {}", .choices.join(", "))]
    BadValue { name: &'static str, value: String, choices: &'static [&'static str] },
    #[error("the value of {0} must not contain a line break")]
    LineBreak(String),
    #[error("{}: {reason}", .path.display())]
    Unreadable { path: PathBuf, reason: String },
    #[error("the preferences cannot be saved because HOME is not set")]
    NoHome,
}

/// Values by `section.name`.
type Values = BTreeMap<String, String>;

#[derive(Debug, Default)]
pub(crate) struct Settings {
    system: Values,
    /// The user's file with the changes of this session.
    user: Values,
    /// The options that this session has set or reset, which `save` writes.
    changed: BTreeSet<String>,
    /// From the command line. These are never saved: `crm --force options ...` must not make force permanent.
    overrides: Values,
}

/// The directory `crm` below an XDG base directory.
pub(crate) fn user_directory(variable: &str, default: &str) -> Option<PathBuf> {
    let directory = |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    Some(directory(variable).or_else(|| Some(directory("HOME")?.join(default)))?.join("crm"))
}

fn user_file() -> Option<PathBuf> {
    Some(user_directory("XDG_CONFIG_HOME", ".config")?.join("crm.conf"))
}

fn read(path: &Path) -> Result<Values, SettingError> {
    let unreadable = |reason: String| SettingError::Unreadable { path: path.into(), reason };
    let bytes = match sys::file::read_input(path) {
        Ok(bytes) => bytes,
        Err(_) if !path.is_file() => return Ok(Values::new()),
        Err(error) => return Err(unreadable(error.to_string())),
    };
    let mut parser = configparser::ini::Ini::new();
    parser.set_multiline(true);
    parser.set_inline_comment_symbols(Some(&[]));
    let text = String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').to_string();
    let mut values = Values::new();
    for (section, options) in parser.read(text).map_err(unreadable)? {
        values.extend(
            options.into_iter().map(|(name, value)| (format!("{section}.{name}"), value.unwrap_or_default())),
        );
    }
    Ok(values)
}

/// Checks a value, and warns if its option has no effect.
fn check(name: &str, value: &str) -> Result<(), SettingError> {
    if value.contains(['\n', '\r']) {
        return Err(SettingError::LineBreak(name.into()));
    }
    let Some(option) = OPTIONS.iter().find(|option| option.name == name) else {
        let is_word =
            |word: &str| !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        if !name.split_once('.').is_some_and(|(section, rest)| SECTIONS.contains(&section) && is_word(rest)) {
            return Err(SettingError::Unknown(name.into()));
        }
        warn(&format!("the option {name} has no effect in this shell"));
        return Ok(());
    };
    let parts = if option.key == Key::Style { value.split(',').collect() } else { vec![value] };
    let is_allowed =
        |part: &&str| option.choices.iter().any(|choice| choice.eq_ignore_ascii_case(part.trim()));
    if option.choices.is_empty() || parts.iter().all(is_allowed) {
        return Ok(());
    }
    Err(SettingError::BadValue { name: option.name, value: value.into(), choices: option.choices })
}

/// The first of these programs that is installed.
fn installed(programs: &[&str]) -> Option<String> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let exists = |name: &&&str| std::env::split_paths(&path).any(|directory| directory.join(name).is_file());
    programs.iter().find(exists).map(ToString::to_string)
}

impl Settings {
    pub fn load() -> Result<Settings, SettingError> {
        let user = user_file().map(|path| read(&path)).transpose()?.unwrap_or_default();
        Ok(Settings { system: read(Path::new(SYSTEM_FILE))?, user, ..Settings::default() })
    }

    fn value(&self, name: &str) -> Option<&str> {
        [&self.overrides, &self.user, &self.system]
            .into_iter()
            .find_map(|values| values.get(name))
            .map(String::as_str)
    }

    pub fn text(&self, key: Key) -> &str {
        let option = OPTIONS.iter().find(|option| option.key == key);
        option.map_or("", |option| self.value(option.name).unwrap_or(option.default))
    }

    pub fn flag(&self, key: Key) -> bool {
        cib_model::text::is_true(Some(self.text(key)))
    }

    pub fn skill(&self) -> Skill {
        match self.text(Key::SkillLevel).to_ascii_lowercase().as_str() {
            "operator" => Skill::Operator,
            "administrator" => Skill::Administrator,
            _ => Skill::Expert,
        }
    }

    /// A command line for `sh`. A value such as `$PAGER` names an environment variable.
    fn program(&self, key: Key) -> Option<String> {
        let text = self.text(key);
        let command = text.strip_prefix('$').map_or(Some(text.into()), |name| std::env::var(name).ok());
        command.filter(|command| !command.is_empty())
    }

    /// The editor's command line, for `sh`.
    pub fn editor(&self) -> String {
        let visual = || std::env::var("VISUAL").ok().filter(|command| !command.is_empty());
        let found =
            self.program(Key::Editor).or_else(visual).or_else(|| installed(&["vim", "vi", "emacs", "nano"]));
        found.unwrap_or_else(|| "vi".into())
    }

    pub fn pager(&self) -> Option<String> {
        self.program(Key::Pager).or_else(|| installed(&["less", "more"]))
    }

    pub fn set(&mut self, name: &str, value: &str) -> Result<(), SettingError> {
        check(name, value)?;
        self.overrides.remove(name);
        self.changed.insert(name.into());
        self.user.insert(name.into(), value.into());
        Ok(())
    }

    pub fn set_for_session(&mut self, name: &str, value: &str) -> Result<(), SettingError> {
        check(name, value)?;
        self.overrides.insert(name.into(), value.into());
        Ok(())
    }

    /// The options that are set somewhere, and with `defaults` all others too.
    pub fn list(&self, defaults: bool) -> BTreeMap<&str, &str> {
        let defaults = OPTIONS.iter().filter(|_| defaults).map(|option| (option.name, option.default));
        let set = [&self.system, &self.user, &self.overrides].into_iter().flatten();
        defaults.chain(set.map(|(name, value)| (name.as_str(), value.as_str()))).collect()
    }

    pub fn reset(&mut self) {
        self.changed.extend(std::mem::take(&mut self.user).into_keys());
    }

    /// Writes the options that this session has changed to the user's file, and leaves the rest of it as it is.
    pub fn save(&mut self) -> Result<(), Error> {
        let path = user_file().ok_or(SettingError::NoHome)?;
        // A file that cannot be read is not overwritten.
        let stored = read(&path)?;
        let names = std::mem::take(&mut self.changed);
        let changes: Vec<(&str, Option<&str>)> = names
            .iter()
            .filter(|name| stored.get(*name) != self.user.get(*name))
            .map(|name| (name.as_str(), self.user.get(name).map(String::as_str)))
            .collect();
        if changes.is_empty() {
            return Ok(());
        }
        file::change(&path, &changes).map_err(|error| Error::at(path.display(), error))
    }
}
