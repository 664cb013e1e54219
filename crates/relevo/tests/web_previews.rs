//! Forms of the web UI that stay open while the cluster changes.

use crate::common::{Cluster, PASSWORD, cluster};

const NODE_1: &str = "nodo1.example.com";
const NODE_2: &str = "nodo2.example.com";
const CHANGED: [&str; 2] =
    ["The cluster has changed since the preview", "El clúster ha cambiado desde la vista previa"];

/// A session of `hacluster` at nodo1, in one language.
#[derive(Clone, Copy)]
pub struct Session<'a> {
    c: &'a Cluster,
    is_spanish: bool,
}

/// A page with an open form.
pub struct Dialog<'a> {
    session: Session<'a>,
    pub page: String,
}

pub fn sessions(c: &Cluster) -> [Session<'_>; 2] {
    let all = [false, true].map(|is_spanish| Session { c, is_spanish });
    all[0].request("login", &format!("-d username=hacluster -d password={PASSWORD}"));
    all
}

impl<'a> Session<'a> {
    fn say<T>(self, [english, spanish]: [T; 2]) -> T {
        if self.is_spanish { spanish } else { english }
    }

    pub fn request(self, path: &str, options: &str) -> Dialog<'a> {
        let language = self.say(["en", "es"]);
        let curl = format!("curl -skL -c /run/jar -b /run/jar -H 'Accept-Language: {language}'");
        let page = self.c.ok("host", &format!("{curl} {options} 'https://{NODE_1}:2224/{path}'"));
        Dialog { session: self, page }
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
        assert!(self.can_apply(), "{}", self.page);
        let mut options = format!("-d 'step=go&{fields}'");
        for input in self.form().split("<input type=\"hidden\" name=\"").skip(1) {
            let parts: Vec<&str> = input.splitn(4, '"').collect();
            options += &format!(" --data-urlencode '{}={}'", parts[0], parts[2]);
        }
        self.session.request("manage/do", &options)
    }

    fn apply(&self) -> Dialog<'a> {
        self.apply_with("")
    }

    pub fn can_apply(&self) -> bool {
        self.form().contains("value=\"go\"")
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
    c.ok("nodo1", "crm_resource --wait");
    let reboots = |c: &Cluster| c.lab.strips().unwrap().matches(" reboot ").count();
    let before = reboots(&c);
    dialogs[0].apply().apply();
    c.until("the node is fenced", |c| reboots(c) > before);
}

#[test]
fn moves_and_undo_are_applied_only_as_previewed() {
    const CHECK: &str = "--check '/usr/bin/test ! -e /run/sick' --fall 2";
    let Some(c) = cluster("page-stale-move", 2) else { return };
    let configure = |line: &str| c.ok("nodo1", &format!("{line} && crm_resource --wait"));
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

    // An override applies to the refusal that was shown.
    let refused = sessions[0].preview("do=property&name=no-such-property&value=1");
    refused.apply_with("value=1&force=--force");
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
