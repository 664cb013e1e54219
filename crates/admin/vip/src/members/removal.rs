//! What the removal of running nodes does to the services.

use std::collections::BTreeSet;

use admin::reports;
use admin::resource::State;
use cib_model::{nodes, status, vip};
use procedures::maintenance::predict_evacuation;
use xml::Document;

use crate::manage;

reports! {
    pub enum RemovalReport {
        NoSuccessor { id: String, holder: String } = Other(
            "{holder} holds {id}, and no remaining node is as healthy. 'relevo vip' shows their problems"
        ),
        WouldStop { ids: String, nodes: String } = Other(
            "Without {nodes}, these services would not work on any remaining node: {ids}. 'relevo what-if --standby NODE' \
             shows why"
        ),
        WouldStay { ids: String, nodes: String } = Other(
            "These resources would keep running on {nodes}, outside the cluster's control: {ids}. Check whether they are \
             unmanaged or blocked"
        ),
        Unpredictable { nodes: String, reason: String } = Other("It is unknown whether the services would work without {nodes}: {reason}"),
    }
}

#[derive(Debug, Default)]
pub(super) struct Consequences {
    /// A sentence for each resource that moves, stops or changes its role.
    pub effects: Vec<base::Text>,
    /// Why the removal needs `--force`.
    pub objection: Option<RemovalReport>,
}

pub(super) fn predict(cib: &Document, leaving: &[String]) -> Consequences {
    let mut found = evacuation(cib, leaving);
    found.objection = without_successor(cib, leaving).or(found.objection);
    found
}

fn evacuation(cib: &Document, leaving: &[String]) -> Consequences {
    let online = Vec::from_iter(leaving.iter().filter(|node| status::is_member(cib, node)).cloned());
    if online.is_empty() {
        return Consequences::default();
    }

    let nodes = online.join(", ");
    let found = match predict_evacuation(cib, &online) {
        Ok(found) => found,
        Err(error) => {
            let objection = RemovalReport::Unpredictable { nodes, reason: error.to_string() };
            return Consequences { effects: Vec::new(), objection: Some(objection) };
        }
    };

    let listed = |ids: BTreeSet<String>| Vec::from_iter(ids).join(", ");
    let objection = if !found.unavailable.is_empty() {
        Some(RemovalReport::WouldStop { ids: listed(found.unavailable), nodes })
    } else if !found.staying.is_empty() {
        Some(RemovalReport::WouldStay { ids: listed(found.staying), nodes })
    } else {
        None
    };
    let summaries = found.changes.iter().map(|change| (change, change.summary()));
    let effects = summaries.map(|(change, summary)| base::text!("{change}.", "{summary:#}.")).collect();
    Consequences { effects, objection }
}

/// Finds an address of a leaving node for which every other node is less healthy.
fn without_successor(cib: &Document, leaving: &[String]) -> Option<RemovalReport> {
    let state = State::of(cib);
    let mut staying = nodes::members(cib);
    staying.retain(|node| !leaving.contains(node) && status::is_member(cib, node));

    for vip in vip::all(cib) {
        for holder in state.active(vip.leader.id()).started.into_iter().filter(|node| leaving.contains(node))
        {
            let limit = manage::problems(cib, &holder, &vip).len();
            if staying.iter().all(|node| manage::problems(cib, node, &vip).len() > limit) {
                return Some(RemovalReport::NoSuccessor { id: vip.id.into(), holder });
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The removal of n2, on which `db` runs with these meta attributes. `idle` can run nowhere.
    fn remove_n2(score_on_n1: &str, meta: &str) -> Consequences {
        let state = |n| {
            format!(
                "<node_state id='{n}' uname='n{n}' in_ccm='true' crmd='online' join='member' expected='member'/>"
            )
        };
        let text = format!(
            "<cib validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='1'><configuration><crm_config>\
             <cluster_property_set id='o'><nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set>\
             </crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>\
             <primitive id='db' class='ocf' provider='pacemaker' type='Dummy'><meta_attributes id='m'>\
             <nvpair id='p' name='unused' value='false'/></meta_attributes></primitive>\
             <primitive id='idle' class='ocf' provider='pacemaker' type='Dummy'/></resources><constraints>\
             <rsc_location id='a' rsc='db' node='n1' score='{score_on_n1}'/>\
             <rsc_location id='b' rsc='db' node='n2' score='10'/>\
             <rsc_location id='c' rsc='idle' node='n1' score='-INFINITY'/>\
             <rsc_location id='d' rsc='idle' node='n2' score='-INFINITY'/>\
             </constraints></configuration><status>{}{}</status></cib>",
            state(1),
            state(2)
        );
        let running = admin::resource::forecast::trial(Document::parse(&text).unwrap()).unwrap();
        let cib = Document::parse(&running.cib().to_text().replace("unused", meta)).unwrap();
        predict(&cib, &["n2".into()])
    }

    #[test]
    fn the_moves_are_listed_and_an_earlier_outage_is_no_objection() {
        let found = remove_n2("0", "unused");
        assert_eq!(found.effects, [base::text!("db moves from n2 to n1.", "db se mueve de n2 a n1.")]);
        assert!(found.objection.is_none(), "{found:?}");
    }

    #[test]
    fn a_service_that_cannot_move_is_an_objection() {
        let banned = remove_n2("-INFINITY", "unused");
        let effects: Vec<String> = banned.effects.iter().map(ToString::to_string).collect();
        assert_eq!(effects, ["db stops on n2 and cannot run elsewhere."]);
        assert!(
            matches!(&banned.objection, Some(RemovalReport::WouldStop { ids, .. }) if ids == "db"),
            "{banned:?}"
        );

        let unmanaged = remove_n2("0", "is-managed");
        assert!(
            matches!(&unmanaged.objection, Some(RemovalReport::WouldStay { ids, .. }) if ids == "db"),
            "{unmanaged:?}"
        );
    }
}
