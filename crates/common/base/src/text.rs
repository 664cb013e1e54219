//! Sentences in the two languages of the web UI. They are written side by side, so that neither is forgotten.

use std::fmt;

/// `{}` formats it in English, and `{:#}` in Spanish.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Text {
    pub english: String,
    pub spanish: String,
}

/// Formats a [`Text`]. Names in braces are captured from the caller's scope.
#[macro_export]
macro_rules! text {
    ($english:literal, $spanish:literal $(,)?) => {
        $crate::Text { english: format!($english), spanish: format!($spanish) }
    };
}

impl Text {
    /// The first few names, and the number of the others.
    pub fn list(names: &[impl AsRef<str>]) -> Text {
        const NAMED_MAX: usize = 3;
        let named = names.iter().take(NAMED_MAX).map(AsRef::as_ref).collect::<Vec<_>>().join(", ");
        match names.len().saturating_sub(NAMED_MAX) {
            0 => named.into(),
            more => text!("{named} and {more} more", "{named} y {more} más"),
        }
    }
}

/// For words that are not translated, such as a command or the exit reason of an agent.
impl<S: AsRef<str>> From<S> for Text {
    fn from(words: S) -> Text {
        Text { english: words.as_ref().into(), spanish: words.as_ref().into() }
    }
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(if f.alternate() { &self.spanish } else { &self.english })
    }
}
