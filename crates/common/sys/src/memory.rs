//! Real-time scheduling, locked memory, and the release of freed memory.

use crate::{Result, check};

/// The size from which a block, or the free end of a heap, goes back to the kernel.
const RELEASE_THRESHOLD_BYTES: libc::c_int = 512 << 10;

/// Makes the allocator return large freed blocks to the kernel. By default, glibc raises its thresholds to the largest block
/// that the process has used, and each thread that has ever needed such a block then keeps its memory.
pub fn release_large_blocks() {
    for threshold in [libc::M_MMAP_THRESHOLD, libc::M_TRIM_THRESHOLD] {
        // SAFETY: plain call. It fails only for a value beyond glibc's limit of 32 MiB.
        unsafe { libc::mallopt(threshold, RELEASE_THRESHOLD_BYTES) };
    }
}

/// Locks memory (mlockall). Each page stays resident once touched, and the whole program is loaded immediately, so that a
/// code path first taken in an emergency needs no disk access. Untouched parts of large buffers, such as the IPC rings, cost
/// nothing.
pub fn lock_all() -> Result<()> {
    use rustix::mm::{MlockAllFlags, mlockall};
    mlockall(MlockAllFlags::CURRENT | MlockAllFlags::FUTURE | MlockAllFlags::ONFAULT)?;
    lock_program()
}

/// Loads and locks the code and the constants of the program and its libraries.
fn lock_program() -> Result<()> {
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap_or_default();
    for (start, end) in maps.lines().filter_map(program_range) {
        // SAFETY: the contents of the memory do not change. If the range has since been unmapped, the call fails.
        check(unsafe { libc::mlock(start as *const libc::c_void, end - start) })?;
    }
    Ok(())
}

/// Start and end of a readable, private file mapping, from a line of /proc/PID/maps.
fn program_range(line: &str) -> Option<(usize, usize)> {
    let mut words = line.split_whitespace();
    let (range, rights) = (words.next()?, words.next()?);
    let path = words.nth(3)?;
    if !rights.starts_with('r') || !rights.ends_with('p') || !path.starts_with('/') {
        return None;
    }
    let (start, end) = range.split_once('-')?;
    let (start, end) = (usize::from_str_radix(start, 16).ok()?, usize::from_str_radix(end, 16).ok()?);
    (start < end).then_some((start, end))
}

/// Lifts the limit for locked memory, so that [`lock_all`] cannot make later allocations fail.
pub fn unlimited_memlock() -> Result<()> {
    let limit = libc::rlimit { rlim_cur: libc::RLIM_INFINITY, rlim_max: libc::RLIM_INFINITY };
    // SAFETY: `limit` lives for the call.
    check(unsafe { libc::setrlimit(libc::RLIMIT_MEMLOCK, &limit) }).map(drop)
}

/// SCHED_RR for the calling thread. `priority` 0 means the highest the kernel offers; children start with the
/// ordinary policy again.
pub fn round_robin(priority: i32) -> Result<()> {
    // SAFETY: plain call.
    let max = check(unsafe { libc::sched_get_priority_max(libc::SCHED_RR) })?;
    let param =
        libc::sched_param { sched_priority: if priority == 0 { max } else { priority.clamp(1, max) } };
    // SAFETY: `param` lives for the call; 0 is the calling thread.
    check(unsafe { libc::sched_setscheduler(0, libc::SCHED_RR | libc::SCHED_RESET_ON_FORK, &param) })
        .map(drop)
}

/// Sets the process's `nice` value (-20 to 19; lower means higher priority).
pub fn set_nice(nice: i32) -> Result<()> {
    // SAFETY: plain call; 0 is the calling process.
    check(unsafe { libc::setpriority(libc::PRIO_PROCESS, 0, nice) }).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn program_ranges_are_found() {
        let line = "55d000-56e000 r-xp 0000 fd:00 12 /usr/bin/x";
        assert_eq!(program_range(line), Some((0x55d000, 0x56e000)));
        assert_eq!(program_range(&line.replace("r-xp", "r--p")), Some((0x55d000, 0x56e000)));
        assert_eq!(program_range(&line.replace("r-xp", "---p")), None);
        assert_eq!(program_range("55d000-56e000 rw-s 0000 fd:00 12 /dev/shm/ring"), None);
        assert_eq!(program_range("7ff000-800000 r-xp 0000 00:00 0 [vdso]"), None);
        let maps = std::fs::read_to_string("/proc/self/maps").unwrap();
        assert!(maps.lines().filter_map(program_range).count() > 0);
    }

    #[test]
    fn every_page_of_a_locked_program_is_resident() {
        let locked = lock_program();
        if matches!(locked, Err(crate::Errno::PERM | crate::Errno::NOMEM)) {
            test_support::skip!("no right to lock memory");
            return;
        }
        locked.unwrap();
        let program = std::env::current_exe().unwrap().display().to_string();
        let smaps = std::fs::read_to_string("/proc/self/smaps").unwrap();
        let mappings: Vec<&str> = smaps.split(&program).skip(1).collect();
        assert!(mappings.len() > 1);
        for mapping in mappings {
            let field = |name| mapping.lines().find_map(|line| line.strip_prefix(name)).unwrap().trim();
            assert_eq!(field("Rss:"), field("Size:"));
        }
    }

    #[test]
    fn large_untouched_buffers_stay_out_of_memory() {
        if unlimited_memlock().is_err() || lock_all().is_err() {
            test_support::skip!("no right to lock memory");
            return;
        }
        let resident = || -> u64 {
            let text = std::fs::read_to_string("/proc/self/statm").unwrap();
            text.split_whitespace().nth(1).unwrap().parse().unwrap()
        };
        let before = resident();
        let file = rustix::fs::memfd_create("test", rustix::fs::MemfdFlags::CLOEXEC).unwrap();
        rustix::fs::ftruncate(&file, 64 << 20).unwrap();
        let map = crate::shm::SharedMap::twice(&file, 64 << 20).unwrap();
        map.store(0, 1).unwrap();
        // Allow for other tests running concurrently. The margin is far below the buffer's 16,384 pages.
        assert!(resident() < before + 8_000);
    }
}
