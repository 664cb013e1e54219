//! Tests that feed the core its inputs directly: redaction in recordings, corrupt recordings, and the loss of Corosync.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use base::iso8601::Zone;
use controller::Age;
use executor::{Agent, Finish, FinishStatus, OwnAgents};
use pacemaker_core::recording::{Ending, Origin, Problem, Recorder, Replay, Step};
use pacemaker_core::{Config, Group, Identity, Input, Now, Output, Pacemaker, Request, Service, Start};
use xml::Document;

const NO_AGENTS: OwnAgents = OwnAgents { is_instant: |_| false, metadata: |_| None };
/// Strings that must not appear in any recording.
const SECRETS: [&str; 6] = ["Hunter2", "Plugh", "Tr0ub4dor", "S3same", "4711", "Xyzzy"];

fn now(ms: u64) -> Now {
    Now { ms, wall_s: 1_800_000_000, wall_ns: 5, age: Age { seconds: 0, nanoseconds: ms } }
}

/// The first of two nodes, with these resources.
fn parts(resources: &str) -> (Identity, Config, cib::State) {
    let nodes = vec![(NodeId(1), "n1".to_string()), (NodeId(2), "n2".to_string())];
    let identity = Identity { id: NodeId(1), name: "n1".into(), cluster_name: "c".into(), nodes };
    let config = Config {
        uuid: "life".into(),
        pid: 1,
        seed: 1,
        zone: Zone::Fixed(3600),
        start_state: None,
        action_limit: None,
        processors: 1,
        agents: None,
    };
    let cib = format!(
        "<cib crm_feature_set='3.19.0' validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0'>\
         <configuration><crm_config/><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
         <resources>{resources}</resources><constraints/></configuration><status/></cib>"
    );
    let lineage = cib::Lineage::default();
    (identity, config, cib::State { cib: Document::parse(&cib).unwrap(), lineage, base: None })
}

/// A daemon whose configuration has secrets, and its recording up to now.
struct Played {
    pacemaker: Pacemaker,
    recorder: Recorder,
    text: String,
}

impl Played {
    fn new() -> Played {
        let (identity, config, state) = parts(
            "<primitive id='db' class='ocf' provider='heartbeat' type='x'><instance_attributes id='db-a'>\
             <nvpair id='db-a-passwd' name='passwd' value='Hunter2'/><nvpair id='db-a-door' name='door' value='4711'/>\
             <nvpair id='db-a-port' name='port' value='3306'/></instance_attributes></primitive>",
        );
        let agent = Agent { class: "ocf".into(), provider: Some("heartbeat".into()), kind: "x".into() };
        let parameters = vec![("passwd".into(), "Hunter2".into()), ("port".into(), "3306".into())];
        let started = BTreeMap::from([("db".to_string(), Start { agent, parameters })]);
        let origin =
            Origin { now: now(1), identity: &identity, config: &config, state: &state, started: &started };
        let (recorder, text) = Recorder::start(&origin, BTreeSet::from(["door".to_string()]));
        let pacemaker = Pacemaker::new(now(1), identity, config, state, started);
        let mut played = Played { pacemaker, recorder, text };
        played.hear(2, Input::Start);
        let (name, user) = ("9".into(), "root".into());
        played.hear(3, Input::Connected { service: Service::CibReadWrite, conn: 1, name, uid: 0, user });
        played
    }

    fn hear(&mut self, ms: u64, input: Input) {
        self.text.push_str(&self.recorder.input(now(ms), &input));
        self.pacemaker.handle(now(ms), input);
        loop {
            let output = self.pacemaker.poll_output();
            self.text.push_str(&self.recorder.output(output.as_ref()).unwrap_or_default());
            if output.is_none() {
                return;
            }
        }
    }

    fn says(&mut self, ms: u64, group: Group, text: &str) {
        let content = Document::parse(text).unwrap();
        self.hear(ms, Input::Message { group, node: NodeId(2), from: "n2".into(), content });
    }
}

fn end(text: &str) -> Result<Ending, Problem> {
    let mut replay = Replay::new(text, NO_AGENTS)?;
    loop {
        if let Some(Step::End(ending)) = replay.step()? {
            return Ok(ending);
        }
    }
}

#[test]
fn secrets_are_redacted_everywhere() {
    let mut played = Played::new();
    // A client changes a password, and does not even name the parameter.
    let change = "<cib_command t='cib' cib_op='cib_modify' cib_callid='2' cib_callopt='4096' cib_section='resources'>\
                  <cib_calldata><nvpair id='db-a-passwd' value='Tr0ub4dor'/></cib_calldata></cib_command>";
    let message = Some(Document::parse(change).unwrap());
    let (service, conn) = (Service::CibReadWrite, 1);
    let request = Request { service, conn, id: 2, wants_response: true, message, groups: None };
    played.hear(4, Input::Request(request));
    // A patch, a resource action, and agent output.
    played.says(
        5,
        Group::Cib,
        "<cib_command cib_op='cib_apply_diff' digest='0'><diff format='2'><change operation='modify' \
         path='/cib/configuration/resources'><change-list><change-attr name='value' operation='set' value='S3same'/>\
         </change-list><change-result><nvpair id='p' name='api_key' value='S3same'/></change-result></change></diff>\
         </cib_command>",
    );
    played.says(
        6,
        Group::Controller,
        "<create_request_adv crm_task='lrm_invoke'><crm_xml><rsc_op operation='start' transition-key='3:1:0:u'>\
         <primitive id='db' class='ocf' provider='heartbeat' type='x'/><attributes passwd='Xyzzy' door='4711' options='vers=3,password=Plugh'/></rsc_op>\
         </crm_xml></create_request_adv>",
    );
    let finish = Finish::new(FinishStatus::Done, 1, "login with Xyzzy refused");
    played.hear(7, Input::OperationEnd { call_id: 1, finish });
    let (group, from, is_direct) = (Group::Controller, "n2".into(), true);
    played.hear(8, Input::Unreadable { group, from, is_direct, text: "<a p=Xyzzy".into() });
    for secret in SECRETS {
        let line = played.text.lines().find(|line| line.contains(secret));
        assert_eq!(line, None, "{secret} is there");
    }
    assert!(played.text.contains("3306"), "what is no secret helps to find the fault");
    assert_eq!(end(&played.text), Ok(Ending::Open), "{}", played.text);
}

#[test]
fn a_recording_that_cannot_be_played_says_where_and_why() {
    let whole = Played::new().text;
    assert_eq!(end(&whole), Ok(Ending::Open));
    assert_eq!(end(""), Err(Problem::Empty));
    for foreign in ["#!/bin/sh\n", "{\"a\":1}\n", "\n"] {
        assert_eq!(end(foreign), Err(Problem::Foreign), "{foreign}");
    }
    let newer = whole.replacen("\"relevo_recording\":1", "\"relevo_recording\":7", 1);
    assert!(matches!(end(&newer), Err(Problem::Version(7, _))));
    let lines: Vec<&str> = whole.lines().collect();
    let torn = format!("{}\n{}\n{}\n", lines[0], &lines[1][..20], lines[2]);
    assert!(matches!(end(&torn), Err(Problem::Damaged { line: 2, .. })));
    // A daemon that is killed while writing leaves an incomplete line.
    assert_eq!(end(whole.trim_end().trim_end_matches('}')), Ok(Ending::Cut(lines.len())));
    let full = format!("{whole}{}", Recorder::end("it is full"));
    assert_eq!(end(&full), Ok(Ending::Said("it is full".into())));
    let backwards = whole.replacen("\"time\":[3,", "\"time\":[1,", 1);
    assert!(matches!(end(&backwards), Err(Problem::Damaged { .. })));
}

#[test]
fn replay_finds_differences() {
    let mut played = Played::new();
    played.hear(10, Input::Membership { members: vec![NodeId(1)], quorate: true });
    let lines: Vec<&str> = played.text.lines().collect();
    let line = lines.iter().position(|line| line.starts_with("{\"wish\"")).unwrap();
    // The recording has a different output, more outputs, or fewer outputs than the current core.
    for then in [vec!["{\"wish\":\"dance\"}"], vec![lines[line], "{\"wish\":\"dance\"}"], vec![]] {
        let mut changed = lines.clone();
        changed.splice(line..=line, then.clone());
        let Ok(Ending::Differs(difference)) = end(&changed.join("\n")) else { panic!("not found: {then:?}") };
        assert!((line + 1..=line + 2).contains(&difference.line), "{difference:?} after {line}");
    }
}

/// A lab node in a two-node cluster with a fence device. The peer holds the virtual IP and loses power.
const POWER_CUT: &str = include_str!("recordings/power-cut");

#[test]
fn a_recording_of_an_earlier_release_shows_the_whole_failover() {
    let agents = OwnAgents { is_instant: |operation| operation.agent.kind == "IPaddr2", metadata: |_| None };
    let mut replay = Replay::new(POWER_CUT, agents).unwrap();
    let mut told = Vec::new();
    while let Some(step) = replay.step().unwrap() {
        match step {
            Step::Input { text, .. } => told.extend(text),
            Step::Effect(text) => told.push(text),
            Step::Log(_) => {}
            Step::End(Ending::Differs(difference)) => replay.continue_as_recorded(&difference),
            Step::End(ending) => assert_eq!(ending, Ending::Open),
        }
    }
    let first = |what: &str| {
        told.iter().position(|text| text.starts_with(what)).unwrap_or_else(|| panic!("{what}: {told:#?}"))
    };
    let lost = first("the members are [1]");
    let order = first("run fence agent fence_lab as 9: reboot");
    let (confirmed, start) = (first("fence agent 9 completes: Exited(0)"), first("run start of vip"));
    assert!(lost < order && order < confirmed && confirmed < start, "{lost} {order} {confirmed} {start}");
}

/// How many damaged recordings are played, unless `RELEVO_SEEDS` says otherwise.
const DAMAGED: u64 = 15;

#[test]
fn a_damaged_recording_is_played_or_refused() {
    let seeds = std::env::var("RELEVO_SEEDS").ok().and_then(|text| text.parse().ok()).unwrap_or(DAMAGED);
    for seed in 1..=seeds {
        let mut state = seed;
        let mut below = |limit: usize| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) as usize % limit
        };
        let mut lines: Vec<String> = POWER_CUT.lines().map(str::to_string).collect();
        for _ in 0..=below(6) {
            let (at, other) = (1 + below(lines.len() - 1), 1 + below(lines.len() - 1));
            match below(4) {
                0 => drop(lines.remove(at)),
                1 => lines.swap(at, other),
                2 => lines[at] = lines[other].clone(),
                _ => {
                    // Another digit: another node, number, time or result.
                    let digits = lines[at].match_indices(|c: char| c.is_ascii_digit());
                    let digits: Vec<usize> = digits.map(|(place, _)| place).collect();
                    let Some(place) = digits.get(below(digits.len().max(1))).copied() else { continue };
                    lines[at].replace_range(place..=place, &below(10).to_string());
                }
            }
        }
        let text = lines.join("\n");
        let agents =
            OwnAgents { is_instant: |operation| operation.agent.kind == "IPaddr2", metadata: |_| None };
        let Ok(replay) = Replay::new(&text, agents) else { continue };
        let mut replay = replay.in_spite_of_differences();
        println!("seed {seed}");
        while let Ok(Some(_)) = replay.step() {}
    }
}

/// A previous daemon on this node started resources; the current one has not joined yet.
#[test]
fn losing_corosync_before_joining_probes_local_resources() {
    let (identity, config, state) =
        parts("<primitive id='vip' class='ocf' provider='pacemaker' type='Dummy'/>");
    let mut pacemaker = Pacemaker::new(now(1), identity, config, state, BTreeMap::new());
    pacemaker.handle(now(1), Input::CorosyncLost);
    let mut outputs = std::iter::from_fn(|| pacemaker.poll_output());
    let cib = outputs.find_map(|output| match output {
        Output::Schedule { cib, .. } => Some(cib),
        _ => None,
    });
    let options = scheduler::Settings { now_s: 1_800_000_000, ..scheduler::Settings::default() };
    let decision = scheduler::schedule(cib.unwrap(), &options).unwrap();
    let graph = decision.graph_xml().to_text();
    assert!(graph.contains("operation_key=\"vip_monitor_0\""), "{graph}");
}
