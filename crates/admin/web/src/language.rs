//! The languages of the web UI. The English and Spanish texts are written side by side, so that neither is forgotten.

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub enum Language {
    #[default]
    English,
    Spanish,
}

/// Formats a sentence in the viewer's language. Names in braces are captured from the caller's scope.
macro_rules! say {
    ($language:expr, $english:literal, $spanish:literal) => {
        match $language {
            $crate::Language::English => format!($english),
            $crate::Language::Spanish => format!($spanish),
        }
    };
}
pub(crate) use say;

impl Language {
    /// The first supported language of an `Accept-Language` header. Browsers list them in order of preference.
    pub fn preferred(header: &str) -> Language {
        let codes = header.split(',').map(|item| item.split(';').next().unwrap_or_default().trim());
        codes.filter_map(Language::from_code).next().unwrap_or_default()
    }

    pub fn from_code(code: &str) -> Option<Language> {
        match code.split('-').next().unwrap_or_default().to_ascii_lowercase().as_str() {
            "en" => Some(Language::English),
            "es" => Some(Language::Spanish),
            _ => None,
        }
    }

    pub fn code(self) -> &'static str {
        match self {
            Language::English => "en",
            Language::Spanish => "es",
        }
    }

    /// The language to which the viewer can switch.
    pub fn other(self) -> Language {
        match self {
            Language::English => Language::Spanish,
            Language::Spanish => Language::English,
        }
    }

    pub fn say(self, english: &'static str, spanish: &'static str) -> &'static str {
        match self {
            Language::English => english,
            Language::Spanish => spanish,
        }
    }

    /// `a, b and c`
    pub fn list<S: AsRef<str>>(self, names: &[S]) -> String {
        match names {
            [] => String::new(),
            [one] => one.as_ref().to_string(),
            [most @ .., last] => {
                let most: Vec<&str> = most.iter().map(AsRef::as_ref).collect();
                format!("{} {} {}", most.join(", "), self.say("and", "y"), last.as_ref())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_browsers_first_known_language() {
        assert_eq!(Language::preferred("es-AR,es;q=0.9,en;q=0.8"), Language::Spanish);
        assert_eq!(Language::preferred("de-DE,de;q=0.9,en-US;q=0.8,es;q=0.7"), Language::English);
        assert_eq!(Language::preferred("fr"), Language::English);
        assert_eq!(Language::preferred(""), Language::English);
    }

    #[test]
    fn lists() {
        assert_eq!(Language::English.list(&["a", "b", "c"]), "a, b and c");
        assert_eq!(Language::Spanish.list(&["a", "b"]), "a y b");
    }
}
