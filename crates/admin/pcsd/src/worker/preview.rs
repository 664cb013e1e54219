//! Predicts the effect of an operation: runs it on a copy of the CIB, and asks the scheduler.

use admin::fence_lint;
use admin::store::{MemoryStore, Store, StoreError};
use admin::{Env, Error, ForceFlag, reports, resource};
use base::iso8601::Zone;
use cib_model::nvset;
use cib_model::resource::{self as model, Resource};
use cib_model::vip;
use operations::{NodeOperation, Operation, Preview, ResourceOperation};
use pacemaker_client::Place;
use simulate::what_if::{self, Outlook, Scenario, Trial, live_quorum};
use web::{Effect, Language};
use xml::Document;

use super::{execute, undo};

reports! {
    enum PreviewReport {
        FencingMisconfigured { finding: String } = Other("{finding}"),
        SimulationFailed { reason: String } = Other("{reason}"),
    }
}

fn failed(error: what_if::Error) -> Error {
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

/// The CIB of the trial after a change. The store of `env` is not touched.
fn changed<T>(
    env: &mut Env<'_>,
    trial: &Trial,
    change: impl FnOnce(&mut Env<'_>) -> Result<T, Error>,
) -> Result<Document, Error> {
    let mut copy = CheckedCopy(MemoryStore(trial.cib().clone()));
    change(&mut Env {
        force: env.force.clone(),
        is_strict: env.is_strict,
        ..Env::new(env.paths, &mut copy, &mut *env.reporter)
    })?;
    for finding in fence_lint::new_findings(trial.cib(), &copy.0.0, env.paths) {
        env.warn(PreviewReport::FencingMisconfigured { finding });
    }
    Ok(copy.0.0)
}

/// The preview as sentences.
pub(super) fn effects(env: &mut Env<'_>, subject: Preview, language: Language) -> Result<Vec<Effect>, Error> {
    let cib = snapshot::secrets::masked(env.load()?.into());
    let checkpoint = match &subject {
        Preview::Operation(Operation::RestoreCheckpoint(number) | Operation::Undo(number)) => {
            Some(number.clone())
        }
        _ => None,
    };

    let outlook = simulate(env, subject)?;
    let unfenced = resource::forecast::pending(&env.load()?)?.fenced;
    let mut effects = Vec::from_iter(web::pending_fencing(language, &unfenced));
    effects.extend(web::failed_checks(language, &outlook, &cib));
    effects.extend(web::effects(language, &outlook));

    if let Some(number) = checkpoint {
        let live = env.load()?;
        let old = admin::checkpoint::read(env.paths, &number)?;
        effects.extend(web::abandoned(language, &outlook, &admin::checkpoint::deleted_services(&old, &live)));

        let reversal = undo::ask_history(env, |history| history.reverted_by(&number))?;
        effects.extend(reversal.effects(language, Zone::Local(sys::clock::utc_offset_s)));
    }
    Ok(effects)
}

fn simulate(env: &mut Env<'_>, subject: Preview) -> Result<Outlook, Error> {
    let mut trial = Trial::new(env.load()?, sys::clock::now_s(), Zone::Local(sys::clock::utc_offset_s))
        .map_err(failed)?;
    let mut scenario = Scenario::default();
    match subject {
        Preview::NodeLoss(node) => scenario.lost.push(node),
        Preview::Operation(operation) => apply(env, &mut trial, operation)?,
    }
    let live: Option<what_if::LiveQuorum<'_>> = env.store.is_live().then_some(&live_quorum);
    trial.finish_with_loss(scenario, live).map_err(failed)
}

/// A deletion first stops its resources, and the cluster may move others at both steps. Simulates the first step, and returns
/// the configuration of `deleted` with the resulting status.
fn stop_first(trial: &mut Trial, mut deleted: Document) -> Result<Document, Error> {
    let mut disabled = trial.cib().clone();
    let primitives = Resource::all(&disabled).filter(|it| it.is(model::Kind::Primitive));
    let doomed: Vec<_> =
        primitives.filter(|it| Resource::find(&deleted, it.id()).is_none()).map(Resource::node).collect();
    nvset::set_meta_of_all(&mut disabled, doomed, "target-role", "Stopped");
    trial.replace(disabled);
    trial.settle(Default::default()).map_err(failed)?;

    let status = |cib: &Document| cib.child(cib.root(), "status");
    if let Some((target, source)) = status(&deleted).zip(status(trial.cib())) {
        deleted.overwrite(target, trial.cib(), source);
    }
    Ok(deleted)
}

/// Makes the checks of the move of a virtual IP, and returns the resource that its other parts follow; `None` if it is on that
/// node already.
fn leader_to_move(env: &mut Env<'_>, id: &str, node: Option<&str>) -> Result<Option<String>, Error> {
    let cib = env.load()?;
    let mut copy = MemoryStore(cib.clone());
    let env = &mut Env::new(env.paths, &mut copy, &mut *env.reporter);

    // On a copy, a move that has passed its checks fails only for lack of a cluster.
    let Err(error) = ::vip::move_to(env, id, node) else { return Ok(None) };
    if env.need_live().err().as_ref() != Some(&error) {
        return Err(error);
    }

    Ok(Some(vip::find(&cib, id).map_or(id, |vip| vip.leader.id()).into()))
}

/// Operations that need a running cluster are replaced by changes with the same effect.
fn apply(env: &mut Env<'_>, trial: &mut Trial, operation: Operation) -> Result<(), Error> {
    let cib = match operation {
        Operation::Resource(id, ResourceOperation::CleanUp { .. } | ResourceOperation::Refresh { .. }) => {
            return trial.clean_up(Some(&id)).map_err(failed);
        }
        Operation::Resource(id, ResourceOperation::Move { node, promoted_only }) => {
            // In the trial, a pending fencing has succeeded already.
            resource::forecast::require_no_pending_fencing(&env.load()?)?;
            resource::simulate_move(
                env,
                trial.cib(),
                &resource::MoveAutoclean { id, node, promoted_only, ..Default::default() },
            )?
        }
        Operation::MoveVirtualIp { id, node } => {
            let Some(leader) = leader_to_move(env, &id, node.as_deref())? else { return Ok(()) };
            let mut cib = trial.cib().clone();
            ::vip::set_override(&mut cib, &id, true);
            resource::simulate_move(
                env,
                &cib,
                &resource::MoveAutoclean { id: leader, node, ..Default::default() },
            )?
        }
        Operation::Resource(id, ResourceOperation::Restart) => {
            let request = resource::Enable { ids: vec![id.clone()], ..Default::default() };
            let disabled = changed(env, trial, |env| resource::disable(env, &request))?;
            trial.stop_for_restart(&id, disabled).map_err(failed)?;
            changed(env, trial, |env| resource::enable(env, &request))?
        }
        Operation::Node(node, NodeOperation::Drain) => {
            execute::drain(env, node.clone(), true)?;
            return apply(env, trial, Operation::Node(node, NodeOperation::Standby(true)));
        }
        // On a copy of the CIB, the removal of a virtual IP changes nothing else.
        operation @ (Operation::Resource(_, ResourceOperation::Delete) | Operation::RemoveVirtualIp(_)) => {
            let deleted = changed(env, trial, |env| execute::run(env, operation))?;
            if env.force.has(ForceFlag::Force) { deleted } else { stop_first(trial, deleted)? }
        }
        operation if operation.changes_only_cib() => changed(env, trial, |env| execute::run(env, operation))?,
        _ => return Err(StoreError::NeedsCluster.into()),
    };
    trial.replace(cib);
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use admin::Paths;
    use cib_model::status;
    use operations::ClusterOperation;
    use simulate::what_if::Kind;

    use super::*;

    const CIB: &str = "<cib validate-with='pacemaker-3.9' crm_feature_set='3.16.1' admin_epoch='0' epoch='1' num_updates='0' \
        have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>\
        <nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
        <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
        <resources><primitive id='web' class='ocf' provider='pacemaker' type='Dummy'/></resources>\
        <constraints><rsc_location id='l' rsc='web' node='n1' score='10'/></constraints></configuration>\
        <status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'/>\
        <node_state id='2' uname='n2' in_ccm='true' crmd='online' join='member' expected='member'/></status></cib>";

    fn preview(subject: Preview) -> Result<Vec<Kind>, Error> {
        let (paths, mut store, mut reports) =
            (Paths::default(), MemoryStore(Document::parse(CIB).unwrap()), Vec::new());
        let outlook = simulate(&mut Env::new(&paths, &mut store, &mut reports), subject);
        assert_eq!(
            store.0.to_text(),
            Document::parse(CIB).unwrap().to_text(),
            "a preview must change nothing"
        );
        Ok(outlook?.found.changes.iter().map(|change| change.kind).collect())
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
        assert_eq!(web(ResourceOperation::CleanUp { strict: false }), Ok(vec![]));
        assert_eq!(preview(Preview::NodeLoss("n1".into())), Ok(vec![Kind::Move]));
        assert!(preview(Preview::NodeLoss("n9".into())).is_err());
    }

    /// A cluster with fencing whose address runs on n1. If `is_lost`, n3 has left and awaits fencing.
    fn fenced_cluster(is_lost: bool) -> MemoryStore {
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
        MemoryStore(cib)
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
        assert!(!Operation::Cluster(ClusterOperation::Destroy { all: true }).changes_only_cib());
        assert!(!Operation::Node("n1".into(), NodeOperation::Fence).changes_only_cib());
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

    #[test]
    fn the_move_of_a_virtual_ip_lists_what_follows_it() {
        let colocated = "<rsc_colocation id='c' rsc='web' with-rsc='vip' score='INFINITY'/>";
        let text = CIB.replace("<rsc_location id='l' rsc='web' node='n1' score='10'/>", colocated);
        let cib = Document::parse(&with_virtual_ip(&text)).unwrap();
        let cib = what_if::at_rest(cib, 0, Zone::Fixed(0)).unwrap();
        let shown = |node: &str| {
            let (paths, mut store, mut reports) = (Paths::default(), MemoryStore(cib.clone()), Vec::new());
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
        let (paths, mut store, mut reports) = (Paths::default(), MemoryStore(cib), Vec::new());
        let removal = Preview::of(Operation::RemoveVirtualIp("vip".into())).unwrap();

        let outlook = simulate(&mut Env::new(&paths, &mut store, &mut reports), removal).unwrap();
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
            (Paths::default(), MemoryStore(Document::parse(&text).unwrap()), Vec::new());
        let deletion = Preview::Operation(Operation::Resource("db".into(), ResourceOperation::Delete));

        let effects =
            effects(&mut Env::new(&paths, &mut store, &mut reports), deletion, Language::English).unwrap();
        let texts: Vec<&str> = effects.iter().map(|it| it.text.as_str()).collect();
        assert_eq!(texts, ["db stops on n2 and is deleted.", "web restarts on n1."]);
    }
}
