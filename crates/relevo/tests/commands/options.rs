//! Each option of a command that changes the CIB has an effect, is answered with a warning, or is listed with the reason why
//! a CIB file cannot show its effect. The options come from the programs' own tables, so a new one fails this test until
//! `options.txt` has a line for it.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::common::PROGRAM;

const CASES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/commands/options.txt");
const CIB: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/commands/options.xml");

/// The levels of `crm` that change the CIB.
const CRM_LEVELS: [&str; 5] = ["configure", "maintenance", "node", "resource", "site"];
const WARNING: &str = "has no effect";

/// A command and one of its options.
type Accepted = (String, String);

enum Claim<'a> {
    /// With these arguments, the option changes the resulting CIB.
    Effect(&'a str),
    /// With these arguments, the option changes nothing, and the command says so.
    Warning(&'a str),
    Reason,
}

/// A line of `options.txt`.
struct Line<'a> {
    commands: Vec<&'a str>,
    options: Vec<&'a str>,
    claim: Claim<'a>,
}

impl<'a> Line<'a> {
    fn parse(text: &'a str) -> Line<'a> {
        let fields: Vec<&str> = text.split(" | ").collect();
        let [commands, options, claim] = fields[..] else { panic!("expected three fields: {text}") };
        let claim = match claim.split_once(": ") {
            Some(("warning", arguments)) => Claim::Warning(arguments),
            Some(("reason", _)) => Claim::Reason,
            _ => Claim::Effect(claim),
        };
        Line { commands: commands.split(", ").collect(), options: options.split(' ').collect(), claim }
    }

    /// Only a reason can stand for the subcommands of a command, or for all options.
    fn covers(&self, (command, option): &Accepted) -> bool {
        let is_reason = matches!(self.claim, Claim::Reason);
        let is_command = |own: &&str| own == command || is_reason && command.starts_with(&format!("{own} "));
        let is_option = |own: &&str| own == option || is_reason && *own == "*";
        self.commands.iter().any(is_command) && self.options.iter().any(is_option)
    }
}

fn lines(text: &str) -> Vec<Line<'_>> {
    text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(Line::parse).collect()
}

/// The options in the table of each command, and the words such as `lifetime=` in its synopsis.
fn of_pcs() -> Vec<Accepted> {
    let mut all = Vec::new();
    for command in pcs::cmd::TABLES.iter().copied().flatten() {
        let words = command.synopsis.split_inclusive('=').filter(|part| part.ends_with('='));
        let keywords = words.filter_map(|part| part.rsplit([' ', '[', '(', '|']).next());
        let keywords = keywords.filter(|word| word.starts_with(char::is_lowercase) && !word.contains('>'));
        for option in command.options.iter().copied().chain(keywords).filter(|option| *option != "-f") {
            all.push((format!("pcs {}", command.path), option.to_string()));
        }
    }
    all
}

fn of_tools() -> Vec<Accepted> {
    let mut all = Vec::new();
    for tool in tools::EDITORS {
        let options = tool.groups.iter().flat_map(|(_, group)| *group);
        all.extend(options.map(|option| (tool.name.to_string(), format!("--{}", option.long))));
    }
    all
}

/// The words in the optional parts of each command's usage.
fn of_crm() -> Vec<Accepted> {
    let section = |topic: &[&str], title: &str| {
        let output = Command::new(PROGRAM).args(["crm", "help"]).args(topic).output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        let (_, rest) = text.split_once(title).unwrap_or_else(|| panic!("{topic:?} has no {title}"));
        rest.split("\n\n").next().unwrap().to_string()
    };

    let mut all = Vec::new();
    for level in CRM_LEVELS {
        for name in section(&[level], "Commands:\n").lines().filter_map(|line| line.split_whitespace().next())
        {
            let usage = section(&[level, name], "Usage:\n");
            let optional = usage.split('[').skip(1).filter_map(|part| part.split(']').next());
            let words = optional.flat_map(|part| part.split([' ', '|', '\n', '{', '}']));
            let words = words.filter(|word| word.contains(char::is_alphabetic));
            all.extend(words.map(|word| (format!("crm {level} {name}"), word.trim_end_matches('.').into())));
        }
    }
    all
}

#[test]
fn each_option_is_listed() {
    let text = std::fs::read_to_string(CASES).unwrap();
    let lines = lines(&text);
    let accepted = BTreeSet::from_iter([of_pcs(), of_tools(), of_crm()].concat());

    let missing = accepted.iter().filter(|one| !lines.iter().any(|line| line.covers(one)));
    let missing: Vec<String> = missing.map(|(command, option)| format!("{command} | {option}")).collect();
    assert!(missing.is_empty(), "options.txt has no line for:\n{}", missing.join("\n"));

    for line in &lines {
        for option in line.options.iter().filter(|option| **option != "*") {
            let exists = accepted.iter().any(|one| one.1 == *option && line.covers(one));
            assert!(exists, "{:?} has no option {option}", line.commands);
        }
    }
}

struct Outcome {
    is_success: bool,
    errors: String,
    cib: String,
}

/// A CIB without what differs between any two runs: the counters of the root, and the time at which a lifetime ends.
fn comparable(text: &str) -> String {
    let mut doc = xml::Document::parse(text).unwrap();
    let dates = doc.root_element().descendants().filter(|element| element.name() == "date_expression");
    for date in Vec::from_iter(dates.map(xml::Element::id)) {
        doc.remove_attr(date, "end");
    }
    doc.root_element().children().map(|section| doc.node_to_pretty(section.id())).collect()
}

fn run(directory: &Path, line: &str) -> Outcome {
    let text = std::fs::read_to_string(CIB).unwrap();
    let other = text.replace("\"old\"", "\"new\"");
    for (name, content) in [
        ("cib.xml", text.as_str()),
        ("same.xml", &text),
        ("other.xml", &other),
        ("older.xml", &other.replace(" epoch=\"1\"", " epoch=\"0\"")),
        ("node.xml", "<node id='4' uname='n4'/>"),
        ("changed.xml", "<node id='2' uname='n2' description='new'/>"),
    ] {
        std::fs::write(directory.join(name), content).unwrap();
    }

    let file = directory.join("cib.xml");
    let mut command = Command::new(PROGRAM);
    command.args(line.split_whitespace()).current_dir(directory).stdin(Stdio::null());
    if line.starts_with("pcs ") {
        command.args(["-f", "cib.xml"]);
    }
    let output = command.env("CIB_file", &file).env("HOME", directory).output().unwrap();

    let cib = comparable(&std::fs::read_to_string(&file).unwrap());
    Outcome { is_success: output.status.success(), errors: String::from_utf8(output.stderr).unwrap(), cib }
}

/// What is wrong with the claim about one option of one command.
fn fault(command: &str, option: &str, arguments: &str, is_warned: bool) -> Option<String> {
    let (before, rest) = arguments.split_once('{').unwrap();
    let (value, after) = rest.split_once('}').unwrap();
    let name = if option.starts_with('<') { "" } else { option };
    let line = format!("{command} {before}{name}{value}{after}");

    let directory = tempfile::tempdir().unwrap();
    let with = run(directory.path(), &line);
    let without = run(directory.path(), &format!("{command} {before}{after}"));
    let has_warning = with.errors.matches(WARNING).count() > without.errors.matches(WARNING).count();

    let fault = match (with.is_success, with.cib != without.cib, has_warning) {
        (false, ..) => "it fails",
        (_, false, false) => "the option is silently ignored",
        (_, true, true) => "the warning is wrong",
        (_, true, false) if is_warned => "the option has an effect",
        (_, false, true) if !is_warned => "the option has no effect",
        _ => return None,
    };
    Some(format!("{line}: {fault}\n{}", with.errors))
}

#[test]
fn each_option_has_its_effect_or_a_warning() {
    let text = std::fs::read_to_string(CASES).unwrap();
    let mut faults = Vec::new();
    let mut cases = 0;
    for line in lines(&text) {
        let (arguments, is_warned) = match line.claim {
            Claim::Effect(arguments) => (arguments, false),
            Claim::Warning(arguments) => (arguments, true),
            Claim::Reason => continue,
        };
        for command in &line.commands {
            faults.extend(
                line.options.iter().filter_map(|option| fault(command, option, arguments, is_warned)),
            );
            cases += line.options.len();
        }
    }
    assert!(cases > 0 && faults.is_empty(), "{} of {cases} cases:\n{}", faults.len(), faults.join("\n"));
}
