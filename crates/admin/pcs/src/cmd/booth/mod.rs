//! `pcs booth`: the configuration of the ticket manager, and its resources. What it does at work is in [`running`].

pub(crate) mod running;

use std::path::{Path, PathBuf};

use admin::booth::config::{Booth, GLOBAL_OPTIONS as GLOBAL, TICKET_OPTIONS as OF_TICKET};
use admin::check::{Check, Force};
use admin::report::quoted_list;
use admin::resource::{DeleteReport, NewPrimitive, add_primitive, load_agent, stop_and_remove};
use admin::{Report, Reports, files};
use cib_model::find::resources;
use cib_model::{Pairs, find, id, nvset};
use xml::{Document, Element};

use super::cluster::services;
use super::resource::delete_request;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words;
use crate::words::{groups, joined};

const FILES: &[&str] = &["--booth-conf", "--booth-key", "--name"];
const FORCED: &[&str] = &["--booth-conf", "--booth-key", "--force", "--name"];
const REMOVAL: &[&str] = &["-f", "--force", "--future", "--name", "--no-stop"];

pub const COMMANDS: &[Command] = &[
    Command {
        path: "booth setup",
        synopsis: "sites <address> <address> [<address>...] [arbitrators <address>...] [--force]",
        about: "Write a booth configuration for at least two sites, with a new key. The number of all peers must be odd.",
        options: FORCED,
        run: setup,
    },
    Command {
        path: "booth destroy",
        synopsis: "",
        about: "Remove the booth configuration and its key from this node.",
        options: &["--force", "--name"],
        run: destroy,
    },
    Command {
        path: "booth config",
        synopsis: "[<node>]",
        about: "Show the booth configuration of this node, or of another host.",
        options: &["--name"],
        run: config,
    },
    Command {
        path: "booth ticket add",
        synopsis: "<ticket> [<name>=<value> ...]",
        about: "Add a ticket to the configuration.",
        options: FORCED,
        run: ticket_add,
    },
    Command {
        path: "booth ticket delete",
        synopsis: "<ticket>",
        about: "Remove a ticket from the configuration.",
        options: FILES,
        run: ticket_remove,
    },
    Command {
        path: "booth ticket remove",
        synopsis: "<ticket>",
        about: "Same as 'pcs booth ticket delete'.",
        options: FILES,
        run: ticket_remove,
    },
    Command {
        path: "booth create ip",
        synopsis: "<address>",
        about: "Let the cluster run booth with this address: a group of an address and the booth service.",
        options: &["-f", "--force", "--name"],
        run: create,
    },
    Command {
        path: "booth delete",
        synopsis: "[--no-stop] [--future]",
        about: "Remove the resources that 'pcs booth create' made.",
        options: REMOVAL,
        run: remove,
    },
    Command {
        path: "booth remove",
        synopsis: "[--no-stop] [--future]",
        about: "Same as 'pcs booth delete'.",
        options: REMOVAL,
        run: remove,
    },
];

/// Where a command finds the configuration.
struct Files {
    name: String,
    config: PathBuf,
    key: PathBuf,
    /// Named on the command line: nothing of the installation is touched.
    given: bool,
}

impl Files {
    fn of(context: &Context<'_>) -> Result<Files, Failure> {
        let name = context.options.value("--name").unwrap_or("booth").to_string();
        let (config, key) = (context.options.value("--booth-conf"), context.options.value("--booth-key"));
        let (config, key, given) = match (config, key) {
            (Some(config), Some(key)) => (config.into(), key.into(), true),
            (None, None) => {
                let folder = &context.paths.booth_dir;
                (folder.join(format!("{name}.conf")), folder.join(format!("{name}.key")), false)
            }
            (config, _) => {
                let (one, other) = if config.is_some() { ("conf", "key") } else { ("key", "conf") };
                return Err(Failure::Error(format!(
                    "When --booth-{one} is specified, --booth-{other} must be specified as well"
                )));
            }
        };
        if name.contains('/') {
            let text = format!("booth name '{name}' is not valid, it cannot contain / characters");
            return Err(Failure::issue(Report::new(text)));
        }
        Ok(Files { name, config, key, given })
    }

    fn read(&self) -> Result<Booth, Failure> {
        let text = admin::files::read_text(&self.config)
            .map_err(|error| Failure::issue(Report::new(unreadable(&error, &self.config))))?;
        Booth::parse(&text).map_err(|lines| {
            let plural = if lines.len() == 1 { "" } else { "s" };
            let place = self.config.display();
            let text = format!("unexpected line{plural} in booth config '{place}':\n{}", lines.join("\n"));
            Failure::issue(Report::new(text))
        })
    }

    fn write(&self, booth: &Booth) -> Outcome {
        files::replace(&self.config, booth.text().as_bytes(), files::PUBLIC)
            .map_err(|error| unwritable("Booth configuration", &error, &self.config))
    }
}

fn unreadable(error: &std::io::Error, path: &Path) -> String {
    format!("Unable to read Booth configuration '{}': {}", path.display(), files::reason(error, path))
}

fn unwritable(what: &str, error: &std::io::Error, path: &Path) -> Failure {
    let place = path.display();
    Failure::issue(Report::new(format!("Unable to write {what} '{place}': {}", files::reason(error, path))))
}

fn setup(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (first, found) = groups(words, &["sites", "arbitrators"]);
    let (sites, arbitrators) = (joined(&found, "sites"), joined(&found, "arbitrators"));
    if !first.is_empty() || sites.is_empty() {
        return Err(Failure::USAGE);
    }
    let place = Files::of(context)?;
    let mut issues = Reports::default();
    if sites.len() < 2 {
        let list = quoted_list(&sites);
        issues.push(Report::new(format!(
            "lack of sites for booth configuration (need 2 at least): sites {list}"
        )));
    }
    let mut peers: Vec<&str> = sites.iter().chain(&arbitrators).copied().collect();
    if peers.len().is_multiple_of(2) {
        issues.push(Report::new(format!("odd number of peers is required (entered {} peers)", peers.len())));
    }
    peers.sort_unstable();
    let mut twice: Vec<&str> = peers.windows(2).filter(|w| w[0] == w[1]).map(|w| w[0]).collect();
    twice.dedup();
    if !twice.is_empty() {
        let list = quoted_list(twice);
        issues.push(Report::new(format!("duplicate address for booth configuration: {list}")));
    }
    for (what, path) in [("Booth key", &place.key), ("Booth configuration", &place.config)] {
        if !place.given && path.exists() {
            issues.push(Report::forceable(format!("{what} '{}' already exists", path.display())));
        }
    }
    context.settle(issues)?;
    let mut booth = Booth::default();
    booth.add("authfile", &place.key.to_string_lossy());
    sites.iter().for_each(|site| booth.add("site", site));
    arbitrators.iter().for_each(|peer| booth.add("arbitrator", peer));
    let mut key = [0u8; 64];
    getrandom::fill(&mut key).map_err(|error| Failure::Error(format!("no random numbers: {error}")))?;
    files::replace(&place.key, &key, files::SECRET)
        .map_err(|error| unwritable("Booth key", &error, &place.key))?;
    place.write(&booth)
}

fn destroy(context: &mut Context<'_>, _: &[String]) -> Outcome {
    context.need_live()?;
    let place = Files::of(context)?;
    need_unused(context, &place)?;
    let key = match place.read() {
        Ok(booth) => key_file(context, &booth),
        Err(Failure::Issues(found)) => {
            context.settle(Reports(found.into_iter().map(|i| Report { forceable: true, ..i }).collect()))?;
            // Which key it had cannot be told, and the one of its name may be that of another configuration.
            None
        }
        Err(other) => return Err(other),
    };
    for path in key.iter().chain([&place.config]) {
        if let Err(error) = files::remove(path)
            && error.kind() != std::io::ErrorKind::NotFound
        {
            let text = format!("Unable to remove '{}': {}", path.display(), files::reason(&error, path));
            return Err(Failure::issue(Report::new(text)));
        }
    }
    Ok(())
}

/// Refuses a configuration with which booth runs, or is to run.
fn need_unused(context: &mut Context<'_>, place: &Files) -> Outcome {
    let used = |how: &str, verb: &str| Report {
        next: Some(format!("pcs booth {verb} --name {}", place.name)),
        ..Report::new(format!("booth instance '{}' is used {how}", place.name))
    };
    let mut issues = Reports::default();
    // An arbitrator has no configuration in which booth could be.
    if context.paths.cib_dir.join("cib.xml").exists() {
        let doc = context.load()?;
        if let Some(user) = sites_of(&doc, &place.config).first().and_then(|found| found.attr("id")) {
            issues.push(used(&format!("in cluster resource '{user}'"), "remove"));
        }
    }
    let service = format!("booth@{}", place.name);
    for (answer, state, verb) in [("active", "running", "stop"), ("enabled", "enabled", "disable")] {
        if services::ask(&format!("is-{answer}"), &[&service]).which(answer) == [true] {
            issues.push(used(&format!("- it is {state} in service manager"), verb));
        }
    }
    context.settle(issues)
}

/// The key that a configuration names, if it is where keys belong.
fn key_file(context: &mut Context<'_>, booth: &Booth) -> Option<PathBuf> {
    let path = Path::new(booth.value("authfile")?);
    let folder = context.paths.booth_dir.clone();
    if path.file_name().is_some() && path.parent() == Some(&folder) {
        return Some(path.into());
    }
    context.warn(format!(
        "Booth key '{}' is outside of supported booth config directory '{}', ignoring the file",
        path.display(),
        folder.display()
    ));
    None
}

fn config(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let place = Files::of(context)?;
    if let [node] = words {
        let answer = running::fetch(context, &place.name, node)?;
        context.output(answer["config"]["data"].as_str().unwrap_or_default().trim_end());
        return Ok(());
    }
    let path = place.config;
    let text = admin::files::read_text(&path)
        .map_err(|error| Failure::issue(Report::new(unreadable(&error, &path))))?;
    context.output(text.trim_end());
    Ok(())
}

fn ticket_add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name, options @ ..] = words else { return Err(Failure::USAGE) };
    let mut options = words::pairs(options)?;
    let place = Files::of(context)?;
    let mut booth = place.read()?;
    if let Some(mode) = options.take("mode") {
        options.set("mode", &mode.to_lowercase());
    }
    let mut issues = Reports::default();
    issues.0.extend(wrong_ticket_name(name));
    if booth.has_ticket(name) {
        issues.push(Report::new(format!("booth ticket name '{name}' already exists in configuration")));
    }
    check_ticket(&options, &mut issues);
    context.settle(issues)?;
    booth.add_ticket(name, &options.sorted());
    place.write(&booth)
}

/// The complaint about a name that no ticket can have.
pub(super) fn wrong_ticket_name(name: &str) -> Option<Report> {
    let fits = (1..=63).contains(&name.len()) && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    let text =
        format!("booth ticket name '{name}' is not valid, use up to 63 alphanumeric characters or dash");
    (!fits).then(|| Report::new(text))
}

fn check_ticket(options: &Pairs, issues: &mut Reports) {
    // Options of the whole file would not count in a ticket, whatever the user wants.
    let force = if options.iter().any(|(name, _)| GLOBAL.contains(&name)) { Force::No } else { Force::Yes };
    Check::new(options, "booth ticket", issues).names(OF_TICKET, force);
    for (name, _) in options.iter().filter(|(name, value)| *name != "mode" && value.trim().is_empty()) {
        issues.push(Report::new(format!("{name} cannot be empty")));
    }
    Check::new(options, "booth ticket", issues).choice("mode", &["auto", "manual"], Force::Yes);
}

fn ticket_remove(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name] = words else { return Err(Failure::USAGE) };
    let place = Files::of(context)?;
    let mut booth = place.read()?;
    if !booth.has_ticket(name) {
        return Err(Failure::issue(Report::new(format!("booth ticket name '{name}' does not exist"))));
    }
    booth.remove_ticket(name);
    place.write(&booth)
}

/// Resources that run booth with this configuration.
fn sites_of<'a>(doc: &'a Document, config: &Path) -> Vec<Element<'a>> {
    let config = config.to_string_lossy();
    let is_site = |resource: &Element<'_>| {
        resource.attr("type") == Some("booth-site")
            && nvset::value(*resource, "instance_attributes", "config") == Some(config.as_ref())
    };
    find::all(doc).into_iter().filter(is_site).collect()
}

/// There should be one.
fn number_of_sites(place: &Files, number: usize) -> Reports {
    let found = match number {
        0 => Some(Report::new(format!("booth instance '{}' not found in cib", place.name))),
        1 => None,
        _ => Some(Report::forceable(format!("found more than one booth instance '{}' in cib", place.name))),
    };
    Reports(found.into_iter().collect())
}

fn create(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [address] = words else { return Err(Failure::USAGE) };
    let place = Files::of(context)?;
    context.change(|context, doc| {
        let mut issues = Reports::default();
        if !sites_of(doc, &place.config).is_empty() {
            let text = format!("booth instance '{}' is already created as cluster resource", place.name);
            issues.push(Report::new(text));
        }
        if let Err(error) = sys::file::read_input(&place.config) {
            issues.push(Report::new(unreadable(&error, &place.config)));
        }
        context.settle(issues)?;
        let config = place.config.to_string_lossy();
        let group_id = id::unique(doc, &id::sanitize(&format!("booth-{}-group", place.name)));
        let top = resources(doc);
        let group = doc.append_with(top, "group", &[("id", &group_id)]);
        for (what, agent, option, value) in [
            ("ip", "ocf:heartbeat:IPaddr2", "ip", address.as_str()),
            ("service", "ocf:pacemaker:booth-site", "config", config.as_ref()),
        ] {
            let mut options = Pairs::default();
            options.set(option, value);
            let new = NewPrimitive {
                id: id::unique(doc, &id::sanitize(&format!("booth-{}-{what}", place.name))),
                agent: agent.into(),
                parameters: options,
                ..NewPrimitive::default()
            };
            let found = load_agent(&mut context.env(), agent)?;
            let primitive = add_primitive(&mut context.env(), doc, &new, &found)?;
            doc.move_to(primitive, group, None);
        }
        Ok(())
    })
}

fn remove(context: &mut Context<'_>, _: &[String]) -> Outcome {
    if context.options.file().is_some() && context.options.has("--no-stop") {
        return Err(Failure::usage("Only one of '--no-stop', '-f' can be used"));
    }
    let place = Files::of(context)?;
    let doc = context.load()?;
    let sites = sites_of(&doc, &place.config);
    let found = number_of_sites(&place, sites.len());
    if sites.is_empty() && !context.store.is_live() {
        context.env().warn(DeleteReport::StopSkipped);
    }
    context.settle(found)?;
    let mut ids: Vec<String> = Vec::new();
    for site in sites {
        // The address goes too when it is alone with booth.
        let beside: Vec<Element<'_>> = site
            .parent()
            .filter(|outer| outer.name() == "group")
            .map(|group| group.children_named("primitive").collect())
            .unwrap_or_default();
        let address = beside.iter().find(|r| r.attr("type") == Some("IPaddr2")).filter(|_| beside.len() == 2);
        ids.extend(address.into_iter().chain([&site]).filter_map(|r| r.attr("id").map(str::to_string)));
    }
    let request = delete_request(context, &ids);
    Ok(stop_and_remove(&mut context.env(), &request)?)
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, run};

    #[test]
    fn a_site_goes_with_its_address() {
        let doc = cib("<group id='G'><primitive id='I' class='ocf' provider='heartbeat' type='IPaddr2'/>\
             <primitive id='B' class='ocf' provider='pacemaker' type='booth-site'><instance_attributes id='B-i'>\
             <nvpair id='B-i-c' name='config' value='/etc/booth/booth.conf'/></instance_attributes></primitive></group>");
        assert!(run(&doc, "booth delete --name=other").is_err());
        let (doc, _) = run(&doc, "booth delete").unwrap();
        assert!(cib_model::find::all(&doc).is_empty());
    }

    #[test]
    fn options_of_the_file_are_none_of_a_ticket() {
        assert!(run(&cib(""), "booth ticket add A --booth-conf=/nowhere/a").is_err());
        let mut issues = admin::Reports::default();
        let pairs = |text: &str| crate::words::pairs(&[text]).unwrap();
        super::check_ticket(&pairs("site=a"), &mut issues);
        super::check_ticket(&pairs("other=a"), &mut issues);
        let forceable: Vec<bool> = issues.0.iter().map(|issue| issue.forceable).collect();
        assert_eq!(forceable, [false, true]);
    }
}
