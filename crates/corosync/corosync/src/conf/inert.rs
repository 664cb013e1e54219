//! Keys and values that are accepted but have no effect, or not the expected one. They are reported in the log and by
//! `corosync -t`.

use corosync_core::Map;

/// Keys with this prefix and suffix, unless their value turns the feature off.
struct Inert {
    start: &'static str,
    end: &'static str,
    idle_values: &'static [&'static str],
    why: &'static str,
}

const fn inert(start: &'static str, idle_values: &'static [&'static str], why: &'static str) -> Inert {
    Inert { start, end: "", idle_values, why }
}

const PLUGINS: &str = "plugins were removed in Corosync 2; Pacemaker runs as a separate service";
const NO_HEARTBEAT: &str = "only the token is used for failure detection";
const NO_SOURCE: &str = "log lines do not name a place in the source code";
const SHARED_MEMORY: &str = "only shared-memory IPC is supported";

const INERT: &[Inert] = &[
    // Keys of earlier Corosync releases.
    inert("compatibility", &[], "all nodes use the same protocol version"),
    inert("totem.vsftype", &[], "the Totem protocol determines membership"),
    inert("totem.rrp_", &[], "redundant rings were replaced by knet links; see link_mode"),
    inert("totem.threads", &["0"], "Totem is single-threaded"),
    inert("totem.crypto_type", &[], "see crypto_cipher and crypto_hash"),
    inert("totem.crypto_accept", &[], "see crypto_cipher and crypto_hash"),
    inert("totem.retransmits_before_loss", &[], "it was renamed to token_retransmits_before_loss_const"),
    inert("totem.fail_to_recv_const", &[], "it was renamed to fail_recv_const"),
    Inert { end: ".tags", ..inert("logging.", &[], "see debug") },
    Inert { end: ".memberaddr", ..inert("totem.interface.", &[], "list the nodes in the section nodelist") },
    inert("quorum.disallowed", &[], "votequorum no longer has this mode"),
    inert("quorum.quorumdev_poll", &[], "see section quorum.device"),
    inert("quorum.leaving_timeout", &[], "votequorum no longer has this timer"),
    inert("event.", &[], PLUGINS),
    inert("amf.", &[], PLUGINS),
    inert("aisexec.", &[], PLUGINS),
    inert("service.", &[], PLUGINS),
    inert("qb.", &["native", "shm"], SHARED_MEMORY),
    // Keys of the current release that Relevo does not implement.
    inert("totem.heartbeat_failures_allowed", &["0"], NO_HEARTBEAT),
    inert("totem.max_network_delay", &[], NO_HEARTBEAT),
    inert("totem.downcheck", &[], "a restored address is used immediately"),
    inert("logging.fileline", &["off"], NO_SOURCE),
    inert("logging.function_name", &["off"], NO_SOURCE),
    inert("logging.blackbox", &["on"], "the latest log lines are always kept in memory"),
    inert("system.qb_ipc_type", &["native", "shm"], SHARED_MEMORY),
    inert(
        "system.move_to_root_cgroup",
        &["no", "auto"],
        "the daemon stays in the cgroup in which it was started",
    ),
    inert("system.allow_knet_handle_fallback", &["yes"], "knet always works without privileges"),
    inert("resources.", &["", "off"], "Relevo's Corosync does not use a watchdog"),
    inert("nozzle.", &[], "the virtual network interface is not supported"),
    inert("pload.", &[], "the load generator is not supported"),
];

/// A key of the section `totem` with two valid values. Any other value counts as one of them, as in upstream, because all
/// nodes of a cluster must interpret it the same way.
struct Switch {
    name: &'static str,
    words: [&'static str; 2],
    otherwise: &'static str,
}

const fn switch(name: &'static str, words: [&'static str; 2], otherwise: &'static str) -> Switch {
    Switch { name, words, otherwise }
}

const SWITCHES: &[Switch] = &[
    switch("secauth", ["on", "off"], "off"),
    switch("clear_node_high_bit", ["yes", "no"], "no"),
    switch("cancel_token_hold_on_retransmit", ["yes", "no"], "no"),
    switch("block_unlisted_ips", ["yes", "no"], "yes"),
    switch("broadcast", ["yes", "no"], "no"),
];

/// A warning for a switch with an unknown value.
fn unknown_switch_value(map: &Map, key: &str) -> Option<String> {
    let name = key.rsplit('.').next();
    let Switch { words, otherwise, .. } = SWITCHES.iter().find(|switch| Some(switch.name) == name)?;
    let value = map.text(key).filter(|value| !words.contains(value))?;
    let [yes, no] = words;
    Some(format!("{key}: {value} in corosync.conf is treated as {otherwise}; use {yes} or {no}"))
}

/// A warning for each key or section that has no effect or an unexpected one.
#[must_use]
pub fn misleading_keys(map: &Map) -> Vec<String> {
    let line = |inert: &Inert| {
        let fits = |key: &str| key.ends_with(inert.end);
        let asks = |key: &str| !map.text(key).is_some_and(|value| inert.idle_values.contains(&value));
        let is_zero = |key: &str| inert.idle_values.contains(&"0") && map.number(key) == Some(0);
        let mut keys = map.with_prefix(inert.start).map(|(key, _)| key);
        let key = keys.find(|key| fits(key) && asks(key) && !is_zero(key))?;
        Some(format!("{key} in corosync.conf has no effect: {}", inert.why))
    };
    let switches = map.with_prefix("totem.").filter_map(|(key, _)| unknown_switch_value(map, key));
    INERT.iter().filter_map(line).chain(switches).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conf::{load, parse};

    fn notes(text: &str) -> Vec<String> {
        let mut map = Map::default();
        load("corosync.conf", &parse("corosync.conf", text).expect("form"), &mut map).expect("names");
        misleading_keys(&map)
    }

    #[test]
    fn the_manual_has_every_key_with_effect() {
        use crate::conf::keys::SCHEMAS;
        // Alternative spellings of documented keys.
        const ELSEWHERE: [&str; 4] = ["to_file", "syslog_level", "name", "ringnumber"];
        let page =
            include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../packaging/pages/corosync.conf.5"));
        for schema in SCHEMAS.iter().filter(|schema| !schema.open) {
            for (key, _) in schema.keys {
                let path = format!("{}.{key}", schema.path);
                let is_link = key.starts_with("ring") && key.ends_with("_addr");
                assert!(
                    is_inert(&path) || is_link || ELSEWHERE.contains(key) || page.contains(key),
                    "{path}"
                );
            }
        }
    }

    /// The code below a directory, without tests and without the files that only list keys.
    fn code_in(directory: &std::path::Path) -> String {
        const LISTS: [&str; 4] = ["conf", "map.rs", "reload.rs", "tests.rs"];
        let mut code = String::new();
        for path in std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
            if LISTS.iter().any(|name| path.ends_with(name)) {
                continue;
            }
            if path.is_dir() {
                code += &code_in(&path);
            } else if path.extension().is_some_and(|end| end == "rs") {
                code += std::fs::read_to_string(&path).unwrap().split("mod tests {").next().unwrap();
            }
        }
        code
    }

    #[test]
    fn every_key_is_read_or_causes_a_warning() {
        // The first three become part of the names of other keys, and the last is a label for pcs.
        const NOT_READ: [&str; 4] = ["linknumber", "ringnumber", "subsys", "cluster_uuid"];
        let own = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
        let code = code_in(&own.join("src")) + &code_in(&own.join("../corosync-core/src"));

        let mut ignored = Vec::new();
        for schema in crate::conf::keys::SCHEMAS.iter().filter(|schema| !schema.open) {
            for (key, _) in schema.keys {
                let path = format!("{}.{key}", schema.path);
                let is_read = ['"', '.', '}'].iter().any(|before| code.contains(&format!("{before}{key}\"")));
                if !is_read && !is_inert(&path) && !key.ends_with("_addr") && !NOT_READ.contains(key) {
                    ignored.push(path);
                }
            }
        }
        assert_eq!(ignored, Vec::<String>::new());
    }

    fn is_inert(path: &str) -> bool {
        INERT
            .iter()
            .any(|inert| path.trim_start_matches('.').starts_with(inert.start) && path.ends_with(inert.end))
    }

    #[test]
    fn obsolete_keys_get_a_notice() {
        let former = "compatibility: whitetank\n\
            totem {\n version: 2\n secauth: off\n threads: 0\n rrp_mode: none\n rrp_problem_count_threshold: 10\n}\n\
            logging {\n to_file: yes\n syslog_level: info\n logger_subsys {\n subsys: AMF\n debug: off\n \
            tags: enter|leave|trace1\n }\n}\n\
            amf {\n mode: disabled\n}\nservice {\n name: pacemaker\n ver: 1\n}\nqb {\n ipc_type: native\n}\n";
        let notes = notes(former);
        let keys: Vec<&str> = notes.iter().filter_map(|note| note.split(' ').next()).collect();
        let expected =
            ["compatibility", "totem.rrp_mode", "logging.logger_subsys.AMF.tags", "amf.mode", "service.name"];
        assert_eq!(keys, expected);
    }

    /// An administrator who writes "yes" instead of "on" would believe that the ring is encrypted.
    #[test]
    fn an_invalid_boolean_is_reported_with_its_effect() {
        let odd = "totem {\n version: 2\n secauth: yes\n clear_node_high_bit: true\n block_unlisted_ips: off\n \
            interface {\n linknumber: 0\n broadcast: on\n }\n}\n";
        let notes = notes(odd);
        let expected = [
            "totem.block_unlisted_ips: off in corosync.conf is treated as yes; use yes or no",
            "totem.clear_node_high_bit: true in corosync.conf is treated as no; use yes or no",
            "totem.interface.0.broadcast: on in corosync.conf is treated as no; use yes or no",
            "totem.secauth: yes in corosync.conf is treated as off; use on or off",
        ];
        assert_eq!(notes, expected);
    }

    #[test]
    fn unsupported_features_are_reported_if_configured() {
        let asked = "totem {\n heartbeat_failures_allowed: 3\n}\nsystem {\n qb_ipc_type: socket\n \
            move_to_root_cgroup: yes\n}\nnozzle {\n name: noz0\n}\nresources {\n watchdog_device: /dev/watchdog\n}\n";
        assert_eq!(notes(asked).len(), 5, "{:?}", notes(asked));
        let idle = "totem {\n heartbeat_failures_allowed: 0\n token: 1000\n}\nsystem {\n qb_ipc_type: native\n \
            move_to_root_cgroup: auto\n}\nresources {\n watchdog_device: off\n}\n";
        assert_eq!(notes(idle), Vec::<String>::new());
    }

    #[test]
    fn members_of_an_interface_get_a_notice() {
        let notes = notes("totem {\n interface {\n member {\n memberaddr: 192.0.2.1\n }\n }\n}\n");
        assert!(notes.concat().contains("nodelist"), "{notes:?}");
    }
}
