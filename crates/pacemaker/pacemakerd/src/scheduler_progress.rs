//! Tells a long scheduler run from a stuck one, by the CPU time of its thread. Elapsed time would not do: on a loaded host, a
//! large transition would get the controller killed again and again.

/// A run that takes more CPU time than this is in an endless loop, in ms. Upstream waits this long for its scheduler.
const RUN_CPU_MAX_MS: u64 = 120_000;
/// The time between two readings, in ms. Most runs end before the first.
const CHECK_INTERVAL_MS: u64 = 1_000;
/// The unit of times in `/proc`, in ms.
const TICK_MS: u64 = 10;

/// The CPU time of a thread of this process, in ms; `None` if it has exited.
pub fn cpu_ms(thread: i32) -> Option<u64> {
    let stat = std::fs::read_to_string(format!("/proc/self/task/{thread}/stat")).ok()?;
    let user_and_system = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
    user_and_system.map(|ticks| Some(ticks.parse::<u64>().ok()? * TICK_MS)).sum()
}

/// The progress of one run.
#[derive(Debug)]
pub struct Progress {
    check_at_ms: u64,
    first_cpu_ms: Option<u64>,
    last_cpu_ms: Option<u64>,
    is_advancing: bool,
}

impl Progress {
    pub fn begin(now_ms: u64) -> Progress {
        Progress {
            check_at_ms: now_ms + CHECK_INTERVAL_MS,
            first_cpu_ms: None,
            last_cpu_ms: None,
            is_advancing: true,
        }
    }

    pub fn is_advancing(&mut self, now_ms: u64, read_cpu_ms: impl FnOnce() -> Option<u64>) -> bool {
        if now_ms < self.check_at_ms {
            return self.is_advancing;
        }
        self.check_at_ms = now_ms + CHECK_INTERVAL_MS;

        let cpu_ms = read_cpu_ms();
        self.first_cpu_ms = self.first_cpu_ms.or(cpu_ms);
        let is_endless = cpu_ms > self.first_cpu_ms.map(|first_ms| first_ms + RUN_CPU_MAX_MS);
        self.is_advancing = cpu_ms > self.last_cpu_ms && !is_endless;
        self.last_cpu_ms = cpu_ms;
        self.is_advancing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_run_advances_and_a_blocked_or_endless_one_does_not() {
        let mut progress = Progress::begin(0);
        for second in 1..=600 {
            assert!(progress.is_advancing(second * 1_000, || Some(500_000 + second * 10)));
        }
        assert!(!progress.is_advancing(601_000, || Some(506_000)), "blocked");
        assert!(!progress.is_advancing(601_001, || Some(506_000)), "still blocked");
        assert!(progress.is_advancing(602_000, || Some(507_000)));
        assert!(!progress.is_advancing(720_000, || Some(625_000)), "endless");
        assert!(!progress.is_advancing(721_000, || None), "exited");
    }

    #[test]
    fn the_cpu_time_is_that_of_the_thread() {
        while sys::clock::thread_cpu_ns() < 50_000_000 {}
        let read_ms = cpu_ms(rustix::thread::gettid().as_raw_nonzero().get()).unwrap();
        assert!((20..=sys::clock::thread_cpu_ns() / 1_000_000).contains(&read_ms), "{read_ms}");
    }
}
