//! The one rule between files: the cluster adopts a definition when all its members have loaded the same one.
//!
//! The nodes are compared whenever anything changes, and the key also when packets are refused, so that hosts with the same file
//! always meet. The rest is compared only after a start, a reload or a join: the loss of a node must not put another file in force
//! during the failover.

use std::collections::BTreeMap;

use cib_model::vip::file::Loaded;

pub(crate) type Members<'a> = BTreeMap<&'a str, Option<Loaded>>;

/// Whether every member has loaded the definition with this digest, and is named in it.
pub(crate) fn is_common(members: &Members<'_>, digest: &str) -> bool {
    let agrees = |loaded: &Loaded| loaded.digest == digest && !loaded.is_leaving;
    !members.is_empty() && members.values().all(|loaded| loaded.as_ref().is_some_and(agrees))
}

/// Names one comparison of the files. It changes with each start, reload and join.
pub(crate) fn round(members: &Members<'_>) -> String {
    let known = members.iter().filter_map(|(name, loaded)| Some((name, loaded.as_ref()?)));
    known.map(|(name, loaded)| format!("{name}:{}:{} ", loaded.digest, loaded.load)).collect()
}

/// Whether any member has this ring in its corosync.conf.
pub(crate) fn has_written(members: &Members<'_>, ring: &str) -> bool {
    members.values().flatten().any(|loaded| loaded.written_ring == ring)
}

/// Whether one node is to reload Corosync: all have written this ring, and not all run it.
pub(crate) fn needs_reload(members: &Members<'_>, ring: &str) -> bool {
    let all = || members.values().flatten();
    all().all(|loaded| loaded.written_ring == ring) && all().any(|loaded| loaded.running_ring != ring)
}

/// Remembers whether a start, a reload or a join has yet to be followed by a comparison.
#[derive(Debug, Default)]
pub(crate) struct Trigger {
    loads: BTreeMap<String, String>,
    is_set: bool,
}

impl Trigger {
    /// Whether the definition with this digest is to be adopted now.
    pub fn is_due(&mut self, members: &Members<'_>, digest: &str, in_force: Option<&str>) -> bool {
        let known = members.iter().filter_map(|(name, loaded)| Some((*name, loaded.as_ref()?)));
        self.loads.retain(|name, _| members.contains_key(name.as_str()));
        for (name, loaded) in known.clone() {
            self.is_set |= self.loads.insert(name.into(), loaded.load.clone()).as_ref() != Some(&loaded.load);
        }

        let differs = known.clone().any(|(_, loaded)| loaded.digest != digest);
        let is_agreed = is_common(members, digest);
        if differs || is_agreed && in_force == Some(digest) {
            self.is_set = false;
        }
        self.is_set && is_agreed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each member is a name, a digest and a load, or only a name while it has told nothing.
    fn members(text: &'static str) -> Members<'static> {
        let member = |word: &'static str| {
            let mut parts = word.split(':');
            let name = parts.next().unwrap();
            let loaded = parts.next().zip(parts.next()).map(|(digest, load)| Loaded {
                digest: digest.into(),
                load: load.into(),
                written_ring: String::new(),
                running_ring: String::new(),
                is_leaving: false,
            });
            (name, loaded)
        };
        text.split(' ').map(member).collect()
    }

    /// What a node with the new definition decides in each of these states, while the old one is in force.
    fn decisions<const N: usize>(states: [&'static str; N]) -> [bool; N] {
        let mut trigger = Trigger::default();
        states.map(|state| trigger.is_due(&members(state), "new", Some("old")))
    }

    #[test]
    fn a_rolling_change_takes_effect_with_the_last_reload() {
        assert_eq!(decisions(["a:new:2 b:old:1", "a:new:2 b:new:2"]), [false, true]);
    }

    #[test]
    fn the_loss_of_the_node_that_differs_adopts_nothing_until_a_reload_or_a_join() {
        assert_eq!(decisions(["a:new:2 b:old:1", "a:new:2", "a:new:3"]), [false, false, true]);
        assert_eq!(
            decisions(["a:new:2 b:old:1", "a:new:2", "a:new:2 b", "a:new:2 b:new:7"]),
            [false, false, false, true]
        );
    }

    #[test]
    fn a_reload_while_a_node_is_leaving_counts_when_that_has_left() {
        assert_eq!(decisions(["a:new:2 b", "a:new:2"]), [false, true]);
    }
}
