//! `pcs resource move`, `move-with-constraint`, `ban` and `clear`.

use admin::resource::{self, Clear, Expiry, Move, MoveAutoclean};

use crate::context::Context;
use crate::report::{Failure, Outcome};

/// `<resource id> [<node>] [lifetime=<duration>]`, with the last two in either order.
#[derive(Clone, Copy)]
struct Placement<'w> {
    id: &'w str,
    node: Option<&'w String>,
    lifetime: Option<&'w str>,
}

impl<'w> Placement<'w> {
    fn read(words: &'w [String], verb: &str) -> Result<Self, Failure> {
        let [id, rest @ ..] = words else {
            return Err(Failure::usage(format!("must specify a resource to {verb}")));
        };
        let mut nodes = rest.iter().filter(|word| !word.starts_with("lifetime="));
        let mut lifetimes = rest.iter().filter_map(|word| word.strip_prefix("lifetime="));
        let placement = Placement { id, node: nodes.next(), lifetime: lifetimes.next() };
        if nodes.count() + lifetimes.count() == 0 { Ok(placement) } else { Err(Failure::USAGE) }
    }
}

/// `--master` is the former name of `--promoted`.
fn promoted_only(context: &Context<'_>) -> bool {
    context.options.has("--promoted") || context.options.has("--master")
}

fn request(
    context: &mut Context<'_>,
    Placement { id, node, lifetime }: Placement<'_>,
) -> Result<Move, Failure> {
    let wait = context.wait_limit()?;
    // The `P` of an ISO 8601 duration may be left out before a number.
    let until = match lifetime {
        Some(text) if text.starts_with(|c: char| c.is_ascii_digit()) => {
            Some(Expiry::after(&format!("P{text}"))?)
        }
        other => other.map(Expiry::after).transpose()?,
    };
    let promoted_only = promoted_only(context);
    Ok(Move { id: id.into(), node: node.cloned(), promoted_only, until, wait, ..Move::default() })
}

fn constrain(context: &mut Context<'_>, parsed: Placement<'_>) -> Outcome {
    let request = request(context, parsed)?;
    resource::move_with_constraint(&mut context.env(), &request)?;
    Ok(())
}

pub(super) fn ban(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let request = request(context, Placement::read(words, "ban")?)?;
    resource::ban(&mut context.env(), &request)?;
    Ok(())
}

pub(super) fn move_with_constraint(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let parsed = Placement::read(words, "move")?;
    let wait = super::deprecated_wait(context).map(drop);
    context.plainly(wait)?;
    constrain(context, parsed)
}

pub(super) fn clear(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let Placement { id, node, lifetime } = Placement::read(words, "clear")?;
    if lifetime.is_some() {
        context.warn_of_no_effect("lifetime");
    }

    let request = Clear {
        id: Some(id.into()),
        node: node.cloned(),
        promoted_only: promoted_only(context),
        expired_only: context.options.has("--expired"),
        wait: context.wait_limit()?,
        ..Clear::default()
    };
    Ok(resource::clear(&mut context.env(), &request)?)
}

/// Leaves no constraint behind, unless a lifetime is given.
pub(super) fn move_resource(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let parsed = Placement::read(words, "move")?;
    if parsed.lifetime.is_some() {
        return constrain(context, parsed);
    }
    if context.options.file().is_some() {
        return Err(Failure::unsupported(&["-f"], Some(crate::router::CHANGED)));
    }
    if context.options.has("--autodelete") {
        context.deprecated("'--autodelete' is not needed: the constraint is removed by default");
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
