//! The result of an action, and the single definition of successful fencing.

use base::OpStatus;
use xml::{Document, Element, NodeId};

/// Exit statuses of requests that run no agent (the same as those of the command-line tools).
pub mod exit {
    pub const OK: i32 = 0;
    pub const ERROR: i32 = 1;
    pub const INVALID_PARAM: i32 = 2;
    pub const INSUFFICIENT_PRIV: i32 = 4;
    pub const PROTOCOL: i32 = 76;
    pub const EXPIRED: i32 = 110;
}

/// The result of an action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome {
    pub status: OpStatus,
    pub exit: i32,
    pub reason: Option<String>,
    /// The agent's stdout.
    pub output: Option<String>,
    /// The agent's stderr, which is not sent to peers.
    pub errors: String,
}

impl Outcome {
    pub fn new(status: OpStatus, exit: i32, reason: Option<&str>) -> Outcome {
        Outcome { status, exit, reason: reason.map(str::to_string), output: None, errors: String::new() }
    }

    pub fn success() -> Outcome {
        Outcome::new(OpStatus::Done, exit::OK, None)
    }

    pub fn error(status: OpStatus, reason: impl Into<String>) -> Outcome {
        Outcome { reason: Some(reason.into()), ..Outcome::new(status, exit::ERROR, None) }
    }

    /// The result of an incomplete request.
    pub fn bad_request() -> Outcome {
        Outcome::new(
            OpStatus::Invalid,
            exit::PROTOCOL,
            Some("Fencer API request missing required information"),
        )
    }

    /// Whether the action ran and its agent reported success. An agent that never ran, was killed, timed out or exited with
    /// any other status has not fenced anything.
    pub fn is_success(&self) -> bool {
        self.status == OpStatus::Done && self.exit == exit::OK
    }

    /// `Error (reason)`, or a description of the exit status.
    pub fn text(&self) -> String {
        let base = match self.status {
            OpStatus::Done if self.exit == exit::OK => "OK".to_string(),
            OpStatus::Done => format!("the agent exited with status {}", self.exit),
            status => status.text().to_string(),
        };
        match &self.reason {
            Some(reason) => format!("{base} ({reason})"),
            None => base,
        }
    }

    /// The legacy return code for old clients: 0 or a negative errno.
    pub fn legacy(&self) -> i32 {
        if self.is_success() {
            return 0;
        }
        match (self.status, self.exit) {
            (OpStatus::Pending, _) => -115,
            (OpStatus::Cancelled, _) => -125,
            (OpStatus::Timeout, _) => -62,
            (OpStatus::NotInstalled, _) => -2,
            (OpStatus::NotSupported, _) => -95,
            (OpStatus::NotConnected, _) => -107,
            (OpStatus::NoFenceDevice, _) => -19,
            (OpStatus::NoSecrets, _) | (OpStatus::Invalid, exit::INSUFFICIENT_PRIV) => -13,
            (OpStatus::Invalid, exit::INVALID_PARAM) => -22,
            (OpStatus::Invalid, exit::PROTOCOL) => -71,
            (OpStatus::Invalid, exit::EXPIRED) => -113,
            _ => -61,
        }
    }

    /// Writes the result as attributes.
    pub(crate) fn write(&self, doc: &mut Document, place: NodeId) {
        doc.set_attr(place, "op-status", &(self.status as i32).to_string());
        doc.set_attr(place, "rc-code", &self.exit.to_string());
        if let Some(reason) = &self.reason {
            doc.set_attr(place, "exit-reason", reason);
        }
        if let Some(output) = &self.output {
            doc.set_attr(place, "st_output", output);
        }
        doc.set_attr(place, "st_rc", &self.legacy().to_string());
    }

    /// Parses the result in a message. An unreadable result is a failure.
    pub fn read(message: Element<'_>) -> Outcome {
        let found = message.descendants().find_map(Outcome::of);
        found.unwrap_or_else(|| Outcome::error(OpStatus::Error, "the reply has no result"))
    }

    /// The result stored on this element itself, if any.
    pub fn of(element: Element<'_>) -> Option<Outcome> {
        let number = |name: &str| element.attr(name).and_then(|text| text.parse::<i32>().ok());
        Some(Outcome {
            status: OpStatus::from_code(number("op-status")?.into()).unwrap_or(OpStatus::Error),
            exit: number("rc-code")?,
            reason: element.attr("exit-reason").map(str::to_string),
            output: element.attr("st_output").map(str::to_string),
            errors: String::new(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Outcome {
        Outcome::read(Document::parse(text).unwrap().root_element())
    }

    #[test]
    fn only_explicit_success_counts() {
        assert!(read("<r op-status='0' rc-code='0'/>").is_success());
        assert!(read("<r><x op-status='0' rc-code='0'/></r>").is_success());
        for doubtful in [
            "<r/>",
            "<r st_rc='0'/>",
            "<r rc-code='0'/>",
            "<r op-status='0'/>",
            "<r op-status='0' rc-code=''/>",
            "<r op-status='0' rc-code='1'/>",
            "<r op-status='2' rc-code='0'/>",
            "<r op-status='-1' rc-code='0'/>",
            "<r op-status='99' rc-code='0'/>",
            "<r op-status='4294967296' rc-code='0'/>",
        ] {
            assert!(!read(doubtful).is_success(), "{doubtful}");
        }
    }

    #[test]
    fn results_survive_the_wire() {
        for status in OpStatus::ALL {
            let outcome = Outcome::new(status, 3, Some("a <reason>"));
            let mut doc = Document::new("r");
            let root = doc.root();
            outcome.write(&mut doc, root);
            assert_eq!(read(&doc.to_text()), outcome);
        }
    }
}
