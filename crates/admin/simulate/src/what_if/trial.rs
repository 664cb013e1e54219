//! A copy of the cluster to which changes are applied one after another. Every preview is the result of one.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use base::Task;
use base::iso8601::Zone;
use cib_model::nvset::{self, SetKind};
use cib_model::resource::Resource;
use cib_model::{constraint, status as cib_status, vip};
use scheduler::{ClusterState, Role, Schedule, Settings};
use xml::Document;

use super::{
    Change, Error, Injections, Kind, LiveQuorum, Passing, Places, Prediction, Scenario, Until, keeps_quorum,
    node_named, places, play, predict_after, primitive_states, redefined, resource_named, text,
};
use crate::ties::{self, Untied};
use crate::why::ReasonKind;
use crate::writers::{self, Writers};

#[derive(Debug)]
pub struct Trial {
    /// The state in which the cluster settles without any change.
    before: Arc<Stage>,
    state: Arc<Stage>,
    /// The schedule for `state`, if it is known to have no action. Most of the time of a preview goes into scheduling.
    idle: Option<Schedule>,
    options: Settings,
    passing: Passing,
    writers: Writers,
    fenced: Vec<String>,
    left_running: Vec<(String, String)>,
}

/// A CIB, which is read at most once.
#[derive(Debug)]
struct Stage {
    cib: Arc<Document>,
    cluster: OnceLock<Arc<ClusterState>>,
}

impl Stage {
    /// A schedule without actions has read it already.
    fn of(cib: Arc<Document>, idle: Option<&Schedule>) -> Arc<Stage> {
        let cluster = idle.map_or_else(OnceLock::new, |idle| Arc::new(idle.state.clone()).into());
        Arc::new(Stage { cib, cluster })
    }

    fn cluster(&self, options: &Settings) -> Arc<ClusterState> {
        self.cluster.get_or_init(|| Arc::new(ClusterState::read(self.cib.clone(), options))).clone()
    }
}

/// The result of a trial.
#[derive(Debug, Default)]
pub struct Outlook {
    pub scenario: Scenario,
    pub found: Prediction,
    /// A fencing problem, if it is relevant.
    pub protection: Option<status::Protection>,
    /// Unmanaged resources, with the nodes that leave without stopping them.
    pub left_running: Vec<(String, String)>,
    /// The primitives that only support a virtual IP.
    pub helpers: BTreeSet<String>,
    /// The pairs of primaries that the change leaves untied, or whose dependent it stops by separating them.
    pub untied: Vec<Untied>,
    /// The ids of the constraints that are deleted with a resource, except for those that `relevo vip` maintains.
    pub deleted_constraints: Vec<String>,
}

impl Outlook {
    /// The changes, without those in which a helper merely follows its virtual IP or its node.
    pub fn shown_changes(&self) -> Vec<&Change> {
        let changes = &self.found.changes;
        let is_helper = |it: &Change| self.helpers.contains(&it.resource);
        let affects_service = !changes.iter().all(is_helper);
        let follows = |it: &Change| {
            let is_intended = it.obstacle.as_ref().is_none_or(|reason| reason.kind == ReasonKind::Removed);
            affects_service || (matches!(it.kind, Kind::Start | Kind::Stop) && is_intended)
        };
        changes.iter().filter(|it| !(is_helper(it) && follows(it))).collect()
    }

    /// The sentences that follow the changes: detours, lasting consequences, and what cannot be known.
    pub fn remarks(&self) -> Vec<base::Text> {
        text::remarks(self)
    }

    /// The result as sentences.
    pub fn lines(&self) -> Vec<String> {
        text::lines(self)
    }
}

impl Trial {
    /// `now_s` is the Unix time.
    ///
    /// # Errors
    /// If the document is not a CIB. The same applies to the other methods.
    pub fn new(cib: Document, now_s: i64, zone: Zone) -> Result<Trial, Error> {
        Trial::with_writers(cib, Settings { now_s, zone, ..Settings::default() }, Writers::default())
    }

    /// A trial in which a check that starts has no result, instead of being taken to pass. The secrets of the CIB may be masked.
    pub(crate) fn without_assumptions(cib: Document, now_s: i64, zone: Zone) -> Result<Trial, Error> {
        let mut writers = Writers::default();
        writers.assumes_nothing = true;
        Trial::with_writers(cib, Settings { now_s, zone, sanitized: true, ..Settings::default() }, writers)
    }

    fn with_writers(cib: Document, options: Settings, mut writers: Writers) -> Result<Trial, Error> {
        let played = play(Arc::new(cib), Injections::default(), &mut writers, Until::Rest, &options)?;
        let state = Stage::of(played.state, played.idle.as_ref());
        Ok(Trial {
            before: state.clone(),
            state,
            idle: played.idle,
            options,
            passing: Passing::default(),
            writers,
            fenced: Vec::new(),
            left_running: Vec::new(),
        })
    }

    pub fn cib(&self) -> &Document {
        &self.state.cib
    }

    pub fn cluster(&self) -> Arc<ClusterState> {
        self.state.cluster(&self.options)
    }

    fn set(&mut self, cib: Document) {
        self.state = Stage::of(Arc::new(cib), None);
        self.idle = None;
    }

    /// Continues with a changed CIB.
    pub fn replace(&mut self, cib: Document) {
        let former = self.state.cib.clone();
        self.set(cib);
        let failed = failed_resources(&former);
        if failed.is_empty() {
            return;
        }

        // The cluster forgets the failures of a resource whose definition has changed, and a simulated transition does not.
        let redefined = redefined(&former, self.cib(), &self.options);
        if failed.iter().any(|(id, _)| redefined.contains_key(*id)) {
            self.clear_failures(|id, node| redefined.contains_key(id) && failed.contains(&(id, node)));
        }
    }

    /// Injects the events and runs all resulting transitions.
    ///
    /// # Errors
    /// Also if an event names something that does not exist.
    pub fn settle(&mut self, injections: Injections) -> Result<(), Error> {
        self.run(injections, Until::Rest)
    }

    /// Runs the transitions for which a command would wait. Unlike [`Trial::settle`], it lets no delay of a node attribute
    /// pass, so the command's next step may still withdraw that change.
    ///
    /// # Errors
    /// If the document is not a CIB.
    pub fn wait(&mut self) -> Result<(), Error> {
        self.run(Injections::default(), Until::Idle)
    }

    fn run(&mut self, injections: Injections, until: Until) -> Result<(), Error> {
        let awaits_writes = until == Until::Rest && self.writers.has_late_writes();
        if self.idle.is_some() && !injections.any() && !awaits_writes {
            return Ok(());
        }

        let before_events = injections.any().then(|| places(&self.cluster()));
        let mut played = play(self.state.cib.clone(), injections, &mut self.writers, until, &self.options)?;
        let was = before_events.or(played.first_places).unwrap_or_default();
        self.state = Stage::of(played.state, played.idle.as_ref());
        self.idle = played.idle;
        self.fenced.extend(played.fenced);

        let cluster = self.cluster();
        let is = places(&cluster);
        if until == Until::Idle {
            for (resource, from, to) in switchovers(&was, &is) {
                let mut cib = self.cib().clone();
                writers::pass_on_score(&cluster, &mut cib, resource, from, to);
                self.set(cib);
            }
        }

        for (resource, nodes) in was {
            let is_gone = |node: &String| is.get(&resource).is_none_or(|nodes| !nodes.contains_key(node));
            played
                .passing
                .stopped
                .extend(nodes.into_keys().filter(is_gone).map(|node| (resource.clone(), node)));
        }

        self.passing.extend(played.passing);
        Ok(())
    }

    /// Whether an action has had to wait for a loop of orderings.
    pub fn is_stalled(&self) -> bool {
        !self.passing.stalled.is_empty()
    }

    /// Shuts these nodes down cleanly: their resources move away first.
    ///
    /// # Errors
    /// As [`Trial::settle`].
    pub fn leave(&mut self, nodes: Vec<String>, has_quorum: bool) -> Result<(), Error> {
        let mut cib = self.cib().clone();
        let states = cib.root_element().child("status").into_iter().flat_map(|all| all.children());
        let leaving = states.filter(|state| nodes.iter().any(|node| state.attr("uname") == Some(node)));
        for state in leaving.map(|state| state.id()).collect::<Vec<_>>() {
            // A transient attribute disappears when the node leaves.
            let own = cib.child(state, "transient_attributes");
            let own = own.unwrap_or_else(|| cib.append(state, "transient_attributes"));
            let set = cib.append_with(own, SetKind::Instance.element(), &[("id", "leaving")]);
            nvset::append_pair(&mut cib, set, "leaves", "standby", "on");
        }
        self.set(cib);
        self.settle(Injections::default())?;
        let cluster = self.cluster();
        for (rsc, observed) in primitive_states(&cluster).filter(|(_, observed)| !observed.managed) {
            let on = observed.active_on.iter().map(|node| cluster.node_name(*node).to_string());
            self.left_running.extend(
                on.filter(|node| nodes.contains(node)).map(|node| (rsc.configured_id().to_string(), node)),
            );
        }
        let quorum = (!has_quorum).then(|| "0".to_string());
        self.settle(Injections { quorum, node_down: nodes, ..Injections::default() })
    }

    /// Brings these nodes up. Their votes are unknown, so each counts as one if there is no quorum yet.
    ///
    /// # Errors
    /// As [`Trial::settle`].
    pub fn join(&mut self, nodes: Vec<String>) -> Result<(), Error> {
        let cluster = self.cluster();
        let full = || cluster.config.nodes.enumerate().filter(|(_, node)| node.is_cluster_node());
        let there = full()
            .filter(|(index, node)| {
                cluster.node_state(*index).online || nodes.iter().any(|name| **name == *node.name)
            })
            .count();
        let quorum = (there * 2 > full().count()).then(|| "1".to_string());
        self.settle(Injections { quorum, node_up: nodes, ..Injections::default() })
    }

    /// Clears the failures of the (primitive, node) pairs that `is_meant` selects. Healthy resources are then found running,
    /// and all others stopped.
    pub fn clear_failures(&mut self, is_meant: impl Fn(&str, &str) -> bool) {
        let cluster = self.cluster();
        let healthy = primitive_states(&cluster).filter(|(_, observed)| !observed.failed);
        let running: BTreeSet<(&str, &str)> = healthy
            .flat_map(|(rsc, observed)| {
                observed.active_on.iter().map(|node| (rsc.configured_id().as_str(), cluster.node_name(*node)))
            })
            .collect();
        let mut cib = self.cib().clone();
        let mut forgotten = Vec::new();
        for state in cib.root_element().child("status").into_iter().flat_map(|all| all.children()) {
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
        forgotten.into_iter().for_each(|element| cib.remove(element));
        self.set(cib);
    }

    /// Cleans up a resource together with its group or clone, or all resources.
    ///
    /// # Errors
    /// If the resource does not exist.
    pub fn clean_up(&mut self, id: Option<&str>) -> Result<(), Error> {
        let cluster = self.cluster();
        let mut parts = Vec::new();
        if let Some(id) = id {
            parts.extend(cluster.config.primitives(cluster.config.outermost(resource_named(&cluster, id)?)));
        }
        self.clear_failures(|own, _| {
            id.is_none() || parts.iter().any(|part| cluster.resource(*part).configured_id().as_str() == own)
        });
        Ok(())
    }

    /// Continues with `moved`, which has a new move constraint, lets the resource move, and removes that constraint again.
    /// The resource may then move back.
    pub(crate) fn move_temporarily(&mut self, moved: Document) -> Result<(), Error> {
        let constraints = |cib: &Document| -> Vec<_> {
            let all = cib.root_element().path(&["configuration", "constraints"]).into_iter();
            all.flat_map(|all| all.children()).map(|one| (one.id(), cib.node_to_text(one.id()))).collect()
        };
        let known: BTreeSet<String> = constraints(self.cib()).into_iter().map(|(_, text)| text).collect();
        self.set(moved);
        self.wait()?;

        let mut cib = self.cib().clone();
        for (id, text) in constraints(&cib) {
            if !known.contains(&text) {
                cib.remove(id);
            }
        }
        self.set(cib);
        Ok(())
    }

    /// Like [`Trial::finish`], but first resolves the names of the lost nodes and works out whether quorum is kept.
    ///
    /// # Errors
    /// As [`Trial::finish`].
    pub fn finish_with_loss(
        self,
        mut scenario: Scenario,
        live: Option<LiveQuorum<'_>>,
    ) -> Result<Outlook, Error> {
        scheduler::check_input(self.cib())?;
        let cluster = self.cluster();
        for name in &mut scenario.lost {
            *name = node_named(&cluster, name)?.to_string();
        }
        scenario.keeps_quorum = keeps_quorum(&cluster, &scenario.lost, live);
        self.finish(scenario)
    }

    /// Simulates the given events last, and compares the final state with the initial one.
    ///
    /// # Errors
    /// Also if a node or resource does not exist.
    pub fn finish(self, scenario: Scenario) -> Result<Outlook, Error> {
        scheduler::check_input(self.cib())?;
        let lacking =
            |cluster: &ClusterState| status::protection(cluster).filter(|found| found.remedy.is_some());
        let before = self.before.cluster(&self.options);
        let after = self.cluster();
        let was_lacking = lacking(&before);
        // A fencing problem is relevant if a node is lost, or if the change has introduced it.
        let protection =
            lacking(&after).filter(|lacks| !scenario.lost.is_empty() || was_lacking.as_ref() != Some(lacks));
        let helpers = &vip::helpers(&self.before.cib) | &vip::helpers(self.cib());
        let deleted_constraints = deleted_constraints(&self.before.cib, self.cib());
        let were_untied = ties::untied_in(&before);
        let mut untied = ties::untied_in(&after);

        let mut found = predict_after(
            self.passing,
            self.writers,
            &before,
            self.state.cib.clone(),
            self.idle,
            &scenario,
            &self.options,
        )?;
        found.fenced.splice(0..0, self.fenced);
        let is_left = |resource: &String| self.left_running.iter().any(|(left, _)| left == resource);
        found.changes.retain(|change| !(change.kind == Kind::Stop && is_left(&change.resource)));

        let obstacles = || found.changes.iter().filter_map(|change| change.obstacle.as_ref());
        untied.retain(|pair| !were_untied.contains(pair) || obstacles().any(|it| pair.explains(&it.kind)));
        let left_running = self.left_running;
        Ok(Outlook { scenario, found, protection, left_running, helpers, untied, deleted_constraints })
    }
}

/// Each resource whose primary has been demoted and keeps running, with that node and the node of the new primary.
fn switchovers<'a>(was: &'a Places, is: &'a Places) -> Vec<(&'a str, &'a str, &'a str)> {
    let mut found = Vec::new();
    for (resource, present) in is {
        let was_primary = |node: &str| was.get(resource).and_then(|on| on.get(node)) == Some(&Role::Promoted);
        let demoted = present.iter().filter(|(node, role)| **role != Role::Promoted && was_primary(node));
        let promoted = present.iter().filter(|(node, role)| **role == Role::Promoted && !was_primary(node));
        found.extend(demoted.zip(promoted).map(|((from, _), (to, _))| (&**resource, &**from, &**to)));
    }
    found
}

/// Each primitive with each node on which its start or monitor has failed.
fn failed_resources(cib: &Document) -> BTreeSet<(&str, &str)> {
    let mut failed = BTreeSet::new();
    for node in cib_status::nodes(cib) {
        for history in node.histories() {
            let mut failures = history.records().filter(|it| it.is_last_failure());
            if failures.any(|it| matches!(it.task(), Some(Task::Start | Task::Monitor))) {
                failed.extend(history.id().zip(node.name()));
            }
        }
    }
    failed
}

fn deleted_constraints(before: &Document, after: &Document) -> Vec<String> {
    let constraints: BTreeSet<&str> = constraint::all(after).map(|one| one.id()).collect();
    let resources: BTreeSet<&str> = Resource::all(after).map(Resource::id).collect();
    let deleted: BTreeSet<&str> =
        Resource::all(before).map(Resource::id).filter(|id| !resources.contains(id)).collect();

    let gone = constraint::all(before).filter(|one| !constraints.contains(one.id()));
    let taken = gone.filter(|one| one.resources().any(|id| deleted.contains(id)));
    taken.map(|one| one.id().to_string()).filter(|id| !id.starts_with(vip::CONSTRAINT_PREFIX)).collect()
}
