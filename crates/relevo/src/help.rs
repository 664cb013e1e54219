//! `relevo --help` and `relevo help COMMAND`.

use std::ffi::OsString;

/// The commands that the crate `cli` does not define.
const OTHER_COMMANDS: [(&str, &str); 2] =
    [("lab", "Run a test cluster on this machine"), ("help", "Show the help of a command")];

const INTRODUCTION: &str = "\
Usage: relevo COMMAND|PROGRAM [ARGUMENTS…]

Getting started (docs/getting-started.md, installed in /usr/share/doc/relevo):
  1. Try it on this machine:  relevo lab tour
  2. Install it on two hosts: docs/how-to/install.md
  3. Create a cluster:        relevo vip add ADDRESS --nodes A,B --check URL
                              (or --service UNIT, to follow a systemd service)
  4. Test the failover:       switch one host off, and run relevo status
  5. Be notified:             relevo notify add chat URL
";

/// The user-facing subcommands, with their descriptions.
pub fn own_commands() -> impl Iterator<Item = (&'static str, &'static str)> {
    cli::commands().map(|command| (command.name, command.about)).chain(OTHER_COMMANDS)
}

pub fn main(words: Vec<OsString>) -> i32 {
    let name = words.first().map_or("help".into(), |word| word.to_string_lossy());
    let arguments = words.iter().skip(1).cloned().chain(["--help".into()]).collect();
    match (cli::find(&name), &*name) {
        (Some(command), _) => return cli::run(command, arguments, Vec::new()),
        (None, "help" | "--help" | "-h") => sys::out!("{}", usage()),
        (None, "lab") => return lab::main(arguments),
        (None, _) => {
            sys::errln!("relevo help: '{name}' is not one of Relevo's own commands (relevo help lists them)");
            return crate::USAGE.into();
        }
    }
    0
}

pub fn usage() -> String {
    let mut text = INTRODUCTION.to_owned();
    for (task, commands) in cli::COMMANDS {
        text.push_str(&group(task, commands.iter().map(|command| (command.name, command.about))));
    }
    text.push_str(&group("Learn", OTHER_COMMANDS.into_iter()));

    let names: Vec<&str> = crate::names().collect();
    let programs = pcs::router::wrap(&names.join(" "), 2, 2);
    format!("{text}\nPrograms, which also run through a link with their name:\n{programs}")
}

fn group(task: &str, commands: impl Iterator<Item = (&'static str, &'static str)>) -> String {
    let lines: Vec<String> = commands.map(|(name, about)| format!("  {name:15}{about}")).collect();
    format!("\n{task}:\n{}\n", lines.join("\n"))
}
