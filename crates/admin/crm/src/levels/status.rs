//! The `status` command.

use status::{Outside, Sections, Show, tree};

use crate::Error;
use crate::completion::Request;
use crate::output::{Colour, warn};
use crate::shell::{CLIENT, Shell, unpack};

/// The arguments of `status`, each with the corresponding option of `crm_mon`.
const OPTIONS: &[(&str, &str)] = &[
    ("bynode", "-n"),
    ("inactive", "-r"),
    ("ops", "-o"),
    ("timing", "-t"),
    ("failcounts", "-f"),
    ("verbose", "-V"),
    ("quiet", "-Q"),
    ("html", "--output-as=html"),
    ("xml", "--output-as=xml"),
    ("simple", "-s"),
    ("tickets", "-c"),
    ("noheaders", "-D"),
    ("detail", "-R"),
    ("brief", "-b"),
    ("full", "-ncrft"),
];

pub(super) fn option_names(_: &Request<'_>) -> Vec<String> {
    OPTIONS.iter().map(|(name, _)| name.to_string()).collect()
}

pub(super) fn status(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    if words.is_empty() {
        let text = summary(shell)?;
        return shell.page(&if shell.colours() { coloured(&text) } else { text });
    }
    let mut options = vec!["-1"];
    for word in words {
        options.push(match OPTIONS.iter().find(|(name, _)| name == word) {
            Some((_, option)) => option,
            // An option of crm_mon may be followed by its value.
            None if words.first().is_some_and(|first| first.starts_with('-')) || word.starts_with('-') => {
                word
            }
            None => return Err(Error::ExtraArgument { command: "status", word: word.clone() }),
        });
    }
    shell.run("crm_mon", &options)
}

fn summary(shell: &Shell) -> Result<String, Error> {
    let overview = pacemaker_client::overview(CLIENT, &shell.place).map_err(|error| {
        Error::at(format!("crm_mon (rc={}): Connection to cluster failed", error.exit().0), error)
    })?;
    let cluster = unpack(&overview.cib);
    let mut text = String::new();
    if let Some(manager) = &overview.manager {
        let seen = jiff::Timestamp::from_second(manager.last_good_s)
            .map(|t| t.strftime("%Y-%m-%d %H:%M:%SZ").to_string())
            .unwrap_or_default();
        text = format!("Status of pacemakerd: '{}' (last updated {seen})\n", manager.state_text());
    }
    let fencing = || status::fencing::known(overview.fence_history(CLIENT));
    // As `crm_mon` does, warn about nodes that could not be fenced and about pending fencing.
    if overview.manager.is_some() && cluster.config.options.fencing_enabled {
        status::notices(&cluster, fencing).iter().for_each(warn);
    }
    let mut show = Show::default();
    (show.inactive, show.pending) = (true, true);
    let outside = Outside { fencing: fencing(), ..Outside::default() };
    text.push_str(
        tree::text(&status::sections(&cluster, &show, &Sections::MON, &outside)).trim_end_matches('\n'),
    );
    Ok(text + "\n\n")
}

/// Colours the words that name the state of a node or a resource.
fn coloured(text: &str) -> String {
    let paint = |part: &str| {
        let word = part.trim_matches(|letter: char| !letter.is_alphanumeric());
        let colour = match word {
            "Online" | "online" | "Started" | "Promoted" | "Unpromoted" => Colour::Green,
            "Stopped" | "standby" | "maintenance" | "unmanaged" | "pending" | "disabled" => Colour::Yellow,
            "OFFLINE" | "UNCLEAN" | "FAILED" | "Failed" | "WITHOUT" | "blocked" => Colour::Red,
            _ => return part.to_string(),
        };
        part.replacen(word, &colour.paint(word), 1)
    };
    text.split_inclusive(char::is_whitespace).map(paint).collect()
}
