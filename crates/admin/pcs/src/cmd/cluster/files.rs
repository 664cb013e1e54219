//! The configuration as a whole: CIB and corosync.conf.

use admin::remote::{Body, Host};
use cib_model::find;
use xml::Document;

use super::members::nodes;
use super::naming::refuse_files;
use super::push::{self, Nameless};
use super::rules::LINKS_MAX;
use super::setup::remote_text;
use super::spread::Progress;
use crate::cmd::host::{self, call_all, load, timeout};
use crate::cmd::quorum;
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};

/// Sections that `scope` may name.
const SCOPES: &[&str] = &[
    "acls",
    "alerts",
    "configuration",
    "constraints",
    "crm_config",
    "fencing-topology",
    "nodes",
    "op_defaults",
    "resources",
    "rsc_defaults",
    "tags",
];

fn scope(context: &Context<'_>, given: Option<&str>) -> Result<Option<String>, Failure> {
    match given {
        Some(_) if context.options.has("--config") => Err(Failure::USAGE),
        Some(scope) if SCOPES.contains(&scope) => Ok(Some(scope.to_string())),
        Some(scope) => Err(Failure::Error(format!("invalid CIB scope '{scope}'"))),
        None => Ok(context.options.has("--config").then(|| "configuration".to_string())),
    }
}

/// The configuration, or a part of it, as text.
pub(super) fn scope_text(context: &mut Context<'_>, given: Option<&str>) -> Result<String, Failure> {
    let scope = scope(context, given)?;
    let doc = context.load()?;
    let node = match &scope {
        None => doc.root(),
        Some(scope) => cib::section_path(&doc, Some(scope)).ok_or_else(|| {
            Failure::Error(format!("unable to get cib, scope '{scope}' not present in cib"))
        })?,
    };
    Ok(doc.node_to_pretty(node))
}

pub(super) fn cib(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let mut file = None;
    let mut given = None;
    for word in words {
        match word.split_once('=') {
            Some(("scope", value)) if given.is_none() => given = Some(value),
            None if file.is_none() => file = Some(word),
            _ => return Err(Failure::USAGE),
        }
    }
    let text = scope_text(context, given)?;
    match file {
        None => context.output(text.trim_end()),
        Some(path) => {
            let is_new = !std::path::Path::new(path).exists();
            admin::files::rewrite(path.as_ref(), text.as_bytes()).map_err(|e| {
                if is_new {
                    // Half a configuration would be taken for one later.
                    let _ = admin::files::remove(path.as_ref());
                }
                Failure::Error(format!("Unable to write to file '{path}', {e}"))
            })?;
        }
    }
    Ok(())
}

fn read(path: &str) -> Result<Document, Failure> {
    if std::fs::metadata(path).is_ok_and(|file| file.is_file() && file.len() == 0) {
        return Err(Failure::error("unable to parse new cib: no element found: line 1, column 0"));
    }
    pacemaker_client::read_document(path.as_ref())
        .map_err(|error| Failure::Error(format!("unable to parse new cib: {error}")))
}

pub(super) fn cib_push(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (mut file, mut given, mut against) = (None, None, None);
    for word in words {
        match word.split_once('=') {
            Some(("scope", value)) if given.is_none() => given = Some(value),
            Some(("diff-against", value)) if against.is_none() => against = Some(value.to_string()),
            None if file.is_none() => file = Some(word),
            _ => return Err(Failure::USAGE),
        }
    }
    let Some(path) = file else { return Err(Failure::USAGE) };
    let is_whole = context.options.has("--config");
    match (given, &against) {
        (Some(_), Some(_)) => return Err(Failure::USAGE),
        (Some(_), None) if is_whole => return Err(Failure::error("Cannot use both scope and --config")),
        (None, Some(_)) if is_whole => return Err(Failure::error("Cannot use both scope and diff-against")),
        _ => {}
    }
    let scope = scope(context, given)?;
    let wait = context.wait_limit()?;
    let new = read(path)?;
    match against {
        Some(original) => push_difference(context, &read(&original)?, &new)?,
        None => push(context, &new, scope.as_deref())?,
    }
    context.info("CIB updated");
    tell_errors(context);
    context.settle_wait(wait)
}

/// What the scheduler has against the configuration as it is now, in the words of `crm_verify`.
fn tell_errors(context: &mut Context<'_>) {
    // Who may read only a part gets it without a version, and a part cannot be judged.
    let Some(doc) = context.load().ok().filter(|doc| doc.attr(doc.root(), "epoch").is_some()) else { return };
    let options = scheduler::Options { now_s: sys::clock::now_s(), ..Default::default() };
    let cluster = scheduler::Cluster::unpack(&doc, &options);
    let errors = cluster.messages.iter().filter(|message| message.level == scheduler::Level::Error);
    let lines: String = errors.map(|message| format!("error: {}\n", message.text)).collect();
    if !lines.is_empty() {
        context.info(format!("{lines}error: CIB did not pass schema validation\nConfiguration invalid"));
    }
}

fn push(context: &mut Context<'_>, new: &Document, scope: Option<&str>) -> Outcome {
    let before = context.load()?;
    let mut after = before.clone();
    if scope.is_none() {
        let (old, given) = (cib::Version::of(before.root_element()), cib::Version::of(new.root_element()));
        if (given.admin_epoch, given.epoch) < (old.admin_epoch, old.epoch) {
            return Err(Failure::error(
                "Unable to push to the CIB because pushed configuration is older than existing one. If you are sure you \
                 want to push this configuration, try to use --config to replace only configuration part instead of \
                 whole CIB. Otherwise get current configuration by running command 'pcs cluster cib' and update that.",
            ));
        }
    }
    let name = scope.unwrap_or("configuration");
    let source =
        if new.name(new.root()) == name { Some(new.root()) } else { cib::section_path(new, Some(name)) };
    let source = source.ok_or_else(|| {
        Failure::Error(format!("unable to push cib, scope '{name}' not present in new cib"))
    })?;
    let target = match cib::section_path(&after, Some(name)) {
        Some(found) => found,
        None => find::section(&mut after, name),
    };
    after.overwrite(target, new, source);
    context.save(&before, &after)
}

/// Brings what differs between two files into the current configuration.
fn push_difference(context: &mut Context<'_>, original: &Document, new: &Document) -> Outcome {
    let mut target = new.clone();
    cib::Version::of(original.root_element()).write(&mut target);
    let Some(mut patch) = cib::make_patchset(original, &target) else {
        context.info("The new CIB is the same as the original CIB, nothing to push.");
        return Err(Failure::Exit(0));
    };
    let before = context.load()?;
    let mut after = before.clone();
    // The patch is for whatever version is there now.
    let root = patch.root();
    if let Some(version) = patch.child(root, "version") {
        patch.remove(version);
    }
    if let Some(digest) = patch.attr(root, "digest").map(str::to_string) {
        drop(digest);
        patch.remove_attr(root, "digest");
    }
    cib::apply_patchset(&mut after, patch.root_element())
        .map_err(|e| Failure::Error(format!("unable to push the difference: {e}")))?;
    context.save(&before, &after)
}

pub(super) fn cib_upgrade(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    context.change(|_, doc| match cib::schema::upgrade(doc) {
        Ok(()) | Err(base::CibError::SchemaUnchanged) => Ok(()),
        Err(error) => Err(Failure::Error(format!("Upgrading of CIB to the latest schema failed: {error}"))),
    })?;
    context.info("Cluster CIB has been upgraded to latest version");
    Ok(())
}

pub(super) fn corosync(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let text = match words {
        [] => admin::files::read_text(&context.paths.corosync_conf).map_err(|e| {
            Failure::Error(format!("Unable to read {}: {e}", context.paths.corosync_conf.display()))
        })?,
        [node] => {
            let host = load(context)?.find(node);
            let limit = timeout(context);
            let replies =
                call_all(context, &[host], "remote/get_corosync_conf", &Body::None, limit, |_, _, _| {})?;
            match replies.into_values().next() {
                Some(Ok(text)) => text,
                Some(Err(error)) => return Err(Failure::Error(remote_text(&error))),
                None => return Err(Failure::Error(format!("{node} gave no answer"))),
            }
        }
        _ => return Err(Failure::USAGE),
    };
    context.output(text.trim_end());
    Ok(())
}

pub(super) fn sync(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    refuse_files(context)?;
    let text = admin::files::read_text(&context.paths.corosync_conf).map_err(|e| {
        Failure::Error(format!("Unable to read {}: {e}", context.paths.corosync_conf.display()))
    })?;
    // No engine would start with a file that cannot be read.
    let conf = quorum::read(context)?;
    let hosts = push::hosts(context, &conf, Nameless::Omitted)?;
    let limit = timeout(context);
    let body = Body::Form(vec![("corosync_conf".into(), text)]);
    let mut progress = Progress::default();
    call_all(
        context,
        &hosts,
        "remote/set_corosync_conf",
        &body,
        limit,
        |context, name, reply| match reply {
            Ok(_) => {
                progress.done.push(name.to_string());
                context.info(format!("{name}: Succeeded"));
            }
            Err(error) => {
                progress.failed.push(name.to_string());
                context.message(Message::Error(format!(
                    "Unable to set corosync config: {}",
                    remote_text(error)
                )));
            }
        },
    )?;
    progress.finish("This node's corosync.conf is on", "mend that, then run 'pcs cluster sync' again")?;
    context.warn(
        "Corosync configuration has been synchronized, please reload corosync daemon using 'pcs cluster reload corosync' \
         command.",
    );
    Ok(())
}

pub(super) fn reload(context: &mut Context<'_>, _: &[String]) -> Outcome {
    admin::daemon_calls::reload_corosync()
        .map_err(|e| Failure::Error(format!("Unable to reload corosync configuration: {e}")))?;
    context.info("Corosync reloaded");
    Ok(())
}

pub(super) fn auth(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::Usage {
            message: None,
            hint: Some(
                "Syntax has changed from previous version. Use 'pcs host auth' for single hosts.".into(),
            ),
        });
    }
    let conf = quorum::read(context)?;
    let all = push::hosts(context, &conf, Nameless::Omitted)?;
    let (known, mut wanted): (Vec<Host>, Vec<Host>) =
        all.into_iter().partition(|host| !host.token.is_empty());
    for host in &mut wanted {
        context.info(format!("{}: Not authorized", host.name));
        // The name of a node need not be one that can be looked up.
        let node = nodes(&conf).find(|node| node.value("name") == Some(&host.name));
        let mut addresses = (0..LINKS_MAX).filter_map(|link| node?.value(&format!("ring{link}_addr")));
        host.address = addresses.next().unwrap_or(&host.name).to_string();
    }
    let limit = timeout(context);
    call_all(context, &known, "remote/check_auth", &Body::None, limit, |context, name, reply| match reply {
        Ok(_) => context.info(format!("{name}: Already authorized")),
        Err(error) => {
            context.info(remote_text(error));
            wanted.extend(known.iter().find(|host| host.name == name).cloned());
        }
    })?;
    if wanted.is_empty() {
        let known = load(context)?;
        return host::share(context, &known, &[]);
    }
    let names: Vec<&str> = wanted.iter().map(|host| host.name.as_str()).collect();
    context.output(format!("Nodes to authorize: {}", names.join(", ")));
    host::log_in(context, &wanted)
}
