//! The rules for `stonith-watchdog-timeout`, which apply to cluster nodes and remote nodes alike.

use base::iso8601::Moment;
use cib_model::ClusterOptions;
use fencer::{Settings, WATCHDOG};
use remote::Sbd;
use xml::{Document, Element};

use super::shared::Shared;

/// The configured watchdog timeout.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Wait {
    Ms(u64),
    /// A negative value: twice SBD's watchdog timeout.
    Automatic,
}

impl Wait {
    /// `None` if the cluster does not rely on watchdogs.
    pub fn of(cib: &Document, now: Moment) -> Option<Wait> {
        Wait::parse(configured(&ClusterOptions::of(cib, now))?)
    }

    fn parse(text: &str) -> Option<Wait> {
        let negated = text.trim().strip_prefix('-');
        let ms = base::configured_interval_ms(negated.unwrap_or(text)).filter(|ms| *ms > 0)?;
        Some(if negated.is_some() { Wait::Automatic } else { Wait::Ms(ms) })
    }

    /// 0 if it cannot be known.
    pub fn ms(self, sbd: Sbd) -> u64 {
        match self {
            Wait::Ms(ms) => ms,
            Wait::Automatic => sbd.timeout_ms.unwrap_or(0).saturating_mul(2),
        }
    }

    /// Why a node with this SBD may still be running after the wait.
    pub fn objection(self, sbd: Sbd) -> Option<&'static str> {
        match self.ms(sbd) {
            _ if !sbd.runs => Some("sbd is not running"),
            0 => Some("stonith-watchdog-timeout is negative and SBD_WATCHDOG_TIMEOUT is not set"),
            ms if sbd.timeout_ms.is_some_and(|own_ms| ms < own_ms) => {
                Some("stonith-watchdog-timeout is shorter than SBD_WATCHDOG_TIMEOUT")
            }
            _ => None,
        }
    }
}

fn configured(options: &ClusterOptions) -> Option<&str> {
    options.get("fencing-watchdog-timeout")
}

/// Why a node with this SBD may still be running after this `stonith-watchdog-timeout`.
pub fn watchdog_objection(timeout: &str, sbd: Sbd) -> Option<&'static str> {
    Wait::parse(timeout)?.objection(sbd)
}

/// The nodes to which the device `watchdog` limits this kind of fencing, wherever that device may run.
pub(crate) fn listed_nodes(cib: &Document) -> Vec<String> {
    let device =
        cib.root_element().path(&["configuration", "resources"]).and_then(|all| all.find_id(WATCHDOG));
    let list =
        device.into_iter().flat_map(Element::descendants).find(|e| e.attr("name") == Some("pcmk_host_list"));
    list.and_then(|pair| pair.attr("value")).map(fencer::hosts).unwrap_or_default()
}

/// `stonith-watchdog-timeout`, if the cluster relies on this node's watchdog.
pub(crate) fn watchdog_timeout_of(shared: &Shared, node: &str) -> Option<String> {
    let timeout = configured(&shared.options()).filter(|text| Wait::parse(text).is_some())?.to_string();
    Settings { watchdog_nodes: listed_nodes(&shared.cib), ..Settings::default() }
        .lists(node)
        .then_some(timeout)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The rules are those of Pacemaker Explained for `stonith-watchdog-timeout`.
    #[test]
    fn the_wait_must_cover_the_sbd_timeout() {
        for (value, runs, timeout_ms, expected) in [
            ("0", true, Some(5_000), None),
            ("-0", true, Some(5_000), None),
            ("10", true, Some(5_000), Some((10_000, true))),
            ("10s", true, None, Some((10_000, true))),
            ("10s", false, Some(5_000), Some((10_000, false))),
            ("3s", true, Some(5_000), Some((3_000, false))),
            ("-1", true, Some(7_000), Some((14_000, true))),
            ("-1", true, None, Some((0, false))),
        ] {
            let cib = format!(
                "<cib><configuration><crm_config><cluster_property_set><nvpair name='stonith-watchdog-timeout' \
                 value='{value}'/></cluster_property_set></crm_config></configuration></cib>"
            );
            let now = Moment { epoch_s: 0, zone: Default::default() };
            let (wait, sbd) = (Wait::of(&Document::parse(&cib).unwrap(), now), Sbd { runs, timeout_ms });
            assert_eq!(
                wait.map(|wait| (wait.ms(sbd), wait.objection(sbd).is_none())),
                expected,
                "{value} {sbd:?}"
            );
        }
    }
}
