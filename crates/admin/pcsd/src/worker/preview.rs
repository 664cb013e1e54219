//! Predicts the effect of an operation by a dry run of it, and that of a node's departure by a simulation.

use admin::dry_run::{self, Forecast, Unpredictable};
use admin::store::{MemoryStore, Store, StoreError};
use admin::{Env, Error, reports, resource};
use base::iso8601::Zone;
use operations::{Operation, Preview};
use pacemaker_client::Place;
use simulate::what_if::{self, Kind, Outlook, Scenario, live_quorum};
use web::{Effect, Language};
use xml::Document;

use super::{execute, undo};

reports! {
    enum PreviewReport {
        SimulationFailed { reason: String } = Other("{reason}"),
        Stalled { change: String } = Other("{change}"),
    }
}

fn failed(error: impl std::fmt::Display) -> Error {
    Error::failed(PreviewReport::SimulationFailed { reason: error.to_string() })
}

/// A CIB in memory that, like the CIB manager, enforces the schema and the user's ACLs.
struct CheckedCopy(MemoryStore);

impl Store for CheckedCopy {
    fn load(&mut self) -> Result<Document, StoreError> {
        self.0.load()
    }

    fn save(&mut self, before: &Document, after: &Document) -> Result<(), StoreError> {
        self.0.save(before, &admin::dry_run::accepted(before, after, false)?)
    }

    fn place(&self) -> Place {
        self.0.place()
    }
}

/// Fails if the CIB manager would refuse an operation that changes only the CIB.
pub(super) fn require_accepted(env: &mut Env<'_>, operation: Operation) -> Result<(), Error> {
    let mut copy = CheckedCopy(MemoryStore(env.load()?));
    execute::run(&mut Env::new(env.paths, &mut copy, &mut *env.reporter), operation).map(drop)
}

/// The preview as sentences.
pub(super) fn effects(env: &mut Env<'_>, subject: Preview, language: Language) -> Result<Vec<Effect>, Error> {
    let (restored, undone) = match &subject {
        Preview::Operation(Operation::RestoreCheckpoint(number)) => (Some(number.clone()), None),
        Preview::Operation(Operation::Undo(number)) => (None, Some(number.clone())),
        _ => (None, None),
    };

    let outlook = simulate(env, subject)?;
    let mut effects = sentences(env, outlook.as_ref(), language)?;
    // The history would show what ACLs hide.
    let Some(outlook) = outlook else { return Ok(effects) };

    let mut reversal = web::Reversal::default();
    if let Some(number) = restored {
        let live = env.load()?;
        let old = admin::checkpoint::read(env.paths, &number)?;
        effects.extend(web::abandoned(language, &outlook, &admin::checkpoint::deleted_services(&old, &live)));
        reversal = undo::ask_history(env, |history| history.reverted_by(&number))?;
    } else if let Some(number) = undone {
        reversal.steps.extend(undo::ask_history(env, |history| history.command_after(&number))?);
    }
    effects.extend(reversal.effects(language, Zone::Local(sys::clock::utc_offset_s)));
    Ok(effects)
}

/// The plan of `relevo vip add`, and its effects unless it changes the nodes.
pub(super) fn virtual_ip(
    env: &mut Env<'_>,
    request: &vip::Request,
    language: Language,
) -> Result<(web::Plan, Option<Vec<Effect>>), Error> {
    let plan = vip::plan(env, request)?;
    plan.require_confirmed()?;
    plan.require_steps_or_all_nodes()?;

    let mut effects = None;
    if let Some(forecast) = vip::predict(env, &plan) {
        let outlook = outlook_of(env, forecast)?;
        effects = Some(sentences(env, outlook.as_ref(), language)?);
    }
    let steps = plan.steps.iter().map(ToString::to_string).collect();
    let notes = plan
        .notes
        .into_iter()
        .map(|note| if language == Language::Spanish { note.spanish } else { note.english })
        .collect();
    Ok((web::Plan { steps, notes }, effects))
}

fn sentences(env: &mut Env<'_>, outlook: Option<&Outlook>, language: Language) -> Result<Vec<Effect>, Error> {
    let Some(outlook) = outlook else { return Ok(vec![web::hidden_effects(language)]) };
    let cib = env.load()?;

    let unfenced = resource::forecast::pending(&cib)?.fenced;
    let mut effects = Vec::from_iter(web::pending_fencing(language, &unfenced));
    if let Ok(here) = env.local_node() {
        effects.extend(web::lost_page(language, outlook, &cib, &here));
    }
    effects.extend(web::failed_checks(language, outlook, &snapshot::secrets::masked(cib.into())));
    effects.extend(web::effects(language, outlook));
    Ok(effects)
}

/// `None` if ACLs hide part of the CIB.
fn simulate(env: &mut Env<'_>, subject: Preview) -> Result<Option<Outlook>, Error> {
    let (node, is_lost, keeps_vote) = match subject {
        Preview::Operation(operation) if operation.has_dry_run() => {
            let forecast = dry_run::predict(env, |env| execute::run(env, operation).map(drop));
            return outlook_of(env, forecast);
        }
        Preview::Operation(_) => return Err(StoreError::NeedsCluster.into()),
        Preview::NodeLoss(node) => (node, true, true),
        Preview::NodeStop(node) => (node, false, true),
        Preview::NodeRemoval(node) => (node, false, false),
    };

    let mut trial = resource::forecast::trial(env.load()?).map_err(failed)?;
    let live: Option<what_if::LiveQuorum<'_>> = env.store.is_live().then_some(&live_quorum);
    let cluster = trial.cluster();
    let nodes = vec![what_if::node_named(&cluster, &node).map_err(failed)?.to_string()];

    let mut scenario = Scenario::default();
    if is_lost {
        scenario.lost = nodes;
    } else {
        let has_quorum = !keeps_vote || what_if::keeps_quorum(&cluster, &nodes, live);
        trial.leave(nodes, has_quorum).map_err(failed)?;
    }
    trial.finish_with_loss(scenario, live).map(Some).map_err(failed)
}

/// Fails as the operation would, and then names the loop of orderings that would have held it up.
fn outlook_of(env: &mut Env<'_>, Forecast { outcome, outlook }: Forecast) -> Result<Option<Outlook>, Error> {
    if let Err(error) = outcome {
        let changes = outlook.iter().flat_map(|outlook| &outlook.found.changes);
        let stalled: Vec<_> = changes.filter(|change| change.kind == Kind::Stalled).collect();
        if stalled.is_empty() {
            return Err(error);
        }

        let error = env.fail(error.into_reports());
        for change in stalled {
            env.info(PreviewReport::Stalled { change: change.to_string() });
        }
        return Err(error);
    }

    match outlook {
        Ok(outlook) => Ok(Some(outlook)),
        Err(Unpredictable::PartialCib) => Ok(None),
        Err(why) => Err(failed(why)),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use admin::Paths;
    use cib_model::resource::Resource;
    use cib_model::status;
    use operations::{ClusterOperation, NodeOperation, ResourceOperation};

    use super::*;

    /// A running cluster that nothing may change.
    struct Untouchable(Document);

    impl Untouchable {
        fn at_rest(cib: Document) -> Untouchable {
            Untouchable(what_if::at_rest(cib, 0, Zone::Fixed(0)).unwrap())
        }
    }

    impl Store for Untouchable {
        fn load(&mut self) -> Result<Document, StoreError> {
            Ok(self.0.clone())
        }

        fn save(&mut self, _: &Document, _: &Document) -> Result<(), StoreError> {
            panic!("the cluster was changed")
        }

        fn place(&self) -> Place {
            Place::Live
        }
    }

    const CIB: &str = "<cib validate-with='pacemaker-3.9' crm_feature_set='3.16.1' admin_epoch='0' epoch='1' num_updates='0' \
        have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>\
        <nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
        <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
        <resources><primitive id='web' class='ocf' provider='pacemaker' type='Dummy'/></resources>\
        <constraints><rsc_location id='l' rsc='web' node='n1' score='10'/></constraints></configuration>\
        <status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'/>\
        <node_state id='2' uname='n2' in_ccm='true' crmd='online' join='member' expected='member'/></status></cib>";

    fn preview(subject: Preview) -> Result<Vec<Kind>, Error> {
        let mut store = Untouchable::at_rest(Document::parse(CIB).unwrap());
        let outlook = simulate(&mut Env::new(&Paths::default(), &mut store, &mut Vec::new()), subject)?;
        Ok(outlook.unwrap().found.changes.iter().map(|change| change.kind).collect())
    }

    #[test]
    fn operations_are_simulated_on_a_copy() {
        let web = |operation| preview(Preview::Operation(Operation::Resource("web".into(), operation)));
        assert_eq!(web(ResourceOperation::Disable), Ok(vec![Kind::Stop]));
        assert_eq!(web(ResourceOperation::Restart), Ok(vec![Kind::Restart]));
        let node = || Some("n2".into());
        assert_eq!(web(ResourceOperation::MoveWithConstraint { node: node() }), Ok(vec![Kind::Move]));
        // Without stickiness it would move back to its preferred node.
        let refusal =
            web(ResourceOperation::Move { node: node(), promoted_only: false }).unwrap_err().into_reports();
        assert_eq!(refusal[0].code(), admin::Code::ResourceMoveAutocleanSimulationFailure);
        assert_eq!(preview(Preview::NodeStop("n1".into())), Ok(vec![Kind::Move]));
        assert_eq!(preview(Preview::NodeLoss("n1".into())), Ok(vec![Kind::Move]));
        assert!(preview(Preview::NodeLoss("n9".into())).is_err());
    }

    #[test]
    fn the_move_of_a_promoted_role_is_played_to_its_end() {
        let clone = "<clone id='c'><meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/>\
            </meta_attributes><primitive id='db' class='ocf' provider='pacemaker' type='Stateful'/></clone></resources>";
        let mut text = CIB.replace("</resources>", clone);
        for (node, score) in [(1, 10), (2, 5)] {
            let state =
                format!("uname='n{node}' in_ccm='true' crmd='online' join='member' expected='member'");
            let scored = format!(
                "{state}><transient_attributes id='{node}'><instance_attributes id='s{node}'>\
                 <nvpair id='v{node}' name='master-db' value='{score}'/></instance_attributes></transient_attributes></node_state>"
            );
            text = text.replace(&format!("{state}/>"), &scored);
        }

        let (paths, mut reports) = (Paths::default(), Vec::new());
        let mut store = Untouchable::at_rest(Document::parse(&text).unwrap());
        let mut constraints = Vec::new();
        let forecast = dry_run::predict(&mut Env::new(&paths, &mut store, &mut reports), |env| {
            let operation = ResourceOperation::Move { node: Some("n2".into()), promoted_only: true };
            execute::run(env, Operation::Resource("c".into(), operation))?;
            constraints.extend(cib_model::constraint::all(&env.load()?).map(|it| it.id().to_string()));
            Ok(())
        });

        assert_eq!((forecast.outcome, constraints), (Ok(()), vec!["l".to_string()]));
        let found = forecast.outlook.unwrap().found;
        let changes: Vec<_> = found.changes.iter().map(|it| (it.kind, it.to.concat())).collect();
        assert_eq!(changes, [(Kind::Promote, "n2".into()), (Kind::Demote, "n1".into())]);
        assert_eq!(found.doubts[0].resources, ["db"]);
    }

    /// A cluster with fencing whose address runs on n1. If `is_lost`, n3 has left and awaits fencing.
    fn fenced_cluster(is_lost: bool) -> Untouchable {
        let third =
            "<node_state id='3' uname='n3' in_ccm='true' crmd='online' join='member' expected='member'/>";
        let resources = "<primitive id='strip' class='stonith' type='fence_dummy'/>\
            <primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'><instance_attributes id='i'>\
            <nvpair id='ip' name='ip' value='192.0.2.1'/></instance_attributes><meta_attributes id='m'>\
            <nvpair id='k' name='resource-stickiness' value='100'/></meta_attributes></primitive></resources>";
        let text = CIB
            .replace("value='false'", "value='true'")
            .replace("</nodes>", "<node id='3' uname='n3'/></nodes>")
            .replace("</resources>", resources)
            .replace("rsc='web'", "rsc='vip'")
            .replace("</status>", &format!("{third}</status>"));
        let mut cib = what_if::at_rest(Document::parse(&text).unwrap(), 0, Zone::Fixed(0)).unwrap();
        if is_lost {
            let third = status::nodes(&cib).last().unwrap().element().id();
            for (name, value) in [("in_ccm", "false"), ("crmd", "offline"), ("join", "down")] {
                cib.set_attr(third, name, value);
            }
        }
        Untouchable(cib)
    }

    #[test]
    fn no_service_is_moved_while_a_fencing_is_pending() {
        const WAITING: &str = "The cluster is waiting to fence n3.";
        let paths = Paths::default();
        let shown = |is_lost, operation| {
            let (mut store, mut reports) = (fenced_cluster(is_lost), Vec::new());
            let env = &mut Env::new(&paths, &mut store, &mut reports);
            effects(env, Preview::Operation(operation), Language::English)
        };
        let node = || Some("n2".to_string());
        let move_vip = || {
            Operation::Resource("vip".into(), ResourceOperation::Move { node: node(), promoted_only: false })
        };
        let drain = || Operation::Node("n1".into(), NodeOperation::Drain);

        for operation in [&move_vip as &dyn Fn() -> Operation, &drain] {
            let effects = shown(false, operation()).unwrap();
            assert!(effects.iter().any(|it| it.text.starts_with("vip moves from n1")), "{effects:?}");
            assert!(effects.iter().all(|it| !it.text.contains(WAITING)), "{effects:?}");
            assert!(shown(true, operation()).unwrap_err().to_string().contains(WAITING));
        }
        for operation in [move_vip(), Operation::MoveVirtualIp { id: "vip".into(), node: node() }] {
            let (mut store, mut reports) = (fenced_cluster(true), Vec::new());
            let refusal =
                execute::run(&mut Env::new(&paths, &mut store, &mut reports), operation).unwrap_err();
            assert!(refusal.to_string().contains(WAITING), "{refusal}");
        }

        let anyway = shown(true, Operation::Node("n1".into(), NodeOperation::Standby(true))).unwrap();
        assert!(anyway[0].is_loss && anyway[0].text.starts_with(WAITING), "{anyway:?}");
    }

    /// Restores the checkpoint `old` in a cluster that has settled with the configuration `live`.
    fn restore(old: &str, live: &str) -> Result<(), String> {
        let scratch = tempfile::tempdir().unwrap();
        let paths = Paths { cib_dir: scratch.path().to_owned(), ..Paths::default() };
        std::fs::write(paths.cib_dir.join("cib-1.raw"), old).unwrap();
        let live = what_if::at_rest(Document::parse(live).unwrap(), 0, Zone::Fixed(0)).unwrap();
        let mut store = MemoryStore(live.clone());
        let mut reports = Vec::new();

        let env = &mut Env::new(&paths, &mut store, &mut reports);
        let previewed = simulate(env, Preview::Operation(Operation::RestoreCheckpoint("1".into())));
        let outcome = execute::run(env, Operation::RestoreCheckpoint("1".into()));
        assert_eq!(previewed.is_ok(), outcome.is_ok(), "{previewed:?}");
        assert_eq!(store.0.to_text() == live.to_text(), outcome.is_err());
        outcome.map(drop).map_err(|error| error.to_string())
    }

    #[test]
    fn a_restore_never_changes_the_members() {
        let with = |node: &str| CIB.replace("</nodes>", &format!("{node}</nodes>"));
        let three = with("<node id='3' uname='n3'/>");
        let renumbered = with("<node id='4' uname='n3'/>");
        for (old, live) in [(three.as_str(), CIB), (CIB, &three), (&renumbered, &three)] {
            let refusal = restore(old, live).unwrap_err();
            assert!(refusal.contains("nodes have changed since this checkpoint (n3)"), "{refusal}");
        }
        assert_eq!(restore(&with("<node id='r' uname='r' type='remote'/>"), CIB), Ok(()));
    }

    #[test]
    fn a_restore_does_not_stop_a_group_out_of_order() {
        let with_group = |members: &[&str], role: &str| {
            let primitive =
                |id| format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'/>");
            let members: String = members.iter().map(primitive).collect();
            let meta = format!(
                "<meta_attributes id='m'><nvpair id='r' name='target-role' value='{role}'/></meta_attributes>"
            );
            CIB.replace("</resources>", &format!("<group id='g'>{meta}{members}</group></resources>"))
        };
        let refusal = restore(CIB, &with_group(&["fs", "srv"], "Started")).unwrap_err();
        assert!(refusal.contains("the running resources fs, srv"), "{refusal}");
        assert_eq!(restore(CIB, &with_group(&["fs", "srv"], "Stopped")), Ok(()));
        assert_eq!(restore(CIB, &with_group(&["fs"], "Started")), Ok(()));
    }

    #[test]
    fn an_operation_that_acts_outside_the_cib_is_never_run_as_a_preview() {
        assert!(!Operation::Cluster(ClusterOperation::Destroy { all: true }).has_dry_run());
        assert!(!Operation::Node("n1".into(), NodeOperation::Fence).has_dry_run());
        let harmless = Operation::Cluster(ClusterOperation::CheckPcsd(Vec::new()));
        assert_eq!(preview(Preview::Operation(harmless)), Err(StoreError::NeedsCluster.into()));
    }

    /// A virtual IP with a check, in front of the service `hello`.
    const VIRTUAL_IP: &str = include_str!("virtual-ip.xml");

    fn with_virtual_ip(cib: &str) -> String {
        let (resources, constraints) = VIRTUAL_IP.split_once("<constraints>").unwrap();
        let with_resources =
            cib.replace("<resources>", resources.trim_end().trim_end_matches("</resources>"));
        with_resources.replace("</constraints>", constraints)
    }

    #[test]
    fn a_restore_does_not_stop_the_service_of_a_virtual_ip() {
        let live = Document::parse(&with_virtual_ip(CIB)).unwrap();
        let without = |id| {
            let mut old = live.clone();
            old.remove(Resource::find(&live, id).unwrap().element().id());
            old.to_text()
        };

        for old in [CIB, &without("hello-clone")] {
            let refusal = restore(old, &live.to_text()).unwrap_err();
            assert!(refusal.contains("stop hello") && refusal.contains("relevo vip remove"), "{refusal}");
        }

        // This is what the removal of the virtual IP leaves.
        let unit = "<clone id='c'><primitive id='hello' class='systemd' type='hello'/></clone></resources>";
        assert!(restore(CIB, &CIB.replace("</resources>", unit)).unwrap_err().contains("stop hello"));
        assert_eq!(restore(&live.to_text().replace("\"60s\"", "\"90s\""), &live.to_text()), Ok(()));
    }

    /// Undoes the change from `before` to `after` in a cluster that has settled with the latter. Returns the IDs of the
    /// resources that stop, and of those that remain.
    fn undone(before: &str, after: &str) -> Result<(Vec<String>, Vec<String>), Error> {
        let [before, after] = [before, after].map(|text| Document::parse(text).unwrap());
        let (paths, mut store, mut reports) =
            (Paths::default(), Untouchable::at_rest(after.clone()), Vec::new());
        let mut remaining = Vec::new();
        let forecast = dry_run::predict(&mut Env::new(&paths, &mut store, &mut reports), |env| {
            procedures::undo::undo(env, &before, &after)?;
            remaining.extend(Resource::all(&env.load()?).map(|it| it.id().to_string()));
            Ok(())
        });

        forecast.outcome?;
        let stops = forecast.outlook.unwrap().found.changes.into_iter().filter(|it| it.kind == Kind::Stop);
        Ok((stops.map(|it| it.resource).collect(), remaining))
    }

    #[test]
    fn an_undo_leaves_the_service_of_a_virtual_ip_running() {
        let (stopped, remaining) = undone(CIB, &with_virtual_ip(CIB)).unwrap();
        assert!(stopped.contains(&"vip".into()) && !stopped.contains(&"hello".into()), "{stopped:?}");
        assert!(remaining.contains(&"hello".into()) && !remaining.contains(&"vip".into()), "{remaining:?}");
    }

    #[test]
    fn an_undo_stops_a_group_unless_it_is_unmanaged() {
        let with_group = |is_managed: bool| {
            let members = ["fs", "srv"]
                .map(|id| format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'/>"));
            let meta = format!(
                "<meta_attributes id='m'><nvpair id='r' name='is-managed' value='{is_managed}'/></meta_attributes>"
            );
            CIB.replace(
                "</resources>",
                &format!("<group id='g'>{meta}{}</group></resources>", members.concat()),
            )
        };
        assert_eq!(undone(CIB, &with_group(true)), Ok((vec!["fs".into(), "srv".into()], vec!["web".into()])));

        let running =
            what_if::at_rest(Document::parse(&with_group(true)).unwrap(), 0, Zone::Fixed(0)).unwrap();
        let unmanaged =
            running.to_text().replace("\"is-managed\" value=\"true\"", "\"is-managed\" value=\"false\"");
        assert!(undone(CIB, &unmanaged).unwrap_err().to_string().contains("do not stop: fs, srv"));
    }

    #[test]
    fn the_move_of_a_virtual_ip_lists_what_follows_it() {
        let colocated = "<rsc_colocation id='c' rsc='web' with-rsc='vip' score='INFINITY'/>";
        let text = CIB.replace("<rsc_location id='l' rsc='web' node='n1' score='10'/>", colocated);
        let cib = Document::parse(&with_virtual_ip(&text)).unwrap();
        let cib = what_if::at_rest(cib, 0, Zone::Fixed(0)).unwrap();
        let shown = |node: &str| {
            let (paths, mut store, mut reports) = (Paths::default(), Untouchable(cib.clone()), Vec::new());
            let operation = Operation::MoveVirtualIp { id: "vip".into(), node: Some(node.into()) };
            let env = &mut Env::new(&paths, &mut store, &mut reports);
            let effects = effects(env, Preview::of(operation).unwrap(), Language::English)?;
            Ok::<_, Error>(effects.into_iter().map(|effect| effect.text).collect::<BTreeSet<_>>())
        };

        let moves = ["vip moves from n1 to n2.", "web moves from n1 to n2."];
        assert_eq!(shown("n2"), Ok(moves.map(String::from).into()));
        assert_eq!(shown("n1"), Ok(["No resource is started, stopped or moved.".to_string()].into()));
        assert!(shown("n9").unwrap_err().to_string().contains("'n9' is not one of the nodes"));
    }

    #[test]
    fn the_removal_of_a_virtual_ip_is_previewed_with_all_its_parts() {
        let cib = Document::parse(&with_virtual_ip(CIB)).unwrap();
        let (paths, mut store, mut reports) = (Paths::default(), Untouchable::at_rest(cib), Vec::new());
        let removal = Preview::of(Operation::RemoveVirtualIp("vip".into())).unwrap();

        let outlook = simulate(&mut Env::new(&paths, &mut store, &mut reports), removal).unwrap().unwrap();
        let stops = outlook.found.changes.iter().filter(|it| it.kind == Kind::Stop);
        let stopped: Vec<&str> = stops.map(|it| it.resource.as_str()).collect();
        assert!(["vip", "vip-check", "vip-link"].iter().all(|id| stopped.contains(id)), "{stopped:?}");
        assert!(!stopped.contains(&"hello"), "{stopped:?}");
    }

    #[test]
    fn a_deletion_names_the_service_that_restarts_between_its_steps() {
        // While `db` is disabled, `web` cannot run. Its constraint is deleted with `db`.
        let text = CIB
            .replace(
                "</resources>",
                "<primitive id='db' class='ocf' provider='pacemaker' type='Dummy'/></resources>",
            )
            .replace("</constraints>", "<rsc_order id='d' first='db' then='web'/></constraints>");
        let (paths, mut store, mut reports) =
            (Paths::default(), Untouchable::at_rest(Document::parse(&text).unwrap()), Vec::new());
        let deletion = Preview::Operation(Operation::Resource("db".into(), ResourceOperation::Delete));

        let effects =
            effects(&mut Env::new(&paths, &mut store, &mut reports), deletion, Language::English).unwrap();
        let texts: Vec<&str> = effects.iter().map(|it| it.text.as_str()).collect();
        assert_eq!(
            texts,
            ["db stops on n2 and is deleted.", "web restarts on n1.", "The constraint d is deleted too."]
        );
    }
}
