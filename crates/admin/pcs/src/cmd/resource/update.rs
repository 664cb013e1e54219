//! `pcs resource update`.

use admin::report::quoted_list;
use admin::resource::guest::GuestReport;
use admin::resource::{self, NewOperation, Update};
use cib_model::Pairs;
use cib_model::resource::{Kind, Resource};

use super::{deprecated_wait, without_closing_line};
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words;

/// The arguments of an update. Those before the first keyword are parameters of the agent.
#[derive(Debug, Default)]
struct Arguments<'a> {
    options: Vec<&'a str>,
    meta: Vec<&'a str>,
    /// Each begins with the action.
    operations: Vec<Vec<&'a str>>,
    /// Words that have no value and are not an action.
    ignored: Vec<&'a str>,
}

impl<'a> Arguments<'a> {
    fn parse(words: &'a [String]) -> Arguments<'a> {
        let mut given = Arguments::default();
        let mut keyword = "";
        for word in words {
            match (keyword, word.as_str()) {
                (_, "op") => {
                    keyword = "op";
                    given.operations.push(Vec::new());
                }
                (_, "meta") => keyword = "meta",
                ("op", word) => match given.operations.last_mut() {
                    Some(operation) if operation.is_empty() || word.contains('=') => operation.push(word),
                    _ => given.operations.push(vec![word]),
                },
                (_, word) if !word.contains('=') => given.ignored.push(word),
                ("meta", word) => given.meta.push(word),
                (_, word) => given.options.push(word),
            }
        }
        given
    }
}

/// Parses options; if one is repeated, the last value wins.
fn last(words: &[&str]) -> Pairs {
    let mut all = Pairs::default();
    words.iter().filter_map(|word| word.split_once('=')).for_each(|(name, value)| all.set(name, value));
    all
}

pub(crate) fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let Some((id, rest)) = words.split_first().filter(|(_, rest)| !rest.is_empty()) else {
        return Err(Failure::USAGE);
    };
    let Arguments { mut options, mut meta, operations, ignored } = Arguments::parse(rest);
    let wait = deprecated_wait(context)?;
    if Resource::find(&context.load()?, id).is_some_and(|resource| resource.is(Kind::Clone)) {
        // The options of a clone are meta attributes, and upstream parses them strictly.
        ignored.iter().try_for_each(|word| words::pair(word).map(drop))?;
        meta.splice(..0, options.drain(..));
    }
    let operation = |(action, options): (&&str, &[&str])| NewOperation {
        action: action.to_string(),
        options: last(options),
    };
    let request = Update {
        id: id.clone(),
        parameters: last(&options),
        meta: words::pairs(&meta)?,
        operations: operations.iter().filter_map(|words| words.split_first()).map(operation).collect(),
        enforce_agent_validation: context.options.has("--agent-validation"),
        wait,
    };
    let result = resource::update(&mut context.env(), &request);
    without_closing_line(context, result, |report| report.kind::<GuestReport>().is_some())?;
    // Puppet repeats the agent's name.
    if !ignored.is_empty() && !context.is_v011() {
        context.hint(format!("missing a value, and therefore ignored: {}", quoted_list(&ignored)));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, dummy, run};

    #[test]
    fn meta_and_operations() {
        let doc = cib(&dummy("A"));
        let (doc, _) =
            run(&doc, "resource update A meta a=b op monitor interval=33 op start timeout=5").unwrap();
        let (doc, _) = run(&doc, "resource update A op monitor interval=34 timeout=7").unwrap();
        let text = doc.to_text();
        assert!(text.contains("name=\"monitor\" interval=\"34\" timeout=\"7\""), "{text}");
        assert!(!text.contains("33") && text.contains("value=\"b\""));
        assert!(run(&doc, "resource update nope a=b").is_err());
    }
}
