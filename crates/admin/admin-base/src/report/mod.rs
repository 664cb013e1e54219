//! Reports: everything that an operation has to say, as typed values.
//!
//! A module declares its reports with [`reports!`](crate::reports), next to the code that raises them. A front end prints
//! the English text, serialises code and fields, or matches on the variant through [`Report::kind`].

mod code;
pub mod common;
mod force;
mod text;

use std::any::Any;
use std::fmt;
use std::sync::Arc;

pub use crate::phrases;
pub use code::Code;
pub use common::{Common, plural, strings};
pub use force::{Force, ForceFlag};
pub use text::{did_you_mean, quoted_list};

/// The fields of a report, by name.
pub type Payload = serde_json::Map<String, serde_json::Value>;

/// What a report is about. `Display` gives the English text.
pub trait Kind: fmt::Display + fmt::Debug + Any + Send + Sync {
    fn code(&self) -> Code;
    fn payload(&self) -> Payload;
}

/// The value of one field in a payload.
#[doc(hidden)]
pub fn field(value: &impl serde::Serialize) -> serde_json::Value {
    serde_json::to_value(value).unwrap_or_default()
}

/// Declares an enum of reports. Each variant has fields, a [`Code`] and an English text, written as the arguments of `format!`
/// with the fields in scope. The fields form the payload, under their own names.
///
/// ```text
/// reports! {
///     pub enum GroupReport {
///         Exists { id: String } = IdAlreadyExists("'{id}' already exists"),
///         Empty = Other("a group needs at least one resource"),
///     }
/// }
/// ```
#[macro_export]
macro_rules! reports {
    ($(#[$meta:meta])* $visibility:vis enum $name:ident {
        $($(#[$variant_meta:meta])* $variant:ident $({ $($field:ident: $type:ty),* $(,)? })? = $code:ident($($text:tt)+)),* $(,)?
    }) => {
        $(#[$meta])*
        #[derive(Debug, Clone, PartialEq, Eq)]
        $visibility enum $name {
            $($(#[$variant_meta])* $variant $({ $($field: $type),* })?,)*
        }

        impl std::fmt::Display for $name {
            #[allow(unused_variables, reason = "a field may be for programs only")]
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                match self {
                    $($name::$variant $({ $($field),* })? => write!(f, $($text)+),)*
                }
            }
        }

        impl $crate::report::Kind for $name {
            fn code(&self) -> $crate::Code {
                match self {
                    $($name::$variant { .. } => $crate::Code::$code,)*
                }
            }

            fn payload(&self) -> $crate::report::Payload {
                match self {
                    $($name::$variant $({ $($field),* })? => $crate::report::Payload::from_iter([
                        $($((stringify!($field).to_string(), $crate::report::field($field))),*)?
                    ]),)*
                }
            }
        }
    };
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Severity {
    /// The operation cannot continue.
    Error,
    Warning,
    /// The request works, but may stop working in a later release.
    Deprecation,
    /// Progress.
    Info,
    /// Advice for a person. Front ends omit it when a program reads their output.
    Hint,
}

/// One finding or step of an operation.
#[derive(Debug, Clone)]
pub struct Report {
    pub kind: Arc<dyn Kind>,
    pub severity: Severity,
    /// Whether the caller may override this error, which makes it a warning.
    pub forceable: bool,
    /// The flag that overrides it.
    pub flag: ForceFlag,
    /// The name that was probably meant.
    pub near: Option<String>,
    /// A command to try next.
    pub next: Option<String>,
}

impl Report {
    /// An error that cannot be overridden.
    pub fn new(kind: impl Kind) -> Self {
        let (severity, flag) = (Severity::Error, ForceFlag::Force);
        Report { kind: Arc::new(kind), severity, forceable: false, flag, near: None, next: None }
    }

    pub fn forceable(kind: impl Kind) -> Self {
        Report { forceable: true, ..Report::new(kind) }
    }

    /// An error about an unreachable node, which [`ForceFlag::SkipOffline`] overrides.
    pub fn skippable(kind: impl Kind) -> Self {
        Report { flag: ForceFlag::SkipOffline, ..Report::forceable(kind) }
    }

    pub fn warning(kind: impl Kind) -> Self {
        Report { severity: Severity::Warning, ..Report::new(kind) }
    }

    pub fn deprecation(kind: impl Kind) -> Self {
        Report { severity: Severity::Deprecation, ..Report::new(kind) }
    }

    pub fn info(kind: impl Kind) -> Self {
        Report { severity: Severity::Info, ..Report::new(kind) }
    }

    pub fn hint(kind: impl Kind) -> Self {
        Report { severity: Severity::Hint, ..Report::new(kind) }
    }

    #[must_use]
    pub fn forceable_if(self, forceable: bool) -> Self {
        Report { forceable, ..self }
    }

    /// Suggests a command to try next.
    #[must_use]
    pub fn try_next(self, command: impl Into<String>) -> Self {
        Report { next: Some(command.into()), ..self }
    }

    /// Suggests the candidate that is closest to a misspelt word.
    #[must_use]
    pub fn meant<'a>(mut self, word: &str, candidates: impl IntoIterator<Item = &'a str>) -> Self {
        self.near = base::nearest(word, candidates).map(str::to_string);
        self
    }

    pub fn code(&self) -> Code {
        self.kind.code()
    }

    /// The variant and its fields, if this report belongs to the enum `K`.
    pub fn kind<K: Kind>(&self) -> Option<&K> {
        (&*self.kind as &dyn Any).downcast_ref()
    }

    pub fn is_error(&self) -> bool {
        self.severity == Severity::Error
    }

    /// The flag that would override this report, while it is still an error.
    pub fn open_flag(&self) -> Option<ForceFlag> {
        (self.forceable && self.is_error()).then_some(self.flag)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.kind, f)
    }
}

/// The form in which the API sends reports.
impl serde::Serialize for Report {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let report = serde_json::json!({
            "severity": {"level": self.severity, "force_code": self.open_flag()},
            "message": {"code": self.code(), "message": self.to_string(), "payload": self.kind.payload()},
            "context": null,
        });
        report.serialize(serializer)
    }
}

impl PartialEq for Report {
    fn eq(&self, other: &Report) -> bool {
        let key =
            |r: &Report| (r.code(), r.to_string(), r.severity, r.open_flag(), r.near.clone(), r.next.clone());
        key(self) == key(other)
    }
}

impl Eq for Report {}

/// The findings of a validation, which [`Env::settle`](crate::Env::settle) ends.
#[derive(Debug, Default)]
pub struct Reports(pub Vec<Report>);

impl Reports {
    pub fn push(&mut self, report: Report) {
        self.0.push(report);
    }
}

impl Extend<Report> for Reports {
    fn extend<I: IntoIterator<Item = Report>>(&mut self, reports: I) {
        self.0.extend(reports);
    }
}

/// Receives reports as they arise.
pub trait Reporter {
    fn report(&mut self, report: Report);

    /// The state of a long step, which replaces the previous state. `None` ends the step.
    fn progress(&mut self, _state: Option<Report>) {}

    /// Asks the user whether to accept a risk. `None` if there is no user to ask.
    fn confirm(&mut self, _risk: &Report) -> Option<bool> {
        None
    }
}

impl Reporter for Vec<Report> {
    fn report(&mut self, report: Report) {
        self.push(report);
    }
}
