//! `relevo replay`: replays a recording of the daemon.

use base::ExitCode;

use crate::definition::{Command, Form};

pub(crate) const COMMAND: Command = Command {
    name: "replay",
    about: "Replay a Pacemaker recording",
    forms: &[Form {
        usage: "FILE",
        about: Some("Show the recording, and check that this version behaves the same"),
        examples: &["/var/log/pacemaker/recording"],
        options: &[],
        run: |call| Ok(ExitCode(pacemakerd::replay_main(call.operand().as_ref()))),
    }],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
pacemakerd writes /var/log/pacemaker/recording when PCMK_record=yes is set in /etc/default/pacemaker.
Exit status: 0 if the replay matches, 1 if it differs, 65 if the file is corrupt.";
