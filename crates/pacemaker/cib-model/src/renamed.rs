//! Cluster properties that have two names, such as `stonith-enabled` and `fencing-enabled`.
//!
//! Pacemaker before 3.0.2 reads only the former name, and later versions prefer the current one. Two different values
//! therefore mean different things to different versions. Every writer keeps both names equal with [`mirror`]; if they
//! differ all the same, the safer value applies and the difference is reported.

use base::{Score, configured_interval_ms, parse_bool};
use xml::{Document, NodeId};

use crate::nvset::{self, NvSet, SetKind};
use crate::properties::{PROPERTIES, Property};
use crate::text::Table;

/// The two names of one property have values with different meanings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conflict {
    pub current: &'static str,
    pub current_value: String,
    pub former: &'static str,
    pub former_value: String,
    /// The one of the two values that applies.
    pub in_effect: String,
}

/// The current and the former name of each renamed property.
pub fn names() -> impl Iterator<Item = (&'static str, &'static str)> {
    PROPERTIES.iter().filter_map(|property| Some((property.today()?, property.name)))
}

/// The former name for a current one, and the reverse.
pub fn other_name(name: &str) -> Option<&'static str> {
    let (current, former) = names().find(|(current, former)| *current == name || *former == name)?;
    Some(if current == name { former } else { current })
}

/// Completes a change of `name` in the set `set_id`: where the other name is present, it gets the same value, or is removed
/// too. A set with a rule is a deliberate exception, so a change neither enters nor leaves such a set.
pub fn mirror(doc: &mut Document, set_id: &str, name: &str, value: Option<&str>) {
    let Some(other) = other_name(name) else { return };
    let Some(section) = doc.root_element().path(&["configuration", "crm_config"]) else { return };
    let sets = || nvset::sets(section, SetKind::ClusterProperties);
    let is_changed = |set: &NvSet<'_>| set.id() == Some(set_id);
    let has_rule = sets().any(|set| is_changed(&set) && set.rule().is_some());
    let pairs: Vec<NodeId> = sets()
        .filter(|set| is_changed(set) || (!has_rule && set.rule().is_none()))
        .flat_map(NvSet::pairs)
        .filter(|pair| pair.is_named(other))
        .map(|pair| pair.node())
        .collect();
    for pair in pairs {
        match value {
            Some(value) => doc.set_attr(pair, "value", value),
            None => doc.remove(pair),
        }
    }
}

/// Gives both names of each renamed property the value that applies, and returns the conflicts.
pub(crate) fn resolve(values: &mut Table) -> Vec<Conflict> {
    let mut conflicts = Vec::new();
    for (current, former) in names() {
        let value = match (values.get_str(current), values.get_str(former)) {
            (None, None) => continue,
            (Some(value), None) | (None, Some(value)) => value,
            (Some(new), Some(old)) => {
                let (new_rank, old_rank) = (safety(current, &new), safety(current, &old));
                let safer = if new_rank > old_rank { new.clone() } else { old.clone() };
                if new_rank != old_rank {
                    conflicts.push(Conflict {
                        current,
                        current_value: new.to_string(),
                        former,
                        former_value: old.to_string(),
                        in_effect: safer.to_string(),
                    });
                }
                safer
            }
        };
        values.set(current, value.clone());
        values.set(former, value);
    }
    conflicts
}

/// Ranks a value of a renamed property: a safer one is greater, and values with the same meaning are equal. An invalid value
/// ranks as the default, which replaces it.
fn safety(current: &str, value: &str) -> i64 {
    let default = Property::find(current).map_or("", |property| property.default);
    rank(current, value.trim()).or_else(|| rank(current, default)).unwrap_or(0)
}

fn rank(current: &str, value: &str) -> Option<i64> {
    let ms = |text: &str| configured_interval_ms(text).and_then(|ms| i64::try_from(ms).ok());
    let is = |word: &str| value.eq_ignore_ascii_case(word);
    match current {
        // A resource that is left running loses no data.
        "stop-removed-resources" => parse_bool(value).map(|stops| i64::from(!stops)),
        "fencing-action" => Some(i64::from(is("off") || is("poweroff"))),
        "fencing-reaction" => Some(i64::from(is("panic"))),
        "fencing-max-attempts" => value.parse::<Score>().ok().map(|score| i64::from(score.value())),
        "fencing-timeout" => ms(value),
        // With 0 no node is assumed to have self-fenced. A negative value adapts to the watchdog, so it is never too short.
        "fencing-watchdog-timeout" => match ms(value.strip_prefix('-').unwrap_or(value))? {
            0 => Some(i64::MAX),
            _ if value.starts_with('-') => Some(i64::MAX - 1),
            wait_ms => Some(wait_ms),
        },
        _ => parse_bool(value).map(i64::from),
    }
}

#[cfg(test)]
mod tests {
    use base::iso8601::{Moment, Zone};

    use super::*;
    use crate::ClusterOptions;

    fn pair(name: &str, value: &str) -> String {
        format!("<nvpair id='{name}-{value}' name='{name}' value='{value}'/>")
    }

    fn cib(sets: &[(&str, String)]) -> Document {
        let set = |(id, content): &(&str, String)| {
            format!("<cluster_property_set id='{id}'>{content}</cluster_property_set>")
        };
        let sets: String = sets.iter().map(set).collect();
        Document::parse(&format!("<cib><configuration><crm_config>{sets}</crm_config></configuration></cib>"))
            .unwrap()
    }

    fn options(doc: &Document) -> ClusterOptions {
        ClusterOptions::of(doc, Moment { epoch_s: 1_600_000_000, zone: Zone::Fixed(0) })
    }

    #[test]
    fn the_safer_value_applies_under_either_name() {
        let cases = [
            ("fencing-enabled", "true", "false"),
            ("fencing-action", "off", "reboot"),
            ("fencing-reaction", "panic", "stop"),
            ("fencing-max-attempts", "INFINITY", "3"),
            ("fencing-timeout", "2min", "90s"),
            ("fencing-watchdog-timeout", "30", "10s"),
            ("fencing-watchdog-timeout", "-1", "10"),
            ("fencing-watchdog-timeout", "0", "30"),
            ("stop-removed-resources", "false", "true"),
            ("cancel-removed-actions", "true", "false"),
        ];
        assert!(names().all(|(current, _)| cases.iter().any(|case| case.0 == current)));
        for (current, safer, other) in cases {
            let former = other_name(current).unwrap();
            for (new, old) in [(safer, other), (other, safer)] {
                let options = options(&cib(&[("a", pair(current, new) + &pair(former, old))]));
                assert_eq!([current, former].map(|name| options.get(name)), [Some(safer); 2], "{current}");
                assert_eq!(options.conflicts().len(), 1, "{current}");
            }
        }
    }

    #[test]
    fn different_spellings_of_one_value_are_no_conflict() {
        let pairs = [
            pair("fencing-enabled", "no"),
            pair("stonith-enabled", "false"),
            pair("fencing-timeout", "2min"),
            pair("stonith-timeout", "120"),
        ];
        let options = options(&cib(&[("a", pairs.concat())]));
        assert!(options.conflicts().is_empty() && !options.is_on("stonith-enabled"));
    }

    #[test]
    fn a_change_reaches_the_other_name_except_in_sets_with_a_rule() {
        let rule = "<rule id='r'><date_expression id='d' operation='lt' end='2001-01-01'/></rule>";
        let mut doc = cib(&[
            ("a", pair("stonith-timeout", "1")),
            ("b", pair("fencing-timeout", "2")),
            ("c", rule.to_string() + &pair("fencing-timeout", "3")),
        ]);
        let values = |doc: &Document| -> Vec<String> {
            nvset::pairs_below(doc.root_element()).filter_map(|pair| pair.value().map(Into::into)).collect()
        };
        mirror(&mut doc, "c", "fencing-timeout", Some("3"));
        assert_eq!(values(&doc), ["1", "2", "3"]);
        mirror(&mut doc, "a", "stonith-timeout", Some("1"));
        assert_eq!(values(&doc), ["1", "1", "3"]);
        mirror(&mut doc, "a", "stonith-timeout", None);
        assert_eq!(values(&doc), ["1", "3"]);
    }
}
