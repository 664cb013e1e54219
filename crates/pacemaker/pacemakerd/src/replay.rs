//! `relevo replay`: replays a recording against this program's core, and prints what happened.

use std::io::{self, BufWriter, Write};
use std::path::Path;

use agents::ipaddr2::Packaged;
use jiff::Timestamp;
use jiff::tz::{Offset, TimeZone};
use pacemaker_core::Now;
use pacemaker_core::recording::{Difference, Ending, Replay, Step};
use runner::own_agents;

const EXIT_DATA: i32 = 65;
const EXIT_NO_INPUT: i32 = 66;
/// The current program behaves differently.
const EXIT_DIFFERS: i32 = 1;

/// Replays a file, and returns the exit status.
pub fn main(file: &Path) -> i32 {
    let complain = |cause: &dyn std::fmt::Display| sys::errln!("relevo replay: {}: {cause}", file.display());
    let bytes = match sys::file::read_input(file) {
        Ok(bytes) => bytes,
        Err(error) => {
            complain(&error);
            return EXIT_NO_INPUT;
        }
    };
    let mut out = BufWriter::new(sys::console::Stdout);
    let ended = text_of(&bytes).and_then(|text| play(text, &mut out));
    // The reader may have closed the pipe.
    let _ = out.flush();
    match ended {
        Ok(status) => status,
        Err(cause) => {
            complain(&cause);
            EXIT_DATA
        }
    }
}

fn text_of(bytes: &[u8]) -> Result<&str, String> {
    std::str::from_utf8(bytes).map_err(|error| {
        let before = bytes.get(..error.valid_up_to()).unwrap_or_default();
        format!("line {}: invalid text", before.iter().filter(|byte| **byte == b'\n').count() + 1)
    })
}

/// Which operations needed a process depends on the IPaddr2 of the recorded host, which the recording does not name.
fn recorded_ipaddr2(text: &str) -> Packaged {
    let is_consistent = |packaged: &Packaged| {
        packaged.assume();
        let Ok(mut replay) = Replay::new(text, own_agents()) else { return false };
        let mut steps = std::iter::from_fn(|| replay.step().ok()?);
        !steps.any(|step| matches!(step, Step::End(Ending::Differs(_))))
    };
    [Packaged::Debian12, Packaged::Debian13, Packaged::Other]
        .into_iter()
        .find(is_consistent)
        .unwrap_or(Packaged::Debian12)
}

/// Prints the replay and returns the exit status.
fn play(text: &str, out: &mut impl Write) -> Result<i32, String> {
    recorded_ipaddr2(text).assume();
    let mut replay = Replay::new(text, own_agents()).map_err(|problem| problem.to_string())?;
    let _ = writeln!(out, "{}", replay.title());
    let (mut inputs, mut others) = (0, 0);
    // A loop iteration is printed only if it produces output.
    let mut unprinted_time = None;
    let mut differs_from = None;
    let remark = loop {
        let step = replay.step().map_err(|problem| problem.to_string())?;
        let told = match step {
            Some(Step::Input { line, now, text, otherwise }) => {
                inputs += 1;
                let time = time(now, replay.utc_offset_s());
                unprinted_time = text.is_none().then(|| time.clone());
                let told = text.map_or(Ok(()), |text| writeln!(out, "{time} {text}"));
                match otherwise {
                    Some(difference) => {
                        others += 1;
                        let head = format!("Line {line}: the scheduler calculates different actions");
                        told.and_then(|()| print_difference(out, &head, &difference))
                    }
                    None => told,
                }
            }
            Some(Step::Effect(text) | Step::Log(text)) => {
                let turn = unprinted_time.take().map_or(Ok(()), |time| writeln!(out, "{time} timer tick"));
                turn.and_then(|()| writeln!(out, "                    -> {text}"))
            }
            Some(Step::End(Ending::Differs(difference))) => {
                differs_from = Some(difference.line);
                replay.continue_as_recorded(&difference);
                print_difference(
                    out,
                    &format!("The replay differs from line {} on", difference.line),
                    &difference,
                )
            }
            Some(Step::End(Ending::Said(reason))) => {
                break format!(". The recording stopped there: {reason}");
            }
            Some(Step::End(Ending::Cut(line))) => {
                break format!(
                    ". Line {line} is incomplete: Pacemaker was killed, or the file was truncated"
                );
            }
            Some(Step::End(Ending::Open)) | None => break String::new(),
        };
        if told.is_err() {
            return Ok(0);
        }
    };

    let verdict = match differs_from {
        Some(line) => {
            format!("the replay differs from line {line} on, and the rest is shown as it was recorded")
        }
        None if others > 0 => format!("the replay matches, except for {others} transitions (see above)"),
        None => "the replay matches".to_string(),
    };
    let _ = writeln!(out, "{inputs} inputs: {verdict}{remark}");
    Ok(if differs_from.is_some() || others > 0 { EXIT_DIFFERS } else { 0 })
}

fn print_difference(out: &mut impl Write, head: &str, difference: &Difference) -> io::Result<()> {
    writeln!(out, "{head}:")?;
    for (when, effects) in [("then", &difference.then), ("now", &difference.now)] {
        if effects.is_empty() {
            writeln!(out, "    {when}: no further output")?;
        }
        for effect in effects {
            writeln!(out, "    {when}: {effect}")?;
        }
    }
    Ok(())
}

/// Formats a time as in the node's log.
fn time(now: Now, utc_offset_s: i32) -> String {
    let zone = Offset::from_seconds(utc_offset_s).map_or(TimeZone::UTC, TimeZone::fixed);
    let at = Timestamp::new(now.wall_s, i32::try_from(now.wall_ns).unwrap_or(0)).unwrap_or_default();
    at.to_zoned_datetime(zone).strftime("%b %d %H:%M:%S%.3f").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recording_of_an_earlier_version_is_shown_whole() {
        let recording = include_str!("../../pacemaker-core/tests/recordings/power-cut");
        let mut shown = Vec::new();
        assert_eq!(play(recording, &mut shown), Ok(EXIT_DIFFERS));

        let shown = String::from_utf8_lossy(&shown);
        let inputs = recording.lines().filter(|line| line.starts_with(r#"{"at":"#)).count();
        assert!(shown.contains(&format!("\n{inputs} inputs: ")), "{shown}");
        assert!(shown.contains("-> run start of vip"), "{shown}");
    }
}
