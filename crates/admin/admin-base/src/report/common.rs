//! Reports that operations of several topics raise.

use cib_model::{id, nodes};
use xml::Document;

use super::{Report, quoted_list};
use crate::reports;

reports! {
    /// `option_type` names the group of options ("resource", "cluster property") and may be empty.
    pub enum Common {
        IdAlreadyExists { id: String } = IdAlreadyExists("'{id}' already exists"),
        IdNotFound { id: String, expected_types: String } =
            IdNotFound("{}'{id}' does not exist", prefix(expected_types)),
        IdOfOtherType { id: String, expected_types: String, current_type: String } = IdBelongsToUnexpectedType(
            "'{id}' is not {} {expected_types}",
            if expected_types.starts_with("ACL") || expected_types.starts_with('o') { "an" } else { "a" }
        ),
        IdEmpty { id_description: String } = InvalidIdIsEmpty("{id_description} cannot be empty"),
        IdBadChar { id: String, id_description: String, invalid_character: char, is_first_char: bool } =
            InvalidIdBadChar(
                "invalid {id_description} '{id}', '{invalid_character}' is not a valid {}character for a \
                 {id_description}",
                if *is_first_char { "first " } else { "" }
            ),
        NodeNotFound { node: String } = NodeNotFound("Node '{node}' does not appear to exist in configuration"),
        InvalidOptions { option_names: Vec<String>, allowed: Vec<String>, option_type: String } = InvalidOptions(
            "invalid {}option{} {}, {}",
            prefix(option_type),
            if option_names.len() == 1 { "" } else { "s:" },
            quoted_list(option_names),
            match allowed.len() {
                0 => "there are no options allowed".to_string(),
                1 => format!("allowed option is {}", quoted_list(allowed)),
                _ => format!("allowed options are: {}", quoted_list(allowed)),
            }
        ),
        RequiredOptionsMissing { option_names: Vec<String>, option_type: String } = RequiredOptionsAreMissing(
            "required {}option{} {} {} missing",
            prefix(option_type),
            plural(option_names.len()),
            quoted_list(option_names),
            if option_names.len() == 1 { "is" } else { "are" }
        ),
        AlternativeMissing { option_names: Vec<String>, option_type: String } = RequiredOptionOfAlternativesIsMissing(
            "{}option {} has to be specified",
            prefix(option_type),
            joined(option_names, " or ")
        ),
        MutuallyExclusiveOptions { option_names: Vec<String>, option_type: String } = MutuallyExclusiveOptions(
            "Only one of {}options {} can be used",
            prefix(option_type),
            joined(option_names, " and ")
        ),
        PrerequisiteMissing { option_name: String, prerequisite_name: String, option_type: String } =
            PrerequisiteOptionIsMissing(
                "If {0}option '{option_name}' is specified, {0}option '{prerequisite_name}' must be specified as well",
                prefix(option_type)
            ),
        /// `allowed_values` is a phrase, such as "a positive integer".
        InvalidOptionValue { option_name: String, option_value: String, allowed_values: String } =
            InvalidOptionValue("'{option_value}' is not a valid {option_name} value, use {allowed_values}"),
        EmptyOptionValue { option_name: String, allowed_values: String } =
            InvalidOptionValue("{option_name} cannot be empty, use {allowed_values}"),
        DeprecatedOption { option_name: String, replaced_by: Vec<String>, option_type: String } = DeprecatedOption(
            "{}option '{option_name}' is deprecated and might be removed in a future release, therefore it should \
             not be used{}",
            prefix(option_type),
            if replaced_by.is_empty() { String::new() } else { format!(", use {} instead", quoted_list(replaced_by)) }
        ),
        InvalidScore { score: String } = InvalidScore("invalid score '{score}', use integer or INFINITY or -INFINITY"),
        InvalidUtilization { name: String, value: String } =
            Other("Value of utilization attribute must be integer: '{name}={value}'"),
    }
}

/// The plural ending for `count` things.
pub fn plural(count: usize) -> &'static str {
    if count == 1 { "" } else { "s" }
}

/// Owned copies of `items`, for the fields of a report.
pub fn strings<S: AsRef<str>>(items: impl IntoIterator<Item = S>) -> Vec<String> {
    items.into_iter().map(|item| item.as_ref().to_string()).collect()
}

fn sorted<S: AsRef<str>>(items: impl IntoIterator<Item = S>) -> Vec<String> {
    let mut all = strings(items);
    all.sort();
    all
}

fn prefix(word: &str) -> String {
    if word.is_empty() { String::new() } else { format!("{word} ") }
}

fn joined(names: &[String], conjunction: &str) -> String {
    sorted(names.iter().map(|name| format!("'{name}'"))).join(conjunction)
}

pub fn id_exists(id: &str) -> Report {
    Report::new(Common::IdAlreadyExists { id: id.into() })
}

/// No element of the expected type has this id: either the id is unused or it belongs to another type.
pub fn id_not_found(doc: &Document, expected_types: &str, id: &str) -> Report {
    let current_type = id::find(doc, id).map(|element| element.name().to_string());
    let (id, expected_types) = (id.to_string(), expected_types.to_string());
    Report::new(match current_type {
        Some(current_type) => Common::IdOfOtherType { id, expected_types, current_type },
        None => Common::IdNotFound { id, expected_types },
    })
}

/// One error for each character that an id cannot contain. `description` names the id, as in "constraint id".
pub fn invalid_id(description: &str, id: &str) -> Vec<Report> {
    if id.is_empty() {
        return vec![Report::new(Common::IdEmpty { id_description: description.into() })];
    }
    let report = |(at, invalid_character)| {
        let (id, id_description) = (id.to_string(), description.to_string());
        Report::new(Common::IdBadChar { id, id_description, invalid_character, is_first_char: at == 0 })
    };
    id::invalid_characters(id).map(report).collect()
}

/// Checks the id of a new element: first its syntax, then that it is unused.
pub fn invalid_new_id(doc: &Document, description: &str, id: &str) -> Vec<Report> {
    let invalid = invalid_id(description, id);
    if invalid.is_empty() && id::exists(doc, id) { vec![id_exists(id)] } else { invalid }
}

pub fn node_not_found(node: &str) -> Report {
    Report::new(Common::NodeNotFound { node: node.into() })
}

/// As [`node_not_found`], and suggests the closest node name in the CIB.
pub fn unknown_node(doc: &Document, node: &str) -> Report {
    node_not_found(node).meant(node, nodes::names(doc).iter().map(String::as_str))
}

/// A forceable error, unless `unknown` is empty.
pub fn invalid_options<'a>(
    unknown: &[&str],
    allowed: impl IntoIterator<Item = &'a str>,
    option_type: &str,
) -> Option<Report> {
    let first = unknown.first()?;
    let allowed: Vec<&str> = allowed.into_iter().collect();
    let (option_names, option_type) = (sorted(unknown), option_type.to_string());
    let kind = Common::InvalidOptions { option_names, allowed: sorted(&allowed), option_type };
    Some(Report::forceable(kind).meant(first, allowed))
}

/// An error, unless `missing` is empty.
pub fn required_options(missing: &[&str], option_type: &str) -> Option<Report> {
    let kind =
        Common::RequiredOptionsMissing { option_names: sorted(missing), option_type: option_type.into() };
    (!missing.is_empty()).then(|| Report::new(kind))
}

pub fn invalid_value(name: &str, value: &str, allowed: &str) -> Report {
    Report::new(Common::InvalidOptionValue {
        option_name: name.into(),
        option_value: value.into(),
        allowed_values: allowed.into(),
    })
}

/// A warning.
pub fn deprecated_option(name: &str, replaced_by: &[impl AsRef<str>], option_type: &str) -> Report {
    Report::warning(Common::DeprecatedOption {
        option_name: name.into(),
        replaced_by: sorted(replaced_by),
        option_type: option_type.into(),
    })
}

/// An error, unless `score` is valid.
pub fn invalid_score(score: &str) -> Option<Report> {
    (!crate::values::is_score(score)).then(|| Report::new(Common::InvalidScore { score: score.into() }))
}

/// An error for the first utilization value that is neither empty nor an integer.
pub fn invalid_utilization(pairs: &[(&str, &str)]) -> Option<Report> {
    let &(name, value) =
        pairs.iter().find(|(_, value)| !value.is_empty() && value.parse::<i64>().is_err())?;
    Some(Report::new(Common::InvalidUtilization { name: name.into(), value: value.into() }))
}
