//! A host's monotonic clocks, which restart at each boot. The wall clock is always the machine's.

use std::fs::File;
use std::io;
use sys::namespace::{self, Kinds};

/// The uptime at which a host starts its services, roughly as on a real machine.
const UPTIME_AT_BOOT_S: i64 = 10;
const OFFSETS: &str = "/proc/self/timens_offsets";

/// Moves this process, which must have one thread, into a new time namespace with restarted clocks.
pub(crate) fn restart() -> io::Result<()> {
    // The offsets are relative to the kernel's clocks, and the lab may itself run in a time namespace.
    let inherited = std::fs::read_to_string(OFFSETS)?;
    let mut offsets = String::new();
    for (line, now_ns) in inherited.lines().zip([sys::clock::monotonic_ns(), sys::clock::boottime_ns()]) {
        offsets += &restarted(line, now_ns).ok_or(io::ErrorKind::InvalidData)?;
    }

    namespace::unshare(Kinds::TIME)?;
    let written = std::fs::write(OFFSETS, offsets);

    // Even if that failed: older kernels refuse vfork(2) to a process whose children would get another time namespace.
    namespace::enter(File::open("/proc/self/ns/time_for_children")?, Kinds::TIME)?;
    written
}

/// Changes a line `CLOCK SECONDS NANOSECONDS` of the offsets, given the clock's present value.
fn restarted(line: &str, now_ns: u64) -> Option<String> {
    let mut words = line.split_whitespace();
    let clock = words.next()?;
    let offset_s: i64 = words.next()?.parse().ok()?;
    let now_s = i64::try_from(now_ns / 1_000_000_000).ok()?;
    Some(format!("{clock} {} 0\n", offset_s - now_s + UPTIME_AT_BOOT_S))
}
