//! Parses arguments: `name=value` pairs, keyword groups and typed arguments.

use cib_model::Pairs;

use crate::report::Failure;

/// The arguments of a command that needs at least one.
///
/// # Errors
/// A usage error if there are none.
pub fn required(words: &[String]) -> Result<&[String], Failure> {
    if words.is_empty() { Err(Failure::USAGE) } else { Ok(words) }
}

/// Splits one `name=value`; the value may be empty.
///
/// # Errors
/// A message that names the missing part.
pub fn pair(word: &str) -> Result<(&str, &str), Failure> {
    match word.split_once('=') {
        None => Err(Failure::usage(format!("missing value of '{word}' option"))),
        Some(("", _)) => Err(Failure::usage(format!("missing key in '{word}' option"))),
        Some(parts) => Ok(parts),
    }
}

/// Reads a run of `name=value` words.
///
/// # Errors
/// As [`pair`]; also for one name with different values.
pub fn pairs<S: AsRef<str>>(words: &[S]) -> Result<Pairs, Failure> {
    let mut found: Vec<(&str, Vec<&str>)> = Vec::new();
    for word in words {
        let (name, value) = pair(word.as_ref())?;
        match found.iter_mut().find(|(known, _)| *known == name) {
            Some((_, values)) if values.contains(&value) => {}
            Some((_, values)) => values.push(value),
            None => found.push((name, vec![value])),
        }
    }
    if let Some((name, values)) = found.iter_mut().find(|(_, values)| values.len() > 1) {
        values.sort_unstable();
        let quoted: Vec<String> = values.iter().map(|value| format!("'{value}'")).collect();
        let (last, others) = quoted.split_last().map_or(("", &[][..]), |(last, others)| (last, others));
        return Err(Failure::usage(format!(
            "duplicate option '{name}' with different values {} and {last}",
            others.join(", ")
        )));
    }
    let first = |(name, values): (&str, Vec<&str>)| (name.to_string(), values.concat());
    Ok(Pairs(found.into_iter().map(first).collect()))
}

/// Words before the first keyword, and a group of words for each keyword in order of occurrence.
pub type Groups<'a> = (Vec<&'a str>, Vec<(&'a str, Vec<&'a str>)>);

/// Splits words at keywords.
pub fn groups<'a>(words: &'a [String], keywords: &[&str]) -> Groups<'a> {
    split(&words.iter().map(String::as_str).collect::<Vec<_>>(), keywords)
}

/// The same for the words of one group.
pub fn split<'a>(words: &[&'a str], keywords: &[&str]) -> Groups<'a> {
    let mut first = Vec::new();
    let mut found: Vec<(&str, Vec<&str>)> = Vec::new();
    for word in words {
        if keywords.contains(word) {
            found.push((word, Vec::new()));
        } else if let Some((_, group)) = found.last_mut() {
            group.push(word);
        } else {
            first.push(*word);
        }
    }
    (first, found)
}

/// Refuses names that are not in `allowed`.
///
/// # Errors
/// The message that names them.
pub fn only(pairs: &Pairs, allowed: &[&str]) -> Result<(), Failure> {
    let mut unknown: Vec<&str> =
        pairs.iter().map(|(name, _)| name).filter(|name| !allowed.contains(name)).collect();
    unknown.sort_unstable();
    if unknown.is_empty() {
        return Ok(());
    }
    let plural = if unknown.len() == 1 { "" } else { "s" };
    Err(Failure::usage(format!("Unknown option{plural} '{}'", unknown.join("', '"))))
}

/// Refuses repeated arguments.
///
/// # Errors
/// The message that names them.
pub fn unique(words: &[String]) -> Result<(), Failure> {
    let is_twice = |wanted: &&String| words.iter().filter(|word| word == wanted).count() > 1;
    let mut twice: Vec<&String> = words.iter().filter(is_twice).collect();
    twice.sort();
    twice.dedup();
    if twice.is_empty() {
        return Ok(());
    }
    let plural = if twice.len() == 1 { "" } else { "s" };
    Err(Failure::usage(format!("duplicate argument{plural}: {}", admin::report::quoted_list(twice))))
}

/// Refuses repeated keywords.
///
/// # Errors
/// The message that names the first of them.
pub fn each_once(groups: &[(&str, Vec<&str>)]) -> Result<(), Failure> {
    let is_twice = |wanted: &str| groups.iter().filter(|(keyword, _)| *keyword == wanted).count() > 1;
    match groups.iter().find(|(keyword, _)| is_twice(keyword)) {
        Some((keyword, _)) => Err(Failure::usage(format!("'{keyword}' cannot be used more than once"))),
        None => Ok(()),
    }
}

/// All words of the groups of one keyword, joined.
pub fn joined<'a>(groups: &[(&'a str, Vec<&'a str>)], keyword: &str) -> Vec<&'a str> {
    groups.iter().filter(|(k, _)| *k == keyword).flat_map(|(_, g)| g.iter().copied()).collect()
}

/// Splits `type%value`.
///
/// # Errors
/// For a type that is not allowed here.
pub fn typed<'a>(word: &'a str, allowed: &[&str], default: &'a str) -> Result<(&'a str, &'a str), Failure> {
    match word.split_once('%') {
        None => Ok((default, word)),
        Some(("", value)) => Ok((default, value)),
        Some((kind, value)) if allowed.contains(&kind) => Ok((kind, value)),
        Some((kind, _)) => {
            let mut list = allowed.to_vec();
            list.sort_unstable();
            Err(Failure::usage(format!(
                "'{kind}' is not an allowed type for '{word}', use {}",
                list.join(", ")
            )))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pairs_keep_order_and_refuse_contradictions() {
        let found = pairs(&["b=1", "a=", "b=1", "c=x=y"]).unwrap();
        let list: Vec<_> = found.iter().collect();
        assert_eq!(list, [("b", "1"), ("a", ""), ("c", "x=y")]);
        assert_eq!(
            pairs(&["a=1", "a=2"]).unwrap_err(),
            Failure::usage("duplicate option 'a' with different values '1' and '2'")
        );
        assert_eq!(pairs(&["a"]).unwrap_err(), Failure::usage("missing value of 'a' option"));
        assert_eq!(pairs(&["=a"]).unwrap_err(), Failure::usage("missing key in '=a' option"));
    }

    #[test]
    fn keyword_groups() {
        let words: Vec<String> =
            "ip=1 op monitor interval=1 meta a=b op start timeout=2".split(' ').map(String::from).collect();
        let (first, rest) = groups(&words, &["op", "meta"]);
        assert_eq!(first, ["ip=1"]);
        assert_eq!(rest.len(), 3);
        assert_eq!(joined(&rest, "meta"), ["a=b"]);
    }
}
