//! A copy of a cluster on which things are tried, one after the other. `relevo what-if` and the dry runs of pcs work on one.

use std::collections::BTreeSet;
use std::sync::Arc;

use cib_model::iso8601::Zone;
use scheduler::{Cluster, Options, Variant, rf};
use xml::Document;

use super::{
    Foreseen, Injections, Kind, Places, Restarts, Supposed, at_rest, change, foresee, places, play, text,
};

#[derive(Debug)]
pub struct Trial {
    /// The state in which the cluster comes to rest when nothing is tried.
    before: Document,
    places_before: Places,
    state: Document,
    options: Options,
    /// What has stopped on the way: the last state does not show it.
    interrupted: Restarts,
    fenced: Vec<String>,
    left_running: Vec<(String, String)>,
}

/// What came of a trial.
#[derive(Debug)]
pub struct Outlook {
    pub supposed: Supposed,
    pub found: Foreseen,
    /// What is wrong with the fencing, where that matters.
    pub protection: Option<status::Protection>,
    /// Resources that are not managed, with the nodes that leave without stopping them.
    pub left_running: Vec<(String, String)>,
}

impl Outlook {
    /// All of it in sentences.
    pub fn lines(&self) -> Vec<String> {
        text::lines(self)
    }
}

impl Trial {
    /// `now_s` is the time in seconds since 1970 UTC.
    ///
    /// # Errors
    /// Here and below: when the document is no CIB.
    pub fn new(cib: Document, now_s: i64, zone: Zone) -> Result<Trial, String> {
        let before = at_rest(cib, now_s, zone)?;
        let options = Options { now_s, zone, ..Options::default() };
        let places_before = places(&Cluster::unpack(&before, &options));
        let (state, interrupted) = (before.clone(), Restarts::new());
        Ok(Trial {
            before,
            places_before,
            state,
            options,
            interrupted,
            fenced: Vec::new(),
            left_running: Vec::new(),
        })
    }

    pub fn cib(&self) -> &Document {
        &self.state
    }

    pub fn cluster(&self) -> Cluster {
        Cluster::unpack(&self.state, &self.options)
    }

    /// Goes on with a changed CIB.
    pub fn replace(&mut self, cib: Document) {
        self.state = cib;
    }

    /// Lets things happen, and the cluster do all that follows from them. Tells whether anything has stopped by that.
    ///
    /// # Errors
    /// Also when what is to happen names something that is not there.
    pub fn settle(&mut self, injections: Injections) -> Result<bool, String> {
        let was = places(&self.cluster());
        let played = play(Arc::new(self.state.clone()), injections, self.options.now_s, self.options.zone)?;
        self.state = Arc::unwrap_or_clone(played.state);
        self.fenced.extend(played.fenced);
        let is = places(&self.cluster());
        let stopped = was.into_iter().map(|(resource, nodes)| {
            let is_gone = |node: &String| is.get(&resource).is_none_or(|nodes| !nodes.contains_key(node));
            let nodes: BTreeSet<String> = nodes.into_keys().filter(is_gone).collect();
            (resource, nodes)
        });
        let mut has_stopped = false;
        for (resource, nodes) in stopped.chain(played.restarted) {
            has_stopped |= !nodes.is_empty();
            self.interrupted.entry(resource).or_default().extend(nodes);
        }
        Ok(has_stopped)
    }

    /// Nodes hand over what they run, and then they go.
    ///
    /// # Errors
    /// As [`Trial::settle`].
    pub fn leave(&mut self, nodes: Vec<String>, has_quorum: bool) -> Result<(), String> {
        let states = self.state.root_element().child("status").into_iter().flat_map(|all| all.children());
        let leaving = states.filter(|state| nodes.iter().any(|node| state.attr("uname") == Some(node)));
        for state in leaving.map(|state| state.id()).collect::<Vec<_>>() {
            // They take it with them when they go.
            let own = self.state.child(state, "transient_attributes");
            let own = own.unwrap_or_else(|| self.state.append(state, "transient_attributes"));
            let set = self.state.append_with(own, "instance_attributes", &[("id", "leaving")]);
            self.state.append_with(set, "nvpair", &[("id", "leaves"), ("name", "standby"), ("value", "on")]);
        }
        self.settle(Injections::default())?;
        let cluster = self.cluster();
        for rsc in cluster.rscs.iter().filter(|rsc| rsc.variant == Variant::Primitive && !rsc.is(rf::MANAGED))
        {
            let on = rsc.active_nodes.iter().map(|node| cluster.node_name(*node).to_string());
            self.left_running
                .extend(on.filter(|node| nodes.contains(node)).map(|node| (rsc.xml_id.to_string(), node)));
        }
        let quorum = (!has_quorum).then(|| "0".to_string());
        self.settle(Injections { quorum, node_down: nodes, ..Injections::default() }).map(drop)
    }

    /// Nodes join. Only their engines know their votes: where there is no quorum yet, each has one.
    ///
    /// # Errors
    /// As [`Trial::settle`].
    pub fn join(&mut self, nodes: Vec<String>) -> Result<(), String> {
        let cluster = self.cluster();
        let full = || cluster.nodes.iter().filter(|node| !node.is_remote);
        let there =
            full().filter(|node| node.online || nodes.iter().any(|name| **name == *node.name)).count();
        let quorum = (there * 2 > full().count()).then(|| "1".to_string());
        self.settle(Injections { quorum, node_up: nodes, ..Injections::default() }).map(drop)
    }

    /// Takes away the failures of primitives on nodes, where `is_meant` says so of the two. What runs well is found running
    /// again, all else stopped.
    pub fn forgive(&mut self, is_meant: impl Fn(&str, &str) -> bool) {
        let cluster = self.cluster();
        let sound =
            cluster.rscs.iter().filter(|rsc| rsc.variant == Variant::Primitive && !rsc.is(rf::FAILED));
        let running: BTreeSet<(&str, &str)> = sound
            .flat_map(|rsc| rsc.active_nodes.iter().map(|node| (&*rsc.xml_id, cluster.node_name(*node))))
            .collect();
        let mut forgotten = Vec::new();
        for state in self.state.root_element().child("status").into_iter().flat_map(|all| all.children()) {
            let node = state.attr("uname").unwrap_or_default();
            for element in state.descendants() {
                let is_history = element.name() == "lrm_resource";
                let name = match is_history {
                    true => element.attr("id"),
                    false => element.attr("name").and_then(|name| name.strip_prefix("fail-count-")),
                };
                let id = name.and_then(|name| name.split([':', '#']).next());
                if id.is_some_and(|id| is_meant(id, node) && !(is_history && running.contains(&(id, node)))) {
                    forgotten.push(element.id());
                }
            }
        }
        forgotten.into_iter().for_each(|element| self.state.remove(element));
    }

    /// Plays what is supposed on top of it all, and compares the end with the beginning.
    ///
    /// # Errors
    /// Also when a node or a resource is not there.
    pub fn finish(self, supposed: Supposed) -> Result<Outlook, String> {
        scheduler::check_input(&self.state).map_err(|error| error.to_string())?;
        let lacking = |cluster: &Cluster| status::protection(cluster).filter(|found| found.remedy.is_some());
        let was_lacking = lacking(&Cluster::unpack(&self.before, &self.options));
        // What is wrong with the fencing matters when a node is lost, and when a command has made it wrong.
        let protection = lacking(&self.cluster())
            .filter(|lacks| !supposed.lost.is_empty() || was_lacking.as_ref() != Some(lacks));
        let mut found = foresee(&self.before, self.state, &supposed, self.options.now_s, self.options.zone)?;
        found.fenced.splice(0..0, self.fenced);
        for (resource, mut nodes) in self.interrupted {
            let told = || found.changes.iter().filter(|change| change.resource == resource);
            let ran = self.places_before.get(&resource);
            nodes.retain(|node| {
                let is_told = told().any(|change| match change.kind {
                    Kind::Restart => change.to.contains(node),
                    Kind::Stop | Kind::Move => change.from.contains(node),
                    _ => false,
                });
                !is_told && ran.is_some_and(|ran| ran.contains_key(node))
            });
            if !nodes.is_empty() {
                found.changes.push(change(&resource, Kind::Restart, Vec::new(), nodes.into_iter().collect()));
            }
        }
        let is_left = |resource: &String| self.left_running.iter().any(|(left, _)| left == resource);
        found.changes.retain(|change| !(change.kind == Kind::Stop && is_left(&change.resource)));
        Ok(Outlook { supposed, found, protection, left_running: self.left_running })
    }
}
