//! Causes incidents, and checks that the report, `pcs status`, `relevo why`, the overview and the notification agree on the
//! true cause.

mod on_call;
mod virtual_ip;

use on_call::{OnCall, SECRET, WHY, assert_says};

#[test]
fn failures_of_resources() {
    if !crate::common::has_nginx() {
        return;
    }
    let Some(o) = OnCall::new("incident-resources", 2) else { return };
    o.add_service("app", "nodo2", "");
    planned_work_is_no_incident(&o);
    service_dies(&o);
    start_fails(&o);
    stop_fails_without_fencing(&o);
    gateway_is_lost(&o);
    nginx_has_a_typo(&o);
    primary_fails_and_promotion_is_banned(&o);
    o.assert_each_was_sent_once("nodo1");
    assert_eq!(o.ids("nodo1"), o.ids("nodo2"));
    assert_says(&o.c.ok("nodo1", "relevo events --failures"), &["app failed on nodo2", "!was started"]);
}

fn planned_work_is_no_incident(o: &OnCall) {
    let figures = || o.json("nodo1", "relevo events --summary --json app")["resources"][0].clone();
    o.until_says("nodo1", "relevo events app", &["app was started on nodo2"]);
    let before = figures();
    o.configure("pcs resource group add site app; pcs node standby nodo2.example.com");
    o.configure("pcs resource ungroup site; pcs node unstandby nodo2.example.com");
    o.c.until("both moves are logged", |_| figures()["outages"] == 2);
    o.until_says("nodo1", "relevo events app | tail -n 1", &["app was started on nodo2"]);
    let after = figures();
    assert!(after["outages"] == 2 && after["disabled_ms"] == before["disabled_ms"], "{before} {after}");
    o.configure("pcs constraint order CLUSTER_IP then app; pcs resource disable CLUSTER_IP");
    o.configure("pcs resource enable CLUSTER_IP");
    assert_says(
        &o.c.ok("nodo1", "relevo events"),
        &[
            "resource app moved, group site created",
            "group site removed, resource app moved",
            "!resource app removed",
        ],
    );
    assert_says(&o.c.ok("nodo1", "relevo incidents"), &["No incidents"]);
}

fn service_dies(o: &OnCall) {
    o.c.ok("nodo2", "rm /run/app.up");
    let details = ["app was down for up to", "recover app on nodo2", "!fenc", "!CLUSTER_IP"];
    o.expect(
        "nodo1",
        "resolved",
        "monitor of app failed on nodo2: not running",
        &details,
        &["app is running on nodo2"],
    );
}

fn start_fails(o: &OnCall) {
    o.c.everywhere(&format!("echo 'echo \"login with {SECRET} refused\" >&2' >/run/mail.start"));
    o.add_service("mail", "nodo2", "");
    let details = ["> login with ******** refused", "start of mail failed on nodo1", "mail is unavailable"];
    let id = o.expect("nodo1", "open", "start of mail failed on nodo2", &details, &["failed to start"]);
    assert_says(&o.first_screen("nodo2"), &[details[0], "Next: pcs resource cleanup mail"]);
    o.c.everywhere("rm /run/mail.start");
    o.configure("pcs resource cleanup mail");
    o.until_resolved("nodo1", &id, &["mail was down for"]);
}

fn stop_fails_without_fencing(o: &OnCall) {
    o.until_says("nodo1", WHY, &["mail is running on nodo2 and stays"]);
    o.c.ok("nodo2", "echo 'echo target is busy >&2' >/run/mail.stop; pcs resource disable mail");
    let details = ["> target is busy", "mail is not confirmed stopped on nodo2", "!fenc"];
    let id =
        o.expect("nodo1", "open", "stop of mail failed on nodo2", &details, &["blocked", "state unknown"]);
    o.c.ok("nodo2", "rm /run/mail.stop /run/mail.up; pcs resource cleanup mail");
    o.until_resolved("nodo1", &id, &[]);
}

fn gateway_is_lost(o: &OnCall) {
    o.c.everywhere("attrd_updater -n pingd -U 1000");
    o.until_says("nodo1", "cibadmin -Q | grep -c 'name=\"pingd\"'", &["2"]);
    o.configure("pcs constraint location app rule score=-INFINITY 'pingd lt 1'");
    o.c.ok("nodo2", "attrd_updater -n pingd -U 0");
    let trigger = "node attribute pingd on nodo2 changed from 1000 to 0";
    let details = ["move app from nodo2 to nodo1", "app cannot fail over", "!failed"];
    let id = o.expect("nodo1", "open", trigger, &details, &["pingd"]);
    o.c.ok("nodo2", "attrd_updater -n pingd -U 1000");
    o.until_resolved("nodo1", &id, &[]);
    o.until_says("nodo1", WHY, &["app is running on nodo2 and stays"]);
}

fn nginx_has_a_typo(o: &OnCall) {
    o.c.everywhere("cp /etc/nginx/nginx.conf /run/");
    o.configure("pcs resource create web ocf:heartbeat:nginx configfile=/run/nginx.conf op monitor interval=60s --disabled");
    o.c.everywhere("sed -i '1i wrokers 4;' /run/nginx.conf");
    o.configure("pcs constraint location web prefers nodo2.example.com; pcs resource enable web");
    let details = ["unknown directive \"wrokers\" in /run/nginx.conf:1"];
    let id = o.expect("nodo1", "open", "start of web failed on nodo2", &details, &["after fixing the cause"]);
    assert_says(&o.first_screen("nodo1"), &details);
    assert_says(o.messages(&id)[0]["text"].as_str().unwrap(), &details);
    o.c.everywhere("sed -i 1d /run/nginx.conf");
    o.configure("pcs resource disable web; pcs resource cleanup web");
    o.until_resolved("nodo1", &id, &["then stopped on purpose"]);
}

fn primary_fails_and_promotion_is_banned(o: &OnCall) {
    o.configure(
        "pcs resource create db ocf:pacemaker:Stateful promotable --disabled; \
         pcs constraint location db-clone avoids nodo1.example.com; pcs resource enable db-clone",
    );
    o.until_says("nodo1", "crm_mon -1", &["Promoted: [ nodo2 ]"]);
    o.configure("pcs constraint colocation add app with Promoted db-clone");
    o.c.ok("nodo1", "pcs resource ban db-clone nodo2.example.com --promoted");
    let trigger = "root on nodo1 changed the configuration: location constraint cli-ban-db-clone-on-nodo2";
    let details = ["app is unavailable", "db has no promoted instance", "!failed", "!INFINITY"];
    let id = o.expect("nodo1", "open", trigger, &details, &["cli-ban-db-clone", "!depends on db:"]);
    // The earlier failure of app was recovered, and is not the cause.
    o.until_says("nodo1", "relevo status --check", &["db-clone has no promoted instance", "app", "!failed"]);
    let warning = &o.json("nodo1", "relevo status --json")["warnings"][0];
    assert!(
        warning["about"] == "db-clone" && warning["weight"] == "serious" && warning["key"].is_null(),
        "{warning}"
    );
    o.configure("pcs resource clear db-clone");
    o.until_resolved("nodo1", &id, &["app, db were down for"]);

    o.c.ok("nodo2", "crm_resource --fail -r db -N nodo2.example.com");
    let details = ["db on nodo2: no promoted instance for", "then promoted on nodo2"];
    o.expect("nodo1", "resolved", "monitor of db failed on nodo2", &details, &["promoted on nodo2"]);
}

#[test]
fn failures_of_nodes() {
    let Some(o) = OnCall::new("incident-nodes", 3) else { return };
    o.c.shorten_detection();
    o.c.lab.strip("strip-a", &format!("password={SECRET}")).unwrap();
    o.configure(&format!(
        "pcs stonith create pdu fence_lab password={SECRET} \
         pcmk_host_list=nodo1.example.com,nodo2.example.com,nodo3.example.com; \
         pcs constraint location pdu prefers nodo1.example.com; \
         pcs property set stonith-enabled=true stonith-max-attempts=100"
    ));
    o.configure("pcs resource create db ocf:pacemaker:Dummy; pcs constraint location db prefers nodo3.example.com=1000");
    for incident in
        [fence_password_has_changed, stop_times_out, administrator_fences, node_stalls, pacemaker_crashes]
    {
        incident(&o);
        o.c.all_online();
        o.until_says("nodo1", WHY, &["db is running on nodo3 and stays", "is a target of pdu"]);
    }
    o.assert_each_was_sent_once("nodo1");
    for node in ["nodo2", "nodo3"] {
        assert_eq!(o.ids(node), o.ids("nodo1"), "{}", o.c.everywhere("relevo incidents"));
    }
}

fn fence_password_has_changed(o: &OnCall) {
    o.c.lab.strip("strip-a", "password=new").unwrap();
    o.c.lab.kill("nodo3").unwrap();
    let details =
        ["waiting for the fencing of nodo3", "wrong password", "!nodo3 was fenced", "!stonith confirm"];
    let why = ["pdu could not fence nodo3", "!is a target of", "!db is running"];
    let id = o.expect("nodo1", "open", "node nodo3 was lost", &details, &why);
    let screen = o.first_screen("nodo1");
    assert!(
        screen.find("pcs stonith fence").unwrap() < screen.find("pcs stonith confirm").unwrap(),
        "{screen}"
    );
    let status = o.json("nodo1", "relevo status --json");
    let db = status["resources"].as_array().unwrap().iter().find(|it| it["id"] == "db").unwrap();
    assert!(db["state"] == "unknown" && db["places"][0]["node"] == "nodo3.example.com", "{db}");
    assert_eq!(db["places"], db["unclean_places"]);
    assert_says(&status["protection"].to_string(), &["failing", "wrong password"]);
    o.c.lab.strip("strip-a", &format!("password={SECRET}")).unwrap();
    o.until_resolved("nodo1", &id, &["nodo3 was fenced by", "no longer part of the cluster"]);
}

fn stop_times_out(o: &OnCall) {
    o.add_service("fs", "nodo3", "stop timeout=3s");
    o.c.ok(
        "nodo3",
        "echo 'echo flushing >&2; sleep 30' >/run/fs.stop; pcs resource ban fs nodo3.example.com",
    );
    let details =
        ["did not complete within 3s", "nodo3 was fenced by", "reason: fs failed there", "!detected after"];
    let id =
        o.expect("nodo1", "resolved", "stop of fs failed on nodo3", &details, &["fs is running on nodo2"]);
    let summary = o.json("nodo1", "relevo events --summary --json");
    let causes: Vec<_> =
        summary["failovers"].as_array().unwrap().iter().map(|it| &it["cause"]["kind"]).collect();
    assert_eq!(causes, ["node-lost", "operation-failed"]);
    o.until_resolved("nodo2", &id, &["> flushing", "!probe"]);
    o.c.ok("nodo1", "pcs resource delete fs");
}

fn administrator_fences(o: &OnCall) {
    o.c.ok("nodo2", "CIB_user=ana pcs stonith fence nodo3.example.com");
    let trigger = "fencing of nodo3 was requested (on behalf of user ana on nodo2, client stonith_admin)";
    o.expect(
        "nodo1",
        "resolved",
        trigger,
        &["db on nodo3: unavailable for", "!detected after"],
        &["db is running"],
    );
}

fn node_stalls(o: &OnCall) {
    o.c.lab.freeze("nodo3").unwrap();
    let details = ["detected after", "nodo3 was fenced by", "db on nodo3: unavailable for", "!failed"];
    o.expect("nodo1", "resolved", "node nodo3 was lost", &details, &["db is running"]);
}

fn pacemaker_crashes(o: &OnCall) {
    o.c.ok("nodo3", "kill -9 $(pidof pacemaker-controld)");
    let details = ["no downtime was observed", "!fenc"];
    o.expect(
        "nodo1",
        "resolved",
        "Pacemaker exited unexpectedly on nodo3",
        &details,
        &["db is running on nodo3"],
    );
}

#[test]
fn a_drain_that_gets_its_node_fenced_says_so() {
    let Some(o) = OnCall::new("incident-drain", 3) else { return };
    o.configure(
        "pcs stonith create pdu fence_lab pcmk_host_list=nodo1.example.com,nodo2.example.com,nodo3.example.com; \
         pcs property set stonith-enabled=true",
    );
    o.add_service("fs", "nodo3", "");
    o.c.ok("nodo3", "echo 'echo target is busy >&2' >/run/fs.stop");

    let (status, text) = o.c.run("nodo1", "relevo drain nodo3.example.com");
    assert_ne!(status, 0, "{text}");
    assert_says(&text, &["nodo3 was fenced during its drain", "!is drained"]);
    o.until_says("nodo1", "relevo incidents last", &["target is busy", "nodo3 was fenced by"]);
}

#[test]
fn both_sides_of_a_partition_report_what_they_see_and_then_share_it() {
    if !test_support::has_tools(&["nft"]) {
        return;
    }
    let Some(o) = OnCall::new("incident-partition", 5) else { return };
    o.add_service("app", "nodo5", "");
    // Both sides must filter, because the cluster uses multicast.
    std::thread::scope(|scope| {
        for n in 1..=5 {
            let others = if n <= 3 { "172.31.0.14-172.31.0.15" } else { "172.31.0.11-172.31.0.13" };
            let line = format!(
                "nft 'add table ip t; add chain ip t in {{ type filter hook input priority 0; }}; \
                 add rule ip t in ip saddr {others} drop'"
            );
            let c = &o.c;
            scope.spawn(move || c.ok(&format!("nodo{n}"), &line));
        }
    });
    let trigger = "this partition lost contact with nodo1, nodo2, nodo3 and lost quorum";
    let details = ["may still be running", "app was stopped on nodo5", "!unavailable", "!stonith confirm"];
    let id = o.expect("nodo5", "open", trigger, &details, &["quorum"]);
    let majority =
        ["(open)", "Severity: warning", "nodes nodo4, nodo5 were lost", "app on nodo5: unavailable for"];
    o.until_says("nodo1", "relevo incidents last", &majority);
    // The partition's new DC repeats the stop if it has planned before the result of the first one. The event log
    // shows both as one if they have the same time and duration.
    let report = o.c.ok("nodo5", "relevo incidents last");
    let stops =
        o.c.ok("nodo5", "grep -c 'Result of stop operation for app' /var/log/pacemaker/pacemaker.log");
    let stops: usize = stops.trim().parse().unwrap();
    assert!((1..=stops).contains(&report.matches("app was stopped").count()), "{stops} stops: {report}");
    o.c.everywhere("nft delete table ip t");
    o.until_resolved("nodo5", &id, &["Unknown: from"]);
    o.until_resolved("nodo1", &id, &["Observed by"]);
    assert_eq!(o.ids("nodo1"), o.ids("nodo5"));
    for id in o.ids("nodo1") {
        o.c.until("both alerts have ended", |_| o.messages(&id).iter().any(|it| it["status"] == "resolved"));
    }
}

#[test]
fn notifications_survive_the_dc_and_failing_recipients() {
    let Some(o) = OnCall::new("incident-notify", 3) else { return };
    let (c, server) = (&o.c, &o.server);
    c.refused("relevo notify add mail 'a@b\nBcc: c@d'", "is not a mail address");
    c.refused("relevo notify add chat file:///run/none", "must begin with http");
    c.refused("relevo notify add script /run/none", "not installed");
    c.refused(&format!("relevo notify add mail a@b --server smtp://u:p@{server}:2525"), "STARTTLS");
    c.everywhere("printf '#!/bin/sh\\necho $RELEVO_STATUS $(id -un) $(cat) >>/run/paged\\n' >/run/page; chmod 755 /run/page; install -m666 /dev/null /run/paged");
    o.configure(&format!(
        "relevo notify add mail ops@example.com --server smtp://{server}:2525; relevo notify add script /run/page; \
         echo http://{server}:8025/chat/{SECRET} | relevo notify add chat -"
    ));
    o.until_says(
        "host",
        "cat /run/inbox/mail",
        &["To: ops@example.com", "Subject: [cluster1] Test", "from nodo1", "from nodo2", "from nodo3"],
    );

    // The DC reports an incident, except to the chat, and then dies.
    let (dc, other) = o.dc_and_other();
    c.ok("host", "touch /run/inbox/chat.refuse");
    c.everywhere(&format!("echo 'echo \"ocf-exit-reason:<!channel> {SECRET}\" >&2' >/run/app.start"));
    o.add_service("app", other, "");
    o.until_says(other, "relevo notify", &["failed: the server answered with HTTP status 503"]);
    c.ok("host", "rm /run/inbox/chat.refuse");
    o.until_says(other, "relevo notify | grep -c ': sent' | tr 4 3", &["3"]);
    c.lab.kill(&dc).unwrap();
    let id = o.ids(other).remove(0);
    o.until_says(
        "host",
        "cat /run/inbox/chat",
        &[&format!("relevo incidents {id}"), "&lt;!channel&gt; ********", "was lost"],
    );
    o.until_says("host", "grep ^Cause /run/inbox/mail", &["was lost"]);
    for command in ["events", "why app", "status --json", "status --check"] {
        o.until_says(other, &format!("relevo {command}"), &["<!channel> ********"]);
    }
    assert_eq!(c.run(other, "relevo status --check").0, 2);
    c.everywhere("rm /run/app.start");
    c.ok(other, &format!("pcs resource cleanup app; pcs node standby {dc}.example.com"));
    let mail = o.until_says(
        "host",
        "cat /run/inbox/mail",
        &["Subject: RESOLVED cluster1: app was down", "was lost"],
    );
    // The alert is sent again if the start fails on a further node for long enough, but no message is repeated.
    let messages = mail.split("From: ").filter(|message| message.contains(&id));
    let subjects =
        Vec::from_iter(messages.filter_map(|text| text.lines().find(|line| line.starts_with("Subject"))));
    assert!(
        (2..=3).contains(&subjects.len()) && subjects.windows(2).all(|pair| pair[0] != pair[1]),
        "{mail}"
    );
    assert_eq!(mail.matches("Subject: RESOLVED cluster1: app").count(), 1, "{mail}");
    c.until("the script has run", |c| c.everywhere("cat /run/paged").contains("resolved hacluster {"));
    c.until("the webhook has the end", |_| {
        o.messages(&id).iter().any(|message| message["status"] == "resolved")
    });
    assert!((2..=3).contains(&o.messages(&id).len()));
    c.until("no message is outstanding", |_| {
        o.ids(other).iter().all(|id| o.messages(id).iter().any(|message| message["status"] == "resolved"))
    });

    // While a recipient hangs, a further failure is recovered, and the cluster shuts down.
    c.ok("host", "touch /run/inbox/hook.hang");
    let (received, kill) = (o.inbox("hook").len(), "rm /run/app.up");
    c.ok(other, kill);
    c.until("the request has arrived", |_| o.inbox("hook").len() > received);
    c.ok(other, kill);
    c.until("app runs again", |c| c.run(other, "test -e /run/app.up").0 == 0);
    c.everywhere("systemctl stop pacemaker");
    assert!(
        !c.everywhere("grep 'Could not notify notify-webhook' /var/log/pacemaker/pacemaker.log")
            .contains("timed out")
    );
    assert_says(&c.everywhere("grep -rh 8025 /var/log/pacemaker /var/lib/pacemaker/story"), &[]);
}

#[test]
fn another_node_pages_when_the_dc_cannot_and_an_accepted_stop_does_not() {
    let Some(o) = OnCall::new("incident-pager", 2) else { return };
    let (dc, other) = o.dc_and_other();
    o.configure(&format!(
        "relevo notify add webhook http://{}:8025/pager --id pager --critical-only",
        o.server
    ));
    o.add_service("backup", "nodo2", "");
    o.add_service("app", "nodo1", "");
    o.configure("pcs constraint location backup avoids nodo1.example.com; relevo drain nodo2.example.com --allow-stop backup");

    o.c.ok(&dc, &format!("ip route add unreachable {}/32", o.server));
    o.c.change("nodo1", "pcs resource unmanage app");
    o.c.ok("nodo1", "rm /run/app.up");
    o.until_says(
        "host",
        "tail -n 1 /run/inbox/pager",
        &["CRITICAL cluster1: app is down", &format!("Sent by {other}")],
    );
    o.configure("pcs resource manage app");
    o.until_says(
        "host",
        "cat /run/inbox/pager",
        &["RESOLVED cluster1: app was down", "app runs on nodo1", "!backup"],
    );
    o.until_says("nodo1", "relevo status --check", &["CRITICAL", "backup is down"]);
}
