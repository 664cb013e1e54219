//! `pcs resource bundle`.

use admin::resource::bundle::{self, Bundle, RemovedMaps};

use super::deprecated_wait;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words::{groups, joined, pairs};

const KEYWORDS: &[&str] = &["container", "network", "port-map", "storage-map", "meta"];

/// Splits the words at the keywords, each of which needs at least one option.
fn split(words: &[String]) -> Result<Vec<(&str, Vec<&str>)>, Failure> {
    let (first, found) = groups(words, KEYWORDS);
    if !first.is_empty() {
        return Err(Failure::USAGE);
    }
    // Each `port-map` and `storage-map` is a mapping of its own; the options of other repeated keywords are merged.
    let is_empty = |keyword: &str, words: &[&str]| match keyword {
        "port-map" | "storage-map" => words.is_empty(),
        _ => joined(&found, keyword).is_empty(),
    };
    let order = ["meta", "container", "network", "port-map", "storage-map"];
    let mut empty: Vec<&str> = found
        .iter()
        .filter(|(keyword, words)| is_empty(keyword, words))
        .map(|(keyword, _)| *keyword)
        .collect();
    empty.sort_by_key(|keyword| order.iter().position(|known| known == keyword));
    match empty.first() {
        Some(keyword) => {
            Err(Failure::Usage { message: Some(format!("No {keyword} options specified")), hint: None })
        }
        None => Ok(found),
    }
}

/// Parses the options of `create` and `reset`.
fn parse(found: &[(&str, Vec<&str>)], container: &[&str]) -> Result<Bundle, Failure> {
    let maps = |keyword: &str| -> Result<Vec<_>, Failure> {
        found.iter().filter(|(k, _)| *k == keyword).map(|(_, words)| pairs(words)).collect()
    };
    Ok(Bundle {
        container: pairs(container)?,
        network: pairs(&joined(found, "network"))?,
        ports: maps("port-map")?,
        storage: maps("storage-map")?,
        meta: pairs(&joined(found, "meta"))?,
        ..Bundle::default()
    })
}

fn with_options(context: &mut Context<'_>, id: &str, parsed: Bundle) -> Result<Bundle, Failure> {
    Ok(Bundle {
        id: id.into(),
        disabled: context.options.has("--disabled"),
        wait: deprecated_wait(context)?,
        ..parsed
    })
}

pub(super) fn create(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let found = split(rest)?;
    let container = joined(&found, "container");
    let kind = container.first().copied().filter(|word| !word.contains('=')).unwrap_or_default();
    let options: Vec<&str> = container.iter().copied().filter(|word| word.contains('=')).collect();
    let request = with_options(context, id, parse(&found, &options)?)?;
    Ok(bundle::create(&mut context.env(), kind, &request)?)
}

pub(super) fn reset(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let found = split(rest)?;
    let request = with_options(context, id, parse(&found, &joined(&found, "container"))?)?;
    Ok(bundle::reset(&mut context.env(), &request)?)
}

pub(super) fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let (maps, others): (Vec<_>, Vec<_>) =
        split(rest)?.into_iter().partition(|(keyword, _)| keyword.ends_with("-map"));
    let mut parsed = parse(&others, &joined(&others, "container"))?;
    let mut removed = RemovedMaps::default();
    for (keyword, words) in maps {
        let (added, removed) = match keyword {
            "port-map" => (&mut parsed.ports, &mut removed.ports),
            _ => (&mut parsed.storage, &mut removed.storage),
        };
        match words.as_slice() {
            ["add", options @ ..] if !options.is_empty() => added.push(pairs(options)?),
            ["delete" | "remove", ids @ ..] if !ids.is_empty() => {
                removed.extend(ids.iter().map(ToString::to_string));
            }
            _ => {
                return Err(Failure::usage(format!(
                    "When using '{keyword}' you must specify either 'add' and options or either of 'delete' or \
                         'remove' and id(s)"
                )));
            }
        }
    }
    let request = with_options(context, id, parsed)?;
    Ok(bundle::update(&mut context.env(), &request, &removed)?)
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, run};

    #[test]
    fn bundles_are_made_changed_and_reset() {
        let line = "resource bundle create B container docker image=i replicas=2 network control-port=99 port-map port=80 \
                    storage-map source-dir=/a target-dir=/b meta priority=1";
        let (doc, _) = run(&cib(""), line).unwrap();
        let (doc, _) =
            run(&doc, "resource create A ocf:heartbeat:IPaddr2 ip=192.0.2.1 bundle B --force").unwrap();
        let line = "resource bundle update B container replicas= port-map delete B-port-map-80 port-map add range=1-9";
        let (doc, _) = run(&doc, line).unwrap();
        assert!(cib::schema::validate(&doc).is_ok(), "{}", doc.to_text());
        for wrong in [
            "update B network control-port=",
            "update B port-map add port=x",
            "update B port-map delete nope",
            "update nope meta a=b",
            "create B container docker image=i",
            "create C container lxc image=i",
            "create C container docker",
            "create C container docker image=i port-map port=1 range=1-2",
            "create C container",
        ] {
            assert!(run(&doc, &format!("resource bundle {wrong}")).is_err(), "{wrong}");
        }
        let (doc, _) = run(&doc, "resource bundle reset B container image=j").unwrap();
        let text = doc.to_text();
        assert!(text.contains("<docker image=\"j\"/><network/><storage/>"), "{text}");
    }

    #[test]
    fn containers_of_an_unknown_kind_keep_only_their_own_options_from_changing() {
        let doc = cib("<bundle id='B'><rkt image='i'/></bundle>");
        assert!(run(&doc, "resource bundle update B network control-port=99").is_ok());
        assert!(run(&doc, "resource bundle update B container replicas=2").is_err());
    }

    /// As pcs 0.12.3 does it.
    #[test]
    fn later_storage_comes_last() {
        let doc = cib(&format!("<bundle id='B'><docker image='i'/>{}</bundle>", crate::testing::dummy("A")));
        let line = "resource bundle update B storage-map add source-dir=/a target-dir=/b --force";
        let text = run(&doc, line).unwrap().0.to_text();
        assert!(text.contains("</storage></bundle>"), "{text}");
    }

    /// As pcs 0.12.3 does it.
    #[test]
    fn later_meta_attributes_come_first() {
        let made = run(&cib(""), "resource bundle create B container docker image=i").unwrap().0;
        for line in ["reset B container image=j", "update B"] {
            let (doc, _) = run(&made, &format!("resource bundle {line} meta priority=1")).unwrap();
            assert!(doc.to_text().contains("<bundle id=\"B\"><meta_attributes"), "{}", doc.to_text());
        }
    }
}
