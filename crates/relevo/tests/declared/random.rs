//! Applies seeded edits to an export, and compares each plan with the actions that the agents log.
//!
//! `RELEVO_SEEDS=N` runs N seeds.

use std::collections::BTreeSet;

use crate::common::dice::Dice;
use crate::common::{Cluster, cluster_with_recorder};

const NODES: [&str; 2] = ["nodo1", "nodo2"];
const ROUNDS: usize = 20;
const FIRST: &str = "
primitive r1 Recorder params hard=1 soft=1
primitive r2 Recorder params hard=2 soft=2
primitive r3 Recorder params hard=3 soft=3
primitive r4 Recorder params hard=4 soft=4
group g5 r1 r2
clone c6 r3
rsc_defaults resource-stickiness=10";

/// The words of each statement.
struct File(Vec<Vec<String>>);

impl File {
    fn exported(c: &Cluster) -> File {
        let mut file = File(Vec::new());
        for line in c.ok("nodo1", "relevo export").replace("\\\n", " ").lines() {
            file.add(line);
        }
        file
    }

    fn add(&mut self, line: &str) {
        self.0.push(line.split_whitespace().map(str::to_string).collect());
    }

    fn of_kinds(&self, kinds: &[&str]) -> Vec<&Vec<String>> {
        self.0.iter().filter(|words| kinds.contains(&words[0].as_str())).collect()
    }

    fn pick(&self, dice: &mut Dice, kinds: &[&str], is_top_level: bool) -> Option<String> {
        let is_member =
            |id: &String| self.of_kinds(&["group", "clone"]).iter().any(|words| words[2..].contains(id));
        let mut found = self.of_kinds(kinds);
        found.retain(|words| !(is_top_level && is_member(&words[1])));
        (!found.is_empty()).then(|| dice.pick(&found)[1].clone())
    }

    fn statement(&mut self, id: &str) -> &mut Vec<String> {
        self.0.iter_mut().find(|words| words[1] == id).unwrap()
    }

    /// Deletes an object and what cannot exist without it.
    fn delete(&mut self, id: &str) {
        self.0.retain(|words| words[1] != id);
        for group in self.0.iter_mut().filter(|words| words[0] == "group" && words.len() > 3) {
            group.retain(|word| word != id);
        }
        while let Some(user) = self.0.iter().find(|words| words.iter().any(|word| word == id)).cloned() {
            self.delete(&user[1]);
        }
    }

    /// `number` has not been used before. Returns `None` if the file has nothing to which the chosen edit applies.
    fn edit(&mut self, dice: &mut Dice, number: usize) -> Option<()> {
        const RESOURCES: &[&str] = &["primitive", "group", "clone"];
        let primitive = format!("primitive r{number} Recorder params hard={number} soft={number}");
        let edits =
            ["add", "add", "hard=", "soft=", "delete", "rename", "clone", "group", "insert", "place", "tie"];

        match dice.pick(&edits) {
            "add" => self.add(&primitive),
            name @ ("hard=" | "soft=") => {
                let id = self.pick(dice, &["primitive"], false)?;
                *self.statement(&id).iter_mut().find(|word| word.starts_with(name))? =
                    format!("{name}{number}");
            }
            "delete" => self.delete(&self.pick(
                dice,
                &[RESOURCES, &["location", "order", "colocation"]].concat(),
                false,
            )?),
            "rename" => {
                let id = self.pick(dice, RESOURCES, false)?;
                for word in self.0.iter_mut().flatten().filter(|word| **word == id) {
                    *word = format!("r{number}");
                }
            }
            kind @ ("clone" | "group") => {
                let id = self.pick(dice, &["primitive"], true)?;
                for word in self.0.iter_mut().flat_map(|words| &mut words[2..]).filter(|word| **word == id) {
                    *word = format!("c{number}");
                }
                self.add(&format!("{kind} c{number} {id}"));
            }
            "insert" => {
                let id = self.pick(dice, &["group"], false)?;
                self.statement(&id).insert(dice.pick(&[2, 3]), format!("r{number}"));
                self.add(&primitive);
            }
            "place" => {
                let id = self.pick(dice, RESOURCES, true)?;
                let score = dice.pick(&["500", "-inf"]);
                self.add(&format!("location l{number} {id} {score}: {}.example.com", dice.pick(&NODES)));
            }
            _ => {
                // A resource that no constraint names yet cannot close a loop.
                let first = self.pick(dice, RESOURCES, true)?;
                let then = self.pick(dice, RESOURCES, true)?;
                if first == then
                    || self.of_kinds(&["order", "colocation"]).iter().any(|words| words.contains(&then))
                {
                    return None;
                }
                self.add(&format!("order o{number} Mandatory: {first} {then}"));
                if dice.pick(&[true, false]) {
                    self.add(&format!("colocation t{number} inf: {then} {first}"));
                }
            }
        }
        Some(())
    }
}

/// The actions that the sentences of a plan announce, each as `RESOURCE ACTION NODE`.
fn planned(output: &str) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for line in output.lines() {
        let sentence = line.split(':').next().unwrap();
        let [resource, verb, places] = sentence.splitn(3, ' ').collect::<Vec<_>>()[..] else { continue };
        let (from, to) = places.split_once(" to ").unwrap_or((places, places));
        let actions: &[(&str, &str)] = match verb {
            "starts" => &[("start", to)],
            "stops" => &[("stop", from)],
            "moves" | "restarts" | "runs" => &[("stop", from), ("start", to)],
            "reloads" => &[("reload-agent", to)],
            _ => &[],
        };
        for (action, places) in actions {
            let nodes = NODES.into_iter().filter(|node| places.contains(node));
            all.extend(nodes.map(|node| format!("{resource} {action} {node}")));
        }
    }
    all
}

/// The actions since the last call.
fn performed(c: &Cluster) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for node in NODES {
        let log = c.ok(node, "cat /run/actions && : >/run/actions");
        all.extend(log.lines().map(|line| format!("{line} {node}")));
    }
    all
}

#[test]
fn the_plan_names_the_actions_that_follow() {
    let Some(c) = cluster_with_recorder("declared-random") else { return };
    c.ok("nodo1", "relevo export >/root/empty");

    for seed in 1..=std::env::var("RELEVO_SEEDS").map_or(1, |count| count.parse().unwrap()) {
        c.ok(
            "nodo1",
            &format!("relevo apply /root/empty --yes --prune && echo '{FIRST}' | relevo apply - --yes"),
        );
        performed(&c);

        let mut dice = Dice(seed);
        let mut numbers = 10..;
        let mut compared = 0;
        for round in 1..=ROUNDS {
            let mut file = File::exported(&c);
            for _ in 0..dice.pick(&[1, 2, 3]) {
                while file.edit(&mut dice, numbers.next().unwrap()).is_none() {}
            }

            let text: String = file.0.iter().map(|words| words.join(" ") + "\n").collect();
            let output =
                c.ok("nodo1", &format!("echo '{text}' | tee /root/file | relevo apply - --yes --prune"));
            c.settle();
            c.ok("nodo1", "relevo apply /root/file --check --prune");

            let actions = performed(&c);
            assert_eq!(planned(&output), actions, "seed {seed}, round {round}\n{text}\n{output}");
            compared += actions.len();
        }
        assert!(compared > 0, "seed {seed} caused no action");
    }
}
