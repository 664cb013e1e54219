//! Validates the parsed file and translates it into keys of the configuration map.

use corosync_conf::{Attribute, Entry, Section};
use corosync_core::{Map, Value, ValueType};

use super::ConfError;
use super::keys::{DSCP_NAMES, Kind, Schema, UNKNOWN_SECTION, find, nearest};
use crate::settings::{MTU_MAX, MTU_MIN};

/// Keys with which upstream starts whatever their value is. An invalid value is skipped.
const UNCHECKED_UPSTREAM: [&str; 5] =
    ["ip_dscp", "ringnumber", "cancel_wait_for_all", "config_version", "netmtu"];

/// Where a section's keys go in the map.
struct Target<'a> {
    file: &'a str,
    map: &'a mut Map,
    nodes: u32,
    tolerated: Vec<ConfError>,
}

/// Puts the file's keys into the map, with upstream's names and types.
///
/// Returns the mistakes with which upstream starts, such as unknown names. They must not keep a node down at boot, so the
/// daemon only logs them; the commands that check a file refuse them.
///
/// # Errors
/// Values of the wrong kind, and missing mandatory keys.
pub fn load(file: &str, root: &Section, map: &mut Map) -> Result<Vec<ConfError>, ConfError> {
    let mut target = Target { file, map, nodes: 0, tolerated: Vec::new() };
    target.section(root, "", "")?;
    Ok(target.tolerated)
}

/// Puts the keys of a file in uidgid.d into the map.
///
/// # Errors
/// Anything but a section `uidgid` with `uid` and `gid`.
pub fn uidgid_keys(file: &str, root: &Section, map: &mut Map) -> Result<(), ConfError> {
    let mut target = Target { file, map, nodes: 0, tolerated: Vec::new() };
    for item in root.entries() {
        match item {
            Entry::Section(section) if section.name == "uidgid" => {
                target.section(section, "uidgid", "uidgid")?
            }
            Entry::Section(section) => {
                return Err(target.error(section.line, "uidgid: Can't add subsection different than uidgid"));
            }
            Entry::Attribute(Attribute { line, .. }) => {
                return Err(target.error(*line, "uidgid: Only uid and gid are allowed items"));
            }
        }
    }
    Ok(())
}

impl Target<'_> {
    fn error(&self, line: usize, problem: impl Into<String>) -> ConfError {
        ConfError { file: self.file.to_owned(), line, problem: problem.into(), is_logging: false }
    }

    /// `path` is the section's path in the file, and `prefix` the prefix of its keys in the map.
    fn section(&mut self, section: &Section, path: &str, prefix: &str) -> Result<(), ConfError> {
        let schema = find(path).unwrap_or(&UNKNOWN_SECTION);
        for item in section.entries() {
            match item {
                Entry::Attribute(Attribute { name, value, line }) => {
                    let is_logging = path.split('.').next() == Some("logging");
                    self.key(schema, path, prefix, name, value, *line)
                        .map_err(|error| ConfError { is_logging, ..error })?;
                }
                Entry::Section(inner) => self.inner_section(schema, path, prefix, inner)?,
            }
        }
        Ok(())
    }

    fn inner_section(
        &mut self,
        schema: &Schema,
        path: &str,
        prefix: &str,
        inner: &Section,
    ) -> Result<(), ConfError> {
        if find(path).is_some() && !schema.sections.contains(&inner.name.as_str()) {
            let near = nearest(&inner.name, schema.sections.iter().copied());
            self.tolerated.push(self.error(inner.line, unknown("section", &inner.name, path, near)));
        }
        let inner_path = join(path, &inner.name);
        let inner_prefix = match inner_path.as_str() {
            "totem.interface" => {
                let number = inner.value("linknumber").or_else(|| inner.value("ringnumber")).unwrap_or("0");
                format!("totem.interface.{}", number.parse::<u8>().unwrap_or(0))
            }
            "nodelist.node" => {
                let position = self.nodes;
                self.nodes += 1;
                format!("nodelist.node.{position}")
            }
            "logging.logger_subsys" => self.subsystem_prefix(inner)?,
            "logging.logging_daemon" => self.daemon_prefix(inner)?,
            _ => join(prefix, &inner.name),
        };
        self.section(inner, &inner_path, &inner_prefix)
    }

    fn subsystem_prefix(&self, section: &Section) -> Result<String, ConfError> {
        let name = section
            .value("subsys")
            .ok_or_else(|| self.error(section.line, "No subsys key in logger_subsys directive"))?;
        Ok(format!("logging.logger_subsys.{name}"))
    }

    fn daemon_prefix(&self, section: &Section) -> Result<String, ConfError> {
        let daemon = section
            .value("name")
            .ok_or_else(|| self.error(section.line, "No name key in logging_daemon directive"))?;
        Ok(match (daemon, section.value("subsys")) {
            ("corosync", None) => "logging".to_owned(),
            ("corosync", Some(subsystem)) => format!("logging.logger_subsys.{subsystem}"),
            (daemon, None) => format!("logging.logging_daemon.{daemon}"),
            (daemon, Some(subsystem)) => format!("logging.logging_daemon.{daemon}.{subsystem}"),
        })
    }

    fn key(
        &mut self,
        schema: &Schema,
        path: &str,
        prefix: &str,
        name: &str,
        value: &str,
        line: usize,
    ) -> Result<(), ConfError> {
        let kind = match schema.keys.iter().find(|(known, _)| *known == name) {
            Some((_, kind)) => *kind,
            None if schema.open => Kind::Text,
            None => {
                let near = nearest(name, schema.keys.iter().map(|(known, _)| *known));
                let mistake = self.error(line, unknown("key", name, path, near));
                if path == "uidgid" {
                    return Err(mistake);
                }
                // As upstream, the key is stored as text: other programs may read it.
                self.tolerated.push(mistake);
                Kind::Text
            }
        };
        if path == "uidgid" {
            return self.user_or_group(name, value, line);
        }
        let skip = matches!((path, name), ("totem.interface", "linknumber" | "ringnumber"))
            || (prefix == "logging" && matches!(name, "name" | "subsys"));
        let key = join(prefix, name);
        let checked = check(kind, value).map_err(|problem| {
            self.error(line, format!("Value of key \"{key}\" {problem}, but \"{value}\" was given"))
        });
        let value = match checked {
            Err(mistake) if UNCHECKED_UPSTREAM.contains(&name) => {
                self.tolerated.push(mistake);
                return Ok(());
            }
            other => other?,
        };
        if !skip {
            let bytes = value.bytes.clone();
            self.map.set_checked(&key, value.kind as u8, &bytes).map_err(|error| {
                self.error(line, format!("Can't store key \"{key}\" into cmap: {error:?}"))
            })?;
        }
        Ok(())
    }

    fn user_or_group(&mut self, name: &str, value: &str, line: usize) -> Result<(), ConfError> {
        let (table, what) = if name == "uid" { ("/etc/passwd", "user") } else { ("/etc/group", "group") };
        let id = value.parse().ok().or_else(|| numeric_id(table, value)).ok_or_else(|| {
            let text =
                format!("The '{value}' {what} is not found in {table}, please read the documentation.");
            self.error(line, text)
        })?;
        let id: u32 = id;
        self.map.set(&format!("uidgid.config.{name}.{id}"), 1u8);
        Ok(())
    }
}

/// The id of a user or group: the third field of its line in /etc/passwd or /etc/group.
fn numeric_id(table: &str, name: &str) -> Option<u32> {
    let text = std::fs::read_to_string(table).ok()?;
    text.lines().find_map(|line| {
        let mut fields = line.split(':');
        (fields.next() == Some(name)).then(|| fields.nth(1)?.parse().ok()).flatten()
    })
}

fn join(prefix: &str, name: &str) -> String {
    if prefix.is_empty() { name.to_owned() } else { format!("{prefix}.{name}") }
}

fn unknown(what: &str, name: &str, path: &str, near: Option<&str>) -> String {
    let place = if path.is_empty() { "at top level".to_owned() } else { format!("in section \"{path}\"") };
    match near {
        Some(near) => format!("Unknown {what} \"{name}\" {place}, did you mean \"{near}\"?"),
        None => format!("Unknown {what} \"{name}\" {place}, see corosync.conf(5)"),
    }
}

/// A value that its key does not accept.
#[derive(Debug, thiserror::Error)]
enum ValueError {
    #[error("should be one of {}", .0.join(", "))]
    UnknownWord(&'static [&'static str]),
    #[error("is expected to be {}", match .0 {
        ValueType::U8 => "integer in range (0..255)",
        ValueType::U16 => "integer in range (0..65535)",
        ValueType::U32 => "integer in range (0..4294967295)",
        ValueType::I32 => "integer in range (-2147483648..2147483647)",
        _ => "unsigned integer",
    })]
    InvalidNumber(ValueType),
    #[error("is expected to be number (0..63) or symbolical dscp value")]
    BadDscp,
    #[error("must be between {MTU_MIN} and {MTU_MAX}")]
    BadMtu,
}

fn check(kind: Kind, text: &str) -> Result<Value, ValueError> {
    match kind {
        Kind::Text | Kind::Flag => Ok(Value::string(text)),
        Kind::Word(words) if words.contains(&text) => Ok(Value::string(text)),
        Kind::Word(words) => Err(ValueError::UnknownWord(words)),
        Kind::Number(kind) => number(kind, text).ok_or(ValueError::InvalidNumber(kind)),
        Kind::Mtu => {
            let mtu = text.parse().ok().filter(|mtu| *mtu == 0 || (MTU_MIN..=MTU_MAX).contains(mtu));
            mtu.map(Value::from).ok_or(ValueError::BadMtu)
        }
        Kind::Dscp => {
            let named = DSCP_NAMES.iter().find(|(name, _)| *name == text).map(|(_, value)| *value);
            let number =
                text.strip_prefix("0x").map_or_else(|| text.parse(), |digits| u8::from_str_radix(digits, 16));
            let value = named.or(number.ok().filter(|value| *value <= 63));
            value.map(Value::from).ok_or(ValueError::BadDscp)
        }
    }
}

fn number(kind: ValueType, text: &str) -> Option<Value> {
    Some(match kind {
        ValueType::U8 => Value::from(text.parse::<u8>().ok()?),
        ValueType::U16 => Value::from(text.parse::<u16>().ok()?),
        ValueType::U32 => Value::from(text.parse::<u32>().ok()?),
        ValueType::I32 => Value::from(text.parse::<i32>().ok()?),
        ValueType::U64 => Value::from(text.parse::<u64>().ok()?),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conf::parse;

    fn keys(text: &str) -> Result<Map, ConfError> {
        let root = parse("corosync.conf", text)?;
        let mut map = Map::default();
        load("corosync.conf", &root, &mut map)?.into_iter().next().map_or(Ok(map), Err)
    }

    #[test]
    fn keys_get_upstream_names_and_types() {
        let map = keys(
            "totem {\n version: 2\n transport: udpu\n interface {\n linknumber: 0\n mcastport: 5407\n }\n}\n\
             nodelist {\n node {\n ring0_addr: 10.0.0.1\n nodeid: 7\n }\n node {\n ring0_addr: b\n nodeid: 8\n }\n}\n\
             quorum {\n provider: corosync_votequorum\n two_node: 1\n}\n\
             logging {\n debug: on\n logger_subsys {\n subsys: CPG\n debug: off\n }\n}\n",
        )
        .expect("valid");
        assert_eq!(map.get("totem.version"), Some(&Value::from(2u32)));
        assert_eq!(map.get("totem.interface.0.mcastport"), Some(&Value::from(5407u16)));
        assert_eq!(map.get("nodelist.node.1.nodeid"), Some(&Value::from(8u32)));
        assert_eq!(map.get("quorum.two_node"), Some(&Value::from(1u8)));
        assert_eq!(map.text("logging.logger_subsys.CPG.debug"), Some("off"));
    }

    #[test]
    fn unknown_keys_get_a_line_number_and_a_suggestion() {
        let error = keys("totem {\n version: 2\n tokn: 1000\n}\n").expect_err("unknown");
        assert_eq!(
            error.to_string(),
            "parser error: corosync.conf:3: Unknown key \"tokn\" in section \"totem\", did you mean \"token\"?"
        );
        let error = keys("nodeslist {\n}\n").expect_err("unknown");
        assert!(error.problem.contains("did you mean \"nodelist\""), "{error}");
    }

    #[test]
    fn wrong_values_are_refused() {
        for text in [
            "totem {\n token: fast\n}\n",
            "totem {\n token: -1\n}\n",
            "totem {\n transport: tcp\n}\n",
            "quorum {\n two_node: 256\n}\n",
            "uidgid {\n uid: no-such-user-here\n}\n",
            "logging {\n logger_subsys {\n debug: on\n }\n}\n",
        ] {
            assert!(keys(text).is_err(), "{text}");
        }
    }

    /// Corosync 3.1.7 starts with each of these.
    #[test]
    fn mistakes_that_upstream_tolerates_are_reported_and_the_rest_is_loaded() {
        let text = "totem {\n knet_ping_timeout: 5000\n netmtu: 70000\n token: 4000\n extra {\n a: 1\n }\n}\n\
                    site {\n rack {\n row: 7\n }\n}\nnodelist {\n node {\n nodeid: 1\n owner: me\n }\n}\n";
        let mut map = Map::default();
        let mistakes = load("f", &parse("f", text).expect("syntax"), &mut map).expect("tolerated");
        assert_eq!(mistakes.iter().map(|mistake| mistake.line).collect::<Vec<_>>(), [2, 3, 5, 9, 17]);
        assert_eq!((map.u32("totem.token"), map.u32("totem.netmtu")), (Some(4_000), None));
        assert_eq!((map.text("site.rack.row"), map.text("nodelist.node.0.owner")), (Some("7"), Some("me")));
    }
}
