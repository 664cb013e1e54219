//! Previews random commands through each front end, runs them, and compares the preview with the operations that the nodes
//! then record.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::common::dice::Dice;
use crate::common::{Cluster, WAIT_TIMEOUT, cluster, ssh};
use crate::web_previews::{Session, finished_actions, sessions};

/// The number of commands, unless `RELEVO_COMMANDS` overrides it, as the release gate does.
const COMMANDS: usize = 50;
/// A rolling run takes as long as twenty other commands, so one is due only this often.
const ROLLING_PERIOD: usize = 100;
const NODES: [&str; 3] = ["nodo1.example.com", "nodo2.example.com", "nodo3.example.com"];
/// The primitives whose operations are compared. A preview omits the helpers of a virtual IP.
const PRIMITIVES: [&str; 11] =
    ["addr", "app", "cache", "db", "extra", "front", "fs", "gw", "job", "vip", "web"];
const SETUP: [&str; 13] = [
    "pcs resource delete CLUSTER_IP",
    "pcs resource defaults update resource-stickiness=100",
    "pcs resource create fs ocf:pacemaker:Dummy --group g && pcs resource create app ocf:pacemaker:Dummy --group g",
    "pcs resource create cache ocf:pacemaker:Dummy clone interleave=true",
    "pcs resource create web ocf:pacemaker:Dummy && pcs resource create job ocf:pacemaker:Dummy",
    "pcs constraint order cache-clone then web && pcs constraint order g then job",
    "pcs resource create db ocf:pacemaker:Stateful promotable && pcs resource create front ocf:pacemaker:Dummy",
    "pcs constraint colocation add front with Promoted db-clone && pcs constraint order promote db-clone then front",
    "pcs resource create gw ocf:pacemaker:ping host_list=127.0.0.1 attempts=1 dampen=1s clone",
    "pcs resource create addr ocf:pacemaker:Dummy && pcs constraint location addr prefers nodo3.example.com=50",
    "pcs constraint location addr rule score=-INFINITY 'not_defined pingd or pingd lte 0'",
    "relevo vip add 172.31.0.100 --check /bin/true --yes",
    "pcs constraint colocation add web with vip",
];
/// How long after the stop of `gw` its attribute has gone.
const ATTRIBUTE_DELAY: Duration = Duration::from_millis(1_500);

/// A resource, `start`, `stop` or `promote`, and a node.
type Operations = BTreeSet<(String, String, String)>;

enum Command {
    /// The command lines of the preview and of the change.
    Shell { preview: String, change: String },
    /// The fields of a form.
    Web(String),
}

impl Command {
    fn with_dry_run(line: String, confirmation: &str) -> Command {
        Command::Shell { preview: format!("{line} --dry-run"), change: format!("{line} {confirmation}") }
    }

    /// A pcs command through one of its previews, or the form that does the same.
    fn of(dice: &mut Dice, words: String, form: Option<String>) -> Command {
        let line = format!("pcs {words}");
        match (dice.pick(&[0, 1, 2]), form) {
            (0, Some(fields)) => Command::Web(fields),
            (1, _) => Command::with_dry_run(line, ""),
            _ => Command::Shell { preview: format!("relevo what-if -- {line}"), change: line },
        }
    }
}

/// What has been taken out of service. It is returned soon, so that most commands have an effect.
#[derive(Default)]
struct Withdrawn {
    resource: Option<&'static str>,
    node: Option<&'static str>,
}

/// A rolling run, once what it needs has been returned to service.
fn toward_rolling(dice: &mut Dice, withdrawn: &mut Withdrawn, runs: &mut usize) -> Command {
    if let Some(id) = withdrawn.resource.take() {
        return Command::of(dice, format!("resource enable {id}"), None);
    }
    if let Some(node) = withdrawn.node.take() {
        return Command::of(dice, format!("node unstandby {node}"), None);
    }

    *runs += 1;
    Command::with_dry_run("relevo rolling --run true --settle 3".into(), "--yes")
}

fn random(dice: &mut Dice, withdrawn: &mut Withdrawn, round: usize) -> Command {
    let node = dice.pick(&NODES);
    let single = dice.pick(&["g", "web", "job", "addr"]);
    let any = dice.pick(&[
        "g",
        "fs",
        "app",
        "web",
        "job",
        "addr",
        "front",
        "cache-clone",
        "gw-clone",
        "gw-clone",
        "db-clone",
    ]);
    let on_resource = |dice: &mut Dice, verb: &str, id: &str| {
        Command::of(dice, format!("resource {verb} {id}"), Some(format!("do={verb}&resource={id}")))
    };

    match dice.pick(&[0, 0, 0, 1, 1, 2, 2, 3, 4, 5, 6, 7, 8, 9]) {
        0 => match withdrawn.resource.take() {
            Some(id) => on_resource(dice, "enable", id),
            None => on_resource(dice, "disable", withdrawn.resource.insert(any)),
        },
        1 => {
            let id = dice.pick(&["g", "fs", "web", "cache-clone", "front"]);
            on_resource(dice, "restart", id)
        }
        2 => {
            let form = format!("do=move&resource={single}&node={node}");
            Command::of(dice, format!("resource move {single} {node}"), Some(form))
        }
        3 => match (withdrawn.node.take(), dice.pick(&[true, false])) {
            (Some(node), _) => {
                Command::of(dice, format!("node unstandby {node}"), Some(format!("do=unstandby&node={node}")))
            }
            (None, true) => {
                Command::with_dry_run(format!("relevo drain {}", withdrawn.node.insert(node)), "")
            }
            (None, false) => {
                withdrawn.node = Some(node);
                Command::of(dice, format!("node standby {node}"), Some(format!("do=standby&node={node}")))
            }
        },
        4 => {
            let id = dice.pick(&["fs", "app", "web", "front"]);
            let name = dice.pick(&["passwd", "fake"]);
            Command::of(dice, format!("resource update {id} {name}={round}"), None)
        }
        5 => {
            Command::of(dice, "resource create extra ocf:pacemaker:Dummy --group g --before app".into(), None)
        }
        6 => on_resource(dice, "delete", "extra"),
        7 => {
            let line = format!("relevo vip add 172.31.0.100 --check /bin/true --prefer {node}");
            let form = format!("do=vip-update&resource=vip&ip=172.31.0.100&check=/bin/true&prefer={node}");
            if dice.pick(&[true, false]) { Command::with_dry_run(line, "--yes") } else { Command::Web(form) }
        }
        8 => Command::Web(format!("do=vip-move&resource=vip&node={node}")),
        _ => {
            let write = format!("echo 'location home {single} 500: {node}' >/root/home.conf");
            Command::Shell {
                preview: format!("{write}; relevo apply /root/home.conf --check; test $? != 1"),
                change: "relevo apply /root/home.conf --yes".into(),
            }
        }
    }
}

fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split_whitespace().map(|word| word.trim_end_matches(['.', ',']))
}

/// The operations that the sentences of a preview announce.
fn announced(preview: &str) -> Operations {
    let mut found = Operations::new();
    for line in preview.lines() {
        let sentence = line.split(':').next().unwrap_or_default().trim();
        let Some((id, rest)) = sentence.split_once(' ').filter(|(id, _)| PRIMITIVES.contains(id)) else {
            continue;
        };
        let mut add = |operation: &str, text: &str| {
            for node in words(text).filter(|word| NODES.contains(word)) {
                found.insert((id.into(), operation.into(), node.into()));
            }
        };

        match rest.split_once(" on ") {
            Some(("starts", nodes)) => add("start", nodes),
            // A reload is recorded as a start.
            Some(("reloads its parameters", nodes)) => add("start", nodes),
            Some(("stops", nodes)) => add("stop", nodes),
            Some(("is promoted", nodes)) => add("promote", nodes),
            Some(("restarts" | "runs", nodes)) => {
                add("stop", nodes);
                add("start", nodes);
            }
            _ => {
                if let Some((from, to)) =
                    rest.strip_prefix("moves from ").and_then(|it| it.split_once(" to "))
                {
                    add("stop", from);
                    add("start", to);
                }
            }
        }
    }
    found
}

/// The resources whose outcome a preview says it cannot know. The checks do pass, so that assumption excuses nothing.
fn unknown(preview: &str) -> BTreeSet<&str> {
    let sentences = preview.lines().filter_map(|line| line.split_once(" depends on promotion scores"));
    sentences.flat_map(|(subject, _)| words(subject)).filter(|word| PRIMITIVES.contains(word)).collect()
}

/// How often the plan of a rolling run interrupts each service that has one instance.
fn interruptions(preview: &str) -> impl Iterator<Item = (&str, usize)> {
    let lines = preview.lines().skip_while(|line| *line != "Planned interruptions:");
    let counts = lines.filter_map(|line| line.trim().split_once(": "));
    counts
        .filter(|(id, _)| !["cache", "db", "gw"].contains(id))
        .map(|(id, count)| (id, count.parse().unwrap()))
}

struct Run<'a> {
    c: &'a Cluster,
    web: Session<'a>,
    /// How many operations the event log had after the previous command.
    known: usize,
    doubtful: usize,
    effective: usize,
    mistaken: usize,
    /// The rolling runs that were not refused.
    rolled: usize,
}

impl Run<'_> {
    fn log(&self) -> Vec<(String, String, String)> {
        let mut all = Vec::new();
        for line in self.c.ok("nodo1", "relevo events --json").lines() {
            let entry: serde_json::Value = serde_json::from_str(line).unwrap();
            let field = |name: &str| entry[name].as_str().unwrap_or_default().to_string();
            let id = field("resource").split(':').next().unwrap().to_string();
            let is_compared =
                ["start", "stop", "promote"].contains(&&*field("operation")) && PRIMITIVES.contains(&&*id);
            if field("event") == "operation" && is_compared {
                all.push((id, field("operation"), field("node")));
            }
        }
        all
    }

    /// The operations since the previous command, once the cluster is idle.
    fn recorded(&self) -> Vec<(String, String, String)> {
        self.c.settle();
        self.log().split_off(self.known)
    }

    fn configuration(&self) -> String {
        self.c.ok("nodo1", "cibadmin -Q -o configuration")
    }

    /// Returns the preview; an empty one if it refuses the command.
    fn preview_and_run(&self, command: &Command) -> String {
        match command {
            Command::Shell { preview, change } => {
                let (expected, text) = self.c.run("nodo1", preview);
                let (status, output) = self.c.run("nodo1", change);
                assert_eq!(expected == 0, status == 0, "{preview}\n{text}\n{change}\n{output}");
                if expected == 0 { format!("$ {preview}\n{text}") } else { String::new() }
            }
            Command::Web(fields) => {
                let dialog = self.web.preview(fields);
                if !dialog.can_apply() {
                    return String::new();
                }
                let finished = finished_actions(self.c);
                let result = dialog.apply_with(fields);
                assert!(!result.can_apply(), "not applied:\n{}\n{}", dialog.form(), result.form());
                self.c.until(&result.page, |c| finished_actions(c) > finished);

                let texts = dialog.form().split('<').filter_map(|part| Some(part.split_once('>')?.1));
                format!(
                    "$ {fields}\n{}",
                    texts.filter(|text| !text.is_empty()).collect::<Vec<_>>().join("\n")
                )
            }
        }
    }

    fn check(&mut self, command: &Command) {
        let preview = self.preview_and_run(command);
        let excused = unknown(&preview);
        let certain = |mut all: Operations| {
            all.retain(|(id, ..)| !excused.contains(id.as_str()));
            all
        };

        // An operation that comes later than this wait fails the next command.
        let expected = certain(announced(&preview));
        let mut recorded = Vec::new();
        let has_all = || {
            recorded = self.recorded();
            expected.iter().all(|operation| recorded.contains(operation))
        };
        let is_late = live::wait_until(WAIT_TIMEOUT, has_all).is_none();
        if recorded.iter().any(|(id, ..)| id == "gw") {
            std::thread::sleep(ATTRIBUTE_DELAY);
            recorded = self.recorded();
        }

        self.known += recorded.len();
        self.doubtful += usize::from(!excused.is_empty());
        self.effective += usize::from(!recorded.is_empty());
        let is_miscounted = interruptions(&preview).any(|(id, count)| {
            let stops = recorded.iter().filter(|(own, operation, _)| own == id && operation == "stop");
            !excused.contains(id) && stops.count() != count
        });
        if is_late || is_miscounted || certain(recorded.iter().cloned().collect()) != expected {
            self.mistaken += 1;
            println!("MISTAKEN: {preview}\nannounced: {expected:?}\nrecorded: {recorded:?}");
        }
        self.rolled += usize::from(interruptions(&preview).next().is_some());
    }

    /// Undoes the latest command, on the command line or in the web UI.
    fn undo(&mut self, dice: &mut Dice) {
        let history = self.web.request("manage/checkpoints", "").page;
        let checkpoint = history.split("do=undo&amp;checkpoint=").nth(1).unwrap().split('"').next().unwrap();
        if dice.pick(&[true, false]) {
            self.check(&Command::with_dry_run(format!("relevo undo {checkpoint}"), ""));
        } else {
            self.check(&Command::Web(format!("do=undo&checkpoint={checkpoint}")));
        }
    }
}

fn previews_hold(seed: u64, commands: usize) {
    let Some(c) = ssh::has_server().then(|| cluster("previews", 3)).flatten() else { return };
    ssh::trust_first_node(&c, 3);
    for line in SETUP {
        c.ok("nodo1", line);
    }
    c.until("everything runs", |c| {
        c.status().contains("Promoted:") && c.run("nodo1", "relevo status --check").0 == 0
    });

    let mut run =
        Run { c: &c, web: sessions(&c)[0], known: 0, doubtful: 0, effective: 0, mistaken: 0, rolled: 0 };
    c.settle();
    run.known = run.log().len();
    let mut dice = Dice(seed);
    let mut withdrawn = Withdrawn::default();
    let mut runs = 0;

    for round in 0..commands {
        println!("seed {seed}, command {round}");
        let (resource, node) = (withdrawn.resource, withdrawn.node);
        if runs < round.div_ceil(ROLLING_PERIOD) {
            run.check(&toward_rolling(&mut dice, &mut withdrawn, &mut runs));
            continue;
        }

        let command = random(&mut dice, &mut withdrawn, round);
        let before = dice.pick(&[true, false, false, false]).then(|| run.configuration());
        run.check(&command);
        if let Some(before) = before.filter(|before| *before != run.configuration()) {
            run.undo(&mut dice);
            assert_eq!(run.configuration(), before);
            withdrawn = Withdrawn { resource, node };
        }
    }

    let Run { doubtful, effective, mistaken, rolled, .. } = run;
    println!("{effective} commands had an effect, and {doubtful} previews were in doubt");
    assert_eq!(mistaken, 0, "these previews are marked MISTAKEN above");
    assert!(doubtful * 10 <= commands && effective * 2 >= commands);
    assert_eq!(rolled, runs, "a rolling run was refused");
}

#[test]
fn each_preview_is_what_happens_and_an_undo_restores_the_configuration() {
    let seeds = std::env::var("RELEVO_SEEDS").map_or(1, |count| count.parse().unwrap());
    let commands = std::env::var("RELEVO_COMMANDS").map_or(COMMANDS, |count| count.parse().unwrap());
    for seed in 1..=seeds {
        previews_hold(seed, commands);
    }
}

#[test]
fn an_undo_reverts_all_writes_of_a_command_and_none_of_another_between_them() {
    let Some(c) = cluster("undo-interleaved", 2) else { return };
    let configuration = || c.ok("nodo1", "cibadmin -Q -o configuration");
    let before = configuration();

    // `crm` opens a connection for each line.
    let lines = "echo configure primitive first ocf:pacemaker:Dummy; \
        timeout 30 sh -c 'until crm_resource --list-raw | grep -q first; do sleep 0.1; done'; \
        pcs resource create other ocf:pacemaker:Dummy >&2; \
        echo configure primitive second ocf:pacemaker:Dummy; echo resource stop CLUSTER_IP";
    c.change("nodo1", &format!("({lines}) | crm"));

    let history = sessions(&c)[0].request("manage/checkpoints", "").page;
    let mut checkpoints =
        history.split("do=undo&amp;checkpoint=").skip(1).map(|it| it.split('"').next().unwrap());
    let listed = c.ok("nodo1", "relevo undo");
    let command = format!("relevo undo {}", checkpoints.next().unwrap());
    assert!(listed.starts_with(&command) && listed.lines().next().unwrap().contains("first"), "{listed}");
    let undone = c.ok("nodo1", &command);
    assert!(undone.starts_with("Undoing the change by root") && undone.contains("second"), "{undone}");
    let left = configuration();
    assert_eq!(
        ["first", "other", "second", "Stopped"].map(|it| left.contains(it)),
        [false, true, false, false]
    );

    c.ok("nodo1", &format!("relevo undo {}", checkpoints.next().unwrap()));
    assert_eq!(configuration(), before);
    assert!(c.ok("nodo1", "cibadmin -Q").contains("update-client=\"relevo undo\""));
}

#[test]
fn the_commands_that_move_or_remove_an_address_have_a_dry_run() {
    let Some(c) = cluster("address-dry-runs", 2) else { return };
    c.change("nodo1", "relevo vip add 172.31.0.120 --prefer nodo1.example.com --yes");
    let preview = |command: &str| {
        let before = c.ok("nodo1", "cibadmin -Q -o configuration");
        let text = c.ok("nodo1", &format!("{command} --dry-run"));
        assert_eq!(c.ok("nodo1", "cibadmin -Q -o configuration"), before);
        text
    };

    assert!(
        preview("relevo vip move 172.31.0.120 nodo2.example.com").contains("moves from nodo1.example.com")
    );
    assert!(preview("relevo vip remove 172.31.0.120").contains("stops on nodo1.example.com"));
    c.refused(
        "relevo what-if -- pcs constraint location CLUSTER_IP prefers nodo9",
        "does not appear to exist",
    );

    c.ok("nodo2", "touch /run/primary");
    let with_role =
        "relevo vip add 172.31.0.120 --prefer nodo1.example.com --require '/usr/bin/test -e /run/primary'";
    assert!(preview(with_role).contains("moves from nodo1.example.com"));

    c.change("nodo1", "relevo drain nodo1.example.com");
    assert!(preview("relevo drain nodo1.example.com --undo").contains("moves from nodo2.example.com"));
}
