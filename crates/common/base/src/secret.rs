//! The one definition of a secret parameter, used by every output that hides values.
//!
//! Few agents mark their secrets in their metadata, so the name decides. A name consists of words separated by `_`, `-`
//! or a space; case is ignored. A value that is a list of options or a URL can hold secrets under any name.

use std::borrow::Cow;
use std::ops::Range;

/// What is shown in place of a secret value.
pub const HIDDEN_VALUE: &str = "********";

/// A name that contains one of these is always secret.
const SUBSTRINGS: [&str; 3] = ["passw", "passphrase", "secret"];
/// A name with a word that ends in one of these is secret: `api_key`, `apikey`, `access-token`.
const WORD_ENDINGS: [&str; 6] = ["credential", "credentials", "token", "key", "pwd", "cookie"];
/// A name with one of these words is secret: SNMP's `community`, IPMI's `hexadecimal_kg`, `test_pass`.
const WORDS: [&str; 6] = ["pin", "pass", "psk", "community", "kg", "connection_string"];
/// With one of these as its last word, the parameter only says where the secret is: `key_file`.
const LOCATIONS: [&str; 3] = ["_file", "_path", "_dir"];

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

/// Puts the secrets of the stored value back into a copy that was shown with placeholders and may have been edited. Returns
/// `None` unless the copy has exactly one placeholder for each of them, each still under the same option or user.
#[must_use]
pub fn restore_embedded_secrets(edited: &str, stored: &str, placeholder: &str) -> Option<String> {
    let label = |before: &'_ str| {
        let before = before.trim_end_matches(|c| !is_name_char(c));
        before[before.trim_end_matches(is_name_char).len()..].to_string()
    };
    let secrets = embedded_secrets(stored);
    let parts: Vec<&str> = edited.split(placeholder).collect();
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
/// the `user=NAME%X` of CIFS, and `scheme://user:X@host`.
#[must_use]
pub fn embedded_secrets(value: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut at = 0;
    while let Some(offset) = value[at..].find(['=', ' ', ':']) {
        let (before, rest) = value.split_at(at + offset);
        let name = &before[before.trim_end_matches(is_name_char).len()..];
        let (separator, rest) = rest.split_at(1);
        at += offset + 1;
        let secret = match separator {
            "=" if is_secret_name(name) => Some(option_value(rest)),
            "=" if matches!(name, "user" | "username") => {
                let own = option_value(rest);
                rest[..own.end].find('%').map(|percent| percent + 1..own.end)
            }
            " " if name.starts_with("--") && is_secret_name(name) && !rest.starts_with('-') => {
                Some(option_value(rest))
            }
            ":" => url_password(rest),
            _ => None,
        };
        if let Some(secret) = secret.filter(|secret| !secret.is_empty()) {
            found.push(at + secret.start..at + secret.end);
            at += secret.end;
        }
    }
    found
}

fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '-')
}

/// The place of the option's value at the start of the text. A password may contain separators, so a value without quotes
/// ends only where another option visibly begins.
fn option_value(text: &str) -> Range<usize> {
    let is_separator = |c: char| matches!(c, ',' | ';' | '&') || c.is_whitespace();
    for quote in ['"', '\''] {
        if let Some(length) = text.strip_prefix(quote).and_then(|inside| inside.find(quote)) {
            return 1..1 + length;
        }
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

/// A POSIX extended regular expression for scripts that cannot call [`is_secret_name`]. With case ignored it matches
/// every secret name as a whole, and also locations such as `key_file`.
#[must_use]
pub fn secret_name_regex() -> String {
    const ANY: &str = "[a-z0-9_-]*";
    let [substrings, endings, words] = [&SUBSTRINGS[..], &WORD_ENDINGS, &WORDS].map(|list| list.join("|"));
    format!("({ANY}({substrings}){ANY}|({ANY}({endings})|({ANY}[_-])?({words}))([_-]{ANY})?)")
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
            ("redis://:x1@db https://h/?api_key=x2&a=b", "redis://:#@db https://h/?api_key=#&a=b"),
        ] {
            assert_eq!(hide_embedded_secrets(value, "#"), shown);
            assert_eq!(restore_embedded_secrets(shown, value, "#").as_deref(), Some(value));
        }
        for value in [
            "rw,user=ana,key_file=/k",
            "https://ana@h:8443/a@b",
            "n1:1;n2:2",
            "the password is unset",
            "password=",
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
    }
}
