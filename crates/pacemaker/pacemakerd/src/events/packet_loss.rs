//! Tells a link that keeps losing packets from one that has had a brief interruption, by knet's counts of heartbeats.

use std::collections::VecDeque;

/// The periods between samples that are judged together, and how many of them must have lost a heartbeat.
const PERIODS: usize = 12;
const LOSSY_PERIODS_MIN: usize = 5;
const PERCENT_MIN: u64 = 5;
/// A period in which this many heartbeats were all answered shows that the loss before it was an interruption.
const CLEAN_HEARTBEATS_MIN: u64 = 20;

#[derive(Debug, Clone, Copy)]
pub struct Heartbeats {
    pub sent: u64,
    pub answered: u64,
}

impl Heartbeats {
    fn lost_since(self, earlier: Heartbeats) -> u64 {
        (self.sent - earlier.sent).saturating_sub(self.answered - earlier.answered)
    }
}

#[derive(Debug, Default)]
pub struct PacketLoss {
    samples: VecDeque<Heartbeats>,
    /// It keeps its first value while the loss lasts, because each change is sent to all nodes.
    percent: Option<u64>,
}

impl PacketLoss {
    /// Returns the share of heartbeats without an answer, while the link is lossy.
    pub fn sample(&mut self, now: Heartbeats) -> Option<u64> {
        // The statistics may have been cleared.
        self.samples.retain(|it| it.sent <= now.sent && it.answered <= now.answered);
        self.samples.drain(..self.samples.len().saturating_sub(PERIODS));
        self.samples.push_back(now);

        let mut lossy = Vec::new();
        for (start, end) in self.samples.iter().zip(self.samples.iter().skip(1)) {
            if end.lost_since(*start) > 0 {
                lossy.push(*start);
            } else if end.sent - start.sent >= CLEAN_HEARTBEATS_MIN {
                lossy.clear();
            }
        }

        // An answer that was only on its way during one sample is counted by the next.
        let lost = now.lost_since(*self.samples.front()?);
        let percent = lossy.first().map_or(0, |first| 100 * now.lost_since(*first) / (now.sent - first.sent));

        if lost <= 1 {
            self.percent = None;
        } else if lossy.len() >= LOSSY_PERIODS_MIN && percent >= PERCENT_MIN {
            self.percent.get_or_insert(percent);
        }
        self.percent
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The verdict after periods of ten heartbeats with these numbers of answers.
    fn after(answers: &[u64]) -> Option<u64> {
        after_periods_of(10, answers)
    }

    fn after_periods_of(sent: u64, answers: &[u64]) -> Option<u64> {
        let mut loss = PacketLoss::default();
        let mut total = Heartbeats { sent: 0, answered: 0 };
        let mut verdict = loss.sample(total);
        for count in answers {
            total.sent += sent;
            total.answered += count;
            verdict = loss.sample(total);
        }
        verdict
    }

    #[test]
    fn only_a_lasting_loss_is_reported() {
        assert_eq!(after(&[10, 10, 7, 7, 7, 7, 7]), Some(30));
        assert_eq!(after(&[10, 0, 0, 10, 10, 10, 10]), None, "one interruption");
        assert_eq!(after(&[9, 11].repeat(10)), None, "late answers");
        assert_eq!(after(&[[7; PERIODS], [10; PERIODS]].concat()), None, "repaired");
    }

    #[test]
    fn separate_interruptions_are_no_lasting_loss() {
        assert_eq!(after_periods_of(40, &[30, 30, 40].repeat(4)), None);
        assert_eq!(after_periods_of(40, &[30; 5]), Some(25));
        assert_eq!(after(&[8, 8, 10].repeat(3)), Some(14), "few heartbeats can all be answered by chance");
    }
}
