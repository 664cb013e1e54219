//! `relevo vip`: the command line of [`vip`].

use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::net::IpAddr;
use std::path::Path;

use admin::{ForceFlag, reports};
use base::ExitCode;
use pcs::context::Context;
use pcs::report::{Failure, Outcome};
use pcs::standalone;
use serde_json::json;
use vip::keepalived::{self, Takeover};
use vip::{CheckOptions, Claim, Detail, Plan, QuorumRule, Request, Role};

use crate::call::UsageError;
use crate::definition::{Command, Form, JSON, Opt, YES};
use crate::vip_members::connect_declared;
use crate::vip_nodes::{connect, member_name};
use crate::{Call, Exit, no_cluster, out_json, preview};

const NODES: Opt = Opt::single("nodes", "A,B", "The hosts of the cluster; a new one has no fencing");
const NAME: Opt = Opt::single("name", "NAME", "The name of a new cluster (default: relevo)");
const REMOVE_NODE: Opt =
    Opt::value("remove-node", "NAME", "Confirm the removal of a node that --nodes lacks");
const SERVICE: Opt =
    Opt::single("service", "UNIT", "Run this systemd unit on every node, for example systemd:haproxy");
const CHECK: Opt =
    Opt::value("check", "CHECK", "An http:// or https:// URL, tcp://HOST:PORT, or 'PROGRAM ARGUMENTS'");
const REQUIRE: Opt =
    Opt::value("require", "CHECK", "Like --check, but release the address if no node passes");
const INTERVAL: Opt =
    Opt::value("interval", "TIME", "Time between checks (default: 250ms; 1s for HTTPS and programs)");
const TIMEOUT: Opt = Opt::value("timeout", "TIME", "Time after which a check has failed (default: 2s)");
const FALL: Opt = Opt::value("fall", "N", "Failed checks in a row that make a node unhealthy (default: 3)");
const RISE: Opt =
    Opt::value("rise", "N", "Passed checks in a row that make it healthy again (default: those of 2 s)");
const USER: Opt =
    Opt::value("user", "USER[:GROUP]", "Run the program of a check as this user (default: root)");
const TRACK: Opt = Opt::value("track-interface", "NAME", "A further interface that must be up");
const ROUTE: Opt = Opt::value("route", "ROUTE", "A route that moves with the address: 'NETWORK via ADDRESS'");
const ON_GAIN: Opt = Opt::single("on-gain", "COMMAND", "Run this on a node that has gained the address");
const ON_LOSS: Opt = Opt::single("on-loss", "COMMAND", "Run this on a node that has lost the address");
const NOTIFY_MASTER: Opt =
    Opt::single("notify-master", "COMMAND", "Run this on a node that becomes the holder");
const NOTIFY_BACKUP: Opt =
    Opt::single("notify-backup", "COMMAND", "Run this on a node that starts as, or becomes, a backup");
const NOTIFY_FAULT: Opt =
    Opt::single("notify-fault", "COMMAND", "Run this on a node whose interface or required check fails");
const NOTIFY_STOP: Opt =
    Opt::single("notify-stop", "COMMAND", "Run this on a node that stops or goes into standby");
const HOOK_TIMEOUT: Opt = Opt::single(
    "hook-timeout",
    "TIME",
    "The timeout of those commands (default: 20s; none for --notify options)",
);
const HOOK_USER: Opt =
    Opt::single("hook-user", "USER[:GROUP]", "Run those commands as this user (default: root)");
const PREFER_DELAY: Opt =
    Opt::single("prefer-delay", "TIME", "Return only after it has been healthy for this long");
const HANDOVER: Opt =
    Opt::single("handover", "TIME", "After a planned move, let open connections finish for this long");
const FILE: Opt = Opt::flag("file", "Print the file for 'relevo run' in place of commands");
const APPLY: Opt = Opt::flag("apply", "Run the imported commands, and take over from keepalived");
const GATEWAY: Opt = Opt::single("gateway", "ADDRESS", "Leave a node that cannot ping this address");
const INTERFACE: Opt =
    Opt::single("interface", "NAME", "The interface (default: the one in the network of the address)");
const PREFER: Opt = Opt::single(
    "prefer",
    "A,B",
    "Return to the first node whenever it is healthy, and fail over in this order",
);
const UNDO: Opt = Opt::flag("undo", "Let the address, or each one, return to its preferred node");
const ID: Opt = Opt::single("id", "ID", "The id of the resource (default: vip)");
const FAST: Opt =
    Opt::flag("fast", "Use the shortest timeouts; a node that is silent for 225 ms counts as failed");
const QUORUM: Opt = Opt::flag("quorum", "Serve only where a majority of the nodes is in contact");
const NO_QUORUM: Opt = Opt::flag("no-quorum", "Serve while any node runs, unless a dependent needs quorum");
const FORCE: Opt =
    Opt::flag("force", "Continue despite a failing check, an address in use, or a refused directive");
const DRY_RUN: Opt = Opt::flag("dry-run", "Only make the checks and show what would happen");
const VERBOSE: Opt = Opt::flag("verbose", "Show the equivalent pcs commands");

const PER_CHECK: [Opt; 5] = [INTERVAL, TIMEOUT, FALL, RISE, USER];
const NOTIFY: [(Role, Opt); 4] = [
    (Role::Master, NOTIFY_MASTER),
    (Role::Backup, NOTIFY_BACKUP),
    (Role::Fault, NOTIFY_FAULT),
    (Role::Stop, NOTIFY_STOP),
];

pub(crate) const COMMAND: Command = Command {
    name: "vip",
    about: "Put a virtual IP in front of a service",
    forms: &[
        Form {
            usage: "add ADDRESS…",
            about: Some(ABOUT_ADD),
            examples: &[
                "add 192.0.2.10 --nodes web1,web2 --service nginx",
                "add 192.0.2.10 --check http://localhost/ --prefer web1",
            ],
            options: &[
                NODES,
                NAME,
                REMOVE_NODE,
                SERVICE,
                CHECK,
                REQUIRE,
                INTERVAL,
                TIMEOUT,
                FALL,
                RISE,
                USER,
                GATEWAY,
                INTERFACE,
                TRACK,
                ROUTE,
                ON_GAIN,
                ON_LOSS,
                NOTIFY_MASTER,
                NOTIFY_BACKUP,
                NOTIFY_FAULT,
                NOTIFY_STOP,
                HOOK_TIMEOUT,
                HOOK_USER,
                PREFER,
                PREFER_DELAY,
                HANDOVER,
                ID,
                FAST,
                QUORUM,
                NO_QUORUM,
                FORCE,
                DRY_RUN,
                FILE,
                VERBOSE,
                JSON,
                YES,
            ],
            run: run_add,
        },
        Form {
            usage: "[list]",
            about: Some("Show each address and the health of the nodes"),
            examples: &["list"],
            options: &[JSON, YES],
            run: |call| run(|context| if call.is_json() { list_json(context) } else { list(context, &[]) }),
        },
        Form {
            usage: "move [ADDRESS|ID] [NODE]",
            about: Some("Move an address to another node, overriding --prefer until --undo"),
            examples: &["move 192.0.2.10 web2", "move 192.0.2.10 --undo"],
            options: &[UNDO, DRY_RUN, YES],
            run: run_move,
        },
        Form {
            usage: "remove ADDRESS|ID",
            about: Some("Remove one address, or by its id a whole virtual IP"),
            examples: &["remove 192.0.2.10"],
            options: &[DRY_RUN, YES],
            run: |call| run(|context| remove(context, call)),
        },
        Form {
            usage: "config",
            about: Some("Print the command that defines each virtual IP"),
            examples: &["config", "config --file"],
            options: &[JSON, FILE],
            run: run_config,
        },
        Form {
            usage: "import FILE",
            about: Some("Translate a keepalived.conf into commands"),
            examples: &["import /etc/keepalived/keepalived.conf --nodes web1,web2"],
            options: &[NODES, APPLY, FILE, FORCE, DRY_RUN, YES],
            run: run_import,
        },
        Form {
            usage: "convert",
            about: Some("Update the addresses that an earlier release has created"),
            examples: &["convert --dry-run"],
            options: &[FORCE, DRY_RUN, YES],
            run: run_convert,
        },
    ],
    notes: String::new,
};

const ABOUT_ADD: &str = "\
Add addresses that move together, or change them

An ADDRESS is IP[/PREFIX][@INTERFACE[:LABEL]]. It leaves a node whose interface, service or check fails.

'add' inspects all nodes, prints its plan and runs it after confirmation. If a step fails,
the earlier ones are undone. To change a virtual IP, repeat the whole command with other options.
To add, readmit, readdress or remove a node, repeat it with the hosts that --nodes is to have.

--check, --require, --track-interface and --route may be repeated. --interval, --timeout, --fall, --rise
and --user apply to the check that they follow, or before the first check to all. If none of them
precedes the last check, they apply to all checks too.

--file changes nothing, and prints this host's file for 'relevo run' with this virtual IP in it.
Each of --nodes is then [NAME=]HOST[+HOST…], with a HOST for each link.";

reports! {
    enum VipReport {
        SharedOptions = Other(
            "No option precedes the last check, so the options apply to all checks. To give the last check its own options, \
             give an earlier check one too"
        ),
        Confirm = Other("This changes the configuration of all nodes"),
    }
}

fn run(command: impl FnOnce(&mut Context<'_>) -> Outcome) -> Exit {
    Ok(ExitCode(standalone::run("relevo vip", false, command)))
}

/// As [`run`], for a command that can create a cluster. It sets the flag when it has accepted its input, because a stopped
/// cluster explains only a later failure.
fn run_setup(call: &Call, command: impl FnOnce(&mut Context<'_>, &mut bool) -> Outcome) -> Exit {
    let mut needs_cluster = false;
    let status = run(|context| command(context, &mut needs_cluster))?;

    if needs_cluster
        && status != ExitCode::OK
        && !call.is_json()
        && let Some(advice) = no_cluster::advice_to_start()
    {
        crate::err(advice);
    }
    Ok(status)
}

fn nodes(call: &Call) -> Result<Vec<String>, UsageError> {
    let nodes: Vec<String> = call
        .value(NODES)
        .iter()
        .flat_map(|names| names.split(','))
        .map(|name| name.trim().to_string())
        .collect();
    if nodes.iter().any(String::is_empty) {
        return Err("--nodes takes host names separated by commas".into());
    }

    // A second host would count as a further virtual IP. After a list with commas, an address is meant as one.
    if let Some(next) = call.word_after(NODES).filter(|_| call.operands.len() > 1) {
        let is_name = !next.contains([':', '/', '@']) && next.parse::<IpAddr>().is_err();
        if is_name || nodes.len() == 1 && next.parse::<IpAddr>().is_ok() {
            return Err(format!(
                "separate the nodes with commas: --nodes {},{next}. Give all virtual IPs before --nodes",
                nodes.join(",")
            )
            .into());
        }
    }
    Ok(nodes)
}

fn quorum_rule(call: &Call) -> Result<Option<QuorumRule>, UsageError> {
    match (call.has(QUORUM), call.has(NO_QUORUM)) {
        (true, true) => Err("give either --quorum or --no-quorum".into()),
        (true, false) => Ok(Some(QuorumRule::Majority)),
        (false, true) => Ok(Some(QuorumRule::AnyNode)),
        (false, false) => Ok(None),
    }
}

fn removed_nodes(call: &Call) -> Result<Vec<String>, UsageError> {
    let lists = call.values(REMOVE_NODE);
    let names: Vec<String> =
        lists.iter().flat_map(|list| list.split(',')).map(|name| name.trim().into()).collect();
    if names.iter().any(String::is_empty) {
        return Err("--remove-node takes node names separated by commas".into());
    }
    Ok(names)
}

fn has_check_options(part: &Call) -> bool {
    PER_CHECK.into_iter().any(|option| part.has(option))
}

/// The options of these parts of the command line, of which the later ones win.
fn check_options<'a>(parts: impl IntoIterator<Item = &'a Call>) -> Result<CheckOptions, UsageError> {
    let mut options = CheckOptions::default();
    for part in parts {
        options.interval = part.parsed(INTERVAL)?.or(options.interval);
        options.timeout = part.parsed(TIMEOUT)?.or(options.timeout);
        options.fall = part.parsed(FALL)?.or(options.fall);
        options.rise = part.parsed(RISE)?.or(options.rise);
        options.user = part.value(USER).or(options.user);
    }
    Ok(options)
}

/// How the options of a command line belong to its checks.
enum Binding {
    /// There is at most one check, or all options precede the checks.
    Common,
    /// All options follow the last of several checks, and apply to all.
    Trailing,
    /// The options of each check, in the order of [`Request::interval`].
    Own(Vec<CheckOptions>),
}

fn refuse_repeated_option(part: &Call) -> Result<(), UsageError> {
    let Some(option) = PER_CHECK.into_iter().find(|option| part.values(*option).len() > 1) else {
        return Ok(());
    };
    let name = option.long;
    Err(format!(
        "--{name} is given twice for one check; give each value after its check: \
         --check FIRST --{name} VALUE --check SECOND --{name} VALUE"
    )
    .into())
}

fn binding(call: &Call) -> Result<Binding, UsageError> {
    // The service is part of the first --check, if there is one.
    let optional = if call.has(CHECK) { CHECK } else { SERVICE };
    let mut checks = call.split_before(&[optional, REQUIRE]);
    checks.iter().try_for_each(refuse_repeated_option)?;
    let common = checks.remove(0);

    if checks.len() < 2 || !checks.iter().any(has_check_options) {
        return Ok(Binding::Common);
    }
    if !has_check_options(&common) && !checks.iter().rev().skip(1).any(has_check_options) {
        return Ok(Binding::Trailing);
    }

    checks.sort_by_key(|part| part.has(REQUIRE));
    let options = checks.iter().map(|part| check_options([&common, part])).collect::<Result<_, _>>()?;
    Ok(Binding::Own(options))
}

fn run_add(call: &Call) -> Exit {
    if call.has(FILE) && call.has(DRY_RUN) {
        return Err("give either --file or --dry-run".into());
    }

    let binding = binding(call)?;
    let none = Call::default();
    let shared = if matches!(binding, Binding::Own(_)) { &none } else { call };

    let mut request = Request {
        addresses: call.operands.clone(),
        id: call.value(ID),
        cluster_name: call.value(NAME),
        nodes: nodes(call)?,
        node_addresses: BTreeMap::new(),
        removed_nodes: removed_nodes(call)?,
        interface: call.value(INTERFACE),
        tracked: call.values(TRACK),
        service: call.value(SERVICE),
        checks: call.values(CHECK),
        required: call.values(REQUIRE),
        interval: shared.all_parsed(INTERVAL)?,
        timeout: shared.all_parsed(TIMEOUT)?,
        fall: shared.all_parsed(FALL)?,
        rise: shared.all_parsed(RISE)?,
        user: shared.values(USER),
        gateway: call.value(GATEWAY),
        routes: call.values(ROUTE),
        on_gain: call.value(ON_GAIN),
        on_loss: call.value(ON_LOSS),
        notify: NOTIFY.into_iter().filter_map(|(role, option)| Some((role, call.value(option)?))).collect(),
        hook_timeout: call.parsed(HOOK_TIMEOUT)?,
        hook_user: call.value(HOOK_USER),
        prefer: call.value(PREFER),
        prefer_delay: call.parsed(PREFER_DELAY)?,
        handover: call.parsed(HANDOVER)?,
        is_fast: call.has(FAST),
        quorum: quorum_rule(call)?,
    };
    run_setup(call, |context, needs_cluster| {
        match binding {
            Binding::Common => {}
            Binding::Trailing => context.env().warn(VipReport::SharedOptions),
            Binding::Own(options) => request.set_check_options(options)?,
        }
        request.validate()?;
        if call.has(FILE) {
            return print_file(context, call, request);
        }
        vip::file::require_not_followed(&context.env())?;

        *needs_cluster = true;
        let had_cluster = context.paths.has_cluster();
        let mut names =
            connect_declared(context, &request.nodes, &request.removed_nodes, !call.has(DRY_RUN))?;
        if names.is_empty() || call.has(DRY_RUN) {
            return add(context, call, request, names, None);
        }

        let claim = Claim::take(&mut context.env(), &names)?;
        let outcome = (|| {
            // Another command has created the cluster meanwhile, and has chosen the names and the tokens.
            if context.paths.has_cluster() != had_cluster {
                names = connect_declared(context, &request.nodes, &request.removed_nodes, true)?;
            }
            add(context, call, request, names, Some(&claim))
        })();
        claim.release(&mut context.env());
        outcome
    })
}

fn print_file(context: &mut Context<'_>, call: &Call, request: Request) -> Outcome {
    let declared = vip::file::declaration::declare(&mut context.env(), request)?;
    if call.is_json() {
        out_json(json!(declared));
    } else {
        context.output(declared.file);
    }
    Ok(())
}

/// `names` are the node names of the hosts that the request has.
fn add(
    context: &mut Context<'_>,
    call: &Call,
    mut request: Request,
    names: Vec<String>,
    claim: Option<&Claim>,
) -> Outcome {
    for (host, name) in request.nodes.iter().zip(&names) {
        request.node_addresses.extend(host.parse().ok().map(|ip| (name.clone(), ip)));
    }
    for removed in &mut request.removed_nodes {
        *removed = member_name(context, removed);
    }

    let mut preferred = request.preferred();
    for node in &mut preferred {
        let given = request.nodes.iter().zip(&names).find(|(host, _)| *host == node);
        *node = given.map_or_else(|| member_name(context, node), |(_, name)| name.clone());
    }
    request.set_preferred(&preferred);
    request.nodes = names;

    let plan = vip::plan(&mut forced_env(context, call), &request)?;
    let detail = if call.has(VERBOSE) { Detail::Commands } else { Detail::Brief };
    execute(context, call, plan, detail, claim)
}

fn run_convert(call: &Call) -> Exit {
    run(|context| {
        connect(context, &[], !call.has(DRY_RUN))?;
        let plan = vip::plan_conversion(&mut forced_env(context, call))?;
        execute(context, call, plan, Detail::Commands, None)
    })
}

fn run_import(call: &Call) -> Exit {
    let nodes = nodes(call)?;
    if call.has(FILE) && call.has(APPLY) {
        return Err("give either --file or --apply".into());
    }
    run_setup(call, |context, needs_cluster| import(context, call, &nodes, needs_cluster))
}

fn import(context: &mut Context<'_>, call: &Call, nodes: &[String], needs_cluster: &mut bool) -> Outcome {
    let file = Path::new(call.operand());
    let translation = keepalived::read(file)?;
    for finding in &translation.findings {
        context.output(format!("# {finding}"));
    }

    let refusals: String = translation.refusals().map(|finding| format!("\n  {finding}")).collect();
    if translation.services.is_empty() {
        return Err(Failure::error(format!("No instance can be imported:{refusals}")));
    }
    if !refusals.is_empty() && !call.has(FORCE) {
        return Err(Failure::error(format!(
            "Change these directives, or use --force to import without them:{refusals}"
        )));
    }

    if nodes.is_empty() && !call.has(APPLY) {
        for service in &translation.services {
            if service.preempts && service.request.prefer.is_none() {
                context.output("# --prefer depends on the priorities in the other nodes' files; give --nodes to read them.");
            }
            if !call.has(FILE) {
                context.output(service.request.command());
            }
        }
        if call.has(FILE) {
            let requests = Vec::from_iter(translation.services.iter().map(|service| service.request.clone()));
            context.output(vip::file::of_import(&requests, &[])?);
        }
        return Ok(());
    }
    if call.has(APPLY) {
        vip::file::require_not_followed(&context.env())?;
    }

    *needs_cluster = true;
    let names = connect(context, nodes, !call.has(DRY_RUN))?;
    let takeover = Takeover::inspect(&mut forced_env(context, call), file, &translation, &names)?;
    if call.has(FILE) {
        let nodes = Vec::from_iter(names.into_iter().zip(nodes.iter().cloned()));
        context.output(vip::file::of_import(&takeover.requests, &nodes)?);
        return Ok(());
    }
    for request in &takeover.requests {
        context.output(if call.has(APPLY) { request.shown_command() } else { request.command() });
    }
    if !call.has(APPLY) {
        return Ok(());
    }

    let mut plan = takeover.plan(&mut forced_env(context, call))?;
    let advice =
        translation.findings.iter().find(|one| matches!(one.outcome, keepalived::Outcome::Advice(_)));
    plan.notes.extend(advice.map(|advice| advice.to_string().into()));
    execute(context, call, plan, Detail::Commands, None)
}

/// What a plan does to the resources, unless it merely starts new ones, which its notes say already.
fn effects(context: &mut Context<'_>, plan: &vip::Plan) -> Vec<String> {
    let Some(forecast) = vip::predict(&mut context.env(), plan) else { return Vec::new() };
    let outlook = match forecast.outlook {
        Ok(outlook) => outlook,
        Err(why) => return vec![format!("The effect on resources cannot be predicted: {why}.")],
    };

    let is_update =
        context.load().is_ok_and(|cib| plan.ids.iter().any(|id| cib_model::vip::find(&cib, id).is_some()));
    let only_starts = outlook.found.changes.iter().all(|it| it.kind == simulate::what_if::Kind::Start);
    let mut lines = if is_update || !only_starts { outlook.lines() } else { Vec::new() };
    lines.extend(forecast.outcome.err().map(|error| format!("A step would fail: {error}")));
    lines
}

fn remove(context: &mut Context<'_>, call: &Call) -> Outcome {
    if call.has(DRY_RUN) {
        return Ok(preview::print(&mut context.env(), |env| vip::remove(env, call.operand()))?);
    }

    if cib_model::vip::all(&context.load()?).iter().any(|vip| Request::of(vip).is_fast) {
        // The other nodes are needed only to restore the token timeout, and the operation warns if it cannot.
        let _ = connect(context, &[], false);
    }
    Ok(vip::remove(&mut context.env(), call.operand())?)
}

fn run_config(call: &Call) -> Exit {
    match (call.has(FILE), call.is_json()) {
        (true, true) => Err("give either --file or --json".into()),
        (true, false) => run(|context| {
            let text = vip::file::of_cluster(&mut context.env())?;
            context.output(text);
            Ok(())
        }),
        (false, true) => run(list_json),
        (false, false) => run(config),
    }
}

fn config(context: &mut Context<'_>) -> Outcome {
    for vip in cib_model::vip::all(&context.load()?) {
        context.output(Request::of(&vip).command());
    }
    Ok(())
}

fn run_move(call: &Call) -> Exit {
    let node = call.operands.get(1).map(String::as_str);
    match (call.has(UNDO), call.operands.len()) {
        (true, 2) => return Err("--undo takes no node".into()),
        (false, 0) => return Err("give the address or the id of a virtual IP".into()),
        _ => {}
    }

    if call.has(DRY_RUN) {
        let operation = |env: &mut admin::Env<'_>| match call.has(UNDO) {
            true => vip::undo_move(env, call.operands.first().map(String::as_str)).map(drop),
            false => vip::move_to(env, call.operand(), node).map(drop),
        };
        return run(|context| Ok(preview::print(&mut context.env(), operation)?));
    }
    if call.has(UNDO) {
        return run(|context| undo_move(context, call.operands.first()));
    }

    run(|context| {
        let id = vip::move_to(&mut context.env(), call.operand(), node)?;
        let cib = context.load()?;
        if let Some(moved) = cib_model::vip::find(&cib, &id) {
            procedures::handover::await_end(&mut context.env(), |it| {
                moved.addresses().any(|(_, ip)| ip == it.address)
            })?;
        }
        list(context, &[id])
    })
}

fn undo_move(context: &mut Context<'_>, name: Option<&String>) -> Outcome {
    let ids = vip::undo_move(&mut context.env(), name.map(String::as_str))?;
    if ids.is_empty() {
        context.output("No move overrides a preference, so there is nothing to undo.");
        return Ok(());
    }
    list(context, &ids)
}

fn forced_env<'a>(context: &'a mut Context<'_>, call: &Call) -> admin::Env<'a> {
    let mut env = context.env();
    env.force = admin::Force::flags(call.has(FORCE).then_some(ForceFlag::Force));
    env
}

fn execute(
    context: &mut Context<'_>,
    call: &Call,
    mut plan: Plan,
    detail: Detail,
    claim: Option<&Claim>,
) -> Outcome {
    if !std::io::stdin().is_terminal() || call.is_json() {
        plan.require_confirmed()?;
    }

    let mut lines = Vec::new();
    if plan.steps.is_empty() && plan.absent.is_empty() {
        lines.push("There is nothing to change.".into());
    } else if plan.steps.is_empty() {
        lines.push(format!(
            "There is nothing to change on the nodes that answer. Still missing: {}.",
            plan.absent.join(", ")
        ));
    } else {
        // Each step is printed again when it runs.
        if call.has(DRY_RUN) || !call.has(YES) && detail == Detail::Commands {
            lines.push("Plan:".into());
            lines.extend(plan.steps.iter().map(|step| format!("  {step}")));
        }
        lines.extend(plan.notes.iter().map(ToString::to_string));
        lines.extend(effects(context, &plan));
    }
    if call.is_json() {
        context.info(lines.join("\n"));
    } else {
        context.lines(&lines);
    }

    let has_steps = !plan.steps.is_empty();
    let is_applied = has_steps && !call.has(DRY_RUN) && is_confirmed(context, call, &mut plan)?;
    if is_applied {
        if let Some(claim) = claim {
            claim.renew(&mut context.env())?;
        }
        vip::apply(&mut context.env(), &plan, detail)?;
    }

    let is_in_effect = (is_applied || !has_steps) && plan.keeps_this_host();
    if call.is_json() {
        // Before the setup, and after its own removal, this host has no cluster to ask.
        let cib = if is_in_effect { Some(context.load()?) } else { context.load().ok() };
        let changed = is_applied || has_steps && call.has(DRY_RUN);
        out_json(json!({"changed": changed, "virtual_ips": cib.map(described).unwrap_or_default()}));
    } else if is_in_effect {
        list(context, &plan.ids)?;
    }
    Ok(())
}

fn is_confirmed(context: &mut Context<'_>, call: &Call, plan: &mut Plan) -> Result<bool, Failure> {
    if !plan.unconfirmed.is_empty() {
        return Ok(plan.confirm_removal(&mut context.env())?);
    }
    Ok(call.has(YES) || context.env().confirm(VipReport::Confirm)?)
}

/// Lists the virtual IPs with these ids, or all.
fn list(context: &mut Context<'_>, only: &[String]) -> Outcome {
    let all = vip::list(&snapshot::secrets::masked(context.load()?.into()));
    if all.is_empty() {
        context.output("There is no virtual IP. To add one: relevo vip add ADDRESS");
    }
    for vip in all.iter().filter(|vip| only.is_empty() || only.contains(&vip.id)) {
        let place = match vip.nodes.as_slice() {
            [] => format!("stopped (relevo why {})", vip.id),
            nodes => format!("on {}", nodes.join(", ")),
        };
        let addresses: Vec<String> = vip.addresses.iter().map(ToString::to_string).collect();
        context.output(format!("{} ({}) is {place}", addresses.join(", "), vip.id));
        for (node, problems) in &vip.health {
            let health = if problems.is_empty() { "healthy".into() } else { problems.join("; ") };
            context.output(format!("  {node}: {health}"));
        }
        if let Some(quorum) = &vip.quorum {
            context.output(format!("  Quorum: {}", quorum.describe().english));
        }
        for warning in &vip.warnings {
            context.output(format!("  Warning: {warning}"));
        }
    }
    Ok(())
}

fn list_json(context: &mut Context<'_>) -> Outcome {
    out_json(json!({"virtual_ips": described(context.load()?)}));
    Ok(())
}

fn described(cib: xml::Document) -> Vec<serde_json::Value> {
    let mut all = Vec::new();
    for vip in vip::list(&snapshot::secrets::masked(cib.into())) {
        let nodes: Vec<_> =
            vip.health.iter().map(|(node, problems)| json!({"name": node, "problems": problems})).collect();
        let quorum = vip.quorum.map(|quorum| {
            json!({"is_needed": quorum.is_needed(), "reason": quorum.reason.name(), "dependents": quorum.dependents})
        });
        all.push(json!({
            "id": vip.id,
            "addresses": vip.addresses,
            "active_on": vip.nodes,
            "nodes": nodes,
            "warnings": vip.warnings,
            "command": vip.command,
            "quorum": quorum,
        }));
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_host_is_not_taken_for_a_virtual_ip() {
        let read = |arguments| nodes(&crate::call::of_line(&format!("vip add {arguments}")).unwrap());
        for (arguments, advice) in [
            ("192.0.2.10 --nodes 192.0.2.11 192.0.2.12", "--nodes 192.0.2.11,192.0.2.12."),
            ("--nodes a b 192.0.2.10", "--nodes a,b."),
            ("192.0.2.10 --nodes a,b c", "--nodes a,b,c."),
        ] {
            assert!(read(arguments).unwrap_err().0.contains(advice), "{arguments}");
        }
        for arguments in
            ["--nodes a 192.0.2.10", "--nodes a,b 192.0.2.10 192.0.2.20", "192.0.2.10 ::2 --nodes a"]
        {
            assert!(read(arguments).is_ok(), "{arguments}");
        }
    }
}
