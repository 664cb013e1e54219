//! The one definition of a secret parameter, used by every output that hides values.
//!
//! Few agents mark their secrets in their metadata, so the name decides. A name consists of words separated by `_`, `-`
//! or a space; case is ignored. A value that is a list of options or a URL can hold secrets under any name.

mod commands;

use std::borrow::Cow;
use std::ops::Range;

pub use commands::{command_arguments, is_command_name, logged_value, quoted_command_arguments};

/// What is shown in place of a secret value.
pub const HIDDEN_VALUE: &str = "********";

/// A name that contains one of these is always secret.
const SUBSTRINGS: [&str; 3] = ["passw", "passphrase", "secret"];
/// A name with a word that ends in one of these is secret: `api_key`, `apikey`, `access-token`.
const WORD_ENDINGS: [&str; 6] = ["credential", "credentials", "token", "key", "pwd", "cookie"];
/// A name with one of these words is secret: SNMP's `community`, IPMI's `hexadecimal_kg`, `test_pass`.
const WORDS: [&str; 7] = ["pin", "pass", "psk", "community", "kg", "connection_string", "rediscli_auth"];
/// With one of these as its last word, the parameter only says where the secret is: `key_file`.
const LOCATIONS: [&str; 3] = ["_file", "_path", "_dir"];
/// The keys of Pacemaker's operations and transitions are identifiers.
const PUBLIC_KEYS: [&str; 3] = ["operation_key", "transition-key", "transition_key"];
/// A name that ends in one of these labels a secret in text: `password: X`. Other secret names also precede a colon in
/// messages and settings, as in `invalid key: too short` and `token: 3000`.
const LABELS: [&str; 9] = [
    "password",
    "_passwd",
    "_passphrase",
    "_pwd",
    "_secret",
    "_apikey",
    "_api_key",
    "_access_token",
    "_auth_token",
];
/// The words that precede the credentials in an `Authorization` header.
const SCHEMES: [&str; 5] = ["bearer", "basic", "token", "apikey", "oauth"];
/// The spellings of a quote in a command, in a quoted command, and in XML.
const QUOTES: [&str; 5] = ["\\\"", "\"", "'", "&quot;", "&apos;"];

/// Whether the name is that of a password in any context, also as an XML attribute.
#[must_use]
pub fn is_password_name(name: &str) -> bool {
    let lower = name.to_ascii_lowercase();
    SUBSTRINGS.iter().any(|part| lower.contains(part))
}

/// Whether the value of a parameter with this name must not be shown.
#[must_use]
pub fn is_secret_name(name: &str) -> bool {
    let words = format!("_{}_", name.to_ascii_lowercase().replace(['-', ' '], "_"));
    let ends_word = |ending: &str| words.match_indices('_').any(|(at, _)| words[..at].ends_with(ending));
    let is_location = LOCATIONS.iter().any(|last| words.trim_end_matches('_').ends_with(last));
    let has_secret_word = || {
        WORD_ENDINGS.iter().any(|ending| ends_word(ending))
            || WORDS.iter().any(|word| ends_word(&format!("_{word}")))
    };
    is_password_name(name) || (!is_location && has_secret_word())
}

/// The value of a parameter as it may be shown.
#[must_use]
pub fn shown_value<'a>(name: &str, value: &'a str) -> Cow<'a, str> {
    if !value.is_empty() && is_secret_name(name) {
        return HIDDEN_VALUE.into();
    }
    hide_embedded_secrets(value, HIDDEN_VALUE)
}

/// A command-line argument as it may be shown: `NAME=VALUE` loses a secret value.
#[must_use]
pub fn shown_argument(argument: &str) -> String {
    match argument.split_once('=') {
        Some((name, value)) if name.chars().all(is_name_char) => {
            format!("{name}={}", shown_value(name, value))
        }
        _ => hide_embedded_secrets(argument, HIDDEN_VALUE).into_owned(),
    }
}

/// The value with the placeholder in place of each of its [`embedded_secrets`].
#[must_use]
pub fn hide_embedded_secrets<'a>(value: &'a str, placeholder: &str) -> Cow<'a, str> {
    let mut shown = Cow::from(value);
    for secret in embedded_secrets(value).into_iter().rev() {
        shown.to_mut().replace_range(secret, placeholder);
    }
    shown
}

/// Whether a parameter has the placeholder where a secret belongs, because it was copied from masked output.
#[must_use]
pub fn has_placeholder(name: &str, value: &str, placeholder: &str) -> bool {
    value.contains(placeholder)
        && (is_secret_name(name)
            || embedded_secrets(value).into_iter().any(|secret| value[secret].contains(placeholder)))
}

/// Puts the secrets of the stored value back into a copy that was shown with placeholders and may have been edited. Returns
/// `None` unless the copy has exactly one placeholder for each of them, each still under the same option or user.
#[must_use]
pub fn restore_embedded_secrets(edited: &str, stored: &str, placeholder: &str) -> Option<String> {
    let label = |before: &'_ str| {
        let before = before.trim_end_matches(|c| !is_name_char(c));
        before[before.trim_end_matches(is_name_char).len()..].to_string()
    };
    let mut secrets = embedded_secrets(stored);
    let parts: Vec<&str> = edited.split(placeholder).collect();
    if parts.iter().skip(1).any(|part| part.starts_with('*')) {
        return None;
    }
    if parts.len() <= secrets.len() {
        // An earlier release recognised fewer forms, and showed the others as they are.
        let visible: Vec<&str> = embedded_secrets(edited).into_iter().map(|secret| &edited[secret]).collect();
        secrets.retain(|secret| !visible.contains(&&stored[secret.clone()]));
    }

    let (last, parts) = parts.split_last().filter(|(_, parts)| parts.len() == secrets.len())?;
    let mut restored = String::new();
    for (part, secret) in parts.iter().zip(secrets) {
        if label(part) != label(&stored[..secret.start]) {
            return None;
        }
        restored.extend([part, &stored[secret]]);
    }
    Some(restored + last)
}

/// The places of the secrets inside a value, in order: `password=X` in mount, container or connection options, `--token X`,
/// the `user=NAME%X` of CIFS, `scheme://user:X@host`, `-u user:X`, HTTP headers with credentials, `"token": "X"`,
/// `password: X`, and the password options of common clients.
#[must_use]
pub fn embedded_secrets(value: &str) -> Vec<Range<usize>> {
    embedded_secrets_named(value, &is_secret_name)
}

/// The same as [`embedded_secrets`], for a caller that knows further secret names.
#[must_use]
pub fn embedded_secrets_named(value: &str, is_secret: &dyn Fn(&str) -> bool) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut at = 0;
    while let Some(offset) = value[at..].find(['=', ' ', ':']) {
        let (before, rest) = value.split_at(at + offset);
        let (head, name) = split_last_name(before);
        let (separator, rest) = rest.split_at(1);
        at += offset + 1;
        let secret = match separator {
            "=" if is_public_key(head, name) => None,
            "=" | " " if name == "--oauth2-bearer" => Some(option_value(rest)),
            "=" if is_secret(name) => Some(option_value(rest)),
            "=" if matches!(name, "user" | "username") => {
                let own = option_value(rest);
                rest[..own.end].find('%').map(|percent| percent + 1..own.end)
            }
            " " if name.strip_prefix("--").is_some_and(is_secret) && !rest.starts_with('-') => {
                Some(option_value(rest))
            }
            ":" if rest.starts_with("//") => url_password(rest),
            ":" => login_password(before, rest)
                .or_else(|| header_value(head, name, rest))
                .or_else(|| json_value(before, rest))
                .or_else(|| labelled_value(head, name, rest)),
            _ => None,
        };
        if let Some(secret) = secret.filter(|secret| !secret.is_empty()) {
            found.push(at + secret.start..at + secret.end);
            at += secret.end;
        }
    }

    for password in commands::client_passwords(value) {
        if !found.iter().any(|other| other.start < password.end && password.start < other.end) {
            found.push(password);
        }
    }
    found.sort_by_key(|secret| secret.start);
    found
}

fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '-')
}

/// The place of the option's value at the start of the text. A password may contain separators, so a value without quotes
/// ends only where another option visibly begins.
fn option_value(text: &str) -> Range<usize> {
    let is_separator = |c: char| matches!(c, ',' | ';' | '&') || c.is_whitespace();
    if let Some(inside) = quoted(text) {
        return inside;
    }
    let ends_value = |(at, separator): &(usize, &str)| {
        let next = &text[at + separator.len()..];
        let after_name = next.trim_start_matches(is_name_char);
        // CIFS writes a comma in a password as two.
        let is_doubled = *separator == "," && text[..*at].ends_with(',');
        let is_assignment = after_name.len() < next.len() && after_name.starts_with('=');
        !is_doubled && (is_assignment || (*separator == " " && next.starts_with('-')))
    };
    0..text.match_indices(is_separator).find(ends_value).map_or(text.len(), |(at, _)| at)
}

/// The place of the password in what follows the colon of a URL's scheme.
fn url_password(text: &str) -> Option<Range<usize>> {
    let url = text.strip_prefix("//")?.split(char::is_whitespace).next()?;
    let (user, rest) = url.split_once(':').filter(|(user, _)| !user.contains(['/', '[']))?;
    // A port is followed by a path, which may have an `@`. A password may have a slash that should have been escaped.
    let has_port = rest.split_once('/').is_some_and(|(port, _)| port.parse::<u16>().is_ok());
    let length = rest.rfind('@').filter(|_| !has_port)?;
    let start = "//".len() + user.len() + ":".len();
    Some(start..start + length)
}

/// The place of the password in what follows the colon of `-u user:X`, as curl and similar programs take it.
fn login_password(before: &str, rest: &str) -> Option<Range<usize>> {
    let head = before.trim_end_matches(|c: char| c.is_alphanumeric() || "_-.@+\\${}".contains(c));
    let user = &before[head.len()..];
    let (head, quote) = split_last_quote(head);
    let (_, option) = split_last_name(head.trim_end_matches([' ', '=']));

    // Short options can be combined, as in `-su`, and can have their value attached.
    let is_short = option.starts_with('-') && !option.starts_with("--") && option.ends_with(['u', 'U']);
    let is_long = matches!(option, "--user" | "--proxy-user" | "--auth");
    if !is_short && !is_long && !user.starts_with("-u") {
        return None;
    }

    // Container engines take a user and a group in the same form.
    let password = argument_rest(rest, quote);
    let is_numeric = [user, &rest[password.clone()]].iter().all(|id| id.parse::<u32>().is_ok());
    let is_group = (is_numeric || *user == rest[password.clone()]) && !before.contains("curl");
    (!is_group).then_some(password)
}

/// The place of the credentials in what follows the colon of an HTTP header.
fn header_value(head: &str, name: &str, rest: &str) -> Option<Range<usize>> {
    // Ordinary text also has colons, as in "invalid key: too short".
    let (head, quote) = split_last_quote(head);
    let (_, option) = split_last_name(head.trim_end_matches([' ', '=']));
    let is_header = quote.is_some() || matches!(option, "-H" | "--header") || name.starts_with(['X', 'x']);
    if !(is_authorization(name) || (is_header && is_secret_name(name))) {
        return None;
    }

    let is_space = |c: char| matches!(c, ' ' | '\\');
    let mut credentials = rest.trim_start_matches(is_space);
    if let Some((scheme, after)) = credentials.split_once(is_space)
        && SCHEMES.iter().any(|known| known.eq_ignore_ascii_case(scheme))
    {
        credentials = after.trim_start_matches(is_space);
    }
    Some(shifted(argument_rest(credentials, quote), rest.len() - credentials.len()))
}

/// The place of the string that follows the colon of a secret member of a JSON object.
fn json_value(before: &str, rest: &str) -> Option<Range<usize>> {
    let (head, closing) = split_last_quote(before);
    let (_, name) = split_last_name(head);
    if closing.is_none() || !(is_secret_name(name) || is_authorization(name)) {
        return None;
    }

    let value = rest.trim_start();
    Some(shifted(quoted(value)?, rest.len() - value.len()))
}

/// The place of what follows the colon of `password: X` on its line.
fn labelled_value(head: &str, name: &str, rest: &str) -> Option<Range<usize>> {
    let words = format!("_{}", name.to_ascii_lowercase().replace('-', "_"));
    let is_file = head.ends_with('/');
    if is_file || !LABELS.iter().any(|label| words.ends_with(label)) {
        return None;
    }

    let line = rest.lines().next()?;
    let value = line.trim_start();
    // MySQL says whether there was a password: "Access denied … (using password: YES)".
    if value.starts_with("YES)") || value.starts_with("NO)") {
        return None;
    }
    Some(shifted(option_value(value), line.len() - value.len()))
}

fn is_authorization(name: &str) -> bool {
    name.to_ascii_lowercase().ends_with("authorization")
}

/// Pacemaker logs the result of an operation with `call=N key=KEY`.
fn is_public_key(head: &str, name: &str) -> bool {
    let follows_call = || head.rsplit(' ').nth(1).is_some_and(|word| word.starts_with("call="));
    PUBLIC_KEYS.contains(&name) || (name == "key" && follows_call())
}

/// The place of the rest of a command's argument, which began with this quote or with none.
fn argument_rest(text: &str, quote: Option<&str>) -> Range<usize> {
    match quote {
        Some(quote) => 0..text.find(quote).unwrap_or(text.len()),
        None => quoted(text).unwrap_or_else(|| 0..text.find(char::is_whitespace).unwrap_or(text.len())),
    }
}

/// The place of what is between the quotes, if the text starts with one.
fn quoted(text: &str) -> Option<Range<usize>> {
    let inside = |quote: &str| Some(shifted(0..text.strip_prefix(quote)?.find(quote)?, quote.len()));
    QUOTES.into_iter().find_map(inside)
}

fn split_last_name(text: &str) -> (&str, &str) {
    text.split_at(text.trim_end_matches(is_name_char).len())
}

fn split_last_quote(text: &str) -> (&str, Option<&'static str>) {
    let split = |quote| Some((text.strip_suffix(quote)?, Some(quote)));
    QUOTES.into_iter().find_map(split).unwrap_or((text, None))
}

fn shifted(range: Range<usize>, offset: usize) -> Range<usize> {
    range.start + offset..range.end + offset
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The names are those of Debian's `fence-agents` and `resource-agents`.
    #[test]
    fn secrets_of_real_agents_are_recognised() {
        let secret = "passwd Password monpassword snmp_priv_passwd apikey access_key secret_key token access-token \
                      hexadecimal_kg community test_pass erlang_cookie connection_string password_script";
        for name in secret.split(' ') {
            assert_eq!(shown_value(name, "x"), HIDDEN_VALUE, "{name}");
        }
        let public = "ip nic keyboard pinned pingd key_file token_file identity_file smb_passdb_backend auth plug \
                      named_keytab_file pcmk_host_map background bypass";
        for name in public.split(' ') {
            assert_eq!(shown_value(name, "x"), "x", "{name}");
        }
        assert_eq!(shown_value("password", ""), "");
        assert_eq!(
            ["apikey=a=b", "ip=a", "apikey"].map(shown_argument),
            ["apikey=********", "ip=a", "apikey"]
        );
    }

    #[test]
    fn secrets_inside_values_are_hidden() {
        for (value, shown) in [
            ("username=u,password=a b,c,vers=3.0", "username=u,password=#,vers=3.0"),
            ("pass=a,,b=c,uid=0", "pass=#,uid=0"),
            ("user=ana%x1,vers=3", "user=ana%#,vers=3"),
            (
                "-e DB_PASSWORD=x1 -e A=b --env=API_TOKEN='a -b' -v /a:/b",
                "-e DB_PASSWORD=# -e A=b --env=API_TOKEN='#' -v /a:/b",
            ),
            ("--user ana --password x1 --verbose", "--user ana --password # --verbose"),
            ("host=db password=é1 port=5432", "host=db password=# port=5432"),
            ("https://ana:p@s/s@example.com:8443/hook", "https://ana:#@example.com:8443/hook"),
            ("curl -H 'Authorization: Bearer x1' http://h/", "curl -H 'Authorization: Bearer #' http://h/"),
            ("curl -H authorization: basic eDE= http://h/", "curl -H authorization: basic # http://h/"),
            ("wget --header=\"PRIVATE-TOKEN: x 1\" h", "wget --header=\"PRIVATE-TOKEN: #\" h"),
            ("curl -H X-Api-Key:x1 --oauth2-bearer x2", "curl -H X-Api-Key:# --oauth2-bearer #"),
            ("curl -su ana:ana h -uana:x:1 h", "curl -su ana:# h -uana:# h"),
            ("claim --user='a@b.c:x 1' -u ana:'x 2' h", "claim --user='a@b.c:#' -u ana:'#' h"),
            (r#"-d '{"ip":"a","token": "x1"}'"#, r##"-d '{"ip":"a","token": "#"}'"##),
            ("login failed, password: x 1\nretrying", "login failed, password: #\nretrying"),
            ("DB_PASSWORD:x1 host=db, Api-Key: 'x2' refused", "DB_PASSWORD:# host=db, Api-Key: '#' refused"),
            ("redis://:x1@db https://h/?api_key=x2&a=b", "redis://:#@db https://h/?api_key=#&a=b"),
        ] {
            assert_eq!(hide_embedded_secrets(value, "#"), shown);
            assert_eq!(restore_embedded_secrets(shown, value, "#").as_deref(), Some(value));
        }
        for value in [
            "rw,user=ana,key_file=/k",
            "https://ana@h:8443/a@b",
            "n1:1;n2:2",
            "--user 1000:100 -u www:www",
            "curl -H 'Accept: text/plain' -u ana http://h:80/",
            "invalid key: too short",
            "ok | call=9 key=vip_start_0",
            "the password is unset",
            "password=",
            "Password: ",
            "/etc/passwd: permission denied",
            "cibsecret: no such resource",
            "Access denied (using password: YES)",
        ] {
            assert_eq!(shown_value("options", value), value);
        }
        assert_eq!(shown_argument("https://a:b@h/?x=1"), "https://a:********@h/?x=1");
    }

    #[test]
    fn an_edited_value_gets_its_secrets_back() {
        let restored = |edited| restore_embedded_secrets(edited, "password=x1,vers=2,token=x2", "#");
        assert_eq!(
            restored("ro,password=#,vers=3,token=#").as_deref(),
            Some("ro,password=x1,vers=3,token=x2")
        );
        assert_eq!([restored("token=#,password=#"), restored("password=#")], [None, None]);
        assert_eq!(restored("password=#,token=x2").as_deref(), Some("password=x1,token=x2"));
    }
}
