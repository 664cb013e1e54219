//! `pcs config checkpoint`.

use std::time::SystemTime;

use admin::checkpoint::{self, Checkpoint};

use super::config::cib_lines;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "config checkpoint",
        synopsis: "",
        about: "List the configuration checkpoints saved on this node.",
        options: &[],
        run: list,
    },
    Command {
        path: "config checkpoint list",
        synopsis: "",
        about: "Same as 'pcs config checkpoint'.",
        options: &[],
        run: list,
    },
    Command {
        path: "config checkpoint view",
        synopsis: "<checkpoint number>",
        about: "Show a configuration checkpoint.",
        options: &[],
        run: view,
    },
    Command {
        path: "config checkpoint diff",
        synopsis: "<checkpoint number> <checkpoint number>",
        about: "Show the differences between two checkpoints; 'live' means the current configuration.",
        options: &["-f"],
        run: diff,
    },
    Command {
        path: "config checkpoint restore",
        synopsis: "<checkpoint number>",
        about: "Restore the configuration from a checkpoint; the cluster status is kept.",
        options: &["-f"],
        run: restore,
    },
];

fn list(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    let found = checkpoint::list(&context.paths)?;
    if found.is_empty() {
        context.info("No checkpoints available");
        return Ok(());
    }
    let line = |Checkpoint { time, number }| {
        format!("checkpoint {number}: date {}", local_time(time).unwrap_or_default())
    };
    context.lines(&found.into_iter().map(line).collect::<Vec<_>>());
    Ok(())
}

fn local_time(time: SystemTime) -> Option<String> {
    let time = jiff::Timestamp::try_from(time).ok()?;
    let offset = jiff::tz::Offset::from_seconds(sys::clock::utc_offset_s(time.as_second())).ok()?;
    Some(offset.to_datetime(time).strftime("%Y-%m-%d %H:%M:%S").to_string())
}

fn view(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [number] = words else { return Err(Failure::USAGE) };
    let doc = checkpoint::read(&context.paths, number).map_err(admin::Error::from)?;
    let lines = cib_lines(&doc, context.options.dialect);
    context.lines(&lines);
    Ok(())
}

/// One side of a comparison.
struct Listing {
    title: String,
    text: String,
}

impl Listing {
    /// `name` is `live` or the number of a checkpoint.
    fn load(context: &mut Context<'_>, name: &str) -> Result<Listing, String> {
        let dialect = context.options.dialect;
        let listing = |title, doc| Listing {
            title,
            text: cib_lines(&doc, dialect).into_iter().map(|line| line + "\n").collect(),
        };
        if name == "live" {
            let doc = context.load().map_err(|_| "unable to read live configuration")?;
            return Ok(listing("live configuration".into(), doc));
        }
        match checkpoint::read(&context.paths, name) {
            Ok(doc) => Ok(listing(format!("checkpoint {name}"), doc)),
            Err(error) => Err(format!("unable to read checkpoint '{name}': {error}")),
        }
    }

    fn changes_to(&self, new: &Listing) -> String {
        let marked = |line: base::diff::Line<'_>| {
            format!("{} {}", line.change.mark(), line.text).trim_end().to_string()
        };
        let lines = Vec::from_iter(base::diff::lines(&self.text, &new.text).into_iter().map(marked));
        format!("Differences between {} (-) and {} (+):\n{}", self.title, new.title, lines.join("\n"))
    }
}

fn diff(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [old, new] = words else { return Err(Failure::USAGE) };
    if old == new {
        return Err(Failure::error("cannot diff a checkpoint against itself"));
    }
    match [old, new].map(|name| Listing::load(context, name)) {
        [Ok(old), Ok(new)] => context.output(old.changes_to(&new)),
        [Err(first), Err(second)] => return Err(Failure::Error(format!("{first}\n{second}"))),
        [Err(error), _] | [_, Err(error)] => return Err(Failure::Error(error)),
    }
    Ok(())
}

fn restore(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [number] = words else { return Err(Failure::USAGE) };
    Ok(checkpoint::restore(&mut context.env(), number)?)
}

#[cfg(test)]
mod tests {
    use admin::Paths;
    use admin::store::MemoryStore;

    use super::*;
    use crate::report::{Kept, Message};
    use crate::testing::{cib, dummy};

    #[test]
    fn a_checkpoint_is_shown_compared_and_restored() {
        let scratch = tempfile::tempdir().unwrap();
        let folder = scratch.path().to_owned();
        std::fs::write(folder.join("cib-7.raw"), cib(&dummy("A")).to_text()).unwrap();
        std::fs::write(folder.join("cib-7.raw.sig"), "x").unwrap();
        let mut sink = Kept::default();
        let mut context = Context {
            options: crate::options::Options::default(),
            paths: Paths { cib_dir: folder.clone(), ..Paths::default() },
            store: Box::new(MemoryStore(cib(&dummy("B")))),
            sink: &mut sink,
            command: "",
        };
        let words = |text: &str| text.split_whitespace().map(str::to_string).collect::<Vec<_>>();
        list(&mut context, &[]).unwrap();
        diff(&mut context, &words("7 live")).unwrap();
        assert!(view(&mut context, &words("8")).is_err());
        assert!(view(&mut context, &words("../7")).is_err());
        restore(&mut context, &words("7")).unwrap();
        let now = context.load().unwrap().to_text();
        assert!(now.contains("id=\"A\"") && !now.contains("id=\"B\""), "{now}");
        drop(context);
        let said: Vec<String> = sink
            .0
            .into_iter()
            .filter_map(|message| if let Message::Output(text) = message { Some(text) } else { None })
            .collect();
        assert!(said[0].starts_with("checkpoint 7: date 20") && !said[0].contains('\n'), "{said:?}");
        assert!(
            said[1].starts_with(
                "Differences between checkpoint 7 (-) and live configuration (+):\n  Resources:\n"
            )
        );
        assert!(
            said[1].contains("\n-   Resource: A ") && said[1].contains("\n+   Resource: B "),
            "{}",
            said[1]
        );
    }
}
