//! Option tables, help texts and parsed command lines.

use std::ffi::OsString;
use std::time::Duration;

use base::ExitCode;
use getopt::{Argument, Error, Parser, Spelling, Syntax, text};
pub use getopt::{Opt, Value};

use crate::{output, xml_result};

/// Shorthand for tables. An empty `about` hides the option from the help.
pub const fn opt(long: &'static str, short: Option<char>, value: Value, about: &'static str) -> Opt {
    Opt { long, short, value, about }
}

/// A tool's name, its description, and its options in titled groups.
#[derive(Debug, Clone, Copy)]
pub struct Tool {
    pub name: &'static str,
    pub about: &'static str,
    /// What follows the options in the usage line.
    pub rest: &'static str,
    pub groups: &'static [(&'static str, &'static [Opt])],
}

/// Options of every tool.
const COMMON: &[Opt] = &[
    opt("help", Some('?'), Value::None, "Show this help"),
    opt("version", Some('$'), Value::None, "Show the version"),
    opt("verbose", Some('V'), Value::None, "Increase verbosity; may be repeated"),
    opt("quiet", Some('Q'), Value::None, ""),
    opt("output-as", None, Value::Required("text|xml"), "Output format"),
    opt("output-to", None, Value::Required("FILE"), "Write the output to this file"),
    opt("text-fancy", None, Value::None, ""),
];

/// Former option names with their current ones. They apply unless the tool has an option of that name.
const OLD_NAMES: &[(&str, &str)] = &[
    ("attr-id", "id"),
    ("attr-name", "name"),
    ("attr-value", "update"),
    ("delete-attr", "delete"),
    ("get-value", "query"),
    ("host-uname", "node"),
    ("node-uname", "node"),
    ("resource-id", "resource"),
    ("uname", "node"),
];

/// The same for short options.
const OLD_LETTERS: &[(char, &str)] =
    &[('h', "help"), ('q', "quiet"), ('Q', "quiet"), ('U', "node"), ('H', "node"), ('v', "update")];

/// Upstream options that have no effect here, with the reason. They are accepted with a warning, so that old scripts keep
/// working.
const WITHOUT_EFFECT: &[(&str, &str, &str)] = &[
    ("cibadmin", "node", "every node applies each change"),
    ("cibadmin", "host", "every node applies each change"),
    ("cibadmin", "no-bcast", "every node applies each change"),
    ("crm_failcount", "id", "a fail count is found by its name"),
    ("crm_failcount", "lifetime", "a fail count always ends with the node's restart"),
    ("crm_attribute", "inhibit-policy-engine", "every change triggers the scheduler"),
    ("crm_ticket", "set-name", "tickets have no attribute sets"),
    ("crm_ticket", "nvpair", "ticket attributes have no IDs"),
];

/// A parsed command line.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Parsed {
    /// Long names with values, in order.
    pub given: Vec<(&'static str, Option<String>)>,
    pub words: Vec<String>,
}

impl Parsed {
    pub fn has(&self, long: &str) -> bool {
        self.given.iter().any(|(name, _)| *name == long)
    }

    pub fn count(&self, long: &str) -> usize {
        self.given.iter().filter(|(name, _)| *name == long).count()
    }

    /// The last value given.
    pub fn value(&self, long: &str) -> Option<&str> {
        self.given.iter().rev().find(|(name, _)| *name == long).and_then(|(_, v)| v.as_deref())
    }

    /// A duration option, such as `30`, `500ms` or `2min`. Zero counts as unset.
    ///
    /// # Errors
    /// The message for an invalid value.
    pub fn time(&self, long: &str) -> Result<Option<Duration>, String> {
        let Some(text) = self.value(long) else { return Ok(None) };
        match base::parse_interval_ms(text) {
            Some(ms) => Ok(Some(Duration::from_millis(ms)).filter(|time| !time.is_zero())),
            None => Err(format!(
                "'{text}' is not a valid duration for --{long}: use for example 30s, 500ms or 5min"
            )),
        }
    }

    /// Warns of each of these options that is given, because it does nothing together with the option `other`.
    pub fn warn_of_no_effect(&self, options: &[&str], other: &str) {
        for option in options.iter().filter(|option| self.has(option)) {
            crate::err(&format!("Warning: --{option} has no effect with --{other}"));
        }
    }

    /// The last of several options that exclude each other.
    pub fn last_of(&self, longs: &[&'static str]) -> Option<&'static str> {
        self.given.iter().rev().map(|(name, _)| *name).find(|name| longs.contains(name))
    }
}

/// Why the tool does not run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Stop {
    /// Print to standard output and exit successfully.
    Show(String),
    /// Print to standard error and exit with this status.
    Fail(String, ExitCode),
}

impl Tool {
    fn all(&self) -> impl Iterator<Item = &'static Opt> {
        let own: &'static [(&'static str, &'static [Opt])] = self.groups;
        own.iter().flat_map(|(_, group)| group.iter()).chain(
            COMMON
                .iter()
                .filter(move |common| !own.iter().any(|(_, g)| g.iter().any(|o| o.long == common.long))),
        )
    }

    /// Uses the wording of GLib's option parser, as upstream does.
    fn refuse(&self, error: Error) -> Stop {
        let text = match error {
            Error::Unknown(typed) | Error::Ambiguous(typed) => {
                let near = match &typed {
                    Spelling::Long(name) => base::nearest(name, self.all().map(|o| o.long)),
                    Spelling::Short(_) => None,
                };
                let hint = near.map(|near| format!(" (did you mean --{near}?)")).unwrap_or_default();
                format!("Unknown option {typed}{hint}")
            }
            Error::MissingValue(_, option) => format!("Missing argument for --{}", option.long),
            other => other.to_string(),
        };
        Stop::Fail(format!("{}: {text}", self.name), ExitCode::USAGE)
    }

    fn read(&self, arguments: Vec<OsString>) -> Result<Parsed, Error> {
        let table: Vec<Opt> = self.all().copied().collect();
        let mut parsed = Parsed::default();
        for argument in Parser::new(&table, Syntax { alias, ..Syntax::ABBREVIATED }, arguments) {
            match argument? {
                Argument::Option(option, value) => {
                    parsed.given.push((option.long, value.map(text).transpose()?))
                }
                Argument::Word(word) => parsed.words.push(text(word)?),
            }
        }
        Ok(parsed)
    }

    /// Parses arguments without the program's name.
    ///
    /// # Errors
    /// [`Stop`] for help, version and invalid options.
    pub fn parse(&self, arguments: Vec<OsString>) -> Result<Parsed, Stop> {
        let parsed = self.read(arguments).map_err(|error| self.refuse(error))?;
        if parsed.has("help") {
            return Err(Stop::Show(self.help()));
        }
        if parsed.has("version") {
            return Err(Stop::Show(pacemaker_client::versions::pacemaker()));
        }
        Ok(parsed)
    }

    /// The help text.
    pub fn help(&self) -> String {
        let mut out = format!("Usage:\n  {} [OPTION…] {}\n\n{}\n", self.name, self.rest, self.about);
        for (title, group) in self.groups {
            let shown: String = group.iter().filter(|o| !o.about.is_empty()).map(line).collect();
            if !shown.is_empty() {
                out.push_str(&format!("\n{title}:\n{shown}"));
            }
        }
        out.push_str("\nGeneral options:\n");
        for option in COMMON.iter().filter(|o| !o.about.is_empty()) {
            out.push_str(&line(option));
        }
        out.truncate(out.trim_end().len());
        out
    }
}

fn alias(typed: &Spelling) -> Option<&'static str> {
    match typed {
        Spelling::Short(letter) => OLD_LETTERS.iter().find(|(old, _)| old == letter).map(|(_, name)| *name),
        // Upstream splits its help into groups: --help-all, --help-output and so on.
        Spelling::Long(name) if name.starts_with("help-") => Some("help"),
        Spelling::Long(name) => OLD_NAMES.iter().find(|(old, _)| old == name).map(|(_, name)| *name),
    }
}

fn line(option: &Opt) -> String {
    format!("  {:<32} {}\n", option.synopsis('='), option.about)
}

/// Parses the arguments and calls `run` with output in the requested format, or prints why the tool does not run.
pub fn start(tool: &Tool, arguments: Vec<OsString>, run: impl FnOnce(&Parsed) -> ExitCode) -> i32 {
    let command = xml_result::command_line(tool.name, &arguments);
    let parsed = match tool.parse(arguments) {
        Ok(parsed) => parsed,
        Err(Stop::Show(text)) => {
            crate::out(&text);
            return ExitCode::OK.0;
        }
        Err(Stop::Fail(text, status)) => {
            crate::err(&text);
            return status.0;
        }
    };
    // A tool that declares this option itself has its own formats.
    let own_formats = tool.groups.iter().any(|(_, group)| group.iter().any(|o| o.long == "output-as"));
    if !own_formats
        && let Err((text, status)) =
            output::begin(&command, parsed.value("output-as"), parsed.value("output-to"))
    {
        crate::err(&format!("{}: {text}", tool.name));
        return status.0;
    }
    let useless = WITHOUT_EFFECT.iter().filter(|(name, option, _)| *name == tool.name && parsed.has(option));
    for (_, option, why) in useless {
        crate::err(&format!("Warning: --{option} has no effect: {why}"));
    }
    let status = run(&parsed);
    output::end(status);
    status.0
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOOL: Tool = Tool {
        name: "t",
        about: "x",
        rest: "",
        groups: &[(
            "Options",
            &[
                opt("resource", Some('r'), Value::Required("ID"), "a"),
                opt("resume", None, Value::None, "b"),
                opt("output-as", None, Value::Required("FORMAT"), "c"),
            ],
        )],
    };

    fn parse(line: &str) -> Result<Parsed, Stop> {
        TOOL.parse(line.split_whitespace().map(OsString::from).collect())
    }

    #[test]
    fn long_short_combined_and_abbreviated_options() {
        for line in ["-r A", "-rA", "--resource A", "--resource=A", "--reso=A"] {
            assert_eq!(parse(line).unwrap().value("resource"), Some("A"), "{line}");
        }
        assert!(matches!(parse("--res"), Err(Stop::Fail(..))));
        assert_eq!(parse("-VV word").unwrap().count("verbose"), 2);
    }

    #[test]
    fn unknown_options_say_so() {
        let refused = |text: &str| Err(Stop::Fail(text.into(), ExitCode::USAGE));
        assert_eq!(parse("--nonsense"), refused("t: Unknown option --nonsense"));
        assert_eq!(parse("--resuorce=A"), refused("t: Unknown option --resuorce (did you mean --resource?)"));
    }

    #[test]
    fn times_are_read_or_refused() {
        let time = |text: &str| parse(&format!("--resource {text}")).unwrap().time("resource");
        assert_eq!(time("500ms"), Ok(Some(Duration::from_millis(500))));
        assert_eq!(time("2"), Ok(Some(Duration::from_secs(2))));
        assert_eq!(time("0"), Ok(None));
        assert!(time("soon").is_err());
    }

    #[test]
    fn names_of_older_versions() {
        assert_eq!(parse("--resource-id=A").unwrap().value("resource"), Some("A"));
        assert!(parse("-q").unwrap().has("quiet") && parse("-Q").unwrap().has("quiet"));
        for help in ["-h", "-?", "--help", "--help-all", "--help-output"] {
            assert!(matches!(parse(help), Err(Stop::Show(_))), "{help}");
        }
        // The tool has no --node option for it to stand for.
        assert!(parse("--uname=n1").is_err());
    }
}
