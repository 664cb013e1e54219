//! The languages of the page. Both texts stand beside each other where they are used, so that none is forgotten.

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub enum Language {
    #[default]
    English,
    Spanish,
}

/// A sentence in the viewer's language; names in braces are taken from where it stands.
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
    /// The first language of an `Accept-Language` header that the page knows. Browsers list them in order of preference.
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

    /// The one that a viewer can switch to.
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
