//! Completion of the arguments of the `configure` level.

use admin::resource::KNOWN_META;
use cib_model::properties::Property;
use cib_model::resource::Resource;
use crm_lang::{Kind, OPERATION_ATTRIBUTES, Object, objects, select};

use super::agents::{self, Primitive};
use super::checks::CONTAINER_META;
use crate::completion::{self, Request, choice};

fn names(request: &Request<'_>, fits: impl Fn(Object<'_>) -> bool) -> Vec<String> {
    request
        .cib()
        .into_iter()
        .flat_map(objects)
        .filter(|object| fits(*object))
        .map(|object| object.name().into())
        .collect()
}

fn suffixed<S: AsRef<str>>(words: impl IntoIterator<Item = S>, suffix: &str) -> Vec<String> {
    words.into_iter().map(|word| format!("{}{suffix}", word.as_ref())).collect()
}

/// The last of these keywords that precedes the cursor, and the words after it.
fn clause<'r>(request: &Request<'r>, keywords: &[&str]) -> Option<(&'r str, &'r [String])> {
    let at = request.before.iter().rposition(|word| keywords.contains(&word.as_str()))?;
    request.before[at..].split_first().map(|(keyword, rest)| (keyword.as_str(), rest))
}

/// The names that the current clause does not have yet, each followed by `=`.
fn unset<S: AsRef<str>>(names: impl IntoIterator<Item = S>, given: &[String]) -> Vec<String> {
    suffixed(names, "=").into_iter().filter(|name| !given.iter().any(|word| word.starts_with(name))).collect()
}

pub(super) fn ids(request: &Request<'_>) -> Vec<String> {
    names(request, |_| true)
}

pub(super) fn selectors(request: &Request<'_>) -> Vec<String> {
    let (prefix, words) = match request.word.split_once(':') {
        Some(("type", _)) => ("type:", choice(&Kind::ALL.map(Kind::keyword))),
        Some(("tag", _)) => ("tag:", names(request, |object| object.kind == Kind::Tag)),
        Some(("related", _)) => ("related:", completion::resources(request)),
        _ => ("", [ids(request), choice(&["xml", "changed", "type:", "tag:", "related:"])].concat()),
    };
    words.into_iter().map(|word| format!("{prefix}{word}")).collect()
}

pub(super) fn selectors_and_files(request: &Request<'_>) -> Vec<String> {
    [selectors(request), completion::files(request)].concat()
}

pub(super) fn load(request: &Request<'_>) -> Vec<String> {
    match request.before {
        [] => choice(&["xml", "replace", "update", "push"]),
        [first] if first == "xml" => choice(&["replace", "update", "push"]),
        _ => completion::files(request),
    }
}

pub(super) fn agents_and_templates(request: &Request<'_>) -> Vec<String> {
    let templates =
        names(request, |object| object.kind == Kind::Template).into_iter().map(|id| format!("@{id}"));
    completion::agents(request).into_iter().chain(templates).collect()
}

/// The values of a meta attribute or an operation's attribute, once its name and `=` have been typed.
fn values(word: &str) -> Option<Vec<String>> {
    let (name, _) = word.split_once('=')?;
    let values: &[&str] = match name {
        "role" | "target-role" => &["Started", "Stopped", "Promoted", "Unpromoted"],
        "on-fail" => &["block", "demote", "fence", "ignore", "restart", "standby", "stop"],
        "is-managed" | "maintenance" | "promotable" | "notify" | "interleave" | "enabled" => {
            &["true", "false"]
        }
        _ => &[],
    };
    Some(values.iter().map(|value| format!("{name}={value}")).collect())
}

pub(super) fn primitive(request: &Request<'_>) -> Vec<String> {
    const KEYWORDS: &[&str] = &["params", "meta", "utilization", "op"];
    let metadata = || {
        let typed = request.before.get(1)?;
        let agent = match typed.strip_prefix('@') {
            Some(template) => Primitive::of(select::find(&objects(request.cib()?), template).ok()?)?.agent(),
            None => super::installed_agents().agent(typed)?,
        };
        agents::metadata(&agent)
    };
    if let Some(values) = values(request.word) {
        return values;
    }
    let found = match clause(request, KEYWORDS).unwrap_or(("params", request.before)) {
        ("op", []) => {
            return metadata()
                .into_iter()
                .flat_map(|metadata| metadata.actions)
                .map(|action| action.name)
                .collect();
        }
        ("op", given) => unset(OPERATION_ATTRIBUTES, given),
        ("meta", given) => unset(KNOWN_META, given),
        ("params", given) => {
            let parameters = metadata().into_iter().flat_map(|metadata| metadata.parameters);
            unset(parameters.filter(|parameter| !parameter.deprecated).map(|parameter| parameter.name), given)
        }
        _ => Vec::new(),
    };
    [found, choice(KEYWORDS)].concat()
}

/// The resources that are in no container and have one of these kinds.
fn free(request: &Request<'_>, kinds: &[Kind]) -> Vec<String> {
    names(request, |object| {
        kinds.contains(&object.kind)
            && object.container().is_none()
            && !request.before.iter().any(|word| word == object.id())
    })
}

fn container(request: &Request<'_>, members: Vec<String>, meta: &[&str]) -> Vec<String> {
    values(request.word).unwrap_or_else(|| match clause(request, &["params", "meta"]) {
        Some(("meta", given)) => unset(meta.iter().chain(KNOWN_META), given),
        Some(_) => choice(&["meta"]),
        None if request.before.len() < 2 => members,
        None => [members, choice(&["params", "meta"])].concat(),
    })
}

pub(super) fn group(request: &Request<'_>) -> Vec<String> {
    container(request, free(request, &[Kind::Primitive]), &[])
}

pub(super) fn clone(request: &Request<'_>) -> Vec<String> {
    let kinds: &[Kind] = if request.before.len() < 2 { &[Kind::Primitive, Kind::Group] } else { &[] };
    container(request, free(request, kinds), CONTAINER_META)
}

pub(super) fn bundle(request: &Request<'_>) -> Vec<String> {
    const PARTS: &[&str] =
        &["docker", "podman", "network", "port-mapping", "storage", "storage-mapping", "primitive", "meta"];
    let found = match clause(request, PARTS) {
        None => return choice(&["docker", "podman"]),
        Some(("primitive", [])) => return free(request, &[Kind::Primitive]),
        Some(("primitive", _)) => Vec::new(),
        Some(("meta", given)) => unset(KNOWN_META, given),
        Some((part, given)) => unset(crm_lang::bundle_options(part), given),
    };
    [found, choice(&PARTS[2..])].concat()
}

pub(super) fn modgroup(request: &Request<'_>) -> Vec<String> {
    let members =
        |group: &str| names(request, |object| object.container().is_some_and(|outer| outer.id() == group));
    match request.before {
        [] => names(request, |object| object.kind == Kind::Group),
        [_] => choice(&["add", "remove"]),
        [_, action] if action == "add" => free(request, &[Kind::Primitive]),
        [_, action, _] if action == "add" => choice(&["after", "before"]),
        [group, _] | [group, _, _, _] => members(group),
        _ => Vec::new(),
    }
}

/// What a constraint can name.
pub(super) fn constrainable(request: &Request<'_>) -> Vec<String> {
    names(request, |object| {
        let is_cloned = object.container().is_some_and(|outer| outer.kind != Kind::Group);
        (object.kind.is_resource() && !is_cloned) || matches!(object.kind, Kind::Template | Kind::Tag)
    })
}

pub(super) fn location(request: &Request<'_>) -> Vec<String> {
    match request.before.last().map(String::as_str) {
        Some("eq" | "ne") => completion::nodes(request),
        Some("#uname") => choice(&["eq", "ne"]),
        _ if clause(request, &["rule"]).is_some() => {
            choice(&["#uname", "defined", "not_defined", "date", "and", "or", "rule"])
        }
        Some(score) if score.ends_with(':') => completion::nodes(request),
        _ => choice(&["inf:", "-inf:", "rule", "role=", "resource-discovery="]),
    }
}

pub(super) fn order(request: &Request<'_>) -> Vec<String> {
    let kinds =
        choice(if request.before.len() == 1 { &["Mandatory:", "Optional:", "Serialize:"] } else { &[] });
    [constrainable(request), kinds].concat()
}

pub(super) fn topology(request: &Request<'_>) -> Vec<String> {
    let devices =
        names(request, |object| Resource::of(object.element).is_some_and(Resource::is_fence_device));
    [devices, suffixed(completion::nodes(request), ":")].concat()
}

pub(super) fn property(request: &Request<'_>) -> Vec<String> {
    let Some((name, _)) = request.word.split_once('=') else {
        return unset(super::show::property_names(), request.before);
    };
    let values = Property::find(name).and_then(|property| match property.kind {
        cib_model::properties::Kind::Boolean => Some(vec!["true", "false"]),
        _ => property.choices(),
    });
    values.into_iter().flatten().map(|value| format!("{name}={value}")).collect()
}

pub(super) fn rsc_defaults(request: &Request<'_>) -> Vec<String> {
    values(request.word).unwrap_or_else(|| unset(KNOWN_META, request.before))
}

pub(super) fn op_defaults(request: &Request<'_>) -> Vec<String> {
    values(request.word).unwrap_or_else(|| unset(OPERATION_ATTRIBUTES, request.before))
}

pub(super) fn roles(request: &Request<'_>) -> Vec<String> {
    names(request, |object| object.kind == Kind::Role)
}

/// The paths of `set`: first an object, then one of its values.
pub(super) fn path(request: &Request<'_>) -> Vec<String> {
    let all = request.cib().map(objects).unwrap_or_default();
    let Some(object) = all.iter().find(|object| request.word.starts_with(&format!("{}.", object.name())))
    else {
        return suffixed(ids(request), ".");
    };
    let named = object
        .parts()
        .filter_map(|part| Some((part.attr("name")?, if part.name() == "op" { ".timeout" } else { "" })));
    named.map(|(name, suffix)| format!("{}.{name}{suffix}", object.name())).collect()
}
