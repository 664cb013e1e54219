//! Whole pages of a small cluster, as a browser gets them.

use std::sync::Arc;

use snapshot::{Outside, Snapshot};

use super::*;
use privileges::{Permission, Privilege};

use crate::actions::find;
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

fn current(snapshot: &Snapshot) -> Vec<(String, String)> {
    snapshot.resource("ip").unwrap().options.clone()
}

fn viewer(rights: Rights) -> Viewer {
    Viewer {
        user: EVIL.replace("&lt;", "<").replace("&gt;", ">"),
        rights,
        language: Language::English,
        here: "n1".into(),
        host: "n1".into(),
        port: 2224,
        now_s: 1_000,
        zone: Zone::default(),
        permits: Arc::new([Permit {
            is_group: true,
            name: EVIL.replace("&lt;", "<").replace("&gt;", ">"),
            allow: vec![Permission::Read, Permission::Write],
            groups: Vec::new(),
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
        details: Details::None,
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

const ALL: Rights = Rights { write: true, grant: true, full: true, reads_whole_cib: true };

/// When the node is lost in the event log of [`details`].
const FAILOVER_MS: i64 = 503_000;

/// What pcsd loads for a view, with names and values that would be markup if they were not escaped.
fn details(view: &View) -> Details {
    let ClusterState::Running(running) = running() else { panic!() };
    let old =
        Document::parse(&running.cib.to_text().replace("10.0.0.1", EVIL).replace("hidden", "old-hidden"))
            .unwrap();
    let revision =
        || Revision::new("1", &running.cib, Some(900), Some(("0", &old)), &running.snapshot.secrets);
    let log = r#"{"at_ms":100000,"event":"operation","resource":"ip","operation":"start","node":"<script>","took_ms":20,"failure":null}
        {"at_ms":200000,"event":"changed","user":"<script>","client":"pcs","node":"n1","changes":["ip: x=<script>"]}
        {"at_ms":503000,"event":"lost","node":"<script>","noticed_after_ms":3000}
        {"at_ms":504500,"event":"fenced","node":"<script>","action":"reboot","by":"n1","failure":null}
        {"at_ms":505000,"event":"operation","resource":"ip","operation":"start","node":"n1","took_ms":100,"failure":null}"#;
    let entries: Vec<_> = log.lines().filter_map(event_log::Entry::read).collect();
    match view {
        View::Events(_) | View::Timeline(_) | View::Incidents(_) | View::Incident(_) | View::Failover(_) => {
            let rows = event_log::incident::legacy::import(&entries, true).rows;
            let incidents = rows.into_iter().map(|row| row.incident).collect();
            Details::Events(Arc::new(EventLog::new(entries, incidents, Some(&running.snapshot))))
        }
        View::Checkpoints(_) => Details::Revisions(Arc::new(Revisions {
            page: vec![revision()],
            names: vec![LIVE.into(), "1".into()],
        })),
        View::Diff(..) => Details::Diff(Arc::new(Diff::new(
            [revision(), revision()],
            &running.cib,
            &old,
            &running.snapshot.secrets,
        ))),
        View::Log(..) => Details::NodeLog(Arc::new(NodeLog {
            source: "<script>".into(),
            lines: vec!["error: <script>".into()],
        })),
        _ => Details::None,
    }
}

/// The text of the view at this URL, for a user with all permissions.
fn text(address: &str) -> String {
    let view = View::at(address).unwrap();
    let page = document(&running(), &view, &Viewer { details: details(&view), ..viewer(ALL) }, None, None);
    let main = page.split_once("<main").unwrap().1;
    main.split('<')
        .filter_map(|part| part.split_once('>'))
        .flat_map(|(_, text)| text.split_whitespace())
        .collect::<Vec<_>>()
        .join(" ")
}

#[test]
fn the_timeline_has_availability_phases_and_gaps() {
    let timeline = text("/manage/timeline?show=hour");
    // Up from 100 s to 1,001 s, except between 500 s and 505 s.
    for part in [
        "99.445% 5.00 s 1 44 min 59 s",
        "Detection 3.00 s · Fencing 1.50 s · Start 0.10 s",
        "00:01:40 : before the first entry",
    ] {
        assert!(timeline.contains(part), "{part}: {timeline}");
    }
    let failover = text("/manage/failover?id=503000");
    assert!(
        failover
            .contains("Detection +0 s 3.00 s Fencing +3.00 s 1.50 s Stop Did not occur Start +4.90 s 0.10 s"),
        "{failover}"
    );
    assert!(text("/manage/failover?id=1").contains("Not found"));
}

#[test]
fn the_timeline_of_a_large_cluster_shows_the_resources_that_were_down() {
    let resources: String =
        (0..500).map(|n| format!("<primitive id='r{n}' class='lsb' type='x'/>")).collect();
    let state = started_cluster(&resources, "");
    let ClusterState::Running(running) = &state else { panic!() };
    let entry = |at_s: u32, n: u32, operation: &str, failure: &str| {
        let line = format!(
            r#"{{"at_ms":{at_s}000,"event":"operation","resource":"r{n}","operation":"{operation}","node":"n1","took_ms":1,"failure":{failure}}}"#
        );
        event_log::Entry::read(&line).unwrap()
    };
    let starts = (0..500).map(|n| entry(100, n, "start", "null"));
    let entries =
        starts.chain([entry(200, 499, "monitor", "\"not running\""), entry(201, 499, "stop", "null")]);

    let log = EventLog::new(entries.collect(), Vec::new(), Some(&running.snapshot));
    let viewer = Viewer { details: Details::Events(Arc::new(log)), ..viewer(ALL) };
    let page = document(&state, &View::Timeline(Filter::default()), &viewer, None, None);
    assert!(page.contains("60 of 500") && page.contains(">r499<") && !page.contains(">r498<"));
    assert!(page.len() < 500_000, "{}", page.len());
}

#[test]
fn lists_are_filtered() {
    for (address, count) in [
        ("resources?q=IPADDR2+10.0", "1 of 1"),
        ("resources?q=hidden", "0 of 1"),
        ("resources?show=disabled", "0 of 1"),
        ("resources?on=n2", "0 of 1"),
        ("constraints?show=location&q=prefers", "1 of 1"),
        ("constraints?show=order", "0 of 1"),
        ("event-log?show=error", "1 of 5"),
        ("event-log?show=warning", "2 of 5"),
        ("event-log?on=n1&q=started", "1 of 5"),
        ("event-log?page=4294967295", "5 of 5"),
    ] {
        let text = text(&format!("/manage/{address}"));
        assert!(text.contains(&format!("Filter {count} ")), "{address}: {text}");
    }
}

#[test]
fn settings_list_every_property_with_value_and_default() {
    let settings = text("/manage/settings");
    for property in cib_model::properties::PROPERTIES.iter().filter(|one| !one.is_hidden()) {
        assert!(settings.contains(property.name), "{}", property.name);
    }
    assert!(
        settings.contains("Actions stonith-enabled also fencing-enabled false true Whether"),
        "{settings}"
    );
    assert!(settings.contains("no-quorum-policy stop stop "), "{settings}");
    assert!(!text("/manage/settings?show=set").contains("no-quorum-policy"));
}

#[test]
fn restoring_and_logs_require_full_permission_and_the_whole_cib() {
    let restore = find("restore").unwrap();
    assert!(ALL.permit(restore) && ALL.may_read_logs());
    for rights in [Rights { full: false, ..ALL }, Rights { reads_whole_cib: false, ..ALL }] {
        assert!(!rights.permit(restore) && !rights.may_read_logs());
        assert!(!document(&running(), &View::Nodes, &viewer(rights), None, None).contains("/manage/log"));
    }
}

fn views() -> Vec<View> {
    let one = |id: &str| [View::Resource(id.into()), View::Node(id.into())];
    let lists = [
        View::Overview,
        View::Resources(Filter::default()),
        View::Resources(Filter::search("\"><script>")),
        View::Graph(Filter::default()),
        View::Nodes,
        View::Log("<script>".into(), Filter::default()),
        View::Constraints(Filter::default()),
        View::Constraint("l".into()),
        View::Fencing,
        View::Events(Filter::default()),
        View::Timeline(Filter::default()),
        View::Failover(FAILOVER_MS),
        View::Incidents(Filter::default()),
        incident(),
        View::Notifications,
        View::Checkpoints(Filter::default()),
        View::Diff("1".into(), LIVE.into()),
        View::Settings(Filter::default()),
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
fn user_input_never_becomes_markup() {
    for view in views() {
        for language in [Language::English, Language::Spanish] {
            let viewer = Viewer { language, details: details(&view), ..viewer(ALL) };
            let page = document(&running(), &view, &viewer, None, None);
            assert_eq!(page.matches("<script").count(), 0, "{view:?}: none but our own\n{page}");
            assert!(page.contains(&format!("lang=\"{}\"", language.code())));
        }
    }
}

#[test]
fn a_read_only_user_is_offered_no_changes() {
    for view in views() {
        let viewer = Viewer {
            details: details(&view),
            ..viewer(Rights { reads_whole_cib: true, ..Rights::default() })
        };
        let page = document(&running(), &view, &viewer, None, None);
        let offered: Vec<&str> =
            page.split("do=").skip(1).filter_map(|rest| rest.split(['&', '"']).next()).collect();
        let more: Vec<&&str> =
            offered.iter().filter(|name| find(name).unwrap().privilege != Privilege::View).collect();
        assert!(more.is_empty(), "{view:?}: {more:?}");
    }
    assert!(document(&running(), &View::Nodes, &viewer(ALL), None, None).contains("do=node-add"));
}

#[test]
fn secrets_are_not_shown() {
    let page = document(&running(), &View::Resource("ip".into()), &viewer(ALL), None, None);
    assert!(page.contains("10.0.0.1") && !page.contains("hidden<"), "{page}");
    for view in views() {
        let text = text(&view.address());
        assert!(!text.contains("hidden"), "{view:?}: {text}");
    }
}

#[test]
fn a_form_is_previewed_before_it_can_be_applied() {
    let scene = running();
    let ClusterState::Running(running) = &scene else { panic!() };
    let form = Form::parse("resource=ip&node=n2");
    let mut panel = Panel::new(find("move").unwrap(), form, current(&running.snapshot));
    let page =
        |panel: &Panel| document(&scene, &View::Overview, &viewer(ALL), Some(Sheet::Action(panel)), None);
    assert!(!page(&panel).contains("value=\"go\""), "nothing to do before it was looked at");
    let effects = Some(vec![Effect::new("ip moves from n1 to n2.".into(), false)]);
    panel.stage = Stage::Ready { command: "pcs resource move ip n2".into(), effects };
    let page = page(&panel);
    for part in ["ip moves from n1 to n2.", "value=\"go\"", "pcs resource move ip n2", "name=\"looked\""] {
        assert!(page.contains(part), "{part}: {page}");
    }
}

#[test]
fn a_property_form_has_choices_and_a_description() {
    let ClusterState::Running(running) = running() else { panic!() };
    let form = Form::parse("name=no-quorum-policy&value=freeze");
    let mut panel = Panel::new(find("property").unwrap(), form, current(&running.snapshot));
    let text = r#"[{"name": "no-quorum-policy", "longdesc": "", "type": "enum", "default": "stop",
        "enum": ["freeze", "stop"]}, {"name": "batch-limit", "shortdesc": "Most actions at once", "type": "integer"}]"#;
    panel.names = serde_json::from_str(text).unwrap();
    let page = |panel: &Panel| {
        document(
            &ClusterState::Running(running.clone()),
            &View::Settings(Filter::default()),
            &viewer(ALL),
            Some(Sheet::Action(panel)),
            None,
        )
    };
    let shown = page(&panel);
    for part in [
        "<option value=\"freeze\" selected>freeze</option>",
        "default (stop)",
        cib_model::properties::purpose("no-quorum-policy"),
        "<option value=\"batch-limit\">",
    ] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    // An unknown value can still be entered.
    panel.form.set("value", "of-later");
    assert!(page(&panel).contains("name=\"value\" value=\"of-later\""));
}

#[test]
fn unchanged_parameters_are_dropped() {
    let ClusterState::Running(running) = running() else { panic!() };
    let update = |fields: &str| {
        let panel = Panel::new(find("update").unwrap(), Form::parse(fields), current(&running.snapshot));
        panel.action.command(&panel.form).map(|command| command.text())
    };
    assert!(update("resource=ip&o_ip=10.0.0.1&o_nic=").is_err());
    assert_eq!(update("resource=ip&o_ip=10.0.0.2&o_nic=").unwrap(), "pcs resource update ip ip=10.0.0.2");
    assert_eq!(update("resource=ip&o_ip=").unwrap(), "pcs resource update ip ip=", "an empty value removes");
}

#[test]
fn an_edited_value_keeps_the_secret_inside_it() {
    let current = vec![("options".to_string(), "password=hush,vers=2".to_string())];
    let form = Form::parse("resource=fs&o_options=password%3D********,vers%3D3");
    let panel = Panel::new(find("update").unwrap(), form, current);
    assert_eq!(panel.parameters(), [("options".into(), "password=hush,vers=3".into())]);
    assert!(!format!("{:?}", panel.form).contains("hush"));
}

#[test]
fn a_change_alters_the_fingerprint_of_its_object() {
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
fn a_hidden_cluster_is_not_reported_as_stopped() {
    let hidden = Stopped { cluster_name: "demo".into(), is_hidden: true, ..Stopped::default() };
    let page = document(&ClusterState::Stopped(hidden), &View::Overview, &viewer(ALL), None, None);
    assert!(page.contains("pcs acl user create") && !page.contains("do=node-start"), "{page}");
    assert!(!page.contains("Stopped on") && !page.contains("not running"), "{page}");
}

#[test]
fn a_user_is_warned_before_giving_up_a_permission() {
    let (scene, viewer) = (running(), viewer(ALL));
    let mut draft =
        Draft { permit: Permit::read(&Form::parse("type=user&name=ana&read=1&grant=1")), ..Draft::default() };
    let page =
        |draft: &Draft| document(&scene, &View::Permissions, &viewer, Some(Sheet::Permit(draft)), None);
    assert!(!page(&draft).contains("value=\"go\""), "nothing to do before it was looked at");
    draft.stage = DraftStage::Ready { lost: Vec::new() };
    let harmless = page(&draft);
    assert!(
        harmless.contains("User ana will be allowed to view the cluster and change permissions and ACLs."),
        "{harmless}"
    );
    assert!(harmless.contains("value=\"go\"") && !harmless.contains("You will no longer"), "{harmless}");
    draft.stage = DraftStage::Ready { lost: vec![Permission::Full] };
    let page = page(&draft);
    assert!(
        page.contains("You will no longer be allowed to perform every operation")
            && page.contains("Only hacluster"),
        "{page}"
    );
}

#[test]
fn viewing_permissions_requires_grant() {
    let page = |rights| document(&ClusterState::New, &View::Permissions, &viewer(rights), None, None);
    assert!(page(ALL).contains("view the cluster and modify the cluster"));
    let plain = page(Rights { write: true, ..Rights::default() });
    assert!(!plain.contains("view the cluster") && !plain.contains("type=user"), "{plain}");
}

#[test]
fn a_job_shows_the_progress_of_each_node() {
    let page = |view: &View, jobs: Vec<Job>| {
        document(&ClusterState::New, view, &Viewer { jobs: jobs.into(), ..viewer(ALL) }, None, None)
    };
    let view = View::Job("7".into());
    let shown = page(&view, vec![job()]);
    for part in ["In progress for 10 s", "aria-live=\"polite\"", "http-equiv=\"refresh\"", "ok\">Started<"] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    assert!(!shown.contains("data-go"), "there is nothing to see yet");
    let elsewhere = page(&View::Overview, vec![job()]);
    assert!(elsewhere.contains("/manage/work?id=7") && !elsewhere.contains("refresh"), "{elsewhere}");
    let mut done = job();
    done.has_ended = true;
    let ended = page(&view, vec![done]);
    assert!(ended.contains("data-go") && !ended.contains("In progress"), "{ended}");
    assert!(page(&view, Vec::new()).contains("No such task"));
}

#[test]
fn the_note_of_a_remedy_is_outside_its_command() {
    let fix = status::Remedy::ConfirmPending("n1".into());
    let shown = components::remedy(Language::Spanish, &fix).into_string();
    assert_eq!(shown, "<code>pcs stonith confirm n1</code> (solo si ha comprobado que el nodo está apagado)");
}

#[test]
fn every_view_reports_offline_nodes() {
    assert!(
        document(&running(), &View::Settings(Filter::default()), &viewer(ALL), None, None)
            .contains(">1 of 2 nodes offline<")
    );
}

#[test]
fn set_and_role_constraints_are_described() {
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
        "Each of a and b runs only while ticket T is granted.",
        "On different nodes: a, b.",
        "The promoted instance of db prefers nodes where defined fast.",
    ];
    assert_eq!(said, expected);
}

#[test]
fn remote_nodes_guest_nodes_and_bundles_are_identified() {
    let started = |id: &str, provider: &str, kind: &str| {
        format!(
            "<lrm_resource id='{id}' class='ocf' provider='{provider}' type='{kind}'><lrm_rsc_op id='{id}_last_0' operation='start' \
             operation_key='{id}_start_0' interval='0' call-id='5' rc-code='0' op-status='0' transition-key='1:1:0:x' \
             transition-magic='0:0;1:1:0:x'/></lrm_resource>"
        )
    };
    let text = format!(
        "<cib crm_feature_set='3.16.1' have-quorum='1' dc-uuid='1'><configuration><crm_config/><nodes><node id='1' uname='n1'/></nodes>\
         <resources><primitive id='far' class='ocf' provider='pacemaker' type='remote'/><primitive id='vm' class='ocf' \
         provider='heartbeat' type='VirtualDomain'><meta_attributes id='m'><nvpair id='p' name='remote-node' value='guest'/>\
         </meta_attributes></primitive><bundle id='cache'><podman image='redis'/></bundle><bundle id='site'><podman image='httpd'/>\
         <network control-port='3121'/><primitive id='httpd' class='ocf' provider='heartbeat' type='apache'/></bundle></resources>\
         <constraints/></configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' \
         expected='member'><lrm id='1'><lrm_resources>{}</lrm_resources></lrm></node_state></status></cib>",
        [started("vm", "heartbeat", "VirtualDomain"), started("cache-podman-0", "heartbeat", "podman")]
            .concat()
    );
    let cib = Arc::new(Document::parse(&text).unwrap());
    let snapshot = Snapshot::new(&cib, &Outside::default()).unwrap();
    let cache = snapshot.resource("cache").unwrap();
    assert_eq!((cache.state, cache.places[0].node.as_str()), (snapshot::State::Running, "n1"));
    let state = ClusterState::Running(Arc::new(Running { snapshot, cib }));
    let page = |view| document(&state, &view, &viewer(ALL), None, None);
    let nodes = page(View::Nodes);
    for kind in ["Cluster node, DC", "Remote node", "Guest node on n1", "Replica of bundle site"] {
        assert!(nodes.contains(kind), "{kind}: {nodes}");
    }
    assert!(page(View::Resources(Filter { node: "n1".into(), ..Filter::default() })).contains("id=cache"));
    let overview = page(View::Overview);
    // vm and cache run; httpd and the connections far and guest do not.
    assert!(overview.contains("2 of 5 started"), "a bundle without a primitive counts: {overview}");
    assert!(
        overview.contains("<span>cache</span><em>Bundle</em>") && !overview.contains("node?id=site-0"),
        "{overview}"
    );
    assert!(
        !page(View::Node("far".into())).contains("do=node-"),
        "a remote node does not run the cluster services"
    );
}

fn started_cluster(resources: &str, status: &str) -> ClusterState {
    let text = format!(
        "<cib crm_feature_set='3.16.1' have-quorum='1' dc-uuid='1'><configuration><crm_config/><nodes><node id='1' uname='n1'/>\
         <node id='2' uname='n2'/></nodes><resources>{resources}</resources><constraints/></configuration><status>\
         <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'/>{status}</status></cib>"
    );
    let cib = Arc::new(Document::parse(&text).unwrap());
    let snapshot = Snapshot::new(&cib, &Outside::default()).unwrap();
    ClusterState::Running(Arc::new(Running { snapshot, cib }))
}

#[test]
fn a_long_list_has_pages_and_folds_groups_without_problems() {
    let group = |n: usize| {
        let role = if n == 29 { "Started" } else { "Stopped" };
        format!(
            "<group id='g{n}'><meta_attributes id='m{n}'><nvpair id='t{n}' name='target-role' value='{role}'/></meta_attributes>\
             <primitive id='r{n}' class='lsb' type='x'/></group>"
        )
    };
    let state = started_cluster(&(0..30).map(group).collect::<String>(), "");
    let page = |filter| document(&state, &View::Resources(filter), &viewer(ALL), None, None);
    let counts = |page: &str| ["<tbody>", "class=\"fold\""].map(|part| page.matches(part).count());
    let first = page(Filter::default());
    assert_eq!(counts(&first), [25, 24]);
    assert!(first.find(">g29<").unwrap() < first.find(">g0<").unwrap());
    assert_eq!(counts(&page(Filter { page: 1, ..Filter::default() })), [5, 5]);
    assert_eq!(counts(&page(Filter::search("r27"))), [1, 0]);
}

#[test]
fn a_new_resource_gets_no_deep_monitors() {
    let command = |second: &str| {
        let basic = r#"{"name": "monitor", "depth": "0", "interval": "10s", "timeout": "30s"}"#;
        let agent = format!(r#"{{"actions": [{basic}, {{"name": "monitor", {second}}}]}}"#);
        let mut panel = Panel::new(find("create").unwrap(), Form::parse("id=web&agent=x"), Vec::new());
        panel.set_agent("ocf:heartbeat:x", serde_json::from_str(&agent).unwrap(), None);
        panel.action.command(&panel.form).unwrap().text()
    };
    let plain = "pcs resource create web ocf:heartbeat:x";
    assert_eq!(command(r#""depth": "30""#), format!("{plain} op monitor interval=10s timeout=30s"));
    assert_eq!(command(r#""role": "Promoted""#), plain);
}

/// The report of the incident in the event log of [`details`].
fn incident() -> View {
    let Details::Events(log) = details(&View::Incidents(Filter::default())) else { panic!() };
    View::Incident(log.incidents[0].id.clone())
}

#[test]
fn an_incident_has_its_trigger_fencing_and_downtime() {
    let report = text(&incident().address());
    for part in ["was lost Resolved", "was fenced by n1", "→ n1 Unavailable for 5.00 s"] {
        assert!(report.contains(part), "{part}: {report}");
    }
    assert!(text("/manage/incidents?q=ip").contains("1 of 1"));
    assert!(text("/manage/incidents?show=open").contains("0 of 1"));
    assert!(text("/manage/incident?id=other").contains("Not found"));
}

#[test]
fn nothing_on_an_unclean_node_is_shown_as_started() {
    let state = started_cluster(
        "<primitive id='pdu' class='stonith' type='fence_x'/><group id='g'><primitive id='db' class='lsb' type='x'/></group>",
        "<node_state id='2' uname='n2' in_ccm='false' crmd='offline' join='down' expected='member'><lrm id='2'><lrm_resources>\
         <lrm_resource id='db' class='lsb' type='x'><lrm_rsc_op id='db_last_0' operation='start' operation_key='db_start_0' \
         interval='0' call-id='5' rc-code='0' op-status='0' transition-key='1:1:0:x' transition-magic='0:0;1:1:0:x'/>\
         </lrm_resource></lrm_resources></lrm></node_state>",
    );
    let page = |path: &str| {
        document(&state, &View::at(&format!("/manage{path}")).unwrap(), &viewer(ALL), None, None)
    };
    for path in ["", "/resources?on=n2", "/resource?id=db", "/resource?id=g", "/node?id=n2"] {
        // The filter offers every state.
        let page = page(path).replace(">Started</option>", "");
        assert!(page.contains("State unknown"), "{path}: {page}");
        for wrong in [">Started<", "chip ok", "box ok", ">Healthy<", "is placed on"] {
            assert!(!page.contains(wrong), "{path}: {wrong}: {page}");
        }
    }
    assert!(page("").contains("1 of 1 in an unknown state"));
}

#[test]
fn the_command_of_a_notification_has_no_secret() {
    for (action, fields) in [
        ("notify-webhook", "url=https://pager.example&template={\"key\":\"hush\"}&header=X-Id:+hush"),
        ("notify-chat", "url=https://chat.example/hush"),
        ("notify-mail", "recipient=a@example.com&server=smtps://ana:hush@mail.example"),
    ] {
        let panel = Panel::new(find(action).unwrap(), Form::parse(fields), Vec::new());
        let text = panel.action.command(&panel.form).unwrap().text();
        assert!(text.starts_with("relevo notify add") && !text.contains("hush"), "{text}");
    }
}

#[test]
fn a_link_cannot_supply_a_program_for_the_preview_to_run() {
    for (action, field) in [("vip", "check"), ("vip-setup", "check"), ("update", "o_httpd")] {
        let form = Form::parse(&format!("ip=192.0.2.1&resource=web&{field}=/bin/x"));
        let panel = Panel::open(find(action).unwrap(), form, Vec::new(), None);
        assert!(panel.form.has("ip") && panel.form.pairs().all(|(_, value)| value != "/bin/x"));
    }
}

#[test]
fn the_overview_reports_a_lost_quorum_once_with_its_remedy() {
    let ClusterState::Running(running) = started_cluster("<primitive id='db' class='lsb' type='x'/>", "")
    else {
        panic!()
    };
    let mut cib = Document::clone(&running.cib);
    cib.set_attr(cib.root(), "have-quorum", "0");
    let cib = Arc::new(cib);
    let snapshot = Snapshot::new(&cib, &Outside::default()).unwrap();

    let state = ClusterState::Running(Arc::new(Running { snapshot, cib }));
    let page = document(&state, &View::Overview, &viewer(ALL), None, None);
    assert_eq!(page.to_lowercase().matches("no quorum").count(), 1, "{page}");
    assert!(page.contains("bring back "), "{page}");
}

/// The fence device `pdu`, with this list of nodes.
fn fenced_by(nodes: &str) -> Arc<Running> {
    let device = format!(
        "<primitive id='pdu' class='stonith' type='fence_x'><instance_attributes id='i'>\
         <nvpair id='l' name='pcmk_host_list' value='{nodes}'/></instance_attributes></primitive>"
    );
    let ClusterState::Running(running) = started_cluster(&device, "") else { panic!() };
    running
}

#[test]
fn a_new_device_is_proposed_for_the_nodes_that_have_none() {
    let proposed = |fenced: &str, parameters: &[&str]| {
        let parameters =
            parameters.iter().map(|name| Parameter { name: name.to_string(), ..Parameter::default() });
        let agent = Agent { parameters: parameters.collect(), ..Agent::default() };
        let mut panel = Panel::new(find("protect-device").unwrap(), Form::default(), Vec::new());
        panel.set_agent("fence_y", agent, Some(&fenced_by(fenced)));
        panel.form.list("o_pcmk_host_list")
    };
    let bmc = ["plug", "port_as_ip"];
    assert_eq!(proposed("other", &["plug"]), ["n1", "n2"]);
    assert_eq!(proposed("n1", &bmc), ["n2"]);
    assert!(proposed("other", &bmc).is_empty());
}

#[test]
fn the_forms_that_add_a_node_warn_if_no_device_would_fence_it() {
    let ClusterState::Running(unfenced) = running() else { panic!() };
    for name in ["node-add", "vip-node-add"] {
        let panel = Panel::new(find(name).unwrap(), Form::default(), Vec::new());
        assert!(panel.caution_for(Some(&fenced_by("n1 n2")), Language::English).is_some(), "{name}");
        assert_eq!(panel.caution_for(Some(&unfenced), Language::English), None, "{name}");
    }
}

#[test]
fn an_existing_virtual_ip_cannot_be_added_again() {
    let ClusterState::Running(running) = started_cluster(
        "<primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'><instance_attributes id='i'>\
         <nvpair id='a' name='ip' value='192.0.2.1'/></instance_attributes><meta_attributes id='m'>\
         <nvpair id='o' name='relevo-vip' value='vip'/></meta_attributes></primitive>",
        "",
    ) else {
        panic!()
    };
    let refusal = |form: &str| {
        Panel::new(find("vip").unwrap(), Form::parse(form), Vec::new())
            .refusal(Some(&running), Language::English)
    };
    assert!(refusal("ip=192.0.2.1/24").unwrap().starts_with("192.0.2.1 is already an address of vip"));
    assert_eq!(refusal("ip=192.0.2.10"), None);
}

#[test]
fn a_move_names_the_failure_that_prevents_it() {
    let ClusterState::Running(running) = started_cluster(
        "<primitive id='db' class='lsb' type='x'/>",
        "<node_state id='2' uname='n2' in_ccm='true' crmd='online' join='member' expected='member'>\
         <transient_attributes id='2'><instance_attributes id='t'><nvpair id='f' name='fail-count-db#start_0' value='INFINITY'/>\
         </instance_attributes></transient_attributes><lrm id='2'><lrm_resources><lrm_resource id='db' class='lsb' type='x'>\
         <lrm_rsc_op id='db_last_failure_0' operation='start' operation_key='db_start_0' interval='0' call-id='5' rc-code='1' \
         op-status='0' exit-reason='no licence' last-rc-change='900' transition-key='1:1:0:x' transition-magic='0:1;1:1:0:x'/>\
         </lrm_resource></lrm_resources></lrm></node_state>",
    ) else {
        panic!()
    };
    const CAUSE: &str = "The start operation of db failed on n2: no licence.";
    let to = |node: &str| {
        Panel::new(find("move").unwrap(), Form::parse(&format!("resource=db&node={node}")), Vec::new())
    };
    assert!(to("n2").refusal(Some(&running), Language::English).unwrap().starts_with(CAUSE));
    assert_eq!(to("n1").refusal(Some(&running), Language::English), None);

    for (begun_s, expected) in [(900, CAUSE), (901, "elsewhere")] {
        let mut panel = to("n2");
        panel.stage =
            Stage::Refused { command: String::new(), text: "elsewhere".into(), overrides: Vec::new() };
        panel.explain_with_failures(Some(&running), begun_s, Language::English);
        assert!(matches!(panel.stage, Stage::Refused { text, .. } if text == expected), "{begun_s}");
    }
}

#[test]
fn the_overview_does_not_count_unmonitored_services_as_started() {
    let agent = "id='a' class='ocf' provider='pacemaker' type='Dummy'";
    let text = format!(
        "<cib have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>\
         <nvpair id='m' name='maintenance-mode' value='true'/></cluster_property_set></crm_config>\
         <nodes><node id='1' uname='n1'/></nodes><resources><clone id='c'><primitive {agent}/></clone></resources><constraints/>\
         </configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>\
         <lrm id='1'><lrm_resources><lrm_resource {agent}><lrm_rsc_op id='a_last_0' operation='start' interval='0' \
         call-id='5' rc-code='0' op-status='0' transition-key='1:1:0:x'/></lrm_resource></lrm_resources></lrm>\
         </node_state></status></cib>"
    );
    let cib = Arc::new(Document::parse(&text).unwrap());
    let snapshot = Snapshot::new(&cib, &Outside::default()).unwrap();
    let state = ClusterState::Running(Arc::new(Running { snapshot, cib }));

    let overview = document(&state, &View::Overview, &viewer(ALL), None, None);
    assert!(overview.contains("1 of 1 in an unknown state"), "{overview}");
    assert!(overview.contains("<span>a</span><em>Unknown</em>"), "{overview}");
}
