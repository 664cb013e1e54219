//! Clocks. All times are nanoseconds or milliseconds as the name says.

use std::path::Path;
use std::sync::OnceLock;

use jiff::tz::TimeZone;
use rustix::time::{ClockId, clock_gettime};

/// Nanoseconds of CLOCK_MONOTONIC: does not count while the machine is suspended, never jumps.
pub fn monotonic_ns() -> u64 {
    nanoseconds(ClockId::Monotonic)
}

/// Milliseconds of CLOCK_MONOTONIC.
pub fn monotonic_ms() -> u64 {
    monotonic_ns() / 1_000_000
}

/// Nanoseconds of CLOCK_BOOTTIME, which unlike the monotonic clock advances during suspend. The difference between the two
/// reveals that the machine was suspended.
pub fn boottime_ns() -> u64 {
    nanoseconds(ClockId::Boottime)
}

/// Nanoseconds since 1970 of the wall clock. May jump.
pub fn realtime_ns() -> u64 {
    nanoseconds(ClockId::Realtime)
}

/// Wall clock time in seconds since 1970 UTC. Intended for short-lived commands: the first call to the other clocks looks up
/// the kernel's vDSO function, which takes longer than the call itself.
pub fn now_s() -> i64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}

/// Seconds east of UTC of the local time zone at a moment, given in seconds since 1970 UTC.
pub fn utc_offset_s(at_s: i64) -> i32 {
    let at = jiff::Timestamp::from_second(at_s).unwrap_or(jiff::Timestamp::UNIX_EPOCH);
    zone().to_offset(at).seconds()
}

/// The wall clock in the local time zone.
pub fn local_now() -> jiff::ZonedDateTime {
    jiff::Timestamp::now().to_zoned_datetime(zone().clone())
}

/// The local time zone, determined once per process as tzset(3) does: `TZ`, else `/etc/localtime`. jiff would first scan all
/// of the system's zones, which takes longer than a short command.
pub fn zone() -> &'static TimeZone {
    static ZONE: OnceLock<TimeZone> = OnceLock::new();
    ZONE.get_or_init(|| {
        let found = match std::env::var("TZ") {
            Ok(text) => zone_of(&text),
            Err(_) => zone_file(Path::new("/etc/localtime")),
        };
        found.unwrap_or(TimeZone::UTC)
    })
}

/// What `TZ` names: a file of the system's zones, or a rule such as `CET-1CEST`.
fn zone_of(text: &str) -> Option<TimeZone> {
    let text = text.strip_prefix(':').unwrap_or(text);
    let dir = std::env::var("TZDIR").unwrap_or_else(|_| "/usr/share/zoneinfo".into());
    zone_file(&Path::new(&dir).join(text)).or_else(|| TimeZone::posix(text).ok())
}

fn zone_file(path: &Path) -> Option<TimeZone> {
    TimeZone::tzif(&path.to_string_lossy(), &std::fs::read(path).ok()?).ok()
}

/// CPU time this thread used, ns. Together with [`monotonic_ns`] it tells whether the thread was kept from running.
pub fn thread_cpu_ns() -> u64 {
    nanoseconds(ClockId::ThreadCPUTime)
}

fn nanoseconds(clock: ClockId) -> u64 {
    let t = clock_gettime(clock);
    (t.tv_sec as u64).saturating_mul(1_000_000_000).saturating_add(t.tv_nsec as u64)
}

#[cfg(test)]
mod tests {
    #[test]
    fn zones_are_files_or_rules() {
        let offset_s = |text: &str, at_s: i64| {
            let at = jiff::Timestamp::from_second(at_s).unwrap();
            super::zone_of(text).map(|zone| zone.to_offset(at).seconds())
        };
        // 2024-07-14 and 2024-01-11.
        let (summer_s, winter_s) = (1_721_000_000, 1_705_000_000);
        for name in ["Europe/Madrid", ":Europe/Madrid", "CET-1CEST,M3.5.0,M10.5.0/3"] {
            assert_eq!(
                [summer_s, winter_s].map(|at_s| offset_s(name, at_s)),
                [Some(7200), Some(3600)],
                "{name}"
            );
        }
        assert_eq!(offset_s("EST5", summer_s), Some(-18_000));
        for name in ["", "Nowhere/Land", "/etc/passwd"] {
            assert_eq!(offset_s(name, summer_s), None, "{name}");
        }
    }

    #[test]
    fn monotonic_advances() {
        let a = super::monotonic_ns();
        std::thread::sleep(std::time::Duration::from_millis(2));
        assert!(super::monotonic_ns() >= a + 2_000_000);
    }
}
