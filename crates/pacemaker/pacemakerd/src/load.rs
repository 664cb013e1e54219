//! Samples the host's load average for `load-threshold`.

/// Time between samples, and before the first one, in ms (as upstream).
const INTERVAL_MS: u64 = 30_000;

#[derive(Debug)]
pub struct LoadSampler {
    pub next_ms: u64,
}

impl LoadSampler {
    pub fn new(now_ms: u64) -> LoadSampler {
        LoadSampler { next_ms: now_ms + INTERVAL_MS }
    }

    /// The one-minute load average in hundredths, if a sample is due and the kernel provides one.
    pub fn sample(&mut self, now_ms: u64) -> Option<u32> {
        if now_ms < self.next_ms {
            return None;
        }
        *self = LoadSampler::new(now_ms);
        hundredths(&std::fs::read_to_string("/proc/loadavg").ok()?)
    }
}

fn hundredths(loadavg: &str) -> Option<u32> {
    let average: f64 = loadavg.split_whitespace().next()?.parse().ok()?;
    Some((average * 100.0).round() as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_one_minute_average_is_read() {
        assert_eq!(hundredths("12.07 3.50 1.00 2/345 6789\n"), Some(1_207));
        assert_eq!(hundredths(""), None);
    }
}
