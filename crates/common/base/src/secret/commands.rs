//! Secrets in the command lines that users store, such as health checks.
//!
//! No list of options can be complete. Logs and reports, which leave the site, therefore keep only the program. Output that
//! is meant to be edited or applied again loses the password options of common clients.

use std::borrow::Cow;
use std::ops::Range;

use super::{HIDDEN_VALUE, QUOTES, argument_rest, shifted, shown_value, split_last_name, split_last_quote};

/// The parameters and options with which Relevo's agents and `relevo vip` take a command.
const COMMAND_NAMES: [&str; 13] = [
    "check",
    "require",
    "on_gain",
    "on_loss",
    "master",
    "backup",
    "fault",
    "stop",
    "notify_master",
    "notify_backup",
    "notify_fault",
    "notify_stop",
    "cmdline_options",
];
/// Other agents end the names of such parameters with one of these words.
const COMMAND_WORDS: [&str; 5] = ["command", "cmd", "cmdline", "script", "hook"];

/// The beginnings of the names of clients, with the short options that take a password.
const CLIENTS: [(&str, &[&str]); 17] = [
    ("mysql", &["-p"]),
    ("mariadb", &["-p"]),
    ("redis-cli", &["-a"]),
    ("valkey-cli", &["-a"]),
    ("keydb-cli", &["-a"]),
    ("mongo", &["-p"]),
    ("cqlsh", &["-p"]),
    ("sqlcmd", &["-P"]),
    ("rabbitmqadmin", &["-p"]),
    ("mosquitto_", &["-P"]),
    ("ldap", &["-w"]),
    ("snmp", &["-c", "-A", "-X"]),
    ("ipmitool", &["-P"]),
    ("sshpass", &["-p"]),
    ("check_mysql", &["-p"]),
    ("check_pgsql", &["-p"]),
    ("check_http", &["-a"]),
];
/// These clients prompt for the password unless it is attached to the option, and take the next word as a database.
const ATTACHING_CLIENTS: [&str; 2] = ["mysql", "mariadb"];

/// Whether a parameter or option with this name holds a command line.
#[must_use]
pub fn is_command_name(name: &str) -> bool {
    let name = name.trim_start_matches('-').to_ascii_lowercase().replace('-', "_");
    let last_word = name.rsplit('_').next().unwrap_or_default();
    COMMAND_NAMES.contains(&name.as_str()) || COMMAND_WORDS.contains(&last_word)
}

/// The place of the arguments in a command line. That is all of it if it begins with an option or a variable.
#[must_use]
pub fn command_arguments(command: &str) -> Option<Range<usize>> {
    let command = command.trim_end();
    let program = command.split_whitespace().next()?;
    if program.starts_with('-') || (program.contains('=') && !program.contains("://")) {
        return Some(0..command.len());
    }

    let arguments = command.trim_start()[program.len()..].trim_start();
    (!arguments.is_empty()).then(|| command.len() - arguments.len()..command.len())
}

/// The value of a parameter as it may be logged.
#[must_use]
pub fn logged_value<'a>(name: &str, value: &'a str) -> Cow<'a, str> {
    match command_arguments(value).filter(|_| is_command_name(name)) {
        Some(arguments) => {
            let program = &value[..arguments.start];
            shown_value(name, &format!("{program}{HIDDEN_VALUE}")).into_owned().into()
        }
        None => shown_value(name, value),
    }
}

/// The places of the arguments of the commands that a line quotes as `NAME="COMMAND"`, `'NAME=COMMAND'` or `--NAME 'COMMAND'`. `is_command`
/// says which names take a command.
#[must_use]
pub fn quoted_command_arguments(line: &str, is_command: &dyn Fn(&str) -> bool) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    for (at, separator) in line.match_indices(['=', ' ']) {
        let (head, name) = split_last_name(&line[..at]);
        let rest = &line[at + 1..];
        if (separator == " " && !name.starts_with("--")) || !is_command(name) {
            continue;
        }

        let Some(command) = command_between(head, rest) else { continue };
        found.extend(
            command_arguments(&rest[command.clone()]).map(|own| shifted(own, at + 1 + command.start)),
        );
    }
    found
}

/// The place of the command in the text that follows its name. `head` precedes the name.
fn command_between(head: &str, text: &str) -> Option<Range<usize>> {
    // Pacemaker logs a changed attribute as `@value=VALUE`, without quotes.
    if head.ends_with('@') {
        return Some(0..text.len());
    }
    if let Some(quote) = QUOTES.into_iter().find(|quote| text.starts_with(quote)) {
        return Some(shifted(0..quoted_length(&text[quote.len()..], quote), quote.len()));
    }

    let (_, quote) = split_last_quote(head);
    Some(0..quoted_length(text, quote?))
}

/// The length of a text up to its closing quote. It may contain escaped quotes, and the line may be truncated.
fn quoted_length(inside: &str, quote: &str) -> usize {
    let closes = |(at, _): &(usize, &str)| {
        let is_escaped = inside[..*at].ends_with('\\') || inside[..*at].ends_with("\\'");
        let next = inside[at + quote.len()..].chars().next();
        !is_escaped && next.is_none_or(|next| next.is_whitespace() || matches!(next, '/' | '>' | ',' | ':'))
    };
    inside.match_indices(quote).find(closes).map_or(inside.len(), |(at, _)| at)
}

/// The places of the passwords that the text passes to a known client in a short option.
pub(super) fn client_passwords(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    if !text.contains(" -") {
        return found;
    }

    let mut client = None;
    let mut at = 0;
    while let Some(word) = text[at..].split_whitespace().next() {
        let start = text.len() - text[at..].trim_start().len();
        at = start + word.len();

        if let Some(password) = client.and_then(|client| password_in(&text[start..], client)) {
            at = at.max(start + password.end);
            found.push(shifted(password, start));
        } else if word.ends_with([';', '|']) || word == "&&" {
            client = None;
        } else if client.is_none() {
            let (_, program) = split_last_name(word);
            client = CLIENTS.iter().find(|(name, _)| program.starts_with(name));
        }
    }
    found
}

/// The place of the password, if the text begins with one of this client's options for it.
fn password_in(text: &str, (client, options): &(&str, &[&str])) -> Option<Range<usize>> {
    let rest = options.iter().find_map(|option| text.strip_prefix(option))?;
    let value = if ATTACHING_CLIENTS.contains(client) { rest } else { rest.trim_start() };

    let mut password = argument_rest(value, None);
    if password.start == 0 {
        // A password without quotes can be the last word of a quoted command.
        let word = &value[password.clone()];
        password.end = QUOTES.iter().find_map(|quote| word.strip_suffix(quote)).unwrap_or(word).len();
    }
    (!password.is_empty()).then(|| shifted(password, text.len() - value.len()))
}

#[cfg(test)]
mod tests {
    use super::super::{hide_embedded_secrets, restore_embedded_secrets};
    use super::*;

    /// The options are those of each client's manual.
    #[test]
    fn the_passwords_of_common_clients_are_hidden() {
        for shown in [
            "/usr/bin/mysqladmin -umonitor -p# ping",
            "mariadb -h db -P 3306 -p'#' -e 'select 1'",
            "redis-cli -p 6379 -a # ping",
            "timeout 2 valkey-cli -a \"#\" ping",
            "sh -c 'redis-cli -a # ping | grep -a PONG'",
            "sh -c 'mysqladmin ping -p#'",
            "mongosh -u ana -p # --eval x",
            "ldapsearch -x -D cn=a -w # -b dc=b",
            "snmpget -v2c -c # localhost 1.3",
            "sshpass -p # ssh h true",
            "env REDISCLI_AUTH=# -i redis-cli ping",
        ] {
            let stored = shown.replace('#', "x1");
            assert_eq!(hide_embedded_secrets(&stored, "#"), shown);
            assert_eq!(restore_embedded_secrets(shown, &stored, "#"), Some(stored));
        }
        for public in ["mysql -p shop", "pg_isready -p 5432", "redis-cli -p 6379 ping", "ping -c 1 gateway"] {
            assert_eq!(hide_embedded_secrets(public, "#"), public);
        }
    }

    #[test]
    fn a_logged_command_keeps_only_its_program() {
        for (name, value, logged) in [
            ("check", "/usr/local/bin/probe login x1", "/usr/local/bin/probe #"),
            ("monitor_script", "TOKEN_2=x1 probe", "#"),
            ("cmdline_options", "-px1 -v", "#"),
            ("on_gain", "/usr/local/bin/claim", "/usr/local/bin/claim"),
            ("check", "http://localhost/health?full=1", "http://localhost/health?full=1"),
            ("options", "rw noatime", "rw noatime"),
        ] {
            assert_eq!(logged_value(name, value), logged.replace('#', HIDDEN_VALUE));
        }
    }
}
