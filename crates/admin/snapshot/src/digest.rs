//! Arranges the present findings in blocks: one for each service, group or chain of dependents.
//!
//! A block says what is wrong, why, and what to do next. It takes nothing from an incident but a reference to it, and the
//! configuration change that preceded it. This is the only diagnosis: `--check`, `relevo why` and alerts quote these blocks.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use event_log::diagnosis::Block;
use event_log::incident::{Incident, Place, Unserved, Verdict};
use health::{Diagnosed, Level, Origin, Problem, Reason};
use status::Remedy;
use wording::{Describe, Services, Summary, block};

use crate::{Code, Failure, Finding, Observation, Severity, Snapshot, evidence};

/// The most causes and steps that a block shows.
const CAUSES_MAX: usize = 5;
const STEPS_MAX: usize = 3;

/// One block of a screen.
#[derive(Debug)]
pub struct Topic<'a> {
    pub severity: Severity,
    /// What is wrong.
    pub title: Summary,
    /// The title says no more than which services do not work.
    is_outage: bool,
    /// Those of the health that it shows.
    pub problems: Vec<&'a Problem>,
    /// Why, beginning with what agents and checks have reported.
    pub causes: Vec<Observation>,
    /// The latest of the failed operations among the causes, with the id of its resource.
    pub failure: Option<(&'a str, &'a Failure)>,
    /// One for each fault that needs a repair.
    pub steps: Vec<Remedy>,
    /// The finding with the first step.
    pub lead: Option<&'a Finding>,
    /// The most severe of the open incidents that record its problems.
    pub incident: Option<&'a Incident>,
    /// It states a fact of the configuration that needs no action.
    pub is_remark: bool,
}

impl Topic<'_> {
    fn new(severity: Severity, title: Summary) -> Self {
        Topic {
            severity,
            title,
            is_outage: false,
            problems: Vec::new(),
            causes: Vec::new(),
            failure: None,
            steps: Vec::new(),
            lead: None,
            incident: None,
            is_remark: false,
        }
    }

    /// Whether it is only a risk, which does not lower the health.
    pub fn is_warning(&self) -> bool {
        self.severity == Severity::Notice
    }

    /// The topic in words.
    pub fn block(&self) -> Block {
        let mut block = Block {
            title: self.title.describe(),
            is_urgent: self.severity >= Severity::Serious,
            is_outage: self.is_outage,
            causes: self.causes.iter().take(CAUSES_MAX).map(Observation::to_cause).collect(),
            omitted_causes: self.causes.len().saturating_sub(CAUSES_MAX),
            failure: self.failure.map(|(id, it)| (id.into(), it.node.clone())),
            steps: self.steps.iter().map(block::step).collect(),
            last_resort: self.lead.and_then(|it| it.last_resort.as_ref()).map(block::step),
            marks: self.causes.iter().filter_map(Observation::mark).collect(),
            errors: self.failure.map(|(_, it)| it.stderr.clone()).unwrap_or_default(),
            change: self.incident.and_then(Incident::suspect_change).cloned(),
            ..Block::default()
        };
        block.add_problems(&self.problems);
        block
    }
}

/// Findings that have one of these in common are one block.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Tie<'a> {
    /// Resources that groups, colocations or orderings connect. The faults of those that work cause no outage, and stay apart.
    Family {
        number: usize,
        is_working: bool,
    },
    AbsentNode(&'a str),
    Quorum,
}

impl Snapshot {
    /// The blocks of the status and the overview, the most severe first.
    pub fn digest(&self) -> Vec<Topic<'_>> {
        let mut groups: Vec<(BTreeSet<Tie<'_>>, Vec<&Finding>)> = Vec::new();
        for finding in self.distinct_findings() {
            let mut ties = self.ties(finding);
            let mut members = Vec::new();
            let related: Vec<_> = groups.extract_if(.., |(other, _)| !other.is_disjoint(&ties)).collect();
            for (other_ties, other_members) in related {
                ties.extend(other_ties);
                members.extend(other_members);
            }
            members.push(finding);
            groups.push((ties, members));
        }

        let mut topics: Vec<_> = groups.into_iter().filter_map(|(_, members)| self.topic(members)).collect();
        topics.extend(self.barred_resources());
        topics.sort_by_key(|it| (Reverse(it.severity), it.is_remark));
        topics
    }

    /// The blocks that lower the health.
    pub(crate) fn diagnosis(&self) -> Vec<Diagnosed> {
        let mut all = Vec::new();
        for mut topic in self.digest().into_iter().filter(|it| !it.problems.is_empty()) {
            topic.causes.retain(|it| !it.is_fleeting());
            all.push(Diagnosed {
                problems: topic.problems.iter().copied().cloned().collect(),
                block: topic.block(),
            });
        }
        all
    }

    /// The incidents to which no block refers. Those that have ended are of interest only while nothing else is wrong.
    pub fn other_incidents(&self) -> impl Iterator<Item = &Incident> {
        let is_quiet = self.findings.iter().all(|it| it.problems.is_empty());
        self.incidents.iter().filter(move |incident| {
            if incident.is_open() {
                !self.findings.iter().any(|it| it.is_part_of(incident))
            } else {
                is_quiet
            }
        })
    }

    /// The problems that would lower the health if they were not silenced.
    pub fn silenced_problems(&self) -> impl Iterator<Item = &Finding> {
        self.silenced_findings.iter().filter(|it| !it.problems.is_empty())
    }

    fn ties<'a>(&self, finding: &'a Finding) -> BTreeSet<Tie<'a>> {
        let mut ties = BTreeSet::new();
        if finding.severity == Severity::Notice {
            return ties;
        }

        // An absent node or a standby costs every service its redundancy, which does not relate their own faults.
        for problem in finding.problems.iter().filter(|it| it.origin != Origin::Expected) {
            let Some(id) = &problem.resource else { continue };
            let owner = self.health.primitives.get(id).filter(|it| !it.is_service).map_or(id, |it| &it.owner);
            let is_working = self.health.services.get(owner) <= Some(&Level::Degraded);
            ties.extend(self.health.relations.family(id).map(|number| Tie::Family { number, is_working }));
        }
        ties.extend(finding.awaited_node().map(Tie::AbsentNode));
        if finding.code == Code::Fencing {
            ties.insert(Tie::AbsentNode(&finding.subject));
        }
        if self.lacks_quorum() && matches!(finding.code, Code::NoQuorum | Code::Fencing) {
            ties.insert(Tie::Quorum);
        }
        ties
    }

    fn topic<'a>(&'a self, mut findings: Vec<&'a Finding>) -> Option<Topic<'a>> {
        let urgency = |own: &Problem| self.health.problems.iter().position(|it| it.is_like(own));
        findings.sort_by_cached_key(|finding| {
            let rank = finding.problems.iter().filter_map(urgency).min();
            (finding.code != Code::NoQuorum, rank.unwrap_or(usize::MAX))
        });

        let first = *findings.first()?;
        if first.code == Code::Protection && self.is_fencing_off && self.has_only_virtual_ips {
            let title = Summary::NoFencing;
            return Some(Topic { is_remark: true, ..Topic::new(Severity::Notice, title) });
        }

        let problems = findings.iter().flat_map(|it| &it.problems).collect();

        // That the remaining votes are few is a consequence of an absent node, and not one of its causes.
        let risks_quorum = findings.extract_if(1.., |it| it.code == Code::LastVote).count() > 0;
        let outage = self.outage(&findings);
        let mut title = outage.clone().unwrap_or_else(|| self.with_dependents(first));
        let mut other_problems = findings.iter().skip(1).flat_map(|it| &it.problems);
        let omits_services = first.problems.iter().any(|it| it.reason == Reason::NoPrimary)
            && other_problems.any(|it| it.reason == Reason::NotRunning);
        if (first.code == Code::Fencing || omits_services)
            && let Some(waiting) = self.unserved(&findings)
        {
            title = Summary::Both { title: Box::new(title), waiting: Box::new(waiting) };
        }
        if risks_quorum {
            title = Summary::RisksQuorum { title: Box::new(title) };
        }

        let lead = findings.iter().copied().find(|it| it.remedy.is_some());
        let failures = findings.iter().filter_map(|it| it.latest_failure.as_ref());
        let incidents =
            self.incidents.iter().filter(|incident| findings.iter().any(|it| it.is_part_of(incident)));

        let mut causes = self.causes(&findings, outage.is_some());
        let mut steps = steps(&findings);
        if let Some(manual_move) = self.manual_move(&findings)
            && let Some(remedy) = &manual_move.remedy
            && steps.len() < STEPS_MAX
            && !steps.iter().any(|it| it.has_effect_of(remedy))
        {
            causes.push(Observation::Finding { summary: manual_move.summary.clone(), cause: None });
            steps.push(remedy.clone());
        }

        Some(Topic {
            severity: findings.iter().map(|it| it.severity).max()?,
            causes,
            title,
            failure: failures.max_by_key(|(_, it)| it.at_s).map(|(id, failure)| (id.as_str(), failure)),
            is_outage: outage.is_some(),
            problems,
            steps,
            lead: lead.or(Some(first)),
            incident: incidents.max_by_key(|it| (it.severity(), it.began_ms)),
            is_remark: false,
        })
    }

    /// The move that ties a failing promotion to its node. The cluster retries that promotion without end, so the scheduler
    /// never names the constraint as a reason.
    fn manual_move(&self, findings: &[&Finding]) -> Option<&Finding> {
        let is_in_block = |id: &String| findings.iter().any(|it| it.resources.contains(id));
        let (_, clone) = self.health.pending_promotions().find(|(id, _)| is_in_block(id))?;
        let left_overs =
            self.findings.iter().filter(|it| it.code == Code::LeftOver && it.subject == clone.owner);

        // Clearing also removes the bans, which may keep a replica with old data from being promoted.
        match Vec::from_iter(left_overs)[..] {
            [only] if matches!(only.summary, Summary::Pinned { .. }) => Some(only),
            _ => None,
        }
    }

    /// The title of a block whose most urgent finding is that services do not work.
    fn outage(&self, findings: &[&Finding]) -> Option<Summary> {
        let first = findings.first().filter(|it| matches!(it.code, Code::Down | Code::Stopped))?;
        let problem = first.problems.first().filter(|it| it.origin == Origin::Fault)?;
        let is_outage = match problem.reason {
            Reason::NotRunning | Reason::CheckFailed { .. } => problem.level == Level::Down,
            Reason::Unconfirmed => problem.node.is_none(),
            _ => false,
        };
        self.unserved(findings).filter(|_| is_outage)
    }

    /// Names the services of these findings that do not work.
    fn unserved(&self, findings: &[&Finding]) -> Option<Summary> {
        let place_of = |id: &str| self.health.primitives.get(id).map(|it| &it.place);
        // An address that is in place serves nobody while the service behind it is down.
        let verdict = |id| {
            place_of(id).map(Place::verdict).filter(|it| *it != Verdict::Serving).unwrap_or(Verdict::Down)
        };
        let is_outage = |it: &&Problem| match it.reason {
            Reason::NotRunning | Reason::NoPrimary | Reason::CheckFailed { .. } => it.level == Level::Down,
            Reason::Unconfirmed => it.origin == Origin::Fault && it.level > Level::Degraded,
            _ => false,
        };

        let problems = findings.iter().flat_map(|it| &it.problems);
        let ids = problems.filter(is_outage).filter_map(|it| it.resource.as_deref());
        let mut unserved = Unserved::default();
        for id in ids {
            unserved.verdicts.insert(id.into(), verdict(id));
            unserved.places.extend(place_of(id).map(|it| (id.into(), it.clone())));
        }
        (!unserved.verdicts.is_empty()).then_some(Summary::Outage(unserved))
    }

    /// Unless the block has an outage as its title, it has the summary of the first finding.
    fn causes(&self, findings: &[&Finding], is_outage: bool) -> Vec<Observation> {
        // The latest failure is the news, and a subject has room for only one.
        let mut latest_first = findings.to_vec();
        latest_first.sort_by_key(|it| it.latest_failure.as_ref().map(|(_, failure)| Reverse(failure.at_s)));
        let evidence = latest_first.iter().flat_map(|it| &it.evidence);
        let mut causes: Vec<Observation> = evidence.cloned().collect();

        for (index, finding) in findings.iter().enumerate() {
            let cause = finding.further_cause().cloned();
            let with_summary = |cause: Option<Observation>| Observation::Finding {
                summary: self.summary(finding),
                cause: cause.map(Box::new),
            };
            let only_stopped = finding.problems.iter().all(|it| it.reason == Reason::NotRunning);
            let is_recovering = finding.problems.iter().all(|it| it.origin == Origin::Transition);
            match cause {
                // The scheduler's reason refers to its summary with "it" and "there", so it cannot follow other lines alone.
                Some(Observation::Scheduler(_)) if !causes.is_empty() => causes.push(with_summary(cause)),
                _ if index == 0 && !is_outage => causes.extend(cause),
                // Without quorum, every missing node waits for fencing.
                _ if finding.code == Code::Fencing && self.lacks_quorum() => {}
                _ if only_stopped && is_recovering => {}
                None if only_stopped || !finding.evidence.is_empty() => {}
                _ => causes.push(with_summary(cause)),
            }
        }

        let mut distinct = Vec::new();
        for cause in causes {
            if !distinct.contains(&cause) {
                distinct.push(cause);
            }
        }
        distinct
    }

    /// A resource that has recovered elsewhere is healthy, but does not return to the node of its failure until a cleanup.
    fn barred_resources(&self) -> Vec<Topic<'_>> {
        let mut topics = Vec::new();
        for (resource, _) in self.primitives() {
            let id = resource.id.as_str();
            let failures = evidence::barring_failures(self, resource);
            let Some(latest) = failures.iter().copied().max_by_key(|it| it.at_s) else { continue };

            let has_evidence = |it: &Finding| it.evidence.contains(&evidence::observation(id, latest));
            let has_cleanup = |it: &Finding| it.remedy == Some(Remedy::CleanUpResource(id.into()));
            let mut known = self.distinct_findings().chain(&self.silenced_findings);
            if known.any(|it| has_evidence(it) || has_cleanup(it)) {
                continue;
            }

            let nodes: BTreeSet<&str> = failures.iter().map(|it| it.node.as_str()).collect();
            let title =
                Summary::Barred { id: id.into(), nodes: nodes.iter().map(ToString::to_string).collect() };
            topics.push(Topic {
                causes: failures.iter().map(|it| evidence::observation(id, it)).collect(),
                failure: Some((id, latest)),
                steps: vec![evidence::repair(id, nodes)],
                ..Topic::new(Severity::Notice, title)
            });
        }
        topics
    }

    /// The summary of a finding, with only the first few names of the stopped resources.
    fn summary(&self, finding: &Finding) -> Summary {
        if finding.code != Code::Stopped {
            return finding.summary.clone();
        }

        let own = finding.resources.iter().filter(|it| !finding.dependents.contains(it));
        Summary::StoppedInBrief(self.name_services(own.map(String::as_str)))
    }

    fn with_dependents(&self, finding: &Finding) -> Summary {
        let summary = self.summary(finding);
        if finding.dependents.is_empty() {
            return summary;
        }

        let names = self.name_services(finding.dependents.iter().map(String::as_str));
        Summary::WithDependents { summary: Box::new(summary), names }
    }

    pub(crate) fn name_services<'a>(&'a self, ids: impl Iterator<Item = &'a str>) -> Services {
        Services::new(ids, |id| self.health.primitives.get(id).map(|it| &it.place))
    }
}

/// The step of the most urgent finding, and the repair of each further fault.
fn steps(findings: &[&Finding]) -> Vec<Remedy> {
    // Nothing else can be repaired until then, and a cleanup would erase the failure for which a node is being fenced.
    let is_held_up = findings.iter().any(|it| matches!(it.code, Code::Fencing | Code::NoQuorum));

    let mut steps: Vec<Remedy> = Vec::new();
    for finding in findings {
        let Some(remedy) = &finding.remedy else { continue };
        let is_fault = finding.problems.iter().any(|it| it.origin == Origin::Fault);
        let is_repair = is_fault && !is_held_up && !matches!(remedy, Remedy::ExplainResource(_));
        if steps.is_empty() || (is_repair && !steps.iter().any(|it| it.has_effect_of(remedy))) {
            steps.push(remedy.clone());
        }
    }
    steps.truncate(STEPS_MAX);
    steps
}
