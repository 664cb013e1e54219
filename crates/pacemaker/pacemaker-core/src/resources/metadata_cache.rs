//! Cache of agent metadata. An agent is queried once, and again when its file changes. Its operations wait meanwhile, so
//! that every result carries the digests that the scheduler needs.

use std::collections::{BTreeMap, VecDeque};

use base::Task;
use controller::metadata::Metadata;
use executor::history::Digests;
use executor::{Agent, Operation, OwnAgents, Report, Stamp};

/// Timeout of a `meta-data` action, in ms (as upstream).
const TIMEOUT_MS: u64 = 30_000;
/// Operations that may wait for metadata; more are run without.
const MAX_WAITING: usize = 10_000;

#[derive(Debug)]
struct Known {
    stamp: Option<Stamp>,
    /// `None` if the agent returned no usable metadata.
    metadata: Option<Metadata>,
}

/// Metadata of the agents of this node.
#[derive(Debug)]
pub(crate) struct MetadataCache {
    agents: Option<OwnAgents>,
    /// By provider and type.
    known: BTreeMap<(String, String), Known>,
    /// The same for built-in agents.
    own: BTreeMap<(String, String), Option<Metadata>>,
    /// File stamps of the agents that are being queried.
    asked: BTreeMap<(String, String), Option<Stamp>>,
    waiting: VecDeque<((String, String), Operation)>,
}

/// What to do with an operation.
#[derive(Debug)]
pub(crate) enum Admission {
    Run(Operation),
    /// Check the agent's file first; the operation waits.
    Stat(Agent),
    Wait,
}

impl MetadataCache {
    pub fn new(agents: Option<OwnAgents>) -> MetadataCache {
        MetadataCache {
            agents,
            known: BTreeMap::new(),
            own: BTreeMap::new(),
            asked: BTreeMap::new(),
            waiting: VecDeque::new(),
        }
    }

    /// Decides whether an operation can run now.
    pub fn admit(&mut self, operation: Operation) -> Admission {
        let same = |(_, waiting): &((String, String), Operation)| {
            waiting.resource == operation.resource && waiting.remote_node == operation.remote_node
        };
        // Operations on one resource stay in order.
        if let Some((key, _)) = self.waiting.iter().find(|waiting| same(waiting)) {
            let key = key.clone();
            self.waiting.push_back((key, operation));
            return Admission::Wait;
        }
        if !needs_metadata(&operation) || self.waiting.len() >= MAX_WAITING {
            return Admission::Run(operation);
        }
        let key = key(&operation.agent);
        if operation.agent.is_remote_connection() {
            self.own.entry(key).or_insert_with(|| Some(Metadata::of_remote_connection()));
            return Admission::Run(operation);
        }
        if let Some(agents) = self.agents.filter(|agents| (agents.is_instant)(&operation)) {
            let own = || (agents.metadata)(&operation.agent).as_deref().and_then(Metadata::read);
            self.own.entry(key).or_insert_with(own);
            return Admission::Run(operation);
        }
        if self.waiting.iter().any(|(asked, _)| *asked == key) {
            self.waiting.push_back((key, operation));
            return Admission::Wait;
        }
        // Only a start checks the file, so later operations use the same metadata as the start.
        if operation.task != Task::Start && self.known.contains_key(&key) {
            return Admission::Run(operation);
        }
        let agent = operation.agent.clone();
        self.waiting.push_back((key, operation));
        Admission::Stat(agent)
    }

    /// Handles an agent's file stamp. Returns what can run now: the waiting operations, or a `meta-data` action.
    pub fn handle_stamp(&mut self, agent: &Agent, stamp: Option<Stamp>) -> Vec<Operation> {
        let key = key(agent);
        if self.known.get(&key).is_some_and(|known| known.stamp == stamp) {
            return self.release(&key);
        }
        let question = Operation {
            resource: format!("{}:{}:{}", agent.class, key.0, key.1),
            agent: agent.clone(),
            task: "meta-data".into(),
            interval_ms: 0,
            timeout_ms: TIMEOUT_MS,
            start_delay_ms: 0,
            parameters: Vec::new(),
            transition_key: String::new(),
            target_rc: 0,
            is_instant: false,
            remote_node: None,
        };
        self.asked.insert(key, stamp);
        vec![question]
    }

    /// Handles the result of a `meta-data` action; returns the operations that were waiting for it.
    pub fn answered(&mut self, report: &Report) -> Vec<Operation> {
        let agent = &report.operation.agent;
        let text =
            report.finish.as_ref().filter(|finish| finish.rc == 0).map(|finish| finish.output.as_str());
        let key = key(agent);
        let stamp = self.asked.remove(&key).flatten();
        self.known.insert(key.clone(), Known { stamp, metadata: text.and_then(Metadata::read) });
        self.release(&key)
    }

    fn release(&mut self, asked: &(String, String)) -> Vec<Operation> {
        let (free, waiting): (VecDeque<_>, VecDeque<_>) =
            std::mem::take(&mut self.waiting).into_iter().partition(|(key, _)| key == asked);
        self.waiting = waiting;
        free.into_iter().map(|(_, operation)| operation).collect()
    }

    fn metadata_of(&self, operation: &Operation) -> Option<&Metadata> {
        let key = key(&operation.agent);
        let metadata = match operation.agent.is_remote_connection()
            || self.agents.is_some_and(|agents| (agents.is_instant)(operation))
        {
            true => self.own.get(&key).and_then(Option::as_ref),
            false => self.known.get(&key).and_then(|known| known.metadata.as_ref()),
        };
        metadata.filter(|_| needs_metadata(operation))
    }

    /// Maps a reload to the action that the agent supports. The DC requests `reload-agent`, which many agents lack; an older
    /// DC requests `reload`.
    pub fn name_reload(&self, operation: &mut Operation) {
        if matches!(operation.task, Task::Reload | Task::ReloadAgent) {
            let action = self.metadata_of(operation).map_or("reload-agent", Metadata::reload_action);
            operation.task = action.into();
        }
    }

    /// Digests of an operation's parameters.
    pub fn digests(&self, operation: &Operation) -> Digests {
        match self.metadata_of(operation) {
            Some(metadata) => metadata.digests(&operation.parameters, operation.interval_ms),
            None => Digests::of(&operation.parameters, operation.interval_ms),
        }
    }
}

fn key(agent: &Agent) -> (String, String) {
    (agent.provider.clone().unwrap_or_else(|| "heartbeat".into()), agent.kind.clone())
}

/// Metadata is not needed for agents without parameters, or for operations that leave nothing running.
fn needs_metadata(operation: &Operation) -> bool {
    operation.agent.class == "ocf" && operation.task != Task::Stop && operation.task != Task::MetaData
}

#[cfg(test)]
mod tests {
    use executor::{Finish, FinishStatus};

    use super::*;

    fn order(resource: &str, name: &str) -> Operation {
        let order = xml::Document::parse(&format!(
            "<rsc_op operation='{name}'><primitive id='{resource}' class='ocf' provider='none' type='Odd'/>\
             <attributes a='1'/></rsc_op>"
        ));
        Operation::read(order.unwrap().root_element()).unwrap()
    }

    fn told(admission: Admission) -> &'static str {
        match admission {
            Admission::Run(_) => "run",
            Admission::Stat(_) => "look",
            Admission::Wait => "wait",
        }
    }

    #[test]
    fn metadata_is_read_once_and_operations_keep_their_order() {
        let mut metadata_cache = MetadataCache::new(None);
        let Admission::Stat(agent) = metadata_cache.admit(order("a", "start")) else { panic!("not asked") };
        let file = Some((1, 2, 3));
        let question = metadata_cache.handle_stamp(&agent, file).remove(0);
        let others = [("a", "stop"), ("b", "monitor"), ("c", "stop")];
        assert_eq!(others.map(|(r, n)| told(metadata_cache.admit(order(r, n)))), ["wait", "wait", "run"]);
        let text =
            "<resource-agent><parameters><parameter name='a' private='1'/></parameters></resource-agent>";
        let finish = Finish { output: text.into(), ..Finish::new(FinishStatus::Done, 0, "") };
        let report = Report {
            operation: question,
            call_id: 1,
            finish: Some(finish),
            timed_out: false,
            cancelled: false,
            last_rc_change_s: 0,
            exec_ms: 0,
            queue_ms: 0,
        };
        let free = metadata_cache.answered(&report);
        let free: Vec<(&str, &str)> = free.iter().map(|o| (o.resource.as_str(), o.task.as_str())).collect();
        assert_eq!(free, [("a", "start"), ("a", "stop"), ("b", "monitor")]);
        assert_eq!(told(metadata_cache.admit(order("a", "monitor"))), "run");
        assert_eq!(told(metadata_cache.admit(order("a", "start"))), "look");
        let next = metadata_cache.handle_stamp(&agent, file);
        assert_eq!(next.iter().map(|o| o.task.as_str()).collect::<Vec<_>>(), ["start"], "the same file");
        assert_eq!(told(metadata_cache.admit(order("a", "start"))), "look");
        assert_eq!(
            metadata_cache.handle_stamp(&agent, Some((9, 2, 3)))[0].task,
            Task::MetaData,
            "an upgrade"
        );
        assert!(metadata_cache.digests(&order("a", "start")).secure.is_some());
        assert!(metadata_cache.digests(&order("a", "stop")).secure.is_none());

        let mut reload = order("a", "reload");
        metadata_cache.name_reload(&mut reload);
        assert_eq!(reload.task, Task::ReloadAgent, "asked for by an old DC");
    }
}
