//! The token timeout of `--fast`. It is shared by all fast addresses, and each of them remembers what it replaced.

use cib_model::Pairs;
use cib_model::vip::{self, VirtualIp};
use corosync_conf::Section;
use snapshot::hazards::FAST_TOKEN_MS;
use xml::Document;

use super::{Step, pairs};

/// The meta attribute of a fast address: the earlier values, as `TOKEN,TOKEN_COEFFICIENT`.
pub(super) const SAVED: &str = "relevo-vip-fast";
const DEFAULTS: &str = ",";
/// How long an interface may be down before a fast address moves.
pub(super) const HOLD_MS: u32 = 150;

fn fast_values() -> String {
    format!("{FAST_TOKEN_MS},0")
}

fn configured(conf: Option<&Section>) -> String {
    ["token", "token_coefficient"]
        .map(|name| conf.and_then(|conf| conf.value_in("totem", name)).unwrap_or_default())
        .join(",")
}

fn options(values: &str) -> Pairs {
    let (token, coefficient) = values.split_once(',').unwrap_or_default();
    pairs(&[("token", token), ("token_coefficient", coefficient)])
}

/// `None` unless the address is fast. In the legacy layout, only the hold time shows that.
pub(super) fn saved_by<'a>(vip: &VirtualIp<'a>) -> Option<&'a str> {
    if !vip.is_legacy {
        return vip.leader.meta(SAVED);
    }
    let link = vip.checks.iter().find(|check| check.resource.parameter("interface").is_some())?;
    (link.resource.parameter("interval_ms")?.parse() == Ok(HOLD_MS)).then_some(DEFAULTS)
}

/// The value of [`SAVED`] for an address that is to be fast.
pub(super) fn to_save(cib: &Document, conf: Option<&Section>) -> String {
    let current = configured(conf);
    if current != fast_values() {
        return current;
    }
    vip::all(cib).iter().find_map(saved_by).map_or(current, str::to_string)
}

pub(super) fn is_in_effect(conf: Option<&Section>) -> bool {
    configured(conf) == fast_values()
}

pub(super) fn begin(conf: Option<&Section>) -> Option<Step> {
    (!is_in_effect(conf))
        .then(|| Step::SetTotem { options: options(&fast_values()), previous: options(&configured(conf)) })
}

/// Restores the timeout when the last fast address ends, unless the administrator has changed it since.
pub(super) fn end(cib: &Document, conf: Option<&Section>, ending: &VirtualIp<'_>) -> Option<Step> {
    let saved = saved_by(ending)?;
    let is_needed = vip::all(cib).iter().any(|other| other.id != ending.id && saved_by(other).is_some());
    (is_in_effect(conf) && !is_needed)
        .then(|| Step::SetTotem { options: options(saved), previous: options(&fast_values()) })
}
