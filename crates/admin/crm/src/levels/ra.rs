//! The `ra` level: information about resource agents and fence agents.

use std::collections::BTreeMap;
use std::fmt::Write;

use admin::AgentDirs;
use admin::agent::{Library, STANDARDS};
use cib_model::resource::AgentName;
use xml::{Document, Element};

use crate::Error;
use crate::command::{ANY, Command, Level};
use crate::completion::{agent_parameters, agents, choice};
use crate::output::{columns, info, say};
use crate::shell::Shell;

/// The daemons whose options `info` shows, each with its name before Pacemaker 2.
const DAEMONS: &[(&str, &str)] = &[
    ("pacemaker-controld", "crmd"),
    ("pacemaker-schedulerd", "pengine"),
    ("pacemaker-fenced", "stonithd"),
    ("pacemaker-based", "cib"),
];

#[derive(Debug, thiserror::Error)]
pub enum AgentError {
    #[error("class {0} does not exist; 'crm ra classes' lists the classes")]
    NoClass(String),
    #[error("there is no provider {provider} for class {class}")]
    NoProvider { class: String, provider: String },
    #[error("no provider has an agent named {0}")]
    NotProvided(String),
    #[error("{agent} is not installed or has no metadata{}", .near.as_ref().map(|near| format!(" (did you mean '{near}'?)")).unwrap_or_default())]
    NoMetadata { agent: String, near: Option<String> },
    #[error("{0} has no validate-all action")]
    CannotValidate(String),
    #[error("{0} rejects these parameters")]
    Rejected(String),
}

pub(crate) static LEVEL: Level = Level::new(
    "ra",
    "Resource agent information",
    &[
        Command::new("classes", "", "List the classes and providers of agents", classes).arguments(0, 0),
        Command::new("list", "<class> [<provider>]", "List the agents of a class", list)
            .arguments(1, 2)
            .completes(&[|_| choice(STANDARDS), |_| library().providers()]),
        Command::new("providers", "<type> [<class>]", "List the providers of an OCF agent", providers).arguments(1, 2),
        Command::new("info", "[<class>:[<provider>:]]<type>\ncluster", "Show the parameters and actions of an agent", describe)
            .aliases(&["meta"])
            .arguments(1, 3)
            .completes(&[agents, crate::completion::nothing])
            .details("'info cluster' shows the cluster properties.\n\nExamples:\n  info IPaddr2\n  info stonith:fence_ipmilan"),
        Command::new("validate", "[<class>:[<provider>:]]<type> [<name>=<value>...]", "Let an agent check parameters", validate)
            .arguments(1, ANY)
            .completes(&[agents, |request| request.before.first().map(|agent| agent_parameters(agent)).unwrap_or_default()]),
    ],
);

fn library() -> Library {
    Library::new(&AgentDirs::default())
}

fn providers_of(library: &Library, kind: &str) -> Vec<String> {
    library
        .ocf_agents()
        .into_iter()
        .filter(|agent| agent.kind == kind)
        .filter_map(|agent| agent.provider)
        .collect()
}

/// Completes `[<class>:[<provider>:]]<type>`. The default class is `ocf`, and the preferred provider `heartbeat`.
pub(crate) fn full_name(library: &Library, text: &str) -> AgentName {
    let (class, rest) = text.split_once(':').unwrap_or(("ocf", text));
    let (provider, kind) = match rest.split_once(':') {
        _ if class != "ocf" => (None, rest),
        Some((provider, kind)) => (Some(provider.to_string()), kind),
        None => {
            let found = providers_of(library, rest).into_iter();
            let best = found.min_by_key(|provider| (provider != "heartbeat", provider != "pacemaker"));
            (Some(best.unwrap_or_else(|| "heartbeat".into())), rest)
        }
    };
    AgentName { class: class.into(), provider, kind: kind.into() }
}

fn classes(_: &mut Shell, _: &[String]) -> Result<(), Error> {
    let mut classes = STANDARDS.to_vec();
    classes.sort_unstable();
    for class in classes {
        match class {
            "ocf" => say(&format!("ocf / {}", library().providers().join(" "))),
            _ => say(class),
        }
    }
    Ok(())
}

fn list(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (class, provider) = match words {
        [class, provider] => (class.as_str(), Some(provider.as_str())),
        [class] => {
            class.split_once(':').map_or((class.as_str(), None), |(class, provider)| (class, Some(provider)))
        }
        _ => return Err(Error::BadArguments),
    };
    let library = library();
    let mut names: Vec<String> = match class {
        "ocf" => {
            let all = library.ocf_agents().into_iter();
            all.filter(|agent| provider.is_none() || agent.provider.as_deref() == provider)
                .map(|agent| agent.kind)
                .collect()
        }
        "stonith" => library.fence_agents_and_plugins(),
        _ if STANDARDS.contains(&class) => library.services(class),
        _ => return Err(AgentError::NoClass(class.into()).into()),
    };
    if let Some(provider) = provider.filter(|_| class != "ocf" || names.is_empty()) {
        return Err(AgentError::NoProvider { class: class.into(), provider: provider.into() }.into());
    }
    names.sort();
    names.dedup();
    shell.page(&columns(&names))
}

fn providers(_: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (kind, class) = words.split_first().ok_or(Error::BadArguments)?;
    let found = providers_of(&library(), kind);
    if found.is_empty() || class.iter().any(|class| class != "ocf") {
        return Err(AgentError::NotProvided(kind.clone()).into());
    }
    say(&found.join(" "));
    Ok(())
}

fn no_metadata(library: &Library, name: &AgentName) -> Error {
    AgentError::NoMetadata {
        agent: name.to_string(),
        near: library.metadata(name).err().and_then(|report| report.near),
    }
    .into()
}

fn describe(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    // The forms with several words are obsolete in crmsh, but still accepted.
    let typed = match words {
        [name] if name == "cluster" => {
            return shell.page(&shell.capture("crm_attribute", &["--list-options=cluster", "--all"])?);
        }
        [name] => name.clone(),
        [kind, class] => format!("{class}:{kind}"),
        [kind, class, provider] => format!("{class}:{provider}:{kind}"),
        _ => return Err(Error::BadArguments),
    };
    let library = library();
    let name = full_name(&library, &typed);
    let (title, text) = match DAEMONS.iter().find(|(name, former)| typed == *name || typed == *former) {
        Some((daemon, _)) => (daemon.to_string(), Some(shell.capture(daemon, &["metadata"])?)),
        None => (name.to_string(), admin::agent::raw::metadata(&name.to_string()).ok()),
    };
    let doc = text.and_then(|text| Document::parse(text.get(text.find('<')?..)?).ok());
    let doc = doc.ok_or_else(|| no_metadata(&library, &name))?;
    // The fencer has parameters of its own for every fence device.
    let fencer = name.is_fence_agent().then(|| Document::parse(&fencer::metadata()).ok()).flatten();
    shell.page(&description(&title, doc.root_element(), fencer.as_ref().map(Document::root_element)))
}

fn text_of(element: Element<'_>, child: &str) -> String {
    element.child(child).map(|child| child.text().trim().to_string()).unwrap_or_default()
}

/// The short description, unless it only repeats the name or the long description.
fn short_description(element: Element<'_>) -> String {
    let short = text_of(element, "shortdesc");
    if element.attr("name") == Some(&short) || short == text_of(element, "longdesc") {
        String::new()
    } else {
        short
    }
}

fn parameter(element: Element<'_>) -> String {
    let mut text = element.attr("name").unwrap_or_default().to_string();
    if element.attr("required") == Some("1") {
        text.push('*');
    }
    let content = |name| element.child("content")?.attr(name).filter(|value| !value.is_empty());
    if let Some(kind) = content("type") {
        let default = content("default").map(|value| format!(", [{value}]")).unwrap_or_default();
        let _ = write!(text, " ({kind}{default})");
    }
    let _ = writeln!(text, ": {}", short_description(element));
    let long = text_of(element, "longdesc");
    if !long.is_empty() {
        let _ = writeln!(text, "    {}\n", long.replace('\n', "\n    "));
    }
    text
}

fn action(element: Element<'_>) -> Option<String> {
    let name = element.attr("name").filter(|name| !matches!(*name, "meta-data" | "validate-all"))?;
    let settings = element.attrs().filter(|(key, value)| *key != "name" && !value.is_empty());
    Some(format!(
        "    {name:13}{}\n",
        settings.map(|(key, value)| format!(" {key}={value}")).collect::<String>()
    ))
}

/// An agent's metadata in the layout of crmsh.
fn description(name: &str, agent: Element<'_>, fencer: Option<Element<'_>>) -> String {
    let short = short_description(agent);
    let mut parts = vec![
        if short.is_empty() { name.into() } else { format!("{short} ({name})") },
        text_of(agent, "longdesc"),
    ];
    let lists = [agent].into_iter().chain(fencer).filter_map(|root| root.child("parameters"));
    let parameters: String = lists.flat_map(|list| list.children_named("parameter")).map(parameter).collect();
    let actions: String =
        agent.child("actions").into_iter().flat_map(Element::children).filter_map(action).collect();
    for (heading, text) in [
        ("Parameters (*: required, []: default)", parameters),
        ("Operations' defaults (advisory minimum)", actions),
    ] {
        if !text.is_empty() {
            parts.push(format!("{heading}:\n\n{}", text.trim_end()));
        }
    }
    parts.retain(|part| !part.is_empty());
    parts.join("\n\n") + "\n"
}

fn validate(_: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (agent, pairs) = words.split_first().ok_or(Error::BadArguments)?;
    let pairs =
        pairs.iter().map(|pair| pair.split_once('=').map(|(name, value)| (name.into(), value.into())));
    let parameters: BTreeMap<String, String> = pairs.collect::<Option<_>>().ok_or(Error::BadArguments)?;
    let library = library();
    let name = full_name(&library, agent);
    if !library.metadata(&name).map_err(|_| no_metadata(&library, &name))?.has_action("validate-all") {
        return Err(AgentError::CannotValidate(name.to_string()).into());
    }
    let verdict = library.validate(&name, "test", &parameters);
    verdict.output.lines().for_each(info);
    if verdict.passed { Ok(()) } else { Err(AgentError::Rejected(name.to_string()).into()) }
}
