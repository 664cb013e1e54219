//! `pcs status`: the state of the cluster.

use admin::Wait;
use admin::cluster::conf;
use admin::host::{self, PcsdStatus};
use admin::quorum::tool::{self, ToolReport};
use admin::status::{CorosyncNodes, FullStatus, overview, unpack};
use base::nearest;
use cib_model::find;
use pacemaker_client::{Error, Overview};
use status::{Outside, Sections, Show, tree};

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "status status",
        synopsis: "[--full] [--hide-inactive]",
        about: "Show the status of the cluster, its nodes, resources and services. --full shows more detail, \
            and --hide-inactive omits inactive resources.",
        options: &["--full", "--hide-inactive", "-f"],
        run: full,
    },
    Command {
        path: "status resources",
        synopsis: "[<resource id>] [node=<node>] [--hide-inactive]",
        about: "Show the status of resources.",
        options: &["--hide-inactive", "-f"],
        run: resources,
    },
    Command {
        path: "status cluster",
        synopsis: "",
        about: "Show the status of the cluster and of pcsd on each node.",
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
        about: "Show the status of pcsd on each node.",
        options: &[],
        run: pcsd,
    },
    Command {
        path: "status quorum",
        synopsis: "",
        about: "Show the quorum status.",
        options: &[],
        run: votes,
    },
    Command {
        path: "status corosync",
        synopsis: "",
        about: "Show the Corosync membership.",
        options: &[],
        run: ring,
    },
    Command {
        path: "status xml",
        synopsis: "",
        about: "Show the status as XML, in crm_mon's format.",
        options: &["-f"],
        run: as_xml,
    },
    Command {
        path: "status wait",
        synopsis: "[<timeout>]",
        about: "Wait until the cluster has settled, optionally with a timeout in seconds.",
        options: &[],
        run: wait,
    },
    Command {
        path: "resource status",
        synopsis: "[<resource id>] [node=<node>] [--hide-inactive]",
        about: "Show the status of all resources or of the given ones.",
        options: &["--hide-inactive", "-f"],
        run: resources,
    },
    Command {
        path: "stonith status",
        synopsis: "[<stonith id>] [node=<node>] [--hide-inactive]",
        about: "Show the status of fence devices.",
        options: &["--hide-inactive", "-f"],
        run: stonith,
    },
    Command {
        path: "cluster status",
        synopsis: "",
        about: "Show the status of the cluster and of pcsd on each node.",
        options: &["-f"],
        run: cluster,
    },
    Command {
        path: "pcsd status",
        synopsis: "[<node>]...",
        about: "Show the status of pcsd on each node.",
        options: &[],
        run: pcsd,
    },
    Command {
        path: "quorum status",
        synopsis: "",
        about: "Show the quorum status.",
        options: &[],
        run: votes,
    },
];

/// The default display options with these changes.
fn shown(change: impl FnOnce(&mut Show)) -> Show {
    let mut show = Show::default();
    change(&mut show);
    show
}

fn full(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    let request = FullStatus {
        verbose: context.options.has("--full"),
        hide_inactive: context.options.has("--hide-inactive"),
        is_plain: std::env::var("RELEVO_PCS_PLAIN_STATUS").is_ok_and(|value| base::is_true(&value)),
        has_own_corosync_conf: context.options.has("--corosync_conf"),
        is_on_terminal: std::io::IsTerminal::is_terminal(&std::io::stdout()),
    };
    let text = admin::status::full(&mut context.env(), request)?;
    context.output(text);
    Ok(())
}

/// The lines for these resources, or for all, without the title of the list.
fn resource_lines(overview: &Overview, ids: Vec<String>, node: Option<&str>, hide: bool) -> Vec<String> {
    let show = shown(|show| {
        show.inactive = !hide;
        show.only_rscs = ids;
        show.only_nodes = node.into_iter().map(str::to_string).collect();
        show.pending = true;
    });
    let sections = Sections { nodes: false, ..Sections::SHORT };
    let items = status::sections(&unpack(overview), &show, &sections, &Outside::default());
    let text = tree::text(&items);
    let lines = text.lines().skip(1).filter(|line| !line.starts_with("  * No "));
    lines.map(str::to_string).collect()
}

fn shown_resources(context: &mut Context<'_>, words: &[String], stonith: bool) -> Outcome {
    // The first argument that is not an option names a resource.
    let at = words.iter().position(|word| !word.contains('='));
    let id = at.and_then(|at| words.get(at));
    let rest: Vec<&String> =
        words.iter().enumerate().filter(|(n, _)| Some(*n) != at).map(|(_, word)| word).collect();
    let options = crate::words::pairs(&rest)?;
    crate::words::only(&options, &["node"])?;
    let node = options.value("node");
    if node == Some("") {
        return Err(Failure::error("missing value of 'node' option"));
    }
    let overview = pacemaker_client::overview("pcs", &context.store.place()).map_err(|error| match error {
        Error::NotConnected => Failure::error(
            "unable to get cluster status from crm_mon\nerror: Could not connect to launcher: Connection refused\n\
             crm_mon: Connection to cluster failed: Connection refused\n",
        ),
        other => Failure::Error(format!("unable to get cluster status from crm_mon\n{other}\n")),
    })?;
    let hide = context.options.has("--hide-inactive");
    let wanted = id.map(|id| named(&overview, id)).transpose()?.unwrap_or_default();
    let mut lines = resource_lines(&overview, wanted, node, hide);
    // Distinguish "none of this kind" from "no resources at all".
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
    let levels = super::level_config::indented_lines(&overview.cib, context.options.dialect);
    if stonith && words.is_empty() && !levels.is_empty() {
        context.output("\nFencing Levels:");
        context.lines(&levels);
    }
    if stonith && overview.manager.is_some() {
        let history = || status::fencing::known(overview.fence_history("pcs"));
        status::notices(&unpack(&overview), history)
            .into_iter()
            .for_each(|notice| context.warn(notice.to_string()));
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
    let ids = find::resource_ids(&overview.cib);
    let hint = nearest(id, ids.iter().map(String::as_str)).map(|near| format!("did you mean '{near}'?"));
    Err(Failure::hinted(format!("resource or tag id '{id}' not found"), hint))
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
    let lines = admin::status::summary(&mut context.env())?;
    context.lines(&lines);
    Ok(())
}

fn pcsd(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let names = if words.is_empty() { conf::members(&context.paths)? } else { words.to_vec() };
    let states = host::pcsd_status(&mut context.env(), &names)?;
    context.lines(&admin::status::pcsd_lines(&states));
    let offline = states.values().any(|state| *state != PcsdStatus::Online);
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
            let lines = corosync_nodes(context)?;
            context.lines(&lines);
            if which == "corosync" {
                return Ok(());
            }
        }
        _ => return Err(Failure::USAGE),
    }
    let overview = overview(&context.env())?;
    let cluster = unpack(&overview);
    let mut lines = Vec::new();
    for (title, is_remote) in [("Pacemaker Nodes:", false), ("Pacemaker Remote Nodes:", true)] {
        lines.push(title.to_string());

        lines.extend(by_state(&cluster, is_remote));
    }
    context.lines(&lines);
    Ok(())
}

/// A line for each state with the nodes that are in it. A node in standby may be in maintenance as well.
fn by_state(cluster: &scheduler::ClusterState, is_remote: bool) -> Vec<String> {
    let titles = ["Online", "Standby", "Standby with resource(s) running", "Maintenance", "Offline"];
    let mut groups: [Vec<&str>; 5] = Default::default();
    for (identity, node) in cluster.nodes().filter(|(node, _)| node.is_cluster_node() != is_remote) {
        let is_standby = node.standby;
        let is_in = [
            node.online && !is_standby && !node.maintenance,
            node.online && is_standby && node.active.is_empty(),
            node.online && is_standby && !node.active.is_empty(),
            node.online && node.maintenance,
            !node.online,
        ];
        for (group, _) in groups.iter_mut().zip(is_in).filter(|(_, is_in)| *is_in) {
            group.push(&identity.name);
        }
    }
    let line = |(title, names): (&str, Vec<&str>)| {
        format!(" {title}:{}", names.iter().map(|name| format!(" {name}")).collect::<String>())
    };
    titles.into_iter().zip(groups).map(line).collect()
}

/// The configured nodes, by whether they are Corosync members.
fn corosync_nodes(context: &mut Context<'_>) -> Result<Vec<String>, Failure> {
    // `--corosync_conf` is allowed because it only supplies the node list.
    if context.options.has("-f") {
        return Err(Failure::unsupported(&["-f"], None));
    }
    context.need_live()?;
    let CorosyncNodes { online, offline } = admin::status::corosync_nodes(&context.paths)?;
    let line = |title: &str, names: &[String]| {
        format!(" {title}:{}", names.iter().map(|name| format!(" {name}")).collect::<String>())
    };
    Ok(vec!["Corosync Nodes:".into(), line("Online", &online), line("Offline", &offline)])
}

fn votes(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let text = tool::status(&context.env())?;
    context.output(text);
    Ok(())
}

fn ring(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let text = tool::members(&context.env()).map_err(|error| match &error {
        admin::Error::Failed(report) => match report.kind() {
            Some(ToolReport::Failed { reason }) => {
                Failure::hinted("corosync not running", Some(format!("it failed with: {reason}")))
            }
            None => error.into(),
        },
        _ => error.into(),
    })?;
    context.output(text);
    Ok(())
}

fn wait(context: &mut Context<'_>, words: &[String]) -> Outcome {
    context.need_live()?;
    let limit = match words {
        [] => Wait::Forever,
        [text] => Wait::parse(text)?,
        _ => return Err(Failure::USAGE),
    };
    Ok(context.env().wait(limit)?)
}

fn as_xml(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let doc = admin::status::xml(&context.env())?;
    context.output(doc.to_pretty().trim_end());
    Ok(())
}

#[cfg(test)]
mod tests {
    use admin::Paths;
    use admin::store::FileStore;

    use super::*;
    use crate::report::Kept;
    use crate::testing::cib;

    /// What a command prints about a file with these nodes and this status.
    fn printed(nodes: &str, status: &str, line: &str) -> String {
        let text = cib("").to_text().replace("</nodes>", &format!("{nodes}</nodes>"));
        let text = text.replace("<status/>", &format!("<status>{status}</status>"));
        run_on_file(&xml::Document::parse(&text).unwrap(), line)
    }

    #[test]
    fn nodes_are_listed_by_their_numbers() {
        let text = printed("<node id='10' uname='nodo10.example.com'/>", "", "status nodes");
        assert!(
            text.contains(" Offline: nodo1.example.com nodo2.example.com nodo10.example.com\n"),
            "{text}"
        );
    }

    #[test]
    fn the_full_status_has_a_name_and_ends_with_the_tickets() {
        let text = printed("", "", "status --full");
        assert!(text.starts_with("Cluster name: \n") && text.ends_with("\n\nTickets:"), "{text}");
        let state = "<tickets><ticket_state id='T' granted='true' owner='1'/></tickets>";
        let text = printed("", state, "status --full");
        assert!(text.ends_with("\n\nTickets:\n  T\tgranted\t(granted=true, owner=1)"), "{text}");
    }

    #[test]
    fn what_the_cluster_ignores_is_among_the_warnings() {
        let order = "<constraints><rsc_order id='o' first='o' then='o'/></constraints>";
        let doc = xml::Document::parse(&cib("").to_text().replace("<constraints/>", order)).unwrap();
        for line in ["status", "status --full"] {
            let text = run_on_file(&doc, line);
            let errors: Vec<&str> = text.lines().filter(|line| line.starts_with("error: ")).collect();
            assert_eq!(errors, ["error: Ignoring constraint 'o' because 'o' is not a valid resource or tag"]);
        }
    }

    /// The state is read from the store's place, so it needs a real file.
    fn run_on_file(doc: &xml::Document, line: &str) -> String {
        let scratch = tempfile::tempdir().unwrap();
        let file = scratch.path().join("cib.xml");
        std::fs::write(&file, doc.to_text()).unwrap();
        let words: Vec<String> = line.split(' ').map(str::to_string).collect();
        let mut said = Kept::default();
        let (options, words) = crate::options::split(&words, &mut said).unwrap();
        let paths = Paths { corosync_conf: "/nonexistent".into(), ..Paths::default() };
        let store = Box::new(FileStore::new(pacemaker_client::Place::File(file.clone())));
        let outcome =
            crate::router::run(&mut Context { options, paths, store, sink: &mut said, command: "" }, &words);
        assert_eq!(outcome, Ok(()));
        said.0.into_iter().filter_map(|message| message.written(false)).map(|(_, text)| text).collect()
    }
}
