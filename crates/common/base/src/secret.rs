//! The one definition of a secret parameter, used by every output that hides values.
//!
//! Few agents mark their secrets in their metadata, so the name decides. A name consists of words separated by `_`, `-`
//! or a space; case is ignored.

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
pub fn shown_value<'a>(name: &str, value: &'a str) -> &'a str {
    if !value.is_empty() && is_secret_name(name) { HIDDEN_VALUE } else { value }
}

/// A command-line argument as it may be shown: `NAME=VALUE` loses a secret value.
#[must_use]
pub fn shown_argument(argument: &str) -> String {
    match argument.split_once('=') {
        Some((name, value)) => format!("{name}={}", shown_value(name, value)),
        None => argument.to_string(),
    }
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
}
