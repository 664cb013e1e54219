//! The arguments of `pcs resource create`, which describe the resource and the clone, group or bundle that it goes into.
//!
//! By default, `op` and `meta` after `clone`, `promotable` or `bundle` still describe the resource itself, with a warning.
//! With `--future`, they describe the keyword that they follow.

use admin::resource::{Adjacent, NewPrimitive, Place};
use cib_model::Pairs;

use crate::context::Context;
use crate::report::Failure;
use crate::words;
use crate::words::{joined, split};

/// Each keyword with the words that follow it, in the order given.
type Parts<'a> = Vec<(&'a str, Vec<&'a str>)>;

/// The id and the meta attributes of a clone.
type Clone = (Option<String>, Pairs);

/// The parents that were requested. At most one is allowed.
#[derive(Default)]
struct Parent<'a> {
    clone: Option<Clone>,
    promotable: Option<Clone>,
    bundle: Option<&'a str>,
    group: Option<&'a str>,
    before: Option<&'a str>,
    after: Option<&'a str>,
}

const INNER: &[&str] = &["op", "meta"];
const CLONES: [&str; 2] = ["clone", "promotable"];
/// Options that `--future` replaces with keywords.
const PLACES: [&str; 3] = ["--group", "--before", "--after"];

pub(super) fn parse(context: &mut Context<'_>, words: &[String]) -> Result<(NewPrimitive, Place), Failure> {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let given = PLACES.map(|name| context.options.value(name).map(str::to_string));
    if !context.options.has("--future") {
        return parse_current(context, &words, given.each_ref().map(Option::as_deref));
    }
    let unknown: Vec<&str> =
        PLACES.into_iter().zip(&given).filter(|(_, value)| value.is_some()).map(|(name, _)| name).collect();
    if !unknown.is_empty() {
        return Err(Failure::unsupported(&unknown, None));
    }
    parse_future(&words)
}

fn has(parts: &Parts<'_>, keyword: &str) -> bool {
    parts.iter().any(|(found, _)| *found == keyword)
}

fn future(context: &mut Context<'_>, what: &str) {
    context.deprecated(format!("{what} Specify --future to switch to the future behavior."));
}

fn parse_current(
    context: &mut Context<'_>,
    words: &[&str],
    [group, before, after]: [Option<&str>; 3],
) -> Result<(NewPrimitive, Place), Failure> {
    let (own, outer) = split(words, &["clone", "promotable", "bundle"]);
    let (options, mut inner) = split(&own, INNER);
    let mut parent = Parent::default();
    if group.is_some() {
        parent = Parent {
            group,
            before: before.filter(|id| !id.is_empty()),
            after: after.filter(|id| !id.is_empty()),
            ..parent
        };
        let given = [("group", parent.group), ("before", parent.before), ("after", parent.after)];
        for (name, _) in given.into_iter().filter(|(_, value)| value.is_some()) {
            future(
                context,
                &format!(
                    "Using '--{name}' is deprecated and will be replaced with '{name}' in a future release."
                ),
            );
        }
    } else if let Some(name) = before.map(|_| "--before").or(after.map(|_| "--after")) {
        return Err(Failure::usage(format!("you cannot use {name} without --group")));
    }
    for keyword in CLONES.into_iter().filter(|keyword| has(&outer, keyword)) {
        let (mut own, parts) = split(&joined(&outer, keyword), INNER);
        let id = take_id(&mut own);
        if !own.is_empty() {
            future(
                context,
                &format!(
                    "Configuring {keyword} meta attributes without specifying the 'meta' keyword after the '{keyword}' \
                     keyword is deprecated and will be removed in a future release."
                ),
            );
        }
        if has(&parts, "op") {
            future(
                context,
                &format!(
                    "Specifying 'op' after '{keyword}' now defines operations for the base resource. In a future \
                     release, this will be removed and operations will have to be specified before '{keyword}'."
                ),
            );
        }
        if has(&parts, "meta") {
            future(
                context,
                &format!(
                    "Specifying 'meta' after '{keyword}' now defines meta attributes for the base resource. In a future \
                     release, this will define meta attributes for the {keyword}."
                ),
            );
        }
        inner.extend(parts);
        let clone = Some((id, words::pairs(&own)?));
        if keyword == "clone" { parent.clone = clone } else { parent.promotable = clone }
    }
    if has(&outer, "bundle") {
        let (own, parts) = split(&joined(&outer, "bundle"), INNER);
        if has(&parts, "meta") {
            future(
                context,
                "Specifying 'meta' after 'bundle' now defines meta options for the base resource. In a future release, \
                 this will be removed and meta options will have to be specified before 'bundle'.",
            );
        }
        if has(&parts, "op") {
            future(
                context,
                "Specifying 'op' after 'bundle' now defines operations for the base resource. In a future release, this \
                 will be removed and operations will have to be specified before 'bundle'.",
            );
        }
        inner.extend(parts);
        parent.bundle = Some(only_bundle(&own)?);
    }
    describe(&options, &inner, parent, "--")
}

fn parse_future(words: &[&str]) -> Result<(NewPrimitive, Place), Failure> {
    let (own, outer) = split(words, &["clone", "promotable", "bundle", "group"]);
    words::each_once(&outer)?;
    let (options, inner) = split(&own, INNER);
    // Errors in the resource's own arguments are reported first.
    describe(&options, &inner, Parent::default(), "")?;
    let mut parent = Parent::default();
    if has(&outer, "group") {
        let (group, parts) = split(&joined(&outer, "group"), &["before", "after", "op", "meta"]);
        if has(&parts, "meta") {
            return Err(Failure::usage("meta options must be defined on the base resource, not the group"));
        }
        if has(&parts, "op") {
            return Err(Failure::usage("op settings must be defined on the base resource, not the group"));
        }
        let [group] = group.as_slice() else {
            return Err(Failure::usage("You have to specify exactly one group after 'group'"));
        };
        let beside = |keyword: &str| match joined(&parts, keyword).as_slice() {
            _ if !has(&parts, keyword) => Ok(None),
            [one] => Ok(Some(*one)),
            _ => Err(Failure::usage(format!("You have to specify exactly one resource after '{keyword}'"))),
        };
        let after = beside("after")?;
        parent = Parent { group: Some(group), after, before: beside("before")?, ..parent };
    }
    for keyword in CLONES.into_iter().filter(|keyword| has(&outer, keyword)) {
        let (mut own, parts) = split(&joined(&outer, keyword), INNER);
        let id = take_id(&mut own);
        if !own.is_empty() {
            return Err(Failure::usage(format!(
                "Specifying instance attributes for a {keyword} is not supported. Use 'meta' after '{keyword}' if you want \
                 to specify meta attributes."
            )));
        }
        if has(&parts, "op") {
            let text = format!("op settings must be defined on the base resource, not the {keyword}");
            return Err(Failure::usage(text));
        }
        let clone = Some((id, words::pairs(&joined(&parts, "meta"))?));
        if keyword == "clone" { parent.clone = clone } else { parent.promotable = clone }
    }
    if has(&outer, "bundle") {
        let (own, parts) = split(&joined(&outer, "bundle"), INNER);
        for (keyword, what) in [("meta", "meta options"), ("op", "op settings")] {
            if has(&parts, keyword) {
                let text = format!("{what} must be defined on the base resource, not the bundle");
                return Err(Failure::usage(text));
            }
        }
        parent.bundle = Some(only_bundle(&own)?);
    }
    describe(&options, &inner, parent, "")
}

/// Takes the first word after `clone`, unless it is an option.
fn take_id(words: &mut Vec<&str>) -> Option<String> {
    let is_id = words.first().is_some_and(|first| !first.contains('='));
    is_id.then(|| words.remove(0).to_string())
}

fn only_bundle<'a>(words: &[&'a str]) -> Result<&'a str, Failure> {
    match words {
        [one] => Ok(one),
        _ => Err(Failure::usage("you have to specify exactly one bundle")),
    }
}

fn describe(
    options: &[&str],
    inner: &Parts<'_>,
    parent: Parent<'_>,
    dashes: &str,
) -> Result<(NewPrimitive, Place), Failure> {
    Ok((primitive(options, inner)?, choose(parent, dashes)?))
}

/// A primitive with only its parameters, meta attributes and operations filled in.
pub(super) fn primitive(parameters: &[&str], groups: &Parts<'_>) -> Result<NewPrimitive, Failure> {
    Ok(NewPrimitive {
        parameters: words::pairs(parameters)?,
        meta: words::pairs(&joined(groups, "meta"))?,
        operations: operations(groups)?,
        ..NewPrimitive::default()
    })
}

fn choose(parent: Parent<'_>, dashes: &str) -> Result<Place, Failure> {
    let Parent { clone, promotable, bundle, group, before, after } = parent;
    let bundle = bundle.filter(|id| !id.is_empty());
    let given = [clone.is_some(), promotable.is_some(), bundle.is_some(), group.is_some()];
    if given.into_iter().filter(|is_given| *is_given).count() > 1 {
        let text = format!("you can specify only one of clone, promotable, bundle or {dashes}group");
        return Err(Failure::usage(text));
    }
    if let Some(group) = group {
        let (before, after) = (before.filter(|id| !id.is_empty()), after.filter(|id| !id.is_empty()));
        let adjacent = match (before, after) {
            (Some(_), Some(_)) if dashes.is_empty() => {
                return Err(Failure::usage("you cannot specify both 'before' and 'after'"));
            }
            (Some(_), Some(_)) => return Err(Failure::usage("you cannot specify both --before and --after")),
            (Some(before), None) => Some(Adjacent::Before(before.into())),
            (None, after) => after.map(|after| Adjacent::After(after.into())),
        };
        return Ok(Place::Group { id: group.to_string(), adjacent });
    }
    if let Some((id, mut meta)) = promotable {
        if meta.has("promotable") {
            return Err(Failure::usage("you cannot specify both promotable option and promotable keyword"));
        }
        meta.set("promotable", "true");
        return Ok(Place::Clone { id, meta });
    }
    Ok(match (clone, bundle) {
        (Some((id, meta)), _) => Place::Clone { id, meta },
        (None, Some(bundle)) => Place::Bundle(bundle.to_string()),
        (None, None) => Place::Top,
    })
}

/// Reads the groups of `op`: each operation is a name with at least one option.
///
/// # Errors
/// When a name or the options are missing.
fn operations(groups: &[(&str, Vec<&str>)]) -> Result<Vec<Pairs>, Failure> {
    let incomplete =
        || Failure::usage("When using 'op' you must specify an operation name and at least one option");
    let mut all: Vec<Vec<String>> = Vec::new();
    for (_, words) in groups.iter().filter(|(keyword, _)| *keyword == "op") {
        match words.first() {
            None => return Err(incomplete()),
            Some(first) if first.contains('=') => {
                return Err(Failure::usage("When using 'op' you must specify an operation name after 'op'"));
            }
            Some(_) => {}
        }
        for word in words {
            if word.contains('=') {
                if let Some(last) = all.last_mut() {
                    last.push((*word).to_string());
                }
            } else {
                all.push(vec![format!("name={word}")]);
            }
        }
    }
    if all.iter().any(|operation| operation.len() < 2) {
        return Err(incomplete());
    }
    all.iter().map(|operation| words::pairs(operation)).collect()
}
