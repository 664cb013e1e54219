//! Whole pages of a small cluster, as a browser gets them.

use std::sync::Arc;

use snapshot::{Outside, Snapshot};

use super::*;
use crate::actions::{Right, find};
use crate::panel::Stage;
use crate::permits::DraftStage;

/// Names and values that would be markup if they were not escaped.
const EVIL: &str = "&lt;script&gt;alert(1)&lt;/script&gt;&quot;";

fn running() -> ClusterState {
    let text = format!(
        "<cib crm_feature_set='3.16.1' admin_epoch='0' epoch='1' num_updates='0' have-quorum='1' dc-uuid='1' update-user='{EVIL}' \
         cib-last-written='now'><configuration><crm_config><cluster_property_set id='o'><nvpair id='a' name='cluster-name' value='{EVIL}'/>\
         <nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
         <nodes><node id='1' uname='n1'><instance_attributes id='i'><nvpair id='x' name='{EVIL}' value='{EVIL}'/></instance_attributes></node>\
         <node id='2' uname='n2'/></nodes><resources><primitive id='ip' class='ocf' provider='heartbeat' type='IPaddr2' description='{EVIL}'>\
         <instance_attributes id='ip-i'><nvpair id='ip-ip' name='ip' value='10.0.0.1'/><nvpair id='ip-p' name='password' value='hidden'/>\
         </instance_attributes></primitive></resources><constraints><rsc_location id='l' rsc='ip' node='{EVIL}' score='5'/></constraints>\
         </configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'><lrm id='1'>\
         <lrm_resources><lrm_resource id='ip' class='ocf' provider='heartbeat' type='IPaddr2'><lrm_rsc_op id='ip_last_0' \
         operation_key='ip_start_0' operation='start' interval='0' call-id='5' rc-code='1' op-status='0' exit-reason='{EVIL}' \
         transition-key='1:1:0:x' transition-magic='0:1;1:1:0:x' last-rc-change='900' exec-time='21'/></lrm_resource></lrm_resources>\
         </lrm></node_state></status></cib>"
    );
    let cib = Arc::new(Document::parse(&text).unwrap());
    let snapshot = Snapshot::new(&cib, &Outside { now_s: 1_000, ..Outside::default() }).unwrap();
    ClusterState::Running(Arc::new(Running { snapshot, cib }))
}

fn viewer(rights: Rights) -> Viewer {
    Viewer {
        user: EVIL.replace("&lt;", "<").replace("&gt;", ">"),
        rights,
        language: Language::English,
        here: "n1".into(),
        port: 2224,
        now_s: 1_000,
        zone: Zone::default(),
        permits: Arc::new([Permit {
            is_group: true,
            name: EVIL.replace("&lt;", "<").replace("&gt;", ">"),
            allow: vec![Right::Read, Right::Write],
        }]),
        watchdogs: Arc::new([Watchdog {
            name: EVIL.replace("&lt;", "<").replace("&gt;", ">"),
            is_known: true,
            ..Watchdog::default()
        }]),
        other_clusters: Arc::new([OtherCluster {
            name: EVIL.replace("&lt;", "<").replace("&gt;", ">"),
            host: "b1".into(),
            nodes: vec![("b1".into(), "online".into())],
            ..OtherCluster::default()
        }]),
        jobs: Arc::new([job()]),
    }
}

/// A running job, with a name and a line that would be markup if not escaped.
fn job() -> Job {
    let evil = EVIL.replace("&lt;", "<").replace("&gt;", ">");
    let action = find("start-all").unwrap();
    let nodes = [evil.clone(), "n2".to_string()];
    let mut job = Job::new("7".into(), action, &evil, &evil, 990, &nodes, &[]);
    job.report(&evil, &[(evil.clone(), Progress::Other(evil.clone()))]);
    job.report("n2: Started", &[("n2".into(), Progress::Started)]);
    job
}

const ALL: Rights = Rights { write: true, grant: true, full: true };

fn views() -> Vec<View> {
    let one = |id: &str| [View::Resource(id.into()), View::Node(id.into())];
    let lists = [
        View::Overview,
        View::Resources,
        View::Nodes,
        View::Constraints,
        View::Fencing,
        View::Events,
        View::Settings,
        View::Access,
        View::Permissions,
        View::Watchdogs,
        View::Daemons,
        View::Clusters,
        View::Job("7".into()),
        View::Job("8".into()),
    ];
    lists.into_iter().chain(one("ip")).chain(one("n1")).chain(one("<script>")).collect()
}

/// The page without its style and script, which are not visible text.
fn document(
    scene: &ClusterState,
    view: &View,
    viewer: &Viewer,
    sheet: Option<Sheet<'_>>,
    flash: Option<&Flash>,
) -> String {
    let page = crate::document(scene, view, viewer, sheet, flash);
    assert!(
        page.contains(STYLE) && page.contains(SCRIPT),
        "a browser would have to ask again before it paints"
    );
    page.replace(&format!("<style>{STYLE}</style>"), "").replace(&format!("<script>{SCRIPT}</script>"), "")
}

#[test]
fn nothing_that_a_user_wrote_becomes_markup() {
    for view in views() {
        for language in [Language::English, Language::Spanish] {
            let viewer = Viewer { language, ..viewer(ALL) };
            let page = document(&running(), &view, &viewer, None, None);
            assert_eq!(page.matches("<script").count(), 0, "{view:?}: none but our own\n{page}");
            assert!(page.contains(&format!("lang=\"{}\"", language.code())));
        }
    }
}

#[test]
fn who_may_only_look_has_nothing_to_press() {
    for view in views() {
        let page = document(&running(), &view, &viewer(Rights::default()), None, None);
        let offered: Vec<&str> =
            page.split("do=").skip(1).filter_map(|rest| rest.split(['&', '"']).next()).collect();
        let more: Vec<&&str> = offered
            .iter()
            .filter(|name| find(name).is_none_or(|action| action.right != Right::Read))
            .collect();
        assert!(more.is_empty(), "{view:?}: {more:?}");
    }
    assert!(document(&running(), &View::Nodes, &viewer(ALL), None, None).contains("do=node-add"));
}

#[test]
fn secrets_are_not_shown() {
    let page = document(&running(), &View::Resource("ip".into()), &viewer(ALL), None, None);
    assert!(page.contains("10.0.0.1") && !page.contains("hidden<"), "{page}");
}

#[test]
fn a_form_shows_what_would_happen_before_it_does_it() {
    let scene = running();
    let ClusterState::Running(running) = &scene else { panic!() };
    let form = Form::parse("resource=ip&node=n2");
    let mut panel = Panel::new(find("move").unwrap(), form, Some(&running.snapshot));
    let page =
        |panel: &Panel| document(&scene, &View::Overview, &viewer(ALL), Some(Sheet::Action(panel)), None);
    assert!(!page(&panel).contains("value=\"go\""), "nothing to do before it was looked at");
    let effects = Some(vec![Effect { text: "ip moves from n1 to n2.".into(), is_loss: false }]);
    panel.stage = Stage::Ready { command: "pcs resource move ip n2".into(), effects };
    let page = page(&panel);
    for part in ["ip moves from n1 to n2.", "value=\"go\"", "pcs resource move ip n2", "name=\"looked\""] {
        assert!(page.contains(part), "{part}: {page}");
    }
}

#[test]
fn a_property_comes_with_its_values_and_what_they_mean() {
    let ClusterState::Running(running) = running() else { panic!() };
    let form = Form::parse("name=no-quorum-policy&value=freeze");
    let mut panel = Panel::new(find("property").unwrap(), form, Some(&running.snapshot));
    let text = r#"[{"name": "no-quorum-policy", "longdesc": "What a partition does when it has no quorum.", "type": "enum", "default": "stop",
        "enum": ["freeze", "stop"]}, {"name": "batch-limit", "shortdesc": "Most actions at once", "type": "integer"}]"#;
    panel.names = serde_json::from_str(text).unwrap();
    let page = |panel: &Panel| {
        document(
            &ClusterState::Running(running.clone()),
            &View::Settings,
            &viewer(ALL),
            Some(Sheet::Action(panel)),
            None,
        )
    };
    let shown = page(&panel);
    for part in [
        "<option value=\"freeze\" selected>freeze</option>",
        "default (stop)",
        "What a partition does when it has no quorum.",
        "<option value=\"batch-limit\">Most actions at once</option>",
    ] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    // An unknown value can still be entered.
    panel.form.set("value", "of-later");
    assert!(page(&panel).contains("name=\"value\" value=\"of-later\""));
}

#[test]
fn an_option_that_is_as_it_was_is_no_change() {
    let ClusterState::Running(running) = running() else { panic!() };
    let update = |fields: &str| {
        let panel = Panel::new(find("update").unwrap(), Form::parse(fields), Some(&running.snapshot));
        panel.action.command(&panel.form).map(|command| command.text())
    };
    assert!(update("resource=ip&o_ip=10.0.0.1&o_nic=").is_err());
    assert_eq!(update("resource=ip&o_ip=10.0.0.2&o_nic=").unwrap(), "pcs resource update ip ip=10.0.0.2");
    assert_eq!(update("resource=ip&o_ip=").unwrap(), "pcs resource update ip ip=", "an empty value removes");
}

#[test]
fn what_somebody_else_changes_leaves_another_fingerprint() {
    let cib = |value: &str| {
        let text = format!(
            "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources><primitive id='a' type='{value}'/></resources>\
             </configuration><status><x id='a'/></status></cib>"
        );
        Document::parse(&text).unwrap()
    };
    let of = |value: &str, id: &str| panel::fingerprint(&cib(value), id);
    assert!(!of("x", "a").is_empty() && of("x", "a") != of("y", "a"));
    assert!(!of("x", "n1").is_empty() && of("x", "n1") == of("y", "n1"));
    assert_eq!(of("x", ""), "");
}

#[test]
fn a_node_without_a_cluster_says_how_to_begin() {
    let stopped = Stopped {
        cluster_name: "demo".into(),
        nodes: vec![("n1".into(), "10.0.0.1".into()), ("n2".into(), "fd00::2".into())],
        ..Stopped::default()
    };
    let page = document(&ClusterState::Stopped(stopped), &View::Overview, &viewer(ALL), None, None);
    assert!(page.contains("https://[fd00::2]:2224/manage") && page.contains("do=node-start"), "{page}");
    assert!(document(&ClusterState::New, &View::Overview, &viewer(ALL), None, None).contains("do=setup"));
}

#[test]
fn who_may_see_nothing_is_not_told_that_it_stands_still() {
    let hidden = Stopped { cluster_name: "demo".into(), is_hidden: true, ..Stopped::default() };
    let page = document(&ClusterState::Stopped(hidden), &View::Overview, &viewer(ALL), None, None);
    assert!(page.contains("pcs acl user create") && !page.contains("do=node-start"), "{page}");
    assert!(!page.contains("stopped on") && !page.contains("does not run"), "{page}");
}

#[test]
fn who_gives_up_a_permission_is_told_before() {
    let (scene, viewer) = (running(), viewer(ALL));
    let mut draft =
        Draft { permit: Permit::read(&Form::parse("type=user&name=ana&read=1&grant=1")), ..Draft::default() };
    let page =
        |draft: &Draft| document(&scene, &View::Permissions, &viewer, Some(Sheet::Permit(draft)), None);
    assert!(!page(&draft).contains("value=\"go\""), "nothing to do before it was looked at");
    draft.stage = DraftStage::Ready { lost: Vec::new() };
    let harmless = page(&draft);
    assert!(
        harmless.contains("From then on user ana may see the cluster and give permissions."),
        "{harmless}"
    );
    assert!(harmless.contains("value=\"go\"") && !harmless.contains("You yourself"), "{harmless}");
    draft.stage = DraftStage::Ready { lost: vec![Right::Full] };
    let page = page(&draft);
    assert!(
        page.contains("You yourself can no longer do everything") && page.contains("Only hacluster"),
        "{page}"
    );
}

#[test]
fn permissions_are_for_those_who_may_give_them() {
    let page = |rights| document(&ClusterState::New, &View::Permissions, &viewer(rights), None, None);
    assert!(page(ALL).contains("see the cluster and change it"));
    let plain = page(Rights { write: true, ..Rights::default() });
    assert!(!plain.contains("see the cluster") && !plain.contains("type=user"), "{plain}");
}

#[test]
fn what_takes_a_while_says_how_far_each_node_is() {
    let page = |view: &View, jobs: Vec<Job>| {
        document(&ClusterState::New, view, &Viewer { jobs: jobs.into(), ..viewer(ALL) }, None, None)
    };
    let view = View::Job("7".into());
    let shown = page(&view, vec![job()]);
    for part in ["under way for 10 s", "aria-live=\"polite\"", "http-equiv=\"refresh\"", "ok\">runs<"] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    assert!(!shown.contains("data-go"), "there is nothing to see yet");
    let elsewhere = page(&View::Overview, vec![job()]);
    assert!(elsewhere.contains("/manage/work?id=7") && !elsewhere.contains("refresh"), "{elsewhere}");
    let mut done = job();
    done.has_ended = true;
    let ended = page(&view, vec![done]);
    assert!(ended.contains("data-go") && !ended.contains("under way"), "{ended}");
    assert!(page(&view, Vec::new()).contains("Nothing of this kind"));
}

#[test]
fn what_has_to_be_known_before_a_command_is_no_part_of_it() {
    let fix = status::Remedy::ConfirmPending("n1".into());
    let shown = components::remedy(Language::Spanish, &fix).into_string();
    assert_eq!(shown, "<code>pcs stonith confirm n1</code> (solo si ha visto que está apagado)");
}

#[test]
fn a_node_that_is_away_stands_above_every_view() {
    assert!(document(&running(), &View::Settings, &viewer(ALL), None, None).contains(">1 of 2 nodes away<"));
}

#[test]
fn rules_for_sets_and_roles_say_all_that_they_mean() {
    let set = |id: &str| {
        format!("<resource_set id='{id}'><resource_ref id='a'/><resource_ref id='b'/></resource_set>")
    };
    let text = format!(
        "<cib><configuration><crm_config/><nodes/><resources/><constraints>\
         <rsc_location id='l' node='n1' score='-INFINITY'>{}</rsc_location><rsc_ticket id='t' ticket='T'>{}</rsc_ticket>\
         <rsc_colocation id='c' score='-5'>{}</rsc_colocation><rsc_location id='p' rsc='db'>\
         <rule id='r' role='Promoted' score='9'><expression id='e' attribute='fast' operation='defined'/></rule>\
         </rsc_location></constraints></configuration><status/></cib>",
        set("s1"),
        set("s2"),
        set("s3")
    );
    let snapshot = Snapshot::new(&Arc::new(Document::parse(&text).unwrap()), &Outside::default()).unwrap();
    let said: Vec<String> =
        snapshot.constraints.iter().map(|one| phrases::constraint(Language::English, one)).collect();
    let expected = [
        "Each of a and b never runs on n1.",
        "Each of a and b runs only while the ticket T is here.",
        "On different nodes (weight 5): a and b.",
        "promoted db prefers nodes where defined fast (weight 9).",
    ];
    assert_eq!(said, expected);
}
