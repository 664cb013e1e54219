//! `pcs resource move`, `move-with-constraint`, `ban` and `clear`.

use admin::resource::{self, Clear, Expiry, Move, MoveAutoclean};

use crate::context::Context;
use crate::report::{Failure, Outcome};

/// The arguments of a move, ban or clear.
struct Arguments {
    resource: String,
    node: Option<String>,
    lifetime: Option<String>,
}

fn parse(words: &[String], verb: &str) -> Result<Arguments, Failure> {
    let Some((resource, rest)) = words.split_first() else {
        return Err(Failure::usage(format!("must specify a resource to {verb}")));
    };
    let mut parsed = Arguments { resource: resource.clone(), node: None, lifetime: None };
    for word in rest {
        if let Some(lifetime) = word.strip_prefix("lifetime=") {
            if parsed.lifetime.is_some() {
                return Err(Failure::USAGE);
            }
            // The leading `P` is optional: `1H` stands for `P1H`.
            let full = lifetime.starts_with(|c: char| c.is_ascii_digit());
            parsed.lifetime = Some(if full { format!("P{lifetime}") } else { lifetime.to_string() });
        } else if parsed.node.is_none() {
            parsed.node = Some(word.clone());
        } else {
            return Err(Failure::USAGE);
        }
    }
    Ok(parsed)
}

/// `--master` is the former name of `--promoted`.
fn promoted_only(context: &Context<'_>) -> bool {
    context.options.has("--promoted") || context.options.has("--master")
}

fn request(
    context: &mut Context<'_>,
    Arguments { resource, node, lifetime }: Arguments,
) -> Result<Move, Failure> {
    let wait = context.wait_limit()?;
    let until = lifetime.as_deref().map(Expiry::after).transpose()?;
    Ok(Move { id: resource, node, promoted_only: promoted_only(context), until, wait, ..Move::default() })
}

fn constrain(context: &mut Context<'_>, parsed: Arguments) -> Outcome {
    let request = request(context, parsed)?;
    resource::move_with_constraint(&mut context.env(), &request)?;
    Ok(())
}

pub(super) fn ban(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let request = request(context, parse(words, "ban")?)?;
    resource::ban(&mut context.env(), &request)?;
    Ok(())
}

pub(super) fn move_with_constraint(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let parsed = parse(words, "move")?;
    let wait = super::deprecated_wait(context).map(drop);
    context.plainly(wait)?;
    constrain(context, parsed)
}

pub(super) fn clear(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let Arguments { resource, node, .. } = parse(words, "clear")?;
    let request = Clear {
        id: Some(resource),
        node,
        promoted_only: promoted_only(context),
        expired_only: context.options.has("--expired"),
        lenient: false,
        wait: context.wait_limit()?,
    };
    Ok(resource::clear(&mut context.env(), &request)?)
}

/// Leaves no constraint behind, unless a lifetime is given.
pub(super) fn move_resource(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let parsed = parse(words, "move")?;
    if parsed.lifetime.is_some() {
        return constrain(context, parsed);
    }
    if context.options.file().is_some() {
        return Err(Failure::unsupported(&["-f"], Some(crate::router::CHANGED)));
    }
    context.need_live()?;
    let Move { id, node, promoted_only, wait, .. } = request(context, parsed)?;
    let request = MoveAutoclean { id, node, promoted_only, strict: context.options.has("--strict"), wait };
    Ok(resource::move_autoclean(&mut context.env(), &request)?)
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, dummy, run};

    #[test]
    fn bans_and_lifetimes() {
        let doc = cib(&dummy("A"));
        let (doc, _) = run(&doc, "resource ban A nodo1.example.com").unwrap();
        assert!(doc.to_text().contains("cli-ban-A-on-nodo1.example.com"));
        let (doc, messages) = run(&doc, "resource clear A").unwrap();
        assert!(!doc.to_text().contains("cli-ban"));
        assert_eq!(messages.len(), 1);
        let (doc, _) = run(&doc, "resource move A nodo2.example.com lifetime=PT10S").unwrap();
        assert!(doc.to_text().contains("cli-prefer-lifetime-end-A"));
        for wrong in [
            "resource ban A nodo9",
            "resource ban B nodo1.example.com",
            "resource ban A nodo1.example.com lifetime=soon",
            "resource move A",
            "resource move",
            "resource ban A",
        ] {
            assert!(run(&doc, wrong).is_err(), "{wrong}");
        }
    }
}
