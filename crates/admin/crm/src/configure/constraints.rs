//! Location, colocation, ordering and ticket constraints, and their resource sets.

use xml::{Document, NodeId};

use super::{Change, Line, attributes, check_id, resource, rules, score, syntax};
use crate::Error;

/// A resource in a constraint, with the role or action that follows a colon.
struct Member {
    id: String,
    suffix: Option<String>,
}

/// A resource set.
#[derive(Default)]
struct Set {
    members: Vec<Member>,
    /// `( … )`: not sequential.
    unordered: bool,
    /// `[ … ]`: `require-all=false`.
    any: bool,
    /// Brackets or options were given, so this is a set even if it has only two members.
    is_explicit: bool,
}

fn member(doc: &Document, word: &str) -> Result<Member, Error> {
    let (id, suffix) =
        word.split_once(':').map_or((word, None), |(id, suffix)| (id, Some(suffix.to_string())));
    let is_tag = super::find_object(doc, id).is_some_and(|found| doc.name(found) == "tag");
    if !is_tag {
        resource(doc, id)?;
    }
    Ok(Member { id: id.to_string(), suffix })
}

/// Reads members and sets up to the first option of the constraint; returns what follows. `sequential=` and `require-all=` are
/// options of the current set.
fn sets<'a>(doc: &Document, words: &'a [String]) -> Result<(Vec<Set>, &'a [String]), Error> {
    let mut found: Vec<Set> = Vec::new();
    let mut current = Set::default();
    let mut close: Option<&str> = None;
    let mut rest = words;
    while let Some((word, others)) = rest.split_first() {
        match (word.as_str(), word.split_once('=')) {
            ("(" | "[" | "{", _) if close.is_none() => {
                let next = Set {
                    members: Vec::new(),
                    unordered: word != "{",
                    any: word == "[",
                    is_explicit: word != "{",
                };
                found.extend(
                    Some(std::mem::replace(&mut current, next)).filter(|set| !set.members.is_empty()),
                );
                close = Some(match word.as_str() {
                    "(" => ")",
                    "[" => "]",
                    _ => "}",
                });
            }
            (word, _) if close == Some(word) => {
                if current.members.is_empty() && word != "}" {
                    return Err(Error::syntax("a set is empty"));
                }
                found.extend(Some(std::mem::take(&mut current)).filter(|set| !set.members.is_empty()));
                close = None;
            }
            (_, Some((name @ ("sequential" | "require-all"), value))) => {
                let is_on = base::parse_bool(value)
                    .ok_or_else(|| Error::syntax(format!("{name} is true or false, not '{value}'")))?;
                if current.members.is_empty() && close.is_none() {
                    return Err(Error::syntax(format!(
                        "{word} must follow the resources of its set, inside the brackets"
                    )));
                }
                *(if name == "sequential" { &mut current.unordered } else { &mut current.any }) = !is_on;
                current.is_explicit = true;
            }
            ("_rsc_set_", _) => current.is_explicit = true,
            (_, Some(_)) => break,
            (word, None) => {
                let new = member(doc, word)?;
                if current.members.last().is_some_and(|last| last.suffix != new.suffix) {
                    let next = Set { members: Vec::new(), ..current };
                    found.push(std::mem::replace(&mut current, next));
                }
                current.members.push(new);
            }
        }
        rest = others;
    }
    if let Some(close) = close {
        return Err(Error::syntax(format!("a set is not closed, '{close}' is missing")));
    }
    found.extend(Some(current).filter(|set| !set.members.is_empty()));
    Ok((found, rest))
}

/// The members, if there are just this many and no sets.
fn plain<const N: usize>(sets: &[Set]) -> Option<[&Member; N]> {
    let all: Vec<&Member> = sets.iter().flat_map(|set| &set.members).collect();
    if sets.iter().any(|set| set.is_explicit) { None } else { all.try_into().ok() }
}

fn write_sets(doc: &mut Document, element: NodeId, sets: &[Set], suffix: &str) {
    let id = doc.attr(element, "id").unwrap_or_default().to_string();
    for (number, set) in sets.iter().enumerate() {
        let place = doc.append(element, "resource_set");
        if set.any {
            doc.set_attr(place, "require-all", "false");
        }
        if set.unordered {
            doc.set_attr(place, "sequential", "false");
        }
        if let Some(word) = set.members.first().and_then(|member| member.suffix.as_ref()) {
            doc.set_attr(place, suffix, word);
        }
        doc.set_attr(place, "id", &format!("{id}-{number}"));
        for member in &set.members {
            doc.append_with(place, "resource_ref", &[("id", &member.id)]);
        }
    }
}

pub(super) fn location(doc: &mut Document, line: Line<'_>) -> Change {
    let wrong = || syntax("location", line.words);
    let [id, what, ..] = line.words else { return Err(wrong()) };
    let is_set = what == "{";
    let pattern = what.strip_prefix('/').and_then(|w| w.strip_suffix('/'));
    let (members, rest) = if is_set {
        let end = line.words.iter().position(|word| word == "}").ok_or_else(wrong)?;
        let (inside, rest) = line.words.split_at(end + 1);
        let inside = inside.get(2..end).filter(|inside| !inside.is_empty()).ok_or_else(wrong)?;
        let (members, []) = sets(doc, inside)? else { return Err(wrong()) };
        (members, rest)
    } else {
        if pattern.is_none() {
            member(doc, what)?;
        }
        (Vec::new(), line.words.get(2..).unwrap_or_default())
    };
    let element = line.element(doc, "constraints", "rsc_location", id)?;
    match pattern {
        _ if is_set => write_sets(doc, element, &members, "role"),
        Some(pattern) => doc.set_attr(element, "rsc-pattern", pattern),
        None => doc.set_attr(element, "rsc", what),
    }
    let count = rest.iter().take_while(|word| word.contains('=') && !word.starts_with('$')).count();
    let (options, mut rest) = rest.split_at(count);
    attributes(doc, element, options)?;
    if rest.first().is_some_and(|word| word == "rule") {
        while let Some((word, others)) = rest.split_first() {
            if word != "rule" {
                return Err(Error::syntax(format!("'{word}' is not understood after a rule")));
            }
            rest = rules::rule(doc, element, others, None)?;
        }
        return Ok(());
    }
    let [points, node] = rest else { return Err(wrong()) };
    let points = score(points).ok_or_else(|| Error::invalid(format!("invalid score '{points}'")))?;
    doc.set_attr(element, "score", &points);
    doc.set_attr(element, "node", node);
    Ok(())
}

pub(super) fn colocation(doc: &mut Document, line: Line<'_>) -> Change {
    let [id, points, rest @ ..] = line.words else { return Err(syntax("colocation", line.words)) };
    let points = score(points).ok_or_else(|| Error::invalid(format!("invalid score '{points}'")))?;
    let (members, rest) = sets(doc, rest)?;
    let element = line.element(doc, "constraints", "rsc_colocation", id)?;
    doc.set_attr(element, "score", &points);
    if let Some([first, second]) = plain::<2>(&members) {
        doc.set_attr(element, "rsc", &first.id);
        set_optional(doc, element, "rsc-role", first.suffix.as_ref());
        doc.set_attr(element, "with-rsc", &second.id);
        set_optional(doc, element, "with-rsc-role", second.suffix.as_ref());
    } else if members.iter().map(|set| set.members.len()).sum::<usize>() < 2 {
        return Err(syntax("colocation", line.words));
    } else {
        write_sets(doc, element, &members, "role");
    }
    attributes(doc, element, rest)
}

fn set_optional(doc: &mut Document, element: NodeId, name: &str, value: Option<&String>) {
    if let Some(value) = value {
        doc.set_attr(element, name, value);
    }
}

pub(super) fn order(doc: &mut Document, line: Line<'_>) -> Change {
    let [id, rest @ ..] = line.words else { return Err(syntax("order", line.words)) };
    let (kind, rest) = match rest.split_first() {
        Some((first, others)) if first.ends_with(':') => (Some(first.trim_end_matches(':')), others),
        _ => (None, rest),
    };
    let (members, rest) = sets(doc, rest)?;
    let element = line.element(doc, "constraints", "rsc_order", id)?;
    if let Some(word) = kind {
        let known = ["Mandatory", "Optional", "Serialize"].into_iter().find(|k| k.eq_ignore_ascii_case(word));
        // A score is the legacy way to give the kind.
        let kind = known.or_else(|| match score(&format!("{word}:")).as_deref() {
            Some("0") => Some("Optional"),
            Some(_) => Some("Mandatory"),
            None => None,
        });
        let kind = kind.ok_or_else(|| {
            Error::invalid(format!("invalid kind '{word}', use Mandatory, Optional or Serialize"))
        })?;
        doc.set_attr(element, "kind", kind);
    }
    if let Some([first, then]) = plain::<2>(&members) {
        doc.set_attr(element, "first", &first.id);
        set_optional(doc, element, "first-action", first.suffix.as_ref());
        doc.set_attr(element, "then", &then.id);
        set_optional(doc, element, "then-action", then.suffix.as_ref());
    } else if members.iter().map(|set| set.members.len()).sum::<usize>() < 2 {
        return Err(syntax("order", line.words));
    } else {
        write_sets(doc, element, &members, "action");
    }
    attributes(doc, element, rest)
}

pub(super) fn ticket(doc: &mut Document, line: Line<'_>) -> Change {
    let [id, ticket, rest @ ..] = line.words else { return Err(syntax("rsc_ticket", line.words)) };
    let ticket = ticket.strip_suffix(':').filter(|ticket| check_id(ticket).is_ok());
    let ticket = ticket.ok_or_else(|| syntax("rsc_ticket", line.words))?;
    let (members, rest) = sets(doc, rest)?;
    let element = line.element(doc, "constraints", "rsc_ticket", id)?;
    doc.set_attr(element, "ticket", ticket);
    if let Some([only]) = plain::<1>(&members) {
        doc.set_attr(element, "rsc", &only.id);
        set_optional(doc, element, "rsc-role", only.suffix.as_ref());
    } else if members.is_empty() {
        return Err(syntax("rsc_ticket", line.words));
    } else {
        write_sets(doc, element, &members, "role");
    }
    attributes(doc, element, rest)
}
