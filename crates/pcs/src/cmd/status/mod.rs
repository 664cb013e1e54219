//! `pcs status`: the state of the cluster.

use manager_client::{Error, LostChanges, Overview};
use scheduler::iso8601::Zone;
use scheduler::{Cluster, Options};
use status::{Outside, Sections, Show, tree};

use super::cluster::services::{ask, members};
use super::host::{call_all, load, timeout};
use super::qdevice::member;
use super::quorum;
use crate::context::{Context, Wait};
use crate::model::{find, nodes, nvset};
use crate::remote::{Body, Host};
use crate::report::{Failure, Issue, Outcome, nearest, quoted_list};
use crate::router::Command;
use crate::words::is_true;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "status status",
        synopsis: "[--full] [--hide-inactive]",
        about: "Show everything: cluster, nodes, resources, services. With --full in more detail, with \
                --hide-inactive without resources that do not run.",
        options: &["--full", "--hide-inactive", "-f"],
        run: full,
    },
    Command {
        path: "status resources",
        synopsis: "[<resource id>] [node=<node>] [--hide-inactive]",
        about: "Show the state of resources.",
        options: &["--hide-inactive", "-f"],
        run: resources,
    },
    Command {
        path: "status cluster",
        synopsis: "",
        about: "Show the state of the cluster and of the node daemons.",
        options: &["-f"],
        run: cluster,
    },
    Command {
        path: "status nodes",
        synopsis: "[corosync | both | config]",
        about: "Show the nodes by state.",
        options: &["-f"],
        run: node_list,
    },
    Command {
        path: "status pcsd",
        synopsis: "[<node>]...",
        about: "Show whether the node daemons answer.",
        options: &[],
        run: pcsd,
    },
    Command {
        path: "status quorum",
        synopsis: "",
        about: "Show the state of the quorum.",
        options: &[],
        run: votes,
    },
    Command {
        path: "status corosync",
        synopsis: "",
        about: "Show the members as the engine sees them.",
        options: &[],
        run: votes,
    },
    Command {
        path: "status xml",
        synopsis: "",
        about: "Show the state as XML, as crm_mon does.",
        options: &["-f"],
        run: as_xml,
    },
    Command {
        path: "status wait",
        synopsis: "[<timeout>]",
        about: "Wait until the cluster has nothing left to do, for so many seconds at most.",
        options: &[],
        run: wait,
    },
    Command {
        path: "resource status",
        synopsis: "[<resource id>] [node=<node>] [--hide-inactive]",
        about: "Show the state of all resources, or of those named.",
        options: &["--hide-inactive", "-f"],
        run: resources,
    },
    Command {
        path: "stonith status",
        synopsis: "[<stonith id>] [node=<node>] [--hide-inactive]",
        about: "Show the state of fence devices.",
        options: &["--hide-inactive", "-f"],
        run: stonith,
    },
    Command {
        path: "cluster status",
        synopsis: "",
        about: "Show the state of the cluster and of the node daemons.",
        options: &["-f"],
        run: cluster,
    },
    Command {
        path: "pcsd status",
        synopsis: "[<node>]...",
        about: "Show whether the node daemons answer.",
        options: &[],
        run: pcsd,
    },
    Command {
        path: "quorum status",
        synopsis: "",
        about: "Show the state of the quorum.",
        options: &[],
        run: votes,
    },
];

/// Version of the document that programs read.
const API: &str = "2.25";

/// A display, described by what differs from the plain one.
fn shown(change: impl FnOnce(&mut Show)) -> Show {
    let mut show = Show::default();
    change(&mut show);
    show
}

/// State and configuration; from a file with `-f`.
fn overview(context: &Context<'_>) -> Result<Overview, Error> {
    manager_client::overview("pcs", &context.store.place())
}

/// What goes wrong when no state can be had.
fn unavailable(error: &Error) -> Failure {
    match error {
        Error::NotConnected => Failure::error(
            "error running crm_mon, is pacemaker running?\n  error: Could not connect to launcher: Connection \
             refused\n  crm_mon: Connection to cluster failed: Connection refused",
        ),
        other => Failure::Error(format!("error running crm_mon, is pacemaker running?\n  {other}")),
    }
}

fn unpack(overview: &Overview) -> Cluster {
    let zone = Zone::Local(sys::clock::utc_offset_s);
    let options = Options { now_s: sys::clock::now_s(), zone, ..Options::default() };
    Cluster::unpack(&overview.cib, &options)
}

/// `Status of pacemakerd: …`.
fn manager_line(overview: &Overview) -> String {
    let Some(manager) = &overview.manager else { return String::new() };
    let seen = jiff::Timestamp::from_second(manager.last_good_s)
        .map(|t| t.strftime("%Y-%m-%d %H:%M:%SZ").to_string())
        .unwrap_or_default();
    format!("Status of pacemakerd: '{}' (last updated {seen})\n", manager.state_text())
}

fn full(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    // SBD comes last: where it is not installed it has no answer.
    let names = ["corosync", "pacemaker", "pcsd", "sbd"];
    let daemons = context.store.is_live().then(|| ["is-active", "is-enabled"].map(|what| ask(what, &names)));
    let overview = overview(context).map_err(|e| unavailable(&e))?;
    let detail = context.options.has("--full");
    let show = shown(|show| {
        show.inactive = !context.options.has("--hide-inactive");
        show.node_ids = detail;
        show.clone_detail = detail;
        show.implicit = detail;
        show.failed_detail = detail;
        show.description = detail;
        show.pending = true;
    });
    let mut sections = Sections::MON;
    if detail {
        sections = Sections { operations: false, options: false, bans: true, ..Sections::ALL };
    }
    let mut lines = Vec::new();
    if let Some(name) = cluster_name(context, &overview) {
        lines.push(format!("Cluster name: {name}"));
    }
    let daemons = daemons.map(|[active, enabled]| {
        active.which("active").into_iter().zip(enabled.which("enabled")).collect::<Vec<_>>()
    });
    let has_sbd = daemons.as_ref().and_then(|all| all.last()).is_some_and(|(is_active, _)| *is_active);
    let mut warnings = warnings(&overview, has_sbd);
    if context.store.is_live() {
        // What is said of the fencing that lacks it need not be said of the device as well, and what keeps everything from
        // running not of each resource.
        let is_all_down = warnings.iter().any(|warning| warning.starts_with("Services do not start"));
        let is_said = |line: &String| {
            if is_all_down && line.contains(simulate::why::WITHOUT_DEVICES) {
                return true;
            }
            let device = line.split(" does not run").next().unwrap_or_default();
            warnings.iter().any(|warning| warning.contains(&format!(" {device} does not work (")))
        };
        // The services of the cluster stand first.
        let is_started = daemons.iter().flatten().take(2).all(|(_, is_enabled)| *is_enabled);
        let stays_off = if is_started { None } else { context.local_node().ok() };
        let others = advice(&overview.cib, picture::live::votes(), stays_off);
        let others: Vec<String> = others.into_iter().filter(|line| !is_said(line)).collect();
        warnings.extend(others);
        warnings.extend(silent_device(context));
        warnings.extend(manager_client::lost_changes().iter().map(lost_changes));
    }
    if !warnings.is_empty() {
        lines.push(String::new());
        lines.push("WARNINGS:".into());
        lines.extend(warnings);
        lines.push(String::new());
    }
    let outside =
        Outside { fencing: status::fencing::known(overview.fence_history("pcs")), ..Outside::default() };
    let items = status::sections(&mut unpack(&overview), &show, &sections, &outside);
    lines.push(format!("{}{}", manager_line(&overview), tree::text(&items).trim_end()));
    if detail && context.store.is_live() {
        lines.push(String::new());
        lines.extend(daemon_lines(context)?);
    }
    if let Some(daemons) = daemons {
        lines.push(String::new());
        lines.push("Daemon Status:".into());
        for (name, (is_active, is_enabled)) in names.iter().zip(daemons) {
            if *name == "sbd" && !is_active && !is_enabled {
                continue;
            }
            let active = if is_active { "active" } else { "inactive" };
            let enabled = if is_enabled { "enabled" } else { "disabled" };
            lines.push(format!("  {name}: {active}/{enabled}"));
        }
    }
    context.lines(&lines);
    Ok(())
}

/// Why resources that should run do not, with the command that would change it, those with one cause together; then what
/// will go wrong when the next node fails.
fn advice(cib: &xml::Document, votes: Option<picture::Votes>, stays_off: Option<String>) -> Vec<String> {
    let zone = Zone::Local(sys::clock::utc_offset_s);
    let now_s = sys::clock::now_s();
    let outside = picture::Outside { now_s, zone, votes, stays_off, ..picture::Outside::default() };
    let Ok(picture) = picture::Picture::new(&std::sync::Arc::new(cib.clone()), &outside) else {
        return Vec::new();
    };
    // What keeps everything from running is said once.
    let is_own = |reason: &picture::Reason| picture.has_quorum || !reason.text.contains("has no quorum");
    let causes: Vec<_> = picture.causes().into_iter().filter(|cause| is_own(cause.reason)).collect();
    let line = |picture::Cause { reason, stopped, following }: &picture::Cause<'_>| {
        // The command names the first of several.
        let is_enough = |fix: &&String| stopped.len() == 1 || stopped.iter().all(|id| !fix.contains(id));
        let next = reason.fix.as_ref().filter(is_enough);
        let ids: Vec<&str> = stopped.iter().chain(following).copied().collect();
        let verb = if ids.len() == 1 { "does" } else { "do" };
        let next = next.map(|fix| format!(". Next: {fix}")).unwrap_or_default();
        format!("{} {verb} not run: {}{next}", ids.join(", "), reason.text)
    };
    // A command that was named for what does not run need not be named again.
    let is_new = |warning: &&picture::Warning| {
        warning.fix.is_none() || causes.iter().all(|cause| cause.reason.fix != warning.fix)
    };
    let foreseen: Vec<_> =
        picture.warnings.iter().filter(|warning| warning.is_for_status()).filter(is_new).collect();
    let foreseen = foreseen.into_iter().map(|warning| match &warning.fix {
        Some(fix) => format!("{}. Next: {fix}", warning.text),
        None => warning.text.clone(),
    });
    causes.iter().map(line).chain(foreseen).collect()
}

fn cluster_name(context: &Context<'_>, overview: &Overview) -> Option<String> {
    super::property::value(&overview.cib, "cluster-name")
        .map(str::to_string)
        .or_else(|| nodes::conf_totem(&context.paths.corosync_conf, "cluster_name"))
}

fn lost_changes(lost: &LostChanges) -> String {
    let LostChanges { file, show_command, apply_command } = lost;
    format!(
        "Changes made on this node gave way to the configuration of others after a split; to see them: {show_command}; \
         to make them now: {apply_command}; then delete {file}"
    )
}

/// A quorum device that does not vote for this node is missed when the next node is.
fn silent_device(context: &Context<'_>) -> Option<String> {
    let conf = quorum::read(context).ok()?;
    member::device(&conf)?;
    let votes = clients::VoteQuorum::open().ok()?.info(0).ok()?;
    (votes.flags & clients::info_flags::DEVICE_CAST_VOTE == 0)
        .then(|| "The quorum device does not vote for this node. Next: pcs quorum device status".to_string())
}

/// What an administrator should put right.
fn warnings(overview: &Overview, has_sbd: bool) -> Vec<String> {
    let mut found = Vec::new();
    let switch = |name| super::property::value(&overview.cib, name);
    let enabled = switch("fencing-enabled").or(switch("stonith-enabled")).is_none_or(is_true);
    let devices: Vec<_> = find::all(&overview.cib).into_iter().filter(|r| find::is_stonith(*r)).collect();
    if enabled && devices.is_empty() && !has_sbd {
        found.push("No stonith devices and stonith-enabled is not false".to_string());
    }
    let with = |name: &str, value: Option<&str>| {
        let is_so = |device: &&xml::Element<'_>| {
            // A poison pill knows no other way.
            if name == "method" && device.attr("type") == Some("fence_sbd") {
                return false;
            }
            let own = nvset::value(**device, "instance_attributes", name).filter(|own| !own.is_empty());
            own.is_some_and(|own| value.is_none_or(|value| own == value))
        };
        let ids: Vec<&str> = devices.iter().filter(is_so).filter_map(|device| device.attr("id")).collect();
        (!ids.is_empty()).then(|| quoted_list(ids))
    };
    found.extend(with("action", None).map(|list| {
        format!(
            "Following stonith devices have the 'action' option set, it is recommended to set 'pcmk_off_action', \
             'pcmk_reboot_action' instead: {list}"
        )
    }));
    found.extend(with("method", Some("cycle")).map(|list| {
        format!(
            "Following stonith devices have the 'method' option set to 'cycle' which is potentially dangerous, please \
             consider using 'onoff': {list}"
        )
    }));
    if overview.manager.is_some() {
        found.extend(status::unserved(&overview.cib).iter().map(ToString::to_string));
        let history = || status::fencing::known(overview.fence_history("pcs"));
        found.extend(status::notices(&unpack(overview), history));
    }
    if cib::schema::validate(&overview.cib).is_err() {
        found.push(
            "The configuration does not conform to its schema, and changes are refused (see 'pcs cluster verify')"
                .to_string(),
        );
    }
    found
}

/// Lines about these resources, or about all, without the title of the list, which is for longer displays.
fn resource_lines(overview: &Overview, ids: Vec<String>, node: Option<&str>, hide: bool) -> Vec<String> {
    let show = shown(|show| {
        show.inactive = !hide;
        show.only_rscs = ids;
        show.only_nodes = node.into_iter().map(str::to_string).collect();
        show.pending = true;
    });
    let sections = Sections { nodes: false, ..Sections::SHORT };
    let items = status::sections(&mut unpack(overview), &show, &sections, &Outside::default());
    let text = tree::text(&items);
    let lines = text.lines().skip(1).filter(|line| !line.starts_with("  * No "));
    lines.map(str::to_string).collect()
}

fn shown_resources(context: &mut Context<'_>, words: &[String], stonith: bool) -> Outcome {
    // The first word that is no option names a resource.
    let at = words.iter().position(|word| !word.contains('='));
    let id = at.and_then(|at| words.get(at));
    let rest: Vec<&String> =
        words.iter().enumerate().filter(|(n, _)| Some(*n) != at).map(|(_, word)| word).collect();
    let options = crate::words::pairs(&rest)?;
    if options.iter().any(|(name, _)| name != "node") {
        return Err(Failure::USAGE);
    }
    let node = options.value("node");
    if node == Some("") {
        return Err(Failure::error("missing value of 'node' option"));
    }
    let overview = overview(context).map_err(|error| match error {
        Error::NotConnected => Failure::error(
            "unable to get cluster status from crm_mon\nerror: Could not connect to launcher: Connection refused\n\
             crm_mon: Connection to cluster failed: Connection refused\n",
        ),
        other => Failure::Error(format!("unable to get cluster status from crm_mon\n{other}\n")),
    })?;
    let hide = context.options.has("--hide-inactive");
    let wanted = id.map(|id| named(&overview, id)).transpose()?.unwrap_or_default();
    let mut lines = resource_lines(&overview, wanted, node, hide);
    // Nothing of this kind is one thing, nothing at all another.
    let is_all_hidden = lines.is_empty() && (hide || node.is_some());
    lines.retain(|line| id.is_some() || line.contains("stonith:") == stonith);
    if !lines.is_empty() {
        context.lines(&lines);
    } else if id.is_some() || is_all_hidden {
        context.output("No active resources");
    } else if stonith {
        context.output("NO stonith devices configured");
    } else {
        context.output("NO resources configured");
    }
    let levels = super::level_config::lines(&overview.cib);
    if stonith && words.is_empty() && !levels.is_empty() {
        context.output("\nFencing Levels:");
        context.lines(&levels.iter().map(|line| format!("  {line}")).collect::<Vec<_>>());
    }
    if stonith && overview.manager.is_some() {
        let history = || status::fencing::known(overview.fence_history("pcs"));
        status::notices(&unpack(&overview), history).into_iter().for_each(|notice| context.warn(notice));
    }
    Ok(())
}

/// The resource of this name, or the members of a tag.
fn named(overview: &Overview, id: &str) -> Result<Vec<String>, Failure> {
    if find::resource(&overview.cib, id).is_some() {
        return Ok(vec![id.to_string()]);
    }
    let tags = overview.cib.root_element().path(&["configuration", "tags"]);
    let tag = tags.into_iter().flat_map(|tags| tags.children()).find(|tag| tag.attr("id") == Some(id));
    if let Some(tag) = tag {
        return Ok(tag.children().filter_map(|member| member.attr("id").map(str::to_string)).collect());
    }
    let ids = crate::model::resource_ids(&overview.cib);
    let hint = nearest(id, ids.iter().map(String::as_str))
        .map(|n| format!("\nHint: did you mean '{n}'?"))
        .unwrap_or_default();
    Err(Failure::Error(format!("resource or tag id '{id}' not found{hint}")))
}

fn resources(context: &mut Context<'_>, words: &[String]) -> Outcome {
    shown_resources(context, words, false)
}

fn stonith(context: &mut Context<'_>, words: &[String]) -> Outcome {
    shown_resources(context, words, true)
}

fn cluster(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    let overview =
        overview(context).map_err(|_| Failure::error("cluster is not currently running on this node"))?;
    let show = Show::default();
    let sections = Sections {
        resources: false,
        failures: false,
        fence_failed: false,
        fence_pending: false,
        ..Sections::MON
    };
    let items = status::sections(&mut unpack(&overview), &show, &sections, &Outside::default());
    let text = format!("{}{}", manager_line(&overview), tree::text(&items));
    let mut lines = vec!["Cluster Status:".to_string()];
    lines.extend(text.lines().filter(|l| !l.is_empty()).map(|l| format!(" {l}")));
    if context.store.is_live() {
        lines.push(String::new());
        lines.extend(daemon_lines(context)?);
    }
    context.lines(&lines);
    Ok(())
}

/// `PCSD Status:` with a line per node.
fn daemon_lines(context: &mut Context<'_>) -> Result<Vec<String>, Failure> {
    let names = members(context)?;
    let mut lines = vec!["PCSD Status:".to_string()];
    lines.extend(reachability(context, &names)?.into_iter().map(|line| format!("  {line}")));
    Ok(lines)
}

fn reachability(context: &mut Context<'_>, names: &[String]) -> Result<Vec<String>, Failure> {
    let known = load(context)?;
    let hosts: Vec<Host> = names.iter().map(|name| known.find(name)).collect();
    let limit = timeout(context);
    let path = "remote/check_auth?check_auth_only=1";
    let replies = call_all(context, &hosts, path, &Body::None, limit, |_, _, _| {})?;
    Ok(replies
        .into_iter()
        .map(|(name, reply)| {
            let state = match reply {
                Err(crate::remote::ReplyError::Unreachable { .. }) => "Offline",
                Err(crate::remote::ReplyError::Unauthorized(_)) => "Unable to authenticate",
                _ => "Online",
            };
            format!("{name}: {state}")
        })
        .collect())
}

fn pcsd(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let names = if words.is_empty() { members(context)? } else { words.to_vec() };
    let lines = reachability(context, &names)?;
    let offline = lines.iter().any(|l| !l.ends_with(": Online"));
    let lines: Vec<String> = lines.into_iter().map(|l| format!("  {l}")).collect();
    context.lines(&lines);
    if offline { Err(Failure::Exit(2)) } else { Ok(()) }
}

fn node_list(context: &mut Context<'_>, words: &[String]) -> Outcome {
    match words {
        [] => {}
        [which] if which == "config" => {
            let doc = context.load()?;
            let lines = super::config::node_lines(context, &doc);
            context.lines(&lines);
            return Ok(());
        }
        [which] if which == "corosync" || which == "both" => {
            let lines = engine_nodes(context)?;
            context.lines(&lines);
            if which == "corosync" {
                return Ok(());
            }
        }
        _ => return Err(Failure::USAGE),
    }
    let overview = overview(context).map_err(|e| unavailable(&e))?;
    let cluster = unpack(&overview);
    let mut lines = Vec::new();
    for (title, is_remote) in [("Pacemaker Nodes:", false), ("Pacemaker Remote Nodes:", true)] {
        lines.push(title.to_string());
        lines.extend(by_state(cluster.nodes.iter().filter(|node| node.is_remote == is_remote)));
    }
    context.lines(&lines);
    Ok(())
}

/// A line for each state with the nodes that are in it. A node in standby may be in maintenance as well.
fn by_state<'a>(nodes: impl Iterator<Item = &'a scheduler::Node>) -> Vec<String> {
    let titles = ["Online", "Standby", "Standby with resource(s) running", "Maintenance", "Offline"];
    let mut groups: [Vec<&str>; 5] = Default::default();
    for node in nodes {
        let is_standby = node.is(scheduler::nf::STANDBY);
        let is_in = [
            node.online && !is_standby && !node.maintenance,
            node.online && is_standby && node.running.is_empty(),
            node.online && is_standby && !node.running.is_empty(),
            node.online && node.maintenance,
            !node.online,
        ];
        for (group, _) in groups.iter_mut().zip(is_in).filter(|(_, is_in)| *is_in) {
            group.push(&node.name);
        }
    }
    let line = |(title, mut names): (&str, Vec<&str>)| {
        names.sort_unstable();
        format!(" {title}:{}", names.iter().map(|name| format!(" {name}")).collect::<String>())
    };
    titles.into_iter().zip(groups).map(line).collect()
}

/// Configured nodes by whether the engine has them in its ring.
fn engine_nodes(context: &mut Context<'_>) -> Result<Vec<String>, Failure> {
    context.need_live()?;
    let output = crate::program::output(&mut std::process::Command::new("corosync-cmapctl"));
    let text = output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default();
    let all = nodes::in_corosync_conf(&context.paths.corosync_conf).unwrap_or_default();
    let members = members_of(&text);
    let (mut online, mut offline): (Vec<String>, Vec<String>) =
        all.into_iter().partition(|name| members.contains(&name.as_str()));
    online.sort();
    offline.sort();
    let line = |title: &str, names: &[String]| {
        format!(" {title}:{}", names.iter().map(|name| format!(" {name}")).collect::<String>())
    };
    Ok(vec!["Corosync Nodes:".into(), line("Online", &online), line("Offline", &offline)])
}

/// Names of the nodes that have joined, from the engine's keys.
fn members_of(keys: &str) -> Vec<&str> {
    let pairs = keys.lines().filter_map(|line| {
        let (key, rest) = line.split_once(" (")?;
        Some((key, rest.split_once(" = ")?.1))
    });
    let pairs: Vec<(&str, &str)> = pairs.collect();
    let value = |key: &str| pairs.iter().find(|(known, _)| *known == key).map(|(_, value)| *value);
    let named = pairs.iter().filter_map(|(key, name)| {
        let place = key.strip_prefix("nodelist.node.")?.strip_suffix(".name")?;
        let id = value(&format!("nodelist.node.{place}.nodeid"))?;
        (value(&format!("runtime.members.{id}.status")) == Some("joined")).then_some(*name)
    });
    named.collect()
}

fn votes(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    context.need_live()?;
    let output = crate::program::output(std::process::Command::new("corosync-quorumtool").arg("-p"))
        .map_err(|e| Failure::Error(format!("Unable to get quorum status: corosync-quorumtool: {e}")))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    // The tool leaves with 2 when there is no quorum: that is an answer too.
    if !matches!(output.status.code(), Some(0 | 2)) {
        let why = String::from_utf8_lossy(&output.stderr).trim().to_string();
        return Err(Failure::Error(format!("Unable to get quorum status: {why}{}", text.trim())));
    }
    context.output(text.trim_end());
    Ok(())
}

fn wait(context: &mut Context<'_>, words: &[String]) -> Outcome {
    context.need_live()?;
    let limit = match words {
        [] => Wait::Forever,
        [text] => match crate::words::seconds(text) {
            Some(0) => Wait::Forever,
            Some(s) => Wait::Seconds(s),
            None => {
                let text = format!("'{text}' is not a valid number of seconds to wait");
                return Err(Failure::issue(Issue::new(text)));
            }
        },
        _ => return Err(Failure::USAGE),
    };
    context.settle_wait(limit)
}

fn as_xml(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let doc = state_document(context)?;
    context.output(doc.to_pretty().trim_end());
    Ok(())
}

/// The state as `crm_mon` gives it to programs.
pub(super) fn state_document(context: &Context<'_>) -> Result<xml::Document, Failure> {
    let overview = overview(context).map_err(|e| unavailable(&e))?;
    let mut doc = xml::Document::new("pacemaker-result");
    let root = doc.root();
    doc.set_attr(root, "api-version", API);
    doc.set_attr(root, "request", "crm_mon --one-shot --inactive --output-as xml");
    let show = shown(|show| {
        show.inactive = true;
        show.timing = true;
        show.pending = true;
    });
    let sections = Sections { bans: false, ..Sections::ALL };
    let outside =
        Outside { fencing: status::fencing::known(overview.fence_history("pcs")), ..Outside::default() };
    status::xml::xml(&mut doc, root, &mut unpack(&overview), &show, &sections, &outside);
    doc.append_with(root, "status", &[("code", "0"), ("message", "OK")]);
    Ok(doc)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_read_from_the_engines_keys() {
        let keys = "nodelist.node.0.name (str) = n1\nnodelist.node.0.nodeid (u32) = 4\nnodelist.node.1.name (str) = n2\n\
            nodelist.node.1.nodeid (u32) = 5\nnodelist.node.2.name (str) = n3\nnodelist.node.2.nodeid (u32) = 6\n\
            runtime.members.4.status (str) = joined\nruntime.members.5.status (str) = left\n";
        assert_eq!(members_of(keys), ["n1"]);
    }

    #[test]
    fn what_does_not_run_has_its_reason_once_for_each_cause() {
        let ban = |id: &str| {
            let nodes = ["1", "2"].map(|n| {
                format!("<rsc_location id='cli-ban-{id}-{n}' rsc='{id}' node='n{n}' score='-INFINITY'/>")
            });
            nodes.concat()
        };
        let state = |n: &str| {
            format!(
                "<node_state id='{n}' uname='n{n}' in_ccm='true' crmd='online' join='member' expected='member'/>"
            )
        };
        let text = format!(
            "<cib crm_feature_set='3.16.1' have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>\
             <nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
             <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>\
             <primitive id='a' class='ocf' provider='pacemaker' type='Dummy'/><primitive id='off' class='ocf' provider='pacemaker' \
             type='Dummy'><meta_attributes id='m'><nvpair id='m1' name='target-role' value='Stopped'/></meta_attributes></primitive>\
             </resources><constraints>{}</constraints></configuration><status>{}{}</status></cib>",
            ban("a"),
            state("1"),
            state("2")
        );
        let lines = advice(&xml::Document::parse(&text).unwrap(), None, None);
        assert_eq!(lines.len(), 1, "{lines:?}");
        assert!(
            lines[0].starts_with("a does not run: ") && lines[0].ends_with("Next: pcs resource clear a"),
            "{lines:?}"
        );
    }
}
