//! Simulates a whole rolling run, each step on the result of the last, and chooses its order.

use std::collections::{BTreeMap, BTreeSet};

use admin::Error;
use simulate::what_if::{Change, Doubt, Kind, Outlook};

use super::drain;
use super::steering::{self, Departure};
use super::view::View;

/// What happens to the resources while one node is worked on.
#[derive(Debug, Default)]
pub struct Turn {
    pub node: String,
    pub on_drain: Vec<Change>,
    pub on_return: Vec<Change>,
}

/// The turns in their order.
#[derive(Debug, Default)]
pub struct Itinerary {
    pub turns: Vec<Turn>,
    /// How often each service is interrupted. Empty if no node is drained.
    pub interruptions: BTreeMap<String, usize>,
    pub doubts: Vec<Doubt>,
    /// Why the drains of some nodes cannot be predicted yet.
    pub(super) undecided: Vec<Error>,
}

/// What limits the order of a run.
pub(super) struct Rules<'a> {
    /// The nodes that are in standby already.
    pub drained: &'a [String],
    /// The one among them that goes first, and returns to service.
    pub returning: Option<&'a str>,
    pub last: Option<&'a str>,
    pub excused: &'a BTreeSet<String>,
}

impl Itinerary {
    /// Without drains nothing moves, but a harmful command should fail on an idle node.
    pub(super) fn in_place(view: &View) -> Itinerary {
        let mut nodes = view.members();
        nodes.sort_by_cached_key(|node| service_count(view, node));
        let turns = nodes.into_iter().map(|node| Turn { node, ..Turn::default() }).collect();
        Itinerary { turns, ..Itinerary::default() }
    }

    /// # Errors
    /// If a node cannot be spared when its turn comes.
    pub(super) fn with_drains(mut view: View, rules: &Rules<'_>) -> Result<Itinerary, Error> {
        let mut pending = view.members();
        let helpers = cib_model::vip::helpers(&view.cib);
        let active = pending.iter().flat_map(|node| view.active_on(node));
        let services = active.filter(|id| view.is_service(id) && !helpers.contains(id));
        let mut itinerary =
            Itinerary { interruptions: services.map(|id| (id, 0)).collect(), ..Itinerary::default() };

        let mut done = Vec::new();
        while !pending.is_empty() {
            pending.sort_by_cached_key(|node| {
                (rules.returning != Some(node), rules.last == Some(node), service_count(&view, node))
            });

            let mut turn = Turn { node: pending[0].clone(), ..Turn::default() };
            let mut returns = rules.returning == Some(&turn.node);
            if !rules.drained.contains(&turn.node) {
                match next(&view, &pending, &done, rules) {
                    Ok((node, Departure { outlook, after, .. })) => {
                        turn =
                            Turn { node, on_drain: itinerary.note(&after, &outlook), on_return: Vec::new() };
                        view = after;
                        returns = true;
                    }
                    // The agents on the returning node have not yet written their scores and attributes.
                    Err(error) if rules.returning.is_some() => itinerary.undecided.push(error),
                    Err(error) => return Err(error),
                }
            }

            if returns {
                let (outlook, after) =
                    drain::simulate(&view, |env| drain::set_standby(env, &turn.node, false))?;
                turn.on_return = itinerary.note(&after, &outlook);
                view = after;
            }
            pending.retain(|node| *node != turn.node);
            done.push(turn.node.clone());
            itinerary.turns.push(turn);
        }
        Ok(itinerary)
    }

    /// Counts the interruptions of a step, and returns its changes.
    fn note(&mut self, after: &View, outlook: &Outlook) -> Vec<Change> {
        let changes = outlook.shown_changes();
        let interrupted: BTreeSet<&String> =
            changes.iter().filter(|it| interrupts(after, it)).map(|it| &it.resource).collect();
        for id in interrupted.into_iter().chain(outlook.found.detours.iter().map(|(id, _)| id)) {
            if let Some(count) = self.interruptions.get_mut(id) {
                *count += 1;
            }
        }

        for doubt in &outlook.found.doubts {
            if !self.doubts.contains(doubt) {
                self.doubts.push(doubt.clone());
            }
        }
        changes.into_iter().cloned().collect()
    }
}

/// A clone serves while one instance runs, and a promotable one until its primary changes.
fn interrupts(after: &View, change: &Change) -> bool {
    let mut instances =
        after.state.resources().filter(|(it, _)| it.configured_id().as_str() == change.resource);
    match change.kind {
        Kind::Move => instances.all(|(_, own)| !own.allow_migrate),
        Kind::Stop => instances.all(|(_, own)| own.active_on.is_empty()),
        Kind::Restart | Kind::Promote => true,
        _ => false,
    }
}

fn service_count(view: &View, node: &str) -> usize {
    view.active_on(node).iter().filter(|id| view.is_service(id)).count()
}

/// A service moves twice if it goes to a node that is still to be drained, so the next node is the first one with the fewest
/// such moves. The node that must be last is at the end of `pending`.
fn next(
    view: &View,
    pending: &[String],
    done: &[String],
    rules: &Rules<'_>,
) -> Result<(String, Departure), Error> {
    let cost = |departure: &Departure| steering::repeated_moves(&departure.outlook, done).len();
    let mut best = (pending[0].clone(), steering::departure(view, &pending[0], rules.excused, done)?);

    for node in pending[1..].iter().filter(|node| rules.last != Some(node) && !rules.drained.contains(node)) {
        if cost(&best.1) == 0 {
            break;
        }
        let departure = steering::departure(view, node, rules.excused, done)?;
        if cost(&departure) < cost(&best.1) {
            best = (node.clone(), departure);
        }
    }
    Ok(best)
}

#[cfg(test)]
mod tests {
    use base::iso8601::Zone;
    use xml::Document;

    use super::*;

    /// The run on a cluster whose `web` is on n1, as each node with the changes of its turn, and the interruptions of `web`.
    fn run(nodes: u32, constraints: &str, last: Option<&str>) -> (Vec<String>, usize) {
        let each = |text: fn(u32) -> String| (1..=nodes).map(text).collect::<String>();
        let members = each(|id| format!("<node id='{id}' uname='n{id}'/>"));
        let states = each(|id| {
            format!(
                "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' expected='member'/>"
            )
        });
        let text = format!(
            "<cib validate-with='pacemaker-3.9' crm_feature_set='3.16.1' admin_epoch='0' epoch='1' num_updates='0' \
             have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>\
             <nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config><nodes>{members}</nodes>\
             <resources><primitive id='web' class='ocf' provider='pacemaker' type='Dummy'><meta_attributes id='m'>\
             <nvpair id='k' name='resource-stickiness' value='100'/></meta_attributes></primitive></resources>\
             <constraints>{constraints}</constraints></configuration><status>{states}</status></cib>"
        );
        let cib = simulate::what_if::at_rest(Document::parse(&text).unwrap(), 0, Zone::Fixed(0)).unwrap();

        let rules = Rules { drained: &[], returning: None, last, excused: &BTreeSet::new() };
        let found = Itinerary::with_drains(View::new(cib, Default::default()).unwrap(), &rules).unwrap();
        let turns = found.turns.iter().map(|turn| {
            let changes = turn.on_drain.iter().chain(&turn.on_return).map(|it| format!(": {it}"));
            turn.node.clone() + &changes.collect::<String>()
        });
        (turns.collect(), found.interruptions["web"])
    }

    #[test]
    fn the_idle_node_goes_first() {
        let (turns, interruptions) = run(2, "", None);
        assert_eq!(turns, ["n2", "n1: web moves from n1 to n2"]);
        assert_eq!(interruptions, 1);
    }

    #[test]
    fn the_last_node_gives_up_what_it_has_received() {
        let (turns, interruptions) = run(2, "", Some("n2"));
        assert_eq!(turns, ["n1: web moves from n1 to n2", "n2: web moves from n2 to n1"]);
        assert_eq!(interruptions, 2);
    }

    #[test]
    fn a_service_goes_to_a_node_that_is_done() {
        let (turns, interruptions) = run(3, "", Some("n2"));
        assert_eq!(turns, ["n3", "n1: web moves from n1 to n3", "n2"]);
        assert_eq!(interruptions, 1);
    }

    #[test]
    fn the_configuration_outweighs_that_and_a_return_counts() {
        let prefers = "<rsc_location id='l1' rsc='web' node='n1' score='500'/>\
            <rsc_location id='l2' rsc='web' node='n2' score='50'/>";
        let (turns, interruptions) = run(3, prefers, Some("n2"));
        assert_eq!(turns, ["n3", "n1: web moves from n1 to n2: web moves from n2 to n1", "n2"]);
        assert_eq!(interruptions, 2);
    }
}
