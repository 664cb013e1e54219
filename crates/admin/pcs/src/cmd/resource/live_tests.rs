//! Commands that look at how resources stand, on a running cluster that the scheduler plays.

use std::path::PathBuf;

use admin::Paths;
use admin::store::{Store, StoreError};
use cib_model::find;
use pacemaker_client::Place;
use simulate::inject::Injections;
use simulate::sim::{self, Request};
use xml::Document;

use crate::testing::{dummy, failure_text, run_on};

/// More transitions than any of these clusters needs to come to rest.
const TRANSITIONS: usize = 4;

/// Two nodes, `n1` and `n2`. They act when a command waits for them.
struct Played {
    cib: Document,
    /// Operations that fail, as `crm_simulate --op-fail` names them.
    failing: Vec<String>,
    /// The CIB after each wait.
    rests: Vec<String>,
    /// Not that of this machine, whose nodes would be called.
    corosync_conf: PathBuf,
}

impl Played {
    /// At rest, with all that may run on `n1`.
    fn with(resources: &str) -> Played {
        let text = format!(
            "<cib validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0' have-quorum='1'><configuration>\
             <crm_config><cluster_property_set id='o'><nvpair id='f' name='stonith-enabled' value='false'/>\
             </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
             <resources>{resources}</resources><constraints/><rsc_defaults><meta_attributes id='d'>\
             <nvpair id='s' name='resource-stickiness' value='100'/></meta_attributes></rsc_defaults></configuration>\
             <status/></cib>"
        );
        let mut played = Played {
            cib: Document::parse(&text).unwrap(),
            failing: Vec::new(),
            rests: Vec::new(),
            corosync_conf: "/nonexistent".into(),
        };
        for node in ["n1", "n2"] {
            played.play(Injections { node_up: vec![node.into()], ..Injections::default() });
        }
        played
    }

    fn play(&mut self, mut injections: Injections) {
        for _ in 0..TRANSITIONS {
            let injections = std::mem::take(&mut injections);
            let request = Request {
                injections,
                op_fail: self.failing.clone(),
                ..Request::full(sys::clock::now_s(), None)
            };
            self.cib = (*sim::run(&self.cib, &request).unwrap().output.unwrap()).clone();
        }
    }

    /// Whether the command succeeded, and all that it said.
    fn run(&mut self, line: &str) -> (bool, String) {
        self.rests.clear();
        let paths = Paths { corosync_conf: self.corosync_conf.clone(), ..Paths::default() };
        let (outcome, said) = run_on(self, paths, line);
        (
            outcome.is_ok(),
            format!("{said:?} {}", outcome.as_ref().err().map(failure_text).unwrap_or_default()),
        )
    }

    #[track_caller]
    fn does(&mut self, line: &str) -> String {
        let (is_ok, said) = self.run(line);
        assert!(is_ok, "{line}: {said}");
        said
    }

    #[track_caller]
    fn fails(&mut self, line: &str, words: &str) {
        let (is_ok, said) = self.run(line);
        assert!(!is_ok && said.contains(words), "{line}: {said}");
    }

    /// Fails before anything is changed.
    #[track_caller]
    fn refuses(&mut self, line: &str, words: &str) {
        let before = self.cib.to_text();
        self.fails(line, words);
        assert_eq!(self.cib.to_text(), before, "{line}");
    }
}

impl Store for Played {
    fn load(&mut self) -> Result<Document, StoreError> {
        Ok(self.cib.clone())
    }

    fn save(&mut self, _: &Document, after: &Document) -> Result<(), StoreError> {
        self.cib = after.clone();
        Ok(())
    }

    fn place(&self) -> Place {
        Place::Live
    }

    fn wait_idle(&mut self, _: Option<u64>) -> Result<(), StoreError> {
        self.play(Injections::default());
        self.rests.push(self.cib.to_text());
        Ok(())
    }
}

fn group() -> String {
    format!("<group id='G'>{}{}</group>", dummy("A"), dummy("B"))
}

#[test]
fn a_group_runs_when_its_last_member_does() {
    let mut cluster = Played::with(&group());
    cluster.does("resource disable G B --wait");
    cluster.fails("resource enable G --wait", "resource 'G' is not running on any node");
    assert!(cluster.does("resource enable B --wait").contains("resource 'B' is running on node 'n1'"));
    // It can stop in the old place, and start only in part in the new one.
    cluster.failing = vec!["B_start_0@n2=1".into()];
    cluster.does("resource op add B start on-fail=block --force");
    cluster.fails("resource move-with-constraint G n2 --wait", "resource 'G' is not running on any node");
}

#[test]
fn a_move_that_leaves_a_member_behind_is_refused() {
    let mut cluster = Played::with(&format!("{}{}", group(), dummy("C")));
    cluster.does("constraint order start C then start B");
    // The group would drive C from its only node, and B cannot do without C.
    cluster.does("constraint colocation add C with A score=-INFINITY influence=false");
    cluster.does("constraint location C avoids n1");
    assert!(cluster.does("resource enable G C --wait").contains("'G' is running on node 'n1'"));
    cluster.refuses("resource move G n2", "Unable to move resource 'G'");
}

#[test]
fn what_is_enabled_has_to_run_whatever_else_stops_it() {
    let set = |id: &str| {
        format!(
            "<meta_attributes id='{id}'><nvpair id='{id}-r' name='target-role' value='Stopped'/></meta_attributes>"
        )
    };
    let mut cluster =
        Played::with(&dummy("A").replace("/>", &format!(">{}{}</primitive>", set("x"), set("y"))));
    cluster.fails("resource enable A --wait", "resource 'A' is not running on any node");
}

#[test]
fn a_member_of_a_cloned_group_is_where_all_its_instances_are() {
    let mut cluster = Played::with(&format!("<clone id='C'>{}</clone>", group()));
    assert!(cluster.does("resource enable B --wait").contains("resource 'B' is running on nodes 'n1', 'n2'"));
    cluster.refuses("resource ban B", "more than one instance");
}

/// As `crm_resource --move` answers.
#[test]
fn what_is_promoted_in_several_places_is_not_moved() {
    let meta = "<meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/>\
                <nvpair id='q' name='promoted-max' value='2'/></meta_attributes>";
    let mut cluster = Played::with(&format!("<clone id='C'>{}{meta}</clone>", dummy("A")));
    cluster.refuses("resource move C n2", "as it is not running at the moment");
    cluster.does("node attribute n1 master-A=1");
    cluster.does("node attribute n2 master-A=1");
    assert!(cluster.does("resource enable C --wait").contains("is promoted on nodes 'n1', 'n2'"));
    cluster
        .refuses("resource move-with-constraint C n2", "more than one instance of resource 'C' is running");
}

#[test]
fn what_did_not_run_need_not_afterwards() {
    let mut cluster = Played::with(&format!("{}{}", dummy("A"), dummy("B")));
    cluster.does("resource disable A --wait");
    cluster.does("resource ban A n1 --wait");
    cluster.does("resource move-with-constraint A n2 --wait");
    assert!(cluster.does("resource group add G A B --wait").contains("resource 'G' is not running"));
    cluster.does("resource create N ocf:none:None clone meta clone-max=0 --force --wait");
}

#[test]
fn what_the_cluster_leaves_alone_is_neither_moved_nor_restarted_nor_deleted() {
    let frozen = "constraint ticket add T G loss-policy=freeze";
    for leave in ["resource unmanage G", "node maintenance n1", "property set maintenance-mode=true", frozen]
    {
        let mut cluster = Played::with(&group());
        cluster.does(leave);
        cluster.refuses("resource move G", "'G' is unmanaged");
        cluster.refuses("resource restart G", "Unmanaged resources cannot be restarted");
        cluster.refuses("resource delete G", "'A' is unmanaged");
        assert_eq!(
            cluster.does("resource disable B --safe").matches("'B' is unmanaged").count(),
            1,
            "{leave}"
        );
    }
}

#[test]
fn what_may_run_on_a_lost_node_is_not_deleted() {
    let mut cluster = Played::with(&dummy("A"));
    let lost = cluster.cib.to_text().replace("value=\"false\"", "value=\"true\"");
    cluster.cib = Document::parse(&lost).unwrap();
    let states = cluster.cib.child(cluster.cib.root(), "status").unwrap();
    let state = cluster.cib.find_id(states, "1").unwrap();
    for (name, value) in [("in_ccm", "false"), ("crmd", "offline"), ("join", "down")] {
        cluster.cib.set_attr(state, name, value);
    }
    cluster.refuses("resource delete A --no-stop", "Resource 'A' is not stopped");
}

#[test]
fn nothing_that_is_deleted_starts_in_the_place_of_the_rest() {
    let mut cluster = Played::with(&format!("{}{}", dummy("A"), dummy("B")));
    cluster.does("node standby n2");
    cluster.does("constraint colocation add B with A score=-INFINITY");
    assert!(cluster.does("resource meta B priority=0 --wait").contains("'B' is not running"));
    assert!(cluster.does("resource delete A B").contains("Stopping resources 'A', 'B'"));
    assert!(find::all(&cluster.cib).is_empty());
}

#[test]
fn fence_devices_are_deleted_as_they_are_and_never_restarted() {
    let device = |id: &str| format!("<primitive id='{id}' class='stonith' type='fence_x'/>");
    let mut cluster = Played::with(&format!("{}{}", device("F"), device("G")));
    cluster.refuses("resource restart F", "does not accept stonith resource");
    cluster.does("property set maintenance-mode=true");
    cluster.does("stonith delete F");
    cluster.refuses("stonith delete G", "no enabled means to fence");
}

#[test]
fn a_restart_fails_when_what_needs_the_resource_does_not_come_back() {
    let mut cluster = Played::with(&format!("{}{}", dummy("A"), dummy("B")));
    cluster.does("constraint order A then B");
    cluster.does("resource restart A");
    // What is about to stop anyway is not missed.
    cluster.does("resource disable B");
    cluster.does("resource restart A");
    cluster.does("resource enable B --wait");
    cluster.failing = vec!["B_start_0@n1=1".into(), "B_start_0@n2=1".into()];
    cluster.fails("resource restart A", "Could not complete restart of A, 1 resources remaining: 'B'");
}

#[test]
fn a_restart_stops_members_with_a_role_of_their_own_and_leaves_no_trace() {
    let mut cluster = Played::with(&format!("<clone id='C'>{}</clone>", group()));
    cluster.does("resource meta A target-role=Started");
    cluster.does("resource meta C priority=1 --force");
    // Without effect, and still somebody's decision.
    cluster.does("resource ban C n2 lifetime=PT1H");
    let text = cluster.cib.to_text().replace(" end=\"2", " end=\"1");
    cluster.cib = Document::parse(&text).unwrap();
    let configuration = |cib: &Document| cib.node_to_text(cib.child(cib.root(), "configuration").unwrap());
    let before = configuration(&cluster.cib);
    for (line, stops) in [("resource restart C", 2), ("resource restart C n2", 1)] {
        cluster.does(line);
        assert_eq!(cluster.rests[0].matches("operation_key=\"A_stop_0\"").count(), stops, "{line}");
        assert_eq!(configuration(&cluster.cib), before, "{line}");
    }
    cluster.does("node maintenance n1");
    assert!(
        cluster.does("resource restart C").contains("'A' is unmanaged on n1, and is not restarted there")
    );
}

#[test]
fn a_restart_knows_the_names_that_the_cluster_makes_up() {
    let bundle = "<bundle id='U'><podman image='i' replicas='2'/></bundle>";
    let mut cluster = Played::with(&format!("<clone id='C'>{}</clone>{bundle}", dummy("A")));
    cluster.refuses("resource restart A:1", "Cannot operate on clone resource instance 'A:1'");
    cluster.refuses("resource restart U-podman-2", "Resource 'U-podman-2' not found");
    cluster.refuses("resource restart o", "'o' is not a resource");
    for (line, stops) in [("resource restart U-podman-0", 2), ("resource restart U-podman-0 n1", 1)] {
        assert!(cluster.does(line).contains("Restarting 'U' instead"), "{line}");
        assert_eq!(cluster.rests[0].matches("operation=\"stop\"").count(), stops, "{line}");
    }
}

/// The texts are those that pcs 0.12.3 gives for mistakes of these kinds.
#[test]
fn refusals_have_the_words_of_the_reference() {
    let mut cluster = Played::with(&format!("<group id='G'>{}</group>", dummy("A")));
    cluster.does("constraint location G prefers n1");
    let bundle = "resource bundle create U container podman image=i port-map port=80";
    for (line, words) in [
        ("alert recipient update none value=", "alert recipient 'none' does not exist"),
        ("resource clone A o", "id 'o' already exists"),
        ("status nodes both -f cib.xml", "Specified option '-f' is not supported in this command"),
        ("resource status A=", "Unknown option 'A'"),
        ("resource move-with-constraint G n1", "Error performing operation: Requested item already exists"),
        (&format!("{bundle} id=U"), "'U' already exists"),
        (&format!("{bundle} id=M storage-map id=M source-dir=/a target-dir=/b"), "'M' already exists"),
    ] {
        cluster.refuses(line, words);
    }
}

#[test]
fn not_even_force_gives_the_name_or_address_of_a_member_to_another_node() {
    let mut cluster = Played::with(&dummy("A"));
    cluster.corosync_conf = std::env::temp_dir().join(format!("pcs-members-{}.conf", std::process::id()));
    std::fs::write(&cluster.corosync_conf, "nodelist {\nnode {\nname: n1\nring0_addr: 127.0.0.1\n}\n}\n")
        .unwrap();
    cluster.refuses("resource meta A remote-node=n1 --force", "Cannot set name of the guest node to 'n1'");
    cluster.refuses("resource create R ocf:pacemaker:remote server=127.0.0.1 --force", "is already used");
    std::fs::remove_file(&cluster.corosync_conf).unwrap();
}

#[test]
fn each_instance_counts_for_the_cost_of_a_refresh() {
    let clones: String =
        (0..26).map(|n| format!("<clone id='C{n}'>{}</clone>", dummy(&format!("A{n}")))).collect();
    Played::with(&clones).refuses("resource refresh", "more than 100 operations");
}
