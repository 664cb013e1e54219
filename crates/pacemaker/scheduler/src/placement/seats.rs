//! Chooses the nodes of a clone or bundle.
//!
//! Each permitted node offers seats. The best seats are taken, and an instance that runs on one of them keeps it: moving it to a
//! better seat that a new instance could take would interrupt it for nothing.

use std::cmp::Reverse;

use base::Score;
use cib_model::fast_hash::FastMap;

use super::capacity;
use super::primaries::{self, Anchor};
use super::units::Unit;
use super::{Board, ScoreReason, ScoreTable, followers, own, roles};
use crate::config::{Details, Replica};
use crate::constraints::ColocationIdx;
use crate::node_map::{NodeMap, NodeMask, Scores};
use crate::{NodeIdx, ResourceIdx, Role};

/// An instance that has no seat yet.
struct Applicant {
    instance: ResourceIdx,
    /// The primitive whose table has the instance's scores.
    leader: ResourceIdx,
    current: Option<NodeIdx>,
    /// The nodes on which it may run. Dependents exclude none, because a clone runs wherever it can.
    domain: NodeMask,
}

/// Where seats are scarce, the greater claim is served first. The fields are in the order of their importance.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Claim {
    is_fixed: bool,
    keeps_seat: bool,
    /// An instance beyond `clone-max`, or a container that is banned from its host, leaves a new seat to the others.
    is_wanted: bool,
    is_active: bool,
    /// A container that recovers in place is not displaced by one that has lost its host.
    is_node_available: bool,
    /// An instance on a lost node that cannot be fenced would claim a seat that it cannot take.
    can_leave: bool,
    is_healthy: bool,
    score: Option<Score>,
    is_promoted: bool,
    /// The numbers of anonymous instances follow the order of the status section, so they must not decide.
    node_rank: Option<Reverse<usize>>,
}

struct Seating {
    /// How many more instances may run.
    vacancies: usize,
    node_max: u32,
    taken: NodeMap<u32>,
    /// The colocations between the parts of the collective, by dependent.
    ties: FastMap<ResourceIdx, Vec<ColocationIdx>>,
}

pub(super) fn place(board: &mut Board<'_>, collective: ResourceIdx) {
    let state = board.state;
    let mut seating = Seating::new(board, collective);
    let mut applicants = applicants(board, collective, &seating);
    applicants.sort_by_cached_key(|applicant| Reverse(applicant.claim(board)));

    // Instances spread before they double up, so that the loss of one node takes as few as possible.
    let node_count = applicants.iter().map(|applicant| applicant.domain.count()).max().unwrap_or(0);
    let share = ((seating.vacancies / node_count.max(1)).max(1) as u32).min(seating.node_max);
    applicants.retain(|applicant| {
        // A failed container restarts anyway, so it may as well take the best seat.
        let is_free =
            state.resource(collective).as_bundle().is_some() && state.has_failed(applicant.instance);
        let stays = applicant.is_fixed(board) || (!is_free && seating.may_stay(board, applicant, share));
        if stays {
            seating.seat(board, applicant, applicant.current);
        }
        !stays
    });

    let is_anonymous =
        state.resource(collective).as_clone().is_some() && !state.resource(collective).is_unique;
    for position in 0..applicants.len() {
        let node = seating.best_for(board, &applicants[position]);
        // A node cannot tell anonymous instances apart, so its seat belongs to the one that is there.
        if is_anonymous
            && node.is_some()
            && let Some(offset) = applicants[position..].iter().position(|other| other.current == node)
        {
            applicants[position..=position + offset].rotate_right(1);
        }
        seating.seat(board, &applicants[position], node);
    }

    for replica in state.resource(collective).as_bundle().iter().flat_map(|bundle| &bundle.replicas) {
        seating.complete(board, replica);
    }

    if state.resource(collective).is_promotable {
        for instance in state.config.instances(collective) {
            let leader = state.config.members(instance)[0];
            if let Some(score) = uncontested_score(board, collective, leader) {
                board.uncontested_scores.insert(leader, score);
            }
        }
    }
}

/// The score of a placed instance without the followers that reject its node, if there are any. The dependents of a role choose
/// between the instances by their scores, so the ban of one would otherwise drive the others away.
fn uncontested_score(board: &Board<'_>, collective: ResourceIdx, leader: ResourceIdx) -> Option<Score> {
    let node = board.placement.node(leader)?;
    let table = &board.placement.tables[leader];
    let mut steps =
        table.steps(node).filter(|step| matches!(step.reason, ScoreReason::Dependent { .. })).peekable();
    let own = steps.peek()?.from?;
    if steps.all(|step| step.to >= Some(Score::ZERO)) {
        return None;
    }

    let scores = Scores::single(node, Some(own));
    let wishes = followers::wishes(board, Unit::Instances(collective), scores, &NodeMask::default());
    Some(wishes.iter().filter_map(|wish| wish.amounts.get(node)).fold(own, |sum, amount| sum + amount))
}

/// Brings the tables of all instances up to date with the decisions so far.
fn applicants(board: &mut Board<'_>, collective: ResourceIdx, seating: &Seating) -> Vec<Applicant> {
    let state = board.state;
    let vacancies = seating.vacancies;
    let unit = Unit::Instances(collective);
    let (mandatory, optional): (Vec<_>, Vec<_>) =
        primaries::anchors(board, unit).into_iter().partition(Anchor::is_mandatory);
    apply_anchors(board, collective, &mandatory);

    let table = &board.placement.tables[collective];
    let options = board.options(table);
    let prospects = board.prospects(table);
    let has_choice = seating.node_max > 1 || vacancies.min(options.count()) < prospects.count();
    // The dependents of a role choose between its instances by their scores.
    let wishes = if has_choice || state.resource(collective).is_promotable {
        followers::wishes(board, unit, table.scores_on(&prospects), &NodeMask::default())
    } else {
        Vec::new()
    };

    let too_small = capacity::too_small(board, collective, &wishes, &options, vacancies);
    let support = if options.count() < prospects.count() {
        followers::support(board, collective, table.scores_on(&prospects))
    } else {
        Scores::default()
    };
    let disliked = board.own_scores[collective].map(|score| score < Some(Score::ZERO)).and(&prospects);
    // What holds one instance on a node does not count against a negative score of the whole collective.
    let avoided = disliked
        .combine(&tolerated(table, &support), |is_disliked, is_tolerated| is_disliked && !is_tolerated);
    let mut applicants = Vec::new();
    let mut agent_scores = FastMap::default();
    for &instance in state.config.instances(collective) {
        let members = state.config.members(&instance);
        let leader = members[0];
        let mut table = std::mem::take(&mut board.placement.tables[leader]);
        own::apply_role_limit(state, leader, &mut table);
        for &member in &members[1..] {
            if let [node] = state.resource_state(member).active_on[..] {
                table.adjust(
                    &Scores::single(node, Some(state.resource(member).stickiness.max(Score::ZERO))),
                    ScoreReason::Stickiness,
                );
            }
        }
        // With fewer instances than nodes, the node with the best data must get one. A group is not interrupted for that.
        if state.resource(collective).is_promotable
            && (instance == leader || state.role(instance) == Role::Stopped)
        {
            let positive =
                |node| roles::agent_score(board, instance, node).filter(|score| *score > Score::ZERO);
            let key = (
                state.resource_state(leader).representative,
                state.resource_state(leader).history_name.clone(),
                state.role(instance) > Role::Stopped,
            );
            let scores = agent_scores
                .entry(key)
                .or_insert_with(|| Scores::from_pairs(prospects.nodes().map(|node| (node, positive(node)))));
            table.adjust(scores, ScoreReason::AgentScore);
        }

        table.exclude(&avoided, ScoreReason::Avoided);
        table.exclude(&too_small, ScoreReason::Capacity);
        let domain = tolerated(&table, &support).and(&board.placement.available);
        for wish in &wishes {
            table.revise(&wish.amounts, |score, amount| {
                (score.map(|score| softened(score, amount)), wish.reason(amount))
            });
        }
        let domain = domain.combine(&board.options(&table), |is_own, is_wished| is_own || is_wished);
        board.placement.tables[leader] = table;
        applicants.push(Applicant { instance, leader, current: board.current_node(instance), domain });
    }

    // A preference ranks the nodes, but must not cost an instance.
    apply_anchors(board, collective, &optional);
    if has_choice {
        prefer_promotable_seats(board, collective);
    }
    applicants
}

/// Ranks the nodes by the colocations between promoted roles, so that an instance is where its promotion is wanted.
fn prefer_promotable_seats(board: &mut Board<'_>, collective: ResourceIdx) {
    let state = board.state;
    for link in &board.relations.of(Unit::Promoted(collective)).primaries {
        let colocation = &board.placement.colocations[link.colocation];
        let applies = state.resource(collective).is_promotable
            && matches!(link.other, Unit::Promoted(_))
            && colocation.dependent_role == Some(Role::Promoted)
            && colocation.score != Score::INFINITY;
        let Some(anchor) = Anchor::of(board, link.colocation).filter(|_| applies) else { continue };
        for instance in state.config.instances(collective) {
            let table = &mut board.placement.tables[state.config.members(instance)[0]];
            table.update(&anchor.nodes, anchor.reason, |score, is_anchor| {
                softened(score, is_anchor.then_some(anchor.score))
            });
        }
    }
}

fn apply_anchors(board: &mut Board<'_>, collective: ResourceIdx, anchors: &[Anchor]) {
    let config = &board.state.config;
    for anchor in anchors {
        let subject = if config.is_inside_container(anchor.subject) { collective } else { anchor.subject };
        for part in config.instances(subject).iter().chain([&subject]) {
            anchor.apply(&mut board.placement.tables[config.members(part)[0]], &board.placement.available);
        }
    }
}

/// The nodes on which a score is not negative, or is outweighed by the support of the followers.
fn tolerated(table: &ScoreTable, support: &Scores) -> NodeMask {
    table.scores().combine(support, |score, support| {
        score.is_some_and(|score| score + support.unwrap_or_default() >= Score::ZERO)
    })
}

/// A dependent's ban makes a node the last choice, but leaves it possible.
fn softened(score: Score, amount: Option<Score>) -> Score {
    if score == Score::MINUS_INFINITY {
        return score;
    }
    (score + amount.unwrap_or_default()).max(Score::new((1 - base::INFINITY).into()))
}

impl Applicant {
    /// Whether it is active and outside the cluster's control.
    fn is_fixed(&self, board: &Board<'_>) -> bool {
        board.state.is_stuck_in(self.instance, Role::Started)
    }

    /// A unique instance that has failed and cannot be recovered provides no service, so it must not keep another one off its node.
    fn is_written_off(&self, board: &Board<'_>) -> bool {
        board.state.resource(self.leader).is_unique
            && self.is_fixed(board)
            && board.state.has_failed(self.instance)
    }

    fn claim(&self, board: &Board<'_>) -> Claim {
        let state = board.state;
        let instance = state.resource(self.instance);
        let table = &board.placement.tables[self.leader];
        let seat = self.current.filter(|node| self.domain.get(*node));
        let best = || table.scores_on(&self.domain).runs().filter_map(|(_, score)| score).max();
        let is_container = state.config.is_in_bundle(self.instance);
        let is_healthy = self.current.is_none() || !state.has_failed(self.instance);
        let is_failed_container = is_container && !is_healthy;
        let is_banned =
            self.current.is_some_and(|node| board.own_scores[self.leader].get(node) < Some(Score::ZERO));
        Claim {
            is_fixed: self.is_fixed(board),
            keeps_seat: seat.is_some() && !is_failed_container,
            is_wanted: seat.is_some() || !(instance.is_orphan || (is_container && is_banned)),
            is_active: self.current.is_some(),
            is_node_available: self.current.is_some_and(|node| board.placement.is_available(node)),
            can_leave: self
                .current
                .is_none_or(|node| !state.node_state(node).unclean || state.can_be_fenced(node)),
            is_healthy,
            score: seat.map_or_else(best, |node| table.score(node)).filter(|_| !is_failed_container),
            is_promoted: state.role(self.instance) == Role::Promoted
                && state.config.can_be_promoted(self.instance),
            node_rank: self.current.filter(|_| !instance.is_unique).map(|node| Reverse(board.rank[node])),
        }
    }
}

impl Seating {
    fn new(board: &Board<'_>, collective: ResourceIdx) -> Seating {
        let (max, node_max) = match &board.state.resource(collective).details {
            Details::Clone(clone) => (clone.max, clone.node_max),
            Details::Bundle(bundle) => (bundle.replicas_max, bundle.replicas_per_host),
            Details::Primitive | Details::Group(_) => (1, 1),
        };
        let unit = Unit::Instances(collective);
        let mut ties: FastMap<_, Vec<_>> = FastMap::default();
        for link in board.relations.of(unit).primaries.iter().filter(|link| link.other == unit) {
            let colocation = &board.placement.colocations[link.colocation];
            if !colocation.is_explicit() {
                ties.entry(colocation.dependent).or_default().push(link.colocation);
            }
        }
        Seating { vacancies: max as usize, node_max, taken: NodeMap::default(), ties }
    }

    /// The nodes on which an applicant could get one of the first `limit` seats.
    fn open_to(&self, board: &Board<'_>, applicant: &Applicant, limit: u32) -> NodeMask {
        let has_room = applicant
            .domain
            .combine(&self.taken, |is_permitted, taken| is_permitted && taken < limit && self.vacancies > 0);
        if !capacity::is_limited(board) {
            return has_room;
        }
        let exhausted = capacity::full_for(board, applicant.leader);
        has_room.combine(&exhausted, |has_room, is_exhausted| has_room && !is_exhausted)
    }

    /// Among equal nodes, a container prefers one that can also run its connection, so that it depends on one node only.
    fn best_for(&self, board: &Board<'_>, applicant: &Applicant) -> Option<NodeIdx> {
        let open = self.open_to(board, applicant, self.node_max);
        let best = board.best(applicant.leader, &open)?;
        let Some(&connection) = board.state.resource(applicant.leader).launched.first() else {
            return Some(best);
        };
        let takes_connection = |node| board.own_scores[connection].get(node) >= Some(Score::ZERO);
        if takes_connection(best) {
            return Some(best);
        }

        let table = &board.placement.tables[applicant.leader];
        let equals =
            open.nodes().filter(|node| takes_connection(*node) && table.score(*node) == table.score(best));
        board.best(applicant.leader, &NodeMask::of(equals)).or(Some(best))
    }

    /// Whether an applicant's present seat is among the best that remain to be filled.
    fn may_stay(&self, board: &Board<'_>, applicant: &Applicant, share: u32) -> bool {
        let Some(current) = applicant.current else { return false };
        if !self.open_to(board, applicant, share).get(current) {
            return false;
        }
        let open = self.open_to(board, applicant, self.node_max);
        if self.node_max == 1 && open.count() <= self.vacancies {
            return true;
        }
        let table = &board.placement.tables[applicant.leader];
        let better = open.nodes().filter(|node| table.score(*node) > table.score(current));
        better.map(|node| (self.node_max - self.taken.get(node)) as usize).sum::<usize>() < self.vacancies
    }

    fn seat(&mut self, board: &mut Board<'_>, applicant: &Applicant, node: Option<NodeIdx>) {
        let exhausted = capacity::full_for(board, applicant.leader);
        let table = &mut board.placement.tables[applicant.leader];
        table.confine(&board.placement.available, ScoreReason::NodeUnavailable);
        table.update(&self.taken, ScoreReason::NodeLimit, |score, taken| {
            if taken < self.node_max { score } else { Score::MINUS_INFINITY }
        });
        table.exclude(&exhausted, ScoreReason::Capacity);
        if self.vacancies == 0 {
            table.confine(&NodeMask::default(), ScoreReason::TotalLimit);
        }

        board.assign(applicant.leader, node.filter(|node| applicant.domain.get(*node)));
        if let Some(node) = node {
            self.vacancies = self.vacancies.saturating_sub(1);
            if !applicant.is_written_off(board) {
                self.taken.set(node, self.taken.get(node) + 1);
            }
        }
        for &member in &board.state.config.members(&applicant.instance)[1..] {
            self.follow(board, member, Some(NodeMask::of(node)));
        }
    }

    /// Places a part of an instance after the part that has chosen the seat.
    fn follow(&self, board: &mut Board<'_>, part: ResourceIdx, within: Option<NodeMask>) {
        let mut table = std::mem::take(&mut board.placement.tables[part]);
        own::apply_role_limit(board.state, part, &mut table);
        for anchor in self.ties.get(&part).into_iter().flatten().filter_map(|tie| Anchor::of(board, *tie)) {
            anchor.apply(&mut table, &board.placement.available);
        }
        if let Some(nodes) = within {
            table.confine(&nodes, ScoreReason::NodeLimit);
        }
        table.exclude(&capacity::full_for(board, part), ScoreReason::Capacity);

        let options = board.options(&table);
        board.placement.tables[part] = table;
        board.assign(part, board.best(part, &options));
    }

    /// Places the other parts of a replica around its container.
    fn complete(&self, board: &mut Board<'_>, replica: &Replica) {
        if let Some(ip) = replica.ip {
            self.follow(board, ip, None);
        }
        let Some((connection, instance)) = replica.connection.zip(replica.instance) else { return };

        // A container on a remote node is reached from the cluster node that reaches its host.
        let host = board.placement.node(replica.container);
        let gateway = host.and_then(|host| board.state.node(host).connection);
        let within = gateway.and_then(|gateway| {
            // A gateway that is colocated with the bundle has no target yet.
            if board.is_decided[Unit::Single(gateway).slot()] {
                Some(NodeMask::of(board.placement.node(gateway)))
            } else {
                board
                    .current_node(gateway)
                    .filter(|node| board.placement.is_available(*node))
                    .map(|node| NodeMask::single(node, true))
            }
        });
        self.follow(board, connection, within);
        if let (None, Some(node)) = (host, replica.node) {
            board.placement.available.set(node, false);
        }
        self.follow(board, instance, None);
    }
}
