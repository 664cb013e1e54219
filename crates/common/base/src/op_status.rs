//! Whether an action could be executed, as opposed to what its agent returned.

/// Pacemaker's `op-status`. The numbers are part of its protocols and of the CIB.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum OpStatus {
    Pending = -1,
    /// The action ran; its exit status has the result.
    Done = 0,
    Cancelled = 1,
    Timeout = 2,
    NotSupported = 3,
    Error = 4,
    ErrorHard = 5,
    ErrorFatal = 6,
    NotInstalled = 7,
    NotConnected = 8,
    /// The action cannot be attempted now, for example during a shutdown.
    Invalid = 9,
    NoFenceDevice = 10,
    NoSecrets = 11,
}

impl OpStatus {
    pub const ALL: [OpStatus; 13] = [
        OpStatus::Pending,
        OpStatus::Done,
        OpStatus::Cancelled,
        OpStatus::Timeout,
        OpStatus::NotSupported,
        OpStatus::Error,
        OpStatus::ErrorHard,
        OpStatus::ErrorFatal,
        OpStatus::NotInstalled,
        OpStatus::NotConnected,
        OpStatus::Invalid,
        OpStatus::NoFenceDevice,
        OpStatus::NoSecrets,
    ];

    pub fn from_code(code: i64) -> Option<OpStatus> {
        OpStatus::ALL.into_iter().find(|status| i64::from(status.code()) == code)
    }

    /// Parses the value of an `op-status` attribute. An unknown number is an error, never a success.
    pub fn parse(text: &str) -> Option<OpStatus> {
        text.parse().ok().map(|code| OpStatus::from_code(code).unwrap_or(OpStatus::Error))
    }

    pub fn code(self) -> i32 {
        self as i32
    }

    /// Whether the action could not be completed. An action that is done may still have failed, by its exit status.
    pub fn is_error(self) -> bool {
        !matches!(self, OpStatus::Pending | OpStatus::Done | OpStatus::Cancelled)
    }

    /// Pacemaker's description.
    pub fn text(self) -> &'static str {
        match self {
            OpStatus::Pending => "Pending",
            OpStatus::Done => "Done",
            OpStatus::Cancelled => "Cancelled",
            OpStatus::Timeout => "Timed out",
            OpStatus::NotSupported => "Unsupported",
            OpStatus::Error => "Error",
            OpStatus::ErrorHard => "Hard error",
            OpStatus::ErrorFatal => "Fatal error",
            OpStatus::NotInstalled => "Not installed",
            OpStatus::NotConnected => "Internal communication failure",
            OpStatus::Invalid => "Cannot execute now",
            OpStatus::NoFenceDevice => "No fence device",
            OpStatus::NoSecrets => "CIB secrets unavailable",
        }
    }
}
