//! Phrases that the texts of several reports share.

use base::nearest;

/// `'a', 'b'` in ascending order, as lists are shown in messages.
pub fn quoted_list<S: AsRef<str>>(items: impl IntoIterator<Item = S>) -> String {
    let mut all: Vec<String> = items.into_iter().map(|s| format!("'{}'", s.as_ref())).collect();
    all.sort();
    all.join(", ")
}

/// ` (did you mean 'x'?)` when a candidate is near, otherwise nothing.
pub fn did_you_mean<'a>(word: &str, candidates: impl IntoIterator<Item = &'a str>) -> String {
    nearest(word, candidates).map(|c| format!(" (did you mean '{c}'?)")).unwrap_or_default()
}
