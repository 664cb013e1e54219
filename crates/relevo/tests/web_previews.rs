//! The forms of the web UI over HTTP: their previews, refusals and results.

use std::cell::RefCell;

use crate::common::{Cluster, PASSWORD, cluster, machines};

const NODE_1: &str = "nodo1.example.com";
const NODE_2: &str = "nodo2.example.com";
const CHANGED: [&str; 2] =
    ["The cluster has changed since the preview", "El clúster ha cambiado desde la vista previa"];

/// A session of `hacluster` at nodo1, in one language.
#[derive(Clone, Copy)]
pub struct Session<'a> {
    c: &'a Cluster,
    is_spanish: bool,
    /// The name or address in its URLs.
    host: &'static str,
}

/// A page with an open form.
pub struct Dialog<'a> {
    session: Session<'a>,
    pub page: String,
}

pub fn sessions(c: &Cluster) -> [Session<'_>; 2] {
    let all = [false, true].map(|is_spanish| Session { c, is_spanish, host: NODE_1 });
    all[0].log_in("");
    all
}

impl<'a> Session<'a> {
    fn say<T>(self, [english, spanish]: [T; 2]) -> T {
        if self.is_spanish { spanish } else { english }
    }

    pub fn request(self, path: &str, options: &str) -> Dialog<'a> {
        let language = self.say(["en", "es"]);
        let curl = format!("curl -skL -c /run/jar -b /run/jar -H 'Accept-Language: {language}'");
        let page = self.c.ok("host", &format!("{curl} {options} 'https://{}:2224/{path}'", self.host));
        Dialog { session: self, page }
    }

    fn log_in(self, options: &str) -> Dialog<'a> {
        self.request("login", &format!("-d username=hacluster -d password={PASSWORD} {options}"))
    }

    /// A form whose fields have been entered, after "Preview".
    pub fn preview(self, fields: &str) -> Dialog<'a> {
        self.request("manage/do", &format!("-d 'fixed=yes&step=look&{fields}'"))
    }
}

impl<'a> Dialog<'a> {
    pub fn form(&self) -> &str {
        let panel = self.page.split_once("id=\"panel\"").map_or("", |(_, rest)| rest);
        panel.split("</section>").next().unwrap()
    }

    /// Sends the hidden fields of the form, and these further ones.
    pub fn apply_with(&self, fields: &str) -> Dialog<'a> {
        self.session.request("manage/do", &self.options_to_apply(fields))
    }

    /// For an action that takes the page's address away, so that its response may not arrive.
    fn apply_and_leave(&self, fields: &str) {
        let (options, host) = (self.options_to_apply(fields), self.session.host);
        self.session.c.run(
            "host",
            &format!("curl -sk --max-time 4 -b /run/jar {options} https://{host}:2224/manage/do"),
        );
    }

    fn options_to_apply(&self, fields: &str) -> String {
        assert!(self.can_apply(), "{}", self.page);
        let mut options = format!("-d 'step=go&{fields}'");
        for input in self.form().split("<input type=\"hidden\" name=\"").skip(1) {
            let parts: Vec<&str> = input.splitn(4, '"').collect();
            options += &format!(" --data-urlencode '{}={}'", parts[0], parts[2]);
        }
        options
    }

    fn apply(&self) -> Dialog<'a> {
        self.apply_with("")
    }

    pub fn can_apply(&self) -> bool {
        self.form().contains("value=\"go\"")
    }

    /// The page that follows a progress view.
    fn result(self) -> Dialog<'a> {
        let Some(rest) = self.page.split("data-at=\"/manage/work?id=").nth(1) else { return self };
        let path = format!("manage/work?id={}", rest.split('"').next().unwrap());

        let last = RefCell::new(None);
        self.session.c.until("the action has ended", |_| {
            let dialog = self.session.request(&path, "");
            let has_ended = !dialog.page.contains("data-at=\"/manage/work");
            last.replace(Some(dialog));
            has_ended
        });
        last.into_inner().unwrap()
    }

    fn assert_page_has(&self, text: &str) -> &Self {
        assert!(self.page.contains(text), "{text}: {}", self.page);
        self
    }

    fn assert_says(&self, texts: [&str; 2]) -> &Self {
        assert!(self.form().contains(self.session.say(texts)), "{texts:?}: {}", self.page);
        self
    }
}

/// The actions that pcsd at nodo1 has run.
pub fn finished_actions(c: &Cluster) -> usize {
    let log = c.ok("nodo1", "cat /var/log/pcsd/pcsd.log");
    log.lines().filter(|line| line.ends_with(": done") || line.ends_with(": failed")).count()
}

#[test]
fn an_outdated_form_does_not_fence_a_node_that_has_recovered() {
    let Some(c) = cluster("page-stale-fence", 2) else { return };
    c.shorten_detection();
    c.ok(
        "nodo1",
        &format!("pcs stonith create power fence_lab pcmk_host_list='{NODE_1} {NODE_2}' --wait=60"),
    );
    c.ok("nodo1", "pcs property set stonith-enabled=true");
    let sessions = sessions(&c);

    c.lab.strip("strip-a", "jammed").unwrap();
    c.lab.kill("nodo2").unwrap();
    c.until("the node is unclean", |c| c.status().contains("UNCLEAN"));
    let open = |action| sessions.map(|session| session.preview(&format!("do={action}&node={NODE_2}")));
    let dialogs: Vec<Dialog<'_>> = ["fence", "confirm"].into_iter().flat_map(open).collect();

    c.ok("nodo1", &format!("pcs stonith confirm {NODE_2} --force"));
    c.until("the node counts as fenced", |c| !c.status().contains("UNCLEAN"));
    c.lab.strip("strip-a", "works").unwrap();
    for dialog in &dialogs {
        dialog.apply().assert_says(CHANGED).assert_says(["is offline", "está fuera de línea"]);
    }

    c.lab.boot("nodo2").unwrap();
    c.all_online();
    for dialog in &dialogs {
        dialog.apply().assert_says(CHANGED).assert_says(["is online", "está en línea"]);
    }
    assert_eq!(finished_actions(&c), 0);

    // The new preview can be applied.
    c.settle();
    let reboots = |c: &Cluster| c.lab.strips().unwrap().matches(" reboot ").count();
    let before = reboots(&c);
    dialogs[0].apply().apply();
    c.until("the node is fenced", |c| reboots(c) > before);
}

#[test]
fn moves_and_undo_are_applied_only_as_previewed() {
    const CHECK: &str = "--check '/usr/bin/test ! -e /run/sick' --fall 2";
    let Some(c) = cluster("page-stale-move", 2) else { return };
    let configure = |line: &str| c.change("nodo1", line);
    let await_health = || {
        c.until("both nodes are healthy", |c| c.ok("nodo1", "relevo vip").matches(": healthy").count() == 2);
    };
    configure("pcs resource delete CLUSTER_IP");
    configure(&format!("relevo vip add 172.31.0.100 {CHECK} --timeout 60s --yes"));
    configure("pcs resource create APP ocf:pacemaker:Dummy && pcs constraint colocation add APP with vip");
    await_health();
    configure(&format!("relevo vip move vip {NODE_1}"));
    let sessions = sessions(&c);
    let open_move = || sessions.map(|session| session.preview("do=vip-move&resource=vip"));

    sessions[0].request("manage/resource?id=vip", "").assert_page_has("remove it from another node");

    // A move in the meantime reverses the direction.
    let dialogs = open_move();
    configure(&format!("relevo vip move vip {NODE_2}"));
    for dialog in &dialogs {
        dialog.assert_says(["APP moves from nodo1", "APP se mueve de nodo1"]);
        dialog.apply().assert_says(CHANGED).assert_says(["vip moves from nodo2", "vip se mueve de nodo2"]);
    }

    // An edit says in the viewer's language what it removes, and that it moves the address.
    let edit = format!("do=vip-update&resource=vip&ip=172.31.0.100&prefer={NODE_1}");
    for dialog in sessions.map(|session| session.preview(&edit)) {
        dialog.assert_says(["Remove the check /usr/bin/test", "Quitar la comprobación /usr/bin/test"]);
        dialog.assert_says(["Add the preference for nodo1", "Añadir la preferencia por nodo1"]);
        dialog.assert_says(["vip moves from nodo2", "vip se mueve de nodo2"]);
    }

    // A fault after the preview makes the undo move the address back to the faulty node.
    configure(&format!("pcs node standby {NODE_1}"));
    configure(&format!("pcs node unstandby {NODE_1}"));
    await_health();
    let history = sessions[0].request("manage/checkpoints", "").page;
    let checkpoint = history.split("do=undo&amp;checkpoint=").nth(1).unwrap().split('"').next().unwrap();
    let dialogs = sessions.map(|session| session.preview(&format!("do=undo&checkpoint={checkpoint}")));
    c.ok("nodo2", "touch /run/sick");
    c.until("the address has failed over", |c| c.holders() == ["nodo1"]);
    for dialog in &dialogs {
        dialog.apply().assert_says(CHANGED).assert_says(["vip fails on nodo2", "vip falla en nodo2"]);
    }
    assert_eq!(finished_actions(&c), 0);
    c.ok("nodo2", "rm /run/sick");
    await_health();

    configure("pcs property set maintenance-mode=true");
    for dialog in open_move() {
        assert!(!dialog.assert_says(["in maintenance mode", "en modo de mantenimiento"]).can_apply());
    }
    configure("pcs property set maintenance-mode=false");

    // A change that does not affect the move is no obstacle.
    let [dialog, _] = open_move();
    configure("pcs property set batch-limit=9");
    dialog.apply();
    c.until("the address has moved", |c| c.holders() == ["nodo2"] && finished_actions(c) == 1);

    // An override applies to the refusal that was shown, and its effects are shown first.
    let refused = sessions[0].preview("do=property&name=no-such-property&value=1");
    let overridden = refused.apply_with("value=1&force=--force");
    assert!(overridden.page.contains("value=\"--force\" checked"), "{}", overridden.page);
    assert!(!c.ok("nodo1", "cibadmin -Q").contains("no-such-property"));
    overridden.apply_with("value=1&force=--force");
    c.until("the property is set", |c| c.ok("nodo1", "cibadmin -Q").contains("no-such-property"));
}

#[test]
fn the_card_of_a_lost_node_does_not_claim_that_it_runs_nothing() {
    let Some(c) = cluster("page-unfenced", 2) else { return };
    c.shorten_detection();
    let sessions = sessions(&c);
    c.lab.cut("nodo2").unwrap();
    for session in sessions {
        let text = session.say(["it may still be running resources", "puede que siga ejecutando recursos"]);
        c.until(text, |_| session.request("manage", "").page.contains(text));
    }
}

#[test]
fn the_result_follows_the_address_to_the_next_node() {
    const ADDRESS: &str = "172.31.0.100";
    let Some(c) = cluster("page-handover", 2) else { return };
    c.ok(
        "nodo1",
        &format!("pcs stonith create power fence_lab pcmk_host_list='{NODE_1} {NODE_2}' --wait=60"),
    );
    c.change("nodo1", "pcs property set stonith-enabled=true");
    let session = Session { c: &c, is_spanish: false, host: ADDRESS };
    let await_page_at = |node: &str| {
        let probe = format!("curl -sk --max-time 1 https://{ADDRESS}:2224/login");
        c.until("the address has moved", |c| c.holders() == [node] && c.run("host", &probe).0 == 0);
    };
    let (first, second) = c.active_and_other();

    assert!(!session.request("manage", "").page.contains("Your session has ended"));
    session.log_in("");
    let dialog = session.preview(&format!("do=standby&node={first}.example.com"));
    dialog.assert_page_has("your session ends when that address leaves").apply_and_leave("");
    await_page_at(&second);
    session.request("manage", "").assert_page_has("Your session has ended");

    session.log_in("").result().assert_page_has(&format!("Done.</strong> <code>relevo drain {first}"));

    c.change(&first, &format!("relevo drain {first}.example.com --undo"));
    let (second, first) = c.active_and_other();
    await_page_at(&second);
    session.log_in("");
    let target = format!("node={first}.example.com");
    session.preview(&format!("do=move-keep&resource=CLUSTER_IP&{target}")).apply_and_leave(&target);
    await_page_at(&first);
    session.log_in("").result().assert_page_has("Done.</strong> <code>pcs resource move-with-constraint");

    // A fenced node takes its job with it. It boots so quickly that the address could start there again.
    c.ok(&first, "pcs resource meta CLUSTER_IP resource-stickiness=100");
    c.ok(&first, &format!("pcs constraint location CLUSTER_IP prefers {second}.example.com=50"));
    c.change(&first, "pcs resource clear CLUSTER_IP");
    let own = Session { host: if first == "nodo1" { NODE_1 } else { NODE_2 }, ..session };
    own.log_in("");
    let dialog = session.preview(&format!("do=fence&node={first}.example.com"));
    dialog.assert_page_has("serves this page, so the page loses its connection").apply_and_leave("");
    await_page_at(&second);
    let notice = format!("served your previous session. {first}.example.com was fenced");
    session.log_in("").assert_page_has(&notice);

    c.all_online();
    c.until("the fenced node has the event", |c| c.run(&first, "relevo events").1.contains("fenced"));
    own.log_in("").assert_page_has(&notice);
}

#[test]
fn a_test_message_leaves_its_result_on_every_node() {
    const FORM: &str = "do=notify-script&back=/manage/notifications&script=/run/notify&id=pager";
    let Some(c) = cluster("page-test-message", 2) else { return };
    let install = |node, status| {
        c.ok(node, &format!("printf '#!/bin/sh\\nexit {status}\\n' > /run/notify; chmod 755 /run/notify"))
    };
    install("nodo1", 0);
    install("nodo2", 1);
    let [here, _] = sessions(&c);
    let there = Session { host: NODE_2, ..here };
    there.log_in("");
    let targets = || there.request("manage/notifications", "");
    let await_text = |text: &str| c.until(text, |_| targets().page.contains(text));

    let refusal = here.preview(FORM).apply_with("script=/run/notify&id=pager").result();
    refusal.assert_page_has("To add it anyway, select &quot;Do not send a test message&quot;");

    let add = "relevo notify add script /run/notify --id pager --no-test";
    c.ok("nodo1", add);
    await_text("· pager");
    assert!(!targets().page.contains("Last test"));

    here.preview("do=notify-test&target=pager").apply();
    await_text("Last test failed");
    targets().assert_page_has(&format!("</time>, {NODE_2}: "));

    install("nodo2", 0);
    c.ok("nodo1", "relevo notify test pager");
    await_text("Last test succeeded");

    // Only a real removal forgets the result.
    here.preview("do=notify-remove&target=pager");
    targets().assert_page_has("Last test succeeded");
    c.ok("nodo1", &format!("relevo notify remove pager && {add}"));
    c.until("the new target is untested", |_| {
        let page = targets().page;
        page.contains("· pager") && !page.contains("Last test")
    });
}

#[test]
fn forms_say_what_they_will_not_do() {
    let Some(c) = cluster("page-remarks", 2) else { return };
    let session = Session { c: &c, is_spanish: false, host: NODE_1 };

    // A link survives the login, unless it leads to another site.
    session
        .request("manage/incident?id=7", "")
        .assert_page_has("name=\"next\" value=\"/manage/incident?id=7\"");
    session.log_in("-d next=https://nodo2.example.com/manage").assert_page_has("data-at=\"/manage\"");
    session.log_in("-d next=/manage/incident?id=7").assert_page_has("data-at=\"/manage/incident?id=7\"");

    c.ok("nodo1", "pcs resource create APP ocf:pacemaker:Dummy && pcs constraint order CLUSTER_IP then APP");
    for session in sessions(&c) {
        let changed = session.preview("do=property&name=batch-limit&value=8").apply_with("value=9");
        changed.assert_says(["The form has changed since the preview", "El formulario ha cambiado"]);

        let create = "do=create&id=IP&agent=ocf:heartbeat:IPaddr2&asked=ocf:heartbeat:IPaddr2&o_ip=";
        let warning = ["is the address of the node nodo2", "es la dirección del nodo nodo2"];
        session.preview(&format!("{create}172.31.0.12")).assert_says(warning);
        let unused = session.preview(&format!("{create}172.31.0.101"));
        assert!(unused.can_apply() && !unused.form().contains(session.say(warning)), "{}", unused.page);

        session
            .preview("do=after&other=APP&resource=CLUSTER_IP")
            .assert_says(["form a loop", "forman un ciclo"]);
    }

    // The agent's objection to a password does not outlive its correction.
    c.lab.strip("strip-a", "password=right").unwrap();
    c.ok(
        "nodo1",
        &format!("pcs stonith create power fence_lab password=old pcmk_host_list={NODE_2} --disabled"),
    );
    let update =
        |password| session.preview(&format!("do=device-update&resource=power&o_password={password}"));
    update("other").assert_page_has("wrong password");
    let corrected = update("right");
    assert!(corrected.can_apply() && !corrected.form().contains("wrong password"), "{}", corrected.page);
    assert_eq!(finished_actions(&c), 0);
}

#[test]
fn a_single_node_names_its_missing_fence_device() {
    let Some(c) = machines("page-single", 1) else { return };
    c.ok("nodo1", &format!("echo hacluster:{PASSWORD} | chpasswd"));
    c.until("pcsd answers", |c| c.run("nodo1", "curl -sk https://127.0.0.1:2224/login").0 == 0);
    c.ok("nodo1", &format!("pcs host auth {NODE_1} -u hacluster -p {PASSWORD}"));
    c.ok("nodo1", &format!("pcs cluster setup single {NODE_1} --start --wait=60"));

    for session in sessions(&c) {
        let refusal = session.preview("do=vip&ip=172.31.0.100");
        assert!(!refusal.assert_says(["there is no fence device", "no hay ningún dispositivo"]).can_apply());
    }
}
